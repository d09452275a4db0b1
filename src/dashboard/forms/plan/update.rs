//! Handles the plan dialog: review, write mode, confirmation and apply. A change to the running cluster is *temporary*,
//! to be restored after the emergency, or *lasting*. A recovery's *hand-over* decides how much of it Kafka repeats.
//!
//! After a plan for the running cluster was applied, the dialog follows its effect.

use std::sync::Arc;

use tui_input::InputRequest;

use super::open::{self, ALREADY_APPLIED, ask_brokers, forget, offline_obstacle, plan_change};
use super::state::{ActiveChanges, CheckedChange, EnabledBy, PlanDialog, Review, TemporaryChange, Unfolded};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects, LogLineSource};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::prompt::{self, PromptAnswer};
use crate::dashboard::forms::route::limits;
use crate::dashboard::forms::stack::shift;
use crate::dashboard::forms::{next_step, retention, shell_commands};
use crate::dashboard::kit::Prompt;
use crate::dashboard::operation;
use crate::dashboard::panes::{mirror, records, segments, volumes};
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::update::common::{self, notify};
use crate::plan::volumes::{NEARLY_FULL, Pressure};
use crate::plan::{AdminAction, AdminChange, AdminFolder, AdminPlan, BrokerResult, PlanKind};
use crate::present::admin::freeing::Freeing;
use crate::present::admin::review::action_text;
use crate::present::admin::{self, ResultLine};
use crate::present::confirm::{Confirmation, Phrase};
use crate::present::review::PlanReview;
use crate::route::next_step::NextStep;

/// The throttles that the plan of a balance offers in turn, in bytes per second.
const THROTTLES: [u64; 5] = [200 << 20, 100 << 20, 50 << 20, 10 << 20, 1 << 20];

pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) {
    if state.view.top().is_some_and(Overlay::has_prompt) {
        return on_prompt(state, action, effects);
    }
    let is_applied = state.view.plan_dialog().is_some_and(|dialog| dialog.applied);
    let leads_on = |step: &NextStep| match action {
        Action::Choose('R') => true,
        Action::Enter | Action::Choose('a' | 'w' | 'y') => step.asks_for_version(),
        _ => false,
    };
    if next_step::after_refusal(state, leads_on, effects) {
        return;
    }
    match action {
        Action::Quit => common::quit(state, effects),
        Action::Back | Action::Enter if is_applied => close(state),
        Action::Back => {
            close(state);
            step_back(state);
        }
        Action::Enter | Action::Choose('a' | 'y') => ask(state, effects),
        Action::Choose('w') => {
            if obstacle(state).is_none() {
                enable(state, EnabledBy::Key);
            }
            ask(state, effects);
        }
        Action::Choose('d') => toggle_details(state),
        Action::Choose('c') if !is_applied => {
            let command = state.view.dialogs.review.iter().map(|review| review.command.clone());
            let lines = std::iter::once("# Apply this plan".to_owned()).chain(command);
            shell_commands::open_commands(state, lines.collect(), effects);
        }
        Action::Choose('V' | 'v') => records::update::open_plan(state, effects),
        Action::Choose('K') => keep(state, effects),
        Action::Choose('t') => {
            toggle_limit(state, effects);
            toggle_lasting(state);
            next_throttle(state, effects);
        }
        Action::Choose('A') if state.shown_change().is_none() => next_hand_over(state),
        Action::OpenCommand => common::open_command(state),
        Action::SaveScreen => common::save_screen(state, effects),
        _ => scroll(state, action),
    }
}

fn close(state: &mut State) {
    state.view.overlays.pop();
    forget(state);
}

fn scroll(state: &mut State, action: &Action) {
    let review = state.view.dialogs.review.as_ref();
    let len = outcome_len(state).or(review.map(Review::len));
    if let Some(dialog) = state.view.plan_dialog_mut() {
        shift(&mut dialog.scroll, action, len.unwrap_or(0));
    }
}

