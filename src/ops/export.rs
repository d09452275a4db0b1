//! Finds the partition dirs from which `krescue export` reads records: in the broker's log dirs, below a given folder,
//! or in the *quarantine*, where applied plans keep their backups.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::offline::backups;
use super::{Context, ErrorCode, OpError};
use crate::disk::{DeletedSegment, DiskEntryKind, DiskError, HeldSegments, RealStorage, Storage as _};
use crate::engine::{ExportCheckpoints, ExportSource};
use crate::format::argument::parse_partition;
use crate::format::file_name::{DirName, LOCK, PARTITION_METADATA};
use crate::host::log_dirs::check_log_dirs_with_timeout;
use crate::host::{BrokerCandidate, broker_state_of, find_candidates, only_candidate, topic_settings};
use crate::present::text::{plural, rate};
use crate::settings::{BrokerConfig, SettingSource, Sourced};
use crate::terms::{CommandLine, Placeholder, TopicPartition, rights};

#[derive(Debug, Clone, Copy)]
pub(crate) enum ExportFrom<'a> {
    /// The log dirs of this host's broker.
    Broker,
    /// A partition dir, or any folder that has partition dirs below it.
    Folder(&'a Path),
    /// The backup of the plan whose hash starts with this.
    Plan(&'a str),
}

#[derive(Debug, Default)]
pub(crate) struct ExportSelection {
    /// In the order of their partition numbers.
    pub(crate) sources: Vec<ExportSource>,
    pub(crate) warnings: Vec<String>,
    /// Whether a partition of the topic may be in a log dir that cannot be read.
    pub(crate) may_lack_partitions: bool,
    /// The partitions whose directory cannot be listed.
    pub(crate) unlisted: Vec<(TopicPartition, DiskError)>,
    /// The read limit in bytes per second.
    pub(crate) rate: Option<u64>,
    /// The disk to read the sources from. It keeps their deleted segments open.
    pub(crate) disk: HeldSegments,
    /// The segments that exist only as open files of the broker.
    deleted_segments: Vec<DeletedSegment>,
}

/// A directory that has, or had, the files of a partition.
#[derive(Debug)]
struct Replica {
    dir: PathBuf,
    /// Whether it is the directory that Kafka uses, and not a stray, future or deleted one.
    is_current: bool,
}

/// Where below a folder its partition dirs are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Depth {
    Children,
    AnyLevel,
}

type Replicas = BTreeMap<TopicPartition, Vec<Replica>>;

impl ExportSelection {
    /// Finds the partitions of `target`: `TOPIC`, `TOPIC-N`, the unambiguous `TOPIC:` and `TOPIC:N`, or a path.
    /// `below_log_start` includes the segments that Kafka has renamed for deletion.
    pub(crate) fn find(
        context: &Context,
        target: &str,
        from: ExportFrom<'_>,
        below_log_start: bool,
    ) -> Result<Self, OpError> {
        // The slash that a shell completes after `orders-1` does not make it a path, unless that dir is here.
        let name = target.trim_end_matches('/');
        let is_name = !name.contains('/') && !Path::new(target).exists();
        let target = if is_name { name } else { target };
        let mut selection = Self::default();
        let mut candidate = None;
        let mut usable_dirs = Vec::new();
        let replicas = match from {
            ExportFrom::Broker if target.contains('/') || target == "." => replica_at_path(Path::new(target), None)?,
            ExportFrom::Broker => {
                let broker = candidate.insert(only_candidate(find_candidates(context)?)?);
                let mut checked = check_log_dirs_with_timeout(&broker.broker.log_dirs)?;
                if checked.usable.is_empty() && !checked.errors.is_empty() {
                    return Err(checked.errors.swap_remove(0).into());
                }
                let left_out = checked.errors.iter().map(|error| format!("A log dir is left out: {error}."));
                selection.warnings.extend(left_out);
                selection.may_lack_partitions = !checked.errors.is_empty();
                if let Some(pid) = broker_state_of(broker, &checked.usable).pid() {
                    selection.deleted_segments = DeletedSegment::find_unlinked(pid, &checked.usable);
                }
                usable_dirs.clone_from(&checked.usable);
                selection.search(checked.usable, Depth::Children, target, "the log dirs")?
            }
            ExportFrom::Folder(dir) if has_segments(dir)? => replica_at_path(dir, Some(target))?,
            ExportFrom::Folder(dir) => {
                selection.search(vec![dir.to_owned()], Depth::AnyLevel, target, &dir.display().to_string())?
            }
            ExportFrom::Plan(hash) => {
                let plans = backups::select_backups(context, Some(hash), None)?.into_iter();
                let dirs = plans.map(|plan| plan.dir).filter(|dir| dir.exists()).collect();
                selection.search(dirs, Depth::AnyLevel, target, &format!("the backup of plan {hash}"))?
            }
        };
        // An unreadable log dir does not matter if `target` is one partition and its current directory was found.
        selection.may_lack_partitions &= replicas.iter().all(|(partition, dirs)| {
            partition.topic == target.trim_end_matches(':') || !dirs.iter().any(|replica| replica.is_current)
        });
        let log_dirs = selection.add_sources(replicas, below_log_start)?;
        if let Some(broker) = &candidate {
            selection.mark_compacted(context, broker, &usable_dirs);
        } else {
            let folders = Vec::from_iter(log_dirs.iter().cloned());
            selection.mark_compacted(context, &broker_with_dirs(&folders), &folders);
        }
        selection.limit_rate(context, candidate, log_dirs);
        Ok(selection)
    }

