//! A second file system, where this user can write to one.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use tempfile::TempDir;

use super::namespace::mount;
use super::skip::skip;
use crate::TARGET_TMPDIR;

/// Returns a folder on another file system than the temporary folders, or reports a skip if there is none.
pub fn on_another_volume() -> Option<TempDir> {
    let device = |path: &Path| Some(std::fs::metadata(path).ok()?.dev());
    let here = device(&std::env::temp_dir());
    let runtime = std::env::var_os("XDG_RUNTIME_DIR").unwrap_or_default();
    let places = [Path::new("/dev/shm"), Path::new(&runtime), Path::new("/var/tmp"), Path::new(TARGET_TMPDIR)];
    let elsewhere =
        places.iter().filter(|place| device(place) != here).find_map(|place| tempfile::tempdir_in(place).ok());
    if elsewhere.is_none() {
        skip("a second file system, such as /dev/shm");
    }
    elsewhere
}

/// Returns a folder in memory if possible, for tests that write a tree hundreds of times.
pub fn fast_tempdir() -> TempDir {
    tempfile::tempdir_in(fast_temp_root()).unwrap()
}

/// Returns `/dev/shm` if it is large enough, and otherwise the usual temporary folder. A container's has 64 MiB.
pub fn fast_temp_root() -> &'static Path {
    static ROOT: LazyLock<PathBuf> = LazyLock::new(|| {
        let is_large = rustix::fs::statvfs("/dev/shm").is_ok_and(|stat| stat.f_bavail * stat.f_frsize > 2 << 30);
        if is_large && tempfile::tempdir_in("/dev/shm").is_ok() { "/dev/shm".into() } else { std::env::temp_dir() }
    });
    &ROOT
}

/// Gives a mounted tmpfs another option.
pub fn remount_tmpfs(dir: &Path, option: &str) {
    // Name the source too. Otherwise `mount` adds the current options, such as owners unknown in a user namespace.
    mount(&["-t", "tmpfs", "-o", &format!("remount,{option}"), "tmpfs"], dir);
}
