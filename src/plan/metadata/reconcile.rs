//! Compares the topics of a backup with the partition dirs, and lists what has changed since.

use std::collections::{BTreeMap, BTreeSet};

use super::merge::MergeInputs;
use super::partitions::Topic;
use super::protection::{is_kafka_topic, is_tiered};
use super::refusal::listed;
use crate::cluster::inspection::ReadableRecords;
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::Uuid;

/// Removes the topics that were deleted since the backup, and returns the findings for all changes.
///
/// A topic counts as deleted only if every broker that had a replica gave its facts and has no directory of it. A tiered
/// topic stays, because its records may be in remote storage.
pub(super) fn reconcile(
    topics: &mut BTreeMap<&str, Topic<'_>>,
    records: &ReadableRecords,
    inputs: &MergeInputs<'_>,
    brokers: &BTreeSet<i32>,
) -> Vec<Finding> {
    let on_disk: BTreeSet<Uuid> =
        inputs.nodes().flat_map(|node| &node.replicas).map(|replica| replica.topic_id).collect();
    let [mut created, mut recreated, mut deleted, mut grown, mut moved] = [const { Vec::<String>::new() }; 5];
    topics.retain(|name, topic| {
        let Some(recorded) = topic.recorded else {
            let list = if records.image.topic(name).is_some() { &mut recreated } else { &mut created };
            list.push((*name).to_owned());
            return true;
        };
        let mut replicas = recorded.partitions.values().flat_map(|partition| &partition.replicas);
        if !on_disk.contains(&topic.id)
            && replicas.all(|id| brokers.contains(id))
            && !is_kafka_topic(name)
            && !is_tiered(records.image.topic_configs(name))
        {
            deleted.push((*name).to_owned());
            return false;
        }
        let before = recorded.partitions.numbered().len();
        let now = i64::from(topic.last_partition()) + 1;
        if usize::try_from(now).is_ok_and(|now| now > before) {
            grown.push(format!("{name} ({before} to {now} partitions)"));
        }
        let numbers = recorded.partitions.numbered().iter().map(|(number, _)| *number);
        let numbers = numbers.filter(|number| topic.newcomers(*number).next().is_some());
        moved.extend(numbers.map(|number| format!("{name}-{number}")));
        true
    });
    let changes = [
        ("Created since the backup, and taken from the disks without settings", created),
        ("Deleted and created again since the backup, and taken from the disks without settings", recreated),
        ("Left out as deleted since the backup, because no broker has a directory", deleted),
        ("Grown since the backup", grown),
        ("Moved to other brokers since the backup", moved),
    ];
    let mut findings = Vec::new();
    for (what, names) in changes.iter().filter(|(_, names)| !names.is_empty()) {
        let finding =
            |severity, names: &str| Finding::new(FindingCode::MetadataLost, severity, format!("{what}: {names}."));
        let short = listed(names);
        let all = names.join(", ");
        findings.push(finding(Severity::Warning, &short));
        findings.extend((short != all).then(|| finding(Severity::Routine, &all)));
    }
    findings
}
