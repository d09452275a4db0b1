//! Scans a whole segment to determine what `LogSegment.recover` would keep, truncate and write.
//!
//! The fast path splits off complete batches of magic 2 with a single check of each header. After the point where Kafka
//! would truncate the segment, a [`TailSearch`] looks for more valid batches.

use super::damage::{BadRange, DamageSigns, OffsetJump};
use super::index_builder::{IndexBuilder, IndexError};
use super::parser::{Feed, SegmentLimits, SegmentParser};
use super::producer_events::{MAX_EVENTS, ProducerEvents};
use super::segment_scan::{RebuiltIndex, ScanStop, SegmentScan, TailReport};
use crate::format::batch::{Frame, FrameEnd, HEADER_UP_TO_MAGIC, LOG_OVERHEAD, frame};
use crate::format::checksum::{LANES, crc32, crc32c, crc32c_append, crc32c_each, max_len_for_lanes};
use crate::format::compression::Compression;
use crate::format::control_record::ControlError;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::legacy_message::LegacyHeader;
use crate::format::offset_index::OffsetEntry;
use crate::format::record_batch::{BatchHeader, CHECKED_FROM, HEADER_LEN, MAGIC, crc_matches};
use crate::format::zeros::are_zeros;
use crate::terms::{LeaderEpoch, Offset, Position, Timestamp, limits};

/// The largest segment length that index entries can address.
const MAX_SEGMENT_LEN: u64 = i32::MAX as u64;

/// Larger batches are checksummed in pieces, to stay in the CPU cache and never allocate a corrupt length.
const STREAM_ABOVE: u64 = 256 << 10;

const MAGIC_POSITION: usize = 16;
/// How many bad ranges of one segment are kept.
const MAX_BAD_RANGES: usize = 64;

/// A batch that is too large to be split off, while its checksum is computed.
#[derive(Debug)]
struct StreamedBatch {
    header: BatchHeader,
    crc: u32,
    bytes_left: u64,
}

#[derive(Debug)]
enum ScannerPhase {
    Batches,
    Streaming(StreamedBatch),
    Tail(TailSearch),
    Done,
}

/// Scans one segment; feed it from byte 0. `scan_state.rs` must save every field that a valid batch changes.
#[derive(Debug)]
pub struct SegmentScanner {
    pub(super) base_offset: Offset,
    /// The length to scan. It falls below `file_len` if the file shrinks during the scan.
    pub(super) len: u64,
    file_len: u64,
    /// The start of the next batch. Everything before it is valid.
    pub(super) position: u64,
    /// The bytes that the last `feed` asked for. A shorter window means that the file has shrunk.
    requested_len: u64,
    phase: ScannerPhase,
    /// Whether the batch phase has ended. This is cheaper to check in the inner loop than `phase`.
    has_stopped: bool,
    pub(super) index: IndexBuilder,
    pub(super) producers: ProducerEvents,
    pub(super) stop: ScanStop,
    pub(super) next_offset: Offset,
    pub(super) largest_next_offset: Offset,
    /// The offset after the last valid batch of magic 2, the only format that has producer ids.
    pub(super) producer_end: Option<Offset>,
    pub(super) batches: u64,
    pub(super) records: u64,
    pub(super) epochs: Vec<EpochEntry>,
    pub(super) highest_epoch: LeaderEpoch,
    /// The number of compressed messages of magic 0 and 1, each of which wraps other messages.
    pub(super) wrappers: u64,
    tail: Option<TailReport>,
    /// Signs of damage that Kafka's recovery does not look for.
    pub(super) signs: DamageSigns,
}

impl SegmentScanner {
    /// Returns a scanner of a segment's file of `len` bytes.
    pub fn new(base_offset: Offset, len: u64, limits: SegmentLimits) -> Self {
        Self {
            base_offset,
            len,
            file_len: len,
            position: 0,
            requested_len: 0,
            phase: ScannerPhase::Batches,
            has_stopped: false,
            index: IndexBuilder::new(base_offset, limits),
            producers: ProducerEvents::new(MAX_EVENTS),
            stop: ScanStop::EndOfFile,
            next_offset: base_offset,
            largest_next_offset: base_offset,
            producer_end: None,
            batches: 0,
            records: 0,
            epochs: Vec::new(),
            highest_epoch: LeaderEpoch(-1),
            wrappers: 0,
            tail: None,
            signs: DamageSigns::default(),
        }
    }

