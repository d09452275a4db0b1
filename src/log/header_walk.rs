//! Walks over a segment's batch headers, without checksums, as Kafka does outside recovery.
//!
//! A [`NextOffsetWalk`] finds the segment's next offset, a [`TimeWalk`] finds its largest timestamp and its end, and
//! [`OpenTransactions`] follows the open transactions of its partition.

use std::collections::BTreeMap;

use super::offset_search::{OffsetFinder, OffsetLookup, OffsetSearch};
use super::parser::{Feed, SegmentParser};
use crate::format::batch::{Frame, FrameEnd, HEADER_UP_TO_MAGIC, frame};
use crate::format::legacy_message::LegacyHeader;
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::terms::{Offset, Position, ProducerId, Timestamp};

/// The result of a [`NextOffsetWalk`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WalkedEnd {
    /// The offset after the last batch; `None` if there is no batch or the target offset was not found.
    pub next_offset: Option<Offset>,
    /// Where the last batch ends.
    pub end: Position,
    /// The error that Kafka would fail with during this walk, including the position.
    pub fatal: Option<String>,
}

/// The reason why a walk cannot go on in its window.
pub(super) enum WalkHalt {
    /// It needs this many bytes from its position.
    NeedsBytes(u64),
    /// Kafka would fail with this error.
    Fatal(String),
}

/// Parses the batch at `position`, where `window` starts; `None` at the end of the batches. Only magic 2 has a header.
pub(super) fn parse_at(
    window: &[u8],
    position: u64,
    len: u64,
) -> Result<Option<(Frame, Option<BatchHeader>)>, WalkHalt> {
    let remaining = len.saturating_sub(position);
    if remaining > HEADER_UP_TO_MAGIC as u64 && window.len() < HEADER_UP_TO_MAGIC {
        return Err(WalkHalt::NeedsBytes(remaining.min(HEADER_LEN as u64)));
    }
    match frame(window, remaining) {
        Err(FrameEnd::EndOfLog) => Ok(None),
        Err(FrameEnd::TooSmall { size }) => {
            Err(WalkHalt::Fatal(format!("the batch at byte {position} has size {size}, below the minimum of 14")))
        }
        Ok(frame) if frame.is_legacy() => Ok(Some((frame, None))),
        // Kafka reads a full header even if the batch declares a shorter length.
        Ok(frame) if remaining < HEADER_LEN as u64 => Err(WalkHalt::Fatal(format!(
            "the file ends inside the header of a batch of {} bytes at byte {position}",
            frame.size
        ))),
        Ok(frame) => match BatchHeader::decode(window) {
            None => Err(WalkHalt::NeedsBytes(HEADER_LEN as u64)),
            header => Ok(Some((frame, header))),
        },
    }
}

#[derive(Debug)]
pub(super) struct WalkCursor {
    pub(super) position: u64,
    pub(super) len: u64,
    /// The number of bytes last requested. A shorter window means that the file has shrunk.
    requested_len: usize,
}

impl WalkCursor {
    pub(super) fn new(position: u64, len: u64) -> Self {
        Self { position, len, requested_len: 0 }
    }
}

/// A visitor for the batch headers of a segment.
pub(super) trait HeaderWalk {
    /// Returns the walk's position. It advances by the size of each accepted batch.
    fn cursor(&self) -> &WalkCursor;

    fn cursor_mut(&mut self) -> &mut WalkCursor;

    /// Visits the batch at the start of `rest`.
    fn on_batch(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), WalkHalt>;

    fn is_done(&self) -> bool {
        false
    }

    fn at_end(&mut self) -> Result<(), WalkHalt> {
        Ok(())
    }

    /// Handles an error that Kafka would fail with. The walk ends there, which is all that matters to a walk that only
    /// collects facts from the batches.
    fn on_fatal(&mut self, _cause: String) {}
}

impl<W: HeaderWalk> SegmentParser for W {
    fn position(&self) -> Position {
        Position(self.cursor().position)
    }

    fn feed(&mut self, window: &[u8]) -> Feed {
        if window.len() < self.cursor().requested_len {
            return Feed::Done;
        }
        match visit_headers(self, window) {
            Ok(()) => {}
            Err(WalkHalt::Fatal(cause)) => self.on_fatal(cause),
            Err(WalkHalt::NeedsBytes(needed)) => {
                let needed = usize::try_from(needed).unwrap_or(usize::MAX);
                self.cursor_mut().requested_len = needed;
                return Feed::More { needed };
            }
        }
        Feed::Done
    }
}

