//! Stops a broker's container, and explains what that stop destroys and how to save it.
//!
//! The stop is immediate if Kafka does not run in the container, and clean if it does. An entry script ignores SIGTERM,
//! so a stop that waits lets it start Kafka once more. Until Kafka's JVM runs, there is nothing to shut down. A JVM
//! that starts between the check and the kill needs seconds before it opens a log dir.
//!
//! The *engine* is Docker or Podman, and `host.launch` describes how the broker is started on this host.

use std::path::Path;
use std::time::Duration;

use crate::disk::{LockState, lock_state};
use crate::host::Host;
use crate::host::launch::{BrokerService, ContainerRemoval, ContainerStorage, RemovedDir};
use crate::log::{FindingCode, Severity};
use crate::observe::container_engine::ContainerEngine;
use crate::ops::OpError;
use crate::plan::preflight::{Problem, stop_problem};
use crate::present::service::ServiceAction;
use crate::terms::shell;

/// The seconds after which the engine kills a broker that is shutting down. Its default of 10 is too short for Kafka.
pub(super) const STOP_SECONDS: &str = "600";
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Podman misses a stop that comes between two runs of a container, so the stop is tried this often.
const MAX_ATTEMPTS: usize = 10;

/// Runs a program with its arguments, and returns what it has printed.
pub(super) type RunProgram = fn(&[String]) -> Result<String, OpError>;

/// Returns a shell line that stops the container at once if Kafka is not running in it, and else cleanly. The line
/// checks that itself, because it may be pasted several turns of a crash loop later.
///
/// With `-z`, grep takes the list of processes as one line. It fails if that names Kafka, and also if there is no list.
pub(super) fn stop_line(engine: ContainerEngine, name: &str) -> String {
    let program = engine.program();
    let name = shell::quote(name);
    format!(
        "{program} top {name} | grep -qvz kafka.Kafka && {program} stop -t 0 {name} || {program} stop -t {STOP_SECONDS} {name}"
    )
}

/// Runs `command`, which stops the broker's container or its unit, until the container stays down.
///
/// While the command runs, the container is killed if it has no Kafka. A Kafka that appears meanwhile has missed the
/// stop's signal, and gets its own SIGTERM.
pub(super) fn stop(host: &Host, command: &[String], run_program: RunProgram) -> Result<String, OpError> {
    let Some((engine, name)) = host.launch.engine_container() else {
        return run_program(command);
    };
    let mut watch = EntryScriptWatch { host, engine, name, run_program, spared_pid: None, has_killed: false };
    for _ in 0..MAX_ATTEMPTS {
        // This check comes first, so that a Kafka which it finds gets the signal of the stop.
        watch.kill_unless_kafka_runs();
        let result = std::thread::scope(|scope| {
            let stop = scope.spawn(|| run_program(command));
            while !stop.is_finished() {
                std::thread::sleep(POLL_INTERVAL);
                if !stop.is_finished() && watch.kill_unless_kafka_runs() {
                    let _ = watch.signal("TERM");
                }
            }
            stop.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        });
        let is_run_by_unit = !matches!(host.launch.service, Some(BrokerService::Container(..)));
        // `is_start_pending` is `None` if the container no longer exists.
        match (result, host.launch.is_start_pending()) {
            // The engine is about to start the container again, so the stop is repeated.
            (Ok(_), Some(true)) if !is_run_by_unit => {}
            (Ok(_), _) if watch.has_killed => return Ok(watch.summary()),
            // The kill has removed a container that was started with `--rm`.
            (Err(_), None) if watch.has_killed && !is_run_by_unit => return Ok(watch.summary()),
            (result, _) => return result,
        }
    }
    Err(OpError::failed(format!("{} starts the container {name} again after each stop", engine.name()))
        .hint("Find what starts it, such as a systemd unit, and stop that."))
}

/// Keeps the container's entry script from starting Kafka again during a stop.
struct EntryScriptWatch<'a> {
    host: &'a Host,
    engine: ContainerEngine,
    name: &'a str,
    run_program: RunProgram,
    /// The container's first process, once Kafka was seen in it. The container is not killed while that process exists,
    /// because its script may have work to do after Kafka has ended.
    spared_pid: Option<u32>,
    has_killed: bool,
}

impl EntryScriptWatch<'_> {
    /// Kills the container if it runs without Kafka. Returns whether it has found a Kafka that it had not seen before.
    fn kill_unless_kafka_runs(&mut self) -> bool {
        if self.spared_pid.is_some_and(|pid| Path::new("/proc").join(pid.to_string()).exists()) {
            return false;
        }
        let Some(process) = self.host.launch.container_process() else {
            return false;
        };
        // The locks also show a Kafka with an unknown command line.
        let are_locks_free = self.host.guarded_dirs.iter().all(|dir| matches!(lock_state(dir), Ok(LockState::Free)));
        if process.may_have_kafka || !are_locks_free {
            self.spared_pid = Some(process.pid);
            return true;
        }
        // This fails if the container has ended meanwhile.
        self.has_killed |= self.signal("KILL").is_ok();
        false
    }

    fn signal(&self, signal: &str) -> Result<String, OpError> {
        (self.run_program)(&[self.engine.program(), "kill", "--signal", signal, self.name].map(str::to_owned))
    }

    fn summary(&self) -> String {
        format!("Kafka was not running in {}, so krescue killed its entry script.", self.name)
    }
}

