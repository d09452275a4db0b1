//! Unpacks the embedded crashed broker, and edits its configuration and its metadata log.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use crate::disk::{DiskError, files, unpack};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::properties::{Properties, Property};
use crate::format::quantity::size_text;
use crate::format::record::NewRecord;
use crate::format::record_batch::{Attributes, BatchHeader, UncheckedBatch, encode_batch};
use crate::terms::{KafkaVersion, Offset, Timestamp};

/// A real broker's log dirs as SIGKILL left them; `demo-data/README.md` says how it was made.
const CRASHED_ARCHIVE: &[u8] = include_bytes!("../../demo-data/crashed.tar.zst");

/// How long after the kill the demo takes place. With the real clock, the producers would have expired after a day.
const AFTER_KILL_MS: i64 = 60_000;

/// An error in writing a demo.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DemoError {
    /// The embedded archive could not be written.
    #[error(transparent)]
    Unpack(#[from] DiskError),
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
    unpack_broker(CRASHED_ARCHIVE, folder)
}

/// Unpacks the archive of a broker with two log dirs, and points its configuration at them.
pub(super) fn unpack_broker(archive: &[u8], folder: &Path) -> Result<DemoTree, DemoError> {
    unpack(archive, folder)?;
    let (kafka_version, now) = read_version_and_time(folder)?;
    configure_broker(folder, kafka_version, now)
}

/// Points the configuration in `folder` at the two log dirs beside it.
pub(super) fn configure_broker(
    folder: &Path,
    kafka_version: KafkaVersion,
    now: Timestamp,
) -> Result<DemoTree, DemoError> {
    let log_dirs = vec![folder.join("data1"), folder.join("data2")];
    let config = folder.join("server.properties");
    set_log_dirs(&config, &log_dirs)?;
    Ok(DemoTree { config, log_dirs, kafka_version, now })
}

/// Reads the Kafka version and the demo time from the `about.properties` of an unpacked archive.
pub(super) fn read_version_and_time(folder: &Path) -> Result<(KafkaVersion, Timestamp), DemoError> {
    let about = read_properties(&folder.join("about.properties"))?;
    Ok((
        required_property(&about, "kafka.version")?,
        Timestamp(required_property::<i64>(&about, "killed.at")? + AFTER_KILL_MS),
    ))
}

pub(super) fn required_property<T: FromStr>(properties: &Properties, key: &'static str) -> Result<T, DemoError> {
    properties.get(key).and_then(|text| text.parse().ok()).ok_or(DemoError::Missing(key))
}

pub(super) fn write_file(path: &Path, bytes: impl AsRef<[u8]>) -> Result<(), DemoError> {
    files::write(path, bytes).map_err(DemoError::at(path))
}

pub(super) fn sorted_dir_entries(dir: &Path) -> Result<Vec<PathBuf>, DemoError> {
    let listed = fs::read_dir(dir).and_then(|listed| listed.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> = listed.map_err(DemoError::at(dir))?;
    paths.sort();
    Ok(paths)
}

pub(super) fn is_segment(path: &Path) -> bool {
    path.extension().is_some_and(|suffix| suffix == "log")
}

pub(super) fn read_properties(path: &Path) -> Result<Properties, DemoError> {
    let bytes = fs::read(path).map_err(DemoError::at(path))?;
    Properties::parse(&bytes).map_err(|error| DemoError::Io { path: path.to_owned(), source: io::Error::other(error) })
}

pub(super) fn set_log_dirs(config: &Path, log_dirs: &[PathBuf]) -> Result<(), DemoError> {
    let paths: Vec<String> = log_dirs.iter().map(|dir| dir.display().to_string()).collect();
    set_properties(config, &[("log.dirs", &paths.join(","))])
}

pub(super) fn set_properties(config: &Path, values: &[(&str, &str)]) -> Result<(), DemoError> {
    let mut properties = read_properties(config)?;
    for (key, value) in values {
        properties.entries.retain(|entry| entry.key != *key);
        properties.entries.push(Property { key: (*key).to_owned(), value: (*value).to_owned(), line: 0 });
    }
    let text = properties.encode("the demo's log dirs");
    // Replace the file atomically, because a dashboard may be reading it.
    let new = config.with_extension("new");
    write_file(&new, text)?;
    files::rename(&new, config).map_err(DemoError::at(config))
}

/// Returns the directory of partition 0 of `topic`.
pub(super) fn first_partition_dir(tree: &DemoTree, topic: &str) -> Result<PathBuf, DemoError> {
    let mut dirs = tree.log_dirs.iter().map(|dir| dir.join(format!("{topic}-0")));
    dirs.find(|dir| dir.is_dir()).ok_or(DemoError::Missing("topic to repeat"))
}

/// Appends a batch with a record for each of `values` to the metadata log. The segment keeps its modification time.
pub(super) fn append_metadata_batch(tree: &DemoTree, values: &[Vec<u8>]) -> Result<(), DemoError> {
    let mut records = Vec::new();
    let mut count = 0;
    for value in values {
        let record = NewRecord { offset_delta: count, value: Some(value.as_slice()), ..NewRecord::default() };
        record.encode_into(&mut records);
        count += 1;
    }
    let dir = first_partition_dir(tree, "__cluster_metadata")?;
    let path = dir.join(segment_file_name(Offset(0), FileKind::Log));
    let last =
        last_header(&fs::read(&path).map_err(DemoError::at(&path))?).ok_or(DemoError::Missing("metadata record"))?;
    let header = BatchHeader {
        base_offset: (last.base_offset).plus(i64::from(last.last_offset_delta) + 1),
        attributes: Attributes::default(),
        last_offset_delta: count - 1,
        base_timestamp: last.max_timestamp,
        records_count: count,
        ..last
    };
    let file = files::open_append(&path);
    file.and_then(|mut file| {
        let modified = file.metadata()?.modified()?;
        file.write_all(&encode_batch(&header, &records))?;
        file.set_modified(modified)
    })
    .map_err(DemoError::at(&path))
}

fn last_header(mut log: &[u8]) -> Option<BatchHeader> {
    let mut last = None;
    while let Ok((batch, rest)) = UncheckedBatch::split_first(log) {
        last = Some(*batch.header());
        log = rest;
    }
    last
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
