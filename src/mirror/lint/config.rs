//! Lint rules for the effective configuration of a MirrorMaker 2 *flow*, which copies one cluster to another. It may
//! come from a file or from Connect's config topic. Some rules compare flows, or the connectors of one flow.

use std::collections::{BTreeMap, BTreeSet};

use super::LintRun;
use crate::format::quantity::counted;
use crate::mirror::deployment::{Deployment, MirrorConnector, setting_instruction};
use crate::mirror::filter::{NamePattern, split_list};
use crate::mirror::flow::{Flow, FlowConfigOrigin, FlowName, SyncsLocation};
use crate::mirror::known_flows::{VersionSource, flows_of_connectors};
use crate::mirror::policy::PolicyClass;
use crate::terms::{CommandLine, KafkaVersion};

/// The bugs in offset translation, each with the release that fixed it.
const TRANSLATION_BUGS: [(KafkaVersion, &str); 4] = [
    (
        KafkaVersion::new(3, 3, 0),
        "does not translate offsets of partitions without a sync, so groups may skip records or land past the log end",
    ),
    (
        KafkaVersion::new(3, 4, 1),
        "extrapolates offsets from the last sync, so groups skip records with compaction or transactions",
    ),
    (KafkaVersion::new(3, 5, 2), "keeps too few syncs, so groups replay far more than necessary"),
    (
        KafkaVersion::new(3, 7, 0),
        "writes no sync for the last records of an idle topic, so groups stay up to offset.lag.max behind",
    ),
];

/// Replication factors of the worker's own topics (`DistributedConfig`).
const WORKER_FACTORS: [&str; 3] =
    ["config.storage.replication.factor", "offset.storage.replication.factor", "status.storage.replication.factor"];

/// The code of the rule that the source and checkpoint connectors name topics differently.
pub(crate) const POLICY_SPLIT_CODE: &str = "E-POLICY-SPLIT";

pub(super) fn apply(rules: &mut LintRun<'_>) {
    for flow in rules.active_flows() {
        check_patterns(rules, flow);
        check_separator(rules, flow);
        check_policy_class(rules, flow);
        check_failover_settings(rules, flow);
        check_translation_bugs(rules, flow);
        check_replication_factors(rules, flow);
        check_file_is_in_effect(rules, flow);
    }
    check_flow_pairs(rules);
    check_shared_remote_topics(rules);
    check_duplicate_clusters(rules);
    check_connectors_agree(rules);
}

/// Returns the `FILE:LINE` that sets `key`, if a file does.
fn place_of_key(rules: &LintRun<'_>, flow: &Flow, key: &str) -> Option<String> {
    let line = flow.config.get(key)?.line?;
    Some(rules.facts.properties.as_ref()?.file_and_line(line))
}

/// Reports filter patterns that do not compile, are split at a comma, or name only the prefix of a topic.
fn check_patterns(rules: &mut LintRun<'_>, flow: &Flow) {
    for (key, pattern) in [
        ("topics", &flow.topic_filter.include),
        ("topics.exclude", &flow.topic_filter.exclude),
        ("groups", &flow.group_filter.include),
        ("groups.exclude", &flow.group_filter.exclude),
    ] {
        let place = place_of_key(rules, flow, key);
        if let Err(error) = pattern {
            let text =
                format!("{key}: {error}. Either the connector fails, or krescue cannot determine what it matches.");
            rules.add_for_flow("E-RE-SYNTAX", flow, place.clone(), text, "Fix the pattern, using Java regex syntax.");
        }
        let raw = flow.setting(key).unwrap_or_default();
        if raw.contains('{') && raw.split(',').any(|part| part.contains('{') && !part.contains('}')) {
            let text = format!("{key}: the list is split at the comma inside {{m,n}}.");
            let next = "Write the pattern without a comma, such as [0-9][0-9]?";
            rules.add_for_flow("W-RE-COMMA", flow, place.clone(), text, next);
        }
        if key != "topics" {
            continue;
        }
        let (Ok(pattern), Some(source)) = (pattern, rules.cluster(&flow.name.source)) else {
            continue;
        };
        let topics = source.topic_names();
        for item in pattern.items() {
            let next_index = topics.partition_point(|topic| *topic <= item.as_str());
            let longer = topics.get(next_index).filter(|topic| topic.starts_with(item.as_str()));
            let is_missing_topic = is_literal(item) && !item.is_empty() && !source.has_topic(item);
            if is_missing_topic && let Some(longer) = longer {
                let text = format!("\"{item}\" matches only the topic with exactly that name, not {longer}.");
                rules.add_for_flow("W-RE-PARTIAL", flow, place.clone(), text, format!("Use {item}.*"));
            }
        }
    }
}

