//! Sets up the watch of a startup from the server log, or from the process and its files if no log can be read.
//!
//! `follow`, `probe` and `background` use this. To show progress, the watch needs the bytes that Kafka reads in each
//! partition. They come from a recovery plan that is made from file names and sizes alone. `Launch` translates this
//! host's paths into those that a broker in a container logs.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use super::catch_up::metadata_dir;
use super::last_stop::last_run;
use crate::disk::{RealStorage, Storage as _};
use crate::engine::{obsolete_strays, read_valid_records, start_plan, topic_id};
use crate::format::file_name::{DirName, FileKind, segment_file_name};
use crate::host::Host;
use crate::host::last_run::{modified_at, server_logs};
use crate::host::launch::{Launch, log_of_process};
use crate::metadata::inspection::ReadableRecords;
use crate::observe::server_log::entries::LogLocation;
use crate::observe::server_log::{LogSource, StrayFilter};
use crate::observe::{
    EventSource, InferredStartup, LoadedDir, LogBytes, LogOrigin, MetricsAgent, ProcessIdentity, SegmentToRecover,
    StartupWatch, agents_of_process, reads_per_byte,
};
use crate::ops::{Context, DataOrigin, OpError};
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan, StopState};
use crate::terms::{Offset, Order};

pub(super) const PROC: &str = "/proc";

/// The size of an offset index entry, in bytes.
const INDEX_ENTRY_LEN: u64 = 8;
/// The size of a preallocated index (`segment.index.bytes`). Such a size does not show the number of entries.
const UNTRIMMED: u64 = 10 << 20;

/// Why a broker's server log cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoLog {
    /// The process logs to a pipe or a terminal, or has not opened its log yet.
    #[error("the broker does not log to a file that can be read here")]
    NoFile,
    #[error("this user cannot list the broker's open files: {0}")]
    Hidden(io::Error),
    #[error("{}: {error}", file.display())]
    Unreadable { file: PathBuf, error: io::Error },
}

/// Why a startup without a readable server log cannot be watched.
#[derive(Debug)]
pub(super) enum CannotWatch {
    /// No client port is known, so nothing would show when the startup ends.
    NoPort(NoLog),
    NoProcess,
}

pub(super) struct WatchSetup {
    /// The broker's process, if it runs on this host.
    pub(super) process: Option<ProcessIdentity>,
    pub(super) log: Result<LogSource, NoLog>,
    pub(super) origin: LogOrigin,
    /// What the startup loads. Without it, progress is counted in partitions only.
    pub(super) dirs: Option<Vec<LoadedDir>>,
    /// The ports that the broker opens for clients once it is up.
    pub(super) ports: Vec<u16>,
    pub(super) agents: Vec<MetricsAgent>,
}

pub(super) fn start_watch(setup: WatchSetup) -> Result<StartupWatch, CannotWatch> {
    let logs = setup.dirs.as_deref().map(startup_logs);
    let events = match setup.log {
        Ok(log) => EventSource::Log(Box::new(log)),
        Err(no_log) if setup.ports.is_empty() => return Err(CannotWatch::NoPort(no_log)),
        Err(no_log) => {
            let process = setup.process.ok_or(CannotWatch::NoProcess)?;
            let dirs = setup.dirs.unwrap_or_default();
            EventSource::Signs(Box::new(InferredStartup::new(process, dirs, setup.ports.clone(), no_log.to_string())))
        }
    };
    Ok(StartupWatch::new(setup.process, events, logs, setup.origin, setup.ports, setup.agents))
}

/// Opens the file that `process` logs to.
pub(super) fn open_server_log(process: ProcessIdentity) -> Result<LogSource, NoLog> {
    let file = log_of_process(process.pid).map_err(NoLog::Hidden)?;
    let file = file.ok_or(NoLog::NoFile)?;
    LogSource::file(&file).map_err(|error| NoLog::Unreadable { file, error })
}

/// Returns the metrics agents in the command line of `process`.
pub(super) fn metrics_agents(process: ProcessIdentity) -> Vec<MetricsAgent> {
    agents_of_process(Path::new(PROC), process.pid).unwrap_or_default()
}

/// Lists the log dirs by names and sizes, without reading a batch.
pub(super) fn read_listing(context: &Context, host: &Host) -> Result<RecoveryPlan, OpError> {
    Ok(start_plan(host.structure_spec(context))?.join()?.plan)
}

