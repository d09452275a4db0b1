//! Plans the salvage of one partition. A *salvage* restores damaged batches, or drops them, and keeps the valid records
//! after them, which Kafka would truncate. It runs alone (`krescue salvage`, called *standalone*), or before the
//! partition's recovery if the operator has chosen that repair.
//!
//! `assess_damage` runs the salvage's reading *pass* for `verify`, `scan` and `preflight`, so that they agree with it.

mod donors;
mod inspect;
mod repaired;
pub(super) mod spec;

use std::collections::{BTreeMap, HashMap};

use self::donors::Donors;
use self::inspect::SalvagePass;
use self::repaired::{RepairedLog, SalvagePlanner, corrected_txn_indexes, read_txn_indexes};
use self::spec::{AcknowledgedCut, SalvageSpec};
use super::planning::log_damage::ScannedDamage;
use super::planning::log_driver::LogDriver;
use super::planning::log_target::LogTarget;
use crate::disk::{DiskError, Storage, WindowBuffer};
use crate::engine::EngineError;
use crate::engine::read::evidence::{gap_before_first_segment, is_deleting_before};
use crate::engine::read::log_reader::{ReadFailure, ReadSource, SegmentReader};
use crate::engine::read::patched::PatchedStorage;
use crate::format::file_name::{DirName, FileKind, PartitionFile, segment_file_name};
use crate::log::{DamagedRange, Finding, FindingCode, OffsetGap, RangeDoubt};
use crate::plan::salvage::{RewritePart, Salvage, SalvageRefusal, TransactionEvidence, append_recovery, salvage_steps};
use crate::plan::{DirEntry, EntryKind, FileStamp, OnLoss, PartitionPlan, Step, Verdict};
use crate::terms::{CommandLine, FileError, Offset, Order};

pub(super) use repaired::SalvageResult;
pub(super) use spec::SalvageInputs;

/// An offset in the last segment of any log.
const LAST_SEGMENT: Offset = Offset(i64::MAX);

/// Why a partition is not salvaged.
#[derive(Debug, Clone)]
enum SalvageFailure {
    Read(ReadFailure),
    /// The reasons, and further findings that help to understand them.
    Refused(Vec<SalvageRefusal>, Vec<Finding>),
}

impl From<ReadFailure> for SalvageFailure {
    fn from(failure: ReadFailure) -> Self {
        Self::Read(failure)
    }
}

impl From<DiskError> for SalvageFailure {
    fn from(error: DiskError) -> Self {
        Self::Read(error.into())
    }
}

impl From<SalvageRefusal> for SalvageFailure {
    fn from(refusal: SalvageRefusal) -> Self {
        Self::Refused(vec![refusal], Vec::new())
    }
}

