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

use super::links::{ResolvedPath, is_roots_alone, is_symlink, path_of};
use super::ownership::Ownership;
use super::session::{Changed, check_confinement};
use super::user::User;

/// The mode of a file that only its owner may use.
pub(crate) const PRIVATE: u32 = 0o600;
/// The mode of a file whose rights the umask decides.
pub(crate) const SHARED: u32 = 0o666;

/// Refuses a change outside a demo's folder, then returns the parent directory and the last name of `path`. If that
/// name is a symbolic link, `changed` says whether the call changes the link itself or its target.
pub(super) fn place_to_change(path: &Path, changed: Changed) -> io::Result<ResolvedPath> {
    check_confinement(path, changed)?;
    ResolvedPath::of(path)
}

/// Opens a file or a directory for reading. It does not wait for the writer of a FIFO.
pub(crate) fn open(path: &Path) -> io::Result<File> {
    ResolvedPath::of(path)?.open(OFlag::O_RDONLY | OFlag::O_NONBLOCK, 0)
}

/// Opens an existing file for reading and writing.
pub(crate) fn edit(path: &Path) -> io::Result<File> {
    place_to_change(path, Changed::Target)?.open(OFlag::O_RDWR | OFlag::O_NONBLOCK, 0)
}

/// Opens a file for reading and appending. A new one is private.
pub(crate) fn append(path: &Path) -> io::Result<File> {
    place_to_change(path, Changed::Target)?.open(OFlag::O_RDWR | OFlag::O_APPEND | OFlag::O_CREAT, PRIVATE)
}

/// Opens the `--log-file` only for appending, also in a demo. It can be a pipe or a terminal. A new file is private.
pub(crate) fn append_output(path: &Path) -> io::Result<File> {
    ResolvedPath::of(path)?.open(OFlag::O_WRONLY | OFlag::O_APPEND | OFlag::O_CREAT, PRIVATE)
}

/// Creates a file that must not exist yet.
pub(crate) fn create_new(path: &Path, mode: u32) -> io::Result<File> {
    place_to_change(path, Changed::Name)?.open(OFlag::O_RDWR | OFlag::O_CREAT | OFlag::O_EXCL, mode)
}

/// Creates or empties a file. A link of that name is replaced, and its target stays as it is.
pub(crate) fn create(path: &Path, mode: u32) -> io::Result<File> {
    create_at(&mut place_to_change(path, Changed::Name)?, mode)
}

fn create_at(place: &mut ResolvedPath, mode: u32) -> io::Result<File> {
    let flags = OFlag::O_WRONLY | OFlag::O_CREAT | OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK;
    match place.open(flags | OFlag::O_EXCL, mode) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
        created => return created,
    }
    if place.stat().is_ok_and(|stat| is_symlink(&stat) || stat.st_nlink > 1) {
        place.call(|dir, name| unlinkat(dir, name, UnlinkatFlags::NoRemoveDir))?;
    }
    let file = place.open(flags, mode)?;
    file.set_len(0)?;
    Ok(file)
}

/// Works like [`create`], and applies `owner`.
pub(super) fn create_for(path: &Path, owner: &Ownership) -> io::Result<File> {
    let mut place = place_to_change(path, Changed::Name)?;
    let file = create_at(&mut place, owner.mode & 0o777)?;
    check_owned(&mut place, &file)?;
    owner.apply(&file)?;
    Ok(file)
}

/// Opens a file or a directory in order to change its owner, mode or times.
pub(super) fn open_attributes(path: &Path, flags: OFlag) -> io::Result<File> {
    let mut place = place_to_change(path, Changed::Target)?;
    let file = place.open(flags | OFlag::O_RDONLY | OFlag::O_NONBLOCK, 0)?;
    check_owned(&mut place, &file)?;
    Ok(file)
}

/// Refuses a file that a user's link leads to, unless it is that user's.
fn check_owned(place: &mut ResolvedPath, file: &File) -> io::Result<()> {
    let stat = fstat(file)?;
    place.find_hard_link(&stat)?;
    match &place.link {
        Some(link) if link.user.uid != stat.st_uid => Err(link.refusal()),
        _ => Ok(()),
    }
}

/// Fails if `open_attributes` would refuse `path` because a user's link leads to another user's file.
pub(crate) fn check_attributes(path: &Path) -> io::Result<()> {
    let mut place = place_to_change(path, Changed::Target)?;
    let entry = place.follow(true)?.ok_or(Errno::ENOENT)?;
    check_owned(&mut place, &entry.into())
}

/// Checks, without a change, that `path` can be used as `wanted`. Only a directory can be searched.
pub(crate) fn check_access(path: &Path, wanted: Access) -> io::Result<()> {
    let mut place = if wanted.contains(Access::WRITE_OK) {
        place_to_change(path, Changed::Target)?
    } else {
        ResolvedPath::of(path)?
    };
    let entry = place.follow(!wanted.contains(Access::EXEC_OK))?.ok_or(Errno::ENOENT)?;
    if wanted.contains(Access::WRITE_OK) {
        place.find_hard_link(&fstat(entry)?)?;
    }
    let mut flags = rustix::fs::AtFlags::empty();
    flags.set(rustix::fs::AtFlags::EACCESS, place.link.is_some());
    place.run(|| Ok(rustix::fs::accessat(place.dir(), &place.name, wanted, flags)?))
}

