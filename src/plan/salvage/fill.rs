//! Builds the batches that fill a *gap* (or *dropped range*): damaged bytes that `krescue salvage`, which repairs a
//! partition, can neither copy from another replica nor correct. A *marker* is a transaction's COMMIT or ABORT batch.
//!
//! An empty batch at the last lost offset keeps the log end offset, so that no offset is given out twice. It covers only
//! that offset, because a follower whose log ends inside a longer batch cannot append it. It is not padded, because
//! librdkafka hangs on padding.

use std::collections::BTreeMap;
use std::path::Path;

use super::{RestoredMarker, TransactionOutcome};
use crate::format::control_record::{ControlType, EndTransactionMarker};
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record::NewRecord;
use crate::format::record_batch::{Attributes, BatchHeader, MAGIC, encode_batch};
use crate::format::transaction_record::encode_placeholder;
use crate::log::{DamagedRange, SegmentContext};
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

/// The size of a transaction marker's batch in bytes.
pub(super) const MARKER_SIZE: u64 = 78;

/// The offsets of a dropped range.
#[derive(Debug, Clone)]
pub(crate) struct DroppedOffsets {
    pub(crate) segment_base: Offset,
    pub(crate) first: Offset,
    pub(crate) last: Offset,
    /// The header, if the range is exactly one data batch. Then no marker was lost in it.
    pub(crate) only_batch: Option<BatchHeader>,
    /// Whether some of its offsets may have been in a deleted segment, whose `.txnindex` is gone too.
    pub(super) may_lack_segment: bool,
    /// The leader epoch of the valid batch before the range.
    epoch_before: Option<LeaderEpoch>,
    epoch_after: Option<LeaderEpoch>,
    /// The timestamp for the new batches: the largest of the valid batch before the range, or 0 at the start of the
    /// log. Without one, Kafka would date the segment by its file, and a search by time could stop there too early.
    timestamp: Timestamp,
}

impl DroppedOffsets {
    /// Describes the damaged `range`, whose last lost offset is `last`. `header` is its first bytes, decoded, and
    /// `before` is the valid batch before it. `min_bytes_per_offset` is the least that an offset has taken so far.
    pub(crate) fn new(
        segment: &SegmentContext,
        range: &DamagedRange,
        header: Option<BatchHeader>,
        last: Offset,
        before: Option<&BatchHeader>,
        min_bytes_per_offset: u64,
    ) -> Self {
        // This is the number of lost offsets.
        let offsets = super::offsets_in_runs(&[[range.first_offset, last]]);
        // The header may be damaged too, so it must fit the range. A batch of a marker's size may be a marker. In a log
        // that was never compacted (`is_gapless`), the batch must also end at `last`.
        let is_only_batch = |header: &BatchHeader| {
            header.size() == range.len
                && header.size() != MARKER_SIZE
                && header.magic == MAGIC
                && !header.attributes.is_control()
                && range.first_offset <= header.base_offset
                && (header.base_offset..=last).contains(&header.last_offset())
                && (!segment.is_gapless || header.last_offset() == last)
        };
        Self {
            segment_base: segment.base_offset,
            first: range.first_offset,
            last,
            only_batch: header.filter(is_only_batch),
            // The range ends its segment (no `next_batch`), and has too few bytes for that many offsets.
            may_lack_segment: range.next_batch.is_none()
                && offsets.saturating_mul(min_bytes_per_offset.min(MARKER_SIZE)) > range.len,
            epoch_before: range.epoch_before,
            epoch_after: range.next_batch.map(|header| header.partition_leader_epoch),
            timestamp: before.map_or(Timestamp(0), |header| header.max_timestamp),
        }
    }

    /// Returns the position in `gaps`, which are in ascending order, of the one that contains `offset`.
    pub(crate) fn index_containing(gaps: &[Self], offset: Offset) -> Option<usize> {
        let at = gaps.partition_point(|gap| gap.last < offset);
        gaps.get(at).filter(|gap| gap.first <= offset).map(|_| at)
    }

    /// Returns the header of a batch without records at `offset`. Its leader epoch fits between those of its neighbors.
    fn empty_header(&self, log: &SegmentContext, offset: Offset) -> BatchHeader {
        let Self { epoch_before: before, epoch_after: after, .. } = *self;
        let fits = |epoch: &LeaderEpoch| {
            before.is_none_or(|before| before <= *epoch) && after.is_none_or(|after| *epoch <= after)
        };
        // Prefer the epoch that `leader-epoch-checkpoint` lists for the offset.
        let listed = log.epoch_at(offset).map(|entry| entry.epoch).filter(fits);
        BatchHeader {
            base_offset: offset,
            batch_length: 0,
            partition_leader_epoch: listed.or(before).or(after).unwrap_or(LeaderEpoch(0)),
            magic: MAGIC,
            crc: 0,
            attributes: Attributes(0),
            last_offset_delta: 0,
            base_timestamp: Timestamp::NONE,
            max_timestamp: self.timestamp,
            producer_id: ProducerId(-1),
            producer_epoch: ProducerEpoch(-1),
            base_sequence: -1,
            records_count: 0,
        }
    }
}

/// Returns the encoded batches that fill `gap` in the partition dir `dir`, by offset. `markers` are the lost markers to
/// write again. `producers` are the idempotent producers whose last batch was in the gap: an empty batch with their
/// last sequence number lets them continue.
pub(crate) fn gap_batches(
    dir: &Path,
    log: &SegmentContext,
    gap: &DroppedOffsets,
    markers: &[RestoredMarker],
    producers: &[SnapshotEntry],
) -> Vec<u8> {
    let mut batches = BTreeMap::new();
    // The placeholder is the empty batch that keeps the log end offset. In `__transaction_state` (known by `dir`) it
    // has a harmless tombstone, as Kafka 3.9.1 hangs on an empty one. A batch below replaces it at the same offset.
    batches.insert(gap.last, encode_placeholder(&gap.empty_header(log, gap.last), dir));
    for producer in producers {
        let header = BatchHeader {
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch,
            base_sequence: producer.last_sequence,
            ..gap.empty_header(log, producer.last_offset)
        };
        // The batch has no records.
        batches.insert(producer.last_offset, encode_batch(&header, &[]));
    }
    for marker in markers {
        batches.insert(marker.offset, marker_batch(marker, &gap.empty_header(log, marker.offset)));
    }
    batches.into_values().flatten().collect()
}

/// Encodes `marker` as a control batch with the offset, leader epoch and timestamp of the header `empty`.
fn marker_batch(marker: &RestoredMarker, empty: &BatchHeader) -> Vec<u8> {
    let control_type = match marker.outcome {
        TransactionOutcome::Commit => ControlType::Commit,
        TransactionOutcome::Abort => ControlType::Abort,
    };
    let value = EndTransactionMarker {
        control_type,
        coordinator_epoch: marker.coordinator_epoch,
        timestamp: empty.max_timestamp,
    };
    let key = control_type.encode_key();
    let value = value.encode_value();
    let record = NewRecord { key: Some(&key), value: Some(&value), ..NewRecord::default() };
    let mut records = Vec::new();
    record.encode_into(&mut records);
    let header = BatchHeader {
        attributes: Attributes(0).transactional().control(),
        base_timestamp: empty.max_timestamp,
        producer_id: marker.producer_id,
        producer_epoch: marker.producer_epoch,
        records_count: 1,
        ..*empty
    };
    encode_batch(&header, &records)
}
