//! Predicts whether Kafka can rebuild a segment's indexes.
//!
//! Recovery does not compare the offsets of neighboring batches. It notices a wrong base offset
//! only if an index entry would be lower than the entry before it, and then empties the segment.

use crate::format::record_batch::BatchHeader;
use crate::terms::{Offset, Timestamp};

/// `index.interval.bytes` of the metadata log, which cannot be configured.
const INDEX_INTERVAL_BYTES: u64 = 4096;

/// The last entries of the offset index and the time index of one segment.
#[derive(Debug, Default)]
pub(super) struct IndexOrder {
    last_entry_position: u64,
    last_offset_entry: Option<Offset>,
    last_time_entry: Option<(Timestamp, Offset)>,
    max_timestamp: Option<(Timestamp, Offset)>,
    is_violated: bool,
}

impl IndexOrder {
    pub(super) fn add(&mut self, position: u64, header: &BatchHeader) {
        let offset = header.last_offset();
        if self.max_timestamp.is_none_or(|(max, _)| header.max_timestamp > max) {
            self.max_timestamp = Some((header.max_timestamp, offset));
        }
        if position - self.last_entry_position > INDEX_INTERVAL_BYTES {
            self.is_violated |= self.last_offset_entry.is_some_and(|last| offset <= last);
            self.last_offset_entry = Some(offset);
            self.last_entry_position = position;
            self.append_time_entry();
        }
    }

    /// Ends the segment. Returns whether an index entry was out of order.
    pub(super) fn finish(mut self) -> bool {
        self.append_time_entry();
        self.is_violated
    }

    fn append_time_entry(&mut self) {
        if let (Some((_, last)), Some((_, offset))) = (self.last_time_entry, self.max_timestamp) {
            self.is_violated |= offset < last;
        }
        self.last_time_entry = self.max_timestamp;
    }
}
