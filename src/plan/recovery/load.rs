//! The first phases of a recovery: read the small files and open each segment (`LogLoader.load`).
//!
//! Like Kafka, it first removes temporary files and completes the compactions and splits that a crash interrupted (the
//! `.swap` files). Then it opens the segments. All changes go to an in-memory model of the directory. An `Interrupt`
//! asks the caller for data, or `refused` says that Kafka cannot load the log.

use std::ops::Range;
use std::sync::Arc;

use super::findings::list_repairs_advice;
use super::finish::last_index_entry;
use super::need::{Interrupt, Need, ScanRequest, SegmentLocation, refused};
use super::recover::SegmentOutcome;
use super::state::{LoadedSegment, RecoveryPhase, RecoveryState, name_of};
use super::{Recovery, producers};
use crate::format::checkpoint::CheckpointFailure;
use crate::format::file_name::{
    FileKind, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, PartitionFile, SWAP_SUFFIX, leading_offset,
};
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::quantity::size_text;
use crate::format::zeros::len_before_zeros;
use crate::format::{leader_epoch_checkpoint, offset_index, time_index, txn_index};
use crate::log::{Finding, FindingCode, LeaderEpochs, ScanStop, Severity, WalkUntil};
use crate::plan::virtual_dir::VirtualFile;
use crate::plan::{LossReason, SegmentSummary, StepContent};
use crate::terms::{KafkaVersion, Offset};

/// The advice for a missing or invalid `partition.metadata`.
pub(crate) const TOPIC_ID_ADVICE: &str =
    "Write the file with the topic id from another partition of the topic, or from kafka-topics.sh --describe.";

/// What Kafka makes of a segment's indexes when it opens the segment.
enum IndexCheck {
    Passed,
    /// The index of this kind is missing or corrupt, so Kafka scans the segment. The finding, if any, explains why.
    ForcesScan(FileKind, Option<Finding>),
}

/// The base offset, the kind and the name of a `.swap` file.
type SwapFile = (Offset, Option<FileKind>, String);

impl Recovery {
    /// Reads the small files, removes temporary files and lists the segments.
    pub(super) fn begin(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        self.check_partition_metadata(state)?;
        // Planning ends here for a `.swap` file under Kafka 2, whose handling of it is not simulated.
        self.stop_if_left_to_broker(state)?;
        self.load_epochs(state)?;
        state.listed_snapshots = Arc::new(producers::list_snapshots(&state.dir)?);
        self.remove_temporary_files(state)?;
        state.list_log_files();
        drop_orphaned_indexes(state);
        state.phase = RecoveryPhase::Load(0);
        Ok(())
    }

    fn check_partition_metadata(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        if !state.dir.contains(PARTITION_METADATA) {
            let consequence = if self.inputs.version >= KafkaVersion::new(3, 7, 1) {
                "Kafka will treat the partition as a stray and rename its directory to -stray"
            } else {
                "Kafka will fail to start"
            };
            let text = format!("partition.metadata is missing. {consequence}.");
            let finding = Finding::new(FindingCode::PartitionMetadata, Severity::Warning, text);
            state.findings.push(finding.file(PARTITION_METADATA).next(TOPIC_ID_ADVICE));
            return Ok(());
        }
        let bytes = self.facts.file(PARTITION_METADATA)?.unwrap_or_default();
        PartitionMetadataFile::parse(bytes).map(drop).map_err(|error| {
            let consequence = if error.is_fatal() { "startup fails" } else { "Kafka takes the log dir offline" };
            refused(format!("partition.metadata: {error}; {consequence}"))
        })
    }

