//! Writes the records of a snapshot that describes the partition dirs.
//!
//! Broker and controller registrations are left out. Every node registers again when it starts.

use std::collections::{BTreeMap, BTreeSet};

use super::access::Access;
use super::assignment::Assignment;
use super::facts::NodeFacts;
use super::features::{ELR_VERSION, FIRST_WITH_DIRECTORIES, choose_levels};
use super::merge::MergeInputs;
use super::node::{LocalNode, recorded_brokers};
use super::notes;
use super::partitions::{Authority, EPOCH_MARGIN, Topic, topics};
use super::protection::{Known, Protection};
use super::reconcile::reconcile;
use super::refusal::{Refusal, RefusalKind, listed, nodes_text};
use super::suspension::is_marker;
use crate::cluster::inspection::{ReadableRecords, feature_values};
use crate::cluster::release_support::METADATA_VERSION;
use crate::format::metadata_record::{PartitionRecord, Transition, encode};
use crate::log::Finding;
use crate::plan::preflight::{History, LogDirFacts, Role};
use crate::terms::{CommandLine, ProducerId, TopicPartition};

/// Producer ids continue this far above the highest known one. Ids that wrote nothing recent leave no trace on disk.
const PRODUCER_ID_MARGIN: i64 = 1_000_000_000;
/// The most partitions that are created because they have no directory. More mean that a directory's name is wrong.
const MAX_MISSING_PARTITIONS: usize = 100_000;
const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The topics that map keys to partitions, each with the setting for its number of partitions, 50 by default.
pub(super) const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic.num.partitions"),
    ("__transaction_state", "transaction.state.log.num.partitions"),
    ("__share_group_state", "share.coordinator.state.topic.num.partitions"),
];

/// The records of the new snapshot.
#[derive(Default)]
pub(super) struct Rebuilt {
    pub(super) values: Vec<Vec<u8>>,
    pub(super) assignment: Assignment,
    pub(super) findings: Vec<Finding>,
}

/// The inputs of a rebuild.
pub(super) struct Rebuild<'a> {
    pub(super) node: &'a LocalNode,
    pub(super) inputs: &'a MergeInputs<'a>,
    pub(super) records: &'a ReadableRecords,
    pub(super) authority: Authority,
    pub(super) known: Known,
    /// The nodes that the operator has declared lost by choosing the command.
    pub(super) lost_nodes: BTreeSet<i32>,
}

/// Returns the record that makes producer ids continue far above all that `records` and `nodes` know, and `more` above.
pub(super) fn producer_ids_after<'a>(
    records: &ReadableRecords,
    nodes: impl Iterator<Item = &'a NodeFacts>,
    more: i64,
) -> Result<Vec<u8>, Refusal> {
    let ids = nodes.flat_map(|node| {
        let on_disk = node.replicas.iter().map(|replica| replica.end.highest_producer_id);
        on_disk.chain([node.log.next_producer_id])
    });
    let highest = ids.fold(records.state.next_producer_id, i64::max);
    let next = highest.checked_add(PRODUCER_ID_MARGIN.saturating_add(more)).ok_or_else(|| {
        RefusalKind::Conflict
            .because(format!("no producer ids are left after {highest}"))
            .hint(format!("Find the partition with that id: {}", CommandLine::verify()))
    })?;
    Ok(encode::producer_ids(ProducerId(next)))
}

