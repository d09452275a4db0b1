//! Kafka's `.lock`: a POSIX record lock over the whole file (`FileLock`). `flock` is invisible to Java.

use std::fs::File;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;

use super::error::{DiskAction, DiskError, if_exists};
use super::files;
use super::hang::{GuardLevel, run_guarded};
use super::mounts::device_and_inode;
use super::ownership::NewOwner;
use super::session::check_writable;
use super::storage::Storage;
use crate::format::file_name::LOCK;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockState {
    /// No process holds the lock. The file may be missing.
    Free,
    Held {
        /// The holder's pid. `None` for another pid namespace and for krescue's own locks, which have no pid.
        pid: Option<u32>,
    },
}

#[derive(Debug, thiserror::Error)]
pub enum LockError {
    #[error("{} is locked by {}", dir.display(), holder_text(*pid))]
    Held { dir: PathBuf, pid: Option<u32> },
    #[error(transparent)]
    Disk(#[from] DiskError),
}

fn holder_text(pid: Option<u32>) -> String {
    pid.map_or_else(|| "a process that is not visible from here".to_owned(), |pid| format!("process {pid}"))
}

/// A held lock. Dropping it releases the lock and leaves the file in place.
#[derive(Debug)]
pub struct LogDirLock {
    file: File,
}

impl Drop for LogDirLock {
    /// Unlocks explicitly. Closing the file is not enough, because a forked child shares the lock until it calls
    /// `exec`.
    fn drop(&mut self) {
        let unlock = libc::flock { l_type: lock_type(libc::F_UNLCK), ..whole_file_write_lock() };
        let _ = fcntl(self.file.as_fd(), FcntlArg::F_OFD_SETLK(&unlock));
    }
}

impl LogDirLock {
    /// Acquires a log dir's lock, or reports its holder. A missing lock file gets the owner of the log dir's files.
    pub fn acquire(storage: &dyn Storage, dir: &Path) -> Result<Self, LockError> {
        Self::acquire_for(storage, dir, NewOwner::default())
    }

    /// Works like [`Self::acquire`], and creates a missing lock file for `owner`.
    pub(crate) fn acquire_for(storage: &dyn Storage, dir: &Path, owner: NewOwner) -> Result<Self, LockError> {
        let path = dir.join(LOCK);
        check_writable(DiskAction::Lock, &path)?;
        if matches!(storage.stat(&path), Err(error) if error.is_not_found()) {
            storage.write_file(&path, b"", &owner.for_new_file(dir)?)?;
        }
        let file = files::open_read_write(&path).map_err(DiskError::of(DiskAction::Open, &path))?;
        // An open-file-description lock: it conflicts with Java's, and is not lost when another descriptor closes.
        match fcntl(file.as_fd(), FcntlArg::F_OFD_SETLK(&whole_file_write_lock())) {
            Ok(_) => Self::verify_path(file, &path),
            Err(nix::Error::EAGAIN | nix::Error::EACCES) => {
                let pid = if let Ok(LockState::Held { pid }) = state_of(&file) { pid } else { None };
                Err(LockError::Held { dir: dir.to_owned(), pid })
            }
            Err(error) => Err(DiskError::new(DiskAction::Lock, &path, error.into()).into()),
        }
    }

