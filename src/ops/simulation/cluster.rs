//! Holds the state of the cluster that `krescue demo` simulates: its metadata and the replicas of all brokers.
//!
//! A demo ships with a *recording* of real brokers' answers. The simulated peers begin with the leaders and log ends of
//! that recording. A *flood* is the records with which a producer has filled the volume before the demo begins.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::broker::{RECORDS_PER_TICK, replace_file};
use super::replica::{SimulatedReplica, batches, for_each_record};
use super::{Outcome, TICK};
use crate::client::{Client, EpochRequest, OffsetSpec};
use crate::disk::RealStorage;
use crate::engine::{LogDirUse, RetentionSpec, read_retention};
use crate::format::file_name::{HIGH_WATERMARK_CHECKPOINT, METADATA_TOPIC};
use crate::format::meta_properties::MetaProperties;
use crate::format::metadata_record::{MetadataRecord, PartitionRecord, PartitionTransition, encode};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::record::NewRecord;
use crate::host::Host;
use crate::metadata::MetadataImage;
use crate::ops::clock;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::retention::effective::EffectiveConfig;
use crate::plan::retention::{HighWatermark, LogFacts, RetentionLimits, plan_retention};
use crate::settings::BrokerListener;
use crate::terms::{LeaderEpoch, Offset, Timestamp, TopicPartition};

const FLOOD_MS: i64 = 600_000;
/// One batch of the flood stands for the writes of this many ticks.
const TICKS_PER_BATCH: u32 = 20;
const FLOOD_SEGMENT_BYTES: u64 = 1 << 20;

pub(super) type Replicas = BTreeMap<TopicPartition, SimulatedReplica>;

pub(super) struct Cluster {
    pub(super) host: Host,
    /// The id of this host's broker.
    pub(super) id: i32,
    pub(super) image: MetadataImage,
    /// The records of `image` that the metadata log on this host lacks.
    pub(super) unwritten: Vec<Vec<u8>>,
    /// The replicas of this host's broker, while it serves them.
    pub(super) local: Replicas,
    /// The replicas of the other brokers. They are always in sync, so they share one copy in `peer_dir`.
    pub(super) peer_replicas: Replicas,
    pub(super) peer_dir: PathBuf,
    /// The offsets that krescue has committed for consumer groups.
    pub(super) commits: BTreeMap<(String, TopicPartition), Offset>,
    /// When retention runs next. It is `None` until the first start or config change, so that a demo opens with
    /// segments to delete.
    next_check: Option<Timestamp>,
}

impl Cluster {
    pub(super) fn of(host: &Host, folder: &Path) -> Outcome<Self> {
        Ok(Self {
            host: host.clone(),
            id: host.node_id().ok_or("the node id is unknown")?,
            image: host.topics().image.as_deref().ok_or("the metadata log is missing")?.clone(),
            unwritten: Vec::new(),
            local: Replicas::new(),
            peer_replicas: Replicas::new(),
            peer_dir: folder.join("other-brokers"),
            commits: BTreeMap::new(),
            next_check: None,
        })
    }

    pub(super) fn read_local(&self) -> Outcome<Replicas> {
        read_replicas(self.host.log_dirs.clone())
    }

    pub(super) fn addresses(&self) -> BTreeMap<String, i32> {
        let own = BrokerListener::for_clients(&self.host.candidate.broker)
            .into_iter()
            .flat_map(|listener| listener.addresses);
        let registered = self.image.brokers().flat_map(|(id, broker)| {
            broker.endpoints.iter().map(move |endpoint| (format!("{}:{}", endpoint.host, endpoint.port), id))
        });
        own.map(|address| (address, self.id)).chain(registered).collect()
    }

    pub(super) fn is_up(&self, broker: i32) -> bool {
        self.image.broker(broker).is_some_and(|broker| !broker.fenced)
    }

