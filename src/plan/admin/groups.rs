//! Offset commits for inactive consumer groups on a running cluster.

use serde::{Deserialize, Serialize};

use crate::format::quantity::counted;
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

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
