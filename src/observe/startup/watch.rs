//! Watches one Kafka startup for `krescue watch` and the dashboard, and reports what is new at each poll.
//!
//! The sources are the server log, the recovery threads in `/proc`, and the broker's metrics. `StartupMeter` turns them
//! into bytes recovered and time left.
//!
//! The watch switches to a better log file when the process opens one. If the log lacks a phase because of its level or
//! a rotation, the watch infers the phase from the recovery threads and the open ports.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use super::attempts::{StartupHistory, failed_attempts_in};
use super::changes::StartupChanges;
use super::event_source::EventSource;
use super::log_bytes::PartitionToRecover;
use super::log_file::server_log_of;
use super::meter::{ReadCounters, StartupMeter, truncated_bytes};
use super::open_files::is_listening;
use super::report::{DirReport, ProgressSource, RecoveryThreadReport, SourceReport, StartupReport};
use super::threads::{ProcessIdentity, RecoveryThreads, ThreadReads};
use crate::observe::metrics::{MetricsAgent, MetricsPoller, StartupMetrics};
use crate::observe::server_log::{
    LineTime, LogSource, LoggedProblem, LoggedStartup, LoggedStartups, RecoveringPartition, StartupEnd, StartupEvent,
    StartupPhase, StrayFilter, Symptoms, TimedEvent,
};
use crate::observe::supervisor::{KernelKill, cpu_quota_of, kernel_kill_of, supervision_of};
use crate::terms::{Order, Timestamp};

const PROC: &str = "/proc";
/// The tolerance for clock adjustments since the process started, in ms.
const CLOCK_SLACK_MS: i64 = 5000;

/// How long to keep reading the server log after the broker has started. Kafka logs some losses only then, within a
/// tenth of a second.
pub(crate) const LINGER_TIME: Duration = Duration::from_secs(3);

/// The interval at which `add_unlogged_events` checks the recovery threads and the open ports.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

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
    threads: ThreadSamples,
    last_data_at: Option<Timestamp>,
    growth: LogGrowth,
    gauges: Gauges,
    reported: Reported,
    /// When the process is next asked for a better log, which it opens only some seconds after its start.
    next_search: Option<Instant>,
    last_poll: Option<Instant>,
    probe: PhaseProbe,
    /// The filter that removes harmless stray partitions from the reported problems, if the caller has set one.
    pub(crate) stray_filter: Option<StrayFilter>,
}

/// The recovery threads, with their counters at the last poll.
#[derive(Debug, Default)]
struct ThreadSamples {
    changed_at: Option<Timestamp>,
    tracker: RecoveryThreads,
    last_reads: Vec<ThreadReads>,
    problem: Option<String>,
}

/// What was already reported for the startup that started at `began`.
#[derive(Debug, Default)]
struct Reported {
    began: Option<LineTime>,
    finished_count: usize,
    problem_count: usize,
    has_history: bool,
    changes: StartupChanges,
}

impl StartupWatch {
    /// Creates a watch. `process` is the broker, if it runs on this host. `logs` are the partitions and segments that
    /// it will recover, if its log dirs are visible. The broker counts as up once it has opened one of `ports`.
    pub(crate) fn new(
        process: Option<ProcessIdentity>,
        events: EventSource,
        logs: Option<Vec<PartitionToRecover>>,
        origin: LogOrigin,
        ports: Vec<u16>,
        agents: Vec<MetricsAgent>,
    ) -> Self {
        let has_metrics = !agents.is_empty();
        let gauges = Gauges::start(agents);
        tracing::debug!(
            target: "startup",
            pid = process.map(|process| process.pid),
            events_from = events.progress_source().name(),
            partitions = logs.as_ref().map(Vec::len),
            ?origin,
            has_metrics,
            "Watching a startup."
        );
        // The start time of this process is irrelevant to a log that may be another broker's.
        let own_process = if origin == LogOrigin::Own { process } else { None };
        Self {
            began_ms: own_process.and_then(|process| process.began_ms(Path::new(PROC))),
            process,
            events,
            startups: LoggedStartups::default(),
            meter: new_meter(logs, process),
            origin,
            is_other_broker: false,
            threads: ThreadSamples::default(),
            last_data_at: None,
            growth: LogGrowth::Possible,
            gauges,
            reported: Reported::default(),
            next_search: None,
            last_poll: None,
            probe: PhaseProbe { ports, ..PhaseProbe::default() },
            stray_filter: None,
        }
    }

