//! The verdict while a job changes the log dirs, and after a job that did not finish.
//!
//! A *job* is the separate process that applies a plan. *The check* is the dashboard's automatic preflight check.

use super::HostVerdict;
use super::wording::{sentence, work_progress};
use crate::check::verdict::{Label, Urgency};
use crate::dashboard::state::State;
use crate::dashboard::state::world::{FinishedJob, KilledJob, World};
use crate::engine::{JobOutcome, Phase};
use crate::plan::{PlanKind, StopState};

/// Returns the verdict while a job is running, or while its plan is compared with the disk first (`is_at_gate`).
pub(super) fn in_progress(world: &World) -> Option<HostVerdict> {
    let work = world.running().filter(|work| work.is_apply());
    if work.is_none() && !world.logs.check.is_at_gate {
        return None;
    }
    let plan = world.plan.as_ref().map(|shown| &shown.plan);
    let action = match plan.map(|plan| (plan.act, plan.undoes.is_some())) {
        Some((_, true)) => "undoing a plan",
        Some((PlanKind::Recover, _)) => "recovering partitions",
        Some((PlanKind::CleanUp, _)) => "freeing space",
        _ => "applying a plan",
    };
    let reason = match work.map(|work| (work, work.progress.phase)) {
        None => "krescue is comparing the plan with the disk.".to_owned(),
        Some((work, _)) if work.stopping => "krescue is stopping the job after its current step.".to_owned(),
        Some((_, Phase::Syncing | Phase::HandingOver | Phase::Ended)) => {
            "krescue is syncing its changes to disk.".to_owned()
        }
        Some((work, _)) => format!("krescue is {action}{}.", work_progress(work)),
    };
    let label = Label::during_job(plan.map(|shown| &**shown), world.is_broker_running());
    Some(HostVerdict::new(label, reason).with_words("wait for the job.", None).with_urgency(Urgency::Busy))
}

/// A job that ended before its last step.
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub(crate) struct Unfinished {
    pub(crate) text: String,
    /// Whether only the command that `krescue jobs` shows can finish it. For a recovery or a cleanup, the check plans
    /// the rest.
    pub(crate) needs_command: bool,
    /// Whether the broker must stay stopped until the check has covered the host. A partial cleanup harms no startup.
    pub(crate) needs_check: bool,
}

/// Returns the last job if it did not finish. A refused one has not begun.
pub(crate) fn unfinished(world: &World) -> Option<Unfinished> {
    if refusal(world).is_some() {
        return None;
    }
    let killed = world.killed.as_ref().and_then(|job| killed(world, job));
    killed.or_else(|| interrupted(world, world.ended.as_ref()?))
}

/// Names the last job before the reason of `verdict`, if that job was refused or did not finish.
pub(crate) fn with_last_job(state: &State, verdict: HostVerdict) -> HostVerdict {
    let world = state.shown();
    match (refusal(world), unfinished(world)) {
        (Some(cause), _) => verdict.after(&sentence(cause)).after("The job changed nothing."),
        (None, Some(job)) => verdict.after(&job.text),
        (None, None) => verdict,
    }
}

/// The text after `Next:` for a job with `needs_command`.
pub(crate) const SEE_JOBS: &str = "run krescue jobs for the command that finishes it.";

/// Returns why the last job was refused, until the operator makes another plan or asks for a new check.
fn refusal(world: &World) -> Option<&str> {
    let ended = world.ended.as_ref()?;
    let JobOutcome::Refused { cause } = &ended.outcome else {
        return None;
    };
    let is_latest = world.plan.as_ref().is_none_or(|plan| plan.made <= ended.at);
    (is_latest && !is_dismissed(world, ended.at)).then_some(cause)
}

fn is_dismissed(world: &World, at: crate::terms::Timestamp) -> bool {
    world.logs.check.failures_dismissed_at > Some(at)
}

fn has_nothing_to_recover(world: &World) -> bool {
    let summary = world.logs.startup_summary;
    world.logs.is_checked() && summary.is_some_and(|sum| sum.changed == 0)
}

/// Describes a job whose process was killed; `None` if it was dismissed or has left nothing to do.
fn killed(world: &World, job: &KilledJob) -> Option<Unfinished> {
    // A job removes the clean shutdown markers first, so with them another job or a broker has finished since.
    let mut stops = world.logs.dirs.iter().map(|dir| dir.stop);
    if stops.all(|stop| stop == Some(StopState::Clean)) || is_dismissed(world, job.at) {
        return None;
    }
    let (subject, needs_command) = match (&job.undoes, job.act) {
        (Some(_), _) => ("An undo", true),
        (None, Some(PlanKind::CleanUp)) => ("A cleanup", false),
        (None, Some(PlanKind::Recover)) if has_nothing_to_recover(world) => return None,
        (None, Some(PlanKind::Recover)) => ("A recovery", false),
        (None, _) => ("A job", true),
    };
    Some(Unfinished {
        text: format!("{subject} was killed before it finished."),
        needs_command,
        needs_check: job.undoes.is_some() || job.act != Some(PlanKind::CleanUp),
    })
}

/// Describes a job that was stopped or has failed; `None` if it ended otherwise or was dismissed.
fn interrupted(world: &World, ended: &FinishedJob) -> Option<Unfinished> {
    let was_cleanup = ended.did.is_some_and(|did| did.freed_bytes > 0 && did.moved_bytes == 0);
    let text = match &ended.outcome {
        _ if is_dismissed(world, ended.at) => return None,
        JobOutcome::Stopped => "The job was stopped before it finished.".to_owned(),
        JobOutcome::Failed { cause } => format!("The job failed. {}", sentence(cause)),
        _ => return None,
    };
    Some(Unfinished {
        text,
        needs_command: world.plan.as_ref().is_some_and(|shown| {
            shown.plan.undoes.is_some() || !matches!(shown.plan.act, PlanKind::Recover | PlanKind::CleanUp)
        }),
        needs_check: !was_cleanup,
    })
}
