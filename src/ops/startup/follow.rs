//! Follows a startup for `krescue watch`, from the broker's process, a log file or standard input, and reports how it
//! ends.
//!
//! The *verdict* says whether to wait or to intervene, and is reported whenever it changes. After a failed startup the
//! files are checked, because Kafka's error often does not name the file.
//!
//! A log is *ours* if it belongs to this host's broker, and *foreign* if it is no Kafka server log at all.
//! `watch.startup()` is the newest startup in the log, and the `candidate` is the configuration of the local broker.
//! `watch.symptoms()` is what the log shows about a broker that was up. A *loss* leaves records deleted or unserved.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use super::background::FirstPassWatch;
use super::catch_up::CatchUpWatch;
use super::last_stop::FailureWatch;
use super::probe::{StartupProbe, starting_process};
use super::setup::{
    CannotWatch, NoLog, PROC, WatchSetup, dirs_to_load, metrics_agents, open_server_log, read_listing, start_watch,
    stray_filter,
};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::startup::StartupCheck;
use crate::check::health::{HealthFacts, OngoingStartup, ProcessPhase};
use crate::check::judge_health;
use crate::check::verdict::{Urgency, VerdictLabel};
use crate::host::ports::client_ports;
use crate::host::{BrokerCandidate, Host, HostAccess, HostBrokerState, NetworkAccess, broker_state_of};
use crate::log::Severity;
use crate::observe::process::file_identity;
use crate::observe::server_log::{
    ErrorCauseKind, LineTime, LogSource, LoggedProblem, LoggedStartup, StartupEnd, StartupPhase, announces_exit,
};
use crate::observe::{
    IsrCatchUp, KernelKill, LINGER_TIME, LogOrigin, MetricsAgent, ProcessIdentity, StartupHistory, StartupReport,
    StartupWatch, server_log_or_stdout_of,
};
use crate::ops::check::{StartupChecker, check_rules};
use crate::ops::diagnosis::{diagnose, diagnose_log};
use crate::ops::listing::{broker_facts, log_dir_overviews};
use crate::ops::next_step::broker_control;
use crate::ops::offline::repeated_options;
use crate::ops::preflight::rules::startup_problems;
use crate::ops::recording::Recorder;
use crate::ops::{Context, ErrorCode, Exit, OpError, clock};
use crate::plan::preflight::Problem;
use crate::present::broker_verdict::{health_headline, start_headline};
use crate::present::recording::Fact;
use crate::present::startup::last_stop::LastStop;
use crate::present::startup::outcome::{AfterStart, StartupEvidence, StartupOutcome, is_outage};
use crate::present::startup::remedy;
use crate::route::next_step::{NextStep, StepKind};
use crate::route::{health_step, step_to_end_crash_loop};
use crate::terms::{CommandLine, Placeholder, Timestamp};

/// The time between two [`Update::Progress`] events.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two polls of the log and the thread counters.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The time between two searches for the process.
const SEARCH_INTERVAL: Duration = Duration::from_millis(500);
/// How long the metadata log may be unreadable. Kafka can delete its files while they are read.
const METADATA_TIMEOUT: Duration = Duration::from_secs(10);

/// How long the first verdict waits for the `StartupChecker`, which checks the starting broker in the background.
const FIRST_CHECK_TIMEOUT: Duration = Duration::from_secs(1);

