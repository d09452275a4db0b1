//! Checks that every volume has enough space and inodes for what an apply writes before it frees anything.
//!
//! That includes what the job writes to the state dir: its journal, its audit entries and its events. These are
//! estimated from above. Each constant for them is the size of a JSON record without its paths, names and texts.
//!
//! A *stamp* is a file's name, inode, length and modification time. The *quarantine* is the directory for backups. In
//! this file, *records* are the job's JSON lines and not Kafka's records.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::checks::{ApplyObstacle, Devices, Shortage};
use super::dir_files::{undo_steps, written_checkpoints};
use super::partition::writes_late;
use super::repair::all_repairs;
use crate::disk::{RealStorage, Storage, VolumeSpace, pool_of};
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
const NAMES_AT_START: u64 = 12;
const NAMES_IN_JOB: u64 = 3;
/// The entries of an index have no gaps, so this many zeros show that none follows.
const INDEX_PROBE: u64 = 64;
const USUAL_BLOCK: u64 = 4096;

/// The records of a job apart from those of its log dirs and partitions, and the last block of each file.
const JOB_BYTES: u64 = 16 << 10;
/// The records of a log dir and of its checkpoints.
const LOG_DIR_BYTES: u64 = 8 << 10;

const EVENT_BYTES: usize = 80;
/// An audit entry with the user and the session, and the start of two journal lines.
const PARTITION_BYTES: usize = 700;
const LOSS_ENTRY_BYTES: usize = 400;
const AUDIT_STEP_BYTES: usize = 170;
/// A backup in the journal, with a security label.
const SAVED_FILE_BYTES: usize = 330;
/// The plan's hash, the stamp and the range in the path of a backup.
const BACKUP_NAME_BYTES: usize = 120;
/// A stamp, with the name of a segment's file.
const STAMP_BYTES: usize = 110;

/// The places outside the log dirs where a job writes.
#[derive(Debug, Clone, Copy)]
pub(super) struct JobPlaces<'a> {
    pub(super) state_dir: &'a Path,
    pub(super) quarantine: Option<&'a Path>,
    /// Whether the job's folder exists already.
    pub(super) is_started: bool,
}

#[derive(Debug, Default)]
struct VolumeNeeds {
    path: PathBuf,
    /// The lengths of the files to write.
    files: Vec<u64>,
    /// The number of links and directories to create. Each takes at most one inode and one block.
    names: u64,
    for_quarantine: u64,
    /// The bytes of the journal, the audit entries and the events.
    for_records: u64,
}

impl VolumeNeeds {
    /// Returns the bytes that all of it takes on a volume with blocks of `block` bytes.
    fn bytes(&self, block: u64) -> u64 {
        let blocks: u64 = self.files.iter().map(|len| len.div_ceil(block)).sum();
        (blocks + self.names).saturating_mul(block)
    }

    /// Adds the backups of one directory to the quarantine at `root`. `copied` has the length of each copy, or 0 for a
    /// hard link.
    fn add_backups(&mut self, root: &Path, copied: impl Iterator<Item = u64>) {
        root.clone_into(&mut self.path);
        self.names += 2;
        for len in copied {
            self.files.push(len);
            self.for_quarantine += len;
        }
    }
}

/// Checks space and inodes on every volume. The stored scans are deleted if the plan needs their space.
pub(super) fn check_space(
    storage: &dyn Storage,
    plan: &RecoveryPlan,
    places: JobPlaces<'_>,
    devices: &Devices<'_>,
) -> Result<(), ApplyObstacle> {
    let mut needs = match plan.evacuation() {
        // An evacuation checks its targets itself.
        Some(_) => BTreeMap::new(),
        None => needs_of(storage, plan, places.quarantine, devices)?,
    };
    let path = existing_ancestor(&std::path::absolute(places.state_dir).unwrap_or_default());
    // If the state dir cannot be measured, the first write to it reports why.
    if let Ok(device) = device_of(&path) {
        let on_state = needs.entry(device).or_insert_with(|| VolumeNeeds { path, ..VolumeNeeds::default() });
        on_state.for_records = record_bytes(plan, places.quarantine, device);
        on_state.files.push(on_state.for_records);
        on_state.names += NAMES_IN_JOB + if places.is_started { 0 } else { NAMES_AT_START };
        if let Some(scans) = ScanFolder::open(places.state_dir)
            && let Err(obstacle) = check(on_state)
            && obstacle.shortage.is_none_or(|shortage| shortage.bytes <= scans.used_bytes())
        {
            scans.clear();
        }
    }
    let mut pools: BTreeMap<u64, VolumeNeeds> = BTreeMap::new();
    for (device, part) in needs {
        let sum = pools.entry(pool_of(&part.path).unwrap_or(device)).or_default();
        sum.path = part.path;
        sum.files.extend(part.files);
        sum.names += part.names;
        sum.for_quarantine += part.for_quarantine;
        sum.for_records += part.for_records;
    }
    pools.values().try_for_each(check)?;
    Ok(super::compaction::check_compaction_space(plan, places.state_dir)?)
}

