//! Derives a plan's steps from the difference between the files on disk and the simulated result.
//!
//! The steps are ordered so that an apply can be interrupted at any point. If Kafka starts on a half-applied directory,
//! it begins at the same recovery point and must reach the same result. A condition that triggers part of Kafka's
//! recovery (damage, a missing index, a swap file) therefore stays in place until all of its consequences have been
//! applied.
//!
//! A *piece* is one of the segments into which Kafka splits a segment whose offsets span more than 2^31. Kafka scans
//! from the last segment that starts at or before the recovery point, so a later piece can *hide* the split segment
//! from that scan. A *swap* is the `.swap` file of an interrupted compaction or split, and the *originals* are the
//! segments that it replaces. Kafka scans a segment *on opening* (`scanned_on_open`) if one of its indexes is missing
//! or corrupt. The state's `deleted_last_base` is set if Kafka deletes the whole log.

use std::collections::{BTreeMap, BTreeSet};

use super::need::SegmentLocation;
use super::state::{RecoveryState, name_of};
use crate::format::file_name::{FileKind, PartitionFile, SWAP_SUFFIX, leading_offset};
use crate::plan::virtual_dir::{DirEntry, EntryKind, VirtualDir, VirtualFile};
use crate::plan::{OnLoss, Quarantine, Step, StepAction};
use crate::terms::{Offset, Order as _};

/// Sorts a piece's `.log` after its indexes. Without them, Kafka would scan the piece as soon as it opens it.
const PIECE_RANK: u8 = 10;

/// Returns the ordered steps that turn the files of `listing` into the simulated directory of `state`.
pub(super) fn ordered_steps(listing: &[DirEntry], state: &RecoveryState, on_loss: OnLoss) -> Vec<Step> {
    let dir = &state.dir;
    let order = StepOrder::new(state, on_loss);
    let files = listing.iter().filter(|entry| entry.kind == EntryKind::File);
    let on_disk: BTreeMap<&str, u64> = files.map(|entry| (entry.stamp.name.as_str(), entry.stamp.len)).collect();
    // The new name and length of each file that is renamed, by its name on disk.
    let renamed: BTreeMap<&str, (&str, u64)> = dir
        .iter()
        .filter_map(|(name, file)| match file {
            VirtualFile::OnDisk { source, start: 0, len } if source != name && dir.can_rename_to_piece(source) => {
                Some((source.as_str(), (name, *len)))
            }
            _ => None,
        })
        .collect();
    let mut steps = Vec::new();
    // Truncate the renamed files, change or remove the files on disk, and create the new ones.
    for (source, (name, len)) in &renamed {
        if let Some(from) = on_disk.get(source).filter(|from| *from > len) {
            steps.push(new_step(name, StepAction::SetLen { from: *from, to: *len }));
        }
    }
    for (name, len) in &on_disk {
        if order.is_removed_early(name)
            && let Some(action) = dir.get(name).and_then(create_action)
        {
            steps.push(new_step(name, StepAction::Remove { len: *len }));
            steps.push(new_step(name, action));
            continue;
        }
        let action = match dir.get(name) {
            None => match renamed.get(name) {
                Some((to, _)) => StepAction::Rename { to: (*to).to_owned() },
                None => StepAction::Remove { len: *len },
            },
            Some(_) if let Some(copy) = copy_action(dir, name, Some(*len)) => copy,
            // Another file takes this one's name.
            Some(VirtualFile::OnDisk { source, .. }) if source != name => StepAction::Remove { len: *len },
            Some(VirtualFile::OnDisk { len: to, .. }) if to == len => continue,
            Some(VirtualFile::OnDisk { len: to, .. }) => StepAction::SetLen { from: *len, to: *to },
            Some(VirtualFile::Zeros(new)) => StepAction::Allocate { len: *new, replaces: Some(*len) },
            Some(VirtualFile::New(content)) if content.len == 0 && *len == 0 => continue,
            Some(VirtualFile::New(content)) if content.len == 0 => StepAction::SetLen { from: *len, to: 0 },
            Some(VirtualFile::New(content)) => StepAction::Write { content: content.clone(), replaces: Some(*len) },
        };
        steps.push(new_step(name, action));
    }
    let new_files = dir.iter().filter(|(name, _)| !on_disk.contains_key(name));
    steps.extend(new_files.filter_map(|(name, file)| {
        let action = create_action(file).or_else(|| copy_action(dir, name, None))?;
        Some(new_step(name, action))
    }));
    let mut steps = order.sort(steps);
    follow_renames(&mut steps);
    if let Some(truncation) = &state.truncation {
        start_with_torn_batch(&mut steps, truncation.active_base);
    }
    steps
}