/// How to watch a broker whose server log is not a local file.
pub(crate) fn pipe_hint() -> String {
    let watch = CommandLine::watch().log("-");
    format!("Pipe the server log in: `journalctl -fu UNIT | {watch}` or `kubectl logs -f POD | {watch}`.")
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct WatchRequest<'a> {
    /// The server log, or `-` for standard input. Without it, the broker's process is awaited and its log is used.
    pub(crate) log: Option<&'a Path>,
    /// The URL of a metrics agent, instead of those in the broker's command line.
    pub(crate) metrics: Option<&'a str>,
    pub(crate) record: Option<&'a Path>,
    pub(crate) until_in_sync: bool,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Update<'a> {
    /// The broker is stopped, for this reason.
    LastStop(&'a LastStop),
    /// The verdict has changed. Without a `step`, the step is to wait.
    Verdict { text: &'a str, step: Option<&'a str> },
    /// About how many bytes `krescue recover` would read on the stopped broker, if it can skip any that Kafka reads.
    OfflineReads(Option<u64>),
    /// The broker has no process yet.
    WaitingForProcess,
    /// The server log has no line about this startup yet.
    WaitingForLog,
    /// The lines so far fit no layout. They may be the output of a start script.
    UnknownLayout,
    /// The startup is watched without a server log, for this reason.
    WithoutLog(&'a str),
    /// A poll has finished. Its history and problems are not repeated in later reports.
    Polled(&'a StartupReport),
    /// The progress is due to be shown.
    Progress(&'a StartupReport),
}

/// Receives the updates of a watch. An error ends the watch.
pub(crate) type Listener<'a> = &'a mut dyn FnMut(Update<'_>) -> Result<(), OpError>;

/// Watches a startup until it ends, and returns its outcome with the exit code.
pub(crate) fn follow_startup(
    context: &Context,
    request: WatchRequest<'_>,
    listener: Listener<'_>,
) -> Result<(StartupOutcome, Exit), OpError> {
    let agent = request.metrics.map(parse_agent).transpose()?;
    // After a failure, the configured broker is checked even if the log file does not belong to its process.
    let mut candidate = None;
    let mut origin = LogOrigin::Own;
    let mut log_name = "the broker's server log".to_owned();
    let mut verdict = VerdictWatch::default();
    let (broker, log) = match request.log {
        // A piped log may come from another host (`Perhaps`). It is the local broker's if it names the same log dirs.
        Some(path) if path == Path::new("-") => {
            origin = LogOrigin::Perhaps;
            (WatchedBroker::find(context).ok(), Ok(LogSource::standard_input()))
        }
        // A log file may be old or come from another host. Then it is the only source.
        Some(path) => {
            let broker = WatchedBroker::find(context).ok();
            candidate = broker.as_ref().map(|broker| broker.host.candidate.clone());
            log_name = format!("the server log {}", path.display());
            let log = LogSource::open_file_or_pipe(path).map_err(|error| cannot_read(&log_name, &error))?;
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
    let was_already_up = request.log.is_some()
        && origin == LogOrigin::Own
        && process.is_some()
        && host.is_some_and(|host| matches!(starting_process(host), Err(StartupProbe::NotStarting)));
    // For a broker that was up already, `--log` only explains the file, so the watch waits for no port.
    let ports = match host {
        Some(host) if !was_already_up => client_ports(&host.candidate.broker),
        _ => Vec::new(),
    };
    let agents = agent.map_or_else(|| process.map_or_default(metrics_agents), |agent| vec![agent]);
    let mut watch = start_watch(WatchSetup { process, log, origin, dirs, ports, agents }).map_err(cannot_watch)?;
    // The filter keeps harmless `-stray` directories from being reported as losses.
    watch.stray_filter = host.and_then(stray_filter);
    if request.log.is_none() {
        watch.follow_process_log();
    }
    if let Some(why) = watch.no_log_reason() {
        listener(Update::WithoutLog(why))?;
    }
    let recorder = request.record.map(|file| begin_recording(context, file, broker.as_ref()));
    let mut follower = StartupFollower {
        context,
        candidate: host.map(|host| host.candidate.clone()).or(candidate),
        saw_locks_released: false,
        was_already_up,
        verdict,
        until_in_sync: request.until_in_sync,
        watch,
        log_name,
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
) -> Result<(WatchedBroker, Result<LogSource, NoLog>), OpError> {
    let mut broker = WatchedBroker::find(context)?;
    let mut log = broker.try_open_log();
    let mut failures = FailureWatch::start(&broker.host);
    if log.is_none() {
        if broker.host.broker_state.is_down() {
            let report = check_rules(&broker.host.refreshed());
            if let Some(stop) = &report.last_stop {
                listener(Update::LastStop(stop))?;
            }
            if let Some(step) = step_to_end_crash_loop(&report, &broker_control(&broker.host)) {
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
        if broker.host.broker_state.is_down()
            && let Some(file) = failures.poll(&broker.host)
        {
            log = Some(LogSource::open_file(&file).map_err(|error| NoLog::Unreadable { file, error }));
        }
    }
}

/// Creates a recording that starts with the facts about the broker.
fn begin_recording(context: &Context, file: &Path, broker: Option<&WatchedBroker>) -> Result<Recorder, OpError> {
    let now = clock::now();
    let log_dirs = broker.map_or(&[][..], |broker| broker.host.log_dirs.as_slice());
    let mut recorder = Recorder::create(file, &context.host_name, now, log_dirs)?;
    if let Some(broker) = broker {
        for fact in broker.facts(context)? {
            recorder.record(now, fact).map_err(|error| recorder.write_error(&error))?;
        }
    }
    Ok(recorder)
}

#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
struct StartupFollower<'a, 'l> {
    context: &'a Context,
    /// The broker whose log dirs are checked if the startup fails.
    candidate: Option<BrokerCandidate>,
    /// Whether the released locks of the log dirs showed that the broker is gone.
    saw_locks_released: bool,
    /// Whether the named log file is that of a broker that had started before the watch.
    was_already_up: bool,
    until_in_sync: bool,
    watch: StartupWatch,
    /// What an error calls the log.
    log_name: String,
    verdict: VerdictWatch,
    listener: Listener<'l>,
    recorder: Option<Recorder>,
    catch_up: Option<CatchUpWatch>,
    /// Forecasts what Kafka's first retention pass after the startup will delete.
    first_pass: Option<FirstPassWatch>,
}

impl StartupFollower<'_, '_> {
    /// Polls until the startup has ended or, with `until_in_sync`, until the broker is in sync.
    fn run(&mut self) -> Result<(StartupOutcome, Exit), OpError> {
        let mut last_progress_at: Option<Instant> = None;
        let mut first_report_at: Option<Instant> = None;
        let mut foreign_polls = 0_u64;
        let read = self.watch.read_pipe_until(clock::now(), shows_startup);
        read.map_err(|error| cannot_read(&self.log_name, &error))?;
        loop {
            let interval = if self.watch.has_process() { POLL_INTERVAL } else { PROGRESS_INTERVAL };
            let report = self.poll(interval)?;
            if self.is_log_of_running_broker() {
                return self.finish_without_startup(report);
            }
            self.verdict.poll(self.context, report.as_ref(), self.watch.is_local_broker_log(), &mut *self.listener)?;
            let is_progress_due = last_progress_at.is_none_or(|at| at.elapsed() >= PROGRESS_INTERVAL);
            let Some(mut report) = report else {
                foreign_polls += u64::from(self.watch.has_only_unparsed_lines());
                if foreign_polls == 1 && self.watch.has_only_unparsed_lines() {
                    (self.listener)(Update::UnknownLayout)?;
                }
                if is_progress_due {
                    last_progress_at = Some(Instant::now());
                    (self.listener)(Update::WaitingForLog)?;
                }
                continue;
            };
            // The input has ended without a startup, so there is no progress to show.
            if self.watch.startup().is_none() && !self.watch.has_process() {
                return self.finish(StartupEnd::Killed, AfterStart::Nothing, None);
            }
            // A pipe may begin with earlier startups and deliver the current one a moment later. So a failure in its
            // first seconds (`LINGER_TIME`) does not end the watch yet.
            let may_be_old = first_report_at.get_or_insert_with(Instant::now).elapsed() < LINGER_TIME
                && report.progress.is_none()
                && self.is_open_pipe();
            // A startup that hangs never logs an end.
            let hang = self.watch.startup().and_then(LoggedStartup::hang_cause);
            let end = report.end.clone().or(hang.map(|cause| StartupEnd::Died { cause }));
            let end = end.filter(|end| *end == StartupEnd::Up || !may_be_old);
            let shows_progress = is_progress_due || end.is_some();
            let is_ours = self.watch.is_local_broker_log();
            if is_ours {
                report.first_pass = self.first_pass.as_ref().and_then(FirstPassWatch::poll);
            }
            if is_ours && report.phase > StartupPhase::Loading && shows_progress {
                report.catch_up = self.poll_metadata();
            }
            self.publish(&report)?;
            if shows_progress {
                last_progress_at = Some(Instant::now());
                (self.listener)(Update::Progress(&report))?;
                self.end_if_locks_released();
            }
            match end {
                None => {}
                Some(StartupEnd::Up) => {
                    let after = if self.until_in_sync { self.wait_for_sync(report)? } else { self.read_late_errors()? };
                    return self.finish(StartupEnd::Up, after, None);
                }
                Some(end) => {
                    let end = self.with_late_exception(end)?;
                    return self.finish(end, AfterStart::Nothing, report.kernel_kill);
                }
            }
        }
    }

    fn poll(&mut self, interval: Duration) -> Result<Option<StartupReport>, OpError> {
        let timeout = self.watch.wait_for_poll(interval);
        let report = self.watch.poll(clock::now(), timeout);
        report.map_err(|error| cannot_read(&self.log_name, &error))
    }

    fn publish(&mut self, report: &StartupReport) -> Result<(), OpError> {
        if let Some(recorder) = &mut self.recorder {
            let written = recorder.record(report.at, Fact::Boot(Box::new(report.clone())));
            written.map_err(|error| recorder.write_error(&error))?;
        }
        (self.listener)(Update::Polled(report))
    }

    /// Waits briefly for the exception of a fatal error: a log collector may deliver it after the error's own line.
    fn with_late_exception(&mut self, end: StartupEnd) -> Result<StartupEnd, OpError> {
        let began = self.watch.startup().map(|startup| startup.began);
        let last = self.watch.startup().and_then(|startup| startup.problems.last());
        let is_incomplete =
            matches!(end, StartupEnd::Died { .. }) && last.is_some_and(|trouble| trouble.cause.is_none());
        if !is_incomplete || !self.watch.log_may_grow() {
            return Ok(end);
        }
        self.poll_after_end(PROGRESS_INTERVAL)?;
        let startup = self.watch.startup().filter(|startup| Some(startup.began) == began);
        Ok(startup.and_then(|startup| startup.end.clone()).unwrap_or(end))
    }

    /// Checks whether the only source is a pipe that is still open.
    fn is_open_pipe(&self) -> bool {
        !self.watch.has_process() && !self.watch.has_only_log_file() && self.watch.log_may_grow()
    }

    /// Ends the watch of a log file if it names this host's log dirs and they are no longer locked. A broker holds
    /// those locks until it exits, whichever user runs it.
    fn end_if_locks_released(&mut self) {
        if !self.watch.has_only_log_file() || self.saw_locks_released {
            return;
        }
        let (Some(candidate), Some(startup)) = (&self.candidate, self.watch.startup()) else {
            return;
        };
        let log_dirs = &candidate.broker.log_dirs.value;
        let is_ours = |path: &str| log_dirs.iter().any(|dir| dir.to_str() == Some(path));
        let names_local_dirs = !startup.dirs.is_empty() && startup.dirs.iter().all(|dir| is_ours(&dir.path));
        if names_local_dirs && broker_state_of(candidate, log_dirs) == HostBrokerState::Down {
            self.saw_locks_released = true;
            self.watch.mark_broker_gone();
        }
    }

    /// Polls a startup that has ended, and publishes what is new.
    fn poll_after_end(&mut self, interval: Duration) -> Result<Option<StartupReport>, OpError> {
        let Some(mut report) = self.poll(interval)? else {
            return Ok(None);
        };
        if self.watch.is_local_broker_log() {
            report.catch_up = self.poll_metadata();
        }
        self.publish(&report)?;
        Ok(Some(report))
    }

    fn poll_metadata(&mut self) -> Option<IsrCatchUp> {
        let startup = self.watch.startup();
        let incarnation = startup.and_then(|startup| startup.incarnation.as_deref());
        self.catch_up.as_mut()?.poll(incarnation)
    }

    /// Keeps reading the log of a broker that has just started, because some errors follow the start.
    fn read_late_errors(&mut self) -> Result<AfterStart, OpError> {
        let begin = Instant::now();
        let had_process = self.watch.has_process();
        while self.watch.log_may_grow()
            && let Some(left) = LINGER_TIME.checked_sub(begin.elapsed())
        {
            self.poll_after_end(left.min(POLL_INTERVAL))?;
        }
        let has_exited = had_process && self.watch.has_process() && !self.watch.is_running();
        Ok(if has_exited { AfterStart::Exited } else { AfterStart::Nothing })
    }

    /// Reports progress until all partitions are in sync, or the broker exits.
    fn wait_for_sync(&mut self, mut report: StartupReport) -> Result<AfterStart, OpError> {
        let mut metadata_read_at = Instant::now();
        let mut last_progress_at = Instant::now();
        loop {
            match &report.catch_up {
                Some(catch_up) if !catch_up.is_behind() => {
                    (self.listener)(Update::Progress(&report))?;
                    return self.read_late_errors();
                }
                Some(_) => metadata_read_at = Instant::now(),
                None if self.catch_up.is_none() || metadata_read_at.elapsed() >= METADATA_TIMEOUT => {
                    return Ok(AfterStart::SyncUnknown);
                }
                None => {}
            }
            if self.watch.has_process() && !self.watch.is_running() {
                return Ok(AfterStart::Exited);
            }
            // Without a process, only an open log shows that the broker is still running.
            if !self.watch.has_process() && !self.watch.log_may_grow() {
                return Ok(AfterStart::SyncUnknown);
            }
            if let Some(next) = self.poll_after_end(PROGRESS_INTERVAL)? {
                report = next;
            }
            if last_progress_at.elapsed() >= PROGRESS_INTERVAL {
                last_progress_at = Instant::now();
                (self.listener)(Update::Progress(&report))?;
            }
        }
    }

    /// Checks whether the log shows only a broker that was running already, so that there is no startup to wait for.
    fn is_log_of_running_broker(&mut self) -> bool {
        let has_ended = self.watch.startup().is_some_and(|startup| startup.end.is_some()) || !self.watch.log_may_grow();
        let is_file = self.watch.has_only_log_file();
        let startup = self.watch.startup();
        // The process is known to be up. Its log has a startup to report only if it has the line that says so.
        if self.was_already_up {
            return startup.is_none_or(|startup| startup.end != Some(StartupEnd::Up));
        }
        if startup.is_some_and(shows_startup) || self.is_log_of_process() {
            return false;
        }
        // The watch ends if the log has ended, or if it is a file that shows a problem. An open pipe, or a file without
        // a problem, stays watched for the next startup.
        if has_ended {
            return self.watch.symptoms().is_some();
        }
        is_file && self.watch.symptoms().is_some_and(|log| !diagnose_log(self.context, log).is_empty())
    }

    /// Ends the watch of a log without a startup. Only its losses are listed, because the diagnoses sum up its errors.
    fn finish_without_startup(&mut self, report: Option<StartupReport>) -> Result<(StartupOutcome, Exit), OpError> {
        if let Some(mut report) = report {
            report.troubles.retain(LoggedProblem::is_loss);
            self.publish(&report)?;
        }
        if let Some(end) = self.watch.startup().and_then(|startup| startup.end.clone()) {
            self.with_late_exception(end)?;
        }
        // `Up` and `Serving` mean that the log begins after the startup. None was seen to succeed, so the watch fails.
        let (outcome, _) = self.finish(StartupEnd::Up, AfterStart::Serving, None)?;
        Ok((outcome, Exit::Failed))
    }

    /// Diagnoses the broker if it runs on this host, and else its log.
    fn diagnoses(&mut self) -> Vec<Diagnosis> {
        if let Some(candidate) = self.candidate.clone()
            && self.watch.is_local_broker_log()
            && self.watch.is_running()
            && let Ok(host) = Host::open_in_any_state(self.context, candidate, HostAccess::FILES)
        {
            return diagnose(self.context, &host).diagnoses;
        }
        self.watch.symptoms().map_or_default(|symptoms| diagnose_log(self.context, symptoms))
    }

    /// Builds the outcome and the exit code from how the startup has ended and what happened after it. It fails if
    /// the input was no server log, or had no startup. A broker that is up gets exit code 3 if it has lost data, or if
    /// it is unknown whether it is in sync.
    fn finish(
        &mut self,
        end: StartupEnd,
        after_start: AfterStart,
        kernel_kill: Option<KernelKill>,
    ) -> Result<(StartupOutcome, Exit), OpError> {
        let is_serving = after_start == AfterStart::Serving;
        if self.watch.has_only_unparsed_lines() && !is_serving {
            return Err(OpError::usage("the input is not a Kafka server log: no line has a timestamp and a log level, or an exception").code(ErrorCode::FileInvalid)
                .hint("Pass the broker's server.log with --log FILE. krescue reads log4j patterns and JSON layouts, also from journalctl, kubectl and Docker."));
        }
        let startup = self.watch.startup();
        if startup.is_none() && !self.is_log_of_process() && !is_serving {
            return Err(OpError::failed("the server log is empty or has no line of a startup")
                .code(ErrorCode::FileInvalid)
                .hint("Pass the log from the start of the broker's process. It may be in a rotated file."));
        }
        let losses = startup.map_or(0, |startup| startup.losses().count() as u64);
        let outages = startup.map_or(0, |startup| startup.losses().filter(|loss| is_outage(loss)).count() as u64);
        let after_start = match startup {
            Some(startup) if end == StartupEnd::Up => self.fate_after_start(startup, after_start),
            _ => after_start,
        };
        let exit = match (&end, &after_start) {
            (StartupEnd::Up, AfterStart::Died { .. } | AfterStart::Exited) => Exit::Failed,
            (StartupEnd::Up, after_start) if losses > 0 || *after_start == AfterStart::SyncUnknown => Exit::Findings,
            (StartupEnd::Up, _) => Exit::Ok,
            _ => Exit::Failed,
        };
        let problems = match (&self.candidate, startup) {
            (Some(candidate), Some(startup)) if exit != Exit::Ok => causes_in_files(self.context, candidate, startup),
            _ => vec![],
        };
        let remedy = startup.and_then(|startup| remedy_for(startup, &end, &after_start, exit));
        let may_still_run = end == StartupEnd::Up
            && matches!(
                after_start,
                AfterStart::Nothing | AfterStart::SyncUnknown | AfterStart::LogEnded | AfterStart::Serving
            );
        let has_logged_end = !may_still_run && self.watch.no_log_reason().is_none();
        let outcome = StartupOutcome {
            logged_at: if has_logged_end { startup.and_then(LoggedStartup::ended_at) } else { None },
            end,
            after_start,
            evidence: self.evidence(),
            kernel_kill,
            losses,
            outages,
            problems,
            remedy,
            diagnoses: if may_still_run { self.diagnoses() } else { Vec::new() },
        };
        Ok((outcome, exit))
    }

    /// Returns what became of a broker that has started. `observed` is what the watch saw itself.
    fn fate_after_start(&self, startup: &LoggedStartup, observed: AfterStart) -> AfterStart {
        let is_unobserved = !self.watch.has_process() && observed == AfterStart::Nothing;
        match (startup.fatal_error(), &startup.signal) {
            (Some(cause), _) => AfterStart::Died { cause },
            // With `--until-in-sync`, a stop counts as a failure, so that no script takes the replicas to be in sync.
            (None, Some(_)) if self.until_in_sync => AfterStart::Exited,
            (None, Some((_, signal))) => AfterStart::Stopped { signal: signal.clone() },
            _ if is_unobserved && (self.saw_locks_released || !self.watch.log_may_grow()) => AfterStart::LogEnded,
            _ => observed,
        }
    }

    /// Checks whether the log belongs to a known process. A piped log may come from another host.
    fn is_log_of_process(&self) -> bool {
        self.watch.is_local_broker_log() && self.watch.has_process()
    }

    /// Returns what the outcome is based on, so that the report can say how certain it is. An `Excerpt` is text without
    /// timestamps, a `Fragment` shows no startup, and `Log` is the log of a process that was seen to exit.
    fn evidence(&self) -> StartupEvidence {
        let without_process = if self.is_log_of_process() { None } else { self.watch.startup() };
        if self.watch.no_log_reason().is_some() {
            StartupEvidence::NoLog
        } else if without_process.is_some_and(|startup| startup.last_event_at == Some(LineTime::UNKNOWN)) {
            StartupEvidence::Excerpt
        } else if without_process.is_some_and(is_fragment) {
            StartupEvidence::Fragment
        } else if self.saw_locks_released {
            StartupEvidence::Locks
        } else if self.watch.has_only_log_file() {
            StartupEvidence::FileOnly
        } else if self.is_log_of_process() && !self.watch.is_running() {
            StartupEvidence::Log
        } else {
            StartupEvidence::PipeOnly
        }
    }
}

/// Returns the advice for the error that ended `startup` or the broker, or else for the first urgent one in its log.
fn remedy_for(startup: &LoggedStartup, end: &StartupEnd, after: &AfterStart, exit: Exit) -> Option<&'static str> {
    match (after, exit) {
        (AfterStart::Died { cause }, _) => remedy::remedy(cause),
        (_, Exit::Failed) => remedy::for_failed_startup(startup).or_else(|| match end {
            // The log ends after an error that Kafka did not call fatal.
            StartupEnd::Died { cause } => remedy::remedy(cause),
            _ => None,
        }),
        _ => startup.problems.iter().find_map(remedy::urgent_remedy),
    }
}

/// The local broker whose startup is watched, and its process once there is one.
#[derive(Debug)]
struct WatchedBroker {
    host: Host,
    process: Option<ProcessIdentity>,
}

impl WatchedBroker {
    /// Finds the broker that the settings select, and its process if it is running.
    fn find(context: &Context) -> Result<Self, OpError> {
        let host = Host::find(context, HostAccess::POLL)?.uncached();
        let process = process_of(host.broker_state.pid().or(host.candidate.pid));
        Ok(Self { host, process })
    }

    fn refresh(&mut self) {
        self.host.broker_state = broker_state_of(&self.host.candidate, &self.host.guarded_dirs);
        self.process = process_of(self.host.broker_state.pid());
    }

    /// Opens the server log. Returns `None` while there is no process, or while it may still open a log.
    fn try_open_log(&self) -> Option<Result<LogSource, NoLog>> {
        let process = self.process.filter(|process| process.is_running(Path::new(PROC)))?;
        // Kafka opens its log before it locks the log dirs.
        let has_locks =
            matches!(&self.host.broker_state, HostBrokerState::Running { locked_dirs, .. } if !locked_dirs.is_empty());
        match open_server_log(process) {
            Err(NoLog::NoFile) if !has_locks => None,
            log => Some(log),
        }
    }

    fn facts(&self, context: &Context) -> Result<Vec<Fact>, OpError> {
        let broker = broker_facts(context, &self.host, clock::now());
        let listed = log_dir_overviews(&read_listing(context, &self.host)?, &self.host);
        Ok(vec![Fact::Broker(Box::new(broker)), Fact::Listed(listed)])
    }

    fn logs_to(&self, path: &Path) -> bool {
        let own = self.process.and_then(|process| server_log_or_stdout_of(Path::new(PROC), process.pid).ok()?);
        own.and_then(|own| file_identity(&own)).is_some_and(|own| file_identity(path) == Some(own))
    }
}

fn process_of(pid: Option<u32>) -> Option<ProcessIdentity> {
    ProcessIdentity::read(Path::new(PROC), pid?)
}

/// Reports the verdict on a running startup whenever it changes.
#[derive(Default)]
struct VerdictWatch {
    pid: Option<u32>,
    /// Examines the process `pid` in the background.
    checker: Option<(StartupChecker, Receiver<StartupCheck>)>,
    /// The newest result of `checker`.
    check: Option<StartupCheck>,
    history: StartupHistory,
    watched_since: Option<Timestamp>,
    last_reported: Option<(VerdictLabel, NextStep)>,
}

impl VerdictWatch {
    /// Begins to check the broker's process, unless it is the one that is checked already.
    fn attach(&mut self, context: &Context, host: &Host) {
        let pid = starting_process(host).ok().map(|process| process.pid);
        if std::mem::replace(&mut self.pid, pid) == pid {
            return;
        }
        self.checker = pid.map(|_| {
            let (sender, checks) = mpsc::channel();
            // `None` means that no earlier check in this process has a result to pass on.
            (StartupChecker::start(context, host, None, move |check| drop(sender.send(check))), checks)
        });
        self.check = self.checker.as_ref().and_then(|(_, checks)| checks.recv_timeout(FIRST_CHECK_TIMEOUT).ok());
    }

    /// Reports the verdict if it has changed. The first one is shown only if it is urgent or two startups have failed,
    /// so an ordinary startup prints only its progress. `is_ours` is false for the log of another broker.
    fn poll(
        &mut self,
        context: &Context,
        report: Option<&StartupReport>,
        is_ours: bool,
        listener: Listener<'_>,
    ) -> Result<(), OpError> {
        let newest = self.checker.as_ref().and_then(|(_, receiver)| receiver.try_iter().last());
        self.check = newest.or(self.check.take());
        if let Some(history) = report.and_then(|report| report.history.as_ref()) {
            self.history.clone_from(history);
        }
        if report.is_some_and(|report| report.end.is_some()) {
            self.checker = None;
        }
        let startup_check = if is_ours { self.check.as_ref() } else { None };
        listener(Update::OfflineReads(startup_check.and_then(|startup_check| startup_check.offline_read_bytes)))?;
        let (phase, startup) = match report {
            Some(report) if report.end.is_none() => {
                let now = report.at;
                let watched_since = *self.watched_since.get_or_insert(report.at);
                let startup = OngoingStartup { report, history: &self.history, problems: &[], watched_since, now };
                (ProcessPhase::Running, Some(startup))
            }
            None if startup_check.is_some() => (ProcessPhase::Launching, None),
            _ => return Ok(()),
        };
        // `None` means that no preflight check has run, so there are no problems to add.
        let health = judge_health(&HealthFacts { phase, startup, startup_check, ..HealthFacts::default() }, None);
        let step = health_step(&health);
        let verdict = Some((health.label, step.clone()));
        let is_urgent = health.urgency == Urgency::Danger || matches!(step.kind, StepKind::RecoverOffline(_));
        let is_ordinary = !is_urgent && self.last_reported.is_none() && self.history.failed.len() < 2;
        if is_ordinary || self.last_reported == verdict {
            return Ok(());
        }
        self.last_reported = verdict;
        let command = if step.kind == StepKind::FollowStartup {
            None
        } else {
            step.with_options(repeated_options(context)).text()
        };
        listener(Update::Verdict { text: &health_headline(&health), step: command.as_deref() })
    }
}

/// Checks whether the lines of `startup` show a startup, and not only a running broker.
fn shows_startup(startup: &LoggedStartup) -> bool {
    let (_, total_partitions) = startup.partitions_done_and_total();
    startup.began.is_some()
        || total_partitions > 0
        || startup.loaded_in_ms.is_some()
        || startup.end == Some(StartupEnd::Up)
        || startup.fatal_error().is_some_and(|error| error.contains("startup"))
}

/// Checks whether the lines of `startup` end in an error that a running broker can log too.
fn is_fragment(startup: &LoggedStartup) -> bool {
    let is_ambiguous =
        |cause: &str| !announces_exit(cause) && ErrorCauseKind::classify(cause) != ErrorCauseKind::Registration;
    !shows_startup(startup)
        && startup.hang_cause().is_none()
        && matches!(startup.end_if_gone(), StartupEnd::Died { cause } if is_ambiguous(&cause))
}

/// Returns the fatal preflight problems of `candidate`, if `startup` is a startup of that broker.
fn causes_in_files(context: &Context, candidate: &BrokerCandidate, startup: &LoggedStartup) -> Vec<Problem> {
    if !names_a_log_dir(startup, &candidate.broker.log_dirs.value) {
        return Vec::new();
    }
    let access = HostAccess::PREFLIGHT.limited_to(NetworkAccess::Offline);
    let Ok(host) = Host::open_in_any_state(context, candidate.clone(), access) else {
        return Vec::new();
    };
    let mut found = startup_problems(&host, &host.startup_facts());
    found.retain(|problem| problem.finding.severity == Severity::Fatal);
    found
}

/// Checks whether the server log names one of these log dirs, in its progress lines or in an error.
fn names_a_log_dir(startup: &LoggedStartup, log_dirs: &[PathBuf]) -> bool {
    let paths = || log_dirs.iter().filter_map(|dir| dir.to_str());
    let in_progress = paths().any(|path| startup.dirs.iter().any(|dir| dir.path == path));
    let in_cause = |cause: &str| paths().any(|path| cause.contains(path));
    in_progress
        || matches!(&startup.end, Some(StartupEnd::Died { cause }) if in_cause(cause))
        || startup.problems.iter().any(|trouble| trouble.cause.as_deref().is_some_and(in_cause))
}