/// Compares what a job writes to the volume of `quarantine` with its free space. Returns `None` if that cannot be read.
pub(crate) fn backup_on_volume(plan: &RecoveryPlan, quarantine: &Path, state_dir: Option<&Path>) -> Option<BackupFit> {
    let root = existing_ancestor(quarantine);
    let space = VolumeSpace::of(&root).ok()?;
    let pool = pool_of(&root)?;
    let mut devices = Devices::new();
    for dir in &plan.log_dirs {
        for log in applied(dir) {
            if let Ok(stat) = RealStorage.stat(&dir.path.join(&log.dir_name)) {
                devices.insert((dir.path.as_path(), log.dir_name.as_str()), stat.device);
            }
        }
    }
    let needs = needs_of(&RealStorage, plan, Some(quarantine), &devices).ok()?;
    let here = needs.values().filter(|needs| pool_of(&needs.path) == Some(pool));
    let mut needed: u64 = here.map(|needs| needs.bytes(space.block)).sum();
    let mut free = space.free;
    if let Some(state_dir) = state_dir
        && pool_of(&existing_ancestor(&std::path::absolute(state_dir).ok()?)) == Some(pool)
    {
        needed += record_bytes(plan, Some(quarantine), pool).next_multiple_of(space.block);
        needed += (NAMES_IN_JOB + NAMES_AT_START) * space.block;
        if needed > free {
            free += ScanFolder::open(state_dir).map_or(0, |scans| scans.used_bytes());
        }
    }
    Some(BackupFit { needed, room: BackupHeadroom { limit: SpaceLimit::Volume, bytes: free, is_measured: true } })
}

/// Returns the size of the backup and the job's records, for a limit that counts a hard link like a copy.
pub(crate) fn copied_backup_bytes(plan: &RecoveryPlan, quarantine: &Path) -> u64 {
    let mut needs = VolumeNeeds::default();
    for dir in &plan.log_dirs {
        needs.add_backups(quarantine, dir_backup_sizes(dir, false, &written_checkpoints(dir)).into_iter());
        needs.files.push(LOG_DIR_BYTES);
        for log in applied(dir) {
            let path = dir.path.join(&log.dir_name);
            needs.add_backups(quarantine, backup_sizes(&RealStorage, &path, log, false));
            if matches!(plan.act, PlanKind::Metadata(_)) && log.dir_name == METADATA_LOG_DIR {
                needs.add_backups(quarantine, whole_copy_sizes(&RealStorage, &path, log, false));
            }
            needs.files.push(partition_bytes(&dir.path, log, Some(quarantine)));
        }
    }
    JOB_BYTES + needs.bytes(USUAL_BLOCK)
}

/// Returns what a job writes to a state dir on `device` before it frees anything there.
fn record_bytes(plan: &RecoveryPlan, quarantine: Option<&Path>, device: u64) -> u64 {
    let of_dir = |dir: &LogDirPlan| {
        // Without a backup, a partition is recorded only after its files are deleted.
        if quarantine.is_none() && frees_space(dir) && device_of(&dir.path).ok() == Some(device) {
            return 0;
        }
        LOG_DIR_BYTES + dir.partitions.iter().map(|log| partition_bytes(&dir.path, log, quarantine)).sum::<u64>()
    };
    JOB_BYTES + plan.log_dirs.iter().map(of_dir).sum::<u64>()
}

