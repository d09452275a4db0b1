//! The replacements for `std::fs` with which krescue changes any file. They add two protections. If root follows a
//! *user's link* (one that another user can have placed), the call runs with that user's rights; `ResolvedPath` does
//! that. A demo (a session on sample log dirs) cannot change anything outside its own folder.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use nix::errno::Errno;
use nix::fcntl::{AtFlags, OFlag, renameat};
use nix::sys::stat::{Mode, mkdirat};
use nix::unistd::{UnlinkatFlags, linkat, symlinkat, unlinkat};
use rustix::fs::{Access, fstat};

use super::links::{NameRole, ResolvedPath, is_symlink, only_root_can_write, proc_fd_path};
use super::ownership::Ownership;
use super::session::{LinkEffect, check_confinement};
use super::user::User;

/// The mode of a file that only its owner may use.
pub(crate) const PRIVATE_MODE: u32 = 0o600;
/// The mode of a file whose rights the umask decides.
pub(crate) const SHARED_MODE: u32 = 0o666;

/// Refuses a change outside a demo's folder, then returns the parent directory and the last name of `path`. If that
/// name is a symbolic link, `changed` says whether the call changes the link itself or its target.
pub(super) fn resolve_for_change(path: &Path, changed: LinkEffect) -> io::Result<ResolvedPath> {
    check_confinement(path, changed)?;
    ResolvedPath::resolve_parent(path)
}

/// Opens a file or a directory for reading. It does not wait for the writer of a FIFO.
pub(crate) fn open(path: &Path) -> io::Result<File> {
    ResolvedPath::resolve_parent(path)?.open(OFlag::O_RDONLY | OFlag::O_NONBLOCK, 0)
}

/// Opens an existing file for reading and writing.
pub(crate) fn open_read_write(path: &Path) -> io::Result<File> {
    resolve_for_change(path, LinkEffect::ChangesTarget)?.open(OFlag::O_RDWR | OFlag::O_NONBLOCK, 0)
}

/// Opens a file for reading and appending. A new one is private.
pub(crate) fn open_append(path: &Path) -> io::Result<File> {
    resolve_for_change(path, LinkEffect::ChangesTarget)?
        .open(OFlag::O_RDWR | OFlag::O_APPEND | OFlag::O_CREAT, PRIVATE_MODE)
}

/// Opens the `--log-file` only for appending, also in a demo. It can be a pipe or a terminal. A new file is private.
pub(crate) fn append_to_log_file(path: &Path) -> io::Result<File> {
    ResolvedPath::resolve_parent(path)?.open(OFlag::O_WRONLY | OFlag::O_APPEND | OFlag::O_CREAT, PRIVATE_MODE)
}

/// Creates a file that must not exist yet.
pub(crate) fn create_new(path: &Path, mode: u32) -> io::Result<File> {
    resolve_for_change(path, LinkEffect::ChangesLink)?.open(OFlag::O_RDWR | OFlag::O_CREAT | OFlag::O_EXCL, mode)
}

/// Creates or empties a file. A link of that name is replaced, and its target stays as it is.
pub(crate) fn create(path: &Path, mode: u32) -> io::Result<File> {
    create_at(&mut resolve_for_change(path, LinkEffect::ChangesLink)?, mode)
}

fn create_at(resolved: &mut ResolvedPath, mode: u32) -> io::Result<File> {
    let flags = OFlag::O_WRONLY | OFlag::O_CREAT | OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK;
    match resolved.open(flags | OFlag::O_EXCL, mode) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
        created => return created,
    }
    // Emptying a symbolic or hard link would also empty the other file, so the link is removed first.
    if resolved.stat().is_ok_and(|stat| is_symlink(&stat) || stat.st_nlink > 1) {
        resolved.call_at(|dir, name| unlinkat(dir, name, UnlinkatFlags::NoRemoveDir))?;
    }
    let file = resolved.open(flags, mode)?;
    file.set_len(0)?;
    Ok(file)
}

/// Works like [`create`], and applies `owner`.
pub(super) fn create_with_owner(path: &Path, owner: &Ownership) -> io::Result<File> {
    let mut resolved = resolve_for_change(path, LinkEffect::ChangesLink)?;
    let file = create_at(&mut resolved, owner.mode & 0o777)?;
    check_link_user_owns(&mut resolved, &file)?;
    owner.apply(&file)?;
    Ok(file)
}

/// Opens a file or a directory in order to change its owner, mode or times.
pub(super) fn open_attributes(path: &Path, flags: OFlag) -> io::Result<File> {
    let mut resolved = resolve_for_change(path, LinkEffect::ChangesTarget)?;
    let file = resolved.open(flags | OFlag::O_RDONLY | OFlag::O_NONBLOCK, 0)?;
    check_link_user_owns(&mut resolved, &file)?;
    Ok(file)
}

