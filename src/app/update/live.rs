//! Plans for the running cluster: requests them, shows them, applies them and follows their effect.

use std::sync::Arc;

use crate::app::action::PaneId;
use crate::app::effect::{Effect, Target};
use crate::app::event::Level;
use crate::app::plan_text::{self, PlanText};
use crate::app::state::advice::Offer;
use crate::app::state::forms::review::{Review, Unfolded};
use crate::app::state::{LiveDialog, LiveWork, Overlay, State, TemporaryChange};
use crate::app::{AppEffect, Effects, live_actions, volume_pane};
use crate::plan::volumes::{NEARLY_FULL, Pressure};
use crate::plan::{LiveAction, LivePlan};
use crate::present::admin;
use crate::present::admin::freeing::Freeing;
use crate::present::confirm::Confirmation;
use crate::present::facts::Presence;

use super::acts::review;
use super::{leaders, mirror, notify, segments};

/// The throttles that the plan of a balance offers in turn, in bytes per second.
const THROTTLES: [u64; 5] = [200 << 20, 100 << 20, 50 << 20, 10 << 20, 1 << 20];

/// Requests a plan with the effect that makes it.
pub(super) fn plan(state: &mut State, make: impl Into<AppEffect>, effects: &mut Effects) {
    state.view.overlays.clear();
    state.world.live_work = Some(LiveWork { what: "preparing a plan".to_owned(), since: state.now });
    let text = "Asking the brokers for the effect of the change…";
    state.view.tell(Level::Note, text, state.now);
    effects.push(make);
}

/// Plans the balance on screen again, with the next lower throttle. After the lowest comes none.
pub(super) fn next_throttle(state: &mut State, effects: &mut Effects) {
    if let Some(Overlay::Live(dialog)) = state.view.top()
        && let LiveAction::Balance(planned) = &dialog.plan.act
        && !dialog.applied
        && state.world.live_work.is_none()
    {
        let is_lower = |rate: &u64| planned.throttle.is_none_or(|it| *rate < it);
        let request = AppEffect::PlanBalance { broker: planned.broker, throttle: THROTTLES.into_iter().find(is_lower) };
        // The dialog stays until the new plan replaces it, so that the next key does not reach the pane.
        let overlays = std::mem::take(&mut state.view.overlays);
        plan(state, request, effects);
        state.view.overlays = overlays;
    }
}

/// Shows a plan. `command` does the same with Kafka's own tools.
pub(super) fn show(state: &mut State, plan: Arc<LivePlan>, hash: String, command: String, effects: &mut Effects) {
    state.world.live_work = None;
    state.view.dialogs.is_lasting = matches!(state.view.dialogs.origin, Some(Overlay::WhatIf))
        && state.may_last(&plan)
        && !plan.purges()
        && !is_short_of_space(state);
    let mut dialog = dialog(plan, hash);
    dialog.refused = obstacle(state, &dialog);
    open(state, dialog, command, effects);
}

/// Checks whether a volume of this host or of another broker is filling up. A lower limit is then an emergency setting.
fn is_short_of_space(state: &State) -> bool {
    let world = &state.world;
    let rows = world.volumes.iter().flat_map(|it| &it.report.rows);
    let mut others = world.cluster.facts.iter().flat_map(|it| &it.volumes);
    rows.filter_map(|row| volume_pane::pressure(state, row)).any(|it| it.is_tight())
        || world.logs.report().is_some_and(|it| it.pressure.iter().any(Pressure::is_tight))
        || others.any(|it| it.used_percent.is_some_and(|used| used >= NEARLY_FULL))
}

/// Switches the plan on screen between a lasting and a temporary change.
pub(super) fn toggle_lasting(state: &mut State) {
    if let Some(Overlay::Live(dialog)) = state.view.overlays.last()
        && !dialog.applied
        && state.may_last(&dialog.plan)
    {
        let dialogs = &mut state.view.dialogs;
        dialogs.is_lasting = !dialogs.is_lasting;
        let loss = dialogs.admin_loss(&dialog.hash, &dialog.plan);
        if let Some(review) = &mut dialogs.review {
            review.text = PlanText::of_live(&dialog.plan, &loss, dialogs.is_lasting);
        }
    }
}

fn dialog(plan: Arc<LivePlan>, hash: String) -> LiveDialog {
    LiveDialog {
        lines: admin::plan_lines(&hash, &plan).into(),
        hash,
        plan,
        scroll: 0,
        prompt: None,
        refused: None,
        applied: false,
        outcome: None,
    }
}

fn open(state: &mut State, dialog: LiveDialog, command: String, effects: &mut Effects) {
    let loss = state.view.dialogs.admin_loss(&dialog.hash, &dialog.plan);
    let content = Review {
        text: PlanText::of_live(&dialog.plan, &loss, state.view.dialogs.is_lasting),
        details: plan_text::live::details(&dialog.plan, &loss, &dialog.hash).into(),
        command,
        confirmation: Confirmation::of_live(&dialog.plan, &loss, &state.setup.host),
        is_recovery: false,
        unfolded: Unfolded::Nothing,
        write_mode: None,
        blocked_by: None,
    };
    review::open(state, Overlay::Live(dialog), content, effects);
}

/// Plans to keep the change whose result is on screen.
pub(super) fn keep(state: &mut State, effects: &mut Effects) {
    if let Some(Overlay::Live(dialog)) = state.view.top()
        && state.may_keep(dialog)
        && let Some(request) = dialog.plan.keep_request()
    {
        leaders::plan(state, request, effects);
    }
}

/// Reports why no plan could be made.
pub(super) fn on_plan_failed(state: &mut State, cause: &str, effects: &mut Effects) {
    state.world.live_work = None;
    notify(state, effects, Level::Error, cause);
}