/// Returns why `action` must not run: it would cost the broker a log dir. A deleted one is named first.
pub(super) fn removal_obstacle(host: &Host, action: ServiceAction) -> Option<Problem> {
    let removal = host.launch.container_removal(&host.candidate)?;
    let dirs = removal.lost_dirs.iter().filter(|dir| match action {
        ServiceAction::Stop => dir.is_deleted,
        // A start of the same container removes nothing.
        ServiceAction::Start => removal.unit.is_some(),
    });
    Some(dir_problem(&removal, dirs.min_by_key(|dir| !dir.is_deleted)?))
}

/// Returns everything that a stop removes, and the other containers that it stops.
pub(crate) fn removal_problems(host: &Host) -> Vec<Problem> {
    let Some(removal) = host.launch.container_removal(&host.candidate) else {
        return Vec::new();
    };
    let name = shell::quote(&removal.container);
    let mut problems: Vec<Problem> = removal.lost_dirs.iter().map(|dir| dir_problem(&removal, dir)).collect();
    if problems.is_empty() && removal.has_auto_remove && removal.unit.is_none() {
        let text = format!(
            "A stop removes the container {name}, because it was started with --rm. Its log dirs stay, but krescue cannot \
             start it again."
        );
        let next = format!("Keep its settings for a new container: {} inspect {name}", removal.engine.program());
        problems.push(stop_problem(FindingCode::Volume, Severity::Warning, text).next(next));
    }
    if let Some(unit) = &removal.unit
        && !removal.also_stopped.is_empty()
    {
        let text = format!("A stop of {unit} also stops the containers {}.", removal.also_stopped.join(", "));
        let next = "If one of them is a broker, check its partitions too.";
        problems.push(stop_problem(FindingCode::Volume, Severity::Warning, text).next(next));
    }
    problems
}

/// Describes a log dir that is deleted or left unmounted when its container is removed, and the command that saves it.
fn dir_problem(removal: &ContainerRemoval, dir: &RemovedDir) -> Problem {
    let name = shell::quote(&removal.container);
    let inside = dir.in_container.display();
    let program = removal.engine.program();
    let remover = match &removal.unit {
        Some(unit) if !removal.has_auto_remove => format!("{unit} removes the container {name}"),
        _ => format!("{} removes the container {name}, which was started with --rm", removal.engine.name()),
    };
    let copy_advice = || {
        let from = shell::quote_path(&dir.on_host);
        let to = shell::quote_path(&dir.in_container);
        let pause = if removal.is_running { format!("{program} pause {name}; ") } else { String::new() };
        format!(
            "Copy it to a lasting directory, and mount the copy in a new container with -v DIR:{to}. This copies it: \
             {pause}cp -aT {from} DIR"
        )
    };
    let (cause, next) = match &dir.storage {
        ContainerStorage::Volume { name: volume, is_anonymous, mount_point } => {
            let mount = shell::quote(format!("{volume}:{}", mount_point.display()));
            let kind = if *is_anonymous { "an anonymous volume".to_owned() } else { format!("the volume {volume}") };
            if dir.is_deleted {
                let keeper = format!("{}-data", removal.container);
                let keep = [program, "create", "--name", &keeper, "--volumes-from", &removal.container, &removal.image];
                let keep_advice = format!("Keep the volume by giving it to a second container: {}", shell::join(keep));
                let next = if removal.prunes_containers { copy_advice() } else { keep_advice };
                (format!("It is in {kind}, which is deleted when {remover}."), next)
            } else {
                let cause =
                    format!("It is in {kind}. The volume stays when {remover}, but a new container gets an empty one.");
                (cause, format!("Mount the volume in the next container: -v {mount}"))
            }
        }
        ContainerStorage::Memory => (format!("It is on a tmpfs of the container {name}."), copy_advice()),
        ContainerStorage::Layer | ContainerStorage::HostDir => {
            (format!("It is in no volume, and is deleted when {remover}."), copy_advice())
        }
    };
    let (severity, effect) = match (dir.is_deleted, removal.is_running) {
        (true, true) => (Severity::Loss, format!("A stop deletes every record in {inside}.")),
        (true, false) => (Severity::Loss, format!("A start deletes every record in {inside}.")),
        (false, _) => (Severity::Warning, format!("The broker would start again without {inside}.")),
    };
    stop_problem(FindingCode::Volume, severity, format!("{effect} {cause}")).dir(&dir.on_host).next(next)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_printed_line_kills_only_a_container_that_shows_no_kafka() {
        for (processes, seconds) in [
            ("PID CMD\\n7 bash /etc/kafka/docker/run\\n8 java kafka.docker.KafkaDockerWrapper setup\\n", "0"),
            ("PID CMD\\n7 tini\\n8 java -cp a.jar kafka.Kafka server.properties\\n", "600"),
            ("", "600"),
        ] {
            // The function stands in for the client.
            let client = format!("docker() {{ if [ $1 = top ]; then printf '{processes}'; else echo \"$*\"; fi; }}");
            let script = format!("{client}; {}", stop_line(ContainerEngine::Docker, "broker"));
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("stop -t {seconds} broker\n"));
        }
    }
}
