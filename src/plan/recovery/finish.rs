//! The last phases of a recovery: find the log end offset, rebuild epochs and producer state, and drop redundant
//! writes.

use std::sync::Arc;

use super::need::{Interrupt, Need, refused};
use super::producers::Producers;
use super::state::{LoadedSegment, RecoveryPhase, RecoveryState, name_of};
use super::steps::StepOrder;
use super::truncate::Ends;
use super::{Recovery, findings};
use crate::format::file_name::{FileKind, LEADER_EPOCH_CHECKPOINT};
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::time_index;
use crate::log::{Finding, FindingCode, OffsetLookup, ScanStop, SegmentScan, Severity, WalkUntil};
use crate::plan::virtual_dir::VirtualFile;
use crate::plan::{LossReason, OnLoss, StepContent};
use crate::terms::{Offset, Position};

impl Recovery {
    /// Finds the log's end, trims the leader epochs to it, rebuilds the producer state, and applies a requested
    /// truncation.
    pub(super) fn finish(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        let checkpointed_start = self.inputs.log_start_or_zero();
        let log_end = if self.is_delete {
            if state.segments.is_empty() {
                state.dir.write(&name_of(Offset(0), FileKind::Log), StepContent::new(Vec::new()))?;
                state.segments.insert(Offset(0), LoadedSegment { len: 0, next_offset: Some(Offset(0)) });
            }
            Offset(0)
        } else {
            self.log_end(state, checkpointed_start)?
        };
        Arc::make_mut(&mut state.epochs).truncate_from_end(log_end);
        let first_base = state.segments.keys().next().copied().unwrap_or(Offset(0));
        let local_start = checkpointed_start.max(first_base);
        let log_start = if self.is_tiered { checkpointed_start } else { local_start };
        let first_kept = if self.is_kafka_2() { log_start } else { checkpointed_start };
        Arc::make_mut(&mut state.epochs).truncate_from_start(first_kept);
        Self::write_epochs(state)?;
        let mut producers = Producers::open(&self.inputs, &self.facts, &state.dir)?;
        producers.remove_stray(state)?;
        producers.rebuild(state, log_start, log_end, self.inputs.is_clean())?;
        if let Some(first) = producers.state.first_unstable_offset() {
            self.find_first_unstable(state, first.max(local_start), log_end)?;
        }
        state.log_start_offset = Some(log_start);
        state.log_end_offset = Some(log_end);
        self.truncate(state, &mut producers, Ends { log_start, log_end })?;
        self.check_high_watermark(state, log_end);
        let is_cut = state.log_end_offset < Some(log_end)
            || state.findings.iter().any(|finding| finding.severity == Severity::Loss);
        if is_cut && let Some(open) = producers.state.first_undecided_offset() {
            state.findings.push(findings::open_at_cut(open));
        }
        state.phase = RecoveryPhase::Compare;
        Ok(())
    }

    /// Looks up the batch at the first unstable offset. Kafka does this even below the recovery point
    /// (`UnifiedLog.maybeIncrementFirstUnstableOffset`).
    fn find_first_unstable(&self, state: &RecoveryState, first: Offset, log_end: Offset) -> Result<(), Interrupt> {
        if self.inputs.checkpoint_io_error {
            return Err(refused(
                "startup fails because a checkpoint of the log dir is malformed and this \
                 partition has an open transaction; repair the checkpoint first",
            ));
        }
        if first >= log_end {
            return Ok(());
        }
        for base in state.segments_from(first) {
            // A lookup cannot fail in a segment that has passed a scan.
            let is_found = if let Some(end) = state.segments.get(&base).and_then(|segment| segment.next_offset) {
                end > first.max(base)
            } else {
                let lookup = state.look_up(&self.facts, base, first)?;
                let walked = self.walk(state.log_part(base), lookup, WalkUntil::Found)?;
                if let Some(cause) = &walked.fatal {
                    return Err(refused(format!(
                        "{}: {cause}; startup fails when Kafka looks up the open transaction at \
                         offset {first}",
                        name_of(base, FileKind::Log)
                    )));
                }
                walked.next_offset.is_some()
            };
            if is_found {
                break;
            }
        }
        Ok(())
    }

    /// Writes the epoch file, if Kafka would have.
    pub(super) fn write_epochs(state: &mut RecoveryState) -> Result<(), Interrupt> {
        if state.epochs.is_written() {
            state.dir.write(LEADER_EPOCH_CHECKPOINT, StepContent::new(state.epochs.to_checkpoint()))?;
        }
        Ok(())
    }

