//! Reads a file that the operator has named, which may be a pipe.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::format::text::{TextError, decode};

/// The content of each pipe that was read. A pipe can be read only once, but a command may need it again.
static PIPES: Mutex<BTreeMap<PathBuf, Vec<u8>>> = Mutex::new(BTreeMap::new());

/// Makes `bytes` the content of `path`, which names no file, for this process.
pub(crate) fn provide_input(path: &Path, bytes: Vec<u8>) {
    PIPES.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_owned(), bytes);
}

/// Returns the content of `path` if it was provided, or was read from a pipe.
pub(crate) fn input_in_memory(path: &Path) -> Option<Vec<u8>> {
    PIPES.lock().unwrap_or_else(PoisonError::into_inner).get(path).cloned()
}

/// Reads at most `limit` bytes as text; see [`decode`]. The path `-` means standard input.
pub(crate) fn read_input_text(path: &Path, limit: usize) -> io::Result<String> {
    decode(&read_input(path, limit)?, limit).map_err(invalid)
}

/// Reads at most `limit` bytes. A larger input fails with [`io::ErrorKind::InvalidData`].
pub(crate) fn read_input(path: &Path, limit: usize) -> io::Result<Vec<u8>> {
    let is_stdin = path == Path::new("-");
    let too_large = || invalid(TextError::TooLarge { limit });
    if !is_stdin && path.is_file() {
        let file = File::open(path)?;
        if file.metadata()?.len() > limit as u64 {
            return Err(too_large());
        }
        let bytes = read_one_more(file, limit)?;
        return (bytes.len() <= limit).then_some(bytes).ok_or_else(too_large);
    }
    let mut pipes = PIPES.lock().unwrap_or_else(PoisonError::into_inner);
    let bytes = match pipes.remove(path) {
        Some(bytes) => bytes,
        None if is_stdin => read_one_more(io::stdin(), limit)?,
        None => read_one_more(File::open(path)?, limit)?,
    };
    // An input past the limit is kept too, so that a second read fails alike instead of returning the rest.
    let bytes = pipes.entry(path.to_owned()).or_insert(bytes);
    (bytes.len() <= limit).then(|| bytes.clone()).ok_or_else(too_large)
}

fn read_one_more(input: impl Read, limit: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn invalid(error: TextError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
