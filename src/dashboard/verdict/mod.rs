//! The *verdict* in the dashboard's header: a label such as DO NOT START, its reason, and what to do next.
//!
//! It is computed in every frame, so it reads only sums that are kept when the facts change.

pub(crate) mod host;
pub(crate) mod jobs;
pub(crate) mod reporting;
mod running;
mod step;
pub(crate) mod stopped;
pub(crate) mod wording;

use std::mem::{Discriminant, discriminant};

use crate::check::health::{HealthCause, WorstPartitions, Writes};
use crate::check::verdict::{Label, StartAssessment, StartCause, Urgency};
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
    /// One of a fixed set of labels, such as `DO NOT START`.
    pub(crate) label: &'static str,
    pub(crate) kind: Label,
    pub(crate) cause: Option<VerdictCauseKind>,
    pub(crate) urgency: Urgency,
    /// Whether the partitions of a running broker take writes.
    pub(crate) writes: Writes,
    /// Why, in full sentences.
    pub(crate) sentences: Vec<String>,
    /// The part of the reason that the header shows.
    pub(crate) brief: String,
    /// Whether a problem that `brief` leaves out also forbids the start.
    pub(crate) has_more_problems: bool,
    /// The words after `Next:`. They are empty if there is no step.
    pub(crate) step: String,
    /// A sentence that follows the step if its last line has room.
    pub(crate) aside: String,
    /// The key that takes the step.
    pub(crate) key: Option<char>,
}

impl HostVerdict {
    pub(crate) fn new(label: Label, reason: impl Into<String>) -> Self {
        Self::of_sentences(label, vec![reason.into()])
    }

    fn of_sentences(label: Label, sentences: Vec<String>) -> Self {
        Self {
            label: label.text(),
            aside: String::new(),
            kind: label,
            cause: None,
            urgency: label.urgency(),
            writes: Writes::Unknown,
            brief: sentences.join(" "),
            sentences,
            has_more_problems: false,
            step: String::new(),
            key: None,
        }
    }

    pub(crate) fn reason(&self) -> String {
        self.sentences.join(" ")
    }

    /// Sets the text after `Next:` and its key directly. `with_step` derives both from a `NextStep` instead.
    pub(crate) fn with_words(self, words: impl Into<String>, key: Option<char>) -> Self {
        Self { step: words.into(), key, ..self }
    }

    pub(crate) fn is(&self, label: Label) -> bool {
        self.kind == label
    }

    fn with_urgency(self, urgency: Urgency) -> Self {
        Self { urgency, ..self }
    }

    /// Prepends `sentence`, so that the reason so far comes *after* it.
    pub(crate) fn after(mut self, sentence: &str) -> Self {
        self.sentences.insert(0, sentence.to_owned());
        Self { brief: format!("{sentence} {}", self.brief), ..self }
    }

    /// Appends `sentence`, so that the reason so far comes *before* it.
    fn before(self, sentence: &str) -> Self {
        let brief = format!("{} {sentence}", self.brief);
        Self { brief, ..self }.with_detail(sentence)
    }

    /// Puts `sentence` after the reason, but not into the header.
    fn with_detail(mut self, sentence: &str) -> Self {
        self.sentences.push(sentence.to_owned());
        self
    }
}

/// The sentences that explain the result of a preflight check (a `HostReport`).
#[derive(Debug, Clone)]
pub(crate) struct StartText {
    sentences: Vec<String>,
    /// The main statement and its cause. A verdict that allows the start also names a loss that comes with it.
    brief: String,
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
        Self::Start(discriminant(&assessment.cause), assessment.problem.as_ref().map(|problem| problem.finding.code))
    }

    pub(super) fn of_health(cause: &HealthCause) -> Self {
        match cause {
            HealthCause::Diagnosed(found) => Self::Diagnosed(found.code),
            HealthCause::Unavailable(effect) | HealthCause::PeerFault { effect, .. } => {
                Self::Partitions(discriminant(cause), discriminant(effect))
            }
            other => Self::Health(discriminant(other)),
        }
    }
}
