//! The event loop, which is the only part of the dashboard that does I/O. It waits for keys, messages of threads and
//! ticks, passes them to `update::handle`, performs the returned effects, and draws at most once a frame. The *check*
//! is an automatic `krescue preflight`. It follows each *inspection*, which opens the broker and lists its log dirs. A
//! *job* is the separate process that applies a plan.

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
use self::refresh::{HostPoll, Sampling};
use self::terminal::{Screen, Signals, TerminalInput, has_hung_up, spawn_input};
use self::workers::advice::Offered;
use self::workers::cluster::ClusterWatch;
use self::workers::kafka_log::KafkaLogWatch;
use self::workers::message::{Message, MessageSender};
use self::workers::planning::WorkerHandle;
use self::workers::replay::{ReplayClock, spawn_replay};
use self::workers::startup::StartupObserver;
use self::workers::work::{RunningGate, RunningScan, ScanPurpose, WatchedJob};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::LogLineSource;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::panes::replicas;
use crate::dashboard::screen::root::{Appearance, Root};
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::{ScreenSource, Setup, State};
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
const FRAME: Duration = Duration::from_millis(100);
/// The same for a remote terminal.
const FRAME_REMOTE: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct Opening {
    pub context: Context,
    /// The brokers that were found; several make a chooser.
    pub candidates: Vec<BrokerCandidate>,
    /// What else was found while looking for brokers, a sentence each.
    pub notes: Vec<String>,
    /// The theme and the character set.
    pub look: Appearance,
    /// Whether the terminal is remote, so that frames are sent less often.
    pub remote: bool,
    pub show: Show,
}

#[derive(Debug)]
pub(crate) enum Show {
    Host,
    /// This host, with the mirror pane in front.
    Mirror,
    /// This host; what is seen goes to a new file too.
    AndRecord(PathBuf),
    Recording {
        recording: Recording,
        /// How many times faster than it happened.
        speed: u32,
    },
}

/// What the dashboard shows first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Start {
    /// The pane in front, if not the usual one.
    pub(crate) pane: Option<PaneId>,
    /// One line that suggests what to try.
    pub(crate) hint: Option<String>,
    /// The line that replaces it once a job has ended.
    pub(crate) hint_after_job: Option<String>,
}

/// Shows the dashboard from `start` until it is left; returns the id of a job that still runs.
pub(crate) fn run(mut opening: Opening, start: Start) -> io::Result<Option<String>> {
    workers::log_view::capture();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut screen = Screen::open()?;
        for note in &opening.notes {
            workers::log_view::log(LogLineSource::Krescue, NoticeLevel::Warn, note);
        }
        let (mut dashboard, messages) = Dashboard::new(&mut opening);
        dashboard.start(opening.show);
        dashboard.state.view.hint = start.hint;
        dashboard.state.view.hint_after_job = start.hint_after_job;
        dashboard.state.view.is_mouse_off = !dashboard.context.settings.mouse;
        if let Some(pane) = start.pane {
            dashboard.act(Action::ShowPane(pane));
        }
        let shown = dashboard.show(&mut screen, messages).await;
        drop(screen);
        // A confirmed plan is applied even if the terminal is gone.
        dashboard.finish_gate();
        if !has_hung_up() {
            shown?;
        }
        let job = dashboard.job.take().filter(WatchedJob::runs);
        Ok(job.map(|job| job.id().to_string()))
    })
}

