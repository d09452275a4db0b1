//! Measures the space that a change has freed on the running brokers, and explains why the other segments remain.
//!
//! A lower retention frees nothing at once: Kafka deletes at its next retention check, and removes the files after
//! `file.delete.delay.ms`. So `FreedWatch` compares the replica sizes with those from just before the change.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::{retention_check_interval, topic_config_entries, topic_replica_sizes};
use crate::client::Client;
use crate::engine::ActiveChange;
use crate::host::Host;
use crate::ops::cluster::{HostBroker, running_logs};
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::ops::{Context, OpError, clock};
use crate::plan::retention::{LogRetention, RetainedLog, RetentionVerdict, WhatIf, WhatIfScope};
use crate::plan::{
    AdminChange, BrokerResult, DeletionTimes, FALLBACK_TIMEOUT_MS, FreeingProgress, NothingFreed, ReplicaSize,
    freed_by_broker,
};
use crate::present::retention;
use crate::present::text::{bytes, offset, plural};
use crate::terms::{CommandLine, Timestamp, TopicPartition};

/// A plan that was applied to the running cluster.
#[derive(Debug, Clone)]
pub(crate) struct AppliedChange {
    pub(crate) plan: AdminChange,
    pub(crate) at: Timestamp,
    pub(crate) sizes_before: Vec<ReplicaSize>,
}

impl AppliedChange {
    /// Returns the topic and the partition whose segments are deleted, or `None` if no freed space can be measured.
    pub(crate) fn measurable_scope(&self) -> Option<(&str, Option<i32>)> {
        if self.sizes_before.is_empty() { None } else { self.plan.shrunk_logs() }
    }
}

/// What the brokers have freed at one moment.
pub(crate) struct FreedSample {
    pub(crate) progress: FreeingProgress,
    pub(crate) brokers: Vec<BrokerResult>,
}

