//! Reads a regular file by position, through the page cache or past it.
//!
//! The page cache reads in units of 256 KiB and more, and one bad sector fails the whole unit. A direct read fails only
//! for the page that holds the sector.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::{AsFd, AsRawFd as _};
use std::os::unix::fs::{FileExt, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::io::{Errno, ReadWriteFlags, retry_on_intr};

use super::error::DiskAction;
use super::hang::{GuardLevel, guard_level_of, run_guarded, run_on_helper};
use super::links::{open_without_links, proc_fd_path};
use super::listing::file_stat;
use super::read_progress::{BYTES_READ, FILES_OPENED, ReadTally};
use super::storage::{DiskEntryKind, ReadAt};

/// Holes are skipped in a file that has at least this many bytes in them.
const MIN_HOLE_BYTES: u64 = 64 << 10;

/// The unit of a direct read, in bytes. It is a multiple of the sector size of every disk.
pub(crate) const PAGE_BYTES: u64 = PAGE as u64;
const PAGE: usize = 4096;

#[derive(Debug)]
pub(super) struct PlainFile {
    pub(super) file: Arc<File>,
    /// Its path and which of its reads need a timeout (see `hang.rs`). It is `None` if its log dir is not guarded.
    guard: Option<(PathBuf, GuardLevel)>,
    /// Its length when it was opened.
    opened_len: u64,
    /// The records of which ranges of this file were read. Each read updates them.
    tallies: Vec<Arc<ReadTally>>,
    /// It is `read_sparse` if the file has large holes, and otherwise `read_full`.
    read_fn: fn(&File, &mut [u8], u64) -> io::Result<usize>,
}

impl PlainFile {
    /// Opens a regular file for reading. It does not block if the path is a FIFO.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let file = run_guarded(GuardLevel::Remote, DiskAction::Open, path, Self::open_unguarded)??;
        Ok(Self { guard: guard_level_of(path).map(|level| (path.to_owned(), level)), ..file })
    }

    fn open_unguarded(path: &Path) -> io::Result<Self> {
        let file = open_without_links(path).unwrap_or_else(|| super::files::open(path))?;
        FILES_OPENED.add(1);
        let stat = file_stat(&retry_on_intr(|| rustix::fs::fstat(&file))?);
        if stat.kind == DiskEntryKind::Dir {
            return Err(io::Error::from(io::ErrorKind::IsADirectory));
        }
        if stat.kind != DiskEntryKind::File {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "not a regular file"));
        }
        Ok(Self {
            file: Arc::new(file),
            guard: None,
            opened_len: stat.len,
            tallies: ReadTally::all_of_file(stat.device, stat.inode),
            read_fn: if stat.len.saturating_sub(stat.allocated) >= MIN_HOLE_BYTES { read_sparse } else { read_full },
        })
    }

    /// Checks whether the end of a range is missing from the page cache, so that its read has to wait for the disk.
    fn misses_cache(&self, position: u64, len: usize) -> bool {
        let end = position.saturating_add(len as u64).min(self.opened_len);
        let mut byte = [0];
        let buffer = &mut [io::IoSliceMut::new(&mut byte)];
        end > position && rustix::io::preadv2(&*self.file, buffer, end - 1, ReadWriteFlags::NOWAIT) == Err(Errno::AGAIN)
    }

    fn record_read(&self, position: u64, len: usize) {
        for tally in &self.tallies {
            tally.record_read(position..position.saturating_add(len as u64));
        }
    }

    /// Returns the path if the read of this range has to run on a helper thread.
    fn path_if_may_hang(&self, position: u64, len: usize) -> Option<&Path> {
        let (path, level) = self.guard.as_ref()?;
        (*level > GuardLevel::UncachedReads || self.misses_cache(position, len)).then_some(path)
    }

    /// Returns a call that fills `bytes` and shortens it to what was read.
    ///
    /// A read that is abandoned can still write to its buffer, so it has to own it.
    fn owning_read(&self, mut bytes: Vec<u8>, position: u64) -> impl FnOnce() -> io::Result<Vec<u8>> + Send + use<> {
        let file = Arc::clone(&self.file);
        let read_fn = self.read_fn;
        move || {
            let read = read_fn(&file, &mut bytes, position)?;
            bytes.truncate(read);
            Ok(bytes)
        }
    }

    /// Works like [`ReadAt::read_at`] without a second copy, and returns `bytes` shortened to what was read.
    pub(super) fn read_owned(&self, bytes: Vec<u8>, position: u64) -> io::Result<Vec<u8>> {
        self.record_read(position, bytes.len());
        let path = self.path_if_may_hang(position, bytes.len());
        let read = self.owning_read(bytes, position);
        match path {
            Some(path) => run_on_helper(DiskAction::Read, path, |_| read())?,
            None => read(),
        }
    }
}