/// Returns the action that creates a file from new bytes, or `None` if its bytes come from a file on disk.
fn create_action(file: &VirtualFile) -> Option<StepAction> {
    match file {
        VirtualFile::New(content) => Some(StepAction::Write { content: content.clone(), replaces: None }),
        VirtualFile::Zeros(len) => Some(StepAction::Allocate { len: *len, replaces: None }),
        VirtualFile::OnDisk { .. } => None,
    }
}

/// Returns the action that copies `name` from a range of another file, if a truncation or rename cannot produce it.
fn copy_action(dir: &VirtualDir, name: &str, replaces: Option<u64>) -> Option<StepAction> {
    let VirtualFile::OnDisk { source, start, len } = dir.get(name)? else {
        return None;
    };
    let needs_copy = *start > 0 || source != name && !dir.can_rename_to_piece(source);
    needs_copy.then(|| StepAction::CopyPart { source: source.clone(), start: *start, len: *len, replaces })
}

/// Updates each copy's source to the name that the file has when the step runs.
fn follow_renames(steps: &mut [Step]) {
    let mut new_names: BTreeMap<&str, &str> = BTreeMap::new();
    for Step { file, action, .. } in steps {
        match action {
            StepAction::Rename { to } => drop(new_names.insert(file, to)),
            StepAction::CopyPart { source, .. } => {
                if let Some(name) = new_names.get(source.as_str()) {
                    *source = (*name).to_owned();
                }
            }
            _ => {}
        }
    }
}

/// Makes a truncation that deletes segments start by leaving a torn batch at the truncation point.
///
/// Before that step, Kafka would load the whole log. After it, Kafka would truncate there and delete the later segments
/// itself.
fn start_with_torn_batch(steps: &mut Vec<Step>, base: Offset) {
    let log_base = |step: &Step| PartitionFile::parse(&step.file).offset_of_kind(FileKind::Log);
    let mut deletes_segments = false;
    for step in steps.iter_mut() {
        let Some(offset) = log_base(step) else { continue };
        deletes_segments |= offset > base && removes(step);
        "after the truncation offset".clone_into(&mut step.reason);
    }
    if !deletes_segments {
        return;
    }
    let Some(cut) = steps.iter_mut().find(|step| log_base(step) == Some(base)) else { return };
    let mut tear = cut.clone();
    if let (StepAction::SetLen { from, .. }, StepAction::SetLen { to, .. }) = (&mut cut.action, &mut tear.action) {
        // The first step leaves one byte of the next batch, and the original step removes that byte.
        *to += 1;
        *from = *to;
        tear.after_sync = false;
        if let Some(next) = steps.first_mut() {
            next.after_sync = true;
        }
        steps.insert(0, tear);
    }
}

/// Returns the step for `action`, with the reason to show and whether the bytes that it removes need a backup.
fn new_step(name: &str, action: StepAction) -> Step {
    let is_new = action.is_new_file();
    let removes = matches!(action, StepAction::Remove { .. });
    let renames = matches!(action, StepAction::Rename { .. });
    let copies = matches!(action, StepAction::CopyPart { .. });
    let (quarantine, reason) = match PartitionFile::parse(name).kind() {
        Some(FileKind::Log) if copies => (Quarantine::Keep, "Kafka would split this segment"),
        Some(FileKind::Log) if removes => (Quarantine::Keep, "Kafka would delete this segment"),
        Some(FileKind::Log) if is_new => (Quarantine::Regenerable, "new empty segment"),
        Some(FileKind::Log) => (Quarantine::Keep, "Kafka would truncate here"),
        Some(FileKind::Snapshot) if removes => (Quarantine::Keep, "Kafka would delete this snapshot"),
        Some(FileKind::Snapshot) if is_new => (Quarantine::Regenerable, "producer state at this offset"),
        Some(FileKind::Snapshot) => (Quarantine::Keep, "the producer state differs"),
        Some(_) if removes => (Quarantine::Regenerable, "its segment is deleted"),
        Some(_) => (Quarantine::Regenerable, "rebuilt from the log"),
        None if renames => (Quarantine::Regenerable, "Kafka would complete this swap"),
        None if removes => (Quarantine::Regenerable, "stale Kafka file"),
        None if name.ends_with(".deleted") => (Quarantine::Regenerable, "scheduled for deletion by Kafka"),
        None => (Quarantine::Keep, "leader epochs"),
    };
    let quarantine = if is_new { Quarantine::Regenerable } else { quarantine };
    Step::new(name, action, quarantine, reason)
}

