//! Finds the hanging transactions of the running cluster: those that a leader has open, but no coordinator will end.
//!
//! The leaders are asked before and after the coordinators. A coordinator forgets a partition only after it has written
//! the marker, so a transaction that ends meanwhile is missing from the second answer.

use std::collections::{BTreeMap, BTreeSet};

use super::replicas::scope_of;
use crate::client::{Client, ClusterMetadata, CoordinatedProducer, KafkaError, ProducerTransaction};
use crate::format::group_record::partition_of_group;
use crate::ops::{ErrorCode, OpError, clock};
use crate::present::transactions::{TransactionReport, TransactionRow, TransactionState};
use crate::terms::{LeaderEpoch, Order, ProducerEpoch, ProducerId, TopicPartition};

const HIDDEN_IDS: &str = "ACLs may hide it. The check needs Describe on the cluster and on all transactional ids";
pub(crate) const STATE_TOPIC: &str = "__transaction_state";
/// The number of partitions in one request. A busy partition can have thousands of producers.
pub(crate) const PARTITIONS_PER_REQUEST: usize = 500;
/// A producer dates its first record up to this many ms before the coordinator starts the transaction.
const START_DELAY_MS: i64 = 1000;
/// A marker is written within this many ms after a transaction's timeout, for which Kafka looks every 10 seconds.
const MARKER_DELAY_MS: i64 = 30_000;

/// Returns the open transactions of the named topics and partitions, or of all if the list is empty.
pub(crate) async fn inspect_transactions(client: &Client, selection: &[String]) -> Result<TransactionReport, OpError> {
    let scope = scope_of(client, selection).await;
    let named = scope.named_topics();
    let metadata = client.metadata(named).await?;
    if named.is_some()
        && let Some((topic, error)) = metadata.topic_errors.first()
    {
        return Err(
            OpError::failed(format!("cannot describe topic {topic}: {error}")).code(ErrorCode::PartitionNotFound)
        );
    }
    let all: Vec<TopicPartition> =
        metadata.partitions.keys().filter(|partition| scope.includes(partition)).cloned().collect();
    let may_miss_topics = named.is_none() && !client.sees_all_topics().await?;
    Ok(TransactionReport { may_miss_topics, ..transactions_of(client, &metadata, &all).await })
}

/// Returns the open transactions of `partitions`, whose leaders are in `metadata`.
pub(crate) async fn transactions_of(
    client: &Client,
    metadata: &ClusterMetadata,
    partitions: &[TopicPartition],
) -> TransactionReport {
    let mut unchecked = Vec::new();
    let first_answer = ask_leaders(client, metadata, partitions, &mut unchecked).await;
    let mut rows = Vec::new();
    if !first_answer.is_empty() {
        let producers: BTreeSet<_> = first_answer.iter().map(|transaction| transaction.open.producer_id).collect();
        let coordinators = Coordinators::ask(client, &producers).await;
        let key = |transaction: &LeaderTransaction| {
            (transaction.partition.clone(), transaction.open.producer_id, transaction.open.start_offset)
        };
        let first_keys: BTreeSet<_> = first_answer.iter().map(key).collect();
        let mut ask_again: Vec<_> = first_answer.into_iter().map(|transaction| transaction.partition).collect();
        ask_again.dedup();
        let second_answer = ask_leaders(client, metadata, &ask_again, &mut unchecked).await;
        let still_open = second_answer.into_iter().filter(|transaction| first_keys.contains(&key(transaction)));
        rows.extend(still_open.map(|transaction| coordinators.row(transaction)));
    }
    rows.order_by_key(|row| (row.state, row.last_timestamp));
    TransactionReport {
        at: clock::now(),
        checked: partitions.len().saturating_sub(unchecked.len()) as u64,
        unchecked,
        may_miss_topics: false,
        rows,
    }
}

struct LeaderTransaction {
    partition: TopicPartition,
    leader: i32,
    open: ProducerTransaction,
}

