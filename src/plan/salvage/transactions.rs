//! Decides which transaction markers the dropped ranges held, and which entries each `.txnindex` needs.
//!
//! A *gap* or *dropped range* is damaged bytes that a salvage removes. `TransactionTracker` follows producers across
//! the gaps. `AbortTracker` then works out the `.txnindex` files, from which alone a broker tells consumers of an abort.
//!
//! Without its marker, a transaction takes the outcome of the producer's next one, or hangs. The evidence is:
//!
//! | Conclusion | Evidence |
//! |---|---|
//! | aborted | A `.txnindex` entry covers the transaction. |
//! | still open | A later snapshot has it open, or the range is one data batch. |
//! | ended | A later snapshot or entry has a newer transaction or none, or the producer's next epoch is higher. |
//! | committed | It ended or commits later, and a complete `.txnindex` has no entry for it. |

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroU64;
use std::ops::Range;

use super::{DroppedOffsets, RestoredMarker, SalvageRefusal, TransactionOutcome};
use crate::format::control_record::{ControlType, EndTransactionMarker};
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::BatchHeader;
use crate::format::txn_index::{self, AbortedTxn};
use crate::terms::{Offset, Order, ProducerEpoch, ProducerId};

/// A transactional producer after one of its batches.
#[derive(Debug, Clone, Copy)]
struct TransactionalProducer {
    epoch: ProducerEpoch,
    coordinator_epoch: i32,
    /// The first offset and the last surviving offset of its open transaction.
    open: Option<[Offset; 2]>,
    /// The surviving records of that transaction.
    open_records: u64,
    /// The number of gaps before that batch.
    gaps_before: usize,
    /// The index of its latest `Crossing`, until a marker follows.
    crossing: Option<usize>,
}

impl TransactionalProducer {
    fn new(epoch: ProducerEpoch, gaps_before: usize) -> Self {
        Self { epoch, coordinator_epoch: 0, open: None, open_records: 0, gaps_before, crossing: None }
    }

    fn crossing_until(&self, producer_id: ProducerId, gaps: usize, next: Option<BatchHeader>) -> Crossing {
        Crossing { producer_id, before: *self, gaps: self.gaps_before..gaps, next, commits_later: false }
    }
}

/// The gaps between two surviving batches of a transactional producer.
#[derive(Debug, Clone)]
struct Crossing {
    producer_id: ProducerId,
    /// The producer after its last batch before the gaps.
    before: TransactionalProducer,
    /// The indexes of the gaps in `TransactionTracker::gaps`.
    gaps: Range<usize>,
    /// Its first batch after the gaps.
    next: Option<BatchHeader>,
    /// Whether its next marker is a COMMIT, with no further gap before that.
    commits_later: bool,
}

/// Receives the batches, gaps and snapshots of a log in the order of their offsets.
#[derive(Debug, Default)]
pub(crate) struct TransactionTracker {
    pub(crate) gaps: Vec<DroppedOffsets>,
    producers: HashMap<ProducerId, TransactionalProducer>,
    crossings: Vec<Crossing>,
    /// The offsets of the surviving ABORT markers that follow their transaction's data without a gap. A complete
    /// `.txnindex` must list them.
    aborts: Vec<Offset>,
    /// For each snapshot after the first gap, the first offset of each open transaction.
    snapshots: BTreeMap<Offset, HashMap<ProducerId, Offset>>,
    /// The idempotent producers whose last batch before a snapshot is lost, by that batch's last offset.
    pub(crate) lost_last_batches: BTreeMap<Offset, SnapshotEntry>,
    /// Whether the log has batches of producers that are idempotent but not transactional.
    pub(crate) has_idempotent: bool,
}

impl TransactionTracker {
    /// Adds the producers that have ended a transaction before the first batch that is read.
    pub(crate) fn start_with(&mut self, entries: &[SnapshotEntry]) {
        // Only a marker sets a producer's coordinator epoch.
        for entry in entries.iter().filter(|entry| entry.coordinator_epoch >= 0) {
            let state = TransactionalProducer {
                coordinator_epoch: entry.coordinator_epoch,
                ..TransactionalProducer::new(entry.producer_epoch, 0)
            };
            self.producers.insert(entry.producer_id, state);
        }
    }