    /// Finds the directories in `dirs` whose name matches `target`. Errors call those dirs `place`. One that cannot
    /// be listed is an error only if the others have no match.
    fn search(&mut self, mut dirs: Vec<PathBuf>, depth: Depth, target: &str, place: &str) -> Result<Replicas, OpError> {
        let mut found = Replicas::new();
        let mut inodes = BTreeSet::new();
        let mut failure = None;
        while let Some(folder) = dirs.pop() {
            let entries = ExportSource::entries(&RealStorage, &folder).unwrap_or_else(|error| {
                self.warnings.push(format!("{} is left out: {}.", folder.display(), error.source));
                self.may_lack_partitions = true;
                failure.get_or_insert(error);
                Vec::new()
            });
            for (file, stat) in entries {
                // Symbolic links are followed, and may form a loop.
                if stat.is_ok_and(|stat| stat.kind != DiskEntryKind::Dir || !inodes.insert((stat.device, stat.inode))) {
                    continue;
                }
                let name = DirName::parse(&file);
                let dir = folder.join(&file);
                // In the quarantine, a folder above the log dir can have a partition's name too.
                let has_log = |dir: &Path| has_segments(dir).unwrap_or(true) || dir.join(PARTITION_METADATA).exists();
                if let Some(partition) = name.partition().filter(|partition| is_match(partition, target))
                    && (depth == Depth::Children || has_log(&dir))
                {
                    let is_current = matches!(name, DirName::Normal(_));
                    found.entry(partition.clone()).or_default().push(Replica { dir, is_current });
                } else if depth == Depth::AnyLevel && file != "lost+found" {
                    dirs.push(dir);
                }
            }
        }
        for segment in &self.deleted_segments {
            let name = segment.dir_name();
            if let Some(partition) = name.partition().filter(|partition| is_match(partition, target)) {
                let replicas = found.entry(partition.clone()).or_default();
                if replicas.iter().all(|replica| replica.dir != segment.dir) {
                    let is_current = matches!(name, DirName::Normal(_));
                    replicas.push(Replica { dir: segment.dir.clone(), is_current });
                }
            }
        }
        match failure {
            Some(error) if found.is_empty() => Err(listing_error(error)),
            _ => require_one_topic(found, target, place),
        }
    }

