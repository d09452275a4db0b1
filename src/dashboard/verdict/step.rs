//! Writes the `Next:` line of the dashboard's header, for the `NextStep` that krescue recommends.
//!
//! Where a command would print another command to run, the dashboard names a key: "press F to free space".

use super::HostVerdict;
use crate::check::verdict::StartVerdict;
use crate::dashboard::action::PaneId;
use crate::dashboard::forms::service::state::{START_KEY, STOP_KEY};
use crate::dashboard::state::{ScreenSource, State};
use crate::plan::AdminRequest;
use crate::plan::loss::Unchecked;
use crate::present::next_step::{
    consumers_text, replica_key_text, replica_task_text, startup_task_text, stop_now_text,
};
use crate::present::startup::last_stop::remedy_then_start;
use crate::present::text::{bytes, plural};
use crate::route::next_step::{NextStep, RestartCause, StepKind};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};
use crate::terms::{CommandLine, shell};

impl HostVerdict {
    pub(crate) fn with_step(self, state: &State, step: &NextStep) -> Self {
        let (text, key) = text_and_key(state, step);
        self.with_step_text(text, key)
    }

    pub(super) fn with_advised_step_or(self, state: &State, text: impl Into<String>, key: Option<char>) -> Self {
        match advised_step(state) {
            Some(step) => self.with_step(state, step),
            None => self.with_step_text(text, key),
        }
    }
}

/// The text after `Next:`, and the key that takes the step.
type TextAndKey = (String, Option<char>);

/// Returns the step that the automatic preflight check chose, unless that is to start the broker or to do nothing.
pub(super) fn advised_step(state: &State) -> Option<&NextStep> {
    let step = &state.world_on_screen().logs.advice()?.step;
    (!matches!(step.kind, StepKind::Start(_) | StepKind::Nothing)).then_some(step)
}

