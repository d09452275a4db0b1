//! Plans the cold start of a cluster whose brokers are all down, from each host's files.
//!
//! It finds the newest log of each partition, checks whether the controllers can form a quorum, and orders the brokers'
//! startup so that no replica that lacks records becomes leader.
//!
//! The newest log has the highest last leader epoch, and among those the highest end offset. Raft voters compare
//! candidates that way (`KafkaRaftClient.handleVoteRequest`), and that log survives a divergence between replicas.
//!
//! The controller elects a leader from the running ISR members without comparing logs. If a replica that lost its tail
//! in a power failure starts first, the others truncate to match it.
//!
//! How a cold start keeps the newest logs depends on how the release picks its first leaders: see [`StartMethod`].

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::terms::{KafkaVersion, LeaderEpoch, Offset, Order, TopicPartition, Uuid};

/// The first release whose controller fences every broker by itself after a restart.
const FENCES_ALL: KafkaVersion = KafkaVersion::new(4, 0, 0);

/// The sort key by which the newest log is the greatest: its last leader epoch, then its end offset.
type Recency = (LeaderEpoch, Offset);

type HostsById<'a> = BTreeMap<i32, &'a DownHost>;

/// The end of one log on one host, read from its files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ReplicaEnd {
    pub topic: String,
    pub partition: i32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<Uuid>,
    pub dir: String,
    /// The epoch of its last leader; −1 if it knows none.
    pub leader_epoch: LeaderEpoch,
    /// Its log end offset (exclusive), before any recovery.
    pub log_end_offset: Offset,
    /// Whether Kafka recovers the log at startup, which may lower its end offset.
    pub recovered_first: bool,
    /// The ISR according to this host's copy of the metadata, if known.
    pub isr: Option<Vec<i32>>,
    /// The eligible leader replicas: brokers outside the ISR that may lead when no ISR member is up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub elr: Vec<i32>,
}

impl ReplicaEnd {
    fn recency(&self) -> Recency {
        (self.leader_epoch, self.log_end_offset)
    }

    fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(&self.topic, self.partition)
    }
}

/// A host's state in the controller quorum, read from its files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct HostVote {
    /// The ids of the voters, or none if they are unknown.
    pub voters: Vec<i32>,
    pub voters_source: String,
    /// The epoch of the quorum that the host has voted in last; −1 if it has in none.
    pub quorum_epoch: LeaderEpoch,
    /// The epoch of the last record of its metadata log.
    pub log_epoch: LeaderEpoch,
    /// The end of its metadata log, or 0 if that log is lost.
    pub log_end_offset: Offset,
    /// Whether the node has the role of a controller.
    #[serde(default)]
    pub is_controller: bool,
    /// The number of partitions of each topic id in its metadata log, or `None` if krescue does not understand it.
    #[serde(default)]
    pub topics: Option<BTreeMap<Uuid, usize>>,
    /// The topics that its metadata log deletes after the newest snapshot.
    #[serde(default)]
    pub deleted_topics: BTreeSet<Uuid>,
}

impl HostVote {
    fn recency(&self) -> Recency {
        (self.log_epoch, self.log_end_offset)
    }

    /// Checks whether the log is known not to have the partition of `replica`.
    fn lacks(&self, replica: &ReplicaEnd) -> bool {
        let (Some(topics), Some(id)) = (&self.topics, replica.topic_id) else {
            return self.log_end_offset == Offset::ZERO;
        };
        let count = topics.get(&id).copied().unwrap_or(0);
        usize::try_from(replica.partition).is_ok_and(|number| number >= count)
    }

