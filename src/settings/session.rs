//! krescue's own settings. In rising precedence they come from the built-in defaults, the system file, the environment
//! and the command line.
//!
//! `read.only` is the exception: it is on if any layer turns it on, so that the command line cannot override a
//! host-wide ban on changes.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use super::policy::read_policy;
use super::{SettingSource, SettingsError, Sourced, parse_rate, read_optional_properties};
use crate::format::properties::Property;
use crate::plan::{Policy, Rule};
use crate::terms::KafkaVersion;

pub(crate) const SYSTEM_SETTINGS_FILE: &str = "/etc/krescue/krescue.properties";

/// The built-in defaults, which are also the documentation of the keys.
const DEFAULTS: &str = include_str!("../../assets/default-settings.properties");

/// The settings given on the command line. An option that is absent is `None`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SettingFlags {
    pub config: Option<PathBuf>,
    pub log_dirs: Option<Vec<PathBuf>>,
    pub kafka_version: Option<KafkaVersion>,
    pub topic_config: Option<PathBuf>,
    pub state_dir: Option<PathBuf>,
    pub quarantine: Option<QuarantineSetting>,
    pub threads: Option<NonZeroUsize>,
    /// `--rate`, in bytes per second.
    pub rate: Option<u64>,
    /// The boolean options that were given, such as `--ascii`.
    pub switches: Vec<&'static str>,
}

/// Where an apply keeps the backup of what it removes, if anywhere.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum QuarantineSetting {
    Disabled,
    Dir(PathBuf),
}

impl FromStr for QuarantineSetting {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "" => Err("expected a directory or \"none\"".to_owned()),
            "none" => Ok(Self::Disabled),
            dir => Ok(Self::Dir(PathBuf::from(dir))),
        }
    }
}

/// The settings of one run, each with its source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Settings {
    /// The broker's `server.properties`, if one was given.
    pub config_file: Option<Sourced<PathBuf>>,
    /// Log dirs that replace those of the configuration.
    pub log_dirs: Option<Sourced<Vec<PathBuf>>>,
    pub kafka_version: Option<Sourced<KafkaVersion>>,
    pub topic_config_file: Option<Sourced<PathBuf>>,
    /// The directory for plans, jobs and the quarantine. `None` if none was given and no default is usable.
    pub state_dir: Option<Sourced<PathBuf>>,
    /// The quarantine location, or `None` for the default inside the state dir.
    pub quarantine: Option<Sourced<QuarantineSetting>>,
    /// The number of reader threads, or `None` for the engine's default.
    pub threads: Option<Sourced<NonZeroUsize>>,
    /// The read rate limit while the broker is running, in bytes per second.
    pub live_read_rate: Sourced<u64>,
    /// Whether all changes are forbidden. The source is the first layer that forbids them.
    pub read_only: Sourced<bool>,
    /// Whether the dashboard starts with changes enabled.
    pub allow_write: Sourced<bool>,
    /// The theme's name or file.
    pub theme: Sourced<String>,
    pub ascii: Sourced<bool>,
    pub captures_mouse: bool,
    pub color: Sourced<bool>,
    pub is_over_ssh: Sourced<bool>,
    /// The user who ran sudo (`SUDO_USER`), if any.
    pub sudo_user: Option<String>,
    /// The client and server of the SSH session (`SSH_CONNECTION`), if any.
    pub ssh_connection: Option<String>,
    /// The host policy. A read-only session appears as one of its rules.
    pub policy: Policy,
}

