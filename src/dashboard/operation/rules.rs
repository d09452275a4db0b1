//! Gives an operation its menu text and its risk, and decides whether it is available now. The risk is class A (no data
//! loss), B (deletes what Kafka would delete) or C (deletes valid records).

use super::admin;
use crate::dashboard::action::{CHANGES_NOTHING, MenuItem, Operation, OperationTarget, PaneId, RISK_IN_PLAN};
use crate::dashboard::selection::selected_volume;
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

/// Returns the retention limits that the Segments pane previews, with their scope.
pub(crate) fn tried(state: &State) -> Option<CleanupGoal> {
    if state.view.pane != PaneId::Segments {
        return None;
    }
    let view = &state.view.segments;
    let limits = view.valid_limits()?;
    let facts = state.shown().retention.as_ref()?;
    let names = match view.scope(facts) {
        WhatIfScope::Partition(partition) => vec![partition.to_string()],
        WhatIfScope::Topic(topic) => [&[topic], view.more_topics()].concat(),
        WhatIfScope::Host => Vec::new(),
    };
    Some(CleanupGoal::Shorten { names, limits })
}

/// Returns the repair options of a damaged partition. One that is not available comes with the reason. Until the
/// automatic check has compared the options, all are listed, and only a plan shows whether one works.
pub(crate) fn repair_choices(state: &State, row: &PartitionRow) -> Vec<(OnLoss, Option<String>)> {
    let advice = state.shown().logs.advice().into_iter();
    let mut compared = advice.flat_map(|advice| &advice.repairs);
    if let Some(repairs) = compared.find(|repairs| repairs.dir_name == row.dir_name) {
        let options = repairs.options.iter().filter(|repair| repair.decision != OnLoss::Ask);
        return options.map(|repair| (repair.decision, repair.outcome.clone().err())).collect();
    }
    let Some(ask) = row.open_ask() else {
        let is_refused = matches!(row.verdict, Some(Verdict::Refused { .. }));
        return Vec::from_iter(is_refused.then_some((OnLoss::SetAside, None)));
    };
    let why_not = |option| if option == OnLoss::SetAside { ask.no_set_aside.as_deref() } else { None };
    OPTIONS.map(|option| (option, why_not(option).map(text::sentence))).to_vec()
}

pub(crate) fn item(state: &State, letter: char, act: Operation) -> MenuItem {
    MenuItem { letter, text: describe(state, &act), class: risk(state, &act), refused: refusal(state, &act), act }
}

fn describe(state: &State, act: &Operation) -> String {
    let world = &state.world;
    let name = |id: &LogId| world.logs.row(*id).map_or("", |row| &row.dir_name);
    let object = |target: &OperationTarget| match target {
        OperationTarget::All => "all log dirs".to_owned(),
        OperationTarget::Dir(dir) => {
            let dir = world.logs.dirs.get(*dir);
            dir.map_or_else(String::new, |dir| dir.label.clone())
        }
        OperationTarget::Marked => {
            let marked = state.view.table.marks.len() as u64;
            text::plural(marked, "marked partition", "marked partitions")
        }
        OperationTarget::Log(id) => name(id).to_owned(),
    };
    match act {
        Operation::Scan => "Scan what Kafka checks at startup".to_owned(),
        Operation::Verify(target) => format!("Verify every segment of {}", object(target)),
        Operation::VerifySkipped => "Verify the batches that the recovery has skipped".to_owned(),
        Operation::Preflight => "Check for startup problems".to_owned(),
        Operation::Plan(request) => match **request {
            Request::Fix => "Fix startup problems".to_owned(),
            Request::Metadata(..) => "Repair the metadata log".to_owned(),
            _ => String::new(),
        },
        Operation::Recover(target) => format!("Recover {}", object(target)),
        Operation::Decide(id, option) => format!("{}: {}", name(id), option_label(*option)),
        Operation::Leave(id) => format!("{}: {}", name(id), option_label(OnLoss::Ask)),
        Operation::AskTruncate(id) | Operation::Truncate(id, _) => format!("Truncate {}", name(id)),
        Operation::Balance => "Even out the log dirs".to_owned(),
        Operation::AskFree => "Free disk space".to_owned(),
        Operation::CleanUp(request) => describe_cleanup(state, &request.goal),
        Operation::ListKept => "Undo an applied plan".to_owned(),
        Operation::Change(AdminRequest::Cordon { broker, dir, on }) => {
            let verb = if *on { "Cordon" } else { "Uncordon" };
            format!("{verb} {dir} on broker {broker}")
        }
        Operation::Failover(request) => request.label(),
        Operation::AskMove(name) => format!("Move {name} to another log dir"),
        Operation::AskDonor(name) => format!("{name}: Salvage from another copy (a donor)"),
        Operation::Records(partition, _) => format!("Show the records of {}", partition.name),
        Operation::Export(partition, _) => format!("Export the records of {}", partition.name),
        // A menu that offers one of these has its own words for it.
        Operation::Change(_)
        | Operation::AskRetention(_)
        | Operation::AskCommand(_)
        | Operation::PlanWithOptions { .. }
        | Operation::Report(_)
        | Operation::SaveDeleted(_) => String::new(),
        Operation::ShowPlan => "Show the newest plan".to_owned(),
        Operation::Stop => match world.running() {
            Some(work) if work.is_apply() => "Stop the job after this step".to_owned(),
            Some(_) => "Stop the scan".to_owned(),
            None => "Stop a scan or a job".to_owned(),
        },
        Operation::Arm => "Enable changes".to_owned(),
        Operation::Disarm => "Return to read-only".to_owned(),
        Operation::ReadOnly => "Stay read-only until krescue ends".to_owned(),
    }
}

