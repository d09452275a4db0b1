//! The public items of `krescue::disk` at commit `b715774f`. Generated: do not edit.

use krescue::demo::{DemoError};
use krescue::disk::{DeletedOpenFile, DiskAction, DiskError, EntryKind, FileStat, Inheritance, Listed, LockError,
    LockState, LogDirListing, LogDirLock, Mount, Ownership, Pace, Piece, ReadAt, ReadManner, RealStorage, SegmentBytes,
    Storage, SubDir, TreeUsage, UnpackError, Volume, VolumeSpace, WindowBuffer, Writer};
use krescue::engine::{EngineError};
use krescue::format::archive::{ArchiveError};
use krescue::format::file_name::{DirName};
use krescue::terms::{Position};
use std::ffi::{CString};
use std::fmt::{Debug, Display};
use std::fs::{File};
use std::hash::{Hash};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64};

use crate::released::pins::Auto;

items!(krescue: disk);
items!(krescue::disk: DeletedOpenFile, DiskAction, DiskError, EntryKind, FileStat, HeldFile, Inheritance, LOCK_FILE,
    Listed, LockError, LockState, LogDirListing, LogDirLock, Mount, Ownership, Pace, Piece, ReadAt, ReadManner,
    ReadOptions, ReadRateLimiter, RealStorage, SegmentBytes, Storage, SubDir, TreeUsage, UnpackError, Volume,
    VolumeSpace, WINDOW, WindowBuffer, Writer, become_idle_reader, changes_forbidden, deleted_open_files,
    forbid_changes, held_files, lock_state, look_at_lock, mount_of, mount_private_tmpfs, needless_files, read_mounts,
    reclaimable_files, resize_private_tmpfs, tree_usage, unmount_private_tmpfs, unpack, users_in, writers_in);

fields!(DeletedOpenFile { pid: u32, command: String, file: PathBuf, allocated: u64, device: u64 });
alias!(krescue::disk::HeldFile = DeletedOpenFile);
implements!(DeletedOpenFile: Auto + Clone + Debug + Eq + PartialEq);

variants!(DiskAction { List, Stat, Open, Read, Write, Create, Copy, SetLen, Rename, Link, Remove, Sync, SetOwner,
    SetTime, Lock });
implements!(DiskAction: Auto + Clone + Copy + Debug + Display + Eq + Hash + PartialEq);

fields!(DiskError { action: DiskAction, path: PathBuf, position: Option<Position>, source: std::io::Error });
implements!(DiskError: Debug + Display + std::error::Error + Send + Sync + Unpin);
implements!(LockError: From<DiskError>);
implements!(UnpackError: From<DiskError>);
implements!(EngineError: From<DiskError>);
signature!(DiskError::sentence => fn(&DiskError) -> String);
signature!(DiskError::at => fn(DiskError, u64) -> DiskError);
signature!(DiskError::is_not_found => fn(&DiskError) -> bool);
signature!(DiskError::message => fn(&DiskError) -> String);
signature!(DiskError::new => fn(DiskAction, &Path, std::io::Error) -> DiskError);
compiles!(fn pin(action: DiskAction, path: &Path) -> impl FnOnce(std::io::Error) -> DiskError + '_ {
    DiskError::of(action, path) });