    fn load_epochs(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        if !state.dir.contains(LEADER_EPOCH_CHECKPOINT) {
            // A partition without segments, such as one that was moved to the quarantine, has no epochs to lose.
            let mut names = self.listing.iter().map(|entry| &entry.stamp.name);
            let severity =
                if names.any(|name| name != PARTITION_METADATA) { Severity::Warning } else { Severity::Routine };
            let text = "leader-epoch-checkpoint is missing. Kafka restores only the epochs of the segments that it \
                scans at startup.";
            let finding = Finding::new(FindingCode::LeaderEpochsChanged, severity, text);
            state.findings.push(finding.file(LEADER_EPOCH_CHECKPOINT));
            state.dir.write(LEADER_EPOCH_CHECKPOINT, StepContent::new(Vec::new()))?;
            return Ok(());
        }
        let bytes = self.facts.file(LEADER_EPOCH_CHECKPOINT)?.unwrap_or_default();
        let entries = leader_epoch_checkpoint::parse(bytes).map_err(|error| {
            let consequence = if error.failure() == CheckpointFailure::Io {
                "Kafka takes the log dir offline"
            } else {
                "startup fails"
            };
            refused(format!("leader-epoch-checkpoint: {error}; {consequence}"))
        })?;
        state.epochs = Arc::new(LeaderEpochs::new(entries));
        Ok(())
    }

    /// Opens the segment with this index in `log_files`. Scans it in full if its offset index is missing or its
    /// transaction index is corrupt.
    pub(super) fn load_segment(&self, state: &mut RecoveryState, number: usize) -> Result<(), Interrupt> {
        let Some((base, name)) = state.log_files.get(number).cloned() else {
            state.phase = self.phase_after_load(state);
            return Ok(());
        };
        let len = state.dir.get(&name).map_or(0, VirtualFile::len);
        if name != name_of(base, FileKind::Log) {
            return Err(refused(format!("{name} is not Kafka's file name for base offset {base}")));
        }
        if len > i32::MAX as u64 {
            return Err(refused(format!("{name} has {len} bytes, above the segment limit of 2147483647")));
        }
        if !state.summaries.contains_key(&base) {
            state.summaries.insert(base, SegmentSummary::unread(base, len));
        }
        let index = name_of(base, FileKind::Index);
        let txn_name = name_of(base, FileKind::TxnIndex);
        if let Some(irregular) = [&index, &txn_name].into_iter().find(|name| state.dir.has_irregular(name)) {
            return Err(refused(format!("{irregular} is not a regular file, so Kafka cannot open the segment")));
        }
        let index_check = if state.dir.contains(&index) {
            self.trim_time_index(state, base, number)?;
            self.check_other_indexes(state, base)?
        } else {
            IndexCheck::ForcesScan(FileKind::Index, self.missing_index_finding(base, &index))
        };
        if let IndexCheck::ForcesScan(kind, finding) = index_check {
            state.scanned_on_open.insert(base, kind);
            match self.recover_segment(state, base, len)? {
                SegmentOutcome::Recovered(segment) => state.segments.insert(base, segment),
                SegmentOutcome::Overflow(last_offset) => {
                    state.findings.extend(finding);
                    return self.split_segment(state, base, last_offset);
                }
                SegmentOutcome::OffsetsGoBack => {
                    return Err(refused(format!(
                        "{name}: offsets go backward at an index entry while the index is rebuilt"
                    )));
                }
            }
            state.findings.extend(finding);
        } else {
            state.segments.insert(base, LoadedSegment { len, next_offset: None });
        }
        state.phase = RecoveryPhase::Load(number + 1);
        Ok(())
    }

    /// Returns the finding for a missing offset index. There is none for a recent segment after a crash, where this is
    /// normal.
    fn missing_index_finding(&self, base: Offset, index: &str) -> Option<Finding> {
        if !self.is_flushed(base) {
            return None;
        }
        let text = "The offset index is missing. Kafka will scan the whole segment at startup, even \
             after a clean shutdown or below the recovery point.";
        Some(Finding::new(FindingCode::IndexMissing, Severity::Warning, text).file(index))
    }

    /// Checks whether the segment begins in the part of the log that Kafka has synced.
    fn is_flushed(&self, base: Offset) -> bool {
        self.inputs.is_clean() || base < self.inputs.recovery_point_or_zero()
    }

