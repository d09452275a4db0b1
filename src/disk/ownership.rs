//! Chooses and sets the owner, group, mode and extended attributes of whatever krescue creates in a log dir.

use std::ffi::{CStr, CString};
use std::fs::{File, Metadata};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::unistd::{getegid, geteuid, getgroups};
use rustix::fs::{Gid, Mode, Uid, XattrFlags};
use rustix::io::{Errno, retry_on_intr};
use serde::{Deserialize, Serialize};

use super::error::{DiskAction, DiskError};
use super::hang::{GuardLevel, run_guarded};
use super::links::{NameRole, ResolvedPath, proc_fd_path};
use crate::format::file_name::{
    HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, META_PROPERTIES, RECOVERY_POINT_CHECKPOINT,
};

/// The Linux limit for an attribute value or a list of attribute names, in bytes.
const MAX_ATTRIBUTE_BYTES: usize = 64 << 10;

/// The attributes of a file that krescue creates, so that the broker's user can keep using it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ownership {
    pub uid: u32,
    pub gid: u32,
    /// The permission bits, at most `0o7777`.
    pub mode: u32,
    /// Extended attributes: the `SELinux` label, ACLs and user attributes.
    pub attributes: Vec<(CString, Vec<u8>)>,
}

impl Ownership {
    /// Reads the attributes of `path`. For a directory, the mode is that of a file in it, without execute or set-id
    /// bits.
    pub fn of(path: &Path) -> io::Result<Self> {
        let role = if path.is_dir() { NameRole::Directory } else { NameRole::File };
        let (mut owner, metadata) = Self::read(path, role)?;
        if metadata.is_dir() {
            owner.mode &= 0o666;
        }
        if !metadata.is_file() {
            owner.attributes.clear();
        }
        Ok(owner)
    }

    /// Reads what a copy of the directory `dir` must receive, with its ACLs.
    pub(crate) fn of_dir(dir: &Path) -> Result<Self, DiskError> {
        let read = run_guarded(GuardLevel::Remote, DiskAction::Stat, dir, |path| Self::read(path, NameRole::Directory));
        Ok(read.flatten().map_err(DiskError::of(DiskAction::Stat, dir))?.0)
    }

    /// Returns these attributes with the owner's write bit added, or `None` if it is set already. A copy of a read-only
    /// file, such as a metadata snapshot, needs it while it is being written.
    pub(crate) fn made_writable(&self) -> Option<Self> {
        (self.mode & 0o200 == 0).then(|| Self { mode: self.mode | 0o200, ..self.clone() })
    }

    /// Makes a file lose the ACL that it inherits from its directory, so that a copy grants no more than its source.
    pub(crate) fn for_copy(mut self) -> Self {
        let acl = c"system.posix_acl_access";
        if self.attributes.iter().all(|(name, _)| name.as_c_str() != acl) {
            // Setting an empty ACL removes it.
            self.attributes.push((acl.to_owned(), Vec::new()));
        }
        self
    }

    fn read(path: &Path, role: NameRole) -> io::Result<(Self, Metadata)> {
        let mut resolved = ResolvedPath::resolve_parent(path)?;
        let entry = File::from(resolved.follow(role)?.ok_or(Errno::NOENT)?);
        let metadata = entry.metadata()?;
        let mut owner =
            Self { uid: metadata.uid(), gid: metadata.gid(), mode: metadata.mode() & 0o7777, attributes: Vec::new() };
        match resolved.user_link.filter(|link| link.user.uid != owner.uid) {
            // A link must not make root create a file in the name of another user.
            Some(link) => owner = Self { uid: link.user.uid, gid: link.user.gid, ..owner },
            None => owner.attributes = kept_attributes(&proc_fd_path(entry.as_fd())),
        }
        Ok((owner, metadata))
    }

