//! Reads the files that an operator names or writes: Java properties, a policy or a theme, and other input, which may
//! be a pipe.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::SettingsError;
use crate::format::properties::Properties;
use crate::format::text::{TextError, decode};
use crate::terms::limits::{self, Limit};

/// The inputs that were provided or read from a pipe. A pipe can be read only once, but a command may need it again.
static IN_MEMORY: Mutex<BTreeMap<PathBuf, Vec<u8>>> = Mutex::new(BTreeMap::new());

/// Makes `bytes` the content of `path`, which names no file, for this process.
pub(crate) fn set_input_in_memory(path: &Path, bytes: Vec<u8>) {
    IN_MEMORY.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_owned(), bytes);
}

/// Returns the content of `path` if it was provided, or was read from a pipe.
pub(crate) fn input_in_memory(path: &Path) -> Option<Vec<u8>> {
    IN_MEMORY.lock().unwrap_or_else(PoisonError::into_inner).get(path).cloned()
}

/// Reads at most `limit` bytes as text; see [`decode`]. The path `-` means standard input.
pub(crate) fn read_input_text(path: &Path, limit: usize) -> io::Result<String> {
    decode(&read_input(path, limit)?, limit).map_err(invalid_data)
}

/// Reads at most `limit` bytes. A larger input fails with [`io::ErrorKind::InvalidData`].
pub(crate) fn read_input(path: &Path, limit: usize) -> io::Result<Vec<u8>> {
    let is_stdin = path == Path::new("-");
    let too_large = || invalid_data(TextError::TooLarge { limit });
    if !is_stdin && path.is_file() {
        let file = File::open(path)?;
        if file.metadata()?.len() > limit as u64 {
            return Err(too_large());
        }
        let bytes = read_past_limit(file, limit)?;
        return if bytes.len() <= limit { Ok(bytes) } else { Err(too_large()) };
    }
    let mut in_memory = IN_MEMORY.lock().unwrap_or_else(PoisonError::into_inner);
    let bytes = match in_memory.remove(path) {
        Some(bytes) => bytes,
        None if is_stdin => read_past_limit(io::stdin(), limit)?,
        None => read_past_limit(File::open(path)?, limit)?,
    };
    // An input past the limit is kept too, so that a second read fails alike instead of returning the rest.
    let bytes = in_memory.entry(path.to_owned()).or_insert(bytes);
    if bytes.len() <= limit { Ok(bytes.clone()) } else { Err(too_large()) }
}

/// Reads up to one byte more than `limit`, so that the caller can tell whether the input is too large.
fn read_past_limit(input: impl Read, limit: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn invalid_data(error: TextError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

/// Reads a properties file. Returns `None` if it does not exist.
pub(super) fn read_optional_properties(path: &Path) -> Result<Option<Properties>, SettingsError> {
    read_if_exists(path)?.map(|bytes| decode_properties(path, &bytes)).transpose()
}

pub(super) fn read_required_file(path: &Path) -> Result<Vec<u8>, SettingsError> {
    read_if_exists(path)?
        .ok_or_else(|| SettingsError::Read { path: path.to_owned(), source: rustix::io::Errno::NOENT.into() })
}

/// Parses a file even if Java refuses it because of a malformed `\u` escape. Returns the line of that escape too.
pub(super) fn parse_properties_leniently(bytes: &[u8]) -> (Properties, Option<usize>) {
    match Properties::parse(bytes) {
        Ok(properties) => (properties, None),
        Err(error) => {
            // `\U` is no escape, so it cannot be malformed.
            let mut repaired = bytes.to_vec();
            for at in memchr::memmem::find_iter(bytes, b"\\u") {
                repaired.splice(at + 1..at + 2, *b"U");
            }
            (Properties::parse(&repaired).unwrap_or_default(), Some(error.line))
        }
    }
}

fn read_if_exists(path: &Path) -> Result<Option<Vec<u8>>, SettingsError> {
    match read_input(path, limits::PROPERTIES_FILE.len()) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(SettingsError::Read { path: path.to_owned(), source }),
    }
}

/// Parses the bytes of the properties file `path`, and fails if Java would not load them.
pub(super) fn decode_properties(path: &Path, bytes: &[u8]) -> Result<Properties, SettingsError> {
    Properties::parse(bytes)
        .map_err(|error| SettingsError::Properties { path: path.to_owned(), cause: error.to_string() })
}

/// Returns the text of a short file that a person wrote, such as a policy or a theme, or an error that names the limit.
pub(crate) fn read_short_text(path: &Path) -> io::Result<String> {
    let bytes = read_within(File::open(path)?, limits::POLICY_OR_THEME)?;
    String::from_utf8(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Reads an open properties file, up to the limit of such files.
pub(crate) fn read_properties_bytes(file: File) -> io::Result<Vec<u8>> {
    read_within(file, limits::PROPERTIES_FILE)
}

fn read_within(file: File, limit: Limit) -> io::Result<Vec<u8>> {
    let bytes = read_past_limit(file, limit.len())?;
    if bytes.len() > limit.len() {
        return Err(io::Error::other(format!("the file is larger than the limit of {limit}")));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_up_to_the_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(1 << 20).unwrap();
        assert_eq!(read_short_text(file.path()).unwrap().len(), 1 << 20);
        file.as_file().set_len(1 << 31).unwrap();
        let error = read_short_text(file.path()).unwrap_err();
        assert_eq!(error.to_string(), "the file is larger than the limit of 1 MiB");
    }
}
