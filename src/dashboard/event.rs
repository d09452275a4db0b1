//! The events that change the state. The event loop in `run` passes each one to `update::handle`.
//!
//! The *check* is the dashboard's automatic `krescue preflight`. A *walk* measures the files of all log dirs. The
//! *gate* checks a confirmed plan against the disk before its job starts.

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::Arc;

use crate::check::health::controller::ControllerSample;
use crate::check::health::diagnosis::DiagnosisRun;
use crate::check::health::startup::StartupCheck;
use crate::check::report::HostReport;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::forms::free_space::state::FreeSpaceFacts;
use crate::dashboard::forms::plan::state::{ActiveChanges, CheckedAdminPlan};
use crate::dashboard::forms::route::state::RouteEvent;
use crate::dashboard::forms::service::state::ServiceEvent;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::panes::kafka_log::state::ServerLogRead;
use crate::dashboard::panes::recovery::state::detail::BytesView;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::dashboard::query::QueryAnswer;
use crate::dashboard::state::advice::{BrokerAdvice, PlanFacts, PlanRefusal};
use crate::dashboard::state::lifecycle::Lifecycle;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::sample::HostSample;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::KilledJob;
use crate::engine::{JobEvent, Progress};
use crate::observe::cluster::HiddenTopics;
use crate::observe::{StartupHistory, StartupReport};
use crate::plan::cleanup::BackupVolume;
use crate::plan::volumes::{FileUsage, Pressure, RecentGrowth, SpaceFacts, UsedSample};
use crate::plan::{BrokerResult, RecoveryPlan};
use crate::present::admin::ResultLine;
use crate::present::admin::freeing::Freeing;
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer};
use crate::present::facts::{BackupFacts, BrokerChoice, BrokerFacts, LogDirOverview};
use crate::present::mirror::{ChecklistRequest, MirrorRead};
use crate::present::offline::request::Request;
use crate::present::recording::Verified;
use crate::present::replicas::facts::ClusterFacts;
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// Something that happened outside of the state.
#[derive(Debug)]
pub enum Event {
    /// A key was pressed or a command typed.
    Action { action: Action, at: Timestamp },
    /// The clock advanced to this time.
    Tick(Timestamp),
    /// Discovery found these brokers. If there are several, the user chooses one.
    BrokersFound(Vec<BrokerChoice>),
    /// A broker was inspected, for the first time or again.
    BrokerOpened(Box<BrokerFacts>),
    /// A poll found the broker in the same state as before.
    BrokerUnchanged(Timestamp),
    /// The log dirs and their partitions were listed.
    LogDirsListed(Vec<LogDirOverview>),
    /// The log dirs could not be listed, for this reason.
    ListFailed(String),
    /// The facts for the Segments pane were read, or the read failed.
    RetentionRead(Result<Arc<RetentionFacts>, String>),
    /// The volumes were measured, or that failed. Partial results come first, and the last event is complete.
    VolumesMeasured(Result<Arc<VolumesFacts>, String>),
    /// The files of a dir were listed, or could not be.
    FilesListed { dir: PathBuf, name: String, files: Result<Vec<FileUsage>, String> },
    /// The deletions that would free space were found, or that failed.
    FreeOffer(Result<Arc<FreeOffer>, String>),
    /// A job was already running. Its events are replayed from the first one.
    JobFound { kind: WorkKind, plan: Arc<RecoveryPlan>, hash: String, at: Timestamp },
    /// The last job on these log dirs was killed before it finished.
    JobKilled(KilledJob),
    /// A scan or a job began.
    WorkStarted { kind: WorkKind, at: Timestamp },
    /// The scan or job reported something.
    WorkReported(JobEvent),
    /// The counters of the scan or job were sampled.
    Progress { progress: Progress, at: Timestamp },
    /// A plan was made. If it could not be stored, `why_not_stored` has the reason, and it cannot be applied.
    Planned { plan: Arc<RecoveryPlan>, hash: String, request: Request, why_not_stored: Option<String>, at: Timestamp },
    /// A verify ended. Its findings were reported for each partition.
    Verified(Verified),
    /// A requested preflight ended with this many startup failures, data losses and warnings.
    PreflightEnded([u64; 3]),
    /// No plan could be made, because of this error.
    PlanFailed(String),
    /// The requested scan or plan was cancelled.
    PlanCancelled,
    /// A confirmed plan could not be applied, for this reason.
    ApplyFailed(String),
    /// The broker's startup was sampled.
    StartupSampled(Box<StartupReport>),
    /// The earlier startups of a stopped broker were looked up.
    PastStartups(Box<StartupHistory>),
    /// The bytes for the detail view were read.
    BytesRead { log: LogId, view: BytesView },
    /// The plans that were applied from this state dir, newest first.
    AppliedPlansListed(Vec<BackupFacts>),
    /// The running cluster answered a poll.
    ClusterSampled(Box<ClusterFacts>),
    /// No broker of the cluster answered.
    ClusterLost { cause: String, at: Timestamp },
    /// The set of topics that ACLs hide changed. It applies to the [`Self::ClusterSampled`] events that follow.
    HiddenTopics(HiddenTopics),
    /// The MirrorMaker 2 flows were read.
    MirrorRead(MirrorRead),
    /// The replica state was read from the metadata log on disk.
    StoredReplicas(Arc<ClusterFacts>),
    /// The node that is being opened is a dedicated controller.
    ControllerFound,
    /// The state of that controller was sampled.
    ControllerSampled(Arc<ControllerSample>),
    /// A thread has a message for the footer and the log.
    Notice { level: NoticeLevel, text: String },
    /// The automatic check began. It runs the preflight rules, and then a read-only scan of all partitions.
    CheckStarted,
    /// The dashboard is about to repeat the check, although the operator has not asked for that.
    RecheckDue,
    /// The scan of the check began at this time. It reports with [`Self::WorkReported`] and [`Self::Progress`].
    CheckScanStarted(Timestamp),
    /// The scan of the check covered all partitions.
    CheckScanned(Arc<RecoveryPlan>),
    /// The check was stopped before its end.
    CheckStopped,
    /// The check failed, for this reason.
    CheckFailed(String),
    /// The check has a newer report, with the next step that it recommends once it has chosen one.
    CheckReported(Arc<HostReport>, Option<Arc<BrokerAdvice>>),
    /// The broker's process has reached another phase, such as launching or running.
    Lifecycle(Lifecycle),
    /// A startup in progress was checked for problems.
    StartupChecked(StartupCheck),
    /// The health rules have run, with these diagnoses.
    Diagnosed(DiagnosisRun),
    /// The files of the running broker were sampled.
    HostSampled(HostSample),
    /// A walk has found what fills each volume.
    WalkEnded(Vec<Pressure>),
    /// A walk has begun that ends with [`Self::WalkEnded`].
    WalkBegun,
    /// The broker or its files may have changed, so the panes must read them again.
    HostChanged,
    /// A row was clicked in a summary or a preview, which has no cursor.
    RowClicked { pane: PaneId, index: usize, name: String },
    /// The gate has begun to compare a confirmed plan with the disk.
    GateStarted,
    /// The bytes that the job which is about to end was measured to free.
    SpaceFreed(u64),
    /// The facts of the plan that the next event brings.
    PlanFacts(Arc<PlanFacts>),
    /// The bytes that the requested plan has read, and those that it will read.
    PlanProgress { done: u64, total: u64 },
    /// No plan was made, because a precondition is not met.
    PlanRefused(PlanRefusal),
    /// The title of each applied plan, by its hash.
    AppliedTitles(HashMap<String, String>),
    /// For each plan that only later plans block, the one to undo first.
    UndoOrder(HashMap<String, String>),
    /// A change to the running cluster was planned.
    ChangePlanned(Arc<CheckedAdminPlan>),
    /// No change could be planned, for this reason.
    ChangeNotPlanned(String),
    /// A change was applied with these results, or failed with this error.
    ChangeEnded { hash: String, result: Result<Vec<ResultLine>, String> },
    /// The space that a change has freed so far was measured, with the result of each broker.
    ChangeFreed(Box<Freeing>, Vec<BrokerResult>),
    /// The changes whose old values are saved were listed.
    ChangesListed(ActiveChanges),
    /// The checklist of a MirrorMaker 2 failover was made.
    FailoverChecklist(ChecklistRequest, Vec<String>),
    /// A background request that makes no plan has a result.
    QueryAnswered(QueryAnswer),
    /// A thread has a result for the dialog that starts or stops the broker.
    Service(ServiceEvent),
    /// A thread has a result for the route, which is the list of steps to a serving broker.
    Route(RouteEvent),
    /// The broker's server log has changed, or cannot be read.
    KafkaLog(ServerLogRead),
    /// What the free-space form may select. It arrives just before [`Self::FreeOffer`].
    CleanupCandidates(Arc<CleanupCandidates>),
    /// The offer of [`Self::FreeOffer`] again, now with the ways to gain space that the operator must take by hand.
    ManualRemedies(Box<FreeOffer>),
    /// The facts about the volume that the free-space form shows.
    FreeSpaceFacts(Box<FreeSpaceFacts>),
    /// The volume on which a cleanup would keep its backup.
    BackupVolume(BackupVolume),
    /// The progress or the result of a form's request.
    FormAnswered(Submission, Box<FormResult>),
    /// The usage samples that earlier runs stored in the state dir.
    StoredUsage(Vec<UsedSample>),
    /// The writes and the growth of each volume in the last day.
    VolumeHistory(Vec<RecentGrowth>),
    /// The space of each log dir that could be measured.
    SpaceMeasured { at: Timestamp, dirs: BTreeMap<PathBuf, SpaceFacts> },
    /// The bytes of stale files that are proved safe to delete, for each log dir that could be checked.
    Reclaimable(BTreeMap<PathBuf, u64>),
}
