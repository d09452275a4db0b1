//! Finds the space that deleting a file does not free, because a link, a snapshot or a process keeps it.

use std::collections::HashMap;
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::format::file_name::LOCK;

/// The magic numbers of XFS, btrfs and bcachefs, which report shared extents.
const SHARING: [u32; 3] = [0x5846_5342, 0x9123_683E, 0xCA45_1A4E];
const FS_IOC_FIEMAP: nix::libc::c_ulong = 0xC020_660B;
const EXTENT_LAST: u32 = 0x1;
const EXTENT_SHARED: u32 = 0x2000;
const EXTENTS_PER_CALL: u32 = 128;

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

/// Checks files for space that their deletion would not free.
#[derive(Debug, Default)]
pub(crate) struct HolderSearch {
    /// A process for each open file, by device and inode.
    open: HashMap<(u64, u64), u32>,
}

impl HolderSearch {
    /// Notes the files with a wanted name that other programs have open. Inodes identify them in containers too.
    ///
    /// The broker that has locked one of the log dirs `served` does not count: it closes a file before it deletes it.
    pub(crate) fn with_open_files(served: &[PathBuf], is_wanted: impl Fn(&str) -> bool) -> Self {
        let identity = |path: PathBuf| std::fs::metadata(path).ok().map(|it| (it.dev(), it.ino()));
        let locks: Vec<_> = served.iter().filter_map(|it| identity(it.join(LOCK))).collect();
        let entries = |dir: &Path| std::fs::read_dir(dir).into_iter().flatten().flatten();
        let program = |process: &Path| std::fs::read_link(process.join("exe")).ok();
        let (own, mut open) = (program(Path::new("/proc/self")), HashMap::new());
        for process in entries(Path::new("/proc")) {
            let pid = process.file_name().to_str().and_then(|it| it.parse::<u32>().ok());
            // Another krescue has a file open only while it reads it.
            let Some(pid) = pid.filter(|_| program(&process.path()) != own) else {
                continue;
            };
            let mut files = Vec::new();
            for fd in entries(&process.path().join("fd")) {
                let target = std::fs::read_link(fd.path()).unwrap_or_default();
                let name = target.file_name().and_then(|it| it.to_str());
                if name == Some(LOCK) && identity(fd.path()).is_some_and(|it| locks.contains(&it)) {
                    files.clear();
                    break;
                }
                if name.is_some_and(&is_wanted) {
                    files.extend(identity(fd.path()));
                }
            }
            open.extend(files.into_iter().map(|it| (it, pid)));
        }
        Self { open }
    }

    /// Checks whether files on the volume of `dir` can be seen to share extents.
    pub(crate) fn reports_extents(dir: &Path) -> bool {
        rustix::fs::statfs(dir).is_ok_and(|it| u32::try_from(it.f_type).is_ok_and(|it| SHARING.contains(&it)))
    }

    /// Returns what keeps some of a file's `allocated` bytes in use, and how many. Only `asks_extents` opens the file.
    pub(crate) fn find(&self, path: &Path, allocated: u64, asks_extents: bool) -> Option<(SpaceHolder, u64)> {
        let file = std::fs::symlink_metadata(path).ok().filter(|it| !it.is_dir())?;
        let holder = match self.open.get(&(file.dev(), file.ino())) {
            _ if file.is_symlink() => SpaceHolder::SymbolicLink,
            _ if file.nlink() > 1 => SpaceHolder::HardLink,
            Some(pid) => SpaceHolder::Process(*pid),
            None if asks_extents && file.is_file() => {
                let shared = shared_bytes(&super::files::open(path).ok()?).min(allocated);
                return (shared > 0).then_some((SpaceHolder::SharedExtents, shared));
            }
            None => return None,
        };
        Some((holder, allocated))
    }
}

/// The kernel's `struct fiemap_extent`.
#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Extent {
    position: u64,
    physical: u64,
    len: u64,
    reserved: [u64; 2],
    flags: u32,
    padding: [u32; 3],
}

/// The kernel's `struct fiemap`.
#[repr(C)]
struct ExtentMap {
    position: u64,
    len: u64,
    flags: u32,
    count: u32,
    capacity: u32,
    reserved: u32,
    extents: [Extent; EXTENTS_PER_CALL as usize],
}

/// Sums the extents that the file system marks as shared.
#[expect(unsafe_code, reason = "no crate in use wraps this system call")]
fn shared_bytes(file: &File) -> u64 {
    let (mut shared, mut position) = (0_u64, 0);
    loop {
        let mut map = ExtentMap {
            position,
            len: u64::MAX - position,
            flags: 0,
            count: 0,
            capacity: EXTENTS_PER_CALL,
            reserved: 0,
            extents: [Extent::default(); EXTENTS_PER_CALL as usize],
        };
        // SAFETY: `map` has the kernel's layout with room for `capacity` extents, and outlives the call. The descriptor is
        // open as long as `file` is borrowed.
        let answer = unsafe { nix::libc::syscall(nix::libc::SYS_ioctl, file.as_raw_fd(), FS_IOC_FIEMAP, &raw mut map) };
        let extents = map.extents.get(..map.count as usize).unwrap_or_default();
        let Some(last) = extents.last().filter(|_| answer == 0) else {
            return shared;
        };
        let marked = extents.iter().filter(|it| it.flags & EXTENT_SHARED != 0);
        shared = marked.map(|it| it.len).fold(shared, u64::saturating_add);
        position = last.position.saturating_add(last.len);
        if last.flags & EXTENT_LAST != 0 || position <= map.position {
            return shared;
        }
    }
}
