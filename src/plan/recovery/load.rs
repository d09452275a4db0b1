//! The first phases of a recovery: read the small files and open each segment (`LogLoader.load`).
//!
//! Like Kafka, it first removes temporary files and completes the compactions and splits that a crash interrupted (the
//! `.swap` files). Then it opens the segments. All changes go to an in-memory model of the directory.

use std::sync::Arc;

use super::findings::list_repairs;
use super::finish::last_entry;
use super::need::{Interrupt, Need, ScanRequest, SegmentLocation, refused};
use super::recover::Recovered;
use super::state::{LoadedSegment, RecoveryPhase, RecoveryState, name_of};
use super::{Recovery, producers};
use crate::format::checkpoint::CheckpointFailure;
use crate::format::file_name::{
    FileKind, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, PartitionFile, SWAP_SUFFIX, leading_offset,
    segment_file_name,
};
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::quantity::size_text;
use crate::format::zeros::len_before_zeros;
use crate::format::{leader_epoch_checkpoint, offset_index, time_index, txn_index};
use crate::log::{Finding, FindingCode, LeaderEpochs, ScanStop, Severity, WalkUntil};
use crate::plan::virtual_dir::VirtualFile;
use crate::plan::{LossReason, SegmentSummary, StepContent};
use crate::terms::{KafkaVersion, Offset};

pub(crate) const WRITE_TOPIC_ID: &str =
    "Write the file with the topic id from another partition of the topic, or from kafka-topics.sh --describe.";

/// Whether a segment has to be recovered as soon as it is opened.
enum Broken {
    No,
    /// The index of this kind forces a recovery. The finding, if any, explains why.
    Yes(FileKind, Option<Finding>),
}

impl Recovery {
    /// Reads the small files, removes temporary files and lists the segments.
    pub(super) fn begin(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        self.check_partition_metadata(state)?;
        self.leave_swaps(state)?;
        self.load_epochs(state)?;
        state.listed_snapshots = Arc::new(producers::list_snapshots(&state.dir)?);
        self.remove_temporary(state)?;
        state.list_logs();
        drop_orphaned_indexes(state);
        state.phase = RecoveryPhase::Load(0);
        Ok(())
    }

    fn check_partition_metadata(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        if !state.dir.contains(PARTITION_METADATA) {
            let fate = if self.inputs.version >= KafkaVersion::new(3, 7, 1) {
                "Kafka will treat the partition as a stray and rename its directory to -stray"
            } else {
                "Kafka will fail to start"
            };
            let text = format!("partition.metadata is missing. {fate}.");
            let finding = Finding::new(FindingCode::PartitionMetadata, Severity::Warning, text);
            state.findings.push(finding.file(PARTITION_METADATA).next(WRITE_TOPIC_ID));
            return Ok(());
        }
        let bytes = self.facts.file(PARTITION_METADATA)?.unwrap_or_default();
        PartitionMetadataFile::parse(bytes).map(drop).map_err(|error| {
            let fate = if error.is_fatal() { "startup fails" } else { "Kafka takes the log dir offline" };
            refused(format!("partition.metadata: {error}; {fate}"))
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
            let fate = if error.failure() == CheckpointFailure::Io {
                "Kafka takes the log dir offline"
            } else {
                "startup fails"
            };
            refused(format!("leader-epoch-checkpoint: {error}; {fate}"))
        })?;
        state.epochs = Arc::new(LeaderEpochs::new(entries));
        Ok(())
    }

