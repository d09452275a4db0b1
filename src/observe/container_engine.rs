//! Asks Docker and Podman about containers: their state, how their recent runs ended, and their output.
//!
//! An *engine* is either of the two. krescue asks through the command line clients, because Podman has no daemon.
//! Docker's daemon and its data root are found without asking it.
//!
//! How a run ended comes from the engine's events, because a restart overwrites that in the container's state.
//!
//! The output is copied if the log driver keeps no text file, as with `local` or `journald`. The copy is a file in
//! memory, so that every reader of a server log can read it, also on a full disk.

use std::fs::{self, File};
use std::io::{Read as _, Seek as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use jiff::SignedDuration;
use rustix::fs::{MemfdFlags, memfd_create};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::process::read_nul_separated;
use super::server_log::ContainerExit;
use super::{path_under_root, protected_program, read_small_text, unit_setting};
use crate::terms::{Timestamp, shell};

/// How long an engine may take for one answer.
const TIMEOUT: Duration = Duration::from_secs(5);
/// An engine that has missed that time is not asked again for this long, so that a command waits only once.
const PAUSE_AFTER_TIMEOUT: Duration = Duration::from_secs(30);
const EXIT_POLL: Duration = Duration::from_millis(2);
const MAX_ANSWER_BYTES: u64 = 64 << 20;
/// Podman has been used on a host that has one of these. Its first command would create them.
const PODMAN_TRACES: [&str; 2] = ["run/libpod", "var/lib/containers/storage"];

static CLIENTS_ALLOWED: AtomicBool = AtomicBool::new(false);
/// When each engine has last missed the timeout.
static TIMEOUTS: Mutex<Vec<(ContainerEngine, Instant)>> = Mutex::new(Vec::new());

/// The events of this many seconds before the last exit are read.
const EVENT_WINDOW_SECONDS: i64 = 3600;

/// If an out-of-memory kill ends a container, the exit follows within this many ms.
const MAX_OOM_TO_EXIT_MS: i64 = 60_000;

/// Limits the lines of one request to about as much as krescue reads of a log file for its last run.
const TAIL_OPTION: &str = "--tail=30000";
/// A copy of an output that is older than this is brought up to date before it is read.
const MAX_COPY_AGE: SignedDuration = SignedDuration::from_secs(1);
/// A copy that has grown beyond this many bytes begins again, like a rotated log.
const MAX_COPY_LEN: u64 = 64 << 20;

static OUTPUT_COPIES: Mutex<Vec<OutputCopy>> = Mutex::new(Vec::new());

const DAEMON_PROGRAM: &str = "dockerd";
const DEFAULT_DAEMON_CONFIG: &str = "/etc/docker/daemon.json";
const DEFAULT_DATA_ROOT: &str = "/var/lib/docker";
const SNAP_DATA_ROOT: &str = "/var/snap/docker/common/var-lib-docker";
/// How long the result of a search for the daemon is used.
const MAX_SEARCH_AGE: Duration = Duration::from_secs(1);

/// Lets this process ask the engines. A program that only uses the library runs no client of theirs.
pub(crate) fn allow_engine_clients() {
    CLIENTS_ALLOWED.store(true, Ordering::Relaxed);
}

/// A program that runs containers on this host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ContainerEngine {
    #[default]
    Docker,
    Podman,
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
    pub(crate) fn restrict_to_this_host(client: &mut Command) -> &mut Command {
        for variable in ["DOCKER_HOST", "CONTAINER_HOST", "CONTAINER_CONNECTION"] {
            client.env_remove(variable);
        }
        client.env("DOCKER_CONTEXT", "default")
    }

    /// Checks whether the host at `root` has this engine, and whether asking it would start or create nothing.
    pub(crate) fn can_be_asked(self, root: &Path) -> bool {
        if !CLIENTS_ALLOWED.load(Ordering::Relaxed) || root != Path::new("/") {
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
    pub(crate) fn run_client(self, arguments: &[&str]) -> Option<String> {
        self.run(arguments, |_| Some(Stdio::null()))
    }

    /// Describes the objects with these `names`. Their `kind` is `container` or `volume`.
    pub(crate) fn inspect<T: DeserializeOwned>(self, kind: &str, names: &[&str]) -> Option<Vec<T>> {
        if names.is_empty() {
            return Some(Vec::new());
        }
        let answer = self.run_client(&[&[kind, "inspect", "--"], names].concat())?;
        let parsed = serde_json::from_str(&answer).inspect_err(|error| {
            // The message of the error may quote a variable of a container.
            let engine = self.name();
            let line = error.line();
            tracing::warn!(target: "process", "krescue does not understand line {line} of {engine}'s {kind} inspect.");
        });
        parsed.ok()
    }

    /// Runs the client with a timeout. `stderr_for` chooses its stderr, given the file of its stdout.
    fn run(self, arguments: &[&str], stderr_for: impl FnOnce(&File) -> Option<Stdio>) -> Option<String> {
        let timeouts = || TIMEOUTS.lock().unwrap_or_else(PoisonError::into_inner);
        let is_paused = timeouts().iter().any(|(engine, at)| *engine == self && at.elapsed() < PAUSE_AFTER_TIMEOUT);
        if is_paused || !self.can_be_asked(Path::new("/")) {
            return None;
        }
        let mut output = file_in_memory()?;
        // krescue often runs as root, so it runs only a program that no other user can change.
        let mut client = Command::new(protected_program(self.program())?);
        Self::restrict_to_this_host(&mut client).args(arguments).current_dir("/").stdin(Stdio::null());
        let mut child = client.stderr(stderr_for(&output)?).stdout(output.try_clone().ok()?).spawn().ok()?;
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
        output.take(MAX_ANSWER_BYTES).read_to_end(&mut bytes).ok()?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Returns the runs of container `id` up to `last_exit`, oldest first. Docker keeps only its last 256 events.
    pub(crate) fn ended_runs(self, id: &str, last_exit: Timestamp) -> Vec<EndedRun> {
        let since = format!("--since={}", last_exit.0 / 1000 - EVENT_WINDOW_SECONDS);
        let [end, format] = match self {
            Self::Docker => ["--until=0s", "--format={{json .}}"],
            Self::Podman => ["--stream=false", "--format=json"],
        };
        let events = self.run_client(&["events", &since, end, format, &format!("--filter=container={id}")]);
        ended_runs_in(&events.unwrap_or_default())
    }

    /// Returns a file with the last output of a container, if the engine has that. It reaches at least until `exit`.
    pub(crate) fn output_file(self, id: &str, name: &str, exit: Option<Timestamp>) -> Option<PathBuf> {
        let mut copies = lock_output_copies();
        if let Some(copy) = copies.iter_mut().find(|copy| copy.id == id) {
            if copy.is_old() || exit.is_some_and(|at| at.0 >= copy.asked_at.as_millisecond()) {
                copy.fetch_new_lines();
            }
            return Some(copy.path());
        }
        let id = id.to_owned();
        let name = name.to_owned();
        let file = file_in_memory()?;
        let mut copy = OutputCopy { engine: self, id, name, file, asked_at: jiff::Timestamp::MIN, last_line_at: None };
        copy.fetch_new_lines()?;
        let path = copy.path();
        copies.push(copy);
        Some(path)
    }
}

/// A start of the broker that its container's engine has begun or is about to begin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PendingStart {
    pub(crate) engine: ContainerEngine,
    pub(crate) container: String,
    pub(crate) phase: StartPhase,
}

/// How far a container is on its way to Kafka.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum StartPhase {
    /// The container has ended, and the engine will start it again.
    Restarting,
    /// The container runs the script that starts Kafka.
    EntryScript,
}

fn file_in_memory() -> Option<File> {
    memfd_create("krescue", MemfdFlags::CLOEXEC).ok().map(File::from)
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct EndedRun {
    pub(crate) exit: ContainerExit,
    /// Whether the kernel killed it, or a process that it needed, for lack of memory.
    pub(crate) is_out_of_memory: bool,
}

/// Turns the engine's events, one JSON object on each line, into the runs that have ended. A run counts as out of
/// memory if it failed within `MAX_OOM_TO_EXIT_MS` of an `oom` event.
fn ended_runs_in(events: &str) -> Vec<EndedRun> {
    let mut runs = Vec::new();
    let mut started_at = None;
    let mut oom_at = None;
    for event in events.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        let Some(at) = event_time(&event) else { continue };
        match event.get("Action").or(event.get("Status")).and_then(Value::as_str) {
            Some("start") => {
                started_at = Some(at);
                oom_at = None;
            }
            Some("oom") => oom_at = Some(at),
            Some("die" | "died") => {
                let docker_status = || event.pointer("/Actor/Attributes/exitCode")?.as_str()?.parse().ok();
                // Podman leaves out a status of 0.
                let status = docker_status().or_else(|| event.get("ContainerExitCode")?.as_i64()).or(Some(0));
                let exit = ContainerExit { started_at: started_at.take(), ended_at: at, status };
                // A script fails if its JVM is killed, but a container can also outlive such a kill.
                let follows_kill = oom_at.is_some_and(|oom: Timestamp| at.0 - oom.0 < MAX_OOM_TO_EXIT_MS);
                runs.push(EndedRun { exit, is_out_of_memory: follows_kill && !exit.is_clean() });
            }
            _ => {}
        }
    }
    runs
}

fn event_time(event: &Value) -> Option<Timestamp> {
    let podman_4_time = || Some(event.get("Time")?.as_str()?.parse::<jiff::Timestamp>().ok()?.as_millisecond());
    let nanoseconds = event.get("timeNano").and_then(Value::as_i64);
    nanoseconds.map(|nanoseconds| nanoseconds / 1_000_000).or_else(podman_4_time).map(Timestamp)
}

/// A container's output, copied from the engine's `logs` command into a file in memory.
struct OutputCopy {
    engine: ContainerEngine,
    id: String,
    name: String,
    file: File,
    asked_at: jiff::Timestamp,
    /// This time is by the engine's clock.
    last_line_at: Option<jiff::Timestamp>,
}

impl OutputCopy {
    fn path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.file.as_raw_fd()).into()
    }

    fn is_old(&self) -> bool {
        jiff::Timestamp::now().duration_since(self.asked_at).abs() > MAX_COPY_AGE
    }

    /// Appends the lines that the container has printed since the last one in the copy.
    fn fetch_new_lines(&mut self) -> Option<()> {
        self.asked_at = jiff::Timestamp::now();
        let copied_until = self.last_line_at;
        let since = copied_until.map(|at| format!("--since={at}"));
        let options = ["logs", "--timestamps", TAIL_OPTION].into_iter().chain(since.as_deref());
        let arguments: Vec<&str> = options.chain([self.id.as_str()]).collect();
        // The client passes on what the container wrote to its standard error.
        let answer = self.engine.run(&arguments, |output| output.try_clone().ok().map(Stdio::from))?;
        let mut new_lines = String::new();
        for line in answer.lines() {
            let time = line.split(' ').next().and_then(|word| word.parse::<jiff::Timestamp>().ok());
            if time > copied_until {
                new_lines.extend([line, "\n"]);
                self.last_line_at = self.last_line_at.max(time);
            }
        }
        if new_lines.is_empty() {
            return Some(());
        }
        if self.file.metadata().ok()?.len() > MAX_COPY_LEN {
            self.file.set_len(0).and_then(|()| self.file.rewind()).ok()?;
        }
        self.file.write_all(new_lines.as_bytes()).ok()?;
        // Readers take the mtime for the time of the last line.
        self.file.set_modified(self.last_line_at?.try_into().ok()?).ok()
    }
}

