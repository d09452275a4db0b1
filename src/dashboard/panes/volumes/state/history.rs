//! The usage of a volume over time: measured where there are samples, and estimated before them if the segments show
//! what was deleted.

use std::collections::BTreeMap;

use crate::plan::volumes::{Past, UsedSample, WINDOWS_MS};
use crate::terms::{Order, Timestamp};

/// The number of points of a history.
const POINTS: i64 = 120;
/// The shortest and the usual time span of a history.
const MIN_SPAN_MS: i64 = WINDOWS_MS[0];
const DAY_MS: i64 = WINDOWS_MS[1];
/// Samples are kept at least this far apart, except for the newest one.
const SAMPLE_GAP_MS: i64 = 30_000;
/// The usage between two samples counts as measured if they are at most 1/N of the history apart, or ten minutes.
const MAX_GAP_DIVISOR: i64 = 12;

/// The used bytes of each volume over time, oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Samples {
    by_volume: BTreeMap<String, Vec<(Timestamp, u64)>>,
}

impl Samples {
    /// Adds samples in any order. Samples that are older than two days are dropped.
    pub(crate) fn extend(&mut self, samples: impl IntoIterator<Item = UsedSample>) {
        for sample in samples {
            let points = self.by_volume.entry(sample.volume).or_default();
            points.push((sample.at, sample.used));
        }
        for points in self.by_volume.values_mut() {
            points.order_by_key(|point| point.0);
            let Some(newest) = points.pop() else { continue };
            let oldest = newest.0.0.saturating_sub(2 * DAY_MS);
            points.retain(|point| (oldest..newest.0.0).contains(&point.0.0));
            points.dedup_by(|later, kept| later.0.0.saturating_sub(kept.0.0) < SAMPLE_GAP_MS);
            points.push(newest);
        }
    }

    /// Returns all samples in the form that growth rates are computed from.
    pub(crate) fn to_vec(&self) -> Vec<UsedSample> {
        let of_volume = |(volume, points): (&String, &Vec<(Timestamp, u64)>)| {
            let sample = |&(at, used): &(Timestamp, u64)| UsedSample { at, volume: volume.clone(), used };
            points.iter().map(sample).collect::<Vec<_>>()
        };
        self.by_volume.iter().flat_map(of_volume).collect()
    }

    pub(super) fn of(&self, volume: &str) -> &[(Timestamp, u64)] {
        self.by_volume.get(volume).map_or(&[], Vec::as_slice)
    }
}

/// Returns `part / whole` of `bytes`, from none to all of them.
fn share(bytes: u64, part: i64, whole: i64) -> u64 {
    let whole = whole.max(1);
    let part = u128::from(part.clamp(0, whole).unsigned_abs());
    let scaled = u128::from(bytes) * part / u128::from(whole.unsigned_abs());
    u64::try_from(scaled).unwrap_or(bytes)
}

/// What a history counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Measure {
    /// The used bytes of the volume.
    Volume,
    /// Kafka's bytes alone, where they are too few to show in the volume's usage.
    Kafka,
}

/// Bytes over time, at even intervals that end now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct History {
    pub(crate) measure: Measure,
    pub(crate) span_seconds: u64,
    /// The values, oldest first. The last one is the current value.
    pub(crate) points: Vec<Point>,
}

/// One value of a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Point {
    pub(crate) bytes: u64,
    /// Whether samples show it. Otherwise it comes from the segments, or is between two distant samples.
    pub(crate) is_measured: bool,
}

/// The inputs of a history.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sources<'a> {
    pub(super) past: Option<&'a Past>,
    /// Earlier values, oldest first.
    pub(super) samples: &'a [(Timestamp, u64)],
    pub(super) now: Timestamp,
    pub(super) current: u64,
}

impl History {
    /// Returns `None` if there is no earlier sample, and the segments do not show the growth.
    pub(super) fn of(measure: Measure, sources: Sources<'_>) -> Option<Self> {
        let now = sources.now.0;
        let earlier = sources.samples.iter().filter(|sample| sample.0.0 < now);
        let mut known: Vec<(i64, u64)> = earlier.map(|&(at, used)| (at.0, used)).collect();
        let sampled = known.first().map(|sample| now.saturating_sub(sample.0).min(DAY_MS));
        let known_since = sources.past.and_then(Past::known_since);
        let span = sampled.max(known_since.map(|since| now.saturating_sub(since.0).max(MIN_SPAN_MS)))?;
        known.push((now, sources.current));
        let &(first_time, first_value) = known.first()?;
        let grown_since = |time| sources.past.map_or(0, |past| past.grown_since(Timestamp(time)));
        let point = |index: i64| {
            let time = now.saturating_sub(span.saturating_mul(POINTS - index) / POINTS);
            if time >= first_time {
                return interpolate(&known, time, MIN_SPAN_MS.max(span / MAX_GAP_DIVISOR));
            }
            let grown = grown_since(time).saturating_sub(grown_since(first_time));
            Point { bytes: first_value.saturating_sub(grown), is_measured: false }
        };
        Some(Self { measure, span_seconds: span.unsigned_abs() / 1000, points: (0..=POINTS).map(point).collect() })
    }

    /// Counts the points that are not measured.
    pub(crate) fn estimated(&self) -> usize {
        self.points.iter().filter(|point| !point.is_measured).count()
    }

