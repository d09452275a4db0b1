//! Writes, rotates and reads backups of the cluster's KRaft metadata, and finds the one to restore after a loss.
//!
//! A *rebuild* makes a new metadata log from the partition dirs, which have no topic settings or ACLs. A backup has
//! those. Until its log is repaired, a stopped node also takes its topic settings from the controllers or a backup.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use super::node::inspect_node;
use super::other_nodes::high_watermark;
use super::plans::NO_BACKUP;
use super::read_local_node;
use crate::disk::{LogDirListing, RealStorage, files};
use crate::engine::{backup_dirs, read_needed_files, read_topic_id, remember_backup_dir};
use crate::format::file_name::DirName;
use crate::format::quantity::{duration_text, short_list};
use crate::host::candidate::real_path;
use crate::host::metadata::{committed_image, fetch_committed_log, has_other_controllers, unreadable_file_error};
use crate::host::topics::MetadataDamage;
use crate::host::{Host, TopicSettings};
use crate::log::{FindingCode, Severity};
use crate::metadata::MetadataImage;
use crate::metadata::inspection::LogEnd;
use crate::ops::offline::{repeated_options, writable_state_dir};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::metadata::{Backup, BackupOrigin, BackupSource, GUARD_FILE, LocalNode, RecommendedRepair, advise};
use crate::plan::preflight::{METADATA_LOG_DIR, Problem, QuorumRole, StartupEffect, StartupFacts};
use crate::settings::input::read_input;
use crate::terms::{CommandLine, limits, rights, shell};

/// A running node whose last record is older than this does not follow a leader, which writes twice a second.
const MAX_LAG_MS: i64 = 600_000;

/// The backup directory in `packaging/krescue-metadata-backup.service`.
const TIMER_DIR: &str = "/var/backups/krescue";
const MAX_NAMED_TOPICS: usize = 3;

pub(crate) struct SavedMetadataBackup {
    pub(crate) backup: Backup,
    pub(crate) path: PathBuf,
    /// Whether the file is new. Otherwise the newest backup has the same records.
    pub(crate) is_written: bool,
    pub(crate) deleted: Vec<PathBuf>,
    /// Why the records do not come from the quorum, although the node is running.
    pub(crate) quorum_errors: Vec<String>,
    pub(crate) warnings: Vec<String>,
}

/// Saves the metadata in `dir`, and deletes all but the newest `keep` backups of this cluster there. The last
/// one from before each rebuild stays too.
pub(crate) fn save_backup(context: &Context, dir: &Path, keep: NonZeroUsize) -> Result<SavedMetadataBackup, OpError> {
    let host = inspect_node(context)?;
    let node = read_local_node(&host)?;
    check_outside_log_dirs(dir, &node)?;
    let (backup, quorum_errors) = read_current_metadata(context, &host, &node)?;
    let unwritable = |error: io::Error| {
        OpError::failed(format!("cannot write a backup into {}", dir.display()))
            .code(ErrorCode::FileUnwritable)
            .because(&error)
            .hint("Name a directory that this user can write to, on a volume with free space.")
    };
    files::create_dir_all(dir, 0o700).map_err(unwritable)?;
    // Two runs must not delete each other's file.
    let folder = File::open(dir).map_err(unwritable)?;
    rustix::fs::flock(&folder, rustix::fs::FlockOperation::LockExclusive).map_err(|errno| unwritable(errno.into()))?;

    let mut warnings = Vec::new();
    let mut older = backups_in(dir, &backup.origin.cluster_id).map_err(unwritable)?;
    let mut identical = None;
    // A file that cannot be read is left alone, and does not count as one of the newest.
    while let Some((_, path)) = older.last() {
        match read_backup(path) {
            Ok(newest) => {
                // Refuse metadata that does not continue the newest backup. A lost log must not replace the good
                // backups.
                backup.check_continues(&newest, &path.display().to_string())?;
                if newest.records.end == backup.records.end {
                    identical = older.pop().map(|(_, path)| path);
                }
                break;
            }
            Err(error) => warnings.push(format!("{}.", error.in_one_line())),
        }
        older.pop();
    }
    let is_written = identical.is_none();
    let path = identical.unwrap_or_else(|| dir.join(backup.file_name()));
    if is_written {
        files::replace_atomically(&path, &backup.encode(), files::PRIVATE_MODE)
            .and_then(|()| folder.sync_all())
            .map_err(unwritable)?;
        read_backup(&path)?;
    }
    if let Some(state_dir) = writable_state_dir(context) {
        // The backup is complete without this, and the timer's directory is searched anyway.
        let _ = remember_backup_dir(&state_dir, real_path(dir));
    }
    let deleted = expired_backups(older, &backup, keep);
    deleted.iter().try_for_each(|path| files::remove_file(path)).map_err(unwritable)?;

    let lag = context.now.0.saturating_sub(backup.as_of().0);
    if backup.origin.source == BackupSource::RunningNode && lag > MAX_LAG_MS {
        let age = duration_text(lag.unsigned_abs() / 1000);
        warnings.push(format!("The last record is {age} old, so this node may not follow the quorum."));
    }
    Ok(SavedMetadataBackup { backup, path, is_written, deleted, quorum_errors, warnings })
}

