//! Finds out how each transaction ended, by reading ahead to its marker.
//!
//! The `.txnindex` files are not used: a crash leaves them incomplete, and the quarantine may lack them. A marker decides
//! a batch only if no damage that could hide another marker is between the two.
//!
//! A segment that `quarantine save` has kept can end inside a transaction. The markers from the rest of its log are
//! then in a file of their own.

use std::collections::VecDeque;
use std::io;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};

use foldhash::{HashMap, HashSet};

use super::reader::{ExportPart, ExportReader};
use super::source::{AsListed, ExportPiece, PieceKind};
use super::{ExportSink, ExportSource};
use crate::disk::{ReadRateLimiter, Storage};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::read::dir_facts::read_whole;
use crate::format::control_record::{ControlType, decode_end_txn_marker};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::producer_snapshot;
use crate::format::record_batch::{BatchHeader, UncheckedBatch};
use crate::terms::{Offset, ProducerId, limits};

/// Kafka writes an empty snapshot if it finds none after a clean shutdown. Segments of at most this size are read to
/// confirm one. Most empty snapshots are right, and if another is not, the export reports an unknown outcome.
const MAX_BYTES_TO_CONFIRM: u64 = 16 << 20;

/// Why the batches of a transaction are not committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Uncommitted {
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
    pub(super) why: Uncommitted,
}

#[derive(Debug, Default)]
struct ProducerOutcomes {
    /// The offsets since the producer's last marker, and the number of losses before them.
    pending: Option<(Range<Offset>, u64)>,
    /// The outcome of every batch below this offset is known.
    decided: Offset,
    /// In ascending order. Committed transactions take no memory.
    excluded: VecDeque<UncommittedBatches>,
}

impl ProducerOutcomes {
    /// Ends the pending batches. `None` commits them. If something was lost after them, the outcome is unknown.
    fn settle(&mut self, why: Option<Uncommitted>, losses: u64) {
        if let Some((offsets, losses_before)) = self.pending.take() {
            self.decided = offsets.end;
            let why = if losses == losses_before { why } else { Some(Uncommitted::Unknown) };
            self.excluded.extend(why.map(|why| UncommittedBatches { offsets, why }));
        }
    }
}

/// The state of the producers in what was read ahead.
#[derive(Debug, Default)]
struct LookaheadProducers {
    by_id: HashMap<ProducerId, ProducerOutcomes>,
    /// The number of losses so far that may hide a marker.
    losses: u64,
}

impl LookaheadProducers {
    fn take(&mut self, header: &BatchHeader, bytes: &[u8]) {
        if !is_marker(header) && !is_transactional_data(header) {
            return;
        }
        let losses = self.losses;
        let producer = self.by_id.entry(header.producer_id).or_default();
        if is_marker(header) {
            let why = match decode_end_txn_marker(bytes).ok().flatten().map(|marker| marker.control_type) {
                Some(ControlType::Commit) => None,
                Some(ControlType::Abort) => Some(Uncommitted::Aborted),
                _ => Some(Uncommitted::Unknown),
            };
            producer.settle(why, losses);
            return;
        }
        match &mut producer.pending {
            Some((offsets, before)) if *before == losses => offsets.end = header.next_offset(),
            _ => {
                producer.settle(Some(Uncommitted::Unknown), losses);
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
    pub(super) fn excluded(
        &mut self,
        piece: usize,
        header: &BatchHeader,
        sink: &mut dyn ExportSink,
    ) -> io::Result<Option<UncommittedBatches>> {
        if self.reader.next < piece {
            *self = Self::new(self.reader.fork(piece));
        }
        let offset = header.base_offset;
        loop {
            let producer = self.producers.by_id.get_mut(&header.producer_id);
            if let Some(ProducerOutcomes { excluded, .. }) = producer.filter(|producer| producer.decided > offset) {
                while excluded.pop_front_if(|transaction| transaction.offsets.end <= offset).is_some() {}
                return Ok(excluded.front().filter(|transaction| transaction.offsets.contains(&offset)).cloned());
            }
            if self.has_ended {
                // The second read did not find this batch, so the file has changed.
                let offsets = offset..header.next_offset();
                let why = Uncommitted::Unknown;
                return Ok(Some(UncommittedBatches { offsets, why }));
            }
            self.read_next(&mut || sink.progress(0))?;
        }
    }

    fn read_next(&mut self, on_progress: &mut dyn FnMut()) -> io::Result<()> {
        let source = self.reader.source;
        let piece = source.pieces.get(self.reader.next);
        let producers = &mut self.producers;
        let flow = self.reader.read_next(&mut |part| {
            match part {
                ExportPart::Batch { header, bytes, .. } => producers.take(header, bytes),
                ExportPart::Lost { may_hide_marker, .. } => producers.losses += u64::from(may_hide_marker),
                ExportPart::Gap => producers.losses += 1,
                ExportPart::Progress(_) => on_progress(),
                ExportPart::Legacy { .. } => {}
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if flow.is_break() {
            self.has_ended = true;
            // The backup of a plan does not show whether the log went on after it.
            producers.losses +=
                u64::from(source.pieces.last().is_some_and(|piece| matches!(piece.kind, PieceKind::Backup(_))));
            for producer in producers.by_id.values_mut() {
                producer.settle(Some(Uncommitted::Open), producers.losses);
            }
        } else if let Some(piece) = piece {
            self.take_saved_markers(piece);
        }
        Ok(())
    }

    /// Ends the transactions whose markers were saved with `piece`. The log went on, so no other one counts as open.
    fn take_saved_markers(&mut self, piece: &ExportPiece) {
        let path = markers_path(&self.reader.source.dir, piece.base_offset);
        let markers = match read_whole(self.reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()) {
            Err(error) if error.is_not_found() => return,
            read => read.unwrap_or_default(),
        };
        let mut rest = markers.as_slice();
        while let Ok((batch, after)) = UncheckedBatch::split_first(rest)
            && let Ok(batch) = batch.check_crc()
        {
            self.producers.take(batch.header(), batch.bytes());
            rest = after;
        }
        self.producers.losses += 1;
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
        let storage = &AsListed::new(storage, &self.files);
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
/// read only if the snapshot does not tell.
fn open_producers(reader: ExportReader<'_>, end: usize, offset: Offset) -> io::Result<HashSet<ProducerId>> {
    let pieces = reader.source.pieces.get(reader.next..end).unwrap_or_default();
    let is_small = pieces.iter().map(|piece| piece.len).sum::<u64>() <= MAX_BYTES_TO_CONFIRM;
    let path = reader.source.dir.join(segment_file_name(offset, FileKind::Snapshot));
    if let Ok(bytes) = read_whole(reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes())
        && let Ok(entries) = producer_snapshot::decode(&bytes)
        && !(entries.is_empty() && is_small)
    {
        let open = entries.iter().filter(|entry| entry.current_txn_first_offset.is_some());
        return Ok(open.map(|entry| entry.producer_id).collect());
    }
    let mut walk = Lookahead::new(reader);
    while walk.reader.next < end {
        walk.read_next(&mut || {})?;
    }
    let open = walk.producers.by_id.into_iter().filter(|(_, producer)| producer.pending.is_some());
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
