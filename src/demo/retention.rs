//! The retention demo: the embedded broker one week later, with limits that about half of its segments exceed.

use std::fs;
use std::path::Path;

use super::tree::{DemoError, DemoTree, set_properties, write_crashed};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::time_index;
use crate::terms::Timestamp;

/// How long after the kill the demo takes place.
const WEEK_MS: i64 = 604_800_000;
/// A per-partition size limit that the larger partitions exceed.
const RETENTION_BYTES: &str = "200000";

/// Unpacks the broker into the empty `folder`, with the clock one week after the kill. About half of its segments
/// exceed `log.retention.ms`, and its larger partitions exceed `log.retention.bytes`.
///
/// # Errors
///
/// Fails if a file cannot be read or written.
pub fn write_retention(folder: &Path) -> Result<DemoTree, DemoError> {
    let mut tree = write_crashed(folder)?;
    tree.now = Timestamp(tree.now.0.saturating_add(WEEK_MS));
    let mut times = Vec::new();
    for log_dir in &tree.log_dirs {
        for dir in fs::read_dir(log_dir).map_err(DemoError::at(log_dir))? {
            let path = dir.map_err(DemoError::at(log_dir))?.path();
            if path.is_dir() {
                collect_times(&path, &mut times)?;
            }
        }
    }
    times.sort_unstable();
    let middle = times.get(times.len() / 2).copied();
    let middle = middle.ok_or(DemoError::Missing("time index with an entry"))?;
    let retention_ms = (tree.now.0 - middle.0).to_string();
    set_properties(&tree.config, &[("log.retention.ms", &retention_ms), ("log.retention.bytes", RETENTION_BYTES)])?;
    Ok(tree)
}

/// Unpacks the broker of the main demo without its damage, and with a `log.retention.bytes` that its larger partitions
/// exceed.
#[cfg(feature = "tui")]
pub(crate) fn write_size_limited(folder: &Path) -> Result<DemoTree, DemoError> {
    let tree = super::write_undamaged(folder)?;
    set_properties(&tree.config, &[("log.retention.bytes", RETENTION_BYTES)])?;
    Ok(tree)
}

/// Configures the simulated broker to delete expired segments while the viewer is watching.
#[cfg(feature = "tui")]
pub(crate) fn hurry_retention(tree: &DemoTree) -> Result<(), DemoError> {
    set_properties(&tree.config, &[("log.retention.check.interval.ms", "5000"), ("log.segment.delete.delay.ms", "0")])
}

/// Collects the largest timestamps of a log's closed segments.
fn collect_times(dir: &Path, times: &mut Vec<Timestamp>) -> Result<(), DemoError> {
    for entry in fs::read_dir(dir).map_err(DemoError::at(dir))? {
        let path = entry.map_err(DemoError::at(dir))?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let PartitionFile::Segment { kind: FileKind::TimeIndex, .. } = PartitionFile::parse(&name) else {
            continue;
        };
        let bytes = fs::read(&path).map_err(DemoError::at(&path))?;
        let last = time_index::decode(&bytes).next_back();
        // The index of an active segment ends in zeros.
        times.extend(last.map(|entry| entry.timestamp).filter(|at| at.0 > 0));
    }
    Ok(())
}
