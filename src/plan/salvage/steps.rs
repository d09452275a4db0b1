//! Orders the file operations of a salvage, which rewrites segments in order to repair their damaged ranges.
//!
//! Kafka trusts an offset index that exists, and scans a segment whose index is missing. An index is therefore emptied
//! first, which fits both the old and the new segment. After any prefix of the steps, each segment is either as it was
//! or repaired, and Kafka loses no more than it would have lost before.

use std::collections::HashMap;

use super::{RangeRepair, Rewrite, RewritePart, Salvage, SalvageRefusal};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::log::Correction;
use crate::plan::{Quarantine, Step, StepAction, StepContent};
use crate::terms::{CommandLine, LeaderEpoch, Order};

/// An index or the epoch checkpoint, with its new contents.
#[derive(Debug, Clone)]
pub(crate) struct RebuiltFile {
    pub(crate) name: String,
    pub(crate) content: StepContent,
}

/// Returns the steps in three synced stages: empty the offset indexes and write the transaction indexes, rewrite the
/// segments, and write the other files. `len_of` returns the length of a file that exists.
pub(crate) fn salvage_steps(
    rewrites: &[Rewrite],
    files: &[RebuiltFile],
    len_of: impl Fn(&str) -> Option<u64>,
) -> Vec<Step> {
    let mut before_segments = Vec::new();
    let mut after_segments = Vec::new();
    for RebuiltFile { name, content } in files {
        let write = |replaces, reason| {
            Step::new(name, StepAction::Write { content: content.clone(), replaces }, Quarantine::Regenerable, reason)
        };
        match (PartitionFile::parse(name).kind(), len_of(name)) {
            (Some(FileKind::Index), Some(from)) => {
                let empty = StepAction::SetLen { from, to: 0 };
                let reason = "its entries may not fit the repaired segment";
                before_segments.extend((from > 0).then(|| Step::new(name, empty, Quarantine::Regenerable, reason)));
                after_segments.extend((content.len > 0).then(|| write(Some(0), "rebuilt for the repaired segment")));
            }
            (Some(FileKind::TxnIndex), len) => {
                before_segments.push(write(len, "lists the aborted transactions of its segment"));
            }
            (Some(_), len) => after_segments.push(write(len, "rebuilt for the repaired segment")),
            (None, len) => after_segments.push(write(len, "lists the leader epochs of the repaired batches")),
        }
    }
    let segments = rewrites.iter().map(|rewrite| {
        let action = StepAction::CopyPart {
            source: rewrite.file.clone(),
            start: 0,
            len: rewrite.parts.iter().map(RewritePart::size).sum(),
            replaces: len_of(&rewrite.file),
        };
        Step::new(&rewrite.file, action, Quarantine::Keep, "repair its damaged ranges")
    });
    let mut steps = Vec::new();
    for stage in [before_segments, segments.collect(), after_segments] {
        append_stage(&mut steps, stage);
    }
    steps
}

fn append_stage(steps: &mut Vec<Step>, mut stage: Vec<Step>) {
    if let Some(first) = stage.first_mut() {
        first.after_sync = !steps.is_empty();
    }
    steps.extend(stage);
}

/// Appends the steps of a recovery that was planned for the repaired files.
///
/// An apply makes all backups and new files before its first step, so a step on a file that salvage writes is merged
/// into that write.
pub(crate) fn append_recovery(steps: &mut Vec<Step>, recovery: Vec<Step>) -> Result<(), SalvageRefusal> {
    let last_step: HashMap<_, _> = steps.iter().enumerate().map(|(at, step)| (step.file.clone(), at)).collect();
    let mut unmerged: Vec<Step> = Vec::new();
    let mut needs_sync = false;
    for mut step in recovery {
        needs_sync |= step.after_sync;
        let salvage_step = last_step.get(&step.file).and_then(|at| steps.get_mut(*at));
        match (salvage_step.map(|salvage_step| &mut salvage_step.action), &step.action) {
            (None, StepAction::Remove { .. } | StepAction::SetLen { .. } | StepAction::Write { .. }) => {
                step.after_sync = std::mem::take(&mut needs_sync);
                unmerged.push(step);
            }
            (Some(StepAction::CopyPart { len, .. }), StepAction::SetLen { to, .. }) => *len = *to,
            (Some(StepAction::Write { content, .. }), StepAction::Write { content: new, .. }) => {
                content.clone_from(new);
            }
            _ => {
                let cause = format!("the recovery also has to change {}", step.file);
                let next = format!("Run {} first, then {}.", CommandLine::salvage(), CommandLine::recover());
                return Err(SalvageRefusal::new(cause, next));
            }
        }
    }
    append_stage(steps, unmerged);
    Ok(())
}

/// Returns the epochs without those that a startup took from a corrupt header, and with the true ones that it dropped.
///
/// `of_batches` are the epochs of the repaired batches. The result is `None` if the checkpoint needs no change.
pub(crate) fn repaired_epochs(
    salvage: &Salvage,
    checkpointed: &[EpochEntry],
    of_batches: &[EpochEntry],
) -> Option<Vec<EpochEntry>> {
    // A startup empties the checkpoint of a log without records.
    if checkpointed.is_empty() && salvage.ranges.iter().any(|range| matches!(range.repair, RangeRepair::Copy { .. })) {
        return Some(of_batches.to_vec()).filter(|entries| !entries.is_empty());
    }
    // The log now holds only the batches that fill a dropped range. If no epoch is known, they have epoch 0.
    if checkpointed.is_empty() && of_batches.is_empty() {
        let [start_offset, _] = salvage.ranges.first()?.offsets?;
        return Some(vec![EpochEntry { epoch: LeaderEpoch(0), start_offset }]);
    }
    // These are the wrong epochs that the salvage has corrected in batch headers.
    let corrupt: Vec<i32> = (salvage.ranges.iter())
        .filter_map(|range| match &range.repair {
            RangeRepair::Correct { corrections } => corrections.iter().find_map(|correction| match correction {
                Correction::LeaderEpoch { from, .. } => Some(*from),
                _ => None,
            }),
            _ => None,
        })
        .collect();
    if corrupt.is_empty() {
        return None;
    }
    let start = checkpointed.first()?.start_offset;
    let mut entries: Vec<EpochEntry> = checkpointed.to_vec();
    let is_real = |entry: &EpochEntry| of_batches.iter().any(|real| real.epoch == entry.epoch);
    entries.retain(|entry| !corrupt.contains(&entry.epoch.0) || is_real(entry));
    entries.extend(of_batches.iter().filter(|entry| entry.start_offset >= start));
    entries.order_by_key(|entry| (entry.epoch, entry.start_offset));
    entries.dedup_by_key(|entry| entry.epoch);
    let is_ascending = entries.is_sorted_by(|a, b| a.start_offset < b.start_offset);
    (is_ascending && entries != checkpointed).then_some(entries)
}
