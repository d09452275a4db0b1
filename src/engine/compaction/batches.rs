//! Reads the batches of a partition's segments, and refuses any that is not intact.
//!
//! krescue's compaction of a stopped broker's partition reads through it. It rewrites segments, so it must stop at
//! damage instead of skipping it.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use crate::disk::{DiskError, ListedEntry, ReadOptions, SegmentBytes, Storage, WindowBuffer};
use crate::format::batch::{HEADER_UP_TO_MAGIC, frame};
use crate::format::compression::DecompressError;
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::format::record::RecordError;
use crate::format::record_batch::{Batch, MAGIC, UncheckedBatch};
use crate::format::zeros::are_zeros;
use crate::terms::{Offset, Order, limits};

/// The reason why the keys of a partition cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CompactionError {
    #[error("{}", .0.message())]
    Disk(#[from] DiskError),
    #[error("{} is damaged at byte {position}", path.display())]
    Damaged { path: PathBuf, position: u64 },
    #[error("{} has a message format before version 2 at byte {position}", path.display())]
    OldFormat { path: PathBuf, position: u64 },
    #[error("{} has a batch of more than {} at byte {position}", path.display(), limits::WHOLE_BATCH)]
    TooLarge { path: PathBuf, position: u64 },
    #[error("{} changed while it was read", path.display())]
    Changed { path: PathBuf },
    #[error("the read was cancelled")]
    Cancelled,
}

/// Reads one partition dir.
#[derive(Clone, Copy)]
pub(crate) struct CompactionReader<'a> {
    pub(crate) storage: &'a dyn Storage,
    pub(crate) dir: &'a Path,
    pub(crate) options: ReadOptions<'a>,
    /// The read ends with [`CompactionError::Cancelled`] once this returns `false`.
    pub(crate) is_wanted: &'a (dyn Fn() -> bool + Sync),
}

/// A segment's `.log` file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::engine) struct LogFile {
    pub(in crate::engine) path: PathBuf,
    pub(in crate::engine) base_offset: Offset,
    /// The base offset of the next segment. The active segment has none.
    pub(super) next_base: Option<Offset>,
    pub(in crate::engine) len: u64,
    pub(in crate::engine) allocated_bytes: u64,
}

impl LogFile {
    pub(super) fn damaged_at(&self, position: u64) -> CompactionError {
        CompactionError::Damaged { path: self.path.clone(), position }
    }

    /// Returns the error for a batch at `position` whose records cannot be decoded.
    pub(super) fn decode_error(&self, position: u64, error: &RecordError) -> CompactionError {
        match error {
            RecordError::Decompress(DecompressError::TooLarge { .. }) => {
                CompactionError::TooLarge { path: self.path.clone(), position }
            }
            _ => self.damaged_at(position),
        }
    }

    pub(super) fn changed_error(&self) -> CompactionError {
        CompactionError::Changed { path: self.path.clone() }
    }

    /// Checks the offsets of a batch, which its checksum does not cover. The batch before it ends at `previous_end`.
    fn has_valid_offsets(&self, batch: &Batch<'_>, previous_end: Option<Offset>) -> bool {
        let header = batch.header();
        let last = header.last_offset();
        let relative = last.0.saturating_sub(self.base_offset.0);
        let in_segment = (0..=i64::from(i32::MAX)).contains(&relative) && self.next_base.is_none_or(|next| last < next);
        let in_order = header.base_offset <= last && previous_end.is_none_or(|end| end <= header.base_offset);
        let count_fits = (0..=i64::from(header.last_offset_delta) + 1).contains(&i64::from(header.records_count));
        in_segment && in_order && count_fits
    }
}

pub(super) type VisitResult = Result<ControlFlow<()>, CompactionError>;

