//! Reads a partition's pieces in order, and turns everything that is not a valid batch into a [`Skipped`].
//!
//! A *piece* is one file to export: a segment, a `.swap` file, or a backup of a segment's bytes. `Backup(n)` begins at
//! byte `n` of its segment, so only `Backup(0)` *has the start* of it. *Misfits* are intact batches inside a damaged
//! range, whose offsets do not fit the log. A *marker* ends a transaction.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::source::{ExportPiece, ExportSource, PieceKind, indexed_batch_before};
use super::{ExportFilter, Isolation, SkipReason, Skipped};
use crate::disk::{DiskAction, DiskError, ReadRateLimiter, Storage};
use crate::engine::read::evidence::{gap_before_first_segment, is_deleting_before, was_compacted};
use crate::engine::read::segment_file::{SegmentFile, read_epochs, read_segment_context};
use crate::format::legacy_message::LegacyHeader;
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::format::zeros::are_zeros;
use crate::log::{
    BatchWalk, DamagedRange, Defect, RangeDoubt, SegmentContext, SegmentPart, SegmentSource as _, shows_compaction,
    valid_header_at,
};
use crate::terms::Offset;

/// Progress is reported and the rate limit is applied after this many bytes.
const PROGRESS_BYTES: u64 = 256 << 10;
const MARKER_BATCH_BYTES: u64 = 78;

/// What an [`ExportReader`] finds.
pub(crate) enum ExportPart<'a> {
    Batch {
        header: &'a BatchHeader,
        position: u64,
        bytes: &'a [u8],
    },
    /// A message of magic 0 or 1.
    Legacy {
        header: &'a LegacyHeader,
        position: u64,
        bytes: &'a [u8],
    },
    Lost {
        skipped: Skipped,
        /// Whether a transaction marker may be among what is lost.
        may_hide_marker: bool,
    },
    /// Offsets that are not read: those before a seek, or between two backups. Compaction may have removed the latter,
    /// or the plan left them in the log dir.
    Gap,
    /// This many more bytes were read.
    Progress(u64),
}

/// Receives each part. It breaks to stop reading, and fails if the output cannot be written.
pub(super) type Visit<'v> = dyn FnMut(ExportPart<'_>) -> io::Result<ControlFlow<()>> + 'v;

/// Why a piece was not read to its end.
enum Stop {
    Visitor(io::Result<()>),
    Disk(DiskError),
}

impl From<DiskError> for Stop {
    fn from(error: DiskError) -> Self {
        Self::Disk(error)
    }
}

fn emit(visit: &mut Visit<'_>, part: ExportPart<'_>) -> Result<(), Stop> {
    match visit(part) {
        Ok(ControlFlow::Continue(())) => Ok(()),
        other => Err(Stop::Visitor(other.map(drop))),
    }
}

pub(super) struct ExportReader<'a> {
    pub(super) storage: &'a dyn Storage,
    limiter: &'a ReadRateLimiter,
    pub(super) source: &'a ExportSource,
    /// The facts that all segments share. Each piece gets a copy, with its own facts added.
    log: SegmentContext,
    /// The filter for the intact batches in damaged ranges; `None` if they are left out.
    pub(super) misfit_filter: Option<&'a ExportFilter>,
    pub(super) next_piece: usize,
    /// The offset after what was read or reported so far; `None` if it is unknown.
    next_offset: Option<Offset>,
    /// Whether nothing suggests compaction, so that a gap between two segments is a loss.
    is_uncompacted: bool,
    /// The number of swap files and backups, which may hold the same batches as another piece.
    overlapping_pieces: usize,
    /// The offset shortly before which the next piece is entered, instead of at its start.
    pub(super) seek: Option<Offset>,
}

impl<'a> ExportReader<'a> {
    /// Starts at the piece with the index `first`.
    pub(super) fn new(
        storage: &'a dyn Storage,
        limiter: &'a ReadRateLimiter,
        source: &'a ExportSource,
        first: usize,
    ) -> Self {
        Self {
            storage,
            limiter,
            source,
            log: SegmentContext {
                epochs: read_epochs(storage, &source.dir),
                // Only the cleaner's checkpoint (`dirty_from`) says where compaction ends. The last piece does not,
                // because in a stray dir or a backup it need not be the active segment.
                dirty_from: source.dirty_from,
                keeps_ambiguous: source.keeps_ambiguous,
                orphan_index_bases: Arc::clone(&source.leftovers),
                is_gapless: source.dirty_from.is_none() && source.high_watermark.is_some(),
                checkpoints: [source.recovery_point, source.high_watermark],
                ..SegmentContext::default()
            },
            next_piece: first,
            next_offset: None,
            is_uncompacted: source.dirty_from.is_none(),
            overlapping_pieces: source.pieces.iter().filter(|piece| piece.kind != PieceKind::Segment).count(),
            seek: None,
            misfit_filter: None,
        }
    }

