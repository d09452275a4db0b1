//! Describes why a stopped broker stopped. Each text has its date, so it stays true however long it is on screen.

use std::path::PathBuf;

use jiff::tz::TimeZone;

use super::remedy::remedy;
use crate::check::last_stop::FailureSeries;
pub(crate) use crate::check::last_stop::LastStop;
use crate::log::{FindingCode, Severity};
use crate::observe::server_log::{CauseKind, LastRun, RunEnd};
use crate::observe::{TimedPhase, UnitTimeout};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::present::text::{bytes, date_time, sentence};
use crate::terms::rights;
use crate::terms::{CommandLine, Placeholder, Timestamp};

/// The characters of Kafka's error that a verdict quotes.
const MAX_BRIEF_CHARS: usize = 160;

/// What krescue sees now of the cause of a failure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CauseNow {
    /// The broker did not fail.
    NoFailure,
    /// A preflight rule has seen that the cause is gone.
    Gone,
    /// The preflight rules forbid the start, and have their own next step.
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
    /// Describes `run`, which was read from `source`. `node` is what its node is called.
    pub(crate) fn of(node: &str, run: &LastRun, source: String, now: &CauseNow, zone: &TimeZone) -> Self {
        let at = date_time(run.at, zone);
        let (outcome, event) = event(node, run, &at);
        let (whole, short) = match &run.end {
            RunEnd::Error(cause) => (format!("{event}: {cause}"), format!("{event}: {}", root_of(cause))),
            RunEnd::Signal(_) | RunEnd::Silent | RunEnd::Clean => (event.clone(), event),
        };
        let earlier = run.earlier_error.as_ref().and(run.error());
        let earlier = earlier.map(|error| sentence(&format!("the run before it failed: {}", root_of(error))));
        let more = [repeats(run), earlier, evidence(now, zone)].into_iter().flatten();
        let more = more.fold(String::new(), |text, more| format!("{text} {more}"));
        let text = format!("{}{more}", sentence(&whole));
        let may_remain = matches!(now, CauseNow::Unknown | CauseNow::Heap(..) | CauseNow::Config(_));
        let next = may_remain.then(|| next(run, &source));
        let problem = next.as_ref().map(|next| Problem {
            kind: ProblemKind::LastStop,
            ..Problem::new(code(run), StartupEffect::Nothing, &text).severity(Severity::Warning).next(next)
        });
        let is_error = matches!(run.end, RunEnd::Error(_));
        let is_outdated = matches!(now, CauseNow::Outdated(_));
        Self {
            at: (!is_outdated).then(|| run.at.rfc3339()),
            outcome: if is_outdated { "unknown" } else { outcome },
            source: Some(source),
            text,
            next,
            problem,
            brief: (!is_outdated).then(|| format!("{}{more}", sentence(&short))),
            exception: match &run.end {
                RunEnd::Error(cause) => innermost_exception(&root_of(cause))
                    .map(|exception| format!("Kafka failed: {}", sentence(exception))),
                RunEnd::Signal(_) | RunEnd::Silent | RunEnd::Clean => None,
            },
            is_cause_gone: *now == CauseNow::Gone || *now == CauseNow::NoFailure && run.failed_startups > 1,
            series: FailureSeries {
                failed: run.failed.clone(),
                written_at: Some(run.written_at),
                follows_full_volume: run.has_served_until_full,
                ..FailureSeries::default()
            },
            is_error,
            // A line that is newer than its file has the time of another zone.
            served_until: Some(run.at).filter(|at| {
                !is_error && !run.log_dirs.is_empty() && run.failed_startups == 0 && at.0 <= run.written_at.0 + 1000
            }),
        }
    }

    /// Describes a broker whose server log was not found.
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

    /// Makes a timeout of systemd the last stop. `problem` describes it, and counts only if the cause `remains`.
    pub(crate) fn set_timeout(&mut self, timeout: UnitTimeout, source: String, problem: &Problem, remains: bool) {
        let change = if remains { "" } else { " That limit no longer applies." };
        self.at = Some(timeout.at.rfc3339());
        self.outcome = match timeout.phase {
            TimedPhase::StartPre => "startup_failed",
            TimedPhase::Stop => "killed",
        };
        self.source = Some(source);
        self.text = format!("{}{change}", problem.finding.text);
        // The banner quotes a problem of another rule itself.
        self.brief = (!remains || problem.kind == ProblemKind::LastStop).then(|| self.text.clone());
        self.exception = None;
        self.next = remains.then(|| problem.finding.next.clone());
        self.problem = remains.then(|| problem.clone());
        self.is_cause_gone = !remains;
    }
}

