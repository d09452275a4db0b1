//! The retention demo: the embedded broker with a size limit that its larger partitions exceed.

use std::path::Path;

use super::tree::{DemoError, DemoTree, set_properties};

/// A per-partition size limit that the larger partitions exceed.
const RETENTION_BYTES: &str = "200000";

/// Unpacks the broker of the main demo without its damage, and with a `log.retention.bytes` that its larger partitions
/// exceed.
pub(crate) fn write_size_limited(folder: &Path) -> Result<DemoTree, DemoError> {
    let tree = super::write_undamaged(folder)?;
    set_properties(&tree.config, &[("log.retention.bytes", RETENTION_BYTES)])?;
    Ok(tree)
}

/// Configures the simulated broker to delete expired segments while the viewer is watching.
pub(crate) fn hurry_retention(tree: &DemoTree) -> Result<(), DemoError> {
    set_properties(&tree.config, &[("log.retention.check.interval.ms", "5000"), ("log.segment.delete.delay.ms", "0")])
}
