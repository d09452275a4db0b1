//! The simulated volumes of the demos, which keep the disks of this host out of sight.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::marker::Marker;
use crate::disk::{simulate_volumes, tree_usage};

/// The log dirs, with their usual capacities.
const LOG_DIRS: [(&str, u64); 2] = [("data1", 12 << 20), ("data2", 16 << 20)];
/// The capacity of the rest of the folder, which holds the backups.
const SYSTEM_CAPACITY: u64 = 4 << 30;

/// Returns the capacities for the broker in `folder`. They are larger on a file system with large blocks or without holes.
pub(crate) fn capacities(folder: &Path) -> [u64; 2] {
    LOG_DIRS.map(|(name, usual)| usual.max(tree_usage(&folder.join(name)).allocated * 4))
}

/// Simulates the volumes in this process, if the marker of `folder` has any. The path must contain no link.
pub(crate) fn simulate(folder: &Path) {
    if let Some(capacities) = Marker::read(folder).and_then(|(marker, _)| marker.capacities) {
        let dirs = LOG_DIRS.iter().map(|(name, _)| folder.join(name));
        let rest = (folder.to_owned(), SYSTEM_CAPACITY);
        // A volume that the demo has mounted is its own. Only the demo's mount namespace has it.
        let device = |dir: &Path| dir.metadata().map(|metadata| metadata.dev()).ok();
        let dirs = dirs.zip(capacities).map(|(dir, capacity)| {
            let is_real = capacity == 0 && device(&dir) != device(folder);
            (dir, if capacity > 0 || is_real { capacity } else { LOG_DIRS[0].1 })
        });
        simulate_volumes(dirs.chain([rest]).collect());
    }
}
