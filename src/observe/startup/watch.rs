//! Watches one Kafka startup for `krescue watch` and the dashboard, and reports what is new at each poll.
//!
//! The sources are the server log, the recovery threads in `/proc`, and the broker's metrics. The *meter* turns them
//! into bytes recovered and time left. A log's *origin* says whether it certainly belongs to the local broker.
//!
//! The watch switches to a better log file when the process opens one. If the log lacks a step because of its level or
//! a rotation, the watch infers the step from *signs*: the recovery threads and the open ports.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use super::attempts::{StartupHistory, failed_of};
use super::changes::StartupChanges;
use super::dir_reports::{Gauges, dir_reports};
use super::event_source::EventSource;
use super::log_bytes::LogBytes;
use super::log_file::server_log_of;
use super::meter::{StartupMeter, truncated_bytes};
use super::open_files::is_listening;
use super::report::{ProgressSource, SourceReport, StartupReport, WorkReport};
use super::threads::{ProcessIdentity, RecoveryThreads, ThreadReads};
use crate::observe::metrics::MetricsAgent;
use crate::observe::server_log::{
    LineTime, LogSource, LoggedProblem, LoggedStartup, LoggedStartups, StartupEnd, StartupEvent, StartupPhase,
    StrayFilter, Symptoms, TimedEvent,
};
use crate::observe::supervisor::{KernelKill, cpu_quota_of, kernel_kill_of, supervision_of};
use crate::terms::{Order, Timestamp};

const PROC: &str = "/proc";
/// The tolerance for clock adjustments since the process started, in ms.
const CLOCK_SLACK_MS: i64 = 5000;

/// How long to keep reading the server log after the broker has started. Kafka logs some losses only then, within a
/// tenth of a second.
pub(crate) const SETTLE: Duration = Duration::from_secs(3);

/// The interval at which `add_unlogged` checks the recovery threads and the open ports.
const SIGNS_INTERVAL: Duration = Duration::from_secs(1);

/// The pause between two searches for a better log is this many times as long as the last search. A broker can have
/// 100,000 files open.
const PAUSE_PER_SEARCH: u32 = 200;
const MAX_SEARCH_PAUSE: Duration = Duration::from_secs(30);

/// Whether a server log without a known process can still grow, as of the last poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LogGrowth {
    Possible,
    /// The log itself shows that it has ended.
    Ended,
    /// The caller found that the broker is gone.
    BrokerGone,
}

/// Whether a server log belongs to the local broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LogOrigin {
    Own,
    /// The log belongs to the local broker if it names the same log dirs.
    Perhaps,
}

#[derive(Debug)]
pub(crate) struct StartupWatch {
    process: Option<ProcessIdentity>,
    /// The start time of the process in Unix ms.
    began_ms: Option<i64>,
    events: EventSource,
    startups: LoggedStartups,
    meter: Option<StartupMeter>,
    origin: LogOrigin,
    /// Whether the log turned out to be another broker's.
    is_other_broker: bool,
    threads: Counters,
    log_at: Option<Timestamp>,
    growth: LogGrowth,
    gauges: Gauges,
    reported: Reported,
    /// When the process is next asked for a better log, which it opens only some seconds after its start.
    next_search: Option<Instant>,
    last_poll: Option<Instant>,
    signs: ProcessSigns,
    /// The filter that removes harmless stray partitions from the reported problems, if the caller has set one.
    pub(crate) strays: Option<StrayFilter>,
}

#[derive(Debug, Default)]
struct Counters {
    at: Option<Timestamp>,
    seen: RecoveryThreads,
    last: Vec<ThreadReads>,
    trouble: Option<String>,
}

/// What was already reported for the startup that started at `began`.
#[derive(Debug, Default)]
struct Reported {
    began: Option<LineTime>,
    finished: usize,
    troubles: usize,
    history: bool,
    changes: StartupChanges,
}

