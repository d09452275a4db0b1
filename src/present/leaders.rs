//! The text about elections, reassignments and resets of consumer groups, for the command line and the dashboard. A
//! plan for one of these is an `AdminTask`. So is a `Keep`, which makes a temporary config or quota change permanent.
//! The last functions give the findings about a stopped broker that should not become leader.

use std::collections::{BTreeMap, BTreeSet};

use super::confirm::Phrase;
use super::partition_text::names_text;
use super::plan_line::{PlanLine, Tone, line};
use super::replicas::id_list;
use super::text::{offset, plural, sentence};
use crate::plan::follower::RankedReplica;
use crate::plan::loss::{Count, GroupEffect, LossAccount, LossCause};
use crate::plan::{AdminRequest, AdminTask, AdminTaskAction, Class, Election, Reassignment};
use crate::terms::command_line::Subcommand;
use crate::terms::{CommandLine, GlobalOptions, Offset, Placeholder, TopicPartition, shell};

/// How many replicas that truncate get a note with their export command.
const MAX_EXPORT_NOTES: usize = 5;

/// Says why there is no election: this host's stopped broker has the best replica, and should be started instead.
pub(crate) fn best_is_here_text() -> String {
    format!(
        "waiting loses less, because this host's stopped broker has the best replica. Run {}, and start it. If it cannot start, name the partition in {}",
        CommandLine::preflight(),
        CommandLine::elect()
    )
}

pub(crate) const UNREGISTERED: &str = "Kafka cannot reorder its replicas, because one is on a broker that was unregistered. \
    With kafka-reassign-partitions.sh, leave that broker out and put this one first. Then elect again";

/// Returns `broker 3` or `brokers 1, 2`.
pub(crate) fn brokers_text(broker_ids: impl IntoIterator<Item = i32>) -> String {
    let broker_ids: Vec<_> = broker_ids.into_iter().map(|id| id.to_string()).collect();
    let noun = if broker_ids.len() == 1 { "broker" } else { "brokers" };
    format!("{noun} {}", broker_ids.join(", "))
}

/// Returns a few partitions by name, or the number of many.
pub(crate) fn name_list(partitions: &[String]) -> String {
    names_text(&partitions.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Describes the oldest records that the other replicas delete once this broker leads.
pub(crate) fn missing_head_statements(loss: &LossAccount) -> [String; 2] {
    let entries = loss.of_cause(LossCause::OtherBrokers);
    let partitions: Vec<_> = entries.clone().map(|entry| entry.partition.as_str()).collect();
    [
        format!("the oldest segments of {} are missing", names_text(&partitions)),
        format!("once this broker leads, all replicas lose {}", super::account::count_text(Count::total(entries))),
    ]
}

fn partition_names<'a>(partitions: impl Iterator<Item = &'a TopicPartition>) -> String {
    name_list(&partitions.map(ToString::to_string).collect::<Vec<_>>())
}

/// Returns what a plan changes: its partitions or its groups.
fn object_text(task: &AdminTask) -> String {
    match &task.action {
        // Such a plan only restores the replica `orders` that an interrupted election has left changed.
        AdminTaskAction::Elect { elections, orders } if elections.is_empty() => {
            partition_names(orders.iter().map(|order| &order.partition))
        }
        AdminTaskAction::Elect { elections, .. } => {
            partition_names(elections.iter().map(|election| &election.partition))
        }
        AdminTaskAction::CancelReassignments { reassignments } => {
            partition_names(reassignments.iter().map(|reassignment| &reassignment.partition))
        }
        AdminTaskAction::ResetGroups { changes } => plural(changes.len() as u64, "commit", "commits"),
        AdminTaskAction::Keep { plans, .. } => plural(plans.len() as u64, "change", "changes"),
    }
}

/// Returns what a plan does, as a command in lower case.
pub(crate) fn action_text(task: &AdminTask) -> String {
    let object = object_text(task);
    match &task.action {
        AdminTaskAction::Elect { elections, .. } if elections.is_empty() => {
            format!("restore the replica order of {object}, which an interrupted election has changed")
        }
        AdminTaskAction::Elect { .. } => match task.request.chosen_broker() {
            Some(id) => format!("elect broker {id} as the leader of {object}"),
            None => format!("elect the best running replica of {object}"),
        },
        AdminTaskAction::CancelReassignments { .. } => format!("cancel the reassignment of {object}"),
        AdminTaskAction::Keep { .. } => match &task.request {
            AdminRequest::KeepConfigs(topic) => format!("keep {object} of topic {topic}"),
            AdminRequest::KeepTopics(topics) => format!("keep {object} of {} topics", topics.len()),
            _ => "keep the quota".to_owned(),
        },
        AdminTaskAction::ResetGroups { .. } => format!("reset {object} of consumer groups that would skip new records"),
    }
}

pub(super) fn nothing_text(task: &AdminTask) -> &'static str {
    match task.action {
        AdminTaskAction::Elect { .. } if !task.notes.is_empty() => {
            "There is nothing to elect among the partitions that krescue can see."
        }
        AdminTaskAction::Elect { .. } => "There is nothing to elect: the partitions have leaders.",
        AdminTaskAction::Keep { .. } => "There is nothing to keep: this host saved no such change.",
        AdminTaskAction::ResetGroups { .. } => {
            "There is nothing to reset: no group is known to have committed an offset that was truncated."
        }
        AdminTaskAction::CancelReassignments { .. } => {
            "There is nothing to cancel: the partitions are not being reassigned."
        }
    }
}

