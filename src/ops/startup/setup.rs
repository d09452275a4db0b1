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
use crate::engine::{find_obsolete_strays, read_topic_id, read_valid_records, start_plan};
use crate::format::file_name::{DirName, FileKind, segment_file_name};
use crate::host::Host;
use crate::host::last_run::{modified_at, server_logs};
use crate::host::launch::{Launch, server_log_of_process};
use crate::metadata::inspection::ReadableRecords;
use crate::observe::server_log::entries::LogLocation;
use crate::observe::server_log::{LogSource, StrayFilter};
use crate::observe::{
    DirToLoad, EventSource, InferredStartup, LogOrigin, MetricsAgent, PartitionToRecover, ProcessIdentity,
    SegmentToRecover, StartupWatch, metrics_agents_of, reads_per_byte,
};
use crate::ops::{Context, DataOrigin, OpError};
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan, StopState};
use crate::terms::{Offset, Order};

pub(super) const PROC: &str = "/proc";

/// The size of an offset index entry, in bytes.
const INDEX_ENTRY_LEN: u64 = 8;
/// The size of a preallocated index (`segment.index.bytes`). Such a size does not show the number of entries.
const PREALLOCATED_INDEX_BYTES: u64 = 10 << 20;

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
    pub(super) dirs: Option<Vec<DirToLoad>>,
    /// The ports that the broker opens for clients once it is up.
    pub(super) ports: Vec<u16>,
    pub(super) agents: Vec<MetricsAgent>,
}

pub(super) fn start_watch(setup: WatchSetup) -> Result<StartupWatch, CannotWatch> {
    let logs = setup.dirs.as_deref().map(partitions_to_load);
    let events = match setup.log {
        Ok(log) => EventSource::Log(Box::new(log)),
        Err(no_log) if setup.ports.is_empty() => return Err(CannotWatch::NoPort(no_log)),
        Err(no_log) => {
            let process = setup.process.ok_or(CannotWatch::NoProcess)?;
            let dirs = setup.dirs.unwrap_or_default();
            EventSource::Inferred(Box::new(InferredStartup::new(
                process,
                dirs,
                setup.ports.clone(),
                no_log.to_string(),
            )))
        }
    };
    Ok(StartupWatch::new(setup.process, events, logs, setup.origin, setup.ports, setup.agents))
}

pub(super) fn open_server_log(process: ProcessIdentity) -> Result<LogSource, NoLog> {
    let file = server_log_of_process(process.pid).map_err(NoLog::Hidden)?;
    let file = file.ok_or(NoLog::NoFile)?;
    LogSource::open_file(&file).map_err(|error| NoLog::Unreadable { file, error })
}

pub(super) fn metrics_agents(process: ProcessIdentity) -> Vec<MetricsAgent> {
    metrics_agents_of(Path::new(PROC), process.pid).unwrap_or_default()
}

/// Lists the log dirs by names and sizes, without reading a batch.
pub(super) fn read_listing(context: &Context, host: &Host) -> Result<RecoveryPlan, OpError> {
    Ok(start_plan(host.structure_spec(context))?.join()?.plan)
}

pub(super) fn dirs_to_load(context: &Context, host: &Host) -> Result<Vec<DirToLoad>, OpError> {
    Ok(loaded_dirs(&read_listing(context, host)?, &host.launch))
}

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
    if host.context().data_origin == DataOrigin::Demo {
        return files.into_iter().next().map(LogLocation::File).ok_or(MissingLog::Simulated);
    }
    let missing = match host.broker_state.pid().map(server_log_of_process) {
        Some(Ok(Some(file))) => return Ok(LogLocation::File(file)),
        // An old file is not the log of a process that has none open.
        Some(Ok(None)) => return unit_journal(host).ok_or(MissingLog::NoOpenFile),
        Some(Err(error)) => MissingLog::Hidden(error),
        None => MissingLog::NoFile(files.clone()),
    };
    if let Ok(Some((_, source))) = last_run(host, host.launch.last_container_run().as_ref()) {
        let file = PathBuf::from(source);
        if let Some(location) = if file.is_file() { Some(LogLocation::File(file)) } else { unit_journal(host) } {
            return Ok(location);
        }
    }
    let newest = files.into_iter().filter(|file| file.is_file()).max_by_key(|file| modified_at(file));
    newest.map(LogLocation::File).or_else(|| unit_journal(host)).ok_or(missing)
}

