//! Finds who may write to a topic and who does, and aborts their transactions (`DescribeAcls`, `DescribeProducers`,
//! `ListTransactions`, `DescribeTransactions`, `WriteTxnMarkers`).

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::describe_producers_response::ProducerState;
use kafka_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use kafka_protocol::messages::{
    self, DescribeAclsRequest, DescribeProducersRequest, DescribeProducersResponse, DescribeTransactionsRequest,
    ListTransactionsRequest, TransactionalId, WriteTxnMarkersRequest,
};

use super::{partition_numbers_by_topic, protocol_string, topic_name};
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{Offset, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

/// Kafka's codes for the resource types, pattern types and permissions of ACLs.
const TOPIC: i8 = 2;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;
const ANY: i8 = 1;
const PREFIXED: i8 = 4;
const ALLOW: i8 = 3;
/// The transaction result in an abort marker.
const ABORT: bool = false;
/// A transactional id, or the end of one, that no ACL names.
const PROBE_ID: &str = "krescue.describe-permission-probe";

#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "Kafka reports two independent properties")]
pub(crate) struct TopicAcl {
    /// The topic name or prefix. `*` matches all topics.
    pub topic: String,
    pub is_prefix: bool,
    /// The principal that the ACL applies to, such as `User:alice`.
    pub principal: String,
    /// Kafka's name of the operation, such as `WRITE`.
    pub operation: &'static str,
    pub is_allow_rule: bool,
}

/// An idempotent or transactional producer in a leader's producer state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ActiveProducer {
    pub producer_id: ProducerId,
    /// The timestamp of the producer's last batch.
    pub last_timestamp: Timestamp,
}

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
    pub(crate) markers_deadline: Option<Timestamp>,
    pub(crate) is_aborting: bool,
    /// The producer's epoch and the start of its last transaction, if that was committed.
    pub(crate) last_commit: Option<(ProducerEpoch, Timestamp)>,
}

/// The open transactions of each partition, or the broker's error for it.
type OpenByPartition = BTreeMap<TopicPartition, Result<Vec<ProducerTransaction>, KafkaError>>;

impl Client {
    /// Returns the topic ACLs, or `None` if the cluster has no authorizer.
    pub(crate) async fn topic_acls(&self) -> Result<Option<Vec<TopicAcl>>, ClientError> {
        let (response, _) = self.ask(Recipient::Any, |_| describe_acls_request(TOPIC)).await?;
        if KafkaError::from_code(response.error_code) == Some(KafkaError::SECURITY_DISABLED) {
            return Ok(None);
        }
        let message = response.error_message.as_deref();
        check_error_code(response.error_code, message, || "listing topic ACLs".to_owned())?;
        let mut rules = Vec::new();
        for resource in response.resources {
            rules.extend(resource.acls.iter().map(|acl| TopicAcl {
                topic: resource.resource_name.to_string(),
                is_prefix: resource.pattern_type == PREFIXED,
                principal: acl.principal.to_string(),
                operation: operation_name(acl.operation),
                is_allow_rule: acl.permission_type == ALLOW,
            }));
        }
        Ok(Some(rules))
    }

    /// Returns why the brokers' lists of consumer groups may be incomplete, or `None` if they are complete.
    ///
    /// `ListGroups` silently leaves out groups unless the client has Describe on the cluster. `DescribeAcls` needs the
    /// same permission and reports a refusal.
    pub(crate) async fn why_groups_may_be_hidden(&self) -> Option<String> {
        let answer = self.ask(Recipient::Any, |_| describe_acls_request(CLUSTER)).await;
        let cause = match answer.map(|(response, _)| KafkaError::from_code(response.error_code)) {
            Ok(None | Some(KafkaError::SECURITY_DISABLED)) => return None,
            Ok(Some(KafkaError::CLUSTER_AUTHORIZATION_FAILED)) => {
                "this client has no Describe permission on the cluster".to_owned()
            }
            Ok(Some(error)) => format!("the permission check failed with {error}"),
            Err(error) => format!("the permission check failed: {}", error.in_one_line()),
        };
        Some(format!("ACLs may hide consumer groups: {cause}"))
    }

    /// Returns whether `ListTransactions` may silently leave out transactional ids that this client may not describe.
    ///
    /// Ids that match the same ACLs get the same answer. So one id for each ACL, and one that matches none, cover all.
    pub(crate) async fn transactions_may_be_hidden(&self) -> Result<bool, ClientError> {
        let (acls, _) = self.ask(Recipient::Any, |_| describe_acls_request(TRANSACTIONAL_ID)).await?;
        if let Some(error) = KafkaError::from_code(acls.error_code) {
            return Ok(error != KafkaError::SECURITY_DISABLED);
        }
        let matching_ids = acls.resources.iter().map(|resource| match resource.pattern_type {
            PREFIXED => format!("{}{PROBE_ID}", resource.resource_name),
            _ => resource.resource_name.to_string(),
        });
        let ids: Vec<String> = matching_ids.chain([PROBE_ID.to_owned()]).collect();
        let (described, _) = self.ask(Recipient::Any, |_| describe_transactions_request(&ids)).await?;
        let denied = KafkaError::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        Ok(described.transaction_states.iter().any(|state| state.error_code == denied.0))
    }

