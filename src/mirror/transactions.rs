//! Filters out the records of aborted and open transactions.

use std::collections::{BTreeMap, BTreeSet};

use super::content::InternalRecord;
use crate::format::record::Record;
use crate::format::txn_index::AbortedTxn;
use crate::terms::{Offset, ProducerId, Timestamp};

/// The limit in bytes on buffered records of open transactions. A transaction of offset commits has a few hundred.
const MAX_WAITING: usize = 64 << 20;

/// A buffered record of an open transaction.
struct Waiting {
    offset: Offset,
    timestamp: Timestamp,
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

/// The transaction state of a partition that is read in offset order.
pub(super) struct Transactions {
    /// The aborted transactions in the transaction indexes.
    aborted: Vec<AbortedTxn>,
    /// The first offsets of the aborted transactions that a broker reported. Each ends at its marker.
    aborting: BTreeMap<ProducerId, BTreeSet<Offset>>,
    /// The offsets before this are compacted. Their remaining records were committed, and their markers may be gone.
    first_dirty: Offset,
    waiting: BTreeMap<ProducerId, Vec<Waiting>>,
    waiting_bytes: usize,
    dropped: u64,
}

impl Transactions {
    /// Creates the state for files on disk. The offsets before `first_dirty` are compacted.
    pub(super) fn new(mut aborted: Vec<AbortedTxn>, first_dirty: Offset) -> Self {
        aborted.sort_unstable_by_key(|txn| (txn.producer_id, txn.last_offset));
        Self { aborted, aborting: BTreeMap::new(), first_dirty, waiting: BTreeMap::new(), waiting_bytes: 0, dropped: 0 }
    }

    /// Creates the state for fetch responses. They end at the last stable offset, so every record not reported as
    /// aborted is committed.
    pub(super) fn for_fetch() -> Self {
        Self::new(vec![], Offset(i64::MAX))
    }

    /// Registers a transaction that the broker reports as aborted, before its records arrive.
    pub(super) fn mark_aborted(&mut self, producer: ProducerId, first_offset: Offset) {
        self.aborting.entry(producer).or_default().insert(first_offset);
    }

    /// Handles a transactional record. Returns whether it is already known to be committed.
    pub(super) fn on_record(&mut self, producer: ProducerId, record: &Record<'_>) -> bool {
        if self.is_aborted(producer, record.offset) {
            return false;
        }
        if record.offset < self.first_dirty {
            return true;
        }
        let key = record.key.unwrap_or_default().to_vec();
        let value = record.value.map(<[u8]>::to_vec);
        self.waiting_bytes += key.len() + value.as_ref().map_or(0, Vec::len) + 64;
        if self.waiting_bytes > MAX_WAITING {
            self.dropped += 1;
            return false;
        }
        self.waiting.entry(producer).or_default().push(Waiting {
            offset: record.offset,
            timestamp: record.timestamp,
            key,
            value,
        });
        false
    }

    /// Ends a transaction. Its buffered records are emitted after a commit, and also after an indexed abort: they are
    /// then outside the aborted range.
    pub(super) fn on_marker(
        &mut self,
        producer: ProducerId,
        marker: Offset,
        commit: bool,
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) {
        if let Some(first_offsets) = self.aborting.get_mut(&producer) {
            *first_offsets = first_offsets.split_off(&marker);
        }
        let waiting = self.waiting.remove(&producer).unwrap_or_default();
        let described =
            || self.aborted.binary_search_by_key(&(producer, marker), |txn| (txn.producer_id, txn.last_offset)).is_ok();
        let counts = commit || described();
        for record in waiting {
            let bytes = record.key.len() + record.value.as_ref().map_or(0, Vec::len) + 64;
            self.waiting_bytes = self.waiting_bytes.saturating_sub(bytes);
            if counts {
                on_record(&InternalRecord {
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key: &record.key,
                    value: record.value.as_deref(),
                });
            }
        }
    }

    /// Returns the number of records dropped because the buffer was full.
    pub(super) fn dropped(&self) -> u64 {
        self.dropped
    }

    fn is_aborted(&self, producer: ProducerId, offset: Offset) -> bool {
        let aborting = self.aborting.get(&producer).and_then(BTreeSet::first);
        if aborting.is_some_and(|first| *first <= offset) {
            return true;
        }
        let from = self.aborted.partition_point(|txn| (txn.producer_id, txn.last_offset) < (producer, offset));
        self.aborted.get(from).is_some_and(|txn| txn.producer_id == producer && txn.first_offset <= offset)
    }
}
