//! Starts actions. An action that changes files only opens a plan; the plan dialog applies it.

pub(super) mod review;

use crate::app::action::{Action, FormKind, PaneId};
use crate::app::effect::{PlanRequest, Scope};
use crate::app::event::Level;
use crate::app::operation::{Operation, Target};
use crate::app::state::forms::OpenForm;
use crate::app::state::{
    BrokerActivity, Choice, CommandLine, HandOverChoice, LogId, Overlay, Pending, ShownPlan, State, WorkKind,
};
use crate::app::{AppEffect, Effects, command, live_actions, operation};
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::{AdminRequest, HandOver, PlanKind, StopState, TruncationTarget};
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};
use crate::present::facts::{BackupFacts, Presence};
use crate::present::offline::effect::startup_text;
use crate::terms::Order;

use super::{forms, free_space, keys, live, notify, tasks};

/// Starts an action, or reports why it is not available.
pub(super) fn on_operation(state: &mut State, act: Operation, effects: &mut Effects) {
    if let Some(why) = operation::refusal(state, &act) {
        notify(state, effects, Level::Warn, &why);
        return;
    }
    match act {
        Operation::Scan => {
            let request = recovery_request(state, Scope::All);
            scan(state, request, effects);
        }
        Operation::Verify(target) => verify(state, &target, effects),
        Operation::Preflight => {
            state.view.pane = PaneId::Recovery;
            let text = "Checking for problems that would stop startup.";
            notify(state, effects, Level::Note, text);
            effects.push(AppEffect::Preflight);
        }
        Operation::Mend => plan(state, request_without_hand_over(Scope::Mends), effects),
        Operation::RepairMetadata => {
            plan(state, request_without_hand_over(Scope::Metadata), effects);
        }
        Operation::Recover(target) => recover(state, &target, effects),
        Operation::Decide(id, on_loss) => {
            let request = PlanRequest {
                scope: operation::scope(state, &Target::Log(id)),
                on_loss,
                hand_over: state.view.hand_over.unless_clean(),
                ..PlanRequest::default()
            };
            plan(state, request, effects);
        }
        Operation::Balance => balance(state, effects),
        Operation::AskFree => free_space::open(state, None, None, effects),
        Operation::CleanUp(ask) => {
            let copies = match &ask {
                CleanupAsk::Shorten(of) => of.copies,
                _ => Copies::Kept,
            };
            let on = operation::selected_volume(state);
            clean_up(state, CleanupRequest { ask, on, copies }, effects);
        }
        Operation::Live(request) => live::plan_change(state, request, effects),
        Operation::Failover(request) => live::plan(state, AppEffect::PlanFailover(request), effects),
        Operation::AskLive(line) => run_command(state, line, effects),
        Operation::ListKept => {
            state.view.pending = Pending::ShowKept;
            let text = "Reading the applied plans…";
            state.view.tell(Level::Note, text, state.now);
            effects.push(AppEffect::ListKept);
        }
        Operation::Undo(plan) => undo(state, plan, effects),
        Operation::AskTruncate(id) => {
            let name = state.world.logs.row(id).map(|row| row.dir_name.clone());
            forms::open_truncate(state, name, effects);
        }
        Operation::Truncate(id, to) => truncate(state, id, to, effects),
        Operation::Leave(id) => postpone(state, id, effects),
        Operation::ShowPlan => review::open_offline(state, effects),
        Operation::Stop => stop(state, effects),
        Operation::Arm => review::enable_by_command(state, effects),
        Operation::Disarm => {
            state.session.disarm();
            notify(state, effects, Level::Note, "This session is read-only again.");
        }
        Operation::ReadOnly => {
            state.session.forbid("this session was locked with :read-only");
            let text = "This session stays read-only until you quit krescue.";
            notify(state, effects, Level::Note, text);
        }
    }
}

fn request_without_hand_over(scope: Scope) -> PlanRequest {
    PlanRequest { scope, hand_over: HandOver::None, ..PlanRequest::default() }
}

/// Plans a balance. A running broker moves the replicas itself, and krescue moves those of a stopped one.
fn balance(state: &mut State, effects: &mut Effects) {
    if matches!(state.world.presence(), Some(Presence::Down)) {
        return plan(state, request_without_hand_over(Scope::Balance), effects);
    }
    let Some(broker) = state.world.broker.as_ref().and_then(|it| it.node_id) else {
        return notify(state, effects, Level::Warn, "The id of this broker is unknown.");
    };
    let tolerance = DEFAULT_TOLERANCE;
    let request = AdminRequest::Balance { broker, tolerance };
    on_operation(state, Operation::Live(request), effects);
}

