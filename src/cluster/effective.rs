//! The effective settings of a topic as text, each with its source and the values that it overrides.

use std::collections::BTreeMap;

use crate::cluster::config_key::{ConfigKey, ConfigUnit};
use crate::cluster::log_config::{ConfigLevels, ConfigPhase, ConfigSource, ReportedConfig};
use crate::terms::Order;

/// The value of a setting on one config level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeveledValue {
    /// The value in the topic key's unit: milliseconds even if the broker key uses hours.
    pub value: String,
    /// The level that sets the value.
    pub source: ConfigSource,
    pub key: String,
}

/// A setting of a topic's logs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EffectiveSetting {
    /// The topic-level config key, such as `retention.ms`.
    pub name: String,
    pub in_force: LeveledValue,
    /// The overridden values in order of precedence. Kafka's default is last.
    pub behind: Vec<LeveledValue>,
}

/// The settings of all topics: the shared broker levels, each topic's overrides, and the values that the running broker
/// reported.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SettingsTable {
    base: Vec<EffectiveSetting>,
    overrides: BTreeMap<String, BTreeMap<String, String>>,
    reported: BTreeMap<String, BTreeMap<String, ReportedConfig>>,
}

impl SettingsTable {
    /// Collects the broker-level settings from `levels`, ignoring its per-topic fields `named` and `told`.
    ///
    /// `overrides` holds each topic's own values. `told` holds the effective values that the running broker reported
    /// for each topic.
    pub fn new(
        levels: &ConfigLevels<'_>,
        overrides: BTreeMap<String, BTreeMap<String, String>>,
        told: BTreeMap<String, BTreeMap<String, ReportedConfig>>,
    ) -> Self {
        let base = ConfigKey::ALL.iter().chain(ConfigKey::OTHERS);
        Self { base: base.filter_map(|key| broker_setting(*key, levels)).collect(), overrides, reported: told }
    }

    /// Removes the broker's levels whose values are unknown, and the settings that such a level decides.
    pub(crate) fn without_levels(mut self, is_unknown: impl Fn(ConfigSource) -> bool) -> Self {
        self.base.retain_mut(|setting| {
            setting.behind.retain(|overridden| !is_unknown(overridden.source));
            !is_unknown(setting.in_force.source)
        });
        self
    }

    /// Checks whether the broker sets the timestamps of a topic's records.
    pub(crate) fn uses_broker_time(&self, topic: &str) -> bool {
        let mut settings = self.of(topic).into_iter();
        settings.any(|setting| setting.name == "message.timestamp.type" && setting.in_force.value == "LogAppendTime")
    }

    /// Returns the settings of a topic, sorted by source (topic overrides first) and then by name. Overrides of keys
    /// that krescue does not know are included.
    pub fn of(&self, topic: &str) -> Vec<EffectiveSetting> {
        let mut settings = self.base.clone();
        for (key, value) in self.overrides.get(topic).into_iter().flatten() {
            let in_force = LeveledValue { value: value.clone(), source: ConfigSource::Topic, key: key.clone() };
            match settings.iter_mut().find(|setting| setting.name == *key) {
                Some(setting) => {
                    let before = std::mem::replace(&mut setting.in_force, in_force);
                    setting.behind.insert(0, before);
                }
                None => settings.push(EffectiveSetting { name: key.clone(), in_force, behind: Vec::new() }),
            }
        }
        for (key, told) in self.reported.get(topic).into_iter().flatten() {
            apply_reported(&mut settings, key, told);
        }
        settings.order_by(|a, b| (a.in_force.source, &a.name).cmp(&(b.in_force.source, &b.name)));
        settings
    }
}

/// Makes the value that the broker reported the effective one. Values from files on the same or a higher-precedence
/// level are outdated, so they are dropped.
fn apply_reported(settings: &mut Vec<EffectiveSetting>, key: &str, told: &ReportedConfig) {
    let in_force = LeveledValue { value: told.value.clone(), source: told.source, key: key.to_owned() };
    let Some(setting) = settings.iter_mut().find(|setting| setting.name == *key) else {
        settings.push(EffectiveSetting { name: key.to_owned(), in_force, behind: Vec::new() });
        return;
    };
    let is_same = |of: &LeveledValue| (&of.value, of.source) == (&told.value, told.source);
    if is_same(&setting.in_force) {
        // Keep the entry from the files, because it has the key's name on that level.
        return;
    }
    let before = std::mem::replace(&mut setting.in_force, in_force);
    setting.behind.insert(0, before);
    setting.behind.retain(|of| of.source > told.source);
}

