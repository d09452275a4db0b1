//! Describes why a stopped broker stopped, and what could stop its next startup.
//!
//! Each text about the last stop has its date, so it stays true however long it is on screen. The later functions
//! report problems of the broker's systemd unit, each with its fix, and what could kill a starting broker.

use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;

use super::remedy::remedy;
use crate::check::facts::FailureSeries;
use crate::log::{FindingCode, Severity};
use crate::observe::server_log::{ErrorCauseKind, LastRun, ProcessEnd, StartupEnd};
use crate::observe::{DependencyFault, StartupAttempt, StartupHistory, TimedPhase, UnitTimeout};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::present::text::{self, bytes, date_time, duration, sentence};
use crate::terms::{CommandLine, Placeholder, Timestamp, rights, shell};

pub(crate) use crate::check::facts::LastStop;

/// The characters of Kafka's error that a verdict quotes.
const MAX_BRIEF_CHARS: usize = 160;

/// The shortest timeout of systemd that is advised, in seconds.
const MIN_TIMEOUT_S: u64 = 600;

/// Startups whose durations differ by at most this percentage were killed by the same limit.
const TOLERANCE_PERCENT: i64 = 25;

/// What krescue sees now of the cause of a failure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CauseStatus {
    NoFailure,
    /// A preflight rule has seen that the cause is gone.
    Gone,
    /// The preflight rules, which are the checks before a start, forbid the start and have their own next step.
    Blocked,
    /// The log dirs were written at this time, so a later run logged elsewhere.
    Outdated(Timestamp),
    Unknown,
    /// The cause is the heap, and this is its limit now, with its source.
    Heap(u64, String),
    /// The cause is in the configuration. This file of it has changed since, or none has.
    Config(Option<PathBuf>),
}

impl LastStop {
    /// Describes how `run`, the last run in the server log `source`, ended. `node` is "broker" or "controller". The
    /// result has a warning and a next step only if `cause_now` shows that the cause may remain.
    pub(crate) fn of_run(node: &str, run: &LastRun, source: String, cause_now: &CauseStatus, zone: &TimeZone) -> Self {
        let at = date_time(run.ended_at, zone);
        let (outcome, event) = outcome_and_event(node, run, &at);
        let (full_event, brief_event) = match &run.end {
            ProcessEnd::Error(cause) => (format!("{event}: {cause}"), format!("{event}: {}", root_cause(cause))),
            ProcessEnd::Signal(_) | ProcessEnd::Silent | ProcessEnd::Clean => (event.clone(), event),
        };
        // Mention the error of an earlier run only if no startup has finished since.
        let earlier_error = if run.earlier_error.is_some() { run.unresolved_error() } else { None };
        let earlier = earlier_error.map(|error| sentence(&format!("the run before it failed: {}", root_cause(error))));
        let failed = run.failed_startup_count;
        let repeats = (failed > 1).then(|| format!("{failed} startups in a row did not finish."));
        let remarks = [repeats, earlier, cause_status_text(cause_now, zone)].into_iter().flatten();
        let remarks = remarks.fold(String::new(), |text, remark| format!("{text} {remark}"));
        let text = format!("{}{remarks}", sentence(&full_event));
        let may_remain = matches!(cause_now, CauseStatus::Unknown | CauseStatus::Heap(..) | CauseStatus::Config(_));
        let next = may_remain.then(|| next_step_text(run, &source));
        let problem = next.as_ref().map(|next| Problem {
            kind: ProblemKind::LastStop,
            ..Problem::new(finding_code(run), StartupEffect::Nothing, &text).severity(Severity::Warning).next(next)
        });
        let is_error = matches!(run.end, ProcessEnd::Error(_));
        let is_outdated = matches!(cause_now, CauseStatus::Outdated(_));
        // Brokers can share a server log, so a run that names no log dir may be that of another broker.
        let was_serving = !is_error && !run.log_dirs.is_empty() && run.failed_startup_count == 0;
        // A log line that seems newer than its file was written in another time zone, so its time is not used.
        let is_time_plausible = run.ended_at.0 <= run.log_written_at.0 + 1000;
        Self {
            at: (!is_outdated).then(|| run.ended_at.rfc3339()),
            outcome: if is_outdated { "unknown" } else { outcome },
            source: Some(source),
            text,
            next,
            problem,
            brief: (!is_outdated).then(|| format!("{}{remarks}", sentence(&brief_event))),
            exception: match &run.end {
                ProcessEnd::Error(cause) => innermost_exception(&root_cause(cause))
                    .map(|exception| format!("Kafka failed: {}", sentence(exception))),
                ProcessEnd::Signal(_) | ProcessEnd::Silent | ProcessEnd::Clean => None,
            },
            // Failed startups have the status `NoFailure` if all log dirs have been marked clean since.
            is_cause_gone: *cause_now == CauseStatus::Gone || (*cause_now == CauseStatus::NoFailure && failed > 1),
            series: FailureSeries {
                failed: run.failed_attempts.clone(),
                log_written_at: Some(run.log_written_at),
                follows_full_volume: run.has_served_until_full,
                ..FailureSeries::default()
            },
            is_error,
            served_until: (was_serving && is_time_plausible).then_some(run.ended_at),
        }
    }

