//! Simulates Kafka's truncation of a recovered log (`UnifiedLog.truncateTo`) for `krescue truncate`. It changes only
//! an in-memory model of the partition directory.
//!
//! The result matches what Kafka leaves after it truncates and closes the log: trimmed indexes, a time index with its
//! final entry, and a producer snapshot at the target offset.

use std::sync::Arc;

use super::Recovery;
use super::need::{CutRequest, Interrupt, Need, refused};
use super::producers::ProducerManager;
use super::state::{LoadedSegment, RecoveryLoss, RecoveryState, name_of};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::quantity::counted;
use crate::log::{
    CutFound, Finding, FindingCode, OffsetIndexSearch, OffsetSearch, Severity, TimeIndexSearch, txn_index_truncation,
};
use crate::plan::replicas::UNKNOWN_ISR;
use crate::plan::{StepContent, Truncation, TruncationTarget};
use crate::terms::{Offset, Position, Timestamp};

/// The log start offset and log end offset after recovery.
#[derive(Debug, Clone, Copy)]
pub(super) struct LogBounds {
    pub(super) log_start: Offset,
    pub(super) log_end: Offset,
}

impl Recovery {
    pub(super) fn truncate_if_requested(
        &self,
        state: &mut RecoveryState,
        producers: &mut ProducerManager<'_>,
        ends: LogBounds,
    ) -> Result<(), Interrupt> {
        let Some(requested) = self.inputs.truncation else {
            return Ok(());
        };
        self.check_may_truncate()?;
        let target = self.truncation_offset(state, producers, requested, ends)?;
        if target < ends.log_start {
            return Err(refused(below_log_start_text(requested, target, state, ends)));
        }
        if let Some(first) = state.segments.keys().next().filter(|base| target < **base) {
            return Err(refused(format!(
                "{} is in tiered storage: the first local segment starts at offset {first}",
                target_text(requested, target)
            )));
        }
        if target >= ends.log_end {
            let label = target_text(requested, target);
            let text = format!("Nothing to truncate: the log end offset {} is not after {label}.", ends.log_end);
            state.findings.push(Finding::new(FindingCode::NoEffect, Severity::Routine, text));
            return Ok(());
        }
        // `state.loss` is the valid data that the recovery before this truncation deletes. If all of that follows a
        // damaged batch, it counts as part of what the truncation removes. Any other loss needs its own decision.
        if !state.loss.is_only_after_cut() {
            return Err(refused("Kafka would delete valid records elsewhere in this partition; recover it first"));
        }
        state.findings.extend(self.inputs.replicas.as_ref().map(|replicas| replicas.finding(self.inputs.now)));
        let (mut truncation, remaining_end) = self.truncate_segments(state, requested, target, ends)?;
        if remaining_end < ends.log_start {
            // The batch that spans the log start offset is gone. Kafka's next startup would begin an empty log there, and
            // until then the older segments would look like records that it is about to delete.
            Self::remove_whole_log(state, producers, ends.log_start);
            self.add_first_segment(state, ends.log_start)?;
            let offsets = ends.log_end.0.abs_diff(ends.log_start.0);
            truncation.lost_records = truncation.lost_records.map(|records| records.min(offsets));
            truncation.active_base = ends.log_start;
        } else {
            Arc::make_mut(&mut state.epochs).truncate_from_end(target);
            producers.rebuild(state, ends.log_start, target)?;
        }
        Self::write_epochs(state)?;
        state.findings.push(truncation_finding(&truncation, state));
        state.truncation = Some(truncation);
        Ok(())
    }

    /// Rejects logs that cannot be truncated safely at any offset.
    fn check_may_truncate(&self) -> Result<(), Interrupt> {
        if self.is_marked_for_deletion {
            return Err(refused("the partition is marked for deletion, so there is nothing to truncate"));
        }
        // Kafka just deletes `.cleaned` files at startup, but it completes a swap.
        let mut names = self.listing.iter().map(|entry| entry.stamp.name.as_str());
        if let Some(name) = names.find(|name| matches!(PartitionFile::parse(name), PartitionFile::Swap { .. })) {
            return Err(refused(format!(
                "{name}: a compaction or split was interrupted; recover the partition first, then truncate it"
            )));
        }
        if self.inputs.replicas.is_none() {
            return Err(refused(UNKNOWN_ISR));
        }
        Ok(())
    }

