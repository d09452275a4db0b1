//! Reads the configuration of a MirrorMaker 2 that runs in Kafka Connect, as the equivalent `mm2.properties`.
//!
//! | Input | Form |
//! |---|---|
//! | Connect's REST API | One connector, its `config` alone, several of these, or `/connectors?expand=info` |
//! | Strimzi | `KafkaMirrorMaker2` and `KafkaConnector`, as YAML or JSON, also in a `List` or among other resources |
//! | `connect-standalone.sh` | The properties file of one connector |
//!
//! Strimzi's API version `v1beta2` lists the clusters in `spec.clusters`. Version `v1` has `spec.target` and a `source`
//! in each mirror.
//!
//! Each property keeps the line of the value that it comes from. Each *flow* (`SOURCE->TARGET`) also gets keys that
//! only krescue reads: the list of its connectors, each connector's own value of the settings on which they must agree,
//! and the failures that the file reports in the status of a connector or task.

mod tree;

use std::collections::{BTreeMap, BTreeSet};

use self::tree::DocumentNode;
use super::content::StatusFact;
use super::deployment::{CONNECTOR_CLASSES_KEY, FAILURE_KEY_SUFFIX, MirrorConnector, strimzi_connector_name};
use super::flow::FlowName;
use crate::format::properties::{Properties, Property};
use crate::format::text::split_into_parts;
use crate::terms::{KafkaVersion, Timestamp};

/// How many levels deep a document is searched for connectors and their statuses.
const MAX_SEARCH_DEPTH: usize = 8;
const MAX_FLOWS: usize = 1000;

/// The fields of a mirror that replace a key of its connectors. A later one wins.
const STRIMZI_PATTERNS: [(&str, &str); 6] = [
    ("topicsPattern", "topics"),
    ("topicsBlacklistPattern", "topics.exclude"),
    ("topicsExcludePattern", "topics.exclude"),
    ("groupsPattern", "groups"),
    ("groupsBlacklistPattern", "groups.exclude"),
    ("groupsExcludePattern", "groups.exclude"),
];

/// Settings by key, each with its line.
type Config = BTreeMap<String, (String, usize)>;

/// One of MirrorMaker 2's connectors, as the file configures it.
struct ConfiguredConnector {
    kind: MirrorConnector,
    line: usize,
    config: Config,
}

/// The configuration of MirrorMaker 2's connectors.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectFile {
    /// The same configuration in the keys of `mm2.properties`.
    pub properties: Properties,
    /// The Kafka version, if the file names it.
    pub version: Option<KafkaVersion>,
    /// The line and the state of each connector that the file shows as paused, stopped or failed.
    pub halted_connectors: Vec<(usize, String)>,
}

/// The reason why a file does not describe a MirrorMaker 2.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {cause}")]
#[non_exhaustive]
pub struct ConnectFileError {
    /// The line, from 1.
    pub line: usize,
    pub cause: String,
}

impl ConnectFileError {
    fn new(line: usize, cause: impl Into<String>) -> Self {
        Self { line, cause: cause.into() }
    }
}

impl ConnectFile {
    /// Parses `text`. Returns `None` if it is meant as the properties file of a dedicated MirrorMaker 2.
    ///
    /// # Errors
    ///
    /// Fails if the text is malformed, has no source connector, or has one connector of a flow twice.
    pub fn parse(text: &str) -> Result<Option<Self>, ConnectFileError> {
        let mut collector = ConnectorCollector::default();
        let has_yaml_key = |key: &str| text.lines().any(|line| line.trim_start_matches([' ', '-']).starts_with(key));
        let properties = Properties::parse(text.as_bytes()).unwrap_or_default();
        let is_json = |line: &str| line.contains("\"connector.class\"") || line.trim_start().starts_with(['{', '[']);
        if has_yaml_key("apiVersion:") || has_yaml_key("kind:") {
            // The fences of Markdown become comments, so that the line numbers stay.
            let text = format!("\n{text}").replace("\n```", "\n#");
            for document in tree::parse(text.get(1..).unwrap_or_default(), 1)? {
                collector.add_document(&document)?;
            }
        } else if properties.get("clusters").is_some() {
            return Ok(None);
        } else if text.lines().any(is_json) {
            collector.add_json_objects(text)?;
        } else if let Some(class) = properties.property("connector.class") {
            let entries = properties.entries.iter();
            let config = entries.map(|property| (property.key.clone(), (property.value.clone(), property.line)));
            collector.add_if_mirror_connector(class.line, config.collect())?;
        } else {
            return Ok(None);
        }
        collector.into_file().map(Some)
    }
}

