//! The text of a loss account. Every statement about lost records comes from here.

pub(crate) mod brief;
pub(crate) mod claim;
mod groups;
mod lower_limit;
mod outlook;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use self::groups::{groups_line, groups_text};
pub(crate) use self::outlook::{lost_before, outlook, outranked_text};
use super::cleanup::compaction;
use super::loss::{MAX_NAMES, names_text};
use super::plan_line::{PlanLine, Tone, line};
use super::text::{self, capitalized, plural};
use crate::plan::RecoveryPlan;
use crate::plan::loss::{Cause, Copies, Count, GroupEffect, LossAccount, LossEntry, RecordState, Unchecked};
use crate::terms::{CommandLine, Order};

const NO_HIGH_WATERMARK: &str = "Whether the partitions without a checkpointed high watermark have lost their ends.";

/// Returns a number of records with its certainty: `at least 100 records`.
pub(crate) fn count_text(count: Count) -> String {
    let records = |count| plural(count, "record", "records");
    match count {
        Count::Exact(count) => records(count),
        Count::AtLeast(count) => format!("at least {}", records(count)),
        Count::AtMost(count) => format!("up to {}", records(count)),
        Count::Unknown => "an unknown number of records".to_owned(),
    }
}

/// What a verdict says about a host that has lost writes.
pub(crate) const LOST_WRITES: &str = "if writes did not reach the disk, any partition can lack its newest records";

/// Returns the sum of `entries`. A lower bound is followed by the upper bounds that it leaves out.
fn total_text(entries: &[&LossEntry]) -> String {
    let total = Count::total(entries.iter().copied());
    let bounded = entries.iter().copied();
    let bounded = Count::total(bounded.filter(|entry| matches!(entry.count, Count::AtMost(_))));
    match (total, bounded) {
        (Count::AtLeast(_), Count::AtMost(more)) => {
            format!("{}, and up to {} more,", count_text(total), text::count(more))
        }
        _ => count_text(total),
    }
}

/// Describes one entry: `207 records of payments-1 (offsets 333 to 539, 96.0 KiB)`.
pub(crate) fn entry_text(entry: &LossEntry) -> String {
    let offsets = match (entry.first_offset, entry.last_offset) {
        _ if entry.state == RecordState::Replica => None,
        (Some(first), Some(last)) if first == last => Some(format!("offset {}", text::offset(first))),
        (Some(first), Some(last)) => Some(format!("offsets {} to {}", text::offset(first), text::offset(last))),
        (Some(first), None) => Some(format!("from offset {}", text::offset(first))),
        (None, _) => None,
    };
    let state = match entry.state {
        RecordState::Damaged => Some("corrupt".to_owned()),
        RecordState::Expired => Some("expired".to_owned()),
        RecordState::Uncommitted => Some("uncommitted".to_owned()),
        _ => None,
    };
    let size = (entry.bytes > 0 && !is_cleaned_up(entry)).then(|| text::bytes(entry.bytes));
    let accepted = entry.accepted.then(|| "accepted".to_owned());
    let details: Vec<_> = [offsets, state, size, accepted].into_iter().flatten().collect();
    let name = &entry.partition;
    let what = match (entry.state, entry.count) {
        (RecordState::Replica, _) => format!("this broker's replica of {name}"),
        (RecordState::Uncommitted, _) => format!("the open transaction's records of {name}"),
        (RecordState::Incomplete, Count::Unknown) => format!("the incomplete last batch of {name}"),
        (_, count) => format!("{} of {name}", count_text(count)),
    };
    if details.is_empty() {
        return what;
    }
    format!("{what} ({})", details.join(", "))
}

/// Checks for expired segments that a plan deletes. Their size includes the indexes, so it is shown only as freed space.
fn is_cleaned_up(entry: &LossEntry) -> bool {
    entry.cause == Cause::Plan && entry.state == RecordState::Expired && !entry.on_all_replicas
}

