//! The settings, the clock and the host that every command runs with.

pub(crate) mod demo_folder;
pub(crate) mod story;

use std::path::PathBuf;

use super::mirror::MirrorSources;
use super::{OpError, clock};
use crate::demo::{MARKER, VERSION_KEY};
use crate::engine::Who;
use crate::settings::{Settings, Source, Sourced};
use crate::terms::Timestamp;

/// The settings and the environment of one run.
#[derive(Debug, Clone)]
pub struct Context {
    /// All settings with their sources.
    pub settings: Settings,
    /// The clock for verdicts and producer expiry.
    pub now: Timestamp,
    /// Whether `now` comes from `--now`. Otherwise it is the time at which the process started.
    pub now_given: bool,
    /// Whether the log dirs belong to a real broker or to a demo.
    pub whose: DataOrigin,
    /// The host name, or `?` if it cannot be read.
    pub host: String,
    /// The sources of the MirrorMaker 2 pane. If none is given, the pane reads this broker's log dirs.
    pub mirror: MirrorSources,
    /// The bootstrap servers of the running cluster, as given with `--bootstrap`.
    pub bootstrap: Option<String>,
    /// The client properties file for connecting to that cluster.
    pub command_config: Option<PathBuf>,
}

/// The owner of the log dirs that a run works on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DataOrigin {
    /// The log dirs belong to a real broker.
    Broker,
    /// The log dirs belong to a demo. The clock starts at the time of its data.
    Demo,
}

impl Context {
    /// Takes the clock, the host name and the recorded cluster of a demo, if the broker's files are in its folder.
    pub(crate) fn enter_demo(&mut self) -> Result<(), OpError> {
        let log_dirs = self.settings.log_dirs.iter().flat_map(|dirs| &dirs.value);
        let config = self.settings.config.iter().map(|config| &config.value);
        let Some((folder, marker)) = demo_folder::enter(log_dirs.chain(config))? else {
            return Ok(());
        };
        self.whose = DataOrigin::Demo;
        if let Some(host) = marker.host {
            self.host = host;
        }
        if let Some(version) = marker.kafka_version {
            let source = Source::File { path: MARKER.into(), key: VERSION_KEY.to_owned(), line: 2 };
            self.settings.kafka_version.get_or_insert(Sourced::new(version, source));
        }
        if !self.now_given {
            self.now = clock::now();
        }
        super::simulation::shared::attach(self, &folder);
        Ok(())
    }

    /// Returns the state dir.
    ///
    /// # Errors
    ///
    /// None is configured, and no default location is available.
    pub fn state_dir(&self) -> Result<&Sourced<PathBuf>, OpError> {
        let dir = self.settings.state_dir.as_ref();
        Ok(dir.ok_or(crate::settings::SettingsError::NoStateDir)?)
    }

    /// Returns the user and the session that run this process, for the audit log.
    pub fn who(&self) -> Who {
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
            host: self.host.clone(),
        }
    }

    /// Returns the reason why this session is read-only, if it is.
    pub fn forbidden(&self) -> Option<String> {
        self.settings.policy.forbids_changes()
    }
}

/// Returns the host name, or `?` if it cannot be read.
pub(crate) fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname")
        .map(|name| name.trim().to_owned())
        .ok()
        .filter(|name| !name.is_empty())
        .unwrap_or_else(|| "?".to_owned())
}
