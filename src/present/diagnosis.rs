//! The step of a diagnosis as text, and its JSON form.

use serde::Serialize;

use super::next_step::NextFields;
use crate::check::health::diagnosis::{Diagnosis, Harm};

/// A diagnosis in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct DiagnosisFields {
    code: &'static str,
    harm: Harm,
    text: String,
    #[serde(flatten)]
    next: NextFields,
}

impl Diagnosis {
    /// Returns the step, followed by its command if it is a plan.
    pub(crate) fn step_text(&self) -> String {
        let text = self.step.text().unwrap_or_default();
        match self.step.command() {
            Some(command) => format!("{text} This shows the plan: {command}"),
            None => text,
        }
    }

    pub(crate) fn fields(&self) -> DiagnosisFields {
        DiagnosisFields { code: self.code, harm: self.harm, text: self.reason.clone(), next: self.step.fields() }
    }
}
