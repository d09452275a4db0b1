//! Finds config keys that have no effect: broker keys on a topic, topic keys on a broker, and keys of another Kafka
//! release.

use std::collections::BTreeMap;

use super::config_key::ConfigKey;
use super::image::MetadataImage;
use super::log_config::ConfigLevels;
use crate::terms::KafkaVersion;

/// Valid topic keys that have no [`ConfigKey`]. They are listed so that they are not reported as unknown.
const OTHER_TOPIC_KEYS: [&str; 9] = [
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.zstd.level",
    "errors.deadletterqueue.group.enable",
    "follower.replication.throttled.replicas",
    "leader.replication.throttled.replicas",
    "remote.copy.lag.bytes",
    "remote.copy.lag.ms",
    "remote.log.delete.on.disable",
];
const KEYS_REMOVED_IN_4: [&str; 3] =
    ["message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"];
/// The minimum `segment.bytes` since Kafka 4.0 (KIP-1030).
const MIN_SEGMENT_BYTES_SINCE_4: i64 = 1 << 20;

/// Returns one message fragment for each ineffective or invalid override of a topic.
pub(crate) fn misplaced_topic_keys(topic: &str, levels: &ConfigLevels<'_>, version: KafkaVersion) -> Vec<String> {
    let mut overrides: BTreeMap<&str, &str> = BTreeMap::new();
    if let Some(image) = levels.image {
        overrides.extend(image.topic_configs(topic));
    }
    if let Some(from_operator) = levels.operator_overrides {
        overrides.extend(from_operator.iter().map(|(key, value)| (key.as_str(), value.as_str())));
    }
    overrides.into_iter().filter_map(|(key, value)| topic_key_problem(key, value, version)).collect()
}

fn topic_key_problem(key: &str, value: &str, version: KafkaVersion) -> Option<String> {
    let is_since_4 = version >= KafkaVersion::new(4, 0, 0);
    if KEYS_REMOVED_IN_4.contains(&key) {
        return is_since_4.then(|| format!("{key} has no effect since 4.0"));
    }
    if key == ConfigKey::INTERNAL_SEGMENT_BYTES.topic_key {
        let is_supported = version >= KafkaVersion::new(4, 1, 0);
        return (!is_supported).then(|| format!("{key} has no effect before 4.1"));
    }
    if key == ConfigKey::SEGMENT_BYTES.topic_key && is_since_4 {
        let is_too_small = value.trim().parse().is_ok_and(|bytes: i64| bytes < MIN_SEGMENT_BYTES_SINCE_4);
        return is_too_small.then(|| format!("{key}={value} is below the minimum of 1048576 in Kafka 4.0"));
    }
    if key == ConfigKey::CLEANUP_POLICY.topic_key && value.trim().is_empty() {
        let is_supported = version >= KafkaVersion::new(4, 2, 0);
        return (!is_supported).then(|| format!("Kafka rejects an empty {key} before 4.2"));
    }
    ConfigKey::why_not_a_topic_key(key)
}

impl ConfigKey {
    /// Explains why no Kafka release has the topic setting `key`. Returns `None` for a valid key.
    pub(crate) fn why_not_a_topic_key(key: &str) -> Option<String> {
        let is_valid = Self::USED_FOR_DECISIONS.iter().chain(Self::DISPLAY_ONLY).any(|config| config.topic_key == key)
            || OTHER_TOPIC_KEYS.contains(&key)
            || KEYS_REMOVED_IN_4.contains(&key)
            || key.starts_with("confluent.");
        if is_valid {
            return None;
        }
        let intended =
            Self::USED_FOR_DECISIONS.iter().find(|config| config.broker_keys.iter().any(|(broker, _)| *broker == key));
        Some(match intended {
            Some(config) => format!("{key} is a broker setting and has no effect on a topic: {}", config.topic_key),
            None => format!("{} is not a topic setting and has no effect", key.escape_debug()),
        })
    }
}

