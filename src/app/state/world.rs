//! The dashboard's [`State`], and the facts about the host and the cluster in it.

use std::path::PathBuf;
use std::sync::Arc;

use jiff::tz::TimeZone;

use crate::app::action::PaneId;
use crate::app::effect::PlanRequest;
use crate::app::session::Session;
use crate::app::verdict::ClusterHealth;
use crate::engine::JobOutcome;
use crate::observe::History;
use crate::plan::{HandOver, PartitionPlan, PlanKind, RecoveryPlan};
use crate::present::confirm::PlanSummary;
use crate::present::facts::{BrokerChoice, BrokerFacts, Presence};
use crate::present::offline::has_work;
use crate::terms::Timestamp;

use super::boot::Boot;
use super::live::{LiveWork, TemporaryChange};
use super::logs::{LogRow, Logs};
use super::replicas::ClusterView;
use super::segments::RetentionFacts;
use super::view::View;
use super::work::Work;
use crate::present::admin::freeing::Freeing;
use crate::present::mirror::MirrorRead;
use crate::present::volumes::VolumesFacts;

/// The settings with which a session starts.
#[derive(Debug, Clone)]
pub struct Setup {
    /// The host's name.
    pub host: String,
    /// The time zone that times are shown in.
    pub zone: TimeZone,
    /// The reason why write mode can never be enabled in this session.
    pub forbidden: Option<String>,
    /// Whether the session starts in write mode.
    pub armed: bool,
    /// The time at which the session starts.
    pub now: Timestamp,
    /// Whether the screen shows a host or a recording.
    pub subject: Subject,
}

/// The source of the facts on screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    /// The screen shows the current state of a host.
    Host,
    /// The screen replays a recording.
    Recording,
}

/// A plan that was made and stored.
#[derive(Debug, Clone)]
pub struct ShownPlan {
    /// The plan.
    pub plan: Arc<RecoveryPlan>,
    /// The totals of the plan.
    pub sum: PlanSummary,
    /// The hash that identifies the plan.
    pub hash: String,
    /// The request that the plan answers.
    pub request: PlanRequest,
    /// When it was made.
    pub made: Timestamp,
    /// Why the plan is not stored, so that it cannot be applied.
    pub unstored: Option<String>,
    /// Whether a process used the log dirs during the scan. Such a plan cannot be applied.
    pub beside: BrokerActivity,
    /// Whether the plan was applied. It cannot be applied twice.
    pub applied: bool,
}

/// Whether a running broker used the log dirs while they were read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BrokerActivity {
    /// No process used the log dirs.
    Nobody,
    /// A broker used the log dirs, or may have.
    LiveBroker,
}

impl ShownPlan {
    /// Checks whether applying the plan would change nothing.
    pub fn changes_nothing(&self) -> bool {
        !has_work(&self.plan)
    }

    /// Returns a label for the status of the plan.
    pub fn fate(&self) -> &'static str {
        match self.applied {
            true => "applied",
            false if self.beside == BrokerActivity::LiveBroker => "read while the broker is running",
            false if self.changes_nothing() => "nothing to do",
            false => "not applied",
        }
    }
}

/// A job that has ended. It is kept until the session ends.
#[derive(Debug, Clone, PartialEq)]
pub struct FinishedJob {
    /// The id of the job.
    pub job: String,
    /// How the job ended.
    pub outcome: JobOutcome,
    /// The totals of the job's plan; `None` for a job of another session.
    pub did: Option<PlanSummary>,
    /// The state in which the job left the log dirs for the next startup.
    pub hand_over: Option<HandOver>,
    /// The quarantine dir that holds the removed bytes.
    pub quarantine: Option<PathBuf>,
    /// When the job ended.
    pub at: Timestamp,
}

/// A job whose process ended without reporting an outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KilledJob {
    /// The id of the job.
    pub job: String,
    /// The kind of the job's plan; `None` if the plan is no longer stored.
    pub act: Option<PlanKind>,
    /// The hash of its plan.
    pub plan: String,
    /// The hash of the plan that the job was undoing.
    pub undoes: Option<String>,
    /// When krescue noticed that the process was gone.
    pub at: Timestamp,
}

