//! Checks a broker's static configuration the way a starting broker does.
//!
//! `format::config_table` has the keys of each Kafka release. Config providers are resolved as far as krescue can know
//! their values, and [`value`] parses each value by its type and range. The other modules check what Kafka checks
//! afterwards. They skip a key whose value was rejected or is unknown, so one mistake gives one issue.

mod limits;
mod listeners;
mod plugins;
mod roles;
mod value;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::RefUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use self::value::{is_printable_ascii, mistake_advice};
use super::SettingsError;
use super::broker::java_trim;
use crate::format::config_table::{ReleaseSettings, SettingDefinition, SettingType};
use crate::format::harmless::may_hold_secret;
use crate::format::java;
use crate::format::properties::{Properties, Property};
use crate::settings::provider::{self, ConfigProviders, HostPathFn, PlaceholderError, replace_placeholders};
use crate::terms::{KafkaVersion, Order};

pub(crate) use value::reveal_hidden;

/// How sure it is that an issue stops the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ConfigIssueKind {
    /// The setting depends on something that krescue cannot see, such as the broker's environment.
    Unverified,
    /// The setting is probably a mistake, or only some of the possible Kafka releases reject it.
    Suspicious,
    /// Kafka does not start with the setting.
    Rejected,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum SettingLocation {
    /// The setting is on this line of the file, counted from 1.
    Line(usize),
    /// The setting is an `--override` of the broker's command line.
    Override,
    /// The setting is missing, or its line is unknown.
    Nowhere,
}

/// One problem of a broker's configuration. Its texts never contain a secret.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConfigIssue {
    pub kind: ConfigIssueKind,
    /// The key to correct; empty if a line cannot be parsed.
    pub key: String,
    pub origin: SettingLocation,
    /// The message that names the key and why Kafka rejects it.
    pub text: String,
    /// What the operator should do about it.
    pub next: String,
}

type ToHostPath = dyn Fn(&Path) -> PathBuf + Send + Sync + RefUnwindSafe;

/// Finds the files that a configuration names. By default, the broker has the paths of this host.
#[derive(Clone, Default)]
struct BrokerFiles(Option<Arc<ToHostPath>>);

impl BrokerFiles {
    fn to_host_path(&self, path: &Path) -> PathBuf {
        self.0.as_ref().map_or_else(|| path.to_owned(), |translate| translate(path))
    }
}

/// A broker's configuration, ready to be checked against Kafka releases.
#[derive(Clone, Default)]
pub struct ConfigCheck {
    file: Properties,
    /// The line with an escape that makes Java refuse the whole file.
    malformed_line: Option<usize>,
    overrides: Vec<(String, String)>,
    /// The folders with the broker's jars, as far as they are known.
    jar_dirs: Vec<PathBuf>,
    files: BrokerFiles,
    /// Whether the broker gets more settings than these, so that each can only be checked by itself.
    is_partial: bool,
}

impl std::fmt::Debug for ConfigCheck {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The values may be passwords.
        f.debug_struct("ConfigCheck").finish_non_exhaustive()
    }
}

impl ConfigCheck {
    /// Takes the bytes of a `server.properties` and the `--override` values of the broker's command line.
    pub fn new(bytes: &[u8], overrides: Vec<(String, String)>) -> Self {
        let (file, malformed_line) = super::input::parse_properties_leniently(bytes);
        Self { file, malformed_line, overrides, ..Self::default() }
    }

    /// Reads the file at `path`. Plug-ins are looked for in `jar_dirs`, and in `libs` of the file's installation.
    pub(crate) fn read(
        path: &Path,
        overrides: Vec<(String, String)>,
        mut jar_dirs: Vec<PathBuf>,
    ) -> Result<Self, SettingsError> {
        let bytes = super::input::read_required_file(path)?;
        // The file is in `HOME/config` or in `HOME/config/kraft`.
        let homes = path.ancestors().skip(2).take(2);
        jar_dirs.extend(homes.map(|home| home.join("libs")));
        jar_dirs.dedup();
        Ok(Self { jar_dirs, ..Self::new(&bytes, overrides) })
    }

    /// Sets how the paths in the settings translate to this host's, for a broker in a container.
    pub(crate) fn with_host_paths(self, on_host: Arc<ToHostPath>) -> Self {
        Self { files: BrokerFiles(Some(on_host)), ..self }
    }

    pub(crate) fn with_partial_settings(self, is_partial: bool) -> Self {
        Self { is_partial, ..self }
    }

