//! Turns the repairs that a salvage has chosen for a partition's damaged ranges (see `inspect`) into the contents of
//! new files, and checks that Kafka's recovery accepts them. Nothing is written here. A *marker* is a transaction's
//! COMMIT or ABORT record, and a *gap* is the offsets of a dropped range.
//!
//! The new files include each transaction index that does not fit the partition's markers.

use std::collections::BTreeMap;
use std::path::Path;

use super::inspect::{DamagedSegment, Inspection, Replacement};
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
    ClientEffects, DroppedOffsets, RangeRepair, RestoredMarker, Rewrite, RewritePart, Salvage, SalvageRefusal,
    SideFile, TransactionEvidence, TxnIndex, check_drop, filling, findings, offsets_text, repaired_epochs,
};
use crate::terms::{CommandLine, Offset, limits};

type Markers = BTreeMap<Offset, RestoredMarker>;

/// A partition as it will be after its salvage.
#[derive(Clone)]
pub(super) struct Repaired {
    pub(super) salvage: Salvage,
    pub(super) files: Vec<SideFile>,
    pub(super) findings: Vec<Finding>,
    pub(super) log_end: Offset,
}

impl Repaired {
    /// Returns the parts of each file that changes, by its name.
    pub(super) fn new_files(&self) -> impl Iterator<Item = (&str, Vec<RewritePart>)> {
        let segments = self.salvage.rewrites.iter();
        let segments = segments.map(|rewrite| (rewrite.file.as_str(), rewrite.parts.clone()));
        let others = self.files.iter();
        segments.chain(others.map(|file| (file.name.as_str(), vec![RewritePart::New(file.content.clone())])))
    }
}

/// The result of a pass over a log.
#[derive(Clone)]
pub(in crate::engine) struct SalvageResult {
    repaired: Result<Option<Repaired>, SalvageFailure>,
    /// The findings that no repair resolves.
    left: Vec<Finding>,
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

/// Plans the salvage of one partition.
pub(super) struct SalvagePlanner<'a> {
    pub(super) driver: &'a LogDriver<'a>,
    pub(super) target: &'a LogTarget,
    pub(super) spec: &'a SalvageSpec,
    pub(super) source: ReadSource<'a>,
}

impl<'a> SalvagePlanner<'a> {
    /// Returns the repaired partition; `None` if it has no damage. `left` receives the findings that no repair
    /// resolves.
    ///
    /// The pass starts at the snapshot before the offset `suspect`. Without one, it reads the whole log.
    pub(super) fn plan(
        &self,
        suspect: Option<Offset>,
        left: &mut Vec<Finding>,
        buffer: &mut WindowBuffer,
    ) -> Result<Option<Repaired>, SalvageFailure> {
        let cache = &self.driver.cache.salvages;
        let inputs = SalvageInputs::of(self.target, self.spec);
        let start = suspect.unwrap_or(Offset::ZERO);
        // A cached result is not used with a donor (another copy of the log), which can have changed, nor by `krescue
        // salvage`, which must read the disk. A plan that only tries out a repair may always use it.
        let may_reuse = self.driver.reader.context.is_trial || !(self.spec.has_donors() || self.spec.is_standalone);
        let known = if may_reuse { cache.get(start, &inputs) } else { None };
        let result = known.unwrap_or_else(|| {
            let mut left = Vec::new();
            let repaired = self.read(suspect, &mut left, buffer);
            let result = SalvageResult { repaired, left };
            if let Some(bytes) = result.heap_bytes() {
                cache.insert(start, inputs, &result, bytes);
            }
            result
        });
        *left = result.left;
        result.repaired
    }

