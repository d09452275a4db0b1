//! Tells the space that a broker has really freed from the space that it is about to free.
//!
//! A broker reports a smaller log as soon as it has renamed a segment to `.deleted`. It removes the file only after
//! `file.delete.delay.ms`, and only then does `df` show the space.

use std::collections::BTreeMap;

use serde::Serialize;

use super::freed::{BrokerFreed, FreeingProgress};
use crate::terms::Timestamp;

/// Why a broker has freed nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum NothingFreed {
    BrokerDown,
    DirOffline,
    NoReplica,
    NoAnswer,
    CheckPending,
    Refilled,
    NoWholeSegment,
}

/// Deleted segments whose files are still on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PendingBytes {
    pub(crate) bytes: u64,
    /// When the last of them is removed, at the latest. `None` if the delay is unknown.
    pub(crate) until: Option<Timestamp>,
}

/// What a change has done on one broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BrokerResult {
    pub(crate) broker: i32,
    /// The size of its segments before the change, and now.
    pub(crate) before: Option<u64>,
    pub(crate) now: Option<u64>,
    /// The bytes whose files are gone.
    pub(crate) freed: Option<u64>,
    pub(crate) pending: Option<PendingBytes>,
    pub(crate) records: Option<u64>,
    /// It is set if nothing is freed or pending.
    pub(crate) reason: Option<NothingFreed>,
}

impl BrokerResult {
    /// Returns what a single sample proves.
    #[cfg(test)]
    pub(crate) fn all(sample: &FreeingProgress) -> Vec<Self> {
        DeletionTimes::default().results(sample, &BTreeMap::new())
    }

    fn unmeasured(broker: i32, reason: NothingFreed) -> Self {
        Self {
            broker,
            before: None,
            now: None,
            freed: (reason != NothingFreed::NoAnswer).then_some(0),
            pending: None,
            records: None,
            reason: Some(reason),
        }
    }
}

/// For each broker, by when its logs had shrunk by how many bytes. Both rise from entry to entry.
#[derive(Debug, Clone, Default)]
pub(crate) struct DeletionTimes {
    by_broker: BTreeMap<i32, Vec<(Timestamp, u64)>>,
}

impl DeletionTimes {
    /// Takes a sample, and returns a result for each broker in it or in `cluster`, ordered by id.
    ///
    /// `cluster` has every broker, with the reason if the metadata shows that it cannot delete.
    pub(crate) fn results(
        &mut self,
        sample: &FreeingProgress,
        cluster: &BTreeMap<i32, Option<NothingFreed>>,
    ) -> Vec<BrokerResult> {
        let unmeasured = cluster.iter().map(|(&broker, reason)| {
            let reason = reason.unwrap_or(NothingFreed::NoAnswer);
            (broker, BrokerResult::unmeasured(broker, reason))
        });
        let mut results: BTreeMap<i32, BrokerResult> = unmeasured.collect();
        for of in &sample.brokers {
            let mut result = self.measured(sample, of);
            let obstacle = cluster.get(&of.broker).copied().flatten();
            result.reason = result.reason.map(|reason| obstacle.unwrap_or(reason));
            results.insert(of.broker, result);
        }
        results.into_values().collect()
    }

    fn measured(&mut self, sample: &FreeingProgress, of: &BrokerFreed) -> BrokerResult {
        let Some(deleted) = of.freed() else {
            return BrokerResult {
                before: Some(of.before),
                ..BrokerResult::unmeasured(of.broker, NothingFreed::NoAnswer)
            };
        };
        let after = |at: Timestamp, ms: u64| Timestamp(at.0.saturating_add_unsigned(ms));
        let checked_by = sample.every_ms.map(|ms| after(sample.since, ms));
        let times = self.by_broker.entry(of.broker).or_default();
        match times.last() {
            // A first sample that comes late finds what the first retention check deleted.
            None => times.push((sample.at.min(checked_by.unwrap_or(sample.at)), deleted)),
            Some(&(_, known)) if deleted > known => times.push((sample.at, deleted)),
            Some(_) => {}
        }
        let gone_at = |at: Timestamp| sample.delay_ms.map(|ms| after(at, ms));
        let is_gone = |entry: &&(Timestamp, u64)| gone_at(entry.0).is_some_and(|gone| gone <= sample.at);
        let freed = times.iter().rfind(is_gone).map_or(0, |entry| entry.1.min(deleted));
        let last = times.iter().find(|entry| entry.1 >= deleted);
        let pending = if deleted > freed {
            last.map(|entry| PendingBytes { bytes: deleted - freed, until: gone_at(entry.0) })
        } else {
            None
        };
        let reason = if of.records > 0 && of.now > Some(of.before) {
            NothingFreed::Refilled
        } else if checked_by.is_none_or(|deadline| sample.at < deadline) {
            NothingFreed::CheckPending
        } else {
            NothingFreed::NoWholeSegment
        };
        BrokerResult {
            broker: of.broker,
            before: Some(of.before),
            now: of.now,
            freed: Some(freed),
            pending,
            records: Some(of.records),
            reason: (deleted == 0).then_some(reason),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Broker 1 had 100 bytes at second 0. It checks every 300 s, and keeps files for 60 s.
    fn sample(second: i64, now: Option<u64>, records: u64) -> FreeingProgress {
        FreeingProgress {
            since: Timestamp(0),
            at: Timestamp(second * 1000),
            every_ms: Some(300_000),
            delay_ms: Some(60_000),
            promised: None,
            brokers: vec![BrokerFreed { broker: 1, before: 100, now, records }],
        }
    }

    #[test]
    fn deleted_bytes_count_as_freed_only_after_the_delay() {
        let mut times = DeletionTimes::default();
        let mut at = |second, now| {
            let result = times.results(&sample(second, Some(now), 1), &BTreeMap::new())[0];
            let pending = result.pending.map(|pending| (pending.bytes, pending.until.unwrap().0 / 1000));
            (result.freed.unwrap(), pending)
        };
        assert_eq!(at(2, 100), (0, None));
        assert_eq!(at(10, 60), (0, Some((40, 70))));
        assert_eq!(at(30, 50), (0, Some((50, 90))));
        assert_eq!(at(70, 50), (40, Some((10, 90))));
        assert_eq!(at(90, 50), (50, None));
    }

    #[test]
    fn a_single_late_sample_needs_no_further_wait() {
        let freed = |second| BrokerResult::all(&sample(second, Some(60), 1))[0].freed;
        assert_eq!([freed(200), freed(359), freed(360)], [Some(0), Some(0), Some(40)]);
    }

    #[test]
    fn each_broker_that_freed_nothing_has_its_reason() {
        let reason = |second, now, records| BrokerResult::all(&sample(second, now, records))[0].reason;
        assert_eq!(reason(10, Some(100), 0), Some(NothingFreed::CheckPending));
        assert_eq!(reason(300, Some(100), 0), Some(NothingFreed::NoWholeSegment));
        assert_eq!(reason(300, Some(120), 7), Some(NothingFreed::Refilled));
        assert_eq!(reason(300, None, 0), Some(NothingFreed::NoAnswer));
        let down = Some(NothingFreed::BrokerDown);
        let cluster = BTreeMap::from([(1, down), (2, None), (3, down)]);
        let results = DeletionTimes::default().results(&sample(1, None, 0), &cluster);
        let results: Vec<_> = results.iter().map(|result| (result.freed, result.reason)).collect();
        let silent = Some(NothingFreed::NoAnswer);
        assert_eq!(results, [(None, down), (None, silent), (Some(0), down)]);
    }
}
