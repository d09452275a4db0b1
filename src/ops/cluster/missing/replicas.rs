//! Compares the replicas that the metadata assigns to this broker with the directories on its disks.
//!
//! Kafka creates a missing directory again, empty and without an error. It also leaves one missing if it is killed while
//! it creates the partition, so a loss needs a witness: a checkpoint, the metadata, the server log or a group's commit.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::logged::created_partitions;
use crate::engine::CommitReadExtent;
use crate::format::quantity::{counted, short_list};
use crate::host::Host;
use crate::host::ports::is_dedicated_controller;
use crate::log::{FindingCode, Severity};
use crate::plan::loss::{LossAccount, LossCause, RecordState};
use crate::plan::preflight::{
    DirListing, LogDirFacts, PartitionHistory, Problem, ProblemKind, StartupEffect, StartupFacts, not_checked,
};
use crate::terms::{Offset, TopicPartition, Uuid};

const MAX_NAMED_PARTITIONS: usize = 5;
const RESTORE: &str =
    "Put the partition dirs back into a log dir. If they are lost, starting the broker gives up their records.";

/// A replica without a directory.
pub(crate) struct MissingReplica {
    pub(crate) partition: TopicPartition,
    absence: Absence,
    isr: IsrPosition,
}

/// What the witnesses say about a missing directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Absence {
    /// Its log dir is gone.
    DroppedLogDir,
    /// A witness shows that it had records, or that Kafka created it after the last checkpoint, so it may have had
    /// some.
    Removed,
    /// The partition is not new, but nothing shows records in it.
    MaybeEmpty,
    /// The partition is new, and nothing shows that Kafka had created its directory.
    MaybeNotCreated,
}

/// The place of a replica in the ISR that this broker last knew.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum IsrPosition {
    /// No other replica is in sync.
    Sole,
    InSync,
    OutOfSync,
}

impl MissingReplica {
    /// Checks whether its records are lost if the broker starts without it.
    pub(crate) fn is_lost(&self) -> bool {
        self.isr == IsrPosition::Sole && self.is_proved()
    }

    /// Checks whether the replica is listed as lost. A sole in-sync replica is, unless Kafka may never have created it.
    /// Another ISR member is only if a witness shows that its dir has existed, and no in-sync peer is known to run.
    pub(crate) fn counts_as_loss(&self, host: &Host) -> bool {
        match self.isr {
            IsrPosition::Sole => self.absence != Absence::MaybeNotCreated,
            IsrPosition::InSync => {
                // With --log-dirs the operator may have left a log dir out on purpose.
                let sees_all = host.broker_state.is_down() && host.candidate.has_configured_log_dirs();
                let is_refetched = host.cluster().is_some_and(|cluster| cluster.has_peer_in_sync(&self.partition));
                sees_all && self.is_proved() && !is_refetched
            }
            IsrPosition::OutOfSync => false,
        }
    }

    /// Checks whether a witness shows that the replica's dir has existed.
    pub(crate) fn is_proved(&self) -> bool {
        matches!(self.absence, Absence::DroppedLogDir | Absence::Removed)
    }
}

/// Returns the replicas that this broker should have and lacks, each with the evidence that its dir has existed
/// (`Absence`) and its place in the ISR (`IsrPosition`).
pub(crate) fn missing_replicas(host: &Host, facts: &StartupFacts) -> Vec<MissingReplica> {
    // A node that has given up its broker role loads no partition, whatever is still assigned to its id.
    if is_dedicated_controller(&host.candidate.broker) {
        return Vec::new();
    }
    let (Some(image), Some(node), Some(_)) = (&facts.image, facts.config.node_id, &facts.config.file) else {
        return Vec::new();
    };
    // The replicas may be in a log dir that is unreadable or not formatted, which has a finding of its own.
    let meta = |dir: &LogDirFacts| if dir.listing == DirListing::Listed { dir.meta_properties() } else { None };
    let Some(metas) = facts.dirs.iter().map(meta).collect::<Option<Vec<_>>>() else {
        return Vec::new();
    };
    let configured: Option<BTreeSet<Uuid>> = metas.iter().map(|meta| meta.directory_id).collect();
    let is_dropped = |dir: Uuid| !dir.is_reserved() && configured.as_ref().is_some_and(|ids| !ids.contains(&dir));
    // A broker with several log dirs reports a replica's dir after creating it, so a dir id in the metadata proves the
    // creation. With only one log dir, the controller fills in the id beforehand.
    let reports_dirs = image.broker(node).is_some_and(|broker| broker.log_dirs.len() > 1);
    let history = LazyCell::new(|| PartitionHistory::from_checkpoints(facts));
    let created = LazyCell::new(|| created_partitions(host));
    let commits = LazyCell::new(|| host.commit_reader(host.context(), Some(CommitReadExtent::Newest))().committed);

    let on_disk: BTreeSet<&str> = facts.logs().map(|(_, log)| log.dir_name.as_str()).collect();
    let mut missing = Vec::new();
    for (topic, number, state) in image.partitions() {
        if !state.replicas.contains(&node) || on_disk.contains(format!("{topic}-{number}").as_str()) {
            continue;
        }
        let partition = TopicPartition::new(topic, number);
        let isr = if state.isr.iter().all(|id| *id == node) {
            IsrPosition::Sole
        } else if state.isr.contains(&node) {
            IsrPosition::InSync
        } else {
            IsrPosition::OutOfSync
        };
        let dir = state.directory_of(node);
        // A new partition has never changed its leader, and is in no checkpoint.
        let is_new = || state.leader_epoch.0 == 0 && history.is_new(&partition);
        let was_created =
            || reports_dirs && dir.is_some_and(|dir| !dir.is_reserved()) || created.contains(&partition.to_string());
        let was_read = || commits.get(&partition).is_some_and(|groups| groups.values().any(|at| *at > Offset::ZERO));
        // `was_created` and `was_read` may refer to an earlier topic with the same name, or to the time after the dirs
        // were listed. So they count only for an in-sync replica of a stopped broker that has no renamed dir.
        let can_trust_them =
            || isr != IsrPosition::OutOfSync && host.broker_state.is_down() && !has_renamed_dir(facts, &partition);
        let has_other_witness = || can_trust_them() && ((is_new() && was_created()) || was_read());
        let absence = if dir.is_some_and(is_dropped) {
            Absence::DroppedLogDir
        } else if history.had_records(&partition) || has_other_witness() {
            Absence::Removed
        } else if is_new() {
            Absence::MaybeNotCreated
        } else {
            Absence::MaybeEmpty
        };
        missing.push(MissingReplica { partition, absence, isr });
    }
    missing
}

