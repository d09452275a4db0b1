//! Finds where a segment whose offsets span more than 2^31 is split (`LocalLog.splitOverflowedSegment`).

use super::header_walk::{HeaderWalk, WalkCursor, WalkHalt, last_offset, max_timestamp};
use super::index_builder::{IndexBuilder, IndexError};
use super::offset_search::read_base_offset;
use super::parser::SegmentLimits;
use crate::format::batch::Frame;
use crate::format::record_batch::BatchHeader;
use crate::terms::{KafkaVersion, Offset};

/// Bytes that Kafka copies at once, unless a batch has more.
const COPY_BUFFER_BYTES: u64 = 1 << 20;

/// The unit that Kafka indexes when it appends to a piece of a split (`LogSegment.append`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SplitIndexing {
    /// Up to 3.9.0, and in 4.0.0: each copied chunk of batches, under the last offset of its last batch.
    Chunk,
    /// In 3.9.1 and from 4.0.1 on: each batch.
    Batch,
}

impl SplitIndexing {
    pub fn of(version: KafkaVersion) -> Self {
        let in_3_9 = version >= KafkaVersion::new(3, 9, 1) && version < KafkaVersion::new(4, 0, 0);
        if in_3_9 || version >= KafkaVersion::new(4, 0, 1) { Self::Batch } else { Self::Chunk }
    }
}

/// One of the segments that a split makes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SplitPiece {
    /// Its base offset: that of its first batch.
    pub base_offset: Offset,
    /// Where it begins in the file that is split.
    pub start: u64,
    pub len: u64,
    /// Its offset index, trimmed.
    pub offset_index: Vec<u8>,
    /// Its time index, trimmed, with its final entry.
    pub time_index: Vec<u8>,
}

/// The result of a [`SplitWalk`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SegmentSplit {
    /// The pieces, in the order of the file.
    pub pieces: Vec<SplitPiece>,
    /// The error that Kafka would fail with during the split, including the position.
    pub fatal: Option<String>,
}

#[derive(Debug)]
struct OpenPiece {
    base_offset: Offset,
    start: u64,
    index: IndexBuilder,
    chunk_start: u64,
    last_offset: Offset,
}

/// A parser that divides a segment into pieces by its batch headers. Like Kafka, it verifies no checksums.
#[derive(Debug)]
pub struct SplitWalk {
    cursor: WalkCursor,
    limits: SegmentLimits,
    indexing: SplitIndexing,
    /// The size of Kafka's buffer: it grows with the largest batch that it had to hold.
    buffer_len: u64,
    piece: Option<OpenPiece>,
    split: SegmentSplit,
}

impl SplitWalk {
    /// Returns a walk over a file of `len` bytes.
    pub fn new(len: u64, limits: SegmentLimits, indexing: SplitIndexing) -> Self {
        let cursor = WalkCursor::new(0, len);
        Self { cursor, limits, indexing, buffer_len: COPY_BUFFER_BYTES, piece: None, split: SegmentSplit::default() }
    }

    /// Returns the pieces; call it once `feed` returned `Feed::Done`.
    pub fn finish(self) -> SegmentSplit {
        self.split
    }

    fn close_piece(&mut self) -> Result<(), WalkHalt> {
        let Some(mut piece) = self.piece.take() else {
            return Ok(());
        };
        let end = self.cursor.position;
        if self.indexing == SplitIndexing::Chunk {
            piece.index_chunk().map_err(|error| fatal(&error, end))?;
        }
        let (offset_index, time_index) = piece.index.finish().map_err(|error| fatal(&error, end))?;
        self.split.pieces.push(SplitPiece {
            base_offset: piece.base_offset,
            start: piece.start,
            len: end - piece.start,
            offset_index,
            time_index,
        });
        Ok(())
    }
}

impl OpenPiece {
    /// Checks whether a batch that ends at `last` can be indexed in this piece.
    fn fits(&self, last: Offset) -> bool {
        let relative = last.0.wrapping_sub(self.base_offset.0);
        (0..=i64::from(i32::MAX)).contains(&relative)
    }

    fn index_chunk(&mut self) -> Result<(), IndexError> {
        self.index.on_append(self.chunk_start - self.start, self.last_offset)
    }
}

fn fatal(error: &IndexError, position: u64) -> WalkHalt {
    let cause = match error {
        IndexError::OffsetsGoBack => "offsets go backward at an index entry",
        IndexError::Full(cause) => cause,
    };
    WalkHalt::Fatal(format!("{cause} at byte {position} while splitting the segment"))
}

impl HeaderWalk for SplitWalk {
    fn cursor(&self) -> &WalkCursor {
        &self.cursor
    }

    fn cursor_mut(&mut self) -> &mut WalkCursor {
        &mut self.cursor
    }

    fn on_batch(&mut self, frame: &Frame, header: Option<&BatchHeader>, rest: &[u8]) -> Result<(), WalkHalt> {
        let last = last_offset(frame, header);
        let timestamp = max_timestamp(header, rest).ok_or(WalkHalt::NeedsBytes(frame.size))?;
        if self.piece.as_ref().is_some_and(|piece| !piece.fits(last)) {
            self.close_piece()?;
        }
        let position = self.cursor.position;
        if self.piece.is_none() {
            // Kafka allocates a new buffer for each piece.
            self.buffer_len = COPY_BUFFER_BYTES;
            let base_offset = read_base_offset(frame, position, rest)?;
            let piece = OpenPiece {
                base_offset,
                start: position,
                index: IndexBuilder::new(base_offset, self.limits),
                chunk_start: position,
                last_offset: last,
            };
            if !piece.fits(last) {
                return Err(WalkHalt::Fatal(format!(
                    "the batch at byte {position} ends at offset {last}, out of range for a \
                     segment with base offset {base_offset}"
                )));
            }
            self.piece = Some(piece);
        }
        let Some(piece) = &mut self.piece else { return Ok(()) };
        // A chunk is what Kafka copies at once. It ends before the batch that would fill the buffer.
        let chunk_len = position - piece.chunk_start;
        if chunk_len > 0 && chunk_len + frame.size >= self.buffer_len {
            if self.indexing == SplitIndexing::Chunk {
                piece.index_chunk().map_err(|error| fatal(&error, position))?;
            }
            piece.chunk_start = position;
        }
        if position == piece.chunk_start {
            self.buffer_len = self.buffer_len.max(frame.size);
        }
        match self.indexing {
            SplitIndexing::Batch => {
                piece
                    .index
                    .on_batch(position - piece.start, last, timestamp)
                    .map_err(|error| fatal(&error, position))?;
            }
            SplitIndexing::Chunk => piece.index.on_timestamp(timestamp, last),
        }
        piece.last_offset = last;
        Ok(())
    }

    /// Closes the last piece. Kafka fails if bytes remain after the last complete batch.
    fn at_end(&mut self) -> Result<(), WalkHalt> {
        self.close_piece()?;
        if self.cursor.position < self.cursor.len {
            return Err(WalkHalt::Fatal(format!(
                "{} bytes after the last complete batch, at byte {}, belong to none of the new \
                 segments",
                self.cursor.len - self.cursor.position,
                self.cursor.position
            )));
        }
        Ok(())
    }

    fn on_fatal(&mut self, cause: String) {
        self.split.fatal = Some(cause);
    }
}