    /// Lists the files of one replica of each partition. Returns the folders that the replicas are in.
    fn add_sources(&mut self, replicas: Replicas, below_log_start: bool) -> Result<BTreeSet<PathBuf>, OpError> {
        let mut checkpoints: BTreeMap<PathBuf, ExportCheckpoints> = BTreeMap::new();
        let no_checkpoints = ExportCheckpoints::default();
        let mut left_out = 0;
        for (partition, replicas) in replicas {
            let replica = self.choose_replica(&partition, replicas)?;
            let entries = RealStorage.list(&replica.dir).unwrap_or_default();
            let deleted = DeletedSegment::find_in_dir(&replica.dir, &entries, &self.deleted_segments);
            let (included, renamed): (Vec<_>, Vec<_>) =
                deleted.into_iter().partition(|segment| below_log_start || !segment.is_renamed);
            self.disk.keep_open(included);
            left_out += renamed.len() as u64;
            let parent = replica.dir.parent().unwrap_or(&replica.dir).to_owned();
            let of_parent: &ExportCheckpoints = checkpoints
                .entry(parent)
                .or_insert_with_key(|dir| ExportCheckpoints::read(&RealStorage, dir, &mut self.warnings));
            // The checkpoints describe the current directory, which may belong to a new topic of the same name.
            let own_checkpoints = if replica.is_current { of_parent } else { &no_checkpoints };
            let source = match ExportSource::list(&self.disk, &replica.dir, partition.clone(), own_checkpoints) {
                Ok(source) => source,
                Err(error) => {
                    self.unlisted.push((partition, error));
                    continue;
                }
            };
            if !source.has_segments() {
                self.warnings.push(format!("{} has no segments.", replica.dir.display()));
            }
            self.sources.push(source);
        }
        if left_out > 0 {
            let segments = plural(left_out, "segment", "segments");
            self.warnings
                .push(format!("Left out {segments} that Kafka is deleting. To include them, pass --below-log-start."));
        }
        if self.sources.is_empty()
            && let Some((_, error)) = self.unlisted.pop()
        {
            return Err(listing_error(error));
        }
        Ok(checkpoints.into_keys().collect())
    }

    /// Chooses the current directory of a partition, or else its only one.
    fn choose_replica(&mut self, partition: &TopicPartition, replicas: Vec<Replica>) -> Result<Replica, OpError> {
        let command = |replica: &Replica| CommandLine::export().target(&replica.dir).to_string();
        let (mut best, mut others): (Vec<_>, Vec<_>) = replicas.into_iter().partition(|replica| replica.is_current);
        if best.is_empty() {
            best = std::mem::take(&mut others);
        }
        let [chosen] = <[Replica; 1]>::try_from(best).map_err(|several| {
            let error = OpError::usage(format!("{partition} is in {} directories", several.len()));
            several.iter().map(command).fold(error, OpError::hint)
        })?;
        if !chosen.is_current {
            self.warnings.push(format!("{partition} is read from {}.", chosen.dir.display()));
        }
        for other in &others {
            let text = format!("Another directory of {partition} is left out. Export it with: {}", command(other));
            self.warnings.push(text);
        }
        Ok(chosen)
    }

    /// Marks the sources of compacted topics, whose offsets may have gaps. It does nothing if the settings are
    /// unreadable.
    fn mark_compacted(&mut self, context: &Context, broker: &BrokerCandidate, log_dirs: &[PathBuf]) {
        // `true` allows reading the metadata log.
        let Ok(topics) = topic_settings(&context.settings, broker, log_dirs, true) else {
            return;
        };
        let config_of = topics.config_lookup();
        for source in self.sources.iter_mut().filter(|source| config_of(&source.partition.topic).compact) {
            source.set_compacted();
        }
    }

    /// Limits the rate if the operator asks for it, or if a broker may be using the files.
    fn limit_rate(&mut self, context: &Context, candidate: Option<BrokerCandidate>, folders: BTreeSet<PathBuf>) {
        let limit = &context.settings.live_read_rate;
        if matches!(limit.source, SettingSource::Flag { .. }) {
            self.rate = Some(limit.value);
            return;
        }
        let log_dirs: Vec<PathBuf> = folders.into_iter().filter(|dir| dir.join(LOCK).exists()).collect();
        let candidate = candidate.unwrap_or_else(|| broker_with_dirs(&log_dirs));
        if !log_dirs.is_empty() && !broker_state_of(&candidate, &log_dirs).is_down() {
            self.rate = Some(limit.value);
            self.warnings.push(format!(
                "The broker may be running, so krescue reads at most {}. Change that with --rate.",
                rate(limit.value)
            ));
        }
    }
}

