//! Asks the leaders how old a topic's records are, to say how much time and space its limits keep.

use super::facts::{sizes, topic_values};
use super::inherited::resolve_inherited;
use super::loss::Settings;
use crate::client::{Client, OffsetSpec};
use crate::ops::clock;
use crate::plan::{BytesByAge, LiveAction, LivePlan, Retained, TopicLimits, share_of};
use crate::terms::{Offset, Timestamp, TopicPartition};

const TIME: &str = "retention.ms";
const SIZE: &str = "retention.bytes";
/// The ages at which a log is measured. The mean rate alone would hide a recent flood.
const AGES_MS: [u64; 5] = [60_000, 600_000, 3_600_000, 21_600_000, 86_400_000];

/// Returns what the topic of `plan` keeps, if the plan changes a limit that applies to it.
pub(super) async fn retained(client: &Client, plan: &LivePlan) -> Option<Retained> {
    let LiveAction::TopicConfigs { topic, changes } = &plan.act else {
        return None;
    };
    changes.iter().find(|change| change.key == TIME || change.key == SIZE)?;
    let mut values = topic_values(client, topic).await.ok()?;
    resolve_inherited(client, &mut values, changes).await;
    let settings = Settings { values: &values, changes };
    let before = limits(["cleanup.policy", TIME, SIZE].map(|key| settings.before(key)))?;
    let after = limits(["cleanup.policy", TIME, SIZE].map(|key| settings.after(key)))?;
    // Brokers do not report the size of the data in remote storage.
    let logs = if settings.is_tiered() { Vec::new() } else { measure(client, topic).await.unwrap_or_default() };
    Some(Retained {
        topic: topic.clone(),
        before: before.time_kept(&logs),
        after: after.time_kept(&logs),
        bytes: after.space(&logs),
        history_ms: logs.iter().flatten().map(|sample| sample.0).max(),
    })
}

fn limits([policy, ms, bytes]: [Option<&str>; 3]) -> Option<TopicLimits> {
    if policy?.split(',').all(|part| part.trim() != "delete") {
        return Some(TopicLimits { ms: None, bytes: None });
    }
    // A negative limit means none.
    Some(TopicLimits { ms: ms?.trim().parse().ok(), bytes: bytes?.trim().parse().ok() })
}

/// Measures each partition that has records. Returns `None` unless all leaders answer.
async fn measure(client: &Client, topic: &str) -> Option<Vec<BytesByAge>> {
    let metadata = client.metadata(Some(&[topic.to_owned()])).await.ok()?;
    let mut logs = Vec::new();
    let mut led = 0;
    for (leader, partitions) in metadata.by_leader() {
        led += partitions.len();
        logs.extend(measure_on(client, leader, &partitions).await?);
    }
    (led == metadata.partitions.len()).then_some(logs)
}

async fn measure_on(client: &Client, leader: i32, partitions: &[TopicPartition]) -> Option<Vec<BytesByAge>> {
    let oldest = client.timestamps(leader, OffsetSpec::Since(0), partitions).await.ok()?;
    let starts = client.offsets(leader, OffsetSpec::LocalLogStart, partitions).await.ok()?;
    let ends = client.offsets(leader, OffsetSpec::LogEnd, partitions).await.ok()?;
    let sizes = sizes(client, leader).await.ok()?;
    let now = clock::now().0;
    let mut firsts = Vec::new();
    for age in AGES_MS {
        let since = now.saturating_sub_unsigned(age);
        if oldest.values().any(|record| record.0 < since) {
            firsts.push((age, client.first_since(leader, Timestamp(since), partitions).await.ok()?));
        }
    }
    let mut logs = Vec::new();
    for partition in partitions {
        let end = ends.get(partition)?.ok()??;
        let records_from = |first: Offset| first.min(end).0.abs_diff(end.0);
        let records = records_from(starts.get(partition)?.ok()??);
        let bytes = *sizes.get(partition)?;
        if records == 0 || bytes == 0 {
            continue;
        }
        let whole = u64::try_from(now.saturating_sub(oldest.get(partition)?.0)).ok()?;
        let younger = firsts.iter().filter(|(age, _)| *age < whole);
        let younger = younger.map(|(age, firsts)| {
            let first = firsts.get(partition)?.latest(end)?;
            Some((*age, share_of(bytes, records_from(first), records)))
        });
        logs.push(younger.chain([Some((whole, bytes))]).collect::<Option<_>>()?);
    }
    Some(logs)
}
