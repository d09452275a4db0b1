//! Folds server log events into startups, each with its progress and outcome.

mod ending;
pub(super) mod strays;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::terms::Offset;

use super::entities::LoadedLog;
use super::event::{BootEvent, LOADING_FAULT, RAFT_CLIENT};
use super::failure::Failure;
use super::line::LineTime;
use super::problem::BootProblem;
use super::reader::TimedEvent;

/// The phase of a startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BootPhase {
    /// The process is running and has not started to load partitions.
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

/// The outcome of a startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BootEnd {
    Up,
    /// The process exited by itself.
    Died {
        /// The error and its exception, from the server log.
        cause: String,
    },
    /// A signal caused an orderly shutdown. During recovery this loses all progress.
    Stopped {
        /// The signal, such as `SIGTERM`.
        signal: String,
    },
    /// The log ends abruptly: the process was killed, or the host lost power.
    Killed,
}

/// The state of a log dir during a startup.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BootDir {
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

impl BootDir {
    /// Threads log their counts in any order, so the largest count wins.
    fn update_counts(&mut self, done: u64, total: u64) {
        self.done = self.done.max(done);
        self.logs = self.logs.max(total);
    }
}

/// A partition that is being recovered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BootLog {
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
pub struct DoneLog {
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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Boot {
    /// The time of its first line; `None` if the log starts in the middle of it.
    pub began: Option<LineTime>,
    /// The time of its last event.
    pub last: Option<LineTime>,
    pub phase: BootPhase,
    /// The log dirs, in the order in which Kafka logged them.
    pub dirs: Vec<BootDir>,
    /// The partitions that are being recovered, by name.
    pub working: BTreeMap<String, BootLog>,
    /// The finished partitions, in order.
    pub finished: Vec<DoneLog>,
    lanes: BTreeMap<String, Lanes>,
    failure: Failure,
    /// The first signal that the process logged, also after it was up.
    signal: Option<(LineTime, String)>,
    /// The partitions that were loaded by then, and the total. Kafka goes on loading while it shuts down.
    pub(crate) logs_at_signal: Option<(u64, u64)>,
    /// Whether the last event was kept as a trouble, so that an exception now belongs to it.
    accepts_exception: bool,
    /// The number of segments read in full.
    pub segments_done: u64,
    /// The incarnation id with which the broker registers; `None` until it does.
    pub incarnation: Option<String>,
    /// The number of times the controller rejected the broker's registration.
    pub refused: u64,
    /// The problems, in order.
    pub troubles: Vec<BootProblem>,
    /// The time to load all partitions, in ms.
    pub loaded_in_ms: Option<u64>,
    /// The Kafka version, once it is logged.
    pub version: Option<String>,
    /// The outcome; `None` until the log shows one.
    pub end: Option<BootEnd>,
}

/// The startups in a server log, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Boots {
    boots: Vec<Boot>,
}

/// The number of startups that are kept. It is enough for any systemd start limit.
const MAX_BOOTS: usize = 64;
/// The number of problems kept per startup. The first ones are kept, because they are the causes.
const MAX_PROBLEMS: usize = 10_000;

impl Boots {
    /// Applies the next event.
    pub fn take(&mut self, timed: TimedEvent) {
        let is_start = timed.event == BootEvent::ProcessStarted;
        if is_start || self.last().is_some_and(|boot| boot.is_over_before(&timed)) {
            if let Some(boot) = self.boots.last_mut() {
                boot.close(boot.end_if_gone());
            }
            if self.boots.len() == MAX_BOOTS {
                self.boots.remove(0);
            }
            self.boots.push(Boot::new(is_start.then_some(timed.time)));
        }
        if is_start {
            return;
        }
        if self.boots.is_empty() {
            self.boots.push(Boot::new(None));
        }
        if let Some(boot) = self.boots.last_mut() {
            boot.take(timed);
        }
    }

    /// Returns the newest startup.
    pub fn last(&self) -> Option<&Boot> {
        self.boots.last()
    }

    /// Returns all known startups, oldest first.
    pub fn all(&self) -> &[Boot] {
        &self.boots
    }
}