fn unit_journal(host: &Host) -> Option<LogLocation> {
    host.candidate.unit.clone().map(LogLocation::Journal)
}

/// Returns the partitions that a startup loads, with the paths that the broker sees. The metadata log is left out,
/// because Kafka reads it earlier.
pub(crate) fn loaded_dirs(plan: &RecoveryPlan, launch: &Launch) -> Vec<DirToLoad> {
    let loaded = |dir: &LogDirPlan| {
        let path = path_in_container(&launch.as_seen_by_broker(&dir.path));
        let logs = dir.partitions.iter().filter(|log| !DirName::parse(&log.dir_name).is_cluster_metadata());
        let logs = logs.map(|log| PartitionToRecover {
            dir: path.clone(),
            name: log.dir_name.clone(),
            segments: segments_to_recover(log),
            reads_per_byte: read_ratio(log),
        });
        DirToLoad { logs: logs.collect(), path, local_path: dir.path.clone(), is_clean: dir.stop == StopState::Clean }
    };
    plan.log_dirs.iter().map(loaded).collect()
}

pub(crate) fn partitions_to_load(dirs: &[DirToLoad]) -> Vec<PartitionToRecover> {
    dirs.iter().flat_map(|dir| dir.logs.iter().cloned()).collect()
}

/// Returns the segments that Kafka recovers, oldest first. One without an index is read twice.
fn segments_to_recover(log: &PartitionPlan) -> Vec<SegmentToRecover> {
    // `scanned` means that Kafka reads the whole segment at startup.
    let segments = log.segments.iter().filter(|segment| segment.scanned);
    let mut segments: Vec<SegmentToRecover> = segments
        .map(|segment| SegmentToRecover {
            base_offset: segment.base_offset,
            bytes: segment.bytes,
            passes: if segment.bytes > 0 && index_len(log, segment.base_offset).is_none() { 2 } else { 1 },
        })
        .collect();
    segments.order_by_key(|segment| segment.base_offset);
    segments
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
        if let Some(len) = index_len(log, segment.base_offset).filter(|len| *len < PREALLOCATED_INDEX_BYTES) {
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
        let Some(records) = records.filter(ReadableRecords::is_gapless_metadata) else {
            return BTreeSet::new();
        };
        let obsolete = find_obsolete_strays(&RealStorage, &records, &log_dirs, broker);
        strays.retain(|stray| {
            stray.rsplit('/').next().is_some_and(|name| obsolete.contains(name))
                || is_harmless_stray(stray, &log_dirs, &records, broker) == Some(true)
        });
        strays.into_iter().collect()
    })))
}

/// Checks whether the stray dir at the path `logged_path` loses nothing: its topic was deleted, other brokers serve the
/// partition now, or a kill interrupted its creation and it is empty.
fn is_harmless_stray(logged_path: &str, log_dirs: &[PathBuf], records: &ReadableRecords, broker: i32) -> Option<bool> {
    // A broker in a container logs other paths. The name is unique.
    let name = logged_path.rsplit('/').next()?;
    let DirName::Stray(partition) = DirName::parse(name) else {
        return None;
    };
    let mut dirs = log_dirs.iter().map(|log_dir| log_dir.join(name));
    let dir = dirs.find(|dir| RealStorage.stat(dir).is_ok())?;
    let Some(id) = read_topic_id(&RealStorage, &dir) else {
        let first = segment_file_name(Offset::ZERO, FileKind::Log);
        let files = RealStorage.list(&dir).ok()?;
        let mut segments =
            files.iter().filter(|file| Path::new(&file.name).extension().is_some_and(|extension| extension == "log"));
        return Some(segments.all(|segment| segment.name == first && segment.stat.len == 0));
    };
    let is_served_elsewhere = records.image.topic_name(id) == Some(partition.topic.as_str())
        && records
            .image
            .partition(&partition)
            .is_some_and(|state| state.leader.is_some() && !state.replicas.contains(&broker));
    Some(is_served_elsewhere || records.deleted_topics.contains(&id))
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
        let process = ProcessIdentity::read(Path::new(PROC), std::process::id());
        assert!(matches!(without_log(process, vec![]), Err(CannotWatch::NoPort(NoLog::NoFile))));
        assert!(matches!(without_log(None, vec![9092]), Err(CannotWatch::NoProcess)));
        let watch = without_log(process, vec![9092]).unwrap();
        assert_eq!(watch.no_log_reason(), Some(NoLog::NoFile.to_string().as_str()));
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
