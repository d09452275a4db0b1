//! Reads files that have unreadable ranges, and the copies that an evacuation made of them.
//!
//! An *evacuation* copies a log dir from a failing disk. Where it could not read, the copy has zeros, called a *gap*,
//! and a *map* file beside the copy lists those ranges.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::dir_facts::read_whole;
use crate::disk::{DiskAction, DiskError, DiskView, PAGE_BYTES, ReadAt, Storage};
use crate::engine::backup::quarantine::with_suffix;
use crate::plan::FileStamp;
use crate::plan::evacuation::{GapMap, MAP_SUFFIX, unsalvaged_segments};

const PAGE: usize = 4096;
/// The most reads that a retry of known bad sectors may make. Each failed one can take seconds.
const MAX_ATTEMPTS: usize = 64;
/// A salvage (the repair of damaged batches) gives up on a segment with too many bad sectors. So if the gaps of a copy
/// have more bytes than this, only the last page of each fails to read.
const MAX_FAILING_BYTES: u64 = 8 << 20;

/// Reads the map of the copy at `path`, which has `len` bytes. The map is empty if the copy has none.
pub(in crate::engine) fn read_gap_map(storage: &dyn Storage, path: &Path, len: u64) -> Result<GapMap, DiskError> {
    let path = with_suffix(path, MAP_SUFFIX);
    match read_whole(storage, &path, GapMap::MAX_BYTES) {
        Err(error) if error.is_not_found() => Ok(GapMap::default()),
        read => GapMap::parse(&read?, len).ok_or_else(|| {
            let error = io::Error::other("this list of unreadable ranges is malformed");
            DiskError::new(DiskAction::Read, &path, error)
        }),
    }
}

pub(in crate::engine) fn page_starts(range: &Range<u64>) -> impl Iterator<Item = u64> + use<> {
    range.clone().step_by(PAGE)
}

/// Checks whether the file at `path` can now be read in one of the gaps of `map`.
pub(in crate::engine) fn is_any_gap_readable(storage: &dyn Storage, path: &Path, map: &GapMap) -> bool {
    let Ok(file) = storage.open(path) else {
        return false;
    };
    let starts = map.gaps().iter().map(|gap| gap.range.start);
    let rest = map.gaps().iter().flat_map(|gap| page_starts(&gap.range).skip(1));
    let mut attempts = starts.chain(rest).take(MAX_ATTEMPTS);
    attempts.any(|position| file.read_at(&mut [0], position).is_ok())
}

/// Reads a small file with zeros in place of its bad sectors.
pub(crate) fn read_around_bad_sectors(storage: &dyn Storage, path: &Path, len: u64) -> Vec<u8> {
    let mut bytes = vec![0; usize::try_from(len).unwrap_or(0)];
    if let Ok(file) = storage.open(path) {
        for (page, position) in bytes.chunks_mut(PAGE).zip(page_starts(&(0..len))) {
            if file.fill(page, position).is_err() {
                page.fill(0);
            }
        }
    }
    bytes
}

/// Reads a file to its end without its holes, and fails at its first bad sector.
pub(in crate::engine) fn check_all_readable(storage: &dyn Storage, path: &Path) -> Result<(), DiskError> {
    let file = storage.open(path)?;
    let mut buffer = vec![0; 16 * PAGE];
    let mut position = 0;
    loop {
        let failed = |error| DiskError::new(DiskAction::Read, path, error).at(position);
        let Some(data) = file.next_data(position).map_err(failed)? else {
            return Ok(());
        };
        match file.read_at(&mut buffer, data).map_err(failed)? {
            0 => return Ok(()),
            read => position = data + read as u64,
        }
    }
}

/// Read-only storage in which copies fail where their sources did, so that a salvage does not take the zeros for data.
pub(in crate::engine) struct StorageWithGaps<'a> {
    inner: &'a dyn Storage,
    files: Vec<(PathBuf, Vec<Range<u64>>)>,
}

impl<'a> StorageWithGaps<'a> {
    /// Returns the storage for the partition `dir` with these `files`; `None` if no copy there waits for its salvage.
    pub(in crate::engine) fn for_partition(
        inner: &'a dyn Storage,
        dir: &Path,
        files: &[FileStamp],
    ) -> Result<Option<Self>, DiskError> {
        let mut copies = Vec::new();
        for file in unsalvaged_segments(files) {
            let path = dir.join(&file.name);
            let map = read_gap_map(inner, &path, file.len)?;
            let failing_part = |range: &Range<u64>| match map.bytes() {
                0..=MAX_FAILING_BYTES => range.clone(),
                _ => range.start.max((range.end - 1) / PAGE_BYTES * PAGE_BYTES)..range.end,
            };
            copies.push((path, map.gaps().iter().map(|gap| failing_part(&gap.range)).collect()));
        }
        Ok((!copies.is_empty()).then_some(Self { inner, files: copies }))
    }
}

struct FileWithGaps {
    file: Box<dyn ReadAt>,
    gaps: Vec<Range<u64>>,
}

impl ReadAt for FileWithGaps {
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let next = self.gaps.partition_point(|gap| gap.end <= position);
        let readable = match self.gaps.get(next) {
            Some(gap) if gap.start <= position => return Err(nix::errno::Errno::EIO.into()),
            Some(gap) => usize::try_from(gap.start - position).unwrap_or(usize::MAX),
            None => usize::MAX,
        };
        let len = readable.min(buffer.len());
        self.file.read_at(buffer.get_mut(..len).unwrap_or_default(), position)
    }

    fn file_len(&self) -> io::Result<u64> {
        self.file.file_len()
    }
}

impl DiskView for StorageWithGaps<'_> {
    fn base(&self) -> &dyn Storage {
        self.inner
    }

    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        let file = self.inner.open(path)?;
        Ok(match self.files.iter().find(|(copy, _)| copy == path) {
            Some((_, gaps)) => Box::new(FileWithGaps { file, gaps: gaps.clone() }),
            None => file,
        })
    }
}
