//! Folds server log events into startups, each with its progress, its problems and its outcome.
//!
//! A startup that does not succeed ends by a fatal error, a signal, a hang or a kill. Its *troubles* are its problems.
//! A *lane* is a recovery thread as inferred from the order of the lines, because Kafka does not log the thread.
//!
//! [`StrayFilter`] takes the harmless stray partitions out of the problems. Kafka logs the same line for a topic that
//! was deleted while the broker was down, and for one that its metadata has lost.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use super::event::{LOADING_FAULT, RAFT_CLIENT, StartupEvent};
use super::failure::{FailureEvidence, add_exception};
use super::line::LineTime;
use super::reader::TimedEvent;
use crate::observe::script::syntax::base_name;
use crate::terms::Offset;

/// The number of startups that are kept. It is enough for any systemd start limit.
const MAX_STARTUPS: usize = 64;
/// The number of problems kept per startup. The first ones are kept, because they are the causes.
const MAX_PROBLEMS: usize = 10_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StartupPhase {
    /// The process is running and has not started to load partitions.
    #[default]
    Starting,
    /// Kafka is recovering or loading partitions.
    Loading,
    /// The partitions are loaded. The broker is fenced until it has caught up with the metadata.
    CatchingUp,
    /// The broker is unfenced and is starting its last components.
    Opening,
    /// The startup has succeeded or failed.
    Ended,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StartupEnd {
    /// The broker serves clients.
    Up,
    /// The process exited by itself. `cause` is the error with its exception, from the server log.
    Died { cause: String },
    /// A signal, such as `SIGTERM`, caused an orderly shutdown. During recovery this loses all progress.
    Stopped { signal: String },
    /// The log ends abruptly: the process was killed, or the host lost power.
    Killed,
}

/// The state of a log dir during a startup.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LoadingDir {
    /// Its path, as the broker sees it.
    pub path: String,
    /// Whether the dir needs recovery; `None` until Kafka logs it.
    pub unclean: Option<bool>,
    pub logs: u64,
    /// The number of finished partitions, including failed ones.
    pub done: u64,
    /// The number of partitions that failed to load.
    pub failed: u64,
    pub offline: bool,
}

impl LoadingDir {
    /// Threads log their counts in any order, so the largest count wins.
    fn update_counts(&mut self, done: u64, total: u64) {
        self.done = self.done.max(done);
        self.logs = self.logs.max(total);
    }
}

/// A partition that is being recovered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveringPartition {
    pub dir: String,
    /// The base offset of the segment that is being read.
    pub base_offset: Offset,
    pub segments_done: u64,
    /// The number of segments to read; `None` from Kafka 4.0 on, which does not log it.
    pub segments: Option<u64>,
    /// The time at which the current segment was started.
    pub since: LineTime,
    /// The number of its recovery thread within the log dir, from 0. Kafka does not log the thread, so it is inferred:
    /// a thread takes the next partition when it finishes one.
    pub lane: usize,
}

/// A partition that was loaded or failed to load.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FinishedPartition {
    pub dir: String,
    /// Its partition dir's name.
    pub name: String,
    /// The name in its recovery lines. It differs from `name` for a stray partition, which Kafka renames.
    pub partition: String,
    /// The number of its recovery thread; `None` if it needed no recovery.
    pub lane: Option<usize>,
    /// The load time in ms; `None` if it failed or the time is unknown.
    pub took_ms: Option<u64>,
}

/// The recovery threads of a log dir, inferred from the server log.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct Lanes {
    count: usize,
    /// The idle threads, with the most recently freed one last.
    free: Vec<usize>,
}

impl Lanes {
    fn take(&mut self) -> usize {
        self.free.pop().unwrap_or_else(|| {
            self.count += 1;
            self.count - 1
        })
    }
}

