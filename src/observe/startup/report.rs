//! The result of one poll of a starting broker, with the source of each figure. `StartupWatch` makes these reports, and
//! `krescue watch` and the dashboard show them. As in Kafka's own messages, a *log* in a count is a partition.
//!
//! A report also covers what follows the loading of the partitions: the broker's progress in rejoining the ISRs, and
//! the forecast of the first retention pass.

use serde::{Deserialize, Serialize};

use super::attempts::StartupHistory;
use super::estimator::TimeEstimate;
use crate::observe::server_log::{LoggedProblem, StartupEnd, StartupPhase};
use crate::observe::supervisor::KernelKill;
use crate::terms::{Offset, Timestamp};

/// Recovery progress in segment bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct RecoveryProgress {
    /// The bytes read so far. They never decrease.
    pub bytes_done: u64,
    pub bytes_total: u64,
    /// The recent rate in bytes per second; `None` until it is known.
    pub bytes_per_s: Option<u64>,
    pub left: Option<TimeEstimate>,
    /// Whether the recovery threads were CPU-bound rather than disk-bound.
    #[serde(default)]
    pub on_processor: bool,
}

/// The state of one log dir of a starting broker.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DirReport {
    /// Its path, as the broker sees it.
    pub path: String,
    /// Whether the dir needs recovery; `None` until Kafka logs it.
    pub unclean: Option<bool>,
    pub offline: bool,
    pub logs_done: u64,
    /// The number of partitions; `None` until it is known.
    pub logs_total: Option<u64>,
    /// The source of `logs_done`; `None` until there is one.
    #[serde(default)]
    pub logs_by: Option<ProgressSource>,
    pub failed: u64,
    /// The progress in bytes; `None` if the files are not visible.
    pub progress: Option<RecoveryProgress>,
}

/// The partition that a recovery thread is working on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryThreadReport {
    /// The log dir, as an index into [`StartupReport::dirs`].
    pub dir: usize,
    /// The thread's number within the log dir, from 0.
    pub thread: usize,
    pub name: String,
    /// The base offset of the segment that is being read.
    pub base_offset: Offset,
    pub segments_done: u64,
    /// The number of segments to read; `None` if it is unknown.
    pub segments: Option<u64>,
    /// The bytes of the partition read so far.
    pub bytes_done: u64,
    /// The total bytes to read; `None` if the files are not visible.
    pub bytes_total: Option<u64>,
}

/// A source of startup progress. The most precise is listed first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProgressSource {
    /// The counters of the recovery threads in `/proc`.
    Threads,
    Log,
    /// The broker's metrics over HTTP.
    Metrics,
    /// Snapshots and indexes in the log dirs.
    Files,
}

impl ProgressSource {
    pub fn name(self) -> &'static str {
        match self {
            Self::Threads => "threads",
            Self::Log => "log",
            Self::Metrics => "metrics",
            Self::Files => "files",
        }
    }
}

/// The health of one source of progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceReport {
    pub source: ProgressSource,
    /// The time of its last new data; `None` if there was none.
    pub at: Option<Timestamp>,
    /// The reason why it is partly or fully unusable.
    pub trouble: Option<String>,
    /// The number of times the server log was rotated or truncated.
    #[serde(default)]
    pub turned: u64,
}

impl SourceReport {
    pub(super) fn new(source: ProgressSource, at: Option<Timestamp>, trouble: Option<String>) -> Self {
        Self { source, at, trouble, turned: 0 }
    }
}

