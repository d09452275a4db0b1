//! Samples a compacted log: what the cleaner has kept, whether its keys repeat, and where tombstones are.
//!
//! The samples let krescue estimate what compaction frees without reading the whole log. The *cleaned* part is before
//! the first dirty offset in the cleaner's checkpoint, and the *dirty* part is after it.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};
use std::path::Path;

use super::index_end::{last_position_before, position_before_offset};
use crate::disk::{ReadAt, ReadRateLimiter, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::format::file_name::{CLEANER_CHECKPOINT, FileKind, segment_file_name};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, MAGIC, crc_matches};
use crate::plan::cleanup::{TombstoneAmount, Tombstones};
use crate::plan::retention::kept_share::{
    BatchSample, CleanedPart, CleanedRange, KeptShare, KeySample, SampledRecord, cleaned_segments,
};
use crate::plan::volumes::float;
use crate::terms::{Offset, Timestamp, limits};

const HEADER_BLOCK_LEN: usize = 4096;
const MIN_SAMPLED_HEADERS: usize = 8;
/// The tombstones of each part of a log are counted in this many batches, which have at most this size.
const TOMBSTONE_SAMPLES: u64 = 4;
const MAX_BATCH_LEN: u64 = 2 << 20;
/// A dirty batch may have tombstones if its records have less than this share of the usual size.
const SMALL_RECORD_SHARE: f64 = 0.75;
/// The keys of a part are read at up to this many places, in blocks of this size or in one larger batch.
const KEY_PLACES: u64 = 512;
const KEY_BLOCK_LEN: u64 = 32 << 10;
/// Small or compressed records end the sample of a part sooner.
const MAX_KEYS: usize = 250_000;

/// A range of bytes in a segment, which starts at a batch.
#[derive(Debug, Clone, Copy)]
struct SegmentSlice {
    base_offset: Offset,
    position: u64,
    bytes: u64,
}

/// Splits `segments` into those that the cleaner has finished and the rest, which ends with the active one.
fn split_cleaned(segments: &[(Offset, u64)], first_dirty: Offset) -> (Vec<SegmentSlice>, Vec<SegmentSlice>) {
    let count = cleaned_segments(segments.iter().map(|(base_offset, _)| *base_offset), first_dirty);
    let mut slices = segments.iter().map(|&(base_offset, bytes)| SegmentSlice { base_offset, position: 0, bytes });
    (slices.by_ref().take(count).collect(), slices.collect())
}

/// Returns the first dirty offsets of a log dir. A checkpoint that cannot be read has none.
pub(crate) fn read_cleaner_checkpoint(storage: &dyn Storage, log_dir: &Path) -> OffsetCheckpoint {
    let bytes = read_whole(storage, &log_dir.join(CLEANER_CHECKPOINT), limits::OFFSET_CHECKPOINT.bytes());
    bytes.ok().and_then(|bytes| OffsetCheckpoint::parse(&bytes).ok()).unwrap_or_default()
}

/// Returns what the cleaner has kept of the log in `dir`. `segments` has the base offset and the size of each segment,
/// including the active one. `first_dirty` is the log's entry in the cleaner's checkpoint.
///
/// It takes one index lookup and four samples of batch headers. Returns `None` if the cleaner has not finished a
/// segment, or if a sample cannot be read.
pub(crate) fn read_kept_share(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    first_dirty: Offset,
) -> Option<KeptShare> {
    let (cleaned, dirty) = split_cleaned(segments, first_dirty);
    let start = cleaned.first()?.base_offset;
    let end = dirty.first()?.base_offset;
    let newest = *cleaned.last()?;
    let sampler = SegmentSampler { storage, dir };

    // Each half of the cleaned offsets is measured by itself, because only new keys that keep arriving leave records in
    // both. A fixed set of keys leaves them in the newer half, and an initial load in the older one.
    let middle = Offset(start.0.midpoint(end.0));
    let (before, after) = cleaned.split_at_checked(cleaned.partition_point(|segment| segment.base_offset <= middle))?;
    let (split, before) = before.split_last()?;
    let position = sampler.batch_before_offset(*split, middle)?;
    let older = [before, &[SegmentSlice { bytes: position, ..*split }]].concat();
    let newer = [&[SegmentSlice { position, bytes: split.bytes - position, ..*split }], after].concat();

    Some(KeptShare::from_history(&CleanedPart {
        older: sampler.measure_range(&older, start, middle)?,
        newer: sampler.measure_range(&newer, middle, end)?,
        newest: sampler.measure_range(&[newest], newest.base_offset, end)?,
        dirty: sampler.measure_range(&dirty, end, end).map_or_default(|range| range.sample),
    }))
}