    pub(super) fn replica(&self, broker: i32, partition: &TopicPartition) -> Option<&SimulatedReplica> {
        self.image.partition(partition).filter(|state| state.replicas.contains(&broker))?;
        if broker != self.id
            && let Some(copy) = self.peer_replicas.get(partition)
        {
            return Some(copy);
        }
        self.local.get(partition)
    }

    pub(super) fn config(&self) -> EffectiveConfig {
        let mut topics = self.host.topics().clone();
        topics.image = Some(Arc::new(self.image.clone()));
        EffectiveConfig::new(&self.host, &topics)
    }

    pub(super) fn commit_metadata(&mut self, value: Vec<u8>) {
        if MetadataRecord::decode(&value).is_ok_and(|record| self.image.apply(record)) {
            self.unwritten.push(value);
        }
    }

    pub(super) fn set_fenced(&mut self, broker: i32, is_fenced: bool) {
        if let Some(registration) = self.image.broker(broker).filter(|registration| registration.fenced != is_fenced) {
            self.commit_metadata(encode::fencing(broker, registration.broker_epoch, is_fenced));
        }
    }

    /// Commits the partition's state again, as `change` leaves it.
    pub(super) fn change_partition(&mut self, partition: &TopicPartition, change: impl FnOnce(&mut PartitionRecord)) {
        let Some((topic, state)) = self.image.topic(&partition.topic).zip(self.image.partition(partition)) else {
            return;
        };
        let mut record = PartitionRecord {
            topic_id: topic.topic_id,
            partition: partition.partition,
            replicas: state.replicas.clone(),
            isr: state.isr.clone(),
            leader: state.leader.unwrap_or(-1),
            leader_epoch: state.leader_epoch,
            partition_epoch: state.partition_epoch + 1,
            directories: state.directories.clone(),
            elr: state.elr.clone(),
            last_known_elr: state.last_known_elr.clone(),
        };
        change(&mut record);
        self.commit_metadata(encode::partition(&record, &PartitionTransition::default()));
    }

    /// Puts this host's replica in the ISR, and notes its log dir. It leads only if no other broker does.
    pub(super) fn join_isr(&mut self, partition: &TopicPartition) {
        let id = self.id;
        let leads = !self.peer_replicas.contains_key(partition);
        let meta = self
            .local
            .get(partition)
            .and_then(|replica| std::fs::read(replica.dir.with_file_name("meta.properties")).ok());
        let directory = meta.and_then(|bytes| MetaProperties::parse(&bytes).ok()?.directory_id);
        self.change_partition(partition, |record| {
            record.isr.clone_from(&record.replicas);
            record.elr.clear();
            record.last_known_elr.clear();
            if leads {
                record.leader = id;
            }
            let own = record.replicas.iter().zip(&mut record.directories).find(|(replica, _)| **replica == id);
            if let Some(((_, assigned), directory)) = own.zip(directory) {
                *assigned = directory;
            }
        });
    }

    /// Fences this host's broker and removes it from the ISRs. A partition that it led becomes leaderless, and keeps
    /// the broker as its only candidate: in the ELR, or in the ISR if the cluster has no ELR.
    pub(super) fn fence(&mut self) {
        let id = self.id;
        let has_elr = self.image.feature_level("eligible.leader.replicas.version").is_some();
        for partition in std::mem::take(&mut self.local).keys() {
            self.change_partition(partition, |record| {
                let leads = record.leader == id;
                record.isr.retain(|member| *member != id && !leads);
                if leads {
                    record.leader = -1;
                    let candidates = if has_elr { &mut record.elr } else { &mut record.isr };
                    candidates.push(id);
                }
            });
        }
        self.set_fenced(id, true);
    }

    pub(super) fn schedule_retention(&mut self) {
        self.next_check = Some(Timestamp(clock::now().0 + self.config().broker_rules().check_interval_ms));
    }

