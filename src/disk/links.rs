//! Resolves paths safely when krescue runs as root. The broker's user could replace a segment with a link to
//! `/etc/shadow`, and root must not read or change that file on their behalf.
//!
//! Root walks the path by descriptors, and lets the kernel follow no link on its own. From the first link that another
//! user can have placed, the rest of the walk and the operation itself run with that user's rights. The kernel then
//! decides at the moment of use, so a link that is swapped in later gains nothing either.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::{AsFd as _, AsRawFd as _, BorrowedFd, OwnedFd};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

use nix::errno::Errno;
use nix::fcntl::OFlag;
use rustix::fs::{AtFlags, CWD, FileType, Mode, OFlags, ResolveFlags, Stat, fstat, statat};
use rustix::io::retry_on_intr;

use super::user::{User, is_unprivileged};
use crate::format::file_name::DirName;

/// The kernel's limit for one path.
const MAX_LINKS_PER_PATH: u32 = 40;

/// The directories in which a container can place links.
static CONTAINER_DIRS: RwLock<BTreeSet<PathBuf>> = RwLock::new(BTreeSet::new());

/// Keeps root from following a link below `dir`, which a container has mounted. A container's users and paths are not
/// those of this host, and it may run as root.
pub(crate) fn refuse_links_below(dir: &Path) {
    let paths = [dir.to_owned()].into_iter().chain(dir.canonicalize().ok().filter(|real| real.parent().is_some()));
    CONTAINER_DIRS.write().unwrap_or_else(PoisonError::into_inner).extend(paths);
}

fn is_in_container_dir(path: &Path) -> bool {
    CONTAINER_DIRS.read().unwrap_or_else(PoisonError::into_inner).iter().any(|dir| path.starts_with(dir))
}

/// Fails if a container's link leads to `path`. It is for calls that follow every other link, such as a listing.
pub(crate) fn check_container_links(path: &Path) -> io::Result<()> {
    if is_in_container_dir(path) {
        ResolvedPath::resolve_parent(path)?.follow(NameRole::File).map(drop)
    } else {
        Ok(())
    }
}

/// A link that a user other than root can have placed.
#[derive(Debug, Clone, thiserror::Error)]
#[error(
    "user {} controls the link {}, so only that user's rights apply beyond it. If the link is intended, give that user the file with chown. Otherwise remove the link",
    user.uid,
    path.display()
)]
pub(super) struct UserLink {
    pub(super) user: Arc<User>,
    path: PathBuf,
}

impl UserLink {
    pub(super) fn refusal(&self) -> io::Error {
        io::Error::new(io::ErrorKind::PermissionDenied, self.clone())
    }
}

/// What a name stands for in its path. A link in place of a file is trusted less: see `link_controller`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NameRole {
    File,
    Directory,
}

/// A name in an open directory, with the rights by which it may be used.
pub(super) struct ResolvedPath {
    /// `None` is the working directory.
    dir: Option<OwnedFd>,
    /// The path of `dir`, for messages.
    dir_path: PathBuf,
    pub(super) name: PathBuf,
    /// The first link on the way that another user controls. If it is set, calls run with that user's rights.
    pub(super) user_link: Option<UserLink>,
    /// It is true once calls no longer run as root, and for a link in `/proc`.
    kernel_may_follow: bool,
    links_followed: u32,
}

impl ResolvedPath {
    /// Resolves all of `path` but its last name.
    pub(super) fn resolve_parent(path: &Path) -> io::Result<Self> {
        let mut resolved = Self {
            dir: None,
            dir_path: PathBuf::new(),
            name: path.to_owned(),
            user_link: None,
            kernel_may_follow: !rustix::process::geteuid().is_root(),
            links_followed: 0,
        };
        if !resolved.kernel_may_follow {
            resolved.walk(path)?;
        }
        Ok(resolved)
    }

