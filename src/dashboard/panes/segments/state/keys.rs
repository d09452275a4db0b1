//! The reads of a compacted partition's keys.

use std::collections::BTreeMap;

use super::facts::LogKey;
use crate::plan::retention::compacted_size::KeyBytes;
use crate::terms::Timestamp;

/// The read that is running. There is at most one.
#[derive(Debug, Clone)]
pub(crate) struct RunningRead {
    pub(crate) id: u64,
    pub(crate) log: LogKey,
    /// Whether it reads at full speed, because the broker was stopped when it began.
    pub(crate) is_unlimited: bool,
    pub(crate) percent: u64,
}

/// The result of a read, and when it ended.
#[derive(Debug, Clone)]
pub(crate) struct FinishedRead {
    pub(crate) result: Result<KeyBytes, String>,
    pub(crate) at: Timestamp,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct KeyReads {
    pub(crate) last_id: u64,
    pub(crate) running: Option<RunningRead>,
    pub(crate) finished: BTreeMap<LogKey, FinishedRead>,
}

impl KeyReads {
    pub(crate) fn running_for(&self, log: &LogKey) -> Option<&RunningRead> {
        self.running.as_ref().filter(|read| read.log == *log)
    }

    /// Returns what the last read of a partition has counted.
    pub(crate) fn bytes_of(&self, log: &LogKey) -> Option<KeyBytes> {
        self.finished.get(log)?.result.as_ref().ok().copied()
    }
}