/// Refuses a file that a user's link leads to, unless that user owns it. A hard link to another user's file counts as a
/// link of the directory's owner.
fn check_link_user_owns(resolved: &mut ResolvedPath, file: &File) -> io::Result<()> {
    let stat = fstat(file)?;
    resolved.limit_rights_if_hard_link(&stat)?;
    match &resolved.user_link {
        Some(link) if link.user.uid != stat.st_uid => Err(link.refusal()),
        _ => Ok(()),
    }
}

/// Fails if `open_attributes` would refuse `path` because a user's link leads to another user's file.
pub(crate) fn check_may_set_attributes(path: &Path) -> io::Result<()> {
    let mut resolved = resolve_for_change(path, LinkEffect::ChangesTarget)?;
    let entry = resolved.follow(NameRole::File)?.ok_or(Errno::ENOENT)?;
    check_link_user_owns(&mut resolved, &entry.into())
}

/// Checks, without a change, that `path` allows `access`. `EXEC_OK` means that `path` is a directory to search.
pub(crate) fn check_access(path: &Path, access: Access) -> io::Result<()> {
    let writes = access.contains(Access::WRITE_OK);
    let mut resolved =
        if writes { resolve_for_change(path, LinkEffect::ChangesTarget)? } else { ResolvedPath::resolve_parent(path)? };
    let role = if access.contains(Access::EXEC_OK) { NameRole::Directory } else { NameRole::File };
    let entry = resolved.follow(role)?.ok_or(Errno::ENOENT)?;
    if writes {
        resolved.limit_rights_if_hard_link(&fstat(entry)?)?;
    }
    let mut flags = rustix::fs::AtFlags::empty();
    // `with_rights` switches only the file system ids, which `accessat` ignores without `EACCESS`.
    flags.set(rustix::fs::AtFlags::EACCESS, resolved.user_link.is_some());
    resolved.with_rights(|| Ok(rustix::fs::accessat(resolved.dir(), &resolved.name, access, flags)?))
}

pub(crate) fn write(path: &Path, bytes: impl AsRef<[u8]>) -> io::Result<()> {
    create(path, SHARED_MODE)?.write_all(bytes.as_ref())
}

/// Gives `path` all of `bytes` and exactly `mode`, or leaves it as it is. The bytes are durable before the name.
pub(crate) fn replace_atomically(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let mut temp = TempFile::beside(path)?;
    if mode != PRIVATE_MODE {
        temp.file.set_permissions(std::fs::Permissions::from_mode(mode))?;
    }
    temp.file.write_all(bytes)?;
    temp.file.sync_all()?;
    rename(&temp.path, path)
}

/// A private file that is deleted when it is dropped, unless it was renamed.
pub(crate) struct TempFile {
    pub(crate) file: File,
    path: PathBuf,
}

impl TempFile {
    /// Creates a file in the directory of `path`.
    pub(crate) fn beside(path: &Path) -> io::Result<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        loop {
            let number = NEXT.fetch_add(1, Ordering::Relaxed);
            let path = path.with_file_name(format!(".krescue-{}-{number}.tmp", std::process::id()));
            match create_new(&path, PRIVATE_MODE) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                file => return Ok(Self { file: file?, path }),
            }
        }
    }

    /// Gives the file the name `path`, which must be free.
    pub(crate) fn keep_as(self, path: &Path) -> io::Result<()> {
        match hard_link(&self.path, path) {
            // Some file systems have no hard links.
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => rename(&self.path, path),
            linked => linked,
        }
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        let _ = remove_file(&self.path);
    }
}

/// Renames within a file system, replacing an existing `to`.
pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    in_two_dirs(from, to, |from, to| renameat(from.dir(), &from.name, to.dir(), &to.name))
}

pub(super) fn hard_link(from: &Path, to: &Path) -> io::Result<()> {
    in_two_dirs(from, to, |from, to| linkat(from.dir(), &from.name, to.dir(), &to.name, AtFlags::empty()))
}

/// Makes a call that changes names in two directories. It is refused if links of two different users lead to them.
fn in_two_dirs(from: &Path, to: &Path, call: fn(&ResolvedPath, &ResolvedPath) -> nix::Result<()>) -> io::Result<()> {
    let mut from = resolve_for_change(from, LinkEffect::ChangesLink)?;
    let mut to = resolve_for_change(to, LinkEffect::ChangesLink)?;
    // Drop the limit to a user's rights where that user owns the directory. They could change any name there anyway,
    // and root can then move a file from there into its own backup directory.
    for resolved in [&mut from, &mut to].into_iter().filter(|resolved| resolved.user_link.is_some()) {
        let owner = resolved.dir_stat()?.st_uid;
        resolved.user_link.take_if(|link| link.user.uid == owner);
    }
    match (&from.user_link, &to.user_link) {
        (Some(one), Some(other)) if one.user.uid != other.user.uid => Err(other.refusal()),
        (Some(_), _) => from.call_at(|_, _| call(&from, &to)),
        (None, _) => to.call_at(|_, _| call(&from, &to)),
    }
}

