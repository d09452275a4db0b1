//! Writes the records of a snapshot that describes the partition dirs.
//!
//! Broker and controller registrations are left out. Every node registers again when it starts.

use std::collections::{BTreeMap, BTreeSet};

use super::assignment::Assignment;
use super::facts::NodeFacts;
use super::merge::MergeInputs;
use super::node::{LocalNode, recorded_brokers};
use super::notes;
use super::partitions::{Authority, Topic, topics};
use super::refusal::{Refusal, RefusalKind, listed, nodes_text};
use crate::cluster::Bootstrap;
use crate::cluster::features;
use crate::cluster::inspection::{BootstrapContents, ReadableRecords, inspect_bootstrap};
use crate::cluster::release_support::{
    KRAFT_VERSION, METADATA_VERSION, default_features, supported_levels,
};
use crate::format::metadata_record::encode;
use crate::log::Finding;
use crate::plan::preflight::Role;
use crate::terms::{ProducerId, Uuid};

/// Producer ids continue this far above the highest known one. Ids that wrote nothing recent leave no trace on disk.
const PRODUCER_ID_MARGIN: i64 = 1_000_000_000;
/// The first level of `metadata.version` (3.7-IV2) whose partitions have directories.
const FIRST_WITH_DIRECTORIES: i16 = 17;
/// The most partitions that are created because they have no directory. More mean that a directory's name is wrong.
const MAX_MISSING_PARTITIONS: usize = 100_000;
const ELR_VERSION: &str = "eligible.leader.replicas.version";
const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The topics that map keys to partitions, each with the setting for its number of partitions, 50 by default.
const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic.num.partitions"),
    (
        "__transaction_state",
        "transaction.state.log.num.partitions",
    ),
    (
        "__share_group_state",
        "share.coordinator.state.topic.num.partitions",
    ),
];
const COMPACTED_TOPICS: [&str; 2] = [OFFSETS_TOPIC, "__transaction_state"];
const RETENTION_KEYS: [&str; 2] = ["retention.ms", "retention.bytes"];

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
    /// The topics whose settings are all known. `None` stands for all recorded topics.
    pub(super) complete_topics: Option<&'a BTreeSet<Uuid>>,
    /// The nodes that the operator has declared lost by choosing the command.
    pub(super) lost_nodes: BTreeSet<i32>,
}

/// Returns the record that makes producer ids continue far above all that `records` and `nodes` know.
pub(super) fn producer_ids_after<'a>(
    records: &ReadableRecords,
    nodes: impl Iterator<Item = &'a NodeFacts>,
) -> Result<Vec<u8>, Refusal> {
    let ids = nodes.flat_map(|node| {
        let on_disk = node.replicas.iter().map(|it| it.end.highest_producer_id);
        on_disk.chain([node.log.next_producer_id])
    });
    let highest = ids.fold(records.next_producer_id, i64::max);
    let next = highest.checked_add(PRODUCER_ID_MARGIN).ok_or_else(|| {
        RefusalKind::Conflict
            .because(format!("no producer ids are left after {highest}"))
            .hint("Find the partition with that id: krescue verify")
    })?;
    Ok(encode::producer_ids(ProducerId(next)))
}

