//! Handles the plan dialog: review, write mode, confirmation and apply. A change to the running cluster is *temporary*,
//! to be restored after the emergency, or *lasting*. A recovery's *hand-over* decides how much of it Kafka repeats.
//!
//! A *single change* is a plan with one change to a topic, a quota or a log dir. Its dialog stays open for the result.

use std::sync::Arc;

use tui_input::InputRequest;

use super::open::{self, ALREADY_APPLIED, drop_review, offline_obstacle, plan_change, start_admin_planning};
use super::state::{
    ActiveChanges, CheckedAdminPlan, DetailsFold, PlanDialog, PlanDialogContent, RestorableChange, WriteEnabledBy,
};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects, LogLineSource};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::prompt::{self, PromptAnswer};
use crate::dashboard::forms::route::limits;
use crate::dashboard::forms::stack::move_cursor;
use crate::dashboard::forms::{next_step, retention, shell_commands};
use crate::dashboard::kit::ConfirmPrompt;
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

/// Handles a key of the plan dialog. Enter or `w` opens the confirmation, which then takes the keys.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) {
    if state.view.top_overlay().is_some_and(Overlay::has_prompt) {
        return on_prompt_action(state, action, effects);
    }
    let is_applied = state.view.plan_dialog().is_some_and(|dialog| dialog.is_sent);
    // `R` opens the step that resolves a refusal. If that step asks for the Kafka version, so do the keys that apply.
    let opens_step = |step: &NextStep| match action {
        Action::Letter('R') => true,
        Action::Enter | Action::Letter('a' | 'w' | 'y') => step.asks_for_version(),
        _ => false,
    };
    if next_step::try_open_after_refusal(state, opens_step, effects) {
        return;
    }
    match action {
        Action::Quit => common::quit_or_confirm(state, effects),
        Action::Back | Action::Enter if is_applied => close(state),
        Action::Back => {
            close(state);
            return_to_origin_form(state);
        }
        Action::Enter | Action::Letter('a' | 'y') => open_prompt(state, effects),
        Action::Letter('w') => {
            if obstacle(state).is_none() {
                enable_write_mode(state, WriteEnabledBy::Key);
            }
            open_prompt(state, effects);
        }
        Action::Letter('d') => toggle_details(state),
        Action::Letter('c') if !is_applied => {
            let command = state.view.dialogs.review.iter().map(|review| review.command.clone());
            let lines = std::iter::once("# Apply this plan".to_owned()).chain(command);
            shell_commands::open_commands(state, lines.collect(), effects);
        }
        Action::Letter('V' | 'v') => records::update::open_plan_loss(state, effects),
        Action::Letter('K') => keep_change(state, effects),
        // At most one of these applies to a plan.
        Action::Letter('t') => {
            toggle_limit_after_start(state, effects);
            toggle_lasting(state);
            cycle_throttle(state, effects);
        }
        Action::Letter('A') if state.admin_plan_on_screen().is_none() => cycle_hand_over(state),
        Action::OpenCommandLine => common::open_command(state),
        Action::SaveScreen => common::save_screen(state, effects),
        _ => scroll(state, action),
    }
}

fn close(state: &mut State) {
    state.view.overlays.pop();
    drop_review(state);
}

fn scroll(state: &mut State, action: &Action) {
    let review = state.view.dialogs.review.as_ref();
    let len = outcome_len(state).or(review.map(PlanDialogContent::scroll_len));
    if let Some(dialog) = state.view.plan_dialog_mut() {
        move_cursor(&mut dialog.scroll, action, len.unwrap_or(0));
    }
}

/// Folds the details, or unfolds them and scrolls to their heading, which follows the summary and a blank line. The
/// details of an offline plan begin with its effect in full, so they replace the effect.
fn toggle_details(state: &mut State) {
    let is_offline = state.admin_plan_on_screen().is_none();
    let Some(review) = &mut state.view.dialogs.review else { return };
    let (unfolded, scroll) = match review.details_fold {
        DetailsFold::Folded if is_offline => (DetailsFold::InsteadOfEffect, review.brief.notes.len() + 1),
        DetailsFold::Folded => (DetailsFold::BelowEffect, review.summary_len() + 1),
        DetailsFold::BelowEffect | DetailsFold::InsteadOfEffect => (DetailsFold::Folded, 0),
    };
    review.details_fold = unfolded;
    if let Some(dialog) = state.view.plan_dialog_mut() {
        dialog.scroll = scroll;
    }
}

