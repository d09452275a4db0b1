//! Plans for the running cluster: shows them, applies them and follows their effect.

use std::sync::Arc;

use super::admin_state::{ActiveChanges, CheckedPlan, LiveWork, TemporaryChange};
use super::open;
use super::request::{ask_brokers, plan_change};
use super::state::{PlanDialog, Review};
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::{Effect, Effects, Target};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::operation;
use crate::dashboard::panes::{mirror, segments, volumes};
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::dashboard::update::common::notify;
use crate::plan::volumes::{NEARLY_FULL, Pressure};
use crate::plan::{AdminChange, AdminPlan, BrokerResult, ChangeRequest, LiveAction, LivePlan, PlanFormat};
use crate::present::admin;
use crate::present::admin::ResultLine;
use crate::present::admin::freeing::Freeing;
use crate::present::admin::review::action_text;
use crate::present::facts::Presence;
use crate::present::review::PlanReview;

/// The throttles that the plan of a balance offers in turn, in bytes per second.
const THROTTLES: [u64; 5] = [200 << 20, 100 << 20, 50 << 20, 10 << 20, 1 << 20];

/// Plans the balance on screen again, with the next lower throttle. After the lowest comes none.
pub(super) fn next_throttle(state: &mut State, effects: &mut Effects) {
    if let Some(dialog) = state.view.plan_dialog()
        && let Some(LivePlan { act: LiveAction::Balance(planned), .. }) = dialog.live()
        && !dialog.applied
        && state.world.live_work.is_none()
    {
        let is_lower = |rate: &u64| planned.throttle.is_none_or(|throttle| *rate < throttle);
        let request = Effect::PlanBalance { broker: planned.broker, throttle: THROTTLES.into_iter().find(is_lower) };
        // The dialog stays until the new plan replaces it, so that the next key does not reach the pane.
        let overlays = std::mem::take(&mut state.view.overlays);
        ask_brokers(state, request, effects);
        state.view.overlays = overlays;
    }
}

/// Shows a plan that was just made.
pub(crate) fn show(state: &mut State, checked: &Arc<CheckedPlan>, effects: &mut Effects) {
    state.world.live_work = None;
    let plan = &checked.plan;
    state.view.dialogs.checked_plans.insert(plan.hash.clone(), Arc::clone(checked));
    let is_lasting_fix = state.view.dialogs.lasting_request.take().is_some_and(|request| request.is_met_by(plan));
    let is_calm_change = matches!(state.view.dialogs.origin, Some(Overlay::WhatIf))
        && !plan.parts().iter().any(LivePlan::purges)
        && !is_short_of_space(state);
    state.view.dialogs.is_lasting = (is_lasting_fix || is_calm_change) && state.may_last(plan);
    open(state, checked, obstacle(state, checked), effects);
}

/// Checks whether a volume of this host or of another broker is filling up. A lower limit is then an emergency setting.
fn is_short_of_space(state: &State) -> bool {
    let world = &state.world;
    let rows = world.volumes.iter().flat_map(|volumes| &volumes.report.rows);
    let mut others = world.cluster.facts.iter().flat_map(|facts| &facts.volumes);
    rows.filter_map(|row| volumes::text::pressure(state, row)).any(|pressure| pressure.is_tight())
        || world.logs.report().is_some_and(|report| report.pressure.iter().any(Pressure::is_tight))
        || others.any(|volume| volume.used_percent.is_some_and(|used| used >= NEARLY_FULL))
}

/// Switches the plan on screen between a lasting and a temporary change.
pub(super) fn toggle_lasting(state: &mut State) {
    if !state.view.plan_dialog().is_some_and(|dialog| dialog.applied)
        && let Some(checked) = state.shown_change()
        && state.may_last(&checked.plan)
    {
        state.view.dialogs.is_lasting = !state.view.dialogs.is_lasting;
        let text = PlanReview::of_admin(&checked.plan).brief(&state.review_context());
        if let Some(review) = &mut state.view.dialogs.review {
            review.text = text;
        }
    }
}

