//! Backs up and restores the data that an apply deletes. The *quarantine* is the directory for these backups:
//! `QUARANTINE/PLAN/LOG-DIR/PARTITION-DIR/FILE~INODE-MTIME[~FROM-TO]`.
//!
//! A backup's name has the original's inode and modification time, so that a rerun finds the backups of a killed run.
//! *Regenerable* bytes are those that Kafka can rebuild, such as an index. If they are all zeros, they are not stored,
//! and the journal records their length.
//!
//! A file that has bad sectors is kept itself, because no copy of it can be complete. It gets a second name at the top
//! of its log dir, where Kafka ignores it. A disk may read it again later. Until then the name also keeps the file
//! system from giving the bad sectors to another file.

use std::path::{Path, PathBuf};

use crate::disk::{DiskAction, DiskError, Ownership, Storage, files, if_exists};
use crate::engine::EngineError;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_bytes::{hash_range, is_zeros, trailing_hole_bytes};
use crate::engine::read::file_metadata::{decode_owner, encode_owner};
use crate::plan::{FileStamp, Quarantine, SavedFile};

/// Hard-linked files above this size are not hashed, because the link keeps the original bytes.
const MAX_HASHED_LINK_BYTES: u64 = 64 << 20;

/// The start of the second name of a file with bad sectors.
const ORIGINAL_PREFIX: &str = ".krescue-original-";

/// The byte range that a step removes from a file.
#[derive(Debug, Clone, Copy)]
pub(in crate::engine) struct RemovedRange<'a> {
    pub(in crate::engine) path: &'a Path,
    /// The file's name, inode, length and modification time before the step.
    pub(in crate::engine) stamp: &'a FileStamp,
    pub(in crate::engine) from: u64,
    /// The end of the range (exclusive). It is before the end of the file for the second of two truncations.
    pub(in crate::engine) until: u64,
    /// Whether the file is modified in place, which would also modify a hard link to it.
    pub(in crate::engine) is_modified_in_place: bool,
    /// Whether the bytes are irreplaceable or regenerable.
    pub(in crate::engine) quarantine: Quarantine,
}

impl RemovedRange<'_> {
    fn is_whole(&self) -> bool {
        self.from == 0 && self.until >= self.stamp.len
    }

    /// Returns the record of the whole file, still without a backup. It takes its owner from the file `model`.
    fn saved_file(&self, model: &Path) -> Result<SavedFile, DiskError> {
        let owner = encode_owner(&Ownership::of(model).map_err(DiskError::of(DiskAction::Stat, model))?);
        Ok(SavedFile { path: None, len: self.stamp.len, hole: 0, sha256: None, mtime_ns: self.stamp.mtime_ns, owner })
    }

    fn can_be_linked(&self) -> bool {
        !self.is_modified_in_place && self.is_whole()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::engine) struct RangeBackup {
    /// The record that an undo needs; `None` without a quarantine.
    pub(in crate::engine) saved_file: Option<SavedFile>,
    /// The path of the backup; `None` without a quarantine, and for regenerable zeros.
    pub(in crate::engine) path: Option<PathBuf>,
    /// The SHA-256 of the range in lower-case hex. It is `None` for regenerable zeros, for a large hard-linked file,
    /// and for an index that ends in a hole.
    pub(in crate::engine) sha256: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BackupMethod {
    Linked,
    Copied,
    /// The range is all zeros and is stored as a sparse file.
    Hole,
    /// The range is the zeros at the end of a preallocated index. Only its length is recorded.
    LengthOnly,
}

/// The quarantine of one apply. Without a root, removed bytes are only hashed.
#[derive(Clone, Copy)]
pub(in crate::engine) struct QuarantineDir<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    /// The plan's folder, which is named after its hash.
    pub(in crate::engine) root: Option<&'a Path>,
}

