//! Checks that every volume has enough space and inodes for what an apply writes before it frees anything.
//!
//! That includes the backups in the *quarantine* directory, and the job's *records*: the JSON lines of its journal, its
//! audit entries and its events in the state dir. The size of the records is an upper estimate.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::checks::{ApplyObstacle, PartitionDevices, SpaceShortage};
use super::dir_files::{top_level_undo_steps, written_checkpoints};
use super::partition::frees_before_writing;
use super::repair::all_repairs;
use crate::disk::{RealStorage, Storage, VolumeSpace, pool_id_of};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_bytes::{data_ranges, is_zeros};
use crate::engine::store::scans::ScanFolder;
use crate::format::file_name::CLEAN_SHUTDOWN_MARKER;
use crate::format::quantity::size_text;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::{
    BackupFit, BackupHeadroom, DirRepair, HandOver, LogDirPlan, PartitionPlan, PlanKind, Quarantine, RecoveryPlan,
    SavedFile, SpaceLimit, Step, StepAction, StepContent, Verdict,
};

/// The small files and directories that starting a job creates, and those that the job itself creates.
const ENTRIES_AT_START: u64 = 12;
const ENTRIES_IN_JOB: u64 = 3;
/// The entries of an index have no gaps, so this many zeros show that none follows.
const INDEX_PROBE_BYTES: u64 = 64;
/// The block size that is assumed where the volume is not measured.
const USUAL_BLOCK_BYTES: u64 = 4096;

/// The records of a job apart from those of its log dirs and partitions, and the last block of each file.
const JOB_BYTES: u64 = 16 << 10;
/// The records of a log dir and of its checkpoints.
const LOG_DIR_BYTES: u64 = 8 << 10;

// The constants below are the sizes of JSON records without their paths, names and texts.
const EVENT_BYTES: usize = 80;
/// An audit entry with the user and the session, and the start of two journal lines.
const PARTITION_BYTES: usize = 700;
const LOSS_ENTRY_BYTES: usize = 400;
const AUDIT_STEP_BYTES: usize = 170;
/// A backup in the journal, with a security label.
const SAVED_FILE_BYTES: usize = 330;
/// The plan's hash, the inode, the time and the range in the path of a backup.
const BACKUP_NAME_BYTES: usize = 120;
/// A *stamp*: the name, inode, length and modification time of a segment's file.
const STAMP_BYTES: usize = 110;

/// The places outside the log dirs where a job writes.
#[derive(Debug, Clone, Copy)]
pub(super) struct JobDirs<'a> {
    pub(super) state_dir: &'a Path,
    pub(super) quarantine: Option<&'a Path>,
    pub(super) has_job_folder: bool,
}

/// How the quarantine keeps a file that is deleted or replaced whole. Parameters of this type are named `whole`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum BackupKind {
    Linked,
    Copied,
}

impl BackupKind {
    /// Assumes that a hard link works within one file system. Only the attempt would show otherwise.
    fn between(device: u64, quarantine_device: u64) -> Self {
        if device == quarantine_device { Self::Linked } else { Self::Copied }
    }
}

/// What a job writes to one volume.
#[derive(Debug, Default)]
struct VolumeNeeds {
    path: PathBuf,
    /// The lengths of the files to write.
    files: Vec<u64>,
    /// The number of links and directories to create. Each takes at most one inode and one block.
    dir_entries: u64,
    /// The parts of `files` that are backups and that are the job's records.
    quarantine_bytes: u64,
    record_bytes: u64,
}

impl VolumeNeeds {
    fn bytes(&self, block: u64) -> u64 {
        let blocks: u64 = self.files.iter().map(|len| len.div_ceil(block)).sum();
        (blocks + self.dir_entries).saturating_mul(block)
    }

    /// Adds the backups of one directory to the quarantine at `root`. `copied` has the length of each copy, or 0 for a
    /// hard link.
    fn add_backups(&mut self, root: &Path, copied: impl Iterator<Item = u64>) {
        root.clone_into(&mut self.path);
        // This allows for the directories that hold the backups.
        self.dir_entries += 2;
        for len in copied {
            self.files.push(len);
            self.quarantine_bytes += len;
        }
    }
}

