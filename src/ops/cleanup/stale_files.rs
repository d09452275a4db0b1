//! Uses this host's cluster metadata to confirm that a `-stray`, `-future` or `-delete` dir is obsolete.
//!
//! A cleanup deletes such a dir only with a `StaleProof::Proved`, because it can hold the last copy of some records.
//! The *current replica* is the partition's dir without a suffix.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use crate::disk::{LogDirListing, ReadOptions, RealStorage, WindowBuffer};
use crate::engine::{damaged_partitions, obsolete_strays, offsets_of_dir, read_valid_records, topic_id};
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
    copies: BTreeMap<TopicPartition, Vec<PathBuf>>,
    /// The partitions whose current replica has a gap or known damage.
    impaired: BTreeSet<TopicPartition>,
    /// Whether every log dir could be listed.
    has_all_dirs: bool,
    /// The directory id of each log dir.
    ids: BTreeMap<PathBuf, Uuid>,
    /// Whether the metadata lists any partition of these log dirs. If not, it may belong to another cluster.
    knows_any: bool,
    /// ZooKeeper keeps no record of a deletion.
    is_zookeeper: bool,
    metadata_log: Option<PathBuf>,
    /// Read only for a stray that the metadata does not know.
    deleted_topics: OnceLock<BTreeSet<Uuid>>,
}

impl StaleDirCheck {
    pub(crate) fn of(host: &Host) -> Self {
        let image = host.topics().image.clone();
        let configured = host.candidate.broker.node_id.as_ref().map(|id| id.value);
        let knows =
            |partition: &TopicPartition| image.as_ref().is_some_and(|image| image.partition(partition).is_some());
        let mut knows_any = false;
        let mut has_all_dirs = host.broken.is_empty();
        let mut copies = BTreeMap::<_, Vec<_>>::new();
        for log_dir in &host.log_dirs {
            let Ok(listing) = LogDirListing::read(host.disk(), log_dir) else {
                has_all_dirs = false;
                continue;
            };
            for sub_dir in listing.sub_dirs() {
                match sub_dir.parsed {
                    DirName::Normal(partition) => knows_any = knows_any || knows(&partition),
                    DirName::Future(partition) | DirName::Delete(partition) => {
                        copies.entry(partition).or_default().push(log_dir.join(sub_dir.name));
                    }
                    _ => {}
                }
            }
        }
        let has_move = copies.keys().any(|partition| current_dir(&host.log_dirs, partition).is_some());
        Self {
            impaired: if has_move { impaired_partitions(host) } else { BTreeSet::new() },
            broker: configured.or(host.identity.node_id),
            ids: host.log_dirs.iter().filter_map(|dir| Some((dir.clone(), read_meta(dir)?.directory_id?))).collect(),
            log_dirs: host.log_dirs.clone(),
            copies,
            has_all_dirs,
            knows_any,
            is_zookeeper: host.topics().is_zookeeper,
            metadata_log: host.topics().inspected.as_ref().map(|log| log.path.clone()),
            deleted_topics: OnceLock::new(),
            image,
        }
    }

    /// Checks whether the dir `name` in `log_dir` is obsolete. `topic_id` comes from its `partition.metadata`.
    pub(crate) fn proof(&self, log_dir: &Path, name: &DirName, topic_id: Option<Uuid>) -> StaleProof {
        if let DirName::Delete(partition) = name {
            return self.deleted_proof(log_dir, partition, topic_id);
        }
        let (Some(image), Some(broker)) = (&self.image, self.broker) else {
            return missing("this host has no metadata that shows which broker it is assigned to");
        };
        if !self.knows_any {
            return missing("this host's metadata lists none of the partitions here and may belong to another cluster");
        }
        match name {
            DirName::Stray(partition) => {
                let Some(id) = topic_id else {
                    return missing("its partition.metadata has no topic id");
                };
                let placed = image
                    .topic_name(id)
                    .and_then(|topic| image.partition(&TopicPartition::new(topic, partition.partition)));
                match placed {
                    Some(of) if of.replicas.contains(&broker) => {
                        missing("the metadata assigns this replica to this broker")
                    }
                    None if !self.is_zookeeper && !self.is_deleted(id, broker) => {
                        missing("the metadata shows no deletion of its topic, and may have lost it")
                    }
                    _ => StaleProof::Proved,
                }
            }
            DirName::Future(partition) => self.future_proof(image, broker, log_dir, partition, topic_id),
            _ => StaleProof::Proved,
        }
    }