    /// Checks whether this log is a later state of `earlier`. A log that began again from nothing shares no topic.
    fn continues(&self, earlier: &Self) -> bool {
        let (Some(topics), Some(earlier_topics)) = (&self.topics, &earlier.topics) else {
            return false;
        };
        self.recency() > earlier.recency() && earlier_topics.keys().any(|id| topics.contains_key(id))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DownHost {
    pub host: String,
    pub node_id: i32,
    pub ends: Vec<ReplicaEnd>,
    /// Its part in the quorum; `None` where it has no metadata log.
    pub vote: Option<HostVote>,
}

/// A replica whose log is older than the newest one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct LaggingReplica {
    pub broker: i32,
    /// The epoch of its last leader.
    pub leader_epoch: LeaderEpoch,
    pub log_end_offset: Offset,
    /// Offsets by which it ends before the newest; 0 where only its epoch is older.
    pub records: u64,
    /// Whether it can be elected before the newest replica starts: it is in the ISR or ELR, or those are unknown.
    pub may_lead: bool,
}

/// Which replica of a partition has the most data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct NewestLog {
    pub topic: String,
    pub partition: i32,
    /// The epoch of the newest log's last leader.
    pub leader_epoch: LeaderEpoch,
    /// The newest log's end offset.
    pub log_end_offset: Offset,
    /// The brokers that have it, by id.
    pub newest_on: Vec<i32>,
    /// The replicas with an older log, by id. ISR members on which the log was not found follow; they lack all records.
    pub behind: Vec<LaggingReplica>,
    /// The brokers in the ISR whose status was not in the input.
    pub not_told: Vec<i32>,
}

impl NewestLog {
    /// Returns the records that `broker` lacks if it may lead, and else 0. An older epoch counts as one record.
    fn records_lost_if_leader(&self, broker: i32) -> u64 {
        let candidates = self.behind.iter().filter(|replica| replica.broker == broker && replica.may_lead);
        candidates.map(|replica| replica.records.max(1)).sum()
    }
}

/// Whether the controllers can elect a leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct QuorumOutlook {
    /// The voters' ids.
    pub voters: Vec<i32>,
    pub voters_source: String,
    /// The voters whose status was in the input, newest metadata first.
    pub present: Vec<i32>,
    /// The number of voters in a majority.
    pub needed: usize,
    /// Whether a majority is present. It is `None` if no voter is, as with dedicated controller hosts.
    pub can_form: Option<bool>,
    /// The last epoch of the newest metadata log among them.
    pub newest_epoch: LeaderEpoch,
    /// The end offset of that metadata log.
    pub newest_end: Offset,
}

/// What gives the quorum a metadata log that has every partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum QuorumRepair {
    /// Merge again with the `missing_voters`, which may have such a log.
    CompareVoters,
    /// Copy the log of `complete_on` to the `lacking_voters`.
    Copy,
    /// Rebuild the log on the first of the `lacking_voters`.
    Rebuild,
}

/// The partitions that the quorum would forget, because a voter that lacks them can be elected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MetadataGap {
    pub partitions: Vec<String>,
    /// The voters whose logs lack a partition, newest log first.
    pub lacking_voters: Vec<i32>,
    /// The voters whose status was not in the input.
    pub missing_voters: Vec<i32>,
    /// The node with the newest of the logs that have every partition.
    pub complete_on: Option<i32>,
    pub repair: QuorumRepair,
}

/// A broker. These lines are in the order in which to start the brokers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct StartupSlot {
    pub broker: i32,
    pub host: String,
    pub is_voter: bool,
    /// The number of partitions for which it has the newest log.
    pub newest_of: u64,
    /// The number of partitions for which it has an older log.
    pub behind_in: u64,
    /// The partitions that it may lead and so truncate, because the newer replicas start later or have no report. No
    /// better order was found.
    pub endangers: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ColdStartPlan {
    /// Every partition, by name.
    pub partitions: Vec<NewestLog>,
    /// The quorum; `None` if no host has metadata.
    pub quorum: Option<QuorumOutlook>,
    /// What must be repaired before any node starts.
    pub metadata_gap: Option<MetadataGap>,
    pub order: Vec<StartupSlot>,
}

