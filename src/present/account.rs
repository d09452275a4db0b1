//! The text of a *loss account*: the list of records that are lost or will be. Each entry is an offset range of one
//! partition with a cause, such as a plan or Kafka's next startup. Every statement about lost records comes from here.
//! An entry's other copies are *proved* if another broker is known to keep the records, so that Kafka refetches them.
//!
//! An account has a long form (`summary_lines`), a brief form for dialogs (`brief_lines`), one line for each entry
//! (`detail_lines`), and sentences for a verdict or a result (`loss_statements`, `result_text`).
//! An entry counts as data loss unless its records have expired, have proved copies or repeat another entry. It is
//! `on_leader` if the leader has records of its range that Kafka does not fetch again. An entry in the state `Replica`
//! stands for this broker's whole copy of a partition, and shows no offsets.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::cleanup::summary;
use super::partition_text::{MAX_NAMES, names_text, partition_count};
use super::plan_line::{PlanLine, Tone, line};
use super::text::{self, bytes, capitalized, duration, plural};
use crate::format::quantity::short_list;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{
    Count, DeletionStart, GroupEffect, LossAccount, LossCause, LossClaim, LossEntry, LowerLimit, OtherCopies,
    RecordState, Unchecked,
};
use crate::present::confirm::class_label;
use crate::terms::{CommandLine, Order};

const NO_HIGH_WATERMARK: &str = "Whether the partitions without a checkpointed high watermark have lost their ends.";

/// What a verdict says about a host that has lost writes.
pub(crate) const LOST_WRITES: &str = "if writes did not reach the disk, any partition can lack its newest records";

const COMPACTS_SOONER: &str = "The log cleaner removes overwritten records sooner. Each key keeps its newest value.";

pub(crate) const UNRECOGNIZED_FILE: &str = "krescue does not recognize a selected file. Another program may need it.";

pub(crate) const DELETED_BACKUP: &str = "A backup is deleted, with any records that only it holds.";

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

/// Returns the sum of `entries`. A lower bound is followed by the upper bounds that it leaves out.
fn total_text(entries: &[&LossEntry]) -> String {
    let total = Count::total(entries.iter().copied());
    let bounded = Count::total(entries.iter().copied().filter(|entry| matches!(entry.count, Count::AtMost(_))));
    match (total, bounded) {
        (Count::AtLeast(_), Count::AtMost(more)) => {
            format!("{}, and up to {} more,", count_text(total), text::count(more))
        }
        _ => count_text(total),
    }
}

/// Describes one entry: `207 records of payments-1 (offsets 333 to 539, 96.0 KiB)`.
fn entry_text(entry: &LossEntry) -> String {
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
    let size = (entry.bytes > 0 && !is_expired_cleanup(entry)).then(|| bytes(entry.bytes));
    let accepted = entry.accepted.then(|| "accepted".to_owned());
    let details: Vec<_> = [offsets, state, size, accepted].into_iter().flatten().collect();
    let name = &entry.partition;
    let what = match (entry.state, entry.count) {
        (RecordState::Replica, _) => format!("this broker's replica of {name}"),
        (RecordState::Uncommitted, _) => format!("the open transaction's records of {name}"),
        (RecordState::Incomplete, Count::Unknown) => format!("the incomplete last batch of {name}"),
        (_, count) => format!("{} of {name}", count_text(count)),
    };
    if details.is_empty() { what } else { format!("{what} ({})", details.join(", ")) }
}

/// Checks for expired segments that a plan deletes. Their size includes the indexes, so it is shown only as freed space.
fn is_expired_cleanup(entry: &LossEntry) -> bool {
    entry.cause == LossCause::Plan && entry.state == RecordState::Expired && !entry.on_all_replicas
}

/// Describes a few entries one by one, or the sum of many.
pub(crate) fn entries_text(all: &[&LossEntry]) -> String {
    // A segment below the log start offset has no records left to count.
    let mut counted = all.to_vec();
    counted.retain(|entry| !is_expired_cleanup(entry) || entry.first_offset.is_some());
    let entries = if counted.is_empty() { all } else { counted.as_slice() };
    if entries.len() < MAX_NAMES {
        let each: Vec<_> = entries.iter().map(|entry| entry_text(entry)).collect();
        return each.join(" and ");
    }
    let total = total_text(entries);
    let is_expired = entries.iter().all(|entry| entry.state == RecordState::Expired);
    let size = match entries.iter().map(|entry| entry.bytes).sum() {
        0 => String::new(),
        _ if entries.iter().all(|entry| is_expired_cleanup(entry)) => " (expired)".to_owned(),
        bytes if is_expired => format!(" (expired, {})", text::bytes(bytes)),
        bytes => format!(" ({})", text::bytes(bytes)),
    };
    format!("{total} of {}{size}", partitions_text(entries))
}

