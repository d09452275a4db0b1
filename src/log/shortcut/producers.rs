//! Samples blocks until their sequence numbers prove that the sample has the last batch of every producer.
//!
//! An idempotent producer spends one sequence number for each offset. Suppose that 1,000 offsets were not read, and that
//! the producers of the next batches have spent 1,000 sequence numbers since they were last seen. Then no other producer
//! has written in between. A choice by time would not be safe: Kafka duplicates the retries of a producer that it has
//! forgotten, and librdkafka fails if Kafka has an old sequence number.

use std::ops::Range;

use foldhash::{HashMap, HashSet};

use super::FullReadReason;
use super::blocks::Blocks;
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::BatchHeader;
use crate::log::producer_event::{DataRun, ProducerEvent};
use crate::terms::{Offset, Order, ProducerEpoch, ProducerId};

const MAX_PROBES: usize = 200;
/// Sequence numbers wrap to 0 here.
const SEQUENCE_SPAN: i64 = 1 << 31;

/// Where a producer was last seen.
#[derive(Debug, Clone, Copy)]
struct LastSequence {
    epoch: ProducerEpoch,
    sequence: i32,
}

/// The search for the producers that have written after a snapshot.
pub(super) struct ProducerSearch {
    /// The producers as they are before `next_block`.
    proved: HashMap<ProducerId, LastSequence>,
    next_block: usize,
    next_offset: Offset,
    /// Whether a block from `next_block` on has a transaction. Its markers spend no sequence numbers.
    has_transaction: bool,
}

impl ProducerSearch {
    /// Starts at the snapshot of `offset`, which is in `block`.
    pub(super) fn new(snapshot: &[SnapshotEntry], offset: Offset, block: usize) -> Self {
        let mut proved = HashMap::default();
        for entry in snapshot {
            let is_open = entry.current_txn_first_offset.is_some_and(|first| first.0 >= 0);
            if entry.last_sequence >= 0 && !is_open {
                proved.insert(
                    entry.producer_id,
                    LastSequence { epoch: entry.producer_epoch, sequence: entry.last_sequence },
                );
            }
        }
        Self { proved, next_block: block, next_offset: offset, has_transaction: false }
    }

    /// Returns the first block from which every batch must be read, and the reason for that.
    ///
    /// Probes in the first gap find the producers that have started or stopped. A longer tail finds those that write
    /// rarely. Both get the same share of the reads.
    pub(super) fn run(mut self, blocks: &mut Blocks<'_>) -> Result<(usize, FullReadReason), FullReadReason> {
        let end = blocks.last() + 1;
        let mut tail_start = blocks.last();
        let mut probes = 0;
        let mut probed_blocks = 2;
        self.advance(blocks)?;
        while self.next_block < end && !self.has_transaction && probes < MAX_PROBES && !blocks.is_sample_full() {
            let tail_blocks = end - tail_start;
            if tail_blocks <= probed_blocks && tail_start > self.next_block {
                let start = tail_start.saturating_sub(tail_blocks.div_ceil(2)).max(self.next_block);
                read_producers(blocks, start..tail_start, &mut HashSet::default())?;
                tail_start = start;
                self.advance(blocks)?;
            } else {
                probed_blocks += self.probe(blocks)?;
                probes += 1;
            }
        }
        let reason = if self.has_transaction {
            FullReadReason::Transactions
        } else if blocks.batches().any(|batch| !batch.producer_id.is_some()) {
            FullReadReason::PlainProducers
        } else {
            FullReadReason::ManyProducers
        };
        Ok((self.next_block, reason))
    }

    /// Reads from the middle of the first gap, and doubles the length while that finds new producers. Returns how many
    /// blocks it has read.
    fn probe(&mut self, blocks: &mut Blocks<'_>) -> Result<usize, FullReadReason> {
        let gap_start = self.next_block;
        let gap_end = (gap_start..blocks.last()).find(|number| blocks.is_read(*number)).unwrap_or(blocks.last());
        let middle = gap_start.midpoint(gap_end);
        let mut producers = HashSet::default();
        let mut end = middle;
        while end < gap_end && self.next_block == gap_start {
            let known = producers.len();
            let more = end..gap_end.min(end + (end - middle).max(1));
            end = more.end;
            read_producers(blocks, more, &mut producers)?;
            self.advance(blocks)?;
            if producers.len() == known {
                break;
            }
        }
        Ok(end - middle)
    }

