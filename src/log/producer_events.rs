//! Collects the producer state changes that a segment's batches cause, and merges those that Kafka's snapshots cannot
//! distinguish.
//!
//! To bound memory, the events can be *summarized*: each producer's *inner* transactions are left out. Its first
//! transaction stays because it may have begun in an earlier segment, and its last ones decide its state. An inner one
//! matters only if it was aborted, so `TransactionSummary` keeps each abort for the transaction index. A *run* is a
//! series of data batches of one producer that is merged into one event.

use std::collections::BTreeMap;

use foldhash::HashMap;

use crate::format::control_record::{ControlError, ControlType, decode_end_txn_marker};
use crate::format::record_batch::BatchHeader;
use crate::format::txn_index::AbortedTxn;
use crate::terms::{Offset, ProducerEpoch, ProducerId, Timestamp};

/// How many events of one segment are kept; with more the segment is read again when its producers are needed.
pub(crate) const MAX_EVENTS: usize = 400_000;

/// How many aborted transactions are kept for each event of the limit.
pub(super) const ABORTS_PER_EVENT: usize = 3;
/// A summary is made whenever the events have doubled, and have grown by this many.
const SUMMARY_STEP: usize = 1024;
/// The size of a cache that avoids map lookups when producers alternate.
const CACHED_RUNS: usize = 64;

/// One change to a producer's state (`ProducerAppendInfo`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProducerEvent {
    /// One or more data batches of a producer with the same epoch and kind, with no marker of it between them.
    Data(DataRun),
    /// The end of a transaction.
    Marker(TransactionMarker),
    /// A control batch that compaction emptied. It only registers the producer.
    Emptied(ProducerId),
}

/// Consecutive data batches of one producer. Kafka's snapshots keep only the values of the last one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DataRun {
    pub producer_id: ProducerId,
    /// The producer epoch, which all batches of the run share.
    pub producer_epoch: ProducerEpoch,
    /// The base offset of the first batch. If the run opens a transaction, it starts here.
    pub first_base_offset: Offset,
    pub transactional: bool,
    /// Sequence of the last record of the last batch.
    pub last_sequence: i32,
    /// Offset of the last record of the last batch.
    pub last_offset: Offset,
    /// Last minus base offset of the last batch.
    pub offset_delta: i32,
    /// The last batch's largest timestamp.
    pub timestamp: Timestamp,
}

