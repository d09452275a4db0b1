//! Finds the deletable files of one partition directory and builds the steps that delete them.
//!
//! The findings of a deletion give its effects on mirrors, consumer groups and other replicas. The active segment can
//! be deleted too, after a [`Roll`].
//!
//! Kafka finds a segment in tiered storage through the log start offset and the leader epochs. When the local copies of
//! such segments are deleted, both checkpoints therefore stay as they are, as they do when Kafka applies
//! `local.retention.ms`.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::{ChosenInDir, CleanupSpec};
use crate::disk::{DiskEntryKind, ListedEntry, PackedListing, ReadOptions, Storage, WindowBuffer};
use crate::engine::read::dir_facts::{DirFacts, read_whole};
use crate::engine::read::file_metadata::stamps_of;
use crate::engine::read::log_end::read_segment_end;
use crate::format::file_name::{
    DirName, FileKind, LEADER_EPOCH_CHECKPOINT, PartitionFile, leading_offset, segment_file_name,
};
use crate::format::leader_epoch_checkpoint;
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, LeaderEpochs, Severity, UsageKind};
use crate::plan::cleanup::{
    DeletionCost, DeletionTotals, FreeableLog, FreeableSegment, GroupCommits, MirrorCopy, SelectedSegments, StaleFiles,
    groups_text, synced_step,
};
use crate::plan::{
    GroupBelow, PartitionPlan, Quarantine, ReplicaEvidence, SegmentSummary, Step, StepAction, StepContent, StopState,
    Verdict,
};
use crate::terms::{CommandLine, Offset, Order, Placeholder, Timestamp, limits};

/// A directory that is shorter than this has no block of its own.
const MIN_BLOCK_BYTES: u64 = 1024;

/// One subdirectory of a log dir, with its files.
pub(in crate::engine) struct ListedSubDir {
    pub(in crate::engine) name: String,
    pub(in crate::engine) parsed_name: DirName,
    pub(in crate::engine) listing_error: Option<String>,
    /// The listing is packed, because a broker can have a million files. The fields below spare most of the unpacking.
    files: PackedListing,
    /// The base offset and the length of each segment, oldest first.
    pub(in crate::engine) segments: Vec<(Offset, u64)>,
    pub(in crate::engine) allocated_bytes: u64,
    /// Whether a compaction or a split was interrupted, which leaves it open which files are the real segments.
    pub(in crate::engine) has_unfinished_swap: bool,
}

impl ListedSubDir {
    pub(in crate::engine) fn new(name: String, files: &[ListedEntry], listing_error: Option<String>) -> Self {
        let segments = segment_summaries(files).iter().map(|segment| (segment.base_offset, segment.bytes)).collect();
        let has_unfinished_swap = files.iter().any(|file| {
            matches!(PartitionFile::parse(&file.name), PartitionFile::Swap { .. } | PartitionFile::Cleaned { .. })
        });
        let allocated_bytes = files.iter().map(|file| file.stat.allocated).sum();
        let parsed_name = DirName::parse(&name);
        Self {
            name,
            parsed_name,
            listing_error,
            files: PackedListing::pack(files),
            segments,
            allocated_bytes,
            has_unfinished_swap,
        }
    }

    /// Returns the files, sorted by name.
    pub(in crate::engine) fn files(&self) -> Vec<ListedEntry> {
        self.files.unpack().unwrap_or_default()
    }

    /// Checks whether this kind of directory is deleted entirely or not at all.
    pub(in crate::engine) fn is_deleted_whole(&self) -> bool {
        matches!(
            UsageKind::of_dir(&self.parsed_name),
            UsageKind::DeleteDirs | UsageKind::StrayDirs | UsageKind::FutureDirs | UsageKind::IndexCache
        )
    }

