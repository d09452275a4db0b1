//! Finds and aborts transactions (`DescribeProducers`, `ListTransactions`, `DescribeTransactions`, `WriteTxnMarkers`).

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use kafka_protocol::messages::{
    self, DescribeTransactionsRequest, ListTransactionsRequest, TopicName, WriteTxnMarkersRequest,
};
use kafka_protocol::protocol::StrBytes;

use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{Offset, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

/// A transaction that is open in a replica's producer state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ProducerTransaction {
    pub(crate) producer_id: ProducerId,
    pub(crate) producer_epoch: ProducerEpoch,
    /// The epoch of the coordinator that wrote the producer's last marker, or −1 if there is none.
    pub(crate) coordinator_epoch: i32,
    pub(crate) start_offset: Offset,
    pub(crate) last_timestamp: Timestamp,
}

/// What a coordinator knows about a producer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CoordinatedProducer {
    pub(crate) transactional_id: String,
    pub(crate) epoch: ProducerEpoch,
    /// The partitions to which the coordinator will still write a marker.
    pub(crate) partitions: BTreeSet<TopicPartition>,
    /// While the coordinator writes those markers, the time at which the transaction's timeout ends.
    pub(crate) markers_due: Option<Timestamp>,
    pub(crate) is_aborting: bool,
    /// The producer's epoch and the start of its last transaction, if that was committed.
    pub(crate) last_commit: Option<(ProducerEpoch, Timestamp)>,
}

/// The open transactions of each partition, or the broker's error for it.
type OpenByPartition = BTreeMap<TopicPartition, Result<Vec<ProducerTransaction>, KafkaError>>;

impl Client {
    /// Returns the open transactions in broker `id`'s replicas of `partitions`.
    pub(crate) async fn open_transactions(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<OpenByPartition, ClientError> {
        let mut found = BTreeMap::new();
        if partitions.is_empty() {
            return Ok(found);
        }
        for topic in self.describe_producers(id, partitions).await?.topics {
            for answer in topic.partitions {
                let open = answer.active_producers.iter().filter_map(|state| {
                    Some(ProducerTransaction {
                        producer_id: ProducerId(state.producer_id.0),
                        producer_epoch: ProducerEpoch(i16::try_from(state.producer_epoch).ok()?),
                        coordinator_epoch: state.coordinator_epoch,
                        start_offset: Some(Offset(state.current_txn_start_offset)).filter(|offset| offset.0 >= 0)?,
                        last_timestamp: Timestamp(state.last_timestamp),
                    })
                });
                let result = KafkaError::of(answer.error_code).map_or_else(|| Ok(open.collect()), Err);
                let key = TopicPartition::new(topic.name.to_string(), answer.partition_index);
                found.insert(key, result);
            }
        }
        Ok(found)
    }

    /// Returns the highest epoch of each producer that has ended a transaction in broker `id`'s replicas of `partitions`.
    pub(crate) async fn transactional_epochs(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<ProducerId, i32>, ClientError> {
        let mut epochs = BTreeMap::new();
        let topics = self.describe_producers(id, partitions).await?.topics;
        let states = topics.iter().flat_map(|topic| &topic.partitions).flat_map(|answer| &answer.active_producers);
        for state in states.filter(|state| state.coordinator_epoch >= 0) {
            let epoch = epochs.entry(ProducerId(state.producer_id.0)).or_insert(0);
            *epoch = state.producer_epoch.max(*epoch);
        }
        Ok(epochs)
    }

    /// Returns those of `producers` that broker `id` coordinates. ACLs on transactional ids silently hide some.
    pub(crate) async fn coordinated_producers(
        &self,
        id: i32,
        producers: &BTreeSet<ProducerId>,
    ) -> Result<BTreeMap<ProducerId, CoordinatedProducer>, ClientError> {
        let what = || format!("listing the transactions of broker {id}");
        let list = |_| {
            let ids = producers.iter().map(|producer| messages::ProducerId(producer.0));
            ListTransactionsRequest::default().with_producer_id_filters(ids.collect())
        };
        let (listed, _) = self.ask(Recipient::Broker(id), list).await?;
        check_error_code(listed.error_code, None, what)?;
        let mut found = BTreeMap::new();
        if listed.transaction_states.is_empty() {
            return Ok(found);
        }
        let describe = |_| {
            let ids = listed.transaction_states.iter();
            let ids = ids.map(|state| state.transactional_id.clone());
            DescribeTransactionsRequest::default().with_transactional_ids(ids.collect())
        };
        let (described, _) = self.ask(Recipient::Broker(id), describe).await?;
        for state in described.transaction_states {
            check_error_code(state.error_code, None, what)?;
            let partitions = state.topics.iter().flat_map(|topic| {
                let numbers = topic.partitions.iter();
                numbers.map(|number| TopicPartition::new(topic.topic.to_string(), *number))
            });
            let due = Timestamp(state.transaction_start_time_ms.saturating_add(state.transaction_timeout_ms.into()));
            let producer = CoordinatedProducer {
                markers_due: state.transaction_state.starts_with("Prepare").then_some(due),
                is_aborting: state.transaction_state.as_str() == "PrepareAbort",
                transactional_id: state.transactional_id.to_string(),
                epoch: ProducerEpoch(state.producer_epoch),
                partitions: partitions.collect(),
                last_commit: (state.transaction_state.as_str() == "CompleteCommit")
                    .then_some((ProducerEpoch(state.producer_epoch), Timestamp(state.transaction_start_time_ms))),
            };
            found.insert(ProducerId(state.producer_id.0), producer);
        }
        Ok(found)
    }

    /// Makes the leader `id` write an abort marker for `transaction`. This needs `ALTER` or `CLUSTER_ACTION` on the cluster.
    pub(crate) async fn abort_transaction(
        &self,
        id: i32,
        partition: &TopicPartition,
        transaction: &ProducerTransaction,
    ) -> Result<(), ClientError> {
        let build = |_| {
            let topic = WritableTxnMarkerTopic::default()
                .with_name(TopicName(StrBytes::from_string(partition.topic.clone())))
                .with_partition_indexes(vec![partition.partition]);
            let marker = WritableTxnMarker::default()
                .with_producer_id(messages::ProducerId(transaction.producer_id.0))
                .with_producer_epoch(transaction.producer_epoch.0)
                // No real coordinator has an epoch below 0, so this fences none.
                .with_coordinator_epoch(transaction.coordinator_epoch.max(0))
                .with_transaction_result(false)
                .with_topics(vec![topic]);
            WriteTxnMarkersRequest::default().with_markers(vec![marker])
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        let topics = response.markers.iter().flat_map(|marker| &marker.topics);
        let mut answers = topics.flat_map(|topic| &topic.partitions);
        answers.try_for_each(|answer| {
            let what = || format!("aborting the transaction in {partition}");
            check_error_code(answer.error_code, None, what)
        })
    }
}
