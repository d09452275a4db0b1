//! The *verdict* in the dashboard's header: a label such as DO NOT START, its reason, and what to do next.
//!
//! This file defines the verdict, and `host` builds it. That happens in every frame, so it may only read totals that
//! the state has cached.

pub(crate) mod host;
pub(crate) mod jobs;
pub(crate) mod reporting;
mod running;
mod step;
pub(crate) mod stopped;
pub(crate) mod wording;

use std::mem::{Discriminant, discriminant};

use crate::check::health::{HealthCause, WorstPartitions, WriteStatus};
use crate::check::verdict::{StartAssessment, StartCause, Urgency, VerdictLabel};
use crate::log::FindingCode;

/// The progress of the preflight check that the dashboard runs by itself on a stopped broker.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum CheckStage {
    /// The log dirs are being listed, or the preflight rules are running.
    #[default]
    Preparing,
    Scanning,
    Done,
    /// The scan was stopped before its end.
    Stopped,
    Failed(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HostVerdict {
    /// The text of `label_kind`, such as `DO NOT START`.
    pub(crate) label: &'static str,
    pub(crate) label_kind: VerdictLabel,
    pub(crate) cause: Option<VerdictCauseKind>,
    pub(crate) urgency: Urgency,
    /// Whether the partitions of a running broker take writes.
    pub(crate) writes: WriteStatus,
    /// The whole reason, which the verdict's dialog shows.
    pub(crate) sentences: Vec<String>,
    /// The part of the reason that the header shows.
    pub(crate) brief_reason: String,
    /// Whether a problem that `brief_reason` leaves out also forbids the start.
    pub(crate) has_more_problems: bool,
    /// The text after `Next:`. It is empty if there is no step.
    pub(crate) step_text: String,
    /// A remark such as "That is step 1 of 4." It follows the step if its last line has room.
    pub(crate) step_remark: String,
    /// The key that takes the step. A step without one is to wait or to run a command.
    pub(crate) step_key: Option<char>,
}

impl HostVerdict {
    pub(crate) fn new(label: VerdictLabel, reason: impl Into<String>) -> Self {
        Self::from_sentences(label, vec![reason.into()])
    }

    fn from_sentences(label: VerdictLabel, sentences: Vec<String>) -> Self {
        Self {
            label: label.text(),
            step_remark: String::new(),
            label_kind: label,
            cause: None,
            urgency: label.urgency(),
            writes: WriteStatus::Unknown,
            brief_reason: sentences.join(" "),
            sentences,
            has_more_problems: false,
            step_text: String::new(),
            step_key: None,
        }
    }

    pub(crate) fn full_reason(&self) -> String {
        self.sentences.join(" ")
    }

    /// Sets the text after `Next:` and its key directly. `with_step` derives both from a `NextStep` instead.
    pub(crate) fn with_step_text(self, text: impl Into<String>, step_key: Option<char>) -> Self {
        Self { step_text: text.into(), step_key, ..self }
    }

    pub(crate) fn has_label(&self, label: VerdictLabel) -> bool {
        self.label_kind == label
    }

    /// Puts `sentence` at the start of the reason, also in the header.
    pub(crate) fn prepend_reason(mut self, sentence: &str) -> Self {
        self.sentences.insert(0, sentence.to_owned());
        Self { brief_reason: format!("{sentence} {}", self.brief_reason), ..self }
    }

    /// Puts `sentence` at the end of the reason, also in the header.
    fn append_reason(self, sentence: &str) -> Self {
        let brief_reason = format!("{} {sentence}", self.brief_reason);
        Self { brief_reason, ..self }.append_detail(sentence)
    }

    /// Puts `sentence` at the end of the whole reason, but leaves it out of the header.
    fn append_detail(mut self, sentence: &str) -> Self {
        self.sentences.push(sentence.to_owned());
        self
    }
}

/// The sentences that explain the result of a preflight check (a `HostReport`).
#[derive(Debug, Clone)]
pub(crate) struct StartExplanation {
    sentences: Vec<String>,
    /// The sentences for the header: the main statement, its cause, and a loss that comes with an allowed start.
    brief_reason: String,
}

/// The cause of a verdict without its numbers and names, so that a changing number does not log a new verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VerdictCauseKind {
    Start(Discriminant<StartCause>, Option<FindingCode>),
    Health(Discriminant<HealthCause>),
    Diagnosed(&'static str),
    Partitions(Discriminant<HealthCause>, Discriminant<WorstPartitions>),
}

impl VerdictCauseKind {
    pub(super) fn of_start(assessment: &StartAssessment) -> Self {
        Self::Start(
            discriminant(&assessment.cause),
            assessment.main_problem.as_ref().map(|problem| problem.finding.code),
        )
    }

    pub(super) fn of_health(cause: &HealthCause) -> Self {
        match cause {
            HealthCause::Diagnosed(found) => Self::Diagnosed(found.code),
            HealthCause::PartitionsUnavailable(effect) | HealthCause::PeerFault { effect, .. } => {
                Self::Partitions(discriminant(cause), discriminant(effect))
            }
            other => Self::Health(discriminant(other)),
        }
    }
}
