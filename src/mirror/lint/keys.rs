//! Lint rules for the keys of `mm2.properties`: flows that never start, ignored keys and invalid values.

use super::Rules;
use crate::mirror::deployment::CONNECTORS_KEY;
use crate::mirror::flow::FlowState;
use crate::mirror::properties::{FLOW_KEYS, MirrorProperties, MirrorProperty, reaches_every_flow};
use crate::terms::KafkaVersion;

/// Common misspellings, with the intended key.
const MISSPELLINGS: [(&str, &str); 6] = [
    ("enable", "enabled"),
    ("emit.heartbeats", "emit.heartbeats.enabled"),
    ("emit.checkpoints", "emit.checkpoints.enabled"),
    ("task.max", "tasks.max"),
    ("topic.blacklist", "topics.exclude"),
    ("sync.topics.configs.enabled", "sync.topic.configs.enabled"),
];
/// The prefixes of top-level keys that reach every Connect worker.
const WORKER_PREFIXES: [&str; 9] = [
    "offset.storage",
    "config.storage",
    "status.storage",
    "key.converter",
    "value.converter",
    "header.converter",
    "task",
    "worker",
    "config.providers",
];
/// The keys of a flow that clients or workers have too, so that they take effect on a cluster.
const ALSO_OF_CLUSTER: [&str; 6] =
    ["security.protocol", "metric.reporters", "name", "key.converter", "value.converter", "header.converter"];
/// The keys that take effect at the top level.
const OWN: [&str; 8] = [
    "clusters",
    "dedicated.mode.enable.internal.rest",
    "listeners",
    "bootstrap.servers",
    "rest.advertised.host.name",
    "rest.advertised.port",
    "client.id",
    "plugin.path",
];

pub(super) fn apply(rules: &mut Rules<'_>) {
    let Some(file) = &rules.facts.properties else {
        rules.skip(
            &[
                "E-FLOW-OFF",
                "W-FLOW-HBONLY",
                "E-FLOW-ALIAS",
                "E-KEY-SPLIT",
                "E-NOT-BOOL",
                "W-TRAIL",
                "W-ENABLED-GLOBAL",
                "W-TYPO",
                "W-SCOPE",
                "W-OLDKEY",
                "W-TWICE",
                "W-RE-ESC",
                "E-BOOT",
                "W-CONF-DRIFT",
            ],
            "MirrorMaker 2's properties file (--mm2 FILE)",
        );
        return;
    };
    flows(rules, file);
    let aliases = file.aliases();
    for property in &file.properties {
        let place = || Some(file.place(property.line));
        if let Some(earlier) = property.earlier_lines.last() {
            let text = format!("{} is also set on line {earlier}. The later value wins.", property.key);
            rules.add("W-TWICE", place(), text, "Remove one of them.");
        }
        if aliases.contains(&property.key) && property.value.trim_start().starts_with("->") {
            let text =
                format!("This flow is not configured: a space ends a key, so the key is just \"{}\".", property.key);
            let right: String = format!("{} {}", property.key, property.value).split_whitespace().collect();
            rules.add("E-KEY-SPLIT", place(), text, format!("Write it without spaces: {right}"));
            continue;
        }
        key(rules, file, &aliases, property);
        if backslash_is_lost(property) {
            let text =
                format!("A single backslash in {} is dropped, so the value is \"{}\".", property.key, property.value);
            rules.add("W-RE-ESC", place(), text, "Double each backslash.");
        }
    }
}

