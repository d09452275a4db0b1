//! Plans one partition of a scan, and reports the result.
//!
//! The plan comes from the recovery state machine, or from file names and sizes if no batch is to be read. [`finish`]
//! then adds the findings and steps that do not come from the state machine.
//!
//! Two things must raise no alarm: what a healthy broker leaves in a partition dir at any moment, and the changes that
//! a running broker makes while the partition is read. The listings that detect such changes read the disk directly,
//! because the scan's own `Storage` may answer from a cache and show no change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use super::bad_sectors::{check_indexes, salvage_with_gaps};
use super::log_damage::{DamageReport, ScannedDamage, not_recorded_finding};
use super::log_driver::{LogDriver, PlanPool};
use super::log_target::{LogTarget, remove_temp_step};
use super::plan_spec::{PlanSpec, Reading};
use super::reuse::may_be_planned_again;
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
use crate::plan::recovery::WRITE_TOPIC_ID;
use crate::plan::replicas::advise_other_replicas;
use crate::plan::{EntryKind, OnLoss, PartitionPlan, Verdict, verify_segments};
use crate::terms::{FileError, Offset, Order};

const MOVE_FILE_OUT: &str = "Move the file out of the partition directory.";
/// How often a partition is read before its changing segments are left unchecked.
const MAX_READS: usize = 3;

