//! Decides the *hand-over*, which is what a plan leaves for Kafka's next startup so that Kafka need not recover the
//! logs again: an empty last segment, and the clean shutdown marker.
//!
//! The marker also holds the broker epoch of the last run. A broker that registers with that epoch stays an eligible
//! leader replica, which the controller elects without comparing logs. Kafka sends the epoch only if the marker of
//! every log dir has it. So an apply empties the marker of a log dir before it shortens a replica there, and an undo
//! restores the epoch last. An empty marker still spares the log dir a recovery.
//!
//! Whether a replica is shortened is derived from the plan's verdicts and steps, so a stored plan needs no field for
//! it.

use std::collections::BTreeMap;

use super::loss::ACCEPTED_LOSSES;
use super::preflight::LogDirFacts;
use super::{LogDirPlan, OnLoss, PartitionPlan, Quarantine, Step, StepAction, StepContent, StopState, Verdict};
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, FileKind, LOG_START_CHECKPOINT, PartitionFile, segment_file_name,
};
use crate::terms::{KafkaVersion, Offset};

/// The first release that never writes an empty marker.
const MARKER_HAS_EPOCH: KafkaVersion = KafkaVersion::new(3, 7, 0);
/// How long Kafka may take from its last checkpoint to the marker, in ns.
const MARKER_DELAY_NS: i64 = 10_000_000_000;

impl PartitionPlan {
    /// Returns the base offset and the length of the last segment after the steps.
    pub(crate) fn final_segment(&self) -> Option<(Offset, u64)> {
        let mut files: BTreeMap<&str, u64> = self.stamps.iter().map(|stamp| (stamp.name.as_str(), stamp.len)).collect();
        for Step { file, action, .. } in &self.steps {
            match action {
                StepAction::Remove { .. } => files.remove(file.as_str()),
                StepAction::Rename { to } => files.remove(file.as_str()).and_then(|len| files.insert(to, len)),
                StepAction::SetLen { to: len, .. }
                | StepAction::Write { content: StepContent { len, .. }, .. }
                | StepAction::CopyPart { len, .. }
                | StepAction::Allocate { len, .. } => files.insert(file, *len),
                _ => None,
            };
        }
        let mut newest_first = files.into_iter().rev();
        newest_first.find_map(|(name, len)| Some((PartitionFile::parse(name).offset_of_kind(FileKind::Log)?, len)))
    }

    /// Adds the steps of a *roll*, which ends a recovered log with an empty segment. With the recovery point there,
    /// Kafka scans nothing else.
    ///
    /// The earlier steps have trimmed the indexes and written the snapshot at the log end. They are synced first, and
    /// the recovery point is written last, so a startup on any subset of the new files gives the same log.
    pub(crate) fn add_roll_steps(&mut self) {
        let Some((end, (base, _))) = self.log_end_offset.zip(self.final_segment()) else {
            return;
        };
        let names = new_segment_files(end);
        // Do nothing if the last segment is empty already, or if one of the new names exists. A resumed apply finds its
        // progress from the files that exist, which is ambiguous if a plan deletes a file and creates it again.
        if base >= end || self.stamps.iter().any(|stamp| names.contains(&stamp.name)) {
            return;
        }
        let mut after_sync = !self.steps.is_empty();
        self.steps.extend(names.map(|file| {
            let action = StepAction::Write { content: StepContent::new(Vec::new()), replaces: None };
            let step = Step::new(file, action, Quarantine::Regenerable, "Kafka scans only this empty segment");
            Step { after_sync: std::mem::take(&mut after_sync), ..step }
        }));
        if self.verdict == Verdict::Nothing {
            self.verdict = Verdict::Recover;
        }
    }

    /// Removes the steps of `add_roll_steps`, so that a plan which reuses this one can decide on the roll again.
    pub(crate) fn remove_roll_steps(&mut self) {
        let (Some(end), Some((earlier, last))) = (self.log_end_offset, self.steps.split_last_chunk::<3>()) else {
            return;
        };
        let writes =
            |(step, name): (&Step, String)| step.file == name && matches!(step.action, StepAction::Write { .. });
        if last.iter().zip(new_segment_files(end)).all(writes) {
            self.steps.truncate(earlier.len());
            if self.steps.is_empty() {
                self.verdict = Verdict::Nothing;
            }
        }
    }

