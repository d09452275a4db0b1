//! Resolves `mm2.properties` into the configuration of each flow (`MirrorMakerConfig`) and of each cluster's admin
//! client. A *flow* copies one source cluster to one target.
//!
//! Flow `S->T` gets, from lowest to highest precedence: the top-level keys that the connectors define; `S.*` and `T.*`
//! as `source.cluster.*` and `target.cluster.*`; and `S->T.*`. Other top-level keys do not reach it.
//!
//! [`MirrorProperties`] masks the settings that may be secrets, so that they are never shown, stored or exported.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::deployment::FAILURE_KEY_SUFFIX;
use super::filter::split_list;
use crate::format::harmless::{HIDDEN, may_hold_secret, redacted_setting};
use crate::format::properties::{Properties, Property};
use crate::terms::Order;

/// The top-level keys that reach every flow: those of MirrorMaker 2's connectors, and Connect's generic connector keys.
pub(super) const FLOW_KEYS: &[&str] = &[
    "enabled",
    "topics",
    "topics.exclude",
    "topics.blacklist",
    "groups",
    "groups.exclude",
    "groups.blacklist",
    "topic.filter.class",
    "group.filter.class",
    "config.property.filter.class",
    "config.properties.exclude",
    "config.properties.blacklist",
    "replication.factor",
    "offset-syncs.topic.replication.factor",
    "offset-syncs.topic.location",
    "checkpoints.topic.replication.factor",
    "heartbeats.topic.replication.factor",
    "heartbeats.replication.enabled",
    "emit.offset-syncs.enabled",
    "emit.heartbeats.enabled",
    "emit.heartbeats.interval.seconds",
    "emit.checkpoints.enabled",
    "emit.checkpoints.interval.seconds",
    "sync.group.offsets.enabled",
    "sync.group.offsets.interval.seconds",
    "refresh.topics.enabled",
    "refresh.topics.interval.seconds",
    "refresh.groups.enabled",
    "refresh.groups.interval.seconds",
    "sync.topic.configs.enabled",
    "sync.topic.configs.interval.seconds",
    "sync.topic.acls.enabled",
    "sync.topic.acls.interval.seconds",
    "offset.lag.max",
    "consumer.poll.timeout.ms",
    "admin.timeout.ms",
    "forwarding.admin.class",
    "use.incremental.alter.configs",
    "add.source.alias.to.metrics",
    "metric.names.formats",
    "metric.reporters",
    "security.protocol",
    "name",
    "connector.class",
    "tasks.max",
    "tasks.max.enforce",
    "key.converter",
    "value.converter",
    "header.converter",
    "config.action.reload",
    "transforms",
    "predicates",
    "errors.retry.timeout",
    "errors.retry.delay.max.ms",
    "errors.tolerance",
    "errors.log.enable",
    "errors.log.include.messages",
    "topic.creation.groups",
    "exactly.once.support",
    "transaction.boundary",
    "transaction.boundary.interval.ms",
    "offsets.storage.topic",
];
/// The prefixes of top-level keys that reach every flow.
const TOP_LEVEL_PREFIXES: &[&str] = &["config.providers", "replication.policy", "ssl.", "sasl."];
/// The prefixes of cluster-level keys that address one kind of client.
const CLIENT_KINDS: &[&str] = &["producer", "consumer", "admin"];

/// The settings that krescue evaluates besides `FLOW_KEYS`. They are not masked, because it needs their exact values.
const EVALUATED_KEYS: [&str; 19] = [
    "bootstrap.servers",
    "cluster.alias",
    "clusters",
    "compression.type",
    "connectors",
    "dedicated.mode.enable.internal.rest",
    "exactly.once.source.support",
    "group.id",
    "internal.topic.separator.enabled",
    "isolation.level",
    "max.request.size",
    "offset.flush.interval.ms",
    "replication.policy.class",
    "replication.policy.separator",
    FAILURE_KEY_SUFFIX,
    "storage.replication.factor",
    "storage.topic",
    "topic.blacklist",
    "use.defaults.from",
];

/// A setting's value, with its line if it comes from a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigValue {
    /// The value as written, including trailing spaces.
    pub value: String,
    /// The line, from 1.
    pub line: Option<usize>,
}

/// A property, with the lines of any earlier assignments of its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MirrorProperty {
    pub key: String,
    /// The effective value.
    pub value: String,
    /// Its line, from 1.
    pub line: usize,
    /// Lines that set the key before, without effect.
    pub earlier_lines: Vec<usize>,
    /// Whether a single backslash before `.`, `-`, `d`, `s` or `w` was dropped, as Java drops it.
    pub lost_backslash: bool,
}