/// One startup, as the server log shows it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LoggedStartup {
    /// The time of its first line; `None` if the log starts in the middle of it.
    pub began: Option<LineTime>,
    /// The time of its last event.
    pub last: Option<LineTime>,
    pub phase: StartupPhase,
    /// The log dirs, in the order in which Kafka logged them.
    pub dirs: Vec<LoadingDir>,
    /// The partitions that are being recovered, by name.
    pub working: BTreeMap<String, RecoveringPartition>,
    /// The finished partitions, in order.
    pub finished: Vec<FinishedPartition>,
    lanes: BTreeMap<String, Lanes>,
    failure: FailureEvidence,
    /// The first signal that the process logged, also after it was up.
    pub(crate) signal: Option<(LineTime, String)>,
    /// The partitions that were loaded by then, and the total. Kafka goes on loading while it shuts down.
    pub(crate) logs_at_signal: Option<(u64, u64)>,
    /// Whether the last event was kept as a problem, so that an exception now belongs to it.
    accepts_exception: bool,
    /// The number of segments read in full.
    pub segments_done: u64,
    /// The incarnation id with which the broker registers; `None` until it does.
    pub incarnation: Option<String>,
    /// The number of times the controller rejected the broker's registration.
    pub refused: u64,
    /// The problems, in order.
    pub troubles: Vec<LoggedProblem>,
    /// The time to load all partitions, in ms.
    pub loaded_in_ms: Option<u64>,
    /// The Kafka version, once it is logged.
    pub version: Option<String>,
    /// The outcome; `None` until the log shows one.
    pub end: Option<StartupEnd>,
}

impl LoggedStartup {
    /// Returns the number of finished partitions and the total, over all log dirs.
    pub fn logs(&self) -> (u64, u64) {
        self.dirs.iter().fold((0, 0), |(done, all), dir| (done + dir.done, all + dir.logs))
    }

    /// Returns the problems that lose records or leave them unserved.
    pub fn losses(&self) -> impl Iterator<Item = &LoggedProblem> {
        self.troubles.iter().filter(|problem| problem.is_loss())
    }

    fn take(&mut self, timed: TimedEvent) {
        if self.is_up_before(&timed) {
            self.close(StartupEnd::Up);
        }
        self.last = Some(timed.time);
        if let StartupEvent::Cause(exception) = timed.event {
            return self.take_exception(exception);
        }
        let before = self.troubles.len();
        self.take_event(timed);
        self.accepts_exception = self.troubles.len() > before;
    }