    /// Returns a reader that starts at the piece with the index `first`, without reading the dir's small files again.
    pub(super) fn fork(&self, first: usize) -> Self {
        Self {
            log: SegmentContext { previous_epoch: None, ..self.log.clone() },
            next_piece: first,
            next_offset: None,
            ..*self
        }
    }

    /// Reads the next piece. Breaks at the end of the log, or if `visit` does.
    pub(super) fn read_next(&mut self, visit: &mut Visit<'_>) -> io::Result<ControlFlow<()>> {
        let source = self.source;
        let Some(piece) = source.pieces.get(self.next_piece) else {
            if let Some(lost) = self.missing_end() {
                let _ = visit(lost)?;
            }
            return Ok(ControlFlow::Break(()));
        };
        let next_base = source.next_base(self.next_piece);
        self.next_piece += 1;
        match self.read(piece, next_base, visit) {
            Ok(()) => Ok(ControlFlow::Continue(())),
            Err(Stop::Visitor(result)) => result.map(ControlFlow::Break),
            Err(Stop::Disk(error)) => {
                let skipped = Skipped {
                    first_offset: self.next_offset.take(),
                    next_offset: next_base,
                    ..Skipped::unreadable(&error)
                };
                visit(ExportPart::Lost { skipped, may_hide_marker: true })
            }
        }
    }

