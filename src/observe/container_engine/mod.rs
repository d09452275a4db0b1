//! Asks Docker and Podman through their command line clients. Podman has no daemon that could be asked in another way.

mod daemon;
mod exits;
mod output;

use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::fs::{MemfdFlags, memfd_create};
use serde::de::DeserializeOwned;

pub(crate) use self::daemon::{docker_dir, is_dockerd_running};
pub(crate) use self::exits::EndedRun;
pub(crate) use self::output::{log_name, refresh_output};
use super::protected_program;

/// How long an engine may take for one answer.
const TIMEOUT: Duration = Duration::from_secs(5);
/// An engine that has missed that time is not asked again for this long, so that a command waits only once.
const PAUSE_AFTER_TIMEOUT: Duration = Duration::from_secs(30);
const EXIT_POLL: Duration = Duration::from_millis(2);
/// The most bytes of an answer that are read.
const MAX_ANSWER: u64 = 64 << 20;
/// Podman has been used on a host that has one of these. Its first command would create them.
const PODMAN_TRACES: [&str; 2] = ["run/libpod", "var/lib/containers/storage"];

static MAY_ASK: AtomicBool = AtomicBool::new(false);
/// When each engine has last missed the timeout.
static TIMEOUTS: Mutex<Vec<(ContainerEngine, Instant)>> = Mutex::new(Vec::new());

/// Lets this process ask the engines. A program that only uses the library runs no client of theirs.
pub(crate) fn allow_engine_clients() {
    MAY_ASK.store(true, Ordering::Relaxed);
}

/// A program that runs containers on this host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ContainerEngine {
    #[default]
    Docker,
    Podman,
}

/// A start of the broker that its container's engine has begun or is about to begin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PendingStart {
    pub(crate) engine: ContainerEngine,
    pub(crate) container: String,
    pub(crate) phase: StartPhase,
}

/// How far a container is on its way to Kafka. The names are a contract of the JSON output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StartPhase {
    /// The container has ended, and the engine will start it again.
    Restarting,
    /// The container runs the script that starts Kafka.
    EntryScript,
}

impl ContainerEngine {
    pub(crate) const ALL: [Self; 2] = [Self::Docker, Self::Podman];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Docker => "Docker",
            Self::Podman => "Podman",
        }
    }

    pub(crate) fn program(self) -> &'static str {
        match self {
            Self::Docker => "docker",
            Self::Podman => "podman",
        }
    }

    /// Keeps a client from talking to the engine of another host.
    pub(crate) fn keep_local(client: &mut Command) -> &mut Command {
        for variable in ["DOCKER_HOST", "CONTAINER_HOST", "CONTAINER_CONNECTION"] {
            client.env_remove(variable);
        }
        client.env("DOCKER_CONTEXT", "default")
    }

    /// Checks whether the host at `root` has this engine, and a question changes nothing.
    pub(crate) fn can_be_asked(self, root: &Path) -> bool {
        if !MAY_ASK.load(Ordering::Relaxed) || root != Path::new("/") {
            return false;
        }
        match self {
            // systemd starts a stopped dockerd for its first client, and dockerd then starts the broker.
            Self::Docker => is_dockerd_running(root),
            Self::Podman => {
                nix::unistd::geteuid().is_root() && PODMAN_TRACES.iter().any(|trace| root.join(trace).is_dir())
            }
        }
    }

    /// Returns what the client prints, or `None` if it fails or takes too long.
    pub(crate) fn ask(self, arguments: &[&str]) -> Option<String> {
        self.run(arguments, |_| Some(Stdio::null()))
    }

    /// Describes the objects with these `names`. Their `kind` is `container` or `volume`.
    pub(crate) fn inspect<T: DeserializeOwned>(self, kind: &str, names: &[&str]) -> Option<Vec<T>> {
        if names.is_empty() {
            return Some(Vec::new());
        }
        let answer = self.ask(&[&[kind, "inspect", "--"], names].concat())?;
        let parsed = serde_json::from_str(&answer).inspect_err(|error| {
            // The message of the error may quote a variable of a container.
            let engine = self.name();
            let line = error.line();
            tracing::warn!(target: "process", "krescue does not understand line {line} of {engine}'s {kind} inspect.");
        });
        parsed.ok()
    }

    /// Runs the client. `errors` gets the file of its standard output, and returns its standard error.
    fn run(self, arguments: &[&str], errors: impl FnOnce(&File) -> Option<Stdio>) -> Option<String> {
        let timeouts = || TIMEOUTS.lock().unwrap_or_else(PoisonError::into_inner);
        let is_paused = timeouts().iter().any(|(engine, at)| *engine == self && at.elapsed() < PAUSE_AFTER_TIMEOUT);
        if is_paused || !self.can_be_asked(Path::new("/")) {
            return None;
        }
        let mut output = file_in_memory()?;
        let mut client = Command::new(protected_program(self.program())?);
        Self::keep_local(&mut client).args(arguments).current_dir("/").stdin(Stdio::null());
        let mut child = client.stderr(errors(&output)?).stdout(output.try_clone().ok()?).spawn().ok()?;
        let deadline = Instant::now() + TIMEOUT;
        let status = loop {
            if let Some(status) = child.try_wait().ok()? {
                break status;
            }
            if Instant::now() >= deadline {
                tracing::warn!(target: "process", "{} has not answered in {} s.", self.name(), TIMEOUT.as_secs());
                timeouts().retain(|(engine, _)| *engine != self);
                timeouts().push((self, Instant::now()));
                let _ = child.kill();
                // A process that waits for a disk outlasts the signal.
                std::thread::spawn(move || child.wait());
                return None;
            }
            std::thread::sleep(EXIT_POLL);
        };
        tracing::trace!(target: "process", engine = self.name(), command = arguments.first(), %status, "Asked the engine.");
        if !status.success() {
            return None;
        }
        let mut bytes = Vec::new();
        output.rewind().ok()?;
        output.take(MAX_ANSWER).read_to_end(&mut bytes).ok()?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }
}

/// Returns an empty file that needs no space on a disk.
fn file_in_memory() -> Option<File> {
    memfd_create("krescue", MemfdFlags::CLOEXEC).ok().map(File::from)
}