/// Checks space and inodes on every volume. The saved scans of `prescan` are deleted if the plan needs their space.
pub(super) fn check_space(
    storage: &dyn Storage,
    plan: &RecoveryPlan,
    places: JobDirs<'_>,
    devices: &PartitionDevices<'_>,
) -> Result<(), ApplyObstacle> {
    let mut needs = match plan.evacuation() {
        // An evacuation checks its targets itself.
        Some(_) => BTreeMap::new(),
        None => needs_by_device(storage, plan, places.quarantine, devices)?,
    };
    let path = existing_ancestor(&std::path::absolute(places.state_dir).unwrap_or_default());
    // If the state dir cannot be measured, the first write to it reports why.
    if let Ok(device) = device_of(&path) {
        let state_needs = needs.entry(device).or_insert_with(|| VolumeNeeds { path, ..VolumeNeeds::default() });
        state_needs.record_bytes = job_record_bytes(plan, places.quarantine, device);
        state_needs.files.push(state_needs.record_bytes);
        state_needs.dir_entries += ENTRIES_IN_JOB + if places.has_job_folder { 0 } else { ENTRIES_AT_START };
        // Clear the scans if that frees enough bytes, or if the obstacle is another one, such as a lack of inodes.
        if let Some(scans) = ScanFolder::open(places.state_dir)
            && let Err(obstacle) = check_fits(state_needs)
            && obstacle.shortage.is_none_or(|shortage| shortage.bytes <= scans.used_bytes())
        {
            scans.clear();
        }
    }
    // Volumes in one pool, such as ZFS datasets, share their free space.
    let mut pools: BTreeMap<u64, VolumeNeeds> = BTreeMap::new();
    for (device, part) in needs {
        let sum = pools.entry(pool_id_of(&part.path).unwrap_or(device)).or_default();
        sum.path = part.path;
        sum.files.extend(part.files);
        sum.dir_entries += part.dir_entries;
        sum.quarantine_bytes += part.quarantine_bytes;
        sum.record_bytes += part.record_bytes;
    }
    pools.values().try_for_each(check_fits)?;
    Ok(super::compaction::check_compaction_space(plan, places.state_dir)?)
}

/// Compares what a job writes to the volume of `quarantine` with its free space. Returns `None` if that cannot be read.
pub(crate) fn backup_fit_on_volume(
    plan: &RecoveryPlan,
    quarantine: &Path,
    state_dir: Option<&Path>,
) -> Option<BackupFit> {
    let root = existing_ancestor(quarantine);
    let space = VolumeSpace::of(&root).ok()?;
    let pool = pool_id_of(&root)?;
    let mut devices = PartitionDevices::new();
    for dir in &plan.log_dirs {
        for log in changed_partitions(dir) {
            if let Ok(stat) = RealStorage.stat(&dir.path.join(&log.dir_name)) {
                devices.insert((dir.path.as_path(), log.dir_name.as_str()), stat.device);
            }
        }
    }
    let needs = needs_by_device(&RealStorage, plan, Some(quarantine), &devices).ok()?;
    let in_pool = needs.values().filter(|needs| pool_id_of(&needs.path) == Some(pool));
    let mut needed: u64 = in_pool.map(|needs| needs.bytes(space.block_bytes)).sum();
    let mut free = space.free;
    if let Some(state_dir) = state_dir
        && pool_id_of(&existing_ancestor(&std::path::absolute(state_dir).ok()?)) == Some(pool)
    {
        needed += job_record_bytes(plan, Some(quarantine), pool).next_multiple_of(space.block_bytes);
        needed += (ENTRIES_IN_JOB + ENTRIES_AT_START) * space.block_bytes;
        if needed > free {
            free += ScanFolder::open(state_dir).map_or(0, |scans| scans.used_bytes());
        }
    }
    Some(BackupFit { needed, headroom: BackupHeadroom { limit: SpaceLimit::Volume, bytes: free, is_measured: true } })
}

