//! Follows the producers of a log: the outcome of each transaction, and the batches that hold their sequence numbers.
//!
//! The outcomes come from the markers. A transaction index can be missing or stale.

use std::collections::HashMap;
use std::ops::Range;

use foldhash::fast::RandomState;

use crate::format::control_record::{ControlError, ControlType, decode_end_txn_marker};
use crate::format::record_batch::{Batch, BatchHeader};
use crate::terms::{Offset, ProducerId};

/// Kafka recognizes a retry of this many of a producer's last batches. After a crash, it finds them in the log.
const RETRIED_BATCHES: usize = 5;
/// With more producers than this, their last batches so far are kept, and the search begins again.
const MAX_PRODUCERS: usize = 100_000;

#[derive(Debug, Default)]
pub(crate) struct ProducerHistory {
    /// The first offset of each open transaction.
    open: HashMap<ProducerId, Offset, RandomState>,
    /// The aborted transactions of each producer, oldest first.
    aborted: HashMap<ProducerId, Vec<Range<Offset>>, RandomState>,
    /// The base offsets of each producer's last batches, newest last.
    recent: HashMap<ProducerId, [Offset; RETRIED_BATCHES], RandomState>,
    /// The base offsets of the batches that must stay, in ascending order once the history is finished.
    kept: Vec<Offset>,
}

impl ProducerHistory {
    /// Adds the next batch of the log.
    #[inline]
    pub(crate) fn add(&mut self, batch: &Batch<'_>) -> Result<(), ControlError> {
        let header = batch.header();
        let producer = header.producer_id;
        if producer.0 < 0 {
            return Ok(());
        }
        if header.attributes.is_control() {
            if let Some(marker) = decode_end_txn_marker(batch.bytes())?
                && let Some(first) = self.open.remove(&producer)
                && marker.control_type == ControlType::Abort
            {
                self.aborted.entry(producer).or_default().push(first..header.base_offset);
            }
            return Ok(());
        }
        // A cleaner empties only the batches of transactions that have ended.
        if header.attributes.is_transactional() && header.records_count > 0 {
            self.open.entry(producer).or_insert(header.base_offset);
        }
        if self.recent.len() == MAX_PRODUCERS {
            self.finish();
        }
        let recent = self.recent.entry(producer).or_insert([header.base_offset; RETRIED_BATCHES]);
        recent.rotate_left(1);
        let [.., newest] = recent;
        *newest = header.base_offset;
        Ok(())
    }

    /// Lets the batch at `base_offset` stay, whoever wrote it.
    pub(crate) fn keep_batch(&mut self, base_offset: Offset) {
        self.kept.push(base_offset);
    }

    /// Settles which batches must stay.
    pub(crate) fn finish(&mut self) {
        self.kept.extend(self.recent.drain().flat_map(|(_, offsets)| offsets));
        self.kept.sort();
        self.kept.dedup();
    }

    #[inline]
    pub(crate) fn has_open_transaction(&self) -> bool {
        !self.open.is_empty()
    }

    pub(crate) fn first_open_offset(&self) -> Option<Offset> {
        self.open.values().min().copied()
    }

    #[inline]
    pub(crate) fn is_aborted(&self, header: &BatchHeader) -> bool {
        if !header.attributes.is_transactional() {
            return false;
        }
        let aborted = self.aborted.get(&header.producer_id).map_or(&[][..], Vec::as_slice);
        let at = aborted.partition_point(|transaction| transaction.end <= header.base_offset);
        aborted.get(at).is_some_and(|transaction| transaction.contains(&header.base_offset))
    }

    /// Checks whether a batch that begins among `offsets` must stay, even without its records.
    #[inline]
    pub(crate) fn keeps_batch_in(&self, offsets: Range<Offset>) -> bool {
        let at = self.kept.partition_point(|kept| *kept < offsets.start);
        self.kept.get(at).is_some_and(|kept| offsets.contains(kept))
    }
}
