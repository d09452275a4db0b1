//! Finds the deletable files of one partition directory and builds the steps that delete them.

use std::collections::BTreeMap;
use std::path::Path;

use super::cleanup_choice::{Choice, Oldest};
use super::cleanup_findings::{
    groups_finding, head_finding, mirror_finding, unfinished_finding, unknown_mirror_finding,
};
use super::cleanup_job::CleanupSpec;
use super::cleanup_roll::Roll;
use super::cleanup_uploaded::uploaded_deletion;
use crate::disk::{EntryKind, Listed, PackedListing, Storage};
use crate::engine::read::dir_facts::{DirFacts, read_whole};
use crate::engine::read::file_stamp::stamps_of;
use crate::format::file_name::{DirName, LEADER_EPOCH_CHECKPOINT, PartitionFile, leading_offset};
use crate::format::leader_epoch_checkpoint;
use crate::log::{Finding, FindingCode, LeaderEpochs, Severity, UsageKind};
use crate::plan::cleanup::{Deletion, DeletionCost, FreeableLog, GroupCommits, StaleFiles};
use crate::plan::{
    Content, FileStamp, PartitionPlan, Quarantine, SegmentSummary, Step, StepAction, StopState, Verdict,
};
use crate::terms::{Offset, Order, Timestamp, limits};

/// One subdirectory of a log dir, with its files.
pub(in crate::engine) struct CleanupLog {
    pub(in crate::engine) name: String,
    pub(in crate::engine) parsed: DirName,
    pub(in crate::engine) error: Option<String>,
    /// The listing is packed, because a broker can have a million files. The fields below spare most of the unpacking.
    files: PackedListing,
    /// The base offset and the length of each segment, oldest first.
    pub(in crate::engine) segments: Vec<(Offset, u64)>,
    /// The disk space of all files.
    pub(in crate::engine) allocated: u64,
    /// Whether a compaction or a split was interrupted, which leaves it open which files are the real segments.
    pub(in crate::engine) has_unfinished: bool,
}

impl CleanupLog {
    pub(in crate::engine) fn new(name: String, files: &[Listed], error: Option<String>) -> Self {
        let segments = segments_of(files).iter().map(|segment| (segment.base_offset, segment.bytes)).collect();
        let has_unfinished = files.iter().any(|file| {
            matches!(PartitionFile::parse(&file.name), PartitionFile::Swap { .. } | PartitionFile::Cleaned { .. })
        });
        let allocated = files.iter().map(|file| file.stat.allocated).sum();
        let parsed = DirName::parse(&name);
        Self { name, parsed, error, files: PackedListing::of(files), segments, allocated, has_unfinished }
    }

    /// Returns the files, sorted by name.
    pub(in crate::engine) fn files(&self) -> Vec<Listed> {
        self.files.unpack().unwrap_or_default()
    }

    /// Checks whether this kind of directory is deleted entirely or not at all.
    pub(in crate::engine) fn is_deleted_whole(&self) -> bool {
        matches!(
            UsageKind::of_dir(&self.parsed),
            UsageKind::DeleteDirs | UsageKind::StrayDirs | UsageKind::FutureDirs | UsageKind::IndexCache
        )
    }

    /// Returns the stale files that Kafka would delete at startup, by kind.
    pub(in crate::engine) fn stale_files(&self) -> Vec<(UsageKind, Vec<Listed>)> {
        let files = self.files();
        let is_swap = |file: &Listed| matches!(PartitionFile::parse(&file.name), PartitionFile::Swap { .. });
        let has_swap = self.has_unfinished && files.iter().any(is_swap);
        let has_log = |offset: Offset| self.segments.binary_search_by_key(&offset, |(base, _)| *base).is_ok();
        let mut by_kind: BTreeMap<UsageKind, Vec<Listed>> = BTreeMap::new();
        for file in files.into_iter().filter(is_regular_file) {
            let kind = match PartitionFile::parse(&file.name) {
                PartitionFile::Deleted => UsageKind::DeletedFiles,
                // The `.cleaned` files decide which `.swap` files Kafka keeps at startup.
                PartitionFile::Cleaned { .. } if !has_swap => UsageKind::CleanedFiles,
                PartitionFile::Segment { offset, kind }
                    if kind.is_index() && !self.has_unfinished && !has_log(offset) =>
                {
                    UsageKind::OrphanIndexes
                }
                _ => continue,
            };
            by_kind.entry(kind).or_default().push(file);
        }
        by_kind.into_iter().collect()
    }

