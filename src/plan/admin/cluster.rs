//! The requests and plans for leaders, reassignments and the offset commits of inactive consumer groups.
//!
//! Their stored format differs from that of a [`LivePlan`].

use serde::{Deserialize, Serialize};

use super::LivePlan;
use crate::format::quantity::counted;
use crate::plan::follower::RankedReplica;
use crate::plan::{Class, sha256};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::{Groups, Quota, Replicas};
use crate::terms::{CommandLine, LeaderEpoch, Offset, TopicPartition, shell};

/// A requested change. An empty list selects everything that needs the change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ClusterRequest {
    Elect(Vec<TopicPartition>),
    /// Elects this broker, even if a running replica does not answer.
    ElectBroker(i32, Vec<TopicPartition>),
    ResetGroups(Vec<String>),
    /// Resets the commits of `groups` whose group, topic or partition is in `only`.
    ResetCommits {
        groups: Vec<String>,
        only: Vec<String>,
    },
    CancelReassignments(Vec<TopicPartition>),
    /// Keeps the temporary changes of this topic.
    KeepConfigs(String),
    /// Keeps the temporary changes of several topics.
    KeepTopics(Vec<String>),
    /// Keeps the temporary quota of this client, or the default one.
    KeepQuota(Option<String>),
}

impl ClusterRequest {
    /// Returns the election of `broker`, or of the best replica.
    pub(crate) fn elect(partitions: Vec<TopicPartition>, broker: Option<i32>) -> Self {
        match broker {
            Some(broker) => Self::ElectBroker(broker, partitions),
            None => Self::Elect(partitions),
        }
    }

    /// Returns the reset for the values of `--group` and the plain arguments. Without `--group`, each argument is a
    /// group.
    pub(crate) fn reset(groups: Vec<String>, only: Vec<String>) -> Self {
        if groups.is_empty() {
            Self::ResetGroups(only)
        } else if only.is_empty() || groups.iter().all(|group| only.contains(group)) {
            Self::ResetGroups(groups)
        } else {
            Self::ResetCommits { groups, only }
        }
    }

    pub(crate) fn keep_topics(topics: Vec<String>) -> Self {
        <[String; 1]>::try_from(topics).map_or_else(Self::KeepTopics, |[topic]| Self::KeepConfigs(topic))
    }

    /// Returns the request that keeps the changes of `parts`, which one plan has made.
    pub(crate) fn keeping(parts: &[LivePlan]) -> Option<Self> {
        match parts {
            [] | [_] => parts.first()?.keep_request(),
            _ => Some(Self::KeepTopics(parts.iter().map(LivePlan::object).collect())),
        }
    }

    /// Returns the broker that the operator has chosen as leader.
    pub(crate) fn chosen_broker(&self) -> Option<i32> {
        match self {
            Self::ElectBroker(broker, _) => Some(*broker),
            _ => None,
        }
    }

    /// Returns the arguments of [`Self::command_line`].
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.command_line().arguments()
    }

    /// Returns the command that plans the change.
    pub(crate) fn command_line(&self) -> CommandLine {
        let elect = |partitions: &[TopicPartition]| {
            CommandLine::elect()
                .each(partitions, |line, partition| line.partition(shell::name_argument(&partition.to_string())))
        };
        match self {
            Self::Elect(partitions) => elect(partitions).build(),
            Self::ElectBroker(broker, partitions) => elect(partitions).broker(*broker).build(),
            Self::ResetGroups(groups) => CommandLine::groups().each(groups, Builder::<Groups>::group).reset().build(),
            Self::ResetCommits { groups, only } => CommandLine::groups()
                .each(only, |line, name| line.name(shell::name_argument(name)))
                .each(groups, Builder::<Groups>::group)
                .reset()
                .build(),
            Self::KeepConfigs(topic) => CommandLine::retention().topic(shell::name_argument(topic)).keep().build(),
            Self::KeepTopics(topics) => CommandLine::retention()
                .each(topics, |line, topic| line.topic(shell::name_argument(topic)))
                .keep()
                .build(),
            Self::KeepQuota(client) => CommandLine::quota().each(client, Builder::<Quota>::client_id).keep().build(),
            Self::CancelReassignments(partitions) => {
                CommandLine::replicas().each(partitions, Builder::<Replicas>::cancel_reassignment).build()
            }
        }
    }
}

/// The plan that answers a [`ClusterRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClusterPlan {
    pub(crate) cluster_id: Option<String>,
    pub(crate) request: ClusterRequest,
    pub(crate) action: ClusterAction,
    pub(crate) class: Class,
    /// What else the operator should know, in full sentences.
    pub(crate) notes: Vec<String>,
}

