//! Plans a cleanup, which frees disk space by deleting stale files and the oldest segments. *Stale files* (`leftovers`)
//! are those that Kafka no longer needs, such as `.deleted` segments. This module finds them, lets
//! [`crate::plan::cleanup`] choose what to delete, and turns that choice into steps.
//!
//! Freeing space needs no space on the volume. Files are deleted first, and the leader epoch checkpoint is written
//! afterwards. The log start offset checkpoint is written last; without it, a log starts at its first segment.

pub(super) mod held_space;
pub(crate) mod partition;
pub(super) mod remedies;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use self::held_space::HeldSpace;
use self::partition::{ListedSubDir, is_regular_file, trim_leader_epochs};
use self::remedies::add_remedies;
use crate::disk::{ListedEntry, Storage, SubDir, map_parallel_reads, pool_id_of};
use crate::engine::read::dir_facts::DirFacts;
use crate::engine::read::replica_ends::read_topic_id;
use crate::engine::store::plan_store::DraftPlan;
use crate::engine::{EngineError, ReplicaLookup};
use crate::format::file_name::{DirName, PartitionFile};
use crate::log::UsageKind;
use crate::plan::cleanup::{
    CleanupGoal, CleanupPlan, DeletionCost, FreeableLog, GroupCommits, SelectedSegments, Selection, StaleFiles,
    StaleProof, plan_cleanup,
};
use crate::plan::preflight::bytes_needed_by_log;
use crate::plan::{CheckpointEntry, HandOver, LogDirPlan, PartitionPlan, PlanKind, Quarantine, RecoveryPlan, Verdict};
use crate::terms::{KafkaVersion, Offset, Order, Timestamp, TopicPartition, Uuid};

/// Checks whether a stray or future directory is really obsolete, given its log dir, its name and its topic id if
/// known.
pub(crate) type ProofLookup = Arc<dyn Fn(&Path, &DirName, Option<Uuid>) -> StaleProof + Send + Sync>;

/// Returns the consumer group commits. It is called at most once, and only if segments will be deleted.
pub(crate) type GroupsLookup = Arc<dyn Fn() -> GroupCommits + Send + Sync>;

/// The parameters of a cleanup.
#[derive(Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct CleanupSpec {
    /// The log dirs of the plan: all of `log.dirs`, except those that a running broker uses.
    pub log_dirs: Vec<PathBuf>,
    /// The log dirs in which files may be deleted: those on the volume to be freed.
    pub on: Vec<PathBuf>,
    pub goal: CleanupGoal,
    /// The partitions whose oldest segments may be deleted.
    pub logs: Vec<FreeableLog>,
    /// The Kafka release that will start on these log dirs.
    pub kafka_version: KafkaVersion,
    /// The source of `kafka_version`, for display.
    pub version_source: String,
    pub is_version_guessed: bool,
    /// The time at which retention was evaluated.
    pub now: Timestamp,
    /// The directory for backups; `None` for no backup.
    pub quarantine: Option<PathBuf>,
    /// Whether a broker is running on other log dirs.
    pub beside_broker: bool,
    /// Looks up a partition's other replicas.
    pub replicas: ReplicaLookup,
    pub proof: ProofLookup,
    pub groups: GroupsLookup,
}

impl CleanupSpec {
    /// Returns `rule` if the cleanup keeps a backup, or else `Regenerable`, under which a file is not saved or hashed.
    fn backup_rule(&self, rule: Quarantine) -> Quarantine {
        if self.quarantine.is_some() { rule } else { Quarantine::Regenerable }
    }
}

impl fmt::Debug for CleanupSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CleanupSpec")
            .field("log_dirs", &self.log_dirs)
            .field("on", &self.on)
            .field("goal", &self.goal)
            .finish_non_exhaustive()
    }
}

