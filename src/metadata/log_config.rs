//! Resolves the settings of a log, each with the config level that set it.
//!
//! [`LogConfig`] has the typed values. [`SettingsTable`] has them as text, with the values that they override.

use std::collections::BTreeMap;
use std::fmt;

use crate::metadata::config_key::{ConfigKey, ConfigUnit};
use crate::metadata::image::MetadataImage;
use crate::terms::Order;

/// The broker setting that limits what a follower fetches from a partition at once. It cannot be set dynamically.
pub(crate) const REPLICA_FETCH_MAX_BYTES: &str = "replica.fetch.max.bytes";
/// The result of [`min_segment_bytes`] for Kafka's defaults, which is the default of `max.message.bytes`.
pub(crate) const DEFAULT_MIN_SEGMENT_BYTES: u64 = 1_048_588;

/// The *level* that sets a value. From the highest precedence down, they are the topic, this broker's dynamic config,
/// the dynamic default of all brokers, `server.properties` (`Static`) and Kafka's default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConfigSource {
    Topic,
    Broker,
    AllBrokers,
    Static,
    Default,
    /// A hypothetical value from a what-if calculation.
    WhatIf,
}

impl fmt::Display for ConfigSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Topic => "topic",
            Self::Broker => "dynamic broker",
            Self::AllBrokers => "dynamic default",
            Self::Static => "server.properties",
            Self::Default => "default",
            Self::WhatIf => "what-if",
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogConfigValue<T> {
    /// The parsed value, in the topic key's unit.
    pub value: T,
    pub source: ConfigSource,
    pub key: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum CleanupPolicy {
    Delete,
    Compact,
    CompactDelete,
    /// Kafka deletes nothing: the policy is empty (4.2 and later).
    KeepAll,
}

impl CleanupPolicy {
    /// Returns whether the size and time limits apply.
    pub fn deletes(self) -> bool {
        matches!(self, Self::Delete | Self::CompactDelete)
    }

    pub(crate) fn compacts(self) -> bool {
        matches!(self, Self::Compact | Self::CompactDelete)
    }
}

/// An effective value that the running broker reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReportedConfig {
    /// The value, in the unit of the topic's key.
    pub value: String,
    pub source: ConfigSource,
}

/// The sources in which a setting is looked up.
#[derive(Debug, Clone, Copy)]
pub struct ConfigLevels<'a> {
    /// The effective values that the running broker reported, by topic key. They take precedence over all levels.
    pub reported: Option<&'a BTreeMap<String, ReportedConfig>>,
    pub image: Option<&'a MetadataImage>,
    pub broker_id: Option<i32>,
    /// The topic overrides that the operator supplied. They take precedence over those in the metadata.
    pub operator_overrides: Option<&'a BTreeMap<String, String>>,
    pub server_properties: &'a BTreeMap<String, String>,
}

