//! Decides which transaction markers the dropped ranges held.
//!
//! Without its marker, a transaction takes the outcome of the producer's next one, or hangs. The evidence is:
//!
//! | Conclusion | Evidence |
//! |---|---|
//! | aborted | A `.txnindex` entry covers the transaction. |
//! | still open | A later snapshot has it open, or the range is one data batch. |
//! | ended | A later snapshot or entry has a newer transaction or none, or the producer's next data has a higher epoch. |
//! | committed | It ended or commits later, and a complete `.txnindex` has no entry for it. |

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroU64;
use std::ops::Range;

use super::transactions::{Crossing, ProducerState};
use super::{Gap, Refusal, RestoredMarker, TransactionOutcome, Transactions};
use crate::format::record_batch::BatchHeader;
use crate::format::txn_index::{self, AbortedTxn};
use crate::terms::{Offset, Order, ProducerEpoch, ProducerId};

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
        let entries = txn_index::decode(bytes.unwrap_or_default()).take_while(is_valid);
        let entries: Vec<_> = entries.collect();
        Self {
            is_intact: bytes.is_some_and(|bytes| bytes.len() == entries.len() * txn_index::ENTRY_LEN),
            entries,
            offsets,
            is_flushed,
        }
    }

    /// Checks whether the file has an entry for the ABORT at this offset.
    fn lists(&self, abort: Offset) -> bool {
        let entries = &self.entries;
        entries.binary_search_by_key(&abort, |entry| entry.last_offset).is_ok()
    }

    /// Returns the offset below which the file lists every abort of its segment. `aborts` are the surviving ones.
    fn complete_until(&self, aborts: &[Offset]) -> Offset {
        let first = aborts.partition_point(|abort| *abort < self.offsets.start);
        let ours = aborts.iter().skip(first);
        let mut ours = ours.take_while(|abort| **abort < self.offsets.end);
        let lists_all = ours.all(|abort| self.lists(*abort));
        match self.entries.last() {
            _ if !self.is_intact || !lists_all => self.offsets.start,
            _ if self.is_flushed => self.offsets.end,
            last => last.map_or(self.offsets.start, |entry| entry.last_offset.plus(1)),
        }
    }
}

/// What the files and the operator say about the transactions.
#[derive(Debug)]
pub(crate) struct Evidence<'a> {
    /// By base offset.
    pub(crate) indexes: &'a BTreeMap<Offset, TxnIndex>,
    /// The outcomes that the operator chose, by the transaction's first offset.
    pub(crate) decisions: &'a BTreeMap<Offset, TransactionOutcome>,
}

/// A transaction whose marker may be in a gap, and is not in a `.txnindex`.
struct Missing<'a> {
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
    Missing {
        window: Range<Offset>,
        is_committed: bool,
    },
}

impl Transactions {
    /// Returns the markers to write, by offset. Call this once, after the last batch.
    pub(crate) fn markers(
        &mut self,
        evidence: &Evidence<'_>,
    ) -> Result<BTreeMap<Offset, RestoredMarker>, Vec<Refusal>> {
        self.finish();
        let mut aborted: HashMap<ProducerId, Vec<AbortedTxn>> = HashMap::new();
        for entry in evidence.indexes.values().flat_map(|index| &index.entries) {
            aborted.entry(entry.producer_id).or_default().push(*entry);
        }
        let mut markers = self.listed_aborts(evidence);
        let mut missing = self.missing(evidence, &aborted);
        // Proven markers choose first, and among them the one that must come earliest.
        missing.order_by_key(|missing| (!missing.is_committed, missing.window.end, missing.first_offset));
        let mut refusals = Vec::new();
        let mut unused: BTreeSet<Offset> = evidence.decisions.keys().copied().collect();
        let mut decided = BTreeSet::new();
        for unended in missing {
            let free = self.offsets_for(&unended).find(|at| !markers.contains_key(at));
            let id = unended.crossing.producer_id;
            let first = unended.first_offset;
            let decision = if unended.is_committed { None } else { evidence.decisions.get(&first) };
            let outcome = unended.is_committed.then_some(TransactionOutcome::Commit);
            match (free, outcome.or(decision.copied())) {
                (Some(offset), Some(outcome)) => {
                    let mut marker = marker(id, &unended.crossing.before, [first, offset], outcome);
                    marker.is_decided = decision.is_some();
                    if marker.is_decided {
                        unused.remove(&first);
                        decided.insert(offset);
                        if outcome == TransactionOutcome::Abort {
                            // The count includes an earlier transaction that ended in a gap.
                            let records = unended.crossing.before.open_records.min(offset.0.abs_diff(first.0));
                            marker.hidden_records = NonZeroU64::new(records);
                        }
                    }
                    markers.insert(offset, marker);
                }
                // Proven markers fill the gaps, so this transaction did not end in them.
                (None, _) if !unended.is_committed && !self.offsets_for(&unended).any(|at| decided.contains(&at)) => {}
                (None, _) => refusals.push(Refusal::no_offset_for_marker(id, first)),
                (Some(_), None) => refusals.push(Refusal::unknown_transaction(id, first)),
            }
        }
        refusals.extend(unused.into_iter().map(Refusal::unused_decision));
        if refusals.is_empty() { Ok(markers) } else { Err(refusals) }
    }

