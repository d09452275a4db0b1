//! The words and the key of a next step on the screen.

use super::HostVerdict;
use crate::check::step::{NextStep, StepKind};
use crate::check::verdict::StartVerdict;
use crate::dashboard::action::PaneId;
use crate::dashboard::forms::service::state::{START_KEY, STOP_KEY};
use crate::dashboard::state::{State, Subject};
use crate::plan::ClusterRequest;
use crate::plan::preflight::ProblemKind;
use crate::present::facts::Presence;
use crate::present::findings::code_name;
use crate::present::health::cause_step;
use crate::present::next_step::stop_now;
use crate::present::startup::last_stop::remedy_then_start;
use crate::terms::shell;

impl HostVerdict {
    pub(crate) fn with_step(self, state: &State, step: &NextStep) -> Self {
        let (text, key) = words(state, step);
        self.with_words(text, key)
    }
}

/// The words after `Next:`, and the key that takes the step.
type Words = (String, Option<char>);

/// Returns the step that the check chose, unless that is to start the broker or to do nothing.
pub(super) fn advised(state: &State) -> Option<&NextStep> {
    let step = &state.shown().logs.advice()?.step;
    (!matches!(step.kind, StepKind::Start(_) | StepKind::Nothing)).then_some(step)
}

/// Returns the step of the check where the `general` one for a running broker only leads to a pane.
pub(super) fn specific(state: &State, general: NextStep) -> NextStep {
    let needs_check = matches!(
        general.kind,
        StepKind::FreeSpace { is_served: false } | StepKind::SeeDamage | StepKind::RepairDisk { is_offline: true }
    );
    // The samples of the other brokers and of the startup are newer than the report.
    let health = state.shown().logs.report().and_then(|it| it.health.as_ref());
    let was_starting = health.is_some_and(|it| cause_step(&it.cause).kind == StepKind::FollowStartup);
    advised(state)
        .filter(|it| needs_check && !was_starting && !it.has_code(NextStep::OTHER_REPLICAS))
        .cloned()
        .unwrap_or(general)
}

/// Words `step`. A step that leads to a pane has other words while that pane is open.
fn words(state: &State, step: &NextStep) -> Words {
    const WATCH_REPLAY: &str = "watch the replay.";
    let is_replay = state.setup.subject == Subject::Recording;
    let open = |pane: PaneId, purpose: &str, then: &str| {
        if state.view.pane == pane { (then.to_owned(), Some(pane.digit())) } else { press(pane.digit(), purpose) }
    };
    let partitions = |purpose| open(PaneId::Recovery, purpose, "select a partition for details.");
    match &step.kind {
        StepKind::Plan { action, .. } if state.session.forbidden().is_some() => {
            press('R', &format!("to preview the plan to {action}. This session cannot apply it."))
        }
        StepKind::Plan { action, .. } => press('R', &format!("to {action}.")),
        StepKind::NameVersion => press('R', "to enter the broker's Kafka version. The repair depends on it."),
        StepKind::Outside(_) if step.has_code(NextStep::OTHER_FILES) => {
            press('F', "to move or delete files that are not Kafka's.")
        }
        StepKind::Outside(_)
            if step.has_code(NextStep::FREEING_SPACE) && state.shown().presence() == Some(&Presence::Down) =>
        {
            ("wait for the leader's next retention check, which lowers the need.".to_owned(), None)
        }
        StepKind::Outside(text) => service_step(state, step).unwrap_or_else(|| (text.clone(), None)),
        // These steps need the host.
        StepKind::Plain(_) if is_replay => (WATCH_REPLAY.to_owned(), None),
        StepKind::SeeReplicas { purpose, .. } if is_replay => open(PaneId::Replicas, purpose, WATCH_REPLAY),
        StepKind::Plain(text) => (text.clone(), None),
        StepKind::Nothing => (String::new(), None),
        StepKind::Start(_) if state.shown().logs.start_verdict() == Some(StartVerdict::SafeToStart) => {
            (start_command(state), state.can_start_and_stop().then_some(START_KEY))
        }
        StepKind::Start(_) => {
            let start = start_command(state);
            open(PaneId::Recovery, &format!("for details, or {start}"), &format!("read the findings, then {start}"))
        }
        StepKind::StopNow { .. } if state.can_start_and_stop() => press(STOP_KEY, "to stop the broker now."),
        StepKind::StopNow { command, pid } => (stop_now(command.as_deref(), *pid), None),
        StepKind::RecoverOffline(_) if state.can_start_and_stop() => {
            press(STOP_KEY, "to stop the broker for an offline recovery.")
        }
        StepKind::RecoverOffline(Some(command)) => {
            (format!("stop the broker for an offline recovery: {command}"), None)
        }
        StepKind::RecoverOffline(None) => press_after("stop the broker, then", 'R', "to recover it offline."),
        StepKind::FollowStartup if state.view.pane == PaneId::Recovery => {
            ("wait for the startup.".to_owned(), Some('2'))
        }
        StepKind::FollowStartup => press_after("wait, or", '2', "to watch each partition."),
        StepKind::SeeReplicas { purpose, then } => open(PaneId::Replicas, purpose, then),
        StepKind::SeeWhyUnknown => {
            open(PaneId::Replicas, "to see why.", "fix the cause. The verdict then changes by itself.")
        }
        StepKind::FreeSpace { is_served: true } => free_served_volume(state),
        StepKind::FreeSpace { is_served: false } => {
            open(PaneId::Volumes, "to see what fills it.", "press F to free space, or enlarge the volume.")
        }
        StepKind::RepairDisk { .. } => {
            open(PaneId::Volumes, "to see the cause.", "repair or replace the disk, then restart the broker.")
        }
        StepKind::RestoreSetting => settle_setting(state),
        StepKind::SeeLosses => partitions("to see what was lost."),
        StepKind::SeeDamage => partitions("for details."),
        StepKind::CheckAgain { has_cause: false } => press('r', "to check again."),
        StepKind::CheckAgain { has_cause: true } => open(
            PaneId::Recovery,
            "for details. Fix the cause, then press r to check again.",
            "fix the cause, then press r to check again.",
        ),
    }
}

