//! Plans the move of a whole replica to the quarantine.
//!
//! The directory and its topic id stay. Kafka finds an empty log there and refetches it from the leader. Segments are
//! removed from the end, so that any prefix of the steps leaves a log without gaps. Files that are not Kafka's stay.

use std::cmp::Reverse;

use super::Recovery;
use crate::format::file_name::{DirName, FileKind, PARTITION_METADATA, PartitionFile};
use crate::format::partition_metadata::PartitionMetadata;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::replicas::UNKNOWN_ISR;
use crate::plan::virtual_dir::{DirEntry, EntryKind};
use crate::plan::{Quarantine, Step, StepAction};
use crate::terms::{KafkaVersion, Offset, Order};

/// The order in which files are removed.
///
/// An incomplete `.swap` comes before the `.cleaned` that marks it as incomplete. Segments follow from last to first,
/// each `.log.swap` after the segments that it replaces. Indexes and snapshots follow once no segment is left. The
/// epochs come last, because a follower needs them to find where its log diverges from the leader's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    IncompleteSwaps,
    Cleaned,
    Deleted,
    Segment(Reverse<Offset>, u8),
    Rest,
    Epochs,
}

impl Recovery {
    /// Returns the reason why the replica cannot be moved to the quarantine, if there is one.
    pub(super) fn forbids_set_aside(&self) -> Option<String> {
        let inputs = &self.inputs;
        let Some(replicas) = &inputs.replicas else {
            return Some(UNKNOWN_ISR.to_owned());
        };
        if !matches!(DirName::parse(&self.dir_name), DirName::Normal(_)) {
            return Some("Kafka does not replicate into a directory with this name".to_owned());
        }
        if inputs.quarantine.is_none() && !self.is_redundant() {
            return Some("there is no quarantine, so no backup would remain".to_owned());
        }
        let in_the_way = self.listing.iter().find(|entry| {
            let parsed = PartitionFile::parse(&entry.stamp.name);
            entry.kind != EntryKind::File && matches!(parsed, PartitionFile::Segment { .. })
        });
        if let Some(entry) = in_the_way {
            return Some(format!("{} is not a regular file", entry.stamp.name));
        }
        if self.topic_id_is_bad() && inputs.version < KafkaVersion::new(3, 7, 1) {
            return Some("Kafka does not start without the partition's topic id".to_owned());
        }
        replicas.forbids_set_aside(inputs.now)
    }

    /// Checks whether the replica is undamaged, and its leader is proved to have all of it.
    fn is_redundant(&self) -> bool {
        self.state.loss.reasons.is_empty()
            && self.proof.zip(self.state.log_end_offset).is_some_and(|(proof, end)| proof.covers(end))
    }

    /// Returns whether `partition.metadata` exists but is malformed.
    fn topic_id_is_bad(&self) -> bool {
        match self.facts.file(PARTITION_METADATA) {
            Ok(Some(bytes)) => PartitionMetadata::parse(bytes).is_err(),
            _ => false,
        }
    }

    /// Returns the finding for a replica that is moved to the quarantine.
    pub(super) fn set_aside_finding(&self) -> Option<Finding> {
        let replicas = self.inputs.replicas.as_ref()?;
        let others = replicas.others_text()?;
        let leader = replicas.leader.map_or_else(|| "none".to_owned(), |id| format!("broker {id}"));
        let refetched = match (self.proof, self.inputs.high_watermark) {
            (Some(proof), Some(end)) if proof.covers(end) => "it after startup".to_owned(),
            (Some(proof), _) => format!("its records below offset {} after startup", proof.same_until()),
            (None, _) => "the leader's log, which is not proved to have the same records".to_owned(),
        };
        let (fate, keep) = match self.inputs.quarantine {
            Some(_) => ("moves to the quarantine", " Keep the quarantine until this replica is in sync again."),
            None => ("is deleted without a backup", ""),
        };
        let text = format!(
            "The whole replica {fate}, and Kafka refetches {refetched}. \
             This broker is not in the ISR. In sync {}: {others}. Leader: {leader}.",
            replicas.source(self.inputs.now)
        );
        let next = format!("Start this broker while an in-sync replica is up: {others}.{keep}");
        Some(Finding::new(FindingCode::DecisionTaken, Severity::Warning, text).next(next))
    }

    /// Returns the steps that move the replica to the quarantine.
    pub(super) fn set_aside_steps(&self) -> Vec<Step> {
        emptying_steps(&self.listing, self.topic_id_is_bad())
    }
}

/// Returns the steps that remove a log from its directory.
pub(crate) fn emptying_steps(listing: &[DirEntry], drops_topic_id: bool) -> Vec<Step> {
    let files = || {
        let files = listing.iter().filter(|entry| entry.kind == EntryKind::File);
        files.map(|entry| (&entry.stamp, PartitionFile::parse(&entry.stamp.name)))
    };
    let first_cleaned = files()
        .filter_map(|(_, parsed)| match parsed {
            PartitionFile::Cleaned { offset, .. } => Some(offset),
            _ => None,
        })
        .min();
    let turn = |parsed: &PartitionFile| match parsed {
        PartitionFile::Swap { offset, .. } if first_cleaned.is_some_and(|first| first <= *offset) => {
            Some(Stage::IncompleteSwaps)
        }
        PartitionFile::Cleaned { .. } => Some(Stage::Cleaned),
        PartitionFile::Deleted => Some(Stage::Deleted),
        PartitionFile::Segment { offset, kind: FileKind::Log } => Some(Stage::Segment(Reverse(*offset), 0)),
        PartitionFile::Swap { offset, kind: Some(FileKind::Log) } => Some(Stage::Segment(Reverse(*offset), 1)),
        PartitionFile::Segment { .. } | PartitionFile::Swap { .. } | PartitionFile::BadNumber => Some(Stage::Rest),
        PartitionFile::LeaderEpochCheckpoint => Some(Stage::Epochs),
        PartitionFile::PartitionMetadata if drops_topic_id => Some(Stage::Rest),
        _ => None,
    };
    let mut keyed: Vec<(Stage, Step)> = files()
        .filter_map(|(stamp, parsed)| {
            let index = |kind| matches!(kind, FileKind::Index | FileKind::TimeIndex | FileKind::TxnIndex);
            let quarantine = match parsed {
                PartitionFile::Segment { kind, .. } if index(kind) => Quarantine::Regenerable,
                _ => Quarantine::Keep,
            };
            let step = Step {
                file: stamp.name.clone(),
                action: StepAction::Remove { len: stamp.len },
                quarantine,
                after_sync: false,
                reason: "the replica moves to the quarantine".to_owned(),
            };
            Some((turn(&parsed)?, step))
        })
        .collect();
    keyed.order_by_key(|(turn, _)| *turn);
    let mut before = None;
    for (turn, step) in &mut keyed {
        step.after_sync = before.is_some_and(|before| before != *turn);
        before = Some(*turn);
    }
    keyed.into_iter().map(|(_, step)| step).collect()
}