/// Collects the connectors of a file, and converts them to a [`ConnectFile`].
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "two independent facts about a file")]
struct ConnectorCollector {
    connectors: BTreeMap<FlowName, Vec<ConfiguredConnector>>,
    /// Whether the file lists all connectors, so that a missing one does not run.
    lists_all_connectors: bool,
    /// Whether the file has the settings of the Connect workers too.
    has_worker_settings: bool,
    version: Option<KafkaVersion>,
    halted: Vec<(usize, String)>,
    /// The failed connectors and tasks of any class, each with its line.
    failures: Vec<(usize, StatusFact)>,
}

impl ConnectorCollector {
    /// Notes a connector that does not run. `node` is a connector of Strimzi, or the `connector` of Connect's status.
    fn note_if_halted(&mut self, node: &DocumentNode) {
        let paused = (node.text_of("pause") == Some("true")).then_some("paused");
        if let Some(state) = node.text_of("state").or(paused).map(str::to_ascii_lowercase)
            && ["paused", "stopped", "failed"].contains(&state.as_str())
            && let Some(field) = node.get("state").or(node.get("pause"))
        {
            self.halted.push((field.line, state));
        }
    }

    /// Adds the connectors of each JSON object in `text`. Other text may stand between the objects.
    fn add_json_objects(&mut self, text: &str) -> Result<(), ConnectFileError> {
        for part in split_into_parts(text) {
            if let Some(json) = &part.object {
                // JSON is YAML, except for tabs between its values.
                for document in tree::parse(&json.replace('\t', " "), part.line)? {
                    self.add_document(&document)?;
                }
            } else if part.text.contains("{\"") || part.text.trim_end().ends_with('{') {
                let cause = "the JSON object that starts here is incomplete or malformed";
                return Err(ConnectFileError::new(part.line, cause));
            }
        }
        Ok(())
    }

    fn add_document(&mut self, document: &DocumentNode) -> Result<(), ConnectFileError> {
        find_failures(document, 0, &mut self.failures);
        self.add_connectors_in(document, None, 0)
    }

