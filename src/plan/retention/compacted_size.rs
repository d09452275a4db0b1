//! Finds why a compacted partition is large: where its bytes are, and what keeps the log cleaner from removing them.
//!
//! A healthy cleaner leaves some bytes too, such as the active segment. Those causes are called *routine*.

use std::cmp::Reverse;

use serde::Serialize;

use super::facts::LogFacts;
use super::host::RetainedLog;
use super::kept_share::KeptShare;
use super::limits::{PolicyEvidence, RetentionLimits};
use super::verdict::{DirtyPart, LogRetention, RetentionReason, RetentionVerdict};
use crate::log::FindingCode;
use crate::metadata::ConfigSource;
use crate::terms::Order;

/// A cause is listed if it accounts for at least one part in this many of the partition.
const LISTED_DIVISOR: u64 = 10;
/// The `max.compaction.lag.ms` that krescue advises.
const ADVISED_LAG_MS: i64 = 3_600_000;

/// The part of a compacted log that a segment is in. The parts follow each other in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CompactedPart {
    /// The cleaner's checkpoint is at or after the end of the segment.
    Cleaned,
    /// The segment is closed, and the cleaner has not finished it.
    Dirty,
    /// The segment takes the appends. The cleaner never reads it.
    Active,
}

impl CompactedPart {
    fn of(log: &LogFacts, dirty: &DirtyPart, index: usize) -> Self {
        match log.segments.get(index + 1) {
            None => Self::Active,
            Some(next) if next.base_offset <= dirty.first_dirty => Self::Cleaned,
            Some(_) => Self::Dirty,
        }
    }
}

/// The bytes of the `.log` files in each part. They add up to the size of the partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct PartBytes {
    pub(crate) cleaned: u64,
    pub(crate) dirty: u64,
    pub(crate) active: u64,
}

impl PartBytes {
    pub(crate) fn of(log: &LogFacts, dirty: &DirtyPart) -> Self {
        let mut parts = Self::default();
        for (index, segment) in log.segments.iter().enumerate() {
            match CompactedPart::of(log, dirty, index) {
                CompactedPart::Cleaned => parts.cleaned += segment.bytes,
                CompactedPart::Dirty => parts.dirty += segment.bytes,
                CompactedPart::Active => parts.active += segment.bytes,
            }
        }
        parts
    }
}

/// What keeps some bytes of a compacted partition on the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SizeCause {
    /// The cleaner found little to remove, because most records have a key of their own.
    NewKeys,
    /// The bytes are compacted already, and nothing shows that the keys keep growing.
    Cleaned,
    ActiveSegment,
    /// The dirty share is at most `min.cleanable.dirty.ratio`, so the cleaner leaves the partition alone.
    BelowDirtyRatio,
    /// The partition is due, and waits for the cleaner's next run.
    Due,
    /// The partition has long been due, and the cleaner has compacted others since.
    PassedOver,
    /// The records are younger than `min.compaction.lag.ms`.
    CompactionLag,
    /// The records are not below the high watermark.
    HighWatermark,
    OpenTransaction,
    /// The broker has `log.cleaner.enable=false`.
    CleanerOff,
    /// A cleaner thread of the running broker has died.
    CleanerDied,
    /// The cleaner has marked the partition as uncleanable.
    CleanerGaveUp,
}

impl SizeCause {
    /// Returns its name in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::NewKeys => "new_keys",
            Self::Cleaned => "cleaned",
            Self::ActiveSegment => "active_segment",
            Self::BelowDirtyRatio => "dirty_ratio",
            Self::Due => "due",
            Self::PassedOver => "passed_over",
            Self::CompactionLag => "compaction_lag",
            Self::HighWatermark => "high_watermark",
            Self::OpenTransaction => "open_transaction",
            Self::CleanerOff => "cleaner_off",
            Self::CleanerDied => "cleaner_dead",
            Self::CleanerGaveUp => "cleaner_gave_up",
        }
    }

    /// Checks whether a partition usually has this cause between two runs of a healthy cleaner.
    pub(crate) fn is_routine(self) -> bool {
        matches!(self, Self::Cleaned | Self::ActiveSegment | Self::BelowDirtyRatio | Self::Due | Self::CompactionLag)
    }

    fn is_of_cleaned_part(self) -> bool {
        matches!(self, Self::NewKeys | Self::Cleaned)
    }
}

/// A cause, and the segments that it keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CauseShare {
    pub(crate) cause: SizeCause,
    pub(crate) bytes: u64,
    /// The number of offsets in those segments.
    offsets: u64,
    /// The bytes by which the causes are ranked. A tombstone weighs as much as the record that it may delete.
    weight: u64,
}

