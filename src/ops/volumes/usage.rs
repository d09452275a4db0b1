//! Reads the state of each log dir's volume from the file system, the kernel log and the broker's `server.log`.
//!
//! `krescue volumes` and the dashboard show that state first. A `UsageWalk` then counts what fills the log dirs, which takes
//! one `stat` for each file.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::disk::{Storage, ext_file_system_bytes};
use crate::engine::{UsageEvent, measure_log_dirs, save_volume_samples, volume_facts, volume_samples};
use crate::host::disk_errors::DiskErrors;
use crate::host::{Host, dir_and_error};
use crate::metadata::MetadataImage;
use crate::observe::server_log::{DirFailure, FileTail, LineTime, LoggedStartups, ServerLogReader, dir_failures};
use crate::observe::{DeviceErrors, server_log_or_stdout_of};
use crate::ops::Context;
use crate::ops::startup::probe::process_start;
use crate::plan::volumes::{DirProblem, UsedSample, VolumeFacts, VolumeReport, VolumeRow};
use crate::plan::{CORDONED_LOG_DIRS, is_cordoned};
use crate::settings::can_create_files_in;
use crate::terms::{Order, Timestamp};

/// `resize2fs` leaves out a last block group that is too small for its own tables, so less than this gains nothing.
const MIN_GROWTH_BYTES: u64 = 16 << 20;

/// Inspects the volumes of all log dirs, including those that cannot be listed. The files in them are not counted yet.
/// `log` is the `server.log` that the operator named. The second result says why it could not be used.
pub(crate) fn inspect_volumes_and_log(host: &Host, log: Option<&Path>) -> (Vec<VolumeFacts>, Option<String>) {
    let mut failure_log = FailureLog::default();
    failure_log.read(host, log);
    failure_log.finish();
    let problem = log.and_then(|path| {
        let cause = match &failure_log.open {
            None => FileTail::open(path).err()?.to_string(),
            Some(open) if open.reader.has_only_unparsed_lines() => "no line has a timestamp and a log level".to_owned(),
            Some(open) => open.reader.input_problem()?,
        };
        Some(format!("krescue cannot use the server log {}: {cause}.", path.display()))
    });
    (volumes_with_problems(host, &failure_log.failures()), problem)
}

/// Inspects the volumes again, reading only the new lines of `server.log`.
pub(crate) fn reinspect_volumes(host: &Host, failure_log: &mut FailureLog) -> Vec<VolumeFacts> {
    failure_log.read(host, None);
    let volumes = volumes_with_problems(host, &failure_log.failures());
    log_new_problems(&volumes, &mut failure_log.logged_problems);
    volumes
}

/// Logs each problem of a log dir when it appears, and again if it returns. `logged` holds the previous problems.
fn log_new_problems(volumes: &[VolumeFacts], logged: &mut Vec<String>) {
    let previous = std::mem::take(logged);
    for volume in volumes {
        for problem in &volume.problems {
            let state = match problem {
                DirProblem::Missing { .. } => "cannot be read",
                DirProblem::NotMounted { .. } => "belongs on a volume that is not mounted",
                DirProblem::Offline { .. } => "was taken offline by the broker",
                DirProblem::ReadOnly => "is on a read-only file system",
                DirProblem::Failing { .. } => "is on a device with I/O errors",
                // Cordoning is the operator's choice, not a fault.
                DirProblem::Cordoned => continue,
            };
            let message = format!("Log dir {} {state}.", volume.dir.display());
            if !previous.contains(&message) {
                tracing::warn!(target: "volumes", "{message}");
            }
            logged.push(message);
        }
    }
}

