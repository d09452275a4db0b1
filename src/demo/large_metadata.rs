//! Registers the partitions that the large demo adds in its metadata log. Kafka would otherwise treat them as strays.

use std::fs::{self};
use std::io::Write as _;
use std::path::Path;

use super::large::{FIRST, PARTITIONS, TOPICS, find_partition};
use super::tree::{DemoError, DemoTree};
use crate::disk::files;
use crate::format::file_name::{FileKind, PARTITION_METADATA, segment_file_name};
use crate::format::partition_metadata::PartitionMetadata;
use crate::format::record::NewRecord;
use crate::format::record_batch::{Attributes, BatchHeader, UncheckedBatch, encode_batch};
use crate::terms::{Offset, Uuid};

/// The node id of the embedded broker.
const BROKER: i32 = 1;

/// Appends one batch to the metadata log, with a `PartitionRecord` for each added partition.
pub(crate) fn register_partitions(tree: &DemoTree) -> Result<(), DemoError> {
    let (mut records, mut count) = (Vec::new(), 0);
    for topic in TOPICS {
        let topic_id = topic_id(&find_partition(tree, topic)?)?;
        for (partition, _) in (FIRST..).zip(0..PARTITIONS) {
            let record = NewRecord {
                offset_delta: count,
                value: Some(&partition_record(topic_id, partition)),
                ..NewRecord::default()
            };
            record.encode_into(&mut records);
            count += 1;
        }
    }
    let dir = find_partition(tree, "__cluster_metadata")?;
    let path = dir.join(segment_file_name(Offset(0), FileKind::Log));
    let last = last_header(&fs::read(&path).map_err(DemoError::at(&path))?)
        .ok_or(DemoError::Missing("metadata record"))?;
    let header = BatchHeader {
        base_offset: (last.base_offset).plus(i64::from(last.last_offset_delta) + 1),
        attributes: Attributes::default(),
        last_offset_delta: count - 1,
        base_timestamp: last.max_timestamp,
        records_count: count,
        ..last
    };
    let file = files::append(&path);
    file.and_then(|mut file| file.write_all(&encode_batch(&header, &records)))
        .map_err(DemoError::at(&path))
}

fn topic_id(partition: &Path) -> Result<Uuid, DemoError> {
    let path = partition.join(PARTITION_METADATA);
    let bytes = fs::read(&path).map_err(DemoError::at(&path))?;
    let metadata = PartitionMetadata::parse(&bytes).map_err(|_| DemoError::Missing("topic id"))?;
    Ok(metadata.topic_id)
}

fn last_header(mut log: &[u8]) -> Option<BatchHeader> {
    let mut last = None;
    while let Ok((batch, rest)) = UncheckedBatch::split_first(log) {
        (last, log) = (Some(*batch.header()), rest);
    }
    last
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