    /// Applies one event: it advances the phase or the progress, ends the startup, or becomes a problem.
    fn take_event(&mut self, TimedEvent { time, event }: TimedEvent) {
        match self.emptied_by(event) {
            StartupEvent::LoadingLogs => self.enter(StartupPhase::Loading),
            StartupEvent::DirUnclean { dir, logs } => self.announce_dir(&dir, true, logs),
            StartupEvent::DirClean { dir, logs } => self.announce_dir(&dir, false, logs),
            StartupEvent::DirEmpty { dir } => self.announce_dir(&dir, false, 0),
            StartupEvent::SegmentBegun { log, dir, base_offset, of } => {
                let work = RecoveringPartition {
                    dir,
                    base_offset,
                    segments_done: of.map_or(0, |(done, _)| done),
                    segments: of.map(|(_, total)| total),
                    since: time,
                    lane: 0,
                };
                self.begin_segment(log, work);
            }
            StartupEvent::SnapshotWritten { log, offset } => {
                // Snapshots are written at a roll and at a stop as well.
                if let Some(work) = self.working.get_mut(&log)
                    && offset > work.base_offset
                {
                    work.segments_done += 1;
                    work.base_offset = offset;
                    self.segments_done += 1;
                }
            }
            StartupEvent::LogLoaded { log, dir, done, total } => {
                // Kafka has already renamed the dir of a stray partition.
                self.free(&dir, base_name(&log.path), &log.partition.to_string(), Some(log.took_ms));
                self.dir(&dir, |dir| dir.update_counts(done, total));
            }
            StartupEvent::LogDone { dir, name, done, total } => {
                self.free(&dir, &name, &name, None);
                self.dir(&dir, |dir| dir.update_counts(done, total));
            }
            StartupEvent::LogFailed { path, dir, done, total } => {
                self.free(&dir, base_name(&path), base_name(&path), None);
                self.dir(&dir, |dir| {
                    dir.update_counts(done, total);
                    dir.failed += 1;
                });
                self.add_problem(time, StartupEvent::LogFailed { path, dir, done, total });
            }
            StartupEvent::LogsLoaded { took_ms, .. } => {
                self.loaded_in_ms = Some(took_ms);
                self.working.clear();
                self.enter(StartupPhase::CatchingUp);
            }
            StartupEvent::DirOffline { dir } => {
                self.dir(&dir, |dir| dir.offline = true);
                self.add_problem(time, StartupEvent::DirOffline { dir });
            }
            StartupEvent::Registering(incarnation) => self.incarnation = Some(incarnation),
            StartupEvent::RegistrationRefused { .. } => self.refused += 1,
            StartupEvent::ProcessStarted | StartupEvent::Cause(_) => {}
            StartupEvent::Unfenced => self.enter(StartupPhase::Opening),
            StartupEvent::Version(version) => self.version = Some(version),
            StartupEvent::Started => self.close(StartupEnd::Up),
            StartupEvent::Signal(signal) => self.stop(time, signal),
            StartupEvent::Fatal(text) => self.die(time, text),
            StartupEvent::Error(text) if text.starts_with(LOADING_FAULT) => self.loading_fault(time, text),
            StartupEvent::Error(text) if text.starts_with(RAFT_CLIENT) => self.retried(time, text),
            // Ignore this unless a log dir has failed. Kafka logs the same for each replica that a reassignment adds.
            StartupEvent::RecreatedEmpty { .. } if !self.dirs.iter().any(|dir| dir.offline || dir.failed > 0) => {}
            event @ (StartupEvent::Cut { .. }
            | StartupEvent::InvalidMessages { .. }
            | StartupEvent::EmptyTried { .. }
            | StartupEvent::Emptied { .. }
            | StartupEvent::SegmentsDeleted { .. }
            | StartupEvent::AllDeleted { .. }
            | StartupEvent::Stray { .. }
            | StartupEvent::RecreatedEmpty { .. }
            | StartupEvent::MetadataNotApplied { .. }
            | StartupEvent::CleanerDead
            | StartupEvent::Error(_)) => self.add_problem(time, event),
        }
    }

    /// Turns a truncation to a segment's base offset into `Emptied`, if Kafka announced that it would empty the
    /// segment.
    fn emptied_by(&self, event: StartupEvent) -> StartupEvent {
        let StartupEvent::Cut { log, dir, base_offset, offset } = event else {
            return event;
        };
        let tried = StartupEvent::EmptyTried { log: log.clone(), dir: dir.clone(), base_offset };
        let mut troubles = self.troubles.iter();
        if offset == base_offset && troubles.any(|problem| problem.event == tried) {
            return StartupEvent::Emptied { log, dir, base_offset };
        }
        StartupEvent::Cut { log, dir, base_offset, offset }
    }

    /// Advances to a later phase. The problems so far did not stop the startup, so they explain no later failure.
    fn enter(&mut self, phase: StartupPhase) {
        if phase > self.phase {
            self.phase = phase;
            self.failure.survived = self.troubles.len();
        }
    }

    fn add_problem(&mut self, time: LineTime, event: StartupEvent) {
        // The last slot is reserved for a fatal error.
        let reserved = usize::from(!matches!(event, StartupEvent::Fatal(_)));
        if self.troubles.len() + reserved < MAX_PROBLEMS {
            self.troubles.push(LoggedProblem { time, event, cause: None, cut_bytes: None });
        }
    }

