//! Estimates from a sample of a compacted log's keys whether its producers overwrite them.
//!
//! The cleaner's history cannot show that before its first run, or just after an initial load, when it has kept every
//! record. Two tests correct it:
//!
//! - If most of the log is not compacted yet, the keys that the sample meets once and twice show how many there are.
//! - Otherwise, the new records of a fixed key set have the keys of the oldest records that the cleaner has kept.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::kept_share::{KeptShare, MOST};
use crate::plan::volumes::{float, whole};

/// The keys of one batch are often related, so a result needs matches at this many places.
const MIN_PLACES: f64 = 8.0;
/// From this share of overwrites on, the rest is within the error of a sample.
const NEARLY_ALL: f64 = 0.85;
/// The cleaner's history says little about a part that is this many times as large as the cleaned one.
const UNPROVED_FACTOR: u64 = 2;

/// A record that was read.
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
    /// The size of that part with one record for each key.
    live_bytes: f64,
    /// The share of it whose keys are not expected to be written again.
    unique: f64,
    /// The share of it that overwrites cleaned records. It is 0 without enough matches.
    overwrites: f64,
    /// Whether the sample was large enough to find those matches.
    is_conclusive: bool,
}

impl KeySample {
    /// `oldest` is from the older half of the `cleaned_bytes`, and `uncleaned` from the `uncleaned_bytes` after those.
    pub(crate) fn of(
        oldest: &[SampledRecord],
        cleaned_bytes: u64,
        uncleaned: &[SampledRecord],
        uncleaned_bytes: u64,
    ) -> Option<Self> {
        let sampled = bytes_of(uncleaned);
        if sampled == 0.0 {
            return None;
        }
        let coverage = (sampled / float(uncleaned_bytes)).min(1.0);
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
        // This is the estimator of Chao and Lin (2012) for a sample without replacement.
        let unseen = once * once * (1.0 - coverage) / (2.0 * twice * (1.0 - coverage) + once * coverage).max(1.0);
        // A key that was seen twice stands for others that were seen once, but are repeated in a log of twice the size.
        let unique = (once - 4.0 * twice / coverage).max(0.0) / sampled;

        let old_keys: HashSet<u64> = oldest.iter().map(|record| record.key_hash).collect();
        let matches: Vec<_> = uncleaned.iter().copied().filter(|record| old_keys.contains(&record.key_hash)).collect();
        let old_coverage = bytes_of(oldest) / float(cleaned_bytes.max(1));
        let has_matches = places_of(&matches) >= MIN_PLACES;
        Some(Self {
            cleaned_bytes,
            uncleaned_bytes,
            live_bytes: distinct + unseen,
            unique,
            overwrites: if has_matches { (bytes_of(&matches) / sampled / old_coverage).min(1.0) } else { 0.0 },
            is_conclusive: places_of(uncleaned) * old_coverage >= MIN_PLACES,
        })
    }

    /// Returns what the cleaner will keep. Its `history` stands unless the keys contradict it.
    pub(crate) fn correct(self, history: Option<KeptShare>) -> Option<KeptShare> {
        let uncleaned = float(self.uncleaned_bytes);
        let is_unproved = self.uncleaned_bytes > self.cleaned_bytes.saturating_mul(UNPROVED_FACTOR);
        if is_unproved && self.live_bytes < MOST * uncleaned {
            return Some(KeptShare {
                of_offsets: history.and_then(|history| history.of_offsets),
                lasting: self.unique,
                at_most: self.unique,
                key_set_bytes: whole((self.live_bytes - self.unique * uncleaned).max(0.0)),
                is_confirmed: true,
            });
        }
        let history = history?;
        if self.overwrites <= (1.0 - history.lasting).clamp(MOST, NEARLY_ALL) {
            return Some(KeptShare { is_confirmed: self.is_conclusive, ..history });
        }
        let rest = 1.0 - self.overwrites;
        Some(KeptShare {
            lasting: 0.0,
            at_most: if self.overwrites > NEARLY_ALL { 0.0 } else { rest },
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

fn bytes_of(records: &[SampledRecord]) -> f64 {
    records.iter().map(|record| record.bytes).sum()
}

fn places_of(records: &[SampledRecord]) -> f64 {
    float(records.iter().map(|record| record.place).collect::<BTreeSet<_>>().len() as u64)
}

#[cfg(test)]
mod tests {
    use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
    use std::ops::Range;

    use super::*;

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
        KeySample::of(&oldest, cleaned * RECORD, &newer, uncleaned * RECORD).unwrap().correct(history)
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
