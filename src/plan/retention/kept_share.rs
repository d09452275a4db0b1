//! Estimates which share of a compacted log's records the log cleaner keeps.
//!
//! The cleaner never changes an offset. So the offsets that the cleaned segments span are the records that were
//! written, and their size, divided by the size of a sampled record, gives the records that are left.
//!
//! That estimate is the cleaner's *history*. It cannot show whether producers overwrite their keys before the cleaner's
//! first run, or just after an initial load, when every record was kept. A sample of the keys then corrects it. If most
//! of the log is not compacted yet, the keys that the sample meets once and twice show how many keys there are.
//! Otherwise, new records that have the keys of the oldest cleaned records show that the set of keys is fixed.

use std::collections::{BTreeSet, HashMap, HashSet};

use crate::plan::volumes::{float, whole};
use crate::terms::Offset;

/// Records differ in size, so an estimate from a few of them can be wrong by this factor.
const SIZE_TOLERANCE: f64 = 2.0;
/// The cleaner has kept "most" records from this share on.
const MAJORITY: f64 = 0.5;

/// The keys of one batch are often related, so a result needs matches in this many reads at random places.
const MIN_PLACES: f64 = 8.0;
/// From this share of overwrites on, the rest is within the error of a sample.
const NEARLY_ALL: f64 = 0.85;
/// The cleaner's history says little if the uncleaned part is over this many times as large as the cleaned part.
const UNPROVED_FACTOR: u64 = 2;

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
    /// Returns the share of its offsets that still have a record. If the sample lacks no offset, a share within
    /// `SIZE_TOLERANCE` of 1 counts as 1, because the difference may come from uneven record sizes.
    fn kept_record_share(self) -> f64 {
        if self.sample.records == 0 {
            return 0.0;
        }
        let share = float(self.bytes) / self.sample.record_bytes() / float(self.offsets.max(1));
        let has_no_gap = self.sample.records >= self.sample.offsets;
        if has_no_gap && share * SIZE_TOLERANCE > 1.0 { 1.0 } else { share.min(1.0) }
    }

    /// Returns the share of the written bytes that is left. It is lower if only small records are, such as tombstones.
    fn kept_byte_share(self, dirty: BatchSample) -> f64 {
        let records = self.kept_record_share();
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
    pub(crate) offset_share: Option<f64>,
    /// The share of the written bytes that stays for good, because their keys are new.
    pub(crate) lasting: f64,
    /// The share that may stay. It is higher if the newest cleaned segment is mostly intact: its keys are either new,
    /// or part of a large key set and not overwritten yet.
    pub(crate) at_most: f64,
    /// The bytes that the next run adds to the cleaned part besides that share, because it has not seen all keys yet.
    pub(crate) key_set_bytes: u64,
    /// Whether a sample of the keys shows this, and not only the cleaner's history.
    pub(crate) is_confirmed: bool,
}

// No share is NaN.
impl Eq for KeptShare {}

impl KeptShare {
    pub(crate) fn from_history(part: &CleanedPart) -> Self {
        let CleanedPart { older, newer, newest, dirty } = *part;
        let records =
            older.kept_record_share() * float(older.offsets) + newer.kept_record_share() * float(newer.offsets);
        // A fixed key set leaves its records in the newer half, and an initial load leaves them in the older one. Only
        // keys that keep arriving leave them in both.
        let lasting = older.kept_byte_share(dirty).min(newer.kept_byte_share(dirty));
        let recent = newest.kept_byte_share(dirty);
        Self {
            offset_share: Some(records / float(older.offsets.saturating_add(newer.offsets).max(1))),
            at_most: if recent > MAJORITY && lasting <= MAJORITY { recent } else { lasting },
            ..Self::of_share(lasting)
        }
    }

    /// Returns the history of a cleaner that has always kept this `share`.
    pub(crate) fn of_share(share: f64) -> Self {
        Self { offset_share: Some(share), lasting: share, at_most: share, key_set_bytes: 0, is_confirmed: false }
    }