    /// Reads the log and builds the repaired segments, indexes and leader epochs. It reads again from an earlier
    /// segment if the outcome of a transaction depends on that.
    fn read(
        &self,
        suspect: Option<Offset>,
        left: &mut Vec<Finding>,
        buffer: &mut WindowBuffer,
    ) -> Result<Option<Repaired>, SalvageFailure> {
        let inputs = &self.target.inputs;
        let others = self.spec.others_of(&inputs.topic_partition);
        let is_only_copy = self.spec.no_other_copy || others.as_ref().is_some_and(Vec::is_empty);
        let mut found = Inspection::new(self.driver, self.spec, is_only_copy);
        let read = found.read_log(self.source, suspect);
        if let Some(refusal) = found.legacy.take() {
            return Err(refusal.into());
        }
        read?;
        if let Some(first) = found.earlier_start() {
            return self.read(Some(first), left, buffer);
        }
        // A missing `.txnindex` proves a commit only if the whole log has no abort.
        if found.skipped > 0 && found.transactions.first_in_doubt().is_some() && never_aborts(self.target, &found) {
            return self.read(None, left, buffer);
        }
        left.extend(self.missing_end(&found));
        left.extend(found.kept.iter().map(|(file, doubt)| {
            let text = format!("Keeps ambiguous data, as you decided: {}.", doubt.readings());
            Finding::new(FindingCode::SalvageEffect, Severity::Warning, text).file(file)
        }));
        let indexes = read_txn_indexes(self.driver.reader.storage, self.target, &found);
        let has_wrong_index = || !corrected_txn_indexes(self.target, &found, &indexes, |_| false).is_empty();
        if found.segments.is_empty() && !(self.spec.is_standalone && has_wrong_index()) {
            return Ok(None);
        }
        let evidence = TransactionEvidence { indexes: &indexes, decisions: &self.spec.transactions };
        let markers = found.transactions.markers(&evidence).unwrap_or_else(|refusals| {
            found.refusals.extend(refusals);
            Markers::new()
        });
        let salvage = self.salvage(&mut found, &markers);
        if !is_only_copy {
            found.refusals.extend(check_drop(&salvage.lost_offsets(), others.as_deref(), inputs));
        }
        let notes = found.donors.notes.iter().map(|note| {
            let text = format!("No batch was copied, because {note}.");
            Finding::new(FindingCode::ClusterNotAsked, Severity::Warning, text)
        });
        if !found.refusals.is_empty() {
            return Err(SalvageFailure::Refused(found.refusals.clone(), notes.collect()));
        }
        let mut findings = findings(&salvage, &self.effects(&found, others.as_deref()));
        findings.extend(notes);
        found.aborts.restore(&markers);
        let is_rewritten = |base| found.segments.binary_search_by_key(&base, |segment| segment.base_offset).is_ok();
        let corrected = corrected_txn_indexes(self.target, &found, &indexes, is_rewritten);
        let txn_index = |(base, entries): (Offset, Vec<_>)| SideFile {
            name: segment_file_name(base, FileKind::TxnIndex),
            content: StepContent::new(txn_index::encode(&entries)),
        };
        let mut files: Vec<_> = corrected.into_iter().map(txn_index).collect();
        for (segment, rewrite) in found.segments.iter().zip(&salvage.rewrites) {
            files.extend(self.check_segment(segment, rewrite, buffer)?);
        }
        let epochs = repaired_epochs(&salvage, &found.log.epochs, &found.seen_epochs);
        files.extend(epochs.map(|entries| SideFile {
            name: LEADER_EPOCH_CHECKPOINT.to_owned(),
            content: StepContent::new(leader_epoch_checkpoint::encode(&entries)),
        }));
        Ok(Some(Repaired { salvage, files, findings, log_end: found.end }))
    }

