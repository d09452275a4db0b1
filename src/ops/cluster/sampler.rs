//! Samples the replicas of the running cluster. Rates and time estimates come from consecutive samples.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::HostBroker;
use super::corrupt_leader::LeaderChecks;
use crate::client::{Client, ClientError};
use crate::disk::Snapshot;
use crate::observe::cluster::{
    BrokerFocus, ClusterSample, Configs, HiddenTopics, ReplicaMeter, read_configs, sample_cluster,
};
use crate::ops::clock;
use crate::present::replicas::facts::ReplicaForecast;
use crate::present::replicas::report::ReplicaReport;
use crate::terms::TopicPartition;

/// The interval at which configs are requested again.
const CONFIGS_INTERVAL: Duration = Duration::from_mins(1);
/// The interval while replicas are out of sync, because a throttle may be the cause, and after a topic was created.
const CONFIGS_INTERVAL_LAGGING: Duration = Duration::from_secs(12);
/// A monitor repeats the truncation forecast at this interval, because it reads the end of every log on this host.
const FORECAST_INTERVAL: Duration = Duration::from_mins(1);
/// Without a controller, a broker delays its answer about the quorum. That must not delay a monitor.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);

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
    /// Checks whether a partition of the selected topics is selected too.
    pub(crate) fn includes(&self, partition: &TopicPartition) -> bool {
        self.partitions.contains(partition) || self.partitions.iter().all(|other| other.topic != partition.topic)
    }
}

/// What a sampler does about slow or missing data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SampleMode {
    /// Any sample may decide an exit code, so it is complete: it fails without configs and has a new forecast.
    Report,
    /// Samples are shown continuously, so they must be fast and cheap. Missing configs show as unknown.
    Monitor,
}

/// The state that is kept from one sample to the next.
pub(crate) struct ClusterSampler {
    scope: ReplicaScope,
    mode: SampleMode,
    /// The broker whose partitions are sampled. Without one, `scope` selects them.
    focus: Option<BrokerFocus>,
    /// Whether the rest of the cluster is sampled as well.
    is_widened: bool,
    meter: ReplicaMeter,
    configs: Configs,
    configs_read: Option<Instant>,
    /// The number of partitions when the configs were read.
    partitions_with_configs: usize,
    forecasts: Forecasts,
    leader_checks: LeaderChecks,
    /// The rest of the cluster must not use up the checks that the verdict needs.
    checks_elsewhere: LeaderChecks,
    /// What was just read from the log dirs. Only the next sample uses it.
    pub(crate) snapshot: Snapshot,
}

impl ClusterSampler {
    pub(crate) fn new(scope: ReplicaScope, mode: SampleMode) -> Self {
        Self {
            scope,
            mode,
            focus: None,
            is_widened: false,
            meter: ReplicaMeter::new(),
            configs: Configs::default(),
            configs_read: None,
            partitions_with_configs: 0,
            forecasts: Forecasts::default(),
            leader_checks: LeaderChecks::default(),
            checks_elsewhere: LeaderChecks::default(),
            snapshot: Snapshot::default(),
        }
    }

    /// Returns a monitor of the partitions that have a replica on `broker` or no leader. Without a broker, it samples all.
    pub(crate) fn of_broker(broker: Option<i32>) -> Self {
        Self {
            focus: broker.map(BrokerFocus::new),
            meter: ReplicaMeter::of_broker(broker),
            ..Self::new(ReplicaScope::default(), SampleMode::Monitor)
        }
    }

    /// Adds the rest of the cluster to the following samples, or leaves it out again.
    pub(crate) fn widen(&mut self, is_widened: bool) {
        if std::mem::replace(&mut self.is_widened, is_widened) != is_widened
            && let Some(focus) = &mut self.focus
        {
            focus.expire();
            self.configs_read = None;
        }
    }

    /// Makes the next sample describe all topics and repeat the truncation forecast.
    pub(crate) fn expire(&mut self) {
        self.forecasts.read = None;
        if let Some(focus) = &mut self.focus {
            focus.expire();
        }
    }