/// Returns the files that the rotation deletes, of those that are `older` than `newest`. Both lists start with the oldest.
fn expired_backups(mut older: Vec<(LogEnd, PathBuf)>, newest: &Backup, keep: NonZeroUsize) -> Vec<PathBuf> {
    let kept = older.split_off(older.len().saturating_sub(keep.get() - 1));
    let mut expired = Vec::new();
    if older.is_empty() {
        return expired;
    }
    let mut later = kept.iter().find_map(|(_, path)| read_backup(path).ok());
    for (_, path) in older.into_iter().rev() {
        match read_backup(&path) {
            Ok(backup) => {
                // The last backup before a rebuild stays: it has the settings, ACLs and credentials that the rebuild
                // may have lost.
                if !backup.precedes_rebuild(later.as_ref().unwrap_or(newest)) {
                    expired.push(path);
                }
                later = Some(backup);
            }
            Err(error) if error.code == ErrorCode::FileInvalid => expired.push(path),
            // A read error does not show what the file holds.
            Err(_) => {}
        }
    }
    expired.reverse();
    expired
}

/// Reads the metadata from the quorum if the node is running, and else from the node's files. If the quorum could not
/// be used, it also returns why.
fn read_current_metadata(context: &Context, host: &Host, node: &LocalNode) -> Result<(Backup, Vec<String>), OpError> {
    let is_stopped = host.broker_state.is_down();
    let damaged = || {
        OpError::refused("the metadata log is missing, damaged or being repaired, so no backup was written")
            .code(ErrorCode::MetadataIncomplete)
            .hint(format!("See what is wrong: {}", CommandLine::metadata_check()))
    };
    let cluster_id = node.meta().and_then(|meta| meta.cluster_id).ok_or_else(|| {
        OpError::refused("the cluster is unknown: the metadata log dir has no meta.properties with a cluster id")
            .code(ErrorCode::MetadataIncomplete)
            .hint("Name the node's server.properties with --config, and check that the volume is mounted.")
    })?;
    let origin = |source| BackupOrigin {
        cluster_id: cluster_id.clone(),
        created: context.now,
        host: context.host_name.clone(),
        node_id: node.id(),
        source,
    };
    let (source, mut errors) = if is_stopped {
        (BackupSource::StoppedNode, Vec::new())
    } else {
        match fetch_committed_log(context, host, node)?.map(|files| Backup::new(origin(BackupSource::Quorum), files)) {
            Ok(Some(backup)) => return Ok((backup, Vec::new())),
            Ok(None) => (BackupSource::RunningNode, vec!["the leader's log is damaged".to_owned()]),
            Err(errors) => (BackupSource::RunningNode, errors),
        }
    };
    let (Some(home), Some(log)) = (node.metadata_home(), node.inspection()) else {
        return Err(damaged());
    };
    let dir = home.path.join(METADATA_LOG_DIR);
    // A stopped node lacks records if other files show a once longer log. The guard file marks an unfinished repair.
    let lacks_records = is_stopped && (log.file_beyond_end.is_some() || node.diagnosis.lacks_end);
    if dir.join(GUARD_FILE).exists() || lacks_records {
        return Err(damaged());
    }
    let files = read_needed_files(&RealStorage, &dir, log).map_err(|error| unreadable_file_error(&error))?;
    let mut backup = Backup::new(origin(source), files).ok_or_else(damaged)?;
    // The only voter commits whatever it writes.
    if !is_stopped && node.diagnosis.role != QuorumRole::OnlyVoter {
        match high_watermark(context, host) {
            Ok(end) => backup = backup.only_committed(end).ok_or_else(damaged)?,
            Err(error) => errors.push(format!(
                "the high watermark is unknown, so the last records may be uncommitted: {}",
                error.in_one_line()
            )),
        }
    }
    Ok((backup, errors))
}

