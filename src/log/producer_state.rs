//! The producers of one log, as Kafka's recovery rebuilds them (`ProducerStateManager`, `ProducerAppendInfo`). Kafka
//! writes a snapshot in the iteration order of a Java `HashMap`, so `JavaMap` reproduces that order to get equal bytes.

use std::collections::BTreeMap;

use super::java_map::{Insertion, JavaMap};
use super::producer_events::{DataRun, ProducerEvent, ScannedAbort, TransactionMarker};
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::txn_index::AbortedTxn;
use crate::terms::{Offset, ProducerEpoch, ProducerId, Timestamp};

/// A producer's last data batch. A snapshot keeps no other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct LastBatch {
    last_sequence: i32,
    last_offset: Offset,
    offset_delta: i32,
}

/// The state of one producer (`ProducerStateEntry`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ProducerEntry {
    producer_epoch: ProducerEpoch,
    last_batch: Option<LastBatch>,
    timestamp: Timestamp,
    coordinator_epoch: i32,
    txn_first_offset: Option<Offset>,
}

impl ProducerEntry {
    const NEW: Self = Self {
        producer_epoch: ProducerEpoch(-1),
        last_batch: None,
        timestamp: Timestamp::NONE,
        coordinator_epoch: -1,
        txn_first_offset: None,
    };

    fn set_epoch(&mut self, epoch: ProducerEpoch) {
        if self.producer_epoch != epoch {
            self.last_batch = None;
            self.producer_epoch = epoch;
        }
    }

    /// Merges an updated copy back into this entry (`ProducerStateEntry.update`).
    fn merge(&mut self, updated: &Self) {
        self.set_epoch(updated.producer_epoch);
        if updated.last_batch.is_some() {
            self.last_batch = updated.last_batch;
        }
        self.timestamp = updated.timestamp;
        self.coordinator_epoch = updated.coordinator_epoch;
        self.txn_first_offset = updated.txn_first_offset;
    }
}

#[derive(Debug, Clone, Copy)]
struct CompletedTxn {
    producer_id: ProducerId,
    first_offset: Offset,
    last_offset: Offset,
    aborts: bool,
}

/// The producers and open transactions of one log at one offset.
#[derive(Debug, Clone)]
pub(crate) struct ProducerState {
    producers: JavaMap<ProducerEntry>,
    open_txns: BTreeMap<Offset, ProducerId>,
    /// The first offset of the oldest transaction that was seen to end.
    first_completed: Option<Offset>,
}

impl Default for ProducerState {
    fn default() -> Self {
        Self { producers: JavaMap::new(Insertion::Put), open_txns: BTreeMap::new(), first_completed: None }
    }
}

impl ProducerState {
    /// Removes all producers and transactions (`ProducerStateManager.clearProducerIds`). As in Kafka, the earlier
    /// number of producers still affects the order of later snapshot entries.
    pub(crate) fn clear(&mut self) {
        self.producers.clear();
        self.open_txns.clear();
        self.first_completed = None;
    }

    /// Adds a snapshot's entries in their order (`ProducerStateManager.loadFromSnapshot`). Entries without an open
    /// transaction that are `expiration_ms` or more older than `now` are left out.
    pub(crate) fn load(&mut self, entries: &[SnapshotEntry], now: Timestamp, expiration_ms: i64) {
        for entry in entries {
            let txn_first_offset = entry.current_txn_first_offset.filter(|offset| offset.0 >= 0);
            let age = now.0.wrapping_sub(entry.timestamp.0);
            if txn_first_offset.is_none() && age >= expiration_ms {
                continue;
            }
            if let Some(offset) = txn_first_offset {
                self.open_txns.insert(offset, entry.producer_id);
            }
            let last_batch = (entry.last_offset.0 >= 0).then_some(LastBatch {
                last_sequence: entry.last_sequence,
                last_offset: entry.last_offset,
                offset_delta: entry.offset_delta,
            });
            let producer = ProducerEntry {
                producer_epoch: entry.producer_epoch,
                last_batch,
                timestamp: entry.timestamp,
                coordinator_epoch: entry.coordinator_epoch,
                txn_first_offset,
            };
            self.producers.insert(entry.producer_id.0, producer);
        }
    }