    /// Checks whether the metadata log has the deletion of a topic, or had it in its expired part.
    fn is_deleted(&self, id: Uuid, broker: i32) -> bool {
        let read = || {
            let records = read_valid_records(&RealStorage, self.metadata_log.as_ref()?).ok()?;
            let names = obsolete_strays(&RealStorage, &records, &self.log_dirs, broker);
            let dirs = self.log_dirs.iter().flat_map(|dir| names.iter().map(move |name| dir.join(name)));
            let expired = dirs
                .filter_map(|dir| topic_id(&RealStorage, &dir))
                .filter(|id| records.image.topic_name(*id).is_none());
            Some(expired.chain(records.deleted_topics.iter().copied()).collect::<BTreeSet<_>>())
        };
        self.deleted_topics.get_or_init(|| read().unwrap_or_default()).contains(&id)
    }

    /// Checks whether a `-delete` dir is obsolete. A finished move also leaves one, which may hold records that the
    /// moved replica has lost since. So the two are compared if the partition may still be assigned to this broker.
    fn deleted_proof(&self, log_dir: &Path, partition: &TopicPartition, topic_id: Option<Uuid>) -> StaleProof {
        let may_be_assigned = match (&self.image, self.broker) {
            (Some(image), Some(broker)) => {
                let is_same_topic = image.topic(&partition.topic).is_some_and(|topic| Some(topic.topic_id) == topic_id);
                is_same_topic && image.partition(partition).is_some_and(|state| state.replicas.contains(&broker))
            }
            _ => !self.has_all_dirs,
        };
        if may_be_assigned { self.copy_proof(log_dir, partition, topic_id) } else { StaleProof::Proved }
    }

    /// Checks whether the current replica has all offsets of the copies of its topic in `log_dir`.
    fn copy_proof(&self, log_dir: &Path, partition: &TopicPartition, topic: Option<Uuid>) -> StaleProof {
        let Some(current) = current_dir(&self.log_dirs, partition) else {
            return missing(NO_CURRENT_REPLICA);
        };
        if self.impaired.contains(partition) {
            return missing("the current replica has missing or damaged records, which it may hold");
        }
        let options = ReadOptions::unlimited(false);
        let offsets = |dir: &Path| offsets_of_dir(&RealStorage, dir, options, &mut WindowBuffer::default());
        let copies = self.copies.get(partition).into_iter().flatten();
        for copy in copies.filter(|dir| dir.parent() == Some(log_dir) && topic_id(&RealStorage, dir) == topic) {
            match (offsets(copy), offsets(&current)) {
                (Ok(held), Ok(kept)) if held.is_empty() || kept.start <= held.start && held.end <= kept.end => {}
                (Ok(_), Ok(_)) => return missing("it has records that the current replica lacks"),
                _ => return missing("it could not be compared with the current replica"),
            }
        }
        StaleProof::Proved
    }

    /// Checks whether a `-future` dir is obsolete: the metadata assigns the replica to another log dir, and the current
    /// replica has all its records.
    fn future_proof(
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
        let assigned = image.partition(partition).and_then(|of| {
            let place = of.replicas.iter().position(|id| *id == broker)?;
            of.directories.get(place).copied()
        });
        match (assigned, self.ids.get(log_dir)) {
            (Some(assigned), Some(id)) if assigned == *id => missing(
                "the metadata assigns the replica to this log dir, so Kafka makes it the current \
                 replica at startup",
            ),
            (Some(_), Some(_)) => self.copy_proof(log_dir, partition, topic_id),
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

fn impaired_partitions(host: &Host) -> BTreeSet<TopicPartition> {
    let state_dir = host.context().settings.state_dir.as_ref();
    let mut impaired = state_dir.map_or_default(|dir| damaged_partitions(&dir.value));
    for log in host.startup().dirs.iter().flat_map(LogDirFacts::logs) {
        let has_gap = !log.gaps.gaps.is_empty() || !log.emptied_segments().is_empty();
        if has_gap && let DirName::Normal(partition) = &log.parsed {
            impaired.insert(partition.clone());
        }
    }
    impaired
}
