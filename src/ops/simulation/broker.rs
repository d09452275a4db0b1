//! Simulates this host's broker in `krescue demo`, from its startup to its shutdown. It works in *ticks* of 500 ms.
//!
//! The logs are so small that a startup is stretched to a time in which it can be watched. On a full volume, a
//! simulated supervisor keeps starting the broker and writes the server log of those startups. The other brokers share
//! one copy of each partition (`peer_replicas`), to which the producers write and from which this broker fetches.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

use super::cluster::{Cluster, Producer};
use super::replica::{SimulatedReplica, append, set_mtime};
use super::{Outcome, ScenarioScript, TICK};
use crate::client::Address;
use crate::disk::{LogDirLock, RealStorage, VolumeSpace, files};
use crate::engine::{
    AcknowledgedCut, Confirmed, JobOutcome, JobSpec, LogDirUse, PlanStore, StoredPlan, Who, apply_here, plan_here,
};
use crate::format::clean_shutdown;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, DELETED_SUFFIX, DirName, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, METADATA_TOPIC,
    RECOVERY_POINT_CHECKPOINT,
};
use crate::format::metadata_record::encode;
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::record::NewRecord;
use crate::host::last_run::DEMO_LOG;
use crate::host::launch::Launch;
use crate::observe::server_log::{LineTime, LoggedProblem, RemovedSegment, StartupEnd, StartupEvent, StartupPhase};
use crate::observe::{
    DirReport, DirToLoad, PartitionToRecover, RecoveryProgress, RecoveryThreadReport, StartupReport, TimeEstimate,
};
use crate::ops::clock;
use crate::ops::startup::setup::loaded_dirs;
use crate::plan::{HandOver, OnLoss, RecoveryPlan};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// How many replicas outside the ISR fetch a segment in one tick. More would catch up too fast to be watched.
const FETCHES_PER_TICK: usize = 2;
/// The records that the producer writes to each partition in one tick.
pub(super) const RECORDS_PER_TICK: u32 = 40;
/// An encoded `NoOpRecord` of the metadata log.
const NO_OP_RECORD: [u8; 4] = [1, 20, 0, 0];

/// How long a startup takes after a clean shutdown.
const CLEAN_STARTUP_TIME: Duration = Duration::from_secs(5);

/// The ms from one failed startup to the next.
const RESTART_INTERVAL_MS: i64 = 15_000;
const FAILED_STARTUP_MS: i64 = 2_000;
const EARLIER_FAILURES: i64 = 4;

const FIRST_LINE: &str = "INFO Registered `kafka:type=kafka.Log4jController` MBean \
    (org.apache.kafka.server.logger.Log4jControllerRegistration)";
const FAILURE_LINE: &str = "ERROR Encountered fatal fault: Error starting LogManager \
    (org.apache.kafka.server.fault.ProcessTerminatingFaultHandler)\njava.io.IOException: No space left on device";
const SIGNAL_LINE: &str =
    "INFO Terminating process due to signal SIGTERM (org.apache.kafka.common.utils.internals.LoggingSignalHandler)";

pub(super) struct SimulatedBroker {
    locks: Vec<LogDirLock>,
    startup: Option<SimulatedStartup>,
    metadata: SimulatedReplica,
    producers: Vec<(TopicPartition, Producer)>,
    /// The bytes that a quota still allows the producers to write.
    allowance: f64,
}

impl SimulatedBroker {
    pub(super) fn start(cluster: &Cluster, script: ScenarioScript) -> Outcome<Self> {
        let host = &cluster.host;
        let mut dirs = host.log_dirs.iter().map(|dir| dir.join(format!("{METADATA_TOPIC}-0")));
        let found = dirs.find(|dir| dir.is_dir()).zip(host.topics().image.as_ref());
        let (dir, image) = found.ok_or("the metadata log is missing")?;
        let recovery = recover(cluster, HandOver::None, Vec::new())?;
        let locks = host.log_dirs.iter().map(|dir| LogDirLock::acquire(&RealStorage, dir)).collect::<Result<_, _>>()?;
        // Files that seem to be from the future are backdated, so that they are at least `file_age_ms` old.
        for dir in &host.log_dirs {
            delete_stale_files(dir, Timestamp(image.timestamp.0.min(clock::now().0) - script.file_age_ms))?;
        }
        let busy =
            cluster.peer_replicas.iter().filter(|(partition, _)| Some(partition.topic.as_str()) == script.busy_topic);
        Ok(Self {
            locks,
            startup: Some(SimulatedStartup::new(&recovery.plan, &host.launch, script.recovery_time)),
            metadata: SimulatedReplica { dir, start: Offset::ZERO, end: image.next_offset },
            producers: busy.map(|(partition, copy)| (partition.clone(), Producer::repeating_last_of(copy))).collect(),
            allowance: 0.0,
        })
    }