/// Shows `walk` each batch header in `window`, which starts at its position, until it ends or needs more bytes.
fn visit_headers(walk: &mut impl HeaderWalk, window: &[u8]) -> Result<(), WalkHalt> {
    let start = walk.cursor().position;
    while !walk.is_done() {
        let WalkCursor { position, len, .. } = *walk.cursor();
        let at = usize::try_from(position - start).unwrap_or(usize::MAX);
        let rest = window.get(at..).unwrap_or_default();
        let Some((frame, header)) = parse_at(rest, position, len)? else {
            return walk.at_end();
        };
        walk.on_batch(&frame, header.as_ref(), rest)?;
        walk.cursor_mut().position += frame.size;
    }
    Ok(())
}

pub(super) fn last_offset(frame: &Frame, header: Option<&BatchHeader>) -> Offset {
    header.map_or(frame.offset, BatchHeader::last_offset)
}

/// Returns the largest timestamp of the batch at the start of `rest`; `None` if an old message's header is incomplete.
pub(super) fn max_timestamp(header: Option<&BatchHeader>, rest: &[u8]) -> Option<Timestamp> {
    header.map(|header| header.max_timestamp).or_else(|| Some(LegacyHeader::decode(rest)?.timestamp))
}

/// Returns the batch at the start of `rest`, or a request for its bytes.
pub(super) fn whole_batch<'a>(frame: &Frame, rest: &'a [u8]) -> Result<&'a [u8], WalkHalt> {
    usize::try_from(frame.size).ok().and_then(|size| rest.get(..size)).ok_or(WalkHalt::NeedsBytes(frame.size))
}

/// How far a [`NextOffsetWalk`] goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum WalkUntil {
    /// Stop when the target offset is found (`LogSegment.translateOffset`).
    Found,
    /// Continue to the segment's last batch (`LogSegment.readNextOffset`).
    End,
}

/// A parser that searches a segment for an offset and tracks the offset after the last visited batch.
#[derive(Debug)]
pub struct NextOffsetWalk {
    cursor: WalkCursor,
    finder: OffsetFinder,
    until: WalkUntil,
    has_found_target: bool,
    result: WalkedEnd,
}

impl NextOffsetWalk {
    /// Returns a walk over a file of `len` bytes.
    pub fn new(lookup: OffsetLookup, len: u64, search: OffsetSearch, until: WalkUntil) -> Self {
        Self {
            cursor: WalkCursor::new(lookup.position.0, len),
            finder: OffsetFinder::new(search, lookup.offset),
            until,
            has_found_target: false,
            result: WalkedEnd { next_offset: None, end: lookup.position, fatal: None },
        }
    }

    /// Returns the result. Call this once `feed` has returned [`Feed::Done`].
    pub fn finish(mut self) -> WalkedEnd {
        // Since Kafka 4.1, the search notices a target inside a batch only at the next batch, so check the last one.
        if !self.has_found_target && self.finder.previous_with_target().is_none() {
            self.result.next_offset = None;
        }
        self.result
    }
}

impl HeaderWalk for NextOffsetWalk {
    fn cursor(&self) -> &WalkCursor {
        &self.cursor
    }

    fn cursor_mut(&mut self) -> &mut WalkCursor {
        &mut self.cursor
    }

    fn on_batch(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), WalkHalt> {
        let last = last_offset(frame, header);
        let position = self.cursor.position;
        if !self.has_found_target {
            self.has_found_target = self.finder.on_batch(position, frame, last, rest)?.is_some();
        }
        self.result.next_offset = Some(last.plus(1));
        self.result.end = Position(position + frame.size);
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.has_found_target && self.until == WalkUntil::Found
    }

