//! Collects the launches of this host from processes, units, init scripts and containers. A *launch* is one way in
//! which a broker is started, and `host::search` turns launches into the brokers that a command could work on.
//!
//! krescue also remembers the broker that it last saw running, because a stopped one leaves fewer traces.
//!
//! A launch's certainty is `Intended` if someone set it up, `Packaged` if it may be a package's sample, `Alternative`
//! if it is one of a script's several commands, and else `Possible`.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::docker::DockerContainer;
use super::files::ContainerFiles;
use super::installation::{add_installation, expand_glob};
use super::service::add_container_service;
use super::{Launch, LaunchCertainty, docker_data_root, jar_location_text};
use crate::context::{Context, DataOrigin};
use crate::disk::files;
use crate::host::BrokerCandidate;
use crate::host::candidate::real_path;
use crate::host::pod::Pod;
use crate::observe::{
    BrokerProcess, ContainerIdentity, ProcessConfig, ScriptStarts, StartCommand, find_broker_units, find_brokers,
    path_under_root, read_small_text, server_log_of, version_of_jar_name,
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
    pub(super) containers_without_config: Vec<Launch>,
    pub(in crate::host) last_broker: Option<LastBroker>,
    /// The name of the first unit or script that starts a broker with a configuration that krescue cannot work out. If
    /// it is set, a configuration that is merely found on disk may not be the one in use.
    pub(in crate::host) ambiguous_service: Option<String>,
    /// The names of the systemd units for which no command has a known configuration.
    pub(super) units_without_config: Vec<String>,
    /// A sentence for each broker or file that could not be inspected.
    pub(in crate::host) notes: Vec<String>,
}

impl Launches {
    pub(in crate::host) fn find_all(context: &Context) -> Self {
        Self { last_broker: LastBroker::read(context), ..Self::find_under_root(Path::new("/")) }
    }

    /// Collects the launches of the host whose files are below `root`, without the remembered broker.
    pub(in crate::host) fn find_under_root(root: &Path) -> Self {
        let mut launches = Self::find_running(root);
        // The units and scripts in the image of a pod never run.
        if Pod::current().is_none() {
            launches.add_units();
            launches.add_scripts();
        }
        launches.add_idle_containers();
        launches
    }

    pub(in crate::host) fn find_running(root: &Path) -> Self {
        let mut launches = Self { root: root.to_owned(), ..Self::default() };
        let proc = root.join("proc");
        let processes = find_brokers(&proc);
        for process in &processes.brokers {
            launches.add_process(&proc, process);
        }
        if processes.unreadable_count > 0 && processes.brokers.is_empty() {
            launches.notes.push(format!(
                "The command lines of {} processes are hidden from this user. One of them may \
                 be a running broker.",
                processes.unreadable_count
            ));
        }
        launches
    }

    /// Returns the launch of the broker that a command has chosen, and remembers it if the broker is running. From then
    /// on, this process uses the paths and the network of the broker's container, if it has one.
    pub(in crate::host) fn enter_launch_of(context: &Context, candidate: &BrokerCandidate) -> Launch {
        if context.data_origin == DataOrigin::Demo {
            return Launch::default();
        }
        let launch = match &candidate.broker.path {
            Some(config) => Self::launch_by_config(context, candidate, config),
            None => Self::launch_by_log_dirs(context, candidate),
        };
        launch.enter_container(candidate);
        launch
    }

    /// Returns the launch of a broker that is known only by its log dirs: its container, or else the remembered broker.
    fn launch_by_log_dirs(context: &Context, candidate: &BrokerCandidate) -> Launch {
        let last = LastBroker::read(context).filter(|last| last.log_dirs == candidate.broker.log_dirs.value);
        let mut launch = Self::container_of(candidate).or_else(|| Some(last?.launch())).unwrap_or_default();
        add_container_service(&mut launch, Path::new("/"));
        launch
    }

