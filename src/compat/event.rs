//! The released events, and [`update`] for the event loops of other programs.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::effect::{Effect, released};
use super::forms::FormReply;
use crate::dashboard::action::Action;
use crate::dashboard::event::AppEvent;
use crate::dashboard::forms::plan::admin_state::TemporaryChange;
use crate::dashboard::forms::plan::admin_state::{ActiveChanges, CheckedPlan};
use crate::dashboard::panes::recovery::state::detail::BytesView;
use crate::dashboard::panes::replicas::state::stored::StoredReplicas;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Advice;
use crate::dashboard::state::lifecycle::Lifecycle;
use crate::dashboard::state::logs::RuleResults;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::plan_request::PlanRequest;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::KilledJob;
use crate::dashboard::update::handle;
use crate::engine::{JobEvent, Progress};
use crate::observe::cluster::HiddenTopics;
use crate::observe::{BootReport, History};
use crate::plan::cleanup::BackupPlace;
use crate::plan::volumes::{FileUsage, SpaceFacts, UsedSample};
use crate::plan::{AdminPlan, BrokerResult, LivePlan, RecoveryPlan};
use crate::present::admin::freeing::Freeing;
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer};
use crate::present::facts::{BackupFacts, BrokerChoice, BrokerFacts, LogDirFacts};
use crate::present::mirror::MirrorRead;
use crate::present::recording::{Fact, Recorded, Verified};
use crate::present::replicas::facts::ClusterFacts;
use crate::present::startup::last_stop::LastStop;
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// Applies one event to the state, and returns the effects that the event loop must run.
///
/// Thousands of events may arrive between two frames, so rows are sorted by [`State::refresh`] and not here.
pub fn update(state: &mut State, event: Event) -> Vec<Effect> {
    let scan = state.world.plan.as_ref().map(|shown| &*shown.plan);
    let Some(event) = convert(event, scan) else {
        return Vec::new();
    };
    handle(state, event).into_iter().filter_map(released).collect()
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

/// The content of a released event that no program can make.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StartOutlook(());

/// Facts about volumes that arrive between two walks.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum VolumeUpdate {
    /// The usage samples that earlier runs stored in the state dir.
    Stored(Vec<UsedSample>),
    /// The current space of the volumes.
    Space {
        /// The time of the measurement.
        at: Timestamp,
        /// The space of each log dir that could be measured.
        dirs: BTreeMap<PathBuf, SpaceFacts>,
    },
    /// The bytes of stale files that are proved safe to delete, for each log dir that could be checked.
    Reclaimable(BTreeMap<PathBuf, u64>),
    /// Everything that the free-space form can choose from.
    Candidates(Arc<CleanupCandidates>),
    /// The offer again, with the other ways to free space. Searching for those can take long.
    Alternatives(Box<FreeOffer>),
    /// The bytes that the backup of a cleanup of all log dirs may take. It is 0 if a backup would free nothing.
    BackupSpace(u64),
}

