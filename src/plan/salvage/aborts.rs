//! Works out the entries that each `.txnindex` needs. A broker tells consumers of an abort only from there.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use super::{Gap, RestoredMarker, TransactionOutcome};
use crate::format::control_record::{ControlType, EndTransactionMarker};
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::BatchHeader;
use crate::format::txn_index::{self, AbortedTxn};
use crate::terms::{Offset, ProducerId};

/// A transaction up to its marker.
#[derive(Debug, Clone, Copy)]
struct Transaction {
    producer_id: ProducerId,
    /// The offset of the producer's previous marker.
    after: Option<Offset>,
    /// The base offset of its first surviving records.
    first: Option<Offset>,
}

impl Transaction {
    /// Checks whether an entry hides all its records, and no earlier ones.
    fn is_listed_by(&self, entry: &AbortedTxn) -> bool {
        entry.producer_id == self.producer_id
            && self.after < Some(entry.first_offset)
            && self.first.is_none_or(|first| entry.first_offset <= first)
    }
}

/// Receives the batches of a log in order.
#[derive(Debug, Default)]
pub(crate) struct Aborts {
    open: HashMap<ProducerId, Transaction>,
    /// By the offset of the ABORT marker.
    aborted: BTreeMap<Offset, Transaction>,
}

impl Aborts {
    /// Adds the transactions that are open before the first batch that is read.
    pub(crate) fn start_with(&mut self, entries: &[SnapshotEntry]) {
        self.open.extend(entries.iter().map(|entry| {
            let open =
                Transaction { producer_id: entry.producer_id, after: None, first: entry.current_txn_first_offset };
            (entry.producer_id, open)
        }));
    }

    /// Adds a valid batch. `marker` is its record if it is a control batch that still has one.
    pub(crate) fn on_batch(&mut self, header: &BatchHeader, marker: Option<EndTransactionMarker>) {
        if !header.attributes.is_transactional() {
            return;
        }
        let new = |after| Transaction { producer_id: header.producer_id, after, first: None };
        let open = self.open.entry(header.producer_id).or_insert(new(None));
        if !header.attributes.is_control() {
            let records = (header.records_count > 0).then_some(header.base_offset);
            open.first = open.first.or(records);
            return;
        }
        let ended = std::mem::replace(open, new(Some(header.base_offset)));
        if marker.is_some_and(|marker| marker.control_type == ControlType::Abort) {
            self.aborted.insert(header.base_offset, ended);
        }
    }

    /// Checks whether the log has no ABORT marker.
    pub(crate) fn is_empty(&self) -> bool {
        self.aborted.is_empty()
    }

    /// Adds the markers that are written again. Each splits the transaction that seemed to run across it.
    pub(crate) fn restore(&mut self, markers: &BTreeMap<Offset, RestoredMarker>) {
        for (&offset, marker) in markers {
            let mut later = self.aborted.range_mut(offset..).map(|(_, transaction)| transaction);
            let across = later.find(|transaction| transaction.producer_id == marker.producer_id);
            let across = across.filter(|transaction| transaction.after < Some(offset));
            if let Some(across) = across {
                across.after = Some(offset);
                across.first = across.first.filter(|first| *first > offset);
            }
            if marker.outcome == TransactionOutcome::Abort {
                let restored =
                    Transaction { producer_id: marker.producer_id, after: None, first: Some(marker.first_offset) };
                self.aborted.insert(offset, restored);
            }
        }
    }

    /// Returns the entries for the segment with these `offsets`. `listed` are those of all files, by last offset.
    ///
    /// An entry that is right stays as it is, and so does one whose marker is in one of the `gaps`.
    pub(crate) fn entries(
        &self,
        offsets: Range<Offset>,
        listed: &BTreeMap<Offset, AbortedTxn>,
        gaps: &[Gap],
    ) -> Vec<AbortedTxn> {
        let offsets = offsets.start..offsets.end.max(offsets.start);
        let mut entries: BTreeMap<_, _> = (listed.range(offsets.clone()))
            .filter(|(at, _)| Gap::find(gaps, **at).is_some())
            .map(|(at, entry)| (*at, *entry))
            .collect();
        for (&last_offset, transaction) in self.aborted.range(offsets) {
            // Without the marker before it, a transaction seems to start with the records of the previous one.
            let is_unsure = |entry: &AbortedTxn| {
                let from = transaction.first.unwrap_or(last_offset);
                let gap = gaps.get(gaps.partition_point(|gap| gap.last < from));
                entry.producer_id == transaction.producer_id && gap.is_some_and(|gap| gap.first < entry.first_offset)
            };
            let kept = listed.get(&last_offset).copied();
            let kept = kept.filter(|entry| transaction.is_listed_by(entry) || is_unsure(entry));
            let is_split = transaction.after.is_some_and(|after| Gap::find(gaps, after).is_some());
            let after_split = if is_split { transaction.after.map(|after| after.plus(1)) } else { None };
            let first = transaction.first.or(after_split);
            let new = first.filter(|first| *first < last_offset).map(|first_offset| AbortedTxn {
                version: txn_index::VERSION,
                producer_id: transaction.producer_id,
                first_offset,
                last_offset,
                // Kafka stops its search at an entry whose value is high enough, so a low one is always safe.
                last_stable_offset: Offset::ZERO,
            });
            entries.extend(kept.or(new).map(|entry| (last_offset, entry)));
        }
        entries.into_values().collect()
    }
}