fn press(key: char, purpose: &str) -> Words {
    (format!("press {key} {purpose}"), Some(key))
}

fn press_after(first: &str, key: char, purpose: &str) -> Words {
    (format!("{first} press {key} {purpose}"), Some(key))
}

/// Words the step for the newest temporary change. Restoring a size limit would fill the volume again.
fn settle_setting(state: &State) -> Words {
    let plan = state.emergency_settings().last().map(|it| &it.plan);
    let Some((plan, keep)) = plan.and_then(|it| Some((it, ClusterRequest::keeping(state.made_with(it))?))) else {
        return press('U', "to restore the old value.");
    };
    let keep = match &*state.shown().in_force {
        all if plan.topic().is_some() && all.len() == state.made_with(plan).len() => "retention keep".to_owned(),
        _ => shell::join(keep.arguments()),
    };
    if plan.limits_size() {
        return (format!("type :{keep} to keep this limit."), None);
    }
    press('U', &format!("to restore it once its cause is gone, or type :{keep}"))
}

/// Where the check has no plan for a volume that the broker serves, the operator chooses from the list.
fn free_served_volume(state: &State) -> Words {
    let logs = &state.shown().logs;
    if logs.is_kafka_freeing_space() {
        return ("wait. Kafka is freeing space. F lists more ways.".to_owned(), None);
    }
    let plan = logs.advice().and_then(|it| it.opens());
    plan.map_or_else(|| press('F', "to free space."), |step| words(state, step))
}

/// Gives a step its key, if it ends in a start or is a stop, and this session can run that.
fn service_step(state: &State, step: &NextStep) -> Option<Words> {
    let report = state.shown().logs.report().filter(|_| state.can_start_and_stop())?;
    match step.code.as_deref()? {
        NextStep::STOP_BROKER => Some(press(STOP_KEY, "to stop the broker now, before it is restarted.")),
        NextStep::DIR_OFFLINE => {
            Some(press(STOP_KEY, "to stop the broker. Only a restart brings its offline log dir back."))
        }
        _ if report.assessment.verdict == StartVerdict::DoNotStart => None,
        NextStep::STOP_PRODUCERS => Some(press_after("stop the producers, then", START_KEY, "to start the broker.")),
        code => {
            let failure = report
                .problems
                .iter()
                .find(|it| it.kind() == ProblemKind::LastStop && code_name(it.finding.code) == code)?;
            Some((remedy_then_start(failure, Some(&format!("press {START_KEY}."))), None))
        }
    }
}

pub(super) fn start_command(state: &State) -> String {
    if state.can_start_and_stop() {
        return format!("press {START_KEY} to start the broker.");
    }
    // The check knows whether the unit is held, and how to release it.
    if let Some(StepKind::Start(Some(command))) = state.shown().logs.advice().map(|it| &it.step.kind) {
        return format!("start the broker: {command}");
    }
    let broker = state.shown().broker.as_ref();
    match broker.and_then(|broker| broker.supervisor.as_ref()) {
        Some(unit) => format!("start the broker: systemctl start {}", shell::quote(&unit.name)),
        None => "start the broker.".to_owned(),
    }
}
