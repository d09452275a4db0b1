//! Finds topics that ACLs hide. A request for all topics silently leaves out those that the client may not describe;
//! only a request that names a topic reports the refusal.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::sample::ClusterSample;
use crate::client::{Client, ClientError};
use crate::terms::TopicPartition;

/// What ACLs keep out of a sample of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct HiddenTopics {
    /// The topics that are on a broker's disk and that the client may not describe, sorted.
    pub topics: Vec<String>,
    /// The number of their partitions that were found.
    pub partitions: u64,
    /// Whether more topics may be hidden: the client is not proved to see all, and a disk may not have been listed.
    pub may_be_more: bool,
    /// Whether all partitions of this host's broker are known to be visible.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_elsewhere: bool,
}

impl HiddenTopics {
    /// Checks whether the verdict on this host's broker may lack partitions.
    pub(crate) fn affects_verdict(&self) -> bool {
        !self.is_empty() && !self.is_elsewhere
    }

    /// Returns whether the sample is complete.
    pub fn is_empty(&self) -> bool {
        self.topics.is_empty() && !self.may_be_more
    }
}

/// The partitions on this host's disks.
pub(crate) struct LocalPartitions {
    /// The id of this host's broker.
    pub(crate) broker: i32,
    /// The partitions of each log dir; `None` for a dir that cannot be listed.
    pub(crate) log_dirs: Vec<Option<BTreeSet<TopicPartition>>>,
}

/// Compares a sample of all topics with the partitions that `broker`, or every broker, has on disk. These are known from
/// `local` and from the brokers' own log dir reports, which topic ACLs do not filter.
pub(crate) async fn find_hidden_topics(
    client: &Client,
    sample: &ClusterSample,
    local: Option<LocalPartitions>,
    broker: Option<i32>,
) -> Result<HiddenTopics, ClientError> {
    let mut is_listed = false;
    let in_scope = |id: i32| broker.is_none_or(|wanted| wanted == id);
    let mut on_disk: BTreeSet<&TopicPartition> = BTreeSet::new();
    for (_, answer) in sample.brokers.iter().filter(|(id, _)| in_scope(**id)) {
        // Before version 3 of DescribeLogDirs, a refusal is an empty list.
        if let Some(dirs) = answer.log_dirs.as_ref().filter(|dirs| !dirs.is_empty()) {
            let replicas = dirs.iter().flat_map(|dir| &dir.replicas);
            on_disk.extend(replicas.map(|replica| &replica.partition));
            // An offline dir reports no replicas.
            is_listed |= dirs.iter().all(|dir| dir.error.is_none());
        }
    }
    if let Some(local) = local.as_ref().filter(|local| in_scope(local.broker)) {
        let mut partitions = local.log_dirs.iter().flatten().flatten().peekable();
        // A new, empty disk does not show which replicas the broker is assigned.
        is_listed |= partitions.peek().is_some() && local.log_dirs.iter().all(Option::is_some);
        on_disk.extend(partitions);
    }
    on_disk.retain(|partition| !sample.metadata.partitions.contains_key(partition));
    let mut names: Vec<String> = on_disk.iter().map(|partition| partition.topic.clone()).collect();
    names.dedup();
    // A topic that was deleted while its files stayed is unknown to the brokers, not denied.
    let denied = client.denied_topics(&names).await?;
    // The cluster does not list a broker that is down, and a partition without a leader may be on no other disk.
    let has_unlisted_disk = broker.is_none() || !is_listed;
    let may_be_more = has_unlisted_disk && !client.sees_all_topics().await?;
    on_disk.retain(|partition| denied.contains(&partition.topic));
    Ok(HiddenTopics {
        topics: denied.into_iter().collect(),
        partitions: on_disk.len() as u64,
        may_be_more,
        is_elsewhere: false,
    })
}
