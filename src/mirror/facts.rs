//! What krescue has read about the clusters of MirrorMaker 2, with its source and age. The rest of `mirror` computes
//! from these facts. They can be saved as JSON on several hosts and merged, and any part may be absent.
//!
//! A *flow* copies one cluster to another, and a *remote partition* is such a copy.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::content::{
    ByGroup, ByPartition, CheckpointFact, ConnectPositions, FoldedRecords, GroupFacts, HeartbeatFact, InternalTopic,
    InternalTopicContent, StatusFact,
};
use super::copy_inspection::{CopyFact, TransactionalIds};
use super::properties::MirrorProperties;
use super::syncs::SyncsFacts;
use crate::terms::{LeaderEpoch, Offset, ProducerId, Timestamp};

/// The version of the JSON format. Files of another version are rejected.
pub(crate) const FACTS_SCHEMA_VERSION: u32 = 1;

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MirrorFacts {
    /// MirrorMaker 2's properties file, if one was given.
    pub properties: Option<MirrorProperties>,
    /// The clusters by alias.
    pub clusters: BTreeMap<String, MirrorClusterFacts>,
    /// The clusters that did not answer, each with its address and the error.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unreached: BTreeMap<String, String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MirrorClusterFacts {
    pub cluster_id: Option<String>,
    pub sources: Vec<FactSource>,
    /// The cluster's metadata. If read from disk, it may be out of date.
    pub metadata: Option<MirrorClusterMetadata>,
    /// The partitions that were read, by topic and partition.
    pub logs: ByPartition<MirrorLogFacts>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveFacts>,
    /// The groups that a running cluster reported. They replace the content of `__consumer_offsets`.
    pub live_groups: Option<BTreeMap<String, GroupFacts>>,
    /// The first uncopied record of each source partition, if it was looked up.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub uncopied: ByPartition<UncopiedFact>,
    /// The inspection of each remote partition, if there was one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub copies: ByPartition<CopyFact>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactional_ids: Option<TransactionalIds>,
    pub findings: Vec<FactFinding>,
}

/// The first record of a partition that a flow has not copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UncopiedFact {
    /// Its offset, or the next offset that exists.
    pub offset: Offset,
    /// The largest timestamp of its segment, which retention uses. From a running cluster, it is that of its batch.
    pub timestamp: Timestamp,
    /// The bytes of the segments after its own. From a running cluster, it is estimated from the offsets.
    #[serde(default)]
    pub bytes_behind: Option<u64>,
}

/// The facts that only a running cluster reports.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LiveFacts {
    /// Whether any broker creates topics automatically; `None` if it is unknown.
    pub auto_create: Option<bool>,
    pub acls: Option<Acls>,
    /// How long a group without members keeps its commits, in ms; `None` if it is unknown.
    #[serde(default)]
    pub offsets_retention_ms: Option<i64>,
    /// The producer ids that the leader of each remote partition has state for.
    pub producers: ByPartition<Vec<ProducerFact>>,
}

/// The topic ACLs of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Acls {
    /// The cluster has no authorizer, so everything is allowed.
    NoAuthorizer,
    Rules(Vec<AclFact>),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields of a Kafka ACL")]
pub struct AclFact {
    /// The topic, or its prefix; `*` for all.
    pub topic: String,
    pub prefixed: bool,
    /// The principal, such as `User:alice`.
    pub principal: String,
    /// Kafka's name of the operation, such as `WRITE`.
    pub operation: String,
    /// Whether the ACL allows the operation. Otherwise it denies it.
    pub allows: bool,
}

impl AclFact {
    fn applies_to(&self, topic: &str) -> bool {
        if self.prefixed { topic.starts_with(&self.topic) } else { self.topic == "*" || self.topic == topic }
    }
}

/// Returns the principals of those `rules` that concern writes to `topic`.
pub(super) fn write_principals<'a>(rules: impl Iterator<Item = &'a AclFact>, topic: &str) -> BTreeSet<&'a str> {
    let on_writes = rules.filter(|rule| rule.applies_to(topic) && matches!(rule.operation.as_str(), "WRITE" | "ALL"));
    on_writes.map(|rule| rule.principal.as_str()).collect()
}

/// A producer that a partition's leader has state for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProducerFact {
    pub producer_id: ProducerId,
    /// When its last batch was written.
    pub last_timestamp: Timestamp,
}

/// One place that facts were read from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FactSource {
    /// The host that read them.
    pub host: String,
    /// The log dirs, or the address of a live cluster.
    pub places: Vec<String>,
    /// The broker's id, if its log dirs record it.
    pub node_id: Option<i32>,
    pub read_at: Timestamp,
    /// Whether the source is a running cluster.
    pub live: bool,
}

