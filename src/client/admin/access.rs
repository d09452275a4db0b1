//! Lists topic ACLs and active producers (`DescribeAcls`, `DescribeProducers`).

use std::collections::BTreeMap;

use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::{
    DescribeAclsRequest, DescribeProducersRequest, DescribeProducersResponse, DescribeTransactionsRequest, TopicName,
    TransactionalId,
};
use kafka_protocol::protocol::StrBytes;

use super::by_topic;
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{ProducerId, Timestamp, TopicPartition};

const TOPIC: i8 = 2;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;
const ANY: i8 = 1;
const PREFIXED: i8 = 4;
const ALLOW: i8 = 3;
/// A transactional id, or the end of one, that no ACL names.
const PROBE_ID: &str = "krescue.describe-permission-probe";

fn acls_of(resource_type: i8) -> DescribeAclsRequest {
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

/// An ACL on a topic or a topic prefix.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "Kafka reports two independent properties")]
pub(crate) struct TopicAcl {
    /// The topic name or prefix. `*` matches all topics.
    pub topic: String,
    pub prefixed: bool,
    /// The principal that the ACL applies to, such as `User:alice`.
    pub principal: String,
    /// Kafka's name of the operation, such as `WRITE`.
    pub operation: &'static str,
    /// `true` for an ALLOW rule, `false` for a DENY rule.
    pub allows: bool,
}

/// An idempotent or transactional producer in a leader's producer state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ActiveProducer {
    pub producer_id: ProducerId,
    /// The timestamp of the producer's last batch.
    pub last_timestamp: Timestamp,
}

fn operation(code: i8) -> &'static str {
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

impl Client {
    /// Returns the topic ACLs, or `None` if the cluster has no authorizer.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds or the client is not authorized.
    pub(crate) async fn topic_acls(&self) -> Result<Option<Vec<TopicAcl>>, ClientError> {
        let build = |_| acls_of(TOPIC);
        let (response, _) = self.ask(Recipient::Any, build).await?;
        if KafkaError::of(response.error_code) == Some(KafkaError::SECURITY_DISABLED) {
            return Ok(None);
        }
        let message = response.error_message.as_deref();
        check_error_code(response.error_code, message, || "listing topic ACLs".to_owned())?;
        let mut rules = Vec::new();
        for resource in response.resources {
            rules.extend(resource.acls.iter().map(|acl| TopicAcl {
                topic: resource.resource_name.to_string(),
                prefixed: resource.pattern_type == PREFIXED,
                principal: acl.principal.to_string(),
                operation: operation(acl.operation),
                allows: acl.permission_type == ALLOW,
            }));
        }
        Ok(Some(rules))
    }

    /// Returns why the brokers' lists of consumer groups may be incomplete, or `None` if they are complete.
    ///
    /// `ListGroups` silently leaves out groups unless the client has Describe on the cluster. `DescribeAcls` needs the same
    /// permission and reports a refusal.
    pub(crate) async fn groups_may_be_hidden(&self) -> Option<String> {
        let build = |_| acls_of(CLUSTER);
        let answer = self.ask(Recipient::Any, build).await;
        let cause = match answer.map(|(response, _)| KafkaError::of(response.error_code)) {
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
        let (acls, _) = self.ask(Recipient::Any, |_| acls_of(TRANSACTIONAL_ID)).await?;
        if let Some(error) = KafkaError::of(acls.error_code) {
            return Ok(error != KafkaError::SECURITY_DISABLED);
        }
        let build = |_| {
            let named = acls.resources.iter().map(|resource| match resource.pattern_type {
                PREFIXED => format!("{}{PROBE_ID}", resource.resource_name),
                _ => resource.resource_name.to_string(),
            });
            let ids = named.chain([PROBE_ID.to_owned()]);
            let ids = ids.map(|id| TransactionalId(StrBytes::from_string(id)));
            DescribeTransactionsRequest::default().with_transactional_ids(ids.collect())
        };
        let (described, _) = self.ask(Recipient::Any, build).await?;
        let denied = KafkaError::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        Ok((described.transaction_states.iter()).any(|state| state.error_code == denied.0))
    }

    /// Returns the error with which `broker` declines to coordinate one of the transactional `ids`, which need not exist.
    pub(crate) async fn coordinator_error(
        &self,
        broker: i32,
        ids: &[String],
    ) -> Result<Option<KafkaError>, ClientError> {
        const ABOUT_THE_ID: [KafkaError; 2] =
            [KafkaError::TRANSACTIONAL_ID_NOT_FOUND, KafkaError::TRANSACTIONAL_ID_AUTHORIZATION_FAILED];
        let build = |_| {
            let ids = ids.iter().map(|id| TransactionalId(StrBytes::from_string(id.clone())));
            DescribeTransactionsRequest::default().with_transactional_ids(ids.collect())
        };
        let (described, _) = self.ask(Recipient::Broker(broker), build).await?;
        let mut errors = (described.transaction_states.iter()).filter_map(|state| KafkaError::of(state.error_code));
        Ok(errors.find(|error| !ABOUT_THE_ID.contains(error)))
    }

    /// Returns the active producers of `partitions` from their leader `id`. Partitions with an error are omitted.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not respond or is older than 2.8.
    pub(crate) async fn producers(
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
                let producer =
                    |state: &kafka_protocol::messages::describe_producers_response::ProducerState| ActiveProducer {
                        producer_id: ProducerId(state.producer_id.0),
                        last_timestamp: Timestamp(state.last_timestamp),
                    };
                let key = TopicPartition::new(topic.name.to_string(), partition.partition_index);
                found.insert(key, partition.active_producers.iter().map(producer).collect());
            }
        }
        Ok(found)
    }

    /// Returns the producer state of broker `id`'s replicas of `partitions`.
    pub(super) async fn describe_producers(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<DescribeProducersResponse, ClientError> {
        let build = |_| {
            let topics = by_topic(partitions).into_iter().map(|(name, numbers)| {
                TopicRequest::default()
                    .with_name(TopicName(StrBytes::from_string(name.to_owned())))
                    .with_partition_indexes(numbers)
            });
            DescribeProducersRequest::default().with_topics(topics.collect())
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        Ok(response)
    }
}
