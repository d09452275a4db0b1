//! The temporary folder of a demo.

use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::args::Scenario;
use crate::disk::files;
use crate::engine::{JobState, list_jobs};
use crate::ops::demo_folder::is_marked;
use crate::ops::{ErrorCode, OpError};
use crate::settings::is_tmpfs;

/// The start of the folder's name. The process id follows.
const PREFIX: &str = "krescue-demo-";

/// Creates an empty folder, after removing those that killed demos left behind.
///
/// The returned lock protects the folder from demos in other containers, which cannot see this process.
pub(super) fn create(scenario: Scenario) -> Result<(TempDir, Option<fs::File>), OpError> {
    let parent = parent(scenario);
    remove_abandoned(&parent);
    tempfile::Builder::new()
        .prefix(&format!("{PREFIX}{}-", std::process::id()))
        .tempdir_in(&parent)
        .map(|folder| {
            let lock = lock(folder.path());
            (folder, lock)
        })
        .map_err(|error| {
            OpError::failed(format!("cannot create a folder in {}", parent.display()))
                .code(ErrorCode::FileUnwritable)
                .because(&error)
        })
}

fn lock(folder: &Path) -> Option<fs::File> {
    // The dot keeps a named pipe from being opened.
    let open = fs::File::open(folder.join(".")).ok();
    open.filter(|file| file.try_lock().is_ok())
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
        if is_dead && lock(&entry.path()).is_some() && !has_running_job(&entry.path()) {
            // Another user's folder stays. Without the marker, only an empty one is known to be a demo's.
            let remove = if is_marked(&entry.path()) { files::remove_dir_all } else { files::remove_dir };
            let _ = remove(&entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_locked_folder_stays_although_its_process_is_not_visible() {
        let parent = tempfile::tempdir().unwrap();
        let folders = ["used", "left"].map(|name| parent.path().join(format!("{PREFIX}0-{name}")));
        for folder in &folders {
            files::create_dir(folder, 0o700).unwrap();
        }
        let _lock = lock(&folders[0]).unwrap();
        remove_abandoned(parent.path());
        assert_eq!(folders.map(|folder| folder.exists()), [true, false]);
    }

    #[test]
    fn a_folder_that_only_has_the_name_of_a_demo_stays() {
        let parent = tempfile::tempdir().unwrap();
        let files =
            ["notes.txt", crate::demo::MARKER].map(|name| parent.path().join(format!("{PREFIX}0-{name}/{name}")));
        for file in &files {
            files::create_dir(file.parent().unwrap(), 0o700).unwrap();
            files::write(file, "").unwrap();
        }
        remove_abandoned(parent.path());
        assert_eq!(files.map(|file| file.exists()), [true, false]);
    }
}
