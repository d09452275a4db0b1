//! Enters a partition at an offset or a time through its indexes, without reading what comes before.

use std::ops::{ControlFlow, Range};

use super::files::{ExportSource, Piece};
use super::reader::{Part, Reader};
use crate::disk::{ReadRateLimiter, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::offset_index::OffsetEntry;
use crate::format::time_index;
use crate::format::txn_index::{self, AbortedTxn};
use crate::log::{SegmentContext, SegmentSource, valid_at};
use crate::terms::{Offset, Timestamp, limits};

/// A seek lands at least this many bytes before its offset, so that the records before it can be shown too.
const LEAD: i32 = 256 << 10;

/// Returns the position and the base offset of an intact batch shortly before `offset`, if the index names one.
pub(super) fn entry_before(
    segment: &SegmentContext,
    file: &mut impl SegmentSource,
    offset: Offset,
) -> Option<(u64, Offset)> {
    let offset_of = |entry: &OffsetEntry| segment.base_offset.plus(entry.relative_offset.into());
    let count = segment.index.partition_point(|entry| offset_of(entry) < offset);
    let entries = segment.index.get(..count)?;
    let limit = entries.last()?.position.saturating_sub(LEAD);
    let mut earlier = entries.iter().rev().skip_while(|entry| entry.position > limit);
    earlier.find_map(|entry| {
        let position = u64::try_from(entry.position).ok()?;
        let header = valid_at(file, position, segment.len)?;
        // No checksum covers the base offset, so the index must agree with it.
        let is_confirmed = (segment.base_offset..=offset_of(entry)).contains(&header.base_offset);
        is_confirmed.then_some((position, header.base_offset))
    })
}

impl ExportSource {
    pub(crate) fn log_start(&self) -> Option<Offset> {
        self.log_start
    }

    /// Returns the index of the segment that holds `offset`, or of the nearest one.
    pub(crate) fn segment_of(&self, offset: Offset) -> usize {
        let after = self.pieces.partition_point(|piece| piece.base_offset <= offset);
        after.saturating_sub(1)
    }

    /// Passes each part to `visit` with the base offset of its segment, until that breaks.
    ///
    /// It enters the segment with the index `first` shortly before `offset`. [`Part::Gap`] shows that it skipped bytes.
    pub(crate) fn browse(
        &self,
        (storage, limiter): (&dyn Storage, &ReadRateLimiter),
        (first, offset): (usize, Offset),
        visit: &mut dyn FnMut(Offset, Part<'_>) -> ControlFlow<()>,
    ) {
        let mut reader = Reader::new(storage, limiter, self, first);
        reader.seek = Some(offset);
        loop {
            let piece = self.pieces.get(reader.next).or(self.pieces.last());
            let segment = piece.map_or(Offset::ZERO, |piece| piece.base_offset);
            let flow = reader.read_next(&mut |part| Ok(visit(segment, part)));
            if !flow.is_ok_and(|flow| flow.is_continue()) {
                return;
            }
        }
    }

    fn index_of(&self, storage: &dyn Storage, piece: &Piece, kind: FileKind) -> Vec<u8> {
        let path = self.dir.join(segment_file_name(piece.base_offset, kind));
        read_whole(storage, &path, limits::INDEX.bytes()).unwrap_or_default()
    }

    /// Returns an offset before which the time indexes show no record of `time` or later.
    pub(crate) fn offset_before(&self, storage: &dyn Storage, time: Timestamp) -> Offset {
        let mut offset = Offset::ZERO;
        for (index, piece) in self.pieces.iter().enumerate() {
            let bytes = self.index_of(storage, piece, FileKind::TimeIndex);
            let entries = time_index::decode(&bytes).take_while(|entry| entry.timestamp.0 > 0);
            let earlier = entries.clone().take_while(|entry| entry.timestamp < time).last();
            offset = (piece.base_offset).plus(earlier.map_or(0, |entry| entry.relative_offset.into()));
            // After a crash, an index that was not flushed can lack its segment's largest timestamp.
            let next = self.next_base(index);
            let is_complete = next.is_some() && next <= self.recovery_point;
            if !(is_complete && earlier.is_some() && earlier == entries.last()) {
                break;
            }
        }
        offset
    }

    /// Returns the aborted transactions that overlap `offsets`, as far as the `.txnindex` files list them.
    pub(crate) fn aborted(&self, storage: &dyn Storage, offsets: Range<Offset>) -> Vec<AbortedTxn> {
        let mut found = Vec::new();
        for piece in self.pieces.iter().skip(self.segment_of(offsets.start)) {
            for entry in txn_index::decode(&self.index_of(storage, piece, FileKind::TxnIndex)) {
                if entry.last_offset >= offsets.start && entry.first_offset < offsets.end {
                    found.push(entry);
                }
                if entry.last_stable_offset >= offsets.end {
                    return found;
                }
            }
        }
        found
    }
}
