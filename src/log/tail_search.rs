//! Searches for valid batches after the point where Kafka would truncate a segment.

use super::damage::BadRange;
use super::parser::{Feed, SegmentParser};
use super::segment_scan::{Searched, TailReport};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, MAGIC, crc_matches};
use crate::format::zeros::are_zeros;
use crate::terms::{Offset, Position, limits};

const MAGIC_AT: usize = 16;
/// How many bad ranges of one segment are kept.
const MAX_RANGES: usize = 64;

/// Searches a tail byte by byte, and from batch to batch once it has found a valid one.
#[derive(Debug)]
pub(crate) struct TailSearch {
    base_offset: Offset,
    start: u64,
    position: u64,
    len: u64,
    wanted: usize,
    /// The remaining number of bytes that may be checksummed for false candidates.
    budget: u64,
    report: TailReport,
    /// The position after the latest valid batch, or `start`.
    valid_end: u64,
    /// The offset after the latest valid batch.
    next_offset: Option<Offset>,
    ranges: Vec<BadRange>,
}

enum Candidate {
    None,
    TooLarge,
    Batch { size: u64, header: BatchHeader },
}

impl TailSearch {
    pub(crate) fn new(base_offset: Offset, start: Position, len: u64) -> Self {
        let bytes = len.saturating_sub(start.0);
        Self {
            base_offset,
            start: start.0,
            position: start.0,
            len,
            wanted: 0,
            valid_end: start.0,
            next_offset: None,
            ranges: Vec::new(),
            budget: bytes.saturating_mul(2).saturating_add(64 << 20),
            report: TailReport { bytes, all_zero: true, ..TailReport::default() },
        }
    }

    pub(crate) fn first_need(&self) -> usize {
        usize::try_from(self.len.saturating_sub(self.position).min(HEADER_LEN as u64)).unwrap_or(HEADER_LEN)
    }

    /// Skips bytes that are known to be zeros up to `end`, and returns their number. The last ones may start a header.
    pub(crate) fn skip_zeros(&mut self, end: u64) -> u64 {
        let skipped = end.saturating_sub(self.position + HEADER_LEN as u64);
        self.position += skipped;
        skipped
    }

    pub(crate) fn report(&self) -> TailReport {
        self.report.clone()
    }

    /// Returns the byte ranges without a valid batch, in order.
    pub(super) fn bad_ranges(&self) -> Vec<BadRange> {
        let last = (self.valid_end < self.len).then(|| self.range_until(self.len, None));
        self.ranges.iter().copied().chain(last).collect()
    }

    fn range_until(&self, end: u64, before: Option<Offset>) -> BadRange {
        BadRange { position: self.valid_end, len: end - self.valid_end, after: self.next_offset, before }
    }

    /// Checks whether `bytes` could start a batch. The batch at `start` was already rejected and is no candidate.
    fn candidate(&self, bytes: &[u8]) -> Candidate {
        if self.position == self.start {
            return Candidate::None;
        }
        let Some(header) = BatchHeader::decode(bytes) else {
            return Candidate::None;
        };
        let size = header.size();
        let relative = header.base_offset.0.wrapping_sub(self.base_offset.0);
        let plausible = size >= HEADER_LEN as u64
            && size <= self.len - self.position
            && (0..=i64::from(i32::MAX)).contains(&relative)
            && header.last_offset_delta >= 0
            && (0..=i64::from(header.last_offset_delta) + 1).contains(&i64::from(header.records_count))
            && (0..=0x7f).contains(&header.attributes.0)
            && header.partition_leader_epoch.0 >= -1;
        match plausible {
            false => Candidate::None,
            true if size > limits::BATCH_AFTER_DAMAGE.bytes() => Candidate::TooLarge,
            true => Candidate::Batch { size, header },
        }
    }

    /// Returns how many bytes can be skipped before the next position with a matching magic byte.
    fn before_candidate(bytes: &[u8]) -> usize {
        let end = bytes.len() + 1 - HEADER_LEN;
        bytes
            .get(MAGIC_AT..MAGIC_AT + end)
            .and_then(|magics| memchr::memchr(MAGIC.cast_unsigned(), magics))
            .unwrap_or(end)
    }

    fn pass<'a>(&mut self, bytes: &'a [u8], count: usize) -> &'a [u8] {
        let (passed, rest) = bytes.split_at_checked(count).unwrap_or((bytes, &[]));
        self.report.all_zero &= are_zeros(passed);
        self.position += passed.len() as u64;
        rest
    }

    fn want(&mut self, needed: u64) -> Feed {
        self.wanted = usize::try_from(needed).unwrap_or(usize::MAX);
        Feed::More { needed: self.wanted }
    }

    fn on_valid_batch(&mut self, header: &BatchHeader, size: u64) {
        if self.report.resync.is_none() {
            self.report.resync = Some((Position(self.position), header.base_offset));
        }
        if self.position > self.valid_end && self.ranges.len() < MAX_RANGES {
            let range = self.range_until(self.position, Some(header.base_offset));
            self.ranges.push(range);
        }
        self.valid_end = self.position + size;
        self.next_offset = Some(header.next_offset());
        self.report.good_batches += 1;
        self.report.good_bytes += size;
        self.report.good_records += u64::try_from(header.records_count).unwrap_or(0);
        self.position += size;
    }
}

impl SegmentParser for TailSearch {
    fn position(&self) -> Position {
        Position(self.position)
    }

    fn feed(&mut self, window: &[u8]) -> Feed {
        let shrank = window.len() < self.wanted;
        let mut rest = window;
        loop {
            let left = self.len.saturating_sub(self.position);
            if shrank || left < HEADER_LEN as u64 {
                if !shrank && (rest.len() as u64) < left {
                    return self.want(left);
                }
                self.report.all_zero &= are_zeros(rest);
                return Feed::Done;
            }
            if rest.len() < HEADER_LEN {
                return self.want(HEADER_LEN as u64);
            }
            let skip = Self::before_candidate(rest);
            if skip > 0 {
                rest = self.pass(rest, skip);
                continue;
            }
            match self.candidate(rest) {
                Candidate::Batch { size, header } => {
                    let Some(batch) = usize::try_from(size).ok().and_then(|size| rest.get(..size)) else {
                        return self.want(size);
                    };
                    if crc_matches(batch) {
                        self.on_valid_batch(&header, size);
                        self.report.all_zero = false;
                        rest = rest.get(batch.len()..).unwrap_or_default();
                        continue;
                    }
                    if self.budget < size {
                        self.report.searched = Searched::GaveUp;
                        return Feed::Done;
                    }
                    self.budget -= size;
                }
                Candidate::TooLarge => self.report.searched = Searched::GaveUp,
                Candidate::None => {}
            }
            rest = self.pass(rest, 1);
        }
    }
}