    pub(crate) fn without_log(node: &str) -> Self {
        Self {
            at: None,
            outcome: "unknown",
            source: None,
            text: format!(
                "Why the {node} stopped is unknown, because krescue found no server log. To explain one, run: {}",
                CommandLine::watch().log(Placeholder::File)
            ),
            next: None,
            problem: None,
            brief: None,
            exception: None,
            is_cause_gone: false,
            series: FailureSeries::default(),
            is_error: false,
            served_until: None,
        }
    }

    /// Describes a broker whose server log `source` cannot be read. The last startup may have failed.
    pub(crate) fn unreadable(node: &str, source: String, error: &std::io::Error) -> Self {
        let text = format!("Why the {node} stopped is unknown, because krescue cannot read {source}: {error}.");
        let next = rights::access_advice();
        Self {
            source: Some(source),
            problem: Some(Problem::new(FindingCode::NotLookedAt, StartupEffect::Nothing, &text).next(next)),
            next: Some(next.to_owned()),
            text,
            ..Self::without_log(node)
        }
    }

    /// Replaces the last stop with a timeout of systemd. `problem` describes it, and is kept as a warning only if that
    /// timeout `still_applies`, which means that it has not been raised.
    pub(crate) fn set_timeout(&mut self, timeout: UnitTimeout, source: String, problem: &Problem, still_applies: bool) {
        let change = if still_applies { "" } else { " That limit no longer applies." };
        self.at = Some(timeout.expired_at.rfc3339());
        self.outcome = match timeout.phase {
            TimedPhase::StartPre => "startup_failed",
            TimedPhase::Stop => "killed",
        };
        self.source = Some(source);
        self.text = format!("{}{change}", problem.finding.text);
        // The dashboard's banner shows `brief`, unless it shows `problem` anyway: a current one of kind `Unit`.
        self.brief = (!still_applies || problem.kind == ProblemKind::LastStop).then(|| self.text.clone());
        self.exception = None;
        self.next = still_applies.then(|| problem.finding.next.clone());
        self.problem = still_applies.then(|| problem.clone());
        self.is_cause_gone = !still_applies;
    }
}

/// Returns the JSON value and the description of how `run` ended.
fn outcome_and_event(node: &str, run: &LastRun, at: &str) -> (&'static str, String) {
    match (&run.end, run.failed_startup_count > 0) {
        (ProcessEnd::Error(_), true) => ("startup_failed", format!("the last startup failed at {at}")),
        (ProcessEnd::Error(_), false) => ("crashed", format!("the {node} exited with an error at {at}")),
        (ProcessEnd::Signal(signal), true) => ("startup_stopped", format!("{signal} ended the last startup at {at}")),
        (ProcessEnd::Signal(signal), false) => ("stopped", format!("{signal} stopped the {node} at {at}")),
        (ProcessEnd::Clean, _) => ("stopped", format!("the {node} shut down cleanly at {at}")),
        (ProcessEnd::Silent, true) => (
            "startup_killed",
            format!("the last startup ended without a message at {at} or later, as if it was killed"),
        ),
        (ProcessEnd::Silent, false) => {
            ("killed", format!("the {node} ended without a message at {at} or later, as if it was killed"))
        }
    }
}

/// Shortens a long error to its end, where the root cause is.
fn root_cause(cause: &str) -> String {
    let fatal = crate::observe::server_log::errors_in(cause).next().unwrap_or(cause);
    let fits = |text: &&str| text.chars().count() <= MAX_BRIEF_CHARS;
    let suffixes = fatal.match_indices(": ").filter_map(|(at, _)| fatal.get(at + 2..));
    let fitting = std::iter::once(fatal).chain(suffixes.clone()).find(fits);
    let shortened = || {
        let root = suffixes.last().unwrap_or(fatal).chars();
        root.take(MAX_BRIEF_CHARS).chain("...".chars()).collect()
    };
    fitting.map_or_else(shortened, str::to_owned)
}