    /// Adds the connectors at or below `node`. `name` is the nearest name above it.
    fn add_connectors_in<'a>(
        &mut self,
        node: &'a DocumentNode,
        name: Option<&'a DocumentNode>,
        depth: usize,
    ) -> Result<(), ConnectFileError> {
        let name = node.get("metadata").unwrap_or(node).get("name").or(name);
        let with_name = |mut config: Config| {
            set_from_node(&mut config, "name", name);
            config
        };
        match (node.text_of("kind"), node.get("spec")) {
            (Some("KafkaMirrorMaker2"), Some(spec)) => add_strimzi_mirrors(spec, self),
            (Some("KafkaConnector"), Some(spec)) => {
                self.note_if_halted(spec);
                self.add_if_mirror_connector(spec.line, with_name(strimzi_connector_settings(spec)))
            }
            _ if node.get("connector.class").is_some() => {
                self.add_if_mirror_connector(node.line, with_name(mapping_settings(node)))
            }
            _ if depth == MAX_SEARCH_DEPTH => Ok(()),
            _ => {
                // Only the listing of all connectors has this key.
                self.lists_all_connectors |= depth == 1 && node.get("info").is_some();
                if let Some(connector) = node.get("status").and_then(|status| status.get("connector")) {
                    self.note_if_halted(connector);
                }
                node.children().into_iter().try_for_each(|child| self.add_connectors_in(child, name, depth + 1))
            }
        }
    }

    fn add_if_mirror_connector(&mut self, line: usize, config: Config) -> Result<(), ConnectFileError> {
        let class = config.get("connector.class").and_then(|(class, _)| class.trim().rsplit('.').next());
        let is_class = |connector: &MirrorConnector| {
            // Connect also accepts the name without its last word.
            class == Some(connector.class_name()) || class == connector.class_name().strip_suffix("Connector")
        };
        match MirrorConnector::ALL.into_iter().find(is_class) {
            Some(connector) => self.add(connector, line, config),
            None => Ok(()),
        }
    }

    fn add(&mut self, connector: MirrorConnector, line: usize, config: Config) -> Result<(), ConnectFileError> {
        let flow = flow_name_in(&config);
        let is_usable = |alias: &str| !alias.is_empty() && !alias.contains(',') && !alias.contains("->");
        if flow.source == flow.target || !is_usable(&flow.source) || !is_usable(&flow.target) {
            let cause =
                format!("krescue needs two different aliases without commas, but the flow is {:?}", flow.to_string());
            return Err(ConnectFileError::new(line, cause));
        }
        let is_new_flow = !self.connectors.contains_key(&flow);
        if is_new_flow && self.connectors.len() >= MAX_FLOWS {
            return Err(ConnectFileError::new(line, format!("the file has more than {MAX_FLOWS} flows")));
        }
        let of_flow = self.connectors.entry(flow.clone()).or_default();
        if let Some(first) = of_flow.iter().find(|other| other.kind == connector).map(|other| other.line) {
            let cause = format!(
                "{flow} has a second {} (the first is on line {first}); keep one of them",
                connector.class_name()
            );
            return Err(ConnectFileError::new(line, cause));
        }
        of_flow.push(ConfiguredConnector { kind: connector, line, config });
        Ok(())
    }

    /// Writes the connectors as the keys of `mm2.properties`: `source.cluster.X` becomes `ALIAS.X`, and any other key
    /// gets the prefix `SOURCE->TARGET.`.
    fn into_file(self) -> Result<ConnectFile, ConnectFileError> {
        let is_source = |connector: &&ConfiguredConnector| connector.kind == MirrorConnector::Source;
        let Some(source) = self.connectors.values().flatten().find(is_source) else {
            return Err(ConnectFileError::new(1, "the file configures no MirrorSourceConnector"));
        };
        let aliases: BTreeSet<&str> = self.connectors.keys().flat_map(|flow| [&*flow.source, &*flow.target]).collect();
        let mut file = Config::new();
        let mut set = |key: &str, value: &str| file.insert(key.to_owned(), (value.to_owned(), source.line));
        set("clusters", &Vec::from_iter(aliases).join(", "));
        // Connect runs no flow that is not listed, and its workers always have a REST API.
        set("emit.heartbeats.enabled", "false");
        set("dedicated.mode.enable.internal.rest", "true");
        if !self.has_worker_settings {
            // The value -1 leaves the factor to the brokers, so that lint does not assume the default of 3.
            for topic in ["config", "offset", "status"] {
                set(&format!("{topic}.storage.replication.factor"), "-1");
            }
        }
        for (flow, connectors) in &self.connectors {
            for (key, value) in self.flow_settings(connectors) {
                let key = match (key.strip_prefix("source.cluster."), key.strip_prefix("target.cluster.")) {
                    (Some("alias"), _) | (_, Some("alias")) => continue,
                    (Some(key), _) => format!("{}.{key}", flow.source),
                    (_, Some(key)) => format!("{}.{key}", flow.target),
                    (None, None) => format!("{flow}.{key}"),
                };
                file.entry(key).or_insert(value);
            }
        }
        let entries = file.into_iter().map(|(key, (value, line))| Property { key, value, line });
        let properties = Properties { entries: entries.collect() };
        Ok(ConnectFile { properties, version: self.version, halted_connectors: self.halted })
    }

    /// Merges the settings of a flow's connectors. Each key comes from the connector that reads it.
    fn flow_settings(&self, connectors: &[ConfiguredConnector]) -> Config {
        let mut merged = Config::new();
        let has = |kind| connectors.iter().any(|connector| connector.kind == kind);
        for ConfiguredConnector { kind, config, .. } in connectors {
            for (key, value) in config {
                let reader = MirrorConnector::reader_of(key);
                // If the file lacks the connector that reads a key, another connector's value may stand in.
                let may_stand_in = key.contains(".cluster.") || !self.lists_all_connectors;
                if reader == *kind || (!has(reader) && may_stand_in) {
                    merged.insert(key.clone(), value.clone());
                }
                if *kind != MirrorConnector::Source && MirrorConnector::must_agree_on(key) {
                    merged.insert(format!("{}.{key}", kind.class_name()), value.clone());
                }
            }
        }
        let line = connectors.first().map_or(1, |connector| connector.line);
        for (kind, switch) in [
            (MirrorConnector::Source, "enabled"),
            (MirrorConnector::Checkpoint, "emit.checkpoints.enabled"),
            (MirrorConnector::Heartbeat, "emit.heartbeats.enabled"),
        ] {
            // A connector that the file lacks counts as off if the file is complete, or if it is the source connector.
            let runs = has(kind) || (!self.lists_all_connectors && kind != MirrorConnector::Source);
            merged.entry(switch.to_owned()).or_insert((runs.to_string(), line));
        }
        if has(MirrorConnector::Source) {
            let classes: Vec<&str> = connectors.iter().map(|connector| connector.kind.class_name()).collect();
            merged.insert(CONNECTOR_CLASSES_KEY.to_owned(), (classes.join(","), line));
            let names = connectors.iter().filter_map(|connector| connector.config.get("name"));
            let names: Vec<&String> = names.map(|(name, _)| name).collect();
            let failures = self.failures.iter().filter(|(_, failure)| names.contains(&&failure.connector));
            for (number, (line, status)) in failures.enumerate() {
                let json = serde_json::to_string(status).unwrap_or_default();
                merged.insert(format!("{number}.{FAILURE_KEY_SUFFIX}"), (json, *line));
            }
        } else {
            // A flow without a source connector copies nothing, so only its clusters and its heartbeats matter.
            merged
                .retain(|key, _| key.contains(".cluster.") || key == "enabled" || key.starts_with("emit.heartbeats."));
        }
        merged.remove("connector.class");
        merged
    }
}

