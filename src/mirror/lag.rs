//! The status of a MirrorMaker 2 *flow*, which copies one cluster to another: its topics, the lag of each partition,
//! and its latest activity. An offset *sync* pairs a record's offsets on the source and on the target.
//!
//! A partition's headroom is how long the mirror can be down before retention deletes records that it has not copied.

use std::collections::{BTreeMap, BTreeSet};

use super::content::{Positions, StatusFact};
use super::deployment::FAILURE_KEY;
use super::facts::{MirrorClusterFacts, MirrorFacts, MirrorLogFacts, UncopiedFact};
use super::flow::{Flow, FlowState, TopicVerdict};
use super::policy::HEARTBEATS;
use super::syncs::{SyncPair, SyncsFacts};
use super::translate::partition_syncs;
use crate::terms::{Offset, Timestamp};

/// Kafka's default of `retention.ms`: 7 days.
const DEFAULT_RETENTION_MS: i64 = 7 * 24 * 3_600_000;

/// The state of one flow.
#[derive(Debug, Clone)]
pub struct FlowStatus {
    /// The source's topics, each with why it is copied or not; those of Kafka and MirrorMaker 2 are left out.
    pub topics: Vec<(String, TopicVerdict)>,
    pub partitions: Vec<PartitionLag>,
    /// When the newest offset sync was written.
    pub last_sync: Option<Timestamp>,
    /// When the newest checkpoint was written.
    pub last_checkpoint: Option<Timestamp>,
    /// The newest heartbeat that came through the flow.
    pub heartbeat: Option<Timestamp>,
    /// The newest heartbeat of the flow's own worker, on the target.
    pub worker_heartbeat: Option<Timestamp>,
    /// The last reported states of its connectors and tasks. They remain RUNNING after a kill.
    pub tasks: Vec<StatusFact>,
    /// The clusters whose heartbeats reach the target, with the number of hops (as `MirrorClient` counts them).
    pub hops: BTreeMap<String, u32>,
    /// How many members the workers' group has; `None` if the target's groups are not known.
    pub workers: Option<usize>,
}

impl FlowStatus {
    /// Returns the total lag in records, and the number of partitions whose lag is unknown.
    pub(crate) fn behind(&self) -> (u64, usize) {
        let known = self.partitions.iter().filter_map(|lag| lag.behind);
        let unknown = self.partitions.iter().filter(|lag| lag.behind.is_none());
        (known.sum(), unknown.count())
    }

    pub(crate) fn copied_topics(&self) -> usize {
        self.topics.iter().filter(|(_, verdict)| verdict.is_copied() == Some(true)).count()
    }

    /// Checks whether a connector or a task has failed.
    pub(crate) fn has_failed(&self) -> bool {
        self.tasks.iter().any(|task| task.state == "FAILED")
    }

    /// Returns the worst state of a connector or task: one that failed, else the first that does not run.
    pub(crate) fn task_state(&self) -> Option<&StatusFact> {
        let failed = self.tasks.iter().find(|task| task.state == "FAILED");
        failed.or_else(|| self.tasks.iter().find(|task| task.state != "RUNNING")).or(self.tasks.first())
    }
}

/// How far one partition is copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionLag {
    /// The topic by its name on the source.
    pub topic: String,
    pub partition: i32,
    /// The topic by its name on the target.
    pub remote_topic: Option<String>,
    /// The source's log start offset and log end offset.
    pub source: Option<(Offset, Offset)>,
    /// The target's log start offset and log end offset.
    pub target: Option<(Offset, Offset)>,
    /// The offset of the last record that Connect knows to be copied.
    pub position: Option<Offset>,
    /// The newest sync.
    pub last_sync: Option<SyncPair>,
    /// The last copied source offset, estimated from the syncs and the log end offsets.
    pub copied: Option<Offset>,
    /// The lag in source offsets after `copied`; `None` if it is unknown.
    pub behind: Option<u64>,
    /// An upper bound on the lag, from the last offset that is certainly copied.
    pub behind_at_most: Option<u64>,
    /// The copied offsets that retention can delete before it reaches an uncopied one. A negative value means that it
    /// already has.
    pub headroom: Option<i64>,
    /// The same margin in time and bytes.
    pub retention: MirrorHeadroom,
    /// The timestamp of the last batch on the target.
    pub newest_copied: Option<Timestamp>,
    /// The timestamp of the last batch on the source.
    pub newest_written: Option<Timestamp>,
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
    pub by_time: Option<Timestamp>,
    /// The bytes that can still be appended before size-based retention deletes it. At 0 or less, the next pass does.
    pub bytes: Option<i64>,
    /// The time at which those bytes are reached, at the write rate since that record.
    pub by_size: Option<Timestamp>,
    /// Whether `by_time` assumes Kafka's default, because log dirs do not show the value in `server.properties`.
    pub by_default: bool,
}

