//! Runs the command that starts or stops the broker through systemd, supervisord or a container engine.
//!
//! The dashboard passes a `ConfirmedServiceAction`: the action and the exact command that the operator has confirmed. `check`
//! tests the preconditions, and `run` repeats them and records the command in the audit log before and after it runs.

use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::container;
use crate::engine::{AuditAction, JobState, audit_unplanned_action};
use crate::host::launch::BrokerService;
use crate::host::{Host, HostBrokerState, broker_state_of};
use crate::observe::container_engine::ContainerEngine;
use crate::observe::protected_program;
use crate::ops::offline::gate::check_may_change;
use crate::ops::{Context, DataOrigin, OpError, clock, simulation};
use crate::present::service::{ConfirmedServiceAction, ServiceAction, ServiceCommand};
use crate::settings::start_stop_ban;
use crate::terms::printable::printable;
use crate::terms::shell;

/// The most characters of a program's output that are shown and audited.
const MAX_OUTPUT_CHARS: usize = 1000;

pub(crate) fn is_available(context: &Context, host: &Host) -> bool {
    check_service(context, host).is_ok() && why_forbidden(context).is_none()
}

/// Returns the command that this session would run for `action`.
pub(crate) fn command(host: &Host, action: ServiceAction) -> Option<ServiceCommand> {
    simulation::command(action).or_else(|| super::command(host, action))
}

fn why_forbidden(context: &Context) -> Option<String> {
    context.read_only_reason().or_else(start_stop_ban)
}

/// Refuses `action` unless it can run now. A refusal by the host's policy is recorded in the audit log.
pub(crate) fn check(context: &Context, host: &Host, action: ServiceAction) -> Result<(), OpError> {
    if let Some(cause) = why_forbidden(context)
        && let Some(line) = command(host, action)
    {
        // With a cause, this call always refuses. It also writes the audit entry.
        check_may_change(context, &line.to_string(), Some(cause))?;
    }
    if let Some(problem) = container::removal_obstacle(host, action) {
        return Err(OpError::refused(problem.finding.text).hint(problem.finding.next));
    }
    check_service(context, host)?;
    // A broker that has no process may be between two restarts, so it can always be stopped.
    if action == ServiceAction::Stop {
        return Ok(());
    }
    if let Some(job) = host.last_job(context).filter(|job| job.state == JobState::Running) {
        return Err(OpError::refused(format!("job {} is changing the log dirs", job.id)).hint("Wait for its end."));
    }
    match broker_state_of(&host.candidate, &host.guarded_dirs) {
        HostBrokerState::Down => Ok(()),
        HostBrokerState::Running { evidence, .. } => {
            Err(OpError::refused(format!("the log dirs are in use: {evidence}")))
        }
        HostBrokerState::Unknown { reason } => {
            Err(OpError::refused(format!("it is unknown whether the broker is running: {reason}")))
        }
    }
}

/// Refuses unless krescue knows the broker's service manager (`host.launch.service`) and can safely run its program.
fn check_service(context: &Context, host: &Host) -> Result<(), OpError> {
    if simulation::is_active() {
        return Ok(());
    }
    if context.data_origin == DataOrigin::Demo {
        return Err(OpError::refused("only the demo itself can start and stop its broker"));
    }
    let program = match &host.launch.service {
        None => Err("krescue has found no systemd unit, supervisord program or container for this broker. \
                     It ignores a file of supervisord that another user can change"),
        Some(_) if !host.candidate.has_configured_log_dirs() => {
            Err("the verdict is about --log-dirs, but the service uses the log dirs of its configuration")
        }
        // For another user, systemctl may ask for a password on the terminal that shows the dashboard.
        Some(BrokerService::Systemd(_)) if !nix::unistd::geteuid().is_root() => {
            Err("krescue starts and stops a systemd unit only when it runs as root")
        }
        Some(BrokerService::Systemd(_)) => Ok("systemctl"),
        Some(BrokerService::Supervisord(_)) => Ok("supervisorctl"),
        Some(BrokerService::Pod(_)) => {
            Err("a pod cannot hold or release itself. Leave the dashboard, and use the plugin's --hold or --release")
        }
        Some(BrokerService::Container(engine, _)) => Ok(engine.program()),
    };
    find_program(program.map_err(OpError::refused)?).map(drop)
}

