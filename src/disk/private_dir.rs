//! A directory whose files only one user can have written, even if another user controls its parent.

use std::fs::File;
use std::io;
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use nix::fcntl::{OFlag, openat};
use nix::sys::stat::Mode;
use nix::unistd::{UnlinkatFlags, geteuid, unlinkat};

use super::files::resolve_for_change;
use super::links::proc_fd_path;
use super::session::LinkEffect;

/// An open directory that only its owner and one trusted group may write to. A rename does not affect it.
#[derive(Debug)]
pub(crate) struct PrivateDir {
    dir: File,
    owner: u32,
    /// The group that may write too.
    group: Option<u32>,
}

impl PrivateDir {
    /// Opens a directory of this process's user.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        Self::open_owned_by(path, geteuid().as_raw(), None)
    }

    /// Opens a directory of any user. The files of another user can only be read and deleted.
    pub(crate) fn open_owned_by(path: &Path, owner: u32, group: Option<u32>) -> io::Result<Self> {
        let flags = OFlag::O_RDONLY | OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW;
        let dir =
            refuse_unless_private(resolve_for_change(path, LinkEffect::ChangesLink)?.open(flags, 0)?, owner, group)?;
        Ok(Self { dir, owner, group })
    }

    /// Locks the directory until it is closed. Fails with `WouldBlock` if another process has done so.
    pub(crate) fn try_lock(&self) -> io::Result<()> {
        Ok(self.dir.try_lock()?)
    }

    pub(crate) fn open_read(&self, name: &str) -> io::Result<File> {
        self.open_file(name, OFlag::O_RDONLY, self.owner)
    }

    pub(crate) fn open_read_write(&self, name: &str) -> io::Result<File> {
        self.open_file(name, OFlag::O_RDWR, geteuid().as_raw())
    }

    /// Opens a file for writing. A missing or untrusted one is replaced with an empty one.
    pub(crate) fn open_or_replace(&self, name: &str) -> io::Result<File> {
        self.open_read_write(name).or_else(|_| {
            let _ = self.remove(name);
            self.create(name)
        })
    }

    /// Checks that the owner and the mode still keep other users from writing.
    pub(crate) fn is_private(&self) -> bool {
        self.dir.metadata().is_ok_and(|metadata| is_private(&metadata, self.owner, self.group))
    }

    /// Creates a file that must not exist yet.
    pub(crate) fn create(&self, name: &str) -> io::Result<File> {
        self.open_file(name, OFlag::O_RDWR | OFlag::O_CREAT | OFlag::O_EXCL, geteuid().as_raw())
    }

    fn open_file(&self, name: &str, flags: OFlag, owner: u32) -> io::Result<File> {
        let flags = flags | OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC;
        refuse_unless_private(openat(&self.dir, name, flags, Mode::S_IRUSR | Mode::S_IWUSR)?.into(), owner, self.group)
    }

    pub(crate) fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        Ok(rustix::fs::renameat(&self.dir, from, &self.dir, to)?)
    }

    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        Ok(unlinkat(&self.dir, name, UnlinkatFlags::NoRemoveDir)?)
    }

    pub(crate) fn entries(&self) -> io::Result<std::fs::ReadDir> {
        std::fs::read_dir(proc_fd_path(self.dir.as_fd()))
    }
}

fn refuse_unless_private(file: File, owner: u32, group: Option<u32>) -> io::Result<File> {
    if !is_private(&file.metadata()?, owner, group) {
        return Err(io::Error::other("another user can write to it"));
    }
    Ok(file)
}

fn is_private(stat: &std::fs::Metadata, owner: u32, group: Option<u32>) -> bool {
    let forbidden = if group == Some(stat.gid()) { 0o002 } else { 0o022 };
    stat.uid() == owner && stat.mode() & forbidden == 0
}
