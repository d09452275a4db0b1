//! The next step below the verdict.

use crate::app::action::PaneId;
use crate::app::state::State;
use crate::app::state::advice::Offer;
use crate::app::state::forms::service::{START_KEY, STOP_KEY};
use crate::check::health::STOP_BROKER;
use crate::check::step::{NextStep, StepKind};
use crate::present::findings::code_name;
use crate::present::start_verdict::StartVerdict;
use crate::present::startup::last_stop::{LAST_STOP, remedy_then_start};
use crate::terms::shell;

/// A next step, and the key that takes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Next {
    /// The words after "Next: ". They are empty if there is no step.
    pub(crate) text: String,
    pub(crate) key: Option<char>,
    /// The pane that the step leads to, and the words to show while that pane is open.
    in_pane: Option<(PaneId, String)>,
}

impl<T: Into<String>> From<T> for Next {
    fn from(text: T) -> Self {
        Self { text: text.into(), key: None, in_pane: None }
    }
}

/// Returns the step of a key. `purpose` follows the key: `to check again.`
pub(super) fn press(key: char, purpose: &str) -> Next {
    Next { text: format!("press {key} {purpose}"), key: Some(key), in_pane: None }
}

/// Returns the step that opens `pane`. `then` is the step for an operator who is already there.
pub(super) fn open(pane: PaneId, purpose: &str, then: &str) -> Next {
    press(pane.digit(), purpose).in_pane(pane, then)
}

/// Returns the step for a cause that only the operator can remove.
pub(super) fn fix_and_check() -> Next {
    open(
        PaneId::Recovery,
        "for details. Fix the cause, then press r to check again.",
        "fix the cause, then press r to check again.",
    )
}

pub(super) fn see_full_volume() -> Next {
    open(PaneId::Volumes, "to see what fills it.", "press F to free space, or enlarge the volume.")
}

/// Returns the step for the newest temporary change. Restoring a size limit would fill the volume again.
pub(super) fn settle_setting(state: &State) -> Next {
    let plan = state.emergency_settings().last().map(|it| &it.plan);
    let Some((plan, keep)) = plan.and_then(|it| Some((it, it.keep_request()?))) else {
        return press('U', "to restore the old value.");
    };
    let keep = match &*state.shown().in_force {
        [only] if only.topic().is_some() => "retention keep".to_owned(),
        _ => shell::join(keep.arguments()),
    };
    if plan.limits_size() {
        return format!("type :{keep} to keep this limit.").into();
    }
    press('U', &format!("to restore it once its cause is gone, or type :{keep}"))
}

impl Next {
    /// Puts `words` before the step.
    pub(super) fn after(self, words: &str) -> Self {
        let text = format!("{words} {}", self.text);
        Self { text, ..self }
    }

    /// Replaces the whole step with `text` while `pane` is open.
    pub(super) fn in_pane(self, pane: PaneId, text: &str) -> Self {
        let in_pane = Some((pane, text.to_owned()));
        Self { in_pane, ..self }
    }

    pub(super) fn adapt_to(&mut self, shown: PaneId) {
        if let Some((_, text)) = self.in_pane.take_if(|(pane, _)| *pane == shown) {
            self.text = text;
        }
    }
}

/// Returns the step that the check chose, unless that is to start the broker or to do nothing.
pub(super) fn advised(state: &State) -> Option<Next> {
    let advice = state.shown().logs.advice()?;
    Some(match (&advice.offer, &advice.step) {
        (Some(Offer::Plan { action, .. } | Offer::Admin { action, .. }), _) if state.session.forbidden().is_some() => {
            press('R', &format!("to preview the plan to {action}. This session cannot apply it."))
        }
        (Some(Offer::Version), _) => press('R', "to enter the broker's Kafka version. The repair depends on it."),
        (Some(offer), _) => press('R', &format!("to {}.", offer.action())),
        (None, _) if advice.asks_about_files => press('F', "to move or delete files that are not Kafka's."),
        (None, StepKind::Outside(text)) => service_step(state).unwrap_or_else(|| text.into()),
        (None, _) => return None,
    })
}

/// Returns the step for a volume that the broker serves. Where the check has no plan, the operator chooses from the list.
pub(super) fn free_served_volume(state: &State) -> Next {
    let logs = &state.shown().logs;
    if logs.is_kafka_freeing_space() {
        return "wait. Kafka is freeing space. F lists more ways.".into();
    }
    let has_plan = logs.advice().is_some_and(|it| it.offer.is_some());
    advised(state).filter(|_| has_plan).unwrap_or_else(|| press('F', "to free space."))
}

/// Returns the check's step with its key, if it ends in a start or is a stop, and this session can run that.
fn service_step(state: &State) -> Option<Next> {
    let report = state.shown().logs.report().filter(|_| state.can_start_and_stop())?;
    match report.next.as_ref()?.code.as_deref()? {
        STOP_BROKER => Some(press(STOP_KEY, "to stop the broker now, before it is restarted.")),
        NextStep::DIR_OFFLINE => {
            Some(press(STOP_KEY, "to stop the broker. Only a restart brings its offline log dir back."))
        }
        _ if report.assessment.verdict == StartVerdict::DoNotStart => None,
        NextStep::STOP_PRODUCERS => Some(press(START_KEY, "to start the broker.").after("stop the producers, then")),
        code => {
            let failure =
                report.problems.iter().find(|it| it.rule == LAST_STOP && code_name(it.finding.code) == code)?;
            Some(remedy_then_start(failure, Some(&format!("press {START_KEY}."))).into())
        }
    }
}

pub(super) fn start_command(state: &State) -> String {
    if state.can_start_and_stop() {
        return format!("press {START_KEY} to start the broker.");
    }
    // The check knows whether the unit is held, and how to release it.
    if let Some(StepKind::Start(Some(command))) = state.shown().logs.advice().map(|it| &it.step) {
        return format!("start the broker: {command}");
    }
    let broker = state.shown().broker.as_ref();
    match broker.and_then(|broker| broker.supervisor.as_ref()) {
        Some(unit) => format!("start the broker: systemctl start {}", shell::quote(&unit.name)),
        None => "start the broker.".to_owned(),
    }
}