impl DataRun {
    pub(super) fn of_batch(header: &BatchHeader) -> Self {
        Self {
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            first_base_offset: header.base_offset,
            transactional: header.attributes.is_transactional(),
            last_sequence: header.last_sequence(),
            last_offset: header.last_offset(),
            offset_delta: header.last_offset_delta,
            timestamp: header.max_timestamp,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TransactionMarker {
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    /// The marker batch's base offset.
    pub offset: Offset,
    /// `true` for an abort marker and `false` for a commit marker.
    pub aborts: bool,
    pub coordinator_epoch: i32,
    pub timestamp: Timestamp,
}

impl ProducerEvent {
    pub(super) fn offset(&self) -> Option<Offset> {
        match self {
            Self::Data(run) => Some(run.first_base_offset),
            Self::Marker(marker) => Some(marker.offset),
            Self::Emptied(_) => None,
        }
    }

    pub(crate) fn producer_id(&self) -> ProducerId {
        match self {
            Self::Data(run) => run.producer_id,
            Self::Marker(marker) => marker.producer_id,
            Self::Emptied(producer_id) => *producer_id,
        }
    }
}

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ProducerEvents {
    pub(super) events: Vec<ProducerEvent>,
    /// The index in `events` of each producer's open run.
    open_runs: HashMap<ProducerId, usize>,
    /// The runs of the producers seen last, by the low bits of their ids.
    run_cache: [Option<(ProducerId, usize)>; CACHED_RUNS],
    limit: usize,
    /// Whether all events were dropped, so that the caller must replay the batches.
    pub(super) overflowed: bool,
    pub(super) transactions: TransactionSummary,
    /// The number of events at which the inner transactions are left out next; `None` keeps them all.
    next_summary_at: Option<usize>,
    /// Whether events may have been left out.
    pub(super) is_summary: bool,
    /// How many events are in a saved scan already. Only later ones are summarized, so that the markers which end the
    /// saved open transactions stay.
    saved_count: usize,
}

impl ProducerEvents {
    pub(crate) fn new(limit: usize) -> Self {
        Self {
            events: Vec::new(),
            open_runs: HashMap::default(),
            run_cache: [None; CACHED_RUNS],
            limit,
            overflowed: false,
            transactions: TransactionSummary::default(),
            next_summary_at: None,
            is_summary: false,
            saved_count: 0,
        }
    }

    pub(super) fn allow_summary(&mut self) {
        self.next_summary_at.get_or_insert(SUMMARY_STEP);
    }

    /// Appends the events and aborts of a saved scan, and joins a run that was saved in pieces. Returns `None` if an
    /// abort comes after the last event, which means that the saved scan is invalid.
    pub(super) fn restore(&mut self, events: Vec<ProducerEvent>, mut aborts: &[ScannedAbort]) -> Option<()> {
        self.is_summary = true;
        for event in events {
            let id = event.producer_id();
            for abort in ScannedAbort::take_up_to(&mut aborts, &event) {
                self.transactions.add_abort(*abort);
            }
            if let ProducerEvent::Data(piece) = event {
                if let Some(ProducerEvent::Data(run)) = self.open_runs.get(&id).and_then(|at| self.events.get_mut(*at))
                    && (run.producer_epoch, run.transactional) == (piece.producer_epoch, piece.transactional)
                {
                    *run = DataRun { first_base_offset: run.first_base_offset, ..piece };
                    continue;
                }
                self.open_runs.insert(id, self.events.len());
            } else {
                self.open_runs.remove(&id);
            }
            self.push(event);
        }
        if self.overflowed {
            self.overflow();
        }
        aborts.is_empty().then_some(())
    }

    /// Returns what to save next: the saved runs that have grown, and then a summary of the new events. `from` is the
    /// first offset that the last save did not cover.
    pub(super) fn unsaved_events(&self, from: Offset) -> Vec<ProducerEvent> {
        let has_grown = |event: &&ProducerEvent| matches!(event, ProducerEvent::Data(run) if run.last_offset >= from);
        let grown = self.events.iter().take(self.saved_count).filter(has_grown).copied();
        grown.chain(self.summary_from(self.saved_count)).collect()
    }

    pub(super) fn mark_saved(&mut self) {
        self.summarize_from(0);
        self.saved_count = self.events.len();
    }

    fn summary_from(&self, start: usize) -> Vec<ProducerEvent> {
        let events = self.events.get(start..).unwrap_or_default();
        if self.transactions.is_irregular { events.to_vec() } else { without_inner_transactions(events) }
    }

    fn summarize_from(&mut self, start: usize) {
        let kept = self.summary_from(start);
        if start + kept.len() < self.events.len() {
            self.events.splice(start.., kept);
            self.is_summary = true;
            self.run_cache = [None; CACHED_RUNS];
            // An open run is its producer's last event.
            for (at, event) in self.events.iter().enumerate().skip(start) {
                self.open_runs.entry(event.producer_id()).and_modify(|run| *run = at);
            }
        }
        self.next_summary_at = Some(2 * self.events.len() + SUMMARY_STEP);
    }

    /// Returns the events and the aborts; `None` if the batches must be replayed to get them.
    pub(super) fn finish(self) -> Option<(Vec<ProducerEvent>, Vec<ScannedAbort>)> {
        (!self.overflowed).then_some((self.events, self.transactions.aborts))
    }

    /// Processes a batch that has a producer id. `bytes` is the whole batch and is needed only for control batches.
    #[inline]
    pub(crate) fn on_batch(&mut self, header: &BatchHeader, bytes: &[u8]) -> Result<(), ControlError> {
        // Copy the header only in the slow paths, so that the caller's copy can stay in registers.
        if header.attributes.is_control() {
            let header = *header;
            return self.on_control(&header, bytes);
        }
        if let Some((id, index)) = self.run_cache.get(cache_slot(header.producer_id)).copied().flatten()
            && id == header.producer_id
            && self.extend_run(index, header)
        {
            return Ok(());
        }
        let header = *header;
        self.on_uncached_batch(&header);
        Ok(())
    }

    /// Extends the run at `index` with the batch, if the epoch and the transactional flag match.
    #[inline]
    fn extend_run(&mut self, index: usize, header: &BatchHeader) -> bool {
        let Some(ProducerEvent::Data(run)) = self.events.get_mut(index) else {
            return false;
        };
        let is_same_run =
            run.producer_epoch == header.producer_epoch && run.transactional == header.attributes.is_transactional();
        if is_same_run {
            run.last_sequence = header.last_sequence();
            run.last_offset = header.last_offset();
            run.offset_delta = header.last_offset_delta;
            run.timestamp = header.max_timestamp;
        }
        is_same_run
    }

    #[inline(never)]
    fn on_uncached_batch(&mut self, header: &BatchHeader) {
        if self.overflowed {
            return;
        }
        let id = header.producer_id;
        let open_run = self.open_runs.get(&id).copied();
        let index = open_run.filter(|index| self.extend_run(*index, header)).unwrap_or(self.events.len());
        self.open_runs.insert(id, index);
        self.cache_run(id, Some(index));
        if index == self.events.len() {
            self.push(ProducerEvent::Data(DataRun::of_batch(header)));
        }
    }

    fn cache_run(&mut self, id: ProducerId, run: Option<usize>) {
        if let Some(slot) = self.run_cache.get_mut(cache_slot(id)) {
            *slot = run.map(|run| (id, run));
        }
    }

    #[inline(never)]
    fn on_control(&mut self, header: &BatchHeader, bytes: &[u8]) -> Result<(), ControlError> {
        let id = header.producer_id;
        self.open_runs.remove(&id);
        self.cache_run(id, None);
        match decode_end_txn_marker(bytes)? {
            None => self.push(ProducerEvent::Emptied(id)),
            Some(marker) => self.push(ProducerEvent::Marker(TransactionMarker {
                producer_id: id,
                producer_epoch: header.producer_epoch,
                offset: header.base_offset,
                aborts: marker.control_type == ControlType::Abort,
                coordinator_epoch: marker.coordinator_epoch,
                timestamp: marker.timestamp,
            })),
        }
        Ok(())
    }

    /// Adds an event. All events are dropped if there are too many, or if offsets go back after some were summarized.
    fn push(&mut self, event: ProducerEvent) {
        if self.overflowed {
            return;
        }
        let goes_back = self.transactions.on_event(&event);
        self.events.push(event);
        let has_too_many_aborts = self.transactions.aborts.len() / ABORTS_PER_EVENT >= self.limit;
        if self.events.len() > self.limit || has_too_many_aborts || goes_back && self.is_summary {
            self.overflow();
        } else if self.next_summary_at.is_some_and(|count| self.events.len() >= count) {
            self.summarize_from(self.saved_count);
        }
    }

    fn overflow(&mut self) {
        *self = Self { overflowed: true, ..Self::new(self.limit) };
    }
}

#[inline]
fn cache_slot(id: ProducerId) -> usize {
    let [.., low] = id.0.to_be_bytes();
    usize::from(low) % CACHED_RUNS
}

/// An ABORT marker, with what the scanned batches before it show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ScannedAbort {
    pub(crate) producer_id: ProducerId,
    pub(crate) offset: Offset,
    /// The first scanned batch of its transaction.
    pub(crate) first_offset: Option<Offset>,
    /// The first scanned batch of the oldest transaction that another producer had open.
    pub(super) oldest_other: Option<Offset>,
}

impl ScannedAbort {
    pub(super) fn of_marker(producer_id: ProducerId, offset: Offset) -> Self {
        Self { producer_id, offset, first_offset: None, oldest_other: None }
    }

    /// Returns its entry in the transaction index. A marker that ends no transaction has none.
    pub(super) fn index_entry(self) -> Option<AbortedTxn> {
        Some(AbortedTxn {
            version: 0,
            producer_id: self.producer_id,
            first_offset: self.first_offset?,
            last_offset: self.offset,
            last_stable_offset: self.oldest_other.unwrap_or(self.offset.plus(1)),
        })
    }

    /// Completes the abort with the state before its batches: `own` is the first offset of this producer's open
    /// transaction, and `open` has all open transactions by their first offsets.
    pub(super) fn with_open_transactions(self, own: Option<Offset>, open: &BTreeMap<Offset, ProducerId>) -> Self {
        let other = open.iter().find(|(_, id)| **id != self.producer_id).map(|(first, _)| *first);
        Self {
            first_offset: own.or(self.first_offset),
            oldest_other: other.into_iter().chain(self.oldest_other).min(),
            ..self
        }
    }

    /// Removes and returns the leading `aborts` whose offsets are at or before that of `event`.
    pub(super) fn take_up_to<'a>(aborts: &mut &'a [Self], event: &ProducerEvent) -> &'a [Self] {
        let count = aborts.iter().take_while(|abort| Some(abort.offset) <= event.offset()).count();
        aborts.split_off(..count).unwrap_or_default()
    }
}