impl Default for ConfigLevels<'_> {
    fn default() -> Self {
        static EMPTY: BTreeMap<String, String> = BTreeMap::new();
        Self { reported: None, image: None, broker_id: None, operator_overrides: None, server_properties: &EMPTY }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{key} has the value {value:?} ({origin}), which Kafka rejects")]
pub struct InvalidConfig {
    pub key: &'static str,
    pub value: String,
    pub origin: ConfigSource,
}

/// Returns the lowest valid `segment.bytes`. A setting that is `None` has Kafka's default.
///
/// Kafka refuses an append that is larger than a segment: a producer's batch, or all that a follower has fetched at
/// once.
pub(crate) fn min_segment_bytes(max_message_bytes: Option<u64>, replica_fetch_max_bytes: Option<u64>) -> u64 {
    max_message_bytes.unwrap_or(DEFAULT_MIN_SEGMENT_BYTES).max(replica_fetch_max_bytes.unwrap_or(1 << 20))
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct LogConfig {
    /// Bytes of data between two entries of an index.
    pub index_interval_bytes: LogConfigValue<i32>,
    pub segment_index_bytes: LogConfigValue<i32>,
    pub segment_bytes: LogConfigValue<i32>,
    /// The lowest `segment.bytes` with which the log still takes every append.
    pub min_segment_bytes: u64,
    pub preallocate: LogConfigValue<bool>,
    /// The time after a segment's first record at which Kafka rolls it, in ms.
    pub segment_ms: LogConfigValue<i64>,
    /// The maximum random jitter that is subtracted from `segment_ms`, in ms.
    pub segment_jitter_ms: LogConfigValue<i64>,
    /// How long a segment is kept after its newest record, in ms. −1 is unlimited.
    pub retention_ms: LogConfigValue<i64>,
    /// The size limit of a partition, in bytes. A negative value is unlimited.
    pub retention_bytes: LogConfigValue<i64>,
    /// The time limit for the local part of a tiered log, in ms. −2 means `retention_ms`.
    pub local_retention_ms: LogConfigValue<i64>,
    /// The size limit for the local part of a tiered log, in bytes. −2 means `retention_bytes`.
    pub local_retention_bytes: LogConfigValue<i64>,
    /// The delay between renaming a segment to `.deleted` and unlinking it, in ms.
    pub file_delete_delay_ms: LogConfigValue<i64>,
    pub cleanup_policy: LogConfigValue<CleanupPolicy>,
    /// The number of replicas that must be in sync for a write with `acks=all`.
    pub min_insync_replicas: LogConfigValue<i32>,
    pub delete_retention_ms: LogConfigValue<i64>,
    pub min_compaction_lag_ms: LogConfigValue<i64>,
    /// The maximum time for which a record stays ineligible for compaction, in ms.
    pub max_compaction_lag_ms: LogConfigValue<i64>,
    /// The share of dirty bytes at which a log is compacted, from 0 to 1.
    pub min_cleanable_dirty_ratio: LogConfigValue<f64>,
    /// Whether the log is tiered, if the broker allows it.
    pub remote_storage_enable: LogConfigValue<bool>,
    /// Whether a tiered log has stopped copying segments to remote storage.
    pub remote_log_copy_disable: LogConfigValue<bool>,
}

impl LogConfig {
    pub fn resolve(topic: &str, levels: &ConfigLevels<'_>) -> Result<Self, InvalidConfig> {
        let lookup = Lookup { topic, levels };
        let segment_bytes = match lookup.topic_override(ConfigKey::INTERNAL_SEGMENT_BYTES) {
            Some(found) => found.parse(int_at_least(1))?,
            None => lookup.get(ConfigKey::SEGMENT_BYTES, int_at_least(14))?,
        };
        Ok(Self {
            index_interval_bytes: lookup.get(ConfigKey::INDEX_INTERVAL_BYTES, int_at_least(0))?,
            segment_index_bytes: lookup.get(ConfigKey::SEGMENT_INDEX_BYTES, int_at_least(4))?,
            segment_bytes,
            min_segment_bytes: min_segment_bytes(
                lookup.find(ConfigKey::MAX_MESSAGE_BYTES).text.trim().parse().ok(),
                levels.server_properties.get(REPLICA_FETCH_MAX_BYTES).and_then(|text| text.trim().parse().ok()),
            ),
            preallocate: lookup.get(ConfigKey::PREALLOCATE, parse_bool)?,
            segment_ms: lookup.get(ConfigKey::SEGMENT_MS, long_at_least(1))?,
            segment_jitter_ms: lookup.get(ConfigKey::SEGMENT_JITTER_MS, long_at_least(0))?,
            retention_ms: lookup.get(ConfigKey::RETENTION_MS, parse_retention_ms)?,
            retention_bytes: lookup.get(ConfigKey::RETENTION_BYTES, long_at_least(i64::MIN))?,
            local_retention_ms: lookup.get(ConfigKey::LOCAL_RETENTION_MS, long_at_least(-2))?,
            local_retention_bytes: lookup.get(ConfigKey::LOCAL_RETENTION_BYTES, long_at_least(-2))?,
            file_delete_delay_ms: lookup.get(ConfigKey::FILE_DELETE_DELAY_MS, long_at_least(0))?,
            cleanup_policy: lookup.get(ConfigKey::CLEANUP_POLICY, parse_policy)?,
            min_insync_replicas: lookup.get(ConfigKey::MIN_INSYNC_REPLICAS, int_at_least(1))?,
            delete_retention_ms: lookup.get(ConfigKey::DELETE_RETENTION_MS, long_at_least(0))?,
            min_compaction_lag_ms: lookup.get(ConfigKey::MIN_COMPACTION_LAG_MS, long_at_least(0))?,
            max_compaction_lag_ms: lookup.get(ConfigKey::MAX_COMPACTION_LAG_MS, long_at_least(1))?,
            min_cleanable_dirty_ratio: lookup.get(ConfigKey::MIN_CLEANABLE_DIRTY_RATIO, parse_ratio)?,
            remote_storage_enable: lookup.get(ConfigKey::REMOTE_STORAGE_ENABLE, parse_bool)?,
            remote_log_copy_disable: lookup.get(ConfigKey::REMOTE_LOG_COPY_DISABLE, parse_bool)?,
        })
    }
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            index_interval_bytes: kafka_default(ConfigKey::INDEX_INTERVAL_BYTES, 4096),
            segment_index_bytes: kafka_default(ConfigKey::SEGMENT_INDEX_BYTES, 10 << 20),
            segment_bytes: kafka_default(ConfigKey::SEGMENT_BYTES, 1 << 30),
            min_segment_bytes: DEFAULT_MIN_SEGMENT_BYTES,
            preallocate: kafka_default(ConfigKey::PREALLOCATE, false),
            segment_ms: kafka_default(ConfigKey::SEGMENT_MS, 604_800_000),
            segment_jitter_ms: kafka_default(ConfigKey::SEGMENT_JITTER_MS, 0),
            retention_ms: kafka_default(ConfigKey::RETENTION_MS, 604_800_000),
            retention_bytes: kafka_default(ConfigKey::RETENTION_BYTES, -1),
            local_retention_ms: kafka_default(ConfigKey::LOCAL_RETENTION_MS, -2),
            local_retention_bytes: kafka_default(ConfigKey::LOCAL_RETENTION_BYTES, -2),
            file_delete_delay_ms: kafka_default(ConfigKey::FILE_DELETE_DELAY_MS, 60_000),
            cleanup_policy: kafka_default(ConfigKey::CLEANUP_POLICY, CleanupPolicy::Delete),
            min_insync_replicas: kafka_default(ConfigKey::MIN_INSYNC_REPLICAS, 1),
            delete_retention_ms: kafka_default(ConfigKey::DELETE_RETENTION_MS, 86_400_000),
            min_compaction_lag_ms: kafka_default(ConfigKey::MIN_COMPACTION_LAG_MS, 0),
            max_compaction_lag_ms: kafka_default(ConfigKey::MAX_COMPACTION_LAG_MS, i64::MAX),
            min_cleanable_dirty_ratio: kafka_default(ConfigKey::MIN_CLEANABLE_DIRTY_RATIO, 0.5),
            remote_storage_enable: kafka_default(ConfigKey::REMOTE_STORAGE_ENABLE, false),
            remote_log_copy_disable: kafka_default(ConfigKey::REMOTE_LOG_COPY_DISABLE, false),
        }
    }
}