    /// Returns a scanner that may keep only a summary of the producer events. It still lists the aborted transactions.
    pub(crate) fn summarizing(base_offset: Offset, len: u64, limits: SegmentLimits) -> Self {
        let mut scanner = Self::new(base_offset, len, limits);
        scanner.producers.allow_summary();
        scanner
    }

    /// Verifies an offset index against the batches during the scan. Call this before the first `feed`.
    pub(crate) fn check_index(&mut self, entries: Vec<OffsetEntry>) {
        self.index.verify_entries(entries);
    }

    /// Returns the search of the bytes after the last valid batch, while it runs.
    pub(crate) fn tail_search(&mut self) -> Option<&mut TailSearch> {
        match &mut self.phase {
            ScannerPhase::Tail(tail) => Some(tail),
            _ => None,
        }
    }

    /// Returns the result. Call this once `feed` has returned [`Feed::Done`].
    pub fn finish(mut self) -> SegmentScan {
        let index_fault = self.index.take_fault();
        let largest_timestamp = self.index.largest_time();
        let (stop, (offset_index, time_index)) = match self.stop {
            // Kafka throws an exception here, before it writes the final time index entry.
            ScanStop::Fatal { .. } | ScanStop::OffsetOverflow { .. } => (self.stop, self.index.into_entries()),
            stop => match self.index.finish() {
                Ok(indexes) => (stop, indexes),
                Err(_) => (ScanStop::OffsetsGoBack { last_offset: self.next_offset.plus(-1) }, Default::default()),
            },
        };
        self.signs.has_summary = self.producers.is_summary;
        let (producers, aborts) = self.producers.finish().unzip();
        self.signs.aborts = aborts;
        SegmentScan {
            base_offset: self.base_offset,
            file_len: self.file_len,
            valid_up_to: Position(self.position),
            stop,
            next_offset: self.next_offset,
            goes_back: self.next_offset < self.largest_next_offset,
            batches: self.batches,
            records: self.records,
            largest_timestamp,
            offset_index: RebuiltIndex::Bytes(offset_index),
            time_index: RebuiltIndex::Bytes(time_index),
            index_fault,
            epochs: self.epochs,
            producers,
            producer_end: self.producer_end,
            wrappers: self.wrappers,
            tail: self.tail,
            signs: self.signs,
            shortcut: None,
        }
    }

    /// Consumes complete batches from the window. Returns the next request, or `None` to continue in another phase.
    fn feed_batches(&mut self, window: &[u8], consumed: &mut usize) -> Option<Feed> {
        loop {
            self.feed_interleaved(window, consumed);
            if self.has_stopped {
                return None;
            }
            let rest = window.get(*consumed..).unwrap_or_default();
            if let Some(batch) = split_whole(rest, self.len - self.position, STREAM_ABOVE)
                && let Some(header) = BatchHeader::decode(batch)
            {
                self.on_batch(&header, crc32c(crc_input(batch)), batch.len() as u64, batch);
                if self.has_stopped {
                    return None;
                }
                *consumed += batch.len();
                continue;
            }
            let remaining = self.len - self.position;
            if remaining > HEADER_UP_TO_MAGIC as u64 && rest.len() < HEADER_UP_TO_MAGIC {
                return Some(self.request(remaining.min(HEADER_LEN as u64)));
            }
            let frame = match frame(rest, remaining) {
                Ok(frame) => frame,
                Err(end) => {
                    self.stop_scan(match end {
                        FrameEnd::EndOfLog if remaining == 0 => ScanStop::EndOfFile,
                        FrameEnd::EndOfLog => ScanStop::Torn,
                        FrameEnd::TooSmall { size } => ScanStop::LengthTooSmall { size },
                    });
                    return None;
                }
            };
            if let Err(feed) = self.on_frame(&frame, rest) {
                return feed;
            }
            if !matches!(self.phase, ScannerPhase::Batches) {
                return None;
            }
            // The phase is the same, so `on_frame` has consumed the whole batch.
            *consumed += usize::try_from(frame.size).unwrap_or(usize::MAX);
        }
    }

    /// The fast path: checksums several short, complete batches of magic 2 at once, while the window has enough.
    fn feed_interleaved(&mut self, window: &[u8], consumed: &mut usize) {
        while let Some(batches) = split_several(window.get(*consumed..).unwrap_or_default(), self.len - self.position) {
            // A size-optimized build would not inline `map`.
            let [a, b, c, d] = batches;
            let computed = crc32c_each([crc_input(a), crc_input(b), crc_input(c), crc_input(d)]);
            for (batch, computed) in batches.into_iter().zip(computed) {
                let Some(header) = BatchHeader::decode(batch) else {
                    return;
                };
                self.on_batch(&header, computed, batch.len() as u64, batch);
                if self.has_stopped {
                    return;
                }
                *consumed += batch.len();
            }
        }
    }

