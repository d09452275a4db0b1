//! Plans an *evacuation*, which copies the partitions of a log dir on a failing disk (the *source*) to other log dirs
//! (the *targets*). The plan uses only names and sizes. The job reads the failing disk, and does so only once.
//! The plan also covers the checkpoints, the clean shutdown marker and the `meta.properties` of each target.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::cleanup::partition::{is_regular_file, segment_summaries};
use super::planning::log_target::is_temp_file;
use crate::disk::{DiskError, ListedEntry, PAGE_BYTES, Storage, SubDir, VolumeSpace, pool_id_of, watch_failing_dir};
use crate::engine::read::dir_facts::{DirFacts, read_whole};
use crate::engine::read::file_metadata::{list_partition_dir, stamps_of};
use crate::engine::read::gaps::{is_any_gap_readable, read_gap_map};
use crate::engine::relocation::checkpoints_after_moves;
use crate::engine::store::plan_store::DraftPlan;
use crate::engine::{EngineError, PlanSpec};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, DirName, META_PROPERTIES, PartitionFile, delete_dir_name};
use crate::format::meta_properties::MetaProperties;
use crate::format::quantity::size_text;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::evacuation::{
    PartitionToPlace, TargetSpace, can_gain_bytes, choose_targets, fingerprint, is_copy, unsalvaged_segments,
};
use crate::plan::relocation::{Relocation, move_step, removes_target_marker};
use crate::plan::{
    DirRepair, FileStamp, HandOver, LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan, StepAction, StopState, Verdict,
};
use crate::terms::{CommandLine, Order, TopicPartition, Uuid, limits};

pub(crate) struct EvacuationSpec {
    pub(crate) source: PathBuf,
    /// Log dirs of the broker, or empty or missing directories that become log dirs.
    pub(crate) targets: Vec<PathBuf>,
    /// The broker's log dirs without the source.
    pub(crate) other_log_dirs: Vec<PathBuf>,
    /// The `meta.properties` for a new log dir, with the source's directory id if that is known.
    pub(crate) meta_properties: Option<MetaProperties>,
    /// Whether the quorum knows this node by the directory id of its metadata log.
    pub(crate) is_dynamic_controller: bool,
    /// The plan takes only the Kafka version, the time and the other replicas from this.
    pub(crate) plan_spec: PlanSpec,
}

/// The plan of an evacuation, without the finding that names the new configuration.
pub(crate) struct EvacuationDraft {
    pub(crate) draft: DraftPlan,
    /// The targets that hold a partition afterwards.
    pub(crate) used_targets: BTreeSet<PathBuf>,
    /// The target of the metadata log, if the source has it.
    pub(crate) metadata_dir: Option<PathBuf>,
}

/// A partition dir of the source that still needs a copy.
struct UncopiedDir {
    plan: PartitionPlan,
    partition: TopicPartition,
    files: Vec<ListedEntry>,
    /// The name of the copy until it is complete. It ends in `-delete`, so that Kafka would delete it and not load it.
    temp_name: String,
    /// The bytes to copy, and the indexes of the targets that may take them.
    arrival: PartitionToPlace,
}

/// What the plan does with one partition dir of the source.
enum SourceDir {
    NeedsCopy(Box<UncopiedDir>),
    /// The verdict of this plan says why no copy is made.
    NotCopied(Box<PartitionPlan>),
}

/// Compares the partitions of the source with what the other log dirs already have.
struct EvacuationSurvey<'a> {
    storage: &'a dyn Storage,
    spec: &'a EvacuationSpec,
    source: &'a DirFacts,
    dirs: Vec<OtherDir>,
    /// The indexes in `dirs` of the log dirs that have a directory with this name.
    dirs_by_name: HashMap<String, Vec<usize>>,
    /// The index in `dirs` of the log dir that has a future replica of this partition.
    futures: HashMap<TopicPartition, usize>,
    /// The target of each partition dir that is copied already.
    copied: HashMap<String, usize>,
}