/// Samples the keys of the log in `dir`, to estimate how often they repeat and how many overwrite old records. It reads
/// up to about 16 MiB each of the dirty part and of the older half of the cleaned part.
///
/// Returns `None` if no record after the cleaned part can be read.
pub(crate) fn read_key_sample(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    first_dirty: Offset,
    pace: &ReadRateLimiter,
) -> Option<KeySample> {
    let (cleaned, uncleaned) = split_cleaned(segments, first_dirty);
    let sampler = SegmentSampler { storage, dir };
    let cleaned_bytes = total_bytes(&cleaned);
    let newer = sampler.sample_keys(&uncleaned, total_bytes(&uncleaned), pace);
    let oldest = if newer.is_empty() { Vec::new() } else { sampler.sample_keys(&cleaned, cleaned_bytes / 2, pace) };
    KeySample::from_records(&oldest, cleaned_bytes, &newer, total_bytes(&uncleaned))
}

/// What a search for tombstones must know about a log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TombstoneSearch {
    pub(crate) first_dirty: Offset,
    /// The average size of a cleaned record.
    pub(crate) record_bytes: f64,
    pub(crate) now: Timestamp,
}

/// Estimates the tombstones of the log in `dir` from a few batches. A batch is read only if its header suggests some.
pub(crate) fn read_tombstones(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    search: TombstoneSearch,
) -> Tombstones {
    let (cleaned, uncleaned) = split_cleaned(segments, search.first_dirty);
    let Some((active, dirty)) = uncleaned.split_last() else { return Tombstones::default() };
    let sampler = SegmentSampler { storage, dir };
    // In a batch with a delete horizon, the base timestamp is the time from which its tombstones may be removed.
    let has_expired =
        |header: &BatchHeader| header.attributes.has_delete_horizon() && header.base_timestamp <= search.now;
    let has_small_records = |header: &BatchHeader| {
        float(header.size()) < SMALL_RECORD_SHARE * search.record_bytes * f64::from(header.records_count)
    };
    Tombstones {
        expired: sampler.tombstones_in(&cleaned, &has_expired),
        dirty: sampler.tombstones_in(dirty, &has_small_records),
        active: sampler.tombstones_in(&[*active], &has_small_records),
    }
}

/// Reads samples from the segments of one partition dir.
struct SegmentSampler<'a> {
    storage: &'a dyn Storage,
    dir: &'a Path,
}

