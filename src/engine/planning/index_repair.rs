//! Plans the rebuild of corrupt indexes that startup does not check: below the recovery point, or after a clean
//! shutdown.
//!
//! Such an index only causes harm when the running broker looks up a position in it. Recovery leaves it unchanged, as
//! Kafka does.

use std::collections::BTreeSet;
use std::path::Path;

use super::bad_sectors::is_unreadable_index;
use super::dir_plan::unreadable_dir_plan;
use super::discover::{DirFactsResult, discover_partitions};
use super::log_target::LogTarget;
use super::plan_spec::PlanSpec;
use crate::disk::{ReadRateLimiter, RealStorage, Storage, WindowBuffer};
use crate::engine::job::context::JobContext;
use crate::engine::read::dir_facts::DirFacts;
use crate::engine::read::gaps::check_all_readable;
use crate::engine::read::log_reader::{ReadFailure, ReadSource, SegmentReader};
use crate::engine::store::contents::PlanContents;
use crate::engine::store::plan_store::{DraftPlan, PlanStore};
use crate::engine::{EngineError, JobEvent};
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::log::{Finding, FindingCode, RebuiltIndex, ScanStop, Severity};
use crate::plan::{
    EntryKind, HandOver, LogDirPlan, PartitionPlan, PlanKind, Quarantine, RecoveryPlan, Step, StepAction, StepContent,
    Verdict, WrongIndex,
};
use crate::terms::{CommandLine, FileError, Offset, Order};

/// The offset index is removed first, because only its absence makes Kafka scan the segment.
const INDEXES: [FileKind; 3] = [FileKind::Index, FileKind::TimeIndex, FileKind::TxnIndex];

/// Plans to rebuild each index as Kafka would if it were missing (`LogSegment.recover`). Nothing is changed. A segment
/// that cannot be scanned to its end keeps its indexes and gets a finding.
/// Problems in the log dirs are not errors: an unreadable partition stays unchanged and gets a finding.
pub(crate) fn plan_index_rebuild(spec: &PlanSpec, wrong: &BTreeSet<WrongIndex>) -> Result<DraftPlan, EngineError> {
    let storage = &RealStorage;
    let context = JobContext::new(&spec.log_dirs, Box::new(|_: JobEvent| ()));
    let contents = PlanContents::new(spec.state_dir.as_deref().map(PlanStore::new));
    let rate_limit = &ReadRateLimiter::unlimited();
    let reader = SegmentReader {
        storage,
        context: &context,
        plan_contents: &contents,
        rate_limit,
        is_broker_running: false,
        stored_scans: None,
    };
    let dirs: Vec<DirFactsResult> = spec.log_dirs.iter().map(|path| read_dir(storage, path)).collect();
    let found = discover_partitions(spec, &dirs);
    let unscanned = found.unscanned_plans.into_iter();
    let mut by_dir: Vec<Vec<_>> = unscanned.map(|plans| plans.into_iter().map(as_skipped).collect()).collect();
    for mut target in found.targets {
        let files = wrong_files_of(wrong, &target);
        let mut plan = target.empty_plan(nothing_to_repair());
        if files.is_empty() {
            plan = as_skipped(plan);
        } else {
            match storage.list(&target.path()) {
                Ok(listed) => {
                    target.set_listing(None, listed);
                    plan = plan_rebuild(&reader, &target, &files)?;
                }
                Err(error) => plan.findings.push(unreadable_finding(&error.to_file_error())),
            }
            contents.keep_step_contents(&mut plan);
        }
        if let Some(plans) = by_dir.get_mut(target.dir_index) {
            plans.push(plan);
        }
    }
    let log_dirs = dirs.into_iter().zip(by_dir).zip(&spec.log_dirs);
    let log_dirs = log_dirs
        .map(|((dir, plans), path)| match dir {
            Err(finding) => unreadable_dir_plan(path.clone(), *finding),
            Ok(facts) => repair_dir_plan(facts, plans),
        })
        .collect();
    let plan = RecoveryPlan { hand_over: HandOver::None, ..spec.build_plan(PlanKind::Mend, log_dirs) };
    Ok(DraftPlan { plan, staging: contents.into_staging() })
}