fn toggle_details(state: &mut State) {
    let is_offline = state.shown_change().is_none();
    let Some(review) = &mut state.view.dialogs.review else {
        return;
    };
    let (unfolded, scroll) = match review.unfolded {
        Unfolded::Nothing if is_offline => (Unfolded::DetailsOnly, review.text.notes.len() + 1),
        Unfolded::Nothing => (Unfolded::Details, review.summary_len() + 1),
        Unfolded::Details | Unfolded::DetailsOnly => (Unfolded::Nothing, 0),
    };
    review.unfolded = unfolded;
    if let Some(dialog) = state.view.plan_dialog_mut() {
        dialog.scroll = scroll;
    }
}

/// Switches whether the retention limits of a cleanup are also set on the topic once the broker has started.
fn toggle_limit(state: &mut State, effects: &mut Effects) {
    if state.shown_change().is_none()
        && limits::of_plan(state).is_some()
        && let Some(wanted) = &mut state.view.route.wanted
    {
        wanted.is_sent = !wanted.is_sent;
        open::open_offline(state, effects);
    }
}

fn next_hand_over(state: &mut State) {
    let (Some(Overlay::Plan(_)), Some(shown)) = (state.view.top(), &state.world.plan) else {
        return;
    };
    let next = shown.next_hand_over();
    state.follow_with(Action::SetHandOver(next));
}

fn enable(state: &mut State, by: EnabledBy) {
    let was_enabled = state.session.is_armed();
    if state.session.arm(state.now).is_ok()
        && !was_enabled
        && let Some(review) = &mut state.view.dialogs.review
    {
        review.write_mode = Some(by);
    }
}

pub(crate) fn enable_by_command(state: &mut State, effects: &mut Effects) {
    enable(state, EnabledBy::Command);
    let review = state.view.dialogs.review.as_ref();
    let is_lifted = review.is_some_and(|review| review.needs_write_mode);
    if let Some(dialog) = state.view.plan_dialog_mut() {
        dialog.refused.take_if(|_| is_lifted);
        return;
    }
    let text = "Changes are enabled until the next plan is applied.";
    notify(state, effects, NoticeLevel::Warn, text);
}

/// Opens the confirmation, or shows why the plan cannot be applied.
fn ask(state: &mut State, effects: &mut Effects) {
    let refusal = check(state);
    let Some(review) = &mut state.view.dialogs.review else {
        return;
    };
    let prompt = Prompt::new(review.confirmation.shown.clone(), state.now);
    if refusal.is_none() {
        // The effect is in view while the plan is confirmed.
        review.unfolded = Unfolded::Nothing;
    }
    if let Some(dialog) = state.view.plan_dialog_mut() {
        if refusal.is_none() {
            (dialog.prompt, dialog.scroll) = (Some(prompt), 0);
        }
        dialog.refused = refusal;
        effects.push(Effect::DrainInput);
    }
}

/// Returns why the plan cannot be applied now, and notes in the review whether write mode would lift that.
fn check(state: &mut State) -> Option<String> {
    let obstacle = obstacle(state);
    if obstacle.is_none() && state.session.is_armed() {
        return None;
    }
    if let Some(review) = &mut state.view.dialogs.review {
        review.needs_write_mode = obstacle.is_none();
    }
    Some(obstacle.unwrap_or_else(|| "This session is read-only. Press w to enable changes.".to_owned()))
}

/// Returns why the plan in the dialog cannot be applied even in write mode.
fn obstacle(state: &State) -> Option<String> {
    match (state.view.top(), &state.world.plan) {
        (Some(Overlay::Plan(dialog)), _) if dialog.applied => Some(ALREADY_APPLIED.to_owned()),
        _ if let Some(checked) = state.shown_change() => admin_obstacle(state, &checked),
        (Some(Overlay::Plan(dialog)), Some(shown)) if shown.hash == dialog.hash => offline_obstacle(state, shown),
        _ => Some("A newer plan replaced this one. Type :plan to review it.".to_owned()),
    }
}