/// Switches whether the retention limits of a cleanup are also set on the topic once the broker has started.
fn toggle_limit_after_start(state: &mut State, effects: &mut Effects) {
    if state.admin_plan_on_screen().is_none()
        && limits::typed_for_plan(state).is_some()
        && let Some(typed) = &mut state.view.route.typed_limits
    {
        typed.is_set_after_start = !typed.is_set_after_start;
        open::show_offline_plan(state, effects);
    }
}

fn cycle_hand_over(state: &mut State) {
    let (Some(Overlay::Plan(_)), Some(shown)) = (state.view.top_overlay(), &state.world.plan) else { return };
    let next = shown.next_hand_over();
    state.queue_action(Action::SetHandOver(next));
}

fn enable_write_mode(state: &mut State, by: WriteEnabledBy) {
    let was_enabled = state.session.is_write_enabled();
    if state.session.enable_writes(state.now).is_ok()
        && !was_enabled
        && let Some(review) = &mut state.view.dialogs.review
    {
        review.write_enabled_by = Some(by);
    }
}

/// Handles `:write`. In a plan dialog, it also removes the note that the session is read-only.
pub(crate) fn on_write_command(state: &mut State, effects: &mut Effects) {
    enable_write_mode(state, WriteEnabledBy::Command);
    let review = state.view.dialogs.review.as_ref();
    let lacked_only_write_mode = review.is_some_and(|review| review.lacks_only_write_mode);
    if let Some(dialog) = state.view.plan_dialog_mut() {
        dialog.refusal.take_if(|_| lacked_only_write_mode);
        return;
    }
    notify(state, effects, NoticeLevel::Warn, "Changes are enabled until the next plan is applied.");
}

/// Opens the confirmation, or shows why the plan cannot be applied.
fn open_prompt(state: &mut State, effects: &mut Effects) {
    let refusal = find_refusal(state);
    let Some(review) = &mut state.view.dialogs.review else { return };
    let prompt = ConfirmPrompt::new(review.confirmation.phrase.clone(), state.now);
    if refusal.is_none() {
        // The effect is in view while the plan is confirmed.
        review.details_fold = DetailsFold::Folded;
    }
    if let Some(dialog) = state.view.plan_dialog_mut() {
        if refusal.is_none() {
            dialog.prompt = Some(prompt);
            dialog.scroll = 0;
        }
        dialog.refusal = refusal;
        effects.push(Effect::DiscardTypeAhead);
    }
}

/// Returns why the plan cannot be applied now, and notes in the review whether write mode would lift that.
fn find_refusal(state: &mut State) -> Option<String> {
    let obstacle = obstacle(state);
    if obstacle.is_none() && state.session.is_write_enabled() {
        return None;
    }
    if let Some(review) = &mut state.view.dialogs.review {
        review.lacks_only_write_mode = obstacle.is_none();
    }
    Some(obstacle.unwrap_or_else(|| "This session is read-only. Press w to enable changes.".to_owned()))
}

/// Returns why the plan in the dialog cannot be applied even in write mode.
fn obstacle(state: &State) -> Option<String> {
    match (state.view.top_overlay(), &state.world.plan) {
        (Some(Overlay::Plan(dialog)), _) if dialog.is_sent => Some(ALREADY_APPLIED.to_owned()),
        _ if let Some(checked) = state.admin_plan_on_screen() => admin_obstacle(state, &checked),
        (Some(Overlay::Plan(dialog)), Some(shown)) if shown.hash == dialog.hash => offline_obstacle(state, shown),
        _ => Some("A newer plan replaced this one. Type :plan to review it.".to_owned()),
    }
}

fn on_prompt_action(state: &mut State, action: &Action, effects: &mut Effects) {
    match action {
        Action::MoveBy(_) => return scroll(state, action),
        Action::Letter('d') => return toggle_details(state),
        _ => {}
    }
    let view = &mut state.view;
    let dialog = view.overlays.last_mut().and_then(Overlay::as_plan_mut);
    let (Some(dialog), Some(review)) = (dialog, &mut view.dialogs.review) else { return };
    let Some(prompt) = &mut dialog.prompt else { return };
    if prompt.ignores_key_at(state.now) && *action != Action::Back {
        return;
    }
    match prompt_answer(prompt, &review.confirmation, action) {
        PromptAnswer::Typing => {}
        PromptAnswer::No => {
            dialog.prompt = None;
            if review.write_enabled_by.take_if(|by| *by == WriteEnabledBy::Key).is_some() {
                state.session.disable_writes();
            }
        }
        PromptAnswer::Yes => {
            dialog.prompt = None;
            apply(state, effects);
        }
    }
}

