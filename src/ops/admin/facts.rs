//! The queries that plans for the running cluster share: configs, quotas and replica sizes. As a list of keys, `&[]`
//! means all configs. As a list of topics, it asks only for the brokers.

use std::collections::BTreeMap;

use crate::client::{Client, ClientError, ConfigEntry, ConfigOrigin, ConfigResource, OffsetSpec};
use crate::ops::{ErrorCode, OpError};
use crate::plan::{KeyChange, ProducerQuotas, QUOTA_PLUGIN, QuotaEnforcer, ReplicaSize};
use crate::present::admin::TopicConfigValue;
use crate::terms::{CommandLine, TopicPartition, broker_login};

pub(crate) async fn topic_config_entries(
    client: &Client,
    topic: &str,
) -> Result<BTreeMap<String, ConfigEntry>, ClientError> {
    client.resource_configs(ConfigResource::Topic(topic.to_owned()), &[]).await
}

/// Returns the configs in effect that decide how much a topic retains.
pub(crate) async fn retention_configs(client: &Client, topic: &str) -> Result<Vec<TopicConfigValue>, ClientError> {
    const KEYS: [&str; 7] = [
        "retention.ms",
        "retention.bytes",
        "cleanup.policy",
        "segment.ms",
        "segment.bytes",
        "file.delete.delay.ms",
        "min.insync.replicas",
    ];
    let values = topic_config_entries(client, topic).await?;
    let configs = KEYS.into_iter().filter_map(|key| {
        let entry = values.get(key)?;
        let source = origin_name(entry.origin);
        Some(TopicConfigValue {
            key,
            value: entry.value.clone()?,
            source,
            source_label: match entry.origin {
                ConfigOrigin::ServerProperties => "server.properties",
                ConfigOrigin::Other => "unknown",
                _ => source,
            },
        })
    });
    Ok(configs.collect())
}

/// Returns where a value is set, spelled as in stored plans and in the JSON output.
fn origin_name(origin: ConfigOrigin) -> &'static str {
    match origin {
        ConfigOrigin::Topic => "topic",
        ConfigOrigin::Broker => "broker",
        ConfigOrigin::ClusterDefault => "all brokers",
        ConfigOrigin::ServerProperties => "broker's file",
        ConfigOrigin::Default => "default",
        ConfigOrigin::Other => "?",
    }
}

/// Returns the value that is set on the topic itself, not an inherited one.
pub(crate) fn own_value(values: &BTreeMap<String, ConfigEntry>, key: &str) -> Option<String> {
    let entry = values.get(key).filter(|entry| entry.origin == ConfigOrigin::Topic)?;
    entry.value.clone()
}

pub(crate) fn key_change(values: &BTreeMap<String, ConfigEntry>, key: &str, value: Option<String>) -> KeyChange {
    let entry = values.get(key);
    KeyChange {
        key: key.to_owned(),
        value,
        before: own_value(values, key),
        in_force: entry.and_then(|entry| Some((entry.value.clone()?, origin_name(entry.origin).to_owned()))),
    }
}

pub(crate) async fn producer_quotas(client: &Client) -> Result<ProducerQuotas, ClientError> {
    client.producer_quotas().await.map(ProducerQuotas::new)
}

/// Asks the brokers for their quota plug-in. A broker that does not answer serves no producer either.
pub(crate) async fn quota_enforcer(client: &Client) -> QuotaEnforcer {
    let mut enforcer = QuotaEnforcer::Unknown;
    let Ok(metadata) = client.metadata(Some(&[])).await else {
        return enforcer;
    };
    for broker in metadata.brokers.iter().map(|broker| broker.id) {
        let Ok(mut values) = client.resource_configs(ConfigResource::Broker(broker), &[QUOTA_PLUGIN]).await else {
            continue;
        };
        match values.remove(QUOTA_PLUGIN).and_then(|entry| entry.value) {
            Some(class) if !class.trim().is_empty() => return QuotaEnforcer::Plugin { broker, class },
            _ => enforcer = QuotaEnforcer::Kafka,
        }
    }
    enforcer
}

pub(crate) async fn sizes_on_broker(
    client: &Client,
    broker: i32,
) -> Result<BTreeMap<TopicPartition, u64>, ClientError> {
    let dirs = client.log_dirs(broker).await?;
    let replicas = dirs.into_iter().flat_map(|dir| dir.replicas);
    let current = replicas.filter(|replica| !replica.is_future);
    Ok(current.map(|replica| (replica.partition, replica.bytes)).collect())
}

/// Returns the size of each replica of a topic. A broker that does not answer is left out.
pub(crate) async fn topic_replica_sizes(client: &Client, topic: &str) -> Vec<ReplicaSize> {
    let mut replicas = Vec::new();
    for broker in client.broker_ids() {
        let mut on_broker = sizes_on_broker(client, broker).await.unwrap_or_default();
        on_broker.retain(|key, _| key.topic == topic);
        let partitions: Vec<_> = on_broker.keys().cloned().collect();
        let starts = client.known_offsets(broker, OffsetSpec::LocalLogStart, &partitions).await.unwrap_or_default();
        replicas.extend(on_broker.into_iter().map(|(key, bytes)| ReplicaSize {
            broker,
            partition: key.partition,
            bytes,
            log_start: starts.get(&key).copied(),
        }));
    }
    replicas
}

pub(crate) fn unknown_partition(partition: &TopicPartition) -> OpError {
    OpError::failed(format!("the cluster has no partition {partition}"))
        .code(ErrorCode::PartitionNotFound)
        .hint(format!(
            "Check the topic name and the partition number. To list them, run {}",
            CommandLine::replicas().all()
        ))
        .hint(broker_login::step_for_hidden_topic())
}

/// Returns the time in ms within which every broker runs a retention check, or `None` if one does not report it.
pub(crate) async fn retention_check_interval(client: &Client) -> Option<u64> {
    const KEY: &str = "log.retention.check.interval.ms";
    // A broker that has just started waits for `log.initial.task.delay.ms`, which it does not report. This is the
    // default.
    let mut longest_ms = Some(30_000);
    for broker in client.broker_ids() {
        let entries = client.resource_configs(ConfigResource::Broker(broker), &[KEY]).await.ok()?;
        longest_ms = longest_ms.max(entries.get(KEY)?.value.as_ref()?.parse().ok());
    }
    longest_ms
}
