//! Judges the end of a broker's container that Kafka's log does not show.

use jiff::tz::TimeZone;

use crate::check::verdict::Impact;
use crate::host::launch::ContainerRun;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::present::startup::last_stop::LastStop;
use crate::present::text::{bytes, date_time};
use crate::terms::{Timestamp, shell};

/// Kafka's log and the engine can disagree by this many ms about the end of a run.
const SLACK_MS: i64 = 2_000;

/// Checks whether Kafka has run after the exit at `exit_at`, because its log continues until `logged_at`.
pub(super) fn is_superseded(exit_at: Timestamp, logged_at: Timestamp) -> bool {
    logged_at.0 > exit_at.0 + SLACK_MS
}

/// Adds to `stop` what only the engine knows. `problems` are those of the preflight rules.
pub(super) fn add_engine_cause(stop: &mut LastStop, run: &ContainerRun, problems: &[Problem]) {
    let is_explained = stop.problem.is_some()
        || stop.is_cause_gone
        || problems.iter().any(|problem| Impact::of(problem) == Impact::Fatal);
    let (text, next) = if run.is_out_of_memory {
        out_of_memory(run)
    } else if run.is_start_pending && run.is_repeated() && !is_explained {
        unexplained_restarts(run)
    } else {
        return;
    };
    // The container may have outlived the kill of another process, and failed for a reason of its own.
    let has_own_error = stop.is_error && !run.exit.was_killed();
    let text = if has_own_error { format!("{text} {}", stop.text) } else { text };
    if run.is_out_of_memory && !has_own_error && stop.outcome != "startup_killed" {
        stop.outcome = "killed";
    }
    stop.at = Some(run.exit.at.rfc3339());
    stop.source = Some(format!("{}'s state of the container {}", run.engine.name(), run.container));
    let problem = Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, &text).severity(Severity::Warning);
    stop.problem = Some(Problem { kind: ProblemKind::LastStop, ..problem.next(&next) });
    // The restart of a broker that has served for long is no loop that the operator must end.
    stop.next = (run.was_short() || !run.is_start_pending).then_some(next);
    stop.brief = Some(text.clone());
    stop.text = text;
    stop.exception = None;
    stop.is_cause_gone = false;
}

/// Returns the description of a kill for lack of memory, and the remedy.
pub(crate) fn out_of_memory(run: &ContainerRun) -> (String, String) {
    let program = run.engine.program();
    let name = shell::quote(&run.container);
    let at = date_time(run.exit.at, &TimeZone::system());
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
pub(crate) fn unexplained_restarts(run: &ContainerRun) -> (String, String) {
    let engine = run.engine;
    let name = shell::quote(&run.container);
    let status = run.exit.status.map_or_default(|status| format!(" with status {status}"));
    let text = format!(
        "{} has restarted the container {name} {} times. It last exited{status} at {}.",
        engine.name(),
        run.restarts,
        date_time(run.exit.at, &TimeZone::system())
    );
    let next = if run.exit.was_killed() {
        "Find what kills the container. If it is the kernel's OOM killer, dmesg shows that.".to_owned()
    } else {
        format!("Find the cause with `{} logs {name}`.", engine.program())
    };
    (text, next)
}
