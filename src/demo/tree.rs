//! Unpacks the embedded crashed broker.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::disk::{UnpackError, files, unpack};
use crate::format::properties::{Properties, Property};
use crate::format::quantity::size_text;
use crate::terms::{KafkaVersion, Timestamp};

/// A real broker's log dirs as SIGKILL left them; `demo-data/README.md` says how it was made.
const CRASHED: &[u8] = include_bytes!("../../demo-data/crashed.tar.zst");

/// Milliseconds after the kill at which the demo takes place: producers expire a day after their last record.
const AFTER_KILL_MS: i64 = 60_000;

/// An error in writing a demo.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DemoError {
    /// The embedded archive could not be written.
    #[error(transparent)]
    Unpack(#[from] UnpackError),
    /// A file of the demo could not be read or written.
    #[error("{}: {source}", path.display())]
    Io {
        /// The path that was read or written.
        path: PathBuf,
        /// The error from the operating system.
        source: io::Error,
    },
    /// The embedded archive lacks the named item.
    #[error("the embedded demo has no {0}")]
    Missing(&'static str),
    /// The volume has too little free space.
    #[error("{} has {} free, but the demo needs {}", path.display(), size_text(*free), size_text(*needed))]
    NoSpace {
        /// The folder of the demo.
        path: PathBuf,
        /// The bytes that the demo needs.
        needed: u64,
        /// The bytes that are free.
        free: u64,
    },
    /// The caller canceled the writing.
    #[error("stopped on request")]
    Cancelled,
}

impl DemoError {
    /// Returns a closure for `map_err` that adds `path` to an I/O error.
    pub(crate) fn at(path: &Path) -> impl FnOnce(io::Error) -> Self + '_ {
        |source| Self::Io { path: path.to_owned(), source }
    }
}

/// An unpacked demo broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DemoTree {
    /// The path of its `server.properties`.
    pub config: PathBuf,
    /// The absolute paths of its log dirs.
    pub log_dirs: Vec<PathBuf>,
    /// The Kafka version that wrote the data.
    pub kafka_version: KafkaVersion,
    /// The time that the demo treats as the present.
    pub now: Timestamp,
}

/// Unpacks the broker into the empty `folder`.
///
/// # Errors
///
/// Fails if a file cannot be written.
pub fn write_crashed(folder: &Path) -> Result<DemoTree, DemoError> {
    unpack_broker(CRASHED, folder)
}

/// Unpacks the archive of a broker with two log dirs, and points its configuration at them.
pub(super) fn unpack_broker(archive: &[u8], folder: &Path) -> Result<DemoTree, DemoError> {
    unpack(archive, folder)?;
    let (kafka_version, now) = about(folder)?;
    let log_dirs = vec![folder.join("data1"), folder.join("data2")];
    let config = folder.join("server.properties");
    point_to(&config, &log_dirs)?;
    Ok(DemoTree { config, log_dirs, kafka_version, now })
}

/// Reads the Kafka version and the demo time that an archive records.
pub(super) fn about(folder: &Path) -> Result<(KafkaVersion, Timestamp), DemoError> {
    let about = read_properties(&folder.join("about.properties"))?;
    let kafka_version = about
        .get("kafka.version")
        .and_then(|version| version.parse().ok())
        .ok_or(DemoError::Missing("kafka.version"))?;
    let killed: i64 =
        about.get("killed.at").and_then(|time| time.parse().ok()).ok_or(DemoError::Missing("killed.at"))?;
    Ok((kafka_version, Timestamp(killed + AFTER_KILL_MS)))
}

pub(super) fn read_properties(path: &Path) -> Result<Properties, DemoError> {
    let bytes = fs::read(path).map_err(DemoError::at(path))?;
    Properties::parse(&bytes).map_err(|error| DemoError::Io { path: path.to_owned(), source: io::Error::other(error) })
}

/// Sets `log.dirs` in a configuration file.
pub(super) fn point_to(config: &Path, log_dirs: &[PathBuf]) -> Result<(), DemoError> {
    let paths: Vec<String> = log_dirs.iter().map(|dir| dir.display().to_string()).collect();
    set_properties(config, &[("log.dirs", &paths.join(","))])
}

/// Sets keys of a configuration.
pub(super) fn set_properties(config: &Path, values: &[(&str, &str)]) -> Result<(), DemoError> {
    let mut properties = read_properties(config)?;
    for (key, value) in values {
        properties.entries.retain(|entry| entry.key != *key);
        properties.entries.push(Property { key: (*key).to_owned(), value: (*value).to_owned(), line: 0 });
    }
    let text = properties.encode("the demo's log dirs");
    // A dashboard may be reading the file.
    let new = config.with_extension("new");
    files::write(&new, text).map_err(DemoError::at(&new))?;
    files::rename(&new, config).map_err(DemoError::at(config))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_configuration_names_the_unpacked_dirs() {
        let folder = tempfile::tempdir().unwrap();
        let tree = write_crashed(folder.path()).unwrap();
        let properties = read_properties(&tree.config).unwrap();
        let want = format!("{0}/data1,{0}/data2", folder.path().display());
        assert_eq!(properties.get("log.dirs"), Some(want.as_str()));
        assert_eq!(properties.get("node.id"), Some("1"));
        assert_eq!(tree.kafka_version, KafkaVersion::new(4, 4, 0));
        assert!(tree.log_dirs.iter().all(|dir| dir.join("meta.properties").exists()));
    }
}
