//! The map of the ranges of a file that an evacuation has not read.
//!
//! ```text
//! 8192 12288 bad        START END STATE, in bytes, in ascending order. END is exclusive.
//! 12288 77824 skipped
//! ```

use std::fmt::Write as _;
use std::ops::Range;

/// Why a range was not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GapState {
    /// It follows an error, and was left for later.
    Skipped,
    /// The disk hung here, or failed for so long that it may be gone. The next run tries once more.
    Postponed,
    /// Every attempt failed.
    Bad,
}

impl GapState {
    const NAMES: [(Self, &str); 3] = [(Self::Skipped, "skipped"), (Self::Postponed, "postponed"), (Self::Bad, "bad")];
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Gap {
    pub(crate) range: Range<u64>,
    pub(crate) state: GapState,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct GapMap(Vec<Gap>);

impl GapMap {
    /// The largest map that is read, in bytes.
    pub(crate) const MAX_BYTES: u64 = 16 << 20;

    /// Reads the map of a file of `len` bytes. Returns `None` if it is malformed.
    pub(crate) fn parse(bytes: &[u8], len: u64) -> Option<Self> {
        let mut map = Self::default();
        for line in str::from_utf8(bytes).ok()?.lines() {
            let mut words = line.split(' ');
            let range: Range<u64> = words.next()?.parse().ok()?..words.next()?.parse().ok()?;
            let name = words.next()?;
            let (state, _) = GapState::NAMES.into_iter().find(|(_, label)| *label == name)?;
            let is_next = map.0.last().is_none_or(|gap| gap.range.end <= range.start);
            if range.is_empty() || range.end > len || !is_next {
                return None;
            }
            map.add(range, state);
        }
        (!map.is_empty()).then_some(map)
    }

    pub(crate) fn encode(&self) -> String {
        let mut text = String::new();
        for Gap { range, state } in &self.0 {
            let name = GapState::NAMES.into_iter().find(|(candidate, _)| candidate == state);
            let name = name.map_or("", |(_, name)| name);
            let _ = writeln!(text, "{} {} {name}", range.start, range.end);
        }
        text
    }

    /// Adds a range that overlaps no other.
    pub(crate) fn add(&mut self, range: Range<u64>, state: GapState) {
        if range.is_empty() {
            return;
        }
        let at = self.0.partition_point(|gap| gap.range.start < range.start);
        match at.checked_sub(1).and_then(|at| self.0.get_mut(at)) {
            Some(previous) if previous.range.end == range.start && previous.state == state => {
                previous.range.end = range.end;
            }
            _ => self.0.insert(at, Gap { range, state }),
        }
    }

    /// Removes the ranges with this state, and returns them.
    pub(crate) fn take(&mut self, state: GapState) -> Vec<Range<u64>> {
        let taken = self.0.extract_if(.., |gap| gap.state == state);
        taken.map(|gap| gap.range).collect()
    }

    pub(crate) fn gaps(&self) -> &[Gap] {
        &self.0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks whether no range waits for another attempt.
    pub(crate) fn is_final(&self) -> bool {
        self.0.iter().all(|gap| gap.state == GapState::Bad)
    }

    /// Returns the size of all ranges.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.iter().map(|gap| gap.range.end - gap.range.start).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_map_is_read_as_it_was_written() {
        let mut map = GapMap::default();
        map.add(30..40, GapState::Postponed);
        map.add(0..10, GapState::Bad);
        map.add(10..20, GapState::Bad);
        map.add(20..30, GapState::Skipped);
        let text = "0 20 bad\n20 30 skipped\n30 40 postponed\n";
        assert_eq!(map.encode(), text);
        assert_eq!(GapMap::parse(text.as_bytes(), 40), Some(map));
    }

    #[test]
    fn a_damaged_map_is_rejected() {
        for text in ["", "0 20", "5 5 bad", "0 41 bad", "9 20 bad\n0 5 bad", "\0"] {
            assert_eq!(GapMap::parse(text.as_bytes(), 40), None, "{text:?}");
        }
    }
}