    /// Returns the launch that uses `config`, preferring the candidate's own process and unit. If no launch is certain,
    /// it records the service that may start the broker with other log dirs.
    fn launch_by_config(context: &Context, candidate: &BrokerCandidate, config: &Path) -> Launch {
        let mut launches = Self::find_all(context);
        // Put the candidate's own process and unit first, because instances of a template unit can share a
        // configuration.
        launches.found.order_by_key(|other| {
            let is_same_process = other.pid.is_some() && other.pid == candidate.pid;
            let is_other_unit = other.unit.is_some() && other.unit != candidate.unit;
            (!is_same_process, is_other_unit)
        });
        // `None`: no working directory is known for a configuration that no launch uses.
        let mut launch = launches.launch_for_config(config, None);
        // If `config` may be an outdated path into a container, find the container by its log dirs instead. The path
        // changes when the container is recreated, and may change at each start.
        let is_in_engine_store = config.starts_with(docker_data_root(&launches.root))
            || config.ancestors().any(|dir| dir.ends_with("containers/storage"));
        let is_outdated = !config.is_file() || is_in_engine_store || Pod::current().is_some();
        let has_container = launch.docker_container.is_some() || launch.pod.is_some();
        if is_outdated
            && !has_container
            && let Some(container) = Self::container_of(candidate)
        {
            launch = Launch { is_config_derived: !config.exists(), ..container };
        }
        if launch.certainty != LaunchCertainty::Intended && candidate.has_configured_log_dirs() {
            let has_other_log_dirs = |other: &Launch| {
                other.certainty == LaunchCertainty::Alternative
                    && other.log_dir_overrides().ne(launch.log_dir_overrides())
            };
            let other = launches.all_with_config(config).into_iter().find(has_other_log_dirs);
            launch.ambiguous_service = launches.ambiguous_service.take().or(other.map(|other| other.found_by));
        }
        launches.add_service(&mut launch, candidate.unit.as_deref());
        LastBroker::remember(context, &launch, candidate, launches.last_broker.as_ref());
        launch
    }

    /// Returns the launch that uses `config`. If there is none, a relative log dir is resolved against `cwd`.
    pub(in crate::host) fn launch_for_config(&self, config: &Path, cwd: Option<PathBuf>) -> Launch {
        let matching = self.all_with_config(config).into_iter().next();
        let mut launch = matching.unwrap_or_else(|| Launch::of_config(config.display().to_string(), config, cwd));
        config.clone_into(&mut launch.config);
        self.with_missing_details(launch)
    }

    /// Adds what the other launches of the same configuration and the installation show.
    pub(in crate::host) fn with_missing_details(&self, mut launch: Launch) -> Launch {
        for other in self.all_with_config(&launch.config) {
            launch.fill_in_from(&other);
        }
        if !launch.is_in_container() {
            add_installation(&self.root, &mut launch);
            launch.add_usual_logs(&self.root);
        }
        launch
    }

    fn all_with_config(&self, config: &Path) -> Vec<Launch> {
        let config = real_path(config);
        let all = self.found.iter().cloned().chain(self.last_broker.iter().map(LastBroker::launch));
        all.filter(|launch| real_path(&launch.config) == config).collect()
    }

    fn add_process(&mut self, proc: &Path, process: &BrokerProcess) {
        let pid = process.pid;
        let dir = proc.join(pid.to_string());
        let (config, container_files) = match &process.config {
            ProcessConfig::Path(path) => (path.clone(), None),
            ProcessConfig::InContainer { path_inside } if dir.join("root/").is_dir() => {
                let files = ContainerFiles::of_process(&dir);
                (files.on_host(path_inside), Some(files))
            }
            ProcessConfig::InContainer { path_inside } => {
                return self.notes.push(format!(
                    "Process {pid} is a broker in a container (config: {}), whose files are hidden from this user. Run \
                     krescue {}inside the container, or pass --config and --log-dirs with this host's paths.",
                    path_inside.display(),
                    rights::by_user("as root or ", "")
                ));
            }
            ProcessConfig::UnknownWorkingDir { relative_path } => {
                return self.notes.push(format!(
                    "Process {pid} is another user's broker. Its working directory is hidden, so {} \
                     cannot be found. Run krescue {}as that user, or pass --config.",
                    relative_path.display(),
                    rights::by_user("as root or ", "")
                ));
            }
            ProcessConfig::Unnamed => {
                return self.notes.push(format!(
                    "Process {pid} is a broker with no configuration file on its command line. Pass --config."
                ));
            }
        };
        let on_host = |path: PathBuf| container_files.as_ref().map(|files| files.on_host(&path)).unwrap_or(path);
        let place = format!("class path of process {pid}");
        let jar_dirs: Vec<PathBuf> = process.jar_dirs(proc).into_iter().map(on_host).collect();
        let mut launch = Launch {
            certainty: LaunchCertainty::Intended,
            overrides: process.overrides.clone(),
            variables: process.read_environment(proc),
            pid: Some(pid),
            unit: process.unit.clone(),
            jar: process.version.clone().map(|jar| (jar, place.clone())),
            container_files,
            ..Launch::of_config(format!("process {pid}"), &config, process.cwd.clone())
        };
        launch.add_jars(jar_dirs, |_| place.clone());
        launch.attach_container(&self.root);
        self.found.push(launch);
    }