/// Names the partitions of `entries`, the one that loses the most first.
fn partitions_text(entries: &[&LossEntry]) -> String {
    let mut sizes = BTreeMap::<&str, (u64, u64)>::new();
    for entry in entries {
        let (records, bytes) = sizes.entry(&entry.partition).or_default();
        *records = records.saturating_add(entry.count.value().unwrap_or(0));
        *bytes = bytes.saturating_add(entry.bytes);
    }
    let mut names = sizes.keys().copied().collect::<Vec<_>>();
    names.order_by_key(|name| Reverse(sizes.get(name)));
    match names.as_slice() {
        [largest, rest @ ..] if names.len() > MAX_NAMES => format!("{largest} and {} other partitions", rest.len()),
        names => names_text(names),
    }
}

pub(crate) fn cause_label(cause: LossCause) -> &'static str {
    match cause {
        LossCause::Plan => "Deletes",
        LossCause::StartupRecovery => "Kafka drops",
        LossCause::AlreadyLost => "Lost before",
        LossCause::StartupTruncation => "Diverged",
        LossCause::OtherBrokers => "Replicas",
        LossCause::StartupRetention => "Retention",
    }
}

/// Chooses the severity of a line: `Danger` for data loss other than a half-written last batch, `Plain` if only
/// retention deletes, and otherwise `Warn`.
fn tone(entries: &[&LossEntry]) -> Tone {
    let is_routine = |entry: &&LossEntry| entry.cause == LossCause::StartupRetention;
    let is_loss = |entry: &&LossEntry| entry.is_data_loss() && entry.state != RecordState::Incomplete;
    if entries.iter().any(is_loss) {
        return Tone::Danger;
    }
    if entries.iter().all(is_routine) { Tone::Plain } else { Tone::Warn }
}

/// Returns the account in a few lines: one for each cause, then the other copies and the consumer groups.
pub(crate) fn summary_lines(account: &LossAccount) -> Vec<PlanLine> {
    summary_lines_with(account, "After the start")
}

/// Builds the long form. `when` opens the advice to check the running cluster, as in "After the start".
fn summary_lines_with(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    [record_lines(account), Vec::from_iter(groups_line(account)), caveat_lines(account, when)].concat()
}

