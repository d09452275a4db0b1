//! Scans log dirs in parallel and builds their recovery or truncation plan.
//!
//! `start_plan` does that on a background thread and forwards the events. `spec.reading` says how much is read: only
//! names and sizes (`Structure`), the segments that Kafka scans at startup (`AsBoot`), or `Everything`.
//!
//! Two things spare reads. A *stored scan* says how far an earlier run has checked a segment. A *shortcut* skips most
//! of an unflushed segment if only the broker's process has crashed, because the kernel then kept every byte.

use std::collections::BTreeMap;
use std::iter::zip;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::dir_plan::{
    build_dir_plan, foreign_dir_finding, ignored_marker_finding, same_dir_finding, unclean_shutdown_finding,
    unreadable_dir_plan,
};
use super::discover::{
    DirFactsResult, DiscoveredPartitions, discover_partitions, readable_dir_facts, with_earlier_duplicate,
};
use super::log_driver::PlanPool;
use super::log_planner::{LogPlanner, is_dir_renamed};
use super::log_target::LogTarget;
use super::plan_spec::{LogDirUse, PlanSpec, Reading};
use super::reuse::{EarlierScan, ReusablePlans};
use super::scan_cache::ScanCache;
use crate::disk::{
    DiskAction, DiskError, ReadRateLimiter, RealStorage, Storage, VolumeSpace, WindowBuffer, become_idle_reader,
    cpu_thread_count,
};
use crate::engine::diagnostics::{log_planning_end, log_planning_start};
use crate::engine::job::context::JobContext;
use crate::engine::job::worker_pool::{ReadSize, VolumeScheduler, WorkerPool, WorkerTask};
use crate::engine::read::dir_facts::DirFacts;
use crate::engine::read::log_reader::SegmentReader;
use crate::engine::read::process_crash::{CrashProof, CrashWitness};
use crate::engine::salvage::expected_bytes;
use crate::engine::store::contents::PlanContents;
use crate::engine::store::damage_store::DamageStore;
use crate::engine::store::plan_store::{DraftPlan, PlanStore};
use crate::engine::store::scans::ScanStore;
use crate::engine::store::skipped_store::SkippedStore;
use crate::engine::{EngineError, JobEvent, Phase, Progress, StartupReader, lock};
use crate::format::file_name::{FileKind, META_PROPERTIES, segment_file_name};
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{StartupUser, max_startup_need, startup_obstacles};
use crate::plan::{LogDirPlan, OnLoss, PartitionPlan, PlanKind, StopState};
use crate::terms::Timestamp;

const FORWARD_INTERVAL: Duration = Duration::from_millis(50);

/// What a plan is made for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanUse {
    /// The plan may be stored and applied.
    Apply,
    /// The plan is only reported. Of the file contents beyond the memory budget, it has only the hashes.
    Report,
    /// The plan only shows whether a suggested repair would work. It is like a report, and its scan is not logged.
    Trial,
}

/// Where planning gets its facts from, and what the plan is for.
pub(crate) struct PlanSources {
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) cache: Arc<ScanCache>,
    /// A scan whose plans are taken for the partitions that are unchanged and need no decision.
    pub(crate) earlier_scan: Option<EarlierScan>,
    pub(crate) plan_use: PlanUse,
    /// The scans of earlier runs. Without them, every segment is read.
    pub(crate) stored_scans: Option<Arc<ScanStore>>,
    /// The evidence that only the broker's process has crashed. Without it, the plan takes no shortcuts.
    pub(crate) crash_witness: Option<Arc<dyn CrashWitness>>,
    /// Limits the reads although the broker is stopped.
    pub(crate) bytes_per_second: Option<u64>,
    /// When deleted topics were created again, according to the metadata log.
    pub(crate) recreated_topics: BTreeMap<String, Timestamp>,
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
            earlier_scan: None,
            stored_scans: None,
            crash_witness: None,
            plan_use: PlanUse::Apply,
            bytes_per_second: None,
            recreated_topics: BTreeMap::new(),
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
    start_plan_with_sources(spec, PlanSources::default())
}

