//! Finds the records that are deleted but can still be saved or copied back, so that a check can warn in time.
//!
//! They are in segments that were removed while the broker has them open, in deleted topics, and in topics whose
//! retention was just lowered. A *save* copies such segments to the *quarantine*, krescue's directory for backups. The
//! missing records of a stopped broker may be in an earlier save.

pub(crate) mod save;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::Context;
use super::offline::location_options;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::context::clock;
use crate::disk::{DeletedSegment, FileStat, LogDirListing, Storage};
use crate::engine::SegmentSave;
use crate::format::file_name::{DirName, PARTITION_METADATA, PartitionFile};
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::host::Host;
use crate::host::config_edits::dropped_log_dirs;
use crate::log::{FindingCode, Severity};
use crate::metadata::{ConfigSource, MetadataImage};
use crate::ops::offline::planning_options;
use crate::ops::retention::EffectiveConfig;
use crate::plan::cleanup::CleanupGoal;
use crate::plan::loss::{LossAccount, RecordState};
use crate::plan::preflight::{METADATA_LOG_DIR, MetadataStore, Problem, ProblemKind, stop_problem};
use crate::present::deleted::{
    DeletedTopics, QuarantinedCopies, RemovedSegments, lowered_retention, pending_retention,
};
use crate::present::offline::request::Request;
use crate::present::text::topic_list;
use crate::terms::{CommandLine, Offset, TopicPartition, Uuid, shell};

/// A retention limit counts as just lowered for this many ms.
const NEW_LIMIT_MS: i64 = 3_600_000;

/// Reports the removed segments and the deleted topics of a running or stopped broker.
pub(crate) fn diagnose_deleted(context: &Context, host: &Host, image: Option<&MetadataImage>) -> Vec<Diagnosis> {
    let removed = removed_segments(context, host, image).map(|segments| segments.diagnosis());
    removed
        .into_iter()
        .chain(deleted_topics(context, host, image).map(|topics| topics.diagnosis()))
        .chain(image.and_then(|image| diagnose_lowered_retention(context, host, image)))
        .collect()
}

/// Returns the problem of a stop that would destroy removed segments.
pub(crate) fn removed_before_stop(context: &Context, host: &Host) -> Option<Problem> {
    let found = removed_segments(context, host, host.topics().image.as_deref())?.diagnosis();
    let problem = stop_problem(FindingCode::SegmentMissing, Severity::Loss, &found.reason).next(found.step_text());
    (found.harm == Harm::Loss).then_some(problem)
}

/// Finds the segments that were removed from the disk, but that the running broker still serves from open files.
fn removed_segments(context: &Context, host: &Host, image: Option<&MetadataImage>) -> Option<RemovedSegments> {
    let mut dirs = host.log_dirs.clone();
    dirs.extend(dropped_log_dirs(&host.candidate, &host.broker_state));
    let mut segments = DeletedSegment::find_unlinked(host.broker_state.pid()?, &dirs);
    segments.retain(DeletedSegment::is_served);
    if segments.is_empty() {
        return None;
    }
    let partitions: BTreeSet<_> =
        segments.iter().filter_map(|segment| segment.dir_name().partition().cloned()).collect();
    let has_peer = |partition: &TopicPartition| {
        let state = image.and_then(|image| image.partition(partition));
        state.zip(host.node_id()).is_some_and(|(state, node)| state.has_other_in_sync(node))
    };
    // A save must hold the newest writes only if no other in-sync replica has them. The metadata log is exempt, because
    // a controller never stops writing it, so no save stays current.
    let is_metadata = |partition: &TopicPartition| partition.to_string() == METADATA_LOG_DIR;
    Some(RemovedSegments {
        needs_current_copy: partitions.iter().any(|partition| !has_peer(partition) && !is_metadata(partition)),
        partitions: partitions.iter().map(ToString::to_string).collect(),
        count: segments.len() as u64,
        bytes: segments.iter().map(|segment| segment.stat.len).sum(),
        copies: saved_copies(context, &segments),
        command: save_command_for(context, &partitions.into_iter().map(|partition| partition.topic).collect()),
    })
}