/// The result of one poll. Finished partitions and problems appear only in the first report after they happen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartupReport {
    pub at: Timestamp,
    pub phase: StartupPhase,
    pub dirs: Vec<DirReport>,
    /// The partitions that are being recovered.
    pub works: Vec<RecoveryThreadReport>,
    /// The partitions finished since the last poll, as the index of the log dir and the name of the partition dir.
    pub finished: Vec<(usize, String)>,
    /// The number of segments read in full.
    pub segments_done: u64,
    /// The combined progress of all log dirs; `None` if the files are not visible.
    pub progress: Option<RecoveryProgress>,
    /// The source of the bytes done; `None` until there is one.
    #[serde(default)]
    pub bytes_by: Option<ProgressSource>,
    /// The start time of the process, taken from the server log if no process is known.
    pub began: Option<Timestamp>,
    /// The earlier failed startups and the limits on this one. Only the first report has it.
    pub history: Option<StartupHistory>,
    /// The problems since the last poll.
    pub troubles: Vec<LoggedProblem>,
    /// The number of times the controller rejected the broker's registration.
    pub refused: u64,
    /// The progress in rejoining the ISRs, once the partitions are loaded.
    pub catch_up: Option<IsrCatchUp>,
    /// What the first retention pass will delete; `None` before that is known.
    #[serde(default)]
    pub first_pass: Option<FirstRetentionPass>,
    pub sources: Vec<SourceReport>,
    /// The outcome; `None` while the startup is in progress.
    pub end: Option<StartupEnd>,
    /// The kernel's out-of-memory kill of the process, if there was one.
    #[serde(default)]
    pub kernel_kill: Option<KernelKill>,
}

impl StartupReport {
    /// Returns the number of finished partitions and the total, over the log dirs known so far.
    pub fn partitions_done_and_total(&self) -> (u64, u64) {
        self.dirs.iter().fold((0, 0), |(done, all), dir| (done + dir.logs_done, all + dir.logs_total.unwrap_or(0)))
    }

    /// Checks whether a signal has ended the startup during a recovery. Kafka finishes that before it exits.
    pub(crate) fn was_stopped_in_recovery(&self) -> bool {
        let is_recovering = |dir: &DirReport| dir.unclean == Some(true) && Some(dir.logs_done) < dir.logs_total;
        matches!(self.end, Some(StartupEnd::Stopped { .. })) && self.dirs.iter().any(is_recovering)
    }

    /// Merges in the one-time items of an `older` report that was not delivered.
    pub(crate) fn merge_undelivered(&mut self, older: Self) {
        self.finished.splice(..0, older.finished);
        self.troubles.splice(..0, older.troubles);
        self.history = self.history.take().or(older.history);
    }

    /// Returns the unfinished log dir with the most time left; `None` if the broker has only one dir.
    pub(crate) fn slowest_dir(&self) -> Option<&DirReport> {
        if self.dirs.len() <= 1 {
            return None;
        }
        let left = |dir: &&DirReport| {
            let progress = dir.progress?;
            (progress.bytes_done < progress.bytes_total).then_some(progress.left?.likely_ms)
        };
        self.dirs.iter().filter(|dir| left(dir).is_some()).max_by_key(left)
    }
}

/// The state of a broker's replicas according to the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct IsrCatchUp {
    /// Whether the broker is fenced; `None` until this incarnation has registered.
    pub fenced: Option<bool>,
    /// The number of partitions with a replica on this broker.
    pub partitions: u64,
    /// The number of those replicas outside the ISR. Until this incarnation registers, it is the count of the previous
    /// one.
    pub not_in_sync: u64,
    /// The name of one such partition.
    pub first: Option<String>,
    /// The timestamp of the newest metadata record.
    pub as_of: Option<Timestamp>,
}

impl IsrCatchUp {
    /// Returns whether the broker is still unregistered, fenced, or outside an ISR.
    pub(crate) fn is_behind(&self) -> bool {
        self.fenced != Some(false) || self.not_in_sync > 0
    }
}

/// The segments that Kafka deletes 30 s after loading its partitions (`log.initial.task.delay.ms`), computed from the
/// files and the topic settings.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FirstRetentionPass {
    pub segments: u64,
    /// Their size on the volume in bytes, including indexes.
    pub bytes: u64,
    /// The affected topics with the bytes that each loses, largest first.
    pub topics: Vec<(String, u64)>,
    /// The topics whose retention is unknown. The pass may delete more of them than the numbers above include.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_topics: Vec<String>,
}

impl FirstRetentionPass {
    pub(crate) fn is_complete(&self) -> bool {
        self.unknown_topics.is_empty()
    }
}
