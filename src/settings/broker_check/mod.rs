//! Checks a broker's static configuration the way a starting broker does.
//!
//! `format::config_table` has the keys of each Kafka release. [`config`] parses each value by its type and range. The other modules
//! check what Kafka checks afterwards. They skip a key whose value was rejected or is unknown, so one mistake gives one issue.

mod config;
mod limits;
mod listeners;
mod plugins;
mod provider;
mod roles;
mod text;
mod value;

use std::panic::RefUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use self::config::Config;
pub(crate) use self::text::visible;
use super::SettingsError;
use crate::format::config_table::Release;
use crate::format::properties::Properties;
use crate::terms::KafkaVersion;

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

/// Where a setting is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigOrigin {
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
    /// How sure it is that the broker stops.
    pub kind: ConfigIssueKind,
    /// The key to correct; empty if a line cannot be parsed.
    pub key: String,
    /// Where the key is set.
    pub origin: ConfigOrigin,
    /// The message that names the key and why Kafka rejects it.
    pub text: String,
    /// What to do about it.
    pub next: String,
}

type Translation = dyn Fn(&Path) -> PathBuf + Send + Sync + RefUnwindSafe;

/// Finds the files that a configuration names. By default, the broker has the paths of this host.
#[derive(Clone, Default)]
struct BrokerFiles(Option<Arc<Translation>>);

impl BrokerFiles {
    fn on_host(&self, path: &Path) -> PathBuf {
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
        let (file, malformed_line) = super::properties::parse_leniently(bytes);
        Self { file, malformed_line, overrides, ..Self::default() }
    }

    /// Reads the file at `path`. Plug-ins are looked for in `jar_dirs`, and in the `libs` folder of the installation that
    /// holds the file.
    pub(crate) fn read(
        path: &Path,
        overrides: Vec<(String, String)>,
        mut jar_dirs: Vec<PathBuf>,
    ) -> Result<Self, SettingsError> {
        let bytes = super::properties::read_existing(path)?;
        let homes = path.ancestors().skip(2).take(2);
        jar_dirs.extend(homes.map(|home| home.join("libs")));
        jar_dirs.dedup();
        Ok(Self { jar_dirs, ..Self::new(&bytes, overrides) })
    }

    /// Looks for the files that the settings name where `on_host` finds them.
    pub(crate) fn with_paths(self, on_host: Arc<Translation>) -> Self {
        Self { files: BrokerFiles(Some(on_host)), ..self }
    }

    pub(crate) fn partial(self, is_partial: bool) -> Self {
        Self { is_partial, ..self }
    }

    /// Takes settings whose lines are unknown.
    pub(crate) fn of_settings(settings: impl IntoIterator<Item = (String, String)>) -> Self {
        let property = |(key, value)| crate::format::properties::Property { key, value, line: 0 };
        let entries = settings.into_iter().map(property).collect();
        Self { file: Properties { entries }, ..Self::default() }
    }

    /// Returns the issues that Kafka `version` has with the configuration.
    ///
    /// For a release without a table the nearest table stands in, and only a value of the wrong type counts as rejected.
    pub fn issues(&self, version: KafkaVersion) -> Vec<ConfigIssue> {
        if let Some(line) = self.malformed_line {
            return vec![malformed_escape(line)];
        }
        let release = Release::nearest(version);
        let mut config = Config::parse(release, &self.file, &self.overrides, self.files.clone());
        let mistyped = config.mistyped().clone();
        if !self.is_partial {
            roles::check(&mut config, version);
            listeners::check(&mut config);
            limits::check(&mut config);
            plugins::check(&mut config, &self.jar_dirs);
        }
        let mut issues = config.into_issues();
        if (version.major, version.minor) != (release.version.major, release.version.minor) {
            let unsure = issues
                .iter_mut()
                .filter(|issue| issue.kind == ConfigIssueKind::Rejected && !mistyped.contains(&issue.key));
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
        let releases = Release::between(oldest, newest).rev();
        let results: Vec<_> = releases.map(|release| (release, self.issues(release.version))).collect();
        let mut merged: Vec<ConfigIssue> = Vec::new();
        for issue in results.iter().flat_map(|(_, issues)| issues) {
            if merged.iter().any(|known| known.key == issue.key) {
                continue;
            }
            let rejects = |of: &ConfigIssue| of.key == issue.key && of.kind == ConfigIssueKind::Rejected;
            let rejecting = results.iter().rev();
            let rejecting: Vec<String> = rejecting
                .filter(|(_, issues)| issues.iter().any(rejects))
                .map(|(release, _)| release.to_string())
                .collect();
            let mut issue = issue.clone();
            if issue.kind == ConfigIssueKind::Rejected && rejecting.len() < results.len() {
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
        origin: ConfigOrigin::Line(line),
        text: "The line has \\u without four hex digits after it, so Java cannot load the file.".to_owned(),
        next: "Write each backslash of the value twice.".to_owned(),
    }
}