/// Returns what a startup loads from the log dirs.
pub(super) fn dirs_to_load(context: &Context, host: &Host) -> Result<Vec<LoadedDir>, OpError> {
    Ok(loaded_dirs(&read_listing(context, host)?, &host.launch))
}

/// Why no server log was found.
#[derive(Debug)]
pub(crate) enum MissingLog {
    /// The simulated broker of a demo logs only failed startups.
    Simulated,
    /// This user may not list the open files of the broker's process.
    Hidden(io::Error),
    /// The broker logs to a pipe or a terminal, or has not opened its log yet.
    NoOpenFile,
    /// The broker is stopped, and none of these files exists.
    NoFile(Vec<PathBuf>),
}

/// Returns the log that the broker's process has open, or else the one that shows its last run.
pub(crate) fn find_log(host: &Host) -> Result<LogLocation, MissingLog> {
    let files = server_logs(host);
    if host.context().whose == DataOrigin::Demo {
        return files.into_iter().next().map(LogLocation::File).ok_or(MissingLog::Simulated);
    }
    let missing = match host.broker_state.pid().map(log_of_process) {
        Some(Ok(Some(file))) => return Ok(LogLocation::File(file)),
        // An old file is not the log of a process that has none open.
        Some(Ok(None)) => return journal(host).ok_or(MissingLog::NoOpenFile),
        Some(Err(error)) => MissingLog::Hidden(error),
        None => MissingLog::NoFile(files.clone()),
    };
    if let Ok(Some((_, source))) = last_run(host, host.launch.container_run().as_ref()) {
        let file = PathBuf::from(source);
        if let Some(place) = if file.is_file() { Some(LogLocation::File(file)) } else { journal(host) } {
            return Ok(place);
        }
    }
    let newest = files.into_iter().filter(|file| file.is_file()).max_by_key(|file| modified_at(file));
    newest.map(LogLocation::File).or_else(|| journal(host)).ok_or(missing)
}

fn journal(host: &Host) -> Option<LogLocation> {
    host.candidate.unit.clone().map(LogLocation::Journal)
}

/// Returns the partitions that a startup loads, with the paths that the broker sees. The metadata log is left out,
/// because Kafka reads it earlier.
pub(crate) fn loaded_dirs(plan: &RecoveryPlan, launch: &Launch) -> Vec<LoadedDir> {
    let loaded = |dir: &LogDirPlan| {
        let path = path_in_container(&launch.as_seen_by_broker(&dir.path));
        let logs = dir.partitions.iter().filter(|log| !DirName::parse(&log.dir_name).is_cluster_metadata());
        let logs = logs.map(|log| LogBytes {
            dir: path.clone(),
            name: log.dir_name.clone(),
            segments: segments(log),
            reads_per_byte: read_ratio(log),
        });
        LoadedDir { logs: logs.collect(), path, here: dir.path.clone(), is_clean: dir.stop == StopState::Clean }
    };
    plan.log_dirs.iter().map(loaded).collect()
}

pub(crate) fn startup_logs(dirs: &[LoadedDir]) -> Vec<LogBytes> {
    dirs.iter().flat_map(|dir| dir.logs.iter().cloned()).collect()
}

/// Returns the segments that Kafka recovers, oldest first. One without an index is read twice.
fn segments(log: &PartitionPlan) -> Vec<SegmentToRecover> {
    let read = log.segments.iter().filter(|segment| segment.scanned);
    let mut read: Vec<SegmentToRecover> = read
        .map(|segment| SegmentToRecover {
            base_offset: segment.base_offset,
            bytes: segment.bytes,
            passes: if segment.bytes > 0 && index_len(log, segment.base_offset).is_none() { 2 } else { 1 },
        })
        .collect();
    read.order_by_key(|segment| segment.base_offset);
    read
}

/// Returns the length of the index of a segment; `None` if it is missing.
fn index_len(log: &PartitionPlan, base_offset: Offset) -> Option<u64> {
    let name = segment_file_name(base_offset, FileKind::Index);
    let stamp = log.stamps.iter().find(|stamp| stamp.name == name)?;
    Some(stamp.len)
}

/// Estimates the bytes that Kafka reads per byte of a segment. It uses the closed segments: their indexes are trimmed,
/// and the next segment's name gives their number of records.
fn read_ratio(log: &PartitionPlan) -> Option<f64> {
    let mut bytes = 0;
    let mut records = 0;
    let mut index_entries = 0;
    for [segment, next] in log.segments.array_windows() {
        if let Some(len) = index_len(log, segment.base_offset).filter(|len| *len < UNTRIMMED) {
            bytes += segment.bytes;
            records += u64::try_from(next.base_offset.0.saturating_sub(segment.base_offset.0)).unwrap_or(0);
            index_entries += len / INDEX_ENTRY_LEN;
        }
    }
    reads_per_byte(bytes, records, index_entries)
}