impl StartupWatch {
    /// Creates a watch. `process` is the broker, if it runs on this host. `logs` are the partitions and segments that
    /// it will recover, if its log dirs are visible. The broker counts as up once it has opened one of `ports`.
    pub(crate) fn new(
        process: Option<ProcessIdentity>,
        events: EventSource,
        logs: Option<Vec<LogBytes>>,
        origin: LogOrigin,
        ports: Vec<u16>,
        agents: Vec<MetricsAgent>,
    ) -> Self {
        let has_metrics = !agents.is_empty();
        let gauges = Gauges::start(agents);
        tracing::debug!(
            target: "startup",
            pid = process.map(|process| process.pid),
            events_from = events.source().name(),
            partitions = logs.as_ref().map(Vec::len),
            ?origin,
            has_metrics,
            "Watching a startup."
        );
        // The start time of this process is irrelevant to a log that may be another broker's.
        let own = if origin == LogOrigin::Own { process } else { None };
        Self {
            began_ms: own.and_then(|process| process.began_ms(Path::new(PROC))),
            process,
            events,
            startups: LoggedStartups::default(),
            meter: meter_of(logs, process),
            origin,
            is_other_broker: false,
            threads: Counters::default(),
            log_at: None,
            growth: LogGrowth::Possible,
            gauges,
            reported: Reported::default(),
            next_search: None,
            last_poll: None,
            signs: ProcessSigns { ports, ..ProcessSigns::default() },
            strays: None,
        }
    }

    /// Sets the segments that the startup reads, if they became known after the watch was created.
    pub(crate) fn take_logs(&mut self, logs: Option<Vec<LogBytes>>) {
        self.meter = meter_of(logs, self.process);
        self.reported = Reported { changes: std::mem::take(&mut self.reported.changes), ..Reported::default() };
    }

    pub(crate) fn has_process(&self) -> bool {
        self.process.is_some()
    }

    pub(crate) fn is_running(&self) -> bool {
        self.process.is_some_and(|process| process.is_running(Path::new(PROC)))
    }

    /// Returns whether the server log certainly belongs to the local broker.
    pub(crate) fn is_ours(&self) -> bool {
        self.origin == LogOrigin::Own && !self.is_other_broker
    }

    /// Returns whether the input is not a Kafka server log.
    pub(crate) fn is_foreign(&self) -> bool {
        self.events.log().is_some_and(|log| log.reader.is_foreign())
    }

    /// Returns whether the server log may still grow. For a file with a known process, the process must be running.
    /// Otherwise the log must not have ended.
    pub(crate) fn may_grow(&self) -> bool {
        if self.has_process() && self.reads_file() {
            return self.is_running();
        }
        self.growth == LogGrowth::Possible && self.no_log().is_none()
    }

    fn reads_file(&self) -> bool {
        self.events.log().is_some_and(LogSource::is_file)
    }

    /// Marks the broker as gone. The next poll reads the rest of its log file and ends the startup.
    pub(crate) fn give_up(&mut self) {
        self.growth = LogGrowth::BrokerGone;
    }

    /// Returns whether a log file is the only source, with no known process.
    pub(crate) fn is_by_file_alone(&self) -> bool {
        self.process.is_none() && self.reads_file()
    }

    /// Returns the reason why the server log is unavailable, as a clause; `None` if it is available.
    pub(crate) fn no_log(&self) -> Option<&str> {
        self.events.no_log()
    }

    /// Returns the watched startup: the newest in the log, unless it is older than the process.
    pub(crate) fn startup(&self) -> Option<&LoggedStartup> {
        let startup = self.startups.last()?;
        // A process that has not logged yet is not one of the startups in the rotated files.
        if self.process.is_some() && self.events.log().is_some_and(LogSource::is_silent) && !self.signs.is_only_source {
            return None;
        }
        // Ignore a startup that is older than the process. A log at level WARN has no line for the beginning of a
        // startup, so its end is compared instead.
        match (self.began_ms, startup.began.or_else(|| startup.ended_at()), self.events.zone_ms()) {
            (Some(process), Some(began), Some(zone)) => (began.0 - zone >= process - CLOCK_SLACK_MS).then_some(startup),
            _ => Some(startup),
        }
    }

    /// Spaces out the polls by `interval`, and returns the timeout for the next one.
    ///
    /// A running broker logs hundreds of lines a second and needs the CPUs, so this sleeps and returns zero. With only
    /// a server log, it returns `interval`, because new lines end the wait early.
    pub(crate) fn wait_for_poll(&mut self, interval: Duration) -> Duration {
        if !self.has_process() {
            return interval;
        }
        if let Some(last) = self.last_poll {
            std::thread::sleep(interval.saturating_sub(last.elapsed()));
        }
        self.last_poll = Some(Instant::now());
        Duration::ZERO
    }