    /// Returns the first offset of the oldest transaction that was open at a gap that can have held its marker.
    pub(crate) fn first_in_doubt(&self) -> Option<Offset> {
        // A gap that was exactly one data batch (`only_batch`) held no marker.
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
        let state = state.or_insert_with(|| TransactionalProducer::new(header.producer_epoch, gaps));
        let has_crossed = state.gaps_before < gaps;
        if has_crossed {
            state.crossing = Some(self.crossings.len());
            let crossing = state.crossing_until(header.producer_id, gaps, Some(*header));
            self.crossings.push(crossing);
        }
        state.epoch = header.producer_epoch;
        state.gaps_before = gaps;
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

    /// Adds a snapshot. `is_in_order` is set if no batch from its offset on was added yet.
    pub(crate) fn on_snapshot(&mut self, offset: Offset, entries: &[SnapshotEntry], is_in_order: bool) {
        let mut open = HashMap::new();
        for entry in entries {
            let id = entry.producer_id;
            let Some(first) = entry.current_txn_first_offset else {
                let is_idempotent = entry.coordinator_epoch < 0 && !self.producers.contains_key(&id);
                self.has_idempotent |= is_idempotent;
                if is_idempotent && DroppedOffsets::index_containing(&self.gaps, entry.last_offset).is_some() {
                    self.lost_last_batches.insert(entry.last_offset, *entry);
                }
                continue;
            };
            open.insert(id, first);
            if is_in_order {
                self.adopt_open_transaction(entry, first);
            }
        }
        if !self.gaps.is_empty() {
            self.snapshots.insert(offset, open);
        }
    }

    /// Adds a transaction that is open in a snapshot, but whose batches are deleted or lost. It still needs a marker,
    /// or it would hang.
    fn adopt_open_transaction(&mut self, entry: &SnapshotEntry, first: Offset) {
        let id = entry.producer_id;
        let gaps = self.gaps.len();
        let state = self.producers.entry(id);
        let state = state.or_insert_with(|| TransactionalProducer::new(entry.producer_epoch, gaps));
        if state.open.is_some_and(|[_, last]| first <= last) {
            return;
        }
        if state.gaps_before < gaps {
            self.crossings.push(state.crossing_until(id, gaps, None));
        }
        *state = TransactionalProducer {
            coordinator_epoch: entry.coordinator_epoch.max(0),
            open: Some([first, first.max(entry.last_offset)]),
            ..TransactionalProducer::new(entry.producer_epoch, gaps)
        };
    }

    /// Adds the crossings of the producers that have no batch after the last gap.
    fn add_final_crossings(&mut self) {
        let gaps = self.gaps.len();
        let silent = self.producers.iter().filter(|(_, state)| state.gaps_before < gaps);
        let mut last: Vec<_> = silent.map(|(id, state)| state.crossing_until(*id, gaps, None)).collect();
        last.order_by_key(|crossing| crossing.producer_id);
        self.crossings.extend(last);
    }

    /// Checks whether a snapshot knows the producers that wrote into a gap.
    pub(crate) fn has_snapshot_after(&self, gap: &DroppedOffsets) -> bool {
        self.snapshots.last_key_value().is_some_and(|(offset, _)| *offset > gap.last)
    }

    pub(crate) fn has_transactions(&self) -> bool {
        !self.producers.is_empty()
    }

    /// Returns the markers to write into the gaps, by offset: the aborts that a `.txnindex` lists, the proven commits,
    /// and the operator's decisions. Any other transaction that may have ended in a gap causes a refusal. Call this
    /// once, after the last batch.
    pub(crate) fn decide_markers(
        &mut self,
        evidence: &TransactionEvidence<'_>,
    ) -> Result<BTreeMap<Offset, RestoredMarker>, Vec<SalvageRefusal>> {
        self.add_final_crossings();
        let mut aborted: HashMap<ProducerId, Vec<AbortedTxn>> = HashMap::new();
        for entry in evidence.indexes.values().flat_map(|index| &index.entries) {
            aborted.entry(entry.producer_id).or_default().push(*entry);
        }
        let mut markers = self.listed_aborts(evidence);
        let mut transactions = self.unended_transactions(evidence, &aborted);
        // Each marker takes the first free offset in its window. Proven commits go first, the earliest deadline first.
        transactions.order_by_key(|unended| (!unended.is_committed, unended.window.end, unended.first_offset));
        let mut refusals = Vec::new();
        let mut unused_decisions: BTreeSet<Offset> = evidence.decisions.keys().copied().collect();
        let mut decided_offsets = BTreeSet::new();
        for unended in transactions {
            let free_offset = self.marker_offsets(&unended).find(|at| !markers.contains_key(at));
            let id = unended.crossing.producer_id;
            let first = unended.first_offset;
            let decision = if unended.is_committed { None } else { evidence.decisions.get(&first) };
            let outcome = if unended.is_committed { Some(TransactionOutcome::Commit) } else { decision.copied() };
            match (free_offset, outcome) {
                (Some(offset), Some(outcome)) => {
                    let mut marker = marker(id, &unended.crossing.before, [first, offset], outcome);
                    marker.is_decided = decision.is_some();
                    if marker.is_decided {
                        unused_decisions.remove(&first);
                        decided_offsets.insert(offset);
                        if outcome == TransactionOutcome::Abort {
                            // `open_records` can include an earlier transaction that ended in a gap, so cap it.
                            let records = unended.crossing.before.open_records.min(offset.0.abs_diff(first.0));
                            marker.hidden_records = NonZeroU64::new(records);
                        }
                    }
                    markers.insert(offset, marker);
                }
                // Proven markers take every offset at which this transaction could have ended, so it continues.
                (None, _)
                    if !unended.is_committed
                        && !self.marker_offsets(&unended).any(|at| decided_offsets.contains(&at)) => {}
                (None, _) => refusals.push(SalvageRefusal::no_offset_for_marker(id, first)),
                (Some(_), None) => refusals.push(SalvageRefusal::unknown_transaction(id, first)),
            }
        }
        refusals.extend(unused_decisions.into_iter().map(SalvageRefusal::unused_decision));
        if refusals.is_empty() { Ok(markers) } else { Err(refusals) }
    }

    /// Returns an ABORT for each entry that ends in a gap, even if no record of it survives. Otherwise consumers would
    /// skip the producer's later records.
    fn listed_aborts(&self, evidence: &TransactionEvidence<'_>) -> BTreeMap<Offset, RestoredMarker> {
        let states =
            self.crossings.iter().map(|crossing| ((crossing.producer_id, crossing.gaps.start), crossing.before));
        let states: BTreeMap<_, _> = states.collect();
        let entries = evidence.indexes.values().flat_map(|index| &index.entries);
        let lost = entries.filter_map(|entry| {
            let id = entry.producer_id;
            let gap = DroppedOffsets::index_containing(&self.gaps, entry.last_offset)?;
            let known = states.range((id, 0)..=(id, gap)).next_back();
            let state = known.map_or(TransactionalProducer::new(ProducerEpoch(0), 0), |(_, state)| *state);
            let offsets = [entry.first_offset, entry.last_offset];
            Some((entry.last_offset, marker(id, &state, offsets, TransactionOutcome::Abort)))
        });
        lost.collect()
    }

    /// Returns the transactions whose marker may have been in a gap, and is not listed in a `.txnindex`.
    fn unended_transactions(
        &self,
        evidence: &TransactionEvidence<'_>,
        aborted: &HashMap<ProducerId, Vec<AbortedTxn>>,
    ) -> Vec<UnendedTransaction<'_>> {
        let complete = evidence.indexes.iter().map(|(base, index)| (*base, index.complete_until(&self.aborts)));
        let complete: BTreeMap<Offset, Offset> = complete.collect();
        // Where a transaction ended in a gap, the batches after that gap belong to a new one.
        let mut restarts: HashMap<ProducerId, Offset> = HashMap::new();
        let mut unended = Vec::new();
        for crossing in &self.crossings {
            let Some([first, last]) = crossing.before.open else {
                continue;
            };
            let id = crossing.producer_id;
            let first_offset = restarts.get(&id).map_or(first, |restart| first.max(*restart));
            let entries = aborted.get(&id).map_or(&[][..], Vec::as_slice);
            let entry = entries.get(entries.partition_point(|entry| entry.last_offset <= last));
            let has_ended = match self.fate(crossing, last, entry, &complete) {
                Fate::Continues => false,
                Fate::Aborted => true,
                Fate::LacksMarker { window, is_committed } => {
                    unended.push(UnendedTransaction { crossing, first_offset, window, is_committed });
                    is_committed || evidence.decisions.contains_key(&first_offset)
                }
            };
            if has_ended && let Some(next) = crossing.next {
                restarts.insert(id, next.base_offset);
            }
        }
        unended
    }

