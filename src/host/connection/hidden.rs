//! Lists the partitions on disk, so that topics which ACLs hide from the client are noticed.

use std::collections::BTreeSet;
use std::path::Path;

use super::HostBroker;
use crate::client::{Client, ClientError};
use crate::disk::{EntryKind, RealStorage, Storage as _};
use crate::format::file_name::DirName;
use crate::observe::cluster::{ClusterSample, HiddenTopics, LocalPartitions, find_hidden_topics};
use crate::terms::TopicPartition;

impl HostBroker {
    /// Finds the topics that `sample` lacks because ACLs hide them, on `broker` or on all brokers. `host` is the broker of
    /// this host, if there is one.
    pub(crate) async fn hidden_topics(
        host: Option<&Self>,
        client: &Client,
        sample: &ClusterSample,
        broker: Option<i32>,
    ) -> Result<HiddenTopics, ClientError> {
        let local = host.map(|host| LocalPartitions {
            broker: host.node_id,
            log_dirs: host.log_dirs.iter().map(|dir| partitions_in(dir)).collect(),
        });
        find_hidden_topics(client, sample, local, broker).await
    }
}

/// Returns the current partitions of a log dir, or `None` if it cannot be listed.
fn partitions_in(log_dir: &Path) -> Option<BTreeSet<TopicPartition>> {
    let entries = RealStorage.list(log_dir).ok()?.into_iter();
    let dirs = entries.filter(|entry| entry.stat.kind == EntryKind::Dir);
    let names = dirs.map(|entry| DirName::parse(&entry.name));
    let partitions = names.filter(|name| !name.is_cluster_metadata()).filter_map(|name| match name {
        DirName::Normal(partition) => Some(partition),
        _ => None,
    });
    Some(partitions.collect())
}