    /// Applies `change` to the log dir at `path`, adding the dir if it is new.
    fn dir(&mut self, path: &str, change: impl FnOnce(&mut LoadingDir)) {
        if let Some(dir) = self.dirs.iter_mut().find(|dir| dir.path == path) {
            return change(dir);
        }
        let mut dir = LoadingDir { path: path.to_owned(), ..LoadingDir::default() };
        change(&mut dir);
        self.dirs.push(dir);
    }

    fn announce_dir(&mut self, path: &str, unclean: bool, logs: u64) {
        self.enter(StartupPhase::Loading);
        self.dir(path, |dir| {
            dir.unclean = Some(unclean);
            dir.logs = logs;
        });
    }

    fn begin_segment(&mut self, log: String, mut work: RecoveringPartition) {
        // The metadata log is recovered earlier and is not counted.
        if self.phase < StartupPhase::Loading {
            return;
        }
        match self.working.get(&log) {
            Some(before) => {
                work.lane = before.lane;
                if work.segments.is_none() {
                    work.segments_done = before.segments_done;
                }
            }
            None => work.lane = self.lanes.entry(work.dir.clone()).or_default().take(),
        }
        self.working.insert(log, work);
    }

    /// Marks the partition dir `name` as finished, and its lane as idle. `partition` is its name in the recovery lines.
    fn free(&mut self, dir: &str, name: &str, partition: &str, took_ms: Option<u64>) {
        let work = self.working.remove(partition);
        let lane = work.map(|work| work.lane);
        if let Some(lane) = lane {
            self.lanes.entry(dir.to_owned()).or_default().free.push(lane);
        }
        self.finished.push(FinishedPartition {
            dir: dir.to_owned(),
            name: name.to_owned(),
            partition: partition.to_owned(),
            lane,
            took_ms,
        });
    }

    /// Returns why the startup hangs; `None` if the log shows no hang.
    pub(crate) fn hang(&self) -> Option<String> {
        let is_waiting = self.phase == StartupPhase::Starting;
        if is_waiting { self.failure.hang(&self.troubles) } else { None }
    }

    /// Returns the first fatal error, including one after the broker had started.
    pub(crate) fn fatal_error(&self) -> Option<String> {
        self.failure.fatal(&self.troubles)
    }

    /// Returns the line that the cause of a failure begins with.
    pub(super) fn failure_line(&self) -> Option<&LoggedProblem> {
        self.failure.main_line(&self.troubles, self.last?)
    }

    /// Returns how the startup ended, given that its process is gone.
    pub(crate) fn end_if_gone(&self) -> StartupEnd {
        self.end.clone().unwrap_or_else(|| {
            let last_error = || self.failure.last_error(&self.troubles, self.last?);
            let cause = self.hang().or_else(last_error);
            // After the unfencing only a moment is left, and the log may lack the "started" line, so assume success.
            let silent = if self.phase == StartupPhase::Opening { StartupEnd::Up } else { StartupEnd::Killed };
            cause.map_or(silent, |cause| StartupEnd::Died { cause })
        })
    }

    /// Checks whether the broker must have been up before `next`, although no line has said that it started.
    ///
    /// That holds after the unfencing if `next` is a signal or the version line, or comes more than 10 s later and is
    /// not an error about the startup.
    fn is_up_before(&self, next: &TimedEvent) -> bool {
        const MAX_OPENING_MS: i64 = 10_000;
        let is_later = self.last.is_some_and(|last| next.time.0.saturating_sub(last.0) > MAX_OPENING_MS);
        self.phase == StartupPhase::Opening
            && match &next.event {
                StartupEvent::Signal(_) | StartupEvent::Version(_) => true,
                StartupEvent::Fatal(text) | StartupEvent::Error(text) => {
                    is_later && !text.contains("startup") && !text.contains("waiting for")
                }
                _ => is_later,
            }
    }

    /// Records the outcome, once. Later lines belong to the running broker or to its shutdown.
    fn close(&mut self, end: StartupEnd) {
        if self.end.is_none() {
            if end == StartupEnd::Up {
                self.failure.survived = self.troubles.len();
            }
            self.end = Some(end);
            self.phase = StartupPhase::Ended;
        }
    }

