//! The status of a MirrorMaker 2 *flow*, which copies one cluster to another: its topics, the lag of each partition,
//! and its latest activity. An offset *sync* pairs a record's offsets on the source and on the target.
//!
//! A partition's headroom is how long the mirror can be down before retention deletes records that it has not copied.

use std::collections::{BTreeMap, BTreeSet};

use super::content::{ConnectPositions, StatusFact};
use super::deployment::FAILURE_KEY_SUFFIX;
use super::facts::{MirrorClusterFacts, MirrorFacts, MirrorLogFacts, UncopiedFact};
use super::flow::{Flow, FlowState, TopicVerdict};
use super::policy::HEARTBEATS_TOPIC;
use super::syncs::{SyncPair, SyncsFacts};
use super::translate::partition_syncs;
use crate::terms::{Offset, Timestamp};

/// Kafka's default of `retention.ms`: 7 days.
const DEFAULT_RETENTION_MS: i64 = 7 * 24 * 3_600_000;

#[derive(Debug, Clone)]
pub struct FlowStatus {
    /// The source's topics, each with why it is copied or not; those of Kafka and MirrorMaker 2 are left out.
    pub topic_verdicts: Vec<(String, TopicVerdict)>,
    pub partitions: Vec<PartitionLag>,
    pub last_sync_at: Option<Timestamp>,
    pub last_checkpoint_at: Option<Timestamp>,
    /// The newest heartbeat that came through the flow.
    pub copied_heartbeat_at: Option<Timestamp>,
    /// The newest heartbeat of the flow's own worker, on the target.
    pub worker_heartbeat_at: Option<Timestamp>,
    /// The last reported states of its connectors and tasks. They remain RUNNING after a kill.
    pub task_statuses: Vec<StatusFact>,
    /// The clusters whose heartbeats reach the target, with the number of hops (as `MirrorClient` counts them).
    pub hops_by_cluster: BTreeMap<String, u32>,
    /// How many members the workers' group has; `None` if the target's groups are not known.
    pub worker_count: Option<usize>,
}

impl FlowStatus {
    /// Returns the total lag in records, and the number of partitions whose lag is unknown.
    pub(crate) fn total_lag_and_unknown_count(&self) -> (u64, usize) {
        let lags = self.partitions.iter().filter_map(|lag| lag.lag_records);
        let unknown = self.partitions.iter().filter(|lag| lag.lag_records.is_none());
        (lags.sum(), unknown.count())
    }

    pub(crate) fn copied_topic_count(&self) -> usize {
        self.topic_verdicts.iter().filter(|(_, verdict)| verdict.is_copied() == Some(true)).count()
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.task_statuses.iter().any(|task| task.state == "FAILED")
    }

    /// Returns the worst state of a connector or task: one that failed, else the first that does not run.
    pub(crate) fn worst_task_status(&self) -> Option<&StatusFact> {
        let failed = self.task_statuses.iter().find(|task| task.state == "FAILED");
        failed.or_else(|| self.task_statuses.iter().find(|task| task.state != "RUNNING")).or(self.task_statuses.first())
    }
}

/// How far one partition is copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionLag {
    pub topic: String,
    pub partition: i32,
    /// The topic by its name on the target.
    pub remote_topic: Option<String>,
    /// The source's log start offset and log end offset.
    pub source_range: Option<(Offset, Offset)>,
    /// The target's log start offset and log end offset.
    pub target_range: Option<(Offset, Offset)>,
    /// The offset of the last record that Connect knows to be copied.
    pub connect_position: Option<Offset>,
    pub last_sync: Option<SyncPair>,
    /// The last copied source offset, estimated from the syncs and the log end offsets.
    pub last_copied: Option<Offset>,
    /// The lag in source offsets after `last_copied`; `None` if it is unknown.
    pub lag_records: Option<u64>,
    /// An upper bound on the lag, from the last offset that is certainly copied.
    pub max_lag_records: Option<u64>,
    /// The copied offsets that retention can delete before it reaches an uncopied one. A negative value means that it
    /// already has.
    pub headroom_offsets: Option<i64>,
    /// The same margin in time and bytes.
    pub retention_headroom: MirrorHeadroom,
    pub newest_target_timestamp: Option<Timestamp>,
    pub newest_source_timestamp: Option<Timestamp>,
}

