//! Plans and applies the election of the best replica.
//!
//! Kafka's unclean election takes the first running replica of the assignment. krescue therefore puts the best one
//! first, elects, and restores the order. It saves the old order beforehand, and every later election restores it too.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::logs::{Replicas, replica_logs};
use super::route::{Planned, Route};
use super::startup::StoppedReplicas;
use crate::client::{Client, ClientError, ClusterMetadata, KafkaError, PartitionMetadata};
use crate::engine::ClusterStore;
use crate::mirror::GROUPS_TOPIC;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::facts::unknown_partition;
use crate::ops::admin::groups_below::group_commits;
use crate::ops::admin::workflow::krescue_command;
use crate::ops::{Context, OpError};
use crate::plan::election::rank;
use crate::plan::loss::{Cause, Copies, LossAccount, LossEntry, RecordState};
use crate::plan::{Class, ClusterAction, Election, FollowerLog, ReplicaOrder};
use crate::present::leaders;
use crate::present::loss::partitions;
use crate::terms::{Offset, Order, TopicPartition};

/// How long a change may take to reach the brokers.
const TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Plans the election for `named`, or for every partition without a leader.
pub(super) async fn plan(
    route: Route<'_>,
    metadata: &ClusterMetadata,
    named: &[TopicPartition],
) -> Result<Planned, OpError> {
    let client = route.client;
    let mut partitions = named.iter();
    if let Some(unknown) = partitions.find(|it| !metadata.partitions.contains_key(*it)) {
        return Err(unknown_partition(unknown));
    }
    let named: BTreeSet<_> = named.iter().collect();
    let mut leaderless: Vec<_> = (metadata.partitions.iter())
        .filter(|(it, known)| known.leader.is_none() && (named.is_empty() || named.contains(it)))
        .collect();
    // Consumers need their coordinator before anything else.
    leaderless.order_by_key(|(it, _)| it.topic != GROUPS_TOPIC);
    let offline: Vec<_> = leaderless.iter().map(|(it, _)| (*it).clone()).collect();
    let (mut moving, mut lists) = (BTreeMap::new(), BTreeMap::new());
    if !offline.is_empty() {
        require_kraft(client).await?;
        moving = client.reassignments().await?;
        lists = match client.elr_lists(None).await {
            Err(ClientError::Unsupported { .. }) => BTreeMap::new(),
            other => other?,
        };
    }
    let mut answers = replica_logs(client, metadata, &offline).await;
    let host = route.stopped_host(metadata).filter(|_| !offline.is_empty());
    let stopped = host.map(|it| StoppedReplicas::read(it.node_id, &it.log_dirs));
    let mut orders = changed_orders(route.context, metadata)?;
    let (mut elections, mut skipped, mut losses) = (Vec::new(), Vec::new(), Losses::default());
    for (partition, known) in leaderless {
        let mut replicas = answers.remove(partition).unwrap_or_default();
        let awaited = awaited(metadata, known, lists.get(partition));
        // Among equal logs, the one that Kafka takes anyway comes first.
        replicas.logs.order_by_key(|(id, _)| Some(*id) != awaited);
        let local = stopped.as_ref().and_then(|it| {
            let log = it.log_of(metadata, partition)?;
            Some((it.broker, log)).filter(|_| known.replicas.contains(&it.broker))
        });
        let made = election(metadata, (partition, known), (&replicas, awaited));
        let made = made.and_then(|election| match running(metadata, known).next() {
            Some(first) if first != election.leader && moving.contains_key(partition) => {
                Err(leaders::reassigning_text(first, election.leader))
            }
            _ if named.is_empty() && local.as_ref().is_some_and(|it| beats(it, &replicas)) => {
                Err(leaders::BETTER_HERE.to_owned())
            }
            _ => Ok(election),
        });
        match made {
            Ok(election) => {
                reorder(metadata, known, &election, &mut orders);
                losses.add(&election, &replicas, local);
                elections.push(election);
            }
            Err(why) => skipped.push((why, partition.to_string())),
        }
    }
    let mut notes = leaders::skipped_notes(skipped);
    if !notes.is_empty() && (!named.is_empty() || elections.is_empty() && orders.is_empty()) {
        let error = OpError::refused("krescue cannot elect a leader");
        return Err(notes.into_iter().fold(error, OpError::hint));
    }
    if named.is_empty() && client.topics_may_be_hidden().await? {
        notes.push("ACLs may hide more partitions without a leader.".to_owned());
    }
    let mut loss = losses.account;
    name_groups(client, &elections, &mut loss).await;
    let is_lossy = loss.deleted_by_plan().next().is_some();
    notes.extend(leaders::loss_notes(&elections, &loss));
    Ok(Planned {
        action: ClusterAction::Elect { elections, orders },
        class: if is_lossy { Class::C } else { Class::A },
        loss,
        notes: [
            leaders::waiting_notes(&losses.better, &losses.unseen),
            notes,
        ]
        .concat(),
    })
}

