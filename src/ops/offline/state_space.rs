//! Checks the free space of the state dir. On a full disk, it may be on the very volume that has to be freed.

use std::path::Path;

use crate::disk::VolumeSpace;
use crate::engine::release_scan_space;

/// The free bytes that a plan and its journal need at least.
const MIN_FREE_BYTES: u64 = 1 << 20;

/// Checks whether the volume of `state_dir` has space for a plan, if need be without the stored scans. The dir need not exist yet.
///
/// A volume that cannot be measured passes, because a failed write is reported anyway.
pub(crate) fn has_free_space(state_dir: &Path) -> bool {
    release_scan_space(state_dir);
    let absolute = std::path::absolute(state_dir).unwrap_or_else(|_| state_dir.to_owned());
    let existing = absolute.ancestors().find(|path| path.exists());
    let space = existing.and_then(|path| VolumeSpace::of(path).ok());
    space.is_none_or(|space| space.free >= MIN_FREE_BYTES)
}
