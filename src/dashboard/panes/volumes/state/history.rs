//! The usage of a volume over time: measured where there are samples, and estimated from segment timestamps before them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::plan::retention::LogFacts;
use crate::plan::volumes::{UsedSample, WINDOWS_MS};
use crate::terms::{Order, Timestamp};

/// The number of points of a history, and of buckets of the write history.
const POINTS: i64 = 120;
/// The shortest and the usual time span of a history.
const MIN_SPAN_MS: i64 = WINDOWS_MS[0];
const DAY_MS: i64 = WINDOWS_MS[1];
/// Samples are kept at least this far apart, except for the newest one.
const SAMPLE_GAP_MS: i64 = 30_000;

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

/// When the segments that are on disk were written. Deleted segments leave no trace, so this shows only growth.
#[derive(Debug, Clone)]
pub(super) struct Writes {
    from: i64,
    step: i64,
    /// For each log dir, the bytes that were written in each step.
    by_dir: BTreeMap<PathBuf, Vec<u64>>,
}

/// The period in which a segment was filled.
#[derive(Debug, Clone, Copy)]
struct Fill {
    start: i64,
    end: i64,
    bytes: u64,
}

impl Writes {
    /// Covers the last day, or all segments if none was written in that time. Returns `None` without segments.
    pub(super) fn of<'a>(logs: impl Iterator<Item = &'a LogFacts> + Clone, now: Timestamp) -> Option<Self> {
        let all = || logs.clone().flat_map(|log| fills(log, now));
        let age = |time: i64| now.0.saturating_sub(time);
        let oldest = age(all().map(|fill| fill.start).min()?);
        let is_recent = all().any(|fill| age(fill.end) < DAY_MS);
        let span = if is_recent { oldest.min(DAY_MS) } else { oldest };
        let step = span.max(MIN_SPAN_MS).saturating_add(POINTS - 1) / POINTS;
        let mut writes =
            Self { from: now.0.saturating_sub(step.saturating_mul(POINTS)), step, by_dir: BTreeMap::new() };
        for log in logs {
            let mut buckets = writes.by_dir.remove(&log.log_dir).unwrap_or_default();
            buckets.resize(usize::try_from(POINTS).unwrap_or(0), 0);
            fills(log, now).for_each(|fill| writes.spread(fill, &mut buckets));
            writes.by_dir.insert(log.log_dir.clone(), buckets);
        }
        Some(writes)
    }

    /// Adds the bytes of a segment evenly to the steps that it spans.
    fn spread(&self, fill: Fill, buckets: &mut [u64]) {
        let first = (fill.start.saturating_sub(self.from) / self.step).clamp(0, POINTS - 1);
        let skipped = usize::try_from(first).unwrap_or(0);
        for (index, bucket) in (first..).zip(buckets.iter_mut().skip(skipped)) {
            let start = self.from.saturating_add(index.saturating_mul(self.step));
            if start >= fill.end {
                break;
            }
            let written_by = |time: i64| {
                let length = fill.end.saturating_sub(fill.start);
                share(fill.bytes, time.saturating_sub(fill.start), length)
            };
            let bytes = written_by(start.saturating_add(self.step)) - written_by(start);
            *bucket = bucket.saturating_add(bytes);
        }
    }

    /// Returns the bytes that were written to `dirs` after `time`.
    fn after(&self, dirs: &[&Path], time: i64) -> u64 {
        let of_bucket = |(index, &bytes): (i64, &u64)| {
            let end = self.from.saturating_add((index + 1).saturating_mul(self.step));
            share(bytes, end.saturating_sub(time), self.step)
        };
        let dirs = dirs.iter().filter_map(|dir| self.by_dir.get(*dir));
        dirs.flat_map(|buckets| (0..).zip(buckets).map(of_bucket)).fold(0, u64::saturating_add)
    }
}

/// Assumes that a segment was filled evenly since the newest record of the segment before it. The first segment is
/// assumed to have taken as long as the second.
fn fills(log: &LogFacts, now: Timestamp) -> impl Iterator<Item = Fill> {
    let segments = log.segments.iter();
    let dated = segments.filter(|it| it.bytes > 0 && it.largest_timestamp.0 > 0);
    let mut times = dated.clone().map(|it| it.largest_timestamp.0.min(now.0));
    let mut previous = match (times.next(), times.next()) {
        (Some(first), Some(second)) => first.saturating_sub(second.saturating_sub(first)),
        _ => i64::MAX,
    };
    dated.map(move |segment| {
        let end = segment.largest_timestamp.0.min(now.0);
        Fill {
            start: std::mem::replace(&mut previous, end).min(end.saturating_sub(1)),
            end,
            bytes: segment.bytes.min(segment.allocated),
        }
    })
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
    pub(crate) points: Vec<u64>,
    /// How many of the first points are estimated from segment timestamps.
    pub(crate) estimated: usize,
}

/// The inputs of a history.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sources<'a> {
    pub(super) dirs: &'a [&'a Path],
    pub(super) writes: Option<&'a Writes>,
    /// Earlier values, oldest first.
    pub(super) samples: &'a [(Timestamp, u64)],
    pub(super) now: Timestamp,
    pub(super) current: u64,
}