/// Creates `to` as a symbolic link with the target and the owner of the link `from`.
pub(crate) fn copy_link(from: &Path, to: &Path) -> io::Result<()> {
    let old = ResolvedPath::resolve_parent(from)?.open(OFlag::O_PATH | OFlag::O_NOFOLLOW, 0)?;
    let owner = fstat(&old)?;
    let target = nix::fcntl::readlinkat(&old, "")?;
    let resolved = resolve_for_change(to, LinkEffect::ChangesLink)?;
    let create = || Ok(symlinkat(target.as_os_str(), resolved.dir(), &resolved.name)?);
    if !rustix::process::geteuid().is_root() || owner.st_uid == 0 || resolved.user_link.is_some() {
        return resolved.with_rights(create);
    }
    // A link that root owns is trusted, so no other user may get hold of one. Where others can write and could rename
    // it, the owner creates the link. Elsewhere root creates it and then changes its owner.
    if !only_root_can_write(&resolved.dir_stat()?) {
        return User::of_file_owner(owner.st_uid, owner.st_gid).with_rights(create);
    }
    create()?;
    let uid = Some(owner.st_uid.into());
    let gid = Some(owner.st_gid.into());
    resolved.call_at(|dir, name| nix::unistd::fchownat(dir, name, uid, gid, AtFlags::AT_SYMLINK_NOFOLLOW))
}

/// Deletes a file, or only the link of that name.
pub(crate) fn remove_file(path: &Path) -> io::Result<()> {
    resolve_for_change(path, LinkEffect::ChangesLink)?
        .call_at(|dir, name| unlinkat(dir, name, UnlinkatFlags::NoRemoveDir))
}

/// Deletes an empty directory, or only the link of that name.
pub(crate) fn remove_dir(path: &Path) -> io::Result<()> {
    let resolved = resolve_for_change(path, LinkEffect::ChangesLink)?;
    let flag = if is_symlink(&resolved.stat()?) { UnlinkatFlags::NoRemoveDir } else { UnlinkatFlags::RemoveDir };
    resolved.call_at(|dir, name| unlinkat(dir, name, flag))
}

/// Deletes a directory with its contents. It follows no link of that name, and none inside.
pub(crate) fn remove_dir_all(path: &Path) -> io::Result<()> {
    let resolved = resolve_for_change(path, LinkEffect::ChangesLink)?;
    // `std::fs` needs a path. One through `/proc` leads to the open parent, even if a link has changed meanwhile.
    let pinned = match resolved.dir().as_raw_fd() {
        nix::libc::AT_FDCWD => resolved.name.clone(),
        _ => proc_fd_path(resolved.dir()).join(&resolved.name),
    };
    resolved.with_rights(|| std::fs::remove_dir_all(pinned))
}

/// Creates a directory that must not exist yet.
pub(crate) fn create_dir(path: &Path, mode: u32) -> io::Result<()> {
    resolve_for_change(path, LinkEffect::ChangesLink)?
        .call_at(|dir, name| mkdirat(dir, name, Mode::from_bits_truncate(mode)))
}

/// Creates a directory and its parents where they are missing.
pub(crate) fn create_dir_all(path: &Path, mode: u32) -> io::Result<()> {
    let is_missing = |dir: &&Path| !dir.as_os_str().is_empty() && !dir.is_dir();
    let missing: Vec<&Path> = path.ancestors().take_while(is_missing).collect();
    for dir in missing.into_iter().rev() {
        match create_dir(dir, mode) {
            // If a parent is not a directory, the next call reports that.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && (dir != path || dir.is_dir()) => {}
            created => created?,
        }
    }
    Ok(())
}

/// Returns the path of a directory with its links resolved. If a user's link is on the way, the path is only made
/// absolute, so that later calls still meet that link and use that user's rights.
pub(crate) fn real_dir(path: &Path) -> io::Result<PathBuf> {
    let real = path.canonicalize()?;
    let mut resolved = ResolvedPath::resolve_parent(path)?;
    let reached = fstat(resolved.follow(NameRole::Directory)?.ok_or(Errno::ENOENT)?)?;
    let named = rustix::fs::stat(&real)?;
    if resolved.user_link.is_none() && (reached.st_dev, reached.st_ino) == (named.st_dev, named.st_ino) {
        return Ok(real);
    }
    std::path::absolute(path)
}
