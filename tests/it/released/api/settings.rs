//! The public items of `krescue::settings` at commit `b715774f`. Generated: do not edit.

use krescue::cli::{CliError};
use krescue::format::properties::{Properties};
use krescue::ops::{ErrorCode};
use krescue::plan::{LogConfig, Policy};
use krescue::settings::{BrokerConfig, BrokerListener, CheckedLogDirs, ConfigCheck, ConfigIssue, ConfigIssueKind,
    ConfigOrigin, Flags, Overrides, Quarantine, Settings, SettingsError, Source, Sourced};
use krescue::terms::{KafkaVersion};
use std::collections::{BTreeMap};
use std::ffi::{OsString};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::num::{NonZeroUsize};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::{Path, PathBuf};
use std::str::{FromStr};

use crate::released::pins::Auto;

items!(krescue: settings);
items!(krescue::settings: BrokerConfig, BrokerListener, CheckedLogDirs, ConfigCheck, ConfigIssue, ConfigIssueKind,
    ConfigOrigin, Flags, Overrides, Quarantine, SYSTEM_FILE, Settings, SettingsError, Source, Sourced, apply_overrides,
    broker_listeners, check_log_dirs, check_state_dir, is_tmpfs, is_writable, parse_rate, parse_size,
    parse_topic_config, read_client_properties, read_mm2_properties, read_topic_config, state_dir_warning);

fields!(BrokerConfig { path: Option<PathBuf>, log_dirs: Sourced<Vec<PathBuf>>, metadata_log_dir:
    Option<Sourced<PathBuf>>, node_id: Option<Sourced<i32>>, process_roles: Option<String>, log_config: LogConfig,
    log_config_keys: Vec<&'static str>, producer_id_expiration_ms: Sourced<i64>, recovery_threads: Option<Sourced<i32>>,
    cordoned_log_dirs: Option<String>, properties: BTreeMap<String, String> });
implements!(BrokerConfig: Auto + Clone + Debug + Eq + PartialEq);
signature!(BrokerConfig::of_log_dirs => fn(Sourced<Vec<PathBuf>>) -> BrokerConfig);
signature!(BrokerConfig::read => fn(&Path, &[(String, String)], &Path) -> Result<BrokerConfig, SettingsError>);

fields!(BrokerListener { name: String, protocol: String, addresses: Vec<String> });
implements!(BrokerListener: Auto + Clone + Debug + Eq + PartialEq);

fields!(CheckedLogDirs { usable: Vec<PathBuf>, broken: Vec<SettingsError> });
implements!(CheckedLogDirs: Debug + Send + Sync + Unpin);

implements!(ConfigCheck: Auto + Clone + Debug + Default);
signature!(ConfigCheck::issues => fn(&ConfigCheck, KafkaVersion) -> Vec<ConfigIssue>);
signature!(ConfigCheck::new => fn(&[u8], Vec<(String, String)>) -> ConfigCheck);

fields!(ConfigIssue { kind: ConfigIssueKind, key: String, origin: ConfigOrigin, text: String, next: String; .. });
implements!(ConfigIssue: Auto + Clone + Debug + Eq + PartialEq);

variants!(ConfigIssueKind { Unverified, Suspicious, Rejected; _ });
implements!(ConfigIssueKind: Auto + Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd);