pub(crate) fn write(path: &Path, bytes: impl AsRef<[u8]>) -> io::Result<()> {
    create(path, SHARED)?.write_all(bytes.as_ref())
}

/// Gives `path` all of `bytes` and exactly `mode`, or leaves it as it is. The bytes are durable before the name.
pub(crate) fn replace(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let mut temp = TempFile::beside(path)?;
    if mode != PRIVATE {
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
            match create_new(&path, PRIVATE) {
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
    between(from, to, |from, to| renameat(from.dir(), &from.name, to.dir(), &to.name))
}

pub(super) fn hard_link(from: &Path, to: &Path) -> io::Result<()> {
    between(from, to, |from, to| linkat(from.dir(), &from.name, to.dir(), &to.name, AtFlags::empty()))
}

/// Makes a call that changes names in two directories.
fn between(from: &Path, to: &Path, call: fn(&ResolvedPath, &ResolvedPath) -> nix::Result<()>) -> io::Result<()> {
    let mut from = place_to_change(from, Changed::Name)?;
    let mut to = place_to_change(to, Changed::Name)?;
    // Drop the limit to a user's rights where that user owns the directory. They could change any name there anyway,
    // and root can then move a file from there into its own backup directory.
    for place in [&mut from, &mut to].into_iter().filter(|place| place.link.is_some()) {
        let owner = place.dir_stat()?.st_uid;
        place.link.take_if(|link| link.user.uid == owner);
    }
    match (&from.link, &to.link) {
        (Some(one), Some(other)) if one.user.uid != other.user.uid => Err(other.refusal()),
        (Some(_), _) => from.call(|_, _| call(&from, &to)),
        (None, _) => to.call(|_, _| call(&from, &to)),
    }
}

/// Creates `to` as a symbolic link with the target and the owner of the link `from`.
pub(crate) fn copy_link(from: &Path, to: &Path) -> io::Result<()> {
    let old = ResolvedPath::of(from)?.open(OFlag::O_PATH | OFlag::O_NOFOLLOW, 0)?;
    let owner = fstat(&old)?;
    let target = nix::fcntl::readlinkat(&old, "")?;
    let place = place_to_change(to, Changed::Name)?;
    let create = || Ok(symlinkat(target.as_os_str(), place.dir(), &place.name)?);
    if !rustix::process::geteuid().is_root() || owner.st_uid == 0 || place.link.is_some() {
        return place.run(create);
    }
    // Root creates the link and changes its owner afterwards only where no other user can rename it in between.
    // Elsewhere the owner creates it, because a link that belongs to root is trusted.
    if !is_roots_alone(&place.dir_stat()?) {
        return User::owner(owner.st_uid, owner.st_gid).run(create);
    }
    create()?;
    let uid = Some(owner.st_uid.into());
    let gid = Some(owner.st_gid.into());
    place.call(|dir, name| nix::unistd::fchownat(dir, name, uid, gid, AtFlags::AT_SYMLINK_NOFOLLOW))
}

/// Deletes a file, or only the link of that name.
pub(crate) fn remove_file(path: &Path) -> io::Result<()> {
    place_to_change(path, Changed::Name)?.call(|dir, name| unlinkat(dir, name, UnlinkatFlags::NoRemoveDir))
}

/// Deletes an empty directory, or only the link of that name.
pub(crate) fn remove_dir(path: &Path) -> io::Result<()> {
    let place = place_to_change(path, Changed::Name)?;
    let flag = if is_symlink(&place.stat()?) { UnlinkatFlags::NoRemoveDir } else { UnlinkatFlags::RemoveDir };
    place.call(|dir, name| unlinkat(dir, name, flag))
}

/// Deletes a directory with its contents. It follows no link of that name, and none inside.
pub(crate) fn remove_dir_all(path: &Path) -> io::Result<()> {
    let place = place_to_change(path, Changed::Name)?;
    let pinned = match place.dir().as_raw_fd() {
        nix::libc::AT_FDCWD => place.name.clone(),
        _ => path_of(place.dir()).join(&place.name),
    };
    place.run(|| std::fs::remove_dir_all(pinned))
}

/// Creates a directory that must not exist yet.
pub(crate) fn create_dir(path: &Path, mode: u32) -> io::Result<()> {
    place_to_change(path, Changed::Name)?.call(|dir, name| mkdirat(dir, name, Mode::from_bits_truncate(mode)))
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
    let mut place = ResolvedPath::of(path)?;
    let reached = fstat(place.follow(false)?.ok_or(Errno::ENOENT)?)?;
    let named = rustix::fs::stat(&real)?;
    if place.link.is_none() && (reached.st_dev, reached.st_ino) == (named.st_dev, named.st_ino) {
        return Ok(real);
    }
    std::path::absolute(path)
}
