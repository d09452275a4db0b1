//! Compares the space that a change to a running cluster has freed with its plan's estimate.
//!
//! A broker reports a smaller log as soon as it has renamed a segment to `.deleted`. It removes the file only after
//! `file.delete.delay.ms`, and only then does `df` show the space.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::change::{AdminAction, AdminChange};
use crate::plan::cleanup::cleaner_wait_ms;
use crate::terms::{Offset, Timestamp};

/// The extra time allowed for a retention pass and the deletion after it, in ms.
const GRACE_MS: u64 = 5_000;

/// How long to wait for brokers that do not report their retention timing, in ms. This is three times Kafka's default
/// check interval.
pub(crate) const FALLBACK_TIMEOUT_MS: u64 = 15 * 60_000;

/// The size of one replica at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaSize {
    pub broker: i32,
    pub partition: i32,
    pub bytes: u64,
    /// The first offset in its files, or `None` if the broker did not report it.
    pub log_start: Option<Offset>,
}

/// The space that one broker has freed in a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BrokerFreed {
    pub broker: i32,
    /// Bytes of its segments before the change.
    pub before: u64,
    /// The current size in bytes, or `None` if the broker does not answer.
    pub now: Option<u64>,
    /// The number of offsets by which the log start offsets have advanced.
    pub records: u64,
}

impl BrokerFreed {
    /// Returns how many bytes the logs have shrunk by. Data appended since the change reduces the result.
    pub(crate) fn freed(&self) -> Option<u64> {
        Some(self.before.saturating_sub(self.now?))
    }
}

/// The progress of a change that frees space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreeingProgress {
    /// The time at which the change was applied.
    pub since: Timestamp,
    pub at: Timestamp,
    /// The interval within which every broker runs a retention pass, in ms. `None` if a broker did not report it.
    pub every_ms: Option<u64>,
    /// The delay before files are unlinked (`file.delete.delay.ms`). `None` if it was not reported.
    pub delay_ms: Option<u64>,
    /// The plan's upper estimate of the bytes freed per broker, if known.
    pub promised: Option<u64>,
    /// The brokers, by id.
    pub brokers: Vec<BrokerFreed>,
}

impl FreeingProgress {
    /// Returns the time by which every broker has run a retention pass and unlinked the files, if known.
    pub(crate) fn due_at(&self) -> Option<Timestamp> {
        let ms = self.every_ms?.saturating_add(self.delay_ms?);
        let ms = ms.saturating_add(GRACE_MS);
        Some(Timestamp(self.since.0.saturating_add_unsigned(ms)))
    }

    /// Returns whether every broker has freed the estimated maximum.
    pub(crate) fn is_all_freed(&self) -> bool {
        let is_done = |broker: &BrokerFreed| broker.freed() >= self.promised;
        self.promised.is_some() && !self.brokers.is_empty() && self.brokers.iter().all(is_done)
    }

    /// Returns whether to stop waiting: everything is freed, or the due time has passed. Without a due time, the wait
    /// ends after [`FALLBACK_TIMEOUT_MS`].
    pub(crate) fn is_over(&self) -> bool {
        let fallback_deadline = self.since.0.saturating_add_unsigned(FALLBACK_TIMEOUT_MS);
        let is_due = self.at >= self.due_at().unwrap_or(Timestamp(fallback_deadline));
        self.brokers.is_empty() || is_due || self.is_all_freed()
    }
}

/// Returns the space that each broker has freed between two samples, ordered by broker id.
pub(crate) fn freed_by_broker(before: &[ReplicaSize], now: &[ReplicaSize]) -> Vec<BrokerFreed> {
    let mut brokers: BTreeMap<i32, BrokerFreed> = BTreeMap::new();
    let now: BTreeMap<_, _> = now.iter().rev().map(|replica| ((replica.broker, &replica.partition), replica)).collect();
    for old in before {
        let broker = old.broker;
        let new = now.get(&(broker, &old.partition)).copied();
        let sum = brokers.entry(broker).or_insert(BrokerFreed { broker, before: 0, now: Some(0), records: 0 });
        sum.before = sum.before.saturating_add(old.bytes);
        sum.now = sum.now.zip(new).map(|(bytes, new)| bytes + new.bytes);
        if let (Some(old_start), Some(new_start)) = (old.log_start, new.and_then(|new| new.log_start)) {
            sum.records += u64::try_from(new_start.0.saturating_sub(old_start.0)).unwrap_or(0);
        }
    }
    brokers.into_values().collect()
}

impl AdminChange {
    /// Returns the topic whose segments the next retention pass deletes because of this plan, with the partition if
    /// only one is affected. Returns `None` if the plan deletes no segments.
    pub(crate) fn shrunk_logs(&self) -> Option<(&str, Option<i32>)> {
        match &self.act {
            AdminAction::TopicConfigs { topic, .. } if !self.deletes_nothing_now() => Some((topic.as_str(), None)),
            AdminAction::DeleteRecords { partition, .. } => Some((partition.topic.as_str(), Some(partition.partition))),
            _ => None,
        }
    }
}

impl AdminAction {
    /// Returns the longest wait for the log cleaner in ms, if the action sets only a short `max.compaction.lag.ms`.
    pub(crate) fn cleaner_wait_ms(&self) -> Option<u64> {
        let Self::TopicConfigs { changes, .. } = self else { return None };
        let [change] = changes.as_slice() else { return None };
        if change.key != "max.compaction.lag.ms" {
            return None;
        }
        // The wait is the lag plus the cleaner's backoff.
        let wait = cleaner_wait_ms(change.value.as_ref()?.trim().parse().ok()?);
        // A longer lag is a lasting setting, whose effect is not worth waiting for.
        (wait <= FALLBACK_TIMEOUT_MS).then_some(wait)
    }
}