/// Returns the open transactions of `partitions`, and adds those without an answer to `unchecked`.
async fn ask_leaders(
    client: &Client,
    metadata: &ClusterMetadata,
    partitions: &[TopicPartition],
    unchecked: &mut Vec<(TopicPartition, String)>,
) -> Vec<LeaderTransaction> {
    let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for partition in partitions {
        match metadata.leader_of(partition) {
            Some(leader) => by_leader.entry(leader).or_default().push(partition.clone()),
            None => unchecked.push((partition.clone(), "there is no leader".to_owned())),
        }
    }
    let mut found = Vec::new();
    for (&leader, led) in &by_leader {
        for chunk in led.chunks(PARTITIONS_PER_REQUEST) {
            let answers = client.open_transactions(leader, chunk).await;
            for partition in chunk {
                let why = match answers.as_ref().map(|answers| answers.get(partition)) {
                    Ok(Some(Ok(all))) => {
                        let on_leader = |open| LeaderTransaction { partition: partition.clone(), leader, open };
                        found.extend(all.iter().copied().map(on_leader));
                        continue;
                    }
                    Ok(Some(Err(error))) => format!("broker {leader} answers with {error}"),
                    Ok(None) => format!("broker {leader} left it out of its answer"),
                    Err(error) => error.in_one_line(),
                };
                unchecked.push((partition.clone(), why));
            }
        }
    }
    found
}

/// What the coordinators know about some producers.
struct Coordinators {
    producers: BTreeMap<ProducerId, CoordinatedProducer>,
    /// Why a producer may have a coordinator although none lists it.
    doubt: Option<String>,
}

impl Coordinators {
    /// Asks every broker about the producers with these `ids`. A producer that none lists may still have a coordinator
    /// if a request failed, ACLs hide it, or a coordinator has moved. That sets `doubt`.
    async fn ask(client: &Client, ids: &BTreeSet<ProducerId>) -> Self {
        let epochs_before = coordinator_epochs(client).await;
        let mut producers = BTreeMap::new();
        let mut doubt = epochs_before.clone().err();
        for broker in client.broker_ids() {
            match client.coordinated_producers(broker, ids).await {
                Ok(found) => producers.extend(found),
                Err(error) => doubt = Some(error.in_one_line()),
            }
        }
        if doubt.is_none() && producers.len() < ids.len() {
            doubt = match client.transactions_may_be_hidden().await {
                Ok(true) => Some(HIDDEN_IDS.to_owned()),
                Ok(false) if coordinator_epochs(client).await == epochs_before => None,
                Ok(false) => Some("a coordinator has moved meanwhile".to_owned()),
                Err(error) => Some(error.in_one_line()),
            };
        }
        Self { producers, doubt }
    }

    fn row(&self, found: LeaderTransaction) -> TransactionRow {
        let LeaderTransaction { partition, leader, open } = found;
        let (state, mut reason) = self.state(&partition, open.producer_id, open.producer_epoch);
        let coordinated = self.producers.get(&open.producer_id);
        let seems_committed = coordinated.is_some_and(|coordinated| matches_last_commit(&open, coordinated));
        if seems_committed {
            reason.push_str(", but its producer seems to have committed it");
        }
        TransactionRow {
            partition,
            leader,
            producer_id: open.producer_id,
            producer_epoch: open.producer_epoch,
            start_offset: open.start_offset,
            last_timestamp: open.last_timestamp,
            transactional_id: coordinated.map(|coordinated| coordinated.transactional_id.clone()),
            state,
            reason,
            seems_committed,
        }
    }

