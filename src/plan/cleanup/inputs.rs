//! The inputs of a cleanup: the stale files, and the segments of each log that it may delete.
//!
//! A cleanup frees disk space. It may delete the segments that Kafka's retention would delete, those that the leader
//! has deleted from its copy, and, as data loss, the oldest valid ones. It may also delete segments that are in tiered
//! storage, which loses nothing and keeps the log start offset.

use std::path::PathBuf;

use super::DeletionCost;
use crate::log::UsageKind;
use crate::log::catch_up::LeaderOnDisk;
use crate::plan::retention::{
    HighWatermark, LogFacts, LogRetention, LogRole, RetainedLog, RetentionLimits, RetentionVerdict, SegmentFacts,
    is_internal,
};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// Whether files are confirmed to be stale.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StaleProof {
    Proved,
    /// The files could not be confirmed, for this reason.
    Missing(String),
}

/// Stale files that Kafka would remove at startup or on a timer, or a stray directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StaleFiles {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// The file names. If the whole directory is deleted, all of its files are listed.
    pub files: Vec<String>,
    pub kind: UsageKind,
    pub removes_dir: bool,
    /// Bytes on the volume.
    pub allocated: u64,
    /// Bytes of the `.log` files among them.
    pub log_bytes: u64,
    pub proof: StaleProof,
}

impl StaleFiles {
    pub(crate) fn cost(&self) -> DeletionCost {
        if self.kind == UsageKind::StrayDirs { DeletionCost::Stray } else { DeletionCost::Leftover(self.kind) }
    }

    /// Checks whether a cleanup may select these files. Stray dirs are deleted only on a request for strays.
    pub(crate) fn is_selectable(&self) -> bool {
        self.proof == StaleProof::Proved && self.kind != UsageKind::StrayDirs
    }
}

/// A segment that a cleanup may delete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FreeableSegment {
    pub base_offset: Offset,
    /// The offset after its last batch.
    pub next_offset: Offset,
    /// Bytes of its `.log`.
    pub bytes: u64,
    /// The disk space that all of its files occupy, in bytes.
    pub freed: u64,
    /// Its largest timestamp, as retention sees it.
    pub largest_timestamp: Timestamp,
    /// Whether it can be deleted without loss: retention or the leader deletes it anyway, or it is in tiered storage.
    pub past_retention: bool,
}

/// A log whose oldest segments a cleanup may delete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreeableLog {
    pub log_dir: PathBuf,
    pub dir_name: String,
    pub topic_partition: TopicPartition,
    pub log_start_offset: Offset,
    /// The log end offset, if it is known without a scan.
    pub log_end_offset: Option<Offset>,
    /// The deletable segments, oldest first. If the active one is among them, an empty segment takes its place.
    pub segments: Vec<FreeableSegment>,
    pub mirrors: Vec<MirrorCopy>,
    /// One message for each reason why the state of other mirrors is unknown.
    pub unknown_mirrors: Vec<String>,
    /// How many of its oldest segments are past retention only by settings or a clock that may be wrong.
    pub presumed_past: usize,
}

/// How far a mirror has copied a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirrorCopy {
    /// The cluster that the topic is copied to.
    pub mirror: String,
    /// The last offset that is known to be copied, if any.
    pub copied: Option<Offset>,
    /// The timestamp of the mirror's newest offset sync.
    pub last_sync: Option<Timestamp>,
}

impl MirrorCopy {
    /// Returns how many offsets from `start` to `end` (exclusive) the mirror is not known to have copied.
    pub(crate) fn uncopied(&self, start: Offset, end: Offset) -> u64 {
        let first = self.copied.map_or(start, |copied| copied.plus(1).max(start));
        u64::try_from(end.0.saturating_sub(first.0)).unwrap_or(0)
    }
}

impl FreeableLog {
    /// Returns how many of the oldest segments can go without loss: past retention, deleted by the leader, or uploaded.
    pub(crate) fn lossless_count(&self) -> usize {
        self.segments.iter().take_while(|segment| segment.past_retention).count()
    }

    /// Returns the bytes that deleting the `count` oldest segments frees.
    pub(crate) fn freed_by(&self, count: usize) -> u64 {
        self.segments.iter().take(count).fold(0, |sum, segment| sum.saturating_add(segment.freed))
    }

