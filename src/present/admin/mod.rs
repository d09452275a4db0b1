//! The text about changes to the running cluster, for the command line and the dashboard.

pub(crate) mod combined;
mod deletions;
pub(crate) mod freed;
pub(crate) mod freeing;
mod next_check;
pub(crate) mod quotas;
pub(crate) mod report;
pub(crate) mod review;

pub(crate) use next_check::{next_check_text, wait_text};

use jiff::tz::TimeZone;

use super::account;
use super::balance::{move_text, pace_notes};
use crate::plan::loss::LossAccount;
use crate::plan::{BrokerResult, Class, LiveAction, LiveMirrors, LivePlan};
use crate::present::admin::freeing::Freeing;
use crate::present::text::{age, bytes, date_time, offset, plural};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::Quota;
use crate::terms::{CommandLine, Timestamp, shell};

/// What a restore of topic settings cannot do.
pub(crate) const NOT_RESTORED: &str = "Records that Kafka has deleted do not come back.";

pub(super) const LOSES_RECORDS: &str = "Class C: valid records are lost.";

/// The command line lists this many groups or mirrored partitions and counts the rest.
const MAX_RISKS: usize = 8;
/// The command line lists this many offset changes and counts the rest.
const MAX_OFFSET_CHANGES: usize = 24;

/// Lists the reasons why some consumer groups could not be checked.
pub(crate) fn unchecked_groups(plan: &LivePlan) -> Vec<String> {
    let reasons = plan.groups_unasked.iter();
    reasons.map(|why| format!("Not checked: {why}")).collect()
}

/// Lists the mirrors that may not have copied the deleted records.
pub(crate) fn mirror_risks(mirrors: &LiveMirrors) -> Vec<String> {
    [mirrors_below(mirrors), unchecked_mirrors(mirrors)].concat()
}

fn mirrors_below(mirrors: &LiveMirrors) -> Vec<String> {
    let mirrors = mirrors.below.iter().map(|below| {
        let mirror = &below.mirror;
        let partition = &below.partition;
        let copied = below.copied.map_or_else(
            || format!("is not known to have any of {partition}"),
            |copied| format!("has {partition} up to offset {}", offset(copied)),
        );
        let last_sync = below.last_sync.map(|at| format!("{} UTC", date_time(at, &TimeZone::UTC)));
        format!(
            "cluster {mirror} {copied}, so it may miss {} (last offset sync: {})",
            plural(below.uncopied, "offset", "offsets"),
            last_sync.as_deref().unwrap_or("unknown")
        )
    });
    mirrors.collect()
}

fn unchecked_mirrors(mirrors: &LiveMirrors) -> Vec<String> {
    let reasons = mirrors.unread.iter();
    reasons.map(|why| format!("Not checked: {why}")).collect()
}

/// Lists the committed offsets that a failover sets.
pub(crate) fn offset_changes(plan: &LivePlan) -> Vec<String> {
    let LiveAction::GroupPositions(positions) = &plan.act else {
        return Vec::new();
    };
    let changes = positions.changes.iter().map(|change| {
        let before = change.before.as_ref();
        let before = before.map_or_else(|| "none".to_owned(), |commit| offset(commit.offset));
        let after = offset(change.to.offset);
        format!("{} in {}: {before} -> {after}", change.group, change.partition)
    });
    changes.collect()
}

/// Lists the moves of a balance.
pub(crate) fn moves(plan: &LivePlan) -> Vec<String> {
    let LiveAction::Balance(planned) = &plan.act else {
        return Vec::new();
    };
    let moves = planned.moves.iter();
    moves
        .map(|planned_move| {
            move_text(&planned_move.partition, planned_move.bytes, &planned_move.from, &planned_move.to)
        })
        .collect()
}

/// Returns what else the operator should know before applying a plan.
pub(crate) fn notes(plan: &LivePlan) -> Vec<String> {
    [warnings(plan), deletion_notes(plan)].concat()
}