    /// Returns the entries of a snapshot of this state, in the order in which Kafka writes them.
    pub(crate) fn snapshot(&self) -> Vec<SnapshotEntry> {
        self.producers
            .iter()
            .map(|(producer_id, entry)| SnapshotEntry {
                producer_id: ProducerId(producer_id),
                producer_epoch: entry.producer_epoch,
                last_sequence: entry.last_batch.map_or(-1, |batch| batch.last_sequence),
                last_offset: entry.last_batch.map_or(Offset(-1), |batch| batch.last_offset),
                offset_delta: entry.last_batch.map_or(0, |batch| batch.offset_delta),
                timestamp: entry.timestamp,
                coordinator_epoch: entry.coordinator_epoch,
                current_txn_first_offset: entry.txn_first_offset,
            })
            .collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.producers.len() == 0
    }

    /// Returns the first offset of the oldest open or completed transaction. Completed ones count because no high
    /// watermark has confirmed them at startup (`ProducerStateManager.firstUnstableOffset`).
    pub(crate) fn first_unstable_offset(&self) -> Option<Offset> {
        self.first_undecided_offset().into_iter().chain(self.first_completed).min()
    }

    /// Returns the first offset of the oldest open transaction.
    pub(crate) fn first_undecided_offset(&self) -> Option<Offset> {
        self.open_txns.keys().next().copied()
    }

    /// Applies one event as segment recovery does. If it aborts a transaction, that transaction is added to `aborted`.
    /// The error is what Kafka would fail with, such as non-transactional data inside an open transaction.
    pub(crate) fn apply(&mut self, event: &ProducerEvent, aborted: &mut Vec<AbortedTxn>) -> Result<(), String> {
        let id = event.producer_id();
        let mut updated = self.entry_for_append(id);
        let mut txn_starts = Vec::new();
        let completed = append(&mut updated, event, &mut txn_starts)?;
        self.merge(id, &updated);
        self.open_txns.extend(txn_starts.into_iter().map(|offset| (offset, id)));
        let Some(completed) = completed else {
            return Ok(());
        };
        if completed.aborts {
            let abort = ScannedAbort::of_marker(id, completed.last_offset);
            aborted.extend(abort.with_open_transactions(Some(completed.first_offset), &self.open_txns).index_entry());
        }
        self.complete(&completed)
    }

    /// Applies the *summary* of a segment, and returns its aborted transactions. To save memory, its `events` have only
    /// each producer's first and last transactions. So the result comes from `aborts`, the scan's list of all aborts.
    pub(crate) fn apply_summary(
        &mut self,
        events: &[ProducerEvent],
        mut aborts: &[ScannedAbort],
    ) -> Result<Vec<AbortedTxn>, String> {
        let mut aborted = Vec::with_capacity(aborts.len());
        for event in events {
            for abort in ScannedAbort::take_up_to(&mut aborts, event) {
                let txn_start = self.producers.get(abort.producer_id.0).and_then(|producer| producer.txn_first_offset);
                aborted.extend(abort.with_open_transactions(txn_start, &self.open_txns).index_entry());
            }
            self.apply(event, &mut Vec::new())?;
        }
        Ok(aborted)
    }

