//! Takes one *sample* of a cluster: a poll in which all brokers are asked about their own replicas in parallel.
//!
//! A sample can also have the log dirs as their brokers report them (`DescribeLogDirs`), and the settings that affect
//! replication: `min.insync.replicas` and throttles.
//!
//! Topics that ACLs hide must be searched for. A request for all topics silently leaves out those that the client may
//! not describe; only a request that names a topic reports the refusal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use crate::client::{
    Client, ClientError, ClusterMetadata, ConfigResource, KafkaError, LogDirReport, OffsetResult, OffsetSpec,
    PartitionMetadata, Recipient, ResourceConfigs, topic_names,
};
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

pub(crate) const SAMPLE_REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

const MIN_ISR_KEY: &str = "min.insync.replicas";
const UNCLEAN_ELECTION_KEY: &str = "unclean.leader.election.enable";
pub(crate) const THROTTLED_LEADERS_KEY: &str = "leader.replication.throttled.replicas";
pub(crate) const THROTTLED_FOLLOWERS_KEY: &str = "follower.replication.throttled.replicas";
pub(crate) const LEADER_RATE_KEY: &str = "leader.replication.throttled.rate";
pub(crate) const FOLLOWER_RATE_KEY: &str = "follower.replication.throttled.rate";

#[derive(Debug, Clone, PartialEq)]
pub struct ClusterSample {
    pub at: Timestamp,
    pub took_ms: u64,
    pub request_count: u64,
    pub metadata: ClusterMetadata,
    pub brokers: BTreeMap<i32, BrokerSample>,
    pub replicas: BTreeMap<(TopicPartition, i32), ReplicaSample>,
    /// The leader's high watermark.
    pub high_watermarks: BTreeMap<TopicPartition, Offset>,
    /// The settings, which may be from an earlier sample.
    pub configs: ReplicationConfigs,
}

impl ClusterSample {
    pub fn new(at: Timestamp) -> Self {
        Self {
            at,
            took_ms: 0,
            request_count: 0,
            metadata: ClusterMetadata::default(),
            brokers: BTreeMap::new(),
            replicas: BTreeMap::new(),
            high_watermarks: BTreeMap::new(),
            configs: ReplicationConfigs::default(),
        }
    }
}

/// What a broker reported about itself.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct BrokerSample {
    /// Its log dirs; `None` if it did not report them.
    pub log_dirs: Option<Vec<LogDirReport>>,
    /// Why it did not answer, if it did not.
    pub failure: Option<String>,
}

/// What a replica reported about its own log.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ReplicaSample {
    /// Its log end offset, and the time of the answer. A leader gives it before its followers are asked.
    pub log_end: Option<(Offset, Timestamp)>,
    /// For a leader: its log end offset after its followers were asked.
    pub log_end_after_followers: Option<(Offset, Timestamp)>,
    /// The first offset in its own files.
    pub log_start: Option<Offset>,
    /// Bytes of its segments.
    pub bytes: Option<u64>,
    pub dir: Option<PathBuf>,
    /// The dir that it is being moved to, and the offsets that are left to copy.
    pub dir_move: Option<(PathBuf, i64)>,
    /// The error that the broker returned instead.
    pub error: Option<KafkaError>,
}

/// Settings of topics and brokers that affect replication.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ReplicationConfigs {
    pub min_isr: BTreeMap<String, i32>,
    pub unclean_election_topics: BTreeSet<String>,
    /// Topics with throttled replicas: the leaders' and the followers' list, as set.
    pub throttled_replica_lists: BTreeMap<String, (String, String)>,
    pub broker_throttles: BTreeMap<i32, Throttle>,
}

/// A broker's replication throttles, in bytes per second.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Throttle {
    pub leader: Option<u64>,
    pub follower: Option<u64>,
}

type OffsetAnswers = BTreeMap<TopicPartition, OffsetResult>;

/// Samples all topics, or those of `topics`. `clock` dates the answers. The failure of a single broker is part of the
/// sample.
pub(crate) async fn sample_cluster(
    client: &Arc<Client>,
    topics: Option<&[String]>,
    configs: &ReplicationConfigs,
    clock: fn() -> Timestamp,
) -> Result<ClusterSample, ClientError> {
    let fetch_metadata = async {
        let mut metadata = client.metadata(topics).await?;
        add_eligible_leaders(client, &mut metadata, topics).await?;
        Ok((metadata, LogDirCoverage::AllBrokers))
    };
    measure_replicas(client, fetch_metadata, configs, clock).await
}