/// Returns the size of the backup and the job's records, for a limit that counts a hard link like a copy.
pub(crate) fn copied_backup_bytes(plan: &RecoveryPlan, quarantine: &Path) -> u64 {
    let mut needs = VolumeNeeds::default();
    for dir in &plan.log_dirs {
        needs.add_backups(quarantine, dir_backup_sizes(dir, BackupKind::Copied, &written_checkpoints(dir)).into_iter());
        needs.files.push(LOG_DIR_BYTES);
        for log in changed_partitions(dir) {
            let path = dir.path.join(&log.dir_name);
            needs.add_backups(quarantine, backup_sizes(&RealStorage, &path, log, BackupKind::Copied));
            if is_metadata_repair(plan, log) {
                needs.add_backups(quarantine, metadata_backup_sizes(&RealStorage, &path, log, BackupKind::Copied));
            }
            needs.files.push(partition_record_bytes(&dir.path, log, Some(quarantine)));
        }
    }
    JOB_BYTES + needs.bytes(USUAL_BLOCK_BYTES)
}

fn is_metadata_repair(plan: &RecoveryPlan, log: &PartitionPlan) -> bool {
    matches!(plan.act, PlanKind::Metadata(_)) && log.dir_name == METADATA_LOG_DIR
}

/// Returns what a job writes to a state dir on `device` before it frees anything there.
fn job_record_bytes(plan: &RecoveryPlan, quarantine: Option<&Path>, device: u64) -> u64 {
    let dir_bytes = |dir: &LogDirPlan| {
        // Without a backup, a partition is recorded only after its files are deleted.
        if quarantine.is_none() && frees_space(dir) && device_of(&dir.path).ok() == Some(device) {
            return 0;
        }
        LOG_DIR_BYTES + dir.partitions.iter().map(|log| partition_record_bytes(&dir.path, log, quarantine)).sum::<u64>()
    };
    JOB_BYTES + plan.log_dirs.iter().map(dir_bytes).sum::<u64>()
}

fn needs_by_device(
    storage: &dyn Storage,
    plan: &RecoveryPlan,
    quarantine: Option<&Path>,
    devices: &PartitionDevices<'_>,
) -> Result<BTreeMap<u64, VolumeNeeds>, String> {
    let mut needs: BTreeMap<u64, VolumeNeeds> = BTreeMap::new();
    let with_device = |root: PathBuf| device_of(&root).map(|device| (root, device));
    let backup_root =
        quarantine.map(existing_ancestor).map(with_device).transpose().map_err(|error| error.to_string())?;
    for dir in &plan.log_dirs {
        let Ok(device) = device_of(&dir.path) else { continue };
        let dir_needs = needs.entry(device).or_default();
        dir_needs.path.clone_from(&dir.path);
        let checkpoints = written_checkpoints(dir);
        dir_needs.files.extend(written_at_top_level(storage, dir, device, &checkpoints));
        dir_needs.dir_entries +=
            all_repairs(dir).filter(|repair| matches!(repair, DirRepair::CreateDir { .. })).count() as u64;
        if let Some((root, root_device)) = &backup_root {
            let copied = dir_backup_sizes(dir, BackupKind::between(device, *root_device), &checkpoints);
            if !copied.is_empty() {
                needs.entry(*root_device).or_default().add_backups(root, copied.into_iter());
            }
        }
        for log in changed_partitions(dir) {
            // A link or a mount may lead to another volume.
            let device = devices.get(&(dir.path.as_path(), log.dir_name.as_str())).copied().unwrap_or(device);
            let partition_needs = needs
                .entry(device)
                .or_insert_with(|| VolumeNeeds { path: dir.path.join(&log.dir_name), ..VolumeNeeds::default() });
            // A cleanup deletes old segments before it writes its new files, so those need no space in advance.
            if !frees_before_writing(log) {
                partition_needs.files.extend(written_by_steps(storage, &log.steps, device));
            }
            let is_metadata = is_metadata_repair(plan, log);
            // The guard file keeps Kafka from starting while the metadata log changes.
            partition_needs.dir_entries += u64::from(is_metadata);
            for (dir, len) in pending_copies(log) {
                let device = device_of(&dir).map_err(|error| error.to_string())?;
                let target_needs = needs.entry(device).or_default();
                target_needs.path = dir;
                target_needs.files.push(len);
            }
            if let Some((root, root_device)) = &backup_root {
                let whole = BackupKind::between(device, *root_device);
                let path = dir.path.join(&log.dir_name);
                let backup_needs = needs.entry(*root_device).or_default();
                backup_needs.add_backups(root, backup_sizes(storage, &path, log, whole));
                if is_metadata {
                    backup_needs.add_backups(root, metadata_backup_sizes(storage, &path, log, whole));
                }
            }
        }
    }
    Ok(needs)
}

