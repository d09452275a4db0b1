//! Keeps dashboards open on one broker's host, and runs a fresh command beside each.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use portable_pty::CommandBuilder;
use test_support::real_kafka::kafka::run;
use test_support::real_kafka::krescue::Answer;
use test_support::terminal::Terminal;

use super::judge::{GRACE, Judge, Moment, Recording};
use super::space::{Producer, Space, Usage};
use super::statement::Statement;
use super::timeline::{Tally, Timeline};
use super::truth::{Cause, Period, Truth};
use crate::drills::operator::binary;

/// The overview has room for the table of brokers at this size.
const SIZE: (u16, u16) = (180, 48);
const SCREEN_INTERVAL: Duration = Duration::from_secs(1);
const COMMAND_INTERVAL: Duration = Duration::from_secs(7);
/// The seconds for which a state is watched after its grace.
const JUDGED: u64 = 10;

#[derive(Debug)]
pub(crate) struct Observer {
    /// The id of the watched broker.
    pub(crate) node: u32,
    pub(crate) causes: Vec<Cause>,
    /// The operator's options. The last one is the state dir.
    options: Vec<String>,
    begin: Instant,
    periods: Vec<Period>,
    early: Option<Watch>,
    late: Option<Watch>,
    space: Space,
    usage: Option<Sampler<Vec<Usage>>>,
    shares_state: bool,
    timeline: PathBuf,
}

impl Observer {
    /// Begins to sample the volumes of `dirs`.
    pub(crate) fn new(node: u32, options: Vec<String>, dirs: Vec<PathBuf>, timeline: PathBuf) -> Self {
        let begin = Instant::now();
        let read = move || dirs.iter().filter_map(|dir| Usage::of(dir)).collect();
        Self {
            node,
            causes: Vec::new(),
            options,
            begin,
            space: Space::default(),
            usage: Some(Sampler::start(begin, SCREEN_INTERVAL, read)),
            periods: vec![Period { from: 0, truth: Truth::CHANGING, down: Vec::new() }],
            early: None,
            late: None,
            shares_state: false,
            timeline,
        }
    }

    /// Opens the dashboard that sees the fault happen. It has its own state dir, so the late operator learns nothing from it.
    pub(crate) fn open_early(&mut self) {
        let mut options = self.options.clone();
        *options.last_mut().unwrap() = self.early_state();
        self.early = Some(Watch::open(options, self.begin));
    }

    /// Forgets the early dashboard, because the drill was only setting up the host.
    pub(crate) fn discard_early(&mut self) {
        self.early.take().map(Watch::close);
        let _ = fs::remove_dir_all(self.early_state());
    }

    pub(crate) fn open_late(&mut self) {
        self.late = Some(Watch::open(self.options.clone(), self.begin));
        thread::sleep(Duration::from_secs(GRACE + JUDGED));
    }

    /// Lets the late operator run the command `name`, whose step is judged.
    pub(crate) fn consult(&mut self, name: &str) {
        let (said, shown) = run_command(&self.options, name);
        self.late.as_mut().unwrap().steps.push(Moment { at: self.begin.elapsed().as_secs(), said, shown });
    }

    pub(crate) fn has_late(&self) -> bool {
        self.late.is_some()
    }

    /// Lets the early dashboard see the operator's jobs and decisions from now on, as it would on a real host.
    pub(crate) fn share_state(&mut self) {
        if !std::mem::replace(&mut self.shares_state, true) {
            let dirs = [self.options.last().unwrap().clone(), self.early_state()];
            for dir in &dirs {
                fs::create_dir_all(dir).unwrap();
            }
            run(Command::new("mount").arg("--bind").args(dirs), "sharing the state dir");
        }
    }

    fn early_state(&self) -> String {
        format!("{}-early", self.options.last().unwrap())
    }

    pub(crate) fn truth(&self) -> Truth {
        self.periods.last().unwrap().truth
    }

    pub(crate) fn declare(&mut self, truth: Truth, down: Vec<u32>) {
        if truth != self.truth() {
            let from = self.begin.elapsed().as_secs();
            eprintln!("truth at {from} s: {}", truth.name);
            self.periods.push(Period { from, truth, down });
        }
    }

    /// States that a producer now adds `rate` bytes per second to the `history` bytes of `topic`.
    pub(crate) fn declare_producer(&mut self, topic: &'static str, rate: u64, history: u64) {
        let from = self.begin.elapsed().as_secs();
        // A producer that resumes after a pause is already known.
        if self.space.producers.iter().all(|producer| producer.topic != topic) {
            self.space.producers.push(Producer { topic, rate, history, from, limited_at: None });
        }
    }

