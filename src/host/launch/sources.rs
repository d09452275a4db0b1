//! Collects the launches of this host from processes, units, init scripts and containers.
//!
//! A *launch* is one way in which a broker is started: its configuration, overrides, jars and log. Its *standing* is
//! how strongly it shows that the broker exists, from `Intended` (someone set it up) to `Possible`. `host::search`
//! turns launches into *candidates*, the brokers that a command could work on.
//!
//! krescue also remembers the broker that it last saw running, because a stopped one leaves fewer traces.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::docker::DockerContainer;
use super::files::ContainerFiles;
use super::installation::{add_installation, expand};
use super::service::add_container_service;
use super::{Launch, Standing, docker_dir, in_dir};
use crate::context::{Context, DataOrigin};
use crate::disk::files;
use crate::host::BrokerCandidate;
use crate::host::candidate::real_path;
use crate::host::pod::Pod;
use crate::observe::{
    BrokerProcess, ContainerName, ProcessConfig, Script, StartCommand, find_brokers, open_under, read_text,
    server_log_of, unit_starts, version_of_jar_name,
};
use crate::settings::{BrokerConfig, SettingSource, Sourced, may_hold_secret};
use crate::terms::{Order, rights};

/// The files in which other service managers than systemd have a broker's command.
const SERVICE_SCRIPTS: [&str; 7] = [
    "/etc/init.d/*kafka*",
    "/etc/rc.d/init.d/*kafka*",
    "/etc/init/*kafka*.conf",
    "/etc/sv/*kafka*/run",
    "/etc/service/*kafka*/run",
    "/etc/supervisor/conf.d/*kafka*",
    "/etc/supervisord.d/*kafka*",
];

/// The files in which an administrator may have added a broker's command to others.
const SHARED_SCRIPTS: [&str; 8] = [
    "/etc/rc.local",
    "/etc/rc.d/rc.local",
    "/etc/crontab",
    "/etc/cron.d/*",
    "/var/spool/cron/*",
    "/var/spool/cron/crontabs/*",
    "/home/*/.config/systemd/user/*.service",
    "/root/.config/systemd/user/*.service",
];

/// The file in the state dir. It is only a hint: krescue ignores one that it cannot parse.
const LAST_BROKER_FILE: &str = "last-broker.json";
const LAST_BROKER_FOUND_BY: &str = "the broker that krescue last saw running";

/// Every launch that this host shows, running brokers first.
#[derive(Debug, Default)]
pub(in crate::host) struct Launches {
    /// `/`, except in tests.
    pub(in crate::host) root: PathBuf,
    pub(in crate::host) found: Vec<Launch>,
    /// The containers of brokers whose configuration is unknown.
    pub(super) unconfigured: Vec<Launch>,
    /// The broker that krescue last saw running.
    pub(in crate::host) last: Option<LastBroker>,
    /// The name of the first unit or script that starts a broker with a configuration that krescue cannot work out. If
    /// it is set, a configuration that is merely found on disk may not be the one in use.
    pub(in crate::host) unclear_service: Option<String>,
    /// The names of the systemd units for which no command has a known configuration.
    pub(super) unclear_units: Vec<String>,
    /// A sentence for each broker or file that could not be inspected.
    pub(in crate::host) notes: Vec<String>,
}

impl Launches {
    pub(in crate::host) fn of_host(context: &Context) -> Self {
        Self { last: LastBroker::read(context), ..Self::under(Path::new("/")) }
    }

    pub(in crate::host) fn under(root: &Path) -> Self {
        let mut launches = Self::of_processes(root);
        // The units and scripts in the image of a pod never run.
        if Pod::of_session().is_none() {
            launches.add_units();
            launches.add_scripts();
        }
        launches.add_idle_containers();
        launches
    }

    /// Inspects only the running brokers.
    pub(in crate::host) fn of_processes(root: &Path) -> Self {
        let mut launches = Self { root: root.to_owned(), ..Self::default() };
        let proc = root.join("proc");
        let processes = find_brokers(&proc);
        for process in &processes.brokers {
            launches.add_process(&proc, process);
        }
        if processes.hidden > 0 && processes.brokers.is_empty() {
            launches.notes.push(format!(
                "The command lines of {} processes are hidden from this user. One of them may \
                 be a running broker.",
                processes.hidden
            ));
        }
        launches
    }