impl Boot {
    fn new(began: Option<LineTime>) -> Self {
        Self {
            began,
            last: began,
            phase: BootPhase::Starting,
            dirs: Vec::new(),
            working: BTreeMap::new(),
            finished: Vec::new(),
            lanes: BTreeMap::new(),
            failure: Failure::default(),
            signal: None,
            logs_at_signal: None,
            accepts_exception: false,
            segments_done: 0,
            incarnation: None,
            refused: 0,
            troubles: Vec::new(),
            loaded_in_ms: None,
            version: None,
            end: None,
        }
    }

    /// Returns the number of finished partitions and the total, over all log dirs.
    pub fn logs(&self) -> (u64, u64) {
        self.dirs.iter().fold((0, 0), |(done, all), dir| (done + dir.done, all + dir.logs))
    }

    /// Returns the problems that lose records or leave them unserved.
    pub fn losses(&self) -> impl Iterator<Item = &BootProblem> {
        self.troubles.iter().filter(|trouble| trouble.is_loss())
    }

    fn take(&mut self, timed: TimedEvent) {
        if self.is_up_before(&timed) {
            self.close(BootEnd::Up);
        }
        self.last = Some(timed.time);
        if let BootEvent::Cause(exception) = timed.event {
            return self.take_exception(exception);
        }
        let before = self.troubles.len();
        self.take_event(timed);
        self.accepts_exception = self.troubles.len() > before;
    }

    fn take_event(&mut self, TimedEvent { time, event }: TimedEvent) {
        match self.emptied_by(event) {
            BootEvent::LoadingLogs => self.enter(BootPhase::Loading),
            BootEvent::DirUnclean { dir, logs } => self.announce_dir(&dir, true, logs),
            BootEvent::DirClean { dir, logs } => self.announce_dir(&dir, false, logs),
            BootEvent::DirEmpty { dir } => self.announce_dir(&dir, false, 0),
            BootEvent::SegmentBegun { log, dir, base_offset, of } => {
                let work = BootLog {
                    dir,
                    base_offset,
                    segments_done: of.map_or(0, |(done, _)| done),
                    segments: of.map(|(_, total)| total),
                    since: time,
                    lane: 0,
                };
                self.begin_segment(log, work);
            }
            BootEvent::SnapshotWritten { log, offset } => {
                // Snapshots are written at a roll and at a stop as well.
                if let Some(work) = self.working.get_mut(&log)
                    && offset > work.base_offset
                {
                    work.segments_done += 1;
                    work.base_offset = offset;
                    self.segments_done += 1;
                }
            }
            BootEvent::LogLoaded { log, dir, done, total } => self.finish_log(&log, &dir, done, total),
            BootEvent::LogDone { dir, name, done, total } => {
                self.free(&dir, &name, &name, None);
                self.dir(&dir, |dir| dir.update_counts(done, total));
            }
            BootEvent::LogFailed { path, dir, done, total } => {
                let name = path.rsplit('/').next().unwrap_or(&path).to_owned();
                self.free(&dir, &name, &name, None);
                self.dir(&dir, |dir| {
                    dir.update_counts(done, total);
                    dir.failed += 1;
                });
                let event = BootEvent::LogFailed { path, dir, done, total };
                self.add_problem(time, event);
            }
            BootEvent::LogsLoaded { took_ms, .. } => {
                self.loaded_in_ms = Some(took_ms);
                self.working.clear();
                self.enter(BootPhase::CatchingUp);
            }
            BootEvent::DirOffline { dir } => {
                self.dir(&dir, |dir| dir.offline = true);
                self.add_problem(time, BootEvent::DirOffline { dir });
            }
            BootEvent::Registering(incarnation) => self.incarnation = Some(incarnation),
            BootEvent::RegistrationRefused { .. } => self.refused += 1,
            BootEvent::ProcessStarted | BootEvent::Cause(_) => {}
            BootEvent::Unfenced => self.enter(BootPhase::Opening),
            BootEvent::Version(version) => self.version = Some(version),
            BootEvent::Started => self.close(BootEnd::Up),
            BootEvent::Signal(signal) => self.stop(time, signal),
            BootEvent::Fatal(text) => self.die(time, text),
            BootEvent::Error(text) if text.starts_with(LOADING_FAULT) => {
                self.loading_fault(time, text);
            }
            BootEvent::Error(text) if text.starts_with(RAFT_CLIENT) => self.retried(time, text),
            // Kafka logs the same for each replica that a reassignment adds.
            BootEvent::RecreatedEmpty { .. } if !self.dirs.iter().any(|dir| dir.offline || dir.failed > 0) => {}
            event @ (BootEvent::Cut { .. }
            | BootEvent::InvalidMessages { .. }
            | BootEvent::EmptyTried { .. }
            | BootEvent::Emptied { .. }
            | BootEvent::SegmentsDeleted { .. }
            | BootEvent::AllDeleted { .. }
            | BootEvent::Stray { .. }
            | BootEvent::RecreatedEmpty { .. }
            | BootEvent::MetadataNotApplied { .. }
            | BootEvent::CleanerDead
            | BootEvent::Error(_)) => self.add_problem(time, event),
        }
    }