fn kafka_default<T>(key: ConfigKey, value: T) -> LogConfigValue<T> {
    LogConfigValue { value, source: ConfigSource::Default, key: key.topic_key }
}

/// Finds the settings of one topic in the config levels.
struct Lookup<'a> {
    topic: &'a str,
    levels: &'a ConfigLevels<'a>,
}

/// An unparsed value with its unit and origin.
struct RawSetting<'a> {
    text: &'a str,
    unit: ConfigUnit,
    source: ConfigSource,
    key: &'static str,
}

impl<'a> Lookup<'a> {
    fn get<T>(
        &self,
        key: ConfigKey,
        parse: impl Fn(&str, ConfigUnit, ConfigSource) -> Option<T>,
    ) -> Result<LogConfigValue<T>, InvalidConfig> {
        self.find(key).parse(parse)
    }

    /// Looks `key` up in order of precedence. What the running broker has reported wins over all files.
    fn find(&self, key: ConfigKey) -> RawSetting<'a> {
        if let Some(reported) = self.levels.reported.and_then(|reported| reported.get(key.topic_key)) {
            return RawSetting::of_topic_key(key, &reported.value, reported.source);
        }
        let configured = self.topic_override(key).or_else(|| broker_values(key, *self.levels).next());
        configured.unwrap_or(RawSetting::of_topic_key(key, key.default, ConfigSource::Default))
    }

    fn topic_override(&self, key: ConfigKey) -> Option<RawSetting<'a>> {
        let from_operator = self.levels.operator_overrides.and_then(|overrides| overrides.get(key.topic_key));
        let in_image = || self.levels.image?.topic_config(self.topic, key.topic_key);
        Some(RawSetting::of_topic_key(key, from_operator.map(String::as_str).or_else(in_image)?, ConfigSource::Topic))
    }
}

