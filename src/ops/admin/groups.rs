//! Sets the committed offsets of consumer groups on the running cluster, and reads them back.

use std::collections::BTreeMap;

use super::apply::ApplyResult;
use crate::client::{Client, ClientError, Committed};
use crate::format::quantity::counted;
use crate::plan::{GroupPosition, SavedCommit};
use crate::terms::TopicPartition;

/// Returns the first difference from the plan: a group that has members now, or a committed offset that has changed.
pub(crate) async fn first_difference(
    client: &Client,
    positions: &[GroupPosition],
) -> Result<Option<String>, ClientError> {
    let groups = by_group(positions);
    let ids: Vec<&str> = groups.keys().copied().collect();
    let active = client.groups_with_members(&ids).await?;
    for (group, changes) in groups {
        if active.contains(group) {
            return Ok(Some(format!("group {group} (it has members now)")));
        }
        let there = commits(client, group, &changes).await?;
        for change in changes {
            if there.get(&change.partition) != change.before.as_ref() {
                return Ok(Some(format!("group {group} in {}", change.partition)));
            }
        }
    }
    Ok(None)
}

/// Sets each group's offsets and reads them back. A failure for one group does not stop the others.
///
/// Also returns the changes that were made.
pub(crate) async fn set_each<'a>(
    client: &Client,
    positions: &'a [GroupPosition],
) -> (ApplyResult, Vec<&'a GroupPosition>) {
    let mut groups = 0_usize;
    let mut set = Vec::new();
    let mut left = Vec::new();
    for (group, changes) in by_group(positions) {
        match set_group(client, group, &changes).await {
            Ok(None) => {
                groups += 1;
                set.extend(changes);
            }
            Ok(Some(other)) => left.push(format!("group {group}: {other}")),
            Err(error) => left.push(format!("group {group}: {}", error.in_one_line())),
        }
    }
    let text = format!("set and verified {} for {}", counted(set.len(), "offset"), counted(groups, "group"));
    (ApplyResult::new(vec![text], left), set)
}

/// Sets a group's offsets. Returns a description of the mismatch if another offset is read back.
async fn set_group(client: &Client, group: &str, changes: &[&GroupPosition]) -> Result<Option<String>, ClientError> {
    let coordinator = client.coordinator(group).await?;
    let commit = |change: &&GroupPosition| Committed {
        partition: change.partition.clone(),
        offset: change.to.offset,
        leader_epoch: change.to.leader_epoch,
        metadata: change.to.metadata.clone(),
    };
    let wanted: Vec<Committed> = changes.iter().map(commit).collect();
    client.commit(coordinator, group, &wanted).await?;
    let there = commits(client, group, changes).await?;
    for change in changes {
        let read = there.get(&change.partition);
        if read != Some(&change.to) {
            let offset = read.map_or_else(|| "nothing".to_owned(), |commit| commit.offset.to_string());
            return Ok(Some(format!("{} reads back as {offset}, not {}", change.partition, change.to.offset)));
        }
    }
    Ok(None)
}

async fn commits(
    client: &Client,
    group: &str,
    changes: &[&GroupPosition],
) -> Result<BTreeMap<TopicPartition, SavedCommit>, ClientError> {
    let partitions: Vec<_> = changes.iter().map(|change| change.partition.clone()).collect();
    let coordinator = client.coordinator(group).await?;
    let there = client.commits(coordinator, group, Some(&partitions)).await?;
    Ok(there.into_iter().map(kept).collect())
}

fn kept(commit: Committed) -> (TopicPartition, SavedCommit) {
    let kept = SavedCommit { offset: commit.offset, leader_epoch: commit.leader_epoch, metadata: commit.metadata };
    (commit.partition, kept)
}

fn by_group(positions: &[GroupPosition]) -> BTreeMap<&str, Vec<&GroupPosition>> {
    let mut groups: BTreeMap<&str, Vec<&GroupPosition>> = BTreeMap::new();
    for change in positions {
        groups.entry(&change.group).or_default().push(change);
    }
    groups
}