    /// Returns the smallest and the largest value.
    pub(crate) fn range(&self) -> (u64, u64) {
        let values = self.points.iter().map(|point| point.bytes);
        (values.clone().min().unwrap_or(0), values.max().unwrap_or(0))
    }

    /// Returns the current value less the oldest one.
    pub(crate) fn change(&self) -> i64 {
        let value = |point: Option<&Point>| point.map_or(0, |point| point.bytes);
        let change = value(self.points.last()).checked_signed_diff(value(self.points.first()));
        change.unwrap_or(0)
    }

    /// Returns `count` values at even intervals, each as its height above the smallest value.
    pub(crate) fn heights(&self, count: u16) -> Vec<u64> {
        let count = usize::from(count);
        let lowest = self.range().0;
        let last = self.points.len().saturating_sub(1);
        let point = |column: usize| self.points.get((column + 1) * last / count);
        let values = (0..count).filter_map(point);
        values.map(|value| value.bytes - lowest).collect()
    }
}

/// Returns the point at `time` on the line through the samples. It is measured unless they are over `max_gap` ms apart.
fn interpolate(samples: &[(i64, u64)], time: i64, max_gap: i64) -> Point {
    let (before, after) = samples.split_at(samples.partition_point(|sample| sample.0 <= time));
    match (before.last(), after.first()) {
        (Some(&(start, from)), Some(&(end, to))) => {
            let elapsed = time.saturating_sub(start);
            let length = end.saturating_sub(start);
            let moved = share(from.abs_diff(to), elapsed, length);
            let bytes = if to > from { from + moved } else { from - moved };
            Point { bytes, is_measured: elapsed == 0 || length <= max_gap }
        }
        (Some(only), None) | (None, Some(only)) => Point { bytes: only.1, is_measured: true },
        (None, None) => Point { bytes: 0, is_measured: false },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::volumes::{Cause, ReplicaLoad, SegmentTimes, SizeLimits, SpaceFacts, VolumeLoad};

    const HOUR: i64 = 3_600_000;
    const NOW: Timestamp = Timestamp(1000 * HOUR);

    fn hours_ago(hours: i64) -> Timestamp {
        Timestamp(NOW.0 - hours * HOUR)
    }

    /// Returns the past of a partition that gets 100 bytes an hour, and has the `hours` that its retention keeps.
    fn past(hours: i64, first_offset: i64) -> Past {
        let segment = |hour| SegmentTimes {
            base_offset: first_offset + hour,
            bytes: 100,
            written_at: hours_ago(hours - 1 - hour),
        };
        let replica = ReplicaLoad {
            segments: (0..hours).map(segment).collect(),
            begun: Some(hours_ago(hours)),
            limits: Some(SizeLimits { ms: Some((hours * HOUR).unsigned_abs()), deletes: true, ..SizeLimits::NONE }),
            ..ReplicaLoad::new("/d1/a-0".into(), Cause::Topic("a".to_owned()))
        };
        let space = SpaceFacts { total: 90_000, free: 80_000, free_root: 80_000, inodes: None, free_inodes: None };
        Past::of(&VolumeLoad { replicas: Some(vec![replica]), ..VolumeLoad::new(vec!["/d1".into()], space, NOW) })
    }

    fn history(past: &Past, samples: &[(Timestamp, u64)]) -> Option<History> {
        History::of(Measure::Volume, Sources { past: Some(past), samples, now: NOW, current: 10_000 })
    }

    #[test]
    fn without_samples_the_segments_give_an_estimate() {
        let history = history(&past(72, 0), &[]).unwrap();
        assert_eq!((history.span_seconds, history.estimated()), (86_400, 120));
        let points = [0, 30, 60, 120].map(|index| history.points[index].bytes);
        assert_eq!(points, [7600, 8200, 8800, 10_000]);
    }

    #[test]
    fn a_volume_whose_retention_keeps_up_is_level() {
        assert_eq!(history(&past(72, 500), &[]).unwrap().range(), (10_000, 10_000));
    }

    #[test]
    fn samples_replace_the_estimate_from_the_first_one_on() {
        let samples = [(hours_ago(12), 20_000), (hours_ago(1), 9_000)];
        let history = history(&past(72, 0), &samples).unwrap();
        let points = [0, 60, 90, 118].map(|index| (history.points[index].bytes, history.points[index].is_measured));
        assert_eq!(points, [(18_800, false), (20_000, true), (14_000, false), (9_600, true)]);
    }

    #[test]
    fn with_unknown_deletions_the_history_begins_at_the_first_sample() {
        assert_eq!(history(&past(6, 500), &[]), None);
        let history = history(&past(6, 500), &[(Timestamp(NOW.0 - 60_000), 9_000)]).unwrap();
        assert_eq!((history.span_seconds, history.estimated(), history.change()), (60, 0, 1000));
    }

    #[test]
    fn samples_are_thinned_and_the_newest_stays() {
        let mut samples = Samples::default();
        for second in (0..=70).step_by(5) {
            samples.extend([UsedSample { at: Timestamp(second * 1000), volume: "v".to_owned(), used: 1 }]);
        }
        let times: Vec<i64> = samples.of("v").iter().map(|sample| sample.0.0 / 1000).collect();
        assert_eq!(times, [0, 30, 60, 70]);
    }
}
