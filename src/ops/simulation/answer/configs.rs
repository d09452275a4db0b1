//! Answers the requests that read and change settings and quotas.

use std::any::Any;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_client_quotas_response::{EntityData, EntryData, ValueData};
use kafka_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use kafka_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse,
    DescribeConfigsRequest, DescribeConfigsResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use super::{UNKNOWN, on, text};
use crate::cluster::{ConfigSource, EffectiveSetting};
use crate::format::config_table::Release;
use crate::format::metadata_record::{ClientQuotaRecord, encode};
use crate::ops::simulation::cluster::Cluster;

const TOPIC: i8 = 2;

pub(super) fn read(cluster: &Cluster, request: &dyn Any) -> Option<Box<dyn Any>> {
    on(request, |request| describe(cluster, request))
        .or_else(|| on(request, |_: &DescribeClientQuotasRequest| quotas(cluster)))
}

fn code(source: ConfigSource) -> i8 {
    match source {
        ConfigSource::Topic | ConfigSource::WhatIf => 1,
        ConfigSource::Broker => 2,
        ConfigSource::AllBrokers => 3,
        ConfigSource::Static => 4,
        ConfigSource::Default => 5,
    }
}

fn entry(name: &str, value: Option<&str>, source: ConfigSource) -> DescribeConfigsResourceResult {
    let entry = DescribeConfigsResourceResult::default().with_name(text(name));
    entry.with_value(value.map(text)).with_config_source(code(source))
}

fn topic_entry(setting: &EffectiveSetting) -> DescribeConfigsResourceResult {
    // The values are in the unit of the topic's key, so they all carry its name.
    let synonyms = std::iter::once(&setting.in_force).chain(&setting.behind).map(|level| {
        let synonym = DescribeConfigsSynonym::default().with_name(text(&setting.name));
        synonym.with_value(Some(text(&level.value))).with_source(code(level.source))
    });
    entry(&setting.name, Some(&setting.in_force.value), setting.in_force.source).with_synonyms(synonyms.collect())
}

/// All brokers share this host's `server.properties`.
fn broker_entries(cluster: &Cluster, id: i32) -> Vec<DescribeConfigsResourceResult> {
    let entries = Release::nearest(cluster.host.version.version).keys().iter().map(|(name, key)| {
        let levels = [
            (cluster.image.broker_config(Some(id), name), ConfigSource::Broker),
            (cluster.image.broker_config(None, name), ConfigSource::AllBrokers),
            (cluster.host.candidate.broker.properties.get(*name).map(String::as_str), ConfigSource::Static),
        ];
        let (value, source) =
            levels.into_iter().find(|level| level.0.is_some()).unwrap_or((key.default, ConfigSource::Default));
        entry(name, value, source)
    });
    entries.collect()
}

fn describe(cluster: &Cluster, request: &DescribeConfigsRequest) -> DescribeConfigsResponse {
    let table = cluster.config().table();
    let results = request.resources.iter().map(|wanted| {
        let name = wanted.resource_name.as_str();
        let result =
            DescribeConfigsResult::default().with_resource_type(wanted.resource_type).with_resource_name(text(name));
        let of_all = |(key, value)| entry(key, Some(value), ConfigSource::AllBrokers);
        let mut entries: Vec<_> = match (wanted.resource_type, name.parse()) {
            (TOPIC, _) if cluster.image.topic(name).is_none() => return result.with_error_code(UNKNOWN),
            (TOPIC, _) => table.of(name).iter().map(topic_entry).collect(),
            (_, Ok(id)) => broker_entries(cluster, id),
            (_, Err(_)) => cluster.image.broker_configs(None).map(of_all).collect(),
        };
        entries.retain(|entry| wanted.configuration_keys.as_ref().is_none_or(|keys| keys.contains(&entry.name)));
        result.with_configs(entries)
    });
    DescribeConfigsResponse::default().with_results(results.collect())
}

pub(super) fn alter(
    cluster: &mut Cluster,
    request: &IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let image = cluster.image.clone();
    let unwritten = cluster.unwritten.len();
    let mut refusals = Vec::new();
    for resource in &request.resources {
        let kind = resource.resource_type;
        let name = resource.resource_name.as_str();
        let known = cluster.config().table().of(name);
        for config in &resource.configs {
            cluster.commit(encode::config(kind.cast_unsigned(), name, &config.name, config.value.as_deref()));
            let is_known = known.iter().any(|setting| setting.name == config.name.as_str());
            if kind == TOPIC && (!is_known || cluster.config().of(name).1.is_some()) {
                let why = format!("The simulated broker does not accept this value of {}", config.name.as_str());
                let refusal =
                    AlterConfigsResourceResponse::default().with_error_code(ResponseError::InvalidConfig.code());
                refusals.push(refusal.with_error_message(Some(text(&why))));
            }
        }
    }
    if request.validate_only || !refusals.is_empty() {
        cluster.image = image;
        cluster.unwritten.truncate(unwritten);
    } else {
        cluster.schedule_retention();
    }
    IncrementalAlterConfigsResponse::default().with_responses(refusals)
}

fn quotas(cluster: &Cluster) -> DescribeClientQuotasResponse {
    let entries = cluster.image.quotas().map(|(entity, values)| {
        let entity = entity.iter().map(|(kind, name)| {
            EntityData::default().with_entity_type(text(kind)).with_entity_name(name.as_deref().map(text))
        });
        let values = values.iter().map(|(key, value)| ValueData::default().with_key(text(key)).with_value(*value));
        EntryData::default().with_entity(entity.collect()).with_values(values.collect())
    });
    DescribeClientQuotasResponse::default().with_entries(Some(entries.collect()))
}

pub(super) fn alter_quotas(cluster: &mut Cluster, request: &AlterClientQuotasRequest) -> AlterClientQuotasResponse {
    for entry in &request.entries {
        for op in &entry.ops {
            let parts = entry.entity.iter();
            let entity =
                parts.map(|part| (part.entity_type.to_string(), part.entity_name.as_deref().map(str::to_owned)));
            let value = (!op.remove).then_some(op.value);
            cluster.commit(encode::quota(&ClientQuotaRecord {
                entity: entity.collect(),
                key: op.key.to_string(),
                value,
            }));
        }
    }
    AlterClientQuotasResponse::default()
}
