//! Identifies the volume of a log dir, and reads its properties, its size and its free space.
//!
//! The subvolumes of btrfs share their free space, and so do the datasets of a ZFS pool. [`pool_id_of`] finds them.
//!
//! The volumes of a demo are plain directories with a stated capacity, because a mount needs privileges.
//!
//! `statvfs` leaves out the journal and the inode tables of ext2, ext3 and ext4, so [`ext_file_system_bytes`] reads
//! their size from the superblock. It starts at byte 1024 of the device, and is little-endian:
//!
//! ```text
//! 0x004 u32 blocks, low half
//! 0x018 u32 log2(block size) - 10
//! 0x038 u16 magic, 0xEF53
//! 0x060 u32 features, 0x80 = 64-bit
//! 0x150 u32 blocks, high half, if 64-bit
//! ```

use std::fs::File;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::error::{DiskAction, DiskError};
use super::hang::{GuardLevel, run_guarded};
use super::mounts::{Mount, missing_mount, mount_of, read_mounts};
use super::tree_usage::tree_usage;
use crate::format::cursor::little_endian;

const BTRFS_MAGIC: u32 = 0x9123_683E;
const ZFS_MAGIC: u32 = 0x2FC1_2FC1;
/// The free space of a pool may change by this many bytes between two readings.
const POOL_DRIFT_BYTES: u64 = 16 << 20;

pub(super) const SIMULATED_FS_TYPE: &str = "simulated";
const SIMULATED_BLOCK: u64 = 4096;

const SUPERBLOCK_START: u64 = 1024;
const EXT_MAGIC: u64 = 0xEF53;
const EXT_IS_64_BIT: u64 = 0x80;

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
    pub read_only: bool,
    /// Whether the disk is rotational. `None` if that is unknown or the disk is virtual.
    pub rotational: Option<bool>,
    /// The mount options, comma-separated.
    pub options: String,
    /// The size of the underlying block device in bytes, if there is one.
    pub device_bytes: Option<u64>,
}

impl Volume {
    pub fn of(dir: &Path) -> Result<Self, DiskError> {
        let call = run_guarded(GuardLevel::Remote, DiskAction::Stat, dir, Self::read_unguarded);
        call.map_err(DiskError::of(DiskAction::Stat, dir))?
    }

    fn read_unguarded(dir: &Path) -> Result<Self, DiskError> {
        if let Some(simulated) = SimulatedVolume::containing(dir) {
            return Ok(simulated.volume());
        }
        let real = std::fs::canonicalize(dir).map_err(DiskError::of(DiskAction::Stat, dir))?;
        let device = std::fs::metadata(&real).map_err(DiskError::of(DiskAction::Stat, dir))?.dev();
        let mounts = read_mounts();
        let mount = mount_of(&mounts, &real);
        let major_minor = mount.map_or_else(|| major_minor_of(device), |mount| mount.device.clone());
        let source = mount.map_or("?", |mount| &mount.source).to_owned();
        Ok(Self {
            device,
            mount_point: mount.map_or_else(|| real.clone(), |mount| mount.mount_point.clone()),
            fs_type: mount.map_or("?", |mount| &mount.fs_type).to_owned(),
            read_only: mount.is_some_and(|mount| mount.read_only),
            rotational: is_device_rotational(&major_minor).or_else(|| is_source_rotational(&source)),
            options: mount.map_or_default(|mount| mount.options.clone()),
            device_bytes: device_bytes(&major_minor),
            source,
        })
    }

    /// Returns the mount point that `/etc/fstab` lists for `dir` if nothing is mounted there.
    pub(crate) fn missing_mount(dir: &Path) -> Option<PathBuf> {
        let real = std::fs::canonicalize(dir).ok().or_else(|| resolve_last_link(dir)).unwrap_or_else(|| dir.to_owned());
        let fstab = std::fs::read_to_string("/etc/fstab").unwrap_or_default();
        let mount_point = missing_mount(&fstab, &read_mounts(), &real)?;
        SimulatedVolume::containing(dir).is_none().then_some(mount_point)
    }

