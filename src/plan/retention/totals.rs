//! Totals of retention verdicts for a log, a topic or a host.

use std::ops::AddAssign;

use super::verdict::RetentionVerdict;

/// A number of segments and their disk usage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Amount {
    pub segments: u64,
    /// Bytes on the volume of all their files.
    pub bytes: u64,
}

impl Amount {
    pub(super) fn add(&mut self, bytes: u64) {
        self.segments += 1;
        self.bytes = self.bytes.saturating_add(bytes);
    }
}

impl AddAssign for Amount {
    fn add_assign(&mut self, other: Self) {
        self.segments += other.segments;
        self.bytes = self.bytes.saturating_add(other.bytes);
    }
}

/// The segments of one or more logs, totaled by verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetentionTotals {
    /// All segments, whatever their verdict.
    pub all: Amount,
    /// What the next pass deletes.
    pub delete: Amount,
    /// The segments that expire within the following 24 hours if nothing is appended.
    pub next_day: Amount,
    /// The segments whose deletion or compaction is blocked.
    pub held: Amount,
    /// The segments that are kept.
    pub keep: Amount,
    /// The segments that the cleaner compacts next.
    pub compact: Amount,
}

impl RetentionTotals {
    pub(super) fn add(&mut self, verdict: RetentionVerdict, bytes: u64) {
        self.all.add(bytes);
        match verdict {
            RetentionVerdict::Delete => self.delete.add(bytes),
            RetentionVerdict::Held => self.held.add(bytes),
            RetentionVerdict::Compact => self.compact.add(bytes),
            RetentionVerdict::Keep | RetentionVerdict::Leftover => self.keep.add(bytes),
        }
    }
}

impl AddAssign for RetentionTotals {
    fn add_assign(&mut self, other: Self) {
        self.all += other.all;
        self.delete += other.delete;
        self.next_day += other.next_day;
        self.held += other.held;
        self.keep += other.keep;
        self.compact += other.compact;
    }
}
