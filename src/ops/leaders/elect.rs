//! Plans and applies an unclean election of the best running replica, for partitions that have no leader.
//!
//! `rank` decides which replica is best, from the replicas' logs. Kafka's unclean election takes the first running
//! replica of the assignment. krescue therefore puts the best one first, elects, and restores the order. It saves the
//! old order beforehand, so the next election restores it if this one is interrupted.
//!
//! The plan's *loss account* lists the records that the election gives up, and the groups and transactions affected.
//! Its risk is `Class::C` if it loses records, and else `Class::A`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::logs::{ReplicaLogs, replica_logs};
use super::startup::StoppedReplicas;
use crate::client::{Client, ClientError, ClusterMetadata, KafkaError, PartitionMetadata, topic_names};
use crate::disk::RealStorage;
use crate::engine::AdminStore;
use crate::mirror::GROUPS_TOPIC;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::cluster_admin::ClusterAdmin;
use crate::ops::admin::facts::unknown_partition;
use crate::ops::admin::unread_records::group_commits;
use crate::ops::cluster::transactions::PARTITIONS_PER_REQUEST;
use crate::ops::offline::planning_options;
use crate::ops::{Context, OpError};
use crate::plan::follower::rank_replicas;
use crate::plan::loss::{LossAccount, LossCause, LossEntry, OtherCopies, RecordState, Unchecked};
use crate::plan::{AdminPlan, AdminRequest, AdminTask, AdminTaskAction, Class, Election, FollowerLog, ReplicaOrder};
use crate::present::admin::ResultLine;
use crate::present::leaders;
use crate::present::partition_text::partition_count;
use crate::terms::{CommandLine, Offset, Order, TopicPartition};

/// How long a change may take to reach the brokers.
const TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How many brokers an election is sent to, if they do not answer.
const MAX_ATTEMPTS: usize = 3;

/// A partition's eligible leader replicas (ELR), and its last known ELR.
type ElrLists = (Vec<i32>, Vec<i32>);

