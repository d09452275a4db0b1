//! Remembers the segments whose batches a recovery has skipped, so that they can be verified later. A recovery skips
//! batches if only the broker's process crashed. Each such segment has a file in `STATE/skipped/`.
//!
//! A job adds the records, and any later scan that reads a segment in full removes its record. One file for each
//! segment lets several processes do that without a lock.

use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::plan_store::create_dirs;
use crate::disk::{DiskAction, DiskError, RealStorage, Storage as _, files};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::plan::{HandOver, PartitionPlan, RecoveryPlan, sha256};
use crate::terms::{Offset, Order};

const FOLDER: &str = "skipped";

/// A segment with bytes that are not checked yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SkippedSegment {
    pub(crate) log_dir: PathBuf,
    pub(crate) dir_name: String,
    pub(crate) base_offset: Offset,
    pub(crate) bytes: u64,
}

impl SkippedSegment {
    fn segment_path(&self) -> PathBuf {
        self.log_dir.join(&self.dir_name).join(segment_file_name(self.base_offset, FileKind::Log))
    }

    fn record_path(&self, state_dir: &Path) -> PathBuf {
        let name = sha256(self.segment_path().as_os_str().as_encoded_bytes());
        state_dir.join(FOLDER).join(format!("{name}.json"))
    }

    fn is_segment_deleted(&self) -> bool {
        RealStorage.stat(&self.segment_path()).is_err_and(|error| error.is_not_found())
    }
}

#[derive(Debug)]
pub(crate) struct SkippedStore {
    state_dir: PathBuf,
    /// The records are sorted by partition dir name, for a binary search.
    records: Vec<SkippedSegment>,
}

impl SkippedStore {
    pub(crate) fn open(state_dir: &Path) -> Self {
        let entries = fs::read_dir(state_dir.join(FOLDER)).into_iter().flatten().flatten();
        let mut records: Vec<SkippedSegment> =
            entries.filter_map(|entry| serde_json::from_slice(&fs::read(entry.path()).ok()?).ok()).collect();
        records.order_by(|a, b| (&a.dir_name, a.base_offset).cmp(&(&b.dir_name, b.base_offset)));
        Self { state_dir: state_dir.to_owned(), records }
    }

    /// Returns the segments in `log_dirs` that still exist.
    pub(crate) fn unchecked_in(mut self, log_dirs: &[PathBuf]) -> Vec<SkippedSegment> {
        self.records.retain(|record| log_dirs.contains(&record.log_dir) && !record.is_segment_deleted());
        self.records
    }

    /// Records the segments that `plan` has skipped. A log dir without a hand-over (new recovery points or a clean
    /// shutdown marker) is left out, because Kafka scans those segments itself.
    pub(in crate::engine) fn add(state_dir: &Path, plan: &RecoveryPlan) -> Result<(), DiskError> {
        let mut records = Vec::new();
        for dir in plan.log_dirs.iter().filter(|dir| dir.hand_over != HandOver::None) {
            for partition in dir.partitions.iter().filter(|partition| partition.verdict.reaches_end()) {
                let skipped = partition.segments.iter().filter(|segment| segment.skipped_bytes() > 0);
                records.extend(skipped.map(|segment| SkippedSegment {
                    log_dir: dir.path.clone(),
                    dir_name: partition.dir_name.clone(),
                    base_offset: segment.base_offset,
                    bytes: segment.skipped_bytes(),
                }));
            }
        }
        if records.is_empty() {
            return Ok(());
        }
        let store = Self::open(state_dir);
        store.records.iter().filter(|record| record.is_segment_deleted()).for_each(|record| store.remove(record));
        create_dirs(&state_dir.join(FOLDER))?;
        for record in records {
            let path = record.record_path(state_dir);
            let written = serde_json::to_vec(&record).map_err(Into::into).and_then(|bytes| files::write(&path, bytes));
            written.map_err(DiskError::of(DiskAction::Write, &path))?;
        }
        Ok(())
    }

    /// Removes the records of the segments that the plan of a partition has read in full.
    pub(in crate::engine) fn remove_checked(&self, log_dir: &Path, plan: &PartitionPlan) {
        let first = self.records.partition_point(|record| record.dir_name < plan.dir_name);
        let records = self.records.iter().skip(first).take_while(|record| record.dir_name == plan.dir_name);
        for record in records.filter(|record| record.log_dir == log_dir) {
            let segment = plan.segments.iter().find(|segment| segment.base_offset == record.base_offset);
            if segment.is_some_and(|segment| segment.valid_bytes.is_some() && segment.skipped_bytes() == 0) {
                self.remove(record);
            }
        }
    }

    /// Deletes a record's file. A failure is ignored, because it only causes another check.
    fn remove(&self, record: &SkippedSegment) {
        let _ = files::remove_file(&record.record_path(&self.state_dir));
    }
}