/// Returns the plan of a partition whose decision is [`OnLoss::Salvage`].
///
/// In a recovery, a partition that has no damage or cannot be salvaged gets the plan that it has without a decision.
pub(super) fn plan_salvage(
    driver: &LogDriver<'_>,
    spec: &SalvageSpec,
    damage: &mut ScannedDamage,
    buffer: &mut WindowBuffer,
) -> Result<PartitionPlan, EngineError> {
    let mut target = driver.target.clone();
    // Plan as if no repair were chosen, because that plan is the fallback.
    target.inputs.on_loss = OnLoss::Ask;
    let driver = LogDriver { target: &target, ..*driver };
    let lost_start = if spec.is_standalone { missing_start_finding(driver.reader.storage, &target) } else { None };
    // A trial plan only shows whether a suggested repair would work.
    let is_trial = driver.reader.context.is_trial;
    // `krescue salvage` reads the whole log. Any other salvage first scans as Kafka would, to find where the damage is.
    let reads_whole_log = spec.is_standalone && !is_trial;
    let scanned = if reads_whole_log { None } else { Some(driver.plan_recovery(damage, buffer)?) };
    let suspect = scanned.as_ref().map(|plan| damage.first_suspect_offset(plan).unwrap_or(LAST_SEGMENT));
    let mut unresolved = Vec::new();
    let mut salvaged = try_salvage(&driver, spec, suspect, &mut unresolved, buffer);
    // If the pass near the suspect offset found nothing, read the whole log. The operator or a verification may know of
    // damage that the scan does not see.
    let is_trial_of_recovery = is_trial && !spec.is_standalone;
    if matches!(salvaged, Ok(None)) && !reads_whole_log && !is_trial_of_recovery {
        salvaged = try_salvage(&driver, spec, None, &mut unresolved, buffer);
    }
    let missing_end = unresolved.iter().find(|finding| finding.code == FindingCode::SegmentMissing);
    let early_end = missing_end.and_then(|finding| finding.offset);
    unresolved.splice(0..0, lost_start);
    let (refusals, notes) = match salvaged {
        Ok(Some(mut plan)) => {
            plan.findings.extend(unresolved);
            return Ok(plan);
        }
        Ok(None) => (Vec::new(), Vec::new()),
        Err(SalvageFailure::Refused(refusals, notes)) => (refusals, notes),
        Err(SalvageFailure::Read(failure)) => return Ok(damage.unreadable_plan(&target, failure.into_file_error()?)),
    };
    let mut plan = match (scanned, refusals.first()) {
        (Some(plan), _) if !spec.is_standalone => plan,
        (_, Some(first)) => target.plan_with_unread_segments(Verdict::Refused { cause: first.cause.clone() }),
        // The report of lost records counts the missing offsets from this log end offset.
        (_, None) => PartitionPlan { log_end_offset: early_end, ..target.plan_with_unread_segments(Verdict::Nothing) },
    };
    let others = spec.other_brokers(&target.inputs.topic_partition);
    let is_only_copy = spec.no_other_copy || others.is_some_and(|brokers| brokers.is_empty());
    let refusals = refusals.iter().map(|refusal| refusal.finding(is_only_copy));
    plan.findings.extend(refusals.chain(notes).chain(unresolved));
    Ok(plan)
}

/// Estimates the bytes that [`plan_salvage`] reads: the pass, and the check of one repaired segment. In a recovery,
/// Kafka's scan comes first, and the pass is assumed to read the same segments again.
pub(super) fn expected_bytes(target: &LogTarget, spec: &SalvageSpec) -> u64 {
    let largest = target.segments.iter().map(|(_, len)| *len).max().unwrap_or(0);
    if spec.is_standalone || target.startup_scan_bytes == 0 {
        target.log_bytes() + largest
    } else {
        2 * target.startup_scan_bytes + largest.min(target.startup_scan_bytes)
    }
}

/// Reports the offsets that are lost before the first segment. No repair can bring them back.
pub(super) fn missing_start_finding(storage: &dyn Storage, target: &LogTarget) -> Option<Finding> {
    let (first, _) = *target.segments.first().filter(|(base, _)| base.0 > 0)?;
    let log = target.read_log_context(storage);
    let log_start = target.inputs.log_start_or_zero();
    let names = target.entries.iter().map(|file| file.stamp.name.as_str());
    let epochs_may_lag = target.is_tiered || is_deleting_before(names, first);
    let gap = gap_before_first_segment(&log, first, log_start, epochs_may_lag)?;
    let text = format!(
        "Offsets {} to {} are in no segment. An index or leader-epoch-checkpoint still has them, so Kafka did not \
         delete them. Consumers start after the gap.",
        gap.from,
        gap.to.plus(-1)
    );
    Some(Finding { text, ..gap.finding() }.next(OffsetGap::NEXT))
}

