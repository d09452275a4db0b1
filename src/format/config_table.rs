//! The broker settings of each Kafka release, from the generated files in `assets/broker-config`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::OnceLock;

use crate::terms::KafkaVersion;

macro_rules! release {
    ($major:literal, $minor:literal) => {
        ReleaseSettings {
            version: KafkaVersion::new($major, $minor, 0),
            text: include_str!(concat!("../../assets/broker-config/", $major, ".", $minor, ".tsv")),
            keys: OnceLock::new(),
        }
    };
}

/// The releases, oldest first.
static RELEASES: [ReleaseSettings; 8] = [
    release!(3, 7),
    release!(3, 8),
    release!(3, 9),
    release!(4, 0),
    release!(4, 1),
    release!(4, 2),
    release!(4, 3),
    release!(4, 4),
];

/// The type that Kafka parses a value as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SettingType {
    Boolean,
    Short,
    Int,
    Long,
    Double,
    String,
    Password,
    List,
    Class,
}

/// The definition of one setting.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SettingDefinition {
    pub(crate) kind: SettingType,
    pub(crate) default: Option<&'static str>,
    /// The rules, separated by spaces: `NAME` or `NAME=ARGUMENT`.
    rules: &'static str,
}

impl SettingDefinition {
    /// Returns the argument of the rule `name`, which is empty if the rule takes none.
    pub(crate) fn rule_argument(&self, name: &str) -> Option<&'static str> {
        self.rules.split(' ').find_map(|rule| {
            let (found, argument) = rule.split_once('=').unwrap_or((rule, ""));
            (found == name).then_some(argument)
        })
    }
}

/// One minor release of Kafka.
#[derive(Debug)]
pub(crate) struct ReleaseSettings {
    pub(crate) version: KafkaVersion,
    text: &'static str,
    keys: OnceLock<BTreeMap<&'static str, SettingDefinition>>,
}

impl ReleaseSettings {
    /// Returns the release of `version`, or the nearest one that has a table.
    pub(crate) fn nearest(version: KafkaVersion) -> &'static Self {
        let [oldest, ..] = &RELEASES;
        RELEASES.iter().rfind(|release| release.version <= version).unwrap_or(oldest)
    }

    /// Returns every release, newest first.
    pub(crate) fn all() -> impl Iterator<Item = &'static Self> {
        RELEASES.iter().rev()
    }

    /// Returns the releases from `oldest` to `newest`; at least that of `newest`.
    pub(crate) fn between(
        oldest: KafkaVersion,
        newest: KafkaVersion,
    ) -> impl DoubleEndedIterator<Item = &'static Self> {
        let range = Self::nearest(oldest.min(newest)).version..=Self::nearest(newest).version;
        RELEASES.iter().filter(move |release| range.contains(&release.version))
    }

    /// Returns whether this is release `major.minor` or a later one.
    pub(crate) fn is_at_least(&self, major: u16, minor: u16) -> bool {
        self.version >= KafkaVersion::new(major, minor, 0)
    }

    /// Returns the settings by name.
    pub(crate) fn keys(&self) -> &BTreeMap<&'static str, SettingDefinition> {
        self.keys.get_or_init(|| self.text.lines().filter_map(parse_key).collect())
    }

    /// Returns whether the release ships a plug-in class of this name.
    pub(crate) fn has_plugin(&self, class: &str) -> bool {
        self.text.lines().any(|line| line.strip_suffix("\tplugin") == Some(class))
    }
}

impl fmt::Display for ReleaseSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.version.major, self.version.minor)
    }
}

/// Parses a line of a table: name, type, default (`-` for none) and rules, separated by tabs.
fn parse_key(line: &'static str) -> Option<(&'static str, SettingDefinition)> {
    let mut columns = line.split('\t');
    let name = columns.next()?;
    let kind = match columns.next()? {
        "boolean" => SettingType::Boolean,
        "short" => SettingType::Short,
        "int" => SettingType::Int,
        "long" => SettingType::Long,
        "double" => SettingType::Double,
        "string" => SettingType::String,
        "password" => SettingType::Password,
        "list" => SettingType::List,
        "class" => SettingType::Class,
        _ => return None,
    };
    let key = SettingDefinition {
        kind,
        default: Some(columns.next()?).filter(|default| *default != "-"),
        rules: columns.next()?,
    };
    Some((name, key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_of_every_table_is_understood() {
        let known = "- required range in in-any-case not-empty no-empty-entry version voters addresses";
        for release in &RELEASES {
            let lines = release.text.lines();
            let settings = lines.filter(|line| !line.ends_with("\tplugin"));
            assert_eq!(settings.count(), release.keys().len(), "{release}");
            for rule in release.keys().values().flat_map(|key| key.rules.split(' ')) {
                let name = rule.split('=').next().unwrap();
                assert!(known.split(' ').any(|of| of == name), "{release}: {rule}");
            }
        }
    }

    #[test]
    fn a_release_without_a_table_gets_the_nearest_one() {
        for (version, nearest) in [("2.8.2", "3.7"), ("3.9.1", "3.9"), ("5.0.0", "4.4")] {
            let release = ReleaseSettings::nearest(version.parse().unwrap());
            assert_eq!(release.to_string(), nearest);
        }
    }
}
