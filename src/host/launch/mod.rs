//! Describes how a broker is started on this host.
//!
//! A *launch* is one way of starting it that krescue has found in a process, a systemd unit, a script or a container.
//! It has the configuration file, overrides, variables, jars and server logs, and it translates a container's paths.
//! `host::search` reads each launch's configuration to get a *candidate*: a broker that a command could work on.

mod container;
mod docker;
mod files;
mod image;
mod installation;
mod inventory;
mod lifecycle;
mod service;
mod sources;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use self::docker::DockerContainer;
use self::files::ContainerFiles;
use super::pod::Pod;
use super::{BrokerCandidate, BrokerIdentity};
use crate::observe::{ContainerIdentity, ContainerUnit, JarVersion, version_of_jar_dir};
use crate::plan::preflight::BrokerView;
use crate::settings::{BrokerConfig, ProviderEnvironment, SettingSource, SettingsError, Sourced, own_env_variable};

pub(crate) use self::container::{OrphanedVolume, enter_container_of, entered_container, server_log_of_process};
pub(crate) use self::docker::ContainerStorage;
pub(super) use self::installation::usual_configs;
pub(crate) use self::installation::{DAEMON_OUTPUTS, expand_glob};
pub(crate) use self::inventory::is_podman_unresponsive;
pub(super) use self::inventory::{engine_volumes, image_versions};
pub(crate) use self::lifecycle::{ContainerRemoval, ContainerRun, RemovedDir};
pub(crate) use self::service::BrokerService;
pub(super) use self::sources::{LastBroker, Launches};
pub(super) use crate::observe::container_engine::docker_data_root;

/// A way to read a broker's configuration: from its path, overrides, working directory and environment.
pub(super) type ReadConfig =
    fn(&Path, &[(String, String)], &Path, &ProviderEnvironment<'_>) -> Result<BrokerConfig, SettingsError>;

/// How strongly a launch shows that its broker really exists. A launch that *counts* becomes a result of the search,
/// and a log dir is *used* if it has a `meta.properties`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum LaunchCertainty {
    /// Someone set up or started this broker. It counts even if its log dirs are missing.
    Intended,
    /// A package may have installed it as a sample. Without a used log dir, it counts only if nothing else is found.
    Packaged,
    /// A script runs this command or another one. It counts even if its log dirs are missing, unless they are in `/tmp`.
    Alternative,
    /// It counts only with a used log dir.
    #[default]
    Possible,
}

/// One way in which a broker is or was started. Paths are those of this host.
#[derive(Clone, Default)]
pub(crate) struct Launch {
    /// How it was found, as in [`BrokerCandidate::found_by`].
    pub(super) found_by: String,
    pub(super) certainty: LaunchCertainty,
    pub(super) config: PathBuf,
    /// The `--override` values of the command line.
    pub(crate) overrides: Vec<(String, String)>,
    /// The name of a unit or script whose command krescue could not work out, or that has several commands. It may
    /// start the broker with other log dirs than this launch has.
    pub(crate) ambiguous_service: Option<String>,
    pub(super) cwd: Option<PathBuf>,
    pub(super) variables: BTreeMap<String, String>,
    pid: Option<u32>,
    unit: Option<String>,
    /// The directories that hold the broker's jars and plug-ins.
    pub(crate) jar_dirs: Vec<PathBuf>,
    /// The Kafka version in the name of a jar, and where that jar was found.
    pub(super) jar: Option<(JarVersion, String)>,
    /// The jar that the broker last ran with, if its jars are gone.
    pub(super) last_jar: Option<JarVersion>,
    /// The files that the broker may log to once it has stopped. They need not exist.
    pub(crate) server_logs: Vec<PathBuf>,
    /// Where the container's files are on this host, if the broker is in a container.
    container_files: Option<ContainerFiles>,
    docker_container: Option<DockerContainer>,
    pub(crate) pod: Option<&'static Pod>,
    /// Whether the configuration is derived from the container's variables. The image may add more settings.
    pub(crate) is_config_derived: bool,
    /// The Docker container that the broker last ran in, if a new one gets the same log dirs.
    last_container: Option<ContainerIdentity>,
    /// The systemd unit that runs the container. It is set only once a command has chosen this broker.
    container_unit: Option<ContainerUnit>,
    /// What starts and stops the broker. It is set only once a command has chosen this broker.
    pub(crate) service: Option<BrokerService>,
    /// The directories that the unit mounts for the broker alone (`BindPaths=`).
    bind_paths: Option<ContainerFiles>,
}

impl std::fmt::Debug for Launch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Overrides and variables may be passwords.
        f.debug_struct("Launch").field("found_by", &self.found_by).finish_non_exhaustive()
    }
}

impl Launch {
    /// Returns a launch of which only the configuration is known.
    pub(super) fn of_config(found_by: String, config: &Path, cwd: Option<PathBuf>) -> Self {
        Self { found_by, config: config.to_owned(), cwd, ..Self::default() }
    }