/// Returns the label of a risk, where the usual one of class A (no data loss) or B (same as Kafka) would mislead.
pub(super) fn risk_label(task: &AdminTask) -> Option<&'static str> {
    match task.class {
        // The partition may have lost records with its last leader.
        Class::A if matches!(task.action, AdminTaskAction::Elect { .. }) => Some("Adds no loss"),
        Class::B => Some("Overwrites offsets"),
        _ => None,
    }
}

/// Returns what the operator types to confirm `task`: `y` if it loses nothing, or else words that name the change.
pub(super) fn phrase(task: &AdminTask) -> Phrase {
    match (&task.action, task.class) {
        (_, Class::A) => Phrase::Yes,
        (AdminTaskAction::Elect { elections, .. }, _) => Phrase::Exactly(match elections.as_slice() {
            [only] => format!("elect {}", only.partition),
            all => format!("elect {} partitions", all.len()),
        }),
        _ => Phrase::Exactly(format!("reset {}", object_text(task).replace(',', ""))),
    }
}

pub(super) fn change_lines(task: &AdminTask) -> Vec<PlanLine> {
    let row = |label, text: String| line(label, Tone::Plain, text);
    match &task.action {
        AdminTaskAction::Elect { elections, orders } => {
            let elected = elections.iter().map(|election| row("Elects", election_text(election)));
            let orders = orders.iter().map(|order| {
                let temporary = id_list(&order.temporary);
                let original = id_list(&order.original);
                row("Order", format!("{}: {temporary} for the election, then {original} again.", order.partition))
            });
            elected.chain(orders).collect()
        }
        AdminTaskAction::ResetGroups { changes } => {
            let changes = changes.iter().map(|change| {
                let before = change.before.as_ref().map_or_default(|commit| offset(commit.offset));
                let after = offset(change.to.offset);
                row("Offset", format!("group {} in {}: {before} → {after}", change.group, change.partition))
            });
            changes.collect()
        }
        AdminTaskAction::Keep { settings, .. } => {
            settings.iter().map(|setting| row("Keeps", sentence(setting))).collect()
        }
        AdminTaskAction::CancelReassignments { reassignments } => (reassignments.iter())
            .map(|reassignment| {
                row("Cancels", format!("{}: {}.", reassignment.partition, reassignment_text(reassignment)))
            })
            .collect(),
    }
}

