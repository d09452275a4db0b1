//! File system access: listing, reading and locking log dirs, and inspecting volumes and processes.
//!
//! This is the only layer that opens Kafka's files, and it changes them only through [`Storage`].

mod cached_storage;
mod deleted_segments;
mod error;
pub(crate) mod files;
mod foreign_files;
mod hang;
mod links;
mod listing;
mod lock;
mod log_dir;
mod mount_history;
mod mounts;
mod open_files;
mod ownership;
mod plain_file;
mod private_dir;
mod private_mount;
mod rate_limit;
pub(crate) mod read_progress;
mod reclaimable;
mod segment_bytes;
mod session;
mod space_holders;
mod storage;
mod tree_usage;
mod unchanged;
pub(crate) mod unpack;
mod user;
mod volume;
mod volume_sync;
mod workers;

pub(crate) use cached_storage::CachedStorage;
pub(crate) use deleted_segments::{DeletedSegment, HeldSegment, HeldSegments};
pub(crate) use error::if_exists;
pub(crate) use foreign_files::UserFileAccess;
pub(crate) use hang::{
    become_idle_reader, has_stuck_call, is_answering_dir, report_hangs_to, run_with_timeout, spawn_without_signals,
    unless_hung, watch_failing_dir, watch_log_dirs,
};
pub(crate) use links::{check_container_links, refuse_links_below};
pub(crate) use listing::PackedListing;
pub(crate) use lock::LockError;
pub(crate) use log_dir::{CHECK_LOG_DIRS_HINT, LogDirListing, NamedBy, SubDir, is_log_dir, not_a_log_dir_text};
pub(crate) use mount_history::{FileTimes, MountHistory, is_written_out};
#[cfg(feature = "testing")]
pub(crate) use mounts::parse_mount;
pub(crate) use mounts::{dirs_mounted_by_containers, mount_of, mounts_seen_from_here, read_mounts};
pub(crate) use open_files::{DeletedOpenFile, deleted_files_of, deleted_open_files};
pub(crate) use ownership::{BrokerUser, InheritedAttributes, NewOwner, may_give_to_group};
pub(crate) use plain_file::PAGE_BYTES;
pub(crate) use private_dir::PrivateDir;
pub(crate) use private_mount::{
    enter_user_namespace, mount_private_tmpfs, remount_read_only, resize_private_tmpfs, unmount_private_tmpfs,
};
pub(crate) use rate_limit::sleep_unless_stopped;
pub(crate) use read_progress::ReadTally;
pub(crate) use reclaimable::{ContainerDirs, MIN_RECLAIMABLE_BYTES, OtherFile, deletable_files, other_files};
pub(crate) use segment_bytes::WINDOW_BYTES;
pub(crate) use session::{confine_changes, confined_to, forbid_changes, read_only_reason};
pub(crate) use space_holders::{ExtentCheck, HolderSearch, SpaceHolder};
pub(crate) use storage::{DiskEntryKind, DiskView, append_to_file};
pub(crate) use tree_usage::{TreeUsage, tree_usage};
pub(crate) use unchanged::{FileVersion, IdentifiedFile, cache_identity, mount_identity};
pub(crate) use unpack::unpack;
pub(crate) use user::User;
#[cfg(feature = "testing")]
pub(crate) use volume::size_in_ext_superblock;
pub(crate) use volume::{VolumeSpace, ext_file_system_bytes, is_on_parents_mount, pool_id_of, simulate_volumes};
pub(crate) use volume_sync::VolumeSync;
pub(crate) use workers::{MAX_PARALLEL_READS, cpu_thread_count, map_parallel_reads, release_free_memory, run_workers};

pub use error::{DiskAction, DiskError};
pub use lock::{LockState, LogDirLock, lock_state};
pub use open_files::{users_in, writers_in};
pub use ownership::Ownership;
pub use rate_limit::ReadRateLimiter;
pub use segment_bytes::{ReadOptions, SegmentBytes, WindowBuffer};
pub use storage::{CopyRange, FileStat, ListedEntry, ReadAt, RealStorage, Storage};
pub use volume::Volume;
