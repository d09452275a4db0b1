//! Stages the small new files of many partitions in one partition's directory until they are renamed.
//!
//! A file system places a file near its directory. One file in each of 2,000 directories costs a sync 2,700 writes; the
//! same files in 32 directories cost 150. krescue cannot use a directory of its own, because Kafka refuses to start
//! with an unknown directory in a log dir. After a kill, the next plan for the host partition removes the staged files.

use std::path::{Path, PathBuf};

use crate::disk::Inheritance;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::plan::{LogDirPlan, PartitionPlan, Step, StepAction, Verdict};
use crate::terms::Order;

/// The partitions that share one staging directory. More would grow the directory, and directories never shrink.
pub(super) const PARTITIONS_PER_STAGING_DIR: usize = 64;
/// The largest staged file, in bytes. A larger one is better placed near its own partition.
const MAX_STAGED_BYTES: u64 = 64 << 10;

/// One partition's share of another partition's directory.
#[derive(Debug)]
pub(super) struct StagingDir {
    dir: PathBuf,
    inheritance: Inheritance,
    /// Distinguishes this partition's file names from those of the others.
    number: usize,
}

impl StagingDir {
    /// Checks whether a file created here inherits the same attributes as one created in `dir`.
    pub(super) fn suits(&self, dir: &Path) -> bool {
        Inheritance::of(dir).is_ok_and(|own| own == self.inheritance)
    }

    /// Returns the staging path for a step's file; `None` if it is written in its own partition directory.
    pub(super) fn staged_path(&self, step: &Step) -> Option<PathBuf> {
        let name = || format!("{}.{}{TEMP_SUFFIX}", step.file, self.number);
        is_small_write(step).then(|| self.dir.join(name()))
    }
}

/// Returns a log dir's partitions with their staging directories, ordered by location on the volume. The assignment
/// depends only on the plan, so a resumed run reuses the files of the interrupted one.
pub(super) fn assign_staging_dirs(dir: &LogDirPlan) -> Vec<(&PartitionPlan, Option<StagingDir>)> {
    let (mut staged, others): (Vec<_>, Vec<_>) = dir.partitions.iter().partition(|log| can_share_staging_dir(log));
    let mut logs: Vec<_> = others.into_iter().map(|log| (log, None)).collect();
    // The last file by name is `partition.metadata`, which was created together with its directory.
    staged.order_by_key(|log| log.stamps.last().map(|stamp| stamp.inode));
    for group in staged.chunks_mut(PARTITIONS_PER_STAGING_DIR) {
        group.order_by_key(|log| &log.dir_name);
        // The last partition is the host: its directory is listed again before its steps, after the others' files have
        // left.
        let Some((host, guests)) = group.split_last() else {
            continue;
        };
        let dir = dir.path.join(&host.dir_name);
        let inheritance = Inheritance::of(&dir).ok();
        for (number, guest) in guests.iter().enumerate() {
            let staging = inheritance.clone().map(|inheritance| StagingDir { dir: dir.clone(), inheritance, number });
            logs.push((guest, staging));
        }
        logs.push((host, None));
    }
    logs
}

/// Checks whether a partition can share a staging directory. One that is moved or has stale temporary files cannot,
/// because its steps could affect the others' files.
fn can_share_staging_dir(log: &PartitionPlan) -> bool {
    let is_risky = |step: &Step| {
        step.file.ends_with(TEMP_SUFFIX) || matches!(step.action, StepAction::MoveDir { .. } | StepAction::RemoveDir)
    };
    log.verdict == Verdict::Recover && log.steps.iter().any(is_small_write) && !log.steps.iter().any(is_risky)
}

fn is_small_write(step: &Step) -> bool {
    matches!(&step.action, StepAction::Write { content, .. } if content.len <= MAX_STAGED_BYTES)
}