/// Whose log dirs a sample lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LogDirCoverage {
    AllBrokers,
    /// This broker lists all its replicas, and the others only those of the sampled partitions.
    FocusedOn(i32),
}

/// Measures the replicas of the partitions that `fetch_metadata` returns.
///
/// Leaders are asked for their log end offsets before and after the followers, which bounds each lag from both sides.
#[tracing::instrument(level = "debug", target = "cluster", name = "sample_cluster", skip_all)]
pub(super) async fn measure_replicas(
    client: &Arc<Client>,
    fetch_metadata: impl Future<Output = Result<(ClusterMetadata, LogDirCoverage), ClientError>>,
    configs: &ReplicationConfigs,
    clock: fn() -> Timestamp,
) -> Result<ClusterSample, ClientError> {
    let started = Instant::now();
    let requests_before = client.request_count();
    let at = clock();
    let (metadata, coverage) = fetch_metadata.await?;
    let led = partitions_by_broker(&metadata, |state, broker| state.leader == Some(broker));
    let followed = partitions_by_broker(&metadata, |state, broker| state.leader != Some(broker));
    let hosted = partitions_by_broker(&metadata, |_, _| true);
    let brokers = metadata.brokers.iter().map(|broker| (broker.id, BrokerSample::default())).collect();
    let sample = ClusterSample { metadata, brokers, configs: configs.clone(), ..ClusterSample::new(at) };
    let mut sampling = Sampling { client, clock, sample };
    sampling.record(&led, OffsetSpec::LogEnd, |replica, end, at| replica.log_end = Some((end, at))).await;
    sampling.record(&followed, OffsetSpec::LogEnd, |replica, end, at| replica.log_end = Some((end, at))).await;
    sampling
        .record(&led, OffsetSpec::LogEnd, |replica, end, at| replica.log_end_after_followers = Some((end, at)))
        .await;
    sampling.record(&hosted, OffsetSpec::LocalLogStart, |replica, start, _| replica.log_start = Some(start)).await;
    for (_, _, answers) in sampling.request_offsets(&led, OffsetSpec::HighWatermark).await {
        let offsets = answers.into_iter().filter_map(|(key, answer)| Some((key, answer.ok()??)));
        sampling.sample.high_watermarks.extend(offsets);
    }
    sampling.record_log_dirs(hosted, coverage).await;
    let took_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
    Ok(ClusterSample { took_ms, request_count: client.request_count() - requests_before, ..sampling.sample })
}

/// Adds the eligible leader replicas (ELR) to `metadata`, where the brokers know them.
pub(super) async fn add_eligible_leaders(
    client: &Client,
    metadata: &mut ClusterMetadata,
    topics: Option<&[String]>,
) -> Result<(), ClientError> {
    let eligible = match client.elr_lists(topics).await {
        Ok(eligible) => eligible,
        Err(ClientError::Unsupported { .. } | ClientError::Refused { .. }) => return Ok(()),
        Err(error) if error.is_retriable() => return Ok(()),
        Err(error) => return Err(error),
    };
    for (partition, (list, _)) in eligible {
        if let Some(state) = metadata.partitions.get_mut(&partition) {
            state.elr = Some(list);
        }
    }
    Ok(())
}

/// Returns for each listed broker the partitions whose replica on it `includes_replica` accepts.
fn partitions_by_broker(
    metadata: &ClusterMetadata,
    includes_replica: fn(&PartitionMetadata, i32) -> bool,
) -> BTreeMap<i32, Vec<TopicPartition>> {
    let mut brokers: BTreeMap<i32, Vec<_>> = metadata.brokers.iter().map(|broker| (broker.id, Vec::new())).collect();
    for (partition, state) in &metadata.partitions {
        for broker in state.replicas.iter().filter(|broker| includes_replica(state, **broker)) {
            if let Some(list) = brokers.get_mut(broker) {
                list.push(partition.clone());
            }
        }
    }
    brokers
}

struct Sampling<'a> {
    client: &'a Arc<Client>,
    clock: fn() -> Timestamp,
    sample: ClusterSample,
}