    /// Checks whether the replica may lack records afterwards that the other replicas are meant to keep.
    ///
    /// Deleting the oldest segments does not count: such a replica rejoins the ISR without fetching them again.
    fn shortens_replica(&self) -> bool {
        let removes_log_bytes = |step: &Step| step.removed_bytes() > 0 && PartitionFile::parse(&step.file).is_log();
        let ends_below_high_watermark = || self.log_end_offset.is_some() && self.log_end_offset < self.high_watermark;
        // `Ask` is a log whose recovery deletes valid records. `accepted` says that the operator has chosen what to do,
        // and `Leave` keeps the damage in place. `drops_replica` is a cleanup that empties the replica.
        let shortens = match &self.verdict {
            Verdict::Truncate(_) => true,
            Verdict::Ask(ask) => ask.accepted && ask.decided != OnLoss::Leave,
            Verdict::Salvage(salvage) => !salvage.lost_offsets().is_empty() || ends_below_high_watermark(),
            Verdict::Recover => self.steps.iter().any(removes_log_bytes),
            Verdict::Delete(_) => self.drops_replica(),
            Verdict::Nothing
            | Verdict::Mend
            | Verdict::TakeBack
            | Verdict::Move(_)
            | Verdict::Refused { .. }
            | Verdict::Unreadable { .. }
            | Verdict::Skipped { .. } => false,
        };
        shortens && self.is_served_replica()
    }
}

fn new_segment_files(base_offset: Offset) -> [String; 3] {
    [FileKind::Log, FileKind::Index, FileKind::TimeIndex].map(|kind| segment_file_name(base_offset, kind))
}

impl LogDirPlan {
    /// Checks whether the log dir is clean because krescue marked it so.
    pub(crate) fn was_marked_by_krescue(&self, version: KafkaVersion) -> bool {
        self.stop == StopState::Clean && !self.was_closed_by_kafka(version)
    }

    /// Checks whether Kafka itself marked the last shutdown as clean. krescue's marker says nothing about lost writes.
    pub(crate) fn was_closed_by_kafka(&self, version: KafkaVersion) -> bool {
        let len_and_time = |name: &str| self.stamp(name).map(|stamp| (stamp.len, stamp.mtime_ns));
        self.stop == StopState::Clean && !has_marker_of_krescue(version, len_and_time)
    }

    /// Checks whether the plan shortens a replica of this log dir, or allows the start with a short one.
    pub(crate) fn shortens_replica(&self) -> bool {
        // `mends` change the log dir's top-level files. This one records that the operator accepts lost records.
        self.mends.iter().any(|repair| repair.name() == ACCEPTED_LOSSES)
            || self.partitions.iter().any(PartitionPlan::shortens_replica)
    }

    /// Checks whether the log dir had a clean shutdown marker that may hold a broker epoch.
    fn has_broker_epoch(&self) -> bool {
        (self.stamps.iter()).any(|stamp| stamp.name == CLEAN_SHUTDOWN_MARKER && stamp.len > 0)
    }

    /// Checks whether the apply empties the clean shutdown marker before its first step.
    pub(crate) fn empties_marker(&self) -> bool {
        // With `lowered` checkpoints, the apply removes the marker before its first step, so nothing is left to empty.
        let is_removed_first = self.removes_marker && self.lowered.is_some();
        self.has_broker_epoch() && !is_removed_first && self.shortens_replica()
    }
}

impl LogDirFacts {
    /// Checks whether the log dir has a clean shutdown marker that Kafka wrote, and not krescue.
    pub(crate) fn was_closed_by_kafka(&self, version: KafkaVersion) -> bool {
        self.is_clean()
            && !has_marker_of_krescue(version, |name| self.entry(name).map(|file| (file.len, file.mtime_ns)))
    }
}

/// Checks whether krescue wrote or emptied the marker. `stat` returns a file's length and modification time.
///
/// krescue's marker is empty. Kafka before 3.7 writes an empty one too, but right after the checkpoint of the log start
/// offsets. krescue's recovery does not write that checkpoint, so its marker is much newer.
fn has_marker_of_krescue(version: KafkaVersion, stat: impl Fn(&str) -> Option<(u64, i64)>) -> bool {
    let Some((0, marked_ns)) = stat(CLEAN_SHUTDOWN_MARKER) else {
        return false;
    };
    version >= MARKER_HAS_EPOCH
        || stat(LOG_START_CHECKPOINT).is_some_and(|(_, ns)| marked_ns.saturating_sub(ns) > MARKER_DELAY_NS)
}
