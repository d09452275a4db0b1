//! Tracks which partitions of a started broker are not in sync yet.
//!
//! The broker's own `__cluster_metadata-0` has the ISR changes of all partitions, so no network is needed.

use std::path::PathBuf;

use crate::host::Host;
use crate::metadata::MetadataImage;
use crate::observe::IsrCatchUp;
use crate::ops::metadata::follower::MetadataFollower;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::terms::Timestamp;

#[derive(Debug)]
pub(crate) struct CatchUpWatch {
    follower: MetadataFollower,
    broker: i32,
    /// The incarnation id of the broker that `last` describes.
    incarnation: Option<String>,
    last: Option<IsrCatchUp>,
}

impl CatchUpWatch {
    pub(crate) fn find(host: &Host) -> Option<Self> {
        let follower = MetadataFollower::new(metadata_dir(host)?);
        Some(Self { follower, broker: host.node_id()?, incarnation: None, last: None })
    }

    /// Reads what was appended since the last poll, and returns how far the broker has caught up.
    ///
    /// The broker counts as unregistered until the metadata log has its `incarnation` id. `None` accepts any id.
    pub(crate) fn poll(&mut self, incarnation: Option<&str>) -> Option<IsrCatchUp> {
        if self.follower.advance() || self.incarnation.as_deref() != incarnation {
            self.last = self.follower.image().map(|image| catch_up_in_image(image, self.broker, incarnation));
            self.incarnation = incarnation.map(str::to_owned);
        }
        self.last.clone()
    }
}

/// Returns the directory of the node's metadata log, if its disk answers.
pub(crate) fn metadata_dir(host: &Host) -> Option<PathBuf> {
    let own = host.candidate.broker.metadata_log_dir.iter().map(|dir| &dir.value);
    own.chain(&host.log_dirs).map(|dir| dir.join(METADATA_LOG_DIR)).find(|dir| crate::disk::is_answering_dir(dir))
}

/// Counts the partitions of `broker` and those whose ISR lacks it. Its fencing is known only once it has registered
/// with `incarnation`.
pub(crate) fn catch_up_in_image(image: &MetadataImage, broker: i32, incarnation: Option<&str>) -> IsrCatchUp {
    let registered =
        image.broker(broker).filter(|broker| incarnation.is_none_or(|id| broker.incarnation_id.to_string() == id));
    let mut catch_up = IsrCatchUp {
        fenced: registered.map(|broker| broker.fenced),
        as_of: (image.timestamp != Timestamp::NONE).then_some(image.timestamp),
        ..IsrCatchUp::default()
    };
    for (topic, number, partition) in image.partitions().filter(|(_, _, state)| state.replicas.contains(&broker)) {
        catch_up.partitions += 1;
        if !partition.isr.contains(&broker) {
            catch_up.not_in_sync += 1;
            catch_up.first.get_or_insert_with(|| format!("{topic}-{number}"));
        }
    }
    catch_up
}
