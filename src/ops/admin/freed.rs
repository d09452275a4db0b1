//! Measures the space that a change has freed on the running brokers, and explains why the other segments remain.
//!
//! A lower retention frees nothing at once: Kafka deletes at its next retention check, and removes the files after
//! `file.delete.delay.ms`. So `FreedWatch` compares the replica sizes with those from just before the change.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::{replica_sizes, retention_check_interval, topic_values};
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
    /// The sizes of the affected replicas just before the change.
    pub(crate) before: Vec<ReplicaSize>,
}

impl AppliedChange {
    /// Returns the topic and the partition whose segments are deleted, or `None` if no freed space can be measured.
    pub(crate) fn measurable(&self) -> Option<(&str, Option<i32>)> {
        if self.before.is_empty() { None } else { self.plan.frees() }
    }
}

/// What the brokers have freed at one moment.
pub(crate) struct FreedSample {
    pub(crate) so_far: FreeingProgress,
    pub(crate) brokers: Vec<BrokerResult>,
}

impl FreedSample {
    /// Checks whether the deletion has finished and its files are gone. A topic under load always has some that wait.
    pub(crate) fn is_over(&self) -> bool {
        let waits = |broker: &BrokerResult| {
            broker.freed == Some(0) && broker.pending.is_some_and(|pending| pending.until.is_some())
        };
        self.so_far.is_over() && !self.brokers.iter().any(waits)
    }
}

/// Measures the space that a change has freed.
#[derive(Debug, Clone)]
pub(crate) struct FreedWatch {
    pub(crate) topic: String,
    partition: Option<i32>,
    promised: Option<u64>,
    since: Timestamp,
    before: Vec<ReplicaSize>,
    every_ms: Option<u64>,
    delay_ms: Option<u64>,
    pub(crate) waits_for_cleaner: bool,
}

impl FreedWatch {
    /// Starts measuring a change. Returns `None` if it deletes no segments or the earlier sizes are unknown.
    pub(crate) async fn begin(client: &Client, change: &AppliedChange) -> Result<Option<Self>, OpError> {
        const DELAY: &str = "file.delete.delay.ms";
        let Some((topic, partition)) = change.measurable() else {
            return Ok(None);
        };
        client.metadata(Some(&[])).await?;
        let delay = topic_values(client, topic).await?;
        let delay = delay.get(DELAY).and_then(|entry| entry.value.as_ref());
        let cleaner_wait = change.plan.act.cleaner_wait_ms();
        Ok(Some(Self {
            topic: topic.to_owned(),
            partition,
            promised: change.plan.loss.bytes,
            since: change.at,
            before: change.before.clone(),
            every_ms: if cleaner_wait.is_some() { cleaner_wait } else { retention_check_interval(client).await },
            waits_for_cleaner: cleaner_wait.is_some(),
            delay_ms: delay.and_then(|value| value.parse().ok()),
        }))
    }

    /// Starts measuring the newest of `changes` that deletes segments. `changes` is ordered oldest first.
    pub(crate) async fn of_newest(client: &Client, changes: &[ActiveChange]) -> Result<Option<Self>, OpError> {
        let mut changes = changes.iter().rev().map(|change| AppliedChange {
            plan: change.plan.clone(),
            at: Timestamp(change.since),
            before: change.before.clone(),
        });
        match changes.find(|change| change.measurable().is_some()) {
            Some(change) => Self::begin(client, &change).await,
            None => Ok(None),
        }
    }

    /// Queries the current size of the replicas on every broker. `times` holds what earlier samples saw.
    pub(crate) async fn sample(&self, client: &Client, times: &mut DeletionTimes) -> FreedSample {
        let cluster = self.obstacles(client).await;
        let now = replica_sizes(client, &self.topic).await;
        let so_far = FreeingProgress {
            since: self.since,
            at: clock::now(),
            every_ms: self.every_ms,
            delay_ms: self.delay_ms,
            promised: self.promised,
            brokers: freed_by_broker(&self.before, &now),
        };
        let brokers = times.results(&so_far, &cluster);
        FreedSample { so_far, brokers }
    }

    /// Returns every broker that is up or has a replica, with the reason if it cannot delete.
    async fn obstacles(&self, client: &Client) -> BTreeMap<i32, Option<NothingFreed>> {
        let Ok(metadata) = client.metadata(Some(std::slice::from_ref(&self.topic))).await else {
            return BTreeMap::new();
        };
        let up: BTreeSet<i32> = metadata.brokers.iter().map(|broker| broker.id).collect();
        let is_affected = |key: &TopicPartition| self.partition.is_none_or(|number| number == key.partition);
        let mut found = BTreeMap::new();
        for (_, partition) in metadata.partitions.iter().filter(|(key, _)| is_affected(key)) {
            for broker in &partition.replicas {
                let obstacle = found.entry(*broker).or_insert(None);
                if !up.contains(broker) {
                    *obstacle = Some(NothingFreed::BrokerDown);
                } else if partition.offline.contains(broker) {
                    *obstacle = Some(NothingFreed::DirOffline);
                }
            }
        }
        // A topic that is hidden or gone does not prove that a broker has no replica.
        let others = (!found.is_empty()).then_some(NothingFreed::NoReplica);
        for broker in up {
            found.entry(broker).or_insert(others);
        }
        found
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
        if self.every_ms.is_none() || self.delay_ms.is_none() {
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
        // If the brokers do not answer, the values in the files are used.
        let reported = running_logs::ask(client, broker, host).await.ok();
        let mut retention = read_logs(context, host, (None, reported.as_ref()), Extent::Everything, &|| true)?.host;
        // The command may have waited for minutes, so its start time is too old.
        retention.now = context.current_time();
        let judged = retention.judge(WhatIf::default(), &WhatIfScope::Host);
        let before = lines.len();
        for (log, judged) in retention.logs.iter().zip(&judged) {
            let of = &log.facts.topic_partition;
            if of.topic == self.topic && self.partition.is_none_or(|number| number == of.partition) {
                lines.extend(remaining_segments(log, judged, retention.now));
            }
        }
        if lines.len() == before {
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
            retention::segment(log, judged, *index, now)
        ))
    });
    lines.collect()
}
