//! Collects producer events from batches, and merges those that Kafka's snapshots cannot distinguish.

use foldhash::HashMap;

use super::producer_event::{DataRun, Marker, ProducerEvent};
use super::transaction_summary::{ScannedAbort, TransactionSummary, without_inner_transactions};
use crate::format::control_record::{ControlError, ControlType, decode_end_txn_marker};
use crate::format::record_batch::BatchHeader;
use crate::terms::{Offset, ProducerId};

/// How many events of one segment are kept; with more the segment is read again when its producers are needed.
pub(crate) const MAX_EVENTS: usize = 400_000;

/// How many aborted transactions are kept for each event of the limit.
pub(super) const ABORTS_PER_EVENT: usize = 3;
/// A summary is made whenever the events have doubled, and have grown by this many.
const SUMMARY_STEP: usize = 1024;
/// The size of a cache that avoids map lookups when producers alternate.
const RECENT: usize = 64;

/// The events of a segment so far.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ProducerEvents {
    pub(super) events: Vec<ProducerEvent>,
    /// The index in `events` of each producer's open run.
    runs: HashMap<ProducerId, usize>,
    /// The runs of the producers seen last, by the low bits of their ids.
    recent: [Option<(ProducerId, usize)>; RECENT],
    limit: usize,
    pub(super) overflowed: bool,
    pub(super) transactions: TransactionSummary,
    /// The number of events at which the inner transactions are left out next; `None` keeps them all.
    summary_at: Option<usize>,
    /// Whether events may have been left out.
    pub(super) is_summary: bool,
    /// The number of events that are saved. The later ones must keep the markers of their open transactions.
    saved: usize,
}

impl ProducerEvents {
    pub(crate) fn new(limit: usize) -> Self {
        Self {
            events: Vec::new(),
            runs: HashMap::default(),
            recent: [None; RECENT],
            limit,
            overflowed: false,
            transactions: TransactionSummary::default(),
            summary_at: None,
            is_summary: false,
            saved: 0,
        }
    }

    pub(super) fn allow_summary(&mut self) {
        self.summary_at.get_or_insert(SUMMARY_STEP);
    }

    /// Adds a saved summary; `None` if an abort has no place in it. A run that was saved in pieces becomes one again.
    pub(super) fn restore(&mut self, events: Vec<ProducerEvent>, mut aborts: &[ScannedAbort]) -> Option<()> {
        self.is_summary = true;
        for event in events {
            let id = event.producer_id();
            for abort in ScannedAbort::take_up_to(&mut aborts, &event) {
                self.transactions.add_abort(*abort);
            }
            if let ProducerEvent::Data(piece) = event {
                if let Some(ProducerEvent::Data(run)) = self.runs.get(&id).and_then(|at| self.events.get_mut(*at))
                    && (run.producer_epoch, run.transactional) == (piece.producer_epoch, piece.transactional)
                {
                    *run = DataRun { first_base_offset: run.first_base_offset, ..piece };
                    continue;
                }
                self.runs.insert(id, self.events.len());
            } else {
                self.runs.remove(&id);
            }
            self.push(event);
        }
        if self.overflowed {
            self.overflow();
        }
        aborts.is_empty().then_some(())
    }

    /// Returns the summary of the events that are not saved, after the saved runs that now reach `from`.
    pub(super) fn unsaved(&self, from: Offset) -> Vec<ProducerEvent> {
        let has_grown = |event: &&ProducerEvent| matches!(event, ProducerEvent::Data(run) if run.last_offset >= from);
        self.events.iter().take(self.saved).filter(has_grown).copied().chain(self.summary_from(self.saved)).collect()
    }

    /// Notes that all events so far are saved.
    pub(super) fn mark_saved(&mut self) {
        self.summarize_from(0);
        self.saved = self.events.len();
    }

    fn summary_from(&self, start: usize) -> Vec<ProducerEvent> {
        let events = self.events.get(start..).unwrap_or_default();
        if self.transactions.is_irregular { events.to_vec() } else { without_inner_transactions(events) }
    }

    fn summarize_from(&mut self, start: usize) {
        let kept = self.summary_from(start);
        if start + kept.len() < self.events.len() {
            self.events.splice(start.., kept);
            (self.is_summary, self.recent) = (true, [None; RECENT]);
            // An open run is its producer's last event.
            for (at, event) in self.events.iter().enumerate().skip(start) {
                self.runs.entry(event.producer_id()).and_modify(|run| *run = at);
            }
        }
        self.summary_at = Some(2 * self.events.len() + SUMMARY_STEP);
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
        let recent = self.recent.get(slot_of(header.producer_id)).copied().flatten();
        if let Some((id, index)) = recent
            && id == header.producer_id
            && self.extend_run(index, header)
        {
            return Ok(());
        }
        let header = *header;
        self.on_other_run(&header);
        Ok(())
    }

    /// Extends the run at `index` with the batch, if the epoch and the transactional flag match.
    #[inline]
    fn extend_run(&mut self, index: usize, header: &BatchHeader) -> bool {
        let Some(ProducerEvent::Data(run)) = self.events.get_mut(index) else {
            return false;
        };
        let same =
            run.producer_epoch == header.producer_epoch && run.transactional == header.attributes.is_transactional();
        if same {
            run.last_sequence = header.last_sequence();
            run.last_offset = header.last_offset();
            run.offset_delta = header.last_offset_delta;
            run.timestamp = header.max_timestamp;
        }
        same
    }

    #[inline(never)]
    fn on_other_run(&mut self, header: &BatchHeader) {
        if self.overflowed {
            return;
        }
        let id = header.producer_id;
        let known = self.runs.get(&id).copied();
        let index = known.filter(|index| self.extend_run(*index, header)).unwrap_or(self.events.len());
        self.runs.insert(id, index);
        self.remember(id, Some(index));
        if index == self.events.len() {
            self.push(ProducerEvent::Data(DataRun::of_batch(header)));
        }
    }

    fn remember(&mut self, id: ProducerId, run: Option<usize>) {
        if let Some(recent) = self.recent.get_mut(slot_of(id)) {
            *recent = run.map(|run| (id, run));
        }
    }

    #[inline(never)]
    fn on_control(&mut self, header: &BatchHeader, bytes: &[u8]) -> Result<(), ControlError> {
        let id = header.producer_id;
        self.runs.remove(&id);
        self.remember(id, None);
        match decode_end_txn_marker(bytes)? {
            None => self.push(ProducerEvent::Emptied(id)),
            Some(marker) => self.push(ProducerEvent::Marker(Marker {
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

    fn push(&mut self, event: ProducerEvent) {
        if self.overflowed {
            return;
        }
        let goes_back = self.transactions.on_event(&event);
        self.events.push(event);
        if self.events.len() > self.limit
            || self.transactions.aborts.len() / ABORTS_PER_EVENT >= self.limit
            || goes_back && self.is_summary
        {
            self.overflow();
        } else if self.summary_at.is_some_and(|count| self.events.len() >= count) {
            self.summarize_from(self.saved);
        }
    }

    fn overflow(&mut self) {
        *self = Self { overflowed: true, ..Self::new(self.limit) };
    }
}

#[inline]
fn slot_of(id: ProducerId) -> usize {
    let [.., low] = id.0.to_be_bytes();
    usize::from(low) % RECENT
}
