//! Samples the replicas of the running cluster. Rates and time estimates come from consecutive samples.
//!
//! A follower cannot catch up if its leader serves a corrupt batch: the leader sends its bytes without checking them,
//! and the follower rejects the whole response. So the sampler fetches what a stalled follower would fetch next, and
//! checks it in the same way.
//!
//! While this host's broker is out of the cluster, a *forecast* predicts where it will truncate each log on its return.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::HostBroker;
use super::truncations::forecast_truncations;
use crate::client::{Client, ClientError, KafkaError};
use crate::disk::CachedStorage;
use crate::format::batch::{FrameEnd, frame};
use crate::format::record_batch::{BatchHeader, crc_matches};
use crate::observe::cluster::{
    BrokerFocus, ClusterSample, HiddenTopics, InSyncEstimate, LagCause, ReplicaMeter, ReplicaRow, ReplicationConfigs,
    read_replication_configs, sample_cluster,
};
use crate::ops::clock;
use crate::present::replicas::ReplicaReport;
use crate::present::replicas::facts::ReplicaForecast;
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

const CONFIGS_INTERVAL: Duration = Duration::from_mins(1);
/// Configs are read sooner while replicas are out of sync, as a throttle may be the cause, and after a topic is added.
const CONFIGS_INTERVAL_LAGGING: Duration = Duration::from_secs(12);
/// A monitor repeats the truncation forecast at this interval, because it reads the end of every log on this host.
const FORECAST_INTERVAL: Duration = Duration::from_mins(1);
/// Without a controller, a broker delays its answer about the quorum. That must not delay a monitor.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);

/// The bytes of one fetch that checks a leader's batches: four times the default of `replica.fetch.max.bytes`.
const FETCH_BYTES: i32 = 4 << 20;
/// At most this many fetches are sent in one period, because a restarted broker can have thousands of idle followers.
const FETCHES_PER_PERIOD: usize = 16;
/// A result is kept for this long. After that the leader is asked again, because it may have been repaired.
const LEADER_CHECK_PERIOD: Duration = Duration::from_mins(1);
const CORRUPT_MESSAGE: KafkaError = KafkaError(2);

/// The replicas to sample. The default selects all of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReplicaScope {
    /// The topics, or none for all topics.
    pub(crate) topics: Vec<String>,
    /// A topic that has partitions here is narrowed to them.
    pub(crate) partitions: Vec<TopicPartition>,
    pub(crate) broker: Option<i32>,
}

impl ReplicaScope {
    pub(crate) fn named_topics(&self) -> Option<&[String]> {
        (!self.topics.is_empty()).then_some(&self.topics)
    }

    /// Checks whether a partition of the selected topics is selected too.
    pub(crate) fn includes(&self, partition: &TopicPartition) -> bool {
        self.partitions.contains(partition) || self.partitions.iter().all(|other| other.topic != partition.topic)
    }
}

/// What a sampler does about slow or missing data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum SampleMode {
    /// Any sample may decide an exit code, so it is complete: it fails without configs and has a new forecast.
    #[default]
    Report,
    /// Samples are shown continuously, so they must be fast and cheap. Missing configs show as unknown.
    Monitor,
}

#[derive(Default)]
pub(crate) struct ClusterSampler {
    scope: ReplicaScope,
    mode: SampleMode,
    /// The broker whose partitions are sampled. Without one, `scope` selects them.
    focus: Option<BrokerFocus>,
    /// Whether the rest of the cluster is sampled as well.
    is_widened: bool,
    meter: ReplicaMeter,
    configs: ReplicationConfigs,
    configs_read_at: Option<Instant>,
    /// The number of partitions when the configs were read.
    partitions_with_configs: usize,
    forecasts: LastForecast,
    leader_checks: LeaderChecks,
    /// The rest of the cluster has its own budget of fetches, so that it cannot use up that of the `focus` broker.
    checks_elsewhere: LeaderChecks,
    /// What was just read from the log dirs. Only the next sample uses it.
    pub(crate) cached_disk: CachedStorage,
}

impl ClusterSampler {
    pub(crate) fn new(scope: ReplicaScope, mode: SampleMode) -> Self {
        Self { scope, mode, ..Self::default() }
    }