/// Plans the election for `named`, or for every partition without a leader.
///
/// A partition is skipped with a reason if Kafka would take another replica whatever the order, or if a reassignment
/// keeps the order from being changed. Unless it is named, it is also skipped if this host's stopped replica is better.
pub(crate) async fn plan(
    admin: ClusterAdmin<'_>,
    request: &AdminRequest,
    named: &[TopicPartition],
) -> Result<AdminPlan, OpError> {
    let client = admin.client;
    let metadata = &client.metadata(None).await?;
    let chosen = request.chosen_broker();
    if let Some(unknown) = named.iter().find(|partition| !metadata.partitions.contains_key(*partition)) {
        return Err(unknown_partition(unknown));
    }
    let named: BTreeSet<_> = named.iter().collect();
    let mut leaderless: Vec<_> = (metadata.partitions.iter())
        .filter(|(partition, state)| state.leader.is_none() && (named.is_empty() || named.contains(partition)))
        .collect();
    // Consumers need their coordinator before anything else.
    leaderless.order_by_key(|(partition, _)| partition.topic != GROUPS_TOPIC);
    let partitions: Vec<_> = leaderless.iter().map(|(partition, _)| (*partition).clone()).collect();
    let mut reassigning = BTreeMap::new();
    let mut elr_lists = BTreeMap::new();
    if !partitions.is_empty() {
        require_kraft(client).await?;
        reassigning = client.reassignments().await?;
        elr_lists = match client.elr_lists(Some(&topic_names(&partitions))).await {
            Err(ClientError::Unsupported { .. }) => BTreeMap::new(),
            other => other?,
        };
    }
    let mut answers = replica_logs(client, metadata, &partitions).await;
    let host = if partitions.is_empty() { None } else { admin.stopped_host(metadata) };
    let stopped = host.map(|host| StoppedReplicas::read(&RealStorage, host.node_id, &host.log_dirs));
    // This plan also restores the orders that an interrupted election has left changed.
    let mut orders = changed_orders(admin.context, metadata)?;
    let saved_orders = orders.len();
    let mut elections = Vec::new();
    let mut skipped = Vec::new();
    let mut losses = ElectionLosses::default();
    for (partition, state) in leaderless {
        let mut replicas = answers.remove(partition).unwrap_or_default();
        let forced = forced_leader(metadata, state, elr_lists.get(partition));
        // Among equal logs, the one that Kafka takes anyway comes first, and then the chosen one.
        replicas.logs.order_by_key(|(id, _)| (Some(*id) != forced, Some(*id) != chosen));
        let local = stopped.as_ref().and_then(|stopped| {
            let log = stopped.log_of(metadata, partition)?;
            state.replicas.contains(&stopped.broker).then_some((stopped.broker, log))
        });
        let planned = plan_election(metadata, partition, state, &replicas, chosen).and_then(|election| {
            let is_other = |id: &i32| *id != election.leader;
            let first_running = running_replicas(metadata, state).next();
            if let Some(other) = forced.filter(is_other) {
                Err(leaders::awaited_text(other, election.leader))
            } else if let Some(other) = first_running.filter(is_other)
                && reassigning.contains_key(partition)
            {
                Err(leaders::reassigning_text(other, election.leader))
            } else if named.is_empty() && local.as_ref().is_some_and(|local| beats_running(local, &replicas)) {
                Err(leaders::best_is_here_text())
            } else {
                Ok(election)
            }
        });
        match planned {
            Ok(election) => {
                if let Some(order) = temporary_order(metadata, state, &election) {
                    match orders.iter_mut().take(saved_orders).find(|saved| saved.partition == *partition) {
                        Some(saved) => saved.temporary = order.temporary,
                        None => orders.push(order),
                    }
                }
                losses.add(&election, &replicas, local.as_ref());
                elections.push(election);
            }
            Err(why) => skipped.push((why, partition.to_string())),
        }
    }
    let mut notes = leaders::skipped_notes(skipped);
    let changes_nothing = elections.is_empty() && orders.is_empty();
    // A skipped partition is an error if the operator has named it, or if nothing else is left to do.
    if !notes.is_empty() && (!named.is_empty() || changes_nothing) {
        let error = OpError::refused("krescue cannot elect a leader");
        return Err(notes.into_iter().fold(error, OpError::hint));
    }
    if named.is_empty() && !client.sees_all_topics().await? {
        notes.push("ACLs may hide more partitions without a leader.".to_owned());
    }
    let waiting = leaders::waiting_notes(&losses.better_here, &losses.uncompared);
    let uncompared = Vec::from_iter(leaders::uncompared_note(&elections));
    let loss = losses.into_account(client, &elections).await;
    let is_lossy = loss.deleted_by_plan().next().is_some();
    notes.extend(leaders::loss_notes(&elections, &loss));
    let task = AdminTask {
        cluster_id: metadata.cluster_id.clone(),
        request: request.clone(),
        action: AdminTaskAction::Elect { elections, orders },
        class: if is_lossy { Class::C } else { Class::A },
        notes: [uncompared, waiting, notes].concat(),
    };
    Ok(AdminPlan::of_task(task, loss))
}

async fn require_kraft(client: &Client) -> Result<(), OpError> {
    for broker in client.broker_ids() {
        if matches!(client.is_kraft(broker).await, Ok(false)) {
            return Err(OpError::refused("krescue does not elect leaders in ZooKeeper mode")
                .hint(format!("Compare the log ends with {}. Put the best replica first with kafka-reassign-partitions.sh, then run kafka-leader-election.sh --election-type unclean.", CommandLine::replicas())));
        }
    }
    Ok(())
}