fn on_prompt(state: &mut State, action: &Action, effects: &mut Effects) {
    match action {
        Action::MoveBy(_) => return scroll(state, action),
        Action::Choose('d') => return toggle_details(state),
        _ => {}
    }
    let view = &mut state.view;
    let dialog = view.overlays.last_mut().and_then(Overlay::as_plan_mut);
    let (Some(dialog), Some(review)) = (dialog, &mut view.dialogs.review) else {
        return;
    };
    let Some(prompt) = &mut dialog.prompt else {
        return;
    };
    if prompt.is_deaf(state.now) && *action != Action::Back {
        return;
    }
    match answer(prompt, &review.confirmation, action) {
        PromptAnswer::Typing => {}
        PromptAnswer::No => {
            dialog.prompt = None;
            if review.write_mode.take_if(|by| *by == EnabledBy::Key).is_some() {
                state.session.disarm();
            }
        }
        PromptAnswer::Yes => {
            dialog.prompt = None;
            apply(state, effects);
        }
    }
}

/// Takes a key of the confirmation. The default is No, and Esc is always No.
fn answer(prompt: &mut Prompt, confirmation: &Confirmation, action: &Action) -> PromptAnswer {
    let typed = prompt.input.value().to_owned();
    match (&prompt.phrase, action) {
        (Phrase::Yes, Action::Edit(InputRequest::InsertChar('y' | 'Y'))) if typed.is_empty() => PromptAnswer::Yes,
        (Phrase::Yes, Action::Edit(request @ InputRequest::InsertChar(letter)))
            if confirmation.begins_with(&format!("{typed}{letter}")) =>
        {
            prompt.input.handle(*request);
            PromptAnswer::Typing
        }
        (_, Action::Enter) if confirmation.accepts(&typed) => PromptAnswer::Yes,
        (_, Action::Back | Action::Quit) | (Phrase::Yes, Action::Edit(InputRequest::InsertChar(_)) | Action::Enter) => {
            PromptAnswer::No
        }
        _ => prompt::edit(prompt, action),
    }
}

/// Applies the confirmed plan and ends write mode.
fn apply(state: &mut State, effects: &mut Effects) {
    // The broker may have started while the phrase was typed.
    if let Some(why) = check(state) {
        if let Some(dialog) = state.view.plan_dialog_mut() {
            dialog.refused = Some(why);
        }
        return;
    }
    state.session.disarm();
    state.view.dialogs.origin = None;
    state.view.volumes.on_plan_applied();
    state.view.segments.on_plan_applied();
    records::update::close(state, effects);
    if let Some(checked) = state.shown_change() {
        return apply_admin(state, &checked.plan, effects);
    }
    limits::on_confirmed(state, effects);
    let Some(shown) = &mut state.world.plan else {
        return;
    };
    shown.applied = true;
    let view = &mut state.view;
    view.overlays.clear();
    view.detail = None;
    view.dialogs.chosen_plan = None;
    view.pane = match (view.pane, shown.plan.act) {
        (PaneId::Overview, _) | (PaneId::Segments, PlanKind::CleanUp) => view.pane,
        (_, PlanKind::CleanUp | PlanKind::Move) => {
            view.cluster_volumes = None;
            PaneId::Volumes
        }
        _ => PaneId::Recovery,
    };
    let plan = shown.hash.clone();
    effects.push(Effect::Apply { plan });
}

/// Returns to the form that led to the dialog that was just closed.
pub(crate) fn step_back(state: &mut State) {
    if state.view.overlays.is_empty() {
        match state.view.dialogs.origin.take() {
            Some(Overlay::WhatIf) => retention::update::reopen_form(state),
            form => state.view.overlays.extend(form),
        }
    }
}

