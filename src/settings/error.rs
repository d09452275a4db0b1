//! Errors in settings, configuration files and log dir paths.

use std::io;
use std::path::PathBuf;

use super::SettingSource;

/// A setting or a configuration file that cannot be used. An `origin` is where the value was set.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SettingsError {
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{} is not a valid properties file: {cause}", path.display())]
    Properties { path: PathBuf, cause: String },
    /// `value` is as it was written, or `[hidden]` if it may contain a secret.
    #[error("invalid value \"{value}\" for {key} ({origin}): {cause}")]
    Value { key: String, value: String, origin: Box<SettingSource>, cause: String },
    #[error("{} has an unknown key: {key}", path.display())]
    UnknownKey { path: PathBuf, key: String },
    #[error("the list of log dirs is empty ({origin})")]
    NoLogDir { origin: SettingSource },
    #[error("log dir {} ({origin}) does not exist", path.display())]
    LogDirMissing { path: PathBuf, origin: SettingSource },
    #[error("log dir {} ({origin}) is a link to {}, which does not exist", path.display(), target.display())]
    LogDirDangling { path: PathBuf, target: PathBuf, origin: SettingSource },
    #[error("log dir {} ({origin}) is not a directory", path.display())]
    LogDirNoDirectory { path: PathBuf, origin: SettingSource },
    #[error("cannot access log dir {} ({origin})", path.display())]
    LogDirUnreadable { path: PathBuf, origin: SettingSource, source: io::Error },
    #[error("{} ({origin}) is a partition directory, not a log dir", path.display())]
    LogDirIsPartition { path: PathBuf, origin: SettingSource },
    /// A directory, such as a volume's mount point, that has a log dir inside.
    #[error(
        "{} ({origin}) is not a log dir, but meta.properties was found inside it, in {}",
        path.display(),
        inside.iter().map(|dir| dir.display().to_string()).collect::<Vec<_>>().join(" and ")
    )]
    #[non_exhaustive]
    LogDirInSubfolder { path: PathBuf, inside: Vec<PathBuf>, origin: SettingSource },
    #[error("log dirs {} and {} ({origin}) are the same directory", first.display(), second.display())]
    LogDirTwice { first: PathBuf, second: PathBuf, origin: SettingSource },
    #[error("log dir {} ({origin}) is inside log dir {}", inner.display(), outer.display())]
    LogDirNested { inner: PathBuf, outer: PathBuf, origin: SettingSource },
    /// `state` is a state dir or a quarantine.
    #[error("{} ({origin}) is inside log dir {}", state.display(), log_dir.display())]
    StateInLogDir { state: PathBuf, log_dir: PathBuf, origin: SettingSource },
    /// `rule` is the required directory, with the file and line that require it.
    #[error("the host policy does not allow {}: it requires {rule}", asked.display())]
    Policy { asked: PathBuf, rule: String },
    #[error("no state dir: neither XDG_STATE_HOME nor HOME is set, and /var/lib/krescue is not writable")]
    NoStateDir,
    #[error("{} line {line}: {cause}", path.display())]
    TopicConfig { path: PathBuf, line: usize, cause: String },
}

impl SettingsError {
    pub(crate) fn message_with_cause(&self) -> String {
        match std::error::Error::source(self) {
            Some(cause) => format!("{self}: {cause}"),
            None => self.to_string(),
        }
    }
}