impl QuarantineDir<'_> {
    /// Backs up a range as a hard link, a copy, or only a length if it is all zeros. A copy is hashed on both sides, to
    /// catch a faulty disk. The backup is durable only after the quarantine's volume is synced.
    pub(in crate::engine) fn back_up(&self, range: RemovedRange<'_>) -> Result<RangeBackup, DiskError> {
        if !range.is_modified_in_place && range.path.is_symlink() {
            return self.back_up_symlink(range);
        }
        let hash_until = |until| hash_range(self.storage, range.path, range.from, until);
        let Some(root) = self.root else {
            return Ok(RangeBackup { saved_file: None, path: None, sha256: Some(hash_until(range.until)?) });
        };
        let target = backup_path(root, range);
        let len = range.until.saturating_sub(range.from);
        let is_all_zeros = !range.can_be_linked() && is_zeros(self.storage, range.path, range.from, range.until)?;
        // The active segment's indexes are preallocated with 10 MiB each, and so is its log with `log.preallocate`.
        let may_be_preallocated = range.is_modified_in_place || range.quarantine == Quarantine::Regenerable;
        let hole = if may_be_preallocated && !is_all_zeros {
            trailing_hole_bytes(self.storage, range.path, range.until)?.min(len)
        } else {
            0
        };
        // An earlier run may have made the backup already.
        let method = match self.storage.stat(&target) {
            Ok(stat) if stat.len == len && stat.inode == range.stamp.inode && !range.is_modified_in_place => {
                BackupMethod::Linked
            }
            Ok(stat) if stat.len == len => BackupMethod::Copied,
            _ => self.link_or_copy(range, is_all_zeros, hole, &target)?,
        };
        let data_hash = match method {
            BackupMethod::LengthOnly => None,
            BackupMethod::Linked if len > MAX_HASHED_LINK_BYTES => None,
            BackupMethod::Linked | BackupMethod::Hole => Some(hash_until(range.until - hole)?),
            BackupMethod::Copied => {
                let hash = hash_until(range.until - hole)?;
                if hash_range(self.storage, &target, 0, len - hole)? != hash {
                    let error = std::io::Error::other("the disk returned different bytes on a second read");
                    return Err(DiskError::new(DiskAction::Copy, range.path, error).at(range.from));
                }
                Some(hash)
            }
        };
        let mut file = SavedFile { len, hole, ..range.saved_file(range.path)? };
        tracing::debug!(target: "engine", path = ?range.path, from = range.from, len, ?method, "Backed up a range");
        // An undo restores zeros from their length alone.
        if matches!(method, BackupMethod::Linked | BackupMethod::Copied) {
            file.path = Some(target.clone());
            file.sha256.clone_from(&data_hash);
        }
        // The audit log gets the hash of the whole range, with the hole at its end.
        let sha256 = match range.quarantine {
            _ if hole == 0 => data_hash,
            Quarantine::Keep => Some(hash_until(range.until)?),
            Quarantine::Regenerable => None,
        };
        Ok(RangeBackup { saved_file: Some(file), path: (method != BackupMethod::LengthOnly).then_some(target), sha256 })
    }

    /// Backs up a symbolic link that is deleted or replaced. Its target stays where it is, and is not read.
    fn back_up_symlink(&self, range: RemovedRange<'_>) -> Result<RangeBackup, DiskError> {
        let path = self.root.map(|root| backup_path(root, range));
        if let Some(target) = path.as_ref().filter(|target| !target.is_symlink()) {
            self.storage.create_dir(target.parent().unwrap_or(target))?;
            files::copy_link(range.path, target).map_err(DiskError::of(DiskAction::Copy, range.path))?;
        }
        let dir = range.path.parent().unwrap_or(range.path);
        let file = SavedFile { path: path.clone(), len: range.until, ..range.saved_file(dir)? };
        Ok(RangeBackup { saved_file: self.root.map(|_| file), path, sha256: None })
    }

    /// Hard-links a whole file, or copies the range. Zeros take no space, nor do the last `hole` bytes.
    fn link_or_copy(
        &self,
        range: RemovedRange<'_>,
        is_all_zeros: bool,
        hole: u64,
        target: &Path,
    ) -> Result<BackupMethod, DiskError> {
        let len = range.until.saturating_sub(range.from);
        if is_all_zeros && range.quarantine == Quarantine::Regenerable {
            return Ok(BackupMethod::LengthOnly);
        }
        if let Some(parent) = target.parent() {
            self.storage.create_dir(parent)?;
        }
        // If the link fails (another file system, or no link support), copy instead.
        if range.can_be_linked() && self.storage.link(range.path, target).is_ok() {
            return Ok(BackupMethod::Linked);
        }
        let temp = with_suffix(target, TEMP_SUFFIX);
        let (method, hole) = if is_all_zeros { (BackupMethod::Hole, len) } else { (BackupMethod::Copied, hole) };
        if let Err(error) = copy(self.storage, range.path, range.from, len, hole, &temp) {
            // Do not leave a partial copy on a volume that may be full.
            let _ = self.storage.remove(&temp);
            return Err(error);
        }
        self.storage.sync_file(&temp)?;
        self.storage.rename(&temp, target)?;
        Ok(method)
    }

    /// Backs up a range of a file in `log_dir`. If the file has a bad sector and is replaced whole, it is kept instead.
    pub(in crate::engine) fn back_up_or_keep_original(
        &self,
        range: RemovedRange<'_>,
        log_dir: &Path,
    ) -> Result<RangeBackup, DiskError> {
        match self.back_up(range) {
            Err(error) if !range.is_modified_in_place && self.is_still_bad(&error, range.path) => {
                self.keep_original(range, log_dir)
            }
            backup => backup,
        }
    }

    /// Checks whether `error` is a bad sector of `path` that a second read finds too.
    fn is_still_bad(&self, error: &DiskError, path: &Path) -> bool {
        let position = error.position.map_or(0, |position| position.0);
        error.is_bad_sector()
            && error.path == path
            && (self.storage.open(path)).is_ok_and(|file| file.fill(&mut vec![0; 1 << 20], position).is_err())
    }

    /// Gives a file with bad sectors a second name at the top of `log_dir`, and returns that as its backup.
    fn keep_original(&self, range: RemovedRange<'_>, log_dir: &Path) -> Result<RangeBackup, DiskError> {
        let stamp = range.stamp;
        let path: PathBuf = log_dir.join(format!("{ORIGINAL_PREFIX}{}-{}", stamp.inode, stamp.name));
        if !self.storage.stat(&path).is_ok_and(|stat| stat.inode == stamp.inode) {
            self.storage.link(range.path, &path)?;
        }
        let file = SavedFile { path: Some(path.clone()), ..range.saved_file(range.path)? };
        Ok(RangeBackup { saved_file: self.root.map(|_| file), path: Some(path), sha256: None })
    }
}

