//! Lint rules for a MirrorMaker 2 flow's effective configuration, whether it was read from a file or from Connect's
//! config topic, and for the settings on which the flow's connectors must agree.

use std::collections::{BTreeMap, BTreeSet};

use super::Rules;
use crate::format::quantity::counted;
use crate::mirror::deployment::{Deployment, MirrorConnector, setting};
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
pub(crate) const POLICY_SPLIT: &str = "E-POLICY-SPLIT";

pub(super) fn apply(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        patterns(rules, flow);
        separators(rules, flow);
        policy_class(rules, flow);
        numbers(rules, flow);
        version(rules, flow);
        replication_factors(rules, flow);
        drift(rules, flow);
    }
    pairs(rules);
    shared_copies(rules);
    same_cluster(rules);
    connector_agreement(rules);
}

fn place(rules: &Rules<'_>, flow: &Flow, key: &str) -> Option<String> {
    let line = flow.config.get(key)?.line?;
    Some(rules.facts.properties.as_ref()?.place(line))
}

/// Reports filter patterns that do not compile, are split at a comma, or name only the prefix of a topic.
fn patterns(rules: &mut Rules<'_>, flow: &Flow) {
    for (key, pattern) in [
        ("topics", &flow.topics.include),
        ("topics.exclude", &flow.topics.exclude),
        ("groups", &flow.groups.include),
        ("groups.exclude", &flow.groups.exclude),
    ] {
        let at = place(rules, flow, key);
        if let Err(error) = pattern {
            let text =
                format!("{key}: {error}. Either the connector fails, or krescue cannot determine what it matches.");
            rules.add_for_flow("E-RE-SYNTAX", flow, at.clone(), text, "Fix the pattern, using Java regex syntax.");
        }
        let raw = flow.value(key).unwrap_or_default();
        if raw.contains('{') && raw.split(',').any(|part| part.contains('{') && !part.contains('}')) {
            let text = format!("{key}: the list is split at the comma inside {{m,n}}.");
            let next = "Write the pattern without a comma, such as [0-9][0-9]?";
            rules.add_for_flow("W-RE-COMMA", flow, at.clone(), text, next);
        }
        if key != "topics" {
            continue;
        }
        let (Ok(pattern), Some(source)) = (pattern, rules.cluster(&flow.name.source)) else {
            continue;
        };
        let topics = source.topics();
        for item in pattern.items() {
            let after = topics.partition_point(|topic| *topic <= item.as_str());
            let longer = topics.get(after).filter(|topic| topic.starts_with(item.as_str()));
            let is_missing_topic = is_plain(item) && !item.is_empty() && !source.has_topic(item);
            if is_missing_topic && let Some(longer) = longer {
                let text = format!("\"{item}\" matches only the topic with exactly that name, not {longer}.");
                rules.add_for_flow("W-RE-PARTIAL", flow, at.clone(), text, format!("Use {item}.*"));
            }
        }
    }
}

