//! Turns the repairs that a salvage has chosen for a partition's damaged ranges (see `inspect`) into the contents of
//! new files, and checks that Kafka's recovery accepts them. Nothing is written here. A *marker* is a transaction's
//! COMMIT or ABORT record, and a *gap* is the offsets of a dropped range.
//!
//! The new files include each transaction index that does not fit the partition's markers.

use std::collections::BTreeMap;
use std::path::Path;

use super::inspect::{DamagedSegment, Replacement, SalvagePass};
use super::{SalvageFailure, SalvageInputs, SalvageSpec};
use crate::disk::{Storage, WindowBuffer};
use crate::engine::planning::log_driver::LogDriver;
use crate::engine::planning::log_target::LogTarget;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::log_reader::{ReadSource, SegmentReader};
use crate::engine::read::patched::PatchedStorage;
use crate::format::file_name::{FileKind, LEADER_EPOCH_CHECKPOINT, segment_file_name};
use crate::format::leader_epoch_checkpoint;
use crate::format::txn_index::{self, AbortedTxn};
use crate::log::{Finding, FindingCode, RebuiltIndex, ScanStop, Severity};
use crate::plan::StepContent;
use crate::plan::salvage::{
    ClientEffects, DroppedOffsets, RangeRepair, RebuiltFile, RestoredMarker, Rewrite, RewritePart, Salvage,
    SalvageRefusal, TransactionEvidence, TxnIndex, check_drop, gap_batches, offsets_text, repaired_epochs,
    salvage_findings,
};
use crate::terms::{CommandLine, Offset, limits};

/// The markers that were lost in gaps and are written again, by their offsets.
type Markers = BTreeMap<Offset, RestoredMarker>;

/// A partition as it will be after its salvage.
#[derive(Clone)]
pub(super) struct RepairedLog {
    pub(super) salvage: Salvage,
    pub(super) files: Vec<RebuiltFile>,
    pub(super) findings: Vec<Finding>,
    pub(super) log_end: Offset,
}

impl RepairedLog {
    pub(super) fn new_files(&self) -> impl Iterator<Item = (&str, Vec<RewritePart>)> {
        let segments = self.salvage.rewrites.iter();
        let segments = segments.map(|rewrite| (rewrite.file.as_str(), rewrite.parts.clone()));
        let others = self.files.iter();
        segments.chain(others.map(|file| (file.name.as_str(), vec![RewritePart::New(file.content.clone())])))
    }
}

/// The cached result of a pass over a log.
#[derive(Clone)]
pub(in crate::engine) struct SalvageResult {
    repaired: Result<Option<RepairedLog>, SalvageFailure>,
    unresolved: Vec<Finding>,
}

impl SalvageResult {
    /// Returns the bytes of its new contents; `None` if a later plan cannot use it.
    fn heap_bytes(&self) -> Option<usize> {
        let repaired = match &self.repaired {
            Ok(Some(repaired)) => repaired,
            Ok(None) | Err(SalvageFailure::Refused(..)) => return Some(0),
            Err(SalvageFailure::Read(_)) => return None,
        };
        let parts = repaired.new_files().flat_map(|(_, parts)| parts);
        let sizes = parts.map(|part| match part {
            RewritePart::New(content) => content.bytes.map(|bytes| bytes.len()),
            RewritePart::Kept { .. } | RewritePart::Zeros { .. } => Some(size_of::<RewritePart>()),
        });
        sizes.sum()
    }
}

pub(super) struct SalvagePlanner<'a> {
    pub(super) driver: &'a LogDriver<'a>,
    pub(super) target: &'a LogTarget,
    pub(super) spec: &'a SalvageSpec,
    pub(super) source: ReadSource<'a>,
}

impl<'a> SalvagePlanner<'a> {
    /// Returns the repaired partition; `None` if it has no damage. `unresolved` receives the findings that no repair
    /// resolves. The reading pass starts at the snapshot before the offset `suspect`, or else at the start of the log.
    pub(super) fn plan(
        &self,
        suspect: Option<Offset>,
        unresolved: &mut Vec<Finding>,
        buffer: &mut WindowBuffer,
    ) -> Result<Option<RepairedLog>, SalvageFailure> {
        let cache = &self.driver.cache.salvages;
        let inputs = SalvageInputs::of(self.target, self.spec);
        let start = suspect.unwrap_or(Offset::ZERO);
        // A cached result is not used with a donor (another copy of the log), which can have changed, nor by `krescue
        // salvage`, which must read the disk. A plan that only tries out a repair may always use it.
        let may_reuse = self.driver.reader.context.is_trial || !(self.spec.has_donors() || self.spec.is_standalone);
        let cached = if may_reuse { cache.get(start, &inputs) } else { None };
        let result = cached.unwrap_or_else(|| {
            let mut unresolved = Vec::new();
            let repaired = self.read_and_repair(suspect, &mut unresolved, buffer);
            let result = SalvageResult { repaired, unresolved };
            if let Some(bytes) = result.heap_bytes() {
                cache.insert(start, inputs, &result, bytes);
            }
            result
        });
        *unresolved = result.unresolved;
        result.repaired
    }

