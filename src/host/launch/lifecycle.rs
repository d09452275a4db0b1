//! Follows a broker's container between two runs of Kafka: its state, how its last run ended, and what a stop and a
//! start remove.
//!
//! The *engine* is Docker or Podman. The *entry script* is what the image runs before Kafka's JVM. A `Launch` is what
//! krescue knows about how the broker is started, including its container and the systemd unit that runs it.
//!
//! A container's `is_answer` is true if the engine itself has just described it. Otherwise its state is from Docker's
//! files, which are stale while the daemon is down. `pid()` is its first process, if that is visible and alive.

use std::path::{Path, PathBuf};

use super::Launch;
use super::docker::{ContainerStorage, DockerContainer};
use crate::host::BrokerCandidate;
use crate::host::pod::spec::has_start_script;
use crate::observe::container_engine::{ContainerEngine, EndedRun, PendingStart, StartPhase, is_dockerd_running};
use crate::observe::server_log::ContainerExit;
use crate::observe::{ContainerUnit, ScriptStarts, find_brokers};
use crate::terms::Timestamp;

/// Podman restarts a container at once, so one that has been stopped for this many ms will not be restarted.
const MAX_PODMAN_RESTART_MS: i64 = 60_000;
/// A kill within this many ms after a restart is how an operator ends a crash loop.
const INTERRUPTED_RUN_MS: i64 = 60_000;
/// A run that ends within this many ms is a turn of a crash loop.
const SHORT_RUN_MS: i64 = 600_000;
/// The bit of SIGTERM in a signal mask of `/proc/PID/status`.
const SIGTERM_BIT: u64 = 1 << 14;

/// What the engine knows about the last run of a broker's container.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ContainerRun {
    pub(crate) engine: ContainerEngine,
    pub(crate) container: String,
    pub(crate) exit: ContainerExit,
    pub(crate) is_out_of_memory: bool,
    /// The container's limit in bytes, as it is now.
    pub(crate) memory_limit: Option<u64>,
    /// How often the engine has restarted the container since an operator last started it.
    pub(crate) restarts: u64,
    pub(crate) is_start_pending: bool,
    pub(crate) output: Option<PathBuf>,
}

impl ContainerRun {
    pub(crate) fn has_restarted_repeatedly(&self) -> bool {
        self.restarts > 1
    }

    /// Checks whether the run is known to have lasted less than `SHORT_RUN_MS`.
    pub(crate) fn was_short(&self) -> bool {
        self.exit.started_at.is_some_and(|at| self.exit.ended_at.0 - at.0 < SHORT_RUN_MS)
    }
}

/// The first process of a running container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ContainerProcess {
    pub(crate) pid: u32,
    /// It is `false` only if the container is known to have no JVM of Kafka that would act on SIGTERM.
    pub(crate) may_have_kafka: bool,
}

/// What a stop and a start do to a container, beyond restarting the broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ContainerRemoval {
    pub(crate) engine: ContainerEngine,
    pub(crate) container: String,
    pub(crate) image: String,
    pub(crate) is_running: bool,
    /// Whether the container was started with `--rm`.
    pub(crate) has_auto_remove: bool,
    /// The unit that runs the container.
    pub(crate) unit: Option<String>,
    /// Whether that unit also removes any container that would keep a volume.
    pub(crate) prunes_containers: bool,
    /// The log dirs that the broker would no longer have.
    pub(crate) lost_dirs: Vec<RemovedDir>,
    /// The other running containers that the unit stops.
    pub(crate) also_stopped: Vec<String>,
}

/// A log dir that does not outlast its container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RemovedDir {
    pub(crate) on_host: PathBuf,
    pub(crate) in_container: PathBuf,
    pub(crate) storage: ContainerStorage,
    /// Whether its files are deleted. Otherwise its volume stays, but the next container does not mount it.
    pub(crate) is_deleted: bool,
}

