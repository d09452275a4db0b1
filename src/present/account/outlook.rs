//! The short statements about a loss account that a verdict or a result is made of.

use super::{may_hang, partitions_of, total_text};
use crate::plan::loss::{Cause, Copies, Count, LossAccount, LossEntry, RecordState};
use crate::present::text;
use crate::terms::Order;
use std::collections::BTreeSet;

/// Returns what is lost apart from a plan, as one statement for each cause, worst first and without final periods.
/// The loss that a repair can still prevent comes first, and then the statements about the partition `first`.
pub(crate) fn outlook(account: &LossAccount, first: Option<&str>) -> Vec<String> {
    let statement = |cause, is_proved: bool, text: fn(String, &[&LossEntry]) -> String| {
        let entries = account.of_cause(cause);
        let entries = entries.filter(|entry| (entry.other_copies == Copies::Proved) == is_proved);
        let mut entries: Vec<_> = entries.collect();
        // What retention deletes too early is not added to what has expired.
        if entries.iter().any(|entry| entry.state != RecordState::Expired) {
            entries.retain(|entry| entry.cause != Cause::StartupRetention || entry.state != RecordState::Expired);
        }
        let is_first =
            entries.iter().any(|entry| entry.state != RecordState::Expired && Some(entry.partition.as_str()) == first);
        let is_avoidable = cause == Cause::StartupRecovery && !is_proved;
        (!entries.is_empty()).then(|| ((!is_avoidable, !is_first), text(brief(&entries), &entries)))
    };
    let statements = [
        statement(Cause::StartupRecovery, false, |records, _| format!("Kafka would delete {records}")),
        statement(Cause::AlreadyLost, false, |records, entries| has_lost(&records, entries)),
        statement(Cause::StartupTruncation, false, |records, entries| follows_leader(&records, entries)),
        statement(Cause::StartupRecovery, true, |records, _| format!("Kafka would delete and refetch {records}")),
        statement(Cause::AlreadyLost, true, |records, _| format!("Kafka will fetch {records} from the leader")),
        may_hang(account).map(|text| ((true, true), text)),
        statement(Cause::StartupRetention, false, |records, _| format!("retention will delete {records}")),
    ];
    let mut statements: Vec<_> = statements.into_iter().flatten().collect();
    statements.order_by_key(|(is_later, _)| *is_later);
    statements.into_iter().map(|(_, text)| text).collect()
}

/// Returns the statement about the counted records that are gone already and cannot be fetched again.
pub(crate) fn lost_before(account: &LossAccount) -> Option<String> {
    let lost = account.of_cause(Cause::AlreadyLost);
    let lost: Vec<_> = lost.filter(|entry| entry.other_copies != Copies::Proved).collect();
    let is_counted = |entry: &&LossEntry| matches!(entry.count, Count::Exact(1..) | Count::AtLeast(1..));
    (lost.iter().any(is_counted)).then(|| has_lost(&brief(&lost), &lost))
}

fn has_lost(what: &str, entries: &[&LossEntry]) -> String {
    if !entries.iter().all(|entry| entry.accepted) {
        return format!("this broker has lost {what}");
    }
    // The plan that deleted the records has counted them all. The files now show only a lower bound, which would be a
    // second number for the same loss.
    let is_bound = matches!(Count::total(entries.iter().copied()), Count::AtLeast(_));
    let what = if is_bound { format!("records of {}", brief_partitions(entries)) } else { what.to_owned() };
    format!("this broker has lost {what}, and that loss was accepted")
}

/// Describes a truncation to the leader. One that stays above the high watermark is routine, and allows the start.
fn follows_leader(what: &str, entries: &[&LossEntry]) -> String {
    if entries.iter().all(|entry| entry.other_copies == Copies::Unknown) {
        return format!("as usual after a leader change, Kafka will drop what was not fully replicated: {what}");
    }
    format!("Kafka will truncate {what} to follow the leader")
}

/// Says what the start of a broker loses if it becomes leader although another replica is better.
pub(crate) fn outranked_text(account: &LossAccount) -> String {
    let entries: Vec<_> = account.of_cause(Cause::StartupTruncation).collect();
    let then = if entries.is_empty() {
        "although another replica is better".to_owned()
    } else {
        format!("and Kafka would then truncate {}", brief(&entries))
    };
    format!("this broker would become leader, {then}")
}

/// Sums up entries without their offsets.
fn brief(entries: &[&LossEntry]) -> String {
    let partitions = brief_partitions(entries);
    let total = Count::total(entries.iter().copied());
    let all = |state| entries.iter().all(|entry| entry.state == state);
    let amount = total_text(entries);
    match total {
        _ if all(RecordState::Expired) => {
            let size = text::bytes(entries.iter().map(|entry| entry.bytes).sum());
            format!("{size} of expired records from {partitions}")
        }
        Count::Unknown if all(RecordState::Incomplete) => {
            format!("the incomplete last batch of {partitions}")
        }
        _ => format!("{amount} of {partitions}"),
    }
}

fn brief_partitions(entries: &[&LossEntry]) -> String {
    /// A longer list of names gives way to their number.
    const MAX_LENGTH: usize = 60;
    let names: BTreeSet<_> = entries.iter().map(|entry| &entry.partition).collect();
    match partitions_of(entries) {
        list if names.len() == 1 || list.len() <= MAX_LENGTH => list,
        _ => text::plural(names.len() as u64, "partition", "partitions"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::Offset;

    #[test]
    fn an_accepted_loss_is_counted_only_if_its_count_is_exact() {
        let text = |count, accepted| {
            let entry = LossEntry::new("t-0", (Some(Offset(5)), None), Cause::AlreadyLost, RecordState::Missing);
            let mut account = LossAccount::default();
            account.merge([LossEntry { count, accepted, ..entry }]);
            outlook(&account, None).concat()
        };
        assert_eq!(text(Count::AtLeast(7), false), "this broker has lost at least 7 records of t-0");
        assert_eq!(text(Count::AtLeast(7), true), "this broker has lost records of t-0, and that loss was accepted");
        assert_eq!(text(Count::Exact(7), true), "this broker has lost 7 records of t-0, and that loss was accepted");
    }

    #[test]
    fn only_a_truncation_above_the_high_watermark_is_called_usual() {
        let text = |other_copies| {
            let range = (Some(Offset(0)), Some(Offset(37)));
            let entry = LossEntry::new("t-0", range, Cause::StartupTruncation, RecordState::Valid);
            let mut account = LossAccount::default();
            account.merge([LossEntry { other_copies, count: Count::Exact(37), ..entry }]);
            outlook(&account, None).concat()
        };
        assert!(text(Copies::Unknown).starts_with("as usual after a leader change"));
        assert_eq!(text(Copies::None), "Kafka will truncate 37 records of t-0 to follow the leader");
    }

    #[test]
    fn a_loss_that_can_be_prevented_comes_before_one_that_kafka_refetches() {
        let cut = |name, other_copies| LossEntry {
            other_copies,
            ..LossEntry::new(name, (Some(Offset(0)), Some(Offset(9))), Cause::StartupRecovery, RecordState::Valid)
        };
        let mut account = LossAccount::default();
        account.merge([cut("clicks-0", Copies::Proved), cut("ledger-0", Copies::None)]);
        let statements = outlook(&account, Some("clicks-0"));
        assert!(statements[0].ends_with("ledger-0"), "{statements:?}");
    }
}
