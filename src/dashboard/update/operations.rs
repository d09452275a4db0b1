//! Starts the operations, such as a scan or a truncation, and the reports that the operator asks for.
//!
//! An operation that changes files only opens a plan; the plan dialog applies it. An `Ask*` operation lacks an
//! argument, so it opens a form or the command line.

use super::common::{notify, open_command_with, send_query};
use crate::dashboard::action::{Action, FormKind, Operation, OperationTarget, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open::{
    self, can_reuse_plan, plan_offline, plan_without_dialog, request_cleanup, whole_recovery_request,
};
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::forms::{free_space, move_replica, plan, recover, truncate};
use crate::dashboard::panes::{records, segments};
use crate::dashboard::query::{Query, QueryAnswer, ReportCommand, ReportKind};
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::logs::{PartitionDir, VerifyScope};
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::CurrentPlan;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::{operation, selection};
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::cleanup::CleanupRequest;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::{AdminRequest, HandOver, OnLoss, PlanKind, StopState, TruncationTarget, parse_partition};
use crate::present::offline::effect::startup_text;
use crate::present::offline::request::{RecoverRequest, Request};
use crate::terms::{TopicPartition, shell};

pub(super) fn on_operation(state: &mut State, requested: Operation, effects: &mut Effects) {
    if let Some(why) = operation::rules::refusal(state, &requested) {
        notify(state, effects, NoticeLevel::Warn, &why);
        return;
    }
    match requested {
        Operation::Scan => {
            show_scan(state);
            plan_without_dialog(state, whole_recovery_request(state), effects);
        }
        Operation::Verify(target) => verify(state, &target, effects),
        Operation::VerifySkipped => {
            state.view.pane = PaneId::Recovery;
            open::start_verify(state, VerifyScope::Skipped, effects);
        }
        Operation::Preflight => {
            state.view.pane = PaneId::Recovery;
            notify(state, effects, NoticeLevel::Note, "Checking for problems that would stop startup.");
            effects.push(Effect::Preflight);
        }
        Operation::Plan(request) => plan_offline(state, *request, effects),
        Operation::PlanWithOptions { request, bootstrap } => {
            open::submit_and_wait(state, Submission::Plan { request: *request, bootstrap }, effects);
        }
        Operation::Recover(target) => plan_recovery(state, &target, effects),
        Operation::Repair(id, on_loss) => plan_decision(state, id, on_loss, effects),
        Operation::Balance => plan_balance(state, effects),
        Operation::AskFreeSpace => free_space::update::open(state, None, None, effects),
        Operation::CleanUp(request) => {
            let volume = selection::selected_log_dir(state);
            request_cleanup(state, CleanupRequest { volume_dir: volume, ..*request }, effects);
        }
        Operation::ChangeCluster(request) => plan_change(state, request, effects),
        Operation::Failover(request) => open::start_admin_planning(state, Effect::PlanFailover(request), effects),
        Operation::AskRetention(_) if operation::admin::uses_retention_form(state) => {
            state.queue_action(Action::OpenForm(FormKind::Retention));
        }
        Operation::AskRetention(topic) => open_command_with(state, format!("retention {topic} set retention.ms=")),
        Operation::AskMoveTarget(name) => open_move_form(state, &name),
        Operation::AskDonor(name) => open_command_with(state, format!("salvage {} --from ", shell::quote(&name))),
        Operation::PrefillCommand(start) => open_command_with(state, start),
        Operation::ShowRecords(partition, place) => records::update::open_at(state, partition, &place, effects),
        Operation::Export(partition, from) => records::update::open_export(state, partition, from, effects),
        Operation::Report(report) => open_report(state, report, effects),
        Operation::SaveDeleted(arguments) => save_deleted_segments(state, arguments, effects),
        Operation::ListAppliedPlans => {
            state.view.pending = PendingAction::ShowAppliedPlans;
            state.view.show_notice(NoticeLevel::Note, "Reading the applied plans…", state.now);
            effects.push(Effect::ListAppliedPlans);
        }
        Operation::AskTruncateOffset(id) => {
            let name = state.world.logs.row(id).map(|row| row.dir_name.clone());
            truncate::open_truncate(state, name, effects);
        }
        Operation::Truncate(id, target) => plan_truncation(state, id, target, effects),
        Operation::Postpone(id) => postpone(state, id, effects),
        Operation::ShowPlan => open::show_offline_plan(state, effects),
        Operation::StopWork => stop_work(state, effects),
        Operation::EnableWrites => plan::update::on_write_command(state, effects),
        Operation::DisableWrites => {
            state.session.disable_writes();
            notify(state, effects, NoticeLevel::Note, "This session is read-only again.");
        }
        Operation::LockReadOnly => {
            state.session.lock_read_only("this session was locked with :read-only");
            notify(state, effects, NoticeLevel::Note, "This session stays read-only until you quit krescue.");
        }
    }
}

/// Plans a balance. A running broker moves the replicas itself, and krescue moves those of a stopped one.
fn plan_balance(state: &mut State, effects: &mut Effects) {
    if state.world.is_broker_down() {
        return plan_offline(state, Request::Balance { tolerance: DEFAULT_TOLERANCE }, effects);
    }
    let Some(broker) = state.world.broker.as_ref().and_then(|broker| broker.node_id) else {
        return notify(state, effects, NoticeLevel::Warn, "The id of this broker is unknown.");
    };
    let request = AdminRequest::Balance { broker, tolerance: DEFAULT_TOLERANCE };
    on_operation(state, Operation::ChangeCluster(request), effects);
}

/// Plans a change of the running cluster. A reset of consumer groups ends the reminder to check them.
fn plan_change(state: &mut State, request: AdminRequest, effects: &mut Effects) {
    if matches!(request, AdminRequest::ResetGroups(_)) {
        state.view.due_reports.remove("groups");
    }
    open::plan_change(state, request, effects);
}

/// Opens the form of a move. If the replica is unknown, the command line asks instead.
fn open_move_form(state: &mut State, dir_name: &str) {
    match (parse_partition(dir_name), operation::admin::selected_broker(state)) {
        (Ok(partition), Some(broker)) => move_replica::open(state, partition, broker),
        _ => open_command_with(state, format!("move {dir_name} to ")),
    }
}

fn postpone(state: &mut State, id: LogId, effects: &mut Effects) {
    if let Some(row) = state.world.logs.row_mut(id) {
        row.is_postponed = true;
        let text = format!("{} stays undecided. Kafka would still delete records from it at startup.", row.dir_name);
        notify(state, effects, NoticeLevel::Note, &text);
    }
    state.view.recovery_table.mark_outdated();
}

/// Returns the partition dirs of `target`, or reports that there are none.
fn require_dirs(state: &mut State, target: &OperationTarget, effects: &mut Effects) -> Option<Vec<PartitionDir>> {
    let logs = &state.world.logs;
    let rows = logs.rows().filter(|row| match target {
        OperationTarget::All => true,
        OperationTarget::Dir(dir) => row.dir == *dir,
        OperationTarget::Marked => state.view.recovery_table.marked_partitions.contains(&row.id),
        OperationTarget::Partition(id) => row.id == *id,
    });
    let dirs: Vec<_> = rows.filter_map(|row| PartitionDir::of_row(logs, row)).collect();
    if !dirs.is_empty() {
        return Some(dirs);
    }
    let text = match target {
        OperationTarget::Marked => "No partition is marked. Press Space in the Recovery pane to mark one.",
        _ => "That log dir has no partitions.",
    };
    notify(state, effects, NoticeLevel::Warn, text);
    None
}

/// Returns the partitions of `target`, or reports that there are none. The metadata log counts only if it is alone.
fn require_partitions(
    state: &mut State,
    target: &OperationTarget,
    effects: &mut Effects,
) -> Option<Vec<TopicPartition>> {
    let dirs = require_dirs(state, target, effects)?;
    let mut partitions: Vec<_> = dirs.iter().filter_map(PartitionDir::partition).collect();
    if dirs.len() > 1 {
        partitions.retain(|partition| partition.to_string() != METADATA_LOG_DIR);
    }
    partitions.sort();
    partitions.dedup();
    // A request without partitions would cover the whole broker.
    if partitions.is_empty() {
        notify(state, effects, NoticeLevel::Error, "No selected directory is a partition.");
        return None;
    }
    Some(partitions)
}

fn verify(state: &mut State, target: &OperationTarget, effects: &mut Effects) {
    let scope = if *target == OperationTarget::All {
        VerifyScope::All
    } else {
        let Some(dirs) = require_dirs(state, target, effects) else { return };
        VerifyScope::Partitions(dirs)
    };
    show_scan(state);
    open::start_verify(state, scope, effects);
}

/// Plans a truncation. A log dir that was shut down cleanly stays marked as clean.
fn plan_truncation(state: &mut State, id: LogId, target: TruncationTarget, effects: &mut Effects) {
    let logs = &state.world.logs;
    let hand_over = match logs.row(id).and_then(|row| logs.dir_of(row)?.stop_state) {
        Some(StopState::Clean) => HandOver::Clean,
        _ => state.view.partial_hand_over(),
    };
    if let Some([partition]) = require_partitions(state, &OperationTarget::Partition(id), effects).as_deref() {
        plan_offline(
            state,
            Request::Truncate { partition: partition.clone(), target, hand_over: Some(hand_over) },
            effects,
        );
    }
}

/// Plans the recovery of one partition with a decision about its damage.
fn plan_decision(state: &mut State, id: LogId, on_loss: OnLoss, effects: &mut Effects) {
    let Some(partitions) = require_partitions(state, &OperationTarget::Partition(id), effects) else { return };
    let mut recovery = RecoverRequest { partitions, ..RecoverRequest::default() };
    if on_loss != OnLoss::Ask {
        recovery.decisions = recovery.partitions.iter().map(|partition| (partition.clone(), on_loss)).collect();
    }
    plan_offline(state, Request::Recover(recovery.with_preferred_hand_over(state.view.partial_hand_over())), effects);
}

/// Sets the hand-over, which is the checkpoints and the marker that a recovery writes for Kafka's next startup. If the
/// newest plan is a recovery or a truncation, it is made again with that choice.
pub(super) fn set_hand_over(state: &mut State, hand_over: HandOver, effects: &mut Effects) {
    state.view.hand_over = hand_over;
    let has_hand_over = |shown: &&CurrentPlan| matches!(shown.plan.act, PlanKind::Recover | PlanKind::Truncate);
    let Some(shown) = state.world.plan.as_ref().filter(has_hand_over).cloned() else {
        let text = format!("Set for the next recovery. {}", startup_text(hand_over));
        notify(state, effects, NoticeLevel::Note, &text);
        return;
    };
    let refusal = if matches!(shown.request, Request::Undo(_)) {
        Some("An undo restores the checkpoints as they were, so there is nothing to choose.".to_owned())
    } else if hand_over == HandOver::Clean && !shown.request.recovers_whole_broker() {
        Some("Only a recovery of the whole broker can mark a clean shutdown. Type :recover for that.".to_owned())
    } else {
        operation::rules::offline_refusal(state)
    };
    if let Some(text) = refusal {
        notify(state, effects, NoticeLevel::Warn, &text);
    } else if let Some(request) = state.view.dialogs.submission_of(&shown.hash).cloned() {
        recover::update::replan_with_hand_over(state, request, effects);
    } else {
        plan_offline(state, shown.request.with_hand_over(hand_over), effects);
    }
}

/// Plans the recovery of `target`, or opens the newest plan if that is the same recovery.
fn plan_recovery(state: &mut State, target: &OperationTarget, effects: &mut Effects) {
    let request = if *target == OperationTarget::All {
        whole_recovery_request(state)
    } else {
        let Some(partitions) = require_partitions(state, target, effects) else { return };
        let recovery = RecoverRequest { partitions, ..RecoverRequest::default() };
        Request::Recover(recovery.with_preferred_hand_over(state.view.partial_hand_over()))
    };
    if can_reuse_plan(state, &request) {
        open::show_offline_plan(state, effects);
    } else {
        plan_offline(state, request, effects);
    }
}

/// Shows the Recovery pane, into which a scan reports.
fn show_scan(state: &mut State) {
    state.view.pending = PendingAction::Nothing;
    state.view.pane = PaneId::Recovery;
    state.view.overlays.clear();
}

/// Shows the plan that was requested, or passes it to the recovery form that waits for it.
pub(super) fn show_plan(state: &mut State, effects: &mut Effects) {
    if !recover::update::try_continue_with_scan(state, effects) {
        open::show_offline_plan(state, effects);
    }
}

/// Stops a job after its current step, or a scan at once.
pub(super) fn stop_work(state: &mut State, effects: &mut Effects) {
    let Some(work) = state.world.work.as_mut().filter(|work| work.is_running()) else {
        return;
    };
    work.is_stopping = true;
    effects.push(match &work.kind {
        WorkKind::Scan | WorkKind::Verify => Effect::CancelPlan,
        WorkKind::Apply { job, .. } => Effect::StopJob { job: job.clone() },
    });
    state.view.show_notice(NoticeLevel::Note, "Stopping…", state.now);
}

fn open_report(state: &mut State, report: ReportCommand, effects: &mut Effects) {
    state.view.due_reports.remove(report.kind.subcommand());
    state.view.overlays.push(Overlay::text(report.kind.title(), vec!["Reading…".to_owned()]));
    send_query(Query::Report(report), effects);
}

/// Saves deleted segments. It asks nothing, because it only adds files to the quarantine and seconds count.
pub(super) fn save_deleted_segments(state: &mut State, mut arguments: Vec<String>, effects: &mut Effects) {
    let refusal = match state.setup.source {
        ScreenSource::Recording => Some("A recording has no files to save.".to_owned()),
        ScreenSource::Host => state.session.write_refusal(),
    };
    if let Some(text) = refusal {
        return state.view.show_notice(NoticeLevel::Warn, text, state.now);
    }
    arguments.insert(0, "save".to_owned());
    open_report(state, ReportCommand::new(ReportKind::SaveDeleted, arguments), effects);
}

pub(super) fn on_query_answer(state: &mut State, answer: QueryAnswer) {
    match answer {
        QueryAnswer::Records(id, window) => records::update::on_window_read(state, id, window),
        QueryAnswer::RecordKeysProgress { id, percent } => segments::update::on_key_progress(state, id, percent),
        QueryAnswer::RecordKeys(id, result) => segments::update::on_key_result(state, id, result),
        QueryAnswer::GroupCommits(partition, commits) => {
            let viewer = state.view.record_viewer.as_mut();
            if let Some(viewer) = viewer.filter(|viewer| viewer.partition == partition) {
                viewer.group_commits = commits;
            }
        }
        QueryAnswer::Report(report, output) => {
            for overlay in &mut state.view.overlays {
                if let Overlay::Text { title, lines, .. } = overlay
                    && title == report.kind.title()
                {
                    lines.clone_from(&output);
                }
            }
        }
    }
}
