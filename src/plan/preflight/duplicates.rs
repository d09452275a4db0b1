//! Finds partitions that exist in more than one log dir.

use std::collections::BTreeMap;

use super::facts::{LogDirFacts, PartitionFacts, StartupFacts};
use super::problem::{Fix, Problem, StartupEffect};
use crate::format::file_name::DirName;
use crate::format::leader_epoch_checkpoint;
use crate::format::meta_properties::MetaProperties;
use crate::format::quantity::size_text;
use crate::log::FindingCode;
use crate::plan::Repair;
use crate::terms::{CommandLine, Offset, TopicPartition};

type Copy<'a> = (&'a LogDirFacts, &'a PartitionFacts);

/// Returns the copies of each partition that Kafka finds twice. One current and one future directory may coexist, but
/// not two of a kind.
pub(crate) fn duplicates<T>(dirs: impl Iterator<Item = (DirName, T)>) -> Vec<(TopicPartition, Vec<T>)> {
    let mut places: BTreeMap<(bool, TopicPartition), Vec<T>> = BTreeMap::new();
    for (name, copy) in dirs {
        let key = match name {
            DirName::Normal(partition) => (false, partition),
            DirName::Future(partition) => (true, partition),
            _ => continue,
        };
        places.entry(key).or_default().push(copy);
    }
    places
        .into_iter()
        .filter(|(_, copies)| copies.len() > 1)
        .map(|((_, partition), copies)| (partition, copies))
        .collect()
}

/// Reports each duplicate partition, with the differences between its copies.
pub(super) fn duplicate_partitions(facts: &StartupFacts) -> Vec<Problem> {
    let all = facts.dirs.iter().flat_map(|dir| dir.logs().map(move |log| (log.parsed.clone(), (dir, log))));
    // A move ends with two renames, and both copies have the same name between them. A log dir that has failed is not
    // locked, so the copies that Kafka makes for it are still reported.
    let is_online = |copy: &Copy<'_>| matches!(copy.0.lock, super::LockFacts::Held(_));
    let several = duplicates(all).into_iter().filter(|(_, copies)| !copies.iter().all(is_online));
    several.filter_map(|(partition, copies)| problem(facts, &partition, &copies)).collect()
}

fn problem(facts: &StartupFacts, partition: &TopicPartition, copies: &[Copy<'_>]) -> Option<Problem> {
    let descriptions: Vec<String> = copies.iter().map(|copy| describe(*copy)).collect();
    let full: Vec<&Copy<'_>> = copies.iter().filter(|(_, log)| log.bytes() > 0).collect();
    let stray = DirName::Stray(partition.clone());
    let suffix = if stray.is_too_new_for(facts.version) { "-delete" } else { "-stray" };
    let mut next = match full.as_slice() {
        [(dir, _)] => format!(
            "Keep the copy in {}. The other one is empty: Kafka creates such a copy when a log \
             dir fails. Run {} to rename the empty one to {suffix}.",
            dir.path.display(),
            CommandLine::preflight().fix()
        ),
        _ => match newest(copies) {
            Some((dir, _)) => format!(
                "The copy in {} has later offsets. Compare both with {} before \
                 you move one out of log.dirs. Do not decide by which dir failed last.",
                dir.path.display(),
                CommandLine::dump()
            ),
            None => format!(
                "Neither copy has later offsets. Compare both with {} before you \
                 move one out of log.dirs.",
                CommandLine::dump()
            ),
        },
    };
    if let Some(dir) = assigned(facts, partition, copies) {
        next = format!("{next} The controller expects the partition in {}.", dir.path.display());
    }
    let (last_dir, last) = copies.last()?;
    let fixes = match full.as_slice() {
        [_] => copies
            .iter()
            .filter(|(_, log)| log.bytes() == 0)
            .filter_map(|copy| rename_empty(partition, *copy, suffix).map(|repair| (*copy, repair)))
            .collect(),
        _ => Vec::new(),
    };
    // Attach the problem to the dir that the fix changes.
    let (dir, log) = fixes.first().map_or((*last_dir, *last), |((dir, log), _)| (*dir, *log));
    Some(
        Problem::new(
            FindingCode::DuplicatePartition,
            StartupEffect::Exits,
            format!(
                "{partition} is in {} log dirs: {}. Kafka will exit with \"Duplicate log \
                 directories\" while loading.",
                copies.len(),
                descriptions.join("; ")
            ),
        )
        .dir(&dir.path)
        .partition(&log.dir_name)
        .next(next)
        .fix(fixes.into_iter().filter(|((of, _), _)| of.path == dir.path).map(|(_, repair)| Fix::Dir(repair))),
    )
}

fn last_segment(log: &PartitionFacts) -> Option<(Offset, u64, i64)> {
    let segments = log.segments();
    let last = segments.last()?;
    Some((last.base_offset, last.bytes, last.mtime_ns))
}

fn last_epoch(log: &PartitionFacts) -> Option<i32> {
    let entries = leader_epoch_checkpoint::parse(log.epochs.bytes()?).ok()?;
    entries.last().map(|entry| entry.epoch.0)
}

fn describe((dir, log): Copy<'_>) -> String {
    let (base, bytes, mtime_ns) = last_segment(log).unwrap_or((Offset(0), 0, 0));
    let epoch = last_epoch(log).map_or_else(|| "none".to_owned(), |epoch| epoch.to_string());
    format!(
        "{} has {} (last segment: base offset {base}, {}, modified {}; last leader epoch {epoch})",
        dir.path.display(),
        size_text(log.bytes()),
        size_text(bytes),
        crate::terms::Timestamp(mtime_ns / 1_000_000).utc_text()
    )
}

/// Returns the copy with the highest epoch, then the latest segment. Returns `None` for a tie.
fn newest<'a>(copies: &[Copy<'a>]) -> Option<Copy<'a>> {
    let key = |(_, log): &Copy<'_>| {
        let last = last_segment(log).map(|(base, bytes, _)| (base, bytes));
        (last_epoch(log), last)
    };
    let best = copies.iter().max_by_key(|copy| key(copy))?;
    let equal = copies.iter().filter(|copy| key(copy) == key(best)).count();
    (equal == 1).then_some(*best)
}

/// Returns the copy whose dir the cluster's metadata names.
fn assigned<'a>(facts: &StartupFacts, partition: &TopicPartition, copies: &[Copy<'a>]) -> Option<&'a LogDirFacts> {
    let of_partition = facts.image.as_ref()?.partition(partition)?;
    let node = facts.config.node_id?;
    let at = of_partition.replicas.iter().position(|id| *id == node)?;
    let id = of_partition.directories.get(at)?;
    copies.iter().map(|(dir, _)| *dir).find(|dir| {
        let meta = dir.meta.bytes().map(MetaProperties::parse);
        matches!(meta, Some(Ok(meta)) if meta.directory_id == Some(*id))
    })
}

/// Returns the repair that gives an empty copy `suffix`. Kafka ignores a `-stray` dir and deletes a `-delete` dir.
fn rename_empty(partition: &TopicPartition, (_, log): Copy<'_>, suffix: &str) -> Option<Repair> {
    let mark = log.entries.first()?;
    let id = format!("{:016x}{:016x}", mark.inode, mark.mtime_ns);
    let to = format!("{partition}.{id}{suffix}");
    let is_fine = to.len() <= 255 && matches!(DirName::parse(&to), DirName::Stray(_) | DirName::Delete(_));
    is_fine.then(|| Repair::RenameDir {
        name: log.dir_name.clone(),
        to,
        reason: "empty copy of a partition that is in another log dir".to_owned(),
    })
}
