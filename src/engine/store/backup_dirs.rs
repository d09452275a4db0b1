//! Remembers in the state dir where `krescue metadata backup` has written, so that a repair finds the backups.

use std::path::{Path, PathBuf};

use super::admin_store::{read_json, write_json};
use crate::engine::EngineError;

const FILE: &str = "metadata-backup-dirs.json";
const MAX_DIRS: usize = 8;

/// Returns the directories, the last used one first.
pub(crate) fn backup_dirs(state_dir: &Path) -> Vec<PathBuf> {
    read_json(&state_dir.join(FILE)).unwrap_or_default()
}

/// Records `dir`, which must be absolute.
pub(crate) fn remember_backup_dir(state_dir: &Path, dir: PathBuf) -> Result<(), EngineError> {
    let mut dirs = backup_dirs(state_dir);
    if dirs.first() == Some(&dir) {
        return Ok(());
    }
    dirs.retain(|known_dir| *known_dir != dir);
    dirs.insert(0, dir);
    dirs.truncate(MAX_DIRS);
    write_json(&state_dir.join(FILE), &dirs)
}
