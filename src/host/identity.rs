//! Reads the node id and the cluster id from `meta.properties`.

use std::path::{Path, PathBuf};

use crate::disk::{DiskAction, DiskError, RealStorage, Storage as _};
use crate::format::file_name::META_PROPERTIES;
use crate::format::meta_properties::MetaProperties;
use crate::plan::preflight::common_value;
use crate::terms::limits;

/// A broker's identity according to its log dirs. A value is `None` if it is missing or the log dirs disagree.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct BrokerIdentity {
    /// `node.id`, or `broker.id` of a ZooKeeper broker.
    pub node_id: Option<i32>,
    pub cluster_id: Option<String>,
}

impl BrokerIdentity {
    /// Reads the identity of `log_dirs`. A missing or unreadable `meta.properties` is skipped here, and reported by the
    /// scan.
    pub(crate) fn read(log_dirs: &[PathBuf]) -> Self {
        let metas: Vec<MetaProperties> = log_dirs.iter().filter_map(|dir| read_meta(dir)).collect();
        Self {
            node_id: common_value(metas.iter().filter_map(|meta| meta.node_id)),
            cluster_id: common_value(metas.into_iter().filter_map(|meta| meta.cluster_id)),
        }
    }
}

pub(crate) fn read_meta(log_dir: &Path) -> Option<MetaProperties> {
    let bytes = read_small(&log_dir.join(META_PROPERTIES)).ok()?;
    MetaProperties::parse(&bytes).ok()
}

/// Reads a file, up to the limit of a `meta.properties`.
fn read_small(path: &Path) -> Result<Vec<u8>, DiskError> {
    let error = |source| DiskError::new(DiskAction::Read, path, source);
    let file = RealStorage.open(path)?;
    let len = file.file_len().map_err(error)?.min(limits::SMALL_FILE.bytes());
    let mut bytes = vec![0; usize::try_from(len).unwrap_or(0)];
    let read = file.read_at(&mut bytes, 0).map_err(error)?;
    bytes.truncate(read);
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dirs_that_disagree_have_no_identity() {
        let tmp = tempfile::tempdir().unwrap();
        let dirs: Vec<PathBuf> = [("a", 1), ("b", 1), ("c", 2)]
            .iter()
            .map(|(name, node)| {
                let dir = tmp.path().join(name);
                std::fs::create_dir(&dir).unwrap();
                let text = format!("version=1\nnode.id={node}\ncluster.id=X\n");
                std::fs::write(dir.join("meta.properties"), text).unwrap();
                dir
            })
            .collect();
        assert_eq!(BrokerIdentity::read(&dirs[..2]).node_id, Some(1));
        let all = BrokerIdentity::read(&dirs);
        assert_eq!((all.node_id, all.cluster_id.as_deref()), (None, Some("X")));
        assert_eq!(BrokerIdentity::read(&[tmp.path().to_owned()]), BrokerIdentity::default());
    }
}
