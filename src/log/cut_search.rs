//! Finds the position at which a segment is truncated (`LogSegment.truncateTo`).
//! A *cut* is that truncation. A *walk* reads only the batch headers, and verifies no checksum.

use super::header_walk::{HeaderWalk, WalkCursor, WalkHalt, last_offset};
use super::offset_search::OffsetSearch;
use crate::format::batch::Frame;
use crate::format::legacy_message::{LegacyHeader, MIN_LEN};
use crate::format::record_batch::BatchHeader;
use crate::terms::{Offset, Position, Timestamp};

/// The result of a [`CutSearch`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct CutFound {
    /// The truncation position; `None` if no batch contains the target offset or comes after it.
    pub position: Option<Position>,
    /// The offset after the last remaining batch; `None` if no batch remains.
    pub next_offset: Option<Offset>,
    /// The base offset of the first deleted batch, from its header; `None` if no batch is deleted.
    pub first_cut: Option<Offset>,
    /// The largest timestamp of the remaining batches from `timestamps_from` on, and the last offset of its batch.
    pub largest_timestamp: Option<(Timestamp, Offset)>,
    /// The number of records in the deleted batches, from their headers.
    pub records_cut: u64,
    /// Where the last batch of the segment ends.
    pub end: Position,
    /// The error that Kafka would fail with during this search, including the position.
    pub fatal: Option<String>,
}

#[derive(Debug, Clone, Copy)]
struct VisitedBatch {
    position: u64,
    base_offset: Offset,
    last_offset: Offset,
    records: u64,
    timestamp: Timestamp,
}

/// A parser that walks a whole segment and finds its truncation position.
#[derive(Debug)]
pub struct CutSearch {
    cursor: WalkCursor,
    search_from: u64,
    timestamps_from: u64,
    target: Offset,
    search: OffsetSearch,
    /// The previous batch. Whether it remains depends on the next one.
    undecided: Option<VisitedBatch>,
    found: CutFound,
}

impl CutSearch {
    /// Creates a search for `target` in the first `len` bytes of a segment. Kafka's search starts at the position
    /// `from`, and timestamps are collected from the position `timestamps_from`.
    pub fn new(len: u64, target: Offset, (from, timestamps_from): (Position, Position), search: OffsetSearch) -> Self {
        Self {
            cursor: WalkCursor::new(0, len),
            search_from: from.0,
            timestamps_from: timestamps_from.0,
            target,
            search,
            undecided: None,
            found: CutFound::default(),
        }
    }

    /// Returns the result. Call this once `feed` has returned `Feed::Done`.
    pub fn finish(mut self) -> CutFound {
        if let Some(last) = self.undecided.take() {
            // The last batch has no successor, so its last offset decides. But 4.1 and later would read the next batch
            // first, so if that read fails, only a base offset at or after the target is a match.
            let trusts_last_offset = self.found.fatal.is_none() || self.search != OffsetSearch::BaseOffset;
            let reaches_target =
                last.base_offset >= self.target || trusts_last_offset && last.last_offset >= self.target;
            self.keep_or_delete(&last, last.position >= self.search_from && reaches_target);
        }
        // Kafka stops at the target, so it never meets an error after it.
        if self.found.position.is_some() {
            self.found.fatal = None;
        }
        self.found
    }

    /// Decides whether the batch before `batch` holds the target. Since Kafka 4.1, that depends on both of them.
    fn judge_previous(&mut self, batch: VisitedBatch) {
        if let Some(previous) = self.undecided.replace(batch) {
            let holds_target = previous.position >= self.search_from
                && match self.search {
                    OffsetSearch::LastOffset | OffsetSearch::LastOffsetThenBase => previous.last_offset >= self.target,
                    OffsetSearch::BaseOffset => {
                        previous.base_offset >= self.target
                            || (batch.base_offset > self.target && previous.last_offset >= self.target)
                    }
                };
            self.keep_or_delete(&previous, holds_target);
        }
    }

    /// Counts `batch` as remaining or as deleted. The first batch that `holds_target` and all later ones are deleted.
    fn keep_or_delete(&mut self, batch: &VisitedBatch, holds_target: bool) {
        if self.found.position.is_none() && holds_target {
            self.found.position = Some(Position(batch.position));
            self.found.first_cut = Some(batch.base_offset);
        }
        if self.found.position.is_some() {
            self.found.records_cut = self.found.records_cut.saturating_add(batch.records);
            return;
        }
        self.found.next_offset = Some(batch.last_offset.plus(1));
        let largest = self.found.largest_timestamp.map(|(largest, _)| largest);
        if batch.position >= self.timestamps_from && batch.timestamp > largest.unwrap_or(Timestamp::NONE) {
            self.found.largest_timestamp = Some((batch.timestamp, batch.last_offset));
        }
    }
}

impl HeaderWalk for CutSearch {
    fn cursor(&self) -> &WalkCursor {
        &self.cursor
    }

    fn cursor_mut(&mut self) -> &mut WalkCursor {
        &mut self.cursor
    }

    fn on_batch(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), WalkHalt> {
        let position = self.cursor.position;
        let last_offset = last_offset(frame, header);
        let (base_offset, records, timestamp) = if let Some(header) = header {
            (header.base_offset, u64::try_from(header.records_count).unwrap_or(0), header.max_timestamp)
        } else {
            let legacy = LegacyHeader::decode(rest).ok_or(WalkHalt::NeedsBytes(MIN_LEN as u64))?;
            // A compressed message hides its base offset. If offsets ascend, its last offset gives the same result.
            (last_offset, 1, legacy.timestamp)
        };
        self.judge_previous(VisitedBatch { position, base_offset, last_offset, records, timestamp });
        self.found.end = Position(position + frame.size);
        Ok(())
    }

    fn on_fatal(&mut self, cause: String) {
        self.found.fatal = Some(cause);
    }
}
