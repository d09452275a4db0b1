//! Values that remember where they were set.

use std::fmt;
use std::path::PathBuf;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum SettingSource {
    Default,
    File {
        path: PathBuf,
        /// The key as written in the file.
        key: String,
        /// The line number, counted from 1.
        line: usize,
    },
    Env {
        /// The variable's name, without `$`.
        name: String,
    },
    Flag {
        /// The option with its dashes, such as `--config`.
        name: &'static str,
    },
    Policy {
        /// The key, file and line of the rule.
        place: String,
    },
    Detected {
        /// A short description, such as `class path of pid 812`.
        how: String,
    },
}

impl fmt::Display for SettingSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File { path, key, line } => write!(f, "{key} in {} line {line}", path.display()),
            Self::Env { name } => write!(f, "${name}"),
            Self::Flag { name } => f.write_str(name),
            Self::Policy { place } => f.write_str(place),
            Self::Detected { how } => f.write_str(how),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Sourced<T> {
    pub value: T,
    pub source: SettingSource,
}

impl<T> Sourced<T> {
    pub(crate) fn new(value: T, source: SettingSource) -> Self {
        Self { value, source }
    }

    pub(crate) fn map<U>(self, f: impl FnOnce(T) -> U) -> Sourced<U> {
        Sourced { value: f(self.value), source: self.source }
    }
}
