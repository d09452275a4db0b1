//! Refuses to restore `file.delete.delay.ms` while the log cleaner has room only without that delay.
//!
//! Kafka reads the delay for each segment that it replaces, so the change also affects a run that has begun.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::facts::topic_values;
use super::loss::Settings;
use crate::client::Client;
use crate::cluster::ConfigKey;
use crate::disk::{VolumeSpace, pool_of};
use crate::host::{Host, HostAccess, find_candidates};
use crate::ops::offline::planning_options;
use crate::ops::retention::extent::Extent;
use crate::ops::retention::host_logs::read_logs;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::cleanup::missing_for_begun_runs;
use crate::plan::retention::RetainedLog;
use crate::plan::{KeyChange, LiveAction, LivePlan};
use crate::present::text::bytes;
use crate::terms::{CommandLine, TopicPartition};

const DELAY: &str = ConfigKey::FILE_DELETE_DELAY_MS.topic;

/// Refuses if `plan` restores the delay of a topic whose cleaner would then fill a volume of this host.
pub(super) async fn check_cleaner_room(context: &Context, client: &Client, plan: &LivePlan) -> Result<(), OpError> {
    let LiveAction::TopicConfigs { topic, changes } = &plan.act else {
        return Ok(());
    };
    let ends_zero_delay = |change: &KeyChange| change.key == DELAY && change.before.as_deref() == Some("0");
    if plan.restores.is_none() || !changes.iter().any(ends_zero_delay) {
        return Ok(());
    }
    let values = topic_values(client, topic).await?;
    let after = Settings { values: &values, changes }.after(DELAY).and_then(|ms| ms.parse().ok());
    let Some(delay_ms) = after.filter(|ms| *ms > 0) else {
        return Ok(());
    };
    let metadata = client.metadata(Some(std::slice::from_ref(topic))).await?;
    let partitions = metadata.partitions.into_keys().collect();
    let cluster_id = metadata.cluster_id;
    let own_context = context.clone();
    let read = move || missing_on_this_host(&own_context, cluster_id.as_deref(), &partitions, delay_ms);
    let missing = tokio::task::spawn_blocking(read).await.map_err(|error| OpError::failed(error.to_string()))?;
    if missing == 0 {
        return Ok(());
    }
    let segments = CommandLine::segments().partition(topic).with(&planning_options(context));
    let text = format!(
        "the log cleaner has not finished topic {topic}. With the previous {DELAY}, it may need {} more free space",
        bytes(missing)
    );
    let hint = format!("Nothing was changed. Free that much, or wait until the topic has no dirty part: {segments}");
    Err(OpError::refused(text).code(ErrorCode::NotEnoughSpace).hint(hint))
}

/// Returns the most that a volume lacks. It judges the running brokers of this cluster whose files it can read.
fn missing_on_this_host(
    context: &Context,
    cluster_id: Option<&str>,
    partitions: &BTreeSet<TopicPartition>,
    delay_ms: i64,
) -> u64 {
    let candidates = find_candidates(context).into_iter().flat_map(|found| found.candidates);
    let hosts = candidates.filter_map(|candidate| Host::open(context, candidate, HostAccess::METADATA).ok());
    let hosts = hosts.filter(|host| !host.presence.is_down() && host.identity.cluster_id.as_deref() == cluster_id);
    let read = |host: Host| read_logs(context, &host, (Some(partitions.clone()), None), Extent::Everything, &|| true);
    let mut volumes: BTreeMap<_, Vec<RetainedLog>> = BTreeMap::new();
    for mut log in hosts.filter_map(|host| read(host).ok()).flat_map(|read| read.host.logs) {
        Arc::make_mut(&mut log.config).file_delete_delay_ms.value = delay_ms;
        volumes.entry(pool_of(&log.facts.log_dir)).or_default().push(log);
    }
    let missing = |logs: &Vec<RetainedLog>| {
        let space = VolumeSpace::of(&logs.first()?.facts.log_dir).ok()?;
        Some(missing_for_begun_runs(&logs.iter().collect::<Vec<_>>(), space.free_user, clock::now()))
    };
    volumes.values().filter_map(missing).max().unwrap_or(0)
}