    /// Takes one sample. `host` is this host's broker, if there is one.
    pub(crate) async fn sample(
        &mut self,
        client: &Arc<Client>,
        host: Option<&HostBroker>,
    ) -> Result<ReplicaReport, ClientError> {
        let disk = std::mem::take(&mut self.snapshot);
        let topics = Some(self.scope.topics.as_slice()).filter(|topics| !topics.is_empty());
        let (mut sample, is_partial) = match &mut self.focus {
            Some(focus) if !self.is_widened => {
                (focus.sample(client, &self.configs, clock::now).await?, focus.is_partial())
            }
            _ => (sample_cluster(client, topics, &self.configs, clock::now).await?, false),
        };
        self.refresh_configs(client, &mut sample).await?;
        if self.mode == SampleMode::Report {
            self.expire();
        }
        if let Some(host) = host {
            self.forecasts.update(&disk, client, host, &sample).await;
        }
        let broker = self.scope.broker;
        let own = self.focus.as_ref().map(|focus| focus.broker);
        // The brokers refuse a hidden topic that is requested by name, and the caller reports that as an error.
        let mut hidden = if self.scope.topics.is_empty() {
            HostBroker::hidden_topics(host, client, &sample, if is_partial { own } else { broker }).await?
        } else {
            HiddenTopics::default()
        };
        if own.is_some() && !is_partial && !hidden.is_empty() {
            hidden.is_elsewhere = HostBroker::hidden_topics(host, client, &sample, own).await?.is_empty();
        }
        // ZooKeeper-mode brokers have no quorum, and ACLs may deny the request.
        let quorum = match self.mode {
            SampleMode::Report => client.quorum().await.ok(),
            SampleMode::Monitor => {
                let answer = tokio::time::timeout(QUORUM_TIMEOUT, client.quorum()).await;
                answer.ok().and_then(Result::ok)
            }
        };
        let mut rows = self.meter.take(&sample);
        rows.retain(|row| broker.is_none_or(|broker| row.broker == broker) && self.scope.includes(&row.partition));
        self.leader_checks.explain(client, rows.iter_mut().filter(|row| row.concerns(own))).await;
        self.checks_elsewhere.explain(client, rows.iter_mut().filter(|row| !row.concerns(own))).await;
        if let Some(focus) = &mut self.focus {
            focus.note_changes(&sample, &rows);
        }
        Ok(ReplicaReport {
            sample,
            rows,
            node_id: host.map(|host| host.node_id).or(own),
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
        let interval =
            if !has_new_partitions && partitions.all(|partition| partition.isr.len() >= partition.replicas.len()) {
                CONFIGS_INTERVAL
            } else {
                CONFIGS_INTERVAL_LAGGING
            };
        if self.configs_read.is_some_and(|at| at.elapsed() < interval) {
            return Ok(());
        }
        match read_configs(client, &sample.metadata, sample.at).await {
            Ok(configs) => {
                sample.configs = configs.clone();
                self.configs = configs;
            }
            Err(error) if self.mode == SampleMode::Report && self.configs_read.is_none() => {
                return Err(error);
            }
            Err(_) => {}
        }
        self.configs_read = Some(Instant::now());
        self.partitions_with_configs = sample.metadata.partitions.len();
        Ok(())
    }
}

/// Returns the finalized features from a broker that answered `sample`. Its connection is open, so no request is sent.
pub(crate) async fn finalized_features(client: &Client, sample: &ClusterSample) -> BTreeMap<String, i16> {
    let brokers = sample.brokers.iter().filter(|(_, broker)| broker.failure.is_none());
    if let Some((id, _)) = brokers.min_by_key(|(_, broker)| broker.log_dirs.is_none())
        && let Ok(versions) = client.versions(*id).await
    {
        return versions.features().clone();
    }
    BTreeMap::new()
}

/// The last truncation forecast.
#[derive(Default)]
struct Forecasts {
    by_partition: BTreeMap<TopicPartition, ReplicaForecast>,
    read: Option<Instant>,
    /// The brokers that answered then. When they change, so do the leaders.
    brokers: Vec<i32>,
}

impl Forecasts {
    async fn update(&mut self, disk: &Snapshot, client: &Client, host: &HostBroker, sample: &ClusterSample) {
        let answering = sample.brokers.iter().filter(|(_, broker)| broker.failure.is_none());
        let brokers: Vec<i32> = answering.map(|(id, _)| *id).collect();
        let is_fresh = self.read.is_some_and(|at| at.elapsed() < FORECAST_INTERVAL);
        // While the cluster lists this broker, the forecast is empty and reads nothing.
        if sample.brokers.contains_key(&host.node_id) {
            *self = Self::default();
        } else if !is_fresh || brokers != self.brokers {
            *self = Self {
                by_partition: super::forecast::forecast_truncations(disk, client, sample, host).await,
                read: Some(Instant::now()),
                brokers,
            };
        }
    }
}
