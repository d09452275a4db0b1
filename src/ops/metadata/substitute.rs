//! Finds the topic settings of a stopped node whose own metadata log has lost them.

use std::path::PathBuf;

use super::restore::newest_backup;
use crate::cluster::MetadataImage;
use crate::disk::LogDirListing;
use crate::engine::topic_id;
use crate::format::file_name::DirName;
use crate::host::metadata::{committed_image, has_other_controllers, read_node};
use crate::host::topics::MetadataDamage;
use crate::host::{Host, TopicSettings};
use crate::ops::Context;

impl Host {
    /// Returns this host with the topic settings of the controllers or of a backup, if the metadata log has lost them.
    pub(crate) fn with_substitute_settings(&self) -> Option<Self> {
        self.with_substitute(|| substitute_settings(self.context(), self))
    }
}

/// Returns the settings of the controllers, or else those of the newest backup. Returns `None` if the node's own are
/// complete, or if neither source has better ones.
fn substitute_settings(context: &Context, host: &Host) -> Option<TopicSettings> {
    let own = host.topics();
    if own.is_zookeeper || !host.presence.is_down() {
        return None;
    }
    let on_disk = partition_dirs(host);
    let knows_all = |image: &MetadataImage| on_disk.iter().all(|(topic, _)| image.topic(topic).is_some());
    let log = own.inspected.as_ref().and_then(|log| log.result.as_ref().ok());
    let is_intact = own.damage.is_none() && log.is_some_and(|log| log.is_complete());
    if is_intact && own.image.as_deref().is_some_and(knows_all) {
        return None;
    }
    // Controllers that have lost their log too start an empty cluster, in which producers may create the same names again.
    let is_better = |image: &MetadataImage| {
        let same_ids =
            on_disk.iter().filter_map(|(topic, dir)| Some(image.topic(topic)?.topic_id == topic_id(host.disk(), dir)?));
        same_ids.min() == Some(true)
            && own.image.as_ref().is_none_or(|own_image| own_image.next_offset <= image.next_offset)
    };
    let current = has_other_controllers(host).then(|| committed_image(context, host));
    if let Some(image) = current.flatten().filter(is_better) {
        return Some(own.replaced_by(image, "the controllers".to_owned(), None));
    }
    let node = read_node(host).ok()?;
    let (path, backup) = newest_backup(context, &node).ok()??;
    let image = Some(backup.records.image).filter(is_better)?;
    // A retention may have been raised after the backup, so it cannot prove that a segment has expired.
    let damage = Some(MetadataDamage::PartLost);
    Some(own.replaced_by(image, format!("the backup {}", path.display()), damage))
}

/// Returns the topic and the path of each partition.
fn partition_dirs(host: &Host) -> Vec<(String, PathBuf)> {
    let mut found = Vec::new();
    for log_dir in &host.log_dirs {
        let Ok(listing) = LogDirListing::read(host.disk(), log_dir) else {
            continue;
        };
        for dir in listing.sub_dirs().filter(|dir| !dir.parsed.is_cluster_metadata()) {
            if let DirName::Normal(partition) = dir.parsed {
                found.push((partition.topic, log_dir.join(dir.name)));
            }
        }
    }
    found
}