/// Removes the `/proc/PID/root` prefix from a path inside a container.
fn path_in_container(path: &Path) -> String {
    let text = path.display().to_string();
    let inside = text.strip_prefix("/proc/").and_then(|rest| {
        let (pid, inside) = rest.split_once("/root/")?;
        let is_pid = !pid.is_empty() && pid.bytes().all(|byte| byte.is_ascii_digit());
        is_pid.then(|| format!("/{inside}"))
    });
    inside.unwrap_or(text)
}

/// Returns a filter that picks the harmless ones among the dirs that Kafka has renamed to `-stray`, so that they are
/// not reported as losses. It reads the metadata log only when Kafka has logged a stray.
pub(super) fn stray_filter(host: &Host) -> Option<StrayFilter> {
    let broker = host.node_id()?;
    let metadata = metadata_dir(host)?;
    let log_dirs = host.log_dirs.clone();
    Some(StrayFilter::new(Box::new(move |mut strays: Vec<String>| {
        let records = read_valid_records(&RealStorage, &metadata).ok();
        let Some(known) = records.filter(ReadableRecords::is_whole) else {
            return BTreeSet::new();
        };
        let obsolete = obsolete_strays(&RealStorage, &known, &log_dirs, broker);
        strays.retain(|stray| {
            stray.rsplit('/').next().is_some_and(|name| obsolete.contains(name))
                || is_harmless(stray, &log_dirs, &known, broker) == Some(true)
        });
        strays.into_iter().collect()
    })))
}

/// Checks whether the stray dir at the path `logged` loses nothing: its topic was deleted, other brokers serve the
/// partition now, or a kill interrupted its creation and it is empty.
fn is_harmless(logged: &str, log_dirs: &[PathBuf], known: &ReadableRecords, broker: i32) -> Option<bool> {
    // A broker in a container logs other paths. The name is unique.
    let name = logged.rsplit('/').next()?;
    let DirName::Stray(partition) = DirName::parse(name) else {
        return None;
    };
    let mut dirs = log_dirs.iter().map(|log_dir| log_dir.join(name));
    let dir = dirs.find(|dir| RealStorage.stat(dir).is_ok())?;
    let Some(id) = topic_id(&RealStorage, &dir) else {
        let first = segment_file_name(Offset::ZERO, FileKind::Log);
        let files = RealStorage.list(&dir).ok()?;
        let mut segments =
            files.iter().filter(|file| Path::new(&file.name).extension().is_some_and(|extension| extension == "log"));
        return Some(segments.all(|segment| segment.name == first && segment.stat.len == 0));
    };
    let is_served = known.image.topic_name(id) == Some(partition.topic.as_str())
        && known
            .image
            .partition(&partition)
            .is_some_and(|state| state.leader.is_some() && !state.replicas.contains(&broker));
    Some(is_served || known.deleted_topics.contains(&id))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn without_log(process: Option<ProcessIdentity>, ports: Vec<u16>) -> Result<StartupWatch, CannotWatch> {
        start_watch(WatchSetup {
            process,
            log: Err(NoLog::NoFile),
            origin: LogOrigin::Own,
            dirs: None,
            ports,
            agents: vec![],
        })
    }

    #[test]
    fn a_watch_without_a_log_needs_a_process_and_a_port() {
        let process = ProcessIdentity::of(Path::new(PROC), std::process::id());
        assert!(matches!(without_log(process, vec![]), Err(CannotWatch::NoPort(NoLog::NoFile))));
        assert!(matches!(without_log(None, vec![9092]), Err(CannotWatch::NoProcess)));
        let watch = without_log(process, vec![9092]).unwrap();
        assert_eq!(watch.no_log(), Some(NoLog::NoFile.to_string().as_str()));
    }

    #[test]
    fn the_proc_prefix_of_a_container_is_removed() {
        for (here, there) in [
            ("/proc/812/root/var/lib/kafka", "/var/lib/kafka"),
            ("/var/lib/kafka", "/var/lib/kafka"),
            ("/proc/self/root/x", "/proc/self/root/x"),
        ] {
            assert_eq!(path_in_container(Path::new(here)), there);
        }
    }
}
