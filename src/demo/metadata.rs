//! A node that is its own only voter and has lost its metadata log.

use std::path::Path;

use super::tree::{DemoError, DemoTree, point_to};
use crate::disk::unpack;
use crate::terms::{KafkaVersion, Timestamp};

/// `demo-data/README.md` describes the archive.
const ARCHIVE: &[u8] = include_bytes!("../../demo-data/metadata.tar.zst");
/// A few minutes after the node was killed.
const NOW: Timestamp = Timestamp(1_798_263_900_000);

/// Unpacks the node into the empty `folder`.
pub(crate) fn write_lost_metadata(folder: &Path) -> Result<DemoTree, DemoError> {
    unpack(ARCHIVE, folder)?;
    let log_dirs = vec![folder.join("data1"), folder.join("data2")];
    let config = folder.join("server.properties");
    point_to(&config, &log_dirs)?;
    Ok(DemoTree { config, log_dirs, kafka_version: KafkaVersion::new(4, 4, 0), now: NOW })
}
