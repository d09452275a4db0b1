//! Reports how many bytes a command did not have to read, and why it had to read the others.
//!
//! There are two ways to skip a read. `krescue prescan` checks segments ahead of time and saves the results. And if
//! only the broker's process has crashed, the kernel has kept its writes, so most unflushed batches need no check.

use std::collections::BTreeMap;

use serde::Serialize;

use super::RecoveryPlan;
use crate::log::{FullReadReason, Shortcut};

/// Why a segment was read in spite of `prescan`. `krescue explain saved-scan` describes each reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum UnusedReason {
    /// An option asks for a full read.
    Requested,
    /// The session is read-only, or its state dir is unusable.
    ReadOnly,
    DiskError,
    /// The file system cannot prove that a file is unchanged.
    Unsupported,
    /// The scan is not readable for this user, or a third user could have written it.
    Untrusted,
    OtherFormat,
    Corrupt,
    SettingsChanged,
    /// The segment was replaced, truncated or rewritten.
    SegmentChanged,
    /// A full read has found damage, or later batches contradict the scan.
    Disproved,
    /// The scan holds, but the batches themselves were needed, as for a salvage.
    BatchesNeeded,
    NotSaved,
}

/// The segments that were read for one reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct UnusedScans {
    pub(crate) reason: UnusedReason,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
}

/// The large segments that were read in full for one reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FullReads {
    pub(crate) reason: FullReadReason,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
}

/// What a plan has skipped because [only the broker's process has crashed](process-crash.md).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct CrashReads {
    /// The bytes that Kafka's own recovery would read. krescue has skipped `unchecked_bytes` of them.
    pub(crate) unflushed_bytes: u64,
    pub(crate) unchecked_bytes: u64,
    pub(crate) full_reads: Vec<FullReads>,
}

impl CrashReads {
    /// Adds up the scanned segments of `plan`. Returns `None` if no segment is large enough to skip a part of it.
    pub(crate) fn of_plan(plan: &RecoveryPlan) -> Option<Self> {
        let mut unflushed_bytes = 0;
        let mut unchecked_bytes = 0;
        let mut full_reads = BTreeMap::new();
        for segment in plan.partitions().flat_map(|log| &log.segments).filter(|segment| segment.scanned) {
            let bytes = segment.valid_bytes.unwrap_or(segment.bytes);
            unflushed_bytes += bytes;
            unchecked_bytes += segment.skipped_bytes();
            if let Some(Shortcut::Refused(reason)) = segment.shortcut {
                let reads = full_reads.entry(reason).or_insert(FullReads { reason, segments: 0, bytes: 0 });
                reads.segments += 1;
                reads.bytes += bytes;
            }
        }
        if unchecked_bytes == 0 && full_reads.is_empty() {
            return None;
        }
        Some(Self { unflushed_bytes, unchecked_bytes, full_reads: full_reads.into_values().collect() })
    }
}

/// The reads that a command was spared.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SavedScanUse {
    /// The bytes that were not read, because [`prescan`](prescan.md) had checked them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) skipped_bytes: Option<std::num::NonZeroU64>,
    /// The segments that krescue had to read although `prescan` runs on this host.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) unused_scans: Vec<UnusedScans>,
    /// It is absent if no segment was large enough to skip a part of it, or if saved scans covered them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) process_crash: Option<CrashReads>,
}

impl SavedScanUse {
    /// Adds a segment of which `bytes` were read.
    pub(crate) fn add_unused(&mut self, reason: UnusedReason, bytes: u64) {
        let at = self.unused_scans.partition_point(|unused| unused.reason < reason);
        match self.unused_scans.get_mut(at).filter(|unused| unused.reason == reason) {
            Some(unused) => {
                *unused = UnusedScans { reason, segments: unused.segments + 1, bytes: unused.bytes + bytes }
            }
            None => self.unused_scans.insert(at, UnusedScans { reason, segments: 1, bytes }),
        }
    }

    /// Returns the bytes that were skipped because only the process has crashed.
    pub(crate) fn unchecked_bytes(&self) -> u64 {
        self.process_crash.as_ref().map_or(0, |reads| reads.unchecked_bytes)
    }

    /// Checks whether any batch was taken as valid without being read.
    pub(crate) fn has_skipped_reads(&self) -> bool {
        self.unchecked_bytes() > 0
            || self.skipped_bytes.is_some()
            || self.unused_scans.iter().any(|unused| unused.reason == UnusedReason::BatchesNeeded)
    }
}