/// Lists the source, gives each partition that needs a copy a target with enough space, and returns the plan.
pub(crate) fn plan_evacuation(storage: &dyn Storage, spec: &EvacuationSpec) -> Result<EvacuationDraft, EngineError> {
    // From here on, a read of the source that hangs fails with an error.
    watch_failing_dir(&spec.source);
    let source = DirFacts::read(storage, &spec.source)?;
    let mut survey = EvacuationSurvey::new(storage, spec, &source, read_other_dirs(storage, spec)?);
    let mut uncopied = Vec::new();
    let mut partitions = Vec::new();
    for sub_dir in source.listing.sub_dirs() {
        match survey.inspect(&sub_dir) {
            Some(SourceDir::NeedsCopy(log)) => uncopied.push(*log),
            Some(SourceDir::NotCopied(plan)) => partitions.push(*plan),
            None => {}
        }
    }
    // The targets come first in `dirs`, so an index into `spaces` is also one into `dirs`.
    let mut dirs = survey.dirs;
    let mut target_by_name = survey.copied;
    let targets = dirs.iter().filter(|dir| dir.is_target);
    let spaces = targets.map(|dir| dir.space(storage)).collect::<Result<Vec<_>, _>>()?;
    let arrivals: Vec<_> = uncopied.iter().map(|log| log.arrival.clone()).collect();
    let mut arriving: HashMap<usize, Vec<&TopicPartition>> = HashMap::new();
    for (log, index) in uncopied.iter().zip(choose_targets(&arrivals, &spaces)) {
        let Some((index, target)) = index.and_then(|index| Some((index, dirs.get(index)?))) else {
            let cause = format!("no target has {} free", size_text(log.arrival.bytes));
            partitions.push(log.with_verdict(Verdict::Refused { cause }));
            continue;
        };
        let mut copied = log.plan_copy_to(target);
        copied.findings.extend(source.accepted_loss_warning(&copied.dir_name));
        partitions.push(copied);
        target_by_name.insert(log.plan.dir_name.clone(), index);
        let is_stray = matches!(DirName::parse(&log.plan.dir_name), DirName::Stray(_));
        // A stray has no checkpoint entries to carry over.
        arriving.entry(index).or_default().extend((!is_stray).then_some(&log.partition));
    }
    // An empty directory is renamed out of the way only if its partition gets a copy.
    for dir in &mut dirs {
        dir.renames.retain(|rename| target_by_name.contains_key(rename.name()));
    }
    let path_of = |index: &usize| Some(dirs.get(*index)?.path().clone());
    let mut metadata_logs = target_by_name.iter().filter(|(name, _)| DirName::parse(name).is_cluster_metadata());
    let metadata_dir = metadata_logs.find_map(|(_, index)| path_of(index));
    let used_targets = target_by_name.values().filter_map(path_of).collect();
    partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
    let mut log_dirs = vec![LogDirPlan {
        stop: source.stop_state,
        findings: checkpoint_findings(&source),
        partitions,
        stamps: source.stamps.clone(),
        ..LogDirPlan::empty(source.path.clone())
    }];
    log_dirs.extend(dirs.into_iter().enumerate().filter_map(|(index, dir)| {
        let arriving = arriving.get(&index).map(Vec::as_slice);
        dir.plan(&source, arriving.unwrap_or_default())
    }));
    let plan = RecoveryPlan {
        hand_over: HandOver::None,
        quarantine: None,
        ..spec.plan_spec.build_plan(PlanKind::Move, log_dirs)
    };
    Ok(EvacuationDraft { draft: DraftPlan::of(plan), used_targets, metadata_dir })
}

/// Reports the checkpoints of the source whose entries cannot be carried over.
fn checkpoint_findings(source: &DirFacts) -> Vec<Finding> {
    let is_bad =
        |finding: &&Finding| matches!(finding.code, FindingCode::CheckpointMalformed | FindingCode::Unreadable);
    let bad_files = source.findings.iter().filter(is_bad);
    let bad_files = bad_files.filter_map(|finding| Some(format!("{} is unusable", finding.file.as_ref()?)));
    let causes = bad_files.chain(source.checkpoint_read_error.iter().map(ToString::to_string));
    let finding = |cause| {
        let text = format!(
            "The copies get no entries from one checkpoint: {cause}. Startup may take longer, and records below a log \
             start offset may come back."
        );
        Finding::new(FindingCode::CheckpointMalformed, Severity::Warning, text)
    };
    causes.map(finding).collect()
}

impl<'a> EvacuationSurvey<'a> {
    fn new(storage: &'a dyn Storage, spec: &'a EvacuationSpec, source: &'a DirFacts, dirs: Vec<OtherDir>) -> Self {
        let mut dirs_by_name = HashMap::<_, Vec<_>>::new();
        let mut futures = HashMap::new();
        for (index, dir) in dirs.iter().enumerate() {
            for sub_dir in dir.facts.listing.sub_dirs() {
                if let DirName::Future(partition) = sub_dir.parsed {
                    futures.insert(partition, index);
                }
                dirs_by_name.entry(sub_dir.name).or_default().push(index);
            }
        }
        Self { storage, spec, source, dirs, dirs_by_name, futures, copied: HashMap::new() }
    }