    /// Returns the last report of a startup that `end` interrupts.
    pub(super) fn interrupted(&self, end: StartupEnd) -> Option<StartupReport> {
        Some(StartupReport { phase: StartupPhase::Ended, end: Some(end), ..self.startup.as_ref()?.report() })
    }

    /// Does the work of one tick, and returns the progress of a startup.
    pub(super) fn tick(&mut self, cluster: &mut Cluster) -> Outcome<Option<StartupReport>> {
        let report = self.startup.as_ref().map(SimulatedStartup::report);
        match &report {
            Some(StartupReport { end: None, .. }) => return Ok(report),
            Some(_) => finish_startup(cluster)?,
            None => self.produce(cluster)?,
        }
        fetch_from_leaders(cluster)?;
        write_checkpoints(cluster)?;
        self.write_metadata(cluster)?;
        self.startup = None;
        Ok(report)
    }

    /// Shuts the broker down cleanly. One that is still starting only releases its locks.
    pub(super) fn stop(mut self, cluster: &mut Cluster) -> Outcome {
        if self.startup.is_some() {
            return Ok(());
        }
        let written = write_checkpoints(cluster);
        cluster.fence();
        written?;
        self.write_metadata(cluster)?;
        recover(cluster, HandOver::Clean, self.locks)?;
        let epoch = cluster.image.broker(cluster.id).map_or(-1, |broker| broker.broker_epoch);
        for dir in &cluster.host.log_dirs {
            replace_file(&dir.join(CLEAN_SHUTDOWN_MARKER), &clean_shutdown::encode(epoch), clock::now())?;
        }
        Ok(())
    }

    /// Appends one tick's records to the leaders of the busy topic, unless a producer quota delays them.
    fn produce(&mut self, cluster: &mut Cluster) -> Outcome {
        let record_bytes: u64 = self.producers.iter().map(|(_, producer)| producer.record_bytes()).sum();
        let bytes = f64::from(u32::try_from(record_bytes)? * RECORDS_PER_TICK);
        let quota =
            cluster.image.quotas().filter_map(|(_, values)| values.get("producer_byte_rate").copied()).reduce(f64::min);
        self.allowance += quota.map_or(bytes, |rate| bytes.min(rate * TICK.as_secs_f64()));
        if self.producers.is_empty() || self.allowance < bytes {
            return Ok(());
        }
        self.allowance -= bytes;
        let config = cluster.config();
        let now = clock::now();
        for (partition, producer) in &self.producers {
            if let Some((copy, state)) =
                cluster.peer_replicas.get_mut(partition).zip(cluster.image.partition(partition))
            {
                copy.roll_if_over(u64::try_from(config.for_topic(&partition.topic).0.segment_bytes.value)?, now)?;
                let end = copy.end.plus(RECORDS_PER_TICK.into());
                producer.write(copy, end, state.leader_epoch, now)?;
            }
        }
        Ok(())
    }

    fn write_metadata(&mut self, cluster: &mut Cluster) -> Outcome {
        if !cluster.unwritten.is_empty() {
            // A rebuilt metadata log is only a snapshot.
            if self.metadata.segments().is_empty() {
                self.metadata.roll(clock::now())?;
            }
            // The metadata image dates a record by the batch before it, so a no-op batch with the current time goes
            // first.
            let no_op = NewRecord { value: Some(&NO_OP_RECORD), ..NewRecord::default() };
            self.metadata.append(std::iter::once(no_op), cluster.image.epoch, clock::now())?;
            let records =
                cluster.unwritten.iter().map(|record| NewRecord { value: Some(record), ..NewRecord::default() });
            self.metadata.append(records, cluster.image.epoch, clock::now())?;
            cluster.unwritten.clear();
            cluster.image.next_offset = self.metadata.end;
        }
        Ok(())
    }
}

