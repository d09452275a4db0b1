//! Computes how long a mirror can be down before retention deletes records that it has not copied.

use super::facts::{Facts, UncopiedFact};
use super::flow::Flow;
use crate::terms::{Offset, Timestamp};

/// Kafka's default of `retention.ms`: 7 days.
const DEFAULT_RETENTION_MS: i64 = 7 * 24 * 3_600_000;

/// The retention limit that deletes a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RetainedBy {
    /// Time-based retention: `retention.ms`.
    Time,
    /// Size-based retention: `retention.bytes`.
    Size,
}

impl RetainedBy {
    /// Returns the display name.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Time => "time",
            Self::Size => "size",
        }
    }
}

/// The margin until retention deletes the first uncopied record. A field is `None` if everything is copied, if its
/// limit does not apply, or if the record or the limit is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Headroom {
    /// The earliest time at which time-based retention can delete the record.
    pub by_time: Option<Timestamp>,
    /// The bytes that can still be appended before size-based retention deletes it. At 0 or less, the next pass does.
    pub bytes: Option<i64>,
    /// The time at which those bytes are reached, at the write rate since that record.
    pub by_size: Option<Timestamp>,
    /// Whether `by_time` assumes Kafka's default, because log dirs do not show the value in `server.properties`.
    pub by_default: bool,
}

impl Headroom {
    /// Returns whether the earlier limit is an assumed default.
    pub(crate) fn is_assumed(&self) -> bool {
        self.by_default && matches!(self.first(), Some((_, RetainedBy::Time)))
    }

    /// Returns the earlier of the two deletion times, with its limit.
    pub fn first(&self) -> Option<(Timestamp, RetainedBy)> {
        let time = self.by_time.map(|at| (at, RetainedBy::Time));
        let size = self.by_size.map(|at| (at, RetainedBy::Size));
        time.into_iter().chain(size).min()
    }
}

/// Returns the headroom of a partition of the source that is copied up to `copied`.
pub(super) fn headroom(facts: &Facts, flow: &Flow, topic: &str, partition: i32, copied: Option<Offset>) -> Headroom {
    let find = || {
        let source = facts.clusters.get(&flow.name.source)?;
        let first = source.uncopied.get(topic)?.get(&partition)?;
        // The record has been copied since it was looked up.
        if copied.is_some_and(|copied| first.offset <= copied) {
            return None;
        }
        let policy = source.topic_setting(topic, "cleanup.policy");
        if policy.is_some_and(|policy| !policy.contains("delete")) {
            return None;
        }
        let limit = |key: &str| {
            let limit: Option<i64> = source.topic_setting(topic, key)?.parse().ok();
            limit.filter(|limit| *limit >= 0)
        };
        let newest = source.log(topic, partition)?.newest_timestamp;
        let by_default = source.topic_setting(topic, "retention.ms").is_none();
        let keeps_ms = limit("retention.ms").or(by_default.then_some(DEFAULT_RETENTION_MS));
        Some(Headroom { by_default, ..of(first, keeps_ms, limit("retention.bytes"), newest) })
    };
    find().unwrap_or_default()
}

fn of(first: &UncopiedFact, keeps_ms: Option<i64>, keeps_bytes: Option<i64>, newest: Option<Timestamp>) -> Headroom {
    let written = first.bytes_behind.map(|bytes| i64::try_from(bytes).unwrap_or(i64::MAX));
    let bytes = keeps_bytes.zip(written).map(|(keeps, written)| keeps.saturating_sub(written));
    Headroom {
        by_time: keeps_ms.map(|keeps| Timestamp(first.timestamp.0.saturating_add(keeps))),
        bytes,
        by_default: false,
        by_size: bytes
            .zip(written)
            .zip(newest)
            .and_then(|((left, written), newest)| at_rate(left, written, first.timestamp, newest)),
    }
}

/// Returns the time at which `left` more bytes are written, given that `written` bytes were written from `since` to
/// `newest`.
fn at_rate(left: i64, written: i64, since: Timestamp, newest: Timestamp) -> Option<Timestamp> {
    if left <= 0 {
        return Some(newest);
    }
    let took = newest.0.saturating_sub(since.0);
    if written <= 0 || took <= 0 {
        return None;
    }
    let ms = i128::from(left) * i128::from(took) / i128::from(written);
    let ms = i64::try_from(ms).unwrap_or(i64::MAX);
    Some(Timestamp(newest.0.saturating_add(ms)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: UncopiedFact =
        UncopiedFact { offset: Offset(10), timestamp: Timestamp(1_000), bytes_behind: Some(600) };

    #[test]
    fn the_earlier_of_both_limits_counts() {
        let newest = Some(Timestamp(4_000));
        // 600 bytes in 3 s: 200 bytes a second, and 400 are left.
        for (keeps_ms, keeps_bytes, bytes, first) in [
            (None, None, None, None),
            (Some(7_000), None, None, Some((8_000, RetainedBy::Time))),
            (None, Some(1_000), Some(400), Some((6_000, RetainedBy::Size))),
            (Some(7_000), Some(1_000), Some(400), Some((6_000, RetainedBy::Size))),
            (Some(4_000), Some(1_000), Some(400), Some((5_000, RetainedBy::Time))),
            // The limit is exceeded, so the next pass deletes the record.
            (Some(7_000), Some(600), Some(0), Some((4_000, RetainedBy::Size))),
            (Some(7_000), Some(100), Some(-500), Some((4_000, RetainedBy::Size))),
        ] {
            let margin = of(&FIRST, keeps_ms, keeps_bytes, newest);
            assert_eq!(margin.bytes, bytes);
            let actual = margin.first().map(|(at, by)| (at.0, by));
            assert_eq!(actual, first, "{keeps_ms:?} {keeps_bytes:?}");
        }
    }

    #[test]
    fn without_a_rate_the_time_is_unknown() {
        let still = of(&FIRST, None, Some(1_000), Some(Timestamp(1_000)));
        assert_eq!((still.bytes, still.first()), (Some(400), None));
        let unknown = UncopiedFact { bytes_behind: None, ..FIRST };
        let margin = of(&unknown, None, Some(1_000), Some(Timestamp(4_000)));
        assert_eq!(margin, Headroom::default());
        assert_eq!(of(&FIRST, None, Some(i64::MAX), Some(Timestamp(4_000))).by_size, Some(Timestamp(i64::MAX)));
    }
}
