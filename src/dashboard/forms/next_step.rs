//! `R` opens the *next step*: the action that the automatic check recommends (its *advice*), or one that removes the
//! reason why a plan was refused, such as a cleanup for a plan that lacks space. If the broker needs several steps, `R`
//! opens their list, the *route*.
//!
//! If the step needs the broker's Kafka version, a form asks for it.

use ratatui::text::Span;

use crate::check::report::Stage;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open;
use crate::dashboard::forms::recover::state::{Follows, RecoverForm, RecoverStage};
use crate::dashboard::forms::stack::{current, explain, push, replace};
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::forms::{recover, route};
use crate::dashboard::kit::TextField;
use crate::dashboard::kit::view::{CANCEL, Dialog, KeyHint, NEXT_STEP, Theme, field_spans, with_keys};
use crate::dashboard::operation;
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Refused;
use crate::dashboard::state::view::Pending;
use crate::plan::PlanCommand;
use crate::present::offline::request::{EvacuationRequest, Request};
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::KafkaVersion;

/// The form that asks for the broker's Kafka version.
#[derive(Debug, Clone)]
pub(crate) struct VersionForm {
    version: TextField,
    /// Why the typed version was not taken.
    error: Option<String>,
    then: Resume,
}

impl VersionForm {
    fn parsed(&self) -> Result<KafkaVersion, String> {
        match self.version.value().trim().parse::<KafkaVersion>() {
            Ok(version) if version.is_compared() => Ok(version),
            Ok(version) => Err(format!("krescue was not tested with Kafka {version}.")),
            Err(_) => Err("Type a version such as 3.9.1, or 7.9.1-ccs for Confluent Platform.".to_owned()),
        }
    }
}

/// What the operator had asked for when the version was missing.
#[derive(Debug, Clone)]
pub(crate) enum Resume {
    NextStep,
    Plan(Request),
    Form(Submission),
}

/// Opens the route if it has several steps, and else its only one. `first` is the dir name of the selected partition.
pub(crate) fn open_recover(state: &mut State, first: Option<String>, effects: &mut Effects) {
    if route::open::is_worth_showing(state) {
        route::open::open(state, first, effects);
    } else {
        open_step_or_form(state, RecoverForm { first, follows: Follows::Route, ..RecoverForm::default() }, effects);
    }
}

pub(crate) fn open_first_step(state: &mut State, first: Option<String>, effects: &mut Effects) {
    open_step_or_form(state, RecoverForm { first, follows: Follows::Step, ..RecoverForm::default() }, effects);
}

/// Opens the verdict's next step, or else the recovery form.
fn open_step_or_form(state: &mut State, form: RecoverForm, effects: &mut Effects) {
    if operation::rules::busy(state).is_some() || !follow_advice(state, &form, effects) {
        recover::update::start(state, form, effects);
    }
}

/// Opens the step that the check has just chosen, if a form waits for it.
pub(crate) fn on_advised(state: &mut State, effects: &mut Effects) {
    if let Some(Overlay::Recover(form)) = current(state).cloned()
        && form.follows != Follows::Nothing
        && form.step == RecoverStage::Scanning
        && follow_advice(state, &form, effects)
    {
        state.view.pending = Pending::Nothing;
    }
}

/// Opens the route, the choice of repairs or the plan of the advised step. Returns `false` if it can open none, and
/// a plain recovery is worth planning instead.
fn follow_advice(state: &mut State, form: &RecoverForm, effects: &mut Effects) -> bool {
    let Some(advice) = state.world.logs.advice().cloned() else {
        return false;
    };
    match advice.opens() {
        _ if form.follows == Follows::Route && route::open::is_worth_showing(state) => {
            route::open::open(state, form.first.clone(), effects);
        }
        None if needs_space_first(state) => {
            explain(state, "Cannot recover now", advice.step.text().into_iter().collect());
        }
        None => return false,
        Some(_) if advice.is_recovery && !advice.repairs.is_empty() => {
            recover::update::choose_advised(state, form.clone(), &advice, effects);
        }
        Some(step) => open_step(state, step, Resume::NextStep, effects),
    }
    true
}

/// Checks whether the finished check has found a stopped broker without the space for a recovery.
fn needs_space_first(state: &State) -> bool {
    let Some(report) = state.world.logs.report() else {
        return false;
    };
    state.world.is_broker_down() && report.stage == Stage::Complete && report.lack_of_space().is_some()
}

