//! The measured usage and state of a log dir and its volume.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::format::file_name::PartitionFile;
use crate::log::{GapSearch, Usage, UsageByKind, UsageKind};
use crate::terms::{CommandLine, FileError, Timestamp};

/// Allocation beyond a segment's length counts as preallocation from this many bytes on. Less is only block rounding.
pub(crate) const MIN_PREALLOCATED: u64 = 64 << 10;

/// The bytes appended to a log recently, estimated from the times of its segments. Deletions are not included.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Written {
    /// The bytes appended in the last 10 minutes.
    pub minutes: u64,
    /// The bytes appended in the last 24 hours.
    pub day: u64,
}

/// The disk usage of one subdirectory of a log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogUsage {
    pub name: String,
    pub kind: UsageKind,
    /// The usage of its files, by category.
    pub usage: UsageByKind,
    pub segments: u64,
    /// Its `.log` files: logical and allocated bytes.
    pub data: Usage,
    /// Its indexes: logical and allocated bytes.
    pub indexes: Usage,
    /// The unallocated bytes of its `.log` files: a preallocated end, or a hole.
    pub holes: u64,
    /// When a segment was last written to.
    pub written_at: Option<Timestamp>,
    pub written: Written,
    /// Whether it is on another volume than its log dir, through a mount or a link.
    pub elsewhere: bool,
    /// The error, if it could not be inspected.
    pub error: Option<FileError>,
    /// The offset gaps between segments. Compacted logs and logs of a running broker are not searched.
    pub gaps: GapSearch,
}

impl LogUsage {
    /// Returns the bytes that are allocated after the ends of its `.log` files, unless whole blocks explain them.
    fn allocated_after_ends(&self) -> u64 {
        let beyond = self.data.allocated.saturating_add(self.holes).saturating_sub(self.data.len);
        if beyond > self.segments.saturating_mul(MIN_PREALLOCATED) { beyond } else { 0 }
    }

    /// Returns the topic that it belongs to, if its name gives one.
    pub fn topic(&self) -> Option<String> {
        Self::topic_of_dir(&self.name)
    }

    pub(crate) fn topic_of_dir(dir_name: &str) -> Option<String> {
        let name = crate::format::file_name::DirName::parse(dir_name);
        name.partition().map(|partition| partition.topic.clone())
    }
}

/// The disk usage of one file in a subdirectory of a log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileUsage {
    /// The file name, without its directory.
    pub name: String,
    pub kind: UsageKind,
    /// The base offset, if the file belongs to a segment.
    pub base_offset: Option<i64>,
    /// Whether it is a segment's `.log`.
    pub is_log: bool,
    pub usage: Usage,
    /// When it was last written to.
    pub written_at: Timestamp,
}

/// An entry in a log dir that is not Kafka's.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForeignEntry {
    /// Its path inside the log dir.
    pub name: String,
    pub usage: Usage,
    /// Whether it prevents startup, as a directory that is not a partition does.
    #[serde(rename = "stops_boot")]
    pub stops_startup: bool,
}

/// The disk usage of a log dir's contents.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DirUsage {
    /// The subdirectories that were inspected so far.
    pub logs: Vec<LogUsage>,
    /// The usage of Kafka's top-level files.
    pub own: Usage,
    pub foreign: Vec<ForeignEntry>,
    /// Whether the inspection is complete.
    pub is_whole: bool,
}

impl DirUsage {
    /// Returns the usage by category, counting only the log dir's own volume.
    pub(crate) fn by_kind(&self) -> UsageByKind {
        let mut sum = UsageByKind::default();
        for log in self.logs.iter().filter(|log| !log.elsewhere) {
            sum.merge(&log.usage);
        }
        sum.add(UsageKind::Own, self.own);
        for entry in &self.foreign {
            sum.add(UsageKind::Foreign, entry.usage);
        }
        sum
    }
}

/// The size and free space of a file system, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpaceFacts {
    pub total: u64,
    /// Free for a process without privileges, such as the broker.
    pub free: u64,
    /// Free for root: more where blocks are reserved.
    pub free_root: u64,
    /// The total number of inodes, if the file system has a fixed number.
    pub inodes: Option<u64>,
    /// The number of free inodes, if the file system has a fixed number.
    pub free_inodes: Option<u64>,
}

impl SpaceFacts {
    /// With fewer free inodes, Kafka cannot create the files that it needs at startup.
    const MIN_INODES: u64 = 16;
    /// Fewer free inodes get a warning. Even a broker with few partitions uses them up within a few dozen segments.
    pub(crate) const MIN_SPARE_INODES: u64 = 100;