    fn truncation_offset(
        &self,
        state: &RecoveryState,
        producers: &ProducerManager<'_>,
        target: TruncationTarget,
        ends: LogBounds,
    ) -> Result<Offset, Interrupt> {
        let missing = || refused("replication-offset-checkpoint has no high watermark for this partition");
        let high_watermark = self.inputs.high_watermark.ok_or_else(missing);
        match target {
            TruncationTarget::Offset(offset) => Ok(offset),
            TruncationTarget::HighWatermark => high_watermark,
            TruncationTarget::LastStable => {
                let high_watermark = high_watermark?;
                // A transaction whose marker is at or after the high watermark counts as open. The exception is a
                // marker before the loaded snapshot, because snapshots record only open transactions.
                let end = high_watermark.max(producers.loaded_from).min(ends.log_end);
                let mut scratch = state.scratch_copy();
                let mut at_end = producers.clone();
                at_end.rebuild(&mut scratch, ends.log_start, end)?;
                let open = at_end.state.first_undecided_offset();
                Ok(open.map_or(high_watermark, |first| first.max(ends.log_start).min(high_watermark)))
            }
            TruncationTarget::Epoch(epoch) => state.epochs.end_offset(epoch, ends.log_end).ok_or_else(|| {
                let latest = state.epochs.latest();
                let latest = latest.map_or("it has no epochs".to_owned(), |latest| format!("its latest is {latest}"));
                refused(format!("the partition has no leader epoch {epoch}: {latest}"))
            }),
        }
    }

    /// Truncates the segment that contains `target` and deletes the later ones. Also returns the offset after the last
    /// remaining batch.
    fn truncate_segments(
        &self,
        state: &mut RecoveryState,
        requested: TruncationTarget,
        target: Offset,
        ends: LogBounds,
    ) -> Result<(Truncation, Offset), Interrupt> {
        let Some((&base, &segment)) = state.segments.range(..=target).next_back() else {
            return Err(refused(format!("no segment contains offset {target}")));
        };
        let last_base = state.segments.keys().next_back().copied().unwrap_or(base);
        // If the apply is interrupted after any step, Kafka scans from this offset. That decides the steps' order.
        let reads_from = self.inputs.recovery_point_or_zero().min(target);
        let first_read = state.segments_from(reads_from).next();
        state.first_unflushed = first_read;
        let name = name_of(base, FileKind::Log);
        let found = self.find_cut_and_truncate_indexes(state, base, target, segment.len)?;
        if let Some(cause) = &found.fatal {
            return Err(refused(format!("{name}: {cause}; Kafka's own truncation would fail here")));
        }
        let cut_at = found.position.map_or(segment.len, |position| position.0);
        self.check_no_damage_before(state, base, cut_at)?;
        let mut truncation = Truncation {
            asked: requested,
            offset: target,
            end_before: ends.log_end,
            active_base: base,
            active_base_before: last_base,
            lost_bytes: state.loss.bytes + found.end.0.saturating_sub(cut_at),
            lost_records: Some(found.records_cut),
            lost_segments: 0,
        };
        if !state.loss.reasons.is_empty() {
            truncation.add_records(state.loss.records);
        }
        state.dir.truncate(&name, cut_at);
        state.segments.insert(base, LoadedSegment { len: cut_at, next_offset: None });
        let later: Vec<(Offset, u64)> = state.segments_after(base).collect();
        for (later, len) in later {
            truncation.lost_bytes += len;
            truncation.lost_segments += 1;
            let summary = state.summaries.get(&later);
            let records = summary.and_then(|summary| (summary.scanned || len == 0).then_some(summary.records));
            truncation.add_records(records);
            state.remove_segment(later);
        }
        // `truncation` now counts what the recovery deletes, so the operator need not decide about that separately.
        state.loss = RecoveryLoss::default();
        let remaining_end = found.next_offset.unwrap_or(base);
        let startup_end = remaining_end.max(ends.log_start);
        state.log_end_offset = Some(startup_end);
        if let Some(first) = found.first_cut.filter(|first| *first < target) {
            let is_empty = remaining_end < startup_end;
            let empty = if is_empty { ", the same as the log start offset, so the log is empty" } else { "" };
            let text = format!(
                "Offset {target} is inside the batch that starts at offset {first}, so the whole batch is deleted. \
                 After startup the log end offset is {startup_end}{empty}."
            );
            let finding = Finding::new(FindingCode::WholeBatchCut, Severity::Warning, text);
            state.findings.push(finding.file(name).at(Position(cut_at)).offset(first));
        }
        Ok((truncation, remaining_end))
    }

