//! A second file system, where this user can write to one.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use tempfile::TempDir;

use super::namespace::mount;
use super::skip::skip;

/// Returns a folder on another file system than the temporary folders, or reports a skip if there is none.
pub(crate) fn on_another_volume() -> Option<TempDir> {
    let device = |path: &Path| Some(std::fs::metadata(path).ok()?.dev());
    let here = device(&std::env::temp_dir());
    let runtime = std::env::var_os("XDG_RUNTIME_DIR").unwrap_or_default();
    let places =
        [Path::new("/dev/shm"), Path::new(&runtime), Path::new("/var/tmp"), Path::new(env!("CARGO_TARGET_TMPDIR"))];
    let elsewhere =
        places.iter().filter(|place| device(place) != here).find_map(|place| tempfile::tempdir_in(place).ok());
    if elsewhere.is_none() {
        skip("a second file system, such as /dev/shm");
    }
    elsewhere
}

/// Returns a folder in memory if possible, for tests that write a tree hundreds of times.
pub(crate) fn fast_tempdir() -> TempDir {
    tempfile::tempdir_in("/dev/shm").unwrap_or_else(|_| tempfile::tempdir().unwrap())
}

/// Gives a mounted tmpfs another option.
pub(crate) fn remount_tmpfs(dir: &Path, option: &str) {
    // Name the source too. Otherwise `mount` adds the current options, such as owners unknown in a user namespace.
    mount(&["-t", "tmpfs", "-o", &format!("remount,{option}"), "tmpfs"], dir);
}
