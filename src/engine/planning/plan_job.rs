//! Runs recovery planning on a background thread and forwards its events.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use super::plan_spec::{BrokerActivity, PlanSpec, Reading};
use super::reuse::EarlierScan;
use super::scan_cache::{ScanCache, lock};
use super::scan_job;
use crate::disk::{DiskAction, DiskError, RealStorage, Storage};
use crate::plan::preflight::StartupUser;

use crate::engine::job::context::JobContext;
use crate::engine::read::process_crash::CrashWitness;
use crate::engine::store::plan_store::DraftPlan;
use crate::engine::store::scans::ScanStore;
use crate::engine::{EngineError, JobEvent, Progress};
use crate::terms::Timestamp;

/// The interval for forwarding buffered events.
const TICK: Duration = Duration::from_millis(50);

/// What a plan is made for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanUse {
    /// The plan may be stored and applied.
    Apply,
    /// The plan is only reported. Of the file contents beyond the memory budget, it has only the hashes.
    Report,
    /// The plan only tries a step. It is like a report, and its scan is not logged.
    Trial,
}

/// Where planning gets its facts from, and what the plan is for.
pub(crate) struct PlanSources {
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) cache: Arc<ScanCache>,
    /// A scan whose plans are taken for the partitions that are unchanged and need no decision.
    pub(crate) earlier: Option<EarlierScan>,
    pub(crate) usage: PlanUse,
    /// The scans of earlier runs. Without them, every segment is read.
    pub(crate) stored: Option<Arc<ScanStore>>,
    /// With this, the plan skips batches where it can prove that only the broker's process has crashed.
    pub(crate) crash_witness: Option<Arc<dyn CrashWitness>>,
    /// Limits the reads although the broker is stopped.
    pub(crate) bytes_per_second: Option<u64>,
    /// When deleted topics were created again, according to the metadata log.
    pub(crate) recreated: BTreeMap<String, Timestamp>,
    /// The user that Kafka runs as. Without one, that is the owner of `meta.properties`.
    pub(crate) broker_user: Option<StartupUser>,
    /// The directories that are not provably log dirs. The plan leaves them unchanged.
    pub(crate) foreign_dirs: Vec<PathBuf>,
}

impl Default for PlanSources {
    fn default() -> Self {
        Self {
            storage: Arc::new(RealStorage),
            cache: Arc::default(),
            earlier: None,
            stored: None,
            crash_witness: None,
            usage: PlanUse::Apply,
            bytes_per_second: None,
            recreated: BTreeMap::new(),
            broker_user: None,
            foreign_dirs: Vec::new(),
        }
    }
}

/// A handle to planning that runs in the background.
#[derive(Debug)]
pub struct PlanHandle {
    context: Arc<JobContext>,
    events: Receiver<JobEvent>,
    thread: JoinHandle<Result<DraftPlan, EngineError>>,
}

impl PlanHandle {
    /// Returns a snapshot of the progress counters.
    pub fn progress(&self) -> Progress {
        self.context.progress()
    }

    /// Returns the event channel. It closes when planning ends.
    pub fn events(&self) -> &Receiver<JobEvent> {
        &self.events
    }

    /// Cancels planning. [`Self::join`] then returns [`EngineError::Cancelled`].
    pub fn cancel(&self) {
        self.context.cancel();
    }

    /// Checks whether [`Self::join`] would return without blocking.
    pub fn is_finished(&self) -> bool {
        self.thread.is_finished()
    }

    /// Waits for the plan.
    pub fn join(self) -> Result<DraftPlan, EngineError> {
        self.thread.join().unwrap_or_else(|panic| Err(EngineError::WorkerDied { cause: panic_text(panic.as_ref()) }))
    }
}

/// Starts planning on a background thread. Nothing in the log dirs is changed.
pub fn start_plan(spec: PlanSpec) -> Result<PlanHandle, EngineError> {
    start_plan_from(spec, PlanSources::default())
}

/// Starts to plan, and reads only what `sources` do not have yet.
pub(crate) fn start_plan_from(spec: PlanSpec, mut sources: PlanSources) -> Result<PlanHandle, EngineError> {
    if spec.beside != BrokerActivity::Nobody || sources.stored.is_none() {
        let state_dir = if spec.records_damage { spec.damage_state_dir.as_deref() } else { None };
        sources.stored = state_dir.map(ScanStore::bypassed).map(Arc::new);
    }
    // A running broker replaces files during a long read, so remembered bytes would not match later listings.
    if spec.beside != BrokerActivity::Nobody && spec.reading != Reading::Structure {
        sources.storage = Arc::new(RealStorage);
    }
    let (sender, events) = mpsc::channel();
    let buffered = Arc::new(Mutex::new(Vec::new()));
    let buffer = Arc::clone(&buffered);
    let emit = move |event| lock(&buffer).push(event);
    let mut context = JobContext::new(&spec.log_dirs, Box::new(emit));
    context.is_trial = sources.usage == PlanUse::Trial;
    let context = Arc::new(context);
    let shared = Arc::clone(&context);
    let thread = std::thread::Builder::new()
        .name("krescue-plan".to_owned())
        .spawn(move || {
            // The forwarding thread owns the only sender, so the channel closes when that thread ends.
            let (end, ended) = mpsc::channel::<()>();
            std::thread::scope(|scope| {
                scope.spawn(move || forward_events(&buffered, &sender, &ended));
                let _end = end;
                let made = scan_job::run(&*sources.storage, &spec, &shared, &sources)?;
                if !sources.stored.as_ref().is_some_and(|stored| stored.check_disk(&made.plan)) {
                    return Ok(made);
                }
                drop(made);
                shared.restart_counters();
                (sources.cache, sources.earlier, sources.crash_witness) = (Arc::default(), None, None);
                scan_job::run(&*sources.storage, &spec, &shared, &sources)
            })
        })
        .map_err(|error| DiskError::new(DiskAction::Create, &PathBuf::from("a thread"), error))?;
    Ok(PlanHandle { context, events, thread })
}

/// Makes a plan in this thread, reading through `storage`; for tests.
pub fn plan_here(storage: &dyn Storage, spec: &PlanSpec) -> Result<DraftPlan, EngineError> {
    let context = JobContext::new(&spec.log_dirs, Box::new(|_| ()));
    scan_job::run(storage, spec, &context, &PlanSources::default())
}

/// Forwards events in batches. Waking the listener for each event would cost more than planning a small partition.
fn forward_events(buffered: &Mutex<Vec<JobEvent>>, listener: &Sender<JobEvent>, ended: &Receiver<()>) {
    loop {
        let at_end = ended.recv_timeout(TICK) == Err(RecvTimeoutError::Disconnected);
        for event in std::mem::take(&mut *lock(buffered)) {
            // Planning continues even if the receiver was dropped.
            let _ = listener.send(event);
        }
        if at_end {
            return;
        }
    }
}

/// Returns the message of a panic payload.
pub(in crate::engine) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    panic
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "no message".to_owned())
}
