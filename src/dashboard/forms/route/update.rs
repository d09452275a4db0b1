//! Handles the keys of the *route* dialog, which lists the steps to a serving broker (the *outline*). `w` confirms a
//! *run* of all steps, `R` opens only the first, and `x` *spares* a topic, so that no step deletes its records.

use std::sync::Arc;

use super::open::request_preview_if_due;
use super::run;
use super::state::{RouteConfirmation, RouteEffect, RouteForm, RoutePage, RoutePreview, RouteRunEnd};
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::prompt::{self, PromptAnswer};
use crate::dashboard::forms::stack::{self, close_form, store_form};
use crate::dashboard::forms::{next_step, service};
use crate::dashboard::kit::ConfirmPrompt;
use crate::dashboard::query;
use crate::dashboard::state::State;
use crate::present::route::phrase;
use crate::present::service::ServiceAction;
use crate::route::outline::{Outline, OutlineTask};
use crate::terms::broker_login::LOGIN_KEY;

/// Returns why the outline cannot be run now, in full sentences.
pub(crate) fn run_obstacle(state: &State) -> Option<String> {
    if let Some(refusal) = state.session.write_refusal() {
        return Some(refusal);
    }
    if let Some(ban) = state.view.route.current_outline().and_then(|outline| outline.forbidding_rule.as_ref()) {
        return Some(format!("The route cannot run as a whole, because {ban}."));
    }
    state.world.is_busy().then(|| "A job is running. The route can continue after it.".to_owned())
}

/// Returns the outline if a run can begin and would apply a plan, or stop or start the broker. A run does not get past
/// a retention limit whose loss could not be counted, because the confirmation does not cover that.
pub(crate) fn runnable_outline(state: &State) -> Option<&Arc<Outline>> {
    let has_work = |outline: &&Arc<Outline>| {
        let mut reached = outline.steps.iter().take_while(|step| step.uncounted_topics().next().is_none());
        reached.any(|step| step.task.is_plan() || matches!(step.task, OutlineTask::Stop | OutlineTask::Start))
    };
    if state.active_run().is_some() {
        return None;
    }
    state.view.route.current_outline().filter(has_work)
}

/// Returns the topics that the route takes space from, and those that were spared.
pub(crate) fn topics_to_spare(state: &State) -> Vec<String> {
    let route = &state.view.route;
    let mut topics = route.outline.as_ref().map_or_default(|outline| outline.topics_losing_records());
    topics.extend(route.spared_topics.iter().cloned());
    topics.into_iter().collect()
}

/// Handles a key on any page of the dialog. An open confirmation takes all keys.
pub(crate) fn on_action(state: &mut State, mut form: RouteForm, action: &Action, effects: &mut Effects) {
    if let Some(question) = form.confirmation.take() {
        form.confirmation = on_prompt_action(state, question, action, effects);
        return store_form(state, Overlay::Route(Box::new(form)));
    }
    match (&mut form.page, action) {
        (RoutePage::Details(_), Action::Back | Action::Enter | Action::Letter('d'))
        | (RoutePage::Topics(..), Action::Back) => form.page = RoutePage::Steps,
        (_, Action::Letter(LOGIN_KEY)) => effects.push(Effect::Query(query::Query::UseBrokerLogin)),
        (RoutePage::Details(scroll), _) => stack::move_cursor(scroll, action, usize::MAX),
        (RoutePage::Topics(topics, cursor), Action::Enter | Action::Letter(' ' | 'x')) => {
            if let Some(topic) = topics.get(*cursor) {
                toggle_spared(state, topic, effects);
            }
            form.page = RoutePage::Steps;
            form.cursor = 0;
        }
        (RoutePage::Topics(topics, cursor), _) => stack::move_cursor(cursor, action, topics.len()),
        (RoutePage::Steps, Action::Back) => return close_dialog(state, effects),
        (RoutePage::Steps, Action::Letter('R')) if state.active_run().is_none() => {
            return open_first_step_only(state, form, effects);
        }
        (RoutePage::Steps, _) => on_steps_action(state, &mut form, action, effects),
    }
    store_form(state, Overlay::Route(Box::new(form)));
}