/// Resolves a setting on the broker levels. Returns `None` if no level sets it and it has no default.
fn broker_setting(key: ConfigKey, levels: &ConfigLevels<'_>) -> Option<EffectiveSetting> {
    let mut values = Vec::new();
    if let Some((name, unit)) = key.broker.first()
        && levels.moment == ConfigPhase::Running
    {
        let dynamic = |id: Option<i32>| levels.image?.broker_config(id, name);
        let own = levels.broker_id.and_then(|id| dynamic(Some(id)));
        let found = [(own, ConfigSource::Broker), (dynamic(None), ConfigSource::AllBrokers)];
        values.extend(found.into_iter().filter_map(|(value, source)| {
            Some(LeveledValue { value: in_unit(value?, *unit), source, key: (*name).to_owned() })
        }));
    }
    values.extend(key.broker.iter().filter_map(|(name, unit)| {
        let value = levels.server_properties.get(*name)?;
        Some(LeveledValue { value: in_unit(value, *unit), source: ConfigSource::Static, key: (*name).to_owned() })
    }));
    if !key.default.is_empty() {
        values.push(LeveledValue {
            value: key.default.to_owned(),
            source: ConfigSource::Default,
            key: key.topic.to_owned(),
        });
    }
    let mut values = values.into_iter();
    Some(EffectiveSetting { name: key.topic.to_owned(), in_force: values.next()?, behind: values.collect() })
}

/// Converts a value to the topic key's unit. Text that is not a number is only trimmed.
fn in_unit(text: &str, unit: ConfigUnit) -> String {
    let text = text.trim();
    let factor = unit.factor();
    if factor == 1 {
        return text.to_owned();
    }
    text.parse::<i64>().map_or_else(|_| text.to_owned(), |value| value.saturating_mul(factor).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_levels_and_synonyms_are_listed_in_order() {
        let properties: BTreeMap<String, String> = [
            ("log.retention.hours", "2"),
            ("log.retention.minutes", "3"),
            ("log.message.timestamp.type", "LogAppendTime"),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into();
        let levels = ConfigLevels {
            told: None,
            image: None,
            broker_id: Some(1),
            named: None,
            server_properties: &properties,
            moment: ConfigPhase::Running,
        };
        let own = [("retention.ms", "9"), ("no.such.key", "x")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        let overrides = BTreeMap::from([("t".to_owned(), own.into())]);
        let table = SettingsTable::new(&levels, overrides, BTreeMap::new());
        let settings = table.of("t");
        let of = |name: &str| {
            let mut found = settings.iter().filter(|setting| setting.name == name);
            found.next().unwrap()
        };
        let words = |value: &LeveledValue| format!("{} {} {}", value.value, value.source, value.key);
        let retention = of("retention.ms");
        assert_eq!(words(&retention.in_force), "9 topic retention.ms");
        let behind: Vec<String> = retention.behind.iter().map(words).collect();
        assert_eq!(
            behind,
            [
                "180000 server.properties log.retention.minutes",
                "7200000 server.properties log.retention.hours",
                "604800000 default retention.ms"
            ]
        );
        assert_eq!(
            words(&of("message.timestamp.type").in_force),
            "LogAppendTime server.properties log.message.timestamp.type"
        );
        // Topic overrides come first, including unknown keys.
        assert_eq!(settings[0].name, "no.such.key");
        assert_eq!(settings[1].name, "retention.ms");
        assert!(!settings.iter().any(|of| of.name == "internal.segment.bytes"));
        let other = table.of("u");
        let retention = other.iter().find(|of| of.name == "retention.ms").unwrap();
        assert_eq!(retention.in_force.source, ConfigSource::Static);
    }

    #[test]
    fn reported_values_override_files() {
        let properties = BTreeMap::from([("log.retention.hours".to_owned(), "2".to_owned())]);
        let levels = ConfigLevels {
            told: None,
            image: None,
            broker_id: Some(1),
            named: None,
            server_properties: &properties,
            moment: ConfigPhase::Running,
        };
        let own = [("retention.ms", "9"), ("retention.bytes", "5")];
        let own = own.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let overrides = BTreeMap::from([("t".to_owned(), own.into())]);
        let told = [
            // The topic override was removed, and a dynamic broker config was set.
            ("retention.ms", "60000", ConfigSource::Broker),
            ("retention.bytes", "5", ConfigSource::Topic),
            ("new.key", "1", ConfigSource::Default),
        ];
        let told = told.map(|(key, value, source)| {
            let value = value.to_owned();
            (key.to_owned(), ReportedConfig { value, source })
        });
        let told = BTreeMap::from([("t".to_owned(), told.into())]);
        let settings = SettingsTable::new(&levels, overrides, told).of("t");
        let of = |name: &str| {
            let setting = settings.iter().find(|of| of.name == name).unwrap();
            let values = std::iter::once(&setting.in_force).chain(&setting.behind);
            let words = values.map(|of| format!("{} {}", of.value, of.source));
            words.collect::<Vec<_>>().join(", ")
        };
        assert_eq!(of("retention.ms"), "60000 dynamic broker, 7200000 server.properties, 604800000 default");
        assert_eq!(of("retention.bytes"), "5 topic, -1 default");
        assert_eq!(of("new.key"), "1 default");
    }
}