/// Finds the deleted topics whose records are still on disk, in a `-delete` dir without a current save or in a *stray*:
/// a dir that the broker did not rename to `-delete` before it stopped. Only an export can read a stray. A moved
/// replica leaves a `-delete` dir too, so the topic must be gone.
pub(crate) fn deleted_topics(context: &Context, host: &Host, image: Option<&MetadataImage>) -> Option<DeletedTopics> {
    let disk = host.disk();
    let mut delete_dirs = Vec::new();
    let mut current_dirs = BTreeMap::new();
    let mut strays = BTreeSet::new();
    let replayed =
        host.topics().log_inspection.iter().flat_map(|log| &log.result).flat_map(|log| &log.replayed.deleted_topics);
    let (deleted_ids, deleted_names): (BTreeSet<&Uuid>, BTreeSet<&String>) = replayed.unzip();
    let is_stray =
        |dir: &Path| topic_id(disk, dir).is_some_and(|id| deleted_ids.contains(&id)) && has_records(disk, dir);
    for listing in host.log_dirs.iter().filter_map(|dir| LogDirListing::read(disk, dir).ok()) {
        for dir in listing.sub_dirs() {
            match dir.parsed {
                DirName::Delete(partition) => delete_dirs.push((partition.topic, listing.path.join(dir.name))),
                DirName::Normal(partition) | DirName::Stray(partition)
                    if deleted_names.contains(&partition.topic) && is_stray(&listing.path.join(&dir.name)) =>
                {
                    strays.insert(partition.topic);
                }
                DirName::Normal(partition) => {
                    current_dirs.insert(partition.topic, listing.path.join(dir.name));
                }
                _ => {}
            }
        }
    }
    let mut unsaved = BTreeMap::<String, Vec<DeletedSegment>>::new();
    for (topic, dir) in delete_dirs {
        let exists = match (image, topic_id(disk, &dir)) {
            (Some(image), Some(id)) => image.topic_name(id).is_some(),
            (Some(image), None) => image.topic(&topic).is_some(),
            (None, id) => current_dirs.get(&topic).is_some_and(|dir| id.is_none() || topic_id(disk, dir) == id),
        };
        if !exists {
            let entries = disk.list(&dir).unwrap_or_default();
            unsaved.entry(topic).or_default().extend(DeletedSegment::find_in_dir(&dir, &entries, &[]));
        }
    }
    unsaved.retain(|_, all| all.iter().any(|segment| segment.stat.len > 0) && !is_saved(context, all));
    // Kafka removes a `-delete` dir soon but keeps a stray, so the advice to save the former comes first.
    strays.retain(|topic| unsaved.keys().all(|urgent| urgent == topic));
    let has_stray = !strays.is_empty() && (unsaved.is_empty() || host.broker_state.is_down());
    let names: BTreeSet<_> = unsaved.into_keys().chain(strays).collect();
    let first = shell::name_argument(names.first()?);
    let command = if has_stray {
        CommandLine::export().target(first).with(&location_options(context)).to_string()
    } else {
        save_command_for(context, &names)
    };
    Some(DeletedTopics { command, has_stray, names, may_have_moved: image.is_none() })
}

fn save_command(context: &Context, topic: Option<&str>) -> String {
    let line = CommandLine::quarantine_save().each(topic, |line, topic| line.topic(shell::name_argument(topic)));
    line.with(&location_options(context)).to_string()
}

/// Returns the command that saves `topics`, and nothing else if there is only one.
fn save_command_for(context: &Context, topics: &BTreeSet<String>) -> String {
    let only = if topics.len() == 1 { topics.first() } else { None };
    save_command(context, only.map(String::as_str))
}

/// Returns a save that has all of `segments`, preferably a current one. One outdated copy makes a save outdated.
fn saved_copies(context: &Context, segments: &[DeletedSegment]) -> QuarantinedCopies {
    let saves = context.state_path().map_or_default(SegmentSave::list);
    let are_all_current =
        |save: &SegmentSave| segments.iter().map(|segment| save.is_copy_current(segment)).min().flatten();
    match saves.iter().filter_map(|save| Some((are_all_current(save)?, &save.dir))).max() {
        None => QuarantinedCopies::None,
        Some((false, dir)) => QuarantinedCopies::Outdated(dir.clone()),
        Some((true, dir)) => QuarantinedCopies::Current(dir.clone()),
    }
}

fn is_saved(context: &Context, segments: &[DeletedSegment]) -> bool {
    matches!(saved_copies(context, segments), QuarantinedCopies::Current(_))
}