async fn require_kraft(client: &Client) -> Result<(), OpError> {
    for broker in client.brokers() {
        if matches!(client.is_kraft(broker).await, Ok(false)) {
            return Err(OpError::refused("krescue does not elect leaders in ZooKeeper mode")
                .hint("Compare the log ends with krescue replicas. Put the best replica first with kafka-reassign-partitions.sh, then run kafka-leader-election.sh --election-type unclean."));
        }
    }
    Ok(())
}

/// Returns the election of one partition, or why there is none.
fn election(
    metadata: &ClusterMetadata,
    (partition, known): (&TopicPartition, &PartitionMetadata),
    (replicas, awaited): (&Replicas, Option<i32>),
) -> Result<Election, String> {
    let ranking = rank(&replicas.logs);
    let best = ranking.first();
    let leader = best
        .ok_or_else(|| leaders::no_replica_text(&known.replicas))?
        .broker;
    if let Some(error) = replicas.epoch_error.as_ref().filter(|_| ranking.len() > 1) {
        return Err(leaders::no_epochs_text(error));
    }
    if let Some(worse) = awaited.filter(|id| *id != leader) {
        return Err(leaders::awaited_text(worse, leader));
    }
    let mut unavailable = known.replicas.clone();
    unavailable.retain(|id| ranking.iter().all(|it| it.broker != *id));
    Ok(Election {
        partition: partition.clone(),
        topic_id: (metadata.topic_ids.get(&partition.topic)).map(ToString::to_string),
        leader,
        ranking,
        unavailable,
    })
}

/// Returns the running replica that Kafka elects whatever the order: a member of the ISR, or else of the ELR, or else
/// the last leader. A broker with a new disk can be running and still not lead.
fn awaited(
    metadata: &ClusterMetadata,
    known: &PartitionMetadata,
    lists: Option<&(Vec<i32>, Vec<i32>)>,
) -> Option<i32> {
    let lists = [
        Some(&known.isr),
        lists.map(|it| &it.0),
        lists.map(|it| &it.1),
    ];
    let candidates = lists.into_iter().flatten().find(|it| !it.is_empty())?;
    running(metadata, known).find(|id| candidates.contains(id))
}

/// Returns the running replicas in their order. Without an [`awaited`] one, an unclean election takes the first.
fn running<'a>(
    metadata: &'a ClusterMetadata,
    known: &'a PartitionMetadata,
) -> impl Iterator<Item = i32> + 'a {
    let replicas = known.replicas.iter().copied();
    replicas
        .filter(|id| metadata.brokers.iter().any(|it| it.id == *id) && !known.offline.contains(id))
}

/// Adds the order that makes Kafka take the best replica, unless it does so already.
fn reorder(
    metadata: &ClusterMetadata,
    known: &PartitionMetadata,
    election: &Election,
    orders: &mut Vec<ReplicaOrder>,
) {
    if running(metadata, known).next() == Some(election.leader) {
        return;
    }
    let ranked = election.ranking.iter().map(|it| it.broker);
    let temporary = ranked.chain(election.unavailable.iter().copied()).collect();
    match orders
        .iter_mut()
        .find(|it| it.partition == election.partition)
    {
        Some(earlier) => earlier.temporary = temporary,
        None => orders.push(ReplicaOrder {
            partition: election.partition.clone(),
            original: known.replicas.clone(),
            temporary,
        }),
    }
}

/// Returns the saved orders that are still changed. One that an operator has changed since is left alone.
pub(super) fn changed_orders(
    context: &Context,
    metadata: &ClusterMetadata,
) -> Result<Vec<ReplicaOrder>, OpError> {
    let Some(dir) = &context.settings.state_dir else {
        return Ok(Vec::new());
    };
    let mut orders = ClusterStore::new(&dir.value).orders(metadata.cluster_id.as_deref())?;
    orders.retain(|it| it.original != it.temporary && has_order(metadata, it, &it.temporary));
    Ok(orders)
}

