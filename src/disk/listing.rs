//! Lists directories and reads file metadata.
//!
//! This uses raw system calls. A broker has thousands of directories, and `opendir` costs an
//! extra system call and a heap buffer each time.

use std::borrow::Cow;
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
use super::workers::map_while_waiting;
use crate::terms::Order;

/// The size of the `getdents` buffer, in bytes.
const DIR_BUFFER_LEN: usize = 16 << 10;
/// How often a directory that keeps changing is read. The last listing then lacks the entries that vanished during it.
const MAX_READS: usize = 4;

/// From this many subdirectories on, they are inspected in parallel. File systems spread their inodes over the disk.
const MANY_DIRS: usize = 32;

/// The result of reading a directory once.
struct Listing {
    entries: Vec<Listed>,
    skipped: Vec<String>,
    has_changed: bool,
}

/// Lists a directory, sorted by name. Subdirectories that match `spares` are returned separately by name and without a
/// `stat`, if the file system reports entry types.
///
/// A file that Kafka renames meanwhile can be absent under both names, which looks like damage. So a directory that
/// changes is read again.
pub(super) fn list(dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<Listed>, Vec<String>), DiskError> {
    super::links::check_container_links(dir).map_err(DiskError::of(DiskAction::List, dir))?;
    let mut listing = read_once(dir, spares)?;
    for _ in 1..MAX_READS {
        if !listing.has_changed {
            break;
        }
        listing = match read_once(dir, spares) {
            Err(error) if error.is_not_found() => break,
            read => read?,
        };
    }
    super::activity::DIRS_LISTED.add(1);
    listing.entries.order_by(|a, b| a.name.cmp(&b.name));
    Ok((listing.entries, listing.skipped))
}

fn read_once(dir: &Path, spares: fn(&str) -> bool) -> Result<Listing, DiskError> {
    let failed = |error: Errno| DiskError::new(DiskAction::List, dir, error.into());
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    let opened = retry_on_intr(|| rustix::fs::open(dir, flags, Mode::empty())).map_err(failed)?;
    let modified = || rustix::fs::fstat(&opened).map(|stat| file_stat(&stat).mtime_ns);
    let before = modified();
    // File times are coarse, so they can hide a change.
    let mut has_lost_entry = false;
    let mut buffer = [MaybeUninit::uninit(); DIR_BUFFER_LEN];
    let mut names = RawDir::new(&opened, &mut buffer);
    let mut entries = Vec::with_capacity(16);
    let mut skipped = Vec::new();
    let mut dirs = Vec::new();
    let inspect = |name: &CStr| stat_in(&opened, name);
    let mut add = |name: &CStr, kind: FileType, stat: Result<Stat, Errno>| {
        match stat {
            Ok(stat) => {
                let text = name.to_string_lossy();
                entries.push(Listed {
                    is_utf8: matches!(text, Cow::Borrowed(_)),
                    name: text.into_owned(),
                    is_only_name: kind == FileType::RegularFile && stat.st_nlink == 1,
                    stat: file_stat(&stat),
                });
            }
            Err(Errno::NOENT) => has_lost_entry = true,
            Err(error) => {
                let path = dir.join(OsStr::from_bytes(name.to_bytes()));
                return Err(DiskError::new(DiskAction::Stat, &path, error.into()));
            }
        }
        Ok(())
    };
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
        if entry.file_type() == FileType::Directory {
            dirs.push(name.to_owned());
        } else {
            add(name, entry.file_type(), inspect(name))?;
        }
    }
    let stats = match dirs.len() {
        ..MANY_DIRS => dirs.iter().map(|name| inspect(name)).collect(),
        _ => map_while_waiting(&dirs, |name| inspect(name)),
    };
    dirs.iter().zip(stats).try_for_each(|(name, stat)| add(name, FileType::Directory, stat))?;
    Ok(Listing { entries, skipped, has_changed: has_lost_entry || modified() != before })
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
    use std::path::PathBuf;
    use std::sync::Mutex;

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
    fn files_that_are_renamed_during_a_listing_all_have_their_new_names() {
        static PENDING: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());
        let rename_all = |_: &str| {
            for path in PENDING.lock().unwrap().drain(..) {
                std::fs::rename(&path, path.with_extension("deleted")).unwrap();
            }
            true
        };
        for count in [3, 2000] {
            let dir = tempfile::tempdir().unwrap();
            std::fs::create_dir(dir.path().join("trigger")).unwrap();
            for number in 0..count {
                let path = dir.path().join(format!("{number:020}"));
                std::fs::write(&path, "").unwrap();
                PENDING.lock().unwrap().push(path);
            }
            std::fs::File::open(dir.path()).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
            let (listed, _) = list(dir.path(), rename_all).unwrap();
            let expected = (0..count).map(|number| format!("{number:020}.deleted"));
            assert!(listed.into_iter().map(|file| file.name).eq(expected), "{count}");
        }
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