fn lock_output_copies() -> MutexGuard<'static, Vec<OutputCopy>> {
    OUTPUT_COPIES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds the new lines to `log`, if that is the copy of a container's output.
pub(crate) fn refresh_output_copy(log: &Path) {
    if let Some(copy) = lock_output_copies().iter_mut().find(|copy| copy.path() == log && copy.is_old()) {
        copy.fetch_new_lines();
    }
}

/// Returns what the operator knows `log` as. Only this process can open a copy.
pub(crate) fn log_display_name(log: &Path) -> String {
    match lock_output_copies().iter().find(|copy| copy.path() == log) {
        Some(copy) => format!("the output of `{} logs {}`", copy.engine.program(), shell::quote(&copy.name)),
        None => log.display().to_string(),
    }
}

#[derive(Clone)]
struct Daemon {
    is_running: bool,
    data_root: PathBuf,
}

impl Daemon {
    /// Works like `find`, but reuses a recent result for the real host.
    fn cached(root: &Path) -> Self {
        static LAST: Mutex<Option<(Instant, Daemon)>> = Mutex::new(None);
        if root != Path::new("/") {
            return Self::find(root);
        }
        let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|(at, _)| at.elapsed() > MAX_SEARCH_AGE);
        last.get_or_insert_with(|| (Instant::now(), Self::find(root))).1.clone()
    }

    /// Takes the data root from the daemon's command line, then from its `daemon.json`, then from the defaults.
    fn find(root: &Path) -> Self {
        let running = dockerd_command(&root.join("proc"));
        let is_running = running.is_some();
        let unit_command = || shlex::split(&unit_setting(root, "docker.service", "ExecStart")?.value);
        let command = running.or_else(unit_command).unwrap_or_default();
        let configured = || {
            let file = path_option(&command, &["--config-file"]).unwrap_or_else(|| DEFAULT_DAEMON_CONFIG.into());
            let settings: Value = serde_json::from_str(&read_small_text(&path_under_root(root, &file)).ok()?).ok()?;
            Some(PathBuf::from(settings.get("data-root").or(settings.get("graph"))?.as_str()?))
        };
        let named = path_option(&command, &["--data-root", "--graph", "-g"]).or_else(configured);
        let dirs = named.map_or_else(|| vec![DEFAULT_DATA_ROOT.into(), SNAP_DATA_ROOT.into()], |dir| vec![dir]);
        let mut dirs = dirs.into_iter().map(|dir: PathBuf| path_under_root(root, &dir));
        let first = dirs.next().unwrap_or_default();
        let data_root = if first.exists() { first } else { dirs.find(|dir| dir.exists()).unwrap_or(first) };
        Self { is_running, data_root }
    }
}