/// Returns the values that the broker's levels give to a setting, in order of precedence.
fn broker_values(key: ConfigKey, levels: ConfigLevels<'_>) -> impl Iterator<Item = RawSetting<'_>> {
    let dynamic = |broker_id, source| {
        let (key, unit) = *key.broker_keys.first()?;
        Some(RawSetting { text: levels.image?.broker_config(broker_id, key)?, unit, source, key })
    };
    let this_broker = levels.broker_id.and_then(|id| dynamic(Some(id), ConfigSource::Broker));
    let all_brokers = dynamic(None, ConfigSource::AllBrokers);
    let in_file = key.broker_keys.iter().filter_map(move |&(key, unit)| {
        Some(RawSetting { text: levels.server_properties.get(key)?, unit, source: ConfigSource::Static, key })
    });
    this_broker.into_iter().chain(all_brokers).chain(in_file)
}

impl<'a> RawSetting<'a> {
    fn of_topic_key(key: ConfigKey, text: &'a str, source: ConfigSource) -> Self {
        Self { text, unit: ConfigUnit::Same, source, key: key.topic_key }
    }

    fn parse<T>(
        self,
        parse: impl Fn(&str, ConfigUnit, ConfigSource) -> Option<T>,
    ) -> Result<LogConfigValue<T>, InvalidConfig> {
        match parse(self.text.trim(), self.unit, self.source) {
            Some(value) => Ok(LogConfigValue { value, source: self.source, key: self.key }),
            None => Err(InvalidConfig { key: self.key, value: self.text.to_owned(), origin: self.source }),
        }
    }
}

fn int_at_least(min: i32) -> impl Fn(&str, ConfigUnit, ConfigSource) -> Option<i32> {
    move |text, _, _| {
        let value: i32 = text.parse().ok()?;
        (value >= min).then_some(value)
    }
}

fn long_at_least(min: i64) -> impl Fn(&str, ConfigUnit, ConfigSource) -> Option<i64> {
    move |text, unit, _| {
        let value = text.parse::<i64>().ok()?.checked_mul(unit.factor())?;
        (value >= min).then_some(value)
    }
}

/// A topic's value must be at least −1. A broker's must not be 0, and any negative one means −1.
fn parse_retention_ms(text: &str, unit: ConfigUnit, source: ConfigSource) -> Option<i64> {
    let value = long_at_least(i64::MIN)(text, unit, source)?;
    match source {
        ConfigSource::Topic => (value >= -1).then_some(value),
        _ if value == 0 => None,
        _ => Some(value.max(-1)),
    }
}

fn parse_bool(text: &str, _: ConfigUnit, _: ConfigSource) -> Option<bool> {
    text.to_ascii_lowercase().parse().ok()
}

fn parse_ratio(text: &str, _: ConfigUnit, _: ConfigSource) -> Option<f64> {
    let value = text.parse().ok()?;
    (0.0..=1.0).contains(&value).then_some(value)
}

fn parse_policy(text: &str, _: ConfigUnit, _: ConfigSource) -> Option<CleanupPolicy> {
    let words: Vec<String> =
        text.split(',').map(|word| word.trim().to_ascii_lowercase()).filter(|word| !word.is_empty()).collect();
    if !words.iter().all(|word| matches!(word.as_str(), "compact" | "delete")) {
        return None;
    }
    let has = |wanted: &str| words.iter().any(|word| word == wanted);
    Some(match (has("compact"), has("delete")) {
        (true, true) => CleanupPolicy::CompactDelete,
        (true, false) => CleanupPolicy::Compact,
        (false, true) => CleanupPolicy::Delete,
        (false, false) => CleanupPolicy::KeepAll,
    })
}

/// A value as text, with the level and the key that set it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourcedValue {
    /// The value in the topic key's unit: milliseconds even if the broker key uses hours.
    pub value: String,
    pub source: ConfigSource,
    pub key: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EffectiveSetting {
    /// The topic-level config key, such as `retention.ms`.
    pub name: String,
    pub effective: SourcedValue,
    /// The overridden values in order of precedence. Kafka's default is last.
    pub overridden: Vec<SourcedValue>,
}

/// The settings of all topics: the shared broker levels, each topic's overrides, and the values that the running broker
/// reported.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SettingsTable {
    broker_settings: Vec<EffectiveSetting>,
    overrides: BTreeMap<String, BTreeMap<String, String>>,
    reported: BTreeMap<String, BTreeMap<String, ReportedConfig>>,
}

