//! Finds the partitions and the log dirs of this host that an operator means by a short name.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::candidate::real_path;
use super::hung_dirs::check_answering;
use super::lists;
use super::{find_candidates, only_candidate};
use crate::context::{Context, OpError};
use crate::disk::{RealStorage, Storage as _, Volume};
use crate::format::argument::parse_partition;
use crate::format::file_name::DirName;
use crate::terms::{TopicPartition, shell};

/// The selection of this process's command line if it has a whole topic, and the arguments that repeat it.
static BY_TOPIC: OnceLock<(Vec<TopicPartition>, Vec<String>)> = OnceLock::new();

/// Returns the few arguments that stand for `partitions` in a printed command, if they were selected by topic.
pub(crate) fn topic_arguments(partitions: &[TopicPartition]) -> Option<Vec<String>> {
    let (selected, arguments) = BY_TOPIC.get()?;
    (selected == partitions).then(|| arguments.clone())
}

/// Adds the partitions of `names` to `selected`. `a-1` is a topic only if this host has no such partition.
pub(crate) fn select_on_host(
    context: &Context,
    names: &[String],
    selected: &mut Vec<TopicPartition>,
) -> Result<(), OpError> {
    let candidate = only_candidate(find_candidates(context)?)?;
    let dirs = check_answering(&candidate.broker.log_dirs)?.usable;
    let exists =
        |partition: &TopicPartition| dirs.iter().any(|dir| RealStorage.stat(&dir.join(partition.to_string())).is_ok());
    let on_host = std::cell::LazyCell::new(|| partitions_in(&dirs));
    let argument = |partition: &TopicPartition| format!("{}:{}", partition.topic, partition.partition);
    let mut arguments: Vec<_> = selected.iter().map(argument).collect();
    let mut has_topic = false;
    for name in names {
        if let Some(hash) = lists::parse_name(name) {
            arguments.push(name.clone());
            selected.extend(lists::load(context, hash)?);
            continue;
        }
        let topic = name.trim_end_matches(':');
        let of_topic = || on_host.iter().filter(|partition| partition.topic == topic);
        let is_topic = || of_topic().next().is_some();
        match parse_partition(name) {
            // The command reports a partition that is missing.
            Ok(partition) if exists(&partition) || !is_topic() => {
                arguments.push(argument(&partition));
                selected.push(partition);
            }
            _ if is_topic() => {
                has_topic = true;
                arguments.push(shell::name_argument(name));
                selected.extend(of_topic().cloned());
            }
            _ => return Err(candidate.not_found(&format!("a topic or partition named {topic}"))),
        }
    }
    let mut seen = BTreeSet::new();
    selected.retain(|partition| seen.insert(partition.clone()));
    if has_topic {
        let _ = BY_TOPIC.set((selected.clone(), arguments));
    }
    Ok(())
}

/// Leaves out a log dir that cannot be listed, which the command reports.
pub(crate) fn partitions_in(log_dirs: &[PathBuf]) -> BTreeSet<TopicPartition> {
    let listings = log_dirs.iter().filter_map(|dir| RealStorage.list_sparing(dir, |_| true).ok());
    let names = listings.flat_map(|(entries, dirs)| entries.into_iter().map(|entry| entry.name).chain(dirs));
    names
        .filter_map(|name| match DirName::parse(&name) {
            DirName::Normal(partition) => Some(partition),
            _ => None,
        })
        .collect()
}

/// Returns the broker's log dirs whose paths end in `name`, such as `data1` or `disk1/kafka`.
pub(crate) fn log_dirs_named(context: &Context, name: &Path) -> Vec<PathBuf> {
    let candidate = find_candidates(context).and_then(only_candidate);
    let dirs = candidate.into_iter().flat_map(|candidate| candidate.broker.log_dirs.value);
    dirs.filter(|dir| dir.ends_with(name)).collect()
}

/// Returns the broker's log dir, if it has exactly one.
pub(crate) fn only_log_dir(context: &Context) -> Option<PathBuf> {
    let mut dirs = find_candidates(context).and_then(only_candidate).ok()?.broker.log_dirs.value;
    if dirs.len() == 1 { dirs.pop() } else { None }
}

/// Returns the broker's first log dir on the volume that is mounted at `path`, unless `path` is a log dir itself.
pub(crate) fn log_dir_mounted_at(context: &Context, path: &Path) -> Option<PathBuf> {
    let real = real_path(path);
    let volume = Volume::of(&real).ok().filter(|volume| volume.mount_point == real)?.identity();
    let dirs = find_candidates(context).and_then(only_candidate).ok()?.broker.log_dirs.value;
    if dirs.iter().any(|dir| real_path(dir) == real) {
        return None;
    }
    dirs.into_iter().find(|dir| Volume::of(dir).is_ok_and(|other| other.identity() == volume))
}