/// Returns what may be lost beyond the entries.
fn caveat_lines(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let mut lines = lower_limit_lines(account);
    lines.extend(split_transaction_line(account));
    lines.extend(hanging_transaction_text(account).map(|what| {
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
    let checks =
        [Unchecked::Config, Unchecked::RecordSizes, Unchecked::Transactions, Unchecked::SplitTransactions].into_iter();
    let checks = checks.filter(|check| account.unchecked.contains(check));
    lines.extend(checks.map(|check| line("Unknown", Tone::Warn, unchecked_text(check))));
    lines
}

/// Names the open transactions that lose their first records.
fn split_transaction_line(account: &LossAccount) -> Option<PlanLine> {
    let split: Vec<_> = account.entries.iter().filter(|entry| entry.split_transaction.is_some()).collect();
    let (entry, others) = split.split_first()?;
    let transaction = entry.split_transaction?;
    let producer = transaction.producer_id.map_or_default(|id| format!("producer {}, ", id.0));
    let others =
        if others.is_empty() { String::new() } else { format!(" The same holds in {}.", partitions_text(others)) };
    let text = format!(
        "An open transaction in {} ({producer}from offset {}). If it commits, consumers get only a part of it.{others}",
        entry.partition,
        text::offset(transaction.first_offset)
    );
    Some(line("Splits", Tone::Danger, text))
}

/// Names the transactions whose marker may be among the lost records.
fn hanging_transaction_text(account: &LossAccount) -> Option<String> {
    let lost = account.entries.iter().filter(|entry| entry.is_data_loss());
    let open: Vec<_> = lost.filter(|entry| entry.open_transaction.is_some()).collect();
    let place = match open.as_slice() {
        [] => return None,
        [one] => format!("{} (from offset {})", one.partition, text::offset(one.open_transaction?)),
        all => partitions_text(all),
    };
    Some(format!("a transaction may hang in {place}"))
}

/// Returns one line for each cause, and one for the other copies.
pub(crate) fn record_lines(account: &LossAccount) -> Vec<PlanLine> {
    [cause_lines(account), copies_lines(account), offline_replica_lines(account)].concat()
}

fn cause_lines(account: &LossAccount) -> Vec<PlanLine> {
    let mut lines = Vec::new();
    for same_cause in account.entries.chunk_by(|a, b| a.cause == b.cause) {
        let entries: Vec<_> = same_cause.iter().collect();
        let Some(cause) = same_cause.first().map(|entry| entry.cause) else { continue };
        let (expired, others): (Vec<_>, Vec<_>) =
            same_cause.iter().partition(|entry| entry.state == RecordState::Expired);
        let what = capitalized(&match (others.as_slice(), expired.as_slice()) {
            ([], all) | (all, []) => entries_text(all),
            (others, expired) => format!("{}, and {}", entries_text(others), entries_text(expired)),
        });
        let text = match cause {
            // `copies_lines` describes what the other brokers delete.
            LossCause::OtherBrokers => continue,
            LossCause::Plan | LossCause::AlreadyLost => format!("{what}."),
            LossCause::StartupRecovery => format!("{what}, at the next startup."),
            LossCause::StartupTruncation => {
                let is_bound = matches!(Count::total(same_cause), Count::AtMost(_));
                let is_estimate = is_bound && account.unchecked.contains(&Unchecked::Batches);
                let remark = if is_estimate { " Counted by offsets only." } else { "" };
                format!("{what}, to follow the leader after startup.{remark}")
            }
            LossCause::StartupRetention => format!("{what}, soon after the next startup."),
        };
        lines.push(line(cause_label(cause), tone(&entries), text));
    }
    lines
}

/// Returns the lines of a change to the running cluster, which also say if it deletes nothing.
pub(crate) fn admin_lines(account: &LossAccount) -> Vec<PlanLine> {
    if account.proves_no_loss() {
        return vec![line(cause_label(LossCause::Plan), Tone::Good, "No record.")];
    }
    summary_lines_with(account, "Afterwards")
}

/// Returns a line for each broker on which a change to the running cluster frees nothing.
pub(crate) fn offline_replica_lines(account: &LossAccount) -> Vec<PlanLine> {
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
            _ if entry.cause == LossCause::OtherBrokers => "The other replicas can delete them too.",
            _ if entry.on_all_replicas => "All replicas delete them.",
            OtherCopies::Proved => "The leader has them.",
            OtherCopies::None => "No other copy remains.",
            OtherCopies::Unknown => "Other copies are unknown.",
        };
        let groups = groups_text(&[entry]).map_or_default(|text| format!(" {text}"));
        let text = format!("{}. {copies}{groups}", capitalized(&entry_text(entry)));
        line(cause_label(entry.cause), tone(&[entry]), text)
    });
    let unchecked = account.unchecked.iter().map(|check| line("Unknown", Tone::Plain, unchecked_text(*check)));
    let effects = lower_limit_lines(account).into_iter().chain(split_transaction_line(account));
    entries.chain(offline_replica_lines(account)).chain(effects).chain(unchecked).collect()
}

/// Returns the [`detail_lines`] that add to `summary_lines`, which only sums up a cause with many entries.
pub(crate) fn extra_detail_lines(account: &LossAccount) -> Vec<PlanLine> {
    let is_summed = |cause| account.of_cause(cause).nth(MAX_NAMES - 1).is_some();
    let mut rest = account.clone();
    rest.entries.retain(|entry| entry.cause == LossCause::OtherBrokers || is_summed(entry.cause));
    detail_lines(&rest)
}

/// Returns the entries without expired records, and without `OtherBrokers` entries, which repeat a `Plan` entry.
fn unexpired_losses(account: &LossAccount) -> impl Iterator<Item = &LossEntry> + Clone {
    let entries = account.entries.iter();
    entries.filter(|entry| entry.state != RecordState::Expired && entry.cause != LossCause::OtherBrokers)
}

