//! Sums up the cluster's answer for the verdict on a running broker.

use crate::check::cluster_facts::{ClusterFacts, ClusterTotals};

/// How the cluster sees this host's broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Membership {
    /// The broker's id is unknown, or the cluster has no such broker and no replica on it.
    #[default]
    Unknown,
    Active,
    /// The cluster lists the broker, but the broker does not answer.
    Silent,
    /// The broker holds replicas, and the cluster does not list it as alive.
    Fenced,
}

/// The sums of one sample of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ClusterHealth {
    /// This host's broker. Only the partitions that concern it are counted.
    pub(crate) node_id: Option<i32>,
    pub(crate) sums: ClusterTotals,
    pub(crate) membership: Membership,
    pub(crate) brokers_up: u64,
    pub(crate) under_replicated: u64,
    /// The replicas of this host's broker that are not in the ISR.
    pub(crate) behind_here: u64,
    /// The lowest id of another broker that holds replicas and is not alive.
    pub(crate) dead_peer: Option<i32>,
    /// A listed broker that does not answer.
    pub(crate) silent_peer: Option<i32>,
    /// Whether no controller answers either. Only a controller can shrink an ISR.
    pub(crate) is_isr_frozen: bool,
    /// Whether `min.insync.replicas` of some partition is unknown.
    pub(crate) lacks_min_isr: bool,
    /// The lowest id of a live broker with a replica outside the ISR.
    pub(crate) lagging_broker: Option<i32>,
}

impl ClusterHealth {
    pub(crate) fn of(facts: &ClusterFacts) -> Self {
        let here = || facts.rows.iter().filter(|row| Some(row.broker) == facts.node_id);
        let listed = facts.brokers.iter().find(|(id, _)| Some(*id) == facts.node_id);
        let partitions = facts.rows.chunk_by(|a, b| a.partition == b.partition);
        let incomplete =
            partitions.filter(|rows| rows.iter().any(|row| row.concerns(facts.node_id) && !row.is_in_sync()));
        let is_alive = |id: &i32| facts.brokers.iter().any(|(alive, _)| alive == id);
        let holders = facts.judged_rows().map(|row| row.broker);
        let silent = facts.brokers.iter().find(|(_, failure)| failure.is_some());
        let lacks_controller = facts.quorum.is_none() && facts.features.contains_key("metadata.version");
        let lagging = facts.judged_rows().filter(|row| !row.is_in_sync()).map(|row| row.broker);
        Self {
            silent_peer: silent.map(|(id, _)| *id),
            is_isr_frozen: silent.is_some() && lacks_controller,
            lacks_min_isr: facts.judged_rows().any(|row| row.min_isr.is_none()),
            lagging_broker: lagging.filter(is_alive).min(),
            dead_peer: holders.filter(|id| Some(*id) != facts.node_id && !is_alive(id)).min(),
            node_id: facts.node_id,
            sums: facts.judged_sums(),
            membership: match listed {
                Some((_, None)) => Membership::Active,
                Some((_, Some(_))) => Membership::Silent,
                None if here().next().is_some() => Membership::Fenced,
                None => Membership::Unknown,
            },
            brokers_up: facts.brokers.iter().filter(|(_, failure)| failure.is_none()).count() as u64,
            under_replicated: incomplete.count() as u64,
            behind_here: here().filter(|row| !row.is_in_sync()).count() as u64,
        }
    }

    /// Checks whether a broker came or went, or under-replication began or ended.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        self.brokers_up != other.brokers_up || (self.under_replicated == 0) != (other.under_replicated == 0)
    }
}

/// What the verdict on a stopped broker takes from the cluster. The verdict is old once that has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ClusterBasis {
    brokers: usize,
    in_isr: usize,
    leaderless: usize,
}

impl ClusterBasis {
    /// `partitions` has the leader and the ISR of each partition of broker `id`.
    pub(crate) fn of<'a>(id: i32, brokers: usize, partitions: impl Iterator<Item = (Option<i32>, &'a [i32])>) -> Self {
        partitions.fold(Self { brokers, ..Self::default() }, |sum, (leader, isr)| Self {
            in_isr: sum.in_isr + usize::from(isr.contains(&id)),
            leaderless: sum.leaderless + usize::from(leader.is_none()),
            ..sum
        })
    }
}
