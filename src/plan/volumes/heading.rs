//! Where a volume ends up after the steps of a route, and what shorter segments would save on it.

use super::trace::{float, whole};
use super::{Cause, Projection};

/// The values of `segment.ms` that are suggested, in seconds.
const SEGMENT_SECONDS: [u64; 3] = [86_400, 21_600, 3_600];
/// A suggested segment lasts at most one part in this many of its topic's retention.
const RETENTION_DIVISOR: u64 = 7;
/// A volume whose usage changes by less than this many percent is level.
const LEVEL_PERCENT: f64 = 1.5;

/// The usage of a volume in the coming days.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Heading {
    /// It stays at this percentage.
    Stays(u64),
    LevelsOff(u64),
    /// It still grows when it reaches `percent` after this time. Its history shows no more.
    Rises {
        percent: u64,
        seconds: u64,
    },
    Fills {
        seconds: u64,
    },
}

impl Heading {
    pub(crate) fn percent(self) -> u64 {
        match self {
            Self::Stays(percent) | Self::LevelsOff(percent) | Self::Rises { percent, .. } => percent,
            Self::Fills { .. } => 100,
        }
    }

    /// Judges the `samples` of a volume's usage at the `times`. It has `used` of `capacity` bytes now.
    pub(super) fn of(times: &[f64], samples: &[f64], used: u64, capacity: u64) -> Option<Self> {
        let percent = |bytes: f64| bytes * 100.0 / float(capacity).max(1.0);
        let highest = |samples: &[f64]| percent(samples.iter().copied().fold(0.0, f64::max));
        let end = *times.last()?;
        let (earlier, latest) = samples.split_at(times.partition_point(|time| *time < end * 0.75).min(samples.len()));
        let settled = earlier.get(times.partition_point(|time| *time < end * 0.25)..).unwrap_or_default();
        let level = highest(settled).max(highest(latest));
        if level >= 100.0 {
            let full = samples.iter().position(|bytes| percent(*bytes) >= 100.0)?;
            let before = full.saturating_sub(1);
            let from = percent(*samples.get(before)?);
            let to = percent(*samples.get(full)?);
            let start = *times.get(before)?;
            let end = *times.get(full)?;
            let share = if to > from { (100.0 - from) / (to - from) } else { 0.0 };
            return Some(Self::Fills { seconds: whole(start + (end - start) * share) });
        }
        let rounded = whole(level.round());
        Some(if highest(latest) > highest(settled) + LEVEL_PERCENT {
            Self::Rises { percent: rounded, seconds: whole(end) }
        } else if (level - percent(float(used))).abs() < LEVEL_PERCENT {
            Self::Stays(rounded)
        } else {
            Self::LevelsOff(rounded)
        })
    }
}

/// What a lower `segment.ms` saves. Kafka deletes only whole segments, so on average half of one has expired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentSaving {
    pub(crate) topic: String,
    pub(crate) segment_seconds: u64,
    pub(crate) bytes: u64,
}

impl Projection {
    /// Returns the topics whose segments span so much time that they keep expired records.
    pub(crate) fn segment_savings(&self) -> Vec<SegmentSaving> {
        let mut savings = Vec::new();
        for source in self.sources.iter().filter(|source| !source.limits.is_compacted && !source.limits.is_tiered) {
            let (Cause::Topic(topic), Some(kept_ms), None) = (&source.cause, source.limits.ms, source.limits.bytes)
            else {
                continue;
            };
            // A rate is known only for the time that the files show.
            let fits = |seconds: &u64| *seconds <= kept_ms / 1000 / RETENTION_DIVISOR && float(*seconds) < source.age();
            let Some(segment_seconds) = SEGMENT_SECONDS.into_iter().find(fits) else { continue };
            let rate = source.lasting.sustained();
            let all_segments = float(source.limits.segment_bytes) * float(source.partitions());
            let segment_now = all_segments.min(rate * float(source.limits.segment_ms) / 1000.0);
            let bytes = whole(((segment_now - rate * float(segment_seconds)) / 2.0).clamp(0.0, source.bytes()));
            if bytes > 0 {
                savings.push(SegmentSaving { topic: topic.clone(), segment_seconds, bytes });
            }
        }
        savings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heading(used: u64, samples: [f64; 5]) -> Heading {
        Heading::of(&[0.0, 250.0, 500.0, 750.0, 1000.0], &samples, used, 100).unwrap()
    }

    #[test]
    fn only_a_volume_that_has_stopped_growing_is_called_level() {
        assert_eq!(heading(61, [61.0; 5]), Heading::Stays(61));
        assert_eq!(heading(95, [95.0, 78.0, 77.0, 78.0, 76.0]), Heading::LevelsOff(78));
        assert_eq!(heading(50, [50.0, 55.0, 60.0, 65.0, 70.0]), Heading::Rises { percent: 70, seconds: 1000 });
        assert_eq!(heading(90, [90.0, 95.0, 100.0, 105.0, 110.0]), Heading::Fills { seconds: 500 });
        assert_eq!(heading(90, [90.0, 115.0, 140.0, 165.0, 190.0]), Heading::Fills { seconds: 100 });
    }
}