    pub(super) fn dir(&self) -> BorrowedFd<'_> {
        self.dir.as_ref().map_or(CWD, |dir| dir.as_fd())
    }

    /// Runs `call` with the rights that apply here.
    pub(super) fn with_rights<T>(&self, call: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        let Some(link) = &self.user_link else {
            return call();
        };
        link.user.with_rights(call).map_err(|error| match error.kind() {
            io::ErrorKind::PermissionDenied => link.refusal(),
            _ => error,
        })
    }

    /// Makes a system call on the name with the rights that apply here.
    pub(super) fn call_at<T>(&self, call: impl Fn(BorrowedFd<'_>, &Path) -> nix::Result<T>) -> io::Result<T> {
        self.with_rights(|| {
            loop {
                match call(self.dir(), &self.name) {
                    Err(Errno::EINTR) => {}
                    done => return Ok(done?),
                }
            }
        })
    }

    /// Returns the metadata of the name itself.
    pub(super) fn stat(&self) -> io::Result<Stat> {
        let stat = || statat(self.dir(), &self.name, AtFlags::SYMLINK_NOFOLLOW);
        Ok(retry_on_intr(stat)?)
    }

    pub(super) fn dir_stat(&self) -> io::Result<Stat> {
        Ok(retry_on_intr(|| statat(self.dir(), "", AtFlags::EMPTY_PATH))?)
    }

    /// Opens the file. If it turns out to be another user's symbolic or hard link, it is opened again with that user's
    /// rights. `flags` must not include `O_TRUNC`, which would empty the file before a hard link is noticed.
    pub(super) fn open(&mut self, flags: OFlag, mode: u32) -> io::Result<File> {
        let mode = nix::sys::stat::Mode::from_bits_truncate(mode);
        loop {
            let mut all_flags = flags | OFlag::O_CLOEXEC | OFlag::O_NOCTTY;
            let follows_links_itself = !self.kernel_may_follow && !flags.contains(OFlag::O_NOFOLLOW);
            if follows_links_itself {
                all_flags |= OFlag::O_NOFOLLOW;
            }
            match self.call_at(|dir, name| nix::fcntl::openat(dir, name, all_flags, mode)) {
                Err(error) if follows_links_itself && error.raw_os_error() == Some(nix::libc::ELOOP) => {
                    self.follow(NameRole::File)?;
                }
                Ok(file) => {
                    let writes = flags.intersects(OFlag::O_WRONLY | OFlag::O_RDWR);
                    let is_new = flags.contains(OFlag::O_EXCL);
                    let needs_no_check = is_new || (!writes && *KERNEL_GUARDS_HARD_LINKS);
                    if needs_no_check || !self.limit_rights_if_hard_link(&fstat(&file)?)? {
                        return Ok(file.into());
                    }
                }
                Err(error) => return self.open_despite_mode(&error, all_flags).ok_or(error),
            }
        }
    }

    /// Opens a file with root's rights after its mode has denied the link's user, if that user owns it. Such a file is
    /// a read-only snapshot, for example. The user gains nothing, because an owner may change the mode.
    fn open_despite_mode(&self, error: &io::Error, flags: OFlag) -> Option<File> {
        if error.kind() != io::ErrorKind::PermissionDenied {
            return None;
        }
        let link = self.user_link.as_ref()?;
        let mode = nix::sys::stat::Mode::empty();
        let path_only = flags & OFlag::O_NOFOLLOW | OFlag::O_PATH | OFlag::O_CLOEXEC;
        let pinned = self.call_at(|dir, name| nix::fcntl::openat(dir, name, path_only, mode)).ok()?;
        let is_in_proc = rustix::fs::fstatfs(&pinned).ok()?.f_type == rustix::fs::PROC_SUPER_MAGIC;
        if is_in_proc || fstat(&pinned).ok()?.st_uid != link.user.uid {
            return None;
        }
        let opened = nix::fcntl::open(&proc_fd_path(pinned.as_fd()), flags - OFlag::O_NOFOLLOW, mode);
        opened.ok().map(File::from)
    }

    /// Follows symbolic links from `name`, and returns an `O_PATH` descriptor of the result if it exists.
    pub(super) fn follow(&mut self, role: NameRole) -> io::Result<Option<OwnedFd>> {
        loop {
            let mut flags = OFlags::PATH | OFlags::CLOEXEC;
            flags.set(OFlags::NOFOLLOW, !self.kernel_may_follow);
            let open = |flags| retry_on_intr(|| rustix::fs::openat(self.dir(), &self.name, flags, Mode::empty()));
            // Only an open as a directory triggers an automount.
            let entry = self.with_rights(|| match open(flags | OFlags::DIRECTORY) {
                Err(rustix::io::Errno::NOTDIR) => Ok(open(flags)?),
                opened => Ok(opened?),
            });
            let entry = match entry {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                entry => entry?,
            };
            let stat = fstat(&entry)?;
            if !is_symlink(&stat) {
                return Ok(Some(entry));
            }
            self.links_followed += 1;
            if self.links_followed > MAX_LINKS_PER_PATH {
                return Err(Errno::ELOOP.into());
            }
            // A link such as /proc/PID/root leads to a place that no path names. Only the kernel makes it.
            if rustix::fs::fstatfs(&entry)?.f_type == rustix::fs::PROC_SUPER_MAGIC {
                self.kernel_may_follow = true;
                continue;
            }
            self.refuse_in_container()?;
            let replaces_kafka_entry =
                role == NameRole::File || DirName::parse(&self.name.to_string_lossy()) != DirName::Invalid;
            if let Some(owner) = link_controller(stat, self.dir_stat()?, replaces_kafka_entry) {
                self.limit_rights_to(&owner);
            }
            let target = rustix::fs::readlinkat(&entry, "", Vec::new())?;
            self.walk(Path::new(OsStr::from_bytes(target.as_bytes())))?;
        }
    }

    fn refuse_in_container(&self) -> io::Result<()> {
        if !is_in_container_dir(&self.dir_path) {
            return Ok(());
        }
        let text = format!(
            "{} is a link of a container, which could lead to any file of this host. Remove it, or run krescue in a container with the same volumes",
            self.dir_path.join(&self.name).display()
        );
        Err(io::Error::new(io::ErrorKind::PermissionDenied, text))
    }

    /// Checks whether `file` may be a hard link that the directory's owner has made to another user's file. If so, it
    /// returns `true`, and later calls run with the rights of the directory's owner.
    pub(super) fn limit_rights_if_hard_link(&mut self, file: &Stat) -> io::Result<bool> {
        if self.kernel_may_follow || !FileType::from_raw_mode(file.st_mode).is_file() {
            return Ok(false);
        }
        let dir = self.dir_stat()?;
        if dir.st_uid == file.st_uid || !is_unprivileged(dir.st_uid) {
            return Ok(false);
        }
        // The link may have been removed since the file was opened.
        let is_only_name = self.stat().is_ok_and(|stat| stat.st_ino == file.st_ino && stat.st_nlink == 1);
        if !is_only_name {
            self.limit_rights_to(&dir);
        }
        Ok(!is_only_name)
    }

    /// Makes all later calls run with the rights of the user who owns `owner`.
    fn limit_rights_to(&mut self, owner: &Stat) {
        self.kernel_may_follow = true;
        self.user_link = Some(UserLink {
            user: User::of_file_owner(owner.st_uid, owner.st_gid),
            path: self.dir_path.join(&self.name),
        });
    }

    /// Enters each parent directory of `path`, starting at `self.dir`, and sets `self.name` to its last name.
    fn walk(&mut self, path: &Path) -> io::Result<()> {
        let (parent, name) = match (path.parent(), path.file_name()) {
            (Some(parent), Some(name)) => (parent, name),
            _ if path.as_os_str().is_empty() => return Err(Errno::ENOENT.into()),
            _ => (path, OsStr::new(".")),
        };
        if !parent.as_os_str().is_empty() && !self.enter_without_links(parent) {
            for part in parent {
                self.name = part.into();
                self.dir = Some(self.follow(NameRole::Directory)?.ok_or(Errno::ENOENT)?);
                self.dir_path.push(&self.name);
                self.kernel_may_follow = self.user_link.is_some();
            }
        }
        self.name = name.into();
        Ok(())
    }

    /// Enters `dir` with one call, and returns whether that worked. It needs Linux 5.6, and a path without links.
    fn enter_without_links(&mut self, dir: &Path) -> bool {
        let flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let open = || Ok(rustix::fs::openat2(self.dir(), dir, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS)?);
        let Ok(opened) = self.with_rights(open) else {
            return false;
        };
        self.dir = Some(opened);
        self.dir_path.push(dir);
        true
    }
}

