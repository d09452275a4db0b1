//! Decides whether the broker is running. Every other form of the broker's state is derived from [`HostBrokerState`].
//!
//! A job is the krescue process that applies a repair plan. It takes the same locks as Kafka, so it counts as running.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::BrokerCandidate;
use super::launch::Launches;
use crate::context::Context;
use crate::disk::{LockState, lock_state, writers_in};
use crate::engine::LogDirUse;
use crate::host::ports::is_dedicated_controller;
use crate::present::facts;
use crate::settings::BrokerConfig;

/// How long the process of a finished job may take to release the locks of the log dirs.
const JOB_EXIT_TIMEOUT: Duration = Duration::from_secs(2);
const JOB_EXIT_POLL: Duration = Duration::from_millis(20);

/// Whether a process uses the log dirs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum HostBrokerState {
    /// No process uses them.
    Down,
    /// A process uses them: the broker, or a krescue job.
    Running {
        pid: Option<u32>,
        /// The evidence, as a clause: `/d1 is locked by process 812`.
        evidence: String,
        locked_dirs: Vec<PathBuf>,
    },
    /// A lock could not be checked. This is treated as if the broker were running.
    Unknown { reason: String },
}

impl HostBrokerState {
    /// Checks whether a running broker has taken `dir` offline. Kafka then releases its lock, and keeps the others.
    pub(crate) fn is_offline(&self, dir: &Path) -> bool {
        let Self::Running { locked_dirs, .. } = self else { return false };
        !locked_dirs.is_empty() && locked_dirs.iter().all(|locked_dir| locked_dir != dir)
    }

    /// Returns the value for JSON: `down`, `running` or `unknown`.
    pub(crate) fn label(&self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Running { .. } => "running",
            Self::Unknown { .. } => "unknown",
        }
    }

    pub(crate) fn pid(&self) -> Option<u32> {
        match self {
            Self::Running { pid, .. } => *pid,
            _ => None,
        }
    }

    pub(crate) fn is_down(&self) -> bool {
        *self == Self::Down
    }

    pub(crate) fn is_running(&self) -> bool {
        matches!(self, Self::Running { .. })
    }

    /// Returns how the engine may read. Unless the broker is known to be stopped, reads are rate-limited.
    pub(crate) fn log_dir_use(&self, context: &Context) -> LogDirUse {
        match self {
            Self::Down => LogDirUse::NoBroker,
            Self::Running { .. } | Self::Unknown { .. } => {
                LogDirUse::LiveBroker { bytes_per_second: Some(context.settings.live_read_rate.value) }
            }
        }
    }

    /// Returns the state without its evidence, as screens and recordings hold it.
    pub(crate) fn summary(&self) -> facts::BrokerRunState {
        match self {
            Self::Down => facts::BrokerRunState::Down,
            Self::Running { pid, .. } => facts::BrokerRunState::Running { pid: *pid },
            Self::Unknown { reason } => facts::BrokerRunState::Unknown { why: reason.clone() },
        }
    }
}

/// Waits briefly until the process of a finished job has released the locks, so that it is not taken for a broker.
pub(crate) fn wait_for_job_exit(candidate: &BrokerCandidate) {
    let deadline = Instant::now() + JOB_EXIT_TIMEOUT;
    let is_held = |dir: &PathBuf| matches!(lock_state(dir), Ok(LockState::Held { .. }));
    while candidate.broker.log_dirs.value.iter().any(is_held) && Instant::now() < deadline {
        std::thread::sleep(JOB_EXIT_POLL);
    }
}

/// Checks whether a process uses `log_dirs`. It takes no lock and changes nothing.
///
/// A broker releases the lock of a failed log dir, so one free lock proves nothing. The evidence is, in this order: a
/// lock on any log dir, a broker process configured with one of them, and a file that is open for writing.
pub(crate) fn broker_state_of(candidate: &BrokerCandidate, log_dirs: &[PathBuf]) -> HostBrokerState {
    let mut locked = Vec::new();
    let mut holder_pid = None;
    let mut lock_error = None;
    for dir in log_dirs {
        match lock_state(dir) {
            Ok(LockState::Free) => {}
            Ok(LockState::Held { pid }) => {
                holder_pid = holder_pid.or(pid);
                locked.push(dir.clone());
            }
            Err(error) => lock_error = lock_error.or_else(|| Some(error.message())),
        }
    }
    if let Some(dir) = locked.first() {
        let who = match holder_pid {
            Some(pid) => format!("process {pid}"),
            None => "an unknown process (a krescue job, or a process in a container)".to_owned(),
        };
        let how = format!("{} is locked by {who}", dir.display());
        // A dedicated controller takes no log dir offline. It locks only its metadata dir, which stands for all.
        if is_dedicated_controller(&candidate.broker) {
            locked = log_dirs.to_vec();
        }
        return HostBrokerState::Running { pid: holder_pid, evidence: how, locked_dirs: locked };
    }
    if let Some(pid) = configured_broker_pid(candidate, log_dirs) {
        let how = format!("process {pid} is the broker for these log dirs");
        return HostBrokerState::Running { pid: Some(pid), evidence: how, locked_dirs: locked };
    }
    // A container's entry script writes to the log dirs when it formats them, but is not a running broker. Docker or
    // Podman reports that state as a pending start.
    let container = std::cell::LazyCell::new(|| Launches::container_of(candidate));
    let is_entry_script = |pid| container.as_ref().is_some_and(|launch| launch.is_in_entry_script(pid));
    if let Some(writer) = writers_in(log_dirs).into_iter().find(|writer| !is_entry_script(writer.pid)) {
        let how = format!("process {} ({}) has {} open for writing", writer.pid, writer.command, writer.file.display());
        return HostBrokerState::Running { pid: Some(writer.pid), evidence: how, locked_dirs: locked };
    }
    lock_error.map_or(HostBrokerState::Down, |why| HostBrokerState::Unknown { reason: why })
}

/// Returns the broker process whose configuration names one of the log dirs. Processes are not searched if only
/// `--log-dirs` was given.
fn configured_broker_pid(candidate: &BrokerCandidate, log_dirs: &[PathBuf]) -> Option<u32> {
    candidate.broker.path.as_ref()?;
    let our_dirs = super::candidate::real_paths(log_dirs);
    let running = Launches::find_running(Path::new("/")).found.into_iter();
    running
        .filter_map(|launch| launch.read_candidate(BrokerConfig::read_leniently).ok())
        .find(|other| {
            // After an edit of `log.dirs`, the running broker has none of the dirs that its configuration names.
            // So compare the configured lists too, unless `--log-dirs` has replaced ours.
            let has_same_config =
                candidate.has_configured_log_dirs() && other.broker.log_dirs.value == candidate.broker.log_dirs.value;
            has_same_config || !other.real_log_dirs().is_disjoint(&our_dirs)
        })?
        .pid
}