    /// Returns the stale files that Kafka would delete at startup, by kind.
    pub(in crate::engine) fn stale_files(&self) -> BTreeMap<UsageKind, Vec<ListedEntry>> {
        let files = self.files();
        let is_swap = |file: &ListedEntry| matches!(PartitionFile::parse(&file.name), PartitionFile::Swap { .. });
        let has_swap = self.has_unfinished_swap && files.iter().any(is_swap);
        let has_log = |offset: Offset| self.segments.binary_search_by_key(&offset, |(base, _)| *base).is_ok();
        let mut by_kind: BTreeMap<UsageKind, Vec<ListedEntry>> = BTreeMap::new();
        for file in files.into_iter().filter(is_regular_file) {
            let kind = match PartitionFile::parse(&file.name) {
                PartitionFile::Deleted => UsageKind::DeletedFiles,
                // The `.cleaned` files decide which `.swap` files Kafka keeps at startup.
                PartitionFile::Cleaned { .. } if !has_swap => UsageKind::CleanedFiles,
                PartitionFile::Segment { offset, kind }
                    if kind.is_index() && !self.has_unfinished_swap && !has_log(offset) =>
                {
                    UsageKind::OrphanIndexes
                }
                _ => continue,
            };
            by_kind.entry(kind).or_default().push(file);
        }
        by_kind
    }