    /// Returns the loss of the offsets from the last batch up to `end`, if there are any.
    fn missing_up_to(&self, end: Offset) -> Option<ExportPart<'static>> {
        let first = self.next_offset.filter(|first| *first < end)?;
        let skipped = Skipped::offsets(SkipReason::Missing, Some(first), Some(end));
        Some(ExportPart::Lost { skipped, may_hide_marker: true })
    }

    /// Returns the loss of the offsets after the last piece, or of all if there is no piece.
    fn missing_end(&self) -> Option<ExportPart<'static>> {
        let source = self.source;
        // The `leftovers` are the base offsets of lost segments, of which only an index is left.
        let start = source.log_start.max(source.leftovers.first().copied());
        let end = if source.has_segments() { self.next_offset? } else { start.unwrap_or_default() };
        let checkpointed = source.high_watermark.max(source.recovery_point);
        self.log.continued_after(end).then(|| ExportPart::Lost {
            skipped: Skipped::offsets(SkipReason::Missing, Some(end), checkpointed.filter(|offset| *offset > end)),
            may_hide_marker: true,
        })
    }

    /// Reports the offsets that are missing before a piece.
    fn start_piece(&mut self, piece: &ExportPiece, visit: &mut Visit<'_>) -> Result<(), Stop> {
        let missing = self.missing_up_to(piece.base_offset);
        if missing.is_some() && self.is_uncompacted && self.overlapping_pieces == 0 {
            let ExportSource { dir, pieces, .. } = self.source;
            let segments: Vec<_> = pieces.iter().map(|piece| (piece.base_offset, piece.len)).collect();
            self.is_uncompacted = !was_compacted(self.storage, dir, &segments, piece.base_offset);
        }
        let is_after_gap_in_backups = missing.is_some() && !self.is_uncompacted && piece.kind == PieceKind::Backup(0);
        if !piece.has_start() || is_after_gap_in_backups {
            emit(visit, ExportPart::Gap)?;
        } else if self.is_uncompacted
            && let Some(lost) = missing
        {
            emit(visit, lost)?;
        }
        self.missing_start(piece).map_or(Ok(()), |lost| emit(visit, lost))
    }

    /// Passes the intact batches of a damaged range, with the offsets in their headers.
    ///
    /// These offsets can be out of order, so they do not show which marker ends a transaction.
    fn emit_misfits(
        &self,
        walk: &BatchWalk<'_>,
        file: &mut SegmentFile,
        range: &DamagedRange,
        visit: &mut Visit<'_>,
    ) -> Result<(), Stop> {
        let Some(filter) = self.misfit_filter else {
            return Ok(());
        };
        let mut position = range.position;
        for start in walk.intact_runs(range) {
            position = position.max(start);
            while let Some(header) = &valid_header_at(file, position, range.end()) {
                let needs_no_marker =
                    filter.isolation == Isolation::ReadUncommitted || !header.attributes.is_transactional();
                if needs_no_marker && header.base_offset < filter.offsets.end {
                    let bytes = file.read(position, header.size());
                    emit(visit, ExportPart::Batch { header, position, bytes })?;
                }
                position += header.size();
            }
        }
        Ok(())
    }

    /// Passes the batches and the damaged ranges of one piece to `visit`. If pieces can overlap, it skips the batches
    /// that an earlier piece has supplied.
    fn read(&mut self, piece: &ExportPiece, next_base: Option<Offset>, visit: &mut Visit<'_>) -> Result<(), Stop> {
        let seek = self.seek.take();
        let already_read = if self.overlapping_pieces > 0 { self.next_offset } else { None };
        let is_new = |last_offset: Offset| already_read.is_none_or(|next| last_offset >= next);
        self.start_piece(piece, visit)?;
        if piece.has_start() {
            self.next_offset = already_read.max(Some(piece.base_offset));
        }
        if let Some(cause) = &piece.failure {
            let error = io::Error::other(cause.clone());
            return Err(DiskError::new(DiskAction::Stat, &piece.path, error).into());
        }
        let mut bounds = vec![(piece.base_offset, piece.len)];
        bounds.extend(next_base.map(|base| (base, 0)));
        let mut segment = read_segment_context(self.storage, &self.source.dir, &bounds, &self.log);
        if piece.kind != PieceKind::Segment {
            // The indexes and snapshots (`witnesses`) in the dir describe the segment, and not this file.
            (segment.index, segment.witnesses) = Default::default();
        }
        let mut file = SegmentFile::open(self.storage, &piece.path, piece.len)?;
        let mut walk = BatchWalk::new(&segment);
        let mut reported_position = 0;
        if let Some((position, base)) = seek.and_then(|offset| indexed_batch_before(&segment, &mut file, offset)) {
            walk.resume(position, base);
            reported_position = position;
            self.next_offset = Some(base);
            emit(visit, ExportPart::Gap)?;
        }
        while let Some(found) = walk.next(&mut file) {
            file.check_reads()?;
            let end = match found {
                SegmentPart::Batch { position, header } => {
                    let bytes = file.read(position, header.size());
                    if bytes.len() as u64 == header.size() && is_new(header.last_offset()) {
                        self.advance_past(&header);
                        emit(visit, ExportPart::Batch { header: &header, position, bytes })?;
                    }
                    position + header.size()
                }
                SegmentPart::Legacy { position, size } => {
                    let bytes = file.read(position, size);
                    if let Some(header) = &LegacyHeader::decode(bytes).filter(|header| is_new(header.offset)) {
                        // The header of a compressed message does not show how many offsets it covers.
                        self.next_offset = Some(header.offset.plus(1));
                        emit(visit, ExportPart::Legacy { header, position, bytes })?;
                    }
                    position + size
                }
                SegmentPart::Damaged(range) => {
                    if let Some(lost) = self.describe_damage(piece, &segment, &mut file, &range) {
                        emit(visit, lost)?;
                    }
                    self.emit_misfits(&walk, &mut file, &range, visit)?;
                    range.end()
                }
            };
            file.check_reads()?;
            if end - reported_position >= PROGRESS_BYTES || end == piece.len {
                self.limiter.acquire(end - reported_position);
                emit(visit, ExportPart::Progress(end - reported_position))?;
                reported_position = end;
            }
        }
        self.end_piece(&walk, &mut file, visit)
    }

    /// Reports the offsets that were lost between the segment of a finished walk and the next one.
    fn end_piece(&mut self, walk: &BatchWalk<'_>, file: &mut SegmentFile, visit: &mut Visit<'_>) -> Result<(), Stop> {
        if self.overlapping_pieces == 0
            && let Some(next) = self.source.pieces.get(self.next_piece)
            && walk.has_lost_end(file)
            && let Some(lost) = self.missing_up_to(next.base_offset)
        {
            self.next_offset = Some(next.base_offset);
            emit(visit, lost)?;
        }
        Ok(())
    }

    /// Returns the loss of the offsets before `piece`, if that is the first segment of a broker's log. A dir without a
    /// checkpointed high watermark does not count as a broker's log.
    fn missing_start(&self, piece: &ExportPiece) -> Option<ExportPart<'static>> {
        let source = self.source;
        let is_first_piece = self.next_piece == 1;
        if !is_first_piece || self.overlapping_pieces > 0 || source.high_watermark.is_none() {
            return None;
        }
        let log_start = source.log_start.unwrap_or_default();
        // Older leader epochs show a loss, unless Kafka is deleting segments and has not trimmed the epochs yet.
        let names = source.files.keys().filter_map(|path| path.file_name()?.to_str());
        let epochs_may_lag = is_deleting_before(names, piece.base_offset);
        let gap = gap_before_first_segment(&self.log, piece.base_offset, log_start, epochs_may_lag)?;
        // Kafka checkpoints the log start offset of every tiered partition, so one without that entry is not tiered.
        let cause = source.log_start.map(|_| "they may be in tiered storage".to_owned());
        Some(ExportPart::Lost {
            skipped: Skipped { cause, ..Skipped::offsets(SkipReason::Missing, Some(gap.from), Some(gap.to)) },
            may_hide_marker: false,
        })
    }

    fn advance_past(&mut self, header: &BatchHeader) {
        self.is_uncompacted &= !shows_compaction(header, self.next_offset.unwrap_or(header.base_offset));
        self.log.is_gapless &= self.is_uncompacted;
        self.next_offset = Some(header.next_offset());
        self.log.previous_epoch = Some(header.partition_leader_epoch);
    }

    /// Describes a damaged range. It may hide a marker unless it is a torn tail, covers no offset, or is exactly one
    /// data batch. Returns `None` for the zeros at the end of a preallocated segment.
    fn describe_damage(
        &mut self,
        piece: &ExportPiece,
        segment: &SegmentContext,
        file: &mut SegmentFile,
        range: &DamagedRange,
    ) -> Option<ExportPart<'static>> {
        let is_last = self.next_piece == self.source.pieces.len();
        let is_torn = is_last && piece.has_start() && range.is_torn_tail(segment);
        let loses_no_offset = range.resume_offset == Some(range.first_offset);
        let is_readable = file.is_readable(range.position..range.end());
        if range.end() == piece.len && (is_torn || loses_no_offset) && is_readable && is_zeros(file, range) {
            return None;
        }
        let may_hide_marker = !(is_one_data_batch(file, range) || is_torn || loses_no_offset);
        let first_offset = (piece.has_start() || range.position > 0).then_some(range.first_offset);
        self.next_offset = range.resume_offset;
        let reason = if is_torn && is_readable { SkipReason::TornTail } else { SkipReason::Corrupt };
        // Each of these means that the range has a batch with a valid checksum, whose offset or epoch is in question.
        let has_intact = range.doubt.is_some() || range.last_intact.is_some() || range.defect != Defect::Invalid;
        let cause = if range.gave_up {
            Some("the search for the next valid batch reached its limit".to_owned())
        } else if has_intact && self.misfit_filter.is_some() {
            let text = "its intact batches are exported with the offsets in their headers, \
                        those of transactions only with read_uncommitted";
            Some(text.to_owned())
        } else if is_readable {
            range.doubt.map(RangeDoubt::readings_text)
        } else {
            Some("the disk has unreadable sectors here".to_owned())
        };
        Some(ExportPart::Lost {
            skipped: Skipped {
                file: Some(piece.path.clone()),
                position: Some(range.position),
                bytes: Some(range.len),
                is_ambiguous: has_intact && self.misfit_filter.is_none(),
                cause,
                ..Skipped::offsets(reason, first_offset, range.resume_offset)
            },
            may_hide_marker,
        })
    }
}

/// Checks whether the header at the start of a damaged range describes the whole range as one data batch. Bytes that
/// may come from another log (`starts_foreign`) prove nothing.
fn is_one_data_batch(file: &mut SegmentFile, range: &DamagedRange) -> bool {
    let Some(header) = BatchHeader::decode(file.read(range.position, HEADER_LEN as u64)) else { return false };
    let may_be_marker = range.len == MARKER_BATCH_BYTES || header.attributes.is_control();
    let start_fits = header.base_offset == range.first_offset && !range.starts_foreign();
    // `is_dense` means that nothing before the range shows compaction, so offsets must be contiguous.
    let end_fits = || !range.is_dense || range.resume_offset.is_none_or(|at| at == header.next_offset());
    header.size() == range.len && !may_be_marker && start_fits && end_fits()
}

fn is_zeros(file: &mut SegmentFile, range: &DamagedRange) -> bool {
    let mut position = range.position;
    while position < range.end() {
        let len = PROGRESS_BYTES.min(range.end() - position);
        if !are_zeros(file.read(position, len)) {
            return false;
        }
        position += len;
    }
    true
}
