//! Reads and changes the settings of topics and brokers, and the quotas of producers (`DescribeConfigs`,
//! `IncrementalAlterConfigs`, `DescribeClientQuotas`, `AlterClientQuotas`).

use std::collections::BTreeMap;
use std::time::Duration;

use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_configs_response::DescribeConfigsSynonym;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest, DescribeConfigsRequest,
    IncrementalAlterConfigsRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::protocol_string;
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::format::metadata_record::QuotaEntity;

/// How long a change is retried, for example during a controller failover.
const RETRY_LIMIT: Duration = Duration::from_secs(15);

const PRODUCER_RATE: &str = "producer_byte_rate";
const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;

/// The topic or broker that a setting belongs to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConfigResource {
    Topic(String),
    Broker(i32),
    /// All brokers: the cluster-wide dynamic default.
    ClusterDefault,
}

impl ConfigResource {
    fn type_code(&self) -> i8 {
        match self {
            Self::Topic(_) => TOPIC_RESOURCE,
            Self::Broker(_) | Self::ClusterDefault => BROKER_RESOURCE,
        }
    }

    fn name(&self) -> String {
        match self {
            Self::Topic(name) => name.clone(),
            Self::Broker(id) => id.to_string(),
            Self::ClusterDefault => String::new(),
        }
    }

    fn from_response(type_code: i8, name: &str) -> Option<Self> {
        match (type_code, name) {
            (TOPIC_RESOURCE, name) => Some(Self::Topic(name.to_owned())),
            (BROKER_RESOURCE, "") => Some(Self::ClusterDefault),
            (BROKER_RESOURCE, id) => id.parse().ok().map(Self::Broker),
            _ => None,
        }
    }
}

impl std::fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Topic(name) => write!(f, "topic {name}"),
            Self::Broker(id) => write!(f, "broker {id}"),
            Self::ClusterDefault => f.write_str("all brokers"),
        }
    }
}

/// The source of a setting's value, in order of precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConfigOrigin {
    Topic,
    /// Set dynamically on this broker.
    Broker,
    /// Set dynamically as the default for all brokers.
    ClusterDefault,
    ServerProperties,
    Default,
    /// A source that krescue does not recognize.
    Other,
}