    /// Decides whether a directory of the source needs a copy. Returns `None` if it is not a partition.
    fn inspect(&mut self, sub_dir: &SubDir) -> Option<SourceDir> {
        let name = &sub_dir.name;
        let partition = sub_dir.parsed.partition()?.clone();
        let plan = PartitionPlan::of(name.clone(), Some(partition.clone()), Verdict::Nothing);
        let not_copied = |verdict| Some(SourceDir::NotCopied(Box::new(PartitionPlan { verdict, ..plan.clone() })));
        let skipped = |why: &str| not_copied(Verdict::Skipped { why: why.to_owned() });
        match sub_dir.parsed {
            DirName::Delete(_) => return skipped("Kafka has deleted it"),
            DirName::Future(_) if self.has_current_replica(&partition) => {
                return skipped("an unfinished copy of a partition in another log dir");
            }
            _ => {}
        }
        let mut files = match self.storage.list(&self.source.path.join(name)) {
            Ok(files) => files,
            Err(error) => return not_copied(Verdict::Unreadable { cause: error.message() }),
        };
        let stamps = stamps_of(&files);
        files.retain(|file| {
            is_regular_file(file) && !is_temp_file(file) && PartitionFile::parse(&file.name) != PartitionFile::Deleted
        });
        let temp_name = delete_dir_name(&partition, &fingerprint(name, &stamps));
        let replicas = (self.spec.plan_spec.replicas)(&partition);
        let mut log = UncopiedDir {
            arrival: PartitionToPlace {
                bytes: files.iter().map(|file| file.stat.allocated.min(file.stat.len + PAGE_BYTES)).sum(),
                is_sole: replicas.is_none_or(|replicas| replicas.other_in_sync().next().is_none()),
                allowed_targets: Vec::new(),
            },
            plan: PartitionPlan {
                segments: segment_summaries(&files),
                recovery_point: self.source.recovery_points.get(&partition),
                high_watermark: self.source.high_watermarks.get(&partition),
                stamps,
                ..plan.clone()
            },
            partition,
            files,
            temp_name,
        };
        Some(match self.choose_targets(&mut log, &sub_dir.parsed) {
            Ok(()) => SourceDir::NeedsCopy(Box::new(log)),
            Err(verdict) => SourceDir::NotCopied(Box::new(log.with_verdict(*verdict))),
        })
    }

    fn has_current_replica(&self, partition: &TopicPartition) -> bool {
        let name = partition.to_string();
        self.dirs_by_name.contains_key(&name) || self.storage.stat(&self.source.path.join(name)).is_ok()
    }

    /// Fills in the targets that may take `log`. It fails with a verdict if the partition is already copied, or if
    /// another log dir has different records under its name. An empty directory of that name is renamed out of the way.
    /// The metadata log goes to the target that takes over the source's directory id. No other partition goes to a
    /// target that has its `-future` dir.
    fn choose_targets(&mut self, log: &mut UncopiedDir, parsed: &DirName) -> Result<(), Box<Verdict>> {
        let refused = |cause: String| Err(Box::new(Verdict::Refused { cause }));
        let name = &log.plan.dir_name;
        for index in self.dirs_by_name.get(name).cloned().unwrap_or_default() {
            let Some(dir) = self.dirs.get_mut(index) else { continue };
            let copy_dir = dir.path().join(name);
            let copy = match self.storage.list(&copy_dir) {
                Ok(copy) => copy,
                Err(error) => return refused(error.message()),
            };
            let stamps = stamps_of(&copy);
            if is_copy(&log.plan.stamps, &stamps) {
                // The copy has zeros where the source was unreadable. Filling them in needs no more space.
                if dir.is_target && self.can_read_more(log, &copy_dir, &stamps) {
                    log.arrival.allowed_targets = vec![index];
                    log.arrival.bytes = 0;
                    return Ok(());
                }
                self.copied.insert(name.clone(), index);
                return Err(Box::new(Verdict::Skipped { why: "copied already".to_owned() }));
            }
            if segment_summaries(&copy).iter().any(|segment| segment.bytes > 0) {
                return refused(format!(
                    "{} has other records. Compare both copies with {}, and move one out of the log dirs",
                    copy_dir.display(),
                    CommandLine::preflight()
                ));
            }
            dir.renames.push(DirRepair::RenameDir {
                name: name.clone(),
                to: delete_dir_name(&log.partition, &fingerprint("empty", &stamps)),
                reason: "an empty copy, which Kafka created when the disk failed".to_owned(),
            });
        }
        let targets = self.dirs.iter().enumerate().filter(|(_, dir)| dir.is_target);
        let future = self.futures.get(&log.partition).copied();
        let successor =
            if parsed.is_cluster_metadata() { targets.clone().find(|(_, dir)| dir.has_source_id) } else { None };
        log.arrival.allowed_targets = match successor {
            Some((index, _)) => vec![index],
            None if parsed.is_cluster_metadata() && self.spec.is_dynamic_controller => {
                return refused(
                    "the quorum knows this controller by the id of its log dir. Add an empty directory to --to, which \
                     takes over that id"
                        .to_owned(),
                );
            }
            None => targets.map(|(index, _)| index).filter(|index| Some(*index) != future).collect(),
        };
        if log.arrival.allowed_targets.is_empty() {
            return refused(format!(
                "the only target has a -future dir of it. Delete that with {}",
                CommandLine::cleanup().stale_files()
            ));
        }
        self.resume_incomplete_copy(log);
        Ok(())
    }