/// If the plan on screen was refused, opens the step that removes the cause. Returns `false` if there is none, or if
/// `is_wanted` rejects it.
pub(crate) fn after_refusal(state: &mut State, is_wanted: impl Fn(&NextStep) -> bool, effects: &mut Effects) -> bool {
    let (Some(Overlay::Plan(dialog)), Some(shown)) = (state.view.top(), &state.world.plan) else {
        return false;
    };
    let dialogs = &state.view.dialogs;
    let Some(step) = dialogs.step_after(&dialog.hash).filter(|step| is_wanted(step)).cloned() else {
        return false;
    };
    let then = match dialogs.request_of(&shown.hash) {
        Some(request) => Resume::Form(request.clone()),
        None => Resume::Plan(shown.request.clone()),
    };
    open_step(state, &step, then, effects);
    true
}

/// Asks for the plan of `step`, or for the Kafka version if the step needs that. `then` continues after the version.
pub(crate) fn open_step(state: &mut State, step: &NextStep, then: Resume, effects: &mut Effects) {
    match &step.kind {
        StepKind::Plan(PlanCommand { change: Some(request), is_lasting, .. }) => {
            state.view.dialogs.lasting_request = is_lasting.then(|| (**request).clone());
            open::plan_change(state, (**request).clone(), effects);
        }
        StepKind::Plan(PlanCommand { arguments, .. }) | StepKind::NameTopic { arguments, .. } => {
            open::submit(state, Submission::Step(arguments.clone()), effects);
        }
        StepKind::NameVersion { .. } => {
            let form = VersionForm { version: TextField::default(), error: None, then };
            push(state, Overlay::Version(form), effects);
        }
        _ => {}
    }
}

pub(crate) fn open_accept_loss(state: &mut State, effects: &mut Effects) {
    match operation::rules::offline_refusal(state) {
        Some(why) => explain(state, "Cannot accept a loss now", vec![why]),
        None => open::submit(state, Submission::plan(Request::AcceptLoss), effects),
    }
}

/// Opens the plan that copies the log dir that is selected in the Volumes pane to the other disks.
pub(crate) fn open_evacuation(state: &mut State, effects: &mut Effects) {
    let volumes = if state.view.pane == PaneId::Volumes { state.shown().volumes.as_ref() } else { None };
    let selected = volumes.and_then(|volumes| state.view.volumes.dir(&volumes.report));
    let why = match (operation::rules::offline_refusal(state), selected) {
        (Some(why), _) => why,
        (None, None) => "Select the log dir in the Volumes pane first.".to_owned(),
        (None, Some(row)) => {
            let request = Request::Evacuate(EvacuationRequest::new(row.facts.dir.clone(), Vec::new()));
            return open::submit(state, Submission::plan(request), effects);
        }
    };
    explain(state, "Cannot evacuate now", vec![why]);
}

pub(crate) fn on_version_action(state: &mut State, mut form: VersionForm, action: &Action, effects: &mut Effects) {
    match (action, form.parsed()) {
        (Action::Edit(edit), _) => {
            form.version.edit(*edit);
            form.error = None;
        }
        (Action::Enter, Err(why)) => form.error = Some(why),
        (Action::Enter, Ok(version)) => {
            effects.push(Effect::UseVersion(version));
            // The verdict and its step were made for a guessed version.
            state.world.logs.on_check_started();
            state.world.plan.take_if(|shown| !shown.applied);
            return match form.then {
                Resume::NextStep => open_first_step(state, None, effects),
                Resume::Plan(request) => open::plan(state, request, effects),
                Resume::Form(request) => open::submit(state, request, effects),
            };
        }
        _ => {}
    }
    replace(state, Overlay::Version(form));
}

/// Draws why no plan was made, and offers the step that removes the cause.
pub(crate) fn refused(refused: &Refused, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("No plan was made", 88);
    dialog.body.line(with_keys(&refused.text(), theme));
    dialog.keys = vec![NEXT_STEP, CANCEL];
    dialog
}

pub(crate) fn version(form: &VersionForm, state: &State, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Which Kafka version will start?", 76);
    let text = "The plan depends on the version, and krescue could not detect it. The name of the broker's jar has \
                it: kafka_2.13-VERSION.jar. krescue supports 2.8 to 4.4.";
    dialog.body.text(text, theme.text);
    if let Some(broker) = &state.world.broker {
        let guess = format!("So far krescue has used Kafka {} ({}).", broker.version, broker.version_source);
        dialog.body.text(guess, theme.dim);
    }
    let label = Span::styled("Version  ", theme.title);
    dialog.pinned.hanging(vec![label], field_spans(&form.version, true, theme));
    if let Some(why) = &form.error {
        dialog.pinned.text(why, theme.danger);
    }
    dialog.keys = vec![KeyHint::new("Enter", "Continue"), CANCEL];
    dialog
}
