//! Gives an operation its menu text and its risk, and decides whether it is available now. The risk is class A (no data
//! loss), B (deletes what Kafka would delete) or C (deletes valid records).

use super::admin;
use crate::dashboard::action::{CHANGES_NOTHING, MenuItem, Operation, OperationTarget, PaneId, RISK_IN_PLAN};
use crate::dashboard::selection::selected_log_dir;
use crate::dashboard::state::logs::row::{LogId, PartitionRow};
use crate::dashboard::state::{ScreenSource, State};
use crate::plan::cleanup::CleanupGoal;
use crate::plan::retention::WhatIfScope;
use crate::plan::{AdminRequest, Class, OnLoss, Verdict};
use crate::present::confirm::class_label;
use crate::present::facts::BrokerRunState;
use crate::present::offline::repair_options::{OPTIONS, option_label};
use crate::present::offline::request::Request;
use crate::present::review::PlanReview;
use crate::present::text::{self, with_period};

/// Returns the cleanup that would delete by the retention limits that the Segments pane previews.
pub(crate) fn previewed_cleanup(state: &State) -> Option<CleanupGoal> {
    if state.view.pane != PaneId::Segments {
        return None;
    }
    let view = &state.view.segments;
    let limits = view.valid_limits()?;
    let facts = state.world_on_screen().retention.as_ref()?;
    let names = match view.limits_scope(facts) {
        WhatIfScope::Partition(partition) => vec![partition.to_string()],
        WhatIfScope::Topic(topic) => [&[topic], view.more_topics()].concat(),
        WhatIfScope::Host => Vec::new(),
    };
    Some(CleanupGoal::Shorten { names, limits })
}

/// Returns the repair options of a damaged partition. One that is not available comes with the reason. Until the
/// automatic check has compared the options, all are listed, and only a plan shows whether one works. `OnLoss::Ask`
/// only postpones the decision, and `SetAside` moves the replica away so that Kafka refetches it.
pub(crate) fn repair_choices(state: &State, row: &PartitionRow) -> Vec<(OnLoss, Option<String>)> {
    let mut compared_partitions = state.world_on_screen().logs.advice().into_iter().flat_map(|advice| &advice.repairs);
    if let Some(repairs) = compared_partitions.find(|repairs| repairs.dir_name == row.dir_name) {
        let options = repairs.options.iter().filter(|repair| repair.decision != OnLoss::Ask);
        return options.map(|repair| (repair.decision, repair.outcome.clone().err())).collect();
    }
    let Some(open_decision) = row.open_decision() else {
        // A partition that Kafka cannot load can only be moved away and refetched.
        let is_refused = matches!(row.verdict, Some(Verdict::Refused { .. }));
        return Vec::from_iter(is_refused.then_some((OnLoss::SetAside, None)));
    };
    let why_not = |option| if option == OnLoss::SetAside { open_decision.no_set_aside.as_deref() } else { None };
    OPTIONS.map(|option| (option, why_not(option).map(text::sentence))).to_vec()
}

pub(crate) fn menu_item(state: &State, letter: char, operation: Operation) -> MenuItem {
    let text = menu_text(state, &operation);
    MenuItem { letter, text, risk: risk_label(state, &operation), refusal: refusal(state, &operation), operation }
}