fn has_records(disk: &dyn Storage, dir: &Path) -> bool {
    let entries = disk.list(dir).unwrap_or_default();
    entries.iter().any(|file| file.stat.len > 0 && PartitionFile::parse(&file.name).is_log())
}

fn topic_id(disk: &dyn Storage, dir: &Path) -> Option<Uuid> {
    let mut bytes = [0; 256];
    let read = disk.open(&dir.join(PARTITION_METADATA)).ok()?.fill(&mut bytes, 0).ok()?;
    Some(PartitionMetadataFile::parse(bytes.get(..read)?).ok()?.topic_id)
}

/// Checks whether `request` removes the stale files, which may hold a deleted topic's unsaved records.
pub(crate) fn endangers_deleted_topic(context: &Context, host: &Host, request: &Request) -> bool {
    matches!(request, Request::Cleanup(cleanup) if cleanup.goal == CleanupGoal::Leftovers)
        && deleted_topics(context, host, host.topics().image.as_deref()).is_some()
}

/// Reports the topics that lose records because their retention was just lowered.
///
/// The evidence is a lower limit in the metadata log, and a segment written before it that only the old limit keeps.
/// That segment is either renamed to `.deleted` and not saved, or waits for Kafka's next retention check.
fn diagnose_lowered_retention(context: &Context, host: &Host, image: &MetadataImage) -> Option<Diagnosis> {
    let topics = host.topics_with_log();
    let now = context.current_time();
    let logs = topics.log_inspection.iter().flat_map(|log| &log.result);
    let limits = logs.flat_map(|log| &log.replayed.lowered_limits);
    let mut unsaved = BTreeMap::new();
    let mut pending = None;
    for (lowered_at, limit) in limits.filter(|(lowered_at, _)| now.0.saturating_sub(lowered_at.0) < NEW_LIMIT_MS) {
        let is_time = limit.key == "retention.ms";
        let config = EffectiveConfig::in_effect(host, topics);
        let limit_of = |topic: &str| {
            let settings = config.for_topic(topic).0;
            if is_time { settings.retention_ms.value } else { settings.retention_bytes.value }
        };
        // Without an earlier override the topic had the broker's default, which a topic without a name gets too.
        let old_limit = limit.previous_value.unwrap_or_else(|| limit_of(""));
        // These are the ages or sizes that only the old limit keeps. A negative limit means none.
        let newly_expired = limit.value..u64::try_from(old_limit).unwrap_or(u64::MAX);
        if newly_expired.is_empty() || is_own_change(context, &limit.topic) {
            continue;
        }
        let is_newly_expired = |stat: &FileStat, size: u64| {
            let written = stat.mtime_ns / 1_000_000;
            let age_or_size = if is_time { now.0.abs_diff(written) } else { size.saturating_sub(stat.len) };
            stat.len > 0 && written <= lowered_at.0 && newly_expired.contains(&age_or_size)
        };
        let mut segments = Vec::new();
        let mut is_due = false;
        let numbers = image.topic(&limit.topic).into_iter().flat_map(|topic| topic.partitions.numbered());
        let names = numbers.map(|(number, _)| format!("{}-{number}", limit.topic));
        for dir in names.flat_map(|name| host.log_dirs.iter().map(move |log_dir| log_dir.join(&name))) {
            let entries = host.disk().list(&dir).unwrap_or_default();
            let size: u64 = entries.iter().filter(|file| file.name.contains(".log")).map(|file| file.stat.len).sum();
            let deleted = DeletedSegment::find_in_dir(&dir, &entries, &[]).into_iter();
            segments.extend(deleted.filter(|segment| is_newly_expired(&segment.stat, size)));
            let served = entries.iter().filter(|file| PartitionFile::parse(&file.name).is_log());
            let size = served.clone().map(|file| file.stat.len).sum();
            is_due |= served.min_by_key(|file| &file.name).is_some_and(|oldest| is_newly_expired(&oldest.stat, size));
        }
        let setting = format!("{} ({}={})", limit.topic, limit.key, limit.value);
        let is_in_effect = u64::try_from(limit_of(&limit.topic)) == Ok(limit.value)
            && config.for_topic(&limit.topic).0.cleanup_policy.value.deletes();
        if !segments.is_empty() && !is_saved(context, &segments) {
            unsaved.insert(limit.topic.clone(), setting);
        } else if is_due
            && is_in_effect
            // The undo would set the default, which is unknown if `server.properties` has changed since startup.
            && (limit.previous_value.is_some() || !config.may_be_edited(ConfigSource::Static))
        {
            let topic = shell::name_argument(&limit.topic);
            let undo = CommandLine::retention().topic(topic).set(format!("{}={old_limit}", limit.key));
            pending = Some(pending_retention(&setting, &undo.with(&planning_options(context)).to_string()));
        }
    }
    let command = save_command_for(context, &unsaved.keys().cloned().collect());
    if unsaved.is_empty() { pending } else { Some(lowered_retention(unsaved.values().map(String::as_str), &command)) }
}

