//! Plans moving a partition to another log dir: inspects both, lets [`plan_relocation`] decide, and carries the
//! partition's checkpoint entries over.
//!
//! The broker is stopped during such a move. `apply::relocation` copies the files when the plan is applied.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::cleanup::partition::{is_regular_file, segment_summaries};
use crate::disk::{ListedEntry, Storage, SubDir, Volume, VolumeSpace, is_on_parents_mount, pool_id_of};
use crate::engine::read::dir_facts::DirFacts;
use crate::engine::read::file_bytes::have_same_bytes;
use crate::engine::read::file_metadata::stamps_of;
use crate::engine::store::plan_store::DraftPlan;
use crate::engine::{EngineError, ReplicaLookup};
use crate::format::file_name::{DirName, PartitionFile, delete_dir_name};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::FindingCode;
use crate::plan::relocation::{RelocationInputs, SourceFile, TargetCopy, plan_relocation, removes_target_marker};
use crate::plan::{CheckpointEntry, LogDirPlan, MovedCheckpoints, PartitionPlan, PlanKind, RecoveryPlan, Verdict};
use crate::terms::{CommandLine, KafkaVersion, Offset, Order, Timestamp, TopicPartition};

/// The parameters for moving a partition to another log dir.
#[derive(Clone)]
pub struct RelocationSpec {
    pub log_dirs: Vec<PathBuf>,
    pub partition: TopicPartition,
    /// The target log dir, which must be one of `log_dirs`.
    pub to: PathBuf,
    /// The Kafka release that will start on these log dirs.
    pub kafka_version: KafkaVersion,
    /// The source of `kafka_version`, for display.
    pub version_source: String,
    pub is_version_guessed: bool,
    pub now: Timestamp,
    /// Looks up a partition's other replicas.
    pub replicas: ReplicaLookup,
}

/// Plans a move without changing anything. The plan has no steps if the partition is in no log dir other than the
/// target.
pub fn make_relocation(storage: &dyn Storage, spec: &RelocationSpec) -> Result<DraftPlan, EngineError> {
    plan_relocations(storage, spec, &[])
}

/// Plans the move of `spec` and `others` of the same broker as one plan. No log dir may be both a source and a target.
pub(crate) fn plan_relocations(
    storage: &dyn Storage,
    spec: &RelocationSpec,
    others: &[RelocationSpec],
) -> Result<DraftPlan, EngineError> {
    let mut dirs = Vec::new();
    for path in &spec.log_dirs {
        dirs.push(IndexedLogDir::new(DirFacts::read(storage, path)?));
    }
    let mut moves = Vec::new();
    for spec in [spec].into_iter().chain(others) {
        let dir_name = spec.partition.to_string();
        let mut sources = dirs.iter().filter(|dir| dir.facts.path != spec.to && dir.sub_dirs.contains(&dir_name));
        let target = dirs.iter().find(|dir| dir.facts.path == spec.to);
        let (Some(source), Some(target)) = (sources.next(), target) else { continue };
        let refusal = sources.next().map(|second_source| {
            let one = source.facts.path.display();
            let other = second_source.facts.path.display();
            format!("{dir_name} is in both {one} and {other}: run {} to compare them", CommandLine::preflight())
        });
        let future = dirs.iter().find(|dir| dir.futures.contains(&spec.partition));
        moves.push(MovePlanner { storage, spec, source, target, dir_name }.plan(future, refusal)?);
    }
    let log_dirs = dirs.iter().map(|dir| dir_plan(&dir.facts, &moves)).collect();
    // No backup is needed: the source is deleted only after its copy is verified.
    let plan = RecoveryPlan {
        version_source: spec.version_source.clone(),
        is_version_guessed: spec.is_version_guessed,
        ..RecoveryPlan::new(PlanKind::Move, spec.kafka_version, spec.now, log_dirs)
    };
    Ok(DraftPlan::of(plan))
}

