//! The event loop, which is the only part of the dashboard that does I/O. It waits for keys, messages of threads and
//! ticks, passes them to `update::handle`, performs the returned effects, and draws at most once a frame.
//!
//! An *inspection* opens the broker and lists its log dirs. The *check*, an automatic `krescue preflight`, follows it.
//! A *job* is the separate process that applies a plan.

mod check;
mod effects;
mod messages;
mod refresh;
mod requests;
pub(crate) mod terminal;
mod workers;

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{Instant, sleep_until};

use self::check::AutoCheck;
use self::messages::Inspections;
use self::refresh::{HostPolls, Sampling};
use self::terminal::{Screen, Signals, TerminalInput, has_hung_up, spawn_input};
use self::workers::cluster::ClusterWatch;
use self::workers::kafka_log::KafkaLogWatch;
use self::workers::message::{Message, MessageSender, OpenableStep};
use self::workers::planning::WorkerHandle;
use self::workers::replay::{ReplayClock, spawn_replay};
use self::workers::startup::StartupObserver;
use self::workers::work::{RunningGate, RunningScan, ScanPurpose, WatchedJob};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::LogLineSource;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::panes::replicas;
use crate::dashboard::screen::root::{Appearance, ScreenRoot};
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::{ScreenSource, SessionSetup, State};
use crate::dashboard::update::handle;
use crate::dashboard::verdict::reporting::VerdictLog;
use crate::host::{BrokerCandidate, Host};
use crate::ops::Context;
use crate::ops::clock::now;
use crate::ops::recording::{Recorder, Recording};
use crate::ops::volumes::usage::FailureLog;
use crate::plan::HandOver;
use crate::present::facts::BrokerChoice;
use crate::terms::Timestamp;

/// How often scans and jobs are polled.
const TICK: Duration = Duration::from_millis(100);
/// This long after the last key, a dashboard with nothing to do wakes up only for its clock.
const IDLE_AFTER: Duration = Duration::from_secs(3);
/// The longest time spent on messages before the loop looks at keys and draws again.
const MESSAGE_BUDGET: Duration = Duration::from_millis(20);
/// The minimum time between two frames that no key caused.
const FRAME_INTERVAL: Duration = Duration::from_millis(100);
const REMOTE_FRAME_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct DashboardOptions {
    pub context: Context,
    /// The brokers that were found; several make a chooser.
    pub candidates: Vec<BrokerCandidate>,
    /// What else was found while looking for brokers, a sentence each.
    pub notes: Vec<String>,
    pub appearance: Appearance,
    /// Whether the terminal is remote, so that frames are sent less often.
    pub is_remote: bool,
    pub mode: DashboardMode,
}

#[derive(Debug)]
pub(crate) enum DashboardMode {
    Host,
    /// This host, with the mirror pane in front.
    Mirror,
    /// This host; what is seen goes to a new file too.
    RecordHost(PathBuf),
    Replay {
        recording: Recording,
        /// How many times faster than it happened.
        speed: u32,
    },
}

#[derive(Debug, Clone, Default)]
pub(crate) struct FirstScreen {
    /// The pane in front, if not the usual one.
    pub(crate) pane: Option<PaneId>,
    /// One line that suggests what to try.
    pub(crate) hint: Option<String>,
    /// The line that replaces it once a job has ended.
    pub(crate) hint_after_job: Option<String>,
}

/// Shows the dashboard from `start` until it is left; returns the id of a job that still runs.
pub(crate) fn run(mut opening: DashboardOptions, start: FirstScreen) -> io::Result<Option<String>> {
    workers::log_view::capture_tracing();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut screen = Screen::open()?;
        for note in &opening.notes {
            workers::log_view::log(LogLineSource::Krescue, NoticeLevel::Warn, note);
        }
        let (mut dashboard, messages) = Dashboard::new(&mut opening);
        dashboard.start(opening.mode);
        dashboard.state.view.hint = start.hint;
        dashboard.state.view.hint_after_job = start.hint_after_job;
        dashboard.state.view.is_mouse_off = !dashboard.context.settings.captures_mouse;
        if let Some(pane) = start.pane {
            dashboard.perform_action(Action::ShowPane(pane));
        }
        let result = dashboard.run_loop(&mut screen, messages).await;
        drop(screen);
        // A confirmed plan is applied even if the terminal is gone.
        dashboard.finish_gate();
        if !has_hung_up() {
            result?;
        }
        let job = dashboard.job.take().filter(WatchedJob::is_running);
        Ok(job.map(|job| job.id().to_string()))
    })
}