fn flow_name_in(config: &Config) -> FlowName {
    let alias =
        |role: &'static str| config.get(&format!("{role}.cluster.alias")).map_or(role, |(value, _)| value.trim());
    FlowName::new(alias("source"), alias("target"))
}

fn mapping_settings(node: &DocumentNode) -> Config {
    let mut config = Config::new();
    for (key, _) in node.entries() {
        set_from_node(&mut config, key, node.get(key));
    }
    config
}

/// Sets `key` to the value of `node`, if there is one. A list becomes comma-separated text.
fn set_from_node(config: &mut Config, key: &str, node: Option<&DocumentNode>) {
    let Some(node) = node else { return };
    let joined_items = || node.children().into_iter().filter_map(DocumentNode::text).collect::<Vec<_>>().join(",");
    config.insert(key.to_owned(), (node.text().map_or_else(joined_items, str::to_owned), node.line));
}

/// Adds the connectors of a `KafkaMirrorMaker2`.
fn add_strimzi_mirrors(spec: &DocumentNode, collector: &mut ConnectorCollector) -> Result<(), ConnectFileError> {
    collector.lists_all_connectors = true;
    collector.has_worker_settings = true;
    collector.version = spec.text_of("version").and_then(|text| text.parse().ok());
    for mirror in spec.get("mirrors").map_or_default(DocumentNode::children) {
        let mut common = Config::new();
        for (role, inline) in [("source", mirror.get("source")), ("target", spec.get("target"))] {
            let cluster = inline.map_or_else(|| named_strimzi_cluster(spec, mirror, role), Ok)?;
            let settings = strimzi_cluster_settings(cluster).into_iter();
            common.extend(settings.map(|(key, value)| (format!("{role}.cluster.{key}"), value)));
        }
        for connector in MirrorConnector::ALL {
            let Some(node) = mirror.get(connector.strimzi_field()) else {
                continue;
            };
            let mut config = common.clone();
            config.extend(strimzi_connector_settings(node));
            for (field, key) in STRIMZI_PATTERNS {
                set_from_node(&mut config, key, mirror.get(field));
            }
            let name = strimzi_connector_name(&flow_name_in(&config), connector);
            config.insert("name".to_owned(), (name, node.line));
            collector.note_if_halted(node);
            collector.add(connector, node.line, config)?;
        }
    }
    Ok(())
}

/// Returns the settings of a `KafkaConnector` or of a connector in a mirror.
fn strimzi_connector_settings(spec: &DocumentNode) -> Config {
    let mut config = spec.get("config").map_or_default(mapping_settings);
    set_from_node(&mut config, "tasks.max", spec.get("tasksMax"));
    set_from_node(&mut config, "connector.class", spec.get("class"));
    config
}

