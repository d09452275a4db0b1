//! What the recovery after a crash would read, and how long it would take.

use std::path::PathBuf;

use super::text;
use crate::terms::{CommandLine, Timestamp};

/// After ten default intervals without a pass, `prescan` has probably stopped.
const STALE_SECONDS: u64 = 600;

/// The bytes that a recovery reads, and its estimated time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RecoveryCost {
    pub(crate) bytes: u64,
    pub(crate) seconds: u64,
}

impl RecoveryCost {
    pub(crate) fn text(self) -> String {
        format!("{}, {}", text::bytes(self.bytes), text::duration(self.seconds))
    }
}

/// What a saved scan leaves to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SavedScanCost {
    pub(crate) rest: RecoveryCost,
    pub(crate) last_pass: Timestamp,
}

impl SavedScanCost {
    pub(crate) fn age_seconds(self, now: Timestamp) -> u64 {
        u64::try_from(now.0.saturating_sub(self.last_pass.0) / 1000).unwrap_or(0)
    }
}

/// The cost of a crash for one log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CrashCost {
    pub(crate) dir: PathBuf,
    pub(crate) kafka_alone: RecoveryCost,
    /// `None` if the log dir has no saved scan that this user's recovery would use.
    pub(crate) saved: Option<SavedScanCost>,
}

impl CrashCost {
    pub(crate) fn unscanned_bytes(&self) -> u64 {
        self.saved.map_or(self.kafka_alone, |scan| scan.rest).bytes
    }
}

/// Says how to shorten the recovery, unless `prescan` is running.
pub(crate) fn remedies(costs: &[CrashCost], now: Timestamp) -> Option<String> {
    let mut scans = costs.iter().filter_map(|cost| cost.saved);
    scans
        .all(|scan| scan.age_seconds(now) > STALE_SECONDS)
        .then(|| format!("To recover sooner, run {} or lower segment.bytes.", CommandLine::prescan()))
}