/// Handles a key of the confirmation. The default is No, and Esc is always No. Where `y` is enough, the longer phrase
/// that an earlier release asked for is accepted too.
fn prompt_answer(prompt: &mut ConfirmPrompt, confirmation: &Confirmation, action: &Action) -> PromptAnswer {
    let typed = prompt.input.value().to_owned();
    match (&prompt.phrase, action) {
        (Phrase::Yes, Action::Edit(InputRequest::InsertChar('y' | 'Y'))) if typed.is_empty() => PromptAnswer::Yes,
        (Phrase::Yes, Action::Edit(request @ InputRequest::InsertChar(letter)))
            if confirmation.begins_alternative(&format!("{typed}{letter}")) =>
        {
            prompt.input.handle(*request);
            PromptAnswer::Typing
        }
        (_, Action::Enter) if confirmation.accepts(&typed) => PromptAnswer::Yes,
        (_, Action::Back | Action::Quit) | (Phrase::Yes, Action::Edit(InputRequest::InsertChar(_)) | Action::Enter) => {
            PromptAnswer::No
        }
        _ => prompt::edit_phrase(prompt, action),
    }
}

/// Applies the confirmed plan and ends write mode.
fn apply(state: &mut State, effects: &mut Effects) {
    // The broker may have started while the phrase was typed.
    if let Some(why) = find_refusal(state) {
        if let Some(dialog) = state.view.plan_dialog_mut() {
            dialog.refusal = Some(why);
        }
        return;
    }
    state.session.disable_writes();
    state.view.dialogs.origin_form = None;
    state.view.volumes.on_plan_applied();
    state.view.segments.on_plan_applied();
    records::update::close(state, effects);
    if let Some(checked) = state.admin_plan_on_screen() {
        return apply_admin(state, &checked.plan, effects);
    }
    limits::on_cleanup_confirmed(state, effects);
    let Some(shown) = &mut state.world.plan else { return };
    shown.is_applied = true;
    let view = &mut state.view;
    view.overlays.clear();
    view.partition_detail = None;
    view.dialogs.form_plan = None;
    // Show the pane in which the progress of the job is visible.
    view.pane = match (view.pane, shown.plan.act) {
        (PaneId::Overview, _) | (PaneId::Segments, PlanKind::CleanUp) => view.pane,
        (_, PlanKind::CleanUp | PlanKind::Move) => {
            view.cluster_volumes = None;
            PaneId::Volumes
        }
        _ => PaneId::Recovery,
    };
    effects.push(Effect::Apply { plan_hash: shown.hash.clone() });
}

pub(crate) fn return_to_origin_form(state: &mut State) {
    if state.view.overlays.is_empty() {
        match state.view.dialogs.origin_form.take() {
            Some(Overlay::Retention) => retention::update::reopen_form(state),
            form => state.view.overlays.extend(form),
        }
    }
}

/// Plans the balance on screen again, with the next lower throttle. After the lowest comes none.
fn cycle_throttle(state: &mut State, effects: &mut Effects) {
    if let Some(dialog) = state.view.plan_dialog()
        && let Some(AdminChange { act: AdminAction::Balance(planned), .. }) = dialog.single_change()
        && !dialog.is_sent
        && state.world.pending_admin_request.is_none()
    {
        let is_lower = |rate: &u64| planned.throttle.is_none_or(|throttle| *rate < throttle);
        let request = Effect::PlanBalance { broker: planned.broker, throttle: THROTTLES.into_iter().find(is_lower) };
        // The dialog stays until the new plan replaces it, so that the next key does not reach the pane.
        let overlays = std::mem::take(&mut state.view.overlays);
        start_admin_planning(state, request, effects);
        state.view.overlays = overlays;
    }
}

/// Shows a new plan for the running cluster. It is preset as lasting if it was advised as such, or if it comes from the
/// retention form while no volume is short of space. A limit that `purges` is meant to empty the topic, so it is never
/// routine.
pub(crate) fn show_admin_plan(state: &mut State, checked: &Arc<CheckedAdminPlan>, effects: &mut Effects) {
    state.world.pending_admin_request = None;
    let plan = &checked.plan;
    state.view.dialogs.admin_plans.insert(plan.hash.clone(), Arc::clone(checked));
    let is_lasting_fix = state.view.dialogs.lasting_request.take().is_some_and(|request| request.is_met_by(plan));
    let is_routine_limit = matches!(state.view.dialogs.origin_form, Some(Overlay::Retention))
        && !plan.parts().iter().any(AdminChange::purges)
        && !is_short_of_space(state);
    state.view.dialogs.is_lasting = (is_lasting_fix || is_routine_limit) && state.can_be_lasting(plan);
    open_admin(state, checked, admin_obstacle(state, checked), effects);
}

