//! Merges the partition dirs of all hosts with the readable records into topics, and chooses each partition's leader.

use std::collections::{BTreeMap, BTreeSet};

use super::assignment::two_ids;
use super::facts::{NodeFacts, ReplicaFacts, choose_dir};
use super::refusal::{Refusal, RefusalKind};
use crate::cluster::inspection::ReadableRecords;
use crate::cluster::{PartitionImage, TopicImage};
use crate::format::metadata_record::{BrokerIds, PartitionRecord};
use crate::terms::{LeaderEpoch, Uuid};

/// Epochs grow by this much. Elections without a write leave no trace on disk, and clients remember their epochs.
pub(super) const EPOCH_MARGIN: i32 = 1000;
/// The directory id of a replica whose broker has not reported its log dir yet.
const UNASSIGNED_DIRECTORY: Uuid = Uuid(1_u128.to_be_bytes());

/// A replica with the id of its node.
pub(super) type Holder<'a> = (i32, &'a ReplicaFacts);

/// A topic as the disks and the readable records show it.
#[derive(Debug)]
pub(super) struct Topic<'a> {
    pub(super) id: Uuid,
    pub(super) recorded: Option<&'a TopicImage>,
    /// The replicas of each partition, at most one for each node.
    pub(super) holders: BTreeMap<i32, Vec<Holder<'a>>>,
    /// The highest partition that only a checkpoint still names, or -1.
    pub(super) last_checkpointed: i32,
}

/// Whether the partition dirs or the readable records are right where they differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Authority {
    /// Records are lost, so an unknown stray may be a wanted partition.
    Dirs,
    /// The records are complete up to their end.
    Records,
}

/// Returns all topics by name.
pub(super) fn topics<'a>(
    records: &'a ReadableRecords,
    nodes: &[&'a NodeFacts],
    authority: Authority,
) -> Result<BTreeMap<&'a str, Topic<'a>>, Refusal> {
    let image = &records.image;
    let recorded_partition = |replica: &ReplicaFacts| {
        let topic = image.topic(image.topic_name(replica.topic_id)?)?;
        topic.partitions.get(replica.partition)
    };
    let is_assigned = |(node, replica): &Holder<'_>| {
        !replica.is_stray || recorded_partition(replica).is_some_and(|partition| partition.replicas.contains(node))
    };
    let all = nodes.iter().flat_map(|&node| node.replicas.iter().map(move |replica| (node.node_id, replica)));
    let key = |replica: &ReplicaFacts| (replica.topic_id, replica.partition);
    let assigned: BTreeSet<_> = all.clone().filter(is_assigned).map(|(_, replica)| key(replica)).collect();
    // A lost record may have moved a partition to the node that now holds it as a stray.
    let may_have_moved = |replica: &ReplicaFacts| {
        authority == Authority::Dirs
            && recorded_partition(replica).is_none_or(|partition| {
                replica.end.highest_epoch > partition.leader_epoch.0 || !assigned.contains(&key(replica))
            })
    };
    let is_wanted = |holder: &Holder<'_>| {
        !records.deleted_topics.contains(&holder.1.topic_id) && (is_assigned(holder) || may_have_moved(holder.1))
    };
    let all: Vec<Holder<'a>> = all.filter(is_wanted).collect();
    let names = names(records, &all)?;
    let mut first: BTreeMap<&str, Holder<'a>> = BTreeMap::new();
    let mut dirs: BTreeMap<(&'a str, i32, i32), Vec<&'a ReplicaFacts>> = BTreeMap::new();
    for &(node, replica) in &all {
        let Some(&name) = names.get(&replica.topic_id) else {
            return Err(RefusalKind::Incomplete
                .because(format!(
                    "Kafka shortened the topic name in the stray dir of {} on node {node}",
                    replica.name()
                ))
                .hint("Rename that directory to TOPIC-PARTITION with the topic's full name."));
        };
        let other = *first.entry(name).or_insert((node, replica));
        if other.1.topic_id != replica.topic_id {
            return Err(two_ids(name, other, (node, replica)));
        }
        dirs.entry((name, replica.partition, node)).or_default().push(replica);
    }
    let recorded = |topic: &'a TopicImage| Topic {
        id: topic.topic_id,
        recorded: Some(topic),
        holders: BTreeMap::new(),
        last_checkpointed: -1,
    };
    let mut topics: BTreeMap<&str, Topic<'a>> = image.topics().map(|(name, topic)| (name, recorded(topic))).collect();
    for ((name, number, node), dirs) in dirs {
        let Some(replica) = choose_dir(node, &dirs, |dir| *dir)? else {
            continue;
        };
        let unrecorded =
            || Topic { id: replica.topic_id, recorded: None, holders: BTreeMap::new(), last_checkpointed: -1 };
        let topic = topics.entry(name).or_insert_with(unrecorded);
        if topic.id != replica.topic_id {
            if authority == Authority::Records {
                return Err(RefusalKind::Conflict
                    .because(format!(
                        "topic {name} has two ids: {} in the metadata log, and {} in {} on node {node}",
                        topic.id,
                        replica.topic_id,
                        replica.name()
                    ))
                    .hint(
                        "If the topic was created again, move the directories with the old id out of the log dirs.",
                    ));
            }
            *topic = unrecorded();
        }
        topic.holders.entry(number).or_default().push((node, replica));
    }
    Ok(topics)
}

