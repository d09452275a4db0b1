//! Keeps the producers' state of a segment in place of the events of each transaction.
//!
//! A producer's first transaction may have begun in an earlier segment, and its last one makes its state. Those in between
//! leave nothing but an entry in the transaction index, if they were aborted.

use std::collections::BTreeMap;

use foldhash::HashMap;

use super::producer_event::ProducerEvent;
use crate::format::txn_index::AbortedTxn;
use crate::terms::{Offset, ProducerId};

/// An ABORT marker, with what the scanned batches before it show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ScannedAbort {
    pub(crate) producer_id: ProducerId,
    pub(crate) offset: Offset,
    /// The first scanned batch of its transaction.
    pub(crate) first: Option<Offset>,
    /// The first scanned batch of the oldest transaction that another producer had open.
    pub(super) oldest_other: Option<Offset>,
}

impl ScannedAbort {
    pub(super) fn of_marker(producer_id: ProducerId, offset: Offset) -> Self {
        Self { producer_id, offset, first: None, oldest_other: None }
    }

    /// Returns its entry in the transaction index. A marker that ends no transaction has none.
    pub(super) fn index_entry(self) -> Option<AbortedTxn> {
        Some(AbortedTxn {
            version: 0,
            producer_id: self.producer_id,
            first_offset: self.first?,
            last_offset: self.offset,
            last_stable_offset: self.oldest_other.unwrap_or(self.offset.plus(1)),
        })
    }

    /// Adds what earlier batches show: the transactions that they leave `open`, and the first offset of this producer's.
    pub(super) fn after(self, own: Option<Offset>, open: &BTreeMap<Offset, ProducerId>) -> Self {
        let other = open.iter().find(|(_, id)| **id != self.producer_id).map(|(first, _)| *first);
        Self { first: own.or(self.first), oldest_other: other.into_iter().chain(self.oldest_other).min(), ..self }
    }

    /// Removes and returns the first of `aborts`, which do not come after `event`.
    pub(super) fn take_up_to<'a>(aborts: &mut &'a [Self], event: &ProducerEvent) -> &'a [Self] {
        let count = aborts.iter().take_while(|abort| Some(abort.offset) <= event.offset()).count();
        aborts.split_off(..count).unwrap_or_default()
    }
}

/// Follows the transactions of a series of events.
#[derive(Debug, Default)]
pub(super) struct TransactionSummary {
    first_offsets: HashMap<ProducerId, Offset>,
    open: BTreeMap<Offset, ProducerId>,
    pub(super) aborts: Vec<ScannedAbort>,
    last_offset: Option<Offset>,
    /// Whether offsets go back, or a transaction has other data in it. Only all events show what Kafka makes of that.
    pub(super) is_irregular: bool,
}

impl TransactionSummary {
    /// Adds an event, and returns whether its offset goes back. The aborts then have no certain place among the events.
    pub(super) fn on_event(&mut self, event: &ProducerEvent) -> bool {
        let (producer_id, Some(offset)) = (event.producer_id(), event.offset()) else {
            return false;
        };
        let goes_back = self.last_offset.replace(offset) >= Some(offset);
        self.is_irregular |= goes_back;
        match event {
            ProducerEvent::Data(run) if run.transactional => {
                self.open.insert(*self.first_offsets.entry(producer_id).or_insert(offset), producer_id);
            }
            ProducerEvent::Marker(marker) => {
                let is_restored = !goes_back && self.aborts.last().is_some_and(|abort| abort.offset == offset);
                if marker.aborts && !is_restored {
                    self.add_abort(ScannedAbort::of_marker(producer_id, offset));
                }
                if let Some(first) = self.first_offsets.remove(&producer_id) {
                    self.open.remove(&first);
                }
            }
            _ => self.is_irregular |= self.first_offsets.contains_key(&producer_id),
        }
        goes_back
    }

    pub(super) fn add_abort(&mut self, abort: ScannedAbort) {
        self.aborts.push(abort.after(self.first_offsets.get(&abort.producer_id).copied(), &self.open));
    }
}

