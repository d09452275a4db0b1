//! Reads groups, their members and their commits from the coordinators.

use std::collections::BTreeMap;

use super::read::add_finding;
use crate::client::{Client, ClientError, Committed, ListedGroup};
use crate::mirror::{ClusterFacts, CommitFact, GroupFacts};
use crate::terms::Offset;

/// Reads every group. If none could be listed because of an error or ACLs, the groups stay unknown.
///
/// # Errors
///
/// Never fails: a broker's refusal becomes a finding.
pub(super) async fn read_groups(client: &Client, facts: &mut ClusterFacts) -> Result<(), ClientError> {
    let listing = client.all_groups().await;
    let is_whole = listing.hidden.is_none() && listing.failures.is_empty();
    if let Some(reason) = listing.hidden {
        add_finding(facts, "groups", reason);
    }
    for (broker, error) in listing.failures {
        add_finding(facts, format!("broker {broker}"), format!("cannot list its groups: {}", error.in_one_line()));
    }
    let mut groups = BTreeMap::new();
    for (broker, group) in listing.groups {
        match read_group(client, broker, &group).await {
            Ok(read) => {
                groups.insert(group.id, read);
            }
            Err(error) => add_finding(facts, format!("group {}", group.id), error.in_one_line()),
        }
    }
    // An empty result of an incomplete listing does not prove that there are no groups.
    if is_whole || !groups.is_empty() {
        facts.live_groups = Some(groups);
    }
    Ok(())
}

async fn read_group(client: &Client, broker: i32, group: &ListedGroup) -> Result<GroupFacts, ClientError> {
    let mut facts = GroupFacts {
        protocol_type: Some(group.protocol_type.clone()),
        state: group.state.clone(),
        ..GroupFacts::default()
    };
    if facts.state.is_none() || facts.is_active() {
        // `DescribeGroups` does not cover the newer group protocols. For those, only the state shows that there are
        // members.
        facts.members = client.members(broker, &group.id).await.unwrap_or_default();
    }
    for commit in client.commits(broker, &group.id, None).await? {
        let Committed { partition, offset, leader_epoch, metadata } = commit;
        facts.commits.entry(partition.topic).or_default().insert(
            partition.partition,
            CommitFact { offset, leader_epoch, metadata, timestamp: None, record_offset: Offset(0) },
        );
    }
    Ok(facts)
}
