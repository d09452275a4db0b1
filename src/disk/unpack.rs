//! Extracts krescue's own archives, keeping sparse files sparse.
//!
//! The `tar` crate only reads them. Its own extraction writes with `std::fs`, which follows the links of other users
//! and does not keep a demo inside its folder.

use std::fs::{self, FileTimes};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use tar::{Archive, Entry, EntryType, Header};

use super::{DiskAction, DiskError, files};

/// Extracts the zstd-compressed archive `packed` into the existing `folder`, with modes and modification times. The
/// files belong to the calling user. Nothing is rolled back after an error.
pub fn unpack(packed: &[u8], folder: &Path) -> Result<(), DiskError> {
    let bad_archive = |error| DiskError::new(DiskAction::Write, folder, error);
    let mut archive = Archive::new(zstd::Decoder::with_buffer(packed).map_err(bad_archive)?);
    let mut dirs = Vec::new();
    for entry in archive.entries().map_err(bad_archive)? {
        let mut entry = entry.map_err(bad_archive)?;
        let path = folder.join(checked_name(&entry).map_err(bad_archive)?);
        if entry.header().entry_type().is_dir() {
            files::create_dir_all(&path, 0o777).map_err(DiskError::of(DiskAction::Create, &path))?;
            dirs.push((path, entry.header().clone()));
            continue;
        }
        let mut file = files::create(&path, files::SHARED_MODE).map_err(DiskError::of(DiskAction::Create, &path))?;
        let written = file.set_len(entry.size()).and_then(|()| copy_without_holes(&mut entry, &mut file));
        written.map_err(DiskError::of(DiskAction::Write, &path))?;
        set_attributes(&path, entry.header())?;
    }
    // Creating entries changes a directory's modification time, so directories come last, innermost first.
    for (path, header) in dirs.iter().rev() {
        set_attributes(path, header)?;
    }
    Ok(())
}

/// Returns the name of a file or directory that stays inside the folder. The archives have no links or devices.
fn checked_name(entry: &Entry<'_, impl Read>) -> io::Result<PathBuf> {
    let name = entry.path()?;
    let is_inside = name.components().all(|part| matches!(part, Component::Normal(_)));
    let kind = entry.header().entry_type();
    if !is_inside || !matches!(kind, EntryType::Directory | EntryType::Regular | EntryType::GNUSparse) {
        let message = format!("{} is not a file or directory inside the archive", name.display());
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok(name.into_owned())
}

/// Copies the data of `entry` to the same positions of `target`, which already has the entry's length.
pub fn copy_without_holes(entry: &mut Entry<'_, impl Read>, target: &mut (impl Write + Seek)) -> io::Result<()> {
    let header = entry.header().clone();
    // A header has room for four regions. The holes of a file with more are written as zeros.
    let regions = match header.as_gnu() {
        Some(gnu) if header.entry_type().is_gnu_sparse() && !gnu.is_extended() => &gnu.sparse,
        _ => return io::copy(entry, target).map(drop),
    };
    for region in regions {
        if region.is_empty() || region.length()? == 0 {
            continue;
        }
        let hole = region.offset()?.saturating_sub(target.stream_position()?);
        io::copy(&mut entry.take(hole), &mut io::sink())?;
        target.seek(SeekFrom::Start(region.offset()?))?;
        io::copy(&mut entry.take(region.length()?), target)?;
    }
    Ok(())
}

fn set_attributes(path: &Path, header: &Header) -> Result<(), DiskError> {
    let set = || -> io::Result<()> {
        let modified = UNIX_EPOCH + Duration::from_secs(header.mtime()?);
        let file = files::open_attributes(path, nix::fcntl::OFlag::empty())?;
        file.set_times(FileTimes::new().set_modified(modified))?;
        file.set_permissions(fs::Permissions::from_mode(header.mode()? & 0o777))
    };
    set().map_err(DiskError::of(DiskAction::SetOwner, path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::MetadataExt;

    #[test]
    fn the_demo_unpacks_with_holes_and_times() {
        let folder = tempfile::tempdir().unwrap();
        unpack(include_bytes!("../../demo-data/crashed.tar.zst"), folder.path()).unwrap();
        let indexes: Vec<_> = fs::read_dir(folder.path().join("data1"))
            .unwrap()
            .filter_map(|dir| fs::read_dir(dir.unwrap().path()).ok())
            .flatten()
            .map(|file| file.unwrap().path())
            .filter(|path| path.extension().is_some_and(|suffix| suffix == "index"))
            .map(|path| fs::metadata(path).unwrap())
            .filter(|file| file.len() == 10_485_760)
            .collect();
        assert!(indexes.len() > 5);
        let allocated: u64 = indexes.iter().map(|file| file.blocks() * 512).sum();
        assert!(allocated < 1 << 20, "{allocated} bytes allocated");
        let about = fs::read_to_string(folder.path().join("about.properties")).unwrap();
        let killed: i64 = about.lines().find_map(|line| line.strip_prefix("killed.at=")).unwrap().parse().unwrap();
        let before = |file: &fs::Metadata| killed / 1000 - file.mtime();
        assert!(indexes.iter().all(|file| (0..600).contains(&before(file))));
    }

    #[test]
    fn junk_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        assert!(unpack(b"junk", folder.path()).is_err());
    }

    /// Returns an archive of one entry, with 3 bytes of content.
    fn archive_of(name: &str, kind: EntryType) -> Vec<u8> {
        let mut header = Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_entry_type(kind);
        header.set_mode(0o640);
        header.set_mtime(15);
        header.set_size(3);
        header.set_cksum();
        let mut builder = tar::Builder::new(Vec::new());
        builder.append(&header, &b"abc"[..]).unwrap();
        builder.into_inner().unwrap()
    }

    fn unpack_plain(archive: &[u8], folder: &Path) -> Result<(), DiskError> {
        unpack(&zstd::encode_all(archive, 1).unwrap(), folder)
    }

    #[test]
    fn links_and_names_outside_the_folder_are_refused() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("demo");
        fs::create_dir(&folder).unwrap();
        let outside = home.path().join("outside");
        for (name, kind) in [
            (outside.to_str().unwrap(), EntryType::Regular),
            ("../outside", EntryType::Regular),
            ("a/../../outside", EntryType::Directory),
            ("link", EntryType::Symlink),
        ] {
            let error = unpack_plain(&archive_of(name, kind), &folder).unwrap_err();
            assert_eq!(error.source.kind(), io::ErrorKind::InvalidData, "{name}");
        }
        assert!(!outside.exists());
    }

    #[test]
    fn a_torn_or_changed_archive_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let mut archive = archive_of("a", EntryType::Regular);
        unpack_plain(&archive, folder.path()).unwrap();
        assert_eq!(fs::metadata(folder.path().join("a")).unwrap().mode() & 0o777, 0o640);
        assert!(unpack_plain(&archive[..514], folder.path()).is_err());
        archive[0] = b'b';
        assert!(unpack_plain(&archive, folder.path()).is_err());
    }
}