    /// Returns a key that is equal for volumes that share free space, such as subvolumes of one device.
    pub fn identity(&self) -> String {
        if self.source.starts_with("/dev/") { self.source.clone() } else { major_minor_of(self.pool_id()) }
    }

    /// Returns the error count that ext4 keeps for this device, or `None` for other file systems.
    pub(crate) fn ext4_error_count(&self) -> Option<u64> {
        ext4_counter(&self.device_name()?, "errors_count")
    }

    /// Returns the kernel's name of the block device (`sdb1`).
    pub fn device_name(&self) -> Option<String> {
        let major_minor = major_minor_of(self.device);
        let link = std::fs::canonicalize(Path::new("/sys/dev/block").join(major_minor)).ok()?;
        Some(link.file_name()?.to_str()?.to_owned())
    }

    /// Returns whether this is a network file system, where locks and syncs give weaker guarantees.
    pub(crate) fn is_network(&self) -> bool {
        const NETWORK: [&str; 10] =
            ["nfs", "nfs4", "cifs", "smb3", "smbfs", "ceph", "glusterfs", "lustre", "9p", "afs"];
        const NETWORK_FUSE: [&str; 4] = ["fuse.sshfs", "fuse.glusterfs", "fuse.ceph", "fuse.s3fs"];
        NETWORK.contains(&self.fs_type.as_str()) || NETWORK_FUSE.contains(&self.fs_type.as_str())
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
        let mut own_lines = mounts.lines().filter(|line| line.split(' ').nth(4) == self.mount_point.to_str());
        self.mount_point == Path::new("/") || own_lines.any(|line| line.contains("/kubernetes.io~empty-dir/"))
    }

