//! Sets aside the log dirs whose disks hang, before anything else touches them.

use std::path::PathBuf;

use crate::disk::watch_log_dirs;
use crate::settings::{CheckedLogDirs, SettingsError, Sourced, check_log_dirs};

/// Checks the log dirs. One whose disk does not answer is broken, like one that cannot be read.
pub(crate) fn check_answering(log_dirs: &Sourced<Vec<PathBuf>>) -> Result<CheckedLogDirs, SettingsError> {
    let hung = watch_log_dirs(&log_dirs.value);
    let mut answering = log_dirs.clone();
    answering.value.retain(|dir| hung.iter().all(|hung_dir| hung_dir.path != *dir));
    let mut checked = if answering.value.is_empty() && !hung.is_empty() {
        CheckedLogDirs { usable: Vec::new(), broken: Vec::new() }
    } else {
        check_log_dirs(&answering)?
    };
    checked.broken.extend(hung.into_iter().map(|error| SettingsError::LogDirUnreadable {
        path: error.path,
        origin: log_dirs.source.clone(),
        source: error.source,
    }));
    Ok(checked)
}