    /// Returns the error with which `broker` declines to coordinate one of the transactional `ids`, which need not
    /// exist.
    pub(crate) async fn coordinator_error(
        &self,
        broker: i32,
        ids: &[String],
    ) -> Result<Option<KafkaError>, ClientError> {
        const ERRORS_ABOUT_AN_ID: [KafkaError; 2] =
            [KafkaError::TRANSACTIONAL_ID_NOT_FOUND, KafkaError::TRANSACTIONAL_ID_AUTHORIZATION_FAILED];
        let (described, _) = self.ask(Recipient::Broker(broker), |_| describe_transactions_request(ids)).await?;
        let mut errors =
            described.transaction_states.iter().filter_map(|state| KafkaError::from_code(state.error_code));
        Ok(errors.find(|error| !ERRORS_ABOUT_AN_ID.contains(error)))
    }

    /// Returns the active producers of `partitions` from their leader `id`. Partitions with an error are omitted.
    /// This needs Kafka 2.8.
    pub(crate) async fn active_producers(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Vec<ActiveProducer>>, ClientError> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let response = self.describe_producers(id, partitions).await?;
        let mut found = BTreeMap::new();
        for topic in response.topics {
            for partition in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                let producer = |state: &ProducerState| ActiveProducer {
                    producer_id: ProducerId(state.producer_id.0),
                    last_timestamp: Timestamp(state.last_timestamp),
                };
                let key = TopicPartition::new(topic.name.to_string(), partition.partition_index);
                found.insert(key, partition.active_producers.iter().map(producer).collect());
            }
        }
        Ok(found)
    }

    async fn describe_producers(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<DescribeProducersResponse, ClientError> {
        let build = |_| {
            let topics = partition_numbers_by_topic(partitions).into_iter().map(|(name, numbers)| {
                TopicRequest::default().with_name(topic_name(name)).with_partition_indexes(numbers)
            });
            DescribeProducersRequest::default().with_topics(topics.collect())
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        Ok(response)
    }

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
                let result = KafkaError::check_code(answer.error_code).map(|()| open.collect());
                let key = TopicPartition::new(topic.name.to_string(), answer.partition_index);
                found.insert(key, result);
            }
        }
        Ok(found)
    }

    /// Returns the highest epoch of each producer that has ended a transaction in broker `id`'s replicas of
    /// `partitions`.
    pub(crate) async fn transactional_epochs(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<ProducerId, i32>, ClientError> {
        let mut epochs = BTreeMap::new();
        let topics = self.describe_producers(id, partitions).await?.topics;
        let states = topics.iter().flat_map(|topic| &topic.partitions).flat_map(|answer| &answer.active_producers);
        // A producer has a coordinator epoch only after its first marker.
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
            let ids = listed.transaction_states.iter().map(|state| state.transactional_id.clone());
            DescribeTransactionsRequest::default().with_transactional_ids(ids.collect())
        };
        let (described, _) = self.ask(Recipient::Broker(id), describe).await?;
        for state in described.transaction_states {
            check_error_code(state.error_code, None, what)?;
            let partitions = state.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|number| TopicPartition::new(topic.topic.to_string(), *number))
            });
            let due = Timestamp(state.transaction_start_time_ms.saturating_add(state.transaction_timeout_ms.into()));
            let producer = CoordinatedProducer {
                markers_deadline: state.transaction_state.starts_with("Prepare").then_some(due),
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

    /// Makes the leader `id` write an abort marker for `transaction`. This needs `ALTER` or `CLUSTER_ACTION` on the
    /// cluster.
    pub(crate) async fn abort_transaction(
        &self,
        id: i32,
        partition: &TopicPartition,
        transaction: &ProducerTransaction,
    ) -> Result<(), ClientError> {
        let build = |_| {
            let topic = WritableTxnMarkerTopic::default()
                .with_name(topic_name(&partition.topic))
                .with_partition_indexes(vec![partition.partition]);
            let marker = WritableTxnMarker::default()
                .with_producer_id(messages::ProducerId(transaction.producer_id.0))
                .with_producer_epoch(transaction.producer_epoch.0)
                // No real coordinator has an epoch below 0, so this fences none.
                .with_coordinator_epoch(transaction.coordinator_epoch.max(0))
                .with_transaction_result(ABORT)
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

fn describe_transactions_request(ids: &[String]) -> DescribeTransactionsRequest {
    let ids = ids.iter().map(|id| TransactionalId(protocol_string(id)));
    DescribeTransactionsRequest::default().with_transactional_ids(ids.collect())
}

fn describe_acls_request(resource_type: i8) -> DescribeAclsRequest {
    DescribeAclsRequest::default()
        .with_resource_type_filter(resource_type)
        // The default of these three is the empty name, which matches no ACL.
        .with_resource_name_filter(None)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_pattern_type_filter(ANY)
        .with_operation(ANY)
        .with_permission_type(ANY)
}

fn operation_name(code: i8) -> &'static str {
    match code {
        2 => "ALL",
        3 => "READ",
        4 => "WRITE",
        5 => "CREATE",
        6 => "DELETE",
        7 => "ALTER",
        8 => "DESCRIBE",
        10 => "DESCRIBE_CONFIGS",
        11 => "ALTER_CONFIGS",
        _ => "?",
    }
}
