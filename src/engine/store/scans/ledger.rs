//! Notes for each scanned segment what became of its saved scan.

use std::collections::HashMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

use crate::disk::{FileVersion, ReadTally, WINDOW};
use crate::engine::planning::scan_cache::lock;
use crate::plan::RecoveryPlan;
use crate::plan::saved_scan::{CrashReads, SavedScanUse, UnusedReason};

/// A look at a segment's first and last batches needs no explanation.
const MAX_LOOKUP_BYTES: u64 = 2 * WINDOW as u64;

#[derive(Debug)]
struct Entry {
    /// The bytes that the saved scan covers, or those of the segment if it was not used.
    bytes: u64,
    outcome: Result<Arc<ReadTally>, UnusedReason>,
}

/// The segments of one or more plans, by device and inode.
#[derive(Debug, Default)]
pub(crate) struct ScanLedger(Mutex<HashMap<(u64, u64), Entry>>);

impl ScanLedger {
    /// Notes a used scan, and begins to measure how much of its `bytes` is read all the same.
    pub(super) fn note_used(&self, version: FileVersion, bytes: u64) {
        let begin = || Entry { bytes, outcome: Ok(ReadTally::begin(version.device, version.inode, bytes)) };
        lock(&self.0).entry((version.device, version.inode)).or_insert_with(begin);
    }

    pub(super) fn note_unused(&self, version: FileVersion, reason: UnusedReason) {
        lock(&self.0).insert((version.device, version.inode), Entry { bytes: version.len, outcome: Err(reason) });
    }

    /// Notes that a segment without a saved scan was not read in full either.
    pub(in crate::engine) fn note_skipped(&self, segment: &Path) {
        if let Some(version) = FileVersion::of(segment) {
            lock(&self.0).remove(&(version.device, version.inode));
        }
    }

    pub(super) fn has_used(&self, is_on_device: impl Fn(u64) -> bool) -> bool {
        lock(&self.0).iter().any(|((device, _), entry)| entry.outcome.is_ok() && is_on_device(*device))
    }

    /// Returns the figures so far, with what `plan` has skipped after a process crash.
    pub(crate) fn measured(&self, plan: &RecoveryPlan) -> SavedScanUse {
        let mut result = SavedScanUse::default();
        let mut skipped = 0;
        for Entry { bytes, outcome } in lock(&self.0).values() {
            match outcome.as_ref().map(|tally| tally.unread_bytes()) {
                Ok(unread) if unread == 0 || bytes - unread > MAX_LOOKUP_BYTES => {
                    skipped += unread;
                    result.add_unused(UnusedReason::BatchesNeeded, bytes - unread);
                }
                Ok(unread) => skipped += unread,
                Err(reason) => result.add_unused(*reason, *bytes),
            }
        }
        SavedScanUse { skipped_bytes: skipped.try_into().ok(), process_crash: CrashReads::of(plan), ..result }
    }
}