    /// Takes settings whose lines are unknown.
    pub(crate) fn from_settings(settings: impl IntoIterator<Item = (String, String)>) -> Self {
        let entries = settings.into_iter().map(|(key, value)| Property { key, value, line: 0 }).collect();
        Self { file: Properties { entries }, ..Self::default() }
    }

    /// Returns the issues that Kafka `version` has with the configuration.
    ///
    /// For a release without a table the nearest one stands in, and only a value of the wrong type counts as rejected.
    pub fn issues(&self, version: KafkaVersion) -> Vec<ConfigIssue> {
        if let Some(line) = self.malformed_line {
            return vec![malformed_escape(line)];
        }
        let release = ReleaseSettings::nearest(version);
        let mut config = CheckedConfig::parse(release, &self.file, &self.overrides, self.files.clone());
        let wrong_type_keys = config.wrong_type_keys.clone();
        if !self.is_partial {
            roles::check(&mut config, version);
            listeners::check(&mut config);
            limits::check(&mut config);
            plugins::check(&mut config, &self.jar_dirs);
        }
        let mut issues = config.into_issues();
        let has_own_table = version.major == release.version.major && version.minor == release.version.minor;
        if !has_own_table {
            let unsure = issues
                .iter_mut()
                .filter(|issue| issue.kind == ConfigIssueKind::Rejected && !wrong_type_keys.contains(&issue.key));
            for issue in unsure {
                issue.kind = ConfigIssueKind::Suspicious;
                issue.text =
                    format!("{} That is the rule of Kafka {release}; the rules of {version} are unknown.", issue.text);
            }
        }
        issues
    }

    /// Returns the issues if the release is only known to be between `oldest` and `newest`.
    ///
    /// A setting counts as rejected only if all of these releases reject it.
    pub(crate) fn issues_between(&self, oldest: KafkaVersion, newest: KafkaVersion) -> Vec<ConfigIssue> {
        let releases = ReleaseSettings::between(oldest, newest).rev();
        let by_release: Vec<_> = releases.map(|release| (release, self.issues(release.version))).collect();
        let mut merged: Vec<ConfigIssue> = Vec::new();
        for issue in by_release.iter().flat_map(|(_, issues)| issues) {
            if merged.iter().any(|earlier| earlier.key == issue.key) {
                continue;
            }
            let rejects = |other: &ConfigIssue| other.key == issue.key && other.kind == ConfigIssueKind::Rejected;
            let oldest_first = by_release.iter().rev();
            let rejecting: Vec<String> = oldest_first
                .filter(|(_, issues)| issues.iter().any(rejects))
                .map(|(release, _)| release.to_string())
                .collect();
            let mut issue = issue.clone();
            if issue.kind == ConfigIssueKind::Rejected && rejecting.len() < by_release.len() {
                issue.kind = ConfigIssueKind::Suspicious;
                issue.text = format!(
                    "{} This applies to Kafka {}. The broker's release was not detected.",
                    issue.text,
                    rejecting.join(", ")
                );
                "Run the check again with --kafka-version VERSION.".clone_into(&mut issue.next);
            }
            merged.push(issue);
        }
        merged
    }
}

fn malformed_escape(line: usize) -> ConfigIssue {
    ConfigIssue {
        kind: ConfigIssueKind::Rejected,
        key: String::new(),
        origin: SettingLocation::Line(line),
        text: "The line has \\u without four hex digits after it, so Java cannot load the file.".to_owned(),
        next: "Write each backslash of the value twice.".to_owned(),
    }
}

#[derive(Clone)]
struct Setting {
    /// The value as it is written. Only this is ever shown: what a provider returns may be a secret.
    written: String,
    /// The value that Kafka parses; `None` if it is unknown or was rejected.
    value: Option<String>,
    origin: SettingLocation,
}

/// A configuration that is being checked for one release.
struct CheckedConfig {
    release: &'static ReleaseSettings,
    files: BrokerFiles,
    settings: BTreeMap<String, Setting>,
    wrong_type_keys: BTreeSet<String>,
    issues: Vec<ConfigIssue>,
}

