//! How Kafka finds an offset in a segment's file (`FileRecords.searchForOffsetFromPosition`).

use crate::format::batch::Frame;
use crate::format::compression::Compression;
use crate::format::legacy_message::{LegacyHeader, base_offset};
use crate::terms::{KafkaVersion, Offset, Position, limits};

/// The algorithm with which a Kafka release searches for an offset, starting at an index entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum OffsetSearch {
    /// Up to 3.9: stop at the first batch whose last offset is at least the target.
    LastOffset,
    /// In 4.0: stop at the same batch, and also read its base offset.
    LastOffsetThenBase,
    /// Since 4.1: stop at the first batch whose base offset is at least the target, or at the previous batch if that
    /// contains the target. A compressed message of magic 0 or 1 must be decompressed to get its base offset.
    BaseOffset,
}

impl OffsetSearch {
    /// Returns the algorithm of `version`.
    pub fn of(version: KafkaVersion) -> Self {
        if version >= KafkaVersion::new(4, 1, 0) {
            Self::BaseOffset
        } else if version >= KafkaVersion::new(4, 0, 0) {
            Self::LastOffsetThenBase
        } else {
            Self::LastOffset
        }
    }
}

/// A target offset and the start position from the segment's offset index (`LogSegment.translateOffset`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Lookup {
    pub offset: Offset,
    /// Where the search begins.
    pub position: Position,
}

/// The result of showing one batch to a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// The target is in the batch at this position.
    Found(u64),
    /// Continue with the next batch.
    Next,
    /// The search needs this many bytes of the batch first.
    Want(u64),
    /// Kafka would fail with this error.
    Fatal(String),
}

/// A search in progress. It receives each batch from [`Lookup::position`] on.
#[derive(Debug)]
pub(super) struct OffsetFinder {
    search: OffsetSearch,
    target: Offset,
    /// The position and last offset of the previous batch, whose base offset is below the target.
    before: Option<(u64, Offset)>,
}

impl OffsetFinder {
    pub(super) fn new(search: OffsetSearch, target: Offset) -> Self {
        Self { search, target, before: None }
    }

    /// Processes the batch at `position`, where `bytes` starts.
    pub(super) fn on_batch(&mut self, position: u64, frame: &Frame, last_offset: Offset, bytes: &[u8]) -> Step {
        if self.search != OffsetSearch::BaseOffset && last_offset < self.target {
            return Step::Next;
        }
        if self.search == OffsetSearch::LastOffset {
            return Step::Found(position);
        }
        let base = match base_of(frame, position, bytes) {
            Ok(base) => base,
            Err(step) => return step,
        };
        if self.search == OffsetSearch::BaseOffset && base < self.target {
            self.before = Some((position, last_offset));
            return Step::Next;
        }
        match self.at_end() {
            Some(before) if base > self.target => Step::Found(before),
            _ => Step::Found(position),
        }
    }

    /// Returns the position of the previous batch if it contains the target.
    pub(super) fn at_end(&self) -> Option<u64> {
        self.before.filter(|(_, last)| *last >= self.target).map(|(position, _)| position)
    }
}

/// Returns a batch's base offset, decompressing a message of magic 0 or 1 if necessary.
pub(super) fn base_of(frame: &Frame, position: u64, bytes: &[u8]) -> Result<Offset, Step> {
    if !frame.is_legacy() {
        return Ok(frame.offset);
    }
    if frame.size > limits::WHOLE_BATCH.bytes() {
        return Err(Step::Fatal(format!(
            "a message of {} bytes at position {position} exceeds the limit of {}",
            frame.size,
            limits::WHOLE_BATCH
        )));
    }
    let message = usize::try_from(frame.size).ok().and_then(|size| bytes.get(..size)).ok_or(Step::Want(frame.size))?;
    let plain =
        LegacyHeader::decode(message).is_some_and(|header| matches!(header.compression(), Ok(Compression::None)));
    if plain {
        return Ok(frame.offset);
    }
    base_offset(message, limits::DECOMPRESSED_BATCH.len()).map_err(|error| {
        Step::Fatal(format!("a compressed message of magic 0 or 1 at position {position} does not decompress: {error}"))
    })
}