    /// Applies one segment's events as Kafka's producer state rebuild does. It collects each producer's changes in a
    /// temporary `HashMap`, and merges them in that map's order. It fails as [`Self::apply`] does.
    pub(crate) fn apply_by_producer(&mut self, events: &[ProducerEvent]) -> Result<(), String> {
        let mut updates: JavaMap<(ProducerEntry, Vec<Offset>)> = JavaMap::new(Insertion::ComputeIfAbsent);
        let mut completed = Vec::new();
        for event in events {
            let id = event.producer_id();
            if updates.get(id.0).is_none() {
                updates.insert(id.0, (self.entry_for_append(id), Vec::new()));
            }
            if let Some((updated, txn_starts)) = updates.get_mut(id.0) {
                completed.extend(append(updated, event, txn_starts)?);
            }
        }
        for (id, (updated, txn_starts)) in updates.iter() {
            self.merge(ProducerId(id), updated);
            self.open_txns.extend(txn_starts.iter().map(|offset| (*offset, ProducerId(id))));
        }
        completed.iter().try_for_each(|txn| self.complete(txn))
    }

    /// Returns the copy that an append works on, which has no last batch.
    fn entry_for_append(&self, id: ProducerId) -> ProducerEntry {
        self.producers.get(id.0).map_or(ProducerEntry::NEW, |entry| ProducerEntry { last_batch: None, ..*entry })
    }

    fn merge(&mut self, id: ProducerId, updated: &ProducerEntry) {
        match self.producers.get_mut(id.0) {
            Some(entry) => entry.merge(updated),
            None => self.producers.insert(id.0, *updated),
        }
    }

    fn complete(&mut self, completed: &CompletedTxn) -> Result<(), String> {
        let first = self.first_completed.unwrap_or(completed.first_offset);
        self.first_completed = Some(first.min(completed.first_offset));
        self.open_txns.remove(&completed.first_offset).map(drop).ok_or_else(|| {
            format!(
                "the marker at offset {} ends a transaction of producer {} from offset {} that is not open",
                completed.last_offset, completed.producer_id, completed.first_offset
            )
        })
    }
}

/// Applies one event to a producer's entry. Adds a transaction that it starts to `txn_starts`, and returns one it ends.
/// A control batch that compaction has emptied (`Emptied`) changes no entry.
fn append(
    entry: &mut ProducerEntry,
    event: &ProducerEvent,
    txn_starts: &mut Vec<Offset>,
) -> Result<Option<CompletedTxn>, String> {
    match event {
        ProducerEvent::Data(run) => append_data(entry, run, txn_starts).map(|()| None),
        ProducerEvent::Marker(marker) => Ok(append_marker(entry, marker)),
        ProducerEvent::Emptied(_) => Ok(None),
    }
}

fn append_data(entry: &mut ProducerEntry, run: &DataRun, txn_starts: &mut Vec<Offset>) -> Result<(), String> {
    entry.set_epoch(run.producer_epoch);
    entry.last_batch = Some(LastBatch {
        last_sequence: run.last_sequence,
        last_offset: run.last_offset,
        offset_delta: run.offset_delta,
    });
    entry.timestamp = run.timestamp;
    match (entry.txn_first_offset, run.transactional) {
        (Some(first), false) => Err(format!(
            "producer {} has data at offset {} outside its transaction, which is open since \
             offset {first}",
            run.producer_id, run.first_base_offset
        )),
        (None, true) => {
            entry.txn_first_offset = Some(run.first_base_offset);
            txn_starts.push(run.first_base_offset);
            Ok(())
        }
        _ => Ok(()),
    }
}

fn append_marker(entry: &mut ProducerEntry, marker: &TransactionMarker) -> Option<CompletedTxn> {
    let completed = entry.txn_first_offset.map(|first_offset| CompletedTxn {
        producer_id: marker.producer_id,
        first_offset,
        last_offset: marker.offset,
        aborts: marker.aborts,
    });
    entry.set_epoch(marker.producer_epoch);
    entry.coordinator_epoch = marker.coordinator_epoch;
    entry.txn_first_offset = None;
    entry.timestamp = marker.timestamp;
    completed
}

#[cfg(test)]
mod tests {
    use super::*;