    /// Returns the log end offset. Like Kafka, deletes all segments if it is below the log start offset.
    fn log_end(&self, state: &mut RecoveryState, checkpointed_start: Offset) -> Result<Offset, Interrupt> {
        if let Some((&base, &segment)) = state.segments.last_key_value() {
            let end = match segment.next_offset {
                Some(end) => end,
                None => self.walk_to_end(state, base, segment.len)?,
            };
            if end >= checkpointed_start {
                return Ok(end);
            }
            let bytes = state.segments.values().map(|segment| segment.len).sum();
            state.findings.push(findings::log_start_beyond_end(end, checkpointed_start, bytes));
            state.loss.add(LossReason::LogStartBeyondEnd, bytes, None);
            state.loss.segments += state.segments.len() as u64;
            let mut producers = Producers::open(&self.inputs, &self.facts, &state.dir)?;
            Self::remove_segments(state, &mut producers, checkpointed_start);
        }
        self.add_first_segment(state, checkpointed_start)?;
        Ok(checkpointed_start)
    }

    /// Deletes every segment, epoch and snapshot of a log that ends below its `start`.
    pub(super) fn remove_segments(state: &mut RecoveryState, producers: &mut Producers<'_>, start: Offset) {
        let bases: Vec<Offset> = state.segments.keys().copied().collect();
        state.deleted_last = bases.last().copied();
        for base in bases {
            state.remove_segment(base);
        }
        Arc::make_mut(&mut state.epochs).clear();
        producers.truncate_fully(&state.listed_snapshots, &mut state.dir, start);
    }

    pub(super) fn add_first_segment(&self, state: &mut RecoveryState, start: Offset) -> Result<(), Interrupt> {
        for kind in [FileKind::Log, FileKind::Index, FileKind::TimeIndex] {
            let name = name_of(start, kind);
            if kind == FileKind::Log && self.inputs.config.preallocate {
                let len = u64::try_from(self.inputs.config.segment_bytes).unwrap_or(0);
                state.dir.allocate(&name, len)?;
            } else {
                state.dir.write(&name, StepContent::new(Vec::new()))?;
            }
        }
        state.segments.insert(start, LoadedSegment { len: 0, next_offset: Some(start) });
        Ok(())
    }

    /// Returns the log end offset by following the last segment's headers from its last index entry on, as a clean load
    /// does. If that fails, a full scan shows whether the index or the segment is at fault.
    fn walk_to_end(&self, state: &mut RecoveryState, base: Offset, len: u64) -> Result<Offset, Interrupt> {
        let index = name_of(base, FileKind::Index);
        let start = OffsetLookup { offset: base, position: Position(0) };
        let has_entries = state.dir.get(&index).is_some_and(|file| file.len() > 0);
        let lookup = if has_entries { last_entry(&self.bytes(state, &index)?, base) } else { start };
        let file = name_of(base, FileKind::Log);
        let walked = self.walk(state.log_part(base), lookup, WalkUntil::End)?;
        let has_failed = walked.fatal.is_some() || walked.next_offset.is_none() && len > 0;
        if has_failed
            && lookup != start
            && let Some(end) = self.end_of_intact_segment(state, base)?
        {
            state.findings.push(findings::stale_last_entry(&index, walked.fatal.is_some()));
            if walked.fatal.is_none() {
                return Ok(end);
            }
        }
        if let Some(cause) = &walked.fatal {
            let scan = self.scan_alone(state, base)?;
            state.findings.extend(findings::zeros_under_marker(scan, &file));
            let marker = if self.inputs.is_clean() { " despite the clean shutdown marker" } else { "" };
            return Err(refused(format!("{file}: {cause}; startup fails{marker}")));
        }
        if walked.end.0 < len {
            state.findings.push(findings::untrimmed_tail(&file, walked.end, len));
        }
        if walked.next_offset.is_none() && len > 0 {
            state.findings.push(findings::end_not_found(lookup.offset, base, len, &file));
            state.loss.add(LossReason::SegmentEmptied, len, None);
            return Ok(base);
        }
        let end = walked.next_offset.unwrap_or(base);
        if self.checks_indexes() {
            let is_beyond = lookup != start && lookup.offset >= end;
            let outdated = if is_beyond { Some(index) } else { self.time_index_beyond(state, base, end)? };
            state.findings.extend(outdated.map(|name| findings::index_beyond_end(&name, end)));
        }
        Ok(end)
    }

    /// Returns the name of the last segment's time index, if the log ends below its recovery point and that index has
    /// entries past the `end`.
    fn time_index_beyond(&self, state: &RecoveryState, base: Offset, end: Offset) -> Result<Option<String>, Interrupt> {
        if self.inputs.recovery_point <= Some(end) {
            return Ok(None);
        }
        let name = name_of(base, FileKind::TimeIndex);
        let bytes = self.bytes(state, &name)?;
        // The entries of a preallocated file are zeros.
        let last = time_index::decode(&bytes).rfind(|entry| entry.timestamp.0 > 0);
        Ok(last.is_some_and(|entry| base.plus(i64::from(entry.relative_offset)) >= end).then_some(name))
    }

