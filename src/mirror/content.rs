//! *Folds* the records of MirrorMaker 2's and Connect's internal topics and of `__consumer_offsets`: it reads them in
//! order and keeps the last value of each key, as compaction would.
//!
//! Memory use is bounded by the number of keys, not the number of records.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::connect_file::innermost_exception;
use super::properties::mask_property;
use super::syncs::{SyncThinning, SyncsFacts};
use crate::format::FormatError;
use crate::format::connect_record::{SourcePosition, connect_status, connector_config};
use crate::format::group_record::{ClassicGroupValue, GroupRecordKey, OffsetCommitValue};
use crate::format::mirror_record::{MirrorCheckpoint, MirrorHeartbeat, OffsetSync};
use crate::terms::{LeaderEpoch, Offset, Timestamp};

#[derive(Debug, Clone, Copy)]
pub struct InternalRecord<'a> {
    pub offset: Offset,
    pub timestamp: Timestamp,
    /// The key. Records without a key are ignored.
    pub key: &'a [u8],
    /// The value; `None` is a tombstone.
    pub value: Option<&'a [u8]>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum InternalTopic {
    OffsetSyncs,
    Checkpoints,
    Heartbeats,
    /// The source offsets of Connect's source connectors.
    Positions,
    /// Configurations of connectors.
    Configs,
    /// States of connectors and tasks.
    Statuses,
    Groups,
}

impl InternalTopic {
    /// Classifies a topic by its name, with any separator.
    pub fn from_name(name: &str) -> Option<Self> {
        let is_connect_topic = |suffix: &str| {
            name.starts_with(&format!("mm2-{suffix}."))
                || name.ends_with(&format!("-cluster-{suffix}"))
                || name == format!("connect-{suffix}")
        };
        Some(if name == "__consumer_offsets" {
            Self::Groups
        } else if name.starts_with("mm2-offset-syncs") {
            Self::OffsetSyncs
        } else if name.ends_with("internal") && name.contains("checkpoints") {
            Self::Checkpoints
        } else if name.ends_with("heartbeats") {
            Self::Heartbeats
        } else if is_connect_topic("offsets") {
            Self::Positions
        } else if is_connect_topic("configs") {
            Self::Configs
        } else if is_connect_topic("status") {
            Self::Statuses
        } else {
            return None;
        })
    }
}

/// The folded records of one partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InternalTopicContent {
    pub folded: FoldedRecords,
    pub records: u64,
    /// The number of records that could not be decoded.
    pub undecodable: u64,
    pub first_error: Option<String>,
    pub newest_timestamp: Option<Timestamp>,
}

/// The latest value of each key in a partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FoldedRecords {
    /// Offset syncs, by source topic and partition.
    OffsetSyncs(SyncsFacts),
    /// Checkpoints, by group, topic and partition.
    Checkpoints(ByGroup<CheckpointFact>),
    /// The newest heartbeat of each flow.
    Heartbeats(Vec<HeartbeatFact>),
    /// Connect's source offsets, by cluster, topic and partition.
    Positions(ByGroup<PositionFact>),
    /// Configurations, by connector.
    Configs(BTreeMap<String, BTreeMap<String, String>>),
    /// The states of connectors and tasks.
    Statuses(Vec<StatusFact>),
    /// The groups in a partition of `__consumer_offsets`.
    Groups(BTreeMap<String, GroupFacts>),
}

/// Values by topic and partition.
pub(crate) type ByPartition<T> = BTreeMap<String, BTreeMap<i32, T>>;
/// Values by group (or cluster), topic and partition.
pub(crate) type ByGroup<T> = BTreeMap<String, ByPartition<T>>;

/// The latest checkpoint of a group for one partition: the group's commit, translated to the target cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointFact {
    /// The group's commit on the source.
    pub upstream: Offset,
    /// The translated offset on the target.
    pub downstream: Offset,
    /// The largest source commit among the retained checkpoints of this key. It exceeds `upstream` if the group was
    /// rewound.
    pub highest_upstream: Offset,
    /// When MirrorMaker 2 wrote it.
    pub timestamp: Timestamp,
}

