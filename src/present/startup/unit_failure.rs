//! Describes the failures of systemd itself, each with the step that ends it.

use std::path::Path;

use jiff::tz::TimeZone;

use crate::log::{FindingCode, Severity};
use crate::observe::{DependencyFault, TimedPhase, UnitTimeout};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::present::text::{date_time, duration};
use crate::terms::shell;

/// The shortest timeout that is advised, in seconds.
const MIN_TIMEOUT_S: u64 = 600;

fn warning(kind: ProblemKind, code: FindingCode, text: String) -> Problem {
    let problem = Problem::new(code, StartupEffect::Nothing, text);
    Problem { kind, ..problem.severity(Severity::Warning) }
}

fn fatal(text: String) -> Problem {
    Problem { kind: ProblemKind::Unit, ..Problem::new(FindingCode::HostAdvice, StartupEffect::Exits, text) }
}

/// Reports a missing `EnvironmentFile=`. `provider` is a unit that may create it during the start.
pub(crate) fn missing_file(unit: &str, file: &Path, provider: Option<&str>) -> Problem {
    let file = shell::quote(file);
    let name = shell::quote(unit);
    let text = format!("The EnvironmentFile {file} of {unit} does not exist.");
    match provider {
        Some(other) => warning(ProblemKind::Other("systemd_environment"), FindingCode::HostAdvice, text)
            .next(format!("Restore it, unless {other} creates it.")),
        None => fatal(text).next(format!("Restore {file}, or remove it from the unit: systemctl edit --full {name}")),
    }
}

/// Reports the unit `other`, which `unit` requires.
pub(crate) fn dependency(unit: &str, other: &str, fault: DependencyFault) -> Problem {
    let name = shell::quote(other);
    let text = |state: &str| format!("The unit {unit} requires {other}, which {state}.");
    let repair = format!("Fix the error in journalctl -u {name}, then run:");
    match fault {
        DependencyFault::NotLoaded => fatal(text("has no valid unit file"))
            .next(format!("Restore {other}, or remove the dependency. Then run: systemctl daemon-reload")),
        DependencyFault::Masked => fatal(text("is masked"))
            .next(format!("If {other} may run again: systemctl unmask {name} && systemctl unmask --runtime {name}")),
        DependencyFault::NotStarted => {
            fatal(text("is not active")).next(format!("Start the dependency: systemctl start {name}"))
        }
        DependencyFault::Failed => fatal(text("failed to start"))
            .next(format!("{repair} systemctl reset-failed {name} && systemctl start {name}")),
        DependencyFault::MayFail => warning(ProblemKind::Unit, FindingCode::HostAdvice, text("failed the last time"))
            .next(format!("{repair} systemctl start {name}")),
    }
}

/// Reports a reached start limit. It needs no step of its own, because the start command resets it.
pub(crate) fn start_limit(unit: &str) -> Problem {
    let text = format!("The unit {unit} has reached its start limit, so systemd no longer restarts it.");
    warning(ProblemKind::Other("systemd_start_limit"), FindingCode::HostAdvice, text)
        .next(format!("Run systemctl reset-failed {} before the start.", shell::quote(unit)))
}

/// Reports a timeout of which only the unit's state is known.
pub(crate) fn unexplained_timeout(unit: &str) -> Problem {
    let text = format!("A timeout of systemd ended {unit}, and krescue cannot read in the journal which one.");
    warning(ProblemKind::LastStop, FindingCode::HostAdvice, text)
        .next(format!("Run systemctl status {} as root, and fix what timed out.", shell::quote(unit)))
}

/// Reports the timeout that ended the last run of `unit`.
pub(crate) fn timed_out(unit: &str, timeout: UnitTimeout, zone: &TimeZone) -> Problem {
    let seconds = (timeout.waited_ms() + 500) / 1000;
    let at = date_time(timeout.at, zone);
    let waited = duration(seconds);
    let name = shell::quote(unit);
    let longer = MIN_TIMEOUT_S.max(seconds * 2);
    match timeout.phase {
        TimedPhase::StartPre => {
            let text =
                format!("The last start failed at {at}: an ExecStartPre command of {unit} timed out after {waited}.");
            warning(ProblemKind::LastStop, FindingCode::HostAdvice, text).next(format!(
                "Fix what ExecStartPre waits for, or set TimeoutStartSec={longer} with systemctl edit {name}."
            ))
        }
        TimedPhase::Stop => {
            let text =
                format!("The shutdown exceeded TimeoutStopSec after {waited}, so systemd killed the broker at {at}.");
            warning(ProblemKind::Unit, FindingCode::StopTooSlow, text).next(format!(
                "Set TimeoutStopSec={longer} under [Service], so that the next stop is clean: systemctl edit {name}"
            ))
        }
    }
}
