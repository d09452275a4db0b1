//! Follows a startup until it ends, from the broker's process, a log file or standard input.

mod outcome;
mod verdict;

use self::verdict::VerdictWatch;
use crate::ops::startup::broker::Broker;
use crate::present::start_verdict::start_headline;
use crate::terms::{CommandLine, Placeholder};
use std::path::Path;
use std::time::{Duration, Instant};

use super::catch_up::CatchUpWatch;
use super::first_pass::FirstPassWatch;
use super::last_stop::FailureWatch;
use super::probe::{StartupProbe, starting_process};
use super::setup::{CannotWatch, NoLog, WatchSetup, dirs_to_load, metrics_agents, start_watch};
use crate::host::ports::client_ports;
use crate::host::{Candidate, Presence, presence_of};
use crate::observe::server_log::{Boot, BootEnd, BootPhase, LogSource};
use crate::observe::{BootReport, BootWatch, CatchUp, MetricsAgent, Origin, PollInterval, SETTLE};
use crate::ops::next_step::broker_of;
use crate::ops::recording::Recorder;
use crate::ops::{Context, ErrorCode, Exit, OpError, clock};
use crate::present::recording::Fact;
use crate::present::startup::last_stop::LastStop;
use crate::present::startup::outcome::{AfterStart, Outcome};
use crate::route::end_crash_loop;

/// The time between two [`Update::Progress`] events.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two polls of the log and the thread counters.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The time between two searches for the process.
const SEARCH_INTERVAL: Duration = Duration::from_millis(500);
/// How long the metadata log may be unreadable. Kafka can delete its files while they are read.
const METADATA_TIMEOUT: Duration = Duration::from_secs(10);

/// How to watch a broker whose server log is not a local file.
pub(crate) fn pipe_hint() -> String {
    format!(
        "Pipe the server log in: `journalctl -fu UNIT | {}` or \
     `kubectl logs -f POD | {}`.",
        CommandLine::watch().log("-"),
        CommandLine::watch().log("-")
    )
}

/// The inputs and options of a watch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WatchRequest<'a> {
    /// The server log, or `-` for standard input. Without it, the broker's process is awaited and its log is used.
    pub(crate) log: Option<&'a Path>,
    /// The URL of a metrics agent, instead of those in the broker's command line.
    pub(crate) metrics: Option<&'a str>,
    /// The new file to record to.
    pub(crate) record: Option<&'a Path>,
    pub(crate) until_in_sync: bool,
}