/// Has krescue's engine recover the logs as Kafka would. `hand_over` says which checkpoints and markers are written
/// afterwards. A stopping broker passes its `locks`, which are released for the job. The plan and the job get a state
/// dir of their own, so that they do not appear in the user's history.
fn recover(cluster: &Cluster, hand_over: HandOver, locks: Vec<LogDirLock>) -> Outcome<StoredPlan> {
    let mut spec = cluster.host.plan_spec(cluster.host.context());
    spec.hand_over = hand_over;
    spec.beside = LogDirUse::NoBroker;
    spec.damage_state_dir = None;
    // Only a stopping broker passes `locks`. It leaves any damage, because Kafka does not check its logs at shutdown.
    spec.decisions.others = if locks.is_empty() { OnLoss::LikeKafka } else { OnLoss::Leave };
    // The default trims a corrupt last batch without asking, as Kafka does.
    spec.salvage.on_acknowledged_cut = AcknowledgedCut::default();
    let state_dir = cluster.peer_dir.with_file_name("simulation");
    files::create_dir_all(&state_dir, 0o700)?;
    let stored = PlanStore::new(&state_dir).save(plan_here(&RealStorage, &spec)?)?;
    let job = JobSpec::of(&stored, clock::now(), Who::named("kafka"), Confirmed::ByHash);
    drop(locks);
    // The last argument receives the job's progress events, which are discarded.
    match apply_here(&RealStorage, &state_dir, &stored, &job, drop) {
        JobOutcome::Refused { cause } | JobOutcome::Failed { cause } => Err(cause.into()),
        JobOutcome::Done | JobOutcome::DoneButLeft { .. } | JobOutcome::Stopped => Ok(stored),
    }
}

/// Opens the logs at the end of a startup, and registers the broker.
fn finish_startup(cluster: &mut Cluster) -> Outcome {
    let markers = cluster.host.log_dirs.iter().map(|dir| dir.join(CLEAN_SHUTDOWN_MARKER));
    markers.filter(|marker| marker.exists()).try_for_each(|marker| files::remove_file(&marker))?;
    cluster.local = cluster.read_local()?;
    let emptiest = cluster.host.log_dirs.iter().max_by_key(|dir| VolumeSpace::of(dir).map_or(0, |space| space.free));
    let emptiest = emptiest.ok_or("no log dir is usable")?;
    for (partition, leader) in &cluster.peer_replicas {
        let found = cluster.local.remove(partition);
        let mut replica = found.map_or_else(|| leader.empty_copy(emptiest.join(partition.to_string())), Ok)?;
        replica.drop_divergent(leader)?;
        if replica.segments().is_empty() {
            replica.fetch(leader, clock::now())?;
        }
        cluster.local.insert(partition.clone(), replica);
    }
    if cluster.image.broker(cluster.id).is_none() {
        let own = cluster.addresses().into_iter().find(|(_, broker)| *broker == cluster.id);
        let (address, _) = own.ok_or("the broker has no listener")?;
        let address = Address::parse(&address)?;
        cluster.commit_metadata(encode::registration(
            cluster.id,
            cluster.image.next_offset.0,
            &address.host,
            address.port,
        ));
    }
    cluster.set_fenced(cluster.id, false);
    let led: Vec<_> =
        cluster.local.keys().filter(|partition| !cluster.peer_replicas.contains_key(partition)).cloned().collect();
    for partition in &led {
        cluster.join_isr(partition);
    }
    cluster.schedule_retention();
    Ok(())
}