/// The stage in which a step runs. The variants are in execution order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    StaleFiles,
    /// Empties the epoch file. This comes early because Kafka leaves the file unchanged once no batches remain.
    EmptyEpochs,
    /// Removes snapshots that Kafka would trust after a swap or split, or skip once a newer one exists.
    StaleSnapshots,
    /// Writes the snapshots up to the first scanned segment. Without them, Kafka would use others once later segments
    /// are deleted.
    FlushedSnapshots,
    /// Deletes segments: later segments before the truncation that causes their deletion, and originals before their
    /// swap is renamed.
    Segments,
    /// Writes the indexes that Kafka creates for a swap that has none.
    SwapIndexes,
    /// Renames a split segment to its first piece before a later piece hides it. Under its own name, Kafka would keep
    /// the whole segment.
    FirstPiece,
    Pieces,
    /// Renames swaps, and removes a segment that pieces replace.
    Renames,
    Truncations,
    Indexes,
    OldSnapshots,
    /// Writes the snapshots after the first scanned segment. Their order is irrelevant, because Kafka removes them all.
    NewerSnapshots,
    /// Writes the other snapshots in ascending order, because each is built from the previous one.
    OlderSnapshots,
    /// Writes an epoch file that gains entries from a segment which Kafka scans only while its index is missing.
    AddedEpochs,
    /// Writes the indexes whose absence or damage makes Kafka scan their segments. The order is ascending: each such
    /// scan removes the later snapshots, and only later scans recreate them.
    NewIndexes,
    /// Truncates the pieces of a segment that stays. Until its index exists, Kafka splits it again at every startup.
    LateTruncations,
    /// Writes an epoch file that only loses entries. This comes late because Kafka appends any epoch above the highest
    /// one that it knows.
    Epochs,
    /// Removes the snapshots that the producer state was loaded from. Kafka cannot rebuild that state without them.
    LoadedSnapshots,
}

/// The place of a step in the plan. The fields are compared in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct StepKey {
    stage: Stage,
    /// Orders the steps within a stage. Steps of one group may share a sync.
    group: u8,
    /// The offset in the file's name. It is negated for steps that run from the last segment to the first.
    offset: i64,
    /// Orders the files of one offset.
    rank: u8,
}

impl Stage {
    /// Returns the key of a step whose offset does not matter.
    fn key(self, group: u8) -> StepKey {
        StepKey { stage: self, group, offset: 0, rank: 0 }
    }
}

/// Decides the order of the steps, and between which of them a sync is needed.
pub(super) struct StepOrder<'a> {
    state: &'a RecoveryState,
    /// The first segment that Kafka scans, for any reason.
    first_scanned: Option<Offset>,
    /// Whether segments after a truncation are kept. Kafka would delete them while the first damage remains, so
    /// truncations run from last to first.
    truncates_from_last: bool,
    /// The base offsets of the *hidden pieces*: first pieces that reuse the file of their split segment, while a later
    /// piece holds the recovery point. Once the pieces exist, Kafka scans such a file only if its index is missing.
    hidden_pieces: BTreeSet<Offset>,
}

impl<'a> StepOrder<'a> {
    pub(super) fn new(state: &'a RecoveryState, on_loss: OnLoss) -> Self {
        let first_repaired = state.scanned_on_open.keys().next().copied();
        let keeps_file = |base: &Offset| {
            let SegmentLocation { file, start, .. } = state.log_location(*base);
            state.split_bases.contains(base) || start == 0 && state.dir.can_rename_to_piece(&file)
        };
        let is_flushed = |base: &Offset| state.first_unflushed.is_some_and(|first| *base < first);
        let flushed = state.pieces.iter().copied().filter(is_flushed);
        Self {
            state,
            first_scanned: first_repaired.into_iter().chain(state.first_unflushed).min(),
            truncates_from_last: on_loss == OnLoss::CutHere,
            hidden_pieces: flushed.filter(keeps_file).collect(),
        }
    }