    pub(in crate::engine) fn plan(
        &self,
        storage: &dyn Storage,
        spec: &CleanupSpec,
        path: &Path,
        facts: &DirFacts,
        choice: &Choice<'_>,
    ) -> PartitionPlan {
        let topic_partition = match &self.parsed {
            DirName::Normal(partition) | DirName::Future(partition) => Some(partition.clone()),
            _ => None,
        };
        let skipped = Verdict::Skipped { why: "nothing to delete".to_owned() };
        let mut plan = PartitionPlan::of(self.name.clone(), topic_partition, skipped);
        plan.segments = self.segments.iter().map(|(base, len)| SegmentSummary::unread(*base, *len)).collect();
        if let Some(partition) = &plan.topic_partition {
            plan.recovery_point = facts.recovery_points.get(partition);
            plan.high_watermark = facts.high_watermarks.get(partition);
        }
        let files = self.files();
        self.delete_leftovers(&mut plan, spec, &files, choice.leftovers(path, &self.name));
        if let Some((log, count, cost)) = choice.segments(path, &self.name) {
            let active = plan.segments.last().map(|segment| segment.base_offset);
            let active = log.segments.iter().take(count).find(|segment| Some(segment.base_offset) == active);
            let checkpointed = plan.high_watermark.max(plan.recovery_point).max(Some(log.log_start_offset));
            let roll = active.map(|segment| Roll::read(storage, &path.join(&self.name), segment, checkpointed));
            delete_segments(&mut plan, spec, &files, choice.groups, (log, count, cost), roll);
        }
        let is_meant = |log: &FreeableLog| log.dir_name == self.name && log.log_dir == path;
        if self.has_unfinished && spec.on.iter().any(|dir| dir == path) && spec.logs.iter().any(is_meant) {
            plan.findings.push(unfinished_finding());
        }
        plan.scan_bytes = self.startup_scan_sizes(facts).iter().sum();
        if !plan.steps.is_empty() {
            plan.stamps = stamps_of(&files);
        }
        plan
    }

    /// Returns the lengths of the segments that startup scans: after an unclean shutdown, those from the recovery point
    /// on.
    pub(in crate::engine) fn startup_scan_sizes(&self, facts: &DirFacts) -> Vec<u64> {
        let (DirName::Normal(partition) | DirName::Future(partition)) = &self.parsed else {
            return Vec::new();
        };
        if facts.stop == StopState::Clean || self.parsed.is_cluster_metadata() {
            return Vec::new();
        }
        let point = facts.recovery_points.get(partition).unwrap_or(Offset::ZERO);
        let next = self.segments.iter().skip(1).map(|(base, _)| Some(*base));
        self.segments
            .iter()
            .zip(next.chain([None]))
            .filter(|(_, next)| next.is_none_or(|next| next > point))
            .map(|((_, len), _)| *len)
            .collect()
    }

    fn delete_leftovers(&self, plan: &mut PartitionPlan, spec: &CleanupSpec, files: &[Listed], chosen: &[&StaleFiles]) {
        for leftover in chosen {
            let cost = match leftover.kind {
                UsageKind::StrayDirs => DeletionCost::Stray,
                kind => DeletionCost::Leftover(kind),
            };
            let keep = cost == DeletionCost::Stray && spec.quarantine.is_some();
            for name in &leftover.files {
                let place = files.partition_point(|file| file.name < *name);
                let Some(file) = files.get(place).filter(|file| file.name == *name) else {
                    continue;
                };
                let quarantine = if keep && PartitionFile::parse(name).is_log() {
                    Quarantine::Keep
                } else {
                    Quarantine::Regenerable
                };
                plan.steps.push(remove(file, quarantine, false, cost.label()));
            }
            if leftover.removes_dir {
                plan.steps.push(Step {
                    file: self.name.clone(),
                    action: StepAction::RemoveDir,
                    quarantine: Quarantine::Regenerable,
                    after_sync: true,
                    reason: cost.label(),
                });
            }
            plan.findings.push(
                Finding::new(FindingCode::Leftover, Severity::Routine, leftover_text(leftover)).loses(0, Some(0)),
            );
            let lost = if cost == DeletionCost::Stray { leftover.log_bytes } else { 0 };
            add(
                plan,
                Deletion {
                    cost,
                    freed: leftover.allocated,
                    lost_bytes: lost,
                    lost_offsets: (lost == 0).then_some(0),
                    deleted_segments: 0,
                    log_start_before: None,
                    removes_dir: leftover.removes_dir,
                    groups: Some(Vec::new()),
                },
            );
        }
    }
}