/// Checks whether a volume of this host or of another broker is filling up. A lower limit is then an emergency setting.
fn is_short_of_space(state: &State) -> bool {
    let world = &state.world;
    let rows = world.volumes.iter().flat_map(|volumes| &volumes.report.rows);
    let mut cluster_volumes = world.cluster.facts.iter().flat_map(|facts| &facts.volumes);
    rows.filter_map(|row| volumes::text::current_pressure(state, row)).any(|pressure| pressure.is_tight())
        || world.logs.report().is_some_and(|report| report.pressure.iter().any(Pressure::is_tight))
        || cluster_volumes.any(|volume| volume.used_percent.is_some_and(|used| used >= NEARLY_FULL))
}

fn toggle_lasting(state: &mut State) {
    if !state.view.plan_dialog().is_some_and(|dialog| dialog.is_sent)
        && let Some(checked) = state.admin_plan_on_screen()
        && state.can_be_lasting(&checked.plan)
    {
        state.view.dialogs.is_lasting = !state.view.dialogs.is_lasting;
        let text = PlanReview::of_admin(&checked.plan).brief(&state.review_context());
        if let Some(review) = &mut state.view.dialogs.review {
            review.brief = text;
        }
    }
}

fn open_admin(state: &mut State, checked: &Arc<CheckedAdminPlan>, refused: Option<String>, effects: &mut Effects) {
    let content =
        PlanDialogContent::new(&PlanReview::of_admin(&checked.plan), &state.review_context(), checked.command.clone());
    let dialog = PlanDialog::new(checked.plan.hash.clone(), Some(Arc::clone(checked)), refused);
    open::show_plan_dialog(state, dialog, content, effects);
}

/// Plans to keep the change whose result is on screen.
fn keep_change(state: &mut State, effects: &mut Effects) {
    if let Some(dialog) = state.view.plan_dialog()
        && state.can_keep_change(dialog)
        && let Some(request) = dialog.single_change().and_then(AdminChange::keep_request)
    {
        plan_change(state, request, effects);
    }
}

pub(crate) fn on_admin_plan_failed(state: &mut State, cause: &str, effects: &mut Effects) {
    state.world.pending_admin_request = None;
    notify(state, effects, NoticeLevel::Error, cause);
}

/// Returns why a plan for the running cluster cannot be applied even in write mode.
fn admin_obstacle(state: &State, checked: &CheckedAdminPlan) -> Option<String> {
    state.session.write_refusal().or_else(|| operation::admin::busy_refusal(state)).or_else(|| checked.refusal.clone())
}

/// Sends the confirmed plan to the brokers. Its dialog stays open if it can show the result.
fn apply_admin(state: &mut State, plan: &AdminPlan, effects: &mut Effects) {
    if let Some(dialog) = result_dialog(state, &plan.hash) {
        dialog.is_sent = true;
    } else {
        state.view.overlays.clear();
        // A demo's hint describes the cluster before the change.
        state.view.hint = None;
    }
    state.world.pending_admin_request = Some(action_text(plan));
    let is_lasting = state.view.dialogs.is_lasting;
    effects.push(Effect::ApplyChange { hash: plan.hash.clone(), folder: AdminFolder::of_plan(plan), is_lasting });
}

pub(crate) fn on_admin_plan_applied(
    state: &mut State,
    hash: &str,
    result: Result<Vec<ResultLine>, String>,
    effects: &mut Effects,
) {
    state.world.pending_admin_request = None;
    let texts = |lines: &[ResultLine]| lines.iter().map(|line| line.text().to_owned()).collect::<Vec<_>>();
    let (level, text) = match &result {
        Ok(lines) => (NoticeLevel::Note, format!("Applied: {}", texts(lines).join("; "))),
        Err(cause) => (NoticeLevel::Error, cause.clone()),
    };
    effects.push(Effect::Log { source: LogLineSource::Audit, level, text: text.clone() });
    let is_combined = state.view.dialogs.admin_plans.get(hash).is_some_and(|checked| checked.plan.is_combined());
    // The result of several changes does not fit in a notice.
    let needs_dialog = is_combined && state.view.overlays.is_empty() && state.view.route.run.is_none();
    match result_dialog(state, hash) {
        Some(dialog) => {
            dialog.outcome = Some(result);
            dialog.scroll = 0;
        }
        None if needs_dialog => {
            let (title, lines) =
                result.map_or_else(|cause| ("Failed", vec![cause]), |lines| ("Applied", texts(&lines)));
            state.view.overlays.push(Overlay::text(title, lines));
        }
        None => state.view.show_notice(level, text, state.now),
    }
    refresh_after_change(state, hash, effects);
}

