//! Finds why a stopped broker stopped, and whether the cause of a failure is still there.
//!
//! Kafka's log does not show the failures of the broker's systemd unit or the end of its container, so those are judged
//! too. If Kafka ran out of space, the cause remains until the volume has been freed.
//!
//! A *run* is one life of Kafka's process, and its end is `Silent` if the log shows no signal, error or shutdown. The
//! *rules* are the preflight checks that predict whether a startup fails. `host.launch` describes how the broker is
//! started, and the *engine* is Docker or Podman.
//! A dir `has_logs` if it is in `log.dirs`, and is not only the metadata log dir.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;

use crate::check::verdict::{StartupImpact, is_unreadable};
use crate::disk::VolumeSpace;
use crate::engine::{PlanStore, jobs_dir, list_jobs};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, HIGH_WATERMARK_CHECKPOINT};
use crate::host::Host;
use crate::host::last_run::{journal_label, last_logged_run, modified_at, server_logs};
use crate::host::launch::{BrokerService, ContainerRun};
use crate::host::ports::node_noun;
use crate::log::{FindingCode, Severity};
use crate::observe::container_engine::{log_display_name, refresh_output_copy};
use crate::observe::server_log::{ErrorCauseKind, FailedStart, LastRun, ProcessEnd, is_about_failed_dir, paths_in};
use crate::observe::{TimedPhase, UnitHistory, UnitState, UnitTimeout};
use crate::ops::{Context, DataOrigin};
use crate::plan::PlanKind;
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, SpaceNeed, StartupFacts, freed_threshold};
use crate::present::startup::last_stop::{self, CauseStatus, LastStop};
use crate::present::text::{bytes, date_time};
use crate::terms::{Timestamp, shell};

/// A write to the log dirs this many ms after the last log line belongs to a later run.
const LATER_RUN_MS: i64 = 60_000;

/// The journal's times can differ by this many ms from those of timers and files.
const JOURNAL_SLACK_MS: u32 = 1000;

/// Kafka's log and the container's engine can disagree by this many ms about the end of a run.
const ENGINE_SLACK_MS: i64 = 2_000;

/// Returns the last stop of a stopped broker, and its problems. `problems` are those of the preflight rules.
pub(crate) fn explain_last_stop(
    host: &Host,
    facts: &StartupFacts,
    problems: &[Problem],
) -> Option<(LastStop, Vec<Problem>)> {
    let context = host.context();
    if !may_have_log(host) || !host.broker_state.is_down() {
        return None;
    }
    let node = node_noun(&host.candidate.broker);
    let mut logged_at = None;
    let mut container = host.launch.last_container_run();
    let mut stop = match last_run(host, container.as_ref()) {
        Ok(Some((mut run, source))) => {
            container.take_if(|container| is_superseded(container.exit.ended_at, run.ended_at));
            logged_at = Path::new(&source).is_file().then_some(run.log_written_at);
            let written_at = written_by_kafka(context, facts, &run);
            if written_at.is_some()
                && let Some(ended_at) = unlogged_shutdown(facts, &run)
            {
                run = LastRun {
                    end: ProcessEnd::Clean,
                    ended_at,
                    failed_startup_count: 0,
                    failed_attempts: Vec::new(),
                    ..run
                };
            } else if run.end == ProcessEnd::Silent && run.failed_startup_count == 0 {
                // An idle broker logs nothing for hours, so its last checkpoint shows better when it died.
                let alive_at = written_at.or_else(|| written_before_jobs(context, facts, &run));
                run.ended_at = run.ended_at.max(alive_at.unwrap_or(run.ended_at));
            }
            let cause = judge_cause(&run, written_at, host, facts, problems);
            LastStop::of_run(node, &run, log_display_name(Path::new(&source)), &cause, &TimeZone::system())
        }
        Ok(None) => LastStop::without_log(node),
        Err((file, error)) => LastStop::unreadable(node, file.display().to_string(), &error),
    };
    if let Some(container) = &container {
        add_engine_cause(&mut stop, container, problems);
    }
    let mut found = Vec::from_iter(stop.problem.clone());
    if let Some(unit) = UnitFailures::read(host) {
        found.extend(unit.timeout(facts, logged_at, &mut stop));
        found.extend(unit.obstacles());
    }
    Some((stop, found))
}