/// Plans a cold start from the reports of one cluster's stopped hosts. Their node ids must be distinct.
pub(crate) fn plan_cold_start(hosts: &[DownHost]) -> ColdStartPlan {
    let hosts: HostsById<'_> = hosts.iter().map(|host| (host.node_id, host)).collect();
    let mut replicas: BTreeMap<TopicPartition, Vec<(i32, &ReplicaEnd)>> = BTreeMap::new();
    for (id, host) in &hosts {
        for end in &host.ends {
            replicas.entry(end.topic_partition()).or_default().push((*id, end));
        }
    }
    let partitions: Vec<NewestLog> =
        replicas.iter().filter_map(|(partition, replicas)| newest_log(&hosts, partition, replicas)).collect();
    let quorum = quorum_outlook(&hosts);
    let order = startup_order(&hosts, &partitions, quorum.as_ref());
    let metadata_gap = metadata_gap(&hosts, quorum.as_ref());
    ColdStartPlan { partitions, quorum, metadata_gap, order }
}

/// Compares the partition dirs of all hosts with each metadata log that can win an election.
///
/// A broker creates a directory only for a committed record, and Raft elects only a log that has all those. So a
/// difference shows that voters have lost records, and never that one of them lags.
fn metadata_gap(hosts: &HostsById<'_>, quorum: Option<&QuorumOutlook>) -> Option<MetadataGap> {
    let logs = votes_newest_first(hosts);
    let voters: Vec<i32> = match quorum {
        Some(quorum) => quorum.voters.clone(),
        // The lost logs of a dynamic quorum were the only list of its voters.
        None => logs.iter().filter(|(_, log)| log.is_controller).map(|(id, _)| *id).collect(),
    };
    let deleted: BTreeSet<Uuid> = logs.iter().flat_map(|(_, log)| &log.deleted_topics).copied().collect();
    let forgotten = |log: &HostVote| forgotten_partitions(hosts, log, &deleted);

    let present: Vec<(i32, &HostVote)> = logs.iter().filter(|(id, _)| voters.contains(id)).copied().collect();
    let (_, newest) = present.first()?;
    // A candidate needs the votes of half of the voters besides its own, and gets them only from logs that are no
    // newer. `present` has the newest log first, so its last `voters.len() / 2` entries cannot win.
    let electable = present.len().saturating_sub(voters.len() / 2).max(1);
    let partitions: BTreeSet<_> = present.iter().take(electable).flat_map(|(_, log)| forgotten(log)).collect();
    if partitions.is_empty() {
        return None;
    }
    let complete = logs.iter().find(|(_, log)| forgotten(log).is_empty());
    let missing_voters: Vec<i32> =
        voters.into_iter().filter(|voter| !present.iter().any(|(id, _)| id == voter)).collect();
    let repair = if !missing_voters.is_empty() {
        QuorumRepair::CompareVoters
    } else if complete.is_some_and(|(_, log)| log.recency() >= newest.recency()) {
        QuorumRepair::Copy
    } else {
        QuorumRepair::Rebuild
    };
    Some(MetadataGap {
        partitions: partitions.iter().map(ToString::to_string).collect(),
        lacking_voters: present.iter().filter(|(_, log)| !forgotten(log).is_empty()).map(|(id, _)| *id).collect(),
        missing_voters,
        complete_on: complete.map(|(id, _)| *id),
        repair,
    })
}

/// Returns the partitions on `hosts` that `log` lacks, although their topics were not deleted.
fn forgotten_partitions(hosts: &HostsById<'_>, log: &HostVote, deleted: &BTreeSet<Uuid>) -> BTreeSet<TopicPartition> {
    let mut forgotten = BTreeSet::new();
    for host in hosts.values() {
        // `deleted` misses the deletions before the newest snapshot. But if `log` continues this host's own metadata
        // log, a partition that only the host's log still has must have been deleted in between.
        let earlier = host.vote.as_ref().filter(|own| log.continues(own));
        for replica in host.ends.iter().filter(|replica| log.lacks(replica)) {
            let is_deleted = replica.topic_id.is_some_and(|id| deleted.contains(&id))
                || earlier.is_some_and(|own| !own.lacks(replica));
            if !is_deleted {
                forgotten.insert(replica.topic_partition());
            }
        }
    }
    forgotten
}