/// Returns the election of one partition, or why there is none. The operator's `chosen` broker is accepted if it has
/// the best log, or if it runs but has not answered, so that its log cannot be compared.
/// The result lists every replica without an answer as `unavailable`, and the running ones also as `unanswered`.
fn plan_election(
    metadata: &ClusterMetadata,
    partition: &TopicPartition,
    state: &PartitionMetadata,
    replicas: &ReplicaLogs,
    chosen: Option<i32>,
) -> Result<Election, String> {
    let mut ranking = rank_replicas(&replicas.logs);
    let has_answered = |id: &i32| replicas.logs.iter().any(|(of, _)| of == id);
    let unanswered: Vec<_> = running_replicas(metadata, state).filter(|id| !has_answered(id)).collect();
    if ranking.len() > 1
        && let Some(error) = &replicas.epoch_error
    {
        return Err(leaders::no_epochs_text(error));
    }
    let leader = match (chosen, ranking.first().map(|best| best.broker)) {
        (Some(id), _) if unanswered.contains(&id) => {
            // These offsets assume that the best replica leads. They are unknown under the chosen one.
            for replica in &mut ranking {
                replica.truncates_to = None;
            }
            id
        }
        (Some(id), _) if !has_answered(&id) => return Err(leaders::not_running_text(id)),
        (Some(id), Some(best)) if id != best => return Err(leaders::not_best_text(id, best)),
        (None, best) if !unanswered.is_empty() => return Err(leaders::unanswered_text(&unanswered, best)),
        (_, Some(best)) => best,
        (_, None) => return Err(leaders::no_replica_text(&state.replicas)),
    };
    let mut unavailable = state.replicas.clone();
    unavailable.retain(|id| !has_answered(id));
    Ok(Election {
        partition: partition.clone(),
        topic_id: (metadata.topic_ids.get(&partition.topic)).map(ToString::to_string),
        leader,
        ranking,
        unavailable,
        unanswered,
    })
}

/// Returns the running replica that Kafka elects whatever the order: a member of the ISR, or else of the ELR, or else
/// the last leader. Such a replica can be running without leading, for example if its broker has a new disk.
fn forced_leader(metadata: &ClusterMetadata, state: &PartitionMetadata, lists: Option<&ElrLists>) -> Option<i32> {
    let elr_lists = lists.into_iter().flat_map(|(elr, last_known_elr)| [elr, last_known_elr]);
    let candidates = std::iter::once(&state.isr).chain(elr_lists).find(|list| !list.is_empty())?;
    running_replicas(metadata, state).find(|id| candidates.contains(id))
}

/// Returns the running replicas in their order. Without a [`forced_leader`], an unclean election takes the first.
pub(super) fn running_replicas<'a>(
    metadata: &'a ClusterMetadata,
    state: &'a PartitionMetadata,
) -> impl Iterator<Item = i32> + 'a {
    state.replicas.iter().copied().filter(|id| metadata.is_online(*id) && !state.offline_replicas.contains(id))
}

/// Returns the order that makes Kafka take the planned leader, unless it does so already.
fn temporary_order(metadata: &ClusterMetadata, state: &PartitionMetadata, election: &Election) -> Option<ReplicaOrder> {
    if running_replicas(metadata, state).next() == Some(election.leader) {
        return None;
    }
    let ranked = election.ranking.iter().map(|candidate| candidate.broker);
    let mut temporary: Vec<_> = ranked.chain(election.unavailable.iter().copied()).collect();
    temporary.order_by_key(|id| *id != election.leader);
    Some(ReplicaOrder { partition: election.partition.clone(), original: state.replicas.clone(), temporary })
}

/// Returns the saved orders that are still changed. One that an operator has changed since is left alone.
pub(super) fn changed_orders(context: &Context, metadata: &ClusterMetadata) -> Result<Vec<ReplicaOrder>, OpError> {
    let Some(store) = context.admin_store() else {
        return Ok(Vec::new());
    };
    let mut orders = store.replica_orders(metadata.cluster_id.as_deref())?;
    orders.retain(|order| order.original != order.temporary && has_replica_order(metadata, order, &order.temporary));
    Ok(orders)
}

fn has_replica_order(metadata: &ClusterMetadata, order: &ReplicaOrder, replicas: &[i32]) -> bool {
    metadata.partitions.get(&order.partition).is_some_and(|state| state.replicas == replicas)
}

