//! Evaluates retention for all logs of a host, with totals by topic. *What-if* limits are hypothetical values of
//! `retention.ms` and `retention.bytes` that replace the configured ones.
//!
//! For each topic, it also computes the disk space that the topic can use, and the `segment.bytes` with which retention
//! and compaction can act before a volume is full. `retention.bytes` applies per partition, and a log stays somewhat
//! above it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::LogRole;
use super::evaluate::plan_retention;
use super::facts::LogFacts;
use super::limits::{BrokerRules, RetentionLimits, WhatIf};
use super::verdict::{LogRetention, RetentionReason, RetentionTotals, RetentionVerdict, SegmentAmount};
use crate::metadata::{ConfigSource, LogConfig, LogConfigValue};
use crate::terms::{Order, Timestamp, TopicPartition};

/// The active segments of one topic should take at most one part in this many of a volume.
const ACTIVE_DIVISOR: u64 = 10;
/// Kafka 4 accepts no smaller `segment.bytes`.
const MIN_SEGMENT_BYTES: u64 = 1 << 20;

/// A log with its retention configuration.
#[derive(Debug, Clone, PartialEq)]
pub struct RetainedLog {
    pub facts: LogFacts,
    /// Its settings, each with its source; shared by the logs of a topic.
    pub config: Arc<LogConfig>,
    /// The limits derived from those settings.
    pub limits: RetentionLimits,
    /// Whether this broker is the leader according to the metadata, if known.
    pub leads: Option<bool>,
    /// The topic's partition and replica counts, if known.
    pub placement: Option<TopicPlacement>,
    /// Set if the running broker's cleaner has marked the log as uncleanable.
    pub gave_up: Option<CleanerGaveUp>,
}

impl RetainedLog {
    pub(crate) fn time_setting(&self) -> &LogConfigValue<i64> {
        self.setting(&self.config.local_retention_ms, &self.config.retention_ms)
    }

    pub(crate) fn size_setting(&self) -> &LogConfigValue<i64> {
        self.setting(&self.config.local_retention_bytes, &self.config.retention_bytes)
    }

    /// A tiered log follows its local limit, unless that is −2 (use the overall one) or a what-if value replaces it.
    fn setting<'a>(&self, local: &'a LogConfigValue<i64>, overall: &'a LogConfigValue<i64>) -> &'a LogConfigValue<i64> {
        let is_tiered = self.limits.tiered && self.config.remote_storage_enable.value;
        if is_tiered && local.value != -2 && overall.source != ConfigSource::WhatIf { local } else { overall }
    }

    /// Replaces the limits with what-if values and records them as such in the config.
    pub(crate) fn set_limits(&mut self, overrides: WhatIf) {
        self.limits = self.limits.what_if(overrides);
        let config = Arc::make_mut(&mut self.config);
        if let Some(ms) = overrides.retention_ms {
            config.retention_ms.value = ms;
            config.retention_ms.source = ConfigSource::WhatIf;
        }
        if let Some(bytes) = overrides.retention_bytes {
            config.retention_bytes.value = bytes;
            config.retention_bytes.source = ConfigSource::WhatIf;
        }
    }
}

/// The entry in the broker's server log that marks a log as uncleanable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CleanerGaveUp {
    /// The time of the entry, as the broker wrote it.
    pub at: String,
    /// The exception, where the log names it.
    pub cause: Option<String>,
}

/// The size of a topic in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopicPlacement {
    /// The topic's number of partitions.
    pub partitions: u64,
    /// The partition's number of replicas.
    pub replicas: u64,
}

/// The logs to which what-if values apply.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum WhatIfScope {
    Partition(TopicPartition),
    Topic(String),
    Host,
}

impl WhatIfScope {
    pub fn contains(&self, partition: &TopicPartition) -> bool {
        match self {
            Self::Partition(own) => own == partition,
            Self::Topic(topic) => *topic == partition.topic,
            Self::Host => true,
        }
    }
}

/// A topic's logs on this host.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct TopicRetention {
    pub topic: String,
    /// The indexes of its logs in [`HostRetention::logs`].
    pub logs: Vec<usize>,
    pub totals: RetentionTotals,
    /// The blocked segments by reason, largest first.
    pub held_by: Vec<(RetentionReason, SegmentAmount)>,
    /// The kept segments by reason, largest first. They explain why retention deletes nothing.
    pub kept_by: Vec<(RetentionReason, SegmentAmount)>,
}

/// The logs of a host at one moment.
#[derive(Debug, Clone, PartialEq)]
pub struct HostRetention {
    pub logs: Vec<RetainedLog>,
    pub broker: BrokerRules,
    /// The time at which retention is evaluated.
    pub now: Timestamp,
    /// Whether the broker is running. If so, its timers remove `.deleted` files; otherwise its next startup does.
    pub is_served: bool,
}

impl HostRetention {
    /// Evaluates retention for all logs, using the what-if values for those in `scope`.
    pub fn judge(&self, overrides: WhatIf, scope: &WhatIfScope) -> Vec<LogRetention> {
        let verdicts = self.logs.iter().map(|log| {
            let is_in_scope = scope.contains(&log.facts.topic_partition);
            let limits = if is_in_scope { log.limits.what_if(overrides) } else { log.limits };
            plan_retention(&log.facts, &limits, self.now)
        });
        verdicts.collect()
    }