/// Names the new leader, says how far each other replica truncates, and lists the replicas that were not compared.
fn election_text(election: &Election) -> String {
    let describe = |replica: &RankedReplica| {
        let epoch = replica.leader_epoch.map_or_default(|epoch| format!(", epoch {epoch}"));
        format!("{} (log end {}{epoch})", replica.broker, offset(replica.log_end_offset))
    };
    let is_log_unknown = election.leader_log().is_none();
    let unknown = is_log_unknown.then(|| format!("{}: broker {} (log unknown).", election.partition, election.leader));
    let replicas = election.ranking.iter().map(|replica| match replica.truncates_to {
        _ if replica.broker == election.leader => format!("{}: broker {}.", election.partition, describe(replica)),
        Some(cut) => format!("Broker {} truncates to {}.", describe(replica), offset(cut)),
        None if is_log_unknown => format!("Broker {} may truncate.", describe(replica)),
        None => format!("Broker {} truncates nothing.", describe(replica)),
    });
    let mut down = election.unavailable.clone();
    down.retain(|id| !election.unanswered.contains(id));
    let uncompared = [("Not available", &down), ("No answer", &election.unanswered)];
    let uncompared = uncompared.into_iter().filter(|(_, all)| !all.is_empty());
    let uncompared = uncompared.map(|(label, all)| format!("{label}: {}.", brokers_text(all.iter().copied())));
    unknown.into_iter().chain(replicas).chain(uncompared).collect::<Vec<_>>().join(" ")
}

/// Describes a running reassignment, as a phrase.
pub(crate) fn reassignment_text(reassignment: &Reassignment) -> String {
    let parts = [("adds", &reassignment.adding), ("removes", &reassignment.removing)].into_iter();
    let parts = parts.filter(|(_, all)| !all.is_empty());
    let parts = parts.map(|(verb, all)| format!("{verb} {}", brokers_text(all.iter().copied())));
    let text = format!("a reassignment {}", parts.collect::<Vec<_>>().join(" and "));
    if reassignment.down.is_empty() {
        return text;
    }
    format!("{text}. It cannot end without {}", brokers_text(reassignment.down.iter().copied()))
}

pub(crate) fn audit_text(task: &AdminTask) -> String {
    let changes = change_lines(task).into_iter().map(|line| line.text);
    format!("{}: {}", action_text(task), changes.collect::<Vec<_>>().join(" "))
}

// The next functions say why a partition gets no election. `chosen` is the broker that the operator has named,
// `planned` the one that krescue would elect, and `other` the one that Kafka would elect in its place.

pub(crate) fn no_replica_text(replicas: &[i32]) -> String {
    format!("no replica is available. Bring back {}", brokers_text(replicas.iter().copied()))
}

/// Explains why running replicas that do not answer prevent an election. `best` is the best of the others.
pub(crate) fn unanswered_text(unanswered: &[i32], best: Option<i32>) -> String {
    let who = brokers_text(unanswered.iter().copied());
    let id = best.map_or_else(|| "ID".to_owned(), |id| id.to_string());
    format!(
        "the cluster lists {who} as running, but krescue got no log end from there. A running replica truncates to \
         the new leader at once. Restore the connection, or stop {who}, and try again. To elect without comparing, \
         use elect --broker {id}"
    )
}

pub(crate) fn not_running_text(chosen: i32) -> String {
    format!("broker {chosen} has no running replica. List the replicas with {}", CommandLine::replicas())
}

pub(crate) fn not_best_text(chosen: i32, best: i32) -> String {
    format!("broker {best} ranks above broker {chosen}. Use --broker {best}, or stop broker {best} first")
}

pub(crate) fn awaited_text(other: i32, planned: i32) -> String {
    format!(
        "Kafka would elect broker {other}, which it waits for, instead of broker {planned}. Stop broker {other} first"
    )
}

pub(crate) fn reassigning_text(other: i32, planned: i32) -> String {
    format!(
        "a reassignment is running, so the order cannot change and Kafka would elect broker {other} instead of broker \
         {planned}. Stop broker {other} first"
    )
}