/// Checks whether a missing partition has a `-delete`, `-stray` or `-future` dir.
fn has_renamed_dir(facts: &StartupFacts, partition: &TopicPartition) -> bool {
    facts.logs().any(|(_, log)| log.parsed_name.partition() == Some(partition))
}

/// Reports the missing replicas that were the only ones in sync, and notes the others of a dropped log dir.
pub(crate) fn problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let Some(file) = &facts.config.file else {
        return Vec::new();
    };
    let missing = missing_replicas(host, facts);
    let (sole, shared): (Vec<_>, Vec<_>) = missing.iter().partition(|replica| replica.isr == IsrPosition::Sole);
    let text_of = |absence: Absence, cause: &str| {
        let partitions = sole.iter().filter(|replica| replica.absence == absence);
        let names = names_text(partitions.map(|replica| &replica.partition).collect())?;
        Some(format!(
            "{cause} This broker had the only in-sync replica of {names}. Kafka would create them again, empty."
        ))
    };
    let mut problems = Vec::new();
    let cause = "A log dir that this broker used is not in log.dirs, or its disk was replaced.";
    if let Some(text) = text_of(Absence::DroppedLogDir, cause) {
        let next =
            "Put the log dir back into log.dirs. If its disk is lost, starting the broker gives up these records.";
        let problem = problem(text, Severity::Loss).file(file.display().to_string());
        problems.push(problem.line(facts.config.log_dirs_line).next(next));
    }
    if let Some(text) = text_of(Absence::Removed, "Partition dirs that Kafka had created are missing.") {
        problems.push(problem(text, Severity::Loss));
    }
    let cause = "Partition dirs are missing. No checkpoint shows records in them, so they may be new or empty.";
    if let Some(text) = text_of(Absence::MaybeEmpty, cause) {
        problems.push(problem(text, Severity::Warning));
    }
    let cause = "New partitions have no dirs, and it is unknown whether Kafka had created them before it stopped.";
    if let Some(text) = text_of(Absence::MaybeNotCreated, cause)
        && host.broker_state.is_down()
    {
        problems.push(not_checked(text).next("If someone has moved these dirs, put them back before the start."));
    }
    let refetched = shared.iter().filter(|replica| replica.absence == Absence::DroppedLogDir).count();
    if refetched > 0 {
        let text = format!("A former log dir held {} that other brokers had in sync.", counted(refetched, "partition"));
        let note = Problem::new(FindingCode::LogDir, StartupEffect::Nothing, text).severity(Severity::Routine);
        problems.push(note.kind(ProblemKind::NewDisk));
    }
    problems
}

/// Reports the missing replicas in `loss` that this broker may come to lead while they are empty, although other
/// brokers were in sync too. `followed` has the partitions that this broker cannot lead, which are therefore not at
/// risk.
pub(crate) fn empty_leader_problem(
    host: &Host,
    facts: &StartupFacts,
    loss: &LossAccount,
    followed: &BTreeSet<String>,
) -> Option<Problem> {
    let lost_ranges =
        loss.of_cause(LossCause::AlreadyLost).filter(|entry| entry.state == RecordState::Missing && !entry.accepted);
    let at_risk: BTreeSet<&String> =
        lost_ranges.map(|entry| &entry.partition).filter(|name| !followed.contains(*name)).collect();
    if at_risk.is_empty() {
        return None;
    }
    let missing = missing_replicas(host, facts);
    let exposed = missing
        .iter()
        .filter(|replica| replica.isr == IsrPosition::InSync && at_risk.contains(&replica.partition.to_string()));
    let names = names_text(exposed.map(|replica| &replica.partition).collect())?;
    let text = format!(
        "Partition dirs are missing, and no other in-sync replica is known to be running for {names}. If this broker \
         becomes their leader, Kafka creates them empty, and the other replicas delete all their records."
    );
    Some(problem(text, Severity::Loss).next("Start the other brokers first, or put the partition dirs back."))
}

fn names_text(partitions: Vec<&TopicPartition>) -> Option<String> {
    let count = partitions.len();
    (count > 0).then(|| format!("these partitions ({count} in all): {}", short_list(partitions, MAX_NAMED_PARTITIONS)))
}

fn problem(text: String, severity: Severity) -> Problem {
    let problem = Problem::new(FindingCode::LogDir, StartupEffect::Nothing, text).severity(severity).next(RESTORE);
    problem.kind(ProblemKind::Other("log_dir"))
}