    /// Trims the preallocated time index of an unflushed segment if the operator has chosen to leave damage in place.
    /// Such a plan makes Kafka skip its recovery, so nothing rebuilds the index. Kafka would take the zero padding for
    /// the segment's newest timestamp, and retention would delete the segment.
    ///
    /// The offset index keeps its padding: its last entry may point past the damage, and Kafka would trust that entry.
    fn trim_time_index(&self, state: &mut RecoveryState, base: Offset, number: usize) -> Result<(), Interrupt> {
        // `kafka_outcome` is set only for that choice. It has the recovery point from before the plan.
        let Some(outcome) = &self.kafka_outcome else { return Ok(()) };
        if state.log_files.get(number + 1).is_some_and(|(next, _)| Some(*next) <= outcome.recovery_point) {
            return Ok(());
        }
        let name = name_of(base, FileKind::TimeIndex);
        let used = len_before_zeros(&self.file_bytes(state, &name)?);
        state.dir.truncate(&name, used.next_multiple_of(time_index::ENTRY_LEN) as u64);
        Ok(())
    }

    /// Checks the time and transaction indexes of a segment that has an offset index.
    fn check_other_indexes(&self, state: &mut RecoveryState, base: Offset) -> Result<IndexCheck, Interrupt> {
        let time_name = name_of(base, FileKind::TimeIndex);
        if !state.dir.contains(&time_name) {
            state.dir.write(&time_name, StepContent::new(Vec::new()))?;
            if self.is_flushed(base) {
                let text = "The time index is missing. Kafka will create an empty one and not rebuild it.";
                let finding = Finding::new(FindingCode::TimeIndexMissing, Severity::Warning, text);
                state.findings.push(finding.file(time_name));
            }
        }
        let txn_name = name_of(base, FileKind::TxnIndex);
        if state.dir.get(&txn_name).is_none_or(|file| file.len() == 0) {
            return Ok(IndexCheck::Passed);
        }
        let bytes = self.file_bytes(state, &txn_name)?;
        for entry in txn_index::decode(&bytes) {
            // Before 4.4, Kafka reads only the high byte of an entry's version.
            let bad_version = if self.inputs.version >= KafkaVersion::new(4, 4, 0) {
                entry.version != 0
            } else {
                entry.version_before_4_4() > 0
            };
            if bad_version {
                let text = "The transaction index is invalid.";
                let next = format!(
                    "Move this file and {} out of the directory, so that Kafka rebuilds both. Check again before you \
                     start the broker, because Kafka truncates the segment at any damage that it finds then.",
                    name_of(base, FileKind::Index)
                );
                let finding = Finding::new(FindingCode::IndexCorrupt, Severity::Fatal, text);
                state.findings.push(finding.file(&txn_name).next(next));
                return Err(refused(format!(
                    "{txn_name}: an aborted transaction has version {}, which Kafka does not support",
                    entry.version
                )));
            }
            if entry.last_offset < base {
                let text = format!(
                    "The transaction index has an entry that ends at offset {}, below the \
                     segment's base offset. Kafka will scan the whole segment at startup.",
                    entry.last_offset
                );
                let finding = Finding::new(FindingCode::TxnIndexCorrupt, Severity::Warning, text);
                return Ok(IndexCheck::ForcesScan(FileKind::TxnIndex, Some(finding.file(txn_name))));
            }
        }
        Ok(IndexCheck::Passed)
    }

    /// Returns the phase that follows once all segments are open.
    pub(super) fn phase_after_load(&self, state: &mut RecoveryState) -> RecoveryPhase {
        if self.inputs.is_clean() || self.is_marked_for_deletion {
            return RecoveryPhase::Finish;
        }
        let first_unflushed = state.segments_from(self.inputs.recovery_point_or_zero()).next();
        state.first_unflushed = first_unflushed;
        first_unflushed.map_or(RecoveryPhase::Finish, RecoveryPhase::Recover)
    }

