//! The state of the simulated cluster: its metadata and its replicas.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::Outcome;
use super::replica::Replica;
use crate::cluster::MetadataImage;
use crate::disk::RealStorage;
use crate::engine::{BrokerActivity, RetentionSpec, read_retention};
use crate::format::file_name::METADATA_TOPIC;
use crate::format::meta_properties::MetaProperties;
use crate::format::metadata_record::{MetadataRecord, PartitionRecord, Transition, encode};
use crate::host::Host;
use crate::ops::clock;
use crate::ops::retention::effective::EffectiveConfig;
use crate::plan::retention::{HighWatermark, LogFacts, RetentionLimits, plan_retention};
use crate::settings::BrokerListener;
use crate::terms::{Offset, Timestamp, TopicPartition};

pub(super) type Replicas = BTreeMap<TopicPartition, Replica>;

pub(super) struct Cluster {
    pub(super) host: Host,
    /// The id of this host's broker.
    pub(super) id: i32,
    pub(super) image: MetadataImage,
    /// The records of `image` that the metadata log on this host lacks.
    pub(super) unwritten: Vec<Vec<u8>>,
    /// The replicas of this host's broker, while it serves them.
    pub(super) local: Replicas,
    /// The replicas of the other brokers. They are always in sync, so they share one copy in `copies_dir`.
    pub(super) copies: Replicas,
    pub(super) copies_dir: PathBuf,
    /// The offsets that krescue has committed for consumer groups.
    pub(super) commits: BTreeMap<(String, TopicPartition), Offset>,
    /// Retention waits for the first start or change, so that a demo opens with segments to delete.
    next_check: Option<Timestamp>,
}

fn read_facts(log_dirs: Vec<PathBuf>) -> Outcome<Vec<LogFacts>> {
    let spec = RetentionSpec {
        log_dirs,
        selection: None,
        beside: BrokerActivity::Nobody,
        is_sole_in_sync: Arc::new(|_| true),
        is_compacted: Arc::new(|_| false),
        threads: None,
    };
    Ok(read_retention(&RealStorage, &spec, &|| true)?.logs)
}

pub(super) fn read_replicas(log_dirs: Vec<PathBuf>) -> Outcome<Replicas> {
    let logs = read_facts(log_dirs)?.into_iter();
    let replicas = logs.filter(|log| log.topic_partition.topic != METADATA_TOPIC).map(|log| {
        let dir = log.log_dir.join(&log.dir_name);
        let start = log.log_start_offset;
        (log.topic_partition, Replica { dir, start, end: log.log_end_offset.unwrap_or(start) })
    });
    Ok(replicas.collect())
}

impl Cluster {
    /// Returns the cluster that the metadata on `host` describes.
    pub(super) fn of(host: &Host, folder: &Path) -> Outcome<Self> {
        Ok(Self {
            host: host.clone(),
            id: host.node_id().ok_or("the node id is unknown")?,
            image: host.topics().image.as_deref().ok_or("the metadata log is missing")?.clone(),
            unwritten: Vec::new(),
            local: Replicas::new(),
            copies: Replicas::new(),
            copies_dir: folder.join("other-brokers"),
            commits: BTreeMap::new(),
            next_check: None,
        })
    }

    /// Reads the replicas in this host's log dirs.
    pub(super) fn read_local(&self) -> Outcome<Replicas> {
        read_replicas(self.host.log_dirs.clone())
    }

    /// Returns the broker id for each address.
    pub(super) fn addresses(&self) -> BTreeMap<String, i32> {
        let own =
            BrokerListener::all_of(&self.host.candidate.broker).into_iter().flat_map(|listener| listener.addresses);
        let registered = self.image.brokers().flat_map(|(id, broker)| {
            broker.endpoints.iter().map(move |endpoint| (format!("{}:{}", endpoint.host, endpoint.port), id))
        });
        own.map(|address| (address, self.id)).chain(registered).collect()
    }

    pub(super) fn is_up(&self, broker: i32) -> bool {
        self.image.broker(broker).is_some_and(|broker| !broker.fenced)
    }

