//! Infers startup progress when the server log cannot be read.
//!
//! The evidence is that recovery threads start and end, segments are opened, snapshots are written and a port opens. It
//! is turned into the events that the server log would give, so the rest of the code needs no special case.
//!
//! These events are one poll late and do not show truncations. Positions inside a segment come from the thread
//! counters. If those are not readable, only whole segments count.

use std::path::Path;

use crate::observe::server_log::{BootEvent, Boots, LineTime, TimedEvent};
use crate::terms::Timestamp;

use super::inferred_partitions::{InferredPartitions, LoadedDir};
use super::open_files::{OpenFiles, listening};
use super::threads::ProcessIdentity;

/// The number of polls between two checks of the files. One more is added per `PARTITIONS_PER_POLL` partitions, because the
/// cost of a check grows with them.
const POLLS_PER_CHECK: usize = 2;
const PARTITIONS_PER_POLL: usize = 1000;

/// The inputs for inferring a startup's progress without its server log.
#[derive(Debug)]
pub(crate) struct InferenceSources {
    /// The broker's process.
    pub life: ProcessIdentity,
    /// The log dirs, in the order of the broker's settings.
    pub dirs: Vec<LoadedDir>,
    /// The ports on which the broker will listen for clients.
    pub ports: Vec<u16>,
    /// The reason why the server log is unavailable, as a clause.
    pub no_log: String,
}

/// Infers the progress of one startup from its threads, files and sockets.
#[derive(Debug)]
pub(crate) struct InferredBoot {
    process: ProcessIdentity,
    began_ms: i64,
    logs: InferredPartitions,
    open: OpenFiles,
    ports: Vec<u16>,
    /// The sockets that were listening on those ports before the broker could.
    others: Vec<u64>,
    no_log: String,
    step: Step,
    /// The number of polls since the files were last checked.
    polls: usize,
    /// Whether segments were open at the last poll although no recovery thread was seen.
    was_opened: bool,
    /// The time of the last inferred event.
    at: Option<Timestamp>,
    /// The time at which loading was first seen.
    loading_since: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Unseen,
    Starting,
    Loading,
    Loaded,
    Up,
}

impl InferredBoot {
    /// Creates a tracker that has not polled yet.
    pub(crate) fn new(sources: InferenceSources) -> Self {
        let InferenceSources { life, dirs, ports, no_log } = sources;
        let began_ms = life.began_ms(Path::new("/proc")).unwrap_or(0);
        Self {
            process: life,
            began_ms,
            logs: InferredPartitions::new(dirs, began_ms / 1000),
            open: OpenFiles::default(),
            ports,
            others: Vec::new(),
            no_log,
            step: Step::Unseen,
            polls: 0,
            was_opened: false,
            at: None,
            loading_since: Timestamp(began_ms),
        }
    }

    /// Returns the reason why the server log is unavailable.
    pub(super) fn no_log(&self) -> &str {
        &self.no_log
    }

    /// Returns the time of the last inferred event.
    pub(super) fn at(&self) -> Option<Timestamp> {
        self.at
    }

    /// Polls the running process. `threads` is the number of live recovery threads.
    pub(super) fn poll(&mut self, boots: &mut Boots, threads: usize, now: Timestamp) {
        let mut events = Vec::new();
        if self.step == Step::Unseen {
            boots.take(TimedEvent { time: LineTime(self.began_ms), event: BootEvent::ProcessStarted });
            self.step = Step::Starting;
        }
        match self.step {
            Step::Unseen | Step::Up => {}
            Step::Starting => self.poll_for_loading(threads, now, &mut events),
            Step::Loading if threads == 0 => self.end_load(now, &mut events),
            Step::Loading => self.poll_partitions(threads, now, &mut events),
            Step::Loaded => {
                if self.listens() {
                    self.step = Step::Up;
                    events.push(BootEvent::Started);
                }
            }
        }
        if !events.is_empty() {
            self.at = Some(now);
        }
        let time = LineTime(now.0);
        for event in events {
            boots.take(TimedEvent { time, event });
        }
    }

    fn poll_for_loading(&mut self, threads: usize, now: Timestamp, events: &mut Vec<BootEvent>) {
        self.polls += 1;
        if threads > 0 {
            self.step = Step::Loading;
            self.loading_since = now;
            self.logs.begin(events);
            self.polls = POLLS_PER_CHECK;
            return self.poll_partitions(threads, now, events);
        }
        let opened = self.opened();
        let sees_sockets = opened.is_some();
        let opened = opened.is_some_and(|opened| self.logs.has_one_of(&opened));
        if opened && !self.was_opened {
            // A thread may have started since the threads were counted. Check once more, and report the open segments
            // again then.
            self.was_opened = true;
            self.open = OpenFiles::default();
        } else if opened || self.is_open(sees_sockets) {
            self.logs.begin(events);
            self.end_load(now, events);
        } else {
            let pid = self.process.pid;
            self.others = listening(Path::new("/proc"), pid, &self.ports);
        }
    }

    fn poll_partitions(&mut self, threads: usize, now: Timestamp, events: &mut Vec<BootEvent>) {
        self.polls += 1;
        if self.polls <= POLLS_PER_CHECK + self.logs.left() / PARTITIONS_PER_POLL {
            return;
        }
        self.polls = 0;
        let opened = self.opened();
        self.logs.poll(opened.as_deref(), threads, now, events);
    }

    fn end_load(&mut self, now: Timestamp, events: &mut Vec<BootEvent>) {
        self.step = Step::Loaded;
        let took = now.0.saturating_sub(self.loading_since.0);
        events.push(BootEvent::LogsLoaded { logs: self.logs.all() as u64, took_ms: took.max(0).unsigned_abs() });
    }

    /// Returns the segments opened since the last poll; `None` if the descriptors are not readable.
    fn opened(&mut self) -> Option<Vec<std::path::PathBuf>> {
        self.open.poll(Path::new("/proc"), self.process.pid).ok()
    }

    /// Returns whether a client port is open now.
    fn listens(&mut self) -> bool {
        let sees_sockets = self.opened().is_some();
        self.is_open(sees_sockets)
    }

    /// Returns whether a client port is open, by the descriptors of the last poll. Opening it is the last step of a
    /// startup.
    fn is_open(&self, sees_sockets: bool) -> bool {
        let sockets = listening(Path::new("/proc"), self.process.pid, &self.ports);
        sockets.iter().any(
            |inode| {
                if sees_sockets { self.open.has_socket(*inode) } else { !self.others.contains(inode) }
            },
        )
    }
}