    /// Reads the log and builds the repaired segments, indexes and leader epochs. It reads again from an earlier
    /// segment if the outcome of a transaction depends on that.
    fn read_and_repair(
        &self,
        suspect: Option<Offset>,
        unresolved: &mut Vec<Finding>,
        buffer: &mut WindowBuffer,
    ) -> Result<Option<RepairedLog>, SalvageFailure> {
        let inputs = &self.target.inputs;
        let others = self.spec.other_brokers(&inputs.topic_partition);
        let is_only_copy = self.spec.no_other_copy || others.as_ref().is_some_and(Vec::is_empty);
        let mut pass = SalvagePass::new(self.driver, self.spec, is_only_copy);
        let read = pass.read_log(self.source, suspect);
        if let Some(refusal) = pass.legacy_refusal.take() {
            return Err(refusal.into());
        }
        read?;
        if let Some(first) = pass.earlier_start() {
            return self.read_and_repair(Some(first), unresolved, buffer);
        }
        // A missing `.txnindex` proves a commit only if the whole log has no abort.
        if pass.skipped_segments > 0 && pass.transactions.first_in_doubt().is_some() && never_aborts(self.target, &pass)
        {
            return self.read_and_repair(None, unresolved, buffer);
        }
        unresolved.extend(self.missing_end_finding(&pass));
        unresolved.extend(pass.kept_ambiguous.iter().map(|(file, doubt)| {
            let text = format!("Keeps ambiguous data, as you decided: {}.", doubt.readings_text());
            Finding::new(FindingCode::SalvageEffect, Severity::Warning, text).file(file)
        }));
        let indexes = read_txn_indexes(self.driver.reader.storage, self.target, &pass);
        let has_wrong_index = || !corrected_txn_indexes(self.target, &pass, &indexes, |_| false).is_empty();
        // Only `krescue salvage` (`is_standalone`) repairs a transaction index whose segments are intact.
        if pass.damaged_segments.is_empty() && !(self.spec.is_standalone && has_wrong_index()) {
            return Ok(None);
        }
        let evidence = TransactionEvidence { indexes: &indexes, decisions: &self.spec.transactions };
        let markers = pass.transactions.decide_markers(&evidence).unwrap_or_else(|refusals| {
            pass.refusals.extend(refusals);
            Markers::new()
        });
        let salvage = self.build_salvage(&mut pass, &markers);
        if !is_only_copy {
            // Dropping records that another replica may still have is refused.
            pass.refusals.extend(check_drop(&salvage.lost_offsets(), others.as_deref(), inputs));
        }
        let notes = pass.donors.notes.iter().map(|note| {
            let text = format!("No batch was copied, because {note}.");
            Finding::new(FindingCode::ClusterNotAsked, Severity::Warning, text)
        });
        if !pass.refusals.is_empty() {
            return Err(SalvageFailure::Refused(pass.refusals.clone(), notes.collect()));
        }
        let mut findings = salvage_findings(&salvage, &self.client_effects(&pass, others.as_deref()));
        findings.extend(notes);
        pass.aborts.add_restored_markers(&markers);
        let files = self.side_files(&pass, &salvage, &indexes, buffer)?;
        Ok(Some(RepairedLog { salvage, files, findings, log_end: pass.end }))
    }