/// Returns the name of each topic id. It has none if only shortened names are known.
fn names<'a>(records: &'a ReadableRecords, all: &[Holder<'a>]) -> Result<BTreeMap<Uuid, &'a str>, Refusal> {
    let mut names: BTreeMap<Uuid, &str> = records.image.topics().map(|(name, topic)| (topic.topic_id, name)).collect();
    for &(node, replica) in all.iter().filter(|(_, replica)| !replica.may_have_short_name()) {
        let name = *names.entry(replica.topic_id).or_insert(&replica.topic);
        if name != replica.topic {
            return Err(RefusalKind::Conflict
                .because(format!("{} on node {node} has the id {} of topic {name}", replica.name(), replica.topic_id))
                .hint("Correct its partition.metadata, or move the directory out of the log dirs."));
        }
    }
    Ok(names)
}

impl Topic<'_> {
    pub(super) fn recorded_partition(&self, number: i32) -> Option<&PartitionImage> {
        self.recorded?.partitions.get(number)
    }

    /// Returns the replicas of a recorded partition that are on other nodes than the records say.
    pub(super) fn newcomers(&self, number: i32) -> impl Iterator<Item = &Holder<'_>> {
        let recorded = self.recorded_partition(number);
        let holders = self.holders.get(&number).into_iter().flatten();
        holders.filter(move |(node, _)| recorded.is_some_and(|partition| !partition.replicas.contains(node)))
    }

    /// Returns the highest partition number that is known.
    pub(super) fn last_partition(&self) -> i32 {
        let recorded = self.recorded.and_then(|topic| topic.partitions.numbered().last()).map(|(number, _)| *number);
        recorded.max(self.holders.keys().next_back().copied()).unwrap_or(0)
    }

    /// Returns the record of partition `number`. `reported` are the brokers whose directories are known.
    ///
    /// Only the leader is in sync, because nothing shows that the others are. Kafka adds them once they have caught up.
    pub(super) fn partition(&self, number: i32, reported: &BTreeSet<i32>) -> PartitionRecord {
        let recorded = self.recorded_partition(number);
        let holders = self.holders.get(&number).map_or(&[][..], Vec::as_slice);
        let mut replicas: BrokerIds = recorded.map_or_default(|partition| partition.replicas.clone());
        // Each replica on a new node takes the place of one whose directory is gone.
        let mut moves = self.newcomers(number).count();
        replicas.retain(|node| {
            let has_left = moves > 0 && reported.contains(node) && !holders.iter().any(|(id, _)| id == node);
            moves -= usize::from(has_left);
            !has_left
        });
        for (node, _) in holders {
            if !replicas.contains(node) {
                replicas.push(*node);
            }
        }
        if replicas.is_empty() {
            replicas.extend(reported.first().copied());
        } else if recorded.is_none() {
            // Spread the preferred leaders.
            let turn = (usize::try_from(number).unwrap_or(0) + usize::from(self.id.0[15])) % replicas.len();
            replicas.rotate_left(turn);
        }
        let holder = |node: &i32| holders.iter().find(|(id, _)| id == node).map(|(_, replica)| *replica);
        // The recorded ISR is outdated once a new node has records of a later epoch.
        let is_current = |partition: &&PartitionImage| {
            self.newcomers(number).all(|(_, replica)| replica.end.last_epoch <= partition.leader_epoch.0)
        };
        let in_sync = recorded.filter(is_current).map_or(&[][..], PartitionImage::leader_candidates);
        // A replica that was out of sync does not lead while one that was in sync may come back.
        let has_holder_in_sync = in_sync.iter().any(|node| holder(node).is_some());
        let awaited = if has_holder_in_sync { None } else { in_sync.iter().find(|node| !reported.contains(*node)) };
        // The last of equal maxima wins, which is the first replica here.
        let newest = replicas
            .iter()
            .rev()
            .max_by_key(|node| holder(node).map(|replica| (replica.end.last_epoch, replica.end.end_offset)));
        let leader = awaited.or(newest).copied().unwrap_or(-1);
        let epochs = holders.iter().map(|(_, replica)| replica.end.highest_epoch);
        let epoch = epochs.chain(recorded.map(|partition| partition.leader_epoch.0)).max().unwrap_or(0).max(0);
        let directory = |node| holder(node).and_then(|replica| replica.directory_id).unwrap_or(UNASSIGNED_DIRECTORY);
        PartitionRecord {
            topic_id: self.id,
            partition: number,
            directories: replicas.iter().map(directory).collect(),
            isr: BrokerIds::from(&[leader]),
            leader,
            leader_epoch: LeaderEpoch(epoch.saturating_add(EPOCH_MARGIN)),
            partition_epoch: recorded.map_or(0, |partition| partition.partition_epoch).saturating_add(EPOCH_MARGIN),
            replicas,
            elr: BrokerIds::new(),
            last_known_elr: BrokerIds::new(),
        }
    }
}
