//! The I/O that `update` asks for, because it may do none itself. The event loop in `run` performs each effect.

use std::path::PathBuf;

use crate::dashboard::forms::route::state::RouteEffect;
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
    ListLogDirs,
    /// Reads what retention depends on: names, sizes, checkpoints, the ends of indexes.
    ReadRetention,
    /// Measures the volumes and what fills them, with one `stat` for each file.
    ReadVolumes,
    /// Measures the free space of the log dirs.
    MeasureFreeSpace,
    /// Lists the files of the entry `name` in the log dir `dir`.
    ListFiles { dir: PathBuf, name: String },
    /// Finds what can be deleted to free `target` bytes on the volume of the log dir `dir`.
    OfferCleanup { dir: PathBuf, target: u64 },
    /// Reads batches and makes a plan.
    Plan(Request),
    /// Reads every batch of these segments. No plan results.
    Verify(VerifyScope),
    /// Lists the plans that can be undone.
    ListAppliedPlans,
    /// Runs the preflight rules, and lists their problems with the log dirs.
    Preflight,
    /// Cancels the requested scan or plan.
    CancelPlan,
    /// Starts the job that applies the stored plan with this hash. The plan must have been shown and confirmed.
    Apply { plan_hash: String },
    /// Asks a job to stop after its current step.
    StopJob { job: String },
    /// Reads bytes of a file for the detail view.
    ReadBytes { log: LogId, file: PathBuf, position: Position },
    /// Starts or pauses the polling of the running cluster.
    WatchCluster(bool),
    /// Polls the running cluster now.
    PollCluster,
    /// Plans the failover of consumer groups to the target cluster of a MirrorMaker 2 flow.
    PlanFailover(FailoverRequest),
    /// Reads the MirrorMaker 2 flows.
    ReadMirror,
    /// Writes the screen to a text file.
    SaveScreen,
    /// Starts a recording that begins with the given facts, or ends the running one.
    ToggleRecording { file: Option<PathBuf>, initial_facts: Vec<Fact> },
    /// Keeps keys that were typed before a dialog opened from acting on it.
    DiscardTypeAhead,
    /// Writes a line to the Log pane.
    Log { source: LogLineSource, level: NoticeLevel, text: String },
    /// Ends the dashboard.
    Quit,
    /// Plans a change to the running cluster.
    PlanChange(AdminRequest),
    /// Plans the balance of a running broker. The throttle is in bytes per second.
    PlanBalance { broker: i32, throttle: Option<u64> },
    /// Applies a stored and confirmed plan to the running cluster. A lasting change is not meant to be restored.
    ApplyChange { hash: String, folder: AdminFolder, is_lasting: bool },
    /// Makes the checklist of a MirrorMaker 2 failover.
    MakeChecklist(ChecklistRequest),
    /// Makes all later checks and plans for this Kafka version.
    UseKafkaVersion(KafkaVersion),
    /// Runs a background request that makes no plan.
    Query(Query),
    /// Plans or previews what a form has submitted, in a thread. It cancels the previous submission.
    Submit(Submission),
    /// Cancels the work of [`Self::Submit`].
    CancelSubmission,
    /// Does I/O for the route, which is the list of steps to a serving broker.
    Route(RouteEffect),
    /// Starts or stops following the broker's server log.
    FollowKafkaLog(bool),
}

impl Effect {
    pub(crate) fn log(level: NoticeLevel, text: impl Into<String>) -> Self {
        Self::Log { source: LogLineSource::Krescue, level, text: text.into() }
    }
}

/// The effects of one event, in the order in which they run.
pub(super) type Effects = Vec<Effect>;