    /// Builds the new files other than segments: transaction indexes, offset and time indexes, and leader epochs.
    fn side_files(
        &self,
        pass: &SalvagePass<'_>,
        salvage: &Salvage,
        indexes: &TxnIndexes,
        buffer: &mut WindowBuffer,
    ) -> Result<Vec<RebuiltFile>, SalvageFailure> {
        let is_rewritten =
            |base| pass.damaged_segments.binary_search_by_key(&base, |segment| segment.base_offset).is_ok();
        let mut files = Vec::new();
        for (base, entries) in corrected_txn_indexes(self.target, pass, indexes, is_rewritten) {
            let content = StepContent::new(txn_index::encode(&entries));
            files.push(RebuiltFile { name: segment_file_name(base, FileKind::TxnIndex), content });
        }
        for (segment, rewrite) in pass.damaged_segments.iter().zip(&salvage.rewrites) {
            files.extend(self.check_and_reindex(segment, rewrite, buffer)?);
        }
        if let Some(entries) = repaired_epochs(salvage, &pass.log.epochs, &pass.seen_epochs) {
            let content = StepContent::new(leader_epoch_checkpoint::encode(&entries));
            files.push(RebuiltFile { name: LEADER_EPOCH_CHECKPOINT.to_owned(), content });
        }
        Ok(files)
    }

    /// Reports the offsets that are still missing after the last batch, in `krescue salvage` only. A recovery has its
    /// own finding for them.
    fn missing_end_finding(&self, pass: &SalvagePass<'_>) -> Option<Finding> {
        let end = pass.end.max(self.target.inputs.log_start_or_zero());
        // `continued_after` finds later offsets in a checkpoint or index. `accepted_end` is a loss already accepted.
        if !self.spec.is_standalone || !pass.log.continued_after(end) || self.target.accepted_end == Some(end) {
            return None;
        }
        let text = match pass.log.checkpoints.into_iter().flatten().max().filter(|offset| *offset > end) {
            Some(checkpointed) => format!(
                "No segment has the {}, but a checkpoint shows that this replica had them.",
                offsets_text([end, checkpointed.plus(-1)])
            ),
            None => {
                format!("No segment has the records from offset {end}, but an index shows that this replica had some.")
            }
        };
        let next = format!(
            "Copy them with --from PARTITION_DIR or --bootstrap HOST:PORT, or run {} for the next step.",
            CommandLine::preflight()
        );
        Some(Finding::new(FindingCode::SegmentMissing, Severity::Warning, text).offset(end).next(next))
    }