    /// Sets the mirrors, and the reasons why others are `unknown`. Deleting a segment that a mirror may not have copied
    /// counts as data loss, even if the segment is past retention.
    #[must_use]
    pub(crate) fn mirrored_by(mut self, mirrors: Vec<MirrorCopy>, unknown: Vec<String>) -> Self {
        let start = self.log_start_offset;
        for segment in &mut self.segments {
            let base = segment.base_offset.max(start);
            let lacks = |mirror: &MirrorCopy| mirror.uncopied(base, segment.next_offset) > 0;
            segment.past_retention &= unknown.is_empty() && !mirrors.iter().any(lacks);
        }
        self.mirrors = mirrors;
        self.unknown_mirrors = unknown;
        self
    }
}

/// Returns the segments that a cleanup may delete, oldest first.
///
/// Compacted, tiered, internal and future logs have none. The active segment and segments that extend past the high
/// watermark are excluded.
pub(crate) fn freeable_closed_segments(
    facts: &LogFacts,
    limits: &RetentionLimits,
    verdicts: &LogRetention,
) -> Option<FreeableLog> {
    if is_protected(facts, limits) {
        return None;
    }
    let high_watermark = facts.high_watermark.offset()?;
    let active_index = facts.segments.len().checked_sub(1)?;
    let mut segments = Vec::new();
    for (index, (segment, retention)) in facts.segments.iter().zip(&verdicts.segments).enumerate() {
        let Some(next_offset) = facts.next_offset(index) else { break };
        if index == active_index || next_offset > high_watermark {
            break;
        }
        let past_retention = retention.verdict == RetentionVerdict::Delete;
        segments.push(freeable_segment(segment, next_offset, past_retention));
    }
    freeable_log(facts, segments)
}

/// Returns the segments that the next retention pass deletes. The active segment is excluded: the broker deletes it
/// after rolling it.
///
/// If the verdicts are not `certain` (what-if limits, or a clock that may be wrong), deleting the segments counts as
/// data loss.
pub(crate) fn expired_segments(facts: &LogFacts, verdicts: &LogRetention, certain: bool) -> Option<FreeableLog> {
    let active_index = facts.segments.len().checked_sub(1)?;
    let expired =
        verdicts.segments.iter().take_while(|retention| retention.verdict == RetentionVerdict::Delete).count();
    let closed = facts.segments.iter().take(expired.min(active_index)).enumerate();
    let segments =
        closed.filter_map(|(index, segment)| Some(freeable_segment(segment, facts.next_offset(index)?, certain)));
    freeable_log(facts, segments.collect())
}

/// Returns `closed` with the active segment of `log` added, or `None` if that must stay. It can go only if it has
/// records, all older segments go too, and the high watermark is not known to be below its end.
pub(crate) fn with_active_segment(
    log: &RetainedLog,
    closed: Option<&FreeableLog>,
    is_expired: bool,
) -> Option<FreeableLog> {
    let facts = &log.facts;
    let (active, older) = facts.segments.split_last()?;
    let end = facts.log_end_offset?;
    let is_committed = match facts.high_watermark {
        HighWatermark::SoleInSync(offset) | HighWatermark::Reported(offset) => offset >= end,
        // Ignore a checkpoint, which always lags after a crash under load. The emptied log cannot diverge anyway.
        HighWatermark::Checkpoint(_) => true,
        HighWatermark::Unknown => false,
    };
    let has_all_older = closed.map_or(0, |log| log.segments.len()) == older.len();
    let has_records = end > active.base_offset && end >= facts.log_start_offset;
    if is_protected(facts, &log.limits) || !(is_committed && has_all_older && has_records) {
        return None;
    }
    let segment = freeable_segment(active, end, is_expired);
    let Some(mut all) = closed.cloned() else { return freeable_log(facts, vec![segment]) };
    all.segments.push(segment);
    Some(all)
}