/// Checks whether a server log can be expected. Most demos have none, nor do bare log dirs without a configuration.
pub(crate) fn may_have_log(host: &Host) -> bool {
    match host.context().data_origin {
        DataOrigin::Demo => !server_logs(host).is_empty(),
        DataOrigin::Broker => host.candidate.broker.path.is_some() || !host.launch.server_logs.is_empty(),
    }
}

/// Returns the time of a clean shutdown that the server log does not show, but the markers in all log dirs prove.
fn unlogged_shutdown(facts: &StartupFacts, run: &LastRun) -> Option<Timestamp> {
    let closed_at = |dir: &LogDirFacts| {
        let at = modified_at(&dir.path.join(CLEAN_SHUTDOWN_MARKER))?;
        dir.was_closed_by_kafka(facts.version).then_some(at)
    };
    let at = facts.dirs.iter().filter(|dir| dir.has_logs).map(closed_at).min()??;
    // A startup that is killed early leaves the markers of the run before it.
    let earliest = run.began_at.map_or(run.log_written_at.0 - LATER_RUN_MS, |began| began.0);
    (run.end == ProcessEnd::Silent && at.0 >= earliest).then_some(at)
}

/// Notices a startup that fails so soon that no poll sees its process.
#[derive(Debug)]
pub(super) struct FailureWatch {
    /// Each possible server log with its mtime.
    logs: Vec<(PathBuf, Option<Timestamp>)>,
}

impl FailureWatch {
    pub(super) fn start(host: &Host) -> Self {
        let logs = server_logs(host).into_iter();
        Self { logs: logs.map(|file| (file.clone(), modified_at(&file))).collect() }
    }

    /// Returns the log in which a startup has failed since the last poll.
    pub(super) fn poll(&mut self, host: &Host) -> Option<PathBuf> {
        let previous_write = self.logs.iter().map(|(_, at)| *at).max()?;
        for (file, at) in &mut self.logs {
            refresh_output_copy(file);
            *at = modified_at(file);
        }
        self.logs.iter().find(|(_, at)| *at > previous_write)?;
        let (run, source) = last_run(host, host.launch.last_container_run().as_ref()).ok()??;
        let has_failed = matches!(run.end, ProcessEnd::Error(_)) && Some(run.log_written_at) > previous_write;
        Some(PathBuf::from(source)).filter(|file| has_failed && file.is_file())
    }
}

/// Returns the last run of this broker, and the name of the log that shows it.
///
/// The container's output or the unit's journal replaces the server log if it shows a newer failed start, such as one
/// in which Kafka never logged a line.
pub(super) fn last_run(
    host: &Host,
    container: Option<&ContainerRun>,
) -> Result<Option<(LastRun, String)>, (PathBuf, std::io::Error)> {
    let logged = last_logged_run(host)?;
    let container_exit = container.map(|container| (container.exit, container.output.clone().unwrap_or_default()));
    if let Some((exit, output)) = container_exit.or_else(|| host.launch.pod_exit())
        && logged.as_ref().is_none_or(|(run, _)| !is_superseded(exit.ended_at, run.ended_at))
        && let Some(failed) = FailedStart::of_container(exit, &output)
        && logged.as_ref().is_none_or(|(run, _)| run.end == ProcessEnd::Silent || run.ended_at < failed.started_at)
    {
        let source = if output.as_os_str().is_empty() { "the container's log".into() } else { output };
        return Ok(Some((failed.run, source.display().to_string())));
    }
    let Some(unit) = &host.candidate.unit else {
        return Ok(logged);
    };
    let failed = FailedStart::of_unit(unit).filter(|failed| {
        logged.as_ref().is_none_or(|(run, source)| {
            // The journal also has the lines of systemd and of scripts, so its last line need not be Kafka's.
            let last_line = match run.end {
                _ if Path::new(source).is_file() => run.log_written_at,
                ProcessEnd::Silent => return true,
                ProcessEnd::Signal(_) | ProcessEnd::Error(_) | ProcessEnd::Clean => run.ended_at,
            };
            last_line < failed.started_at
        })
    });
    Ok(failed.map(|failed| (failed.run, journal_label(unit))).or(logged))
}

