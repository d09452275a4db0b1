//! The state of a dashboard session. `update` changes it, and every screen is drawn from it. `World` holds the facts
//! about the host, and `View` holds what the operator has selected and opened.

pub(crate) mod advice;
pub(crate) mod event_clock;
pub(crate) mod lifecycle;
pub(crate) mod logs;
pub(crate) mod notice;
pub(crate) mod sample;
pub(crate) mod session;
pub(crate) mod startup;
pub(crate) mod view;
pub(crate) mod work;
pub(crate) mod world;

use jiff::tz::TimeZone;

use self::lifecycle::LifecyclePhase;
use self::logs::row::PartitionRow;
use self::sample::SampleDetail;
use self::session::Session;
use self::view::View;
use self::world::World;
use crate::check::health::startup::Hazard;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::forms::route::state::ActiveRun;
use crate::plan::AdminAction;
use crate::present::admin::freeing::Freeing;
use crate::present::text;
use crate::terms::Timestamp;

/// Sampled sizes that are older than this many ms show their age.
const LIVE_MS: i64 = 5_000;

/// The settings with which a session starts.
#[derive(Debug, Clone)]
pub struct Setup {
    pub host: String,
    pub zone: TimeZone,
    /// The reason why write mode can never be enabled in this session.
    pub forbidden: Option<String>,
    /// Whether the session starts in write mode.
    pub armed: bool,
    pub now: Timestamp,
    /// Whether the screen shows a host or a recording.
    pub subject: ScreenSource,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScreenSource {
    Host,
    Recording,
}

/// A snapshot that the screen shows while it is frozen.
#[derive(Debug, Clone)]
pub struct Frozen {
    pub world: World,
    pub since: Timestamp,
}

/// Everything that a screen is drawn from.
#[derive(Debug, Clone)]
pub struct State {
    pub setup: Setup,
    /// The current time, as of the last event.
    pub now: Timestamp,
    pub session: Session,
    pub world: World,
    /// The snapshot, while the screen is frozen.
    pub frozen: Option<Box<Frozen>>,
    pub view: View,
}

impl State {
    pub fn new(setup: Setup) -> Self {
        let mut session = Session::new(setup.forbidden.clone());
        if setup.armed && session.arm(setup.now).is_err() {
            session.disarm();
        }
        let mut world = World::default();
        if setup.subject == ScreenSource::Host {
            world.logs.expect_reports();
        }
        Self { now: setup.now, session, world, frozen: None, view: View::default(), setup }
    }

    /// Sorts the rows again where the facts have changed. Call it before each frame.
    pub fn refresh(&mut self) {
        self.refresh_marks();
        let world = self.frozen.as_ref().map_or(&self.world, |frozen| &frozen.world);
        self.view.table.refresh(&world.logs);
        self.view.replicas.refresh(&world.cluster);
        self.view.mirror.refresh(world.mirror.as_ref());
        self.view.segments.refresh(world.retention.as_ref());
        self.view.volumes.refresh(world.volumes.as_deref());
    }

    /// Has `action` run once the current handler returns. A pane or a form thus needs no import of the dispatcher.
    pub(crate) fn follow_with(&mut self, action: Action) {
        self.view.follow_up = Some(action);
    }

    /// Returns the facts on screen: the current ones, or the snapshot while the screen is frozen.
    pub(crate) fn shown(&self) -> &World {
        self.frozen.as_ref().map_or(&self.world, |frozen| &frozen.world)
    }

    /// Returns the space that a live plan has freed so far; `None` before the first measurement.
    pub(crate) fn freeing(&self, hash: &str) -> Option<&Freeing> {
        self.shown().freeing.iter().find(|of| of.hash == hash)
    }

    /// Returns the panes that have a tab. The Mirror pane has one only if there is a sign of a mirror.
    pub(crate) fn tabs(&self) -> Vec<PaneId> {
        let has_mirror = self.view.pane == PaneId::Mirror
            || self.view.mirror.reading
            || self.world.mirror.is_some()
            || self.world.logs.has_mirror_topic;
        let has_tab = |pane: &PaneId| match pane {
            PaneId::Mirror => has_mirror,
            PaneId::KafkaLog => self.has_kafka_log_tab(),
            _ => true,
        };
        PaneId::ALL.into_iter().filter(has_tab).collect()
    }

