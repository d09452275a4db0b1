//! Positional reads of a regular file.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::{AsFd, AsRawFd as _};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::io::{Errno, ReadWriteFlags, retry_on_intr};

use super::direct;
use super::error::DiskAction;
use super::hang::{Care, care_of, guarded, on_helper};
use super::listing::file_stat;
use super::storage::{EntryKind, ReadAt};

/// An open regular file.
#[derive(Debug)]
pub(super) struct PlainFile {
    file: Arc<File>,
    /// Its path and the care of its log dir, if that is watched for hangs.
    watched: Option<(PathBuf, Care)>,
    /// Its length when it was opened.
    opened_len: u64,
}

impl PlainFile {
    /// Opens a regular file for reading. It does not block if the path is a FIFO.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let file = guarded(Care::Remote, (DiskAction::Open, path), Self::open_here)??;
        Ok(Self {
            watched: care_of(path).map(|care| (path.to_owned(), care)),
            ..file
        })
    }

    fn open_here(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new()
            .read(true)
            .custom_flags(nix::libc::O_NONBLOCK | nix::libc::O_CLOEXEC)
            .open(path)?;
        let stat = file_stat(&retry_on_intr(|| rustix::fs::fstat(&file))?);
        if stat.kind == EntryKind::Dir {
            return Err(io::Error::from(io::ErrorKind::IsADirectory));
        }
        if stat.kind != EntryKind::File {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "not a regular file",
            ));
        }
        Ok(Self {
            file: Arc::new(file),
            watched: None,
            opened_len: stat.len,
        })
    }

    /// Reads the bytes that need no helper thread. Returns their number, and the path if the rest needs one.
    fn read_here(&self, buffer: &mut [u8], position: u64) -> io::Result<(usize, Option<&Path>)> {
        let cached = match &self.watched {
            None => 0,
            Some((path, Care::UncachedReads)) => {
                let whole = &mut [io::IoSliceMut::new(buffer)];
                let read =
                    rustix::io::preadv2(&*self.file, whole, position, ReadWriteFlags::NOWAIT);
                let len = buffer.len();
                let is_short = |read| read < len && position + (read as u64) < self.opened_len;
                match read {
                    Ok(read) if is_short(read) => return Ok((read, Some(path))),
                    Err(Errno::AGAIN) => return Ok((0, Some(path))),
                    // Some file systems cannot read without waiting.
                    read => read.unwrap_or(0),
                }
            }
            Some((path, _)) => return Ok((0, Some(path))),
        };
        Ok((read_full(&self.file, buffer, position, cached)?, None))
    }

    /// Fills `bytes` after the first `done` on the helper thread, and shortens it to what was read.
    ///
    /// A read that is abandoned can still write to its buffer, so it has to own it.
    fn read_on_helper(
        &self,
        path: &Path,
        (mut bytes, done): (Vec<u8>, usize),
        position: u64,
    ) -> io::Result<Vec<u8>> {
        let file = Arc::clone(&self.file);
        on_helper(DiskAction::Read, path, move |_| {
            let read = read_full(&file, &mut bytes, position, done)?;
            bytes.truncate(read);
            Ok(bytes)
        })?
    }

    /// Works like [`ReadAt::read_at`] without a second copy, and returns `bytes` shortened to what was read.
    pub(super) fn read_owned(&self, mut bytes: Vec<u8>, position: u64) -> io::Result<Vec<u8>> {
        match self.read_here(&mut bytes, position)? {
            (done, Some(path)) => self.read_on_helper(path, (bytes, done), position),
            (read, None) => {
                bytes.truncate(read);
                Ok(bytes)
            }
        }
    }
}

impl ReadAt for PlainFile {
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let (done, waits) = self.read_here(buffer, position)?;
        let (Some(path), Some(rest)) = (waits, buffer.get_mut(done..)) else {
            return Ok(done);
        };
        match self.read_on_helper(path, (vec![0; rest.len()], 0), position + done as u64) {
            Ok(bytes) => Ok(done + io::Read::read(&mut bytes.as_slice(), rest)?),
            Err(error) if done > 0 && error.kind() != io::ErrorKind::TimedOut => Ok(done),
            Err(error) => Err(error),
        }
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
        super::page_cache::is_cached(&self.file, position, len)
    }

    fn drop_cached(&self, position: u64, len: u64) {
        let len = std::num::NonZeroU64::new(len);
        let _ = rustix::fs::fadvise(
            self.file.as_fd(),
            position,
            len,
            rustix::fs::Advice::DontNeed,
        );
    }
}

/// Reads after the first `done` bytes until `buffer` is full or the file ends, continuing after signals and short reads.
///
/// After an I/O error it reads past the page cache, so that only the pages with bad sectors fail.
fn read_full(file: &File, buffer: &mut [u8], position: u64, mut done: usize) -> io::Result<usize> {
    while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
        match FileExt::read_at(file, rest, position + done as u64) {
            Ok(0) => break,
            Ok(read) => done += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            // Return the readable prefix first. The next read then fails at the exact position.
            Err(_) if done > 0 => break,
            Err(error) if error.raw_os_error() == Some(nix::libc::EIO) => {
                let path = format!("/proc/self/fd/{}", file.as_raw_fd());
                let read = direct::open(Path::new(&path))
                    .and_then(|it| direct::read_pages(&it, rest, position));
                return read.map_err(|_| error);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(done)
}