    pub(super) fn replica(&self, broker: i32, partition: &TopicPartition) -> Option<&Replica> {
        self.image.partition(partition).filter(|state| state.replicas.contains(&broker))?;
        if broker != self.id
            && let Some(copy) = self.copies.get(partition)
        {
            return Some(copy);
        }
        self.local.get(partition)
    }

    pub(super) fn config(&self) -> EffectiveConfig {
        let mut topics = self.host.topics().clone();
        topics.image = Some(Arc::new(self.image.clone()));
        EffectiveConfig::new(&self.host.candidate, &topics, Some(self.id), self.host.version.version)
    }

    /// Applies an encoded metadata record.
    pub(super) fn commit(&mut self, value: Vec<u8>) {
        if MetadataRecord::decode(&value).is_ok_and(|record| self.image.apply(record)) {
            self.unwritten.push(value);
        }
    }

    pub(super) fn set_fenced(&mut self, broker: i32, is_fenced: bool) {
        if let Some(known) = self.image.broker(broker).filter(|known| known.fenced != is_fenced) {
            self.commit(encode::fencing(broker, known.broker_epoch, is_fenced));
        }
    }

    pub(super) fn change(&mut self, partition: &TopicPartition, change: impl FnOnce(&mut PartitionRecord)) {
        let Some((topic, known)) = self.image.topic(&partition.topic).zip(self.image.partition(partition)) else {
            return;
        };
        let mut record = PartitionRecord {
            topic_id: topic.topic_id,
            partition: partition.partition,
            replicas: known.replicas.clone(),
            isr: known.isr.clone(),
            leader: known.leader.unwrap_or(-1),
            leader_epoch: known.leader_epoch,
            partition_epoch: known.partition_epoch + 1,
            directories: known.directories.clone(),
            elr: known.elr.clone(),
            last_known_elr: known.last_known_elr.clone(),
        };
        change(&mut record);
        self.commit(encode::partition(&record, &Transition::default()));
    }

    /// Puts this host's replica in the ISR, and notes its log dir. It leads only a partition that no other broker leads.
    pub(super) fn join(&mut self, partition: &TopicPartition) {
        let id = self.id;
        let leads = !self.copies.contains_key(partition);
        let meta = self
            .local
            .get(partition)
            .and_then(|replica| std::fs::read(replica.dir.with_file_name("meta.properties")).ok());
        let directory = meta.and_then(|bytes| MetaProperties::parse(&bytes).ok()?.directory_id);
        self.change(partition, |record| {
            record.isr.clone_from(&record.replicas);
            record.elr.clear();
            record.last_known_elr.clear();
            if leads {
                record.leader = id;
            }
            let own = record.replicas.iter().zip(&mut record.directories).find(|(replica, _)| **replica == id);
            if let Some(((_, known), directory)) = own.zip(directory) {
                *known = directory;
            }
        });
    }

    /// Takes this host's broker out of the cluster.
    pub(super) fn fence(&mut self) {
        let id = self.id;
        let has_elr = self.image.feature("eligible.leader.replicas.version").is_some();
        for partition in std::mem::take(&mut self.local).keys() {
            self.change(partition, |record| {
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
        let places = [(&mut self.copies, vec![self.copies_dir.clone()]), (&mut self.local, self.host.log_dirs.clone())];
        for (replicas, dirs) in places.into_iter().filter(|place| !place.0.is_empty()) {
            for mut facts in read_facts(dirs)? {
                let Some(replica) = replicas.get_mut(&facts.topic_partition) else { continue };
                (facts.log_start_offset, facts.high_watermark) = (replica.start, HighWatermark::Told(replica.end));
                let topic = &facts.topic_partition.topic;
                let limits = RetentionLimits::of(topic, &config.of(topic).0, config.broker_rules());
                let judged = plan_retention(&facts, &limits, now);
                if judged.deleted() > 0 {
                    replica.delete_before(judged.log_start_offset, now)?;
                }
            }
        }
        Ok(())
    }
}