impl Settings {
    /// Reads the defaults, `system_file` if it exists, `env` and `flags`. The policy in the directory of `system_file`
    /// overrides them all.
    ///
    /// Fails on an unreadable file, an unknown key or an invalid value. The error names the layer.
    pub(crate) fn read(
        system_file: &Path,
        env: impl IntoIterator<Item = (OsString, OsString)>,
        flags: &SettingFlags,
    ) -> Result<Self, SettingsError> {
        let env: BTreeMap<OsString, OsString> = env.into_iter().collect();
        let layers = Layers::read(system_file, &env)?;
        let switch_or = |name: &'static str, fallback: Sourced<bool>| {
            if flags.switches.contains(&name) { Sourced::new(true, SettingSource::Flag { name }) } else { fallback }
        };
        let read_only = match layers.first_true_source("read.only")? {
            Some(source) => Sourced::new(true, source),
            None => switch_or("--read-only", Sourced::new(false, SettingSource::Default)),
        };
        let mut policy = read_policy(system_file.parent().unwrap_or(Path::new("/")));
        if read_only.value && policy.read_only.is_none() {
            policy.read_only = Some(Rule { value: (), place: read_only.source.to_string() });
        }
        let policy_state_dir = dir_required_by_policy(policy.state_dir.as_ref(), flags.state_dir.as_ref())?;
        let no_quarantine = PathBuf::from("none");
        let requested_quarantine = flags.quarantine.as_ref().map(|setting| match setting {
            QuarantineSetting::Disabled => &no_quarantine,
            QuarantineSetting::Dir(dir) => dir,
        });
        let policy_quarantine = dir_required_by_policy(policy.quarantine.as_ref(), requested_quarantine)?;
        let ascii = match layers.parsed("ascii", parse_bool)? {
            Some(configured) => configured,
            None => detect_linux_console(&env).unwrap_or_else(|| locale_needs_ascii(&env)),
        };
        let captures_mouse = layers.required("mouse", parse_bool)?.value;
        // This value is only validated here. It is read with `is_setting_on` where it is needed.
        layers.required("broker.login", parse_bool)?;
        let path = |key: &str| layers.text(key).map(|text| text.map(PathBuf::from));
        let version = |text: &str| text.parse().map_err(|_| "expected a Kafka version such as 4.1.2".to_owned());
        let threads = |text: &str| text.parse().map_err(|_| "expected a whole number of at least 1".to_owned());
        Ok(Self {
            config_file: from_flag("--config", flags.config.as_ref()).or_else(|| path("config")),
            log_dirs: from_flag("--log-dirs", flags.log_dirs.as_ref())
                .or_else(|| layers.text("log.dirs").map(|text| text.map(|list| super::split_paths(&list)))),
            kafka_version: match from_flag("--kafka-version", flags.kafka_version.as_ref()) {
                None => layers.parsed("kafka.version", version)?,
                given => given,
            }
            .map(|setting| setting.map(KafkaVersion::of_tag)),
            topic_config_file: from_flag("--topic-config", flags.topic_config.as_ref())
                .or_else(|| path("topic.config")),
            state_dir: policy_state_dir
                .or_else(|| from_flag("--state-dir", flags.state_dir.as_ref()))
                .or_else(|| path("state.dir"))
                .or_else(|| super::state_dir::default_dir(&env)),
            quarantine: match (policy_quarantine, from_flag("--quarantine", flags.quarantine.as_ref())) {
                (Some(required), _) => Some(required.map(QuarantineSetting::Dir)),
                (None, None) => layers.parsed("quarantine", str::parse)?,
                (None, given) => given,
            },
            threads: match from_flag("--threads", flags.threads.as_ref()) {
                None => layers.parsed("threads", threads)?,
                given => given,
            },
            live_read_rate: match from_flag("--rate", flags.rate.as_ref()) {
                None => layers.required("live.read.rate", parse_rate)?,
                Some(given) => given,
            },
            read_only,
            allow_write: switch_or("--allow-write", layers.required("allow.write", parse_bool)?),
            theme: layers.text("theme").unwrap_or_else(|| default_theme(&env)),
            ascii: switch_or("--ascii", ascii),
            captures_mouse,
            color: is_any_set(&env, &["NO_COLOR"]).map(|no_color| !no_color),
            is_over_ssh: is_any_set(&env, &["SSH_CONNECTION", "SSH_TTY"]),
            sudo_user: first_variable(&env, &["SUDO_USER"]).map(|user| user.value),
            ssh_connection: first_variable(&env, &["SSH_CONNECTION"]).map(|ends| ends.value),
            policy,
        })
    }
}

/// Returns the directory that a rule of the policy requires, and fails if the command line has `asked` for another.
fn dir_required_by_policy(
    rule: Option<&Rule<PathBuf>>,
    asked: Option<&PathBuf>,
) -> Result<Option<Sourced<PathBuf>>, SettingsError> {
    let Some(Rule { value: dir, place }) = rule else { return Ok(None) };
    if let Some(asked) = asked.filter(|asked| *asked != dir) {
        return Err(SettingsError::Policy { asked: asked.clone(), rule: format!("{} ({place})", dir.display()) });
    }
    Ok(Some(Sourced::new(dir.clone(), SettingSource::Policy { place: place.clone() })))
}

fn from_flag<T: Clone>(name: &'static str, value: Option<&T>) -> Option<Sourced<T>> {
    value.map(|value| Sourced::new(value.clone(), SettingSource::Flag { name }))
}

/// Returns the first of these variables that is not empty.
fn first_variable(env: &BTreeMap<OsString, OsString>, names: &[&str]) -> Option<Sourced<String>> {
    names.iter().find_map(|name| {
        let value = env.get(&OsString::from(name))?.to_string_lossy();
        let source = SettingSource::Env { name: (*name).to_owned() };
        (!value.is_empty()).then(|| Sourced::new(value.into_owned(), source))
    })
}

