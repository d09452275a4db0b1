//! Writes, rotates and reads backups of the cluster's metadata.

use std::fs::{self, File};
use std::io::{self};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use super::leader::high_watermark;
use super::node::inspect;
use crate::cluster::inspection::LogEnd;
use crate::disk::{RealStorage, files};
use crate::engine::{read_current_files, remember_backup_dir};
use crate::format::quantity::duration_text;
use crate::host::Host;
use crate::host::candidate::real_path;
use crate::host::metadata::controllers::fetch_committed;
use crate::host::metadata::{read_node, unreadable};
use crate::ops::offline::writable_state_dir;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::metadata::{Backup, BackupOrigin, BackupSource, GUARD_FILE, LocalNode};
use crate::plan::preflight::{METADATA_LOG_DIR, Role};
use crate::settings::input::read_input;
use crate::terms::{CommandLine, limits, shell};

/// A running node whose last record is older than this does not follow a leader, which writes twice a second.
const MAX_LAG_MS: i64 = 600_000;

/// The result of a backup.
pub(crate) struct Saved {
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
pub(crate) fn save_backup(context: &Context, dir: &Path, keep: NonZeroUsize) -> Result<Saved, OpError> {
    let host = inspect(context)?;
    let node = read_node(&host)?;
    check_outside_log_dirs(dir, &node)?;
    let (backup, quorum_errors) = take(context, &host, &node)?;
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
    let mut same = None;
    // A file that cannot be read is left alone, and does not count as one of the newest.
    while let Some((_, path)) = older.last() {
        match read_backup(path) {
            Ok(newest) => {
                backup.check_continues(&newest, &path.display().to_string())?;
                if newest.records.end == backup.records.end {
                    same = older.pop().map(|(_, path)| path);
                }
                break;
            }
            Err(error) => warnings.push(format!("{}.", error.in_one_line())),
        }
        older.pop();
    }
    let is_written = same.is_none();
    let path = same.unwrap_or_else(|| dir.join(backup.file_name()));
    if is_written {
        files::replace(&path, &backup.encode(), files::PRIVATE).and_then(|()| folder.sync_all()).map_err(unwritable)?;
        read_backup(&path)?;
    }
    if let Some(state_dir) = writable_state_dir(context) {
        // The backup is complete without this, and the timer's directory is searched anyway.
        let _ = remember_backup_dir(&state_dir, real_path(dir));
    }
    let deleted = expired(older, &backup, keep);
    deleted.iter().try_for_each(|path| files::remove_file(path)).map_err(unwritable)?;

    let lag = context.now.0.saturating_sub(backup.as_of().0);
    if backup.origin.source == BackupSource::RunningNode && lag > MAX_LAG_MS {
        let age = duration_text(lag.unsigned_abs() / 1000);
        warnings.push(format!("The last record is {age} old, so this node may not follow the quorum."));
    }
    Ok(Saved { backup, path, is_written, deleted, quorum_errors, warnings })
}

/// Returns the files that the rotation deletes, of those that are `older` than `newest`. Both lists start with the oldest.
fn expired(mut older: Vec<(LogEnd, PathBuf)>, newest: &Backup, keep: NonZeroUsize) -> Vec<PathBuf> {
    let kept = older.split_off(older.len().saturating_sub(keep.get() - 1));
    let mut expired = Vec::new();
    if older.is_empty() {
        return expired;
    }
    let mut later = kept.iter().find_map(|(_, path)| read_backup(path).ok());
    for (_, path) in older.into_iter().rev() {
        match read_backup(&path) {
            Ok(backup) => {
                // It has the settings, ACLs and credentials that the rebuild may have lost.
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

/// Reads the metadata from the quorum if the node is running, and else from the node's files.
fn take(context: &Context, host: &Host, node: &LocalNode) -> Result<(Backup, Vec<String>), OpError> {
    let is_stopped = host.presence.is_down();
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
        host: context.host.clone(),
        node_id: node.id(),
        source,
    };
    let (source, mut errors) = if is_stopped {
        (BackupSource::StoppedNode, Vec::new())
    } else {
        match fetch_committed(context, host, node)?.map(|files| Backup::new(origin(BackupSource::Quorum), files)) {
            Ok(Some(backup)) => return Ok((backup, Vec::new())),
            Ok(None) => (BackupSource::RunningNode, vec!["the leader's log is damaged".to_owned()]),
            Err(errors) => (BackupSource::RunningNode, errors),
        }
    };
    let (Some(home), Some(log)) = (node.home(), node.inspection()) else {
        return Err(damaged());
    };
    let dir = home.path.join(METADATA_LOG_DIR);
    if dir.join(GUARD_FILE).exists() || is_stopped && (log.file_beyond_end.is_some() || node.diagnosis.lacks_end) {
        return Err(damaged());
    }
    let files = read_current_files(&RealStorage, &dir, log).map_err(|error| unreadable(&error))?;
    let mut backup = Backup::new(origin(source), files).ok_or_else(damaged)?;
    // The only voter commits whatever it writes.
    if !is_stopped && node.diagnosis.role != Role::OnlyVoter {
        match high_watermark(context, host) {
            Ok(end) => backup = backup.committed(end).ok_or_else(damaged)?,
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
pub(super) fn backups_in(dir: &Path, cluster_id: &str) -> io::Result<Vec<(LogEnd, PathBuf)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let end = entry.file_name().to_str().and_then(|name| Backup::end_in_name(cluster_id, name));
        if let Some(end) = end
            && entry.path().is_file()
        {
            found.push((end, entry.path()));
        }
    }
    found.sort();
    Ok(found)
}

/// Reads a backup, and checks its checksum and its records.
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
