//! The facts about the host and the cluster, as the threads have last reported them. A plan's *hand-over* is what it
//! writes for Kafka's next startup: nothing, new recovery points (`Verify`), or also a clean shutdown marker (`Clean`).

use std::path::PathBuf;
use std::sync::Arc;

use super::logs::Logs;
use super::startup::WatchedStartup;
use super::work::RunningWork;
use crate::check::health::facts::ClusterHealth;
use crate::dashboard::forms::plan::state::{ActiveChanges, RestorableChange};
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

/// The newest plan for this broker's files, which the plan dialog shows.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct CurrentPlan {
    pub plan: Arc<RecoveryPlan>,
    pub summary: PlanSummary,
    pub hash: String,
    /// The request that is repeated with another hand-over or Kafka version, unless a form has submitted the plan.
    pub request: Request,
    pub made_at: Timestamp,
    /// A plan that is not stored cannot be applied.
    pub why_not_stored: Option<String>,
    /// Whether a process used the log dirs during the scan. Such a plan cannot be applied.
    pub were_dirs_in_use: bool,
    /// A plan cannot be applied twice.
    pub is_applied: bool,
}

impl CurrentPlan {
    /// Returns a stored plan that was made while no process used the log dirs.
    pub(crate) fn new(plan: Arc<RecoveryPlan>, hash: String, request: Request, made_at: Timestamp) -> Self {
        let summary = PlanSummary::of(&plan);
        Self { plan, summary, hash, request, made_at, why_not_stored: None, were_dirs_in_use: false, is_applied: false }
    }

    /// Returns a plan that is applied without a dialog of its own.
    pub(crate) fn already_applied(plan: Arc<RecoveryPlan>, hash: String, at: Timestamp) -> Self {
        let request = plan.undoes.clone().map_or_else(|| Request::recovery(plan.hand_over), Request::Undo);
        Self { is_applied: true, ..Self::new(plan, hash, request, at) }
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

/// The result of a *job*, the process that applies a plan. It is kept until the session ends.
#[derive(Debug, Clone, PartialEq)]
pub struct FinishedJob {
    pub job: String,
    pub outcome: JobOutcome,
    /// The totals of the job's plan; `None` for a job of another session.
    pub summary: Option<PlanSummary>,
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
    pub plan_kind: Option<PlanKind>,
    pub undoes: Option<String>,
    pub noticed_at: Timestamp,
}

#[derive(Debug, Clone, Default)]
pub struct World {
    /// The brokers that were found on this host. `broker` is the one that is open.
    pub found_brokers: Vec<BrokerChoice>,
    pub broker: Option<BrokerFacts>,
    pub logs: Logs,
    pub listed_at: Option<Timestamp>,
    pub list_error: Option<String>,
    pub plan: Option<CurrentPlan>,
    /// The scan or job that runs or ran last.
    pub work: Option<RunningWork>,
    pub finished_job: Option<FinishedJob>,
    /// The job that was killed before this session, if nothing newer ran on these log dirs.
    pub killed_job: Option<KilledJob>,
    pub retention: Option<Arc<RetentionFacts>>,
    pub volumes: Option<Arc<VolumesFacts>>,
    /// The startup that is being watched, or the last one.
    pub startup: Option<WatchedStartup>,
    /// The startup history, as read when the broker was last found stopped.
    pub past_startups: Option<StartupHistory>,
    pub cluster: ClusterView,
    /// The text that describes the request to the cluster, until it is answered.
    pub pending_admin_request: Option<String>,
    /// The changes that krescue has made to the cluster's settings, and that are still in effect.
    pub(crate) active_changes: ActiveChanges,
    /// The space freed by each change of this session that makes Kafka delete segments, oldest first.
    pub freed_space: Vec<Freeing>,
    /// The state of MirrorMaker 2; `None` until the first read ends.
    pub mirror: Option<MirrorRead>,
    /// The mean rate of the last scan, from which the duration of a startup is estimated.
    pub scan_bytes_per_s: Option<u64>,
    /// The totals of the newest sample of the cluster. They are kept because the verdict reads them in every frame.
    pub health: ClusterHealth,
}

impl World {
    /// Checks whether a change that can be restored was made to another cluster than the open broker's. A failover
    /// always changes another cluster, so it does not count: it is recognized by having no `restore_request`.
    pub(crate) fn is_of_another_cluster(&self, change: &RestorableChange) -> bool {
        let cluster_id = self.broker.as_ref().and_then(|broker| broker.cluster_id.as_deref());
        change.plan.restore_request().is_some() && change.plan.is_for_other_cluster(cluster_id)
    }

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
    pub(crate) fn may_broker_be_running(&self) -> bool {
        self.broker.is_some() && !self.is_broker_down()
    }

    pub(crate) fn is_dir_offline(&self, dir: &std::path::Path) -> bool {
        let row = self.volumes.as_ref().and_then(|facts| volumes::state::report_row_of(&facts.report, dir));
        row.is_some_and(|row| row.state == crate::plan::volumes::LogDirState::Offline)
    }

    pub(crate) fn startup_in_progress(&self) -> Option<&WatchedStartup> {
        self.startup.as_ref().filter(|startup| startup.is_in_progress())
    }

    /// Checks whether the broker has started, and its files are being sampled.
    pub(crate) fn is_broker_sampled(&self) -> bool {
        self.logs.sample.is_some() && self.startup_in_progress().is_none() && !self.logs.node_kind.is_controller()
    }

    pub fn running_work(&self) -> Option<&RunningWork> {
        self.work.as_ref().filter(|work| work.is_running())
    }

    /// Returns the running scan or job that the operator asked for. The scan of the automatic preflight does not count.
    pub(crate) fn requested_work(&self) -> Option<&RunningWork> {
        if self.logs.is_check_scanning() { None } else { self.running_work() }
    }

    /// Checks whether a scan, a job or a request to the cluster is under way, or a confirmed plan is being compared
    /// with the disk just before its job starts (`is_at_gate`).
    pub(crate) fn is_busy(&self) -> bool {
        self.requested_work().is_some() || self.logs.check.is_at_gate || self.pending_admin_request.is_some()
    }
}
