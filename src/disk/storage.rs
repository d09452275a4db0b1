//! The trait through which every file in a log dir is read and changed, and its read-only views.
//!
//! Tests wrap [`RealStorage`] to stop after the n-th change, which simulates SIGKILL.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt;
use std::path::Path;

use nix::fcntl::OFlag;
use rustix::io::retry_on_intr;

use super::error::{DiskAction, DiskError};
use super::hang::{Care, guarded};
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

    /// Advises the kernel that the file will be read sequentially.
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

/// Every file operation that krescue performs in log dirs and in the quarantine.
pub trait Storage: Send + Sync {
    /// Lists a directory, sorted by name, without entries that vanish during the listing.
    fn list(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        Ok(self.list_sparing(dir, |_| false)?.0)
    }
    /// Like [`Self::list`], but may return the subdirectories that match `spares` as unsorted names without metadata.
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

/// The [`Storage`] that operates on the real file system.
#[derive(Debug, Clone, Copy, Default)]
pub struct RealStorage;

impl Storage for RealStorage {
    fn list_sparing(&self, dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError> {
        let list = move |dir: &Path| listing::list(dir, spares);
        guarded(Care::Failing, DiskAction::List, dir, list).map_err(DiskError::of(DiskAction::List, dir))?
    }

    fn stat(&self, path: &Path) -> Result<FileStat, DiskError> {
        let stat = guarded(Care::Remote, DiskAction::Stat, path, listing::stat);
        stat.flatten().map_err(DiskError::of(DiskAction::Stat, path))
    }

    fn open(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        let file = PlainFile::open(path).map_err(DiskError::of(DiskAction::Open, path))?;
        Ok(Box::new(file))
    }

    fn write_file(&self, path: &Path, bytes: &[u8], owner: &Ownership) -> Result<(), DiskError> {
        check_writable(DiskAction::Write, path)?;
        let mut file = files::create_for(path, owner).map_err(DiskError::of(DiskAction::Create, path))?;
        file.write_all(bytes).map_err(DiskError::of(DiskAction::Write, path))
    }

    fn copy_range(&self, from: &Path, position: u64, len: u64, to: &Path) -> Result<(), DiskError> {
        check_writable(DiskAction::Write, to)?;
        let target = files::create(to, files::PRIVATE).map_err(DiskError::of(DiskAction::Create, to))?;
        copy_piece(from, CopyRange { from: position, len, to: 0 }, &target, to)
    }

    fn copy_into(&self, from: &Path, piece: CopyRange, to: &Path) -> Result<(), DiskError> {
        check_writable(DiskAction::Write, to)?;
        let target = files::edit(to).map_err(DiskError::of(DiskAction::Open, to))?;
        copy_piece(from, piece, &target, to)
    }

    fn set_owner(&self, path: &Path, owner: &Ownership) -> Result<(), DiskError> {
        change(DiskAction::SetOwner, path, || owner.apply(&files::open_attributes(path, OFlag::O_NOFOLLOW)?))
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
        change(DiskAction::SetTime, path, || {
            let file = files::open_attributes(path, OFlag::empty())?;
            Ok(retry_on_intr(|| rustix::fs::futimens(&file, &times))?)
        })
    }

    fn set_len(&self, path: &Path, len: u64) -> Result<(), DiskError> {
        change(DiskAction::SetLen, path, || files::edit(path)?.set_len(len))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        change(DiskAction::Rename, from, || files::rename(from, to))
    }

    fn link(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        change(DiskAction::Link, from, || files::hard_link(from, to))
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        change(DiskAction::Remove, path, || files::remove_file(path))
    }

    fn remove_dir(&self, dir: &Path) -> Result<(), DiskError> {
        change(DiskAction::Remove, dir, || files::remove_dir(dir))
    }

    fn create_dir(&self, dir: &Path) -> Result<(), DiskError> {
        change(DiskAction::Create, dir, || files::create_dir_all(dir, 0o700))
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

/// Makes a change, unless the session is read-only.
fn change(action: DiskAction, path: &Path, call: impl FnOnce() -> io::Result<()>) -> Result<(), DiskError> {
    check_writable(action, path)?;
    call().map_err(DiskError::of(action, path))
}

/// Adds `bytes` to a new file that [`Storage::write_file`] has begun, for contents that are too large for memory.
pub(crate) fn append_to_file(path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    change(DiskAction::Write, path, || {
        let file = files::edit(path)?;
        let end = file.metadata()?.len();
        file.write_all_at(bytes, end)?;
        super::page_cache::start_writeback(&file, end, bytes.len() as u64);
        Ok(())
    })
}

thread_local! {
    /// A new buffer for each piece would cost a page fault for every 4 KiB of it.
    static COPY_BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Copies a range of a regular file into an open file. A hole is skipped where the target has no old bytes.
fn copy_piece(from: &Path, piece: CopyRange, target: &File, to: &Path) -> Result<(), DiskError> {
    /// The disk starts writing after this many bytes, and at the end of a large piece.
    const WRITEBACK_STEP: u64 = 16 << 20;
    let source = PlainFile::open(from).map_err(DiskError::of(DiskAction::Open, from))?;
    let mut bytes = COPY_BUFFER.take();
    let mut done = 0;
    let unwritable = |error| DiskError::new(DiskAction::Write, to, error);
    let old_len = target.metadata().map_err(unwritable)?.len();
    let mut data_end = 0;
    while done < piece.len {
        let at = piece.from.saturating_add(done);
        let failed = |error| DiskError::new(DiskAction::Read, from, error).at(at);
        let mut window = (piece.len - done).min(1 << 20);
        if piece.to.saturating_add(done) >= old_len {
            if at >= data_end {
                let end = source.opened_len().map_err(failed)?;
                let data = source.next_data(at).map_err(failed)?.unwrap_or(end);
                if data > at {
                    done = piece.len.min(done + (data - at));
                    target.set_len(piece.to.saturating_add(done)).map_err(unwritable)?;
                    continue;
                }
                data_end = source.data_end(at).map_err(failed)?;
            }
            window = window.min(data_end.saturating_sub(at));
        }
        bytes.resize(usize::try_from(window).unwrap_or(0), 0);
        bytes = source.read_owned(bytes, at).map_err(failed)?;
        if bytes.is_empty() {
            return Err(failed(io::ErrorKind::UnexpectedEof.into()));
        }
        let at = piece.to.saturating_add(done);
        target.write_all_at(&bytes, at).map_err(|error| unwritable(error).at(at))?;
        done += bytes.len() as u64;
        if done.is_multiple_of(WRITEBACK_STEP) || done == piece.len && done >= WRITEBACK_STEP / 8 {
            super::page_cache::start_writeback(target, piece.to, done);
        }
    }
    COPY_BUFFER.set(bytes);
    Ok(())
}

/// Another way to read a storage. Each view is a [`Storage`] that refuses every change.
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

fn read_only(path: &Path) -> Result<(), DiskError> {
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
        read_only(path)
    }

    fn copy_range(&self, _: &Path, _: u64, _: u64, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn copy_into(&self, _: &Path, _: CopyRange, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn set_owner(&self, path: &Path, _: &Ownership) -> Result<(), DiskError> {
        read_only(path)
    }

    fn set_mtime(&self, path: &Path, _: i64) -> Result<(), DiskError> {
        read_only(path)
    }

    fn set_len(&self, path: &Path, _: u64) -> Result<(), DiskError> {
        read_only(path)
    }

    fn rename(&self, path: &Path, _: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn link(&self, path: &Path, _: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn sync_file(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn sync_volume(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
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