    /// Returns this directory's plan, which deletes the stale files and the oldest segments that are `chosen` in it.
    pub(super) fn plan_deletions(
        &self,
        storage: &dyn Storage,
        spec: &CleanupSpec,
        facts: &DirFacts,
        chosen: &ChosenInDir<'_>,
    ) -> PartitionPlan {
        let path = facts.path.as_path();
        let topic_partition = match &self.parsed_name {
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
        for stale in chosen.stale.get(self.name.as_str()).into_iter().flatten() {
            delete_stale_files(&mut plan, spec, &files, stale);
        }
        if let Some(&(log, selected)) = chosen.segments.get(self.name.as_str()) {
            let active_base = plan.segments.last().map(|segment| segment.base_offset);
            let mut deleted = log.segments.iter().take(selected.count);
            let active = deleted.find(|segment| Some(segment.base_offset) == active_base);
            let checkpointed = plan.high_watermark.max(plan.recovery_point).max(Some(log.log_start_offset));
            let roll = active.map(|segment| Roll::read(storage, &path.join(&self.name), segment, checkpointed));
            delete_segments(&mut plan, spec, &files, chosen.groups, log, selected, roll);
        }
        let is_requested = |log: &FreeableLog| log.dir_name == self.name && log.log_dir == path;
        if self.has_unfinished_swap && spec.on.iter().any(|dir| dir == path) && spec.logs.iter().any(is_requested) {
            plan.findings.push(unfinished_swap_finding());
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
        let (DirName::Normal(partition) | DirName::Future(partition)) = &self.parsed_name else {
            return Vec::new();
        };
        if facts.stop_state == StopState::Clean || self.parsed_name.is_cluster_metadata() {
            return Vec::new();
        }
        let point = facts.recovery_points.get(partition).unwrap_or(Offset::ZERO);
        // The scan begins with the segment that contains the recovery point.
        let first = self.segments.partition_point(|(base, _)| *base <= point).saturating_sub(1);
        self.segments.iter().skip(first).map(|(_, len)| *len).collect()
    }
}

fn delete_stale_files(plan: &mut PartitionPlan, spec: &CleanupSpec, files: &[ListedEntry], stale: &StaleFiles) {
    let cost = stale.cost();
    let is_stray = cost == DeletionCost::Stray;
    for name in &stale.files {
        let place = files.partition_point(|file| file.name < *name);
        let Some(file) = files.get(place).filter(|file| file.name == *name) else { continue };
        let has_records = is_stray && PartitionFile::parse(name).is_log();
        let quarantine = if has_records { spec.backup_rule(Quarantine::Keep) } else { Quarantine::Regenerable };
        plan.steps.push(remove_step(file, quarantine, cost));
    }
    if stale.removes_dir {
        plan.steps.push(synced_step(&plan.dir_name, StepAction::RemoveDir, &cost.label()));
    }
    plan.findings
        .push(Finding::new(FindingCode::Leftover, Severity::Routine, stale_files_text(stale)).loses(0, Some(0)));
    let lost_bytes = if is_stray { stale.log_bytes } else { 0 };
    let totals = DeletionTotals {
        lost_bytes,
        lost_offsets: (lost_bytes == 0).then_some(0),
        removes_dir: stale.removes_dir,
        ..DeletionTotals::lossless(cost, stale.allocated)
    };
    add_deletion(plan, totals);
}

/// Returns the steps that delete `segments`. All files of one go before the next, so an interruption leaves no gap.
fn deletion_steps(
    spec: &CleanupSpec,
    listing: &[ListedEntry],
    segments: &[FreeableSegment],
    cost: DeletionCost,
    roll: Option<Roll>,
) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut by_base = files_by_segment(listing);
    for segment in segments {
        let mut files = by_base.remove(&segment.base_offset).unwrap_or_default();
        if let Some(roll) = roll.filter(|roll| roll.base_offset == segment.base_offset) {
            steps.extend(roll.steps(&mut files));
        }
        // The `.log` file comes first.
        files.order_by_key(|file| !PartitionFile::parse(&file.name).is_log());
        for file in files {
            let is_log = PartitionFile::parse(&file.name).is_log();
            let quarantine = if is_log { spec.backup_rule(Quarantine::Keep) } else { Quarantine::Regenerable };
            steps.push(Step { after_sync: is_log, ..remove_step(file, quarantine, cost) });
        }
    }
    steps.extend(roll.iter().flat_map(|roll| roll.index_steps(listing)));
    steps
}

/// Adds the deletion of the `selected` oldest segments to `plan`, with the findings about its effects.
fn delete_segments(
    plan: &mut PartitionPlan,
    spec: &CleanupSpec,
    listing: &[ListedEntry],
    groups: &GroupCommits,
    log: &FreeableLog,
    selected: SelectedSegments,
    roll: Option<Roll>,
) {
    let cost = selected.cost;
    let deleted = log.segments.get(..selected.count).unwrap_or_default();
    let (Some(first), Some(last)) = (deleted.first(), deleted.last()) else {
        return;
    };
    // The log start offset may already be inside the first remaining segment. Deleted records must not reappear.
    let new_start = roll.map_or(last.next_offset, |roll| roll.end).max(log.log_start_offset);
    let evidence = (spec.replicas)(&log.topic_partition);
    let unexpired = deleted.iter().filter(|segment| !segment.past_retention);
    let lost_bytes: u64 = unexpired.clone().map(|segment| segment.bytes).sum();
    let lost_offsets: i64 = unexpired.map(|segment| segment.next_offset.min(new_start).0 - segment.base_offset.0).sum();
    let lost_offsets = u64::try_from(lost_offsets).ok();
    plan.steps.extend(deletion_steps(spec, listing, deleted, cost, roll));
    for (summary, segment) in plan.segments.iter_mut().zip(deleted) {
        summary.next_offset = Some(segment.next_offset);
        summary.largest_timestamp = Some(segment.largest_timestamp);
    }
    let freed = deleted.iter().map(|segment| segment.freed).sum();
    let totals = DeletionTotals { deleted_segments: deleted.len() as u64, ..DeletionTotals::lossless(cost, freed) };
    // These segments are in tiered storage, so no record is lost and the log start offset stays.
    if cost == DeletionCost::Uploaded {
        plan.findings.push(uploaded_finding(first.base_offset, last.next_offset));
        return add_deletion(plan, totals);
    }
    plan.log_start_offset = Some(new_start);
    plan.log_end_offset = roll.map(|roll| roll.end).or(log.log_end_offset);
    let emptied = if roll.is_some() { ", which leaves the partition empty" } else { "" };
    let newest = deleted.iter().map(|segment| segment.largest_timestamp).max();
    let severity = if cost == DeletionCost::Records { Severity::Loss } else { Severity::Warning };
    let text = format!(
        "Offsets {} to {} will be deleted (newest record: {}). The new log start offset is {new_start}{emptied}. \
         Kafka needs no scan for this at startup.",
        first.base_offset,
        new_start.0 - 1,
        newest.map_or_else(|| "unknown".to_owned(), Timestamp::utc_text)
    );
    let finding = Finding::new(FindingCode::LogStartMoves, severity, text);
    plan.findings.push(finding.offset(first.base_offset).loses(lost_bytes, lost_offsets));
    let old_start = first.base_offset.max(log.log_start_offset);
    plan.findings.extend(log.mirrors.iter().filter_map(|mirror| mirror_finding(mirror, old_start, new_start)));
    plan.findings.extend(log.unknown_mirrors.iter().map(|why| unknown_mirror_finding(why)));
    if let Some(evidence) = evidence {
        plan.findings.push(other_replicas_finding(&evidence, spec.now, cost));
    }
    let groups = groups.below(&log.topic_partition, new_start);
    if let Some(below) = groups.as_deref().filter(|below| !below.is_empty()) {
        plan.findings.push(lagging_groups_finding(below, new_start));
    }
    let log_start_before = Some(log.log_start_offset);
    add_deletion(plan, DeletionTotals { lost_bytes, lost_offsets, log_start_before, groups, ..totals });
}

/// Adds a step that removes the deleted segments' epochs from the leader epoch checkpoint, as Kafka does. A checkpoint
/// that is malformed or larger than 1 MiB is left unchanged.
pub(in crate::engine) fn trim_leader_epochs(storage: &dyn Storage, log_dir: &Path, plan: &mut PartitionPlan) {
    let Some(start) = plan.log_start_offset else {
        return;
    };
    let Some(old) = plan.stamps.iter().find(|stamp| stamp.name == LEADER_EPOCH_CHECKPOINT) else {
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
    let write = StepAction::Write { content: StepContent::new(new), replaces: Some(old.len) };
    plan.steps.push(synced_step(LEADER_EPOCH_CHECKPOINT, write, "below the new log start offset"));
}

pub(in crate::engine) fn add_deletion(plan: &mut PartitionPlan, added: DeletionTotals) {
    plan.verdict = Verdict::Delete(match &plan.verdict {
        Verdict::Delete(earlier) => DeletionTotals {
            cost: earlier.cost.max(added.cost),
            freed: earlier.freed.saturating_add(added.freed),
            lost_bytes: earlier.lost_bytes.saturating_add(added.lost_bytes),
            lost_offsets: earlier.lost_offsets.zip(added.lost_offsets).map(|(a, b)| a.saturating_add(b)),
            deleted_segments: earlier.deleted_segments + added.deleted_segments,
            log_start_before: added.log_start_before.or(earlier.log_start_before),
            removes_dir: earlier.removes_dir || added.removes_dir,
            groups: if added.deleted_segments > 0 { added.groups } else { earlier.groups.clone() },
        },
        _ => added,
    });
}

/// Describes stale files and says when Kafka would delete them itself.
fn stale_files_text(stale: &StaleFiles) -> String {
    let kafka_behavior = match stale.kind {
        UsageKind::DeleteDirs => "Kafka deletes it file.delete.delay.ms after startup",
        UsageKind::DeletedFiles | UsageKind::OrphanIndexes => "Kafka deletes it at startup",
        UsageKind::CleanedFiles => "Kafka deletes it at startup; the original segments are intact",
        UsageKind::IndexCache => "Kafka fetches it again on demand",
        UsageKind::FutureDirs => "the current replica is in another log dir; the move must be requested again",
        _ => "Kafka never deletes it and loads it at every startup",
    };
    format!("{}: {kafka_behavior}", stale.kind.label())
}

fn remove_step(file: &ListedEntry, quarantine: Quarantine, cost: DeletionCost) -> Step {
    Step::new(&file.name, StepAction::Remove { len: file.stat.len }, quarantine, &cost.label())
}

/// Returns a directory's segments, from names and sizes only.
pub(in crate::engine) fn segment_summaries(files: &[ListedEntry]) -> Vec<SegmentSummary> {
    let logs = files.iter().filter(|file| PartitionFile::parse(&file.name).is_log());
    let mut segments: Vec<SegmentSummary> =
        logs.filter_map(|file| Some(SegmentSummary::unread(leading_offset(&file.name)?, file.stat.len))).collect();
    segments.order_by_key(|segment| segment.base_offset);
    segments
}

pub(in crate::engine) fn is_regular_file(file: &ListedEntry) -> bool {
    file.stat.kind == DiskEntryKind::File && file.is_utf8
}

/// Groups the files by base offset: each log, its indexes, and the producer snapshot at that offset.
fn files_by_segment(files: &[ListedEntry]) -> BTreeMap<Offset, Vec<&ListedEntry>> {
    let mut by_base: BTreeMap<Offset, Vec<&ListedEntry>> = BTreeMap::new();
    for file in files.iter().filter(|file| is_regular_file(file)) {
        if let PartitionFile::Segment { offset, .. } = PartitionFile::parse(&file.name) {
            by_base.entry(offset).or_default().push(file);
        }
    }
    by_base
}

/// Puts an empty segment at the end of a log, so that its active segment can be deleted.
///
/// The name of the new segment holds the log end offset, so it must be durable before the old one is deleted. A full
/// volume may be unable to create a file, so the old offset index is emptied and renamed to be the new segment. If
/// Kafka starts before the old segment is deleted, it rebuilds that index. No producer snapshot is written, because
/// Kafka deletes a snapshot at the log start offset without reading it.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Roll {
    base_offset: Offset,
    /// The log end offset, at which the new segment begins.
    end: Offset,
    /// Whether the offset index is a file that no other name leads to.
    owns_index: bool,
    /// Whether the directory is small enough to be stored in its inode. On a full XFS volume the rename then needs a
    /// free entry, so the old time index is deleted first. In a larger directory that would do harm, because XFS moves
    /// the remaining entries into the inode as soon as they fit.
    is_dir_inline: bool,
}

impl Roll {
    /// Reads the end of `active` in the partition dir `dir`. `checkpointed` is the highest offset in the checkpoints.
    fn read(storage: &dyn Storage, dir: &Path, active: &FreeableSegment, checkpointed: Option<Offset>) -> Self {
        let base_offset = active.base_offset;
        let path = |kind| dir.join(segment_file_name(base_offset, kind));
        let options = ReadOptions::unlimited(true);
        // `active.next_offset` is only the fallback, because it counts a half-written batch that Kafka would trim.
        let valid = read_segment_end(storage, &path(FileKind::Log), base_offset, options, &mut WindowBuffer::default());
        let end = valid.ok().map(|end| end.next_offset.max(checkpointed.unwrap_or_default()));
        Self {
            base_offset,
            end: end.filter(|end| *end > base_offset).unwrap_or(active.next_offset),
            is_dir_inline: dir.metadata().is_ok_and(|metadata| metadata.len() < MIN_BLOCK_BYTES),
            owns_index: path(FileKind::Index)
                .symlink_metadata()
                .is_ok_and(|metadata| metadata.is_file() && metadata.nlink() == 1),
        }
    }