impl FreedSample {
    /// Checks whether the deletion has finished and its files are gone. Only a broker that has freed nothing yet
    /// is waited for, because a topic under load always has files that await their unlink.
    pub(crate) fn is_over(&self) -> bool {
        let awaits_unlink = |broker: &BrokerResult| {
            broker.freed == Some(0) && broker.pending.is_some_and(|pending| pending.until.is_some())
        };
        self.progress.is_over() && !self.brokers.iter().any(awaits_unlink)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct FreedWatch {
    pub(crate) topic: String,
    /// The only affected partition, or `None` for the whole topic.
    partition: Option<i32>,
    predicted_bytes: Option<u64>,
    applied_at: Timestamp,
    sizes_before: Vec<ReplicaSize>,
    /// The longest wait for Kafka's next retention check, or for the log cleaner.
    check_interval_ms: Option<u64>,
    delete_delay_ms: Option<u64>,
    pub(crate) waits_for_cleaner: bool,
}

impl FreedWatch {
    /// Starts measuring a change. Returns `None` if it deletes no segments or the earlier sizes are unknown.
    pub(crate) async fn begin(client: &Client, change: &AppliedChange) -> Result<Option<Self>, OpError> {
        let Some((topic, partition)) = change.measurable_scope() else {
            return Ok(None);
        };
        // This request for no topics tells the client which brokers there are.
        client.metadata(Some(&[])).await?;
        let config = topic_config_entries(client, topic).await?;
        let cleaner_wait = change.plan.act.cleaner_wait_ms();
        let interval_ms = if cleaner_wait.is_some() { cleaner_wait } else { retention_check_interval(client).await };
        Ok(Some(Self {
            topic: topic.to_owned(),
            partition,
            predicted_bytes: change.plan.loss.bytes,
            applied_at: change.at,
            sizes_before: change.sizes_before.clone(),
            check_interval_ms: interval_ms,
            delete_delay_ms: config.get("file.delete.delay.ms").and_then(|entry| entry.value.as_ref()?.parse().ok()),
            waits_for_cleaner: cleaner_wait.is_some(),
        }))
    }

    /// Starts measuring the newest of `changes` that deletes segments. `changes` is ordered oldest first.
    pub(crate) async fn begin_for_newest(client: &Client, changes: &[ActiveChange]) -> Result<Option<Self>, OpError> {
        let mut changes = changes.iter().rev().map(|change| AppliedChange {
            plan: change.plan.clone(),
            at: Timestamp(change.since),
            sizes_before: change.before.clone(),
        });
        match changes.find(|change| change.measurable_scope().is_some()) {
            Some(change) => Self::begin(client, &change).await,
            None => Ok(None),
        }
    }

    /// Queries the current size of the replicas on every broker. `times` holds what earlier samples saw.
    pub(crate) async fn sample(&self, client: &Client, times: &mut DeletionTimes) -> FreedSample {
        let obstacles = self.obstacles(client).await;
        let sizes_now = topic_replica_sizes(client, &self.topic).await;
        let progress = FreeingProgress {
            since: self.applied_at,
            at: clock::now(),
            every_ms: self.check_interval_ms,
            delay_ms: self.delete_delay_ms,
            promised: self.predicted_bytes,
            brokers: freed_by_broker(&self.sizes_before, &sizes_now),
        };
        let brokers = times.results(&progress, &obstacles);
        FreedSample { progress, brokers }
    }

    /// Returns every broker that is up or has a replica, with the reason if it cannot delete.
    async fn obstacles(&self, client: &Client) -> BTreeMap<i32, Option<NothingFreed>> {
        let Ok(metadata) = client.metadata(Some(std::slice::from_ref(&self.topic))).await else {
            return BTreeMap::new();
        };
        let running: BTreeSet<i32> = metadata.brokers.iter().map(|broker| broker.id).collect();
        let is_affected = |key: &TopicPartition| self.partition.is_none_or(|number| number == key.partition);
        let mut obstacles = BTreeMap::new();
        for (_, partition) in metadata.partitions.iter().filter(|(key, _)| is_affected(key)) {
            for broker in &partition.replicas {
                let obstacle = obstacles.entry(*broker).or_insert(None);
                if !running.contains(broker) {
                    *obstacle = Some(NothingFreed::BrokerDown);
                } else if partition.offline_replicas.contains(broker) {
                    *obstacle = Some(NothingFreed::DirOffline);
                }
            }
        }
        // A topic that is hidden or gone does not prove that a broker has no replica.
        let without_replica = (!obstacles.is_empty()).then_some(NothingFreed::NoReplica);
        for broker in running {
            obstacles.entry(broker).or_insert(without_replica);
        }
        obstacles
    }

    /// Explains why segments remain in this host's replicas, with one line for each partition and reason.
    ///
    /// If this host has none of the replicas, the result says how to ask on another host.
    pub(crate) async fn why_segments_remain(
        &self,
        context: &Context,
        client: &Client,
        broker: Option<&HostBroker>,
        host: Option<&Host>,
    ) -> Result<Vec<String>, OpError> {
        let mut lines = Vec::new();
        if self.check_interval_ms.is_none() || self.delete_delay_ms.is_none() {
            lines.push(format!(
                "A broker did not report its retention check interval or file delete delay. krescue waits at most {} \
                 min, and more may be deleted later.",
                FALLBACK_TIMEOUT_MS / 60_000
            ));
        }
        let command = CommandLine::segments().partition(format!("{}-{}", self.topic, self.partition.unwrap_or(0)));
        let elsewhere = format!("To see why segments remain, run this on a broker's host: {command}");
        let Some(host) = host else {
            lines.push(elsewhere);
            return Ok(lines);
        };
        // Read all partitions (`None`), and never cancel (`|| true`). If no broker answers, the files' values count.
        let reported = running_logs::query_reported_logs(client, broker, host).await.ok();
        let mut retention = read_logs(context, host, None, reported.as_ref(), Extent::Everything, &|| true)?.host;
        // The command may have waited for minutes, so its start time is too old. `WhatIf::default()` changes no limit.
        retention.now = context.current_time();
        let judged = retention.judge(WhatIf::default(), &WhatIfScope::Host);
        let general_lines = lines.len();
        for (log, judged) in retention.logs.iter().zip(&judged) {
            let partition = &log.facts.topic_partition;
            if partition.topic == self.topic && self.partition.is_none_or(|number| number == partition.partition) {
                lines.extend(remaining_segments(log, judged, retention.now));
            }
        }
        if lines.len() == general_lines {
            lines.push(elsewhere);
        }
        Ok(lines)
    }
}

/// Describes the segments of a log that remain. Adjacent segments with the same reason share a line.
fn remaining_segments(log: &RetainedLog, judged: &LogRetention, now: Timestamp) -> Vec<String> {
    let segments = log.facts.segments.iter().zip(&judged.segments).enumerate();
    let remaining: Vec<_> = segments
        .filter(|(_, (_, fate))| fate.verdict != RetentionVerdict::Delete)
        .map(|(index, (segment, fate))| (index, segment, fate.reason))
        .collect();
    let lines = remaining.chunk_by(|(.., a), (.., b)| a == b).filter_map(|run| {
        let (index, first, _) = run.first()?;
        Some(format!(
            "{}: {} ({}) from offset {}. {}",
            log.facts.topic_partition,
            plural(run.len() as u64, "segment", "segments"),
            bytes(run.iter().map(|(_, segment, _)| segment.bytes).sum()),
            offset(first.base_offset),
            retention::verdict_with_cause(log, judged, *index, now)
        ))
    });
    lines.collect()
}