/// Returns the requirements by device.
fn needs_of(
    storage: &dyn Storage,
    plan: &RecoveryPlan,
    quarantine: Option<&Path>,
    devices: &Devices<'_>,
) -> Result<BTreeMap<u64, VolumeNeeds>, String> {
    let mut needs: BTreeMap<u64, VolumeNeeds> = BTreeMap::new();
    let with_device = |root: PathBuf| device_of(&root).map(|device| (root, device));
    let kept_on = quarantine.map(existing_ancestor).map(with_device).transpose().map_err(|error| error.to_string())?;
    for dir in &plan.log_dirs {
        let Ok(device) = device_of(&dir.path) else {
            continue;
        };
        let on_dir = needs.entry(device).or_default();
        on_dir.path.clone_from(&dir.path);
        let own = written_checkpoints(dir);
        on_dir.files.extend(files_of_dir(storage, dir, device, &own));
        on_dir.names += all_repairs(dir).filter(|repair| matches!(repair, DirRepair::CreateDir { .. })).count() as u64;
        if let Some((root, root_device)) = &kept_on {
            let copied = dir_backup_sizes(dir, *root_device == device, &own);
            if !copied.is_empty() {
                needs.entry(*root_device).or_default().add_backups(root, copied.into_iter());
            }
        }
        for log in applied(dir) {
            // A link or a mount may lead to another volume.
            let known = devices.get(&(dir.path.as_path(), log.dir_name.as_str()));
            let device = known.copied().unwrap_or(device);
            let on_log = needs
                .entry(device)
                .or_insert_with(|| VolumeNeeds { path: dir.path.join(&log.dir_name), ..VolumeNeeds::default() });
            if !writes_late(log) {
                on_log.files.extend(files_of_steps(storage, &log.steps, device));
            }
            let is_metadata = matches!(plan.act, PlanKind::Metadata(_)) && log.dir_name == METADATA_LOG_DIR;
            // The guard file.
            on_log.names += u64::from(is_metadata);
            for (dir, len) in copies(log) {
                let device = device_of(&dir).map_err(|error| error.to_string())?;
                let on_target = needs.entry(device).or_default();
                on_target.path = dir;
                on_target.files.push(len);
            }
            if let Some((root, root_device)) = &kept_on {
                let same = *root_device == device;
                let path = dir.path.join(&log.dir_name);
                let on_root = needs.entry(*root_device).or_default();
                on_root.add_backups(root, backup_sizes(storage, &path, log, same));
                if is_metadata {
                    on_root.add_backups(root, whole_copy_sizes(storage, &path, log, same));
                }
            }
        }
    }
    Ok(needs)
}

/// Compares the needs of one volume with its free bytes and inodes. The error suggests which directory to move.
fn check(needs: &VolumeNeeds) -> Result<(), ApplyObstacle> {
    if needs.files.is_empty() && needs.names == 0 {
        return Ok(());
    }
    let space = VolumeSpace::of(&needs.path).map_err(|error| error.message())?;
    let bytes = needs.bytes(space.block);
    tracing::debug!(
        target: "engine",
        path = ?needs.path, needed_bytes = bytes, quarantine_bytes = needs.for_quarantine, free_bytes = space.free,
        "Checked the free space"
    );
    let mut hint = if needs.for_quarantine > 0 {
        format!(
            "; the quarantine takes {} of that: move it with --quarantine DIR, or keep no backup \
             with --quarantine none",
            size_text(needs.for_quarantine)
        )
    } else {
        String::new()
    };
    if bytes > space.free {
        // Moving the state dir is worth a hint if moving the quarantine is not enough.
        if needs.for_records > 0 && bytes - needs.for_quarantine > space.free {
            hint = format!(
                "{hint}; the journal and the audit log take up to {}: move them with --state-dir DIR",
                size_text(needs.for_records)
            );
        }
        let text = format!(
            "the volume of {} has {} free but needs {}{hint}",
            needs.path.display(),
            size_text(space.free),
            size_text(bytes)
        );
        let shortage = Some(Shortage { path: needs.path.clone(), bytes: bytes - space.free });
        return Err(ApplyObstacle { text, shortage });
    }
    let inodes = needs.files.len() as u64 + needs.names;
    if let Some(free) = space.free_inodes
        && inodes > free
    {
        return Err(
            format!("the volume of {} has {free} inodes free but needs {inodes}{hint}", needs.path.display()).into()
        );
    }
    Ok(())
}

