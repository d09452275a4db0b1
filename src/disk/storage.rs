//! The trait through which every file in a log dir is read and changed, and its read-only views.
//!
//! Tests wrap [`RealStorage`] to stop after the n-th change, which simulates SIGKILL.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::FileExt;
use std::path::Path;

use nix::fcntl::OFlag;
use rustix::io::retry_on_intr;

use super::error::{DiskAction, DiskError};
use super::hang::{GuardLevel, run_guarded};
use super::ownership::Ownership;
use super::plain_file::PlainFile;
use super::session::check_writable;
use super::{files, listing};

/// The type of a directory entry. Symlinks are followed, as Java's `File` does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DiskEntryKind {
    File,
    /// A directory, or a symlink to one.
    Dir,
    /// A device, a socket, a FIFO or a dangling symlink.
    Other,
}

/// A file's metadata at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileStat {
    pub kind: DiskEntryKind,
    /// The length in bytes, including holes.
    pub len: u64,
    /// The bytes allocated on the volume.
    pub allocated: u64,
    /// The inode number, unique within the device.
    pub inode: u64,
    pub device: u64,
    /// Modification time in ns since 1970.
    pub mtime_ns: i64,
    /// The time of the last inode change, including a rename, in ns since 1970.
    pub changed_ns: i64,
    pub uid: u32,
    pub gid: u32,
    /// The permission bits, at most `0o7777`.
    pub mode: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ListedEntry {
    /// The name, with U+FFFD in place of invalid UTF-8.
    pub name: String,
    /// Whether the name is valid UTF-8. If not, `name` cannot be used to open the entry.
    pub is_utf8: bool,
    /// Whether the entry is known to be a regular file without other hard links, and no symlink.
    pub is_only_name: bool,
    pub stat: FileStat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopyRange {
    /// The start position in the source file.
    pub from: u64,
    pub len: u64,
    /// The start position in the destination file.
    pub to: u64,
}

/// An open file that is read by position.
pub trait ReadAt: Send + Sync {
    /// Reads into `buffer` from `position`. The read is short at the end of the file or before an unreadable byte.
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize>;

    /// Reads until `buffer` is full or the file ends, and returns the number of bytes read.
    fn fill(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let mut done = 0;
        while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
            match self.read_at(rest, position + done as u64)? {
                0 => break,
                read => done += read,
            }
        }
        Ok(done)
    }

    /// Returns the file's length now.
    fn file_len(&self) -> io::Result<u64>;

    /// Returns the file's length when it was opened, or its current length if that was not recorded.
    fn opened_len(&self) -> io::Result<u64> {
        self.file_len()
    }

    fn advise_sequential(&self) {}

    /// Advises the kernel to read no more than is asked for.
    fn advise_random(&self) {}

    /// Returns the first position at or after `position` that is not in a hole, or `None` if only a hole follows. A
    /// file system that does not report holes returns `position`.
    fn next_data(&self, position: u64) -> io::Result<Option<u64>> {
        Ok(Some(position))
    }

    /// Returns the position of the next hole, or the end of the file.
    fn data_end(&self, _position: u64) -> io::Result<u64> {
        self.file_len()
    }

    /// Returns whether any of the range is in the page cache, or `None` if that is unknown.
    fn is_cached(&self, _position: u64, _len: u64) -> Option<bool> {
        None
    }

    /// Drops the range from the page cache.
    fn drop_cached(&self, _position: u64, _len: u64) {}
}

