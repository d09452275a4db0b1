//! Runs the recovery form: it waits for the scan, lets the operator choose a repair for each damaged partition, and
//! asks for one plan. The *advice* is the result of the automatic check, which may have compared the repairs already.

use super::state::{RecoverForm, RecoverStage, RepairChoice};
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open::{self, submit_and_wait};
use crate::dashboard::forms::stack::{
    current_form, move_cursor, open_form_alone, remember_origin, send_request, show_explanation, store_form,
};
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::operation;
use crate::dashboard::panes::records;
use crate::dashboard::state::State;
use crate::dashboard::state::advice::BrokerAdvice;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::world::CurrentPlan;
use crate::plan::OnLoss;
use crate::present::offline::repair_options::{PartitionRepairs, damaged_partitions};
use crate::terms::{Order, TopicPartition};

/// After this many milliseconds, what the check learned about the other replicas is too old to offer a refetch.
const MAX_EVIDENCE_AGE_MS: i64 = 60_000;

/// Begins a recovery of the whole broker. The scan is the plan of a plain recovery, which finds the damaged partitions.
pub(crate) fn begin_recovery(state: &mut State, form: RecoverForm, effects: &mut Effects) {
    if let Some(why) = operation::rules::offline_refusal(state) {
        return show_explanation(state, "Cannot recover now", vec![why]);
    }
    let scan = open::whole_recovery_request(state);
    match state.world.logs.advice().cloned() {
        Some(advice) if !advice.repairs.is_empty() => show_advised_repairs(state, form, &advice, effects),
        _ if open::can_reuse_plan(state, &scan) => continue_after_scan(state, form, effects),
        _ => open::plan_for_form(state, Overlay::Recover(form), scan, effects),
    }
}

/// Continues with the newest plan as the scan. Returns `false` if the recovery form does not wait for it.
pub(crate) fn try_continue_with_scan(state: &mut State, effects: &mut Effects) -> bool {
    let Some(Overlay::Recover(form @ RecoverForm { stage: RecoverStage::Scanning, .. })) = current_form(state).cloned()
    else {
        return false;
    };
    // The plan may answer an earlier request that was cancelled too late.
    let scan = open::whole_recovery_request(state);
    let is_requested_scan = state.world.plan.as_ref().is_some_and(|shown| shown.request == scan);
    let has_advised_repairs = state.world.logs.advice().is_some_and(|advice| !advice.repairs.is_empty());
    if is_requested_scan && !has_advised_repairs {
        continue_after_scan(state, form, effects);
    } else {
        begin_recovery(state, form, effects);
    }
    true
}

/// Opens the plan of the scan if nothing is damaged. Otherwise it has the repairs compared first.
fn continue_after_scan(state: &mut State, form: RecoverForm, effects: &mut Effects) {
    let damaged = state.world.plan.iter().flat_map(|shown| damaged_partitions(&shown.plan));
    let partitions: Vec<_> = damaged.map(|(_, log, _)| log.dir_name.clone()).collect();
    if partitions.is_empty() {
        return open::show_offline_plan(state, effects);
    }
    request_comparison(state, form, partitions, effects);
}

fn request_comparison(state: &mut State, mut form: RecoverForm, partitions: Vec<String>, effects: &mut Effects) {
    form.stage = RecoverStage::Comparing;
    open_form_alone(state, Overlay::Recover(form));
    send_request(state, Submission::CompareRepairs(partitions), effects);
}

/// Shows the options that the check has compared. They are compared again if a refetch rests on old evidence.
pub(crate) fn show_advised_repairs(state: &mut State, form: RecoverForm, advice: &BrokerAdvice, effects: &mut Effects) {
    let mut options = advice.repairs.iter().flat_map(|partition| &partition.options);
    let can_refetch = options.any(|repair| repair.decision == OnLoss::SetAside && repair.outcome.is_ok());
    if can_refetch && state.now.0.saturating_sub(advice.at.0) > MAX_EVIDENCE_AGE_MS {
        let partitions = advice.repairs.iter().map(|repairs| repairs.dir_name.clone()).collect();
        return request_comparison(state, form, partitions, effects);
    }
    show_repairs(state, form, advice.repairs.clone(), effects);
}

