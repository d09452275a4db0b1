//! Builds the header's verdict while a job changes the log dirs, and after a job that did not finish.
//!
//! A *job* is the separate process that applies a plan. *The check* is the dashboard's automatic preflight check.

use super::HostVerdict;
use super::wording::{sentence, work_progress_suffix};
use crate::check::verdict::{Urgency, VerdictLabel};
use crate::dashboard::state::State;
use crate::dashboard::state::world::{FinishedJob, KilledJob, World};
use crate::engine::{JobOutcome, Phase};
use crate::plan::{PlanKind, StopState};
use crate::terms::Timestamp;

/// Returns the verdict while a job is running, or while its plan is compared with the disk first (`is_at_gate`).
pub(super) fn verdict_during_job(world: &World) -> Option<HostVerdict> {
    let work = world.running_work().filter(|work| work.is_job());
    if work.is_none() && !world.logs.check.is_at_gate {
        return None;
    }
    let plan = world.plan.as_ref().map(|stored| &*stored.plan);
    let action = match plan {
        Some(plan) if plan.undoes.is_some() => "undoing a plan",
        Some(plan) if plan.act == PlanKind::Recover => "recovering partitions",
        Some(plan) if plan.act == PlanKind::CleanUp => "freeing space",
        _ => "applying a plan",
    };
    let reason = match work.map(|work| (work, work.progress.phase)) {
        None => "krescue is comparing the plan with the disk.".to_owned(),
        Some((work, _)) if work.is_stopping => "krescue is stopping the job after its current step.".to_owned(),
        Some((_, Phase::Syncing | Phase::HandingOver | Phase::Ended)) => {
            "krescue is syncing its changes to disk.".to_owned()
        }
        Some((work, _)) => format!("krescue is {action}{}.", work_progress_suffix(work)),
    };
    let label = VerdictLabel::during_job(plan, world.is_broker_running());
    let verdict = HostVerdict::new(label, reason).with_step_text("wait for the job.", None);
    Some(HostVerdict { urgency: Urgency::InProgress, ..verdict })
}

#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub(crate) struct UnfinishedJob {
    pub(crate) text: String,
    /// Whether only the command that `krescue jobs` shows can finish it. For a recovery or a cleanup, the check plans
    /// the rest.
    pub(crate) needs_command: bool,
    /// Whether the broker must stay stopped until the check has covered the host. A partial cleanup harms no startup.
    pub(crate) needs_check: bool,
}

/// Returns the last job if it did not finish. A refused one has not begun.
pub(crate) fn unfinished_job(world: &World) -> Option<UnfinishedJob> {
    if refusal_cause(world).is_some() {
        return None;
    }
    let killed = world.killed_job.as_ref().and_then(|job| describe_killed(world, job));
    killed.or_else(|| describe_interrupted(world, world.finished_job.as_ref()?))
}

/// Names the last job before the reason of `verdict`, if that job was refused or did not finish.
pub(crate) fn with_last_job(state: &State, verdict: HostVerdict) -> HostVerdict {
    let world = state.world_on_screen();
    match (refusal_cause(world), unfinished_job(world)) {
        (Some(cause), _) => verdict.prepend_reason(&sentence(cause)).prepend_reason("The job changed nothing."),
        (None, Some(job)) => verdict.prepend_reason(&job.text),
        (None, None) => verdict,
    }
}

/// The text after `Next:` for a job with `needs_command`.
pub(crate) const SEE_JOBS_STEP: &str = "run krescue jobs for the command that finishes it.";

/// Returns why the last job was refused, until the operator makes another plan or asks for a new check.
fn refusal_cause(world: &World) -> Option<&str> {
    let ended = world.finished_job.as_ref()?;
    let JobOutcome::Refused { cause } = &ended.outcome else {
        return None;
    };
    let is_latest = world.plan.as_ref().is_none_or(|plan| plan.made_at <= ended.at);
    (is_latest && !is_dismissed(world, ended.at)).then_some(cause)
}

/// Checks whether the operator has asked for a new check since `at`, which hides the failures before it.
fn is_dismissed(world: &World, at: Timestamp) -> bool {
    world.logs.check.failures_dismissed_at > Some(at)
}

fn has_nothing_to_recover(world: &World) -> bool {
    world.logs.is_checked() && world.logs.startup_summary.is_some_and(|sum| sum.changed_partitions == 0)
}

/// Describes a job whose process was killed; `None` if it was dismissed or has left nothing to do.
fn describe_killed(world: &World, job: &KilledJob) -> Option<UnfinishedJob> {
    // A job removes the clean shutdown markers first, so if all exist, another job or a broker has finished since.
    let mut stops = world.logs.dirs.iter().map(|dir| dir.stop_state);
    if stops.all(|stop| stop == Some(StopState::Clean)) || is_dismissed(world, job.noticed_at) {
        return None;
    }
    let (subject, needs_command) = match (&job.undoes, job.plan_kind) {
        (Some(_), _) => ("An undo", true),
        (None, Some(PlanKind::CleanUp)) => ("A cleanup", false),
        (None, Some(PlanKind::Recover)) if has_nothing_to_recover(world) => return None,
        (None, Some(PlanKind::Recover)) => ("A recovery", false),
        (None, _) => ("A job", true),
    };
    Some(UnfinishedJob {
        text: format!("{subject} was killed before it finished."),
        needs_command,
        needs_check: job.undoes.is_some() || job.plan_kind != Some(PlanKind::CleanUp),
    })
}

/// Describes a job that was stopped or has failed; `None` if it ended otherwise or was dismissed.
fn describe_interrupted(world: &World, ended: &FinishedJob) -> Option<UnfinishedJob> {
    if is_dismissed(world, ended.at) {
        return None;
    }
    let was_cleanup = ended.summary.is_some_and(|summary| summary.freed_bytes > 0 && summary.moved_bytes == 0);
    let text = match &ended.outcome {
        JobOutcome::Stopped => "The job was stopped before it finished.".to_owned(),
        JobOutcome::Failed { cause } => format!("The job failed. {}", sentence(cause)),
        _ => return None,
    };
    Some(UnfinishedJob {
        text,
        needs_command: world.plan.as_ref().is_some_and(|stored| {
            stored.plan.undoes.is_some() || !matches!(stored.plan.act, PlanKind::Recover | PlanKind::CleanUp)
        }),
        needs_check: !was_cleanup,
    })
}