impl DockerContainer {
    /// Returns how far the container is with starting the broker, or `None` if no start is under way. It does not look
    /// for Kafka's process, so the answer is still `EntryScript` once Kafka runs.
    fn start_phase(&self) -> Option<StartPhase> {
        let state = &self.state;
        // The process may be hidden from this user, so also trust the engine's own answer, but not stale files.
        let is_reported_running = self.is_answer && state.running && !state.restarting;
        if self.pid().is_some() || is_reported_running {
            // An operator may also run a shell in it, to keep the broker down. So it counts only if the engine has
            // restarted it, or its command runs an image's known entry script or Kafka's own start script.
            let command = self.command();
            let starts_broker = self.restart_count > 0
                || has_start_script(&command)
                || ScriptStarts::start_in_container(&command, &self.variables()).is_some();
            return starts_broker.then_some(StartPhase::EntryScript);
        }
        let is_restarting = match self.engine {
            ContainerEngine::Docker => {
                // Only a daemon restarts it. A stopped one starts as soon as a client uses its socket.
                state.restarting && (is_dockerd_running(&self.root) || self.root.join("run/docker.sock").exists())
            }
            // Podman has no state for a restart. A container is `exited` only once Podman has decided against one.
            ContainerEngine::Podman => {
                let now_ms = jiff::Timestamp::now().as_millisecond();
                matches!(state.status.as_str(), "stopped" | "initialized")
                    && self.host_config.has_restart_policy()
                    && state.finished_at().is_some_and(|at| now_ms - at.0 < MAX_PODMAN_RESTART_MS)
            }
        };
        is_restarting.then_some(StartPhase::Restarting)
    }

    pub(super) fn is_starting(&self) -> bool {
        self.start_phase().is_some()
    }

    /// Returns the last run as its state shows it. A new start overwrites the exit code.
    fn run_in_state(&self) -> Option<EndedRun> {
        let ended_at = self.state.finished_at()?;
        let started_at = self.state.started_at().filter(|started_at| *started_at <= ended_at);
        let exit = ContainerExit { started_at, ended_at, status: started_at.map(|_| self.state.exit_code) };
        let is_out_of_memory = self.state.oom_killed && !exit.is_clean();
        Some(EndedRun { exit, is_out_of_memory })
    }

    /// Returns the run that shows why the broker went down.
    ///
    /// After a restart that is often not the newest run, which may still be running or may have been killed by an
    /// operator to end a crash loop. The engine is then asked for the run before it.
    fn last_run(&self) -> Option<EndedRun> {
        let last = self.run_in_state()?;
        if self.restart_count == 0 {
            // Without a status, an operator has started the container again, and the exit code is lost.
            return last.exit.status.is_some().then_some(last);
        }
        // Only an engine that answers can list the earlier runs from its events.
        let ended_runs =
            || if self.is_answer { self.engine.ended_runs(&self.id, last.exit.ended_at) } else { Vec::new() };
        let Some(started_at) = last.exit.started_at else {
            // The container has started again, so its state has lost the last exit code. Prefer the engine's events.
            // Without them, the run counts only after several restarts or a kill for memory.
            let from_state = (self.restart_count > 1 || last.is_out_of_memory).then_some(last);
            return ended_runs().pop().or(from_state);
        };
        let was_interrupted = last.exit.was_killed()
            && !last.is_out_of_memory
            && !self.is_starting()
            && last.exit.ended_at.0 - started_at.0 < INTERRUPTED_RUN_MS;
        if !was_interrupted {
            return Some(last);
        }
        ended_runs().into_iter().rfind(|run| run.exit.ended_at <= started_at).or(Some(last))
    }