impl History {
    /// Returns `None` if there is neither an earlier sample nor a segment.
    pub(super) fn of(measure: Measure, sources: Sources<'_>) -> Option<Self> {
        let now = sources.now.0;
        let earlier = sources.samples.iter().filter(|sample| sample.0.0 < now);
        let mut known: Vec<(i64, u64)> = earlier.map(|&(at, used)| (at.0, used)).collect();
        let sampled = known.first().map(|it| now.saturating_sub(it.0).min(DAY_MS));
        let written = sources.writes.map(|it| it.step.saturating_mul(POINTS));
        let span = sampled.max(written)?;
        known.push((now, sources.current));
        let &(first_time, first_value) = known.first()?;
        let written_after = |time| sources.writes.map_or(0, |it| it.after(sources.dirs, time));
        let since_first = written_after(first_time);
        let time_of = |index: i64| now.saturating_sub(span.saturating_mul(POINTS - index) / POINTS);
        let value = |time: i64| {
            if time < first_time {
                first_value.saturating_sub(written_after(time).saturating_sub(since_first))
            } else {
                interpolate(&known, time)
            }
        };
        let times = (0..=POINTS).map(time_of);
        Some(Self {
            measure,
            span_seconds: span.unsigned_abs() / 1000,
            estimated: times.clone().filter(|time| *time < first_time).count(),
            points: times.map(value).collect(),
        })
    }

    /// Returns the smallest and the largest value.
    pub(crate) fn range(&self) -> (u64, u64) {
        let values = self.points.iter().copied();
        (values.clone().min().unwrap_or(0), values.max().unwrap_or(0))
    }

    /// Returns the current value less the oldest one.
    pub(crate) fn change(&self) -> i64 {
        let value = |point: Option<&u64>| point.copied().unwrap_or(0);
        let change = value(self.points.last()).checked_signed_diff(value(self.points.first()));
        change.unwrap_or(0)
    }

    /// Returns `count` values at even intervals, each as its height above the smallest value.
    pub(crate) fn heights(&self, count: u16) -> Vec<u64> {
        let (count, lowest) = (usize::from(count), self.range().0);
        let last = self.points.len().saturating_sub(1);
        let point = |column: usize| self.points.get((column + 1) * last / count);
        let values = (0..count).filter_map(point);
        values.map(|value| value - lowest).collect()
    }
}

/// Returns the value at `time` on the line through the samples.
fn interpolate(samples: &[(i64, u64)], time: i64) -> u64 {
    let (before, after) = samples.split_at(samples.partition_point(|it| it.0 <= time));
    match (before.last(), after.first()) {
        (Some(&(start, from)), Some(&(end, to))) => {
            let (elapsed, length) = (time.saturating_sub(start), end.saturating_sub(start));
            let moved = share(from.abs_diff(to), elapsed, length);
            if to > from { from + moved } else { from - moved }
        }
        (Some(only), None) | (None, Some(only)) => only.1,
        (None, None) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::retention::{HighWatermark, LogRole, SegmentFacts, TimeSource};
    use crate::terms::{Offset, TopicPartition};

    const HOUR: i64 = 3_600_000;
    const NOW: Timestamp = Timestamp(1000 * HOUR);

    /// Returns a partition with a segment of 1,200 bytes that ends at each of these hours before now.
    fn log(hours_ago: &[i64]) -> LogFacts {
        let segment = |&hours: &i64| SegmentFacts {
            base_offset: Offset(0),
            bytes: 1200,
            allocated: 4096,
            freed: 4096,
            largest_timestamp: Timestamp(NOW.0 - hours * HOUR),
            time_source: TimeSource::TimeIndex,
        };
        LogFacts {
            log_dir: "/d1".into(),
            dir_name: "a-0".to_owned(),
            topic_partition: TopicPartition::new("a", 0),
            role: LogRole::Current,
            segments: hours_ago.iter().map(segment).collect(),
            log_start_offset: Offset(0),
            log_end_offset: None,
            high_watermark: HighWatermark::Unknown,
            active_since: None,
            cleaner_offset: None,
            cleaner_written_at: None,
            open_transaction: None,
            recovered_from: None,
            leftovers: vec![],
            findings: vec![],
        }
    }

    fn history(log: &LogFacts, samples: &[(Timestamp, u64)]) -> Option<History> {
        let writes = Writes::of(std::iter::once(log), NOW);
        let sources =
            Sources { dirs: &[Path::new("/d1")], writes: writes.as_ref(), samples, now: NOW, current: 10_000 };
        History::of(Measure::Volume, sources)
    }

    #[test]
    fn without_samples_the_segments_give_an_estimate() {
        let history = history(&log(&[24, 12, 0]), &[]).unwrap();
        assert_eq!((history.span_seconds, history.estimated), (86_400, 120));
        let points = [0, 30, 60, 120].map(|index| history.points[index]);
        assert_eq!(points, [7600, 8200, 8800, 10_000]);
    }

    #[test]
    fn samples_replace_the_estimate_from_the_first_one_on() {
        let sample = (Timestamp(NOW.0 - 12 * HOUR), 20_000);
        let history = history(&log(&[24, 12, 0]), &[sample]).unwrap();
        assert_eq!(history.estimated, 60);
        let points = [0, 60, 90, 120].map(|index| history.points[index]);
        assert_eq!(points, [18_800, 20_000, 15_000, 10_000]);
    }

    #[test]
    fn old_segments_extend_the_span_and_nothing_gives_no_history() {
        let old = history(&log(&[96, 72]), &[]).unwrap();
        assert_eq!((old.span_seconds, old.change()), (120 * 3600, 2400));
        assert_eq!(history(&log(&[]), &[]), None);
    }

    #[test]
    fn samples_are_thinned_and_the_newest_stays() {
        let mut samples = Samples::default();
        for second in (0..=70).step_by(5) {
            samples.extend([UsedSample { at: Timestamp(second * 1000), volume: "v".to_owned(), used: 1 }]);
        }
        let times: Vec<i64> = samples.of("v").iter().map(|it| it.0.0 / 1000).collect();
        assert_eq!(times, [0, 30, 60, 70]);
    }
}