/// Reads again what the applied plan `hash` may have changed.
fn refresh_after_change(state: &mut State, hash: &str, effects: &mut Effects) {
    effects.push(Effect::PollCluster);
    if state.world.retention.is_some() {
        // A read that is under way may have the old settings, so mark it as outdated.
        state.view.segments.last_read.last_job_ended_at = Some(state.now);
        segments::update::read_facts(state, effects);
    }
    // A limit, a move or a quota changes where a volume is heading, so its files are measured again.
    if state.view.volumes.projections.has_writes() {
        volumes::update::start_walk(state, effects);
    }
    // The verdict on a stopped broker depends on the leaders. An election is not a single change.
    let checked = state.view.dialogs.admin_plans.get(hash);
    let may_change_leaders = checked.is_some_and(|checked| checked.plan.single_change().is_none());
    let may_change_verdict = may_change_leaders && state.world.is_broker_down();
    // A move, a limit or a quota changes the next step for a volume. A task, such as an election or a group reset, does
    // not. A tight volume is nearly full, or will be full soon.
    let logs = &state.world.logs;
    let advised_change = logs.advice().and_then(|advice| advice.step.admin_request());
    let may_change_next_step = advised_change.is_some_and(|request| !request.is_task())
        || logs.report().is_some_and(|report| report.pressure.iter().any(Pressure::is_tight));
    if may_change_next_step || may_change_verdict {
        state.world.logs.on_check_started();
        effects.push(Effect::ListLogDirs);
    }
    if state.view.pane == PaneId::Mirror && state.world.mirror.is_some() {
        mirror::update::request_read(state, effects);
    }
}

/// Stores the changes that are in effect. A change that was restored frees nothing more.
pub(crate) fn on_active_changes(state: &mut State, changes: ActiveChanges) {
    state.world.freed_space.retain(|freeing| is_in_effect(freeing, &changes.all));
    state.world.active_changes = changes;
}

fn is_in_effect(freeing: &Freeing, active: &[RestorableChange]) -> bool {
    !freeing.plan.can_be_restored() || active.iter().any(|change| change.plan == *freeing.plan)
}

/// Stores what a change has freed so far, and reports it once the deletion has finished, which sets `remain_reasons`.
pub(crate) fn on_freed(state: &mut State, freeing: Freeing, brokers: Vec<BrokerResult>, effects: &mut Effects) {
    state.view.dialogs.broker_results.insert(freeing.hash.clone(), brokers);
    if !is_in_effect(&freeing, &state.world.active_changes.all) {
        return;
    }
    if let Some(why_segments_remain) = &freeing.remain_reasons {
        let brokers = state.view.dialogs.broker_results_of(&freeing);
        let freed = brokers.iter().map(admin::freeing::broker_line);
        let freed = freed.map(|line| format!("Freed on {line}"));
        let remains = why_segments_remain.iter().map(|line| format!("Remains: {line}"));
        effects.extend(freed.chain(remains).map(|text| Effect::log(NoticeLevel::Note, text)));
        if result_dialog(state, &freeing.hash).is_none() {
            let text = state.freed_summary(&freeing);
            state.view.show_notice(NoticeLevel::Note, text, state.now);
        }
    }
    let deleted = |sample: &Freeing| sample.progress.brokers.iter().map(|broker| broker.records).sum::<u64>();
    let earlier = state.world.freed_space.iter().find(|other| other.hash == freeing.hash);
    let has_deleted_more = deleted(&freeing) > earlier.map_or(0, deleted);
    let has_finished = freeing.remain_reasons.is_some();
    if has_finished || has_deleted_more && state.world.retention.is_some() {
        segments::update::read_facts(state, effects);
    }
    let all = &mut state.world.freed_space;
    match all.iter_mut().find(|other| other.hash == freeing.hash) {
        Some(earlier) => *earlier = freeing,
        None => all.push(freeing),
    }
}

pub(crate) fn show_freed_space(state: &mut State, effects: &mut Effects) {
    let Some(freeing) = state.world.freed_space.last() else {
        let text = "No change in this session makes Kafka delete segments.";
        return notify(state, effects, NoticeLevel::Note, text);
    };
    let outcome = Some(Ok(freeing.apply_results.clone()));
    let Some(checked) = state.view.dialogs.admin_plans.get(&freeing.hash).cloned() else { return };
    open_admin(state, &checked, None, effects);
    if let Some(dialog) = result_dialog(state, &checked.plan.hash) {
        dialog.is_sent = true;
        dialog.outcome = outcome;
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
