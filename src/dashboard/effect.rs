//! The I/O that `update` asks for, because it may do none itself. The event loop in `run` performs each effect.

use std::path::PathBuf;

use crate::dashboard::forms::route::state::RouteTask;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::query::Query;
use crate::dashboard::state::logs::VerifyScope;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::notice::NoticeLevel;
use crate::plan::{AdminFolder, AdminRequest};
use crate::present::mirror::{ChecklistRequest, FailoverRequest};
use crate::present::offline::request::Request;
use crate::present::recording::Fact;
use crate::terms::{KafkaVersion, Position};

/// The source of a log line. Each source has its own level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogLineSource {
    Krescue,
    Finding,
    Job,
    /// The audit entries of this session and of others.
    Audit,
}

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
    ListFiles {
        dir: PathBuf,
        name: String,
    },
    /// Finds what can be deleted to free space.
    OfferFree {
        dir: PathBuf,
        target: u64,
    },
    /// Reads batches and makes a plan.
    Plan(Request),
    /// Reads every batch of these segments. No plan results.
    Verify(VerifyScope),
    /// Lists the plans that can be undone.
    ListKept,
    /// Runs the preflight rules, and lists their problems with the log dirs.
    Preflight,
    /// Cancels the requested scan or plan.
    CancelPlan,
    /// Starts the job that applies a stored plan. The plan must have been shown and confirmed.
    Apply {
        plan: String,
    },
    /// Asks a job to stop after its current step.
    StopJob {
        job: String,
    },
    /// Reads bytes of a file for the detail view.
    ReadBytes {
        log: LogId,
        file: PathBuf,
        position: Position,
    },
    /// Starts or pauses the polling of the running cluster.
    WatchCluster(bool),
    /// Polls the running cluster now.
    AskCluster,
    /// Plans the failover of consumer groups to a flow's target cluster.
    PlanFailover(FailoverRequest),
    ReadMirror,
    SaveScreen,
    /// Starts a recording, or ends the running one.
    Record {
        file: Option<PathBuf>,
        known: Vec<Fact>,
    },
    /// Throws away input that was typed ahead.
    DrainInput,
    Log {
        target: LogLineSource,
        level: NoticeLevel,
        text: String,
    },
    Quit,
    PlanChange(AdminRequest),
    /// Plans the balance of a running broker. The throttle is in bytes per second.
    PlanBalance {
        broker: i32,
        throttle: Option<u64>,
    },
    /// Applies the stored and confirmed plan with this hash to the running cluster.
    ApplyChange {
        hash: String,
        folder: AdminFolder,
        is_lasting: bool,
    },
    MakeChecklist(ChecklistRequest),
    /// Makes all later checks and plans for this Kafka version.
    UseVersion(KafkaVersion),
    Ask(Query),
    /// Plans or previews what a form has submitted, in a thread. It cancels the previous submission.
    Submit(Submission),
    CancelSubmission,
    Route(RouteTask),
    /// Starts or stops following the broker's server log.
    FollowKafkaLog(bool),
}

impl Effect {
    /// Writes a line of krescue itself to the log.
    pub(crate) fn log(level: NoticeLevel, text: impl Into<String>) -> Self {
        Self::Log { target: LogLineSource::Krescue, level, text: text.into() }
    }
}

/// The effects of one event, in the order in which they run.
pub(super) type Effects = Vec<Effect>;
