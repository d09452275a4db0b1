//! `R` opens the *next step*: the action that the automatic check recommends (its *advice*), or one that removes the
//! reason why a plan was refused, such as a cleanup for a plan that lacks space. If the broker needs several steps, `R`
//! opens their list, the *route*.
//!
//! If the step needs the broker's Kafka version, a form asks for it.

use ratatui::text::Span;

use crate::check::report::ReportStage;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open;
use crate::dashboard::forms::recover::state::{AfterCheck, RecoverForm, RecoverStage};
use crate::dashboard::forms::stack::{current_form, push_form, show_explanation, store_form};
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::forms::{recover, route};
use crate::dashboard::kit::TextField;
use crate::dashboard::kit::view::{CANCEL, Dialog, KeyHint, NEXT_STEP, Theme, field_spans, highlight_keys};
use crate::dashboard::operation;
use crate::dashboard::state::State;
use crate::dashboard::state::advice::PlanRefusal;
use crate::dashboard::state::view::PendingAction;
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
    resume: InterruptedRequest,
}

impl VersionForm {
    /// Parses the typed version. It must be one whose recovery was compared with a real broker's.
    fn tested_version(&self) -> Result<KafkaVersion, String> {
        match self.version.value().trim().parse::<KafkaVersion>() {
            Ok(version) if version.is_compared() => Ok(version),
            Ok(version) => Err(format!("krescue was not tested with Kafka {version}.")),
            Err(_) => Err("Type a version such as 3.9.1, or 7.9.1-ccs for Confluent Platform.".to_owned()),
        }
    }
}

/// What the operator had asked for when the version was missing.
#[derive(Debug, Clone)]
pub(crate) enum InterruptedRequest {
    NextStep,
    Plan(Request),
    Form(Submission),
}

/// Handles `R`: opens the route if it has several steps, and else its only one. `selected` is the dir name of the
/// selected partition, whose repairs are shown first.
pub(crate) fn open_route_or_step(state: &mut State, selected: Option<String>, effects: &mut Effects) {
    if route::open::should_show_route(state) {
        route::open::open_route(state, selected, effects);
    } else {
        open_advice_or_recovery(state, selected, AfterCheck::OpenRoute, effects);
    }
}

pub(crate) fn open_first_step(state: &mut State, selected: Option<String>, effects: &mut Effects) {
    open_advice_or_recovery(state, selected, AfterCheck::OpenStep, effects);
}

/// Opens the advised step, or else the recovery form, which also says why krescue is busy. `after_check` is what
/// replaces that form if it must wait for the check.
fn open_advice_or_recovery(
    state: &mut State,
    selected: Option<String>,
    after_check: AfterCheck,
    effects: &mut Effects,
) {
    let form = RecoverForm { first_partition: selected, after_check, ..RecoverForm::default() };
    if operation::rules::busy_refusal(state).is_some() || !try_open_advice(state, &form, effects) {
        recover::update::begin_recovery(state, form, effects);
    }
}

/// Opens the step that the check has just chosen, if a form waits for it.
pub(crate) fn on_advised(state: &mut State, effects: &mut Effects) {
    if let Some(Overlay::Recover(form)) = current_form(state).cloned()
        && form.after_check != AfterCheck::Stay
        && form.stage == RecoverStage::Scanning
        && try_open_advice(state, &form, effects)
    {
        state.view.pending = PendingAction::Nothing;
    }
}

/// Opens the route, the choice of repairs or the plan of the advised step. Returns `false` if it can open none, and
/// a plain recovery is worth planning instead.
fn try_open_advice(state: &mut State, form: &RecoverForm, effects: &mut Effects) -> bool {
    let Some(advice) = state.world.logs.advice().cloned() else { return false };
    if form.after_check == AfterCheck::OpenRoute && route::open::should_show_route(state) {
        route::open::open_route(state, form.first_partition.clone(), effects);
        return true;
    }
    match advice.step_to_open() {
        None if needs_space_first(state) => {
            show_explanation(state, "Cannot recover now", advice.step.text().into_iter().collect());
        }
        None => return false,
        Some(_) if advice.is_recovery && !advice.repairs.is_empty() => {
            recover::update::show_advised_repairs(state, form.clone(), &advice, effects);
        }
        Some(step) => open_step(state, step, InterruptedRequest::NextStep, effects),
    }
    true
}

/// Checks whether the finished check has found a stopped broker without the space for a recovery.
fn needs_space_first(state: &State) -> bool {
    let Some(report) = state.world.logs.report() else { return false };
    state.world.is_broker_down() && report.stage == ReportStage::Complete && report.lack_of_space().is_some()
}