/// Reports a file without an active flow, bad values of `enabled`, and clusters without `bootstrap.servers`.
fn flows(rules: &mut Rules<'_>, file: &MirrorProperties) {
    let restart = "and restart MirrorMaker 2";
    if rules.active().next().is_none() {
        let pairs: Vec<String> = rules.flows.iter().map(|flow| format!("{}.enabled = true", flow.name)).collect();
        let text = if rules.flows.iter().any(|flow| flow.state == FlowState::HeartbeatOnly) {
            "No flow copies records. Only heartbeats are written."
        } else {
            "No flow is enabled. MirrorMaker 2 exits with \"No source->target replication flows\"."
        };
        let next = format!("Add {} {restart}.", pairs.join(" or "));
        rules.add("E-FLOW-OFF", Some(file.file.clone()), text, next);
    }
    for flow in rules.flows {
        let prefix = format!("{}.", flow.name);
        if let Some(enabled) = file.get(&format!("{prefix}enabled")) {
            let place = || Some(file.place(enabled.line));
            let trimmed = enabled.value.trim();
            let is_bool = ["true", "false"].iter().any(|word| trimmed.eq_ignore_ascii_case(word));
            if !is_bool {
                let text = format!("The connector will not start: \"{}\" is neither true nor false.", enabled.value);
                rules.add_for_flow("E-NOT-BOOL", flow, place(), text, "Use true or false.");
            } else if trimmed != enabled.value {
                let text = "The value has a trailing space. The worker reads it as false, but the \
                     connector ignores the space.";
                rules.add_for_flow("W-TRAIL", flow, place(), text, "Remove the space at the end of the line.");
            }
        }
        let set = file.below(&prefix).find(|(key, _)| *key != "enabled" && !key.starts_with("emit.heartbeats"));
        if let (FlowState::HeartbeatOnly, Some((key, property))) = (flow.state, set) {
            let place = Some(file.place(property.line));
            let text = format!("{key} is set, but the flow copies no records. It only writes heartbeats.");
            let next = format!("Add {}.enabled = true {restart}.", flow.name);
            rules.add_for_flow("W-FLOW-HBONLY", flow, place, text, next);
        }
    }
    if let Some(enabled) = file.get("enabled").filter(|property| property.value.trim().eq_ignore_ascii_case("true")) {
        let place = Some(file.place(enabled.line));
        let text = "This enables every pair of clusters, in both directions.";
        rules.add("W-ENABLED-GLOBAL", place, text, "Set enabled only for the flows that you want.");
    }
    for alias in file.aliases() {
        if file.bootstrap(&alias).is_some() {
            continue;
        }
        let is_target = rules.flows.iter().any(|flow| flow.state != FlowState::Off && flow.name.target == alias);
        let text = if is_target {
            "The cluster has no bootstrap.servers. The worker of a flow to it connects to localhost:9092."
        } else {
            "The cluster has no bootstrap.servers. The connectors of a flow from it will not start."
        };
        let next = if rules.flows.iter().any(|flow| flow.value(CONNECTORS_KEY).is_some()) {
            let role = if is_target { "target" } else { "source" };
            format!("Add {role}.cluster.bootstrap.servers = HOST:PORT to the config of each connector.")
        } else {
            format!("Add {alias}.bootstrap.servers = HOST:PORT.")
        };
        rules.add("E-BOOT", Some(alias), text, next);
    }
}

/// Checks the spelling of one key, and whether it works in its scope: a flow (`A->B.`), a cluster (`A.`) or the top.
fn key(rules: &mut Rules<'_>, file: &MirrorProperties, aliases: &[String], property: &MirrorProperty) {
    let place = || Some(file.place(property.line));
    let name = property.key.as_str();
    if let Some((source, rest)) = name.split_once("->") {
        let target = aliases.iter().find_map(|alias| rest.strip_prefix(alias.as_str())?.strip_prefix('.'));
        let is_source_known = aliases.iter().any(|alias| alias == source);
        let key = if is_source_known { target } else { None };
        let Some(key) = key else {
            let text = format!("{name} is ignored: it names a cluster that is not one of {}.", aliases.join(", "));
            let next = "Spell the aliases as in clusters. They are case-sensitive.";
            return rules.add("E-FLOW-ALIAS", place(), text, next);
        };
        if let Some(producer) = key.strip_prefix("producer.")
            && !producer.starts_with("override.")
        {
            let target = rest.strip_suffix(key).unwrap_or(rest).trim_end_matches('.');
            let text = format!("{key} does not apply to the producer that writes remote topics.");
            let connectors = file.get(&format!("{source}->{target}.{CONNECTORS_KEY}"));
            let next = match connectors {
                Some(_) => format!("Use producer.override.{producer} in the same connector."),
                None => format!("Use {target}.producer.{producer} or {source}->{target}.producer.override.{producer}."),
            };
            return rules.add("W-SCOPE", place(), text, next);
        }
        return spelling(rules, property, key, place());
    }
    let cluster = aliases.iter().find_map(|alias| Some((alias, name.strip_prefix(alias.as_str())?.strip_prefix('.')?)));
    if let Some((alias, key)) = cluster {
        if FLOW_KEYS.contains(&key) && !ALSO_OF_CLUSTER.contains(&key) {
            let text =
                format!("{key} has no effect on a cluster. Only client and Connect worker settings apply there.");
            rules.add("W-SCOPE", place(), text, format!("Set it on a flow: {alias}->OTHER.{key}"));
        }
        return;
    }
    if reaches_every_flow(name) {
        return old_key(rules, property, name, place());
    }
    let worker = WORKER_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    if worker || OWN.contains(&name) {
        return;
    }
    let ignored = ["producer.", "consumer.", "admin.", "offset.flush.", "exactly.once."];
    if ignored.iter().any(|prefix| name.starts_with(prefix)) || name == "use.defaults.from" {
        let text = format!("{name} has no effect at the top level.");
        let next = if name == "use.defaults.from" {
            "Set it on a flow: SOURCE->TARGET.use.defaults.from".to_owned()
        } else {
            format!("Set it on a cluster: ALIAS.{name}")
        };
        return rules.add("W-SCOPE", place(), text, next);
    }
    spelling(rules, property, name, place());
}