impl SegmentSampler<'_> {
    /// Returns the position of the last indexed batch before `offset` in `segment`, or 0.
    fn batch_before_offset(&self, segment: SegmentSlice, offset: Offset) -> Option<u64> {
        let index = self.open(segment, FileKind::Index)?;
        let relative_offset = offset.0.saturating_sub(segment.base_offset.0);
        let position = position_before_offset(index.as_ref(), index.opened_len().ok()?, relative_offset).ok()?;
        (position.0 <= segment.bytes).then_some(position.0)
    }

    /// Measures the `slices` that hold the offsets from `start` to `end`. The one with their middle byte is sampled.
    fn measure_range(&self, slices: &[SegmentSlice], start: Offset, end: Offset) -> Option<CleanedRange> {
        let bytes = total_bytes(slices);
        let sample = match locate(slices, bytes / 2) {
            Some((slice, _)) => self.sample_headers(slice)?,
            None => BatchSample::default(),
        };
        Some(CleanedRange { offsets: end.0.abs_diff(start.0), bytes, sample })
    }

    /// Divides `slices` into equal parts, and takes each to be like the batch in its middle.
    fn tombstones_in(&self, slices: &[SegmentSlice], is_candidate: &dyn Fn(&BatchHeader) -> bool) -> TombstoneAmount {
        let part_bytes = total_bytes(slices) / TOMBSTONE_SAMPLES;
        let mut amount = TombstoneAmount::default();
        for part in 0..TOMBSTONE_SAMPLES {
            let Some((segment, position)) = locate(slices, part * part_bytes + part_bytes / 2) else { continue };
            let Some((header, count)) = self.count_tombstones(segment, position, is_candidate) else { continue };
            let records = u64::from(header.records_count.unsigned_abs()).max(count).max(1);
            amount.count += part_bytes.saturating_mul(count) / header.size();
            amount.bytes += part_bytes.saturating_mul(count) / records;
        }
        amount
    }

    /// Counts the tombstones in the last indexed batch before `position`, if its header makes it a candidate.
    fn count_tombstones(
        &self,
        segment: SegmentSlice,
        position: u64,
        is_candidate: &dyn Fn(&BatchHeader) -> bool,
    ) -> Option<(BatchHeader, u64)> {
        let start = self.batch_before_position(segment, position)?;
        let file = self.open(segment, FileKind::Log)?;
        let mut batch = vec![0; HEADER_LEN];
        file.fill(&mut batch, start).ok()?;
        let header = BatchHeader::decode(&batch)?;
        let is_readable = is_plausible(&header) && !header.attributes.is_control() && header.size() <= MAX_BATCH_LEN;
        if !is_readable || !is_candidate(&header) {
            return None;
        }
        batch.resize(usize::try_from(header.size()).ok()?, 0);
        file.fill(&mut batch, start).ok()?;
        if !crc_matches(&batch) {
            return None;
        }
        let plain = plain_records(&header, batch.get(HEADER_LEN..)?, limits::WHOLE_BATCH.len()).ok()?;
        let records = Records::new(&header, &plain).map_while(Result::ok);
        Some((header, records.filter(|record| record.value.is_none()).count() as u64))
    }

    /// Returns the position of the last indexed batch before `position` in `segment`, or 0.
    fn batch_before_position(&self, segment: SegmentSlice, position: u64) -> Option<u64> {
        let index = self.open(segment, FileKind::Index)?;
        Some(last_position_before(index.as_ref(), index.opened_len().ok()?, position).ok()?.0)
    }

    /// Reads records at random places in the first `bytes` of `segments`, and no batch twice.
    ///
    /// Places at even distances could all miss or all meet the keys of a producer that writes them in turn.
    fn sample_keys(&self, segments: &[SegmentSlice], bytes: u64, pace: &ReadRateLimiter) -> Vec<SampledRecord> {
        let mut records = Vec::new();
        let mut bytes_read = 0;
        // The end of each range that was read, by its segment and its start.
        let mut read_ranges: BTreeMap<(Offset, u64), u64> = BTreeMap::new();
        for place in 0..KEY_PLACES.min(bytes.div_ceil(KEY_BLOCK_LEN)) {
            if bytes_read >= KEY_PLACES * KEY_BLOCK_LEN || records.len() >= MAX_KEYS {
                break;
            }
            let Some((segment, position)) = locate(segments, stable_hash((place, bytes)) % bytes) else { continue };
            let Some(mut start) = self.batch_before_position(segment, position) else { continue };
            // Narrow the read to the first bytes from `start` on that no earlier read has covered.
            let mut end = segment.bytes;
            for (&(_, from), &to) in read_ranges.range((segment.base_offset, 0)..=(segment.base_offset, u64::MAX)) {
                if from > start {
                    end = from;
                    break;
                }
                start = start.max(to);
            }
            let Some(block) = self.read_block(segment, start, end) else { continue };
            pace.acquire(block.len() as u64);
            bytes_read += block.len() as u64;
            read_ranges.insert((segment.base_offset, start), start + add_keys(&block, place, &mut records));
        }
        records
    }

    /// Reads a block of `segment` between `start` and `end`, or the batch at `start` if that is larger.
    fn read_block(&self, segment: SegmentSlice, start: u64, end: u64) -> Option<Vec<u8>> {
        let file = self.open(segment, FileKind::Log)?;
        let mut block = vec![0; usize::try_from(end.checked_sub(start)?.min(KEY_BLOCK_LEN)).ok()?];
        file.fill(&mut block, start).ok()?;
        let size = BatchHeader::decode(&block).filter(is_plausible)?.size();
        if (KEY_BLOCK_LEN..=MAX_BATCH_LEN).contains(&size) {
            let filled = block.len();
            block.resize(usize::try_from(size).ok()?, 0);
            file.fill(block.get_mut(filled..)?, start + filled as u64).ok()?;
        }
        Some(block)
    }

    fn open(&self, segment: SegmentSlice, kind: FileKind) -> Option<Box<dyn ReadAt>> {
        self.storage.open(&self.dir.join(segment_file_name(segment.base_offset, kind))).ok()
    }

    fn sample_headers(&self, slice: SegmentSlice) -> Option<BatchSample> {
        let file = self.open(slice, FileKind::Log)?;
        let mut headers: Vec<BatchHeader> = Vec::new();
        let mut bytes = 0;
        let mut block = [0; HEADER_BLOCK_LEN];
        'blocks: while headers.len() < MIN_SAMPLED_HEADERS && bytes < slice.bytes {
            let bytes_read = file.fill(&mut block, slice.position + bytes).ok()?;
            if bytes_read < HEADER_LEN {
                break;
            }
            let mut rest = block.get(..bytes_read)?;
            while let Some(header) = BatchHeader::decode(rest) {
                let is_in_order = headers.last().is_none_or(|last| header.base_offset >= last.next_offset());
                if bytes >= slice.bytes || !is_in_order || !is_plausible(&header) {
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

/// Adds the records with a key in the intact batches at the start of `block`. Returns the size of those batches.
fn add_keys(block: &[u8], place: u64, records: &mut Vec<SampledRecord>) -> u64 {
    let mut rest = block;
    while let Some(header) = BatchHeader::decode(rest).filter(is_plausible)
        && let Some((batch, after)) = usize::try_from(header.size()).ok().and_then(|size| rest.split_at_checked(size))
        && crc_matches(batch)
    {
        rest = after;
        let body = batch.get(HEADER_LEN..).unwrap_or_default();
        let Ok(plain) = plain_records(&header, body, limits::WHOLE_BATCH.len()) else { continue };
        if header.attributes.is_control() {
            continue;
        }
        let bytes = float(header.size()) / f64::from(header.records_count.max(1));
        let keys = Records::new(&header, &plain).map_while(Result::ok).filter_map(|record| record.key);
        records.extend(keys.map(|key| SampledRecord { key_hash: stable_hash(key), bytes, place }));
    }
    (block.len() - rest.len()) as u64
}

/// Returns a hash that is the same in each process, so that two commands take the same sample.
fn stable_hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

fn total_bytes(slices: &[SegmentSlice]) -> u64 {
    slices.iter().map(|slice| slice.bytes).fold(0, u64::saturating_add)
}

/// Returns the slice that has the byte at `position` of all `slices`, and the position within it.
fn locate(slices: &[SegmentSlice], mut position: u64) -> Option<(SegmentSlice, u64)> {
    for slice in slices {
        if position < slice.bytes {
            return Some((*slice, position));
        }
        position -= slice.bytes;
    }
    None
}

/// Checks a header whose checksum is not read. Preallocated zeros and older message formats fail.
fn is_plausible(header: &BatchHeader) -> bool {
    let counts = 0..=header.last_offset_delta.saturating_add(1);
    header.magic == MAGIC && header.size() >= HEADER_LEN as u64 && counts.contains(&header.records_count)
}