fn is_any_set(env: &BTreeMap<OsString, OsString>, names: &[&str]) -> Sourced<bool> {
    first_variable(env, names).map_or(Sourced::new(false, SettingSource::Default), |variable| variable.map(|_| true))
}

/// Reads the boolean setting `key` from the system file and the environment. An error counts as off, because
/// `Settings::read` reports it.
pub(super) fn is_setting_on(key: &str) -> bool {
    let layers = Layers::read(Path::new(SYSTEM_SETTINGS_FILE), &std::env::vars_os().collect());
    layers.and_then(|layers| layers.required(key, parse_bool)).is_ok_and(|setting| setting.value)
}

/// Returns `true` on the Linux console, whose font lacks most of the bars and arrows, and which has 16 colors.
fn detect_linux_console(env: &BTreeMap<OsString, OsString>) -> Option<Sourced<bool>> {
    let term = first_variable(env, &["TERM"]).filter(|term| term.value == "linux")?;
    Some(term.map(|_| true))
}

fn default_theme(env: &BTreeMap<OsString, OsString>) -> Sourced<String> {
    match detect_linux_console(env) {
        Some(console) => console.map(|_| "terminal".to_owned()),
        None => Sourced::new("default".to_owned(), SettingSource::Default),
    }
}

/// Returns whether the locale is not UTF-8. Without a locale, UTF-8 is assumed.
fn locale_needs_ascii(env: &BTreeMap<OsString, OsString>) -> Sourced<bool> {
    match first_variable(env, &["LC_ALL", "LC_CTYPE", "LANG"]) {
        Some(locale) => locale.map(|locale| {
            let locale = locale.to_ascii_lowercase();
            !(locale.contains("utf-8") || locale.contains("utf8"))
        }),
        None => Sourced::new(false, SettingSource::Default),
    }
}

/// The layers of unparsed values by key, lowest precedence first.
#[derive(Debug)]
struct Layers(Vec<BTreeMap<String, Sourced<String>>>);

impl Layers {
    /// Reads the built-in defaults, then `system_file`, then the `KRESCUE_*` variables.
    fn read(system_file: &Path, env: &BTreeMap<OsString, OsString>) -> Result<Self, SettingsError> {
        let path = Path::new("default-settings.properties");
        let entries = super::decode_properties(path, DEFAULTS.as_bytes())?.entries.into_iter();
        let values = entries.map(|entry| (entry.key, Sourced::new(entry.value, SettingSource::Default)));
        let mut layers = Self(vec![values.collect()]);
        layers.add_file(system_file)?;
        layers.add_env(env);
        Ok(layers)
    }

    fn known_keys(&self) -> impl Iterator<Item = &String> {
        // The defaults list every key.
        self.0.first().into_iter().flat_map(BTreeMap::keys)
    }

    /// Adds a file, if it exists.
    fn add_file(&mut self, path: &Path) -> Result<(), SettingsError> {
        let Some(properties) = read_optional_properties(path)? else {
            return Ok(());
        };
        let mut values = BTreeMap::new();
        for Property { key, value, line } in properties.entries {
            // The file is krescue's own, so a byte order mark does not hide the first key as it does in Java.
            let key = key.trim_start_matches("\u{ef}\u{bb}\u{bf}").to_owned();
            // After a byte order mark, the parser takes a comment or an empty line for a setting.
            if line == 1 && (key.starts_with(['#', '!']) || (key.is_empty() && value.is_empty())) {
                continue;
            }
            if !self.known_keys().any(|known| *known == key) {
                return Err(SettingsError::UnknownKey { path: path.to_owned(), key });
            }
            let source = SettingSource::File { path: path.to_owned(), key: key.clone(), line };
            values.insert(key, Sourced::new(value, source));
        }
        self.0.push(values);
        Ok(())
    }

    /// Adds the `KRESCUE_*` variables. Variables that match no key are ignored.
    fn add_env(&mut self, env: &BTreeMap<OsString, OsString>) {
        let variable = |key: &String| {
            let name = format!("KRESCUE_{}", key.replace('.', "_").to_uppercase());
            let value = env.get(&OsString::from(&name))?.to_str()?.to_owned();
            Some((key.clone(), Sourced::new(value, SettingSource::Env { name })))
        };
        let values = self.known_keys().filter_map(variable).collect();
        self.0.push(values);
    }

    /// Returns the non-empty value of `key` with the highest precedence.
    fn text(&self, key: &str) -> Option<Sourced<String>> {
        let mut values = self.0.iter().rev().filter_map(|layer| layer.get(key));
        let found = values.find(|found| !found.value.trim().is_empty())?;
        Some(Sourced::new(found.value.trim().to_owned(), found.source.clone()))
    }