fn read_dir(storage: &dyn Storage, path: &Path) -> DirFactsResult {
    let facts = DirFacts::read(storage, path);
    facts.map_err(|error| Box::new(Finding::of_error(FindingCode::LogDir, Severity::Fatal, &error.to_file_error())))
}

/// Builds a log dir plan that leaves the checkpoints and the marker unchanged.
fn repair_dir_plan(facts: DirFacts, mut partitions: Vec<PartitionPlan>) -> LogDirPlan {
    partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
    LogDirPlan { stop: facts.stop_state, partitions, stamps: facts.stamps, ..LogDirPlan::empty(facts.path) }
}

fn nothing_to_repair() -> Verdict {
    Verdict::Skipped { why: "nothing to repair".to_owned() }
}

fn as_skipped(plan: PartitionPlan) -> PartitionPlan {
    PartitionPlan::of(plan.dir_name, plan.topic_partition, nothing_to_repair())
}

fn unreadable_finding(cause: &FileError) -> Finding {
    Finding::of_error(FindingCode::Unreadable, Severity::Fatal, cause)
}

fn wrong_files_of(wrong: &BTreeSet<WrongIndex>, target: &LogTarget) -> BTreeSet<String> {
    let first = WrongIndex { log_dir: target.log_dir.clone(), dir_name: target.dir_name.clone(), file: String::new() };
    wrong
        .range(first..)
        .take_while(|index| index.log_dir == target.log_dir && index.dir_name == target.dir_name)
        .map(|index| index.file.clone())
        .collect()
}

/// Plans the repair of the named `files` of one partition. An offset or time index is rewritten from a scan of its
/// segment. A transaction index or a snapshot is only deleted, so that the next recovery rebuilds it.
fn plan_rebuild(
    reader: &SegmentReader<'_>,
    target: &LogTarget,
    files: &BTreeSet<String>,
) -> Result<PartitionPlan, EngineError> {
    let mut plan = target.plan_with_unread_segments(Verdict::Mend);
    let mut buffer = WindowBuffer::default();
    for (base, len) in &target.segments {
        let names_to_rewrite = [FileKind::Index, FileKind::TimeIndex].map(|kind| {
            let name = segment_file_name(*base, kind);
            // A missing offset index stays missing, so that Kafka scans the segment and rebuilds all its indexes.
            let can_write =
                target.entry(&name).map_or(kind == FileKind::TimeIndex, |file| file.kind == EntryKind::File);
            (can_write && files.contains(&name)).then_some(name)
        });
        let has_wrong_txn_index = files.contains(&segment_file_name(*base, FileKind::TxnIndex));
        if names_to_rewrite.iter().all(Option::is_none) && !has_wrong_txn_index {
            continue;
        }
        let rebuilt = rebuild_indexes(reader, target, *base, *len, &mut buffer);
        // An index with a bad sector must be deleted even if the segment is damaged too, because a salvage reads it.
        let has_bad_sector = |kind| {
            let name = segment_file_name(*base, kind);
            files.contains(&name)
                && check_all_readable(reader.storage, &target.path().join(name))
                    .is_err_and(|error| error.is_bad_sector())
        };
        if !matches!(rebuilt, Ok(Some(_))) && INDEXES.into_iter().any(has_bad_sector) {
            let kinds = INDEXES.into_iter().filter(|kind| *kind != FileKind::TxnIndex || has_wrong_txn_index);
            plan.steps.extend(removal_steps(target, *base, kinds));
            continue;
        }
        let indexes = match rebuilt {
            Ok(Some(indexes)) => indexes,
            Ok(None) => {
                plan.findings.push(damaged_segment_finding(*base));
                continue;
            }
            Err(failure) => {
                plan.findings.push(unreadable_finding(&failure.into_file_error()?));
                continue;
            }
        };
        if has_wrong_txn_index {
            // The missing offset index causes a scan that also rewrites the time index, so a readable one can stay.
            let kinds = INDEXES.into_iter().filter(|kind| *kind != FileKind::TimeIndex || has_bad_sector(*kind));
            plan.steps.extend(removal_steps(target, *base, kinds));
            continue;
        }
        for (file, index) in names_to_rewrite.into_iter().zip(indexes) {
            let Some(file) = file else { continue };
            let replaces = target.entry(&file).map(|entry| entry.stamp.len);
            let action = StepAction::Write { content: step_content(index), replaces };
            let step = Step::new(file, action, Quarantine::Keep, "rebuilt from the log");
            plan.steps.push(Step { after_sync: true, ..step });
        }
    }
    for offset in files.iter().filter_map(|name| PartitionFile::parse(name).offset_of_kind(FileKind::Snapshot)) {
        plan.steps.extend(removal_steps(target, offset, [FileKind::Snapshot].into_iter()));
    }
    plan.stamps.order_by(|a, b| a.name.cmp(&b.name));
    if plan.steps.is_empty() {
        plan.verdict = nothing_to_repair();
    }
    Ok(plan)
}