/// Returns a salvage in place of `plan`, if that plan would cut only damaged records below the high watermark and the
/// salvage keeps them all.
pub(super) fn keep_acknowledged(
    driver: &LogDriver<'_>,
    spec: &SalvageSpec,
    damage: &ScannedDamage,
    plan: PartitionPlan,
    buffer: &mut WindowBuffer,
) -> Result<PartitionPlan, EngineError> {
    let cuts_only_damage = matches!(&plan.verdict, Verdict::Ask(ask)
        if ask.lost_records == Some(0) && ask.lost_segments == 0);
    let is_undecided = driver.target.inputs.on_loss == OnLoss::Ask;
    if spec.on_acknowledged_cut != AcknowledgedCut::SalvageOrAsk || !is_undecided || !cuts_only_damage {
        return Ok(plan);
    }
    let loses_nothing = |salvaged: &PartitionPlan| {
        let lost = salvaged.verdict.salvage().map(Salvage::lost_records);
        lost == Some(0) && salvaged.log_end_offset >= salvaged.high_watermark
    };
    let suspect = damage.first_suspect_offset(&plan).unwrap_or(LAST_SEGMENT);
    match try_salvage(driver, spec, Some(suspect), &mut Vec::new(), buffer) {
        Ok(Some(salvaged)) if loses_nothing(&salvaged) => Ok(salvaged),
        Err(SalvageFailure::Read(ReadFailure::Cancelled)) => Err(EngineError::Cancelled),
        // Keep the plan that asks the operator. Its repair options show what a salvage would lose, or why it is
        // refused.
        _ => Ok(plan),
    }
}

/// Returns the plan that repairs the partition; `None` if there is nothing to repair. Reading starts near the offset
/// `suspect`, or at the start of the log without one. `unresolved` receives the findings that no repair resolves.
fn try_salvage(
    driver: &LogDriver<'_>,
    spec: &SalvageSpec,
    suspect: Option<Offset>,
    unresolved: &mut Vec<Finding>,
    buffer: &mut WindowBuffer,
) -> Result<Option<PartitionPlan>, SalvageFailure> {
    let reader = driver.reader;
    let target = driver.target;
    if matches!(target.parsed_name, DirName::Delete(_)) {
        return Ok(None);
    }
    let mut names = target.entries.iter().map(|file| &file.stamp.name);
    if let Some(name) = names.find(|name| matches!(PartitionFile::parse(name), PartitionFile::Swap { .. })) {
        let cause = format!("Kafka would replace segments with {name} at startup");
        let next = format!("Finish that compaction with {} first.", CommandLine::recover());
        return Err(SalvageRefusal::new(cause, next).into());
    }
    let dir = target.path();
    let source = ReadSource::with_progress(&dir, reader.context, target.dir_index);
    let unchanged = target.plan_with_unread_segments(Verdict::Nothing);
    // A log that has lost all its segments is repaired like one whose only segment is empty.
    let stand_in = stand_in_base_offset(reader, target, spec);
    let files = stand_in.map(|base| (dir.join(segment_file_name(base, FileKind::Log)), Vec::new()));
    let storage =
        PatchedStorage { inner: reader.storage, parts_by_file: files.into_iter().collect(), content_lookup: None };
    let emptied = stand_in.map(|base| {
        let target = LogTarget { segments: vec![(base, 0)], ..target.clone() };
        (SegmentReader { storage: &storage, stored_scans: None, ..*reader }, target)
    });
    let (reader, target) = emptied.as_ref().map_or((reader, target), |(reader, target)| (reader, target));
    let driver = &LogDriver { reader, target, ..*driver };
    let planner = SalvagePlanner { driver, target, spec, source };
    let Some(repaired) = planner.plan(suspect, unresolved, buffer)? else {
        return Ok(None);
    };
    let stamps = target.entries.iter().map(|file| (file.stamp.name.as_str(), file.stamp.len));
    let lens: HashMap<&str, u64> = stamps.collect();
    let mut steps = salvage_steps(&repaired.salvage.rewrites, &repaired.files, |name| lens.get(name).copied());
    let plan = if spec.is_standalone {
        PartitionPlan {
            log_start_offset: Some(repaired.salvage.log_start),
            log_end_offset: Some(repaired.log_end),
            ..unchanged
        }
    } else {
        PartitionPlan { stamps: unchanged.stamps, ..plan_recovery(driver, &planner, &repaired, &mut steps, buffer)? }
    };
    Ok(Some(PartitionPlan {
        verdict: Verdict::Salvage(Box::new(repaired.salvage)),
        findings: [repaired.findings, plan.findings].concat(),
        steps,
        ..plan
    }))
}