/// Plans the partitions of one scan on one worker thread.
pub(in crate::engine) struct LogPlanner<'a> {
    pub(in crate::engine) spec: &'a PlanSpec,
    pub(in crate::engine) reader: &'a SegmentReader<'a>,
    pub(in crate::engine) pool: &'a PlanPool,
    /// See [`LogDriver::volume`].
    pub(in crate::engine) volume: usize,
    /// See [`LogDriver::ahead`].
    pub(in crate::engine) ahead: usize,
    pub(in crate::engine) cache: &'a ScanCache,
    pub(in crate::engine) store: Option<&'a DamageStore>,
    /// The segments that earlier recoveries have skipped, if this scan may record that it has checked them.
    pub(in crate::engine) skipped: Option<&'a SkippedStore>,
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
        let may_change = self.reader.is_live && is_listed;
        let reads_batches = self.spec.reading != Reading::Structure;
        let mut reads = 0;
        let mut earlier = Vec::new();
        loop {
            // List the partition again while the broker runs, because reading the earlier ones can have taken hours.
            if may_change && (reads_batches || reads > 0) {
                list_again(target);
            }
            reads += 1;
            let mut damage = ScannedDamage::after(self.store, target);
            if target.has_left {
                let mut plan = target.untouched(Verdict::Nothing);
                mark_unchecked(&mut plan);
                return Ok(self.report(target, plan, &damage, false));
            }
            if let Some(plan) = plan_guarded(target) {
                return Ok(self.report(target, plan, &damage, false));
            }
            if damage.is_suspect() {
                target.refuse_shortcuts(FullReadReason::Damage);
            }
            let cache = self.cache.of(target);
            let mut plan = match target.listing_error.clone() {
                Some(cause) => damage.give_up(target, cause),
                None if reads_batches => self.read(target, &cache, &mut damage, buffer)?,
                None => plan_structure(target),
            };
            if plan.skipped_bytes() > 0 && !is_harmless(&plan) {
                target.refuse_shortcuts(FullReadReason::Damage);
                continue;
            }
            // If Kafka could not load the partition and the plan used a stored scan, plan again without it. A wrong
            // producer in a stored scan can contradict the batches of any later segment.
            if matches!(plan.verdict, Verdict::Refused { .. })
                && self.reader.scans.is_some_and(|scans| scans.distrust(&target.path()))
            {
                continue;
            }
            finish(self.reader.storage, self.spec, target, damage.unreadable.as_ref(), &mut plan);
            let is_outdated = may_change
                && (reads_batches || !plan.findings.is_empty())
                && drop_outdated(target, &mut plan, &mut damage, &mut earlier);
            if !is_outdated || reads >= MAX_READS {
                let plan = self.report(target, plan, &damage, is_listed);
                if !self.reader.is_live && may_be_planned_again(&plan) {
                    self.cache.keep(target, cache);
                }
                return Ok(plan);
            }
        }
    }

    fn read(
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
            volume: self.volume,
            ahead: self.ahead,
            reading: self.spec.reading,
            cache,
            salvaged: None,
        };
        if target.inputs.on_loss == OnLoss::Salvage {
            return salvage_with_gaps(driver, &self.spec.salvage, damage, buffer);
        }
        let mut plan = driver.plan(damage, buffer)?;
        damage.assess(driver, &mut plan)?;
        keep_acknowledged(driver, &self.spec.salvage, damage, plan, buffer)
    }

    /// Completes the findings, records the damage and emits the result.
    fn report(
        &self,
        target: &LogTarget,
        mut plan: PartitionPlan,
        damage: &ScannedDamage,
        is_listed: bool,
    ) -> PartitionPlan {
        let is_unreadable = matches!(plan.verdict, Verdict::Unreadable { .. });
        if is_unreadable || self.spec.reading == Reading::Everything && !self.reader.is_live {
            check_indexes(self.reader.storage, target, &mut plan);
        }
        // A salvage reports the damage itself.
        let is_salvage = self.spec.salvage.is_standalone || plan.verdict.salvage().is_some();
        if is_listed && !is_salvage {
            let report =
                DamageReport { storage: self.reader.storage, target, store: self.store, is_live: self.reader.is_live };
            if let Err(error) = report.add_to(&mut plan, damage) {
                plan.findings.push(not_recorded_finding(&error));
            } else if let Some(skipped) = self.skipped {
                skipped.remove_checked(&target.log_dir, &plan);
            }
        }
        if self.spec.verify {
            let mut odd = verify_segments(&plan, self.spec.now);
            odd.retain(|finding| {
                let gap = if finding.code == FindingCode::SegmentDropped { finding.offset } else { None };
                let is_overlap = finding.code == FindingCode::OffsetsGoBack;
                !(is_overlap && target.has_swap()
                    || gap.is_some_and(|from| target.may_have_compacted(self.reader.storage, from)))
            });
            plan.findings.extend(odd);
        }
        let partition = &target.inputs.topic_partition;
        for finding in &mut plan.findings {
            advise_other_replicas(finding, || self.spec.salvage.others_of(partition));
        }
        self.reader.contents.keep(&mut plan);
        log_partition_plan(&plan);
        if let Some(counters) = self.reader.context.dir(target.dir_index) {
            counters.logs_done.fetch_add(1, Ordering::Relaxed);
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
    let mut plan = target.unread(Verdict::Skipped { why: "not scanned yet".to_owned() });
    let first_read = first_read(target);
    for segment in &mut plan.segments {
        segment.scanned = first_read.is_some_and(|first| segment.base_offset >= first);
    }
    plan.scan_bytes = target.scan_estimate;
    plan.findings = structure_findings(target);
    plan
}

/// Returns the plan of a partition whose compaction is unfinished, if it is one. One of its segments may be half
/// overwritten, so its batches and indexes say nothing about damage, and no repair may touch them.
fn plan_guarded(target: &LogTarget) -> Option<PartitionPlan> {
    let guard = target.entries.iter().find(|entry| guarded_segment(&entry.stamp.name).is_some())?;
    Some(PartitionPlan {
        verdict: Verdict::Refused { cause: "its compaction is unfinished".to_owned() },
        findings: vec![unfinished_compaction(&guard.stamp.name)],
        ..plan_structure(target)
    })
}

/// Checks that a plan loses nothing and needs no decision. Any other plan must be made again without skipping batches,
/// so that its loss is counted exactly.
fn is_harmless(plan: &PartitionPlan) -> bool {
    matches!(plan.verdict, Verdict::Nothing | Verdict::Recover)
        && plan.findings.iter().all(|finding| finding.severity < Severity::Loss)
}

/// Returns the base offset of the first segment that startup scans.
fn first_read(target: &LogTarget) -> Option<Offset> {
    if target.inputs.is_clean() || matches!(target.parsed, DirName::Delete(_)) {
        return None;
    }
    let point = target.inputs.recovery_point_or_zero();
    let at_point = target.segments.iter().rfind(|(base, _)| *base <= point);
    at_point.or(target.segments.first()).map(|(base, _)| *base)
}

fn structure_findings(target: &LogTarget) -> Vec<Finding> {
    let has_segment = |base: Offset| target.segments.binary_search_by_key(&base, |segment| segment.0).is_ok();
    let mut findings = Vec::new();
    for entry in target.entries.iter().filter(|entry| entry.kind == EntryKind::File) {
        let finding = match PartitionFile::parse(&entry.stamp.name) {
            PartitionFile::Deleted | PartitionFile::Cleaned { .. } | PartitionFile::Swap { .. } => {
                let text =
                    "Stale file from a deletion, compaction or split. Kafka will complete or delete it at startup.";
                Finding::new(FindingCode::Leftover, Severity::Routine, text)
            }
            PartitionFile::Segment { offset, kind } if kind.is_index() && !has_segment(offset) => {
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
        if !target.has(base, FileKind::Index) {
            let text = "The offset index is missing. Kafka will scan the whole segment at startup.";
            findings.push(missing(FileKind::Index, FindingCode::IndexMissing, text));
        }
        if !target.has(base, FileKind::TimeIndex) {
            let text = "The time index is missing. Below the recovery point, Kafka will create an empty one.";
            findings.push(missing(FileKind::TimeIndex, FindingCode::TimeIndexMissing, text));
        }
    }
    findings.extend(metadata_finding(target));
    findings
}

/// Checks `partition.metadata`. An empty file prevents startup, and a missing one makes the partition a stray.
fn metadata_finding(target: &LogTarget) -> Option<Finding> {
    if matches!(target.parsed, DirName::Delete(_) | DirName::Stray(_)) {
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
    Some(Finding::new(FindingCode::PartitionMetadata, severity, text).file(PARTITION_METADATA).next(WRITE_TOPIC_ID))
}

/// Checks whether a listing failed because the partition dir was renamed, and not because its volume is gone.
pub(in crate::engine) fn has_left(target: &LogTarget, error: &DiskError) -> bool {
    error.is_not_found() && RealStorage.stat(&target.log_dir.join(META_PROPERTIES)).is_ok()
}

/// Lists the partition again. After an error the old listing stays, so that reading its files reports the cause.
fn list_again(target: &mut LogTarget) {
    match RealStorage.list(&target.path()) {
        Ok(listed) => target.take_listing(None, listed),
        Err(error) => target.has_left = has_left(target, &error),
    }
}

/// Returns the base offsets of the segments that were deleted, replaced or truncated since the listing.
pub(in crate::engine) fn changed_segments(target: &LogTarget) -> BTreeSet<Offset> {
    let listed = match RealStorage.list(&target.path()) {
        Ok(listed) => listed,
        Err(error) if has_left(target, &error) => Vec::new(),
        Err(_) => return BTreeSet::new(),
    };
    let base_of = |name: &str| match PartitionFile::parse(name) {
        PartitionFile::Segment { offset, .. } | PartitionFile::Swap { offset, .. } => Some(offset),
        _ => None,
    };
    let mut now: BTreeMap<_, _> = listed.iter().map(|file| (file.name.as_str(), &file.stat)).collect();
    let active = target.active_base();
    let mut changed = BTreeSet::new();
    for then in target.entries.iter().map(|file| &file.stamp) {
        let base = base_of(&then.name);
        // The active segment grows, and a roll trims its indexes.
        let fits = |len: u64| {
            len == then.len || base == active && (len > then.len || !PartitionFile::parse(&then.name).is_log())
        };
        if !now.remove(then.name.as_str()).is_some_and(|stat| stat.inode == then.inode && fits(stat.len)) {
            changed.extend(base);
        }
    }
    // A listing can miss a file under both names while it is renamed.
    let added = now.into_keys().filter_map(base_of);
    changed.extend(added.filter(|base| active.is_none_or(|active| *base <= active)));
    changed
}

/// Drops the results that rest on segments which have changed. Returns whether one of them was a problem.
///
/// `earlier` carries the findings from one read to the next. What two reads find is not due to a change.
fn drop_outdated(
    target: &LogTarget,
    plan: &mut PartitionPlan,
    damage: &mut ScannedDamage,
    earlier: &mut Vec<Finding>,
) -> bool {
    let changed = changed_segments(target);
    if changed.is_empty() {
        return false;
    }
    let count = plan.findings.len();
    let earlier = std::mem::replace(earlier, plan.findings.clone());
    plan.findings.retain(|finding| {
        let needs_others = matches!(
            finding.code,
            FindingCode::SegmentDropped | FindingCode::SegmentMissing | FindingCode::LeaderEpochsChanged
        );
        let base = finding.file.as_deref().and_then(leading_offset);
        match base {
            Some(base) if changed.contains(&base) => false,
            Some(_) if !needs_others => true,
            _ => earlier.contains(finding),
        }
    });
    for segment in &mut plan.segments {
        if changed.contains(&segment.base_offset) {
            (segment.next_offset, segment.valid_bytes) = (None, None);
        }
    }
    let is_unlisted = |base: &Offset| target.segments.binary_search_by_key(base, |segment| segment.0).is_err();
    let is_outdated =
        damage.forget(&changed) || damage.is_outdated || plan.findings.len() < count || changed.iter().any(is_unlisted);
    if is_outdated {
        mark_unchecked(plan);
    }
    is_outdated
}

/// Notes that the broker changed the files before they could be checked.
fn mark_unchecked(plan: &mut PartitionPlan) {
    plan.verdict = Verdict::Skipped { why: "changed by the running broker".to_owned() };
    let text =
        "The broker moved, replaced or deleted files of this partition during the check, so not all were checked.";
    plan.findings.push(Finding::new(FindingCode::NotLookedAt, Severity::Routine, text));
}

/// Completes a partition's plan. `error` is the cause of a [`Verdict::Unreadable`].
fn finish(
    storage: &dyn Storage,
    spec: &PlanSpec,
    target: &LogTarget,
    error: Option<&FileError>,
    plan: &mut PartitionPlan,
) {
    if let Verdict::Unreadable { cause } = &plan.verdict {
        let known = plan.findings.iter().any(|finding| finding.code == FindingCode::Unreadable);
        if !known {
            let next = "Fix the cause before you start the broker: Kafka 4.x would empty the affected segment.";
            let finding = Finding::new(FindingCode::Unreadable, Severity::Fatal, cause).caused_by(error);
            plan.findings.push(finding.next(next));
        }
    }
    if spec.uses_zookeeper {
        // This finding reports a missing file, which only KRaft needs. A malformed one makes the verdict a refusal.
        plan.findings.retain(|finding| finding.code != FindingCode::PartitionMetadata);
    }
    settle_warnings(target, plan);
    note_accepted_end(target, plan);
    note_irregular_files(target, plan);
    note_gaps(storage, spec, target, plan);
    if spec.is_live() {
        leave_to_the_broker(target, plan);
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
            *tail = tail.accepted();
        }
    }
}

/// Reports segment names that are not regular files. Kafka ignores them at startup.
fn note_irregular_files(target: &LogTarget, plan: &mut PartitionPlan) {
    let taken = target
        .entries
        .iter()
        .filter(|entry| entry.kind != EntryKind::File && PartitionFile::parse(&entry.stamp.name).is_log());
    plan.findings.extend(taken.map(|entry| {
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
    let gaps = plan.segments.array_windows().filter_map(|[before, next]| {
        let is_whole = before.valid_bytes == Some(before.bytes);
        if !is_whole {
            return None;
        }
        let from = before.next_offset?;
        let after = before.base_offset;
        let to = next.base_offset;
        (from < to && !target.may_have_compacted(storage, from)).then_some(OffsetGap { after, from, to })
    });
    plan.findings.extend(gaps.map(OffsetGap::finding));
}

/// Drops all steps while the broker is running, and the findings that its ongoing writes can cause.
fn leave_to_the_broker(target: &LogTarget, plan: &mut PartitionPlan) {
    plan.steps.clear();
    let active = target.active_base().map(|base| segment_file_name(base, FileKind::Log));
    plan.findings.retain(|finding| {
        let of_active = finding.file.is_some() && finding.file == active;
        let tail =
            matches!(finding.code, FindingCode::TornTail | FindingCode::ZeroTail | FindingCode::PreallocatedTail);
        // The high watermark keeps advancing while the partition is read.
        let moving = finding.code == FindingCode::EndBelowHighWatermark || (of_active && tail);
        // `partition.metadata` may be missing because the broker is creating the partition. A checkpointed high
        // watermark does not rule this out, because it can belong to a topic that was just deleted.
        let is_being_created = finding.code == FindingCode::PartitionMetadata
            && finding.severity == Severity::Warning
            && target.is_unwritten();
        finding.severity > Severity::Routine && !moving && !is_being_created
    });
    if matches!(plan.verdict, Verdict::Nothing | Verdict::Recover) {
        plan.verdict = Verdict::Skipped { why: "inspected only, because the broker is running".to_owned() };
    }
}

/// Adds steps at the front to delete temporary files of an earlier run, unless the partition must stay unchanged.
fn remove_temp_files(target: &LogTarget, plan: &mut PartitionPlan) {
    if target.temp_files.is_empty() {
        return;
    }
    for leftover in &target.temp_files {
        plan.stamps.push(leftover.clone());
        let text = "An interrupted krescue run left this file half-written.";
        plan.findings.push(Finding::new(FindingCode::Leftover, Severity::Routine, text).file(leftover.name.clone()));
    }
    // In a clean log dir, the temporary files alone are no reason for a step, which would cost the dir its marker.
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
    for file in &target.not_utf8 {
        plan.stamps.push(file.clone());
        let text = "The file name is not UTF-8. Kafka ignores the file.";
        let finding = Finding::new(FindingCode::ForeignName, Severity::Warning, text);
        plan.findings.push(finding.file(file.name.clone()).next(MOVE_FILE_OUT));
    }
}

/// Turns the warnings about states that a healthy broker can leave at any moment into notes.
fn settle_warnings(target: &LogTarget, plan: &mut PartitionPlan) {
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
    let has = |name: &str, suffix: &str| target.entry(&format!("{name}{suffix}")).is_some();
    match finding.code {
        // Kafka removes the files one by one, and serves none of them again.
        _ if matches!(target.parsed, DirName::Delete(_)) => true,
        FindingCode::IndexMissing | FindingCode::TimeIndexMissing => {
            // Kafka creates the time index just after a segment's first write.
            let is_active = target.segments.last().is_some_and(|segment| Some(segment.0) == base);
            let may_follow = finding.code == FindingCode::TimeIndexMissing && is_active && !target.inputs.is_clean();
            let at = target.segments.binary_search_by_key(&base, |segment| Some(segment.0));
            let segment = at.ok().and_then(|at| target.segments.get(at));
            may_follow
                || segment.is_some_and(|(_, bytes)| !is_index_lost(file, *bytes, |name| target.entry(name).is_some()))
        }
        // A roll creates the snapshot before it writes it.
        FindingCode::SnapshotCorrupt => {
            !target.inputs.is_clean()
                && base >= target.active_base()
                && target.entry(file).is_some_and(|listed| listed.stamp.len == 0)
        }
        // Kafka renames the `.log` before its indexes.
        FindingCode::IndexOrphaned => base.is_some_and(|base| has(&segment_file_name(base, FileKind::Log), ".deleted")),
        // Kafka writes this file last when it creates a partition, but before any record.
        FindingCode::PartitionMetadata => {
            matches!(target.parsed, DirName::Stray(_))
                || target.is_unwritten()
                    && target.inputs.high_watermark <= Some(Offset::ZERO)
                    && target.inputs.version >= MISSING_ID_IS_STRAY
        }
        _ => false,
    }
}

/// Drops the steps of an intact partition after a clean shutdown, unless Kafka's exact result was requested.
///
/// Every startup deletes old snapshots and stale files. Doing that for Kafka would cost the log dir its marker.
fn leave_tidying_to_kafka(target: &LogTarget, plan: &mut PartitionPlan) {
    if plan.verdict == Verdict::Recover
        && target.inputs.is_clean()
        && target.inputs.on_loss == OnLoss::Ask
        && plan.findings.iter().all(Finding::is_quiet)
    {
        plan.steps.clear();
        plan.verdict = Verdict::Nothing;
    }
}