fn menu_text(state: &State, operation: &Operation) -> String {
    let world = &state.world;
    let name = |id: &LogId| world.logs.row(*id).map_or("", |row| &row.dir_name);
    let target_text = |target: &OperationTarget| match target {
        OperationTarget::All => "all log dirs".to_owned(),
        OperationTarget::Dir(index) => world.logs.dirs.get(*index).map_or_else(String::new, |dir| dir.label.clone()),
        OperationTarget::Marked => {
            let marked = state.view.recovery_table.marked_partitions.len() as u64;
            text::plural(marked, "marked partition", "marked partitions")
        }
        OperationTarget::Partition(id) => name(id).to_owned(),
    };
    match operation {
        Operation::Scan => "Scan what Kafka checks at startup".to_owned(),
        Operation::Verify(target) => format!("Verify every segment of {}", target_text(target)),
        Operation::VerifySkipped => "Verify the batches that the recovery has skipped".to_owned(),
        Operation::Preflight => "Check for startup problems".to_owned(),
        Operation::Plan(request) => match **request {
            Request::Fix => "Fix startup problems".to_owned(),
            Request::Metadata(..) => "Repair the metadata log".to_owned(),
            _ => String::new(),
        },
        Operation::Recover(target) => format!("Recover {}", target_text(target)),
        Operation::Repair(id, option) => format!("{}: {}", name(id), option_label(*option)),
        Operation::Postpone(id) => format!("{}: {}", name(id), option_label(OnLoss::Ask)),
        Operation::AskTruncateOffset(id) | Operation::Truncate(id, _) => format!("Truncate {}", name(id)),
        Operation::Balance => "Even out the log dirs".to_owned(),
        Operation::AskFreeSpace => "Free disk space".to_owned(),
        Operation::CleanUp(request) => cleanup_text(state, &request.goal),
        Operation::ListAppliedPlans => "Undo an applied plan".to_owned(),
        Operation::ChangeCluster(AdminRequest::Cordon { broker, dir, on }) => {
            let verb = if *on { "Cordon" } else { "Uncordon" };
            format!("{verb} {dir} on broker {broker}")
        }
        Operation::Failover(request) => request.label(),
        Operation::AskMoveTarget(name) => format!("Move {name} to another log dir"),
        Operation::AskDonor(name) => format!("{name}: Salvage from another copy (a donor)"),
        Operation::ShowRecords(partition, _) => format!("Show the records of {}", partition.name),
        Operation::Export(partition, _) => format!("Export the records of {}", partition.name),
        // A menu that offers one of these has its own words for it.
        Operation::ChangeCluster(_)
        | Operation::AskRetention(_)
        | Operation::PrefillCommand(_)
        | Operation::PlanWithOptions { .. }
        | Operation::Report(_)
        | Operation::SaveDeleted(_) => String::new(),
        Operation::ShowPlan => "Show the newest plan".to_owned(),
        Operation::StopWork => match world.running_work() {
            Some(work) if work.is_job() => "Stop the job after this step".to_owned(),
            Some(_) => "Stop the scan".to_owned(),
            None => "Stop a scan or a job".to_owned(),
        },
        Operation::EnableWrites => "Enable changes".to_owned(),
        Operation::DisableWrites => "Return to read-only".to_owned(),
        Operation::LockReadOnly => "Stay read-only until krescue ends".to_owned(),
    }
}

fn cleanup_text(state: &State, goal: &CleanupGoal) -> String {
    let what = match goal {
        CleanupGoal::Shorten { names, limits } if names.is_empty() => {
            return format!("Delete from all topics by {limits}");
        }
        CleanupGoal::Shorten { names, limits } => return format!("Delete from {} by {limits}", names.join(", ")),
        CleanupGoal::Leftovers => "stale files",
        CleanupGoal::Strays => "stray partitions",
        CleanupGoal::PastRetention(_) => "expired segments",
        CleanupGoal::Free(_) | CleanupGoal::Marked(_) => "the marked items",
    };
    let logs = &state.world.logs;
    let dir = selected_log_dir(state).and_then(|path| logs.dirs.get(logs.dir_index(&path)?));
    let place = dir.map_or_else(String::new, |dir| format!(" on {}", dir.label));
    format!("Delete {what}{place}")
}

/// Returns the text of the RISK column. It is empty for an operation that has no risk to show.
fn risk_label(state: &State, operation: &Operation) -> &'static str {
    match operation {
        Operation::Scan
        | Operation::Verify(_)
        | Operation::VerifySkipped
        | Operation::Preflight
        | Operation::Postpone(_)
        | Operation::ShowRecords(..)
        | Operation::Export(..)
        | Operation::Report(_) => CHANGES_NOTHING,
        Operation::AskTruncateOffset(_) | Operation::Truncate(..) => class_label(Some(Class::C)),
        Operation::AskMoveTarget(_) => class_label(Some(Class::A)),
        // A goal with a list frees an amount or marked rows, so its risk depends on the selection.
        Operation::CleanUp(request) if !request.goal.has_list() => class_label(Some(match request.goal {
            CleanupGoal::Leftovers => Class::A,
            CleanupGoal::PastRetention(_) => Class::B,
            _ => Class::C,
        })),
        Operation::AskFreeSpace
        | Operation::Recover(_)
        | Operation::Repair(..)
        | Operation::Balance
        | Operation::CleanUp(_)
        | Operation::Failover(_)
        | Operation::AskDonor(_)
        | Operation::PlanWithOptions { .. }
        | Operation::ListAppliedPlans => RISK_IN_PLAN,
        Operation::Plan(request) if **request == Request::Fix => RISK_IN_PLAN,
        Operation::ShowPlan if let Some(shown) = &state.world.plan => {
            PlanReview::of_offline(&shown.plan, &shown.hash, &state.view.dialogs.facts_of(shown).loss).risk().label
        }
        _ => "",
    }
}