    pub(crate) fn is_out_of_inodes(&self) -> bool {
        self.free_inodes.is_some_and(|free| free < Self::MIN_INODES)
    }

    pub(crate) fn used(&self) -> u64 {
        self.total.saturating_sub(self.free_root)
    }

    pub(crate) fn reserved(&self) -> u64 {
        self.free_root.saturating_sub(self.free)
    }

    /// Returns the bytes that can be written until the volume is `full_at` percent full.
    pub(crate) fn free_below(&self, full_at: u64) -> u64 {
        let usable = self.used().saturating_add(self.free);
        let above_full = u128::from(usable) * u128::from(100 - full_at.min(100)) / 100;
        self.free.saturating_sub(u64::try_from(above_full).unwrap_or(u64::MAX))
    }

    /// Returns the used percentage of the space that is available to the broker, rounded up as in `df`.
    pub(crate) fn used_percent(&self) -> u64 {
        let usable = self.used().saturating_add(self.free);
        if usable == 0 {
            return 0;
        }
        let share = u128::from(self.used()) * 100;
        u64::try_from(share.div_ceil(u128::from(usable))).unwrap_or(100)
    }
}

/// A condition that limits or prevents Kafka's use of a log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DirProblem {
    /// The dir cannot be accessed.
    Missing {
        cause: FileError,
    },
    /// A mount point in `/etc/fstab` is not mounted.
    NotMounted {
        mount_point: PathBuf,
    },
    /// The broker has taken the dir offline.
    Offline {
        /// The time from the broker's server log. `None` if only the released lock shows it.
        since: Option<Timestamp>,
        /// The first error.
        cause: Option<String>,
    },
    ReadOnly,
    /// The kernel reports I/O errors of its device.
    Failing {
        errors: u64,
        /// The text of the latest error.
        last: String,
    },
    /// No new replica is placed on it.
    Cordoned,
}

/// The deleted files that one process still has open.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenDeletedFiles {
    pub pid: u32,
    /// The process name.
    pub command: String,
    pub files: u64,
    /// Bytes on the volume.
    pub allocated: u64,
    pub largest: PathBuf,
}

impl OpenDeletedFiles {
    /// The advice for files that may have the last copy of their records.
    pub(crate) fn save_first_advice() -> String {
        format!(
            "A restart frees the space and destroys the records. Save them first: {}",
            CommandLine::quarantine_save()
        )
    }

    /// Checks whether the largest file is a segment that Kafka has not deleted itself.
    pub(crate) fn has_segment(&self) -> bool {
        PartitionFile::parse(&self.largest.file_name().unwrap_or_default().to_string_lossy()).is_log()
    }

    /// Checks whether the largest file is one that Kafka has deleted itself.
    pub(crate) fn has_renamed_segment(&self) -> bool {
        let name = self.largest.file_name().unwrap_or_default().to_string_lossy();
        PartitionFile::parse(&name) == PartitionFile::Deleted
    }
}

/// The measured state of a log dir and its volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeFacts {
    /// The log dir, as the configuration names it.
    pub dir: PathBuf,
    /// An identifier of the volume. `None` if the dir cannot be accessed.
    pub volume: Option<String>,
    pub mount_point: Option<PathBuf>,
    pub fs_type: Option<String>,
    /// The device or export.
    pub source: Option<String>,
    pub options: String,
    pub space: Option<SpaceFacts>,
    pub device_bytes: Option<u64>,
    pub problems: Vec<DirProblem>,
    pub usage: DirUsage,
    /// The deleted files on the volume that are still open.
    pub held: Vec<OpenDeletedFiles>,
}

impl VolumeFacts {
    pub(crate) fn is_missing(&self) -> bool {
        self.problems.iter().any(|problem| matches!(problem, DirProblem::Missing { .. }))
    }

    /// Returns the bytes that the file system has reserved for future writes to a partition's segments, as XFS does.
    pub(crate) fn preallocated_in(&self, log: &LogUsage) -> u64 {
        // The allocated size on ZFS includes parity and padding, which never come back.
        let is_zfs = self.fs_type.as_deref() == Some("zfs");
        if is_zfs || log.elsewhere || log.kind.is_leftover() { 0 } else { log.allocated_after_ends() }
    }

    /// Returns the preallocated bytes of the partitions whose kind `is_counted`.
    pub(crate) fn preallocated(&self, is_counted: impl Fn(UsageKind) -> bool) -> u64 {
        let logs = self.usage.logs.iter().filter(|log| is_counted(log.kind));
        logs.map(|log| self.preallocated_in(log)).sum()
    }
}
