//! Reads the facts that retention depends on: names, sizes, the last index entries and a few batch headers.
//!
//! This is cheap enough for a running broker. It reads each segment's last time index entry, and the headers after each
//! active segment's last index entry. Segments that startup would scan are judged by their headers, without checksums.
//! The partitions are read in parallel by volume.

mod cleaned_part;
mod index_end;
mod log_facts;
mod offset_gaps;
mod open_transactions;
mod sampler;
mod segment_age;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;

use self::log_facts::{FileAccess, GapCheck, LogContext, read_log_facts};
use crate::disk::{ReadRateLimiter, Storage};
use crate::engine::job::worker_pool::VolumeScheduler;
use crate::engine::planning::discover::distinct_dirs;
use crate::engine::read::dir_facts::DirFacts;
use crate::engine::{EngineError, LogDirUse};
use crate::format::file_name::{CLEANER_CHECKPOINT, DirName, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::StopState;
use crate::plan::retention::{CheckpointTimes, LogFacts, LogRole};
use crate::terms::{Offset, Timestamp, TopicPartition};

pub(crate) use cleaned_part::{
    TombstoneSearch, read_cleaner_checkpoint, read_kept_share, read_key_sample, read_tombstones,
};
pub(crate) use index_end::last_timed_offset;
pub(super) use index_end::{last_position_before, last_written_time, position_before_offset, read_index, tail_starts};
pub(crate) use log_facts::{LogEndNeed, RetentionBounds, UNREAD_END, read_log_end, read_segment_time};
pub(super) use offset_gaps::{compacted_gaps, indexes_end_early, listed_gaps, offset_gaps};
pub(crate) use open_transactions::read_split_transaction;
pub(crate) use sampler::{LogDirSampler, SampleRequest};
pub(crate) use segment_age::AgeCheck;
pub(super) use segment_age::WrongAge;

pub(crate) type PartitionPredicate = Arc<dyn Fn(&TopicPartition) -> bool + Send + Sync>;

/// The parameters of [`read_retention`].
#[derive(Clone)]
pub struct RetentionSpec {
    /// The log dirs, all of `log.dirs`.
    pub log_dirs: Vec<PathBuf>,
    /// The partitions to read; `None` for all.
    pub selection: Option<BTreeSet<TopicPartition>>,
    // Whether a broker is running on the log dirs, which limits the read rate.
    pub beside: LogDirUse,
    /// Checks whether this broker is a partition's only in-sync replica and its high watermark therefore equals the log
    /// end offset.
    pub is_sole_in_sync: PartitionPredicate,
    pub is_compacted: PartitionPredicate,
    /// The number of worker threads; `None` adapts it to the cores and the disks.
    pub threads: Option<NonZeroUsize>,
}

/// The result of [`read_retention`].
#[derive(Debug, Clone, Default, PartialEq)]
pub struct RetentionReading {
    /// The partitions that retention applies to, sorted by log dir and name.
    pub logs: Vec<LogFacts>,
    /// Findings about log dirs and unreadable partitions, each with its log dir.
    pub findings: Vec<(PathBuf, Finding)>,
    /// The newest modification time of any checkpoint or partition file, which is when a broker last wrote here.
    pub newest_write: Option<Timestamp>,
    /// When a broker last wrote each dir's checkpoints.
    pub checkpoints: BTreeMap<PathBuf, CheckpointTimes>,
}

struct PartitionToRead {
    log_dir: PathBuf,
    dir_name: String,
    context: LogContext,
}

/// Reads the partitions without changing or locking anything. A log dir that cannot be listed becomes a finding.
///
/// # Errors
///
/// Returns [`EngineError::Cancelled`] once `is_wanted` returns `false`.
pub fn read_retention(
    storage: &dyn Storage,
    spec: &RetentionSpec,
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Result<RetentionReading, EngineError> {
    read_retention_with_times(storage, spec, &|_, _| None, &[], is_wanted).map(|(reading, _)| reading)
}

/// Like [`read_retention`], but also returns the modification times of the segments of each partition.
///
/// `limits_of` takes a partition and its dir name. With limits, only the segments that retention can delete are read.
/// `earlier` has the partitions of an earlier read, whose closed segments need not be opened again.
pub(crate) fn read_retention_with_times<'a>(
    storage: &dyn Storage,
    spec: &RetentionSpec,
    limits_of: &(dyn Fn(&TopicPartition, &str) -> Option<RetentionBounds<'a>> + Sync),
    earlier: &[&LogFacts],
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Result<(RetentionReading, Vec<Vec<Timestamp>>), EngineError> {
    let mut reading = RetentionReading::default();
    let mut write_times = Vec::new();
    let mut dirs = Vec::new();
    for path in distinct_dirs(&spec.log_dirs) {
        match DirFacts::read(storage, path) {
            Ok(facts) => dirs.push(facts),
            Err(error) => {
                let finding = Finding::of_error(FindingCode::LogDir, Severity::Fatal, &error.to_file_error());
                reading.findings.push((path.clone(), finding));
            }
        }
    }
    let volumes = VolumeScheduler::new(dirs.iter().map(|facts| facts.volume.as_ref()), spec.threads);
    let mut targets = Vec::new();
    for (index, facts) in dirs.iter().enumerate() {
        targets.extend(partitions_to_read(spec, facts).map(|target| (index, target)));
        let findings = facts.findings.iter().cloned();
        reading.findings.extend(findings.map(|finding| (facts.path.clone(), finding)));
        let times = CheckpointTimes {
            high_watermarks: written_at(facts, HIGH_WATERMARK_CHECKPOINT),
            log_starts: written_at(facts, LOG_START_CHECKPOINT),
        };
        reading.checkpoints.insert(facts.path.clone(), times);
        let newest = facts.stamps.iter().map(|stamp| stamp.mtime_ns).max();
        reading.newest_write = reading.newest_write.max(newest.map(Timestamp::from_ns));
    }
    let is_live = spec.beside != LogDirUse::NoBroker;
    let pace = match spec.beside {
        LogDirUse::NoBroker => ReadRateLimiter::unlimited(),
        LogDirUse::LiveBroker { bytes_per_second } => ReadRateLimiter::with_rate(bytes_per_second),
    };
    let access = FileAccess { storage, pace: &pace, is_live, is_wanted };
    let earlier: HashMap<_, _> = earlier.iter().map(|log| ((&log.log_dir, &log.dir_name), *log)).collect();
    let results = volumes.map_partitions(&targets, |_, target| {
        if !is_wanted() {
            return Err(EngineError::Cancelled);
        }
        let PartitionToRead { log_dir, dir_name, context } = target;
        Ok(storage.list(&log_dir.join(dir_name)).map(|listed| {
            let newest = listed.iter().map(|entry| entry.stat.mtime_ns).max();
            let limits = limits_of(&context.topic_partition, dir_name);
            let earlier = earlier.get(&(log_dir, dir_name)).copied();
            (
                read_log_facts(&access, log_dir, dir_name, &listed, context.clone(), limits, earlier),
                newest.map(Timestamp::from_ns),
            )
        }))
    })?;
    for ((_, target), result) in targets.iter().zip(results) {
        match result {
            Ok(((log, segment_write_times), newest)) => {
                reading.newest_write = reading.newest_write.max(newest);
                reading.logs.push(log);
                write_times.push(segment_write_times);
            }
            // A running broker may have deleted or moved the partition.
            Err(error) if is_live && error.is_not_found() => {}
            Err(error) => {
                let finding = Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &error.to_file_error());
                reading.findings.push((target.log_dir.clone(), finding.file(&target.dir_name)));
            }
        }
    }
    Ok((reading, write_times))
}

/// Returns the directories that Kafka's retention visits: current and future logs, but not deleted or stray ones.
fn partitions_to_read<'a>(spec: &'a RetentionSpec, facts: &'a DirFacts) -> impl Iterator<Item = PartitionToRead> + 'a {
    facts.listing.sub_dirs().filter_map(move |sub_dir| {
        let (partition, role) = match &sub_dir.parsed {
            DirName::Normal(partition) => (partition, LogRole::Current),
            DirName::Future(partition) => (partition, LogRole::Future),
            _ => return None,
        };
        let is_selected = spec.selection.as_ref().is_none_or(|selection| selection.contains(partition));
        if !is_selected || sub_dir.parsed.is_cluster_metadata() || !sub_dir.is_utf8 {
            return None;
        }
        Some(PartitionToRead {
            log_dir: facts.path.clone(),
            dir_name: sub_dir.name.clone(),
            context: log_context(spec, facts, partition, role),
        })
    })
}

/// Collects a partition's inputs from the checkpoints and the metadata.
fn log_context(spec: &RetentionSpec, facts: &DirFacts, partition: &TopicPartition, role: LogRole) -> LogContext {
    let recovery_point = facts.recovery_points.get(partition).unwrap_or(Offset::ZERO);
    let is_compacted = (spec.is_compacted)(partition);
    let cleaner_offset = facts.cleaner_offsets.get(partition);
    let may_be_compacted = is_compacted || cleaner_offset.is_some();
    // Offsets that are missing between two segments mean lost records, unless compaction has removed them. `Suspects`
    // checks only the segments that span too many offsets for their size.
    let gap_check = match (&spec.selection, spec.beside) {
        _ if may_be_compacted => GapCheck::Off,
        (Some(_), _) => GapCheck::All,
        (None, LogDirUse::NoBroker) => GapCheck::Suspects,
        // When inspecting all partitions of a running broker, read no batch of a closed segment.
        (None, LogDirUse::LiveBroker { .. }) => GapCheck::Off,
    };
    LogContext {
        topic_partition: partition.clone(),
        role,
        log_start_offset: facts.log_starts.get(partition),
        high_watermark: facts.high_watermarks.get(partition),
        cleaner_offset,
        cleaner_written_at: written_at(facts, CLEANER_CHECKPOINT),
        recovered_from: (facts.stop_state == StopState::Unclean).then_some(recovery_point),
        is_sole_in_sync: (spec.is_sole_in_sync)(partition),
        is_compacted,
        // Finding the transactions that began after the newest producer snapshot reads every batch header there.
        finds_new_transactions: spec.selection.is_some() && spec.beside == LogDirUse::NoBroker,
        is_selected: spec.selection.is_some(),
        gap_check,
    }
}

/// Returns when the file `name` in a log dir was last written.
fn written_at(facts: &DirFacts, name: &str) -> Option<Timestamp> {
    facts.stamps.iter().find(|stamp| stamp.name == name).map(|stamp| Timestamp::from_ns(stamp.mtime_ns))
}

#[cfg(test)]
mod tests;
