//! Converts between the time that a topic's limits keep and the space that they take.
//!
//! The review of a retention change uses this to show how far back the topic will reach, and how large it will be.

use serde::{Deserialize, Serialize};

use crate::plan::volumes::is_proved_by;

/// How far back a topic's records reach. With a limit, `ms` is that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "by", content = "ms", rename_all = "snake_case")]
pub(crate) enum TimeKept {
    TimeLimit(u64),
    /// An estimate, for the partition that reaches the size limit soonest.
    SizeLimit(u64),
    Unlimited,
    Unknown,
}

/// What a topic keeps before a change and after it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Retained {
    pub(crate) topic: String,
    pub(crate) before: TimeKept,
    pub(crate) after: TimeKept,
    /// The estimated size of one replica of all partitions under the new limits.
    pub(crate) bytes: Option<u64>,
    /// The age of the oldest record, which is the history that the estimates rest on.
    pub(crate) history_ms: Option<u64>,
}

impl Retained {
    /// Checks whether the estimates are unreliable, because the time kept is far longer than `history_ms`.
    pub(crate) fn is_rough(&self) -> bool {
        let (TimeKept::TimeLimit(kept_ms) | TimeKept::SizeLimit(kept_ms)) = self.after else { return false };
        self.history_ms.is_some_and(|history| !is_proved_by(history, kept_ms))
    }
}

/// A topic's `retention.ms` and `retention.bytes`. `None` is no limit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TopicLimits {
    pub(crate) ms: Option<u64>,
    pub(crate) bytes: Option<u64>,
}

/// Pairs of an age in ms and the bytes of a partition that are younger, by rising age. The last is for the whole log.
pub(crate) type BytesByAge = Vec<(u64, u64)>;

impl TopicLimits {
    /// Returns how far back the records reach under these limits, and which limit decides. `logs` is empty if the ages
    /// of the records are unknown.
    pub(crate) fn time_kept(self, logs: &[BytesByAge]) -> TimeKept {
        let Some(limit) = self.bytes else {
            return self.ms.map_or(TimeKept::Unlimited, TimeKept::TimeLimit);
        };
        let ages = logs.iter().map(|log| interpolate(log.iter().map(|&(age, bytes)| (bytes, age)), limit));
        match (ages.min(), self.ms) {
            (None, _) => TimeKept::Unknown,
            (Some(age), Some(ms)) if ms <= age => TimeKept::TimeLimit(ms),
            (Some(age), _) => TimeKept::SizeLimit(age),
        }
    }

    /// Estimates the total size of `logs` once they have reached these limits. Returns `None` without logs or limits.
    pub(crate) fn estimated_bytes(self, logs: &[BytesByAge]) -> Option<u64> {
        let sizes = logs.iter().filter_map(|log| {
            let size_by_time = self.ms.map(|ms| interpolate(log.iter().copied(), ms));
            size_by_time.into_iter().chain(self.bytes).min()
        });
        sizes.reduce(u64::saturating_add)
    }
}

/// Returns the value at `at` of the line from the origin through `points`. After the last one it has their mean slope.
fn interpolate(points: impl Iterator<Item = (u64, u64)>, at: u64) -> u64 {
    let mut last = (0, 0);
    for (x, y) in points {
        if x > at {
            return last.1 + share_of(y.saturating_sub(last.1), at - last.0, x - last.0);
        }
        last = (x, y);
    }
    share_of(last.1, at, last.0)
}

/// Returns `amount * part / whole` without an overflow.
pub(crate) fn share_of(amount: u64, part: u64, whole: u64) -> u64 {
    u64::try_from(u128::from(amount) * u128::from(part) / u128::from(whole.max(1))).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_limit_keeps_little_time_of_a_recent_flood() {
        let logs = [vec![(10, 900), (1000, 1000)], vec![(1000, 100)]];
        let limits = TopicLimits { ms: Some(2000), bytes: Some(450) };
        assert_eq!(limits.time_kept(&logs), TimeKept::SizeLimit(5));
        assert_eq!(limits.estimated_bytes(&logs), Some(650));
        assert_eq!((limits.time_kept(&[]), limits.estimated_bytes(&[])), (TimeKept::Unknown, None));
    }
}