    /// Returns the running container's first process. A process that cannot be inspected may be Kafka.
    fn first_process(&self) -> Option<ContainerProcess> {
        let proc = self.root.join("proc");
        let pid = self.pid()?;
        let namespace = |pid: u32| proc.join(format!("{pid}/ns/mnt")).read_link().ok();
        let may_be_inside = |other| namespace(other).zip(namespace(pid)).is_none_or(|(theirs, ours)| theirs == ours);
        let search = find_brokers(&proc);
        let has_kafka =
            search.brokers.iter().any(|broker| may_be_inside(broker.pid) && may_catch_sigterm(&proc, broker.pid));
        Some(ContainerProcess { pid, may_have_kafka: has_kafka || search.unreadable_count > 0 })
    }
}

/// Returns `false` if process `pid` is known to have no SIGTERM handler yet. A JVM installs one before it runs any code
/// of Kafka. Until then, the first process of a container ignores SIGTERM.
fn may_catch_sigterm(proc: &Path, pid: u32) -> bool {
    let status = std::fs::read_to_string(proc.join(format!("{pid}/status"))).unwrap_or_default();
    let caught = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigCgt:")?.trim(), 16).ok());
    caught.is_none_or(|mask| mask & SIGTERM_BIT != 0)
}

impl Launch {
    pub(crate) fn engine_container(&self) -> Option<(ContainerEngine, &str)> {
        self.docker_container.as_ref().map(|container| (container.engine, container.name()))
    }

    /// Checks whether the broker may start at any moment: its container is starting, or `kubectl krescue --hold` is not
    /// keeping its pod down. Returns `None` without a pod or an existing container.
    pub(crate) fn is_start_pending(&self) -> Option<bool> {
        let by_engine = || Some(self.docker_container.as_ref()?.inspect_again()?.is_starting());
        self.pod.map(|pod| !pod.is_held()).or_else(by_engine)
    }

    /// Returns the start that Docker or Podman has begun. The broker must be known to be down.
    pub(crate) fn pending_start(&self) -> Option<PendingStart> {
        let container = self.docker_container.as_ref()?.inspect_again()?;
        let phase = container.start_phase()?;
        Some(PendingStart { engine: container.engine, container: container.name().to_owned(), phase })
    }

    /// Checks whether the container may be in a crash loop, where Kafka and the entry script take turns within seconds.
    pub(crate) fn may_be_in_crash_loop(&self, now: Timestamp) -> bool {
        self.docker_container.as_ref().is_some_and(|container| {
            let is_young = container.state.started_at().is_some_and(|at| now.0 - at.0 < SHORT_RUN_MS);
            let restarts = container.restart_count > 0 || container.host_config.has_restart_policy();
            // `self.pid` is Kafka's process. While it runs, only a recent start that can be repeated suggests a loop.
            container.is_starting() && (self.pid.is_none() || is_young && restarts)
        })
    }

    /// Returns the first process of the container, if that is running at this moment.
    pub(crate) fn container_process(&self) -> Option<ContainerProcess> {
        self.docker_container.as_ref()?.inspect_again()?.first_process()
    }

    /// Checks whether process `pid` belongs to the container, while that runs its entry script.
    pub(in crate::host) fn is_in_entry_script(&self, pid: u32) -> bool {
        let Some(own) = &self.docker_container else { return false };
        DockerContainer::of_process(&own.root, pid).is_some_and(|container| {
            container.id == own.id
                && container.is_starting()
                && container.first_process().is_some_and(|process| !process.may_have_kafka)
        })
    }

    /// Returns how the container of Docker or Podman last ended.
    pub(crate) fn last_container_run(&self) -> Option<ContainerRun> {
        let container = self.docker_container.as_ref()?.inspect_again()?;
        let EndedRun { exit, is_out_of_memory } = container.last_run()?;
        Some(ContainerRun {
            engine: container.engine,
            container: container.name().to_owned(),
            exit,
            is_out_of_memory,
            memory_limit: Some(container.host_config.memory).filter(|bytes| *bytes > 0),
            restarts: container.restart_count,
            is_start_pending: container.is_starting(),
            output: container.output_file(),
        })
    }