/// Returns the base offset for an empty segment that stands in for the lost ones, if the log has no segment left.
fn stand_in_base_offset(reader: &SegmentReader<'_>, target: &LogTarget, spec: &SalvageSpec) -> Option<Offset> {
    if !target.segments.is_empty() {
        return None;
    }
    let first_index = target.entries.iter().find_map(|file| match PartitionFile::parse(&file.stamp.name) {
        PartitionFile::Segment { offset, kind } if kind.is_index() => Some(offset),
        _ => None,
    });
    let first_epoch_start = || target.read_log_context(reader.storage).epochs.first().map(|entry| entry.start_offset);
    let start = first_index.or_else(first_epoch_start).unwrap_or_default().max(target.inputs.log_start_or_zero());
    // The log start offset can be inside a batch, and a donor (another copy) need not have the batches before that one.
    let in_donor = if start.0 > 0 { Donors::new(reader, target, spec).batch_start(start) } else { None };
    Some(in_donor.or(first_index).unwrap_or(start))
}

/// Plans Kafka's recovery of the repaired files, and adds its steps to `steps`.
fn plan_recovery(
    driver: &LogDriver<'_>,
    planner: &SalvagePlanner<'_>,
    repaired: &RepairedLog,
    steps: &mut Vec<Step>,
    buffer: &mut WindowBuffer,
) -> Result<PartitionPlan, SalvageFailure> {
    let storage = planner.patched_storage(repaired.new_files());
    let reader = SegmentReader { storage: &storage, stored_scans: None, ..*driver.reader };
    let target = repaired_target(driver.target, repaired);
    // Other workers would read the damaged files, so nothing is read ahead.
    let driver = LogDriver {
        reader: &reader,
        target: &target,
        scans_ahead: 0,
        planned_salvage: Some(&repaired.salvage),
        ..*driver
    };
    let mut damage = ScannedDamage::default();
    let mut plan = driver.plan_recovery(&mut damage, buffer).map_err(|_| ReadFailure::Cancelled)?;
    if let Some(error) = damage.read_error {
        return Err(ReadFailure::Unreadable(error).into());
    }
    let cause = match &plan.verdict {
        Verdict::Nothing | Verdict::Recover => {
            append_recovery(steps, std::mem::take(&mut plan.steps))?;
            return Ok(plan);
        }
        Verdict::Refused { cause } => format!("Kafka still could not load the partition: {cause}"),
        _ => "Kafka would still delete valid records for another reason".to_owned(),
    };
    Err(SalvageRefusal::new(cause, "Choose another repair.").into())
}

/// Returns the partition with the listing that it has after its salvage.
fn repaired_target(target: &LogTarget, repaired: &RepairedLog) -> LogTarget {
    let files = repaired.new_files();
    let mut lens: BTreeMap<&str, u64> =
        files.map(|(name, parts)| (name, parts.iter().map(RewritePart::size).sum())).collect();
    let mut target = target.clone();
    // The recovery of the repaired files does not ask again about a lost tail. The salvage reports that loss itself.
    target.protects_acknowledged = false;
    for (base, len) in &mut target.segments {
        *len = lens.get(segment_file_name(*base, FileKind::Log).as_str()).copied().unwrap_or(*len);
    }
    for DirEntry { stamp, .. } in &mut target.entries {
        stamp.len = lens.remove(stamp.name.as_str()).unwrap_or(stamp.len);
    }
    target.entries.extend(lens.into_iter().map(|(name, len)| DirEntry {
        kind: EntryKind::File,
        stamp: FileStamp { name: name.to_owned(), inode: 0, len, mtime_ns: 0 },
    }));
    target.entries.order_by(|a, b| a.stamp.name.cmp(&b.stamp.name));
    target
}