    /// Returns storage in which these files of the partition have their new contents.
    pub(super) fn patched_storage<'f>(
        &self,
        files: impl IntoIterator<Item = (&'f str, Vec<RewritePart>)>,
    ) -> PatchedStorage<'a> {
        let files = files.into_iter().map(|(name, parts)| (self.source.dir.join(name), parts));
        PatchedStorage {
            inner: self.driver.reader.storage,
            parts_by_file: files.collect(),
            content_lookup: Some(self.driver.reader.plan_contents.lookup()),
        }
    }

    fn build_salvage(&self, pass: &mut SalvagePass<'_>, markers: &Markers) -> Salvage {
        let mut ranges = std::mem::take(&mut pass.ranges);
        for range in &mut ranges {
            if let (RangeRepair::Drop { markers: restored }, Some([first, last])) = (&mut range.repair, range.offsets) {
                restored.extend(markers.range(first..=last).map(|(_, marker)| *marker));
            }
        }
        let transactions = &pass.transactions;
        let first_base = self.target.segments.first().map(|(base, _)| *base);
        let rewrites =
            pass.damaged_segments.iter().map(|segment| build_rewrite(self.source.dir, segment, pass, markers));
        Salvage {
            ranges,
            rewrites: rewrites.collect(),
            log_start: self.target.inputs.log_start_or_zero().max(first_base.unwrap_or_default()),
            // The count of lost records is exact if each lost offset was a record, and not a marker or compacted away.
            // A gap has `only_batch` if it is exactly one data batch, and so has no marker.
            is_exact: self.target.is_gapless
                && (!transactions.has_transactions() || transactions.gaps.iter().all(|gap| gap.only_batch.is_some())),
        }
    }

    /// Returns what the dropped offsets can mean for clients, such as split transactions or lost producer sequences.
    fn client_effects<'e>(&'e self, pass: &SalvagePass<'_>, others: Option<&'e [i32]>) -> ClientEffects<'e> {
        let transactions = &pass.transactions;
        let gaps = || transactions.gaps.iter();
        let may_be_transactional = |gap: &DroppedOffsets| {
            gap.only_batch.map_or(transactions.has_transactions(), |header| header.attributes.is_transactional())
        };
        let may_lose_sequence = |gap: &DroppedOffsets| {
            let is_idempotent = gap.only_batch.map_or(transactions.has_idempotent, |header| {
                header.producer_id.is_some() && !header.attributes.is_transactional()
            });
            is_idempotent && !transactions.has_snapshot_after(gap)
        };
        ClientEffects {
            topic: &self.target.inputs.topic_partition.topic,
            is_compacted: !self.target.is_gapless,
            splits_transactions: gaps().any(may_be_transactional),
            loses_sequences: gaps().any(may_lose_sequence),
            assumed_end: pass.is_end_assumed.then_some(pass.end),
            others,
        }
    }

    /// Scans a repaired segment as Kafka's recovery would. Returns its new indexes, if the old ones cannot stay.
    fn check_and_reindex(
        &self,
        segment: &DamagedSegment,
        rewrite: &Rewrite,
        buffer: &mut WindowBuffer,
    ) -> Result<Vec<RebuiltFile>, SalvageFailure> {
        let storage = self.patched_storage([(rewrite.file.as_str(), rewrite.parts.clone())]);
        let reader = SegmentReader { storage: &storage, stored_scans: None, ..*self.driver.reader };
        let driver = LogDriver { reader: &reader, ..*self.driver };
        let mut scan_to = |len| {
            let request = self.target.scan_request(segment.base_offset, len);
            driver.scan_repaired(self.source, &request, &rewrite.parts, buffer)
        };
        // The recovery needs the scan with the torn tail, so that one is tried first.
        let mut scan = scan_to(rewrite.valid_len + segment.tail)?;
        let stops_at_tail = scan.valid_up_to.0 == rewrite.valid_len
            && matches!(scan.stop, ScanStop::Torn | ScanStop::LengthTooSmall { .. } | ScanStop::CrcMismatch { .. });
        if segment.tail > 0 && !stops_at_tail {
            scan = scan_to(rewrite.valid_len)?;
        }
        let why = match &scan.stop {
            _ if stops_at_tail => None,
            ScanStop::EndOfFile => None,
            ScanStop::Fatal { cause } | ScanStop::ControlInvalid { cause } => Some(cause.as_str()),
            ScanStop::OffsetOverflow { .. } | ScanStop::OffsetsGoBack { .. } => Some("its offsets do not fit"),
            _ => Some("the disk returned other bytes on a second read"),
        };
        if let Some(why) = why {
            let cause =
                format!("Kafka would not accept the repaired {} at byte {}: {why}", rewrite.file, scan.valid_up_to);
            let next = format!("Choose another repair in {}.", CommandLine::recover());
            return Err(SalvageRefusal::new(cause, next).into());
        }
        if !segment.needs_indexes && scan.index_fault.is_none() {
            return Ok(Vec::new());
        }
        let indexes = [(FileKind::Index, scan.offset_index), (FileKind::TimeIndex, scan.time_index)];
        let files = indexes.into_iter().filter_map(|(kind, index)| {
            let RebuiltIndex::Bytes(bytes) = index else {
                return None;
            };
            let content = reader.plan_contents.keep_bytes(bytes);
            Some(RebuiltFile { name: segment_file_name(segment.base_offset, kind), content })
        });
        Ok(files.collect())
    }
}

/// Describes a repaired segment as a list of parts: the bytes that stay, alternating with their replacements.
fn build_rewrite(dir: &Path, segment: &DamagedSegment, pass: &SalvagePass<'_>, markers: &Markers) -> Rewrite {
    let fill = |gap: &DroppedOffsets| {
        let markers: Vec<_> = markers.range(gap.first..=gap.last).map(|(_, marker)| *marker).collect();
        let producers = pass.transactions.lost_last_batches.range(gap.first..=gap.last);
        let producers: Vec<_> = producers.map(|(_, producer)| *producer).collect();
        RewritePart::New(StepContent::new(gap_batches(dir, &pass.log, gap, &markers, &producers)))
    };
    let mut parts = Vec::new();
    let mut position = 0;
    for (place, replacement) in &segment.replacements {
        parts.extend(RewritePart::keeping_range(position..place.start, &segment.unreadable));
        match replacement {
            Replacement::Bytes(contents) => parts.extend(contents.iter().cloned().map(RewritePart::New)),
            Replacement::Gap(number) => parts.extend(pass.transactions.gaps.get(*number).map(fill)),
        }
        position = place.end;
    }
    parts.extend(RewritePart::keeping_range(position..segment.len, &segment.unreadable));
    Rewrite {
        file: segment_file_name(segment.base_offset, FileKind::Log),
        valid_len: parts.iter().map(RewritePart::size).sum::<u64>() - segment.tail,
        parts,
        unreadable: segment.unreadable.clone(),
    }
}

/// The transaction indexes of a partition, by base offset. The index of a lost segment is among them.
pub(super) type TxnIndexes = BTreeMap<Offset, TxnIndex>;

