//! File system access: listing, reading and locking log dirs, and inspecting volumes and processes.
//!
//! This is the only layer that opens Kafka's files, and it changes them only through [`Storage`].

pub(crate) mod activity;
mod allocator;
mod container_data;
mod deleted;
mod direct;
mod error;
pub(crate) mod files;
mod foreign_files;
mod hang;
mod held;
mod io_priority;
mod links;
mod listing;
mod lock;
mod log_dir;
mod log_dir_proof;
mod mount_history;
mod mounts;
mod new_owner;
mod open_files;
mod ownership;
mod packed_listing;
mod page_cache;
mod plain_file;
mod pool;
mod private_dir;
mod private_mount;
mod rate_limit;
mod read_tally;
mod reclaimable;
mod segment_bytes;
mod session;
mod simulated;
mod snapshot;
mod storage;
mod superblock;
mod tree_usage;
mod unchanged;
pub(crate) mod unpack;
mod user;
mod view;
mod volume;
mod volume_sync;
mod watchdog;
mod workers;

pub(crate) use allocator::release_free_memory;
pub(crate) use container_data::ContainerData;
pub(crate) use deleted::{DeletedSegment, HeldSegment, HeldSegments};
pub(crate) use direct::PAGE_BYTES;
pub(crate) use foreign_files::ForeignFiles;
pub(crate) use hang::{
    first_contact, has_stuck_call, is_answering_dir, report_hangs_to, spawn_without_signals, unless_hung,
    watch_failing_dir, watch_log_dirs,
};
pub(crate) use held::{Extents, HolderSearch, SpaceHolder};
pub(crate) use io_priority::become_idle_reader;
pub(crate) use links::{check_container_links, refuse_links_below};
pub(crate) use lock::{LOCK_FILE, LockError};
pub(crate) use log_dir::{LogDirListing, SubDir};
pub(crate) use log_dir_proof::{CHECK_LOG_DIRS, NamedBy, is_log_dir, not_a_log_dir_text};
pub(crate) use mount_history::{FileTimes, MountHistory, is_written_out};
pub(crate) use mounts::{dirs_mounted_by_containers, mount_of, mounts_seen_from_here, read_mounts};
pub(crate) use new_owner::{BrokerUser, NewOwner, may_give_to_group};
pub(crate) use open_files::{DeletedOpenFile, deleted_files_of, deleted_open_files};
pub(crate) use ownership::Inheritance;
pub(crate) use packed_listing::PackedListing;
pub(crate) use pool::pool_of;
pub(crate) use private_dir::PrivateDir;
pub(crate) use private_mount::{mount_private_tmpfs, resize_private_tmpfs, unmount_private_tmpfs};
pub(crate) use rate_limit::sleep_unless_stopped;
pub(crate) use read_tally::ReadTally;
pub(crate) use reclaimable::{MIN_RECLAIMABLE_BYTES, OtherFile, deletable_files, other_files};
pub(crate) use segment_bytes::WINDOW;
pub(crate) use session::{changes_forbidden, confine_changes, confined_to, forbid_changes};
pub(crate) use simulated::simulate_volumes;
pub(crate) use snapshot::Snapshot;
pub(crate) use storage::{EntryKind, append_to_file};
pub(crate) use superblock::ext_bytes;
pub(crate) use tree_usage::{TreeUsage, tree_usage};
pub(crate) use unchanged::{FileVersion, IdentifiedFile, cache_identity, mount_identity};
pub(crate) use unpack::{UnpackError, unpack};
pub(crate) use user::User;
pub(crate) use view::DiskView;
pub(crate) use volume::{VolumeSpace, is_on_parents_mount};
pub(crate) use volume_sync::VolumeSync;
pub(crate) use workers::{MAX_WAITING, cores, map_while_waiting, run_workers};

pub use error::{DiskAction, DiskError};
pub use lock::{LockState, LogDirLock, lock_state};
pub use open_files::{users_in, writers_in};
pub use ownership::Ownership;
pub(crate) use private_mount::{enter_user_namespace, remount_read_only};
pub use rate_limit::ReadRateLimiter;
pub use segment_bytes::{ReadOptions, SegmentBytes, WindowBuffer};
pub use storage::{FileStat, Listed, Piece, ReadAt, RealStorage, Storage};
pub use volume::Volume;
#[cfg(feature = "testing")]
pub(crate) use {mounts::parse_mount, superblock::ext_bytes_in};
