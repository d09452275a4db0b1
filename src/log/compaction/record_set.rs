//! A set of record numbers, with one bit for each record.

use std::ops::Range;

const WORD_BITS: u32 = u64::BITS;

#[derive(Debug, Default)]
pub(crate) struct RecordSet {
    words: Vec<u64>,
    len: u32,
}

impl RecordSet {
    pub(crate) fn len(&self) -> u32 {
        self.len
    }

    #[inline]
    pub(crate) fn contains(&self, number: u32) -> bool {
        self.word(number) & bit(number) != 0
    }

    #[inline]
    pub(crate) fn insert(&mut self, number: u32) {
        let at = (number / WORD_BITS) as usize;
        if at >= self.words.len() {
            self.words.resize(at + 1, 0);
        }
        if let Some(word) = self.words.get_mut(at) {
            self.len += u32::from(*word & bit(number) == 0);
            *word |= bit(number);
        }
    }

    pub(crate) fn remove(&mut self, number: u32) {
        if let Some(word) = self.words.get_mut((number / WORD_BITS) as usize) {
            self.len -= u32::from(*word & bit(number) != 0);
            *word &= !bit(number);
        }
    }

    /// Counts the members among `numbers`.
    pub(crate) fn count(&self, numbers: Range<u32>) -> u32 {
        let mut count = 0;
        let mut next = numbers.start;
        while next < numbers.end {
            let skipped = next % WORD_BITS;
            let taken = (WORD_BITS - skipped).min(numbers.end - next);
            count += ((self.word(next) >> skipped) << (WORD_BITS - taken)).count_ones();
            next += taken;
        }
        count
    }

    #[inline]
    fn word(&self, number: u32) -> u64 {
        self.words.get((number / WORD_BITS) as usize).copied().unwrap_or(0)
    }
}

#[inline]
fn bit(number: u32) -> u64 {
    1 << (number % WORD_BITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_range_is_counted_as_a_list_counts_it() {
        let members = [0, 1, 63, 64, 65, 127, 130, 191];
        let mut set = RecordSet::default();
        members.iter().chain(&members).for_each(|number| set.insert(*number));
        assert_eq!(set.len(), 8);
        for start in 0..200 {
            for end in start..260 {
                let expected = members.iter().filter(|number| (start..end).contains(*number)).count();
                assert_eq!(set.count(start..end) as usize, expected, "{start}..{end}");
            }
        }
    }
}
