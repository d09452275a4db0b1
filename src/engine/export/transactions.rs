//! Finds out how each transaction ended, by reading ahead to its marker.
//!
//! The `.txnindex` files are not used: a crash leaves them incomplete, and a backup may lack them. A marker decides a
//! batch only if no *loss* is between the two: damage or a gap that could hide another marker.
//!
//! A *piece* is one file to read, usually a segment. One that `quarantine save` has backed up can end inside a
//! transaction. The markers from the rest of its log are then in a file of their own.

use std::collections::VecDeque;
use std::io;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};

use foldhash::{HashMap, HashSet};

use super::reader::{ExportPart, ExportReader};
use super::source::{ExportPiece, ListedView, PieceKind};
use super::{ExportSink, ExportSource};
use crate::disk::{ReadRateLimiter, Storage};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::read::dir_facts::read_whole;
use crate::format::control_record::{ControlType, decode_end_txn_marker};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::producer_snapshot;
use crate::format::record_batch::{BatchHeader, UncheckedBatch};
use crate::terms::{Offset, ProducerId, limits};

/// An empty producer snapshot can be wrong, because Kafka writes one if it finds none after a clean shutdown. Up to
/// this many bytes of segments are read to check it. Beyond that it is believed, at the risk of an unknown outcome.
const MAX_BYTES_TO_CONFIRM: u64 = 16 << 20;

/// Why the batches of a transaction are not committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UncommittedReason {
    Aborted,
    /// The log ends before its marker.
    Open,
    /// Its marker may be in a damaged range, or in a segment that is not in this copy.
    Unknown,
}

/// Batches of one producer that are not committed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct UncommittedBatches {
    pub(super) offsets: Range<Offset>,
    pub(super) why: UncommittedReason,
}

#[derive(Debug, Default)]
struct ProducerOutcomes {
    /// The offsets since the producer's last marker, and the number of losses before them.
    pending: Option<(Range<Offset>, u64)>,
    decided_below: Offset,
    /// These are in ascending order. Committed transactions take no memory.
    uncommitted: VecDeque<UncommittedBatches>,
}

impl ProducerOutcomes {
    /// Ends the pending batches. `None` commits them. If something was lost after them, the outcome is unknown.
    fn end_pending(&mut self, why: Option<UncommittedReason>, losses: u64) {
        if let Some((offsets, losses_before)) = self.pending.take() {
            self.decided_below = offsets.end;
            let why = if losses == losses_before { why } else { Some(UncommittedReason::Unknown) };
            self.uncommitted.extend(why.map(|why| UncommittedBatches { offsets, why }));
        }
    }
}

/// The state of the producers in what was read ahead.
#[derive(Debug, Default)]
struct LookaheadProducers {
    by_id: HashMap<ProducerId, ProducerOutcomes>,
    losses_so_far: u64,
}

impl LookaheadProducers {
    fn add_batch(&mut self, header: &BatchHeader, bytes: &[u8]) {
        if !is_marker(header) && !is_transactional_data(header) {
            return;
        }
        let losses = self.losses_so_far;
        let producer = self.by_id.entry(header.producer_id).or_default();
        if is_marker(header) {
            let why = match decode_end_txn_marker(bytes).ok().flatten().map(|marker| marker.control_type) {
                Some(ControlType::Commit) => None,
                Some(ControlType::Abort) => Some(UncommittedReason::Aborted),
                _ => Some(UncommittedReason::Unknown),
            };
            producer.end_pending(why, losses);
            return;
        }
        match &mut producer.pending {
            Some((offsets, losses_before)) if *losses_before == losses => offsets.end = header.next_offset(),
            _ => {
                producer.end_pending(Some(UncommittedReason::Unknown), losses);
                producer.pending = Some((header.base_offset..header.next_offset(), losses));
            }
        }
    }
}

fn is_marker(header: &BatchHeader) -> bool {
    header.attributes.is_control() && header.producer_id.is_some()
}

pub(super) fn is_transactional_data(header: &BatchHeader) -> bool {
    header.attributes.is_transactional() && !header.attributes.is_control() && header.records_count > 0
}

/// A second reader of the partition. It reads only as far as is needed, and nothing if there are no transactions.
pub(super) struct Lookahead<'a> {
    reader: ExportReader<'a>,
    producers: LookaheadProducers,
    has_ended: bool,
}

impl<'a> Lookahead<'a> {
    pub(super) fn new(reader: ExportReader<'a>) -> Self {
        Self { reader, producers: LookaheadProducers::default(), has_ended: false }
    }

    /// Returns why a batch of the piece with the index `piece` is not committed, or `None` if it is. Batches must be
    /// asked for in ascending order.
    pub(super) fn find_uncommitted(
        &mut self,
        piece: usize,
        header: &BatchHeader,
        sink: &mut dyn ExportSink,
    ) -> io::Result<Option<UncommittedBatches>> {
        // If the export has passed the lookahead, skip the pieces in between, since they had no batch to decide.
        if self.reader.next_piece < piece {
            *self = Self::new(self.reader.fork(piece));
        }
        let offset = header.base_offset;
        loop {
            let producer = self.producers.by_id.get_mut(&header.producer_id);
            if let Some(producer) = producer.filter(|producer| producer.decided_below > offset) {
                let uncommitted = &mut producer.uncommitted;
                while uncommitted.pop_front_if(|transaction| transaction.offsets.end <= offset).is_some() {}
                return Ok(uncommitted.front().filter(|transaction| transaction.offsets.contains(&offset)).cloned());
            }
            if self.has_ended {
                // The second read did not find this batch, so the file has changed.
                let offsets = offset..header.next_offset();
                return Ok(Some(UncommittedBatches { offsets, why: UncommittedReason::Unknown }));
            }
            self.read_next(&mut || sink.progress(0))?;
        }
    }

