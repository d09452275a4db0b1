//! Resolves the log settings of each topic, with the level that set each value, and reports invalid ones.
//!
//! A *level* is a place that can set a value. In order of precedence, they are the topic's override, this broker's
//! dynamic config, the cluster-wide default, `server.properties` and Kafka's default.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::host::config_edits::ConfigEdits;
use crate::host::topics::ReportedSettings;
use crate::host::{Host, TopicSettings};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::{
    ConfigKey, ConfigLevels, ConfigSource, EffectiveSetting, InvalidConfig, LogConfig, MetadataImage, ReportedConfig,
    SettingsTable, misplaced_broker_keys, misplaced_topic_keys,
};
use crate::plan::retention::{BrokerRules, cleaner_map_keys};
use crate::settings::Overrides;
use crate::terms::{KafkaVersion, TopicPartition};

/// All levels of a broker's log settings.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct EffectiveConfig {
    image: Option<Arc<MetadataImage>>,
    /// The overrides from `--topic-config`, by topic.
    file_overrides: BTreeMap<String, Overrides>,
    server_properties: BTreeMap<String, String>,
    broker_id: Option<i32>,
    version: KafkaVersion,
    /// The values in effect, as reported by a running broker.
    pub(super) reported: ReportedSettings,
    /// Whether `reported` is derived from the answers of other brokers.
    pub(super) from_other_brokers: bool,
    has_server_properties: bool,
    /// Whether `server.properties` has changes that the running broker may not use.
    pub(super) has_unknown_edits: bool,
}

impl EffectiveConfig {
    /// Collects the levels of a broker, with `server.properties` as it is on disk.
    pub(crate) fn new(host: &Host, topics: &TopicSettings) -> Self {
        Self {
            image: topics.image.clone(),
            file_overrides: topics.file_overrides.clone(),
            server_properties: host.candidate.broker.properties.clone(),
            broker_id: host.node_id(),
            version: host.version.version,
            reported: ReportedSettings::new(),
            from_other_brokers: false,
            has_server_properties: host.candidate.broker.path.is_some(),
            has_unknown_edits: false,
        }
    }

    /// Works like [`Self::new`], without the edits that the running broker has not read.
    pub(crate) fn in_effect(host: &Host, topics: &TopicSettings) -> Self {
        Self::new(host, topics).without_edits(host.config_edits())
    }

    /// Adds the settings that the running broker reports. They take precedence over all other levels.
    #[must_use]
    pub(crate) fn with_reported(self, reported: ReportedSettings) -> Self {
        Self { reported, ..self }
    }

    /// Leaves out the edits of `server.properties` that the running broker has not read.
    #[must_use]
    pub(crate) fn without_edits(mut self, edits: ConfigEdits) -> Self {
        match edits {
            ConfigEdits::Unchanged => {}
            ConfigEdits::Unknown => {
                self.has_server_properties = false;
                self.has_unknown_edits = true;
            }
            ConfigEdits::Compared { in_effect, .. } => self.server_properties = in_effect,
        }
        self
    }

    /// Stops counting `server.properties` as evidence if the log dirs belong to a broker with a different id.
    #[must_use]
    pub(crate) fn for_log_dirs_of(mut self, node_id: Option<i32>) -> Self {
        self.has_server_properties &= node_id.is_none_or(|id| self.broker_id == Some(id));
        self
    }

    /// Adds the settings that other brokers reported while this one is down.
    ///
    /// Topic overrides and cluster-wide defaults are the same on every broker, and they replace those of the local
    /// metadata log, which may be stale. The other broker's own settings say nothing about this one and are dropped.
    #[must_use]
    pub(crate) fn with_other_brokers(self, answers: &ReportedSettings) -> Self {
        let local = SettingsTable::new(&self.levels(""), BTreeMap::new(), ReportedSettings::new()).topic_settings("");
        let mut reported = ReportedSettings::new();
        for (topic, answers) in answers {
            // The topic is skipped if its retention cannot be derived. The other broker's own dynamic config hides the
            // cluster-wide default, and this host has no metadata log to look it up in.
            let hides_default = |answer: &ReportedConfig| answer.source == ConfigSource::Broker;
            let retention_keys = ["retention.ms", "retention.bytes", "cleanup.policy"];
            if self.image.is_none() && retention_keys.iter().filter_map(|key| answers.get(*key)).any(hides_default) {
                continue;
            }
            let in_effect = answers.iter().filter_map(|(key, answer)| {
                let value = value_on_this_broker(answer, local.iter().find(|setting| setting.name == *key))?;
                // Without `server.properties`, a static or default value is a guess, so `--topic-config` wins.
                let is_assumed = !self.has_server_properties && value.source >= ConfigSource::Static;
                let in_file = self.file_overrides.get(topic).is_some_and(|overrides| overrides.contains_key(key));
                (!(is_assumed && in_file)).then(|| (key.clone(), value))
            });
            reported.insert(topic.clone(), in_effect.collect());
        }
        Self { reported, from_other_brokers: true, ..self }
    }

    pub(crate) fn has_server_properties(&self) -> bool {
        self.has_server_properties
    }

