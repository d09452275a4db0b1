//! Follows a log file across growth, rotation and truncation.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags};

/// The size limit of one read.
const CHUNK_BYTES: usize = 1 << 20;
/// The backlog in bytes above which data is skipped. A startup with tens of thousands of partitions logs less.
const MAX_BACKLOG: u64 = 256 << 20;
/// The bytes at the end that are still read after a skip.
const KEPT_BACKLOG: u64 = 64 << 20;

/// Opens a log file.
///
/// # Errors
///
/// Fails with [`io::ErrorKind::NotSeekable`] for a pipe, a socket or a device, which keep no lines. A pipe is not even
/// opened: that would wait for its writer, and a read would take lines away from its real reader.
pub(super) fn open_log(path: &Path) -> io::Result<File> {
    let stat = std::fs::metadata(path)?;
    if !stat.is_file() && !stat.is_dir() {
        return Err(io::Error::new(io::ErrorKind::NotSeekable, "not a regular file"));
    }
    // The path may have been replaced since.
    Ok(rustix::fs::open(path, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())?.into())
}

/// Follows a path like `tail -F`.
#[derive(Debug)]
pub(crate) struct Tail {
    path: PathBuf,
    file: File,
    position: u64,
    skipped: u64,
    turned: u64,
    is_gone: bool,
}

impl Tail {
    /// Opens the file at `path`, at its beginning.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        Ok(Self { path: path.to_owned(), file: open_log(path)?, position: 0, skipped: 0, turned: 0, is_gone: false })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the unread bytes of the current file.
    pub(crate) fn unread(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len().saturating_sub(self.position))
    }

    /// Returns the bytes that were skipped because the backlog was too large.
    pub(crate) fn skipped(&self) -> u64 {
        self.skipped
    }

    /// Returns the number of times the file was replaced or truncated. Reading then restarts at its beginning.
    pub(crate) fn turned(&self) -> u64 {
        self.turned
    }

    /// Returns whether the path no longer exists. The open file is still read.
    pub(crate) fn is_gone(&self) -> bool {
        self.is_gone
    }

    /// Clears `buffer` and reads the next chunk into it. It stays empty if there is no new data.
    pub(crate) fn read(&mut self, buffer: &mut Vec<u8>) -> io::Result<()> {
        buffer.clear();
        if self.unread()? > MAX_BACKLOG {
            self.skip_to_last(KEPT_BACKLOG)?;
        }
        let mut bounded = (&mut self.file).take(CHUNK_BYTES as u64);
        let read = bounded.read_to_end(buffer)?;
        self.position += read as u64;
        if read == 0 {
            self.reopen_if_rotated()?;
        }
        Ok(())
    }

    /// Skips all but the last `bytes` of the backlog, and returns whether it was longer.
    pub(super) fn skip_to_last(&mut self, bytes: u64) -> io::Result<bool> {
        let excess = self.unread()?.saturating_sub(bytes);
        if excess == 0 {
            return Ok(false);
        }
        tracing::debug!(target: "server_log", bytes = excess, "Skipped a backlog in the server log.");
        self.skipped += excess;
        self.position += excess;
        self.file.seek(SeekFrom::Start(self.position))?;
        Ok(true)
    }

    /// Returns the file's mtime in Unix ms.
    pub(crate) fn written_at(&self) -> io::Result<i64> {
        let meta = self.file.metadata()?;
        Ok(meta.mtime() * 1000 + meta.mtime_nsec() / 1_000_000)
    }

    /// Reopens the path if the file was replaced or truncated.
    fn reopen_if_rotated(&mut self) -> io::Result<()> {
        let here = self.file.metadata()?;
        // During a rotation the new file may not exist yet.
        let there = std::fs::metadata(&self.path);
        self.is_gone = there.is_err();
        let Ok(there) = there else {
            return Ok(());
        };
        let other = (here.dev(), here.ino()) != (there.dev(), there.ino());
        if other || here.len() < self.position {
            *self = Self { skipped: self.skipped, turned: self.turned + 1, ..Self::open(&self.path)? };
            tracing::debug!(target: "server_log", path = %self.path.display(), replaced = other, "The server log was rotated.");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::io::Write as _;

    #[test]
    fn a_log_that_is_far_ahead_is_read_from_near_its_end() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        let file = File::create(&path).unwrap();
        file.set_len(MAX_BACKLOG + 1).unwrap();
        let mut tail = Tail::open(&path).unwrap();
        let mut buffer = Vec::new();
        let mut read = 0;
        loop {
            tail.read(&mut buffer).unwrap();
            read += buffer.len() as u64;
            if buffer.is_empty() {
                break;
            }
        }
        assert_eq!((read, tail.skipped()), (KEPT_BACKLOG, MAX_BACKLOG + 1 - KEPT_BACKLOG));
    }

    #[test]
    fn growth_rotation_and_truncation_are_followed() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        fs::write(&path, "one\n").unwrap();
        let mut tail = Tail::open(&path).unwrap();
        let mut buffer = Vec::new();
        let mut next = |tail: &mut Tail| {
            tail.read(&mut buffer).unwrap();
            String::from_utf8(buffer.clone()).unwrap()
        };
        assert_eq!(next(&mut tail), "one\n");
        assert_eq!(next(&mut tail), "");
        let mut file = fs::OpenOptions::new().append(true).open(&path).unwrap();
        file.write_all(b"two\n").unwrap();
        assert_eq!(next(&mut tail), "two\n");
        // The file is renamed with unread bytes, is missing for a moment, and is then recreated.
        file.write_all(b"three\n").unwrap();
        fs::rename(&path, tmp.path().join("server.log.2026-11-30-07")).unwrap();
        assert_eq!(next(&mut tail), "three\n");
        assert_eq!((tail.is_gone(), tail.turned()), (false, 0));
        assert_eq!(next(&mut tail), "");
        assert_eq!((tail.is_gone(), tail.turned()), (true, 0));
        fs::write(&path, "four\n").unwrap();
        assert_eq!(next(&mut tail), "");
        assert_eq!(next(&mut tail), "four\n");
        assert_eq!((tail.is_gone(), tail.turned()), (false, 1));
        fs::write(&path, "5\n").unwrap();
        assert_eq!(next(&mut tail), "");
        assert_eq!(next(&mut tail), "5\n");
        assert_eq!((tail.is_gone(), tail.turned()), (false, 2));
    }
}