impl SettingsTable {
    /// Collects the broker-level settings from `levels`, ignoring its per-topic fields `operator_overrides` and
    /// `reported`.
    ///
    /// `overrides` holds each topic's own values. `reported` holds the effective values that the running broker
    /// reported for each topic.
    pub fn new(
        levels: &ConfigLevels<'_>,
        overrides: BTreeMap<String, BTreeMap<String, String>>,
        reported: BTreeMap<String, BTreeMap<String, ReportedConfig>>,
    ) -> Self {
        let keys = ConfigKey::USED_FOR_DECISIONS.iter().chain(ConfigKey::DISPLAY_ONLY);
        Self { broker_settings: keys.filter_map(|key| broker_setting(*key, levels)).collect(), overrides, reported }
    }

    /// Removes the broker's levels whose values are unknown, and the settings that such a level decides.
    pub(crate) fn without_levels(mut self, is_unknown: impl Fn(ConfigSource) -> bool) -> Self {
        self.broker_settings.retain_mut(|setting| {
            setting.overridden.retain(|overridden| !is_unknown(overridden.source));
            !is_unknown(setting.effective.source)
        });
        self
    }

    /// Checks whether the broker sets the timestamps of a topic's records.
    pub(crate) fn uses_broker_time(&self, topic: &str) -> bool {
        let mut settings = self.topic_settings(topic).into_iter();
        settings.any(|setting| setting.name == "message.timestamp.type" && setting.effective.value == "LogAppendTime")
    }

    /// Returns the settings of a topic, sorted by source (topic overrides first) and then by name. Overrides of keys
    /// that krescue does not know are included.
    pub fn topic_settings(&self, topic: &str) -> Vec<EffectiveSetting> {
        let mut settings = self.broker_settings.clone();
        for (key, value) in self.overrides.get(topic).into_iter().flatten() {
            let effective = SourcedValue { value: value.clone(), source: ConfigSource::Topic, key: key.clone() };
            match settings.iter_mut().find(|setting| setting.name == *key) {
                Some(setting) => {
                    let overridden = std::mem::replace(&mut setting.effective, effective);
                    setting.overridden.insert(0, overridden);
                }
                None => settings.push(EffectiveSetting { name: key.clone(), effective, overridden: Vec::new() }),
            }
        }
        for (key, reported) in self.reported.get(topic).into_iter().flatten() {
            apply_reported(&mut settings, key, reported);
        }
        settings.order_by(|a, b| (a.effective.source, &a.name).cmp(&(b.effective.source, &b.name)));
        settings
    }
}

/// Makes the value that the broker reported the effective one. Values from files on the same or a higher-precedence
/// level are outdated, so they are dropped.
fn apply_reported(settings: &mut Vec<EffectiveSetting>, key: &str, reported: &ReportedConfig) {
    let effective = SourcedValue { value: reported.value.clone(), source: reported.source, key: key.to_owned() };
    let Some(setting) = settings.iter_mut().find(|setting| setting.name == *key) else {
        settings.push(EffectiveSetting { name: key.to_owned(), effective, overridden: Vec::new() });
        return;
    };
    if setting.effective.value == reported.value && setting.effective.source == reported.source {
        // Keep the entry from the files, because it has the key's name on that level.
        return;
    }
    let overridden = std::mem::replace(&mut setting.effective, effective);
    setting.overridden.insert(0, overridden);
    setting.overridden.retain(|value| value.source > reported.source);
}