    /// Returns an ABORT for each entry that ends in a gap, even if no record of it survives. Otherwise consumers would
    /// skip the producer's later records.
    fn listed_aborts(&self, evidence: &Evidence<'_>) -> BTreeMap<Offset, RestoredMarker> {
        let crossings = self.crossings.iter();
        let states: BTreeMap<_, _> =
            crossings.map(|crossing| ((crossing.producer_id, crossing.gaps.start), crossing.before)).collect();
        let entries = evidence.indexes.values().flat_map(|index| &index.entries);
        let lost = entries.filter_map(|entry| {
            let id = entry.producer_id;
            let gap = Gap::find(&self.gaps, entry.last_offset)?;
            let known = states.range((id, 0)..=(id, gap)).next_back();
            let state = known.map_or(ProducerState::new(ProducerEpoch(0), 0), |(_, state)| *state);
            let offsets = [entry.first_offset, entry.last_offset];
            Some((entry.last_offset, marker(id, &state, offsets, TransactionOutcome::Abort)))
        });
        lost.collect()
    }

    fn missing(&self, evidence: &Evidence<'_>, aborted: &HashMap<ProducerId, Vec<AbortedTxn>>) -> Vec<Missing<'_>> {
        let indexes = evidence.indexes.iter();
        let complete = indexes.map(|(base, index)| (*base, index.complete_until(&self.aborts)));
        let complete: BTreeMap<Offset, Offset> = complete.collect();
        // Where a transaction ended in a gap, the batches after that gap belong to a new one.
        let mut restarts: HashMap<ProducerId, Offset> = HashMap::new();
        let mut missing = Vec::new();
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
                Fate::Missing { window, is_committed } => {
                    missing.push(Missing { crossing, first_offset, window, is_committed });
                    is_committed || evidence.decisions.contains_key(&first_offset)
                }
            };
            if has_ended && let Some(next) = crossing.next {
                restarts.insert(id, next.base_offset);
            }
        }
        missing
    }

    /// Judges a transaction whose records survive up to `last`. `entry` is the producer's first abort after that.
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
            Some(abort) if Gap::find(&self.gaps, abort.last_offset).is_some() => return Fate::Aborted,
            _ => {}
        }
        let has_new_epoch =
            |header: &&BatchHeader| !header.attributes.is_control() && header.producer_epoch > crossing.before.epoch;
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
        let mut gaps = self.gaps_for(crossing, &window).peekable();
        if gaps.peek().is_none() {
            return Fate::Continues;
        }
        let is_not_aborted = covering.is_none()
            && gaps
                .all(|gap| !gap.may_lack_segment && complete.get(&gap.segment).is_some_and(|until| gap.last < *until));
        if is_not_aborted && ended_by.is_none() && crossing.commits_later {
            return Fate::Continues;
        }
        Fate::Missing { window, is_committed: is_not_aborted && ended_by.is_some() }
    }

    /// Returns the gaps of a crossing that can have held a marker within `window`.
    fn gaps_for(&self, crossing: &Crossing, window: &Range<Offset>) -> impl Iterator<Item = &Gap> + use<'_> {
        let start = window.start;
        let end = window.end;
        let gaps = self.gaps.get(crossing.gaps.clone()).unwrap_or_default().iter();
        gaps.filter(move |gap| gap.only_batch.is_none() && start <= gap.last && gap.first < end)
    }

    fn offsets_for(&self, missing: &Missing<'_>) -> impl Iterator<Item = Offset> + use<'_> {
        let start = missing.window.start;
        let end = missing.window.end;
        let gaps = self.gaps_for(missing.crossing, &missing.window);
        gaps.flat_map(move |gap| (gap.first.max(start).0..gap.last.plus(1).min(end).0).map(Offset))
    }
}

/// Returns a marker with the epochs that the producer had. A higher epoch is never guessed.
fn marker(
    producer_id: ProducerId,
    state: &ProducerState,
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
