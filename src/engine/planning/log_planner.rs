//! Plans one partition of a scan, and reports the result.
//!
//! The plan comes from the recovery state machine, or from file names and sizes if no batch is to be read.
//! [`complete_plan`] then adds the findings and steps that do not come from the state machine.
//!
//! Two things must raise no alarm: what a healthy broker leaves in a partition dir at any moment, and the changes that
//! a running broker makes while the partition is read. The listings that detect such changes read the disk directly,
//! because the scan's own `Storage` may answer from a cache and show no change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use super::bad_sectors::{plan_salvage_with_gaps, report_unreadable_indexes};
use super::log_damage::{DamageReporter, ScannedDamage, unsaved_damage_finding};
use super::log_driver::{LogDriver, PlanPool};
use super::log_target::{LogTarget, remove_temp_step};
use super::plan_spec::{PlanSpec, Reading};
use super::reuse::{may_be_planned_again, may_concern_records};
use super::scan_cache::{PartitionCache, ScanCache};
use crate::disk::{DiskError, RealStorage, Storage, WindowBuffer};
use crate::engine::diagnostics::log_partition_plan;
use crate::engine::read::log_reader::SegmentReader;
use crate::engine::salvage::keep_acknowledged;
use crate::engine::store::damage_store::DamageStore;
use crate::engine::store::skipped_store::SkippedStore;
use crate::engine::{EngineError, JobEvent, LogState};
use crate::format::file_name::{
    DirName, FileKind, META_PROPERTIES, PARTITION_METADATA, PartitionFile, leading_offset, segment_file_name,
};
use crate::log::{Finding, FindingCode, FullReadReason, OffsetGap, Severity};
use crate::plan::cleanup::{guarded_segment, unfinished_compaction};
use crate::plan::loss::has_lost_tail;
use crate::plan::preflight::{MISSING_ID_IS_STRAY, is_index_lost};
use crate::plan::recovery::TOPIC_ID_ADVICE;
use crate::plan::replicas::advise_other_replicas;
use crate::plan::{EntryKind, OnLoss, PartitionPlan, Verdict, verify_segments};
use crate::terms::{FileError, Offset, Order};

const MOVE_FILE_OUT: &str = "Move the file out of the partition directory.";
/// How often a partition is read before its changing segments are left unchecked.
const MAX_ATTEMPTS: usize = 3;

/// Plans the partitions of one scan on one worker thread.
pub(in crate::engine) struct LogPlanner<'a> {
    pub(in crate::engine) spec: &'a PlanSpec,
    pub(in crate::engine) reader: &'a SegmentReader<'a>,
    pub(in crate::engine) pool: &'a PlanPool,
    pub(in crate::engine) volume_index: usize,
    /// How many later segments are queued for other workers.
    pub(in crate::engine) scans_ahead: usize,
    pub(in crate::engine) cache: &'a ScanCache,
    pub(in crate::engine) damage_store: Option<&'a DamageStore>,
    /// The segments that earlier recoveries have skipped, if this scan may record that it has checked them.
    pub(in crate::engine) skipped_store: Option<&'a SkippedStore>,
}