impl CompactionReader<'_> {
    /// Returns the segments, oldest first.
    pub(in crate::engine) fn log_files(&self) -> Result<Vec<LogFile>, CompactionError> {
        let log_file = |file: &ListedEntry| {
            let base_offset = PartitionFile::parse(&file.name).offset_of_kind(FileKind::Log)?;
            let path = self.dir.join(segment_file_name(base_offset, FileKind::Log));
            Some(LogFile {
                path,
                base_offset,
                next_base: None,
                len: file.stat.len,
                allocated_bytes: file.stat.allocated,
            })
        };
        let mut files: Vec<LogFile> = self.storage.list(self.dir)?.iter().filter_map(log_file).collect();
        files.order_by_key(|file| file.base_offset);
        let mut next_base = None;
        for file in files.iter_mut().rev() {
            file.next_base = next_base.replace(file.base_offset);
        }
        Ok(files)
    }

    /// Calls `visit` with each batch from `start` on and its position. Returns the position at which that has ended:
    /// where `visit` broke off, or where no further batch begins.
    pub(super) fn for_each_batch(
        &self,
        file: &LogFile,
        start: u64,
        mut visit: impl FnMut(u64, &Batch<'_>) -> VisitResult,
    ) -> Result<u64, CompactionError> {
        let mut buffer = WindowBuffer::default();
        let mut bytes =
            SegmentBytes::new(self.storage.open(&file.path)?, &file.path, file.len, &mut buffer, self.options);
        let mut window: &[u8] = &[];
        let mut position = start;
        let mut previous_end = None;
        while file.len.saturating_sub(position) > HEADER_UP_TO_MAGIC as u64 {
            if window.len() < HEADER_UP_TO_MAGIC {
                window = self.window(&mut bytes, file, position, HEADER_UP_TO_MAGIC)?;
            }
            let Ok(framed) = frame(window, file.len - position) else {
                break;
            };
            let path = || file.path.clone();
            if framed.magic == 0 || framed.magic == 1 {
                return Err(CompactionError::OldFormat { path: path(), position });
            }
            let size = usize::try_from(framed.size).unwrap_or(usize::MAX);
            if size > limits::WHOLE_BATCH.len() {
                return Err(CompactionError::TooLarge { path: path(), position });
            }
            if window.len() < size {
                window = self.window(&mut bytes, file, position, size)?;
            }
            let (batch, rest) = UncheckedBatch::split_first(window).map_err(|_| file.damaged_at(position))?;
            let batch = batch.check_crc().map_err(|_| file.damaged_at(position))?;
            if framed.magic != MAGIC || !file.has_valid_offsets(&batch, previous_end) {
                return Err(file.damaged_at(position));
            }
            if visit(position, &batch)?.is_break() {
                break;
            }
            previous_end = Some(batch.header().next_offset());
            position += framed.size;
            window = rest;
        }
        Ok(position)
    }

    /// Returns the torn batch that a crash has left after `position`, where the intact batches of `file` end. Zeros
    /// hold nothing, so they are left out. Anything else after the last batch is damage.
    pub(super) fn read_torn_tail(&self, file: &LogFile, position: u64) -> Result<Vec<u8>, CompactionError> {
        if position == file.len {
            return Ok(Vec::new());
        }
        if file.next_base.is_some() {
            return Err(file.damaged_at(position));
        }
        let mut buffer = WindowBuffer::default();
        let mut bytes =
            SegmentBytes::new(self.storage.open(&file.path)?, &file.path, file.len, &mut buffer, self.options);
        let mut zeros_end = position;
        while zeros_end < file.len {
            let window = self.window(&mut bytes, file, zeros_end, 1)?;
            if !are_zeros(window) {
                break;
            }
            zeros_end += window.len() as u64;
            zeros_end = zeros_end.max(bytes.hole_end(zeros_end));
        }
        if zeros_end >= file.len {
            return Ok(Vec::new());
        }
        let len = usize::try_from(file.len - position).unwrap_or(usize::MAX);
        if len > limits::WHOLE_BATCH.len() {
            return Err(file.damaged_at(position));
        }
        Ok(self.window(&mut bytes, file, position, len)?.to_vec())
    }

    /// Returns at least `needed` bytes from `position` on. Fails if the read was cancelled or the file has shrunk.
    fn window<'b>(
        &self,
        bytes: &'b mut SegmentBytes<'_>,
        file: &LogFile,
        position: u64,
        needed: usize,
    ) -> Result<&'b [u8], CompactionError> {
        if !(self.is_wanted)() {
            return Err(CompactionError::Cancelled);
        }
        let window = bytes.window(position, needed)?;
        if window.len() < needed {
            return Err(file.changed_error());
        }
        Ok(window)
    }
}