    /// Polls all sources, waiting at most `timeout` for new log lines. Returns `None` until the log shows this
    /// startup.
    pub(crate) fn poll(&mut self, now: Timestamp, timeout: Duration) -> io::Result<Option<StartupReport>> {
        let proc = Path::new(PROC);
        // Check the process before reading the log, so that the last lines of a process that has exited are not missed.
        let own = if self.origin == LogOrigin::Own { self.process } else { None };
        let is_running = own.map(|process| process.is_running(proc));
        let before = self.read_threads(is_running);
        self.threads.seen.mark();
        let alive = (is_running != Some(false)).then_some(self.threads.seen.alive);
        if self.events.take(&mut self.startups, timeout, alive, now)? {
            self.log_at = Some(now);
        }
        if let (Some(process), Some(true)) = (own, is_running) {
            self.add_unlogged(process);
            self.search_log(process);
        }
        self.gauges.update(now);
        if self.growth != LogGrowth::BrokerGone {
            let is_over = self.events.log().is_some_and(|log| log.is_over(now.0));
            self.growth = if is_over { LogGrowth::Ended } else { LogGrowth::Possible };
        }
        let gone = is_running == Some(false) || (is_running.is_none() && self.growth != LogGrowth::Possible);
        if gone {
            self.events.finish(&mut self.startups);
        }
        if let Some(strays) = &mut self.strays {
            strays.apply(&mut self.startups);
        }
        let after = self.read_threads(is_running);
        let reads = self.threads.seen.reads();
        if reads.after != self.threads.last {
            self.threads.at = Some(now);
            self.threads.last.clone_from(&reads.after);
        }
        let reads = (before && after).then_some(reads);
        let report = if self.startup().is_some() {
            // The startups are moved out so that `self` can be borrowed mutably.
            let startups = std::mem::take(&mut self.startups);
            let report = startups.all().split_last().map(|(startup, earlier)| {
                self.check_origin(startup);
                if let Some(meter) = &mut self.meter {
                    meter.order(startup);
                    meter.measure(startup, reads.as_ref(), now.0);
                }
                let end = startup.end.clone().or_else(|| gone.then(|| self.end_after_exit(Some(startup))));
                self.report(startup, earlier, end, now)
            });
            self.startups = startups;
            report
        } else {
            gone.then(|| self.killed(now))
        };
        if let Some(report) = &report {
            self.reported.changes.log(report);
        }
        Ok(report)
    }

