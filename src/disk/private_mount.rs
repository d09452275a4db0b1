//! A tmpfs that is visible only to this process and its children.

use std::io;
use std::path::Path;

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};

/// An argument of `mount` that is left out.
const NOTHING: Option<&str> = None;

/// Mounts a tmpfs of `bytes` on `dir` in a new mount namespace. The mount disappears when the last process in the
/// namespace exits. Call this before starting any thread.
///
/// It fails without the privilege to mount.
pub(crate) fn mount_private_tmpfs(dir: &Path, bytes: u64) -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWNS)?;
    mount(NOTHING, "/", NOTHING, MsFlags::MS_REC | MsFlags::MS_PRIVATE, NOTHING)?;
    let size = format!("size={bytes}");
    let kind = Some("tmpfs");
    Ok(mount(kind, dir, kind, MsFlags::empty(), Some(size.as_str()))?)
}

/// Resizes a tmpfs from [`mount_private_tmpfs`]. It fails if the contents exceed `bytes`.
pub(crate) fn resize_private_tmpfs(dir: &Path, bytes: u64) -> io::Result<()> {
    let size = format!("size={bytes}");
    Ok(mount(NOTHING, dir, NOTHING, MsFlags::MS_REMOUNT, Some(size.as_str()))?)
}

/// Makes a tmpfs from [`mount_private_tmpfs`] read-only.
pub(crate) fn remount_read_only(dir: &Path) -> io::Result<()> {
    let flags = MsFlags::MS_REMOUNT | MsFlags::MS_RDONLY;
    Ok(mount(NOTHING, dir, NOTHING, flags, NOTHING)?)
}

/// Enters a new user namespace with the same user and group. There, any user may mount a private tmpfs.
///
/// After a failure, the process may be unable to create files.
pub(crate) fn enter_user_namespace() -> io::Result<()> {
    // Ubuntu lets a process enter the namespace, but then denies it the mapping.
    let restriction = std::fs::read_to_string("/proc/sys/kernel/apparmor_restrict_unprivileged_userns");
    if restriction.is_ok_and(|setting| setting.trim() == "1") {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    let user = nix::unistd::geteuid();
    let group = nix::unistd::getegid();
    unshare(CloneFlags::CLONE_NEWUSER)?;
    std::fs::write("/proc/self/setgroups", "deny")?;
    std::fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    std::fs::write("/proc/self/gid_map", format!("{group} {group} 1"))
}

/// Unmounts a private tmpfs, even if files on it are open.
pub(crate) fn unmount_private_tmpfs(dir: &Path) -> io::Result<()> {
    Ok(umount2(dir, MntFlags::MNT_DETACH)?)
}