/// Returns the JSON value and the description of how `run` ended.
fn event(node: &str, run: &LastRun, at: &str) -> (&'static str, String) {
    match (&run.end, run.failed_startups > 0) {
        (RunEnd::Error(_), true) => ("startup_failed", format!("the last startup failed at {at}")),
        (RunEnd::Error(_), false) => ("crashed", format!("the {node} exited with an error at {at}")),
        (RunEnd::Signal(signal), true) => ("startup_stopped", format!("{signal} ended the last startup at {at}")),
        (RunEnd::Signal(signal), false) => ("stopped", format!("{signal} stopped the {node} at {at}")),
        (RunEnd::Clean, _) => ("stopped", format!("the {node} shut down cleanly at {at}")),
        (RunEnd::Silent, true) => (
            "startup_killed",
            format!("the last startup ended without a message at {at} or later, as if it was killed"),
        ),
        (RunEnd::Silent, false) => {
            ("killed", format!("the {node} ended without a message at {at} or later, as if it was killed"))
        }
    }
}

/// Shortens a long error to its end, where the root cause is.
fn root_of(cause: &str) -> String {
    let fatal = crate::observe::server_log::errors_in(cause).next().unwrap_or(cause);
    let fits = |text: &&str| text.chars().count() <= MAX_BRIEF_CHARS;
    let ends = fatal.match_indices(": ").filter_map(|(at, _)| fatal.get(at + 2..));
    let end = std::iter::once(fatal).chain(ends.clone()).find(fits);
    let shortened = || {
        let root = ends.last().unwrap_or(fatal).chars();
        root.take(MAX_BRIEF_CHARS).chain("...".chars()).collect()
    };
    end.map_or_else(shortened, str::to_owned)
}

/// Returns the last exception in one of Kafka's errors, without its package and up to the end of its first sentence.
fn innermost_exception(error: &str) -> Option<&str> {
    let suffix = error.rfind("Exception:").max(error.rfind("Error:"))?;
    let exception = error.get(error.get(..suffix)?.rfind(['.', ' ']).map_or(0, |at| at + 1)..)?;
    exception.get(..exception.find(". ").unwrap_or(exception.len()))
}

fn repeats(run: &LastRun) -> Option<String> {
    let count = run.failed_startups;
    (count > 1).then(|| format!("{count} startups in a row did not finish."))
}

fn evidence(now: &CauseNow, zone: &TimeZone) -> Option<String> {
    Some(match now {
        CauseNow::NoFailure | CauseNow::Blocked | CauseNow::Unknown => return None,
        CauseNow::Gone => "That cause is gone.".to_owned(),
        CauseNow::Outdated(at) => {
            format!("The log dirs were written later, at {}, so this was not the last stop.", date_time(*at, zone))
        }
        CauseNow::Heap(limit, source) => format!("The heap is now {} ({source}).", bytes(*limit)),
        CauseNow::Config(Some(file)) => format!("{} has changed since.", file.display()),
        CauseNow::Config(None) => "The configuration file has not changed since.".to_owned(),
    })
}

/// Returns the finding code that is nearest to the cause.
fn code(run: &LastRun) -> FindingCode {
    let Some(cause) = run.error() else {
        return FindingCode::HostAdvice;
    };
    match CauseKind::of(cause) {
        CauseKind::Heap => FindingCode::HeapLimit,
        CauseKind::OpenFiles => FindingCode::OpenFilesLimit,
        CauseKind::MapCount => FindingCode::MapCountLimit,
        CauseKind::Config => FindingCode::ConfigInvalid,
        CauseKind::Port | CauseKind::AgentPort => FindingCode::PortInUse,
        _ => FindingCode::HostAdvice,
    }
}

fn next(run: &LastRun, source: &str) -> String {
    let Some(cause) = run.error() else {
        return "Find what ends the broker: a timeout of its unit or pod, or the kernel's OOM killer (dmesg shows it). An offline recovery shortens the startup."
            .to_owned();
    };
    // The usual remedy for these kinds is a repair that the preflight rules have not found.
    let is_checked = matches!(CauseKind::of(cause), CauseKind::Files | CauseKind::Access);
    match remedy(cause) {
        Some(remedy) if !is_checked => sentence(remedy),
        _ => format!("Fix the cause of this error. The whole error is in {source}."),
    }
}

/// Returns the step for a failure whose cause may remain: its remedy, and then the start. Only a startup shows whether the
/// remedy worked.
pub(crate) fn remedy_then_start(problem: &Problem, start: Option<&str>) -> String {
    let command = start.map_or_else(|| ".".to_owned(), |start| format!(": {start}"));
    format!("{} When that is done, start the broker{command}", problem.finding.next)
}
