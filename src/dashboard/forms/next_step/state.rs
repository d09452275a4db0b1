//! The form that asks for the broker's Kafka version.

use crate::dashboard::forms::submission::Submission;
use crate::dashboard::kit::Field;
use crate::dashboard::state::plan_request::PlanRequest;
use crate::terms::KafkaVersion;

#[derive(Debug, Clone)]
pub(crate) struct VersionForm {
    pub(crate) version: Field,
    /// Why the typed version was not taken.
    pub(crate) error: Option<String>,
    pub(crate) then: Resume,
}

/// What the operator had asked for when the version was missing.
#[derive(Debug, Clone)]
pub(crate) enum Resume {
    NextStep,
    Plan(PlanRequest),
    Form(Submission),
}

impl VersionForm {
    pub(crate) fn parsed(&self) -> Result<KafkaVersion, String> {
        match self.version.value().trim().parse::<KafkaVersion>() {
            Ok(version) if version.is_compared() => Ok(version),
            Ok(version) => Err(format!("krescue was not tested with Kafka {version}.")),
            Err(_) => Err("Type a version such as 3.9.1, or 7.9.1-ccs for Confluent Platform.".to_owned()),
        }
    }
}
