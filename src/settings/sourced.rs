//! Values that remember where they were set.

use std::fmt;
use std::path::PathBuf;

/// The origin of a setting's value.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum SettingSource {
    /// The value was not set anywhere.
    Default,
    /// A key in a configuration file.
    File {
        path: PathBuf,
        /// The key as written in the file.
        key: String,
        /// The line number, counted from 1.
        line: usize,
    },
    /// An environment variable.
    Env {
        /// The variable's name, without `$`.
        name: String,
    },
    /// A command-line option.
    Flag {
        /// The option with its dashes, such as `--config`.
        name: &'static str,
    },
    Policy {
        /// The key, file and line of the rule.
        place: String,
    },
    /// krescue detected the value.
    Detected {
        /// A short description, such as `class path of pid 812`.
        how: String,
    },
}

impl fmt::Display for SettingSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File { path, key, line } => {
                write!(f, "{key} in {} line {line}", path.display())
            }
            Self::Env { name } => write!(f, "${name}"),
            Self::Flag { name } => f.write_str(name),
            Self::Policy { place } => f.write_str(place),
            Self::Detected { how } => f.write_str(how),
        }
    }
}

/// A value with its source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Sourced<T> {
    /// The effective value.
    pub value: T,
    /// The place where the value was set.
    pub source: SettingSource,
}

impl<T> Sourced<T> {
    /// Returns `value` from `source`.
    pub(crate) fn new(value: T, source: SettingSource) -> Self {
        Self { value, source }
    }

    /// Applies `f` to the value and keeps the source.
    pub(crate) fn map<U>(self, f: impl FnOnce(T) -> U) -> Sourced<U> {
        Sourced { value: f(self.value), source: self.source }
    }
}