fn damaged_segment_finding(base: Offset) -> Finding {
    let text = "The indexes are not rebuilt because the segment itself cannot be read to its end.";
    Finding::new(FindingCode::IndexCorrupt, Severity::Warning, text)
        .file(segment_file_name(base, FileKind::Log))
        .next(format!("Repair the segment first. {} names the step.", CommandLine::preflight()))
}

/// Returns the steps that make the next recovery rebuild files. A transaction index cannot be rebuilt here, because
/// that needs the producer state of the earlier segments.
fn removal_steps(
    target: &LogTarget,
    base: Offset,
    kinds: impl Iterator<Item = FileKind>,
) -> impl Iterator<Item = Step> {
    let entries = kinds.filter_map(move |kind| target.entry(&segment_file_name(base, kind)));
    entries.map(|entry| {
        let action = StepAction::Remove { len: entry.stamp.len };
        Step::new(&entry.stamp.name, action, Quarantine::Keep, "the next recovery rebuilds it from the log")
            .after_sync()
    })
}

fn step_content(index: RebuiltIndex) -> StepContent {
    match index {
        RebuiltIndex::Stored { len, sha256 } => StepContent { len, sha256, bytes: None },
        RebuiltIndex::Bytes(bytes) => StepContent::new(bytes),
        // This cannot occur, because the scan does not compare with the index on disk.
        RebuiltIndex::OnDisk { .. } => StepContent::new(Vec::new()),
    }
}

/// Returns a segment's rebuilt offset index and time index; `None` if the scan stops before the end of the file.
fn rebuild_indexes(
    reader: &SegmentReader<'_>,
    target: &LogTarget,
    base_offset: Offset,
    len: u64,
    buffer: &mut WindowBuffer,
) -> Result<Option<[RebuiltIndex; 2]>, ReadFailure> {
    // `None` gives the scan no permission to skip batches.
    let scan = reader.scan_with_indexes(
        ReadSource::without_progress(&target.path()),
        &target.scan_request(base_offset, len),
        None,
        buffer,
    )?;
    let is_whole = scan.stop == ScanStop::EndOfFile;
    Ok(is_whole.then_some([scan.offset_index, scan.time_index]))
}

/// Checks whether a finding is about an index that [`plan_index_rebuild`] can rebuild.
pub(crate) fn is_wrong_index(finding: &Finding) -> bool {
    let kind = finding.file.as_deref().and_then(|name| PartitionFile::parse(name).kind());
    is_unreadable_index(finding) || finding.code == FindingCode::IndexCorrupt && kind.is_some_and(FileKind::is_index)
}