/// The newest heartbeat of a flow, which copies one source cluster to one target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeartbeatFact {
    /// The source of the flow whose worker wrote it.
    pub source: String,
    pub target: String,
    /// The time at which the heartbeat was emitted.
    pub timestamp: Timestamp,
}

/// A source connector's progress in one partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PositionFact {
    pub connector: String,
    /// The offset of the last record replicated.
    pub offset: Offset,
    pub timestamp: Timestamp,
}

/// A flow's last copied offsets, with one map for each partition of Connect's offsets topics on the target.
#[derive(Debug, Default)]
pub(super) struct ConnectPositions<'a>(pub(super) Vec<&'a ByPartition<PositionFact>>);

impl<'a> ConnectPositions<'a> {
    /// Returns the newest position of a source partition.
    pub(super) fn get(&self, topic: &str, partition: i32) -> Option<&'a PositionFact> {
        let found = self.0.iter().copied().filter_map(|topics| topics.get(topic)?.get(&partition));
        found.max_by_key(|fact| fact.timestamp)
    }
}

/// The state of a connector or task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusFact {
    pub connector: String,
    /// The task; `None` for the connector itself.
    pub task: Option<i32>,
    /// The state, such as `RUNNING` or `FAILED`.
    pub state: String,
    /// The last cause in the stack trace of a failure.
    pub cause: Option<String>,
    pub worker_id: String,
    /// The Kafka release, which 4.x workers report.
    pub version: Option<String>,
    pub timestamp: Timestamp,
}

/// The members and commits of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupFacts {
    /// `consumer`, `connect`; empty for a group that only commits; `None` where no record of the group itself was seen.
    pub protocol_type: Option<String>,
    /// The last known members: client ids, or member ids under the `consumer` protocol.
    pub members: Vec<String>,
    /// The state that a broker reports, such as `Empty`; `None` if read from disk.
    #[serde(default)]
    pub state: Option<String>,
    /// The time of the last state change.
    pub state_timestamp: Option<Timestamp>,
    pub commits: ByPartition<CommitFact>,
}

impl GroupFacts {
    /// Returns whether the group has members. Kafka then rejects offset changes from outside the group.
    pub fn is_active(&self) -> bool {
        let is_idle = |state: &str| matches!(state, "Empty" | "Dead" | "");
        !self.members.is_empty() || self.state.as_deref().is_some_and(|state| !is_idle(state))
    }
}

/// A group's committed offset for one partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitFact {
    /// The next offset that the group reads.
    pub offset: Offset,
    /// The leader epoch of the last record read.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The metadata string that the client attached.
    pub metadata: String,
    /// The commit time; `None` if it is unknown.
    pub timestamp: Option<Timestamp>,
    /// The offset of the commit record. The later record wins, whenever its transaction ended.
    pub record_offset: Offset,
}

impl InternalTopicContent {
    /// Creates the content of an empty partition.
    pub fn new(topic: InternalTopic, thinning: SyncThinning) -> Self {
        Self {
            folded: match topic {
                InternalTopic::OffsetSyncs => FoldedRecords::OffsetSyncs(SyncsFacts::new(thinning)),
                InternalTopic::Checkpoints => FoldedRecords::Checkpoints(BTreeMap::new()),
                InternalTopic::Heartbeats => FoldedRecords::Heartbeats(vec![]),
                InternalTopic::Positions => FoldedRecords::Positions(BTreeMap::new()),
                InternalTopic::Configs => FoldedRecords::Configs(BTreeMap::new()),
                InternalTopic::Statuses => FoldedRecords::Statuses(vec![]),
                InternalTopic::Groups => FoldedRecords::Groups(BTreeMap::new()),
            },
            records: 0,
            undecodable: 0,
            first_error: None,
            newest_timestamp: None,
        }
    }