pub(crate) fn refusal(state: &State, operation: &Operation) -> Option<String> {
    let world = &state.world;
    match operation {
        Operation::Scan
        | Operation::Verify(_)
        | Operation::VerifySkipped
        | Operation::Preflight
        | Operation::ListAppliedPlans
        | Operation::AskFreeSpace
        | Operation::Balance
        | Operation::CleanUp(_) => busy_refusal(state),
        Operation::Recover(OperationTarget::Partition(id)) => {
            offline_refusal(state).or_else(|| recovery_refusal(world.logs.row(*id)?))
        }
        Operation::Repair(id, option) => offline_refusal(state).or_else(|| {
            let mut choices = repair_choices(state, world.logs.row(*id)?).into_iter();
            choices.find(|(choice, _)| choice == option)?.1
        }),
        Operation::Plan(_)
        | Operation::Recover(_)
        | Operation::AskTruncateOffset(_)
        | Operation::Truncate(..)
        | Operation::AskDonor(_)
        | Operation::PlanWithOptions { .. } => offline_refusal(state),
        Operation::AskMoveTarget(_) if admin::is_own_broker_stopped(state) => offline_refusal(state),
        Operation::ShowRecords(..)
        | Operation::Export(..)
        | Operation::Report(_)
        | Operation::SaveDeleted(_)
        | Operation::ChangeCluster(AdminRequest::ResetGroups(_)) => {
            (state.setup.source == ScreenSource::Recording).then(|| "A recording does not hold this.".to_owned())
        }
        Operation::ChangeCluster(_)
        | Operation::AskRetention(_)
        | Operation::AskMoveTarget(_)
        | Operation::PrefillCommand(_) => admin::refusal(state, operation),
        Operation::Failover(request) => admin::failover_refusal(state, request),
        Operation::ShowPlan => {
            world.plan.is_none().then(|| "There is no plan yet. Press R, T, W or F to make one.".to_owned())
        }
        Operation::StopWork => match world.running_work() {
            None => Some("No scan or job is running.".to_owned()),
            Some(work) => work.is_stopping.then(|| "It is already stopping.".to_owned()),
        },
        Operation::EnableWrites | Operation::LockReadOnly => state.session.write_refusal(),
        Operation::Postpone(_) | Operation::DisableWrites => None,
    }
}

/// Returns why the log dirs cannot be read for a plan now. A cleanup needs no more than that.
pub(crate) fn busy_refusal(state: &State) -> Option<String> {
    let text = if state.world.broker.is_none() {
        "No broker is open."
    } else if state.world.logs.check.is_at_gate {
        // The gate checks a confirmed plan against the disk before its job starts.
        "A plan is about to be applied. Wait for it."
    } else if state.world.requested_work()?.is_job() {
        "A plan is being applied. Wait for it, or type :stop to stop it."
    } else {
        "A scan is running. Wait for it, or type :stop to stop it."
    };
    Some(text.to_owned())
}

/// Returns why no change to the broker's files can be planned now.
pub(crate) fn offline_refusal(state: &State) -> Option<String> {
    if let Some(why) = busy_refusal(state) {
        return Some(why);
    }
    let cause = match state.world.broker_state()? {
        BrokerRunState::Down => return None,
        BrokerRunState::Running { pid: Some(pid) } => format!("The broker is running (pid {pid})."),
        BrokerRunState::Running { pid: None } => "The broker is running.".to_owned(),
        BrokerRunState::Unknown { why } => with_period(&format!("It is unknown whether the broker is running: {why}")),
    };
    Some(format!("{cause} krescue changes its files only while it is stopped."))
}

fn recovery_refusal(row: &PartitionRow) -> Option<String> {
    let name = &row.dir_name;
    let text = match row.verdict.as_ref()? {
        Verdict::Refused { cause } => format!("Kafka cannot load {name}: {cause}"),
        Verdict::Unreadable { cause } => format!("{name} cannot be read: {cause}"),
        Verdict::Skipped { why } => format!("{name} is skipped: {why}"),
        Verdict::Ask(_) => {
            format!("{name} needs a decision, because Kafka would delete valid records. Press R to compare the repairs")
        }
        _ => return None,
    };
    Some(with_period(&text))
}
