//! Reads the files of a server log: the current one across growth, rotation and truncation, and the rotated ones,
//! compressed or not.
//!
//! ```text
//! server.log.2026-11-30-07     Kafka's own, closed at the hour
//! server.log.1, server.log.2.gz, server.log-20261130.gz
//! ```

use std::fs::File;
use std::io::{self, Read, Seek as _, SeekFrom};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;
use rustix::fs::{Mode, OFlags};

use crate::terms::Timestamp;

const TAIL_CHUNK_BYTES: usize = 1 << 20;
/// The backlog in bytes above which data is skipped. A startup with tens of thousands of partitions logs less.
const MAX_BACKLOG: u64 = 256 << 20;
/// The bytes at the end that are still read after a skip.
const KEPT_BACKLOG: u64 = 64 << 20;

/// The limit on the uncompressed bytes read from all rotated files. They are read to count startups, and a crash loop
/// logs little.
const MAX_ROTATED_BYTES: u64 = crate::terms::limits::ROTATED_LOGS.bytes();
const MAX_ROTATED_FILES: usize = 48;
const ROTATED_CHUNK_BYTES: usize = 256 << 10;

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
pub(crate) struct FileTail {
    pub(crate) path: PathBuf,
    file: File,
    position: u64,
    /// The bytes that were skipped because the backlog was too large.
    pub(crate) skipped_bytes: u64,
    /// The position after the last skip, until the bytes there are read.
    skipped_to: Option<u64>,
    /// The number of times the file was replaced or truncated. Reading then restarts at its beginning.
    pub(crate) rotations: u64,
    /// Whether the path no longer exists. The open file is still read.
    pub(crate) is_gone: bool,
}

impl FileTail {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let file = open_log(path)?;
        let path = path.to_owned();
        Ok(Self { path, file, position: 0, skipped_bytes: 0, skipped_to: None, rotations: 0, is_gone: false })
    }

    pub(crate) fn unread_bytes(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len().saturating_sub(self.position))
    }

    /// Clears `buffer` and reads the next chunk into it. It stays empty if there is no new data.
    pub(crate) fn read(&mut self, buffer: &mut Vec<u8>) -> io::Result<()> {
        buffer.clear();
        if self.unread_bytes()? > MAX_BACKLOG {
            self.skip_to_last(KEPT_BACKLOG)?;
        }
        let mut bounded = (&mut self.file).take(TAIL_CHUNK_BYTES as u64);
        let read = bounded.read_to_end(buffer)?;
        self.position += read as u64;
        if let Some(position) = self.skipped_to.take() {
            restore_utf_16_mark(&self.file, position, buffer);
        }
        if read == 0 {
            self.reopen_if_rotated()?;
        }
        Ok(())
    }

    /// Skips all but the last `bytes` of the backlog, and returns whether it was longer.
    pub(super) fn skip_to_last(&mut self, bytes: u64) -> io::Result<bool> {
        let excess = self.unread_bytes()?.saturating_sub(bytes);
        if excess == 0 {
            return Ok(false);
        }
        tracing::debug!(target: "server_log", bytes = excess, "Skipped a backlog in the server log.");
        self.skipped_bytes += excess;
        self.position += excess;
        self.skipped_to = Some(self.position);
        self.file.seek(SeekFrom::Start(self.position))?;
        Ok(true)
    }

    /// Returns the byte order mark of the file, if it is encoded in UTF-16.
    pub(super) fn utf_16_mark(&self) -> Option<[u8; 2]> {
        utf_16_mark(&self.file)
    }

    pub(crate) fn modified_ms(&self) -> io::Result<i64> {
        let meta = self.file.metadata()?;
        Ok(meta.mtime() * 1000 + meta.mtime_nsec() / 1_000_000)
    }

    fn reopen_if_rotated(&mut self) -> io::Result<()> {
        let open_file = self.file.metadata()?;
        // During a rotation the new file may not exist yet.
        let at_path = std::fs::metadata(&self.path);
        self.is_gone = at_path.is_err();
        let Ok(at_path) = at_path else {
            return Ok(());
        };
        let replaced = (open_file.dev(), open_file.ino()) != (at_path.dev(), at_path.ino());
        if replaced || open_file.len() < self.position {
            *self =
                Self { skipped_bytes: self.skipped_bytes, rotations: self.rotations + 1, ..Self::open(&self.path)? };
            tracing::debug!(target: "server_log", path = %self.path.display(), replaced, "The server log was rotated.");
        }
        Ok(())
    }
}