fn on_steps_action(state: &mut State, form: &mut RouteForm, action: &Action, effects: &mut Effects) {
    let step_count = state.view.route.outline.as_ref().map_or(0, |outline| outline.listed_steps().count());
    let is_running = state.active_run().is_some();
    match action {
        Action::Enter | Action::Letter('d') if step_count > 0 => form.page = RoutePage::Details(0),
        Action::Letter('t') if is_running => run::stop(state, effects),
        Action::Letter('x') if !is_running && !topics_to_spare(state).is_empty() => {
            form.page = RoutePage::Topics(topics_to_spare(state), 0);
        }
        Action::Letter('w') => {
            let was_write_enabled = state.session.is_write_enabled();
            if let Some(outline) = runnable_outline(state).cloned()
                && run_obstacle(state).is_none()
                && state.session.enable_writes(state.now).is_ok()
            {
                let prompt = ConfirmPrompt::new(phrase(&outline), state.now);
                form.confirmation = Some(RouteConfirmation { outline, prompt, was_write_enabled });
                effects.push(Effect::DiscardTypeAhead);
            }
        }
        _ => stack::move_cursor(&mut form.cursor, action, step_count),
    }
}

/// Handles a key of the confirmation, and starts the run on a yes. Returns the question if it is still open. Write
/// mode ends with a yes, because the run needs only that confirmation. A no ends it only if `w` had enabled it.
fn on_prompt_action(
    state: &mut State,
    mut question: RouteConfirmation,
    action: &Action,
    effects: &mut Effects,
) -> Option<RouteConfirmation> {
    let prompt = &mut question.prompt;
    if prompt.ignores_key_at(state.now) && *action != Action::Back {
        return Some(question);
    }
    // The phrase may be a count, which can be typed with commas.
    let typed = prompt.input.value().replace(',', "");
    let is_yes = match prompt::on_key(prompt, &typed, action) {
        PromptAnswer::Yes => true,
        PromptAnswer::No => false,
        PromptAnswer::Typing => return Some(question),
    };
    if is_yes && state.session.is_write_enabled() {
        state.session.disable_writes();
        run::start(state, question.outline, effects);
    } else if !question.was_write_enabled {
        state.session.disable_writes();
    }
    None
}

/// Closes the route, and opens the dialog of its first step. Files that no plan deletes go to the free-space form.
fn open_first_step_only(state: &mut State, form: RouteForm, effects: &mut Effects) {
    let first_task = state.view.route.current_outline().and_then(|outline| outline.steps.first()).map(|step| step.task);
    close_dialog(state, effects);
    let lacks_plan = state.world.logs.advice().is_some_and(|advice| advice.step.action().is_none());
    match first_task {
        Some(OutlineTask::Stop) => service::update::open_service(state, ServiceAction::Stop, effects),
        Some(OutlineTask::Start) => service::update::open_service(state, ServiceAction::Start, effects),
        Some(OutlineTask::DeleteFiles) if lacks_plan => state.queue_action(Action::OpenForm(FormKind::FreeSpace)),
        _ => next_step::open_first_step(state, form.first_partition, effects),
    }
}

/// Spares `topic`, or no longer spares it. Sparing drops a retention limit that is stored for it but not sent yet.
/// The route is then found again: by a preview if the broker must be stopped first, or else by a new check.
fn toggle_spared(state: &mut State, topic: &str, effects: &mut Effects) {
    let route = &mut state.view.route;
    if !route.spared_topics.remove(topic) {
        route.spared_topics.insert(topic.to_owned());
        if route.outline.as_ref().is_some_and(|outline| outline.limits().any(|limit| limit.topic == topic)) {
            effects.push(Effect::Route(RouteEffect::ForgetLimits(vec![topic.to_owned()])));
        }
    }
    // The reason for which a run has stopped may be gone.
    route.last_run_end.take_if(|end| matches!(end, RouteRunEnd::Halted(_)));
    route.preview = RoutePreview::Unused;
    request_preview_if_due(state, effects);
    if !state.must_stop_broker() {
        effects.push(Effect::Route(RouteEffect::CheckAgain));
    }
}

/// Closes the dialog. A run continues, and one that has ended is forgotten unless its route has steps left.
fn close_dialog(state: &mut State, effects: &mut Effects) {
    let has_nothing_to_run = state.view.route.current_outline().is_some() && runnable_outline(state).is_none();
    let route = &mut state.view.route;
    if route.last_run_end.is_some() {
        route.taken_steps.clear();
    }
    if route.last_run_end.take_if(|end| *end == RouteRunEnd::Finished || has_nothing_to_run).is_some() {
        effects.push(Effect::Route(RouteEffect::SaveRun(None)));
    }
    close_form(state);
}
