//! The result of a full scan of one segment.

use super::index_builder::IndexFault;
use super::producer_events::{EpochStart, ProducerEvent};
use crate::terms::{Offset, Position, Timestamp};

/// The reason why a scan stopped. The checks run in Kafka's order (`LogSegment.recover`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScanStop {
    EndOfFile,
    /// The tail is torn, which Kafka silently treats as the end: fewer than 18 bytes remain, or a batch extends past
    /// the end.
    Torn,
    /// A length field is below 14.
    LengthTooSmall {
        /// The value of the length field.
        size: i32,
    },
    /// A batch of magic 2 is shorter than its header.
    BatchTooShort {
        /// The whole batch's size in bytes.
        size: u64,
    },
    /// A batch's checksum does not match.
    CrcMismatch {
        /// The checksum in the batch header.
        stored: u32,
        computed: u32,
    },
    /// A control record does not parse. The scan stops after its batch, which is kept.
    ControlInvalid {
        cause: String,
    },
    /// A batch's last offset is out of range for the segment: below its base offset, or at least 2^31 above it.
    OffsetOverflow {
        /// The batch's last offset.
        last_offset: Offset,
    },
    /// The offset does not increase at an index entry, so Kafka empties the segment.
    OffsetsGoBack {
        /// The last offset of the offending batch.
        last_offset: Offset,
    },
    /// Kafka's recovery does not handle this error, so the partition does not load.
    Fatal {
        cause: String,
    },
}

/// How much of a tail was searched for valid batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Searched {
    /// The whole tail was searched.
    #[default]
    Fully,
    /// The search hit a limit, so more valid batches may exist.
    GaveUp,
}

/// Describes the bytes after the point where a scan stopped.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TailReport {
    pub bytes: u64,
    pub all_zero: bool,
    /// The position and base offset of the first valid batch after the damage.
    pub resync: Option<(Position, Offset)>,
    /// The number of valid batches after the damage.
    pub good_batches: u64,
    /// The total size of those batches in bytes.
    pub good_bytes: u64,
    /// The number of records in those batches.
    pub good_records: u64,
    pub searched: Searched,
}

impl TailReport {
    /// Checks whether valid batches follow the damage, or might because the search was incomplete.
    pub(crate) fn may_hold_good_batches(&self) -> bool {
        self.good_batches > 0 || self.searched == Searched::GaveUp
    }

    /// Returns the number of valid records in the tail; `None` if the search was incomplete.
    pub(crate) fn countable_records(&self) -> Option<u64> {
        (self.searched == Searched::Fully).then_some(self.good_records)
    }
}

/// An index as a scan rebuilt it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RebuiltIndex {
    /// The trimmed index is in memory.
    Bytes(Vec<u8>),
    /// The index equals the first `len` bytes of the file on disk.
    OnDisk { len: u64 },
    /// The index was spilled to the state dir to save memory.
    Stored {
        len: u64,
        /// The index's SHA-256 in lower-case hex.
        sha256: String,
    },
}

/// The result of a full scan of a segment: what `LogSegment.recover` would keep and write.
#[derive(Debug, Clone)]
pub struct SegmentScan {
    pub base_offset: Offset,
    /// Length of the file, in bytes.
    pub file_len: u64,
    /// The end of the valid prefix. Kafka truncates the segment here.
    pub valid_up_to: Position,
    /// Why the scan ended there.
    pub stop: ScanStop,
    /// The offset after the last valid batch, or the base offset if there is none.
    pub next_offset: Offset,
    /// Whether the last valid batch ends at a lower offset than an earlier one.
    pub goes_back: bool,
    /// The number of batches in the valid prefix.
    pub batches: u64,
    /// The number of records in those batches, from their headers.
    pub records: u64,
    /// The largest timestamp and the last offset of its batch; `None` if no batch has one.
    pub largest_timestamp: Option<(Timestamp, Offset)>,
    /// The rebuilt offset index, trimmed.
    pub offset_index: RebuiltIndex,
    /// The rebuilt time index, trimmed, with its final entry unless the stop is an overflow or fatal.
    pub time_index: RebuiltIndex,
    /// The first invalid entry of the index that was passed to `SegmentScanner::check_index`.
    pub index_fault: Option<IndexFault>,
    /// Batches whose leader epoch was higher than all before them in this segment.
    pub epochs: Vec<EpochStart>,
    /// The producer events; `None` if there were too many to keep, in which case they must be replayed.
    pub producers: Option<Vec<ProducerEvent>>,
    /// The offset after the last valid batch of magic 2; `None` if there is none.
    pub producer_end: Option<Offset>,
    /// The number of compressed messages of magic 0 and 1. Since 4.1, Kafka decompresses them to look up an offset at
    /// startup.
    pub wrappers: u64,
    /// The bytes after `valid_up_to`; `None` if there are none or they were not searched.
    pub tail: Option<TailReport>,
    /// Signs of damage that Kafka's recovery does not look for.
    pub signs: super::DamageSigns,
    /// Whether batches were skipped after a process crash. `batches` does not count those.
    pub(crate) shortcut: Option<super::Shortcut>,
}
