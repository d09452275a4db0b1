//! The temporary folder of a demo.

use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::cli::args::demo::Scenario;
use crate::disk::files;
use crate::engine::{JobState, list_jobs};
use crate::ops::{ErrorCode, OpError};
use crate::settings::is_tmpfs;

/// The start of the folder's name. The process id follows.
const PREFIX: &str = "krescue-demo-";

/// Creates an empty folder, after removing those that killed demos left behind.
pub(super) fn create(scenario: Scenario) -> Result<TempDir, OpError> {
    let parent = parent(scenario);
    remove_abandoned(&parent);
    tempfile::Builder::new()
        .prefix(&format!("{PREFIX}{}-", std::process::id()))
        .tempdir_in(&parent)
        .map_err(|error| {
            OpError::failed(format!("cannot create a folder in {}", parent.display()))
                .code(ErrorCode::FileUnwritable)
                .because(&error)
        })
}

/// Returns the state dir of the demo in `folder`.
pub(super) fn state_dir(folder: &Path) -> PathBuf {
    folder.join("state")
}

/// Returns whether a job still works on the demo in `folder`.
pub(super) fn has_running_job(folder: &Path) -> bool {
    let jobs = list_jobs(&state_dir(folder)).unwrap_or_default();
    jobs.iter().any(|job| job.state == JobState::Running)
}

/// Returns the system's temporary folder, or one on disk if gigabytes would otherwise go to memory.
fn parent(scenario: Scenario) -> PathBuf {
    let usual = std::env::temp_dir();
    let on_disk = Path::new("/var/tmp");
    if scenario == Scenario::Large && is_tmpfs(&usual) && on_disk.is_dir() && !is_tmpfs(on_disk) {
        return on_disk.to_owned();
    }
    usual
}

/// Removes the folders of demos whose process is gone and in which no job runs.
fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let pid = name
            .to_str()
            .and_then(|name| name.strip_prefix(PREFIX))
            .and_then(|rest| rest.split('-').next())
            .and_then(|pid| pid.parse::<u32>().ok());
        let is_dead = pid.is_some_and(|pid| !Path::new("/proc").join(pid.to_string()).exists());
        if is_dead && !has_running_job(&entry.path()) {
            // Another user's folder stays.
            let _ = files::remove_dir_all(&entry.path());
        }
    }
}
