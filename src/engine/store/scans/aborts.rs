//! Remembers what is known about the aborted transactions of flushed segments, with one file for each log dir.
//! `read::txn_indexes` compares each `.txnindex` with the ABORT markers of its segment, and these notes spare it from
//! reading the segment again.
//!
//! A failure to read or write the notes is not an error. It only means that the segment is read again.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::folder::ScanFolder;
use super::record::read_record;
use super::saved::PrescanFolders;
use crate::format::checksum::crc32c;
use crate::terms::Offset;

/// The length and the modification time of a `.txnindex`; `None` if the segment has none.
pub(in crate::engine) type IndexVersion = Option<(u64, i64)>;

/// What the comparison of an index with its segment has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::engine) enum IndexComparison {
    Right,
    Wrong,
    /// The part that was read, if any, fits the index.
    Incomplete,
    /// The batches are damaged or unreadable.
    Unreadable,
}

/// What is known about one version of a segment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::engine) struct AbortNote {
    /// The last ABORT marker that its index has listed.
    pub(in crate::engine) last_abort: Option<Offset>,
    /// The version of the index that was last compared with the segment, and the result.
    pub(in crate::engine) compared: Option<(IndexVersion, IndexComparison)>,
}

/// The notes of one log dir, by a key that changes with the segment.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::engine) struct AbortNotes(pub(in crate::engine) BTreeMap<String, AbortNote>);

impl AbortNotes {
    /// Reads this user's notes, and those of the broker's user, who could as well change the indexes.
    pub(in crate::engine) fn load(state_dir: &Path, log_dir: &Path) -> Self {
        let mut folders = PrescanFolders::find(state_dir, log_dir).owner_folders;
        folders.extend(ScanFolder::open(state_dir));
        let read = |folder: &ScanFolder| -> Option<Self> {
            serde_json::from_slice(&read_record(&folder.dir.open_read(&file_name(log_dir)?).ok()?)?).ok()
        };
        let mut notes = Self::default();
        for (key, note) in folders.iter().filter_map(read).flat_map(|saved| saved.0) {
            let merged = notes.0.entry(key).or_default();
            merged.last_abort = merged.last_abort.max(note.last_abort);
            merged.compared = note.compared.or(merged.compared);
        }
        notes
    }

    /// Replaces this user's notes.
    pub(in crate::engine) fn save(&self, state_dir: &Path, log_dir: &Path) -> Option<()> {
        let folder = ScanFolder::create(state_dir)?;
        let name = file_name(log_dir)?;
        let temporary = format!("{name}.new");
        folder.remove(&temporary);
        folder.dir.create(&temporary).ok()?.write_all(&serde_json::to_vec(self).ok()?).ok()?;
        folder.dir.rename(&temporary, &name).ok()
    }
}

fn file_name(log_dir: &Path) -> Option<String> {
    let path = log_dir.canonicalize().ok()?;
    Some(format!("{:08x}.aborts", crc32c(path.as_os_str().as_encoded_bytes())))
}