/// Finds the newest of the `replicas` of `partition`, and lists the brokers that are behind it.
fn newest_log(hosts: &HostsById<'_>, partition: &TopicPartition, replicas: &[(i32, &ReplicaEnd)]) -> Option<NewestLog> {
    let (leader_epoch, log_end_offset) = replicas.iter().map(|(_, end)| end.recency()).max()?;
    // Take the ISR from the newest copy of the metadata.
    let with_isr = replicas.iter().filter(|(_, end)| end.isr.is_some());
    let best_informed = with_isr.max_by_key(|(id, _)| hosts.get(id)?.vote.as_ref().map(HostVote::recency));
    // All brokers are down, so the ISR empties and the eligible leader replicas can be elected too.
    let electable = best_informed.and_then(|(_, end)| Some([end.isr.as_deref()?, &end.elr].concat()));
    let may_lead = |id: &i32| electable.as_ref().is_none_or(|brokers| brokers.contains(id));
    let is_newest = |end: &ReplicaEnd| end.recency() == (leader_epoch, log_end_offset);
    let behind = replicas.iter().filter(|(_, end)| !is_newest(end));
    let behind = behind.map(|(id, end)| LaggingReplica {
        broker: *id,
        leader_epoch: end.leader_epoch,
        log_end_offset: end.log_end_offset,
        records: u64::try_from(log_end_offset.0.saturating_sub(end.log_end_offset.0)).unwrap_or(0),
        may_lead: may_lead(id),
    });
    let newest_on = replicas.iter().filter(|(_, end)| is_newest(end));
    // An in-sync host whose log is missing or unreadable may lead with an empty log.
    let has_log = |id: &i32| replicas.iter().any(|(broker, _)| broker == id);
    let members = || electable.iter().flatten().copied();
    let without_log = members().filter(|id| hosts.contains_key(id) && !has_log(id));
    let without_log = without_log.map(|broker| LaggingReplica {
        broker,
        leader_epoch: LeaderEpoch(-1),
        log_end_offset: Offset::ZERO,
        records: u64::try_from(log_end_offset.0).unwrap_or(0),
        may_lead: true,
    });
    let not_told = members().filter(|id| !hosts.contains_key(id));
    Some(NewestLog {
        topic: partition.topic.clone(),
        partition: partition.partition,
        leader_epoch,
        log_end_offset,
        newest_on: newest_on.map(|(id, _)| *id).collect(),
        behind: behind.chain(without_log).collect(),
        not_told: not_told.collect(),
    })
}

/// Returns each host's id and state in the quorum, the one with the newest metadata log first.
fn votes_newest_first<'a>(hosts: &HostsById<'a>) -> Vec<(i32, &'a HostVote)> {
    let mut votes: Vec<_> = hosts.iter().filter_map(|(id, host)| Some((*id, host.vote.as_ref()?))).collect();
    votes.order_by_key(|(id, vote)| (std::cmp::Reverse(vote.recency()), *id));
    votes
}

/// Checks whether the voters among `hosts` are a majority. The voters are those of the newest log that names any.
fn quorum_outlook(hosts: &HostsById<'_>) -> Option<QuorumOutlook> {
    let votes = hosts.values().filter_map(|host| host.vote.as_ref());
    let newest = votes.filter(|vote| !vote.voters.is_empty()).max_by_key(|vote| vote.recency())?;
    let mut present = votes_newest_first(hosts);
    present.retain(|(id, _)| newest.voters.contains(id));
    let needed = newest.voters.len() / 2 + 1;
    let best = present.first().map(|(_, vote)| vote.recency());
    let (newest_epoch, newest_end) = best.unwrap_or(newest.recency());
    Some(QuorumOutlook {
        voters: newest.voters.clone(),
        voters_source: newest.voters_source.clone(),
        can_form: (!present.is_empty()).then_some(present.len() >= needed),
        present: present.iter().map(|(id, _)| *id).collect(),
        needed,
        newest_epoch,
        newest_end,
    })
}

