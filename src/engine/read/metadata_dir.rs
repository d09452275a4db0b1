//! Reads a node's KRaft metadata from its disk: the log, the `quorum-state` file and the bootstrap metadata.
//!
//! To *fold* or *replay* the log is to apply its snapshot and records in order, which gives the metadata *image*.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::dir_facts::read_whole;
use super::startup_facts::read_small_file;
use crate::disk::{DiskAction, DiskEntryKind, DiskError, ReadAt, RealStorage, Storage};
use crate::format::file_name::QUORUM_STATE;
use crate::format::quorum_state::QuorumState;
use crate::metadata::inspection::{BOOTSTRAP_FILE, LogInspection, ReadableRecords, inspect_metadata_log};
use crate::metadata::{BootstrapFile, FoldedMetadata, IncrementalFold, MetadataImage, fold_metadata_dir};
use crate::plan::preflight::SmallFile;
use crate::terms::{FileError, Offset, limits};

/// Kafka 4.4 writes this file in the metadata log's directory instead of `bootstrap.checkpoint`.
const FIRST_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";

/// Replays `dir`, a node's `__cluster_metadata-0`, into an image; `None` if it has no metadata.
///
/// This changes nothing and needs no lock. Snapshots are immutable, and records that a running node appends meanwhile
/// may or may not be in the image. Without `high_watermark`, the last records may be uncommitted.
pub fn read_metadata_dir(
    storage: &dyn Storage,
    dir: &Path,
    high_watermark: Option<Offset>,
) -> Result<Option<FoldedMetadata>, DiskError> {
    read_listed_files(storage, dir, |files| {
        let names: Vec<_> = files.iter().map(|(name, _)| name.clone()).collect();
        fold_metadata_dir(&names, high_watermark, range_reader(storage, dir))
    })
}

/// Replays the records appended to `dir` since the last call; see [`IncrementalFold::advance`].
/// Retry after an error, if the node may have deleted a file in the meantime.
pub(crate) fn follow_metadata_dir<'a>(
    storage: &dyn Storage,
    dir: &Path,
    followed: &'a mut IncrementalFold,
) -> Result<Option<&'a MetadataImage>, DiskError> {
    let names: Vec<_> = list_files(storage, dir)?.into_iter().map(|(name, _)| name).collect();
    followed.advance(&names, range_reader(storage, dir))
}

/// The result of inspecting one `__cluster_metadata-0`.
#[derive(Debug, Clone)]
pub(crate) struct InspectedMetadataDir {
    pub(crate) path: PathBuf,
    /// What was found, or why the directory could not be read.
    pub(crate) result: Result<Arc<LogInspection>, FileError>,
}

/// Inspects `dir` for damage, and also returns what [`read_metadata_dir`] would return.
///
/// An undamaged log is read once for both results. A damaged log is folded a second time, because
/// [`read_metadata_dir`] falls back to older snapshots and Kafka does not.
pub(crate) fn inspect_metadata_dir(
    storage: &dyn Storage,
    dir: &Path,
) -> (InspectedMetadataDir, Result<Option<FoldedMetadata>, DiskError>) {
    let inspected = read_listed_files(storage, dir, |files| inspect_metadata_log(files, range_reader(storage, dir)));
    let (result, folded) = match inspected {
        Ok((inspection, folded)) => (Ok(Arc::new(inspection)), folded),
        Err(error) => (Err(error.to_file_error()), None),
    };
    let folded = match folded {
        Some(folded) => Ok(Some(folded)),
        None => read_metadata_dir(storage, dir, None),
    };
    (InspectedMetadataDir { path: dir.to_owned(), result }, folded)
}

/// Reads every record of `dir` that is still valid. A missing directory has none.
pub(crate) fn read_valid_records(storage: &dyn Storage, dir: &Path) -> Result<ReadableRecords, DiskError> {
    match read_listed_files(storage, dir, |files| ReadableRecords::read(files, range_reader(storage, dir))) {
        Err(error) if error.is_not_found() && error.path == dir => Ok(ReadableRecords::default()),
        result => result,
    }
}

/// Returns the names and the bytes of the files that a node needs from the log in `dir`: the newest snapshot, and the
/// segments that it does not cover.
pub(crate) fn read_needed_files(
    storage: &dyn Storage,
    dir: &Path,
    log: &LogInspection,
) -> Result<Vec<(String, Vec<u8>)>, DiskError> {
    let first = log.segments.iter().rposition(|segment| segment.base_offset <= log.snapshot_end());
    let segments = log.segments.iter().skip(first.unwrap_or(0)).map(|segment| &segment.name);
    let names = log.snapshots.last().map(|snapshot| &snapshot.name).into_iter().chain(segments);
    names
        .map(|name| Ok((name.clone(), read_whole(storage, &dir.join(name), limits::COPIED_METADATA.bytes())?)))
        .collect()
}

pub(crate) fn read_bootstrap_file(storage: &dyn Storage, log_dir: &Path) -> SmallFile {
    read_small_file(storage, &log_dir.join(BOOTSTRAP_FILE), limits::BOOTSTRAP_CHECKPOINT.bytes())
}