    /// Reports the offsets that are still missing after the last batch. A recovery reports them by itself.
    fn missing_end(&self, found: &Inspection<'_>) -> Option<Finding> {
        let end = found.end.max(self.target.inputs.log_start_or_zero());
        if !self.spec.is_standalone || !found.log.continued_after(end) || self.target.accepted_end == Some(end) {
            return None;
        }
        let text = match found.log.checkpoints.into_iter().flatten().max().filter(|offset| *offset > end) {
            Some(known) => format!(
                "No segment has the {}, but a checkpoint shows that this replica had them.",
                offsets_text([end, known.plus(-1)])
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
    pub(super) fn patched<'f>(
        &self,
        files: impl IntoIterator<Item = (&'f str, Vec<RewritePart>)>,
    ) -> PatchedStorage<'a> {
        let files = files.into_iter().map(|(name, parts)| (self.source.dir.join(name), parts));
        PatchedStorage {
            inner: self.driver.reader.storage,
            files: files.collect(),
            contents: Some(self.driver.reader.contents.lookup()),
        }
    }

    fn salvage(&self, found: &mut Inspection<'_>, markers: &Markers) -> Salvage {
        let mut ranges = std::mem::take(&mut found.ranges);
        for range in &mut ranges {
            if let (RangeRepair::Drop { markers: inside }, Some([first, last])) = (&mut range.repair, range.offsets) {
                inside.extend(markers.range(first..=last).map(|(_, marker)| *marker));
            }
        }
        let transactions = &found.transactions;
        let first_base = self.target.segments.first().map(|(base, _)| *base);
        Salvage {
            ranges,
            rewrites: found.segments.iter().map(|segment| rewrite(self.source.dir, segment, found, markers)).collect(),
            log_start: self.target.inputs.log_start_or_zero().max(first_base.unwrap_or_default()),
            is_exact: self.target.is_gapless
                && (!transactions.exist() || transactions.gaps.iter().all(|gap| gap.only_batch.is_some())),
        }
    }

    /// Returns what the dropped offsets can mean for clients, such as split transactions or lost producer sequences.
    fn effects<'e>(&'e self, found: &Inspection<'_>, others: Option<&'e [i32]>) -> ClientEffects<'e> {
        let transactions = &found.transactions;
        let gaps = || transactions.gaps.iter();
        let may_be_transactional = |gap: &DroppedOffsets| {
            gap.only_batch.map_or(transactions.exist(), |header| header.attributes.is_transactional())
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
            assumed_end: found.is_end_assumed.then_some(found.end),
            others,
        }
    }

    /// Scans a repaired segment as Kafka's recovery would. Returns its new indexes, if the old ones cannot stay.
    fn check_segment(
        &self,
        segment: &DamagedSegment,
        rewrite: &Rewrite,
        buffer: &mut WindowBuffer,
    ) -> Result<Vec<SideFile>, SalvageFailure> {
        let storage = self.patched([(rewrite.file.as_str(), rewrite.parts.clone())]);
        let reader = SegmentReader { storage: &storage, scans: None, ..*self.driver.reader };
        let driver = LogDriver { reader: &reader, ..*self.driver };
        let mut scan_to = |len| {
            let request = self.target.scan_of(segment.base_offset, len);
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
            let content = reader.contents.keep_bytes(bytes);
            Some(SideFile { name: segment_file_name(segment.base_offset, kind), content })
        });
        Ok(files.collect())
    }
}