impl CauseShare {
    /// Checks whether its records are less than half as large as the cleaned ones, as tombstones are.
    pub(crate) fn has_small_records(&self) -> bool {
        self.weight / 2 > self.bytes
    }
}

/// The retention limits that Kafka does not apply to a partition, because its policy lacks `delete`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct IgnoredLimits {
    pub(crate) time: bool,
    pub(crate) size: bool,
}

impl IgnoredLimits {
    /// Returns the ignored limits of every level. An unknown policy proves nothing, so it has none.
    pub(crate) fn of(log: &RetainedLog) -> Self {
        let limits = &log.limits;
        if limits.deletes() || limits.evidence.policy == PolicyEvidence::Unknown {
            return Self::default();
        }
        Self { time: limits.retention_ms >= 0, size: limits.retention_bytes >= 0 }
    }

    /// Returns those that were set for this topic. A broker's limit is meant for other topics, so it is not misleading.
    pub(crate) fn set_on_topic(log: &RetainedLog) -> Self {
        let is_own = |source| matches!(source, ConfigSource::Topic | ConfigSource::WhatIf);
        let all = Self::of(log);
        Self {
            time: all.time && is_own(log.time_setting().source),
            size: all.size && is_own(log.size_setting().source),
        }
    }

    pub(crate) fn names(self) -> Vec<&'static str> {
        let limits = [(self.time, "retention.ms"), (self.size, "retention.bytes")];
        limits.into_iter().filter_map(|(is_ignored, name)| is_ignored.then_some(name)).collect()
    }
}

/// Where the bytes of a compacted partition are, and why they stay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CompactedSize {
    pub(crate) parts: PartBytes,
    /// The causes that account for a tenth of the partition or more, the most important first.
    pub(crate) causes: Vec<CauseShare>,
}

impl CompactedSize {
    /// Returns `None` unless the partition is known to be compacted and has a segment.
    pub(crate) fn explain(log: &RetainedLog, verdicts: &LogRetention) -> Option<Self> {
        let dirty = verdicts.dirty?;
        if !is_compacted(log) {
            return None;
        }
        let facts = &log.facts;
        let has_new_keys = log.limits.evidence.kept_share.is_some_and(KeptShare::has_mostly_new_keys);
        let mut causes: Vec<CauseShare> = Vec::new();
        for (index, (segment, retention)) in facts.segments.iter().zip(&verdicts.segments).enumerate() {
            if retention.verdict == RetentionVerdict::Delete || segment.bytes == 0 {
                continue;
            }
            let cause = match CompactedPart::of(facts, &dirty, index) {
                CompactedPart::Cleaned if has_new_keys => SizeCause::NewKeys,
                CompactedPart::Cleaned => SizeCause::Cleaned,
                CompactedPart::Dirty => cleaner_failure(log).unwrap_or_else(|| dirty_cause(facts, &dirty, index)),
                CompactedPart::Active => cleaner_failure(log).unwrap_or_else(|| active_cause(facts, &dirty)),
            };
            let next = facts.next_offset(index).unwrap_or(segment.base_offset);
            let offsets = u64::try_from(next.0.saturating_sub(segment.base_offset.0)).unwrap_or(0);
            match causes.iter_mut().find(|share| share.cause == cause) {
                Some(share) => {
                    share.bytes += segment.bytes;
                    share.offsets = share.offsets.saturating_add(offsets);
                }
                None => causes.push(CauseShare { cause, bytes: segment.bytes, offsets, weight: 0 }),
            }
        }
        set_weights(&mut causes);
        let min_listed = facts.bytes() / LISTED_DIVISOR;
        causes.retain(|share| share.bytes.max(share.weight) >= min_listed);
        causes.order_by_key(|share| Reverse(share.weight));
        Some(Self { parts: PartBytes::of(facts, &dirty), causes })
    }

    /// Replaces estimates with what a read of the keys has counted, unless the size has changed by over a tenth since.
    pub(crate) fn with_keys(mut self, keys: Option<KeyBytes>) -> Self {
        let size = self.parts.cleaned + self.parts.dirty + self.parts.active;
        let is_current = |keys: &KeyBytes| keys.total() > 0 && keys.total().abs_diff(size) <= size / LISTED_DIVISOR;
        let Some(keys) = keys.filter(is_current) else { return self };
        let is_nearly_all_live = keys.total() - keys.live < keys.total() / LISTED_DIVISOR;
        if is_nearly_all_live {
            // No run of the cleaner would help. A cleaner that cannot run is still worth knowing about.
            self.causes.retain(|share| share.cause != SizeCause::NewKeys && !share.cause.is_routine());
            let live = CauseShare { cause: SizeCause::NewKeys, bytes: keys.live, offsets: 0, weight: keys.live };
            self.causes.insert(0, live);
        } else if keys.removable() > keys.live {
            self.causes.retain(|share| !share.cause.is_of_cleaned_part());
        }
        // The count shows what the tombstones delete, so their size is no longer a hint.
        for share in &mut self.causes {
            share.weight = share.bytes;
        }
        self
    }
}

