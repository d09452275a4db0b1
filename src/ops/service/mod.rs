//! Builds the commands that start and stop the broker through its service manager. The dashboard runs them with
//! `control`, and the command line only prints them.
//!
//! The manager is systemd, supervisord, a container engine or, in a pod, `kubectl krescue`. `host.launch` says which.

pub(crate) mod container;
pub(crate) mod control;
pub(crate) mod unattended;

use crate::host::Host;
use crate::host::launch::BrokerService;
use crate::observe::UnitHoldCommands;
use crate::present::service::{ServiceAction, ServiceCommand};
use crate::terms::CommandLine;

/// Returns the command for `action`. Returns `None` if the service is unknown, or if the command would lose a log dir,
/// as a stop does with the data inside a `--rm` container. A stop also ends the manager's automatic restarts.
pub(crate) fn command(host: &Host, action: ServiceAction) -> Option<ServiceCommand> {
    use BrokerService::{Container, Pod, Supervisord, Systemd};
    use ServiceAction::{Start, Stop};

    if container::removal_obstacle(host, action).is_some() {
        return None;
    }
    let single = |words: &[&str]| vec![words.iter().copied().map(str::to_owned).collect::<Vec<_>>()];
    Some(ServiceCommand(match (host.launch.service.as_ref()?, action) {
        (Systemd(unit), Start) => UnitHoldCommands::release_and_start(unit),
        (Systemd(unit), Stop) => single(&["systemctl", "stop", unit]),
        (Supervisord(program), Start) => single(&["supervisorctl", "start", &program.name]),
        (Supervisord(program), Stop) => single(&["supervisorctl", "stop", &program.name]),
        (Pod(pod), Start) => vec![pod.plugin_command("--release")],
        (Pod(pod), Stop) => vec![pod.plugin_command("--hold")],
        (Container(engine, name), Start) => single(&[engine.program(), "start", name]),
        (Container(engine, name), Stop) => single(&[engine.program(), "stop", "-t", container::STOP_SECONDS, name]),
    }))
}

/// Returns [`command`] as a line for a shell. A container that may be in a crash loop gets a faster stop.
pub(crate) fn command_line(host: &Host, action: ServiceAction) -> Option<String> {
    let command = command(host, action)?;
    Some(match &host.launch.service {
        Some(BrokerService::Container(engine, name))
            if action == ServiceAction::Stop && host.launch.may_be_in_crash_loop(host.context().now) =>
        {
            container::stop_line(*engine, name)
        }
        _ => command.to_string(),
    })
}

/// Returns the shell line that stops the broker, or the advice to save the data first if a stop would delete it.
pub(crate) fn stop_line(host: &Host) -> Option<String> {
    if container::removal_obstacle(host, ServiceAction::Stop).is_some() {
        return Some(format!("a stop deletes its data, so save that as {} shows", CommandLine::preflight().stop()));
    }
    command_line(host, ServiceAction::Stop)
}

/// Works like `stop_line`, but also keeps systemd from starting the broker again during a repair.
pub(crate) fn hold_line(host: &Host) -> Option<String> {
    let is_harmless = container::removal_obstacle(host, ServiceAction::Stop).is_none();
    match (&host.launch.service, &host.candidate.unit) {
        (Some(BrokerService::Systemd(unit)), _) | (None, Some(unit)) if is_harmless => {
            Some(UnitHoldCommands::for_unit(unit).stop_and_hold)
        }
        _ => stop_line(host),
    }
}

/// Checks whether this process runs in `krescue-recover.service`, after which systemd starts the broker by itself.
pub(crate) fn is_unattended() -> bool {
    let groups = std::fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    groups.lines().any(|line| std::path::Path::new(line).ends_with("krescue-recover.service"))
}