/// Returns the facts of each log dir's volume in the order of `log.dirs`, with its problems: offline, I/O errors,
/// cordoned or missing. `failures` are the log dirs that the server log reports as failed, each with its time.
pub(crate) fn volumes_with_problems(host: &Host, failures: &[(DirFailure, Timestamp)]) -> Vec<VolumeFacts> {
    let errors = DiskErrors::read();
    let cordoned = cordoned_dirs(host, host.topics().image.as_deref(), &host.log_dirs);
    let mut facts = volume_facts(&host.log_dirs);
    // The log ends with the failures of the previous process until the new one has written to it.
    let process_began = process_start(host);
    for volume in &mut facts {
        let dir = &volume.dir;
        let failure = failures.iter().find(|(failure, _)| Path::new(&failure.dir) == dir);
        if failure.is_some_and(|(_, since)| Some(*since) >= process_began) || host.broker_state.is_offline(dir) {
            volume.problems.push(DirProblem::Offline {
                since: failure.map(|(_, since)| *since),
                cause: failure.and_then(|(failure, _)| failure.cause.clone()),
            });
        }
        if let Some(DeviceErrors { count, last_message: last }) = errors.on_device_of(dir) {
            volume.problems.push(DirProblem::Failing { errors: count, last });
        }
        if cordoned.contains(dir) {
            volume.problems.push(DirProblem::Cordoned);
        }
    }
    for error in host.log_dir_errors.iter() {
        let (dir, cause) = dir_and_error(error);
        let dirs = [dir.unwrap_or_default()];
        facts.extend(volume_facts(&dirs).into_iter().map(|mut facts| {
            facts.problems.push(DirProblem::Missing { cause: cause.clone() });
            // A missing dir has nothing left to count.
            facts.usage.is_whole = true;
            facts
        }));
    }
    let configured_dirs = &host.candidate.broker.log_dirs.value;
    facts.order_by_key(|facts| configured_dirs.iter().position(|dir| *dir == facts.dir));
    facts
}

/// Returns the usage samples of earlier runs, and stores a new one if the state dir is writable.
fn update_samples(context: &Context, facts: &[VolumeFacts], now: Timestamp) -> Vec<UsedSample> {
    let Some(state_dir) = context.state_path() else {
        return Vec::new();
    };
    let earlier = volume_samples(state_dir);
    let mut new: BTreeMap<&str, UsedSample> = BTreeMap::new();
    for facts in facts {
        if let (Some(volume), Some(space)) = (&facts.volume, facts.space) {
            new.entry(volume).or_insert_with(|| UsedSample { at: now, volume: volume.clone(), used: space.used() });
        }
    }
    let new: Vec<UsedSample> = new.into_values().collect();
    if !context.is_now_given && context.read_only_reason().is_none() && can_create_files_in(state_dir) {
        // If this fails, the next run estimates the growth from file times instead.
        let _ = save_volume_samples(state_dir, &earlier, &new);
    }
    earlier
}

/// Returns those of `dirs` that `cordoned.log.dirs` covers.
pub(crate) fn cordoned_dirs(host: &Host, image: Option<&MetadataImage>, dirs: &[PathBuf]) -> Vec<PathBuf> {
    let key = CORDONED_LOG_DIRS;
    let broker = &host.candidate.broker;
    let id = broker.node_id.as_ref().map(|id| id.value).or(host.identity.node_id);
    let dynamic = image.and_then(|image| {
        id.and_then(|id| image.broker_config(Some(id), key)).or_else(|| image.broker_config(None, key))
    });
    let setting = dynamic.or(broker.cordoned_log_dirs.as_deref()).unwrap_or_default();
    dirs.iter().filter(|dir| is_cordoned(setting, dir)).cloned().collect()
}

/// Follows the broker's `server.log` to find the log dirs that it took offline.
#[derive(Debug, Default)]
pub(crate) struct FailureLog {
    open: Option<OpenLog>,
    logged_problems: Vec<String>,
}

#[derive(Debug)]
struct OpenLog {
    path: PathBuf,
    tail: FileTail,
    reader: ServerLogReader,
    startups: LoggedStartups,
}

impl FailureLog {
    /// Reads the new lines of `log`, or else of the running broker's `server.log`.
    fn read(&mut self, host: &Host, log: Option<&Path>) {
        let pid = host.broker_state.pid().or(host.candidate.pid);
        let own = || server_log_or_stdout_of(Path::new("/proc"), pid?).ok().flatten();
        let Some(path) = log.map(Path::to_owned).or_else(own) else {
            self.open = None;
            return;
        };
        if self.open.as_ref().is_none_or(|open| open.path != path) {
            self.open = FileTail::open(&path).ok().map(|tail| OpenLog {
                path,
                tail,
                reader: ServerLogReader::new(),
                startups: LoggedStartups::default(),
            });
        }
        let Some(open) = &mut self.open else { return };
        let mut buffer = Vec::new();
        while open.tail.read(&mut buffer).is_ok() && !buffer.is_empty() {
            let startups = &mut open.startups;
            open.reader.feed(&buffer, |event| startups.add_event(event));
        }
    }