/// Returns why a plan cannot be applied even in write mode.
pub(super) fn obstacle(state: &State, dialog: &LiveDialog) -> Option<String> {
    if dialog.applied {
        return Some("This plan was already applied.".to_owned());
    }
    state
        .session
        .refusal()
        .or_else(|| live_actions::busy(state))
        .or_else(|| state.view.dialogs.admin_checks.get(&dialog.hash)?.refusal.clone())
}

/// Sends the confirmed plan to the brokers.
pub(super) fn apply(state: &mut State, effects: &mut Effects) {
    let Some(Overlay::Live(dialog)) = state.view.top_mut() else {
        return;
    };
    dialog.applied = true;
    state.world.live_work = Some(LiveWork { what: dialog.plan.description(), since: state.now });
    let hash = dialog.hash.clone();
    if state.view.dialogs.is_lasting {
        effects.push(AppEffect::ApplyLasting(hash));
    } else {
        effects.push(Effect::ApplyLive { hash });
    }
}

/// Reports the result of an applied plan.
pub(super) fn on_applied(state: &mut State, hash: &str, result: Result<Vec<String>, String>, effects: &mut Effects) {
    state.world.live_work = None;
    let (level, text) = match &result {
        Ok(lines) => (Level::Note, format!("Applied: {}", lines.join("; "))),
        Err(cause) => (Level::Error, cause.clone()),
    };
    effects.push(Effect::Log { target: Target::Audit, level, text: text.clone() });
    match open_dialog(state, hash) {
        Some(dialog) => (dialog.outcome, dialog.scroll) = (Some(result), 0),
        None => state.view.tell(level, text, state.now),
    }
    effects.push(Effect::AskCluster);
    if state.world.retention.is_some() {
        // This also outdates a read that is under way, which may have the old settings.
        state.view.segments.last_read.after_job = Some(state.now);
        segments::read(state, effects);
    }
    // A limit or the end of a quota can end an alarm that rests on the last walk.
    if state.view.volumes.loads.needs_walk {
        super::volumes::read(state, effects);
    }
    // The verdict on a stopped broker depends on the leaders.
    let is_election = (state.view.dialogs.cluster_plan.as_ref()).is_some_and(|it| it.hash == hash);
    // A move, a limit or a quota changes the next step for a volume.
    let logs = &state.world.logs;
    let is_about_space = logs.advice().is_some_and(|it| matches!(it.offer, Some(Offer::Admin { .. })))
        || logs.report().is_some_and(|it| it.pressure.iter().any(Pressure::is_tight));
    if is_about_space || is_election && state.world.presence() == Some(&Presence::Down) {
        state.world.logs.on_check_started();
        effects.push(Effect::List);
    }
    if state.view.pane == PaneId::Mirror && state.world.mirror.is_some() {
        mirror::read(state, effects);
    }
}

/// Takes the temporary changes that are in effect. A change that was restored frees nothing more.
pub(super) fn on_temporary_changes(state: &mut State, kept: Vec<TemporaryChange>) {
    let freeing = &mut state.world.freeing;
    freeing.retain(|freeing| is_in_effect(&freeing.plan, &kept));
    state.world.in_force = kept;
}

fn is_in_effect(plan: &LivePlan, kept: &[TemporaryChange]) -> bool {
    !plan.can_be_restored() || kept.iter().any(|kept| kept.plan == *plan)
}

/// Takes what a change has freed so far, and reports it once the deletion has finished.
pub(super) fn on_freed(state: &mut State, freeing: Freeing, effects: &mut Effects) {
    if !is_in_effect(&freeing.plan, &state.world.in_force) {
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
        if open_dialog(state, &freeing.hash).is_none() {
            let text = state.freed_summary(&freeing);
            state.view.tell(Level::Note, text, state.now);
        }
    }
    let deleted = |of: &Freeing| of.so_far.brokers.iter().map(|it| it.records).sum::<u64>();
    let earlier = state.world.freeing.iter().find(|of| of.hash == freeing.hash);
    let has_deleted_more = deleted(&freeing) > earlier.map_or(0, deleted);
    if freeing.stays.is_some() || has_deleted_more && state.world.retention.is_some() {
        segments::read(state, effects);
    }
    let all = &mut state.world.freeing;
    match all.iter_mut().find(|of| of.hash == freeing.hash) {
        Some(of) => *of = freeing,
        None => all.push(freeing),
    }
}

/// Shows what the newest change has freed.
pub(super) fn show_freed(state: &mut State, effects: &mut Effects) {
    let Some(freeing) = state.world.freeing.last() else {
        let text = "No change in this session makes Kafka delete segments.";
        return notify(state, effects, Level::Note, text);
    };
    let dialog = LiveDialog {
        applied: true,
        outcome: Some(Ok(freeing.done.clone())),
        ..dialog(Arc::clone(&freeing.plan), freeing.hash.clone())
    };
    open(state, dialog, String::new(), effects);
}

fn open_dialog<'a>(state: &'a mut State, hash: &str) -> Option<&'a mut LiveDialog> {
    let mut overlays = state.view.overlays.iter_mut();
    overlays.find_map(|overlay| match overlay {
        Overlay::Live(dialog) if dialog.hash == hash => Some(dialog),
        _ => None,
    })
}

/// Returns the number of result lines, if the dialog on top shows a result.
pub(super) fn outcome_len(state: &State) -> Option<usize> {
    let Overlay::Live(dialog) = state.view.top()? else {
        return None;
    };
    let done = dialog.outcome.as_ref()?.as_ref().ok()?;
    Some(state.result_lines(dialog, done).len())
}
