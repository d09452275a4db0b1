//! Collects one cluster's facts from its brokers.

use std::collections::BTreeMap;
use std::time::Instant;

use tracing::Instrument as _;

use super::commit_times::read_commit_times;
use super::contents::read_contents;
use super::groups::read_groups;
use crate::client::{
    Client, ClientError, ClusterMetadata as Described, ConfigOrigin, ConfigResource, OffsetResult, OffsetSpec,
    PartitionMetadata, Recipient,
};
use crate::mirror::{
    ClusterFacts, ClusterMetadata, FactFinding, FactSource, LiveFacts, LogFacts, Thinning, TopicMetadata,
};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The number of topics in one `DescribeConfigs` request.
const TOPICS_PER_REQUEST: usize = 200;

/// The parameters for reading a running cluster.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LiveRequest<'a> {
    /// The bootstrap address, as the user gave it.
    pub address: &'a str,
    pub now: Timestamp,
    /// The rule for thinning out offset syncs.
    pub thinning: Thinning,
}

/// Reads everything that the MirrorMaker 2 model can use from a cluster.
///
/// A broker's refusal becomes a finding, and the fact stays unknown.
///
/// # Errors
///
/// Fails if no broker answers.
pub(crate) async fn read_live_facts(client: &Client, request: LiveRequest<'_>) -> Result<ClusterFacts, ClientError> {
    let started = Instant::now();
    let span = tracing::debug_span!(target: "mirror", "read_mirror_facts");
    let facts = read_facts(client, request).instrument(span).await?;
    tracing::debug!(
        target: "mirror",
        cluster_id = facts.cluster_id.as_deref(),
        topics = facts.logs.len(),
        groups = facts.live_groups.as_ref().map(BTreeMap::len),
        problems = facts.findings.len(),
        elapsed = ?started.elapsed(),
        "Read the MirrorMaker 2 facts of a cluster."
    );
    Ok(facts)
}

async fn read_facts(client: &Client, request: LiveRequest<'_>) -> Result<ClusterFacts, ClientError> {
    let described = client.metadata(None).await?;
    let mut facts = ClusterFacts {
        cluster_id: described.cluster_id.clone(),
        sources: vec![FactSource {
            host: "its brokers".to_owned(),
            places: vec![request.address.to_owned()],
            node_id: None,
            read_at: request.now,
            live: true,
        }],
        metadata: Some(metadata(&described, request.now)),
        ..ClusterFacts::default()
    };
    if !client.sees_all_topics().await? {
        let text = "ACLs may hide topics: this client may not describe every topic";
        add_finding(&mut facts, "topics", text);
    }
    read_configs(client, &mut facts).await?;
    read_ends(client, &described, &mut facts).await?;
    read_contents(client, &described, request.thinning, &mut facts).await?;
    read_groups(client, &mut facts).await?;
    read_commit_times(client, &described, &mut facts).await;
    facts.live = Some(LiveFacts {
        auto_create: auto_create(client).await,
        offsets_retention_ms: offsets_retention(client).await,
        ..LiveFacts::default()
    });
    Ok(facts)
}

/// Records a problem in reading the cluster.
pub(super) fn add_finding(facts: &mut ClusterFacts, place: impl Into<String>, text: impl Into<String>) {
    let place = place.into();
    // The text is not logged: a decoding error may quote a record, and connector configurations hold secrets.
    tracing::debug!(target: "mirror", place, "Some facts could not be read.");
    facts.findings.push(FactFinding { place, text: text.into() });
}

pub(super) fn metadata(described: &Described, now: Timestamp) -> ClusterMetadata {
    let mut topics: BTreeMap<String, TopicMetadata> = BTreeMap::new();
    for (partition, known) in &described.partitions {
        topics.entry(partition.topic.clone()).or_default().replicas.insert(partition.partition, known.replicas.clone());
    }
    ClusterMetadata {
        timestamp: Some(now),
        brokers: described.brokers.iter().map(|broker| (broker.id, broker.rack.clone())).collect(),
        hosts: BTreeMap::new(),
        topics,
    }
}

