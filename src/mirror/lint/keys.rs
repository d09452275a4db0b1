//! Lint rules for the keys of `mm2.properties`: flows (`A->B`) that never start, ignored keys and invalid values.

use super::LintRun;
use crate::mirror::deployment::CONNECTOR_CLASSES_KEY;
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
const FLOW_AND_CLUSTER_KEYS: [&str; 6] =
    ["security.protocol", "metric.reporters", "name", "key.converter", "value.converter", "header.converter"];
/// The keys that take effect at the top level.
const TOP_LEVEL_KEYS: [&str; 8] = [
    "clusters",
    "dedicated.mode.enable.internal.rest",
    "listeners",
    "bootstrap.servers",
    "rest.advertised.host.name",
    "rest.advertised.port",
    "client.id",
    "plugin.path",
];
/// The rules that need the properties file.
const NEED_PROPERTIES_FILE: [&str; 14] = [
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
];

pub(super) fn apply(rules: &mut LintRun<'_>) {
    let Some(file) = &rules.facts.properties else {
        return rules.skip(&NEED_PROPERTIES_FILE, "MirrorMaker 2's properties file (--mm2 FILE)");
    };
    check_flows_enabled(rules, file);
    check_bootstrap_servers(rules, file);
    let aliases = file.cluster_aliases();
    for property in &file.properties {
        let place = || Some(file.file_and_line(property.line));
        if let Some(earlier) = property.earlier_lines.last() {
            let text = format!("{} is also set on line {earlier}. The later value wins.", property.key);
            rules.add("W-TWICE", place(), text, "Remove one of them.");
        }
        if aliases.contains(&property.key) && property.value.trim_start().starts_with("->") {
            let text =
                format!("This flow is not configured: a space ends a key, so the key is just \"{}\".", property.key);
            let without_spaces: String = format!("{} {}", property.key, property.value).split_whitespace().collect();
            rules.add("E-KEY-SPLIT", place(), text, format!("Write it without spaces: {without_spaces}"));
            continue;
        }
        check_key(rules, file, &aliases, property);
        if pattern_loses_backslash(property) {
            let text =
                format!("A single backslash in {} is dropped, so the value is \"{}\".", property.key, property.value);
            rules.add("W-RE-ESC", place(), text, "Double each backslash.");
        }
    }
}

/// Reports a file without an active flow, a configured flow that is not enabled, and bad values of `enabled`.
fn check_flows_enabled(rules: &mut LintRun<'_>, file: &MirrorProperties) {
    let restart = "and restart MirrorMaker 2";
    if rules.active_flows().next().is_none() {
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
            let place = || Some(file.file_and_line(enabled.line));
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
        let setting =
            file.under_prefix(&prefix).find(|(key, _)| *key != "enabled" && !key.starts_with("emit.heartbeats"));
        if let (FlowState::HeartbeatOnly, Some((key, property))) = (flow.state, setting) {
            let place = Some(file.file_and_line(property.line));
            let text = format!("{key} is set, but the flow copies no records. It only writes heartbeats.");
            let next = format!("Add {}.enabled = true {restart}.", flow.name);
            rules.add_for_flow("W-FLOW-HBONLY", flow, place, text, next);
        }
    }
    if let Some(enabled) = file.get("enabled").filter(|property| property.value.trim().eq_ignore_ascii_case("true")) {
        let place = Some(file.file_and_line(enabled.line));
        let text = "This enables every pair of clusters, in both directions.";
        rules.add("W-ENABLED-GLOBAL", place, text, "Set enabled only for the flows that you want.");
    }
}

fn check_bootstrap_servers(rules: &mut LintRun<'_>, file: &MirrorProperties) {
    for alias in file.cluster_aliases() {
        if file.bootstrap_servers(&alias).is_some() {
            continue;
        }
        let is_target = rules.flows.iter().any(|flow| flow.state != FlowState::Off && flow.name.target == alias);
        let text = if is_target {
            "The cluster has no bootstrap.servers. The worker of a flow to it connects to localhost:9092."
        } else {
            "The cluster has no bootstrap.servers. The connectors of a flow from it will not start."
        };
        let next = if rules.flows.iter().any(|flow| flow.setting(CONNECTOR_CLASSES_KEY).is_some()) {
            let role = if is_target { "target" } else { "source" };
            format!("Add {role}.cluster.bootstrap.servers = HOST:PORT to the config of each connector.")
        } else {
            format!("Add {alias}.bootstrap.servers = HOST:PORT.")
        };
        rules.add("E-BOOT", Some(alias), text, next);
    }
}