    /// Returns a monitor of the partitions that have a replica on `broker` or no leader. Without a broker, it samples all.
    pub(crate) fn monitor_of_broker(broker: Option<i32>) -> Self {
        Self {
            focus: broker.map(BrokerFocus::new),
            meter: ReplicaMeter::focused_on(broker),
            ..Self::new(ReplicaScope::default(), SampleMode::Monitor)
        }
    }

    /// Adds the rest of the cluster to the following samples, or leaves it out again.
    pub(crate) fn set_widened(&mut self, is_widened: bool) {
        if std::mem::replace(&mut self.is_widened, is_widened) != is_widened
            && let Some(focus) = &mut self.focus
        {
            focus.expire_metadata();
            self.configs_read_at = None;
        }
    }

    /// Makes the next sample describe all topics and repeat the truncation forecast.
    pub(crate) fn force_full_refresh(&mut self) {
        self.forecasts.made_at = None;
        if let Some(focus) = &mut self.focus {
            focus.expire_metadata();
        }
    }

    /// Takes one sample. `host` is this host's broker. A *partial* sample has only the `focus` broker's partitions.
    pub(crate) async fn sample(
        &mut self,
        client: &Arc<Client>,
        host: Option<&HostBroker>,
    ) -> Result<ReplicaReport, ClientError> {
        let disk = std::mem::take(&mut self.cached_disk);
        let (mut sample, is_partial) = match &mut self.focus {
            Some(focus) if !self.is_widened => {
                (focus.sample(client, &self.configs, clock::now).await?, focus.is_partial())
            }
            _ => (sample_cluster(client, self.scope.named_topics(), &self.configs, clock::now).await?, false),
        };
        self.refresh_configs(client, &mut sample).await?;
        if self.mode == SampleMode::Report {
            self.force_full_refresh();
        }
        if let Some(host) = host {
            self.forecasts.update(&disk, client, host, &sample).await;
        }
        let selected = self.scope.broker;
        let focused = self.focus.as_ref().map(|focus| focus.broker);
        // A topic is *hidden* if ACLs do not let the client describe it. Named topics need no search for those: the
        // brokers refuse a hidden one, and the caller reports that as an error.
        let mut hidden = if self.scope.topics.is_empty() {
            HostBroker::hidden_topics(host, client, &sample, if is_partial { focused } else { selected }).await?
        } else {
            HiddenTopics::default()
        };
        // In a sample of the whole cluster, `is_elsewhere` says that none of them is on the `focus` broker.
        if focused.is_some() && !is_partial && !hidden.is_empty() {
            hidden.is_elsewhere = HostBroker::hidden_topics(host, client, &sample, focused).await?.is_empty();
        }
        // ZooKeeper-mode brokers have no quorum, and ACLs may deny the request.
        let quorum = match self.mode {
            SampleMode::Report => client.quorum().await.ok(),
            SampleMode::Monitor => timeout(QUORUM_TIMEOUT, client.quorum()).await.ok().and_then(Result::ok),
        };
        let mut rows = self.meter.add_sample(&sample);
        rows.retain(|row| selected.is_none_or(|id| row.broker == id) && self.scope.includes(&row.partition));
        self.leader_checks
            .mark_corrupt_leaders(client, rows.iter_mut().filter(|row| row.concerns_broker(focused)))
            .await;
        self.checks_elsewhere
            .mark_corrupt_leaders(client, rows.iter_mut().filter(|row| !row.concerns_broker(focused)))
            .await;
        if let Some(focus) = &mut self.focus {
            focus.note_changes(&sample, &rows);
        }
        Ok(ReplicaReport {
            sample,
            rows,
            node_id: host.map(|host| host.node_id).or(focused),
            is_partial,
            forecasts: self.forecasts.by_partition.clone(),
            quorum,
            hidden,
            reassignments: Vec::new(),
            local_cause: None,
        })
    }

