//! What a host knows about the other replicas of its partitions.

use std::sync::Arc;

use super::cluster::{ClusterEvidence, LocalBroker};
use super::connection::{client_properties_beside, login_offer};
use super::metadata::image_if_lost;
use super::reads::ClusterAnswer;
use super::{Host, Network};
use crate::engine::Replicas;
use crate::log::Finding;
use crate::plan::loss::Holders;
use crate::plan::{EvidenceSource, ReplicaEvidence};
use crate::terms::broker_login::{LoginOffer, general_step};
use crate::terms::{TopicPartition, shell};

impl Host {
    /// Returns what the running cluster says about the other replicas. Without it, no copy of a record is proved.
    ///
    /// It is the answer of the `--bootstrap` servers. Without them, and while this broker is stopped or has an offline
    /// log dir, it is that of the other brokers that the metadata log or ZooKeeper names.
    pub(crate) fn cluster(&self) -> Option<&ClusterEvidence> {
        self.cluster_answer().as_ref().ok()?.as_deref()
    }

    /// Returns why the running cluster has not answered.
    pub(crate) fn cluster_error(&self) -> Option<&Finding> {
        self.cluster_answer().as_ref().err().map(AsRef::as_ref)
    }

    pub(crate) fn has_cluster_answer(&self) -> bool {
        self.cluster().is_some()
    }

    fn cluster_answer(&self) -> &ClusterAnswer {
        self.answers.cluster.get_or_init(|| match self.access.network {
            Network::Peers => self.query_cluster(),
            Network::PeersIfStopped if self.presence.is_down() => self.query_cluster(),
            _ => Ok(None),
        })
    }

    fn query_cluster(&self) -> ClusterAnswer {
        let topics = self.topics();
        // The controllers are found through the startup facts, which must not wait for this answer.
        let from_controllers =
            || image_if_lost(&self.context, &self.with_access(self.access.limited_to(Network::ZooKeeper)));
        let asked = LocalBroker {
            candidate: &self.candidate,
            disk: self.disk(),
            identity: &self.identity,
            node_id: self.node_id(),
            log_dirs: &self.log_dirs,
            is_down: self.presence.is_down() || self.offline_dirs().next().is_some(),
            image: topics.image.as_deref(),
            from_controllers: &from_controllers,
            image_source: if topics.is_zookeeper { "ZooKeeper" } else { "this host's metadata log" },
        };
        // The caller may be a task of another runtime, whose thread must not block on this one.
        let answer = std::thread::scope(|scope| scope.spawn(|| ClusterEvidence::query(&self.context, &asked)).join());
        match answer.unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Ok(cluster) => Ok(cluster.map(Arc::new)),
            Err(finding) => Err(Box::new(self.with_client_settings(*finding))),
        }
    }

    /// Returns what the broker's own login would add to this run.
    pub(crate) fn login_offer(&self) -> LoginOffer {
        login_offer(&self.context, &self.candidate)
    }

    /// Names the broker's login, and a file of client settings in the folder of its configuration, if neither was chosen.
    fn with_client_settings(&self, mut finding: Finding) -> Finding {
        if self.login_offer() != LoginOffer::Nothing {
            finding.next = format!("{} {}", finding.next, general_step());
        }
        if self.context.command_config.is_some() {
            return finding;
        }
        let config = self.candidate.broker.path.as_ref();
        let Some(file) = config.and_then(|path| client_properties_beside(path, None)) else {
            return finding;
        };
        let next =
            format!("{} This file has a client's settings: --command-config {}", finding.next, shell::quote(file));
        finding.next(next)
    }

    /// Returns a lookup of the other brokers that each partition is assigned to, and of the evidence about them.
    pub(crate) fn holders(&self) -> impl Fn(&TopicPartition) -> Holders + Send + Sync + use<> {
        let node_id = self.node_id();
        let replicas = self.replicas();
        let cluster = self.cluster_answer().as_ref().ok().cloned().flatten();
        let image = self.topics().image.clone();
        let is_damaged = self.topics().damage.is_some();
        move |partition| {
            let evidence = replicas(partition);
            let others = || {
                let current = cluster.as_ref().and_then(|cluster| cluster.metadata.partitions.get(partition));
                let mut brokers = match (image.as_ref().and_then(|image| image.partition(partition)), current) {
                    (Some(stored), _) => stored.replicas.to_vec(),
                    (None, Some(current)) => current.replicas.clone(),
                    (None, None) => return None,
                };
                if let Some(known) = &evidence {
                    brokers.extend(known.isr.iter().chain(known.ends.iter().map(|(id, _)| id)));
                }
                // A damaged metadata log can lack the record that added a replica.
                if is_damaged && let Some(current) = current {
                    brokers.extend(&current.replicas);
                }
                let ours = node_id?;
                brokers.retain(|id| *id != ours);
                brokers.sort_unstable();
                brokers.dedup();
                let is_sole_in_doubt = brokers.is_empty() && is_damaged && current.is_none();
                if is_sole_in_doubt { None } else { Some(brokers) }
            };
            Holders { others: others(), proof: cluster.as_ref().and_then(|cluster| cluster.proof(partition)), evidence }
        }
    }

    /// Returns a lookup of each partition's replicas. It uses the running cluster's answer, or else the metadata
    /// log or ZooKeeper.
    pub(crate) fn replicas(&self) -> Replicas {
        let cluster = self.cluster_answer().as_ref().ok().cloned().flatten();
        let image = self.topics().image.clone();
        let broker = self.node_id();
        let source = if self.topics().is_zookeeper { EvidenceSource::ZooKeeper } else { EvidenceSource::Disk };
        Arc::new(move |partition| {
            let asked = cluster.as_ref();
            if let Some(found) = asked.and_then(|cluster| cluster.replicas(broker, partition)) {
                return Some(found);
            }
            let image = image.as_ref()?;
            let of_partition = image.partition(partition)?;
            Some(ReplicaEvidence {
                broker,
                isr: of_partition.isr.to_vec(),
                leader: of_partition.leader,
                as_of: image.timestamp,
                source,
                ends: Vec::new(),
            })
        })
    }
}
