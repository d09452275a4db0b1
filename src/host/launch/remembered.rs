//! Remembers the broker that krescue last saw running, because a stopped one leaves fewer traces.

use std::io::{self};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::docker::DockerContainer;
use super::files::ContainerFiles;
use super::{Launch, in_dir};
use crate::context::Context;
use crate::disk::files;
use crate::host::Candidate;
use crate::observe::{ContainerName, read_text, server_log_of, version_of_jar_name};
use crate::settings::{BrokerConfig, Source, Sourced, may_hold_secret};

/// The file in the state dir. It is only a hint: krescue ignores one that it cannot parse.
const FILE: &str = "last-broker.json";
const FOUND_BY: &str = "the broker that krescue last saw running";

/// How the broker ran. It holds no secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::host) struct LastBroker {
    pub(in crate::host) config: PathBuf,
    pub(super) log_dirs: Vec<PathBuf>,
    pid: Option<u32>,
    overrides: Vec<(String, String)>,
    cwd: Option<PathBuf>,
    jar_dirs: Vec<PathBuf>,
    jar: Option<String>,
    server_log: Option<PathBuf>,
    container: Option<ContainerFiles>,
    /// Its Docker container, if a new one gets the same log dirs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    docker: Option<ContainerName>,
}

impl LastBroker {
    pub(super) fn read(state_dir: &Path) -> Option<Self> {
        serde_json::from_str(&read_text(&state_dir.join(FILE)).ok()?).ok()
    }

    /// Stores the launch of `candidate` if it is running and differs from the `known` one.
    pub(super) fn remember(context: &Context, launch: &Launch, candidate: &Candidate, known: Option<&Self>) {
        let Some(state_dir) = &context.settings.state_dir else {
            return;
        };
        if launch.pid.is_none()
            || launch.pod.is_some()
            || !candidate.has_configured_log_dirs()
            || context.forbidden().is_some()
        {
            return;
        }
        let overrides = launch.overrides.iter().cloned();
        let keeps_log_dirs = launch.removal(candidate).is_some_and(|removal| removal.dirs.is_empty());
        let last = Self {
            config: launch.config.clone(),
            pid: launch.pid,
            log_dirs: candidate.broker.log_dirs.value.clone(),
            overrides: overrides.filter(|(key, value)| !may_hold_secret(key) && !may_hold_secret(value)).collect(),
            cwd: launch.cwd.clone(),
            jar_dirs: launch.jar_dirs.clone(),
            jar: launch.jar.as_ref().map(|(jar, _)| jar.jar.clone()),
            server_log: open_log(launch, known),
            container: launch.container.clone(),
            docker: if keeps_log_dirs { launch.docker.as_ref().map(DockerContainer::names) } else { None },
        };
        // A path through `/proc` ends with the process, and another process can get its id.
        let is_lasting = !last.log_dirs.iter().any(|dir| dir.starts_with("/proc"));
        if is_lasting
            && known != Some(&last)
            && let Err(error) = last.write(&state_dir.value)
        {
            tracing::debug!(target: "process", %error, "Cannot remember the broker.");
        }
    }

    fn write(&self, state_dir: &Path) -> io::Result<()> {
        files::create_dir_all(state_dir, 0o700)?;
        files::replace(&state_dir.join(FILE), &serde_json::to_vec(self)?, files::PRIVATE)
    }

    /// Returns the launch. Only the jars as they are now prove its version: an upgrade removes the old ones.
    pub(in crate::host) fn launch(&self) -> Launch {
        let mut launch = Launch {
            overrides: self.overrides.clone(),
            server_logs: Vec::from_iter(self.server_log.clone()),
            container: self.container.clone(),
            last_container: self.docker.clone(),
            ..Launch::of_config(FOUND_BY.to_owned(), &self.config, self.cwd.clone())
        };
        launch.add_jars(self.jar_dirs.iter().cloned(), in_dir);
        launch.last_jar = self.jar.as_deref().and_then(version_of_jar_name);
        launch
    }

    /// Returns the broker without its configuration, which a container takes with it.
    pub(in crate::host) fn by_log_dirs(&self) -> Candidate {
        let how = FOUND_BY.to_owned();
        let log_dirs = Sourced::new(self.log_dirs.clone(), Source::Detected { how });
        Candidate { jar: self.launch().jar, ..Candidate::new(FOUND_BY, BrokerConfig::of_log_dirs(log_dirs)) }
    }
}

/// Returns the file that the running broker logs to. A broker can have 100,000 files open, so a known answer is reused.
fn open_log(launch: &Launch, known: Option<&LastBroker>) -> Option<PathBuf> {
    let known = known.filter(|last| last.config == launch.config);
    let before = known.and_then(|last| last.server_log.clone());
    if known.is_some_and(|last| last.pid == launch.pid)
        && before.as_ref().is_some_and(|log| log.ends_with("server.log"))
    {
        return before;
    }
    let pid = launch.pid?;
    let found = server_log_of(Path::new("/proc"), pid).ok().flatten().map(|path| {
        match (&launch.container, path.strip_prefix(format!("/proc/{pid}/root"))) {
            (Some(files), Ok(inside)) => files.on_host(inside),
            _ => path,
        }
    });
    found.filter(|log| !log.starts_with("/proc")).or(before)
}