    /// Parses a last line that has no newline. Nothing can be read afterwards.
    fn finish(&mut self) {
        if let Some(OpenLog { reader, startups, .. }) = &mut self.open {
            reader.finish(|event| startups.add_event(event));
        }
    }

    /// Returns the log dirs that the broker took offline in its current or last run, each with the time.
    fn failures(&self) -> Vec<(DirFailure, Timestamp)> {
        let Some(open) = &self.open else {
            return Vec::new();
        };
        let last = open.reader.last_time();
        let zone = last
            .zip(open.tail.modified_ms().ok())
            .map_or(0, |(last, written)| LineTime::utc_offset_from_mtime(last, written));
        let with_time = |failure: DirFailure| {
            let at = Timestamp(failure.at.0.saturating_sub(zone));
            (failure, at)
        };
        dir_failures(&open.startups).into_iter().map(with_time).collect()
    }
}

/// The usage that a walk has counted so far.
pub(crate) struct UsageWalk {
    pub(crate) facts: Vec<VolumeFacts>,
    /// The usage that earlier runs stored, for the growth rate.
    pub(crate) samples: Vec<UsedSample>,
    at: Timestamp,
    /// The number of partition dirs that are counted.
    pub(crate) done: u64,
    /// The number of partition dirs that were found.
    pub(crate) total: u64,
}

impl UsageWalk {
    /// Prepares a walk over the log dirs of `facts`, and stores a sample of their current usage.
    pub(crate) fn new(context: &Context, facts: Vec<VolumeFacts>) -> Self {
        Self { samples: update_samples(context, &facts, context.now), facts, at: context.now, done: 0, total: 0 }
    }

    /// Counts all files. `progress` is called after each dir, and can stop the walk.
    pub(crate) fn run(&mut self, disk: &dyn Storage, mut progress: impl FnMut(&Self) -> ControlFlow<()> + Send) {
        let listable = self.facts.iter().filter(|facts| !facts.is_missing());
        let dirs: Vec<PathBuf> = listable.map(|facts| facts.dir.clone()).collect();
        let stop = AtomicBool::new(false);
        measure_log_dirs(disk, &dirs, self.at, &stop, |index, event| {
            self.add(dirs.get(index), event);
            if progress(self).is_break() {
                stop.store(true, Ordering::Relaxed);
            }
        });
        for facts in &mut self.facts {
            facts.usage.logs.order_by(|a, b| a.name.cmp(&b.name));
            facts.usage.is_whole |= !facts.is_missing();
        }
    }

    fn add(&mut self, dir: Option<&PathBuf>, event: UsageEvent) {
        let Some(facts) = self.facts.iter_mut().find(|facts| Some(&facts.dir) == dir) else {
            return;
        };
        match event {
            UsageEvent::Listed { usage, sub_dir_count } => {
                self.total += sub_dir_count as u64;
                facts.usage = usage;
            }
            UsageEvent::Failed(cause) => facts.problems.push(DirProblem::Missing { cause }),
            UsageEvent::Measured(usage) => {
                self.done += 1;
                facts.usage.logs.push(*usage);
            }
        }
    }

    /// Returns the report so far. A volume counts as full from `full_at` percent on.
    pub(crate) fn report(&self, full_at: u64) -> VolumeReport {
        VolumeReport::of(self.facts.clone(), &self.samples, self.at, full_at)
    }
}

/// Returns the bytes by which the file system of `row` can grow, if it is certain that it can.
pub(crate) fn growable_bytes(row: &VolumeRow) -> Option<u64> {
    let facts = &row.facts;
    let source = facts.source.as_ref();
    match source.and_then(|source| ext_file_system_bytes(source.as_ref(), &facts.dir)) {
        Some(file_system_bytes) => {
            let unused_bytes = facts.device_bytes?.checked_sub(file_system_bytes)?;
            (unused_bytes >= MIN_GROWTH_BYTES).then_some(unused_bytes)
        }
        None => VolumeReport::growable_bytes(row),
    }
}
