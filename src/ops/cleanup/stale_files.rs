//! Uses this host's cluster metadata to confirm that a `-stray` or `-future` dir is obsolete.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use crate::cluster::MetadataImage;
use crate::disk::{LogDirListing, RealStorage, Storage as _};
use crate::engine::{obsolete_strays, read_valid_records, topic_id};
use crate::format::file_name::{DirName, META_PROPERTIES};
use crate::format::meta_properties::MetaProperties;
use crate::host::Host;
use crate::plan::cleanup::StaleProof;
use crate::terms::{TopicPartition, Uuid, limits};

/// The facts that confirm whether a dir is obsolete.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct StaleDirCheck {
    image: Option<Arc<MetadataImage>>,
    broker: Option<i32>,
    log_dirs: Vec<PathBuf>,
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
        let listings = host.log_dirs.iter();
        let knows_any = listings.filter_map(|dir| LogDirListing::read(host.disk(), dir).ok()).any(|listing| {
            listing.sub_dirs().any(|sub_dir| match &sub_dir.parsed {
                DirName::Normal(partition) => knows(partition),
                _ => false,
            })
        });
        Self {
            broker: configured.or(host.identity.node_id),
            ids: host.log_dirs.iter().filter_map(|dir| Some((dir.clone(), directory_id(dir)?))).collect(),
            log_dirs: host.log_dirs.clone(),
            knows_any,
            is_zookeeper: host.topics().is_zookeeper,
            metadata_log: host.topics().inspected.as_ref().map(|it| it.path.clone()),
            deleted_topics: OnceLock::new(),
            image,
        }
    }

    /// Checks whether the dir `name` in `log_dir` is obsolete. `topic_id` comes from its `partition.metadata`.
    pub(crate) fn proof(&self, log_dir: &Path, name: &DirName, topic_id: Option<Uuid>) -> StaleProof {
        let missing = |why: &str| StaleProof::Missing(why.to_owned());
        let (Some(image), Some(broker)) = (&self.image, self.broker) else {
            return missing("this host has no metadata that shows which broker it is assigned to");
        };
        if !self.knows_any {
            return missing(
                "this host's metadata lists none of the partitions here and may belong to another \
                 cluster",
            );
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
            DirName::Future(partition) => self.future_proof(image, broker, log_dir, partition),
            _ => StaleProof::Proved,
        }
    }

    /// Checks whether the metadata log has the deletion of a topic, or had it in its expired part.
    fn is_deleted(&self, id: Uuid, broker: i32) -> bool {
        let read = || {
            let records = read_valid_records(&RealStorage, self.metadata_log.as_ref()?).ok()?;
            let names = obsolete_strays(&RealStorage, &records, &self.log_dirs, broker);
            let dirs = self.log_dirs.iter().flat_map(|dir| names.iter().map(move |it| dir.join(it)));
            let expired =
                dirs.filter_map(|it| topic_id(&RealStorage, &it)).filter(|it| records.image.topic_name(*it).is_none());
            Some(expired.chain(records.deleted_topics.iter().copied()).collect::<BTreeSet<_>>())
        };
        self.deleted_topics.get_or_init(|| read().unwrap_or_default()).contains(&id)
    }

    fn future_proof(
        &self,
        image: &MetadataImage,
        broker: i32,
        log_dir: &Path,
        partition: &TopicPartition,
    ) -> StaleProof {
        let missing = |why: &str| StaleProof::Missing(why.to_owned());
        let has_current =
            self.log_dirs.iter().filter(|dir| *dir != log_dir).any(|dir| dir.join(partition.to_string()).is_dir());
        if !has_current {
            return missing("no other log dir has a current replica, so it may be the only copy");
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
            (Some(_), Some(_)) => StaleProof::Proved,
            _ => missing("the metadata does not say which dir the replica is assigned to"),
        }
    }
}

/// Reads a log dir's id.
fn directory_id(dir: &Path) -> Option<Uuid> {
    let file = RealStorage.open(&dir.join(META_PROPERTIES)).ok()?;
    let len = file.file_len().ok()?.min(limits::SMALL_FILE.bytes());
    let mut bytes = vec![0; usize::try_from(len).ok()?];
    let read = file.fill(&mut bytes, 0).ok()?;
    MetaProperties::parse(bytes.get(..read)?).ok()?.directory_id
}
