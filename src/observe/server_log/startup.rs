//! Folds server log events into startups, each with its progress, its problems and its outcome.
//!
//! A startup that does not succeed ends by a fatal error, a signal, a hang or a kill.
//!
//! [`StrayFilter`] takes the harmless stray partitions out of the problems. Kafka logs the same line for a topic that
//! was deleted while the broker was down, and for one that its metadata has lost.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use super::event::{LOADING_FAULT_PREFIX, RAFT_PREFIX, StartupEvent};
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
    pub logs_total: u64,
    /// The number of finished partitions, including failed ones.
    pub logs_done: u64,
    pub logs_failed: u64,
    pub offline: bool,
}

impl LoadingDir {
    /// Threads log their counts in any order, so the largest count wins.
    fn update_counts(&mut self, done: u64, total: u64) {
        self.logs_done = self.logs_done.max(done);
        self.logs_total = self.logs_total.max(total);
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveringPartition {
    pub dir: String,
    /// The base offset of the segment that is being read.
    pub base_offset: Offset,
    pub segments_done: u64,
    /// The number of segments to read; `None` from Kafka 4.0 on, which does not log it.
    pub segments_total: Option<u64>,
    pub segment_began_at: LineTime,
    /// The number of its recovery thread within the log dir, from 0. Kafka does not log the thread, so it is inferred:
    /// a thread takes the next partition when it finishes one.
    pub thread: usize,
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
    pub thread: Option<usize>,
    /// The load time in ms; `None` if it failed or the time is unknown.
    pub took_ms: Option<u64>,
}

/// The recovery threads of a log dir, inferred from the server log.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct ThreadNumbers {
    count: usize,
    /// The idle threads, with the most recently freed one last.
    free: Vec<usize>,
}

impl ThreadNumbers {
    fn acquire(&mut self) -> usize {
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
    pub last_event_at: Option<LineTime>,
    pub phase: StartupPhase,
    /// The log dirs, in the order in which Kafka logged them.
    pub dirs: Vec<LoadingDir>,
    /// The partitions that are being recovered, by name.
    pub recovering: BTreeMap<String, RecoveringPartition>,
    /// The finished partitions, in order.
    pub finished: Vec<FinishedPartition>,
    threads_by_dir: BTreeMap<String, ThreadNumbers>,
    failure: FailureEvidence,
    /// The first signal that the process logged, also after it was up.
    pub(crate) signal: Option<(LineTime, String)>,
    /// The partitions that were loaded by then, and the total. Kafka goes on loading while it shuts down.
    pub(crate) progress_at_signal: Option<(u64, u64)>,
    /// Whether the last event was kept as a problem, so that an exception now belongs to it.
    accepts_exception: bool,
    /// The number of segments read in full.
    pub segments_done: u64,
    /// The incarnation id with which the broker registers; `None` until it does.
    pub incarnation: Option<String>,
    /// The number of times the controller rejected the broker's registration.
    pub refused_registrations: u64,
    /// The oldest problem is the first.
    pub problems: Vec<LoggedProblem>,
    pub loaded_in_ms: Option<u64>,
    /// The Kafka version, once it is logged.
    pub version: Option<String>,
    /// The outcome; `None` until the log shows one.
    pub end: Option<StartupEnd>,
}

impl LoggedStartup {
    /// Returns the number of finished partitions and the total, over all log dirs.
    pub fn partitions_done_and_total(&self) -> (u64, u64) {
        self.dirs.iter().fold((0, 0), |(done, all), dir| (done + dir.logs_done, all + dir.logs_total))
    }

    /// Returns the problems that lose records or leave them unserved.
    pub fn losses(&self) -> impl Iterator<Item = &LoggedProblem> {
        self.problems.iter().filter(|problem| problem.is_loss())
    }

    fn take(&mut self, timed: TimedEvent) {
        if self.is_up_before(&timed) {
            self.end_with(StartupEnd::Up);
        }
        self.last_event_at = Some(timed.time);
        if let StartupEvent::Cause(exception) = timed.event {
            return self.take_exception(exception);
        }
        let problems_before = self.problems.len();
        self.take_event(timed);
        self.accepts_exception = self.problems.len() > problems_before;
    }

