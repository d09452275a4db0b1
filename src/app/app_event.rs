//! The events and effects of krescue's own event loop.
//!
//! [`Event`] and [`Effect`] are released and cannot grow. The conversions here serve the event loops of other programs.

use std::collections::HashMap;
use std::sync::Arc;

use super::event::CheckEvent;
use super::state::VolumeUpdate;
use super::state::advice::{Advice, PlanFacts, Refused};
use super::state::forms::admin::{ActiveChanges, CheckedPlan};
use super::state::forms::query::{Answer, Question};
use super::state::forms::service::ServiceEvent;
use super::state::forms::{ClusterChange, FormReply, FormRequest, Query};
use super::state::free_space::FreeFacts;
use super::state::lifecycle::Lifecycle;
use super::{Effect, Event};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::startup::StartupCheck;
use crate::check::report::HostReport;
use crate::plan::cleanup::BackupPlace;
use crate::plan::volumes::Pressure;
use crate::plan::{AdminPlan, BrokerResult, ChangeRequest, PlanFormat};
use crate::present::admin::freeing::Freeing;
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer};
use crate::present::crash_cost::CrashCost;
use crate::present::mirror::failover::{ChecklistRequest, FailoverRequest};
use crate::terms::KafkaVersion;

/// Something that happened outside of the state.
#[derive(Debug)]
pub(crate) enum AppEvent {
    /// An event that means what its released variant says.
    Released(Box<Event>),
    /// The check has a newer report. The advice is the way to open its next step, if it has one.
    Report(Arc<HostReport>, Option<Arc<Advice>>),
    Lifecycle(Lifecycle),
    StartupChecked(StartupCheck),
    Diagnosed(Vec<Diagnosis>),
    CrashCosts(Vec<CrashCost>),
    /// What fills each volume, after a walk.
    Pressures(Vec<Pressure>),
    HostChanged,
    /// A row was clicked in a summary or a preview, which has no cursor.
    RowClicked {
        pane: super::PaneId,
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
    /// The title of each applied plan, by hash.
    AppliedTitles(HashMap<String, String>),
    /// A change to the running cluster was planned.
    ChangePlanned(Arc<CheckedPlan>),
    /// No change could be planned, for this reason.
    ChangeNotPlanned(String),
    /// A change was applied with these results, or failed with this error.
    ChangeEnded {
        hash: String,
        result: Result<Vec<String>, String>,
    },
    /// The space that a change has freed so far was measured, with the result of each broker.
    ChangeFreed(Box<Freeing>, Vec<BrokerResult>),
    /// The changes whose old values are saved were listed.
    ChangesListed(ActiveChanges),
    Checklist(ChecklistRequest, Vec<String>),
    Answered(Answer),
    Service(ServiceEvent),
    CleanupCandidates(Arc<CleanupCandidates>),
    CleanupAlternatives(Box<FreeOffer>),
    FreeFacts(Box<FreeFacts>),
    BackupPlace(BackupPlace),
}

impl From<Event> for AppEvent {
    fn from(event: Event) -> Self {
        let released = |event| Self::Released(Box::new(event));
        match event {
            Event::Check(CheckEvent::HostChanged) => Self::HostChanged,
            Event::LivePlanned { plan, hash, line } => {
                let plan = AdminPlan::without_account(hash, plan);
                Self::ChangePlanned(Arc::new(CheckedPlan { plan, command: line, refusal: None }))
            }
            Event::LivePlanFailed(cause) => Self::ChangeNotPlanned(cause),
            Event::LiveEnded { hash, result } => Self::ChangeEnded { hash, result },
            Event::Freed(freeing) => {
                let brokers = BrokerResult::all(&freeing.so_far);
                Self::ChangeFreed(freeing, brokers)
            }
            Event::InForce(all) => Self::ChangesListed(ActiveChanges { all, lasting: Vec::new() }),
            Event::FormRead(reply) => match *reply {
                FormReply::AppliedTitles(titles) => Self::AppliedTitles(titles),
                FormReply::Planning { done, total } => Self::PlanProgress { done, total },
                FormReply::Checklist(request, lines) => Self::Checklist(request, lines),
                reply => released(Event::FormRead(Box::new(reply))),
            },
            Event::VolumeUpdate(update) => match *update {
                VolumeUpdate::Candidates(candidates) => Self::CleanupCandidates(candidates),
                VolumeUpdate::Alternatives(offer) => Self::CleanupAlternatives(offer),
                VolumeUpdate::BackupSpace(free) => Self::BackupPlace(BackupPlace { free, log_dirs: Vec::new() }),
                update => released(Event::VolumeUpdate(Box::new(update))),
            },
            event => released(event),
        }
    }
}

/// One effect outside of the state.
#[derive(Debug)]
pub(crate) enum AppEffect {
    /// An effect that means what its released variant says.
    Released(Effect),
    /// Plans a change to the running cluster.
    PlanChange(ChangeRequest),
    /// Plans the group offsets on the target of a mirror.
    PlanFailover(FailoverRequest),
    /// Plans the balance of a running broker. The throttle is in bytes per second.
    PlanBalance {
        broker: i32,
        throttle: Option<u64>,
    },
    /// Applies the stored and confirmed plan with this hash to the running cluster.
    ApplyChange {
        hash: String,
        format: PlanFormat,
        /// Whether the change is meant to stay.
        is_lasting: bool,
    },
    MakeChecklist(ChecklistRequest),
    /// Makes all later checks and plans for this Kafka version.
    UseVersion(KafkaVersion),
    Ask(Question),
}

impl From<Effect> for AppEffect {
    fn from(effect: Effect) -> Self {
        match effect {
            Effect::PlanLive(request) => Self::PlanChange(request.into()),
            Effect::PlanFailover(request) => Self::PlanFailover(request),
            Effect::ApplyLive { hash } => Self::ApplyChange { hash, format: PlanFormat::Live, is_lasting: false },
            effect => Self::Released(effect),
        }
    }
}

impl AppEffect {
    pub(super) fn into_released(self) -> Effect {
        Effect::ReadForm(match self {
            Self::Released(effect) => return effect,
            Self::PlanBalance { broker, throttle } => FormRequest::Balance { broker, throttle },
            Self::PlanFailover(request) => return Effect::PlanFailover(request),
            Self::PlanChange(ChangeRequest::Live(request)) => return Effect::PlanLive(request),
            Self::PlanChange(ChangeRequest::Cluster(request)) => FormRequest::Cluster(ClusterChange(request)),
            Self::ApplyChange { hash, format: PlanFormat::Live, .. } => return Effect::ApplyLive { hash },
            Self::ApplyChange { hash, format: PlanFormat::Cluster, .. } => FormRequest::ApplyCluster(hash),
            Self::MakeChecklist(request) => FormRequest::Checklist(request),
            Self::UseVersion(version) => FormRequest::UseVersion(version),
            Self::Ask(question) => FormRequest::Query(Query(question)),
        })
    }
}

/// The effects of one event, in the order in which they run.
#[derive(Debug, Default)]
pub(super) struct Effects(pub(super) Vec<AppEffect>);

impl Effects {
    pub(super) fn push(&mut self, effect: impl Into<AppEffect>) {
        self.0.push(effect.into());
    }

    pub(super) fn extend(&mut self, effects: impl IntoIterator<Item = Effect>) {
        self.0.extend(effects.into_iter().map(AppEffect::Released));
    }
}