/// Returns the entry of `spec.clusters` that a `v1beta2` mirror names for `role`, which is `source` or `target`.
fn named_strimzi_cluster<'a>(
    spec: &'a DocumentNode,
    mirror: &DocumentNode,
    role: &str,
) -> Result<&'a DocumentNode, ConnectFileError> {
    let field = format!("{role}Cluster");
    let alias = mirror.text_of(&field);
    let alias = alias.ok_or_else(|| ConnectFileError::new(mirror.line, format!("this mirror has no {field}")))?;
    let mut clusters = spec.get("clusters").map_or_default(DocumentNode::children).into_iter();
    clusters.find(|cluster| cluster.text_of("alias") == Some(alias)).ok_or_else(|| {
        let line = mirror.get(&field).map_or(mirror.line, |node| node.line);
        ConnectFileError::new(line, format!("spec.clusters has no cluster with the alias {alias:?}"))
    })
}

/// Returns a cluster's client and worker settings. Its credentials are in secrets, so they are missing.
fn strimzi_cluster_settings(cluster: &DocumentNode) -> Config {
    let mut config = Config::new();
    set_from_node(&mut config, "alias", cluster.get("alias"));
    set_from_node(&mut config, "bootstrap.servers", cluster.get("bootstrapServers"));
    let kind = cluster.get("authentication").and_then(|auth| auth.text_of("type"));
    let mechanism = kind.filter(|kind| *kind != "tls").map(|kind| match kind {
        "oauth" => "OAUTHBEARER".to_owned(),
        kind => kind.to_ascii_uppercase(),
    });
    let protocol = match (&mechanism, cluster.get("tls")) {
        (None, None) => "PLAINTEXT",
        (None, Some(_)) => "SSL",
        (Some(_), None) => "SASL_PLAINTEXT",
        (Some(_), Some(_)) => "SASL_SSL",
    };
    config.insert("security.protocol".to_owned(), (protocol.to_owned(), cluster.line));
    config.extend(mechanism.map(|name| ("sasl.mechanism".to_owned(), (name, cluster.line))));
    config.extend(cluster.get("config").map_or_default(mapping_settings));
    config
}

/// Adds each FAILED connector and task at or below `node` to `failures`, with its line.
fn find_failures(node: &DocumentNode, depth: usize, failures: &mut Vec<(usize, StatusFact)>) {
    // Connect's status of a connector has these two fields. Strimzi puts the same status into its resources.
    let Some((name, connector)) = node.text_of("name").zip(node.get("connector")) else {
        if depth < MAX_SEARCH_DEPTH {
            for child in node.children() {
                find_failures(child, depth + 1, failures);
            }
        }
        return;
    };
    let tasks = node.get("tasks").map_or_default(DocumentNode::children);
    for status_node in [connector].into_iter().chain(tasks) {
        if status_node.text_of("state") == Some("FAILED") {
            let status = StatusFact {
                connector: name.to_owned(),
                task: status_node.text_of("id").and_then(|id| id.parse().ok()),
                state: "FAILED".to_owned(),
                cause: status_node.text_of("trace").and_then(innermost_exception),
                worker_id: status_node.text_of("worker_id").unwrap_or_default().to_owned(),
                version: None,
                // The status has no time.
                timestamp: Timestamp(-1),
            };
            failures.push((status_node.line, status));
        }
    }
}

/// Returns the innermost exception of a Java stack trace.
pub(super) fn innermost_exception(trace: &str) -> Option<String> {
    let mut causes = trace.lines().filter_map(|line| line.strip_prefix("Caused by: "));
    let cause = causes.next_back().or_else(|| trace.lines().next())?;
    Some(cause.trim().to_owned())
}

/// Returns the size of the record in the exception of a producer whose `max.request.size` is too small.
pub(super) fn oversized_record_bytes(cause: &str) -> Option<i64> {
    let (_, rest) = cause.split_once("RecordTooLargeException: The message is ")?;
    let (bytes, rest) = rest.split_once(' ')?;
    if rest.contains("max.request.size") { bytes.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_counts_flows_and_not_connectors() {
        let mut collector = ConnectorCollector::default();
        let from = |source: usize| Config::from([("source.cluster.alias".to_owned(), (source.to_string(), 1))]);
        for source in 1..=MAX_FLOWS {
            collector.add(MirrorConnector::Source, 1, from(source)).unwrap();
        }
        collector.add(MirrorConnector::Checkpoint, 1, from(MAX_FLOWS)).unwrap();
        let error = collector.add(MirrorConnector::Source, 1, from(MAX_FLOWS + 1)).unwrap_err();
        assert_eq!(error.cause, "the file has more than 1000 flows");
    }
}