    /// Deletes the expired segments of all running brokers, if a check is due.
    pub(super) fn check_retention(&mut self) -> Outcome {
        let now = clock::now();
        if self.next_check.is_none_or(|due| now < due) {
            return Ok(());
        }
        self.schedule_retention();
        let config = self.config();
        let places =
            [(&mut self.peer_replicas, vec![self.peer_dir.clone()]), (&mut self.local, self.host.log_dirs.clone())];
        for (replicas, dirs) in places.into_iter().filter(|(replicas, _)| !replicas.is_empty()) {
            for mut facts in read_facts(dirs)? {
                let Some(replica) = replicas.get_mut(&facts.topic_partition) else { continue };
                facts.log_start_offset = replica.start;
                facts.high_watermark = HighWatermark::Reported(replica.end);
                let topic = &facts.topic_partition.topic;
                let limits = RetentionLimits::of(topic, &config.for_topic(topic).0, config.broker_rules());
                let pass = plan_retention(&facts, &limits, now);
                if pass.deleted_count() > 0 {
                    replica.delete_before(pass.log_start_offset, now)?;
                }
            }
        }
        Ok(())
    }
}

fn read_facts(log_dirs: Vec<PathBuf>) -> Outcome<Vec<LogFacts>> {
    let spec = RetentionSpec {
        log_dirs,
        selection: None,
        beside: LogDirUse::NoBroker,
        is_sole_in_sync: Arc::new(|_| true),
        is_compacted: Arc::new(|_| false),
        threads: None,
    };
    // The closure says that the result is still wanted, so the read is never cancelled.
    Ok(read_retention(&RealStorage, &spec, &|| true)?.logs)
}

fn read_replicas(log_dirs: Vec<PathBuf>) -> Outcome<Replicas> {
    let logs = read_facts(log_dirs)?.into_iter();
    let replicas = logs.filter(|log| log.topic_partition.topic != METADATA_TOPIC).map(|log| {
        let dir = log.log_dir.join(&log.dir_name);
        let start = log.log_start_offset;
        (log.topic_partition, SimulatedReplica { dir, start, end: log.log_end_offset.unwrap_or(start) })
    });
    Ok(replicas.collect())
}

/// Gives the other brokers their logs. It takes the leaders and the log ends from the recording, and the records from
/// this host's replicas.
pub(super) fn create_peers_from_recording(cluster: &mut Cluster, is_flooded: bool) -> Outcome {
    let live = BlockingClient::of_host(&cluster.host)?;
    live.block_on(copy_recording(cluster, &live.client, is_flooded))
}

/// Sets each partition's state from the recording, and builds the leader's log. That log gets the valid batches that it
/// shares with this host's replica, and then generated records up to the recorded log end.
async fn copy_recording(cluster: &mut Cluster, client: &Client, is_flooded: bool) -> Outcome {
    // `None` asks for all topics.
    let metadata = client.metadata(None).await?;
    let local = cluster.read_local()?;
    let mut eligible = client.elr_lists(None).await?;
    for broker in &metadata.brokers {
        cluster.set_fenced(broker.id, false);
    }
    for (partition, recorded) in &metadata.partitions {
        let epoch = recorded.leader_epoch.ok_or("a leader epoch was not recorded")?;
        let (elr, last_known_elr) = eligible.remove(partition).unwrap_or_default();
        cluster.change_partition(partition, |record| {
            record.leader = recorded.leader.unwrap_or(-1);
            record.leader_epoch = epoch;
            record.isr = recorded.isr.clone().into();
            record.elr = elr.into();
            record.last_known_elr = last_known_elr.into();
        });
        let Some((leader, source)) = recorded.leader.zip(local.get(partition)) else { continue };
        let own_epoch = source.epochs().last().map_or(epoch, |last| last.epoch);
        let ends = client.offsets(leader, OffsetSpec::LogEnd, std::slice::from_ref(partition)).await?;
        let mut end = ends.into_values().flatten().flatten().next().ok_or("a log end was not recorded")?;
        let question = EpochRequest { partition: partition.clone(), epoch: own_epoch };
        let epoch_ends = client.epoch_ends(leader, &[question]).await.unwrap_or_default();
        let mut common_end = epoch_ends.into_values().find_map(|answer| answer.ok()?.end_offset).unwrap_or(end);
        // The flood came after the recording. This broker stayed in sync until its volume was full.
        if is_flooded {
            common_end = source.end;
            end = source.end;
        }

        let mut copy = source.empty_copy(cluster.peer_dir.join(partition.to_string()))?;
        copy.copy_valid(source, common_end)?;
        let producer = Producer::repeating_last_of(&copy);
        producer.write(&mut copy, common_end, own_epoch, cluster.image.timestamp)?;
        copy.begin_epoch(epoch)?;
        producer.write(&mut copy, end, epoch, cluster.image.timestamp)?;
        cluster.peer_replicas.insert(partition.clone(), copy);
    }
    Ok(())
}

