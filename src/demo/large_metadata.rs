//! Registers the partitions that the large demo adds in its metadata log. Kafka would otherwise treat them as strays.

use std::fs::{self};
use std::path::Path;

use super::large::{FIRST, PARTITIONS, TOPICS, find_partition};
use super::metadata_batch::append_batch;
use super::tree::{DemoError, DemoTree};
use crate::format::file_name::PARTITION_METADATA;
use crate::format::partition_metadata::PartitionMetadata;
use crate::terms::Uuid;

/// The node id of the embedded broker.
const BROKER: i32 = 1;

/// Appends one batch to the metadata log, with a `PartitionRecord` for each added partition.
pub(crate) fn register_partitions(tree: &DemoTree) -> Result<(), DemoError> {
    let mut values = Vec::new();
    for topic in TOPICS {
        let topic_id = topic_id(&find_partition(tree, topic)?)?;
        for (partition, _) in (FIRST..).zip(0..PARTITIONS) {
            values.push(partition_record(topic_id, partition));
        }
    }
    append_batch(tree, &values)
}

fn topic_id(partition: &Path) -> Result<Uuid, DemoError> {
    let path = partition.join(PARTITION_METADATA);
    let bytes = fs::read(&path).map_err(DemoError::at(&path))?;
    let metadata = PartitionMetadata::parse(&bytes).map_err(|_| DemoError::Missing("topic id"))?;
    Ok(metadata.topic_id)
}

/// Encodes version 0 of a `PartitionRecord` whose only replica is the embedded broker. Array lengths are stored plus one.
fn partition_record(topic_id: Uuid, partition: i32) -> Vec<u8> {
    const FRAME_TYPE_VERSION: [u8; 3] = [1, 3, 0];
    const NO_REASSIGNMENT: [u8; 2] = [1, 1];
    const LEADER_AND_PARTITION_EPOCH: [u8; 8] = [0; 8];
    const NO_TAGGED_FIELDS: [u8; 1] = [0];
    let leader = BROKER.to_be_bytes();
    let replicas = [&[2][..], &leader].concat();
    let isr = &replicas;
    [
        &FRAME_TYPE_VERSION[..],
        &partition.to_be_bytes(),
        &topic_id.0,
        &replicas,
        isr,
        &NO_REASSIGNMENT,
        &leader,
        &LEADER_AND_PARTITION_EPOCH,
        &NO_TAGGED_FIELDS,
    ]
    .concat()
}
