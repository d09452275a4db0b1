//! Follows this host's metadata log while a node writes to it, and reads only what was appended.

use std::path::{Path, PathBuf};

use crate::disk::RealStorage;
use crate::engine::follow_metadata_dir;
use crate::format::metadata_record::Voter;
use crate::metadata::{IncrementalFold, MetadataImage};

/// The name and the size of a segment or a snapshot.
pub(crate) type MetadataFile = (String, u64);

#[derive(Debug)]
pub(crate) struct MetadataFollower {
    dir: PathBuf,
    last_files: Vec<MetadataFile>,
    followed: IncrementalFold,
}

impl MetadataFollower {
    /// `dir` is a `__cluster_metadata-0`. Nothing is read before the first [`Self::advance`].
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self { dir, last_files: Vec::new(), followed: IncrementalFold::default() }
    }

    /// Like [`Self::new`], for a caller that has the present content. The log is read only once it changes.
    pub(crate) fn from_now(dir: PathBuf) -> Self {
        Self { last_files: metadata_files(&dir), ..Self::new(dir) }
    }

    /// Reads what was appended. Returns whether the log has changed.
    pub(crate) fn advance(&mut self) -> bool {
        let files = metadata_files(&self.dir);
        if files == self.last_files {
            return false;
        }
        // Kafka has truncated the log if a file has shrunk, so the log is read again from the start.
        let has_shrunk = |(name, size): &MetadataFile| files.iter().any(|(other, now)| other == name && now < size);
        if self.last_files.iter().any(has_shrunk) {
            self.followed = IncrementalFold::default();
        }
        // If Kafka deleted a file during the read, the next call tries again.
        if follow_metadata_dir(&RealStorage, &self.dir, &mut self.followed).is_err() {
            return false;
        }
        self.last_files = files;
        true
    }

    pub(crate) fn image(&self) -> Option<&MetadataImage> {
        Some(self.followed.fold()?.image())
    }

    /// Returns the voters of a dynamic quorum. The log of a static one has none.
    pub(crate) fn voters(&self) -> &[Voter] {
        self.followed.fold().and_then(|fold| fold.voters.as_deref()).unwrap_or_default()
    }
}

/// Returns the segments and snapshots in `dir`, by name.
pub(crate) fn metadata_files(dir: &Path) -> Vec<MetadataFile> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let mut files: Vec<MetadataFile> = entries
        .filter_map(|entry| {
            let name = entry.file_name().into_string().ok()?;
            let is_metadata = [".log", ".checkpoint"].iter().any(|end| name.ends_with(end));
            is_metadata.then_some((name, entry.metadata().ok()?.len()))
        })
        .collect();
    files.sort();
    files
}