    /// Keeps `log` with the target that has its incomplete copy.
    fn resume_incomplete_copy(&self, log: &mut UncopiedDir) {
        let mut dirs_with_copy = self.dirs_by_name.get(&log.temp_name).into_iter().flatten();
        let Some(index) = dirs_with_copy.find(|index| log.arrival.allowed_targets.contains(index)) else { return };
        let copy_dir = self.dirs.get(*index).map(|dir| dir.path().join(&log.temp_name));
        let files = copy_dir.and_then(|dir| list_partition_dir(self.storage, &dir).ok());
        let copied_bytes: u64 = files.iter().flatten().map(|file| file.stat.allocated).sum();
        log.arrival.bytes = log.arrival.bytes.saturating_sub(copied_bytes);
        log.arrival.allowed_targets = vec![*index];
    }

    /// Checks whether the source can read a range now that its copy in `copy_dir` lacks.
    fn can_read_more(&self, log: &UncopiedDir, copy_dir: &Path, copy: &[FileStamp]) -> bool {
        can_gain_bytes(&log.plan.stamps, copy)
            && unsalvaged_segments(copy).any(|file| {
                let source = self.source.path.join(&log.plan.dir_name).join(&file.name);
                let map = read_gap_map(self.storage, &copy_dir.join(&file.name), file.len);
                map.is_ok_and(|map| is_any_gap_readable(self.storage, &source, &map))
            })
    }
}

impl UncopiedDir {
    fn with_verdict(&self, verdict: Verdict) -> PartitionPlan {
        PartitionPlan { verdict, ..self.plan.clone() }
    }

    fn plan_copy_to(&self, target: &OtherDir) -> PartitionPlan {
        let name = &self.plan.dir_name;
        let temp_dir = target.path().join(&self.temp_name);
        let copies = self.files.iter().map(|file| {
            let action = StepAction::CopyOut {
                to: temp_dir.clone(),
                len: file.stat.len,
                allocated: file.stat.allocated.min(file.stat.len + PAGE_BYTES),
            };
            move_step(&file.name, action, "as far as it can be read")
        });
        let rename = StepAction::MoveDir { from: temp_dir.clone(), to: target.path().join(name) };
        let relocation = Relocation {
            to: target.path().clone(),
            aside: self.temp_name.clone(),
            copied_bytes: self.files.iter().map(|file| file.stat.len).sum(),
            freed: 0,
            last_copy: self.arrival.is_sole,
            bytes: self.plan.segments.iter().map(|segment| segment.bytes).sum(),
        };
        PartitionPlan {
            steps: copies.chain([move_step(name, rename, "the copy is complete")]).collect(),
            ..self.with_verdict(Verdict::Move(relocation))
        }
    }
}

/// A target, or another log dir of the broker.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct OtherDir {
    facts: DirFacts,
    is_target: bool,
    /// The `meta.properties` of a target that is not formatted yet.
    new_identity: Option<MetaProperties>,
    /// Whether it has the directory id of the source, and so takes its place in the cluster's metadata.
    has_source_id: bool,
    /// The renames that move empty partition dirs out of the way of a copy.
    renames: Vec<DirRepair>,
}

