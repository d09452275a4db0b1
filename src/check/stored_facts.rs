//! The leaders and ISRs that a metadata log records.

use std::collections::BTreeMap;

use super::cluster_facts::ClusterFacts;
use crate::cluster::{MetadataImage, PartitionImage};
use crate::observe::cluster::{InSyncIn, ReplicaRow, concerns};
use crate::terms::TopicPartition;

const MIN_ISR: &str = "min.insync.replicas";

impl ClusterFacts {
    /// Returns the state as a sample without offsets, dated by the last metadata record. With a broker in `focus`, it has
    /// only the partitions that concern that broker. `node_id` is the id of this host's broker.
    pub(crate) fn of_image(image: &MetadataImage, focus: Option<i32>, node_id: Option<i32>) -> Self {
        let mut rows = Vec::new();
        let mut is_partial = false;
        for (name, topic) in image.topics() {
            let min_isr = image.topic_config(name, MIN_ISR);
            let min_isr = min_isr.or_else(|| image.broker_config(None, MIN_ISR));
            let min_isr: Option<usize> = min_isr.and_then(|text| text.parse().ok());
            for (number, partition) in topic.partitions.numbered() {
                if !concerns(focus, &partition.replicas, partition.leader) {
                    is_partial = true;
                    continue;
                }
                for &broker in &partition.replicas {
                    let key = TopicPartition::new(name, *number);
                    rows.push(row(key, broker, partition, min_isr));
                }
            }
        }
        let unfenced = image.brokers().filter(|(_, broker)| !broker.fenced);
        let mut facts = Self {
            at: image.timestamp,
            took_ms: 0,
            requests: 0,
            found_by: "the metadata log on disk".to_owned(),
            is_from_demo: false,
            is_partial: false,
            node_id,
            brokers: unfenced.map(|(id, _)| (id, None)).collect(),
            rows,
            forecasts: BTreeMap::new(),
            quorum: None,
            features: BTreeMap::new(),
            volumes: Vec::new(),
        };
        if is_partial {
            facts.mark_partial();
        }
        facts
    }
}

/// Returns a replica with its assignment and without measurements.
fn row(partition: TopicPartition, broker: i32, image: &PartitionImage, min_isr: Option<usize>) -> ReplicaRow {
    ReplicaRow {
        partition,
        broker,
        leader: image.leader,
        leader_epoch: Some(image.leader_epoch),
        replicas: image.replicas.to_vec(),
        isr: image.isr.to_vec(),
        eligible: Some(image.elr.to_vec()),
        min_isr: min_isr.map(|min| min.min(image.replicas.len())),
        offline: false,
        log_end: None,
        log_end_at: None,
        log_start: None,
        bytes: None,
        dir: None,
        moving: None,
        moved_in_s: None,
        lag_records: None,
        lag_records_most: None,
        lag_bytes: None,
        lag_bytes_exact: false,
        lag_ms: None,
        lag_ms_exact: false,
        records_per_s: None,
        bytes_per_s: None,
        leader_records_per_s: None,
        in_sync_in: if image.isr.contains(&broker) { InSyncIn::Now } else { InSyncIn::Unknown },
        causes: Vec::new(),
    }
}