/// Starts to plan, and reads only what `sources` do not have yet.
pub(crate) fn start_plan_with_sources(spec: PlanSpec, mut sources: PlanSources) -> Result<PlanHandle, EngineError> {
    // No stored scan is used without a store, or while a broker runs. A plan that records the damage it finds still
    // gets a `bypassed` store, which only deletes the stored scans that the plan casts doubt on, as after a disk error.
    if spec.is_broker_running() || sources.stored_scans.is_none() {
        let state_dir = if spec.records_damage { spec.damage_state_dir.as_deref() } else { None };
        sources.stored_scans = state_dir.map(ScanStore::bypassed).map(Arc::new);
    }
    // The given storage may cache what it reads. A running broker replaces files during a long scan, so bypass that.
    if spec.is_broker_running() && spec.reading != Reading::Structure {
        sources.storage = Arc::new(RealStorage);
    }
    let (sender, events) = mpsc::channel();
    let buffered = Arc::new(Mutex::new(Vec::new()));
    let event_sink = Arc::clone(&buffered);
    let emit = move |event| lock(&event_sink).push(event);
    let mut context = JobContext::new(&spec.log_dirs, Box::new(emit));
    context.is_trial = sources.plan_use == PlanUse::Trial;
    let context = Arc::new(context);
    let shared = Arc::clone(&context);
    let thread = std::thread::Builder::new()
        .name("krescue-plan".to_owned())
        .spawn(move || {
            // The forwarding thread owns the only sender, so the channel closes when that thread ends.
            let (end, ended) = mpsc::channel::<()>();
            std::thread::scope(|scope| {
                scope.spawn(move || forward_events(&buffered, &sender, &ended));
                let _stops_forwarding_on_drop = end;
                plan_with_retry(&spec, &shared, &mut sources)
            })
        })
        .map_err(|error| DiskError::new(DiskAction::Create, &PathBuf::from("a thread"), error))?;
    Ok(PlanHandle { context, events, thread })
}

/// Makes the plan. If a disk had an I/O error and the plan has skipped bytes on it, plans again and reads them.
fn plan_with_retry(spec: &PlanSpec, context: &JobContext, sources: &mut PlanSources) -> Result<DraftPlan, EngineError> {
    let plan = |sources: &PlanSources| ScanJob { spec, context, storage: &*sources.storage, sources }.run();
    let draft = plan(sources)?;
    let has_skipped_on_failing_disk =
        sources.stored_scans.as_ref().is_some_and(|stored| stored.discard_after_disk_failure(&draft.plan));
    if !has_skipped_on_failing_disk {
        return Ok(draft);
    }
    drop(draft);
    context.restart_counters();
    sources.cache = Arc::default();
    sources.earlier_scan = None;
    sources.crash_witness = None;
    plan(sources)
}

/// Makes a plan in this thread, reading through `storage`; for tests.
pub fn plan_here(storage: &dyn Storage, spec: &PlanSpec) -> Result<DraftPlan, EngineError> {
    let context = JobContext::new(&spec.log_dirs, Box::new(|_| ()));
    ScanJob { spec, context: &context, storage, sources: &PlanSources::default() }.run()
}

/// Forwards events in batches. Waking the listener for each event would cost more than planning a small partition.
fn forward_events(buffered: &Mutex<Vec<JobEvent>>, listener: &Sender<JobEvent>, ended: &Receiver<()>) {
    loop {
        let at_end = ended.recv_timeout(FORWARD_INTERVAL) == Err(RecvTimeoutError::Disconnected);
        for event in std::mem::take(&mut *lock(buffered)) {
            // Planning continues even if the receiver was dropped.
            let _ = listener.send(event);
        }
        if at_end {
            return;
        }
    }
}

pub(in crate::engine) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    panic
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "no message".to_owned())
}