    /// Returns the time of the fatal error or the signal, whichever came first, or else of the last event.
    pub(crate) fn ended_at(&self) -> Option<LineTime> {
        let ends = self.fatal_at().into_iter().chain(self.signal.as_ref().map(|(at, _)| *at));
        ends.min().or(self.last).filter(|at| *at != LineTime::UNKNOWN)
    }

    /// Checks whether `next` is the fatal error of a later process. A log of errors alone shows no process start.
    fn is_over_before(&self, next: &TimedEvent) -> bool {
        const MAX_EXIT_MS: i64 = 60_000;
        let is_long_ago = |at: LineTime| at != LineTime::UNKNOWN && next.time.0.saturating_sub(at.0) > MAX_EXIT_MS;
        self.began.is_none() && matches!(next.event, StartupEvent::Fatal(_)) && self.fatal_at().is_some_and(is_long_ago)
    }

    pub(crate) fn fatal_at(&self) -> Option<LineTime> {
        let mut troubles = self.troubles.iter();
        Some(troubles.find(|problem| matches!(problem.event, StartupEvent::Fatal(_)))?.time)
    }

    fn stop(&mut self, time: LineTime, signal: String) {
        self.logs_at_signal = self.logs_at_signal.or(Some(self.logs()));
        self.signal.get_or_insert_with(|| (time, signal.clone()));
        // A signal that ends a hanging startup is not the cause of the failure.
        let hang = self.hang().map(|cause| StartupEnd::Died { cause });
        self.close(hang.unwrap_or(StartupEnd::Stopped { signal }));
    }

    fn die(&mut self, time: LineTime, text: String) {
        self.add_problem(time, StartupEvent::Fatal(text.clone()));
        let cause = self.fatal_error().unwrap_or(text);
        self.close(StartupEnd::Died { cause });
    }

    /// Keeps only the first fault: Kafka logs another one for each record that depends on the missing metadata.
    fn loading_fault(&mut self, time: LineTime, what: String) {
        self.failure.hangs |= what.contains("error initializing new publishers");
        if self.failure.loading_fault.is_none() {
            self.failure.loading_fault = Some(self.troubles.len());
            self.add_problem(time, StartupEvent::MetadataNotApplied { what });
        }
    }

    /// Keeps an error that Kafka logs at each retry only once, with its newest time.
    fn retried(&mut self, time: LineTime, text: String) {
        let event = StartupEvent::Error(text);
        let mut recent = self.troubles.iter_mut().skip(self.failure.survived);
        match recent.rfind(|problem| problem.event == event) {
            Some(known) => known.time = time,
            None => self.add_problem(time, event),
        }
    }

    fn take_exception(&mut self, exception: String) {
        if !self.accepts_exception {
            return;
        }
        let Some(problem) = self.troubles.last_mut() else {
            return;
        };
        add_exception(problem, exception);
        if matches!(problem.event, StartupEvent::Fatal(_))
            && let Some(StartupEnd::Died { cause }) = &mut self.end
            && let Some(fatal) = self.failure.fatal(&self.troubles)
        {
            *cause = fatal;
        }
    }
}

/// The startups in a server log, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LoggedStartups {
    startups: Vec<LoggedStartup>,
}

impl LoggedStartups {
    pub fn take(&mut self, timed: TimedEvent) {
        let is_start = timed.event == StartupEvent::ProcessStarted;
        if is_start || self.last().is_some_and(|startup| startup.is_over_before(&timed)) {
            if let Some(startup) = self.startups.last_mut() {
                startup.close(startup.end_if_gone());
            }
            if self.startups.len() == MAX_STARTUPS {
                self.startups.remove(0);
            }
            let began = is_start.then_some(timed.time);
            self.startups.push(LoggedStartup { began, last: began, ..LoggedStartup::default() });
        }
        if is_start {
            return;
        }
        if self.startups.is_empty() {
            self.startups.push(LoggedStartup::default());
        }
        if let Some(startup) = self.startups.last_mut() {
            startup.take(timed);
        }
    }