    /// Checks whether a value of this level comes from a `server.properties` that the running broker may not have read.
    /// That includes a default, because the edit may have removed the key.
    pub(crate) fn may_be_edited(&self, source: ConfigSource) -> bool {
        self.has_unknown_edits && matches!(source, ConfigSource::Static | ConfigSource::Default)
    }

    /// Returns the broker's static and dynamic settings whose keys start with `prefix`.
    pub(crate) fn broker_settings_with_prefix(&self, prefix: &str) -> BTreeMap<&str, &str> {
        let dynamic = |id| self.image.iter().flat_map(move |image| image.broker_configs(id));
        pairs(&self.server_properties)
            .chain(dynamic(None))
            .chain(dynamic(self.broker_id))
            .filter(|(key, _)| key.starts_with(prefix))
            .collect()
    }

    /// Returns the settings of a topic whose keys start with `prefix`.
    pub(crate) fn topic_settings_with_prefix<'a>(&'a self, topic: &'a str, prefix: &str) -> BTreeMap<&'a str, &'a str> {
        let in_image = self.image.iter().flat_map(|image| image.topic_configs(topic));
        let live = self.reported.get(topic).into_iter().flatten();
        in_image
            .chain(self.file_overrides.get(topic).into_iter().flat_map(pairs))
            .chain(live.map(|(key, setting)| (key.as_str(), setting.value.as_str())))
            .filter(|(key, _)| key.starts_with(prefix))
            .collect()
    }

    /// Returns the log settings of a topic. If a value is invalid, returns Kafka's defaults and the error.
    pub(crate) fn for_topic(&self, topic: &str) -> (LogConfig, Option<InvalidConfig>) {
        match LogConfig::resolve(topic, &self.levels(topic)) {
            Ok(config) => (config, None),
            Err(error) => (LogConfig::default(), Some(error)),
        }
    }

    /// Returns every known setting of every topic, with the levels that set it.
    pub(crate) fn settings_table(&self) -> SettingsTable {
        let mut overrides: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
        let image = self.image.as_deref();
        for (topic, _) in image.iter().flat_map(|image| image.topics()) {
            let stored = image.iter().flat_map(|image| image.topic_configs(topic));
            let stored: BTreeMap<String, String> =
                stored.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
            if !stored.is_empty() {
                overrides.insert(topic.to_owned(), stored);
            }
        }
        for (topic, from_file) in &self.file_overrides {
            overrides.entry(topic.clone()).or_default().extend(from_file.clone());
        }
        let mut reported = self.reported.clone();
        if self.from_other_brokers {
            for settings in reported.values_mut() {
                settings.retain(|_, setting| !self.may_be_edited(setting.source));
            }
        }
        SettingsTable::new(&self.levels(""), overrides, reported).without_levels(|source| self.may_be_edited(source))
    }

    /// Returns the levels that apply to `topic`. The empty name gives those of the broker alone.
    fn levels<'a>(&'a self, topic: &str) -> ConfigLevels<'a> {
        ConfigLevels {
            reported: self.reported.get(topic),
            image: self.image.as_deref(),
            broker_id: self.broker_id,
            operator_overrides: self.file_overrides.get(topic),
            server_properties: &self.server_properties,
        }
    }

    /// Returns the broker's own settings that affect retention.
    pub(crate) fn broker_rules(&self) -> BrokerRules {
        let text = |key: &str| self.server_properties.get(key).map(String::as_str);
        let boolean = |key: &str, default: bool| text(key).map_or(default, |text| text.eq_ignore_ascii_case("true"));
        let defaults = BrokerRules::default();
        BrokerRules {
            cleaner_enabled: boolean("log.cleaner.enable", defaults.cleaner_enabled),
            remote_storage: boolean("remote.log.storage.system.enable", defaults.remote_storage),
            check_interval_ms: text("log.retention.check.interval.ms")
                .and_then(|text| text.parse().ok())
                .unwrap_or(defaults.check_interval_ms),
            cleaner_map_keys: self.cleaner_map_keys(),
        }
    }

    /// Returns how many keys the map of a cleaner thread holds, by the broker's static and dynamic settings.
    fn cleaner_map_keys(&self) -> i64 {
        let text = |key: &str| {
            let image = self.image.as_deref();
            let this_broker = image.and_then(|image| image.broker_config(self.broker_id, key));
            let all_brokers = image.and_then(|image| image.broker_config(None, key));
            let from_file = self.server_properties.get(key).map(String::as_str);
            this_broker.or(all_brokers).or(from_file).map(str::trim)
        };
        let integer = |key: &str, default: i64| text(key).and_then(|text| text.parse().ok()).unwrap_or(default);
        let load_factor = text("log.cleaner.io.buffer.load.factor").and_then(|text| text.parse().ok());
        // The fallbacks are Kafka's defaults.
        cleaner_map_keys(
            integer("log.cleaner.dedupe.buffer.size", 128 << 20),
            integer("log.cleaner.threads", 1),
            load_factor.unwrap_or(0.9),
        )
    }

    /// Checks whether this broker is the only in-sync replica of a partition, and `min.insync.replicas` lets the high
    /// watermark follow the log end offset. A stopped 4.x broker has moved from the ISR to the ELR and returns from
    /// there. Returns `false` if the metadata does not say.
    pub(crate) fn is_sole_in_sync(&self, partition: &TopicPartition) -> bool {
        let Some((image, id)) = self.image.as_deref().zip(self.broker_id) else {
            return false;
        };
        image.partition(partition).is_some_and(|state| {
            let one_is_enough = || {
                let min_isr = self.for_topic(&partition.topic).0.min_insync_replicas;
                let is_known = min_isr.source != ConfigSource::Default || self.has_server_properties;
                is_known && !self.may_be_edited(min_isr.source) && min_isr.value <= 1
            };
            state.leader_candidates() == [id] && (state.replicas.len() == 1 || one_is_enough())
        })
    }

    /// Returns findings about invalid values and misplaced keys, for the broker and these topics.
    pub(crate) fn findings<'a>(&self, topics: impl IntoIterator<Item = &'a str>) -> Vec<Finding> {
        let mut findings = Vec::new();
        let finding = |text: String| Finding::new(FindingCode::TopicConfigUnknown, Severity::Warning, text);
        for topic in topics {
            // The check of the `--topic-config` file reports its own mistakes, with line numbers.
            let from_file = self.file_overrides.get(topic);
            let is_from_file =
                |error: &InvalidConfig| from_file.is_some_and(|values| values.get(error.key) == Some(&error.value));
            let (_, error) = self.for_topic(topic);
            if let Some(error) = error.filter(|error| !is_from_file(error)) {
                let text = format!("topic {topic}: {error}. Kafka's defaults were used instead.");
                let next = "Set a valid value, or pass the topic's settings with --topic-config FILE.";
                findings.push(finding(text).next(next));
            }
            let mut valid = from_file.cloned().unwrap_or_default();
            valid.retain(|key, _| ConfigKey::why_not_a_topic_key(key).is_none());
            let levels = ConfigLevels { operator_overrides: Some(&valid), ..self.levels(topic) };
            for text in misplaced_topic_keys(topic, &levels, self.version) {
                findings.push(finding(format!("topic {topic}: {text}")));
            }
        }
        let of_broker = misplaced_broker_keys(self.image.as_deref(), self.broker_id, &self.server_properties);
        findings.extend(of_broker.into_iter().map(finding));
        findings
    }
}