/// Describes whether other replicas keep the lost records: one line for real losses, and one for what Kafka refetches.
fn copies_lines(account: &LossAccount) -> Vec<PlanLine> {
    let deleted_by_others: Vec<_> = account.of_cause(LossCause::OtherBrokers).collect();
    let partitions_others_delete: BTreeSet<&str> = deleted_by_others.iter().map(|entry| &*entry.partition).collect();
    let has_own_sentence = |entry: &LossEntry| {
        let is_deleted_by_others =
            entry.other_copies == OtherCopies::None && partitions_others_delete.contains(&*entry.partition);
        entry.on_all_replicas || entry.on_leader || is_deleted_by_others
    };
    let with_copies = |copies: OtherCopies| -> Vec<&LossEntry> {
        unexpired_losses(account).filter(|entry| entry.other_copies == copies && !has_own_sentence(entry)).collect()
    };
    let without_copy = with_copies(OtherCopies::None);
    let unknown = with_copies(OtherCopies::Unknown);
    let proved = with_copies(OtherCopies::Proved);
    let on_leader: Vec<_> = unexpired_losses(account).filter(|entry| entry.on_leader).collect();
    let everywhere: Vec<_> = unexpired_losses(account).filter(|entry| entry.on_all_replicas).collect();
    let sentence = |entries: &[&LossEntry], text: fn(String) -> String| {
        (!entries.is_empty()).then(|| text(partitions_text(entries)))
    };
    let sentences = [
        sentence(&everywhere, |of| format!("All replicas of {of} delete these records, so no other copy remains.")),
        sentence(&without_copy, |of| format!("No other copy of {of} has these records.")),
        sentence(&unknown, |of| format!("It is unknown whether another replica of {of} has them.")),
        sentence(&on_leader, |of| {
            format!("The leader of {of} has records of this range, but Kafka does not fetch them.")
        }),
        sentence(&deleted_by_others, |of| {
            format!("Once this broker becomes leader, other replicas of {of} delete the same records.")
        }),
    ];
    let sentences: Vec<_> = sentences.into_iter().flatten().collect();
    let loss_line = (!sentences.is_empty()).then(|| line("Replicas", Tone::Danger, sentences.join(" ")));
    let label = if loss_line.is_some() { "Refetch" } else { "Replicas" };
    let partly_lost: BTreeSet<_> = without_copy.iter().map(|entry| &entry.partition).collect();
    let refetched = if proved.iter().any(|entry| partly_lost.contains(&entry.partition)) {
        sentence(&proved, |of| format!("Kafka fetches only the other records of {of} again."))
    } else {
        sentence(&proved, |of| format!("Kafka fetches the records of {of} again from the leader."))
    };
    let refetched = refetched.map(|text| line(label, Tone::Good, text));
    loss_line.into_iter().chain(refetched).collect()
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
pub(crate) fn follow_up_subcommands(account: &LossAccount) -> impl Iterator<Item = &'static str> {
    let mut groups = account.entries.iter().flat_map(|entry| &entry.groups);
    let is_beyond_end = groups.any(|group| group.effect == GroupEffect::BeyondEnd);
    let transactions = hanging_transaction_text(account).map(|_| "transactions");
    transactions.into_iter().chain(is_beyond_end.then_some("groups"))
}

/// Returns the warning that comes before a plan which loses data itself.
pub(crate) fn plan_warning(account: &LossAccount) -> Option<String> {
    let entries: Vec<_> = account.deleted_by_plan().collect();
    (!entries.is_empty()).then(|| format!("DATA LOSS: {}.", capitalized(&entries_text(&entries))))
}

/// Returns what has been lost once a plan is applied, in full sentences.
pub(crate) fn result_text(account: &LossAccount) -> String {
    result_text_with(account, "No record is lost.", "This plan deleted no record.")
}

/// Works like [`result_text`] for an offline plan, which may have compacted partitions.
pub(crate) fn offline_result_text(plan: &RecoveryPlan, account: &LossAccount) -> String {
    if plan.has_compaction() {
        result_text_with(account, summary::COMPACTION_RESULT, summary::COMPACTION_RESULT)
    } else {
        result_text(account)
    }
}

/// `if_empty` is the whole text for an empty account. `if_none_deleted` comes first if the plan deleted nothing.
fn result_text_with(account: &LossAccount, if_empty: &str, if_none_deleted: &str) -> String {
    if account.proves_no_loss() {
        return if_empty.to_owned();
    }
    let deleted: Vec<_> = account.of_cause(LossCause::Plan).collect();
    let by_plan = match deleted.as_slice() {
        [] if !account.lower_limits.is_empty() => lower_limit_result_text(account).to_owned(),
        [] => if_none_deleted.to_owned(),
        // The brokers may delete the segments only at their next retention check.
        entries if entries.iter().all(|entry| entry.on_all_replicas) => {
            format!("All replicas delete {}.", entries_text(entries))
        }
        entries => format!("This plan deleted {}.", entries_text(entries)),
    };
    let others = loss_statements(account, None).into_iter().map(|statement| text::sentence(&statement));
    std::iter::once(by_plan).chain(others).collect::<Vec<_>>().join(" ")
}

