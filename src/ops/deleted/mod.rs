//! Records that are deleted but can still be saved: segments that were removed under the broker, and deleted topics.

pub(crate) mod copy_back;
mod lowered;
pub(crate) mod save;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::Context;
use super::offline::location_options;
use super::offline::request::Request;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::cluster::MetadataImage;
use crate::disk::{DeletedSegment, LogDirListing, Storage};
use crate::engine::Save;
use crate::format::file_name::{DirName, PARTITION_METADATA, PartitionFile};
use crate::format::partition_metadata::PartitionMetadata;
use crate::host::Host;
use crate::host::config_edits::dropped_log_dirs;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{METADATA_LOG_DIR, Problem, ProblemKind, StartupEffect};
use crate::present::cleanup::request::CleanupAsk;
use crate::present::deleted::{Copies, DeletedTopics, RemovedSegments};
use crate::terms::{CommandLine, TopicPartition, Uuid, shell};

fn save_command(context: &Context, topic: Option<&str>) -> String {
    let line = CommandLine::quarantine_save().each(topic, |line, topic| line.topic(shell::name_argument(topic)));
    line.with(&location_options(context)).to_string()
}

/// Returns the command that saves `topics`, and nothing else if there is only one.
fn command_for(context: &Context, topics: &BTreeSet<String>) -> String {
    let only = if topics.len() == 1 { topics.first() } else { None };
    save_command(context, only.map(String::as_str))
}

fn copies(context: &Context, segments: &[DeletedSegment]) -> Copies {
    let saves: Vec<_> = context.settings.state_dir.iter().flat_map(|dir| Save::list(&dir.value)).collect();
    let state = |save: &Save| segments.iter().map(|segment| save.is_current(segment)).min().flatten();
    match saves.iter().filter_map(|save| Some((state(save)?, &save.dir))).max() {
        None => Copies::None,
        Some((false, dir)) => Copies::Outdated(dir.clone()),
        Some((true, dir)) => Copies::Current(dir.clone()),
    }
}

/// Reports the removed segments and the deleted topics of a running or stopped broker.
pub(crate) fn diagnose_deleted(context: &Context, host: &Host, image: Option<&MetadataImage>) -> Vec<Diagnosis> {
    let removed = removed_segments(context, host, image).map(|segments| segments.diagnosis());
    removed
        .into_iter()
        .chain(deleted_topics(context, host, image).map(|topics| topics.diagnosis()))
        .chain(image.and_then(|image| lowered::diagnose(context, host, image)))
        .collect()
}

/// Returns the problem of a stop that would destroy removed segments.
pub(crate) fn removed_before_stop(context: &Context, host: &Host) -> Option<Problem> {
    let found = removed_segments(context, host, host.topics().image.as_deref())?.diagnosis();
    let problem =
        Problem::new(FindingCode::SegmentMissing, StartupEffect::Nothing, &found.reason).next(found.step_text());
    (found.harm == Harm::Loss).then(|| Problem { kind: ProblemKind::Other("stop"), ..problem.severity(Severity::Loss) })
}

/// Finds the segments that the running broker serves although they have no name.
fn removed_segments(context: &Context, host: &Host, image: Option<&MetadataImage>) -> Option<RemovedSegments> {
    let mut dirs = host.log_dirs.clone();
    dirs.extend(dropped_log_dirs(&host.candidate, &host.presence));
    let mut segments = DeletedSegment::open_in(host.presence.pid()?, &dirs);
    segments.retain(DeletedSegment::is_served);
    segments.first()?;
    let partitions: BTreeSet<_> =
        segments.iter().filter_map(|segment| segment.dir_name().partition().cloned()).collect();
    let has_peer = |partition: &TopicPartition| {
        let known = image.and_then(|image| image.partition(partition));
        known.zip(host.node_id()).is_some_and(|(known, node)| known.has_other_in_sync(node))
    };
    // No producer writes the metadata log, and a controller never stops writing it.
    let is_metadata = |partition: &TopicPartition| partition.to_string() == METADATA_LOG_DIR;
    Some(RemovedSegments {
        needs_current_copy: partitions.iter().any(|partition| !has_peer(partition) && !is_metadata(partition)),
        partitions: partitions.iter().map(ToString::to_string).collect(),
        count: segments.len() as u64,
        bytes: segments.iter().map(|segment| segment.stat.len).sum(),
        copies: copies(context, &segments),
        command: command_for(context, &partitions.into_iter().map(|partition| partition.topic).collect()),
    })
}