    pub fn last(&self) -> Option<&LoggedStartup> {
        self.startups.last()
    }

    /// Returns all known startups, oldest first.
    pub fn all(&self) -> &[LoggedStartup] {
        &self.startups
    }
}

/// An event that the operator must know about, with its exception.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedProblem {
    pub time: LineTime,
    pub event: StartupEvent,
    /// The exception that Kafka logged with it.
    pub cause: Option<String>,
    /// The bytes truncated from the segment, from its size before and after; Kafka does not log them. It is `None` for
    /// other events, and if the earlier size is unknown.
    #[serde(default)]
    pub cut_bytes: Option<u64>,
}

impl LoggedProblem {
    /// Checks whether the broker's registration with the controller ended in an error.
    pub(crate) fn is_failed_registration(&self) -> bool {
        matches!(&self.event, StartupEvent::Error(text) if text.contains("Unable to register broker"))
    }

    /// Returns whether records are lost or unserved even though the startup continues. A torn tail is not a loss. Nor
    /// is a partition that failed to load: either its log dir goes offline next, or the startup fails.
    pub(crate) fn is_loss(&self) -> bool {
        match &self.event {
            StartupEvent::Emptied { .. }
            | StartupEvent::SegmentsDeleted { .. }
            | StartupEvent::AllDeleted { .. }
            | StartupEvent::Stray { .. }
            | StartupEvent::DirOffline { .. }
            | StartupEvent::RecreatedEmpty { .. }
            | StartupEvent::MetadataNotApplied { .. }
            | StartupEvent::CleanerDead => true,
            StartupEvent::InvalidMessages { .. } => self.cause.as_deref().is_some_and(is_checksum_error),
            _ => false,
        }
    }
}

/// Checks whether an exception is about a whole batch that is corrupt, which no torn write explains.
pub(super) fn is_checksum_error(exception: &str) -> bool {
    exception.contains("Record is corrupt") || exception.contains("Record batch is corrupt")
}

/// Returns the harmless ones among the paths of stray dirs.
type Selector = dyn Fn(Vec<String>) -> BTreeSet<String> + Send + Sync;

/// Hides the reports of harmless stray partitions. `select` decides which are harmless, and `kept` has the paths that
/// it has already found not to be.
pub(crate) struct StrayFilter {
    select: Box<Selector>,
    kept: BTreeSet<String>,
}

impl StrayFilter {
    pub(crate) fn new(select: Box<Selector>) -> Self {
        Self { select, kept: BTreeSet::new() }
    }

    /// Removes the harmless stray partitions from the problems of the newest startup.
    pub(crate) fn apply(&mut self, startups: &mut LoggedStartups) {
        let Some(startup) = startups.startups.last_mut() else {
            return;
        };
        let reported = startup.troubles.iter().filter_map(stray_path);
        let new: Vec<String> = reported.filter(|path| !self.kept.contains(*path)).cloned().collect();
        if new.is_empty() {
            return;
        }
        let harmless = (self.select)(new.clone());
        self.kept.extend(new.into_iter().filter(|path| !harmless.contains(path)));
        let stays = |problem: &LoggedProblem| stray_path(problem).is_none_or(|path| !harmless.contains(path));
        let survived = startup.troubles.iter().take(startup.failure.survived);
        startup.failure.survived = survived.filter(|problem| stays(problem)).count();
        startup.accepts_exception &= startup.troubles.last().is_some_and(stays);
        startup.troubles.retain(stays);
    }
}

impl fmt::Debug for StrayFilter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("StrayFilter").finish_non_exhaustive()
    }
}

fn stray_path(problem: &LoggedProblem) -> Option<&String> {
    match &problem.event {
        StartupEvent::Stray { to, .. } => Some(to),
        _ => None,
    }
}