/// A producer that repeats one record.
#[derive(Default)]
pub(super) struct Producer {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
}

impl Producer {
    /// Takes the newest record of `replica`. Repeating it leaves the state of a compacted topic as it is.
    pub(super) fn repeating_last_of(replica: &SimulatedReplica) -> Self {
        let newest = replica.segments().into_iter().rev().find_map(|base| {
            let bytes = replica.read_segment(base);
            let mut last = None;
            let batch = batches(&bytes).filter(|batch| !batch.header().attributes.is_control()).last()?;
            for_each_record(&batch, |record| {
                last = Some(Self { key: record.key.map(Vec::from), value: record.value.map(Vec::from) });
            });
            last
        });
        newest.unwrap_or_default()
    }

    pub(super) fn record_bytes(&self) -> u64 {
        self.key.iter().chain(&self.value).map(|bytes| bytes.len() as u64).sum()
    }

    /// Writes one batch, after which the log ends at `end`.
    pub(super) fn write(
        &self,
        replica: &mut SimulatedReplica,
        end: Offset,
        epoch: LeaderEpoch,
        at: Timestamp,
    ) -> io::Result<()> {
        if end <= replica.end {
            return Ok(());
        }
        let record = |_| NewRecord { key: self.key.as_deref(), value: self.value.as_deref(), ..NewRecord::default() };
        let records = (replica.end.0..end.0).map(record);
        replica.append(records, epoch, at)?;
        replica.write_indexes()
    }
}

/// Appends to `topic` at the rate of the simulated producer, and returns the time at which that has ended.
pub(crate) fn write_flood(log_dirs: &[PathBuf], topic: &str, began: Timestamp) -> Outcome<Timestamp> {
    let ended = Timestamp(began.0 + FLOOD_MS);
    for (partition, mut replica) in read_replicas(log_dirs.to_vec())? {
        if partition.topic != topic {
            continue;
        }
        flood_replica(&mut replica, began, ended)?;
        let path = replica.dir.with_file_name(HIGH_WATERMARK_CHECKPOINT);
        let mut entries = OffsetCheckpoint::parse(&std::fs::read(&path)?)?.entries().to_vec();
        entries.retain(|(other, _)| *other != partition);
        entries.push((partition, replica.end));
        replace_file(&path, &OffsetCheckpoint::new(entries).encode(), ended)?;
    }
    Ok(ended)
}

fn flood_replica(replica: &mut SimulatedReplica, began: Timestamp, ended: Timestamp) -> Outcome {
    let active = replica.read_segment(*replica.segments().last().ok_or("a partition has no segment")?);
    let last = *batches(&active).last().ok_or("an active segment is empty")?.header();
    replica.end = last.next_offset();
    let producer = Producer::repeating_last_of(replica);
    let interval_ms = usize::try_from((TICK * TICKS_PER_BATCH).as_millis())?;
    for at in (began.0..=ended.0).step_by(interval_ms).map(Timestamp) {
        replica.roll_if_over(FLOOD_SEGMENT_BYTES, at)?;
        let end = replica.end.plus((RECORDS_PER_TICK * TICKS_PER_BATCH).into());
        producer.write(replica, end, last.partition_leader_epoch, at)?;
    }
    Ok(())
}