    /// Handles a batch or an old message that the fast path could not split off. An error is the request for more
    /// bytes, or `None` if the phase has changed.
    fn on_frame(&mut self, frame: &Frame, rest: &[u8]) -> Result<(), Option<Feed>> {
        if frame.is_legacy() {
            return self.whole_batch(rest, frame.size).map(|message| self.on_legacy(frame, message));
        }
        if frame.size < HEADER_LEN as u64 {
            self.stop_scan(ScanStop::BatchTooShort { size: frame.size });
            return Err(None);
        }
        let Some(header) = BatchHeader::decode(rest) else {
            return Err(Some(self.request(HEADER_LEN as u64)));
        };
        // A control batch is never streamed, because `producers` must read its record.
        let is_control = header.producer_id.is_some() && header.attributes.is_control();
        if frame.size > STREAM_ABOVE && !is_control {
            self.phase = ScannerPhase::Streaming(StreamedBatch { header, crc: 0, bytes_left: frame.size });
            return Err(None);
        }
        let batch = self.whole_batch(rest, frame.size)?;
        self.on_batch(&header, crc32c(crc_input(batch)), frame.size, batch);
        Ok(())
    }

    /// Returns the first `size` bytes of `rest`, or a request for them.
    #[inline]
    fn whole_batch<'a>(&mut self, rest: &'a [u8], size: u64) -> Result<&'a [u8], Option<Feed>> {
        let limit = limits::WHOLE_BATCH.bytes();
        if size > limit {
            let cause = format!("a batch of {size} bytes must be read in one piece but exceeds the limit of {limit}");
            self.stop_scan(ScanStop::Fatal { cause });
            return Err(None);
        }
        usize::try_from(size).ok().and_then(|size| rest.get(..size)).ok_or_else(|| Some(self.request(size)))
    }

    /// Processes a batch of magic 2 or higher with the actual checksum `computed`. The checks run in Kafka's order.
    #[expect(
        clippy::inline_always,
        reason = "in the loop over short batches the header's fields then stay in registers"
    )]
    #[inline(always)]
    fn on_batch(&mut self, header: &BatchHeader, computed: u32, size: u64, bytes: &[u8]) {
        if computed != header.crc {
            self.signs.rejected = Some(*header);
            self.stop_scan(ScanStop::CrcMismatch { stored: header.crc, computed });
            return;
        }
        if header.base_offset != self.next_offset {
            let span = i64::from(header.last_offset_delta) + 1;
            self.on_jump(header.base_offset, span, size);
        }
        let last_offset = header.last_offset();
        if !self.index_batch(last_offset, header.max_timestamp) {
            return;
        }
        let epoch = header.partition_leader_epoch;
        self.signs.has_odd_header |= epoch < self.highest_epoch || header.magic != MAGIC;
        if epoch > self.highest_epoch {
            self.highest_epoch = epoch;
            self.signs.before_epochs.push(self.next_offset);
            self.epochs.push(EpochEntry { epoch, start_offset: header.base_offset });
        }
        self.advance_past_batch(size, last_offset, u64::try_from(header.records_count).unwrap_or(0));
        if header.producer_id.is_some()
            && let Err(error) = self.producers.on_batch(header, bytes)
        {
            self.stop_scan(match error {
                ControlError::Invalid(cause) => ScanStop::ControlInvalid { cause: cause.to_string() },
                ControlError::Fatal(cause) => ScanStop::Fatal { cause: cause.to_string() },
            });
            return;
        }
        self.producer_end = Some(last_offset.plus(1));
    }

    fn on_legacy(&mut self, frame: &Frame, message: &[u8]) {
        let Some(header) = LegacyHeader::decode(message) else {
            self.stop_scan(ScanStop::BatchTooShort { size: frame.size });
            return;
        };
        // The checksum of an old message covers everything from its magic byte on.
        let computed = crc32(message.get(16..).unwrap_or_default());
        if computed != header.crc {
            self.stop_scan(ScanStop::CrcMismatch { stored: header.crc, computed });
            return;
        }
        // A compressed message has the offset of its last record, so a gap before it cannot be seen.
        let is_wrapper = !matches!(header.compression(), Ok(Compression::None));
        if frame.offset < self.next_offset || frame.offset > self.next_offset && !is_wrapper {
            self.on_jump(frame.offset, 1, frame.size);
        }
        if !self.index_batch(frame.offset, header.timestamp) {
            return;
        }
        self.wrappers += u64::from(is_wrapper);
        self.advance_past_batch(frame.size, frame.offset, 1);
    }

    /// Notes a batch that does not begin where the previous one ended. Kafka accepts it, so the scan continues.
    #[cold]
    fn on_jump(&mut self, stored: Offset, span: i64, size: u64) {
        let jump = OffsetJump { position: self.position, size, expected: self.next_offset, stored, span };
        self.signs.order.on_jump(jump);
    }

    /// Checks a batch's last offset and indexes it. Returns `false` if the scan ends here.
    #[expect(clippy::inline_always, reason = "as for `on_batch`")]
    #[inline(always)]
    fn index_batch(&mut self, last_offset: Offset, max_timestamp: Timestamp) -> bool {
        let relative = last_offset.0.wrapping_sub(self.base_offset.0);
        if !(0..=i64::from(i32::MAX)).contains(&relative) {
            self.stop_scan(ScanStop::OffsetOverflow { last_offset });
            return false;
        }
        let stop = match self.index.on_batch(self.position, last_offset, max_timestamp) {
            Ok(()) => return true,
            Err(IndexError::OffsetsGoBack) => ScanStop::OffsetsGoBack { last_offset },
            Err(IndexError::Full(cause)) => ScanStop::Fatal { cause },
        };
        self.stop_scan(stop);
        false
    }

    #[inline]
    fn advance_past_batch(&mut self, size: u64, last_offset: Offset, records: u64) {
        self.position += size;
        self.batches += 1;
        self.records += records;
        let next_offset = last_offset.plus(1);
        self.largest_next_offset = self.largest_next_offset.max(next_offset);
        self.next_offset = next_offset;
    }

    /// Adds a piece of a large batch to its checksum.
    fn feed_streamed(&mut self, mut batch: StreamedBatch, window: &[u8], consumed: &mut usize) -> Option<Feed> {
        let size = batch.header.size();
        let done = size - batch.bytes_left;
        let skip = usize::try_from((CHECKED_FROM as u64).saturating_sub(done)).unwrap_or(0);
        let rest = window.get(*consumed..).unwrap_or_default();
        let piece = rest.get(..usize::try_from(batch.bytes_left).unwrap_or(usize::MAX)).unwrap_or(rest);
        batch.crc = crc32c_append(batch.crc, piece.get(skip..).unwrap_or_default());
        batch.bytes_left -= piece.len() as u64;
        *consumed += piece.len();
        if batch.bytes_left > 0 {
            // `position` stays at the start of the batch until it is known to be valid.
            let needed = batch.bytes_left.min(STREAM_ABOVE);
            self.phase = ScannerPhase::Streaming(batch);
            return Some(self.request(needed));
        }
        self.phase = ScannerPhase::Batches;
        self.on_batch(&batch.header, batch.crc, size, &[]);
        None
    }

    fn request(&mut self, needed: u64) -> Feed {
        self.requested_len = needed;
        Feed::More { needed: usize::try_from(needed).unwrap_or(usize::MAX) }
    }

    /// Ends the batch phase. If Kafka would truncate here, the rest is searched for valid batches.
    #[cold]
    fn stop_scan(&mut self, stop: ScanStop) {
        let searches_tail = self.len > self.position
            && !matches!(stop, ScanStop::EndOfFile | ScanStop::OffsetOverflow { .. } | ScanStop::Fatal { .. });
        self.stop = stop;
        self.has_stopped = true;
        self.phase = if searches_tail {
            ScannerPhase::Tail(TailSearch::new(self.base_offset, Position(self.position), self.len))
        } else {
            ScannerPhase::Done
        };
    }
}