impl MirrorHeadroom {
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

/// The retention limit that deletes a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RetainedBy {
    Time,
    Size,
}

impl RetainedBy {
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
    let (syncs_alias, syncs_topic) = flow.offset_syncs_topic();
    let syncs = facts.clusters.get(syncs_alias);
    let topics = topics(facts, flow);
    let heartbeats = flow.remote_topic(HEARTBEATS);
    let beat = |topic: &str| target.map_or(&[][..], |target| target.heartbeats(topic)).iter();
    let checkpoints = target.and_then(|target| target.content(&flow.checkpoints_topic(), 0));
    FlowStatus {
        partitions: if flow.state == FlowState::Active { partitions(facts, flow, &topics) } else { vec![] },
        topics,
        last_sync: syncs.and_then(|cluster| cluster.offset_syncs(&syncs_topic)).and_then(SyncsFacts::newest),
        last_checkpoint: checkpoints.and_then(|content| content.newest_timestamp),
        heartbeat: heartbeats.iter().flat_map(|topic| beat(topic)).map(|beat| beat.timestamp).max(),
        worker_heartbeat: beat(HEARTBEATS)
            .filter(|heartbeat| heartbeat.source == flow.name.source && heartbeat.target == flow.name.target)
            .map(|beat| beat.timestamp)
            .max(),
        tasks: with_reported_failures(flow, target.map_or_else(Vec::new, |cluster| tasks(flow, cluster))),
        hops: target.map_or_else(BTreeMap::new, |target| hops(flow, target)),
        workers: worker_count(facts, flow),
    }
}

/// Returns how many members the group of a dedicated MirrorMaker 2 has; `None` if the target's groups are not known.
pub(super) fn worker_count(facts: &MirrorFacts, flow: &Flow) -> Option<usize> {
    let groups = facts.groups_of(&flow.name.target)?;
    Some(groups.get(format!("{}-mm2", flow.name.source).as_str()).map_or(0, |group| group.members.len()))
}

/// Adds the failures that the configuration file reports. They replace the stored states of the same tasks.
fn with_reported_failures(flow: &Flow, stored: Vec<StatusFact>) -> Vec<StatusFact> {
    let reported = flow.config.iter().filter(|(key, _)| key.ends_with(FAILURE_KEY));
    let mut all: Vec<StatusFact> = reported.filter_map(|(_, json)| serde_json::from_str(&json.value).ok()).collect();
    let failed: BTreeSet<_> = all.iter().map(|status| (status.connector.clone(), status.task)).collect();
    all.extend(stored.into_iter().filter(|status| !failed.contains(&(status.connector.clone(), status.task))));
    all
}

/// Returns the states of a flow's connectors and tasks.
fn tasks(flow: &Flow, target: &MirrorClusterFacts) -> Vec<StatusFact> {
    // A dedicated worker has a topic for each source, named with dots whatever the policy's separator.
    let own = format!("mm2-status.{}.internal", flow.name.source);
    let dedicated = target.statuses(|topic| topic == own);
    // In Connect, all connectors share one topic. Match them by configuration, or else by name.
    let mut connectors = target.connectors();
    connectors.retain(|(_, _, config)| config.get("source.cluster.alias") == Some(&flow.name.source));
    let prefix = format!("{}.", flow.name);
    let mut shared = target.statuses(|topic| !topic.starts_with("mm2-status."));
    shared.retain(|status| {
        status.connector.starts_with(&prefix) || connectors.iter().any(|(_, name, _)| *name == status.connector)
    });
    dedicated.into_iter().chain(shared).cloned().collect()
}

/// Counts the hops from each cluster whose heartbeats are on the target, from the topic names.
fn hops(flow: &Flow, target: &MirrorClusterFacts) -> BTreeMap<String, u32> {
    let mut hops = BTreeMap::new();
    for topic in target.topics() {
        if !flow.policy.is_heartbeats(topic) {
            continue;
        }
        let mut name = topic;
        while let Some(source) = flow.policy.source(name) {
            if let Some(count) = flow.policy.hops(topic, source) {
                let known = hops.entry(source.to_owned()).or_insert(count);
                *known = count.min(*known);
            }
            match flow.policy.upstream(name) {
                Some(upstream) if upstream.len() < name.len() => name = upstream,
                _ => break,
            }
        }
    }
    hops
}