/// Reads the listed files. If a running node deletes one meanwhile, it starts over with a listing from the real disk.
fn read_listed_files<T>(
    storage: &dyn Storage,
    dir: &Path,
    read: impl Fn(&[(String, u64)]) -> Result<T, DiskError>,
) -> Result<T, DiskError> {
    /// A node deletes a snapshot and its segments one after the other.
    const MAX_RETRIES: usize = 4;
    let mut result = read(&list_files(storage, dir)?);
    for _ in 0..MAX_RETRIES {
        if !result.as_ref().is_err_and(DiskError::is_not_found) {
            break;
        }
        result = read(&list_files(&RealStorage, dir)?);
    }
    result
}

/// Returns the name and the size of each regular file in `dir`.
fn list_files(storage: &dyn Storage, dir: &Path) -> Result<Vec<(String, u64)>, DiskError> {
    let listed = storage.list(dir)?.into_iter();
    let files = listed.filter(|entry| entry.is_utf8 && entry.stat.kind == DiskEntryKind::File);
    Ok(files.map(|entry| (entry.name, entry.stat.len)).collect())
}

/// Returns a function that reads ranges of the files in `dir`. It keeps the latest file open.
fn range_reader(storage: &dyn Storage, dir: &Path) -> impl FnMut(&str, u64, usize) -> Result<Vec<u8>, DiskError> {
    let mut open: Option<(String, Box<dyn ReadAt>)> = None;
    move |name, position, count| {
        let path = dir.join(name);
        if open.as_ref().is_none_or(|(opened, _)| opened != name) {
            let file = storage.open(&path)?;
            file.advise_sequential();
            open = Some((name.to_owned(), file));
        }
        let Some((_, file)) = &open else {
            return Ok(vec![]);
        };
        read_window(file.as_ref(), position, count)
            .map_err(|error| DiskError::new(DiskAction::Read, &path, error).at(position))
    }
}

fn read_window(file: &dyn ReadAt, position: u64, count: usize) -> std::io::Result<Vec<u8>> {
    let left = file.file_len()?.saturating_sub(position);
    let mut bytes = vec![0; usize::try_from(left).unwrap_or(count).min(count)];
    let done = file.fill(&mut bytes, position)?;
    bytes.truncate(done);
    Ok(bytes)
}

/// A node's quorum state and bootstrap metadata.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NodeFiles {
    /// The quorum state, or the reason why it cannot be read; `None` if the file does not exist.
    pub quorum: Option<Result<QuorumState, String>>,
    /// The metadata that the node was formatted with; `None` if no such file can be read.
    pub bootstrap: Option<BootstrapFile>,
}

/// Reads the `quorum-state` in the `__cluster_metadata-0` directory `metadata`. Returns `None` if there is none.
pub(crate) fn read_quorum_state(storage: &dyn Storage, metadata: &Path) -> Option<Result<QuorumState, String>> {
    match read_whole(storage, &metadata.join(QUORUM_STATE), limits::SMALL_FILE.bytes()) {
        Ok(bytes) => Some(QuorumState::parse(&bytes).map_err(|error| error.to_string())),
        Err(error) if error.is_not_found() => None,
        Err(error) => Some(Err(error.message())),
    }
}

/// Reads a node's files. `metadata` is its `__cluster_metadata-0` directory, and `log_dirs` are searched for
/// `bootstrap.checkpoint`.
pub fn read_node_files(storage: &dyn Storage, metadata: &Path, log_dirs: &[PathBuf]) -> NodeFiles {
    let quorum = read_quorum_state(storage, metadata);
    let parent_dir = metadata.parent().map(Path::to_owned);
    let dirs = parent_dir.iter().chain(log_dirs);
    let in_log_dirs = dirs.map(|dir| (dir.join(BOOTSTRAP_FILE), BOOTSTRAP_FILE));
    let mut files = in_log_dirs.chain([(metadata.join(FIRST_SNAPSHOT), FIRST_SNAPSHOT)]);
    let bootstrap = files.find_map(|(path, name)| {
        let bytes = read_whole(storage, &path, limits::SMALL_FILE.bytes()).ok()?;
        Some(BootstrapFile::parse(name, &bytes))
    });
    NodeFiles { quorum, bootstrap }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::record_batch::tests::case_batch;

    #[test]
    fn a_segment_that_is_deleted_after_the_listing_is_no_error() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("00000000000000000000.log");
        std::fs::write(&log, case_batch(0, 1)).unwrap();
        let listed = crate::disk::CachedStorage::with_cache();
        assert_eq!(list_files(&listed, dir.path()).unwrap().len(), 1);
        std::fs::remove_file(&log).unwrap();
        for dir in [dir.path(), &dir.path().join("missing")] {
            assert_eq!(read_valid_records(&listed, dir).unwrap().applied_count, 0);
        }
    }

    #[test]
    fn a_dir_without_metadata_has_no_image() {
        let dir = tempfile::tempdir().unwrap();
        let fold = || read_metadata_dir(&RealStorage, dir.path(), None).unwrap();
        assert_eq!(fold(), None);
        let log = dir.path().join("00000000000000000000.log");
        std::fs::write(&log, case_batch(0, 1)).unwrap();
        let folded = fold().unwrap();
        assert_eq!(folded.image.next_offset, Offset(10));
        assert_eq!(folded.anomalies.len(), 10);
        assert_eq!(folded.damaged_files, []);
        std::fs::write(&log, [0; 100]).unwrap();
        assert_eq!(fold().unwrap().damaged_files.len(), 1);
        let missing = dir.path().join("missing");
        assert!(read_metadata_dir(&RealStorage, &missing, None).is_err());
    }
}
