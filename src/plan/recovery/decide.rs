//! Applies the operator's decision (`OnLoss`) for a log whose recovery by Kafka would delete valid records: accept
//! that, truncate only the damaged segment, leave the damage, or refetch. It checks that Kafka's startup will not
//! override the choice.
//!
//! A decision to refetch (*set aside*) moves the whole replica to the quarantine. The directory and its topic id stay.
//! Kafka finds an empty log there and refetches it from the leader. Segments are removed from the end, so that any
//! prefix of the steps leaves a log without gaps. Files that are not Kafka's stay.

use std::cmp::Reverse;

use super::Recovery;
use super::state::{RecoveryLoss, RecoveryState};
use crate::format::file_name::{DirName, FileKind, PARTITION_METADATA, PartitionFile};
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::replicas::UNKNOWN_ISR;
use crate::plan::virtual_dir::{DirEntry, EntryKind, VirtualDir};
use crate::plan::{HandOver, LossDecision, LossReason, OnLoss, Quarantine, Step, StepAction, StopState, Verdict};
use crate::terms::{KafkaVersion, Offset, Order};

/// The result of Kafka's own recovery, saved when the plan leaves the damage in place instead.
#[derive(Debug)]
pub(super) struct KafkaOutcome {
    loss: RecoveryLoss,
    findings: Vec<Finding>,
    pub(super) recovery_point: Option<Offset>,
}

impl Recovery {
    /// Returns whether planning must restart, once, to leave damage in place at which Kafka would truncate the log.
    /// Kafka skips the damage only after a *hand-over*, which writes a new recovery point or a clean shutdown marker.
    pub(super) fn must_replan_to_leave(&self) -> bool {
        self.inputs.on_loss == OnLoss::Leave
            && self.inputs.hand_over != HandOver::None
            && self.kafka_outcome.is_none()
            && !self.state.loss.reasons.is_empty()
    }

    /// Restarts planning with the state that Kafka will see after the apply: a recovery point in the last segment, or a
    /// clean shutdown.
    pub(super) fn replan_to_leave(&mut self) {
        let last_base = self.state.summaries.keys().next_back().copied();
        let state = std::mem::replace(&mut self.state, RecoveryState::new(VirtualDir::new(&self.listing)));
        self.kafka_outcome = Some(KafkaOutcome {
            loss: state.loss,
            findings: state.findings,
            recovery_point: self.inputs.recovery_point,
        });
        if self.inputs.hand_over == HandOver::Clean {
            self.inputs.stop = StopState::Clean;
        } else {
            self.inputs.recovery_point = last_base;
        }
    }

    /// Returns whether moving the whole replica to the quarantine is requested and allowed. It applies to a log that
    /// Kafka cannot load, that would lose records, or that was compared with its leader's.
    pub(super) fn moves_to_quarantine(&self) -> bool {
        let loses_records = !self.state.loss.reasons.is_empty();
        // `early_verdict` is set if planning stopped early. `leader_proof` says how much of this log the leader has.
        let may_benefit = self.early_verdict.is_none() && (loses_records || self.leader_proof.is_some());
        self.inputs.on_loss == OnLoss::SetAside
            && (self.is_refused() || may_benefit)
            && self.forbids_set_aside().is_none()
    }

    fn is_refused(&self) -> bool {
        matches!(self.early_verdict, Some(Verdict::Refused { .. }))
    }

    /// Returns the reason why the decision cannot be applied, if there is one.
    fn objection(&self) -> Option<String> {
        match self.inputs.on_loss {
            OnLoss::Ask | OnLoss::LikeKafka => None,
            OnLoss::Salvage => Some("A salvage needs the whole log, which a recovery does not read.".to_owned()),
            OnLoss::SetAside => self
                .forbids_set_aside()
                .map(|why| format!("The replica cannot be moved to the quarantine and refetched: {why}.")),
            OnLoss::CutHere if self.state.loss.is_only_after_cut() => None,
            OnLoss::CutHere => {
                Some("Truncating only this segment is not possible: the damage is not confined to one place.".into())
            }
            OnLoss::Leave if self.inputs.hand_over == HandOver::None => Some(
                "The damage cannot be left in place with --hand-over none: Kafka would scan from \
                 the old recovery point and truncate there."
                    .to_owned(),
            ),
            OnLoss::Leave => match &self.early_verdict {
                Some(Verdict::Refused { cause }) => Some(format!("The damage cannot be left in place: {cause}.")),
                _ if self.state.loss.reasons.is_empty() => None,
                _ => Some(
                    "The damage cannot be left in place with --hand-over verify: it is in the \
                     last segment, or an index of its segment is missing or corrupt, so Kafka \
                     scans it despite the recovery point. With --hand-over clean, Kafka skips \
                     the last segment."
                        .to_owned(),
                ),
            },
        }
    }

