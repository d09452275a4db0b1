//! Scans segments and truncates the log at the first damage (`LogLoader.recoverLog`, `recoverSegment`).
//!
//! A segment whose offsets span more than 2^31 is split into new segments, called *pieces*
//! (`LogLoader.retryOnOffsetOverflow`, `LocalLog.splitOverflowedSegment`). All this is simulated on an in-memory model
//! of the directory.
//!
//! No file is read here. If `self.facts` lacks a scan, a function returns `Interrupt::Need`, and the phase runs again
//! once the caller has supplied that scan.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::finish::last_index_entry;
use super::need::{Interrupt, Need, ReplayRequest, ScanRequest, SegmentLocation, SplitRequest, refused};
use super::producers::ProducerManager;
use super::state::{LoadedSegment, RecoveryPhase, RecoveryState, name_of};
use super::{Recovery, findings};
use crate::format::file_name::FileKind;
use crate::format::txn_index::{self, AbortedTxn};
use crate::format::{offset_index, time_index};
use crate::log::{
    OffsetLookup, OffsetSearch, RebuiltIndex, ScanStop, SegmentScan, SplitIndexing, SplitPiece, WalkUntil,
};
use crate::plan::virtual_dir::VirtualFile;
use crate::plan::{LossReason, OnLoss, SegmentSummary, StepContent};
use crate::terms::{Offset, Position};

/// The number of upcoming segments in a scan request. It exceeds the number that any caller scans in parallel.
pub(super) const SCANS_AHEAD: usize = 32;

/// The result of recovering a segment.
pub(super) enum SegmentOutcome {
    /// The segment ends at its last valid batch.
    Recovered(LoadedSegment),
    /// Offsets go backward at an index entry, so Kafka would empty the segment.
    OffsetsGoBack,
    /// A batch ends at this offset, which does not fit the segment.
    Overflow(Offset),
}

impl Recovery {
    /// Recovers the unflushed segment `base`. If it is truncated, the later segments are deleted, unless the operator
    /// has chosen to keep them (`OnLoss::CutHere`).
    pub(super) fn recover_unflushed(&self, state: &mut RecoveryState, base: Offset) -> Result<(), Interrupt> {
        let Some(&LoadedSegment { len, .. }) = state.segments.get(&base) else {
            state.phase = RecoveryPhase::Finish;
            return Ok(());
        };
        let is_truncated = match self.recover_segment(state, base, len)? {
            SegmentOutcome::Recovered(segment) => {
                state.segments.insert(base, segment);
                segment.len < len
            }
            SegmentOutcome::OffsetsGoBack => {
                self.empty_segment(state, base)?;
                len > 0
            }
            SegmentOutcome::Overflow(last_offset) => return self.split_segment(state, base, last_offset),
        };
        if is_truncated && self.inputs.on_loss == OnLoss::CutHere {
            self.report_kept_later_segments(state, base);
        } else if is_truncated {
            self.drop_later_segments(state, base)?;
            state.phase = RecoveryPhase::Finish;
            return Ok(());
        }
        let next = state.segments_after(base).next();
        state.phase = next.map_or(RecoveryPhase::Finish, |(base, _)| RecoveryPhase::Recover(base));
        Ok(())
    }

    /// Scans one segment of `len` bytes, truncates it after its last valid batch, rebuilds its indexes, and writes a
    /// producer snapshot at its end.
    pub(super) fn recover_segment(
        &self,
        state: &mut RecoveryState,
        base: Offset,
        len: u64,
    ) -> Result<SegmentOutcome, Interrupt> {
        let scan = self.scan_with_read_ahead(state, base)?;
        let log_start = self.inputs.log_start_or_zero();
        let mut producers = ProducerManager::open(&self.inputs, &self.facts, &state.dir)?;
        producers.rebuild(state, log_start, base)?;
        let aborted = self.apply_producer_events(state, &mut producers, scan, len)?;
        // Kafka 2 adds no leader epochs from a segment that it scans because of its index.
        let skips_epochs = self.is_kafka_2() && matches!(state.phase, RecoveryPhase::Load(_));
        if !skips_epochs {
            for entry in &scan.epochs {
                let latest_before = state.epochs.latest();
                if latest_before < Some(entry.epoch) {
                    Arc::make_mut(&mut state.epochs).on_recovered_batch(*entry);
                }
                state.adds_epochs |= state.epochs.latest() != latest_before;
            }
        }
        state.record_scan(scan);
        if let ScanStop::Fatal { cause } = &scan.stop {
            let file = name_of(base, FileKind::Log);
            let position = scan.valid_up_to;
            return Err(refused(format!("{file} at byte {position}: {cause}")));
        }
        let txn_name = name_of(base, FileKind::TxnIndex);
        if state.dir.contains(&txn_name) || !aborted.is_empty() {
            state.dir.write(&txn_name, StepContent::new(txn_index::encode(&aborted)))?;
        }
        // Kafka empties a segment whose offsets go back. `CutHere` keeps the batches before the damage instead.
        let cuts_here = self.inputs.on_loss == OnLoss::CutHere && scan.valid_up_to.0 < scan.file_len;
        match scan.stop {
            ScanStop::OffsetsGoBack { .. } if !cuts_here => return Ok(SegmentOutcome::OffsetsGoBack),
            ScanStop::OffsetOverflow { last_offset } => return Ok(SegmentOutcome::Overflow(last_offset)),
            _ => {}
        }
        if scan.valid_up_to.0 < len {
            self.report_truncation(state, scan);
        }
        state.dir.truncate(&name_of(base, FileKind::Log), scan.valid_up_to.0);
        write_index(state, &name_of(base, FileKind::Index), &scan.offset_index)?;
        write_index(state, &name_of(base, FileKind::TimeIndex), &scan.time_index)?;
        producers.take_snapshot(&mut state.dir)?;
        Ok(SegmentOutcome::Recovered(LoadedSegment {
            len: scan.valid_up_to.0.min(len),
            next_offset: self.kafka_finds_same_end(scan).then_some(scan.next_offset),
        }))
    }