/// Puts the byte order mark of a UTF-16 `file` in place of the first character of `bytes`, which were read at
/// `position`. Without the mark, they would be decoded as UTF-8.
fn restore_utf_16_mark(file: &File, position: u64, bytes: &mut Vec<u8>) {
    // An odd position is in the middle of a character.
    let replaced = if position.is_multiple_of(2) { 2 } else { 3 };
    if let Some(mark) = utf_16_mark(file)
        && bytes.len() >= replaced
    {
        bytes.splice(..replaced, mark);
    }
}

fn utf_16_mark(file: &File) -> Option<[u8; 2]> {
    let mut start = [0; 2];
    file.read_exact_at(&mut start, 0).ok()?;
    matches!(start, [0xff, 0xfe] | [0xfe, 0xff]).then_some(start)
}

/// Returns the last `limit` bytes of a log and its rotated files, oldest file first, and the time of the last write.
pub(super) fn read_log_end(path: &Path, limit: u64) -> io::Result<(Vec<Vec<u8>>, Option<Timestamp>)> {
    let mut files = rotated_files(path);
    files.push(path.to_owned());
    read_file_ends(&files, limit)
}

/// Works like [`read_log_end`] for `files`, of which the oldest is the first.
pub(super) fn read_file_ends(files: &[PathBuf], limit: u64) -> io::Result<(Vec<Vec<u8>>, Option<Timestamp>)> {
    let mut left = limit;
    let mut written_at = None;
    let mut texts = Vec::new();
    for file in files.iter().rev() {
        let (text, modified) = match read_file_end(file, left) {
            Ok(read) => read,
            Err(error) if written_at.is_none() => return Err(error),
            Err(_) => break,
        };
        left = left.saturating_sub(text.len() as u64);
        written_at = written_at.or((!text.is_empty()).then_some(modified));
        texts.push(text);
        if left == 0 {
            break;
        }
    }
    texts.reverse();
    Ok((texts, written_at))
}

/// Returns at most `limit` bytes from the end of a file, and its mtime. A compressed file must fit whole.
pub(super) fn read_file_end(path: &Path, limit: u64) -> io::Result<(Vec<u8>, Timestamp)> {
    let mut file = open_log(path)?;
    let meta = file.metadata()?;
    let mut text = Vec::new();
    if is_compressed(path) {
        let plain = MultiGzDecoder::new(file);
        if plain.take(limit + 1).read_to_end(&mut text)? as u64 > limit {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
    } else {
        let position = file.seek(SeekFrom::Start(meta.len().saturating_sub(limit)))?;
        (&file).take(limit).read_to_end(&mut text)?;
        restore_utf_16_mark(&file, position, &mut text);
    }
    let modified = jiff::Timestamp::try_from(meta.modified()?).map_err(io::Error::other)?;
    Ok((text, Timestamp(modified.as_millisecond())))
}

/// Returns the rotated files of the log at `path`, oldest first.
pub(super) fn rotated_files(path: &Path) -> Vec<PathBuf> {
    let (Some(dir), Some(name)) = (path.parent(), path.file_name().and_then(|name| name.to_str())) else {
        return Vec::new();
    };
    // A file name alone has an empty parent.
    let dir = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
    let mut files: Vec<_> = std::fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| {
            let entry_name = entry.file_name();
            let meta = entry.metadata().ok()?;
            let is_rotated = is_rotated_name(entry_name.to_str()?, name) && meta.is_file();
            // The mtime is the time of the last line, and gzip preserves it.
            is_rotated.then_some((meta.modified().ok()?, entry.path()))
        })
        .collect();
    files.sort();
    let unneeded = files.len().saturating_sub(MAX_ROTATED_FILES);
    files.drain(..unneeded);
    files.into_iter().map(|(_, path)| path).collect()
}