/// Follows the transactions of a series of events.
#[derive(Debug, Default)]
pub(super) struct TransactionSummary {
    first_offsets: HashMap<ProducerId, Offset>,
    open_by_offset: BTreeMap<Offset, ProducerId>,
    pub(super) aborts: Vec<ScannedAbort>,
    last_offset: Option<Offset>,
    /// Whether offsets go back, or a producer has a non-transactional or emptied batch inside its transaction. No
    /// events are left out then, because Kafka's state may depend on any of them.
    pub(super) is_irregular: bool,
}

impl TransactionSummary {
    /// Adds an event, and returns whether its offset goes back. The aborts then have no certain place among the events.
    fn on_event(&mut self, event: &ProducerEvent) -> bool {
        let (producer_id, Some(offset)) = (event.producer_id(), event.offset()) else {
            return false;
        };
        let goes_back = self.last_offset.replace(offset) >= Some(offset);
        self.is_irregular |= goes_back;
        match event {
            ProducerEvent::Data(run) if run.transactional => {
                self.open_by_offset.insert(*self.first_offsets.entry(producer_id).or_insert(offset), producer_id);
            }
            ProducerEvent::Marker(marker) => {
                // `restore` adds a saved abort before its marker, and the marker must not add it again.
                let is_restored = !goes_back && self.aborts.last().is_some_and(|abort| abort.offset == offset);
                if marker.aborts && !is_restored {
                    self.add_abort(ScannedAbort::of_marker(producer_id, offset));
                }
                if let Some(first) = self.first_offsets.remove(&producer_id) {
                    self.open_by_offset.remove(&first);
                }
            }
            _ => self.is_irregular |= self.first_offsets.contains_key(&producer_id),
        }
        goes_back
    }