/// Returns the partitions whose files the plan changes.
pub(super) fn applied(dir: &LogDirPlan) -> impl Iterator<Item = &PartitionPlan> {
    dir.partitions.iter().filter(|plan| plan.is_changed())
}

/// Returns the lengths of the files that `steps` write before anything is freed.
fn files_of_steps<'a>(
    storage: &dyn Storage,
    steps: impl IntoIterator<Item = &'a Step>,
    device: u64,
) -> impl Iterator<Item = u64> {
    let copied = move |kept: &SavedFile| Some(copy_size(storage, kept.path.as_ref()?, 0, kept.len));
    steps.into_iter().filter_map(move |step| match &step.action {
        StepAction::Write { content, .. } => Some(content.len),
        // Zeros and hard links on the same volume take no space.
        StepAction::Restore { kept, .. } => {
            kept.path.as_ref().filter(|path| device_of(path).ok() != Some(device)).and_then(|_| copied(kept))
        }
        StepAction::Append { kept, .. } => copied(kept),
        StepAction::CopyPart { len, .. } => Some(*len),
        _ => None,
    })
}

/// Returns the target log dir and the size of each copy that a move still has to make.
fn copies(log: &PartitionPlan) -> impl Iterator<Item = (PathBuf, u64)> {
    log.steps.iter().filter_map(|step| match &step.action {
        StepAction::CopyOut { to, allocated, .. } => {
            let copy = to.join(&step.file);
            let is_there = copy.exists() || with_suffix(&copy, TEMP_SUFFIX).exists();
            (!is_there).then_some((to.parent()?.to_owned(), *allocated))
        }
        _ => None,
    })
}

/// Returns the lengths of the top-level files that are written in a log dir: checkpoints, repairs, the marker and
/// restored backups. `own` holds its checkpoints.
fn files_of_dir(
    storage: &dyn Storage,
    dir: &LogDirPlan,
    device: u64,
    own: &[(String, StepContent)],
) -> impl Iterator<Item = u64> {
    // A cleanup and a move write the checkpoints after they have freed space, so a full volume must not block them.
    let written_early = if frees_space(dir) { &[] } else { own };
    let written = written_early.iter().map(|(_, content)| content.len);
    let marker = (dir.hand_over == HandOver::Clean).then_some(0);
    written.chain(marker).chain(files_of_steps(storage, undo_steps(dir), device))
}

fn frees_space(dir: &LogDirPlan) -> bool {
    applied(dir).any(|log| match &log.verdict {
        Verdict::Move(relocation) => relocation.freed > 0,
        _ => writes_late(log),
    })
}

/// Returns the backup size of each top-level file that is replaced, or 0 for a hard link. `is_same` is set if the
/// quarantine is on the log dir's volume. `own` holds its checkpoints.
fn dir_backup_sizes(dir: &LogDirPlan, is_same: bool, own: &[(String, StepContent)]) -> Vec<u64> {
    let len = |name: &str| std::fs::metadata(dir.path.join(name)).ok().map(|found| found.len());
    // `HandOver::Clean` empties the marker in place, so a hard link would not preserve it.
    let marker = if dir.removes_marker || dir.empties_marker() { len(CLEAN_SHUTDOWN_MARKER) } else { None };
    let replaced = own.iter().filter_map(|(name, _)| len(name));
    let replaced = replaced.map(|len| if is_same { 0 } else { len });
    marker.into_iter().chain(replaced).collect()
}

