//! Tracks which partitions of a started broker are not in sync yet.
//!
//! The broker's own `__cluster_metadata-0` has the ISR changes of all partitions, so no network is needed.

use std::path::{Path, PathBuf};

use crate::cluster::{FollowedDir, MetadataImage};
use crate::disk::RealStorage;
use crate::engine::follow_metadata_dir;
use crate::observe::CatchUp;
use crate::terms::Timestamp;

use crate::host::Host;

/// The directory of the metadata log.
const METADATA: &str = "__cluster_metadata-0";

/// Follows the metadata log of a broker.
#[derive(Debug)]
pub(crate) struct CatchUpWatch {
    dir: PathBuf,
    broker: i32,
    /// The names and sizes of the log's files at the last read.
    seen: Vec<(String, u64)>,
    followed: FollowedDir,
    /// The incarnation id of the broker that `last` describes.
    incarnation: Option<String>,
    last: Option<CatchUp>,
}

impl CatchUpWatch {
    /// Finds the metadata log of a broker.
    pub(crate) fn find(host: &Host) -> Option<Self> {
        let (broker, dir) = (host.node_id()?, metadata_dir(host)?);
        Some(Self { dir, broker, seen: Vec::new(), followed: FollowedDir::default(), incarnation: None, last: None })
    }

    /// Reads what was appended since the last poll, and returns how far the broker has caught up.
    ///
    /// The broker counts as unregistered until the metadata log has its `incarnation` id. `None` accepts any id.
    pub(crate) fn poll(&mut self, incarnation: Option<&str>) -> Option<CatchUp> {
        let seen = sizes(&self.dir);
        if seen != self.seen || self.incarnation.as_deref() != incarnation {
            let has_shrunk = self.seen.iter().any(|(name, size)| {
                let mut now = seen.iter();
                now.any(|(other, now)| other == name && now < size)
            });
            if has_shrunk {
                self.followed = FollowedDir::default();
            }
            let image = follow_metadata_dir(&RealStorage, &self.dir, &mut self.followed);
            // If Kafka deleted a file during the read, the next poll tries again.
            if let Ok(image) = image {
                self.last = image.map(|image| of_image(image, self.broker, incarnation));
                self.seen = seen;
                self.incarnation = incarnation.map(str::to_owned);
            }
        }
        self.last.clone()
    }
}

/// Returns the directory of the node's metadata log, if its disk answers.
pub(crate) fn metadata_dir(host: &Host) -> Option<PathBuf> {
    let own = host.candidate.broker.metadata_log_dir.iter().map(|dir| &dir.value);
    own.chain(&host.log_dirs).map(|dir| dir.join(METADATA)).find(|dir| crate::disk::is_answering_dir(dir))
}

fn sizes(dir: &Path) -> Vec<(String, u64)> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let mut sizes: Vec<(String, u64)> = entries
        .filter_map(|entry| {
            let name = entry.file_name().into_string().ok()?;
            let is_metadata = [".log", ".checkpoint"].iter().any(|end| name.ends_with(end));
            is_metadata.then_some((name, entry.metadata().ok()?.len()))
        })
        .collect();
    sizes.sort();
    sizes
}

pub(crate) fn of_image(image: &MetadataImage, broker: i32, incarnation: Option<&str>) -> CatchUp {
    let registered = image
        .broker(broker)
        .filter(|broker| incarnation.is_none_or(|wanted| broker.incarnation_id.to_string() == wanted));
    let mut seen = CatchUp {
        fenced: registered.map(|broker| broker.fenced),
        as_of: (image.timestamp != Timestamp::NONE).then_some(image.timestamp),
        ..CatchUp::default()
    };
    for (topic, of_topic) in image.topics() {
        for (number, partition) in of_topic.partitions.numbered() {
            if !partition.replicas.contains(&broker) {
                continue;
            }
            seen.partitions += 1;
            if partition.isr.contains(&broker) {
                continue;
            }
            seen.not_in_sync += 1;
            if seen.first.is_none() {
                seen.first = Some(format!("{topic}-{number}"));
            }
        }
    }
    seen
}