/// Checks whether a cleanup must keep the valid records of a log: it is compacted, internal, tiered or not the current
/// copy.
pub(super) fn is_protected(facts: &LogFacts, limits: &RetentionLimits) -> bool {
    let topic = &facts.topic_partition.topic;
    facts.role != LogRole::Current
        || is_internal(topic)
        || topic.starts_with("__")
        || limits.policy.compacts()
        || limits.may_be_tiered()
}

fn freeable_segment(segment: &SegmentFacts, next_offset: Offset, past_retention: bool) -> FreeableSegment {
    FreeableSegment {
        base_offset: segment.base_offset,
        next_offset,
        bytes: segment.bytes,
        freed: segment.freed,
        largest_timestamp: segment.largest_timestamp,
        past_retention,
    }
}

fn freeable_log(facts: &LogFacts, segments: Vec<FreeableSegment>) -> Option<FreeableLog> {
    (!segments.is_empty()).then(|| FreeableLog {
        log_dir: facts.log_dir.clone(),
        dir_name: facts.dir_name.clone(),
        topic_partition: facts.topic_partition.clone(),
        log_start_offset: facts.log_start_offset,
        log_end_offset: facts.log_end_offset,
        segments,
        mirrors: Vec::new(),
        unknown_mirrors: Vec::new(),
        presumed_past: 0,
    })
}

/// What the leader of a partition reports about its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LeaderCopy {
    pub(crate) leader: i32,
    /// The log start offset. Every follower adopts it.
    pub(crate) log_start: Offset,
    /// The first offset on the leader's own disk, from which an empty follower fetches.
    pub(crate) local_start: Offset,
    pub(crate) log_end: Offset,
    pub(crate) bytes: u64,
    /// Whether `bytes` includes segments below the log start offset that the leader has yet to remove. The bytes that a
    /// follower must fetch may then be far fewer.
    pub(crate) counts_deleted: bool,
}

impl LeaderCopy {
    pub(crate) fn log(&self) -> LeaderOnDisk {
        LeaderOnDisk { start: self.local_start, end: self.log_end, bytes: self.bytes }
    }

    /// Marks the segments of `log` below the leader's log start offset as deletable without loss. `deletable` has the
    /// segments that are deletable already. Returns the extended list, or `None` if no further segment is marked.
    pub(crate) fn deleted_segments(&self, log: &RetainedLog, deletable: Option<&FreeableLog>) -> Option<FreeableLog> {
        let facts = &log.facts;
        if is_protected(facts, &log.limits) {
            return None;
        }
        let closed = facts.segments.iter().zip(facts.segments.iter().skip(1));
        let deleted = closed.take_while(|(_, next)| next.base_offset <= self.log_start);
        let mut segments: Vec<_> =
            deleted.map(|(segment, next)| freeable_segment(segment, next.base_offset, true)).collect();
        let old_segments = deletable.map_or(&[][..], |log| &log.segments);
        // The active segment counts too, if it is deletable and the leader has deleted all of its offsets.
        let active = old_segments.get(segments.len()).filter(|segment| segment.next_offset <= self.log_start);
        segments.extend(active.map(|segment| FreeableSegment { past_retention: true, ..*segment }));
        if segments.len() <= deletable.map_or(0, FreeableLog::lossless_count) {
            return None;
        }
        segments.extend(old_segments.iter().skip(segments.len()));
        match deletable {
            // The mirrors are not checked again, because none can still copy what the leader has deleted.
            Some(deletable) => Some(FreeableLog { segments, ..deletable.clone() }),
            None => freeable_log(facts, segments),
        }
    }
}

/// Returns the oldest segments that are in tiered storage, at most `max_segments` of them.
///
/// They count as past retention, because that is what lets a cleanup take them before any valid record.
pub(crate) fn uploaded_segments(
    facts: &LogFacts,
    limits: &RetentionLimits,
    max_segments: usize,
) -> Option<FreeableLog> {
    let until = limits.evidence.uploaded_until?;
    let until = until.min(facts.high_watermark.offset()?);
    let closed = facts.segments.iter().zip(facts.segments.iter().skip(1));
    let segments = closed
        .take_while(|(_, next)| next.base_offset <= until)
        .take(max_segments)
        .map(|(segment, next)| freeable_segment(segment, next.base_offset, true));
    freeable_log(facts, segments.collect())
}