impl CheckedConfig {
    /// Takes the last value of each key, and checks each value that the release knows.
    fn parse(
        release: &'static ReleaseSettings,
        file: &Properties,
        overrides: &[(String, String)],
        files: BrokerFiles,
    ) -> Self {
        let in_file = file.entries.iter().map(|entry| {
            let origin = match entry.line {
                0 => SettingLocation::Nowhere,
                line => SettingLocation::Line(line),
            };
            (entry.key.as_str(), (entry.value.as_str(), origin))
        });
        let overrides =
            overrides.iter().map(|(key, value)| (key.as_str(), (value.as_str(), SettingLocation::Override)));
        let written: BTreeMap<_, _> = in_file.chain(overrides).collect();
        let mut config =
            Self { release, files, settings: BTreeMap::new(), wrong_type_keys: BTreeSet::new(), issues: Vec::new() };
        for (key, (text, origin)) in &written {
            let resolved = resolve(text, &|key| Some(written.get(key)?.0), &|path| config.files.to_host_path(path));
            config.add(key, text, *origin, resolved);
        }
        for (name, key) in release.keys() {
            config.check_value(name, key);
        }
        config
    }

    /// Records a setting, and reports it if its placeholders could not be `resolved` or its key has a hidden character.
    fn add(&mut self, key: &str, written: &str, origin: SettingLocation, resolved: Result<String, UnresolvedValue>) {
        // A unit's command line may name variables that systemd replaces.
        let has_variable = origin == SettingLocation::Override && written.contains(['$', '%']);
        let value = if has_variable { None } else { resolved.as_deref().ok().map(|text| java_trim(text).to_owned()) };
        let is_unknown = value.is_none();
        self.settings.insert(key.to_owned(), Setting { written: java_trim(written).to_owned(), value, origin });
        let kind = self.release.keys().get(key).map(|key| key.kind);
        if let Err(UnresolvedValue::MissingFile(path)) = resolved {
            let text =
                format!("{} takes its value from {}, which does not exist.", reveal_hidden(key), reveal_hidden(&path));
            self.reject(key, text, "Restore that file, or correct the path.");
        } else if is_unknown && kind.is_some_and(|kind| kind != SettingType::Password) {
            let text = format!("{key} was not checked: the broker fills in its value at startup.");
            let next = "Make sure that the variable or the config provider has a valid value.";
            self.report(ConfigIssueKind::Unverified, key, text, next);
        } else if kind.is_none() {
            self.check_spelling(key);
        }
    }

    /// Reports a key that looks like a known one, but that Kafka ignores because of a hidden character.
    fn check_spelling(&mut self, key: &str) {
        let plain: String = key.chars().filter(|character| is_printable_ascii(*character)).collect();
        if self.release.keys().contains_key(plain.as_str()) {
            let text = format!(
                "Kafka ignores this setting of {plain}: the key has a character that an editor may not show (\"{}\").",
                reveal_hidden(key)
            );
            let next = "Type the line again, and save the file without a byte order mark.";
            self.report(ConfigIssueKind::Suspicious, key, text, next);
        }
    }

    /// Checks the setting `name`, if it has a value, as a value of `key`.
    fn check_value(&mut self, name: &str, key: &SettingDefinition) {
        let value = self.settings.get(name).and_then(|setting| setting.value.as_deref());
        if let Some(Err(mismatch)) = value.map(|value| value::check(key, value)) {
            if mismatch.has_wrong_type {
                self.wrong_type_keys.insert(name.to_owned());
            }
            self.reject_expecting(name, &mismatch.expected);
        }
    }

    /// Returns whether the file or the command line sets `key`.
    fn is_set(&self, key: &str) -> bool {
        self.settings.contains_key(key)
    }

    fn keys_with_prefix(&self, prefix: &str) -> Vec<String> {
        self.settings.keys().filter(|key| key.starts_with(prefix)).cloned().collect()
    }

    /// Returns the value or the default of `key`, which is empty if there is neither. Returns `None` if the value is
    /// unknown or was rejected.
    fn value(&self, key: &str) -> Option<String> {
        if let Some(setting) = self.settings.get(key) {
            return setting.value.clone();
        }
        let default = self.release.keys().get(key).and_then(|key| key.default);
        Some(default.unwrap_or_default().to_owned())
    }

    /// Returns the value or the default of a key that the release knows, as a number.
    fn number(&self, key: &str) -> Option<i64> {
        self.release.keys().get(key)?;
        java::parse_i64(&self.value(key)?)
    }

    /// Returns whether a key that the release knows is `true`.
    fn is_enabled(&self, key: &str) -> bool {
        let value = self.value(key).and_then(|text| value::parse_boolean(&text));
        self.release.keys().contains_key(key) && value == Some(true)
    }