    fn read_next(&mut self, on_progress: &mut dyn FnMut()) -> io::Result<()> {
        let source = self.reader.source;
        let piece = source.pieces.get(self.reader.next_piece);
        let producers = &mut self.producers;
        let flow = self.reader.read_next(&mut |part| {
            match part {
                ExportPart::Batch { header, bytes, .. } => producers.add_batch(header, bytes),
                ExportPart::Lost { may_hide_marker, .. } => producers.losses_so_far += u64::from(may_hide_marker),
                ExportPart::Gap => producers.losses_so_far += 1,
                ExportPart::Progress(_) => on_progress(),
                ExportPart::Legacy { .. } => {}
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if flow.is_break() {
            self.has_ended = true;
            // The backup of a plan does not show whether the log went on after it.
            let ends_in_backup = source.pieces.last().is_some_and(|piece| matches!(piece.kind, PieceKind::Backup(_)));
            producers.losses_so_far += u64::from(ends_in_backup);
            for producer in producers.by_id.values_mut() {
                producer.end_pending(Some(UncommittedReason::Open), producers.losses_so_far);
            }
        } else if let Some(piece) = piece {
            self.add_saved_markers(piece);
        }
        Ok(())
    }

    /// Ends the transactions whose markers were saved with `piece`. The segments after it were not saved and count as a
    /// loss, so a transaction that is still pending gets an unknown outcome instead of being open.
    fn add_saved_markers(&mut self, piece: &ExportPiece) {
        let path = markers_path(&self.reader.source.dir, piece.base_offset);
        let markers = match read_whole(self.reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()) {
            Err(error) if error.is_not_found() => return,
            read => read.unwrap_or_default(),
        };
        let mut rest = markers.as_slice();
        while let Ok((batch, after)) = UncheckedBatch::split_first(rest)
            && let Ok(batch) = batch.check_crc()
        {
            self.producers.add_batch(batch.header(), batch.bytes());
            rest = after;
        }
        self.producers.losses_so_far += 1;
    }
}

/// Returns the file with the markers for the saved segment `base` in `dir`. It is beside `dir`, so that copying the
/// segments back into a log dir leaves it out.
pub(in crate::engine) fn markers_path(dir: &Path, base: Offset) -> PathBuf {
    with_suffix(dir, &format!(".{}.markers", base.0))
}

impl ExportSource {
    /// Returns the base offset of each saved segment that is followed by one that is not saved, with the later markers
    /// that end its open transactions.
    pub(in crate::engine) fn later_markers(
        &self,
        storage: &dyn Storage,
        limiter: &ReadRateLimiter,
        is_saved: impl Fn(Offset) -> bool,
    ) -> io::Result<Vec<(Offset, Vec<u8>)>> {
        let storage = &ListedView::new(storage, &self.files);
        let reader = ExportReader::new(storage, limiter, self, 0);
        let mut found = Vec::new();
        let mut end = 0;
        for run in self.pieces.chunk_by(|a, b| is_saved(a.base_offset) == is_saved(b.base_offset)) {
            let start = end;
            end += run.len();
            if let (Some(last), Some(next)) = (run.last(), self.pieces.get(end))
                && is_saved(last.base_offset)
            {
                let open = open_producers(reader.fork(start), end, next.base_offset)?;
                found.push((last.base_offset, next_markers(reader.fork(end), open)?));
            }
        }
        Ok(found)
    }
}

/// Returns the producers with an open transaction before the piece `end`, which begins at `offset`. The batches are
/// read only if the producer snapshot at `offset` is unreadable, or is empty and cheap to check.
fn open_producers(reader: ExportReader<'_>, end: usize, offset: Offset) -> io::Result<HashSet<ProducerId>> {
    let pieces = reader.source.pieces.get(reader.next_piece..end).unwrap_or_default();
    let is_small = pieces.iter().map(|piece| piece.len).sum::<u64>() <= MAX_BYTES_TO_CONFIRM;
    let path = reader.source.dir.join(segment_file_name(offset, FileKind::Snapshot));
    if let Ok(bytes) = read_whole(reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes())
        && let Ok(entries) = producer_snapshot::decode(&bytes)
        && !(entries.is_empty() && is_small)
    {
        let open = entries.iter().filter(|entry| entry.current_txn_first_offset.is_some());
        return Ok(open.map(|entry| entry.producer_id).collect());
    }
    let mut lookahead = Lookahead::new(reader);
    while lookahead.reader.next_piece < end {
        lookahead.read_next(&mut || {})?;
    }
    let open = lookahead.producers.by_id.into_iter().filter(|(_, producer)| producer.pending.is_some());
    Ok(open.map(|(id, _)| id).collect())
}

/// Returns the next marker of each producer in `open`, up to the first damage that may hide one.
fn next_markers(mut reader: ExportReader<'_>, mut open: HashSet<ProducerId>) -> io::Result<Vec<u8>> {
    let mut markers = Vec::new();
    while !open.is_empty() {
        let flow = reader.read_next(&mut |part| {
            match part {
                ExportPart::Batch { header, bytes, .. } if is_marker(header) && open.remove(&header.producer_id) => {
                    markers.extend_from_slice(bytes);
                }
                ExportPart::Lost { may_hide_marker: true, .. } | ExportPart::Gap => open.clear(),
                _ => {}
            }
            Ok(if open.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        if flow.is_break() {
            break;
        }
    }
    Ok(markers)
}
