//! The tasks on a running cluster, which change no setting and have no undo: to elect leaders, to reset the commits of
//! inactive consumer groups, to cancel reassignments, and to keep temporary changes.

use serde::{Deserialize, Serialize};

use super::AdminRequest;
use crate::format::quantity::counted;
use crate::plan::Class;
use crate::plan::follower::RankedReplica;
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// A planned task, with the request that it answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AdminTask {
    pub(crate) cluster_id: Option<String>,
    pub(crate) request: AdminRequest,
    pub(crate) action: AdminTaskAction,
    pub(crate) class: Class,
    /// What else the operator should know, in full sentences.
    pub(crate) notes: Vec<String>,
}

impl AdminTask {
    /// Returns how Kafka's own tools make the same change. `options` are the connection options.
    pub(crate) fn kafka_command(&self, options: &str) -> String {
        match self.action {
            AdminTaskAction::Elect { .. } => format!(
                "kafka-leader-election.sh {options} --election-type unclean --path-to-json-file FILE (after \
                 kafka-reassign-partitions.sh has put the best replica first)"
            ),
            AdminTaskAction::Keep { .. } => String::new(),
            AdminTaskAction::ResetGroups { .. } => format!(
                "kafka-consumer-groups.sh {options} --group GROUP --topic TOPIC:PARTITION --reset-offsets --to-offset N --execute"
            ),
            AdminTaskAction::CancelReassignments { .. } => format!(
                "kafka-reassign-partitions.sh {options} --cancel --preserve-throttles --reassignment-json-file FILE"
            ),
        }
    }

    pub(crate) fn changes_nothing(&self) -> bool {
        match &self.action {
            AdminTaskAction::Elect { elections, orders } => elections.is_empty() && orders.is_empty(),
            AdminTaskAction::ResetGroups { changes } => changes.is_empty(),
            AdminTaskAction::CancelReassignments { reassignments } => reassignments.is_empty(),
            AdminTaskAction::Keep { plans, .. } => plans.is_empty(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "act", rename_all = "snake_case")]
pub(crate) enum AdminTaskAction {
    /// Elects leaders.
    Elect {
        elections: Vec<Election>,
        /// The replica orders to restore afterwards, with those that an interrupted election has left.
        orders: Vec<ReplicaOrder>,
    },
    /// Resets committed offsets.
    ResetGroups { changes: Vec<GroupPosition> },
    /// Cancels reassignments.
    CancelReassignments { reassignments: Vec<Reassignment> },
    /// Makes temporary changes permanent. Its `kafka_line` is empty.
    Keep {
        /// The hashes of the plans that made the changes, oldest first.
        plans: Vec<String>,
        /// What each of them changed.
        settings: Vec<String>,
    },
}

/// The election of one partition's leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Election {
    pub(crate) partition: TopicPartition,
    pub(crate) topic_id: Option<String>,
    /// The broker to elect.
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

/// Kafka's unclean election picks the first running replica, so krescue puts the best one first until it leads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ReplicaOrder {
    pub(crate) partition: TopicPartition,
    pub(crate) original: Vec<i32>,
    pub(crate) temporary: Vec<i32>,
}

/// A running reassignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Reassignment {
    pub(crate) partition: TopicPartition,
    pub(crate) adding: Vec<i32>,
    pub(crate) removing: Vec<i32>,
    /// The brokers in `adding` that are down. The reassignment cannot end without them.
    pub(crate) down: Vec<i32>,
}

/// Offsets that are committed together, so that the groups of a failed cluster can resume on its mirror.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

    pub(crate) fn description(&self) -> String {
        let replaced = self.changes.iter().filter(|change| change.before.is_some());
        format!(
            "{}: set {} for {} on the target (existing offsets replaced: {})",
            self.flow,
            counted(self.changes.len(), "offset"),
            counted(self.groups().len(), "group"),
            replaced.count()
        )
    }
}

/// The offset at which one group resumes in one partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SavedCommit {
    /// The next offset that the group reads.
    pub offset: Offset,
    /// The leader's epoch of the last record read.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The metadata string that the client attached.
    pub metadata: String,
}