    /// Checks whether most records have new keys, so that compaction cannot shrink the log much.
    pub(crate) fn has_mostly_new_keys(self) -> bool {
        self.lasting > MAJORITY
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

#[derive(Debug, Clone, Copy)]
pub(crate) struct SampledRecord {
    pub(crate) key_hash: u64,
    /// Its share of the size of its batch.
    pub(crate) bytes: f64,
    /// The number of the read that found it. Each read takes consecutive batches at a random place.
    pub(crate) place: u64,
}

/// What the keys show about the part of a log that is not compacted yet.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct KeySample {
    cleaned_bytes: u64,
    uncleaned_bytes: u64,
    /// The size that the uncleaned part would have with one record for each key.
    live_bytes: f64,
    /// The share of the uncleaned bytes whose keys are not expected to be written again.
    unique_share: f64,
    /// The share of the uncleaned bytes that overwrites cleaned records. It is 0 if the two samples share too few keys.
    overwrite_share: f64,
    /// Whether the samples are large enough that overwrites would show as shared keys.
    is_conclusive: bool,
}

impl KeySample {
    /// Evaluates two samples: `oldest` from the older half of the `cleaned_bytes`, and `uncleaned` from the
    /// `uncleaned_bytes` after those. Returns `None` if `uncleaned` is empty.
    pub(crate) fn from_records(
        oldest: &[SampledRecord],
        cleaned_bytes: u64,
        uncleaned: &[SampledRecord],
        uncleaned_bytes: u64,
    ) -> Option<Self> {
        let sampled_bytes = total_bytes(uncleaned);
        if sampled_bytes == 0.0 {
            return None;
        }
        let coverage = (sampled_bytes / float(uncleaned_bytes)).min(1.0);
        // These are the bytes of all sampled keys, and of those that were met at one place and at two.
        let mut distinct = 0.0;
        let mut once = 0.0;
        let mut twice = 0.0;
        for key in sightings(uncleaned) {
            distinct += key.last.bytes;
            match key.places {
                1 => once += key.last.bytes,
                2 => twice += key.last.bytes,
                _ => {}
            }
        }
        // The bytes of the keys that the sample missed follow Chao and Lin (2012), for a sample without replacement.
        let unseen = once * once * (1.0 - coverage) / (2.0 * twice * (1.0 - coverage) + once * coverage).max(1.0);
        // Each key that was met twice stands for about `2 / coverage` repeated keys that were met only once. That
        // number is doubled to cover the keys that repeat only in a log of twice the size.
        let unique_share = (once - 4.0 * twice / coverage).max(0.0) / sampled_bytes;

        let old_keys: HashSet<u64> = oldest.iter().map(|record| record.key_hash).collect();
        let matches: Vec<_> = uncleaned.iter().copied().filter(|record| old_keys.contains(&record.key_hash)).collect();
        // Only overwrites of this sampled share of the cleaned part can match, so the matches are scaled up by it.
        let old_coverage = total_bytes(oldest) / float(cleaned_bytes.max(1));
        let matching_share = total_bytes(&matches) / sampled_bytes;
        let has_matches = count_places(&matches) >= MIN_PLACES;
        Some(Self {
            cleaned_bytes,
            uncleaned_bytes,
            live_bytes: distinct + unseen,
            unique_share,
            overwrite_share: if has_matches { (matching_share / old_coverage).min(1.0) } else { 0.0 },
            is_conclusive: count_places(uncleaned) * old_coverage >= MIN_PLACES,
        })
    }

    /// Returns what the cleaner will keep: the estimate from its `history`, unless the sampled keys repeat more often
    /// than that suggests.
    pub(crate) fn correct(self, history: Option<KeptShare>) -> Option<KeptShare> {
        let uncleaned = float(self.uncleaned_bytes);
        let is_history_too_short = self.uncleaned_bytes > self.cleaned_bytes.saturating_mul(UNPROVED_FACTOR);
        if is_history_too_short && self.live_bytes < MAJORITY * uncleaned {
            return Some(KeptShare {
                offset_share: history.and_then(|history| history.offset_share),
                lasting: self.unique_share,
                at_most: self.unique_share,
                key_set_bytes: whole((self.live_bytes - self.unique_share * uncleaned).max(0.0)),
                is_confirmed: true,
            });
        }
        let history = history?;
        // The history predicts `1 - lasting` overwrites. It stands unless the sample shows more, and a majority.
        if self.overwrite_share <= (1.0 - history.lasting).clamp(MAJORITY, NEARLY_ALL) {
            return Some(KeptShare { is_confirmed: self.is_conclusive, ..history });
        }
        let rest = 1.0 - self.overwrite_share;
        Some(KeptShare {
            lasting: 0.0,
            at_most: if self.overwrite_share > NEARLY_ALL { 0.0 } else { rest },
            key_set_bytes: whole(rest * uncleaned),
            is_confirmed: true,
            ..history
        })
    }
}

/// How often a sample has met one key.
struct Sightings {
    last: SampledRecord,
    /// Repeats within one place count once, because they say nothing about the rest of the log.
    places: u64,
}

fn sightings(records: &[SampledRecord]) -> impl Iterator<Item = Sightings> {
    let mut keys: HashMap<u64, Sightings> = HashMap::new();
    for &record in records {
        let key = keys.entry(record.key_hash).or_insert(Sightings { last: record, places: 1 });
        key.places += u64::from(key.last.place != record.place);
        key.last = record;
    }
    keys.into_values()
}

fn total_bytes(records: &[SampledRecord]) -> f64 {
    records.iter().map(|record| record.bytes).sum()
}

fn count_places(records: &[SampledRecord]) -> f64 {
    float(records.iter().map(|record| record.place).collect::<BTreeSet<_>>().len() as u64)
}

#[cfg(test)]
mod tests {
    use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
    use std::ops::Range;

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
        let kept = KeptShare::from_history(&CleanedPart { older, newer, newest, dirty: range(1, 100).sample });
        format!("{:.0} {:.0} {:.0}", kept.offset_share.unwrap() * 100.0, kept.lasting * 100.0, kept.at_most * 100.0)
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

