//! The verdict on a broker that is starting, or whose startup failed.

use super::next::fix_and_check;
use super::wording::{progress, sentence};
use super::{HostVerdict, Label, Next, press};
use crate::app::action::PaneId;
use crate::app::state::{Boot, State, World};
use crate::engine::JobOutcome;
use crate::observe::BootReport;
use crate::observe::server_log::{BootEnd, BootPhase};
use crate::present::startup::crash_loop::{while_down, without_label};
use crate::present::startup::status::ended_by;
use crate::present::text::{clock, percent, plural, recent_age};
use crate::present::urgency::Urgency;
use crate::terms::Timestamp;

fn recover_offline() -> Next {
    press('R', "to recover it offline.").after("stop the broker, then")
}

/// Returns the verdict while the broker is starting.
pub(super) fn in_progress(state: &State) -> Option<HostVerdict> {
    let world = state.shown();
    let boot = world.booting()?;
    let foresight = boot.foresight(world.measured_rate);
    if let Some(text) = &foresight.crash_loop {
        return Some(HostVerdict::new(
            Label::CrashLoop,
            sentence(without_label(text)),
            recover_offline(),
        ));
    }
    let reason = activity(&boot.report);
    let verdict = match foresight.killed {
        Some(kill) => {
            let at = clock(kill.at, &state.setup.zone);
            let warning = format!("The broker will be killed at {at} by {}.", kill.who);
            let next = recover_offline().after(&format!("raise {}, or", kill.raise));
            let verdict = HostVerdict::new(Label::Starting, reason, next);
            verdict.after(&warning).with_urgency(Urgency::Danger)
        }
        None => HostVerdict::new(
            Label::Starting,
            reason,
            press('2', "to watch each partition.")
                .after("wait, or")
                .in_pane(PaneId::Recovery, "wait. This screen follows the startup."),
        ),
    };
    Some(match losses(boot) {
        Some(text) => verdict.after(&text).with_urgency(Urgency::Danger),
        None => verdict,
    })
}

/// Describes the data losses that the broker reported during its startup.
pub(super) fn losses(boot: &Boot) -> Option<String> {
    let count = Some(boot.losses()).filter(|count| *count > 0)?;
    let losses = plural(count, "data loss", "data losses");
    Some(format!("Kafka reported {losses} in this startup."))
}

fn activity(report: &BootReport) -> String {
    match report.phase {
        BootPhase::Starting => "Kafka has not begun to load its partitions.".to_owned(),
        BootPhase::Loading => {
            let is_unclean = report.dirs.iter().any(|dir| dir.unclean == Some(true));
            let verb = if is_unclean { "recovering" } else { "loading" };
            let (done, total) = report.logs();
            let subject = match total {
                0 => "its partitions".to_owned(),
                total => plural(total, "partition", "partitions"),
            };
            let bytes = report.progress.filter(|it| it.bytes_total > 0);
            let (done, total) = bytes.map_or((done, total), |it| (it.bytes_done, it.bytes_total));
            let left = report
                .progress
                .and_then(|it| u64::try_from(it.left?.likely_ms).ok());
            let progress = progress(percent(done, total), left.map(|ms| ms.div_ceil(1000)));
            format!("Kafka is {verb} {subject}{progress}.")
        }
        BootPhase::CatchingUp => {
            "The partitions are loaded. Kafka is joining the cluster.".to_owned()
        }
        BootPhase::Opening | BootPhase::Ended => {
            "The partitions are loaded. Kafka is opening its listeners.".to_owned()
        }
    }
}

/// Adds the failed startups of a stopped broker to the verdict on its `disk`.
///
/// They count until their cause is gone, a job has repaired something or the operator asks for a new check.
pub(super) fn with_failures(state: &State, disk: HostVerdict) -> HostVerdict {
    let world = state.shown();
    let last_stop = world.logs.last_stop();
    let failure = failure(world).filter(|_| !last_stop.is_some_and(|it| it.is_cause_gone));
    let Some((label, reason)) = failure else {
        return disk;
    };
    let brief = last_stop.and_then(|it| it.brief.as_deref());
    let reason = match (label, brief, &world.boot) {
        (Label::CrashLoop, Some(brief), _) if last_stop.is_some_and(|it| it.is_error) => {
            brief.to_owned()
        }
        (Label::CrashLoop, ..) | (_, _, None) => reason,
        // Only the watch knows of a kill by the kernel.
        (_, Some(brief), Some(boot)) if matches!(boot.report.end, Some(BootEnd::Died { .. })) => {
            brief.to_owned()
        }
        (_, _, Some(boot)) => format!(
            "{reason} That was {}.",
            recent_age(boot.report.at, state.now)
        ),
    };
    if disk.is(Label::DO_NOT_START) {
        return match label {
            Label::CrashLoop => disk.after("The broker is in a crash loop."),
            _ if brief.is_some() => disk,
            _ => disk.after("The last startup failed."),
        };
    }
    let next = match world.logs.advice() {
        Some(advice) if advice.offer.is_some() => disk.next,
        // A recovery does not help against an error.
        Some(_) if last_stop.is_some_and(|it| it.is_error && it.problem.is_some()) => disk.next,
        Some(advice) if advice.can_recover => press('R', "to recover offline.")
            .after("press 2 for details, or")
            .in_pane(PaneId::Recovery, "press R to recover offline."),
        _ => fix_and_check(),
    };
    HostVerdict::new(label, reason, next)
}

fn failure(world: &World) -> Option<(Label, String)> {
    let repaired = world.ended.as_ref().filter(|ended| {
        matches!(
            ended.outcome,
            JobOutcome::Done | JobOutcome::DoneButLeft { .. }
        )
    });
    let settled_at: Option<Timestamp> = repaired
        .map(|ended| ended.at)
        .max(world.logs.failures_dismissed_at());
    let Some(boot) = world.boot.as_ref().filter(|boot| !boot.is_up()) else {
        let history = world.failed_boots().filter(|_| settled_at.is_none())?;
        return Some((
            Label::CrashLoop,
            sentence(without_label(&while_down(history)?)),
        ));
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