impl ConfigOrigin {
    fn from_code(code: i8) -> Self {
        match code {
            1 => Self::Topic,
            2 => Self::Broker,
            3 => Self::ClusterDefault,
            4 => Self::ServerProperties,
            5 => Self::Default,
            _ => Self::Other,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The value, or `None` if it is sensitive or not set.
    pub value: Option<String>,
    pub origin: ConfigOrigin,
    /// The value that would apply without the topic's override. It is only requested together with all keys, and is
    /// `None` otherwise.
    pub value_without_override: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConfigChange {
    pub key: String,
    /// The new value. `None` deletes the override, so that the next source in order of precedence applies.
    pub value: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AlterMode {
    ValidateOnly,
    Commit,
}

/// The settings of a resource by key, or the broker's error for that resource.
pub(crate) type ResourceConfigs = Result<BTreeMap<String, ConfigEntry>, KafkaError>;

impl Client {
    /// Asks `recipient` for the settings `keys` of `resources`. An empty `keys` requests all settings.
    /// An error for a single resource is in the map.
    pub async fn describe_configs(
        &self,
        recipient: Recipient,
        resources: &[ConfigResource],
        keys: &[&str],
    ) -> Result<BTreeMap<ConfigResource, ResourceConfigs>, ClientError> {
        let build = |_| {
            let names = (!keys.is_empty()).then(|| keys.iter().copied().map(protocol_string).collect::<Vec<_>>());
            let resource = |resource: &ConfigResource| {
                DescribeConfigsResource::default()
                    .with_resource_type(resource.type_code())
                    .with_resource_name(StrBytes::from_string(resource.name()))
                    .with_configuration_keys(names.clone())
            };
            DescribeConfigsRequest::default()
                .with_resources(resources.iter().map(resource).collect())
                .with_include_synonyms(keys.is_empty())
        };
        let (response, _) = self.ask(recipient, build).await?;
        let mut by_resource = BTreeMap::new();
        for result in response.results {
            let Some(resource) = ConfigResource::from_response(result.resource_type, &result.resource_name) else {
                continue;
            };
            let entries = result.configs.into_iter().map(|config| {
                let entry = ConfigEntry {
                    value_without_override: value_without_override(&config.synonyms),
                    value: config.value.map(|value| value.to_string()),
                    origin: ConfigOrigin::from_code(config.config_source),
                };
                (config.name.to_string(), entry)
            });
            by_resource.insert(resource, KafkaError::check_code(result.error_code).map(|()| entries.collect()));
        }
        Ok(by_resource)
    }

    /// Works like [`Self::configs`] for one resource, and fails if the broker refuses that resource.
    pub(crate) async fn resource_configs(
        &self,
        resource: ConfigResource,
        keys: &[&str],
    ) -> Result<BTreeMap<String, ConfigEntry>, ClientError> {
        // Only a broker knows its own settings.
        let recipient = if let ConfigResource::Broker(id) = resource { Recipient::Broker(id) } else { Recipient::Any };
        let mut by_resource = self.describe_configs(recipient, std::slice::from_ref(&resource), keys).await?;
        let entries = by_resource.remove(&resource).unwrap_or(Err(KafkaError::UNKNOWN_TOPIC_OR_PARTITION));
        entries.map_err(|code| code.into_refusal(format!("the settings of {resource}")))
    }

    /// Changes settings of a resource atomically.
    pub(crate) async fn alter_configs(
        &self,
        resource: &ConfigResource,
        changes: &[ConfigChange],
        alter: AlterMode,
    ) -> Result<(), ClientError> {
        const SET: i8 = 0;
        const DELETE: i8 = 1;
        let build = |_| {
            let configs = changes.iter().map(|change| {
                AlterableConfig::default()
                    .with_name(StrBytes::from_string(change.key.clone()))
                    .with_config_operation(if change.value.is_some() { SET } else { DELETE })
                    .with_value(change.value.clone().map(StrBytes::from_string))
            });
            let resource = AlterConfigsResource::default()
                .with_resource_type(resource.type_code())
                .with_resource_name(StrBytes::from_string(resource.name()))
                .with_configs(configs.collect());
            IncrementalAlterConfigsRequest::default()
                .with_resources(vec![resource])
                .with_validate_only(alter == AlterMode::ValidateOnly)
        };
        let recipient = match resource {
            ConfigResource::Broker(id) => Recipient::Broker(*id),
            ConfigResource::Topic(_) | ConfigResource::ClusterDefault => Recipient::Controller,
        };
        let check = |response: &kafka_protocol::messages::IncrementalAlterConfigsResponse| {
            response.responses.iter().try_for_each(|answer| {
                let what = || format!("changing settings of {resource}");
                check_error_code(answer.error_code, answer.error_message.as_deref(), what)
            })
        };
        self.ask_with_retries(recipient, RETRY_LIMIT, build, check).await.map(|_| ())
    }

    /// Returns the producer quotas of all users and client ids, in bytes per second on each broker.
    pub(crate) async fn producer_quotas(&self) -> Result<Vec<(QuotaEntity, u64)>, ClientError> {
        let build = |_| DescribeClientQuotasRequest::default().with_strict(false);
        let (response, _) = self.ask(Recipient::Any, build).await?;
        check_error_code(response.error_code, response.error_message.as_deref(), || {
            "reading client quotas".to_owned()
        })?;
        let quotas = response.entries.unwrap_or_default().into_iter().filter_map(|entry| {
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "brokers take whole bytes above 0 only; the cast saturates"
            )]
            let rate = entry.values.iter().find(|value| &*value.key == PRODUCER_RATE)?.value as u64;
            let entity = entry
                .entity
                .iter()
                .map(|part| (part.entity_type.to_string(), part.entity_name.as_deref().map(str::to_owned)));
            Some((entity.collect(), rate))
        });
        Ok(quotas.collect())
    }

    /// Sets the producer quota of `entity`, or removes it if `bytes_per_s` is `None`.
    pub(crate) async fn set_producer_quota(
        &self,
        entity: &[(String, Option<String>)],
        bytes_per_s: Option<u64>,
    ) -> Result<(), ClientError> {
        let build = |_| {
            let entity = entity.iter().cloned().map(|(kind, name)| {
                EntityData::default()
                    .with_entity_type(StrBytes::from_string(kind))
                    .with_entity_name(name.map(StrBytes::from_string))
            });
            #[expect(clippy::cast_precision_loss, reason = "the protocol has no integer for it")]
            let op = OpData::default()
                .with_key(StrBytes::from_static_str(PRODUCER_RATE))
                .with_value(bytes_per_s.unwrap_or(0) as f64)
                .with_remove(bytes_per_s.is_none());
            let entry = EntryData::default().with_entity(entity.collect()).with_ops(vec![op]);
            AlterClientQuotasRequest::default().with_entries(vec![entry])
        };
        let check = |response: &AlterClientQuotasResponse| {
            response.entries.iter().try_for_each(|entry| {
                let what = || "changing a quota".to_owned();
                check_error_code(entry.error_code, entry.error_message.as_deref(), what)
            })
        };
        self.ask_with_retries(Recipient::Controller, RETRY_LIMIT, build, check).await.map(|_| ())
    }
}

/// Returns the first value that is not the topic's own, in the unit of the topic's key. Kafka lists the synonyms in
/// order of precedence.
fn value_without_override(synonyms: &[DescribeConfigsSynonym]) -> Option<String> {
    let is_override = |source| ConfigOrigin::from_code(source) == ConfigOrigin::Topic;
    let first = synonyms.iter().find(|synonym| !is_override(synonym.source) && synonym.value.is_some())?;
    let value = first.value.as_deref()?;
    // Topic settings are always in milliseconds. Brokers also have `.hours` and `.minutes` synonyms.
    let ms_per_unit = match first.name.rsplit_once('.') {
        Some((_, "hours")) => 3_600_000,
        Some((_, "minutes")) => 60_000,
        _ => return Some(value.to_owned()),
    };
    let number: i64 = value.trim().parse().ok()?;
    // A negative value means unlimited, in any unit.
    let ms = if number < 0 { -1 } else { number.checked_mul(ms_per_unit)? };
    Some(ms.to_string())
}