fn find_program(name: &str) -> Result<PathBuf, OpError> {
    protected_program(name)
        .ok_or_else(|| OpError::refused(format!("the program {name} is not in PATH, or another user can change it")))
}

/// Runs a confirmed command to its end, and returns its output. Nothing runs unless the audit log has recorded it.
pub(crate) fn run(context: &Context, host: &Host, order: &ConfirmedServiceAction) -> Result<String, OpError> {
    check(context, host, order.action)?;
    if command(host, order.action).as_ref() != Some(&order.command) {
        return Err(OpError::refused("the service needs another command by now").hint("Nothing was run. Try again."));
    }
    let state_dir = &context.state_dir()?.value;
    let audit = |outcome: String| {
        let action = AuditAction::Live {
            cluster_id: None,
            what: format!("{} with {}", order.action.title(), order.command),
            line: order.command.to_string(),
            outcome,
        };
        audit_unplanned_action(state_dir, (&context.audit_identity(), clock::now()), action)
    };
    audit(format!("begun after the verdict {}", order.verdict)).map_err(|error| {
        OpError::refused(format!("the audit log cannot be written: {}", error.sentence()))
            .hint(format!("Nothing was run. Run it yourself: {}", order.command))
    })?;
    let result = run_commands(host, order);
    let audited = audit(match &result {
        Ok(_) => "done".to_owned(),
        Err(error) => format!("failed: {}", error.in_one_line()),
    });
    // The manager's error matters more than a failure to audit it.
    let output = result?;
    Ok(match audited {
        Ok(()) => output,
        Err(error) => format!("{output} The audit log could not record the result: {}", error.sentence()),
    })
}

/// Runs the programs of `order`, and returns the last one's output. A stop fails if the log dirs are still in use.
fn run_commands(host: &Host, order: &ConfirmedServiceAction) -> Result<String, OpError> {
    let mut output = String::new();
    if simulation::is_active() {
        return simulation::run(order.action).map(|()| output);
    }
    for words in &order.command.0 {
        output = match order.action {
            ServiceAction::Stop => container::stop(host, words, run_program)?,
            ServiceAction::Start => run_program(words)?,
        };
    }
    if order.action == ServiceAction::Stop
        && let Some(pid) = broker_state_of(&host.candidate, &host.guarded_dirs).pid()
    {
        return Err(OpError::failed(format!("the service has stopped, but process {pid} still uses the log dirs"))
            .hint("It may be shutting down, or may have been started in another way."));
    }
    Ok(output)
}

fn run_program(words: &[String]) -> Result<String, OpError> {
    let line = shell::join(words);
    let mut program = Command::new(find_program(words.first().map_or("", String::as_str))?);
    let ran = ContainerEngine::restrict_to_this_host(&mut program)
        .args(words.iter().skip(1))
        // supervisorctl prefers a configuration in the working directory, and loads the code that it names.
        .current_dir("/")
        // A closed terminal must not interrupt the program.
        .process_group(0)
        .stdin(Stdio::null())
        .output()
        .map_err(|error| OpError::failed(format!("cannot run {line}: {error}")))?;
    let bytes = [ran.stdout, ran.stderr].join(&b' ');
    let text = String::from_utf8_lossy(&bytes).split_whitespace().collect::<Vec<_>>().join(" ");
    let output: String = printable(&text).chars().take(MAX_OUTPUT_CHARS).collect();
    if ran.status.success() {
        Ok(output)
    } else {
        Err(OpError::failed(format!("the command {line} failed ({})", ran.status)).hint(output))
    }
}