/// Explains how much and how soon Kafka frees.
pub(crate) fn deletion_notes(plan: &LivePlan) -> Vec<String> {
    let whole_segments = (plan.loss.bytes > Some(0))
        .then_some("Each replica frees at most this size, because Kafka deletes whole segments only.");
    let is_delayed = matches!(&plan.act, LiveAction::TopicConfigs { changes, .. }
        if !plan.deletes_nothing_now() && changes.iter().all(|change| change.key != "file.delete.delay.ms"));
    let delay = is_delayed.then_some(
        "Kafka removes the files 60 s after its retention check or compaction, by default. To skip the wait, also \
         set file.delete.delay.ms=0.",
    );
    whole_segments.into_iter().chain(delay).map(str::to_owned).collect()
}

/// Returns the side effects of a plan.
pub(crate) fn warnings(plan: &LivePlan) -> Vec<String> {
    let recreated = plan
        .made_anew
        .then_some("The topic was deleted and created again. The saved values belong to the earlier topic.");
    let of_action = match &plan.act {
        LiveAction::ProducerQuota { client_id: None, bytes_per_s: Some(_), .. } => Some(
            "It slows the producers of every topic, on each broker separately. --client-id limits one client only.",
        ),
        LiveAction::ProducerQuota { .. } => Some(
            "The quota applies to each broker separately. The Kafka protocol does not report how much each client writes.",
        ),
        LiveAction::GroupPositions(_) => {
            Some("Stop MirrorMaker 2 first, or its offset sync moves the groups forward again.")
        }
        _ => None,
    };
    let is_restore = plan.restores.is_some() && plan.topic().is_some();
    let own = [is_restore.then_some(NOT_RESTORED), recreated, of_action];
    let own = own.into_iter().flatten().map(str::to_owned);
    let pace = match &plan.act {
        LiveAction::Balance(planned) => pace_notes(planned),
        _ => Vec::new(),
    };
    plan.notes.iter().cloned().chain(own).chain(pace).collect()
}

/// Returns the command that shows which segments the new limits of `plan` delete.
pub(crate) fn what_if_command(plan: &LivePlan) -> Option<CommandLine> {
    let LiveAction::TopicConfigs { topic, changes } = &plan.act else {
        return None;
    };
    let limits: Vec<String> = changes
        .iter()
        .filter(|change| matches!(change.key.as_str(), "retention.ms" | "retention.bytes"))
        .filter_map(|change| Some(format!("{}={}", change.key, change.value.as_ref()?)))
        .collect();
    (!limits.is_empty())
        .then(|| CommandLine::segments().partition(format!("{topic}-0")).what_if(limits.join(",")).build())
}

/// Returns the label of a risk that its class does not describe.
fn risk_label(plan: &LivePlan) -> Option<&'static str> {
    match (plan.class(), &plan.act) {
        (Class::B, LiveAction::ProducerQuota { .. }) => Some("Affects all clients"),
        (Class::B, LiveAction::GroupPositions(_)) => Some("Overwrites offsets"),
        (Class::B, _) => Some("Kafka will delete data"),
        _ => None,
    }
}

/// Returns the text that follows the host name in the command line's confirmation of a loss.
pub(crate) fn loss_phrase(plan: &LivePlan) -> String {
    plan.loss.bytes.map_or_else(|| plan.object(), bytes)
}

/// Returns the command that plans to restore the values that `plan` has replaced, if its kind has one.
pub(crate) fn restoring(plan: &LivePlan) -> Option<CommandLine> {
    match &plan.act {
        LiveAction::TopicConfigs { topic, .. } => {
            Some(CommandLine::retention().topic(shell::name_argument(topic)).restore().build())
        }
        LiveAction::ProducerQuota { client_id, .. } => {
            Some(CommandLine::quota().restore().each(client_id, Builder::<Quota>::client_id).build())
        }
        LiveAction::GroupPositions(positions) => {
            Some(CommandLine::mirror_failover().flow(&positions.flow).restore().cluster(&positions.target).build())
        }
        LiveAction::DeleteRecords { .. }
        | LiveAction::MoveReplica { .. }
        | LiveAction::AbortTransaction(_)
        | LiveAction::Balance(_)
        | LiveAction::Cordon { .. } => None,
    }
}

