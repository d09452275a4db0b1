//! Uses this host's cluster metadata to confirm that a `-stray`, `-future` or `-delete` dir is obsolete.
//!
//! A cleanup deletes such a dir only with a `StaleProof::Proved`, because it can hold the last copy of some records.
//! The *current replica* is the partition's dir without a suffix.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use crate::disk::{LogDirListing, ReadOptions, RealStorage, WindowBuffer};
use crate::engine::{damaged_partitions, find_obsolete_strays, read_offset_range, read_topic_id, read_valid_records};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::host::identity::read_meta;
use crate::metadata::MetadataImage;
use crate::plan::cleanup::StaleProof;
use crate::plan::preflight::LogDirFacts;
use crate::terms::{TopicPartition, Uuid};

const NO_CURRENT_REPLICA: &str = "no other log dir has a current replica, so it may be the only copy";

/// The facts that confirm whether a dir is obsolete.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct StaleDirCheck {
    image: Option<Arc<MetadataImage>>,
    broker: Option<i32>,
    log_dirs: Vec<PathBuf>,
    /// The `-future` and `-delete` dirs of each partition.
    suffixed_dirs: BTreeMap<TopicPartition, Vec<PathBuf>>,
    /// The partitions whose current replica has a gap or known damage.
    damaged: BTreeSet<TopicPartition>,
    /// Whether every log dir could be listed.
    has_all_dirs: bool,
    dir_ids: BTreeMap<PathBuf, Uuid>,
    /// Whether the metadata lists any partition of these log dirs. If not, it may belong to another cluster.
    has_local_topic: bool,
    /// ZooKeeper keeps no record of a deletion.
    is_zookeeper: bool,
    metadata_log: Option<PathBuf>,
    /// Read only for a stray that the metadata does not know.
    deleted_topics: OnceLock<BTreeSet<Uuid>>,
}

impl StaleDirCheck {
    pub(crate) fn of(host: &Host) -> Self {
        let image = host.topics().image.clone();
        let configured_id = host.candidate.broker.node_id.as_ref().map(|id| id.value);
        let is_in_metadata =
            |partition: &TopicPartition| image.as_ref().is_some_and(|image| image.partition(partition).is_some());
        let mut has_local_topic = false;
        let mut has_all_dirs = host.log_dir_errors.is_empty();
        let mut suffixed_dirs = BTreeMap::<_, Vec<_>>::new();
        for log_dir in &host.log_dirs {
            let Ok(listing) = LogDirListing::read(host.disk(), log_dir) else {
                has_all_dirs = false;
                continue;
            };
            for sub_dir in listing.sub_dirs() {
                match sub_dir.parsed {
                    DirName::Normal(partition) => has_local_topic = has_local_topic || is_in_metadata(&partition),
                    DirName::Future(partition) | DirName::Delete(partition) => {
                        suffixed_dirs.entry(partition).or_default().push(log_dir.join(sub_dir.name));
                    }
                    _ => {}
                }
            }
        }
        let dir_id = |dir: &PathBuf| Some((dir.clone(), read_meta(dir)?.directory_id?));
        // A suffixed dir beside a current replica is from a move. Only its proof needs to know of damage.
        let has_move = suffixed_dirs.keys().any(|partition| current_dir(&host.log_dirs, partition).is_some());
        Self {
            damaged: if has_move { partitions_with_damage(host) } else { BTreeSet::new() },
            broker: configured_id.or(host.identity.node_id),
            dir_ids: host.log_dirs.iter().filter_map(dir_id).collect(),
            log_dirs: host.log_dirs.clone(),
            suffixed_dirs,
            has_all_dirs,
            has_local_topic,
            is_zookeeper: host.topics().is_zookeeper,
            metadata_log: host.topics().log_inspection.as_ref().map(|log| log.path.clone()),
            deleted_topics: OnceLock::new(),
            image,
        }
    }

    /// Checks whether the dir `name` in `log_dir` is obsolete. `topic_id` comes from its `partition.metadata`.
    pub(crate) fn proof(&self, log_dir: &Path, name: &DirName, topic_id: Option<Uuid>) -> StaleProof {
        if let DirName::Delete(partition) = name {
            return self.delete_dir_proof(log_dir, partition, topic_id);
        }
        let (Some(image), Some(broker)) = (&self.image, self.broker) else {
            return missing("this host has no metadata that shows which broker it is assigned to");
        };
        if !self.has_local_topic {
            return missing("this host's metadata lists none of the partitions here and may belong to another cluster");
        }
        match name {
            DirName::Stray(partition) => {
                let Some(id) = topic_id else {
                    return missing("its partition.metadata has no topic id");
                };
                let state = image
                    .topic_name(id)
                    .and_then(|topic| image.partition(&TopicPartition::new(topic, partition.partition)));
                match state {
                    Some(state) if state.replicas.contains(&broker) => {
                        missing("the metadata assigns this replica to this broker")
                    }
                    None if !self.is_zookeeper && !self.is_topic_deleted(id, broker) => {
                        missing("the metadata shows no deletion of its topic, and may have lost it")
                    }
                    _ => StaleProof::Proved,
                }
            }
            DirName::Future(partition) => self.future_dir_proof(image, broker, log_dir, partition, topic_id),
            _ => StaleProof::Proved,
        }
    }