/// Returns the last exception in one of Kafka's errors, without its package and up to the end of its first sentence.
fn innermost_exception(error: &str) -> Option<&str> {
    let suffix = error.rfind("Exception:").max(error.rfind("Error:"))?;
    let name_start = error.get(..suffix)?.rfind(['.', ' ']).map_or(0, |at| at + 1);
    let exception = error.get(name_start..)?;
    exception.get(..exception.find(". ").unwrap_or(exception.len()))
}

fn cause_status_text(cause_now: &CauseStatus, zone: &TimeZone) -> Option<String> {
    Some(match cause_now {
        CauseStatus::NoFailure | CauseStatus::Blocked | CauseStatus::Unknown => return None,
        CauseStatus::Gone => "That cause is gone.".to_owned(),
        CauseStatus::Outdated(at) => {
            format!("The log dirs were written later, at {}, so this was not the last stop.", date_time(*at, zone))
        }
        CauseStatus::Heap(limit, source) => format!("The heap is now {} ({source}).", bytes(*limit)),
        CauseStatus::Config(Some(file)) => format!("{} has changed since.", file.display()),
        CauseStatus::Config(None) => "The configuration file has not changed since.".to_owned(),
    })
}

/// Returns the finding code that is nearest to the cause.
fn finding_code(run: &LastRun) -> FindingCode {
    let Some(cause) = run.unresolved_error() else {
        return FindingCode::HostAdvice;
    };
    match ErrorCauseKind::classify(cause) {
        ErrorCauseKind::Heap => FindingCode::HeapLimit,
        ErrorCauseKind::OpenFiles => FindingCode::OpenFilesLimit,
        ErrorCauseKind::MapCount => FindingCode::MapCountLimit,
        ErrorCauseKind::Config => FindingCode::ConfigInvalid,
        ErrorCauseKind::Port | ErrorCauseKind::AgentPort => FindingCode::PortInUse,
        _ => FindingCode::HostAdvice,
    }
}

/// Returns what to do before the next start: the known remedy for the run's error, or else general advice.
fn next_step_text(run: &LastRun, source: &str) -> String {
    let Some(cause) = run.unresolved_error() else {
        return "Find what ends the broker: a timeout of its unit or pod, or the kernel's OOM killer (dmesg shows it). An offline recovery shortens the startup."
            .to_owned();
    };
    // The usual remedy for these is a repair of files, but the preflight rules have found nothing to repair.
    let is_ruled_out = matches!(ErrorCauseKind::classify(cause), ErrorCauseKind::Files | ErrorCauseKind::Access);
    match remedy(cause) {
        Some(remedy) if !is_ruled_out => sentence(remedy),
        _ => format!("Fix the cause of this error. The whole error is in {source}."),
    }
}

/// Returns the step for a failure whose cause may remain: its remedy, and then the start, which shows if that worked.
pub(crate) fn remedy_then_start(problem: &Problem, start: Option<&str>) -> String {
    let command = start.map_or_else(|| ".".to_owned(), |start| format!(": {start}"));
    format!("{} When that is done, start the broker{command}", problem.finding.next)
}

fn unit_warning(kind: ProblemKind, code: FindingCode, text: String) -> Problem {
    let problem = Problem::new(code, StartupEffect::Nothing, text);
    Problem { kind, ..problem.severity(Severity::Warning) }
}

fn fatal_unit_problem(text: String) -> Problem {
    Problem { kind: ProblemKind::Unit, ..Problem::new(FindingCode::HostAdvice, StartupEffect::Exits, text) }
}

/// Reports a missing `EnvironmentFile=`. `provider` is a unit that may create it during the start.
pub(crate) fn missing_environment_file(unit: &str, file: &Path, provider: Option<&str>) -> Problem {
    let file = shell::quote(file);
    let name = shell::quote(unit);
    let text = format!("The EnvironmentFile {file} of {unit} does not exist.");
    match provider {
        Some(other) => unit_warning(ProblemKind::Other("systemd_environment"), FindingCode::HostAdvice, text)
            .next(format!("Restore it, unless {other} creates it.")),
        None => fatal_unit_problem(text)
            .next(format!("Restore {file}, or remove it from the unit: systemctl edit --full {name}")),
    }
}