/// A log dir, with what each move looks up in it.
struct IndexedLogDir {
    facts: DirFacts,
    sub_dirs: BTreeSet<String>,
    /// The partitions that the broker was moving here.
    futures: BTreeSet<TopicPartition>,
    active_bytes: OnceCell<u64>,
    mount: Option<DeviceMount>,
    /// This is equal for log dirs that share their free space.
    pool: Option<u64>,
}

impl IndexedLogDir {
    fn new(facts: DirFacts) -> Self {
        let mut sub_dirs = BTreeSet::new();
        let mut futures = BTreeSet::new();
        for sub_dir in facts.listing.sub_dirs() {
            if let DirName::Future(partition) = sub_dir.parsed {
                futures.insert(partition);
            }
            sub_dirs.insert(sub_dir.name);
        }
        Self {
            mount: mount_of(&facts.path),
            pool: pool_id_of(&facts.path),
            facts,
            sub_dirs,
            futures,
            active_bytes: OnceCell::new(),
        }
    }
}

struct PartitionMove<'a> {
    partition: &'a TopicPartition,
    from: &'a DirFacts,
    to: &'a Path,
    plan: PartitionPlan,
    /// The name of the copy while it is incomplete, and of the source while it is deleted.
    temp_dir_name: String,
}

struct MovePlanner<'a> {
    storage: &'a dyn Storage,
    spec: &'a RelocationSpec,
    source: &'a IndexedLogDir,
    target: &'a IndexedLogDir,
    dir_name: String,
}

