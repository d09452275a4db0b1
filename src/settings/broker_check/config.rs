//! The settings that are in effect, each checked by its type and range, and the issues found so far.

use std::collections::{BTreeMap, BTreeSet};

use super::BrokerFiles;
use super::provider::{self, Unresolved};
use super::text::{is_plain, likely_mistake, visible};
use super::{ConfigIssue, ConfigIssueKind, ConfigOrigin, value};
use crate::format::config_table::{Key, Release, Type};
use crate::format::harmless::may_hold_secret;
use crate::format::java;
use crate::format::properties::Properties;
use crate::terms::Order;

/// One setting of the file or the command line.
#[derive(Clone)]
struct Setting {
    /// The value as it is written. Only this is ever shown: what a provider returns may be a secret.
    written: String,
    /// The value that Kafka parses; `None` if it is unknown or was rejected.
    value: Option<String>,
    origin: ConfigOrigin,
}

/// A configuration that is being checked for one release.
pub(super) struct Config {
    pub(super) release: &'static Release,
    pub(super) files: BrokerFiles,
    settings: BTreeMap<String, Setting>,
    /// The keys whose values cannot be parsed as their type.
    mistyped: BTreeSet<String>,
    issues: Vec<ConfigIssue>,
}

impl Config {
    /// Takes the last value of each key, and checks each value that the release knows.
    pub(super) fn parse(
        release: &'static Release,
        file: &Properties,
        overrides: &[(String, String)],
        files: BrokerFiles,
    ) -> Self {
        let in_file = file.entries.iter().map(|entry| {
            let origin = match entry.line {
                0 => ConfigOrigin::Nowhere,
                line => ConfigOrigin::Line(line),
            };
            (entry.key.as_str(), (entry.value.as_str(), origin))
        });
        let overrides = overrides.iter();
        let overrides = overrides.map(|(key, value)| (key.as_str(), (value.as_str(), ConfigOrigin::Override)));
        let written: BTreeMap<_, _> = in_file.chain(overrides).collect();
        let mut config =
            Self { release, files, settings: BTreeMap::new(), mistyped: BTreeSet::new(), issues: Vec::new() };
        for (key, (text, origin)) in &written {
            let resolved =
                provider::resolve(text, &|key| Some(written.get(key)?.0), &|path| config.files.on_host(path));
            config.add(key, text, *origin, resolved);
        }
        for (name, key) in release.keys() {
            config.check_value(name, key);
        }
        config
    }

    fn add(&mut self, key: &str, written: &str, origin: ConfigOrigin, resolved: Result<String, Unresolved>) {
        // Java's `trim` removes control characters too, but no Unicode spaces.
        let trim = |text: &str| text.trim_matches(|character| character <= ' ').to_owned();
        // A unit's command line may name variables that systemd replaces.
        let has_variable = origin == ConfigOrigin::Override && written.contains(['$', '%']);
        let value = if has_variable { None } else { resolved.as_deref().ok().map(trim) };
        let is_unknown = value.is_none();
        let setting = Setting { written: trim(written), value, origin };
        self.settings.insert(key.to_owned(), setting);
        let kind = self.release.keys().get(key).map(|key| key.kind);
        if let Err(Unresolved::MissingFile(path)) = resolved {
            let name = visible(key);
            let path = visible(&path);
            let text = format!("{name} takes its value from {path}, which does not exist.");
            self.reject(key, text, "Restore that file, or correct the path.");
        } else if is_unknown && kind.is_some_and(|kind| kind != Type::Password) {
            let text = format!("{key} was not checked: the broker fills in its value at startup.");
            let next = "Make sure that the variable or the config provider has a valid value.";
            self.report(ConfigIssueKind::Unverified, key, text, next);
        } else if kind.is_none() {
            self.check_spelling(key);
        }
    }

    /// Reports a key that looks like a known one, but that Kafka ignores because of a hidden character.
    fn check_spelling(&mut self, key: &str) {
        let plain: String = key.chars().filter(|character| is_plain(*character)).collect();
        if self.release.keys().contains_key(plain.as_str()) {
            let text = format!(
                "Kafka ignores this setting of {plain}: the key has a character that an editor may not show (\"{}\").",
                visible(key)
            );
            let next = "Type the line again, and save the file without a byte order mark.";
            self.report(ConfigIssueKind::Suspicious, key, text, next);
        }
    }

    /// Checks the setting `name`, if it has a value, as a value of `key`.
    pub(super) fn check_value(&mut self, name: &str, key: &Key) {
        let value = self.settings.get(name).and_then(|setting| setting.value.as_deref());
        if let Some(Err(mismatch)) = value.map(|value| value::check(key, value)) {
            if mismatch.is_mistyped {
                self.mistyped.insert(name.to_owned());
            }
            self.expect(name, &mismatch.expected);
        }
    }