/// Returns whether an item of a pattern list matches only its own text.
fn is_plain(item: &str) -> bool {
    item.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

fn separators(rules: &mut Rules<'_>, flow: &Flow) {
    let separator = flow.policy.separator.as_str();
    let at = place(rules, flow, "replication.policy.separator");
    if separator.is_empty() {
        let text = "The separator is empty, so the alias cannot be separated from the topic name.";
        let next = "Set replication.policy.separator to a string that no alias contains.";
        return rules.add_for_flow("E-SEP-EMPTY", flow, at, text, next);
    }
    if separator.trim() != separator {
        let text = format!("The separator \"{separator}\" contains spaces, which topic names do not allow.");
        rules.add_for_flow("E-SEP-BLANK", flow, at.clone(), text, "Remove the spaces.");
    }
    for alias in [&flow.name.source, &flow.name.target] {
        if alias.contains(separator) {
            let text = format!(
                "The alias \"{alias}\" contains the separator. Topic names are parsed incorrectly \
                 and cycles go undetected."
            );
            rules.add_for_flow("E-ALIAS-SEP", flow, at.clone(), text, "Choose another alias or separator.");
        }
    }
    if separator == "-" {
        let text = "Topic names with dashes look like copies from other clusters.";
        rules.add_for_flow("W-SEP-DASH", flow, at, text, "Choose a separator that no topic name contains.");
    }
}

fn policy_class(rules: &mut Rules<'_>, flow: &Flow) {
    if let PolicyClass::Other(class) = &flow.policy.class {
        let at = place(rules, flow, "replication.policy.class");
        let text = format!(
            "{class} is a custom policy. krescue cannot determine remote topic names, cycles or \
             offset translations."
        );
        rules.add_for_flow("I-POLICY-OTHER", flow, at, text, "Check the target's topics manually.");
    }
}

/// Reports settings that harm a failover: `offset.lag.max`, group sync, the place of the offset syncs, and isolation.
fn numbers(rules: &mut Rules<'_>, flow: &Flow) {
    let at = place(rules, flow, "offset.lag.max");
    match flow.number("offset.lag.max", 100) {
        Some(0) => {
            let text = "An offset sync is written for every record.";
            rules.add_for_flow("W-LAG0", flow, at, text, "Keep the default of 100 unless the topics are small.");
        }
        Some(10_001..) => {
            let text = "Offset syncs are far apart. After a failover, groups replay up to that many \
                 records.";
            rules.add_for_flow("W-LAGBIG", flow, at, text, "Lower offset.lag.max.");
        }
        _ => {}
    }
    if flow.bool("sync.group.offsets.enabled", false) == Some(false) {
        let text = "Group offsets are not synced to the target. After a failover, each group starts \
             according to auto.offset.reset.";
        let change = setting(flow, "sync.group.offsets.enabled", true);
        let next = format!("Set {change}, or use {}.", CommandLine::mirror_failover());
        rules.add_for_flow("I-NOSYNC", flow, None, text, next);
    }
    if flow.syncs_location == SyncsLocation::Source {
        let text = "The offset syncs are stored on the source and are lost with it. Checkpoints remain.";
        let next = format!("For disaster recovery, set {}.", setting(flow, "offset-syncs.topic.location", "target"));
        rules.add_for_flow("W-LOC", flow, None, text, next);
    }
    let key = "source.consumer.isolation.level";
    let eos = flow.value("target.cluster.exactly.once.source.support").unwrap_or_default();
    if eos.eq_ignore_ascii_case("enabled") && flow.value(key) != Some("read_committed") {
        let text = "Records of aborted transactions are copied, even with exactly-once.";
        let next = format!("Set {}.", setting(flow, key, "read_committed"));
        rules.add_for_flow("W-EOS-ISO", flow, None, text, next);
    }
}

fn version(rules: &mut Rules<'_>, flow: &Flow) {
    match rules.version_source(flow) {
        VersionSource::Given | VersionSource::Status => {
            if let Some((_, bug)) = TRANSLATION_BUGS.iter().find(|(fixed, _)| flow.version < *fixed) {
                let text = format!("MirrorMaker 2 {} {bug}.", flow.version);
                rules.add_for_flow("W-VER", flow, None, text, "Upgrade MirrorMaker 2 to 3.7.1 or later.");
            }
        }
        VersionSource::StatusWithout => {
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

/// Compares the properties file with the configuration in effect.
fn drift(rules: &mut Rules<'_>, flow: &Flow) {
    if rules.facts.properties.is_none() {
        return;
    }
    let Some(target) = rules.cluster(&flow.name.target).filter(|cluster| !cluster.connectors().is_empty()) else {
        let missing = format!("mm2-configs.{}.internal on {}", flow.name.source, flow.name.target);
        return rules.skip(&["W-CONF-DRIFT"], missing);
    };
    let stored = flows_of_connectors(target, flow.version);
    let Some(other) = stored.iter().find(|active| active.name == flow.name) else {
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
        let in_file = flow.value(key);
        let in_effect = other.value(key);
        if in_file != in_effect {
            let shown = |value: Option<&str>| value.map_or_else(|| "not set".to_owned(), |text| format!("\"{text}\""));
            let text = format!("{key} is {} in the file but {} in effect.", shown(in_file), shown(in_effect));
            let next = if Deployment::of(flow).is_connect() {
                "Apply the file to the Connect cluster, or export the running configuration again."
            } else {
                "Restart MirrorMaker 2, and check for a second process that uses another file."
            };
            rules.add_for_flow("W-CONF-DRIFT", flow, place(rules, flow, key), text, next);
        }
    }
}

/// Checks flows against each other: mixed naming policies, and opposite flows that loop or share a syncs topic.
fn pairs(rules: &mut Rules<'_>) {
    let flows: BTreeMap<&FlowName, &Flow> = rules.active().map(|flow| (&flow.name, flow)).collect();
    let all: Vec<&Flow> = flows.values().copied().collect();
    let class = |flow: &Flow| std::mem::discriminant(&flow.policy.class);
    let mixed = all.array_windows().find(|[a, b]| a.policy.separator != b.policy.separator || class(a) != class(b));
    if let Some([a, b]) = mixed {
        let text = format!("{} and {} use different topic naming policies, so cycles go undetected.", a.name, b.name);
        let next = if Deployment::of(a).is_connect() {
            "Give all connectors the same replication.policy.* settings."
        } else {
            "Set replication.policy.* once, at the top level."
        };
        rules.add("W-POLICY-MIX", None, text, next);
    }
    for flow in all {
        if flow.name.source >= flow.name.target {
            continue;
        }
        let back = FlowName::new(flow.name.target.clone(), flow.name.source.clone());
        let Some(back) = flows.get(&back) else {
            continue;
        };
        let both = format!("{} and {}", flow.name, back.name);
        if flow.policy.keeps_names() && back.policy.keeps_names() && may_take_the_same(rules, flow, back) {
            let text = format!("{both} both keep topic names, so they copy each other's records in an endless loop.");
            let next = "Mirror different topics in each direction, or use the default policy.";
            rules.add_for_flow("E-LOOP-IDENTITY", flow, None, text, next);
        }
        if flow.syncs_location != back.syncs_location {
            let text = format!("{both} write their offset syncs to the same topic.");
            let next = "Set offset-syncs.topic.location to the same value for both.";
            rules.add_for_flow("W-SYNCS-SHARED", flow, None, text, next);
        }
    }
}

/// Returns whether a topic may pass the filters of both flows. The candidates are the known topics and the literal
/// names in the filters. With patterns and no known topics, an overlap cannot be ruled out.
fn may_take_the_same(rules: &Rules<'_>, flow: &Flow, back: &Flow) -> bool {
    let sides = [&flow.name.source, &flow.name.target];
    let known = sides.map(|alias| rules.cluster(alias).map(|cluster| cluster.topics()));
    let known: Vec<&str> = known.into_iter().flatten().flatten().collect();
    let includes = [&flow.topics.include, &back.topics.include];
    let patterns = || includes.iter().filter_map(|of| of.as_ref().ok());
    let items = || patterns().flat_map(NamePattern::items).map(String::as_str);
    let passes = |topic: &str| {
        let taken = |flow: &Flow| flow.filter_topic(topic).known() != Some(false);
        taken(flow) && taken(back)
    };
    (known.is_empty() && !items().all(is_plain)) || known.iter().copied().chain(items()).any(passes)
}

/// Reports flows that write to the same topic of a target.
fn shared_copies(rules: &mut Rules<'_>) {
    let mut by_copy: BTreeMap<(&str, String), BTreeSet<&FlowName>> = BTreeMap::new();
    for flow in rules.active() {
        let Some(source) = rules.cluster(&flow.name.source) else {
            continue;
        };
        for remote in source.topics().into_iter().filter_map(|topic| flow.copy_of(topic)) {
            let key = (flow.name.target.as_str(), remote);
            by_copy.entry(key).or_default().insert(&flow.name);
        }
    }
    by_copy.retain(|_, flows| flows.len() > 1);
    let mut by_flows: BTreeMap<(&str, BTreeSet<&FlowName>), Vec<String>> = BTreeMap::new();
    for ((target, remote), flows) in by_copy {
        by_flows.entry((target, flows)).or_default().push(remote);
    }
    for ((target, flows), topics) in by_flows {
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
    let keeping_names: Vec<&Flow> = rules.active().filter(|flow| flow.policy.keeps_names()).collect();
    for flow in &keeping_names {
        let beside = keeping_names
            .iter()
            .any(|other| other.name.target == flow.name.target && other.name.source != flow.name.source);
        if beside && rules.cluster(&flow.name.source).is_none() {
            rules.skip_without_topics(&["E-REMOTE-SHARED"], &flow.name.source);
        }
    }
}

/// Reports two aliases for the same cluster.
fn same_cluster(rules: &mut Rules<'_>) {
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
    for alias in file.aliases() {
        let Some(property) = file.bootstrap(&alias) else {
            continue;
        };
        let mut address = split_list(&property.value);
        address.sort();
        if let Some(other) = by_address.insert(address, alias.clone()) {
            let text = format!("The clusters {other} and {alias} have the same bootstrap.servers.");
            rules.add("E-SAME-CLUSTER", Some(file.place(property.line)), text, "List each cluster only once.");
        }
    }
}

/// Reports replication factors above the number of brokers.
fn replication_factors(rules: &mut Rules<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    if flow.origin == FlowConfigOrigin::Defaults {
        let missing = format!("the configuration of {} (pass --mm2 FILE)", flow.name);
        return rules.skip(&["E-RF"], missing);
    }
    let of_flow = |key: &'static str, default, alias| (key, flow.number(key, default), alias);
    let mut factors = vec![of_flow("replication.factor", 2, target.as_str())];
    if flow.emits_checkpoints() {
        factors.push(of_flow("checkpoints.topic.replication.factor", 3, target));
    }
    if flow.emits_heartbeats() {
        factors.push(of_flow("heartbeats.topic.replication.factor", 3, target));
    }
    factors.push(of_flow("offset-syncs.topic.replication.factor", 3, flow.offset_syncs_topic().0));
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
        let too_many = factor.and_then(|factor| usize::try_from(factor).ok());
        if let Some(factor) = too_many.filter(|factor| *factor > brokers) {
            let at = place(rules, flow, key);
            let text = format!(
                "{key} is {factor}, but {alias} has {}. The topics cannot be created, and the \
                 worker exits after 60 s.",
                counted(brokers, "broker")
            );
            let next = match (Deployment::of(flow), WORKER_FACTORS.contains(&key)) {
                (Deployment::Strimzi, true) => format!("Set {key}: {brokers} in the config of the cluster {target}."),
                (Deployment::Strimzi | Deployment::Connect, false) => format!("Set {}.", setting(flow, key, brokers)),
                _ => format!("Set {key} = {brokers} or less."),
            };
            rules.add_for_flow("E-RF", flow, at, text, next);
        }
    }
}

/// Reports the settings on which the connectors of one flow must agree, but do not.
fn connector_agreement(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        let Some(source) = MirrorConnector::Source.view(rules.facts, flow) else {
            // A dedicated MirrorMaker 2 configures all three connectors from the same file.
            if rules.facts.properties.is_none() {
                let missing = format!("Connect's config topic on {}", flow.name.target);
                rules.skip(&[POLICY_SPLIT, "E-SYNCS-SPLIT"], missing);
            }
            continue;
        };
        if let Some(checkpoint) = MirrorConnector::Checkpoint.view(rules.facts, flow) {
            let pair = ConnectorPair { source: &source, connector: MirrorConnector::Checkpoint, other: &checkpoint };
            let effect = "Checkpoints and group sync use topic names that the source connector does not write";
            pair.check_policy(rules, POLICY_SPLIT, effect);
            if source.syncs_location != checkpoint.syncs_location {
                let effect = "The checkpoint connector reads offset syncs on the wrong cluster";
                pair.report(rules, "E-SYNCS-SPLIT", "offset-syncs.topic.location", "source", effect);
            }
        }
        if let Some(heartbeat) = MirrorConnector::Heartbeat.view(rules.facts, flow) {
            let pair = ConnectorPair { source: &source, connector: MirrorConnector::Heartbeat, other: &heartbeat };
            pair.check_policy(rules, "I-POLICY-SPLIT", "This matters only if a policy renames the heartbeats topic");
        }
    }
}

/// One flow, as its source connector and as the `other` connector are configured.
struct ConnectorPair<'a> {
    source: &'a Flow,
    connector: MirrorConnector,
    other: &'a Flow,
}

impl ConnectorPair<'_> {
    fn check_policy(&self, rules: &mut Rules<'_>, code: &'static str, effect: &str) {
        let ours = &self.source.policy;
        let theirs = &self.other.policy;
        if ours.class != theirs.class {
            self.report(rules, code, "replication.policy.class", "DefaultReplicationPolicy", effect);
        } else if ours.separator != theirs.separator {
            self.report(rules, code, "replication.policy.separator", ".", effect);
        } else if ours.internal_separator != theirs.internal_separator {
            self.report(rules, code, "replication.policy.internal.topic.separator.enabled", "true", effect);
        }
    }

    /// Reports that the connectors have different values of `key`.
    fn report(&self, rules: &mut Rules<'_>, code: &'static str, key: &str, default: &str, effect: &str) {
        let shown = |flow: &Flow| match flow.config.get(key) {
            Some(set) => format!("{:?}", set.value),
            None => format!("{default:?} (the default)"),
        };
        let class = self.connector.class();
        let of_source = format!("{} in {}", shown(self.source), MirrorConnector::Source.class());
        let text = format!("{key} is {of_source} and {} in {class}. {effect}", shown(self.other));
        let next = format!("Give {class} the same {key} as the source connector.");
        rules.add_for_flow(code, self.source, Some(class.to_owned()), text, next);
    }
}
