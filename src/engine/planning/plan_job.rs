//! Scans log dirs in parallel and builds their recovery or truncation plan.
//!
//! [`start_plan`] does that on a background thread and forwards the events. The preflight rules decide whether
//! permissions or space make a startup fail. The facts for those rules are read only if a listing shows a missing
//! permission or a volume is nearly full.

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
    dir_plan, distrusted_marker, failed_dir_plan, foreign_dir_finding, same_dir_finding, stop_finding,
};
use super::discover::{DirReading, Discovered, discover_partitions, facts_of, with_same_dir};
use super::log_driver::PlanPool;
use super::log_planner::{LogPlanner, has_left};
use super::log_target::LogTarget;
use super::plan_spec::{LogDirUse, PlanSpec, Reading};
use super::reuse::{EarlierScan, Reusable};
use super::scan_cache::ScanCache;
use crate::disk::{
    DiskAction, DiskError, ReadRateLimiter, RealStorage, Storage, VolumeSpace, WindowBuffer, become_idle_reader, cores,
};
use crate::engine::diagnostics::{log_planning_end, log_planning_start};
use crate::engine::job::context::JobContext;
use crate::engine::job::worker_pool::{ReadSize, Volumes, WorkerPool, WorkerTask};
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
use crate::plan::preflight::{StartupUser, most_needed, startup_obstacles};
use crate::plan::{LogDirPlan, OnLoss, PartitionPlan, PlanKind, StopState};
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
    /// The plan only shows whether a suggested repair would work. It is like a report, and its scan is not logged.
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
    // Without a store, or while a broker runs, no stored scan is used. `bypassed` only deletes those in doubt.
    if spec.is_live() || sources.stored.is_none() {
        let state_dir = if spec.records_damage { spec.damage_state_dir.as_deref() } else { None };
        sources.stored = state_dir.map(ScanStore::bypassed).map(Arc::new);
    }
    // A running broker replaces files during a long read, so remembered bytes would not match later listings.
    if spec.is_live() && spec.reading != Reading::Structure {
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
                let plan = |sources: &PlanSources| {
                    ScanJob { spec: &spec, context: &shared, storage: &*sources.storage, sources }.run()
                };
                let made = plan(&sources)?;
                // If a disk failed a call and the plan had skipped bytes on it, plan again without any earlier result.
                if !sources.stored.as_ref().is_some_and(|stored| stored.check_disk(&made.plan)) {
                    return Ok(made);
                }
                drop(made);
                shared.restart_counters();
                (sources.cache, sources.earlier, sources.crash_witness) = (Arc::default(), None, None);
                plan(&sources)
            })
        })
        .map_err(|error| DiskError::new(DiskAction::Create, &PathBuf::from("a thread"), error))?;
    Ok(PlanHandle { context, events, thread })
}