    async fn refresh_configs(&mut self, client: &Arc<Client>, sample: &mut ClusterSample) -> Result<(), ClientError> {
        let mut partitions = sample.metadata.partitions.values();
        let has_new_partitions = partitions.len() > self.partitions_with_configs;
        let is_steady = !has_new_partitions && partitions.all(|state| state.isr.len() >= state.replicas.len());
        let interval = if is_steady { CONFIGS_INTERVAL } else { CONFIGS_INTERVAL_LAGGING };
        if self.configs_read_at.is_some_and(|at| at.elapsed() < interval) {
            return Ok(());
        }
        match read_replication_configs(client, &sample.metadata).await {
            Ok(configs) => {
                sample.configs = configs.clone();
                self.configs = configs;
            }
            Err(error) if self.mode == SampleMode::Report && self.configs_read_at.is_none() => return Err(error),
            Err(_) => {}
        }
        self.configs_read_at = Some(Instant::now());
        self.partitions_with_configs = sample.metadata.partitions.len();
        Ok(())
    }
}

/// Returns the finalized features from a broker that answered `sample`. Its connection is open, so no request is sent.
pub(crate) async fn finalized_features(client: &Client, sample: &ClusterSample) -> BTreeMap<String, i16> {
    let brokers = sample.brokers.iter().filter(|(_, broker)| broker.failure.is_none());
    // A broker that has reported its log dirs is preferred, because the sample has certainly connected to it.
    if let Some((id, _)) = brokers.min_by_key(|(_, broker)| broker.log_dirs.is_none())
        && let Ok(versions) = client.api_versions(*id).await
    {
        return versions.features;
    }
    BTreeMap::new()
}

#[derive(Default)]
struct LastForecast {
    by_partition: BTreeMap<TopicPartition, ReplicaForecast>,
    made_at: Option<Instant>,
    /// The brokers that answered then. When they change, so do the leaders.
    brokers: Vec<i32>,
}

impl LastForecast {
    async fn update(&mut self, disk: &CachedStorage, client: &Client, host: &HostBroker, sample: &ClusterSample) {
        let answering = sample.brokers.iter().filter(|(_, broker)| broker.failure.is_none());
        let brokers: Vec<i32> = answering.map(|(id, _)| *id).collect();
        let is_fresh = self.made_at.is_some_and(|at| at.elapsed() < FORECAST_INTERVAL);
        // While the cluster lists this broker, the forecast is empty and reads nothing.
        if sample.brokers.contains_key(&host.node_id) {
            *self = Self::default();
        } else if !is_fresh || brokers != self.brokers {
            *self = Self {
                by_partition: forecast_truncations(disk, client, sample, host).await,
                made_at: Some(Instant::now()),
                brokers,
            };
        }
    }
}

/// What was found in the leaders' batches lately.
#[derive(Debug, Default)]
struct LeaderChecks {
    /// The time of each check and the corrupt offset, by partition, leader, leader epoch and fetch offset.
    results: BTreeMap<CheckKey, (Instant, Option<Offset>)>,
}

type CheckKey = (TopicPartition, i32, Option<LeaderEpoch>, Offset);

impl LeaderChecks {
    /// Gives each stalled follower whose leader has a corrupt batch that cause, instead of the symptoms.
    async fn mark_corrupt_leaders(&mut self, client: &Client, rows: impl Iterator<Item = &mut ReplicaRow>) {
        self.results.retain(|_, (at, _)| at.elapsed() < LEADER_CHECK_PERIOD);
        for row in rows.filter(|row| is_stalled(row)) {
            let (Some(leader), Some(from)) = (row.leader, row.log_end) else {
                continue;
            };
            let key = (row.partition.clone(), leader, row.leader_epoch, from);
            if !self.results.contains_key(&key) && self.results.len() < FETCHES_PER_PERIOD {
                let fetched = client.fetch_uncommitted(leader, &row.partition, from, FETCH_BYTES);
                let found = match fetched.await {
                    Ok(fetched) => first_corrupt(&fetched.records, from, row.leader_epoch),
                    Err(ClientError::Refused { code, .. }) if code == CORRUPT_MESSAGE => Some(from),
                    Err(_) => None,
                };
                self.results.insert(key.clone(), (Instant::now(), found));
            }
            if let Some(&(_, Some(offset))) = self.results.get(&key) {
                row.causes.retain(|cause| !matches!(cause, LagCause::StandsStill { .. }));
                row.causes.insert(0, LagCause::LeaderCorrupt { leader, offset });
                row.in_sync_in = InSyncEstimate::Never;
            }
        }
    }
}