/// Why a broker has freed nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

/// Remembers when each broker's logs were seen to shrink, to tell when the files are gone.
#[derive(Debug, Clone, Default)]
pub(crate) struct DeletionTimes {
    by_broker: BTreeMap<i32, Vec<Shrinkage>>,
}

/// The total bytes that a broker had deleted by a time.
#[derive(Debug, Clone, Copy)]
struct Shrinkage {
    at: Timestamp,
    bytes: u64,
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
        let mut results = BTreeMap::new();
        for (&broker, reason) in cluster {
            results.insert(broker, BrokerResult::unmeasured(broker, reason.unwrap_or(NothingFreed::NoAnswer)));
        }
        for sizes in &sample.brokers {
            let mut result = self.record_broker(sample, sizes);
            let obstacle = cluster.get(&sizes.broker).copied().flatten();
            result.reason = result.reason.map(|reason| obstacle.unwrap_or(reason));
            results.insert(sizes.broker, result);
        }
        results.into_values().collect()
    }

    /// Records how much the broker's logs have shrunk, and splits that into freed and pending bytes. A deletion counts
    /// as freed once `file.delete.delay.ms` has passed since it was first seen.
    fn record_broker(&mut self, sample: &FreeingProgress, sizes: &BrokerFreed) -> BrokerResult {
        let Some(deleted) = sizes.freed() else {
            let unanswered = BrokerResult::unmeasured(sizes.broker, NothingFreed::NoAnswer);
            return BrokerResult { before: Some(sizes.before), ..unanswered };
        };
        let after = |at: Timestamp, ms: u64| Timestamp(at.0.saturating_add_unsigned(ms));
        let checked_by = sample.every_ms.map(|ms| after(sample.since, ms));
        let history = self.by_broker.entry(sizes.broker).or_default();
        match history.last() {
            // A first sample that comes late finds what the first retention check deleted.
            None => history.push(Shrinkage { at: sample.at.min(checked_by.unwrap_or(sample.at)), bytes: deleted }),
            Some(last) if deleted > last.bytes => history.push(Shrinkage { at: sample.at, bytes: deleted }),
            Some(_) => {}
        }
        let unlinked_at = |entry: &Shrinkage| sample.delay_ms.map(|ms| after(entry.at, ms));
        let last_unlinked = history.iter().rfind(|entry| unlinked_at(entry).is_some_and(|at| at <= sample.at));
        let freed = last_unlinked.map_or(0, |entry| entry.bytes.min(deleted));
        let pending = if deleted > freed {
            let last_deletion = history.iter().find(|entry| entry.bytes >= deleted);
            last_deletion.map(|entry| PendingBytes { bytes: deleted - freed, until: unlinked_at(entry) })
        } else {
            None
        };
        let has_outgrown_deletion = sizes.records > 0 && sizes.now > Some(sizes.before);
        let reason = if has_outgrown_deletion {
            NothingFreed::Refilled
        } else if checked_by.is_none_or(|deadline| sample.at < deadline) {
            NothingFreed::CheckPending
        } else {
            NothingFreed::NoWholeSegment
        };
        BrokerResult {
            broker: sizes.broker,
            before: Some(sizes.before),
            now: sizes.now,
            freed: Some(freed),
            pending,
            records: Some(sizes.records),
            reason: (deleted == 0).then_some(reason),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn size(broker: i32, partition: i32, bytes: u64, log_start: i64) -> ReplicaSize {
        ReplicaSize { broker, partition, bytes, log_start: Some(Offset(log_start)) }
    }

    fn so_far(brokers: Vec<BrokerFreed>, at: i64) -> FreeingProgress {
        FreeingProgress {
            since: Timestamp(1_000),
            at: Timestamp(at),
            every_ms: Some(300_000),
            delay_ms: Some(60_000),
            promised: Some(40),
            brokers,
        }
    }

    #[test]
    fn freed_bytes_are_unknown_for_a_silent_broker() {
        let before = [size(1, 0, 100, 5), size(1, 1, 50, 0), size(2, 0, 100, 5)];
        let now = [size(1, 0, 60, 25), size(1, 1, 70, 0)];
        let freed = freed_by_broker(&before, &now);
        assert_eq!(freed.len(), 2);
        assert_eq!((freed[0].before, freed[0].now), (150, Some(130)));
        assert_eq!((freed[0].freed(), freed[0].records), (Some(20), 20));
        assert_eq!((freed[1].freed(), freed[1].records), (None, 0));
        assert!(!so_far(freed, 2_000).is_all_freed());
    }

    #[test]
    fn waiting_times_out_without_a_due_time() {
        let broker = BrokerFreed { broker: 1, before: 100, now: Some(100), records: 0 };
        let at = |ms: i64| FreeingProgress { every_ms: None, ..so_far(vec![broker], ms) };
        assert_eq!(at(0).due_at(), None);
        let limit = i64::try_from(FALLBACK_TIMEOUT_MS).unwrap();
        assert!(!at(limit).is_over());
        assert!(at(limit + 1_000).is_over());
    }

    #[test]
    fn waiting_ends_when_all_is_freed_or_due() {
        let broker = |now| BrokerFreed { broker: 1, before: 100, now: Some(now), records: 0 };
        assert!(!so_far(vec![broker(100)], 2_000).is_over());
        assert!(so_far(vec![broker(60)], 2_000).is_over());
        assert!(!so_far(vec![broker(100)], 365_999).is_over());
        assert!(so_far(vec![broker(100)], 366_000).is_over());
        let mut unknown = so_far(vec![broker(100)], 366_000);
        unknown.delay_ms = None;
        assert!(!unknown.is_over());
        assert!(so_far(Vec::new(), 2_000).is_over());
    }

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