    /// Judges a transaction whose records survive up to `last`, by the table in the module comment. `entry` is the
    /// producer's first abort after that. `complete` says for each segment below which offset its `.txnindex` lists
    /// every abort.
    fn fate(
        &self,
        crossing: &Crossing,
        last: Offset,
        entry: Option<&AbortedTxn>,
        complete: &BTreeMap<Offset, Offset>,
    ) -> Fate {
        let next = crossing.next.map_or(Offset(i64::MAX), |header| header.base_offset);
        let covering = entry.filter(|entry| entry.first_offset <= last);
        match covering {
            Some(abort) if abort.last_offset >= next => return Fate::Continues,
            Some(abort) if DroppedOffsets::index_containing(&self.gaps, abort.last_offset).is_some() => {
                return Fate::Aborted;
            }
            _ => {}
        }
        let has_new_epoch =
            |header: &&BatchHeader| !header.attributes.is_control() && header.producer_epoch > crossing.before.epoch;
        // The offsets by which the transaction had ended, according to the next batch, the entry and the snapshots.
        let mut ends = vec![crossing.next.as_ref().filter(has_new_epoch).map(|_| next)];
        ends.push(entry.map(|entry| entry.first_offset).filter(|first| *first > last));
        let mut open_until = last.plus(1);
        for (offset, open) in self.snapshots.range(last.plus(1)..) {
            let first = open.get(&crossing.producer_id).copied();
            if first.is_none_or(|first| first > last) {
                ends.push(first.or(Some(*offset)));
                break;
            }
            open_until = *offset;
        }
        let ended_by = ends.into_iter().flatten().filter(|end| *end <= next).min();
        let window = open_until..ended_by.unwrap_or(next);
        let mut gaps = self.marker_gaps(crossing, &window).peekable();
        if gaps.peek().is_none() {
            return Fate::Continues;
        }
        // A missing entry rules out an abort only if the gap's `.txnindex` is complete, and was not deleted with a
        // whole segment (`may_lack_segment`).
        let is_not_aborted = covering.is_none()
            && gaps.all(|gap| {
                !gap.may_lack_segment && complete.get(&gap.segment_base).is_some_and(|until| gap.last < *until)
            });
        // The next marker commits these records too, so it does not matter whether a COMMIT was lost in the gap.
        if is_not_aborted && ended_by.is_none() && crossing.commits_later {
            return Fate::Continues;
        }
        Fate::LacksMarker { window, is_committed: is_not_aborted && ended_by.is_some() }
    }