/// Returns the source's topics with their verdicts. Without the source, they are derived from the target's remote
/// topics.
fn topics(facts: &MirrorFacts, flow: &Flow) -> Vec<(String, TopicVerdict)> {
    if let Some(source) = facts.clusters.get(&flow.name.source) {
        return source.user_topics().into_iter().map(|topic| (topic.to_owned(), flow.topic(topic))).collect();
    }
    let Some(target) = facts.clusters.get(&flow.name.target) else {
        return vec![];
    };
    let remote = target
        .topics()
        .into_iter()
        .filter(|topic| !flow.policy.is_internal(topic))
        .filter(|topic| flow.policy.source(topic) == Some(flow.name.source.as_str()))
        .filter_map(|topic| flow.policy.upstream(topic));
    // Without the source's topics, only the copied ones are listed.
    let verdicts = remote.map(|topic| (topic.to_owned(), flow.topic(topic)));
    verdicts.filter(|(_, verdict)| verdict.is_copied() == Some(true)).collect()
}

fn partitions(facts: &MirrorFacts, flow: &Flow, topics: &[(String, TopicVerdict)]) -> Vec<PartitionLag> {
    let target = facts.clusters.get(&flow.name.target);
    let positions = target.map_or_default(|cluster| cluster.positions_of(&flow.name.source));
    let mut all = vec![];
    for (topic, verdict) in topics {
        if verdict.is_copied() != Some(true) {
            continue;
        }
        let remote = flow.remote_topic(topic);
        let mut numbers = BTreeSet::new();
        for (alias, name) in [(&flow.name.source, Some(topic)), (&flow.name.target, remote.as_ref())] {
            if let (Some(cluster), Some(name)) = (facts.clusters.get(alias), name) {
                numbers.extend(cluster.partitions(name));
            }
        }
        all.extend(numbers.into_iter().map(|partition| lag(facts, flow, &positions, topic, partition)));
    }
    all
}

fn lag(facts: &MirrorFacts, flow: &Flow, positions: &Positions<'_>, topic: &str, partition: i32) -> PartitionLag {
    let remote_topic = flow.remote_topic(topic);
    let log = |alias: &str, topic: &str| facts.clusters.get(alias)?.log(topic, partition);
    let source = log(&flow.name.source, topic);
    let target = remote_topic.as_deref().and_then(|remote| log(&flow.name.target, remote));
    let position = positions.get(topic, partition).map(|fact| fact.offset);
    let syncs = partition_syncs(facts, flow, topic, partition);
    let last_sync = syncs.flatten().map(|syncs| syncs.last);
    let ends = |log: &MirrorLogFacts| (log.log_start_offset, log.log_end_offset);
    let from = source.map(ends);
    let to = target.map(ends);
    // A partition of which nothing was copied has neither a source offset nor a sync.
    let is_tracked = syncs.is_some() || position.is_some();
    let certain = position.max(last_sync.map(|pair| pair.upstream));
    let copied = copied(certain, last_sync, from, to);
    PartitionLag {
        topic: topic.to_owned(),
        partition,
        remote_topic,
        source: from,
        target: to,
        position,
        last_sync,
        copied,
        behind: behind(from, copied, is_tracked),
        behind_at_most: behind(from, certain, is_tracked),
        headroom: from.zip(copied).map(|((start, _), copied)| copied.0 + 1 - start.0),
        retention: headroom(facts, flow, topic, partition, copied).unwrap_or_default(),
        newest_copied: target.and_then(|log| log.newest_timestamp),
        newest_written: source.and_then(|log| log.newest_timestamp),
    }
}

/// Estimates the last copied offset: the newest sync plus the target's records after it, capped at the source's end.
fn copied(
    certain: Option<Offset>,
    last_sync: Option<SyncPair>,
    from: Option<(Offset, Offset)>,
    to: Option<(Offset, Offset)>,
) -> Option<Offset> {
    let certain = certain?;
    let (Some(pair), Some((_, target_end))) = (last_sync, to) else {
        return Some(certain);
    };
    let after_sync = target_end.0.saturating_sub(1).saturating_sub(pair.downstream.0);
    let counted = pair.upstream.0.saturating_add(after_sync.max(0));
    let end = from.map_or(i64::MAX, |(_, end)| end.0.saturating_sub(1));
    Some(Offset(counted.min(end)).max(certain))
}

