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
/// Topic keys that Kafka 4.0 removed.
const KEYS_REMOVED_IN_4: [&str; 3] =
    ["message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"];
/// The minimum `segment.bytes` since Kafka 4.0 (KIP-1030).
const MIN_SEGMENT_BYTES_SINCE_4: i64 = 1 << 20;

/// Returns one message fragment for each ineffective or invalid override of a topic.
pub(crate) fn misplaced_keys(topic: &str, levels: &ConfigLevels<'_>, version: KafkaVersion) -> Vec<String> {
    let mut overrides: BTreeMap<&str, &str> = BTreeMap::new();
    if let Some(image) = levels.image {
        overrides.extend(image.topic_configs(topic));
    }
    if let Some(named) = levels.named {
        overrides.extend(named.iter().map(|(key, value)| (key.as_str(), value.as_str())));
    }
    overrides.into_iter().filter_map(|(key, value)| topic_key_problem(key, value, version)).collect()
}

fn topic_key_problem(key: &str, value: &str, version: KafkaVersion) -> Option<String> {
    let is_4 = version >= KafkaVersion::new(4, 0, 0);
    if KEYS_REMOVED_IN_4.contains(&key) {
        return is_4.then(|| format!("{key} has no effect since 4.0"));
    }
    if key == ConfigKey::INTERNAL_SEGMENT_BYTES.topic {
        let known = version >= KafkaVersion::new(4, 1, 0);
        return (!known).then(|| format!("{key} has no effect before 4.1"));
    }
    if key == ConfigKey::SEGMENT_BYTES.topic && is_4 {
        let small = value.trim().parse().is_ok_and(|bytes: i64| bytes < MIN_SEGMENT_BYTES_SINCE_4);
        return small.then(|| format!("{key}={value} is below the minimum of 1048576 in Kafka 4.0"));
    }
    if key == ConfigKey::CLEANUP_POLICY.topic && value.trim().is_empty() {
        let known = version >= KafkaVersion::new(4, 2, 0);
        return (!known).then(|| format!("Kafka rejects an empty {key} before 4.2"));
    }
    ConfigKey::why_not_a_topic_key(key)
}

impl ConfigKey {
    /// Explains why no Kafka release has the topic setting `key`. Returns `None` for a valid key.
    pub(crate) fn why_not_a_topic_key(key: &str) -> Option<String> {
        let known = Self::ALL.iter().chain(Self::OTHERS).any(|of| of.topic == key)
            || OTHER_TOPIC_KEYS.contains(&key)
            || KEYS_REMOVED_IN_4.contains(&key)
            || key.starts_with("confluent.");
        if known {
            return None;
        }
        let meant = Self::ALL.iter().find(|of| of.broker.iter().any(|(broker, _)| *broker == key));
        Some(match meant {
            Some(of) => format!("{key} is a broker setting and has no effect on a topic: {}", of.topic),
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
    let mut wrong = Vec::new();
    for key in server_properties.keys() {
        if let Some(of) = broker_synonym(key) {
            wrong.push(format!("server.properties: {key} is a topic setting and has no effect there: {of}"));
        }
    }
    let own = broker_id.map(Some);
    for (image, id) in std::iter::once(None).chain(own).filter_map(|id| Some((image?, id))) {
        for (key, _) in image.broker_configs(id) {
            let whose = id.map_or_else(
                || "dynamic default of all brokers".to_owned(),
                |id| format!("dynamic config of broker {id}"),
            );
            if let Some(of) = broker_synonym(key) {
                wrong.push(format!("{whose}: {key} is a topic setting and has no effect there: {of}"));
            } else if let Some(first) = dynamic_synonym(key) {
                wrong.push(format!("{whose}: {key} cannot be set dynamically and has no effect: {first}"));
            }
        }
    }
    wrong
}

/// Returns the broker synonym of a topic key, if its name differs.
fn broker_synonym(key: &str) -> Option<&'static str> {
    let of = ConfigKey::ALL.iter().find(|of| of.topic == key)?;
    let (first, _) = of.broker.first()?;
    (*first != key).then_some(first)
}

/// Returns the key to use instead of a synonym that cannot be set dynamically.
fn dynamic_synonym(key: &str) -> Option<&'static str> {
    ConfigKey::ALL.iter().find_map(|of| {
        let (first, rest) = of.broker.split_first()?;
        rest.iter().any(|(other, _)| *other == key).then_some(first.0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(key: &str, value: &str, version: KafkaVersion) -> Vec<String> {
        let named = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        let levels = ConfigLevels { named: Some(&named), ..ConfigLevels::default() };
        misplaced_keys("t", &levels, version)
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