    /// Returns the gaps of a crossing that can have held a marker within `window`.
    fn marker_gaps(
        &self,
        crossing: &Crossing,
        window: &Range<Offset>,
    ) -> impl Iterator<Item = &DroppedOffsets> + use<'_> {
        let Range { start, end } = *window;
        let gaps = self.gaps.get(crossing.gaps.clone()).unwrap_or_default().iter();
        gaps.filter(move |gap| gap.only_batch.is_none() && start <= gap.last && gap.first < end)
    }

    fn marker_offsets(&self, unended: &UnendedTransaction<'_>) -> impl Iterator<Item = Offset> + use<'_> {
        let Range { start, end } = unended.window;
        let gaps = self.marker_gaps(unended.crossing, &unended.window);
        gaps.flat_map(move |gap| (gap.first.max(start).0..gap.last.plus(1).min(end).0).map(Offset))
    }
}

/// The `.txnindex` of one segment.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct TxnIndex {
    pub(crate) entries: Vec<AbortedTxn>,
    offsets: Range<Offset>,
    is_intact: bool,
    is_flushed: bool,
}

impl TxnIndex {
    /// Decodes the entries up to the first invalid one. `bytes` is `None` if the file cannot be trusted.
    pub(crate) fn new(bytes: Option<&[u8]>, offsets: Range<Offset>, is_flushed: bool) -> Self {
        let mut lowest = offsets.start;
        let is_valid = |entry: &AbortedTxn| {
            let rises = std::mem::replace(&mut lowest, entry.last_offset.plus(1)) <= entry.last_offset;
            rises && entry.version == txn_index::VERSION && entry.first_offset <= entry.last_offset
        };
        let entries: Vec<_> = txn_index::decode(bytes.unwrap_or_default()).take_while(is_valid).collect();
        Self {
            is_intact: bytes.is_some_and(|bytes| bytes.len() == entries.len() * txn_index::ENTRY_LEN),
            entries,
            offsets,
            is_flushed,
        }
    }