/// Describes a few entries one by one, or the sum of many.
pub(crate) fn entries_text(all: &[&LossEntry]) -> String {
    // A segment below the log start offset has no records left to count.
    let mut counted = all.to_vec();
    counted.retain(|entry| !is_cleaned_up(entry) || entry.first_offset.is_some());
    let entries = if counted.is_empty() { all } else { counted.as_slice() };
    if entries.len() < MAX_NAMES {
        let each: Vec<_> = entries.iter().map(|entry| entry_text(entry)).collect();
        return each.join(" and ");
    }
    let total = total_text(entries);
    let is_expired = entries.iter().all(|entry| entry.state == RecordState::Expired);
    let size = match entries.iter().map(|entry| entry.bytes).sum() {
        0 => String::new(),
        _ if entries.iter().all(|entry| is_cleaned_up(entry)) => " (expired)".to_owned(),
        bytes if is_expired => format!(" (expired, {})", text::bytes(bytes)),
        bytes => format!(" ({})", text::bytes(bytes)),
    };
    format!("{total} of {}{size}", partitions_of(entries))
}

/// Names the partitions of `entries`, the one that loses the most first.
fn partitions_of(entries: &[&LossEntry]) -> String {
    let mut sizes = BTreeMap::<&str, (u64, u64)>::new();
    for entry in entries {
        let (records, bytes) = sizes.entry(&entry.partition).or_default();
        *records = records.saturating_add(entry.count.number().unwrap_or(0));
        *bytes = bytes.saturating_add(entry.bytes);
    }
    let mut names = sizes.keys().copied().collect::<Vec<_>>();
    names.order_by_key(|name| Reverse(sizes.get(name)));
    match names.as_slice() {
        [largest, rest @ ..] if names.len() > MAX_NAMES => {
            format!("{largest} and {} other partitions", rest.len())
        }
        names => names_text(names),
    }
}

pub(crate) fn label(cause: Cause) -> &'static str {
    match cause {
        Cause::Plan => "Deletes",
        Cause::StartupRecovery => "Kafka drops",
        Cause::AlreadyLost => "Lost before",
        Cause::StartupTruncation => "Diverged",
        Cause::OtherBrokers => "Replicas",
        Cause::StartupRetention => "Retention",
    }
}

fn tone(entries: &[&LossEntry]) -> Tone {
    let is_routine = |entry: &&LossEntry| entry.cause == Cause::StartupRetention;
    let is_loss = |entry: &&LossEntry| entry.is_data_loss() && entry.state != RecordState::Incomplete;
    match entries {
        _ if entries.iter().any(is_loss) => Tone::Danger,
        _ if entries.iter().all(is_routine) => Tone::Plain,
        _ => Tone::Warn,
    }
}

/// Returns the account in a few lines: one for each cause, then the other copies and the consumer groups.
pub(crate) fn lines(account: &LossAccount) -> Vec<PlanLine> {
    lines_with(account, "After the start")
}

/// `when` says from when the running cluster shows the loss.
fn lines_with(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let mut lines = record_lines(account);
    lines.extend(groups_line(account));
    lines.extend(caveat_lines(account, when));
    lines
}

/// Returns what may be lost beyond the entries.
fn caveat_lines(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let mut lines = lower_limit::lines(account);
    lines.extend(split_line(account));
    lines.extend(may_hang(account).map(|what| {
        let text = format!(
            "{}, if its marker is lost. Ending it discards its records too. {when}, run {}.",
            capitalized(&what),
            CommandLine::transactions()
        );
        line("Also", Tone::Warn, text)
    }));
    if account.unchecked.contains(&Unchecked::LostWrites) {
        let text = "The host may have lost writes, so any partition can lack its newest records.";
        lines.push(line("Unknown", Tone::Warn, text));
    } else if account.unchecked.contains(&Unchecked::LogEnds) && !account.entries.is_empty() {
        lines.push(line("Unknown", Tone::Warn, NO_HIGH_WATERMARK));
    }
    let shown =
        [Unchecked::Config, Unchecked::RecordSizes, Unchecked::Transactions, Unchecked::SplitTransactions].into_iter();
    let shown = shown.filter(|check| account.unchecked.contains(check));
    lines.extend(shown.map(|check| line("Unknown", Tone::Warn, unchecked_text(check))));
    lines
}

