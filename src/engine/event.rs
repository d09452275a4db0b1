//! The events and progress counters of a running job.
//!
//! The engine emits them while it plans or applies, and the command line and the dashboard show them. "Log" in these
//! names means a partition.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::log::Finding;
use crate::plan::Verdict;
use crate::terms::Offset;

/// The phase of a planning or apply job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The job lists directories and reads checkpoints.
    #[default]
    Listing,
    /// The job reads batches.
    Scanning,
    /// The job checks locks, space, permissions and file stamps before the first step.
    Checking,
    /// The job changes files.
    Applying,
    /// The job syncs volumes.
    Syncing,
    /// The job writes checkpoints and clean shutdown markers.
    HandingOver,
    /// The job has ended.
    Ended,
}

/// The state of one partition within a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogState {
    /// The job has not reached the partition yet.
    Waiting,
    /// Its batches are being read.
    Scanning,
    /// Its plan is complete.
    Planned,
    /// Its steps are being applied.
    Applying,
    /// All its steps are applied.
    Done,
    /// It stays unchanged: it needs a decision, Kafka cannot load it, or it is unsupported, unreadable or not selected.
    Left,
}

/// How a job ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "outcome", rename_all = "snake_case")]
#[non_exhaustive]
pub enum JobOutcome {
    /// The plan was applied to every selected partition.
    Done,
    /// The plan was applied, but some partitions stay unchanged.
    DoneButLeft {
        /// The number of such partitions. An unreadable log dir counts as one.
        left: u64,
    },
    /// The job was refused before it changed anything.
    Refused {
        /// The reason and the next step, as a message for the operator.
        cause: String,
    },
    /// The job stopped on request. Applying the plan again resumes it.
    Stopped,
    /// The job failed partway. Applying the plan again resumes it.
    Failed {
        /// The error with file, position and cause.
        cause: String,
    },
}

/// A change of state within a job; one JSON line of its events file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
#[non_exhaustive]
pub enum JobEvent {
    /// The job entered a phase.
    Phase {
        /// The new phase.
        phase: Phase,
    },
    /// A partition's state changed.
    Log {
        /// The partition's log dir.
        log_dir: PathBuf,
        /// The name of the partition directory.
        dir_name: String,
        /// The new state.
        state: LogState,
        /// The plan's verdict; `None` while the partition is being scanned.
        verdict: Option<Verdict>,
    },
    /// A segment was scanned.
    Segment {
        /// The partition's log dir.
        log_dir: PathBuf,
        /// The name of the partition directory.
        dir_name: String,
        /// The segment's base offset.
        base_offset: Offset,
        /// The segment's length in bytes.
        bytes: u64,
    },
    /// Planning produced a finding.
    Finding {
        /// The log dir that the finding is about.
        log_dir: PathBuf,
        /// The name of the partition directory; `None` if the finding is about the log dir itself.
        dir_name: Option<String>,
        /// The finding.
        finding: Finding,
    },
    /// A step was applied.
    Step {
        /// The partition's log dir.
        log_dir: PathBuf,
        /// The name of the partition directory.
        dir_name: String,
        /// The name of the file that it changed.
        file: String,
        /// The plan's reason for the step.
        reason: String,
    },
    /// The job has a message for the operator.
    Note {
        /// The message, on one line.
        text: String,
    },
    /// The job ended.
    Ended {
        /// The result of the job.
        outcome: JobOutcome,
    },
}

/// The progress of one log dir.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DirProgress {
    pub log_dir: PathBuf,
    /// Bytes read or copied so far.
    pub bytes_done: u64,
    /// Total bytes to read or copy. This is an estimate until the scan ends, and never less than `bytes_done`.
    pub bytes_total: u64,
    pub logs_done: u64,
    pub logs_total: u64,
}

/// A job's counters at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Progress {
    /// The current phase.
    pub phase: Phase,
    /// The steps applied in this run.
    pub steps_done: u64,
    /// The steps that were pending when this run started; 0 during planning.
    pub steps_total: u64,
    /// One entry for each log dir, in plan order.
    pub dirs: Vec<DirProgress>,
}

impl Progress {
    /// Returns the finished and the total bytes over all log dirs.
    pub fn bytes(&self) -> (u64, u64) {
        self.dirs.iter().fold((0, 0), |(done, total), dir| (done + dir.bytes_done, total + dir.bytes_total))
    }

    /// Returns the finished and the total partitions over all log dirs.
    pub fn logs(&self) -> (u64, u64) {
        self.dirs.iter().fold((0, 0), |(done, total), dir| (done + dir.logs_done, total + dir.logs_total))
    }
}