    const RECORD: u64 = 1000;
    const BATCH: u64 = 32;

    fn random(number: u64) -> u64 {
        BuildHasherDefault::<DefaultHasher>::default().hash_one(number)
    }

    /// Reads one in ten batches of the `offsets`.
    fn read(offsets: Range<u64>, key_at: &dyn Fn(u64) -> u64) -> Vec<SampledRecord> {
        let chosen = offsets.filter(|offset| random(u64::MAX - offset / BATCH).is_multiple_of(10));
        chosen
            .map(|offset| SampledRecord { key_hash: key_at(offset), bytes: float(RECORD), place: offset / BATCH })
            .collect()
    }

    /// Judges a log whose first `cleaned` records have keys of their own. The cleaner's history shows `lasting`.
    fn judge(cleaned: u64, lasting: f64, uncleaned: u64, key_at: &dyn Fn(u64) -> u64) -> Option<KeptShare> {
        let history = (cleaned > 0).then(|| KeptShare::of_share(lasting));
        let oldest = read(0..cleaned / 2, &|offset| offset);
        let newer = read(cleaned..cleaned + uncleaned, key_at);
        KeySample::from_records(&oldest, cleaned * RECORD, &newer, uncleaned * RECORD).unwrap().correct(history)
    }

    #[test]
    fn overwrites_after_an_initial_load_do_not_last() {
        let keys = 200_000;
        let in_order = judge(keys, 1.0, 80_000, &|offset| offset % keys).unwrap();
        let at_random = judge(keys, 1.0, 80_000, &|offset| random(offset) % keys).unwrap();
        for kept in [in_order, at_random] {
            assert!(kept.at_most < 0.01 && kept.is_confirmed, "{kept:?}");
        }
    }

    #[test]
    fn the_history_of_new_keys_stands() {
        let all_new = judge(200_000, 1.0, 80_000, &|offset| offset).unwrap();
        assert!(all_new.has_mostly_new_keys() && all_new.is_confirmed, "{all_new:?}");
        let hot_or_new = |offset: u64| if offset.is_multiple_of(4) { offset } else { 199_000 + offset % 1000 };
        assert!(judge(200_000, 0.25, 80_000, &hot_or_new).unwrap().lasting > 0.24);
    }

    #[test]
    fn a_few_batches_confirm_nothing() {
        let kept = judge(200_000, 1.0, 1_000, &|offset| offset).unwrap();
        assert!(kept.has_mostly_new_keys() && !kept.is_confirmed, "{kept:?}");
    }

    #[test]
    fn a_log_that_was_never_compacted_shows_the_size_of_its_key_set() {
        for keys in [1_000, 20_000, 60_000] {
            let in_order = judge(0, 0.0, 240_000, &|offset| offset % keys).unwrap();
            let at_random = judge(0, 0.0, 240_000, &|offset| random(offset) % keys).unwrap();
            for kept in [in_order, at_random] {
                assert!((keys * 700..keys * 1400).contains(&kept.key_set_bytes), "{keys}: {kept:?}");
                assert!(kept.at_most < 0.01, "{keys}: {kept:?}");
            }
        }
    }

    #[test]
    fn hot_keys_and_repeats_within_a_batch_do_not_hide_new_keys() {
        assert_eq!(judge(0, 0.0, 240_000, &|offset| offset), None);
        let hot = judge(0, 0.0, 240_000, &|offset| if offset.is_multiple_of(4) { offset } else { 1 }).unwrap();
        let repeated = judge(0, 0.0, 240_000, &|offset| offset / 4).unwrap();
        for kept in [hot, repeated] {
            assert!((0.24..0.26).contains(&kept.lasting), "{kept:?}");
        }
    }
}
