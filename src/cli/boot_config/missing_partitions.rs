//! Finds partitions whose log dir is no longer in `log.dirs`. Kafka starts without a word and creates them again, empty.

use std::collections::BTreeSet;

use crate::format::meta_properties::MetaProperties;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{AtBoot, BootFacts, LogDirFacts, Problem};
use crate::terms::Uuid;

/// How many partitions a message names.
const MAX_NAMED: usize = 5;

/// Reports the partitions of a dropped or replaced log dir that have no other replica in sync. The others are fetched again.
pub(super) fn dropped_partitions(facts: &BootFacts) -> Option<Problem> {
    let (image, node) = (facts.image.as_ref()?, facts.config.node_id?);
    let file = facts.config.file.as_ref()?;
    // A dir without a readable id may be the one, and has a finding of its own or gets a new id.
    let id_of = |dir: &LogDirFacts| MetaProperties::parse(dir.meta.bytes()?).ok()?.directory_id;
    let configured: BTreeSet<Uuid> = facts.dirs.iter().map(id_of).collect::<Option<_>>()?;
    let logs = facts.dirs.iter().flat_map(LogDirFacts::logs);
    let on_disk: BTreeSet<&str> = logs.map(|log| log.dir_name.as_str()).collect();
    let mut dropped = Vec::new();
    for (topic, of_topic) in image.topics() {
        for (number, partition) in of_topic.partitions.numbered() {
            let at = partition.replicas.iter().position(|id| *id == node);
            let dir = at.and_then(|at| partition.directories.get(at));
            let is_dropped = dir.is_some_and(|dir| !dir.is_reserved() && !configured.contains(dir));
            let is_alone = partition.isr.iter().all(|id| *id == node);
            if is_dropped && is_alone {
                dropped.push(format!("{topic}-{number}"));
            }
        }
    }
    dropped.retain(|name| !on_disk.contains(name.as_str()));
    if dropped.is_empty() {
        return None;
    }
    let count = dropped.len();
    if count > MAX_NAMED {
        dropped.truncate(MAX_NAMED);
        dropped.push("...".to_owned());
    }
    let text = format!(
        "A log dir that this broker used is not in log.dirs, or its disk was replaced. \
         It held the only in-sync replica of these partitions ({count} in all): {}. Kafka would create them again, empty.",
        dropped.join(", ")
    );
    let problem = Problem::new(FindingCode::LogDir, AtBoot::Nothing, text)
        .severity(Severity::Loss)
        .file(file.display().to_string())
        .line(facts.config.log_dirs_line)
        .next("Put the log dir back into log.dirs. If its disk is lost, starting the broker gives up these records.");
    Some(Problem {
        rule: "log_dir",
        ..problem
    })
}
