//! The commands that start and stop the broker's service, and the phrase that the operator types to confirm each.

use std::fmt;

use super::confirm::Phrase;
use crate::check::report::StartRisk;
use crate::check::verdict::{StartVerdict, VerdictLabel};
use crate::plan::preflight::StopVerdict;
use crate::terms::shell;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ServiceAction {
    Start,
    Stop,
}

impl ServiceAction {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Start => "Start the broker",
            Self::Stop => "Stop the broker",
        }
    }
}

/// Programs with their arguments. Each runs if the one before it has succeeded. It displays as a line for a shell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ServiceCommand(pub(crate) Vec<Vec<String>>);

impl fmt::Display for ServiceCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let calls: Vec<String> = self.0.iter().map(shell::join).collect();
        f.write_str(&calls.join(" && "))
    }
}

/// What a start or a stop would run now.
#[derive(Debug, Clone)]
pub(crate) struct ServiceOffer {
    /// It is `None` if the broker has no known service.
    pub(crate) command: Option<ServiceCommand>,
    /// Whether krescue kills a container in which Kafka does not run yet, before the command stops it.
    pub(crate) kills_entry_script: bool,
    /// Why krescue will not run it.
    pub(crate) refusal: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConfirmedServiceAction {
    pub(crate) action: ServiceAction,
    /// The command and the verdict that were on screen.
    pub(crate) command: ServiceCommand,
    pub(crate) verdict: String,
}

/// Returns what confirms a start. `risk` is that of a start before the scan has ended.
pub(crate) fn start_phrase(verdict: VerdictLabel, risk: Option<StartRisk>) -> Phrase {
    match verdict {
        VerdictLabel::Start(StartVerdict::SafeToStart | StartVerdict::StartWithCare) => Phrase::Yes,
        VerdictLabel::Checking if risk == Some(StartRisk::Nothing) => Phrase::Yes,
        VerdictLabel::Checking => Phrase::Exactly("start unchecked".to_owned()),
        _ => Phrase::Exactly("start anyway".to_owned()),
    }
}

/// Returns what confirms the stop of a broker that serves clients.
pub(crate) fn stop_phrase(verdict: StopVerdict) -> Phrase {
    match verdict {
        StopVerdict::Safe | StopVerdict::WithCare => Phrase::Yes,
        StopVerdict::DoNotStop | StopVerdict::NotYet | StopVerdict::Unknown => {
            Phrase::Exactly("stop anyway".to_owned())
        }
    }
}