    /// Returns how the pod's container last ended, and the file with its output.
    pub(crate) fn pod_exit(&self) -> Option<(ContainerExit, PathBuf)> {
        let pod = self.pod?;
        Some((pod.last_exit()?, pod.server_log()))
    }

    /// Works out which log dirs a stop and a start would lose: those in memory, and if the container is replaced, those
    /// in its writable layer or in a volume that is deleted or not mounted again.
    ///
    /// Returns `None` unless the broker is in a container of Docker or Podman. `candidate` has its configuration.
    pub(crate) fn container_removal(&self, candidate: &BrokerCandidate) -> Option<ContainerRemoval> {
        let container = self.docker_container.as_ref()?;
        let unit = self.container_unit.as_ref();
        let has_auto_remove = container.host_config.auto_remove;
        let is_replaced = has_auto_remove || unit.is_some_and(ContainerUnit::removes_container);
        let prunes_containers = unit.is_some_and(ContainerUnit::prunes_containers);
        let others = std::cell::LazyCell::new(|| container.other_containers());
        // A unit that runs a Compose project stops all its containers.
        let runs_project = unit.is_some_and(|unit| unit.runs_compose_project);
        let is_neighbor =
            |other: &DockerContainer| runs_project && other.compose_project() == container.compose_project();
        let removed_dir = |on_host: &PathBuf| {
            let in_container = self.as_seen_by_broker(on_host);
            let storage = container.storage_of(&in_container);
            let (is_lost, is_deleted) = match &storage {
                ContainerStorage::HostDir => (false, false),
                ContainerStorage::Memory => (container.pid().is_some(), true),
                ContainerStorage::Layer => (is_replaced, true),
                ContainerStorage::Volume { name, is_anonymous, .. } => {
                    let removes_volume = has_auto_remove && *is_anonymous
                        || unit.is_some_and(|unit| unit.removes_volume(name, *is_anonymous));
                    // Docker deletes no volume that another container has.
                    let keeps_volume =
                        |other: &DockerContainer| other.has_volume(name) && !is_neighbor(other) && !prunes_containers;
                    let is_deleted = is_replaced && removes_volume && !others.iter().any(keeps_volume);
                    let is_abandoned =
                        is_replaced && *is_anonymous && !unit.is_some_and(|unit| unit.mounts_volume(name));
                    (is_deleted || is_abandoned, is_deleted)
                }
            };
            is_lost.then(|| RemovedDir { on_host: on_host.clone(), in_container, storage, is_deleted })
        };
        let broker = &candidate.broker;
        // A restart affects the broker's own log dirs, even if `--log-dirs` has replaced them for this command.
        let log_dirs =
            if candidate.has_configured_log_dirs() { &broker.log_dirs.value } else { &candidate.replaced_log_dirs };
        let metadata_dir = broker.metadata_dir().filter(|dir| !log_dirs.contains(dir));
        let project_containers = if runs_project { others.as_slice() } else { &[] };
        let neighbors = project_containers.iter().filter(|other| is_neighbor(other) && other.pid().is_some());
        Some(ContainerRemoval {
            engine: container.engine,
            container: container.name().to_owned(),
            image: container.name_and_image().image,
            is_running: container.pid().is_some(),
            has_auto_remove,
            prunes_containers,
            unit: unit.map(|unit| unit.name.clone()),
            lost_dirs: log_dirs.iter().chain(metadata_dir).filter_map(removed_dir).collect(),
            also_stopped: neighbors.map(|other| other.name().into()).collect(),
        })
    }

    /// Returns the seconds after which the unit of the broker's container has Docker kill it, and the unit's name.
    pub(crate) fn container_stop_seconds(&self) -> Option<(u64, &str)> {
        let unit = self.container_unit.as_ref()?;
        Some((unit.stop_timeout_seconds(self.docker_container.as_ref()?.stop_seconds())?, &unit.name))
    }
}