    /// Sets the segments that the startup reads, if they became known after the watch was created.
    pub(crate) fn set_partitions_to_recover(&mut self, logs: Option<Vec<PartitionToRecover>>) {
        self.meter = new_meter(logs, self.process);
        self.reported = Reported { changes: std::mem::take(&mut self.reported.changes), ..Reported::default() };
    }

    pub(crate) fn has_process(&self) -> bool {
        self.process.is_some()
    }

    pub(crate) fn is_running(&self) -> bool {
        self.process.is_some_and(|process| process.is_running(Path::new(PROC)))
    }

    /// Returns whether the server log certainly belongs to the local broker.
    pub(crate) fn is_local_broker_log(&self) -> bool {
        self.origin == LogOrigin::Own && !self.is_other_broker
    }

    pub(crate) fn has_only_unparsed_lines(&self) -> bool {
        self.events.server_log().is_some_and(|log| log.reader.has_only_unparsed_lines())
    }

    /// Returns whether the server log may still grow. For a file with a known process, the process must be running.
    /// Otherwise the log must not have ended.
    pub(crate) fn log_may_grow(&self) -> bool {
        if self.has_process() && self.reads_file() {
            return self.is_running();
        }
        self.growth == LogGrowth::Possible && self.no_log_reason().is_none()
    }

    fn reads_file(&self) -> bool {
        self.events.server_log().is_some_and(LogSource::is_file)
    }

    /// Marks the broker as gone. The next poll reads the rest of its log file and ends the startup.
    pub(crate) fn mark_broker_gone(&mut self) {
        self.growth = LogGrowth::BrokerGone;
    }

    /// Returns whether a log file is the only source, with no known process.
    pub(crate) fn has_only_log_file(&self) -> bool {
        self.process.is_none() && self.reads_file()
    }

    /// Returns the reason why the server log is unavailable, as a clause; `None` if it is available.
    pub(crate) fn no_log_reason(&self) -> Option<&str> {
        self.events.no_log_reason()
    }

