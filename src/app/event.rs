//! The events that change the state.

use std::path::PathBuf;
use std::sync::Arc;

use crate::engine::{JobEvent, Progress};
use crate::observe::cluster::HiddenTopics;
use crate::observe::{BootReport, History};
use crate::plan::preflight::Problem;
use crate::plan::volumes::FileUsage;
use crate::plan::{LivePlan, RecoveryPlan};
use crate::terms::{Position, Timestamp};

use super::action::Action;
use super::effect::PlanRequest;
use super::state::advice::{Advice, StartOutlook};
use super::state::forms::FormReply;
use super::state::volumes::VolumeUpdate;
use super::state::{KilledJob, LogId, RetentionFacts, StoredReplicas, TemporaryChange, WorkKind};
use crate::app::state::lifecycle::Lifecycle;
use crate::present::admin::freeing::Freeing;
use crate::present::cleanup::offer::FreeOffer;
use crate::present::facts::{BackupFacts, BrokerChoice, BrokerFacts, LogDirFacts};
use crate::present::mirror::MirrorRead;
use crate::present::replicas::facts::ClusterFacts;
use crate::present::startup::last_stop::LastStop;
use crate::present::volumes::VolumesFacts;

/// The level of a notice or a log line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// The message is informational.
    Note,
    /// Something was refused or did not work.
    Warn,
    /// Something failed.
    Error,
}

/// The bytes of a file around a position, and the fields that they decode to.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BytesView {
    /// The path of the file.
    pub file: PathBuf,
    /// The requested byte position in the file.
    pub position: Position,
    /// The position of the first of `bytes`.
    pub from: Position,
    /// The bytes; fewer where the file ends.
    pub bytes: Vec<u8>,
    /// The file's length when it was read.
    pub file_len: u64,
    /// The fields decoded from the bytes at `position`.
    pub fields: Vec<Field>,
    /// The error if the read failed.
    pub error: Option<String>,
}

/// One decoded field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Field {
    /// The name of the field in Kafka's source.
    pub name: &'static str,
    /// The formatted value.
    pub value: String,
    /// The reason why the value is invalid, if it is.
    pub wrong: Option<String>,
}

/// What the preflight rules found on a host whose broker is stopped.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RuleResults {
    /// The problems, worst first, and one entry for each check that was skipped.
    pub problems: Vec<Problem>,
    /// Whether krescue runs as the broker's user, so that Kafka would meet the same permission errors.
    pub is_broker_user: bool,
}

/// A step of the automatic check, which runs the preflight rules and then a read-only scan of all partitions.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum CheckEvent {
    /// The check began.
    Started,
    /// The preflight rules ran.
    Rules(Arc<RuleResults>),
    /// The scan began at this time. It reports with [`Event::Work`] and [`Event::Progress`].
    ScanStarted(Timestamp),
    /// The scan covered all partitions.
    Scanned(Arc<RecoveryPlan>),
    /// The loss account of a start was drawn up from that scan.
    Accounted(Arc<StartOutlook>),
    /// The trials of the possible steps have ended. This also happens for a running broker with a full volume.
    Advised(Arc<Advice>),
    /// The scan was stopped before its end.
    Stopped,
    /// The scan failed for this reason.
    Failed(String),
    /// The server log of the stopped broker was read.
    LastStop(Arc<LastStop>),
    /// The process that holds the log dirs entered a phase.
    Lifecycle(Lifecycle),
    /// The configuration, a log dir or a result of the rules has changed.
    HostChanged,
}