    /// Checks whether to report wrong indexes: only after a clean shutdown, and without a decision or a truncation.
    fn checks_indexes(&self) -> bool {
        self.inputs.is_clean() && self.inputs.on_loss == OnLoss::Ask && self.inputs.truncation.is_none()
    }

    /// Returns the end of a cleanly closed segment that lacks nothing.
    fn end_of_intact_segment(&self, state: &RecoveryState, base: Offset) -> Result<Option<Offset>, Interrupt> {
        if !self.checks_indexes() {
            return Ok(None);
        }
        let scan = self.scan_alone(state, base)?;
        let is_intact = scan.stop == ScanStop::EndOfFile && !scan.goes_back && !scan.signs.has_odd_header;
        Ok((is_intact && Some(scan.next_offset) == self.inputs.recovery_point).then_some(scan.next_offset))
    }

    /// Returns the scan of a segment, or requests it without reading ahead.
    fn scan_alone(&self, state: &RecoveryState, base: Offset) -> Result<&SegmentScan, Interrupt> {
        let need = || Interrupt::Need(Need::Scan(self.scan_request(state, base).into_iter().collect()));
        self.facts.scan(base).ok_or_else(need)
    }

    /// Reports a log that ends below its checkpointed high watermark, and so lacks acknowledged records. That is only a
    /// note if the leader is proved to have them. With `protects_acknowledged`, cutting damaged bytes that a repair
    /// might still restore needs the operator's decision.
    fn check_high_watermark(&self, state: &mut RecoveryState, log_end: Offset) {
        if let Some(high_watermark) = self.inputs.high_watermark
            && log_end < high_watermark
            && !self.is_delete
        {
            // While this plan itself deletes valid records, the loss is reported in full.
            let is_settled = state.loss.reasons.is_empty() && self.inputs.truncation.is_none();
            // Count the bytes that recovery truncates. Zeros do not count, because no repair could restore them.
            let cuts = state.findings.iter();
            let cuts = cuts.filter(|finding| finding.code != FindingCode::ZeroTail);
            let bytes = cuts.clone().map(|cut| cut.lost_bytes).sum();
            let is_lost = |cut: &Finding| cut.file.as_ref().is_some_and(|file| self.lost_tails.contains(file));
            let has_choice = cuts.filter(|cut| cut.lost_bytes > 0).any(|cut| !is_lost(cut));
            let proof = self.proof.filter(|proof| match bytes {
                0 => proof.refills(log_end, high_watermark),
                _ => proof.covers(high_watermark),
            });
            if is_settled && let Some(proof) = proof {
                let refetched = findings::refetched_from(proof.leader, log_end, high_watermark);
                return state.findings.push(refetched);
            }
            if self.protects_acknowledged && is_settled && has_choice {
                state.loss.add(LossReason::BatchesBehindCut, bytes, Some(0));
            }
            state.findings.push(findings::end_below_high_watermark(log_end, high_watermark));
        }
    }

    /// Drops a planned write if the file already has the same bytes. Handles one file per call, so that each is freed
    /// before the next is read.
    pub(super) fn compare(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        let next = state.dir.iter_after(state.compared.as_deref()).find_map(|(name, file)| match file {
            VirtualFile::New(content) if self.disk_len(name) == Some(content.len) => {
                Some((name.to_owned(), content.clone()))
            }
            _ => None,
        });
        let Some((name, content)) = next else {
            state.phase = RecoveryPhase::Done;
            return Ok(());
        };
        let same = match content.bytes.as_deref() {
            Some(bytes) => content.len == 0 || self.facts.file(&name)?.is_some_and(|disk| disk == bytes),
            None => false,
        };
        if same && !StepOrder::new(state, self.inputs.on_loss).is_removed_early(&name) {
            state.dir.restore(&name, content.len);
        }
        state.compared = Some(name);
        Ok(())
    }

    /// Returns the length of a file on disk.
    fn disk_len(&self, name: &str) -> Option<u64> {
        let place = self.listing.binary_search_by(|entry| entry.stamp.name.as_str().cmp(name)).ok()?;
        self.listing.get(place).map(|entry| entry.stamp.len)
    }
}

/// Returns the position and offset of an offset index's last entry, or the segment's start if the index is empty.
pub(super) fn last_entry(index: &[u8], base: Offset) -> OffsetLookup {
    let entry = offset_index::decode(index).next_back().unwrap_or(OffsetEntry { relative_offset: 0, position: 0 });
    let position = Position(u64::try_from(entry.position).unwrap_or(0));
    OffsetLookup { offset: base.plus(i64::from(entry.relative_offset)), position }
}
