//! Finds the `segment.bytes` with which retention and compaction can act before a volume is full.

use std::collections::BTreeMap;

use super::{LogRole, RetainedLog};

/// The active segments of one topic should take at most one part in this many of a volume.
const ACTIVE_DIVISOR: u64 = 10;
/// Kafka 4 accepts no smaller `segment.bytes`.
const MIN_SEGMENT_BYTES: u64 = 1 << 20;

/// A topic whose active segments take too much of a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OversizedSegments<'a> {
    pub(crate) topic: &'a str,
    pub(crate) active_bytes: u64,
    /// The value of `segment.bytes` that fits.
    pub(crate) segment_bytes: u64,
}

/// Returns the `segment.bytes` for a topic with `partitions` on a volume, or `None` if `current` is small enough.
///
/// `least` is the lowest value that is valid for the topic, such as [`LogConfig::min_segment_bytes`].
///
/// [`LogConfig::min_segment_bytes`]: crate::cluster::LogConfig::min_segment_bytes
pub(crate) fn fitting_segment_bytes(volume_bytes: u64, partitions: u64, current: u64, least: u64) -> Option<u64> {
    let share = (volume_bytes / ACTIVE_DIVISOR).checked_div(partitions)?;
    Some(valid_size(share, least)?).filter(|bytes| *bytes < current)
}

/// Returns a `segment.bytes` that keeps about a quarter of `active_bytes` in the active segment, or `None` if it is small.
pub(crate) fn smaller_segment_bytes(active_bytes: u64, least: u64) -> Option<u64> {
    valid_size(active_bytes / 4, least).filter(|bytes| *bytes <= active_bytes / 2)
}

/// Rounds `wanted` down to a power of two, but not below `least`, which is rounded up to whole MiB.
fn valid_size(wanted: u64, least: u64) -> Option<u64> {
    Some(least.checked_next_multiple_of(MIN_SEGMENT_BYTES)?.max(1 << wanted.max(MIN_SEGMENT_BYTES).ilog2()))
}

/// Returns the topics that need smaller segments, internal ones too. `logs` are the partitions of one volume.
pub(crate) fn oversized_segments<'a>(
    logs: impl Iterator<Item = &'a RetainedLog>,
    volume_bytes: u64,
) -> Vec<OversizedSegments<'a>> {
    let mut topics: BTreeMap<&str, Vec<&RetainedLog>> = BTreeMap::new();
    for log in logs.filter(|log| log.facts.role == LogRole::Current) {
        topics.entry(&log.facts.topic_partition.topic).or_default().push(log);
    }
    let oversized = topics.into_iter().filter_map(|(topic, logs)| {
        let active_bytes: u64 =
            logs.iter().filter_map(|log| log.facts.segments.last()).map(|segment| segment.allocated).sum();
        let config = &logs.first()?.config;
        let current = u64::try_from(config.segment_bytes.value).ok()?;
        let segment_bytes = fitting_segment_bytes(volume_bytes, logs.len() as u64, current, config.min_segment_bytes)?;
        (active_bytes > volume_bytes / ACTIVE_DIVISOR).then_some(OversizedSegments {
            topic,
            active_bytes,
            segment_bytes,
        })
    });
    oversized.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn no_segment_is_smaller_than_the_largest_append() {
        let fitting = |least| fitting_segment_bytes(128 * MIB, 3, 64 * MIB, least);
        assert_eq!([MIB + 12, 10 * MIB, 64 * MIB].map(fitting), [Some(4 * MIB), Some(10 * MIB), None]);
        assert_eq!(fitting_segment_bytes(16 * MIB, 3, 64 * MIB, MIB + 12), Some(2 * MIB));
        let smaller = |least| smaller_segment_bytes(32 * MIB, least);
        assert_eq!([MIB + 12, 10 * MIB, 17 * MIB].map(smaller), [Some(8 * MIB), Some(10 * MIB), None]);
    }
}