/// Every file operation that krescue performs in log dirs and in the quarantine, which keeps deleted data for undo.
pub trait Storage: Send + Sync {
    /// Lists a directory, sorted by name, without entries that vanish during the listing.
    fn list(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        Ok(self.list_sparing(dir, |_| false)?.0)
    }
    /// Like [`Self::list`], but may save the `stat` of each subdirectory whose name matches `spares`. Those names are
    /// the second result, and are not sorted.
    // To "save" or "spare" a `stat` is to skip that call. Such a subdirectory is missing from the first result.
    fn list_sparing(&self, dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError>;
    /// Returns a file's metadata, following symlinks.
    fn stat(&self, path: &Path) -> Result<FileStat, DiskError>;
    fn open(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError>;
    /// Creates or truncates a file, applies `owner` and writes `bytes`.
    fn write_file(&self, path: &Path, bytes: &[u8], owner: &Ownership) -> Result<(), DiskError>;
    /// Creates `to` with mode 0600, containing `len` bytes of `from` starting at `position`. Holes stay holes.
    fn copy_range(&self, from: &Path, position: u64, len: u64, to: &Path) -> Result<(), DiskError>;
    /// Copies a range of `from` into the existing file `to`, which grows as needed.
    fn copy_into(&self, from: &Path, piece: CopyRange, to: &Path) -> Result<(), DiskError>;
    /// Applies `owner` to a file or directory. Fails on a symlink.
    fn set_owner(&self, path: &Path, owner: &Ownership) -> Result<(), DiskError>;
    /// Sets a file's modification time, in ns since 1970.
    fn set_mtime(&self, path: &Path, mtime_ns: i64) -> Result<(), DiskError>;
    /// Truncates or extends a file.
    fn set_len(&self, path: &Path, len: u64) -> Result<(), DiskError>;
    /// Renames within a file system, replacing an existing `to`.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError>;
    fn link(&self, from: &Path, to: &Path) -> Result<(), DiskError>;
    fn remove(&self, path: &Path) -> Result<(), DiskError>;
    /// Removes an empty dir, or a link to a dir.
    fn remove_dir(&self, dir: &Path) -> Result<(), DiskError>;
    /// Creates a dir and its parents, mode 0700, where they are missing.
    fn create_dir(&self, dir: &Path) -> Result<(), DiskError>;
    /// Makes a file's bytes durable.
    fn sync_file(&self, path: &Path) -> Result<(), DiskError>;
    /// Makes a directory's entries durable.
    fn sync_dir(&self, dir: &Path) -> Result<(), DiskError>;
    /// Makes everything on the file system of `path` durable.
    fn sync_volume(&self, path: &Path) -> Result<(), DiskError>;
}

#[derive(Debug, Clone, Copy, Default)]
pub struct RealStorage;

impl Storage for RealStorage {
    fn list_sparing(&self, dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError> {
        let list = move |dir: &Path| listing::list(dir, spares);
        run_guarded(GuardLevel::Failing, DiskAction::List, dir, list).map_err(DiskError::of(DiskAction::List, dir))?
    }

    fn stat(&self, path: &Path) -> Result<FileStat, DiskError> {
        let stat = run_guarded(GuardLevel::Remote, DiskAction::Stat, path, listing::stat);
        stat.flatten().map_err(DiskError::of(DiskAction::Stat, path))
    }

    fn open(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        let file = PlainFile::open(path).map_err(DiskError::of(DiskAction::Open, path))?;
        Ok(Box::new(file))
    }

    fn write_file(&self, path: &Path, bytes: &[u8], owner: &Ownership) -> Result<(), DiskError> {
        check_writable(DiskAction::Write, path)?;
        let mut file = files::create_with_owner(path, owner).map_err(DiskError::of(DiskAction::Create, path))?;
        file.write_all(bytes).map_err(DiskError::of(DiskAction::Write, path))
    }

    fn copy_range(&self, from: &Path, position: u64, len: u64, to: &Path) -> Result<(), DiskError> {
        check_writable(DiskAction::Write, to)?;
        let target = files::create(to, files::PRIVATE_MODE).map_err(DiskError::of(DiskAction::Create, to))?;
        copy_piece(from, CopyRange { from: position, len, to: 0 }, &target, to)
    }

    fn copy_into(&self, from: &Path, piece: CopyRange, to: &Path) -> Result<(), DiskError> {
        check_writable(DiskAction::Write, to)?;
        let target = files::open_read_write(to).map_err(DiskError::of(DiskAction::Open, to))?;
        copy_piece(from, piece, &target, to)
    }

    fn set_owner(&self, path: &Path, owner: &Ownership) -> Result<(), DiskError> {
        change_if_writable(DiskAction::SetOwner, path, || {
            owner.apply(&files::open_attributes(path, OFlag::O_NOFOLLOW)?)
        })
    }

    fn set_mtime(&self, path: &Path, mtime_ns: i64) -> Result<(), DiskError> {
        let time = rustix::fs::Timespec {
            tv_sec: mtime_ns.div_euclid(1_000_000_000),
            tv_nsec: mtime_ns.rem_euclid(1_000_000_000),
        };
        let times = rustix::fs::Timestamps {
            last_access: rustix::fs::Timespec { tv_sec: 0, tv_nsec: rustix::fs::UTIME_OMIT },
            last_modification: time,
        };
        change_if_writable(DiskAction::SetTime, path, || {
            let file = files::open_attributes(path, OFlag::empty())?;
            Ok(retry_on_intr(|| rustix::fs::futimens(&file, &times))?)
        })
    }

    fn set_len(&self, path: &Path, len: u64) -> Result<(), DiskError> {
        change_if_writable(DiskAction::SetLen, path, || files::open_read_write(path)?.set_len(len))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        change_if_writable(DiskAction::Rename, from, || files::rename(from, to))
    }

    fn link(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        change_if_writable(DiskAction::Link, from, || files::hard_link(from, to))
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        change_if_writable(DiskAction::Remove, path, || files::remove_file(path))
    }

    fn remove_dir(&self, dir: &Path) -> Result<(), DiskError> {
        change_if_writable(DiskAction::Remove, dir, || files::remove_dir(dir))
    }

    fn create_dir(&self, dir: &Path) -> Result<(), DiskError> {
        change_if_writable(DiskAction::Create, dir, || files::create_dir_all(dir, 0o700))
    }

    fn sync_file(&self, path: &Path) -> Result<(), DiskError> {
        files::open(path).and_then(|file| file.sync_all()).map_err(DiskError::of(DiskAction::Sync, path))
    }

    fn sync_dir(&self, dir: &Path) -> Result<(), DiskError> {
        self.sync_file(dir)
    }

    fn sync_volume(&self, path: &Path) -> Result<(), DiskError> {
        let sync = |file: File| Ok(retry_on_intr(|| rustix::fs::syncfs(&file))?);
        files::open(path).and_then(sync).map_err(DiskError::of(DiskAction::Sync, path))
    }
}

fn change_if_writable(action: DiskAction, path: &Path, call: impl FnOnce() -> io::Result<()>) -> Result<(), DiskError> {
    check_writable(action, path)?;
    call().map_err(DiskError::of(action, path))
}

/// Adds `bytes` to a new file that [`Storage::write_file`] has begun, for contents that are too large for memory.
pub(crate) fn append_to_file(path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    change_if_writable(DiskAction::Write, path, || {
        let file = files::open_read_write(path)?;
        let end = file.metadata()?.len();
        file.write_all_at(bytes, end)?;
        start_writeback(&file, end, bytes.len() as u64);
        Ok(())
    })
}

/// Starts writing a range of `file` to the disk, and returns at once. A later sync then has less to wait for.
#[expect(unsafe_code, reason = "no crate in use wraps this system call")]
fn start_writeback(file: &File, position: u64, len: u64) {
    let (Ok(position), Ok(len)) = (position.try_into(), len.try_into()) else {
        return;
    };
    let flags = nix::libc::SYNC_FILE_RANGE_WRITE;
    // SAFETY: the call takes only numbers, and `file` keeps the descriptor open. The later sync reports any error.
    let _ = unsafe { nix::libc::sync_file_range(file.as_raw_fd(), position, len, flags) };
}

thread_local! {
    /// Each thread reuses one buffer for its copies. A new one would cost a page fault for every 4 KiB.
    static COPY_BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Copies a range of a regular file into an open file. A hole is skipped where the target has no old bytes.
fn copy_piece(from: &Path, piece: CopyRange, target: &File, to: &Path) -> Result<(), DiskError> {
    const MAX_READ_BYTES: u64 = 1 << 20;
    /// Writeback starts each time this many bytes are copied, and at the end of a range of at least an eighth of that.
    const WRITEBACK_BYTES: u64 = 16 << 20;
    let source = PlainFile::open(from).map_err(DiskError::of(DiskAction::Open, from))?;
    let mut bytes = COPY_BUFFER.take();
    let mut copied = 0;
    let write_error = |error| DiskError::new(DiskAction::Write, to, error);
    let old_target_len = target.metadata().map_err(write_error)?.len();
    // The source is known to have no hole up to this position.
    let mut data_end = 0;
    while copied < piece.len {
        let read_at = piece.from.saturating_add(copied);
        let write_at = piece.to.saturating_add(copied);
        let read_error = |error| DiskError::new(DiskAction::Read, from, error).at(read_at);
        let mut read_len = (piece.len - copied).min(MAX_READ_BYTES);
        let may_skip_holes = write_at >= old_target_len;
        if may_skip_holes {
            if read_at >= data_end {
                let source_len = source.opened_len().map_err(read_error)?;
                let data_start = source.next_data(read_at).map_err(read_error)?.unwrap_or(source_len);
                if data_start > read_at {
                    copied = piece.len.min(copied + (data_start - read_at));
                    target.set_len(piece.to.saturating_add(copied)).map_err(write_error)?;
                    continue;
                }
                data_end = source.data_end(read_at).map_err(read_error)?;
            }
            read_len = read_len.min(data_end.saturating_sub(read_at));
        }
        bytes.resize(usize::try_from(read_len).unwrap_or(0), 0);
        bytes = source.read_owned(bytes, read_at).map_err(read_error)?;
        if bytes.is_empty() {
            return Err(read_error(io::ErrorKind::UnexpectedEof.into()));
        }
        target.write_all_at(&bytes, write_at).map_err(|error| write_error(error).at(write_at))?;
        copied += bytes.len() as u64;
        let ends_large_piece = copied == piece.len && copied >= WRITEBACK_BYTES / 8;
        if copied.is_multiple_of(WRITEBACK_BYTES) || ends_large_piece {
            start_writeback(target, piece.to, copied);
        }
    }
    COPY_BUFFER.set(bytes);
    Ok(())
}

/// A layer over a storage that answers some reads itself, such as a cache. It is a read-only [`Storage`].
pub(crate) trait DiskView: Send + Sync {
    /// Returns the storage that answers whatever the view does not.
    fn base(&self) -> &dyn Storage;

    /// Implements [`Storage::open`].
    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError>;

    /// Implements [`Storage::list`].
    fn entries(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        self.base().list(dir)
    }

    /// Implements [`Storage::list_sparing`].
    fn entries_sparing(
        &self,
        dir: &Path,
        spares: fn(&str) -> bool,
    ) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError> {
        self.base().list_sparing(dir, spares)
    }
}

fn refuse_change(path: &Path) -> Result<(), DiskError> {
    let error = io::ErrorKind::ReadOnlyFilesystem.into();
    Err(DiskError::new(DiskAction::Write, path, error))
}

impl<V: DiskView> Storage for V {
    fn list(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        self.entries(dir)
    }

    fn list_sparing(&self, dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError> {
        self.entries_sparing(dir, spares)
    }

    fn stat(&self, path: &Path) -> Result<FileStat, DiskError> {
        self.base().stat(path)
    }

    fn open(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        self.open_file(path)
    }

    fn write_file(&self, path: &Path, _: &[u8], _: &Ownership) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn copy_range(&self, _: &Path, _: u64, _: u64, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn copy_into(&self, _: &Path, _: CopyRange, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn set_owner(&self, path: &Path, _: &Ownership) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn set_mtime(&self, path: &Path, _: i64) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn set_len(&self, path: &Path, _: u64) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn rename(&self, path: &Path, _: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn link(&self, path: &Path, _: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn sync_file(&self, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }

    fn sync_volume(&self, path: &Path) -> Result<(), DiskError> {
        refuse_change(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_copied_and_time_and_owner_are_set() {
        let dir = tempfile::tempdir().unwrap();
        let from = dir.path().join("from");
        let to = dir.path().join("to");
        std::fs::write(&from, b"0123456789").unwrap();
        std::fs::write(&to, b"abc").unwrap();
        let piece = CopyRange { from: 4, len: 3, to: 2 };
        RealStorage.copy_into(&from, piece, &to).unwrap();
        assert_eq!(std::fs::read(&to).unwrap(), b"ab456");
        let beyond = CopyRange { from: 8, ..piece };
        assert!(RealStorage.copy_into(&from, beyond, &to).is_err());
        assert!(RealStorage.copy_into(&from, piece, &dir.path().join("no")).is_err());
        for mtime_ns in [1_796_033_700_123_456_789, -1] {
            RealStorage.set_mtime(&to, mtime_ns).unwrap();
            assert_eq!(RealStorage.stat(&to).unwrap().mtime_ns, mtime_ns);
        }
        let owner = Ownership { mode: 0o640, ..Ownership::of(&from).unwrap() };
        RealStorage.set_owner(&to, &owner).unwrap();
        assert_eq!(RealStorage.stat(&to).unwrap().mode, 0o640);
    }

    #[test]
    fn a_trailing_hole_is_detected() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("index");
        std::fs::write(&path, [7; 100]).unwrap();
        RealStorage.set_len(&path, 10 << 20).unwrap();
        let file = RealStorage.open(&path).unwrap();
        assert_eq!(file.next_data(0).unwrap(), Some(0));
        assert!((100..=10 << 20).contains(&file.data_end(0).unwrap()));
        // A file system without holes may report data here, which is also correct.
        assert!(matches!(file.next_data(1 << 20).unwrap(), None | Some(1_048_576)));
    }
}