/// Returns the size of each backup of the partition in `dir`, or 0 for a hard link. `is_same` is set if the quarantine is
/// on its volume.
fn backup_sizes(storage: &dyn Storage, dir: &Path, plan: &PartitionPlan, is_same: bool) -> impl Iterator<Item = u64> {
    // Assume that a whole file on the same file system can be hard-linked. Only the attempt shows otherwise.
    let whole = move |step: &Step, len| {
        if is_same { 0 } else { copy_size(storage, &dir.join(&step.file), 0, len) }
    };
    plan.steps.iter().filter_map(move |step| match &step.action {
        StepAction::Remove { .. } if matches!(plan.verdict, Verdict::Move(_)) => None,
        StepAction::Remove { len } => Some(whole(step, *len)),
        StepAction::SetLen { from, to } => {
            let path = dir.join(&step.file);
            let probed = (to + INDEX_PROBE).min(*from);
            let is_unused =
                step.quarantine == Quarantine::Regenerable && is_zeros(storage, &path, *to, probed).unwrap_or(true);
            (!is_unused).then(|| copy_size(storage, &path, *to, *from))
        }
        StepAction::Write { replaces, .. }
        | StepAction::CopyPart { replaces, .. }
        | StepAction::Allocate { replaces, .. } => replaces.map(|len| whole(step, len)),
        StepAction::RemoveDir
        | StepAction::Rename { .. }
        | StepAction::Restore { .. }
        | StepAction::Append { .. }
        | StepAction::CopyOut { .. }
        | StepAction::MoveDir { .. }
        | StepAction::SetOwner { .. } => None,
    })
}

/// Returns the sizes in the second, complete backup of a metadata log. Only files that the plan removes are linked.
fn whole_copy_sizes(
    storage: &dyn Storage,
    dir: &Path,
    plan: &PartitionPlan,
    is_same: bool,
) -> impl Iterator<Item = u64> {
    plan.stamps.iter().map(move |file| {
        let removes = |step: &Step| step.file == file.name && matches!(step.action, StepAction::Remove { .. });
        if is_same && plan.steps.iter().any(removes) {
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

/// Returns the size of the records of one partition.
fn partition_bytes(log_dir: &Path, log: &PartitionPlan, quarantine: Option<&Path>) -> u64 {
    let place = log_dir.as_os_str().len() + log.dir_name.len();
    let verdict = serde_json::to_vec(&log.verdict).map_or(0, |json| json.len());
    let state_event = EVENT_BYTES + place + verdict;
    if !log.is_changed() {
        return state_event as u64;
    }
    let of_step = |step: &Step| {
        let backup = quarantine.map_or(0, |root| match step.action {
            StepAction::Write { replaces: None, .. } | StepAction::Allocate { replaces: None, .. } => STAMP_BYTES,
            _ => SAVED_FILE_BYTES + 2 * (root.as_os_str().len() + place + step.file.len() + BACKUP_NAME_BYTES),
        });
        EVENT_BYTES + AUDIT_STEP_BYTES + place + 2 * step.file.len() + step.reason.len() + backup
    };
    // A cleanup begins a journal line for each stage.
    let stages = log.steps.iter().filter(|step| step.after_sync || step.quarantine == Quarantine::Keep);
    let lines = match (&log.verdict, quarantine) {
        (Verdict::Delete(_), Some(_)) => stages.count() * (EVENT_BYTES + place),
        _ => 0,
    };
    let steps: usize = log.steps.iter().map(of_step).sum();
    // A trial plan has no stamps. A segment has up to four files.
    let files = log.stamps.len().max(4 * log.segments.len());
    let stamps = quarantine.map_or(0, |_| files * STAMP_BYTES);
    let losses = 1 + log.verdict.salvage().map_or(0, |salvage| salvage.lost_offsets().len());
    (2 * state_event + PARTITION_BYTES + 4 * place + steps + lines + stamps + losses * LOSS_ENTRY_BYTES) as u64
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
            let needs = needs_of(&RealStorage, &plan, quarantine, &Devices::new()).unwrap();
            assert_eq!(needs.len(), 1);
            let needs = needs.into_values().next().unwrap();
            (needs.files, needs.names, needs.for_quarantine)
        };
        // "0\n1\nt 0 7\n", and the fix.
        assert_eq!(of(None), (vec![10, 10], 0, 0));
        // On the same volume the checkpoint is linked and the marker copied.
        assert_eq!(of(Some(home.path())), (vec![10, 10, 2, 0], 2, 2));
        let dir = &plan.log_dirs[0];
        assert_eq!(dir_backup_sizes(dir, false, &written_checkpoints(dir)), [2, 300]);
    }
}