fn open(state: &mut State, checked: &Arc<CheckedPlan>, refused: Option<String>, effects: &mut Effects) {
    let content = Review::new(&PlanReview::of_admin(&checked.plan), &state.review_context(), checked.command.clone());
    let dialog = PlanDialog::new(checked.plan.hash.clone(), Some(Arc::clone(checked)), refused);
    open::open(state, dialog, content, effects);
}

/// Plans to keep the change whose result is on screen.
pub(super) fn keep(state: &mut State, effects: &mut Effects) {
    if let Some(dialog) = state.view.plan_dialog()
        && state.may_keep(dialog)
        && let Some(request) = dialog.live().and_then(LivePlan::keep_request)
    {
        plan_change(state, request, effects);
    }
}

/// Reports why no plan could be made.
pub(crate) fn on_plan_failed(state: &mut State, cause: &str, effects: &mut Effects) {
    state.world.live_work = None;
    notify(state, effects, Level::Error, cause);
}

/// Returns why a plan cannot be applied even in write mode.
pub(super) fn obstacle(state: &State, checked: &CheckedPlan) -> Option<String> {
    state.session.refusal().or_else(|| operation::admin::busy(state)).or_else(|| checked.refusal.clone())
}

/// Sends the confirmed plan to the brokers. Its dialog stays open if it can show the result.
pub(super) fn apply(state: &mut State, plan: &AdminPlan, effects: &mut Effects) {
    if let Some(dialog) = result_dialog(state, &plan.hash) {
        dialog.applied = true;
    } else {
        state.view.overlays.clear();
        // A demo's hint describes the cluster before the change.
        state.view.hint = None;
    }
    state.world.live_work = Some(LiveWork { what: action_text(plan), since: state.now });
    let is_lasting = state.view.dialogs.is_lasting;
    effects.push(Effect::ApplyChange { hash: plan.hash.clone(), format: plan.format(), is_lasting });
}

/// Reports the result of an applied plan.
pub(crate) fn on_applied(
    state: &mut State,
    hash: &str,
    result: Result<Vec<ResultLine>, String>,
    effects: &mut Effects,
) {
    state.world.live_work = None;
    let texts = |lines: &[ResultLine]| lines.iter().map(|line| line.text().to_owned()).collect::<Vec<_>>();
    let (level, text) = match &result {
        Ok(lines) => (Level::Note, format!("Applied: {}", texts(lines).join("; "))),
        Err(cause) => (Level::Error, cause.clone()),
    };
    effects.push(Effect::Log { target: Target::Audit, level, text: text.clone() });
    let is_combined = state
        .view
        .dialogs
        .checked_plans
        .get(hash)
        .is_some_and(|checked| matches!(checked.plan.change, AdminChange::Combined(_)));
    // The result of several changes does not fit in a notice.
    let needs_dialog = is_combined && state.view.overlays.is_empty() && state.route().run.is_none();
    match result_dialog(state, hash) {
        Some(dialog) => (dialog.outcome, dialog.scroll) = (Some(result), 0),
        None if needs_dialog => {
            let (title, lines) =
                result.map_or_else(|cause| ("Failed", vec![cause]), |lines| ("Applied", texts(&lines)));
            state.view.overlays.push(Overlay::Lines { title: title.to_owned(), lines, scroll: 0 });
        }
        None => state.view.tell(level, text, state.now),
    }
    effects.push(Effect::AskCluster);
    if state.world.retention.is_some() {
        // This also outdates a read that is under way, which may have the old settings.
        state.view.segments.last_read.after_job = Some(state.now);
        segments::reading::read(state, effects);
    }
    // A limit, a move or a quota changes where a volume is heading.
    if state.view.volumes.loads.has_writes() {
        volumes::update::read(state, effects);
    }
    // The verdict on a stopped broker depends on the leaders.
    let checked = state.view.dialogs.checked_plans.get(hash);
    let may_change_leaders = checked.is_some_and(|checked| checked.plan.format() == PlanFormat::Cluster);
    // A move, a limit or a quota changes the next step for a volume.
    let logs = &state.world.logs;
    let is_about_space = logs
        .advice()
        .is_some_and(|advice| matches!(advice.step.change(), Some(ChangeRequest::Live(_) | ChangeRequest::Topics(_))))
        || logs.report().is_some_and(|report| report.pressure.iter().any(Pressure::is_tight));
    if is_about_space || may_change_leaders && state.world.presence() == Some(&Presence::Down) {
        state.world.logs.on_check_started();
        effects.push(Effect::List);
    }
    if state.view.pane == PaneId::Mirror && state.world.mirror.is_some() {
        mirror::update::read(state, effects);
    }
}