/// A problem in reading the facts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FactFinding {
    /// The dir, file or topic concerned.
    pub place: String,
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MirrorClusterMetadata {
    /// The time of the last record in it.
    pub timestamp: Option<Timestamp>,
    /// The brokers by id, with their rack.
    pub brokers: BTreeMap<i32, Option<String>>,
    /// The host of each broker's first listener, if the metadata log was read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub hosts: BTreeMap<i32, String>,
    pub topics: BTreeMap<String, TopicMetadata>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TopicMetadata {
    /// The replicas of each partition.
    pub replicas: BTreeMap<i32, Vec<i32>>,
    /// The `directory.id` of each replica's log dir, by partition and broker; only of topics whose content is read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub directories: BTreeMap<i32, BTreeMap<i32, String>>,
    /// The topic's own settings.
    pub configs: BTreeMap<String, String>,
    /// The settings inherited from the brokers and Kafka's defaults. From disk, only dynamic retention settings are
    /// known.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub in_force: BTreeMap<String, String>,
}

/// One replica of a partition: its offsets, and its content if it belongs to an internal topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MirrorLogFacts {
    pub host: String,
    /// The partition dir; empty if the facts are from a running cluster.
    pub dir: String,
    /// The epoch of its last leader; `None` if it has none.
    pub leader_epoch: Option<LeaderEpoch>,
    pub log_start_offset: Offset,
    pub log_end_offset: Offset,
    /// The largest timestamp of the last batch, or of the whole partition on a running cluster; `None` if it is empty.
    pub newest_timestamp: Option<Timestamp>,
    /// For an internal topic, its *folded* records: the last value of each key.
    pub content: Option<InternalTopicContent>,
}

impl MirrorFacts {
    /// Merges the facts of another host. Of two replicas, the one with the higher leader epoch and log end offset wins.
    pub(crate) fn merge(&mut self, other: Self) {
        if self.properties.is_none() {
            self.properties = other.properties;
        }
        self.unreached.extend(other.unreached);
        for (alias, facts) in other.clusters {
            self.merge_cluster(&alias, facts);
        }
    }

    /// Returns the groups of the cluster `alias`; `None` if they were not read.
    pub(crate) fn groups_of(&self, alias: &str) -> Option<BTreeMap<&str, &GroupFacts>> {
        self.clusters.get(alias)?.groups()
    }

    pub(super) fn live_facts_of(&self, alias: &str) -> Option<&LiveFacts> {
        self.clusters.get(alias)?.live.as_ref()
    }

    pub(crate) fn merge_cluster(&mut self, alias: &str, facts: MirrorClusterFacts) {
        self.clusters.entry(alias.to_owned()).or_default().merge(facts);
    }
}

impl MirrorClusterFacts {
    fn merge(&mut self, other: Self) {
        self.cluster_id = self.cluster_id.take().or(other.cluster_id);
        self.sources.extend(other.sources);
        self.findings.extend(other.findings);
        for (topic, partitions) in other.uncopied {
            self.uncopied.entry(topic).or_default().extend(partitions);
        }
        for (topic, partitions) in other.copies {
            self.copies.entry(topic).or_default().extend(partitions);
        }
        self.transactional_ids = self.transactional_ids.take().or(other.transactional_ids);
        self.live_groups = self.live_groups.take().or(other.live_groups);
        self.live = self.live.take().or(other.live);
        let time = |metadata: &Option<MirrorClusterMetadata>| metadata.as_ref().and_then(|metadata| metadata.timestamp);
        if time(&other.metadata) > time(&self.metadata) || self.metadata.is_none() {
            self.metadata = other.metadata;
        }
        for (topic, partitions) in other.logs {
            for (partition, log) in partitions {
                self.add_replica(&topic, partition, log);
            }
        }
    }

    /// Adds a replica, unless the known one is at least as up to date.
    pub fn add_replica(&mut self, topic: &str, partition: i32, log: MirrorLogFacts) {
        let logs = self.logs.entry(topic.to_owned()).or_default();
        let recency = |log: &MirrorLogFacts| (log.leader_epoch, log.log_end_offset);
        if logs.get(&partition).is_none_or(|existing| recency(existing) < recency(&log)) {
            logs.insert(partition, log);
        }
    }

    pub fn log(&self, topic: &str, partition: i32) -> Option<&MirrorLogFacts> {
        self.logs.get(topic)?.get(&partition)
    }

    /// Returns the topics that the metadata or a log names, sorted.
    pub fn topic_names(&self) -> Vec<&str> {
        let in_metadata = self.metadata.iter().flat_map(|metadata| metadata.topics.keys());
        let mut topics: Vec<&str> = in_metadata.chain(self.logs.keys()).map(String::as_str).collect();
        topics.sort_unstable();
        topics.dedup();
        topics
    }