    /// States that the drill makes no more bursts, and that the topics among `limited` now have a limit.
    pub(crate) fn declare_bounds(&mut self, limited: &[String]) {
        let now = self.begin.elapsed().as_secs();
        self.space.bounded_from.get_or_insert(now);
        for producer in
            self.space.producers.iter_mut().filter(|producer| limited.iter().any(|name| name == producer.topic))
        {
            producer.limited_at = Some(now);
        }
    }

    /// Lets the current period last `seconds`, and at least long enough to be judged.
    pub(crate) fn hold(&self, seconds: u64) {
        let Period { from, truth, .. } = self.periods.last().unwrap();
        let end = from + seconds.max(truth.timeout + GRACE + JUDGED);
        thread::sleep(Duration::from_secs(end).saturating_sub(self.begin.elapsed()));
    }

    pub(crate) fn timeline(&self) -> &Path {
        &self.timeline
    }

    /// Closes the dashboards, judges each moment and writes the timeline.
    pub(crate) fn finish(&mut self) -> Tally {
        let watches = [("early", self.early.take()), ("late", self.late.take())];
        let recordings: Vec<_> = watches.into_iter().filter_map(|(name, watch)| Some((name, watch?.close()))).collect();
        for (at, volumes) in self.usage.take().unwrap().stop() {
            self.space.samples.extend(volumes.into_iter().map(|usage| (at, usage)));
        }
        let judge = Judge { periods: &self.periods, causes: &self.causes, space: &self.space };
        let timeline = Timeline::new(&judge, &recordings);
        fs::write(&self.timeline, timeline.text(false)).unwrap();
        fs::write(self.timeline.with_extension("screens"), timeline.text(true)).unwrap();
        timeline.tally
    }
}

impl Drop for Observer {
    /// Leaves a timeline of a drill that has panicked.
    fn drop(&mut self) {
        if self.early.is_some() {
            self.finish();
        }
    }
}

/// A dashboard on which no key is pressed, and the commands beside it.
#[derive(Debug)]
struct Watch {
    banners: Sampler<(Statement, String)>,
    commands: Sampler<(Statement, String)>,
    steps: Vec<Moment>,
}

impl Watch {
    fn open(options: Vec<String>, begin: Instant) -> Self {
        let mut command = CommandBuilder::new(binary());
        command.args(&options);
        let mut terminal = Terminal::open(command, SIZE);
        terminal.see("1 Overview");
        let is_stopped = Arc::new(AtomicBool::new(false));
        let shows_stopped = Arc::clone(&is_stopped);
        let banners = Sampler::start(begin, SCREEN_INTERVAL, move || {
            let screen = newest_screen(&mut terminal);
            let said = Statement::of_screen(&screen);
            shows_stopped.store(said.is_stopped == Some(true), Ordering::Relaxed);
            (said, screen)
        });
        let commands = Sampler::start(begin, COMMAND_INTERVAL, move || {
            // `preflight` refers to `status` if the broker has started in the meantime.
            let checked = is_stopped.load(Ordering::Relaxed).then(|| run_command(&options, "preflight"));
            let checked = checked.filter(|result| !result.1.contains("The broker is running, and preflight"));
            checked.unwrap_or_else(|| run_command(&options, "status"))
        });
        Self { banners, commands, steps: Vec::new() }
    }

    fn close(self) -> Recording {
        let [commands, banners] = [self.commands, self.banners]
            .map(|sampler| sampler.stop().into_iter().map(|(at, (said, shown))| Moment { at, said, shown }).collect());
        Recording { commands, banners, steps: self.steps }
    }
}

fn run_command(options: &[String], name: &str) -> (Statement, String) {
    let output = Command::new(binary()).args(options).arg(name).stdin(Stdio::null()).output().unwrap();
    let Answer { exit, text, .. } = Answer::new(&output);
    (Statement::of_output(&String::from_utf8_lossy(&output.stdout)), format!("$ krescue {name}\n{text}exit {exit}"))
}

fn newest_screen(terminal: &mut Terminal) -> String {
    while let Ok(bytes) = terminal.output.try_recv() {
        terminal.screen.process(&bytes);
    }
    terminal.screen.screen().rows(0, SIZE.0).collect::<Vec<_>>().join("\n")
}

#[derive(Debug)]
struct Sampler<T> {
    /// Dropping it ends the thread.
    enabled: Sender<()>,
    thread: JoinHandle<Vec<(u64, T)>>,
}

impl<T: Send + 'static> Sampler<T> {
    fn start(begin: Instant, interval: Duration, mut read: impl FnMut() -> T + Send + 'static) -> Self {
        let (enabled, switch) = channel();
        let thread = thread::spawn(move || {
            let mut moments = Vec::new();
            while switch.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                let sample = read();
                moments.push((begin.elapsed().as_secs(), sample));
            }
            moments
        });
        Self { enabled, thread }
    }

    fn stop(self) -> Vec<(u64, T)> {
        drop(self.enabled);
        self.thread.join().unwrap()
    }
}