/// The properties of a file, each key once.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MirrorProperties {
    /// The file, as it was named.
    pub file: String,
    /// The properties in the order of their keys.
    pub properties: Vec<MirrorProperty>,
}

impl MirrorProperties {
    /// Collects the parsed `properties` of `file`, with secrets masked. `text` is the file's raw content.
    pub fn new(file: impl Into<String>, properties: &Properties, text: &[u8]) -> Self {
        let lines: Vec<&[u8]> = text.split(|byte| *byte == b'\n').collect();
        let mut by_key: BTreeMap<&str, MirrorProperty> = BTreeMap::new();
        for entry in &properties.entries {
            let mut earlier_lines = Vec::new();
            if let Some(overridden) = by_key.remove(entry.key.as_str()) {
                earlier_lines = overridden.earlier_lines;
                earlier_lines.push(overridden.line);
            }
            let (key, value) = mask_property((entry.key.clone(), entry.value.clone()));
            let lost_backslash = loses_backslash(&lines, entry.line);
            by_key.insert(&entry.key, MirrorProperty { key, value, line: entry.line, earlier_lines, lost_backslash });
        }
        // Sort again, because `mask_property` may have replaced a key, and `get` does a binary search.
        let mut properties: Vec<MirrorProperty> = by_key.into_values().collect();
        properties.order_by(|a, b| a.key.cmp(&b.key));
        Self { file: file.into(), properties }
    }

    pub fn get(&self, key: &str) -> Option<&MirrorProperty> {
        let index = self.properties.binary_search_by(|property| property.key.as_str().cmp(key)).ok()?;
        self.properties.get(index)
    }

    /// Returns the value of `key` without the spaces around it.
    pub(super) fn value(&self, key: &str) -> Option<&str> {
        self.get(key).map(|property| property.value.trim())
    }

    pub(super) fn file_and_line(&self, line: usize) -> String {
        format!("{}:{line}", self.file)
    }

    /// Returns the aliases in the order of the file, each once.
    pub(crate) fn cluster_aliases(&self) -> Vec<String> {
        let list = self.get("clusters").map_or("", |property| property.value.as_str());
        let mut seen = BTreeSet::new();
        split_list(list).into_iter().filter(|alias| seen.insert(alias.clone())).collect()
    }

    /// Returns a cluster's `bootstrap.servers`: its own, else the top level's.
    pub fn bootstrap_servers(&self, alias: &str) -> Option<&MirrorProperty> {
        self.get(&format!("{alias}.bootstrap.servers")).or_else(|| self.get("bootstrap.servers"))
    }

    /// Returns the connector configuration of flow `source->target`. The default `enabled=false` is not included.
    pub(crate) fn connector_config(&self, source: &str, target: &str) -> BTreeMap<String, ConfigValue> {
        let mut config = BTreeMap::new();
        let mut put = |key: String, property: &MirrorProperty| {
            let value = ConfigValue { value: property.value.clone(), line: Some(property.line) };
            config.insert(key, value);
        };
        for property in &self.properties {
            if reaches_every_flow(&property.key) {
                put(property.key.clone(), property);
            }
        }
        for (alias, role) in [(source, "source"), (target, "target")] {
            for (key, property) in self.under_prefix(&format!("{alias}.")) {
                let is_for_client = CLIENT_KINDS.iter().any(|client| key.starts_with(client));
                let infix = if is_for_client { "" } else { "cluster." };
                put(format!("{role}.{infix}{key}"), property);
            }
        }
        for (key, property) in self.under_prefix(&format!("{source}->{target}.")) {
            put(key.to_owned(), property);
        }
        config
    }

    /// Returns the properties whose key starts with `prefix`, with the prefix removed.
    pub fn under_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a MirrorProperty)> {
        self.properties.iter().filter_map(move |property| Some((property.key.strip_prefix(prefix)?, property)))
    }

    /// Returns whether the workers of a dedicated MirrorMaker 2 can reach each other.
    pub(super) fn has_internal_rest(&self) -> bool {
        self.is_true_untrimmed("dedicated.mode.enable.internal.rest") == Some(true)
    }

    /// Returns whether `key` is `true` as MirrorMaker 2 reads it to decide which flows get a worker: case is ignored,
    /// but spaces are not trimmed. Returns `None` if the key is not set.
    pub(crate) fn is_true_untrimmed(&self, key: &str) -> Option<bool> {
        self.get(key).map(|property| property.value.eq_ignore_ascii_case("true"))
    }
}