impl Sampling<'_> {
    /// Asks each broker that has answered so far for an offset of its partitions, all at once.
    async fn request_offsets(
        &mut self,
        partitions: &BTreeMap<i32, Vec<TopicPartition>>,
        spec: OffsetSpec,
    ) -> Vec<(i32, Timestamp, OffsetAnswers)> {
        let mut requests = JoinSet::new();
        for (broker, list) in partitions {
            if list.is_empty() || self.has_failed(*broker) {
                continue;
            }
            let client = Arc::clone(self.client);
            let broker = *broker;
            let list = list.clone();
            requests.spawn(async move { (broker, client.offsets(broker, spec, &list).await) });
        }
        let mut answers = Vec::new();
        while let Some(Ok((broker, answer))) = requests.join_next().await {
            match answer {
                Ok(answer) => answers.push((broker, (self.clock)(), answer)),
                Err(error) => self.mark_failed(broker, &error),
            }
        }
        answers
    }

    fn has_failed(&self, broker: i32) -> bool {
        self.sample.brokers.get(&broker).is_some_and(|broker| broker.failure.is_some())
    }

    fn mark_failed(&mut self, broker: i32, error: &ClientError) {
        let broker = self.sample.brokers.entry(broker).or_default();
        broker.failure.get_or_insert_with(|| error.in_one_line());
    }

    /// Asks for an offset of each replica, and has `store` keep it with the time of the answer.
    async fn record(
        &mut self,
        partitions: &BTreeMap<i32, Vec<TopicPartition>>,
        spec: OffsetSpec,
        store: fn(&mut ReplicaSample, Offset, Timestamp),
    ) {
        for (broker, at, answers) in self.request_offsets(partitions, spec).await {
            for (partition, answer) in answers {
                let replica = self.sample.replicas.entry((partition, broker)).or_default();
                match answer {
                    Ok(Some(offset)) => store(replica, offset, at),
                    Ok(None) => {}
                    Err(error) => replica.error = Some(error),
                }
            }
        }
    }

    /// Asks the brokers for their log dirs, and stores each replica's size, dir and move to another dir.
    async fn record_log_dirs(&mut self, hosted: BTreeMap<i32, Vec<TopicPartition>>, coverage: LogDirCoverage) {
        let mut requests = JoinSet::new();
        for (broker, partitions) in hosted {
            let only_partitions =
                matches!(coverage, LogDirCoverage::FocusedOn(focus) if focus != broker).then_some(partitions);
            if !self.has_failed(broker) && only_partitions.as_ref().is_none_or(|partitions| !partitions.is_empty()) {
                let client = Arc::clone(self.client);
                requests.spawn(async move {
                    (broker, client.log_dirs_with_replicas(broker, only_partitions.as_deref()).await)
                });
            }
        }
        while let Some(Ok((broker, answer))) = requests.join_next().await {
            let dirs = match answer {
                Ok(dirs) => dirs,
                // ACLs may allow the topics and deny the cluster. The sizes are then unknown.
                Err(ClientError::Refused { .. } | ClientError::Unsupported { .. }) => continue,
                Err(error) => {
                    self.mark_failed(broker, &error);
                    continue;
                }
            };
            for dir in &dirs {
                for report in &dir.replicas {
                    let key = (report.partition.clone(), broker);
                    let Some(replica) = self.sample.replicas.get_mut(&key) else {
                        continue;
                    };
                    if report.is_future {
                        replica.dir_move = Some((dir.path.clone(), report.offset_lag));
                    } else {
                        replica.bytes = Some(report.bytes);
                        replica.dir = Some(dir.path.clone());
                    }
                }
            }
            self.sample.brokers.entry(broker).or_default().log_dirs = Some(dirs);
        }
    }
}

