//! Reads krescue's own settings and the broker's configuration, and records the source of each value.
//!
//! This is the only layer that reads the environment and configuration files.

mod broker;
mod broker_check;
pub(crate) mod broker_login;
mod client;
mod error;
pub(crate) mod input;
mod jvm;
mod log_dirs;
mod policy;
mod provider;
mod session;
mod state_dir;
pub(crate) mod topic_config;

use std::fmt;
use std::path::PathBuf;

use self::broker::split_paths;
use self::input::{decode_properties, read_optional_properties};

pub(crate) use crate::format::harmless::{may_hold_secret, redacted_setting};
pub(crate) use crate::format::quantity::{parse_rate, parse_size};
pub(crate) use broker::{BrokerConfig, ProviderEnvironment};
pub(crate) use broker_check::{ConfigIssue, reveal_hidden};
pub(crate) use client::{BrokerListener, read_client_properties, resolve_client_properties};
pub(crate) use error::SettingsError;
pub(crate) use jvm::{broker_jvm_properties, tool_jvm_properties};
pub(crate) use log_dirs::{CheckedLogDirs, canonical_path, check_log_dirs};
pub(crate) use policy::{broker_login_ban, record_view_ban, start_stop_ban};
pub(crate) use provider::own_env_variable;
pub(crate) use session::{QuarantineSetting, SYSTEM_SETTINGS_FILE, SettingFlags, Settings};
pub(crate) use state_dir::{can_create_files_in, check_state_dir, state_dir_warning};
pub(crate) use topic_config::apply_topic_overrides;

pub use broker_check::{ConfigCheck, ConfigIssueKind, SettingLocation};
pub use state_dir::is_tmpfs;
pub use topic_config::Overrides;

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

/// A value that remembers where it was set.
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