    fn on_fatal(&mut self, cause: String) {
        self.result.fatal = Some(cause);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HeaderTimes {
    /// The timestamp of the first batch; `None` if there is no batch.
    pub first_timestamp: Option<Timestamp>,
    /// The largest timestamp; negative if no batch has one.
    pub largest_timestamp: Timestamp,
    /// The offset after the last batch; `None` if there is none.
    pub next_offset: Option<Offset>,
    /// Where the last batch ends.
    pub end: Position,
}

/// A parser that reads batch headers from a start position to the end of the file, or only the first one.
#[derive(Debug)]
pub(crate) struct TimeWalk {
    cursor: WalkCursor,
    /// The maximum number of batches still to visit.
    batches_left: u64,
    times: HeaderTimes,
}

impl TimeWalk {
    /// Returns a walk over the batches from `start` on, in a file of `len` bytes.
    pub(crate) fn new(start: Position, len: u64) -> Self {
        Self {
            cursor: WalkCursor::new(start.0, len),
            batches_left: u64::MAX,
            times: HeaderTimes {
                first_timestamp: None,
                largest_timestamp: Timestamp::NONE,
                next_offset: None,
                end: start,
            },
        }
    }

    pub(crate) fn first_batch(len: u64) -> Self {
        Self { batches_left: 1, ..Self::new(Position(0), len) }
    }

    /// Returns the result. Call this once `feed` has returned [`Feed::Done`].
    pub(crate) fn finish(self) -> HeaderTimes {
        self.times
    }
}

impl HeaderWalk for TimeWalk {
    fn cursor(&self) -> &WalkCursor {
        &self.cursor
    }

    fn cursor_mut(&mut self) -> &mut WalkCursor {
        &mut self.cursor
    }

    fn on_batch(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), WalkHalt> {
        let timestamp = max_timestamp(header, rest).unwrap_or(Timestamp::NONE);
        let times = &mut self.times;
        times.first_timestamp.get_or_insert(timestamp);
        times.largest_timestamp = times.largest_timestamp.max(timestamp);
        times.next_offset = Some(last_offset(frame, header).plus(1));
        times.end = Position(self.cursor.position + frame.size);
        self.batches_left -= 1;
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.batches_left == 0
    }
}

/// The transactions that are open at one offset of a log.
#[derive(Debug)]
pub(crate) struct OpenTransactions {
    /// The batches before this offset are already accounted for.
    pub(crate) since: Offset,
    /// The first offset and the latest timestamp of each.
    pub(crate) by_producer: BTreeMap<ProducerId, (Offset, Timestamp)>,
    /// Whether later transactions are added. If not, a walk ends as soon as the known ones have ended.
    pub(crate) adds_new: bool,
}

impl OpenTransactions {
    /// Checks whether later batches cannot change the result.
    pub(crate) fn is_final(&self) -> bool {
        !self.adds_new && self.by_producer.is_empty()
    }

    /// Returns a parser that updates these transactions from the batches between two positions of a segment.
    pub(crate) fn walk(&mut self, start: u64, end: u64) -> impl SegmentParser {
        TransactionWalk { cursor: WalkCursor::new(start, end), open: self }
    }
}

struct TransactionWalk<'a> {
    cursor: WalkCursor,
    open: &'a mut OpenTransactions,
}

impl HeaderWalk for TransactionWalk<'_> {
    fn cursor(&self) -> &WalkCursor {
        &self.cursor
    }

    fn cursor_mut(&mut self) -> &mut WalkCursor {
        &mut self.cursor
    }

    fn on_batch(&mut self, _: &Frame, header: Option<&BatchHeader>, _: &[u8]) -> Result<(), WalkHalt> {
        let open = &mut *self.open;
        let Some(header) = header.filter(|header| header.attributes.is_transactional()) else {
            return Ok(());
        };
        if header.base_offset < open.since {
            return Ok(());
        }
        if header.attributes.is_control() {
            open.by_producer.remove(&header.producer_id);
        } else if let Some((_, latest)) = open.by_producer.get_mut(&header.producer_id) {
            *latest = header.max_timestamp;
        } else if open.adds_new {
            open.by_producer.insert(header.producer_id, (header.base_offset, header.max_timestamp));
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.open.is_final()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::record_batch::tests::case_batch;

    fn walk(mut walk: TimeWalk, bytes: &[u8], window: usize) -> HeaderTimes {
        let mut needed = window;
        loop {
            let at = usize::try_from(walk.position().0).unwrap();
            let end = bytes.len().min(at + needed.max(window));
            match walk.feed(bytes.get(at..end).unwrap_or_default()) {
                Feed::Done => return walk.finish(),
                Feed::More { needed: more } => needed = more,
            }
        }
    }

    #[test]
    fn the_largest_timestamp_and_the_end_are_found_whatever_the_window() {
        let mut bytes = [case_batch(0, 5000), case_batch(10, 9000), case_batch(20, 100)].concat();
        bytes.extend([0; 40]);
        for window in [1, 17, 61, 1151, 9999] {
            let times = walk(TimeWalk::new(Position(0), bytes.len() as u64), &bytes, window);
            assert_eq!(times.next_offset, Some(Offset(30)), "{window}");
            assert_eq!(times.end, Position(3 * 1151));
            assert_eq!(times.largest_timestamp, Timestamp(9009));
            assert_eq!(times.first_timestamp, Some(Timestamp(5009)));
        }
        let first = walk(TimeWalk::first_batch(bytes.len() as u64), &bytes, 61);
        assert_eq!(first.next_offset, Some(Offset(10)));
    }

    #[test]
    fn an_empty_segment_has_no_timestamp_and_no_end() {
        let times = walk(TimeWalk::new(Position(0), 0), &[], 61);
        assert_eq!(times.first_timestamp, None);
        assert_eq!(times.next_offset, None);
        assert_eq!(times.largest_timestamp, Timestamp::NONE);
    }
}
