//! Finds partitions that this broker should hold but that are not on disk. Kafka creates them again, empty, without an error.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use crate::format::meta_properties::MetaProperties;
use crate::format::quantity::counted;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{DirState, History, LogDirFacts, Problem, ProblemKind, StartupEffect, StartupFacts};
use crate::terms::{TopicPartition, Uuid};

/// How many partitions a message names.
const MAX_NAMED: usize = 5;

/// The missing partitions of a broker. Except for `refetched`, they have no other replica in sync.
#[derive(Default)]
struct Missing {
    /// Their log dir is gone.
    dropped: Vec<TopicPartition>,
    /// A checkpoint shows that they had records.
    removed: Vec<TopicPartition>,
    unproven: Vec<TopicPartition>,
    /// The number of those whose log dir is gone, and that Kafka fetches again.
    refetched: usize,
}

/// Returns the missing partitions whose records are lost if the broker starts without them.
pub(crate) fn lost_partitions(facts: &StartupFacts) -> Vec<TopicPartition> {
    let missing = find_missing(facts);
    [missing.dropped, missing.removed].concat()
}

fn find_missing(facts: &StartupFacts) -> Missing {
    // A log dir that is unreadable or not formatted may be their home, and has a finding of its own.
    let meta_of = |dir: &LogDirFacts| {
        let bytes = dir.meta.bytes().filter(|_| dir.state == DirState::Listed)?;
        MetaProperties::parse(bytes).ok()
    };
    let Some(metas) = facts.dirs.iter().map(meta_of).collect::<Option<Vec<_>>>() else {
        return Missing::default();
    };
    if facts.config.file.is_none() {
        return Missing::default();
    }
    let configured: Option<BTreeSet<Uuid>> = metas.iter().map(|meta| meta.directory_id).collect();
    let is_dropped = |dir: &Uuid| !dir.is_reserved() && configured.as_ref().is_some_and(|ids| !ids.contains(dir));
    let history = LazyCell::new(|| History::of(facts));
    let is_being_created = |partition: &TopicPartition| {
        let known = facts.image.as_ref().and_then(|it| it.partition(partition));
        known.is_some_and(|it| it.leader_epoch.0 == 0) && history.is_new(partition)
    };
    let (mut dropped, mut removed, mut unproven) = (Vec::new(), Vec::new(), Vec::new());
    let mut refetched = 0;
    for MissingReplica { partition, dir, is_sole } in missing_replicas(facts) {
        let list = if !is_sole {
            refetched += usize::from(dir.as_ref().is_some_and(is_dropped));
            continue;
        } else if dir.as_ref().is_some_and(is_dropped) {
            &mut dropped
        } else if history.had_records(&partition) {
            &mut removed
        } else if is_being_created(&partition) {
            continue;
        } else {
            &mut unproven
        };
        list.push(partition);
    }
    Missing { dropped, removed, unproven, refetched }
}

/// Reports the missing partitions.
pub(super) fn missing_partitions(facts: &StartupFacts) -> Vec<Problem> {
    let Some(file) = &facts.config.file else {
        return Vec::new();
    };
    let Missing { dropped, removed, unproven, refetched } = find_missing(facts);
    let dropped = problem(
        &dropped,
        Severity::Loss,
        "A log dir that this broker used is not in log.dirs, or its disk was replaced.",
    )
    .map(|problem| {
        problem.file(file.display().to_string()).line(facts.config.log_dirs_line).next(
            "Put the log dir back into log.dirs. If its disk is lost, starting the broker gives up these records.",
        )
    });
    let restore =
        "Put the partition dirs back into a log dir. If they are lost, starting the broker gives up their records.";
    let removed = problem(&removed, Severity::Loss, "Partition dirs that held records are missing.");
    let unproven = problem(
        &unproven,
        Severity::Warning,
        "Partition dirs are missing. No checkpoint shows records in them, so they may be new or empty.",
    );
    let others = [removed, unproven].into_iter().flatten();
    dropped.into_iter().chain(others.map(|problem| problem.next(restore))).chain(new_disk(refetched)).collect()
}

fn new_disk(partitions: usize) -> Option<Problem> {
    let text = format!("A former log dir held {} that other brokers had in sync.", counted(partitions, "partition"));
    let problem = Problem::new(FindingCode::LogDir, StartupEffect::Nothing, text).severity(Severity::Routine);
    (partitions > 0).then_some(Problem { kind: ProblemKind::NewDisk, ..problem })
}

struct MissingReplica {
    partition: TopicPartition,
    /// The id of its assigned log dir.
    dir: Option<Uuid>,
    /// Whether no other replica is in sync.
    is_sole: bool,
}

fn missing_replicas(facts: &StartupFacts) -> Vec<MissingReplica> {
    let (Some(image), Some(node)) = (&facts.image, facts.config.node_id) else {
        return Vec::new();
    };
    let logs = facts.dirs.iter().flat_map(LogDirFacts::logs);
    let on_disk: BTreeSet<&str> = logs.map(|log| log.dir_name.as_str()).collect();
    let mut missing = Vec::new();
    for (topic, of_topic) in image.topics() {
        for (number, partition) in of_topic.partitions.numbered() {
            if let Some(at) = partition.replicas.iter().position(|id| *id == node)
                && !on_disk.contains(format!("{topic}-{number}").as_str())
            {
                let dir = partition.directories.get(at).copied();
                let is_sole = partition.isr.iter().all(|id| *id == node);
                missing.push(MissingReplica { partition: TopicPartition::new(topic, *number), dir, is_sole });
            }
        }
    }
    missing
}

fn problem(partitions: &[TopicPartition], severity: Severity, cause: &str) -> Option<Problem> {
    if partitions.is_empty() {
        return None;
    }
    let first = partitions.iter().take(MAX_NAMED);
    let mut names: Vec<String> = first.map(ToString::to_string).collect();
    if partitions.len() > MAX_NAMED {
        names.push("...".to_owned());
    }
    let text = format!(
        "{cause} This broker had the only in-sync replica of these partitions ({} in all): {}. \
         Kafka would create them again, empty.",
        partitions.len(),
        names.join(", ")
    );
    let problem = Problem::new(FindingCode::LogDir, StartupEffect::Nothing, text).severity(severity);
    Some(Problem { kind: ProblemKind::Other("log_dir"), ..problem })
}
