//! Lists the top level of a log dir, and decides whether a directory provably is one. krescue changes no other
//! directory.
//!
//! A configuration can name any directory, and the broker's user may be able to edit it. Names such as `backup-1` or
//! `1.log` prove nothing, although Kafka would take them for a partition and a segment.

use std::path::{Path, PathBuf};

use super::error::DiskError;
use super::storage::{DiskEntryKind, FileStat, ListedEntry, Storage};
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, CLEANER_CHECKPOINT, DirName, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT,
    LOG_START_CHECKPOINT, META_PROPERTIES, PARTITION_METADATA, RECOVERY_POINT_CHECKPOINT,
};

/// The names that only Kafka creates in a log dir. The first one is almost always there.
const LOG_DIR_NAMES: [&str; 7] = [
    META_PROPERTIES,
    RECOVERY_POINT_CHECKPOINT,
    HIGH_WATERMARK_CHECKPOINT,
    LOG_START_CHECKPOINT,
    CLEANER_CHECKPOINT,
    CLEAN_SHUTDOWN_MARKER,
    "__cluster_metadata-0",
];
/// The names that only Kafka creates in a partition dir.
const PARTITION_NAMES: [&str; 2] = [PARTITION_METADATA, LEADER_EPOCH_CHECKPOINT];

/// The next step for a directory that is not provably a log dir.
pub(crate) const CHECK_LOG_DIRS_HINT: &str = "Check log.dirs, and that the volume is mounted.";

/// The entries of a log dir at one moment.
#[derive(Debug, Clone)]
pub(crate) struct LogDirListing {
    /// The path of the log dir, spelled as configured.
    pub path: PathBuf,
    /// The entries with metadata. Directories named like partitions are left out, to save thousands of `stat` calls.
    entries: Vec<ListedEntry>,
    /// The name of each dir, sorted, and whether it is UTF-8.
    sub_dirs: Vec<(String, bool)>,
    has_clean_shutdown_marker: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SubDir {
    /// The name, with U+FFFD in place of invalid UTF-8.
    pub name: String,
    pub is_utf8: bool,
    /// The kind of directory that the name indicates.
    pub parsed: DirName,
}

impl LogDirListing {
    pub(crate) fn read(storage: &dyn Storage, path: &Path) -> Result<Self, DiskError> {
        let is_numbered = |name: &str| name.ends_with(|last: char| last.is_ascii_digit());
        let (entries, numbered_dirs) = storage.list_sparing(path, is_numbered)?;
        let dirs = entries.iter().filter(|entry| entry.stat.kind == DiskEntryKind::Dir);
        let mut names: Vec<_> = dirs.map(|dir| (dir.name.clone(), dir.is_utf8)).collect();
        names.extend(numbered_dirs.into_iter().map(|name| (name, true)));
        names.sort_unstable();
        // Java treats a dangling symlink as missing.
        let marker = entries.iter().find(|entry| entry.name == CLEAN_SHUTDOWN_MARKER);
        let has_marker = marker.is_some_and(|marker| match marker.stat.kind {
            DiskEntryKind::File | DiskEntryKind::Dir => true,
            DiskEntryKind::Other => storage.stat(&path.join(&marker.name)).is_ok(),
        });
        Ok(Self { path: path.to_owned(), entries, sub_dirs: names, has_clean_shutdown_marker: has_marker })
    }

    /// Returns the listing of a log dir that is not created yet.
    pub(crate) fn empty(path: &Path) -> Self {
        Self { path: path.to_owned(), entries: Vec::new(), sub_dirs: Vec::new(), has_clean_shutdown_marker: false }
    }

    /// Returns whether the clean shutdown marker exists. As in Kafka, any file type counts except a dangling symlink.
    pub(crate) fn has_clean_shutdown_marker(&self) -> bool {
        self.has_clean_shutdown_marker
    }

    pub(crate) fn has_meta_properties(&self) -> bool {
        self.file(META_PROPERTIES).is_some()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.sub_dirs.is_empty()
    }

    /// Returns the metadata of the entry `name`, which must not be a partition directory.
    pub(crate) fn entry(&self, name: &str) -> Option<&FileStat> {
        let first = self.entries.partition_point(|entry| entry.name.as_str() < name);
        let named = self.entries.iter().skip(first);
        named.take_while(|entry| entry.name == name).find(|entry| entry.is_utf8).map(|entry| &entry.stat)
    }

