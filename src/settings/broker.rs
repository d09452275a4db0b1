//! The settings of a broker's `server.properties` that recovery depends on.
//!
//! Recovery at startup uses only the static configuration and topic overrides. A broker applies its dynamic
//! configuration after loading its logs: `BrokerMetadataPublisher` starts the log manager before the dynamic
//! configuration publisher runs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::broker_check::reveal_hidden;
use super::input::{decode_properties, parse_properties_leniently, read_required_file};
use super::provider::{self, ConfigProviders, HostPathFn};
use super::{SettingSource, SettingsError, Sourced};
use crate::format::harmless::may_hold_secret;
use crate::format::properties::Properties;
use crate::plan::RecoveryConfig;

const DEFAULT_LOG_DIR: &str = "/tmp/kafka-logs";
const DEFAULT_PRODUCER_ID_EXPIRATION_MS: i64 = 86_400_000;

/// What a broker's config providers can read.
pub(crate) struct ProviderEnvironment<'a> {
    /// Returns one of the broker's environment variables, as far as those are known.
    pub(crate) get_variable: &'a dyn Fn(&str) -> Option<String>,
    pub(crate) to_host_path: HostPathFn<'a>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BrokerConfig {
    /// The path of `server.properties`, or `None` if only log dirs were given.
    pub path: Option<PathBuf>,
    /// `log.dirs`, or else `log.dir`. The paths are absolute, and symlinks are not resolved.
    pub log_dirs: Sourced<Vec<PathBuf>>,
    /// `metadata.log.dir`, else the first log dir; `None` in ZooKeeper mode, which has no metadata log.
    pub metadata_log_dir: Option<Sourced<PathBuf>>,
    /// `node.id`, else `broker.id`.
    pub node_id: Option<Sourced<i32>>,
    /// `process.roles`; `None` for ZooKeeper mode.
    pub process_roles: Option<String>,
    pub log_defaults: RecoveryConfig,
    pub producer_id_expiration_ms: Sourced<i64>,
    pub recovery_threads: Option<Sourced<i32>>,
    /// `cordoned.log.dirs` (4.3), a list or `*`.
    pub cordoned_log_dirs: Option<String>,
    /// All settings by key, including overrides from the broker's command line. Config providers are resolved where
    /// possible, except for secrets.
    pub properties: BTreeMap<String, String>,
}

impl BrokerConfig {
    /// Reads `path` and applies `overrides`, the `--override KEY=VALUE` arguments of the broker. Relative log dirs are
    /// resolved against `cwd`, the broker's working directory.
    ///
    /// Fails if the file is missing or invalid, Kafka would reject a value, or no log dir is set.
    pub(crate) fn read(
        path: &Path,
        overrides: &[(String, String)],
        cwd: &Path,
        environment: &ProviderEnvironment<'_>,
    ) -> Result<Self, SettingsError> {
        let file = &decode_properties(path, &read_required_file(path)?)?;
        Self::parse(&RawConfig { path, file, overrides, cwd, environment, is_lenient: false })
    }

    /// Reads like [`BrokerConfig::read`], but a value that Kafka rejects counts as not set.
    ///
    /// The result is for finding and reporting problems, never for planning a recovery. If `log.dirs` is empty, so is
    /// [`BrokerConfig::log_dirs`], with [`SettingSource::Default`] as its source.
    pub(crate) fn read_leniently(
        path: &Path,
        overrides: &[(String, String)],
        cwd: &Path,
        environment: &ProviderEnvironment<'_>,
    ) -> Result<Self, SettingsError> {
        let file = &parse_properties_leniently(&read_required_file(path)?).0;
        Self::parse(&RawConfig { path, file, overrides, cwd, environment, is_lenient: true })
    }

    pub(crate) fn setting(&self, key: &str) -> Option<&str> {
        self.properties.get(key).map(String::as_str)
    }

    /// Returns the entries of a comma-separated setting, trimmed and without the empty ones.
    pub(crate) fn setting_list(&self, key: &str) -> Vec<&str> {
        let entries = self.setting(key).unwrap_or_default().split(',');
        entries.map(str::trim).filter(|entry| !entry.is_empty()).collect()
    }

    pub(crate) fn is_enabled(&self, key: &str) -> bool {
        self.setting(key).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    }

