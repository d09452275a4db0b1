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
pub(crate) fn fitting_segment_bytes(volume_bytes: u64, partitions: u64, current: u64) -> Option<u64> {
    let share = (volume_bytes / ACTIVE_DIVISOR).checked_div(partitions)?;
    Some(1 << share.max(MIN_SEGMENT_BYTES).ilog2()).filter(|it| *it < current)
}

/// Returns a `segment.bytes` that keeps about a quarter of `active_bytes` in the active segment, or `None` if it is small.
///
/// Kafka refuses a batch that is larger than a segment, so the result is at least `max_message_bytes`.
pub(crate) fn smaller_segment_bytes(active_bytes: u64, max_message_bytes: Option<u64>) -> Option<u64> {
    // The default of max.message.bytes is a few bytes above 1 MiB.
    let least = max_message_bytes.unwrap_or(0).max(2 * MIN_SEGMENT_BYTES).checked_next_power_of_two()?;
    let smaller = 1 << (active_bytes / 4).max(least).ilog2();
    (smaller <= active_bytes / 2).then_some(smaller)
}

/// Returns the topics that need smaller segments, internal ones too. `logs` are the partitions of one volume.
pub(crate) fn oversized_segments<'a>(
    logs: impl Iterator<Item = &'a RetainedLog>,
    volume_bytes: u64,
) -> Vec<OversizedSegments<'a>> {
    let mut topics: BTreeMap<&str, Vec<&RetainedLog>> = BTreeMap::new();
    for log in logs.filter(|it| it.facts.role == LogRole::Current) {
        topics.entry(&log.facts.topic_partition.topic).or_default().push(log);
    }
    let oversized = topics.into_iter().filter_map(|(topic, logs)| {
        let active_bytes: u64 = logs.iter().filter_map(|it| it.facts.segments.last()).map(|it| it.allocated).sum();
        let current = u64::try_from(logs.first()?.config.segment_bytes.value).ok()?;
        let segment_bytes = fitting_segment_bytes(volume_bytes, logs.len() as u64, current)?;
        (active_bytes > volume_bytes / ACTIVE_DIVISOR).then_some(OversizedSegments {
            topic,
            active_bytes,
            segment_bytes,
        })
    });
    oversized.collect()
}
