//! The settings, the clock and the host that every command runs with, and the error that it can end with.

pub(crate) mod clock;
pub(crate) mod error;

use std::path::{Path, PathBuf};

use crate::engine::{AdminStore, Who};
use crate::settings::{QuarantineSetting, Settings, SettingsError, Sourced, check_state_dir};
use crate::terms::{CommandLine, GlobalOptions, KafkaVersion, Timestamp, shell};

pub(crate) use self::error::OpError;

pub use self::error::{ErrorCode, Exit};

/// What every command knows before it reads a log dir: its settings, its time and its global options.
#[derive(Debug, Clone)]
pub(crate) struct Context {
    pub settings: Settings,
    /// The clock for verdicts and producer expiry.
    pub now: Timestamp,
    /// Whether `now` comes from `--now`. Otherwise it is the time at which the process started.
    pub is_now_given: bool,
    /// Whether the log dirs belong to a real broker or to a demo.
    pub data_origin: DataOrigin,
    /// The host name, or `?` if it cannot be read.
    pub host_name: String,
    pub mirror: MirrorSources,
    /// The bootstrap servers of the running cluster, as given with `--bootstrap`.
    pub bootstrap: Option<String>,
    /// The client properties file for connecting to that cluster.
    pub command_config: Option<PathBuf>,
}

impl Context {
    /// Returns the directory of krescue's own files. Fails if none is configured and no default is available.
    pub(crate) fn state_dir(&self) -> Result<&Sourced<PathBuf>, OpError> {
        Ok(self.settings.state_dir.as_ref().ok_or(SettingsError::NoStateDir)?)
    }

    /// Works like [`Self::state_dir`], for a caller that can do without one.
    pub(crate) fn state_path(&self) -> Option<&Path> {
        Some(&self.settings.state_dir.as_ref()?.value)
    }

    /// Returns the store of the changes to running clusters, or `None` without a state dir.
    pub(crate) fn admin_store(&self) -> Option<AdminStore> {
        self.state_path().map(AdminStore::new)
    }

    /// Returns `--now` if it was given, and else the time of this call.
    pub(crate) fn current_time(&self) -> Timestamp {
        if self.is_now_given { self.now } else { clock::now() }
    }

    /// Returns the user and the session that run this process, for the audit log.
    pub(crate) fn audit_identity(&self) -> Who {
        let uid = nix::unistd::getuid();
        let user = nix::unistd::User::from_uid(uid).ok().flatten();
        let terminal = std::fs::read_link("/proc/self/fd/0")
            .ok()
            .filter(|path| path.starts_with("/dev/pts") || path.starts_with("/dev/tty"));
        Who {
            user: user.map_or_else(|| format!("uid {uid}"), |user| user.name),
            terminal: terminal.map(|path| path.display().to_string()),
            sudo_user: self.settings.sudo_user.clone(),
            ssh_connection: self.settings.ssh_connection.clone(),
            host: self.host_name.clone(),
        }
    }

    pub(crate) fn read_only_reason(&self) -> Option<String> {
        self.settings.policy.forbids_changes()
    }

    /// Returns the absolute path of the quarantine, in which plans back up what they remove: the configured one, or
    /// else `quarantine` in the state dir. Returns `None` if no backup is kept. It must not be inside one of
    /// `log_dirs`, where it would keep Kafka from starting.
    pub(crate) fn quarantine_dir(&self, log_dirs: &[PathBuf]) -> Result<Option<PathBuf>, OpError> {
        let in_state_dir = || {
            let state_dir = self.settings.state_dir.clone()?;
            Some(state_dir.map(|dir| QuarantineSetting::Dir(dir.join("quarantine"))))
        };
        let Some(setting) = self.settings.quarantine.clone().or_else(in_state_dir) else {
            return Ok(None);
        };
        let QuarantineSetting::Dir(dir) = setting.value else {
            return Ok(None);
        };
        let dir = std::path::absolute(&dir).unwrap_or(dir);
        check_state_dir(&Sourced::new(dir.clone(), setting.source), log_dirs)?;
        Ok(Some(dir))
    }
}

/// The owner of the log dirs that a run works on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DataOrigin {
    Broker,
    /// The log dirs belong to a demo. The clock starts at the time of its data.
    Demo,
}

pub(crate) fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname")
        .map(|name| name.trim().to_owned())
        .ok()
        .filter(|name| !name.is_empty())
        .unwrap_or_else(|| "?".to_owned())
}

/// Joins `dirs` with commas, as in `log.dirs` and `--log-dirs`.
pub(crate) fn dir_list(dirs: &[PathBuf]) -> String {
    let names: Vec<_> = dirs.iter().map(|dir| dir.to_string_lossy()).collect();
    names.join(",")
}

/// The inputs of the MirrorMaker 2 commands. If none is named, the log dirs of this host's broker are read.
#[derive(Debug, Clone, Default)]
pub(crate) struct MirrorSources {
    /// The properties file of MirrorMaker 2. Without it, the settings come from the connectors' topics.
    pub mm2_config: Option<PathBuf>,
    /// The clusters, each with its alias.
    pub clusters: Vec<ClusterSource>,
    /// Files that `mirror facts` wrote on other hosts.
    pub facts_files: Vec<PathBuf>,
    /// The version of MirrorMaker 2. It overrides the version that the connectors report.
    pub mm2_version: Option<KafkaVersion>,
}

impl MirrorSources {
    pub(crate) fn is_empty(&self) -> bool {
        self.mm2_config.is_none() && self.clusters.is_empty() && self.facts_files.is_empty()
    }

    pub(crate) fn option_arguments(&self) -> Vec<String> {
        let mut words = vec![];
        let mut add = |option: &str, value: String| words.extend(shell::option(option, value));
        if let Some(file) = &self.mm2_config {
            add("--mm2", file.display().to_string());
        }
        for cluster in &self.clusters {
            add("--cluster", format!("{}={}", cluster.alias, cluster.location));
        }
        for file in &self.facts_files {
            add("--facts", file.display().to_string());
        }
        if let Some(version) = &self.mm2_version {
            add("--mm2-version", version.to_string());
        }
        words
    }

    /// Returns the arguments of `krescue` that run a `mirror` subcommand on the same sources.
    pub(crate) fn subcommand_arguments(&self, subcommand: &[&str]) -> Vec<String> {
        ["mirror"].iter().chain(subcommand).map(|word| (*word).to_owned()).chain(self.option_arguments()).collect()
    }

    /// Returns a shell command that runs a `mirror` subcommand on the same sources, with the same client settings.
    pub(crate) fn command(&self, context: &Context, subcommand: &[&str]) -> String {
        let file = context.command_config.iter().map(|path| path.display());
        let options = file.fold(GlobalOptions::default(), GlobalOptions::command_config);
        CommandLine::text_of([options.arguments(), self.subcommand_arguments(subcommand)].concat())
    }
}

/// One `--cluster` option.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClusterSource {
    /// The cluster's alias in the MirrorMaker 2 configuration.
    pub alias: String,
    pub location: ClusterLocation,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ClusterLocation {
    /// The log dirs of one of its brokers.
    LogDirs(Vec<PathBuf>),
    /// The comma-separated bootstrap addresses of a running cluster.
    Live(String),
}

impl std::fmt::Display for ClusterLocation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::LogDirs(dirs) => f.write_str(&dir_list(dirs)),
            Self::Live(address) => f.write_str(address),
        }
    }
}