/// Everything that lives as long as the screen.
struct Dashboard {
    context: Arc<Context>,
    /// The settings with which the session began.
    first_context: Arc<Context>,
    candidates: Vec<BrokerCandidate>,
    /// The index of the open broker among the candidates.
    chosen: usize,
    host: Option<Arc<Host>>,
    inspections: Inspections,
    check: AutoCheck,
    changes: HostPoll,
    sampling: Option<Sampling>,
    verdicts: VerdictLog,
    /// The scan for which the broker is being inspected.
    requested: Option<ScanPurpose>,
    scan: Option<RunningScan>,
    /// The worker of the requested plan.
    planning: Option<WorkerHandle>,
    /// The worker of the open form.
    form: Option<WorkerHandle>,
    /// The worker that reads records for the viewer.
    reading: Option<WorkerHandle>,
    /// The worker that reads the keys of a compacted partition.
    key_reading: Option<WorkerHandle>,
    /// What `R` plans after the last plan was refused: the request that removes the cause, such as a cleanup for space.
    offered: Option<Box<Offered>>,
    /// The thread that checks a confirmed plan against the disk, and then starts its job.
    gate: Option<RunningGate>,
    job: Option<WatchedJob>,
    /// Watches the broker's startup.
    startup: Option<StartupObserver>,
    /// Follows the server log while its page is open.
    kafka_log: Option<KafkaLogWatch>,
    /// The recording that is made.
    recorder: Option<Recorder>,
    /// The clock of the recording that is shown.
    replay: Option<ReplayClock>,
    /// Polls the running cluster, once a pane has needed it.
    cluster: Option<ClusterWatch>,
    /// The log dir failures that were found in server.log so far.
    failures: Arc<Mutex<FailureLog>>,
    messages: MessageSender,
    /// The screen as it was drawn last.
    drawn: Buffer,
    flags: LoopFlags,
    state: State,
    root: Root,
    frame: Duration,
    drawn_at: Instant,
    /// Whether the clock on screen is behind.
    is_clock_due: bool,
    polled_at: Instant,
    /// When a poll last compared the configuration and the log dirs.
    compared_at: Instant,
}

/// What the loop is to do next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "flags that do not depend on each other")]
struct LoopFlags {
    draw: bool,
    /// Do not wait for the next frame, because the operator waits for this one.
    at_once: bool,
    /// Throw away input that is there.
    drain: bool,
    quit: bool,
}

/// What the loop woke up for.
enum Wake {
    Input(Option<TerminalInput>),
    Message(Option<Box<Message>>),
    Tick,
    Frame,
    Resize,
    End,
}

impl Dashboard {
    fn new(opening: &mut Opening) -> (Self, UnboundedReceiver<Message>) {
        let (sender, receiver) = unbounded_channel();
        let messages = MessageSender(sender);
        let hangs = messages.clone();
        crate::disk::report_hangs_to(move |text| {
            tracing::warn!(target: "engine", "{text}");
            hangs.notify(NoticeLevel::Warn, text);
        });
        let (replay, why) = match &opening.show {
            Show::Recording { recording, speed } => {
                let first = recording.facts.first().map_or(recording.header.at, |fact| fact.at);
                let why = "this is a recording".to_owned();
                (Some(ReplayClock::new(first, *speed)), Some(why))
            }
            Show::Host | Show::Mirror | Show::AndRecord(_) => (None, opening.context.forbidden()),
        };
        let setup = Setup {
            subject: if replay.is_some() { ScreenSource::Recording } else { ScreenSource::Host },
            host: opening.context.host.clone(),
            zone: jiff::tz::TimeZone::system(),
            armed: opening.context.settings.allow_write.value && why.is_none(),
            forbidden: why,
            now: replay.as_ref().map_or_else(now, ReplayClock::now),
        };
        let mut state = State::new(setup);
        state.view.hand_over = HandOver::Clean;
        let dashboard = Self {
            context: Arc::new(opening.context.clone()),
            first_context: Arc::new(opening.context.clone()),
            candidates: std::mem::take(&mut opening.candidates),
            chosen: 0,
            host: None,
            inspections: Inspections::default(),
            check: AutoCheck::default(),
            changes: HostPoll::default(),
            sampling: None,
            verdicts: VerdictLog::default(),
            requested: None,
            scan: None,
            planning: None,
            form: None,
            reading: None,
            key_reading: None,
            offered: None,
            gate: None,
            job: None,
            startup: None,
            kafka_log: None,
            recorder: None,
            replay,
            cluster: None,
            failures: Arc::default(),
            messages,
            drawn: Buffer::empty(Rect::ZERO),
            flags: LoopFlags::default(),
            state,
            root: Root::new(opening.look.clone()),
            frame: if opening.remote { FRAME_REMOTE } else { FRAME },
            drawn_at: Instant::now(),
            is_clock_due: false,
            polled_at: Instant::now(),
            compared_at: Instant::now(),
        };
        (dashboard, receiver)
    }