    /// Adds a launch for each command that a systemd unit may run. A unit with exactly one command is the strongest
    /// evidence. Several commands, such as the branches of a script, are alternatives unless a broker is running.
    fn add_units(&mut self) {
        for unit in find_broker_units(&self.root) {
            let name = unit.name;
            let certainty = match (unit.commands.len(), unit.unreadable.len()) {
                (1, 0) if unit.is_unused_package_unit => LaunchCertainty::Packaged,
                (1, 0) => LaunchCertainty::Intended,
                (2.., _) if self.found.iter().all(|launch| launch.pid.is_none()) => LaunchCertainty::Alternative,
                _ => LaunchCertainty::Possible,
            };
            let is_running = self.found.iter().any(|launch| launch.unit.as_ref() == Some(&name));
            if !is_running {
                self.note_unknown_config(&name, &unit.commands, &unit.unreadable);
            }
            if unit.commands.iter().all(|command| command.config.is_none()) {
                self.units_without_config.push(name.clone());
            }
            for command in unit.commands {
                let place = format!("beside the command of {name}");
                let launch = self.launch_from(format!("unit {name}"), command, |_| place.clone());
                self.found.extend(launch.map(|launch| Launch {
                    certainty,
                    unit: Some(name.clone()),
                    server_logs: [launch.server_logs.as_slice(), &unit.output_files].concat(),
                    bind_paths: ContainerFiles::of_bind_paths(&unit.bind_paths),
                    ..launch
                }));
            }
        }
    }

    fn add_scripts(&mut self) {
        let mut files = Vec::new();
        for pattern in SERVICE_SCRIPTS {
            files.extend(expand_glob(&self.root, pattern, &mut self.notes));
        }
        let shared = SHARED_SCRIPTS.iter().flat_map(|pattern| expand_glob(&self.root, pattern, &mut Vec::new()));
        files.extend(shared.filter(|file| read_small_text(file).is_ok_and(|text| text.contains("kafka"))));
        let mut real_paths = BTreeSet::new();
        for file in files.into_iter().filter(|file| real_paths.insert(real_path(file))) {
            let name = file.display().to_string();
            let script = ScriptStarts::read(Path::new("/"), &file);
            self.note_unknown_config(&name, &script.commands, &script.unreadable);
            // A script has no enabled state, so even its only command may be the sample of a package.
            let certainty = match (script.commands.len(), script.unreadable.len()) {
                (1, 0) => LaunchCertainty::Packaged,
                (2.., _) if self.found.iter().all(|launch| launch.pid.is_none()) => LaunchCertainty::Alternative,
                _ => LaunchCertainty::Possible,
            };
            for command in script.commands {
                let launch = self.launch_from(format!("script {name}"), command, jar_location_text);
                self.found.extend(launch.map(|launch| Launch { certainty, ..launch }));
            }
        }
    }

    /// Notes why the configuration of `service` is unknown or may be another one.
    fn note_unknown_config(&mut self, service: &str, commands: &[StartCommand], unreadable: &[(PathBuf, io::Error)]) {
        self.notes.extend(unreadable.iter().map(|(file, error)| {
            let advice = if error.kind() == io::ErrorKind::NotFound {
                "Restore it"
            } else {
                rights::unless_root("Run krescue as root")
            };
            format!(
                "The command of {service} depends on {}, which cannot be read: {error}. {advice}, or pass --config.",
                file.display()
            )
        }));
        if commands.iter().any(|command| command.config.is_none()) {
            self.ambiguous_service.get_or_insert_with(|| service.to_owned());
        }
        let unnamed = commands.iter().find(|command| command.config.is_none() && unreadable.is_empty());
        self.notes.extend(unnamed.map(|command| {
            format!(
                "The configuration and log dirs of {service} are unknown: krescue cannot work out the command in {} \
                 without running it. Pass --config and --log-dirs.",
                command.defined_in.display()
            )
        }));
    }

    fn launch_from(&self, found_by: String, command: StartCommand, place: impl Fn(&Path) -> String) -> Option<Launch> {
        let mut launch = Launch {
            overrides: command.overrides,
            variables: command.variables,
            server_logs: Vec::from_iter(command.server_log),
            ..Launch::of_config(found_by, &command.config?, command.cwd)
        };
        launch.add_jars(command.jar_dirs.iter().map(|dir| path_under_root(&self.root, dir)), place);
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
    docker: Option<ContainerIdentity>,
}

impl LastBroker {
    fn read(context: &Context) -> Option<Self> {
        serde_json::from_str(&read_small_text(&context.state_path()?.join(LAST_BROKER_FILE)).ok()?).ok()
    }