/// Returns whether `name` is `log_name` followed by a number or a date, and optionally `.gz`.
fn is_rotated_name(name: &str, log_name: &str) -> bool {
    let Some(rest) = name.strip_prefix(log_name) else {
        return false;
    };
    let rest = rest.strip_suffix(".gz").unwrap_or(rest);
    let is_number = |rest: &str| {
        let digits = rest.bytes().filter(u8::is_ascii_digit).count();
        digits > 0 && rest.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-')
    };
    rest.strip_prefix(['.', '-']).is_some_and(is_number)
}

/// Returns whether the file starts like gzip data, whatever its name.
pub(super) fn is_compressed(path: &Path) -> bool {
    let mut start = [0; 2];
    let read = open_log(path).and_then(|file| file.read_exact_at(&mut start, 0));
    read.is_ok() && start == [0x1f, 0x8b]
}

fn open_decompressed(path: &Path) -> io::Result<Box<dyn Read + Send>> {
    let file = open_log(path)?;
    Ok(if is_compressed(path) { Box::new(MultiGzDecoder::new(file)) } else { Box::new(file) })
}

/// Passes the uncompressed bytes of `files` to `take`, with an empty chunk after each file. If they exceed the limit,
/// the oldest files are skipped.
///
/// A read error ends that file silently, so the startups in the rest of it are not counted.
pub(super) fn read_rotated_files(files: &[PathBuf], mut take: impl FnMut(&[u8])) {
    let mut left = MAX_ROTATED_BYTES;
    let mut first_read = files.len();
    // Estimate from the sizes on disk, assuming tenfold compression.
    while let Some(file) = first_read.checked_sub(1).and_then(|at| files.get(at)) {
        let len = std::fs::metadata(file).map_or(0, |meta| meta.len());
        let uncompressed = if is_compressed(file) { len.saturating_mul(10) } else { len };
        if uncompressed > left {
            break;
        }
        left -= uncompressed;
        first_read -= 1;
    }
    for file in files.get(first_read..).unwrap_or_default() {
        match open_decompressed(file) {
            Ok(reader) => read_chunks(reader, &mut take),
            Err(error) => {
                tracing::debug!(target: "server_log", path = %file.display(), %error, "Skipped a rotated log.");
            }
        }
        take(&[]);
    }
}