/// Reads the settings of the topics and brokers of `metadata`. Settings that ACLs hide stay unknown.
pub(crate) async fn read_replication_configs(
    client: &Client,
    metadata: &ClusterMetadata,
) -> Result<ReplicationConfigs, ClientError> {
    let mut configs = ReplicationConfigs::default();
    let topics = topic_names(metadata.partitions.keys());
    if !topics.is_empty() {
        let resources: Vec<_> = topics.into_iter().map(ConfigResource::Topic).collect();
        let keys = [MIN_ISR_KEY, UNCLEAN_ELECTION_KEY, THROTTLED_LEADERS_KEY, THROTTLED_FOLLOWERS_KEY];
        for (resource, found) in client.describe_configs(Recipient::Any, &resources, &keys).await? {
            if let ConfigResource::Topic(topic) = resource {
                add_topic_settings(&mut configs, topic, &found);
            }
        }
    }
    // A throttle applies only to the replicas that a topic lists.
    if !configs.throttled_replica_lists.is_empty() {
        let holders: BTreeSet<_> = metadata.partitions.values().flat_map(|partition| &partition.replicas).collect();
        for broker in metadata.brokers.iter().filter(|broker| holders.contains(&broker.id)) {
            // The sample already reports a broker that does not answer.
            let resource = ConfigResource::Broker(broker.id);
            let Ok(found) = client.resource_configs(resource, &[LEADER_RATE_KEY, FOLLOWER_RATE_KEY]).await else {
                continue;
            };
            let rate = |key| {
                let value: u64 = found.get(key)?.value.as_ref()?.parse().ok()?;
                // Kafka's default, the largest number, means no limit.
                (value < i64::MAX.unsigned_abs()).then_some(value)
            };
            let throttle = Throttle { leader: rate(LEADER_RATE_KEY), follower: rate(FOLLOWER_RATE_KEY) };
            configs.broker_throttles.insert(broker.id, throttle);
        }
    }
    Ok(configs)
}

fn add_topic_settings(configs: &mut ReplicationConfigs, topic: String, settings: &ResourceConfigs) {
    let Ok(settings) = settings else { return };
    let text = |key: &str| settings.get(key).and_then(|entry| entry.value.clone());
    if let Some(min_isr) = text(MIN_ISR_KEY).and_then(|text| text.parse().ok()) {
        configs.min_isr.insert(topic.clone(), min_isr);
    }
    if text(UNCLEAN_ELECTION_KEY).as_deref() == Some("true") {
        configs.unclean_election_topics.insert(topic.clone());
    }
    let [leaders, followers] =
        [THROTTLED_LEADERS_KEY, THROTTLED_FOLLOWERS_KEY].map(|key| text(key).unwrap_or_default());
    if !(leaders.is_empty() && followers.is_empty()) {
        configs.throttled_replica_lists.insert(topic, (leaders, followers));
    }
}

pub(crate) fn throttle_list_has_replica(list: &str, partition: i32, broker: i32) -> bool {
    let entry = format!("{partition}:{broker}");
    list.split(',').map(str::trim).any(|item| item == "*" || item == entry)
}

/// What ACLs keep out of a sample of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct HiddenTopics {
    /// The topics that are on a broker's disk and that the client may not describe, sorted.
    pub topics: Vec<String>,
    /// The number of their partitions that were found.
    pub partitions: u64,
    /// Whether more topics may be hidden: the client is not proved to see all, and a disk may not have been listed.
    pub may_be_more: bool,
    /// Whether all partitions of this host's broker are known to be visible.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_elsewhere: bool,
}

impl HiddenTopics {
    /// Checks whether the verdict on this host's broker may lack partitions.
    pub(crate) fn affects_verdict(&self) -> bool {
        !self.is_empty() && !self.is_elsewhere
    }

    /// Returns whether the sample is complete.
    pub fn is_empty(&self) -> bool {
        self.topics.is_empty() && !self.may_be_more
    }
}

/// The partitions on this host's disks.
pub(crate) struct LocalPartitions {
    pub(crate) broker: i32,
    /// The partitions of each log dir; `None` for a dir that cannot be listed.
    pub(crate) log_dirs: Vec<Option<BTreeSet<TopicPartition>>>,
}