    /// Returns whether a rewritten file must be removed early, in a separate step, even if its contents do not change.
    pub(super) fn is_removed_early(&self, name: &str) -> bool {
        let PartitionFile::Segment { offset, kind } = PartitionFile::parse(name) else {
            return false;
        };
        match kind {
            // The whole log is deleted. Without the damage before it, Kafka would take this segment for the end of the
            // log.
            FileKind::Log => self.state.deleted_last_base.is_some(),
            FileKind::Index => self.hidden_pieces.contains(&offset),
            FileKind::Snapshot => self.is_snapshot_stale(offset),
            // Once the swap is renamed, Kafka would check the original's transaction index against it.
            FileKind::TxnIndex => self.is_in_swap_range(offset),
            FileKind::TimeIndex => false,
        }
    }

    /// Sorts the steps and sets `after_sync` on each.
    fn sort(&self, steps: Vec<Step>) -> Vec<Step> {
        let new_names = steps.iter().filter_map(|step| match &step.action {
            StepAction::Rename { to } => Some(to.as_str()),
            _ => None,
        });
        let renamed_to: BTreeSet<&str> = new_names.collect();
        let key = |step: &Step| self.key(step, &renamed_to);
        let key_after_prerequisite = |step: &Step| match self.prerequisite(step, &steps, &renamed_to).map(key) {
            Some(first) => key(step).max(StepKey { group: first.group + 1, ..first }),
            None => key(step),
        };
        let keys: Vec<StepKey> = steps.iter().map(key_after_prerequisite).collect();
        let mut keyed: Vec<(StepKey, Step)> = keys.into_iter().zip(steps).collect();
        keyed.order_by_key(|(key, _)| *key);
        let mut indexes = keyed.iter().filter(|(key, _)| key.stage == Stage::Indexes);
        let kafka_rebuilds_indexes = indexes.all(|(key, _)| self.is_always_scanned(Offset(key.offset)));
        // Kafka rebuilds these indexes whatever they contain, and snapshots do not depend on them.
        let may_skip_sync = |earlier: StepKey, later: StepKey| {
            kafka_rebuilds_indexes && earlier.stage == Stage::Indexes && later.stage <= Stage::NewerSnapshots
        };
        let mut previous: Option<StepKey> = None;
        for (key, step) in &mut keyed {
            step.after_sync = previous.is_some_and(|last| self.needs_sync(last, *key) && !may_skip_sync(last, *key));
            previous = Some(*key);
        }
        keyed.into_iter().map(|(_, step)| step).collect()
    }