impl Rebuild<'_> {
    pub(super) fn run(&self) -> Result<Rebuilt, Refusal> {
        let records = self.records;
        let inputs = self.inputs;
        let nodes: Vec<&NodeFacts> = inputs.nodes().collect();
        let mut topics = topics(records, &nodes, self.authority)?;
        let brokers: BTreeSet<i32> = inputs.brokers().map(|broker| broker.node_id).collect();
        let mut findings = notes::created_twice(records, inputs);
        if inputs.backup_time().is_some() {
            findings.extend(reconcile(&mut topics, records, inputs, &brokers));
        }
        let vanished = self.vanished(&topics);
        for partition in &vanished {
            if let Some(topic) = topics.get_mut(partition.topic.as_str()) {
                topic.last_checkpointed = topic.last_checkpointed.max(partition.partition);
            }
        }
        let lost_topics: BTreeSet<&str> = vanished
            .iter()
            .map(|partition| partition.topic.as_str())
            .filter(|name| !topics.contains_key(name))
            .collect();
        findings.extend(self.check_missing(&topics, &brokers)?);
        findings.extend(notes::lost_topics(&lost_topics));
        let (features, about_levels) = choose_levels(self.node, inputs, records)?;
        findings.extend(about_levels);
        let level = |name: &str| features.get(name).copied().unwrap_or(0);
        let mut values = feature_values(features.iter().map(|(name, level)| (name.as_str(), *level)));
        let mut assignment = Assignment { deleted: records.deleted_topics.clone(), ..Assignment::default() };
        let mut protection = Protection::new(records, inputs, self.known);
        let mut offline = Vec::new();
        let mut emptied = Vec::new();
        for (name, topic) in &topics {
            values.push(encode::topic(name, topic.id));
            assignment.topics.insert(topic.id, (*name).to_owned());
            for number in 0..self.partition_count(name, topic) {
                let mut record = topic.partition(number, &brokers);
                self.pass_own_epochs(name, &mut record);
                if !brokers.contains(&record.leader) {
                    offline.push(format!("{name}-{number}"));
                } else if !topic.holders.contains_key(&number) {
                    emptied.push(format!("{name}-{number}"));
                }
                // A follower that reads this record before its leader registers does not fetch until the next election, and
                // Kafka 3 holds none. With eligible leader replicas, Kafka holds one, but never for a leaderless partition.
                if record.replicas.len() > 1 && level(ELR_VERSION) == 0 {
                    record.leader = -1;
                }
                if level(METADATA_VERSION) < FIRST_WITH_DIRECTORIES {
                    record.directories.clear();
                }
                values.push(encode::partition(&record, &Transition::default()));
                assignment.replicas.insert((topic.id, number), record.replicas.to_vec());
            }
            let configs = protection.configs(name, topic);
            values.extend(configs.iter().map(|(key, value)| encode::topic_config(name, key, value)));
        }
        protection.check_tiering()?;
        values.extend(records.state.settings(|key| !is_marker(key)));
        values.extend(protection.suspensions.values());
        let access = self.access(&topics)?;
        values.extend(access.values);
        findings.extend(access.findings);
        values.push(producer_ids_after(records, inputs.nodes(), inputs.time_after_backup())?);
        findings.extend(notes::partitions(&offline, &emptied));
        findings.extend(protection.findings());
        let given = inputs.topic_configs.keys();
        let unused: Vec<_> = given.filter(|name| !topics.contains_key(name.as_str())).collect();
        findings.extend(notes::unused_settings(&unused));
        Ok(Rebuilt { values, assignment, findings })
    }

    fn access(&self, topics: &BTreeMap<&str, Topic<'_>>) -> Result<Access, Refusal> {
        let is_chosen = self.inputs.copy.is_some() || self.authority == Authority::Records || self.known == Known::All;
        let unrecorded: Vec<&str> =
            topics.iter().filter(|(_, topic)| topic.recorded.is_none()).map(|(name, _)| *name).collect();
        Access::protect(self.inputs, self.records, is_chosen && self.records.is_whole(), &unrecorded)
    }

    /// Returns the partitions that only this node's checkpoints still name.
    fn vanished(&self, topics: &BTreeMap<&str, Topic<'_>>) -> BTreeSet<TopicPartition> {
        if self.authority == Authority::Records {
            return BTreeSet::new();
        }
        let mut served = History::of(&self.node.startup).served;
        for log in self.node.startup.dirs.iter().flat_map(LogDirFacts::logs) {
            if let Some(partition) = log.parsed.partition() {
                served.remove(partition);
            }
        }
        served.retain(|partition| {
            topics.get(partition.topic.as_str()).is_none_or(|topic| partition.partition > topic.last_partition())
        });
        served
    }

    /// Raises the epochs of `record` above those in this node's own log, which may be newer than a copy.
    fn pass_own_epochs(&self, topic: &str, record: &mut PartitionRecord) {
        let own = self.node.records.image.topic(topic);
        if let Some(own) = own.and_then(|own| own.partitions.get(record.partition)) {
            record.leader_epoch.0 = record.leader_epoch.0.max(own.leader_epoch.0.saturating_add(EPOCH_MARGIN));
            record.partition_epoch = record.partition_epoch.max(own.partition_epoch.saturating_add(EPOCH_MARGIN));
        }
    }

    fn partition_count(&self, name: &str, topic: &Topic<'_>) -> i32 {
        let internal = INTERNAL_TOPICS.iter().find(|(internal, _)| *internal == name && topic.recorded.is_none());
        let configured = internal.map_or(0, |(_, key)| self.number(key, 50));
        topic.last_partition().max(topic.last_checkpointed).saturating_add(1).max(configured)
    }

    /// Returns a setting of the brokers, which create the internal topics. This node's own stands in if none sets it.
    fn number(&self, key: &str, default: i32) -> i32 {
        let mut nodes = self.inputs.brokers().chain([self.inputs.own]);
        nodes.find_map(|node| node.property(key)?.parse().ok()).unwrap_or(default)
    }

    /// Refuses missing nodes and partitions unless the operator accepts them. Returns what the plan says about them.
    fn check_missing(
        &self,
        topics: &BTreeMap<&str, Topic<'_>>,
        brokers: &BTreeSet<i32>,
    ) -> Result<Vec<Finding>, Refusal> {
        let export = format!(
            "Run {} > FILE on every other node, stopped, and pass the files with --facts.",
            CommandLine::metadata_export()
        );
        let mut nodes: BTreeSet<i32> = self.inputs.nodes().flat_map(|node| node.log.brokers.iter().copied()).collect();
        nodes.extend(self.node.voters());
        nodes.extend(self.records.voters.iter().flatten().map(|voter| voter.id));
        nodes.extend(recorded_brokers(self.records));
        for reported in self.inputs.nodes() {
            nodes.remove(&reported.node_id);
        }
        let mut gaps = Vec::new();
        let unexpected: BTreeSet<i32> = nodes.difference(&self.lost_nodes).copied().collect();
        if !unexpected.is_empty() {
            gaps.push(format!("there are no facts of {}", nodes_text(&unexpected)));
        }
        // The lost log of a dynamic quorum was the only list of its voters.
        let has_unknown_voters = self.node.diagnosis.role == Role::Voter
            && self.node.voters().is_empty()
            && self.records.voters.is_none()
            && !self.inputs.others.iter().any(|other| other.has_role("controller"));
        if has_unknown_voters && self.authority == Authority::Dirs {
            gaps.push("there are no facts of the other controllers".to_owned());
        }
        if brokers.is_empty() {
            let text = gaps.pop().unwrap_or_else(|| "there are no facts of any broker".to_owned());
            return Err(RefusalKind::Incomplete.because(text).hint(&export).hint(notes::prefer_copy()));
        }
        let missing = topics.iter().flat_map(|(name, topic)| {
            let is_missing =
                move |number: &i32| !topic.holders.contains_key(number) && topic.recorded_partition(*number).is_none();
            (0..self.partition_count(name, topic)).filter(is_missing).map(move |number| format!("{name}-{number}"))
        });
        let missing: Vec<String> = missing.take(MAX_MISSING_PARTITIONS + 1).collect();
        if let Some(last) = missing.get(MAX_MISSING_PARTITIONS) {
            return Err(RefusalKind::Conflict
                .because(format!("more than {MAX_MISSING_PARTITIONS} partitions have no directory, such as {last}"))
                .hint("Look for a directory of that topic with a wrong partition number, and move it out of the log dirs."));
        }
        if !missing.is_empty() {
            gaps.push(format!("no node has a directory for {}", listed(&missing)));
        }
        let wanted = usize::try_from(self.number("offsets.topic.replication.factor", 3)).unwrap_or(0);
        let offsets = topics.get(OFFSETS_TOPIC).filter(|topic| topic.recorded.is_none());
        let found = offsets.and_then(|topic| topic.holders.values().map(Vec::len).min());
        if let Some(found) = found.filter(|found| *found < wanted) {
            gaps.push(format!("{OFFSETS_TOPIC} has only {found} of the {wanted} replicas that offsets.topic.replication.factor asks for"));
        }
        if gaps.is_empty() || self.inputs.allow_missing {
            let mut findings = Vec::from_iter(notes::missing_nodes(&nodes));
            if self.authority == Authority::Dirs {
                findings.push(notes::brokers_included(brokers));
            }
            return Ok(findings);
        }
        let mut refusal = RefusalKind::Incomplete.because(gaps.join(", and ")).hint(&export);
        if self.authority == Authority::Dirs {
            refusal = refusal.hint(notes::prefer_copy());
        }
        if missing.iter().any(|name| name.starts_with("__")) {
            refusal = refusal.hint("If an internal topic was created with fewer partitions, put that number into server.properties, such as offsets.topic.num.partitions.");
        }
        Err(refusal.hint("If they are lost for good, add --allow-missing. Missing partitions are then created empty."))
    }
}
