//! Adds the failed startups that the dashboard has watched to the verdict on a stopped broker.

use super::HostVerdict;
use super::wording::sentence;
use crate::check::crash_loop::{crash_loop_of, failures_in_a_row};
use crate::check::label::Label;
use crate::dashboard::state::State;
use crate::engine::JobOutcome;
use crate::present::startup::status::ended_by;
use crate::present::text::recent_age;
use crate::terms::Timestamp;

/// A report keeps its label and its step. The failures are named until their cause is gone, a job has repaired
/// something or the operator asks for a new check.
pub(crate) fn with_failures(state: &State, disk: HostVerdict) -> HostVerdict {
    let Some((label, reason)) = failure(state) else {
        return disk;
    };
    let last_stop = state.shown().logs.last_stop();
    let is_blocked = disk.is(Label::DO_NOT_START);
    // Only the watch knows of a kill by the kernel, but the report has any error that was logged.
    let is_reported = last_stop.is_some_and(|stop| stop.brief.is_some() && (stop.is_error || is_blocked));
    match label {
        Label::CrashLoop => disk.after("The broker is in a crash loop."),
        _ if is_reported => disk,
        _ if is_blocked => disk.after("The last startup failed."),
        _ => disk.after(&reason),
    }
}

/// Returns how the watched startups have failed, unless that is settled.
pub(crate) fn failure(state: &State) -> Option<(Label, String)> {
    let world = state.shown();
    if world.logs.last_stop().is_some_and(|stop| stop.is_cause_gone) {
        return None;
    }
    let repaired =
        world.ended.as_ref().filter(|ended| matches!(ended.outcome, JobOutcome::Done | JobOutcome::DoneButLeft { .. }));
    let settled_at: Option<Timestamp> = repaired.map(|ended| ended.at).max(world.logs.failures_dismissed_at());
    let Some(boot) = world.boot.as_ref().filter(|boot| !boot.is_up()) else {
        if settled_at.is_some() {
            return None;
        }
        let history = world.failed_boots()?;
        return Some((Label::CrashLoop, sentence(&failures_in_a_row(history)?)));
    };
    if settled_at.is_some_and(|at| at >= boot.report.at) {
        return None;
    }
    if let Some(text) = crash_loop_of(&boot.report, &boot.history) {
        return Some((Label::CrashLoop, sentence(&text)));
    }
    let text = ended_by(boot.report.end.as_ref()?, boot.report.kernel_kill.as_ref());
    Some((Label::StartupFailed, format!("{} That was {}.", sentence(&text), recent_age(boot.report.at, state.now))))
}