/// Makes a plan in this thread, reading through `storage`; for tests.
pub fn plan_here(storage: &dyn Storage, spec: &PlanSpec) -> Result<DraftPlan, EngineError> {
    let context = JobContext::new(&spec.log_dirs, Box::new(|_| ()));
    ScanJob { spec, context: &context, storage, sources: &PlanSources::default() }.run()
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

/// Estimates how many bytes a recovery would read if the broker were stopped now; `None` if it would skip none.
pub(crate) fn estimate_crash_reads(
    storage: &dyn Storage,
    spec: &PlanSpec,
    witness: Arc<dyn CrashWitness>,
) -> Option<u64> {
    /// A shortcut reads less than this fraction of a segment.
    const SAMPLE_DIVISOR: u64 = 20;
    let read_dir = |path: &PathBuf| DirFacts::read(storage, path).ok().map(Ok);
    let dirs: Vec<_> = spec.log_dirs.iter().map(read_dir).collect::<Option<_>>()?;
    let proof = CrashProof::new(witness);
    let mut unflushed = 0;
    let mut skippable = 0;
    for mut target in discover_partitions(spec, &dirs).targets {
        target.take_listing(None, storage.list(&target.path()).ok()?);
        unflushed += target.scan_estimate;
        for (base, shortcut) in proof.shortcuts(storage, &target) {
            let name = segment_file_name(base, FileKind::Log);
            if shortcut.is_ok_and(|segment| segment.is_promising(storage, &target.path().join(&name))) {
                skippable += target.entry(&name)?.stamp.len;
            }
        }
    }
    (skippable > 0).then(|| unflushed - skippable + skippable / SAMPLE_DIVISOR)
}

/// One scan of the log dirs, from their listing to the plan.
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
        self.context.enter(Phase::Listing);
        let dirs = self.read_dirs()?;
        let Discovered { mut targets, settled } = discover_partitions(self.spec, &dirs);
        // The rate limit, and not the disk, is what a scan of a running broker waits for.
        let is_limited = self.spec.is_live() && self.spec.reading != Reading::Structure;
        let default_threads = if is_limited { NonZeroUsize::new(cores()) } else { None };
        let threads = self.spec.threads.or(default_threads);
        let volumes = dirs.iter().map(|dir| dir.as_ref().ok()?.volume.as_ref());
        let volumes = Volumes::of(volumes, threads);
        let earlier = self.sources.earlier.as_ref();
        let reusable = earlier.map_or_default(|earlier| Reusable::new(earlier, self.spec, &dirs));
        self.list(&mut targets, &volumes, &reusable)?;
        self.set_totals(&targets, &settled, &reusable);
        let unread = targets.iter().filter(|target| reusable.find(target).is_none()).count();
        if !matches!(self.spec.reading, Reading::Structure) && unread > 0 && !self.context.is_trial {
            let partitions = counted(unread, "partition");
            let log_dirs = counted(dirs.len(), "log dir");
            tracing::debug!(target: "engine", "Scanning {partitions} in {log_dirs}");
        }
        self.context.enter(Phase::Scanning);
        // Keep contents in memory for a truncation, which reads the files that the recovery in the same plan would
        // write.
        let truncates = self.spec.truncation.is_some();
        let contents = match self.sources.usage {
            _ if truncates => PlanContents::new(None),
            PlanUse::Apply => PlanContents::new(self.spec.state_dir.as_deref().map(PlanStore::new)),
            PlanUse::Report | PlanUse::Trial => PlanContents::discarding(),
        };
        let planned = self.plan(&mut targets, &volumes, &contents, &reusable)?;
        self.context.settle_totals();
        let log_dirs = self.assemble(dirs, &targets, planned, settled);
        self.context.enter(Phase::Ended);
        let act = if truncates {
            PlanKind::Truncate
        } else if self.spec.salvage.is_standalone {
            PlanKind::Salvage
        } else {
            PlanKind::Recover
        };
        let plan = self.spec.plan_of(act, log_dirs);
        if !self.context.is_trial {
            log_planning_end(self.spec, &plan, self.context.progress().bytes().0, started.elapsed());
        }
        Ok(DraftPlan { plan, staging: contents.into_staging() })
    }

    fn read_dirs(&self) -> Result<Vec<DirReading>, EngineError> {
        let mut dirs = Vec::with_capacity(self.spec.log_dirs.len());
        for (path, first) in with_same_dir(&self.spec.log_dirs) {
            self.context.check()?;
            dirs.push(match first {
                Some(first) => Err(Box::new(same_dir_finding(first))),
                None => self.read_dir(path),
            });
        }
        Ok(dirs)
    }

    fn read_dir(&self, path: &Path) -> DirReading {
        match DirFacts::read_with_recreated(self.storage, path, &self.sources.recreated) {
            Ok(facts) if self.sources.foreign_dirs.contains(&facts.path) && !facts.listing.is_empty() => {
                Err(Box::new(foreign_dir_finding(path)))
            }
            Ok(mut facts) => {
                facts.broker_user = self.sources.broker_user.clone().or_else(|| owner_of_meta(&facts));
                if self.spec.distrusts_marker && facts.stop == StopState::Clean {
                    facts.stop = StopState::Unclean;
                    facts.findings.push(distrusted_marker());
                }
                tracing::trace!(
                    target: "engine",
                    log_dir = ?path, shutdown = ?facts.stop, volume = ?facts.volume.as_ref().map(|volume| &volume.fs_type),
                    "Read a log dir"
                );
                Ok(facts)
            }
            Err(error) => {
                let finding = Finding::of_error(FindingCode::LogDir, Severity::Fatal, &error.file_error());
                let next = "Check that the volume is mounted and that krescue has permission to read it.";
                Err(Box::new(finding.next(next)))
            }
        }
    }

    /// Lists the directories of the targets on the worker threads.
    fn list(&self, targets: &mut [LogTarget], volumes: &Volumes, reusable: &Reusable<'_>) -> Result<(), EngineError> {
        let may_skip = self.spec.reading == Reading::AsBoot && !self.spec.is_live() && self.spec.truncation.is_none();
        let proof = if may_skip { self.sources.crash_witness.clone().map(CrashProof::new) } else { None };
        let pool = volumes.worker_pool::<()>(targets.iter().map(|target| (target.dir_index, ReadSize::Small)));
        let targets: Vec<_> = targets.iter_mut().map(Mutex::new).collect();
        self.with_workers(volumes, &pool, |_| {
            while let Some((work, _permit)) = pool.next() {
                if self.context.is_cancelled() {
                    pool.stop();
                }
                if let WorkerTask::Log(number) = work
                    && let Some(mut target) = targets.get(number).map(lock)
                    && reusable.needs_listing(&target)
                {
                    self.list_target(&mut target, proof.as_ref());
                }
            }
        })?;
        self.context.check()
    }

    fn list_target(&self, target: &mut LogTarget, proof: Option<&CrashProof>) {
        let path = target.path();
        match self.storage.list(&path) {
            Ok(listed) => {
                // The directory's own mode matters only if the broker's user can be denied access.
                let dir = if target.broker_user.is_some() { self.storage.stat(&path).ok() } else { None };
                target.take_listing(dir.as_ref(), listed);
                target.reads = self.expected_reads(target);
                if !target.has_named_repair
                    && let Some(proof) = proof
                {
                    target.shortcuts = proof.shortcuts(self.storage, target);
                }
            }
            Err(error) if self.spec.is_live() && has_left(target, &error) => target.has_left = true,
            Err(error) => target.listing_error = Some(error.file_error()),
        }
    }

    fn set_totals(&self, targets: &[LogTarget], settled: &[Vec<PartitionPlan>], reusable: &Reusable<'_>) {
        for target in targets {
            let bytes = match self.spec.reading {
                Reading::Structure => 0,
                Reading::AsBoot if reusable.find(target).is_some() => 0,
                Reading::AsBoot if target.inputs.on_loss == OnLoss::Salvage => {
                    expected_bytes(target, &self.spec.salvage)
                }
                Reading::AsBoot => target.scan_estimate,
                Reading::Everything => target.verified_segments().map(|(_, len)| len).sum(),
            };
            if let Some(counters) = self.context.dir(target.dir_index) {
                counters.logs_total.fetch_add(1, Ordering::Relaxed);
                counters.bytes_total.fetch_add(bytes, Ordering::Relaxed);
            }
        }
        for (index, plans) in settled.iter().enumerate() {
            if let Some(counters) = self.context.dir(index) {
                counters.logs_total.fetch_add(plans.len() as u64, Ordering::Relaxed);
                counters.logs_done.fetch_add(plans.len() as u64, Ordering::Relaxed);
            }
        }
    }

    /// Makes the plan of every target, and returns them by log dir. The targets have no listing afterward.
    fn plan(
        &self,
        targets: &mut [LogTarget],
        volumes: &Volumes,
        contents: &PlanContents,
        reusable: &Reusable<'_>,
    ) -> Result<Vec<Vec<PartitionPlan>>, EngineError> {
        let rate_limit = match self.spec.beside {
            LogDirUse::NoBroker => ReadRateLimiter::limited(self.sources.bytes_per_second),
            LogDirUse::LiveBroker { bytes_per_second } => ReadRateLimiter::limited(bytes_per_second),
        };
        let reader = SegmentReader {
            storage: self.storage,
            context: self.context,
            contents,
            rate_limit: &rate_limit,
            scans: self.sources.stored.as_deref(),
            is_live: self.spec.is_live(),
        };
        let pool: PlanPool = volumes.worker_pool(targets.iter().map(|target| (target.dir_index, target.reads)));
        let state_dir = self.spec.damage_state_dir.as_deref();
        // A pass over names and sizes finds no new damage, so it records nothing.
        let writes = self.spec.records_damage && self.spec.reading != Reading::Structure;
        let store = state_dir.map(|dir| DamageStore::open(dir, writes));
        let skipped = if writes { state_dir.map(SkippedStore::open) } else { None };
        let planned = Mutex::new(vec![Vec::new(); self.spec.log_dirs.len()]);
        let targets: Vec<_> = targets.iter_mut().map(Mutex::new).collect();
        self.with_workers(volumes, &pool, |buffer| {
            while let Some((work, permit)) = pool.next() {
                match work {
                    // Run the scan even after cancellation: it ends immediately, and its driver may be waiting for it.
                    WorkerTask::Scan(task) => {
                        task.run(&reader, buffer);
                        pool.notify();
                    }
                    WorkerTask::Log(_) if self.context.is_cancelled() => pool.stop(),
                    WorkerTask::Log(number) => {
                        let Some(mut target) = targets.get(number).map(lock) else {
                            continue;
                        };
                        let planned_log = if let Some(mut plan) = reusable.take(&target) {
                            tracing::trace!(target: "engine", dir = ?target.path(), "Reused the earlier plan");
                            contents.keep(&mut plan);
                            Some(plan)
                        } else {
                            let log_planner = LogPlanner {
                                spec: self.spec,
                                reader: &reader,
                                pool: &pool,
                                volume: permit.volume(),
                                ahead: volumes.ahead(permit.volume()),
                                cache: &self.sources.cache,
                                store: store.as_ref(),
                                skipped: skipped.as_ref(),
                            };
                            log_planner.plan(&mut target, buffer).ok()
                        };
                        if let Some(mut plan) = planned_log {
                            target.give_listing_to(&mut plan);
                            if let Some(plans) = lock(&planned).get_mut(target.dir_index) {
                                plans.push(plan);
                            }
                        }
                    }
                }
            }
        })?;
        self.context.check()?;
        Ok(planned.into_inner().unwrap_or_else(PoisonError::into_inner))
    }

    fn assemble(
        &self,
        dirs: Vec<DirReading>,
        targets: &[LogTarget],
        planned: Vec<Vec<PartitionPlan>>,
        settled: Vec<Vec<PartitionPlan>>,
    ) -> Vec<LogDirPlan> {
        let is_stopped = !self.spec.is_live();
        let obstacles = if is_stopped { find_obstacles(self.storage, self.spec, &dirs, targets) } else { Vec::new() };
        let mut log_dirs = Vec::new();
        for ((dir, path), (mut plans, settled)) in zip(zip(dirs, &self.spec.log_dirs), zip(planned, settled)) {
            plans.extend(settled);
            let plan = match dir {
                Err(finding) => failed_dir_plan(path.clone(), *finding),
                Ok(mut facts) => {
                    if is_stopped {
                        let stopped = stop_finding(&facts, &plans);
                        facts.findings.extend(stopped);
                        let ours = obstacles.iter().filter(|(dir, _)| *dir == facts.path);
                        facts.findings.extend(ours.map(|(_, finding)| finding.clone()));
                    }
                    dir_plan(self.spec, facts, plans)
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
        match (self.spec.reading, &self.sources.stored) {
            (Reading::Structure, _) => ReadSize::Small,
            (Reading::AsBoot, stored) if !may_read_all => target.startup_reads(stored.as_deref()),
            _ => ReadSize::of(target.log_bytes()),
        }
    }

    /// Runs `work` on every worker thread and waits for all.
    fn with_workers<S>(
        &self,
        volumes: &Volumes,
        pool: &WorkerPool<usize, S>,
        work: impl Fn(&mut WindowBuffer) + Sync,
    ) -> Result<(), EngineError> {
        let run = || {
            if self.spec.is_live() {
                become_idle_reader();
            }
            work(&mut WindowBuffer::default());
        };
        volumes.run(pool, &run).map_err(|panic| EngineError::WorkerDied { cause: panic_text(panic.as_ref()) })
    }
}

/// Returns the owner of a log dir's `meta.properties`.
fn owner_of_meta(facts: &DirFacts) -> Option<StartupUser> {
    facts.listing.file(META_PROPERTIES).map(|stat| StartupUser {
        uid: stat.uid,
        gids: vec![stat.gid],
        name: stat.uid.to_string(),
        source: format!("the owner of {}", facts.path.join(META_PROPERTIES).display()),
    })
}

/// Returns the findings of the preflight rules on permissions and space, each with its log dir.
fn find_obstacles(
    storage: &dyn Storage,
    spec: &PlanSpec,
    dirs: &[DirReading],
    targets: &[LogTarget],
) -> Vec<(PathBuf, Finding)> {
    let listed = || facts_of(dirs).map(|(_, facts)| facts);
    // The log dirs can share a volume, so each is compared with the needs of all.
    let logs = listed().map(|dir| dir.listing.sub_dirs().count() as u64).sum();
    let segments = targets.iter().map(|target| target.segments.len() as u64).sum::<u64>().max(logs);
    let scanned = targets.iter().map(|target| target.scan_estimate).fold(0, u64::saturating_add);
    let may_be_short = |space: VolumeSpace| {
        let (bytes, inodes) = most_needed(space.block, logs, segments, scanned);
        space.free_user < bytes || space.free_inodes.is_some_and(|free| free < inodes)
    };
    if !targets.iter().any(|target| target.is_denied)
        && !listed().any(|dir| VolumeSpace::of(&dir.path).is_ok_and(may_be_short))
    {
        return Vec::new();
    }
    // As if every topic were compacted, so that no gap between segments is examined.
    let reader = StartupReader { storage, reading: Reading::Structure, is_compacted: &|_| true };
    let paths: Vec<_> = listed().map(|dir| dir.path.clone()).collect();
    startup_obstacles(reader.read(&paths, None), listed().find_map(|dir| dir.broker_user.clone()), spec.kafka_version)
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