/// Returns when Kafka last wrote its high watermarks, which it does every 5 seconds. A job of krescue writes them too,
/// so the result is `None` if a job may have run since the last log line.
fn written_by_kafka(context: &Context, facts: &StartupFacts, run: &LastRun) -> Option<Timestamp> {
    let job_at = context.state_path().and_then(|dir| modified_at(&jobs_dir(dir)));
    let newest = checkpoint_times(facts).max();
    if job_at.is_none_or(|at| at < run.log_written_at) { newest } else { None }
}

/// Returns the last write of high watermarks that is older than every job since `run`, and so is Kafka's.
fn written_before_jobs(context: &Context, facts: &StartupFacts, run: &LastRun) -> Option<Timestamp> {
    let jobs = list_jobs(context.state_path()?).ok()?;
    let starts = jobs.iter().map(|job| job.spec.started_at);
    let first = starts.filter(|at| *at >= run.log_written_at).min()?;
    checkpoint_times(facts).filter(|at| *at < first).max()
}

fn checkpoint_times(facts: &StartupFacts) -> impl Iterator<Item = Timestamp> {
    facts.dirs.iter().filter_map(|dir| modified_at(&dir.path.join(HIGH_WATERMARK_CHECKPOINT)))
}

/// Decides whether the cause of a failed `run` is still there. `written_at` is Kafka's last write to the log dirs. If
/// it is much later than a logged failure or signal, a newer run has logged elsewhere.
fn judge_cause(
    run: &LastRun,
    written_at: Option<Timestamp>,
    host: &Host,
    facts: &StartupFacts,
    problems: &[Problem],
) -> CauseStatus {
    let is_end_unlogged = matches!(run.end, ProcessEnd::Silent | ProcessEnd::Clean) && run.failed_startup_count == 0;
    let later = written_at.filter(|at| at.0 - run.log_written_at.0 > LATER_RUN_MS);
    if !is_end_unlogged && let Some(at) = later {
        return CauseStatus::Outdated(at);
    }
    let cause = run.unresolved_error();
    // Several startups that ended with a signal count as a failure without a known cause. A single one does not,
    // because an operator may have stopped it.
    let has_failed_startups = match run.end {
        ProcessEnd::Signal(_) => run.failed_startup_count > 1,
        ProcessEnd::Silent => run.failed_startup_count > 0,
        ProcessEnd::Error(_) | ProcessEnd::Clean => false,
    };
    if cause.is_none() && !has_failed_startups {
        return CauseStatus::NoFailure;
    }
    if problems.iter().any(|problem| StartupImpact::of(problem) == StartupImpact::Fatal) {
        return CauseStatus::Blocked;
    }
    if let Some(cause) = cause {
        return judge_error(cause, run.log_written_at, host, facts, problems);
    }
    // After an offline recovery, the startup no longer does the work in which it was killed.
    let is_recovered =
        |dir: &LogDirFacts| modified_at(&dir.path.join(CLEAN_SHUTDOWN_MARKER)) > Some(run.log_written_at);
    if facts.dirs.iter().filter(|dir| dir.has_logs).all(is_recovered) {
        CauseStatus::NoFailure
    } else {
        CauseStatus::Unknown
    }
}