    /// Checks whether the metadata log records the deletion of a topic. The deletion may also have expired from that
    /// log, which `find_obsolete_strays` infers for a stray that is older than the log's first record.
    fn is_topic_deleted(&self, id: Uuid, broker: i32) -> bool {
        let read = || {
            let records = read_valid_records(&RealStorage, self.metadata_log.as_ref()?).ok()?;
            let names = find_obsolete_strays(&RealStorage, &records, &self.log_dirs, broker);
            let dirs = self.log_dirs.iter().flat_map(|dir| names.iter().map(move |name| dir.join(name)));
            let expired = dirs
                .filter_map(|dir| read_topic_id(&RealStorage, &dir))
                .filter(|id| records.image.topic_name(*id).is_none());
            Some(expired.chain(records.deleted_topics.iter().copied()).collect::<BTreeSet<_>>())
        };
        self.deleted_topics.get_or_init(|| read().unwrap_or_default()).contains(&id)
    }

    /// Checks whether a `-delete` dir is obsolete. A finished move also leaves one, which may hold records that the
    /// moved replica has lost since. So the two are compared if the partition may still be assigned to this broker.
    fn delete_dir_proof(&self, log_dir: &Path, partition: &TopicPartition, topic_id: Option<Uuid>) -> StaleProof {
        let may_be_assigned = match (&self.image, self.broker) {
            (Some(image), Some(broker)) => {
                let is_same_topic = image.topic(&partition.topic).is_some_and(|topic| Some(topic.topic_id) == topic_id);
                is_same_topic && image.partition(partition).is_some_and(|state| state.replicas.contains(&broker))
            }
            // Without metadata, the dir is kept only if the current replica could be in a log dir that is unreadable.
            _ => !self.has_all_dirs,
        };
        if may_be_assigned { self.compare_with_current(log_dir, partition, topic_id) } else { StaleProof::Proved }
    }

    /// Checks whether the current replica has all offsets of the copies of its topic in `log_dir`.
    fn compare_with_current(&self, log_dir: &Path, partition: &TopicPartition, topic: Option<Uuid>) -> StaleProof {
        let Some(current) = current_dir(&self.log_dirs, partition) else {
            return missing(NO_CURRENT_REPLICA);
        };
        if self.damaged.contains(partition) {
            return missing("the current replica has missing or damaged records, which it may hold");
        }
        let options = ReadOptions::unlimited(false);
        let offsets = |dir: &Path| read_offset_range(&RealStorage, dir, options, &mut WindowBuffer::default());
        let suffixed_dirs = self.suffixed_dirs.get(partition).into_iter().flatten();
        for copy in
            suffixed_dirs.filter(|dir| dir.parent() == Some(log_dir) && read_topic_id(&RealStorage, dir) == topic)
        {
            match (offsets(copy), offsets(&current)) {
                (Ok(old), Ok(new)) if old.is_empty() || new.start <= old.start && old.end <= new.end => {}
                (Ok(_), Ok(_)) => return missing("it has records that the current replica lacks"),
                _ => return missing("it could not be compared with the current replica"),
            }
        }
        StaleProof::Proved
    }

    /// Checks whether a `-future` dir is obsolete: the metadata assigns the replica to another log dir, and the current
    /// replica has all its records.
    fn future_dir_proof(
        &self,
        image: &MetadataImage,
        broker: i32,
        log_dir: &Path,
        partition: &TopicPartition,
        topic_id: Option<Uuid>,
    ) -> StaleProof {
        if current_dir(&self.log_dirs, partition).is_none() {
            return missing(NO_CURRENT_REPLICA);
        }
        let assigned_dir = image.partition(partition).and_then(|state| {
            let position = state.replicas.iter().position(|id| *id == broker)?;
            state.directories.get(position).copied()
        });
        match (assigned_dir, self.dir_ids.get(log_dir)) {
            (Some(assigned_dir), Some(id)) if assigned_dir == *id => missing(
                "the metadata assigns the replica to this log dir, so Kafka makes it the current \
                 replica at startup",
            ),
            (Some(_), Some(_)) => self.compare_with_current(log_dir, partition, topic_id),
            _ => missing("the metadata does not say which dir the replica is assigned to"),
        }
    }
}

fn missing(why: &str) -> StaleProof {
    StaleProof::Missing(why.to_owned())
}

fn current_dir(log_dirs: &[PathBuf], partition: &TopicPartition) -> Option<PathBuf> {
    log_dirs.iter().map(|dir| dir.join(partition.to_string())).find(|dir| dir.is_dir())
}

fn partitions_with_damage(host: &Host) -> BTreeSet<TopicPartition> {
    let state_dir = host.context().settings.state_dir.as_ref();
    let mut damaged = state_dir.map_or_default(|dir| damaged_partitions(&dir.value));
    for log in host.startup_facts().dirs.iter().flat_map(LogDirFacts::logs) {
        let has_gap = !log.gaps.gaps.is_empty() || !log.emptied_segments().is_empty();
        if has_gap && let DirName::Normal(partition) = &log.parsed_name {
            damaged.insert(partition.clone());
        }
    }
    damaged
}
