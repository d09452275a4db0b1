//! Opens the dialog of the *route*, which is the list of steps to a serving broker. If the broker must be stopped
//! first, as in a crash loop, the dialog shows a *preview* of the steps after that stop.

use super::state::{RouteEffect, RouteForm, RoutePreview};
use crate::check::verdict::VerdictLabel;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack;
use crate::dashboard::state::State;
use crate::dashboard::update::common;
use crate::dashboard::verdict::HostVerdict;
use crate::route::next_step::StepKind;

/// An older preview is made again when the dialog opens.
const MAX_PREVIEW_AGE_MS: i64 = 60_000;

/// Checks whether `R` opens the route, and not only its first step.
pub(crate) fn should_show_route(state: &State) -> bool {
    let route = &state.view.route;
    let advice = state.world.logs.advice();
    let has_steps_or_hints = advice.is_some()
        && route.outline.as_ref().is_some_and(|outline| outline.has_several_steps() || !outline.hints.is_empty());
    // The warning of a filling disk comes from the samples of the files, before the check has found its steps.
    let awaits_steps = HostVerdict::from_state(state).has_label(VerdictLabel::DiskFilling)
        && advice.is_none_or(|advice| advice.step.kind == StepKind::Nothing);
    state.active_run().is_some() || state.must_stop_broker() || has_steps_or_hints || awaits_steps
}

/// Opens the dialog, and renews an old preview. `selected` is the dir name of the selected partition.
pub(crate) fn open_route(state: &mut State, selected: Option<String>, effects: &mut Effects) {
    // The confirmation is for the host as it is now, so a frozen screen is resumed.
    if state.frozen.is_some() {
        common::toggle_freeze(state);
    }
    let route = &mut state.view.route;
    let is_stale = match route.preview {
        RoutePreview::Current(at) => state.now.0 - at.0 > MAX_PREVIEW_AGE_MS,
        RoutePreview::Outdated | RoutePreview::Failed(_) => true,
        RoutePreview::Unused | RoutePreview::Pending => false,
    };
    if is_stale && route.run.is_none() {
        route.preview = RoutePreview::Unused;
    }
    stack::open_form_alone(
        state,
        Overlay::Route(Box::new(RouteForm { first_partition: selected, ..RouteForm::default() })),
    );
    request_preview_if_due(state, effects);
}

pub(crate) fn is_open(state: &State) -> bool {
    matches!(state.view.top_overlay(), Some(Overlay::Route(_)))
}

/// Keeps the open dialog's route up to date while the broker must be stopped first.
pub(crate) fn request_preview_if_due(state: &mut State, effects: &mut Effects) {
    if !state.must_stop_broker() || state.active_run().is_some() {
        state.view.route.preview = RoutePreview::Unused;
        return;
    }
    let is_open = is_open(state);
    let route = &mut state.view.route;
    match route.preview {
        RoutePreview::Unused => route.outline = None,
        RoutePreview::Outdated => {}
        RoutePreview::Pending | RoutePreview::Current(_) | RoutePreview::Failed(_) => return,
    }
    if is_open {
        route.preview = RoutePreview::Pending;
        effects.push(Effect::Route(RouteEffect::Preview));
    }
}