    /// Judges an open transaction by what the coordinators know, and gives the reason. It does not use the
    /// transaction's age, because the producer chooses a record's timestamp.
    fn state(
        &self,
        partition: &TopicPartition,
        producer: ProducerId,
        epoch: ProducerEpoch,
    ) -> (TransactionState, String) {
        use TransactionState::{Hanging, Unknown};
        match (self.producers.get(&producer), &self.doubt) {
            (Some(coordinated), _) if coordinated.partitions.contains(partition) => state_if_listed(coordinated, epoch),
            (Some(_), _) => (Hanging, "its coordinator has no transaction with this partition".to_owned()),
            (None, Some(doubt)) => (Unknown, format!("no coordinator lists its producer, but {doubt}")),
            (None, None) => (Hanging, "no coordinator knows its producer".to_owned()),
        }
    }
}

/// Judges a transaction of this producer `epoch` in a partition that its coordinator lists.
///
/// A coordinator that has lost the end of its log knows only an older epoch. The partition rejects a marker with that
/// epoch, so the coordinator lists the partition forever, and the transaction hangs although it is listed.
fn state_if_listed(coordinated: &CoordinatedProducer, epoch: ProducerEpoch) -> (TransactionState, String) {
    use TransactionState::{Active, Hanging, Unknown};
    let is_overdue =
        coordinated.markers_deadline.is_some_and(|due| clock::now().0.saturating_sub(due.0) > MARKER_DELAY_MS);
    let (state, reason) = if coordinated.epoch.0 < epoch.0 {
        (Hanging, "its coordinator knows only an older epoch of its producer")
    } else if !is_overdue {
        (Active, "its coordinator will commit or abort it")
    } else if coordinated.is_aborting {
        (Hanging, "its coordinator has aborted it, but cannot write the marker")
    } else {
        // The marker may only wait for in-sync replicas, and an abort would then discard committed records.
        (Unknown, "its coordinator has committed it, but cannot write the marker")
    };
    (state, reason.to_owned())
}

/// Checks whether `open` seems to be the transaction that the coordinator has committed last. A coordinator that
/// restarts can complete a commit without its markers. A match is no proof, because the coordinator does not keep the
/// partitions of a completed transaction. With transaction version 2, each commit raises the epoch by one. With an
/// equal epoch, the last record of `open` must not be older than the start of the committed transaction.
fn matches_last_commit(open: &ProducerTransaction, producer: &CoordinatedProducer) -> bool {
    producer.last_commit.is_some_and(|(epoch, start)| match epoch.0.checked_sub(open.producer_epoch.0) {
        Some(0) => open.last_timestamp.0 >= start.0.saturating_sub(START_DELAY_MS),
        raised => raised == Some(1),
    })
}

/// Returns the leader epoch of each partition of the coordinators' topic, or why some transactions have no coordinator.
async fn coordinator_epochs(client: &Client) -> Result<Vec<Option<LeaderEpoch>>, String> {
    let metadata = client.metadata(Some(&[STATE_TOPIC.to_owned()])).await;
    let metadata = metadata.map_err(|error| error.in_one_line())?;
    let mut errors = metadata.topic_errors.iter().map(|(_, error)| error);
    if let Some(error) = errors.find(|error| **error != KafkaError::UNKNOWN_TOPIC_OR_PARTITION) {
        return Err(format!("{STATE_TOPIC} cannot be described: {error}"));
    }
    let epochs = metadata.partitions.iter().map(|(partition, state)| {
        state.leader.map(|_| state.leader_epoch).ok_or_else(|| format!("{partition} has no leader"))
    });
    let epochs = epochs.collect::<Result<Vec<_>, _>>()?;
    // A new leader lists no transactions, and reports no error, until it begins to load them.
    let mut probes = probe_ids(epochs.len().try_into().unwrap_or(0));
    for (leader, led) in metadata.partitions_by_leader() {
        let ids: Vec<_> = led.iter().filter_map(|partition| probes.remove(&partition.partition)).collect();
        let answer = client.coordinator_error(leader, &ids).await;
        if let Some(error) = answer.map_err(|error| error.in_one_line())? {
            return Err(format!("the coordinator on broker {leader} is not ready: {error}"));
        }
    }
    Ok(epochs)
}

