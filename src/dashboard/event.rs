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
use crate::dashboard::forms::free_space::state::FreeFacts;
use crate::dashboard::forms::plan::state::{ActiveChanges, CheckedChange};
use crate::dashboard::forms::route::state::RouteEvent;
use crate::dashboard::forms::service::state::ServiceEvent;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::panes::kafka_log::state::LogRead;
use crate::dashboard::panes::recovery::state::detail::BytesView;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::dashboard::query::QueryAnswer;
use crate::dashboard::state::advice::{BrokerAdvice, PlanFacts, Refused};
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
use crate::plan::volumes::{FileUsage, Past, Pressure, SpaceFacts, UsedSample};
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
    Action {
        action: Action,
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
    Listed(Vec<LogDirOverview>),
    ListFailed(String),
    /// The facts for the Segments pane were read, or the read failed.
    Retention(Result<Arc<RetentionFacts>, String>),
    /// The volumes were measured so far, or that failed. The last event is complete.
    Volumes(Result<Arc<VolumesFacts>, String>),
    /// The files of a dir were listed, or could not be.
    Files {
        dir: PathBuf,
        name: String,
        files: Result<Vec<FileUsage>, String>,
    },
    /// The deletions that would free space were found, or that failed.
    FreeOffer(Result<Arc<FreeOffer>, String>),
    /// A job was already running. Its events are replayed from the first one.
    JobFound {
        kind: WorkKind,
        plan: Arc<RecoveryPlan>,
        hash: String,
        at: Timestamp,
    },
    /// The last job on these log dirs was killed before it finished.
    JobKilled(KilledJob),
    WorkStarted {
        kind: WorkKind,
        at: Timestamp,
    },
    /// The scan or job reported something.
    Work(JobEvent),
    /// The counters of the scan or job were sampled.
    Progress {
        progress: Progress,
        at: Timestamp,
    },
    /// A plan was made and stored.
    Planned {
        plan: Arc<RecoveryPlan>,
        hash: String,
        request: Request,
        unstored: Option<String>,
        at: Timestamp,
    },
    /// A verify ended. Its findings were reported for each partition.
    Verified(Verified),
    /// A requested preflight ended with this many startup failures, data losses and warnings.
    Preflight([u64; 3]),
    PlanFailed(String),
    PlanCancelled,
    ApplyFailed(String),
    /// The broker's startup was sampled.
    Boot(Box<StartupReport>),
    /// The earlier startups of a stopped broker were looked up.
    PastBoots(Box<StartupHistory>),
    /// The bytes for the detail view were read.
    Bytes {
        log: LogId,
        view: BytesView,
    },
    /// The plans that were applied from this state dir, newest first.
    Kept(Vec<BackupFacts>),
    Cluster(Box<ClusterFacts>),
    /// No broker of the cluster answered.
    ClusterLost {
        cause: String,
        at: Timestamp,
    },
    /// The set of topics that ACLs hide changed. It applies to the [`Self::Cluster`] events that follow.
    HiddenTopics(HiddenTopics),
    Mirror(MirrorRead),
    /// The replica state was read from the metadata log on disk.
    StoredReplicas(Arc<ClusterFacts>),
    /// The node that is being opened is a dedicated controller.
    ControllerFound,
    ControllerSampled(Arc<ControllerSample>),
    Notice {
        level: NoticeLevel,
        text: String,
    },
    /// The automatic check began. It runs the preflight rules, and then a read-only scan of all partitions.
    CheckStarted,
    /// The dashboard is about to repeat the check, although the operator has not asked for that.
    RecheckDue,
    /// The scan of the check began at this time. It reports with [`Self::Work`] and [`Self::Progress`].
    CheckScanStarted(Timestamp),
    /// The scan of the check covered all partitions.
    CheckScanned(Arc<RecoveryPlan>),
    CheckStopped,
    CheckFailed(String),
    /// The check has a newer report, with the next step that it recommends once it has chosen one.
    Report(Arc<HostReport>, Option<Arc<BrokerAdvice>>),
    Lifecycle(Lifecycle),
    StartupChecked(StartupCheck),
    Diagnosed(DiagnosisRun),
    /// The files of the running broker were sampled.
    Sampled(HostSample),
    /// What fills each volume, after a walk.
    Pressures(Vec<Pressure>),
    /// A walk has begun that ends with [`Self::Pressures`].
    ProjectionBegun,
    HostChanged,
    /// A row was clicked in a summary or a preview, which has no cursor.
    RowClicked {
        pane: PaneId,
        index: usize,
        name: String,
    },
    /// The gate has begun to compare a confirmed plan with the disk.
    GateStarted,
    /// The bytes that the job which is about to end was measured to free.
    SpaceFreed(u64),
    /// The facts of the plan that the next event brings.
    PlanFacts(Arc<PlanFacts>),
    /// The bytes that the requested plan has read, and those that it will read.
    PlanProgress {
        done: u64,
        total: u64,
    },
    PlanRefused(Refused),
    AppliedTitles(HashMap<String, String>),
    /// For each plan that only later plans block, the one to undo first.
    UndoOrder(HashMap<String, String>),
    ChangePlanned(Arc<CheckedChange>),
    /// No change could be planned, for this reason.
    ChangeNotPlanned(String),
    /// A change was applied with these results, or failed with this error.
    ChangeEnded {
        hash: String,
        result: Result<Vec<ResultLine>, String>,
    },
    /// The space that a change has freed so far was measured, with the result of each broker.
    ChangeFreed(Box<Freeing>, Vec<BrokerResult>),
    /// The changes whose old values are saved were listed.
    ChangesListed(ActiveChanges),
    Checklist(ChecklistRequest, Vec<String>),
    Answered(QueryAnswer),
    Service(ServiceEvent),
    Route(RouteEvent),
    /// The broker's server log has changed, or cannot be read.
    KafkaLog(LogRead),
    CleanupCandidates(Arc<CleanupCandidates>),
    ManualRemedies(Box<FreeOffer>),
    FreeFacts(Box<FreeFacts>),
    BackupPlace(BackupVolume),
    FormAnswered(Submission, Box<FormResult>),
    /// The usage samples that earlier runs stored in the state dir.
    StoredUsage(Vec<UsedSample>),
    /// The writes and the growth of each volume in the last day.
    VolumesPast(Vec<Past>),
    /// The space of each log dir that could be measured.
    SpaceMeasured {
        at: Timestamp,
        dirs: BTreeMap<PathBuf, SpaceFacts>,
    },
    /// The bytes of stale files that are proved safe to delete, for each log dir that could be checked.
    Reclaimable(BTreeMap<PathBuf, u64>),
}