    /// Removes temporary files, and completes the swaps that are left.
    fn remove_temporary_files(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        let names: Vec<String> = state.dir.names().map(str::to_owned).collect();
        let mut cleaned = Vec::new();
        let mut swaps = Vec::new();
        for name in names {
            match PartitionFile::parse(&name) {
                PartitionFile::Deleted => {
                    remove_stale_file(state, &name, "It is scheduled for deletion.");
                }
                PartitionFile::Cleaned { offset, .. } => cleaned.push((offset, name)),
                PartitionFile::Swap { offset, kind } => swaps.push((offset, kind, name)),
                PartitionFile::BadNumber => {
                    return Err(refused(format!("the file name {name} has no offset where Kafka expects one")));
                }
                _ => {}
            }
        }
        // Kafka renames new segments from `.cleaned` to `.swap`, the highest offset first. So a `.swap` at or above a
        // remaining `.cleaned` belongs to an incomplete set, and is deleted.
        let incomplete_from = cleaned.iter().map(|(offset, _)| *offset).min().unwrap_or(Offset(i64::MAX));
        for (_, _, name) in swaps.iter().filter(|(offset, _, _)| *offset >= incomplete_from) {
            remove_stale_file(state, name, "It is part of an unfinished compaction or split.");
            state.incomplete_swaps.insert(name.clone());
        }
        for (_, name) in &cleaned {
            remove_stale_file(state, name, "It is from an unfinished compaction or split.");
        }
        swaps.retain(|(offset, _, _)| *offset < incomplete_from);
        if swaps.is_empty() { Ok(()) } else { self.complete_swaps(state, swaps) }
    }

    /// Replaces the segments whose offsets the `.log.swap` files among `swaps` cover.
    fn complete_swaps(&self, state: &mut RecoveryState, swaps: Vec<SwapFile>) -> Result<(), Interrupt> {
        let mut range = Offset(i64::MAX)..Offset(i64::MIN);
        let mut logs = Vec::new();
        for (base, _, file) in swaps.into_iter().filter(|(_, kind, _)| *kind == Some(FileKind::Log)) {
            let log = SegmentLocation { len: state.dir.get(&file).map_or(0, VirtualFile::len), file, start: 0 };
            let end = self.swap_end(state, base, &log)?;
            range = range.start.min(base)..range.end.max(end);
            logs.push((base, log));
        }
        self.report_damaged_swaps(state, &logs, &range)?;
        replace_originals(state, &range);
        state.swap_range = Some(range);
        Ok(())
    }

    /// Returns the offset after the last batch of a `.log.swap` (`LogSegment.readNextOffset`).
    fn swap_end(&self, state: &mut RecoveryState, base: Offset, log: &SegmentLocation) -> Result<Offset, Interrupt> {
        let index = name_of(base, FileKind::Index) + SWAP_SUFFIX;
        let lookup = last_index_entry(&self.file_bytes(state, &index)?, base);
        if !state.dir.contains(&index) {
            // Kafka creates the index at full size when it looks for the end, and then trusts its zeros.
            let size = u64::try_from(self.inputs.config.segment_index_bytes).unwrap_or(0);
            let entry_len = offset_index::ENTRY_LEN as u64;
            state.dir.allocate(&index, size / entry_len * entry_len)?;
        }
        let walked = self.walk_headers(log.clone(), lookup, WalkUntil::End)?;
        match &walked.fatal {
            Some(cause) => Err(refused(format!("{}: {cause}", log.file))),
            None => Ok(walked.next_offset.unwrap_or(base)),
        }
    }