/// Returns whether an item of a pattern list matches only its own text.
fn is_literal(item: &str) -> bool {
    item.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

fn check_separator(rules: &mut LintRun<'_>, flow: &Flow) {
    let separator = flow.policy.separator.as_str();
    let place = place_of_key(rules, flow, "replication.policy.separator");
    if separator.is_empty() {
        let text = "The separator is empty, so the alias cannot be separated from the topic name.";
        let next = "Set replication.policy.separator to a string that no alias contains.";
        return rules.add_for_flow("E-SEP-EMPTY", flow, place, text, next);
    }
    if separator.trim() != separator {
        let text = format!("The separator \"{separator}\" contains spaces, which topic names do not allow.");
        rules.add_for_flow("E-SEP-BLANK", flow, place.clone(), text, "Remove the spaces.");
    }
    for alias in [&flow.name.source, &flow.name.target] {
        if alias.contains(separator) {
            let text = format!(
                "The alias \"{alias}\" contains the separator. Topic names are parsed incorrectly \
                 and cycles go undetected."
            );
            rules.add_for_flow("E-ALIAS-SEP", flow, place.clone(), text, "Choose another alias or separator.");
        }
    }
    if separator == "-" {
        let text = "Topic names with dashes look like copies from other clusters.";
        rules.add_for_flow("W-SEP-DASH", flow, place, text, "Choose a separator that no topic name contains.");
    }
}

fn check_policy_class(rules: &mut LintRun<'_>, flow: &Flow) {
    if let PolicyClass::Custom(class) = &flow.policy.class {
        let place = place_of_key(rules, flow, "replication.policy.class");
        let text = format!(
            "{class} is a custom policy. krescue cannot determine remote topic names, cycles or offset translations."
        );
        rules.add_for_flow("I-POLICY-OTHER", flow, place, text, "Check the target's topics manually.");
    }
}

/// Reports settings that harm a failover: `offset.lag.max`, group sync, the place of the offset syncs, and isolation.
fn check_failover_settings(rules: &mut LintRun<'_>, flow: &Flow) {
    let place = place_of_key(rules, flow, "offset.lag.max");
    match flow.number_setting("offset.lag.max", 100) {
        Some(0) => {
            let text = "An offset sync is written for every record.";
            rules.add_for_flow("W-LAG0", flow, place, text, "Keep the default of 100 unless the topics are small.");
        }
        Some(10_001..) => {
            let text = "Offset syncs are far apart. After a failover, groups replay up to that many records.";
            rules.add_for_flow("W-LAGBIG", flow, place, text, "Lower offset.lag.max.");
        }
        _ => {}
    }
    if flow.bool_setting("sync.group.offsets.enabled", false) == Some(false) {
        let text = "Group offsets are not synced to the target. After a failover, each group starts \
             according to auto.offset.reset.";
        let change = setting_instruction(flow, "sync.group.offsets.enabled", true);
        let next = format!("Set {change}, or use {}.", CommandLine::mirror_failover());
        rules.add_for_flow("I-NOSYNC", flow, None, text, next);
    }
    if flow.syncs_location == SyncsLocation::Source {
        let text = "The offset syncs are stored on the source and are lost with it. Checkpoints remain.";
        let next = format!(
            "For disaster recovery, set {}.",
            setting_instruction(flow, "offset-syncs.topic.location", "target")
        );
        rules.add_for_flow("W-LOC", flow, None, text, next);
    }
    let key = "source.consumer.isolation.level";
    let exactly_once = flow.setting("target.cluster.exactly.once.source.support").unwrap_or_default();
    if exactly_once.eq_ignore_ascii_case("enabled") && flow.setting(key) != Some("read_committed") {
        let text = "Records of aborted transactions are copied, even with exactly-once.";
        let next = format!("Set {}.", setting_instruction(flow, key, "read_committed"));
        rules.add_for_flow("W-EOS-ISO", flow, None, text, next);
    }
}

fn check_translation_bugs(rules: &mut LintRun<'_>, flow: &Flow) {
    match rules.version_source(flow) {
        VersionSource::Given | VersionSource::ConnectorStatus => {
            if let Some((_, bug)) = TRANSLATION_BUGS.iter().find(|(fixed, _)| flow.version < *fixed) {
                let text = format!("MirrorMaker 2 {} {bug}.", flow.version);
                rules.add_for_flow("W-VER", flow, None, text, "Upgrade MirrorMaker 2 to 3.7.1 or later.");
            }
        }
        VersionSource::StatusWithoutVersion => {
            let bugs = TRANSLATION_BUGS.iter().rev().map(|(fixed, bug)| format!(" Before {fixed}, it {bug}."));
            let text = format!(
                "MirrorMaker 2 reports no version, so it may be any release up to 4.0.{}",
                bugs.collect::<Vec<_>>().concat()
            );
            let next = "Name the version with --mm2-version. Upgrade a release before 3.7.1.";
            rules.add_for_flow("W-VER", flow, None, text, next);
        }
        VersionSource::Assumed => {
            let missing = "MirrorMaker 2's version (--mm2-version): before 3.7, groups may skip or replay records";
            rules.skip(&["W-VER"], missing);
        }
    }
}

/// Reports settings that differ between the properties file and the connectors' stored configuration.
fn check_file_is_in_effect(rules: &mut LintRun<'_>, flow: &Flow) {
    if rules.facts.properties.is_none() {
        return;
    }
    let Some(target) = rules.cluster(&flow.name.target).filter(|cluster| !cluster.connectors().is_empty()) else {
        let missing = format!("mm2-configs.{}.internal on {}", flow.name.source, flow.name.target);
        return rules.skip(&["W-CONF-DRIFT"], missing);
    };
    let stored = flows_of_connectors(target, flow.version);
    let Some(running) = stored.iter().find(|other| other.name == flow.name) else {
        return;
    };
    for key in [
        "enabled",
        "topics",
        "topics.exclude",
        "groups",
        "groups.exclude",
        "replication.policy.class",
        "replication.policy.separator",
        "offset-syncs.topic.location",
        "offset.lag.max",
        "sync.group.offsets.enabled",
    ] {
        let in_file = flow.setting(key);
        let in_effect = running.setting(key);
        if in_file != in_effect {
            let quoted = |value: Option<&str>| value.map_or_else(|| "not set".to_owned(), |text| format!("\"{text}\""));
            let text = format!("{key} is {} in the file but {} in effect.", quoted(in_file), quoted(in_effect));
            let next = if Deployment::detect(flow).is_connect() {
                "Apply the file to the Connect cluster, or export the running configuration again."
            } else {
                "Restart MirrorMaker 2, and check for a second process that uses another file."
            };
            rules.add_for_flow("W-CONF-DRIFT", flow, place_of_key(rules, flow, key), text, next);
        }
    }
}

/// Checks flows against each other: mixed naming policies, and opposite flows that loop or share a syncs topic.
fn check_flow_pairs(rules: &mut LintRun<'_>) {
    let flows: BTreeMap<&FlowName, &Flow> = rules.active_flows().map(|flow| (&flow.name, flow)).collect();
    let all: Vec<&Flow> = flows.values().copied().collect();
    let class = |flow: &Flow| std::mem::discriminant(&flow.policy.class);
    let mixed = all.array_windows().find(|[a, b]| a.policy.separator != b.policy.separator || class(a) != class(b));
    if let Some([a, b]) = mixed {
        let text = format!("{} and {} use different topic naming policies, so cycles go undetected.", a.name, b.name);
        let next = if Deployment::detect(a).is_connect() {
            "Give all connectors the same replication.policy.* settings."
        } else {
            "Set replication.policy.* once, at the top level."
        };
        rules.add("W-POLICY-MIX", None, text, next);
    }
    for flow in all {
        // Visit each pair of opposite flows once.
        if flow.name.source >= flow.name.target {
            continue;
        }
        let reverse = FlowName::new(flow.name.target.clone(), flow.name.source.clone());
        let Some(reverse) = flows.get(&reverse) else {
            continue;
        };
        let both = format!("{} and {}", flow.name, reverse.name);
        if flow.policy.keeps_topic_names()
            && reverse.policy.keeps_topic_names()
            && filters_may_overlap(rules, flow, reverse)
        {
            let text = format!("{both} both keep topic names, so they copy each other's records in an endless loop.");
            let next = "Mirror different topics in each direction, or use the default policy.";
            rules.add_for_flow("E-LOOP-IDENTITY", flow, None, text, next);
        }
        if flow.syncs_location != reverse.syncs_location {
            let text = format!("{both} write their offset syncs to the same topic.");
            let next = "Set offset-syncs.topic.location to the same value for both.";
            rules.add_for_flow("W-SYNCS-SHARED", flow, None, text, next);
        }
    }
}

/// Returns whether a topic may pass the filters of both flows. The candidates are the known topics and the literal
/// names in the filters. With patterns and no known topics, an overlap cannot be ruled out.
fn filters_may_overlap(rules: &LintRun<'_>, flow: &Flow, reverse: &Flow) -> bool {
    let sides = [&flow.name.source, &flow.name.target];
    let topics = sides.map(|alias| rules.cluster(alias).map(|cluster| cluster.topic_names()));
    let topics: Vec<&str> = topics.into_iter().flatten().flatten().collect();
    let includes = [&flow.topic_filter.include, &reverse.topic_filter.include];
    let patterns = || includes.iter().filter_map(|include| include.as_ref().ok());
    let items = || patterns().flat_map(NamePattern::items).map(String::as_str);
    let passes_both = |topic: &str| {
        let may_include = |flow: &Flow| flow.filter_topic(topic).is_included() != Some(false);
        may_include(flow) && may_include(reverse)
    };
    (topics.is_empty() && !items().all(is_literal)) || topics.iter().copied().chain(items()).any(passes_both)
}

/// Reports flows that write to the same topic of a target.
fn check_shared_remote_topics(rules: &mut LintRun<'_>) {
    let mut writers_by_topic: BTreeMap<(&str, String), BTreeSet<&FlowName>> = BTreeMap::new();
    for flow in rules.active_flows() {
        let Some(source) = rules.cluster(&flow.name.source) else {
            continue;
        };
        for remote in source.topic_names().into_iter().filter_map(|topic| flow.remote_topic_if_copied(topic)) {
            let key = (flow.name.target.as_str(), remote);
            writers_by_topic.entry(key).or_default().insert(&flow.name);
        }
    }
    writers_by_topic.retain(|_, flows| flows.len() > 1);
    let mut topics_by_writers: BTreeMap<(&str, BTreeSet<&FlowName>), Vec<String>> = BTreeMap::new();
    for ((target, remote), flows) in writers_by_topic {
        topics_by_writers.entry((target, flows)).or_default().push(remote);
    }
    for ((target, flows), topics) in topics_by_writers {
        let names: Vec<String> = flows.iter().map(ToString::to_string).collect();
        let first = topics.first().cloned().unwrap_or_default();
        let more = match topics.len() {
            1 => String::new(),
            count => format!(" and {} more topics", count - 1),
        };
        let text = format!(
            "{} write to {first}{more}. Records from several sources are mixed, so offsets cannot \
             be translated.",
            names.join(" and ")
        );
        let next = "Mirror different topics, or use a policy that adds the source alias to topic names.";
        rules.add("E-REMOTE-SHARED", Some(format!("{first} on {target}")), text, next);
    }
    // Without the source's topics, a clash of flows that keep topic names cannot be ruled out.
    let keeping_names: Vec<&Flow> = rules.active_flows().filter(|flow| flow.policy.keeps_topic_names()).collect();
    for flow in &keeping_names {
        let shares_target = keeping_names
            .iter()
            .any(|other| other.name.target == flow.name.target && other.name.source != flow.name.source);
        if shares_target && rules.cluster(&flow.name.source).is_none() {
            rules.skip_without_topics(&["E-REMOTE-SHARED"], &flow.name.source);
        }
    }
}

/// Reports two aliases with the same cluster id or the same `bootstrap.servers`.
fn check_duplicate_clusters(rules: &mut LintRun<'_>) {
    let mut by_id: BTreeMap<&str, &str> = BTreeMap::new();
    for (alias, cluster) in &rules.facts.clusters {
        let Some(id) = cluster.cluster_id.as_deref() else {
            continue;
        };
        if let Some(other) = by_id.insert(id, alias) {
            let text = format!("{other} and {alias} are the same cluster ({id}), so it is copied to itself.");
            rules.add("E-SAME-CLUSTER", None, text, "List each cluster only once.");
        }
    }
    let Some(file) = &rules.facts.properties else {
        return;
    };
    let mut by_address: BTreeMap<Vec<String>, String> = BTreeMap::new();
    for alias in file.cluster_aliases() {
        let Some(property) = file.bootstrap_servers(&alias) else {
            continue;
        };
        let mut address = split_list(&property.value);
        address.sort();
        if let Some(other) = by_address.insert(address, alias.clone()) {
            let text = format!("The clusters {other} and {alias} have the same bootstrap.servers.");
            rules.add("E-SAME-CLUSTER", Some(file.file_and_line(property.line)), text, "List each cluster only once.");
        }
    }
}

/// Reports replication factors above the number of brokers.
fn check_replication_factors(rules: &mut LintRun<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    if flow.config_origin == FlowConfigOrigin::Defaults {
        let missing = format!("the configuration of {} (pass --mm2 FILE)", flow.name);
        return rules.skip(&["E-RF"], missing);
    }
    // Each entry has the key, its value or Kafka's default, and the cluster on which the topic is created.
    let flow_factor = |key: &'static str, default, alias| (key, flow.number_setting(key, default), alias);
    let mut factors = vec![flow_factor("replication.factor", 2, target.as_str())];
    if flow.emits_checkpoints() {
        factors.push(flow_factor("checkpoints.topic.replication.factor", 3, target));
    }
    if flow.emits_heartbeats() {
        factors.push(flow_factor("heartbeats.topic.replication.factor", 3, target));
    }
    factors.push(flow_factor("offset-syncs.topic.replication.factor", 3, flow.syncs_alias_and_topic().0));
    // Connect's own topics take the cluster's keys or the top-level ones. Without the file their settings are unknown.
    if let Some(file) = &rules.facts.properties {
        for key in WORKER_FACTORS {
            let value = file.value(&format!("{target}.{key}")).or_else(|| file.value(key));
            factors.push((key, value.map_or(Some(3), |value| value.parse().ok()), target));
        }
    }
    for (key, factor, alias) in factors {
        let brokers =
            rules.cluster(alias).and_then(|cluster| cluster.metadata.as_ref()).map(|metadata| metadata.brokers.len());
        let Some(brokers) = brokers.filter(|brokers| *brokers > 0) else {
            rules.skip(&["E-RF"], format!("the brokers of {source} and {target} (pass their metadata logs)"));
            continue;
        };
        // −1 leaves it to the brokers.
        let factor = factor.and_then(|factor| usize::try_from(factor).ok());
        if let Some(factor) = factor.filter(|factor| *factor > brokers) {
            let place = place_of_key(rules, flow, key);
            let text = format!(
                "{key} is {factor}, but {alias} has {}. The topics cannot be created, and the \
                 worker exits after 60 s.",
                counted(brokers, "broker")
            );
            let next = match (Deployment::detect(flow), WORKER_FACTORS.contains(&key)) {
                (Deployment::Strimzi, true) => format!("Set {key}: {brokers} in the config of the cluster {target}."),
                (Deployment::Strimzi | Deployment::Connect, false) => {
                    format!("Set {}.", setting_instruction(flow, key, brokers))
                }
                _ => format!("Set {key} = {brokers} or less."),
            };
            rules.add_for_flow("E-RF", flow, place, text, next);
        }
    }
}

/// Reports the settings on which the connectors of one flow must agree, but do not.
fn check_connectors_agree(rules: &mut LintRun<'_>) {
    for flow in rules.active_flows() {
        let Some(source) = MirrorConnector::Source.flow_as_configured(rules.facts, flow) else {
            // A dedicated MirrorMaker 2 configures all three connectors from the same file.
            if rules.facts.properties.is_none() {
                let missing = format!("Connect's config topic on {}", flow.name.target);
                rules.skip(&[POLICY_SPLIT_CODE, "E-SYNCS-SPLIT"], missing);
            }
            continue;
        };
        if let Some(checkpoint) = MirrorConnector::Checkpoint.flow_as_configured(rules.facts, flow) {
            let pair = ConnectorPair { source: &source, other_kind: MirrorConnector::Checkpoint, other: &checkpoint };
            let effect = "Checkpoints and group sync use topic names that the source connector does not write";
            pair.check_policy(rules, POLICY_SPLIT_CODE, effect);
            if source.syncs_location != checkpoint.syncs_location {
                let effect = "The checkpoint connector reads offset syncs on the wrong cluster";
                pair.report_difference(rules, "E-SYNCS-SPLIT", "offset-syncs.topic.location", "source", effect);
            }
        }
        if let Some(heartbeat) = MirrorConnector::Heartbeat.flow_as_configured(rules.facts, flow) {
            let pair = ConnectorPair { source: &source, other_kind: MirrorConnector::Heartbeat, other: &heartbeat };
            pair.check_policy(rules, "I-POLICY-SPLIT", "This matters only if a policy renames the heartbeats topic");
        }
    }
}

/// One flow, as its source connector and as the `other` connector are configured.
struct ConnectorPair<'a> {
    source: &'a Flow,
    other_kind: MirrorConnector,
    other: &'a Flow,
}