/// Works like [`restoring`], for a plan that has saved values to restore.
pub(crate) fn restoring_saved(plan: &LivePlan) -> Option<CommandLine> {
    if plan.can_be_restored() { restoring(plan) } else { None }
}

/// Returns which brokers confirm a change, and which do not.
pub(crate) fn read_back(has: &[i32], has_not: &[i32]) -> Vec<String> {
    let brokers = |ids: &[i32]| super::leaders::brokers(std::collections::BTreeSet::from_iter(ids.iter().copied()));
    let has = (!has.is_empty()).then(|| format!("in effect, read back from {}", brokers(has)));
    let has_not = (!has_not.is_empty()).then(|| format!("NOT read back from {}", brokers(has_not)));
    has.into_iter().chain(has_not).collect()
}

/// The kind of a line in the result of an applied plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutcomeKind {
    /// The line describes the plan.
    Act,
    /// The line reports an immediate result.
    Done,
    /// The line reports freed space, or the time until it is freed.
    Freed,
    /// The line explains why segments remain.
    Stays,
    /// The line suggests a next step.
    Next,
}

/// One phrase of what an apply has reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ResultLine {
    Done(String),
    /// The time until the brokers' next retention check.
    NextCheck(String),
}

impl ResultLine {
    pub(crate) fn text(&self) -> &str {
        let (Self::Done(text) | Self::NextCheck(text)) = self;
        text
    }
}

/// Returns the labelled lines of an applied plan's result. `loss` is the account that was shown with the plan.
pub(crate) fn result_lines(
    (plan, loss): (&LivePlan, &LossAccount),
    done: &[ResultLine],
    freeing: Option<(&Freeing, &[BrokerResult])>,
    now: Timestamp,
) -> Vec<(OutcomeKind, &'static str, String)> {
    let mut lines = vec![
        (OutcomeKind::Act, "Changed", plan.description()),
        (OutcomeKind::Act, "Records", account::result_text(loss)),
    ];
    let offline = account::offline_lines(loss).into_iter();
    lines.extend(offline.map(|line| (OutcomeKind::Stays, line.label, line.text)));
    // The countdown replaces the fixed line about the next retention check.
    let is_current = |line: &&ResultLine| freeing.is_none() || !matches!(line, ResultLine::NextCheck(_));
    let done = done.iter().filter(is_current);
    lines.extend(done.map(|line| (OutcomeKind::Done, "Done", line.text().to_owned())));
    if let Some((freeing, brokers)) = freeing {
        let so_far = &freeing.so_far;
        if freeing.stays.is_none() {
            let text = wait_text(so_far, plan.act.cleaner_wait_ms().is_some(), now);
            lines.push((OutcomeKind::Freed, "Waiting", text));
        }
        let freed = brokers.iter().map(freed::line);
        lines.extend(freed.map(|text| (OutcomeKind::Freed, "Freed", text)));
        let stays = freeing.stays.iter().flatten();
        lines.extend(stays.map(|text| (OutcomeKind::Stays, "Remains", text.clone())));
    }
    if let Some(restore) = restoring_saved(plan) {
        lines.push((OutcomeKind::Next, "Restore", restore.apply().to_string()));
    }
    lines
}

/// Returns the reminder of a temporary change that is still in effect.
pub(crate) fn reminder(plan: &LivePlan, since: Timestamp, now: Timestamp) -> String {
    let (verb, command) = match plan.keep_request() {
        Some(keep) if plan.limits_size() => ("keep it", Some(keep.command_line())),
        _ => ("restore", restoring(plan)),
    };
    let step = command.map_or_default(|command| format!(" To {verb}: {}", command.apply()));
    format!("Temporary change, set {}: {}.{step}", age(since, now), report::readable_description(plan))
}