impl ReadAt for PlainFile {
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        self.record_read(position, buffer.len());
        let Some(path) = self.path_if_may_hang(position, buffer.len()) else {
            return (self.read_fn)(&self.file, buffer, position);
        };
        let read = self.owning_read(vec![0; buffer.len()], position);
        let bytes = run_on_helper(DiskAction::Read, path, |_| read())??;
        io::Read::read(&mut bytes.as_slice(), buffer)
    }

    fn file_len(&self) -> io::Result<u64> {
        self.file.metadata().map(|metadata| metadata.len())
    }

    fn opened_len(&self) -> io::Result<u64> {
        Ok(self.opened_len)
    }

    fn advise_sequential(&self) {
        // Advice may be ignored, and so may its error.
        let _ = rustix::fs::fadvise(self.file.as_fd(), 0, None, rustix::fs::Advice::Sequential);
    }

    fn advise_random(&self) {
        let _ = rustix::fs::fadvise(self.file.as_fd(), 0, None, rustix::fs::Advice::Random);
    }

    fn next_data(&self, position: u64) -> io::Result<Option<u64>> {
        match rustix::fs::seek(self.file.as_fd(), rustix::fs::SeekFrom::Data(position)) {
            Ok(data) => Ok(Some(data)),
            Err(Errno::NXIO) => Ok(None),
            Err(Errno::INVAL) => Ok(Some(position)),
            Err(error) => Err(error.into()),
        }
    }

    fn data_end(&self, position: u64) -> io::Result<u64> {
        match rustix::fs::seek(self.file.as_fd(), rustix::fs::SeekFrom::Hole(position)) {
            Ok(hole) => Ok(hole),
            Err(Errno::NXIO | Errno::INVAL) => self.file_len(),
            Err(error) => Err(error.into()),
        }
    }

    fn is_cached(&self, position: u64, len: u64) -> Option<bool> {
        has_cached_pages(&self.file, position, len)
    }

    fn drop_cached(&self, position: u64, len: u64) {
        let len = std::num::NonZeroU64::new(len);
        let _ = rustix::fs::fadvise(self.file.as_fd(), position, len, rustix::fs::Advice::DontNeed);
    }
}

/// Returns whether any of the range is in the page cache (`cachestat(2)`), or `None` before Linux 6.5.
#[expect(unsafe_code, reason = "no crate in use wraps this system call")]
fn has_cached_pages(file: &File, position: u64, len: u64) -> Option<bool> {
    /// The system call's number, the same on every architecture.
    const CACHESTAT: nix::libc::c_long = 451;
    let range = [position, len];
    // The kernel counts the pages that are cached, dirty, under writeback, evicted and recently evicted.
    let mut counts = [0_u64; 5];
    // SAFETY: both arrays have the layout of the kernel's structs and outlive the call, which writes only to `counts`.
    // The descriptor is open as long as `file` is borrowed.
    let answer = unsafe { nix::libc::syscall(CACHESTAT, file.as_raw_fd(), &raw const range, &raw mut counts, 0_u32) };
    let [cached, ..] = counts;
    (answer == 0).then_some(cached > 0)
}

