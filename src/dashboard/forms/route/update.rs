//! Handles the keys of the *route* dialog, which lists the steps to a serving broker (the *outline*). `w` confirms a
//! *run* of all steps, `R` opens only the first, and `x` *spares* a topic, so that no step deletes its records.

use std::sync::Arc;

use super::open::follow_preview;
use super::run;
use super::state::{RouteConfirmation, RouteForm, RoutePage, RoutePreview, RouteRunEnd, RouteTask};
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::prompt::{self, PromptAnswer};
use crate::dashboard::forms::stack::{self, close, replace};
use crate::dashboard::forms::{next_step, service};
use crate::dashboard::kit::Prompt;
use crate::dashboard::query;
use crate::dashboard::state::State;
use crate::present::route::phrase;
use crate::present::service::ServiceAction;
use crate::route::outline::{Outline, OutlineTask};
use crate::terms::broker_login::LOGIN_KEY;

/// Returns why the outline cannot be run now, in full sentences.
pub(crate) fn obstacle(state: &State) -> Option<String> {
    if let Some(refusal) = state.session.refusal() {
        return Some(refusal);
    }
    if let Some(ban) = state.view.route.current().and_then(|outline| outline.ban.as_ref()) {
        return Some(format!("The route cannot run as a whole, because {ban}."));
    }
    state.world.has_requested_work().then(|| "A job is running. The route can continue after it.".to_owned())
}

/// Returns the outline if a run can begin, and would reach a plan, a stop or a start before a step with an uncounted
/// loss.
pub(crate) fn runnable(state: &State) -> Option<&Arc<Outline>> {
    let has_work = |outline: &&Arc<Outline>| {
        let mut reached = outline.steps.iter().take_while(|step| step.uncounted().next().is_none());
        reached.any(|step| step.task.is_plan() || matches!(step.task, OutlineTask::Stop | OutlineTask::Start))
    };
    if state.route_run().is_some() {
        return None;
    }
    state.view.route.current().filter(has_work)
}

/// Returns the topics that the route takes space from, and those that were spared.
pub(crate) fn topics(state: &State) -> Vec<String> {
    let route = &state.view.route;
    let mut topics = route.outline.as_ref().map_or_default(|outline| outline.paying_topics());
    topics.extend(route.spared.iter().cloned());
    topics.into_iter().collect()
}

pub(crate) fn on_action(state: &mut State, mut form: RouteForm, action: &Action, effects: &mut Effects) {
    if let Some(question) = form.question.take() {
        form.question = answer(state, question, action, effects);
        return replace(state, Overlay::Route(Box::new(form)));
    }
    match (&mut form.page, action) {
        (RoutePage::Details(_), Action::Back | Action::Enter | Action::Choose('d'))
        | (RoutePage::Topics(..), Action::Back) => {
            form.page = RoutePage::Steps;
        }
        (_, Action::Choose(LOGIN_KEY)) => effects.push(Effect::Ask(query::Query::UseBrokerLogin)),
        (RoutePage::Details(scroll), _) => stack::shift(scroll, action, usize::MAX),
        (RoutePage::Topics(topics, cursor), Action::Enter | Action::Choose(' ' | 'x')) => {
            if let Some(topic) = topics.get(*cursor) {
                toggle_spared(state, topic, effects);
            }
            (form.page, form.cursor) = (RoutePage::Steps, 0);
        }
        (RoutePage::Topics(topics, cursor), _) => stack::shift(cursor, action, topics.len()),
        (RoutePage::Steps, Action::Back) => return leave(state, effects),
        (RoutePage::Steps, Action::Choose('R')) if state.route_run().is_none() => {
            return take_first(state, form, effects);
        }
        (RoutePage::Steps, _) => on_steps_action(state, &mut form, action, effects),
    }
    replace(state, Overlay::Route(Box::new(form)));
}

