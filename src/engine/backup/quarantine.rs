//! Backs up and restores the data that an apply deletes: `QUARANTINE/PLAN/LOG-DIR/PARTITION-DIR/FILE~STATE[~FROM-TO]`.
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
use crate::engine::read::file_bytes::{hash_range, hole_at_end, is_zeros};
use crate::engine::read::file_metadata::{file_owner, ownership};
use crate::plan::{FileStamp, Quarantine, SavedFile};

/// Hard-linked files above this size are not hashed, because the link keeps the original bytes.
const MAX_HASHED_LINK: u64 = 64 << 20;

/// The start of the second name of a file with bad sectors.
const ORIGINAL_PREFIX: &str = ".krescue-original-";

/// The byte range that a step removes from a file.
#[derive(Debug, Clone, Copy)]
pub(in crate::engine) struct RemovedRange<'a> {
    pub(in crate::engine) path: &'a Path,
    /// The file's stamp before the step.
    pub(in crate::engine) stamp: &'a FileStamp,
    pub(in crate::engine) from: u64,
    /// The end of the range (exclusive). It is before the end of the file for the second of two truncations.
    pub(in crate::engine) until: u64,
    /// Whether the file is modified in place, which would also modify a hard link to it.
    pub(in crate::engine) in_place: bool,
    /// Whether the bytes are irreplaceable or regenerable.
    pub(in crate::engine) quarantine: Quarantine,
}

