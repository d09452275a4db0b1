//! How fast a volume fills.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{Cause, ReplicaLoad, Written};
use crate::terms::{Order, Timestamp};

/// The windows over which rates are reported, in ms: 10 minutes and 24 hours.
pub(crate) const WINDOWS_MS: [i64; 2] = [600_000, 86_400_000];

/// How much of a volume was in use at a moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsedSample {
    pub at: Timestamp,
    /// The identifier of the volume.
    pub volume: String,
    pub used: u64,
}

/// A segment's `.log`, as far as growth depends on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SegmentTimes {
    pub base_offset: i64,
    pub bytes: u64,
    /// When it was last written to.
    pub written_at: Timestamp,
}

impl Written {
    /// Estimates the recently appended bytes from segments in any order.
    ///
    /// A segment is assumed to have filled evenly between the previous segment's last write and its own. The first
    /// segment starts at `created`. If that is unknown, so is the age of its records, and they are not counted.
    pub fn of(segments: &mut [SegmentTimes], created: Option<Timestamp>, now: Timestamp) -> Self {
        segments.order_by_key(|segment| segment.base_offset);
        let replica = ReplicaLoad {
            segments: segments.to_vec(),
            begun: created.filter(|at| segments.first().is_some_and(|first| *at <= first.written_at)),
            ..ReplicaLoad::new(PathBuf::new(), Cause::Unexplained)
        };
        replica.written(now)
    }
}

/// The data that a growth rate is computed from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GrowthSource {
    /// Two usage samples of the volume, which give the net change.
    Samples,
    /// The times and sizes of segments, which show writes but not deletions.
    Segments,
}

/// The growth rate of a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Growth {
    /// The rate in bytes per second. It is negative if usage is shrinking.
    pub bytes_per_s: i64,
    /// The data that the rate is computed from.
    pub source: GrowthSource,
}

/// Returns the rate over `WINDOWS_MS[window]`, from a sample of about that age or else from `written`. Returns `None`
/// if neither is available.
pub(crate) fn growth(
    samples: &[UsedSample],
    (volume, used, now): (&str, u64, Timestamp),
    written: Option<Written>,
    window: usize,
) -> Option<Growth> {
    let span = WINDOWS_MS.get(window).copied()?;
    let age = |sample: &UsedSample| now.0.saturating_sub(sample.at.0);
    let near = samples
        .iter()
        .filter(|sample| sample.volume == volume)
        .filter(|sample| (span / 2..=span.saturating_mul(2)).contains(&age(sample)))
        .min_by_key(|sample| age(sample).abs_diff(span));
    if let Some(sample) = near {
        let grown = i128::from(used) - i128::from(sample.used);
        let rate = grown * 1000 / i128::from(age(sample).max(1));
        return Some(Growth { bytes_per_s: i64::try_from(rate).unwrap_or(i64::MAX), source: GrowthSource::Samples });
    }
    let written = written?;
    let bytes = if window == 0 { written.minutes } else { written.day };
    let rate = i128::from(bytes) * 1000 / i128::from(span);
    Some(Growth { bytes_per_s: i64::try_from(rate).unwrap_or(i64::MAX), source: GrowthSource::Segments })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(volume: &str, minutes_ago: i64, used: u64) -> UsedSample {
        UsedSample { at: Timestamp(1_000_000_000 - minutes_ago * 60_000), volume: volume.to_owned(), used }
    }

    const NOW: Timestamp = Timestamp(1_000_000_000);

    #[test]
    fn the_sample_nearest_to_the_span_counts_and_only_of_its_volume() {
        let samples = [sample("a", 30, 0), sample("a", 12, 1_000_000), sample("a", 1, 9_000_000), sample("b", 10, 5)];
        let rate = |used| growth(&samples, ("a", used, NOW), None, 0);
        let of = |bytes_per_s| Some(Growth { bytes_per_s, source: GrowthSource::Samples });
        assert_eq!(rate(1_720_000), of(1000));
        assert_eq!(rate(280_000), of(-1000));
        assert_eq!(growth(&samples, ("a", 1, NOW), None, 1), None);
    }

    #[test]
    fn a_segment_counts_by_the_share_of_its_time_in_the_span() {
        let segment = |base_offset, bytes, minutes_ago: i64| SegmentTimes {
            base_offset,
            bytes,
            written_at: Timestamp(NOW.0 - minutes_ago * 60_000),
        };
        let mut segments = [segment(20, 1000, 0), segment(0, 500, 3000), segment(10, 4000, 20)];
        let created = Some(Timestamp(NOW.0 - 4000 * 60_000));
        let written = Written::of(&mut segments, created, NOW);
        // 1000 bytes in 20 minutes, and 4000 in 2980 minutes, of which 1420 are within the day.
        assert_eq!(written, Written { minutes: 500, day: 1000 + 4000 * 1420 / 2980 });
        let alone = Written::of(&mut [segment(0, 700, 5)], None, NOW);
        assert_eq!(alone, Written::default());
    }

    #[test]
    fn without_samples_the_rate_comes_from_segments() {
        let written = Written { minutes: 600_000, day: 8_640_000_000 };
        let rates = [0, 1].map(|window| {
            growth(&[sample("a", 1, 0)], ("a", 7, NOW), Some(written), window)
                .map(|growth| (growth.bytes_per_s, growth.source))
        });
        assert_eq!(rates, [Some((1000, GrowthSource::Segments)), Some((100_000, GrowthSource::Segments))]);
        assert_eq!(growth(&[], ("a", 7, NOW), None, 0), None);
    }
}