/// Orders the brokers greedily. The next one is the one that endangers the fewest records that only waiting brokers
/// have. Ties go to the one that lacks the fewest records, then to the one with the newest metadata.
fn startup_order(hosts: &HostsById<'_>, partitions: &[NewestLog], quorum: Option<&QuorumOutlook>) -> Vec<StartupSlot> {
    let mut waiting: BTreeSet<i32> = hosts.keys().copied().collect();
    let mut slots = Vec::new();
    let voter_rank = |id: i32| {
        let mut voters = quorum.iter().flat_map(|quorum| &quorum.present);
        voters.position(|voter| *voter == id).unwrap_or(usize::MAX)
    };
    let records_lacked = |id: i32| partitions.iter().map(|log| log.records_lost_if_leader(id)).sum::<u64>();
    loop {
        // The partitions that a broker may lead if it starts now, while their newest log is only on waiting brokers.
        let endangered = |id: i32| {
            let is_waiting = |log: &&NewestLog| log.newest_on.iter().all(|newest| waiting.contains(newest));
            partitions.iter().filter(move |log| log.records_lost_if_leader(id) > 0).filter(is_waiting)
        };
        let records_endangered = |id: i32| endangered(id).map(|log| log.records_lost_if_leader(id)).sum::<u64>();
        let priority = |id: &i32| (records_endangered(*id), records_lacked(*id), voter_rank(*id), *id);
        let Some(next) = waiting.iter().copied().min_by_key(priority) else {
            return slots;
        };
        let is_behind = |log: &&NewestLog| log.behind.iter().any(|replica| replica.broker == next);
        slots.push(StartupSlot {
            broker: next,
            host: hosts.get(&next).map_or_default(|host| host.host.clone()),
            is_voter: voter_rank(next) != usize::MAX,
            newest_of: partitions.iter().filter(|log| log.newest_on.contains(&next)).count() as u64,
            behind_in: partitions.iter().filter(is_behind).count() as u64,
            endangers: endangered(next).map(|log| format!("{}-{}", log.topic, log.partition)).collect(),
        });
        waiting.remove(&next);
    }
}

/// How a cold start keeps the newest logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum StartMethod {
    /// Start the brokers in the given order. The first one leads, or no replica that may lead lacks records.
    Order,
    /// A Kafka 4 controller fences all brokers after a restart, and the last one will lead. Start only the controllers,
    /// wait for `broker.session.timeout.ms`, and run `preflight` on each host before you start its broker.
    HoldBack,
    /// Replace the short replicas in `refills` before any broker starts. Any broker may lead, because starting the
    /// controllers starts brokers too, or because the release is unknown.
    Refill,
    /// Start no node before you have repaired the metadata log as `metadata` says. There are no `boot_place` lines.
    RepairMetadata,
}

/// A partition directory to replace with the newest replica's, which the `from_` fields name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Refill {
    pub(crate) broker: i32,
    pub(crate) host: String,
    pub(crate) dir: String,
    pub(crate) from_broker: i32,
    pub(crate) from_host: String,
    pub(crate) from_dir: String,
}

/// How to [start the cluster](runbooks/no-leader.md#a-cold-start) so that it keeps the newest logs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct StartSteps {
    pub(crate) method: StartMethod,
    pub(crate) refills: Vec<Refill>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) metadata: Option<MetadataGap>,
}