impl PartitionLag {
    /// Returns the partition's name on the source.
    pub(crate) fn name(&self) -> String {
        format!("{}-{}", self.topic, self.partition)
    }
}

/// The margin until retention deletes the first uncopied record. A field is `None` if everything is copied, if its
/// limit does not apply, or if the record or the limit is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct MirrorHeadroom {
    /// The earliest time at which time-based retention can delete the record.
    pub time_limit_at: Option<Timestamp>,
    /// The bytes that can still be appended before size-based retention deletes it. At 0 or less, the next pass does.
    pub bytes_left: Option<i64>,
    /// The time at which those bytes are reached, at the write rate since that record.
    pub size_limit_at: Option<Timestamp>,
    /// Whether `time_limit_at` assumes Kafka's default, because log dirs do not show the broker's setting.
    pub assumes_default_retention: bool,
}

impl MirrorHeadroom {
    /// Returns whether the earlier limit is an assumed default.
    pub(crate) fn is_assumed(&self) -> bool {
        self.assumes_default_retention && matches!(self.first_deletion(), Some((_, DeletingLimit::Time)))
    }

    /// Returns the earlier of the two deletion times, with its limit.
    pub fn first_deletion(&self) -> Option<(Timestamp, DeletingLimit)> {
        let time = self.time_limit_at.map(|at| (at, DeletingLimit::Time));
        let size = self.size_limit_at.map(|at| (at, DeletingLimit::Size));
        time.into_iter().chain(size).min()
    }
}

/// The retention limit that deletes a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DeletingLimit {
    Time,
    Size,
}

impl DeletingLimit {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Time => "time",
            Self::Size => "size",
        }
    }
}

/// Returns the state of a flow; a flow that is not active has no partitions.
pub fn flow_status(facts: &MirrorFacts, flow: &Flow) -> FlowStatus {
    let target = facts.clusters.get(&flow.name.target);
    let (syncs_alias, syncs_topic) = flow.syncs_alias_and_topic();
    let syncs_cluster = facts.clusters.get(syncs_alias);
    let topics = topic_verdicts(facts, flow);
    let copied_heartbeats = flow.remote_topic(HEARTBEATS_TOPIC);
    let heartbeats_in = |topic: &str| target.map_or(&[][..], |target| target.heartbeats(topic)).iter();
    let checkpoints = target.and_then(|target| target.internal_content(&flow.checkpoints_topic(), 0));
    FlowStatus {
        partitions: if flow.state == FlowState::Active { partition_lags(facts, flow, &topics) } else { vec![] },
        topic_verdicts: topics,
        last_sync_at: syncs_cluster
            .and_then(|cluster| cluster.offset_syncs(&syncs_topic))
            .and_then(SyncsFacts::newest_timestamp),
        last_checkpoint_at: checkpoints.and_then(|content| content.newest_timestamp),
        copied_heartbeat_at: copied_heartbeats
            .iter()
            .flat_map(|topic| heartbeats_in(topic))
            .map(|beat| beat.timestamp)
            .max(),
        worker_heartbeat_at: heartbeats_in(HEARTBEATS_TOPIC)
            .filter(|heartbeat| heartbeat.source == flow.name.source && heartbeat.target == flow.name.target)
            .map(|beat| beat.timestamp)
            .max(),
        task_statuses: with_reported_failures(
            flow,
            target.map_or_else(Vec::new, |cluster| stored_statuses(flow, cluster)),
        ),
        hops_by_cluster: target.map_or_else(BTreeMap::new, |target| hops_by_cluster(flow, target)),
        worker_count: worker_count(facts, flow),
    }
}

/// Returns how many members the group of a dedicated MirrorMaker 2 has; `None` if the target's groups are not known.
pub(super) fn worker_count(facts: &MirrorFacts, flow: &Flow) -> Option<usize> {
    let groups = facts.groups_of(&flow.name.target)?;
    Some(groups.get(format!("{}-mm2", flow.name.source).as_str()).map_or(0, |group| group.members.len()))
}