variants!(ConfigOrigin { Line { 0: usize }, Override, Nowhere; _ });
implements!(ConfigOrigin: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Flags { config: Option<PathBuf>, log_dirs: Option<Vec<PathBuf>>, kafka_version: Option<KafkaVersion>,
    topic_config: Option<PathBuf>, state_dir: Option<PathBuf>, quarantine: Option<Quarantine>, threads:
    Option<NonZeroUsize>, rate: Option<u64>, switches: Vec<&'static str> });
implements!(Flags: Auto + Clone + Debug + Default + Eq + PartialEq);

alias!(krescue::settings::Overrides = BTreeMap<String, String>);

variants!(Quarantine { None, Dir { 0: PathBuf } });
implements!(Quarantine: Auto + Clone + Debug + Eq + FromStr<Err = String> + PartialEq);

constant!(krescue::settings::SYSTEM_FILE => &'static str);

fields!(Settings { config: Option<Sourced<PathBuf>>, log_dirs: Option<Sourced<Vec<PathBuf>>>, kafka_version:
    Option<Sourced<KafkaVersion>>, topic_config: Option<Sourced<PathBuf>>, state_dir: Option<Sourced<PathBuf>>,
    quarantine: Option<Sourced<Quarantine>>, threads: Option<Sourced<NonZeroUsize>>, live_read_rate: Sourced<u64>,
    read_only: Sourced<bool>, allow_write: Sourced<bool>, theme: Sourced<String>, ascii: Sourced<bool>, color:
    Sourced<bool>, remote: Sourced<bool>, sudo_user: Option<String>, ssh_connection: Option<String>, policy: Policy });
implements!(Settings: Auto + Clone + Debug + Eq + PartialEq);
compiles!(fn pin(system_file: &Path, env: impl IntoIterator<Item = (OsString, OsString)>, flags: &Flags) ->
    Result<Settings, SettingsError> { Settings::read(system_file, env, flags) });

variants!(SettingsError { Read { path: PathBuf, source: std::io::Error }, Properties { path: PathBuf, cause: String },
    Value { key: String, value: String, origin: Box<Source>, cause: String }, UnknownKey { path: PathBuf, key: String },
    NoLogDir { origin: Source }, LogDirMissing { path: PathBuf, origin: Source }, LogDirDangling { path: PathBuf,
    target: PathBuf, origin: Source }, LogDirNoDirectory { path: PathBuf, origin: Source }, LogDirUnreadable { path:
    PathBuf, origin: Source, source: std::io::Error }, LogDirIsPartition { path: PathBuf, origin: Source },
    LogDirInSubfolder { path: PathBuf, inside: Vec<PathBuf>, origin: Source; .. }, LogDirTwice { first: PathBuf, second:
    PathBuf, origin: Source }, LogDirNested { inner: PathBuf, outer: PathBuf, origin: Source }, StateInLogDir { state:
    PathBuf, log_dir: PathBuf, origin: Source }, Policy { asked: PathBuf, rule: String }, NoStateDir, TopicConfig {
    path: PathBuf, line: usize, cause: String }; _ });
implements!(CliError: From<SettingsError>);
implements!(SettingsError: Debug + Display + std::error::Error + Send + Sync + Unpin);
compiles!(trait Pinned<'any>: From<&'any SettingsError> {} impl<'any> Pinned<'any> for ErrorCode {});

variants!(Source { Default, File { path: PathBuf, key: String, line: usize }, Env { name: String }, Flag { name:
    &'static str }, Policy { place: String }, Detected { how: String } });
implements!(Source: Auto + Clone + Debug + Display + Eq + Hash + PartialEq);

fields!(where[T] Sourced<T> { value: T, source: Source });
compiles!(trait Pinned: Clone {} impl<T: Clone> Pinned for Sourced<T> {});
compiles!(trait Pinned: Eq {} impl<T: Eq> Pinned for Sourced<T> {});
compiles!(trait Pinned: PartialEq {} impl<T: PartialEq> Pinned for Sourced<T> {});
compiles!(trait Pinned: Debug {} impl<T: Debug> Pinned for Sourced<T> {});
compiles!(trait Pinned: Send {} impl<T> Pinned for Sourced<T> where T: Send {});
compiles!(trait Pinned: Sync {} impl<T> Pinned for Sourced<T> where T: Sync {});
compiles!(trait Pinned: Unpin {} impl<T> Pinned for Sourced<T> where T: Unpin {});
compiles!(trait Pinned: RefUnwindSafe {} impl<T> Pinned for Sourced<T> where T: RefUnwindSafe {});
compiles!(trait Pinned: UnwindSafe {} impl<T> Pinned for Sourced<T> where T: UnwindSafe {});
compiles!(fn pin<T, U>(this: Sourced<T>, f: impl FnOnce(T) -> U) -> Sourced<U> { <Sourced<T>>::map::<U>(this, f) });
signature!(where[T] <Sourced<T>>::new => fn(T, Source) -> Sourced<T>);

compiles!(fn pin<'a>(base: LogConfig, overrides: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<LogConfig,
    (String, String)> { krescue::settings::apply_overrides(base, overrides) });

signature!(krescue::settings::broker_listeners => fn(&Path) -> Result<Vec<BrokerListener>, SettingsError>);

signature!(krescue::settings::check_log_dirs => fn(&Sourced<Vec<PathBuf>>) -> Result<CheckedLogDirs, SettingsError>);

signature!(krescue::settings::check_state_dir => fn(&Sourced<PathBuf>, &[PathBuf]) -> Result<(), SettingsError>);

signature!(krescue::settings::is_tmpfs => fn(&Path) -> bool);

signature!(krescue::settings::is_writable => fn(&Path) -> bool);

signature!(krescue::settings::parse_topic_config => fn(&[u8]) -> Result<BTreeMap<String, Overrides>, (usize, String)>);

signature!(krescue::settings::read_client_properties => fn(&Path) -> Result<Properties, SettingsError>);

signature!(krescue::settings::read_mm2_properties => fn(&Path) -> Result<(Properties, Vec<u8>), SettingsError>);

signature!(krescue::settings::read_topic_config => fn(&Path) -> Result<BTreeMap<String, Overrides>, SettingsError>);

signature!(krescue::settings::state_dir_warning => fn(&Path) -> Option<String>);
