//! Walks over a segment's batch headers, without checksums, as Kafka does outside recovery.

use super::offset_search::{Lookup, OffsetFinder, OffsetSearch, Step};
use super::parser::{Feed, SegmentParser};
use crate::format::batch::{Frame, FrameEnd, HEADER_UP_TO_MAGIC, frame};
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::terms::{Offset, Position};

/// The result of a [`NextOffsetWalk`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Walked {
    /// The offset after the last batch; `None` if there is no batch or the target offset was not found.
    pub next_offset: Option<Offset>,
    /// Where the last batch ends.
    pub end: Position,
    /// The error that Kafka would fail with during this walk, including the position.
    pub fatal: Option<String>,
}

/// The result of parsing the bytes at a walk's position.
pub(super) enum Parsed {
    Batch { frame: Frame, header: Option<BatchHeader> },
    Want(u64),
    End,
    Fatal(String),
}

/// Parses the batch header at `position`, where `window` starts.
pub(super) fn parse_at(window: &[u8], position: u64, len: u64) -> Parsed {
    let remaining = len.saturating_sub(position);
    if remaining > HEADER_UP_TO_MAGIC as u64 && window.len() < HEADER_UP_TO_MAGIC {
        return Parsed::Want(remaining.min(HEADER_LEN as u64));
    }
    match frame(window, remaining) {
        Err(FrameEnd::EndOfLog) => Parsed::End,
        Err(FrameEnd::TooSmall { size }) => {
            Parsed::Fatal(format!("the batch at byte {position} has size {size}, below the minimum of 14"))
        }
        Ok(frame) if frame.is_legacy() => Parsed::Batch { frame, header: None },
        // Kafka reads a full header even if the batch declares a shorter length.
        Ok(frame) if remaining < HEADER_LEN as u64 => Parsed::Fatal(format!(
            "the file ends inside the header of a batch of {} bytes at byte {position}",
            frame.size
        )),
        Ok(frame) => match BatchHeader::decode(window) {
            Some(header) => Parsed::Batch { frame, header: Some(header) },
            None => Parsed::Want(HEADER_LEN as u64),
        },
    }
}

/// A walk's position in its file.
#[derive(Debug)]
pub(super) struct WalkCursor {
    pub(super) position: u64,
    pub(super) len: u64,
    /// The number of bytes last requested. A shorter window means that the file has shrunk.
    wanted: usize,
}

impl WalkCursor {
    pub(super) fn new(position: u64, len: u64) -> Self {
        Self { position, len, wanted: 0 }
    }
}

/// A visitor for the batch headers of a segment.
pub(super) trait HeaderWalk {
    /// Returns the walk's position. It advances by the size of each accepted batch.
    fn cursor(&mut self) -> &mut WalkCursor;

    /// Visits the batch at the start of `rest`. An error requests more bytes, or gives the error that Kafka would fail
    /// with.
    fn on_batch(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), Parsed>;

    /// Returns `true` to end the walk early.
    fn is_done(&self) -> bool {
        false
    }

    /// Handles the end of the batches.
    fn at_end(&mut self) -> Result<(), Parsed> {
        Ok(())
    }

    /// Handles an error that Kafka would fail with. The walk ends there.
    fn on_fatal(&mut self, cause: String);
}

/// Feeds a walk with a window that starts at its position.
pub(super) fn feed_headers(walk: &mut impl HeaderWalk, window: &[u8]) -> Feed {
    let start = walk.cursor().position;
    if window.len() < walk.cursor().wanted {
        return Feed::Done;
    }
    while !walk.is_done() {
        let WalkCursor { position, len, .. } = *walk.cursor();
        let at = usize::try_from(position - start).unwrap_or(usize::MAX);
        let rest = window.get(at..).unwrap_or_default();
        let mut here = match parse_at(rest, position, len) {
            Parsed::Batch { frame, header } => match walk.on_batch(&frame, header.as_ref(), rest) {
                Ok(()) => {
                    walk.cursor().position += frame.size;
                    continue;
                }
                Err(other) => other,
            },
            other => other,
        };
        if matches!(here, Parsed::End) {
            here = walk.at_end().err().unwrap_or(Parsed::End);
        }
        match here {
            Parsed::Want(needed) => {
                let needed = usize::try_from(needed).unwrap_or(usize::MAX);
                walk.cursor().wanted = needed;
                return Feed::More { needed };
            }
            Parsed::Fatal(cause) => walk.on_fatal(cause),
            Parsed::Batch { .. } | Parsed::End => {}
        }
        break;
    }
    Feed::Done
}

/// Returns a batch's last offset, whatever its magic.
pub(super) fn last_offset(frame: &Frame, header: Option<&BatchHeader>) -> Offset {
    header.map_or(frame.offset, BatchHeader::last_offset)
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
    found: bool,
    walked: Walked,
}

impl NextOffsetWalk {
    /// Returns a walk over a file of `len` bytes.
    pub fn new(lookup: Lookup, len: u64, search: OffsetSearch, until: WalkUntil) -> Self {
        Self {
            cursor: WalkCursor::new(lookup.position.0, len),
            finder: OffsetFinder::new(search, lookup.offset),
            until,
            found: false,
            walked: Walked { next_offset: None, end: lookup.position, fatal: None },
        }
    }

    /// Returns the result. Call this once `feed` has returned [`Feed::Done`].
    pub fn finish(mut self) -> Walked {
        if !self.found && self.finder.at_end().is_none() {
            self.walked.next_offset = None;
        }
        self.walked
    }
}

impl HeaderWalk for NextOffsetWalk {
    fn cursor(&mut self) -> &mut WalkCursor {
        &mut self.cursor
    }

    fn on_batch(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), Parsed> {
        let last = last_offset(frame, header);
        let position = self.cursor.position;
        if !self.found {
            match self.finder.on_batch(position, frame, last, rest) {
                Step::Found(_) => self.found = true,
                Step::Next => {}
                Step::Want(needed) => return Err(Parsed::Want(needed)),
                Step::Fatal(cause) => return Err(Parsed::Fatal(cause)),
            }
        }
        self.walked.next_offset = Some(last.plus(1));
        self.walked.end = Position(position + frame.size);
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.found && self.until == WalkUntil::Found
    }

    fn on_fatal(&mut self, cause: String) {
        self.walked.fatal = Some(cause);
    }
}

impl SegmentParser for NextOffsetWalk {
    fn position(&self) -> Position {
        Position(self.cursor.position)
    }

    fn feed(&mut self, window: &[u8]) -> Feed {
        feed_headers(self, window)
    }
}
