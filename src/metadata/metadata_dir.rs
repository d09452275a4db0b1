//! Reads the files of `__cluster_metadata-0` in replay order and *folds* (replays) them into a metadata image.
//!
//! [`IncrementalFold`] follows a growing directory, and reads only the new batches.

use std::collections::BTreeMap;

use crate::format::batch::{FrameEnd, frame};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::metadata_record::Voter;
use crate::format::record_batch::{Batch, UncheckedBatch};
use crate::metadata::fold::{FoldAnomaly, FoldError, ImageFold};
use crate::metadata::image::MetadataImage;
use crate::metadata::inspection::read_in_memory;
use crate::terms::{Offset, Uuid, limits};

/// The number of bytes that one read requests, unless a batch is larger.
pub(super) const READ_WINDOW_BYTES: usize = 4 << 20;

/// The cluster's metadata as one node's files have it, with the problems that the replay met.
#[derive(Debug, Clone, PartialEq)]
pub struct FoldedMetadata {
    pub image: MetadataImage,
    /// The file name of the snapshot that the replay started from.
    pub snapshot: Option<String>,
    /// The topics that were deleted after the snapshot, by id. Their directories may still exist.
    pub deleted_topics: BTreeMap<Uuid, String>,
    /// The first 100 anomalies.
    pub anomalies: Vec<FoldAnomaly>,
    pub anomalies_left_out: u64,
    /// The voters of a dynamic quorum, or `None` for a static one.
    pub voters: Option<Vec<Voter>>,
    /// The damaged or incomplete snapshots that were skipped, and the segment at which the replay stopped.
    pub damaged_files: Vec<(String, FoldError)>,
}

impl FoldedMetadata {
    pub(super) fn from_fold(
        fold: ImageFold,
        snapshot: Option<String>,
        damaged_files: Vec<(String, FoldError)>,
    ) -> Self {
        let ImageFold { image, deleted_topics, anomalies, anomalies_left_out, voters, .. } = fold;
        Self { image, snapshot, deleted_topics, anomalies, anomalies_left_out, voters, damaged_files }
    }
}