    /// Applies the attributes to an open file, skipping those that already match.
    pub fn apply(&self, file: &File) -> io::Result<()> {
        let metadata = file.metadata()?;
        if metadata.uid() != self.uid || metadata.gid() != self.gid {
            let uid = Uid::from_raw(self.uid);
            let gid = Gid::from_raw(self.gid);
            retry_on_intr(|| rustix::fs::fchown(file.as_fd(), Some(uid), Some(gid)))?;
        }
        // The broker's user chooses the contents, so the file must not become a program that runs as somebody else.
        let is_program = !metadata.is_dir() && self.mode & 0o111 != 0;
        let mode = self.mode & if is_program { 0o1777 } else { 0o7777 };
        if metadata.mode() & 0o7777 != mode {
            let mode = Mode::from_raw_mode(mode);
            retry_on_intr(|| rustix::fs::fchmod(file.as_fd(), mode))?;
        }
        for (name, value) in &self.attributes {
            let current = read_with_buffer(|value| rustix::fs::fgetxattr(file, name.as_c_str(), value));
            let removes_acl = value.is_empty() && name.to_bytes().starts_with(b"system.");
            let is_up_to_date = current.map_or(removes_acl, |current| current == *value);
            if is_up_to_date {
                continue;
            }
            let set = || rustix::fs::fsetxattr(file, name.as_c_str(), value, XattrFlags::empty());
            match retry_on_intr(set) {
                Ok(()) | Err(Errno::OPNOTSUPP) => {}
                // Without SELinux, setting a label needs privileges and has no effect. With SELinux, a denial is a
                // different error.
                Err(Errno::PERM) if name.to_bytes() == b"security.selinux" => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }
}

/// The attributes of a directory that a new file inherits, and keeps when it is renamed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct InheritedAttributes {
    device: u64,
    uid: u32,
    gid: u32,
    mode: u32,
    /// Extended attributes, including default ACLs and the `SELinux` label.
    attributes: Vec<(CString, Option<Vec<u8>>)>,
}

impl InheritedAttributes {
    /// Reads the attributes of `dir`, following symlinks.
    pub(crate) fn of(dir: &Path) -> io::Result<Self> {
        let metadata = std::fs::metadata(dir)?;
        let with_value = |name: CString| {
            let value = attribute(dir, &name);
            (name, value)
        };
        Ok(Self {
            device: metadata.dev(),
            uid: metadata.uid(),
            gid: metadata.gid(),
            mode: metadata.mode(),
            attributes: attribute_names(dir).into_iter().map(with_value).collect(),
        })
    }
}

/// Reads the extended attributes that a rewritten file keeps.
fn kept_attributes(path: &Path) -> Vec<(CString, Vec<u8>)> {
    let kept = attribute_names(path).into_iter().filter(|name| is_kept(name));
    kept.filter_map(|name| attribute(path, &name).map(|value| (name, value))).collect()
}

/// Returns the attribute names, or none if the file system does not support attributes.
fn attribute_names(path: &Path) -> Vec<CString> {
    read_with_buffer(|names| rustix::fs::listxattr(path, names))
        .unwrap_or_default()
        .split_inclusive(|byte| *byte == 0)
        .filter_map(|name| Some(CStr::from_bytes_with_nul(name).ok()?.to_owned()))
        .collect()
}

fn attribute(path: &Path, name: &CStr) -> Option<Vec<u8>> {
    read_with_buffer(|value| rustix::fs::getxattr(path, name, value))
}

/// Returns what `read` puts into a buffer. A small one is tried first, because the kernel allocates as much each time.
fn read_with_buffer(read: impl Fn(&mut [u8]) -> Result<usize, Errno>) -> Option<Vec<u8>> {
    [256, MAX_ATTRIBUTE_BYTES].into_iter().find_map(|size| {
        let mut bytes = vec![0; size];
        let len = read(&mut bytes).ok()?;
        bytes.truncate(len);
        Some(bytes)
    })
}

/// Returns whether a rewritten file keeps the attribute. Hashes and capabilities are bound to the old contents.
fn is_kept(name: &CStr) -> bool {
    let name = name.to_bytes();
    let bound_to_contents: [&[u8]; 3] = [b"security.capability", b"security.evm", b"security.ima"];
    name.starts_with(b"system.posix_acl_")
        || name.starts_with(b"user.")
        || name.starts_with(b"trusted.")
        || (name.starts_with(b"security.") && !bound_to_contents.contains(&name))
}

/// Checks whether this process can give one of its files to the group `gid`.
pub(crate) fn may_give_to_group(gid: u32) -> bool {
    let group = nix::unistd::Gid::from_raw(gid);
    geteuid().is_root() || group == getegid() || getgroups().is_ok_and(|groups| groups.contains(&group))
}

/// The ids of the user that the broker runs as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BrokerUser {
    pub(crate) uid: u32,
    /// `None` if the user has no known login group.
    pub(crate) gid: Option<u32>,
}