    /// Returns whether the file or the command line sets `key`.
    pub(super) fn is_set(&self, key: &str) -> bool {
        self.settings.contains_key(key)
    }

    /// Returns the keys that are set and start with `prefix`.
    pub(super) fn keys_with_prefix(&self, prefix: &str) -> Vec<String> {
        let keys = self.settings.keys();
        keys.filter(|key| key.starts_with(prefix)).cloned().collect()
    }

    /// Returns the value or the default of `key`, which is empty if there is neither. Returns `None` if the value is unknown or
    /// was rejected.
    pub(super) fn text(&self, key: &str) -> Option<String> {
        if let Some(setting) = self.settings.get(key) {
            return setting.value.clone();
        }
        let default = self.release.keys().get(key).and_then(|key| key.default);
        Some(default.unwrap_or_default().to_owned())
    }

    /// Returns the value or the default of a key that the release knows, as a number.
    pub(super) fn number(&self, key: &str) -> Option<i64> {
        self.release.keys().get(key)?;
        java::parse_i64(&self.text(key)?)
    }

    /// Returns whether a key that the release knows is `true`.
    pub(super) fn is_enabled(&self, key: &str) -> bool {
        let value = self.text(key).and_then(|text| value::parse_boolean(&text));
        self.release.keys().contains_key(key) && value == Some(true)
    }

    /// Returns the entries of a list that are not empty.
    pub(super) fn list(&self, key: &str) -> Option<Vec<String>> {
        let text = self.text(key)?;
        let mut entries: Vec<String> = Vec::new();
        // From 4.2 on Kafka drops repeated entries of the lists that it validates.
        let definition = self.release.keys().get(key);
        let drops_repeats =
            self.release.is_at_least(4, 2) && definition.is_some_and(|key| key.rule("no-empty-entry").is_some());
        for entry in value::split_list(&text) {
            let is_dropped = drops_repeats && entries.iter().any(|of| of == entry);
            if !entry.is_empty() && !is_dropped {
                entries.push(entry.to_owned());
            }
        }
        Some(entries)
    }

    /// Returns the key with its value, for a message: `KEY="VALUE"`, `KEY (default VALUE)`, or the key alone.
    pub(super) fn describe(&self, key: &str) -> String {
        let name = visible(key);
        match self.settings.get(key) {
            Some(setting) if may_hold_secret(&setting.written) => name,
            Some(setting) => format!("{name}=\"{}\"", visible(&setting.written)),
            None => match self.text(key).filter(|default| !default.is_empty()) {
                Some(default) => format!("{name} (default {default})"),
                None => name,
            },
        }
    }

    /// Rejects the value of `key` because it is not `expected`.
    pub(super) fn expect(&mut self, key: &str, expected: &str) {
        let text = format!("{} is invalid: Kafka expects {expected}.", self.describe(key));
        let written = self.settings.get(key).map(|setting| setting.written.as_str());
        let next = written.and_then(likely_mistake);
        self.reject(key, text, next.unwrap_or("Correct the value."));
    }

    /// Reports that `key` must be set.
    pub(super) fn require(&mut self, key: &str, why: &str) {
        let text = format!("{key} is not set. {why}");
        self.reject(key, text, &format!("Add {key} to the configuration."));
    }

    /// Reports that Kafka does not start because of `key`. Later checks skip the key.
    pub(super) fn reject(&mut self, key: &str, text: String, next: &str) {
        self.report(ConfigIssueKind::Rejected, key, text, next);
        self.forget(key);
    }

    /// Makes the value of `key` unknown, so that later checks skip it.
    pub(super) fn forget(&mut self, key: &str) {
        let missing = || Setting { written: String::new(), value: None, origin: ConfigOrigin::Nowhere };
        let setting = self.settings.entry(key.to_owned());
        setting.or_insert_with(missing).value = None;
    }

    pub(super) fn report(&mut self, kind: ConfigIssueKind, key: &str, text: String, next: &str) {
        let origin = self.settings.get(key).map(|setting| setting.origin);
        self.issues.push(ConfigIssue {
            kind,
            key: key.to_owned(),
            origin: origin.unwrap_or(ConfigOrigin::Nowhere),
            text,
            next: next.to_owned(),
        });
    }

    pub(super) fn mistyped(&self) -> &BTreeSet<String> {
        &self.mistyped
    }

    /// Returns the issues, the worst first and then in the order of the file.
    pub(super) fn into_issues(mut self) -> Vec<ConfigIssue> {
        self.issues.order_by_key(|issue| {
            let line = match issue.origin {
                ConfigOrigin::Line(line) => line,
                ConfigOrigin::Override | ConfigOrigin::Nowhere => usize::MAX,
            };
            (std::cmp::Reverse(issue.kind), line)
        });
        self.issues
    }
}
