//! Where the small new files of a recovery wait for their rename: those of many logs in the dir of one.
//!
//! A file system puts a file near its dir, so one file in each of 2,000 dirs costs a sync 2,700 writes; in 32 dirs, 150. A dir
//! of krescue's own is no choice: Kafka does not boot beside it. What a kill leaves, the next plan of the shelf's log removes.

use std::path::{Path, PathBuf};

use crate::disk::Inheritance;
use crate::engine::planning::log_target::OWN_SUFFIX;
use crate::plan::{LogDirPlan, PartitionPlan, Step, StepAction, Verdict};

/// More would grow the dir, and dirs do not shrink.
pub(super) const LOGS_PER_SHELF: usize = 64;
/// Bytes up to which a file is shelved; a larger one is better off near its log.
const SMALL: u64 = 64 << 10;

/// One log's place in the dir of another.
#[derive(Debug)]
pub(super) struct Shelf {
    dir: PathBuf,
    inheritance: Inheritance,
    /// Tells this log's files from those of the others.
    number: usize,
}

impl Shelf {
    /// Says whether a file that is created here is like one that is created in `dir`.
    pub(super) fn suits(&self, dir: &Path) -> bool {
        Inheritance::of(dir).is_ok_and(|own| own == self.inheritance)
    }

    /// Returns where the file of a step waits; `None` if it belongs beside its log.
    pub(super) fn place(&self, step: &Step) -> Option<PathBuf> {
        let name = || format!("{}.{}{OWN_SUFFIX}", step.file, self.number);
        is_small_write(step).then(|| self.dir.join(name()))
    }
}

/// Returns a log dir's logs with their shelves, those that lie near each other on the volume one after the other. The same plan
/// gives the same places, so a run that goes on uses up what the one before left.
pub(super) fn by_shelf(dir: &LogDirPlan) -> Vec<(&PartitionPlan, Option<Shelf>)> {
    let (mut shelved, others): (Vec<_>, Vec<_>) =
        dir.partitions.iter().partition(|log| takes_part(log));
    let mut logs: Vec<_> = others.into_iter().map(|log| (log, None)).collect();
    // The last by name is `partition.metadata`, which was made with its dir.
    shelved.sort_by_key(|log| log.stamps.last().map(|stamp| stamp.inode));
    for neighbours in shelved.chunks_mut(LOGS_PER_SHELF) {
        neighbours.sort_by_key(|log| &log.dir_name);
        // The last one: its dir is listed again before its steps, when the others' files have left.
        let Some((host, guests)) = neighbours.split_last() else {
            continue;
        };
        let dir = dir.path.join(&host.dir_name);
        let inheritance = Inheritance::of(&dir).ok();
        for (number, guest) in guests.iter().enumerate() {
            let shelf = inheritance.clone().map(|inheritance| Shelf {
                dir: dir.clone(),
                inheritance,
                number,
            });
            logs.push((guest, shelf));
        }
        logs.push((host, None));
    }
    logs
}

/// A dir that moves, or whose leftovers are removed by name, would take others' files along.
fn takes_part(log: &PartitionPlan) -> bool {
    let is_risky = |step: &Step| {
        step.file.ends_with(OWN_SUFFIX)
            || matches!(
                step.action,
                StepAction::MoveDir { .. } | StepAction::RemoveDir
            )
    };
    log.verdict == Verdict::Recover
        && log.steps.iter().any(is_small_write)
        && !log.steps.iter().any(is_risky)
}

fn is_small_write(step: &Step) -> bool {
    matches!(&step.action, StepAction::Write { content, .. } if content.len <= SMALL)
}
