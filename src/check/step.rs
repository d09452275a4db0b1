//! The next step, as both front ends show it.

use serde::Serialize;

use crate::present::text::{bytes, duration, sentence};
use crate::terms::shell;

/// What the operator does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NextStep {
    pub(crate) kind: StepKind,
    /// The code of the finding or the error that the step is about.
    pub(crate) code: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StepKind {
    /// A request that has passed the gate.
    Plan {
        /// What it does, as a command in lower case: `recover the broker`.
        action: String,
        /// The arguments after `krescue`, without `--apply`.
        arguments: Vec<String>,
    },
    /// Something that krescue cannot do, in full sentences.
    Outside(String),
    /// Nothing is left but to start the broker, with this command if its service is known.
    Start(Option<String>),
    /// There is nothing to do.
    Nothing,
}

/// The fields of a next step in a JSON summary.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[expect(clippy::struct_field_names, reason = "they are flattened into a summary")]
pub(crate) struct NextFields {
    next_command: Option<Vec<String>>,
    next_text: Option<String>,
    next_code: Option<String>,
}

impl NextStep {
    /// The code of the step that asks whether files that are not Kafka's are still needed.
    pub(crate) const OTHER_FILES: &str = "other_files";

    /// The code of the step that waits until Kafka has moved or deleted segments.
    pub(crate) const FREEING_SPACE: &str = "freeing_space";

    /// The code of the step that restarts a broker, because it has taken a log dir offline.
    pub(crate) const DIR_OFFLINE: &str = "dir_offline";

    /// The code of the step that stops the producers and then starts the broker.
    pub(crate) const STOP_PRODUCERS: &str = "stop_producers";

    pub(crate) const NOTHING: Self = Self { kind: StepKind::Nothing, code: None };

    pub(crate) fn outside(code: Option<&str>, text: impl Into<String>) -> Self {
        Self { kind: StepKind::Outside(text.into()), code: code.map(str::to_owned) }
    }

    /// Returns the step in full sentences.
    pub(crate) fn text(&self) -> Option<String> {
        match &self.kind {
            StepKind::Plan { action, .. } => Some(sentence(action)),
            StepKind::Outside(text) => Some(text.clone()),
            StepKind::Start(None) => Some("Start the broker.".to_owned()),
            StepKind::Start(Some(command)) => Some(format!("Start the broker: {command}")),
            StepKind::Nothing => None,
        }
    }

    /// Returns the arguments of the step's command, if it is a plan.
    pub(crate) fn arguments(&self) -> Option<&[String]> {
        match &self.kind {
            StepKind::Plan { arguments, .. } => Some(arguments),
            _ => None,
        }
    }

    /// Returns the step's command for a shell, if it is a plan.
    pub(crate) fn command(&self) -> Option<String> {
        Some(format!("krescue {}", shell::join(self.arguments()?)))
    }

    pub(crate) fn fields(&self) -> NextFields {
        NextFields {
            next_command: self.arguments().map(<[String]>::to_vec),
            next_text: self.text(),
            next_code: self.code.clone(),
        }
    }
}

/// Returns the action of a recovery that spares Kafka `saved` bytes, which the scan has read at `bytes_per_second`.
pub(crate) fn faster_recovery(saved: u64, bytes_per_second: Option<u64>) -> String {
    let saving = match bytes_per_second {
        Some(rate @ 1..) => format!("about {} of startup", duration(saved.div_ceil(rate))),
        _ => format!("Kafka from reading {}", bytes(saved)),
    };
    format!("recover the broker, which saves {saving}")
}