fn has_order(metadata: &ClusterMetadata, order: &ReplicaOrder, replicas: &[i32]) -> bool {
    let known = metadata.partitions.get(&order.partition);
    known.is_some_and(|it| it.replicas == replicas)
}

/// Checks whether a stopped broker's replica is better than all running ones.
fn beats(local: &(i32, FollowerLog), replicas: &Replicas) -> bool {
    let ranking = rank(&[&replicas.logs, std::slice::from_ref(local)].concat());
    ranking.first().is_some_and(|it| it.broker == local.0)
}

/// What the elections give up.
#[derive(Default)]
struct Losses {
    account: LossAccount,
    /// This host's stopped broker, with the partitions in which it beats the elected replica.
    better: BTreeMap<i32, Vec<String>>,
    /// The brokers whose logs are unknown.
    unseen: BTreeSet<i32>,
}

impl Losses {
    /// `local` is the replica of this host's stopped broker, if its files show it.
    fn add(&mut self, election: &Election, replicas: &Replicas, local: Option<(i32, FollowerLog)>) {
        let mut logs = replicas.logs.iter();
        let Some(best) = logs.find(|(id, _)| *id == election.leader) else {
            return;
        };
        let name = election.partition.to_string();
        let entry = |range, cause, state| LossEntry {
            other_copies: Copies::None,
            ..LossEntry::new(&name, range, cause, state)
        };
        let cuts = (replicas.logs.iter().chain(&local))
            .filter_map(|(_, log)| Some((log.truncation_under(&best.1)?, log.log_end)));
        let mut cuts: Vec<(Offset, Offset)> = cuts.collect();
        cuts.order_by_key(|(first, end)| (*first, std::cmp::Reverse(*end)));
        for (first, end) in cuts {
            let range = (Some(first), Some(end));
            (self.account).merge([entry(range, Cause::Plan, RecordState::Valid)]);
        }
        let mut unseen = election.unavailable.clone();
        let mut is_local_worse = false;
        if let Some(local) = local {
            let (id, end) = (local.0, local.1.log_end);
            unseen.retain(|it| *it != id);
            if beats(&local, replicas) {
                self.better.entry(id).or_default().push(name.clone());
            } else {
                is_local_worse = end < best.1.log_end;
            }
        }
        let tail = (Some(best.1.log_end), None);
        if !unseen.is_empty() {
            (self.account).merge([entry(tail, Cause::Plan, RecordState::Valid)]);
        } else if is_local_worse {
            // The last leader has lost records, and nothing shows where its log had ended.
            (self.account).merge([entry(tail, Cause::AlreadyLost, RecordState::Missing)]);
        }
        self.unseen.extend(unseen);
    }
}

/// Names the groups that notice the losses. Returns whether all groups are known.
async fn name_groups(client: &Client, elections: &[Election], loss: &mut LossAccount) -> bool {
    if loss.entries.is_empty() {
        return true;
    }
    let partitions: Vec<_> = elections.iter().map(|it| it.partition.clone()).collect();
    let Ok(commits) = group_commits(client, &partitions).await else {
        return false;
    };
    let ends = (elections.iter())
        .filter_map(|it| Some((it.partition.to_string(), it.ranking.first()?.log_end_offset)));
    let ends: BTreeMap<String, Offset> = ends.collect();
    loss.name_groups_after_election(&commits, |name| ends.get(name).copied());
    commits.unread.is_empty()
}

