//! Finds why a stopped broker stopped, and whether the cause of a failure is still there.

use super::container_exit::{add_engine_cause, is_superseded};
use super::still_full::{has_cleanup_since, has_room_for_logs, is_still_full};
use super::unit_failures::UnitFailures;
use crate::check::verdict::{Impact, is_unreadable};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::engine::{jobs_dir, list_jobs};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, HIGH_WATERMARK_CHECKPOINT};
use crate::host::Host;
use crate::host::last_run::{journal_of, last_logged_run, modified_at, server_logs};
use crate::host::launch::ContainerRun;
use crate::host::ports::node_noun;
use crate::log::{FindingCode, Severity};
use crate::observe::container_engine::{log_name, refresh_output};
use crate::observe::server_log::{CauseKind, FailedStart, LastRun, RunEnd, is_about_failed_dir, paths_in};
use crate::ops::{Context, DataOrigin};
use crate::plan::preflight::{LogDirFacts, Problem, SpaceNeed, StartupFacts};
use crate::present::startup::last_stop::{CauseNow, LastStop};
use crate::terms::Timestamp;

/// A write to the log dirs this many ms after the last log line belongs to a later run.
const LATER_RUN_MS: i64 = 60_000;

/// Returns the last stop of a stopped broker, and its problems. `problems` are those of the preflight rules.
pub(crate) fn last_stop(host: &Host, facts: &StartupFacts, problems: &[Problem]) -> Option<(LastStop, Vec<Problem>)> {
    let context = host.context();
    if !may_have_log(host) || !host.presence.is_down() {
        return None;
    }
    let node = node_noun(&host.candidate.broker);
    let mut logged_at = None;
    let mut container = host.launch.container_run();
    let mut stop = match last_run(host, container.as_ref()) {
        Ok(Some((mut run, source))) => {
            container.take_if(|container| is_superseded(container.exit.at, run.at));
            logged_at = Path::new(&source).is_file().then_some(run.written_at);
            let written_at = written_by_kafka(context, facts, &run);
            if let Some(at) = written_at.and_then(|_| unlogged_shutdown(facts, &run)) {
                run = LastRun { end: RunEnd::Clean, at, failed_startups: 0, failed: Vec::new(), ..run };
            } else if run.end == RunEnd::Silent && run.failed_startups == 0 {
                // An idle broker logs nothing for hours.
                let alive_at = written_at.or_else(|| written_before_jobs(context, facts, &run));
                run.at = run.at.max(alive_at.unwrap_or(run.at));
            }
            let now = cause_now(&run, written_at, host, facts, problems);
            LastStop::of(node, &run, log_name(Path::new(&source)), &now, &jiff::tz::TimeZone::system())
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

/// Most demos have no server log, nor do log dirs that krescue never saw in use.
pub(crate) fn may_have_log(host: &Host) -> bool {
    match host.context().whose {
        DataOrigin::Demo => !server_logs(host).is_empty(),
        DataOrigin::Broker => host.candidate.broker.path.is_some() || !host.launch.server_logs.is_empty(),
    }
}

/// Returns when Kafka closed every log dir, if the log of that run shows no end. The files outrank a missing line.
fn unlogged_shutdown(facts: &StartupFacts, run: &LastRun) -> Option<Timestamp> {
    let closed_at = |dir: &LogDirFacts| {
        let at = modified_at(&dir.path.join(CLEAN_SHUTDOWN_MARKER))?;
        dir.was_closed_by_kafka(facts.version).then_some(at)
    };
    let at = facts.dirs.iter().filter(|dir| dir.has_logs).map(closed_at).min()??;
    // A startup that is killed early leaves the markers of the run before it.
    let earliest = run.began_at.map_or(run.written_at.0 - LATER_RUN_MS, |began| began.0);
    (run.end == RunEnd::Silent && at.0 >= earliest).then_some(at)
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
        let before = self.logs.iter().map(|(_, at)| *at).max()?;
        for (file, at) in &mut self.logs {
            refresh_output(file);
            *at = modified_at(file);
        }
        self.logs.iter().find(|(_, at)| *at > before)?;
        let (run, source) = last_run(host, host.launch.container_run().as_ref()).ok()??;
        let has_failed = matches!(run.end, RunEnd::Error(_)) && Some(run.written_at) > before;
        Some(PathBuf::from(source)).filter(|file| has_failed && file.is_file())
    }
}

/// Returns the last run of this broker, and the name of the log that shows it.
pub(super) fn last_run(
    host: &Host,
    container: Option<&ContainerRun>,
) -> Result<Option<(LastRun, String)>, (PathBuf, std::io::Error)> {
    let logged = last_logged_run(host)?;
    let of_engine = container.map(|container| (container.exit, container.output.clone().unwrap_or_default()));
    if let Some((exit, output)) = of_engine.or_else(|| host.launch.pod_exit())
        && logged.as_ref().is_none_or(|(run, _)| !is_superseded(exit.at, run.at))
        && let Some(failed) = FailedStart::of_container(exit, &output)
        && logged.as_ref().is_none_or(|(run, _)| run.end == RunEnd::Silent || run.at < failed.started_at)
    {
        let source = if output.as_os_str().is_empty() { "the container's log".into() } else { output };
        return Ok(Some((failed.run, source.display().to_string())));
    }
    let Some(unit) = &host.candidate.unit else {
        return Ok(logged);
    };
    let failed = FailedStart::of(unit).filter(|failed| {
        logged.as_ref().is_none_or(|(run, source)| {
            // The journal also has the lines of systemd and of scripts, so its last line need not be Kafka's.
            let last_line = match run.end {
                _ if Path::new(source).is_file() => run.written_at,
                RunEnd::Silent => return true,
                RunEnd::Signal(_) | RunEnd::Error(_) | RunEnd::Clean => run.at,
            };
            last_line < failed.started_at
        })
    });
    Ok(failed.map(|failed| (failed.run, journal_of(unit))).or(logged))
}

/// Returns when Kafka last wrote its high watermarks, which it does every 5 seconds. A job of krescue writes them too.
fn written_by_kafka(context: &Context, facts: &StartupFacts, run: &LastRun) -> Option<Timestamp> {
    let state_dir = context.settings.state_dir.as_ref();
    let job_at = state_dir.and_then(|dir| modified_at(&jobs_dir(&dir.value)));
    let newest = checkpoint_times(facts).max();
    if job_at.is_none_or(|at| at < run.written_at) { newest } else { None }
}

/// Returns the last write of high watermarks that is older than every job since `run`, and so is Kafka's.
fn written_before_jobs(context: &Context, facts: &StartupFacts, run: &LastRun) -> Option<Timestamp> {
    let jobs = list_jobs(&context.settings.state_dir.as_ref()?.value).ok()?;
    let starts = jobs.iter().map(|job| job.spec.started_at);
    let first = starts.filter(|at| *at >= run.written_at).min()?;
    checkpoint_times(facts).filter(|at| *at < first).max()
}

fn checkpoint_times(facts: &StartupFacts) -> impl Iterator<Item = Timestamp> {
    let dirs = facts.dirs.iter();
    dirs.filter_map(|dir| modified_at(&dir.path.join(HIGH_WATERMARK_CHECKPOINT)))
}

fn cause_now(
    run: &LastRun,
    written_at: Option<Timestamp>,
    host: &Host,
    facts: &StartupFacts,
    problems: &[Problem],
) -> CauseNow {
    let is_end_unlogged = matches!(run.end, RunEnd::Silent | RunEnd::Clean) && run.failed_startups == 0;
    let later = written_at.filter(|at| at.0 - run.written_at.0 > LATER_RUN_MS);
    if !is_end_unlogged && let Some(at) = later {
        return CauseNow::Outdated(at);
    }
    let cause = match &run.end {
        _ if let Some(cause) = run.error() => Some(cause),
        // An operator may stop a startup. Only a supervisor does so again and again.
        RunEnd::Signal(_) if run.failed_startups > 1 => None,
        RunEnd::Silent if run.failed_startups > 0 => None,
        _ => return CauseNow::NoFailure,
    };
    if problems.iter().any(|problem| Impact::of(problem) == Impact::Fatal) {
        return CauseNow::Blocked;
    }
    if let Some(cause) = cause {
        return error_now(cause, run.written_at, host, facts, problems);
    }
    // After an offline recovery, the startup no longer does the work in which it was killed.
    let is_recovered = |dir: &LogDirFacts| modified_at(&dir.path.join(CLEAN_SHUTDOWN_MARKER)) > Some(run.written_at);
    if facts.dirs.iter().filter(|dir| dir.has_logs).all(is_recovered) { CauseNow::NoFailure } else { CauseNow::Unknown }
}

/// Judges an error that was logged at `since`, given that no rule predicts a failure now.
fn error_now(cause: &str, since: Timestamp, host: &Host, facts: &StartupFacts, problems: &[Problem]) -> CauseNow {
    let launch = &host.launch;
    let is_changed = |path: &Path| changed_at(path) > Some(since);
    let in_log_dir = |path: &&Path| facts.dirs.iter().any(|dir| path.starts_with(&dir.path));
    let paths: Vec<PathBuf> = paths_in(cause).map(|path| launch.on_host(path)).collect();
    let config = facts.config.file.as_ref().map(|file| launch.on_host(file));
    let named = || paths.iter().map(PathBuf::as_path).filter(in_log_dir);
    let kind = if CauseKind::has_full_volume(cause) { CauseKind::Volume } else { CauseKind::of(cause) };
    let is_gone = match kind {
        CauseKind::Heap => {
            let heap = facts.host.heap.as_ref();
            return heap.map_or(CauseNow::Unknown, |heap| CauseNow::Heap(heap.value, heap.source.clone()));
        }
        CauseKind::Config => {
            let mut files = config.iter().chain(&paths).map(PathBuf::as_path);
            return CauseNow::Config(files.find(|file| is_changed(file)).map(Path::to_owned));
        }
        // The port of JMX or of a metrics agent is in no listener.
        CauseKind::Port => facts.config.ports.iter().any(|port| {
            let number = port.listener.rsplit(':').next();
            let is_named = cause.split([':', ' ', '.']).any(|word| Some(word) == number);
            let is_moved = config.as_deref().is_some_and(is_changed);
            // With JMX or an agent on a listener's port, the broker itself takes the port first.
            let is_own = number.is_some_and(|number| launch.has_in_environment(number));
            port.refused.is_none() && !is_own && (is_named || is_moved)
        }),
        CauseKind::Lock => true,
        kind if kind == CauseKind::Volume || kind == CauseKind::Other && is_about_failed_dir(cause) => {
            let is_short = |problem: &Problem| {
                problem.finding.severity > Severity::Routine
                    && matches!(problem.finding.code, FindingCode::NoSpace | FindingCode::NoInodes)
            };
            let volumes = SpaceNeed::of(facts);
            let is_full = volumes.iter().any(|volume| is_still_full(host, volume, since));
            // Some errors of a full volume name neither the volume nor the lack of space. A cleanup since then shows both.
            let is_unnamed = paths.is_empty() && has_room_for_logs(host);
            let is_ours = kind == CauseKind::Volume && (named().next().is_some() || is_unnamed)
                || volumes.iter().any(|volume| has_cleanup_since(host, volume, since));
            is_ours && !is_full && !problems.iter().any(is_short)
        }
        // The rules miss some causes, such as an ACL, so their silence counts only after a change.
        CauseKind::Access => named().any(|path| path.ancestors().take_while(in_log_dir).any(is_changed)),
        CauseKind::Files => facts.dirs.iter().any(|dir| {
            let mut entries = dir.entries.iter().map(|entry| dir.path.join(&entry.name));
            is_changed(&dir.path) || entries.any(|path| is_changed(&path))
        }),
        _ => false,
    };
    if is_gone && !problems.iter().any(is_unreadable) { CauseNow::Gone } else { CauseNow::Unknown }
}

/// Returns when the contents, the owner or the mode of a file last changed.
fn changed_at(path: &Path) -> Option<Timestamp> {
    let meta = path.metadata().ok()?;
    Some(Timestamp(meta.ctime() * 1000 + meta.ctime_nsec() / 1_000_000))
}