fn on_steps_action(state: &mut State, form: &mut RouteForm, action: &Action, effects: &mut Effects) {
    let count = state.view.route.outline.as_ref().map_or(0, |outline| outline.listed().count());
    let is_running = state.route_run().is_some();
    match action {
        Action::Enter | Action::Choose('d') if count > 0 => form.page = RoutePage::Details(0),
        Action::Choose('t') if is_running => run::stop(state, effects),
        Action::Choose('x') if !is_running && !topics(state).is_empty() => {
            form.page = RoutePage::Topics(topics(state), 0);
        }
        Action::Choose('w') => {
            let was_armed = state.session.is_armed();
            if let Some(outline) = runnable(state).cloned()
                && obstacle(state).is_none()
                && state.session.arm(state.now).is_ok()
            {
                let prompt = Prompt::new(phrase(&outline), state.now);
                form.question = Some(RouteConfirmation { outline, prompt, was_armed });
                effects.push(Effect::DrainInput);
            }
        }
        _ => stack::shift(&mut form.cursor, action, count),
    }
}

/// Takes a key of the confirmation. Returns the question if it is still open.
fn answer(
    state: &mut State,
    mut question: RouteConfirmation,
    action: &Action,
    effects: &mut Effects,
) -> Option<RouteConfirmation> {
    let prompt = &mut question.prompt;
    if prompt.is_deaf(state.now) && *action != Action::Back {
        return Some(question);
    }
    let typed = prompt.input.value().replace(',', "");
    let is_yes = match prompt::answer(prompt, &typed, action) {
        PromptAnswer::Yes => true,
        PromptAnswer::No => false,
        PromptAnswer::Typing => return Some(question),
    };
    if is_yes && state.session.is_armed() {
        state.session.disarm();
        run::start(state, question.outline, effects);
    } else if !question.was_armed {
        state.session.disarm();
    }
    None
}

/// Opens the first step by itself.
fn take_first(state: &mut State, form: RouteForm, effects: &mut Effects) {
    let first = state.view.route.current().and_then(|outline| outline.steps.first()).map(|step| step.task);
    leave(state, effects);
    match first {
        Some(OutlineTask::Stop) => service::update::open_service(state, ServiceAction::Stop, effects),
        Some(OutlineTask::Start) => service::update::open_service(state, ServiceAction::Start, effects),
        Some(OutlineTask::DeleteFiles)
            if state.world.logs.advice().is_some_and(|advice| advice.step.action().is_none()) =>
        {
            state.follow_with(Action::OpenForm(FormKind::FreeSpace));
        }
        _ => next_step::open_first_step(state, form.first, effects),
    }
}

fn toggle_spared(state: &mut State, topic: &str, effects: &mut Effects) {
    let route = &mut state.view.route;
    if !route.spared.remove(topic) {
        route.spared.insert(topic.to_owned());
        if route.outline.as_ref().is_some_and(|outline| outline.limits().any(|limit| limit.topic == topic)) {
            effects.push(Effect::Route(RouteTask::ForgetLimits(vec![topic.to_owned()])));
        }
    }
    // The reason for which a run has stopped may be gone.
    route.end.take_if(|end| matches!(end, RouteRunEnd::Halted(_)));
    route.preview = RoutePreview::Unused;
    follow_preview(state, effects);
    if !state.must_stop() {
        effects.push(Effect::Route(RouteTask::CheckAgain));
    }
}

/// Closes the dialog. A run continues, and one that has ended is forgotten unless its route has steps left.
fn leave(state: &mut State, effects: &mut Effects) {
    let is_over = state.view.route.end == Some(RouteRunEnd::Finished)
        || state.view.route.end.is_some() && state.view.route.current().is_some() && runnable(state).is_none();
    let route = &mut state.view.route;
    if route.end.is_some() {
        route.taken.clear();
    }
    if is_over {
        route.end = None;
        effects.push(Effect::Route(RouteTask::Save(None)));
    }
    close(state);
}