/// Names the open transactions that lose their first records.
fn split_line(account: &LossAccount) -> Option<PlanLine> {
    let split: Vec<_> = account.entries.iter().filter(|entry| entry.split_transaction.is_some()).collect();
    let (entry, others) = split.split_first()?;
    let transaction = entry.split_transaction?;
    let producer = transaction.producer_id.map_or_default(|id| format!("producer {}, ", id.0));
    let others =
        if others.is_empty() { String::new() } else { format!(" The same holds in {}.", partitions_of(others)) };
    let text = format!(
        "An open transaction in {} ({producer}from offset {}). If it commits, consumers get only a part of it.{others}",
        entry.partition,
        text::offset(transaction.first_offset)
    );
    Some(line("Splits", Tone::Danger, text))
}

/// Names the transactions whose marker may be among the lost records.
fn may_hang(account: &LossAccount) -> Option<String> {
    let lost = account.entries.iter().filter(|entry| entry.is_data_loss());
    let open: Vec<_> = lost.filter(|entry| entry.open_transaction.is_some()).collect();
    let place = match open.as_slice() {
        [] => return None,
        [one] => format!("{} (from offset {})", one.partition, text::offset(one.open_transaction?)),
        all => partitions_of(all),
    };
    Some(format!("a transaction may hang in {place}"))
}

/// Returns one line for each cause, and one for the other copies.
pub(crate) fn record_lines(account: &LossAccount) -> Vec<PlanLine> {
    [cause_lines(account), copies_lines(account), offline_lines(account)].concat()
}

fn cause_lines(account: &LossAccount) -> Vec<PlanLine> {
    let mut lines = Vec::new();
    for of_cause in account.entries.chunk_by(|a, b| a.cause == b.cause) {
        let entries: Vec<_> = of_cause.iter().collect();
        let Some(cause) = of_cause.first().map(|entry| entry.cause) else {
            continue;
        };
        let (expired, others): (Vec<_>, Vec<_>) =
            (of_cause.iter()).partition(|entry| entry.state == RecordState::Expired);
        let what = capitalized(&match (others.as_slice(), expired.as_slice()) {
            ([], all) | (all, []) => entries_text(all),
            (others, expired) => format!("{}, and {}", entries_text(others), entries_text(expired)),
        });
        let text = match cause {
            Cause::OtherBrokers => continue,
            Cause::Plan | Cause::AlreadyLost => format!("{what}."),
            Cause::StartupRecovery => format!("{what}, at the next startup."),
            Cause::StartupTruncation
                if account.unchecked.contains(&Unchecked::Batches)
                    && matches!(Count::total(of_cause), Count::AtMost(_)) =>
            {
                format!("{what}, to follow the leader after startup. Counted by offsets only.")
            }
            Cause::StartupTruncation => format!("{what}, to follow the leader after startup."),
            Cause::StartupRetention => format!("{what}, soon after the next startup."),
        };
        lines.push(line(label(cause), tone(&entries), text));
    }

    lines
}

/// Returns the lines of a change to the running cluster, which also say if it deletes nothing.
pub(crate) fn admin_lines(account: &LossAccount) -> Vec<PlanLine> {
    if account.is_empty() {
        return vec![line(label(Cause::Plan), Tone::Good, "No record.")];
    }
    lines_with(account, "Afterwards")
}

/// Returns a line for each broker on which a change to the running cluster frees nothing.
pub(crate) fn offline_lines(account: &LossAccount) -> Vec<PlanLine> {
    let replicas = account.entries.iter().flat_map(|entry| &entry.offline_replicas);
    let lines = replicas.collect::<BTreeSet<_>>().into_iter().map(|replica| {
        let broker = replica.broker;
        let dir = match replica.log_dirs.as_slice() {
            _ if !replica.broker_running => {
                let text = format!("Broker {broker} is down, so this frees nothing there until it runs again.");
                return line("Not freed", Tone::Warn, text);
            }
            [dir] => format!("Log dir {dir}"),
            _ => "A log dir".to_owned(),
        };
        let text = format!(
            "{dir} of broker {broker} is offline. Kafka runs no retention there, so this frees nothing in it. \
             The other brokers still delete the records."
        );
        line("Not freed", Tone::Danger, text)
    });
    lines.collect()
}