    /// Stores the launch of `candidate` if it is running and differs from the `stored` one. Nothing is stored in a pod,
    /// after `--log-dirs` has replaced the configured log dirs, or if the host's policy forbids changes.
    fn remember(context: &Context, launch: &Launch, candidate: &BrokerCandidate, stored: Option<&Self>) {
        let Some(state_dir) = context.state_path() else { return };
        let runs_outside_pod = launch.pid.is_some() && launch.pod.is_none();
        if !runs_outside_pod || !candidate.has_configured_log_dirs() || context.read_only_reason().is_some() {
            return;
        }
        let overrides = launch.overrides.iter().cloned();
        let keeps_log_dirs = launch.container_removal(candidate).is_some_and(|removal| removal.lost_dirs.is_empty());
        let last = Self {
            config: launch.config.clone(),
            pid: launch.pid,
            log_dirs: candidate.broker.log_dirs.value.clone(),
            overrides: overrides.filter(|(key, value)| !may_hold_secret(key) && !may_hold_secret(value)).collect(),
            cwd: launch.cwd.clone(),
            jar_dirs: launch.jar_dirs.clone(),
            jar: launch.jar.as_ref().map(|(jar, _)| jar.jar.clone()),
            server_log: current_server_log(launch, stored),
            container: launch.container_files.clone(),
            docker: if keeps_log_dirs {
                launch.docker_container.as_ref().map(DockerContainer::name_and_image)
            } else {
                None
            },
        };
        // A path through `/proc` ends with the process, and another process can get its id.
        let is_lasting = !last.log_dirs.iter().any(|dir| dir.starts_with("/proc"));
        if is_lasting
            && stored != Some(&last)
            && let Err(error) = last.write(state_dir)
        {
            tracing::debug!(target: "process", %error, "Cannot remember the broker.");
        }
    }

    fn write(&self, state_dir: &Path) -> io::Result<()> {
        files::create_dir_all(state_dir, 0o700)?;
        files::replace_atomically(&state_dir.join(LAST_BROKER_FILE), &serde_json::to_vec(self)?, files::PRIVATE_MODE)
    }

    /// Returns the launch. Only the jars as they are now prove its version: an upgrade removes the old ones.
    pub(in crate::host) fn launch(&self) -> Launch {
        let mut launch = Launch {
            overrides: self.overrides.clone(),
            server_logs: Vec::from_iter(self.server_log.clone()),
            container_files: self.container.clone(),
            last_container: self.docker.clone(),
            ..Launch::of_config(LAST_BROKER_FOUND_BY.to_owned(), &self.config, self.cwd.clone())
        };
        launch.add_jars(self.jar_dirs.iter().cloned(), jar_location_text);
        launch.last_jar = self.jar.as_deref().and_then(version_of_jar_name);
        launch
    }

    /// Returns the broker without its configuration, which a container takes with it.
    pub(in crate::host) fn candidate_by_log_dirs(&self) -> BrokerCandidate {
        let how = LAST_BROKER_FOUND_BY.to_owned();
        let log_dirs = Sourced::new(self.log_dirs.clone(), SettingSource::Detected { how });
        BrokerCandidate {
            jar: self.launch().jar,
            ..BrokerCandidate::new(LAST_BROKER_FOUND_BY, BrokerConfig::default_with_log_dirs(log_dirs))
        }
    }
}

/// Returns the file that the running broker logs to. A broker can have 100,000 files open, so a known answer is reused.
fn current_server_log(launch: &Launch, stored: Option<&LastBroker>) -> Option<PathBuf> {
    let stored = stored.filter(|last| last.config == launch.config);
    let stored_log = stored.and_then(|last| last.server_log.clone());
    let is_same_process = stored.is_some_and(|last| last.pid == launch.pid);
    if is_same_process && stored_log.as_ref().is_some_and(|log| log.ends_with("server.log")) {
        return stored_log;
    }
    let pid = launch.pid?;
    let found = server_log_of(Path::new("/proc"), pid).ok().flatten().map(|path| {
        match (&launch.container_files, path.strip_prefix(format!("/proc/{pid}/root"))) {
            (Some(files), Ok(inside)) => files.on_host(inside),
            _ => path,
        }
    });
    found.filter(|log| !log.starts_with("/proc")).or(stored_log)
}