    /// Returns the scan of a segment, or requests it together with the upcoming ones.
    fn scan_with_read_ahead(&self, state: &RecoveryState, base: Offset) -> Result<&SegmentScan, Interrupt> {
        if let Some(scan) = self.facts.scan(base) {
            return Ok(scan);
        }
        let mut unflushed = Vec::new();
        if !self.inputs.is_clean() && !self.is_marked_for_deletion {
            let recovery_point = self.inputs.recovery_point_or_zero();
            let index_after = |offset: Offset| state.log_files.partition_point(|(base, _)| *base <= offset);
            // The segment that holds the recovery point is the first unflushed one.
            let first = index_after(base).max(index_after(recovery_point).saturating_sub(1));
            let bases = state.log_files.iter().skip(first).map(|(base, _)| *base);
            unflushed.extend(bases.filter(|base| self.facts.scan(*base).is_none()).take(self.scans_ahead));
        }
        let requests = std::iter::once(base).chain(unflushed).filter_map(|base| self.scan_request(state, base));
        Err(Interrupt::Need(Need::Scan(requests.collect())))
    }

    /// Returns the request to scan a segment, or `None` if the recovery itself has created it.
    pub(super) fn scan_request(&self, state: &RecoveryState, base_offset: Offset) -> Option<ScanRequest> {
        let file = name_of(base_offset, FileKind::Log);
        state.dir.source(&file)?;
        let index_file = |kind| state.dir.source(&name_of(base_offset, kind)).map(str::to_owned);
        Some(ScanRequest {
            base_offset,
            log: state.log_location(base_offset),
            offset_index_file: index_file(FileKind::Index),
            time_index_file: index_file(FileKind::TimeIndex),
            limits: self.inputs.config.limits(),
        })
    }

    /// Applies a scanned segment's events batch by batch; returns the aborted transactions.
    fn apply_producer_events(
        &self,
        state: &RecoveryState,
        producers: &mut ProducerManager<'_>,
        scan: &SegmentScan,
        len: u64,
    ) -> Result<Vec<AbortedTxn>, Interrupt> {
        let file = name_of(scan.base_offset, FileKind::Log);
        // A scan may have dropped its events to save memory. Then the whole segment is replayed for them.
        let events = if let Some(events) = &scan.producers {
            events
        } else {
            let mut log = state.log_location(scan.base_offset);
            log.len = scan.valid_up_to.0.min(len);
            let from = OffsetLookup { offset: Offset(i64::MIN), position: Position(0) };
            &self.facts.replay(ReplayRequest { log, from, to: None, search: OffsetSearch::LastOffset })?.events
        };
        // The producer state is then known up to the last valid batch of magic 2 (Kafka's `mapEndOffset`).
        if let Some(end) = scan.producer_end {
            producers.map_end = end;
        }
        // The events may be only a summary, which does not show every abort. The scan then lists the aborts itself.
        if let Some(aborts) = scan.summarized_aborts() {
            return producers.state.apply_summary(events, aborts).map_err(|cause| refused(format!("{file}: {cause}")));
        }
        let mut aborted: Vec<AbortedTxn> = Vec::new();
        for event in events {
            producers.state.apply(event, &mut aborted).map_err(|cause| refused(format!("{file}: {cause}")))?;
            if let [.., previous, last] = aborted.as_slice()
                && last.last_offset <= previous.last_offset
            {
                return Err(refused(format!("{file}: the end offsets of aborted transactions go backward")));
            }
        }
        Ok(aborted)
    }