/// Creates `to` from `len` bytes of `from`, starting at `position`. The last `hole` bytes become a hole.
fn copy(storage: &dyn Storage, from: &Path, position: u64, len: u64, hole: u64, to: &Path) -> Result<(), DiskError> {
    storage.copy_range(from, position, len.saturating_sub(hole), to)?;
    if hole > 0 {
        storage.set_len(to, len)?;
    }
    Ok(())
}

/// Restores a backup to a temporary path with its old owner, mode and modification time. The caller renames it.
pub(in crate::engine) fn restore_to_temp(
    storage: &dyn Storage,
    backup: &SavedFile,
    temp: &Path,
) -> Result<(), EngineError> {
    // Remove the file of a killed run first, because a link would not replace it.
    if_exists(storage.remove(temp))?;
    let owner = decode_owner(&backup.owner);
    let Some(source) = &backup.path else {
        storage.write_file(temp, b"", &owner)?;
        storage.set_len(temp, backup.len)?;
        return Ok(storage.set_mtime(temp, backup.mtime_ns)?);
    };
    if is_symlink_backup(backup) {
        return Ok(files::copy_link(source, temp).map_err(DiskError::of(DiskAction::Copy, source))?);
    }
    verify_backup(storage, backup)?;
    let stat = storage.stat(source)?;
    // A link would share these attributes with the backup, so it works only if they are the original's.
    let has_old_attributes =
        stat.mtime_ns == backup.mtime_ns && stat.uid == owner.uid && stat.gid == owner.gid && stat.mode == owner.mode;
    if has_old_attributes && storage.link(source, temp).is_ok() {
        return Ok(());
    }
    copy(storage, source, 0, backup.len, backup.hole, temp)?;
    storage.set_owner(temp, &owner)?;
    Ok(storage.set_mtime(temp, backup.mtime_ns)?)
}

