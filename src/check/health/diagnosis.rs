//! A cause of trouble on a running broker, with the advice that ends it.
//!
//! An example is a lost controller quorum, or a follower that has stopped fetching. The health rules in `rules` rank
//! each diagnosis by its `Harm`, and the advice of the worst can become the operator's next step.

use serde::Serialize;

use crate::plan::PlanCommand;
use crate::plan::preflight::CheckSources;

/// What a problem does, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Harm {
    /// Records are about to be lost, so its step comes before any other.
    Loss,
    /// Clients fail now.
    Outage,
    Risk,
    /// A restart is needed, which must wait for the replicas.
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
    /// What the operator does about it, in full sentences.
    pub(crate) advice: String,
    /// The code of the diagnosis that gave the advice. That is another one if it explains this one.
    pub(crate) advice_code: &'static str,
    /// The command that takes the place of the advice, if krescue has a plan for it.
    pub(crate) command: Option<PlanCommand>,
    /// The key and the words of the step in the dashboard, if they differ from its text.
    pub(crate) dashboard_step: Option<(Option<char>, String)>,
    pub(crate) plan_hash: Option<String>,
}

/// The result of diagnosing a running broker, and which sources could be read for it.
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

    pub(crate) fn new(code: &'static str, harm: Harm, reason: impl Into<String>, advice: impl Into<String>) -> Self {
        Self {
            code,
            harm,
            reason: reason.into(),
            advice: advice.into(),
            advice_code: code,
            command: None,
            dashboard_step: None,
            plan_hash: None,
        }
    }

    /// Checks whether it only says that a follower lags, which another rule may explain.
    pub(super) fn is_lag_symptom(&self) -> bool {
        [Self::FOLLOWER_BEHIND, Self::FOLLOWER_STALLED].contains(&self.code)
    }

    pub(crate) fn with_advice_of(self, cause: &Self) -> Self {
        let Self { advice, advice_code, command, dashboard_step, .. } = cause.clone();
        Self { advice, advice_code, command, dashboard_step, ..self }
    }

    pub(crate) fn with_dashboard_step(self, key: Option<char>, words: impl Into<String>) -> Self {
        Self { dashboard_step: Some((key, words.into())), ..self }
    }
}

/// Checks whether someone else has replaced the values that the plan `hash` had set.
pub(crate) fn is_setting_replaced(diagnoses: &[Diagnosis], hash: &str) -> bool {
    diagnoses.iter().any(|found| found.code == Diagnosis::SETTING_REPLACED && found.plan_hash.as_deref() == Some(hash))
}
