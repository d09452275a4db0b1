//! Reads a segment for a *walk*, which is one pass over its batches, and reads around its bad sectors.
//!
//! [`ValidBatches`] remembers the headers of the valid batches, so that a second walk need not read them. Neighboring
//! headers differ in few bytes. Their differences are compressed column by column, to about 10 bytes each.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::dir_facts::read_whole;
use super::evidence::read_witnesses;
use crate::disk::{DiskAction, DiskError, ReadAt, Storage, WINDOW_BYTES};
use crate::engine::retention::read_index;
use crate::format::file_name::{FileKind, LEADER_EPOCH_CHECKPOINT, segment_file_name};
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::quantity::size_text;
use crate::format::record_batch::{BatchHeader, HEADER_LEN, MAGIC};
use crate::log::{SegmentContext, SegmentSource};
use crate::terms::{CommandLine, Offset, limits};

/// The unit in which the kernel fails a read.
const PAGE: u64 = 4096;
/// More unreadable bytes in one segment mean that the device has failed, and not some of its sectors.
const MAX_UNREADABLE_BYTES: u64 = 16 << 20;

/// The number of headers in a [`PackedRun`].
const RUN_BATCHES: usize = 512;
/// The memory for the runs of all threads. Further batches are read again.
const MAX_PACKED_BYTES: usize = 48 << 20;
static PACKED_BYTES: AtomicUsize = AtomicUsize::new(0);

/// An open `.log` file. Call [`Self::check_reads`] before you use what a walk found.
pub(in crate::engine) struct SegmentFile {
    file: Box<dyn ReadAt>,
    path: PathBuf,
    len: u64,
    buffer: Vec<u8>,
    buffered_range: Range<u64>,
    /// In ascending order. These bytes are never read again, because each attempt can take seconds.
    unreadable: Vec<Range<u64>>,
    failure: Option<DiskError>,
    is_strict: bool,
    min_read_bytes: u64,
    /// The batches that need not be read again; `None` if none are remembered.
    valid_batches: Option<ValidBatches>,
}

impl SegmentFile {
    /// Opens the first `len` bytes of a file.
    pub(in crate::engine) fn open(storage: &dyn Storage, path: &Path, len: u64) -> Result<Self, DiskError> {
        let file = storage.open(path)?;
        file.advise_sequential();
        Ok(Self {
            file,
            path: path.to_owned(),
            len,
            buffer: Vec::new(),
            buffered_range: 0..0,
            unreadable: Vec::new(),
            failure: None,
            is_strict: false,
            min_read_bytes: WINDOW_BYTES as u64,
            valid_batches: None,
        })
    }

    /// Makes the file add its valid batches to the `earlier` ones. A walk visits the batches after damage twice.
    pub(in crate::engine) fn with_batch_cache(mut self, earlier: ValidBatches) -> Self {
        self.valid_batches = Some(earlier);
        self
    }

    /// Returns the batches that are remembered. Those with a bad sector are not among them.
    pub(in crate::engine) fn into_valid_batches(self) -> ValidBatches {
        self.valid_batches.unwrap_or_default()
    }

    pub(in crate::engine) fn failing_at_bad_sectors(mut self) -> Self {
        self.is_strict = true;
        self
    }

    /// Makes the file read only the pages that are asked for, for a walk over the headers of large batches.
    pub(in crate::engine) fn with_page_reads(mut self) -> Self {
        self.min_read_bytes = PAGE;
        self
    }

    /// Fails if a read failed for another reason than a bad sector.
    pub(in crate::engine) fn check_reads(&mut self) -> Result<(), DiskError> {
        self.failure.take().map_or(Ok(()), Err)
    }

    /// Returns the bad sectors that were met so far, in ascending order.
    pub(in crate::engine) fn bad_sectors(&self) -> &[Range<u64>] {
        &self.unreadable
    }

    /// Fills the buffer so that it holds `needed`. After an I/O error it reads page by page, records each page that
    /// fails, and shows it as zeros. A strict file fails at the first error instead.
    #[cold]
    fn load(&mut self, needed: Range<u64>) -> io::Result<()> {
        let (start, end) = if self.remembered(needed.start).is_some() {
            // Of remembered batches, a walk reads only the small transaction markers, so reading ahead is a waste.
            (needed.start, needed.end)
        } else {
            // Equal offsets within a page make the copy from the page cache faster.
            let start = needed.start - needed.start % PAGE;
            (start, needed.end.max(start + self.min_read_bytes).min(self.len))
        };
        if self.buffer.len() < to_usize(end - start) {
            self.buffer.resize(to_usize(end - start), 0);
        }
        // The windows of a large batch overlap, and their common part is not read again.
        let mut kept_until = start;
        if self.buffered_range.contains(&start) {
            kept_until = self.buffered_range.end.min(end);
            let kept = to_usize(start - self.buffered_range.start)..to_usize(kept_until - self.buffered_range.start);
            self.buffer.copy_within(kept, 0);
        }
        self.buffered_range = start..kept_until;
        // The first attempt reads all pages at once.
        let mut read_size = (end - start + start % PAGE).max(PAGE);
        while self.buffered_range.end < end {
            let at = self.buffered_range.end;
            let bad = self.next_unreadable(at);
            let is_bad = bad.as_ref().is_some_and(|range| range.start <= at);
            let limit = bad.map_or(end, |range| if is_bad { range.end } else { range.start });
            let until = limit.min(end).min(at + read_size - at % PAGE);
            let space = self.buffer.get_mut(to_usize(at - start)..to_usize(until - start)).unwrap_or_default();
            if is_bad {
                space.fill(0);
                self.buffered_range.end = until;
                continue;
            }
            match self.file.read_at(space, at) {
                Ok(0) => return Err(io::Error::other("the file shrank while it was read")),
                Ok(read) => self.buffered_range.end += read as u64,
                Err(error) if self.is_strict || error.raw_os_error() != Some(nix::libc::EIO) => return Err(error),
                Err(_) if read_size > PAGE => read_size = PAGE,
                Err(_) => self.add_unreadable(at..until)?,
            }
        }
        Ok(())
    }

