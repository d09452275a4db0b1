//! Words the next step. A front end adds only a command or a key.

mod cluster;
mod host;
mod space;

use serde::Serialize;

pub(crate) use self::cluster::{KEEP_LIMIT, RESTORE_LATER, consumers_text, replica_purpose, replica_task};
pub(crate) use self::host::startup_task;
use super::text::{bytes, capitalized, duration, sentence};
use crate::check::step::{NextStep, SpaceStep, StepKind};
use crate::terms::CommandLine;
use crate::terms::broker_login::PURPOSE;

/// The fields of a next step in a JSON summary.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[expect(clippy::struct_field_names, reason = "they are flattened into a summary")]
pub(crate) struct NextFields {
    next_command: Option<Vec<String>>,
    next_text: Option<String>,
    next_code: Option<String>,
}

impl NextStep {
    /// Returns the step in full sentences.
    pub(crate) fn text(&self) -> Option<String> {
        let run = |what: &str, command: CommandLine| format!("{what}: {}", command.with(&self.options));
        let node = if self.is_for_controller { "controller" } else { "broker" };
        Some(match &self.kind {
            // The list of problems or of unfinished work has the step.
            StepKind::Nothing | StepKind::Healthy { .. } | StepKind::SettleSetting | StepKind::SeeDamage => {
                return None;
            }
            StepKind::Plan { action, .. } => sentence(action),
            StepKind::Host(step) => host::text(step, &self.options, node),
            StepKind::Space(step) => space::text(step, &self.options),
            StepKind::Cluster(step) => cluster::text(step, &self.options),
            StepKind::Start(None) => format!("Start the {node}."),
            StepKind::Start(Some(command)) => format!("Start the {node}: {command}"),
            StepKind::Attend(task) => capitalized(&startup_task(*task)),
            StepKind::SeeReplicas(task) => capitalized(&replica_task(task)),
            StepKind::EndCrashLoop(command) => {
                format!("A restart is coming. {}", capitalized(&stop_now(command.as_deref(), None)))
            }
            StepKind::StopNow { command, pid } => capitalized(&stop_now(command.as_deref(), *pid)),
            StepKind::RecoverOffline(stop) => {
                let stop = stop
                    .as_ref()
                    .map_or_else(|| " and whatever restarts it".to_owned(), |command| format!(" ({command})"));
                run(&format!("Stop the broker{stop}, then recover it offline"), CommandLine::recover().build())
            }
            StepKind::FollowStartup => run("Wait, and follow the startup", CommandLine::watch().build()),
            StepKind::SeeWhyUnknown => run("See why, and what to do about it", CommandLine::replicas().build()),
            StepKind::LogIn(command) => {
                let command = CommandLine::from(*command).with(&self.options.clone().broker_login());
                format!("{}: {command}", capitalized(PURPOSE))
            }
            StepKind::SeeLosses => run("Follow the startup", CommandLine::watch().build()),
            StepKind::RepairDisk { .. } => {
                run("Repair or replace the disk. See the cause", CommandLine::volumes().build())
            }
            StepKind::FreeSpace { .. } => run("See what fills it", CommandLine::volumes().build()),
            StepKind::CheckAgain { .. } => run("Check again", CommandLine::preflight().build()),
        })
    }

    /// Returns what the step does, as a command in lower case, if the dashboard opens a plan or a question for it.
    pub(crate) fn action(&self) -> Option<String> {
        if let StepKind::Plan { action, .. } = &self.kind {
            return Some(action.clone());
        }
        // A script gets no command for this step. In the dashboard, the operator confirms its plan.
        if let Some(SpaceStep::NameTopic { topic, .. }) = self.on_volume() {
            return Some(format!("delete the oldest records of {topic}, if that topic is not compacted"));
        }
        self.asks_for_version().then(|| "enter the broker's Kafka version".to_owned())
    }

    /// Returns the step's command for a shell, if it is a plan.
    pub(crate) fn command(&self) -> Option<String> {
        self.arguments().map(CommandLine::text_of)
    }

    pub(crate) fn fields(&self) -> NextFields {
        NextFields {
            next_command: self.arguments().map(<[String]>::to_vec),
            next_text: self.text(),
            next_code: self.code.clone(),
        }
    }
}

/// Words the step that stops the broker. `command` is that of its service.
pub(crate) fn stop_now(command: Option<&str>, pid: Option<u32>) -> String {
    match (command, pid) {
        (Some(command), _) => format!("stop the broker now: {command}"),
        // After SIGTERM, Kafka can go on recovering for seconds.
        (None, Some(pid)) => {
            format!("stop the broker now, and whatever restarts it: kill -9 {pid}")
        }
        (None, None) => "stop the broker now, and whatever restarts it.".to_owned(),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dedicated_controller_is_not_called_a_broker() {
        let step = NextStep { is_for_controller: true, ..StepKind::Start(None).into() };
        assert_eq!(step.text().as_deref(), Some("Start the controller."));
    }
}