impl ConnectorPair<'_> {
    fn check_policy(&self, rules: &mut LintRun<'_>, code: &'static str, effect: &str) {
        let source = &self.source.policy;
        let other = &self.other.policy;
        if source.class != other.class {
            self.report_difference(rules, code, "replication.policy.class", "DefaultReplicationPolicy", effect);
        } else if source.separator != other.separator {
            self.report_difference(rules, code, "replication.policy.separator", ".", effect);
        } else if source.internal_separator != other.internal_separator {
            self.report_difference(rules, code, "replication.policy.internal.topic.separator.enabled", "true", effect);
        }
    }

    fn report_difference(&self, rules: &mut LintRun<'_>, code: &'static str, key: &str, default: &str, effect: &str) {
        let value_text = |flow: &Flow| match flow.config.get(key) {
            Some(set) => format!("{:?}", set.value),
            None => format!("{default:?} (the default)"),
        };
        let class = self.other_kind.class_name();
        let of_source = format!("{} in {}", value_text(self.source), MirrorConnector::Source.class_name());
        let text = format!("{key} is {of_source} and {} in {class}. {effect}", value_text(self.other));
        let next = format!("Give {class} the same {key} as the source connector.");
        rules.add_for_flow(code, self.source, Some(class.to_owned()), text, next);
    }
}
