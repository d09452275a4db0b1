//! Finds the partition dirs from which `krescue export` reads records: in the broker's log dirs, below a given folder,
//! or in the *quarantine*, where applied plans keep their backups.
//!
//! A `BrokerCandidate` is a broker that krescue has found on this host, with its configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::offline::backups;
use super::{Context, ErrorCode, OpError};
use crate::disk::{DeletedSegment, DiskEntryKind, DiskError, HeldSegments, LOCK_FILE, RealStorage, Storage as _};
use crate::engine::{ExportCheckpoints, ExportSource};
use crate::format::argument::parse_partition;
use crate::format::file_name::{DirName, PARTITION_METADATA};
use crate::host::log_dirs::check_answering;
use crate::host::{BrokerCandidate, broker_state_of, find_candidates, only_candidate, topic_settings};
use crate::present::text::{plural, rate};
use crate::settings::{BrokerConfig, SettingSource, Sourced};
use crate::terms::{CommandLine, Placeholder, TopicPartition, rights};

/// Where to look for the partitions.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ExportFrom<'a> {
    /// The log dirs of this host's broker.
    Broker,
    /// A partition dir, or any folder that has partition dirs below it.
    Folder(&'a Path),
    /// The backup of the plan whose hash starts with this.
    Plan(&'a str),
}

/// What an export reads.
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
    open: Vec<DeletedSegment>,
}

/// A directory that has, or had, the files of a partition.
#[derive(Debug)]
struct Replica {
    dir: PathBuf,
    /// Whether it is the directory that Kafka uses, and not a stray, future or deleted one.
    is_current: bool,
}

type Replicas = BTreeMap<TopicPartition, Vec<Replica>>;