    /// Returns the first unreadable range that ends after `position`.
    fn next_unreadable(&self, position: u64) -> Option<Range<u64>> {
        let at = self.unreadable.partition_point(|range| range.end <= position);
        self.unreadable.get(at).cloned()
    }

    fn add_unreadable(&mut self, range: Range<u64>) -> io::Result<()> {
        let at = self.unreadable.partition_point(|bad| bad.end < range.start);
        match self.unreadable.get_mut(at) {
            Some(adjacent) if adjacent.end == range.start => adjacent.end = range.end,
            _ => self.unreadable.insert(at, range),
        }
        let total: u64 = self.unreadable.iter().map(|range| range.end - range.start).sum();
        if total > MAX_UNREADABLE_BYTES {
            return Err(io::Error::other(format!(
                "more than {} are unreadable, so copy the log dir to another disk with {} first",
                size_text(MAX_UNREADABLE_BYTES),
                CommandLine::evacuate()
            )));
        }
        Ok(())
    }
}

impl SegmentSource for SegmentFile {
    #[inline]
    fn read(&mut self, position: u64, len: u64) -> &[u8] {
        let end = position.saturating_add(len).min(self.len);
        if position >= end || self.failure.is_some() {
            return &[];
        }
        if (position < self.buffered_range.start || end > self.buffered_range.end)
            && let Err(error) = self.load(position..end)
        {
            let error = DiskError::new(DiskAction::Read, &self.path, error);
            self.failure = Some(error.at(self.buffered_range.end));
            return &[];
        }
        let start = self.buffered_range.start;
        self.buffer.get(to_usize(position - start)..to_usize(end - start)).unwrap_or_default()
    }

    fn remember(&mut self, position: u64, header: &BatchHeader) {
        if self.valid_batches.is_some()
            && self.is_readable(position..position + header.size())
            && let Some(valid) = &mut self.valid_batches
        {
            valid.push(position, header);
        }
    }

    #[inline]
    fn remembered(&mut self, position: u64) -> Option<BatchHeader> {
        self.valid_batches.as_mut()?.get(position)
    }

    fn is_readable(&self, range: Range<u64>) -> bool {
        self.next_unreadable(range.start).is_none_or(|bad| bad.start >= range.end)
    }
}

fn to_usize(position: u64) -> usize {
    usize::try_from(position).unwrap_or(usize::MAX)
}

/// Reads the leader epochs of a partition dir. A missing or malformed checkpoint has none.
pub(crate) fn read_epochs(storage: &dyn Storage, dir: &Path) -> Arc<[EpochEntry]> {
    let entries = read_epoch_checkpoint(storage, dir, limits::LEADER_EPOCHS).unwrap_or_default();
    let rises = entries.is_sorted_by(|a, b| a.epoch < b.epoch && a.start_offset <= b.start_offset);
    if rises { entries } else { Vec::new() }.into()
}

/// Reads the entries of `leader-epoch-checkpoint` as they are; `None` if it is missing, malformed or above `limit`.
pub(in crate::engine) fn read_epoch_checkpoint(
    storage: &dyn Storage,
    dir: &Path,
    limit: limits::Limit,
) -> Option<Vec<EpochEntry>> {
    leader_epoch_checkpoint::parse(&read_whole(storage, &dir.join(LEADER_EPOCH_CHECKPOINT), limit.bytes()).ok()?).ok()
}

