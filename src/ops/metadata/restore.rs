//! Finds the backup to restore after a loss of metadata.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::backup::{backups_in, read_backup};
use super::plans::NO_BACKUP;
use super::read_node;
use crate::engine::backup_dirs;
use crate::format::file_name::DirName;
use crate::format::quantity::short_list;
use crate::host::Host;
use crate::log::{FindingCode, Severity};
use crate::ops::offline::repeated_options;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::metadata::{Advice, Backup, LocalNode, advise};
use crate::plan::preflight::{Problem, StartupEffect, StartupFacts};

use crate::terms::{CommandLine, rights};

/// The directory in `packaging/krescue-metadata-backup.service`.
const TIMER_DIR: &str = "/var/backups/krescue";
const MAX_TOPICS: usize = 3;

/// Returns the backup whose restore loses less than `advice`, if this host has one.
///
/// # Errors
///
/// The log needs a rebuild, and this user may not list the backups.
pub(crate) fn better_backup(context: &Context, node: &LocalNode, advice: Advice) -> Result<Option<PathBuf>, OpError> {
    let found = match advice {
        _ if node.check_understood().is_err() => None,
        Advice::Rebuild => newest_backup(context, node)?,
        Advice::Merge => newest_backup(context, node).unwrap_or_default(),
        _ => None,
    };
    Ok(found.and_then(|(path, backup)| backup.improves_on(node, advice).then_some(path)))
}

/// Reports an only voter that has already started without its metadata log, so that its partitions are stray.
///
/// A healthy node can have strays of deleted topics. The loss is proved only by a backup that the log has forgotten, or
/// by a log that has its whole history and never created the topics.
pub(crate) fn forgotten_topics(context: &Context, host: &Host, facts: &StartupFacts) -> Option<Problem> {
    let roles = host.candidate.broker.properties.get("process.roles")?;
    let mut logs = facts.dirs.iter().flat_map(|dir| &dir.partitions);
    if !roles.contains("controller") || !logs.any(|log| matches!(log.parsed, DirName::Stray(_))) {
        return None;
    }
    let node = read_node(host).ok().filter(|node| advise(node) == Advice::Rebuild)?;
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
        None if !older.is_empty() => (
            Severity::Loss,
            format!(
                "The metadata log shows neither the creation nor the deletion of {}. Kafka has renamed their partitions to \
                 -stray, where the records still are.",
                short_list(older, MAX_TOPICS)
            ),
        ),
        None if node.replicas.iter().all(|replica| replica.facts.is_stray) => (
            Severity::Warning,
            "Every partition dir is stray. Unless all topics were deleted, the metadata log was lost.".to_owned(),
        ),
        None => return None,
    };
    let problem = Problem::new(FindingCode::MetadataLog, StartupEffect::Nothing, text);
    Some(problem.severity(severity).next(format!("Run {}.", CommandLine::metadata_check())))
}

/// Names the backup in a refusal that asks for another node's log, which is more current if it still exists.
pub(super) fn with_backup_hint(error: OpError, context: &Context, node: &LocalNode) -> OpError {
    match better_backup(context, node, Advice::Rebuild) {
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
pub(super) fn newest_backup(context: &Context, node: &LocalNode) -> Result<Option<(PathBuf, Backup)>, OpError> {
    let used = context.settings.state_dir.iter().flat_map(|dir| backup_dirs(&dir.value));
    let mut files = Vec::new();
    let mut denied = None;
    for dir in used.chain([PathBuf::from(TIMER_DIR)]) {
        match backups_in(&dir, &node.cluster_id()) {
            Ok(found) => files.extend(found),
            Err(error) if error.kind() == ErrorKind::PermissionDenied && dir.exists() => {
                denied = Some(dir);
            }
            Err(_) => {}
        }
    }
    files.sort();
    files.dedup();
    let newest = files.into_iter().rev().find_map(|(_, path)| {
        let backup = read_backup(&path).ok().filter(|backup| backup.fits(node))?;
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