    /// Applies one event: it advances the phase or the progress, ends the startup, or becomes a problem. In an event,
    /// `log` is a partition, and `of` has its finished segments and their total.
    fn take_event(&mut self, TimedEvent { time, event }: TimedEvent) {
        match self.recognize_emptied(event) {
            StartupEvent::LoadingLogs => self.enter_phase(StartupPhase::Loading),
            StartupEvent::DirUnclean { dir, logs } => self.announce_dir(&dir, true, logs),
            StartupEvent::DirClean { dir, logs } => self.announce_dir(&dir, false, logs),
            StartupEvent::DirEmpty { dir } => self.announce_dir(&dir, false, 0),
            StartupEvent::SegmentBegun { log, dir, base_offset, of } => {
                let work = RecoveringPartition {
                    dir,
                    base_offset,
                    segments_done: of.map_or(0, |(done, _)| done),
                    segments_total: of.map(|(_, total)| total),
                    segment_began_at: time,
                    thread: 0,
                };
                self.begin_segment(log, work);
            }
            StartupEvent::SnapshotWritten { log, offset } => {
                // Snapshots are written at a roll and at a stop as well.
                if let Some(work) = self.recovering.get_mut(&log)
                    && offset > work.base_offset
                {
                    work.segments_done += 1;
                    work.base_offset = offset;
                    self.segments_done += 1;
                }
            }
            StartupEvent::LogLoaded { log, dir, done, total } => {
                // Kafka has already renamed the dir of a stray partition.
                self.finish_partition(&dir, base_name(&log.path), &log.partition.to_string(), Some(log.took_ms));
                self.update_dir(&dir, |dir| dir.update_counts(done, total));
            }
            // This event is inferred from the partition's files, so it has no load time.
            StartupEvent::LogDone { dir, name, done, total } => {
                self.finish_partition(&dir, &name, &name, None);
                self.update_dir(&dir, |dir| dir.update_counts(done, total));
            }
            StartupEvent::LogFailed { path, dir, done, total } => {
                self.finish_partition(&dir, base_name(&path), base_name(&path), None);
                self.update_dir(&dir, |dir| {
                    dir.update_counts(done, total);
                    dir.logs_failed += 1;
                });
                self.add_problem(time, StartupEvent::LogFailed { path, dir, done, total });
            }
            StartupEvent::LogsLoaded { took_ms, .. } => {
                self.loaded_in_ms = Some(took_ms);
                self.recovering.clear();
                self.enter_phase(StartupPhase::CatchingUp);
            }
            StartupEvent::DirOffline { dir } => {
                self.update_dir(&dir, |dir| dir.offline = true);
                self.add_problem(time, StartupEvent::DirOffline { dir });
            }
            StartupEvent::Registering(incarnation) => self.incarnation = Some(incarnation),
            StartupEvent::RegistrationRefused { .. } => self.refused_registrations += 1,
            StartupEvent::ProcessStarted | StartupEvent::Cause(_) => {}
            StartupEvent::Unfenced => self.enter_phase(StartupPhase::Opening),
            StartupEvent::Version(version) => self.version = Some(version),
            StartupEvent::Started => self.end_with(StartupEnd::Up),
            StartupEvent::Signal(signal) => self.on_signal(time, signal),
            StartupEvent::Fatal(text) => self.on_fatal_error(time, text),
            StartupEvent::Error(text) if text.starts_with(LOADING_FAULT_PREFIX) => self.add_loading_fault(time, text),
            // Kafka repeats these errors about its connections to the controllers at each retry.
            StartupEvent::Error(text) if text.starts_with(RAFT_PREFIX) => self.add_retried_error(time, text),
            // Ignore this unless a log dir has failed. Kafka logs the same for each replica that a reassignment adds.
            StartupEvent::RecreatedEmpty { .. } if !self.dirs.iter().any(|dir| dir.offline || dir.logs_failed > 0) => {}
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

    /// Turns a truncation (`Cut`) to a segment's base offset into `Emptied`, if Kafka has announced that it would empty
    /// the segment (`EmptyTried`).
    fn recognize_emptied(&self, event: StartupEvent) -> StartupEvent {
        let StartupEvent::Cut { log, dir, base_offset, offset } = event else {
            return event;
        };
        let tried = StartupEvent::EmptyTried { log: log.clone(), dir: dir.clone(), base_offset };
        let mut problems = self.problems.iter();
        if offset == base_offset && problems.any(|problem| problem.event == tried) {
            return StartupEvent::Emptied { log, dir, base_offset };
        }
        StartupEvent::Cut { log, dir, base_offset, offset }
    }

    /// Advances to a later phase. The problems so far did not stop the startup, so `survived_count` excludes them from
    /// the causes of a later failure.
    fn enter_phase(&mut self, phase: StartupPhase) {
        if phase > self.phase {
            self.phase = phase;
            self.failure.survived_count = self.problems.len();
        }
    }

    fn add_problem(&mut self, time: LineTime, event: StartupEvent) {
        // The last slot is reserved for a fatal error.
        let reserved = usize::from(!matches!(event, StartupEvent::Fatal(_)));
        if self.problems.len() + reserved < MAX_PROBLEMS {
            self.problems.push(LoggedProblem { time, event, cause: None, cut_bytes: None });
        }
    }

    /// Applies `change` to the log dir at `path`, adding the dir if it is new.
    fn update_dir(&mut self, path: &str, change: impl FnOnce(&mut LoadingDir)) {
        if let Some(dir) = self.dirs.iter_mut().find(|dir| dir.path == path) {
            return change(dir);
        }
        let mut dir = LoadingDir { path: path.to_owned(), ..LoadingDir::default() };
        change(&mut dir);
        self.dirs.push(dir);
    }

    fn announce_dir(&mut self, path: &str, unclean: bool, logs: u64) {
        self.enter_phase(StartupPhase::Loading);
        self.update_dir(path, |dir| {
            dir.unclean = Some(unclean);
            dir.logs_total = logs;
        });
    }

    fn begin_segment(&mut self, log: String, mut work: RecoveringPartition) {
        // The metadata log is recovered earlier and is not counted.
        if self.phase < StartupPhase::Loading {
            return;
        }
        match self.recovering.get(&log) {
            Some(previous) => {
                work.thread = previous.thread;
                if work.segments_total.is_none() {
                    work.segments_done = previous.segments_done;
                }
            }
            None => work.thread = self.threads_by_dir.entry(work.dir.clone()).or_default().acquire(),
        }
        self.recovering.insert(log, work);
    }

    /// Marks the partition dir `name` as finished and frees its thread. `partition` is its name in the recovery lines.
    fn finish_partition(&mut self, dir: &str, name: &str, partition: &str, took_ms: Option<u64>) {
        let work = self.recovering.remove(partition);
        let thread = work.map(|work| work.thread);
        if let Some(thread) = thread {
            self.threads_by_dir.entry(dir.to_owned()).or_default().free.push(thread);
        }
        self.finished.push(FinishedPartition {
            dir: dir.to_owned(),
            name: name.to_owned(),
            partition: partition.to_owned(),
            thread,
            took_ms,
        });
    }

    /// Returns why the startup hangs; `None` if the log shows no hang.
    pub(crate) fn hang_cause(&self) -> Option<String> {
        let is_waiting = self.phase == StartupPhase::Starting;
        if is_waiting { self.failure.hang_cause(&self.problems) } else { None }
    }

    /// Returns the first fatal error, including one after the broker had started.
    pub(crate) fn fatal_error(&self) -> Option<String> {
        self.failure.fatal_cause(&self.problems)
    }

    /// Returns the line that the cause of a failure begins with.
    pub(super) fn failure_line(&self) -> Option<&LoggedProblem> {
        self.failure.main_line(&self.problems, self.last_event_at?)
    }

    /// Returns how the startup ended, given that its process is gone.
    pub(crate) fn end_if_gone(&self) -> StartupEnd {
        self.end.clone().unwrap_or_else(|| {
            let last_error = || self.failure.last_error_cause(&self.problems, self.last_event_at?);
            let cause = self.hang_cause().or_else(last_error);
            // After the unfencing only a moment is left, and the log may lack the "started" line, so assume success.
            let without_cause = if self.phase == StartupPhase::Opening { StartupEnd::Up } else { StartupEnd::Killed };
            cause.map_or(without_cause, |cause| StartupEnd::Died { cause })
        })
    }

    /// Checks whether the broker must have been up before `next`, although no line has said that it started.
    ///
    /// That holds after the unfencing if `next` is a signal or the version line, or comes more than 10 s later and is
    /// not an error about the startup.
    fn is_up_before(&self, next: &TimedEvent) -> bool {
        const MAX_OPENING_MS: i64 = 10_000;
        let is_later = self.last_event_at.is_some_and(|last| next.time.0.saturating_sub(last.0) > MAX_OPENING_MS);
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
    fn end_with(&mut self, end: StartupEnd) {
        if self.end.is_none() {
            if end == StartupEnd::Up {
                self.failure.survived_count = self.problems.len();
            }
            self.end = Some(end);
            self.phase = StartupPhase::Ended;
        }
    }

    /// Returns the time of the fatal error or the signal, whichever came first, or else of the last event.
    pub(crate) fn ended_at(&self) -> Option<LineTime> {
        let ends = self.fatal_at().into_iter().chain(self.signal.as_ref().map(|(at, _)| *at));
        ends.min().or(self.last_event_at).filter(|at| *at != LineTime::UNKNOWN)
    }

    /// Checks whether `next` is the fatal error of a later process. A log of errors alone shows no process start.
    fn is_over_before(&self, next: &TimedEvent) -> bool {
        const MAX_EXIT_MS: i64 = 60_000;
        let is_long_ago = |at: LineTime| at != LineTime::UNKNOWN && next.time.0.saturating_sub(at.0) > MAX_EXIT_MS;
        self.began.is_none() && matches!(next.event, StartupEvent::Fatal(_)) && self.fatal_at().is_some_and(is_long_ago)
    }

    pub(crate) fn fatal_at(&self) -> Option<LineTime> {
        let mut problems = self.problems.iter();
        Some(problems.find(|problem| matches!(problem.event, StartupEvent::Fatal(_)))?.time)
    }

    fn on_signal(&mut self, time: LineTime, signal: String) {
        self.progress_at_signal = self.progress_at_signal.or(Some(self.partitions_done_and_total()));
        self.signal.get_or_insert_with(|| (time, signal.clone()));
        // A signal that ends a hanging startup is not the cause of the failure.
        let hang = self.hang_cause().map(|cause| StartupEnd::Died { cause });
        self.end_with(hang.unwrap_or(StartupEnd::Stopped { signal }));
    }

    fn on_fatal_error(&mut self, time: LineTime, text: String) {
        self.add_problem(time, StartupEvent::Fatal(text.clone()));
        let cause = self.fatal_error().unwrap_or(text);
        self.end_with(StartupEnd::Died { cause });
    }

    /// Keeps only the first fault: Kafka logs another one for each record that depends on the missing metadata.
    fn add_loading_fault(&mut self, time: LineTime, what: String) {
        self.failure.hangs |= what.contains("error initializing new publishers");
        if self.failure.loading_fault_index.is_none() {
            self.failure.loading_fault_index = Some(self.problems.len());
            self.add_problem(time, StartupEvent::MetadataNotApplied { what });
        }
    }

    /// Keeps an error that Kafka logs at each retry only once, with its newest time.
    fn add_retried_error(&mut self, time: LineTime, text: String) {
        let event = StartupEvent::Error(text);
        let mut recent = self.problems.iter_mut().skip(self.failure.survived_count);
        match recent.rfind(|problem| problem.event == event) {
            Some(repeated) => repeated.time = time,
            None => self.add_problem(time, event),
        }
    }

    /// Attaches an exception to the last problem. If that was fatal, the cause of the death is rebuilt with it.
    fn take_exception(&mut self, exception: String) {
        if !self.accepts_exception {
            return;
        }
        let Some(problem) = self.problems.last_mut() else {
            return;
        };
        add_exception(problem, exception);
        if matches!(problem.event, StartupEvent::Fatal(_))
            && let Some(StartupEnd::Died { cause }) = &mut self.end
            && let Some(fatal) = self.failure.fatal_cause(&self.problems)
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
    /// Applies an event to the newest startup, or begins a new one with it.
    pub fn add_event(&mut self, timed: TimedEvent) {
        let is_start = timed.event == StartupEvent::ProcessStarted;
        if is_start || self.last().is_some_and(|startup| startup.is_over_before(&timed)) {
            if let Some(startup) = self.startups.last_mut() {
                startup.end_with(startup.end_if_gone());
            }
            if self.startups.len() == MAX_STARTUPS {
                self.startups.remove(0);
            }
            let began = is_start.then_some(timed.time);
            self.startups.push(LoggedStartup { began, last_event_at: began, ..LoggedStartup::default() });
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
type FindHarmless = dyn Fn(Vec<String>) -> BTreeSet<String> + Send + Sync;

/// Hides the reports of harmless stray partitions. `harmful` has the paths that were checked and must stay.
pub(crate) struct StrayFilter {
    find_harmless: Box<FindHarmless>,
    harmful: BTreeSet<String>,
}

impl StrayFilter {
    pub(crate) fn new(find_harmless: Box<FindHarmless>) -> Self {
        Self { find_harmless, harmful: BTreeSet::new() }
    }

    /// Removes the harmless stray partitions from the problems of the newest startup.
    pub(crate) fn remove_harmless(&mut self, startups: &mut LoggedStartups) {
        let Some(startup) = startups.startups.last_mut() else {
            return;
        };
        let reported = startup.problems.iter().filter_map(stray_path);
        let new: Vec<String> = reported.filter(|path| !self.harmful.contains(*path)).cloned().collect();
        if new.is_empty() {
            return;
        }
        let harmless = (self.find_harmless)(new.clone());
        self.harmful.extend(new.into_iter().filter(|path| !harmless.contains(path)));
        let stays = |problem: &LoggedProblem| stray_path(problem).is_none_or(|path| !harmless.contains(path));
        let survived = startup.problems.iter().take(startup.failure.survived_count);
        startup.failure.survived_count = survived.filter(|problem| stays(problem)).count();
        startup.accepts_exception &= startup.problems.last().is_some_and(stays);
        startup.problems.retain(stays);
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
