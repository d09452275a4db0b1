//! The header of a batch for krescue's own encoder. `fixture` has an encoder that is independent of it.

use krescue::terms::{LeaderEpoch, Offset, Timestamp};
use krescue::testing::format::record_batch::{Attributes, BatchHeader, MAGIC};
use krescue::testing::terms::{ProducerEpoch, ProducerId};

/// Returns the header of `count` uncompressed records in leader epoch 0, without a producer id.
pub fn plain_header(base_offset: i64, time: Timestamp, count: i32) -> BatchHeader {
    BatchHeader {
        base_offset: Offset(base_offset),
        batch_length: 0,
        partition_leader_epoch: LeaderEpoch(0),
        magic: MAGIC,
        crc: 0,
        attributes: Attributes(0),
        last_offset_delta: count - 1,
        base_timestamp: time,
        max_timestamp: time,
        producer_id: ProducerId(-1),
        producer_epoch: ProducerEpoch(-1),
        base_sequence: -1,
        records_count: count,
    }
}