/// Elects the leaders, and restores the orders even if that fails.
pub(crate) async fn apply(
    admin: ClusterAdmin<'_>,
    store: &AdminStore,
    cluster: Option<&str>,
    elections: &[Election],
    orders: &[ReplicaOrder],
    loss: &mut LossAccount,
) -> Result<ApplyResult, OpError> {
    let client = admin.client;
    store.save_replica_orders(cluster, orders)?;
    let elected = reorder_and_elect(client, elections, orders, loss).await;
    let unrestored = restore_orders(client, orders).await;
    store.save_replica_orders(cluster, &unrestored)?;
    let restore_later = (!unrestored.is_empty()).then(|| {
        let command = CommandLine::elect().with(&planning_options(admin.context)).apply();
        let which = partition_count(unrestored.len());
        format!("the replica order of {which} is not restored yet; `{command}` restores it")
    });
    let mut done = elected.map_err(|error| error.hint(restore_later.clone().unwrap_or_default()))?;
    if restore_later.is_none() && !orders.is_empty() {
        let which = partition_count(orders.len());
        done.lines.push(ResultLine::Done(format!("restored the replica order of {which}")));
    }
    done.unfinished.extend(restore_later);
    // The commits could not be read while their coordinator had no leader.
    if elections.iter().any(|election| election.partition.topic == GROUPS_TOPIC) {
        let start = Instant::now();
        while !name_groups(client, elections, loss).await && start.elapsed() < TIMEOUT / 3 {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(done)
}

/// Returns a replica that has started since the plan was made, and so was not compared.
fn started_since_plan(metadata: &ClusterMetadata, election: &Election) -> Option<i32> {
    running_replicas(metadata, metadata.partitions.get(&election.partition)?)
        .find(|id| election.unavailable.contains(id) && !election.unanswered.contains(id))
}

/// Sends the elections whose planned leader Kafka would take now. Returns each one sent, with the controller's error.
///
/// The replicas are checked before each attempt, because a broker that stops answering may be the planned leader.
async fn send_elections(
    client: &Client,
    elections: &[&Election],
) -> Result<BTreeMap<TopicPartition, Option<KafkaError>>, OpError> {
    let is_first = |metadata: &ClusterMetadata, election: &Election| {
        let state = metadata.partitions.get(&election.partition);
        state.and_then(|state| running_replicas(metadata, state).next()) == Some(election.leader)
    };
    let topics = topic_names(elections.iter().map(|election| &election.partition));
    let mut attempt = 1;
    loop {
        let now = wait_until(client, &topics, |now| elections.iter().all(|election| is_first(now, election))).await?;
        let ready = (elections.iter())
            .filter(|election| is_first(&now, election) && started_since_plan(&now, election).is_none());
        let ready: Vec<_> = ready.map(|election| election.partition.clone()).collect();
        match client.elect_unclean(&ready).await {
            Ok(mut refused) => {
                // An earlier attempt may have worked although its answer was lost, so this code is no failure.
                refused.retain(|_, code| *code != KafkaError::ELECTION_NOT_NEEDED);
                return Ok(ready.iter().map(|partition| (partition.clone(), refused.remove(partition))).collect());
            }
            Err(error) if error.is_retriable() && attempt < MAX_ATTEMPTS => attempt += 1,
            Err(error) => return Err(error.into()),
        }
    }
}

/// Puts each planned leader first in its assignment, sends the elections, and waits for the new leaders. It removes
/// from `loss` the partitions whose election was refused or not sent.
async fn reorder_and_elect(
    client: &Client,
    elections: &[Election],
    orders: &[ReplicaOrder],
    loss: &mut LossAccount,
) -> Result<ApplyResult, OpError> {
    let elected: BTreeSet<_> = elections.iter().map(|election| &election.partition).collect();
    let targets = orders.iter().filter(|order| elected.contains(&order.partition));
    let targets = targets.map(|order| (order.partition.clone(), Some(order.temporary.clone())));
    let refused_orders = client.reassign(&targets.collect()).await?;
    let reordered = (elections.iter()).filter(|election| !refused_orders.contains_key(&election.partition));
    let sent = send_elections(client, &reordered.collect::<Vec<_>>()).await?;
    let all_lead = |now: &ClusterMetadata| {
        sent.iter().all(|(partition, error)| error.is_some() || now.leader_of(partition).is_some())
    };
    let metadata =
        wait_until(client, &topic_names(elections.iter().map(|election| &election.partition)), all_lead).await?;
    let mut elected_count = 0;
    let mut left = Vec::new();
    let mut unchanged = BTreeSet::new();
    for election in elections {
        let partition = &election.partition;
        let leader = &election.leader;
        let answer = sent.get(partition);
        let error = refused_orders.get(partition).or(answer.and_then(Option::as_ref));
        if (answer.is_none() || error.is_some()) && metadata.leader_of(partition).is_none() {
            unchanged.insert(partition.to_string());
        }
        let why = match (metadata.leader_of(partition), error) {
            (Some(id), _) if id == *leader => {
                elected_count += 1;
                continue;
            }
            (Some(id), _) => format!("Kafka elected broker {id} meanwhile"),
            (None, Some(&KafkaError::INVALID_REPLICA_ASSIGNMENT)) => leaders::UNREGISTERED.to_owned(),
            (None, Some(code)) => format!("the controller answers with {code}"),
            (None, None) if let Some(id) = started_since_plan(&metadata, election) => {
                format!("broker {id} has started meanwhile. Plan again to compare its replica")
            }
            (None, None) => "the brokers do not report the change".to_owned(),
        };
        left.push(format!("broker {leader} does not lead {partition}: {why}"));
    }
    loss.entries.retain(|entry| !unchanged.contains(&entry.partition));
    let is_compared = elections.iter().all(|election| election.unanswered.is_empty());
    let which = if is_compared { "best" } else { "chosen" };
    let line = (elected_count > 0).then(|| format!("the {which} replica now leads {}", partition_count(elected_count)));
    Ok(ApplyResult::new(Vec::from_iter(line), left))
}

/// Restores the orders, and returns those that are not confirmed.
async fn restore_orders(client: &Client, orders: &[ReplicaOrder]) -> Vec<ReplicaOrder> {
    let targets = orders.iter().map(|order| (order.partition.clone(), Some(order.original.clone())));
    let mut unrestored = orders.to_vec();
    // After a refusal, the order may never have changed, which the metadata shows too.
    let sent = client.reassign(&targets.collect()).await;
    let is_restored = |now: &ClusterMetadata, order: &ReplicaOrder| has_replica_order(now, order, &order.original);
    let all_restored = |now: &ClusterMetadata| orders.iter().all(|order| is_restored(now, order));
    let is_accepted = sent.is_ok_and(|refused| refused.is_empty());
    let topics = topic_names(orders.iter().map(|order| &order.partition));
    if let Ok(now) = wait_until(client, &topics, |now| !is_accepted || all_restored(now)).await {
        unrestored.retain(|order| !is_restored(&now, order));
    }
    unrestored
}

/// Polls the metadata of `topics` until `is_done` or the timeout, and returns the last answer.
pub(super) async fn wait_until(
    client: &Client,
    topics: &[String],
    is_done: impl Fn(&ClusterMetadata) -> bool,
) -> Result<ClusterMetadata, OpError> {
    let start = Instant::now();
    loop {
        let metadata = client.metadata(Some(topics)).await?;
        if is_done(&metadata) || start.elapsed() > TIMEOUT {
            return Ok(metadata);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Checks whether a stopped broker's replica is better than all running ones.
fn beats_running(local: &(i32, FollowerLog), replicas: &ReplicaLogs) -> bool {
    let ranking = rank_replicas(&[&replicas.logs, std::slice::from_ref(local)].concat());
    ranking.first().is_some_and(|best| best.broker == local.0)
}

#[derive(Default)]
struct ElectionLosses {
    entries: Vec<LossEntry>,
    /// This host's stopped broker, with the partitions in which it beats the elected replica.
    better_here: BTreeMap<i32, Vec<String>>,
    /// The stopped brokers whose logs are unknown.
    uncompared: BTreeSet<i32>,
}

impl ElectionLosses {
    /// Adds what one election loses: what the other replicas truncate, and an unknown tail if a replica was not
    /// compared. `local` is the replica of this host's stopped broker, if its files show it.
    fn add(&mut self, election: &Election, replicas: &ReplicaLogs, local: Option<&(i32, FollowerLog)>) {
        let name = election.partition.to_string();
        let entry = |range, cause, state| LossEntry {
            other_copies: OtherCopies::None,
            ..LossEntry::new(&name, range, cause, state)
        };
        let Some((_, leader_log)) = replicas.logs.iter().find(|(id, _)| *id == election.leader) else {
            // A leader that has not answered may lack any record.
            self.entries.push(entry((None, None), LossCause::Plan, RecordState::Valid));
            return;
        };
        let mut account = LossAccount::default();
        let cuts = (replicas.logs.iter().chain(local))
            .filter_map(|(_, log)| Some((log.truncation_under(leader_log)?, log.log_end)));
        let mut cuts: Vec<(Offset, Offset)> = cuts.collect();
        cuts.order_by_key(|(first, end)| (*first, std::cmp::Reverse(*end)));
        for (first, end) in cuts {
            account.merge([entry((Some(first), Some(end)), LossCause::Plan, RecordState::Valid)]);
        }
        let mut uncompared = election.unavailable.clone();
        let mut is_local_worse = false;
        if let Some(local @ (id, log)) = local {
            uncompared.retain(|other| other != id);
            if beats_running(local, replicas) {
                self.better_here.entry(*id).or_default().push(name.clone());
            } else {
                is_local_worse = log.log_end < leader_log.log_end;
            }
        }
        let tail = (Some(leader_log.log_end), None);
        if !uncompared.is_empty() {
            account.merge([entry(tail, LossCause::Plan, RecordState::Valid)]);
        } else if is_local_worse {
            // The last leader has lost records, and nothing shows where its log had ended.
            account.merge([entry(tail, LossCause::AlreadyLost, RecordState::Missing)]);
        }
        uncompared.retain(|id| !election.unanswered.contains(id));
        self.uncompared.extend(uncompared);
        self.entries.extend(account.entries);
    }

    /// Returns the account, with the groups and the transactions that the losses affect.
    async fn into_account(self, client: &Client, elections: &[Election]) -> LossAccount {
        let mut loss = LossAccount::default();
        loss.merge(self.entries);
        name_groups(client, elections, &mut loss).await;
        name_transactions(client, elections, &mut loss).await;
        loss
    }
}

/// Names the groups that notice the losses. Returns whether all groups are known.
async fn name_groups(client: &Client, elections: &[Election], loss: &mut LossAccount) -> bool {
    if loss.entries.is_empty() {
        return true;
    }
    let partitions: Vec<_> = elections.iter().map(|election| election.partition.clone()).collect();
    let Ok(commits) = group_commits(client, &partitions).await else {
        return false;
    };
    let ends = (elections.iter())
        .filter_map(|election| Some((election.partition.to_string(), election.leader_log()?.log_end_offset)));
    let ends: BTreeMap<String, Offset> = ends.collect();
    loss.add_groups_after_election(&commits, |name| ends.get(name).copied());
    commits.unread.is_empty()
}

/// Names the oldest transaction that is open on each new leader whose partition loses records.
async fn name_transactions(client: &Client, elections: &[Election], loss: &mut LossAccount) {
    // Of a partition's entries, the last one stays in the map.
    let entries = loss.entries.iter_mut().map(|entry| (entry.partition.clone(), entry));
    let mut entries: BTreeMap<_, _> = entries.collect();
    let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for election in elections {
        if election.leader_log().is_some() && entries.contains_key(&election.partition.to_string()) {
            by_leader.entry(election.leader).or_default().push(election.partition.clone());
        }
    }
    for (leader, led) in by_leader {
        for chunk in led.chunks(PARTITIONS_PER_REQUEST) {
            let Ok(answers) = client.open_transactions(leader, chunk).await else {
                break;
            };
            for (partition, answer) in answers {
                if let Ok(open) = answer
                    && let Some(entry) = entries.remove(&partition.to_string())
                {
                    entry.open_transaction = open.iter().map(|transaction| transaction.start_offset).min();
                }
            }
        }
    }
    if !entries.is_empty() {
        loss.unchecked.insert(Unchecked::Transactions);
    }
}
