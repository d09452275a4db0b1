//! Remembers the damage that scans have found, in `STATE/damage/` with one file for each partition.
//!
//! Startup does not read segments below the recovery point, and neither do `status`, `preflight` and `recover`. These
//! records let them report such damage anyway. A record counts only while the damaged bytes are still on disk.

use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::plan_store::{create_dirs, file_names};
use crate::disk::{DiskAction, DiskError, files};
use crate::format::file_name::DirName;
use crate::log::{DamagedPlace, Finding};
use crate::plan::{FileStamp, sha256};
use crate::terms::TopicPartition;

/// One damaged place or file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::engine) struct DamageRecord {
    /// The file as it was when the damage was found.
    pub(in crate::engine) file: FileStamp,
    pub(in crate::engine) subject: DamageSubject,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::engine) enum DamageSubject {
    /// A range of a segment. It is still damaged while its bytes have this CRC-32C.
    Place { place: DamagedPlace, checksum: u32 },
    /// A whole file. It is still damaged while it is unchanged. A missing index has the stamp of its segment.
    File(Finding),
}

#[derive(Debug, Serialize, Deserialize)]
struct DamageFile {
    dir_name: String,
    records: Vec<DamageRecord>,
}

#[derive(Debug)]
pub(in crate::engine) struct DamageStore {
    folder: PathBuf,
    is_writable: bool,
    /// The path and the records of each file. A partition has one for each log dir in which damage was found.
    files_by_dir_name: HashMap<String, Vec<(PathBuf, Vec<DamageRecord>)>>,
}

impl DamageStore {
    /// Reads all records. A file that cannot be read or parsed is skipped, and the next `verify` replaces it.
    pub(in crate::engine) fn open(state_dir: &Path, is_writable: bool) -> Self {
        let folder = state_dir.join("damage");
        let paths = file_names(&folder).unwrap_or_default().into_iter().map(|name| folder.join(name));
        let mut files_by_dir_name: HashMap<_, Vec<_>> = HashMap::new();
        for path in paths.filter(|path| path.extension().is_some_and(|extension| extension == "json")) {
            let bytes = fs::read(&path).unwrap_or_default();
            if let Ok(file) = serde_json::from_slice::<DamageFile>(&bytes) {
                files_by_dir_name.entry(file.dir_name).or_default().push((path, file.records));
            } else {
                tracing::debug!(target: "engine", ?path, "Skipped an unreadable damage record");
            }
        }
        Self { folder, is_writable, files_by_dir_name }
    }

    /// Returns the records of a partition from every log dir, so that they follow a partition that is moved.
    pub(in crate::engine) fn records(&self, dir_name: &str) -> impl Iterator<Item = &DamageRecord> {
        self.files_by_dir_name.get(dir_name).into_iter().flatten().flat_map(|(_, records)| records)
    }

    /// Returns the records that the next scan of this partition dir replaces.
    pub(in crate::engine) fn records_in(&self, log_dir: &Path, dir_name: &str) -> &[DamageRecord] {
        let mut damage_files = self.files_by_dir_name.get(dir_name).into_iter().flatten();
        let stored = damage_files.find(|(path, _)| *path == self.damage_file_path(log_dir, dir_name));
        stored.map_or(&[][..], |(_, records)| records)
    }

    fn damage_file_path(&self, log_dir: &Path, dir_name: &str) -> PathBuf {
        let name = sha256(log_dir.join(dir_name).as_os_str().as_encoded_bytes());
        self.folder.join(format!("{name}.json"))
    }

    /// Replaces the records of a partition dir. Writes nothing if they are unchanged or the store is read-only.
    pub(in crate::engine) fn save(
        &self,
        log_dir: &Path,
        dir_name: &str,
        records: Vec<DamageRecord>,
    ) -> Result<(), DiskError> {
        if !self.is_writable || self.records_in(log_dir, dir_name) == records {
            return Ok(());
        }
        let path = self.damage_file_path(log_dir, dir_name);
        if records.is_empty() {
            return files::remove_file(&path).map_err(DiskError::of(DiskAction::Remove, &path));
        }
        create_dirs(&self.folder)?;
        let content = DamageFile { dir_name: dir_name.to_owned(), records };
        let write = || files::replace_atomically(&path, &serde_json::to_vec(&content)?, files::PRIVATE_MODE);
        write().map_err(DiskError::of(DiskAction::Write, &path))
    }
}

pub(crate) fn damaged_partitions(state_dir: &Path) -> BTreeSet<TopicPartition> {
    let names = DamageStore::open(state_dir, false).files_by_dir_name.into_keys();
    names.filter_map(|name| DirName::parse(&name).partition().cloned()).collect()
}
