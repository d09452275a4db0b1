//! A log dir's lock, held as a broker holds it.

use std::fs::File;
use std::path::Path;

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;

/// Holds the lock of the log dir `dir` as Java does, with this process' id.
pub fn hold_lock(dir: &Path) -> File {
    lock_with(dir, |lock| FcntlArg::F_SETLK(lock))
}

/// Holds the lock of `dir` without a process id, as a broker in another container appears to.
pub fn hold_lock_as_broker(dir: &Path) -> File {
    lock_with(dir, |lock| FcntlArg::F_OFD_SETLK(lock))
}

fn lock_with(dir: &Path, request: impl Fn(&libc::flock) -> FcntlArg<'_>) -> File {
    let file = File::options().read(true).write(true).create(true).truncate(false).open(dir.join(".lock")).unwrap();
    let lock =
        libc::flock { l_type: i16::try_from(libc::F_WRLCK).unwrap(), l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
    fcntl(&file, request(&lock)).unwrap();
    file
}
