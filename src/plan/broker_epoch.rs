//! Decides when the controller must stop trusting a broker's replicas.
//!
//! A broker that registers with the epoch of its last run stays an eligible leader replica, which the controller elects
//! without comparing logs. Kafka sends that epoch only if the clean shutdown marker of every log dir has it. So an
//! apply empties the marker of a log dir before it shortens a replica there, and an undo restores the epoch last. An
//! empty marker still spares the log dir a recovery.
//!
//! The rule follows from a plan's verdicts, so it holds for stored plans too.

use super::loss::ACCEPTED_LOSSES;
use super::{LogDirPlan, OnLoss, PartitionPlan, Step, Verdict};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, DirName, PartitionFile};

impl PartitionPlan {
    /// Checks whether the replica may lack records afterwards that the other replicas are meant to keep.
    ///
    /// Deleting the oldest segments does not count: such a replica rejoins the ISR without fetching them again.
    fn shortens_replica(&self) -> bool {
        let cuts = |step: &Step| step.removed_bytes() > 0 && PartitionFile::parse(&step.file).is_log();
        let is_short = || self.log_end_offset.is_some() && self.log_end_offset < self.high_watermark;
        let shortens = match &self.verdict {
            Verdict::Truncate(_) => true,
            Verdict::Ask(ask) => ask.accepted && ask.decided != OnLoss::Leave,
            Verdict::Salvage(salvage) => !salvage.lost_offsets().is_empty() || is_short(),
            Verdict::Recover => self.steps.iter().any(cuts),
            Verdict::Delete(_) => self.drops_replica(),
            Verdict::Nothing
            | Verdict::Mend
            | Verdict::TakeBack
            | Verdict::Move(_)
            | Verdict::Refused { .. }
            | Verdict::Unreadable { .. }
            | Verdict::Skipped { .. } => false,
        };
        shortens && {
            let name = DirName::parse(&self.dir_name);
            matches!(name, DirName::Normal(_)) && !name.is_cluster_metadata()
        }
    }
}

impl LogDirPlan {
    /// Checks whether the plan shortens a replica of this log dir, or allows the start with a short one.
    pub(crate) fn shortens_replica(&self) -> bool {
        self.mends.iter().any(|repair| repair.name() == ACCEPTED_LOSSES)
            || self.partitions.iter().any(PartitionPlan::shortens_replica)
    }

    /// Checks whether the log dir had a clean shutdown marker that may hold a broker epoch.
    fn has_broker_epoch(&self) -> bool {
        (self.stamps.iter()).any(|stamp| stamp.name == CLEAN_SHUTDOWN_MARKER && stamp.len > 0)
    }

    /// Checks whether the apply empties the clean shutdown marker before its first step.
    pub(crate) fn empties_marker(&self) -> bool {
        let is_removed_first = self.removes_marker && self.lowered.is_some();
        self.has_broker_epoch() && !is_removed_first && self.shortens_replica()
    }
}