/// Checks the spelling of one key, and whether it works in its scope: a flow (`A->B.`), a cluster (`A.`) or the top.
fn check_key(rules: &mut LintRun<'_>, file: &MirrorProperties, aliases: &[String], property: &MirrorProperty) {
    let place = || Some(file.file_and_line(property.line));
    let name = property.key.as_str();
    if let Some((source, rest)) = name.split_once("->") {
        let key_after_target = aliases.iter().find_map(|alias| rest.strip_prefix(alias.as_str())?.strip_prefix('.'));
        let is_source_known = aliases.iter().any(|alias| alias == source);
        let key = if is_source_known { key_after_target } else { None };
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
            let connectors = file.get(&format!("{source}->{target}.{CONNECTOR_CLASSES_KEY}"));
            let next = match connectors {
                Some(_) => format!("Use producer.override.{producer} in the same connector."),
                None => format!("Use {target}.producer.{producer} or {source}->{target}.producer.override.{producer}."),
            };
            return rules.add("W-SCOPE", place(), text, next);
        }
        return check_spelling(rules, property, key, place());
    }
    let cluster = aliases.iter().find_map(|alias| Some((alias, name.strip_prefix(alias.as_str())?.strip_prefix('.')?)));
    if let Some((alias, key)) = cluster {
        if FLOW_KEYS.contains(&key) && !FLOW_AND_CLUSTER_KEYS.contains(&key) {
            let text =
                format!("{key} has no effect on a cluster. Only client and Connect worker settings apply there.");
            rules.add("W-SCOPE", place(), text, format!("Set it on a flow: {alias}->OTHER.{key}"));
        }
        return;
    }
    if reaches_every_flow(name) {
        return check_key_version(rules, property, name, place());
    }
    let reaches_workers = WORKER_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    if reaches_workers || TOP_LEVEL_KEYS.contains(&name) {
        return;
    }
    let cluster_only_prefixes = ["producer.", "consumer.", "admin.", "offset.flush.", "exactly.once."];
    if cluster_only_prefixes.iter().any(|prefix| name.starts_with(prefix)) || name == "use.defaults.from" {
        let text = format!("{name} has no effect at the top level.");
        let next = if name == "use.defaults.from" {
            "Set it on a flow: SOURCE->TARGET.use.defaults.from".to_owned()
        } else {
            format!("Set it on a cluster: ALIAS.{name}")
        };
        return rules.add("W-SCOPE", place(), text, next);
    }
    check_spelling(rules, property, name, place());
}

fn check_spelling(rules: &mut LintRun<'_>, property: &MirrorProperty, key: &str, place: Option<String>) {
    if FLOW_KEYS.contains(&key) {
        return check_key_version(rules, property, key, place);
    }
    let listed = MISSPELLINGS.iter().find(|(misspelling, _)| *misspelling == key).map(|(_, intended)| *intended);
    if let Some(meant) = listed.or_else(|| similar_key(key)) {
        let text = format!("{} is not a known setting and is ignored.", property.key);
        rules.add("W-TYPO", place, text, format!("Correct the key, probably to {meant}."));
    }
}

/// Reports a `.blacklist` key that Kafka 4.0 and later ignore, or an `.exclude` key that releases before 2.7 ignore.
fn check_key_version(rules: &mut LintRun<'_>, property: &MirrorProperty, key: &str, place: Option<String>) {
    // The flows share the file, so the newest version that is known counts.
    let Some(flow) = rules.flows.iter().max_by_key(|flow| (rules.version_source(flow).is_known(), flow.version)) else {
        return;
    };
    let version = rules.version_source(flow).is_known().then_some(flow.version);
    let remark = version.map_or_else(|| "this version is unknown".to_owned(), |version| format!("this is {version}"));
    if key.ends_with(".blacklist") && version.is_none_or(|version| version >= KafkaVersion::new(4, 0, 0)) {
        let text = format!("{} is ignored since Kafka 4.0 ({remark}).", property.key);
        let next = format!("Use {}.", key.replace(".blacklist", ".exclude"));
        rules.add("W-OLDKEY", place, text, next);
    } else if key.ends_with(".exclude") && version.is_none() {
        rules.skip(&["W-OLDKEY"], "MirrorMaker 2's version (--mm2-version): before 2.7, .exclude keys are ignored");
    } else if key.ends_with(".exclude") && version < Some(KafkaVersion::new(2, 7, 0)) {
        let text = format!("{} is ignored before Kafka 2.7 ({remark}).", property.key);
        let next = format!("Use {}.", key.replace(".exclude", ".blacklist"));
        rules.add("W-OLDKEY", place, text, next);
    }
}

fn pattern_loses_backslash(property: &MirrorProperty) -> bool {
    let is_pattern = ["topics", "topics.exclude", "groups", "groups.exclude"]
        .iter()
        .any(|key| property.key == *key || property.key.ends_with(&format!(".{key}")));
    is_pattern && property.lost_backslash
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
