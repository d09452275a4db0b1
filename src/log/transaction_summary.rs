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
        let count = aborts.iter().take_while(|it| Some(it.offset) <= event.offset()).count();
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
    pub(super) fn on_event(&mut self, event: &ProducerEvent) {
        let (producer_id, Some(offset)) = (event.producer_id(), event.offset()) else {
            return;
        };
        let goes_back = self.last_offset.replace(offset) >= Some(offset);
        self.is_irregular |= goes_back;
        match event {
            ProducerEvent::Data(run) if run.transactional => {
                self.open.insert(*self.first_offsets.entry(producer_id).or_insert(offset), producer_id);
            }
            ProducerEvent::Marker(marker) => {
                let is_restored = !goes_back && self.aborts.last().is_some_and(|it| it.offset == offset);
                if marker.aborts && !is_restored {
                    self.add_abort(ScannedAbort::of_marker(producer_id, offset));
                }
                if let Some(first) = self.first_offsets.remove(&producer_id) {
                    self.open.remove(&first);
                }
            }
            _ => self.is_irregular |= self.first_offsets.contains_key(&producer_id),
        }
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
        places.is_some_and(|it| it.first_end.is_some_and(|first| first < at) && at < it.before_last_data)
    };
    events.iter().enumerate().filter(|(at, event)| !is_inner(*at, event)).map(|(_, event)| *event).collect()
}