    fn add_abort(&mut self, abort: ScannedAbort) {
        self.aborts.push(
            abort.with_open_transactions(self.first_offsets.get(&abort.producer_id).copied(), &self.open_by_offset),
        );
    }
}

/// The indexes of the markers between which one producer's inner transactions lie.
#[derive(Default)]
struct TransactionBounds {
    has_transaction: bool,
    /// The marker that ends its first transaction.
    first_end: Option<usize>,
    last_marker: usize,
    /// The marker before its last transactional data. It stays, as it may be the last with a coordinator epoch.
    inner_end: usize,
}

/// Returns the events that lead from any producer state to the same state as all of `events`.
fn without_inner_transactions(events: &[ProducerEvent]) -> Vec<ProducerEvent> {
    let mut producers: HashMap<ProducerId, TransactionBounds> = HashMap::default();
    for (at, event) in events.iter().enumerate() {
        match event {
            ProducerEvent::Data(run) if run.transactional => {
                let bounds = producers.entry(run.producer_id).or_default();
                bounds.has_transaction = true;
                bounds.inner_end = bounds.last_marker;
            }
            ProducerEvent::Marker(marker) => {
                let bounds = producers.entry(marker.producer_id).or_default();
                bounds.first_end = bounds.first_end.or(bounds.has_transaction.then_some(at));
                bounds.last_marker = at;
            }
            _ => {}
        }
    }
    let is_inner = |at: usize, event: &ProducerEvent| {
        let bounds = producers.get(&event.producer_id());
        bounds.is_some_and(|bounds| bounds.first_end.is_some_and(|first| first < at) && at < bounds.inner_end)
    };
    events.iter().enumerate().filter(|(at, event)| !is_inner(*at, event)).map(|(_, event)| *event).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::log::ProducerState;

    fn event(at: i32, (id, kind, epoch): (i64, u8, i16)) -> ProducerEvent {
        let producer_id = ProducerId(id);
        let producer_epoch = ProducerEpoch(epoch);
        let offset = Offset(at.into());
        let timestamp = Timestamp(at.into());
        match kind {
            0 => ProducerEvent::Emptied(producer_id),
            1..=4 => ProducerEvent::Marker(TransactionMarker {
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
                restored.restore(scanned.unsaved_events(from), &scanned.transactions.aborts[known..]).unwrap();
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