/// Something that happened outside of the state.
#[derive(Debug, Clone)]
pub enum Event {
    /// A key was pressed or a command typed.
    Action {
        /// The requested action.
        action: Action,
        /// The time of the event.
        at: Timestamp,
    },
    /// The clock advanced to this time.
    Tick(Timestamp),
    /// Discovery found these brokers. If there are several, the user chooses one.
    Found(Vec<BrokerChoice>),
    /// A broker was inspected, for the first time or again.
    Opened(Box<BrokerFacts>),
    /// A poll found the broker in the same state as before.
    Present(Timestamp),
    /// The broker's log dirs were listed.
    Listed(Vec<LogDirFacts>),
    /// The log dirs could not be listed.
    ListFailed(String),
    /// The facts for the Segments pane were read, or the read failed.
    Retention(Result<Arc<RetentionFacts>, String>),
    /// The volumes were measured so far, or that failed. The last event is complete.
    Volumes(Result<Arc<VolumesFacts>, String>),
    /// The files of a dir were listed, or could not be.
    Files {
        /// The log dir that contains the partition dir.
        dir: PathBuf,
        /// The name of the partition dir.
        name: String,
        /// The files, or the error of the listing.
        files: Result<Vec<FileUsage>, String>,
    },
    /// The deletions that would free space were found, or that failed.
    FreeOffer(Result<Arc<FreeOffer>, String>),
    /// A job was already running. Its events are replayed from the first one.
    JobFound {
        /// The kind of work.
        kind: WorkKind,
        /// The plan that the job applies.
        plan: Arc<RecoveryPlan>,
        /// The hash of the plan that the job applies.
        hash: String,
        /// The time at which the work began.
        at: Timestamp,
    },
    /// The last job on these log dirs was killed before it finished.
    JobKilled(KilledJob),
    /// A scan or a job began.
    WorkStarted {
        /// The kind of work.
        kind: WorkKind,
        /// The time at which the work began.
        at: Timestamp,
    },
    /// The scan or job reported something.
    Work(JobEvent),
    /// The counters of the scan or job were sampled.
    Progress {
        /// The totals since the work began.
        progress: Progress,
        /// The time of the event.
        at: Timestamp,
    },
    /// A plan was made and stored.
    Planned {
        /// The new plan.
        plan: Arc<RecoveryPlan>,
        /// The hash that identifies the plan.
        hash: String,
        /// The request that the plan answers.
        request: PlanRequest,
        /// Why the plan is not stored, so that it cannot be applied.
        unstored: Option<String>,
        /// The time of the event.
        at: Timestamp,
    },
    /// A verify ended. Its findings were reported for each partition.
    Verified(Verified),
    /// A requested preflight ended with this many startup failures, data losses and warnings.
    Preflight([u64; 3]),
    /// No plan could be made.
    PlanFailed(String),
    /// The user cancelled the scan for a plan.
    PlanCancelled,
    /// A job could not be started.
    ApplyFailed(String),
    /// The broker's startup was sampled.
    Boot(Box<BootReport>),
    /// The earlier startups of a stopped broker were looked up.
    PastBoots(Box<History>),
    /// The bytes for the detail view were read.
    Bytes {
        /// The partition that the bytes were read from.
        log: LogId,
        /// The bytes and their fields.
        view: BytesView,
    },
    /// The plans that were applied from this state dir, newest first.
    Kept(Vec<BackupFacts>),
    /// The running cluster was sampled.
    Cluster(Box<ClusterFacts>),
    /// No broker of the cluster answered.
    ClusterLost {
        /// The error.
        cause: String,
        /// The time of the event.
        at: Timestamp,
    },
    /// The set of topics that ACLs hide changed. It applies to the [`Event::Cluster`] events that follow.
    HiddenTopics(HiddenTopics),
    /// A plan for the running cluster was made.
    LivePlanned {
        /// The new plan.
        plan: Arc<LivePlan>,
        /// The hash that identifies the plan.
        hash: String,
        /// The equivalent command for Kafka's own tools.
        line: String,
    },
    /// No plan for the running cluster could be made.
    LivePlanFailed(String),
    /// A plan was applied to the running cluster, or that failed.
    LiveEnded {
        /// The hash of the plan that was applied or failed.
        hash: String,
        /// The results, one sentence each, or the error.
        result: Result<Vec<String>, String>,
    },
    /// The space that a live change has freed so far was measured.
    Freed(Box<Freeing>),
    /// The changes of the running cluster whose old values must be restored.
    InForce(Vec<TemporaryChange>),
    /// The state of MirrorMaker 2 was read.
    Mirror(MirrorRead),
    /// The facts that a form asked for were read.
    FormRead(Box<FormReply>),
    /// The replica state was read from the metadata log on disk.
    StoredReplicas(Arc<StoredReplicas>),
    /// Facts about the volumes arrived between two walks.
    VolumeUpdate(Box<VolumeUpdate>),
    /// The automatic check advanced.
    Check(CheckEvent),
    /// A notice for the operator.
    Notice {
        /// The level of the notice.
        level: Level,
        /// The text of the notice.
        text: String,
    },
}

#[doc(hidden)]
pub use crate::compat::app::event::*;