/// Decides whether the error `cause`, logged at `since`, is gone, given that no rule predicts a failure now. That takes
/// positive evidence for its kind, such as a free port, a freed volume or a changed file.
fn judge_error(cause: &str, since: Timestamp, host: &Host, facts: &StartupFacts, problems: &[Problem]) -> CauseStatus {
    let launch = &host.launch;
    let is_changed = |path: &Path| changed_at(path) > Some(since);
    let in_log_dir = |path: &&Path| facts.dirs.iter().any(|dir| path.starts_with(&dir.path));
    let paths: Vec<PathBuf> = paths_in(cause).map(|path| launch.on_host(path)).collect();
    let config = facts.config.file.as_ref().map(|file| launch.on_host(file));
    let named_paths = || paths.iter().map(PathBuf::as_path).filter(in_log_dir);
    let kind =
        if ErrorCauseKind::has_full_volume(cause) { ErrorCauseKind::Volume } else { ErrorCauseKind::classify(cause) };
    let is_gone = match kind {
        ErrorCauseKind::Heap => {
            let heap = facts.host.heap.as_ref();
            return heap.map_or(CauseStatus::Unknown, |heap| CauseStatus::Heap(heap.value, heap.source.clone()));
        }
        ErrorCauseKind::Config => {
            let mut files = config.iter().chain(&paths).map(PathBuf::as_path);
            return CauseStatus::Config(files.find(|file| is_changed(file)).map(Path::to_owned));
        }
        // A port conflict is gone if a listener's port is free, and the error names that port or the configuration has
        // changed. A free port alone proves nothing, because the error may be about the port of JMX.
        ErrorCauseKind::Port => facts.config.ports.iter().any(|port| {
            let number = port.listener.rsplit(':').next();
            let names_port = cause.split([':', ' ', '.']).any(|word| Some(word) == number);
            let is_config_changed = config.as_deref().is_some_and(is_changed);
            // With JMX or an agent on a listener's port, the broker itself takes the port first.
            let is_taken_by_broker = number.is_some_and(|number| launch.has_number_in_variables(number));
            port.bind_error.is_none() && !is_taken_by_broker && (names_port || is_config_changed)
        }),
        ErrorCauseKind::Lock => true,
        kind if kind == ErrorCauseKind::Volume || kind == ErrorCauseKind::Other && is_about_failed_dir(cause) => {
            let is_short = |problem: &Problem| {
                problem.finding.severity > Severity::Routine
                    && matches!(problem.finding.code, FindingCode::NoSpace | FindingCode::NoInodes)
            };
            let volumes = SpaceNeed::per_volume(facts);
            let is_cleaned = |volume: &SpaceNeed| has_cleanup_since(host, volume, since);
            let is_full = volumes.iter().any(|volume| unmet_free_threshold(volume).is_some() && !is_cleaned(volume));
            // The error must be about a log dir's volume. It is if it names a log dir, if it names no path while the
            // server log's volume has room, or if a cleanup has run on such a volume since.
            let is_unnamed = paths.is_empty() && has_space_for_logs(host);
            let is_on_log_dir = kind == ErrorCauseKind::Volume && (named_paths().next().is_some() || is_unnamed)
                || volumes.iter().any(is_cleaned);
            is_on_log_dir && !is_full && !problems.iter().any(is_short)
        }
        // A permission error is gone only if the named path or a dir above it has changed, because the rules miss some
        // causes, such as an ACL.
        ErrorCauseKind::Access => named_paths().any(|path| path.ancestors().take_while(in_log_dir).any(is_changed)),
        ErrorCauseKind::Files => facts.dirs.iter().any(|dir| {
            let mut entries = dir.entries.iter().map(|entry| dir.path.join(&entry.name));
            is_changed(&dir.path) || entries.any(|path| is_changed(&path))
        }),
        _ => false,
    };
    if is_gone && !problems.iter().any(is_unreadable) { CauseStatus::Gone } else { CauseStatus::Unknown }
}

/// Returns when the contents, the owner or the mode of a file last changed.
fn changed_at(path: &Path) -> Option<Timestamp> {
    let meta = path.metadata().ok()?;
    Some(Timestamp(meta.ctime() * 1000 + meta.ctime_nsec() / 1_000_000))
}

/// Returns the free bytes that `volume` needs, if it is as full as when Kafka failed on it.
pub(crate) fn need_after_failures(host: &Host, volume: &SpaceNeed) -> Option<u64> {
    // The server log is read only for a full volume.
    let needed = unmet_free_threshold(volume)?;
    let (run, _) = last_logged_run(host).ok()??;
    (!has_cleanup_since(host, volume, run.out_of_space_at?)).then_some(needed)
}

/// Checks whether the volumes of the server logs have room. Apart from its log dirs, Kafka fills only those.
fn has_space_for_logs(host: &Host) -> bool {
    let logs = server_logs(host);
    let mut spaces = logs.iter().filter_map(|log| VolumeSpace::of(log).ok());
    // The copy of a container's output is in memory, which has no size.
    spaces.all(|space| space.total == 0 || space.free >= freed_threshold(space.total))
}