/// Compares the needs of one volume with its free bytes and inodes. The error suggests which directory to move.
fn check_fits(needs: &VolumeNeeds) -> Result<(), ApplyObstacle> {
    if needs.files.is_empty() && needs.dir_entries == 0 {
        return Ok(());
    }
    let space = VolumeSpace::of(&needs.path).map_err(|error| error.message())?;
    let bytes = needs.bytes(space.block_bytes);
    tracing::debug!(
        target: "engine",
        path = ?needs.path, needed_bytes = bytes, quarantine_bytes = needs.quarantine_bytes, free_bytes = space.free,
        "Checked the free space"
    );
    let path = needs.path.display();
    let mut hint = if needs.quarantine_bytes > 0 {
        format!(
            "; the quarantine takes {} of that: move it with --quarantine DIR, or keep no backup \
             with --quarantine none",
            size_text(needs.quarantine_bytes)
        )
    } else {
        String::new()
    };
    if bytes > space.free {
        // Moving the state dir is worth a hint if moving the quarantine is not enough.
        if needs.record_bytes > 0 && bytes - needs.quarantine_bytes > space.free {
            let size = size_text(needs.record_bytes);
            hint = format!("{hint}; the journal and the audit log take up to {size}: move them with --state-dir DIR");
        }
        let free = size_text(space.free);
        let text = format!("the volume of {path} has {free} free but needs {}{hint}", size_text(bytes));
        let shortage = Some(SpaceShortage { path: needs.path.clone(), bytes: bytes - space.free });
        return Err(ApplyObstacle { text, shortage });
    }
    let inodes = needs.files.len() as u64 + needs.dir_entries;
    if let Some(free) = space.free_inodes
        && inodes > free
    {
        return Err(format!("the volume of {path} has {free} inodes free but needs {inodes}{hint}").into());
    }
    Ok(())
}

pub(super) fn changed_partitions(dir: &LogDirPlan) -> impl Iterator<Item = &PartitionPlan> {
    dir.partitions.iter().filter(|plan| plan.is_changed())
}

/// Returns the lengths of the files that `steps` write before anything is freed.
fn written_by_steps<'a>(
    storage: &dyn Storage,
    steps: impl IntoIterator<Item = &'a Step>,
    device: u64,
) -> impl Iterator<Item = u64> {
    let copied = move |kept: &SavedFile| Some(copy_size(storage, kept.path.as_ref()?, 0, kept.len));
    steps.into_iter().filter_map(move |step| match &step.action {
        StepAction::Write { content, .. } => Some(content.len),
        // Zeros and hard links on the same volume take no space.
        StepAction::Restore { kept, .. } => {
            let can_be_linked = device_of(kept.path.as_ref()?).ok() == Some(device);
            if can_be_linked { None } else { copied(kept) }
        }
        StepAction::Append { kept, .. } => copied(kept),
        StepAction::CopyPart { len, .. } => Some(*len),
        _ => None,
    })
}

/// Returns the target log dir and the size of each copy that a move still has to make.
fn pending_copies(log: &PartitionPlan) -> impl Iterator<Item = (PathBuf, u64)> {
    log.steps.iter().filter_map(|step| match &step.action {
        StepAction::CopyOut { to, allocated, .. } => {
            let copy = to.join(&step.file);
            let is_there = copy.exists() || with_suffix(&copy, TEMP_SUFFIX).exists();
            (!is_there).then_some((to.parent()?.to_owned(), *allocated))
        }
        _ => None,
    })
}

/// Returns the lengths of the checkpoints, repairs, marker and restored backups written at the top of a log dir.
fn written_at_top_level(
    storage: &dyn Storage,
    dir: &LogDirPlan,
    device: u64,
    checkpoints: &[(String, StepContent)],
) -> impl Iterator<Item = u64> {
    // A cleanup and a move write the checkpoints after they have freed space, so a full volume must not block them.
    let written_early = if frees_space(dir) { &[] } else { checkpoints };
    let written = written_early.iter().map(|(_, content)| content.len);
    let marker = (dir.hand_over == HandOver::Clean).then_some(0);
    written.chain(marker).chain(written_by_steps(storage, top_level_undo_steps(dir), device))
}