    /// Returns the steps that make the new segment, and takes what they use up out of the old segment's `files`.
    fn steps(&self, files: &mut Vec<&ListedEntry>) -> Vec<Step> {
        let to = segment_file_name(self.end, FileKind::Log);
        let mut take = |kind| {
            let name = segment_file_name(self.base_offset, kind);
            let at = files.iter().position(|file| file.name == name)?;
            Some((name, files.remove(at).stat.len))
        };
        let time_index = if self.is_dir_inline { take(FileKind::TimeIndex) } else { None };
        let offset_index = if self.owns_index { take(FileKind::Index) } else { None };
        let mut steps = Vec::from_iter(time_index.map(|(name, len)| roll_step(name, StepAction::Remove { len })));
        match offset_index {
            Some((name, from)) => {
                steps.extend((from > 0).then(|| roll_step(name.clone(), StepAction::SetLen { from, to: 0 })));
                steps.push(roll_step(name, StepAction::Rename { to }));
            }
            None => steps.push(create_empty_step(to)),
        }
        steps
    }

    /// Returns the steps that give the new segment its indexes, once there is space. A failed roll may have left some.
    fn index_steps(&self, listed: &[ListedEntry]) -> Vec<Step> {
        let names = [FileKind::TimeIndex, FileKind::Index].map(|kind| segment_file_name(self.end, kind));
        names.into_iter().filter(|name| listed.iter().all(|file| file.name != *name)).map(create_empty_step).collect()
    }
}

fn create_empty_step(file: String) -> Step {
    roll_step(file, StepAction::Write { content: StepContent::new(Vec::new()), replaces: None })
}

fn roll_step(file: String, action: StepAction) -> Step {
    synced_step(file, action, "an empty segment keeps the log end offset")
}

fn uploaded_finding(begin: Offset, end: Offset) -> Finding {
    let text = format!(
        "The local copy of offsets {begin} to {} will be deleted. Kafka has uploaded them, and consumers will read \
         them from tiered storage. The log start offset stays.",
        end.plus(-1)
    );
    Finding::new(FindingCode::TieredStorage, Severity::Routine, text).offset(begin)
}

/// Returns a finding if a mirror may lack some of the offsets from `begin` to `end`.
fn mirror_finding(mirror: &MirrorCopy, begin: Offset, end: Offset) -> Option<Finding> {
    let uncopied = mirror.uncopied(begin, end);
    let copied = mirror.copied.map_or_else(
        || "has no confirmed copy of this partition".to_owned(),
        |copied| format!("has a confirmed copy up to offset {copied}"),
    );
    let newest = mirror.last_sync.map_or_else(|| "unknown".to_owned(), Timestamp::utc_text);
    let text = format!(
        "{} to be deleted may exist nowhere else: {} {copied} (latest sync: {newest}).",
        counted(uncopied, "offset"),
        mirror.mirror
    );
    (uncopied > 0).then(|| {
        Finding::new(FindingCode::NotMirrored, Severity::Loss, text)
            .next("Let MirrorMaker 2 catch up first, or free space elsewhere.")
    })
}

fn unknown_mirror_finding(why: &str) -> Finding {
    let text = format!("It is unknown whether a mirror has the records to be deleted: {why}.");
    Finding::new(FindingCode::NotMirrored, Severity::Loss, text)
        .next(format!("Check with {}, naming both clusters, or free space elsewhere.", CommandLine::mirror_flows()))
}

fn lagging_groups_finding(below: &[GroupBelow], start: Offset) -> Finding {
    let text = format!(
        "{} {} a committed offset below {start}: {}. The unread records will be deleted, and each group resumes \
         according to its auto.offset.reset.",
        counted(below.len(), "group"),
        if below.len() == 1 { "has" } else { "have" },
        groups_text(below)
    );
    Finding::new(FindingCode::GroupsBelowStart, Severity::Warning, text)
        .next("Let the groups catch up first, or reset them to the new log start offset.")
}

fn other_replicas_finding(evidence: &ReplicaEvidence, now: Timestamp, cost: DeletionCost) -> Finding {
    let source = evidence.source(now);
    let Some(others) = evidence.others_text() else {
        let severity = if cost == DeletionCost::Records { Severity::Loss } else { Severity::Routine };
        let text = format!("No other replica is in sync {source}. The deleted records exist nowhere else.");
        return Finding::new(FindingCode::LastInSyncCopy, severity, text);
    };
    let text = format!(
        "In sync {source}: {others}. Once this broker becomes leader, even by automatic preferred leader election, the \
         other replicas adopt its log start offset and delete the same records."
    );
    Finding::new(FindingCode::OtherReplicas, Severity::Warning, text)
        .next("To keep their copies, first make another broker the preferred leader.")
}

fn unfinished_swap_finding() -> Finding {
    let text = "No segment is deleted here: an interrupted compaction or split leaves the partition's \
         segments undecided until the next startup.";
    Finding::new(FindingCode::SwapIncomplete, Severity::Warning, text).next(format!(
        "Recover the partition first ({}), then clean up.",
        CommandLine::recover().partition(Placeholder::Omitted)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::EvidenceSource;

    #[test]
    fn deleting_old_segments_affects_other_replicas_or_the_last_copy() {
        let finding_for = |isr: &[i32]| {
            let evidence = ReplicaEvidence {
                broker: Some(1),
                isr: isr.to_vec(),
                leader: Some(2),
                as_of: Timestamp(0),
                source: EvidenceSource::Disk,
                ends: vec![],
            };
            other_replicas_finding(&evidence, Timestamp(90_000), DeletionCost::Records)
        };
        let spreads = finding_for(&[1, 2]);
        assert_eq!(spreads.code, FindingCode::OtherReplicas);
        for words in ["1 min 30 s ago", "Once this broker becomes leader", "delete the same"] {
            assert!(spreads.text.contains(words), "{}", spreads.text);
        }
        let alone = finding_for(&[1]);
        assert_eq!((alone.code, alone.severity), (FindingCode::LastInSyncCopy, Severity::Loss));
    }
}
