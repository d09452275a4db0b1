//! Queries running brokers for the high watermarks, log start offsets and configs of this host's partitions.

use std::collections::BTreeMap;

use super::connection::new_runtime;
use super::{HostBroker, LiveClient, live_client};
use crate::client::{
    Client, ClientError, ConfigOrigin, ConfigResource, KafkaError, OffsetSpec, Recipient, topic_names,
};
use crate::host::Host;
use crate::host::topics::topics_on_disk;
use crate::metadata::{ConfigKey, ConfigSource, ReportedConfig};
use crate::ops::retention::ReportedSettings;
use crate::ops::retention::evidence::CONFLUENT_TIER_ENABLE;
use crate::ops::retention::hanging::ReportedTransactions;
use crate::ops::retention::host_logs::ask_uploads;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::retention::{HighWatermark, LogFacts, LogRole};
use crate::terms::{Offset, Timestamp, TopicPartition};

const TOPICS_PER_CONFIG_REQUEST: usize = 500;

/// What the running brokers reported about this host's partitions. It is newer than the checkpoint files.
#[derive(Debug, Clone)]
pub(crate) struct ReportedLogs {
    pub(crate) at: Timestamp,
    /// The leaders' high watermarks of the partitions that this host's broker holds.
    pub(crate) high_watermarks: BTreeMap<TopicPartition, Offset>,
    /// The log start offsets of this host's replicas.
    pub(crate) log_starts: BTreeMap<TopicPartition, Offset>,
    /// The topic configs that are in effect on the broker that answered.
    pub(crate) settings: ReportedSettings,
    /// The topics whose configs the broker refused to report, with its error.
    pub(crate) refused: BTreeMap<String, KafkaError>,
    /// The other broker that reported the settings, if this host's broker is down.
    pub(crate) answered_by: Option<i32>,
    /// For each tiered partition, the offset up to which this host's records are uploaded.
    pub(crate) uploads: BTreeMap<TopicPartition, Offset>,
    pub(crate) transactions: ReportedTransactions,
}

impl ReportedLogs {
    /// Queries the brokers that `--bootstrap` names, or returns `None` without that option.
    pub(crate) fn query_if_bootstrap(context: &Context, host: &Host) -> Option<Result<Self, OpError>> {
        context.bootstrap.as_ref()?;
        let ask = || {
            let live = live_client(context, Ok(host.candidate.clone()))?;
            new_runtime()?.block_on(Self::query(&live, host))
        };
        Some(ask())
    }

    /// Queries the brokers with an existing client. While this host's broker is down, only topic configs are fetched.
    /// It fails for the brokers of another cluster.
    pub(crate) async fn query(live: &LiveClient, host: &Host) -> Result<Self, OpError> {
        query_reported_logs(&live.client, live.local_broker.as_ref(), host).await
    }

    /// Replaces the checkpointed offsets in `facts` with the reported ones. Only a current log is changed, not the copy
    /// of a move.
    pub(crate) fn apply_to(&self, facts: &mut LogFacts) {
        if facts.role != LogRole::Current {
            return;
        }
        if let Some(start) = self.log_starts.get(&facts.topic_partition) {
            facts.log_start_offset = *start;
        }
        if let Some(open) = self.transactions.oldest.get(&facts.topic_partition) {
            facts.open_transaction = *open;
        }
        let high_watermark = self.high_watermarks.get(&facts.topic_partition);
        // A follower's log may end before the leader's high watermark.
        if let Some((reported, end)) = high_watermark.zip(facts.log_end_offset) {
            facts.high_watermark = HighWatermark::Reported((*reported).min(end));
        }
    }

    pub(crate) fn source_text(&self) -> String {
        let at = self.at.rfc3339();
        match self.answered_by {
            Some(id) => format!("broker {id}, queried at {at}"),
            None => format!("this host's broker, queried at {at}"),
        }
    }
}