/// Plans a cleanup. The form that asked for it stays open below the plan.
pub(super) fn clean_up(state: &mut State, request: CleanupRequest, effects: &mut Effects) {
    state.view.pending = Pending::ShowPlan;
    state.view.tell(Level::Note, "Preparing the plan…", state.now);
    let request = request_without_hand_over(Scope::Cleanup(request));
    effects.push(AppEffect::Plan(request));
}

/// Runs a command. If it lacks values, opens their form, or else the command line with the start of the command.
fn run_command(state: &mut State, line: String, effects: &mut Effects) {
    if let Some(Ok(task)) = command::parse_task(&line, state) {
        return tasks::run(state, task, effects);
    }
    if live_actions::opens_retention_form(state, &line) {
        return keys::dispatch(state, Action::OpenForm(FormKind::Retention), effects);
    }
    state.view.overlays.push(Overlay::Command(CommandLine {
        candidates: command::complete(&line, state),
        input: tui_input::Input::new(line),
        ..CommandLine::default()
    }));
}

fn postpone(state: &mut State, id: LogId, effects: &mut Effects) {
    if let Some(row) = state.world.logs.row_mut(id) {
        row.choice = Choice::Leave;
        let text = format!("{} stays undecided. Kafka would still delete records from it at startup.", row.dir_name);
        notify(state, effects, Level::Note, &text);
    }
    state.view.table.touch();
}

/// Returns the partitions of `target`, or reports that there are none.
fn scope(state: &mut State, target: &Target, effects: &mut Effects) -> Option<Scope> {
    let scope = operation::scope(state, target);
    if !matches!(&scope, Scope::Logs(logs) if logs.is_empty()) {
        return Some(scope);
    }
    let text = match target {
        Target::Marked => "No partition is marked. Press Space in the Recovery pane to mark one.",
        _ => "That log dir has no partitions.",
    };
    notify(state, effects, Level::Warn, text);
    None
}

fn verify(state: &mut State, target: &Target, effects: &mut Effects) {
    if let Some(scope) = scope(state, target, effects) {
        let request = PlanRequest { verifies: true, ..request_without_hand_over(scope) };
        scan(state, request, effects);
    }
}

/// Plans a truncation. A log dir that was shut down cleanly stays marked as clean.
fn truncate(state: &mut State, id: LogId, to: TruncationTarget, effects: &mut Effects) {
    let logs = &state.world.logs;
    let stop = logs.row(id).and_then(|row| logs.dir_of(row)?.stop);
    let request = PlanRequest {
        scope: operation::scope(state, &Target::Log(id)),
        hand_over: match stop {
            Some(StopState::Clean) => HandOver::Clean,
            _ => state.view.hand_over.unless_clean(),
        },
        truncation: Some(to),
        ..PlanRequest::default()
    };
    plan(state, request, effects);
}

/// Plans the undo of an applied plan.
fn undo(state: &mut State, hash: String, effects: &mut Effects) {
    let request = PlanRequest { undoes: Some(hash), ..request_without_hand_over(Scope::All) };
    plan(state, request, effects);
}

/// Shows the applied plans, unless another dialog was opened in the meantime.
pub(super) fn show_applied_plans(state: &mut State, mut items: Vec<BackupFacts>, effects: &mut Effects) {
    if state.view.pending != Pending::ShowKept {
        return;
    }
    state.view.pending = Pending::Nothing;
    state.view.notice = None;
    if !state.view.overlays.is_empty() {
        return;
    }
    items.extend(live_actions::restorable(state));
    items.order_by_key(|item| std::cmp::Reverse(item.at));
    if items.is_empty() {
        let text = "Nothing to undo: the state dir has no backup and no saved setting.";
        notify(state, effects, Level::Note, text);
        return;
    }
    let newest = items.iter().position(|item| item.why_not.is_none());
    state.view.overlays.push(Overlay::Kept { items, cursor: newest.unwrap_or(0), refused: None });
    effects.push(AppEffect::DrainInput);
}