/// Estimates how many bytes a recovery would read if the broker were stopped now; `None` if it would skip none.
pub(crate) fn estimate_reads_with_shortcuts(
    storage: &dyn Storage,
    spec: &PlanSpec,
    witness: Arc<dyn CrashWitness>,
) -> Option<u64> {
    /// A scan that skips a segment still reads a sample of it, which is less than its size divided by this.
    const SAMPLE_DIVISOR: u64 = 20;
    let read_dir = |path: &PathBuf| DirFacts::read(storage, path).ok().map(Ok);
    let dirs: Vec<_> = spec.log_dirs.iter().map(read_dir).collect::<Option<_>>()?;
    let proof = CrashProof::new(witness);
    let mut unflushed = 0;
    let mut skippable = 0;
    for mut target in discover_partitions(spec, &dirs).targets {
        target.set_listing(None, storage.list(&target.path()).ok()?);
        unflushed += target.startup_scan_bytes;
        for (base, shortcut) in proof.find_shortcuts(storage, &target) {
            let name = segment_file_name(base, FileKind::Log);
            if shortcut.is_ok_and(|segment| segment.is_likely_skipped(storage, &target.path().join(&name))) {
                skippable += target.entry(&name)?.stamp.len;
            }
        }
    }
    (skippable > 0).then(|| unflushed - skippable + skippable / SAMPLE_DIVISOR)
}

/// One scan of the log dirs, from their listing to the plan. A *target* is a partition dir that it has to plan.
struct ScanJob<'a> {
    spec: &'a PlanSpec,
    context: &'a JobContext,
    storage: &'a dyn Storage,
    sources: &'a PlanSources,
}