impl Rebuild<'_> {
    pub(super) fn run(&self) -> Result<Rebuilt, Refusal> {
        let nodes: Vec<&NodeFacts> = self.inputs.nodes().collect();
        let topics = topics(self.records, &nodes, self.authority)?;
        let brokers = nodes.iter().filter(|it| it.has_role("broker"));
        let brokers: BTreeSet<i32> = brokers.map(|it| it.node_id).collect();
        let mut rebuilt = Rebuilt::default();
        rebuilt
            .findings
            .extend(self.check_missing(&topics, &brokers)?);
        let features = self.features(&mut rebuilt.findings)?;
        let level = features.get(METADATA_VERSION).copied().unwrap_or(0);
        rebuilt
            .values
            .push(encode::feature_level(METADATA_VERSION, level));
        let others = features
            .iter()
            .filter(|(name, _)| ![METADATA_VERSION, KRAFT_VERSION].contains(&name.as_str()));
        rebuilt
            .values
            .extend(others.map(|(name, level)| encode::feature_level(name, *level)));
        let has_eligible_replicas = features.get(ELR_VERSION).is_some_and(|it| *it > 0);
        let (mut suspended, mut offline, mut emptied) = (Vec::new(), Vec::new(), Vec::new());
        for (name, topic) in &topics {
            rebuilt.values.push(encode::topic(name, topic.id));
            rebuilt
                .assignment
                .topics
                .insert(topic.id, (*name).to_owned());
            for number in 0..self.partition_count(name, topic) {
                let mut record = topic.partition(number, &brokers);
                if !brokers.contains(&record.leader) {
                    offline.push(format!("{name}-{number}"));
                } else if !topic.holders.contains_key(&number) {
                    emptied.push(format!("{name}-{number}"));
                }
                // A follower that reads this record before its leader registers does not fetch until the next election, and
                // Kafka 3 holds none. With eligible leader replicas, Kafka holds one, but never for a leaderless partition.
                if record.replicas.len() > 1 && !has_eligible_replicas {
                    record.leader = -1;
                }
                if level < FIRST_WITH_DIRECTORIES {
                    record.directories.clear();
                }
                rebuilt.values.push(encode::partition(&record));
                rebuilt
                    .assignment
                    .replicas
                    .insert((topic.id, number), record.replicas.to_vec());
            }
            let configs = self.configs(name, topic, &mut suspended);
            rebuilt.values.extend(
                configs
                    .iter()
                    .map(|(key, value)| encode::topic_config(name, key, value)),
            );
        }
        rebuilt.values.extend(
            self.records
                .settings
                .iter()
                .chain(self.records.access.values())
                .cloned(),
        );
        rebuilt
            .values
            .push(producer_ids_after(self.records, self.inputs.nodes())?);
        rebuilt
            .assignment
            .deleted
            .clone_from(&self.records.deleted_topics);
        rebuilt
            .findings
            .extend(notes::partitions(&offline, &emptied));
        rebuilt
            .findings
            .extend(notes::retention(self.node, &suspended));
        let given = self.inputs.topic_configs.keys();
        let unused: Vec<_> = given
            .filter(|it| !topics.contains_key(it.as_str()))
            .collect();
        rebuilt.findings.extend(notes::unused_settings(&unused));
        Ok(rebuilt)
    }

    fn partition_count(&self, name: &str, topic: &Topic<'_>) -> i32 {
        let internal = INTERNAL_TOPICS
            .iter()
            .find(|(it, _)| *it == name && topic.recorded.is_none());
        let configured = internal.map_or(0, |(_, key)| self.number(key, 50));
        topic.last_partition().saturating_add(1).max(configured)
    }

    fn number(&self, key: &str, default: i32) -> i32 {
        self.node
            .property(key)
            .and_then(|it| it.parse().ok())
            .unwrap_or(default)
    }

    /// Refuses missing nodes and partitions unless the operator accepts them. Returns what the plan says about them.
    fn check_missing(
        &self,
        topics: &BTreeMap<&str, Topic<'_>>,
        brokers: &BTreeSet<i32>,
    ) -> Result<Vec<Finding>, Refusal> {
        let export = "Run krescue metadata export > FILE on every other node, stopped, and pass the files with --facts.";
        let mut nodes: BTreeSet<i32> = self
            .inputs
            .nodes()
            .flat_map(|it| it.log.brokers.iter().copied())
            .collect();
        nodes.extend(self.node.voters());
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
            && !self
                .inputs
                .others
                .iter()
                .any(|it| it.has_role("controller"));
        if has_unknown_voters && self.authority == Authority::Dirs {
            gaps.push("there are no facts of the other controllers".to_owned());
        }
        if brokers.is_empty() {
            let text = gaps
                .pop()
                .unwrap_or_else(|| "there are no facts of any broker".to_owned());
            return Err(RefusalKind::Incomplete
                .because(text)
                .hint(export)
                .hint(notes::PREFER_COPY));
        }
        let missing = topics.iter().flat_map(|(name, topic)| {
            let is_missing = move |number: &i32| {
                !topic.holders.contains_key(number) && topic.recorded_partition(*number).is_none()
            };
            (0..self.partition_count(name, topic))
                .filter(is_missing)
                .map(move |number| format!("{name}-{number}"))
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
        let wanted =
            usize::try_from(self.number("offsets.topic.replication.factor", 3)).unwrap_or(0);
        let offsets = topics.get(OFFSETS_TOPIC).filter(|it| it.recorded.is_none());
        let found = offsets.and_then(|it| it.holders.values().map(Vec::len).min());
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
        let mut refusal = RefusalKind::Incomplete
            .because(gaps.join(", and "))
            .hint(export);
        if self.authority == Authority::Dirs {
            refusal = refusal.hint(notes::PREFER_COPY);
        }
        if missing.iter().any(|name| name.starts_with("__")) {
            refusal = refusal.hint("If an internal topic was created with fewer partitions, put that number into server.properties, such as offsets.topic.num.partitions.");
        }
        Err(refusal.hint("If they are lost for good, add --allow-missing. Missing partitions are then created empty."))
    }

    /// Returns the feature levels: from any node's records, else from the time of formatting, else the release's.
    fn features(&self, findings: &mut Vec<Finding>) -> Result<BTreeMap<String, i16>, Refusal> {
        let version = self.node.startup.version;
        let is_usable = |levels: &BTreeMap<String, i16>| levels.contains_key(METADATA_VERSION);
        let theirs = self.inputs.others.iter().map(|it| it.log.features.clone());
        let mut recorded = [features(&self.records.image)].into_iter().chain(theirs);
        if let Some(levels) = recorded.find(is_usable) {
            return Ok(levels);
        }
        let formatted = self.node.log.bootstrap.bytes().filter(|bytes| {
            matches!(inspect_bootstrap(bytes), BootstrapContents::Readable { metadata_version, .. }
                if supported_levels(version, METADATA_VERSION).contains(&metadata_version))
        });
        let (levels, source) = match formatted
            .and_then(|bytes| Bootstrap::parse("", bytes).features.ok())
        {
            Some(levels) => (levels, "those that the node was formatted with".to_owned()),
            None if self.node.log.is_release_certain => {
                let levels =
                    default_features(version).map(|(name, level)| (name.to_owned(), level));
                (
                    levels.collect(),
                    format!("the defaults of Kafka {version}, without eligible leader replicas"),
                )
            }
            None => {
                return Err(RefusalKind::VersionUnknown
                    .because("the cluster's feature levels are lost, and the Kafka release that would supply them is unknown")
                    .hint("Name the Apache Kafka release that will start with --kafka-version."));
            }
        };
        findings.push(notes::features(&levels, &source));
        Ok(levels)
    }

    /// Returns the settings of a topic. If some may be lost, they delete nothing, and the topic is added to `suspended`.
    fn configs<'a>(
        &'a self,
        name: &str,
        topic: &Topic<'_>,
        suspended: &mut Vec<String>,
    ) -> BTreeMap<&'a str, &'a str> {
        let image = &self.records.image;
        // The configs of a topic can outlive its own record. Those of an older topic with the same name do not apply.
        let is_replaced = topic.recorded.is_none() && image.topic(name).is_some();
        let mut configs: BTreeMap<&str, &str> =
            image.topic_configs(name).filter(|_| !is_replaced).collect();
        let given = self.inputs.topic_configs.get(name);
        configs.extend(
            given
                .into_iter()
                .flatten()
                .map(|(key, value)| (key.as_str(), value.as_str())),
        );
        if topic.recorded.is_some()
            && self
                .complete_topics
                .is_none_or(|ids| ids.contains(&topic.id))
        {
            return configs;
        }
        let policy = if COMPACTED_TOPICS.contains(&name) {
            "compact"
        } else {
            "delete"
        };
        if *configs.entry("cleanup.policy").or_insert(policy) == "compact" {
            return configs;
        }
        let is_given = |key: &&str| given.is_some_and(|given| given.contains_key(*key));
        let (mut is_suspended, mut before) = (false, Vec::new());
        for key in RETENTION_KEYS.into_iter().filter(|key| !is_given(key)) {
            let old = configs.insert(key, "-1");
            is_suspended |= old != Some("-1");
            before.extend(
                old.filter(|old| *old != "-1")
                    .map(|old| format!("{key}={old}")),
            );
        }
        match (is_suspended && !name.starts_with("__"), before.as_slice()) {
            (false, _) => {}
            (true, []) => suspended.push(name.to_owned()),
            (true, _) => suspended.push(format!("{name} (was {})", before.join(" and "))),
        }
        configs
    }
}
