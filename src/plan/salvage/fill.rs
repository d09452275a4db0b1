//! Builds the batches that take the place of a *dropped range* or *gap*: damaged bytes of a segment that a salvage can
//! neither copy from another replica nor correct, and so removes.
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
    /// The base offset of its segment.
    pub(crate) segment: Offset,
    pub(crate) first: Offset,
    pub(crate) last: Offset,
    /// The header of the range, if the range is one data batch with a plausible header.
    pub(crate) only_batch: Option<BatchHeader>,
    /// Whether some of its offsets may have been in a deleted segment, whose `.txnindex` is gone too.
    pub(super) may_lack_segment: bool,
    /// The leader epochs of the valid batches before and after the range.
    epochs: [Option<LeaderEpoch>; 2],
    /// The largest timestamp of the valid batch before the range, or 0 at the start of the log. A search by time ends in
    /// the first segment that is new enough, and Kafka dates a segment without a timestamp by its file.
    timestamp: Timestamp,
}

impl DroppedOffsets {
    /// Describes `range`, which starts with the bytes of `header` and ends with the offset `last`. No valid batch so
    /// far has fewer than `min_bytes_per_offset`.
    pub(crate) fn new(
        segment: &SegmentContext,
        range: &DamagedRange,
        header: Option<BatchHeader>,
        last: Offset,
        before: Option<&BatchHeader>,
        min_bytes_per_offset: u64,
    ) -> Self {
        let offsets = super::count(&[[range.first_offset, last]]);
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
            segment: segment.base_offset,
            first: range.first_offset,
            last,
            only_batch: header.filter(is_only_batch),
            may_lack_segment: range.after.is_none()
                && offsets.saturating_mul(min_bytes_per_offset.min(MARKER_SIZE)) > range.len,
            epochs: [range.epoch_before, range.after.map(|header| header.partition_leader_epoch)],
            timestamp: before.map_or(Timestamp(0), |header| header.max_timestamp),
        }
    }

    /// Returns the position in `gaps`, which are in ascending order, of the one that contains `offset`.
    pub(crate) fn find(gaps: &[Self], offset: Offset) -> Option<usize> {
        let at = gaps.partition_point(|gap| gap.last < offset);
        gaps.get(at).filter(|gap| gap.first <= offset).map(|_| at)
    }

    fn empty_header(&self, log: &SegmentContext, offset: Offset) -> BatchHeader {
        let [before, after] = self.epochs;
        let fits = |epoch: &LeaderEpoch| {
            before.is_none_or(|before| before <= *epoch) && after.is_none_or(|after| *epoch <= after)
        };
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

/// Returns the batches for a gap in `dir`. `producers` are the idempotent producers whose last batch is in it: an empty batch
/// with their last sequence number lets them continue.
pub(crate) fn filling(
    dir: &Path,
    log: &SegmentContext,
    gap: &DroppedOffsets,
    markers: &[RestoredMarker],
    producers: &[SnapshotEntry],
) -> Vec<u8> {
    let mut batches = BTreeMap::new();
    batches.insert(gap.last, encode_placeholder(&gap.empty_header(log, gap.last), dir));
    for producer in producers {
        let header = BatchHeader {
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch,
            base_sequence: producer.last_sequence,
            ..gap.empty_header(log, producer.last_offset)
        };
        batches.insert(producer.last_offset, encode_batch(&header, &[]));
    }
    for marker in markers {
        let empty = gap.empty_header(log, marker.offset);
        batches.insert(marker.offset, marker_batch(marker, &empty));
    }
    batches.into_values().flatten().collect()
}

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