pub(crate) fn failed_dependency(unit: &str, other: &str, fault: DependencyFault) -> Problem {
    let name = shell::quote(other);
    let text = |state: &str| format!("The unit {unit} requires {other}, which {state}.");
    let repair = format!("Fix the error in journalctl -u {name}, then run:");
    match fault {
        DependencyFault::NotLoaded => fatal_unit_problem(text("has no valid unit file"))
            .next(format!("Restore {other}, or remove the dependency. Then run: systemctl daemon-reload")),
        DependencyFault::Masked => fatal_unit_problem(text("is masked"))
            .next(format!("If {other} may run again: systemctl unmask {name} && systemctl unmask --runtime {name}")),
        DependencyFault::NotStarted => {
            fatal_unit_problem(text("is not active")).next(format!("Start the dependency: systemctl start {name}"))
        }
        DependencyFault::Failed => fatal_unit_problem(text("failed to start"))
            .next(format!("{repair} systemctl reset-failed {name} && systemctl start {name}")),
        DependencyFault::MayFail => {
            unit_warning(ProblemKind::Unit, FindingCode::HostAdvice, text("failed the last time"))
                .next(format!("{repair} systemctl start {name}"))
        }
    }
}

/// Reports a reached start limit. It needs no step of its own, because the start command resets it.
pub(crate) fn start_limit(unit: &str) -> Problem {
    let text = format!("The unit {unit} has reached its start limit, so systemd no longer restarts it.");
    unit_warning(ProblemKind::Other("systemd_start_limit"), FindingCode::HostAdvice, text)
        .next(format!("Run systemctl reset-failed {} before the start.", shell::quote(unit)))
}

/// Reports a timeout of which only the unit's state is known.
pub(crate) fn unexplained_timeout(unit: &str) -> Problem {
    let text = format!("A timeout of systemd ended {unit}, and krescue cannot read in the journal which one.");
    unit_warning(ProblemKind::LastStop, FindingCode::HostAdvice, text)
        .next(format!("Run systemctl status {} as root, and fix what timed out.", shell::quote(unit)))
}

/// Reports the timeout that ended the last run of `unit`.
pub(crate) fn timed_out(unit: &str, timeout: UnitTimeout, zone: &TimeZone) -> Problem {
    let seconds = (timeout.waited_ms() + 500) / 1000;
    let at = date_time(timeout.expired_at, zone);
    let waited = duration(seconds);
    let name = shell::quote(unit);
    let longer_secs = MIN_TIMEOUT_S.max(seconds * 2);
    match timeout.phase {
        TimedPhase::StartPre => {
            let text =
                format!("The last start failed at {at}: an ExecStartPre command of {unit} timed out after {waited}.");
            unit_warning(ProblemKind::LastStop, FindingCode::HostAdvice, text).next(format!(
                "Fix what ExecStartPre waits for, or set TimeoutStartSec={longer_secs} with systemctl edit {name}."
            ))
        }
        TimedPhase::Stop => {
            let text =
                format!("The shutdown exceeded TimeoutStopSec after {waited}, so systemd killed the broker at {at}.");
            unit_warning(ProblemKind::Unit, FindingCode::StopTooSlow, text).next(format!(
                "Set TimeoutStopSec={longer_secs} under [Service], so that the next stop is clean: systemctl edit {name}"
            ))
        }
    }
}

/// Returns a phrase for each thing that could kill the next startup: a probe, a memory limit or a limit of systemd.
pub(crate) fn kill_risks(history: &StartupHistory) -> Vec<String> {
    let supervision = &history.supervision;
    let mut risks = Vec::from_iter(probe_risk(&history.failed, supervision.in_pod));
    if let Some(last) = supervision.kills.last() {
        let times = match supervision.kills.len() {
            1 => "once".to_owned(),
            more => format!("{more} times"),
        };
        let limit = if last.by_cgroup { "at its cgroup's limit" } else { "when the host's memory was full" };
        risks.push(format!(
            "the kernel killed java for memory {times} since the host started, most recently pid {} {limit}",
            last.pid
        ));
    }
    if let Some(group) = &supervision.cgroup
        && let Some(max) = group.memory_max
    {
        let now = group.memory_now.map_or_else(|| "an unknown share".to_owned(), bytes);
        let kills = match group.oom_kills {
            Some(0) | None => String::new(),
            Some(kills) => format!(", {} so far", text::plural(kills, "kill", "kills")),
        };
        risks.push(format!("the memory limit of its cgroup ({now} of {} used{kills})", bytes(max)));
    }
    if let Some(unit) = &supervision.unit {
        if let Some((ms, key)) = unit.startup_deadline() {
            risks.push(format!("{key}={} of {}", duration(ms / 1000), unit.name));
        }
        if let (Some(burst), Some(ms)) = (unit.burst.filter(|burst| *burst > 0), unit.burst_ms) {
            let restarts = match unit.restarts {
                Some(0) | None => String::new(),
                Some(restarts) => format!(", restarted {restarts} times so far"),
            };
            let span = duration(ms / 1000);
            risks.push(format!("systemd stops restarting {} after {burst} starts in {span}{restarts}", unit.name));
        }
    }
    risks
}