    /// Returns the topics without the internal ones of Kafka, Connect and MirrorMaker 2. Heartbeat topics are included.
    pub(super) fn user_topics(&self) -> Vec<&str> {
        let mut topics = self.topic_names();
        topics.retain(|topic| {
            !topic.starts_with("__")
                && matches!(InternalTopic::from_name(topic), None | Some(InternalTopic::Heartbeats))
        });
        topics
    }

    /// Returns the partitions of a topic that the metadata or a log names, sorted.
    pub fn partition_numbers(&self, topic: &str) -> Vec<i32> {
        let in_metadata = self.topic_metadata(topic).into_iter().flat_map(|metadata| metadata.replicas.keys());
        let in_logs = self.logs.get(topic).into_iter().flat_map(BTreeMap::keys);
        let mut partitions: Vec<i32> = in_metadata.chain(in_logs).copied().collect();
        partitions.sort_unstable();
        partitions.dedup();
        partitions
    }

    /// Returns whether a partition exists; `None` if no replica of it was seen and the cluster's metadata is unknown.
    pub(crate) fn has_partition(&self, topic: &str, partition: i32) -> Option<bool> {
        if self.log(topic, partition).is_some() {
            return Some(true);
        }
        let topic = self.metadata.as_ref()?.topics.get(topic);
        Some(topic.is_some_and(|topic| topic.replicas.contains_key(&partition)))
    }

    pub fn topic_metadata(&self, topic: &str) -> Option<&TopicMetadata> {
        self.metadata.as_ref()?.topics.get(topic)
    }

    /// Returns a topic's own setting; `None` where no metadata is known or the topic has none.
    pub fn own_topic_setting(&self, topic: &str, key: &str) -> Option<&str> {
        self.topic_metadata(topic)?.configs.get(key).map(String::as_str)
    }

    /// Returns a topic's effective setting: its own, or else the inherited one; `None` if both are unknown.
    pub(crate) fn effective_topic_setting(&self, topic: &str, key: &str) -> Option<&str> {
        let topic = self.topic_metadata(topic)?;
        topic.configs.get(key).or_else(|| topic.in_force.get(key)).map(String::as_str)
    }

    pub(crate) fn internal_content(&self, topic: &str, partition: i32) -> Option<&InternalTopicContent> {
        self.log(topic, partition)?.content.as_ref()
    }

    /// Returns the folded records of each partition that was read, with its topic.
    fn all_folded(&self) -> impl Iterator<Item = (&str, &FoldedRecords)> {
        self.logs.iter().flat_map(|(topic, partitions)| {
            partitions.values().filter_map(|log| Some((topic.as_str(), &log.content.as_ref()?.folded)))
        })
    }

    /// Returns the offset syncs in a topic; only its partition 0 is ever read.
    pub fn offset_syncs(&self, topic: &str) -> Option<&SyncsFacts> {
        match &self.internal_content(topic, 0)?.folded {
            FoldedRecords::OffsetSyncs(syncs) => Some(syncs),
            _ => None,
        }
    }

    pub fn checkpoints(&self, topic: &str) -> Option<&ByGroup<CheckpointFact>> {
        match &self.internal_content(topic, 0)?.folded {
            FoldedRecords::Checkpoints(checkpoints) => Some(checkpoints),
            _ => None,
        }
    }

    pub fn heartbeats(&self, topic: &str) -> &[HeartbeatFact] {
        match self.internal_content(topic, 0).map(|content| &content.folded) {
            Some(FoldedRecords::Heartbeats(heartbeats)) => heartbeats,
            _ => &[],
        }
    }

