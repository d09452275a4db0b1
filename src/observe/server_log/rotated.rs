//! Finds and reads the rotated files of a server log, compressed or not.
//!
//! ```text
//! server.log.2026-11-30-07     Kafka's own, closed at the hour
//! server.log.1, server.log.2.gz, server.log-20261130.gz
//! ```

use std::io::{self, Read};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;

use super::tail::open_log;

/// The limit on the uncompressed bytes read from all rotated files. They are read to count startups, and a crash loop
/// logs little.
const MAX_BYTES: u64 = crate::terms::limits::ROTATED_LOGS.bytes();
/// The limit on the number of rotated files.
const MAX_FILES: usize = 48;
/// The size of one read in bytes.
const CHUNK_BYTES: usize = 256 << 10;

/// Returns the rotated files of the log at `path`, oldest first.
pub(super) fn rotated_files(path: &Path) -> Vec<PathBuf> {
    let Some((dir, name)) = path.parent().zip(path.file_name().and_then(|name| name.to_str())) else {
        return Vec::new();
    };
    // A file name alone has an empty parent.
    let dir = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
    let mut files: Vec<_> = std::fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| {
            let of = entry.file_name();
            let meta = entry.metadata().ok()?;
            let is_older = is_rotated_name(of.to_str()?, name) && meta.is_file();
            // The mtime is the time of the last line, and gzip preserves it.
            is_older.then_some((meta.modified().ok()?, entry.path()))
        })
        .collect();
    files.sort();
    let unneeded = files.len().saturating_sub(MAX_FILES);
    files.drain(..unneeded);
    files.into_iter().map(|(_, path)| path).collect()
}

/// Returns whether `name` is `of` followed by a number or a date, and optionally `.gz`.
fn is_rotated_name(name: &str, of: &str) -> bool {
    let Some(rest) = name.strip_prefix(of) else {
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

/// Opens a file, decompressing it if necessary.
fn open(path: &Path) -> io::Result<Box<dyn Read + Send>> {
    let file = open_log(path)?;
    Ok(if is_compressed(path) { Box::new(MultiGzDecoder::new(file)) } else { Box::new(file) })
}

/// Passes the uncompressed bytes of `files` to `take`, with an empty chunk after each file. If they exceed the limit,
/// the oldest files are skipped.
///
/// A read error ends that file silently, so the startups in the rest of it are not counted.
pub(super) fn read_all(files: &[PathBuf], mut take: impl FnMut(&[u8])) {
    let mut left = MAX_BYTES;
    let mut from = files.len();
    // Estimate from the sizes on disk, assuming tenfold compression.
    while let Some(file) = from.checked_sub(1).and_then(|at| files.get(at)) {
        let len = std::fs::metadata(file).map_or(0, |meta| meta.len());
        let plain = if is_compressed(file) { len.saturating_mul(10) } else { len };
        if plain > left {
            break;
        }
        left -= plain;
        from -= 1;
    }
    for file in files.get(from..).unwrap_or_default() {
        match open(file) {
            Ok(reader) => read(reader, &mut take),
            Err(error) => {
                tracing::debug!(target: "server_log", path = %file.display(), %error, "Skipped a rotated log.");
            }
        }
        take(&[]);
    }
}

fn read(reader: impl Read, take: &mut impl FnMut(&[u8])) {
    // A compressed file may be larger than estimated.
    let mut bounded = reader.take(MAX_BYTES);
    let mut piece = vec![0; CHUNK_BYTES];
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
    use std::fs::File;
    use std::io::Write as _;
    use std::time::{Duration, SystemTime};

    use super::*;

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
        std::fs::create_dir(tmp.path().join("server.log.7")).unwrap();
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
        std::fs::write(&packed, &bytes).unwrap();
        let torn = tmp.path().join("server.log.3.gz");
        std::fs::write(&torn, &bytes[..bytes.len() / 2]).unwrap();
        let plain = tmp.path().join("server.log.1");
        std::fs::write(&plain, "two\nthr").unwrap();
        let missing = tmp.path().join("server.log.4");
        let mut pieces = Vec::new();
        read_all(&[packed, torn, missing, plain], |piece| {
            pieces.push(String::from_utf8_lossy(piece).into_owned());
        });
        // A truncated file gives as much as can be decompressed.
        let whole = pieces.concat();
        assert!(whole.starts_with("one\n") && whole.ends_with("two\nthr"), "{whole}");
        assert!(whole.len() < "one\none\ntwo\nthr".len());
        assert_eq!(pieces.iter().filter(|piece| piece.is_empty()).count(), 4);
    }
}