/// An event of a running watch.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Update<'a> {
    /// The broker is stopped, for this reason.
    LastStop(&'a LastStop),
    /// The verdict has changed. Without a `step`, the step is to wait.
    Verdict {
        text: &'a str,
        step: Option<&'a str>,
    },
    /// An offline recovery would read about this many bytes, if it could skip any.
    OfflineReads(Option<u64>),
    WaitingForProcess,
    /// The server log has no line about this startup yet.
    WaitingForLog,
    /// The lines so far fit no layout. They may be the output of a start script.
    UnknownLayout,
    /// The startup is watched without a server log, for this reason.
    WithoutLog(&'a str),
    /// A poll has finished. Its history and problems are not repeated in later reports.
    Polled(&'a BootReport),
    /// The progress is due to be shown.
    Progress(&'a BootReport),
}

/// Receives the updates of a watch. An error ends the watch.
pub(crate) type Listener<'a> = &'a mut dyn FnMut(Update<'_>) -> Result<(), OpError>;

/// Watches a startup until it ends, and returns its outcome with the exit code.
///
/// # Errors
///
/// The broker or its log cannot be found or read, the input is not a server log, or the recording cannot be written.
pub(crate) fn follow_startup(
    context: &Context,
    request: WatchRequest<'_>,
    listener: Listener<'_>,
) -> Result<(Outcome, Exit), OpError> {
    let agent = request.metrics.map(parse_agent).transpose()?;
    // After a failure, the configured broker is checked even if the log file does not belong to its process.
    let mut candidate = None;
    let mut origin = Origin::Own;
    let mut verdict = VerdictWatch::default();
    let (broker, log) = match request.log {
        // A piped log may come from another host. It is the local broker's if it names the same log dirs.
        Some(path) if path == Path::new("-") => {
            origin = Origin::Perhaps;
            (Broker::find(context).ok(), Ok(LogSource::input()))
        }
        // A log file may be old or come from another host. Then it is the only source.
        Some(path) => {
            let broker = Broker::find(context).ok();
            candidate = broker.as_ref().map(|broker| broker.host.candidate.clone());
            let log = LogSource::named(path)
                .map_err(|error| cannot_read(&format!("the server log {}", path.display()), &error))?;
            (broker.filter(|broker| broker.logs_to(path)), Ok(log))
        }
        None => {
            let (broker, log) = wait_for_log(context, &mut verdict, &mut *listener)?;
            (Some(broker), log)
        }
    };
    let host = broker.as_ref().map(|broker| &broker.host);
    let process = broker.as_ref().and_then(|broker| broker.process);
    if let Some(host) = host {
        verdict.attach(context, host);
    }
    let dirs = match host.map(|host| dirs_to_load(context, host)) {
        // A log that was given explicitly is still watched, without byte counts.
        Some(Err(_)) if request.log.is_some() => None,
        dirs => dirs.transpose()?,
    };
    let was_up = request.log.is_some()
        && origin == Origin::Own
        && process.is_some()
        && host.is_some_and(|host| matches!(starting_process(host), Err(StartupProbe::NotStarting)));
    // The named log of a broker that was up already is explained, so no port is awaited.
    let ports = match host {
        Some(host) if !was_up => client_ports(&host.candidate.broker),
        _ => Vec::new(),
    };
    let watch = start_watch(WatchSetup {
        process,
        log,
        origin,
        dirs,
        ports,
        agents: match agent {
            Some(agent) => vec![agent],
            None => process.map_or_default(metrics_agents),
        },
    });
    let mut watch = watch.map_err(cannot_watch)?;
    watch.strays = host.and_then(super::strays::filter);
    if request.log.is_none() {
        watch.follow_process_log();
    }
    if let Some(why) = watch.no_log() {
        listener(Update::WithoutLog(why))?;
    }
    let recorder = request.record.map(|file| begin_recording(context, file, broker.as_ref()));
    let mut follower = Follower {
        context,
        candidate: host.map(|host| host.candidate.clone()).or(candidate),
        saw_locks_released: false,
        was_up,
        verdict,
        until_in_sync: request.until_in_sync,
        watch,
        interval: PollInterval::default(),
        listener,
        recorder: recorder.transpose()?,
        catch_up: host.and_then(CatchUpWatch::find),
        first_pass: host.map(|host| FirstPassWatch::start(context, &host.candidate)),
    };
    follower.run()
}

fn parse_agent(url: &str) -> Result<MetricsAgent, OpError> {
    MetricsAgent::parse_url(url).map_err(|why| {
        OpError::usage(format!("--metrics {url}: {why}"))
            .hint("Use http://HOST:PORT/metrics for jmx_exporter, or http://HOST:8778/jolokia for Jolokia.")
    })
}

fn cannot_read(log: &str, error: &std::io::Error) -> OpError {
    OpError::usage(format!("cannot read {log}"))
        .code(match error.kind() {
            std::io::ErrorKind::InvalidData => ErrorCode::FileInvalid,
            _ => ErrorCode::FileUnreadable,
        })
        .because(error)
        .hint("Pass the broker's server.log with --log FILE, or pipe it in with --log -.")
}

fn cannot_watch(why: CannotWatch) -> OpError {
    match why {
        CannotWatch::NoPort(no_log) => OpError::usage(
            "cannot watch the startup, because neither the broker's server log nor a client port is known",
        )
        .because(&no_log)
        .hint(pipe_hint()),
        CannotWatch::NoProcess => OpError::failed("the broker exited before krescue could watch its startup")
            .hint(format!("Find the cause in its server log: {}", CommandLine::watch().log(Placeholder::File))),
    }
}

/// Waits until the broker's process exists and has opened its log, if it has one.
fn wait_for_log(
    context: &Context,
    verdict: &mut VerdictWatch,
    listener: Listener<'_>,
) -> Result<(Broker, Result<LogSource, NoLog>), OpError> {
    let mut broker = Broker::find(context)?;
    let mut log = broker.try_open_log();
    let mut failures = FailureWatch::start(&broker.host);
    if log.is_none() {
        if let Some(report) = broker.check_if_stopped() {
            if let Some(stop) = &report.last_stop {
                listener(Update::LastStop(stop))?;
            }
            if let Some(step) = end_crash_loop(&report, &broker_of(&broker.host)) {
                listener(Update::Verdict { text: &start_headline(&report), step: step.text().as_deref() })?;
            }
        }
        listener(Update::WaitingForProcess)?;
    }
    loop {
        if let Some(log) = log {
            return Ok((broker, log));
        }
        verdict.attach(context, &broker.host);
        verdict.poll(context, None, true, &mut *listener)?;
        std::thread::sleep(SEARCH_INTERVAL);
        broker.refresh();
        log = broker.try_open_log();
        if broker.host.presence.is_down()
            && let Some(file) = failures.poll(&broker.host)
        {
            log = Some(LogSource::file(&file).map_err(|error| NoLog::Unreadable { file, error }));
        }
    }
}

/// Creates a recording that starts with the facts about the broker.
fn begin_recording(context: &Context, file: &Path, broker: Option<&Broker>) -> Result<Recorder, OpError> {
    let now = clock::now();
    let log_dirs = broker.map_or(&[][..], |broker| broker.host.log_dirs.as_slice());
    let mut recorder = Recorder::create(file, &context.host, now, log_dirs)?;
    if let Some(broker) = broker {
        for fact in broker.facts(context)? {
            recorder.take(now, fact).map_err(|error| recorder.write_error(&error))?;
        }
    }
    Ok(recorder)
}

/// The state of a running watch.
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
struct Follower<'a, 'l> {
    context: &'a Context,
    /// The broker whose log dirs are checked if the startup fails.
    candidate: Option<Candidate>,
    /// Whether the released locks of the log dirs showed that the broker is gone.
    saw_locks_released: bool,
    /// Whether the named log file is that of a broker that had started before the watch.
    was_up: bool,
    until_in_sync: bool,
    watch: BootWatch,
    verdict: VerdictWatch,
    interval: PollInterval,
    listener: Listener<'l>,
    recorder: Option<Recorder>,
    catch_up: Option<CatchUpWatch>,
    first_pass: Option<FirstPassWatch>,
}

impl Follower<'_, '_> {
    /// Polls until the startup has ended or, with `until_in_sync`, until the broker is in sync.
    fn run(&mut self) -> Result<(Outcome, Exit), OpError> {
        let mut last: Option<Instant> = None;
        let mut first: Option<Instant> = None;
        let mut foreign_polls = 0_u64;
        let read = self.watch.read_ahead(clock::now(), outcome::is_startup);
        read.map_err(|error| cannot_read("the broker's server log", &error))?;
        loop {
            let interval = if self.watch.has_process() { POLL_INTERVAL } else { PROGRESS_INTERVAL };
            let report = self.poll(interval)?;
            if self.is_log_of_running_broker() {
                return self.finish_running(report);
            }
            self.verdict.poll(self.context, report.as_ref(), self.watch.is_ours(), &mut *self.listener)?;
            let is_due = last.is_none_or(|last| last.elapsed() >= PROGRESS_INTERVAL);
            let Some(mut report) = report else {
                foreign_polls += u64::from(self.watch.is_foreign());
                if foreign_polls == 1 && self.watch.is_foreign() {
                    (self.listener)(Update::UnknownLayout)?;
                }
                if is_due {
                    last = Some(Instant::now());
                    (self.listener)(Update::WaitingForLog)?;
                }
                continue;
            };
            // The input has ended without a startup, so there is no progress to show.
            if self.watch.boot().is_none() && !self.watch.has_process() {
                return self.finish(BootEnd::Killed, AfterStart::Nothing, None);
            }
            // A pipe may begin with earlier startups and deliver the current one a moment later.
            let may_be_old = first.get_or_insert_with(Instant::now).elapsed() < SETTLE
                && report.progress.is_none()
                && self.is_open_pipe();
            // A startup that hangs never logs an end.
            let hang = self.watch.boot().and_then(Boot::hang);
            let ended = report
                .end
                .clone()
                .or(hang.map(|cause| BootEnd::Died { cause }))
                .filter(|end| *end == BootEnd::Up || !may_be_old);
            let is_ours = self.watch.is_ours();
            if is_ours {
                report.first_pass = self.first_pass.as_mut().and_then(FirstPassWatch::poll);
            }
            if is_ours && report.phase > BootPhase::Loading && (is_due || ended.is_some()) {
                report.catch_up = self.poll_metadata();
            }
            self.publish(&report)?;
            if is_due || ended.is_some() {
                last = Some(Instant::now());
                (self.listener)(Update::Progress(&report))?;
                self.check_locks();
            }
            match ended {
                None => {}
                Some(BootEnd::Up) => {
                    let after = if self.until_in_sync { self.wait_for_sync(report)? } else { self.settle()? };
                    return self.finish(BootEnd::Up, after, None);
                }
                Some(end) => {
                    let end = self.with_late_exception(end)?;
                    return self.finish(end, AfterStart::Nothing, report.kernel_kill);
                }
            }
        }
    }

    fn poll(&mut self, interval: Duration) -> Result<Option<BootReport>, OpError> {
        let timeout = self.interval.keep(&self.watch, interval);
        let report = self.watch.poll(clock::now(), timeout);
        report.map_err(|error| cannot_read("the broker's server log", &error))
    }

    /// Records a report and passes it to the listener.
    fn publish(&mut self, report: &BootReport) -> Result<(), OpError> {
        if let Some(recorder) = &mut self.recorder {
            let written = recorder.take(report.at, Fact::Boot(Box::new(report.clone())));
            written.map_err(|error| recorder.write_error(&error))?;
        }
        (self.listener)(Update::Polled(report))
    }

    /// Waits briefly for the exception of a fatal error: a log collector may deliver it after the error's own line.
    fn with_late_exception(&mut self, end: BootEnd) -> Result<BootEnd, OpError> {
        let began = self.watch.boot().map(|boot| boot.began);
        let last = self.watch.boot().and_then(|boot| boot.troubles.last());
        let is_incomplete = matches!(end, BootEnd::Died { .. }) && last.is_some_and(|trouble| trouble.cause.is_none());
        if !is_incomplete || !self.watch.may_grow() {
            return Ok(end);
        }
        self.poll_after_end(PROGRESS_INTERVAL)?;
        let boot = self.watch.boot().filter(|boot| Some(boot.began) == began);
        Ok(boot.and_then(|boot| boot.end.clone()).unwrap_or(end))
    }

    /// Checks whether the only source is a pipe that is still open.
    fn is_open_pipe(&self) -> bool {
        !self.watch.has_process() && !self.watch.is_by_file_alone() && self.watch.may_grow()
    }

    /// Ends the watch of a log file if it names this host's log dirs and they are no longer locked. A broker holds
    /// those locks until it exits, whichever user runs it.
    fn check_locks(&mut self) {
        if !self.watch.is_by_file_alone() || self.saw_locks_released {
            return;
        }
        let (Some(candidate), Some(boot)) = (&self.candidate, self.watch.boot()) else {
            return;
        };
        let ours = &candidate.broker.log_dirs.value;
        let is_ours = |path: &str| ours.iter().any(|dir| dir.to_str() == Some(path));
        let is_here = !boot.dirs.is_empty() && boot.dirs.iter().all(|dir| is_ours(&dir.path));
        if is_here && presence_of(candidate, ours) == Presence::Down {
            self.saw_locks_released = true;
            self.watch.give_up();
        }
    }

    /// Polls a startup that has ended, and publishes what is new.
    fn poll_after_end(&mut self, interval: Duration) -> Result<Option<BootReport>, OpError> {
        let Some(mut report) = self.poll(interval)? else {
            return Ok(None);
        };
        if self.watch.is_ours() {
            report.catch_up = self.poll_metadata();
        }
        self.publish(&report)?;
        Ok(Some(report))
    }

    fn poll_metadata(&mut self) -> Option<CatchUp> {
        let boot = self.watch.boot();
        let incarnation = boot.and_then(|boot| boot.incarnation.as_deref());
        self.catch_up.as_mut()?.poll(incarnation)
    }

    /// Keeps reading the log of a broker that has just started, because some errors follow the start.
    fn settle(&mut self) -> Result<AfterStart, OpError> {
        let begin = Instant::now();
        let had_process = self.watch.has_process();
        while self.watch.may_grow() {
            let Some(left) = SETTLE.checked_sub(begin.elapsed()) else {
                break;
            };
            self.poll_after_end(left.min(POLL_INTERVAL))?;
        }
        let has_exited = had_process && self.watch.has_process() && !self.watch.is_running();
        Ok(if has_exited { AfterStart::Exited } else { AfterStart::Nothing })
    }

    /// Reports progress until all partitions are in sync, or the broker exits.
    fn wait_for_sync(&mut self, mut report: BootReport) -> Result<AfterStart, OpError> {
        let mut seen = Instant::now();
        let mut last = Instant::now();
        loop {
            match &report.catch_up {
                Some(catch_up) if !catch_up.is_behind() => {
                    (self.listener)(Update::Progress(&report))?;
                    return self.settle();
                }
                Some(_) => seen = Instant::now(),
                None if self.catch_up.is_none() || seen.elapsed() >= METADATA_TIMEOUT => {
                    return Ok(AfterStart::SyncUnknown);
                }
                None => {}
            }
            if self.watch.has_process() && !self.watch.is_running() {
                return Ok(AfterStart::Exited);
            }
            // Without a process, only an open log shows that the broker is still running.
            if !self.watch.has_process() && !self.watch.may_grow() {
                return Ok(AfterStart::SyncUnknown);
            }
            if let Some(next) = self.poll_after_end(PROGRESS_INTERVAL)? {
                report = next;
            }
            if last.elapsed() >= PROGRESS_INTERVAL {
                last = Instant::now();
                (self.listener)(Update::Progress(&report))?;
            }
        }
    }
}