    /// Returns the metadata of `name` if it is a regular file.
    pub(crate) fn file(&self, name: &str) -> Option<&FileStat> {
        self.entry(name).filter(|stat| stat.kind == DiskEntryKind::File)
    }

    /// Returns the dirs, sorted by name; links to dirs count, as in Java.
    pub(crate) fn sub_dirs(&self) -> impl Iterator<Item = SubDir> {
        self.sub_dirs.iter().map(|(name, is_utf8)| SubDir {
            name: name.clone(),
            is_utf8: *is_utf8,
            parsed: DirName::parse(name),
        })
    }
}

/// Who has named a directory as a log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NamedBy {
    /// The directory needs one of the files that Kafka keeps beside the partitions.
    Configuration,
    /// A folder with a copy of a partition is enough.
    Operator,
}

/// Checks whether Kafka's own files prove that `dir` is a log dir. An error proves nothing either way.
pub(crate) fn is_log_dir(storage: &dyn Storage, dir: &Path, named_by: NamedBy) -> Result<bool, DiskError> {
    if has_any(storage, dir, &LOG_DIR_NAMES)? {
        return Ok(true);
    }
    if named_by == NamedBy::Operator {
        let listing = LogDirListing::read(storage, dir)?;
        for partition in listing.sub_dirs().filter(|sub_dir| sub_dir.parsed.partition().is_some()) {
            if has_any(storage, &dir.join(partition.name), &PARTITION_NAMES)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns why `dir` gets no change, without a final period.
pub(crate) fn not_a_log_dir_text(dir: &Path) -> String {
    format!(
        "{} has neither {META_PROPERTIES} nor a checkpoint of Kafka, so krescue does not take it for a log dir and \
         changes nothing in it",
        dir.display()
    )
}

/// Checks whether `dir` has one of `names`. An error counts only if none is found, but a hang ends the search.
fn has_any(storage: &dyn Storage, dir: &Path, names: &[&str]) -> Result<bool, DiskError> {
    let mut failure = None;
    for name in names {
        match storage.stat(&dir.join(name)) {
            Ok(_) => return Ok(true),
            Err(error) if error.is_not_found() => {}
            Err(error) if error.is_hang() => return Err(error),
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok(false), Err)
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use super::*;
    use crate::disk::storage::RealStorage;

    #[test]
    fn dirs_symlinks_and_invalid_names_are_classified() {
        let dir = tempfile::tempdir().unwrap();
        let elsewhere = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("t-0")).unwrap();
        std::fs::create_dir(dir.path().join("lost+found")).unwrap();
        std::fs::create_dir(dir.path().join(OsStr::from_bytes(b"t\xff-1"))).unwrap();
        std::fs::write(dir.path().join("t-2"), b"a file").unwrap();
        std::os::unix::fs::symlink(elsewhere.path(), dir.path().join("t-3")).unwrap();
        std::os::unix::fs::symlink("nowhere", dir.path().join("t-4")).unwrap();
        std::fs::write(dir.path().join(CLEAN_SHUTDOWN_MARKER), b"").unwrap();
        let listing = LogDirListing::read(&RealStorage, dir.path()).unwrap();
        let names: Vec<(String, bool, bool)> =
            listing.sub_dirs().map(|sub| (sub.name, sub.is_utf8, sub.parsed == DirName::Invalid)).collect();
        let want = |name: &str, utf8, invalid| (name.to_owned(), utf8, invalid);
        assert_eq!(
            names,
            [
                want("lost+found", true, true),
                want("t-0", true, false),
                want("t-3", true, false),
                want("t\u{fffd}-1", false, false),
            ]
        );
        assert!(listing.has_clean_shutdown_marker());
        assert!(!listing.has_meta_properties());
        let marker = dir.path().join(CLEAN_SHUTDOWN_MARKER);
        std::fs::remove_file(&marker).unwrap();
        std::os::unix::fs::symlink("nowhere", marker).unwrap();
        let dangling = LogDirListing::read(&RealStorage, dir.path()).unwrap();
        assert!(!dangling.has_clean_shutdown_marker());
    }
}