fn groups_line(account: &LossAccount) -> Option<PlanLine> {
    let entries: Vec<_> = unexpired_losses(account).filter(|entry| entry.other_copies != OtherCopies::Proved).collect();
    if entries.is_empty() {
        return None;
    }
    let is_complete = entries.iter().all(|entry| entry.groups_complete);
    let (tone, text) = match (groups_text(&entries), is_complete) {
        (Some(text), true) => (Tone::Warn, text),
        (Some(text), false) => (Tone::Warn, format!("{text} Other groups are unknown.")),
        (None, true) => (Tone::Plain, "No consumer group is affected.".to_owned()),
        (None, false) => (Tone::Plain, "It is unknown which groups are affected.".to_owned()),
    };
    Some(line("Groups", tone, text))
}

/// Names the groups that have not read the lost records, and those that have committed beyond the new log end.
fn groups_text(entries: &[&LossEntry]) -> Option<String> {
    let mut unread = BTreeSet::new();
    let mut possibly_unread = BTreeSet::new();
    let mut beyond_end = BTreeSet::new();
    for entry in entries {
        for group in &entry.groups {
            let has_begun = entry.first_offset.is_some_and(|first| group.committed > first);
            let names = match group.effect {
                // A group may have read all of a range whose end is unknown.
                GroupEffect::Unread if has_begun && entry.last_offset.is_none() => &mut possibly_unread,
                GroupEffect::Unread => &mut unread,
                GroupEffect::BeyondEnd => &mut beyond_end,
            };
            names.insert(group.group.as_str());
        }
    }
    let list = |groups: BTreeSet<&str>| (!groups.is_empty()).then(|| short_list(groups, MAX_NAMES));
    let in_doubt = list(&possibly_unread - &unread).map(|names| format!("Possibly not read yet by {names}."));
    let unread = list(unread).map(|names| format!("Not read yet by {names}."));
    let beyond = list(beyond_end).map(|names| {
        format!(
            "Committed beyond the new end, and can skip new records: {names}. Once the partition has a leader, run {}.",
            CommandLine::groups().reset()
        )
    });
    let sentences: Vec<_> = [unread, in_doubt, beyond].into_iter().flatten().collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Says what an applied plan will delete, if no record is past its limits yet.
fn lower_limit_result_text(account: &LossAccount) -> &'static str {
    if account.only_compacts_sooner() { COMPACTS_SOONER } else { "Kafka deletes records once they pass the new limit." }
}

/// Says when Kafka begins to delete by a limit that the plan lowers, such as `retention.ms`. Of several topics, it
/// names the one that is affected first.
fn lower_limit_lines(account: &LossAccount) -> Vec<PlanLine> {
    let limits = &account.lower_limits;
    let Some(first) = limits.iter().min_by_key(|limit| limit.start) else {
        return Vec::new();
    };
    let effect = if account.only_compacts_sooner() {
        line("Removes", Tone::Plain, COMPACTS_SOONER)
    } else {
        let is_common = limits.iter().all(|limit| limit.start == first.start);
        let topic = if is_common { String::new() } else { format!(" from {}", first.topic) };
        line("When", Tone::Warn, format!("Kafka can delete{topic} {}.", lower_limit_start_text(first)))
    };
    std::iter::once(effect).chain(lagging_groups_line(account)).collect()
}

fn lower_limit_start_text(limit: &LowerLimit) -> String {
    let time = |ms: u64| duration(ms.div_ceil(1000));
    match limit.start {
        DeletionStart::NextCheck => match limit.check_interval_ms {
            Some(ms) => format!("at its next check, within {}", time(ms)),
            None => "at its next retention check".to_owned(),
        },
        DeletionStart::NextCompaction => "the older values of each key at any time".to_owned(),
        DeletionStart::Unknown => "at any retention check: it is unknown when the limit is reached".to_owned(),
        DeletionStart::Later { after_ms, after_bytes } => {
            let by_time = after_ms.map(|ms| format!("in {}, when the oldest record expires", time(ms)));
            let by_size = after_bytes.map(|size| format!("once a partition has grown by {}", bytes(size)));
            by_time.into_iter().chain(by_size).collect::<Vec<_>>().join(", or ")
        }
    }
}

