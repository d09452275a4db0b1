//! The facts about the host and the cluster, as the threads have last reported them. A plan's *hand-over* is what it
//! writes for Kafka's next startup: nothing, new recovery points (`Verify`), or also a clean shutdown marker (`Clean`).

use std::path::PathBuf;
use std::sync::Arc;

use super::logs::Logs;
use super::startup::WatchedStartup;
use super::work::RunningWork;
use crate::check::health::facts::ClusterHealth;
use crate::dashboard::forms::plan::state::{ActiveChanges, TemporaryChange};
use crate::dashboard::panes::replicas::state::ClusterView;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::dashboard::panes::volumes;
use crate::engine::JobOutcome;
use crate::observe::StartupHistory;
use crate::plan::{HandOver, PlanKind, RecoveryPlan};
use crate::present::admin::freeing::Freeing;
use crate::present::confirm::PlanSummary;
use crate::present::facts::{BrokerChoice, BrokerFacts, BrokerRunState};
use crate::present::mirror::MirrorRead;
use crate::present::offline::request::Request;
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// A plan that was made and stored.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ShownPlan {
    pub plan: Arc<RecoveryPlan>,
    pub sum: PlanSummary,
    pub hash: String,
    /// The request that is repeated with another hand-over or Kafka version, unless a form has submitted the plan.
    pub request: Request,
    pub made: Timestamp,
    /// Why the plan is not stored, so that it cannot be applied.
    pub unstored: Option<String>,
    /// Whether a process used the log dirs during the scan. Such a plan cannot be applied.
    pub was_in_use: bool,
    /// Whether the plan was applied. It cannot be applied twice.
    pub applied: bool,
}

impl ShownPlan {
    /// Returns a stored plan that was made while no process used the log dirs.
    pub(crate) fn new(plan: Arc<RecoveryPlan>, hash: String, request: Request, made: Timestamp) -> Self {
        let sum = PlanSummary::of(&plan);
        Self { plan, sum, hash, request, made, unstored: None, was_in_use: false, applied: false }
    }

    /// Returns a plan that is applied without a dialog of its own.
    pub(crate) fn applied(plan: Arc<RecoveryPlan>, hash: String, at: Timestamp) -> Self {
        let request = plan.undoes.clone().map_or_else(|| Request::recovery(plan.hand_over), Request::Undo);
        Self { applied: true, ..Self::new(plan, hash, request, at) }
    }

    /// Returns the hand-over that the `A` key switches to. Only a recovery of the whole broker can mark a clean
    /// shutdown.
    pub(crate) fn next_hand_over(&self) -> HandOver {
        let current = match &self.request {
            Request::Recover(recovery) => recovery.effective_hand_over(),
            Request::Truncate { hand_over: Some(hand_over), .. } => *hand_over,
            _ => HandOver::None,
        };
        match current {
            HandOver::Verify if self.request.recovers_whole_broker() => HandOver::Clean,
            HandOver::Verify | HandOver::Clean => HandOver::None,
            HandOver::None => HandOver::Verify,
        }
    }
}

/// A job that has ended. It is kept until the session ends.
#[derive(Debug, Clone, PartialEq)]
pub struct FinishedJob {
    pub job: String,
    pub outcome: JobOutcome,
    /// The totals of the job's plan; `None` for a job of another session.
    pub did: Option<PlanSummary>,
    /// The state in which the job left the log dirs for the next startup.
    pub hand_over: Option<HandOver>,
    /// The quarantine dir that holds the removed bytes.
    pub quarantine: Option<PathBuf>,
    pub at: Timestamp,
}

/// A job whose process ended without reporting an outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KilledJob {
    pub job: String,
    /// The kind of the job's plan; `None` if the plan is no longer stored.
    pub act: Option<PlanKind>,
    /// The hash of the plan that the job was undoing.
    pub undoes: Option<String>,
    /// When krescue noticed that the process was gone.
    pub at: Timestamp,
}