    /// Returns whether Kafka finds the same end offset as the scan. It may not if offsets go backward (`BaseOffset`,
    /// 4.1 and later), or if it must decompress `wrappers`, the compressed messages of magic 0 or 1 (4.0 and later).
    fn kafka_finds_same_end(&self, scan: &SegmentScan) -> bool {
        match OffsetSearch::of(self.inputs.version) {
            OffsetSearch::LastOffset => true,
            OffsetSearch::LastOffsetThenBase => scan.wrappers == 0,
            OffsetSearch::BaseOffset => scan.wrappers == 0 && !scan.goes_back,
        }
    }

    /// Empties a segment whose offsets go back, as Kafka does.
    fn empty_segment(&self, state: &mut RecoveryState, base: Offset) -> Result<(), Interrupt> {
        let name = name_of(base, FileKind::Log);
        if let Some(scan) = self.facts.scan(base) {
            let finding = findings::offsets_go_back(scan, &name);
            state.loss.add(LossReason::SegmentEmptied, finding.lost_bytes, finding.lost_records);
            state.findings.push(finding);
        }
        state.dir.truncate(&name, 0);
        for kind in [FileKind::Index, FileKind::TimeIndex] {
            state.dir.write(&name_of(base, kind), StepContent::new(Vec::new()))?;
        }
        let txn = name_of(base, FileKind::TxnIndex);
        if state.dir.contains(&txn) {
            state.dir.write(&txn, StepContent::new(Vec::new()))?;
        }
        state.segments.insert(base, LoadedSegment { len: 0, next_offset: Some(base) });
        Ok(())
    }

    /// Removes the segments after a truncated one, with their indexes and snapshots.
    fn drop_later_segments(&self, state: &mut RecoveryState, base: Offset) -> Result<(), Interrupt> {
        let later: Vec<(Offset, u64)> = state.segments_after(base).collect();
        // The segments are scanned only to count the records that are lost with them.
        let missing: Vec<_> = later
            .iter()
            .filter(|(base, len)| *len > 0 && self.facts.scan(*base).is_none())
            .filter_map(|(base, _)| self.scan_request(state, *base))
            .map(|request| Need::Scan(vec![request]))
            .collect();
        if !missing.is_empty() {
            return Err(Interrupt::Needs(missing));
        }
        for (later_base, len) in later {
            let finding = findings::segment_dropped(self.facts.scan(later_base), later_base, len, base);
            if finding.lost_bytes > 0 {
                state.loss.add(LossReason::LaterSegments, finding.lost_bytes, finding.lost_records);
                state.loss.segments += 1;
            }
            state.findings.push(finding);
            // Kafka 2 leaves the segment's producer snapshot, and later releases delete it.
            if self.is_kafka_2() {
                state.remove_segment_files(later_base);
            } else {
                state.remove_segment(later_base);
            }
        }
        Ok(())
    }

    /// Reports the offset gap between a truncated segment and the next one, which is kept.
    fn report_kept_later_segments(&self, state: &mut RecoveryState, base: Offset) {
        let next = state.segments_after(base).next();
        if let (Some((next, _)), Some(scan)) = (next, self.facts.scan(base)) {
            state.findings.push(findings::later_segments_kept(base, scan.next_offset, next));
            // This plan loses nothing here. The entry only records that Kafka would delete the later segments.
            state.loss.add(LossReason::LaterSegments, 0, Some(0));
        }
    }

    fn report_truncation(&self, state: &mut RecoveryState, scan: &SegmentScan) {
        let file = name_of(scan.base_offset, FileKind::Log);
        state.findings.push(findings::truncated_tail(scan, &file, &self.inputs.config));
        if let Some(tail) = &scan.tail
            && tail.may_hold_good_batches()
        {
            let records = tail.countable_records();
            state.loss.add(LossReason::BatchesBehindCut, tail.good_bytes, records);
        }
    }

