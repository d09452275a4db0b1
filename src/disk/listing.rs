//! Lists directories and reads file metadata.
//!
//! This uses raw system calls. A broker has thousands of directories, and `opendir` costs an
//! extra system call and a heap buffer each time.

use std::ffi::{CStr, OsStr};
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use rustix::fs::{AtFlags, FileType, Mode, OFlags, RawDir, Stat, statat};
use rustix::io::{Errno, retry_on_intr};

use super::error::{DiskAction, DiskError};
use super::storage::{EntryKind, FileStat, Listed};
use crate::terms::Order;

/// The size of the `getdents` buffer, in bytes.
const DIR_BUFFER_LEN: usize = 16 << 10;

/// Lists a directory, sorted by name, without entries that vanish during the listing. Subdirectories that match
/// `spares` are returned separately by name and without a `stat`, if the file system reports entry types.
pub(super) fn list(
    dir: &Path,
    spares: fn(&str) -> bool,
) -> Result<(Vec<Listed>, Vec<String>), DiskError> {
    let failed = |error: Errno| DiskError::new(DiskAction::List, dir, error.into());
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    let opened = retry_on_intr(|| rustix::fs::open(dir, flags, Mode::empty())).map_err(failed)?;
    let mut buffer = [MaybeUninit::uninit(); DIR_BUFFER_LEN];
    let mut names = RawDir::new(&opened, &mut buffer);
    let (mut entries, mut skipped) = (Vec::new(), Vec::new());
    while let Some(entry) = names.next() {
        let entry = match entry {
            Err(Errno::INTR) => continue,
            // The directory itself was removed during the listing.
            Err(Errno::NOENT) => break,
            entry => entry.map_err(failed)?,
        };
        let name = entry.file_name();
        if name == c"." || name == c".." {
            continue;
        }
        if entry.file_type() == FileType::Directory
            && let Some(name) = name.to_str().ok().filter(|name| spares(name))
        {
            skipped.push(name.to_owned());
            continue;
        }
        match stat_in(&opened, name) {
            Ok(stat) => entries.push(Listed {
                name: name.to_string_lossy().into_owned(),
                is_utf8: name.to_str().is_ok(),
                stat: file_stat(&stat),
            }),
            Err(Errno::NOENT) => {}
            Err(error) => {
                let path = dir.join(OsStr::from_bytes(name.to_bytes()));
                return Err(DiskError::new(DiskAction::Stat, &path, error.into()));
            }
        }
    }
    super::activity::DIRS_LISTED.add(1);
    entries.order_by(|a, b| a.name.cmp(&b.name));
    Ok((entries, skipped))
}

/// Returns a file's metadata, following symlinks.
pub(super) fn stat(path: &Path) -> io::Result<FileStat> {
    Ok(file_stat(&retry_on_intr(|| rustix::fs::stat(path))?))
}

/// Returns the metadata of an entry, or of the symlink itself if it is dangling.
fn stat_in(dir: &OwnedFd, name: &CStr) -> Result<Stat, Errno> {
    let stat_with = |flags| retry_on_intr(|| statat(dir, name, flags));
    stat_with(AtFlags::empty()).or_else(|error| match stat_with(AtFlags::SYMLINK_NOFOLLOW)? {
        own if FileType::from_raw_mode(own.st_mode).is_symlink() => Ok(own),
        _ => Err(error),
    })
}

/// Converts the kernel's `stat` structure.
pub(super) fn file_stat(stat: &Stat) -> FileStat {
    // The widths and signs of these fields differ between architectures.
    fn fit<T: Default>(number: impl TryInto<T>) -> T {
        number.try_into().unwrap_or_default()
    }
    let in_ns = |seconds: i64, ns: i64| seconds.saturating_mul(1_000_000_000).saturating_add(ns);
    FileStat {
        kind: match FileType::from_raw_mode(stat.st_mode) {
            FileType::RegularFile => EntryKind::File,
            FileType::Directory => EntryKind::Dir,
            _ => EntryKind::Other,
        },
        len: fit(stat.st_size),
        allocated: fit::<u64>(stat.st_blocks).saturating_mul(512),
        inode: fit(stat.st_ino),
        device: fit(stat.st_dev),
        mtime_ns: in_ns(fit(stat.st_mtime), fit(stat.st_mtime_nsec)),
        changed_ns: in_ns(fit(stat.st_ctime), fit(stat.st_ctime_nsec)),
        uid: stat.st_uid,
        gid: stat.st_gid,
        mode: stat.st_mode & 0o7777,
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, symlink};

    use super::*;

    #[test]
    fn a_dir_larger_than_the_buffer_is_listed_with_metadata() {
        let dir = tempfile::tempdir().unwrap();
        let names: Vec<String> = (0..400).map(|number| format!("{number:0200}")).collect();
        for name in &names {
            std::fs::write(dir.path().join(name), name).unwrap();
        }
        let (listed, _) = list(dir.path(), |_| true).unwrap();
        assert!(listed.iter().map(|entry| &entry.name).eq(&names));
        let told = std::fs::metadata(dir.path().join(&names[7])).unwrap();
        let expected = FileStat {
            kind: EntryKind::File,
            len: 200,
            allocated: told.blocks() * 512,
            inode: told.ino(),
            device: told.dev(),
            mtime_ns: told.mtime() * 1_000_000_000 + told.mtime_nsec(),
            changed_ns: told.ctime() * 1_000_000_000 + told.ctime_nsec(),
            uid: told.uid(),
            gid: told.gid(),
            mode: told.mode() & 0o7777,
        };
        assert_eq!(listed[7].stat, expected);
    }

    #[test]
    fn symlinks_are_followed_unless_dangling() {
        let dir = tempfile::tempdir().unwrap();
        for (name, to) in [("a", "."), ("b", "nowhere"), ("c", "c")] {
            symlink(to, dir.path().join(name)).unwrap();
        }
        let (listed, _) = list(dir.path(), |_| true).unwrap();
        let kinds: Vec<_> = listed.iter().map(|entry| entry.stat.kind).collect();
        assert_eq!(kinds, [EntryKind::Dir, EntryKind::Other, EntryKind::Other]);
    }
}
