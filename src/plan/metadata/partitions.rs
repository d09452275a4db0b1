//! Matches the partition dirs with the metadata.
//!
//! A *rebuild* writes a new KRaft metadata log after records were lost. For that, `merge_topics` joins all hosts' dirs
//! with the readable records, and chooses each partition's leader. `KnownPartitions` compares this host's dirs with the
//! metadata that the node will run on. A *stray* is a dir that Kafka has renamed to `-stray`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::node::{LocalNode, LocalReplica, NodeFacts, ReplicaFacts, choose_dir};
use super::refusal::{MetadataRefusal, RefusalKind, listed};
use crate::format::file_name::delete_dir_name;
use crate::format::metadata_record::{BrokerIds, PartitionRecord};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::inspection::ReadableRecords;
use crate::metadata::{MetadataImage, PartitionImage, TopicImage};
use crate::plan::{DirRepair, hex};
use crate::terms::{LeaderEpoch, TopicPartition, Uuid};

/// A rebuild raises epochs by this much, because clients may remember elections that left no trace on disk.
pub(super) const EPOCH_MARGIN: i32 = 1000;
/// The directory id of a replica whose broker has not reported its log dir yet.
const UNASSIGNED_DIRECTORY: Uuid = Uuid(1_u128.to_be_bytes());

/// A replica with the id of its node.
pub(super) type Holder<'a> = (i32, &'a ReplicaFacts);

/// A topic as the disks and the readable records show it.
#[derive(Debug)]
pub(super) struct MergedTopic<'a> {
    pub(super) id: Uuid,
    pub(super) recorded: Option<&'a TopicImage>,
    /// The replicas of each partition, at most one for each node.
    pub(super) holders: BTreeMap<i32, Vec<Holder<'a>>>,
    /// The highest partition that has no directory and no record, but is in an offset checkpoint; -1 if there is none.
    pub(super) last_checkpointed: i32,
}

impl<'a> MergedTopic<'a> {
    fn new(id: Uuid, recorded: Option<&'a TopicImage>) -> Self {
        Self { id, recorded, holders: BTreeMap::new(), last_checkpointed: -1 }
    }

    pub(super) fn recorded_partition(&self, number: i32) -> Option<&PartitionImage> {
        self.recorded?.partitions.get(number)
    }

    /// Returns the replicas of a recorded partition that are on other nodes than the records say.
    pub(super) fn unassigned_holders(&self, number: i32) -> impl Iterator<Item = &Holder<'_>> {
        let recorded = self.recorded_partition(number);
        let holders = self.holders.get(&number).into_iter().flatten();
        holders.filter(move |(node, _)| recorded.is_some_and(|partition| !partition.replicas.contains(node)))
    }

    pub(super) fn last_partition(&self) -> i32 {
        let recorded = self.recorded.and_then(|topic| topic.partitions.numbered().last()).map(|(number, _)| *number);
        recorded.max(self.holders.keys().next_back().copied()).unwrap_or(0)
    }

    /// Returns the recorded replicas of a partition, corrected by the `holders` of its directories. Only the brokers in
    /// `reported`, whose directories are known, can be seen to have lost the partition.
    fn assigned_brokers(&self, number: i32, holders: &[Holder<'_>], reported: &BTreeSet<i32>) -> BrokerIds {
        let recorded = self.recorded_partition(number);
        let mut replicas: BrokerIds = recorded.map_or_default(|partition| partition.replicas.clone());
        // Each replica found on an unassigned node was reassigned there, so drop one node that has no directory.
        let mut moves = self.unassigned_holders(number).count();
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
        replicas
    }

    /// Returns the record of partition `number`. `reported` are the brokers whose directories are known.
    ///
    /// Only the leader is in sync, because nothing shows that the others are. Kafka adds them once they have caught up.
    pub(super) fn partition_record(&self, number: i32, reported: &BTreeSet<i32>) -> PartitionRecord {
        let recorded = self.recorded_partition(number);
        let holders = self.holders.get(&number).map_or(&[][..], Vec::as_slice);
        let replicas = self.assigned_brokers(number, holders, reported);
        let holder = |node: &i32| holders.iter().find(|(id, _)| id == node).map(|(_, replica)| *replica);
        // The recorded ISR is outdated once a new node has records of a later epoch.
        let is_current = |partition: &&PartitionImage| {
            self.unassigned_holders(number).all(|(_, replica)| replica.end.last_epoch <= partition.leader_epoch.0)
        };
        // The candidates are the ISR, or the eligible leader replicas if that is empty.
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

/// Whether the partition dirs or the readable records are right where they differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Authority {
    /// Records are lost, so an unknown stray may be a wanted partition.
    Dirs,
    /// The records are complete up to their end.
    Records,
}

/// Returns the dirs of `nodes` that a rebuild uses. Those of deleted topics are left out. A stray counts only if the
/// records assign it to its node, or a lost record may have.
fn usable_dirs<'a>(records: &ReadableRecords, nodes: &[&'a NodeFacts], authority: Authority) -> Vec<Holder<'a>> {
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
    let counts = |holder: &Holder<'_>| {
        !records.deleted_topics.contains(&holder.1.topic_id) && (is_assigned(holder) || may_have_moved(holder.1))
    };
    all.filter(counts).collect()
}