    /// Checks that the locked file is still at `path`. A stopping broker deletes its lock file, and a lock on a deleted
    /// file protects nothing.
    fn verify_path(file: File, path: &Path) -> Result<Self, LockError> {
        match (file.metadata(), device_and_inode(path)) {
            (Ok(locked), Some(at_path)) if (locked.dev(), locked.ino()) == at_path => Ok(Self { file }),
            _ => Err(LockError::Held { dir: path.parent().unwrap_or(path).to_owned(), pid: None }),
        }
    }
}

/// Returns the state of a log dir's lock without acquiring it or changing the file.
pub fn lock_state(dir: &Path) -> Result<LockState, DiskError> {
    let path = dir.join(LOCK);
    let state = run_guarded(GuardLevel::Remote, DiskAction::Open, &path, state_of_path);
    state.map_err(DiskError::of(DiskAction::Open, &path))?
}

fn state_of_path(path: &Path) -> Result<LockState, DiskError> {
    let Some(file) = if_exists(files::open(path).map_err(DiskError::of(DiskAction::Open, path)))? else {
        return Ok(LockState::Free);
    };
    state_of(&file).map_err(|error| DiskError::new(DiskAction::Lock, path, error.into()))
}

/// Queries for a conflicting lock. This works on a read-only descriptor.
fn state_of(file: &File) -> nix::Result<LockState> {
    let mut lock = whole_file_write_lock();
    fcntl(file.as_fd(), FcntlArg::F_GETLK(&mut lock))?;
    if libc::c_int::from(lock.l_type) == libc::F_UNLCK {
        return Ok(LockState::Free);
    }
    // −1 stands for an open-file-description lock, 0 for a process outside of this pid namespace.
    let pid = u32::try_from(lock.l_pid).ok().filter(|pid| *pid > 0);
    Ok(LockState::Held { pid })
}

#[expect(clippy::cast_possible_truncation, reason = "the constants are at most 2")]
fn lock_type(constant: libc::c_int) -> libc::c_short {
    constant as libc::c_short
}

fn whole_file_write_lock() -> libc::flock {
    libc::flock {
        l_type: lock_type(libc::F_WRLCK),
        l_whence: lock_type(libc::SEEK_SET),
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::storage::RealStorage;

    #[test]
    fn a_lock_keeps_a_second_holder_out_and_leaves_the_file() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(lock_state(dir.path()).unwrap(), LockState::Free);
        assert!(!dir.path().join(LOCK).exists());
        let lock = LogDirLock::acquire(&RealStorage, dir.path()).unwrap();
        assert!(matches!(lock_state(dir.path()).unwrap(), LockState::Held { .. }));
        let second = LogDirLock::acquire(&RealStorage, dir.path());
        assert!(matches!(second, Err(LockError::Held { .. })));
        drop(lock);
        assert_eq!(lock_state(dir.path()).unwrap(), LockState::Free);
        assert!(dir.path().join(LOCK).exists());
    }

    #[test]
    fn a_lock_of_another_process_is_seen_with_its_pid() {
        // A POSIX lock, as Java takes it, held by a Python child: skipped where there is no Python.
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(LOCK);
        std::fs::write(&path, b"").unwrap();
        let script = "import fcntl,sys\nf=open(sys.argv[1],'r+')\nfcntl.lockf(f,fcntl.LOCK_EX)\nprint('held',flush=True)\nsys.stdin.read()";
        let Ok(mut child) = std::process::Command::new("python3")
            .args(["-c", script])
            .arg(&path)
            .stdin(std::process::Stdio::piped())
            .stdout(std::process::Stdio::piped())
            .spawn()
        else {
            assert!(std::env::var_os("CI").is_none_or(|value| value != "true"), "this test needs python3");
            // The test harness would hide a `println!`.
            let line = b"SKIPPED a_lock_of_another_process_is_seen_with_its_pid: needs python3\n";
            std::io::Write::write_all(&mut std::io::stderr(), line).unwrap();
            return;
        };
        let mut line = String::new();
        let mut out = std::io::BufReader::new(child.stdout.take().unwrap());
        std::io::BufRead::read_line(&mut out, &mut line).unwrap();
        let held = LockState::Held { pid: Some(child.id()) };
        assert_eq!(lock_state(dir.path()).unwrap(), held);
        let error = LogDirLock::acquire(&RealStorage, dir.path()).unwrap_err();
        assert!(error.to_string().contains(&format!("process {}", child.id())));
        drop(child.stdin.take());
        child.wait().unwrap();
    }
}