/// Everything that lives as long as the screen.
struct Dashboard {
    context: Arc<Context>,
    /// The options at launch. `context` changes if the session switches to another state dir or Kafka version.
    first_context: Arc<Context>,
    candidates: Vec<BrokerCandidate>,
    chosen_index: usize,
    /// The open broker, as the newest inspection has read it.
    host: Option<Arc<Host>>,
    inspections: Inspections,
    check: AutoCheck,
    polls: HostPolls,
    sampling: Option<Sampling>,
    verdict_log: VerdictLog,
    /// The scan for which the broker is being inspected.
    requested_scan: Option<ScanPurpose>,
    scan: Option<RunningScan>,
    plan_worker: Option<WorkerHandle>,
    form_worker: Option<WorkerHandle>,
    record_reader: Option<WorkerHandle>,
    /// The worker that reads the keys of a compacted partition.
    key_reader: Option<WorkerHandle>,
    /// What `R` plans after the last plan was refused: the request that removes the cause, such as a cleanup for space.
    step_after_refusal: Option<Box<OpenableStep>>,
    /// The thread that checks a confirmed plan against the disk, and then starts its job.
    gate: Option<RunningGate>,
    job: Option<WatchedJob>,
    startup: Option<StartupObserver>,
    /// Follows the server log while its page is open.
    kafka_log: Option<KafkaLogWatch>,
    recorder: Option<Recorder>,
    replay: Option<ReplayClock>,
    /// Polls the running cluster, once a pane has needed it.
    cluster: Option<ClusterWatch>,
    log_dir_failures: Arc<Mutex<FailureLog>>,
    messages: MessageSender,
    last_frame: Buffer,
    flags: LoopFlags,
    state: State,
    root: ScreenRoot,
    frame_interval: Duration,
    drawn_at: Instant,
    /// Whether the clock on screen shows an earlier second.
    is_clock_due: bool,
    state_polled_at: Instant,
    files_compared_at: Instant,
}

/// What the loop is to do next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "flags that do not depend on each other")]
struct LoopFlags {
    needs_draw: bool,
    /// Do not wait for the next frame, because the operator waits for this one.
    draws_at_once: bool,
    /// A question has appeared, and keys that were typed before must not answer it.
    discards_input: bool,
    quit: bool,
}

enum WakeReason {
    Input(Option<TerminalInput>),
    Message(Option<Box<Message>>),
    Tick,
    Frame,
    Resize,
    Terminate,
}

impl Dashboard {
    fn new(opening: &mut DashboardOptions) -> (Self, UnboundedReceiver<Message>) {
        let (sender, receiver) = unbounded_channel();
        let messages = MessageSender(sender);
        let hangs = messages.clone();
        crate::disk::report_hangs_to(move |text| {
            tracing::warn!(target: "engine", "{text}");
            hangs.notify(NoticeLevel::Warn, text);
        });
        let (replay, read_only_reason) = match &opening.mode {
            DashboardMode::Replay { recording, speed } => {
                let first = recording.facts.first().map_or(recording.header.at, |fact| fact.at);
                (Some(ReplayClock::new(first, *speed)), Some("this is a recording".to_owned()))
            }
            DashboardMode::Host | DashboardMode::Mirror | DashboardMode::RecordHost(_) => {
                (None, opening.context.read_only_reason())
            }
        };
        let setup = SessionSetup {
            source: if replay.is_some() { ScreenSource::Recording } else { ScreenSource::Host },
            host_name: opening.context.host_name.clone(),
            zone: jiff::tz::TimeZone::system(),
            starts_in_write_mode: opening.context.settings.allow_write.value && read_only_reason.is_none(),
            read_only_reason,
            now: replay.as_ref().map_or_else(now, ReplayClock::now),
        };
        let mut state = State::new(setup);
        state.view.hand_over = HandOver::Clean;
        let dashboard = Self {
            context: Arc::new(opening.context.clone()),
            first_context: Arc::new(opening.context.clone()),
            candidates: std::mem::take(&mut opening.candidates),
            chosen_index: 0,
            host: None,
            inspections: Inspections::default(),
            check: AutoCheck::default(),
            polls: HostPolls::default(),
            sampling: None,
            verdict_log: VerdictLog::default(),
            requested_scan: None,
            scan: None,
            plan_worker: None,
            form_worker: None,
            record_reader: None,
            key_reader: None,
            step_after_refusal: None,
            gate: None,
            job: None,
            startup: None,
            kafka_log: None,
            recorder: None,
            replay,
            cluster: None,
            log_dir_failures: Arc::default(),
            messages,
            last_frame: Buffer::empty(Rect::ZERO),
            flags: LoopFlags::default(),
            state,
            root: ScreenRoot::new(opening.appearance.clone()),
            frame_interval: if opening.is_remote { REMOTE_FRAME_INTERVAL } else { FRAME_INTERVAL },
            drawn_at: Instant::now(),
            is_clock_due: false,
            state_polled_at: Instant::now(),
            files_compared_at: Instant::now(),
        };
        (dashboard, receiver)
    }