impl SegmentParser for SegmentScanner {
    fn position(&self) -> Position {
        match &self.phase {
            ScannerPhase::Streaming(batch) => Position(self.position + batch.header.size() - batch.bytes_left),
            ScannerPhase::Tail(tail) => tail.position(),
            ScannerPhase::Batches | ScannerPhase::Done => Position(self.position),
        }
    }

    fn feed(&mut self, window: &[u8]) -> Feed {
        if self.len > MAX_SEGMENT_LEN && matches!(self.phase, ScannerPhase::Batches) && self.position == 0 {
            let cause = format!("the file has {} bytes, above the segment limit of 2147483647", self.len);
            self.stop = ScanStop::Fatal { cause };
            self.phase = ScannerPhase::Done;
            return Feed::Done;
        }
        if let ScannerPhase::Tail(tail) = &mut self.phase {
            let feed = tail.feed(window);
            if feed == Feed::Done {
                self.tail = Some(tail.report.clone());
                self.signs.ranges = tail.bad_ranges();
                self.phase = ScannerPhase::Done;
            }
            return feed;
        }
        if (window.len() as u64) < self.requested_len {
            // The file has shrunk since it was listed.
            self.len = self.position().0 + window.len() as u64;
            if matches!(self.phase, ScannerPhase::Streaming(_)) {
                self.stop_scan(ScanStop::Torn);
            }
        }
        self.requested_len = 0;
        let mut consumed = 0;
        loop {
            let feed = match std::mem::replace(&mut self.phase, ScannerPhase::Batches) {
                ScannerPhase::Batches => self.feed_batches(window, &mut consumed),
                ScannerPhase::Streaming(batch) => self.feed_streamed(batch, window, &mut consumed),
                ScannerPhase::Tail(tail) => {
                    // The tail search starts at a different position than the rest of this window.
                    let needed = tail.first_window_len();
                    self.phase = ScannerPhase::Tail(tail);
                    Some(Feed::More { needed })
                }
                ScannerPhase::Done => {
                    self.phase = ScannerPhase::Done;
                    Some(Feed::Done)
                }
            };
            if let Some(feed) = feed {
                return feed;
            }
        }
    }
}