/// Adds the failures from the status section of a Connect or Strimzi file, which its parser has put into `flow.config`
/// as JSON. They replace the stored states of the same tasks.
fn with_reported_failures(flow: &Flow, stored: Vec<StatusFact>) -> Vec<StatusFact> {
    let reported = flow.config.iter().filter(|(key, _)| key.ends_with(FAILURE_KEY_SUFFIX));
    let mut merged: Vec<StatusFact> = reported.filter_map(|(_, json)| serde_json::from_str(&json.value).ok()).collect();
    let failed: BTreeSet<_> = merged.iter().map(|status| (status.connector.clone(), status.task)).collect();
    merged.extend(stored.into_iter().filter(|status| !failed.contains(&(status.connector.clone(), status.task))));
    merged
}

/// Returns the states of a flow's connectors and tasks, from Connect's status topics on the target.
fn stored_statuses(flow: &Flow, target: &MirrorClusterFacts) -> Vec<StatusFact> {
    // A dedicated worker has a topic for each source, named with dots whatever the policy's separator.
    let dedicated_topic = format!("mm2-status.{}.internal", flow.name.source);
    let dedicated = target.connector_statuses(|topic| topic == dedicated_topic);
    // In Connect, all connectors share one topic. Match them by configuration, or else by name.
    let mut connectors = target.connectors();
    connectors.retain(|(_, _, config)| config.get("source.cluster.alias") == Some(&flow.name.source));
    let prefix = format!("{}.", flow.name);
    let mut shared = target.connector_statuses(|topic| !topic.starts_with("mm2-status."));
    shared.retain(|status| {
        status.connector.starts_with(&prefix) || connectors.iter().any(|(_, name, _)| *name == status.connector)
    });
    dedicated.into_iter().chain(shared).cloned().collect()
}

/// Counts the hops from each cluster whose heartbeats are on the target, from the topic names.
fn hops_by_cluster(flow: &Flow, target: &MirrorClusterFacts) -> BTreeMap<String, u32> {
    let mut hops = BTreeMap::new();
    for topic in target.topic_names() {
        if !flow.policy.is_heartbeats(topic) {
            continue;
        }
        let mut name = topic;
        while let Some(source) = flow.policy.source_alias(name) {
            if let Some(count) = flow.policy.hops_from(topic, source) {
                let fewest = hops.entry(source.to_owned()).or_insert(count);
                *fewest = count.min(*fewest);
            }
            match flow.policy.upstream_topic(name) {
                Some(upstream) if upstream.len() < name.len() => name = upstream,
                _ => break,
            }
        }
    }
    hops
}

/// Returns the source's topics with their verdicts. Without the source, it returns only the copied ones, which it
/// derives from the target's remote topics.
fn topic_verdicts(facts: &MirrorFacts, flow: &Flow) -> Vec<(String, TopicVerdict)> {
    if let Some(source) = facts.clusters.get(&flow.name.source) {
        return source.user_topics().into_iter().map(|topic| (topic.to_owned(), flow.topic_verdict(topic))).collect();
    }
    let Some(target) = facts.clusters.get(&flow.name.target) else {
        return vec![];
    };
    let remote = target
        .topic_names()
        .into_iter()
        .filter(|topic| !flow.policy.is_internal(topic))
        .filter(|topic| flow.policy.source_alias(topic) == Some(flow.name.source.as_str()))
        .filter_map(|topic| flow.policy.upstream_topic(topic));
    let verdicts = remote.map(|topic| (topic.to_owned(), flow.topic_verdict(topic)));
    verdicts.filter(|(_, verdict)| verdict.is_copied() == Some(true)).collect()
}

fn partition_lags(facts: &MirrorFacts, flow: &Flow, topics: &[(String, TopicVerdict)]) -> Vec<PartitionLag> {
    let target = facts.clusters.get(&flow.name.target);
    let positions = target.map_or_default(|cluster| cluster.connect_positions_of(&flow.name.source));
    let mut lags = vec![];
    for (topic, _) in topics.iter().filter(|(_, verdict)| verdict.is_copied() == Some(true)) {
        let remote = flow.remote_topic(topic);
        let mut numbers = BTreeSet::new();
        for (alias, name) in [(&flow.name.source, Some(topic)), (&flow.name.target, remote.as_ref())] {
            if let (Some(cluster), Some(name)) = (facts.clusters.get(alias), name) {
                numbers.extend(cluster.partition_numbers(name));
            }
        }
        lags.extend(numbers.into_iter().map(|partition| measure_lag(facts, flow, &positions, topic, partition)));
    }
    lags
}