fn read_chunks(reader: impl Read, take: &mut impl FnMut(&[u8])) {
    // A compressed file may be larger than estimated.
    let mut bounded = reader.take(MAX_ROTATED_BYTES);
    let mut piece = vec![0; ROTATED_CHUNK_BYTES];
    loop {
        match bounded.read(&mut piece) {
            Ok(0) => return,
            Ok(read) => take(piece.get(..read).unwrap_or_default()),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => {
                tracing::debug!(target: "server_log", %error, "Skipped the rest of a rotated log.");
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write as _;
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn a_log_that_is_far_ahead_is_read_from_near_its_end() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        let file = File::create(&path).unwrap();
        file.set_len(MAX_BACKLOG + 1).unwrap();
        let mut tail = FileTail::open(&path).unwrap();
        let mut buffer = Vec::new();
        let mut read = 0;
        loop {
            tail.read(&mut buffer).unwrap();
            read += buffer.len() as u64;
            if buffer.is_empty() {
                break;
            }
        }
        assert_eq!((read, tail.skipped_bytes), (KEPT_BACKLOG, MAX_BACKLOG + 1 - KEPT_BACKLOG));
    }

    #[test]
    fn the_end_of_a_utf_16_log_keeps_its_mark() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        fs::write(&path, b"\xfe\xff\0a\0b\0c\0d").unwrap();
        for kept in [6, 7] {
            let mut tail = FileTail::open(&path).unwrap();
            let mut buffer = Vec::new();
            tail.skip_to_last(kept).unwrap();
            tail.read(&mut buffer).unwrap();
            assert_eq!(buffer, b"\xfe\xff\0c\0d");
        }
    }

    #[test]
    fn growth_rotation_and_truncation_are_followed() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        fs::write(&path, "one\n").unwrap();
        let mut tail = FileTail::open(&path).unwrap();
        let mut buffer = Vec::new();
        let mut next = |tail: &mut FileTail| {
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
        assert_eq!((tail.is_gone, tail.rotations), (false, 0));
        assert_eq!(next(&mut tail), "");
        assert_eq!((tail.is_gone, tail.rotations), (true, 0));
        fs::write(&path, "four\n").unwrap();
        assert_eq!(next(&mut tail), "");
        assert_eq!(next(&mut tail), "four\n");
        assert_eq!((tail.is_gone, tail.rotations), (false, 1));
        fs::write(&path, "5\n").unwrap();
        assert_eq!(next(&mut tail), "");
        assert_eq!(next(&mut tail), "5\n");
        assert_eq!((tail.is_gone, tail.rotations), (false, 2));
    }

    #[test]
    fn rotated_files_are_found_by_name_and_sorted_by_mtime() {
        let tmp = tempfile::tempdir().unwrap();
        let begin = SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000);
        for (at, name) in [
            (9, "server.log"),
            (3, "server.log.2026-11-30-07"),
            (1, "server.log.2.gz"),
            (2, "server.log-20261130.gz"),
            (4, "server.log.1"),
            (5, "server.log.bak"),
            (5, "server.log.gz"),
            (5, "server.log.1.xz"),
            (5, "controller.log.1"),
            (5, "server.log."),
        ] {
            let file = File::create(tmp.path().join(name)).unwrap();
            file.set_modified(begin + Duration::from_secs(at)).unwrap();
        }
        fs::create_dir(tmp.path().join("server.log.7")).unwrap();
        let found = rotated_files(&tmp.path().join("server.log"));
        let names: Vec<_> = found.iter().filter_map(|path| path.file_name()).collect();
        assert_eq!(names, ["server.log.2.gz", "server.log-20261130.gz", "server.log.2026-11-30-07", "server.log.1"]);
    }

    #[test]
    fn compressed_files_are_decompressed() {
        let tmp = tempfile::tempdir().unwrap();
        let packed = tmp.path().join("server.log.2.gz");
        let mut gz = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gz.write_all(b"one\n").unwrap();
        let bytes = gz.finish().unwrap();
        fs::write(&packed, &bytes).unwrap();
        let torn = tmp.path().join("server.log.3.gz");
        fs::write(&torn, &bytes[..bytes.len() / 2]).unwrap();
        let plain = tmp.path().join("server.log.1");
        fs::write(&plain, "two\nthr").unwrap();
        let missing = tmp.path().join("server.log.4");
        let mut pieces = Vec::new();
        read_rotated_files(&[packed, torn, missing, plain], |piece| {
            pieces.push(String::from_utf8_lossy(piece).into_owned());
        });
        // A truncated file gives as much as can be decompressed.
        let whole = pieces.concat();
        assert!(whole.starts_with("one\n") && whole.ends_with("two\nthr"), "{whole}");
        assert!(whole.len() < "one\none\ntwo\nthr".len());
        assert_eq!(pieces.iter().filter(|piece| piece.is_empty()).count(), 4);
    }
}