/// Deletes the oldest segments. All files of one segment are deleted before the next, so an interruption leaves no
/// gap.
fn delete_segments(
    plan: &mut PartitionPlan,
    spec: &CleanupSpec,
    listing: &[Listed],
    groups: &GroupCommits,
    (log, count, cost): Oldest<'_>,
    roll: Option<Roll>,
) {
    let gone = log.segments.get(..count).unwrap_or_default();
    let (Some(first), Some(last)) = (gone.first(), gone.last()) else {
        return;
    };
    // The log start offset may already be inside the first remaining segment. Deleted records must not reappear.
    let start = roll.map_or(last.next_offset, |roll| roll.end).max(log.log_start_offset);
    let evidence = (spec.replicas)(&log.topic_partition);
    let loses = gone.iter().filter(|segment| !segment.past_retention);
    let lost_bytes: u64 = loses.clone().map(|segment| segment.bytes).sum();
    let lost_offsets: i64 = loses.map(|segment| segment.next_offset.min(start).0 - segment.base_offset.0).sum();
    let mut by_base = files_by_segment(listing);
    for segment in gone {
        let mut files = by_base.remove(&segment.base_offset).unwrap_or_default();
        if let Some(roll) = roll.filter(|roll| roll.base_offset == segment.base_offset) {
            plan.steps.extend(roll.steps(&mut files));
        }
        files.order_by_key(|file| !PartitionFile::parse(&file.name).is_log());
        for file in files {
            let is_log = PartitionFile::parse(&file.name).is_log();
            // Without a quarantine, deleted files are not even read for hashing.
            let quarantine =
                if is_log && spec.quarantine.is_some() { Quarantine::Keep } else { Quarantine::Regenerable };
            plan.steps.push(remove(file, quarantine, is_log, cost.label()));
        }
    }
    plan.steps.extend(roll.iter().flat_map(|roll| roll.index_steps(listing)));
    for (summary, gone) in plan.segments.iter_mut().zip(gone) {
        summary.next_offset = Some(gone.next_offset);
        summary.largest_timestamp = Some(gone.largest_timestamp);
    }
    if cost == DeletionCost::Uploaded {
        let deletion = uploaded_deletion(plan, gone);
        return add(plan, deletion);
    }
    plan.log_start_offset = Some(start);
    plan.log_end_offset = roll.map(|roll| roll.end).or(log.log_end_offset);
    let emptied = if roll.is_some() { ", which leaves the partition empty" } else { "" };
    let youngest = gone.iter().map(|of| of.largest_timestamp).max();
    plan.findings.push(
        Finding::new(
            FindingCode::LogStartMoves,
            if cost == DeletionCost::Records { Severity::Loss } else { Severity::Warning },
            format!(
                "Offsets {} to {} will be deleted (newest record: {}). The new log start \
                 offset is {start}{emptied}. Kafka needs no scan for this at startup.",
                first.base_offset,
                start.0 - 1,
                youngest.map_or_else(|| "unknown".to_owned(), Timestamp::utc_text)
            ),
        )
        .offset(first.base_offset)
        .loses(lost_bytes, u64::try_from(lost_offsets).ok()),
    );
    let of_mirrors = log.mirrors.iter();
    let begin = first.base_offset.max(log.log_start_offset);
    plan.findings.extend(of_mirrors.filter_map(|mirror| mirror_finding(mirror, begin, start)));
    let unknown = log.unknown_mirrors.iter();
    plan.findings.extend(unknown.map(|why| unknown_mirror_finding(why)));
    if let Some(evidence) = evidence {
        plan.findings.push(head_finding(&evidence, spec.now, cost));
    }
    let groups = groups.below(&log.topic_partition, start);
    if let Some(below) = groups.as_deref().filter(|below| !below.is_empty()) {
        plan.findings.push(groups_finding(below, start));
    }
    add(
        plan,
        Deletion {
            cost,
            freed: gone.iter().map(|segment| segment.freed).sum(),
            lost_bytes,
            lost_offsets: u64::try_from(lost_offsets).ok(),
            deleted_segments: gone.len() as u64,
            log_start_before: Some(log.log_start_offset),
            removes_dir: false,
            groups,
        },
    );
}

