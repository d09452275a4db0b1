//! The inputs of the preflight rules, which are the pure functions that predict how Kafka's next startup will go. The
//! facts are gathered from file names, sizes and small files, without scanning segments.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::format::file_name::{DirName, FileKind, PartitionFile};
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::meta_properties::{MetaProperties, MetaPropertiesVersion};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::log::GapSearch;
use crate::metadata::MetadataImage;
use crate::plan::EntryKind;
use crate::terms::{FileError, KafkaVersion, Offset, Order, Timestamp, TopicPartition, Uuid};

/// Everything that Kafka's startup depends on. An unknown fact is `None`, and the rules that need it are skipped.
#[derive(Debug, Clone)]
pub(crate) struct StartupFacts {
    /// The Kafka release that will start.
    pub version: KafkaVersion,
    pub now: Timestamp,
    pub config: ConfigFacts,
    pub user: Option<StartupUser>,
    /// The entries of `log.dirs` in order, followed by the metadata log dir if it is separate.
    pub dirs: Vec<LogDirFacts>,
    pub host: HostFacts,
    /// The cluster metadata from this host's metadata log.
    pub image: Option<Arc<MetadataImage>>,
}

/// Where the cluster keeps its metadata.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum MetadataStore {
    /// In ZooKeeper. This value is also used if the mode is unknown.
    #[default]
    ZooKeeper,
    /// In the metadata log, of which other controllers have copies.
    Quorum,
    /// In the metadata log of this node alone.
    OnlyThisNode,
}

/// The relevant settings from `server.properties`.
#[derive(Debug, Clone, Default)]
pub(crate) struct ConfigFacts {
    pub file: Option<PathBuf>,
    /// `node.id` or `broker.id`.
    pub node_id: Option<i32>,
    /// The log dir that holds the metadata log.
    pub metadata_dir: Option<PathBuf>,
    pub metadata: MetadataStore,
    /// The 1-based line number of `log.dirs`.
    pub log_dirs_line: Option<usize>,
    /// Kafka's default log dir, if the configuration names none.
    pub default_log_dir: Option<PathBuf>,
    pub ports: Vec<PortFacts>,
    /// The configured controllers. Empty if they were not probed.
    pub controllers: Vec<ControllerFacts>,
    /// The heap that the log cleaner allocates at startup (`log.cleaner.dedupe.buffer.size`), in bytes. `None` if it
    /// allocates none.
    pub dedupe_buffer: Option<u64>,
    /// Whether the node is a controller without `controller.quorum.voters`, and so belongs to a dynamic quorum.
    pub is_dynamic_controller: bool,
}

/// A controller that the configuration names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ControllerFacts {
    /// The controller's address, as `HOST:PORT`.
    pub address: String,
    /// The config key that lists the controller.
    pub key: &'static str,
    pub is_self: bool,
    /// The connection error. `None` if the controller is reachable or is this node.
    pub connect_error: Option<String>,
}

/// A port that the broker will bind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PortFacts {
    /// The listener as the configuration names it (`PLAINTEXT://:9092`).
    pub listener: String,
    /// Whether this is a controller listener. Those are bound before the logs are loaded; the others after.
    pub is_controller: bool,
    /// The bind error, or `None` if the port can be bound.
    pub bind_error: Option<String>,
}

/// The OS user that the broker will run as.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StartupUser {
    pub uid: u32,
    /// Group ids, the primary one first.
    pub gids: Vec<u32>,
    /// The user's name, if it has one.
    pub name: String,
    /// How the user was determined, such as `User= of kafka.service` or `the owner of /d1/meta.properties`.
    pub source: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct OwnerAndMode {
    pub uid: u32,
    pub gid: u32,
    /// Permission bits.
    pub mode: u32,
}

impl StartupUser {
    /// Returns whether the user has all permission bits in `needed` (4 read, 2 write, 1 search). ACLs are ignored.
    pub(crate) fn has_access(&self, file: OwnerAndMode, needed: u32) -> bool {
        // The mode has three bits each for the owner, the group and the others.
        let shift = if file.uid == self.uid {
            6
        } else if self.gids.contains(&file.gid) {
            3
        } else {
            0
        };
        self.uid == 0 || (file.mode >> shift) & needed == needed
    }
}