fn describe_cleanup(state: &State, goal: &CleanupGoal) -> String {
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
    let dir = selected_volume(state).and_then(|path| logs.dirs.get(logs.dir_at(&path)?));
    let place = dir.map_or_else(String::new, |dir| format!(" on {}", dir.label));
    format!("Delete {what}{place}")
}

fn risk(state: &State, act: &Operation) -> &'static str {
    match act {
        Operation::Scan
        | Operation::Verify(_)
        | Operation::VerifySkipped
        | Operation::Preflight
        | Operation::Leave(_)
        | Operation::Records(..)
        | Operation::Export(..)
        | Operation::Report(_) => CHANGES_NOTHING,
        Operation::AskTruncate(_) | Operation::Truncate(..) => class_label(Some(Class::C)),
        Operation::AskMove(_) => class_label(Some(Class::A)),
        Operation::CleanUp(request) if !request.goal.has_list() => class_label(Some(match request.goal {
            CleanupGoal::Leftovers => Class::A,
            CleanupGoal::PastRetention(_) => Class::B,
            _ => Class::C,
        })),
        Operation::AskFree
        | Operation::Recover(_)
        | Operation::Decide(..)
        | Operation::Balance
        | Operation::CleanUp(_)
        | Operation::Failover(_)
        | Operation::AskDonor(_)
        | Operation::PlanWithOptions { .. }
        | Operation::ListKept => RISK_IN_PLAN,
        Operation::Plan(request) if **request == Request::Fix => RISK_IN_PLAN,
        Operation::ShowPlan => {
            let plan = state.world.plan.as_ref();
            plan.map_or("", |shown| {
                PlanReview::of_offline(&shown.plan, &shown.hash, &state.view.dialogs.facts_of(shown).loss).risk().label
            })
        }
        _ => "",
    }
}

/// Returns why `act` is not available now.
pub(crate) fn refusal(state: &State, act: &Operation) -> Option<String> {
    let world = &state.world;
    let offline = || offline_refusal(state);
    match act {
        Operation::Scan
        | Operation::Verify(_)
        | Operation::VerifySkipped
        | Operation::Preflight
        | Operation::ListKept
        | Operation::AskFree
        | Operation::Balance
        | Operation::CleanUp(_) => busy(state),
        Operation::Recover(OperationTarget::Log(id)) => offline().or_else(|| cannot_recover(world.logs.row(*id)?)),
        Operation::Decide(id, option) => offline().or_else(|| {
            let mut choices = repair_choices(state, world.logs.row(*id)?).into_iter();
            choices.find(|(choice, _)| choice == option)?.1
        }),
        Operation::Plan(_)
        | Operation::Recover(_)
        | Operation::AskTruncate(_)
        | Operation::Truncate(..)
        | Operation::AskDonor(_)
        | Operation::PlanWithOptions { .. } => offline(),
        Operation::AskMove(_) if admin::is_stopped_here(state) => offline(),
        Operation::Records(..)
        | Operation::Export(..)
        | Operation::Report(_)
        | Operation::SaveDeleted(_)
        | Operation::Change(AdminRequest::ResetGroups(_)) => {
            (state.setup.subject == ScreenSource::Recording).then(|| "A recording does not hold this.".to_owned())
        }
        Operation::Change(_) | Operation::AskRetention(_) | Operation::AskMove(_) | Operation::AskCommand(_) => {
            admin::refusal(state, act)
        }
        Operation::Failover(request) => admin::failover_refusal(state, request),
        Operation::ShowPlan => {
            let text = "There is no plan yet. Press R, T, W or F to make one.";
            world.plan.is_none().then(|| text.to_owned())
        }
        Operation::Stop => match world.running() {
            None => Some("No scan or job is running.".to_owned()),
            Some(work) => work.stopping.then(|| "It is already stopping.".to_owned()),
        },
        Operation::Arm | Operation::ReadOnly => state.session.refusal(),
        Operation::Leave(_) | Operation::Disarm => None,
    }
}

/// Returns why the log dirs cannot be read for a plan now. A cleanup needs no more than that.
pub(crate) fn busy(state: &State) -> Option<String> {
    let text = match state.world.busy() {
        _ if state.world.broker.is_none() => "No broker is open.",
        _ if state.world.logs.check.is_at_gate => "A plan is about to be applied. Wait for it.",
        Some(work) if work.is_apply() => "A plan is being applied. Wait for it, or type :stop to stop it.",
        Some(_) => "A scan is running. Wait for it, or type :stop to stop it.",
        None => return None,
    };
    Some(text.to_owned())
}

/// Returns why no change to the broker's files can be planned now.
pub(crate) fn offline_refusal(state: &State) -> Option<String> {
    if let Some(why) = busy(state) {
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

fn cannot_recover(row: &PartitionRow) -> Option<String> {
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