    /// Opens the segment at index `place`. Scans it in full if its offset index is missing or its transaction index is
    /// corrupt.
    pub(super) fn load_segment(&self, state: &mut RecoveryState, place: usize) -> Result<(), Interrupt> {
        let Some((base, name)) = state.log_files.get(place).cloned() else {
            state.phase = self.after_load(state);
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
        let txn = name_of(base, FileKind::TxnIndex);
        if let Some(taken) = [&index, &txn].into_iter().find(|name| state.dir.is_taken(name)) {
            return Err(refused(format!("{taken} is not a regular file, so Kafka cannot open the segment")));
        }
        let broken = if state.dir.contains(&index) {
            self.trim_unscanned_time_index(state, base, place)?;
            self.load_side_indexes(state, base)?
        } else {
            Broken::Yes(FileKind::Index, self.missing_index(base, &index))
        };
        if let Broken::Yes(kind, finding) = broken {
            state.repaired.insert(base, kind);
            match self.recover_segment(state, base, len)? {
                Recovered::Segment(segment) => state.segments.insert(base, segment),
                Recovered::Overflow(last_offset) => {
                    state.findings.extend(finding);
                    return self.split_segment(state, base, last_offset);
                }
                Recovered::OffsetsGoBack => {
                    return Err(refused(format!(
                        "{name}: offsets go backward at an index entry while the index is rebuilt"
                    )));
                }
            }
            state.findings.extend(finding);
        } else {
            state.segments.insert(base, LoadedSegment { len, next_offset: None });
        }
        state.phase = RecoveryPhase::Load(place + 1);
        Ok(())
    }

    /// Returns the finding for a missing offset index. There is none for a recent segment after a crash, where this is
    /// normal.
    fn missing_index(&self, base: Offset, index: &str) -> Option<Finding> {
        let below = self.inputs.is_clean() || base < self.inputs.recovery_point_or_zero();
        below.then(|| {
            let text = "The offset index is missing. Kafka will scan the whole segment at startup, even \
                 after a clean shutdown or below the recovery point.";
            Finding::new(FindingCode::IndexMissing, Severity::Warning, text).file(index)
        })
    }

    /// Trims the preallocated time index of an unflushed segment if the damage is left in place, because no scan
    /// rebuilds it then. Kafka would take the padding for the segment's newest timestamp, and retention would delete
    /// the segment.
    ///
    /// The offset index keeps its padding: its last entry may point past the damage, and Kafka would trust that entry.
    fn trim_unscanned_time_index(
        &self,
        state: &mut RecoveryState,
        base: Offset,
        place: usize,
    ) -> Result<(), Interrupt> {
        let Some(outcome) = &self.kafka_outcome else { return Ok(()) };
        if state.log_files.get(place + 1).is_some_and(|(next, _)| Some(*next) <= outcome.recovery_point) {
            return Ok(());
        }
        let name = name_of(base, FileKind::TimeIndex);
        let used = len_before_zeros(&self.bytes(state, &name)?);
        state.dir.truncate(&name, used.next_multiple_of(time_index::ENTRY_LEN) as u64);
        Ok(())
    }

    /// Checks the time and transaction indexes of a segment that has an offset index. Returns whether it needs
    /// recovery.
    fn load_side_indexes(&self, state: &mut RecoveryState, base: Offset) -> Result<Broken, Interrupt> {
        let time = name_of(base, FileKind::TimeIndex);
        if !state.dir.contains(&time) {
            state.dir.write(&time, StepContent::new(Vec::new()))?;
            if base < self.inputs.recovery_point_or_zero() || self.inputs.is_clean() {
                let text = "The time index is missing. Kafka will create an empty one and not rebuild it.";
                state.findings.push(Finding::new(FindingCode::TimeIndexMissing, Severity::Warning, text).file(time));
            }
        }
        let txn = name_of(base, FileKind::TxnIndex);
        if state.dir.get(&txn).is_none_or(|file| file.len() == 0) {
            return Ok(Broken::No);
        }
        let bytes = self.bytes(state, &txn)?;
        for entry in txn_index::decode(&bytes) {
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
                state.findings.push(finding.file(&txn).next(next));
                return Err(refused(format!(
                    "{txn}: an aborted transaction has version {}, which Kafka does not support",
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
                return Ok(Broken::Yes(FileKind::TxnIndex, Some(finding.file(txn))));
            }
        }
        Ok(Broken::No)
    }

    /// Returns the phase that follows once all segments are open.
    pub(super) fn after_load(&self, state: &mut RecoveryState) -> RecoveryPhase {
        if self.inputs.is_clean() || self.is_delete {
            return RecoveryPhase::Finish;
        }
        let first = state.segments_from(self.inputs.recovery_point_or_zero()).next();
        state.first_read = first;
        state.first_read.map_or(RecoveryPhase::Finish, RecoveryPhase::Recover)
    }

    /// Removes temporary files and completes interrupted swaps.
    fn remove_temporary(&self, state: &mut RecoveryState) -> Result<(), Interrupt> {
        let names: Vec<String> = state.dir.names().map(str::to_owned).collect();
        let mut cleaned = Vec::new();
        let mut swaps = Vec::new();
        for name in names {
            match PartitionFile::parse(&name) {
                PartitionFile::Deleted => {
                    leftover(state, &name, "It is scheduled for deletion. Kafka will delete it at startup.");
                }
                PartitionFile::Cleaned { offset, .. } => cleaned.push((offset, name)),
                PartitionFile::Swap { offset, kind } => swaps.push((offset, kind, name)),
                PartitionFile::BadNumber => {
                    return Err(refused(format!("the file name {name} has no offset where Kafka expects one")));
                }
                _ => {}
            }
        }
        // Swaps are renamed from the last one down: a `.cleaned` below one says that the set is incomplete.
        let incomplete_from = cleaned.iter().map(|(offset, _)| *offset).min().unwrap_or(Offset(i64::MAX));
        for (_, _, name) in swaps.iter().filter(|(offset, _, _)| *offset >= incomplete_from) {
            leftover(state, name, "It is part of an unfinished compaction or split. Kafka will delete it at startup.");
            state.invalid_swaps.insert(name.clone());
        }
        for (_, name) in &cleaned {
            leftover(state, name, "It is from an unfinished compaction or split. Kafka will delete it at startup.");
        }
        swaps.retain(|(offset, _, _)| *offset < incomplete_from);
        if swaps.is_empty() {
            return Ok(());
        }
        let mut range = (Offset(i64::MAX), Offset(i64::MIN));
        let mut logs = Vec::new();
        for (base, _, file) in swaps.into_iter().filter(|(_, kind, _)| *kind == Some(FileKind::Log)) {
            let log = SegmentLocation { len: state.dir.get(&file).map_or(0, VirtualFile::len), file, start: 0 };
            let end = self.swap_end(state, base, &log)?;
            range = (range.0.min(base), range.1.max(end));
            logs.push((base, log));
        }
        state.swap_range = Some(range);
        self.check_swaps(state, &logs, range)?;
        replace_originals(state, range);
        Ok(())
    }

    /// Returns the offset after the last batch of a `.log.swap` (`LogSegment.readNextOffset`).
    fn swap_end(&self, state: &mut RecoveryState, base: Offset, log: &SegmentLocation) -> Result<Offset, Interrupt> {
        let index = segment_file_name(base, FileKind::Index) + SWAP_SUFFIX;
        let lookup = last_entry(&self.bytes(state, &index)?, base);
        if !state.dir.contains(&index) {
            // Kafka creates the index at full size when it looks for the end, and then trusts its zeros.
            let size = u64::try_from(self.inputs.config.segment_index_bytes).unwrap_or(0);
            let entry_len = offset_index::ENTRY_LEN as u64;
            state.dir.allocate(&index, size / entry_len * entry_len)?;
        }
        let walked = self.walk(log.clone(), lookup, WalkUntil::End)?;
        match &walked.fatal {
            Some(cause) => Err(refused(format!("{}: {cause}", log.file))),
            None => Ok(walked.next_offset.unwrap_or(base)),
        }
    }

    /// Reports data loss if a damaged swap would replace its originals. Kafka does not check this.
    fn check_swaps(
        &self,
        state: &mut RecoveryState,
        logs: &[(Offset, SegmentLocation)],
        range: (Offset, Offset),
    ) -> Result<(), Interrupt> {
        let side = |base, kind| {
            let name = segment_file_name(base, kind) + SWAP_SUFFIX;
            state.dir.source(&name).map(str::to_owned)
        };
        let missing: Vec<ScanRequest> = logs
            .iter()
            .filter(|(base, _)| self.facts.scan(*base).is_none())
            .map(|(base, log)| ScanRequest {
                base_offset: *base,
                log: log.clone(),
                offset_index_file: side(*base, FileKind::Index),
                time_index_file: side(*base, FileKind::TimeIndex),
                limits: self.inputs.config.limits(),
            })
            .collect();
        if !missing.is_empty() {
            return Err(Interrupt::Need(Need::Scan(missing)));
        }
        let originals: u64 = state
            .dir
            .iter()
            .filter(|(name, _)| is_original(name, range) && PartitionFile::parse(name).is_log())
            .map(|(_, file)| file.len())
            .sum();
        for (base, log) in logs {
            if let Some(scan) = self.facts.scan(*base)
                && scan.stop != ScanStop::EndOfFile
                && originals > 0
            {
                let text = format!(
                    "Kafka would replace {} of original segments with this file, but its valid batches end at byte {} \
                     of {}.",
                    size_text(originals),
                    scan.valid_up_to,
                    scan.file_len
                );
                let finding = Finding::new(FindingCode::SwapIncomplete, Severity::Loss, text)
                    .file(&log.file)
                    .at(scan.valid_up_to)
                    .offset(scan.next_offset)
                    .loses(originals, None)
                    .next(list_repairs());
                state.findings.push(finding);
                state.loss.add(LossReason::SwapIncomplete, originals, None);
            }
        }
        Ok(())
    }
}

/// Removes indexes without a `.log`.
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

fn leftover(state: &mut RecoveryState, name: &str, what: &str) {
    let text = format!("Stale file. {what}");
    state.findings.push(Finding::new(FindingCode::Leftover, Severity::Routine, text).file(name));
    state.dir.remove(name);
}

/// Returns whether completing a swap over this offset range removes the file.
fn is_original(name: &str, range: (Offset, Offset)) -> bool {
    !name.ends_with(SWAP_SUFFIX) && leading_offset(name).is_some_and(|offset| range.0 <= offset && offset < range.1)
}

/// Removes the original segments and renames the swaps to their final names.
fn replace_originals(state: &mut RecoveryState, range: (Offset, Offset)) {
    let names: Vec<String> = state.dir.names().map(str::to_owned).collect();
    for name in names.iter().filter(|name| is_original(name, range)) {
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
    let finding = if range.0 < range.1 { finding.offset(range.0) } else { finding };
    state.findings.push(finding);
}
