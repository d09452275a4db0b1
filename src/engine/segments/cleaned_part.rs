//! Measures the cleaned part of a compacted log, with one index lookup and four samples of batch headers.

use std::path::Path;

use super::index_end::position_before_offset;
use crate::disk::Storage;
use crate::engine::read::dir_facts::read_whole;
use crate::format::file_name::{CLEANER_CHECKPOINT, FileKind, segment_file_name};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::record_batch::{BatchHeader, HEADER_LEN, MAGIC};
use crate::plan::retention::kept_share::{BatchSample, CleanedPart, CleanedRange, KeptShare, cleaned_segments};
use crate::terms::{Offset, limits};

/// A sample is read in blocks of this size, until it has this many batches.
const BLOCK_LEN: usize = 4096;
const MIN_BATCHES: usize = 8;

/// The bytes of a segment from a batch on.
#[derive(Debug, Clone, Copy)]
struct Piece {
    base_offset: Offset,
    position: u64,
    bytes: u64,
}

/// Returns the first dirty offsets of a log dir. A checkpoint that cannot be read has none.
pub(crate) fn read_cleaner_checkpoint(storage: &dyn Storage, log_dir: &Path) -> OffsetCheckpoint {
    let bytes = read_whole(storage, &log_dir.join(CLEANER_CHECKPOINT), limits::OFFSET_CHECKPOINT.bytes());
    bytes.ok().and_then(|bytes| OffsetCheckpoint::parse(&bytes).ok()).unwrap_or_default()
}

/// Returns what the cleaner has kept of the log in `dir`. `segments` has the base offset and the size of each segment,
/// including the active one. `first_dirty` is the log's entry in the cleaner's checkpoint.
///
/// Returns `None` if the cleaner has not finished a segment, or if a sample cannot be read.
pub(crate) fn read_kept_share(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    first_dirty: Offset,
) -> Option<KeptShare> {
    let count = cleaned_segments(segments.iter().map(|(base_offset, _)| *base_offset), first_dirty);
    let whole = |&(base_offset, bytes): &(Offset, u64)| Piece { base_offset, position: 0, bytes };
    let pieces: Vec<Piece> = segments.iter().map(whole).collect();
    let (cleaned, dirty) = pieces.split_at_checked(count)?;
    let start = cleaned.first()?.base_offset;
    let end = dirty.first()?.base_offset;
    let newest = *cleaned.last()?;
    let files = SegmentFiles { storage, dir };

    let middle = Offset(start.0.midpoint(end.0));
    let (before, after) = cleaned.split_at_checked(cleaned.partition_point(|it| it.base_offset <= middle))?;
    let (divided, before) = before.split_last()?;
    let position = files.position_before(*divided, middle)?;
    let older = [before, &[Piece { bytes: position, ..*divided }]].concat();
    let newer = [&[Piece { position, bytes: divided.bytes - position, ..*divided }], after].concat();

    Some(KeptShare::of(&CleanedPart {
        older: files.range(&older, start, middle)?,
        newer: files.range(&newer, middle, end)?,
        newest: files.range(&[newest], newest.base_offset, end)?,
        dirty: files.range(dirty, end, end).map(|range| range.sample).unwrap_or_default(),
    }))
}

struct SegmentFiles<'a> {
    storage: &'a dyn Storage,
    dir: &'a Path,
}

impl SegmentFiles<'_> {
    /// Returns the position of the last indexed batch before `offset` in `segment`, or 0.
    fn position_before(&self, segment: Piece, offset: Offset) -> Option<u64> {
        let index = self.storage.open(&self.dir.join(segment_file_name(segment.base_offset, FileKind::Index))).ok()?;
        let relative_offset = offset.0.saturating_sub(segment.base_offset.0);
        let position = position_before_offset(index.as_ref(), index.opened_len().ok()?, relative_offset).ok()?;
        (position.0 <= segment.bytes).then_some(position.0)
    }

    /// Measures the `pieces` that hold the offsets from `start` to `end`. The one with their middle byte is sampled.
    fn range(&self, pieces: &[Piece], start: Offset, end: Offset) -> Option<CleanedRange> {
        let bytes = pieces.iter().map(|piece| piece.bytes).fold(0, u64::saturating_add);
        let mut range = CleanedRange { offsets: end.0.abs_diff(start.0), bytes, sample: BatchSample::default() };
        let mut passed = 0_u64;
        for piece in pieces {
            passed = passed.saturating_add(piece.bytes);
            if passed > bytes / 2 {
                range.sample = self.sample(*piece)?;
                break;
            }
        }
        Some(range)
    }

    /// Reads the first batch headers of `piece`.
    fn sample(&self, piece: Piece) -> Option<BatchSample> {
        let file = self.storage.open(&self.dir.join(segment_file_name(piece.base_offset, FileKind::Log))).ok()?;
        let mut headers: Vec<BatchHeader> = Vec::new();
        let mut bytes = 0;
        let mut block = [0; BLOCK_LEN];
        'blocks: while headers.len() < MIN_BATCHES && bytes < piece.bytes {
            let read = file.fill(&mut block, piece.position + bytes).ok()?;
            if read < HEADER_LEN {
                break;
            }
            let mut rest = block.get(..read)?;
            while let Some(header) = BatchHeader::decode(rest) {
                let follows = headers.last().is_none_or(|last| header.base_offset >= last.next_offset());
                if bytes >= piece.bytes || !follows || !is_plausible(&header) {
                    break 'blocks;
                }
                bytes += header.size();
                rest = rest.get(usize::try_from(header.size()).ok()?..).unwrap_or_default();
                headers.push(header);
            }
        }
        let first_offset = headers.first()?.base_offset;
        let records = headers.iter().map(|header| u64::from(header.records_count.unsigned_abs())).sum();
        let offsets = headers.last()?.next_offset().0.abs_diff(first_offset.0);
        Some(BatchSample { bytes, records, offsets })
    }
}

/// Checks a header whose checksum is not read. Preallocated zeros and older message formats fail.
fn is_plausible(header: &BatchHeader) -> bool {
    let counts = 0..=header.last_offset_delta.saturating_add(1);
    header.magic == MAGIC && header.size() >= HEADER_LEN as u64 && counts.contains(&header.records_count)
}