/// The indexes of some events of one producer.
#[derive(Default)]
struct ProducerPlaces {
    has_transaction: bool,
    /// The marker that ends its first transaction.
    first_end: Option<usize>,
    last_marker: usize,
    /// The marker before its last data. It can be the last to have a coordinator epoch.
    before_last_data: usize,
}

/// Returns the events that lead from any producer state to the same state as all of `events`.
pub(super) fn without_inner_transactions(events: &[ProducerEvent]) -> Vec<ProducerEvent> {
    let mut producers: HashMap<ProducerId, ProducerPlaces> = HashMap::default();
    for (at, event) in events.iter().enumerate() {
        match event {
            ProducerEvent::Data(run) if run.transactional => {
                let places = producers.entry(run.producer_id).or_default();
                (places.has_transaction, places.before_last_data) = (true, places.last_marker);
            }
            ProducerEvent::Marker(marker) => {
                let places = producers.entry(marker.producer_id).or_default();
                places.first_end = places.first_end.or(places.has_transaction.then_some(at));
                places.last_marker = at;
            }
            _ => {}
        }
    }
    let is_inner = |at: usize, event: &ProducerEvent| {
        let places = producers.get(&event.producer_id());
        places.is_some_and(|places| places.first_end.is_some_and(|first| first < at) && at < places.before_last_data)
    };
    events.iter().enumerate().filter(|(at, event)| !is_inner(*at, event)).map(|(_, event)| *event).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::log::ProducerState;
    use crate::log::producer_event::DataRun;
    use crate::log::producer_event::Marker;
    use crate::log::producer_events::ProducerEvents;
    use crate::terms::{ProducerEpoch, Timestamp};

    fn event(at: i32, (id, kind, epoch): (i64, u8, i16)) -> ProducerEvent {
        let producer_id = ProducerId(id);
        let producer_epoch = ProducerEpoch(epoch);
        let offset = Offset(at.into());
        let timestamp = Timestamp(at.into());
        match kind {
            0 => ProducerEvent::Emptied(producer_id),
            1..=4 => ProducerEvent::Marker(Marker {
                producer_id,
                producer_epoch,
                offset,
                aborts: kind < 3,
                coordinator_epoch: at,
                timestamp,
            }),
            _ => ProducerEvent::Data(DataRun {
                producer_id,
                producer_epoch,
                first_base_offset: offset,
                transactional: id > 0,
                last_sequence: at,
                last_offset: offset,
                offset_delta: 0,
                timestamp,
            }),
        }
    }

    proptest! {
        /// The first piece is in an earlier segment. Of the others, `prescan` knows one at a time, and a scan all so far.
        #[test]
        fn a_summary_in_pieces_gives_the_result_of_every_event(
            pieces in prop::collection::vec(prop::collection::vec((0..4_i64, 0..9_u8, 0..2_i16), 0..80), 2..6),
            is_prescan: bool,
        ) {
            let new = || ProducerEvents::new(usize::MAX);
            let (mut expected, mut aborted, mut state) = (ProducerState::default(), Vec::new(), None);
            let (mut scanned, mut restored, mut next) = (new(), new(), 0);
            for piece in pieces {
                let from = Offset(next.into());
                let events: Vec<_> = (next..).zip(piece).map(|(at, choice)| event(at, choice)).collect();
                next += 100;
                for event in &events {
                    expected.apply(event, &mut aborted).unwrap();
                }
                if state.is_none() {
                    (state, aborted) = (Some(expected.clone()), Vec::new());
                    continue;
                }
                let known = scanned.transactions.aborts.len();
                scanned.restore(events, &[]).unwrap();
                restored.restore(scanned.unsaved(from), &scanned.transactions.aborts[known..]).unwrap();
                restored.mark_saved();
                if is_prescan { scanned = new() } else { scanned.mark_saved() }
            }
            let ((events, aborts), mut state) = (restored.finish().unwrap(), state.unwrap());
            prop_assert_eq!(state.apply_summary(&events, &aborts).unwrap(), aborted);
            prop_assert_eq!(state.snapshot(), expected.snapshot());
            prop_assert_eq!(state.first_unstable_offset(), expected.first_unstable_offset());
        }
    }
}