/// Resolves a setting on the broker levels. Returns `None` if no level sets it and it has no default.
fn broker_setting(key: ConfigKey, levels: &ConfigLevels<'_>) -> Option<EffectiveSetting> {
    let default = (!key.default.is_empty()).then(|| RawSetting::of_topic_key(key, key.default, ConfigSource::Default));
    let mut values = broker_values(key, *levels).chain(default).map(|found| SourcedValue {
        value: to_topic_unit(found.text, found.unit),
        source: found.source,
        key: found.key.to_owned(),
    });
    Some(EffectiveSetting { name: key.topic_key.to_owned(), effective: values.next()?, overridden: values.collect() })
}

/// Converts a value to the topic key's unit. Text that is not a number is only trimmed.
fn to_topic_unit(text: &str, unit: ConfigUnit) -> String {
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
    use crate::format::metadata_record::{ConfigRecord, MetadataRecord, ResourceType};

    fn image(configs: &[(ResourceType, &str, &str, &str)]) -> MetadataImage {
        let mut image = MetadataImage::default();
        for (resource_type, name, key, value) in configs {
            image.apply(MetadataRecord::Config(ConfigRecord {
                resource_type: *resource_type,
                resource_name: (*name).to_owned(),
                key: (*key).to_owned(),
                value: Some((*value).to_owned()),
            }));
        }
        image
    }

    fn resolve(image: &MetadataImage, file: &[(&str, &str)]) -> Result<LogConfig, InvalidConfig> {
        let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        let server_properties = file.iter().map(owned).collect();
        let of_file = ConfigLevels { server_properties: &server_properties, ..ConfigLevels::default() };
        LogConfig::resolve("t", &ConfigLevels { image: Some(image), broker_id: Some(1), ..of_file })
    }

    const BROKER: ResourceType = ResourceType::Broker;
    const TOPIC: ResourceType = ResourceType::Topic;

    #[test]
    fn the_most_specific_level_wins() {
        let file = [("log.retention.hours", "2"), ("log.retention.minutes", "3")];
        let of = |configs: &[_]| {
            let found = resolve(&image(configs), &file).unwrap().retention_ms;
            (found.value, found.source, found.key)
        };
        let in_file = (180_000, ConfigSource::Static, "log.retention.minutes");
        assert_eq!(of(&[]), in_file);
        let all = (BROKER, "", "log.retention.ms", "4");
        let own = (BROKER, "1", "log.retention.ms", "-5");
        let topic = (TOPIC, "t", "retention.ms", "6");
        assert_eq!(of(&[all]), (4, ConfigSource::AllBrokers, "log.retention.ms"));
        assert_eq!(of(&[all, own]), (-1, ConfigSource::Broker, "log.retention.ms"));
        assert_eq!(of(&[all, own, topic]), (6, ConfigSource::Topic, "retention.ms"));
        assert_eq!(of(&[topic]), (6, ConfigSource::Topic, "retention.ms"));
    }

    #[test]
    fn reported_values_override_all_levels() {
        let image = image(&[(TOPIC, "t", "retention.ms", "6"), (TOPIC, "t", "retention.bytes", "7")]);
        let reported = ReportedConfig { value: "10800000".to_owned(), source: ConfigSource::Static };
        let reported = BTreeMap::from([("retention.ms".to_owned(), reported)]);
        let levels = ConfigLevels {
            reported: Some(&reported),
            image: Some(&image),
            broker_id: Some(1),
            ..ConfigLevels::default()
        };
        let found = LogConfig::resolve("t", &levels).unwrap();
        let ms = found.retention_ms;
        assert_eq!((ms.value, ms.source), (10_800_000, ConfigSource::Static));
        assert_eq!(found.retention_bytes.value, 7, "it told nothing of that");
    }

    #[test]
    fn keys_that_cannot_be_dynamic_are_stored_without_effect() {
        let configs = [(BROKER, "", "log.retention.hours", "1"), (BROKER, "", "retention.ms", "2")];
        let found = resolve(&image(&configs), &[]).unwrap();
        assert_eq!(found.retention_ms.source, ConfigSource::Default);
    }

    #[test]
    fn unset_keys_use_kafka_defaults() {
        let found = resolve(&image(&[]), &[]).unwrap();
        assert_eq!(found, LogConfig::default());
    }

    #[test]
    fn the_internal_segment_size_wins() {
        let configs = [(TOPIC, "t", "segment.bytes", "1048576"), (TOPIC, "t", "internal.segment.bytes", "20000")];
        let found = resolve(&image(&configs), &[]).unwrap();
        assert_eq!(found.segment_bytes.value, 20_000);
        assert_eq!(found.segment_bytes.key, "internal.segment.bytes");
    }

    #[test]
    fn a_value_that_kafka_refuses_names_its_level() {
        for (key, value) in [
            ("retention.ms", "-2"),
            ("segment.bytes", "13"),
            ("preallocate", "yes"),
            ("cleanup.policy", "keep"),
            ("min.cleanable.dirty.ratio", "1.5"),
        ] {
            let configs = [(TOPIC, "t", key, value)];
            let error = resolve(&image(&configs), &[]).unwrap_err();
            assert_eq!((error.key, error.origin), (key, ConfigSource::Topic));
        }
        let zero = [("log.retention.ms", "0")];
        assert!(resolve(&image(&[]), &zero).is_err());
    }

    #[test]
    fn policies_are_read_in_any_order_and_case() {
        for (text, wanted) in [
            ("delete", CleanupPolicy::Delete),
            ("Compact", CleanupPolicy::Compact),
            ("delete, compact", CleanupPolicy::CompactDelete),
            ("", CleanupPolicy::KeepAll),
        ] {
            let configs = [(TOPIC, "t", "cleanup.policy", text)];
            let found = resolve(&image(&configs), &[]).unwrap();
            assert_eq!(found.cleanup_policy.value, wanted, "{text:?}");
        }
    }

    #[test]
    fn all_levels_and_synonyms_are_listed_in_order() {
        let properties: BTreeMap<String, String> = [
            ("log.retention.hours", "2"),
            ("log.retention.minutes", "3"),
            ("log.message.timestamp.type", "LogAppendTime"),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into();
        let levels = ConfigLevels { broker_id: Some(1), server_properties: &properties, ..ConfigLevels::default() };
        let own = [("retention.ms", "9"), ("no.such.key", "x")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        let overrides = BTreeMap::from([("t".to_owned(), own.into())]);
        let table = SettingsTable::new(&levels, overrides, BTreeMap::new());
        let settings = table.topic_settings("t");
        let of = |name: &str| {
            let mut found = settings.iter().filter(|setting| setting.name == name);
            found.next().unwrap()
        };
        let words = |value: &SourcedValue| format!("{} {} {}", value.value, value.source, value.key);
        let retention = of("retention.ms");
        assert_eq!(words(&retention.effective), "9 topic retention.ms");
        let behind: Vec<String> = retention.overridden.iter().map(words).collect();
        assert_eq!(
            behind,
            [
                "180000 server.properties log.retention.minutes",
                "7200000 server.properties log.retention.hours",
                "604800000 default retention.ms"
            ]
        );
        assert_eq!(
            words(&of("message.timestamp.type").effective),
            "LogAppendTime server.properties log.message.timestamp.type"
        );
        // Topic overrides come first, including unknown keys.
        assert_eq!(settings[0].name, "no.such.key");
        assert_eq!(settings[1].name, "retention.ms");
        assert!(!settings.iter().any(|of| of.name == "internal.segment.bytes"));
        let other = table.topic_settings("u");
        let retention = other.iter().find(|of| of.name == "retention.ms").unwrap();
        assert_eq!(retention.effective.source, ConfigSource::Static);
    }

    #[test]
    fn reported_values_override_files() {
        let properties = BTreeMap::from([("log.retention.hours".to_owned(), "2".to_owned())]);
        let levels = ConfigLevels { broker_id: Some(1), server_properties: &properties, ..ConfigLevels::default() };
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
        let settings = SettingsTable::new(&levels, overrides, told).topic_settings("t");
        let of = |name: &str| {
            let setting = settings.iter().find(|of| of.name == name).unwrap();
            let values = std::iter::once(&setting.effective).chain(&setting.overridden);
            let words = values.map(|of| format!("{} {}", of.value, of.source));
            words.collect::<Vec<_>>().join(", ")
        };
        assert_eq!(of("retention.ms"), "60000 dynamic broker, 7200000 server.properties, 604800000 default");
        assert_eq!(of("retention.bytes"), "5 topic, -1 default");
        assert_eq!(of("new.key"), "1 default");
    }
}
