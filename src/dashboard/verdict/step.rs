//! Writes the `Next:` line of the dashboard's header, for the action that `route` recommends to the operator.
//!
//! Where a command would print another command to run, the dashboard names a key: "press F to free space".

use super::HostVerdict;
use crate::check::verdict::StartVerdict;
use crate::dashboard::action::PaneId;
use crate::dashboard::forms::service::state::{START_KEY, STOP_KEY};
use crate::dashboard::state::{ScreenSource, State};
use crate::plan::AdminRequest;
use crate::plan::loss::Unchecked;
use crate::present::next_step::{consumers_text, replica_purpose, replica_task, startup_task, stop_now};
use crate::present::startup::last_stop::remedy_then_start;
use crate::present::text::{bytes, plural};
use crate::route::next_step::{NextStep, RestartCause, StepKind};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};
use crate::terms::{CommandLine, shell};

impl HostVerdict {
    pub(crate) fn with_step(self, state: &State, step: &NextStep) -> Self {
        let (text, key) = with_key(state, step);
        self.with_words(text, key)
    }
}

/// The words after `Next:`, and the key that takes the step.
type Words = (String, Option<char>);

/// Returns the step that the automatic preflight check chose, unless that is to start the broker or to do nothing.
pub(super) fn advised(state: &State) -> Option<&NextStep> {
    let step = &state.shown().logs.advice()?.step;
    (!matches!(step.kind, StepKind::Start(_) | StepKind::Nothing)).then_some(step)
}

/// Returns the text and the key for `step`. A step that opens a pane has another text while that pane is open.
fn with_key(state: &State, step: &NextStep) -> Words {
    const WATCH_REPLAY: &str = "watch the replay.";
    let is_replay = state.setup.subject == ScreenSource::Recording;
    let has_service = state.can_start_and_stop();
    // Gives "press N `purpose`" for another pane, or the text `then` if that pane is already in front.
    let open = |pane: PaneId, purpose: &str, then: &str| {
        if state.view.pane == pane { (then.to_owned(), Some(pane.digit())) } else { press(pane.digit(), purpose) }
    };
    let partitions = |purpose| open(PaneId::Recovery, purpose, "select a partition for details.");
    if step.asks_for_version() {
        return press('R', "to enter the broker's Kafka version. The repair depends on it.");
    }
    // krescue can plan this step itself, and R opens the plan. The `match` below has the steps without a plan.
    if let Some(action) = step.action() {
        if state.session.forbidden().is_some() {
            return press('R', &format!("to preview the plan to {action}. This session cannot apply it."));
        }
        return press('R', &format!("to {action}."));
    }
    match &step.kind {
        StepKind::StartWithoutConsumers { consumers, .. } if may_start(state) => {
            press_after(&format!("stop {}, then", consumers_text(consumers)), START_KEY, "to start the broker.")
        }
        StepKind::CureThenStart { failure, .. } if may_start(state) => {
            (remedy_then_start(failure, Some(&format!("press {START_KEY}."))), None)
        }
        StepKind::EndCrashLoop(_) if has_service => press(STOP_KEY, "to stop the broker now, before it is restarted."),
        // A replay of a recording has no host on which to take these steps.
        StepKind::Attend(_) | StepKind::Healthy { .. } if is_replay => (WATCH_REPLAY.to_owned(), None),
        StepKind::SeeReplicas(task) if is_replay => open(PaneId::Replicas, &replica_purpose(task), WATCH_REPLAY),
        StepKind::Attend(task) => (startup_task(*task), None),
        StepKind::Healthy { only_here: 0 } => {
            (format!("nothing to do. Before a stop, run {}.", CommandLine::preflight().stop()), None)
        }
        StepKind::Healthy { only_here } => {
            let partitions = plural(*only_here, "partition", "partitions");
            (format!("nothing to do. Stopping this broker takes {partitions} offline."), None)
        }
        StepKind::Start(_) if state.shown().logs.start_verdict() == Some(StartVerdict::SafeToStart) => {
            (start_command(state), has_service.then_some(START_KEY))
        }
        StepKind::Start(_) if lacks_login(state) => {
            press(LOGIN_KEY, &format!("to log in and compare with the leaders, or {}", start_command(state)))
        }
        StepKind::Start(_) => {
            let start = start_command(state);
            open(PaneId::Recovery, &format!("for details, or {start}"), &format!("read the findings, then {start}"))
        }
        StepKind::StopNow { .. } if has_service => press(STOP_KEY, "to stop the broker now."),
        StepKind::StopNow { command, pid } => (stop_now(command.as_deref(), *pid), None),
        StepKind::RecoverOffline(_) if has_service => press(STOP_KEY, "to stop the broker for an offline recovery."),
        StepKind::RecoverOffline(Some(command)) => {
            (format!("stop the broker for an offline recovery: {command}"), None)
        }
        StepKind::RecoverOffline(None) => press_after("stop the broker, then", 'R', "to recover it offline."),
        StepKind::FollowStartup if state.view.pane == PaneId::Recovery => {
            ("wait for the startup.".to_owned(), Some('2'))
        }
        StepKind::FollowStartup => press_after("wait, or", '2', "to watch each partition."),
        StepKind::SeeReplicas(task) => open(PaneId::Replicas, &replica_purpose(task), &replica_task(task)),
        StepKind::SeeWhyUnknown => {
            open(PaneId::Replicas, "to see why.", "fix the cause. The verdict then changes by itself.")
        }
        StepKind::LogIn(_) => press(LOGIN_KEY, &format!("to {PURPOSE}.")),
        StepKind::FreeSpace { is_served: true } => press('F', "to free space."),
        StepKind::FreeSpace { is_served: false } => {
            open(PaneId::Volumes, "to see what fills it.", "press F to free space, or enlarge the volume.")
        }
        StepKind::RepairDisk { .. } => {
            open(PaneId::Volumes, "to see the cause.", "repair or replace the disk, then restart the broker.")
        }
        StepKind::SettleSetting => settle_setting(state),
        StepKind::SeeLosses => partitions("to see what was lost."),
        StepKind::SeeDamage => partitions("for details."),
        StepKind::CheckAgain { has_cause: false } => press('r', "to check again."),
        StepKind::CheckAgain { has_cause: true } => open(
            PaneId::Recovery,
            "for details. Fix the cause, then press r to check again.",
            "fix the cause, then press r to check again.",
        ),
        other => key_for_volume(state, other).unwrap_or_else(|| (step.text().unwrap_or_default(), None)),
    }
}