/// A cleanup plan and the candidates that it was chosen from.
#[derive(Debug)]
pub struct CleanupDraft {
    pub made: DraftPlan,
    /// The chosen deletions, least costly first.
    pub chosen: CleanupPlan,
    /// The candidate stale files. `chosen` refers to them by index.
    pub leftovers: Vec<StaleFiles>,
    /// The partitions whose oldest segments were candidates. `chosen` refers to them by index.
    pub logs: Vec<FreeableLog>,
    /// An estimate of what the next startup needs, from file sizes only.
    pub startup: StartupNeeds,
    /// The consumer group commits. They are not read if no segment is deleted.
    pub groups: GroupCommits,
}

/// An estimate of the resources that Kafka needs to start on some log dirs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StartupNeeds {
    /// Free bytes needed for the snapshots, checkpoints and indexes of the partitions.
    pub free: u64,
    /// Bytes of segments that Kafka will scan.
    pub reads: u64,
}

/// Plans a cleanup without changing anything.
///
/// # Errors
///
/// A log dir cannot be listed.
pub fn make_cleanup(storage: &dyn Storage, spec: &CleanupSpec) -> Result<CleanupDraft, EngineError> {
    let files = CleanupFiles::read(storage, spec)?;
    let chosen = plan_cleanup(&spec.goal, &files.stale_files, &files.freeable_logs);
    let groups = if moves_a_log_start(&chosen) { (spec.groups)() } else { GroupCommits::skipped() };
    let selection = Selection { plan: chosen, ..Selection::default() };
    files.draft_plan(storage, spec, &selection, groups)
}

/// Checks whether a selection needs the commits of the consumer groups, which take a scan of `__consumer_offsets`.
/// Deleting segments that are `Uploaded` to tiered storage moves no log start offset, so it needs none.
pub(crate) fn moves_a_log_start(chosen: &CleanupPlan) -> bool {
    chosen.costs().any(|cost| cost != DeletionCost::Uploaded)
}

/// The files of the log dirs, and those among them that a cleanup may delete.
pub(crate) struct CleanupFiles {
    dirs: Vec<CleanupDir>,
    pub(crate) stale_files: Vec<StaleFiles>,
    pub(crate) freeable_logs: Vec<FreeableLog>,
    /// The base offsets of the active segments in `freeable_logs`.
    pub(crate) active_bases: BTreeMap<TopicPartition, Offset>,
    /// The directories that a mount or a link puts on another device. Deleting them frees nothing on this volume.
    other_device_dirs: BTreeSet<PathBuf>,
    /// The space that a deletion would not free, because a link, a snapshot or a process keeps it in use.
    pub(crate) held_space: HeldSpace,
}

impl CleanupFiles {
    /// Lists the log dirs of `spec`, and finds the stale files and the segments that are candidates for deletion. If
    /// the goal is an amount of space, those that would free nothing on this volume are left out.
    pub(crate) fn read(storage: &dyn Storage, spec: &CleanupSpec) -> Result<Self, EngineError> {
        let mut dirs =
            spec.log_dirs.iter().map(|path| CleanupDir::read(storage, path)).collect::<Result<Vec<_>, _>>()?;
        // While the broker runs, a cleanup is refused later if any file of its offline log dirs is open. So open files
        // need not be searched for here.
        let mut held_space = if spec.beside_broker { HeldSpace::default() } else { HeldSpace::new(&spec.log_dirs) };
        let is_by_amount = spec.goal.has_list();
        let mut other_device_dirs = BTreeSet::new();
        let mut stale_files = Vec::new();
        let mut mid_compaction = BTreeSet::new();
        for dir in dirs.iter_mut().filter(|dir| spec.on.contains(&dir.facts.path)) {
            held_space.discount_files(&spec.goal, &dir.facts.path, &mut dir.logs);
            if is_by_amount {
                other_device_dirs.extend(dir.dirs_on_other_devices(storage)?);
            }
            stale_files.extend(dir.find_stale_files(storage, spec));
            let freeable_logs = dir.logs.iter().filter(|log| log.has_unfinished_swap);
            mid_compaction.extend(freeable_logs.map(|log| dir.facts.path.join(&log.name)));
        }
        stale_files.retain(|stale| {
            let dir = stale.log_dir.join(&stale.dir_name);
            let frees_nothing =
                other_device_dirs.contains(&dir) || stale.allocated == 0 && held_space.bytes_in(&dir) > 0;
            !(is_by_amount && frees_nothing)
        });
        let freeable_logs: Vec<FreeableLog> = spec
            .logs
            .iter()
            .filter(|log| spec.on.contains(&log.log_dir))
            .filter(|log| !mid_compaction.contains(&log.log_dir.join(&log.dir_name)))
            .filter(|log| !other_device_dirs.contains(&log.log_dir.join(&log.dir_name)))
            .map(|log| held_space.discount_segments(&spec.goal, limit_if_isr_unknown(spec, log)))
            .collect();
        let mut files =
            Self { dirs, stale_files, freeable_logs, active_bases: BTreeMap::new(), other_device_dirs, held_space };
        files.check_active_segments();
        Ok(files)
    }

