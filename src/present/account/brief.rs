//! The short form of a loss account, for a dialog that has the long form behind a key.

use super::{cause_lines, caveat_lines, copies_lines, count_text, groups_line, lower_limit, offline_lines, weighed};
use crate::plan::loss::{Cause, Copies, Count, LossAccount, LossEntry, RecordState};
use crate::present::plan_line::{PlanLine, Tone, line};

/// Returns the lost records, their other copies, and the groups that are known to notice.
/// `when` says from when the running cluster shows the loss.
pub(crate) fn lines(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let mut lines = cause_lines(account);
    lines.extend(common_copies(account).map_or_else(|| copies_lines(account), |line| vec![line]));
    lines.extend(consequences(account, when));
    lines
}

/// Like [`lines`], with one total in place of the partitions, for a change to the running cluster.
pub(crate) fn total_lines(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let total = (!account.entries.is_empty()).then(|| line("Deletes", Tone::Danger, result_text(account)));
    total.into_iter().chain(consequences(account, when)).collect()
}

fn consequences(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let mut lines = offline_lines(account);
    lines.extend(groups_line(account).filter(|line| line.tone != Tone::Plain));
    lines.extend(caveat_lines(account, when));
    lines
}

/// Describes the other copies without naming partitions, if the same holds for all entries.
fn common_copies(account: &LossAccount) -> Option<PlanLine> {
    let first = weighed(account).next()?;
    let kind = |entry: &LossEntry| (entry.other_copies, entry.on_all_replicas, entry.on_leader);
    if first.on_leader || weighed(account).any(|entry| kind(entry) != kind(first)) {
        return None;
    }
    let text = match first.other_copies {
        _ if first.on_all_replicas => "All replicas delete these records.",
        _ if account.of_cause(Cause::OtherBrokers).next().is_some() => {
            "Once this broker leads, the others delete the same records."
        }
        Copies::None => "No other copy has these records.",
        Copies::Unknown => "It is unknown whether another replica has them.",
        Copies::Proved => {
            return Some(line("Replicas", Tone::Good, "Kafka refetches them from the leader."));
        }
    };
    Some(line("Replicas", Tone::Danger, text))
}

/// Returns what an applied plan has deleted itself, as one sentence.
pub(crate) fn result_text(account: &LossAccount) -> String {
    let deleted = account.of_cause(Cause::Plan);
    let lost = account.deleted_by_plan();
    let count = count_text(Count::total(lost.clone()));
    let all = |state| deleted.clone().all(|entry| entry.state == state);
    match lost.clone().next() {
        Some(first) if first.on_all_replicas => format!("All replicas delete {count}."),
        Some(_) if lost.clone().all(|entry| entry.state == RecordState::Replica) => {
            "Deleted this broker's copy.".to_owned()
        }
        Some(_) => format!("Deleted {count}."),
        None if !account.lower_limits.is_empty() => lower_limit::result_text(account).to_owned(),
        None if deleted.clone().next().is_none() => "Deleted no record.".to_owned(),
        None if all(RecordState::Expired) => "The deleted records had expired.".to_owned(),
        None => "Kafka refetches the deleted records.".to_owned(),
    }
}
