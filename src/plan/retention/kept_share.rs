//! Estimates how much of a log's cleaned part the log cleaner has kept.
//!
//! The cleaner never changes an offset. So the offsets that the cleaned segments span are the records that were written,
//! and their size, divided by the size of a sampled record, gives the records that are left.

use crate::terms::Offset;

/// Records differ in size, so an estimate from a few of them can be wrong by this factor.
const SIZE_TOLERANCE: f64 = 2.0;
/// The cleaner has kept "most" records from this share on.
pub(super) const MOST: f64 = 0.5;

/// The totals of a few consecutive batch headers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct BatchSample {
    pub(crate) bytes: u64,
    pub(crate) records: u64,
    /// The offsets from the start of the first batch to the end of the last one.
    pub(crate) offsets: u64,
}

impl BatchSample {
    fn record_bytes(self) -> f64 {
        float(self.bytes) / float(self.records.max(1))
    }
}

/// A range of offsets that the cleaner has compacted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct CleanedRange {
    pub(crate) offsets: u64,
    pub(crate) bytes: u64,
    /// Some of its batches. The sample is empty if the range is.
    pub(crate) sample: BatchSample,
}

impl CleanedRange {
    /// Returns the share of its offsets that still have a record.
    fn kept_records(self) -> f64 {
        if self.sample.records == 0 {
            return 0.0;
        }
        let share = float(self.bytes) / self.sample.record_bytes() / float(self.offsets.max(1));
        let has_no_gap = self.sample.records >= self.sample.offsets;
        if has_no_gap && share * SIZE_TOLERANCE > 1.0 { 1.0 } else { share.min(1.0) }
    }

    /// Returns the share of the written bytes that is left. It is lower if only small records are, such as tombstones.
    fn kept_bytes(self, dirty: BatchSample) -> f64 {
        let records = self.kept_records();
        let has_only_small_records = self.sample.record_bytes() * SIZE_TOLERANCE < dirty.record_bytes();
        if records < 1.0 && has_only_small_records {
            return records * self.sample.record_bytes() / dirty.record_bytes();
        }
        records
    }
}

/// The measurements of a log's cleaned part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct CleanedPart {
    /// The two halves of its offsets.
    pub(crate) older: CleanedRange,
    pub(crate) newer: CleanedRange,
    /// Its last segment.
    pub(crate) newest: CleanedRange,
    /// Some batches that the cleaner has not compacted yet. The sample is empty if there are none.
    pub(crate) dirty: BatchSample,
}

/// What the cleaner has kept of a log. Each share is an estimate from 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct KeptShare {
    /// The share of all cleaned offsets that still have a record. `None` before the cleaner's first run.
    pub(crate) of_offsets: Option<f64>,
    /// The share of the written bytes that stays for good, because their keys are new.
    pub(crate) lasting: f64,
    /// The share that may stay. It is higher if the newest cleaned segment is mostly intact: its keys are either new, or
    /// part of a large key set and not overwritten yet.
    pub(crate) at_most: f64,
    /// The bytes that the next run adds to the cleaned part besides that share, because it has not seen all keys yet.
    pub(crate) key_set_bytes: u64,
    /// Whether a sample of the keys shows this, and not only the cleaner's history.
    pub(crate) is_confirmed: bool,
}

// No share is NaN.
impl Eq for KeptShare {}

impl KeptShare {
    pub(crate) fn of(part: &CleanedPart) -> Self {
        let CleanedPart { older, newer, newest, dirty } = *part;
        let records = older.kept_records() * float(older.offsets) + newer.kept_records() * float(newer.offsets);
        // A fixed key set leaves its records in the newer half, and an initial load leaves them in the older one. Only
        // keys that keep arriving leave them in both.
        let lasting = older.kept_bytes(dirty).min(newer.kept_bytes(dirty));
        let recent = newest.kept_bytes(dirty);
        Self {
            of_offsets: Some(records / float(older.offsets.saturating_add(newer.offsets).max(1))),
            at_most: if recent > MOST && lasting <= MOST { recent } else { lasting },
            ..Self::of_share(lasting)
        }
    }

    /// Returns the history of a cleaner that has always kept this `share`.
    pub(crate) fn of_share(share: f64) -> Self {
        Self { of_offsets: Some(share), lasting: share, at_most: share, key_set_bytes: 0, is_confirmed: false }
    }

    /// Checks whether most records have new keys, so that compaction cannot shrink the log much.
    pub(crate) fn has_mostly_new_keys(self) -> bool {
        self.lasting > MOST
    }
}

/// Counts the segments that the cleaner has compacted completely. `bases` has the base offsets of all segments, and
/// `first_dirty` is the log's entry in the cleaner's checkpoint.
pub(crate) fn cleaned_segments(bases: impl Iterator<Item = Offset> + Clone, first_dirty: Offset) -> usize {
    // Kafka resets a checkpoint that is after the active segment's base offset.
    if bases.clone().last().is_none_or(|active| first_dirty > active) {
        return 0;
    }
    bases.skip(1).take_while(|next| *next <= first_dirty).count()
}

#[expect(clippy::cast_precision_loss, reason = "an estimate has two digits")]
fn float(number: u64) -> f64 {
    number as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a range of 10,000 offsets that has kept one in `every`, in records of `size` bytes.
    fn range(every: u64, size: u64) -> CleanedRange {
        let sample = BatchSample { bytes: 10 * size, records: 10, offsets: 10 * every };
        CleanedRange { offsets: 10_000, bytes: 10_000 / every * size, sample }
    }

    const EMPTY: CleanedRange =
        CleanedRange { offsets: 10_000, bytes: 0, sample: BatchSample { bytes: 0, records: 0, offsets: 0 } };

    /// Returns the three shares in percent, for a log whose new records have 100 bytes.
    fn percents(older: CleanedRange, newer: CleanedRange, newest: CleanedRange) -> String {
        let kept = KeptShare::of(&CleanedPart { older, newer, newest, dirty: range(1, 100).sample });
        format!("{:.0} {:.0} {:.0}", kept.of_offsets.unwrap() * 100.0, kept.lasting * 100.0, kept.at_most * 100.0)
    }

    #[test]
    fn only_records_that_stay_in_both_halves_are_lasting() {
        let all = range(1, 100);
        let quarter = range(4, 100);
        let few = range(50, 100);
        assert_eq!(percents(all, all, all), "100 100 100", "new keys");
        assert_eq!(percents(quarter, quarter, quarter), "25 25 25", "some new keys");
        assert_eq!(percents(EMPTY, few, quarter), "1 0 0", "a small key set");
        assert_eq!(percents(all, few, few), "51 2 2", "an initial load, then updates");
        assert_eq!(percents(EMPTY, few, all), "1 0 100", "a large key set, or keys that are new since a short time");
    }

    #[test]
    fn records_of_different_sizes_do_not_hide_that_all_were_kept() {
        let uneven = CleanedRange { bytes: 700_000, ..range(1, 100) };
        assert_eq!(percents(uneven, uneven, uneven), "100 100 100");
    }

    #[test]
    fn tombstones_count_by_their_size() {
        let tombstones = range(2, 10);
        assert_eq!(percents(tombstones, tombstones, tombstones), "50 5 5");
    }

    #[test]
    fn a_segment_is_cleaned_if_a_valid_checkpoint_is_at_or_after_its_end() {
        let count = |first_dirty| cleaned_segments([0, 10, 20].map(Offset).into_iter(), Offset(first_dirty));
        assert_eq!([0, 9, 10, 15, 20, 21].map(count), [0, 0, 1, 1, 2, 0]);
    }
}