    /// Returns the decision and its findings, or `None` if the replica stays and Kafka deletes no valid records. A
    /// choice that has an `objection` leaves the decision open (`OnLoss::Ask`).
    pub(super) fn take_decision(&mut self) -> Option<(LossDecision, Vec<Finding>)> {
        if self.moves_to_quarantine() {
            return Some(self.set_aside_decision());
        }
        let objection = self.objection();
        let (loss, mut findings) = match &mut self.kafka_outcome {
            Some(outcome) => (outcome.loss.clone(), std::mem::take(&mut outcome.findings)),
            None => (self.state.loss.clone(), Vec::new()),
        };
        let reason = *loss.reasons.first()?;
        let decided = if objection.is_some() { OnLoss::Ask } else { self.inputs.on_loss };
        findings.extend(objection.map(refused_decision_finding));
        let is_left = decided == OnLoss::Leave;
        if is_left {
            findings.push(damage_left_finding(self.inputs.hand_over));
        }
        let decision = LossDecision {
            reason,
            lost_bytes: if is_left { 0 } else { loss.bytes },
            lost_records: if is_left { Some(0) } else { loss.records },
            lost_segments: if is_left { 0 } else { loss.segments },
            accepted: decided != OnLoss::Ask,
            decided,
            replicas: self.inputs.replicas.clone().map(Box::new),
            no_set_aside: self.forbids_set_aside(),
        };
        Some((decision, findings))
    }

    /// Returns the verdict for a replica that is moved to the quarantine. All of its data counts as lost.
    fn set_aside_decision(&self) -> (LossDecision, Vec<Finding>) {
        let logs = || self.listing.iter().filter(|entry| PartitionFile::parse(&entry.stamp.name).is_log());
        let decision = LossDecision {
            reason: self.state.loss.reasons.first().copied().unwrap_or(LossReason::NotLoaded),
            lost_bytes: logs().map(|entry| entry.stamp.len).sum(),
            lost_records: None,
            lost_segments: logs().count() as u64,
            accepted: true,
            decided: OnLoss::SetAside,
            replicas: self.inputs.replicas.clone().map(Box::new),
            no_set_aside: None,
        };
        (decision, self.set_aside_finding().into_iter().collect())
    }

    /// Returns the finding for a log that Kafka cannot load and that cannot be moved to the quarantine as requested.
    pub(super) fn set_aside_refusal(&self) -> Option<Finding> {
        if !self.is_refused() || self.inputs.on_loss != OnLoss::SetAside {
            return None;
        }
        self.objection().map(refused_decision_finding)
    }

    /// Returns the reason why the replica cannot be moved to the quarantine, if there is one.
    fn forbids_set_aside(&self) -> Option<String> {
        let inputs = &self.inputs;
        let Some(replicas) = &inputs.replicas else {
            return Some(UNKNOWN_ISR.to_owned());
        };
        if !matches!(DirName::parse(&self.dir_name), DirName::Normal(_)) {
            return Some("Kafka does not replicate into a directory with this name".to_owned());
        }
        if inputs.quarantine.is_none() && !self.is_intact_and_on_leader() {
            return Some("there is no quarantine, so no backup would remain".to_owned());
        }
        let mut irregular = self.listing.iter().filter(|entry| entry.kind != EntryKind::File);
        if let Some(entry) = irregular.find(|entry| PartitionFile::parse(&entry.stamp.name).kind().is_some()) {
            return Some(format!("{} is not a regular file", entry.stamp.name));
        }
        // Before 3.7.1, a dir without a topic id fails the startup. Later releases rename it to `-stray`.
        if self.has_malformed_topic_id() && inputs.version < KafkaVersion::new(3, 7, 1) {
            return Some("Kafka does not start without the partition's topic id".to_owned());
        }
        replicas.forbids_set_aside(inputs.now)
    }

