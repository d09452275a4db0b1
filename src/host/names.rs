//! Finds the partitions and the log dirs of this host that an operator means by a short name, a path or `@HASH`.
//!
//! A printed command names a long list of partitions as `@HASH`. The name is a hash of the partitions, so it stands for
//! exactly these or for none, whoever can write the state dir.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};

use super::candidate::real_path;
use super::log_dirs::check_log_dirs_with_timeout;
use super::{find_candidates, only_candidate};
use crate::context::{Context, ErrorCode, OpError};
use crate::disk::{RealStorage, Storage as _, Volume, files};
use crate::engine::lock;
use crate::format::argument::parse_partition;
use crate::format::file_name::DirName;
use crate::plan::cleanup::RowName;
use crate::present::partition_text::MAX_NAMES;
use crate::present::volumes::dir_labels;
use crate::terms::{CommandLine, TopicPartition, limits, shell};

/// The partitions that the command line has selected, and its short arguments, if one of them named a whole topic. A
/// printed command can then repeat `orders` instead of listing each partition.
static TOPIC_SELECTION: OnceLock<(Vec<TopicPartition>, Vec<String>)> = OnceLock::new();

/// The hashes of the lists that this process has found in the state dir.
static SAVED_LISTS: Mutex<BTreeSet<u64>> = Mutex::new(BTreeSet::new());

/// Returns the short arguments, such as a topic's name, that selected exactly `partitions` on the command line.
pub(crate) fn topic_arguments(partitions: &[TopicPartition]) -> Option<Vec<String>> {
    let (selected, arguments) = TOPIC_SELECTION.get()?;
    (selected == partitions).then(|| arguments.clone())
}

/// Adds the partitions that `names` mean to `selected`. A name is `@HASH`, a partition or a whole topic. An ambiguous
/// one such as `a-1` is a topic only if this host has no such partition.
pub(crate) fn select_on_host(
    context: &Context,
    names: &[String],
    selected: &mut Vec<TopicPartition>,
) -> Result<(), OpError> {
    let candidate = only_candidate(find_candidates(context)?)?;
    let dirs = check_log_dirs_with_timeout(&candidate.broker.log_dirs)?.usable;
    let has_dir =
        |partition: &TopicPartition| dirs.iter().any(|dir| RealStorage.stat(&dir.join(partition.to_string())).is_ok());
    let local_partitions = std::cell::LazyCell::new(|| partitions_in(&dirs));
    let argument = |partition: &TopicPartition| format!("{}:{}", partition.topic, partition.partition);
    let mut arguments: Vec<_> = selected.iter().map(argument).collect();
    let mut has_topic = false;
    for name in names {
        if let Some(hash) = parse_list_name(name) {
            arguments.push(name.clone());
            selected.extend(load_list(context, hash)?);
            continue;
        }
        let topic = name.trim_end_matches(':');
        let topic_partitions = || local_partitions.iter().filter(|partition| partition.topic == topic);
        let is_local_topic = || topic_partitions().next().is_some();
        match parse_partition(name) {
            // The command reports a partition that is missing.
            Ok(partition) if has_dir(&partition) || !is_local_topic() => {
                arguments.push(argument(&partition));
                selected.push(partition);
            }
            _ if is_local_topic() => {
                has_topic = true;
                arguments.push(shell::name_argument(name));
                selected.extend(topic_partitions().cloned());
            }
            _ => return Err(candidate.not_found_error(&format!("a topic or partition named {topic}"))),
        }
    }
    let mut seen = BTreeSet::new();
    selected.retain(|partition| seen.insert(partition.clone()));
    if has_topic {
        // Only the first selection of this process is kept.
        let _ = TOPIC_SELECTION.set((selected.clone(), arguments));
    }
    Ok(())
}

/// Returns the partitions in `log_dirs`. A log dir that cannot be listed is skipped, because the command reports it.
pub(crate) fn partitions_in(log_dirs: &[PathBuf]) -> BTreeSet<TopicPartition> {
    // `|_| true` skips the `stat` of every subdirectory, because only the names are needed.
    let listings = log_dirs.iter().filter_map(|dir| RealStorage.list_sparing(dir, |_| true).ok());
    let names = listings.flat_map(|(entries, dirs)| entries.into_iter().map(|entry| entry.name).chain(dirs));
    names
        .filter_map(|name| match DirName::parse(&name) {
            DirName::Normal(partition) => Some(partition),
            _ => None,
        })
        .collect()
}

/// Returns the log dirs of this host's broker, or `None` unless exactly one broker is found.
fn broker_log_dirs(context: &Context) -> Option<Vec<PathBuf>> {
    Some(find_candidates(context).and_then(only_candidate).ok()?.broker.log_dirs.value)
}

/// Returns the broker's log dirs that `name` stands for. That is the end of a path, such as `disk1/kafka`, or the label
/// that the dashboard shows, such as `disk1`.
pub(crate) fn log_dirs_named(context: &Context, name: &Path) -> Vec<PathBuf> {
    let Ok(candidate) = find_candidates(context).and_then(only_candidate) else {
        return Vec::new();
    };
    // The labels also tell a separate metadata dir from the log dirs.
    let log_dirs = &candidate.broker.log_dirs.value;
    let metadata_dir = candidate.broker.metadata_dir().filter(|dir| !log_dirs.contains(dir));
    let all_dirs: Vec<PathBuf> = log_dirs.iter().chain(metadata_dir).cloned().collect();
    let labelled = log_dirs.iter().cloned().zip(dir_labels(&all_dirs));
    labelled.filter(|(dir, label)| dir.ends_with(name) || Path::new(label) == name).map(|(dir, _)| dir).collect()
}