/// Chooses the state in which a recovery leaves the log dirs, and plans the newest recovery again.
pub(super) fn on_hand_over(state: &mut State, hand_over: HandOver, effects: &mut Effects) {
    state.view.hand_over = HandOverChoice(hand_over);
    let is_recovery = |shown: &&ShownPlan| matches!(shown.plan.act, PlanKind::Recover | PlanKind::Truncate);
    let Some(shown) = state.world.plan.as_ref().filter(is_recovery).cloned() else {
        let text = format!("Set for the next recovery. {}", startup_text(hand_over));
        notify(state, effects, Level::Note, &text);
        return;
    };
    let refusal = if shown.request.undoes.is_some() {
        Some("An undo restores the checkpoints as they were, so there is nothing to choose.".to_owned())
    } else if hand_over == HandOver::Clean && shown.request.scope != Scope::All {
        Some("Only a recovery of the whole broker can mark a clean shutdown. Type :recover for that.".to_owned())
    } else {
        operation::refusal(state, &Operation::Recover(Target::All))
    };
    if let Some(text) = refusal {
        notify(state, effects, Level::Warn, &text);
    } else if let Some(request) = state.view.dialogs.request_of(&shown.hash).cloned() {
        forms::plan_choices_again(state, request, effects);
    } else {
        let request = PlanRequest { hand_over, ..shown.request };
        plan(state, request, effects);
    }
}

fn recover(state: &mut State, target: &Target, effects: &mut Effects) {
    let Some(scope) = scope(state, target, effects) else {
        return;
    };
    let request = recovery_request(state, scope);
    if is_planned(state, &request) {
        review::open_offline(state, effects);
    } else {
        plan(state, request, effects);
    }
}

pub(super) fn recovery_request(state: &State, scope: Scope) -> PlanRequest {
    PlanRequest {
        hand_over: match scope {
            Scope::All => state.view.hand_over.0,
            _ => state.view.hand_over.unless_clean(),
        },
        scope,
        ..PlanRequest::default()
    }
}

/// Checks whether the newest plan answers `request` and is not older than the newest scan.
pub(super) fn is_planned(state: &State, request: &PlanRequest) -> bool {
    state.world.plan.as_ref().is_some_and(|shown| {
        !shown.applied
            && shown.beside == BrokerActivity::Nobody
            && shown.request == *request
            && state.world.logs.scanned_at() <= Some(shown.made)
            && shown.plan.act == PlanKind::Recover
            && state.view.dialogs.request_of(&shown.hash).is_none()
            && state.view.dialogs.facts_of(shown).refusal().is_none()
    })
}

/// Reads partitions and shows the result in the Recovery pane.
fn scan(state: &mut State, request: PlanRequest, effects: &mut Effects) {
    state.view.pending = Pending::Nothing;
    state.view.pane = PaneId::Recovery;
    state.view.overlays.clear();
    send(state, request, effects);
}

pub(super) fn plan(state: &mut State, request: PlanRequest, effects: &mut Effects) {
    plan_for_form(state, OpenForm::Planning, request, effects);
}

/// Requests a plan, and shows `form` until the plan is ready.
pub(super) fn plan_for_form(state: &mut State, form: OpenForm, request: PlanRequest, effects: &mut Effects) {
    state.view.pending = Pending::ShowPlan;
    state.view.dialogs.progress = None;
    forms::open(state, form);
    send(state, request, effects);
}

fn send(state: &mut State, request: PlanRequest, effects: &mut Effects) {
    let is_read_only = state.session.forbidden().is_some();
    state.world.logs.on_requested(&request, is_read_only);
    effects.push(AppEffect::Plan(request));
}

/// Shows the plan that was requested, or passes it to the recovery form that waits for it.
pub(super) fn show_plan(state: &mut State, effects: &mut Effects) {
    if !forms::on_scanned(state, effects) {
        review::open_offline(state, effects);
    }
}

/// Stops a job after its current step, or a scan at once.
pub(super) fn stop(state: &mut State, effects: &mut Effects) {
    let Some(work) = state.world.work.as_mut().filter(|work| work.runs()) else {
        return;
    };
    work.stopping = true;
    effects.push(match &work.kind {
        WorkKind::Scan | WorkKind::Verify | WorkKind::Preflight => AppEffect::CancelPlan,
        WorkKind::Apply { job, .. } => AppEffect::StopJob { job: job.clone() },
    });
    state.view.tell(Level::Note, "Stopping…", state.now);
}