/// Names the groups whose lag a lowered limit puts at risk, except those that an entry of the account names.
fn lagging_groups_line(account: &LossAccount) -> Option<PlanLine> {
    let mut lags: BTreeMap<&str, u64> = BTreeMap::new();
    for behind in account.lower_limits.iter().flat_map(|limit| &limit.groups_behind) {
        let lag = lags.entry(&behind.group).or_default();
        *lag = lag.saturating_add(behind.lag);
    }
    for named in account.entries.iter().flat_map(|entry| &entry.groups) {
        lags.remove(named.group.as_str());
    }
    let is_complete = account.lower_limits.iter().all(|limit| limit.groups_complete);
    if lags.is_empty() {
        let text = if is_complete { "No consumer group is behind." } else { "It is unknown which groups are behind." };
        return account.entries.is_empty().then(|| line("Lag", Tone::Plain, text));
    }
    let mut lags = Vec::from_iter(lags);
    lags.order_by_key(|(_, lag)| Reverse(*lag));
    let groups = lags.iter().map(|(group, lag)| format!("{group} ({})", plural(*lag, "record", "records")));
    let others = if is_complete { "" } else { " Other groups are unknown." };
    Some(line("Lag", Tone::Warn, format!("Behind: {}.{others}", short_list(groups, MAX_NAMES))))
}

/// Returns the lost records, their other copies, and the groups that are known to notice.
/// `when` opens the advice to check the running cluster, as in "After the start".
pub(crate) fn brief_lines(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let mut lines = cause_lines(account);
    lines.extend(common_copies_line(account).map_or_else(|| copies_lines(account), |line| vec![line]));
    lines.extend(consequence_lines(account, when));
    lines
}

/// Like [`brief_lines`], with one total in place of the partitions, for a change to the running cluster.
pub(crate) fn brief_total_lines(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let total = (!account.entries.is_empty()).then(|| line("Deletes", Tone::Danger, brief_result_text(account)));
    total.into_iter().chain(consequence_lines(account, when)).collect()
}

/// Returns what a brief form adds to the lost records. It mentions consumer groups only if one is affected.
fn consequence_lines(account: &LossAccount, when: &str) -> Vec<PlanLine> {
    let mut lines = offline_replica_lines(account);
    lines.extend(groups_line(account).filter(|line| line.tone != Tone::Plain));
    lines.extend(caveat_lines(account, when));
    lines
}

/// Describes the other copies without naming partitions, if the same holds for all entries.
fn common_copies_line(account: &LossAccount) -> Option<PlanLine> {
    let first = unexpired_losses(account).next()?;
    let kind = |entry: &LossEntry| (entry.other_copies, entry.on_all_replicas, entry.on_leader);
    if first.on_leader || unexpired_losses(account).any(|entry| kind(entry) != kind(first)) {
        return None;
    }
    let text = match first.other_copies {
        _ if first.on_all_replicas => "All replicas delete these records.",
        _ if account.of_cause(LossCause::OtherBrokers).next().is_some() => {
            "Once this broker leads, the others delete the same records."
        }
        OtherCopies::None => "No other copy has these records.",
        OtherCopies::Unknown => "It is unknown whether another replica has them.",
        OtherCopies::Proved => return Some(line("Replicas", Tone::Good, "Kafka refetches them from the leader.")),
    };
    Some(line("Replicas", Tone::Danger, text))
}

/// Returns what an applied plan has deleted itself, as one sentence.
pub(crate) fn brief_result_text(account: &LossAccount) -> String {
    let deleted = account.of_cause(LossCause::Plan);
    let data_loss = account.deleted_by_plan();
    let count = count_text(Count::total(data_loss.clone()));
    let all = |state| deleted.clone().all(|entry| entry.state == state);
    match data_loss.clone().next() {
        Some(first) if first.on_all_replicas => format!("All replicas delete {count}."),
        Some(_) if data_loss.clone().all(|entry| entry.state == RecordState::Replica) => {
            "Deleted this broker's copy.".to_owned()
        }
        Some(_) => format!("Deleted {count}."),
        None if !account.lower_limits.is_empty() => lower_limit_result_text(account).to_owned(),
        None if deleted.clone().next().is_none() => "Deleted no record.".to_owned(),
        None if all(RecordState::Expired) => "The deleted records had expired.".to_owned(),
        None => "Kafka refetches the deleted records.".to_owned(),
    }
}