    fn start(&mut self, show: Show) {
        let is_named = !self.context.mirror.is_empty();
        if is_named || matches!(show, Show::Mirror) {
            // Read the mirror at once only if its sources were named. This broker's own log dirs are read when the
            // operator asks.
            let read = is_named.then_some(Action::Refresh);
            for action in std::iter::once(Action::ShowPane(PaneId::Mirror)).chain(read) {
                self.update(Event::Action { action, at: now() });
            }
        }
        match show {
            Show::Host | Show::Mirror => {}
            Show::AndRecord(file) => self.record(Some(file), Vec::new()),
            Show::Recording { recording, .. } => return self.start_replay(recording),
        }
        // The path of a container's configuration means nothing to the operator who chooses.
        let container =
            |candidate: &BrokerCandidate| (self.candidates.len() > 1).then(|| candidate.container_name())?;
        let choice = |candidate: &BrokerCandidate| BrokerChoice {
            label: container(candidate).map_or_else(|| candidate.label(), |name| format!("container {name}")),
            source: candidate.found_by.clone(),
            log_dirs: candidate.broker.log_dirs.value.clone(),
        };
        let choices = self.candidates.iter().map(choice).collect();
        self.update(Event::Found(choices));
    }

    /// Begins to show a recording, on the pane that it is about.
    fn start_replay(&mut self, recording: Recording) {
        let Some(clock) = self.replay.clone() else {
            return;
        };
        if let Some(text) = recording.left_out() {
            self.notify(NoticeLevel::Warn, text);
        }
        if recording.is_of_a_cluster() {
            self.act(Action::ShowPane(PaneId::Replicas));
        }
        spawn_replay(recording.facts, clock, &self.messages.0);
    }

    fn act(&mut self, action: Action) {
        self.update(Event::Action { action, at: self.now() });
    }

    /// Returns the open broker as it was found.
    fn candidate(&self) -> Option<&BrokerCandidate> {
        self.candidates.get(self.chosen)
    }

    /// Applies an event to the state and runs its effects.
    fn update(&mut self, event: Event) {
        // The clock causes a frame each second, which is soon enough for the result of a poll.
        let is_poll = matches!(
            event,
            Event::Present(_) | Event::Cluster(_) | Event::ClusterLost { .. } | Event::ControllerSampled(_)
        );
        self.flags.draw |= !is_poll || self.replay.is_some();
        self.record_event(&event);
        for effect in handle(&mut self.state, event) {
            self.run_effect(effect);
        }
        if let Some(cluster) = &self.cluster {
            cluster.widen(replicas::scope::shows_other_brokers(&self.state));
        }
    }

    /// Runs the loop until the dashboard quits. A key is drawn at once, and anything else waits for the next frame.
    async fn show(&mut self, screen: &mut Screen, mut messages: UnboundedReceiver<Message>) -> io::Result<()> {
        let mut input = spawn_input()?;
        let mut signals = Signals::new()?;
        let mut ticked_at = Instant::now();
        let mut typed_at = Instant::now();
        let mut next_second = ticked_at;
        self.draw(screen)?;
        while !self.flags.quit {
            let due = self.drawn_at + self.frame;
            let is_idle = typed_at.elapsed() >= IDLE_AFTER && self.has_nothing_to_poll();
            let tick = if is_idle { next_second } else { ticked_at + TICK };
            let wake = tokio::select! {
                biased;
                wake = signals.recv() => wake,
                event = input.recv() => Wake::Input(event),
                () = sleep_until(tick) => Wake::Tick,
                event = messages.recv() => Wake::Message(event.map(Box::new)),
                () = sleep_until(due), if self.flags.draw => Wake::Frame,
            };
            match wake {
                Wake::End | Wake::Input(None) => self.flags.quit = true,
                Wake::Input(Some(event)) => {
                    self.on_input(&event);
                    self.flags.at_once = true;
                    typed_at = Instant::now();
                }
                Wake::Message(Some(item)) => self.on_message(*item),
                Wake::Resize => self.flags.draw = true,
                Wake::Message(None) | Wake::Frame => {}
                Wake::Tick => {
                    ticked_at = Instant::now();
                    next_second =
                        ticked_at + Duration::from_millis(1000 - self.now().0.rem_euclid(1000).unsigned_abs());
                    self.on_tick();
                }
            }
            self.drain(&mut input, &mut messages);
            let at_once = std::mem::take(&mut self.flags.at_once);
            if self.flags.draw && (at_once || Instant::now() >= due) {
                self.draw(screen)?;
            }
        }
        Ok(())
    }

