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
use crate::check::health::startup::StartupHazard;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::forms::route::state::ActiveRun;
use crate::plan::AdminAction;
use crate::present::admin::freeing::Freeing;
use crate::present::text;
use crate::terms::Timestamp;

/// Sampled sizes that are older than this many ms show their age.
const FRESH_SAMPLE_MS: i64 = 5_000;

/// The settings with which a session starts.
#[derive(Debug, Clone)]
pub struct SessionSetup {
    pub host_name: String,
    pub zone: TimeZone,
    /// If this is set, write mode can never be enabled in this session.
    pub read_only_reason: Option<String>,
    pub starts_in_write_mode: bool,
    pub now: Timestamp,
    pub source: ScreenSource,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScreenSource {
    Host,
    Recording,
}

/// A snapshot that the screen shows while it is frozen.
#[derive(Debug, Clone)]
pub struct FrozenScreen {
    pub world: World,
    pub since: Timestamp,
}

/// Everything that a screen is drawn from.
#[derive(Debug, Clone)]
pub struct State {
    pub setup: SessionSetup,
    /// The current time, as of the last event.
    pub now: Timestamp,
    pub session: Session,
    pub world: World,
    pub frozen: Option<Box<FrozenScreen>>,
    pub view: View,
}

impl State {
    pub fn new(setup: SessionSetup) -> Self {
        let mut session = Session::new(setup.read_only_reason.clone());
        if setup.starts_in_write_mode && session.enable_writes(setup.now).is_err() {
            session.disable_writes();
        }
        let mut world = World::default();
        if setup.source == ScreenSource::Host {
            // On a real host, the verdict comes from the automatic preflight check. A recording runs no check.
            world.logs.expect_reports();
        }
        Self { now: setup.now, session, world, frozen: None, view: View::default(), setup }
    }

    /// Sorts the rows again where the facts have changed. Call it before each frame.
    pub fn refresh_tables(&mut self) {
        self.refresh_segment_marks();
        let world = self.frozen.as_ref().map_or(&self.world, |frozen| &frozen.world);
        self.view.recovery_table.refresh(&world.logs);
        self.view.replicas.refresh(&world.cluster);
        self.view.mirror.refresh(world.mirror.as_ref());
        self.view.segments.refresh(world.retention.as_ref());
        self.view.volumes.refresh(world.volumes.as_deref());
    }

    /// Queues `action` until the current handler returns, so that a pane or a form need not import the dispatcher.
    pub(crate) fn queue_action(&mut self, action: Action) {
        self.view.queued_action = Some(action);
    }

    /// Returns the facts on screen: the current ones, or the snapshot while the screen is frozen.
    pub(crate) fn world_on_screen(&self) -> &World {
        self.frozen.as_ref().map_or(&self.world, |frozen| &frozen.world)
    }

    /// Returns the space that a plan for the running cluster has freed so far; `None` before the first measurement.
    pub(crate) fn freed_space_of(&self, hash: &str) -> Option<&Freeing> {
        self.world_on_screen().freed_space.iter().find(|freeing| freeing.hash == hash)
    }

    /// Returns the panes that have a tab. The Mirror pane has one only if there is a sign of a mirror.
    pub(crate) fn tabs(&self) -> Vec<PaneId> {
        let has_mirror = self.view.pane == PaneId::Mirror
            || self.view.mirror.is_reading
            || self.world.mirror.is_some()
            || self.world.logs.has_mirror_topic;
        let has_tab = |pane: &PaneId| match pane {
            PaneId::Mirror => has_mirror,
            PaneId::KafkaLog => self.has_kafka_log_tab(),
            _ => true,
        };
        PaneId::ALL.into_iter().filter(has_tab).collect()
    }

    /// Checks whether the server log has a tab. A recording, for which `has_check` is false, has no such log.
    pub(crate) fn has_kafka_log_tab(&self) -> bool {
        self.world.logs.has_check() || self.view.pane == PaneId::KafkaLog
    }

    /// Returns the partition that is open or under the cursor.
    pub(crate) fn selected_partition_row(&self) -> Option<&PartitionRow> {
        let open = self.view.partition_detail.as_ref().map(|detail| detail.row_id);
        self.world_on_screen().logs.row(open.or(self.view.recovery_table.selected_partition())?)
    }