/// Returns what is lost apart from a plan, as one statement for each cause, worst first and without final periods.
/// The loss that a repair can still prevent comes first, and then the statements about the partition `focus`.
pub(crate) fn loss_statements(account: &LossAccount, focus: Option<&str>) -> Vec<String> {
    const LOST: bool = false;
    const REFETCHED: bool = true;
    let statement = |cause, is_refetched: bool, text: fn(String, &[&LossEntry]) -> String| {
        let entries =
            account.of_cause(cause).filter(|entry| (entry.other_copies == OtherCopies::Proved) == is_refetched);
        let mut entries: Vec<_> = entries.collect();
        // If retention also deletes records that have not expired, count only those.
        if entries.iter().any(|entry| entry.state != RecordState::Expired) {
            entries.retain(|entry| entry.cause != LossCause::StartupRetention || entry.state != RecordState::Expired);
        }
        let is_about_focus =
            entries.iter().any(|entry| entry.state != RecordState::Expired && Some(entry.partition.as_str()) == focus);
        let is_preventable = cause == LossCause::StartupRecovery && !is_refetched;
        let rank = Reverse((is_preventable, is_about_focus));
        (!entries.is_empty()).then(|| (rank, text(short_total_text(&entries), &entries)))
    };
    let statements = [
        statement(LossCause::StartupRecovery, LOST, |records, _| format!("Kafka would delete {records}")),
        statement(LossCause::AlreadyLost, LOST, |records, entries| already_lost_text(&records, entries)),
        statement(LossCause::StartupTruncation, LOST, |records, entries| leader_truncation_text(&records, entries)),
        statement(LossCause::StartupRecovery, REFETCHED, |records, _| {
            format!("Kafka would delete and refetch {records}")
        }),
        statement(LossCause::AlreadyLost, REFETCHED, |records, _| {
            format!("Kafka will fetch {records} from the leader")
        }),
        hanging_transaction_text(account).map(|text| (Reverse((false, false)), text)),
        statement(LossCause::StartupRetention, LOST, |records, _| format!("retention will delete {records}")),
    ];
    let mut statements: Vec<_> = statements.into_iter().flatten().collect();
    statements.order_by_key(|(rank, _)| *rank);
    statements.into_iter().map(|(_, text)| text).collect()
}

/// Returns the statement about the counted records that are gone already and cannot be fetched again.
pub(crate) fn lost_before_text(account: &LossAccount) -> Option<String> {
    let lost = account.of_cause(LossCause::AlreadyLost);
    let lost: Vec<_> = lost.filter(|entry| entry.other_copies != OtherCopies::Proved).collect();
    let is_counted = |entry: &&LossEntry| matches!(entry.count, Count::Exact(1..) | Count::AtLeast(1..));
    lost.iter().any(is_counted).then(|| already_lost_text(&short_total_text(&lost), &lost))
}

/// Says that the broker has lost `what`, and whether the operator has accepted that loss with `accept-loss`.
fn already_lost_text(what: &str, entries: &[&LossEntry]) -> String {
    if !entries.iter().all(|entry| entry.accepted) {
        return format!("this broker has lost {what}");
    }
    // Leave out an "at least" count. The operator saw the exact number in the plan that deleted the records, and a
    // second, lower number for the same loss would confuse.
    let is_bound = matches!(Count::total(entries.iter().copied()), Count::AtLeast(_));
    let what = if is_bound { format!("records of {}", short_partitions_text(entries)) } else { what.to_owned() };
    format!("this broker has lost {what}, and that loss was accepted")
}

/// Describes a truncation to the leader. One that stays above the high watermark is routine, and allows the start. Its
/// other copies are `Unknown` rather than `None`, because a producer may have sent the records again.
fn leader_truncation_text(what: &str, entries: &[&LossEntry]) -> String {
    if entries.iter().all(|entry| entry.other_copies == OtherCopies::Unknown) {
        return format!("as usual after a leader change, Kafka will drop what was not fully replicated: {what}");
    }
    format!("Kafka will truncate {what} to follow the leader")
}

/// Says what the start of a broker loses if it becomes leader although another replica is better.
pub(crate) fn worse_leader_text(account: &LossAccount) -> String {
    let entries: Vec<_> = account.of_cause(LossCause::StartupTruncation).collect();
    let then = if entries.is_empty() {
        "although another replica is better".to_owned()
    } else {
        format!("and Kafka would then truncate {}", short_total_text(&entries))
    };
    format!("this broker would become leader, {then}")
}

/// Sums up entries without their offsets.
fn short_total_text(entries: &[&LossEntry]) -> String {
    let partitions = short_partitions_text(entries);
    let all = |state| entries.iter().all(|entry| entry.state == state);
    if all(RecordState::Expired) {
        let size = bytes(entries.iter().map(|entry| entry.bytes).sum());
        return format!("{size} of expired records from {partitions}");
    }
    if all(RecordState::Incomplete) && Count::total(entries.iter().copied()) == Count::Unknown {
        return format!("the incomplete last batch of {partitions}");
    }
    format!("{} of {partitions}", total_text(entries))
}

