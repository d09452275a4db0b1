//! Reads Java properties files from disk.

use std::io;
use std::path::Path;

use super::SettingsError;
use super::input::read_input;
use crate::format::properties::Properties;
use crate::terms::limits;

/// Reads a properties file. Returns `None` if it does not exist.
///
/// # Errors
///
/// Fails if the file is unreadable, too large or invalid.
pub(super) fn read_properties(path: &Path) -> Result<Option<Properties>, SettingsError> {
    let bytes = read_bytes(path)?;
    bytes.map(|bytes| decode_properties(path, &bytes)).transpose()
}

/// Reads a configuration file that must exist.
pub(super) fn read_existing(path: &Path) -> Result<Vec<u8>, SettingsError> {
    read_bytes(path)?
        .ok_or_else(|| SettingsError::Read { path: path.to_owned(), source: rustix::io::Errno::NOENT.into() })
}

/// Parses a file even if Java refuses it because of a malformed `\u` escape. Returns the line of that escape too.
pub(super) fn parse_leniently(bytes: &[u8]) -> (Properties, Option<usize>) {
    match Properties::parse(bytes) {
        Ok(properties) => (properties, None),
        Err(error) => {
            let mut repaired = bytes.to_vec();
            for at in memchr::memmem::find_iter(bytes, b"\\u") {
                repaired.splice(at + 1..at + 2, *b"U");
            }
            let properties = Properties::parse(&repaired).unwrap_or_default();
            (properties, Some(error.line))
        }
    }
}

fn read_bytes(path: &Path) -> Result<Option<Vec<u8>>, SettingsError> {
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