    /// Returns the step that must run before `step`, regardless of their stages:
    ///
    /// - for a rename, the step that frees the new name;
    /// - for a truncation, the rename that creates the file;
    /// - for the removal of an index `.swap`, the step that writes the index. Kafka renames that swap and then rebuilds
    ///   it, so the swap stays until the result exists.
    fn prerequisite<'s>(&self, step: &Step, steps: &'s [Step], renamed_to: &BTreeSet<&str>) -> Option<&'s Step> {
        if let StepAction::Rename { to } = &step.action {
            return steps.iter().find(|other| other.file == *to && removes(other));
        }
        if matches!(step.action, StepAction::SetLen { .. }) && renamed_to.contains(step.file.as_str()) {
            let gives_name = |other: &&Step| matches!(&other.action, StepAction::Rename { to } if *to == step.file);
            return steps.iter().find(gives_name);
        }
        let name = step.file.strip_suffix(SWAP_SUFFIX)?;
        let is_valid_index = !self.state.incomplete_swaps.contains(&step.file) && !PartitionFile::parse(name).is_log();
        if !removes(step) || !is_valid_index || self.is_file_of_hidden_piece(name, FileKind::Index) {
            return None;
        }
        steps.iter().find(|other| other.file == name && !removes(other))
    }

    /// Returns whether a sync is needed between two steps, because Kafka would be misled if a power loss kept only the
    /// later one.
    fn needs_sync(&self, earlier: StepKey, later: StepKey) -> bool {
        if earlier.stage != later.stage {
            return true;
        }
        // Kafka removes all snapshots after the first segment that it scans.
        let survives_scan = |snapshot: StepKey| self.first_scanned.is_none_or(|first| snapshot.offset <= first.0);
        match earlier.stage {
            Stage::OldSnapshots | Stage::NewerSnapshots => survives_scan(earlier) || survives_scan(later),
            Stage::Pieces if later.group == PIECE_RANK => true,
            Stage::FlushedSnapshots
            | Stage::Truncations
            | Stage::LateTruncations
            | Stage::OlderSnapshots
            | Stage::LoadedSnapshots => true,
            _ => earlier.group != later.group,
        }
    }

    /// Returns the sort key of a step. `renamed_to` holds the targets of all renames.
    fn key(&self, step: &Step, renamed_to: &BTreeSet<&str>) -> StepKey {
        if let StepAction::Rename { to } = &step.action
            && self.is_file_of_hidden_piece(to, FileKind::Log)
            && (step.file.ends_with(SWAP_SUFFIX) || !leading_offset(to).is_some_and(|to| self.is_in_swap_range(to)))
        {
            return Stage::FirstPiece.key(0);
        }
        let PartitionFile::Segment { offset, kind } = PartitionFile::parse(&step.file) else {
            return self.key_of_other_file(step);
        };
        let stage = match kind {
            FileKind::Log => self.stage_of_log(step, offset),
            FileKind::Snapshot => self.stage_of_snapshot(step, offset),
            FileKind::TxnIndex => self.stage_of_txn_index(step, offset),
            FileKind::Index | FileKind::TimeIndex => self.stage_of_index(step, offset, kind, renamed_to),
        };
        // The rank often serves as the group. It is even, so that `sort` can put a step right after its prerequisite.
        let rank = match kind {
            FileKind::Log if stage == Stage::Pieces => PIECE_RANK,
            FileKind::Log => 0,
            FileKind::TimeIndex => 2,
            FileKind::TxnIndex => 4,
            FileKind::Index => 6,
            FileKind::Snapshot => 8,
        };
        let ascending = |group| StepKey { offset: offset.0, ..stage.key(group) };
        let descending = |group| StepKey { offset: offset.0.wrapping_neg(), ..stage.key(group) };
        match stage {
            Stage::Segments => StepKey { rank, ..descending(self.removal_group(offset, kind)) },
            Stage::Truncations | Stage::LateTruncations if self.truncates_from_last => descending(rank),
            // After the swaps in groups 0 and 1: when Kafka completes a swap, it removes the pieces in its range and
            // recreates them from the whole segment.
            Stage::Renames => ascending(2),
            // One group for all kinds of files, so that these segments are completed one after the other.
            Stage::NewIndexes if self.state.scanned_on_open.contains_key(&offset) => StepKey { rank, ..ascending(2) },
            // Last piece first, so that the end of the log exists before a piece hides the whole segment from Kafka.
            Stage::Pieces if kind == FileKind::Log => descending(rank),
            // Newest first: if Kafka finds only an older snapshot, it rebuilds the producer state from there.
            Stage::OlderSnapshots if self.state.empty_snapshots.contains(&offset) => descending(0),
            // Group by kind: files of one kind may become durable in any order, so they share one sync.
            _ => ascending(rank),
        }
    }

    fn stage_of_log(&self, step: &Step, base: Offset) -> Stage {
        let is_split = self.state.split_bases.contains(&base);
        let has_pieces = is_split && self.state.deleted_last_base.is_none() && !self.is_in_swap_range(base);
        let repaired = &self.state.scanned_on_open;
        let is_later_repair = repaired.contains_key(&base) && repaired.range(..base).next().is_some();
        match &step.action {
            // The other pieces are copied from the file that this one replaces.
            StepAction::CopyPart { .. } if is_split => Stage::Truncations,
            StepAction::CopyPart { .. } => Stage::Pieces,
            StepAction::Remove { .. } if has_pieces => Stage::Renames,
            StepAction::Remove { .. } => Stage::Segments,
            // The renamed file has a piece's index, so Kafka no longer scans it on opening. The rename therefore waits
            // for the earlier segments that are scanned on opening.
            StepAction::Rename { .. } if is_later_repair => Stage::NewIndexes,
            StepAction::Rename { .. } => Stage::Renames,
            _ if step.action.is_new_file() => Stage::NewIndexes,
            _ if self.state.keeps_split_original() && !repaired.contains_key(&base) => Stage::LateTruncations,
            _ => Stage::Truncations,
        }
    }

    /// Returns the stage of a step on an offset or time index. An offset index whose absence makes Kafka scan the
    /// segment is removed early and written late, so that an interrupted apply still causes that scan.
    fn stage_of_index(&self, step: &Step, base: Offset, kind: FileKind, renamed_to: &BTreeSet<&str>) -> Stage {
        let state = self.state;
        let is_new = step.action.is_new_file();
        let is_hidden = self.hidden_pieces.contains(&base);
        let is_split = is_hidden || state.split_bases.contains(&base);
        // Without this index Kafka scans the segment, regardless of the recovery point.
        let triggers_scan =
            kind == FileKind::Index && (is_new && state.scanned_on_open.contains_key(&base) || is_hidden);
        // An index that goes with a swap is written first, because Kafka no longer removes or creates the original's
        // indexes once the `.log` is renamed. An empty swap has no offset range, so only its rename shows it.
        let replaces_original = || {
            (self.is_in_swap_range(base) || renamed_to.contains(name_of(base, FileKind::Log).as_str()))
                && !renamed_to.contains(step.file.as_str())
        };
        match removes(step) {
            true if is_split && !triggers_scan => Stage::Indexes,
            true => Stage::Segments,
            false if is_new && !is_split && state.pieces.contains(&base) => Stage::Pieces,
            false if replaces_original() && !is_hidden => Stage::SwapIndexes,
            false if triggers_scan => Stage::NewIndexes,
            false => Stage::Indexes,
        }
    }

    fn stage_of_txn_index(&self, step: &Step, base: Offset) -> Stage {
        match (removes(step), self.state.scanned_on_open.get(&base)) {
            (true, Some(_)) if self.state.split_bases.contains(&base) => Stage::Indexes,
            (true, _) => Stage::Segments,
            (false, Some(FileKind::TxnIndex)) => Stage::NewIndexes,
            (false, _) => Stage::Indexes,
        }
    }

    /// Returns the stage of a step on a producer snapshot. It depends on whether the snapshot is after the first
    /// segment that Kafka scans, because Kafka removes and rewrites those by itself.
    fn stage_of_snapshot(&self, step: &Step, offset: Offset) -> Stage {
        let is_newer = self.first_scanned.is_some_and(|first| offset > first);
        // If Kafka completed a swap among these snapshots, it would remove some and not recreate them.
        let is_before_swap = |first: Offset| self.state.swap_range.as_ref().is_none_or(|swapped| first < swapped.start);
        // A *flushed* snapshot is not after the first scanned segment, so Kafka's scan leaves it in place.
        let is_flushed = self.first_scanned.is_some_and(|first| offset <= first && is_before_swap(first))
            && self.state.truncation.is_none()
            && !self.state.empty_snapshots.contains(&offset)
            && !self.is_snapshot_stale(offset);
        match removes(step) {
            true if self.is_snapshot_stale(offset) => Stage::StaleSnapshots,
            true if self.state.loaded_snapshots.contains(&offset) => Stage::LoadedSnapshots,
            true if is_flushed => Stage::StaleSnapshots,
            true => Stage::OldSnapshots,
            false if is_flushed => Stage::FlushedSnapshots,
            false if is_newer => Stage::NewerSnapshots,
            false => Stage::OlderSnapshots,
        }
    }

    /// Returns the sort group of a removal. `.log` files come first, because Kafka would scan a segment whose index is
    /// gone before it deletes the segment.
    ///
    /// If the whole log is deleted, the scanned segments are removed after the others and the last segment at the end.
    /// That way no other segment gets scanned or becomes the end of the log.
    fn removal_group(&self, base: Offset, kind: FileKind) -> u8 {
        if kind != FileKind::Log {
            return 3;
        }
        let is_scanned = self.state.first_unflushed.is_some_and(|first| base >= first);
        match self.state.deleted_last_base {
            Some(last) if base == last => 2,
            Some(last) if is_scanned && base < last => 1,
            _ => 0,
        }
    }

    /// Returns the sort key of a step on a temporary file or on the leader epoch checkpoint.
    fn key_of_other_file(&self, step: &Step) -> StepKey {
        let state = self.state;
        let among_removed_segments = |offset: Offset, kind| {
            let group = self.removal_group(offset, kind);
            StepKey { stage: Stage::Segments, group, offset: offset.0.wrapping_neg(), rank: 1 }
        };
        match PartitionFile::parse(&step.file) {
            // Without the `.cleaned` an incomplete swap would look complete.
            PartitionFile::Swap { .. } if state.incomplete_swaps.contains(&step.file) => Stage::StaleFiles.key(0),
            // Kafka would rename this swap to an index that must stay missing.
            PartitionFile::Swap { offset, .. }
                if let Some(name) = step.file.strip_suffix(SWAP_SUFFIX)
                    && self.is_file_of_hidden_piece(name, FileKind::Index) =>
            {
                among_removed_segments(offset, FileKind::Index)
            }
            // A discarded swap is removed in its segment's place, after the original.
            PartitionFile::Swap { offset, kind: Some(FileKind::Log) }
                if removes(step) && !state.split_bases.contains(&offset) =>
            {
                among_removed_segments(offset, FileKind::Log)
            }
            // Rename the log first. Kafka then renames the rest. If only the log were left to rename, Kafka would
            // remove the indexes that were already renamed.
            PartitionFile::Swap { offset, kind } => {
                let is_log = kind == Some(FileKind::Log);
                StepKey { offset: offset.0, ..Stage::Renames.key(u8::from(!is_log)) }
            }
            PartitionFile::Cleaned { .. } => Stage::StaleFiles.key(1),
            PartitionFile::Deleted => Stage::StaleFiles.key(2),
            _ => self.stage_of_epoch_file().key(0),
        }
    }

    fn stage_of_epoch_file(&self) -> Stage {
        if self.state.deleted_last_base.is_some() {
            return Stage::EmptyEpochs;
        }
        if !self.state.adds_epochs {
            return Stage::Epochs;
        }
        if self.state.epochs.latest().is_none() { Stage::EmptyEpochs } else { Stage::AddedEpochs }
    }

    /// Returns whether `name` is a file of this `kind` that belongs to one of the `hidden_pieces`.
    fn is_file_of_hidden_piece(&self, name: &str, kind: FileKind) -> bool {
        PartitionFile::parse(name).offset_of_kind(kind).is_some_and(|offset| self.hidden_pieces.contains(&offset))
    }

    /// Returns whether the recovery point alone makes Kafka scan the segment at `base`, after any prefix of the steps.
    fn is_always_scanned(&self, base: Offset) -> bool {
        self.state.scanned_on_open.is_empty()
            && self.state.swap_range.is_none()
            && self.state.split_bases.is_empty()
            && self.state.truncation.is_none()
            && self.first_scanned.is_some_and(|first| base >= first)
    }

    /// Returns whether a swap or a split removes the snapshot at `offset`. A split removes those after the segment's
    /// base offset. It also removes the segment's *own* snapshot, at that offset, unless a piece starts there.
    fn is_snapshot_stale(&self, offset: Offset) -> bool {
        let state = self.state;
        // A segment that is scanned on opening needs its own snapshot while earlier segments exist, because those are
        // not truncated yet.
        let is_needed = |base: &Offset| {
            let is_first = state.log_files.first().is_some_and(|(first, _)| first == base);
            state.scanned_on_open.contains_key(base) && (!is_first || state.segments.contains_key(base))
        };
        let loses_own = |base: &Offset| !state.pieces.contains(base) && !is_needed(base);
        let is_gone = |base: &Offset| offset > *base || offset == *base && loses_own(base);
        self.is_in_swap_range(offset) || state.split_bases.first().is_some_and(is_gone)
    }

    fn is_in_swap_range(&self, offset: Offset) -> bool {
        self.state.swap_range.as_ref().is_some_and(|range| range.contains(&offset))
    }
}

fn removes(step: &Step) -> bool {
    matches!(step.action, StepAction::Remove { .. })
}