async fn read_configs(client: &Client, facts: &mut ClusterFacts) -> Result<(), ClientError> {
    let names: Vec<String> = facts.topics().into_iter().map(str::to_owned).collect();
    for names in names.chunks(TOPICS_PER_REQUEST) {
        let resources: Vec<_> = names.iter().cloned().map(ConfigResource::Topic).collect();
        for (resource, answer) in client.configs(Recipient::Any, &resources, &[]).await? {
            let ConfigResource::Topic(name) = resource else {
                continue;
            };
            let entries = match answer {
                Ok(entries) => entries,
                Err(error) => {
                    add_finding(facts, &name, format!("cannot read its settings: {error}"));
                    continue;
                }
            };
            let mut topics = facts.metadata.iter_mut().map(|metadata| &mut metadata.topics);
            let Some(topic) = topics.find_map(|topics| topics.get_mut(&name)) else {
                continue;
            };
            for (key, entry) in entries {
                let place = match entry.origin {
                    ConfigOrigin::Topic => &mut topic.configs,
                    _ => &mut topic.in_force,
                };
                place.extend(entry.value.map(|value| (key, value)));
            }
        }
    }
    Ok(())
}

/// Asks each leader for the start offset, the high watermark and the newest timestamp of its partitions.
async fn read_ends(client: &Client, described: &Described, facts: &mut ClusterFacts) -> Result<(), ClientError> {
    for (leader, partitions) in described.by_leader() {
        let starts = client.offsets(leader, OffsetSpec::LogStart, &partitions).await;
        let ends = client.offsets(leader, OffsetSpec::HighWatermark, &partitions).await;
        let (starts, ends) = match (starts, ends) {
            (Ok(starts), Ok(ends)) => (starts, ends),
            (Err(error), _) | (_, Err(error)) => {
                let text =
                    format!("the end offsets of {} partitions are unknown: {}", partitions.len(), error.in_one_line());
                add_finding(facts, format!("broker {leader}"), text);
                continue;
            }
        };
        // Brokers before 3.0 do not support this request.
        let newest = client.newest(leader, &partitions).await.unwrap_or_default();
        for partition in &partitions {
            let offset = |answers: &BTreeMap<TopicPartition, OffsetResult>| {
                answers.get(partition).and_then(|answer| answer.ok().flatten())
            };
            let (Some(start), Some(end)) = (offset(&starts), offset(&ends)) else {
                add_finding(facts, partition.to_string(), "its start and end offsets are unknown");
                continue;
            };
            let known = described.partitions.get(partition);
            let log = LogFacts {
                host: format!("broker {leader}"),
                dir: String::new(),
                leader_epoch: known.and_then(|known| known.leader_epoch),
                log_start_offset: start,
                log_end_offset: end.max(start),
                newest_timestamp: newest.get(partition).copied(),
                content: None,
            };
            facts.put(&partition.topic, partition.partition, log);
        }
    }
    for (partition, known) in &described.partitions {
        if known.leader.is_none() {
            add_finding(facts, partition.to_string(), leaderless(known));
        }
    }
    for (topic, error) in &described.refused {
        add_finding(facts, topic, format!("cannot describe the topic: {error}"));
    }
    Ok(())
}

fn leaderless(known: &PartitionMetadata) -> String {
    let cause = known.error.map_or_else(String::new, |error| format!(": {error}"));
    format!("its state is unknown because it has no leader{cause}")
}

/// Returns whether any broker creates topics automatically; `None` if a broker does not report the setting.
async fn auto_create(client: &Client) -> Option<bool> {
    let values = broker_settings(client, "auto.create.topics.enable").await?;
    Some(values.iter().any(|value| value == "true"))
}

/// Returns the shortest offset retention of all brokers, in ms; `None` if a broker does not report it.
async fn offsets_retention(client: &Client) -> Option<i64> {
    let values = broker_settings(client, "offsets.retention.minutes").await?;
    let minutes = values.iter().map(|value| value.parse::<i64>().ok());
    let minutes: Option<Vec<i64>> = minutes.collect();
    Some(minutes?.into_iter().min()?.saturating_mul(60_000))
}

/// Returns each broker's value of `key`; `None` if a broker does not report it.
async fn broker_settings(client: &Client, key: &str) -> Option<Vec<String>> {
    let mut values = vec![];
    for broker in client.brokers() {
        let resource = ConfigResource::Broker(broker);
        let asked = std::slice::from_ref(&resource);
        let found = client.configs(Recipient::Broker(broker), asked, &[key]).await;
        let mut entries = found.ok()?.remove(&resource)?.ok()?;
        values.push(entries.remove(key)?.value?);
    }
    Some(values)
}

/// Returns the offset at which the last `most` offsets of a partition start.
pub(super) fn tail_start(start: Offset, end: Offset, most: i64) -> Offset {
    start.max(Offset(end.0.saturating_sub(most)))
}
