//! The settings, the clock and the host that every command runs with, and the error that it can end with.

pub(crate) mod clock;
pub(crate) mod error;
mod error_code;
pub(crate) mod mirror_sources;

use std::path::PathBuf;

pub use self::error::Exit;
pub(crate) use self::error::OpError;
pub use self::error_code::ErrorCode;
use self::mirror_sources::MirrorSources;
use crate::engine::Who;
use crate::settings::{Settings, Sourced};
use crate::terms::Timestamp;

/// The settings and the environment of one run.
#[derive(Debug, Clone)]
pub(crate) struct Context {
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
pub(crate) enum DataOrigin {
    /// The log dirs belong to a real broker.
    Broker,
    /// The log dirs belong to a demo. The clock starts at the time of its data.
    Demo,
}

impl Context {
    /// Returns the state dir.
    ///
    /// # Errors
    ///
    /// None is configured, and no default location is available.
    pub(crate) fn state_dir(&self) -> Result<&Sourced<PathBuf>, OpError> {
        let dir = self.settings.state_dir.as_ref();
        Ok(dir.ok_or(crate::settings::SettingsError::NoStateDir)?)
    }

    /// Returns the user and the session that run this process, for the audit log.
    pub(crate) fn who(&self) -> Who {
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
    pub(crate) fn forbidden(&self) -> Option<String> {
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