    /// Takes each active segment that ends below its checkpoints out of `freeable_logs`, and notes the others.
    pub(crate) fn check_active_segments(&mut self) {
        self.active_bases =
            self.dirs.iter().flat_map(|dir| dir.check_active_segments(&mut self.freeable_logs)).collect();
    }

    /// Returns the partitions in `log_dirs`, except those whose removal would free less than half their space.
    pub(crate) fn partitions_in<'a>(&'a self, log_dirs: &'a [PathBuf]) -> impl Iterator<Item = PartitionOnDisk<'a>> {
        let dirs = self.dirs.iter().filter(|dir| log_dirs.contains(&dir.facts.path));
        dirs.flat_map(|dir| dir.partitions(&self.other_device_dirs))
            .filter(|log| log.allocated_bytes >= self.held_space.bytes_in(&log.log_dir.join(log.partition.to_string())))
    }

    /// Plans the deletions in `selection`, and its other remedies, such as a compaction. The caller adds any moves.
    pub(crate) fn draft_plan(
        &self,
        storage: &dyn Storage,
        spec: &CleanupSpec,
        selection: &Selection,
        groups: GroupCommits,
    ) -> Result<CleanupDraft, EngineError> {
        let chosen = selection.plan.clone();
        tracing::debug!(
            target: "engine",
            goal = ?spec.goal, stale = self.stale_files.len(), partitions = self.freeable_logs.len(), chosen = chosen.stale.len() + chosen.segments.len(),
            "Planned a cleanup"
        );
        let mut startup = StartupNeeds::default();
        let mut log_dirs = Vec::new();
        for dir in &self.dirs {
            dir.add_startup_needs(&mut startup);
            let mut plan = dir.plan(storage, spec, &self.chosen_in(&dir.facts.path, &chosen, &groups));
            add_remedies(storage, spec, &mut plan, &dir.logs, selection)?;
            log_dirs.push(plan);
        }
        let plan = RecoveryPlan {
            schema: 1,
            act: PlanKind::CleanUp,
            kafka_version: spec.kafka_version,
            version_source: spec.version_source.clone(),
            is_version_guessed: spec.is_version_guessed,
            now: spec.now,
            hand_over: HandOver::None,
            quarantine: spec.quarantine.clone(),
            undoes: None,
            beside_broker: spec.beside_broker,
            log_dirs,
        };
        Ok(CleanupDraft {
            made: DraftPlan { plan, staging: None },
            chosen,
            leftovers: self.stale_files.clone(),
            logs: self.freeable_logs.clone(),
            startup,
            groups,
        })
    }

    /// Looks up the stale files and the partitions in `log_dir` that `chosen` refers to by index.
    fn chosen_in<'a>(&'a self, log_dir: &Path, chosen: &CleanupPlan, groups: &'a GroupCommits) -> ChosenInDir<'a> {
        let mut stale: HashMap<&str, Vec<&StaleFiles>> = HashMap::new();
        let chosen_stale = chosen.stale.iter().filter_map(|at| self.stale_files.get(*at));
        for files in chosen_stale.filter(|files| files.log_dir == log_dir) {
            stale.entry(&files.dir_name).or_default().push(files);
        }
        let segments = chosen.segments.iter().filter_map(|(at, selected)| {
            let log = self.freeable_logs.get(*at).filter(|log| log.log_dir == log_dir)?;
            Some((log.dir_name.as_str(), (log, *selected)))
        });
        ChosenInDir { stale, segments: segments.collect(), groups }
    }
}

