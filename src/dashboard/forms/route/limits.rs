//! Queues the retention limits that were typed while the broker is stopped, and has them set once it answers. They
//! become the last step of the *route*, the list of steps to a serving broker. A *run* takes confirmed steps by itself.

use std::sync::Arc;

use super::open::open;
use super::state::{ActiveRun, RoutePreview, RouteTask, WantedLimits};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::retention::outcome::tries_limits;
use crate::dashboard::state::State;
use crate::plan::PendingLimit;
use crate::route::outline::{Outline, OutlineStep, OutlineTask, StepCost};

/// Checks whether the limits are also set on the topic by default. They are not if other brokers answer, because the
/// operator may only want space on this one.
pub(crate) fn is_sent_by_default(state: &State) -> bool {
    let cluster = &state.world.cluster;
    cluster.facts.is_none() || cluster.lost.is_some()
}

/// Remembers the `limits` of the cleanup that the form is about to ask for.
pub(crate) fn on_requested(state: &mut State, limits: Vec<PendingLimit>) {
    let wanted = WantedLimits { limits, is_sent: is_sent_by_default(state) };
    state.view.route.wanted = Some(wanted).filter(|wanted| !wanted.limits.is_empty());
}

/// Returns the limits that can follow the plan on screen.
pub(crate) fn of_plan(state: &State) -> Option<&WantedLimits> {
    let wanted = state.view.route.wanted.as_ref()?;
    state.world.plan.as_ref().is_some_and(tries_limits).then_some(wanted)
}

/// Stores the limits of the cleanup that the operator has just confirmed, and starts a run whose only step sets them.
/// That run sends them without asking again, unless they would delete more records than the cleanup did.
pub(crate) fn on_confirmed(state: &mut State, effects: &mut Effects) {
    let Some(WantedLimits { limits, .. }) = of_plan(state).filter(|wanted| wanted.is_sent).cloned() else { return };
    effects.push(Effect::Route(RouteTask::KeepLimits(limits.clone())));
    effects.push(Effect::Route(RouteTask::StayOpen));
    let mut cleanup = StepCost::default();
    let facts = state.view.dialogs.facts.iter();
    let own = facts.filter(|facts| state.world.plan.as_ref().is_some_and(|shown| shown.hash == facts.hash));
    cleanup.loss.entries.extend(own.flat_map(|facts| facts.loss.deleted_by_plan()).cloned());
    let cost = StepCost { loss: cleanup.loss.clone(), ..StepCost::of_limits(limits) };
    let step = OutlineStep { cost, ..OutlineStep::new(OutlineTask::Limit, String::new()) };
    let outline = Arc::new(Outline { steps: vec![step], ..Outline::default() });
    let route = &mut state.view.route;
    if route.run.as_ref().is_none_or(|active| active.is_for_limits) {
        let mut active = ActiveRun { since: Some(state.now), ..ActiveRun::new(outline, true) };
        active.run.consent.spend(OutlineTask::Cleanup, &cleanup);
        route.run = Some(active);
    }
}

/// Makes `limits` the last step of the route, and opens that for its confirmation. They delete nothing now.
pub(crate) fn add_to_route(state: &mut State, limits: Vec<PendingLimit>, effects: &mut Effects) {
    let route = &mut state.view.route;
    for limit in &limits {
        route.spared.remove(&limit.topic);
    }
    (route.outline, route.preview) = (None, RoutePreview::Unused);
    effects.push(Effect::Route(RouteTask::KeepLimits(limits)));
    effects.push(Effect::Route(RouteTask::CheckAgain));
    open(state, None, effects);
}