/// Returns a transactional id for each of the `partitions` of the coordinators' topic. Kafka hashes them like group ids.
fn probe_ids(partitions: i32) -> BTreeMap<i32, String> {
    let probe = |number: i32| {
        // Digits in base 31 give consecutive hashes in Java, so no two ids share a partition.
        let digit = |place: u32| char::from_u32(u32::from('A') + number.unsigned_abs() / 31_u32.pow(place) % 31);
        let digits: String = (0..4).rev().filter_map(digit).collect();
        let id = format!("krescue.coordinator-probe.{digits}");
        Some((partition_of_group(&id, partitions)?, id))
    };
    (0..partitions).filter_map(probe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::{Offset, Timestamp};

    #[test]
    fn every_partition_gets_a_probe() {
        for partitions in [0, 1, 31, 50, 961, 10_000] {
            assert!(probe_ids(partitions).into_keys().eq(0..partitions));
        }
    }

    #[test]
    fn only_the_last_commit_of_its_producer_can_match_a_transaction() {
        let open = ProducerTransaction {
            producer_id: ProducerId(1),
            producer_epoch: ProducerEpoch(94),
            coordinator_epoch: 2,
            start_offset: Offset(558),
            last_timestamp: Timestamp(25_057),
        };
        for (commit, matches) in [
            (Some((95, 25_157)), true),
            (Some((94, 25_157)), true),
            (Some((94, 30_000)), false),
            (Some((96, 25_157)), false),
            (None, false),
        ] {
            let producer = CoordinatedProducer {
                transactional_id: "billing".to_owned(),
                epoch: ProducerEpoch(95),
                markers_deadline: None,
                is_aborting: false,
                partitions: BTreeSet::new(),
                last_commit: commit.map(|(epoch, start)| (ProducerEpoch(epoch), Timestamp(start))),
            };
            assert_eq!(matches_last_commit(&open, &producer), matches, "{commit:?}");
        }
    }

    #[test]
    fn a_decided_transaction_is_active_only_until_its_marker_is_overdue() {
        use TransactionState::{Active, Hanging, Unknown};
        for (is_aborting, late_ms, state) in [(true, 0, Active), (true, 600_000, Hanging), (false, 600_000, Unknown)] {
            let coordinated = CoordinatedProducer {
                transactional_id: "billing".to_owned(),
                epoch: ProducerEpoch(5),
                markers_deadline: Some(Timestamp(clock::now().0 - late_ms)),
                is_aborting,
                partitions: BTreeSet::new(),
                last_commit: None,
            };
            assert_eq!(state_if_listed(&coordinated, ProducerEpoch(5)).0, state);
        }
    }

    #[test]
    fn a_transaction_hangs_only_if_the_coordinators_prove_it() {
        use TransactionState::{Active, Hanging, Unknown};
        let ours = TopicPartition::new("t", 0);
        let other = TopicPartition::new("t", 1);
        let coordinated = CoordinatedProducer {
            transactional_id: "billing".to_owned(),
            epoch: ProducerEpoch(5),
            markers_deadline: None,
            is_aborting: false,
            partitions: BTreeSet::from([ours.clone()]),
            last_commit: None,
        };
        for (partition, producer, epoch, doubt, state) in [
            (&ours, 1, 5, None, Active),
            (&ours, 1, 4, None, Active),
            (&ours, 1, 6, None, Hanging),
            (&other, 1, 5, Some(HIDDEN_IDS), Hanging),
            (&ours, 2, 5, None, Hanging),
            (&ours, 2, 5, Some(HIDDEN_IDS), Unknown),
        ] {
            let coordinators = Coordinators {
                producers: BTreeMap::from([(ProducerId(1), coordinated.clone())]),
                doubt: doubt.map(str::to_owned),
            };
            let found = coordinators.state(partition, ProducerId(producer), ProducerEpoch(epoch));
            assert_eq!(found.0, state, "{found:?}");
        }
    }
}