/// Returns whether Java drops a backslash that looks like a regex escape, in line `first` or its continuation lines.
fn loses_backslash(lines: &[&[u8]], first: usize) -> bool {
    for line in lines.iter().skip(first.saturating_sub(1)) {
        let mut bytes = line.trim_ascii_end().iter().copied();
        let mut continued = false;
        while let Some(byte) = bytes.next() {
            if byte == b'\\' {
                match bytes.next() {
                    Some(b'.' | b'-' | b'd' | b's' | b'w') => return true,
                    Some(_) => {}
                    None => continued = true,
                }
            }
        }
        if !continued {
            break;
        }
    }
    false
}

pub(crate) fn reaches_every_flow(key: &str) -> bool {
    FLOW_KEYS.contains(&key) || TOP_LEVEL_PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

/// Returns the effective settings of the admin client of cluster `alias`.
///
/// From lowest to highest precedence: a flow's `source.cluster.` (`target.cluster.`) and `admin.` keys, the top level,
/// the cluster's own keys, the cluster's `admin.` keys, and a flow's `source.admin.` (`target.admin.`) keys. The top
/// level and the cluster override a flow's plain keys because MirrorMaker 2 copies them to `admin.` first.
pub(crate) fn admin_client_properties(mm2: &Properties, alias: &str) -> Properties {
    let aliases = mm2.entries.iter().rfind(|entry| entry.key == "clusters");
    let aliases = aliases.map_or_else(Vec::new, |entry| split_list(&entry.value));
    let others = aliases.iter().filter(|other| *other != alias);
    let flows: Vec<(String, &str)> = others
        .flat_map(|other| [(format!("{alias}->{other}."), "source."), (format!("{other}->{alias}."), "target.")])
        .collect();
    let mut effective: BTreeMap<&str, &Property> = BTreeMap::new();
    let mut override_with = |prefix: &str, accepts: fn(&str) -> bool| {
        for entry in &mm2.entries {
            if let Some(key) = entry.key.strip_prefix(prefix)
                && accepts(key)
            {
                effective.insert(key, entry);
            }
        }
    };
    for (flow, role) in &flows {
        override_with(&format!("{flow}{role}cluster."), is_client_key);
        override_with(&format!("{flow}admin."), |_| true);
    }
    override_with("", is_client_key);
    override_with(&format!("{alias}."), is_client_key);
    override_with(&format!("{alias}.admin."), |_| true);
    for (flow, role) in &flows {
        override_with(&format!("{flow}{role}admin."), |_| true);
    }
    let entries = effective.into_iter().map(|(key, entry)| Property { key: key.to_owned(), ..entry.clone() });
    Properties { entries: entries.collect() }
}

/// Returns whether MirrorMaker 2 passes a top-level or cluster-level key to its clients.
fn is_client_key(key: &str) -> bool {
    ["bootstrap.servers", "security.protocol", "ssl.", "sasl."].iter().any(|prefix| key.starts_with(prefix))
}

/// Returns the property with anything hidden that may be a secret.
pub(super) fn mask_property((key, value): (String, String)) -> (String, String) {
    // A space in `A -> B.enabled = true` ends the key, and the real setting is in the value.
    if value.trim_start().starts_with("->") {
        let value = match value.split_once('=') {
            Some((name, rest)) => format!("{name}={}", mask_value(name.trim_end(), rest)),
            None => format!("-> {HIDDEN}"),
        };
        return (key, value);
    }
    // Hide a key that does not look like a setting. It may be a line of a PEM key that has lost its backslash.
    if !key.contains('.') && !key.bytes().all(|byte| byte.is_ascii_lowercase()) {
        return (HIDDEN.to_owned(), HIDDEN.to_owned());
    }
    let value = mask_value(&key, &value).to_owned();
    (key, value)
}

/// Hides `value` if it may be a secret. A key that krescue evaluates keeps its value, even after a prefix such as
/// `A->B.`, unless that prefix suggests a secret.
fn mask_value<'a>(key: &'a str, value: &'a str) -> &'a str {
    let mut prefixes = FLOW_KEYS.iter().copied().chain(EVALUATED_KEYS).filter_map(|name| key.strip_suffix(name));
    if prefixes.any(|prefix| prefix.is_empty() || prefix.ends_with('.') && !may_hold_secret(prefix)) {
        value
    } else {
        redacted_setting(key, value).1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn properties(text: &str) -> MirrorProperties {
        MirrorProperties::new("mm2.properties", &Properties::parse(text.as_bytes()).unwrap(), text.as_bytes())
    }

    fn value(text: &str, key: &str) -> Option<String> {
        let config = properties(text).connector_config("a", "b");
        config.get(key).map(|setting| setting.value.clone())
    }

    #[test]
    fn the_flow_wins_over_the_top_level() {
        assert_eq!(value("topics=x\na->b.topics=y", "topics").unwrap(), "y");
        assert_eq!(value("topics=x\nb->a.topics=y", "topics").unwrap(), "x");
        assert_eq!(value("offset.flush.interval.ms=1", "offset.flush.interval.ms"), None);
        assert_eq!(value("a->b.anything=true", "anything").unwrap(), "true");
        assert_eq!(value("a->b.anything=1", "anything").unwrap(), "[hidden]");
        assert_eq!(value("replication.policy.separator=_", "replication.policy.separator").unwrap(), "_");
    }

    #[test]
    fn clusters_keys_are_those_of_clients() {
        let text = "a.topics=x\na.consumer.isolation.level=read_committed\nb.producer.acks=1";
        assert_eq!(value(text, "topics"), None);
        assert_eq!(value(text, "source.cluster.topics").unwrap(), "x");
        assert_eq!(value(text, "source.consumer.isolation.level").unwrap(), "read_committed");
        assert_eq!(value(text, "target.producer.acks").unwrap(), "1");
    }

    #[test]
    fn a_repeated_key_keeps_its_earlier_lines() {
        let file = properties("topics=a\ntopics=b\n# c\ntopics=d");
        let property = file.get("topics").unwrap();
        assert_eq!((property.value.as_str(), property.line), ("d", 4));
        assert_eq!(property.earlier_lines, [1, 2]);
        assert_eq!(properties("clusters = b, a,b").cluster_aliases(), ["b", "a"]);
    }

    #[test]
    fn backslashes_are_those_of_java() {
        let text = "a.topics=foo\\.bar\nc.topics=t\\d+\nb.topics=t\\\\d+";
        let file = properties(text);
        let get = |key: &str| file.get(key).unwrap().value.clone();
        assert_eq!(get("a.topics"), "foo.bar");
        assert_eq!(get("c.topics"), "td+");
        assert_eq!(get("b.topics"), "t\\d+");
        let lost = |key: &str| file.get(key).unwrap().lost_backslash;
        assert!(lost("a.topics") && lost("c.topics") && !lost("b.topics"));
    }

    fn client_value(text: &str, key: &str) -> Option<String> {
        let mm2 = Properties::parse(format!("clusters = a, b, c\n{text}").as_bytes()).unwrap();
        let all = admin_client_properties(&mm2, "a").entries;
        let found = all.iter().find(|entry| entry.key == key)?;
        Some(found.value.clone())
    }

    #[test]
    fn the_nearest_key_wins_as_in_mirror_makers_classes() {
        let key = "sasl.mechanism";
        let mut text = String::new();
        // Each prefix overrides the ones above it, wherever it is in the file.
        for (number, prefix) in
            ["a->b.source.cluster.", "a->b.admin.", "", "a.", "a.admin.", "a->b.source.admin."].iter().enumerate()
        {
            text = format!("{prefix}{key} = V{number}\n{text}");
            assert_eq!(client_value(&text, key).unwrap(), format!("V{number}"), "{text}");
        }
    }

    #[test]
    fn keys_of_other_clusters_and_non_client_keys_are_ignored() {
        for line in [
            "b.sasl.mechanism = x",
            "b->c.source.admin.sasl.mechanism = x",
            "b->a.source.admin.sasl.mechanism = x",
            "admin.sasl.mechanism = x",
            "a.producer.sasl.mechanism = x",
        ] {
            assert_eq!(client_value(line, "sasl.mechanism"), None, "{line}");
        }
        let target = "b->a.target.admin.sasl.mechanism = x";
        assert_eq!(client_value(target, "sasl.mechanism").unwrap(), "x");
        assert_eq!(client_value("topics = t\na.topics = t", "topics"), None);
        let twice = "ssl.truststore.location = x\nssl.truststore.location = y";
        assert_eq!(client_value(twice, "ssl.truststore.location").unwrap(), "y");
    }
}
