//! Keeps the stored scan of a segment valid when a job cuts off only bytes that come after the scanned batches.

use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Mutex;

use super::folder::{ScanFolder, record_name};
use super::record::{Checkpoint, ScanRecord, read_record};
use crate::disk::{DiskError, FileVersion, Storage};
use crate::engine::planning::scan_cache::lock;

/// The versions of each segment just before and after a job set its length.
#[derive(Debug, Default)]
pub(in crate::engine) struct Trims(Mutex<Vec<(FileVersion, FileVersion)>>);

impl Trims {
    /// Sets the length of a file, and notes that if it is a segment.
    pub(in crate::engine) fn set_len(&self, storage: &dyn Storage, path: &Path, len: u64) -> Result<(), DiskError> {
        let segment = path.extension().filter(|extension| *extension == "log");
        let version = || segment.and_then(|_| FileVersion::of(path));
        let before = version();
        storage.set_len(path, len)?;
        let versions = before.zip(version());
        lock(&self.0).extend(versions);
        Ok(())
    }

    /// Updates the records. The job must still hold its locks, so that no broker writes within the same clock tick.
    pub(in crate::engine) fn save(&self, state_dir: &Path) {
        if let Some(folder) = ScanFolder::open(state_dir) {
            for (before, after) in lock(&self.0).drain(..) {
                carry_over(&folder, before, after);
            }
        }
    }
}

fn carry_over(folder: &ScanFolder, before: FileVersion, after: FileVersion) -> Option<()> {
    let file = folder.dir.edit(&record_name(after)).ok()?;
    file.try_lock().ok()?;
    let bytes = read_record(&file)?;
    let mut record = ScanRecord::decode(&bytes)?;
    let checkpoint = Checkpoint {
        position: record.position_in(before).filter(|position| *position <= after.len)?,
        version: after.settled()?,
        nanos: 0,
        skipped: 0,
        evidence: &[],
        increment: &[],
    };
    let at = record.end.len;
    file.write_all_at(&record.end.checkpoint(&checkpoint), at).ok()
}