impl<'a> MovePlanner<'a> {
    /// Gathers the facts for [`plan_relocation`]. `future` is the log dir to which the broker was already moving the
    /// partition. `refusal` is set if a third log dir has the partition too.
    fn plan(&self, future: Option<&IndexedLogDir>, refusal: Option<String>) -> Result<PartitionMove<'a>, EngineError> {
        let Self { source, target, .. } = *self;
        let source_dir = source.facts.path.join(&self.dir_name);
        let files = self.storage.list(&source_dir)?;
        let partition = &self.spec.partition;
        // Looking up a mount takes dozens of system calls, and a balance can move thousands of partitions.
        let mount = if is_on_parents_mount(&source_dir) { source.mount.clone() } else { mount_of(&source_dir) };
        let space = VolumeSpace::of(&target.facts.path).ok();
        let inputs = RelocationInputs {
            topic_partition: partition.clone(),
            from: source.facts.path.clone(),
            to: target.facts.path.clone(),
            files: files.iter().map(source_file).collect(),
            immovable: refusal.or_else(|| self.why_immovable(&source_dir, mount != source.mount)),
            // A rename also fails between two mounts of one file system.
            same_volume: mount.is_some() && mount == target.mount,
            target: if target.sub_dirs.contains(&self.dir_name) {
                self.compare_copy(&files)?
            } else {
                TargetCopy::Nothing
            },
            future_in: future.map(|dir| dir.facts.path.clone()),
            free_bytes: space.map(|space| space.free.min(space.free_user)),
            free_inodes: space.and_then(|space| space.free_inodes),
            stop: source.facts.stop_state,
            target_stop: target.facts.stop_state,
            target_reads: self.startup_reads_in_target(),
            recovery_point: source.facts.recovery_points.get(partition),
            log_start_offset: source.facts.log_starts.get(partition),
            replicas: (self.spec.replicas)(partition),
            aside: delete_dir_name(partition, &self.unique_id(&source_dir)?),
            now: self.spec.now,
        };
        let mut plan = PartitionPlan {
            segments: segment_summaries(&files),
            high_watermark: source.facts.high_watermarks.get(partition),
            stamps: stamps_of(&files),
            ..plan_relocation(&inputs)
        };
        // A move within shared free space gains nothing.
        if let Verdict::Move(relocation) = &mut plan.verdict
            && source.pool == target.pool
        {
            relocation.freed = 0;
        }
        if !plan.steps.is_empty() {
            plan.findings.extend(source.facts.accepted_loss_warning(&self.dir_name));
        }
        tracing::debug!(
            target: "engine",
            %partition, from = ?inputs.from, to = ?inputs.to, same_volume = inputs.same_volume,
            steps = plan.steps.len(),
            "Planned a move"
        );
        Ok(PartitionMove { partition, from: &source.facts, to: &self.spec.to, plan, temp_dir_name: inputs.aside })
    }

    /// Returns the reason why the directory cannot be moved, if there is one.
    fn why_immovable(&self, path: &Path, is_separate_mount: bool) -> Option<String> {
        if path.is_symlink() {
            return Some(format!("{} is a symbolic link: check its target and move that manually", path.display()));
        }
        if is_separate_mount {
            return Some(format!("{} is a separate mount", path.display()));
        }
        // A checkpoint is rewritten whole, so unreadable entries of other partitions would be lost.
        [&self.source.facts, &self.target.facts].into_iter().find_map(|dir| {
            let mut findings = dir.findings.iter();
            let bad_checkpoint = findings
                .find(|finding| matches!(finding.code, FindingCode::CheckpointMalformed | FindingCode::Unreadable));
            let cause = dir.checkpoint_read_error.as_ref().map(ToString::to_string);
            let cause = cause.or_else(|| bad_checkpoint.map(|finding| finding.text.clone()))?;
            Some(format!("{}. Repair it first with {}", cause.trim_end_matches('.'), CommandLine::preflight().fix()))
        })
    }

    /// Compares the target's existing copy of the partition with the source's `files`, the segments byte by byte.
    fn compare_copy(&self, files: &[ListedEntry]) -> Result<TargetCopy, EngineError> {
        let target_dir = self.target.facts.path.join(&self.dir_name);
        let segments = |files: &[ListedEntry]| -> Vec<(String, u64)> {
            let segments = files.iter().filter(|file| PartitionFile::parse(&file.name).is_log());
            segments.map(|file| (file.name.clone(), file.stat.len)).collect()
        };
        let source_segments = segments(files);
        if source_segments.is_empty() || source_segments != segments(&self.storage.list(&target_dir)?) {
            return Ok(TargetCopy::Other);
        }
        let source_dir = self.source.facts.path.join(&self.dir_name);
        for (name, len) in source_segments {
            if !have_same_bytes(self.storage, &source_dir.join(&name), 0, &target_dir.join(&name), 0, len)? {
                return Ok(TargetCopy::Other);
            }
        }
        Ok(TargetCopy::Whole)
    }

    /// Sums the active segments in the target log dir, which startup must scan without a clean shutdown marker.
    fn startup_reads_in_target(&self) -> u64 {
        if !removes_target_marker(self.source.facts.stop_state, self.target.facts.stop_state) {
            return 0;
        }
        let logs = self.target.facts.listing.sub_dirs();
        let logs = logs.filter(|sub_dir| matches!(sub_dir.parsed, DirName::Normal(_)) && sub_dir.is_utf8);
        let active_sizes = logs.filter_map(|sub_dir| {
            let files = self.storage.list(&self.target.facts.path.join(&sub_dir.name)).ok()?;
            segment_summaries(&files).last().map(|segment| segment.bytes)
        });
        *self.target.active_bytes.get_or_init(|| active_sizes.sum())
    }

    /// Returns 32 hex digits that make this move's directory names unique.
    fn unique_id(&self, source_dir: &Path) -> Result<String, EngineError> {
        let inode = self.storage.stat(source_dir)?.inode;
        Ok(format!("{inode:016x}{:016x}", self.spec.now.0))
    }
}

fn source_file(file: &ListedEntry) -> SourceFile {
    SourceFile {
        name: file.name.clone(),
        len: file.stat.len,
        allocated: file.stat.allocated,
        is_plain: is_regular_file(file),
    }
}

/// A device and its mount point.
type DeviceMount = (u64, PathBuf);

fn mount_of(path: &Path) -> Option<DeviceMount> {
    Volume::of(path).ok().map(|volume| (volume.device, volume.mount_point))
}

