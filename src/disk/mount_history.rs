//! Finds out how long a volume has been mounted, and whether writes to it have failed. None of it needs root.
//!
//! A file that was written during the current mount has not lost data in a power cut, because that ends the mount. The
//! host's uptime cannot show this, because a volume can be mounted again without a reboot.

use std::fs::read_to_string;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fiemap::{Fiemap, FiemapExtentFlags};
use procfs_core::process::{Stat, StatFlags};
use procfs_core::{FromRead as _, Uptime};

use super::files;
use super::volume::{Volume, ext4_counter};
use super::volume_sync::VolumeSync;

/// Older kernels cut the name of a thread after this many bytes.
const MAX_THREAD_NAME: usize = 15;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FileSystem {
    Ext4,
    Xfs,
}

/// The current mount of an ext4 or XFS volume.
#[derive(Debug)]
pub(crate) struct MountHistory {
    file_system: FileSystem,
    /// The kernel's name of the device.
    device: String,
    /// The mount began at this time or earlier.
    pub(crate) mounted_since: SystemTime,
    /// When `mounted_since` was measured.
    pub(crate) measured_at: SystemTime,
}

impl MountHistory {
    /// Returns `None` if the kernel hides the age of the mount, or would not report its failed writes.
    #[expect(clippy::disallowed_methods, reason = "the kernel stamps files with the real clock")]
    pub(crate) fn of(volume: &Volume) -> Option<Self> {
        if VolumeSync::outdated_kernel().is_some() {
            return None;
        }
        let device = volume.device_name()?;
        let (file_system, age) = match volume.fs_type.as_str() {
            "ext4" => {
                let journal = format!("jbd2/{device}-8");
                let age_by_transactions = || journal_age(&read_to_string(format!("/proc/fs/{journal}/info")).ok()?);
                (FileSystem::Ext4, kernel_thread_age(&journal).or_else(age_by_transactions)?)
            }
            "xfs" => (FileSystem::Xfs, kernel_thread_age(&format!("xfsaild/{device}"))?),
            _ => return None,
        };
        let measured_at = SystemTime::now();
        Some(Self { file_system, device, mounted_since: measured_at.checked_sub(age)?, measured_at })
    }

    /// Returns how many bytes were written to the volume since it was mounted. ext4 counts them only after a sync.
    pub(crate) fn written_bytes(&self) -> Option<u64> {
        match self.file_system {
            FileSystem::Ext4 => ext4_counter(&self.device, "session_write_kbytes")?.checked_mul(1024),
            FileSystem::Xfs => {
                let stats = read_to_string(format!("/sys/fs/xfs/{}/stats/stats", self.device)).ok()?;
                // The second number of this line counts the bytes of all `write` calls.
                let counters = stats.lines().find_map(|line| line.strip_prefix("xpc "))?;
                counters.split(' ').nth(1)?.parse().ok()
            }
        }
    }

    /// Checks whether ext4 may have counted an error or a warning, such as a failed write. XFS counts none.
    pub(crate) fn may_have_failed_writes(&self) -> bool {
        let counters = ["errors_count", "warning_count"];
        self.file_system == FileSystem::Ext4 && counters.iter().any(|name| ext4_counter(&self.device, name) != Some(0))
    }
}

/// Returns the age of the kernel thread that a mount starts. A container and `hidepid` hide it.
fn kernel_thread_age(name: &str) -> Option<Duration> {
    let processes: Vec<PathBuf> = std::fs::read_dir("/proc").ok()?.flatten().map(|entry| entry.path()).collect();
    let threads = processes.iter().filter_map(|dir| Stat::from_file(dir.join("stat")).ok());
    let starts = threads.filter_map(|stat| thread_start(&stat, name));
    // Several volumes can have the same shortened name, and the youngest thread is safe for all of them.
    let started = Duration::from_millis(starts.max()? * 1000 / rustix::param::clock_ticks_per_second());
    Uptime::from_file("/proc/uptime").ok()?.uptime_duration().checked_sub(started)
}

