//! Finds the value that a topic inherits from the brokers once it has none of its own.
//!
//! A topic's config lists only the broker key with the same unit. So it lacks `log.retention.hours`, from which most
//! topics inherit `retention.ms`.

use std::collections::BTreeMap;

use crate::client::{Client, ConfigEntry, ConfigResource, Recipient};
use crate::cluster::{ConfigKey, ConfigLevels, ConfigPhase, ConfigSource, SettingsTable};
use crate::plan::KeyChange;

/// Completes `values`, a topic's config, with the inherited value of each key that `changes` remove.
///
/// If a broker does not answer, the value stays as the topic's config has reported it, which may be unknown.
pub(super) async fn resolve_inherited(
    client: &Client,
    values: &mut BTreeMap<String, ConfigEntry>,
    changes: &[KeyChange],
) {
    let is_removed =
        |key: &&ConfigKey| changes.iter().any(|change| change.key == key.topic && change.removes_own_value());
    let keys: Vec<&ConfigKey> = ConfigKey::ALL.iter().filter(is_removed).collect();
    let names: Vec<&str> = keys.iter().flat_map(|key| key.broker).map(|(name, _)| *name).collect();
    if names.is_empty() {
        return;
    }
    let mut brokers = Vec::new();
    for id in client.brokers() {
        match broker_values(client, id, &names).await {
            Some(properties) => brokers.push(properties),
            None => return,
        }
    }
    for key in keys {
        let each: Option<Vec<String>> = brokers.iter().map(|properties| inherited_from(properties, key)).collect();
        if let (Some(entry), Some(each)) = (values.get_mut(key.topic), each) {
            entry.weaker = strictest(key, each);
        }
    }
}

async fn broker_values(client: &Client, id: i32, names: &[&str]) -> Option<BTreeMap<String, String>> {
    let resource = ConfigResource::Broker(id);
    let found = client.configs(Recipient::Broker(id), std::slice::from_ref(&resource), names).await;
    let entries = found.ok()?.remove(&resource)?.ok()?;
    Some(entries.into_iter().filter_map(|(name, entry)| Some((name, entry.value?))).collect())
}

/// Returns the value of `key` that a broker's reported `properties` give a topic. Kafka's default is no evidence.
fn inherited_from(properties: &BTreeMap<String, String>, key: &ConfigKey) -> Option<String> {
    let levels = ConfigLevels {
        told: None,
        image: None,
        broker_id: None,
        named: None,
        server_properties: properties,
        moment: ConfigPhase::Running,
    };
    let settings = SettingsTable::new(&levels, BTreeMap::new(), BTreeMap::new()).of("");
    let setting = settings.into_iter().find(|setting| setting.name == key.topic)?.in_force;
    (setting.source != ConfigSource::Default).then_some(setting.value)
}

/// Returns the value that all brokers have. Of different retention limits, it returns the one that deletes the most.
fn strictest(key: &ConfigKey, values: Vec<String>) -> Option<String> {
    if ![ConfigKey::RETENTION_MS, ConfigKey::RETENTION_BYTES].contains(key) {
        return crate::plan::preflight::agreed(values);
    }
    let limits: Vec<i64> = values.iter().map(|value| value.parse().ok()).collect::<Option<_>>()?;
    // A negative limit means none.
    let lowest = limits.into_iter().min_by_key(|limit| u64::try_from(*limit).unwrap_or(u64::MAX))?;
    Some(lowest.max(-1).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn retention(brokers: &[&[(&str, &str)]]) -> Option<String> {
        let key = ConfigKey::RETENTION_MS;
        let each = brokers.iter().map(|pairs| {
            let properties = pairs.iter().map(|(name, value)| (format!("log.retention.{name}"), (*value).to_owned()));
            inherited_from(&properties.collect(), &key)
        });
        strictest(&key, each.collect::<Option<_>>()?)
    }

    #[test]
    fn the_finest_unit_of_a_broker_and_the_lowest_limit_of_all_brokers_count() {
        assert_eq!(retention(&[&[("hours", "168")]]).unwrap(), "604800000");
        assert_eq!(retention(&[&[("hours", "168"), ("minutes", "2")]]).unwrap(), "120000");
        assert_eq!(retention(&[&[("hours", "168"), ("minutes", "2"), ("ms", "5")]]).unwrap(), "5");
        assert_eq!(retention(&[&[("hours", "-1")]]).unwrap(), "-1");
        assert_eq!(retention(&[&[("hours", "-1")], &[("hours", "1")], &[("hours", "2")]]).unwrap(), "3600000");
        assert_eq!(retention(&[&[("hours", "1")], &[]]), None);
    }
}