fn check_outside_log_dirs(dir: &Path, node: &LocalNode) -> Result<(), OpError> {
    let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let existing = real_path(absolute.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(&absolute));
    if node.startup.dirs.iter().any(|log_dir| existing.starts_with(real_path(&log_dir.path))) {
        return Err(OpError::usage(format!("--to {} is inside a log dir", dir.display()))
            .code(ErrorCode::InsideLogDir)
            .hint("Name a directory on another disk. Kafka does not start with an unknown directory in a log dir."));
    }
    Ok(())
}

/// Returns the backups of a cluster in `dir`, oldest first.
fn backups_in(dir: &Path, cluster_id: &str) -> io::Result<Vec<(LogEnd, PathBuf)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if let Some(end) = entry.file_name().to_str().and_then(|name| Backup::end_in_name(cluster_id, name))
            && entry.path().is_file()
        {
            found.push((end, entry.path()));
        }
    }
    found.sort();
    Ok(found)
}

pub(crate) fn read_backup(path: &Path) -> Result<Backup, OpError> {
    let name = path.display();
    if path.is_dir() {
        return Err(OpError::usage(format!("{name} is a directory"))
            .code(ErrorCode::FileUnreadable)
            .hint(format!("Name the newest backup in it. List them with: ls -t {}", shell::quote_path(path))));
    }
    let bytes = read_input(path, limits::METADATA_BACKUP.len()).map_err(|error| {
        OpError::failed(format!("cannot read the backup {name}")).code(ErrorCode::FileUnreadable).because(&error)
    })?;
    Backup::decode(&bytes).map_err(|error| {
        OpError::usage(format!("{name} is not a usable metadata backup: {error}"))
            .code(ErrorCode::FileInvalid)
            .hint("Copy the file again, or use an older backup.")
    })
}

/// Returns the backup whose restore loses less than the repair `advice`, if this host has one. If this user may not
/// list the backups, that is an error before a rebuild, but not before a merge, which keeps the readable records.
pub(crate) fn better_backup(
    context: &Context,
    node: &LocalNode,
    advice: RecommendedRepair,
) -> Result<Option<PathBuf>, OpError> {
    // krescue writes no records if it does not know the node's Kafka release or one of its records.
    if node.check_understood().is_err() {
        return Ok(None);
    }
    let found = match advice {
        RecommendedRepair::Rebuild => newest_backup(context, node)?,
        RecommendedRepair::Merge => newest_backup(context, node).unwrap_or_default(),
        _ => None,
    };
    Ok(found.and_then(|(path, backup)| backup.improves_on(node, advice).then_some(path)))
}

/// Reports a sole voter that has started without its metadata log, so that Kafka renamed its partitions to `-stray`.
///
/// A healthy node can have strays of deleted topics. The loss is proved only if the log knows none of the topics of a
/// backup, or if the log is complete from offset 0 and never created the stray topics.
pub(crate) fn forgotten_topics_problem(context: &Context, host: &Host, facts: &StartupFacts) -> Option<Problem> {
    let roles = host.candidate.broker.properties.get("process.roles")?;
    let mut logs = facts.dirs.iter().flat_map(|dir| &dir.partitions);
    if !roles.contains("controller") || !logs.any(|log| matches!(log.parsed_name, DirName::Stray(_))) {
        return None;
    }
    let node = read_local_node(host).ok().filter(|node| advise(node) == RecommendedRepair::Rebuild)?;
    let backup = newest_backup(context, &node).ok().flatten();
    let older = node.topics_before_log();
    let (severity, text) = match backup.filter(|(_, backup)| backup.is_forgotten_by(&node.records)) {
        Some((path, _)) => (
            Severity::Loss,
            format!(
                "The metadata log has none of the topics in the backup {}. Kafka has renamed their partitions to -stray.",
                path.display()
            ),
        ),
        None if !older.is_empty() => (Severity::Loss, forgotten_text(&short_list(older, MAX_NAMED_TOPICS))),
        None if node.replicas.iter().all(|replica| replica.facts.is_stray) => (
            Severity::Warning,
            "Every partition dir is stray. Unless all topics were deleted, the metadata log was lost.".to_owned(),
        ),
        None => return None,
    };
    let problem = Problem::new(FindingCode::MetadataLog, StartupEffect::Nothing, text);
    Some(problem.severity(severity).next(format!("Run {}.", CommandLine::metadata_check())))
}

pub(crate) fn forgotten_text(topics: &str) -> String {
    format!(
        "The metadata log shows neither the creation nor the deletion of {topics}. Kafka has renamed their partitions \
         to -stray, where the records still are."
    )
}