/// Adds a step that removes the deleted segments' epochs from the leader epoch checkpoint, as Kafka does. A checkpoint
/// that is malformed or larger than 1 MiB is left unchanged.
pub(in crate::engine) fn trim_leader_epochs(storage: &dyn Storage, log_dir: &Path, plan: &mut PartitionPlan) {
    let Some(start) = plan.log_start_offset else {
        return;
    };
    let is_there = |stamp: &&FileStamp| stamp.name == LEADER_EPOCH_CHECKPOINT;
    let Some(replaces) = plan.stamps.iter().find(is_there).map(|stamp| stamp.len) else {
        return;
    };
    let path = log_dir.join(&plan.dir_name).join(LEADER_EPOCH_CHECKPOINT);
    let Ok(bytes) = read_whole(storage, &path, limits::LEADER_EPOCHS.bytes()) else {
        return;
    };
    let Ok(entries) = leader_epoch_checkpoint::parse(&bytes) else {
        return;
    };
    let mut epochs = LeaderEpochs::new(entries);
    epochs.truncate_from_start(start);
    let new = epochs.to_checkpoint();
    if new == bytes {
        return;
    }
    plan.steps.push(Step {
        file: LEADER_EPOCH_CHECKPOINT.to_owned(),
        action: StepAction::Write { content: Content::new(new), replaces: Some(replaces) },
        quarantine: Quarantine::Regenerable,
        after_sync: true,
        reason: "below the new log start offset".to_owned(),
    });
}

/// Merges a deletion into the partition's verdict.
pub(super) fn add(plan: &mut PartitionPlan, more: Deletion) {
    plan.verdict = Verdict::Delete(match &plan.verdict {
        Verdict::Delete(known) => Deletion {
            cost: known.cost.max(more.cost),
            freed: known.freed.saturating_add(more.freed),
            lost_bytes: known.lost_bytes.saturating_add(more.lost_bytes),
            lost_offsets: known.lost_offsets.zip(more.lost_offsets).map(|(a, b)| a.saturating_add(b)),
            deleted_segments: known.deleted_segments + more.deleted_segments,
            log_start_before: more.log_start_before.or(known.log_start_before),
            removes_dir: known.removes_dir || more.removes_dir,
            groups: if more.deleted_segments > 0 { more.groups } else { known.groups.clone() },
        },
        _ => more,
    });
}

/// Describes stale files and says when Kafka would delete them itself.
fn leftover_text(leftover: &StaleFiles) -> String {
    let by_itself = match leftover.kind {
        UsageKind::DeleteDirs => "Kafka deletes it file.delete.delay.ms after startup",
        UsageKind::DeletedFiles | UsageKind::OrphanIndexes => "Kafka deletes it at startup",
        UsageKind::CleanedFiles => "Kafka deletes it at startup; the original segments are intact",
        UsageKind::IndexCache => "Kafka fetches it again on demand",
        UsageKind::FutureDirs => "the current replica is in another log dir; the move must be requested again",
        _ => "Kafka never deletes it and loads it at every startup",
    };
    format!("{}: {by_itself}", leftover.kind.label())
}

fn remove(file: &Listed, quarantine: Quarantine, after_sync: bool, reason: String) -> Step {
    Step { file: file.name.clone(), action: StepAction::Remove { len: file.stat.len }, quarantine, after_sync, reason }
}

/// Returns a directory's segments, from names and sizes only.
pub(in crate::engine) fn segments_of(files: &[Listed]) -> Vec<SegmentSummary> {
    let logs = files.iter().filter(|file| PartitionFile::parse(&file.name).is_log());
    let mut segments: Vec<SegmentSummary> =
        logs.filter_map(|file| Some(SegmentSummary::unread(leading_offset(&file.name)?, file.stat.len))).collect();
    segments.order_by_key(|segment| segment.base_offset);
    segments
}

pub(in crate::engine) fn is_regular_file(file: &Listed) -> bool {
    file.stat.kind == EntryKind::File && file.is_utf8
}

/// Groups the files by base offset: each log, its indexes, and the producer snapshot at that offset.
fn files_by_segment(files: &[Listed]) -> BTreeMap<Offset, Vec<&Listed>> {
    let mut by_base: BTreeMap<Offset, Vec<&Listed>> = BTreeMap::new();
    for file in files.iter().filter(|file| is_regular_file(file)) {
        if let PartitionFile::Segment { offset, .. } = PartitionFile::parse(&file.name) {
            by_base.entry(offset).or_default().push(file);
        }
    }
    by_base
}
