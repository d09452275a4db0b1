//! Compares this host's partition dirs with the metadata that the node will run on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::facts::{NodeFacts, ReplicaFacts, choose_dir};
use super::node::{LocalNode, LocalReplica};
use super::refusal::{Refusal, RefusalKind, listed};
use crate::cluster::MetadataImage;
use crate::format::file_name::delete_dir_name;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{Repair, hex};
use crate::terms::{TopicPartition, Uuid};

/// The partitions that some metadata knows.
#[derive(Debug, Clone, Default)]
pub(crate) struct Assignment {
    pub(crate) topics: BTreeMap<Uuid, String>,
    /// The replicas of each partition, by topic id and number.
    pub(crate) replicas: BTreeMap<(Uuid, i32), Vec<i32>>,
    pub(crate) deleted: BTreeSet<Uuid>,
}

/// What becomes of the `-stray` dirs.
#[derive(Debug, Default)]
pub(super) struct Strays {
    /// The renames with their log dirs, in order.
    pub(super) renames: Vec<(PathBuf, Repair)>,
    pub(super) findings: Vec<Finding>,
}

impl Assignment {
    pub(crate) fn of(image: &MetadataImage, deleted: BTreeSet<Uuid>) -> Self {
        let mut this = Self { deleted, ..Self::default() };
        for (name, topic) in image.topics() {
            this.topics.insert(topic.topic_id, name.to_owned());
            for (number, partition) in topic.partitions.numbered() {
                this.replicas.insert((topic.topic_id, *number), partition.replicas.to_vec());
            }
        }
        this
    }

    /// Returns what the readable records of this node know.
    pub(super) fn local(node: &LocalNode) -> Self {
        Self::of(&node.records.image, node.records.deleted_topics.clone())
    }

    /// Returns whether the partition is neither known nor known to be deleted.
    pub(super) fn lacks(&self, replica: &ReplicaFacts) -> bool {
        !self.replicas.contains_key(&(replica.topic_id, replica.partition)) && !self.deleted.contains(&replica.topic_id)
    }

    /// Returns the names of the node's partitions that this metadata lacks, without the strays.
    pub(super) fn lacking<'a>(&self, node: &'a LocalNode) -> Vec<&'a str> {
        let lacking = node.replicas.iter().filter(|replica| !replica.facts.is_stray && self.lacks(&replica.facts));
        lacking.map(|replica| replica.dir_name.as_str()).collect()
    }

    /// Returns the names of the partitions of other nodes that this metadata lacks, without the strays.
    pub(super) fn lacking_on(&self, nodes: &[NodeFacts]) -> BTreeSet<String> {
        let replicas = nodes.iter().flat_map(|node| &node.replicas);
        let lacking = replicas.filter(|replica| !replica.is_stray && self.lacks(replica));
        lacking.map(ReplicaFacts::name).collect()
    }

    /// Plans to rename back each stray that is assigned to the node.
    pub(super) fn restore_strays(&self, node: &LocalNode) -> Result<Strays, Refusal> {
        self.restore_among(node, node.replicas.iter())
    }

    /// Does the same for some of the node's dirs.
    pub(super) fn restore_among<'a>(
        &self,
        node: &LocalNode,
        replicas: impl Iterator<Item = &'a LocalReplica>,
    ) -> Result<Strays, Refusal> {
        let mut by_partition: BTreeMap<(&str, i32), Vec<&LocalReplica>> = BTreeMap::new();
        let mut left: BTreeSet<&str> = BTreeSet::new();
        for replica in replicas {
            let facts = &replica.facts;
            let assigned = self.replicas.get(&(facts.topic_id, facts.partition));
            let topic = match self.topics.get(&facts.topic_id) {
                _ if !facts.is_stray => &facts.topic,
                Some(topic) if assigned.is_some_and(|ids| ids.contains(&node.id())) => topic,
                _ => {
                    left.insert(&replica.dir_name);
                    continue;
                }
            };
            by_partition.entry((topic.as_str(), facts.partition)).or_default().push(replica);
        }
        let mut strays = Strays::default();
        for ((topic, number), dirs) in by_partition {
            let Some(stray) = dirs.iter().find(|dir| dir.facts.is_stray) else {
                continue;
            };
            if let Some(other) = dirs.iter().find(|dir| dir.facts.topic_id != stray.facts.topic_id) {
                return Err(two_ids(topic, (node.id(), &stray.facts), (node.id(), &other.facts)));
            }
            let chosen = choose_dir(node.id(), &dirs, |dir| &dir.facts)?.filter(|dir| dir.facts.is_stray);
            let others = dirs.iter().filter(|dir| chosen.is_none_or(|chosen| !std::ptr::eq(chosen, **dir)));
            let (unused, live): (Vec<&LocalReplica>, Vec<&LocalReplica>) =
                others.copied().partition(|dir| dir.facts.is_stray);
            left.extend(unused.iter().map(|dir| dir.dir_name.as_str()));
            let Some(chosen) = chosen else { continue };
            let partition = TopicPartition::new(topic, number);
            for empty in live {
                let to = delete_dir_name(&partition, &hex(&empty.facts.topic_id.0));
                strays.rename(empty, to, "Kafka created this empty directory in place of the stray one");
            }
            strays.rename(chosen, partition.to_string(), "the repaired metadata assigns this partition to the node");
        }
        if !left.is_empty() {
            let text = format!(
                "These directories stay stray, because the metadata does not assign them to this node or a newer replica exists: {}.",
                listed(left)
            );
            strays.findings.push(Finding::new(FindingCode::StrayPartition, Severity::Warning, text));
        }
        Ok(strays)
    }
}

impl Strays {
    fn rename(&mut self, replica: &LocalReplica, to: String, reason: &str) {
        let repair = Repair::RenameDir { name: replica.dir_name.clone(), to, reason: reason.to_owned() };
        self.renames.push((replica.log_dir.clone(), repair));
    }
}

/// Refuses two directories, each with its node's id, that give one topic two ids.
pub(super) fn two_ids(topic: &str, one: (i32, &ReplicaFacts), other: (i32, &ReplicaFacts)) -> Refusal {
    let place = |(node, replica): (i32, &ReplicaFacts)| {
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