/// Returns the start time in clock ticks, if `stat` is that of the kernel thread `name`.
fn thread_start(stat: &Stat, name: &str) -> Option<u64> {
    let is_shortened = stat.comm.len() == MAX_THREAD_NAME && name.starts_with(&stat.comm);
    let has_name = stat.comm == name || is_shortened;
    let is_kernel_thread = stat.flags & StatFlags::PF_KTHREAD.bits() != 0;
    (has_name && is_kernel_thread).then_some(stat.starttime)
}

/// Returns a lower bound for the age of an ext4 mount: the number of its journal's transactions times their average
/// duration. They run one after another, so the mount is at least that old.
fn journal_age(info: &str) -> Option<Duration> {
    let transactions: u64 = info.split(' ').next()?.parse().ok()?;
    let average = info.lines().find_map(|line| line.trim().strip_suffix("ms running transaction"))?;
    Some(Duration::from_millis(transactions.checked_mul(average.parse().ok()?)?))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileTimes {
    pub(crate) created: SystemTime,
    pub(crate) modified: SystemTime,
    /// The last change of the inode. Unlike `modified`, no program can set it back.
    pub(crate) changed: SystemTime,
}

impl FileTimes {
    /// Fails with `Unsupported` if the file system keeps no birth time.
    pub(crate) fn of(path: &Path) -> io::Result<Self> {
        let stat = path.metadata()?;
        let changed = Duration::new(stat.ctime().unsigned_abs(), stat.ctime_nsec().try_into().unwrap_or(0));
        Ok(Self { created: stat.created()?, modified: stat.modified()?, changed: UNIX_EPOCH + changed })
    }
}

/// Checks that the disk has the first `len` bytes of a file whose volume was just synced.
///
/// A failed write leaves an unwritten extent, even if another program's sync has consumed the error.
pub(crate) fn is_written_out(path: &Path, len: u64) -> io::Result<bool> {
    let pending = FiemapExtentFlags::UNWRITTEN | FiemapExtentFlags::DELALLOC | FiemapExtentFlags::UNKNOWN;
    let mut written = 0;
    for extent in Fiemap::new(files::open(path)?) {
        let extent = extent?;
        if written >= len || extent.fe_logical > written || extent.fe_flags.intersects(pending) {
            break;
        }
        written = extent.fe_logical + extent.fe_length;
    }
    Ok(written >= len)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stat(name: &str, flags: u64) -> Stat {
        let line = format!("812 ({name}) S 2 0 0 0 -1 {flags} 0 0 0 0 0 3 0 0 20 0 1 0 4711{}", " 0".repeat(30));
        Stat::from_read(line.as_bytes()).unwrap()
    }

    #[test]
    fn only_a_kernel_thread_shows_the_start_of_a_mount() {
        assert_eq!(thread_start(&stat("xfsaild/sdb1", 2_129_984), "xfsaild/sdb1"), Some(4711));
        assert_eq!(thread_start(&stat("xfsaild/sdb1", 4_194_304), "xfsaild/sdb1"), None);
        assert_eq!(thread_start(&stat("xfsaild/sdb", 2_129_984), "xfsaild/sdb1"), None);
        assert_eq!(thread_start(&stat("xfsaild/nvme1n1", 2_129_984), "xfsaild/nvme1n1p2"), Some(4711));
    }

    #[test]
    fn a_journal_is_at_least_as_old_as_its_transactions() {
        let info = "14 transactions (12 requested), each up to 8192 blocks\naverage: \n  0ms waiting for transaction\n  \
                    0ms request delay\n  4988ms running transaction\n  0ms transaction was being locked\n";
        assert_eq!(journal_age(info), Some(Duration::from_millis(69_832)));
        assert_eq!(journal_age("0 transactions (0 requested), each up to 8192 blocks\n"), None);
    }
}