fn measure_lag(
    facts: &MirrorFacts,
    flow: &Flow,
    positions: &ConnectPositions<'_>,
    topic: &str,
    partition: i32,
) -> PartitionLag {
    let remote_topic = flow.remote_topic(topic);
    let log = |alias: &str, topic: &str| facts.clusters.get(alias)?.log(topic, partition);
    let source = log(&flow.name.source, topic);
    let target = remote_topic.as_deref().and_then(|remote| log(&flow.name.target, remote));
    let connect_position = positions.get(topic, partition).map(|fact| fact.offset);
    let syncs = partition_syncs(facts, flow, topic, partition);
    let last_sync = syncs.flatten().map(|syncs| syncs.last);
    let offset_range = |log: &MirrorLogFacts| (log.log_start_offset, log.log_end_offset);
    let source_range = source.map(offset_range);
    let target_range = target.map(offset_range);
    // If the syncs topic was read and lacks this partition, nothing of the partition was copied.
    let is_tracked = syncs.is_some() || connect_position.is_some();
    let certainly_copied = connect_position.max(last_sync.map(|pair| pair.upstream));
    let last_copied = estimate_copied(certainly_copied, last_sync, source_range, target_range);
    PartitionLag {
        topic: topic.to_owned(),
        partition,
        remote_topic,
        source_range,
        target_range,
        connect_position,
        last_sync,
        last_copied,
        lag_records: lag_after(source_range, last_copied, is_tracked),
        max_lag_records: lag_after(source_range, certainly_copied, is_tracked),
        headroom_offsets: source_range.zip(last_copied).map(|((start, _), last_copied)| last_copied.0 + 1 - start.0),
        retention_headroom: retention_headroom(facts, flow, topic, partition, last_copied).unwrap_or_default(),
        newest_target_timestamp: target.and_then(|log| log.newest_timestamp),
        newest_source_timestamp: source.and_then(|log| log.newest_timestamp),
    }
}

/// Estimates the last copied offset: the newest sync plus the target's records after it, capped at the source's end.
fn estimate_copied(
    certainly_copied: Option<Offset>,
    last_sync: Option<SyncPair>,
    source_range: Option<(Offset, Offset)>,
    target_range: Option<(Offset, Offset)>,
) -> Option<Offset> {
    let certainly_copied = certainly_copied?;
    let (Some(pair), Some((_, target_end))) = (last_sync, target_range) else {
        return Some(certainly_copied);
    };
    let after_sync = target_end.0.saturating_sub(1).saturating_sub(pair.downstream.0);
    let estimate = pair.upstream.0.saturating_add(after_sync.max(0));
    let source_last = source_range.map_or(i64::MAX, |(_, end)| end.0.saturating_sub(1));
    Some(Offset(estimate.min(source_last)).max(certainly_copied))
}

/// Counts the source offsets after `copied`. Without `copied`, all of them count if the progress was read
/// (`is_tracked`). Otherwise the lag of a partition with records is unknown.
fn lag_after(source_range: Option<(Offset, Offset)>, copied: Option<Offset>, is_tracked: bool) -> Option<u64> {
    let (start, end) = source_range?;
    let last = match copied {
        // A recreated source ends before the copied offset of the old one.
        Some(copied) if copied >= end => return None,
        Some(copied) => copied.0.max(start.0 - 1),
        None if is_tracked || start == end => start.0 - 1,
        None => return None,
    };
    u64::try_from(end.0 - 1 - last).ok()
}

/// Returns the headroom of a source partition that is copied up to `copied`.
fn retention_headroom(
    facts: &MirrorFacts,
    flow: &Flow,
    topic: &str,
    partition: i32,
    copied: Option<Offset>,
) -> Option<MirrorHeadroom> {
    let source = facts.clusters.get(&flow.name.source)?;
    let record = source.uncopied.get(topic)?.get(&partition)?;
    let was_copied_since = copied >= Some(record.offset);
    let has_retention =
        source.effective_topic_setting(topic, "cleanup.policy").is_none_or(|policy| policy.contains("delete"));
    if was_copied_since || !has_retention {
        return None;
    }
    let limit = |key: &str| source.effective_topic_setting(topic, key)?.parse::<i64>().ok().filter(|limit| *limit >= 0);
    let newest = source.log(topic, partition)?.newest_timestamp;
    let by_default = source.effective_topic_setting(topic, "retention.ms").is_none();
    let retention_ms = limit("retention.ms").or(by_default.then_some(DEFAULT_RETENTION_MS));
    Some(MirrorHeadroom {
        assumes_default_retention: by_default,
        ..headroom_of_record(record, retention_ms, limit("retention.bytes"), newest)
    })
}

