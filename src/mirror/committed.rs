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
const MAX_WAITING_BYTES: usize = 64 << 20;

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
    pub(crate) fn on_disk(aborted: Vec<AbortedTxn>, first_dirty: Offset) -> Self {
        let transactions = TransactionFilter::new(aborted, first_dirty);
        Self { transactions, log_end_offset: None, newest_timestamp: None }
    }

    /// Creates a reader for fetch responses. They end at the last stable offset, so every record not reported as
    /// aborted is committed.
    pub(crate) fn of_broker() -> Self {
        Self::on_disk(Vec::new(), Offset(i64::MAX))
    }

    /// Registers a transaction that the broker reports as aborted. Call it before pushing the transaction's records.
    pub(crate) fn mark_aborted(&mut self, producer: ProducerId, first_offset: Offset) {
        self.transactions.aborting.entry(producer).or_default().insert(first_offset);
    }

    /// Raises the log end offset to at least `offset`.
    pub(crate) fn reaches(&mut self, offset: Offset) {
        self.log_end_offset = self.log_end_offset.max(Some(offset));
    }

    /// Returns the number of records of open transactions that were dropped because the buffer was full.
    pub(crate) fn dropped(&self) -> u64 {
        self.transactions.dropped
    }

    /// Consumes one batch, and calls `on_record` for each committed record that has a key.
    ///
    /// # Errors
    ///
    /// Returns the reason if the batch is corrupt. The caller can continue with the next batch.
    pub(crate) fn push(
        &mut self,
        framed: Frame,
        batch: &[u8],
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) -> Result<(), String> {
        if framed.is_legacy() { self.messages(framed, batch, on_record) } else { self.batch(batch, on_record) }
    }

    /// Consumes a batch of magic 2.
    fn batch(&mut self, batch: &[u8], on_record: &mut dyn FnMut(&InternalRecord<'_>)) -> Result<(), String> {
        let (Some(header), Some(payload)) = (BatchHeader::decode(batch), batch.get(HEADER_LEN..)) else {
            return Err("the batch is shorter than its header".to_owned());
        };
        if !crc_matches(batch) {
            return Err("checksum mismatch".to_owned());
        }
        self.reaches(header.next_offset());
        let producer = header.producer_id;
        if header.attributes.is_control() {
            let marker = decode_end_txn_marker(batch).map_err(|error| error.to_string())?;
            if let Some(marker) = marker {
                let commit = marker.control_type == ControlType::Commit;
                self.transactions.on_marker(producer, header.base_offset, commit, on_record);
            }
            return Ok(());
        }
        self.newest_timestamp = self.newest_timestamp.max(Some(header.max_timestamp));
        let plain =
            plain_records(&header, payload, limits::DECOMPRESSED_BATCH.len()).map_err(|error| error.to_string())?;
        let transactional = header.attributes.is_transactional();
        for record in Records::new(&header, &plain) {
            let record = record.map_err(|error| error.to_string())?;
            let Some(key) = record.key else { continue };
            if !transactional || self.transactions.on_record(producer, &record) {
                let Record { offset, timestamp, value, .. } = record;
                on_record(&InternalRecord { offset, timestamp, key, value });
            }
        }
        Ok(())
    }

    /// Consumes a message of magic 0 or 1, including its compressed inner messages.
    fn messages(
        &mut self,
        framed: Frame,
        bytes: &[u8],
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) -> Result<(), String> {
        let set = MessageSet::decode(bytes, limits::DECOMPRESSED_BATCH.len()).map_err(|error| error.to_string())?;
        self.reaches(framed.offset.plus(1));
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

/// A buffered record of an open transaction.
struct WaitingRecord {
    offset: Offset,
    timestamp: Timestamp,
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

impl WaitingRecord {
    /// Returns about how much memory it takes.
    fn bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, Vec::len) + 64
    }
}

/// The transaction state of a partition that is read in offset order.
struct TransactionFilter {
    /// The aborted transactions in the transaction indexes.
    aborted: Vec<AbortedTxn>,
    /// The first offsets of the aborted transactions that a broker reported. Each ends at its marker.
    aborting: BTreeMap<ProducerId, BTreeSet<Offset>>,
    /// The offsets before this are compacted. Their remaining records were committed, and their markers may be gone.
    first_dirty: Offset,
    waiting: BTreeMap<ProducerId, Vec<WaitingRecord>>,
    waiting_bytes: usize,
    /// The number of records dropped because the buffer was full.
    dropped: u64,
}

impl TransactionFilter {
    /// Creates the state before the first batch. The offsets before `first_dirty` are compacted.
    fn new(mut aborted: Vec<AbortedTxn>, first_dirty: Offset) -> Self {
        aborted.sort_unstable_by_key(|txn| (txn.producer_id, txn.last_offset));
        Self { aborted, aborting: BTreeMap::new(), first_dirty, waiting: BTreeMap::new(), waiting_bytes: 0, dropped: 0 }
    }

    /// Handles a transactional record. Returns whether it is already known to be committed.
    fn on_record(&mut self, producer: ProducerId, record: &Record<'_>) -> bool {
        if self.is_aborted(producer, record.offset) {
            return false;
        }
        if record.offset < self.first_dirty {
            return true;
        }
        let waiting = WaitingRecord {
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.unwrap_or_default().to_vec(),
            value: record.value.map(<[u8]>::to_vec),
        };
        self.buffer(producer, waiting);
        false
    }

    /// Keeps a record until its transaction ends, or drops it if the buffer is full.
    fn buffer(&mut self, producer: ProducerId, record: WaitingRecord) {
        if self.waiting_bytes + record.bytes() > MAX_WAITING_BYTES {
            self.dropped += 1;
            return;
        }
        self.waiting_bytes += record.bytes();
        self.waiting.entry(producer).or_default().push(record);
    }

    /// Ends a producer's transaction, and emits its buffered records after a commit. It also emits them if the
    /// transaction index lists this abort: `is_aborted` kept the aborted range out of the buffer, so these are outside
    /// it.
    fn on_marker(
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
            self.waiting_bytes -= record.bytes();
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

    /// Checks whether a broker has reported, or a transaction index lists, an aborted transaction that has this record.
    fn is_aborted(&self, producer: ProducerId, offset: Offset) -> bool {
        let aborting = self.aborting.get(&producer).and_then(BTreeSet::first);
        if aborting.is_some_and(|first| *first <= offset) {
            return true;
        }
        let from = self.aborted.partition_point(|txn| (txn.producer_id, txn.last_offset) < (producer, offset));
        self.aborted.get(from).is_some_and(|txn| txn.producer_id == producer && txn.first_offset <= offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_record_takes_no_space_from_later_transactions() {
        let record = |offset, bytes| WaitingRecord {
            offset: Offset(offset),
            timestamp: Timestamp(0),
            key: vec![0; bytes],
            value: None,
        };
        let mut filter = TransactionFilter::new(Vec::new(), Offset(0));
        let mut committed = Vec::new();

        filter.buffer(ProducerId(1), record(0, MAX_WAITING_BYTES));
        filter.on_marker(ProducerId(1), Offset(1), true, &mut |record| committed.push(record.offset));
        filter.buffer(ProducerId(1), record(2, 10));
        filter.on_marker(ProducerId(1), Offset(3), true, &mut |record| committed.push(record.offset));

        assert_eq!(committed, [Offset(2)]);
        assert_eq!(filter.dropped, 1);
    }
}