impl LogPlanner<'_> {
    /// Returns the partition's plan. The partition is read again if a plan that skipped batches or used a saved scan
    /// finds a serious problem, or if a running broker changed its segments meanwhile.
    pub(in crate::engine) fn plan(
        &self,
        target: &mut LogTarget,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, EngineError> {
        let _span = tracing::trace_span!(target: "engine", "partition", dir = ?target.path()).entered();
        self.emit_state(target, LogState::Scanning, None);
        let is_listed = target.listing_error.is_none();
        let may_change = self.reader.is_broker_running && is_listed;
        let reads_batches = self.spec.reading != Reading::Structure;
        let mut attempts = 0;
        let mut previous_findings = Vec::new();
        loop {
            // List the partition again while the broker runs, because reading the earlier ones can have taken hours.
            if may_change && (reads_batches || attempts > 0) {
                list_again(target);
            }
            attempts += 1;
            let mut damage = ScannedDamage::from_earlier_scans(self.damage_store, target);
            if target.was_renamed {
                let mut plan = target.empty_plan(Verdict::Nothing);
                mark_changed_by_broker(&mut plan);
                return Ok(self.report(target, plan, None));
            }
            if let Some(plan) = plan_if_half_compacted(target) {
                return Ok(self.report(target, plan, None));
            }
            // A shortcut skips most batches after a mere process crash. With known damage, all must be read.
            if damage.has_suspect_segment() {
                target.refuse_shortcuts(FullReadReason::Damage);
            }
            let cache = self.cache.for_partition(target);
            let mut plan = match target.listing_error.clone() {
                Some(cause) => damage.unreadable_plan(target, cause),
                None if reads_batches => self.read_and_plan(target, &cache, &mut damage, buffer)?,
                None => plan_structure(target),
            };
            if plan.skipped_bytes() > 0 && !is_lossless(&plan) {
                target.refuse_shortcuts(FullReadReason::Damage);
                continue;
            }
            // If Kafka could not load the partition and the plan used a stored scan, plan again without it. A wrong
            // producer in a stored scan can contradict the batches of any later segment.
            if matches!(plan.verdict, Verdict::Refused { .. })
                && self.reader.stored_scans.is_some_and(|scans| scans.rescan_from_start(&target.path()))
            {
                continue;
            }
            complete_plan(self.reader.storage, self.spec, target, damage.read_error.as_ref(), &mut plan);
            let may_be_outdated = may_change && (reads_batches || !plan.findings.is_empty());
            let is_outdated = may_be_outdated && drop_outdated(target, &mut plan, &mut damage, &mut previous_findings);
            if !is_outdated || attempts >= MAX_ATTEMPTS {
                let plan = self.report(target, plan, is_listed.then_some(&damage));
                if !self.reader.is_broker_running && may_be_planned_again(&plan) {
                    self.cache.insert(target, cache);
                }
                return Ok(plan);
            }
        }
    }

    /// Reads the segments and plans their recovery, or their *salvage*, which repairs damage instead of truncating.
    fn read_and_plan(
        &self,
        target: &LogTarget,
        cache: &PartitionCache,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, EngineError> {
        let driver = &LogDriver {
            reader: self.reader,
            target,
            pool: self.pool,
            volume_index: self.volume_index,
            scans_ahead: self.scans_ahead,
            reading: self.spec.reading,
            cache,
            planned_salvage: None,
        };
        if target.inputs.on_loss == OnLoss::Salvage {
            return plan_salvage_with_gaps(driver, &self.spec.salvage, damage, buffer);
        }
        let mut plan = driver.plan_recovery(damage, buffer)?;
        damage.assess_if_suspect(driver, &mut plan)?;
        // This swaps in a salvage if the plan would truncate acknowledged records that a salvage keeps.
        keep_acknowledged(driver, &self.spec.salvage, damage, plan, buffer)
    }

    /// Completes the findings, records the damage and emits the result. `damage` is `None` if no file was examined.
    fn report(&self, target: &LogTarget, mut plan: PartitionPlan, damage: Option<&ScannedDamage>) -> PartitionPlan {
        let is_unreadable = matches!(plan.verdict, Verdict::Unreadable { .. });
        if is_unreadable || self.spec.reading == Reading::Everything && !self.reader.is_broker_running {
            report_unreadable_indexes(self.reader.storage, target, &mut plan);
        }
        // A salvage reports the damage itself.
        let is_salvage = self.spec.salvage.is_standalone || plan.verdict.salvage().is_some();
        if !is_salvage && let Some(damage) = damage {
            let report = DamageReporter {
                storage: self.reader.storage,
                target,
                store: self.damage_store,
                is_broker_running: self.reader.is_broker_running,
            };
            if let Err(error) = report.report_and_save(&mut plan, damage) {
                plan.findings.push(unsaved_damage_finding(&error));
            } else if let Some(skipped) = self.skipped_store {
                skipped.remove_checked(&target.log_dir, &plan);
            }
        }
        if self.spec.verify {
            let mut findings = verify_segments(&plan, self.spec.now);
            // An unfinished swap explains an overlap, and compaction explains a gap.
            findings.retain(|finding| match (finding.code, finding.offset) {
                (FindingCode::OffsetsGoBack, _) => !target.has_swap_file(),
                (FindingCode::SegmentDropped, Some(from)) => !target.may_be_compaction_gap(self.reader.storage, from),
                _ => true,
            });
            plan.findings.extend(findings);
        }
        let partition = &target.inputs.topic_partition;
        for finding in &mut plan.findings {
            advise_other_replicas(finding, || self.spec.salvage.other_brokers(partition));
        }
        self.reader.plan_contents.keep_step_contents(&mut plan);
        log_partition_plan(&plan);
        if let Some(counters) = self.reader.context.dir_counters(target.dir_index) {
            counters.partitions_done.fetch_add(1, Ordering::Relaxed);
        }
        for finding in &plan.findings {
            self.reader.context.emit(JobEvent::Finding {
                log_dir: target.log_dir.clone(),
                dir_name: Some(target.dir_name.clone()),
                finding: finding.clone(),
            });
        }
        let state = if plan.verdict.reaches_end() { LogState::Planned } else { LogState::Left };
        self.emit_state(target, state, Some(plan.verdict.clone()));
        plan
    }

    fn emit_state(&self, target: &LogTarget, state: LogState, verdict: Option<Verdict>) {
        self.reader.context.emit(JobEvent::Log {
            log_dir: target.log_dir.clone(),
            dir_name: target.dir_name.clone(),
            state,
            verdict,
        });
    }
}

/// Inspects a partition from file names and sizes only. The plan has the segments and the findings, but no steps.
fn plan_structure(target: &LogTarget) -> PartitionPlan {
    let mut plan = target.plan_with_unread_segments(Verdict::Skipped { why: "not scanned yet".to_owned() });
    let first_scanned = first_scanned_base(target);
    for segment in &mut plan.segments {
        segment.scanned = first_scanned.is_some_and(|first| segment.base_offset >= first);
    }
    plan.scan_bytes = target.startup_scan_bytes;
    plan.findings = structure_findings(target);
    plan
}

/// Returns the plan of a partition whose compaction is unfinished, if it is one. One of its segments may be half
/// overwritten, so its batches and indexes say nothing about damage, and no repair may touch them.
fn plan_if_half_compacted(target: &LogTarget) -> Option<PartitionPlan> {
    let guard = target.entries.iter().find(|entry| guarded_segment(&entry.stamp.name).is_some())?;
    Some(PartitionPlan {
        verdict: Verdict::Refused { cause: "its compaction is unfinished".to_owned() },
        findings: vec![unfinished_compaction(&guard.stamp.name)],
        ..plan_structure(target)
    })
}

/// Checks that a plan loses nothing and needs no decision. Any other plan must be made again without skipping batches,
/// so that its loss is counted exactly.
fn is_lossless(plan: &PartitionPlan) -> bool {
    matches!(plan.verdict, Verdict::Nothing | Verdict::Recover)
        && plan.findings.iter().all(|finding| finding.severity < Severity::Loss)
}

/// Returns the base offset of the segment at which Kafka's recovery begins; `None` if there is no recovery.
fn first_scanned_base(target: &LogTarget) -> Option<Offset> {
    if target.inputs.is_clean() || matches!(target.parsed_name, DirName::Delete(_)) {
        return None;
    }
    let point = target.inputs.recovery_point_or_zero();
    let at_point = target.segments.iter().rfind(|(base, _)| *base <= point);
    at_point.or(target.segments.first()).map(|(base, _)| *base)
}

/// Returns the problems that the names and sizes of the files show.
fn structure_findings(target: &LogTarget) -> Vec<Finding> {
    let mut findings = Vec::new();
    for entry in target.entries.iter().filter(|entry| entry.kind == EntryKind::File) {
        let finding = match PartitionFile::parse(&entry.stamp.name) {
            PartitionFile::Deleted | PartitionFile::Cleaned { .. } | PartitionFile::Swap { .. } => {
                let text =
                    "Stale file from a deletion, compaction or split. Kafka will complete or delete it at startup.";
                Finding::new(FindingCode::Leftover, Severity::Routine, text)
            }
            PartitionFile::Segment { offset, kind } if kind.is_index() && target.segment_len(offset).is_none() => {
                let text = "This index has no segment. Kafka will delete it at startup.";
                Finding::new(FindingCode::IndexOrphaned, Severity::Routine, text)
            }
            PartitionFile::BadNumber => {
                let text = "The broker will not start: the file name has no offset where Kafka expects one.";
                Finding::new(FindingCode::Refused, Severity::Fatal, text).next(MOVE_FILE_OUT)
            }
            _ => continue,
        };
        findings.push(finding.file(&entry.stamp.name));
    }
    for &(base, _) in &target.segments {
        let missing =
            |kind, code, text| Finding::new(code, Severity::Warning, text).file(segment_file_name(base, kind));
        if !target.has_file(base, FileKind::Index) {
            let text = "The offset index is missing. Kafka will scan the whole segment at startup.";
            findings.push(missing(FileKind::Index, FindingCode::IndexMissing, text));
        }
        if !target.has_file(base, FileKind::TimeIndex) {
            let text = "The time index is missing. Below the recovery point, Kafka will create an empty one.";
            findings.push(missing(FileKind::TimeIndex, FindingCode::TimeIndexMissing, text));
        }
    }
    findings.extend(metadata_finding(target));
    findings
}

/// Checks `partition.metadata`. An empty file prevents startup, and a missing one makes the partition a stray.
fn metadata_finding(target: &LogTarget) -> Option<Finding> {
    if matches!(target.parsed_name, DirName::Delete(_) | DirName::Stray(_)) {
        return None;
    }
    let (severity, text) = match target.entry(PARTITION_METADATA).map(|entry| entry.stamp.len) {
        Some(1..) => return None,
        Some(0) => (Severity::Fatal, "The broker will not start: partition.metadata is empty."),
        None => (
            Severity::Warning,
            "partition.metadata is missing. A KRaft broker will treat the partition as a stray and create an empty \
             one.",
        ),
    };
    Some(Finding::new(FindingCode::PartitionMetadata, severity, text).file(PARTITION_METADATA).next(TOPIC_ID_ADVICE))
}

/// Checks whether a listing failed because the partition dir was renamed, and not because its volume is gone.
pub(in crate::engine) fn is_dir_renamed(target: &LogTarget, error: &DiskError) -> bool {
    error.is_not_found() && RealStorage.stat(&target.log_dir.join(META_PROPERTIES)).is_ok()
}

/// Lists the partition again. After an error the old listing stays, so that reading its files reports the cause.
fn list_again(target: &mut LogTarget) {
    match RealStorage.list(&target.path()) {
        Ok(listed) => target.set_listing(None, listed),
        Err(error) => target.was_renamed = is_dir_renamed(target, &error),
    }
}

/// Returns the base offsets of the segments that were deleted, replaced or truncated since the listing.
pub(in crate::engine) fn changed_segments(target: &LogTarget) -> BTreeSet<Offset> {
    let listed = match RealStorage.list(&target.path()) {
        Ok(listed) => listed,
        Err(error) if is_dir_renamed(target, &error) => Vec::new(),
        Err(_) => return BTreeSet::new(),
    };
    let base_of = |name: &str| match PartitionFile::parse(name) {
        PartitionFile::Segment { offset, .. } | PartitionFile::Swap { offset, .. } => Some(offset),
        _ => None,
    };
    let mut current_files: BTreeMap<_, _> = listed.iter().map(|file| (file.name.as_str(), &file.stat)).collect();
    let active = target.active_base();
    let mut changed = BTreeSet::new();
    for old in target.entries.iter().map(|file| &file.stamp) {
        let base = base_of(&old.name);
        // The active segment grows, and a roll trims its indexes.
        let is_expected_len =
            |len: u64| len == old.len || base == active && (len > old.len || !PartitionFile::parse(&old.name).is_log());
        let current = current_files.remove(old.name.as_str());
        if !current.is_some_and(|stat| stat.inode == old.inode && is_expected_len(stat.len)) {
            changed.extend(base);
        }
    }
    // A listing can miss a file under both names while it is renamed.
    let added = current_files.into_keys().filter_map(base_of);
    changed.extend(added.filter(|base| active.is_none_or(|active| *base <= active)));
    changed
}

/// Drops the results that rest on changed segments. Returns whether one was a problem, or the listing missed a segment.
///
/// `previous_findings` carries the findings from one read to the next. What two reads find is not due to a change.
fn drop_outdated(
    target: &LogTarget,
    plan: &mut PartitionPlan,
    damage: &mut ScannedDamage,
    previous_findings: &mut Vec<Finding>,
) -> bool {
    let changed = changed_segments(target);
    if changed.is_empty() {
        return false;
    }
    let count_before = plan.findings.len();
    let previous_findings = std::mem::replace(previous_findings, plan.findings.clone());
    plan.findings.retain(|finding| {
        let spans_segments = matches!(
            finding.code,
            FindingCode::SegmentDropped | FindingCode::SegmentMissing | FindingCode::LeaderEpochsChanged
        );
        let base = finding.file.as_deref().and_then(leading_offset);
        match base {
            Some(base) if changed.contains(&base) => false,
            Some(_) if !spans_segments => true,
            _ => previous_findings.contains(finding),
        }
    });
    for segment in &mut plan.segments {
        if changed.contains(&segment.base_offset) {
            segment.next_offset = None;
            segment.valid_bytes = None;
        }
    }
    let is_unlisted = |base: &Offset| target.segment_len(*base).is_none();
    let has_dropped_problem =
        damage.remove_places_in(&changed) || damage.is_outdated || plan.findings.len() < count_before;
    let is_outdated = has_dropped_problem || changed.iter().any(is_unlisted);
    if is_outdated {
        mark_changed_by_broker(plan);
    }
    is_outdated
}

fn mark_changed_by_broker(plan: &mut PartitionPlan) {
    plan.verdict = Verdict::Skipped { why: "changed by the running broker".to_owned() };
    let text =
        "The broker moved, replaced or deleted files of this partition during the check, so not all were checked.";
    plan.findings.push(Finding::new(FindingCode::NotLookedAt, Severity::Routine, text));
}

/// Adds and drops the findings and steps that depend on the listing. `error` is the cause of a [`Verdict::Unreadable`].
/// It also completes the plan's `stamps`, which describe every file of the partition as it was at planning time.
fn complete_plan(
    storage: &dyn Storage,
    spec: &PlanSpec,
    target: &LogTarget,
    error: Option<&FileError>,
    plan: &mut PartitionPlan,
) {
    if let Verdict::Unreadable { cause } = &plan.verdict {
        let is_reported = plan.findings.iter().any(|finding| finding.code == FindingCode::Unreadable);
        if !is_reported {
            let next = "Fix the cause before you start the broker: Kafka 4.x would empty the affected segment.";
            let finding = Finding::new(FindingCode::Unreadable, Severity::Fatal, cause).caused_by(error);
            plan.findings.push(finding.next(next));
        }
    }
    if spec.uses_zookeeper {
        // This finding reports a missing file, which only KRaft needs. A malformed one makes the verdict a refusal.
        plan.findings.retain(|finding| finding.code != FindingCode::PartitionMetadata);
    }
    downgrade_routine_warnings(target, plan);
    note_accepted_end(target, plan);
    note_irregular_files(target, plan);
    note_gaps(storage, spec, target, plan);
    if spec.is_broker_running() {
        adapt_to_running_broker(target, plan);
        return;
    }
    leave_tidying_to_kafka(target, plan);
    note_non_utf8_names(target, plan);
    remove_temp_files(target, plan);
    plan.stamps.order_by(|a, b| a.name.cmp(&b.name));
}

/// Turns the finding of a lost tail into a note, if an operator has accepted that end.
fn note_accepted_end(target: &LogTarget, plan: &mut PartitionPlan) {
    let is_accepted =
        target.accepted_end.is_some() && target.accepted_end == plan.log_end_offset && !plan.verdict.is_unresolved();
    if is_accepted {
        for tail in plan.findings.iter_mut().filter(|finding| has_lost_tail(finding)) {
            *tail = tail.with_loss_accepted();
        }
    }
}

/// Reports segment names that are not regular files. Kafka ignores them at startup.
fn note_irregular_files(target: &LogTarget, plan: &mut PartitionPlan) {
    let non_files = target.entries.iter().filter(|entry| entry.kind != EntryKind::File);
    plan.findings.extend(non_files.filter(|entry| PartitionFile::parse(&entry.stamp.name).is_log()).map(|entry| {
        let text = "This is not a regular file. Kafka will ignore the segment and delete its indexes.";
        Finding::new(FindingCode::NotAFile, Severity::Warning, text)
            .file(entry.stamp.name.clone())
            .next("Find the missing file before you start the broker.")
    }));
}

/// Reports missing offsets between two segments, if the first one was scanned and is intact.
fn note_gaps(storage: &dyn Storage, spec: &PlanSpec, target: &LogTarget, plan: &mut PartitionPlan) {
    // `verify` compares the segments by itself.
    if spec.verify {
        return;
    }
    let after_intact = plan.segments.array_windows().filter(|[segment, _]| segment.valid_bytes == Some(segment.bytes));
    let gaps = after_intact.filter_map(|[segment, next]| {
        let gap = OffsetGap { after: segment.base_offset, from: segment.next_offset?, to: next.base_offset };
        (gap.from < gap.to && !target.may_be_compaction_gap(storage, gap.from)).then_some(gap)
    });
    plan.findings.extend(gaps.map(OffsetGap::finding));
}

/// Drops all steps while the broker is running, and the findings that its ongoing writes can cause.
fn adapt_to_running_broker(target: &LogTarget, plan: &mut PartitionPlan) {
    plan.steps.clear();
    let active = target.active_base().map(|base| segment_file_name(base, FileKind::Log));
    plan.findings.retain(|finding| {
        let is_in_active = finding.file.is_some() && finding.file == active;
        let is_tail =
            matches!(finding.code, FindingCode::TornTail | FindingCode::ZeroTail | FindingCode::PreallocatedTail);
        // The high watermark keeps advancing while the partition is read.
        let is_due_to_appends = finding.code == FindingCode::EndBelowHighWatermark || (is_in_active && is_tail);
        // `partition.metadata` may be missing because the broker is creating the partition. A checkpointed high
        // watermark does not rule this out, because it can belong to a topic that was just deleted.
        let is_being_created = finding.code == FindingCode::PartitionMetadata
            && finding.severity == Severity::Warning
            && target.is_unwritten();
        finding.severity > Severity::Routine && !is_due_to_appends && !is_being_created
    });
    if matches!(plan.verdict, Verdict::Nothing | Verdict::Recover) {
        plan.verdict = Verdict::Skipped { why: "inspected only, because the broker is running".to_owned() };
    }
}

/// Reports the temporary files of an earlier run, and deletes them first unless the partition must stay unchanged.
fn remove_temp_files(target: &LogTarget, plan: &mut PartitionPlan) {
    if target.temp_files.is_empty() {
        return;
    }
    for leftover in &target.temp_files {
        plan.stamps.push(leftover.clone());
        let text = "An interrupted krescue run left this file half-written.";
        plan.findings.push(Finding::new(FindingCode::Leftover, Severity::Routine, text).file(leftover.name.clone()));
    }
    // Temporary files alone do not justify a step in a clean log dir, which would lose its clean shutdown marker.
    let may_change = match plan.verdict {
        Verdict::Nothing => !target.inputs.is_clean() && target.inputs.truncation.is_none(),
        _ => plan.verdict.is_applied(),
    };
    if !may_change {
        return;
    }
    let removals = target.temp_files.iter().map(remove_temp_step);
    plan.steps.splice(0..0, removals);
    if plan.verdict == Verdict::Nothing {
        plan.verdict = Verdict::Recover;
    }
}

/// Reports files whose names are not UTF-8. Kafka ignores them, so they stay.
fn note_non_utf8_names(target: &LogTarget, plan: &mut PartitionPlan) {
    for file in &target.non_utf8_files {
        plan.stamps.push(file.clone());
        let text = "The file name is not UTF-8. Kafka ignores the file.";
        let finding = Finding::new(FindingCode::ForeignName, Severity::Warning, text);
        plan.findings.push(finding.file(file.name.clone()).next(MOVE_FILE_OUT));
    }
}

fn downgrade_routine_warnings(target: &LogTarget, plan: &mut PartitionPlan) {
    for finding in &mut plan.findings {
        if finding.severity == Severity::Warning && is_routine(target, finding) {
            finding.severity = Severity::Routine;
            finding.next.clear();
        }
    }
}

/// Checks whether a healthy broker can cause this warning, because it was interrupted between two file operations.
fn is_routine(target: &LogTarget, finding: &Finding) -> bool {
    let file = finding.file.as_deref().unwrap_or_default();
    let base = leading_offset(file);
    let exists = |name: &str| target.entry(name).is_some();
    match finding.code {
        // Kafka removes the files one by one, and serves none of them again.
        _ if matches!(target.parsed_name, DirName::Delete(_)) => true,
        FindingCode::IndexMissing | FindingCode::TimeIndexMissing => {
            // Kafka creates the time index just after a segment's first write.
            let is_active = base.is_some() && base == target.active_base();
            let is_pending = finding.code == FindingCode::TimeIndexMissing && is_active && !target.inputs.is_clean();
            let len = base.and_then(|base| target.segment_len(base));
            is_pending || len.is_some_and(|len| !is_index_lost(file, len, exists))
        }
        // A roll creates the snapshot before it writes it.
        FindingCode::SnapshotCorrupt => {
            !target.inputs.is_clean()
                && base >= target.active_base()
                && target.entry(file).is_some_and(|listed| listed.stamp.len == 0)
        }
        // Kafka renames the `.log` before its indexes.
        FindingCode::IndexOrphaned => {
            base.is_some_and(|base| exists(&format!("{}.deleted", segment_file_name(base, FileKind::Log))))
        }
        // Kafka writes this file last when it creates a partition, but before any record.
        FindingCode::PartitionMetadata => {
            let never_had_records = target.is_unwritten() && target.inputs.high_watermark <= Some(Offset::ZERO);
            let is_created_again = never_had_records && target.inputs.version >= MISSING_ID_IS_STRAY;
            matches!(target.parsed_name, DirName::Stray(_)) || is_created_again
        }
        _ => false,
    }
}

/// Drops the steps of an intact partition after a clean shutdown, unless Kafka's exact result was requested.
///
/// Every startup deletes old snapshots and stale files. Doing that for Kafka would remove the clean shutdown marker.
fn leave_tidying_to_kafka(target: &LogTarget, plan: &mut PartitionPlan) {
    // `OnLoss::Ask` means that the operator has chosen no repair, such as `--like-kafka`.
    let only_tidies = plan.verdict == Verdict::Recover && !may_concern_records(&plan.findings);
    if only_tidies && target.inputs.is_clean() && target.inputs.on_loss == OnLoss::Ask {
        plan.steps.clear();
        plan.verdict = Verdict::Nothing;
    }
}
