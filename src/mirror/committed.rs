//! Reads a partition's batches as a `read_committed` consumer sees them: without the records of aborted and open
//! transactions.

use std::collections::{BTreeMap, BTreeSet};

use super::content::InternalRecord;
use crate::format::batch::Frame;
use crate::format::control_record::{ControlType, decode_end_txn_marker};
use crate::format::legacy_message::{MessageRef, MessageSet};
use crate::format::record::{Record, Records, plain_records};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, crc_matches};
use crate::format::txn_index::AbortedTxn;
use crate::terms::{Offset, ProducerId, Timestamp, limits};

/// The limit in bytes on buffered records of open transactions. A transaction of offset commits has a few hundred.
const MAX_BUFFERED_BYTES: usize = 64 << 20;

/// Extracts the committed records from a partition's batches, which must be pushed in offset order.
pub(crate) struct CommittedRecords {
    transactions: TransactionFilter,
    pub(crate) log_end_offset: Option<Offset>,
    /// The largest timestamp of a batch.
    pub(crate) newest_timestamp: Option<Timestamp>,
}

impl CommittedRecords {
    /// Creates a reader for files on disk. `aborted` comes from the transaction indexes, and the offsets before
    /// `first_dirty` are compacted.
    pub(crate) fn for_files(aborted: Vec<AbortedTxn>, first_dirty: Offset) -> Self {
        let transactions = TransactionFilter::new(aborted, first_dirty);
        Self { transactions, log_end_offset: None, newest_timestamp: None }
    }

    /// Creates a reader for fetch responses. They end at the last stable offset, so every record not reported as
    /// aborted is committed.
    pub(crate) fn for_fetches() -> Self {
        Self::for_files(Vec::new(), Offset(i64::MAX))
    }

    /// Registers a transaction that the broker reports as aborted. Call it before pushing the transaction's records.
    pub(crate) fn mark_aborted(&mut self, producer: ProducerId, first_offset: Offset) {
        self.transactions.reported_aborts.entry(producer).or_default().insert(first_offset);
    }

    pub(crate) fn raise_log_end_offset(&mut self, offset: Offset) {
        self.log_end_offset = self.log_end_offset.max(Some(offset));
    }

    /// Returns the number of records of open transactions that were dropped because the buffer was full.
    pub(crate) fn dropped_records(&self) -> u64 {
        self.transactions.dropped
    }

    /// Consumes one batch, and calls `on_record` for each committed record that has a key.
    ///
    /// # Errors
    ///
    /// Returns the reason if the batch is corrupt. The caller can continue with the next batch.
    pub(crate) fn push(
        &mut self,
        frame: Frame,
        batch: &[u8],
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) -> Result<(), String> {
        if frame.is_legacy() { self.push_legacy(frame, batch, on_record) } else { self.push_magic_2(batch, on_record) }
    }

    fn push_magic_2(&mut self, batch: &[u8], on_record: &mut dyn FnMut(&InternalRecord<'_>)) -> Result<(), String> {
        let (Some(header), Some(payload)) = (BatchHeader::decode(batch), batch.get(HEADER_LEN..)) else {
            return Err("the batch is shorter than its header".to_owned());
        };
        if !crc_matches(batch) {
            return Err("checksum mismatch".to_owned());
        }
        self.raise_log_end_offset(header.next_offset());
        let producer = header.producer_id;
        if header.attributes.is_control() {
            if let Some(marker) = decode_end_txn_marker(batch).map_err(|error| error.to_string())? {
                self.transactions.end_transaction(producer, header.base_offset, marker.control_type, on_record);
            }
            return Ok(());
        }
        self.newest_timestamp = self.newest_timestamp.max(Some(header.max_timestamp));
        let plain =
            plain_records(&header, payload, limits::DECOMPRESSED_BATCH.len()).map_err(|error| error.to_string())?;
        let is_transactional = header.attributes.is_transactional();
        for record in Records::new(&header, &plain) {
            let record = record.map_err(|error| error.to_string())?;
            let Some(key) = record.key else { continue };
            if !is_transactional || self.transactions.admit_or_buffer(producer, &record) {
                let Record { offset, timestamp, value, .. } = record;
                on_record(&InternalRecord { offset, timestamp, key, value });
            }
        }
        Ok(())
    }

    /// Consumes a message of magic 0 or 1, including its compressed inner messages.
    fn push_legacy(
        &mut self,
        frame: Frame,
        bytes: &[u8],
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) -> Result<(), String> {
        let set = MessageSet::decode(bytes, limits::DECOMPRESSED_BATCH.len()).map_err(|error| error.to_string())?;
        self.raise_log_end_offset(frame.offset.plus(1));
        for message in set.messages() {
            self.newest_timestamp = self.newest_timestamp.max(Some(message.timestamp));
            if let Some(key) = message.key {
                let MessageRef { offset, timestamp, value, .. } = message;
                on_record(&InternalRecord { offset, timestamp, key, value });
            }
        }
        Ok(())
    }
}

/// A record of an open transaction.
struct BufferedRecord {
    offset: Offset,
    timestamp: Timestamp,
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

impl BufferedRecord {
    /// Estimates the memory that the record takes, with 64 bytes for the struct itself.
    fn memory_bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, Vec::len) + 64
    }
}