/// Splits off several short batches that are completely in the window. The file has `remaining` more bytes.
#[inline]
fn split_several(window: &[u8], mut remaining: u64) -> Option<[&[u8]; LANES]> {
    let mut batches = [&[] as &[u8]; LANES];
    let mut rest = window;
    let limit = max_len_for_lanes() as u64;
    for batch in &mut batches {
        *batch = split_whole(rest, remaining, limit)?;
        remaining -= batch.len() as u64;
        rest = rest.get(batch.len()..)?;
    }
    Some(batches)
}

/// Splits off a batch of magic 2 with at most `limit` bytes, if it is completely in the window.
#[inline]
fn split_whole(window: &[u8], remaining: u64, limit: u64) -> Option<&[u8]> {
    let start: &[u8; HEADER_UP_TO_MAGIC] = window.first_chunk()?;
    let [_, _, _, _, _, _, _, _, length @ .., _, _, _, _, magic] = start;
    let length: &[u8; 4] = length;
    let size = u64::try_from(i32::from_be_bytes(*length)).ok()? + LOG_OVERHEAD as u64;
    let fits = magic.cast_signed() >= 2 && size >= HEADER_LEN as u64 && size <= limit && size <= remaining;
    if fits { window.get(..usize::try_from(size).ok()?) } else { None }
}

#[inline]
fn crc_input(batch: &[u8]) -> &[u8] {
    batch.get(CHECKED_FROM..).unwrap_or_default()
}

/// Searches the bytes after the truncation point: byte by byte, and from batch to batch once it has found a valid one.
#[derive(Debug)]
pub(crate) struct TailSearch {
    base_offset: Offset,
    start: u64,
    position: u64,
    len: u64,
    requested_len: usize,
    /// The remaining number of bytes that may be checksummed for false candidates.
    budget: u64,
    pub(crate) report: TailReport,
    /// The position after the latest valid batch, or `start`.
    valid_end: u64,
    /// The offset after the latest valid batch.
    next_offset: Option<Offset>,
    ranges: Vec<BadRange>,
}

impl TailSearch {
    pub(crate) fn new(base_offset: Offset, start: Position, len: u64) -> Self {
        let bytes = len.saturating_sub(start.0);
        Self {
            base_offset,
            start: start.0,
            position: start.0,
            len,
            requested_len: 0,
            valid_end: start.0,
            next_offset: None,
            ranges: Vec::new(),
            // Twice the tail plus 64 MiB keeps the work linear in the length of the tail.
            budget: bytes.saturating_mul(2).saturating_add(64 << 20),
            report: TailReport { bytes, all_zero: true, ..TailReport::default() },
        }
    }

    pub(crate) fn first_window_len(&self) -> usize {
        usize::try_from(self.len.saturating_sub(self.position).min(HEADER_LEN as u64)).unwrap_or(HEADER_LEN)
    }