/// The bytes of a partition's `.log` files, by what its keys show.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct KeyBytes {
    /// The newest value of each key.
    #[serde(rename = "live_bytes")]
    pub(crate) live: u64,
    /// The records whose key has a later value or tombstone.
    #[serde(rename = "overwritten_bytes")]
    pub(crate) overwritten: u64,
    /// The tombstones that are the newest record of their key, and the records of aborted transactions.
    #[serde(rename = "deleted_bytes")]
    pub(crate) deleted: u64,
    /// Transaction markers, empty batches, and the records that the read could not decide on.
    #[serde(rename = "other_bytes")]
    pub(crate) other: u64,
}

impl KeyBytes {
    pub(crate) fn removable(self) -> u64 {
        self.overwritten + self.deleted
    }

    pub(crate) fn total(self) -> u64 {
        self.live + self.removable() + self.other
    }
}

/// Checks whether the policy of a partition is known and has `compact`.
pub(crate) fn is_compacted(log: &RetainedLog) -> bool {
    log.limits.policy.compacts() && log.limits.evidence.policy != PolicyEvidence::Unknown
}

/// Returns the `max.compaction.lag.ms` that makes the cleaner act soon. Kafka rejects a maximum lag below the minimum.
pub(crate) fn advised_compaction_lag(limits: &RetentionLimits) -> i64 {
    limits.min_compaction_lag_ms.max(ADVISED_LAG_MS)
}

/// Returns why the cleaner does not work on the partition at all.
fn cleaner_failure(log: &RetainedLog) -> Option<SizeCause> {
    let limits = &log.limits;
    if !limits.cleaner_enabled {
        return Some(SizeCause::CleanerOff);
    }
    if limits.cleaner_gave_up {
        return Some(SizeCause::CleanerGaveUp);
    }
    limits.evidence.cleaner_died.then_some(SizeCause::CleanerDied)
}

fn dirty_cause(log: &LogFacts, dirty: &DirtyPart, index: usize) -> SizeCause {
    let is_cleanable = log.segments.get(index).is_some_and(|segment| segment.base_offset < dirty.first_uncleanable);
    if !is_cleanable {
        return match dirty.limited_by {
            RetentionReason::OpenTransaction => SizeCause::OpenTransaction,
            RetentionReason::CompactionLag => SizeCause::CompactionLag,
            _ => SizeCause::HighWatermark,
        };
    }
    if dirty.is_passed_over {
        return SizeCause::PassedOver;
    }
    if dirty.is_due { SizeCause::Due } else { SizeCause::BelowDirtyRatio }
}

/// A transaction that began in the active segment is routine, unless it seems to hang.
fn active_cause(log: &LogFacts, dirty: &DirtyPart) -> SizeCause {
    let may_hang = log.findings.iter().any(|finding| finding.code == FindingCode::HangingTransaction);
    if may_hang || dirty.limited_by == RetentionReason::OpenTransaction {
        SizeCause::OpenTransaction
    } else {
        SizeCause::ActiveSegment
    }
}

/// Sets the weights. Each record outside the cleaned part may replace a cleaned one, so it weighs at least the cleaned
/// part's average bytes per offset. The cleaned part loses the weight that the other causes gain.
fn set_weights(causes: &mut [CauseShare]) {
    let cleaned = causes.iter().find(|share| share.cause.is_of_cleaned_part()).copied();
    let (cleaned_bytes, cleaned_offsets) = cleaned.map_or((0, 0), |share| (share.bytes, share.offsets));
    let mut moved: u64 = 0;
    for share in causes.iter_mut().filter(|share| !share.cause.is_of_cleaned_part()) {
        let replaced = u128::from(share.offsets.min(cleaned_offsets)) * u128::from(cleaned_bytes);
        let replaced = replaced.checked_div(u128::from(cleaned_offsets)).unwrap_or(0);
        share.weight = share.bytes.max(u64::try_from(replaced).unwrap_or(cleaned_bytes));
        moved = moved.saturating_add(share.weight - share.bytes);
    }
    for share in causes.iter_mut().filter(|share| share.cause.is_of_cleaned_part()) {
        share.weight = share.bytes.saturating_sub(moved);
    }
}
