//! Lists directories and reads file metadata, and packs the listings that stay in memory.
//!
//! This uses raw system calls. A broker has thousands of directories, and `opendir` costs an extra system call and a
//! heap buffer each time.
//!
//! A [`PackedListing`] takes about 30 bytes for each entry, where a [`ListedEntry`] takes 130:
//!
//! ```text
//! entry:  13 numbers | the end of the name that differs from the name before
//! number: XOR with the same number of the entry before, in groups of 7 bits, lowest first
//! ```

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
use super::storage::{DiskEntryKind, FileStat, ListedEntry};
use super::workers::map_parallel_reads;
use crate::format::cursor::put_unsigned_varlong;
use crate::terms::Order;

/// The size of the `getdents` buffer, in bytes.
const DIR_BUFFER_LEN: usize = 16 << 10;
/// How often a directory that keeps changing is read. The last listing lacks the entries that vanished during it.
const MAX_READS: usize = 4;

/// From this many subdirectories on, they are inspected in parallel. File systems spread their inodes over the disk.
const MANY_DIRS: usize = 32;

/// The result of reading a directory once.
struct Listing {
    entries: Vec<ListedEntry>,
    dirs_without_stat: Vec<String>,
    /// Whether the directory changed while it was read.
    has_changed: bool,
}

impl Listing {
    /// Adds the entry `name` of `dir`, given the result of its `stat`.
    fn add(&mut self, dir: &Path, name: &CStr, kind: FileType, stat: Result<Stat, Errno>) -> Result<(), DiskError> {
        match stat {
            Ok(stat) => {
                let text = name.to_string_lossy();
                self.entries.push(ListedEntry {
                    is_utf8: matches!(text, Cow::Borrowed(_)),
                    name: text.into_owned(),
                    is_only_name: kind == FileType::RegularFile && stat.st_nlink == 1,
                    stat: file_stat(&stat),
                });
            }
            // A vanished entry proves a change that the directory's coarse modification time can hide.
            Err(Errno::NOENT) => self.has_changed = true,
            Err(error) => {
                let path = dir.join(OsStr::from_bytes(name.to_bytes()));
                return Err(DiskError::new(DiskAction::Stat, &path, error.into()));
            }
        }
        Ok(())
    }
}

/// Lists a directory, sorted by name. Subdirectories that match `skips_stat` are returned separately by name and
/// without a `stat`, if the file system reports entry types.
///
/// A file that Kafka renames meanwhile can be absent under both names, which looks like damage. So a directory that
/// changes is read again.
pub(super) fn list(dir: &Path, skips_stat: fn(&str) -> bool) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError> {
    super::links::check_container_links(dir).map_err(DiskError::of(DiskAction::List, dir))?;
    let mut listing = read_once(dir, skips_stat)?;
    for _ in 1..MAX_READS {
        if !listing.has_changed {
            break;
        }
        listing = match read_once(dir, skips_stat) {
            Err(error) if error.is_not_found() => break,
            read => read?,
        };
    }
    super::read_progress::DIRS_LISTED.add(1);
    listing.entries.order_by(|a, b| a.name.cmp(&b.name));
    Ok((listing.entries, listing.dirs_without_stat))
}

fn read_once(dir: &Path, skips_stat: fn(&str) -> bool) -> Result<Listing, DiskError> {
    let failed = |error: Errno| DiskError::new(DiskAction::List, dir, error.into());
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    let opened = retry_on_intr(|| rustix::fs::open(dir, flags, Mode::empty())).map_err(failed)?;
    let modified = || rustix::fs::fstat(&opened).map(|stat| file_stat(&stat).mtime_ns);
    let modified_at_start = modified();
    let mut buffer = [MaybeUninit::uninit(); DIR_BUFFER_LEN];
    let mut names = RawDir::new(&opened, &mut buffer);
    let mut listing = Listing { entries: Vec::with_capacity(16), dirs_without_stat: Vec::new(), has_changed: false };
    let mut dirs = Vec::new();
    let inspect = |name: &CStr| stat_in(&opened, name);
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
        if entry.file_type() != FileType::Directory {
            listing.add(dir, name, entry.file_type(), inspect(name))?;
        } else if let Some(name) = name.to_str().ok().filter(|name| skips_stat(name)) {
            listing.dirs_without_stat.push(name.to_owned());
        } else {
            dirs.push(name.to_owned());
        }
    }
    let stats = match dirs.len() {
        ..MANY_DIRS => dirs.iter().map(|name| inspect(name)).collect(),
        _ => map_parallel_reads(&dirs, |name| inspect(name)),
    };
    dirs.iter().zip(stats).try_for_each(|(name, stat)| listing.add(dir, name, FileType::Directory, stat))?;
    Ok(Listing { has_changed: listing.has_changed || modified() != modified_at_start, ..listing })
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

pub(super) fn file_stat(stat: &Stat) -> FileStat {
    // The widths and signs of these fields differ between architectures.
    fn convert<T: Default>(number: impl TryInto<T>) -> T {
        number.try_into().unwrap_or_default()
    }
    let in_ns = |seconds: i64, ns: i64| seconds.saturating_mul(1_000_000_000).saturating_add(ns);
    FileStat {
        kind: match FileType::from_raw_mode(stat.st_mode) {
            FileType::RegularFile => DiskEntryKind::File,
            FileType::Directory => DiskEntryKind::Dir,
            _ => DiskEntryKind::Other,
        },
        len: convert(stat.st_size),
        allocated: convert::<u64>(stat.st_blocks).saturating_mul(512),
        inode: convert(stat.st_ino),
        device: convert(stat.st_dev),
        mtime_ns: in_ns(convert(stat.st_mtime), convert(stat.st_mtime_nsec)),
        changed_ns: in_ns(convert(stat.st_ctime), convert(stat.st_ctime_nsec)),
        uid: stat.st_uid,
        gid: stat.st_gid,
        mode: stat.st_mode & 0o7777,
    }
}