/// Checks whether an applied plan names `topic` and does more than extend retention. The operator confirmed its loss.
fn is_own_change(context: &Context, topic: &str) -> bool {
    let Some(store) = context.admin_store() else {
        return false;
    };
    let changes = store.active_changes();
    let is_recent = |since: i64| clock::now().0.saturating_sub(since) < NEW_LIMIT_MS;
    // A lasting change stays saved, and must not hide someone else's later one.
    changes.iter().filter(|change| is_recent(change.since) || !store.is_lasting(&change.hash)).any(|change| {
        !change.plan.only_keeps_more() && change.plan.description().split([' ', ',', ':']).any(|word| word == topic)
    })
}

/// Returns a warning with the `cp` commands that bring a stopped broker's missing segments back from a save, and the
/// names of those partitions. A partition with another in-sync replica is left out.
///
/// `problems` come from the preflight rules. They show whether the only KRaft voter lacks a part of its metadata log.
pub(crate) fn copy_back_advice(
    host: &Host,
    loss: &LossAccount,
    problems: &[Problem],
) -> Option<(Problem, BTreeSet<String>)> {
    let mut missing =
        loss.entries.iter().filter(|entry| entry.state == RecordState::Missing && !entry.accepted).peekable();
    let startup = host.startup_facts();
    let lacks_metadata =
        startup.config.metadata == MetadataStore::OnlyThisNode && problems.iter().any(Problem::is_metadata_loss);
    if !host.broker_state.is_down() || missing.peek().is_none() && !lacks_metadata {
        return None;
    }
    let saves = host.context().state_path().map_or_default(SegmentSave::list);
    let is_replicated = |name: &str| {
        let state = host.topics().image.as_ref()?.partition(DirName::parse(name).partition()?)?;
        Some(state.has_other_in_sync(host.node_id()?))
    };
    let copy_command = |dir: &Path, is_missed: &dyn Fn(Offset) -> bool| {
        let (_, copy) = saves.iter().filter_map(|save| save.copy_that_fills_gap(dir, is_missed)).max()?;
        Some(format!("cp -rnT --preserve=timestamps {} {}", shell::quote_path(copy), shell::quote_path(dir)))
    };
    let mut commands = BTreeMap::new();
    if lacks_metadata && let Some(metadata_dir) = &startup.config.metadata_dir {
        let dir = metadata_dir.join(METADATA_LOG_DIR);
        commands.extend(copy_command(&dir, &|_| true).map(|command| (METADATA_LOG_DIR, command)));
    }
    for entry in missing.filter(|entry| is_replicated(&entry.partition) != Some(true)) {
        let is_missed =
            |base: Offset| entry.first_offset <= Some(base) && entry.last_offset.is_none_or(|last| base <= last);
        for dir in host.log_dirs.iter().map(|log_dir| log_dir.join(&entry.partition)) {
            commands.extend(copy_command(&dir, &is_missed).map(|command| (entry.partition.as_str(), command)));
        }
    }
    if commands.is_empty() {
        return None;
    }
    let partitions = commands.keys().copied().map(str::to_owned).collect();
    let text = format!("The quarantine has removed segments of {}.", topic_list(commands.keys().copied()));
    let commands = commands.into_values().collect::<Vec<_>>().join(" && ");
    let next = format!("Copy the saved segments back, give them to the broker's user, and check again: {commands}");
    Some((Problem::warning(FindingCode::ManualStep, text).kind(ProblemKind::CopyBack).next(next), partitions))
}