    /// Returns Connect's source offsets for the flow from `source`: the last copied offset of each partition. Finding
    /// them visits every log, so do it once for many lookups.
    pub(super) fn connect_positions_of(&self, source: &str) -> ConnectPositions<'_> {
        let found = self.all_folded().filter_map(|(_, folded)| match folded {
            FoldedRecords::Positions(positions) => positions.get(source),
            _ => None,
        });
        ConnectPositions(found.collect())
    }

    pub(super) fn has_topic(&self, topic: &str) -> bool {
        self.topic_metadata(topic).is_some() || self.logs.contains_key(topic)
    }

    /// Returns the config topic, the name and the configuration of each connector.
    pub fn connectors(&self) -> Vec<(&str, &str, &BTreeMap<String, String>)> {
        let mut connectors = vec![];
        for (topic, folded) in self.all_folded() {
            if let FoldedRecords::Configs(configs) = folded {
                connectors.extend(configs.iter().map(|(name, config)| (topic, name.as_str(), config)));
            }
        }
        connectors
    }

    /// Returns the states of connectors and tasks in the topics that `is_status_topic` accepts.
    pub(crate) fn connector_statuses(&self, is_status_topic: impl Fn(&str) -> bool) -> Vec<&StatusFact> {
        let found = self.all_folded().filter_map(|(topic, folded)| match folded {
            FoldedRecords::Statuses(statuses) if is_status_topic(topic) => Some(statuses),
            _ => None,
        });
        found.flatten().collect()
    }

    /// Returns the groups; `None` if neither a running cluster nor `__consumer_offsets` was read.
    pub fn groups(&self) -> Option<BTreeMap<&str, &GroupFacts>> {
        if let Some(groups) = &self.live_groups {
            return Some(groups.iter().map(|(name, group)| (name.as_str(), group)).collect());
        }
        let mut all = BTreeMap::new();
        for content in self.logs.get(GROUPS_TOPIC)?.values().filter_map(|log| log.content.as_ref()) {
            if let FoldedRecords::Groups(groups) = &content.folded {
                all.extend(groups.iter().map(|(name, group)| (name.as_str(), group)));
            }
        }
        Some(all)
    }

    /// Returns what MirrorMaker 2 calls this cluster: the target in its connectors' configurations or heartbeats.
    pub(crate) fn own_alias(&self) -> Option<String> {
        let configured =
            self.connectors().into_iter().find_map(|(_, _, config)| config.get("target.cluster.alias").cloned());
        let heartbeat = self.heartbeats(super::HEARTBEATS_TOPIC).first();
        configured.or_else(|| heartbeat.map(|beat| beat.target.clone()))
    }

    /// Returns the partitions of internal topics that are in the metadata but were not read.
    pub fn unread_internal_partitions(&self) -> Vec<UnreadInternalPartition> {
        let mut missing = vec![];
        for (topic, metadata) in self.metadata.iter().flat_map(|metadata| &metadata.topics) {
            let is_reported_by_brokers = topic == GROUPS_TOPIC && self.live_groups.is_some();
            if is_reported_by_brokers || InternalTopic::from_name(topic).is_none() {
                continue;
            }
            for (&partition, brokers) in &metadata.replicas {
                if self.log(topic, partition).is_none() {
                    missing.push(UnreadInternalPartition { topic: topic.clone(), partition, brokers: brokers.clone() });
                }
            }
        }
        missing
    }
}

pub(crate) const GROUPS_TOPIC: &str = "__consumer_offsets";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnreadInternalPartition {
    pub topic: String,
    pub partition: i32,
    /// The brokers that hold it, by the metadata.
    pub brokers: Vec<i32>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(host: &str, epoch: i32, end: i64) -> MirrorLogFacts {
        MirrorLogFacts {
            host: host.to_owned(),
            dir: format!("/data/{host}"),
            leader_epoch: Some(LeaderEpoch(epoch)),
            log_start_offset: Offset(0),
            log_end_offset: Offset(end),
            newest_timestamp: None,
            content: None,
        }
    }

    #[test]
    fn the_more_up_to_date_replica_wins() {
        let with = |log: MirrorLogFacts| {
            let mut cluster = MirrorClusterFacts::default();
            cluster.add_replica("t", 0, log);
            MirrorFacts { clusters: BTreeMap::from([("a".to_owned(), cluster)]), ..MirrorFacts::default() }
        };
        for (first, second, winner) in [
            (log("one", 3, 10), log("two", 3, 11), "two"),
            (log("one", 4, 5), log("two", 3, 11), "one"),
            (log("one", 3, 11), log("two", 3, 11), "one"),
        ] {
            let mut facts = with(first);
            facts.merge(with(second));
            assert_eq!(facts.clusters["a"].log("t", 0).unwrap().host, winner);
        }
    }

    #[test]
    fn an_unread_partition_is_reported_with_its_brokers() {
        let mut cluster = MirrorClusterFacts::default();
        let replicas = BTreeMap::from([(0, vec![1]), (1, vec![2, 3])]);
        let topic = TopicMetadata { replicas, ..TopicMetadata::default() };
        let topics = BTreeMap::from([(GROUPS_TOPIC.to_owned(), topic.clone()), ("orders".to_owned(), topic)]);
        cluster.metadata = Some(MirrorClusterMetadata { topics, ..MirrorClusterMetadata::default() });
        cluster.add_replica(GROUPS_TOPIC, 0, log("one", 1, 1));
        let missing = cluster.unread_internal_partitions();
        assert_eq!(missing.len(), 1);
        assert_eq!((missing[0].partition, &missing[0].brokers), (1, &vec![2, 3]));
    }
}