impl ScanJob<'_> {
    /// Lists the partitions, plans them on the worker threads, and combines their plans by log dir.
    fn run(&self) -> Result<DraftPlan, EngineError> {
        let started = Instant::now();
        log_planning_start(self.spec);
        self.context.enter_phase(Phase::Listing);
        let dirs = self.read_dirs()?;
        let DiscoveredPartitions { mut targets, unscanned_plans } = discover_partitions(self.spec, &dirs);
        // The rate limit, and not the disk, is what a scan of a running broker waits for.
        let is_rate_limited = self.spec.is_broker_running() && self.spec.reading != Reading::Structure;
        let default_threads = if is_rate_limited { NonZeroUsize::new(cpu_thread_count()) } else { None };
        let threads = self.spec.threads.or(default_threads);
        let volumes = dirs.iter().map(|dir| dir.as_ref().ok()?.volume.as_ref());
        let volumes = VolumeScheduler::new(volumes, threads);
        let earlier = self.sources.earlier_scan.as_ref();
        let reusable = earlier.map_or_default(|earlier| ReusablePlans::new(earlier, self.spec, &dirs));
        self.list_partitions(&mut targets, &volumes, &reusable)?;
        self.set_progress_totals(&targets, &unscanned_plans, &reusable);
        let unread = targets.iter().filter(|target| reusable.find(target).is_none()).count();
        if !matches!(self.spec.reading, Reading::Structure) && unread > 0 && !self.context.is_trial {
            let partitions = counted(unread, "partition");
            let log_dirs = counted(dirs.len(), "log dir");
            tracing::debug!(target: "engine", "Scanning {partitions} in {log_dirs}");
        }
        self.context.enter_phase(Phase::Scanning);
        // A truncation reads the files that the recovery in the same plan would write, so they stay in memory.
        let truncates = self.spec.truncation.is_some();
        let contents = match self.sources.plan_use {
            _ if truncates => PlanContents::new(None),
            PlanUse::Apply => PlanContents::new(self.spec.state_dir.as_deref().map(PlanStore::new)),
            PlanUse::Report | PlanUse::Trial => PlanContents::discarding(),
        };
        let planned = self.plan_partitions(&mut targets, &volumes, &contents, &reusable)?;
        self.context.lower_totals_to_bytes_read();
        let log_dirs = self.combine_by_log_dir(dirs, &targets, planned, unscanned_plans);
        self.context.enter_phase(Phase::Ended);
        // `is_standalone` means `krescue salvage`, which repairs damaged batches without a recovery.
        let kind = if truncates {
            PlanKind::Truncate
        } else if self.spec.salvage.is_standalone {
            PlanKind::Salvage
        } else {
            PlanKind::Recover
        };
        let plan = self.spec.build_plan(kind, log_dirs);
        if !self.context.is_trial {
            log_planning_end(self.spec, &plan, self.context.progress().bytes().0, started.elapsed());
        }
        Ok(DraftPlan { plan, staging: contents.into_staging() })
    }

    fn read_dirs(&self) -> Result<Vec<DirFactsResult>, EngineError> {
        let mut dirs = Vec::with_capacity(self.spec.log_dirs.len());
        for (path, same_dir) in with_earlier_duplicate(&self.spec.log_dirs) {
            self.context.check_not_cancelled()?;
            dirs.push(match same_dir {
                Some(same_dir) => Err(Box::new(same_dir_finding(same_dir))),
                None => self.read_dir(path),
            });
        }
        Ok(dirs)
    }

    fn read_dir(&self, path: &Path) -> DirFactsResult {
        match DirFacts::read_with_recreated(self.storage, path, &self.sources.recreated_topics) {
            Ok(facts) if self.sources.foreign_dirs.contains(&facts.path) && !facts.listing.is_empty() => {
                Err(Box::new(foreign_dir_finding(path)))
            }
            Ok(mut facts) => {
                facts.broker_user = self.sources.broker_user.clone().or_else(|| meta_properties_owner(&facts));
                // With `distrusts_marker`, the operator has asked to scan as after a crash despite a clean shutdown.
                if self.spec.distrusts_marker && facts.stop_state == StopState::Clean {
                    facts.stop_state = StopState::Unclean;
                    facts.findings.push(ignored_marker_finding());
                }
                tracing::trace!(
                    target: "engine",
                    log_dir = ?path, shutdown = ?facts.stop_state, volume = ?facts.volume.as_ref().map(|volume| &volume.fs_type),
                    "Read a log dir"
                );
                Ok(facts)
            }
            Err(error) => {
                let finding = Finding::of_error(FindingCode::LogDir, Severity::Fatal, &error.to_file_error());
                let next = "Check that the volume is mounted and that krescue has permission to read it.";
                Err(Box::new(finding.next(next)))
            }
        }
    }

    fn list_partitions(
        &self,
        targets: &mut [LogTarget],
        volumes: &VolumeScheduler,
        reusable: &ReusablePlans<'_>,
    ) -> Result<(), EngineError> {
        // Shortcuts are only for the recovery of a stopped broker, and not for a truncation or a verify.
        let may_skip = self.spec.is_plain_recovery();
        let proof = if may_skip { self.sources.crash_witness.clone().map(CrashProof::new) } else { None };
        let pool = volumes.worker_pool::<()>(targets.iter().map(|target| (target.dir_index, ReadSize::Small)));
        let targets: Vec<_> = targets.iter_mut().map(Mutex::new).collect();
        self.with_workers(volumes, &pool, |_| {
            while let Some((work, _permit)) = pool.next_task() {
                if self.context.is_cancelled() {
                    pool.stop();
                }
                if let WorkerTask::Partition(number) = work
                    && let Some(mut target) = targets.get(number).map(lock)
                    && reusable.needs_listing(&target)
                {
                    self.list_target(&mut target, proof.as_ref());
                }
            }
        })?;
        self.context.check_not_cancelled()
    }

    /// Lists one partition dir. With a `proof` of a process crash, it also decides which segments a scan may skip.
    fn list_target(&self, target: &mut LogTarget, proof: Option<&CrashProof>) {
        let path = target.path();
        match self.storage.list(&path) {
            Ok(listed) => {
                // The directory's own mode matters only if the broker's user can be denied access.
                let dir = if target.broker_user.is_some() { self.storage.stat(&path).ok() } else { None };
                target.set_listing(dir.as_ref(), listed);
                target.read_size = self.expected_reads(target);
                // Nothing is skipped in a partition for which the operator has chosen a repair or another copy.
                if !target.has_named_repair
                    && let Some(proof) = proof
                {
                    target.shortcuts = proof.find_shortcuts(self.storage, target);
                }
            }
            Err(error) if self.spec.is_broker_running() && is_dir_renamed(target, &error) => target.was_renamed = true,
            Err(error) => target.listing_error = Some(error.to_file_error()),
        }
    }

    fn set_progress_totals(
        &self,
        targets: &[LogTarget],
        unscanned: &[Vec<PartitionPlan>],
        reusable: &ReusablePlans<'_>,
    ) {
        for target in targets {
            let bytes = match self.spec.reading {
                Reading::Structure => 0,
                Reading::AsBoot if reusable.find(target).is_some() => 0,
                Reading::AsBoot if target.inputs.on_loss == OnLoss::Salvage => {
                    expected_bytes(target, &self.spec.salvage)
                }
                Reading::AsBoot => target.startup_scan_bytes,
                Reading::Everything => target.segments_to_verify().map(|(_, len)| len).sum(),
            };
            if let Some(counters) = self.context.dir_counters(target.dir_index) {
                counters.partitions_total.fetch_add(1, Ordering::Relaxed);
                counters.bytes_total.fetch_add(bytes, Ordering::Relaxed);
            }
        }
        for (index, plans) in unscanned.iter().enumerate() {
            if let Some(counters) = self.context.dir_counters(index) {
                counters.partitions_total.fetch_add(plans.len() as u64, Ordering::Relaxed);
                counters.partitions_done.fetch_add(plans.len() as u64, Ordering::Relaxed);
            }
        }
    }

    /// Makes the plan of every target, and returns them by log dir. The targets have no listing afterward.
    fn plan_partitions(
        &self,
        targets: &mut [LogTarget],
        volumes: &VolumeScheduler,
        plan_contents: &PlanContents,
        reusable: &ReusablePlans<'_>,
    ) -> Result<Vec<Vec<PartitionPlan>>, EngineError> {
        let rate_limit = match self.spec.beside {
            LogDirUse::NoBroker => ReadRateLimiter::with_rate(self.sources.bytes_per_second),
            LogDirUse::LiveBroker { bytes_per_second } => ReadRateLimiter::with_rate(bytes_per_second),
        };
        let reader = SegmentReader {
            storage: self.storage,
            context: self.context,
            plan_contents,
            rate_limit: &rate_limit,
            stored_scans: self.sources.stored_scans.as_deref(),
            is_broker_running: self.spec.is_broker_running(),
        };
        let pool: PlanPool = volumes.worker_pool(targets.iter().map(|target| (target.dir_index, target.read_size)));
        let state_dir = self.spec.damage_state_dir.as_deref();
        // A pass over names and sizes finds no new damage, so it records nothing.
        let records_damage = self.spec.records_damage && self.spec.reading != Reading::Structure;
        let store = state_dir.map(|dir| DamageStore::open(dir, records_damage));
        let skipped = if records_damage { state_dir.map(SkippedStore::open) } else { None };
        let planned = Mutex::new(vec![Vec::new(); self.spec.log_dirs.len()]);
        let targets: Vec<_> = targets.iter_mut().map(Mutex::new).collect();
        self.with_workers(volumes, &pool, |buffer| {
            while let Some((work, permit)) = pool.next_task() {
                match work {
                    // Run the scan even after cancellation: it ends immediately, and its driver may be waiting for it.
                    WorkerTask::Scan(task) => {
                        task.run(&reader, buffer);
                        pool.notify();
                    }
                    WorkerTask::Partition(_) if self.context.is_cancelled() => pool.stop(),
                    WorkerTask::Partition(number) => {
                        let Some(mut target) = targets.get(number).map(lock) else {
                            continue;
                        };
                        let planned_log = if let Some(mut plan) = reusable.copy_for_reuse(&target) {
                            tracing::trace!(target: "engine", dir = ?target.path(), "Reused the earlier plan");
                            plan_contents.keep_step_contents(&mut plan);
                            Some(plan)
                        } else {
                            let log_planner = LogPlanner {
                                spec: self.spec,
                                reader: &reader,
                                pool: &pool,
                                volume_index: permit.queue_index(),
                                scans_ahead: volumes.read_ahead_segments(permit.queue_index()),
                                cache: &self.sources.cache,
                                damage_store: store.as_ref(),
                                skipped_store: skipped.as_ref(),
                            };
                            log_planner.plan(&mut target, buffer).ok()
                        };
                        let Some(mut plan) = planned_log else { continue };
                        target.move_listing_into(&mut plan);
                        if let Some(plans) = lock(&planned).get_mut(target.dir_index) {
                            plans.push(plan);
                        }
                    }
                }
            }
        })?;
        self.context.check_not_cancelled()?;
        Ok(planned.into_inner().unwrap_or_else(PoisonError::into_inner))
    }

    /// Builds the plan of each log dir from those of its partitions, and emits the findings about the dir itself.
    fn combine_by_log_dir(
        &self,
        dirs: Vec<DirFactsResult>,
        targets: &[LogTarget],
        planned: Vec<Vec<PartitionPlan>>,
        unscanned: Vec<Vec<PartitionPlan>>,
    ) -> Vec<LogDirPlan> {
        let is_stopped = !self.spec.is_broker_running();
        let obstacles = if is_stopped { find_obstacles(self.storage, self.spec, &dirs, targets) } else { Vec::new() };
        let mut log_dirs = Vec::new();
        for ((dir, path), (mut plans, unscanned)) in zip(zip(dirs, &self.spec.log_dirs), zip(planned, unscanned)) {
            plans.extend(unscanned);
            let plan = match dir {
                Err(finding) => unreadable_dir_plan(path.clone(), *finding),
                Ok(mut facts) => {
                    if is_stopped {
                        let unclean_shutdown = unclean_shutdown_finding(&facts, &plans);
                        facts.findings.extend(unclean_shutdown);
                        let of_this_dir = obstacles.iter().filter(|(dir, _)| *dir == facts.path);
                        facts.findings.extend(of_this_dir.map(|(_, finding)| finding.clone()));
                    }
                    build_dir_plan(self.spec, facts, plans)
                }
            };
            for finding in plan.findings.iter().cloned() {
                self.context.emit(JobEvent::Finding { log_dir: plan.path.clone(), dir_name: None, finding });
            }
            log_dirs.push(plan);
        }
        log_dirs
    }

    /// Estimates from its listing how much the plan of a partition reads.
    fn expected_reads(&self, target: &LogTarget) -> ReadSize {
        let may_read_all = target.has_named_repair || target.inputs.truncation.is_some();
        match (self.spec.reading, &self.sources.stored_scans) {
            (Reading::Structure, _) => ReadSize::Small,
            (Reading::AsBoot, stored) if !may_read_all => target.startup_read_size(stored.as_deref()),
            _ => ReadSize::from_bytes(target.log_bytes()),
        }
    }

    /// Runs `work` on every worker thread and waits for all.
    fn with_workers<S>(
        &self,
        volumes: &VolumeScheduler,
        pool: &WorkerPool<usize, S>,
        work: impl Fn(&mut WindowBuffer) + Sync,
    ) -> Result<(), EngineError> {
        let run = || {
            if self.spec.is_broker_running() {
                become_idle_reader();
            }
            work(&mut WindowBuffer::default());
        };
        volumes.run_threads(pool, &run).map_err(|panic| EngineError::WorkerDied { cause: panic_text(panic.as_ref()) })
    }
}