    /// Returns the launch of the broker that a command has chosen, and remembers it if the broker is running. From then
    /// on, this process uses the paths and the network of the broker's container, if it has one.
    pub(in crate::host) fn of_candidate(context: &Context, candidate: &BrokerCandidate) -> Launch {
        if context.whose == DataOrigin::Demo {
            return Launch::default();
        }
        let launch = match &candidate.broker.path {
            Some(config) => Self::of_configured(context, candidate, config),
            None => Self::of_log_dirs(context, candidate),
        };
        launch.enter(candidate);
        launch
    }

    /// Returns the launch of a broker that is known only by its log dirs: its container, or else the remembered broker.
    fn of_log_dirs(context: &Context, candidate: &BrokerCandidate) -> Launch {
        let last = LastBroker::read(context).filter(|last| last.log_dirs == candidate.broker.log_dirs.value);
        let mut launch = Self::container_of(candidate).or_else(|| Some(last?.launch())).unwrap_or_default();
        add_container_service(&mut launch, Path::new("/"));
        launch
    }

    /// Returns the launch that uses `config`, preferring the candidate's own process and unit. If no launch is certain,
    /// it records the service that may start the broker with other log dirs.
    fn of_configured(context: &Context, candidate: &BrokerCandidate, config: &Path) -> Launch {
        let mut launches = Self::of_host(context);
        // Put the candidate's own process and unit first, because instances of a template unit can share a
        // configuration.
        launches.found.order_by_key(|other| {
            let is_same_process = other.pid.is_some() && other.pid == candidate.pid;
            (!is_same_process, other.unit.is_some() && other.unit != candidate.unit)
        });
        let mut launch = launches.of_config(config, None);
        // If `config` may be an outdated path into a container, find the container by its log dirs instead. The path
        // changes when the container is recreated, and may change at each start.
        let is_in_store = config.starts_with(docker_dir(&launches.root))
            || config.ancestors().any(|dir| dir.ends_with("containers/storage"));
        let is_outdated = !config.is_file() || is_in_store || Pod::of_session().is_some();
        if is_outdated
            && launch.docker.is_none()
            && launch.pod.is_none()
            && let Some(container) = Self::container_of(candidate)
        {
            launch = Launch { is_config_derived: !config.exists(), ..container };
        }
        if launch.standing != Standing::Intended && candidate.has_configured_log_dirs() {
            let differs = |other: &Launch| {
                other.standing == Standing::Alternative && other.log_dir_overrides().ne(launch.log_dir_overrides())
            };
            let other = launches.with_config(config).into_iter().find(differs);
            launch.unclear_service = launches.unclear_service.take().or(other.map(|other| other.found_by));
        }
        launches.add_service(&mut launch, candidate.unit.as_deref());
        LastBroker::remember(context, &launch, candidate, launches.last.as_ref());
        launch
    }

    /// Returns the launch that uses `config`. If there is none, a relative log dir is resolved against `cwd`.
    pub(in crate::host) fn of_config(&self, config: &Path, cwd: Option<PathBuf>) -> Launch {
        let known = self.with_config(config).into_iter().next();
        let mut launch = known.unwrap_or_else(|| Launch::of_config(config.display().to_string(), config, cwd));
        config.clone_into(&mut launch.config);
        self.completed(launch)
    }

    /// Adds what the other launches of the same configuration and the installation show.
    pub(in crate::host) fn completed(&self, mut launch: Launch) -> Launch {
        for other in self.with_config(&launch.config) {
            launch.learn_from(&other);
        }
        if !launch.is_in_container() {
            add_installation(&self.root, &mut launch);
            launch.add_usual_logs(&self.root);
        }
        launch
    }

    fn with_config(&self, config: &Path) -> Vec<Launch> {
        let config = real_path(config);
        let all = self.found.iter().cloned().chain(self.last.iter().map(LastBroker::launch));
        all.filter(|launch| real_path(&launch.config) == config).collect()
    }