    /// Checks whether Kafka's log has a tab. A recording has no such log.
    pub(crate) fn has_kafka_log_tab(&self) -> bool {
        self.world.logs.has_check() || self.view.pane == PaneId::KafkaLog
    }

    /// Returns the partition that is open or under the cursor.
    pub(crate) fn selected_log(&self) -> Option<&PartitionRow> {
        let open = self.view.detail.as_ref().map(|detail| detail.log);
        self.shown().logs.row(open.or(self.view.table.selected())?)
    }

    /// Returns the *run*, in which krescue takes all confirmed steps to a serving broker by itself. A run that only
    /// waits to send retention limits does not count.
    pub(crate) fn route_run(&self) -> Option<&ActiveRun> {
        self.view.route.run.as_ref().filter(|active| !active.is_for_limits)
    }

    pub(crate) fn can_start_and_stop(&self) -> bool {
        self.view.has_service && self.session.forbidden().is_none()
    }

    /// Checks whether krescue has set a quota for all producers, and has not lifted it.
    pub(crate) fn has_temporary_quota(&self) -> bool {
        let mut changes = self.world.changes.all.iter().filter(|change| !self.world.is_of_another_cluster(change));
        changes.any(|change| {
            matches!(change.plan.act, AdminAction::ProducerQuota { client_id: None, bytes_per_s: Some(_), .. })
        })
    }

    /// Checks whether the automatic check may be repeated. An open dialog relies on its results, except during a run.
    pub(crate) fn allows_recheck(&self) -> bool {
        self.view.overlays.is_empty() || self.route_run().is_some()
    }

    /// Returns why the broker's current startup must be stopped, such as records that its recovery would delete. A
    /// startup that this dashboard has already stopped does not count.
    pub(crate) fn startup_hazard(&self) -> Option<&Hazard> {
        let world = &self.world;
        let logs = &self.world.logs;
        if !world.is_broker_running() {
            return None;
        }
        let check = logs.startup_check()?;
        if let Some(startup) = world.is_starting() {
            return if logs.loop_watch.is_after_own_stop(startup.seen) {
                check.hazard_at(&startup.report)
            } else {
                None
            };
        }
        let LifecyclePhase::Launching(at) = logs.check.lifecycle?.phase else { return None };
        let has_begun = world.startup.as_ref().is_some_and(|startup| startup.seen >= at);
        if !has_begun && logs.loop_watch.is_after_own_stop(at) { check.hazards.first() } else { None }
    }

    /// Checks whether the broker must be stopped before any repair: it is in a crash loop, or its startup does harm.
    pub(crate) fn must_stop(&self) -> bool {
        self.world.logs.crash_loop().is_some() || self.startup_hazard().is_some()
    }

    /// Returns what the screen needs from the next *sample*, the periodic listing of a running broker's files.
    pub(crate) fn sample_detail(&self) -> SampleDetail {
        let open = match self.view.pane {
            PaneId::Recovery if self.world.is_starting().is_none() => return SampleDetail::CrashCost,
            PaneId::Segments => self.view.segments.open.clone(),
            PaneId::Volumes => {
                self.view.volumes.files.as_ref().map(|listing| (listing.dir.clone(), listing.name.clone()))
            }
            _ => None,
        };
        open.map_or(SampleDetail::Nothing, SampleDetail::Partition)
    }

    /// Returns the age of the sampled sizes, if they are no longer live. It names the log dir if only one is late.
    pub(crate) fn sample_age(&self) -> Option<String> {
        let world = self.shown();
        let now = self.frozen.as_ref().map_or(self.now, |frozen| frozen.since);
        let dirs = &world.logs.sample.as_ref()?.dirs;
        let late = dirs.iter().filter(|dir| now.0.saturating_sub(dir.at.0) > LIVE_MS);
        let oldest = late.clone().min_by_key(|dir| dir.at)?;
        let age = text::span(oldest.at, now)?;
        Some(if dirs.len() > 1 && late.count() == 1 {
            format!("{} is {age} old", world.logs.dir_label(&oldest.files.path))
        } else {
            format!("{age} old")
        })
    }
}