    /// Folds in the next record.
    pub fn push(&mut self, record: &InternalRecord<'_>) {
        self.records += 1;
        self.newest_timestamp = self.newest_timestamp.max(Some(record.timestamp));
        let decoded = match &mut self.folded {
            FoldedRecords::OffsetSyncs(syncs) => {
                OffsetSync::decode(record.key, record.value).map(|(topic, partition, sync)| {
                    syncs.push(topic, partition, sync, record);
                })
            }
            FoldedRecords::Checkpoints(checkpoints) => push_checkpoint(checkpoints, record),
            FoldedRecords::Heartbeats(heartbeats) => push_heartbeat(heartbeats, record),
            FoldedRecords::Groups(groups) => push_group(groups, record),
            // Connect's topics also have records of other kinds, so an unknown record is no error.
            FoldedRecords::Positions(positions) => return push_position(positions, record),
            FoldedRecords::Configs(configs) => return push_config(configs, record),
            FoldedRecords::Statuses(statuses) => return push_status(statuses, record),
        };
        if let Err(error) = decoded {
            self.undecodable += 1;
            self.first_error.get_or_insert_with(|| format!("record at offset {}: {error}", record.offset));
        }
    }

    /// Describes the records that could not be decoded. A heartbeats topic with other content is an ordinary user
    /// topic, so it has no such problem.
    pub(crate) fn decoding_problem(&self) -> Option<String> {
        if matches!(self.folded, FoldedRecords::Heartbeats(_)) {
            return None;
        }
        let error = self.first_error.as_ref()?;
        Some(format!("{} of {} records could not be decoded; first error: {error}", self.undecodable, self.records))
    }
}

/// Sets the value of a partition, or removes it for `None`. A topic without partitions is removed too.
fn set_or_remove<T>(values: &mut ByPartition<T>, topic: &str, partition: i32, value: Option<T>) {
    match (values.get_mut(topic), value) {
        (Some(partitions), Some(value)) => _ = partitions.insert(partition, value),
        (None, Some(value)) => _ = values.insert(topic.to_owned(), BTreeMap::from([(partition, value)])),
        (Some(partitions), None) => {
            partitions.remove(&partition);
            if partitions.is_empty() {
                values.remove(topic);
            }
        }
        (None, None) => {}
    }
}

fn push_config(configs: &mut BTreeMap<String, BTreeMap<String, String>>, record: &InternalRecord<'_>) {
    match connector_config(record.key, record.value) {
        Some((name, Some(properties))) => _ = configs.insert(name, properties.into_iter().map(mask_property).collect()),
        Some((name, None)) => _ = configs.remove(&name),
        None => {}
    }
}

fn push_checkpoint(checkpoints: &mut ByGroup<CheckpointFact>, record: &InternalRecord<'_>) -> Result<(), FormatError> {
    let ((group, topic, partition), checkpoint) = MirrorCheckpoint::decode(record.key, record.value)?;
    let new_fact = |highest_so_far: Offset| {
        checkpoint.map(|checkpoint| CheckpointFact {
            upstream: checkpoint.upstream,
            downstream: checkpoint.downstream,
            highest_upstream: highest_so_far.max(checkpoint.upstream),
            timestamp: record.timestamp,
        })
    };
    // Update in place where possible, which spares each record an allocation of the group name.
    let previous = checkpoints.get_mut(group).and_then(|topics| topics.get_mut(topic)?.get_mut(&partition));
    if let Some(previous) = previous
        && let Some(fact) = new_fact(previous.highest_upstream)
    {
        *previous = fact;
        return Ok(());
    }
    set_or_remove(checkpoints.entry(group.to_owned()).or_default(), topic, partition, new_fact(Offset(i64::MIN)));
    Ok(())
}

fn push_heartbeat(heartbeats: &mut Vec<HeartbeatFact>, record: &InternalRecord<'_>) -> Result<(), FormatError> {
    let Some(beat) = MirrorHeartbeat::decode(record.key, record.value)? else {
        return Ok(());
    };
    match heartbeats.iter_mut().find(|fact| fact.source == beat.source && fact.target == beat.target) {
        Some(fact) => fact.timestamp = beat.timestamp,
        None => heartbeats.push(HeartbeatFact {
            source: beat.source.to_owned(),
            target: beat.target.to_owned(),
            timestamp: beat.timestamp,
        }),
    }
    Ok(())
}