    /// Returns the entries of a list that are not empty.
    fn list(&self, key: &str) -> Option<Vec<String>> {
        let text = self.value(key)?;
        let mut entries: Vec<String> = Vec::new();
        // From 4.2 on Kafka drops repeated entries of the lists that it validates.
        let definition = self.release.keys().get(key);
        let drops_repeats = self.release.is_at_least(4, 2)
            && definition.is_some_and(|key| key.rule_argument("no-empty-entry").is_some());
        for entry in value::split_list(&text) {
            let is_dropped = drops_repeats && entries.iter().any(|earlier| earlier == entry);
            if !entry.is_empty() && !is_dropped {
                entries.push(entry.to_owned());
            }
        }
        Some(entries)
    }

    /// Returns the key with its value, for a message: `KEY="VALUE"`, `KEY (default VALUE)`, or the key alone.
    fn describe(&self, key: &str) -> String {
        let name = reveal_hidden(key);
        match self.settings.get(key) {
            Some(setting) if may_hold_secret(&setting.written) => name,
            Some(setting) => format!("{name}=\"{}\"", reveal_hidden(&setting.written)),
            None => match self.value(key).filter(|default| !default.is_empty()) {
                Some(default) => format!("{name} (default {default})"),
                None => name,
            },
        }
    }

    /// Rejects the value of `key` because it is not `expected`.
    fn reject_expecting(&mut self, key: &str, expected: &str) {
        let text = format!("{} is invalid: Kafka expects {expected}.", self.describe(key));
        let written = self.settings.get(key).map(|setting| setting.written.as_str());
        let next = written.and_then(mistake_advice);
        self.reject(key, text, next.unwrap_or("Correct the value."));
    }

    fn reject_missing(&mut self, key: &str, why: &str) {
        self.reject(key, format!("{key} is not set. {why}"), &format!("Add {key} to the configuration."));
    }

    /// Reports that Kafka does not start because of `key`. Later checks skip the key.
    fn reject(&mut self, key: &str, text: String, next: &str) {
        self.report(ConfigIssueKind::Rejected, key, text, next);
        self.skip_in_later_checks(key);
    }

    fn skip_in_later_checks(&mut self, key: &str) {
        let missing = || Setting { written: String::new(), value: None, origin: SettingLocation::Nowhere };
        self.settings.entry(key.to_owned()).or_insert_with(missing).value = None;
    }

    fn report(&mut self, kind: ConfigIssueKind, key: &str, text: String, next: &str) {
        let origin = self.settings.get(key).map_or(SettingLocation::Nowhere, |setting| setting.origin);
        self.issues.push(ConfigIssue { kind, key: key.to_owned(), origin, text, next: next.to_owned() });
    }

    /// Returns the issues, the worst first and then in the order of the file.
    fn into_issues(mut self) -> Vec<ConfigIssue> {
        self.issues.order_by_key(|issue| {
            let line = match issue.origin {
                SettingLocation::Line(line) => line,
                SettingLocation::Override | SettingLocation::Nowhere => usize::MAX,
            };
            (std::cmp::Reverse(issue.kind), line)
        });
        self.issues
    }
}

/// Why a value with a placeholder has no result.
#[derive(Debug)]
enum UnresolvedValue {
    /// Only the broker can know the value: it comes from its environment, a plug-in or a file that krescue cannot read.
    Unknown,
    /// The file does not exist, which ends the startup.
    MissingFile(String),
}

/// Returns `value` with its placeholders replaced. `setting` returns the other settings of the configuration.
///
/// As in Kafka, a placeholder stays as it is if its provider is not declared or does not have the key.
fn resolve<'a>(
    value: &str,
    setting: &dyn Fn(&str) -> Option<&'a str>,
    on_host: HostPathFn<'_>,
) -> Result<String, UnresolvedValue> {
    let providers = ConfigProviders {
        get_setting: &|key| setting(key).map(str::to_owned),
        get_variable: &|_| None,
        cwd: None,
        read_file: &|path| provider::read_regular_file(&on_host(path)),
    };
    replace_placeholders(value, |name, address| match providers.look_up(name, address) {
        Ok(found) => Ok(Some(found)),
        Err(PlaceholderError::Undeclared | PlaceholderError::MissingKey { .. }) => Ok(None),
        Err(PlaceholderError::MissingFile(path)) => Err(UnresolvedValue::MissingFile(path)),
        Err(PlaceholderError::Plugin(_) | PlaceholderError::Unavailable(_)) => Err(UnresolvedValue::Unknown),
    })
}
