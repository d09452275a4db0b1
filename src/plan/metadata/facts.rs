//! What one stopped node holds, in the form that `metadata export` writes for the other hosts. It has no secrets.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::refusal::{Refusal, RefusalKind};
use crate::cluster::inspection::LogEnd;
use crate::terms::{KafkaVersion, Offset, Timestamp, Uuid};

/// The value of [`NodeFacts::kind`].
pub(crate) const FACTS_KIND: &str = "metadata_facts";
/// The version of the format.
pub(crate) const FACTS_SCHEMA: u32 = 1;
/// Kafka shortens the topic in the name of a `-stray` dir until the name has this many bytes.
const MAX_DIR_NAME: usize = 255;
/// The length of `.ID-stray`, with 32 hex digits.
const STRAY_SUFFIX_LEN: usize = 39;

/// The facts of one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeFacts {
    pub(crate) kind: String,
    pub(crate) schema: u32,
    pub(crate) cluster_id: String,
    pub(crate) node_id: i32,
    pub(crate) host: String,
    /// The entries of `process.roles`.
    pub(crate) roles: Vec<String>,
    pub(crate) log: LogFacts,
    pub(crate) replicas: Vec<ReplicaFacts>,
    /// Older versions of krescue did not export this.
    #[serde(default)]
    pub(crate) setup: Option<NodeSetup>,
}

/// The settings that a repair needs from each node. None of them is a secret.
pub(super) const EXPORTED_SETTINGS: [&str; 15] = [
    "allow.everyone.if.no.acl.found",
    "authorizer.class.name",
    "confluent.tier.feature",
    "log.cleaner.max.compaction.lag.ms",
    "log.cleanup.policy",
    "log.retention.bytes",
    "log.retention.hours",
    "log.retention.minutes",
    "log.retention.ms",
    "offsets.topic.num.partitions",
    "offsets.topic.replication.factor",
    "remote.log.storage.system.enable",
    "share.coordinator.state.topic.num.partitions",
    "super.users",
    "transaction.state.log.num.partitions",
];

/// How a node is installed and configured.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct NodeSetup {
    /// The release, unless it is a guess or another distribution.
    pub(crate) kafka_version: Option<KafkaVersion>,
    /// Those of [`EXPORTED_SETTINGS`] that `server.properties` has.
    pub(crate) properties: BTreeMap<String, String>,
    /// The number of entries in `log.dirs`.
    pub(crate) log_dirs: usize,
    pub(crate) uses_scram: bool,
    pub(crate) has_remote_index_cache: bool,
    /// When a segment of a partition was last written.
    pub(crate) last_write: Option<Timestamp>,
    /// The principals with which the node connects to other nodes, or `None` for an unknown one. Older versions of
    /// krescue did not export them.
    #[serde(default)]
    pub(crate) principals: Option<BTreeSet<Option<String>>>,
}

/// A node's copy of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogFacts {
    /// Whether the log has records, and has lost none.
    pub(crate) is_intact: bool,
    /// The end of the readable records.
    pub(crate) end: LogEnd,
    /// The end of the last change that outlives a restart of all nodes.
    pub(crate) last_change: LogEnd,
    /// The highest epoch and the highest offset that any of the log's files mentions.
    pub(crate) highest: LogEnd,
    pub(crate) features: BTreeMap<String, i16>,
    pub(crate) topic_ids: BTreeSet<Uuid>,
    /// The brokers that are registered or have a replica.
    pub(crate) brokers: BTreeSet<i32>,
    pub(crate) next_producer_id: i64,
}

/// One partition dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReplicaFacts {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) topic_id: Uuid,
    /// The `directory.id` of its log dir.
    pub(crate) directory_id: Option<Uuid>,
    pub(crate) is_stray: bool,
    pub(crate) bytes: u64,
    #[serde(flatten)]
    pub(crate) end: ReplicaEnd,
}

/// The end of a replica's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReplicaEnd {
    /// The leader epoch of the last record, or -1 without one.
    pub(crate) last_epoch: i32,
    /// The log end offset after Kafka's recovery.
    pub(crate) end_offset: Offset,
    /// The highest epoch in the batches and in `leader-epoch-checkpoint`.
    pub(crate) highest_epoch: i32,
    /// The highest id in the last batches and the newest producer snapshot, or -1.
    pub(crate) highest_producer_id: i64,
}

impl NodeFacts {
    pub(crate) fn has_role(&self, role: &str) -> bool {
        self.roles.iter().any(|own_role| own_role == role)
    }

    /// Returns one of [`EXPORTED_SETTINGS`].
    pub(super) fn property(&self, key: &str) -> Option<&str> {
        self.setup.as_ref()?.properties.get(key).map(String::as_str)
    }
}

impl ReplicaFacts {
    /// Returns `topic-partition`.
    pub(super) fn name(&self) -> String {
        format!("{}-{}", self.topic, self.partition)
    }

    /// Returns whether the replica never had a record.
    pub(super) fn is_empty(&self) -> bool {
        self.bytes == 0 && self.end.end_offset == Offset::ZERO
    }

    /// Returns whether the directory's name may lack the end of the topic's name.
    pub(super) fn may_have_short_name(&self) -> bool {
        self.is_stray && self.name().len() + STRAY_SUFFIX_LEN >= MAX_DIR_NAME
    }
}

/// Chooses among one node's directories for one partition. A stray replaces only a replica that never had a record.
pub(super) fn choose_dir<T: Copy>(
    node_id: i32,
    dirs: &[T],
    facts: impl Fn(&T) -> &ReplicaFacts,
) -> Result<Option<T>, Refusal> {
    let (strays, live): (Vec<&T>, Vec<&T>) = dirs.iter().partition(|dir| facts(dir).is_stray);
    let has_records = |dir: &&T| !facts(dir).is_empty();
    let filled: Vec<&T> = strays.iter().copied().filter(has_records).collect();
    match (live.as_slice(), filled.as_slice()) {
        ([only], _) if has_records(only) => Ok(Some(**only)),
        ([] | [_], [only]) => Ok(Some(**only)),
        ([] | [_], []) => Ok(live.first().or(strays.first()).map(|dir| **dir)),
        ([one, ..], _) | (_, [one, ..]) => {
            let name = facts(one).name();
            Err(RefusalKind::Conflict.because(format!("node {node_id} has two directories for {name}")).hint(format!(
                "Keep the directory of {name} with the newest records, and move the other out of the log dirs."
            )))
        }
    }
}

/// Checks that `others` are distinct nodes of the cluster of `own`.
pub(crate) fn check_facts(own: &NodeFacts, others: &[NodeFacts]) -> Result<(), Refusal> {
    let mut seen = BTreeSet::from([own.node_id]);
    for other in others {
        let id = other.node_id;
        let host = &other.host;
        if other.cluster_id != own.cluster_id {
            return Err(RefusalKind::OtherCluster
                .because(format!(
                    "node {id} on {host} belongs to cluster {}, but this node belongs to {}",
                    other.cluster_id, own.cluster_id
                ))
                .hint("Pass only the facts of this cluster's nodes."));
        }
        if !seen.insert(id) {
            return Err(RefusalKind::Conflict
                .because(format!("two sets of facts are of node {id}"))
                .hint("Pass one file for each node: the one that was exported last."));
        }
    }
    Ok(())
}
