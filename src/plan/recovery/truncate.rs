//! Simulates Kafka's truncation of a recovered log (`UnifiedLog.truncateTo`) for `krescue truncate`. It changes only
//! the *virtual dir*, the in-memory model of the partition directory.
//!
//! The result matches what Kafka leaves after it truncates and closes the log: trimmed indexes, a time index with its
//! final entry, and a producer snapshot at the target offset.

use std::sync::Arc;

use super::Recovery;
use super::need::{CutRequest, Interrupt, Need, refused};
use super::producers::Producers;
use super::state::{LoadedSegment, RecoveryState, name_of};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::quantity::counted;
use crate::log::{
    CutFound, Finding, FindingCode, OffsetIndexSearch, OffsetSearch, Severity, TimeIndexSearch, txn_index_cut,
};
use crate::plan::replicas::UNKNOWN_ISR;
use crate::plan::{StepContent, Truncation, TruncationTarget};
use crate::terms::{Offset, Position, Timestamp};

/// The log start offset and log end offset after recovery.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ends {
    pub(super) log_start: Offset,
    pub(super) log_end: Offset,
}

impl Recovery {
    /// Truncates the log if a truncation was requested.
    pub(super) fn truncate(
        &self,
        state: &mut RecoveryState,
        producers: &mut Producers<'_>,
        ends: Ends,
    ) -> Result<(), Interrupt> {
        let Some(asked) = self.inputs.truncation else {
            return Ok(());
        };
        self.check_may_truncate()?;
        let target = self.truncation_offset(state, producers, asked, ends)?;
        if target < ends.log_start {
            return Err(refused(below_log_start(asked, target, state, ends)));
        }
        if let Some(first) = state.segments.keys().next().filter(|base| target < **base) {
            return Err(refused(format!(
                "{} is in tiered storage: the first local segment starts at offset {first}",
                named(asked, target)
            )));
        }
        if target >= ends.log_end {
            let named = named(asked, target);
            let text = format!("Nothing to truncate: the log end offset {} is not after {named}.", ends.log_end);
            state.findings.push(Finding::new(FindingCode::NoEffect, Severity::Routine, text));
            return Ok(());
        }
        if !state.loss.is_only_after_cut() {
            return Err(refused("Kafka would delete valid records elsewhere in this partition; recover it first"));
        }
        state.findings.extend(self.inputs.replicas.as_ref().map(|replicas| replicas.finding(self.inputs.now)));
        let (mut truncation, left_end) = self.cut_segments(state, asked, target, ends)?;
        if left_end < ends.log_start {
            // The batch that spans the log start offset is gone. Kafka's next startup would begin an empty log there, and
            // until then the older segments would look like records that it is about to delete.
            Self::remove_segments(state, producers, ends.log_start);
            self.add_first_segment(state, ends.log_start)?;
            let offsets = ends.log_end.0.abs_diff(ends.log_start.0);
            truncation.lost_records = truncation.lost_records.map(|records| records.min(offsets));
            truncation.active_base = ends.log_start;
        } else {
            Arc::make_mut(&mut state.epochs).truncate_from_end(target);
            producers.rebuild(state, ends.log_start, target, false)?;
        }
        Self::write_epochs(state)?;
        state.findings.push(truncated(&truncation, state));
        state.truncation = Some(truncation);
        Ok(())
    }

    /// Rejects logs that cannot be truncated safely at any offset.
    fn check_may_truncate(&self) -> Result<(), Interrupt> {
        if self.is_delete {
            return Err(refused("the partition is marked for deletion, so there is nothing to truncate"));
        }
        // Kafka just deletes `.cleaned` files at startup, but it completes a swap.
        let unfinished = (self.listing.iter())
            .map(|entry| entry.stamp.name.as_str())
            .find(|name| matches!(PartitionFile::parse(name), PartitionFile::Swap { .. }));
        if let Some(name) = unfinished {
            return Err(refused(format!(
                "{name}: a compaction or split was interrupted; recover the partition first, then \
                 truncate it"
            )));
        }
        if self.inputs.replicas.is_none() {
            return Err(refused(UNKNOWN_ISR));
        }
        Ok(())
    }