    /// Reads the broker's configuration with `read`, and translates a container's log dirs to this host's paths.
    pub(super) fn read_candidate(&self, read: ReadConfig) -> Result<BrokerCandidate, SettingsError> {
        let cwd = self.cwd.as_deref().unwrap_or(Path::new("/"));
        if self.is_in_container() && self.config.exists() && !self.config.is_file() {
            // A pipe would block, and a device would be one of this host.
            return Err(SettingsError::Read {
                path: self.config.clone(),
                source: std::io::Error::other("not a regular file"),
            });
        }
        let krescue_variable = |name: &str| if self.is_in_container() { None } else { own_env_variable(name) };
        let environment = ProviderEnvironment {
            get_variable: &|name| self.variables.get(name).cloned().or_else(|| krescue_variable(name)),
            to_host_path: &|path| self.on_host(path),
        };
        let mut broker = read(&self.config, &self.overrides, cwd, &environment)?;
        if let Some(files) = self.path_mapping() {
            let metadata_dir = broker.metadata_log_dir.iter_mut().map(|dir| &mut dir.value);
            for dir in broker.log_dirs.value.iter_mut().chain(metadata_dir) {
                *dir = files.on_host(dir);
            }
            // A container can put links in its volumes, and krescue must not follow them as root.
            self.distrust_links(&broker);
        }
        if self.is_config_derived && broker.node_id.is_none() {
            // The pod's command computes the id, and Kafka starts only if it is that of the log dirs.
            let id = BrokerIdentity::read(&broker.log_dirs.value).node_id;
            broker.node_id =
                id.map(|id| Sourced::new(id, SettingSource::Detected { how: "meta.properties".to_owned() }));
        }
        Ok(BrokerCandidate {
            pid: self.pid,
            unit: self.unit.clone(),
            jar: self.jar.clone(),
            ..BrokerCandidate::new(&*self.found_by, broker)
        })
    }

    fn log_dir_overrides(&self) -> impl Iterator<Item = &(String, String)> {
        self.overrides.iter().filter(|(key, _)| key.contains("log.dir"))
    }

    /// Returns where the broker's paths are on this host, if a container or bind mounts make them differ.
    fn path_mapping(&self) -> Option<&ContainerFiles> {
        self.container_files.as_ref().or(self.bind_paths.as_ref())
    }

    /// Checks whether the broker runs in a container, where this host's ports and names do not apply.
    pub(crate) fn is_in_container(&self) -> bool {
        self.container_files.is_some()
    }

    /// Checks whether a variable contains `number`. This shows whether JMX or a Java agent is set to a listener's port.
    pub(crate) fn has_number_in_variables(&self, number: &str) -> bool {
        let mut numbers = self.variables.values().flat_map(|text| text.split(|c: char| !c.is_ascii_digit()));
        numbers.any(|candidate| candidate == number)
    }

    /// Returns the path by which the broker knows a directory of this host.
    pub(crate) fn as_seen_by_broker(&self, path: &Path) -> PathBuf {
        self.broker_view().broker_path(path)
    }

    /// Returns this host's path of a path that the broker names.
    pub(crate) fn on_host(&self, path: &Path) -> PathBuf {
        self.path_mapping().map_or_else(|| path.to_owned(), |files| files.on_host(path))
    }

    /// Returns how the broker sees this host.
    pub(crate) fn broker_view(&self) -> BrokerView {
        BrokerView {
            mounts: self.path_mapping().map_or_default(ContainerFiles::dir_mappings),
            settings_prefix: self.settings_prefix(),
        }
    }

    /// Returns the prefix of the variables from which the container writes its configuration, if it does.
    pub(crate) fn settings_prefix(&self) -> Option<&'static str> {
        // A configuration that is mounted as a single file was written by the operator, not from the variables.
        let places = self.container_files.as_ref()?.dir_mappings();
        let is_mounted = places.iter().any(|(_, host)| *host == self.config);
        // A prefix is in use if one of these common settings has it. `KAFKA_CFG_` is that of Bitnami's image.
        let keys = ["LOG_DIRS", "PROCESS_ROLES", "ZOOKEEPER_CONNECT"];
        let is_in_use = |prefix: &&str| keys.iter().any(|key| self.variables.contains_key(&format!("{prefix}{key}")));
        if is_mounted { None } else { ["KAFKA_CFG_", "KAFKA_"].into_iter().find(is_in_use) }
    }

    /// Returns the most recently written of the files that the broker may log to.
    pub(super) fn newest_server_log(&self) -> Option<&Path> {
        let written_at = |path: &PathBuf| {
            let stat = path.metadata().ok()?;
            if stat.len() > 0 { stat.modified().ok() } else { None }
        };
        // The order is reversed so that the first log wins a tie.
        let dated = self.server_logs.iter().rev().filter_map(|log| Some((written_at(log)?, log.as_path())));
        dated.max_by_key(|(at, _)| *at).map(|(_, log)| log)
    }

    /// Adds `dirs` to the jar dirs, and takes the Kafka version from them unless it is known.
    fn add_jars(&mut self, dirs: impl IntoIterator<Item = PathBuf>, describe_dir: impl Fn(&Path) -> String) {
        for dir in dirs.into_iter().filter(|dir| dir.is_dir()) {
            if self.jar.is_none() {
                self.jar = version_of_jar_dir(&dir).map(|jar| (jar, describe_dir(&dir)));
            }
            if !self.jar_dirs.contains(&dir) {
                self.jar_dirs.push(dir);
            }
        }
    }

    /// Fills in what only `other`, a launch of the same configuration, knows.
    fn fill_in_from(&mut self, other: &Self) {
        self.unit = self.unit.take().or_else(|| other.unit.clone());
        if self.jar.is_none() {
            self.jar.clone_from(&other.jar);
            self.jar_dirs.extend_from_slice(&other.jar_dirs);
        }
        self.docker_container = self.docker_container.take().or_else(|| other.docker_container.clone());
        self.last_container = self.last_container.take().or_else(|| other.last_container.clone());
        self.last_jar = self.last_jar.take().or_else(|| other.last_jar.clone());
        self.bind_paths = self.bind_paths.take().or_else(|| other.bind_paths.clone());
        self.server_logs.extend_from_slice(&other.server_logs);
    }
}

fn jar_location_text(dir: &Path) -> String {
    format!("in {}", dir.display())
}