impl StartSteps {
    /// Chooses the start method, and the short replicas to replace because they could lead first. `release` is the
    /// newest Kafka release that a host reports.
    pub(crate) fn choose(hosts: &[DownHost], plan: &ColdStartPlan, release: Option<KafkaVersion>) -> Self {
        if let Some(gap) = &plan.metadata_gap {
            return Self { method: StartMethod::RepairMetadata, refills: Vec::new(), metadata: Some(gap.clone()) };
        }
        let method = start_method(hosts, plan, release);
        let logs = hosts.iter().flat_map(|host| {
            (host.ends.iter()).map(|end| ((host.node_id, end.topic.as_str(), end.partition), end.dir.as_str()))
        });
        let log_dirs: BTreeMap<_, _> = logs.collect();
        let start_position = |id: i32| plan.order.iter().position(|step| step.broker == id);
        let mut refills = Vec::new();
        for newest in &plan.partitions {
            let name = format!("{}-{}", newest.topic, newest.partition);
            let host_and_dir = |id: i32| {
                let host = hosts.iter().find(|host| host.node_id == id)?;
                let own = log_dirs.get(&(id, newest.topic.as_str(), newest.partition)).copied();
                let log_dir = own.or(host.ends.first().map(|end| end.dir.as_str()));
                let dir = Path::new(log_dir.unwrap_or("LOG_DIR")).join(&name);
                Some((host.host.clone(), dir.display().to_string()))
            };
            let lagging = newest.behind.iter().filter(|replica| replica.may_lead).map(|replica| replica.broker);
            let first_to_start =
                lagging.clone().chain(newest.newest_on.iter().copied()).min_by_key(|id| start_position(*id));
            let to_replace = lagging.filter(|id| match method {
                StartMethod::Order => Some(*id) == first_to_start,
                StartMethod::HoldBack | StartMethod::RepairMetadata => false,
                StartMethod::Refill => true,
            });
            refills.extend(to_replace.filter_map(|broker| {
                let from_broker = *newest.newest_on.first()?;
                let (host, dir) = host_and_dir(broker)?;
                let (from_host, from_dir) = host_and_dir(from_broker)?;
                Some(Refill { broker, host, dir, from_broker, from_host, from_dir })
            }));
        }
        Self { method, refills, metadata: None }
    }
}

