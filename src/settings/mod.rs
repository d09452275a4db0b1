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
mod sourced;
mod state_dir;
pub(crate) mod topic_config;

use self::broker::split_list;
use self::input::{decode_properties, read_properties};

pub(crate) use crate::format::harmless::{may_hold_secret, shown_setting};
pub(crate) use crate::format::quantity::{parse_rate, parse_size};
pub(crate) use broker::{BrokerConfig, ProviderEnvironment};
pub(crate) use broker_check::{ConfigIssue, visible};
pub(crate) use client::{BrokerListener, read_client_properties, resolve_client_properties};
pub(crate) use error::SettingsError;
pub(crate) use jvm::{broker_jvm_properties, jvm_properties};
pub(crate) use log_dirs::{CheckedLogDirs, canonical_path, check_log_dirs};
pub(crate) use policy::{broker_login_ban, record_view_ban, start_stop_ban};
pub(crate) use provider::own_variable;
pub(crate) use session::{QuarantineSetting, SYSTEM_FILE, SettingFlags, Settings};
pub(crate) use sourced::{SettingSource, Sourced};
pub(crate) use state_dir::{check_state_dir, is_writable, state_dir_warning};
pub(crate) use topic_config::apply_overrides;

pub use broker_check::{ConfigCheck, ConfigIssueKind, SettingLocation};
pub use state_dir::is_tmpfs;
pub use topic_config::Overrides;
