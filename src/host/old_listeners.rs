//! Kafka 2 builds its listener from `host.name` and `port` if `listeners` is not set. Later releases ignore these keys.

use std::collections::BTreeMap;

use crate::terms::KafkaVersion;

/// Adds the `listeners` and `advertised.listeners` that Kafka `version` derives from older keys of `properties`.
pub(crate) fn derive_listeners(properties: &mut BTreeMap<String, String>, version: KafkaVersion) {
    if version.major >= 3 {
        return;
    }
    for (key, prefix) in [("listeners", ""), ("advertised.listeners", "advertised.")] {
        let own = |name: &str| properties.get(&format!("{prefix}{name}"));
        if properties.contains_key(key) || own("host.name").or(own("port")).is_none() {
            continue;
        }
        let value = |name: &str| own(name).or(properties.get(name)).map(|text| text.trim());
        let host = value("host.name").unwrap_or_default();
        let port = value("port").unwrap_or("9092");
        let listener = format!("PLAINTEXT://{host}:{port}");
        properties.insert(key.to_owned(), listener);
    }
}