fn spelling(rules: &mut Rules<'_>, property: &MirrorProperty, key: &str, place: Option<String>) {
    if FLOW_KEYS.contains(&key) {
        return old_key(rules, property, key, place);
    }
    let slip = MISSPELLINGS.iter().find(|(slip, _)| *slip == key).map(|(_, right)| *right);
    let meant = slip.or_else(|| similar_key(key));
    if let Some(meant) = meant {
        let text = format!("{} is not a known setting and is ignored.", property.key);
        rules.add("W-TYPO", place, text, format!("Correct the key, probably to {meant}."));
    }
}

/// Reports a `.blacklist` key that Kafka 4.0 and later ignore, or an `.exclude` key that releases before 2.7 ignore.
fn old_key(rules: &mut Rules<'_>, property: &MirrorProperty, key: &str, place: Option<String>) {
    let Some(flow) = rules.flows.iter().max_by_key(|flow| (rules.version_source(flow).is_known(), flow.version)) else {
        return;
    };
    let version = rules.version_source(flow).is_known().then_some(flow.version);
    let this = version.map_or_else(|| "this version is unknown".to_owned(), |version| format!("this is {version}"));
    if key.ends_with(".blacklist") && version.is_none_or(|version| version >= KafkaVersion::new(4, 0, 0)) {
        let text = format!("{} is ignored since Kafka 4.0 ({this}).", property.key);
        let next = format!("Use {}.", key.replace(".blacklist", ".exclude"));
        rules.add("W-OLDKEY", place, text, next);
    } else if key.ends_with(".exclude") && version.is_none() {
        rules.skip(&["W-OLDKEY"], "MirrorMaker 2's version (--mm2-version): before 2.7, .exclude keys are ignored");
    } else if key.ends_with(".exclude") && version < Some(KafkaVersion::new(2, 7, 0)) {
        let text = format!("{} is ignored before Kafka 2.7 ({this}).", property.key);
        let next = format!("Use {}.", key.replace(".exclude", ".blacklist"));
        rules.add("W-OLDKEY", place, text, next);
    }
}

/// Returns whether Java drops a backslash that a pattern needs.
fn backslash_is_lost(property: &MirrorProperty) -> bool {
    let pattern = ["topics", "topics.exclude", "groups", "groups.exclude"]
        .iter()
        .any(|key| property.key == *key || property.key.ends_with(&format!(".{key}")));
    pattern && property.lost_backslash
}

/// Returns the first key of a flow that is at most two edits away from `key`.
fn similar_key(key: &str) -> Option<&'static str> {
    FLOW_KEYS.iter().copied().find(|known| strsim::levenshtein(known, key) <= 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_similar_key_is_at_most_two_edits_away() {
        assert_eq!(similar_key("topics"), Some("topics"));
        assert_eq!(similar_key("topic"), Some("topics"));
        assert_eq!(similar_key("task.mx"), Some("tasks.max"));
        assert_eq!(similar_key("tsk.mx"), None);
    }
}
