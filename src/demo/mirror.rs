//! Unpacks the two embedded clusters of the MirrorMaker 2 demo.

use std::path::{Path, PathBuf};

use super::tree::{DemoError, DemoTree, configure_broker, read_version_and_time};
use crate::disk::unpack;
use crate::terms::Timestamp;

/// Two real clusters and the file of the MirrorMaker 2 that ran between them. See `demo-data/README.md`.
const MIRROR_ARCHIVE: &[u8] = include_bytes!("../../demo-data/mirror.tar.zst");

/// The time that the operator took to notice the failure, in ms.
const NOTICED_AFTER_MS: i64 = 600_000;

/// A source and a target cluster. The source has failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DemoMirror {
    /// The broker of the source cluster.
    pub tree: DemoTree,
    /// The path of the MirrorMaker 2 properties file.
    pub mm2: PathBuf,
    /// The clusters by alias, each with its log dirs.
    pub clusters: Vec<(String, Vec<PathBuf>)>,
}

/// Unpacks both clusters into the empty `folder`.
pub fn write_mirror(folder: &Path) -> Result<DemoMirror, DemoError> {
    unpack(MIRROR_ARCHIVE, folder)?;
    let (kafka_version, now) = read_version_and_time(folder)?;
    let log_dirs_of = |name: &str| ["data1", "data2"].map(|dir| folder.join(name).join(dir)).to_vec();
    Ok(DemoMirror {
        tree: configure_broker(&folder.join("primary"), kafka_version, Timestamp(now.0 + NOTICED_AFTER_MS))?,
        mm2: folder.join("mm2.properties"),
        clusters: ["primary", "secondary"].map(|name| (name.to_owned(), log_dirs_of(name))).to_vec(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_clusters_and_the_file_are_there() {
        let folder = tempfile::tempdir().unwrap();
        let demo = write_mirror(folder.path()).unwrap();
        assert!(demo.mm2.is_file() && demo.tree.config.is_file());
        for dir in demo.clusters.iter().flat_map(|(_, dirs)| dirs) {
            assert!(dir.join("meta.properties").is_file(), "{}", dir.display());
        }
    }
}