/// Counts the source offsets after `copied`; `from` has the source's log start and end. Without `copied`, all of them
/// count if the syncs were read (`is_tracked`), and otherwise the lag of a partition with records is unknown.
fn behind(from: Option<(Offset, Offset)>, copied: Option<Offset>, is_tracked: bool) -> Option<u64> {
    let (start, end) = from?;
    let last = match copied {
        // A recreated source ends before the copied offset of the old one.
        Some(copied) if copied >= end => return None,
        Some(copied) => copied.0.max(start.0 - 1),
        None if is_tracked || start == end => start.0 - 1,
        None => return None,
    };
    u64::try_from(end.0 - 1 - last).ok()
}

/// Returns the headroom of a partition of the source that is copied up to `copied`.
fn headroom(
    facts: &MirrorFacts,
    flow: &Flow,
    topic: &str,
    partition: i32,
    copied: Option<Offset>,
) -> Option<MirrorHeadroom> {
    let source = facts.clusters.get(&flow.name.source)?;
    let first = source.uncopied.get(topic)?.get(&partition)?;
    let was_copied_since = copied >= Some(first.offset);
    let deletes = source.topic_setting(topic, "cleanup.policy").is_none_or(|policy| policy.contains("delete"));
    if was_copied_since || !deletes {
        return None;
    }
    let limit = |key: &str| source.topic_setting(topic, key)?.parse::<i64>().ok().filter(|limit| *limit >= 0);
    let newest = source.log(topic, partition)?.newest_timestamp;
    let by_default = source.topic_setting(topic, "retention.ms").is_none();
    let keeps_ms = limit("retention.ms").or(by_default.then_some(DEFAULT_RETENTION_MS));
    Some(MirrorHeadroom { by_default, ..headroom_of_record(first, keeps_ms, limit("retention.bytes"), newest) })
}

fn headroom_of_record(
    first: &UncopiedFact,
    keeps_ms: Option<i64>,
    keeps_bytes: Option<i64>,
    newest: Option<Timestamp>,
) -> MirrorHeadroom {
    let written = first.bytes_behind.map(|bytes| i64::try_from(bytes).unwrap_or(i64::MAX));
    let bytes = keeps_bytes.zip(written).map(|(keeps, written)| keeps.saturating_sub(written));
    MirrorHeadroom {
        by_time: keeps_ms.map(|keeps| Timestamp(first.timestamp.0.saturating_add(keeps))),
        bytes,
        by_default: false,
        by_size: bytes
            .zip(written)
            .zip(newest)
            .and_then(|((left, written), newest)| time_at_rate(left, written, first.timestamp, newest)),
    }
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
        let copied = copied(certain, Some(pair), ends(0, 2100), ends(0, 1500));
        assert_eq!(copied, Some(Offset(1999)));
        assert_eq!(behind(ends(0, 2100), copied, true), Some(100));
        assert_eq!(behind(ends(0, 2100), None, true), Some(2100));
        assert_eq!(behind(ends(0, 2100), None, false), None);
        assert_eq!(behind(ends(7, 7), None, false), Some(0));
        assert_eq!(behind(ends(0, 4), Some(Offset(9)), true), None);
        assert_eq!(behind(ends(35, 50), Some(Offset(9)), true), Some(15));
    }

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
            let margin = headroom_of_record(&FIRST, keeps_ms, keeps_bytes, newest);
            assert_eq!(margin.bytes, bytes);
            let actual = margin.first().map(|(at, by)| (at.0, by));
            assert_eq!(actual, first, "{keeps_ms:?} {keeps_bytes:?}");
        }
    }

    #[test]
    fn without_a_rate_the_time_is_unknown() {
        let still = headroom_of_record(&FIRST, None, Some(1_000), Some(Timestamp(1_000)));
        assert_eq!((still.bytes, still.first()), (Some(400), None));
        let unknown = UncopiedFact { bytes_behind: None, ..FIRST };
        let margin = headroom_of_record(&unknown, None, Some(1_000), Some(Timestamp(4_000)));
        assert_eq!(margin, MirrorHeadroom::default());
        assert_eq!(
            headroom_of_record(&FIRST, None, Some(i64::MAX), Some(Timestamp(4_000))).by_size,
            Some(Timestamp(i64::MAX))
        );
    }
}