/// Returns the plan of one log dir: the partitions that leave it, and its checkpoints after all arrivals and
/// departures. Its other partitions are listed as unchanged.
fn dir_plan(dir: &DirFacts, moves: &[PartitionMove<'_>]) -> LogDirPlan {
    let moves_from_here = moves.iter().filter(|moved| moved.from.path == dir.path);
    let moved_plans: BTreeMap<&str, &PartitionPlan> =
        moves_from_here.map(|moved| (moved.plan.dir_name.as_str(), &moved.plan)).collect();
    // A move manages its own temporary directory, also on a rerun.
    let temp_dirs: BTreeSet<&str> = moves.iter().map(|moved| moved.temp_dir_name.as_str()).collect();
    let moving = moves.iter().filter(|moved| matches!(moved.plan.verdict, Verdict::Move(_)));
    let mut arriving = moving.clone().filter(|moved| moved.to == dir.path);
    let arrivals: Vec<_> = arriving.clone().map(|moved| (moved.partition, Some(moved.from))).collect();
    let leaving = moving.filter(|moved| moved.from.path == dir.path);
    let departures: Vec<_> = leaving.map(|moved| (moved.partition, None)).collect();
    let mut partitions: Vec<PartitionPlan> = dir
        .listing
        .sub_dirs()
        .filter(|sub_dir| {
            let is_partition = !matches!(sub_dir.parsed, DirName::Invalid | DirName::RemoteLogIndexCache);
            is_partition
                && !temp_dirs.contains(sub_dir.name.as_str())
                && !moved_plans.contains_key(sub_dir.name.as_str())
        })
        .map(unmoved_plan)
        .collect();
    partitions.extend(moved_plans.into_values().cloned());
    partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
    LogDirPlan {
        stop: dir.stop_state,
        arrival: checkpoints_after_moves(dir, &arrivals),
        departure: checkpoints_after_moves(dir, &departures),
        removes_marker: arriving.any(|moved| removes_target_marker(moved.from.stop_state, dir.stop_state)),
        partitions,
        stamps: dir.stamps.clone(),
        ..LogDirPlan::empty(dir.path.clone())
    }
}

fn unmoved_plan(sub_dir: SubDir) -> PartitionPlan {
    let topic_partition = match &sub_dir.parsed {
        DirName::Normal(partition) | DirName::Future(partition) => Some(partition.clone()),
        _ => None,
    };
    let skipped = Verdict::Skipped { why: "not selected".to_owned() };
    PartitionPlan::of(sub_dir.name, topic_partition, skipped)
}

/// Returns the checkpoints of `dir` after `partitions` have arrived or left, or `None` if there are no such partitions.
///
/// An arriving partition comes with its source. A leaving one has none.
pub(super) fn checkpoints_after_moves(
    dir: &DirFacts,
    partitions: &[(&TopicPartition, Option<&DirFacts>)],
) -> Option<MovedCheckpoints> {
    let updated = |select: fn(&DirFacts) -> &OffsetCheckpoint| {
        let entries = partitions
            .iter()
            .map(|&(partition, source)| (partition, source.and_then(|dir| select(dir).get(partition))));
        let differing = entries.filter(|(partition, offset)| *offset != select(dir).get(partition));
        let changes: BTreeMap<_, _> = differing.collect();
        (!changes.is_empty()).then(|| with_changes(select(dir), &changes))
    };
    (!partitions.is_empty()).then(|| MovedCheckpoints {
        recovery_points: updated(|dir| &dir.recovery_points),
        log_starts: updated(|dir| &dir.log_starts),
        high_watermarks: updated(|dir| &dir.high_watermarks),
        cleaner_offsets: updated(|dir| &dir.cleaner_offsets),
    })
}

/// Returns a checkpoint's entries, with those of `changes` replaced or removed.
fn with_changes(
    checkpoint: &OffsetCheckpoint,
    changes: &BTreeMap<&TopicPartition, Option<Offset>>,
) -> Vec<CheckpointEntry> {
    let kept = checkpoint.entries().iter().filter(|(partition, _)| !changes.contains_key(partition));
    let added = changes.iter().filter_map(|(&partition, &offset)| Some((partition.clone(), offset?)));
    kept.cloned().chain(added).map(|(topic_partition, offset)| CheckpointEntry { topic_partition, offset }).collect()
}
