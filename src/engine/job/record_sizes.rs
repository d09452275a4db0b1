//! Estimates from above what a job writes to the state dir: its journal, its audit entries and its events.
//!
//! Each constant is the size of a JSON record without its paths, names and texts.

use std::path::Path;

use crate::plan::{PartitionPlan, Quarantine, Step, StepAction, Verdict};

/// The records of a job apart from those of its log dirs and partitions, and the last block of each file.
pub(in crate::engine) const JOB_BYTES: u64 = 16 << 10;
/// The records of a log dir and of its checkpoints.
pub(in crate::engine) const LOG_DIR_BYTES: u64 = 8 << 10;

const EVENT: usize = 80;
/// An audit entry with the user and the session, and the start of two journal lines.
const PARTITION: usize = 700;
const LOSS_ENTRY: usize = 400;
const AUDIT_STEP: usize = 170;
/// A backup in the journal, with a security label.
const SAVED_FILE: usize = 330;
/// The plan's hash, the stamp and the range in the path of a backup.
const BACKUP_NAME: usize = 120;
/// A stamp, with the name of a segment's file.
const STAMP: usize = 110;

/// Returns the size of the records of one partition.
pub(in crate::engine) fn partition_bytes(log_dir: &Path, log: &PartitionPlan, quarantine: Option<&Path>) -> u64 {
    let place = log_dir.as_os_str().len() + log.dir_name.len();
    let verdict = serde_json::to_vec(&log.verdict).map_or(0, |json| json.len());
    let state_event = EVENT + place + verdict;
    if !log.verdict.is_applied() || log.steps.is_empty() {
        return state_event as u64;
    }
    let of_step = |step: &Step| {
        let backup = quarantine.map_or(0, |root| match step.action {
            StepAction::Write { replaces: None, .. } | StepAction::Allocate { replaces: None, .. } => STAMP,
            _ => SAVED_FILE + 2 * (root.as_os_str().len() + place + step.file.len() + BACKUP_NAME),
        });
        EVENT + AUDIT_STEP + place + 2 * step.file.len() + step.reason.len() + backup
    };
    // A cleanup begins a journal line for each stage.
    let stages = log.steps.iter().filter(|step| step.after_sync || step.quarantine == Quarantine::Keep);
    let lines = match (&log.verdict, quarantine) {
        (Verdict::Delete(_), Some(_)) => stages.count() * (EVENT + place),
        _ => 0,
    };
    let steps: usize = log.steps.iter().map(of_step).sum();
    // A trial plan has no stamps. A segment has up to four files.
    let files = log.stamps.len().max(4 * log.segments.len());
    let stamps = quarantine.map_or(0, |_| files * STAMP);
    let losses = 1 + log.verdict.salvage().map_or(0, |salvage| salvage.lost_offsets().len());
    (2 * state_event + PARTITION + 4 * place + steps + lines + stamps + losses * LOSS_ENTRY) as u64
}