/// The transaction state of a partition that is read in offset order.
struct TransactionFilter {
    indexed_aborts: Vec<AbortedTxn>,
    /// The first offsets of the aborted transactions that a broker reported. Each ends at its marker.
    reported_aborts: BTreeMap<ProducerId, BTreeSet<Offset>>,
    /// The offsets before this are compacted. Their remaining records were committed, and their markers may be gone.
    first_dirty: Offset,
    buffered: BTreeMap<ProducerId, Vec<BufferedRecord>>,
    buffered_bytes: usize,
    dropped: u64,
}

impl TransactionFilter {
    fn new(mut indexed_aborts: Vec<AbortedTxn>, first_dirty: Offset) -> Self {
        indexed_aborts.sort_unstable_by_key(|txn| (txn.producer_id, txn.last_offset));
        Self {
            indexed_aborts,
            reported_aborts: BTreeMap::new(),
            first_dirty,
            buffered: BTreeMap::new(),
            buffered_bytes: 0,
            dropped: 0,
        }
    }

    /// Returns whether a transactional record is already known to be committed. If its outcome is open, it is buffered.
    fn admit_or_buffer(&mut self, producer: ProducerId, record: &Record<'_>) -> bool {
        if self.is_aborted(producer, record.offset) {
            return false;
        }
        if record.offset < self.first_dirty {
            return true;
        }
        let buffered = BufferedRecord {
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.unwrap_or_default().to_vec(),
            value: record.value.map(<[u8]>::to_vec),
        };
        self.buffer(producer, buffered);
        false
    }

    /// Keeps a record until its transaction ends, or drops it if the buffer is full.
    fn buffer(&mut self, producer: ProducerId, record: BufferedRecord) {
        if self.buffered_bytes + record.memory_bytes() > MAX_BUFFERED_BYTES {
            self.dropped += 1;
            return;
        }
        self.buffered_bytes += record.memory_bytes();
        self.buffered.entry(producer).or_default().push(record);
    }

    /// Ends a producer's transaction, and emits its buffered records after a commit. It also emits them if the
    /// transaction index lists this abort: `is_aborted` kept the aborted range out of the buffer, so these are outside
    /// it.
    fn end_transaction(
        &mut self,
        producer: ProducerId,
        marker: Offset,
        outcome: ControlType,
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) {
        if let Some(first_offsets) = self.reported_aborts.get_mut(&producer) {
            *first_offsets = first_offsets.split_off(&marker);
        }
        let buffered = self.buffered.remove(&producer).unwrap_or_default();
        let is_indexed_abort = || {
            self.indexed_aborts
                .binary_search_by_key(&(producer, marker), |txn| (txn.producer_id, txn.last_offset))
                .is_ok()
        };
        let are_committed = outcome == ControlType::Commit || is_indexed_abort();
        for record in buffered {
            self.buffered_bytes -= record.memory_bytes();
            if are_committed {
                let BufferedRecord { offset, timestamp, key, value } = record;
                on_record(&InternalRecord { offset, timestamp, key: &key, value: value.as_deref() });
            }
        }
    }

    /// Checks whether a broker has reported, or a transaction index lists, an aborted transaction that has this record.
    fn is_aborted(&self, producer: ProducerId, offset: Offset) -> bool {
        let first_reported = self.reported_aborts.get(&producer).and_then(BTreeSet::first);
        if first_reported.is_some_and(|first| *first <= offset) {
            return true;
        }
        let from = self.indexed_aborts.partition_point(|txn| (txn.producer_id, txn.last_offset) < (producer, offset));
        self.indexed_aborts.get(from).is_some_and(|txn| txn.producer_id == producer && txn.first_offset <= offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_record_takes_no_space_from_later_transactions() {
        let record = |offset, bytes| BufferedRecord {
            offset: Offset(offset),
            timestamp: Timestamp(0),
            key: vec![0; bytes],
            value: None,
        };
        let mut filter = TransactionFilter::new(Vec::new(), Offset(0));
        let mut committed = Vec::new();
        let mut on_record = |record: &InternalRecord<'_>| committed.push(record.offset);

        filter.buffer(ProducerId(1), record(0, MAX_BUFFERED_BYTES));
        filter.end_transaction(ProducerId(1), Offset(1), ControlType::Commit, &mut on_record);
        filter.buffer(ProducerId(1), record(2, 10));
        filter.end_transaction(ProducerId(1), Offset(3), ControlType::Commit, &mut on_record);

        assert_eq!(committed, [Offset(2)]);
        assert_eq!(filter.dropped, 1);
    }
}
