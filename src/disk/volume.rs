//! Identifies the volume of a log dir, and reads its properties and free space.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::error::{DiskAction, DiskError};
use super::hang::{Care, guarded};
use super::mounts::{missing_mount, mount_of, read_mounts};
use super::simulated::SimulatedVolume;

/// The file system that holds a log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Volume {
    /// The device's number; equal for all dirs of one file system.
    pub device: u64,
    pub mount_point: PathBuf,
    /// The file system's type (`xfs`).
    pub fs_type: String,
    /// The device or export (`/dev/sdb1`).
    pub source: String,
    /// Whether it is mounted read-only.
    pub read_only: bool,
    /// Whether the disk is rotational. `None` if that is unknown or the disk is virtual.
    pub rotational: Option<bool>,
    /// The mount options, comma-separated.
    pub options: String,
    /// The size of the underlying block device in bytes, if there is one.
    pub device_bytes: Option<u64>,
}

/// The capacity and free space of a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VolumeSpace {
    /// The capacity in bytes.
    pub total: u64,
    /// Bytes that this process may still use.
    pub free: u64,
    /// The free bytes, including those reserved for root.
    pub free_root: u64,
    /// Bytes that a process without privileges may still use.
    pub free_user: u64,
    /// The total number of inodes, or `None` if the file system allocates them on demand.
    pub inodes: Option<u64>,
    /// The block size in bytes.
    pub block: u64,
    /// The number of free inodes, or `None` if the file system allocates them on demand.
    pub free_inodes: Option<u64>,
}

impl Volume {
    pub fn of(dir: &Path) -> Result<Self, DiskError> {
        let call = guarded(Care::Remote, (DiskAction::Stat, dir), Self::of_here);
        call.map_err(DiskError::of(DiskAction::Stat, dir))?
    }

    fn of_here(dir: &Path) -> Result<Self, DiskError> {
        if let Some(simulated) = SimulatedVolume::of(dir) {
            return Ok(simulated.volume());
        }
        let stat = DiskError::of(DiskAction::Stat, dir);
        let real = std::fs::canonicalize(dir).map_err(stat)?;
        let device = std::fs::metadata(&real).map_err(DiskError::of(DiskAction::Stat, dir))?.dev();
        let mounts = read_mounts();
        let mount = mount_of(&mounts, &real);
        let numbers = mount.map_or_else(|| device_numbers(device), |mount| mount.device.clone());
        let source = mount.map_or("?", |mount| &mount.source).to_owned();
        Ok(Self {
            device,
            mount_point: mount.map_or_else(|| real.clone(), |mount| mount.mount_point.clone()),
            fs_type: mount.map_or("?", |mount| &mount.fs_type).to_owned(),
            read_only: mount.is_some_and(|mount| mount.read_only),
            rotational: rotational(&numbers).or_else(|| rotational_source(&source)),
            options: mount.map_or_default(|mount| mount.options.clone()),
            device_bytes: device_bytes(&numbers),
            source,
        })
    }

    /// Returns the mount point that `/etc/fstab` lists for `dir` if nothing is mounted there.
    pub(crate) fn missing_mount(dir: &Path) -> Option<PathBuf> {
        let real = std::fs::canonicalize(dir).ok().or_else(|| through_link(dir)).unwrap_or_else(|| dir.to_owned());
        let mount_point = missing_mount(&read_mounts(), &real)?;
        SimulatedVolume::of(dir).is_none().then_some(mount_point)
    }

    /// Returns a key that is equal for volumes that share free space, such as subvolumes of one device.
    pub fn identity(&self) -> String {
        if self.source.starts_with("/dev/") { self.source.clone() } else { device_numbers(self.pool()) }
    }

    /// Returns the error count that ext4 keeps for this device, or `None` for other file systems.
    pub(crate) fn counted_errors(&self) -> Option<u64> {
        let name = self.device_name()?;
        let path = Path::new("/sys/fs/ext4").join(name).join("errors_count");
        std::fs::read_to_string(path).ok()?.trim().parse().ok()
    }

    /// Returns the kernel's name of the block device (`sdb1`).
    pub fn device_name(&self) -> Option<String> {
        let numbers = device_numbers(self.device);
        let link = std::fs::canonicalize(Path::new("/sys/dev/block").join(numbers)).ok()?;
        Some(link.file_name()?.to_str()?.to_owned())
    }

    /// Returns whether this is a network file system, where locks and syncs give weaker guarantees.
    pub(crate) fn is_network(&self) -> bool {
        const NETWORK: [&str; 10] =
            ["nfs", "nfs4", "cifs", "smb3", "smbfs", "ceph", "glusterfs", "lustre", "9p", "afs"];
        NETWORK.contains(&self.fs_type.as_str())
            || self
                .fs_type
                .strip_prefix("fuse.")
                .is_some_and(|kind| ["sshfs", "glusterfs", "ceph", "s3fs"].contains(&kind))
    }

    /// Returns whether the volume is in memory, so that a reboot loses its contents.
    pub(crate) fn is_memory(&self) -> bool {
        matches!(self.fs_type.as_str(), "tmpfs" | "ramfs" | "devtmpfs")
    }