/// Merges the recorded topics with the partition dirs of all `nodes`. Refuses if the dirs give a topic two ids.
pub(super) fn merge_topics<'a>(
    records: &'a ReadableRecords,
    nodes: &[&'a NodeFacts],
    authority: Authority,
) -> Result<BTreeMap<&'a str, MergedTopic<'a>>, MetadataRefusal> {
    let all = usable_dirs(records, nodes, authority);
    let names = topic_names(records, &all)?;
    let mut first_dir_of_topic: BTreeMap<&str, Holder<'a>> = BTreeMap::new();
    let mut dirs: BTreeMap<(&'a str, i32, i32), Vec<&'a ReplicaFacts>> = BTreeMap::new();
    for &(node, replica) in &all {
        let Some(&name) = names.get(&replica.topic_id) else {
            let dir = replica.name();
            return Err(RefusalKind::Incomplete
                .because(format!("Kafka shortened the topic name in the stray dir of {dir} on node {node}"))
                .hint("Rename that directory to TOPIC-PARTITION with the topic's full name."));
        };
        let other = *first_dir_of_topic.entry(name).or_insert((node, replica));
        if other.1.topic_id != replica.topic_id {
            return Err(two_ids(name, other, (node, replica)));
        }
        dirs.entry((name, replica.partition, node)).or_default().push(replica);
    }
    let mut topics: BTreeMap<&str, MergedTopic<'a>> =
        records.image.topics().map(|(name, topic)| (name, MergedTopic::new(topic.topic_id, Some(topic)))).collect();
    for ((name, number, node), dirs) in dirs {
        // A node can have both a live and a stray dir. The stray is chosen only if the live one never had a record.
        let Some(replica) = choose_dir(node, &dirs, |dir| *dir)? else { continue };
        let unrecorded = || MergedTopic::new(replica.topic_id, None);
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
            // Records are lost, so the dirs win: the topic counts as created again with their id.
            *topic = unrecorded();
        }
        topic.holders.entry(number).or_default().push((node, replica));
    }
    Ok(topics)
}

/// Returns the name of each topic id. Kafka shortens a long topic name in a stray dir, so such a dir gives no name.
fn topic_names<'a>(
    records: &'a ReadableRecords,
    all: &[Holder<'a>],
) -> Result<BTreeMap<Uuid, &'a str>, MetadataRefusal> {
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

/// The partitions that some metadata knows.
#[derive(Debug, Clone, Default)]
pub(crate) struct KnownPartitions {
    pub(crate) topics: BTreeMap<Uuid, String>,
    /// The replicas of each partition, by topic id and number.
    pub(crate) replicas: BTreeMap<(Uuid, i32), Vec<i32>>,
    pub(crate) deleted: BTreeSet<Uuid>,
}

/// What becomes of the `-stray` dirs.
#[derive(Debug, Default)]
pub(super) struct StrayRenames {
    pub(super) renames: Vec<(PathBuf, DirRepair)>,
    pub(super) findings: Vec<Finding>,
}

impl KnownPartitions {
    pub(crate) fn of(image: &MetadataImage, deleted: BTreeSet<Uuid>) -> Self {
        let mut known = Self { deleted, ..Self::default() };
        for (name, topic) in image.topics() {
            known.topics.insert(topic.topic_id, name.to_owned());
            for (number, partition) in topic.partitions.numbered() {
                known.replicas.insert((topic.topic_id, *number), partition.replicas.to_vec());
            }
        }
        known
    }

    pub(super) fn of_records(records: &ReadableRecords) -> Self {
        Self::of(&records.image, records.deleted_topics.clone())
    }

    /// Returns whether the partition is neither known nor known to be deleted.
    pub(super) fn lacks(&self, replica: &ReplicaFacts) -> bool {
        !self.replicas.contains_key(&(replica.topic_id, replica.partition)) && !self.deleted.contains(&replica.topic_id)
    }

