//! Follows the producers of a log, and notes their state on both sides of each dropped range.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use super::Gap;
use crate::format::control_record::{ControlType, EndTransactionMarker};
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::BatchHeader;
use crate::terms::{Offset, Order, ProducerEpoch, ProducerId};

/// A transactional producer after one of its batches.
#[derive(Debug, Clone, Copy)]
pub(super) struct ProducerState {
    pub(super) epoch: ProducerEpoch,
    pub(super) coordinator_epoch: i32,
    /// The first offset and the last surviving offset of its open transaction.
    pub(super) open: Option<[Offset; 2]>,
    /// The surviving records of that transaction.
    pub(super) open_records: u64,
    /// The number of gaps before that batch.
    gaps_before: usize,
    /// Its latest crossing, until a marker follows.
    crossing: Option<usize>,
}

/// The gaps between two surviving batches of a transactional producer.
#[derive(Debug, Clone)]
pub(super) struct Crossing {
    pub(super) producer_id: ProducerId,
    pub(super) before: ProducerState,
    pub(super) gaps: Range<usize>,
    /// Its first batch after the gaps.
    pub(super) next: Option<BatchHeader>,
    /// Whether its next marker is a COMMIT, with no further gap before that.
    pub(super) commits_later: bool,
}

/// Receives the batches, gaps and snapshots of a log in the order of their offsets.
#[derive(Debug, Default)]
pub(crate) struct Transactions {
    pub(crate) gaps: Vec<Gap>,
    producers: HashMap<ProducerId, ProducerState>,
    pub(super) crossings: Vec<Crossing>,
    /// The offsets of the surviving ABORT markers that end data.
    pub(super) aborts: Vec<Offset>,
    /// For each snapshot after the first gap, the first offset of each open transaction.
    pub(super) snapshots: BTreeMap<Offset, HashMap<ProducerId, Offset>>,
    /// The idempotent producers whose last batch before a snapshot is lost, by that batch's last offset.
    pub(crate) last_batches: BTreeMap<Offset, SnapshotEntry>,
    /// Whether the log has batches of producers that are idempotent but not transactional.
    pub(crate) has_idempotent: bool,
}

impl Transactions {
    /// Adds the producers that have ended a transaction before the first batch that is read.
    pub(crate) fn start_with(&mut self, entries: &[SnapshotEntry]) {
        for entry in entries.iter().filter(|entry| entry.coordinator_epoch >= 0) {
            let state = ProducerState {
                coordinator_epoch: entry.coordinator_epoch,
                ..ProducerState::new(entry.producer_epoch, 0)
            };
            self.producers.insert(entry.producer_id, state);
        }
    }

    /// Returns the first offset of the oldest transaction that was open at a gap that can have held its marker.
    pub(crate) fn first_in_doubt(&self) -> Option<Offset> {
        let last = self.gaps.iter().rposition(|gap| gap.only_batch.is_none())?;
        let crossed = self.crossings.iter().map(|crossing| &crossing.before);
        let states = crossed.chain(self.producers.values());
        states.filter(|state| state.gaps_before <= last).filter_map(|state| state.open.map(|[first, _]| first)).min()
    }

    /// Adds a valid batch. `marker` is its record if it is a control batch that still has one.
    pub(crate) fn on_batch(&mut self, header: &BatchHeader, marker: Option<EndTransactionMarker>) {
        if !header.attributes.is_transactional() {
            self.has_idempotent |= header.producer_id.is_some();
            return;
        }
        let gaps = self.gaps.len();
        let state = self.producers.entry(header.producer_id);
        let state = state.or_insert_with(|| ProducerState::new(header.producer_epoch, gaps));
        let has_crossed = state.gaps_before < gaps;
        if has_crossed {
            state.crossing = Some(self.crossings.len());
            let crossing = state.cross(header.producer_id, gaps, Some(*header));
            self.crossings.push(crossing);
        }
        (state.epoch, state.gaps_before) = (header.producer_epoch, gaps);
        if !header.attributes.is_control() {
            let first = state.open.map_or(header.base_offset, |[first, _]| first);
            state.open = Some([first, header.last_offset()]);
            state.open_records += u64::try_from(header.records_count).unwrap_or(0);
            return;
        }
        state.open_records = 0;
        let ends_data = state.open.take().is_some() && !has_crossed;
        let crossing = state.crossing.take();
        let Some(marker) = marker else { return };
        state.coordinator_epoch = marker.coordinator_epoch;
        if marker.control_type == ControlType::Abort {
            self.aborts.extend(ends_data.then_some(header.base_offset));
        } else if let Some(crossing) = crossing.and_then(|at| self.crossings.get_mut(at)) {
            crossing.commits_later = true;
        }
    }

    /// Adds a snapshot. `is_here` is set if no batch from its offset on was added yet.
    pub(crate) fn on_snapshot(&mut self, offset: Offset, entries: &[SnapshotEntry], is_here: bool) {
        let mut open = HashMap::new();
        for entry in entries {
            let id = entry.producer_id;
            let Some(first) = entry.current_txn_first_offset else {
                let is_idempotent = entry.coordinator_epoch < 0 && !self.producers.contains_key(&id);
                self.has_idempotent |= is_idempotent;
                if is_idempotent && Gap::find(&self.gaps, entry.last_offset).is_some() {
                    self.last_batches.insert(entry.last_offset, *entry);
                }
                continue;
            };
            open.insert(id, first);
            if is_here {
                self.adopt(entry, first);
            }
        }
        if !self.gaps.is_empty() {
            self.snapshots.insert(offset, open);
        }
    }

    /// Adds an open transaction whose batches are deleted or lost. Without its marker it would hang all the same.
    fn adopt(&mut self, entry: &SnapshotEntry, first: Offset) {
        let id = entry.producer_id;
        let gaps = self.gaps.len();
        let state = self.producers.entry(id);
        let state = state.or_insert_with(|| ProducerState::new(entry.producer_epoch, gaps));
        if state.open.is_some_and(|[_, last]| first <= last) {
            return;
        }
        if state.gaps_before < gaps {
            self.crossings.push(state.cross(id, gaps, None));
        }
        *state = ProducerState {
            coordinator_epoch: entry.coordinator_epoch.max(0),
            open: Some([first, first.max(entry.last_offset)]),
            ..ProducerState::new(entry.producer_epoch, gaps)
        };
    }

    /// Adds the crossings of the producers that have no batch after the last gap.
    pub(super) fn finish(&mut self) {
        let gaps = self.gaps.len();
        let silent = self.producers.iter().filter(|(_, state)| state.gaps_before < gaps);
        let mut last: Vec<_> = silent.map(|(id, state)| state.cross(*id, gaps, None)).collect();
        last.order_by_key(|crossing| crossing.producer_id);
        self.crossings.extend(last);
    }

    /// Checks whether a snapshot knows the producers that wrote into a gap.
    pub(crate) fn has_snapshot_after(&self, gap: &Gap) -> bool {
        self.snapshots.last_key_value().is_some_and(|(offset, _)| *offset > gap.last)
    }

    pub(crate) fn exist(&self) -> bool {
        !self.producers.is_empty()
    }
}

impl ProducerState {
    pub(super) fn new(epoch: ProducerEpoch, gaps_before: usize) -> Self {
        Self { epoch, coordinator_epoch: 0, open: None, open_records: 0, gaps_before, crossing: None }
    }

    fn cross(&self, producer_id: ProducerId, gaps: usize, next: Option<BatchHeader>) -> Crossing {
        Crossing { producer_id, before: *self, gaps: self.gaps_before..gaps, next, commits_later: false }
    }
}
