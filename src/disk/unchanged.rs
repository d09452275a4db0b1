//! Proves that a file has not changed since it was read, so that the saved result of a scan can be used again.
//!
//! While a local file system stays mounted, each write sets a file's change time, and no user can set that back.

use std::fs::{File, read_to_string};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::fs::{AtFlags, CWD, StatxFlags, statx};

use super::plain_file::PlainFile;
use super::storage::{FileStat, ReadAt, RealStorage, Storage as _};
use super::volume::Volume;

/// The kernel's clock for file times advances at least this often.
const CLOCK_TICK: Duration = Duration::from_millis(50);
/// Asks `statx` for a mount id that is never reused (Linux 6.8).
const STATX_MNT_ID_UNIQUE: u32 = 0x4000;

/// One version of a file's contents, within one [`mount_identity`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileVersion {
    pub(crate) device: u64,
    pub(crate) inode: u64,
    pub(crate) len: u64,
    pub(crate) mtime_ns: i64,
    pub(crate) changed_ns: i64,
}

impl FileVersion {
    pub(crate) fn of(path: &Path) -> Option<Self> {
        RealStorage.stat(path).ok().as_ref().map(Self::from_stat)
    }

    pub(crate) fn of_open_file(file: &File) -> Option<Self> {
        let stat = rustix::fs::fstat(file).ok()?;
        Some(Self::from_stat(&super::listing::file_stat(&stat)))
    }

    fn from_stat(stat: &FileStat) -> Self {
        Self {
            device: stat.device,
            inode: stat.inode,
            len: stat.len,
            mtime_ns: stat.mtime_ns,
            changed_ns: stat.changed_ns,
        }
    }

    /// Sleeps until the clock has passed the file's change time by one tick, and returns this version. A write within
    /// the same tick would keep the change time, and go unnoticed. Returns `None` if the change time is in the future.
    #[expect(clippy::disallowed_methods, reason = "the kernel stamps files with the real clock")]
    pub(crate) fn after_clock_tick(self) -> Option<Self> {
        let changed = Duration::from_nanos(u64::try_from(self.changed_ns).ok()?);
        let age = SystemTime::now().duration_since(UNIX_EPOCH + changed).ok()?;
        // ext4 with small inodes keeps only whole seconds.
        let resolution = CLOCK_TICK + Duration::from_secs(u64::from(changed.subsec_nanos() == 0));
        std::thread::sleep(resolution.saturating_sub(age));
        Some(self)
    }
}

/// An open file, and what distinguishes it from every other file of its volume, also after a reboot.
pub(crate) struct IdentifiedFile {
    pub(crate) file: Box<dyn ReadAt>,
    pub(crate) version: FileVersion,
    pub(crate) owner: u32,
    /// The inode number with its generation and birth time, as text. It is `None` if the file system reports neither,
    /// because a new file could then have the same number unnoticed.
    pub(crate) identity: Option<String>,
}

impl IdentifiedFile {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let plain = PlainFile::open(path)?;
        let stat = super::listing::file_stat(&rustix::fs::fstat(&*plain.file)?);
        let birth = statx(&*plain.file, "", AtFlags::EMPTY_PATH, StatxFlags::BTIME)
            .ok()
            .filter(|stat| stat.stx_mask & StatxFlags::BTIME.bits() != 0)
            .map(|stat| (stat.stx_btime.tv_sec, stat.stx_btime.tv_nsec));
        let generation_and_birth = (generation(&plain.file), birth);
        let is_distinct = generation_and_birth != (None, None);
        Ok(Self {
            identity: is_distinct.then(|| format!("{} {generation_and_birth:?}", stat.inode)),
            version: FileVersion::from_stat(&stat),
            owner: stat.uid,
            file: Box::new(plain),
        })
    }
}

#[expect(unsafe_code, reason = "no crate in use wraps this ioctl")]
fn generation(file: &File) -> Option<nix::libc::c_long> {
    let mut generation: nix::libc::c_long = 0;
    // SAFETY: the call writes at most one `long` to `generation`, which outlives it. `file` keeps the descriptor open.
    let answer = unsafe { nix::libc::ioctl(file.as_raw_fd(), nix::libc::FS_IOC_GETVERSION, &raw mut generation) };
    (answer == 0).then_some(generation)
}

/// Returns a text that changes when the host restarts or the volume of `dir` is mounted again.
///
/// It is `None` if that cannot be known, or if files can change without this kernel, as on NFS and FUSE.
pub(crate) fn mount_identity(dir: &Path) -> Option<String> {
    let volume = Volume::of(dir).ok()?;
    let mount = match volume.fs_type.as_str() {
        "ext2" | "ext3" | "ext4" => sysfs_id("ext4", &volume).or_else(|| mount_id(dir))?,
        driver @ ("xfs" | "f2fs") => sysfs_id(driver, &volume).or_else(|| mount_id(dir))?,
        "btrfs" | "zfs" | "overlay" => mount_id(dir)?,
        // Its files end with the mount.
        "tmpfs" | super::volume::SIMULATED_FS_TYPE => String::new(),
        _ => return None,
    };
    let boot = read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(format!("{} {mount}", boot.trim()))
}

/// Returns a text that changes only if the volume of `dir` has lost its page cache: the boot id, and any known mount.
pub(crate) fn cache_identity(dir: &Path) -> String {
    let boot = read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let mount = Volume::of(dir).ok().and_then(|volume| sysfs_id(&volume.fs_type, &volume));
    format!("{} {}", boot.trim(), mount.unwrap_or_default())
}

/// Identifies the directory that the driver creates in sysfs for each mount. Unlike a mount id, it is the same in every
/// container. Linux before 4.14 reuses its number.
fn sysfs_id(driver: &str, volume: &Volume) -> Option<String> {
    let release = read_to_string("/proc/sys/kernel/osrelease").ok()?;
    let numbers = release.split('.').map_while(|part| part.parse::<u32>().ok());
    let path = Path::new("/sys/fs").join(driver).join(volume.device_name()?);
    let inode = path.metadata().ok()?.ino();
    numbers.ge([4, 14]).then(|| format!("sysfs {inode}"))
}

fn mount_id(dir: &Path) -> Option<String> {
    let fields = StatxFlags::from_bits_retain(STATX_MNT_ID_UNIQUE);
    let stat = statx(CWD, dir, AtFlags::empty(), fields).ok()?;
    (stat.stx_mask & STATX_MNT_ID_UNIQUE != 0).then(|| format!("mount {}", stat.stx_mnt_id))
}