/// Returns the warning about running replicas that `elections` have not compared, if there are any.
pub(crate) fn uncompared_note(elections: &[Election]) -> Option<String> {
    let unanswered: BTreeSet<i32> = elections.iter().flat_map(|election| &election.unanswered).copied().collect();
    (!unanswered.is_empty()).then(|| {
        format!(
            "Running, but not compared: {}. Every follower at once truncates the records that the new leader lacks, \
             even below the leader's log end. Save them first with {} on its host.",
            brokers_text(unanswered),
            CommandLine::export()
        )
    })
}

/// A report that shows what an election has done to clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClientReport {
    Transactions,
    Groups,
}

impl ClientReport {
    pub(crate) fn command_name(self) -> &'static str {
        self.subcommand().name()
    }

    pub(crate) fn subcommand(self) -> Subcommand {
        match self {
            Self::Transactions => Subcommand::Transactions,
            Self::Groups => Subcommand::Groups,
        }
    }

    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::Transactions => "A transaction may hang, and block read_committed consumers.",
            Self::Groups => "Consumer groups may have committed beyond the new log ends.",
        }
    }
}

pub(crate) fn no_epochs_text(error: &str) -> String {
    format!("the replicas cannot be ranked, because {error}. Reading their epochs needs Read on the topic")
}

/// Returns one note for each reason why partitions get no election. `skipped` has pairs of reason and partition.
pub(crate) fn skipped_notes(skipped: Vec<(String, String)>) -> Vec<String> {
    let mut by_reason: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (why, partition) in skipped {
        by_reason.entry(why).or_default().push(partition);
    }
    by_reason.iter().map(|(why, all)| format!("No election for {}: {why}.", name_list(all))).collect()
}

/// Returns the notes that advise waiting for stopped brokers instead of electing. `best_here` has, by broker, the
/// partitions whose best replica is on this host. `uncompared` has the brokers whose replicas could not be compared.
pub(crate) fn waiting_notes(best_here: &BTreeMap<i32, Vec<String>>, uncompared: &BTreeSet<i32>) -> Vec<String> {
    let loses_less = best_here.iter().map(|(id, partitions)| {
        format!(
            "Waiting loses less: this host's broker {id} has the best replica of {}. Run {}, and start it.",
            name_list(partitions),
            CommandLine::preflight()
        )
    });
    let may_lose_less = (!uncompared.is_empty()).then(|| {
        format!(
            "Waiting for {} may lose less. A broker that returns after the election truncates the records that only it \
             has, so save them with {} before you start it.",
            brokers_text(uncompared.iter().copied()),
            CommandLine::export()
        )
    });
    loses_less.chain(may_lose_less).collect()
}

/// Returns the notes on what the operator can do before and after `elections`, which lose `loss`.
pub(crate) fn loss_notes(elections: &[Election], loss: &LossAccount) -> Vec<String> {
    let loses_records_in = |topic: &str| {
        let of_topic = elections.iter().filter(|election| election.partition.topic == topic);
        let mut names = of_topic.map(|election| election.partition.to_string());
        names.any(|name| loss.entries.iter().any(|entry| entry.partition == name))
    };
    let user_elections = elections.iter().filter(|election| !election.partition.topic.starts_with("__"));
    let cuts = user_elections.flat_map(|election| {
        let ranking = election.ranking.iter();
        ranking.filter_map(|replica| Some((replica.broker, &election.partition, replica.truncates_to?)))
    });
    let exports = cuts.map(|(broker, partition, cut)| {
        format!(
            "Broker {broker} truncates {partition} right after the election. To save those records, first run on its host: {}",
            export_command(&GlobalOptions::default(), &partition.to_string(), cut)
        )
    });
    let groups = loss.entries.iter().flat_map(|entry| &entry.groups);
    let beyond_end = groups.filter(|group| group.effect == GroupEffect::BeyondEnd);
    let beyond_end: BTreeSet<_> = beyond_end.map(|group| group.group.clone()).collect();
    let others = [
        (!beyond_end.is_empty()).then(|| {
            format!(
                "Stop the consumers of {} first. A member that keeps running skips new records and commits, which hides the gap.",
                name_list(&Vec::from_iter(beyond_end))
            )
        }),
        loss.entries.iter().any(|entry| entry.open_transaction.is_some()).then(|| {
            "Stop the producers of open transactions first. A producer's next commit or abort also decides the records \
             whose marker is lost."
                .to_owned()
        }),
        loses_records_in("__consumer_offsets").then(|| {
            "A group whose newest commit is lost goes back to an older one, or to its auto.offset.reset.".to_owned()
        }),
        loses_records_in("__transaction_state").then(|| {
            format!("A transaction whose state is lost can hang, and block read_committed consumers. Check afterwards with \
             {}.", CommandLine::transactions())
        }),
    ];
    exports.take(MAX_EXPORT_NOTES).chain(others.into_iter().flatten()).collect()
}