/// Takes the changes that are in effect. A change that was restored frees nothing more.
pub(crate) fn on_active_changes(state: &mut State, changes: ActiveChanges) {
    state.world.freeing.retain(|freeing| is_in_effect(freeing, &changes.all));
    state.world.changes = changes;
}

fn is_in_effect(freeing: &Freeing, kept: &[TemporaryChange]) -> bool {
    !freeing.plan.can_be_restored() || kept.iter().any(|kept| kept.plan == *freeing.plan)
}

/// Takes what a change has freed so far, and reports it once the deletion has finished.
pub(crate) fn on_freed(state: &mut State, freeing: Freeing, brokers: Vec<BrokerResult>, effects: &mut Effects) {
    state.view.dialogs.broker_results.insert(freeing.hash.clone(), brokers);
    if !is_in_effect(&freeing, &state.world.changes.all) {
        return;
    }
    if let Some(stays) = &freeing.stays {
        let brokers = state.view.dialogs.results_of(&freeing);
        let freed = brokers.iter().map(admin::freed::line);
        let freed = freed.map(|line| format!("Freed on {line}"));
        let remains = stays.iter().map(|line| format!("Remains: {line}"));
        effects.extend(freed.chain(remains).map(|text| Effect::Log {
            target: Target::Krescue,
            level: Level::Note,
            text,
        }));
        if result_dialog(state, &freeing.hash).is_none() {
            let text = state.freed_summary(&freeing);
            state.view.tell(Level::Note, text, state.now);
        }
    }
    let deleted = |of: &Freeing| of.so_far.brokers.iter().map(|broker| broker.records).sum::<u64>();
    let earlier = state.world.freeing.iter().find(|of| of.hash == freeing.hash);
    let has_deleted_more = deleted(&freeing) > earlier.map_or(0, deleted);
    if freeing.stays.is_some() || has_deleted_more && state.world.retention.is_some() {
        segments::reading::read(state, effects);
    }
    let all = &mut state.world.freeing;
    match all.iter_mut().find(|of| of.hash == freeing.hash) {
        Some(of) => *of = freeing,
        None => all.push(freeing),
    }
}

/// Shows what the newest change has freed.
pub(crate) fn show_freed(state: &mut State, effects: &mut Effects) {
    let Some(freeing) = state.world.freeing.last() else {
        let text = "No change in this session makes Kafka delete segments.";
        return notify(state, effects, Level::Note, text);
    };
    let outcome = Some(Ok(freeing.done.clone()));
    let Some(checked) = state.view.dialogs.checked_plans.get(&freeing.hash).cloned() else {
        return;
    };
    open(state, &checked, None, effects);
    if let Some(dialog) = result_dialog(state, &checked.plan.hash) {
        (dialog.applied, dialog.outcome) = (true, outcome);
    }
}

/// Returns the open dialog of the plan `hash`, if it can show the result.
fn result_dialog<'a>(state: &'a mut State, hash: &str) -> Option<&'a mut PlanDialog> {
    let mut dialogs = state.view.overlays.iter_mut().filter_map(Overlay::as_plan_mut);
    dialogs.find(|dialog| dialog.hash == hash && dialog.live().is_some())
}

/// Returns the number of result lines, if the dialog on top shows a result.
pub(super) fn outcome_len(state: &State) -> Option<usize> {
    let dialog = state.view.plan_dialog()?;
    let done = dialog.outcome.as_ref()?.as_ref().ok()?;
    Some(state.result_lines(dialog, done).len())
}