    pub(crate) fn node_id(&self) -> Option<i32> {
        self.node_id.as_ref().map(|id| id.value)
    }

    pub(crate) fn metadata_dir(&self) -> Option<&PathBuf> {
        self.metadata_log_dir.as_ref().map(|dir| &dir.value)
    }

    /// Returns the log dirs and then the metadata dir, which may be one of them.
    pub(crate) fn log_and_metadata_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.log_dirs.value.iter().chain(self.metadata_dir())
    }

    /// Returns whether the configuration is that of a broker in ZooKeeper mode.
    pub(crate) fn uses_zookeeper(&self) -> bool {
        let roles = self.process_roles.as_deref().unwrap_or_default();
        roles.is_empty() && self.properties.contains_key("zookeeper.connect")
    }

    fn parse(raw: &RawConfig<'_>) -> Result<Self, SettingsError> {
        let log_dirs = raw.log_dirs()?;
        let metadata_log_dir = match raw.text("metadata.log.dir") {
            Some(dir) => Some(dir.map(|dir| raw.cwd.join(dir))),
            None => log_dirs.value.first().map(|dir| Sourced::new(dir.clone(), log_dirs.source.clone())),
        };
        let defaults = RecoveryConfig::default();
        let number = |key, at_least, default| -> Result<i32, SettingsError> {
            Ok(raw.number(key, at_least)?.map_or(default, |found| found.value))
        };
        let policy = raw.text("log.cleanup.policy");
        // The numbers are the minimums that Kafka accepts.
        let log_defaults = RecoveryConfig {
            index_interval_bytes: number("log.index.interval.bytes", 0, defaults.index_interval_bytes)?,
            segment_index_bytes: number("log.index.size.max.bytes", 4, defaults.segment_index_bytes)?,
            segment_bytes: number("log.segment.bytes", 14, defaults.segment_bytes)?,
            preallocate: raw.boolean("log.preallocate")?.unwrap_or(defaults.preallocate),
            compact: policy.map_or(defaults.compact, |policy| RecoveryConfig::is_compact(&policy.value)),
        };
        let number_if_resolved = |key| {
            // A placeholder that krescue cannot resolve counts as not set, because no plan depends on these keys.
            if raw.text(key).is_some_and(|text| text.value.contains("${")) {
                return Ok(None);
            }
            raw.number(key, i32::MIN)
        };
        let node_id = match number_if_resolved("node.id")? {
            Some(id) => Some(id),
            None => number_if_resolved("broker.id")?,
        };
        let mut config = Self {
            path: Some(raw.path.to_owned()),
            log_dirs,
            metadata_log_dir,
            node_id,
            process_roles: raw.text("process.roles").map(|roles| roles.value),
            log_defaults,
            producer_id_expiration_ms: raw
                .number("producer.id.expiration.ms", 1)?
                .map_or_else(default_expiration, |ms| ms.map(i64::from)),
            recovery_threads: number_if_resolved("num.recovery.threads.per.data.dir")?,
            cordoned_log_dirs: raw.text("cordoned.log.dirs").map(|dirs| dirs.value),
            properties: raw.all_values(),
        };
        if config.uses_zookeeper() {
            config.metadata_log_dir = None;
        }
        Ok(config)
    }

    /// Returns Kafka's defaults with the given log dirs, for a run without `server.properties`.
    pub(crate) fn default_with_log_dirs(log_dirs: Sourced<Vec<PathBuf>>) -> Self {
        Self {
            path: None,
            log_dirs,
            metadata_log_dir: None,
            node_id: None,
            process_roles: None,
            log_defaults: RecoveryConfig::default(),
            producer_id_expiration_ms: default_expiration(),
            recovery_threads: None,
            cordoned_log_dirs: None,
            properties: BTreeMap::new(),
        }
    }
}

fn default_expiration() -> Sourced<i64> {
    Sourced::new(DEFAULT_PRODUCER_ID_EXPIRATION_MS, SettingSource::Default)
}

/// Splits a comma-separated list as Kafka does: entries are trimmed, and empty ones are dropped.
pub(super) fn split_paths(text: &str) -> Vec<PathBuf> {
    text.split(',').map(java_trim).filter(|entry| !entry.is_empty()).map(PathBuf::from).collect()
}

