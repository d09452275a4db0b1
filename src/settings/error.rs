//! Errors in settings, configuration files and log dir paths.

use std::io;
use std::path::PathBuf;

use super::SettingSource;

/// A setting or a configuration file that cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SettingsError {
    /// A file cannot be read.
    #[error("cannot read {}", path.display())]
    Read {
        path: PathBuf,
        /// The error from the operating system.
        #[source]
        source: io::Error,
    },
    /// Java would not load the properties file.
    #[error("{} is not a valid properties file: {cause}", path.display())]
    Properties { path: PathBuf, cause: String },
    /// A setting has an invalid value.
    #[error("invalid value \"{value}\" for {key} ({origin}): {cause}")]
    Value {
        key: String,
        /// The value as written, or `[hidden]` if it may contain a secret.
        value: String,
        /// The option, variable or file line that sets the value.
        origin: Box<SettingSource>,
        cause: String,
    },
    /// A krescue settings file has an unknown key.
    #[error("{} has an unknown key: {key}", path.display())]
    UnknownKey {
        path: PathBuf,
        /// The key as written in the file.
        key: String,
    },
    /// The list of log dirs is empty.
    #[error("the list of log dirs is empty ({origin})")]
    NoLogDir {
        /// The option or file line that sets the empty list.
        origin: SettingSource,
    },
    /// A log dir that does not exist.
    #[error("log dir {} ({origin}) does not exist", path.display())]
    LogDirMissing {
        /// The path as configured.
        path: PathBuf,
        /// The option, file or process that the value comes from.
        origin: SettingSource,
    },
    /// A log dir is a symlink whose target does not exist.
    #[error("log dir {} ({origin}) is a link to {}, which does not exist", path.display(), target.display())]
    LogDirDangling {
        path: PathBuf,
        /// The missing target of the symlink.
        target: PathBuf,
        /// The option, file or process that the value comes from.
        origin: SettingSource,
    },
    /// A log dir path exists but is not a directory.
    #[error("log dir {} ({origin}) is not a directory", path.display())]
    LogDirNoDirectory {
        /// The path as configured.
        path: PathBuf,
        /// The option, file or process that the value comes from.
        origin: SettingSource,
    },
    /// A log dir cannot be accessed or listed.
    #[error("cannot access log dir {} ({origin})", path.display())]
    LogDirUnreadable {
        /// The path as configured.
        path: PathBuf,
        /// The option, file or process that the value comes from.
        origin: SettingSource,
        /// The error from the operating system.
        #[source]
        source: io::Error,
    },
    /// A partition dir where a log dir was expected.
    #[error("{} ({origin}) is a partition directory, not a log dir", path.display())]
    LogDirIsPartition {
        path: PathBuf,
        /// The option, file or process that the value comes from.
        origin: SettingSource,
    },
    /// A directory, such as a volume's mount point, that is not a log dir but has one inside.
    #[error(
        "{} ({origin}) is not a log dir, but meta.properties was found inside it, in {}",
        path.display(),
        inside.iter().map(|dir| dir.display().to_string()).collect::<Vec<_>>().join(" and ")
    )]
    #[non_exhaustive]
    LogDirInSubfolder {
        /// The path as configured.
        path: PathBuf,
        inside: Vec<PathBuf>,
        /// The option, file or process that the value comes from.
        origin: SettingSource,
    },
    /// Two log dirs resolve to the same directory.
    #[error("log dirs {} and {} ({origin}) are the same directory", first.display(), second.display())]
    LogDirTwice {
        /// The path that is listed first.
        first: PathBuf,
        /// The path that is listed later.
        second: PathBuf,
        /// The option, file or process that the list comes from.
        origin: SettingSource,
    },
    /// A log dir inside another one.
    #[error("log dir {} ({origin}) is inside log dir {}", inner.display(), outer.display())]
    LogDirNested {
        /// The log dir that is inside `outer`.
        inner: PathBuf,
        /// The log dir that contains `inner`.
        outer: PathBuf,
        /// The option, file or process that the list comes from.
        origin: SettingSource,
    },
    /// A state dir, or a quarantine, inside a log dir.
    #[error("{} ({origin}) is inside log dir {}", state.display(), log_dir.display())]
    StateInLogDir {
        /// The state dir or quarantine dir.
        state: PathBuf,
        log_dir: PathBuf,
        /// The option, file or process that the value comes from.
        origin: SettingSource,
    },
    /// The requested directory differs from the one that the host policy requires.
    #[error("the host policy does not allow {}: it requires {rule}", asked.display())]
    Policy {
        /// The directory given on the command line.
        asked: PathBuf,
        /// The required directory, with the file and line of the rule.
        rule: String,
    },
    /// No state dir was given and no default location is usable.
    #[error("no state dir: neither XDG_STATE_HOME nor HOME is set, and /var/lib/krescue is not writable")]
    NoStateDir,
    /// A line of a `--topic-config` file is invalid.
    #[error("{} line {line}: {cause}", path.display())]
    TopicConfig {
        /// The path of the `--topic-config` file.
        path: PathBuf,
        /// The line number, counted from 1.
        line: usize,
        cause: String,
    },
}

impl SettingsError {
    /// Returns the text of the error, followed by its cause if it has one.
    pub(crate) fn message(&self) -> String {
        match std::error::Error::source(self) {
            Some(cause) => format!("{self}: {cause}"),
            None => self.to_string(),
        }
    }
}