/// A partition on the volume to be freed.
#[derive(Clone, Copy)]
pub(crate) struct PartitionOnDisk<'a> {
    pub(crate) log_dir: &'a Path,
    pub(crate) partition: &'a TopicPartition,
    pub(crate) allocated_bytes: u64,
    pub(super) listing: &'a ListedSubDir,
    /// The high watermark in the checkpoint.
    pub(crate) high_watermark: Option<Offset>,
}

/// A log dir and the file listings of its subdirectories.
struct CleanupDir {
    facts: DirFacts,
    logs: Vec<ListedSubDir>,
}

impl CleanupDir {
    fn read(storage: &dyn Storage, path: &Path) -> Result<Self, EngineError> {
        let facts = DirFacts::read(storage, path)?;
        let read = |sub_dir: &SubDir| {
            let listed = if sub_dir.is_utf8 { storage.list(&path.join(&sub_dir.name)) } else { Ok(Vec::new()) };
            match listed {
                Ok(files) => ListedSubDir::new(sub_dir.name.clone(), &files, None),
                Err(error) => ListedSubDir::new(sub_dir.name.clone(), &[], Some(error.message())),
            }
        };
        let sub_dirs: Vec<_> = facts.listing.sub_dirs().filter(|sub_dir| sub_dir.parsed != DirName::Invalid).collect();
        Ok(Self { logs: map_parallel_reads(&sub_dirs, read), facts })
    }

    /// Returns the base offsets of the active segments that `logs` offer for deletion in this log dir. A segment that
    /// ends below the checkpointed high watermark or recovery point is taken out of `logs` instead, because damage may
    /// hide its later records.
    fn check_active_segments(&self, logs: &mut [FreeableLog]) -> Vec<(TopicPartition, Offset)> {
        let listed: BTreeMap<&String, &ListedSubDir> = self.logs.iter().map(|log| (&log.name, log)).collect();
        let checked = logs.iter_mut().filter(|log| log.log_dir == self.facts.path).filter_map(|log| {
            let (base_offset, _) = *listed.get(&log.dir_name)?.segments.last()?;
            let end = log.segments.last().filter(|segment| segment.base_offset == base_offset)?.next_offset;
            let partition = &log.topic_partition;
            let checkpointed = self.facts.high_watermarks.get(partition).max(self.facts.recovery_points.get(partition));
            if Some(end) < checkpointed {
                log.segments.pop();
                return None;
            }
            Some((partition.clone(), base_offset))
        });
        checked.collect()
    }

    fn dirs_on_other_devices(&self, storage: &dyn Storage) -> Result<Vec<PathBuf>, EngineError> {
        let device = storage.stat(&self.facts.path)?.device;
        // Two devices can share their free space. They then have the same pool id, and count as one volume.
        let is_elsewhere = |dir: &PathBuf| {
            storage.stat(dir).is_ok_and(|stat| stat.device != device) && pool_id_of(dir) != pool_id_of(&self.facts.path)
        };
        let dirs = self.logs.iter().map(|log| self.facts.path.join(&log.name));
        Ok(dirs.filter(is_elsewhere).collect())
    }

    fn partitions<'a>(&'a self, other_device_dirs: &'a BTreeSet<PathBuf>) -> impl Iterator<Item = PartitionOnDisk<'a>> {
        let is_here = move |listing: &&ListedSubDir| !other_device_dirs.contains(&self.facts.path.join(&listing.name));
        self.logs.iter().filter(is_here).filter_map(|listing| {
            let DirName::Normal(partition) = &listing.parsed_name else {
                return None;
            };
            (!listing.parsed_name.is_cluster_metadata()).then(|| PartitionOnDisk {
                log_dir: &self.facts.path,
                partition,
                allocated_bytes: listing.allocated_bytes,
                listing,
                high_watermark: self.facts.high_watermarks.get(partition),
            })
        })
    }