    /// Reports data loss if a damaged swap would replace its originals. Kafka does not check this.
    fn report_damaged_swaps(
        &self,
        state: &mut RecoveryState,
        logs: &[(Offset, SegmentLocation)],
        range: &Range<Offset>,
    ) -> Result<(), Interrupt> {
        let index_file = |base, kind| state.dir.source(&(name_of(base, kind) + SWAP_SUFFIX)).map(str::to_owned);
        let unscanned: Vec<ScanRequest> = logs
            .iter()
            .filter(|(base, _)| self.facts.scan(*base).is_none())
            .map(|(base, log)| ScanRequest {
                base_offset: *base,
                log: log.clone(),
                offset_index_file: index_file(*base, FileKind::Index),
                time_index_file: index_file(*base, FileKind::TimeIndex),
                limits: self.inputs.config.limits(),
            })
            .collect();
        if !unscanned.is_empty() {
            return Err(Interrupt::Need(Need::Scan(unscanned)));
        }
        let originals = state.dir.iter().filter(|(name, _)| is_replaced_by_swap(name, range));
        let original_logs = originals.filter(|(name, _)| PartitionFile::parse(name).is_log());
        let original_bytes: u64 = original_logs.map(|(_, file)| file.len()).sum();
        for (base, log) in logs {
            if let Some(scan) = self.facts.scan(*base)
                && scan.stop != ScanStop::EndOfFile
                && original_bytes > 0
            {
                let text = format!(
                    "Kafka would replace {} of original segments with this file, but its valid batches end at byte {} \
                     of {}.",
                    size_text(original_bytes),
                    scan.valid_up_to,
                    scan.file_len
                );
                let finding = Finding::new(FindingCode::SwapIncomplete, Severity::Loss, text)
                    .file(&log.file)
                    .at(scan.valid_up_to)
                    .offset(scan.next_offset)
                    .loses(original_bytes, None)
                    .next(list_repairs_advice());
                state.findings.push(finding);
                state.loss.add(LossReason::SwapIncomplete, original_bytes, None);
            }
        }
        Ok(())
    }
}

fn drop_orphaned_indexes(state: &mut RecoveryState) {
    let is_orphan = |name: &&str| match PartitionFile::parse(name) {
        PartitionFile::Segment { offset, kind } => {
            kind.is_index() && !state.dir.contains(&name_of(offset, FileKind::Log))
        }
        _ => false,
    };
    let orphans: Vec<String> = state.dir.names().filter(is_orphan).map(str::to_owned).collect();
    for name in orphans {
        let text = "This index has no segment. Kafka will delete it at startup.";
        state.findings.push(Finding::new(FindingCode::IndexOrphaned, Severity::Warning, text).file(name.clone()));
        state.dir.remove(&name);
    }
}

fn remove_stale_file(state: &mut RecoveryState, name: &str, why: &str) {
    let text = format!("Stale file. {why} Kafka will delete it at startup.");
    state.findings.push(Finding::new(FindingCode::Leftover, Severity::Routine, text).file(name));
    state.dir.remove(name);
}

/// Returns whether completing a swap over this offset range removes the file.
fn is_replaced_by_swap(name: &str, range: &Range<Offset>) -> bool {
    !name.ends_with(SWAP_SUFFIX) && leading_offset(name).is_some_and(|offset| range.contains(&offset))
}

/// Removes the original segments and renames the swaps to their final names.
fn replace_originals(state: &mut RecoveryState, range: &Range<Offset>) {
    let names: Vec<String> = state.dir.names().map(str::to_owned).collect();
    for name in names.iter().filter(|name| is_replaced_by_swap(name, range)) {
        state.dir.remove(name);
    }
    for name in &names {
        if let Some(to) = name.strip_suffix(SWAP_SUFFIX) {
            state.dir.rename(name, to);
        }
    }
    let text = "A compaction or split was interrupted in its last step. Kafka will complete it at \
         startup and delete the original segments in its offset range.";
    let finding = Finding::new(FindingCode::Leftover, Severity::Routine, text);
    let finding = if range.is_empty() { finding } else { finding.offset(range.start) };
    state.findings.push(finding);
}
