//! Segments whose offsets span more than 2^31 (`LogLoader.retryOnOffsetOverflow`, `LocalLog.splitOverflowedSegment`).

use std::collections::BTreeSet;

use super::Recovery;
use super::facts::{Interrupt, refused};
use super::findings;
use super::finish::last_entry;
use super::need::{LogPart, SplitRequest, WalkRequest};
use super::state::{Phase, Segment, State, name_of};
use crate::format::file_name::FileKind;
use crate::format::{offset_index, time_index};
use crate::log::{Lookup, OffsetSearch, Piece, RebuiltIndex, SegmentScan, SplitIndexing, WalkUntil};
use crate::plan::virtual_dir::VirtualFile;
use crate::plan::{Content, LossReason, SegmentSummary};
use crate::terms::Offset;

impl Recovery {
    /// Splits the segment at `base`, whose scan found the out-of-range `last_offset`. Restarts the load phase if the
    /// segment was not loaded yet, and otherwise the recovery phase.
    pub(super) fn split_segment(&self, state: &mut State, base: Offset, last_offset: Offset) -> Result<(), Interrupt> {
        let file = name_of(base, FileKind::Log);
        let source = state.log_part(base);
        let Some(scan) = self.facts.scan(base) else {
            return Err(refused(format!("{file} was not read (a bug in krescue)")));
        };
        self.check_overflow(&source, scan, last_offset)?;
        let split = self.facts.split(SplitRequest {
            log: source.clone(),
            limits: self.inputs.config.limits(),
            indexing: SplitIndexing::of(self.inputs.version),
        })?;
        if let Some(cause) = &split.fatal {
            return Err(refused(format!(
                "{file}: the offsets span more than 2^31 and the segment cannot be split: {cause}"
            )));
        }
        let bases: BTreeSet<Offset> = split.pieces.iter().map(|piece| piece.base_offset).collect();
        if bases.len() != split.pieces.len() {
            return Err(refused(format!(
                "{file}: the offsets span more than 2^31, and splitting gives two segments the \
                 same base offset"
            )));
        }
        let was_loaded = state.segments.contains_key(&base);
        state.findings.push(findings::split(&file, &split.pieces));
        note_replaced(state, base, &split.pieces);
        // Kafka marks a loaded segment for deletion, including its snapshot if no piece starts at its base offset. A
        // segment that is not loaded yet is only overwritten by a piece of the same name, or else stays.
        match (was_loaded, bases.contains(&base)) {
            (true, false) => state.remove_segment(base),
            (true, true) => drop(state.dir.remove(&name_of(base, FileKind::TxnIndex))),
            (false, false) => self.keep_whole(state, scan)?,
            (false, true) => {}
        }
        state.summaries.remove(base);
        for piece in &split.pieces {
            place(state, &source, piece, was_loaded)?;
        }
        state.split_bases.insert(base);
        state.stale_scans.extend(bases.into_iter().chain([base]));
        if was_loaded {
            state.phase = self.after_load(state);
        } else {
            let loaded: Vec<Offset> = state.segments.keys().copied().collect();
            for base in loaded {
                state.segments.remove(base);
            }
            state.list_logs();
            state.phase = Phase::Load(0);
        }
        Ok(())
    }

    /// Keeps a segment next to its pieces, with the partly rebuilt indexes that Kafka leaves: at full size, with the
    /// new entries over the old bytes (`AbstractIndex.reset`).
    fn keep_whole(&self, state: &mut State, scan: &SegmentScan) -> Result<(), Interrupt> {
        let size = usize::try_from(self.inputs.config.segment_index_bytes).unwrap_or(0);
        for (kind, entry_len, begun) in [
            (FileKind::Index, offset_index::ENTRY_LEN, &scan.offset_index),
            (FileKind::TimeIndex, time_index::ENTRY_LEN, &scan.time_index),
        ] {
            let name = name_of(scan.base_offset, kind);
            let mut bytes = entries(begun).to_vec();
            let old = self.bytes(state, &name)?;
            bytes.extend_from_slice(old.get(bytes.len()..).unwrap_or_default());
            bytes.resize(size / entry_len * entry_len, 0);
            state.dir.write(&name, Content::new(bytes))?;
        }
        let file = name_of(scan.base_offset, FileKind::Log);
        state.findings.push(findings::kept_whole(&file));
        Ok(())
    }

    /// Checks that the last batch is out of range too. Kafka splits only in that case, and otherwise fails to start.
    fn check_overflow(&self, source: &LogPart, scan: &SegmentScan, last_offset: Offset) -> Result<(), Interrupt> {
        let base = scan.base_offset;
        let (position, target) = last_entry(entries(&scan.offset_index), base);
        let request = WalkRequest {
            log: source.clone(),
            lookup: Lookup { offset: target, position },
            search: OffsetSearch::of(self.inputs.version),
            until: WalkUntil::End,
        };
        let walked = self.facts.walk(request)?;
        let end = walked.next_offset.unwrap_or(base);
        let last = end.0.wrapping_sub(1).wrapping_sub(base.0);
        let cause = match &walked.fatal {
            Some(cause) => cause.as_str(),
            None if (0..=i64::from(i32::MAX)).contains(&last) || end <= base => {
                "that offset is out of range for this segment, but the last batch is in range"
            }
            None => return Ok(()),
        };
        Err(refused(format!(
            "{} at byte {}: a batch ends at offset {last_offset}; {cause}, so startup fails",
            name_of(base, FileKind::Log),
            scan.valid_up_to
        )))
    }
}

/// Returns the index entries of a scan that hit an overflow. The scanner always keeps those in memory.
fn entries(index: &RebuiltIndex) -> &[u8] {
    match index {
        RebuiltIndex::Bytes(bytes) => bytes,
        RebuiltIndex::OnDisk { .. } | RebuiltIndex::Stored { .. } => &[],
    }
}

/// Records the loss of segments that a piece overwrites. Kafka does not check what they contain.
fn note_replaced(state: &mut State, base: Offset, pieces: &[Piece]) {
    for piece in pieces.iter().filter(|piece| piece.base_offset != base) {
        let name = name_of(piece.base_offset, FileKind::Log);
        let len = state.dir.get(&name).map_or(0, VirtualFile::len);
        // A file of the same length is left over from an interrupted apply.
        if len > 0 && len != piece.len {
            state.findings.push(findings::replaced_by_piece(&name, piece.base_offset, len));
            state.loss.add(LossReason::SegmentReplaced, len, None);
            state.loss.segments += 1;
        }
    }
}

fn place(state: &mut State, source: &LogPart, piece: &Piece, was_loaded: bool) -> Result<(), Interrupt> {
    let base = piece.base_offset;
    let start = source.start + piece.start;
    state.dir.take_part(&name_of(base, FileKind::Log), &source.file, start, piece.len)?;
    for (kind, bytes) in [(FileKind::Index, &piece.offset_index), (FileKind::TimeIndex, &piece.time_index)] {
        state.dir.write(&name_of(base, kind), Content::new(bytes.clone()))?;
    }
    let segment = Segment { len: piece.len, next_offset: None };
    if was_loaded {
        state.segments.insert(base, segment);
    }
    state.pieces.insert(base);
    state.summaries.insert(base, SegmentSummary::unread(base, piece.len));
    Ok(())
}