    /// Resolves the target to an offset.
    fn truncation_offset(
        &self,
        state: &RecoveryState,
        producers: &Producers<'_>,
        target: TruncationTarget,
        ends: Ends,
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
                at_end.rebuild(&mut scratch, ends.log_start, end, false)?;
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

    /// Truncates the segment that contains `target` and deletes the later ones. Also returns the end of what is left.
    fn cut_segments(
        &self,
        state: &mut RecoveryState,
        asked: TruncationTarget,
        target: Offset,
        ends: Ends,
    ) -> Result<(Truncation, Offset), Interrupt> {
        let Some((&base, &segment)) = state.segments.range(..=target).next_back() else {
            return Err(refused(format!("no segment contains offset {target}")));
        };
        let last_base = state.segments.keys().next_back().copied().unwrap_or(base);
        // After any prefix of the steps, an unclean startup scans from this offset.
        let reads_from = self.inputs.recovery_point_or_zero().min(target);
        let first_read = state.segments_from(reads_from).next();
        state.first_read = first_read;
        let name = name_of(base, FileKind::Log);
        let found = self.cut_indexes(state, base, target, segment.len)?;
        if let Some(cause) = &found.fatal {
            return Err(refused(format!("{name}: {cause}; Kafka's own truncation would fail here")));
        }
        let cut_at = found.position.map_or(segment.len, |position| position.0);
        self.check_kept_part(state, base, cut_at)?;
        let mut truncation = Truncation {
            asked,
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
        let cut = LoadedSegment { len: cut_at, next_offset: None };
        state.segments.insert(base, cut);
        let later: Vec<(Offset, u64)> = state.segments_after(base).collect();
        for (later, len) in later {
            truncation.lost_bytes += len;
            truncation.lost_segments += 1;
            let summary = state.summaries.get(&later);
            let records = summary.and_then(|summary| (summary.scanned || len == 0).then_some(summary.records));
            truncation.add_records(records);
            state.remove_segment(later);
        }
        state.loss = super::state::RecoveryLoss::default();
        let left_end = found.next_offset.unwrap_or(base);
        let startup_end = left_end.max(ends.log_start);
        state.log_end_offset = Some(startup_end);
        if let Some(first) = found.first_cut.filter(|first| *first < target) {
            let empty =
                if left_end < startup_end { ", the same as the log start offset, so the log is empty" } else { "" };
            let text = format!(
                "Offset {target} is inside the batch that starts at offset {first}, so the whole batch is deleted. \
                 After startup the log end offset is {startup_end}{empty}."
            );
            let finding = Finding::new(FindingCode::WholeBatchCut, Severity::Warning, text);
            state.findings.push(finding.file(name).at(Position(cut_at)).offset(first));
        }
        Ok((truncation, left_end))
    }

    /// Rejects a cut after damage. The segment becomes the last one, which Kafka scans after a crash.
    fn check_kept_part(&self, state: &RecoveryState, base: Offset, cut_at: u64) -> Result<(), Interrupt> {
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

    /// Finds the truncation position in the segment and truncates its indexes.
    fn cut_indexes(
        &self,
        state: &mut RecoveryState,
        base: Offset,
        target: Offset,
        len: u64,
    ) -> Result<CutFound, Interrupt> {
        let [index, time, txn] =
            [FileKind::Index, FileKind::TimeIndex, FileKind::TxnIndex].map(|kind| name_of(base, kind));
        let mut offsets = OffsetIndexSearch::new(&self.bytes(state, &index)?, base);
        let time_bytes = self.bytes(state, &time)?.into_owned();
        let mut times = TimeIndexSearch::new(&time_bytes, base);
        let from = offsets.lookup(target);
        let kept = offsets.truncate_to(target);
        times.truncate_to(target);
        let last_time = times.last();
        let timestamps_from = offsets.lookup(last_time.map_or(base, |(_, offset)| offset));
        let found = if len == 0 {
            CutFound::default()
        } else {
            let search = OffsetSearch::of(self.inputs.version);
            self.facts.cut(CutRequest { log: state.log_part(base), from, timestamps_from, target, search })?.clone()
        };
        // Kafka searches for a larger timestamp only if it already knows one, from the index or from a scan of the
        // segment.
        let read =
            state.summaries.get(&base).filter(|summary| summary.scanned).and_then(|summary| summary.largest_timestamp);
        let known = last_time.map(|(timestamp, _)| timestamp).max(read);
        if known.is_some_and(|known| known >= Timestamp(0))
            && let Some((timestamp, offset)) = found.largest_timestamp
        {
            times.append(timestamp, offset);
        }
        let txn_bytes = self.bytes(state, &txn)?.into_owned();
        state.dir.truncate(&index, kept);
        let times = times.encode();
        if time_bytes.starts_with(&times) {
            state.dir.truncate(&time, times.len() as u64);
        } else {
            state.dir.write(&time, StepContent::new(times))?;
        }
        if let Some(cut) = txn_index_cut(&txn_bytes, target) {
            state.dir.truncate(&txn, cut);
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
fn below_log_start(asked: TruncationTarget, target: Offset, state: &RecoveryState, ends: Ends) -> String {
    let first_base = state.segments.keys().next().copied();
    let effect = if first_base.is_some_and(|base| base <= target) {
        "Kafka would bring back deleted records below it"
    } else {
        "Kafka would delete every segment and start an empty log there"
    };
    format!("{} is below the log start offset {}: {effect}", named(asked, target), ends.log_start)
}

/// Formats a target with its resolved offset.
fn named(asked: TruncationTarget, target: Offset) -> String {
    match asked {
        TruncationTarget::Offset(_) => asked.label(),
        asked => format!("{} ({target})", asked.label()),
    }
}

/// Returns the finding that describes the deleted records.
fn truncated(truncation: &Truncation, state: &RecoveryState) -> Finding {
    let end = state.log_end_offset.unwrap_or(truncation.offset);
    let offsets = truncation.end_before.0.saturating_sub(end.0);
    let mark = if truncation.asked.uses_checkpoint() {
        " The checkpointed high watermark can be up to 5 s old, so committed records may be \
         deleted too."
    } else {
        ""
    };
    let text = format!(
        "Truncating to {} removes {}: the log end offset goes from {} to {end}.{mark}",
        named(truncation.asked, truncation.offset),
        counted(offsets, "offset"),
        truncation.end_before
    );
    Finding::new(FindingCode::Truncated, Severity::Loss, text)
        .offset(end)
        .loses(truncation.lost_bytes, truncation.lost_records)
}