/// Returns the free bytes from which `volume` counts as freed, if it has fewer.
fn unmet_free_threshold(volume: &SpaceNeed) -> Option<u64> {
    let threshold = freed_threshold(VolumeSpace::of(volume.dirs.first()?).ok()?.total);
    (volume.free < threshold).then_some(threshold)
}

/// Checks whether a cleanup job has worked on `volume` after `since`, with no undo after it. That counts as freeing the
/// volume even below the threshold, because only another startup can show whether it was enough.
fn has_cleanup_since(host: &Host, volume: &SpaceNeed, since: Timestamp) -> bool {
    let context = host.context();
    let jobs = host.jobs(context).take_while(|job| job.spec.started_at >= since && job.spec.undoes.is_none());
    let plans = jobs.filter_map(|job| PlanStore::new(context.state_path()?).find(&job.spec.plan).ok());
    let mut cleaned =
        plans.filter(|stored| stored.plan.act == PlanKind::CleanUp).flat_map(|stored| stored.plan.log_dirs);
    cleaned.any(|dir| volume.dirs.contains(&dir.path) && !dir.partitions.is_empty())
}

struct UnitFailures {
    state: UnitState,
    history: Option<UnitHistory>,
}

impl UnitFailures {
    /// Returns `None` unless a running systemd starts the broker.
    fn read(host: &Host) -> Option<Self> {
        if matches!(
            host.launch.service,
            Some(BrokerService::Supervisord(_) | BrokerService::Container(..) | BrokerService::Pod(_))
        ) {
            return None;
        }
        // `ambiguous_service` names a unit or script whose command krescue could not work out, for example because its
        // environment file is missing. A name with a slash or a space is that of a script.
        let unclear = host.launch.ambiguous_service.as_ref().filter(|name| !name.contains(['/', ' ']));
        let state = UnitState::query(host.candidate.unit.as_ref().or(unclear)?)?;
        Some(Self { history: state.read_history(), state })
    }

    /// Returns what is in the way of the next start, in the order in which systemd meets it.
    fn obstacles(&self) -> Vec<Problem> {
        let state = &self.state;
        let history = self.history.as_ref();
        let unit = self.state.name();
        let broken = state.broken_dependencies().into_iter();
        let mut problems: Vec<_> =
            broken.map(|(other, fault)| last_stop::failed_dependency(unit, &other, fault)).collect();
        let refused_at = history.and_then(|history| history.start_refused_at);
        if state.was_start_refused(history) && refused_at.is_none_or(|at| state.counts_for_start_limit(at)) {
            problems.push(last_stop::start_limit(unit));
        }
        for file in state.missing_environment_files() {
            problems.push(last_stop::missing_environment_file(unit, &file, state.possible_file_creator().as_deref()));
        }
        if history.is_none() && state.has_timed_out() {
            problems.push(last_stop::unexplained_timeout(unit));
        }
        problems
    }

    /// Returns a problem if systemd has killed the broker after a timeout that has not been raised since. The timeout
    /// also becomes the last `stop`, unless that is a failure too, or the server log was written later (`logged_at`).
    fn timeout(&self, facts: &StartupFacts, logged_at: Option<Timestamp>, stop: &mut LastStop) -> Option<Problem> {
        let timeout = self.history.as_ref()?.timeout.filter(|timeout| !has_closed_logs(facts, *timeout))?;
        let limit = self.state.timeout_ms(timeout.phase);
        let is_not_raised = limit.is_some_and(|ms| ms <= timeout.waited_ms() + u64::from(JOURNAL_SLACK_MS));
        let problem = last_stop::timed_out(self.state.name(), timeout, &TimeZone::system());
        if stop.problem.is_none()
            && logged_at.is_none_or(|at| at.0 <= timeout.expired_at.0 + i64::from(JOURNAL_SLACK_MS))
        {
            stop.set_timeout(timeout, journal_label(self.state.name()), &problem, is_not_raised);
        }
        is_not_raised.then_some(problem)
    }
}