    /// Moves past each block at whose end the sequence numbers account for all unread offsets.
    fn advance(&mut self, blocks: &Blocks<'_>) -> Result<(), FullReadReason> {
        let mut seen: HashMap<ProducerId, LastSequence> = HashMap::default();
        let mut expected_block = self.next_block;
        let mut expected_offset = self.next_offset;
        // The unread offsets that no producer accounts for; `None` while nothing is unread.
        let mut debt: Option<i64> = None;
        for (number, batches) in blocks.read_from(self.next_block) {
            // The block of the snapshot can begin before it.
            let covered = batches.partition_point(|batch| batch.base_offset < self.next_offset);
            let batches = batches.get(covered..).unwrap_or_default();
            let unread = batches.first().map_or(-1, |first| first.base_offset.0.saturating_sub(expected_offset.0));
            if unread < 0 || (unread == 0) != (number == expected_block) {
                return Err(FullReadReason::Mismatch);
            }
            if unread > 0 {
                debt = Some(debt.unwrap_or(0).saturating_add(unread));
            }
            for batch in batches {
                if batch.attributes.is_transactional() || batch.attributes.is_control() {
                    self.has_transaction = true;
                    return Ok(());
                }
                expected_offset = batch.next_offset();
                if !batch.producer_id.is_some() {
                    continue;
                }
                let now = LastSequence { epoch: batch.producer_epoch, sequence: batch.last_sequence() };
                let before =
                    seen.insert(batch.producer_id, now).or_else(|| self.proved.get(&batch.producer_id).copied());
                if let (Some(debt), Some(before)) = (&mut debt, before)
                    && before.epoch == now.epoch
                {
                    *debt -=
                        (i64::from(batch.base_sequence) - i64::from(before.sequence) - 1).rem_euclid(SEQUENCE_SPAN);
                }
            }
            expected_block = number + 1;
            match debt {
                None | Some(0) => {
                    self.proved.extend(seen.drain());
                    (self.next_block, self.next_offset, debt) = (expected_block, expected_offset, None);
                }
                // A producer has skipped sequence numbers, so the count proves nothing from here on.
                Some(..0) => break,
                Some(1..) => {}
            }
        }
        Ok(())
    }
}

/// Reads blocks, and adds their producers to `producers`.
fn read_producers(
    blocks: &mut Blocks<'_>,
    numbers: Range<usize>,
    producers: &mut HashSet<ProducerId>,
) -> Result<(), FullReadReason> {
    for number in numbers {
        producers.extend(blocks.read(number)?.iter().map(|batch| batch.producer_id));
    }
    Ok(())
}

/// Returns an event for the last batch of each producer within `offsets`, from a snapshot and the `later` batches.
pub(super) fn last_batches<'a>(
    snapshot: &[SnapshotEntry],
    later: impl Iterator<Item = &'a BatchHeader>,
    offsets: &Range<Offset>,
) -> Vec<ProducerEvent> {
    let stored = snapshot.iter().map(|entry| DataRun {
        producer_id: entry.producer_id,
        producer_epoch: entry.producer_epoch,
        first_base_offset: entry.last_offset.plus(-i64::from(entry.offset_delta)),
        transactional: false,
        last_sequence: entry.last_sequence,
        last_offset: entry.last_offset,
        offset_delta: entry.offset_delta,
        timestamp: entry.timestamp,
    });
    let read = later.filter(|batch| batch.producer_id.is_some()).map(DataRun::of_batch);
    let mut runs: HashMap<ProducerId, DataRun> = HashMap::default();
    for run in stored.chain(read).filter(|run| offsets.contains(&run.last_offset)) {
        let known = runs.entry(run.producer_id).or_insert(run);
        *known = DataRun { first_base_offset: known.first_base_offset, ..run };
    }
    let mut runs: Vec<DataRun> = runs.into_values().collect();
    runs.order_by_key(|run| run.first_base_offset);
    runs.into_iter().map(ProducerEvent::Data).collect()
}