fn pairs(map: &BTreeMap<String, String>) -> impl Iterator<Item = (&str, &str)> {
    map.iter().map(|(key, value)| (key.as_str(), value.as_str()))
}

/// Returns the value that this broker uses, given another broker's `answer` and this broker's own levels for the key.
///
/// Only a topic override or a cluster-wide default in the answer applies here too. The local copy of the cluster-wide
/// default may be stale, so it counts only if the other broker's own dynamic config hides the current one.
fn value_on_this_broker(answer: &ReportedConfig, local: Option<&EffectiveSetting>) -> Option<ReportedConfig> {
    let is_shared = matches!(answer.source, ConfigSource::Topic | ConfigSource::AllBrokers);
    let hides_cluster_default = answer.source == ConfigSource::Broker;
    let levels = local.into_iter().flat_map(|local| std::iter::once(&local.effective).chain(&local.overridden));
    let own = levels
        .filter(|level| level.source != ConfigSource::AllBrokers || hides_cluster_default)
        .map(|level| ReportedConfig { value: level.value.clone(), source: level.source });
    let shared = is_shared.then(|| answer.clone());
    shared.into_iter().chain(own).min_by_key(|value| value.source)
}

#[cfg(test)]
mod tests {
    use ConfigSource::{AllBrokers, Broker, Default, Static, Topic};

    use super::*;
    use crate::metadata::SourcedValue;

    /// Returns which value counts: "theirs" or "ours", with its level.
    fn winner(theirs: ConfigSource, ours: &[ConfigSource]) -> (String, ConfigSource) {
        let mut levels =
            ours.iter().map(|source| SourcedValue { value: "ours".to_owned(), source: *source, key: String::new() });
        let local =
            EffectiveSetting { name: String::new(), effective: levels.next().unwrap(), overridden: levels.collect() };
        let answer = ReportedConfig { value: "theirs".to_owned(), source: theirs };
        let value = value_on_this_broker(&answer, Some(&local)).unwrap();
        (value.value, value.source)
    }

    #[test]
    fn only_shared_levels_of_another_broker_count() {
        for (theirs, ours, whose, level) in [
            (Topic, &[Broker, Static][..], "theirs", Topic),
            (AllBrokers, &[AllBrokers, Static], "theirs", AllBrokers),
            (AllBrokers, &[Broker, Static], "ours", Broker),
            (Broker, &[AllBrokers, Static], "ours", AllBrokers),
            (Static, &[Default], "ours", Default),
            // The cluster-wide default was removed after this broker stopped.
            (Static, &[AllBrokers, Static], "ours", Static),
        ] {
            assert_eq!(winner(theirs, ours), (whose.to_owned(), level), "{theirs:?} {ours:?}");
        }
    }
}