    fn lists(&self, abort: Offset) -> bool {
        self.entries.binary_search_by_key(&abort, |entry| entry.last_offset).is_ok()
    }

    /// Returns the offset below which the file lists every abort of its segment. `aborts` are the surviving ones.
    fn complete_until(&self, aborts: &[Offset]) -> Offset {
        let first = aborts.partition_point(|abort| *abort < self.offsets.start);
        let mut ours = aborts.iter().skip(first).take_while(|abort| **abort < self.offsets.end);
        if !self.is_intact || !ours.all(|abort| self.lists(*abort)) {
            return self.offsets.start;
        }
        // An unflushed file may have lost entries after its last one.
        let after_last_entry = self.entries.last().map_or(self.offsets.start, |entry| entry.last_offset.plus(1));
        if self.is_flushed { self.offsets.end } else { after_last_entry }
    }
}

/// What the files and the operator say about the transactions.
#[derive(Debug)]
pub(crate) struct TransactionEvidence<'a> {
    /// The `.txnindex` of each segment, by its base offset.
    pub(crate) indexes: &'a BTreeMap<Offset, TxnIndex>,
    /// The outcomes that the operator chose, by the transaction's first offset.
    pub(crate) decisions: &'a BTreeMap<Offset, TransactionOutcome>,
}

/// A transaction whose marker may be in a gap, and is not in a `.txnindex`.
struct UnendedTransaction<'a> {
    crossing: &'a Crossing,
    first_offset: Offset,
    /// The offsets at which its marker can have been.
    window: Range<Offset>,
    is_committed: bool,
}

/// What the evidence says about a transaction that was open before some gaps.
enum Fate {
    /// It needs no marker there.
    Continues,
    /// A `.txnindex` entry has its marker.
    Aborted,
    /// Its marker may have been at the offsets of `window`, and no `.txnindex` entry has it.
    LacksMarker { window: Range<Offset>, is_committed: bool },
}

/// Returns a marker with the epochs that the producer had. A higher epoch is never guessed.
fn marker(
    producer_id: ProducerId,
    state: &TransactionalProducer,
    [first_offset, offset]: [Offset; 2],
    outcome: TransactionOutcome,
) -> RestoredMarker {
    RestoredMarker {
        offset,
        outcome,
        producer_id,
        producer_epoch: state.epoch,
        coordinator_epoch: state.coordinator_epoch,
        first_offset,
        is_decided: false,
        hidden_records: None,
    }
}

/// A transaction up to its marker.
#[derive(Debug, Clone, Copy)]
struct Transaction {
    producer_id: ProducerId,
    /// The offset of the producer's previous marker.
    previous_marker: Option<Offset>,
    /// The base offset of its first surviving records.
    first: Option<Offset>,
}

impl Transaction {
    /// Checks whether an entry hides all its records, and no earlier ones.
    fn is_listed_by(&self, entry: &AbortedTxn) -> bool {
        entry.producer_id == self.producer_id
            && self.previous_marker < Some(entry.first_offset)
            && self.first.is_none_or(|first| entry.first_offset <= first)
    }
}