/// Plans the balance on screen again, with the next lower throttle. After the lowest comes none.
fn next_throttle(state: &mut State, effects: &mut Effects) {
    if let Some(dialog) = state.view.plan_dialog()
        && let Some(AdminChange { act: AdminAction::Balance(planned), .. }) = dialog.single_change()
        && !dialog.applied
        && state.world.admin_work.is_none()
    {
        let is_lower = |rate: &u64| planned.throttle.is_none_or(|throttle| *rate < throttle);
        let request = Effect::PlanBalance { broker: planned.broker, throttle: THROTTLES.into_iter().find(is_lower) };
        // The dialog stays until the new plan replaces it, so that the next key does not reach the pane.
        let overlays = std::mem::take(&mut state.view.overlays);
        ask_brokers(state, request, effects);
        state.view.overlays = overlays;
    }
}

/// Shows a new plan for the running cluster. It is preset as lasting if it was advised as such, or if it comes from the
/// retention form while no volume is short of space.
pub(crate) fn show_admin_plan(state: &mut State, checked: &Arc<CheckedChange>, effects: &mut Effects) {
    state.world.admin_work = None;
    let plan = &checked.plan;
    state.view.dialogs.checked_plans.insert(plan.hash.clone(), Arc::clone(checked));
    let is_lasting_fix = state.view.dialogs.lasting_request.take().is_some_and(|request| request.is_met_by(plan));
    let is_calm_change = matches!(state.view.dialogs.origin, Some(Overlay::WhatIf))
        && !plan.parts().iter().any(AdminChange::purges)
        && !is_short_of_space(state);
    state.view.dialogs.is_lasting = (is_lasting_fix || is_calm_change) && state.may_last(plan);
    open_admin(state, checked, admin_obstacle(state, checked), effects);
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
fn toggle_lasting(state: &mut State) {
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

fn open_admin(state: &mut State, checked: &Arc<CheckedChange>, refused: Option<String>, effects: &mut Effects) {
    let content = Review::new(&PlanReview::of_admin(&checked.plan), &state.review_context(), checked.command.clone());
    let dialog = PlanDialog::new(checked.plan.hash.clone(), Some(Arc::clone(checked)), refused);
    open::open(state, dialog, content, effects);
}

/// Plans to keep the change whose result is on screen.
fn keep(state: &mut State, effects: &mut Effects) {
    if let Some(dialog) = state.view.plan_dialog()
        && state.may_keep(dialog)
        && let Some(request) = dialog.single_change().and_then(AdminChange::keep_request)
    {
        plan_change(state, request, effects);
    }
}

/// Reports why no plan for the running cluster could be made.
pub(crate) fn on_plan_failed(state: &mut State, cause: &str, effects: &mut Effects) {
    state.world.admin_work = None;
    notify(state, effects, NoticeLevel::Error, cause);
}

/// Returns why a plan for the running cluster cannot be applied even in write mode.
fn admin_obstacle(state: &State, checked: &CheckedChange) -> Option<String> {
    state.session.refusal().or_else(|| operation::admin::busy(state)).or_else(|| checked.refusal.clone())
}

/// Sends the confirmed plan to the brokers. Its dialog stays open if it can show the result.
fn apply_admin(state: &mut State, plan: &AdminPlan, effects: &mut Effects) {
    if let Some(dialog) = result_dialog(state, &plan.hash) {
        dialog.applied = true;
    } else {
        state.view.overlays.clear();
        // A demo's hint describes the cluster before the change.
        state.view.hint = None;
    }
    state.world.admin_work = Some(action_text(plan));
    let is_lasting = state.view.dialogs.is_lasting;
    effects.push(Effect::ApplyChange { hash: plan.hash.clone(), folder: AdminFolder::of_plan(plan), is_lasting });
}

/// Reports the result of a plan that was applied to the running cluster.
pub(crate) fn on_applied(
    state: &mut State,
    hash: &str,
    result: Result<Vec<ResultLine>, String>,
    effects: &mut Effects,
) {
    state.world.admin_work = None;
    let texts = |lines: &[ResultLine]| lines.iter().map(|line| line.text().to_owned()).collect::<Vec<_>>();
    let (level, text) = match &result {
        Ok(lines) => (NoticeLevel::Note, format!("Applied: {}", texts(lines).join("; "))),
        Err(cause) => (NoticeLevel::Error, cause.clone()),
    };
    effects.push(Effect::Log { target: LogLineSource::Audit, level, text: text.clone() });
    let is_combined = state.view.dialogs.checked_plans.get(hash).is_some_and(|checked| checked.plan.is_combined());
    // The result of several changes does not fit in a notice.
    let needs_dialog = is_combined && state.view.overlays.is_empty() && state.view.route.run.is_none();
    match result_dialog(state, hash) {
        Some(dialog) => (dialog.outcome, dialog.scroll) = (Some(result), 0),
        None if needs_dialog => {
            let (title, lines) =
                result.map_or_else(|cause| ("Failed", vec![cause]), |lines| ("Applied", texts(&lines)));
            state.view.overlays.push(Overlay::lines(title, lines));
        }
        None => state.view.tell(level, text, state.now),
    }
    effects.push(Effect::AskCluster);
    if state.world.retention.is_some() {
        // A read that is under way may have the old settings, so mark it as outdated.
        state.view.segments.last_read.after_job = Some(state.now);
        segments::update::read(state, effects);
    }
    // A limit, a move or a quota changes where a volume is heading.
    if state.view.volumes.loads.has_writes() {
        volumes::update::read(state, effects);
    }
    // The verdict on a stopped broker depends on the leaders.
    let checked = state.view.dialogs.checked_plans.get(hash);
    let may_change_leaders = checked.is_some_and(|checked| checked.plan.single_change().is_none());
    // A move, a limit or a quota changes the next step for a volume.
    let logs = &state.world.logs;
    let is_about_space =
        logs.advice().is_some_and(|advice| advice.step.change().is_some_and(|request| !request.is_task()))
            || logs.report().is_some_and(|report| report.pressure.iter().any(Pressure::is_tight));
    if is_about_space || may_change_leaders && state.world.is_broker_down() {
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
        let freed = brokers.iter().map(admin::freeing::broker_line);
        let freed = freed.map(|line| format!("Freed on {line}"));
        let remains = stays.iter().map(|line| format!("Remains: {line}"));
        effects.extend(freed.chain(remains).map(|text| Effect::log(NoticeLevel::Note, text)));
        if result_dialog(state, &freeing.hash).is_none() {
            let text = state.freed_summary(&freeing);
            state.view.tell(NoticeLevel::Note, text, state.now);
        }
    }
    let deleted = |of: &Freeing| of.so_far.brokers.iter().map(|broker| broker.records).sum::<u64>();
    let earlier = state.world.freeing.iter().find(|of| of.hash == freeing.hash);
    let has_deleted_more = deleted(&freeing) > earlier.map_or(0, deleted);
    if freeing.stays.is_some() || has_deleted_more && state.world.retention.is_some() {
        segments::update::read(state, effects);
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
        return notify(state, effects, NoticeLevel::Note, text);
    };
    let outcome = Some(Ok(freeing.done.clone()));
    let Some(checked) = state.view.dialogs.checked_plans.get(&freeing.hash).cloned() else {
        return;
    };
    open_admin(state, &checked, None, effects);
    if let Some(dialog) = result_dialog(state, &checked.plan.hash) {
        (dialog.applied, dialog.outcome) = (true, outcome);
    }
}

/// Returns the open dialog of the plan `hash`, if it can show the result.
fn result_dialog<'a>(state: &'a mut State, hash: &str) -> Option<&'a mut PlanDialog> {
    let mut dialogs = state.view.overlays.iter_mut().filter_map(Overlay::as_plan_mut);
    dialogs.find(|dialog| dialog.hash == hash && dialog.single_change().is_some())
}

/// Returns the number of result lines, if the dialog on top shows a result.
fn outcome_len(state: &State) -> Option<usize> {
    let dialog = state.view.plan_dialog()?;
    let done = dialog.outcome.as_ref()?.as_ref().ok()?;
    Some(state.result_lines(dialog, done).len())
}
