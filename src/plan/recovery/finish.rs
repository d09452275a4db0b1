//! The last phases of a recovery: find the log end offset, rebuild epochs and producer state, and drop redundant
//! writes. All this simulates Kafka's startup in memory. A *walk* reads only a segment's batch headers, and a *scan*
//! validates all its batches. An `Interrupt` asks the caller for data, or `refused` says that Kafka cannot load the
//! log.

use std::sync::Arc;

use super::need::{Interrupt, Need, refused};
use super::producers::ProducerManager;
use super::state::{LoadedSegment, RecoveryPhase, RecoveryState, name_of};
use super::steps::StepOrder;
use super::truncate::LogBounds;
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
        // Kafka does not look for the end of a log that it is about to delete.
        let log_end = if self.is_marked_for_deletion {
            if state.segments.is_empty() {
                state.dir.write(&name_of(Offset(0), FileKind::Log), StepContent::new(Vec::new()))?;
                state.segments.insert(Offset(0), LoadedSegment { len: 0, next_offset: Some(Offset(0)) });
            }
            Offset(0)
        } else {
            self.find_log_end(state, checkpointed_start)?
        };
        Arc::make_mut(&mut state.epochs).truncate_from_end(log_end);
        let first_base = state.segments.keys().next().copied().unwrap_or(Offset(0));
        let local_start = checkpointed_start.max(first_base);
        // A tiered log starts before its first local segment. Kafka 2 trims the epochs to the log start, and later
        // releases only to the checkpoint.
        let log_start = if self.is_tiered { checkpointed_start } else { local_start };
        let epochs_start = if self.is_kafka_2() { log_start } else { checkpointed_start };
        Arc::make_mut(&mut state.epochs).truncate_from_start(epochs_start);
        Self::write_epochs(state)?;
        let mut producers = ProducerManager::open(&self.inputs, &self.facts, &state.dir)?;
        producers.remove_stray_snapshots(state)?;
        if self.inputs.is_clean() {
            producers.rebuild_after_clean_stop(state, log_start, log_end)?;
        } else {
            producers.rebuild(state, log_start, log_end)?;
        }
        if let Some(first) = producers.state.first_unstable_offset() {
            self.check_first_unstable(state, first.max(local_start), log_end)?;
        }
        state.log_start_offset = Some(log_start);
        state.log_end_offset = Some(log_end);
        self.truncate_if_requested(state, &mut producers, LogBounds { log_start, log_end })?;
        self.check_high_watermark(state, log_end);
        let loses_records = state.log_end_offset < Some(log_end)
            || state.findings.iter().any(|finding| finding.severity == Severity::Loss);
        if loses_records && let Some(open_transaction) = producers.state.first_undecided_offset() {
            state.findings.push(findings::transaction_open_at_end(open_transaction));
        }
        state.phase = RecoveryPhase::Compare;
        Ok(())
    }

    /// Refuses the log if the lookup of the batch at the `first` unstable offset fails. Kafka makes that lookup even
    /// below the recovery point (`UnifiedLog.maybeIncrementFirstUnstableOffset`).
    fn check_first_unstable(&self, state: &RecoveryState, first: Offset, log_end: Offset) -> Result<(), Interrupt> {
        // The log dir's recovery point or log start checkpoint is malformed in a way that takes the dir offline.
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
                let walked = self.walk_headers(state.log_location(base), lookup, WalkUntil::Found)?;
                if let Some(cause) = &walked.fatal {
                    let file = name_of(base, FileKind::Log);
                    return Err(refused(format!(
                        "{file}: {cause}; startup fails when Kafka looks up the open transaction at offset {first}"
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
        if state.epochs.is_rewritten() {
            state.dir.write(LEADER_EPOCH_CHECKPOINT, StepContent::new(state.epochs.to_checkpoint()))?;
        }
        Ok(())
    }

    /// Returns the log end offset. Like Kafka, deletes all segments if it is below the log start offset.
    fn find_log_end(&self, state: &mut RecoveryState, checkpointed_start: Offset) -> Result<Offset, Interrupt> {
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
            let mut producers = ProducerManager::open(&self.inputs, &self.facts, &state.dir)?;
            Self::remove_whole_log(state, &mut producers, checkpointed_start);
        }
        self.add_first_segment(state, checkpointed_start)?;
        Ok(checkpointed_start)
    }

    /// Deletes every segment, epoch and snapshot of a log that ends below its `start`.
    pub(super) fn remove_whole_log(state: &mut RecoveryState, producers: &mut ProducerManager<'_>, start: Offset) {
        let bases: Vec<Offset> = state.segments.keys().copied().collect();
        state.deleted_last_base = bases.last().copied();
        for base in bases {
            state.remove_segment(base);
        }
        Arc::make_mut(&mut state.epochs).clear();
        producers.truncate_fully(&state.listed_snapshots, &mut state.dir, start);
    }

    /// Creates the empty segment with which a log without segments begins at `start`.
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
        let segment_start = OffsetLookup { offset: base, position: Position(0) };
        let has_entries = state.dir.get(&index).is_some_and(|file| file.len() > 0);
        let lookup = if has_entries { last_index_entry(&self.file_bytes(state, &index)?, base) } else { segment_start };
        let file = name_of(base, FileKind::Log);
        let walked = self.walk_headers(state.log_location(base), lookup, WalkUntil::End)?;
        let starts_at_entry = lookup != segment_start;
        let finds_no_batch = walked.next_offset.is_none() && len > 0;
        if (walked.fatal.is_some() || finds_no_batch)
            && starts_at_entry
            && let Some(end) = self.end_of_intact_segment(state, base)?
        {
            state.findings.push(findings::stale_last_entry(&index, walked.fatal.is_some()));
            // If the wrong index entry makes Kafka's startup fail, the log is refused below.
            if walked.fatal.is_none() {
                return Ok(end);
            }
        }
        if let Some(cause) = &walked.fatal {
            let scan = self.scan_one_segment(state, base)?;
            state.findings.extend(findings::zeros_under_marker(scan, &file));
            let marker = if self.inputs.is_clean() { " despite the clean shutdown marker" } else { "" };
            return Err(refused(format!("{file}: {cause}; startup fails{marker}")));
        }
        if walked.end.0 < len {
            state.findings.push(findings::untrimmed_tail(&file, walked.end, len));
        }
        if finds_no_batch {
            state.findings.push(findings::end_not_found(lookup.offset, base, len, &file));
            state.loss.add(LossReason::SegmentEmptied, len, None);
            return Ok(base);
        }
        let end = walked.next_offset.unwrap_or(base);
        if self.reports_wrong_indexes() {
            let is_past_end = starts_at_entry && lookup.offset >= end;
            let outdated = if is_past_end { Some(index) } else { self.time_index_beyond(state, base, end)? };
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
        let bytes = self.file_bytes(state, &name)?;
        // The entries of a preallocated file are zeros.
        let last = time_index::decode(&bytes).rfind(|entry| entry.timestamp.0 > 0);
        Ok(last.is_some_and(|entry| base.plus(i64::from(entry.relative_offset)) >= end).then_some(name))
    }

    /// Checks whether to report wrong indexes: only after a clean shutdown, and if the operator has requested no repair
    /// (`OnLoss::Ask`) and no truncation.
    fn reports_wrong_indexes(&self) -> bool {
        self.inputs.is_clean() && self.inputs.on_loss == OnLoss::Ask && self.inputs.truncation.is_none()
    }

    /// Returns the end of a cleanly closed segment if it is valid and reaches the recovery point, which proves that its
    /// index is at fault. Returns `None` also if wrong indexes are not reported.
    fn end_of_intact_segment(&self, state: &RecoveryState, base: Offset) -> Result<Option<Offset>, Interrupt> {
        if !self.reports_wrong_indexes() {
            return Ok(None);
        }
        let scan = self.scan_one_segment(state, base)?;
        let is_intact = scan.stop == ScanStop::EndOfFile && !scan.goes_back && !scan.signs.has_odd_header;
        Ok((is_intact && Some(scan.next_offset) == self.inputs.recovery_point).then_some(scan.next_offset))
    }

    /// Returns the scan of a segment, or requests it without reading ahead.
    fn scan_one_segment(&self, state: &RecoveryState, base: Offset) -> Result<&SegmentScan, Interrupt> {
        let need = || Interrupt::Need(Need::Scan(self.scan_request(state, base).into_iter().collect()));
        self.facts.scan(base).ok_or_else(need)
    }

    /// Reports a log that ends below its checkpointed high watermark, and so lacks acknowledged records. That is only a
    /// note if the leader is proved to have them. If `protects_acknowledged` is set and a repair might still restore
    /// the truncated bytes, it adds a loss, which makes the plan wait for the operator's decision.
    fn check_high_watermark(&self, state: &mut RecoveryState, log_end: Offset) {
        let Some(high_watermark) = self.inputs.high_watermark else { return };
        if log_end >= high_watermark || self.is_marked_for_deletion {
            return;
        }
        // If this plan deletes valid records too, the missing records are always reported as a loss.
        let keeps_valid_records = state.loss.reasons.is_empty() && self.inputs.truncation.is_none();
        // Count the bytes that recovery truncates. Zeros do not count, because no repair could restore them.
        let cuts = state.findings.iter().filter(|finding| finding.code != FindingCode::ZeroTail);
        let cut_bytes = cuts.clone().map(|cut| cut.lost_bytes).sum();
        let is_beyond_repair =
            |cut: &Finding| cut.file.as_ref().is_some_and(|file| self.unrepairable_files.contains(file));
        let may_be_repaired = cuts.filter(|cut| cut.lost_bytes > 0).any(|cut| !is_beyond_repair(cut));
        // If no bytes are cut, the tail is already gone, so the leader need only match up to `log_end` and reach the
        // high watermark. Before bytes are cut, the leader must be proved to match up to the high watermark.
        let leader_has_rest = self.leader_proof.filter(|proof| match cut_bytes {
            0 => proof.can_refetch(log_end, high_watermark),
            _ => proof.covers(high_watermark),
        });
        if keeps_valid_records && let Some(proof) = leader_has_rest {
            state.findings.push(findings::refetched_from(proof.leader, log_end, high_watermark));
            return;
        }
        if self.protects_acknowledged && keeps_valid_records && may_be_repaired {
            state.loss.add(LossReason::BatchesBehindCut, cut_bytes, Some(0));
        }
        state.findings.push(findings::end_below_high_watermark(log_end, high_watermark));
    }

    /// Drops a planned write if the file already has the same bytes. Handles one file per call, so that each is freed
    /// before the next is read.
    pub(super) fn drop_redundant_write(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        let next = state.dir.iter_after(state.last_compared.as_deref()).find_map(|(name, file)| match file {
            VirtualFile::New(content) if self.len_on_disk(name) == Some(content.len) => {
                Some((name.to_owned(), content.clone()))
            }
            _ => None,
        });
        let Some((name, content)) = next else {
            state.phase = RecoveryPhase::Done;
            return Ok(());
        };
        let is_on_disk = match content.bytes.as_deref() {
            Some(bytes) => content.len == 0 || self.facts.file(&name)? == Some(bytes),
            None => false,
        };
        // A file that the plan removes first must still be written again.
        if is_on_disk && !StepOrder::new(state, self.inputs.on_loss).is_removed_early(&name) {
            state.dir.restore(&name, content.len);
        }
        state.last_compared = Some(name);
        Ok(())
    }

    fn len_on_disk(&self, name: &str) -> Option<u64> {
        let index = self.listing.binary_search_by(|entry| entry.stamp.name.as_str().cmp(name)).ok()?;
        self.listing.get(index).map(|entry| entry.stamp.len)
    }
}

/// Returns the position and offset of an offset index's last entry, or the segment's start if the index is empty.
pub(super) fn last_index_entry(index: &[u8], base: Offset) -> OffsetLookup {
    let entry = offset_index::decode(index).next_back().unwrap_or(OffsetEntry { relative_offset: 0, position: 0 });
    let position = Position(u64::try_from(entry.position).unwrap_or(0));
    OffsetLookup { offset: base.plus(i64::from(entry.relative_offset)), position }
}