    /// Refuses to truncate at byte `cut_at` if the segment is damaged before it. The segment becomes the last one,
    /// which Kafka scans after a crash. After a clean shutdown Kafka scans nothing, so the check is skipped.
    fn check_no_damage_before(&self, state: &RecoveryState, base: Offset, cut_at: u64) -> Result<(), Interrupt> {
        let is_checked = state.summaries.get(&base).is_some_and(|summary| summary.scanned);
        if cut_at == 0 || is_checked || self.inputs.is_clean() {
            return Ok(());
        }
        let Some(request) = self.scan_request(state, base) else {
            return Ok(());
        };
        let scan = self.facts.scan(base).ok_or_else(|| Interrupt::Need(Need::Scan(vec![request])))?;
        if scan.valid_up_to.0 >= cut_at {
            return Ok(());
        }
        Err(refused(format!(
            "{} is damaged at offset {}, and Kafka would then truncate there at startup; salvage the partition first, \
             or truncate at that offset",
            name_of(base, FileKind::Log),
            scan.next_offset
        )))
    }

    /// Finds where the segment at `base`, of `len` bytes, is truncated, and drops the index entries from `target` on.
    fn find_cut_and_truncate_indexes(
        &self,
        state: &mut RecoveryState,
        base: Offset,
        target: Offset,
        len: u64,
    ) -> Result<CutFound, Interrupt> {
        let [index_name, time_name, txn_name] =
            [FileKind::Index, FileKind::TimeIndex, FileKind::TxnIndex].map(|kind| name_of(base, kind));
        let mut offsets = OffsetIndexSearch::new(&self.file_bytes(state, &index_name)?, base);
        let time_bytes = self.file_bytes(state, &time_name)?.into_owned();
        let mut times = TimeIndexSearch::new(&time_bytes, base);
        let from = offsets.lookup(target);
        let kept_index_len = offsets.truncate_to(target);
        times.truncate_to(target);
        let last_time = times.last();
        let timestamps_from = offsets.lookup(last_time.map_or(base, |(_, offset)| offset));
        let found = if len == 0 {
            CutFound::default()
        } else {
            let search = OffsetSearch::of(self.inputs.version);
            self.facts.cut(CutRequest { log: state.log_location(base), from, timestamps_from, target, search })?.clone()
        };
        // Kafka searches for a larger timestamp only if it already knows one, from the index or from a scan of the
        // segment.
        let scanned_timestamp =
            state.summaries.get(&base).filter(|summary| summary.scanned).and_then(|summary| summary.largest_timestamp);
        let known_timestamp = last_time.map(|(timestamp, _)| timestamp).max(scanned_timestamp);
        if known_timestamp >= Some(Timestamp(0))
            && let Some((timestamp, offset)) = found.largest_timestamp
        {
            times.append(timestamp, offset);
        }
        let txn_bytes = self.file_bytes(state, &txn_name)?.into_owned();
        state.dir.truncate(&index_name, kept_index_len);
        let times = times.encode();
        if time_bytes.starts_with(&times) {
            state.dir.truncate(&time_name, times.len() as u64);
        } else {
            state.dir.write(&time_name, StepContent::new(times))?;
        }
        if let Some(cut) = txn_index_truncation(&txn_bytes, target) {
            state.dir.truncate(&txn_name, cut);
        }
        Ok(found)
    }
}

impl Truncation {
    fn add_records(&mut self, records: Option<u64>) {
        self.lost_records = self.lost_records.zip(records).map(|(a, b)| a + b);
    }
}

/// Describes what Kafka would do with a target below the log start offset.
fn below_log_start_text(requested: TruncationTarget, target: Offset, state: &RecoveryState, ends: LogBounds) -> String {
    let first_base = state.segments.keys().next().copied();
    let effect = if first_base.is_some_and(|base| base <= target) {
        "Kafka would bring back deleted records below it"
    } else {
        "Kafka would delete every segment and start an empty log there"
    };
    format!("{} is below the log start offset {}: {effect}", target_text(requested, target), ends.log_start)
}

fn target_text(requested: TruncationTarget, target: Offset) -> String {
    match requested {
        TruncationTarget::Offset(_) => requested.label(),
        requested => format!("{} ({target})", requested.label()),
    }
}

fn truncation_finding(truncation: &Truncation, state: &RecoveryState) -> Finding {
    let end = state.log_end_offset.unwrap_or(truncation.offset);
    let offsets = truncation.end_before.0.saturating_sub(end.0);
    let caveat = if truncation.asked.uses_checkpoint() {
        " The checkpointed high watermark can be up to 5 s old, so committed records may be deleted too."
    } else {
        ""
    };
    let text = format!(
        "Truncating to {} removes {}: the log end offset goes from {} to {end}.{caveat}",
        target_text(truncation.asked, truncation.offset),
        counted(offsets, "offset"),
        truncation.end_before
    );
    Finding::new(FindingCode::Truncated, Severity::Loss, text)
        .offset(end)
        .loses(truncation.lost_bytes, truncation.lost_records)
}