    /// Returns whether this is the container's own file system or an `emptyDir` of the pod in which krescue runs.
    /// Kubernetes deletes both with the pod.
    pub(crate) fn is_pod_storage(&self) -> bool {
        let is_in_pod =
            ["KUBERNETES_SERVICE_HOST", "KRESCUE_POD_DIR"].iter().any(|name| std::env::var_os(name).is_some());
        if !is_in_pod {
            return false;
        }
        let Ok(mounts) = std::fs::read_to_string("/proc/self/mountinfo") else {
            return true;
        };
        // The fifth field is the mount point, and the one before it is the folder on the node.
        let mut here = mounts.lines().filter(|line| line.split(' ').nth(4) == self.mount_point.to_str());
        self.mount_point == Path::new("/") || here.any(|line| line.contains("/kubernetes.io~empty-dir/"))
    }
}

impl VolumeSpace {
    /// Reads the capacity and free space of the volume that holds `path`.
    pub(crate) fn of(path: &Path) -> Result<Self, DiskError> {
        let call = guarded(Care::Remote, (DiskAction::Stat, path), Self::of_here);
        call.map_err(DiskError::of(DiskAction::Stat, path))?
    }

    fn of_here(path: &Path) -> Result<Self, DiskError> {
        if let Some(simulated) = SimulatedVolume::of(path) {
            return Ok(simulated.space());
        }
        let stat = rustix::fs::statvfs(path).map_err(|error| DiskError::new(DiskAction::Stat, path, error.into()))?;
        let block = stat.f_frsize.max(1);
        let free_blocks = if rustix::process::geteuid().is_root() {
            free_for_root(path, stat.f_bfree, stat.f_bavail)
        } else {
            stat.f_bavail
        };
        Ok(Self {
            total: stat.f_blocks.saturating_mul(block),
            free: free_blocks.saturating_mul(block),
            free_root: stat.f_bfree.saturating_mul(block),
            free_user: stat.f_bavail.saturating_mul(block),
            inodes: (stat.f_files > 0).then_some(stat.f_files),
            block,
            // File systems such as btrfs report 0 of 0 inodes.
            free_inodes: (stat.f_files > 0).then_some(stat.f_favail),
        })
    }

    /// Returns the bytes that root may still use on this volume, which holds `path`.
    pub(crate) fn usable_by_root(&self, path: &Path) -> u64 {
        let blocks = |bytes: u64| bytes / self.block;
        free_for_root(path, blocks(self.free_root), blocks(self.free_user)) * self.block
    }
}

/// Returns the blocks that root may use, given the free blocks and those that any user may use.
///
/// ext4 keeps some blocks for its own metadata and counts them as free. A full ext4 shows up to 16 MiB that no user can write to.
fn free_for_root(path: &Path, free: u64, available: u64) -> u64 {
    let is_ext4 = rustix::fs::statfs(path).is_ok_and(|stat| stat.f_type == 0xEF53);
    if !is_ext4 {
        return free;
    }
    let device = std::fs::metadata(path).map_or(0, |metadata| metadata.dev());
    let reserve = ext4_reserve(Path::new("/sys"), &device_numbers(device));
    free.saturating_sub(reserve).max(available)
}

/// Reads the blocks that ext4 keeps for itself on a device. Without sysfs, it returns the most that ext4 keeps by default.
fn ext4_reserve(sys: &Path, numbers: &str) -> u64 {
    const MAX_DEFAULT: u64 = 4096;
    let read = || {
        let device = std::fs::read_link(sys.join("dev/block").join(numbers)).ok()?;
        let folder = sys.join("fs/ext4").join(device.file_name()?);
        let text = std::fs::read_to_string(folder.join("reserved_clusters")).ok()?;
        text.trim().parse().ok()
    };
    read().unwrap_or(MAX_DEFAULT)
}

/// Reads the size of a block device, in bytes.
fn device_bytes(numbers: &str) -> Option<u64> {
    let path = Path::new("/sys/dev/block").join(numbers).join("size");
    let sectors: u64 = std::fs::read_to_string(path).ok()?.trim().parse().ok()?;
    sectors.checked_mul(512)
}

/// Reads whether a block device is rotational.
fn rotational(numbers: &str) -> Option<bool> {
    is_rotational(&Path::new("/sys/dev/block").join(numbers))
}

/// Like `rotational`, but by device file, for file systems such as btrfs that report a virtual device number.
fn rotational_source(source: &str) -> Option<bool> {
    let metadata = std::fs::metadata(source).ok()?;
    rotational(&device_numbers(metadata.rdev()))
}

/// Returns whether a sysfs device is rotational. A partition takes the value of its disk, and a stacked device is
/// rotational if any member is.
fn is_rotational(device: &Path) -> Option<bool> {
    let real = std::fs::canonicalize(device).ok()?;
    if is_virtual(&real) {
        return None;
    }
    let below = std::fs::read_dir(real.join("slaves")).into_iter().flatten();
    let below: Vec<Option<bool>> = below.filter_map(|entry| Some(is_rotational(&entry.ok()?.path()))).collect();
    if !below.is_empty() {
        return below.into_iter().flatten().reduce(|one, other| one | other);
    }
    ["queue/rotational", "../queue/rotational"]
        .iter()
        .find_map(|file| std::fs::read_to_string(real.join(file)).ok())
        .map(|text| text.trim() == "1")
}