/// Works like [`read_full`], but fills in the zeros of holes without reading them.
///
/// Asking where data ends can take as long as the file is, so data is read in growing pieces instead.
fn read_sparse(file: &File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
    let mut done = 0;
    let mut piece_len = 16_usize << 10;
    while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
        let at = position + done as u64;
        // Get the length before `SEEK_DATA`. Otherwise bytes that a broker appends in between would count as a hole.
        let file_len = file.metadata().map_or(at, |metadata| metadata.len());
        let data_start = match rustix::fs::seek(file, rustix::fs::SeekFrom::Data(at)) {
            Err(Errno::NXIO) => file_len,
            data => data.unwrap_or(at),
        };
        let hole_len = usize::try_from(data_start.saturating_sub(at)).unwrap_or(usize::MAX);
        let part_len = rest.len().min(if hole_len > 0 { hole_len } else { piece_len });
        let part = rest.get_mut(..part_len).unwrap_or_default();
        if hole_len > 0 {
            part.fill(0);
        } else {
            match read_full(file, part, at) {
                Ok(read) if read == part_len => piece_len = piece_len.saturating_mul(2),
                Ok(read) => return Ok(done + read),
                Err(_) if done > 0 => break,
                Err(error) => return Err(error),
            }
        }
        done += part_len;
    }
    Ok(done)
}

/// Reads until `buffer` is full or the file ends, continuing after signals and short reads.
///
/// After an I/O error it reads past the page cache, so that only the pages with bad sectors fail.
fn read_full(file: &File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
    let mut done = 0;
    while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
        match FileExt::read_at(file, rest, position + done as u64) {
            Ok(0) => break,
            Ok(read) => done += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            // Return the readable prefix first. The next read then fails at the exact position.
            Err(_) if done > 0 => break,
            Err(error) if error.raw_os_error() == Some(nix::libc::EIO) => {
                let read = open_direct(&proc_fd_path(file.as_fd())).and_then(|file| read_pages(&file, rest, position));
                return read.map_err(|_| error);
            }
            Err(error) => return Err(error),
        }
    }
    BYTES_READ.add(done as u64);
    Ok(done)
}

#[repr(align(4096))]
struct Page([u8; PAGE]);

/// Opens a file for direct reads. Some file systems refuse that.
pub(super) fn open_direct(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).custom_flags(nix::libc::O_DIRECT | nix::libc::O_NONBLOCK).open(path)
}

/// Reads page by page until `buffer` is full, the file ends, or a page fails. It fails only if the first page does.
pub(super) fn read_pages(file: &File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
    let mut page = Page([0; PAGE]);
    let mut done = 0;
    while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
        let at = position + done as u64;
        let skip = usize::try_from(at % PAGE_BYTES).unwrap_or(0);
        let read = match file.read_at(&mut page.0, at - at % PAGE_BYTES) {
            Ok(read) => read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(_) if done > 0 => break,
            Err(error) => return Err(error),
        };
        let len = read.saturating_sub(skip).min(rest.len());
        match rest.get_mut(..len).zip(page.0.get(skip..skip + len)) {
            Some((to, from)) if len > 0 => to.copy_from_slice(from),
            _ => break,
        }
        done += len;
    }
    Ok(done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unaligned_range_is_read_up_to_the_end_of_the_file() {
        let bytes: Vec<u8> = (0..=250).cycle().take(10_000).collect();
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(&bytes, 0).unwrap();
        let mut buffer = [0; 9000];
        assert_eq!(read_pages(&file, &mut buffer, 7).unwrap(), 9000);
        assert_eq!(buffer, bytes[7..9007]);
        assert_eq!(read_pages(&file, &mut buffer, 4097).unwrap(), 5903);
        assert_eq!(buffer[..5903], bytes[4097..]);
        assert_eq!(read_pages(&file, &mut buffer, 10_001).unwrap(), 0);
    }

    #[test]
    fn what_was_just_written_is_cached() {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(&vec![7; 65536], 0).unwrap();
        assert_ne!(has_cached_pages(&file, 0, 65536), Some(false));
    }
}