/// Checks whether a follower lags and has fetched nothing since the previous sample, for no known reason.
fn is_stalled(row: &ReplicaRow) -> bool {
    let stands_still = row.causes.iter().any(|cause| matches!(cause, LagCause::StandsStill { .. }));
    // A throttled follower pauses between its fetches.
    let is_throttled = row.causes.iter().any(|cause| matches!(cause, LagCause::Throttled { .. }));
    let is_idle = row.records_per_s.is_some_and(|rate| rate <= 0.0) && !is_throttled;
    row.is_catching_up() && (is_idle || stands_still)
}

/// Finds the first batch in a response that a follower would reject, and returns the offset at which it should start.
fn first_corrupt(mut records: &[u8], from: Offset, leader_epoch: Option<LeaderEpoch>) -> Option<Offset> {
    let mut previous: Option<BatchHeader> = None;
    while !records.is_empty() {
        let expected = previous.map_or(from, |previous| previous.next_offset());
        let size = match frame(records, records.len() as u64) {
            // Messages of magic 0 and 1 are not checked, and cannot follow a newer batch.
            Ok(framed) if framed.is_legacy() => return previous.map(|_| expected),
            Ok(framed) => usize::try_from(framed.size).ok()?,
            // A response may end inside a batch, but its first batch is always complete.
            Err(FrameEnd::EndOfLog) if previous.is_some() => return None,
            Err(_) => return Some(expected),
        };
        let (batch, rest) = records.split_at_checked(size)?;
        let Some(header) = BatchHeader::decode(batch) else {
            return Some(expected);
        };
        if !crc_matches(batch) {
            return Some(expected);
        }
        // No checksum covers the base offset and the leader epoch.
        let goes_back = previous.is_some_and(|previous| {
            header.base_offset < expected || header.partition_leader_epoch < previous.partition_leader_epoch
        });
        if goes_back || leader_epoch.is_some_and(|epoch| header.partition_leader_epoch > epoch) {
            return Some(expected);
        }
        previous = Some(header);
        records = rest;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::record_batch::{Attributes, HEADER_LEN, encode_batch};
    use crate::terms::{ProducerEpoch, ProducerId, Timestamp};

    const BATCH: usize = HEADER_LEN + 20;

    /// Returns three batches of ten offsets each, from offset 100 on.
    fn response() -> Vec<u8> {
        let batch = |base| {
            let header = BatchHeader {
                base_offset: Offset(base),
                batch_length: 0,
                partition_leader_epoch: LeaderEpoch(3),
                magic: 2,
                crc: 0,
                attributes: Attributes(0),
                last_offset_delta: 9,
                base_timestamp: Timestamp(1),
                max_timestamp: Timestamp(1),
                producer_id: ProducerId(-1),
                producer_epoch: ProducerEpoch(-1),
                base_sequence: -1,
                records_count: 10,
            };
            encode_batch(&header, &[7; 20])
        };
        [100, 110, 120].map(batch).concat()
    }

    fn check(records: &[u8]) -> Option<i64> {
        first_corrupt(records, Offset(100), Some(LeaderEpoch(3))).map(|offset| offset.0)
    }

    #[test]
    fn a_response_that_ends_inside_a_later_batch_is_valid() {
        let records = response();
        for len in BATCH..=records.len() {
            assert_eq!(check(&records[..len]), None, "{len}");
        }
        assert_eq!(check(&[]), None);
    }

    #[test]
    fn damage_to_any_part_of_a_batch_is_found() {
        // The base offset, the length, the leader epoch, the magic, the checksum and a record.
        for (at, value) in [(7, 105), (11, 3), (15, 64), (16, 0), (17, 1), (70, 0)] {
            let mut records = response();
            records[BATCH + at] = if records[BATCH + at] == value { !value } else { value };
            let found = check(&records).unwrap_or_else(|| panic!("byte {at}"));
            assert!((100..=110).contains(&found), "byte {at}: {found}");
        }
    }
}
