//! Reads a partition's batches as a `read_committed` consumer sees them.

use super::content::InternalRecord;
use super::transactions::Transactions;
use crate::format::batch::Frame;
use crate::format::control_record::{ControlType, decode_end_txn_marker};
use crate::format::legacy_message;
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, crc_matches};
use crate::format::txn_index::AbortedTxn;
use crate::terms::{Offset, ProducerId, Timestamp, limits};

/// Extracts the committed records from a partition's batches, which must be pushed in offset order.
pub(crate) struct CommittedRecords {
    transactions: Transactions,
    log_end_offset: Option<Offset>,
    newest_timestamp: Option<Timestamp>,
}

impl CommittedRecords {
    /// Creates a reader for files on disk. `aborted` comes from the transaction indexes, and the offsets before
    /// `first_dirty` are compacted.
    pub(crate) fn on_disk(aborted: Vec<AbortedTxn>, first_dirty: Offset) -> Self {
        Self::of(Transactions::new(aborted, first_dirty))
    }

    /// Creates a reader for fetch responses, which end at the last stable offset.
    pub(crate) fn of_broker() -> Self {
        Self::of(Transactions::for_fetch())
    }

    fn of(transactions: Transactions) -> Self {
        Self { transactions, log_end_offset: None, newest_timestamp: None }
    }

    /// Registers a transaction that the broker reports as aborted. Call it before pushing the transaction's records.
    pub(crate) fn is_to_abort(&mut self, producer: ProducerId, first_offset: Offset) {
        self.transactions.mark_aborted(producer, first_offset);
    }

    /// Raises the log end offset to at least `offset`.
    pub(crate) fn reaches(&mut self, offset: Offset) {
        self.log_end_offset = self.log_end_offset.max(Some(offset));
    }

    /// Returns the offset after the last batch.
    pub(crate) fn log_end_offset(&self) -> Option<Offset> {
        self.log_end_offset
    }

    /// Returns the largest timestamp of a batch.
    pub(crate) fn newest_timestamp(&self) -> Option<Timestamp> {
        self.newest_timestamp
    }

    /// Returns the number of records of open transactions that were dropped because the buffer was full.
    pub(crate) fn dropped(&self) -> u64 {
        self.transactions.dropped()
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
                let offset = header.base_offset;
                self.transactions.on_marker(producer, offset, commit, on_record);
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
                on_record(&InternalRecord {
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key,
                    value: record.value,
                });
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
        let messages =
            legacy_message::messages(bytes, limits::DECOMPRESSED_BATCH.len()).map_err(|error| error.to_string())?;
        self.reaches(framed.offset.plus(1));
        for message in &messages {
            self.newest_timestamp = self.newest_timestamp.max(Some(message.timestamp));
            if let Some(key) = &message.key {
                on_record(&InternalRecord {
                    offset: message.offset,
                    timestamp: message.timestamp,
                    key,
                    value: message.value.as_deref(),
                });
            }
        }
        Ok(())
    }
}
