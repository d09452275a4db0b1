//! Runs the event loop one message at a time.

use std::path::Path;

use tempfile::TempDir;
use tokio::sync::mpsc::UnboundedReceiver;

use super::facts::NOW;
use crate::check::report::ReportStage;
use crate::dashboard::action::Action;
use crate::dashboard::action::Operation;
use crate::dashboard::event::Event;
use crate::dashboard::kit::view::Theme;
use crate::dashboard::run::workers::message::Message;
use crate::dashboard::run::{Dashboard, DashboardMode, DashboardOptions};
use crate::dashboard::screen::root::{Appearance, Charset};
use crate::dashboard::state::State;
use crate::dashboard::state::world::World;
use crate::dashboard::verdict::HostVerdict;
use crate::demo::DemoTree;
use crate::host::find_candidates;
use crate::ops::{Context, DataOrigin};
use crate::settings::{SettingFlags, Settings};

/// Returns a new folder whose path is as long as `/var/lib/kafka`, so that lines always wrap alike.
pub(super) fn folder() -> TempDir {
    tempfile::Builder::new().prefix("kr").rand_bytes(7).tempdir_in("/tmp").unwrap()
}

pub(super) struct EventLoop {
    pub(super) dashboard: Dashboard,
    messages: UnboundedReceiver<Message>,
    /// Each label that the banner has shown, without repetitions.
    pub(super) labels: Vec<&'static str>,
    pub(super) folder: TempDir,
}

impl EventLoop {
    /// Opens the log dirs of a crashed sole broker, after `change`. Without its configuration, no socket is opened.
    pub(super) fn open(change: impl FnOnce(&Path)) -> Self {
        let folder = folder();
        let tree = crate::demo::write_crashed(folder.path()).unwrap();
        change(folder.path());
        Self::over(folder, tree)
    }

    pub(super) fn over(folder: TempDir, tree: DemoTree) -> Self {
        std::fs::remove_file(tree.config).unwrap();
        let flags = SettingFlags {
            log_dirs: Some(tree.log_dirs),
            kafka_version: Some(tree.kafka_version),
            state_dir: Some(folder.path().join("state")),
            ..SettingFlags::default()
        };
        let context = Context {
            settings: Settings::read(&folder.path().join("none"), std::env::vars_os().take(0), &flags).unwrap(),
            now: tree.now,
            is_now_given: true,
            data_origin: DataOrigin::Demo,
            host_name: "kafka-07".to_owned(),
            mirror: crate::ops::mirror::MirrorSources::default(),
            bootstrap: None,
            command_config: None,
        };
        let (mut dashboard, messages) = Dashboard::new(&mut DashboardOptions {
            candidates: find_candidates(&context).unwrap().candidates,
            context,
            notes: Vec::new(),
            appearance: Appearance { theme: Theme::built_in(false), charset: Charset::Ascii, shows_event_times: false },
            is_remote: false,
            mode: DashboardMode::Host,
        });
        dashboard.state.view.pane = crate::dashboard::action::PaneId::Recovery;
        dashboard.state.now = NOW;
        dashboard.state.setup.zone = jiff::tz::TimeZone::UTC;
        dashboard.start(DashboardMode::Host);
        Self { dashboard, messages, labels: Vec::new(), folder }
    }

    pub(super) fn banner(&self) -> HostVerdict {
        HostVerdict::from_state(&self.dashboard.state)
    }

    pub(super) fn run_until(&mut self, is_done: impl Fn(&World) -> bool) {
        self.run_filtered(|state| is_done(&state.world), |_, _| true);
    }

    /// Handles the messages that `filter` accepts, which may also change them.
    pub(super) fn run_filtered(
        &mut self,
        is_done: impl Fn(&State) -> bool,
        filter: fn(&mut State, &mut Message) -> bool,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        while !is_done(&self.dashboard.state) {
            let limit = std::time::Duration::from_mins(2);
            let message = runtime.block_on(async { tokio::time::timeout(limit, self.messages.recv()).await });
            let mut message = message.unwrap().unwrap();
            if filter(&mut self.dashboard.state, &mut message) {
                self.dashboard.on_message(message);
            }
            self.labels.push(self.banner().label);
            self.labels.dedup();
        }
    }

    /// Also runs the work that the program starts at each tick of its clock.
    pub(super) fn tick_until(&mut self, is_done: impl Fn(&World) -> bool) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let began = std::time::Instant::now();
        let tick = std::time::Duration::from_millis(50);
        while !is_done(&self.dashboard.state.world) {
            assert!(began.elapsed().as_secs() < 120, "{:?}", self.banner());
            match runtime.block_on(async { tokio::time::timeout(tick, self.messages.recv()).await }) {
                Ok(message) => self.dashboard.on_message(message.unwrap()),
                Err(_) => self.dashboard.on_tick(),
            }
        }
    }

    pub(super) fn run_to(&mut self, stage: ReportStage) {
        self.run_until(|world| world.logs.report().is_some_and(|report| report.stage == stage));
    }

    pub(super) fn act(&mut self, operation: Operation) {
        let action = Action::Do(operation);
        let at = self.dashboard.state.now;
        self.dashboard.apply_event(Event::Action { action, at });
    }
}