#[derive(Debug, Clone, Default)]
pub struct World {
    pub choices: Vec<BrokerChoice>,
    pub broker: Option<BrokerFacts>,
    pub logs: Logs,
    /// When the log dirs were last listed.
    pub listed: Option<Timestamp>,
    pub list_error: Option<String>,
    pub plan: Option<ShownPlan>,
    /// The scan or job that runs or ran last.
    pub work: Option<RunningWork>,
    pub ended: Option<FinishedJob>,
    /// The job that was killed before this session, if nothing newer ran on these log dirs.
    pub killed: Option<KilledJob>,
    pub retention: Option<Arc<RetentionFacts>>,
    pub volumes: Option<Arc<VolumesFacts>>,
    /// The startup that is being watched, or the last one.
    pub startup: Option<WatchedStartup>,
    /// The startup history, as read when the broker was last found stopped.
    pub past_startups: Option<StartupHistory>,
    pub cluster: ClusterView,
    /// The description of the request to the cluster that is in progress.
    pub admin_work: Option<String>,
    pub(crate) changes: ActiveChanges,
    /// The live changes of this session that make Kafka delete segments, oldest first.
    pub freeing: Vec<Freeing>,
    /// The state of MirrorMaker 2; `None` until the first read ends.
    pub mirror: Option<MirrorRead>,
    /// The measured scan rate on this host, in bytes per second.
    pub measured_rate: Option<u64>,
    /// The sums of the newest sample of the cluster, which the verdict reads in every frame.
    pub health: ClusterHealth,
}

impl World {
    /// Checks whether a change was made to another cluster than the open broker's. A failover always is, so it never counts.
    pub(crate) fn is_of_another_cluster(&self, change: &TemporaryChange) -> bool {
        let cluster_id = self.broker.as_ref().and_then(|broker| broker.cluster_id.as_deref());
        change.plan.restore_request().is_some() && change.plan.is_for_another(cluster_id)
    }

    /// Returns the startup history if the broker is stopped and a startup has failed.
    pub(crate) fn failed_startups(&self) -> Option<&StartupHistory> {
        let history = self.past_startups.as_ref()?;
        let supervision = &history.supervision;
        let restarts = supervision.unit.as_ref().and_then(|unit| unit.restarts);
        let has_failed = !history.failed.is_empty() || !supervision.kills.is_empty() || restarts > Some(0);
        (has_failed && self.is_broker_down()).then_some(history)
    }

    pub(crate) fn broker_state(&self) -> Option<&BrokerRunState> {
        self.broker.as_ref().map(|broker| &broker.broker_state)
    }

    pub(crate) fn is_broker_down(&self) -> bool {
        self.broker_state() == Some(&BrokerRunState::Down)
    }

    pub(crate) fn is_broker_running(&self) -> bool {
        matches!(self.broker_state(), Some(BrokerRunState::Running { .. }))
    }

    /// Checks whether a broker is open, and is not known to be stopped.
    pub(crate) fn may_be_running(&self) -> bool {
        self.broker.is_some() && !self.is_broker_down()
    }

    /// Checks whether the running broker has taken a log dir offline.
    pub(crate) fn is_offline(&self, dir: &std::path::Path) -> bool {
        let row = (self.volumes.as_ref()).and_then(|facts| volumes::state::row_of(&facts.report, dir));
        row.is_some_and(|row| row.state == crate::plan::volumes::LogDirState::Offline)
    }

    /// Returns the startup that is in progress.
    pub(crate) fn is_starting(&self) -> Option<&WatchedStartup> {
        self.startup.as_ref().filter(|startup| startup.goes_on())
    }

    /// Checks whether the broker has started, and its files are being sampled.
    pub(crate) fn is_live(&self) -> bool {
        self.logs.sample.is_some() && self.is_starting().is_none() && !self.logs.node_kind.is_controller()
    }

    pub fn running(&self) -> Option<&RunningWork> {
        self.work.as_ref().filter(|work| work.runs())
    }

    /// Returns the running scan or job that the operator asked for. The automatic check blocks nothing, so it does not count.
    pub(crate) fn busy(&self) -> Option<&RunningWork> {
        if self.logs.is_check_scanning() { None } else { self.running() }
    }

    /// Checks whether a scan, a job or a request to the cluster is under way, or a job is about to start.
    pub(crate) fn has_requested_work(&self) -> bool {
        self.busy().is_some() || self.logs.check.is_at_gate || self.admin_work.is_some()
    }
}
