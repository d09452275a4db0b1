//! Queues the retention limits that were typed while the broker is stopped, and has them set once it answers. They
//! become the last step of the *route*, the list of steps to a serving broker. A *run* takes confirmed steps by itself.

use std::sync::Arc;

use super::open::open_route;
use super::state::{ActiveRun, RouteEffect, RoutePreview, TypedLimits};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::retention::outcome::deletes_by_typed_limits;
use crate::dashboard::state::State;
use crate::plan::PendingLimit;
use crate::route::outline::{Outline, OutlineStep, OutlineTask, StepCost};

/// Checks whether the limits are also set on the topic by default. They are not if other brokers answer, because the
/// operator may only want space on this one.
pub(crate) fn is_set_by_default(state: &State) -> bool {
    let cluster = &state.world.cluster;
    cluster.facts.is_none() || cluster.unreachable_since.is_some()
}

/// Remembers the `limits` of the cleanup that the form is about to ask for.
pub(crate) fn remember_typed(state: &mut State, limits: Vec<PendingLimit>) {
    let typed = TypedLimits { limits, is_set_after_start: is_set_by_default(state) };
    state.view.route.typed_limits = (!typed.limits.is_empty()).then_some(typed);
}

/// Returns the typed limits, if the newest plan is the cleanup that deletes by them.
pub(crate) fn typed_for_plan(state: &State) -> Option<&TypedLimits> {
    let typed = state.view.route.typed_limits.as_ref()?;
    state.world.plan.as_ref().is_some_and(deletes_by_typed_limits).then_some(typed)
}

/// Stores the limits of the cleanup that the operator has just confirmed, and starts a run whose only step sets them.
/// That run sends them without asking again, unless they would delete more records than the cleanup did.
pub(crate) fn on_cleanup_confirmed(state: &mut State, effects: &mut Effects) {
    let Some(TypedLimits { limits, .. }) = typed_for_plan(state).filter(|typed| typed.is_set_after_start).cloned()
    else {
        return;
    };
    effects.push(Effect::Route(RouteEffect::StoreLimits(limits.clone())));
    effects.push(Effect::Route(RouteEffect::StayOpen));
    let mut cleanup_cost = StepCost::default();
    let facts = state.view.dialogs.plan_facts.iter();
    let own_facts = facts.filter(|facts| state.world.plan.as_ref().is_some_and(|shown| shown.hash == facts.hash));
    cleanup_cost.loss.entries.extend(own_facts.flat_map(|facts| facts.loss.deleted_by_plan()).cloned());
    let cost = StepCost { loss: cleanup_cost.loss.clone(), ..StepCost::of_limits(limits) };
    let step = OutlineStep { cost, ..OutlineStep::new(OutlineTask::Limit, String::new()) };
    let outline = Arc::new(Outline { steps: vec![step], ..Outline::default() });
    let route = &mut state.view.route;
    if route.run.as_ref().is_none_or(|active| active.only_sets_limits) {
        let mut active =
            ActiveRun { only_sets_limits: true, needs_check_after: Some(state.now), ..ActiveRun::new(outline) };
        // The cleanup counts against the confirmed loss.
        active.run.consent.note_applied(OutlineTask::Cleanup, &cleanup_cost);
        route.run = Some(active);
    }
}

/// Makes `limits` the last step of the route, and opens that for its confirmation. They delete nothing now.
pub(crate) fn add_to_route(state: &mut State, limits: Vec<PendingLimit>, effects: &mut Effects) {
    let route = &mut state.view.route;
    for limit in &limits {
        route.spared_topics.remove(&limit.topic);
    }
    route.outline = None;
    route.preview = RoutePreview::Unused;
    effects.push(Effect::Route(RouteEffect::StoreLimits(limits)));
    effects.push(Effect::Route(RouteEffect::CheckAgain));
    open_route(state, None, effects);
}
