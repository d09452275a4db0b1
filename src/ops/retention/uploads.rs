//! Finds out which local segments are in tiered storage: from the leaders, or else from `__remote_log_metadata` on disk.

use std::collections::BTreeMap;

use crate::client::{Client, ClusterMetadata, EpochRequest, OffsetSpec};
use crate::cluster::ConfigKey;
use crate::engine::{RemoteLogsRequest, read_lineage, read_remote_logs};
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::Context;
use crate::ops::cluster::ReportedLogs;
use crate::plan::retention::uploads::Lineage;
use crate::plan::retention::{LogRole, RetainedLog};
use crate::terms::{Offset, TopicPartition};

/// Sets the upload state and the log start offset of each tiered log. Returns the findings about the metadata topic.
pub(super) fn add_uploads(
    context: &Context,
    host: &Host,
    logs: &mut [RetainedLog],
    live: Option<&ReportedLogs>,
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> Vec<Finding> {
    let is_tiered = |log: &&mut RetainedLog| {
        log.limits.tiered && log.config.remote_storage_enable.value && log.facts.role == LogRole::Current
    };
    let mut tiered = Vec::new();
    let mut partitions = BTreeMap::new();
    for log in logs.iter_mut().filter(is_tiered) {
        let facts = &log.facts;
        let reported = live.and_then(|live| live.uploads.get(&facts.topic_partition));
        log.limits.evidence.uploaded_until = reported.copied();
        let dir = facts.log_dir.join(&facts.dir_name);
        let lineage = read_lineage(host.disk(), &dir);
        let lineage = if reported.is_none() { lineage } else { None };
        let first = facts.segments.first().map(|segment| segment.base_offset);
        let local_start = first.unwrap_or(Offset::ZERO).max(facts.log_start_offset);
        if let Some(lineage) = &lineage {
            let id = (lineage.topic_id, facts.topic_partition.partition);
            partitions.insert(id, local_start);
        }
        tiered.push((log, lineage, local_start));
    }
    if tiered.is_empty() {
        return Vec::new();
    }
    let rate = context.settings.live_read_rate.value;
    let request = RemoteLogsRequest {
        log_dirs: &host.log_dirs,
        partitions: &partitions,
        bytes_per_second: (!host.presence.is_down()).then_some(rate),
        is_wanted,
    };
    let remote = read_remote_logs(host.disk(), &request);
    for (log, lineage, local_start) in tiered {
        let partition = &log.facts.topic_partition;
        if let Some(lineage) = lineage {
            let known = remote.logs.get(&(lineage.topic_id, partition.partition));
            log.limits.evidence.uploaded_until = known.map(|known| known.uploaded_until(&lineage, local_start));
        }
        // Kafka does not raise the log start offset of a tiered log to its first local segment.
        if !live.is_some_and(|live| live.log_starts.contains_key(partition)) {
            let checkpointed = remote.log_starts.get(partition);
            log.facts.log_start_offset = checkpointed.copied().unwrap_or(Offset::ZERO);
        }
    }
    let findings = remote.unusable.iter().map(|(dir, why)| {
        let text = format!(
            "The upload state in {} cannot be read ({why}). Segments that only it knows count as not uploaded.",
            dir.display()
        );
        Finding::new(FindingCode::TieredStorage, Severity::Warning, text)
            .next("Ask the leaders instead with --bootstrap HOST:PORT (Kafka 3.9 and later).")
    });
    findings.collect()
}

/// Asks the leaders how much of this host's tiered partitions is uploaded. A partition without an answer is left out.
pub(crate) async fn ask_uploads(client: &Client, host: &Host, logs: &mut ReportedLogs) {
    let tiered = logs.settings.iter().filter(|(_, settings)| {
        let enable = settings.get(ConfigKey::REMOTE_STORAGE_ENABLE.topic);
        enable.is_some_and(|setting| setting.value.eq_ignore_ascii_case("true"))
    });
    let topics: Vec<String> = tiered.map(|(topic, _)| topic.clone()).collect();
    if topics.is_empty() {
        return;
    }
    let Ok(metadata) = client.metadata(Some(&topics)).await else {
        return;
    };
    for (leader, replicas) in local_replicas(&metadata, host) {
        let partitions: Vec<TopicPartition> = replicas.keys().cloned().collect();
        let starts = client.offsets(leader, OffsetSpec::LogStart, &partitions);
        for (partition, answer) in starts.await.unwrap_or_default() {
            // The replica itself reported only where its local segments start.
            if let (Some(local), Ok(Some(start))) = (logs.log_starts.get_mut(&partition), answer) {
                *local = start.min(*local);
            }
        }
        logs.uploads.extend(uploaded_by(client, leader, &replicas).await);
    }
}

/// Returns the partitions of `metadata` that this host has under the same topic id, by leader.
fn local_replicas(metadata: &ClusterMetadata, host: &Host) -> BTreeMap<i32, BTreeMap<TopicPartition, Lineage>> {
    let mut by_leader: BTreeMap<i32, BTreeMap<_, _>> = BTreeMap::new();
    for (partition, known) in &metadata.partitions {
        let mut dirs = host.log_dirs.iter();
        let local = dirs.find_map(|dir| read_lineage(host.disk(), &dir.join(partition.to_string())));
        let local = local.filter(|lineage| metadata.topic_ids.get(&partition.topic) == Some(&lineage.topic_id));
        if let Some((leader, local)) = known.leader.zip(local) {
            let replicas = by_leader.entry(leader).or_default();
            replicas.insert(partition.clone(), local);
        }
    }
    by_leader
}

/// Returns for each replica the offset up to which it equals its `leader`, and the leader has uploaded.
async fn uploaded_by(
    client: &Client,
    leader: i32,
    replicas: &BTreeMap<TopicPartition, Lineage>,
) -> Vec<(TopicPartition, Offset)> {
    let partitions: Vec<TopicPartition> = replicas.keys().cloned().collect();
    let latest_epochs = replicas.iter().filter_map(|(partition, local)| {
        Some(EpochRequest { partition: partition.clone(), epoch: local.epochs.last()?.epoch })
    });
    let latest_epochs: Vec<_> = latest_epochs.collect();
    let uploaded = client.last_tiered_offsets(leader, &partitions).await;
    let ends = client.epoch_ends(leader, &latest_epochs).await;
    let ends = ends.unwrap_or_default();
    let uploaded = uploaded.unwrap_or_default().into_iter();
    uploaded
        .filter_map(|(partition, last)| {
            let end = ends.get(&partition)?.ok()?;
            let local = replicas.get(&partition)?;
            let shared = local.shared_with_leader(end.epoch?, end.end?)?;
            Some((partition, shared.min(last.plus(1))))
        })
        .collect()
}