fn unchecked_text(unchecked: Unchecked) -> String {
    let text = match unchecked {
        Unchecked::Batches => "What startup truncates in partitions that were not read.",
        Unchecked::FlushedBatches => {
            &format!("Damage in the segments that startup skips. {} reads them.", CommandLine::verify())
        }
        Unchecked::LogEnds => NO_HIGH_WATERMARK,
        Unchecked::LostWrites => "Which other writes the host lost. No file shows that.",
        Unchecked::Transactions => "Whether a transaction loses its marker and hangs.",
        Unchecked::SplitTransactions => "Whether this splits an open transaction.",
        Unchecked::Leader => "Where replicas will truncate to their leaders.",
        Unchecked::Retention => "What retention deletes from topics with unknown settings.",
        Unchecked::Config => "How much the new config deletes in total.",
        Unchecked::OtherPartitions => "What a new limit deletes from the partitions on other brokers.",
        Unchecked::RecordSizes => {
            "The exact offsets. Kafka deletes more records if the oldest are smaller than average."
        }
    };
    text.to_owned()
}

/// Returns one line for each entry, and one for each kind of loss that was not checked.
pub(crate) fn detail_lines(account: &LossAccount) -> Vec<PlanLine> {
    let entries = account.entries.iter().map(|entry| {
        let copies = match entry.other_copies {
            _ if entry.cause == Cause::OtherBrokers => "The other replicas can delete them too.",
            _ if entry.on_all_replicas => "All replicas delete them.",
            Copies::Proved => "The leader has them.",
            Copies::None => "No other copy remains.",
            Copies::Unknown => "Other copies are unknown.",
        };
        let groups = groups_text(&[entry]).map_or_else(String::new, |text| format!(" {text}"));
        let text = format!("{}. {copies}{groups}", capitalized(&entry_text(entry)));
        line(label(entry.cause), tone(&[entry]), text)
    });
    let unchecked = account.unchecked.iter();
    let unchecked = unchecked.map(|check| line("Unknown", Tone::Plain, unchecked_text(*check)));
    let effects = lower_limit::lines(account).into_iter().chain(split_line(account));
    entries.chain(offline_lines(account)).chain(effects).chain(unchecked).collect()
}

/// Returns the [`detail_lines`] without the entries that [`lines`] describes one by one.
pub(crate) fn further_lines(account: &LossAccount) -> Vec<PlanLine> {
    let is_summed = |cause| account.of_cause(cause).nth(MAX_NAMES - 1).is_some();
    let mut rest = account.clone();
    rest.entries.retain(|entry| entry.cause == Cause::OtherBrokers || is_summed(entry.cause));
    detail_lines(&rest)
}

/// Returns the entries that an operator must weigh: all but expired records and repeats.
fn weighed(account: &LossAccount) -> impl Iterator<Item = &LossEntry> + Clone {
    let entries = account.entries.iter();
    entries.filter(|entry| entry.state != RecordState::Expired && entry.cause != Cause::OtherBrokers)
}