fn frees_space(dir: &LogDirPlan) -> bool {
    changed_partitions(dir).any(|log| match &log.verdict {
        Verdict::Move(relocation) => relocation.freed > 0,
        _ => frees_before_writing(log),
    })
}

/// Returns the backup size of each top-level file that is replaced, or 0 for a hard link.
fn dir_backup_sizes(dir: &LogDirPlan, whole: BackupKind, checkpoints: &[(String, StepContent)]) -> Vec<u64> {
    let len = |name: &str| std::fs::metadata(dir.path.join(name)).ok().map(|found| found.len());
    // `HandOver::Clean` empties the marker in place, so a hard link would not preserve it.
    let marker = if dir.removes_marker || dir.empties_marker() { len(CLEAN_SHUTDOWN_MARKER) } else { None };
    let replaced = checkpoints.iter().filter_map(|(name, _)| len(name));
    let replaced = replaced.map(|len| if whole == BackupKind::Linked { 0 } else { len });
    marker.into_iter().chain(replaced).collect()
}

/// Returns the size of each backup of the partition in `dir`, or 0 for a hard link.
fn backup_sizes(
    storage: &dyn Storage,
    dir: &Path,
    plan: &PartitionPlan,
    whole: BackupKind,
) -> impl Iterator<Item = u64> {
    let whole_size = move |step: &Step, len| {
        if whole == BackupKind::Linked { 0 } else { copy_size(storage, &dir.join(&step.file), 0, len) }
    };
    plan.steps.iter().filter_map(move |step| match &step.action {
        StepAction::Remove { .. } if matches!(plan.verdict, Verdict::Move(_)) => None,
        StepAction::Remove { len } => Some(whole_size(step, *len)),
        StepAction::SetLen { from, to } => {
            let path = dir.join(&step.file);
            let probe_end = (to + INDEX_PROBE_BYTES).min(*from);
            let is_preallocation =
                step.quarantine == Quarantine::Regenerable && is_zeros(storage, &path, *to, probe_end).unwrap_or(true);
            (!is_preallocation).then(|| copy_size(storage, &path, *to, *from))
        }
        StepAction::Write { replaces, .. }
        | StepAction::CopyPart { replaces, .. }
        | StepAction::Allocate { replaces, .. } => replaces.map(|len| whole_size(step, len)),
        StepAction::RemoveDir
        | StepAction::Rename { .. }
        | StepAction::Restore { .. }
        | StepAction::Append { .. }
        | StepAction::CopyOut { .. }
        | StepAction::MoveDir { .. }
        | StepAction::SetOwner { .. } => None,
    })
}

/// Returns the sizes in the complete copy of a metadata log that a repair makes besides the backups of its steps. Only
/// the files that the plan removes are linked, because Kafka writes to the others.
fn metadata_backup_sizes(
    storage: &dyn Storage,
    dir: &Path,
    plan: &PartitionPlan,
    whole: BackupKind,
) -> impl Iterator<Item = u64> {
    plan.stamps.iter().map(move |file| {
        let removes = |step: &Step| step.file == file.name && matches!(step.action, StepAction::Remove { .. });
        if whole == BackupKind::Linked && plan.steps.iter().any(removes) {
            return 0;
        }
        copy_size(storage, &dir.join(&file.name), 0, file.len)
    })
}

/// Returns the space that a copy of the range `from..until` takes. A copy keeps holes.
fn copy_size(storage: &dyn Storage, path: &Path, from: u64, until: u64) -> u64 {
    data_ranges(storage, path, from, until).map_or(until.saturating_sub(from), |ranges| {
        ranges.iter().map(|range| range.end.saturating_sub(range.start)).sum()
    })
}

pub(super) fn device_of(path: &Path) -> std::io::Result<u64> {
    std::fs::metadata(path).map(|metadata| metadata.dev())
}

/// Returns the deepest existing ancestor of `path`, which may be `path` itself.
pub(super) fn existing_ancestor(path: &Path) -> PathBuf {
    path.ancestors().find(|path| path.exists()).unwrap_or(Path::new("/")).to_owned()
}