    fn is_intact_and_on_leader(&self) -> bool {
        self.state.loss.reasons.is_empty()
            && self.leader_proof.zip(self.state.log_end_offset).is_some_and(|(proof, end)| proof.covers(end))
    }

    /// Returns whether `partition.metadata` exists but is malformed.
    pub(super) fn has_malformed_topic_id(&self) -> bool {
        matches!(self.facts.file(PARTITION_METADATA), Ok(Some(bytes)) if PartitionMetadataFile::parse(bytes).is_err())
    }

    fn set_aside_finding(&self) -> Option<Finding> {
        let replicas = self.inputs.replicas.as_ref()?;
        let others = replicas.others_text()?;
        let leader = replicas.leader.map_or_else(|| "none".to_owned(), |id| format!("broker {id}"));
        let refetched = match (self.leader_proof, self.inputs.high_watermark) {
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
}

fn refused_decision_finding(text: String) -> Finding {
    Finding::new(FindingCode::DecisionRefused, Severity::Warning, text)
        .next("Choose another repair option or another --hand-over mode.")
}

/// Returns the finding that explains how damage that is left in place affects startup and consumers.
fn damage_left_finding(hand_over: HandOver) -> Finding {
    let at_startup = match hand_over {
        HandOver::Clean => "The clean shutdown marker keeps Kafka from scanning it at the next startup",
        _ => "The recovery point moves to the log end, so Kafka scans only the last segment at startup",
    };
    let text = format!(
        "The corrupt batch stays in place. {at_startup}. Consumers and followers fail at it until they seek past it, \
         and compaction of the partition stops. If the segment's index goes missing, Kafka still truncates there."
    );
    Finding::new(FindingCode::DecisionTaken, Severity::Warning, text)
}

/// The order in which files are removed.
///
/// An incomplete `.swap` comes before the `.cleaned` that marks it as incomplete. Segments follow from last to first,
/// each `.log.swap` after the segments that it replaces. Indexes and snapshots follow once no segment is left. The
/// epochs come last, because a follower needs them to find where its log diverges from the leader's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RemovalStage {
    IncompleteSwaps,
    Cleaned,
    Deleted,
    /// The base offset, then 0 for the `.log` and 1 for its `.log.swap`.
    Segment(Reverse<Offset>, u8),
    Rest,
    Epochs,
}

/// Returns the steps that remove a log from its directory. With `drops_topic_id`, `partition.metadata` is removed too.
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
    let stage = |parsed: &PartitionFile| {
        Some(match *parsed {
            PartitionFile::Swap { offset, .. } if first_cleaned.is_some_and(|first| first <= offset) => {
                RemovalStage::IncompleteSwaps
            }
            PartitionFile::Cleaned { .. } => RemovalStage::Cleaned,
            PartitionFile::Deleted => RemovalStage::Deleted,
            PartitionFile::Segment { offset, kind: FileKind::Log } => RemovalStage::Segment(Reverse(offset), 0),
            PartitionFile::Swap { offset, kind: Some(FileKind::Log) } => RemovalStage::Segment(Reverse(offset), 1),
            PartitionFile::Segment { .. } | PartitionFile::Swap { .. } | PartitionFile::BadNumber => RemovalStage::Rest,
            PartitionFile::LeaderEpochCheckpoint => RemovalStage::Epochs,
            PartitionFile::PartitionMetadata if drops_topic_id => RemovalStage::Rest,
            _ => return None,
        })
    };
    let mut staged: Vec<(RemovalStage, Step)> = files()
        .filter_map(|(stamp, parsed)| {
            let is_index = parsed.kind().is_some_and(FileKind::is_index);
            let quarantine = if is_index { Quarantine::Regenerable } else { Quarantine::Keep };
            let action = StepAction::Remove { len: stamp.len };
            let step = Step::new(&stamp.name, action, quarantine, "the replica moves to the quarantine");
            Some((stage(&parsed)?, step))
        })
        .collect();
    staged.order_by_key(|(stage, _)| *stage);
    let mut previous_stage = None;
    for (stage, step) in &mut staged {
        step.after_sync = previous_stage.is_some_and(|previous| previous != *stage);
        previous_stage = Some(*stage);
    }
    staged.into_iter().map(|(_, step)| step).collect()
}
