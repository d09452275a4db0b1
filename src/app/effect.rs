//! The effects that the state asks for. The dashboard's event loop runs them.

use std::path::PathBuf;

use crate::plan::{AdminRequest, HandOver, OnLoss, TruncationTarget};
use crate::terms::Position;

use super::event::Level;
use super::state::LogId;
use super::state::forms::FormRequest;
use crate::present::mirror::failover::FailoverRequest;
use crate::present::recording::Fact;

/// The source of a log line. Each source has its own level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// The notices of krescue itself.
    Krescue,
    /// The findings of scans and checks.
    Finding,
    /// The steps of jobs.
    Job,
    /// The audit entries of this session and of others.
    Audit,
}

/// The partitions that a plan covers.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Scope {
    /// All partitions of the broker.
    #[default]
    All,
    /// These partitions, each as its log dir and its dir name.
    Logs(Vec<(PathBuf, String)>),
    /// The repairs of the preflight rules. No batch is read.
    Mends,
    /// The recommended repair of the metadata log.
    Metadata,
    /// A cleanup that frees space. No batch is read.
    Cleanup(CleanupRequest),
    /// The moves that even out the log dirs. No batch is read.
    Balance,
}

/// The parameters of a scan or plan.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PlanRequest {
    /// The partitions to plan for.
    pub scope: Scope,
    /// What to do with a partition from which Kafka would delete valid records.
    pub on_loss: OnLoss,
    /// What is written after the recovery: recovery points, or a clean shutdown marker.
    pub hand_over: HandOver,
    /// The new end of the partition in scope, for a truncation.
    pub truncation: Option<TruncationTarget>,
    /// The hash prefix of the plan to undo. If it is set, the other fields are ignored.
    pub undoes: Option<String>,
    /// Whether every segment of the scope is verified. No plan results then.
    pub verifies: bool,
}

/// One effect outside of the state.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Opens the broker of this index among those found.
    OpenBroker(usize),
    /// Lists names, sizes and checkpoints. For a stopped broker, the automatic check follows.
    List,
    /// Reads what retention depends on: names, sizes, checkpoints, the ends of indexes.
    ReadRetention,
    /// Measures the volumes and what fills them, with one `stat` for each file.
    ReadVolumes,
    /// Measures the free space of the log dirs.
    SampleVolumes,
    /// Lists the files of a dir.
    ListFiles {
        /// The log dir that contains the partition dir.
        dir: PathBuf,
        /// The name of the partition dir.
        name: String,
    },
    /// Finds what can be deleted to free space.
    OfferFree {
        /// A log dir on the volume.
        dir: PathBuf,
        /// The number of bytes to free.
        target: u64,
    },
    /// Reads batches and makes a plan.
    Plan(PlanRequest),
    /// Lists the plans that can be undone.
    ListKept,
    /// Runs the preflight rules, and lists their problems with the log dirs.
    Preflight,
    /// Cancels the requested scan or plan.
    CancelPlan,
    /// Starts the job that applies a stored plan. The plan must have been shown and confirmed.
    Apply {
        /// The hash of the stored plan to apply.
        plan: String,
    },
    /// Asks a job to stop after its current step.
    StopJob {
        /// The id of the job.
        job: String,
    },
    /// Reads bytes of a file for the detail view.
    ReadBytes {
        /// The partition that the file belongs to.
        log: LogId,
        /// The file, with its path.
        file: PathBuf,
        /// The position in the file.
        position: Position,
    },
    /// Starts or pauses the polling of the running cluster.
    WatchCluster(bool),
    /// Polls the running cluster now.
    AskCluster,
    /// Plans a change of the running cluster.
    PlanLive(AdminRequest),
    /// Plans the failover of consumer groups to a flow's target cluster.
    PlanFailover(FailoverRequest),
    /// Applies a stored plan to the running cluster. The plan must have been shown and confirmed.
    ApplyLive {
        /// The hash of the stored plan to apply.
        hash: String,
    },
    /// Reads the state of MirrorMaker 2.
    ReadMirror,
    /// Reads the facts that a form shows.
    ReadForm(FormRequest),
    /// Writes the screen to a file.
    SaveScreen,
    /// Starts a recording, or ends the running one.
    Record {
        /// The file; `None` for a new one in the state dir.
        file: Option<PathBuf>,
        /// The current facts, which are written at the start of the recording.
        known: Vec<Fact>,
    },
    /// Throws away input that was typed ahead.
    DrainInput,
    /// Writes a line to krescue's log.
    Log {
        /// The source of the line.
        target: Target,
        /// The level of the line.
        level: Level,
        /// The message to log.
        text: String,
    },
    /// Ends the program.
    Quit,
}

#[doc(hidden)]
pub use crate::compat::app::effect::*;