    /// Checks whether the dashboard only watches a running broker, and awaits no worker's result.
    fn has_nothing_to_poll(&self) -> bool {
        let is_watching =
            self.state.world.is_live() && self.state.view.overlays.is_empty() && self.state.route_run().is_none();
        is_watching && self.is_idle() && !self.check.is_pending() && !self.is_sampling()
    }

    /// Handles the input and the messages that are waiting, so that a burst causes one frame.
    fn drain(&mut self, input: &mut UnboundedReceiver<TerminalInput>, messages: &mut UnboundedReceiver<Message>) {
        let deadline = Instant::now() + MESSAGE_BUDGET;
        loop {
            while let Ok(event) = input.try_recv() {
                // Keys that were typed before a question appeared must not answer it.
                if !(self.flags.drain && matches!(event, TerminalInput::Key(_) | TerminalInput::Mouse(_))) {
                    self.on_input(&event);
                }
            }
            self.flags.drain = false;
            while Instant::now() < deadline
                && let Ok(item) = messages.try_recv()
            {
                self.on_message(item);
            }
            if !self.flags.drain {
                break;
            }
        }
    }

    fn on_input(&mut self, input: &TerminalInput) {
        match input {
            TerminalInput::Key(key) => self.act(self.root.on_key(&self.state, *key)),
            TerminalInput::Mouse(mouse) => {
                if let Some(event) = self.root.on_mouse(&self.state, *mouse, self.now()) {
                    self.update(event);
                }
            }
            TerminalInput::Resized => self.flags.draw = true,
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
            self.update(event);
        }
        self.start_due_check();
        self.watch_space();
        self.renew_step();
        self.follow_cluster();
        // The clock shows seconds: a tick within one changes nothing on screen.
        let time = self.now();
        let was_dirty = self.flags.draw;
        let same_second = time.0 / 1000 == self.state.now.0 / 1000;
        self.update(Event::Tick(time));
        let asks = self.state.view.top().is_some_and(Overlay::has_prompt);
        self.is_clock_due |= !same_second;
        // A sample that is under way causes a frame in a moment, which then shows the new second too.
        let waits_for_sample = !same_second && self.is_sampling();
        self.flags.draw = was_dirty || asks || self.is_clock_due && !waits_for_sample;
    }

    fn draw(&mut self, screen: &mut Screen) -> io::Result<()> {
        // Log lines carry the system's time, which differs from that of a demo or a replay.
        let wall = Timestamp(jiff::Timestamp::now().as_millisecond());
        let shown = self.now();
        self.state.view.event_clock.observe(wall, shown);
        self.state.refresh();
        if let Some(line) = self.verdicts.observe(&mut self.state) {
            self.run_effect(line);
        }
        workers::log_view::flush();
        let root = &mut self.root;
        let state = &self.state;
        let drawn = &mut self.drawn;
        screen.use_mouse(!state.view.is_mouse_off)?;
        screen.terminal().draw(|frame| {
            let area = frame.area();
            root.render(state, area, frame.buffer_mut());
            drawn.area = area;
            drawn.content.clone_from(&frame.buffer_mut().content);
        })?;
        self.flags.draw = false;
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