    /// Shows the first pane, and then opens a broker, offers the choice of one, or begins the replay.
    fn start(&mut self, show: DashboardMode) {
        let has_mirror_sources = !self.context.mirror.is_empty();
        if has_mirror_sources || matches!(show, DashboardMode::Mirror) {
            self.apply_event(Event::Action { action: Action::ShowPane(PaneId::Mirror), at: now() });
        }
        // Without named sources, the mirror is read from this broker's own log dirs when the operator asks.
        if has_mirror_sources {
            self.apply_event(Event::Action { action: Action::Refresh, at: now() });
        }
        match show {
            DashboardMode::Host | DashboardMode::Mirror => {}
            DashboardMode::RecordHost(file) => self.toggle_recording(Some(file), Vec::new()),
            DashboardMode::Replay { recording, .. } => return self.start_replay(recording),
        }
        // The path of a container's configuration means nothing to the operator who chooses.
        let has_several = self.candidates.len() > 1;
        let container = |candidate: &BrokerCandidate| if has_several { candidate.container_name() } else { None };
        let choice = |candidate: &BrokerCandidate| BrokerChoice {
            label: container(candidate).map_or_else(|| candidate.label(), |name| format!("container {name}")),
            source: candidate.found_by.clone(),
            log_dirs: candidate.broker.log_dirs.value.clone(),
        };
        let choices = self.candidates.iter().map(choice).collect();
        self.apply_event(Event::BrokersFound(choices));
    }

    /// Begins to show a recording, on the pane that it is about.
    fn start_replay(&mut self, recording: Recording) {
        let Some(clock) = self.replay.clone() else {
            return;
        };
        if let Some(text) = recording.skipped_note() {
            self.notify(NoticeLevel::Warn, text);
        }
        if recording.is_of_a_cluster() {
            self.perform_action(Action::ShowPane(PaneId::Replicas));
        }
        spawn_replay(recording.facts, clock, &self.messages);
    }

    fn perform_action(&mut self, action: Action) {
        self.apply_event(Event::Action { action, at: self.now() });
    }

    fn chosen_candidate(&self) -> Option<&BrokerCandidate> {
        self.candidates.get(self.chosen_index)
    }

    fn apply_event(&mut self, event: Event) {
        // The clock causes a frame each second, which is soon enough for the result of a poll.
        let is_poll = matches!(
            event,
            Event::BrokerUnchanged(_)
                | Event::ClusterSampled(_)
                | Event::ClusterLost { .. }
                | Event::ControllerSampled(_)
        );
        self.flags.needs_draw |= !is_poll || self.replay.is_some();
        self.record_event(&event);
        for effect in handle(&mut self.state, event) {
            self.run_effect(effect);
        }
        if let Some(cluster) = &self.cluster {
            cluster.include_other_brokers(replicas::scope::shows_other_brokers(&self.state));
        }
    }

    /// Runs the loop until the dashboard quits. A key is drawn at once, and anything else waits for the next frame.
    async fn run_loop(&mut self, screen: &mut Screen, mut messages: UnboundedReceiver<Message>) -> io::Result<()> {
        let mut input = spawn_input()?;
        let mut signals = Signals::new()?;
        let mut ticked_at = Instant::now();
        let mut typed_at = Instant::now();
        let mut next_second = ticked_at;
        self.draw(screen)?;
        while !self.flags.quit {
            let next_frame = self.drawn_at + self.frame_interval;
            let is_idle = typed_at.elapsed() >= IDLE_AFTER && self.has_nothing_to_poll();
            let tick = if is_idle { next_second } else { ticked_at + TICK };
            let wake = tokio::select! {
                biased;
                wake = signals.recv() => wake,
                event = input.recv() => WakeReason::Input(event),
                () = sleep_until(tick) => WakeReason::Tick,
                event = messages.recv() => WakeReason::Message(event.map(Box::new)),
                () = sleep_until(next_frame), if self.flags.needs_draw => WakeReason::Frame,
            };
            match wake {
                WakeReason::Terminate | WakeReason::Input(None) => self.flags.quit = true,
                WakeReason::Input(Some(event)) => {
                    self.on_input(&event);
                    self.flags.draws_at_once = true;
                    typed_at = Instant::now();
                }
                WakeReason::Message(Some(message)) => self.on_message(*message),
                WakeReason::Resize => self.flags.needs_draw = true,
                WakeReason::Message(None) | WakeReason::Frame => {}
                WakeReason::Tick => {
                    ticked_at = Instant::now();
                    next_second =
                        ticked_at + Duration::from_millis(1000 - self.now().0.rem_euclid(1000).unsigned_abs());
                    self.on_tick();
                }
            }
            self.handle_queued(&mut input, &mut messages);
            let at_once = std::mem::take(&mut self.flags.draws_at_once);
            if self.flags.needs_draw && (at_once || Instant::now() >= next_frame) {
                self.draw(screen)?;
            }
        }
        Ok(())
    }