    /// Turns a truncation to a segment's base offset into `Emptied`, if Kafka announced that it would empty the
    /// segment.
    fn emptied_by(&self, event: BootEvent) -> BootEvent {
        let BootEvent::Cut { log, dir, base_offset, offset } = event else {
            return event;
        };
        let tried = BootEvent::EmptyTried { log: log.clone(), dir: dir.clone(), base_offset };
        let mut troubles = self.troubles.iter();
        if offset == base_offset && troubles.any(|trouble| trouble.event == tried) {
            return BootEvent::Emptied { log, dir, base_offset };
        }
        BootEvent::Cut { log, dir, base_offset, offset }
    }

    fn enter(&mut self, phase: BootPhase) {
        if phase > self.phase {
            self.phase = phase;
            self.failure.survived = self.troubles.len();
        }
    }

    fn add_problem(&mut self, time: LineTime, event: BootEvent) {
        // The last slot is reserved for a fatal error.
        let reserved = usize::from(!matches!(event, BootEvent::Fatal(_)));
        if self.troubles.len() + reserved < MAX_PROBLEMS {
            self.troubles.push(BootProblem { time, event, cause: None, cut_bytes: None });
        }
    }

    /// Applies `change` to the log dir at `path`, adding the dir if it is new.
    fn dir(&mut self, path: &str, change: impl FnOnce(&mut BootDir)) {
        if let Some(dir) = self.dirs.iter_mut().find(|dir| dir.path == path) {
            return change(dir);
        }
        let mut dir = BootDir { path: path.to_owned(), ..BootDir::default() };
        change(&mut dir);
        self.dirs.push(dir);
    }

    fn announce_dir(&mut self, path: &str, unclean: bool, logs: u64) {
        self.enter(BootPhase::Loading);
        self.dir(path, |dir| {
            dir.unclean = Some(unclean);
            dir.logs = logs;
        });
    }

    fn begin_segment(&mut self, log: String, mut work: BootLog) {
        // The metadata log is recovered earlier and is not counted.
        if self.phase < BootPhase::Loading {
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

    /// Marks the partition dir `name` as finished and frees its thread. `partition` is its name in the recovery lines.
    fn free(&mut self, dir: &str, name: &str, partition: &str, took_ms: Option<u64>) {
        let work = self.working.remove(partition);
        let lane = work.map(|work| work.lane);
        if let Some(lane) = lane {
            self.lanes.entry(dir.to_owned()).or_default().free.push(lane);
        }
        self.finished.push(DoneLog {
            dir: dir.to_owned(),
            name: name.to_owned(),
            partition: partition.to_owned(),
            lane,
            took_ms,
        });
    }

    fn finish_log(&mut self, log: &LoadedLog, dir: &str, done: u64, total: u64) {
        let name = log.path.rsplit('/').next().unwrap_or(&log.path);
        // Kafka has already renamed the dir of a stray partition.
        self.free(dir, name, &log.partition.to_string(), Some(log.took_ms));
        self.dir(dir, |dir| dir.update_counts(done, total));
    }
}