    /// Returns the watched startup: the newest in the log, unless it is older than the process.
    pub(crate) fn startup(&self) -> Option<&LoggedStartup> {
        let startup = self.startups.last()?;
        // A process that has not logged yet is not one of the startups in the rotated files.
        if self.process.is_some()
            && self.events.server_log().is_some_and(LogSource::has_no_lines_yet)
            && !self.probe.is_only_source
        {
            return None;
        }
        // Ignore a startup that is older than the process. A log at level WARN has no line for the beginning of a
        // startup, so its end is compared instead.
        match (self.began_ms, startup.began.or_else(|| startup.ended_at()), self.events.utc_offset_ms()) {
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
        // Check the process before reading the log, so that the last lines of a process that has exited are not missed.
        let own_process = if self.origin == LogOrigin::Own { self.process } else { None };
        let is_running = own_process.map(|process| process.is_running(Path::new(PROC)));
        // The threads are sampled before and after the log is read, so that the two samples bracket its lines.
        let has_counters_before = self.read_threads(is_running);
        self.threads.tracker.save_baseline();
        let live_threads = (is_running != Some(false)).then_some(self.threads.tracker.alive_count);
        if self.events.read_events(&mut self.startups, timeout, live_threads, now)? {
            self.last_data_at = Some(now);
        }
        if let (Some(process), Some(true)) = (own_process, is_running) {
            self.add_unlogged_events(process);
            self.switch_to_better_log(process);
        }
        self.gauges.update(now);
        if self.growth != LogGrowth::BrokerGone {
            let is_over = self.events.server_log().is_some_and(|log| log.has_ended(now.0));
            self.growth = if is_over { LogGrowth::Ended } else { LogGrowth::Possible };
        }
        // Without a process, only the log can show that the broker is gone.
        let is_gone = !is_running.unwrap_or(self.growth == LogGrowth::Possible);
        if is_gone {
            self.events.finish(&mut self.startups);
        }
        if let Some(strays) = &mut self.stray_filter {
            strays.remove_harmless(&mut self.startups);
        }
        let has_counters_after = self.read_threads(is_running);
        let reads = self.threads.tracker.read_counters();
        if reads.after_log_read != self.threads.last_reads {
            self.threads.changed_at = Some(now);
            self.threads.last_reads.clone_from(&reads.after_log_read);
        }
        let reads = (has_counters_before && has_counters_after).then_some(reads);
        let report = if self.startup().is_some() {
            self.report_newest(reads.as_ref(), is_gone, now)
        } else {
            is_gone.then(|| self.report_of_silent_exit(now))
        };
        if let Some(report) = &report {
            self.reported.changes.log(report);
        }
        Ok(report)
    }

    fn report_newest(&mut self, reads: Option<&ReadCounters>, is_gone: bool, now: Timestamp) -> Option<StartupReport> {
        // The startups are moved out so that `self` can be borrowed mutably.
        let startups = std::mem::take(&mut self.startups);
        let report = startups.all().split_last().map(|(startup, earlier)| {
            self.check_origin(startup);
            if let Some(meter) = &mut self.meter {
                meter.sort_dirs_as_logged(startup);
                meter.measure(startup, reads, now.0);
            }
            let end = startup.end.clone().or_else(|| is_gone.then(|| self.end_after_exit(Some(startup))));
            self.report(startup, earlier, end, now)
        });
        self.startups = startups;
        report
    }

    /// Samples the recovery threads. Returns whether their counters are usable.
    fn read_threads(&mut self, is_running: Option<bool>) -> bool {
        let Some(process) = self.process else {
            return false;
        };
        match self.threads.tracker.poll(Path::new(PROC), process.pid) {
            Ok(()) => true,
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                let why = "the process belongs to another user: run krescue as the broker's user or as root";
                self.threads.problem = Some(why.to_owned());
                false
            }
            // After the process has exited, the last counters are still valid.
            Err(_) => is_running == Some(false),
        }
    }

    /// Returns the outcome of a startup whose process exited without logging an end.
    fn end_after_exit(&self, startup: Option<&LoggedStartup>) -> StartupEnd {
        match self.events.no_log_reason() {
            None => startup.map_or(StartupEnd::Killed, LoggedStartup::end_if_gone),
            Some(why) => {
                StartupEnd::Died { cause: format!("the process exited, and only its log has the cause: {why}") }
            }
        }
    }