    /// Returns the *run*, in which krescue takes all confirmed steps to a serving broker by itself. A run that only
    /// waits to send retention limits does not count.
    pub(crate) fn active_run(&self) -> Option<&ActiveRun> {
        self.view.route.run.as_ref().filter(|active| !active.only_sets_limits)
    }

    pub(crate) fn can_start_and_stop(&self) -> bool {
        self.view.can_control_service && self.session.read_only_reason().is_none()
    }

    /// Checks whether krescue has set a quota for all producers, and has not lifted it.
    pub(crate) fn has_temporary_quota(&self) -> bool {
        let mut changes =
            self.world.active_changes.all.iter().filter(|change| !self.world.is_of_another_cluster(change));
        changes.any(|change| {
            matches!(change.plan.act, AdminAction::ProducerQuota { client_id: None, bytes_per_s: Some(_), .. })
        })
    }

    /// Checks whether the automatic preflight may run again. An open dialog relies on its results, except during a run.
    pub(crate) fn allows_recheck(&self) -> bool {
        self.view.overlays.is_empty() || self.active_run().is_some()
    }

    /// Returns why the broker's current startup must be stopped, such as records that its recovery would delete. A
    /// startup from before this dashboard last stopped the broker (its *own stop*) is over, and does not count.
    pub(crate) fn startup_hazard(&self) -> Option<&StartupHazard> {
        let world = &self.world;
        let logs = &self.world.logs;
        if !world.is_broker_running() {
            return None;
        }
        let check = logs.startup_check()?;
        if let Some(startup) = world.startup_in_progress() {
            let is_already_stopped = !logs.loop_watch.is_after_own_stop(startup.first_seen_at);
            return if is_already_stopped { None } else { check.preventable_hazard(&startup.report) };
        }
        // No startup is in progress. One is about to begin if the JVM was launched after the last one was seen.
        let LifecyclePhase::Launching(launched_at) = logs.check.lifecycle?.phase else { return None };
        let has_begun = world.startup.as_ref().is_some_and(|startup| startup.first_seen_at >= launched_at);
        if !has_begun && logs.loop_watch.is_after_own_stop(launched_at) { check.hazards.first() } else { None }
    }

    /// Checks whether the broker must be stopped before any repair: it is in a crash loop, or its startup does harm.
    pub(crate) fn must_stop_broker(&self) -> bool {
        self.world.logs.crash_loop().is_some() || self.startup_hazard().is_some()
    }

    /// Returns what the screen needs from the next *sample*, the periodic listing of a running broker's files.
    /// `CrashCost` is what Kafka would have to recover if the broker crashed now.
    pub(crate) fn needed_sample_detail(&self) -> SampleDetail {
        let open_partition = match self.view.pane {
            PaneId::Recovery if self.world.startup_in_progress().is_none() => return SampleDetail::CrashCost,
            PaneId::Segments => self.view.segments.open_partition.clone(),
            PaneId::Volumes => self
                .view
                .volumes
                .partition_files
                .as_ref()
                .map(|listing| (listing.log_dir.clone(), listing.dir_name.clone())),
            _ => None,
        };
        open_partition.map_or(SampleDetail::Nothing, SampleDetail::Partition)
    }

    /// Returns the age of the sampled sizes, if they are no longer fresh. It names the log dir if only one is late.
    pub(crate) fn sample_age_text(&self) -> Option<String> {
        let world = self.world_on_screen();
        let now = self.frozen.as_ref().map_or(self.now, |frozen| frozen.since);
        let dirs = &world.logs.sample.as_ref()?.dirs;
        let late = dirs.iter().filter(|dir| now.0.saturating_sub(dir.at.0) > FRESH_SAMPLE_MS);
        let oldest = late.clone().min_by_key(|dir| dir.at)?;
        let age = text::span(oldest.at, now)?;
        Some(if dirs.len() > 1 && late.count() == 1 {
            format!("{} is {age} old", world.logs.dir_label(&oldest.files.path))
        } else {
            format!("{age} old")
        })
    }
}