/// If the plan on screen was refused, opens the step that removes the cause. Returns `false` if there is none, or if
/// `should_open` rejects it.
pub(crate) fn try_open_after_refusal(
    state: &mut State,
    should_open: impl Fn(&NextStep) -> bool,
    effects: &mut Effects,
) -> bool {
    let (Some(Overlay::Plan(dialog)), Some(shown)) = (state.view.top_overlay(), &state.world.plan) else {
        return false;
    };
    let dialogs = &state.view.dialogs;
    let Some(step) = dialogs.step_after_refusal(&dialog.hash).filter(|step| should_open(step)).cloned() else {
        return false;
    };
    let resume = match dialogs.submission_of(&shown.hash) {
        Some(request) => InterruptedRequest::Form(request.clone()),
        None => InterruptedRequest::Plan(shown.request.clone()),
    };
    open_step(state, &step, resume, effects);
    true
}

/// Asks for the plan of `step`. If the step needs the Kafka version, it asks for that and continues with `resume`.
pub(crate) fn open_step(state: &mut State, step: &NextStep, resume: InterruptedRequest, effects: &mut Effects) {
    match &step.kind {
        StepKind::Plan(PlanCommand { change: Some(request), is_lasting, .. }) => {
            state.view.dialogs.lasting_request = is_lasting.then(|| (**request).clone());
            open::plan_change(state, (**request).clone(), effects);
        }
        StepKind::Plan(PlanCommand { arguments, .. }) | StepKind::AskAboutTopic { arguments, .. } => {
            open::submit_and_wait(state, Submission::NextStep(arguments.clone()), effects);
        }
        StepKind::SpecifyKafkaVersion { .. } => {
            let form = VersionForm { version: TextField::default(), error: None, resume };
            push_form(state, Overlay::KafkaVersion(form), effects);
        }
        _ => {}
    }
}

pub(crate) fn open_accept_loss(state: &mut State, effects: &mut Effects) {
    match operation::rules::offline_refusal(state) {
        Some(why) => show_explanation(state, "Cannot accept a loss now", vec![why]),
        None => open::submit_and_wait(state, Submission::plan(Request::AcceptLoss), effects),
    }
}

/// Opens the plan that copies the log dir that is selected in the Volumes pane to the other disks.
pub(crate) fn open_evacuation(state: &mut State, effects: &mut Effects) {
    let volumes = if state.view.pane == PaneId::Volumes { state.world_on_screen().volumes.as_ref() } else { None };
    let selected = volumes.and_then(|volumes| state.view.volumes.current_dir(&volumes.report));
    let why = match (operation::rules::offline_refusal(state), selected) {
        (Some(why), _) => why,
        (None, None) => "Select the log dir in the Volumes pane first.".to_owned(),
        (None, Some(row)) => {
            let request = Request::Evacuate(EvacuationRequest::new(row.facts.dir.clone(), Vec::new()));
            return open::submit_and_wait(state, Submission::plan(request), effects);
        }
    };
    show_explanation(state, "Cannot evacuate now", vec![why]);
}

/// Handles a key of the version form. Enter accepts a valid version, and repeats what the operator had asked for.
pub(crate) fn on_version_action(state: &mut State, mut form: VersionForm, action: &Action, effects: &mut Effects) {
    match (action, form.tested_version()) {
        (Action::Edit(edit), _) => {
            form.version.edit(*edit);
            form.error = None;
        }
        (Action::Enter, Err(why)) => form.error = Some(why),
        (Action::Enter, Ok(version)) => {
            effects.push(Effect::UseKafkaVersion(version));
            // The verdict and its step were made for a guessed version.
            state.world.logs.on_check_started();
            state.world.plan.take_if(|shown| !shown.is_applied);
            return match form.resume {
                InterruptedRequest::NextStep => open_first_step(state, None, effects),
                InterruptedRequest::Plan(request) => open::plan_offline(state, request, effects),
                InterruptedRequest::Form(request) => open::submit_and_wait(state, request, effects),
            };
        }
        _ => {}
    }
    store_form(state, Overlay::KafkaVersion(form));
}

/// Draws why no plan was made, and offers the step that removes the cause.
pub(crate) fn refusal_dialog(refused: &PlanRefusal, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("No plan was made", 88);
    dialog.body.line(highlight_keys(&refused.text(), theme));
    dialog.keys = vec![NEXT_STEP, CANCEL];
    dialog
}

pub(crate) fn version_dialog(form: &VersionForm, state: &State, theme: &Theme) -> Dialog {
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
