//! Finds batches whose base offset is wrong. No checksum covers that field, so only the neighbors can expose it.
//!
//! A gap between two batches proves nothing, because compaction leaves gaps. An overlap never occurs in a healthy log.

use crate::terms::Offset;

/// How many misplaced batches of one segment are kept.
const MAX_MISPLACED: usize = 64;

/// A batch that does not begin where the batch before it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Jump {
    pub(super) position: u64,
    pub(super) size: u64,
    /// The offset after the previous batch, or the segment's base offset.
    pub(super) expected: Offset,
    /// The base offset in the batch's header.
    pub(super) stored: Offset,
    /// How many offsets the batch covers.
    pub(super) span: i64,
}

impl Jump {
    pub(super) fn is_gap(self) -> bool {
        self.stored > self.expected
    }

    /// Returns the offset after the batch if it began at the expected offset.
    pub(super) fn expected_end(self) -> Offset {
        self.expected.plus(self.span)
    }

    /// Returns the offset after the batch according to its header.
    pub(super) fn stored_end(self) -> Offset {
        Offset(self.stored.0.saturating_add(self.span))
    }

    /// Checks whether the stored and the expected offset differ in exactly one bit.
    pub(super) fn is_one_bit(self) -> bool {
        (self.stored.0 ^ self.expected.0).count_ones() == 1
    }

    /// Checks whether a raised base offset explains why this batch overlaps one that begins at `next`.
    fn fits_before(self, next: Offset) -> bool {
        let valid_range = self.expected.0..=next.0.saturating_sub(self.span);
        self.expected_end() == next || (0..63).any(|bit| valid_range.contains(&(self.stored.0 & !(1 << bit))))
    }
}

/// A batch with a wrong base offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Misplaced {
    pub(super) jump: Jump,
    /// The base offset of the next batch, if one was read.
    pub(super) next: Option<Offset>,
}

/// The jumps of one segment. Batches that follow each other without a jump are not reported to it.
#[derive(Debug, Clone, Default)]
pub(super) struct OffsetOrder {
    pub(super) misplaced: Vec<Misplaced>,
    /// The latest jump, unless the batch after it has settled it.
    pub(super) last_jump: Option<Jump>,
    /// Gaps that no overlap explains.
    pub(super) gaps: u64,
}

impl OffsetOrder {
    /// Processes the next jump.
    #[cold]
    pub(super) fn on_jump(&mut self, mut jump: Jump) {
        let previous = self.last_jump.take();
        match previous.filter(|earlier| earlier.position + earlier.size == jump.position) {
            Some(raised) if raised.is_gap() => {
                if !jump.is_gap() && raised.fits_before(jump.stored) {
                    self.gaps = self.gaps.saturating_sub(1);
                    return self.add(raised, Some(jump.stored));
                }
            }
            Some(lowered) if jump.stored >= lowered.expected_end() => {
                if let Some(last) = self.misplaced.last_mut().filter(|batch| batch.jump == lowered) {
                    last.next = Some(jump.stored);
                }
                jump.expected = lowered.expected_end();
                if jump.stored == jump.expected {
                    return;
                }
            }
            Some(_) | None => {}
        }
        if jump.is_gap() {
            self.gaps += 1;
        } else {
            self.add(jump, None);
        }
        self.last_jump = Some(jump);
    }

    fn add(&mut self, jump: Jump, next: Option<Offset>) {
        if self.misplaced.len() < MAX_MISPLACED {
            self.misplaced.push(Misplaced { jump, next });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the indexes of the misplaced batches; each batch has one byte and ten offsets.
    fn misplaced(bases: &[i64]) -> Vec<u64> {
        let mut order = OffsetOrder::default();
        let mut expected = Offset(0);
        for (position, stored) in (0..).zip(bases.iter().copied().map(Offset)) {
            if stored != expected {
                order.on_jump(Jump { position, size: 1, expected, stored, span: 10 });
            }
            expected = stored.plus(10);
        }
        order.misplaced.iter().map(|batch| batch.jump.position).collect()
    }

    #[test]
    fn gaps_are_no_damage() {
        assert_eq!(misplaced(&[4, 30, 40, 1074, 5000]), [0; 0]);
    }

    #[test]
    fn a_raised_batch_is_blamed_and_not_its_successor() {
        assert_eq!(misplaced(&[0, 10 + 1024, 20, 30]), [1]);
    }

    #[test]
    fn a_lowered_batch_is_blamed_once() {
        assert_eq!(misplaced(&[0, 10, 20 - 16, 30, 40]), [2]);
    }

    #[test]
    fn a_raised_batch_between_real_gaps_is_found() {
        assert_eq!(misplaced(&[0, 25 + 256, 70, 100]), [1]);
    }
}