    fn add_process(&mut self, proc: &Path, process: &BrokerProcess) {
        let pid = process.pid;
        let dir = proc.join(pid.to_string());
        let (config, container) = match &process.config {
            ProcessConfig::Path(path) => (path.clone(), None),
            ProcessConfig::Elsewhere { inside } if dir.join("root/").is_dir() => {
                let files = ContainerFiles::of_process(&dir);
                (files.on_host(inside), Some(files))
            }
            ProcessConfig::Elsewhere { inside } => {
                return self.notes.push(format!(
                    "Process {pid} is a broker in a container (config: {}), whose files are hidden from this user. Run \
                     krescue {}inside the container, or pass --config and --log-dirs with this host's paths.",
                    inside.display(),
                    rights::by_user("as root or ", "")
                ));
            }
            ProcessConfig::UnknownDir { named } => {
                return self.notes.push(format!(
                    "Process {pid} is another user's broker. Its working directory is hidden, so {} \
                     cannot be found. Run krescue {}as that user, or pass --config.",
                    named.display(),
                    rights::by_user("as root or ", "")
                ));
            }
            ProcessConfig::Unnamed => {
                return self.notes.push(format!(
                    "Process {pid} is a broker with no configuration file on its command line. Pass --config."
                ));
            }
        };
        let on_host = |path: PathBuf| container.as_ref().map(|files| files.on_host(&path)).unwrap_or(path);
        let place = format!("class path of process {pid}");
        let jar_dirs: Vec<PathBuf> = process.jar_dirs(proc).into_iter().map(on_host).collect();
        let mut launch = Launch {
            standing: Standing::Intended,
            overrides: process.overrides.clone(),
            variables: process.variables(proc),
            pid: Some(pid),
            unit: process.unit.clone(),
            jar: process.version.clone().map(|jar| (jar, place.clone())),
            container,
            ..Launch::of_config(format!("process {pid}"), &config, process.cwd.clone())
        };
        launch.add_jars(jar_dirs, |_| place.clone());
        launch.add_engine(&self.root);
        self.found.push(launch);
    }

    /// Adds a launch for each command that a systemd unit may run. A unit with exactly one command is the strongest
    /// evidence. Several commands, such as the branches of a script, are alternatives unless a broker is running.
    fn add_units(&mut self) {
        for unit in unit_starts(&self.root) {
            let name = unit.name;
            let standing = match (unit.commands.len(), unit.unreadable.len()) {
                (1, 0) if unit.is_untouched => Standing::Packaged,
                (1, 0) => Standing::Intended,
                (2.., _) if self.found.iter().all(|launch| launch.pid.is_none()) => Standing::Alternative,
                _ => Standing::Possible,
            };
            let is_running = self.found.iter().any(|launch| launch.unit.as_ref() == Some(&name));
            if !is_running {
                self.note_gaps(&name, &unit.commands, &unit.unreadable);
            }
            if unit.commands.iter().all(|command| command.config.is_none()) {
                self.unclear_units.push(name.clone());
            }
            for command in unit.commands {
                let place = format!("beside the command of {name}");
                let launch = self.launch_of(format!("unit {name}"), command, |_| place.clone());
                self.found.extend(launch.map(|launch| Launch {
                    standing,
                    unit: Some(name.clone()),
                    server_logs: [launch.server_logs.as_slice(), &unit.output_files].concat(),
                    binds: ContainerFiles::of_bind_paths(&unit.bind_paths),
                    ..launch
                }));
            }
        }
    }