/// Checks whether neither a file nor a batch that was read shows an abort. A missing index then has no entries.
fn never_aborts(target: &LogTarget, pass: &SalvagePass<'_>) -> bool {
    let mut bases = target.segments.iter().map(|(base, _)| base).chain(&*pass.log.orphan_index_bases);
    pass.aborts.is_empty() && !bases.any(|base| target.has_file(*base, FileKind::TxnIndex))
}

fn segment_bounds(target: &LogTarget) -> impl Iterator<Item = (Offset, Option<Offset>)> {
    let bases = target.segments.iter().map(|(base, _)| *base);
    bases.clone().zip(bases.skip(1).map(Some).chain([None]))
}

pub(super) fn read_txn_indexes(storage: &dyn Storage, target: &LogTarget, pass: &SalvagePass<'_>) -> TxnIndexes {
    let lost = pass.log.orphan_index_bases.iter().map(|base| (*base, None));
    let all = segment_bounds(target).skip(pass.skipped_segments).chain(lost);
    let never_aborts = never_aborts(target, pass);
    let read = |(base, next): (Offset, Option<Offset>)| {
        let bytes = if target.has_file(base, FileKind::TxnIndex) {
            let path = target.file_path(base, FileKind::TxnIndex);
            let bytes = read_whole(storage, &path, limits::PRODUCER_SNAPSHOT.bytes());
            // Kafka creates the file with its first entry, so an empty one has lost some.
            bytes.ok().filter(|bytes| !bytes.is_empty())
        } else {
            // A segment without aborts has no such file. But the file can be deleted too, usually with the others.
            let has_others = target.has_file(base, FileKind::Index) && target.has_file(base, FileKind::TimeIndex);
            (never_aborts && has_others).then(Vec::new)
        };
        let offsets = base..next.unwrap_or(pass.end);
        (base, TxnIndex::new(bytes.as_deref(), offsets, target.is_flushed(next)))
    };
    all.map(read).collect()
}

/// Returns the correct entries of each `.txnindex` that does not match the ABORT markers. An index that Kafka rebuilds
/// at startup is left out, unless `is_rewritten` is true for its segment.
pub(super) fn corrected_txn_indexes(
    target: &LogTarget,
    pass: &SalvagePass<'_>,
    indexes: &TxnIndexes,
    is_rewritten: impl Fn(Offset) -> bool,
) -> Vec<(Offset, Vec<AbortedTxn>)> {
    let listed = indexes.values().flat_map(|index| &index.entries);
    let listed: BTreeMap<_, _> = listed.map(|abort| (abort.last_offset, *abort)).collect();
    // Kafka's startup keeps the indexes of such a segment, and rebuilds all others.
    let is_trusted = |base, next| target.is_flushed(next) && target.has_file(base, FileKind::Index);
    let checked = segment_bounds(target)
        .skip(pass.skipped_segments)
        .filter(|(base, next)| is_trusted(*base, *next) || is_rewritten(*base));
    let start = compacted_log_start(target, pass);
    let is_after_log_start = |abort: &&AbortedTxn| abort.last_offset >= start;
    let wrong = checked.filter_map(|(base, next)| {
        let offsets = base..next.unwrap_or(pass.end);
        let correct = pass.aborts.index_entries(offsets, &listed, &pass.transactions.gaps);
        let stored = &indexes.get(&base)?.entries;
        let lacks_only_cleaned_entries = || {
            stored.iter().all(|abort| correct.contains(abort))
                && stored.iter().filter(is_after_log_start).eq(correct.iter().filter(is_after_log_start))
        };
        let is_correct = *stored == correct || lacks_only_cleaned_entries();
        (!is_correct).then_some((base, correct))
    });
    wrong.collect()
}

/// Returns the log start offset of a compacted log, or 0 for any other. Kafka's cleaner drops the `.txnindex` entries
/// below that offset but keeps their records, so an index may lack those entries.
fn compacted_log_start(target: &LogTarget, pass: &SalvagePass<'_>) -> Offset {
    if target.is_gapless {
        return Offset::ZERO;
    }
    // The first leader epoch entry shows a new log start offset sooner than `log-start-offset-checkpoint` does. It
    // counts only if it is below the second segment.
    let second = target.segments.get(1).map(|(base, _)| *base);
    let by_epochs = pass.log.epochs.first().map(|entry| entry.start_offset).filter(|start| Some(*start) < second);
    target.inputs.log_start_or_zero().max(by_epochs.unwrap_or_default())
}
