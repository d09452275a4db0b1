//! Opens the dialog of the *route*, which is the list of steps to a serving broker. If the broker must be stopped
//! first, as in a crash loop, the dialog shows a *preview* of the steps after that stop.

use super::state::{RouteForm, RoutePreview, RouteTask};
use crate::check::verdict::Label;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack;
use crate::dashboard::state::State;
use crate::dashboard::update::common;
use crate::dashboard::verdict::HostVerdict;
use crate::route::next_step::StepKind;

/// The preview of a crash loop is made again if the dialog opens after this many ms.
const PREVIEW_MS: i64 = 60_000;

/// Checks whether `R` opens the route, and not only its first step.
pub(crate) fn is_worth_showing(state: &State) -> bool {
    let route = &state.view.route;
    let is_known = state.world.logs.advice().is_some();
    let says_more =
        route.outline.as_ref().is_some_and(|outline| outline.has_several_steps() || !outline.hints.is_empty());
    // The warning of a filling disk comes from the samples of the files, before the check has found its steps.
    let awaits_steps = HostVerdict::of(state).is(Label::DiskFilling)
        && state.world.logs.advice().is_none_or(|advice| advice.step.kind == StepKind::Nothing);
    state.route_run().is_some() || state.must_stop() || is_known && says_more || awaits_steps
}

/// Opens the dialog, and renews an old preview. `first` is the dir name of the selected partition.
pub(crate) fn open(state: &mut State, first: Option<String>, effects: &mut Effects) {
    // The confirmation is for the host as it is now.
    if state.frozen.is_some() {
        common::freeze(state);
    }
    let route = &mut state.view.route;
    let is_old = matches!(route.preview, RoutePreview::Current(at) if state.now.0 - at.0 > PREVIEW_MS);
    if route.run.is_none() && (is_old || matches!(route.preview, RoutePreview::Outdated | RoutePreview::Failed(_))) {
        route.preview = RoutePreview::Unused;
    }
    stack::open(state, Overlay::Route(Box::new(RouteForm { first, ..RouteForm::default() })));
    follow_preview(state, effects);
}

pub(crate) fn is_open(state: &State) -> bool {
    matches!(state.view.top(), Some(Overlay::Route(_)))
}

/// Keeps the open dialog's route up to date while the broker must be stopped first.
pub(crate) fn follow_preview(state: &mut State, effects: &mut Effects) {
    let is_open = is_open(state);
    let must_stop = state.must_stop();
    let is_running = state.route_run().is_some();
    let route = &mut state.view.route;
    match route.preview {
        _ if !must_stop || is_running => return route.preview = RoutePreview::Unused,
        RoutePreview::Unused => route.outline = None,
        RoutePreview::Outdated => {}
        RoutePreview::Awaited | RoutePreview::Current(_) | RoutePreview::Failed(_) => return,
    }
    if is_open {
        route.preview = RoutePreview::Awaited;
        effects.push(Effect::Route(RouteTask::Preview));
    }
}