pub(crate) fn is_dockerd_running(root: &Path) -> bool {
    Daemon::cached(root).is_running
}

pub(crate) fn docker_data_root(root: &Path) -> PathBuf {
    Daemon::cached(root).data_root
}

/// Returns the absolute path that the last of the options `names` has in `command`.
fn path_option(command: &[String], names: &[&str]) -> Option<PathBuf> {
    let mut values = command.iter().enumerate().filter_map(|(at, word)| match word.split_once('=') {
        Some((name, value)) if names.contains(&name) => Some(value),
        None if names.contains(&word.as_str()) => command.get(at + 1).map(String::as_str),
        _ => None,
    });
    values.next_back().map(PathBuf::from).filter(|path| path.is_absolute())
}

/// Returns the command line of this host's dockerd. Only a process of root in this PID namespace counts, because any
/// user can give a process that name, and a container can run a dockerd of its own.
fn dockerd_command(proc: &Path) -> Option<Vec<String>> {
    let namespace = |dir: &Path| dir.join("ns/pid").read_link().ok();
    let ours = namespace(&proc.join("self"));
    fs::read_dir(proc).ok()?.flatten().find_map(|entry| {
        entry.file_name().to_str()?.parse::<u32>().ok()?;
        let dir = entry.path();
        if fs::read_to_string(dir.join("comm")).ok()?.trim_end() != DAEMON_PROGRAM {
            return None;
        }
        let status = fs::read_to_string(dir.join("status")).ok()?;
        let user = status.lines().find_map(|line| line.strip_prefix("Uid:"))?.split_whitespace().next()?;
        let is_nested = namespace(&dir).is_some_and(|theirs| Some(theirs) != ours);
        // A process that has ended has no command line.
        let command = read_nul_separated(&dir.join("cmdline"));
        (user == "0" && !is_nested && !command.is_empty()).then_some(command)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_events_of_both_engines_give_each_exit() {
        let docker = r#"{"Action":"oom","timeNano":1000000000}
            {"Action":"die","Actor":{"Attributes":{"exitCode":"137"}},"timeNano":2000000000}
            {"Action":"start","timeNano":3000000000}
            {"Action":"oom","timeNano":4000000000}
            {"Action":"die","Actor":{"Attributes":{"exitCode":"1"}},"timeNano":95000000000}
            {"Action":"start","timeNano":96000000000}"#;
        let podman = r#"{"Status":"start","Time":"1970-01-01T01:00:03+01:00"}
            {"ContainerExitCode":1,"Status":"died","Time":"1970-01-01T00:00:05Z"}
            {"Status":"died","Time":"1970-01-01T00:00:07Z"}"#;
        let summary = |events| -> Vec<_> {
            let runs = ended_runs_in(events).into_iter();
            runs.map(|run| {
                (run.exit.started_at.map(|at| at.0), run.exit.ended_at.0, run.exit.status, run.is_out_of_memory)
            })
            .collect()
        };
        assert_eq!(summary(docker), [(None, 2000, Some(137), true), (Some(3000), 95000, Some(1), false)]);
        assert_eq!(summary(podman), [(Some(3000), 5000, Some(1), false), (None, 7000, Some(0), false)]);
    }

    fn write(root: &Path, path: &str, text: &str) {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    }

    #[test]
    fn the_data_root_is_that_of_roots_daemon_or_else_of_its_unit() {
        let unit = "[Service]\nExecStart=/usr/bin/dockerd --data-root /of-unit\n";
        for (user, arguments, unit, expected) in [
            (0, "--data-root=/srv/d", unit, "srv/d"),
            (0, "-H fd:// --data-root /srv/d", "", "srv/d"),
            (0, "-g /srv/d", "", "srv/d"),
            (0, "--config-file=/snap.json", "", "of-snap"),
            (0, "", unit, "of-file"),
            (1000, "--data-root=/home/kafka/d", unit, "of-unit"),
            (1000, "--data-root=/home/kafka/d", "", "of-file"),
        ] {
            let root = tempfile::tempdir().unwrap();
            let root = root.path();
            write(root, "etc/docker/daemon.json", r#"{"data-root": "/of-file"}"#);
            write(root, "snap.json", r#"{"data-root": "/of-snap"}"#);
            write(root, "etc/systemd/system/docker.service", unit);
            write(root, "proc/7/comm", "dockerd\n");
            write(root, "proc/7/status", &format!("Name:\tdockerd\nUid:\t{user}\t0\t0\t0\n"));
            write(root, "proc/7/cmdline", &format!("dockerd {arguments}").replace(' ', "\0"));
            assert_eq!(
                (docker_data_root(root), is_dockerd_running(root)),
                (root.join(expected), user == 0),
                "{arguments}"
            );
        }
    }
}