    /// Splits the segment at `base`, whose scan found the out-of-range `last_offset`. Restarts the load phase if the
    /// segment was not loaded yet, and otherwise the recovery phase.
    pub(super) fn split_segment(
        &self,
        state: &mut RecoveryState,
        base: Offset,
        last_offset: Offset,
    ) -> Result<(), Interrupt> {
        let file = name_of(base, FileKind::Log);
        let source = state.log_location(base);
        let Some(scan) = self.facts.scan(base) else {
            return Err(refused(format!("{file} was not read (a bug in krescue)")));
        };
        self.check_can_split(&source, scan, last_offset)?;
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
        report_overwritten_segments(state, base, &split.pieces);
        // Kafka marks a loaded segment for deletion, including its snapshot if no piece starts at its base offset. A
        // segment that is not loaded yet is only overwritten by a piece of the same name, or else stays.
        let has_piece_at_base = bases.contains(&base);
        if was_loaded && has_piece_at_base {
            state.dir.remove(&name_of(base, FileKind::TxnIndex));
        } else if was_loaded {
            state.remove_segment(base);
        } else if !has_piece_at_base {
            self.keep_beside_pieces(state, scan)?;
        }
        state.summaries.remove(base);
        for piece in &split.pieces {
            add_piece(state, &source, piece)?;
            if was_loaded {
                state.segments.insert(piece.base_offset, LoadedSegment { len: piece.len, next_offset: None });
            }
        }
        state.split_bases.insert(base);
        // The scans of these names describe the files from before the split, so they are discarded.
        state.stale_scans.extend(bases.into_iter().chain([base]));
        if was_loaded {
            state.phase = self.phase_after_load(state);
        } else {
            let loaded: Vec<Offset> = state.segments.keys().copied().collect();
            for base in loaded {
                state.segments.remove(base);
            }
            state.list_log_files();
            state.phase = RecoveryPhase::Load(0);
        }
        Ok(())
    }

    /// Keeps a segment next to its pieces, with the partly rebuilt indexes that Kafka leaves: at full size, with the
    /// new entries over the old bytes (`AbstractIndex.reset`).
    fn keep_beside_pieces(&self, state: &mut RecoveryState, scan: &SegmentScan) -> Result<(), Interrupt> {
        let size = usize::try_from(self.inputs.config.segment_index_bytes).unwrap_or(0);
        for (kind, entry_len, partial) in [
            (FileKind::Index, offset_index::ENTRY_LEN, &scan.offset_index),
            (FileKind::TimeIndex, time_index::ENTRY_LEN, &scan.time_index),
        ] {
            let name = name_of(scan.base_offset, kind);
            let mut bytes = index_entries(partial).to_vec();
            let old = self.file_bytes(state, &name)?;
            bytes.extend_from_slice(old.get(bytes.len()..).unwrap_or_default());
            bytes.resize(size / entry_len * entry_len, 0);
            state.dir.write(&name, StepContent::new(bytes))?;
        }
        let file = name_of(scan.base_offset, FileKind::Log);
        state.findings.push(findings::original_kept_after_split(&file));
        Ok(())
    }

    /// Checks that the last batch is out of range too. Kafka splits only in that case, and otherwise fails to start.
    fn check_can_split(&self, log: &SegmentLocation, scan: &SegmentScan, last_offset: Offset) -> Result<(), Interrupt> {
        let base = scan.base_offset;
        let lookup = last_index_entry(index_entries(&scan.offset_index), base);
        let walked = self.walk_headers(log.clone(), lookup, WalkUntil::End)?;
        let end = walked.next_offset.unwrap_or(base);
        let relative_last = end.0.wrapping_sub(1).wrapping_sub(base.0);
        let cause = match &walked.fatal {
            Some(cause) => cause.as_str(),
            None if (0..=i64::from(i32::MAX)).contains(&relative_last) || end <= base => {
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

fn write_index(state: &mut RecoveryState, name: &str, index: &RebuiltIndex) -> Result<(), Interrupt> {
    match index {
        RebuiltIndex::Bytes(bytes) => state.dir.write(name, StepContent::new(bytes.clone()))?,
        RebuiltIndex::Stored { len, sha256 } => {
            state.dir.write(name, StepContent { len: *len, sha256: sha256.clone(), bytes: None })?;
        }
        RebuiltIndex::OnDisk { len } => state.dir.truncate(name, *len),
    }
    Ok(())
}

/// Returns the index entries of a scan that hit an overflow. The scanner always keeps those in memory.
fn index_entries(index: &RebuiltIndex) -> &[u8] {
    match index {
        RebuiltIndex::Bytes(bytes) => bytes,
        RebuiltIndex::OnDisk { .. } | RebuiltIndex::Stored { .. } => &[],
    }
}

/// Records the loss of segments that a piece overwrites. Kafka does not check what they contain.
fn report_overwritten_segments(state: &mut RecoveryState, base: Offset, pieces: &[SplitPiece]) {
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

/// Creates the files of a piece from its range of the split segment `source`.
fn add_piece(state: &mut RecoveryState, source: &SegmentLocation, piece: &SplitPiece) -> Result<(), Interrupt> {
    let base = piece.base_offset;
    let start = source.start + piece.start;
    state.dir.set_to_range(&name_of(base, FileKind::Log), &source.file, start, piece.len)?;
    for (kind, bytes) in [(FileKind::Index, &piece.offset_index), (FileKind::TimeIndex, &piece.time_index)] {
        state.dir.write(&name_of(base, kind), StepContent::new(bytes.clone()))?;
    }
    state.pieces.insert(base);
    state.summaries.insert(base, SegmentSummary::unread(base, piece.len));
    Ok(())
}