impl RemovedRange<'_> {
    fn is_whole(&self) -> bool {
        self.from == 0 && self.until >= self.stamp.len
    }

    /// Returns the record of the whole file, still without a backup. It takes its owner from the file `model`.
    fn saved_file(&self, model: &Path) -> Result<SavedFile, DiskError> {
        let owner = file_owner(&Ownership::of(model).map_err(DiskError::of(DiskAction::Stat, model))?);
        Ok(SavedFile { path: None, len: self.stamp.len, hole: 0, sha256: None, mtime_ns: self.stamp.mtime_ns, owner })
    }

    fn can_be_linked(&self) -> bool {
        !self.in_place && self.is_whole()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::engine) struct RangeBackup {
    /// The record that an undo needs; `None` without a quarantine.
    pub(in crate::engine) file: Option<SavedFile>,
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
    Nothing,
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
    pub(in crate::engine) fn back_up(&self, cut: RemovedRange<'_>) -> Result<RangeBackup, DiskError> {
        if !cut.in_place && cut.path.is_symlink() {
            return self.back_up_link(cut);
        }
        let hash_until = |until| hash_range(self.storage, cut.path, cut.from, until);
        let Some(root) = self.root else {
            return Ok(RangeBackup { file: None, path: None, sha256: Some(hash_until(cut.until)?) });
        };
        let target = backup_path(root, cut);
        let len = cut.until.saturating_sub(cut.from);
        let zeros = !cut.can_be_linked() && is_zeros(self.storage, cut.path, cut.from, cut.until)?;
        // The active segment's indexes are preallocated with 10 MiB each, and so is its log with `log.preallocate`.
        let hole = if !zeros && (cut.in_place || cut.quarantine == Quarantine::Regenerable) {
            hole_at_end(self.storage, cut.path, cut.until)?.min(len)
        } else {
            0
        };
        let hash = || hash_until(cut.until - hole);
        let taken = match self.storage.stat(&target) {
            Ok(stat) if stat.len != len => self.link_or_copy(cut, zeros, hole, &target)?,
            Ok(stat) if stat.inode == cut.stamp.inode && !cut.in_place => BackupMethod::Linked,
            Ok(_) => BackupMethod::Copied,
            Err(_) => self.link_or_copy(cut, zeros, hole, &target)?,
        };
        let sha256 = match taken {
            BackupMethod::Nothing => None,
            BackupMethod::Linked if len > MAX_HASHED_LINK => None,
            BackupMethod::Linked | BackupMethod::Hole => Some(hash()?),
            BackupMethod::Copied => {
                let hash = hash()?;
                if hash_range(self.storage, &target, 0, len - hole)? != hash {
                    let text = "the disk returned different bytes on a second read";
                    let error = std::io::Error::other(text);
                    return Err(DiskError::new(DiskAction::Copy, cut.path, error).at(cut.from));
                }
                Some(hash)
            }
        };
        let saved = cut.saved_file(cut.path)?;
        tracing::debug!(target: "engine", path = ?cut.path, from = cut.from, len, method = ?taken, "Backed up a range");
        let is_zeros = matches!(taken, BackupMethod::Nothing | BackupMethod::Hole);
        Ok(RangeBackup {
            file: Some(SavedFile {
                path: (!is_zeros).then(|| target.clone()),
                len,
                hole,
                sha256: if is_zeros { None } else { sha256.clone() },
                ..saved
            }),
            path: (taken != BackupMethod::Nothing).then_some(target),
            sha256: match cut.quarantine {
                _ if hole == 0 => sha256,
                Quarantine::Keep => Some(hash_until(cut.until)?),
                Quarantine::Regenerable => None,
            },
        })
    }

    /// Keeps a link that is deleted or replaced. Its target stays where it is, and is not read.
    fn back_up_link(&self, cut: RemovedRange<'_>) -> Result<RangeBackup, DiskError> {
        let path = self.root.map(|root| backup_path(root, cut));
        if let Some(target) = path.as_ref().filter(|target| !target.is_symlink()) {
            self.storage.create_dir(target.parent().unwrap_or(target))?;
            files::copy_link(cut.path, target).map_err(DiskError::of(DiskAction::Copy, cut.path))?;
        }
        let dir = cut.path.parent().unwrap_or(cut.path);
        let file = SavedFile { path: path.clone(), len: cut.until, ..cut.saved_file(dir)? };
        Ok(RangeBackup { file: self.root.map(|_| file), path, sha256: None })
    }

    /// Hard-links a whole file, or copies the range. Zeros take no space.
    fn link_or_copy(
        &self,
        cut: RemovedRange<'_>,
        zeros: bool,
        hole: u64,
        target: &Path,
    ) -> Result<BackupMethod, DiskError> {
        let len = cut.until.saturating_sub(cut.from);
        if zeros && cut.quarantine == Quarantine::Regenerable {
            return Ok(BackupMethod::Nothing);
        }
        if let Some(parent) = target.parent() {
            self.storage.create_dir(parent)?;
        }
        // If the link fails (another file system, or no link support), copy instead.
        if cut.can_be_linked() && self.storage.link(cut.path, target).is_ok() {
            return Ok(BackupMethod::Linked);
        }
        let temp = with_suffix(target, TEMP_SUFFIX);
        let (taken, hole) = if zeros { (BackupMethod::Hole, len) } else { (BackupMethod::Copied, hole) };
        let copied = copy(self.storage, cut.path, cut.from, len, hole, &temp);
        if copied.is_err() {
            // Do not leave a partial copy on a volume that may be full.
            let _ = self.storage.remove(&temp);
        }
        copied?;
        self.storage.sync_file(&temp)?;
        self.storage.rename(&temp, target)?;
        Ok(taken)
    }

    /// Backs up a range of a file in `log_dir`. If the file has a bad sector and is replaced whole, it is kept instead.
    pub(in crate::engine) fn back_up_or_keep(
        &self,
        cut: RemovedRange<'_>,
        log_dir: &Path,
    ) -> Result<RangeBackup, DiskError> {
        match self.back_up(cut) {
            Err(error) if !cut.in_place && self.is_lasting(&error, cut.path) => self.keep(cut, log_dir),
            backup => backup,
        }
    }

    /// Checks whether `error` is a bad sector of `path` that a second read finds too.
    fn is_lasting(&self, error: &DiskError, path: &Path) -> bool {
        let position = error.position.map_or(0, |position| position.0);
        error.is_bad_sector()
            && error.path == path
            && (self.storage.open(path)).is_ok_and(|file| file.fill(&mut vec![0; 1 << 20], position).is_err())
    }

    /// Gives a file with bad sectors a second name at the top of `log_dir`, and returns that as its backup.
    fn keep(&self, cut: RemovedRange<'_>, log_dir: &Path) -> Result<RangeBackup, DiskError> {
        let stamp = cut.stamp;
        let path: PathBuf = log_dir.join(format!("{ORIGINAL_PREFIX}{}-{}", stamp.inode, stamp.name));
        if !self.storage.stat(&path).is_ok_and(|stat| stat.inode == stamp.inode) {
            self.storage.link(cut.path, &path)?;
        }
        let file = SavedFile { path: Some(path.clone()), ..cut.saved_file(cut.path)? };
        Ok(RangeBackup { file: self.root.map(|_| file), path: Some(path), sha256: None })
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
    kept: &SavedFile,
    temp: &Path,
) -> Result<(), EngineError> {
    // Remove the file of a killed run first, because a link would not replace it.
    if_exists(storage.remove(temp))?;
    let owner = ownership(&kept.owner);
    let Some(source) = &kept.path else {
        storage.write_file(temp, b"", &owner)?;
        storage.set_len(temp, kept.len)?;
        return Ok(storage.set_mtime(temp, kept.mtime_ns)?);
    };
    if is_link(kept) {
        return Ok(files::copy_link(source, temp).map_err(DiskError::of(DiskAction::Copy, source))?);
    }
    verify_backup(storage, kept)?;
    let stat = storage.stat(source)?;
    let is_itself =
        stat.mtime_ns == kept.mtime_ns && (stat.uid, stat.gid, stat.mode) == (owner.uid, owner.gid, owner.mode);
    if is_itself && storage.link(source, temp).is_ok() {
        return Ok(());
    }
    copy(storage, source, 0, kept.len, kept.hole, temp)?;
    storage.set_owner(temp, &owner)?;
    Ok(storage.set_mtime(temp, kept.mtime_ns)?)
}

fn is_link(kept: &SavedFile) -> bool {
    kept.sha256.is_none() && kept.path.as_ref().is_some_and(|path| path.is_symlink())
}

/// Verifies the length and the hash of a backup.
pub(in crate::engine) fn verify_backup(storage: &dyn Storage, kept: &SavedFile) -> Result<(), EngineError> {
    if is_link(kept) {
        return Ok(());
    }
    let Some(path) = &kept.path else {
        return Ok(());
    };
    let len = storage.stat(path)?.len;
    if len != kept.len {
        let cause = format!("it has {len} bytes, not {}", kept.len);
        return Err(EngineError::damaged(path, &cause));
    }
    let hashed = len.saturating_sub(kept.hole);
    if let Some(sha256) = &kept.sha256
        && (hash_range(storage, path, 0, hashed)? != *sha256 || kept.hole > 0 && !is_zeros(storage, path, hashed, len)?)
    {
        return Err(EngineError::damaged(path, "its content does not match its hash"));
    }
    Ok(())
}

fn backup_path(root: &Path, cut: RemovedRange<'_>) -> PathBuf {
    let mut path = root.to_owned();
    // The quarantine mirrors the absolute path of the original.
    let parent = cut.path.parent().unwrap_or(Path::new(""));
    path.extend(parent.components().filter_map(|part| match part {
        std::path::Component::Normal(name) => Some(name),
        _ => None,
    }));
    let stamp = cut.stamp;
    let state = format!("{}~{}-{}", stamp.name, stamp.inode, stamp.mtime_ns);
    path.push(if cut.is_whole() { state } else { format!("{state}~{}-{}", cut.from, cut.until) });
    path
}

pub(in crate::engine) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// Checks whether `path` is the second name of a file with bad sectors.
pub(in crate::engine) fn is_original(path: &Path) -> bool {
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
            in_place: from > 0,
            quarantine: Quarantine::Keep,
        };
        let path_of = |kept: &RangeBackup| kept.file.as_ref().unwrap().path.clone().unwrap();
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
        assert_eq!((kept.file, kept.sha256), (None, tail.sha256));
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
        let cut = |from, in_place| RemovedRange {
            path: &path,
            stamp: &stamp,
            from,
            until: stamp.len,
            in_place,
            quarantine: Quarantine::Regenerable,
        };
        let zeros = quarantine.back_up(cut(64, true)).unwrap().file.unwrap();
        assert_eq!((zeros.path, zeros.len), (None, (1 << 20) - 64));
        let hole = quarantine.back_up(RemovedRange { quarantine: Quarantine::Keep, ..cut(64, true) });
        let hole = hole.unwrap();
        assert_eq!(hole.file.unwrap().path, None);
        let found = RealStorage.stat(&hole.path.unwrap()).unwrap();
        assert_eq!((found.len, found.allocated), ((1 << 20) - 64, 0));
        for in_place in [false, true] {
            let mut kept = quarantine.back_up(cut(0, in_place)).unwrap().file.unwrap();
            let place = RealStorage.stat(kept.path.as_ref().unwrap()).unwrap();
            assert!(kept.hole > 1 << 19 && place.allocated < 1 << 19);
            if in_place {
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
            assert_eq!(found.inode == stamp.inode, !in_place);
            if in_place {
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