    /// Skips bytes that are known to be zeros up to `end`, and returns their number. The last ones may start a header.
    pub(crate) fn skip_zeros(&mut self, end: u64) -> u64 {
        let skipped = end.saturating_sub(self.position + HEADER_LEN as u64);
        self.position += skipped;
        skipped
    }

    /// Returns the byte ranges without a valid batch, in order.
    fn bad_ranges(&self) -> Vec<BadRange> {
        let last = (self.valid_end < self.len).then(|| self.bad_range_until(self.len, None));
        self.ranges.iter().copied().chain(last).collect()
    }

    fn bad_range_until(&self, end: u64, resume_offset: Option<Offset>) -> BadRange {
        BadRange { position: self.valid_end, len: end - self.valid_end, first_offset: self.next_offset, resume_offset }
    }

    /// Returns the header at the start of `bytes` if its fields are in range; Kafka uses only 7 attribute bits. The
    /// batch at `start` was already rejected.
    fn plausible_header(&self, bytes: &[u8]) -> Option<BatchHeader> {
        if self.position == self.start {
            return None;
        }
        let header = BatchHeader::decode(bytes)?;
        let size = header.size();
        let relative = header.base_offset.0.wrapping_sub(self.base_offset.0);
        let plausible = size >= HEADER_LEN as u64
            && size <= self.len - self.position
            && (0..=i64::from(i32::MAX)).contains(&relative)
            && header.last_offset_delta >= 0
            && (0..=i64::from(header.last_offset_delta) + 1).contains(&i64::from(header.records_count))
            && (0..=0x7f).contains(&header.attributes.0)
            && header.partition_leader_epoch.0 >= -1;
        plausible.then_some(header)
    }

    /// Returns how many bytes can be skipped before the next position with a matching magic byte.
    fn bytes_before_magic(bytes: &[u8]) -> usize {
        let header_starts = bytes.len() + 1 - HEADER_LEN;
        let magics = bytes.get(MAGIC_POSITION..MAGIC_POSITION + header_starts).unwrap_or_default();
        memchr::memchr(MAGIC.cast_unsigned(), magics).unwrap_or(header_starts)
    }

    fn skip_bytes<'a>(&mut self, bytes: &'a [u8], count: usize) -> &'a [u8] {
        let (skipped, rest) = bytes.split_at_checked(count).unwrap_or((bytes, &[]));
        self.report.all_zero &= are_zeros(skipped);
        self.position += skipped.len() as u64;
        rest
    }

    fn request(&mut self, needed: u64) -> Feed {
        self.requested_len = usize::try_from(needed).unwrap_or(usize::MAX);
        Feed::More { needed: self.requested_len }
    }

    fn on_valid_batch(&mut self, header: &BatchHeader, size: u64) {
        self.report.resync.get_or_insert((Position(self.position), header.base_offset));
        if self.position > self.valid_end && self.ranges.len() < MAX_BAD_RANGES {
            self.ranges.push(self.bad_range_until(self.position, Some(header.base_offset)));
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

    /// Jumps from one magic byte to the next, and checksums each plausible header. It gives up when false candidates
    /// have used up the budget, which keeps the search linear.
    fn feed(&mut self, window: &[u8]) -> Feed {
        let shrank = window.len() < self.requested_len;
        let mut rest = window;
        loop {
            let left = self.len.saturating_sub(self.position);
            if shrank || left < HEADER_LEN as u64 {
                if !shrank && (rest.len() as u64) < left {
                    return self.request(left);
                }
                self.report.all_zero &= are_zeros(rest);
                return Feed::Done;
            }
            if rest.len() < HEADER_LEN {
                return self.request(HEADER_LEN as u64);
            }
            let skip = Self::bytes_before_magic(rest);
            if skip > 0 {
                rest = self.skip_bytes(rest, skip);
                continue;
            }
            match self.plausible_header(rest) {
                Some(header) if header.size() > limits::BATCH_AFTER_DAMAGE.bytes() => self.report.gave_up = true,
                Some(header) => {
                    let size = header.size();
                    let Some(batch) = usize::try_from(size).ok().and_then(|size| rest.get(..size)) else {
                        return self.request(size);
                    };
                    if crc_matches(batch) {
                        self.on_valid_batch(&header, size);
                        self.report.all_zero = false;
                        rest = rest.get(batch.len()..).unwrap_or_default();
                        continue;
                    }
                    if self.budget < size {
                        self.report.gave_up = true;
                        return Feed::Done;
                    }
                    self.budget -= size;
                }
                None => {}
            }
            rest = self.skip_bytes(rest, 1);
        }
    }
}