impl ExportSelection {
    /// Finds the partitions of `target`: `TOPIC`, `TOPIC-N`, the unambiguous `TOPIC:` and `TOPIC:N`, or a path.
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
        let mut usable = Vec::new();
        let replicas = match from {
            ExportFrom::Broker if target.contains('/') || target == "." => named_dir(Path::new(target), None)?,
            ExportFrom::Broker => {
                let broker = candidate.insert(only_candidate(find_candidates(context)?)?);
                let mut checked = check_answering(&broker.broker.log_dirs)?;
                if checked.usable.is_empty() && !checked.broken.is_empty() {
                    return Err(checked.broken.swap_remove(0).into());
                }
                let left_out = checked.broken.iter().map(|error| format!("A log dir is left out: {error}."));
                selection.warnings.extend(left_out);
                selection.may_lack_partitions = !checked.broken.is_empty();
                if let Some(pid) = broker_state_of(broker, &checked.usable).pid() {
                    selection.open = DeletedSegment::open_in(pid, &checked.usable);
                }
                usable.clone_from(&checked.usable);
                matching(selection.search(checked.usable, target, false)?, target, "the log dirs")?
            }
            ExportFrom::Folder(dir) if has_segments(dir)? => named_dir(dir, Some(target))?,
            ExportFrom::Folder(dir) => {
                matching(selection.search(vec![dir.to_owned()], target, true)?, target, &dir.display().to_string())?
            }
            ExportFrom::Plan(hash) => {
                let plans = backups::select(context, Some(hash), None)?.into_iter();
                let dirs = plans.map(|plan| plan.dir).filter(|dir| dir.exists()).collect();
                matching(selection.search(dirs, target, true)?, target, &format!("the backup of plan {hash}"))?
            }
        };
        // The current directory of a single partition is all that was asked for.
        selection.may_lack_partitions &= replicas.iter().all(|(partition, dirs)| {
            partition.topic == target.trim_end_matches(':') || !dirs.iter().any(|replica| replica.is_current)
        });
        let log_dirs = selection.list(replicas, below_log_start)?;
        if let Some(broker) = &candidate {
            selection.mark_compacted(context, broker, &usable);
        } else {
            let folders = Vec::from_iter(log_dirs.iter().cloned());
            selection.mark_compacted(context, &owner_of(&folders), &folders);
        }
        selection.limit_rate(context, candidate, log_dirs);
        Ok(selection)
    }

    /// Finds the directories in `folders` whose name matches `target`. `is_deep` searches their subfolders too.
    ///
    /// A folder that cannot be listed is an error only if the others have no match.
    fn search(&mut self, mut folders: Vec<PathBuf>, target: &str, is_deep: bool) -> Result<Replicas, OpError> {
        let mut found = Replicas::new();
        let mut seen = BTreeSet::new();
        let mut failure = None;
        while let Some(folder) = folders.pop() {
            let entries = ExportSource::entries(&RealStorage, &folder).unwrap_or_else(|error| {
                self.warnings.push(format!("{} is left out: {}.", folder.display(), error.source));
                self.may_lack_partitions = true;
                failure.get_or_insert(error);
                Vec::new()
            });
            for (file, stat) in entries {
                // Symbolic links are followed, and may form a loop.
                if stat.is_ok_and(|stat| stat.kind != DiskEntryKind::Dir || !seen.insert((stat.device, stat.inode))) {
                    continue;
                }
                let name = DirName::parse(&file);
                let dir = folder.join(&file);
                match name.partition().filter(|partition| is_match(partition, target)) {
                    // In the quarantine, a folder above the log dir can have such a name too.
                    Some(partition)
                        if !is_deep || has_segments(&dir).unwrap_or(true) || dir.join(PARTITION_METADATA).exists() =>
                    {
                        let is_current = matches!(name, DirName::Normal(_));
                        let replicas = found.entry(partition.clone()).or_default();
                        replicas.push(Replica { dir, is_current });
                    }
                    _ if is_deep && file != "lost+found" => folders.push(dir),
                    _ => {}
                }
            }
        }
        for segment in &self.open {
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
            Some(error) if found.is_empty() => Err(unreadable(error)),
            _ => Ok(found),
        }
    }

    /// Lists the files of one replica of each partition. Returns the folders that the replicas are in.
    fn list(&mut self, replicas: Replicas, below_log_start: bool) -> Result<BTreeSet<PathBuf>, OpError> {
        let mut checkpoints: BTreeMap<PathBuf, ExportCheckpoints> = BTreeMap::new();
        let none = ExportCheckpoints::default();
        let mut left_out = 0;
        for (partition, replicas) in replicas {
            let replica = self.choose(&partition, replicas)?;
            let entries = RealStorage.list(&replica.dir).unwrap_or_default();
            let (wanted, renamed): (Vec<_>, Vec<_>) = DeletedSegment::of_dir(&replica.dir, &entries, &self.open)
                .into_iter()
                .partition(|segment| below_log_start || !segment.is_renamed);
            self.disk.hold(wanted);
            left_out += renamed.len() as u64;
            let parent = replica.dir.parent().unwrap_or(&replica.dir).to_owned();
            let of_parent: &ExportCheckpoints = checkpoints
                .entry(parent)
                .or_insert_with_key(|dir| ExportCheckpoints::read(&RealStorage, dir, &mut self.warnings));
            // The checkpoints describe the current directory, which may belong to a new topic of the same name.
            let own = if replica.is_current { of_parent } else { &none };
            let source = match ExportSource::list(&self.disk, &replica.dir, partition.clone(), own) {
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
            return Err(unreadable(error));
        }
        Ok(checkpoints.into_keys().collect())
    }

    /// Chooses the current directory of a partition, or else its only one.
    fn choose(&mut self, partition: &TopicPartition, replicas: Vec<Replica>) -> Result<Replica, OpError> {
        let command = |replica: &Replica| CommandLine::export().target(&replica.dir).to_string();
        let (mut best, mut others): (Vec<_>, Vec<_>) = replicas.into_iter().partition(|replica| replica.is_current);
        if best.is_empty() {
            best = std::mem::take(&mut others);
        }
        let chosen = <[Replica; 1]>::try_from(best).map_err(|several| {
            let error = OpError::usage(format!("{partition} is in {} directories", several.len()));
            several.iter().map(command).fold(error, OpError::hint)
        });
        let [chosen] = chosen?;
        if !chosen.is_current {
            self.warnings.push(format!("{partition} is read from {}.", chosen.dir.display()));
        }
        for other in &others {
            let text = format!("Another directory of {partition} is left out. Export it with: {}", command(other));
            self.warnings.push(text);
        }
        Ok(chosen)
    }

    /// Lets the sources of a compacted topic have gaps. An export also works without the topic's settings.
    fn mark_compacted(&mut self, context: &Context, broker: &BrokerCandidate, log_dirs: &[PathBuf]) {
        let Ok(topics) = topic_settings(&context.settings, broker, log_dirs, true) else {
            return;
        };
        let config_of = topics.lookup();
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
        let log_dirs: Vec<PathBuf> = folders.into_iter().filter(|dir| dir.join(LOCK_FILE).exists()).collect();
        let candidate = candidate.unwrap_or_else(|| owner_of(&log_dirs));
        if !log_dirs.is_empty() && !broker_state_of(&candidate, &log_dirs).is_down() {
            self.rate = Some(limit.value);
            self.warnings.push(format!(
                "The broker may be running, so krescue reads at most {}. Change that with --rate.",
                rate(limit.value)
            ));
        }
    }
}

/// Returns a broker of which only its `log_dirs` are known.
fn owner_of(log_dirs: &[PathBuf]) -> BrokerCandidate {
    BrokerCandidate::new("", BrokerConfig::of_log_dirs(Sourced::new(log_dirs.to_vec(), SettingSource::Default)))
}

fn unreadable(error: DiskError) -> OpError {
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
    Ok(listed.map_err(unreadable)?.has_segments())
}

/// Returns a directory that was named by its path. A directory whose name is not Kafka's is the partition `target`.
fn named_dir(dir: &Path, target: Option<&str>) -> Result<Replicas, OpError> {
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

/// Checks that `found` has partitions of exactly one topic. Errors call the searched folders `place`.
fn matching(found: Replicas, target: &str, place: &str) -> Result<Replicas, OpError> {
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