/// Returns a stand-in broker with default settings, for directories that were found without a configuration.
fn broker_with_dirs(log_dirs: &[PathBuf]) -> BrokerCandidate {
    BrokerCandidate::new(
        "",
        BrokerConfig::default_with_log_dirs(Sourced::new(log_dirs.to_vec(), SettingSource::Default)),
    )
}

fn listing_error(error: DiskError) -> OpError {
    let DiskError { path, source, .. } = error;
    OpError::failed(format!("cannot list {}", path.display())).code(ErrorCode::FileUnreadable).because(&source).hint(
        rights::by_user(
            "Check the path, and run krescue as root or as the broker's user.",
            "Check the path and the disk.",
        ),
    )
}

fn has_segments(dir: &Path) -> Result<bool, OpError> {
    let listed = ExportSource::list(&RealStorage, dir, TopicPartition::new("", 0), &ExportCheckpoints::default());
    Ok(listed.map_err(listing_error)?.has_segments())
}

/// Returns a directory that was named by its path. A directory whose name is not Kafka's is the partition `target`.
fn replica_at_path(dir: &Path, target: Option<&str>) -> Result<Replicas, OpError> {
    if !has_segments(dir)? {
        return Err(OpError::usage(format!("{} has no segments", dir.display()))
            .code(ErrorCode::PartitionNotFound)
            .hint(format!("To search below it, run: {}", CommandLine::export().target(Placeholder::Topic).from(dir))));
    }
    // `absolute` keeps the name of a symbolic link, but cannot resolve `..`.
    let dir = std::path::absolute(dir)
        .ok()
        .filter(|absolute| absolute.file_name().is_some())
        .or_else(|| dir.canonicalize().ok())
        .unwrap_or_else(|| dir.to_owned());
    let name = DirName::parse(&dir.file_name().unwrap_or_default().to_string_lossy());
    let is_current = matches!(name, DirName::Normal(_));
    let partition = match (name.partition(), target) {
        (Some(partition), None) => partition.clone(),
        (Some(partition), Some(target)) if is_match(partition, target) => partition.clone(),
        (Some(partition), Some(target)) => {
            return Err(OpError::usage(format!("{} holds {partition}, not {target}", dir.display()))
                .code(ErrorCode::PartitionNotFound)
                .hint(format!("Run: {}", CommandLine::export().target(&dir))));
        }
        (None, _) => target.and_then(|target| parse_partition(target).ok()).ok_or_else(|| {
            OpError::usage(format!("the name of {} does not show its partition", dir.display()))
                .hint(format!("Run: {}", CommandLine::export().target(Placeholder::TopicPartition).from(&dir)))
        })?,
    };
    Ok(Replicas::from([(partition, vec![Replica { dir, is_current }])]))
}

fn is_match(partition: &TopicPartition, target: &str) -> bool {
    partition.topic == target.trim_end_matches(':') || parse_partition(target).is_ok_and(|named| named == *partition)
}

fn require_one_topic(found: Replicas, target: &str, place: &str) -> Result<Replicas, OpError> {
    let topics: BTreeSet<&str> = found.keys().map(|partition| partition.topic.as_str()).collect();
    match (topics.len(), parse_partition(target).ok()) {
        (0, _) => Err(OpError::usage(format!("no segments of {target} are in {place}"))
            .code(ErrorCode::PartitionNotFound)
            .hint("Check the name. For a copy, pass --from DIR. For the quarantine, pass --plan HASH.")),
        (2.., Some(TopicPartition { topic, partition })) => {
            let export = |name: String| CommandLine::export().target(name);
            Err(OpError::usage(format!("the name {target} is both a topic and a partition"))
                .hint(format!("For the topic, run: {}", export(format!("{target}:"))))
                .hint(format!("For the partition, run: {}", export(format!("{topic}:{partition}")))))
        }
        _ => Ok(found),
    }
}