    fn add_scripts(&mut self) {
        let mut files = Vec::new();
        for pattern in SERVICE_SCRIPTS {
            files.extend(expand(&self.root, pattern, &mut self.notes));
        }
        let shared = SHARED_SCRIPTS.iter().flat_map(|pattern| expand(&self.root, pattern, &mut Vec::new()));
        files.extend(shared.filter(|file| read_text(file).is_ok_and(|text| text.contains("kafka"))));
        let mut seen = BTreeSet::new();
        for file in files.into_iter().filter(|file| seen.insert(real_path(file))) {
            let name = file.display().to_string();
            let script = Script::read(Path::new("/"), &file);
            self.note_gaps(&name, &script.found, &script.unreadable);
            let standing = match (script.found.len(), script.unreadable.len()) {
                (1, 0) => Standing::Packaged,
                (2.., _) if self.found.iter().all(|launch| launch.pid.is_none()) => Standing::Alternative,
                _ => Standing::Possible,
            };
            for command in script.found {
                let launch = self.launch_of(format!("script {name}"), command, in_dir);
                self.found.extend(launch.map(|launch| Launch { standing, ..launch }));
            }
        }
    }

    /// Notes why the configuration of `service` is unknown or may be another one.
    fn note_gaps(&mut self, service: &str, commands: &[StartCommand], unreadable: &[(PathBuf, io::Error)]) {
        self.notes.extend(unreadable.iter().map(|(file, error)| {
            let step = if error.kind() == io::ErrorKind::NotFound {
                "Restore it"
            } else {
                rights::unless_root("Run krescue as root")
            };
            format!(
                "The command of {service} depends on {}, which cannot be read: {error}. {step}, or pass --config.",
                file.display()
            )
        }));
        if commands.iter().any(|command| command.config.is_none()) {
            self.unclear_service.get_or_insert_with(|| service.to_owned());
        }
        let unnamed = commands.iter().find(|command| command.config.is_none() && unreadable.is_empty());
        self.notes.extend(unnamed.map(|command| {
            format!(
                "The configuration and log dirs of {service} are unknown: krescue cannot work out the command in {} \
                 without running it. Pass --config and --log-dirs.",
                command.file.display()
            )
        }));
    }

    fn launch_of(&self, found_by: String, command: StartCommand, place: impl Fn(&Path) -> String) -> Option<Launch> {
        let mut launch = Launch {
            overrides: command.overrides,
            variables: command.variables,
            server_logs: Vec::from_iter(command.server_log),
            ..Launch::of_config(found_by, &command.config?, command.cwd)
        };
        launch.add_jars(command.jar_dirs.iter().map(|dir| open_under(&self.root, dir)), place);
        Some(launch)
    }
}

/// How the broker that krescue last saw running was started. It holds no secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::host) struct LastBroker {
    pub(in crate::host) config: PathBuf,
    log_dirs: Vec<PathBuf>,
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
    fn read(context: &Context) -> Option<Self> {
        let state_dir = &context.settings.state_dir.as_ref()?.value;
        serde_json::from_str(&read_text(&state_dir.join(LAST_BROKER_FILE)).ok()?).ok()
    }

    /// Stores the launch of `candidate` if it is running and differs from the `known` one.
    fn remember(context: &Context, launch: &Launch, candidate: &BrokerCandidate, known: Option<&Self>) {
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
        files::replace(&state_dir.join(LAST_BROKER_FILE), &serde_json::to_vec(self)?, files::PRIVATE)
    }

    /// Returns the launch. Only the jars as they are now prove its version: an upgrade removes the old ones.
    pub(in crate::host) fn launch(&self) -> Launch {
        let mut launch = Launch {
            overrides: self.overrides.clone(),
            server_logs: Vec::from_iter(self.server_log.clone()),
            container: self.container.clone(),
            last_container: self.docker.clone(),
            ..Launch::of_config(LAST_BROKER_FOUND_BY.to_owned(), &self.config, self.cwd.clone())
        };
        launch.add_jars(self.jar_dirs.iter().cloned(), in_dir);
        launch.last_jar = self.jar.as_deref().and_then(version_of_jar_name);
        launch
    }

    /// Returns the broker without its configuration, which a container takes with it.
    pub(in crate::host) fn by_log_dirs(&self) -> BrokerCandidate {
        let how = LAST_BROKER_FOUND_BY.to_owned();
        let log_dirs = Sourced::new(self.log_dirs.clone(), SettingSource::Detected { how });
        BrokerCandidate {
            jar: self.launch().jar,
            ..BrokerCandidate::new(LAST_BROKER_FOUND_BY, BrokerConfig::of_log_dirs(log_dirs))
        }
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