fn is_symlink_backup(backup: &SavedFile) -> bool {
    backup.sha256.is_none() && backup.path.as_ref().is_some_and(|path| path.is_symlink())
}

pub(in crate::engine) fn verify_backup(storage: &dyn Storage, backup: &SavedFile) -> Result<(), EngineError> {
    if is_symlink_backup(backup) {
        return Ok(());
    }
    let Some(path) = &backup.path else { return Ok(()) };
    let len = storage.stat(path)?.len;
    if len != backup.len {
        let cause = format!("it has {len} bytes, not {}", backup.len);
        return Err(EngineError::damaged(path, &cause));
    }
    let Some(sha256) = &backup.sha256 else { return Ok(()) };
    // The hash leaves out the hole at the end.
    let data_len = len.saturating_sub(backup.hole);
    let is_intact = hash_range(storage, path, 0, data_len)? == *sha256
        && (backup.hole == 0 || is_zeros(storage, path, data_len, len)?);
    if is_intact { Ok(()) } else { Err(EngineError::damaged(path, "its content does not match its hash")) }
}

fn backup_path(root: &Path, range: RemovedRange<'_>) -> PathBuf {
    let mut path = root.to_owned();
    // The quarantine mirrors the absolute path of the original.
    let parent = range.path.parent().unwrap_or(Path::new(""));
    path.extend(parent.components().filter_map(|part| match part {
        std::path::Component::Normal(name) => Some(name),
        _ => None,
    }));
    let stamp = range.stamp;
    let name = format!("{}~{}-{}", stamp.name, stamp.inode, stamp.mtime_ns);
    path.push(if range.is_whole() { name } else { format!("{name}~{}-{}", range.from, range.until) });
    path
}

