//! Keeps a file that has bad sectors, because no copy of it can be complete.
//!
//! The file gets a second name at the top of its log dir, where Kafka ignores it. A disk may read it again later. Until
//! then the name also keeps the file system from giving the bad sectors to another file.

use std::path::{Path, PathBuf};

use super::quarantine::{QuarantineDir, RangeBackup, RemovedRange};
use crate::disk::{DiskAction, DiskError, Ownership};
use crate::engine::read::file_owner::file_owner;
use crate::plan::SavedFile;

const PREFIX: &str = ".krescue-original-";

/// Checks whether `path` is the second name of a file with bad sectors.
pub(in crate::engine) fn is_original(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str());
    name.is_some_and(|name| name.starts_with(PREFIX))
}

impl QuarantineDir<'_> {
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

    fn keep(&self, cut: RemovedRange<'_>, log_dir: &Path) -> Result<RangeBackup, DiskError> {
        let stamp = cut.stamp;
        let path: PathBuf = log_dir.join(format!("{PREFIX}{}-{}", stamp.inode, stamp.name));
        if !self.storage.stat(&path).is_ok_and(|stat| stat.inode == stamp.inode) {
            self.storage.link(cut.path, &path)?;
        }
        let owner = Ownership::of(cut.path).map_err(DiskError::of(DiskAction::Stat, cut.path))?;
        let file = SavedFile {
            path: Some(path.clone()),
            len: stamp.len,
            hole: 0,
            sha256: None,
            mtime_ns: stamp.mtime_ns,
            owner: file_owner(&owner),
        };
        Ok(RangeBackup { file: self.root.map(|_| file), path: Some(path), sha256: None })
    }
}
