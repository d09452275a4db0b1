//! The recorded startup of the default demo's broker. `demo-data/README.md` describes the archive.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::Value;

use super::full_disk::entries;
use super::tree::DemoError;
use super::volumes::LOG_DIRS;
use crate::disk::{files, unpack};
use crate::format::checksum::crc32c;
use crate::format::file_name::CLEAN_SHUTDOWN_MARKER;
use crate::terms::Timestamp;

const ARCHIVE: &[u8] = include_bytes!("../../demo-data/startup.tar.zst");
/// The sum of the checksums of the segments that Kafka was started on.
const CHECKSUM: &str = include_str!("../../demo-data/startup.crc");
/// A number in the recording is a time if it is within this many ms of its start.
const DAY_MS: u64 = 86_400_000;

/// What Kafka did, on the clock of a running demo.
pub(crate) struct RecordedStartup {
    pub(crate) begins: Timestamp,
    /// What the dashboard saw, in the format of `--record`.
    pub(crate) recording: String,
    pub(crate) changes: BTreeMap<Timestamp, Vec<FileChange>>,
}

/// A file that Kafka wrote or deleted.
pub(crate) struct FileChange {
    path: PathBuf,
    /// The new version. It does not exist if Kafka deleted the file.
    copy: PathBuf,
    delay: Duration,
}

/// Checks whether the broker in `folder` is recovered exactly like the one that was recorded.
pub(crate) fn is_recorded(folder: &Path) -> bool {
    let log_dirs = LOG_DIRS.map(|(name, _)| folder.join(name));
    let is_clean = log_dirs.iter().all(|it| it.join(CLEAN_SHUTDOWN_MARKER).exists());
    let children = |dir: PathBuf| entries(&dir).unwrap_or_default();
    let all = log_dirs.into_iter().flat_map(children).flat_map(children);
    let segments = all.filter(|it| it.extension().is_some_and(|suffix| suffix == "log"));
    let checksums = segments.filter_map(|it| Some(u64::from(crc32c(&fs::read(it).ok()?))));
    is_clean && CHECKSUM.trim().parse::<u64>() == Ok(checksums.sum())
}

impl RecordedStartup {
    /// Unpacks the startup into `folder`. It begins at its recorded time, or `now` if that is later.
    pub(crate) fn unpack(folder: &Path, now: Timestamp) -> Result<Self, DemoError> {
        unpack(ARCHIVE, folder)?;
        Self::read(folder, now).ok_or(DemoError::Missing("readable startup"))
    }

    fn read(folder: &Path, now: Timestamp) -> Option<Self> {
        let dir = folder.join("startup");
        let text = fs::read_to_string(dir.join("recording.jsonl")).ok()?;
        let lines = text.lines().map(|it| serde_json::from_str(it).ok());
        let lines: Vec<Value> = lines.collect::<Option<_>>()?;
        let first = lines.get(1)?.get("at")?.as_i64()?;
        let delay = now.0.saturating_sub(first).max(0);
        let mut recording = String::new();
        for mut line in lines {
            relocate(&mut line, &folder.to_string_lossy(), first, delay);
            recording.push_str(&line.to_string());
            recording.push('\n');
        }
        let mut changes: BTreeMap<Timestamp, Vec<FileChange>> = BTreeMap::new();
        let text = fs::read_to_string(dir.join("files.txt")).ok()?;
        for (number, line) in text.lines().enumerate() {
            let (at, path) = line.split_once(' ')?;
            let at = Timestamp(delay.saturating_add(first.max(at.parse().ok()?)));
            changes.entry(at).or_default().push(FileChange {
                path: folder.join(path),
                copy: dir.join(number.to_string()),
                delay: Duration::from_millis(delay.unsigned_abs()),
            });
        }
        Some(Self { begins: Timestamp(first + delay), recording, changes })
    }
}

/// Moves the paths in `value` to `folder`, and makes the times around `first` later by `delay` ms.
fn relocate(value: &mut Value, folder: &str, first: i64, delay: i64) {
    let inner = |it: &mut Value| relocate(it, folder, first, delay);
    match value {
        Value::String(text) => *text = text.replace("$DEMO", folder),
        Value::Number(number) => {
            if let Some(time) = number.as_i64().filter(|it| it.abs_diff(first) < DAY_MS) {
                *number = time.saturating_add(delay).into();
            }
        }
        Value::Array(items) => items.iter_mut().for_each(inner),
        Value::Object(fields) => fields.values_mut().for_each(inner),
        Value::Null | Value::Bool(_) => {}
    }
}

impl FileChange {
    /// Repeats the change in the demo's folder.
    pub(crate) fn apply(&self) -> Result<(), DemoError> {
        let repeat = || -> std::io::Result<()> {
            if self.copy.exists() {
                let file = files::edit(&self.copy)?;
                file.set_modified(file.metadata()?.modified()? + self.delay)?;
                files::rename(&self.copy, &self.path)
            } else if self.path.exists() {
                files::remove_file(&self.path)
            } else {
                Ok(())
            }
        };
        repeat().map_err(DemoError::at(&self.path))
    }
}