/// Reads the targets, followed by the other log dirs of the broker that can be listed.
fn read_other_dirs(storage: &dyn Storage, spec: &EvacuationSpec) -> Result<Vec<OtherDir>, DiskError> {
    let meta_of = |dir: &Path| {
        let bytes = read_whole(storage, &dir.join(META_PROPERTIES), limits::SMALL_FILE.bytes());
        MetaProperties::parse(&bytes.ok()?).ok()
    };
    let source_id = spec.meta_properties.as_ref().and_then(|identity| identity.directory_id);
    let has_source_id =
        |dir: &Path| source_id.is_some() && meta_of(dir).and_then(|meta| meta.directory_id) == source_id;
    let mut is_source_id_taken = spec.targets.iter().chain(&spec.other_log_dirs).any(|dir| has_source_id(dir));
    let mut dirs = Vec::new();
    for path in &spec.targets {
        let facts = match DirFacts::read(storage, path) {
            Err(error) if error.is_not_found() => DirFacts::for_missing_dir(path),
            read => read?,
        };
        let is_new = !facts.listing.has_meta_properties();
        // The first new target takes over the source's directory id, unless another log dir has it already.
        let inherits = is_new && !is_source_id_taken;
        is_source_id_taken |= is_new;
        let new_identity = if is_new { spec.meta_properties.clone() } else { None };
        dirs.push(OtherDir {
            facts,
            is_target: true,
            has_source_id: (inherits && source_id.is_some()) || has_source_id(path),
            new_identity: new_identity.map(|identity| MetaProperties {
                directory_id: (identity.directory_id).map(|id| if inherits { id } else { derive_dir_id(id, path) }),
                ..identity
            }),
            renames: Vec::new(),
        });
    }
    let others = spec.other_log_dirs.iter().filter(|dir| !spec.targets.contains(dir));
    let others = others.filter_map(|path| DirFacts::read(storage, path).ok());
    dirs.extend(others.map(|facts| OtherDir {
        facts,
        is_target: false,
        new_identity: None,
        has_source_id: false,
        renames: Vec::new(),
    }));
    Ok(dirs)
}

/// Derives a directory id, so that the same inputs give the same plan.
fn derive_dir_id(source: Uuid, target: &Path) -> Uuid {
    let seed = [&source.0, target.as_os_str().as_encoded_bytes()].concat();
    let hash = ring::digest::digest(&ring::digest::SHA256, &seed);
    Uuid(hash.as_ref().first_chunk().copied().unwrap_or([1; 16]))
}

impl OtherDir {
    fn path(&self) -> &PathBuf {
        &self.facts.path
    }

    /// Returns the free space, without the blocks that are reserved for root.
    fn space(&self, storage: &dyn Storage) -> Result<TargetSpace, DiskError> {
        let ancestor = self.path().ancestors().find(|ancestor| storage.stat(ancestor).is_ok()).unwrap_or(self.path());
        let space = VolumeSpace::of(ancestor)?;
        Ok(TargetSpace {
            device: pool_id_of(ancestor).unwrap_or(storage.stat(ancestor)?.device),
            free_bytes: space.free.min(space.free_user),
        })
    }

    /// Returns the changes to this log dir when it gets `arriving` from `source`; `None` if it has no part in the plan.
    fn plan(self, source: &DirFacts, arriving: &[&TopicPartition]) -> Option<LogDirPlan> {
        let mut repairs = self.renames;
        // After a clean shutdown of the source, a new target gets an empty marker, and an existing target's is emptied.
        // A broker epoch in the marker would claim that no record was lost, but a copy can stay short or missing.
        let marker_len = self.facts.listing.entry(CLEAN_SHUTDOWN_MARKER).map(|marker| marker.len);
        let needs_marker = self.new_identity.is_some() || marker_len > Some(0);
        if needs_marker && source.stop_state == StopState::Clean && !arriving.is_empty() {
            repairs.push(DirRepair::Write {
                file: CLEAN_SHUTDOWN_MARKER.to_owned(),
                text: String::new(),
                replaces: marker_len,
                reason: "the source was shut down cleanly".to_owned(),
            });
        }
        if !arriving.is_empty()
            && let Some(identity) = self.new_identity
        {
            let text = identity.encode("Written by krescue evacuate");
            repairs.push(DirRepair::Write {
                file: META_PROPERTIES.to_owned(),
                text: String::from_utf8_lossy(&text).into_owned(),
                replaces: None,
                reason: "makes it a log dir of this broker".to_owned(),
            });
        }
        let entries: Vec<_> = arriving.iter().map(|partition| (*partition, Some(source))).collect();
        let arrival = checkpoints_after_moves(&self.facts, &entries).unwrap_or_default();
        (self.is_target || !repairs.is_empty()).then(|| LogDirPlan {
            stop: self.facts.stop_state,
            arrival: self.is_target.then_some(arrival),
            removes_marker: !arriving.is_empty() && removes_target_marker(source.stop_state, self.facts.stop_state),
            stamps: self.facts.stamps,
            mends: repairs,
            ..LogDirPlan::empty(self.facts.path)
        })
    }
}