/// Elects the leaders, and restores the orders even if that fails.
pub(super) async fn apply(
    route: Route<'_>,
    (store, cluster): (&ClusterStore, Option<&str>),
    (elections, orders): (&[Election], &[ReplicaOrder]),
    loss: &mut LossAccount,
) -> Result<ApplyResult, OpError> {
    let client = route.client;
    store.set_orders(cluster, orders)?;
    let elected = elect(client, (elections, orders), loss).await;
    let unrestored = restore(client, orders).await;
    store.set_orders(cluster, &unrestored)?;
    let restore_later = (!unrestored.is_empty()).then(|| {
        let command = krescue_command(route.context, "elect --apply");
        let which = partitions(unrestored.len());
        format!("the replica order of {which} is not restored yet; `{command}` restores it")
    });
    let mut done =
        elected.map_err(|error| error.hint(restore_later.clone().unwrap_or_default()))?;
    if restore_later.is_none() && !orders.is_empty() {
        let which = partitions(orders.len());
        (done.lines).push(format!("restored the replica order of {which}"));
    }
    done.left.extend(restore_later);
    // The commits could not be read while their coordinator had no leader.
    if elections
        .iter()
        .any(|it| it.partition.topic == GROUPS_TOPIC)
    {
        let start = Instant::now();
        while !name_groups(client, elections, loss).await && start.elapsed() < TIMEOUT / 3 {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(done)
}

/// Removes from `loss` the partitions whose election Kafka has refused.
async fn elect(
    client: &Client,
    (elections, orders): (&[Election], &[ReplicaOrder]),
    loss: &mut LossAccount,
) -> Result<ApplyResult, OpError> {
    let is_elected = |it: &&ReplicaOrder| elections.iter().any(|of| of.partition == it.partition);
    let targets = orders.iter().filter(is_elected);
    let targets = targets.map(|it| (it.partition.clone(), Some(it.temporary.clone())));
    let unordered = client.reassign(&targets.collect()).await?;
    let is_ready = |metadata: &ClusterMetadata, it: &Election| {
        let known = metadata.partitions.get(&it.partition);
        known.and_then(|known| running(metadata, known).next()) == Some(it.leader)
    };
    let open = (elections.iter()).filter(|it| !unordered.contains_key(&it.partition));
    let metadata = wait_until(client, |now| open.clone().all(|it| is_ready(now, it))).await?;
    let ready = open.filter(|it| is_ready(&metadata, it));
    let ready: Vec<_> = ready.map(|it| it.partition.clone()).collect();
    let refused = client.elect_unclean(&ready).await?;
    let leader_of = |metadata: &ClusterMetadata, partition: &TopicPartition| {
        metadata.partitions.get(partition).and_then(|it| it.leader)
    };
    let sent = ready.iter().filter(|it| !refused.contains_key(*it));
    let all_lead = |now: &ClusterMetadata| sent.clone().all(|it| leader_of(now, it).is_some());
    let metadata = wait_until(client, all_lead).await?;
    let (mut count, mut left) = (0, Vec::new());
    for Election {
        partition, leader, ..
    } in elections
    {
        let error = unordered.get(partition).or(refused.get(partition));
        if error.is_some() && leader_of(&metadata, partition).is_none() {
            let name = partition.to_string();
            loss.entries.retain(|it| it.partition != name);
        }
        let why = match (leader_of(&metadata, partition), error) {
            (Some(id), _) if id == *leader => {
                count += 1;
                continue;
            }
            (Some(id), _) => format!("Kafka elected broker {id} meanwhile"),
            (None, Some(&KafkaError::INVALID_REPLICA_ASSIGNMENT)) => {
                leaders::UNREGISTERED.to_owned()
            }
            (None, Some(code)) => format!("the controller answers with {code}"),
            (None, None) => "the brokers do not report the change".to_owned(),
        };
        left.push(format!("broker {leader} does not lead {partition}: {why}"));
    }
    let line = (count > 0).then(|| format!("the best replica now leads {}", partitions(count)));
    Ok(ApplyResult::new(Vec::from_iter(line), left))
}

/// Restores the orders, and returns those that are not confirmed.
async fn restore(client: &Client, orders: &[ReplicaOrder]) -> Vec<ReplicaOrder> {
    let targets = orders.iter();
    let targets = targets.map(|it| (it.partition.clone(), Some(it.original.clone())));
    let mut left = orders.to_vec();
    // After a refusal, the order may never have changed, which the metadata shows too.
    let sent = client.reassign(&targets.collect()).await;
    let is_restored = |now: &ClusterMetadata, it: &ReplicaOrder| has_order(now, it, &it.original);
    let all_restored = |now: &ClusterMetadata| orders.iter().all(|it| is_restored(now, it));
    let is_accepted = sent.is_ok_and(|refused| refused.is_empty());
    if let Ok(now) = wait_until(client, |now| !is_accepted || all_restored(now)).await {
        left.retain(|it| !is_restored(&now, it));
    }
    left
}

/// Polls the metadata until `holds` or the timeout, and returns the last answer.
pub(super) async fn wait_until(
    client: &Client,
    holds: impl Fn(&ClusterMetadata) -> bool,
) -> Result<ClusterMetadata, OpError> {
    let start = Instant::now();
    loop {
        let metadata = client.metadata(None).await?;
        if holds(&metadata) || start.elapsed() > TIMEOUT {
            return Ok(metadata);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