/// A file that is read whole, such as a checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum SmallFile {
    #[default]
    Missing,
    Bytes(Vec<u8>),
    Unreadable(FileError),
}

impl SmallFile {
    pub(crate) fn bytes(&self) -> Option<&[u8]> {
        if let Self::Bytes(bytes) = self { Some(bytes) } else { None }
    }

    pub(crate) fn error(&self) -> Option<&FileError> {
        if let Self::Unreadable(error) = self { Some(error) } else { None }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EntryFacts {
    /// The file name, without its directory.
    pub name: String,
    pub kind: EntryKind,
    pub access: OwnerAndMode,
    pub len: u64,
    /// Modification time in ns since 1970.
    pub mtime_ns: i64,
    pub inode: u64,
    /// The number of entries in a directory that is not a partition. `None` if they were not counted.
    pub child_count: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DirListing {
    Listed,
    Missing,
    NotADir,
    Unreadable(FileError),
}

impl DirListing {
    pub(crate) fn error(&self) -> Option<&FileError> {
        if let Self::Unreadable(error) = self { Some(error) } else { None }
    }
}

/// The state of a log dir's `.lock`, which a running broker holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LockFacts {
    Absent,
    /// The file exists and is not locked.
    Free,
    /// A process holds the lock. Its pid is given if known.
    Held(Option<u32>),
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VolumeBacking {
    /// On a disk of this host.
    Disk,
    /// On another host, through a network file system.
    Network,
    /// In memory, so that a reboot loses it.
    Memory,
}

/// The volume under a log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LogDirVolume {
    pub device: u64,
    pub mount_point: PathBuf,
    pub fs_type: String,
    /// Mount options of the mount and of the file system.
    pub options: String,
    pub read_only: bool,
    pub backing: VolumeBacking,
    /// Bytes that a user without privileges may still use.
    pub available: u64,
    /// Bytes that root may still use.
    pub free: u64,
    pub block_size: u64,
    /// The number of free inodes. `None` if the file system allocates them dynamically.
    pub free_inodes: Option<u64>,
}

#[derive(Debug, Clone)]
pub(crate) struct LogDirFacts {
    /// The path as the operator wrote it.
    pub path: PathBuf,
    /// Whether the dir is in `log.dirs`. If not, it holds only the metadata log.
    pub has_logs: bool,
    pub listing: DirListing,
    pub access: OwnerAndMode,
    pub volume: Option<LogDirVolume>,
    /// The entries whose names are valid UTF-8, sorted by name.
    pub entries: Vec<EntryFacts>,
    /// `meta.properties`.
    pub meta: SmallFile,
    /// The offset checkpoints, each with its `.tmp` file.
    pub checkpoints: Vec<CheckpointFacts>,
    pub lock: LockFacts,
    /// Its partition dirs, `__cluster_metadata-0` too, sorted by name.
    pub partitions: Vec<PartitionFacts>,
    /// `quorum-state` of its `__cluster_metadata-0`.
    pub quorum_state: SmallFile,
}

#[derive(Debug, Clone)]
pub(crate) struct CheckpointFacts {
    pub name: &'static str,
    pub file: SmallFile,
    pub tmp: SmallFile,
}

#[derive(Debug, Clone)]
pub(crate) struct PartitionFacts {
    pub dir_name: String,
    pub parsed_name: DirName,
    pub access: OwnerAndMode,
    /// The error, if the directory cannot be listed.
    pub list_error: Option<FileError>,
    /// The entries, sorted by name.
    pub entries: Vec<EntryFacts>,
    /// `partition.metadata` and `leader-epoch-checkpoint`.
    pub metadata: SmallFile,
    pub epochs: SmallFile,
    /// The leader epochs found in the batches. They are read only if the checkpoint is unusable.
    pub epochs_in_log: Option<Vec<EpochEntry>>,
    /// The recovery point from a checkpoint that Kafka can read, or 0 if there is none.
    pub recovery_point: Offset,
    /// The offset gaps between segments. Compacted logs and logs of a running broker are not searched.
    pub gaps: GapSearch,
    /// Whether nothing shows that the log was ever compacted, so that each closed segment has had records.
    pub is_never_compacted: bool,
}

/// A segment, as far as its directory entries describe it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ListedSegment {
    pub base_offset: Offset,
    /// Bytes of its `.log`.
    pub bytes: u64,
    /// Bytes of its `.index`; `None` if that is missing.
    pub index_bytes: Option<u64>,
    /// The modification time, in ns since 1970.
    pub mtime_ns: i64,
}

impl PartitionFacts {
    /// Returns the partition, unless this is a `-stray`, `-future` or `-delete` dir.
    pub(crate) fn current_partition(&self) -> Option<&TopicPartition> {
        if let DirName::Normal(partition) = &self.parsed_name { Some(partition) } else { None }
    }