/// Returns one message for each ineffective key in a broker's dynamic configs or `server.properties`.
pub(crate) fn misplaced_broker_keys(
    image: Option<&MetadataImage>,
    broker_id: Option<i32>,
    server_properties: &BTreeMap<String, String>,
) -> Vec<String> {
    let mut messages = Vec::new();
    for key in server_properties.keys() {
        if let Some(broker_key) = broker_synonym(key) {
            messages.push(format!("server.properties: {key} is a topic setting and has no effect there: {broker_key}"));
        }
    }
    let Some(image) = image else { return messages };
    // `None` stands for the default of all brokers.
    for id in std::iter::once(None).chain(broker_id.map(Some)) {
        for (key, _) in image.broker_configs(id) {
            let level = id.map_or_else(
                || "dynamic default of all brokers".to_owned(),
                |id| format!("dynamic config of broker {id}"),
            );
            if let Some(broker_key) = broker_synonym(key) {
                messages.push(format!("{level}: {key} is a topic setting and has no effect there: {broker_key}"));
            } else if let Some(dynamic_key) = dynamic_synonym(key) {
                messages.push(format!("{level}: {key} cannot be set dynamically and has no effect: {dynamic_key}"));
            }
        }
    }
    messages
}

/// Returns the broker synonym of a topic key, if its name differs.
fn broker_synonym(key: &str) -> Option<&'static str> {
    let config = ConfigKey::USED_FOR_DECISIONS.iter().find(|config| config.topic_key == key)?;
    let (broker_key, _) = config.broker_keys.first()?;
    (*broker_key != key).then_some(broker_key)
}

/// Returns the key to use instead of a synonym that cannot be set dynamically.
fn dynamic_synonym(key: &str) -> Option<&'static str> {
    ConfigKey::USED_FOR_DECISIONS.iter().find_map(|config| {
        let ((dynamic_key, _), rest) = config.broker_keys.split_first()?;
        rest.iter().any(|(other, _)| *other == key).then_some(*dynamic_key)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(key: &str, value: &str, version: KafkaVersion) -> Vec<String> {
        let named = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        let levels = ConfigLevels { operator_overrides: Some(&named), ..ConfigLevels::default() };
        misplaced_topic_keys("t", &levels, version)
    }

    #[test]
    fn a_broker_key_on_a_topic_suggests_the_topic_key() {
        let newest = KafkaVersion::NEWEST_KNOWN;
        let found = of("log.retention.ms", "5", newest);
        assert_eq!(found, ["log.retention.ms is a broker setting and has no effect on a topic: retention.ms"]);
        let found = of("log.retention.hours", "5", newest);
        assert!(found[0].ends_with(": retention.ms"), "{found:?}");
        assert_eq!(of("retention.ms", "5", newest), [""; 0]);
        assert_eq!(of("compression.type", "lz4", newest), [""; 0]);
        assert!(of("retention.hours", "5", newest)[0].contains("is not a topic setting"));
    }

    #[test]
    fn a_release_knows_its_own_keys_and_values() {
        let old = KafkaVersion::new(3, 9, 1);
        let new = KafkaVersion::new(4, 4, 0);
        for (key, value, wrong_in) in [
            ("message.format.version", "3.0", new),
            ("segment.bytes", "100000", new),
            ("internal.segment.bytes", "100000", old),
            ("cleanup.policy", "", old),
        ] {
            let right_in = if wrong_in == old { new } else { old };
            assert_eq!(of(key, value, wrong_in).len(), 1, "{key}");
            assert_eq!(of(key, value, right_in), [""; 0], "{key}");
        }
    }

    #[test]
    fn a_topic_key_on_a_broker_is_reported() {
        let file = BTreeMap::from([
            ("retention.ms".to_owned(), "5".to_owned()),
            ("min.insync.replicas".to_owned(), "2".to_owned()),
            ("log.retention.hours".to_owned(), "2".to_owned()),
        ]);
        let found = misplaced_broker_keys(None, None, &file);
        assert_eq!(
            found,
            ["server.properties: retention.ms is a topic setting and has no effect there: \
                 log.retention.ms"]
        );
    }
}
