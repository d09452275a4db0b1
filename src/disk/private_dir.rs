//! A directory whose files only this user can have written, even if another user controls its parent.

use std::fs::File;
use std::io;
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use nix::fcntl::{OFlag, openat};
use nix::sys::stat::Mode;
use nix::unistd::{UnlinkatFlags, geteuid, unlinkat};

use super::links::{Place, path_of};

/// An open directory that belongs to this user, and that no other may write to. A rename does not affect it.
#[derive(Debug)]
pub(crate) struct PrivateDir(File);

impl PrivateDir {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let flags = OFlag::O_RDONLY | OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW;
        private(Place::of(path)?.open(flags, 0)?).map(Self)
    }

    /// Opens a file for reading and writing.
    pub(crate) fn edit(&self, name: &str) -> io::Result<File> {
        self.open_file(name, OFlag::empty())
    }

    /// Creates a file that must not exist yet.
    pub(crate) fn create(&self, name: &str) -> io::Result<File> {
        self.open_file(name, OFlag::O_CREAT | OFlag::O_EXCL)
    }

    fn open_file(&self, name: &str, flags: OFlag) -> io::Result<File> {
        let flags =
            flags | OFlag::O_RDWR | OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC;
        private(openat(&self.0, name, flags, Mode::S_IRUSR | Mode::S_IWUSR)?.into())
    }

    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        Ok(unlinkat(&self.0, name, UnlinkatFlags::NoRemoveDir)?)
    }

    pub(crate) fn entries(&self) -> io::Result<std::fs::ReadDir> {
        std::fs::read_dir(path_of(self.0.as_fd()))
    }
}

fn private(file: File) -> io::Result<File> {
    let stat = file.metadata()?;
    if stat.uid() != geteuid().as_raw() || stat.mode() & 0o022 != 0 {
        return Err(io::Error::other("another user can write to it"));
    }
    Ok(file)
}
