//! Runs the recovery form: it waits for the scan, lets the operator choose a repair for each damaged partition, and
//! asks for one plan. The *advice* is the result of the automatic check, which may have compared the repairs already.

use super::state::{RecoverForm, RecoverStage, RepairChoice};
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open::{self, submit};
use crate::dashboard::forms::stack::{current, explain, leave, open, replace, request, shift};
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::operation;
use crate::dashboard::panes::records;
use crate::dashboard::state::State;
use crate::dashboard::state::advice::BrokerAdvice;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::world::ShownPlan;
use crate::plan::OnLoss;
use crate::present::offline::repair_options::{PartitionRepairs, damaged};
use crate::terms::{Order, TopicPartition};

/// After this many milliseconds, what the check learned about the other replicas is too old to offer a refetch.
const MAX_EVIDENCE_AGE_MS: i64 = 60_000;

/// Begins a recovery of the whole broker.
pub(crate) fn start(state: &mut State, form: RecoverForm, effects: &mut Effects) {
    if let Some(why) = operation::rules::offline_refusal(state) {
        return explain(state, "Cannot recover now", vec![why]);
    }
    let scan = open::whole_recovery(state);
    match state.world.logs.advice().cloned() {
        Some(advice) if !advice.repairs.is_empty() => choose_advised(state, form, &advice, effects),
        _ if open::is_planned(state, &scan) => after_scan(state, form, effects),
        _ => open::plan_for_form(state, Overlay::Recover(form), scan, effects),
    }
}

/// Continues with the newest plan. Returns `false` if the recovery form does not wait for it.
pub(crate) fn on_scanned(state: &mut State, effects: &mut Effects) -> bool {
    let Some(Overlay::Recover(form @ RecoverForm { step: RecoverStage::Scanning, .. })) = current(state).cloned()
    else {
        return false;
    };
    // The plan may answer an earlier request that was cancelled too late.
    let scan = open::whole_recovery(state);
    let is_newest = state.world.plan.as_ref().is_some_and(|shown| shown.request == scan);
    let has_options = state.world.logs.advice().is_some_and(|advice| !advice.repairs.is_empty());
    if is_newest && !has_options {
        after_scan(state, form, effects);
    } else {
        start(state, form, effects);
    }
    true
}

fn after_scan(state: &mut State, form: RecoverForm, effects: &mut Effects) {
    let damaged = state.world.plan.iter().flat_map(|shown| damaged(&shown.plan));
    let partitions: Vec<_> = damaged.map(|(_, log, _)| log.dir_name.clone()).collect();
    if partitions.is_empty() {
        return open::open_offline(state, effects);
    }
    request_options(state, form, partitions, effects);
}

fn request_options(state: &mut State, mut form: RecoverForm, partitions: Vec<String>, effects: &mut Effects) {
    form.step = RecoverStage::Comparing;
    open(state, Overlay::Recover(form));
    request(state, Submission::Repairs(partitions), effects);
}

/// Shows the options that the check has compared. They are compared again if a refetch rests on old evidence.
pub(crate) fn choose_advised(state: &mut State, form: RecoverForm, advice: &BrokerAdvice, effects: &mut Effects) {
    let mut options = advice.repairs.iter().flat_map(|partition| &partition.options);
    let can_refetch = options.any(|repair| repair.decision == OnLoss::SetAside && repair.outcome.is_ok());
    if can_refetch && state.now.0.saturating_sub(advice.at.0) > MAX_EVIDENCE_AGE_MS {
        let partitions = advice.repairs.iter().map(|repairs| repairs.dir_name.clone()).collect();
        return request_options(state, form, partitions, effects);
    }
    choose(state, form, advice.repairs.clone(), effects);
}

fn choose(state: &mut State, mut form: RecoverForm, mut repairs: Vec<PartitionRepairs>, effects: &mut Effects) {
    if repairs.is_empty() {
        return plan_recovery(state, Vec::new(), effects);
    }
    state.frozen = None;
    repairs.order_by_key(|partition| Some(&partition.dir_name) != form.first.as_ref());
    let choice = |repairs| RepairChoice { repairs, selected: 0 };
    form.choices = repairs.into_iter().map(choice).collect();
    form.step = RecoverStage::Choosing(0);
    open(state, Overlay::Recover(form));
    effects.push(Effect::DrainInput);
}

pub(crate) fn on_action(state: &mut State, mut form: RecoverForm, action: &Action, effects: &mut Effects) {
    let (RecoverStage::Choosing(index), count) = (&mut form.step, form.choices.len()) else {
        return;
    };
    let Some(choice) = form.choices.get_mut(*index) else {
        return;
    };
    let is_available = choice.available().is_some();
    match action {
        Action::Choose('V' | 'v') => {
            let partition = PartitionDir::of(&choice.repairs);
            return records::update::open_at(state, partition, "", effects);
        }
        Action::Choose('f') => {
            return state.follow_with(Action::Do(Operation::AskDonor(choice.repairs.dir_name.clone())));
        }
        Action::Back | Action::Complete(-1) => *index = index.saturating_sub(1),
        Action::Enter if is_available && *index + 1 < count => *index += 1,
        // The partitions that follow keep their preselected option.
        Action::Enter | Action::Choose('a') if is_available => {
            let decisions = form.choices.iter().filter_map(RepairChoice::decision);
            let decisions = decisions.collect();
            leave(state, Overlay::Recover(form));
            return plan_recovery(state, decisions, effects);
        }
        _ => shift(&mut choice.selected, action, choice.repairs.options.len()),
    }
    replace(state, Overlay::Recover(form));
}

/// Plans a form's request again, after the operator has changed how much of the recovery Kafka is to repeat.
pub(crate) fn plan_choices_again(state: &mut State, earlier: Submission, effects: &mut Effects) {
    match earlier {
        Submission::Recovery { decisions, .. } => plan_recovery(state, decisions, effects),
        step => submit(state, step, effects),
    }
}

fn plan_recovery(state: &mut State, decisions: Vec<(TopicPartition, OnLoss)>, effects: &mut Effects) {
    let recovery = Submission::Recovery { decisions, hand_over: state.view.hand_over };
    submit(state, recovery, effects);
}

pub(crate) fn on_answer(
    state: &mut State,
    form: RecoverForm,
    request: Submission,
    answer: FormResult,
    effects: &mut Effects,
) {
    match answer {
        FormResult::Choices(choices) => choose(state, form, choices, effects),
        // The rows and the verdict do not change until the plan is applied.
        FormResult::Planned { plan, hash, unstored } => {
            state.view.dialogs.chosen_plan = Some((hash.clone(), request));
            let shown = ShownPlan::new(plan, hash, open::whole_recovery(state), state.now);
            state.world.plan = Some(ShownPlan { unstored, ..shown });
            open::open_offline(state, effects);
        }
        _ => {}
    }
}
