//! Uses this host's cluster metadata to confirm that a `-stray` or `-future` dir is obsolete.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::cluster::MetadataImage;
use crate::disk::{LogDirListing, RealStorage, Storage as _};
use crate::format::file_name::{DirName, META_PROPERTIES};
use crate::format::meta_properties::MetaProperties;
use crate::ops::broker::Inspection;
use crate::plan::cleanup::StaleProof;
use crate::terms::{TopicPartition, Uuid, limits};

/// The facts that confirm whether a dir is obsolete.
#[derive(Debug, Clone)]
pub(crate) struct StaleDirCheck {
    image: Option<Arc<MetadataImage>>,
    broker: Option<i32>,
    log_dirs: Vec<PathBuf>,
    /// The directory id of each log dir.
    ids: BTreeMap<PathBuf, Uuid>,
    /// Whether the metadata lists any partition of these log dirs. If not, it may belong to another cluster.
    knows_any: bool,
}

impl StaleDirCheck {
    pub(crate) fn of(inspection: &Inspection) -> Self {
        let image = inspection.topics.image.clone();
        let configured = inspection
            .candidate
            .broker
            .node_id
            .as_ref()
            .map(|id| id.value);
        let knows = |partition: &TopicPartition| {
            image
                .as_ref()
                .is_some_and(|image| image.partition(partition).is_some())
        };
        let listings = inspection.log_dirs.iter();
        let knows_any = listings
            .filter_map(|dir| LogDirListing::read(inspection.disk(), dir).ok())
            .any(|listing| {
                listing.sub_dirs().any(|sub_dir| match &sub_dir.parsed {
                    DirName::Normal(partition) => knows(partition),
                    _ => false,
                })
            });
        Self {
            broker: configured.or(inspection.identity.node_id),
            ids: inspection
                .log_dirs
                .iter()
                .filter_map(|dir| Some((dir.clone(), directory_id(dir)?)))
                .collect(),
            log_dirs: inspection.log_dirs.clone(),
            knows_any,
            image,
        }
    }

    /// Checks whether the dir `name` in `log_dir` is obsolete. `topic_id` comes from its `partition.metadata`.
    pub(crate) fn proof(
        &self,
        log_dir: &Path,
        name: &DirName,
        topic_id: Option<Uuid>,
    ) -> StaleProof {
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
                let Some(topic) = image.topic_name(id) else {
                    return StaleProof::Proved;
                };
                let number = partition.partition;
                let placed = image.partition(&TopicPartition::new(topic, number));
                match placed {
                    Some(of) if of.replicas.contains(&broker) => {
                        missing("the metadata assigns this replica to this broker")
                    }
                    _ => StaleProof::Proved,
                }
            }
            DirName::Future(partition) => self.future_proof(image, broker, log_dir, partition),
            _ => StaleProof::Proved,
        }
    }

    fn future_proof(
        &self,
        image: &MetadataImage,
        broker: i32,
        log_dir: &Path,
        partition: &TopicPartition,
    ) -> StaleProof {
        let missing = |why: &str| StaleProof::Missing(why.to_owned());
        let has_current = self
            .log_dirs
            .iter()
            .filter(|dir| *dir != log_dir)
            .any(|dir| dir.join(partition.to_string()).is_dir());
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