    pub(crate) fn topic_id(&self) -> Option<Uuid> {
        let metadata = PartitionMetadataFile::parse(self.metadata.bytes()?).ok()?;
        Some(metadata.topic_id)
    }

    pub(crate) fn leader_epochs(&self) -> Option<Vec<EpochEntry>> {
        leader_epoch_checkpoint::parse(self.epochs.bytes()?).ok()
    }

    pub(crate) fn last_epoch(&self) -> Option<EpochEntry> {
        self.leader_epochs()?.pop()
    }

    /// Returns the base offset and the end of each closed segment that has lost all its records.
    ///
    /// A compaction leaves empty segments too, with empty indexes. In other logs the index proves nothing, because a
    /// recovery trims it.
    pub(crate) fn emptied_segments(&self) -> Vec<(Offset, Offset)> {
        let segments = self.segments();
        let had_records =
            |segment: &ListedSegment| self.is_never_compacted || segment.index_bytes.is_some_and(|len| len > 0);
        let pairs = segments.iter().zip(segments.iter().skip(1));
        let emptied = pairs.filter(|(segment, _)| segment.bytes == 0 && had_records(segment));
        emptied.map(|(segment, next)| (segment.base_offset, next.base_offset)).collect()
    }

    pub(crate) fn segments(&self) -> Vec<ListedSegment> {
        let mut segments: Vec<ListedSegment> = Vec::new();
        // Many rules ask for the segments, and a suffix is much cheaper to compare than a name is to parse.
        let files = |suffix: &'static str| {
            let entries = self.entries.iter();
            entries.filter(move |entry| entry.kind == EntryKind::File && entry.name.ends_with(suffix))
        };
        for entry in files(".log") {
            if let PartitionFile::Segment { offset, kind: FileKind::Log } = PartitionFile::parse(&entry.name) {
                let EntryFacts { len, mtime_ns, .. } = *entry;
                segments.push(ListedSegment { base_offset: offset, bytes: len, index_bytes: None, mtime_ns });
            }
        }
        segments.order_by_key(|segment| segment.base_offset);
        for entry in files(".index") {
            if let PartitionFile::Segment { offset, kind: FileKind::Index } = PartitionFile::parse(&entry.name)
                && let Ok(index) = segments.binary_search_by_key(&offset, |segment| segment.base_offset)
                && let Some(segment) = segments.get_mut(index)
            {
                segment.index_bytes = Some(entry.len);
            }
        }
        segments
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.segments().iter().map(|segment| segment.bytes).sum()
    }

    /// Returns the segments that Kafka scans after an unclean shutdown: the one with the recovery point and all later
    /// ones.
    pub(crate) fn segments_to_scan(&self) -> Vec<ListedSegment> {
        if matches!(self.parsed_name, DirName::Delete(_)) {
            return Vec::new();
        }
        let mut segments = self.segments();
        let first = segments.iter().rposition(|segment| segment.base_offset <= self.recovery_point);
        segments.split_off(first.unwrap_or(0))
    }

    /// Returns whether this is the metadata log, which Kafka's `LogManager` does not load.
    pub(crate) fn is_metadata_log(&self) -> bool {
        self.parsed_name.is_cluster_metadata()
    }
}