/// Finds the deleted topics with records that are not saved. A replica that has moved leaves a `-delete` dir too.
pub(crate) fn deleted_topics(context: &Context, host: &Host, image: Option<&MetadataImage>) -> Option<DeletedTopics> {
    let disk = host.disk();
    let mut deleted = Vec::new();
    let mut current = BTreeMap::new();
    let mut strays = BTreeSet::new();
    let replayed =
        host.topics().inspected.iter().flat_map(|log| &log.result).flat_map(|log| &log.replayed.deleted_topics);
    let (ids, gone): (BTreeSet<&Uuid>, BTreeSet<&String>) = replayed.unzip();
    let is_gone = |dir: &Path| topic_id(disk, dir).is_some_and(|id| ids.contains(&id)) && has_records(disk, dir);
    for listing in host.log_dirs.iter().filter_map(|dir| LogDirListing::read(disk, dir).ok()) {
        for dir in listing.sub_dirs() {
            match dir.parsed {
                DirName::Delete(partition) => deleted.push((partition.topic, listing.path.join(dir.name))),
                DirName::Normal(partition) | DirName::Stray(partition)
                    if gone.contains(&partition.topic) && is_gone(&listing.path.join(&dir.name)) =>
                {
                    strays.insert(partition.topic);
                }
                DirName::Normal(partition) => {
                    current.insert(partition.topic, listing.path.join(dir.name));
                }
                _ => {}
            }
        }
    }
    let mut by_topic = BTreeMap::<String, Vec<DeletedSegment>>::new();
    for (topic, dir) in deleted {
        let exists = match (image, topic_id(disk, &dir)) {
            (Some(image), Some(id)) => image.topic_name(id).is_some(),
            (Some(image), None) => image.topic(&topic).is_some(),
            (None, id) => current.get(&topic).is_some_and(|dir| id.is_none() || topic_id(disk, dir) == id),
        };
        if !exists {
            let entries = disk.list(&dir).unwrap_or_default();
            by_topic.entry(topic).or_default().extend(DeletedSegment::of_dir(&dir, &entries, &[]));
        }
    }
    by_topic.retain(|_, all| {
        all.iter().any(|segment| segment.stat.len > 0) && !matches!(copies(context, all), Copies::Current(_))
    });
    // A stray dir stays, so it must not hide a topic that has only seconds left.
    strays.retain(|topic| by_topic.keys().all(|urgent| urgent == topic));
    let has_stray = !strays.is_empty() && (by_topic.is_empty() || host.presence.is_down());
    let names: BTreeSet<_> = by_topic.into_keys().chain(strays).collect();
    let first = shell::name_argument(names.first()?);
    let command = if has_stray {
        CommandLine::export().target(first).with(&location_options(context)).to_string()
    } else {
        command_for(context, &names)
    };
    Some(DeletedTopics { command, has_stray, names, may_have_moved: image.is_none() })
}

fn has_records(disk: &dyn Storage, dir: &Path) -> bool {
    let entries = disk.list(dir).unwrap_or_default();
    entries.iter().any(|file| file.stat.len > 0 && PartitionFile::parse(&file.name).is_log())
}

fn topic_id(disk: &dyn Storage, dir: &Path) -> Option<Uuid> {
    let mut bytes = [0; 256];
    let read = disk.open(&dir.join(PARTITION_METADATA)).ok()?.fill(&mut bytes, 0).ok()?;
    Some(PartitionMetadata::parse(bytes.get(..read)?).ok()?.topic_id)
}

/// Checks whether `request` is for the stale files, while the records of a deleted topic can still be saved.
pub(crate) fn ends_deleted_topic(context: &Context, host: &Host, request: &Request) -> bool {
    matches!(request, Request::Cleanup { request, .. } if matches!(request.ask, CleanupAsk::Leftovers))
        && deleted_topics(context, host, host.topics().image.as_deref()).is_some()
}
