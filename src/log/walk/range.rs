//! The parts into which a `BatchWalk` divides a segment: valid batches, and the damaged ranges between them. A batch is
//! *intact* if its checksum is valid. It can still be *foreign*, such as a sector of another partition.

use super::SegmentContext;
use crate::format::record_batch::BatchHeader;
use crate::terms::{LeaderEpoch, Offset};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SegmentPart {
    /// A valid batch of magic 2.
    Batch { position: u64, header: BatchHeader },
    /// A message of magic 0 or 1 with a valid checksum.
    Legacy { position: u64, size: u64 },
    /// The bytes up to the next valid batch, or up to the end of the file.
    Damaged(DamagedRange),
}

/// What is wrong with the first batch of a damaged range.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Defect {
    /// The bytes are not a batch with a valid checksum.
    #[default]
    Invalid,
    /// The checksum is valid, but the base offset contradicts the neighbors.
    BaseOffset,
    /// The checksum is valid, and other files prove that the base offset is this one.
    Moved(Offset),
    /// The checksum is valid, but the base offset or the leader epoch is in doubt.
    Ambiguous,
    /// This batch overlaps the next valid one, and either base offset can be the wrong one. The range has both.
    Overlap,
    /// The checksum is valid, but the leader epoch should be this one.
    Epoch(LeaderEpoch),
}

/// Why intact batches in a range can be neither kept nor dropped on the evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RangeDoubt {
    /// The batches from the first to the last of these offsets may be those of another log.
    Origin([Offset; 2]),
    /// The base offset is `stored` or `other`.
    BaseOffset { stored: Offset, other: Offset },
    /// The leader epoch is wrong, and that of either neighbor fits.
    Epoch([LeaderEpoch; 2]),
    /// Either the base offset is `other`, or the leader epoch is `epoch`.
    OffsetOrEpoch { stored: Offset, other: Offset, epoch: LeaderEpoch },
}

impl RangeDoubt {
    /// Describes the two possible readings, in lower case and without a final period.
    pub(crate) fn readings_text(self) -> String {
        match self {
            Self::Origin([first, last]) => format!(
                "the intact batches with offsets {first} to {last} are either this partition's, or foreign data from \
                 another partition or a record's value, and no index or snapshot ties them to this log"
            ),
            Self::BaseOffset { stored, other } => format!(
                "an intact batch starts either at offset {stored}, as its header says, or at offset {other}, as an \
                 index, a neighbor or its producer's sequence numbers suggest"
            ),
            Self::Epoch([before, after]) => {
                format!("an intact batch has a wrong leader epoch, which should be either {before} or {after}")
            }
            Self::OffsetOrEpoch { stored, other, epoch } => format!(
                "an intact batch either starts at offset {other} instead of {stored}, or has a wrong leader epoch \
                 that should be {epoch}"
            ),
        }
    }
}

/// The bytes between two valid batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct DamagedRange {
    pub(crate) position: u64,
    pub(crate) len: u64,
    /// The offset after the valid batch before the range, or the segment's base offset.
    pub(crate) first_offset: Offset,
    /// The base offset of the valid batch or the segment after the range; `None` at the end of the log.
    pub(crate) resume_offset: Option<Offset>,
    /// The leader epoch of the valid batch before the range.
    pub(crate) epoch_before: Option<LeaderEpoch>,
    /// The valid batch after the range, if this segment has one.
    pub(crate) next_batch: Option<BatchHeader>,
    pub(crate) defect: Defect,
    /// Whether the search hit its limit, so that the range may contain valid batches.
    pub(crate) gave_up: bool,
    /// Whether the disk could not read some of its bytes.
    pub(crate) is_unreadable: bool,
    /// The position from which the range has batches that are not part of the log, or may not be.
    pub(crate) foreign_from: Option<u64>,
    /// The last position in the range at which a series of intact batches begins that may be this log's. A repair looks
    /// there, and at the start of the range, for batches to keep.
    pub(crate) last_intact: Option<u64>,
    pub(crate) doubt: Option<RangeDoubt>,
    /// Whether no batch before the range shows compaction, by an offset gap or by fewer records than offsets.
    pub(crate) is_dense: bool,
    /// The base offset minus the base sequence of the previous batch of the producer that wrote the range's first
    /// batch. That difference never falls within a producer epoch, so it limits how low the base offset can be.
    pub(crate) shift_before: Option<i64>,
}

impl DamagedRange {
    /// Returns a range without bytes for the offsets from `first_offset` that are missing at the end of a segment.
    pub(crate) fn missing_end(
        segment: &SegmentContext,
        first_offset: Offset,
        epoch_before: Option<LeaderEpoch>,
    ) -> Self {
        Self {
            position: segment.len,
            first_offset,
            resume_offset: segment.next_base,
            epoch_before,
            is_dense: segment.is_dense_at(first_offset),
            ..Self::default()
        }
    }

    /// Checks whether the range starts with bytes that may not be this log's.
    pub(crate) fn starts_foreign(&self) -> bool {
        self.foreign_from.is_some_and(|start| start <= self.position)
    }

    pub(crate) fn end(&self) -> u64 {
        self.position + self.len
    }

    /// Returns what is left after the range's first batch; `None` if that is nothing.
    pub(crate) fn without_first_batch(&self, first: &BatchHeader) -> Option<Self> {
        let len = self.len.checked_sub(first.size()).filter(|len| *len > 0)?;
        Some(Self {
            position: self.position + first.size(),
            len,
            first_offset: first.next_offset(),
            defect: Defect::Invalid,
            shift_before: None,
            ..*self
        })
    }

    /// Checks whether this is what any crash can leave: an invalid end of the log after the checkpointed recovery point
    /// and high watermark. A file that has foreign batches from its first byte on does not count.
    pub(crate) fn is_torn_tail(&self, segment: &SegmentContext) -> bool {
        let mut checkpoints = segment.checkpoints.into_iter().flatten();
        self.resume_offset.is_none()
            && self.defect == Defect::Invalid
            && !self.gave_up
            && !self.is_unreadable
            && self.doubt.is_none()
            && self.foreign_from != Some(0)
            && checkpoints.all(|offset| offset <= self.first_offset)
    }
}
