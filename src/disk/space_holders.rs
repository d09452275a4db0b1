//! Finds the space that deleting a file does not free, because a link, a snapshot or a process keeps it.

use std::collections::HashMap;
use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use fiemap::{Fiemap, FiemapExtentFlags};

use super::mounts::device_and_inode;
use super::open_files::{all_pids, descriptors, executable_of};
use super::storage::ListedEntry;
use crate::format::file_name::LOCK;

/// The magic numbers of XFS, btrfs and bcachefs, which report shared extents.
const SHARING_FILE_SYSTEMS: [u32; 3] = [0x5846_5342, 0x9123_683E, 0xCA45_1A4E];
/// The `fiemap` crate asks the kernel for this many extents at a time.
const EXTENTS_PER_CALL: usize = 8;

/// What keeps the space of a deleted file in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SpaceHolder {
    SymbolicLink,
    HardLink,
    /// A reflink copy or a snapshot.
    SharedExtents,
    /// The id of a process that has the file open.
    Process(u32),
}

/// How many extents of a file are checked for sharing. A segment of 1 GiB can have thousands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ExtentCheck {
    /// The file is not opened.
    None,
    /// The first ones, which take one system call. A snapshot or a copy includes them.
    First,
    All,
}

/// Checks files for space that their deletion would not free.
#[derive(Debug, Default)]
pub(crate) struct HolderSearch {
    /// A process for each open file, by device and inode.
    open: HashMap<(u64, u64), u32>,
}

impl HolderSearch {
    /// Notes the files that other programs have open, if their name matches. Inodes identify them in containers too.
    ///
    /// The broker that has locked one of `log_dirs` does not count: it closes a file before it deletes it.
    pub(crate) fn with_open_files(log_dirs: &[PathBuf], matches_name: impl Fn(&str) -> bool) -> Self {
        let locks: Vec<_> = log_dirs.iter().filter_map(|dir| device_and_inode(&dir.join(LOCK))).collect();
        let own_program = executable_of(Path::new("/proc/self"));
        let mut open = HashMap::new();
        for pid in all_pids() {
            let process = PathBuf::from(format!("/proc/{pid}"));
            // Another krescue has a file open only while it reads it.
            if executable_of(&process) == own_program {
                continue;
            }
            let mut files = Vec::new();
            for fd in descriptors(&process) {
                let target = std::fs::read_link(fd.path()).unwrap_or_default();
                let name = target.file_name().and_then(|name| name.to_str());
                if name == Some(LOCK) && device_and_inode(&fd.path()).is_some_and(|file| locks.contains(&file)) {
                    files.clear();
                    break;
                }
                if name.is_some_and(&matches_name) {
                    files.extend(device_and_inode(&fd.path()));
                }
            }
            open.extend(files.into_iter().map(|file| (file, pid)));
        }
        Self { open }
    }

    /// Returns `All` if the file system of `dir` reports shared extents, and otherwise `None`.
    pub(crate) fn visible_extents(dir: &Path) -> ExtentCheck {
        let magic = rustix::fs::statfs(dir).ok().and_then(|volume| u32::try_from(volume.f_type).ok());
        if magic.is_some_and(|magic| SHARING_FILE_SYSTEMS.contains(&magic)) {
            ExtentCheck::All
        } else {
            ExtentCheck::None
        }
    }

    /// Works like [`Self::find`] for an entry of `dir`. It makes no system call if the listing shows that the file has
    /// no other link, no process has it open, and no extents are to be checked.
    pub(crate) fn find_listed(
        &self,
        dir: &Path,
        file: &ListedEntry,
        extents: ExtentCheck,
    ) -> Option<(SpaceHolder, u64)> {
        let is_open = self.open.contains_key(&(file.stat.device, file.stat.inode));
        if file.is_only_name && !is_open && extents == ExtentCheck::None {
            return None;
        }
        self.find(&dir.join(&file.name), file.stat.allocated, extents)
    }

    /// Returns what keeps some of a file's `allocated` bytes in use, and how many.
    pub(crate) fn find(&self, path: &Path, allocated: u64, extents: ExtentCheck) -> Option<(SpaceHolder, u64)> {
        let file = std::fs::symlink_metadata(path).ok().filter(|metadata| !metadata.is_dir())?;
        if file.is_symlink() {
            return Some((SpaceHolder::SymbolicLink, allocated));
        }
        if file.nlink() > 1 {
            return Some((SpaceHolder::HardLink, allocated));
        }
        if let Some(pid) = self.open.get(&(file.dev(), file.ino())) {
            return Some((SpaceHolder::Process(*pid), allocated));
        }
        if extents == ExtentCheck::None || !file.is_file() {
            return None;
        }
        let shared = shared_bytes(&super::files::open(path).ok()?, extents).min(allocated);
        (shared > 0).then_some((SpaceHolder::SharedExtents, shared))
    }
}

/// Sums the extents that the file system marks as shared.
fn shared_bytes(file: &File, which: ExtentCheck) -> u64 {
    let count = if which == ExtentCheck::First { EXTENTS_PER_CALL } else { usize::MAX };
    let extents = Fiemap::new(file).map_while(Result::ok).take(count);
    extents.filter(|extent| extent.fe_flags.contains(FiemapExtentFlags::SHARED)).map(|extent| extent.fe_length).sum()
}
