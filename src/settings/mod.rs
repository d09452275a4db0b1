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
mod properties;
mod provider;
mod session;
mod sourced;
mod state_dir;
pub(crate) mod text_file;
pub(crate) mod topic_config;

pub(crate) use crate::format::harmless::{may_hold_secret, shown_setting};
pub(crate) use crate::format::quantity::{parse_rate, parse_size};
use broker::split_list;
pub(crate) use broker::{BrokerConfig, Environment};
pub use broker_check::{ConfigCheck, ConfigIssueKind, ConfigOrigin};
pub(crate) use broker_check::{ConfigIssue, visible};
pub(crate) use client::{BrokerListener, read_client_properties, resolve_client_properties};
pub(crate) use error::SettingsError;
pub(crate) use jvm::{broker_jvm_properties, jvm_properties};
pub(crate) use log_dirs::{CheckedLogDirs, canonical_path, check_log_dirs};
pub(crate) use policy::{broker_login_ban, record_view_ban, start_stop_ban};
pub(crate) use provider::own_variable;
pub(crate) use session::{Flags, Quarantine, SYSTEM_FILE, Settings};
pub(crate) use sourced::{Source, Sourced};
pub(crate) use state_dir::{check_state_dir, is_writable, state_dir_warning};
pub(crate) use topic_config::apply_overrides;

use properties::{decode_properties, read_properties};
pub use state_dir::is_tmpfs;
pub use topic_config::Overrides;