/// Trims as Java's `String.trim` does: it removes control characters but keeps Unicode spaces.
pub(super) fn java_trim(text: &str) -> &str {
    text.trim_matches(|character| character <= ' ')
}

/// The file and the overrides of a broker, from which single values are parsed.
struct RawConfig<'a> {
    path: &'a Path,
    file: &'a Properties,
    overrides: &'a [(String, String)],
    cwd: &'a Path,
    environment: &'a ProviderEnvironment<'a>,
    /// Whether a value that Kafka rejects counts as not set.
    is_lenient: bool,
}

impl RawConfig<'_> {
    /// Returns the value of `key`, trimmed as `ConfigDef` does. A placeholder stays if krescue cannot resolve it.
    fn text(&self, key: &str) -> Option<Sourced<String>> {
        let written = self.unresolved_text(key)?;
        let resolved = self.resolve(key, &written).ok();
        Some(written.map(|value| resolved.unwrap_or(value)))
    }

    fn resolve(&self, key: &str, written: &Sourced<String>) -> Result<String, SettingsError> {
        let providers = ConfigProviders {
            get_setting: &|key| Some(self.unresolved_text(key)?.value),
            get_variable: self.environment.get_variable,
            read_file: &|path| provider::read_regular_file(&(self.environment.to_host_path)(path)),
            cwd: Some(self.cwd),
        };
        let resolved = providers.resolve(key, &written.value, &written.source)?;
        Ok(java_trim(&resolved).to_owned())
    }

    /// Builds the error for an invalid value. It never shows a secret, or a value from a config provider.
    fn invalid_value(&self, key: &str, text: Sourced<String>, cause: String) -> SettingsError {
        let written = self.unresolved_text(key).unwrap_or(text);
        if let Err(unresolved) = self.resolve(key, &written) {
            return unresolved;
        }
        let value = if may_hold_secret(&written.value) { "[hidden]".to_owned() } else { reveal_hidden(&written.value) };
        SettingsError::Value { key: key.to_owned(), value, origin: Box::new(written.source), cause }
    }

    /// Returns the trimmed value of `key` with its placeholders.
    fn unresolved_text(&self, key: &str) -> Option<Sourced<String>> {
        if let Some((_, value)) = self.overrides.iter().rev().find(|(name, _)| name == key) {
            let how = format!("--override {key} of the broker's command line");
            return Some(Sourced::new(java_trim(value).to_owned(), SettingSource::Detected { how }));
        }
        let found = self.file.property(key)?;
        let source = SettingSource::File { path: self.path.to_owned(), key: key.to_owned(), line: found.line };
        Some(Sourced::new(java_trim(&found.value).to_owned(), source))
    }

    /// Returns all values by key. The placeholders of a secret stay, so that no provider is asked for it.
    fn all_values(&self) -> BTreeMap<String, String> {
        let file = self.file.entries.iter().map(|entry| (entry.key.as_str(), entry.value.as_str()));
        let overrides = self.overrides.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        file.chain(overrides)
            .map(|(key, value)| {
                let needs_provider = value.contains("${") && !may_hold_secret(key);
                let resolved = if needs_provider { self.text(key) } else { None };
                (key.to_owned(), resolved.map_or_else(|| java_trim(value).to_owned(), |setting| setting.value))
            })
            .collect()
    }

    /// Returns the log dirs: `log.dirs` if the key is there at all, else `log.dir`, else Kafka's default.
    fn log_dirs(&self) -> Result<Sourced<Vec<PathBuf>>, SettingsError> {
        let found = self.text("log.dirs").or_else(|| self.text("log.dir"));
        let list = found.unwrap_or_else(|| Sourced::new(DEFAULT_LOG_DIR.to_owned(), SettingSource::Default));
        let mut dirs = list.map(|list| split_paths(&list).iter().map(|dir| self.cwd.join(dir)).collect::<Vec<_>>());
        if self.is_lenient {
            let mut distinct = std::collections::BTreeSet::new();
            dirs.value.retain(|dir| distinct.insert(dir.clone()));
            if dirs.value.is_empty() {
                dirs.source = SettingSource::Default;
            }
        } else if dirs.value.is_empty() {
            return Err(SettingsError::NoLogDir { origin: dirs.source });
        }
        Ok(dirs)
    }

    fn number(&self, key: &str, at_least: i32) -> Result<Option<Sourced<i32>>, SettingsError> {
        let Some(text) = self.text(key) else {
            return Ok(None);
        };
        match text.value.parse() {
            Ok(value) if value >= at_least => Ok(Some(Sourced::new(value, text.source))),
            _ if self.is_lenient => Ok(None),
            _ => Err(self.invalid_value(key, text, format!("expected a whole number from {at_least} to {}", i32::MAX))),
        }
    }

    fn boolean(&self, key: &str) -> Result<Option<bool>, SettingsError> {
        let Some(text) = self.text(key) else {
            return Ok(None);
        };
        match text.value.to_ascii_lowercase().parse() {
            Ok(value) => Ok(Some(value)),
            _ if self.is_lenient => Ok(None),
            _ => Err(self.invalid_value(key, text, "expected true or false".to_owned())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: ProviderEnvironment<'_> =
        ProviderEnvironment { get_variable: &provider::own_env_variable, to_host_path: &Path::to_owned };

    fn read(text: &str) -> Result<BrokerConfig, SettingsError> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("server.properties");
        std::fs::write(&path, text).unwrap();
        BrokerConfig::read(&path, &[], Path::new("/opt/kafka"), &OWN)
    }

    #[test]
    fn log_dirs_win_over_log_dir_and_are_split_as_kafka_does() {
        let config = read("log.dir=/x\nlog.dirs= /a , /b,, rel/c \nnode.id=3\n").unwrap();
        let dirs: Vec<&str> = config.log_dirs.value.iter().filter_map(|dir| dir.to_str()).collect();
        assert_eq!(dirs, ["/a", "/b", "/opt/kafka/rel/c"]);
        assert_eq!(config.node_id.unwrap().value, 3);
        assert_eq!(config.metadata_log_dir.unwrap().value, Path::new("/a"));
        assert_eq!(read("log.dir=/x").unwrap().log_dirs.value, [Path::new("/x")]);
        assert_eq!(read("").unwrap().log_dirs.value, [Path::new("/tmp/kafka-logs")]);
    }

    #[test]
    fn an_empty_list_is_an_error() {
        assert!(matches!(read("log.dirs=\n"), Err(SettingsError::NoLogDir { .. })));
        assert!(matches!(read("log.dirs= , \n"), Err(SettingsError::NoLogDir { .. })));
    }

    #[test]
    fn broker_defaults_reach_the_logs() {
        let config = read(
            "log.index.interval.bytes=1024\nlog.index.size.max.bytes=8192\nlog.preallocate=TRUE\n\
             log.segment.bytes=1048576\nproducer.id.expiration.ms=5000\nmetadata.log.dir=/m\n\
             log.cleanup.policy=delete, compact\n\
             num.recovery.threads.per.data.dir=4\nbroker.id=9\n",
        )
        .unwrap();
        assert_eq!(
            config.log_defaults,
            RecoveryConfig {
                index_interval_bytes: 1024,
                segment_index_bytes: 8192,
                segment_bytes: 1 << 20,
                preallocate: true,
                compact: true,
            }
        );
        assert_eq!(config.producer_id_expiration_ms.value, 5000);
        assert_eq!(config.metadata_log_dir.unwrap().value, Path::new("/m"));
        assert_eq!(config.recovery_threads.unwrap().value, 4);
        assert_eq!(config.node_id.unwrap().value, 9);
    }

    #[test]
    fn a_value_that_kafka_refuses_names_its_key() {
        for text in [
            "log.index.size.max.bytes=3",
            "log.segment.bytes=big",
            "log.preallocate=yes",
            "log.index.interval.bytes=-1",
            "log.segment.bytes=99999999999",
        ] {
            let error = read(text).unwrap_err();
            assert!(matches!(error, SettingsError::Value { .. }), "{text}: {error}");
        }
    }

    #[test]
    fn the_command_line_of_the_broker_overrides_its_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("server.properties");
        std::fs::write(&path, "log.dirs=/a\n").unwrap();
        let overrides = [("log.dirs".to_owned(), "/b".to_owned())];
        let config = BrokerConfig::read(&path, &overrides, Path::new("/"), &OWN).unwrap();
        assert_eq!(config.log_dirs.value, [Path::new("/b")]);
    }
}