    /// Samples the recovery threads. Returns whether their counters are usable.
    fn read_threads(&mut self, is_running: Option<bool>) -> bool {
        let Some(process) = self.process else {
            return false;
        };
        match self.threads.seen.poll(Path::new(PROC), process.pid) {
            Ok(()) => true,
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                let why = "the process belongs to another user: run krescue as the broker's user or as root";
                self.threads.trouble = Some(why.to_owned());
                false
            }
            // After the process has exited, the last counters are still valid.
            Err(_) => is_running == Some(false),
        }
    }

    /// Returns the outcome of a startup whose process exited without logging an end.
    fn end_after_exit(&self, startup: Option<&LoggedStartup>) -> StartupEnd {
        match self.events.no_log() {
            None => startup.map_or(StartupEnd::Killed, LoggedStartup::end_if_gone),
            Some(why) => {
                StartupEnd::Died { cause: format!("the process exited, and only its log has the cause: {why}") }
            }
        }
    }

    /// Returns the report for a process that exited before it logged anything.
    fn killed(&self, now: Timestamp) -> StartupReport {
        StartupReport {
            at: now,
            phase: StartupPhase::Ended,
            dirs: Vec::new(),
            works: Vec::new(),
            finished: Vec::new(),
            segments_done: 0,
            progress: None,
            began: self.began_ms.map(Timestamp),
            history: None,
            troubles: Vec::new(),
            refused: 0,
            catch_up: None,
            first_pass: None,
            sources: self.sources(now),
            end: Some(self.end_after_exit(None)),
            bytes_by: None,
            kernel_kill: self.kernel_kill(),
        }
    }

    /// Returns the kernel's out-of-memory kill of the process, if the kernel log is readable and has one.
    fn kernel_kill(&self) -> Option<KernelKill> {
        let process = self.process?;
        kernel_kill_of(Path::new("/"), process.pid, process.began_s())
    }

    /// Builds the report of one poll. Finished partitions, problems and the history are included only once.
    fn report(
        &mut self,
        startup: &LoggedStartup,
        earlier: &[LoggedStartup],
        end: Option<StartupEnd>,
        now: Timestamp,
    ) -> StartupReport {
        if self.reported.began != startup.began {
            self.reported = Reported { began: startup.began, ..Reported::default() };
        }
        let dirs = dir_reports(startup, self.meter.as_ref(), &self.gauges, self.events.source());
        let place = |path: &str| dirs.iter().position(|dir| dir.path == path);
        let works = startup.working.iter().filter_map(|(name, work)| {
            let seen = self.meter.as_ref().and_then(|meter| meter.partition_progress(work, name));
            let segments = work.segments.or(seen.map(|seen| seen.segments));
            Some(WorkReport {
                dir: place(&work.dir)?,
                thread: work.lane,
                name: name.clone(),
                base_offset: work.base_offset,
                segments_done: work.segments_done,
                segments: segments.or_else(|| self.gauges.segments(startup, work)),
                bytes_done: seen.map_or(0, |seen| seen.bytes_done),
                bytes_total: seen.map(|seen| seen.bytes_total),
            })
        });
        let mut works: Vec<WorkReport> = works.collect();
        works.order_by_key(|work| (work.dir, work.thread));
        let new = startup.finished.get(self.reported.finished..).unwrap_or_default();
        let finished = new.iter().filter_map(|done| {
            let name = match &self.meter {
                Some(meter) if !meter.knows(&done.dir, &done.name) => &done.partition,
                _ => &done.name,
            };
            Some((place(&done.dir)?, name.clone()))
        });
        let by_log = || self.events.to_utc(startup.began?, self.log_at?);
        let began = self.began_ms.map(Timestamp).or_else(by_log);
        let report = StartupReport {
            at: now,
            phase: if end.is_some() { StartupPhase::Ended } else { startup.phase },
            works,
            finished: finished.collect(),
            segments_done: startup.segments_done,
            progress: self.meter.as_ref().map(StartupMeter::progress),
            began,
            history: (!self.reported.history).then(|| StartupHistory {
                failed: failed_of(earlier),
                supervision: self.process.map_or_default(|process| supervision_of(Path::new("/"), process.pid)),
            }),
            troubles: self.new_troubles(startup),
            refused: startup.refused,
            catch_up: None,
            first_pass: None,
            sources: self.sources(now),
            bytes_by: self.meter.as_ref().map(|meter| meter.bytes_source(self.events.source())),
            kernel_kill: (end.is_some() && startup.end.is_none()).then(|| self.kernel_kill()).flatten(),
            end,
            dirs,
        };
        self.reported.finished = startup.finished.len();
        self.reported.troubles = startup.troubles.len();
        self.reported.history = true;
        report
    }

    /// Returns the problems since the last poll, with the size of each truncation.
    fn new_troubles(&self, startup: &LoggedStartup) -> Vec<LoggedProblem> {
        let new = startup.troubles.get(self.reported.troubles..);
        let mut new = new.unwrap_or_default().to_vec();
        // After loading, the broker appends again, so file sizes no longer show what was truncated.
        if startup.phase <= StartupPhase::Loading
            && let Some(meter) = &self.meter
        {
            let root = self.process.map(|process| process.root(Path::new(PROC)));
            for trouble in &mut new {
                trouble.cut_bytes = truncated_bytes(trouble, meter, root.as_deref());
            }
        }
        new
    }

    fn sources(&self, now: Timestamp) -> Vec<SourceReport> {
        let mut sources = Vec::new();
        if self.has_process() {
            sources.push(SourceReport::new(ProgressSource::Threads, self.threads.at, self.threads.trouble.clone()));
        }
        sources.extend(self.events.reports(self.log_at, !self.has_process(), now));
        sources.extend(self.gauges.report());
        sources
    }

    /// Reads a pipe until it ends or `is_enough`, for at most [`SETTLE`]. The next poll reports what was read.
    ///
    /// The end of a pipe arrives a moment after its data. Until then, a finished excerpt looks like a growing log.
    pub(crate) fn read_ahead(&mut self, now: Timestamp, is_enough: fn(&LoggedStartup) -> bool) -> io::Result<()> {
        let EventSource::Log(log) = &mut self.events else {
            return Ok(());
        };
        let begin = Instant::now();
        while let Some(left) = SETTLE.checked_sub(begin.elapsed())
            && !(log.is_file() || log.reader.is_foreign() || log.is_over(now.0))
            && !self.startups.last().is_some_and(is_enough)
        {
            if log.take(&mut self.startups, left)? {
                self.log_at = Some(now);
            }
        }
        Ok(())
    }

    /// Makes the watch switch to a better log when the process opens one.
    pub(crate) fn follow_process_log(&mut self) {
        self.next_search = Some(Instant::now());
    }

    /// Returns what the log shows about a broker that was up.
    pub(crate) fn symptoms(&mut self) -> Option<&Symptoms> {
        // A log with no step of a startup and no failure is more likely an excerpt from a running broker.
        let is_routine = self.startup().is_some_and(|startup| {
            startup.phase == StartupPhase::Starting
                && startup.incarnation.is_none()
                && startup.refused == 0
                && startup.end_if_gone() == StartupEnd::Killed
        });
        match &mut self.events {
            EventSource::Log(log) => Some(log.reader.symptoms()).filter(|symptoms| symptoms.is_serving || is_routine),
            EventSource::Signs(_) => None,
        }
    }

    /// Switches to the server log that `process` has open, if a search is due and it is another file than the current.
    fn search_log(&mut self, process: ProcessIdentity) {
        let has_ended = self.startup().is_some_and(|startup| startup.end.is_some());
        let began = Instant::now();
        if has_ended || self.next_search.is_none_or(|due| began < due) {
            return;
        }
        let best = server_log_of(Path::new(PROC), process.pid).ok().flatten();
        self.next_search = Some(Instant::now() + MAX_SEARCH_PAUSE.min(began.elapsed() * PAUSE_PER_SEARCH));
        let current = self.events.log().and_then(LogSource::file_tail).map(|tail| &tail.path);
        let better = best.filter(|path| Some(path) != current);
        if let Some(log) = better.and_then(|path| LogSource::file(&path).ok()) {
            self.events = EventSource::Log(Box::new(log));
            self.startups = LoggedStartups::default();
        }
    }

    /// Drops the process and the files if the server log names an unknown log dir: it is then another broker's log.
    fn check_origin(&mut self, startup: &LoggedStartup) {
        if self.origin == LogOrigin::Own || startup.dirs.is_empty() {
            return;
        }
        self.origin = LogOrigin::Own;
        let is_ours = |path: &str| {
            let mut seen = self.meter.iter().flat_map(StartupMeter::seen);
            seen.any(|(known, _)| known == path)
        };
        if !startup.dirs.iter().all(|dir| is_ours(&dir.path)) {
            (self.meter, self.process) = (None, None);
            self.is_other_broker = true;
            tracing::info!(
                target: "startup",
                "The server log names log dirs that this broker does not have, so krescue follows only the log."
            );
        }
    }

    /// Adds the events that the server log lacks: `LoadingLogs` if recovery threads exist, and `Started` if a client
    /// port is open.
    fn add_unlogged(&mut self, process: ProcessIdentity) {
        let phase = self.startup().map(|startup| startup.phase);
        let is_due = self.signs.last.as_ref().is_none_or(|(at, _)| at.elapsed() >= SIGNS_INTERVAL);
        let is_wanted = self.no_log().is_none() && !self.signs.ports.is_empty() && phase != Some(StartupPhase::Ended);
        if !is_due || !is_wanted {
            return;
        }
        let seen = if self.threads.seen.alive > 0 {
            (phase < Some(StartupPhase::Loading)).then_some(StartupEvent::LoadingLogs)
        } else {
            is_listening(Path::new(PROC), process.pid, &self.signs.ports).then_some(StartupEvent::Started)
        };
        // After a change, add the event only when two checks in a row agree. That gives the log time to report the step
        // itself, or an error such as a second listener that cannot bind.
        let is_settled =
            self.signs.last.replace((Instant::now(), seen.clone())).is_none_or(|(_, before)| before == seen);
        if is_settled && let Some(event) = seen {
            if phase.is_none() {
                (self.startups, self.signs.is_only_source) = (LoggedStartups::default(), true);
            }
            self.startups.take(TimedEvent { time: LineTime::UNKNOWN, event });
        }
    }
}

/// Creates the meter for a startup of `process` that reads `logs`.
fn meter_of(logs: Option<Vec<LogBytes>>, process: Option<ProcessIdentity>) -> Option<StartupMeter> {
    let cores = process.and_then(|process| cpu_quota_of(Path::new("/"), process.pid));
    Some(StartupMeter::new(logs?).under_quota(cores))
}

/// What the process showed when it was last asked.
#[derive(Debug, Default)]
struct ProcessSigns {
    /// The ports that the broker opens once it is up.
    ports: Vec<u16>,
    last: Option<(Instant, Option<StartupEvent>)>,
    /// Whether only the process shows that there is a startup.
    is_only_source: bool,
}