    /// Returns a number that is equal for all volumes that share their free space.
    pub(crate) fn pool_id(&self) -> u64 {
        match self.fs_type.as_str() {
            "btrfs" | "zfs" => pool_device(&self.mount_point).unwrap_or(self.device),
            _ => self.device,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VolumeSpace {
    /// The capacity in bytes.
    pub total: u64,
    /// Bytes that this process may still use.
    pub free: u64,
    /// The free bytes, including those reserved for root.
    pub free_with_reserve: u64,
    /// Bytes that a process without privileges may still use.
    pub free_user: u64,
    /// The total number of inodes, or `None` if the file system allocates them on demand.
    pub inodes: Option<u64>,
    /// The block size in bytes.
    pub block_bytes: u64,
    /// The number of free inodes, or `None` if the file system allocates them on demand.
    pub free_inodes: Option<u64>,
}

impl VolumeSpace {
    /// Reads the capacity and free space of the volume that holds `path`.
    pub(crate) fn of(path: &Path) -> Result<Self, DiskError> {
        let call = run_guarded(GuardLevel::Remote, DiskAction::Stat, path, Self::read_unguarded);
        call.map_err(DiskError::of(DiskAction::Stat, path))?
    }

    fn read_unguarded(path: &Path) -> Result<Self, DiskError> {
        if let Some(simulated) = SimulatedVolume::containing(path) {
            return Ok(simulated.space());
        }
        let stat = rustix::fs::statvfs(path).map_err(|error| DiskError::new(DiskAction::Stat, path, error.into()))?;
        let block_bytes = stat.f_frsize.max(1);
        let free_blocks = if rustix::process::geteuid().is_root() {
            free_for_root(path, stat.f_bfree, stat.f_bavail)
        } else {
            stat.f_bavail
        };
        Ok(Self {
            total: stat.f_blocks.saturating_mul(block_bytes),
            free: free_blocks.saturating_mul(block_bytes),
            free_with_reserve: stat.f_bfree.saturating_mul(block_bytes),
            free_user: stat.f_bavail.saturating_mul(block_bytes),
            inodes: (stat.f_files > 0).then_some(stat.f_files),
            block_bytes,
            // File systems such as btrfs report 0 of 0 inodes.
            free_inodes: (stat.f_files > 0).then_some(stat.f_favail),
        })
    }

    /// Returns the bytes that root may still use on this volume, which holds `path`.
    pub(crate) fn usable_by_root(&self, path: &Path) -> u64 {
        let blocks = |bytes: u64| bytes / self.block_bytes;
        free_for_root(path, blocks(self.free_with_reserve), blocks(self.free_user)) * self.block_bytes
    }
}

/// Returns the blocks that root may use, given the free blocks and those that any user may use.
///
/// ext4 counts the blocks that it keeps for its metadata as free, so a full one shows up to 16 MiB that is unusable.
fn free_for_root(path: &Path, free: u64, available: u64) -> u64 {
    let is_ext4 = rustix::fs::statfs(path).is_ok_and(|stat| u64::try_from(stat.f_type) == Ok(EXT_MAGIC));
    if !is_ext4 {
        return free;
    }
    let device = std::fs::metadata(path).map_or(0, |metadata| metadata.dev());
    let reserve = ext4_reserve(Path::new("/sys"), &major_minor_of(device));
    free.saturating_sub(reserve).max(available)
}

/// Reads the blocks that ext4 keeps for itself on a device. Without sysfs, it returns the largest default.
fn ext4_reserve(sys: &Path, major_minor: &str) -> u64 {
    const MAX_DEFAULT: u64 = 4096;
    let read = || {
        let device = std::fs::read_link(sys.join("dev/block").join(major_minor)).ok()?;
        read_number(&sys.join("fs/ext4").join(device.file_name()?).join("reserved_clusters"))
    };
    read().unwrap_or(MAX_DEFAULT)
}

/// Reads a counter that ext4 keeps for the device with the kernel's name `device`.
pub(super) fn ext4_counter(device: &str, name: &str) -> Option<u64> {
    read_number(&Path::new("/sys/fs/ext4").join(device).join(name))
}

fn read_number(path: &Path) -> Option<u64> {
    std::fs::read_to_string(path).ok()?.trim().parse().ok()
}

fn device_bytes(major_minor: &str) -> Option<u64> {
    read_number(&Path::new("/sys/dev/block").join(major_minor).join("size"))?.checked_mul(512)
}

fn is_device_rotational(major_minor: &str) -> Option<bool> {
    is_rotational(&Path::new("/sys/dev/block").join(major_minor))
}

/// Asks by the device file, for file systems such as btrfs that report a virtual device number.
fn is_source_rotational(source: &str) -> Option<bool> {
    let metadata = std::fs::metadata(source).ok()?;
    is_device_rotational(&major_minor_of(metadata.rdev()))
}

/// Returns whether a sysfs device is rotational. A partition takes the value of its disk, and a stacked device is
/// rotational if any member is.
fn is_rotational(device: &Path) -> Option<bool> {
    let real = std::fs::canonicalize(device).ok()?;
    if is_virtual(&real) {
        return None;
    }
    let members = std::fs::read_dir(real.join("slaves")).into_iter().flatten();
    let members: Vec<Option<bool>> = members.filter_map(|entry| Some(is_rotational(&entry.ok()?.path()))).collect();
    if !members.is_empty() {
        return members.into_iter().flatten().reduce(|one, other| one | other);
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

fn major_minor_of(device: u64) -> String {
    format!("{}:{}", rustix::fs::major(device), rustix::fs::minor(device))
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
fn resolve_last_link(path: &Path) -> Option<PathBuf> {
    let resolve = |link: &Path| Some(link.parent()?.join(link.read_link().ok()?).join(path.strip_prefix(link).ok()?));
    path.ancestors().find_map(resolve)
}

/// Returns a number that is equal for all paths that share their free space.
pub(crate) fn pool_id_of(path: &Path) -> Option<u64> {
    if let Some(simulated) = SimulatedVolume::containing(path) {
        return Some(simulated.device);
    }
    let device = std::fs::metadata(path).ok()?.dev();
    // Subvolumes and datasets have anonymous devices. Reading the mount table for others would be wasted.
    let is_pooled = rustix::fs::major(device) == 0
        && rustix::fs::statfs(path).is_ok_and(|stat| matches!(u32::try_from(stat.f_type), Ok(BTRFS_MAGIC | ZFS_MAGIC)));
    let pool = if is_pooled { path.canonicalize().ok().and_then(|real| pool_device(&real)) } else { None };
    Some(pool.unwrap_or(device))
}

/// Returns the device that stands for the pool of `real`, a path without links. The mount table has one device for all
/// subvolumes of btrfs, although `stat` gives each its own.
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
    let own_free = free(own)?;
    mounts.iter().find(|mount| {
        mount.fs_type == own.fs_type
            && mount.source.split('/').next() == own.source.split('/').next()
            && free(mount).is_some_and(|other_free| other_free.abs_diff(own_free) <= POOL_DRIFT_BYTES + own_free / 100)
    })
}

static SIMULATED_VOLUMES: OnceLock<Vec<SimulatedVolume>> = OnceLock::new();

/// A directory of a demo that counts as a volume.
struct SimulatedVolume {
    dir: PathBuf,
    capacity: u64,
    /// No real device has this number.
    device: u64,
}

impl SimulatedVolume {
    fn containing(path: &Path) -> Option<&'static Self> {
        let volumes = SIMULATED_VOLUMES.get()?;
        let real = path.canonicalize().ok()?;
        volumes.iter().find(|volume| real.starts_with(&volume.dir)).filter(|volume| volume.capacity > 0)
    }

    fn volume(&self) -> Volume {
        Volume {
            device: self.device,
            mount_point: self.dir.clone(),
            fs_type: SIMULATED_FS_TYPE.to_owned(),
            source: "demo".to_owned(),
            read_only: false,
            rotational: None,
            options: "rw,noatime".to_owned(),
            device_bytes: None,
        }
    }

    fn space(&self) -> VolumeSpace {
        let nested = SIMULATED_VOLUMES.get().into_iter().flatten().filter(|volume| volume.capacity > 0);
        let nested = nested.filter(|volume| volume.dir != self.dir && volume.dir.starts_with(&self.dir));
        let nested_bytes: u64 = nested.map(|volume| tree_usage(&volume.dir).allocated).sum();
        let free = self.capacity.saturating_sub(tree_usage(&self.dir).allocated.saturating_sub(nested_bytes));
        VolumeSpace {
            total: self.capacity,
            free,
            free_with_reserve: free,
            free_user: free,
            inodes: None,
            block_bytes: SIMULATED_BLOCK,
            free_inodes: None,
        }
    }
}

/// Makes this process treat each directory as a volume of that many bytes. The first one that contains a path holds it.
/// A directory with 0 bytes keeps its real volume.
pub(crate) fn simulate_volumes(real_dirs: Vec<(PathBuf, u64)>) {
    let volumes = real_dirs.into_iter().zip(0..).map(|((dir, capacity), index)| SimulatedVolume {
        dir,
        capacity,
        device: u64::MAX / 2 - index,
    });
    SIMULATED_VOLUMES.get_or_init(|| volumes.collect());
}

/// Returns the size of the file system that holds `dir`, or `None` unless `device` is its readable ext device.
pub(crate) fn ext_file_system_bytes(device: &Path, dir: &Path) -> Option<u64> {
    let node = std::fs::metadata(device).ok()?;
    if !node.file_type().is_block_device() || node.rdev() != std::fs::metadata(dir).ok()?.dev() {
        return None;
    }
    let mut block = [0; 1024];
    let file = File::open(device).ok()?;
    file.read_exact_at(&mut block, SUPERBLOCK_START).ok()?;
    size_in_ext_superblock(&block)
}

pub(crate) fn size_in_ext_superblock(block: &[u8]) -> Option<u64> {
    let number = |at, len| little_endian(block, at, len);
    if number(0x38, 2)? != EXT_MAGIC {
        return None;
    }
    let high = match number(0x60, 4)? & EXT_IS_64_BIT {
        0 => 0,
        _ => number(0x150, 4)?,
    };
    let block_bytes = 2_u64.checked_pow(u32::try_from(number(0x18, 4)? + 10).ok()?)?;
    ((high << 32) | number(0x04, 4)?).checked_mul(block_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::parse_mount;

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
        assert_eq!(resolve_last_link(&dir.path().join("link/logs")), Some("/absent/kafka/logs".into()));
    }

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