    /// Parses the effective value of `key`, if it has one.
    fn parsed<T>(
        &self,
        key: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Result<Option<Sourced<T>>, SettingsError> {
        self.text(key).map(|text| parse_value(key, &text, parse)).transpose()
    }

    /// Parses the effective value of a `key` that has a default.
    fn required<T>(&self, key: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<Sourced<T>, SettingsError> {
        let text = self.text(key).unwrap_or_else(|| Sourced::new(String::new(), SettingSource::Default));
        parse_value(key, &text, parse)
    }

    /// Returns the source of the lowest layer in which `key` is true.
    fn first_true_source(&self, key: &str) -> Result<Option<SettingSource>, SettingsError> {
        for text in self.0.iter().filter_map(|layer| layer.get(key)) {
            if !text.value.trim().is_empty() && parse_value(key, text, parse_bool)?.value {
                return Ok(Some(text.source.clone()));
            }
        }
        Ok(None)
    }
}

/// Parses one value. The error names its key and source.
fn parse_value<T>(
    key: &str,
    text: &Sourced<String>,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<Sourced<T>, SettingsError> {
    match parse(text.value.trim()) {
        Ok(value) => Ok(Sourced::new(value, text.source.clone())),
        Err(cause) => Err(SettingsError::Value {
            key: key.to_owned(),
            value: text.value.clone(),
            origin: Box::new(text.source.clone()),
            cause,
        }),
    }
}

fn parse_bool(text: &str) -> Result<bool, String> {
    text.to_ascii_lowercase().parse().map_err(|_| "expected true or false".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn env(pairs: &[(&str, &str)]) -> Vec<(OsString, OsString)> {
        pairs.iter().map(|(name, value)| (OsString::from(name), OsString::from(value))).collect()
    }

    fn file(text: &str) -> (tempfile::TempDir, PathBuf) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("krescue.properties");
        std::fs::write(&path, text).unwrap();
        (dir, path)
    }

    #[test]
    fn defaults_alone_are_complete() {
        let settings = Settings::read(Path::new("/nowhere"), env(&[]), &SettingFlags::default()).unwrap();
        assert_eq!(settings.live_read_rate.value, 50 << 20);
        assert_eq!(settings.live_read_rate.source, SettingSource::Default);
        assert!(!settings.read_only.value && !settings.allow_write.value);
        assert_eq!(settings.config_file, None);
        assert!(settings.color.value);
    }

    #[test]
    fn later_layers_win_and_keep_their_source() {
        let (_dir, path) = file("threads = 3\ntheme=light\nstate.dir=/a\n");
        let flags = SettingFlags { threads: NonZeroUsize::new(7), ..SettingFlags::default() };
        let settings = Settings::read(
            &path,
            env(&[("KRESCUE_STATE_DIR", "/b"), ("KRESCUE_THREADS", "5"), ("NO_COLOR", "1")]),
            &flags,
        )
        .unwrap();
        let threads = settings.threads.unwrap();
        assert_eq!((threads.value.get(), threads.source.to_string()), (7, "--threads".to_owned()));
        let state = settings.state_dir.unwrap();
        assert_eq!(state.value, Path::new("/b"));
        assert_eq!(state.source.to_string(), "$KRESCUE_STATE_DIR");
        assert_eq!(settings.theme.value, "light");
        assert!(!settings.color.value);
    }

    #[test]
    fn no_layer_undoes_read_only() {
        let (_dir, path) = file("read.only=true\n");
        let settings = Settings::read(&path, env(&[("KRESCUE_READ_ONLY", "false")]), &SettingFlags::default()).unwrap();
        assert!(settings.read_only.value);
        assert!(settings.read_only.source.to_string().starts_with("read.only in "));
    }

    #[test]
    fn the_locale_decides_the_characters_unless_a_setting_does() {
        let ascii = |pairs: &[(&str, &str)]| {
            let settings = Settings::read(Path::new("/nowhere"), env(pairs), &SettingFlags::default()).unwrap();
            settings.ascii.value
        };
        assert!(!ascii(&[]));
        assert!(!ascii(&[("LANG", "de_DE.UTF-8")]));
        assert!(ascii(&[("LC_ALL", "C"), ("LANG", "de_DE.UTF-8")]));
        assert!(!ascii(&[("LC_ALL", "C"), ("KRESCUE_ASCII", "false")]));
    }

    #[test]
    fn an_invalid_value_names_its_source() {
        let (_dir, path) = file("threads=many\n");
        let error = Settings::read(&path, env(&[]), &SettingFlags::default()).unwrap_err();
        assert!(error.to_string().contains("threads in "), "{error}");
        let (_dir, path) = file("thread=1\n");
        let error = Settings::read(&path, env(&[]), &SettingFlags::default()).unwrap_err();
        assert!(matches!(error, SettingsError::UnknownKey { .. }));
    }
}
