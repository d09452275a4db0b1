//! Derives connector configurations from Strimzi's `KafkaMirrorMaker2` and `KafkaConnector` resources.
//!
//! API version `v1beta2` lists the clusters in `spec.clusters`. Version `v1` has `spec.target` and a `source` in each
//! mirror.

use super::tree::Node;
use super::{Config, ConnectFileError, Found, config_of, flow_of, put};
use crate::mirror::connectors::Connector;
use crate::mirror::deployment::strimzi_name;

/// The fields of a mirror that replace a key of its connectors. A later one wins.
const PATTERNS: [(&str, &str); 6] = [
    ("topicsPattern", "topics"),
    ("topicsBlacklistPattern", "topics.exclude"),
    ("topicsExcludePattern", "topics.exclude"),
    ("groupsPattern", "groups"),
    ("groupsBlacklistPattern", "groups.exclude"),
    ("groupsExcludePattern", "groups.exclude"),
];

/// Adds the connectors of a `KafkaMirrorMaker2`.
pub(super) fn mirror_maker(spec: &Node, found: &mut Found) -> Result<(), ConnectFileError> {
    found.is_complete = true;
    found.has_worker_settings = true;
    found.version = spec.text_of("version").and_then(|text| text.parse().ok());
    for mirror in spec.get("mirrors").map_or_default(Node::children) {
        let mut common = Config::new();
        for (role, inline) in [("source", mirror.get("source")), ("target", spec.get("target"))] {
            let cluster = inline.map_or_else(|| named_cluster(spec, mirror, role), Ok)?;
            let settings = cluster_settings(cluster).into_iter();
            common.extend(settings.map(|(key, value)| (format!("{role}.cluster.{key}"), value)));
        }
        for connector in Connector::ALL {
            let Some(node) = mirror.get(connector.strimzi_field()) else {
                continue;
            };
            let mut config = common.clone();
            config.extend(connector_settings(node));
            for (field, key) in PATTERNS {
                put(&mut config, key, mirror.get(field));
            }
            let name = strimzi_name(&flow_of(&config), connector);
            config.insert("name".to_owned(), (name, node.line));
            found.add_state(node);
            found.add(connector, node.line, config)?;
        }
    }
    Ok(())
}

/// Returns the settings of a `KafkaConnector` or of a connector in a mirror.
pub(super) fn connector_settings(spec: &Node) -> Config {
    let mut config = spec.get("config").map_or_default(config_of);
    put(&mut config, "tasks.max", spec.get("tasksMax"));
    put(&mut config, "connector.class", spec.get("class"));
    config
}

fn named_cluster<'a>(spec: &'a Node, mirror: &Node, role: &str) -> Result<&'a Node, ConnectFileError> {
    let field = format!("{role}Cluster");
    let alias = mirror.text_of(&field);
    let alias = alias.ok_or_else(|| ConnectFileError::new(mirror.line, format!("this mirror has no {field}")))?;
    let mut clusters = spec.get("clusters").map_or_default(Node::children).into_iter();
    clusters.find(|cluster| cluster.text_of("alias") == Some(alias)).ok_or_else(|| {
        let line = mirror.get(&field).map_or(mirror.line, |node| node.line);
        ConnectFileError::new(line, format!("spec.clusters has no cluster with the alias {alias:?}"))
    })
}

/// Returns a cluster's client and worker settings. Its credentials are in secrets, so they are missing.
fn cluster_settings(cluster: &Node) -> Config {
    let mut config = Config::new();
    put(&mut config, "alias", cluster.get("alias"));
    put(&mut config, "bootstrap.servers", cluster.get("bootstrapServers"));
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
    config.extend(cluster.get("config").map_or_default(config_of));
    config
}