pub(in crate::engine) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// Checks whether `path` is the second name of a file with bad sectors.
pub(in crate::engine) fn is_kept_original(path: &Path) -> bool {
    path.file_name().and_then(|name| name.to_str()).is_some_and(|name| name.starts_with(ORIGINAL_PREFIX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::RealStorage;
    use crate::plan::sha256;

    fn stamp_of(path: &Path) -> FileStamp {
        let stat = RealStorage.stat(path).unwrap();
        FileStamp {
            name: path.file_name().unwrap().to_str().unwrap().to_owned(),
            inode: stat.inode,
            len: stat.len,
            mtime_ns: stat.mtime_ns,
        }
    }

    #[test]
    fn a_tail_is_copied_a_whole_file_is_linked_and_a_rerun_changes_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("0.log");
        std::fs::write(&path, b"good and bad").unwrap();
        let stamp = stamp_of(&path);
        let root = dir.path().join("quarantine");
        let quarantine = QuarantineDir { storage: &RealStorage, root: Some(&root) };
        let cut = |from| RemovedRange {
            path: &path,
            stamp: &stamp,
            from,
            until: stamp.len,
            is_modified_in_place: from > 0,
            quarantine: Quarantine::Keep,
        };
        let path_of = |kept: &RangeBackup| kept.saved_file.as_ref().unwrap().path.clone().unwrap();
        let tail = quarantine.back_up(cut(5)).unwrap();
        assert_eq!(std::fs::read(path_of(&tail)).unwrap(), b"and bad");
        assert_eq!(tail.sha256, Some(sha256(b"and bad")));
        assert_eq!(quarantine.back_up(cut(5)).unwrap(), tail);
        let middle = RemovedRange { until: 8, ..cut(5) };
        let middle = quarantine.back_up(middle).unwrap();
        assert_eq!(std::fs::read(path_of(&middle)).unwrap(), b"and");
        assert_eq!(middle.sha256, Some(sha256(b"and")));
        let whole = quarantine.back_up(cut(0)).unwrap();
        let kept = RealStorage.stat(&path_of(&whole)).unwrap();
        assert_eq!(kept.inode, stamp.inode);
        assert_eq!(quarantine.back_up(cut(0)).unwrap(), whole);
        let none = QuarantineDir { storage: &RealStorage, root: None };
        let kept = none.back_up(cut(5)).unwrap();
        assert_eq!((kept.saved_file, kept.sha256), (None, tail.sha256));
    }

    #[test]
    fn a_backup_is_restored_with_its_mtime_and_mode_and_damage_is_detected() {
        use std::os::unix::fs::PermissionsExt as _;
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("0.index");
        std::fs::write(&path, [7; 64]).unwrap();
        RealStorage.set_len(&path, 1 << 20).unwrap();
        let mode = std::fs::Permissions::from_mode(0o640);
        std::fs::set_permissions(&path, mode).unwrap();
        RealStorage.set_mtime(&path, 1_700_000_000_123_456_789).unwrap();
        let stamp = stamp_of(&path);
        let root = dir.path().join("quarantine");
        let quarantine = QuarantineDir { storage: &RealStorage, root: Some(&root) };
        let cut = |from, is_modified_in_place| RemovedRange {
            path: &path,
            stamp: &stamp,
            from,
            until: stamp.len,
            is_modified_in_place,
            quarantine: Quarantine::Regenerable,
        };
        let zeros = quarantine.back_up(cut(64, true)).unwrap().saved_file.unwrap();
        assert_eq!((zeros.path, zeros.len), (None, (1 << 20) - 64));
        let hole = quarantine.back_up(RemovedRange { quarantine: Quarantine::Keep, ..cut(64, true) });
        let hole = hole.unwrap();
        assert_eq!(hole.saved_file.unwrap().path, None);
        let found = RealStorage.stat(&hole.path.unwrap()).unwrap();
        assert_eq!((found.len, found.allocated), ((1 << 20) - 64, 0));
        for is_modified_in_place in [false, true] {
            let mut kept = quarantine.back_up(cut(0, is_modified_in_place)).unwrap().saved_file.unwrap();
            let place = RealStorage.stat(kept.path.as_ref().unwrap()).unwrap();
            assert!(kept.hole > 1 << 19 && place.allocated < 1 << 19);
            if is_modified_in_place {
                // A copy on another file system.
                let copy = dir.path().join("copy");
                std::fs::copy(kept.path.unwrap(), &copy).unwrap();
                kept.path = Some(copy);
            }
            let back = dir.path().join("back");
            restore_to_temp(&RealStorage, &kept, &back).unwrap();
            let found = RealStorage.stat(&back).unwrap();
            assert_eq!(std::fs::read(&back).unwrap(), std::fs::read(&path).unwrap());
            assert_eq!((found.mode, found.mtime_ns), (0o640, stamp.mtime_ns));
            assert_eq!(found.inode == stamp.inode, !is_modified_in_place);
            if is_modified_in_place {
                // Damage once in the entries and once in the hole.
                for at in [0, 1 << 19] {
                    let mut bytes = std::fs::read(&path).unwrap();
                    bytes[at] = 8;
                    std::fs::write(kept.path.as_ref().unwrap(), bytes).unwrap();
                    let error = restore_to_temp(&RealStorage, &kept, &back).unwrap_err();
                    assert!(error.to_string().contains("does not match its hash"));
                }
            }
        }
    }
}