fn headroom_of_record(
    record: &UncopiedFact,
    retention_ms: Option<i64>,
    retention_bytes: Option<i64>,
    newest: Option<Timestamp>,
) -> MirrorHeadroom {
    let bytes_after = record.bytes_behind.map(|bytes| i64::try_from(bytes).unwrap_or(i64::MAX));
    let bytes_left = retention_bytes.zip(bytes_after).map(|(limit, bytes_after)| limit.saturating_sub(bytes_after));
    let time_limit_at = retention_ms.map(|limit| Timestamp(record.timestamp.0.saturating_add(limit)));
    let size_limit_at = newest.and_then(|newest| time_at_rate(bytes_left?, bytes_after?, record.timestamp, newest));
    MirrorHeadroom { time_limit_at, bytes_left, size_limit_at, assumes_default_retention: false }
}

/// Returns the time at which `left` more bytes are written, given that `written` bytes were written from `since` to
/// `newest`.
fn time_at_rate(left: i64, written: i64, since: Timestamp, newest: Timestamp) -> Option<Timestamp> {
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

    #[test]
    fn the_lag_is_counted_from_the_last_sync_on() {
        let ends = |start, end| Some((Offset(start), Offset(end)));
        let pair = SyncPair::new(1990, 1490);
        let certain = Some(Offset(1999));
        let copied = estimate_copied(certain, Some(pair), ends(0, 2100), ends(0, 1500));
        assert_eq!(copied, Some(Offset(1999)));
        assert_eq!(lag_after(ends(0, 2100), copied, true), Some(100));
        assert_eq!(lag_after(ends(0, 2100), None, true), Some(2100));
        assert_eq!(lag_after(ends(0, 2100), None, false), None);
        assert_eq!(lag_after(ends(7, 7), None, false), Some(0));
        assert_eq!(lag_after(ends(0, 4), Some(Offset(9)), true), None);
        assert_eq!(lag_after(ends(35, 50), Some(Offset(9)), true), Some(15));
    }

    const FIRST: UncopiedFact =
        UncopiedFact { offset: Offset(10), timestamp: Timestamp(1_000), bytes_behind: Some(600) };

    #[test]
    fn the_earlier_of_both_limits_counts() {
        let newest = Some(Timestamp(4_000));
        // 600 bytes in 3 s: 200 bytes a second, and 400 are left.
        for (retention_ms, retention_bytes, bytes, first) in [
            (None, None, None, None),
            (Some(7_000), None, None, Some((8_000, DeletingLimit::Time))),
            (None, Some(1_000), Some(400), Some((6_000, DeletingLimit::Size))),
            (Some(7_000), Some(1_000), Some(400), Some((6_000, DeletingLimit::Size))),
            (Some(4_000), Some(1_000), Some(400), Some((5_000, DeletingLimit::Time))),
            // The limit is exceeded, so the next pass deletes the record.
            (Some(7_000), Some(600), Some(0), Some((4_000, DeletingLimit::Size))),
            (Some(7_000), Some(100), Some(-500), Some((4_000, DeletingLimit::Size))),
        ] {
            let margin = headroom_of_record(&FIRST, retention_ms, retention_bytes, newest);
            assert_eq!(margin.bytes_left, bytes);
            let actual = margin.first_deletion().map(|(at, by)| (at.0, by));
            assert_eq!(actual, first, "{retention_ms:?} {retention_bytes:?}");
        }
    }

    #[test]
    fn without_a_rate_the_time_is_unknown() {
        let still = headroom_of_record(&FIRST, None, Some(1_000), Some(Timestamp(1_000)));
        assert_eq!((still.bytes_left, still.first_deletion()), (Some(400), None));
        let unknown = UncopiedFact { bytes_behind: None, ..FIRST };
        let margin = headroom_of_record(&unknown, None, Some(1_000), Some(Timestamp(4_000)));
        assert_eq!(margin, MirrorHeadroom::default());
        assert_eq!(
            headroom_of_record(&FIRST, None, Some(i64::MAX), Some(Timestamp(4_000))).size_limit_at,
            Some(Timestamp(i64::MAX))
        );
    }
}
