//! Writes to krescue's own log what changes between two samples of the cluster, such as a broker that leaves.
//!
//! A *sample* is one poll of all brokers. `ReplicaMeter` passes each one here.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::focus::partition_concerns_broker;
use super::sample::ClusterSample;
use crate::format::quantity::counted;
use crate::observe::notice::{ChangeNotice, log_notice};

/// The state of the cluster as it was last logged.
#[derive(Debug, Default)]
pub(super) struct ClusterChanges {
    /// If set, only the partitions that have a replica on this broker or have no leader are counted.
    pub(super) focused_broker: Option<i32>,
    /// The listed brokers; `None` before the first sample.
    brokers: Option<BTreeSet<i32>>,
    unresponsive: BTreeSet<i32>,
    offline_dirs: BTreeSet<(i32, PathBuf)>,
    under_replicated: usize,
    leaderless: usize,
}

impl ClusterChanges {
    pub(super) fn log_changes(&mut self, sample: &ClusterSample) {
        let is_first = self.brokers.is_none();
        let notices = self.update(sample);
        if is_first || !notices.is_empty() {
            tracing::debug!(
                target: "cluster",
                brokers = sample.brokers.len(),
                partitions = sample.metadata.partitions.len(),
                requests = sample.request_count,
                took_ms = sample.took_ms,
                "Sampled the cluster."
            );
        }
        for notice in notices {
            log_notice!("cluster", notice);
        }
    }

    fn update(&mut self, sample: &ClusterSample) -> Vec<ChangeNotice> {
        let mut notices = Vec::new();
        self.compare_brokers(sample, &mut notices);
        self.compare_log_dirs(sample, &mut notices);
        self.compare_partitions(sample, &mut notices);
        notices
    }

    fn compare_brokers(&mut self, sample: &ClusterSample, notices: &mut Vec<ChangeNotice>) {
        let listed: BTreeSet<i32> = sample.brokers.keys().copied().collect();
        if let Some(previous) = &self.brokers {
            for id in previous.difference(&listed) {
                notices.push(ChangeNotice::Warning(format!("Broker {id} has left the cluster: it is down or fenced.")));
            }
            for id in listed.difference(previous) {
                notices.push(ChangeNotice::Info(format!("Broker {id} has joined the cluster.")));
            }
        }
        self.unresponsive.retain(|id| listed.contains(id));
        self.brokers = Some(listed);
        for (id, broker) in &sample.brokers {
            if let Some(failure) = &broker.failure {
                if self.unresponsive.insert(*id) {
                    notices.push(ChangeNotice::Warning(format!("Broker {id} does not respond: {failure}.")));
                }
            } else if self.unresponsive.contains(id) && has_answered(sample, *id) {
                self.unresponsive.remove(id);
                notices.push(ChangeNotice::Info(format!("Broker {id} responds again.")));
            }
        }
    }

    /// Reports the log dirs that went offline or came back. A dir that its broker did not report keeps its last state.
    fn compare_log_dirs(&mut self, sample: &ClusterSample, notices: &mut Vec<ChangeNotice>) {
        for (id, broker) in &sample.brokers {
            for dir in broker.log_dirs.iter().flatten() {
                let key = (*id, dir.path.clone());
                let path = dir.path.display();
                if dir.error.is_some() {
                    if self.offline_dirs.insert(key) {
                        notices.push(ChangeNotice::Warning(format!("Log dir {path} of broker {id} is offline.")));
                    }
                } else if self.offline_dirs.remove(&key) {
                    notices.push(ChangeNotice::Info(format!("Log dir {path} of broker {id} is online again.")));
                }
            }
        }
    }

    /// Only the start and the end of a problem are reported, because the counts change with every sample in between.
    /// ACLs may hide topics, so the texts speak only of the partitions that krescue sees.
    fn compare_partitions(&mut self, sample: &ClusterSample, notices: &mut Vec<ChangeNotice>) {
        let all = sample.metadata.partitions.values();
        let partitions = all
            .filter(|partition| partition_concerns_broker(self.focused_broker, &partition.replicas, partition.leader));
        let leaderless = partitions.clone().filter(|partition| partition.leader.is_none()).count();
        let under_replicated = partitions.filter(|partition| partition.isr.len() < partition.replicas.len()).count();
        for (last_count, count, problem) in [
            (&mut self.leaderless, leaderless, "leaderless partition"),
            (&mut self.under_replicated, under_replicated, "under-replicated partition"),
        ] {
            match (std::mem::replace(last_count, count), count) {
                (0, 1..) => notices.push(ChangeNotice::Warning(format!("krescue sees {}.", counted(count, problem)))),
                (1.., 0) => notices.push(ChangeNotice::Info(format!("krescue no longer sees any {problem}."))),
                _ => {}
            }
        }
    }
}

/// Checks whether broker `id` has answered in `sample`. Having no failure is not enough: it may not have been asked.
fn has_answered(sample: &ClusterSample, id: i32) -> bool {
    sample.brokers.get(&id).is_some_and(|broker| broker.log_dirs.is_some())
        || sample.replicas.keys().any(|(_, holder)| *holder == id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::{KafkaError, LogDirReport, PartitionMetadata};
    use crate::observe::cluster::sample::BrokerSample;
    use crate::terms::{Timestamp, TopicPartition};

    fn sample(brokers: &[i32], isr: &[i32]) -> ClusterSample {
        let mut sample = ClusterSample::new(Timestamp(0));
        sample.brokers.extend(brokers.iter().map(|id| (*id, BrokerSample::default())));
        let partition = PartitionMetadata {
            leader: Some(1),
            replicas: vec![1, 2],
            isr: isr.to_vec(),
            ..PartitionMetadata::default()
        };
        sample.metadata.partitions.insert(TopicPartition::new("orders", 0), partition);
        sample
    }

    #[test]
    fn a_restart_is_logged_once_in_each_direction() {
        let mut changes = ClusterChanges::default();
        let healthy = sample(&[1, 2], &[1, 2]);
        let down = sample(&[1], &[1]);
        assert_eq!(changes.update(&healthy), []);
        assert!(matches!(changes.update(&down)[..], [ChangeNotice::Warning(_), ChangeNotice::Warning(_)]));
        assert_eq!(changes.update(&down), []);
        assert!(matches!(changes.update(&healthy)[..], [ChangeNotice::Info(_), ChangeNotice::Info(_)]));
        assert_eq!(changes.update(&healthy), []);
    }

    #[test]
    fn an_unreported_log_dir_is_not_called_online() {
        let with_dir = |error: Option<KafkaError>| {
            let mut sample = sample(&[1, 2], &[1, 2]);
            let dir =
                LogDirReport { path: "/d".into(), error, total_bytes: None, usable_bytes: None, replicas: Vec::new() };
            sample.brokers.get_mut(&2).unwrap().log_dirs = Some(vec![dir]);
            sample
        };
        let mut changes = ClusterChanges::default();
        let offline = with_dir(Some(KafkaError(56)));
        assert!(matches!(changes.update(&offline)[..], [ChangeNotice::Warning(_)]));
        assert_eq!(changes.update(&sample(&[1, 2], &[1, 2])), []);
        assert_eq!(changes.update(&offline), []);
        assert!(matches!(changes.update(&with_dir(None))[..], [ChangeNotice::Info(_)]));
    }
}