variants!(EntryKind { File, Dir, Other });
implements!(EntryKind: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(FileStat { kind: EntryKind, len: u64, allocated: u64, inode: u64, device: u64, mtime_ns: i64, changed_ns: i64,
    uid: u32, gid: u32, mode: u32 });
implements!(FileStat: Auto + Clone + Copy + Debug + Eq + PartialEq);

implements!(Inheritance: Auto + Clone + Debug + Eq + PartialEq);
signature!(Inheritance::of => fn(&Path) -> std::io::Result<Inheritance>);

constant!(krescue::disk::LOCK_FILE => &'static str);

fields!(Listed { name: String, is_utf8: bool, stat: FileStat });
implements!(Listed: Auto + Clone + Debug + Eq + PartialEq);

variants!(LockError { Held { dir: PathBuf, pid: Option<u32> }, Disk { 0: DiskError } });
implements!(LockError: Debug + Display + std::error::Error + From<DiskError> + Send + Sync + Unpin);

variants!(LockState { Free, Held { pid: Option<u32> } });
implements!(LockState: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(LogDirListing { path: PathBuf; .. });
implements!(LogDirListing: Auto + Clone + Debug);
signature!(LogDirListing::entry => for<'this> fn(&'this LogDirListing, &str) -> Option<&'this FileStat>);
signature!(LogDirListing::file => for<'this> fn(&'this LogDirListing, &str) -> Option<&'this FileStat>);
signature!(LogDirListing::has_marker => fn(&LogDirListing) -> bool);
signature!(LogDirListing::has_meta_properties => fn(&LogDirListing) -> bool);
signature!(LogDirListing::is_empty => fn(&LogDirListing) -> bool);
signature!(LogDirListing::read => fn(&dyn Storage, &Path) -> Result<LogDirListing, DiskError>);
compiles!(fn pin(this: &LogDirListing) -> impl Iterator<Item = SubDir> { LogDirListing::sub_dirs(this) });

implements!(LogDirLock: Auto + Debug);
signature!(LogDirLock::acquire => fn(&dyn Storage, &Path) -> Result<LogDirLock, LockError>);

fields!(Mount { device: String, mount_point: PathBuf, fs_type: String, source: String, read_only: bool, options: String
    });
implements!(Mount: Auto + Clone + Debug + Eq + PartialEq);

fields!(Ownership { uid: u32, gid: u32, mode: u32, attributes: Vec<(CString, Vec<u8>)> });
implements!(Ownership: Auto + Clone + Debug + Eq + PartialEq);
signature!(Ownership::apply => fn(&Ownership, &File) -> std::io::Result<()>);
signature!(Ownership::of => fn(&Path) -> std::io::Result<Ownership>);

alias!(krescue::disk::ReadRateLimiter = Pace);
implements!(Pace: Auto + Debug);
signature!(Pace::take => fn(&Pace, u64));
signature!(Pace::acquire => fn(&Pace, u64));
signature!(Pace::limited => fn(Option<u64>) -> Pace);
signature!(Pace::unlimited => fn() -> Pace);

fields!(Piece { from: u64, len: u64, to: u64 });
implements!(Piece: Auto + Clone + Copy + Debug + Eq + PartialEq);

compiles!(struct Outside<T>(T); impl<T> ReadAt for Outside<T> where Self: Send + Sync { fn read_at(self: &Self, _: &mut
    [u8], _: u64) -> std::io::Result<usize> { unreachable!() } fn file_len(self: &Self) -> std::io::Result<u64> {
    unreachable!() } });
compiles!(trait Pinned: Send + Sync {} impl<This: ReadAt> Pinned for This {});
compiles!(fn pin(_: &dyn ReadAt) {});
signature!(where[This: ReadAt] <This as ReadAt>::read_at => fn(&This, &mut [u8], u64) -> std::io::Result<usize>);
signature!(where[This: ReadAt] <This as ReadAt>::fill => fn(&This, &mut [u8], u64) -> std::io::Result<usize>);
signature!(where[This: ReadAt] <This as ReadAt>::file_len => fn(&This) -> std::io::Result<u64>);
signature!(where[This: ReadAt] <This as ReadAt>::opened_len => fn(&This) -> std::io::Result<u64>);
signature!(where[This: ReadAt] <This as ReadAt>::advise_sequential => fn(&This));
signature!(where[This: ReadAt] <This as ReadAt>::next_data => fn(&This, u64) -> std::io::Result<Option<u64>>);
signature!(where[This: ReadAt] <This as ReadAt>::data_end => fn(&This, u64) -> std::io::Result<u64>);
signature!(where[This: ReadAt] <This as ReadAt>::is_cached => fn(&This, u64, u64) -> Option<bool>);
signature!(where[This: ReadAt] <This as ReadAt>::drop_cached => fn(&This, u64, u64));

fields!(where['a] ReadManner<'a> { pace: &'a Pace, keeps_cache: bool, counter: &'a AtomicU64 });
alias!(where['a] krescue::disk::ReadOptions<'a> = ReadManner<'a>);
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for ReadManner<'a> {});

fields!(RealStorage {});
constant!(krescue::disk::RealStorage => RealStorage);
implements!(RealStorage: Auto + Clone + Copy + Debug + Default + Storage);

compiles!(trait Pinned: Send + Sync + Unpin {} impl<'a> Pinned for SegmentBytes<'a> {});
signature!(where['a] <SegmentBytes<'a>>::growing => fn(SegmentBytes<'a>) -> SegmentBytes<'a>);
signature!(where['a] <SegmentBytes<'a>>::new => fn(Box<dyn ReadAt>, &'a Path, u64, &'a mut WindowBuffer, ReadManner<'a>)
    -> SegmentBytes<'a>);
signature!(where['a] <SegmentBytes<'a>>::shrank => fn(&SegmentBytes<'a>) -> bool);
signature!(where['a] <SegmentBytes<'a>>::window => for<'this> fn(&'this mut SegmentBytes<'a>, u64, usize) ->
    Result<&'this [u8], DiskError>);

compiles!(struct Outside<T>(T); impl<T> Storage for Outside<T> where Self: Send + Sync { fn list_sparing(self: &Self, _:
    &Path, _: fn(&str) -> bool) -> Result<(Vec<Listed>, Vec<String>), DiskError> { unreachable!() } fn stat(self: &Self,
    _: &Path) -> Result<FileStat, DiskError> { unreachable!() } fn open(self: &Self, _: &Path) -> Result<Box<dyn
    ReadAt>, DiskError> { unreachable!() } fn write_file(self: &Self, _: &Path, _: &[u8], _: &Ownership) -> Result<(),
    DiskError> { unreachable!() } fn copy_range(self: &Self, _: &Path, _: u64, _: u64, _: &Path) -> Result<(),
    DiskError> { unreachable!() } fn copy_into(self: &Self, _: &Path, _: Piece, _: &Path) -> Result<(), DiskError> {
    unreachable!() } fn set_owner(self: &Self, _: &Path, _: &Ownership) -> Result<(), DiskError> { unreachable!() } fn
    set_mtime(self: &Self, _: &Path, _: i64) -> Result<(), DiskError> { unreachable!() } fn set_len(self: &Self, _:
    &Path, _: u64) -> Result<(), DiskError> { unreachable!() } fn rename(self: &Self, _: &Path, _: &Path) -> Result<(),
    DiskError> { unreachable!() } fn link(self: &Self, _: &Path, _: &Path) -> Result<(), DiskError> { unreachable!() }
    fn remove(self: &Self, _: &Path) -> Result<(), DiskError> { unreachable!() } fn remove_dir(self: &Self, _: &Path) ->
    Result<(), DiskError> { unreachable!() } fn create_dir(self: &Self, _: &Path) -> Result<(), DiskError> {
    unreachable!() } fn sync_file(self: &Self, _: &Path) -> Result<(), DiskError> { unreachable!() } fn sync_dir(self:
    &Self, _: &Path) -> Result<(), DiskError> { unreachable!() } fn sync_volume(self: &Self, _: &Path) -> Result<(),
    DiskError> { unreachable!() } });
compiles!(trait Pinned: Send + Sync {} impl<This: Storage> Pinned for This {});
compiles!(fn pin(_: &dyn Storage) {});
signature!(where[This: Storage] <This as Storage>::list => fn(&This, &Path) -> Result<Vec<Listed>, DiskError>);
signature!(where[This: Storage] <This as Storage>::list_sparing => fn(&This, &Path, fn(&str) -> bool) ->
    Result<(Vec<Listed>, Vec<String>), DiskError>);
signature!(where[This: Storage] <This as Storage>::stat => fn(&This, &Path) -> Result<FileStat, DiskError>);
signature!(where[This: Storage] <This as Storage>::open => fn(&This, &Path) -> Result<Box<dyn ReadAt>, DiskError>);
signature!(where[This: Storage] <This as Storage>::write_file => fn(&This, &Path, &[u8], &Ownership) -> Result<(),
    DiskError>);
signature!(where[This: Storage] <This as Storage>::copy_range => fn(&This, &Path, u64, u64, &Path) -> Result<(),
    DiskError>);
signature!(where[This: Storage] <This as Storage>::copy_into => fn(&This, &Path, Piece, &Path) -> Result<(),
    DiskError>);
signature!(where[This: Storage] <This as Storage>::set_owner => fn(&This, &Path, &Ownership) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::set_mtime => fn(&This, &Path, i64) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::set_len => fn(&This, &Path, u64) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::rename => fn(&This, &Path, &Path) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::link => fn(&This, &Path, &Path) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::remove => fn(&This, &Path) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::remove_dir => fn(&This, &Path) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::create_dir => fn(&This, &Path) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::sync_file => fn(&This, &Path) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::sync_dir => fn(&This, &Path) -> Result<(), DiskError>);
signature!(where[This: Storage] <This as Storage>::sync_volume => fn(&This, &Path) -> Result<(), DiskError>);

fields!(SubDir { name: String, is_utf8: bool, parsed: DirName });
implements!(SubDir: Auto + Clone + Debug + Eq + PartialEq);

fields!(TreeUsage { files: u64, len: u64, allocated: u64, is_partial: bool });
implements!(TreeUsage: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

variants!(UnpackError { Packed { 0: String }, Archive { 0: ArchiveError }, Disk { 0: DiskError } });
implements!(DemoError: From<UnpackError>);
implements!(UnpackError: Debug + Display + std::error::Error + From<DiskError> + From<ArchiveError> + Send + Sync +
    Unpin);

fields!(Volume { device: u64, mount_point: PathBuf, fs_type: String, source: String, read_only: bool, rotational:
    Option<bool>, options: String, device_bytes: Option<u64> });
implements!(Volume: Auto + Clone + Debug + Eq + PartialEq);
signature!(Volume::counted_errors => fn(&Volume) -> Option<u64>);
signature!(Volume::device_name => fn(&Volume) -> Option<String>);
signature!(Volume::identity => fn(&Volume) -> String);
signature!(Volume::is_memory => fn(&Volume) -> bool);
signature!(Volume::is_network => fn(&Volume) -> bool);
signature!(Volume::missing_mount => fn(&Path) -> Option<PathBuf>);
signature!(Volume::of => fn(&Path) -> Result<Volume, DiskError>);

fields!(VolumeSpace { total: u64, free: u64, free_root: u64, free_user: u64, inodes: Option<u64>, block: u64,
    free_inodes: Option<u64> });
implements!(VolumeSpace: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(VolumeSpace::of => fn(&Path) -> Result<VolumeSpace, DiskError>);

constant!(krescue::disk::WINDOW => usize);

implements!(WindowBuffer: Auto + Debug + Default);

fields!(Writer { pid: u32, command: String, file: PathBuf });
implements!(Writer: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::disk::become_idle_reader => fn());

signature!(krescue::disk::changes_forbidden => fn() -> Option<&'static str>);

signature!(krescue::disk::deleted_open_files => fn(&[u64]) -> Vec<DeletedOpenFile>);
signature!(krescue::disk::held_files => fn(&[u64]) -> Vec<DeletedOpenFile>);

signature!(krescue::disk::forbid_changes => fn(&str));

signature!(krescue::disk::lock_state => fn(&Path) -> Result<LockState, DiskError>);
signature!(krescue::disk::look_at_lock => fn(&Path) -> Result<LockState, DiskError>);

compiles!(fn pin<'a>(mounts: &'a [Mount], path: &Path) -> Option<&'a Mount> { krescue::disk::mount_of(mounts, path) });

signature!(krescue::disk::mount_private_tmpfs => fn(&Path, u64) -> std::io::Result<()>);

signature!(krescue::disk::needless_files => fn(&Path, &Path) -> Vec<(PathBuf, u64)>);
signature!(krescue::disk::reclaimable_files => fn(&Path, &Path) -> Vec<(PathBuf, u64)>);

signature!(krescue::disk::read_mounts => fn() -> Vec<Mount>);

signature!(krescue::disk::resize_private_tmpfs => fn(&Path, u64) -> std::io::Result<()>);

signature!(krescue::disk::tree_usage => fn(&Path) -> TreeUsage);

signature!(krescue::disk::unmount_private_tmpfs => fn(&Path) -> std::io::Result<()>);

signature!(krescue::disk::unpack => fn(&[u8], &Path) -> Result<(), UnpackError>);

signature!(krescue::disk::users_in => fn(&[PathBuf]) -> Vec<Writer>);

signature!(krescue::disk::writers_in => fn(&[PathBuf]) -> Vec<Writer>);