/// Chooses the owner of new files: the broker's user if that is known, or else the owner of the log dir's files.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct NewOwner(Option<BrokerUser>);

impl NewOwner {
    /// Only root can give a file to another user, so any other process ignores `user`.
    pub(crate) fn new(user: Option<BrokerUser>) -> Self {
        Self(if geteuid().is_root() { user } else { None })
    }

    /// Returns the owner and mode with which `path` is written. An existing file keeps its own.
    pub(crate) fn for_file(self, log_dir: &Path, path: &Path) -> Result<Ownership, DiskError> {
        if let Ok(existing) = Ownership::of(path) {
            return Ok(existing);
        }
        let owner = self.for_new_file(log_dir)?;
        // Where root has taken over the top of a log dir, a partition dir still shows the broker's user.
        let parent = if owner.uid == 0 { path.parent().and_then(|dir| Ownership::of(dir).ok()) } else { None };
        Ok(match parent {
            Some(parent) if parent.uid != 0 => Ownership { uid: parent.uid, gid: parent.gid, ..owner },
            _ => owner,
        })
    }

    /// Returns the owner and mode of a new file. Without a model file, the owner is that of the log dir.
    pub(crate) fn for_new_file(self, log_dir: &Path) -> Result<Ownership, DiskError> {
        let dir = Ownership::of(log_dir).map_err(DiskError::of(DiskAction::Stat, log_dir))?;
        let owner = match model_file(log_dir, dir.uid) {
            Some(file) => {
                // Some images give the log dir to root's group, of which their user is no member.
                let gid = if may_give_to_group(dir.gid) { dir.gid } else { file.gid };
                Ownership { uid: file.uid, gid, mode: file.mode & 0o666 | 0o600, ..dir }
            }
            None => Ownership { mode: 0o644, ..dir },
        };
        Ok(match self.0 {
            Some(user) if user.uid != owner.uid => {
                Ownership { uid: user.uid, gid: user.gid.unwrap_or(owner.gid), ..owner }
            }
            _ => owner,
        })
    }

    /// Returns the owner and mode of a new directory.
    pub(crate) fn for_new_dir(self, log_dir: &Path) -> Result<Ownership, DiskError> {
        let Ownership { uid, gid, .. } = self.for_new_file(log_dir)?;
        Ok(Ownership { uid, gid, ..Ownership::of_dir(log_dir)? })
    }
}

/// Returns the attributes of a file that shows how the broker creates files. That is `meta.properties`, unless another
/// user has formatted the log dir.
fn model_file(log_dir: &Path, dir_uid: u32) -> Option<Ownership> {
    let file = |name| Ownership::of(&log_dir.join(name)).ok();
    let meta = file(META_PROPERTIES);
    if dir_uid != 0 {
        return meta.filter(|meta| meta.uid == dir_uid);
    }
    if meta.as_ref().is_some_and(|meta| meta.uid != 0) {
        return meta;
    }
    // A broker can write to a dir of root's through its group. Its checkpoints then show its user.
    let checkpoints = [RECOVERY_POINT_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT];
    checkpoints.into_iter().filter_map(file).find(|checkpoint| checkpoint.uid != 0).or(meta)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_file_takes_mode_and_owner_of_its_model() {
        let dir = tempfile::tempdir().unwrap();
        let model = dir.path().join("model");
        std::fs::write(&model, b"x").unwrap();
        std::fs::set_permissions(&model, std::fs::Permissions::from_mode(0o640)).unwrap();
        let file = File::create(dir.path().join("new")).unwrap();
        Ownership::of(&model).unwrap().apply(&file).unwrap();
        assert_eq!(file.metadata().unwrap().mode() & 0o7777, 0o640);
    }

    #[test]
    fn the_mode_from_a_dir_has_no_execute_bits() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o750)).unwrap();
        assert_eq!(Ownership::of(dir.path()).unwrap().mode, 0o640);
    }
}