    /// Checks whether the dashboard only watches a running broker, and awaits no worker's result.
    fn has_nothing_to_poll(&self) -> bool {
        let is_watching = self.state.world.is_broker_sampled()
            && self.state.view.overlays.is_empty()
            && self.state.active_run().is_none();
        is_watching && self.is_idle() && !self.check.is_pending() && !self.is_sampling()
    }

    /// Handles the input and the messages that are waiting, so that a burst causes one frame.
    fn handle_queued(
        &mut self,
        input: &mut UnboundedReceiver<TerminalInput>,
        messages: &mut UnboundedReceiver<Message>,
    ) {
        let deadline = Instant::now() + MESSAGE_BUDGET;
        loop {
            while let Ok(event) = input.try_recv() {
                let is_discarded =
                    self.flags.discards_input && matches!(event, TerminalInput::Key(_) | TerminalInput::Mouse(_));
                if !is_discarded {
                    self.on_input(&event);
                }
            }
            self.flags.discards_input = false;
            while Instant::now() < deadline
                && let Ok(message) = messages.try_recv()
            {
                self.on_message(message);
            }
            if !self.flags.discards_input {
                break;
            }
        }
    }

    fn on_input(&mut self, input: &TerminalInput) {
        match input {
            TerminalInput::Key(key) => self.perform_action(self.root.on_key(&self.state, *key)),
            TerminalInput::Mouse(mouse) => {
                if let Some(event) = self.root.on_mouse(&self.state, *mouse, self.now()) {
                    self.apply_event(event);
                }
            }
            TerminalInput::Resized => self.flags.needs_draw = true,
            // A job continues without its terminal.
            TerminalInput::Gone => self.flags.quit = true,
        }
    }

    /// Returns the time: that of the recording, if one is shown.
    fn now(&self) -> Timestamp {
        self.replay.as_ref().map_or_else(now, ReplayClock::now)
    }

    /// Runs all periodic polls, advances the clock, and decides whether the tick needs a new frame.
    fn on_tick(&mut self) {
        if self.gate.as_ref().is_some_and(|gate| gate.thread.is_finished()) {
            self.finish_gate();
        }
        self.poll_broker_state();
        self.poll_rules();
        self.poll_diagnosis();
        self.poll_active_changes();
        self.poll_sampling();
        workers::log_view::flush();
        self.poll_scan();
        for event in self.job.as_mut().map_or_default(WatchedJob::poll) {
            self.apply_event(event);
        }
        self.start_due_check();
        self.recheck_on_space_change();
        self.recheck_running_broker_if_due();
        self.recheck_on_cluster_change();
        // The clock shows seconds, so a tick within one needs no frame, although `update` asks for one.
        let time = self.now();
        let needed_frame = self.flags.needs_draw;
        let is_new_second = time.0 / 1000 != self.state.now.0 / 1000;
        self.apply_event(Event::Tick(time));
        let has_prompt = self.state.view.top_overlay().is_some_and(Overlay::has_prompt);
        self.is_clock_due |= is_new_second;
        // A sample that is under way causes a frame in a moment, which then shows the new second too.
        let waits_for_sample = is_new_second && self.is_sampling();
        self.flags.needs_draw = needed_frame || has_prompt || self.is_clock_due && !waits_for_sample;
    }

    fn draw(&mut self, screen: &mut Screen) -> io::Result<()> {
        // Log lines carry the system's time, which differs from that of a demo or a replay.
        let wall = Timestamp(jiff::Timestamp::now().as_millisecond());
        let on_screen = self.now();
        self.state.view.event_clock.observe(wall, on_screen);
        self.state.refresh_tables();
        if let Some(line) = self.verdict_log.log_current_verdict(&mut self.state) {
            self.run_effect(line);
        }
        workers::log_view::flush();
        let root = &mut self.root;
        let state = &self.state;
        let drawn = &mut self.last_frame;
        screen.use_mouse(!state.view.is_mouse_off)?;
        screen.terminal().draw(|frame| {
            let area = frame.area();
            root.render(state, area, frame.buffer_mut());
            drawn.area = area;
            drawn.content.clone_from(&frame.buffer_mut().content);
        })?;
        self.flags.needs_draw = false;
        self.is_clock_due = false;
        self.drawn_at = Instant::now();
        Ok(())
    }
}

/// A scan ends with its screen.
impl Drop for Dashboard {
    fn drop(&mut self) {
        if let Some(scan) = &self.scan {
            scan.cancel();
        }
        self.shut_down_check();
    }
}

#[cfg(test)]
#[path = "../../../tests/dashboard/mod.rs"]
mod tests;
