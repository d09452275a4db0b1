//! Judges a broker that is down between failed startups: whether another one is coming, and what kills them.

use std::process::{Command, Stdio};

use crate::check::crash_loop::recovery_killer;
use crate::host::Host;
use crate::host::launch::BrokerService;
use crate::observe::protected_program;
use crate::observe::server_log::BootEnd;
use crate::observe::{Attempt, History, SupervisedProgram};
use crate::ops::clock;
use crate::plan::preflight::{Problem, ProblemKind};
use crate::present::startup::last_stop::LastStop;
use crate::terms::CommandLine;

/// The ms from the last line of a startup to the first line of the next that suggest a supervisor.
const RESTART_PAUSE_MS: std::ops::RangeInclusive<i64> = 300..=60_000;

/// Adds what the series of failed startups shows to `stop` and to its problem.
pub(super) fn add_series(host: &Host, stop: &mut LastStop, problems: &mut [Problem]) {
    let unit = host.candidate.unit.as_deref();
    let by_rhythm = || is_next_due(&stop.series.failed, clock::now().0 - stop.series.written_at?.0);
    stop.series.pending = host.launch.pending_start();
    let is_pending = if stop.series.pending.is_some() { Some(true) } else { host.launch.is_start_pending() };
    let by_engine =
        is_pending.filter(|pending| *pending || !matches!(host.launch.service, Some(BrokerService::Systemd(_))));
    let by_manager = || match &host.launch.service {
        Some(BrokerService::Supervisord(program)) => is_program_due(program),
        _ => unit.and_then(is_restart_pending),
    };
    stop.series.is_restarting = by_engine.or_else(by_manager).or_else(by_rhythm) == Some(true);
    if stop.series.failed.len() <= 1 {
        return;
    }
    let Some(problem) = problems.iter_mut().find(|problem| problem.kind == ProblemKind::LastStop) else {
        return;
    };
    let mut history = History::of_stopped(stop.series.failed.clone(), unit);
    // The operator may have ended the last startup early, to get out of the loop.
    let killer = recovery_killer(&history).or_else(|| {
        history.failed.pop().filter(Attempt::was_killed)?;
        recovery_killer(&history)
    });
    if let Some(killer) = killer {
        let next = format!("Raise that limit, or recover offline with {}.", CommandLine::recover());
        stop.text = format!("{killer} {}", stop.text);
        (stop.brief, stop.exception, stop.next) = (Some(killer), None, Some(next.clone()));
        stop.series.is_recovery_killed = true;
        problem.finding.text.clone_from(&stop.text);
        next.clone_into(&mut problem.finding.next);
    }
}

/// Asks systemd whether it is about to restart `unit`.
fn is_restart_pending(unit: &str) -> Option<bool> {
    let output = Command::new(protected_program("systemctl")?)
        .args(["show", "--value", "-p", "SubState,Job", "--", unit])
        .stdin(Stdio::null())
        .output()
        .ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    // A stopped unit with a job waits for another one, such as krescue-recover.service.
    let is_waiting = text.lines().any(|line| matches!(line, "dead" | "failed"))
        && text.lines().any(|line| line.parse::<std::num::NonZeroU32>().is_ok());
    output.status.success().then(|| is_waiting || text.lines().any(|line| line.starts_with("auto-restart")))
}

/// Asks supervisord whether it has started `program` again, or is about to.
fn is_program_due(program: &SupervisedProgram) -> Option<bool> {
    let output = Command::new(protected_program("supervisorctl")?)
        .args(["status", &program.name])
        // supervisorctl prefers a configuration in the working directory, and loads the code that it names.
        .current_dir("/")
        .stdin(Stdio::null())
        .output()
        .ok()?;
    program.is_due(&String::from_utf8_lossy(&output.stdout))
}

/// Checks whether the last three startups came at regular pauses, and the next is not overdue after `quiet_ms`.
fn is_next_due(failed: &[Attempt], quiet_ms: i64) -> Option<bool> {
    let [first, second, last] = failed.last_chunk()?;
    let pause = |from: &Attempt, to: &Attempt| {
        Some(to.began?.0 - from.began?.0 - from.lasted_ms?).filter(|millis| RESTART_PAUSE_MS.contains(millis))
    };
    let earlier = pause(first, second)?;
    let later = pause(second, last)?;
    let has_signal = |attempt: &Attempt| matches!(attempt.end, BootEnd::Stopped { .. });
    // A signal out of turn is the operator's.
    let was_stopped = has_signal(last) && (!has_signal(second) || last.lasted_ms? * 4 < second.lasted_ms? * 3);
    // Supervisors that back off double the pause.
    Some(!was_stopped && earlier.max(later) <= 3 * earlier.min(later) && quiet_ms < 2 * later)
}