/// Returns `None` for an event that means nothing. `scan` is the plan on screen.
fn convert(event: Event, scan: Option<&RecoveryPlan>) -> Option<AppEvent> {
    Some(match event {
        Event::Action { action, at } => AppEvent::Action { action, at },
        Event::Tick(now) => AppEvent::Tick(now),
        Event::Found(choices) => AppEvent::Found(choices),
        Event::Opened(broker) => AppEvent::Opened(broker),
        Event::Present(at) => AppEvent::Present(at),
        Event::Listed(dirs) => AppEvent::Listed(dirs),
        Event::ListFailed(cause) => AppEvent::ListFailed(cause),
        Event::Retention(read) => AppEvent::Retention(read),
        Event::Volumes(read) => AppEvent::Volumes(read),
        Event::Files { dir, name, files } => AppEvent::Files { dir, name, files },
        Event::FreeOffer(offer) => AppEvent::FreeOffer(offer),
        Event::JobFound { kind, plan, hash, at } => AppEvent::JobFound { kind, plan, hash, at },
        Event::JobKilled(job) => AppEvent::JobKilled(job),
        Event::WorkStarted { kind, at } => AppEvent::WorkStarted { kind, at },
        Event::Work(event) => AppEvent::Work(event),
        Event::Progress { progress, at } => AppEvent::Progress { progress, at },
        Event::Planned { plan, hash, request, unstored, at } => AppEvent::Planned { plan, hash, request, unstored, at },
        Event::Verified(verified) => AppEvent::Verified(verified),
        Event::Preflight(counts) => AppEvent::Preflight(counts),
        Event::PlanFailed(cause) => AppEvent::PlanFailed(cause),
        Event::PlanCancelled => AppEvent::PlanCancelled,
        Event::ApplyFailed(cause) => AppEvent::ApplyFailed(cause),
        Event::Boot(report) => AppEvent::Boot(report),
        Event::PastBoots(history) => AppEvent::PastBoots(history),
        Event::Bytes { log, view } => AppEvent::Bytes { log, view },
        Event::Kept(backups) => AppEvent::Kept(backups),
        Event::Cluster(facts) => AppEvent::Cluster(facts),
        Event::ClusterLost { cause, at } => AppEvent::ClusterLost { cause, at },
        Event::HiddenTopics(hidden) => AppEvent::HiddenTopics(hidden),
        Event::Mirror(read) => AppEvent::Mirror(read),
        Event::StoredReplicas(stored) => AppEvent::StoredReplicas(stored),
        Event::Notice { level, text } => AppEvent::Notice { level, text },
        Event::LivePlanned { plan, hash, line } => {
            let plan = AdminPlan::without_account(hash, plan);
            AppEvent::ChangePlanned(Arc::new(CheckedPlan { plan, command: line, refusal: None }))
        }
        Event::LivePlanFailed(cause) => AppEvent::ChangeNotPlanned(cause),
        Event::LiveEnded { hash, result } => AppEvent::ChangeEnded { hash, result },
        Event::Freed(freeing) => {
            let brokers = BrokerResult::all(&freeing.so_far);
            AppEvent::ChangeFreed(freeing, brokers)
        }
        Event::InForce(all) => AppEvent::ChangesListed(ActiveChanges { all, ..ActiveChanges::default() }),
        Event::FormRead(reply) => reply.into_event(scan)?,
        Event::VolumeUpdate(update) => convert_volume_update(*update),
        Event::Check(event) => convert_check_event(event)?,
    })
}

fn convert_check_event(event: CheckEvent) -> Option<AppEvent> {
    Some(match event {
        CheckEvent::Started => AppEvent::CheckStarted,
        CheckEvent::Rules(rules) => AppEvent::RulesRan(rules),
        CheckEvent::ScanStarted(at) => AppEvent::CheckScanStarted(at),
        CheckEvent::Scanned(plan) => AppEvent::CheckScanned(plan),
        CheckEvent::Stopped => AppEvent::CheckStopped,
        CheckEvent::Failed(cause) => AppEvent::CheckFailed(cause),
        CheckEvent::HostChanged => AppEvent::HostChanged,
        // No program can make their content.
        CheckEvent::Accounted(_) | CheckEvent::Advised(_) | CheckEvent::LastStop(_) | CheckEvent::Lifecycle(_) => {
            return None;
        }
    })
}

fn convert_volume_update(update: VolumeUpdate) -> AppEvent {
    match update {
        VolumeUpdate::Stored(samples) => AppEvent::StoredUsage(samples),
        VolumeUpdate::Space { at, dirs } => AppEvent::SpaceMeasured { at, dirs },
        VolumeUpdate::Reclaimable(bytes) => AppEvent::Reclaimable(bytes),
        VolumeUpdate::Candidates(candidates) => AppEvent::CleanupCandidates(candidates),
        VolumeUpdate::Alternatives(offer) => AppEvent::CleanupAlternatives(offer),
        VolumeUpdate::BackupSpace(free) => AppEvent::BackupPlace(BackupPlace { free, log_dirs: Vec::new() }),
    }
}

impl Recorded {
    /// Returns the event that says it again.
    pub fn into_event(self) -> Event {
        match self.fact {
            Fact::Broker(broker) => Event::Opened(broker),
            Fact::Listed(dirs) => Event::Listed(dirs),
            Fact::Boot(report) => Event::Boot(report),
            Fact::PastBoots(history) => Event::PastBoots(history),
            Fact::Volumes(facts) => Event::Volumes(Ok(Arc::from(facts))),
            Fact::Found { log_dir, dir_name, finding } => {
                Event::Work(JobEvent::Finding { log_dir, dir_name, finding: *finding })
            }
            Fact::Verified(verified) => Event::Verified(verified),
            Fact::Cluster(facts) => Event::Cluster(facts),
            Fact::HiddenTopics(hidden) => Event::HiddenTopics(hidden),
            Fact::ClusterLost { cause } => Event::ClusterLost { cause, at: self.at },
        }
    }
}

impl Fact {
    /// Returns what an event says of the host; `None` of keys, ticks and what krescue does itself.
    pub fn of(event: &Event) -> Option<Self> {
        Self::of_event(&convert(event.clone(), None)?)
    }
}
