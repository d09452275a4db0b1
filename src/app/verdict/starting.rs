//! Adds the failed startups that the dashboard has watched to the verdict on a stopped broker.

use super::next::fix_and_check;
use super::wording::sentence;
use super::{HostVerdict, Label};
use crate::app::state::{State, World};
use crate::check::crash_loop::{while_down, without_label};
use crate::engine::JobOutcome;
use crate::present::startup::status::ended_by;
use crate::present::text::recent_age;
use crate::terms::Timestamp;

/// A report keeps its label and its step. The failures are named until their cause is gone, a job has repaired
/// something or the operator asks for a new check.
pub(super) fn with_failures(state: &State, disk: HostVerdict) -> HostVerdict {
    let world = state.shown();
    let last_stop = world.logs.last_stop();
    let failure = failure(world).filter(|_| !last_stop.is_some_and(|it| it.is_cause_gone));
    let Some((label, reason)) = failure else {
        return disk;
    };
    let reason = match world.boot.as_ref().filter(|_| label != Label::CrashLoop) {
        Some(it) => format!("{reason} That was {}.", recent_age(it.report.at, state.now)),
        None => reason,
    };
    let is_blocked = disk.is(Label::DO_NOT_START);
    // Only the watch knows of a kill by the kernel, but the report has any error that was logged.
    let is_reported = last_stop.is_some_and(|it| it.brief.is_some() && (it.is_error || is_blocked));
    match label {
        _ if world.logs.is_judged_by_rows() && !is_blocked => HostVerdict::new(label, reason, fix_and_check()),
        Label::CrashLoop => disk.after("The broker is in a crash loop."),
        _ if is_reported => disk,
        _ if is_blocked => disk.after("The last startup failed."),
        _ => disk.after(&reason),
    }
}

fn failure(world: &World) -> Option<(Label, String)> {
    let repaired =
        world.ended.as_ref().filter(|ended| matches!(ended.outcome, JobOutcome::Done | JobOutcome::DoneButLeft { .. }));
    let settled_at: Option<Timestamp> = repaired.map(|ended| ended.at).max(world.logs.failures_dismissed_at());
    let Some(boot) = world.boot.as_ref().filter(|boot| !boot.is_up()) else {
        let history = world.failed_boots().filter(|_| settled_at.is_none())?;
        return Some((Label::CrashLoop, sentence(without_label(&while_down(history)?))));
    };
    if settled_at.is_some_and(|at| at >= boot.report.at) {
        return None;
    }
    if let Some(text) = boot.foresight(world.measured_rate).crash_loop {
        return Some((Label::CrashLoop, sentence(without_label(&text))));
    }
    let text = ended_by(boot.report.end.as_ref()?, boot.report.kernel_kill.as_ref());
    Some((Label::StartupFailed, sentence(&text)))
}