    /// Returns the stale files of each subdirectory. One that is deleted whole, such as a stray, is a single entry.
    fn find_stale_files(&self, storage: &dyn Storage, spec: &CleanupSpec) -> Vec<StaleFiles> {
        let path = &self.facts.path;
        let mut found = Vec::new();
        for log in &self.logs {
            let kind = UsageKind::of_dir(&log.parsed_name);
            let stale_files = |kind: UsageKind, files: Vec<ListedEntry>, proof: StaleProof| {
                let is_log = |file: &&ListedEntry| PartitionFile::parse(&file.name).is_log();
                StaleFiles {
                    log_dir: path.clone(),
                    dir_name: log.name.clone(),
                    files: files.iter().map(|file| file.name.clone()).collect(),
                    kind,
                    // The empty cache directory stays, to show later cleanups that the broker uses tiered storage.
                    removes_dir: log.is_deleted_whole() && kind != UsageKind::IndexCache,
                    allocated: files.iter().map(|file| file.stat.allocated).sum(),
                    log_bytes: files.iter().filter(is_log).map(|file| file.stat.len).sum(),
                    proof,
                }
            };
            if log.is_deleted_whole() {
                // Kafka too deletes only the link.
                let is_link = path.join(&log.name).is_symlink();
                let files = if is_link { Vec::new() } else { log.files() };
                if kind == UsageKind::IndexCache && files.is_empty() && log.listing_error.is_none() {
                    continue;
                }
                let proof = if !files.iter().all(is_regular_file) {
                    StaleProof::Missing("it contains something that is not a regular file".to_owned())
                } else if let Some(error) = &log.listing_error {
                    StaleProof::Missing(error.clone())
                } else if kind == UsageKind::IndexCache {
                    StaleProof::Proved
                } else {
                    (spec.proof)(path, &log.parsed_name, read_topic_id(storage, &path.join(&log.name)))
                };
                found.push(stale_files(kind, files, proof));
            } else if kind != UsageKind::Metadata {
                let by_kind = log.stale_files().into_iter();
                found.extend(by_kind.map(|(kind, files)| stale_files(kind, files, StaleProof::Proved)));
            }
        }
        found
    }

    /// Adds an estimate of what startup writes and reads here.
    fn add_startup_needs(&self, needs: &mut StartupNeeds) {
        const ASSUMED_BLOCK_BYTES: u64 = 4096;
        for log in &self.logs {
            if matches!(log.parsed_name, DirName::Normal(_) | DirName::Future(_)) {
                let scanned = log.startup_scan_sizes(&self.facts);
                needs.free = needs.free.saturating_add(bytes_needed_by_log(ASSUMED_BLOCK_BYTES, &scanned));
                needs.reads = scanned.into_iter().fold(needs.reads, u64::saturating_add);
            }
        }
    }

    /// Returns the plan that deletes what is `chosen`, and checkpoints the new log start offsets.
    fn plan(&self, storage: &dyn Storage, spec: &CleanupSpec, chosen: &ChosenInDir<'_>) -> LogDirPlan {
        let path = self.facts.path.clone();
        let moved_log_start = |plan: &PartitionPlan| match &plan.verdict {
            Verdict::Delete(deletion) if deletion.deleted_segments > 0 => {
                plan.topic_partition.clone().zip(plan.log_start_offset)
            }
            _ => None,
        };
        let has_plan = |log: &&ListedSubDir| {
            log.parsed_name != DirName::RemoteLogIndexCache || chosen.stale.contains_key(log.name.as_str())
        };
        let mut partitions = map_parallel_reads(&self.logs.iter().filter(has_plan).collect::<Vec<_>>(), |log| {
            let mut plan = log.plan_deletions(storage, spec, &self.facts, chosen);
            if moved_log_start(&plan).is_some() {
                trim_leader_epochs(storage, &path, &mut plan);
            }
            plan
        });
        let new_starts: BTreeMap<TopicPartition, Offset> = partitions.iter().filter_map(moved_log_start).collect();
        partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
        let log_starts = (!new_starts.is_empty()).then(|| {
            let old = self.facts.log_starts.entries().iter();
            let unchanged = old.filter(|(partition, _)| !new_starts.contains_key(partition)).cloned();
            let entries = unchanged.chain(new_starts.clone());
            entries.map(|(topic_partition, offset)| CheckpointEntry { topic_partition, offset }).collect()
        });
        LogDirPlan {
            stop: self.facts.stop_state,
            log_starts,
            partitions,
            stamps: self.facts.stamps.clone(),
            ..LogDirPlan::empty(path)
        }
    }
}