/// Detects a health probe that kills the broker: each startup gets a signal after about the same time.
fn probe_risk(failed: &[StartupAttempt], in_pod: bool) -> Option<String> {
    let signaled =
        failed.iter().filter(|attempt| matches!(&attempt.end, StartupEnd::Stopped { signal } if signal == "SIGTERM"));
    let ages: Vec<i64> = signaled.filter_map(|attempt| attempt.lasted_ms).collect();
    let min = *ages.iter().min()?;
    let max = *ages.iter().max()?;
    if ages.len() < 2 || (max - min) * 100 > max * TOLERANCE_PERCENT {
        return None;
    }
    let who = if in_pod {
        "a liveness or startup probe (the broker's port is closed until startup ends)"
    } else {
        "a probe or a supervisor"
    };
    let age = duration(u64::try_from(max / 1000).ok()?);
    Some(format!("{who}: {} earlier startups got SIGTERM after about {age}", ages.len()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::KernelKill;
    use crate::observe::supervisor::systemd::UnitLimits;
    use crate::observe::supervisor::{Cgroup, Supervision};

    fn attempt(seconds: i64, end: StartupEnd) -> StartupAttempt {
        StartupAttempt { began: None, lasted_ms: Some(seconds * 1000), logs: (1, 9), end, was_recovery: true }
    }

    fn stopped() -> StartupEnd {
        StartupEnd::Stopped { signal: "SIGTERM".to_owned() }
    }

    #[test]
    fn startups_that_get_a_signal_after_the_same_time_point_to_a_probe() {
        let history = |failed: Vec<StartupAttempt>, in_pod| StartupHistory {
            failed,
            supervision: Supervision { in_pod, ..Supervision::default() },
        };
        let same = vec![attempt(300, stopped()), attempt(4, StartupEnd::Killed), attempt(310, stopped())];
        assert_eq!(
            kill_risks(&history(same.clone(), true)),
            [
                "a liveness or startup probe (the broker's port is closed until startup ends): 2 earlier startups got SIGTERM \
                 after about 5 min 10 s"
            ]
        );
        assert!(kill_risks(&history(same, false))[0].starts_with("a probe or a supervisor: 2 earlier"));
        let other = vec![attempt(10, stopped()), attempt(310, stopped())];
        assert_eq!(kill_risks(&history(other, true)), [""; 0]);
        let killed = vec![attempt(9, StartupEnd::Killed), attempt(9, StartupEnd::Killed)];
        assert_eq!(kill_risks(&history(killed, true)), [""; 0]);
    }

    #[test]
    fn kernel_cgroup_and_unit_are_reported() {
        let kill = |pid, by_cgroup| KernelKill { pid, at_s: 7, by_cgroup };
        let history = StartupHistory {
            failed: Vec::new(),
            supervision: Supervision {
                unit: Some(UnitLimits {
                    name: "kafka.service".to_owned(),
                    burst: Some(5),
                    burst_ms: Some(10_000),
                    restarts: Some(4),
                    ..UnitLimits::default()
                }),
                cgroup: Some(Cgroup {
                    path: "/a".to_owned(),
                    memory_max: Some(4 << 30),
                    memory_now: Some(3 << 30),
                    oom_kills: Some(2),
                }),
                in_pod: false,
                kills: vec![kill(7, false), kill(812, true)],
                unseen: Vec::new(),
            },
        };
        assert_eq!(
            kill_risks(&history),
            [
                "the kernel killed java for memory 2 times since the host started, most recently pid 812 at its cgroup's limit",
                "the memory limit of its cgroup (3.00 GiB of 4.00 GiB used, 2 kills so far)",
                "systemd stops restarting kafka.service after 5 starts in 10 s, restarted 4 times so far",
            ]
        );
    }
}