/// Finds the topics that ACLs hide, by comparing a sample of all topics with the partitions that `broker`, or every
/// broker, has on disk. These come from `local` and from the log dir reports, which topic ACLs do not filter.
pub(crate) async fn find_hidden_topics(
    client: &Client,
    sample: &ClusterSample,
    local: Option<LocalPartitions>,
    broker: Option<i32>,
) -> Result<HiddenTopics, ClientError> {
    let mut has_full_listing = false;
    let in_scope = |id: i32| broker.is_none_or(|broker| broker == id);
    let mut on_disk: BTreeSet<&TopicPartition> = BTreeSet::new();
    for (_, answer) in sample.brokers.iter().filter(|(id, _)| in_scope(**id)) {
        // Before version 3 of DescribeLogDirs, a refusal is an empty list.
        if let Some(dirs) = answer.log_dirs.as_ref().filter(|dirs| !dirs.is_empty()) {
            let replicas = dirs.iter().flat_map(|dir| &dir.replicas);
            on_disk.extend(replicas.map(|replica| &replica.partition));
            // An offline dir reports no replicas.
            has_full_listing |= dirs.iter().all(|dir| dir.error.is_none());
        }
    }
    if let Some(local) = local.as_ref().filter(|local| in_scope(local.broker)) {
        let mut partitions = local.log_dirs.iter().flatten().flatten().peekable();
        // A new, empty disk does not show which replicas the broker is assigned.
        has_full_listing |= partitions.peek().is_some() && local.log_dirs.iter().all(Option::is_some);
        on_disk.extend(partitions);
    }
    on_disk.retain(|partition| !sample.metadata.partitions.contains_key(partition));
    let names = topic_names(on_disk.iter().copied());
    // A topic that was deleted while its files stayed is unknown to the brokers, not denied.
    let denied = client.denied_topics(&names).await?;
    // The cluster does not list a broker that is down, and a partition without a leader may be on no other disk.
    let has_unlisted_disk = broker.is_none() || !has_full_listing;
    let may_be_more = has_unlisted_disk && !client.sees_all_topics().await?;
    on_disk.retain(|partition| denied.contains(&partition.topic));
    Ok(HiddenTopics {
        topics: denied.into_iter().collect(),
        partitions: on_disk.len() as u64,
        may_be_more,
        is_elsewhere: false,
    })
}

/// A log dir as its broker reports it. With `--bootstrap`, krescue prints those of all brokers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BrokerVolume {
    /// The id of the broker that has the log dir.
    pub broker: i32,
    /// The path on the broker's host.
    pub dir: String,
    /// Whether the broker serves from it.
    pub state: BrokerDirState,
    /// The size of its volume. It is `None` before Kafka 3.3, and for an offline log dir.
    pub total: Option<u64>,
    /// The part of it that the broker can use.
    pub free: Option<u64>,
    /// The used share in percent, rounded down.
    pub used_percent: Option<u64>,
    /// The size of the segments, without indexes and files that await deletion.
    pub kafka: Option<u64>,
    /// The number of replicas in the log dir.
    pub replicas: u64,
    /// The number of replicas that are being moved here.
    pub moving_here: u64,
}

impl BrokerVolume {
    /// Returns the log dirs that the brokers reported: the offline ones first, then from the fullest down.
    pub(crate) fn worst_first<'a>(reports: impl Iterator<Item = (i32, &'a [LogDirReport])>) -> Vec<Self> {
        let mut all: Vec<Self> =
            reports.flat_map(|(broker, dirs)| dirs.iter().map(move |dir| Self::from_report(broker, dir))).collect();
        all.order_by_key(|volume| std::cmp::Reverse((volume.state, volume.used_percent)));
        all
    }

    /// Returns whether the log dir is offline, or used to `full_percent` or more.
    pub(crate) fn needs_attention(&self, full_percent: u8) -> bool {
        self.state == BrokerDirState::Offline || self.used_percent >= Some(u64::from(full_percent))
    }

    fn from_report(broker: i32, dir: &LogDirReport) -> Self {
        let total_and_free = dir.total_bytes.zip(dir.usable_bytes).filter(|(total, _)| *total > 0);
        let current = || dir.replicas.iter().filter(|replica| !replica.is_future);
        Self {
            broker,
            dir: dir.path.display().to_string(),
            state: if dir.error.is_some() { BrokerDirState::Offline } else { BrokerDirState::Online },
            total: dir.total_bytes,
            free: dir.usable_bytes,
            used_percent: total_and_free.map(|(total, free)| {
                let used = u128::from(total.saturating_sub(free)) * 100 / u128::from(total);
                u64::try_from(used).unwrap_or(100)
            }),
            kafka: dir.error.is_none().then(|| current().map(|replica| replica.bytes).sum()),
            replicas: current().count() as u64,
            moving_here: dir.replicas.len() as u64 - current().count() as u64,
        }
    }
}

/// Whether a broker serves from a log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum BrokerDirState {
    /// The broker serves from the dir.
    Online,
    /// The broker took the dir offline after an I/O error.
    Offline,
}