/// Folds a `__cluster_metadata-0` directory whose files are called `names`.
///
/// `read` returns the bytes of a file from a position, as many as requested unless the file ends. Records at or after
/// `high_watermark` are skipped. Returns `None` if there is neither a complete snapshot nor a segment.
pub fn fold_metadata_dir<E>(
    names: &[String],
    high_watermark: Option<Offset>,
    read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<Option<FoldedMetadata>, E> {
    let folded = fold_files(names, high_watermark, read)?;
    Ok(folded.map(|folded| FoldedMetadata::from_fold(folded.fold, folded.snapshot, folded.damaged_files)))
}

pub(crate) fn fold_in_memory(files: &[(String, Vec<u8>)], high_watermark: Option<Offset>) -> Option<FoldedMetadata> {
    let names: Vec<String> = files.iter().map(|(name, _)| name.clone()).collect();
    let Ok(folded) =
        fold_metadata_dir(&names, high_watermark, |name, position, count| read_in_memory(files, name, position, count));
    folded
}

/// A fold with the position at which it can continue.
struct FoldedFiles {
    fold: ImageFold,
    snapshot: Option<String>,
    damaged_files: Vec<(String, FoldError)>,
    /// The last segment and the position after its last complete batch.
    end: Option<(String, u64)>,
}

/// Replays the newest complete snapshot, and then the segments after it, up to the first corrupt batch.
fn fold_files<E>(
    names: &[String],
    high_watermark: Option<Offset>,
    mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<Option<FoldedFiles>, E> {
    let mut snapshots = vec![];
    for name in names {
        if let PartitionFile::MetadataSnapshot { end_offset, epoch } = PartitionFile::parse(name)
            && high_watermark.is_none_or(|limit| end_offset <= limit)
        {
            snapshots.push((end_offset, epoch, name));
        }
    }
    snapshots.sort_unstable_by(|a, b| b.cmp(a));
    let segments = sorted_segments(names);

    let new_fold = || high_watermark.map_or_else(ImageFold::new, ImageFold::up_to);
    let mut fold = new_fold();
    let mut snapshot = None;
    let mut damaged_files = vec![];
    for (end_offset, epoch, name) in snapshots {
        let read = |position, count| read(name, position, count);
        let walked = for_each_batch(0, read, |batch| fold.apply_snapshot_batch(batch))?;
        match walked {
            Ok(_) if fold.end_snapshot(end_offset, epoch) => {
                snapshot = Some(name.clone());
                break;
            }
            Ok(_) => damaged_files.push((name.clone(), FoldError::NoFooter)),
            Err(error) => damaged_files.push((name.clone(), error)),
        }
        fold = new_fold();
    }
    if snapshot.is_none() && segments.is_empty() {
        return Ok(None);
    }
    let mut end = None;
    for (index, &(_, name)) in segments.iter().enumerate() {
        let next = segments.get(index + 1);
        let is_in_snapshot = next.is_some_and(|(next_base, _)| *next_base <= fold.image().next_offset);
        if is_in_snapshot {
            continue;
        }
        let read = |position, count| read(name, position, count);
        match for_each_batch(0, read, |batch| fold.apply_log_batch(batch))? {
            Ok(position) => end = Some((name.clone(), position)),
            Err(error) => {
                damaged_files.push((name.clone(), error));
                break;
            }
        }
    }
    Ok(Some(FoldedFiles { fold, snapshot, damaged_files, end }))
}

/// Calls `visit` for each batch from position `start` and returns the end of the last one. The outer error is that of
/// `read`, and the inner one is a corrupt batch. A torn tail is not an error.
pub(super) fn for_each_batch<E>(
    start: u64,
    mut read: impl FnMut(u64, usize) -> Result<Vec<u8>, E>,
    mut visit: impl FnMut(&Batch<'_>),
) -> Result<Result<u64, FoldError>, E> {
    let mut position = start;
    let mut window = READ_WINDOW_BYTES;
    loop {
        let bytes = read(position, window)?;
        let is_end_of_file = bytes.len() < window;
        match visit_window(&bytes, position, &mut visit) {
            Err(error) => return Ok(Err(error)),
            Ok(progress) if is_end_of_file => return Ok(Ok(position + progress.consumed as u64)),
            Ok(WindowProgress { consumed: 0, needed }) if needed > limits::METADATA_BATCH.len() => {
                return Ok(Err(FoldError::Corrupt { position }));
            }
            Ok(WindowProgress { consumed: 0, needed }) => window = needed.max(READ_WINDOW_BYTES),
            Ok(WindowProgress { consumed, .. }) => {
                position += consumed as u64;
                window = READ_WINDOW_BYTES;
            }
        }
    }
}

struct WindowProgress {
    consumed: usize,
    /// The size of the incomplete batch that follows, in bytes.
    needed: usize,
}

/// Calls `visit` for each complete batch in `bytes`, which begin with a batch at file position `start`.
fn visit_window(bytes: &[u8], start: u64, visit: &mut impl FnMut(&Batch<'_>)) -> Result<WindowProgress, FoldError> {
    let mut rest = bytes;
    loop {
        let consumed = bytes.len() - rest.len();
        let position = start + consumed as u64;
        let corrupt = FoldError::Corrupt { position };
        let needed = match frame(rest, u64::MAX) {
            Err(FrameEnd::EndOfLog) => READ_WINDOW_BYTES,
            Err(FrameEnd::TooSmall { size }) => return Err(FoldError::TooSmall { position, size }),
            Ok(frame) if frame.is_legacy() => return Err(corrupt),
            Ok(frame) => usize::try_from(frame.size).unwrap_or(usize::MAX),
        };
        if needed > rest.len() {
            return Ok(WindowProgress { consumed, needed });
        }
        let (batch, tail) = UncheckedBatch::split_first(rest).map_err(|_| corrupt.clone())?;
        visit(&batch.check_crc().map_err(|_| corrupt)?);
        rest = tail;
    }
}

/// The replay state of a metadata log that is read incrementally.
#[derive(Debug, Default)]
pub struct IncrementalFold {
    fold: Option<ImageFold>,
    /// The segment and the position where the next batch begins.
    end: Option<(String, u64)>,
}

impl IncrementalFold {
    /// Folds the batches appended since the last call and returns the image.
    ///
    /// The first call reads the whole log. So does a call that cannot continue at the previous position. `names` and
    /// `read` are as for [`fold_metadata_dir`].
    ///
    /// A log that was truncated and has grown again looks like one that only grew. A caller that sees a file shrink
    /// must start with a new `IncrementalFold`.
    pub fn advance<E>(
        &mut self,
        names: &[String],
        mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Option<&MetadataImage>, E> {
        if !self.read_appended(names, &mut read)? {
            *self = match fold_files(names, None, read)? {
                Some(folded) => Self { fold: Some(folded.fold), end: folded.end },
                None => Self::default(),
            };
        }
        Ok(self.fold.as_ref().map(ImageFold::image))
    }

    /// Returns the state after the last [`Self::advance`].
    pub(crate) fn fold(&self) -> Option<&ImageFold> {
        self.fold.as_ref()
    }

    /// Folds the new batches. Returns `false` if the log does not continue at the previous position.
    fn read_appended<E>(
        &mut self,
        names: &[String],
        read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<bool, E> {
        let (Some(fold), Some((segment, position))) = (&mut self.fold, &mut self.end) else {
            return Ok(false);
        };
        let segments = sorted_segments(names);
        let Some(&(first, _)) = segments.iter().find(|(_, name)| **name == *segment) else {
            return Ok(false);
        };
        for (_, name) in segments.into_iter().filter(|(base, _)| *base >= first) {
            if name != segment {
                name.clone_into(segment);
                *position = 0;
            }
            let read = |position, count| read(name, position, count);
            match for_each_batch(*position, read, |batch| fold.apply_log_batch(batch))? {
                Ok(end) => *position = end,
                Err(_) => return Ok(false),
            }
        }
        Ok(true)
    }
}

/// Returns the base offset and the name of each segment, in offset order.
fn sorted_segments(names: &[String]) -> Vec<(Offset, &String)> {
    let mut segments = Vec::new();
    for name in names {
        if let PartitionFile::Segment { offset, kind: FileKind::Log } = PartitionFile::parse(name) {
            segments.push((offset, name));
        }
    }
    segments.sort_unstable();
    segments
}