/// Works out the entries that each `.txnindex` needs. It receives the batches of a log in order.
#[derive(Debug, Default)]
pub(crate) struct AbortTracker {
    open: HashMap<ProducerId, Transaction>,
    /// By the offset of the ABORT marker.
    aborted: BTreeMap<Offset, Transaction>,
}

impl AbortTracker {
    /// Adds the transactions that are open before the first batch that is read.
    pub(crate) fn start_with(&mut self, entries: &[SnapshotEntry]) {
        self.open.extend(entries.iter().map(|entry| {
            let first = entry.current_txn_first_offset;
            (entry.producer_id, Transaction { producer_id: entry.producer_id, previous_marker: None, first })
        }));
    }

    /// Adds a valid batch. `marker` is its record if it is a control batch that still has one.
    pub(crate) fn on_batch(&mut self, header: &BatchHeader, marker: Option<EndTransactionMarker>) {
        if !header.attributes.is_transactional() {
            return;
        }
        let new = |previous_marker| Transaction { producer_id: header.producer_id, previous_marker, first: None };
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
    pub(crate) fn add_restored_markers(&mut self, markers: &BTreeMap<Offset, RestoredMarker>) {
        for (&offset, marker) in markers {
            let mut later = self.aborted.range_mut(offset..).map(|(_, transaction)| transaction);
            let across = later.find(|transaction| transaction.producer_id == marker.producer_id);
            let across = across.filter(|transaction| transaction.previous_marker < Some(offset));
            if let Some(across) = across {
                across.previous_marker = Some(offset);
                across.first = across.first.filter(|first| *first > offset);
            }
            if marker.outcome == TransactionOutcome::Abort {
                let first = Some(marker.first_offset);
                self.aborted
                    .insert(offset, Transaction { producer_id: marker.producer_id, previous_marker: None, first });
            }
        }
    }

    /// Returns the entries for the segment with these `offsets`. `listed` are those of all files, by last offset.
    ///
    /// An entry that is right stays as it is, and so does one whose marker is in one of the `gaps`.
    pub(crate) fn index_entries(
        &self,
        offsets: Range<Offset>,
        listed: &BTreeMap<Offset, AbortedTxn>,
        gaps: &[DroppedOffsets],
    ) -> Vec<AbortedTxn> {
        let offsets = offsets.start..offsets.end.max(offsets.start);
        let mut entries: BTreeMap<_, _> = (listed.range(offsets.clone()))
            .filter(|(at, _)| DroppedOffsets::index_containing(gaps, **at).is_some())
            .map(|(at, entry)| (*at, *entry))
            .collect();
        for (&last_offset, transaction) in self.aborted.range(offsets) {
            // If the previous marker was lost in a gap, `transaction` seems to start with the records before that gap.
            // An existing entry that starts later is then right.
            let starts_after_gap = |entry: &AbortedTxn| {
                let from = transaction.first.unwrap_or(last_offset);
                let gap = gaps.get(gaps.partition_point(|gap| gap.last < from));
                entry.producer_id == transaction.producer_id && gap.is_some_and(|gap| gap.first < entry.first_offset)
            };
            let kept = listed.get(&last_offset).copied();
            let kept = kept.filter(|entry| transaction.is_listed_by(entry) || starts_after_gap(entry));
            let marker_in_gap =
                transaction.previous_marker.filter(|at| DroppedOffsets::index_containing(gaps, *at).is_some());
            let first = transaction.first.or(marker_in_gap.map(|at| at.plus(1)));
            let new = first.filter(|first| *first < last_offset).map(|first_offset| AbortedTxn {
                version: txn_index::VERSION,
                producer_id: transaction.producer_id,
                first_offset,
                last_offset,
                // Kafka stops searching for aborts at an entry whose last stable offset is past the fetched range. Zero
                // only makes it search further.
                last_stable_offset: Offset::ZERO,
            });
            entries.extend(kept.or(new).map(|entry| (last_offset, entry)));
        }
        entries.into_values().collect()
    }
}