fn copies_lines(account: &LossAccount) -> Vec<PlanLine> {
    let spread: Vec<_> = account.of_cause(Cause::OtherBrokers).collect();
    let spreading: BTreeSet<&str> = spread.iter().map(|entry| entry.partition.as_str()).collect();
    let with = |copies: Copies| -> Vec<&LossEntry> {
        let matching = weighed(account).filter(|entry| entry.other_copies == copies);
        let is_said = |entry: &&LossEntry| {
            entry.on_all_replicas || entry.on_leader || copies == Copies::None && spreading.contains(&*entry.partition)
        };
        matching.filter(|entry| !is_said(entry)).collect()
    };
    let none = with(Copies::None);
    let unknown = with(Copies::Unknown);
    let proved = with(Copies::Proved);
    let on_leader: Vec<_> = weighed(account).filter(|entry| entry.on_leader).collect();
    let everywhere: Vec<_> = weighed(account).filter(|entry| entry.on_all_replicas).collect();
    let sentence = |entries: &[&LossEntry], text: fn(String) -> String| {
        (!entries.is_empty()).then(|| text(partitions_of(entries)))
    };
    let sentences = [
        sentence(&everywhere, |of| format!("All replicas of {of} delete these records, so no other copy remains.")),
        sentence(&none, |of| format!("No other copy of {of} has these records.")),
        sentence(&unknown, |of| format!("It is unknown whether another replica of {of} has them.")),
        sentence(&on_leader, |of| {
            format!("The leader of {of} has records of this range, but Kafka does not fetch them.")
        }),
        sentence(&spread, |of| {
            format!("Once this broker becomes leader, other replicas of {of} delete the same records.")
        }),
    ];
    let sentences: Vec<_> = sentences.into_iter().flatten().collect();
    let lossy = (!sentences.is_empty()).then(|| line("Replicas", Tone::Danger, sentences.join(" ")));
    let label = if lossy.is_some() { "Refetch" } else { "Replicas" };
    let partly_lost: BTreeSet<_> = none.iter().map(|entry| &entry.partition).collect();
    let refetched = if proved.iter().any(|entry| partly_lost.contains(&entry.partition)) {
        sentence(&proved, |of| format!("Kafka fetches only the other records of {of} again."))
    } else {
        sentence(&proved, |of| format!("Kafka fetches the records of {of} again from the leader."))
    };
    let refetched = refetched.map(|text| line(label, Tone::Good, text));
    lossy.into_iter().chain(refetched).collect()
}

/// Returns what the other replicas do when a cleanup deletes the oldest records of a partition.
pub(crate) fn cleanup_copies_text(is_sole_replica: bool) -> &'static str {
    if is_sole_replica {
        "No other copy has these records."
    } else {
        "No copy is safe: once this broker becomes leader, other replicas delete the same records."
    }
}

/// Returns the commands that show, once the broker is running, what the losses have done to clients.
pub(crate) fn reports_after(account: &LossAccount) -> impl Iterator<Item = &'static str> {
    let mut groups = account.entries.iter().flat_map(|entry| &entry.groups);
    let is_beyond_end = groups.any(|group| group.effect == GroupEffect::BeyondEnd);
    let transactions = may_hang(account).map(|_| "transactions");
    transactions.into_iter().chain(is_beyond_end.then_some("groups"))
}

/// Returns the warning that comes before a plan which loses data itself.
pub(crate) fn plan_warning(account: &LossAccount) -> Option<String> {
    let entries: Vec<_> = account.deleted_by_plan().collect();
    (!entries.is_empty()).then(|| format!("DATA LOSS: {}.", capitalized(&entries_text(&entries))))
}

/// Returns what has been lost once a plan is applied, in full sentences.
pub(crate) fn result_text(account: &LossAccount) -> String {
    result_with(account, "No record is lost.", "This plan deleted no record.")
}

/// Works like [`result_text`] for an offline plan, which may have compacted partitions.
pub(crate) fn offline_result_text(plan: &RecoveryPlan, account: &LossAccount) -> String {
    if plan.has_compaction() {
        result_with(account, compaction::RESULT, compaction::RESULT)
    } else {
        result_text(account)
    }
}

/// `if_empty` is the text for an empty account, and `if_none_deleted` opens one without an entry of the plan.
fn result_with(account: &LossAccount, if_empty: &str, if_none_deleted: &str) -> String {
    if account.is_empty() {
        return if_empty.to_owned();
    }
    let deleted: Vec<_> = account.of_cause(Cause::Plan).collect();
    let by_plan = match deleted.as_slice() {
        [] if !account.lower_limits.is_empty() => lower_limit::result_text(account).to_owned(),
        [] => if_none_deleted.to_owned(),
        // The brokers may delete the segments only at their next retention check.
        entries if entries.iter().all(|entry| entry.on_all_replicas) => {
            format!("All replicas delete {}.", entries_text(entries))
        }
        entries => format!("This plan deleted {}.", entries_text(entries)),
    };
    let others = outlook(account, None).into_iter().map(|statement| text::sentence(&statement));
    std::iter::once(by_plan).chain(others).collect::<Vec<_>>().join(" ")
}