/// Opens a file for reading with one call, if no link can lend it root's rights. After `None`, use [`ResolvedPath`].
pub(super) fn open_without_links(path: &Path) -> Option<io::Result<File>> {
    if !*KERNEL_GUARDS_HARD_LINKS {
        return None;
    }
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    match rustix::fs::openat2(CWD, path, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS) {
        Ok(file) => Some(Ok(file.into())),
        // A second attempt would only wait for a failing disk again.
        Err(error @ (rustix::io::Errno::NOENT | rustix::io::Errno::IO)) => Some(Err(error.into())),
        Err(_) => None,
    }
}

/// Whether the kernel lets a user link only the files that the user can read and write anyway.
static KERNEL_GUARDS_HARD_LINKS: LazyLock<bool> =
    LazyLock::new(|| std::fs::read("/proc/sys/fs/protected_hardlinks").is_ok_and(|setting| setting.starts_with(b"1")));

/// Returns a path that leads to an open file, whatever happens to its name.
pub(super) fn proc_fd_path(file: BorrowedFd<'_>) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

pub(super) fn is_symlink(stat: &Stat) -> bool {
    FileType::from_raw_mode(stat.st_mode).is_symlink()
}

/// Checks whether only root can change the names in a directory.
pub(super) fn only_root_can_write(dir: &Stat) -> bool {
    !is_unprivileged(dir.st_uid) && dir.st_mode & 0o022 == 0
}

/// Returns the link or its directory, whichever belongs to the user who can have placed the link.
///
/// `None` means that the link is trusted. A link on the way to a log dir is trusted if root owns it, or if only root
/// can write to its directory. If the link replaces one of Kafka's files or partition dirs, root must own both the link
/// and its directory, because the broker's user can rename root's links there.
fn link_controller(link: Stat, dir: Stat, replaces_kafka_entry: bool) -> Option<Stat> {
    if is_unprivileged(link.st_uid) {
        (replaces_kafka_entry || !only_root_can_write(&dir)).then_some(link)
    } else {
        (replaces_kafka_entry && is_unprivileged(dir.st_uid)).then_some(dir)
    }
}