fn push_position(positions: &mut ByGroup<PositionFact>, record: &InternalRecord<'_>) {
    // The topic also holds the offsets of other connectors.
    let Some(position) = SourcePosition::parse(record.key, record.value) else {
        return;
    };
    let fact = position.offset.map(|offset| PositionFact {
        connector: position.connector,
        offset,
        timestamp: record.timestamp,
    });
    let topics = positions.entry(position.cluster).or_default();
    set_or_remove(topics, &position.topic, position.partition, fact);
}

fn push_status(statuses: &mut Vec<StatusFact>, record: &InternalRecord<'_>) {
    // Most records only list the topics that a connector used.
    let Some((connector, task, status)) = connect_status(record.key, record.value) else {
        return;
    };
    let is_same_task = |fact: &StatusFact| fact.connector == connector && fact.task == task;
    let Some(status) = status else {
        return statuses.retain(|fact| !is_same_task(fact));
    };
    let previous = statuses.iter_mut().find(|fact| is_same_task(fact));
    let fact = StatusFact {
        connector,
        task,
        state: status.state,
        cause: status.trace.as_deref().and_then(innermost_exception),
        worker_id: status.worker_id,
        // A restart's record has no version.
        version: status.version.or_else(|| previous.as_ref()?.version.clone()),
        timestamp: record.timestamp,
    };
    match previous {
        Some(previous) => *previous = fact,
        None => statuses.push(fact),
    }
}

/// Applies a record of `__consumer_offsets`. A group that tombstones have left without any data is removed.
fn push_group(groups: &mut BTreeMap<String, GroupFacts>, record: &InternalRecord<'_>) -> Result<(), FormatError> {
    let key = GroupRecordKey::decode(record.key)?;
    match key {
        GroupRecordKey::Commit { group, topic, partition } => {
            let fact = record.value.map(|value| decode_commit(value, record)).transpose()?;
            let commits = &mut group_entry(groups, group).commits;
            let previous = commits.get(topic).and_then(|partitions| partitions.get(&partition));
            if previous.is_none_or(|previous| previous.record_offset <= record.offset) {
                set_or_remove(commits, topic, partition, fact);
            }
        }
        GroupRecordKey::Classic { group } if let Some(value) = record.value => {
            let value = ClassicGroupValue::decode(value)?;
            let facts = group_entry(groups, group);
            facts.protocol_type = Some(value.protocol_type.to_owned());
            facts.members = value.members.into_iter().map(str::to_owned).collect();
            facts.state_timestamp = value.current_state_timestamp;
        }
        GroupRecordKey::Consumer { group } if record.value.is_some() => {
            let facts = group_entry(groups, group);
            facts.protocol_type = Some("consumer".to_owned());
            facts.state_timestamp = Some(record.timestamp);
        }
        GroupRecordKey::Classic { group } | GroupRecordKey::Consumer { group } => clear_deleted_group(groups, group),
        GroupRecordKey::Member { group, member } => {
            let members = &mut group_entry(groups, group).members;
            members.retain(|other| other != member);
            if record.value.is_some() {
                members.push(member.to_owned());
            }
        }
        GroupRecordKey::Other { .. } => {}
    }
    if let Some(group) = key.group()
        && groups.get(group) == Some(&GroupFacts::default())
    {
        groups.remove(group);
    }
    Ok(())
}

fn group_entry<'a>(groups: &'a mut BTreeMap<String, GroupFacts>, group: &str) -> &'a mut GroupFacts {
    groups.entry(group.to_owned()).or_default()
}

/// Keeps the commits of the group, which have their own tombstones.
fn clear_deleted_group(groups: &mut BTreeMap<String, GroupFacts>, group: &str) {
    if let Some(facts) = groups.get_mut(group) {
        facts.protocol_type = None;
        facts.members.clear();
        facts.state_timestamp = None;
    }
}

