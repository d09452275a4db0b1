//! Finds the file systems that share their free space: the subvolumes of btrfs, and the datasets of a ZFS pool.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::mounts::{Mount, mount_of, read_mounts};
use super::simulated::SimulatedVolume;
use super::volume::{Volume, VolumeSpace};

const BTRFS_MAGIC: u32 = 0x9123_683E;
const ZFS_MAGIC: u32 = 0x2FC1_2FC1;
/// The free space of a pool may change by this many bytes between two readings.
const DRIFT: u64 = 16 << 20;

/// Returns a number that is equal for all paths that share their free space.
pub(crate) fn pool_of(path: &Path) -> Option<u64> {
    if let Some(simulated) = SimulatedVolume::of(path) {
        return Some(simulated.device);
    }
    let device = std::fs::metadata(path).ok()?.dev();
    // Subvolumes and datasets have anonymous devices. Reading the mount table for others would be wasted.
    let is_pooled = rustix::fs::major(device) == 0
        && rustix::fs::statfs(path).is_ok_and(|stat| matches!(u32::try_from(stat.f_type), Ok(BTRFS_MAGIC | ZFS_MAGIC)));
    let pool = is_pooled.then(|| pool_device(&path.canonicalize().ok()?));
    Some(pool.flatten().unwrap_or(device))
}

impl Volume {
    /// Returns a number that is equal for all volumes that share their free space.
    pub(crate) fn pool(&self) -> u64 {
        match self.fs_type.as_str() {
            "btrfs" | "zfs" => pool_device(&self.mount_point).unwrap_or(self.device),
            _ => self.device,
        }
    }
}

/// The mount table has one device for all subvolumes of btrfs, although `stat` gives each its own.
fn pool_device(real: &Path) -> Option<u64> {
    let mounts = read_mounts();
    let mut mount = mount_of(&mounts, real)?;
    if mount.fs_type == "zfs" {
        let free = |mount: &Mount| Some(VolumeSpace::of(&mount.mount_point).ok()?.free_user);
        mount = first_dataset(&mounts, mount, free)?;
    }
    let (major, minor) = mount.device.split_once(':')?;
    Some(rustix::fs::makedev(major.parse().ok()?, minor.parse().ok()?))
}

/// Returns the first dataset of the same pool that has the same free space. A quota gives a dataset a space of its own.
fn first_dataset<'a>(mounts: &'a [Mount], own: &Mount, free: impl Fn(&Mount) -> Option<u64>) -> Option<&'a Mount> {
    let ours = free(own)?;
    mounts.iter().find(|mount| {
        mount.fs_type == own.fs_type
            && mount.source.split('/').next() == own.source.split('/').next()
            && free(mount).is_some_and(|theirs| theirs.abs_diff(ours) <= DRIFT + ours / 100)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::parse_mount;

    #[test]
    fn datasets_share_a_pool_unless_a_quota_limits_them() {
        let mounts = [
            "90 22 0:50 / /a rw - zfs tank/a rw",
            "91 22 0:51 / /b rw - zfs tank/kafka/b rw",
            "92 22 0:52 / /c rw - zfs tank/quota rw",
            "93 22 0:53 / /d rw - zfs tanker/d rw",
        ]
        .map(|line| parse_mount(line.as_bytes()).unwrap());
        let free = |mount: &Mount| Some(if mount.source == "tank/quota" { 0 } else { 1 << 30 });
        let firsts = mounts.each_ref().map(|mount| first_dataset(&mounts, mount, free).unwrap().device.as_str());
        assert_eq!(firsts, ["0:50", "0:50", "0:52", "0:53"]);
    }
}