/// Returns the text and the key for `step`. A step that opens a pane has another text while that pane is open.
fn text_and_key(state: &State, step: &NextStep) -> TextAndKey {
    const WATCH_REPLAY: &str = "watch the replay.";
    let is_replay = state.setup.source == ScreenSource::Recording;
    let can_control = state.can_start_and_stop();
    let open = |pane: PaneId, purpose: &str, text_if_open: &str| {
        let key = pane.digit();
        if state.view.pane == pane { (text_if_open.to_owned(), Some(key)) } else { press(key, purpose) }
    };
    let open_recovery = |purpose| open(PaneId::Recovery, purpose, "select a partition for details.");
    if step.asks_for_version() {
        return press('R', "to enter the broker's Kafka version. The repair depends on it.");
    }
    // krescue can plan this step itself, and R opens the plan. The `match` below has the steps without a plan.
    if let Some(action) = step.action() {
        if state.session.read_only_reason().is_some() {
            return press('R', &format!("to preview the plan to {action}. This session cannot apply it."));
        }
        return press('R', &format!("to {action}."));
    }
    match &step.kind {
        StepKind::StartWithoutConsumers { consumers, .. } if may_start(state) => {
            press_after(&format!("stop {}, then", consumers_text(consumers)), START_KEY, "to start the broker.")
        }
        StepKind::FixFailureThenStart { failure, .. } if may_start(state) => {
            (remedy_then_start(failure, Some(&format!("press {START_KEY}."))), None)
        }
        StepKind::EndCrashLoop(_) if can_control => press(STOP_KEY, "to stop the broker now, before it is restarted."),
        // A replay of a recording has no host on which to take these steps.
        StepKind::HandleStartup(_) | StepKind::Healthy { .. } if is_replay => (WATCH_REPLAY.to_owned(), None),
        StepKind::HandleReplicas(task) if is_replay => open(PaneId::Replicas, &replica_key_text(task), WATCH_REPLAY),
        StepKind::HandleStartup(task) => (startup_task_text(*task), None),
        StepKind::Healthy { only_in_sync_here: 0 } => {
            (format!("nothing to do. Before a stop, run {}.", CommandLine::preflight().stop()), None)
        }
        StepKind::Healthy { only_in_sync_here } => {
            let partitions = plural(*only_in_sync_here, "partition", "partitions");
            (format!("nothing to do. Stopping this broker takes {partitions} offline."), None)
        }
        StepKind::Start(_) if state.world_on_screen().logs.start_verdict() == Some(StartVerdict::SafeToStart) => {
            (start_instruction(state), can_control.then_some(START_KEY))
        }
        StepKind::Start(_) if lacks_login(state) => {
            press(LOGIN_KEY, &format!("to log in and compare with the leaders, or {}", start_instruction(state)))
        }
        StepKind::Start(_) => {
            let start = start_instruction(state);
            open(PaneId::Recovery, &format!("for details, or {start}"), &format!("read the findings, then {start}"))
        }
        StepKind::StopNow { .. } if can_control => press(STOP_KEY, "to stop the broker now."),
        StepKind::StopNow { command, pid } => (stop_now_text(command.as_deref(), *pid), None),
        StepKind::RecoverOffline(_) if can_control => press(STOP_KEY, "to stop the broker for an offline recovery."),
        StepKind::RecoverOffline(Some(command)) => {
            (format!("stop the broker for an offline recovery: {command}"), None)
        }
        StepKind::RecoverOffline(None) => press_after("stop the broker, then", 'R', "to recover it offline."),
        StepKind::FollowStartup if state.view.pane == PaneId::Recovery => {
            ("wait for the startup.".to_owned(), Some('2'))
        }
        StepKind::FollowStartup => press_after("wait, or", '2', "to watch each partition."),
        StepKind::HandleReplicas(task) => open(PaneId::Replicas, &replica_key_text(task), &replica_task_text(task)),
        StepKind::FindWhyUnknown => {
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
        StepKind::RestoreOrKeepSetting => keep_or_restore_step(state),
        StepKind::ReviewStartupLosses => open_recovery("to see what was lost."),
        StepKind::ReviewDamage => open_recovery("for details."),
        StepKind::CheckAgain { has_cause: false } => press('r', "to check again."),
        StepKind::CheckAgain { has_cause: true } => open(
            PaneId::Recovery,
            "for details. Fix the cause, then press r to check again.",
            "fix the cause, then press r to check again.",
        ),
        other => disk_space_step(state, other).unwrap_or_else(|| (step.text().unwrap_or_default(), None)),
    }
}

/// Checks whether the leaders of a stopped broker's partitions were not asked, because they need its login.
fn lacks_login(state: &State) -> bool {
    let loss = state.world_on_screen().logs.loss_at_startup();
    state.view.broker_login.offer() == LoginOffer::Connection
        && loss.is_some_and(|loss| loss.unchecked.contains(&Unchecked::Leader))
}

/// Returns the text and the key for a step about disk space, or `None` if its command-line text needs no change.
fn disk_space_step(state: &State, step: &StepKind) -> Option<TextAndKey> {
    Some(match step {
        StepKind::AskAboutUnknownFiles { .. }
        | StepKind::DeleteOtherFiles { .. }
        | StepKind::DeleteBackupIfUnneeded { .. } => press('F', "to move or delete files that are not Kafka's."),
        StepKind::EnlargeVolume { size, .. } => {
            press('F', &format!("to free space. Or enlarge the volume to {}.", bytes(*size)))
        }
        StepKind::ExplainRefusal { .. } => press('F', "to free space."),
        StepKind::StopWriter { path, .. } => {
            press_after(&format!("stop what writes to {}, or", path.display()), 'F', "to free space.")
        }
        StepKind::AwaitLeaderDeletion { .. } => {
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
    state.can_start_and_stop() && state.world_on_screen().logs.start_verdict() != Some(StartVerdict::DoNotStart)
}

fn press(key: char, purpose: &str) -> TextAndKey {
    (format!("press {key} {purpose}"), Some(key))
}

fn press_after(first: &str, key: char, purpose: &str) -> TextAndKey {
    (format!("{first} press {key} {purpose}"), Some(key))
}

/// Returns the step for the newest *emergency setting*, a temporary change to the cluster such as a shorter retention:
/// restore it with U, or type a command that keeps it. A size limit is only offered to be kept, because restoring it
/// would fill the volume again.
fn keep_or_restore_step(state: &State) -> TextAndKey {
    let plan = state.emergency_settings().last().map(|setting| &setting.plan);
    let request = plan.and_then(|plan| AdminRequest::keeping(state.changes_made_with(plan)));
    let (Some(plan), Some(request)) = (plan, request) else {
        return press('U', "to restore the old value.");
    };
    // The short command is unambiguous only if no other change is in effect.
    let is_only_change = plan.topic().is_some()
        && state.world_on_screen().active_changes.all.len() == state.changes_made_with(plan).len();
    let keep = if is_only_change { "retention keep".to_owned() } else { shell::join(request.arguments()) };
    if plan.limits_size() {
        return (format!("type :{keep} to keep this limit."), None);
    }
    press('U', &format!("to restore it once its cause is gone, or type :{keep}"))
}

/// Says how to start the broker or controller: with a key, or else with the command of its service.
pub(super) fn start_instruction(state: &State) -> String {
    let node = state.world_on_screen().logs.node_kind.noun();
    if state.can_start_and_stop() {
        return format!("press {START_KEY} to start the {node}.");
    }
    // Prefer the check's command, because only the check knows whether the unit must first be unblocked.
    if let Some(StepKind::Start(Some(command))) = state.world_on_screen().logs.advice().map(|advice| &advice.step.kind)
    {
        return format!("start the {node}: {command}");
    }
    let broker = state.world_on_screen().broker.as_ref();
    match broker.and_then(|broker| broker.supervisor.as_ref()) {
        Some(unit) => format!("start the {node}: systemctl start {}", shell::quote(&unit.name)),
        None => format!("start the {node}."),
    }
}