/// Limits a partition's deletable segments if its ISR is unknown. The records may exist nowhere else, so only segments
/// that are past retention, or presumed to be, may be deleted.
fn limit_if_isr_unknown(spec: &CleanupSpec, log: &FreeableLog) -> FreeableLog {
    let mut log = log.clone();
    if (spec.replicas)(&log.topic_partition).is_none() {
        log.segments.truncate(log.lossless_count().max(log.presumed_past));
    }
    log
}

/// The chosen deletions in one log dir, by the name of their directory.
struct ChosenInDir<'a> {
    /// The stale files are in the order of selection.
    stale: HashMap<&'a str, Vec<&'a StaleFiles>>,
    segments: HashMap<&'a str, (&'a FreeableLog, SelectedSegments)>,
    groups: &'a GroupCommits,
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;
    use crate::disk::RealStorage;
    use crate::plan::cleanup::FreeableSegment;

    #[test]
    fn commits_are_read_only_if_a_segment_is_deleted() {
        let home = tempfile::tempdir().unwrap();
        let log_dir = home.path().to_owned();
        for name in ["t-0", "u-1.3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5-delete"] {
            std::fs::create_dir(log_dir.join(name)).unwrap();
            std::fs::write(log_dir.join(name).join("00000000000000000000.log"), [7; 5000]).unwrap();
        }
        std::fs::write(log_dir.join("t-0/00000000000000000010.log"), [7; 5000]).unwrap();
        let asked = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&asked);
        let mut spec = CleanupSpec {
            log_dirs: vec![log_dir.clone()],
            on: vec![log_dir.clone()],
            goal: CleanupGoal::Free(1),
            logs: vec![FreeableLog {
                log_dir,
                dir_name: "t-0".to_owned(),
                topic_partition: TopicPartition::new("t", 0),
                log_start_offset: Offset(0),
                log_end_offset: None,
                segments: vec![FreeableSegment {
                    base_offset: Offset(0),
                    next_offset: Offset(10),
                    bytes: 5000,
                    freed: 8192,
                    largest_timestamp: Timestamp(0),
                    past_retention: true,
                }],
                mirrors: vec![],
                unknown_mirrors: vec![],
                presumed_past: 0,
            }],
            kafka_version: KafkaVersion::new(4, 4, 0),
            version_source: String::new(),
            is_version_guessed: false,
            now: Timestamp(0),
            quarantine: None,
            beside_broker: false,
            replicas: Arc::new(|_| None),
            proof: Arc::new(|_, _, _| StaleProof::Proved),
            groups: Arc::new(move || {
                counter.fetch_add(1, Ordering::Relaxed);
                GroupCommits::default()
            }),
        };
        let made = make_cleanup(&RealStorage, &spec).unwrap();
        assert_eq!((made.logs.len(), made.chosen.stale.len(), made.chosen.segments.len()), (1, 1, 0));
        assert!(made.groups.is_unasked);
        assert_eq!(asked.load(Ordering::Relaxed), 0);
        spec.goal = CleanupGoal::Free(9000);
        let made = make_cleanup(&RealStorage, &spec).unwrap();
        assert!(!made.groups.is_unasked);
        assert_eq!(asked.load(Ordering::Relaxed), 1);
    }
}