/// A damaged byte range of a segment.
#[derive(Debug, Clone, Copy)]
pub(super) struct AssessedRange {
    /// The base offset of its segment.
    pub(super) segment: Offset,
    pub(super) range: DamagedRange,
    /// The base offset in its first header, if it has one.
    pub(super) stored_offset: Option<Offset>,
    /// The offset after it, also at the end of the log.
    pub(super) next_offset: Offset,
    /// Whether checksums and neighbors restore all its bytes.
    pub(super) is_repairable: bool,
}

impl AssessedRange {
    pub(super) fn doubt(&self) -> Option<RangeDoubt> {
        if self.is_repairable { None } else { self.range.doubt }
    }
}

/// Everything in a log that is not intact. A torn tail is not part of it.
#[derive(Debug, Clone, Default)]
pub(super) struct DamageAssessment {
    pub(super) ranges: Vec<AssessedRange>,
    /// The segments whose `.txnindex` does not fit their markers, and is not rebuilt at startup.
    pub(super) wrong_txn_indexes: Vec<Offset>,
}

/// Reads the log from the snapshot before `suspect`, or all of it. The inner error says why it could not be read.
pub(super) fn assess_damage(
    driver: &LogDriver<'_>,
    suspect: Option<Offset>,
) -> Result<Result<DamageAssessment, FileError>, EngineError> {
    let reader = driver.reader;
    let target = driver.target;
    let spec = SalvageSpec::default();
    let dir = target.path();
    let cache = &driver.cache.assessments;
    let inputs = SalvageInputs::of(target, &spec);
    if let Some(cached) = suspect.and_then(|base| cache.get(base, &inputs)) {
        return Ok(Ok(cached));
    }
    // `false` is `is_only_copy`: offsets that are missing at the end of the log do not count as damage.
    let mut pass = SalvagePass::new(driver, &spec, false);
    let is_complete = match pass.read_log(ReadSource::without_progress(&dir), suspect) {
        Ok(()) => true,
        Err(SalvageFailure::Refused(..)) => false,
        Err(SalvageFailure::Read(failure)) => return failure.into_file_error().map(Err),
    };
    // A transaction that began before the part that was read may have lost its marker, so read again from its start.
    if let Some(first) = pass.earlier_start() {
        return assess_damage(driver, Some(first));
    }
    let mut wrong = Vec::new();
    if is_complete {
        let indexes = read_txn_indexes(reader.storage, target, &pass);
        let evidence = TransactionEvidence { indexes: &indexes, decisions: &spec.transactions };
        let markers = pass.transactions.decide_markers(&evidence).unwrap_or_default();
        pass.aborts.add_restored_markers(&markers);
        wrong = corrected_txn_indexes(target, &pass, &indexes, |_| false);
    }
    // The salvage of a segment with lost offsets rewrites its `.txnindex` anyway, so that index is not reported.
    let gaps = &pass.transactions.gaps;
    let wrong = wrong.into_iter().map(|(base, _)| base);
    let wrong = wrong.filter(|base| gaps.binary_search_by_key(base, |gap| gap.segment_base).is_err());
    let assessment = DamageAssessment { wrong_txn_indexes: wrong.collect(), ranges: pass.assessed_ranges };
    if let Some(suspect) = suspect {
        let bytes = size_of_val(assessment.ranges.as_slice());
        cache.insert(suspect, inputs, &assessment, bytes);
    }
    Ok(Ok(assessment))
}