    /// Returns the report for a process that exited before it logged anything.
    fn report_of_silent_exit(&self, now: Timestamp) -> StartupReport {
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
        kernel_kill_of(Path::new("/"), process.pid, process.began_s_after_boot())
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
        let dirs = dir_reports(startup, self.meter.as_ref(), &self.gauges, self.events.progress_source());
        let dir_index = |path: &str| dirs.iter().position(|dir| dir.path == path);
        let works = startup.recovering.iter().filter_map(|(name, work)| {
            let measured = self.meter.as_ref().and_then(|meter| meter.partition_progress(work, name));
            let segments = work.segments_total.or(measured.map(|measured| measured.segments));
            Some(RecoveryThreadReport {
                dir: dir_index(&work.dir)?,
                thread: work.thread,
                name: name.clone(),
                base_offset: work.base_offset,
                segments_done: work.segments_done,
                segments: segments.or_else(|| self.gauges.segment_count(startup, work)),
                bytes_done: measured.map_or(0, |measured| measured.bytes_done),
                bytes_total: measured.map(|measured| measured.bytes_total),
            })
        });
        let mut works: Vec<RecoveryThreadReport> = works.collect();
        works.order_by_key(|work| (work.dir, work.thread));
        let newly_finished = startup.finished.get(self.reported.finished_count..).unwrap_or_default();
        let finished = newly_finished.iter().filter_map(|done| {
            // Kafka renames a stray partition's dir, so report the name that the meter has listed.
            let name = match &self.meter {
                Some(meter) if !meter.has_partition(&done.dir, &done.name) => &done.partition,
                _ => &done.name,
            };
            Some((dir_index(&done.dir)?, name.clone()))
        });
        let began_by_log = || self.events.to_utc(startup.began?, self.last_data_at?);
        let began = self.began_ms.map(Timestamp).or_else(began_by_log);
        let has_unlogged_end = end.is_some() && startup.end.is_none();
        let report = StartupReport {
            at: now,
            phase: if end.is_some() { StartupPhase::Ended } else { startup.phase },
            works,
            finished: finished.collect(),
            segments_done: startup.segments_done,
            progress: self.meter.as_ref().map(StartupMeter::progress),
            began,
            history: (!self.reported.has_history).then(|| StartupHistory {
                failed: failed_attempts_in(earlier),
                supervision: self.process.map_or_default(|process| supervision_of(Path::new("/"), process.pid)),
            }),
            troubles: self.new_problems(startup),
            refused: startup.refused_registrations,
            catch_up: None,
            first_pass: None,
            sources: self.sources(now),
            bytes_by: self.meter.as_ref().map(|meter| meter.bytes_source(self.events.progress_source())),
            kernel_kill: if has_unlogged_end { self.kernel_kill() } else { None },
            end,
            dirs,
        };
        self.reported.finished_count = startup.finished.len();
        self.reported.problem_count = startup.problems.len();
        self.reported.has_history = true;
        report
    }

    /// Returns the problems since the last poll, with the size of each truncation.
    fn new_problems(&self, startup: &LoggedStartup) -> Vec<LoggedProblem> {
        let new = startup.problems.get(self.reported.problem_count..);
        let mut new = new.unwrap_or_default().to_vec();
        // After loading, the broker appends again, so file sizes no longer show what was truncated.
        if startup.phase <= StartupPhase::Loading
            && let Some(meter) = &self.meter
        {
            let root = self.process.map(|process| process.root_dir(Path::new(PROC)));
            for problem in &mut new {
                problem.cut_bytes = truncated_bytes(problem, meter, root.as_deref());
            }
        }
        new
    }

    fn sources(&self, now: Timestamp) -> Vec<SourceReport> {
        let mut sources = Vec::new();
        if self.has_process() {
            let threads = &self.threads;
            sources.push(SourceReport::new(ProgressSource::Threads, threads.changed_at, threads.problem.clone()));
        }
        sources.extend(self.events.source_reports(self.last_data_at, !self.has_process(), now));
        sources.extend(self.gauges.report());
        sources
    }