/// Returns the context of the first of `segments`, which are base offsets and lengths in ascending order.
///
/// The fields about the whole log, and `previous_epoch`, are copied from `log`. The *witnesses* are the other two
/// indexes and the snapshot at the end of the segment. For the last one, that is the recovery point (`checkpoints[0]`).
pub(in crate::engine) fn read_segment_context(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    log: &SegmentContext,
) -> SegmentContext {
    let (base_offset, len) = segments.first().copied().unwrap_or_default();
    let next_base = segments.get(1).map(|(base, _)| *base);
    let next_header = next_base.and_then(|base| {
        let file = storage.open(&dir.join(segment_file_name(base, FileKind::Log)));
        let mut bytes = [0; HEADER_LEN];
        file.ok()?.fill(&mut bytes, 0).ok()?;
        BatchHeader::decode(&bytes).filter(|header| header.magic == MAGIC && header.base_offset >= base)
    });
    let path = dir.join(segment_file_name(base_offset, FileKind::Index));
    let bytes = read_index(storage, &path).unwrap_or_default();
    // The entries count up to the first whose position does not rise, such as the zeros of a preallocated index.
    let mut previous = 0;
    let rises = |entry: &OffsetEntry| std::mem::replace(&mut previous, entry.position) < entry.position;
    SegmentContext {
        base_offset,
        len,
        next_base,
        next_epoch: next_header.map(|header| header.partition_leader_epoch),
        index: offset_index::decode(&bytes).take_while(rises).collect(),
        witnesses: read_witnesses(storage, dir, base_offset, next_base.or(log.checkpoints[0])),
        ..log.clone()
    }
}

/// Batch headers with their positions, in ascending order.
type PositionedHeaders = Vec<(u64, BatchHeader)>;

/// The headers of a segment's valid batches.
#[derive(Clone, Default)]
pub(in crate::engine) struct ValidBatches {
    runs: Vec<Arc<PackedRun>>,
    /// The adjacent batches after the last run.
    pending: PositionedHeaders,
    /// The headers of the run that was unpacked last.
    unpacked: PositionedHeaders,
    /// The position after the last batch.
    end: u64,
}

impl ValidBatches {
    /// Adds a batch, unless it begins before the end of the last one.
    pub(super) fn push(&mut self, position: u64, header: &BatchHeader) {
        if position < self.end {
            return;
        }
        if position > self.end || self.pending.len() == RUN_BATCHES {
            self.runs.extend(PackedRun::pack(&self.pending, self.end).map(Arc::new));
            self.pending.clear();
        }
        self.pending.push((position, *header));
        self.end = position + header.size();
    }

    #[inline]
    pub(super) fn get(&mut self, position: u64) -> Option<BatchHeader> {
        if position >= self.end {
            return None;
        }
        let at = self.runs.partition_point(|run| run.positions.end <= position);
        let headers = match self.runs.get(at) {
            None => &self.pending,
            Some(run) if position < run.positions.start => return None,
            Some(run) => {
                if self.unpacked.first().is_none_or(|(start, _)| *start != run.positions.start) {
                    self.unpacked = run.unpack()?;
                }
                &self.unpacked
            }
        };
        let at = headers.binary_search_by_key(&position, |(start, _)| *start).ok()?;
        headers.get(at).map(|(_, header)| *header)
    }

    pub(in crate::engine) fn heap_bytes(&self) -> usize {
        let packed: usize = self.runs.iter().map(|run| run.bytes()).sum();
        packed + size_of_val(self.pending.as_slice()) + size_of_val(self.unpacked.as_slice())
    }
}

/// The compressed headers of adjacent batches.
struct PackedRun {
    positions: Range<u64>,
    packed: Box<[u8]>,
}

impl PackedRun {
    /// Compresses the headers of batches that reach up to the position `end`; `None` if the memory is used up.
    fn pack(headers: &[(u64, BatchHeader)], end: u64) -> Option<Self> {
        if PACKED_BYTES.load(Ordering::Relaxed) >= MAX_PACKED_BYTES {
            return None;
        }
        let (start, _) = headers.first()?;
        let mut columns = vec![0; headers.len() * HEADER_LEN];
        let mut previous = [0; HEADER_LEN];
        for (mut at, (_, header)) in headers.iter().enumerate() {
            let bytes = header.encode();
            for (byte, before) in bytes.iter().zip(&previous) {
                *columns.get_mut(at)? = byte.wrapping_sub(*before);
                at += headers.len();
            }
            previous = bytes;
        }
        let run =
            Self { positions: *start..end, packed: lz4_flex::block::compress_prepend_size(&columns).as_slice().into() };
        PACKED_BYTES.fetch_add(run.bytes(), Ordering::Relaxed);
        Some(run)
    }

    fn unpack(&self) -> Option<PositionedHeaders> {
        let columns = lz4_flex::block::decompress_size_prepended(&self.packed).ok()?;
        let count = columns.len() / HEADER_LEN;
        let mut bytes = [0_u8; HEADER_LEN];
        let mut position = self.positions.start;
        let mut headers = Vec::with_capacity(count);
        for mut at in 0..count {
            for byte in &mut bytes {
                *byte = byte.wrapping_add(*columns.get(at)?);
                at += count;
            }
            let header = BatchHeader::decode(&bytes)?;
            headers.push((position, header));
            position += header.size();
        }
        Some(headers)
    }

    fn bytes(&self) -> usize {
        size_of::<Self>() + self.packed.len()
    }
}

impl Drop for PackedRun {
    fn drop(&mut self) {
        PACKED_BYTES.fetch_sub(self.bytes(), Ordering::Relaxed);
    }
}
