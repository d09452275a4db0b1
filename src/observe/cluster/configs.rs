//! Settings that affect replication: `min.insync.replicas` and throttles.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::sample::{Configs, Throttle};
use crate::client::{Client, ClientError, ClusterMetadata, ConfigResource, Recipient, ResourceConfigs};
use crate::terms::Timestamp;

const MIN_ISR: &str = "min.insync.replicas";
const UNCLEAN: &str = "unclean.leader.election.enable";
pub(crate) const THROTTLED_LEADERS: &str = "leader.replication.throttled.replicas";
pub(crate) const THROTTLED_FOLLOWERS: &str = "follower.replication.throttled.replicas";
pub(crate) const LEADER_RATE: &str = "leader.replication.throttled.rate";
pub(crate) const FOLLOWER_RATE: &str = "follower.replication.throttled.rate";

/// Reads the settings of the topics and brokers of `metadata`. Settings that ACLs hide stay unknown.
///
/// # Errors
///
/// No broker answers.
pub(crate) async fn read_configs(
    client: &Arc<Client>,
    metadata: &ClusterMetadata,
    at: Timestamp,
) -> Result<Configs, ClientError> {
    let mut configs = Configs { at: Some(at), ..Configs::default() };
    let mut topics: Vec<_> = metadata.partitions.keys().map(|key| key.topic.clone()).collect();
    topics.dedup();
    if !topics.is_empty() {
        let resources: Vec<_> = topics.into_iter().map(ConfigResource::Topic).collect();
        let keys = [MIN_ISR, UNCLEAN, THROTTLED_LEADERS, THROTTLED_FOLLOWERS];
        for (resource, found) in client.configs(Recipient::Any, &resources, &keys).await? {
            if let ConfigResource::Topic(topic) = resource {
                note_topic(&mut configs, topic, &found);
            }
        }
    }
    // A throttle applies only to the replicas that a topic lists.
    if !configs.throttled.is_empty() {
        let holders: BTreeSet<_> = metadata.partitions.values().flat_map(|partition| &partition.replicas).collect();
        for broker in metadata.brokers.iter().filter(|broker| holders.contains(&broker.id)) {
            let resource = ConfigResource::Broker(broker.id);
            let keys = [LEADER_RATE, FOLLOWER_RATE];
            let found = client.configs(Recipient::Broker(broker.id), std::slice::from_ref(&resource), &keys).await;
            // The sample already reports a broker that does not answer.
            let Some(Ok(found)) = found.ok().and_then(|mut found| found.remove(&resource)) else {
                continue;
            };
            let rate = |key| {
                let value: u64 = found.get(key)?.value.as_ref()?.parse().ok()?;
                // Kafka's default, the largest number, means no limit.
                (value < i64::MAX.unsigned_abs()).then_some(value)
            };
            let throttle = Throttle { leader: rate(LEADER_RATE), follower: rate(FOLLOWER_RATE) };
            configs.throttles.insert(broker.id, throttle);
        }
    }
    Ok(configs)
}

fn note_topic(configs: &mut Configs, topic: String, found: &ResourceConfigs) {
    let Ok(found) = found else { return };
    let text = |key: &str| found.get(key).and_then(|entry| entry.value.clone());
    let least = text(MIN_ISR).and_then(|text| text.parse().ok());
    if let Some(least) = least {
        configs.min_isr.insert(topic.clone(), least);
    }
    if text(UNCLEAN).as_deref() == Some("true") {
        configs.unclean.insert(topic.clone());
    }
    let lists = [THROTTLED_LEADERS, THROTTLED_FOLLOWERS].map(|key| text(key).unwrap_or_default());
    let [leaders, followers] = lists;
    if !(leaders.is_empty() && followers.is_empty()) {
        configs.throttled.insert(topic, (leaders, followers));
    }
}

/// Checks whether a topic's list of throttled replicas has the replica of `partition` on `broker`.
pub(crate) fn lists_replica(list: &str, partition: i32, broker: i32) -> bool {
    let entry = format!("{partition}:{broker}");
    list.split(',').map(str::trim).any(|item| item == "*" || item == entry)
}
