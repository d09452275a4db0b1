//! The events and effects of krescue's own event loop.
//!
//! [`Event`] and [`Effect`] are released and cannot grow. The conversions here serve the event loops of other programs.

use std::collections::HashMap;
use std::sync::Arc;

use super::event::CheckEvent;
use super::state::VolumeUpdate;
use super::state::advice::{Advice, PlanFacts, Refused};
use super::state::forms::query::{Answer, Question};
use super::state::forms::service::ServiceEvent;
use super::state::forms::{AdminCheck, BrokerResults, ClusterChange, ClusterReview, FormReply, FormRequest, Query};
use super::state::free_space::FreeFacts;
use super::state::lifecycle::Lifecycle;
use super::{Effect, Event};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::startup::StartupCheck;
use crate::check::report::HostReport;
use crate::plan::cleanup::BackupPlace;
use crate::plan::volumes::Pressure;
use crate::plan::{ClusterRequest, LivePlan};
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer};
use crate::present::crash_cost::CrashCost;
use crate::present::mirror::failover::ChecklistRequest;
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
    /// The changes that are meant to stay, among those that the next event lists.
    Lasting(Vec<LivePlan>),
    /// The title of each applied plan, by hash.
    AppliedTitles(HashMap<String, String>),
    AdminChecked(AdminCheck),
    BrokersFreed(BrokerResults),
    ElectionPlanned(Arc<ClusterReview>),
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
    /// Plans the balance of a running broker. The throttle is in bytes per second.
    PlanBalance {
        broker: i32,
        throttle: Option<u64>,
    },
    PlanElection(ClusterRequest),
    /// Applies the confirmed election with this hash.
    ApplyElection(String),
    /// Applies the confirmed plan with this hash to the running cluster, as a change that is meant to stay.
    ApplyLasting(String),
    MakeChecklist(ChecklistRequest),
    /// Makes all later checks and plans for this Kafka version.
    UseVersion(KafkaVersion),
    Ask(Question),
}

impl From<Effect> for AppEffect {
    fn from(effect: Effect) -> Self {
        Self::Released(effect)
    }
}

impl AppEffect {
    pub(super) fn into_released(self) -> Effect {
        Effect::ReadForm(match self {
            Self::Released(effect) => return effect,
            Self::ApplyLasting(hash) => return Effect::ApplyLive { hash },
            Self::PlanBalance { broker, throttle } => FormRequest::Balance { broker, throttle },
            Self::PlanElection(request) => FormRequest::Cluster(ClusterChange(request)),
            Self::ApplyElection(hash) => FormRequest::ApplyCluster(hash),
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