/// Deletes the `-delete` dirs and `.deleted` files, as Kafka does at startup. A file whose time is ahead of the demo's
/// clock gets the time `written`.
fn delete_stale_files(dir: &Path, written: Timestamp) -> Outcome {
    let now = clock::now();
    for entry in fs::read_dir(dir)?.flatten() {
        let path = entry.path();
        let name = entry.file_name();
        let metadata = entry.metadata()?;
        let name = name.to_string_lossy();
        match DirName::parse(&name) {
            DirName::Delete(_) if metadata.is_dir() => files::remove_dir_all(&path)?,
            _ if metadata.is_dir() => delete_stale_files(&path, written)?,
            _ if name.ends_with(DELETED_SUFFIX) => files::remove_file(&path)?,
            _ if metadata.is_file() && jiff::Timestamp::try_from(metadata.modified()?)?.as_millisecond() > now.0 => {
                set_mtime(&files::open_read_write(&path)?, written)?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// Fetches from the leaders, and joins the ISR of each partition that has caught up.
fn fetch_from_leaders(cluster: &mut Cluster) -> Outcome {
    let mut fetches_left = 0..FETCHES_PER_TICK;
    let mut caught_up = Vec::new();
    for (partition, replica) in &mut cluster.local {
        let Some(leader) = cluster.peer_replicas.get(partition) else { continue };
        let is_in_sync = cluster.image.partition(partition).is_some_and(|state| state.isr.contains(&cluster.id));
        if !is_in_sync && fetches_left.next().is_none() {
            continue;
        }
        if replica.end < leader.end || replica.start < leader.start {
            // A simulated volume refuses no write by itself.
            if VolumeSpace::of(&replica.dir)?.free == 0 {
                return Err(format!("the volume of {} is full", replica.dir.display()).into());
            }
            replica.fetch(leader, clock::now())?;
        }
        caught_up.extend((!is_in_sync && replica.end == leader.end).then(|| partition.clone()));
    }
    for partition in &caught_up {
        cluster.join_isr(partition);
    }
    Ok(())
}

fn write_checkpoints(cluster: &Cluster) -> Outcome {
    for dir in &cluster.host.log_dirs {
        let write = |name: &str, offset: fn(&SimulatedReplica) -> Offset| {
            let here = cluster.local.iter().filter(|(_, replica)| replica.dir.starts_with(dir));
            let entries = here.map(|(partition, replica)| (partition.clone(), offset(replica))).collect();
            replace_file(&dir.join(name), &OffsetCheckpoint::new(entries).encode(), clock::now())
        };
        write(HIGH_WATERMARK_CHECKPOINT, |replica| replica.end)?;
        write(LOG_START_CHECKPOINT, |replica| replica.start)?;
        write(RECOVERY_POINT_CHECKPOINT, |replica| replica.segment_of(replica.end))?;
    }
    Ok(())
}

/// Replaces a small file through a temporary one with Kafka's name for it.
pub(super) fn replace_file(path: &Path, bytes: &[u8], at: Timestamp) -> Outcome {
    if !fs::read(path).is_ok_and(|current| current == bytes) {
        let new = path.with_extension("tmp");
        files::write(&new, bytes)?;
        files::rename(&new, path)?;
    }
    Ok(set_mtime(&files::open_read_write(path)?, at)?)
}

/// The progress of a startup, stretched to a time in which it can be watched.
struct SimulatedStartup {
    dirs: Vec<DirToLoad>,
    losses: Vec<LoggedProblem>,
    began: Instant,
    began_at: Timestamp,
    total_ms: u64,
}

impl SimulatedStartup {
    fn new(recovery: &RecoveryPlan, launch: &Launch, recovery_time: Duration) -> Self {
        let dirs = loaded_dirs(recovery, launch);
        let time = if dirs.iter().all(|dir| dir.is_clean) { CLEAN_STARTUP_TIME } else { recovery_time };
        let total_ms = millis(time).max(1);
        Self { dirs, losses: losses(recovery), began: Instant::now(), began_at: clock::now(), total_ms }
    }

    /// Returns the state now. Each log dir loads one partition after the other, at a constant rate.
    fn report(&self) -> StartupReport {
        let ms = millis(self.began.elapsed()).min(self.total_ms);
        let is_up = ms == self.total_ms;
        let mut dirs = Vec::new();
        let mut works = Vec::new();
        let mut finished = Vec::new();
        let mut segments_done = 0;
        for (index, dir) in self.dirs.iter().enumerate() {
            // A log that needs no recovery takes its turn too.
            let cost = |log: &PartitionToRecover| log.bytes().max(1);
            let mut budget = dir.logs.iter().map(cost).sum::<u64>() * ms / self.total_ms;
            let mut logs_done = 0;
            for log in &dir.logs {
                let Some(rest) = budget.checked_sub(cost(log)) else {
                    works.extend((log.bytes() > 0).then(|| thread_report(index, log, budget)));
                    break;
                };
                budget = rest;
                logs_done += 1;
                segments_done += log.segments.len() as u64;
                finished.push((index, log.name.clone()));
            }
            dirs.push(DirReport {
                path: dir.path.clone(),
                unclean: Some(!dir.is_clean),
                offline: false,
                logs_done,
                logs_total: Some(dir.logs.len() as u64),
                logs_by: None,
                failed: 0,
                progress: self.progress(dir.logs.iter(), ms),
            });
        }
        StartupReport {
            at: clock::now(),
            phase: if is_up { StartupPhase::Ended } else { StartupPhase::Loading },
            dirs,
            works,
            finished,
            segments_done,
            progress: self.progress(self.dirs.iter().flat_map(|dir| &dir.logs), ms),
            bytes_by: None,
            began: Some(self.began_at),
            history: None,
            troubles: if is_up { self.losses.clone() } else { Vec::new() },
            refused: 0,
            catch_up: None,
            first_pass: None,
            sources: Vec::new(),
            end: is_up.then_some(StartupEnd::Up),
            kernel_kill: None,
        }
    }

    fn progress<'a>(&self, logs: impl Iterator<Item = &'a PartitionToRecover>, ms: u64) -> Option<RecoveryProgress> {
        let bytes_total = logs.map(PartitionToRecover::bytes).sum::<u64>();
        let left = (self.total_ms - ms).cast_signed();
        (bytes_total > 0).then_some(RecoveryProgress {
            bytes_done: bytes_total * ms / self.total_ms,
            bytes_total,
            bytes_per_s: Some(bytes_total * 1000 / self.total_ms),
            left: Some(TimeEstimate { least_ms: left, likely_ms: left, most_ms: left }),
            on_processor: false,
        })
    }
}

/// Returns what Kafka logs about the segments that its recovery deletes.
fn losses(recovery: &RecoveryPlan) -> Vec<LoggedProblem> {
    let logs = recovery.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
    let losses = logs.filter_map(|(dir, log)| {
        let (last, _) = log.final_segment()?;
        let deleted = log.segments.iter().filter(|segment| segment.base_offset > last);
        let segments: Vec<_> =
            deleted.map(|segment| RemovedSegment { base_offset: segment.base_offset, bytes: segment.bytes }).collect();
        if segments.is_empty() {
            return None;
        }
        let event =
            StartupEvent::SegmentsDeleted { log: log.dir_name.clone(), dir: dir.path.display().to_string(), segments };
        Some(LoggedProblem { time: LineTime(clock::now().0), event, cause: None, cut_bytes: None })
    });
    losses.collect()
}

/// Returns the progress of the recovery thread of log dir number `dir`, which has read `bytes_done` of `log`.
fn thread_report(dir: usize, log: &PartitionToRecover, bytes_done: u64) -> RecoveryThreadReport {
    let bases = log.segments.iter().map(|segment| segment.base_offset);
    let begun = (0..).zip(bases).take_while(|(_, base)| log.bytes_before(*base) <= bytes_done);
    let (segments_done, base_offset) = begun.last().unwrap_or((0, Offset::ZERO));
    RecoveryThreadReport {
        dir,
        thread: dir,
        name: log.name.clone(),
        base_offset,
        segments_done,
        segments: Some(log.segments.len() as u64),
        bytes_done,
        bytes_total: Some(log.bytes()),
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Keeps starting the broker on a full volume, and writes the server log of those startups.
pub(super) struct SimulatedSupervisor {
    log: PathBuf,
    failed_at: Timestamp,
}

impl SimulatedSupervisor {
    /// Returns a supervisor whose last startups have failed, the newest one `now`.
    pub(super) fn in_loop(folder: &Path, now: Timestamp) -> io::Result<Self> {
        let mut supervisor = Self { log: folder.join(DEMO_LOG), failed_at: now };
        for turns in (0..EARLIER_FAILURES).rev() {
            supervisor.log_failure(Timestamp(now.0 - turns * RESTART_INTERVAL_MS))?;
        }
        Ok(supervisor)
    }

    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        now.0 - self.failed_at.0 >= RESTART_INTERVAL_MS
    }

    pub(super) fn log_failure(&mut self, at: Timestamp) -> io::Result<()> {
        self.failed_at = at;
        self.log_startup(Timestamp(at.0 - FAILED_STARTUP_MS), at, FAILURE_LINE)
    }

    /// Ends the loop with a startup that gets the signal at once.
    pub(super) fn stop(self, now: Timestamp) -> io::Result<()> {
        self.log_startup(now, now, SIGNAL_LINE)
    }

    fn log_startup(&self, began: Timestamp, ended: Timestamp, last_line: &str) -> io::Result<()> {
        let text = format!("[{}] {FIRST_LINE}\n[{}] {last_line}\n", line_time(began)?, line_time(ended)?);
        append(&self.log, text.as_bytes(), ended)
    }
}

fn line_time(at: Timestamp) -> io::Result<String> {
    let time = jiff::Timestamp::from_millisecond(at.0).map_err(io::Error::other)?;
    Ok(time.strftime("%F %T,%3f").to_string())
}