    fn data(id: i64, offset: i64, transactional: bool) -> ProducerEvent {
        ProducerEvent::Data(DataRun {
            producer_id: ProducerId(id),
            producer_epoch: ProducerEpoch(0),
            first_base_offset: Offset(offset),
            transactional,
            last_sequence: 0,
            last_offset: Offset(offset),
            offset_delta: 0,
            timestamp: Timestamp(offset),
        })
    }

    fn marker(id: i64, offset: i64, aborts: bool) -> ProducerEvent {
        ProducerEvent::Marker(TransactionMarker {
            producer_id: ProducerId(id),
            producer_epoch: ProducerEpoch(0),
            offset: Offset(offset),
            aborts,
            coordinator_epoch: 0,
            timestamp: Timestamp(offset),
        })
    }

    // The expected values come from Kafka's own classes.
    #[test]
    fn an_abort_is_indexed_with_the_oldest_open_transaction_of_another_producer() {
        let mut state = ProducerState::default();
        let mut aborted = Vec::new();
        for event in [data(5, 10, true), data(6, 11, true), marker(5, 12, true), marker(6, 13, false)] {
            state.apply(&event, &mut aborted).unwrap();
        }
        let entry = |t: &AbortedTxn| (t.producer_id.0, t.first_offset.0, t.last_offset.0, t.last_stable_offset.0);
        assert_eq!(aborted.iter().map(entry).collect::<Vec<_>>(), [(5, 10, 12, 11)]);
        assert_eq!(state.first_undecided_offset(), None);
    }

    #[test]
    fn a_producer_known_by_its_marker_alone_has_no_batch() {
        let mut state = ProducerState::default();
        state.apply(&marker(5, 0, true), &mut Vec::new()).unwrap();
        let [entry] = state.snapshot()[..] else { panic!("one entry") };
        assert_eq!((entry.last_sequence, entry.last_offset, entry.offset_delta), (-1, Offset(-1), 0));
    }

    #[test]
    fn data_outside_an_open_transaction_is_fatal() {
        let mut state = ProducerState::default();
        state.apply(&data(5, 0, true), &mut Vec::new()).unwrap();
        assert!(state.apply(&data(5, 1, false), &mut Vec::new()).is_err());
    }

    #[test]
    fn a_producer_exactly_as_old_as_the_expiration_is_dropped() {
        let day = 86_400_000;
        let entry = |timestamp| SnapshotEntry {
            producer_id: ProducerId(1),
            producer_epoch: ProducerEpoch(0),
            last_sequence: 0,
            last_offset: Offset(0),
            offset_delta: 0,
            timestamp: Timestamp(timestamp),
            coordinator_epoch: -1,
            current_txn_first_offset: None,
        };
        let now = Timestamp(1_796_029_200_000);
        let mut state = ProducerState::default();
        state.load(&[entry(now.0 - day)], now, day);
        assert!(state.is_empty());
        state.load(&[entry(now.0 - day + 1)], now, day);
        assert_eq!(state.producers.len(), 1);
    }

    #[test]
    fn the_rebuild_scan_inserts_in_the_order_of_its_own_map() {
        let ids = [17, 1, 33, 16, 32, 48, 0, 5];
        let events: Vec<_> = ids.iter().zip(0..).map(|(id, offset)| data(*id, offset, false)).collect();
        let order = |state: &ProducerState| state.snapshot().iter().map(|e| e.producer_id.0).collect::<Vec<_>>();
        let mut by_batch = ProducerState::default();
        for event in &events {
            by_batch.apply(event, &mut Vec::new()).unwrap();
        }
        assert_eq!(order(&by_batch), [16, 32, 48, 0, 17, 1, 33, 5]);
        let mut by_group = ProducerState::default();
        by_group.apply_by_producer(&events).unwrap();
        assert_eq!(order(&by_group), [0, 48, 32, 16, 33, 1, 17, 5]);
    }
}