/// Returns the command that saves a partition's records from `first`. `options` are the global options.
pub(crate) fn export_command(options: &GlobalOptions, partition: &str, first: Offset) -> String {
    format!(
        "{} > {}",
        CommandLine::export().target(shell::name_argument(partition)).from_offset(first).with(options),
        shell::quote(format!("{partition}.jsonl"))
    )
}

/// Returns the finding and the step for acknowledged records that only this stopped replica has, and will truncate.
pub(crate) fn last_copy_finding(options: &GlobalOptions, partition: &str, first: Offset) -> (String, String) {
    let text = format!(
        "The leader lacks acknowledged records from offset {}. Only this replica has them, and it truncates them at startup.",
        offset(first)
    );
    let command = export_command(options, partition, first);
    (text, format!("Save the records that only this broker has, and then start it. For {partition}: {command}"))
}

/// Returns the finding and the step for a stopped replica that would lead although that of `broker` is better.
pub(crate) fn outranked_finding(
    partition: &TopicPartition,
    local_end: Offset,
    broker: i32,
    end: Offset,
) -> (String, String) {
    let text = format!(
        "This broker would become leader with a log that ends at offset {}. Broker {broker} has a better one, which ends \
         at {}, and would truncate it.",
        offset(local_end),
        offset(end)
    );
    let next = format!(
        "Make broker {broker} the leader before you start this one: {}",
        CommandLine::elect().partition(shell::name_argument(&partition.to_string()))
    );
    (text, next)
}

/// Returns the finding and the step for a broker that would lead partitions which it does not have.
pub(crate) fn empty_leader_finding(partitions: &str, others: &str) -> (String, String) {
    let text = format!(
        "This broker would become the leader of {partitions} with an empty log. The other replicas would then delete all records."
    );
    let next = format!(
        "Start {others} if stopped, then check again with --bootstrap HOST:PORT. If no other replica is left, starting this \
         broker gives up the records."
    );
    (text, next)
}

/// Returns the finding and the step for a broker that may lack records, and becomes leader as soon as it starts.
pub(crate) fn first_leader_finding(partitions: &str, others: &str) -> (String, String) {
    let text = format!(
        "This broker will become the leader of {partitions}, and it is unknown whether {others} kept more records."
    );
    let next = format!(
        "Start {others} first, then check again to compare the replicas. If that is not possible, start this broker."
    );
    (text, next)
}

/// Returns the finding and the step for a broker that may lack records, if it is unknown who becomes leader.
pub(crate) fn unknown_leader_finding(partitions: &str, others: &str) -> (String, String) {
    let text = sentence(&format!(
        "it is unknown whether this broker would become the leader of {partitions}, and whether {others} kept more records"
    ));
    let next = format!(
        "If other brokers are running, check again with --bootstrap HOST:PORT. If all are down, compare them with \
        {} and follow its steps.",
        CommandLine::status().merge(Placeholder::Omitted)
    );
    (text, next)
}