    /// Reads a pipe until it ends or `is_enough`, for at most [`LINGER_TIME`]. The next poll reports what was read.
    ///
    /// The end of a pipe arrives a moment after its data. Until then, a finished excerpt looks like a growing log.
    pub(crate) fn read_pipe_until(&mut self, now: Timestamp, is_enough: fn(&LoggedStartup) -> bool) -> io::Result<()> {
        let EventSource::Log(log) = &mut self.events else {
            return Ok(());
        };
        let begin = Instant::now();
        while let Some(left) = LINGER_TIME.checked_sub(begin.elapsed())
            && !(log.is_file() || log.reader.has_only_unparsed_lines() || log.has_ended(now.0))
            && !self.startups.last().is_some_and(is_enough)
        {
            if log.read_events(&mut self.startups, left)? {
                self.last_data_at = Some(now);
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
        let is_excerpt = self.startup().is_some_and(|startup| {
            startup.phase == StartupPhase::Starting
                && startup.incarnation.is_none()
                && startup.refused_registrations == 0
                && startup.end_if_gone() == StartupEnd::Killed
        });
        match &mut self.events {
            EventSource::Log(log) => Some(log.reader.symptoms()).filter(|symptoms| symptoms.is_serving || is_excerpt),
            EventSource::Inferred(_) => None,
        }
    }

    /// Switches to the server log that `process` has open, if a search is due and it is another file than the current.
    fn switch_to_better_log(&mut self, process: ProcessIdentity) {
        let has_ended = self.startup().is_some_and(|startup| startup.end.is_some());
        let began = Instant::now();
        if has_ended || self.next_search.is_none_or(|due| began < due) {
            return;
        }
        let best = server_log_of(Path::new(PROC), process.pid).ok().flatten();
        self.next_search = Some(Instant::now() + MAX_SEARCH_PAUSE.min(began.elapsed() * PAUSE_PER_SEARCH));
        let current = self.events.server_log().and_then(LogSource::file_tail).map(|tail| &tail.path);
        let better = best.filter(|path| Some(path) != current);
        if let Some(log) = better.and_then(|path| LogSource::open_file(&path).ok()) {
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
        let is_ours =
            |path: &str| self.meter.iter().flat_map(StartupMeter::listed_dirs).any(|(listed, _)| listed == path);
        if !startup.dirs.iter().all(|dir| is_ours(&dir.path)) {
            self.meter = None;
            self.process = None;
            self.is_other_broker = true;
            tracing::info!(
                target: "startup",
                "The server log names log dirs that this broker does not have, so krescue follows only the log."
            );
        }
    }

    /// Adds the events that the server log lacks: `LoadingLogs` if recovery threads exist, and `Started` if a client
    /// port is open.
    fn add_unlogged_events(&mut self, process: ProcessIdentity) {
        let phase = self.startup().map(|startup| startup.phase);
        let is_due = self.probe.last_check.as_ref().is_none_or(|(at, _)| at.elapsed() >= PROBE_INTERVAL);
        let is_needed =
            self.no_log_reason().is_none() && !self.probe.ports.is_empty() && phase != Some(StartupPhase::Ended);
        if !is_due || !is_needed {
            return;
        }
        let inferred = if self.threads.tracker.alive_count > 0 {
            (phase < Some(StartupPhase::Loading)).then_some(StartupEvent::LoadingLogs)
        } else {
            is_listening(Path::new(PROC), process.pid, &self.probe.ports).then_some(StartupEvent::Started)
        };
        // After a change, add the event only when two checks in a row agree. That gives the log time to report the step
        // itself, or an error such as a second listener that cannot bind.
        let previous = self.probe.last_check.replace((Instant::now(), inferred.clone()));
        let is_confirmed = previous.is_none_or(|(_, event)| event == inferred);
        if is_confirmed && let Some(event) = inferred {
            // The log shows no startup of this process, so drop the older ones and begin one from this event.
            if phase.is_none() {
                self.startups = LoggedStartups::default();
                self.probe.is_only_source = true;
            }
            self.startups.add_event(TimedEvent { time: LineTime::UNKNOWN, event });
        }
    }
}

fn new_meter(logs: Option<Vec<PartitionToRecover>>, process: Option<ProcessIdentity>) -> Option<StartupMeter> {
    let cores = process.and_then(|process| cpu_quota_of(Path::new("/"), process.pid));
    Some(StartupMeter::new(logs?).with_cpu_quota(cores))
}

/// Infers the phase from the process's threads and ports.
#[derive(Debug, Default)]
struct PhaseProbe {
    /// The ports that the broker opens once it is up.
    ports: Vec<u16>,
    last_check: Option<(Instant, Option<StartupEvent>)>,
    /// Whether only the process shows that there is a startup.
    is_only_source: bool,
}

/// Returns the log dirs that Kafka has logged, followed by those known only from their files. `source` is where the
/// events of `startup` came from.
fn dir_reports(
    startup: &LoggedStartup,
    meter: Option<&StartupMeter>,
    gauges: &Gauges,
    source: ProgressSource,
) -> Vec<DirReport> {
    let listed = || meter.into_iter().flat_map(StartupMeter::listed_dirs);
    let progress_of = |path: &str| meter.and_then(|meter| meter.dir_progress(path));
    let mut dirs = Vec::new();
    for dir in &startup.dirs {
        // Before 3.5 Kafka logs a dir's count only with its first loaded partition.
        let listed_logs = || listed().find(|(path, _)| *path == dir.path).map_or(0, |(_, logs)| logs);
        let logs = if dir.logs_total == 0 { listed_logs() } else { dir.logs_total };
        // A piped log may lag behind the metrics. Both counts only increase.
        let gauge = gauges.logs_done(&dir.path, logs).filter(|done| startup.end.is_none() && *done > dir.logs_done);
        dirs.push(DirReport {
            path: dir.path.clone(),
            unclean: dir.unclean,
            offline: dir.offline,
            logs_done: gauge.unwrap_or(dir.logs_done),
            logs_total: Some(logs),
            logs_by: Some(if gauge.is_some() { ProgressSource::Metrics } else { source }),
            failed: dir.logs_failed,
            progress: progress_of(&dir.path),
        });
    }
    for (path, logs) in listed() {
        if !dirs.iter().any(|dir| dir.path == path) {
            let progress = progress_of(path);
            dirs.push(DirReport { path: path.to_owned(), logs_total: Some(logs), progress, ..DirReport::default() });
        }
    }
    dirs
}

/// The latest values of Kafka's JMX gauges, which count the partitions and segments left to recover.
#[derive(Debug, Default)]
struct Gauges {
    /// It is `None` if the broker has no agent.
    poll: Option<MetricsPoller>,
    answered_at: Option<Timestamp>,
    latest: StartupMetrics,
    problem: Option<String>,
}

impl Gauges {
    fn start(agents: Vec<MetricsAgent>) -> Self {
        Self { poll: MetricsPoller::start(agents), ..Self::default() }
    }

    /// Stores the newest response, if there is one since the last poll. It may be a few seconds old.
    fn update(&mut self, now: Timestamp) {
        match self.poll.as_ref().and_then(MetricsPoller::take_newest_answer) {
            Some(Ok(latest)) => {
                self.latest = latest;
                self.answered_at = Some(now);
                self.problem = None;
            }
            Some(Err(why)) => self.problem = Some(why),
            None => {}
        }
    }

    fn report(&self) -> Option<SourceReport> {
        self.poll.is_some().then(|| SourceReport::new(ProgressSource::Metrics, self.answered_at, self.problem.clone()))
    }

    /// Returns how many of the `logs` partitions of a log dir are loaded.
    fn logs_done(&self, dir: &str, logs: u64) -> Option<u64> {
        let (_, left) = self.latest.partitions_left.iter().find(|(path, _)| path == dir)?;
        logs.checked_sub(*left)
    }

    /// Returns the segment count of a partition in progress. From Kafka 4.0 on, this is the only source if the files
    /// are not visible. A gauge can be matched to a partition only if a single thread works in the log dir.
    fn segment_count(&self, startup: &LoggedStartup, work: &RecoveringPartition) -> Option<u64> {
        let in_same_dir = startup.recovering.values().filter(|other| other.dir == work.dir);
        let mut left = self.latest.segments_left.iter().filter(|left| left.dir == work.dir && left.segments > 0);
        let only = left.next()?;
        (left.next().is_none() && in_same_dir.count() == 1).then_some(work.segments_done + only.segments)
    }
}
