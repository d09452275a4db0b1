//! The result of a full scan of one segment.

use super::index_builder::IndexFault;
use super::producer_events::ProducerEvent;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::terms::{Offset, Position, Timestamp};

/// The reason why a scan stopped. The checks run in Kafka's order (`LogSegment.recover`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScanStop {
    /// Every batch is valid.
    EndOfFile,
    /// The tail is torn, which Kafka silently treats as the end: fewer than 18 bytes remain, or a batch extends past
    /// the end.
    Torn,
    /// A length field has the value `size`, which is below 14.
    LengthTooSmall { size: i32 },
    /// A batch of magic 2 has `size` bytes in all, which is less than its header.
    BatchTooShort { size: u64 },
    /// The checksum in a batch's header does not match its bytes.
    CrcMismatch { stored: u32, computed: u32 },
    /// A control record does not parse. The scan stops after its batch, which is kept.
    ControlInvalid { cause: String },
    /// A batch's last offset is out of range for the segment: below its base offset, or at least 2^31 above it.
    OffsetOverflow { last_offset: Offset },
    /// The offset does not increase at the index entry of a batch, so Kafka empties the segment.
    OffsetsGoBack { last_offset: Offset },
    /// Kafka's recovery does not handle this error, so the partition does not load.
    Fatal { cause: String },
}

/// Describes the bytes after the point where a scan stopped.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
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
    /// Whether the search hit a limit, so that more valid batches may exist.
    pub gave_up: bool,
}

impl TailReport {
    /// Checks whether valid batches follow the damage, or might because the search was incomplete.
    pub(crate) fn may_hold_good_batches(&self) -> bool {
        self.good_batches > 0 || self.gave_up
    }

    /// Returns the number of valid records in the tail; `None` if the search was incomplete.
    pub(crate) fn countable_records(&self) -> Option<u64> {
        (!self.gave_up).then_some(self.good_records)
    }
}

/// An index as a scan rebuilt it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RebuiltIndex {
    /// The trimmed index is in memory.
    Bytes(Vec<u8>),
    /// The index equals the first `len` bytes of the file on disk.
    OnDisk { len: u64 },
    /// The index was spilled to the state dir to save memory. The hash is in lower-case hex.
    Stored { len: u64, sha256: String },
}

/// The result of a full scan of a segment: what `LogSegment.recover` would keep and write.
#[derive(Debug, Clone)]
pub struct SegmentScan {
    pub base_offset: Offset,
    /// Length of the file, in bytes.
    pub file_len: u64,
    /// The end of the valid prefix. Kafka truncates the segment here.
    pub valid_up_to: Position,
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
    pub epochs: Vec<EpochEntry>,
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