/// A directory listing in the packed form that the top of this file shows.
pub(crate) struct PackedListing {
    entries: usize,
    bytes: Box<[u8]>,
}

impl PackedListing {
    pub(crate) fn pack(listed: &[ListedEntry]) -> Self {
        let mut bytes = Vec::with_capacity(64 + 40 * listed.len());
        let mut previous_numbers = [0; 13];
        let mut previous_name = "";
        for ListedEntry { name, is_utf8, is_only_name, stat } in listed {
            let pairs = name.bytes().zip(previous_name.bytes());
            let prefix_len = pairs.take_while(|(a, b)| a == b).count();
            let numbers = [
                prefix_len as u64,
                (name.len() - prefix_len) as u64,
                u64::from(*is_utf8) | u64::from(*is_only_name) << 1,
                stat.kind as u64,
                stat.len,
                stat.allocated,
                stat.inode,
                stat.device,
                stat.mtime_ns.cast_unsigned(),
                stat.changed_ns.cast_unsigned(),
                stat.uid.into(),
                stat.gid.into(),
                stat.mode.into(),
            ];
            for (number, previous) in numbers.iter().zip(previous_numbers) {
                put_unsigned_varlong(&mut bytes, number ^ previous);
            }
            bytes.extend(name.bytes().skip(prefix_len));
            previous_numbers = numbers;
            previous_name = name.as_str();
        }
        Self { entries: listed.len(), bytes: bytes.into() }
    }

    pub(super) fn byte_len(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn unpack(&self) -> Option<Vec<ListedEntry>> {
        let mut rest = &*self.bytes;
        let mut numbers = [0_u64; 13];
        let mut name = Vec::new();
        let mut listed = Vec::with_capacity(self.entries);
        while !rest.is_empty() {
            // Each number still has its value from the previous entry, and the stored groups of 7 bits change it.
            for number in &mut numbers {
                let mut shift = 0;
                while let [byte, after @ ..] = rest {
                    *number ^= u64::from(byte & 0x7f) << shift;
                    rest = after;
                    shift += 7;
                    if *byte <= 0x7f {
                        break;
                    }
                }
            }
            let [prefix_len, suffix_len, flags, kind, len, allocated, ..] = numbers;
            let [.., inode, device, mtime_ns, changed_ns, uid, gid, mode] = numbers;
            name.truncate(prefix_len.try_into().ok()?);
            name.extend_from_slice(rest.split_off(..usize::try_from(suffix_len).ok()?)?);
            let mut kinds = [DiskEntryKind::File, DiskEntryKind::Dir, DiskEntryKind::Other].into_iter();
            listed.push(ListedEntry {
                name: String::from_utf8(name.clone()).ok()?,
                is_utf8: flags & 1 != 0,
                is_only_name: flags & 2 != 0,
                stat: FileStat {
                    kind: kinds.find(|candidate| *candidate as u64 == kind)?,
                    len,
                    allocated,
                    inode,
                    device,
                    mtime_ns: mtime_ns.cast_signed(),
                    changed_ns: changed_ns.cast_signed(),
                    uid: uid.try_into().ok()?,
                    gid: gid.try_into().ok()?,
                    mode: mode.try_into().ok()?,
                },
            });
        }
        Some(listed)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, symlink};
    use std::path::PathBuf;
    use std::sync::Mutex;

    use super::*;
    use crate::disk::{RealStorage, Storage as _};

    #[test]
    fn a_dir_larger_than_the_buffer_is_listed_with_metadata() {
        let dir = tempfile::tempdir().unwrap();
        let names: Vec<String> = (0..400).map(|number| format!("{number:0200}")).collect();
        for name in &names {
            std::fs::write(dir.path().join(name), name).unwrap();
        }
        let (listed, _) = list(dir.path(), |_| true).unwrap();
        assert!(listed.iter().map(|entry| &entry.name).eq(&names));
        let metadata = std::fs::metadata(dir.path().join(&names[7])).unwrap();
        let expected = FileStat {
            kind: DiskEntryKind::File,
            len: 200,
            allocated: metadata.blocks() * 512,
            inode: metadata.ino(),
            device: metadata.dev(),
            mtime_ns: metadata.mtime() * 1_000_000_000 + metadata.mtime_nsec(),
            changed_ns: metadata.ctime() * 1_000_000_000 + metadata.ctime_nsec(),
            uid: metadata.uid(),
            gid: metadata.gid(),
            mode: metadata.mode() & 0o7777,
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
        assert_eq!(kinds, [DiskEntryKind::Dir, DiskEntryKind::Other, DiskEntryKind::Other]);
    }

    #[test]
    fn a_listing_survives_the_round_trip() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["0.log", "0.log.deleted", "ä", "ö"] {
            std::fs::write(dir.path().join(name), name).unwrap();
        }
        let mut listed = RealStorage.list(dir.path()).unwrap();
        (listed[1].stat.mtime_ns, listed[1].stat.inode) = (-1, u64::MAX);
        (listed[2].stat.kind, listed[2].is_utf8) = (DiskEntryKind::Other, false);
        assert_eq!(PackedListing::pack(&listed).unpack(), Some(listed));
    }
}