    /// Returns the totals by topic, largest first. `judged` is the result of [`Self::judge`].
    pub fn topics(&self, judged: &[LogRetention]) -> Vec<TopicRetention> {
        let mut topics: BTreeMap<&str, TopicRetention> = BTreeMap::new();
        for (number, (log, judged)) in self.logs.iter().zip(judged).enumerate() {
            let name = log.facts.topic_partition.topic.as_str();
            let new = || TopicRetention { topic: name.to_owned(), ..TopicRetention::default() };
            let topic = topics.entry(name).or_insert_with(new);
            topic.logs.push(number);
            topic.totals += judged.totals;
            for (segment, facts) in judged.segments.iter().zip(&log.facts.segments) {
                let amounts = match segment.verdict {
                    RetentionVerdict::Held => &mut topic.held_by,
                    RetentionVerdict::Keep | RetentionVerdict::Compact => &mut topic.kept_by,
                    RetentionVerdict::Delete | RetentionVerdict::Leftover => continue,
                };
                match amounts.iter_mut().find(|(reason, _)| *reason == segment.reason) {
                    Some((_, amount)) => amount.add(facts.freed),
                    None => amounts.push((segment.reason, SegmentAmount { segments: 1, bytes: facts.freed })),
                }
            }
        }
        let mut topics: Vec<TopicRetention> = topics.into_values().collect();
        for amounts in topics.iter_mut().flat_map(|topic| [&mut topic.held_by, &mut topic.kept_by]) {
            amounts.order_by_key(|(reason, amount)| (Reverse(amount.bytes), *reason));
        }
        topics.order_by_key(|topic| Reverse(topic.totals.all.bytes));
        topics
    }
}

/// The inputs of a topic's disk budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TopicBudget {
    /// How many partitions it has in the cluster.
    pub partitions: u64,
    /// How many replicas each has.
    pub replicas: u64,
    /// `retention.bytes` of a partition.
    pub limit: u64,
    pub segment_bytes: u64,
}

impl TopicBudget {
    /// Returns the budget of a log's topic. Returns `None` if no size limit applies or the partition count is unknown.
    pub(crate) fn of(log: &RetainedLog) -> Option<Self> {
        let placement = log.placement?;
        let limit = u64::try_from(log.limits.retention_bytes).ok()?;
        log.limits.policy.deletes().then_some(Self {
            partitions: placement.partitions,
            replicas: placement.replicas,
            limit,
            segment_bytes: u64::try_from(log.config.segment_bytes.value).unwrap_or(0),
        })
    }

    /// Returns the limit over all partitions and replicas, in bytes.
    pub(crate) fn nominal_bytes(self) -> u64 {
        self.for_all_replicas(self.limit)
    }

    /// Returns the topic's realistic peak size in bytes. Each log can reach its limit plus one segment, and indexes add
    /// at most 20 bytes per 4 KiB.
    pub(crate) fn peak_bytes(self) -> u64 {
        let log = self.limit.saturating_add(self.segment_bytes);
        self.for_all_replicas(log.saturating_add(log / 200))
    }

    /// Returns the bytes in `.deleted` segments if every log has one waiting for `file.delete.delay.ms` at the same
    /// time.
    pub(crate) fn pending_delete_bytes(self) -> u64 {
        self.for_all_replicas(self.segment_bytes)
    }

    fn for_all_replicas(self, bytes: u64) -> u64 {
        bytes.saturating_mul(self.partitions).saturating_mul(self.replicas)
    }
}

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
/// `min_bytes` is the lowest value that is valid for the topic, such as [`LogConfig::min_segment_bytes`].
///
/// [`LogConfig::min_segment_bytes`]: crate::metadata::LogConfig::min_segment_bytes
pub(crate) fn fitting_segment_bytes(volume_bytes: u64, partitions: u64, current: u64, min_bytes: u64) -> Option<u64> {
    let share = (volume_bytes / ACTIVE_DIVISOR).checked_div(partitions)?;
    Some(valid_size(share, min_bytes)?).filter(|bytes| *bytes < current)
}

/// Returns a `segment.bytes` that keeps about a quarter of `active_bytes` in the active segment, or `None` if it is
/// small.
pub(crate) fn smaller_segment_bytes(active_bytes: u64, min_bytes: u64) -> Option<u64> {
    valid_size(active_bytes / 4, min_bytes).filter(|bytes| *bytes <= active_bytes / 2)
}

/// Rounds `bytes` down to a power of two, but not below `min_bytes`, which is rounded up to whole MiB.
fn valid_size(bytes: u64, min_bytes: u64) -> Option<u64> {
    let power_of_two = 1_u64 << bytes.max(MIN_SEGMENT_BYTES).ilog2();
    Some(min_bytes.checked_next_multiple_of(MIN_SEGMENT_BYTES)?.max(power_of_two))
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
        let is_too_large = active_bytes > volume_bytes / ACTIVE_DIVISOR;
        is_too_large.then_some(OversizedSegments { topic, active_bytes, segment_bytes })
    });
    oversized.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_per_partition_and_the_peak_is_one_segment_higher() {
        let budget = TopicBudget { partitions: 12, replicas: 3, limit: 5 << 30, segment_bytes: 1 << 30 };
        assert_eq!(budget.nominal_bytes(), 180 << 30);
        let without_indexes = 216_u64 << 30;
        assert!(budget.peak_bytes() > without_indexes && budget.peak_bytes() < without_indexes + (2 << 30));
        assert_eq!(budget.pending_delete_bytes(), 36 << 30);
    }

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
