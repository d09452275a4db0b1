//! Files that no other user can change. krescue runs only such programs, because it often runs as root.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::client::network;

/// Checks that `path` exists, and that only root and the current user can change it or replace it.
///
/// Root's group is not trusted: several images and packages put the broker's user in it.
pub(crate) fn is_protected(path: &Path) -> bool {
    let user = nix::unistd::geteuid().as_raw();
    // In a user namespace, the host's root has another id.
    let root_uid = Path::new("/").metadata().map_or(0, |stat| stat.uid());
    let is_safe = |part: &Path| {
        part.metadata().is_ok_and(|stat| {
            // In a sticky dir such as `/tmp`, only the owner can replace an entry.
            let is_sticky = stat.is_dir() && stat.mode() & 0o1000 != 0;
            let others_can_write = stat.mode() & 0o022 != 0;
            [0, root_uid, user].contains(&stat.uid()) && (is_sticky || !others_can_write)
        })
    };
    let real = path.canonicalize().ok();
    path.is_absolute() && real.is_some_and(|real| path.ancestors().chain(real.ancestors()).all(is_safe))
}

/// Finds a protected program in `PATH`, which often has a directory of the broker's user.
///
/// A demo finds none, because these programs reach the services of the real host.
pub(crate) fn protected_program(name: &str) -> Option<PathBuf> {
    if network::why_disabled().is_some() {
        return None;
    }
    let path = std::env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into());
    let mut files = std::env::split_paths(&path).map(|dir| dir.join(name));
    files.find(|file| file.is_file() && is_protected(file))
}

/// Prepares a protected program that gets no input, and whose error messages are dropped.
pub(super) fn quiet_command(name: &str) -> Option<Command> {
    let mut command = Command::new(protected_program(name)?);
    command.stdin(Stdio::null()).stderr(Stdio::null());
    Some(command)
}
