//! Asks the leaders for the open transactions that a deletion would split.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Client, ClusterMetadata, OffsetSpec};
use crate::ops::cluster::transactions::PARTITIONS_PER_REQUEST;
use crate::plan::loss::{LossAccount, SplitTransaction, Unchecked};
use crate::terms::TopicPartition;

/// The oldest open transaction by the name of its partition. A partition without an answer is missing.
type OldestOpen = BTreeMap<String, Option<SplitTransaction>>;

/// Names in each entry with known offsets the oldest open transaction that begins before its end.
pub(super) async fn name_split_transactions(client: &Client, metadata: &ClusterMetadata, loss: &mut LossAccount) {
    let with_offsets = loss.entries.iter().filter(|entry| entry.last_offset.is_some());
    let names: BTreeSet<&String> = with_offsets.map(|entry| &entry.partition).collect();
    let mut oldest = OldestOpen::new();
    for (leader, mut partitions) in metadata.by_leader() {
        partitions.retain(|partition| names.contains(&partition.to_string()));
        for some in partitions.chunks(PARTITIONS_PER_REQUEST) {
            oldest.extend(by_producers(client, leader, some).await);
        }
        partitions.retain(|partition| !oldest.contains_key(&partition.to_string()));
        if !partitions.is_empty() {
            oldest.extend(by_stable_offsets(client, leader, &partitions).await);
        }
    }
    for entry in &mut loss.entries {
        let Some(last) = entry.last_offset else { continue };
        if let Some(open) = oldest.get(&entry.partition) {
            entry.split_transaction = open.filter(|open| open.first_offset <= last);
        } else {
            loss.unchecked.insert(Unchecked::SplitTransactions);
        }
    }
}

async fn by_producers(client: &Client, leader: i32, partitions: &[TopicPartition]) -> OldestOpen {
    let answers = client.open_transactions(leader, partitions).await.unwrap_or_default();
    let known = answers.into_iter().filter_map(|(partition, answer)| {
        let oldest = answer.ok()?.into_iter().min_by_key(|open| open.start_offset);
        let oldest = oldest
            .map(|open| SplitTransaction { first_offset: open.start_offset, producer_id: Some(open.producer_id) });
        Some((partition.to_string(), oldest))
    });
    known.collect()
}

/// Unlike the list of producers, the last stable offset needs neither Kafka 2.8 nor the right to read the topic.
async fn by_stable_offsets(client: &Client, leader: i32, partitions: &[TopicPartition]) -> OldestOpen {
    // In the other order, records that arrive between the two requests would look like a transaction.
    let ends = client.offsets(leader, OffsetSpec::HighWatermark, partitions).await.unwrap_or_default();
    let stable = client.last_stable_offsets(leader, partitions).await.unwrap_or_default();
    let known = stable.into_iter().filter_map(|(partition, answer)| {
        let first_offset = answer.ok()??;
        let is_open = first_offset < ends.get(&partition)?.ok()??;
        Some((partition.to_string(), is_open.then_some(SplitTransaction { first_offset, producer_id: None })))
    });
    known.collect()
}