impl ClusterPlan {
    pub(crate) fn hash(&self) -> String {
        // The plan holds only strings and numbers, so serialization cannot fail.
        sha256(&serde_json::to_vec(self).unwrap_or_default())
    }

    pub(crate) fn changes_nothing(&self) -> bool {
        match &self.action {
            ClusterAction::Elect { elections, orders } => elections.is_empty() && orders.is_empty(),
            ClusterAction::ResetGroups { changes } => changes.is_empty(),
            ClusterAction::CancelReassignments { reassignments } => reassignments.is_empty(),
            ClusterAction::Keep { plans, .. } => plans.is_empty(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "act", rename_all = "snake_case")]
pub(crate) enum ClusterAction {
    Elect {
        elections: Vec<Election>,
        /// The replica orders to restore afterwards, with those that an interrupted election has left.
        orders: Vec<ReplicaOrder>,
    },
    ResetGroups {
        changes: Vec<GroupPosition>,
    },
    CancelReassignments {
        reassignments: Vec<Reassignment>,
    },
    Keep {
        /// The hashes of the plans that made the changes, oldest first.
        plans: Vec<String>,
        /// What each of them changed.
        settings: Vec<String>,
    },
}

/// The election of one partition's leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Election {
    pub(crate) partition: TopicPartition,
    pub(crate) topic_id: Option<String>,
    pub(crate) leader: i32,
    /// The replicas that have answered, best first.
    pub(crate) ranking: Vec<RankedReplica>,
    /// The brokers of the other replicas.
    pub(crate) unavailable: Vec<i32>,
    /// Those of `unavailable` that are running. They follow the new leader at once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unanswered: Vec<i32>,
}

impl Election {
    /// Returns the log of the new leader, unless it has not answered.
    pub(crate) fn leader_log(&self) -> Option<&RankedReplica> {
        self.ranking.first().filter(|replica| replica.broker == self.leader)
    }
}

/// Kafka elects the first running replica, so krescue puts the best one first until it leads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReplicaOrder {
    pub(crate) partition: TopicPartition,
    pub(crate) original: Vec<i32>,
    pub(crate) temporary: Vec<i32>,
}

/// A running reassignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reassignment {
    pub(crate) partition: TopicPartition,
    pub(crate) adding: Vec<i32>,
    pub(crate) removing: Vec<i32>,
    /// The brokers in `adding` that are down. The reassignment cannot end without them.
    pub(crate) down: Vec<i32>,
}

/// Offsets that are committed together, so that the groups of a failed cluster can resume on its mirror.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupPositions {
    /// The flow of MirrorMaker 2 that copied what the groups read, such as `primary->secondary`.
    pub flow: String,
    /// The address of the target cluster: `ALIAS=HOST:PORT`.
    pub target: String,
    /// One entry for each group and partition.
    pub changes: Vec<GroupPosition>,
}

impl GroupPositions {
    /// Returns the distinct group ids, sorted.
    pub fn groups(&self) -> Vec<&str> {
        let mut groups: Vec<&str> = self.changes.iter().map(|change| change.group.as_str()).collect();
        groups.sort_unstable();
        groups.dedup();
        groups
    }

    /// Returns whether any existing commit is overwritten.
    pub(crate) fn overwrites(&self) -> bool {
        self.changes.iter().any(|change| change.before.is_some())
    }

    /// Returns the changes that restore the previous commits. Commits that replaced nothing are kept.
    #[must_use]
    pub(crate) fn inverse(&self) -> Self {
        let invert = |change: &GroupPosition| {
            Some(GroupPosition { to: change.before.clone()?, before: Some(change.to.clone()), ..change.clone() })
        };
        Self { changes: self.changes.iter().filter_map(invert).collect(), ..self.clone() }
    }

    /// Returns a one-line description of the change.
    pub(crate) fn description(&self) -> String {
        let before = self.changes.iter().filter(|change| change.before.is_some());
        format!(
            "{}: set {} for {} on the target (existing offsets replaced: {})",
            self.flow,
            counted(self.changes.len(), "offset"),
            counted(self.groups().len(), "group"),
            before.count()
        )
    }
}

/// The offset at which one group resumes in one partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupPosition {
    pub group: String,
    /// The partition on the target cluster.
    pub partition: TopicPartition,
    /// The commit to write.
    pub to: SavedCommit,
    /// The previous commit, if there was one.
    pub before: Option<SavedCommit>,
}

/// An offset commit with all fields that are needed to restore it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SavedCommit {
    /// The next offset that the group reads.
    pub offset: Offset,
    /// The leader's epoch of the last record read.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The metadata string that the client attached.
    pub metadata: String,
}
