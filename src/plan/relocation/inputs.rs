//! The facts that a move between log dirs depends on.

use std::path::PathBuf;

use crate::plan::{ReplicaEvidence, StopState};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// A file of the partition's dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SourceFile {
    /// The file name, without its directory.
    pub name: String,
    pub len: u64,
    /// Bytes that it takes on its volume.
    pub allocated: u64,
    /// Whether it is a regular file with a name that a plan can store.
    pub is_plain: bool,
}

/// What already exists under the partition's name in the destination log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TargetCopy {
    /// The name is unused.
    Nothing,
    /// A directory whose `.log` files have the same names and bytes, left by an interrupted move.
    Whole,
    /// An entry with different contents.
    Other,
}

/// The free space on the destination volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FreeCapacity {
    /// The writable bytes, if known.
    pub bytes: Option<u64>,
    /// The free inodes. `None` if the file system allocates them dynamically.
    pub inodes: Option<u64>,
}

/// All that decides the relocation of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RelocationInputs {
    /// The partition, which is its dir's name too.
    pub topic_partition: TopicPartition,
    /// The source log dir.
    pub from: PathBuf,
    pub to: PathBuf,
    /// The files of its dir, sorted by name.
    pub files: Vec<SourceFile>,
    /// The reason why the directory cannot be moved, such as a link, a mount or a read error.
    pub immovable: Option<String>,
    /// Whether both log dirs are on the same file system and the same mount.
    pub same_volume: bool,
    /// What the target has under the partition's name.
    pub target: TargetCopy,
    /// The log dir that has a `-future` directory of the partition, if any.
    pub future_in: Option<PathBuf>,
    /// The free space on the destination volume.
    pub room: FreeCapacity,
    /// How the broker of the source's log dir stopped.
    pub stop: StopState,
    /// How the broker of the target's log dir stopped.
    pub target_stop: StopState,
    /// The `.log` bytes that Kafka rescans in the destination once its clean shutdown marker is removed.
    pub target_reads: u64,
    /// The recovery point of the source's checkpoint.
    pub recovery_point: Option<Offset>,
    /// The log start offset of the source's checkpoint.
    pub log_start_offset: Option<Offset>,
    /// What is known about the partition's other replicas, if anything.
    pub replicas: Option<ReplicaEvidence>,
    /// 32 hex digits that no other dir of these log dirs has in its name.
    pub id: String,
    pub now: Timestamp,
}