pub(crate) fn only_log_dir(context: &Context) -> Option<PathBuf> {
    let mut dirs = broker_log_dirs(context)?;
    if dirs.len() == 1 { dirs.pop() } else { None }
}

/// Returns the broker's first log dir on the volume that is mounted at `path`, unless `path` is a log dir itself.
pub(crate) fn log_dir_mounted_at(context: &Context, path: &Path) -> Option<PathBuf> {
    let real = real_path(path);
    let volume = Volume::of(&real).ok().filter(|volume| volume.mount_point == real)?.identity();
    let dirs = broker_log_dirs(context)?;
    if dirs.iter().any(|dir| real_path(dir) == real) {
        return None;
    }
    dirs.into_iter().find(|dir| Volume::of(dir).is_ok_and(|other| other.identity() == volume))
}

/// Refuses a path outside the broker's log dirs.
///
/// Commands find a partition by its name. Without this check, the path of a backup would select the broker's own data.
pub(crate) fn check_partition_paths(context: &Context, paths: &[PathBuf]) -> Result<(), OpError> {
    // The command reports a broker that is not found, if it needs one.
    let Ok(candidate) = find_candidates(context).and_then(only_candidate) else {
        return Ok(());
    };
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let log_dirs: Vec<PathBuf> = candidate.broker.log_and_metadata_dirs().map(|dir| real(dir)).collect();
    for path in paths {
        let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) else {
            continue;
        };
        let error = |cause: &str| OpError::usage(format!("{} {cause}", path.display())).code(ErrorCode::LogDirInvalid);
        if !log_dirs.contains(&real(parent)) {
            let parent = shell::quote(parent);
            return Err(error("is not in a log dir of this broker")
                .hint(format!("To work on that copy, add --log-dirs {parent}"))
                .hint("To work on the broker's own partition, give its name without a path."));
        }
        if matches!(path.try_exists(), Ok(false)) {
            return Err(error("does not exist")
                .hint("Give the partition's name without a path, and krescue finds its log dir."));
        }
    }
    Ok(())
}

/// The partitions that `@HASH` stands for.
type PartitionList = BTreeSet<TopicPartition>;

/// Returns the hash of an `@HASH` word, or `None` for any other word.
pub(crate) fn parse_list_name(word: &str) -> Option<u64> {
    let digits = word.strip_prefix('@').filter(|digits| digits.len() == 16)?;
    u64::from_str_radix(digits, 16).ok()
}

pub(crate) fn saved_list_name(list: &PartitionList) -> Option<String> {
    let hash = hash_of(list);
    lock(&SAVED_LISTS).contains(&hash).then(|| format!("@{hash:016x}"))
}

/// Saves `list` if it is long. If that fails, commands name each partition.
pub(crate) fn save_list(context: &Context, list: &PartitionList) {
    let hash = hash_of(list);
    if list.len() > MAX_NAMES
        && load_list(context, hash).is_err()
        && let Some(file) = list_file(context, hash)
    {
        let _ = file.parent().map(|dir| files::create_dir_all(dir, 0o700));
        let _ = files::replace_atomically(&file, list_text(list).as_bytes(), 0o600);
        // Only a list that can be read back gets a name.
        let _ = load_list(context, hash);
    }
}

/// Reads the list with this hash from the state dir. From then on, printed commands may use its name.
pub(crate) fn load_list(context: &Context, hash: u64) -> Result<PartitionList, OpError> {
    let read = || -> Option<PartitionList> {
        let mut text = String::new();
        let file = files::open(&list_file(context, hash)?).ok()?;
        file.take(limits::PARTITION_LIST.bytes()).read_to_string(&mut text).ok()?;
        text.lines().map(|line| parse_partition(line).ok()).collect()
    };
    // An empty list is rejected, because a command would take it for "all partitions".
    let list = read().filter(|list| !list.is_empty() && hash_of(list) == hash);
    let list = list.ok_or_else(|| {
        OpError::usage(format!("the state dir has no list of partitions named @{hash:016x}"))
            .code(ErrorCode::PartitionNotFound)
            .hint(format!("Run {} again as this user, and use the command that it prints.", CommandLine::preflight()))
    })?;
    lock(&SAVED_LISTS).insert(hash);
    Ok(list)
}

/// Returns the partitions that the selected `rows` of `krescue cleanup` move, or none if any row is not a move.
pub(crate) fn partitions_moved_by(rows: &[RowName]) -> PartitionList {
    let moved = rows.iter().map(|row| match row {
        RowName::Move(name) => parse_partition(name).ok(),
        _ => None,
    });
    moved.collect::<Option<PartitionList>>().unwrap_or_default()
}

fn list_text(list: &PartitionList) -> String {
    list.iter().fold(String::new(), |text, partition| text + &partition.to_string() + "\n")
}

fn hash_of(list: &PartitionList) -> u64 {
    let digest = ring::digest::digest(&ring::digest::SHA256, list_text(list).as_bytes());
    digest.as_ref().first_chunk().copied().map_or(0, u64::from_be_bytes)
}

/// The file is named by the first byte of the hash, so new lists replace old ones and need no cleanup.
fn list_file(context: &Context, hash: u64) -> Option<PathBuf> {
    Some(context.state_path()?.join(format!("partitions-{:02x}.txt", hash >> 56)))
}