fn partition_record_bytes(log_dir: &Path, log: &PartitionPlan, quarantine: Option<&Path>) -> u64 {
    // The factors count in how many records a text appears.
    let path_len = log_dir.as_os_str().len() + log.dir_name.len();
    let verdict_len = serde_json::to_vec(&log.verdict).map_or(0, |json| json.len());
    let state_event = EVENT_BYTES + path_len + verdict_len;
    if !log.is_changed() {
        return state_event as u64;
    }
    let step_bytes = |step: &Step| {
        let backup = quarantine.map_or(0, |root| match step.action {
            StepAction::Write { replaces: None, .. } | StepAction::Allocate { replaces: None, .. } => STAMP_BYTES,
            _ => SAVED_FILE_BYTES + 2 * (root.as_os_str().len() + path_len + step.file.len() + BACKUP_NAME_BYTES),
        });
        EVENT_BYTES + AUDIT_STEP_BYTES + path_len + 2 * step.file.len() + step.reason.len() + backup
    };
    // A cleanup begins a journal line for each *stage*, which is the steps between two syncs.
    let stages = log.steps.iter().filter(|step| step.after_sync || step.quarantine == Quarantine::Keep);
    let stage_lines = match (&log.verdict, quarantine) {
        (Verdict::Delete(_), Some(_)) => stages.count() * (EVENT_BYTES + path_len),
        _ => 0,
    };
    let steps: usize = log.steps.iter().map(step_bytes).sum();
    // A plan that is made only to preview a repair has no stamps, so count up to four files for each segment.
    let file_count = log.stamps.len().max(4 * log.segments.len());
    let stamps = quarantine.map_or(0, |_| file_count * STAMP_BYTES);
    let losses = 1 + log.verdict.salvage().map_or(0, |salvage| salvage.lost_offsets().len());
    (2 * state_event + PARTITION_BYTES + 4 * path_len + steps + stage_lines + stamps + losses * LOSS_ENTRY_BYTES) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{CheckpointEntry, PlanKind, StopState};
    use crate::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};

    fn entries(topic: &str) -> Vec<CheckpointEntry> {
        let topic_partition = TopicPartition { topic: topic.into(), partition: 0 };
        let offset = Offset(7);
        vec![CheckpointEntry { topic_partition, offset }]
    }

    fn plan_of(dir: LogDirPlan) -> RecoveryPlan {
        RecoveryPlan::new(PlanKind::Mend, KafkaVersion::NEWEST_KNOWN, Timestamp(0), vec![dir])
    }

    fn log_dir(path: &Path) -> LogDirPlan {
        LogDirPlan { stop: StopState::Clean, ..LogDirPlan::empty(path.to_owned()) }
    }

    #[test]
    fn checkpoints_repairs_and_their_backups_need_space() {
        let home = tempfile::tempdir().unwrap();
        let at = |name: &str| home.path().join(name);
        std::fs::write(at("log-start-offset-checkpoint"), [b'x'; 300]).unwrap();
        std::fs::write(at(CLEAN_SHUTDOWN_MARKER), "{}").unwrap();
        let plan = plan_of(LogDirPlan {
            log_starts: Some(entries("t")),
            removes_marker: true,
            mends: vec![DirRepair::Write {
                file: "meta.properties".to_owned(),
                text: "version=1\n".to_owned(),
                replaces: None,
                reason: String::new(),
            }],
            ..log_dir(home.path())
        });
        let of = |quarantine: Option<&Path>| {
            let needs = needs_by_device(&RealStorage, &plan, quarantine, &PartitionDevices::new()).unwrap();
            assert_eq!(needs.len(), 1);
            let needs = needs.into_values().next().unwrap();
            (needs.files, needs.dir_entries, needs.quarantine_bytes)
        };
        // "0\n1\nt 0 7\n", and the fix.
        assert_eq!(of(None), (vec![10, 10], 0, 0));
        // On the same volume the checkpoint is linked and the marker copied.
        assert_eq!(of(Some(home.path())), (vec![10, 10, 2, 0], 2, 2));
        let dir = &plan.log_dirs[0];
        assert_eq!(dir_backup_sizes(dir, BackupKind::Copied, &written_checkpoints(dir)), [2, 300]);
    }
}
