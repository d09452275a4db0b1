//! Applies the operator's [`OnLoss`] decision, and checks that Kafka's startup will not override it.

use super::Recovery;
use super::state::{Loss, State};
use crate::format::file_name::PartitionFile;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::virtual_dir::VirtualDir;
use crate::plan::{HandOver, LossDecision, LossReason, OnLoss, StopState, Verdict};
use crate::terms::Offset;

/// The result of Kafka's own recovery, saved when the plan leaves the damage in place instead.
#[derive(Debug)]
pub(super) struct KafkaOutcome {
    loss: Loss,
    findings: Vec<Finding>,
    /// The recovery point of the checkpoint.
    pub(super) recovery_point: Option<Offset>,
}

impl Recovery {
    /// Returns whether the damage is to be left in place although Kafka would truncate the log. Planning then restarts,
    /// as for a startup that does not scan the damage.
    pub(super) fn must_replan_to_leave(&self) -> bool {
        self.inputs.on_loss == OnLoss::Leave
            && self.inputs.hand_over != HandOver::None
            && self.kafka_outcome.is_none()
            && !self.state.loss.reasons.is_empty()
    }

    /// Restarts planning with the state that Kafka will see after the apply: a recovery point in the last segment, or a
    /// clean shutdown.
    pub(super) fn replan_to_leave(&mut self) {
        let last = self.state.summaries.keys().next_back().copied();
        let state = std::mem::replace(&mut self.state, State::new(VirtualDir::new(&self.listing)));
        self.kafka_outcome = Some(KafkaOutcome {
            loss: state.loss,
            findings: state.findings,
            recovery_point: self.inputs.recovery_point,
        });
        if self.inputs.hand_over == HandOver::Clean {
            self.inputs.stop = StopState::Clean;
        } else {
            self.inputs.recovery_point = last;
        }
    }

    /// Returns whether moving the whole replica to the quarantine is requested and allowed.
    pub(super) fn is_set_aside(&self) -> bool {
        let is_refused = matches!(self.stopped, Some(Verdict::Refused { .. }));
        self.inputs.on_loss == OnLoss::SetAside
            && (is_refused || self.stopped.is_none() && (self.proof.is_some() || !self.state.loss.reasons.is_empty()))
            && self.forbids_set_aside().is_none()
    }

    /// Returns the reason why the decision cannot be applied, if there is one.
    fn objection(&self) -> Option<String> {
        let reasons = &self.state.loss.reasons;
        match self.inputs.on_loss {
            OnLoss::Ask | OnLoss::LikeKafka => None,
            OnLoss::Salvage => Some("A salvage needs the whole log, which a recovery does not read.".to_owned()),
            OnLoss::SetAside => self
                .forbids_set_aside()
                .map(|why| format!("The replica cannot be moved to the quarantine and refetched: {why}.")),
            OnLoss::CutHere => reasons
                .iter()
                .any(|reason| !matches!(reason, LossReason::BatchesBehindCut | LossReason::LaterSegments))
                .then(|| {
                    "Truncating only this segment is not possible: the damage is not confined to \
                     one place."
                        .to_owned()
                }),
            OnLoss::Leave if self.inputs.hand_over == HandOver::None => Some(
                "The damage cannot be left in place with --hand-over none: Kafka would scan from \
                 the old recovery point and truncate there."
                    .to_owned(),
            ),
            OnLoss::Leave => match &self.stopped {
                Some(Verdict::Refused { cause }) => Some(format!("The damage cannot be left in place: {cause}.")),
                _ if reasons.is_empty() => None,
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

    /// Returns the decision verdict and its findings, or `None` if Kafka's recovery deletes no valid records.
    pub(super) fn decision(&mut self) -> Option<(LossDecision, Vec<Finding>)> {
        if self.is_set_aside() {
            return Some(self.set_aside());
        }
        let objection = self.objection();
        let known = self.kafka_outcome.as_mut();
        let (loss, mut findings) = match known {
            Some(known) => (known.loss.clone(), std::mem::take(&mut known.findings)),
            None => (self.state.loss.clone(), Vec::new()),
        };
        let reason = *loss.reasons.first()?;
        let decided = match (&objection, self.inputs.on_loss) {
            (Some(_), _) => OnLoss::Ask,
            (None, decided) => decided,
        };
        findings.extend(objection.map(decision_refused));
        if decided == OnLoss::Leave {
            findings.push(left(self.inputs.hand_over));
        }
        let is_left = decided == OnLoss::Leave;
        let ask = LossDecision {
            reason,
            lost_bytes: if is_left { 0 } else { loss.bytes },
            lost_records: if is_left { Some(0) } else { loss.records },
            lost_segments: if is_left { 0 } else { loss.segments },
            accepted: decided != OnLoss::Ask,
            decided,
            replicas: self.inputs.replicas.clone().map(Box::new),
            no_set_aside: self.forbids_set_aside(),
        };
        Some((ask, findings))
    }

    /// Returns the verdict for a replica that is moved to the quarantine. All of its data counts as lost.
    fn set_aside(&self) -> (LossDecision, Vec<Finding>) {
        let logs = || {
            let stamps = self.listing.iter().map(|entry| &entry.stamp);
            stamps.filter(|stamp| PartitionFile::parse(&stamp.name).is_log())
        };
        let reason = self.state.loss.reasons.first();
        let ask = LossDecision {
            reason: reason.copied().unwrap_or(LossReason::NotLoaded),
            lost_bytes: logs().map(|stamp| stamp.len).sum(),
            lost_records: None,
            lost_segments: logs().count() as u64,
            accepted: true,
            decided: OnLoss::SetAside,
            replicas: self.inputs.replicas.clone().map(Box::new),
            no_set_aside: None,
        };
        (ask, self.set_aside_finding().into_iter().collect())
    }

    /// Returns the finding for a log that Kafka cannot load and that cannot be moved to the quarantine as requested.
    pub(super) fn refused_set_aside(&self) -> Option<Finding> {
        let is_refused = matches!(self.stopped, Some(Verdict::Refused { .. }));
        (is_refused && self.inputs.on_loss == OnLoss::SetAside).then(|| self.objection())?.map(decision_refused)
    }
}

fn decision_refused(text: String) -> Finding {
    Finding::new(FindingCode::DecisionRefused, Severity::Warning, text)
        .next("Choose another repair option or another --hand-over mode.")
}

/// Returns the finding that explains how damage that is left in place affects startup and consumers.
fn left(hand_over: HandOver) -> Finding {
    let at_startup = match hand_over {
        HandOver::Clean => "The clean shutdown marker keeps Kafka from scanning it at the next startup",
        _ => {
            "The recovery point moves to the log end, so Kafka scans only the last segment at \
             startup"
        }
    };
    Finding::new(
        FindingCode::DecisionTaken,
        Severity::Warning,
        format!(
            "The corrupt batch stays in place. {at_startup}. Consumers and followers fail at it until \
             they seek past it, and compaction of the partition stops. If the segment's index \
             goes missing, Kafka still truncates there."
        ),
    )
}
