//! Lists the details to read about MirrorMaker 2's copies once its flows (`SOURCE->TARGET`) are known, and holds the
//! evidence that comes back.
//!
//! On the source, krescue reads the first record that is not copied yet. On the target, it reads the batches of each
//! copy, or *remote partition*, to find other producers. A *sync* pairs a record's offsets on the source (upstream) and
//! the target (downstream). An *excess* is more offsets between two syncs on the target than on the source.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::facts::MirrorFacts;
use super::flow::{Flow, FlowState};
use super::lag::{PartitionLag, flow_status};
use super::syncs::{PartitionSyncs, SyncEvent, SyncEventKind, SyncPair};
use super::translate::partition_syncs;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The result of inspecting a remote partition's batches.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct CopyFact {
    /// The first inspected offset. Earlier batches exceeded the size limit.
    pub from: Offset,
    /// The producers with an id that wrote to the partition, by id.
    pub producers: BTreeMap<i64, CopyProducer>,
    /// The codecs of its batches, by Kafka's names.
    pub codecs: BTreeSet<String>,
    /// The analysis of each excess, by the target offset of the sync that shows it.
    pub excesses: BTreeMap<i64, ExcessFact>,
    /// The comparison with the source's records; `None` if there was none.
    pub unlike: Option<SourceComparison>,
}

/// The offsets, inclusive, that a producer with an id wrote, and the time of its last batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyProducer {
    pub first_offset: Offset,
    pub last_offset: Offset,
    pub last_timestamp: Timestamp,
}

/// The analysis of an excess: between two syncs, the target advanced more than the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExcessFact {
    /// The number of transaction markers between the two syncs.
    pub markers: u64,
    /// Whether the extra records equal those from the second sync on, which means that they were copied twice.
    pub copied_again: bool,
}

/// The comparison of a remote partition's records with the source's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceComparison {
    pub compared: u64,
    /// The number without a source record of the same timestamp, key and value.
    pub unlike: u64,
    /// The offset of the first such record.
    pub first: Option<Offset>,
}

/// The transactional ids of a cluster, from `__transaction_state`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TransactionalIds {
    /// The transactional id of each producer id.
    pub by_producer: BTreeMap<i64, String>,
    /// Whether each partition of the topic was read.
    pub complete: bool,
}

/// A request to inspect the records of a remote partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CopyInspectionRequest {
    /// The source's alias and partition.
    pub source: (String, TopicPartition),
    /// The target's alias and partition.
    pub target: (String, TopicPartition),
    /// The pairs of consecutive syncs that show an excess.
    pub excesses: Vec<(SyncPair, SyncPair)>,
    /// The inclusive range of target offsets that can be compared with the source.
    pub comparable_range: Option<(Offset, Offset)>,
}

/// Returns the remote partitions of all active flows, with the ranges to inspect.
pub(crate) fn copy_inspection_requests(facts: &MirrorFacts, flows: &[Flow]) -> Vec<CopyInspectionRequest> {
    let mut requests = vec![];
    for flow in flows.iter().filter(|flow| flow.state == FlowState::Active) {
        for lag in flow_status(facts, flow).partitions {
            let (Some(remote), Some(_)) = (&lag.remote_topic, lag.target_range) else {
                continue;
            };
            let syncs = partition_syncs(facts, flow, &lag.topic, lag.partition).flatten();
            let events = syncs.into_iter().flat_map(|syncs| &syncs.events);
            let excesses = events.filter(|event| event.kind == SyncEventKind::Excess);
            requests.push(CopyInspectionRequest {
                source: (flow.name.source.clone(), TopicPartition::new(lag.topic.clone(), lag.partition)),
                target: (flow.name.target.clone(), TopicPartition::new(remote.clone(), lag.partition)),
                excesses: excesses.map(|event| (event.before, event.after)).collect(),
                comparable_range: syncs.and_then(|syncs| comparable_range(facts, flow, &lag, syncs)),
            });
        }
    }
    requests
}

/// Returns the range of a remote partition whose originals are still on the source.
fn comparable_range(
    facts: &MirrorFacts,
    flow: &Flow,
    lag: &PartitionLag,
    syncs: &PartitionSyncs,
) -> Option<(Offset, Offset)> {
    let (start, end) = lag.source_range?;
    let source = facts.clusters.get(&flow.name.source)?;
    let target = facts.clusters.get(&flow.name.target)?;
    let remote = lag.remote_topic.as_deref()?;
    // A source that was recreated or truncated no longer has the copied records.
    let is_recreation = |event: &SyncEvent| {
        event.kind == SyncEventKind::UpstreamRewind && (event.after.upstream < start || event.after.upstream.0 == 0)
    };
    let originals_are_lost = syncs.last.upstream >= end || syncs.events.iter().any(is_recreation);
    let contains = |setting: Option<&str>, word: &str| setting.is_some_and(|value| value.contains(word));
    // Compaction removes single records. Transforms and `LogAppendTime` change them.
    let records_may_differ = source.metadata.is_none()
        || contains(source.effective_topic_setting(&lag.topic, "cleanup.policy"), "compact")
        || contains(target.effective_topic_setting(remote, "message.timestamp.type"), "LogAppendTime")
        || flow.setting("transforms").is_some_and(|transforms| !transforms.is_empty());
    if originals_are_lost || records_may_differ {
        return None;
    }
    let first = syncs.history.iter().find(|pair| pair.upstream >= start)?;
    Some((first.downstream, syncs.last.downstream))
}

/// The details to read from one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DetailRequest {
    /// Partitions with records that are not copied, and the first offset of those.
    pub first_uncopied: BTreeMap<TopicPartition, Offset>,
    /// The copies on this cluster, which only MirrorMaker 2 should write to.
    pub remote_partitions: Vec<TopicPartition>,
}

/// Returns the details to read from each cluster, by alias.
pub fn detail_requests(facts: &MirrorFacts, flows: &[Flow]) -> BTreeMap<String, DetailRequest> {
    let mut requests: BTreeMap<String, DetailRequest> = BTreeMap::new();
    for flow in flows.iter().filter(|flow| flow.state == FlowState::Active) {
        // Every cluster gets a request, so that its ACLs are read.
        for alias in [&flow.name.source, &flow.name.target] {
            requests.entry(alias.clone()).or_default();
        }
        for lag in flow_status(facts, flow).partitions {
            let (start, end) = lag.source_range.unwrap_or((Offset::ZERO, Offset::ZERO));
            let first_uncopied = lag.last_copied.map_or(start, |copied| copied.plus(1).max(start));
            if first_uncopied < end {
                let request = requests.entry(flow.name.source.clone()).or_default();
                let partition = TopicPartition::new(lag.topic.clone(), lag.partition);
                // Of two flows, the one with the larger lag wins.
                let earliest = request.first_uncopied.entry(partition).or_insert(first_uncopied);
                *earliest = (*earliest).min(first_uncopied);
            }
            if let (Some(remote), Some(_)) = (lag.remote_topic, lag.target_range) {
                let request = requests.entry(flow.name.target.clone()).or_default();
                request.remote_partitions.push(TopicPartition::new(remote, lag.partition));
            }
        }
    }
    requests
}