/// Queries this host's broker, because log start offsets and inherited configs differ between brokers.
///
/// If that broker is down, another one reports the topic configs.
pub(crate) async fn query_reported_logs(
    client: &Client,
    broker: Option<&HostBroker>,
    host: &Host,
) -> Result<ReportedLogs, OpError> {
    let Some(own) = broker else {
        return Err(OpError::failed("the id of this host's broker is unknown")
            .code(ErrorCode::BrokerNotFound)
            .hint("Pass its server.properties with --config FILE."));
    };
    let at = clock::now();
    let topics = Vec::from_iter(topics_on_disk(&host.log_dirs));
    // For a stopped broker, the list of brokers is enough.
    let metadata = client.metadata(Some(if host.broker_state.is_down() { &[] } else { &topics })).await?;
    if let (Some(ours), Some(theirs)) = (&own.cluster_id, &metadata.cluster_id)
        && ours != theirs
    {
        let text = format!("the brokers belong to cluster {theirs}, but these log dirs belong to {ours}");
        return Err(OpError::failed(text).code(ErrorCode::ClusterMismatch));
    }
    if let Some(reason) = client.why_unconfirmed() {
        let text = format!("the cluster cannot be confirmed: {reason}");
        return Err(OpError::failed(text).code(ErrorCode::ClusterMismatch));
    }
    let id = own.node_id;
    let mut logs = ReportedLogs {
        at,
        high_watermarks: BTreeMap::new(),
        log_starts: BTreeMap::new(),
        settings: ReportedSettings::new(),
        refused: BTreeMap::new(),
        answered_by: None,
        uploads: BTreeMap::new(),
        transactions: ReportedTransactions::default(),
    };
    if host.broker_state.is_down() || !metadata.is_online(id) {
        if own.cluster_id.is_none() || metadata.cluster_id.is_none() {
            return Err(OpError::failed(
                "the cluster id of these log dirs or of the cluster is unknown, so the cluster may be a different one",
            )
            .code(ErrorCode::ClusterMismatch));
        }
        let others = metadata.brokers.iter().map(|broker| broker.id).filter(|broker| *broker != id);
        let (other, answer) = settings_from_any(client, others, &topics).await?;
        (logs.settings, logs.refused) = answer;
        // The metadata log and deleted topics have directories but no settings.
        logs.refused.retain(|_, code| *code != KafkaError::UNKNOWN_TOPIC_OR_PARTITION);
        logs.answered_by = Some(other);
        ask_uploads(client, host, &mut logs).await;
        return Ok(logs);
    }
    let held = metadata.partitions.iter().filter(|(_, state)| state.replicas.contains(&id));
    let own_partitions: Vec<_> = held.map(|(partition, _)| partition.clone()).collect();
    for (leader, mut partitions) in metadata.partitions_by_leader() {
        partitions.retain(|partition| own_partitions.binary_search(partition).is_ok());
        // If a leader does not answer, the checkpoint files are used for its partitions.
        let high_watermarks = client.known_offsets(leader, OffsetSpec::HighWatermark, &partitions).await;
        logs.high_watermarks.extend(high_watermarks.unwrap_or_default());
    }
    logs.log_starts = client.known_offsets(id, OffsetSpec::LocalLogStart, &own_partitions).await.unwrap_or_default();
    logs.transactions = ReportedTransactions::ask(client, &metadata, id, &own_partitions).await;
    (logs.settings, logs.refused) = fetch_settings(client, id, &topic_names(&own_partitions)).await?;
    ask_uploads(client, host, &mut logs).await;
    Ok(logs)
}

/// The topic configs that a broker has reported, and its error for each other topic.
type SettingsAnswer = (ReportedSettings, BTreeMap<String, KafkaError>);

/// Returns the settings of `topics` from the first of `brokers` that answers, with that broker's id.
async fn settings_from_any(
    client: &Client,
    brokers: impl Iterator<Item = i32>,
    topics: &[String],
) -> Result<(i32, SettingsAnswer), OpError> {
    let mut failure = OpError::failed("this host's broker is down, and the cluster has no other broker")
        .code(ErrorCode::ClusterUnreachable);
    for id in brokers {
        match fetch_settings(client, id, topics).await {
            Ok(answer) => return Ok((id, answer)),
            Err(error) => failure = error.into(),
        }
    }
    Err(failure)
}

async fn fetch_settings(client: &Client, id: i32, topics: &[String]) -> Result<SettingsAnswer, ClientError> {
    let keys = ConfigKey::USED_FOR_DECISIONS.iter().map(|key| key.topic_key);
    let keys: Vec<&str> = keys.chain([CONFLUENT_TIER_ENABLE]).collect();
    let mut reported = ReportedSettings::new();
    let mut refused = BTreeMap::new();
    for chunk in topics.chunks(TOPICS_PER_CONFIG_REQUEST) {
        let resources: Vec<_> = chunk.iter().cloned().map(ConfigResource::Topic).collect();
        for (resource, entries) in client.describe_configs(Recipient::Broker(id), &resources, &keys).await? {
            let ConfigResource::Topic(topic) = resource else {
                continue;
            };
            match entries {
                Ok(entries) => {
                    let configs = entries.into_iter().filter_map(|(key, entry)| {
                        Some((key, ReportedConfig { source: config_source(entry.origin)?, value: entry.value? }))
                    });
                    reported.insert(topic, configs.collect());
                }
                Err(code) => {
                    refused.insert(topic, code);
                }
            }
        }
    }
    Ok((reported, refused))
}

fn config_source(origin: ConfigOrigin) -> Option<ConfigSource> {
    match origin {
        ConfigOrigin::Topic => Some(ConfigSource::Topic),
        ConfigOrigin::Broker => Some(ConfigSource::Broker),
        ConfigOrigin::ClusterDefault => Some(ConfigSource::AllBrokers),
        ConfigOrigin::ServerProperties => Some(ConfigSource::Static),
        ConfigOrigin::Default => Some(ConfigSource::Default),
        ConfigOrigin::Other => None,
    }
}