impl LogDirFacts {
    pub(crate) fn meta_properties(&self) -> Option<MetaProperties> {
        MetaProperties::parse(self.meta.bytes()?).ok()
    }

    pub(crate) fn directory_id(&self) -> Option<Uuid> {
        self.meta_properties()?.directory_id
    }

    pub(crate) fn offset_checkpoint(&self, name: &str) -> Option<OffsetCheckpoint> {
        let checkpoint = self.checkpoints.iter().find(|checkpoint| checkpoint.name == name)?;
        OffsetCheckpoint::parse(checkpoint.file.bytes()?).ok()
    }

    /// Checks whether `meta.properties` has version 1, which is for KRaft.
    pub(crate) fn is_kraft(&self) -> bool {
        self.meta_properties().is_some_and(|meta| meta.version == MetaPropertiesVersion::V1)
    }

    /// Returns the directory `__cluster_metadata-0`.
    pub(crate) fn metadata_log(&self) -> Option<&PartitionFacts> {
        self.partitions.iter().find(|log| log.is_metadata_log())
    }

    /// Returns whether the dir has a clean shutdown marker.
    pub(crate) fn is_clean(&self) -> bool {
        self.entry(crate::format::file_name::CLEAN_SHUTDOWN_MARKER).is_some()
    }

    pub(crate) fn entry(&self, name: &str) -> Option<&EntryFacts> {
        let found = self.entries.binary_search_by(|entry| entry.name.as_str().cmp(name));
        self.entries.get(found.ok()?)
    }

    /// Returns the partition dirs that the log manager loads.
    pub(crate) fn logs(&self) -> impl Iterator<Item = &PartitionFacts> {
        let partitions = if self.has_logs { self.partitions.as_slice() } else { &[] };
        partitions.iter().filter(|log| !log.is_metadata_log())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ResourceLimit {
    /// The limit, in the unit of the resource.
    pub value: u64,
    /// Where the limit is set, such as `LimitNOFILE= of /etc/systemd/system/kafka.service line 9`.
    pub source: String,
}

/// A mount that the host is configured to have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ExpectedMount {
    pub mount_point: PathBuf,
    /// The device or other source to mount.
    pub source: String,
    /// Where the mount is configured, such as `/etc/fstab line 7` or `data.mount`.
    pub reported_by: String,
    pub is_mounted: bool,
    /// The mount error, if the system reports one.
    pub error: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct HostFacts {
    pub open_files: Option<ResourceLimit>,
    pub map_count: Option<u64>,
    /// The broker's heap, in bytes (`-Xmx`).
    pub heap: Option<ResourceLimit>,
    pub mounts: Vec<ExpectedMount>,
    /// The host's clock. `None` if the operator overrode the time.
    pub clock: Option<Timestamp>,
}

impl ConfigFacts {
    pub(crate) fn is_kraft(&self) -> bool {
        self.metadata != MetadataStore::ZooKeeper
    }
}

impl StartupFacts {
    /// Returns the partition dirs that the log manager loads, each with its log dir.
    pub(crate) fn logs(&self) -> impl Iterator<Item = (&LogDirFacts, &PartitionFacts)> {
        self.dirs.iter().flat_map(|dir| dir.logs().map(move |log| (dir, log)))
    }

    /// Returns the log dir that holds the metadata log, or should hold it.
    pub(crate) fn metadata_log_dir(&self) -> Option<&LogDirFacts> {
        let path = self.config.metadata_dir.as_ref()?;
        self.dirs.iter().find(|dir| dir.path == *path)
    }

    /// Returns whether this Kafka release empties a segment on any I/O error during its recovery.
    pub(crate) fn empties_on_io_error(&self) -> bool {
        self.version >= KafkaVersion::new(4, 0, 0)
    }

    /// Returns whether Kafka exits if `dir` fails. It does if `dir` holds the metadata log or is the only log dir.
    pub(crate) fn exits_on_failure_of(&self, dir: &Path) -> bool {
        let log_dirs = self.dirs.iter().filter(|other| other.has_logs).count();
        self.config.metadata_dir.as_deref() == Some(dir) || log_dirs <= 1
    }
}