fn short_partitions_text(entries: &[&LossEntry]) -> String {
    /// A longer list of names gives way to their number.
    const MAX_LENGTH: usize = 60;
    let names: BTreeSet<_> = entries.iter().map(|entry| &entry.partition).collect();
    match partitions_text(entries) {
        list if names.len() == 1 || list.len() <= MAX_LENGTH => list,
        _ => partition_count(names.len()),
    }
}

/// Returns the label of a claim, which is what the evidence lets krescue promise about a plan.
pub(crate) fn claim_label(claim: &LossClaim) -> &'static str {
    match claim {
        LossClaim::NoLoss | LossClaim::Risk(_) => class_label(Some(claim.class())),
        LossClaim::NotChecked(_) | LossClaim::OtherLoss => "Adds no loss",
        LossClaim::DeletesBackup => "Ends an undo",
        LossClaim::DeletesUnrecognized => "POSSIBLE DATA LOSS",
    }
}

/// Returns the line that names the missing evidence, if only that prevents the all-clear.
pub(crate) fn not_checked_line(claim: &LossClaim) -> Option<PlanLine> {
    let LossClaim::NotChecked(missing) = claim else {
        return None;
    };
    let texts: Vec<String> = missing.iter().copied().map(unchecked_text).collect();
    Some(line("Not checked", Tone::Warn, texts.join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::loss::AffectedGroup;
    use crate::terms::Offset;

    #[test]
    fn a_group_inside_a_range_without_an_end_may_have_read_all_of_it() {
        let text = |end: Option<i64>| {
            let range = (Some(Offset(10)), end.map(Offset));
            let mut entry = LossEntry::new("t-0", range, LossCause::Plan, RecordState::Valid);
            for (group, committed) in [("before", 10), ("inside", 11)] {
                entry.groups.push(AffectedGroup {
                    group: group.to_owned(),
                    committed: Offset(committed),
                    effect: GroupEffect::Unread,
                });
            }
            groups_text(&[&entry]).unwrap()
        };
        assert_eq!(text(Some(20)), "Not read yet by before, inside.");
        assert_eq!(text(None), "Not read yet by before. Possibly not read yet by inside.");
    }

    #[test]
    fn an_accepted_loss_is_counted_only_if_its_count_is_exact() {
        let text = |count, accepted| {
            let entry = LossEntry::new("t-0", (Some(Offset(5)), None), LossCause::AlreadyLost, RecordState::Missing);
            let mut account = LossAccount::default();
            account.merge([LossEntry { count, accepted, ..entry }]);
            loss_statements(&account, None).concat()
        };
        assert_eq!(text(Count::AtLeast(7), false), "this broker has lost at least 7 records of t-0");
        assert_eq!(text(Count::AtLeast(7), true), "this broker has lost records of t-0, and that loss was accepted");
        assert_eq!(text(Count::Exact(7), true), "this broker has lost 7 records of t-0, and that loss was accepted");
    }

    #[test]
    fn only_a_truncation_above_the_high_watermark_is_called_usual() {
        let text = |other_copies| {
            let range = (Some(Offset(0)), Some(Offset(37)));
            let entry = LossEntry::new("t-0", range, LossCause::StartupTruncation, RecordState::Valid);
            let mut account = LossAccount::default();
            account.merge([LossEntry { other_copies, count: Count::Exact(37), ..entry }]);
            loss_statements(&account, None).concat()
        };
        assert!(text(OtherCopies::Unknown).starts_with("as usual after a leader change"));
        assert_eq!(text(OtherCopies::None), "Kafka will truncate 37 records of t-0 to follow the leader");
    }

    #[test]
    fn a_loss_that_can_be_prevented_comes_before_one_that_kafka_refetches() {
        let cut = |name, other_copies| LossEntry {
            other_copies,
            ..LossEntry::new(name, (Some(Offset(0)), Some(Offset(9))), LossCause::StartupRecovery, RecordState::Valid)
        };
        let mut account = LossAccount::default();
        account.merge([cut("clicks-0", OtherCopies::Proved), cut("ledger-0", OtherCopies::None)]);
        let statements = loss_statements(&account, Some("clicks-0"));
        assert!(statements[0].ends_with("ledger-0"), "{statements:?}");
    }
}