/// Names the backup in a refusal that asks for another node's log, which is more current if it still exists.
pub(super) fn with_backup_hint(error: OpError, context: &Context, node: &LocalNode) -> OpError {
    match better_backup(context, node, RecommendedRepair::Rebuild) {
        Ok(Some(path)) => error.hint(format!(
            "If no node has an intact log, restore this host's backup on a controller: {} --facts FILE...",
            restore_command(context, &path)
        )),
        _ => error,
    }
}

pub(super) fn restore_command(context: &Context, backup: &Path) -> String {
    CommandLine::metadata_rebuild().backup(backup).with(&repeated_options(context)).to_string()
}

/// Returns the newest intact backup of the node's cluster.
fn newest_backup(context: &Context, node: &LocalNode) -> Result<Option<(PathBuf, Backup)>, OpError> {
    let used = context.settings.state_dir.iter().flat_map(|dir| backup_dirs(&dir.value));
    let mut files = Vec::new();
    let mut denied = None;
    for dir in used.chain([PathBuf::from(TIMER_DIR)]) {
        match backups_in(&dir, &node.cluster_id()) {
            Ok(found) => files.extend(found),
            Err(error) if error.kind() == ErrorKind::PermissionDenied && dir.exists() => denied = Some(dir),
            Err(_) => {}
        }
    }
    files.sort();
    files.dedup();
    let newest = files.into_iter().rev().find_map(|(_, path)| {
        let backup = read_backup(&path).ok().filter(|backup| backup.is_usable_on(node))?;
        Some((path, backup))
    });
    if newest.is_none()
        && let Some(dir) = denied
    {
        return Err(OpError::refused(format!("this user may not list the metadata backups in {}", dir.display()))
            .code(ErrorCode::FileUnreadable)
            .hint(format!("{}.", rights::unless_root("Run krescue as root")))
            .hint(format!(
                "To give up the settings and ACLs instead: {}",
                CommandLine::metadata_rebuild().backup(NO_BACKUP).with(&repeated_options(context))
            )));
    }
    Ok(newest)
}

/// Returns `host` with the topic settings of the controllers or of a backup, if the metadata log has lost them.
pub(crate) fn with_substitute_settings(host: &Host) -> Option<Host> {
    host.with_substitute_topics(|| substitute_settings(host.context(), host))
}

/// Returns the settings of the controllers, or else those of the newest backup. Returns `None` if the node's own are
/// complete, or if neither source has better ones.
fn substitute_settings(context: &Context, host: &Host) -> Option<TopicSettings> {
    let own = host.topics();
    if own.is_zookeeper || !host.broker_state.is_down() {
        return None;
    }
    let on_disk = partition_dirs(host);
    let knows_all = |image: &MetadataImage| on_disk.iter().all(|(topic, _)| image.topic(topic).is_some());
    let log = own.log_inspection.as_ref().and_then(|log| log.result.as_ref().ok());
    let is_intact = own.damage.is_none() && log.is_some_and(|log| log.is_complete());
    if is_intact && own.image.as_deref().is_some_and(knows_all) {
        return None;
    }
    // Controllers that have lost their log too start an empty cluster, in which producers may create the same names again.
    let is_better = |image: &MetadataImage| {
        let same_ids = on_disk
            .iter()
            .filter_map(|(topic, dir)| Some(image.topic(topic)?.topic_id == read_topic_id(host.disk(), dir)?));
        let all_ids_match = same_ids.min() == Some(true);
        all_ids_match && own.image.as_ref().is_none_or(|own_image| own_image.next_offset <= image.next_offset)
    };
    let current = has_other_controllers(host).then(|| committed_image(context, host));
    if let Some(image) = current.flatten().filter(is_better) {
        return Some(own.with_substitute_image(image, "the controllers".to_owned(), None));
    }
    let node = read_local_node(host).ok()?;
    let (path, backup) = newest_backup(context, &node).ok()??;
    let image = Some(backup.records.image).filter(is_better)?;
    // Mark the settings as incomplete. A retention may have been raised since, so they cannot prove an expiry.
    let damage = Some(MetadataDamage::PartLost);
    Some(own.with_substitute_image(image, format!("the backup {}", path.display()), damage))
}

fn partition_dirs(host: &Host) -> Vec<(String, PathBuf)> {
    let mut found = Vec::new();
    for log_dir in &host.log_dirs {
        let Ok(listing) = LogDirListing::read(host.disk(), log_dir) else { continue };
        for dir in listing.sub_dirs().filter(|dir| !dir.parsed.is_cluster_metadata()) {
            if let DirName::Normal(partition) = dir.parsed {
                found.push((partition.topic, log_dir.join(dir.name)));
            }
        }
    }
    found
}