fn decode_commit(value: &[u8], record: &InternalRecord<'_>) -> Result<CommitFact, FormatError> {
    let value = OffsetCommitValue::decode(value)?;
    Ok(CommitFact {
        offset: value.offset,
        leader_epoch: value.leader_epoch,
        metadata: value.metadata.to_owned(),
        timestamp: Some(value.commit_timestamp),
        record_offset: record.offset,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::testing::hex;

    fn push(content: &mut InternalTopicContent, offset: i64, key: &[u8], value: Option<&[u8]>) {
        content.push(&InternalRecord { offset: Offset(offset), timestamp: Timestamp(offset), key, value });
    }

    fn commit(offset: i64) -> Vec<u8> {
        let mut value = vec![0, 3];
        value.extend(offset.to_be_bytes());
        value.extend(hex("ffffffff00000000018bcfe56800"));
        value
    }

    #[test]
    fn internal_topics_are_recognized_by_name() {
        for (name, topic) in [
            ("__consumer_offsets", Some(InternalTopic::Groups)),
            ("mm2-offset-syncs.b.internal", Some(InternalTopic::OffsetSyncs)),
            ("mm2-offset-syncs_b_internal", Some(InternalTopic::OffsetSyncs)),
            ("a_checkpoints_internal", Some(InternalTopic::Checkpoints)),
            ("b.a.heartbeats", Some(InternalTopic::Heartbeats)),
            ("mm2-offsets.a.internal", Some(InternalTopic::Positions)),
            ("mirrormaker2-cluster-configs", Some(InternalTopic::Configs)),
            ("connect-status", Some(InternalTopic::Statuses)),
            ("orders", None),
            ("checkpoints", None),
        ] {
            assert_eq!(InternalTopic::from_name(name), topic, "{name}");
        }
    }

    #[test]
    fn the_later_commit_record_wins_in_any_order() {
        let mut content = InternalTopicContent::new(InternalTopic::Groups, SyncThinning::Cursor);
        let key = hex("0001000167000174" /* g, t */);
        let key = [key, vec![0, 0, 0, 0]].concat();
        push(&mut content, 7, &key, Some(&commit(70)));
        // An earlier record whose transaction ended later.
        push(&mut content, 3, &key, Some(&commit(30)));
        let FoldedRecords::Groups(groups) = &content.folded else { panic!() };
        assert_eq!(groups["g"].commits["t"][&0].offset, Offset(70));
        push(&mut content, 8, &key, None);
        let FoldedRecords::Groups(groups) = &content.folded else { panic!() };
        assert!(groups.is_empty());
        push(&mut content, 9, &key, Some(&[0, 9]));
        assert_eq!(content.undecodable, 1);
        assert_eq!(content.first_error.as_deref(), Some("record at offset 9: unknown version 9 at byte 0"));
    }

    #[test]
    fn the_last_cause_of_a_trace_is_reported() {
        let mut content = InternalTopicContent::new(InternalTopic::Statuses, SyncThinning::Cursor);
        let running = br#"{"state":"RUNNING","trace":null,"worker_id":"w","version":"4.3.1"}"#;
        let failed = br#"{"state":"FAILED","trace":"A: x\n\tat y\nCaused by: B: z\nCaused by: C: too large\n\tat q","worker_id":"w","version":null}"#;
        push(&mut content, 0, b"status-task-c-0", Some(running));
        push(&mut content, 1, b"status-task-c-0", Some(failed));
        let FoldedRecords::Statuses(statuses) = &content.folded else { panic!() };
        assert_eq!(statuses[0].cause.as_deref(), Some("C: too large"));
        assert_eq!(statuses[0].version.as_deref(), Some("4.3.1"));
    }

    #[test]
    fn secrets_are_hidden() {
        let mut content = InternalTopicContent::new(InternalTopic::Configs, SyncThinning::Cursor);
        let value = br#"{"properties":{"source.cluster.sasl.jaas.config":"x","topics":"t"}}"#;
        push(&mut content, 0, b"connector-c", Some(value));
        let FoldedRecords::Configs(configs) = &content.folded else { panic!() };
        assert_eq!(configs["c"]["source.cluster.sasl.jaas.config"], "[hidden]");
        assert_eq!(configs["c"]["topics"], "t");
    }
}
