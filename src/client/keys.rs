//! Typed access to client properties, and to the files that they name. Secrets among them stay out of all output.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::error::ClientError;
use crate::format::properties::Properties;

/// The largest store, JAAS file or token file that is read, in bytes.
const MAX_FILE_LEN: u64 = crate::terms::limits::KEY_FILE.bytes();
const MAX_CHARS_IN_MESSAGE: usize = 300;

/// Opens a regular file by the path that a broker's configuration has for it.
pub(crate) type FileOpener = Arc<dyn Fn(&Path) -> io::Result<File> + Send + Sync>;

/// Whose settings a client uses. That decides how their files are opened, and which section of a JAAS file applies.
#[derive(Clone, Default)]
pub(crate) enum SettingsOwner {
    #[default]
    Operator,
    /// A broker, which connects to the `listener` of its peers.
    Broker { listener: String, open: FileOpener },
}

/// Client properties. A JVM system property is among them as `-DNAME`, with line number 0.
#[derive(Clone, Copy)]
pub(super) struct ClientSettings<'a> {
    pub(super) properties: &'a Properties,
    pub(super) owner: &'a SettingsOwner,
}

impl<'a> ClientSettings<'a> {
    /// Returns a trimmed value, or `None` if it is missing or empty.
    pub(super) fn text(self, key: &str) -> Option<&'a str> {
        let value = self.properties.get(key)?.trim();
        (!value.is_empty()).then_some(value)
    }

    pub(super) fn secret(self, key: &str) -> Option<Secret> {
        self.text(key).map(Secret::new)
    }

    pub(super) fn is_true(self, key: &str) -> bool {
        self.text(key).is_some_and(|text| text.eq_ignore_ascii_case("true"))
    }

    pub(super) fn millis(self, key: &str) -> Result<Option<Duration>, ClientError> {
        let Some(text) = self.text(key) else {
            return Ok(None);
        };
        match text.parse::<u32>() {
            Ok(ms) if ms > 0 => Ok(Some(Duration::from_millis(u64::from(ms)))),
            _ => Err(self.unexpected_value(key, "a positive number of milliseconds")),
        }
    }

    /// Returns an error about the setting `key`, with its line number if it has one.
    pub(super) fn config_error(self, key: &str, cause: impl Into<String>) -> ClientError {
        let line = self.properties.property(key).map(|property| property.line);
        let line = line.filter(|line| *line > 0);
        ClientError::Config {
            key: line.map_or_else(|| key.to_owned(), |line| format!("{key} in line {line}")),
            cause: cause.into(),
        }
    }

    pub(super) fn unexpected_value(self, key: &str, expected: &str) -> ClientError {
        let value = safe_excerpt(self.text(key).unwrap_or_default());
        self.config_error(key, format!("\"{value}\" is invalid: expected {expected}"))
    }
}

/// A password or a key. It has no `Display`, and `Debug` hides it, so it cannot reach a screen, log, panic or audit
/// entry.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct Secret(String);

impl Secret {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Returns the text. Use it only to authenticate.
    pub(super) fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(hidden)")
    }
}

/// Returns the part of a value that a message may show.
///
/// A stray backslash joins the next line of a properties file to a value, and that line may set a password.
pub(super) fn safe_excerpt(value: &str) -> String {
    let lower = value.to_ascii_lowercase();
    let secret_markers = ["=", "ssl.key.", "store.password", "sasl.jaas", "-----"];
    let end = secret_markers.iter().filter_map(|marker| lower.find(marker)).min();
    let safe_part = end.and_then(|end| value.get(..end)).unwrap_or(value);
    let mut text: String = safe_part.chars().take(MAX_CHARS_IN_MESSAGE).collect();
    if text.len() < value.len() {
        text.push_str("...");
    }
    text
}

impl SettingsOwner {
    pub(super) fn is_broker(&self) -> bool {
        matches!(self, Self::Broker { .. })
    }

    /// Opens a regular file. Anything else is refused, because opening a pipe would block.
    fn open(&self, path: &Path) -> io::Result<File> {
        match self {
            Self::Broker { open, .. } => open(path),
            Self::Operator if path.metadata()?.is_file() => File::open(path),
            Self::Operator => Err(io::Error::other("not a regular file")),
        }
    }

    pub(super) fn read_bytes(&self, path: &Path) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.open(path)?.take(MAX_FILE_LEN + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 > MAX_FILE_LEN {
            return Err(io::Error::other(format!("the file is larger than {} MiB", MAX_FILE_LEN >> 20)));
        }
        Ok(bytes)
    }

    /// Works like [`Self::open`], with an error that names the file.
    pub(super) fn open_file(&self, path: &Path) -> Result<File, String> {
        self.open(path).map_err(|error| unreadable(path, &error))
    }

    /// Works like [`Self::read_bytes`], with an error that names the file.
    pub(super) fn read_file(&self, path: &Path) -> Result<Vec<u8>, String> {
        self.read_bytes(path).map_err(|error| unreadable(path, &error))
    }
}

fn unreadable(path: &Path, error: &io::Error) -> String {
    format!("cannot read {}: {error}", safe_excerpt(&path.to_string_lossy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_not_shown() {
        let output = format!("{:?} {:#?}", Secret::new("hunter2"), Some(Secret::new("hunter2")));
        assert!(!output.contains("hunter2"), "{output}");
    }
}