/// Returns whether the disk is virtual. Virtual disks claim to be rotational regardless of the hardware.
fn is_virtual(device: &Path) -> bool {
    const BUSES: [&str; 3] = ["virtio", "vbd-", "VMBUS"];
    device.iter().filter_map(|part| part.to_str()).any(|part| BUSES.iter().any(|bus| part.starts_with(bus)))
}

fn device_numbers(device: u64) -> String {
    let major = rustix::fs::major(device);
    let minor = rustix::fs::minor(device);
    format!("{major}:{minor}")
}

/// Checks cheaply whether a directory is on the same mount and device as its parent. It is `false` if the kernel does
/// not say, as before Linux 5.8.
pub(crate) fn is_on_parents_mount(dir: &Path) -> bool {
    use rustix::fs::{AtFlags, CWD, StatxFlags, statx};
    let mount = |path: &Path| {
        let found = statx(CWD, path, AtFlags::empty(), StatxFlags::MNT_ID).ok()?;
        let is_known = found.stx_mask & StatxFlags::MNT_ID.bits() != 0;
        is_known.then_some((found.stx_mnt_id, found.stx_dev_major, found.stx_dev_minor))
    };
    mount(dir).is_some_and(|own| dir.parent().and_then(mount) == Some(own))
}

/// Resolves the last symbolic link in a path that does not exist, such as one into a volume that is not mounted.
fn through_link(path: &Path) -> Option<PathBuf> {
    let resolve = |link: &Path| Some(link.parent()?.join(link.read_link().ok()?).join(path.strip_prefix(link).ok()?));
    path.ancestors().find_map(resolve)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dir_has_a_volume_with_free_space() {
        let dir = tempfile::tempdir().unwrap();
        let volume = Volume::of(dir.path()).unwrap();
        assert!(!volume.fs_type.is_empty());
        assert!(!volume.is_network());
        let space = VolumeSpace::of(dir.path()).unwrap();
        assert!(space.free <= space.total);
        assert!(Volume::of(&dir.path().join("missing")).is_err());
    }

    #[test]
    fn the_reserve_of_ext4_is_read_from_sysfs_or_assumed() {
        let sys = tempfile::tempdir().unwrap();
        let at = |path: &str| sys.path().join(path);
        for dir in ["dev/block", "fs/ext4/sdb1"] {
            std::fs::create_dir_all(at(dir)).unwrap();
        }
        std::os::unix::fs::symlink("../../devices/sdb/sdb1", at("dev/block/8:17")).unwrap();
        std::fs::write(at("fs/ext4/sdb1/reserved_clusters"), "122\n").unwrap();
        assert_eq!(ext4_reserve(sys.path(), "8:17"), 122);
        assert_eq!(ext4_reserve(sys.path(), "8:18"), 4096);
    }

    #[test]
    fn the_rotational_flag_is_ignored_for_virtual_disks() {
        let sys = tempfile::tempdir().unwrap();
        let device = |path: &str, rotational: &str| {
            let device = sys.path().join(path);
            std::fs::create_dir_all(device.join("queue")).unwrap();
            std::fs::write(device.join("queue/rotational"), rotational).unwrap();
            device
        };
        let disk = device("pci0/ata1/block/sda", "1\n");
        let flash = device("pci0/nvme/nvme0n1", "0\n");
        let guest = device("pci0/virtio1/block/vda", "1\n");
        let partition = disk.join("sda1");
        std::fs::create_dir(&partition).unwrap();
        assert_eq!(is_rotational(&disk), Some(true));
        assert_eq!(is_rotational(&partition), Some(true));
        assert_eq!(is_rotational(&flash), Some(false));
        assert_eq!(is_rotational(&guest), None);
        assert_eq!(is_rotational(&sys.path().join("none")), None);
        let of = |name: &str, parts: &[&PathBuf]| {
            let volume = device(name, "1\n");
            std::fs::create_dir(volume.join("slaves")).unwrap();
            for part in parts {
                let link = volume.join("slaves").join(part.file_name().unwrap());
                std::os::unix::fs::symlink(part, link).unwrap();
            }
            is_rotational(&volume)
        };
        assert_eq!(of("virtual/block/dm-0", &[&guest]), None);
        assert_eq!(of("virtual/block/dm-1", &[&flash, &disk]), Some(true));
        assert_eq!(of("virtual/block/dm-2", &[&flash]), Some(false));
    }

    #[test]
    fn a_dangling_link_names_the_place_of_its_volume() {
        let dir = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("/absent/kafka", dir.path().join("link")).unwrap();
        assert_eq!(through_link(&dir.path().join("link/logs")), Some("/absent/kafka/logs".into()));
    }
}