fn meta_properties_owner(facts: &DirFacts) -> Option<StartupUser> {
    facts.listing.file(META_PROPERTIES).map(|stat| StartupUser {
        uid: stat.uid,
        gids: vec![stat.gid],
        name: stat.uid.to_string(),
        source: format!("the owner of {}", facts.path.join(META_PROPERTIES).display()),
    })
}

/// Returns the preflight findings on permissions and space that make a startup fail, each with its log dir. Their facts
/// are read only if a listing shows a missing permission or a volume is nearly full.
fn find_obstacles(
    storage: &dyn Storage,
    spec: &PlanSpec,
    dirs: &[DirFactsResult],
    targets: &[LogTarget],
) -> Vec<(PathBuf, Finding)> {
    let readable_dirs = || readable_dir_facts(dirs).map(|(_, facts)| facts);
    // The log dirs can share a volume, so each is compared with the needs of all.
    let logs = readable_dirs().map(|dir| dir.listing.sub_dirs().count() as u64).sum();
    let segments = targets.iter().map(|target| target.segments.len() as u64).sum::<u64>().max(logs);
    let scanned_bytes = targets.iter().map(|target| target.startup_scan_bytes).fold(0, u64::saturating_add);
    let may_be_short = |space: VolumeSpace| {
        let (bytes, inodes) = max_startup_need(space.block_bytes, logs, segments, scanned_bytes);
        space.free_user < bytes || space.free_inodes.is_some_and(|free| free < inodes)
    };
    let is_nearly_full = || readable_dirs().any(|dir| VolumeSpace::of(&dir.path).is_ok_and(may_be_short));
    if !targets.iter().any(|target| target.lacks_permission) && !is_nearly_full() {
        return Vec::new();
    }
    // Offset gaps do not matter here. Calling every topic compacted keeps the reader from examining them.
    let reader = StartupReader { storage, reading: Reading::Structure, is_compacted: &|_| true };
    let paths: Vec<_> = readable_dirs().map(|dir| dir.path.clone()).collect();
    let broker_user = readable_dirs().find_map(|dir| dir.broker_user.clone());
    startup_obstacles(reader.read(&paths, None), broker_user, spec.kafka_version)
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;
    use crate::disk::{DiskError, DiskView, ReadAt, RealStorage};
    use crate::plan::Verdict;
    use crate::terms::{KafkaVersion, Timestamp};

    /// The fault that a segment read encounters.
    #[derive(Clone, Copy)]
    enum Trouble {
        BadSector,
        Vanished,
        Shrank,
    }

    /// Read-only storage that injects a fault into segment reads.
    struct Troubled(Trouble);

    struct BadLog(Trouble);

    impl ReadAt for BadLog {
        fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
            match self.0 {
                Trouble::BadSector if position >= 4096 => Err(io::Error::from_raw_os_error(5)),
                Trouble::BadSector => {
                    let good = usize::try_from(4096 - position).unwrap().min(buffer.len());
                    buffer[..good].fill(1);
                    Ok(good)
                }
                Trouble::Vanished | Trouble::Shrank => Ok(0),
            }
        }

        fn file_len(&self) -> io::Result<u64> {
            Ok(100_000)
        }
    }

    impl DiskView for Troubled {
        fn base(&self) -> &dyn Storage {
            &RealStorage
        }

        fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
            match self.0 {
                _ if path.extension().is_none_or(|kind| kind != "log") => RealStorage.open(path),
                Trouble::Vanished => RealStorage.open(&path.join("gone")),
                trouble => Ok(Box::new(BadLog(trouble))),
            }
        }
    }

    #[test]
    fn an_unreadable_partition_is_skipped_and_reported_with_file_and_position() {
        for (trouble, texts, offers_salvage) in [
            (Trouble::BadSector, ["at byte 4096", "os error 5"], true),
            (Trouble::Vanished, ["cannot open", "00.log"], false),
            (Trouble::Shrank, ["shrank from", "00.log"], false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let partition = dir.path().join("t-0");
            std::fs::create_dir(&partition).unwrap();
            let log = std::fs::File::create(partition.join("00000000000000000000.log")).unwrap();
            log.set_len(100_000).unwrap();
            std::fs::write(partition.join("partition.metadata"), metadata()).unwrap();
            let log_dirs: Vec<PathBuf> = vec![dir.path().to_owned()];
            let mut spec = PlanSpec::new(log_dirs.clone(), KafkaVersion::NEWEST_KNOWN, Timestamp(1_796_033_700_000));
            spec.hand_over = crate::plan::HandOver::Clean;
            let context = JobContext::new(&log_dirs, Box::new(|_| ()));
            let job = ScanJob {
                spec: &spec,
                context: &context,
                storage: &Troubled(trouble),
                sources: &PlanSources::default(),
            };
            let plan = job.run().unwrap().plan;
            let dir_plan = &plan.log_dirs[0];
            assert_eq!(dir_plan.hand_over, crate::plan::HandOver::Verify);
            let log = &dir_plan.partitions[0];
            let Verdict::Unreadable { cause } = &log.verdict else {
                panic!("{:?}", log.verdict);
            };
            assert!(texts.iter().all(|text| cause.contains(text)), "{cause}");
            assert_eq!(log.steps, []);
            assert_eq!(log.findings[0].code, FindingCode::Unreadable);
            let next = &log.findings[0].next;
            assert_eq!(next.contains("krescue salvage t-0"), offers_salvage, "{next}");
        }
    }

    fn metadata() -> &'static str {
        "version: 0\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA"
    }
}
