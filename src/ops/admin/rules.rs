//! Checks a change against Kafka's own rules. Brokers accept some settings that do nothing or break the topic.

use super::facts::topic_values;
use super::loss::Settings;
use super::plan::cordoned;
use crate::client::{Client, ConfigResource, Recipient};
use crate::cluster::{REPLICA_FETCH_MAX_BYTES, min_segment_bytes};
use crate::plan::{LiveAction, LivePlan, is_cordoned};

/// Returns a phrase for each rule that `plan` breaks, judged by what the brokers report.
///
/// A restore breaks none, because it sets what the topic had before.
pub(super) async fn broken_rules(client: &Client, plan: &LivePlan) -> Vec<String> {
    match &plan.act {
        LiveAction::TopicConfigs { topic, changes } if plan.restores.is_none() => {
            let values = topic_values(client, topic).await.unwrap_or_default();
            let settings = Settings { values: &values, changes };
            let mut broken: Vec<_> = ignored_by_policy(&settings).into_iter().collect();
            if changes.iter().any(|change| change.key == "segment.bytes") {
                broken.extend(small_segments(&settings, largest_fetch(client).await));
            }
            broken
        }
        LiveAction::DeleteRecords { partition, .. } => {
            let values = topic_values(client, &partition.topic).await.unwrap_or_default();
            let policy = values.get("cleanup.policy").and_then(|setting| setting.value.as_deref());
            if policy.map(str::trim) != Some("compact") {
                return Vec::new();
            }
            vec![format!("Kafka deletes no records of topic {}, whose cleanup.policy is \"compact\"", partition.topic)]
        }
        LiveAction::MoveReplica { broker, from, to, .. } if from != to => cordoned_among(client, *broker, [to]).await,
        LiveAction::Balance(planned) => {
            cordoned_among(client, planned.broker, planned.moves.iter().map(|replica_move| &replica_move.to)).await
        }
        _ => Vec::new(),
    }
}

fn ignored_by_policy(settings: &Settings<'_>) -> Option<String> {
    let policy = settings.after("cleanup.policy")?;
    let lacks = |word: &str| policy.split(',').all(|part| part.trim() != word);
    let keys = settings.changes.iter().filter(|change| change.value.is_some()).map(|change| change.key.as_str());
    let sets_limit = keys.clone().any(|key| key.trim_start_matches("local.").starts_with("retention."));
    let sets_lag = keys.clone().any(|key| key.ends_with(".compaction.lag.ms"));
    if sets_limit && lacks("delete") {
        return Some(format!(
            "cleanup.policy is \"{policy}\": retention.* deletes nothing unless the policy includes delete"
        ));
    }
    (sets_lag && lacks("compact")).then(|| {
        format!("cleanup.policy is \"{policy}\": a compaction lag has no effect unless the policy includes compact")
    })
}

fn small_segments(settings: &Settings<'_>, largest_fetch: Option<u64>) -> Option<String> {
    let number = |key: &str| settings.after(key)?.trim().parse::<u64>().ok();
    let least = min_segment_bytes(number("max.message.bytes"), largest_fetch);
    (number("segment.bytes")? < least).then(|| {
        format!(
            "segment.bytes is below {least}, the larger of max.message.bytes and {REPLICA_FETCH_MAX_BYTES}: Kafka \
             refuses a producer's batch or a follower's fetch that is larger than a segment"
        )
    })
}

/// Returns the largest `replica.fetch.max.bytes` that a broker reports.
pub(crate) async fn largest_fetch(client: &Client) -> Option<u64> {
    let mut largest = None;
    for broker in client.brokers() {
        let resource = [ConfigResource::Broker(broker)];
        let found = client.configs(Recipient::Broker(broker), &resource, &[REPLICA_FETCH_MAX_BYTES]).await;
        let entries = found.unwrap_or_default().into_values().flatten().next().unwrap_or_default();
        largest =
            largest.max(entries.get(REPLICA_FETCH_MAX_BYTES).and_then(|setting| setting.value.as_ref()?.parse().ok()));
    }
    largest
}

async fn cordoned_among<'a>(client: &Client, broker: i32, dirs: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    let dirs = Vec::from_iter(dirs);
    // Brokers before 4.3 have no such setting.
    let setting = cordoned(client, broker).await.ok().flatten().unwrap_or_default();
    let closed = dirs.into_iter().filter(|dir| is_cordoned(&setting, dir.as_ref()));
    closed.map(|dir| format!("log dir {dir} of broker {broker} is cordoned, so it takes no replica")).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::client::{ConfigEntry, ConfigOrigin};
    use crate::ops::admin::facts::key_change;

    /// Returns what `check` says about setting `set` on a topic with the settings `has`.
    fn breaks(has: &str, set: &str, check: impl Fn(&Settings<'_>) -> Option<String>) -> bool {
        let pairs = |text: &str| -> Vec<(String, String)> {
            text.split(' ')
                .map(|pair| pair.split_once('=').unwrap())
                .map(|(a, b)| (a.to_owned(), b.to_owned()))
                .collect()
        };
        let entry =
            |value| ConfigEntry { value: Some(value), origin: ConfigOrigin::Topic, read_only: false, weaker: None };
        let values: BTreeMap<_, _> = pairs(has).into_iter().map(|(key, value)| (key, entry(value))).collect();
        let changes: Vec<_> =
            pairs(set).into_iter().map(|(key, value)| key_change(&values, &key, Some(value))).collect();
        check(&Settings { values: &values, changes: &changes }).is_some()
    }

    #[test]
    fn a_limit_needs_the_policy_that_applies_it() {
        for (policy, set, is_broken) in [
            ("compact", "retention.bytes=5", true),
            ("compact", "local.retention.ms=5", true),
            ("", "retention.ms=5", true),
            ("compact,delete", "retention.ms=5", false),
            ("compact", "retention.ms=5 cleanup.policy=delete", false),
            ("compact", "delete.retention.ms=5", false),
            ("delete", "max.compaction.lag.ms=5", true),
            ("compact", "max.compaction.lag.ms=5", false),
        ] {
            assert_eq!(
                breaks(&format!("cleanup.policy={policy}"), set, ignored_by_policy),
                is_broken,
                "{policy} {set}"
            );
        }
    }

    #[test]
    fn a_segment_holds_the_largest_batch_and_the_largest_fetch() {
        for (batch, fetch, is_broken) in [(2000, 2000, false), (2001, 10, true), (10, 2001, true)] {
            let check = |settings: &Settings<'_>| small_segments(settings, Some(fetch));
            assert_eq!(breaks(&format!("max.message.bytes={batch}"), "segment.bytes=2000", check), is_broken);
        }
    }
}
