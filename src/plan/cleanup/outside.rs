//! How a plan holds deletions outside the partitions: files that are not Kafka's, and krescue's own backups.
//!
//! Each directory is a [`PartitionPlan`] of the log dir on its volume. Its name is the directory's absolute path with a
//! final `/`, which no partition can have. Other programs write to such a directory, so only the files that the steps
//! name belong to the plan.

use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use super::DeletionCost;
use crate::format::other_file::OtherFileKind;
use crate::log::UsageKind;
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan, Verdict};

/// Returns the name of `dir` in a plan.
pub(crate) fn outside_name(dir: &Path) -> String {
    format!("{}/", dir.display().to_string().trim_end_matches('/'))
}

/// Checks whether a log dir joined with the name in a plan leads outside the partitions.
pub(crate) fn is_outside_dir(path: &Path) -> bool {
    path.as_os_str().as_bytes().last() == Some(&b'/')
}

impl PartitionPlan {
    /// Checks whether this is a directory outside the partitions.
    pub(crate) fn is_outside(&self) -> bool {
        is_outside_dir(Path::new(&self.dir_name))
    }

    /// Checks whether the file `name` of its directory belongs to the plan.
    pub(crate) fn owns(&self, name: &str) -> bool {
        !self.is_outside() || self.steps.iter().any(|step| step.file == name)
    }

    /// Records that a deleted file may be another program's data. The stored format says so with an unknown loss.
    pub(crate) fn mark_unrecognized(&mut self) {
        if let Verdict::Delete(deletion) = &mut self.verdict {
            deletion.lost_offsets = None;
        }
    }

    /// Checks whether this deletes a file that may be another program's data.
    pub(crate) fn deletes_unrecognized(&self) -> bool {
        let Verdict::Delete(deletion) = &self.verdict else {
            return false;
        };
        if deletion.cost != DeletionCost::Leftover(UsageKind::Foreign) {
            return false;
        }
        // A stored plan of an earlier release has no mark.
        deletion.lost_offsets.is_none()
            || self.steps.iter().any(|step| OtherFileKind::of(&step.file) == OtherFileKind::Unknown)
    }

    /// Returns the hash of the plan whose backup this deletes.
    pub(crate) fn purged_plan(&self) -> Option<&str> {
        let own = DeletionCost::Leftover(UsageKind::Own);
        let is_backup = matches!(&self.verdict, Verdict::Delete(deletion) if deletion.cost == own);
        if !is_backup || !self.is_outside() {
            return None;
        }
        Path::new(&self.dir_name).file_name()?.to_str()
    }

    /// Checks whether a cleanup empties this replica, so that Kafka fetches it again.
    pub(crate) fn drops_replica(&self) -> bool {
        matches!(&self.verdict, Verdict::Delete(deletion) if deletion.cost == DeletionCost::Stray && !deletion.removes_dir)
    }
}

impl LogDirPlan {
    /// Returns the part of the plan that is outside the partitions, which depends on none of Kafka's files.
    pub(crate) fn outside_part(&self) -> Self {
        Self {
            partitions: self.partitions.iter().filter(|partition| partition.is_outside()).cloned().collect(),
            ..Self::empty(self.path.clone())
        }
    }
}

impl RecoveryPlan {
    /// Checks whether the plan neither changes nor depends on a file of Kafka, so that the broker can keep serving.
    pub(crate) fn is_outside_only(&self) -> bool {
        self.beside_broker
            && self.partitions().next().is_some()
            && self.log_dirs.iter().all(|dir| *dir == dir.outside_part())
    }

    /// Checks whether the plan moves a partition to another log dir.
    pub(crate) fn has_move(&self) -> bool {
        self.partitions().any(|log| matches!(log.verdict, Verdict::Move(_)))
    }

    /// Checks whether a cleanup deletes something that only a backup can bring back and that Kafka would have kept.
    pub(crate) fn deletes_kept_data(&self) -> bool {
        self.partitions().any(|log| {
            matches!(&log.verdict, Verdict::Delete(deletion) if match deletion.cost {
                DeletionCost::Records | DeletionCost::Leftover(UsageKind::Foreign) => true,
                DeletionCost::Stray => deletion.removes_dir,
                _ => false,
            })
        })
    }
}