/// The facts about the host and the cluster.
#[derive(Debug, Clone, Default)]
pub struct World {
    /// The brokers that were found.
    pub choices: Vec<BrokerChoice>,
    /// The broker that the dashboard shows.
    pub broker: Option<BrokerFacts>,
    /// The broker's log dirs and partitions.
    pub logs: Logs,
    /// When the log dirs were last listed.
    pub listed: Option<Timestamp>,
    /// The error if the last listing failed.
    pub list_error: Option<String>,
    /// The newest plan.
    pub plan: Option<ShownPlan>,
    /// The scan or job that runs or ran last.
    pub work: Option<Work>,
    /// The job that ended last.
    pub ended: Option<FinishedJob>,
    /// The job that was killed before this session, if nothing newer ran on these log dirs.
    pub killed: Option<KilledJob>,
    /// The facts for the Segments pane.
    pub retention: Option<Arc<RetentionFacts>>,
    /// The volumes that hold the log dirs.
    pub volumes: Option<Arc<VolumesFacts>>,
    /// The startup that is being watched, or the last one.
    pub boot: Option<Boot>,
    /// The startup history, as read when the broker was last found stopped.
    pub past_boots: Option<History>,
    /// The running cluster.
    pub cluster: ClusterView,
    /// The request to the cluster that is in progress.
    pub live_work: Option<LiveWork>,
    /// The temporary changes to the cluster that are not restored yet, oldest first.
    pub in_force: Vec<TemporaryChange>,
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
        let cluster_id = self.broker.as_ref().and_then(|it| it.cluster_id.as_deref());
        change.plan.restore_request().is_some() && change.plan.is_for_another(cluster_id)
    }

    /// Returns the startup history if the broker is stopped and a startup has failed.
    pub fn failed_boots(&self) -> Option<&History> {
        let history = self.past_boots.as_ref()?;
        let supervision = &history.supervision;
        let restarts = supervision.unit.as_ref().and_then(|unit| unit.restarts);
        let tells = !history.failed.is_empty() || !supervision.kills.is_empty() || restarts > Some(0);
        (tells && matches!(self.presence(), Some(Presence::Down))).then_some(history)
    }

    /// Returns whether the broker runs, as far as that is known.
    pub fn presence(&self) -> Option<&Presence> {
        self.broker.as_ref().map(|broker| &broker.presence)
    }

    /// Checks whether the running broker has taken a log dir offline.
    pub(crate) fn is_offline(&self, dir: &std::path::Path) -> bool {
        let row = (self.volumes.as_ref()).and_then(|it| super::row_of(&it.report, dir));
        row.is_some_and(|it| it.state == crate::plan::volumes::DirState::Offline)
    }

    /// Returns the newest plan of a partition.
    pub fn planned(&self, row: &LogRow) -> Option<&PartitionPlan> {
        self.logs.planned(row)
    }

    /// Returns the startup that is in progress.
    pub fn booting(&self) -> Option<&Boot> {
        self.boot.as_ref().filter(|boot| boot.goes_on())
    }

    /// Returns the work if it still runs.
    pub fn running(&self) -> Option<&Work> {
        self.work.as_ref().filter(|work| work.runs())
    }

    /// Returns the running scan or job that the operator asked for. The automatic check blocks nothing, so it does not count.
    pub(crate) fn busy(&self) -> Option<&Work> {
        self.running().filter(|_| !self.logs.is_check_scanning())
    }
}

/// A snapshot that the screen shows while it is frozen.
#[derive(Debug, Clone)]
pub struct Frozen {
    /// The facts at the time of the freeze.
    pub world: World,
    /// When it was frozen.
    pub since: Timestamp,
}

/// Everything that a screen is drawn from.
#[derive(Debug, Clone)]
pub struct State {
    /// The settings with which the session started.
    pub setup: Setup,
    /// The current time, as of the last event.
    pub now: Timestamp,
    /// The write mode of the session.
    pub session: Session,
    /// The current facts.
    pub world: World,
    /// The snapshot, while the screen is frozen.
    pub frozen: Option<Box<Frozen>>,
    /// What the user has selected, opened and filtered.
    pub view: View,
}

impl State {
    /// Returns the state of a new session, which has no facts yet.
    pub fn new(setup: Setup) -> Self {
        let mut session = Session::new(setup.forbidden.clone());
        if setup.armed && session.arm(setup.now).is_err() {
            session.disarm();
        }
        Self { now: setup.now, session, world: World::default(), frozen: None, view: View::default(), setup }
    }

    /// Sorts the rows again where the facts have changed. Call it before each frame.
    pub fn refresh(&mut self) {
        let world = match &self.frozen {
            Some(frozen) => &frozen.world,
            None => &self.world,
        };
        self.view.table.refresh(&world.logs);
        self.view.replicas.refresh(&world.cluster);
        self.view.mirror.refresh(world.mirror.as_ref());
        let retention = self.shown().retention.clone();
        self.view.segments.refresh(retention.as_ref());
        self.view.volumes.set_retention(retention.as_ref());
        let volumes = self.shown().volumes.clone();
        self.view.volumes.refresh(volumes.as_deref());
    }

    /// Returns the facts on screen: the current ones, or the snapshot while the screen is frozen.
    pub fn shown(&self) -> &World {
        self.frozen.as_ref().map_or(&self.world, |frozen| &frozen.world)
    }

    /// Returns the space that a live plan has freed so far; `None` before the first measurement.
    pub fn freeing(&self, hash: &str) -> Option<&Freeing> {
        self.shown().freeing.iter().find(|of| of.hash == hash)
    }

    /// Returns the panes that have a tab. The Mirror pane has one only if there is a sign of a mirror.
    pub(crate) fn tabs(&self) -> Vec<PaneId> {
        let has_mirror = self.view.pane == PaneId::Mirror
            || self.view.mirror.reading
            || self.world.mirror.is_some()
            || self.world.logs.has_mirror_topic();
        let all = PaneId::ALL.into_iter();
        all.filter(|it| *it != PaneId::Mirror || has_mirror).collect()
    }

    /// Returns the partition that is open or under the cursor.
    pub fn selected_log(&self) -> Option<&LogRow> {
        let open = self.view.detail.as_ref().map(|detail| detail.log);
        self.shown().logs.row(open.or(self.view.table.selected())?)
    }
}