fn show_repairs(state: &mut State, mut form: RecoverForm, mut repairs: Vec<PartitionRepairs>, effects: &mut Effects) {
    if repairs.is_empty() {
        return plan_recovery(state, Vec::new(), effects);
    }
    state.frozen = None;
    // `false` sorts first, so the partition that the operator had selected comes first.
    repairs.order_by_key(|partition| Some(&partition.dir_name) != form.first_partition.as_ref());
    form.choices = repairs.into_iter().map(|repairs| RepairChoice { repairs, selected: 0 }).collect();
    form.stage = RecoverStage::Choosing(0);
    open_form_alone(state, Overlay::Recover(form));
    effects.push(Effect::DiscardTypeAhead);
}

/// Handles a key while a partition's repairs are shown. The arrows select a repair, Enter and Esc go to the next and
/// the previous partition, and Enter on the last one asks for the plan. `V` shows the records, and `f` asks for another
/// copy to salvage from.
pub(crate) fn on_action(state: &mut State, mut form: RecoverForm, action: &Action, effects: &mut Effects) {
    let RecoverStage::Choosing(index) = &mut form.stage else { return };
    let is_last = *index + 1 >= form.choices.len();
    let Some(choice) = form.choices.get_mut(*index) else { return };
    let is_available = choice.selected_if_available().is_some();
    match action {
        Action::Letter('V' | 'v') => {
            let partition = PartitionDir::of_repairs(&choice.repairs);
            return records::update::open_at(state, partition, "", effects);
        }
        Action::Letter('f') => {
            return state.queue_action(Action::Do(Operation::AskDonor(choice.repairs.dir_name.clone())));
        }
        Action::Back | Action::Tab(-1) => *index = index.saturating_sub(1),
        Action::Enter if is_available && !is_last => *index += 1,
        // The partitions that follow keep their preselected option.
        Action::Enter | Action::Letter('a') if is_available => {
            let decisions = form.choices.iter().filter_map(RepairChoice::decision).collect();
            remember_origin(state, Overlay::Recover(form));
            return plan_recovery(state, decisions, effects);
        }
        _ => move_cursor(&mut choice.selected, action, choice.repairs.options.len()),
    }
    store_form(state, Overlay::Recover(form));
}

/// Plans a form's request again, after the operator has changed how much of the recovery Kafka is to repeat.
pub(crate) fn replan_with_hand_over(state: &mut State, earlier: Submission, effects: &mut Effects) {
    match earlier {
        Submission::Recovery { decisions, .. } => plan_recovery(state, decisions, effects),
        other => submit_and_wait(state, other, effects),
    }
}

fn plan_recovery(state: &mut State, decisions: Vec<(TopicPartition, OnLoss)>, effects: &mut Effects) {
    submit_and_wait(state, Submission::Recovery { decisions, hand_over: state.view.hand_over }, effects);
}

/// Takes the result of `request` from the planning thread, and shows the compared repairs or the finished plan.
pub(crate) fn on_form_result(
    state: &mut State,
    form: RecoverForm,
    request: Submission,
    answer: FormResult,
    effects: &mut Effects,
) {
    match answer {
        FormResult::ComparedRepairs(choices) => show_repairs(state, form, choices, effects),
        // The rows and the verdict do not change until the plan is applied.
        FormResult::Planned { plan, hash, why_not_stored } => {
            state.view.dialogs.form_plan = Some((hash.clone(), request));
            let shown = CurrentPlan::new(plan, hash, open::whole_recovery_request(state), state.now);
            state.world.plan = Some(CurrentPlan { why_not_stored, ..shown });
            open::show_offline_plan(state, effects);
        }
        _ => {}
    }
}