fn start_method(hosts: &[DownHost], plan: &ColdStartPlan, release: Option<KafkaVersion>) -> StartMethod {
    let lagging_may_lead = plan.partitions.iter().flat_map(|log| &log.behind).any(|replica| replica.may_lead);
    if !lagging_may_lead || release.is_some_and(|release| release < FENCES_ALL) {
        return StartMethod::Order;
    }
    // If no voter has a partition, the controllers can start while every broker is held back.
    let has_dedicated_controllers = plan
        .quorum
        .as_ref()
        .is_some_and(|quorum| hosts.iter().all(|host| host.ends.is_empty() || !quorum.voters.contains(&host.node_id)));
    if release.is_some() && has_dedicated_controllers { StartMethod::HoldBack } else { StartMethod::Refill }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end(partition: i32, epoch: i32, end: i64, isr: &[i32]) -> ReplicaEnd {
        ReplicaEnd {
            topic: "orders".to_owned(),
            partition,
            topic_id: None,
            dir: "/d1".to_owned(),
            leader_epoch: LeaderEpoch(epoch),
            log_end_offset: Offset(end),
            recovered_first: true,
            isr: Some(isr.to_vec()),
            elr: Vec::new(),
        }
    }

    fn host(node_id: i32, ends: Vec<ReplicaEnd>, log_end: i64) -> DownHost {
        DownHost {
            host: format!("k{node_id}"),
            node_id,
            ends,
            vote: Some(HostVote {
                voters: vec![1, 2, 3],
                voters_source: "quorum-state".to_owned(),
                quorum_epoch: LeaderEpoch(6),
                log_epoch: LeaderEpoch(6),
                log_end_offset: Offset(log_end),
                is_controller: true,
                topics: None,
                deleted_topics: BTreeSet::new(),
            }),
        }
    }

    fn ids(places: &[StartupSlot]) -> Vec<i32> {
        places.iter().map(|place| place.broker).collect()
    }

    #[test]
    fn the_largest_epoch_counts_before_the_length() {
        let hosts = [host(1, vec![end(0, 4, 900, &[1, 2, 3])], 80), host(2, vec![end(0, 5, 700, &[1, 2, 3])], 90)];
        let found = plan_cold_start(&hosts);
        let of = &found.partitions[0];
        assert_eq!((of.newest_on.as_slice(), of.not_told.as_slice()), (&[2][..], &[3][..]));
        assert_eq!((of.behind[0].broker, of.behind[0].records), (1, 0));
        assert_eq!(ids(&found.order), [2, 1]);
    }

    #[test]
    fn an_isr_member_that_lost_its_tail_starts_after_the_others() {
        let isr = [1, 2, 3];
        let hosts = [
            host(1, vec![end(0, 5, 700, &isr)], 90),
            host(2, vec![end(0, 5, 900, &isr)], 80),
            host(3, vec![end(0, 5, 900, &isr)], 85),
        ];
        let found = plan_cold_start(&hosts);
        assert_eq!(ids(&found.order), [3, 2, 1], "the newest metadata decides among equals");
        assert!(found.order.iter().all(|place| place.endangers.is_empty()));
        let quorum = found.quorum.unwrap();
        assert_eq!(quorum.can_form, Some(true));
        assert_eq!((quorum.present.as_slice(), quorum.needed), (&[1, 3, 2][..], 2));
        assert_eq!((quorum.newest_epoch, quorum.newest_end), (LeaderEpoch(6), Offset(90)));
    }

    #[test]
    fn one_that_is_not_in_sync_endangers_nothing_and_its_own_metadata_may_be_old() {
        // Broker 1 stopped first, so its copy of the metadata shows all replicas in sync.
        let hosts = [host(1, vec![end(0, 4, 700, &[1, 2])], 60), host(2, vec![end(0, 5, 900, &[2])], 90)];
        let found = plan_cold_start(&hosts);
        let behind = found.partitions[0].behind[0];
        assert_eq!((behind.broker, behind.may_lead), (1, false));
        assert!(found.order[1].endangers.is_empty());
    }

    #[test]
    fn a_host_in_sync_on_which_the_log_is_not_found_lacks_all_of_it() {
        let hosts = [host(1, vec![], 90), host(2, vec![end(0, 5, 900, &[1, 2])], 80)];
        let found = plan_cold_start(&hosts);
        let behind = found.partitions[0].behind[0];
        assert_eq!((behind.broker, behind.records, behind.may_lead), (1, 900, true));
        assert_eq!(ids(&found.order), [2, 1]);
        assert!(found.order.iter().all(|place| place.endangers.is_empty()));
    }

    #[test]
    fn mutual_lag_is_reported_as_having_no_safe_order() {
        let isr = [1, 2];
        let hosts = [
            host(1, vec![end(0, 5, 900, &isr), end(1, 5, 100, &isr)], 90),
            host(2, vec![end(0, 5, 880, &isr), end(1, 5, 400, &isr)], 90),
        ];
        let found = plan_cold_start(&hosts);
        assert_eq!(ids(&found.order), [2, 1], "20 records are fewer than 300");
        assert_eq!(found.order[0].endangers, ["orders-0"]);
        assert!(found.order[1].endangers.is_empty());
    }

    #[test]
    fn an_eligible_leader_replica_may_lead_although_the_isr_is_empty() {
        let stopped = |log_end| ReplicaEnd { elr: vec![1, 2], ..end(0, 5, log_end, &[]) };
        let hosts = [(1, 700), (2, 900), (3, 600)].map(|(id, end)| host(id, vec![stopped(end)], 90));
        let found = plan_cold_start(&hosts);
        let behind = found.partitions[0].behind.iter();
        let may_lead: Vec<_> = behind.map(|of| (of.broker, of.may_lead)).collect();
        assert_eq!(may_lead, [(1, true), (3, false)]);
    }

    #[test]
    fn a_minority_of_voters_cannot_elect_a_leader() {
        let found = plan_cold_start(&[host(2, vec![], 90)]);
        let quorum = found.quorum.unwrap();
        assert_eq!(quorum.can_form, Some(false));
        assert_eq!((quorum.present, quorum.needed), (vec![2], 2));
        let mut blind = host(2, vec![], 90);
        blind.vote = None;
        assert_eq!(plan_cold_start(&[blind]).quorum, None);
        assert_eq!(plan_cold_start(&[]).order, []);
    }
}
