//! A cause of trouble on a running broker, with the step that ends it.

use serde::Serialize;

use crate::check::step::{HostStep, NextStep};
use crate::plan::preflight::CheckSources;

/// What a cause does, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Harm {
    /// Records are about to be lost, so its step comes before any other.
    Loss,
    /// Clients fail now.
    Outage,
    Risk,
    /// Its step is a restart, which must wait for the replicas.
    Upkeep,
    /// It is listed, and changes no verdict.
    Note,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Diagnosis {
    pub(crate) code: &'static str,
    pub(crate) harm: Harm,
    /// The cause in full sentences. A banner may have space only for the first.
    pub(crate) reason: String,
    pub(crate) step: NextStep,
    /// The key and the words of the step in the dashboard, if they differ from its text.
    pub(crate) on_screen: Option<(Option<char>, String)>,
    /// The hash of the plan that it is about.
    pub(crate) plan: Option<String>,
}

/// What the rules about a running broker have found, and what they could read.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct DiagnosisRun {
    /// The diagnoses, worst first.
    pub(crate) diagnoses: Vec<Diagnosis>,
    pub(crate) sources: CheckSources,
}

impl Diagnosis {
    pub(crate) const QUORUM_LOST: &str = "quorum_lost";
    pub(crate) const FOLLOWER_BEHIND: &str = "follower_behind";
    pub(crate) const FOLLOWER_FAILED: &str = "follower_failed";
    pub(crate) const FOLLOWER_STALLED: &str = "follower_stalled";
    pub(crate) const WRITES_REFUSED: &str = "writes_refused";
    pub(crate) const UNCHECKED_BYTES: &str = "unchecked_bytes";
    pub(crate) const SETTING_REPLACED: &str = "setting_replaced";

    pub(crate) fn new(code: &'static str, harm: Harm, reason: impl Into<String>, step: impl Into<String>) -> Self {
        Self {
            code,
            harm,
            reason: reason.into(),
            step: NextStep::from(HostStep::CureDiagnosis { advice: step.into() }).with_code(code),
            on_screen: None,
            plan: None,
        }
    }

    /// Checks whether it only says that a follower lags, which another rule may explain.
    pub(super) fn is_symptom(&self) -> bool {
        [Self::FOLLOWER_BEHIND, Self::FOLLOWER_STALLED].contains(&self.code)
    }

    pub(crate) fn with_step(self, step: NextStep) -> Self {
        Self { step, ..self }
    }

    pub(crate) fn on_screen(self, key: Option<char>, words: impl Into<String>) -> Self {
        Self { on_screen: Some((key, words.into())), ..self }
    }
}

/// Checks whether someone else has replaced the values that the plan `hash` had set.
pub(crate) fn is_replaced(diagnoses: &[Diagnosis], hash: &str) -> bool {
    diagnoses
        .iter()
        .any(|diagnosis| diagnosis.code == Diagnosis::SETTING_REPLACED && diagnosis.plan.as_deref() == Some(hash))
}
