//! Answers what the proof of a process crash asks about the host's disks and about the running leaders.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use super::Host;
use super::last_run::stopped_with_disk_error;
use crate::engine::CrashWitness;
use crate::terms::TopicPartition;

#[derive(Debug)]
struct HostWitness {
    host: Host,
    without_producers: OnceLock<BTreeSet<TopicPartition>>,
}

impl CrashWitness for HostWitness {
    fn has_disk_errors(&self, log_dir: &Path) -> bool {
        let host = &self.host;
        host.disk_errors().of(log_dir).is_some()
            || *host.reads.had_disk_error.get_or_init(|| stopped_with_disk_error(host))
    }

    fn leader_knows_no_producer(&self, partition: &TopicPartition) -> bool {
        self.without_producers
            .get_or_init(|| partitions_without_producers(&self.host).unwrap_or_default())
            .contains(partition)
    }
}

/// Asks each leader once about all partitions that this broker follows.
fn partitions_without_producers(host: &Host) -> Option<BTreeSet<TopicPartition>> {
    let cluster = host.cluster()?;
    let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for partition in cluster.metadata.partitions.keys() {
        if let Some(proof) = cluster.proof(partition) {
            by_leader.entry(proof.leader).or_default().push(partition.clone());
        }
    }
    cluster.ask_again(async |client| {
        let mut found = BTreeSet::new();
        for (leader, partitions) in &by_leader {
            let answers = client.producers(*leader, partitions).await.unwrap_or_default();
            found.extend(
                answers.into_iter().filter(|(_, producers)| producers.is_empty()).map(|(partition, _)| partition),
            );
        }
        found
    })
}

impl Host {
    /// Returns what lets a plan skip batches after a process crash; `None` if the operator has asked for a full read.
    pub(crate) fn crash_witness(&self) -> Option<Arc<dyn CrashWitness>> {
        if self.reads.ignores_saved_scans.load(Ordering::Relaxed) {
            return None;
        }
        Some(Arc::new(HostWitness { host: self.clone(), without_producers: OnceLock::new() }))
    }
}
