//! The draft of a plan for the running cluster with its loss account, and the replicas on which that plan frees nothing.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Client, ClusterMetadata, LogDirReport};
use crate::plan::loss::{LossAccount, OfflineReplica};
use crate::plan::{Class, ClusterAction, LivePlan};
use crate::terms::TopicPartition;

/// What the planner of a [`LivePlan`] returns.
pub(crate) struct LiveDraft {
    pub(crate) plan: LivePlan,
    pub(crate) loss: LossAccount,
}

impl From<LivePlan> for LiveDraft {
    fn from(plan: LivePlan) -> Self {
        Self { loss: LossAccount::of_admin_plan(&plan), plan }
    }
}

/// What the planner of a [`ClusterAction`] returns.
pub(crate) struct ClusterDraft {
    pub(crate) action: ClusterAction,
    pub(crate) class: Class,
    pub(crate) loss: LossAccount,
    pub(crate) notes: Vec<String>,
}

/// Names in each entry the replicas that keep their segments, because their broker is down or their log dir is offline.
pub(super) async fn name_offline_replicas(client: &Client, metadata: &ClusterMetadata, loss: &mut LossAccount) {
    if loss.entries.is_empty() {
        return;
    }
    let running: BTreeSet<i32> = metadata.brokers.iter().map(|broker| broker.id).collect();
    // A replica in an offline log dir does not fetch, so it cannot stay in the ISR of a partition that has a leader.
    let suspects = metadata.partitions.values().flat_map(|known| {
        let is_well = |id: &&i32| known.isr.contains(id) && !known.offline.contains(id);
        known.replicas.iter().filter(move |id| !is_well(id))
    });
    let suspects: BTreeSet<i32> = suspects.copied().collect();
    let mut dirs = BTreeMap::new();
    for broker in suspects.intersection(&running) {
        // Without an answer, the controller's list of offline replicas still counts.
        let reports = client.log_dirs(*broker).await.unwrap_or_default();
        dirs.insert(*broker, BrokerDirs::of(reports));
    }
    let partitions = metadata.partitions.iter();
    let by_name: BTreeMap<_, _> =
        partitions.map(|(partition, known)| (partition.to_string(), (partition, known))).collect();
    for entry in &mut loss.entries {
        let Some((partition, known)) = by_name.get(&entry.partition) else {
            continue;
        };
        let offline = known.replicas.iter().filter_map(|broker| {
            let broker_running = running.contains(broker);
            let dirs = dirs.get(broker);
            let is_offline = !broker_running
                || known.offline.contains(broker)
                || dirs.is_some_and(|dirs| !dirs.offline.is_empty() && !dirs.served.contains(*partition));
            is_offline.then(|| OfflineReplica {
                broker: *broker,
                broker_running,
                log_dirs: dirs.map_or_default(|dirs| dirs.offline.clone()),
            })
        });
        entry.offline_replicas = offline.collect();
    }
}

/// What a broker reports about its log dirs. It lists no replicas for an offline one.
struct BrokerDirs {
    offline: Vec<String>,
    served: BTreeSet<TopicPartition>,
}

impl BrokerDirs {
    fn of(reports: Vec<LogDirReport>) -> Self {
        let (offline, online): (Vec<_>, Vec<_>) = reports.into_iter().partition(|dir| dir.error.is_some());
        let offline = offline.iter().map(|dir| dir.path.display().to_string());
        let served = online.into_iter().flat_map(|dir| dir.replicas);
        Self { offline: offline.collect(), served: served.map(|replica| replica.partition).collect() }
    }
}