/// Checks whether Kafka finished its shutdown in time, so that the kill did no harm.
fn has_closed_logs(facts: &StartupFacts, timeout: UnitTimeout) -> bool {
    let mut dirs = facts.dirs.iter().filter(|dir| dir.has_logs);
    timeout.phase == TimedPhase::Stop
        && dirs.all(|dir| {
            modified_at(&dir.path.join(CLEAN_SHUTDOWN_MARKER))
                .is_some_and(|at| (timeout.began_at..=timeout.expired_at).contains(&at))
        })
}

/// Checks whether Kafka has run after the exit at `exit_at`, because its log continues until `logged_at`.
fn is_superseded(exit_at: Timestamp, logged_at: Timestamp) -> bool {
    logged_at.0 > exit_at.0 + ENGINE_SLACK_MS
}

/// Adds to `stop` what only the container's engine knows. `problems` are those of the preflight rules.
fn add_engine_cause(stop: &mut LastStop, run: &ContainerRun, problems: &[Problem]) {
    let is_explained = stop.problem.is_some()
        || stop.is_cause_gone
        || problems.iter().any(|problem| StartupImpact::of(problem) == StartupImpact::Fatal);
    let (text, next) = if run.is_out_of_memory {
        describe_out_of_memory(run)
    } else if run.is_start_pending && run.has_restarted_repeatedly() && !is_explained {
        describe_restarts(run)
    } else {
        return;
    };
    // The container may have outlived the kill of another process, and failed for a reason of its own.
    let has_own_error = stop.is_error && !run.exit.was_killed();
    let text = if has_own_error { format!("{text} {}", stop.text) } else { text };
    if run.is_out_of_memory && !has_own_error && stop.outcome != "startup_killed" {
        stop.outcome = "killed";
    }
    stop.at = Some(run.exit.ended_at.rfc3339());
    stop.source = Some(format!("{}'s state of the container {}", run.engine.name(), run.container));
    stop.problem = Some(Problem::warning(FindingCode::HostAdvice, &text).kind(ProblemKind::LastStop).next(&next));
    // A broker that ran for long and is being restarted is in no crash loop, so the operator gets no next step.
    stop.next = (run.was_short() || !run.is_start_pending).then_some(next);
    stop.brief = Some(text.clone());
    stop.text = text;
    stop.exception = None;
    stop.is_cause_gone = false;
}

/// Returns the description of a kill for lack of memory, and the remedy.
pub(crate) fn describe_out_of_memory(run: &ContainerRun) -> (String, String) {
    let program = run.engine.program();
    let name = shell::quote(&run.container);
    let at = date_time(run.exit.ended_at, &TimeZone::system());
    let victim = if run.exit.was_killed() { "the container" } else { "a process of the container" };
    let event = format!("The kernel killed {victim} {name} for lack of memory at {at} (OOMKilled).");
    match run.memory_limit {
        Some(limit) => (
            format!("{event} Its memory limit is now {}.", bytes(limit)),
            format!(
                "Make sure that the limit is well above the heap in KAFKA_HEAP_OPTS. To raise it, run \
                 `{program} update --memory SIZE --memory-swap SIZE {name}`."
            ),
        ),
        None => (
            format!("{event} It has no memory limit now."),
            "Free memory on this host, or lower the heap in KAFKA_HEAP_OPTS.".to_owned(),
        ),
    }
}

/// Returns the description of a series of restarts, and how to find their cause.
pub(crate) fn describe_restarts(run: &ContainerRun) -> (String, String) {
    let engine = run.engine;
    let name = shell::quote(&run.container);
    let status = run.exit.status.map_or_default(|status| format!(" with status {status}"));
    let text = format!(
        "{} has restarted the container {name} {} times. It last exited{status} at {}.",
        engine.name(),
        run.restarts,
        date_time(run.exit.ended_at, &TimeZone::system())
    );
    let next = if run.exit.was_killed() {
        "Find what kills the container. If it is the kernel's OOM killer, dmesg shows that.".to_owned()
    } else {
        format!("Find the cause with `{} logs {name}`.", engine.program())
    };
    (text, next)
}