/// Describes a repaired segment as a list of parts: the bytes that stay, alternating with their replacements.
fn rewrite(dir: &Path, segment: &DamagedSegment, found: &Inspection<'_>, markers: &Markers) -> Rewrite {
    let fill = |gap: &DroppedOffsets| {
        let markers: Vec<_> = markers.range(gap.first..=gap.last).map(|(_, marker)| *marker).collect();
        let producers = found.transactions.last_batches.range(gap.first..=gap.last);
        let producers: Vec<_> = producers.map(|(_, producer)| *producer).collect();
        RewritePart::New(StepContent::new(filling(dir, &found.log, gap, &markers, &producers)))
    };
    let mut parts = Vec::new();
    let mut position = 0;
    for (place, replacement) in &segment.replacements {
        parts.extend(RewritePart::keeping(position..place.start, &segment.unreadable));
        match replacement {
            Replacement::Bytes(contents) => parts.extend(contents.iter().cloned().map(RewritePart::New)),
            Replacement::Gap(number) => parts.extend(found.transactions.gaps.get(*number).map(fill)),
        }
        position = place.end;
    }
    parts.extend(RewritePart::keeping(position..segment.len, &segment.unreadable));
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
fn never_aborts(target: &LogTarget, found: &Inspection<'_>) -> bool {
    let mut bases = target.segments.iter().map(|(base, _)| base).chain(&*found.log.leftovers);
    found.aborts.is_empty() && !bases.any(|base| target.has(*base, FileKind::TxnIndex))
}

/// Returns the base offset of each segment with that of the next one.
fn bounds(target: &LogTarget) -> impl Iterator<Item = (Offset, Option<Offset>)> {
    let bases = target.segments.iter().map(|(base, _)| *base);
    bases.clone().zip(bases.skip(1).map(Some).chain([None]))
}

pub(super) fn read_txn_indexes(storage: &dyn Storage, target: &LogTarget, found: &Inspection<'_>) -> TxnIndexes {
    let lost = found.log.leftovers.iter().map(|base| (*base, None));
    let all = bounds(target).skip(found.skipped).chain(lost);
    let never_aborts = never_aborts(target, found);
    let read = |(base, next): (Offset, Option<Offset>)| {
        let bytes = if target.has(base, FileKind::TxnIndex) {
            let path = target.file_path(base, FileKind::TxnIndex);
            let bytes = read_whole(storage, &path, limits::PRODUCER_SNAPSHOT.bytes());
            // Kafka creates the file with its first entry, so an empty one has lost some.
            bytes.ok().filter(|bytes| !bytes.is_empty())
        } else {
            // A segment without aborts has no such file. But the file can be deleted too, usually with the others.
            let has_others = target.has(base, FileKind::Index) && target.has(base, FileKind::TimeIndex);
            (never_aborts && has_others).then(Vec::new)
        };
        let offsets = base..next.unwrap_or(found.end);
        (base, TxnIndex::new(bytes.as_deref(), offsets, target.is_flushed(next)))
    };
    all.map(read).collect()
}

/// Returns the correct entries of each `.txnindex` that does not match the ABORT markers. An index that Kafka rebuilds
/// at startup is left out, unless `is_rewritten` is true for its segment.
pub(super) fn corrected_txn_indexes(
    target: &LogTarget,
    found: &Inspection<'_>,
    indexes: &TxnIndexes,
    is_rewritten: impl Fn(Offset) -> bool,
) -> Vec<(Offset, Vec<AbortedTxn>)> {
    let listed = indexes.values().flat_map(|index| &index.entries);
    let listed: BTreeMap<_, _> = listed.map(|abort| (abort.last_offset, *abort)).collect();
    let is_kept = |base, next| target.is_flushed(next) && target.has(base, FileKind::Index);
    let checked =
        bounds(target).skip(found.skipped).filter(|(base, next)| is_kept(*base, *next) || is_rewritten(*base));
    let start = cleaned_from(target, found);
    let is_served = |abort: &&AbortedTxn| abort.last_offset >= start;
    let wrong = checked.filter_map(|(base, next)| {
        let offsets = base..next.unwrap_or(found.end);
        let right = found.aborts.entries(offsets, &listed, &found.transactions.gaps);
        let stored = &indexes.get(&base)?.entries;
        let is_right = *stored == right
            || stored.iter().all(|abort| right.contains(abort))
                && stored.iter().filter(is_served).eq(right.iter().filter(is_served));
        (!is_right).then_some((base, right))
    });
    wrong.collect()
}

/// Returns the log start offset of a compacted log. The cleaner drops the entries before it, but not their records.
fn cleaned_from(target: &LogTarget, found: &Inspection<'_>) -> Offset {
    if target.is_gapless {
        return Offset::ZERO;
    }
    // The leader epochs show a new start in the first segment before the checkpoint does.
    let second = target.segments.get(1).map(|(base, _)| *base);
    let by_epochs = found.log.epochs.first().map(|entry| entry.start_offset).filter(|start| Some(*start) < second);
    target.inputs.log_start_or_zero().max(by_epochs.unwrap_or_default())
}