/// Checks whether the leaders of a stopped broker's partitions were not asked, because they need its login.
fn lacks_login(state: &State) -> bool {
    let loss = state.shown().logs.start_loss();
    state.view.broker_login.offer() == LoginOffer::Connection
        && loss.is_some_and(|loss| loss.unchecked.contains(&Unchecked::Leader))
}

/// Returns the text and the key for a step about disk space, or `None` if the commands' text fits the screen too.
fn key_for_volume(state: &State, step: &StepKind) -> Option<Words> {
    Some(match step {
        StepKind::AskOwner { .. } | StepKind::DeleteOtherFiles { .. } | StepKind::DeleteIfUnneeded { .. } => {
            press('F', "to move or delete files that are not Kafka's.")
        }
        StepKind::EnlargeVolume { size, .. } => {
            press('F', &format!("to free space. Or enlarge the volume to {}.", bytes(*size)))
        }
        StepKind::ExplainRefusal { .. } => press('F', "to free space."),
        StepKind::StopWriter { path, .. } => {
            press_after(&format!("stop what writes to {}, or", path.display()), 'F', "to free space.")
        }
        StepKind::AwaitLeaders { .. } => {
            ("wait for the leader's next retention check, which lowers the need.".to_owned(), None)
        }
        StepKind::AwaitFreeing { .. } | StepKind::AwaitRoll { .. } => {
            ("wait. Kafka is freeing space. F lists more ways.".to_owned(), None)
        }
        StepKind::AwaitCatchUp { .. } => {
            ("wait until the replicas are in sync. F lists ways to free space.".to_owned(), None)
        }
        StepKind::AwaitSteadyRate { .. } => ("wait. This may be a burst. F lists ways to free space.".to_owned(), None),
        StepKind::Restart { cause: RestartCause::HoldsDeletedFiles(_), .. } if state.can_start_and_stop() => {
            press(STOP_KEY, "to stop the broker. A restart frees the deleted files that it keeps open.")
        }
        StepKind::Restart { .. } if state.can_start_and_stop() => {
            press(STOP_KEY, "to stop the broker. Only a restart brings its offline log dir back.")
        }
        StepKind::StopProducers { then, .. } if matches!(then.kind, StepKind::Start(_)) && may_start(state) => {
            press_after("stop the producers, then", START_KEY, "to start the broker.")
        }
        _ => return None,
    })
}

fn may_start(state: &State) -> bool {
    state.can_start_and_stop() && state.shown().logs.start_verdict() != Some(StartVerdict::DoNotStart)
}

fn press(key: char, purpose: &str) -> Words {
    (format!("press {key} {purpose}"), Some(key))
}

fn press_after(first: &str, key: char, purpose: &str) -> Words {
    (format!("{first} press {key} {purpose}"), Some(key))
}

/// Returns the step for the newest *emergency setting*, a temporary change to the cluster such as a shorter retention:
/// restore it with U, or type a command that keeps it. A size limit is only offered to be kept, because restoring it
/// would fill the volume again.
fn settle_setting(state: &State) -> Words {
    let plan = state.emergency_settings().last().map(|setting| &setting.plan);
    let Some((plan, keep)) = plan.and_then(|plan| Some((plan, AdminRequest::keeping(state.made_with(plan))?))) else {
        return press('U', "to restore the old value.");
    };
    let keep = match &*state.shown().changes.all {
        all if plan.topic().is_some() && all.len() == state.made_with(plan).len() => "retention keep".to_owned(),
        _ => shell::join(keep.arguments()),
    };
    if plan.limits_size() {
        return (format!("type :{keep} to keep this limit."), None);
    }
    press('U', &format!("to restore it once its cause is gone, or type :{keep}"))
}

pub(super) fn start_command(state: &State) -> String {
    let node = state.shown().logs.node_kind.noun();
    if state.can_start_and_stop() {
        return format!("press {START_KEY} to start the {node}.");
    }
    // Prefer the check's command, because only the check knows whether the unit must first be unblocked.
    if let Some(StepKind::Start(Some(command))) = state.shown().logs.advice().map(|advice| &advice.step.kind) {
        return format!("start the {node}: {command}");
    }
    let broker = state.shown().broker.as_ref();
    match broker.and_then(|broker| broker.supervisor.as_ref()) {
        Some(unit) => format!("start the {node}: systemctl start {}", shell::quote(&unit.name)),
        None => format!("start the {node}."),
    }
}