    /// Returns the names of the node's partitions that this metadata lacks, without the strays.
    pub(super) fn unknown_local_dirs<'a>(&self, node: &'a LocalNode) -> Vec<&'a str> {
        let lacking = node.replicas.iter().filter(|replica| !replica.facts.is_stray && self.lacks(&replica.facts));
        lacking.map(|replica| replica.dir_name.as_str()).collect()
    }

    /// Returns the names of the partitions of other nodes that this metadata lacks, without the strays.
    pub(super) fn unknown_partitions_of(&self, nodes: &[NodeFacts]) -> BTreeSet<String> {
        let replicas = nodes.iter().flat_map(|node| &node.replicas);
        let lacking = replicas.filter(|replica| !replica.is_stray && self.lacks(replica));
        lacking.map(ReplicaFacts::name).collect()
    }

    /// Plans to rename back each stray that is assigned to the node.
    pub(super) fn restore_strays(&self, node: &LocalNode) -> Result<StrayRenames, MetadataRefusal> {
        self.restore_strays_among(node, node.replicas.iter())
    }

    /// Works like `restore_strays` on some of the node's dirs. A stray is not restored over a live dir with records. An
    /// empty live dir is renamed to `-delete`, to make way for it.
    pub(super) fn restore_strays_among<'a>(
        &self,
        node: &LocalNode,
        replicas: impl Iterator<Item = &'a LocalReplica>,
    ) -> Result<StrayRenames, MetadataRefusal> {
        let mut by_partition: BTreeMap<(&str, i32), Vec<&LocalReplica>> = BTreeMap::new();
        let mut staying_stray: BTreeSet<&str> = BTreeSet::new();
        for replica in replicas {
            let facts = &replica.facts;
            let assigned = self.replicas.get(&(facts.topic_id, facts.partition));
            let topic = match self.topics.get(&facts.topic_id) {
                _ if !facts.is_stray => &facts.topic,
                Some(topic) if assigned.is_some_and(|ids| ids.contains(&node.id())) => topic,
                _ => {
                    staying_stray.insert(&replica.dir_name);
                    continue;
                }
            };
            by_partition.entry((topic.as_str(), facts.partition)).or_default().push(replica);
        }
        let mut strays = StrayRenames::default();
        for ((topic, number), dirs) in by_partition {
            let Some(stray) = dirs.iter().find(|dir| dir.facts.is_stray) else { continue };
            if let Some(other) = dirs.iter().find(|dir| dir.facts.topic_id != stray.facts.topic_id) {
                return Err(two_ids(topic, (node.id(), &stray.facts), (node.id(), &other.facts)));
            }
            let chosen = choose_dir(node.id(), &dirs, |dir| &dir.facts)?.filter(|dir| dir.facts.is_stray);
            let others = dirs.iter().filter(|dir| chosen.is_none_or(|chosen| !std::ptr::eq(chosen, **dir)));
            let (unused, live): (Vec<&LocalReplica>, Vec<&LocalReplica>) =
                others.copied().partition(|dir| dir.facts.is_stray);
            staying_stray.extend(unused.iter().map(|dir| dir.dir_name.as_str()));
            let Some(chosen) = chosen else { continue };
            let partition = TopicPartition::new(topic, number);
            for empty in live {
                let to = delete_dir_name(&partition, &hex(&empty.facts.topic_id.0));
                strays.rename(empty, to, "Kafka created this empty directory in place of the stray one");
            }
            strays.rename(chosen, partition.to_string(), "the repaired metadata assigns this partition to the node");
        }
        if !staying_stray.is_empty() {
            let text = format!(
                "These directories stay stray, because the metadata does not assign them to this node or a newer replica exists: {}.",
                listed(staying_stray)
            );
            strays.findings.push(Finding::new(FindingCode::StrayPartition, Severity::Warning, text));
        }
        Ok(strays)
    }
}

impl StrayRenames {
    fn rename(&mut self, replica: &LocalReplica, to: String, reason: &str) {
        let repair = DirRepair::RenameDir { name: replica.dir_name.clone(), to, reason: reason.to_owned() };
        self.renames.push((replica.log_dir.clone(), repair));
    }
}

/// Refuses two directories, each with its node's id, that give one topic two ids.
fn two_ids(topic: &str, one: Holder<'_>, other: Holder<'_>) -> MetadataRefusal {
    let place = |(node, replica): Holder<'_>| {
        let kind = if replica.is_stray { "the stray dir of " } else { "" };
        let empty = if replica.is_empty() { " (it has no record)" } else { "" };
        format!("{} in {kind}{} on node {node}{empty}", replica.topic_id, replica.name())
    };
    let unwanted = match [one.1, other.1].map(|replica| (replica.is_empty(), replica.topic_id)) {
        [(true, id), (false, _)] | [(false, _), (true, id)] => {
            format!("the id {id}, unless the other one is of a topic that was deleted,")
        }
        _ => "the unwanted id".to_owned(),
    };
    RefusalKind::Conflict
        .because(format!("topic {topic} has two ids: {}, and {}", place(one), place(other)))
        .hint("The topic was created twice. If a node started on damaged metadata, the stray dirs hold its records.")
        .hint(format!(
            "Move all directories of {topic} with {unwanted} out of the log dirs, and run this command again. Each has \
             its id in partition.metadata."
        ))
}
