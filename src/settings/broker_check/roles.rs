//! Checks the node's mode (KRaft or ZooKeeper), roles, id, voters and log dirs in `server.properties`, as a starting
//! broker does. An `Option<()>` result only lets `?` skip a value that is unknown or already rejected.

use super::value::parse_voter;
use super::{CheckedConfig, ConfigIssueKind};
use crate::terms::KafkaVersion;

pub(super) const ROLES: &str = "process.roles";
pub(super) const VOTERS: &str = "controller.quorum.voters";
pub(super) const MIGRATION: &str = "zookeeper.metadata.migration.enable";
const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";
const ZOOKEEPER: &str = "zookeeper.connect";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeRole {
    ZooKeeperBroker,
    Broker,
    Controller,
    Combined,
}

impl NodeRole {
    /// Returns the role; `None` if `process.roles` is unknown or was rejected.
    pub(super) fn from_config(config: &CheckedConfig) -> Option<Self> {
        let roles = config.list(ROLES)?;
        let has = |role: &str| roles.iter().any(|entry| entry == role);
        Some(match (has("broker"), has("controller")) {
            (false, false) => Self::ZooKeeperBroker,
            (true, false) => Self::Broker,
            (false, true) => Self::Controller,
            (true, true) => Self::Combined,
        })
    }

    pub(super) fn is_broker(self) -> bool {
        self != Self::Controller
    }

    pub(super) fn is_controller(self) -> bool {
        matches!(self, Self::Controller | Self::Combined)
    }
}

pub(super) fn check(config: &mut CheckedConfig, version: KafkaVersion) {
    check_mode(config);
    check_node_id(config);
    check_quorum(config, version);
    check_log_dirs(config);
    check_features_of_mode(config);
}

/// Checks that the settings select one mode, KRaft or ZooKeeper, and that the release has it.
fn check_mode(config: &mut CheckedConfig) -> Option<()> {
    let role = NodeRole::from_config(config)?;
    let roles = config.list(ROLES)?;
    let has_zookeeper = config.is_set(ZOOKEEPER);
    if role != NodeRole::ZooKeeperBroker {
        let distinct_roles = if role == NodeRole::Combined { 2 } else { 1 };
        if roles.len() > distinct_roles {
            config.reject_expecting(ROLES, "each role only once");
        } else if config.is_enabled(MIGRATION) && !has_zookeeper {
            config.reject_missing(ZOOKEEPER, "A migration from ZooKeeper needs it.");
        }
    } else if !has_zookeeper && config.keys_with_prefix("controller.").is_empty() {
        // A file without any sign of a mode may be an excerpt, or the broker's start script may add the rest.
        let text = "The configuration has neither process.roles nor zookeeper.connect. \
                    The broker starts only if its command line adds the missing settings.";
        let next = "Name the broker's complete server.properties with --config FILE.";
        config.report(ConfigIssueKind::Suspicious, ROLES, text.to_owned(), next);
        config.skip_in_later_checks(ROLES);
    } else if !config.release.is_at_least(4, 0) {
        if !has_zookeeper {
            config.reject_missing(ROLES, "Kafka needs it in KRaft mode, or zookeeper.connect in ZooKeeper mode.");
        }
    } else if has_zookeeper {
        let text = "The configuration has zookeeper.connect and no process.roles, but Kafka 4 has no ZooKeeper mode.";
        let next = "Start the broker with Kafka 3.9 or older, and migrate the cluster to KRaft before the upgrade.";
        config.reject(ROLES, text.to_owned(), next);
    } else {
        config.reject_missing(ROLES, "Kafka expects broker, controller or both.");
    }
    Some(())
}

/// Returns the key that holds the node's id. Each of the two stands in for the other.
pub(super) fn node_id_key(config: &CheckedConfig) -> &'static str {
    if !config.is_set("node.id") && config.is_set("broker.id") { "broker.id" } else { "node.id" }
}

fn check_node_id(config: &mut CheckedConfig) -> Option<()> {
    let key = node_id_key(config);
    let role = NodeRole::from_config(config)?;
    if !config.is_set(key) && role != NodeRole::ZooKeeperBroker {
        config.reject_missing(key, "Kafka needs it in KRaft mode. meta.properties in a log dir has the id.");
    }
    let id = config.number(key)?;
    if config.is_set("broker.id") && config.number("broker.id")? != id {
        let expected = format!("the same value as {}", config.describe(key));
        config.reject_expecting("broker.id", &expected);
    }
    let generates_id = role == NodeRole::ZooKeeperBroker && config.is_enabled("broker.id.generation.enable");
    // The id -1 asks ZooKeeper to generate one.
    let min = if generates_id && !config.is_enabled(MIGRATION) { -1 } else { 0 };
    if id < min {
        config.reject_expecting(key, &format!("at least {min}"));
    } else if generates_id && id > config.number("reserved.broker.max.id")? {
        let expected = format!("at most {}", config.describe("reserved.broker.max.id"));
        config.reject_expecting(key, &expected);
    }
    Some(())
}

/// Checks that the node can find the controllers, and that it is a voter exactly if it has the controller role.
fn check_quorum(config: &mut CheckedConfig, version: KafkaVersion) -> Option<()> {
    let role = NodeRole::from_config(config)?;
    if role == NodeRole::ZooKeeperBroker && !config.is_enabled(MIGRATION) {
        return None;
    }
    if role == NodeRole::Broker && config.is_enabled("controller.quorum.auto.join.enable") {
        config.reject_expecting("controller.quorum.auto.join.enable", "false on a node without the controller role");
    }
    let voters = config.list(VOTERS)?;
    if voters.is_empty() {
        if !config.release.is_at_least(3, 9) {
            config.reject_missing(VOTERS, "Kafka needs it to find the controllers.");
        } else if config.list(BOOTSTRAP_SERVERS)?.is_empty() {
            config.reject_missing(VOTERS, &format!("Kafka needs it, or {BOOTSTRAP_SERVERS}, to find the controllers."));
        }
        return None;
    }
    let key = node_id_key(config);
    let id = config.number(key)?;
    let mut ids = voters.iter().filter_map(|voter| parse_voter(voter));
    let is_voter = ids.any(|(voter, _)| i64::from(voter) == id);
    let mistake = match role {
        NodeRole::Controller | NodeRole::Combined if !is_voter => "has the controller role, but is not",
        // The sample broker of Kafka 2.8 is a voter.
        NodeRole::Broker if is_voter && version.major >= 3 => "lacks the controller role, but is",
        _ => return None,
    };
    let text = format!("The node with {} {mistake} one of {}.", config.describe(key), config.describe(VOTERS));
    config.reject(VOTERS, text, &format!("Correct {VOTERS}, {ROLES} or {key}."));
    Some(())
}

/// Checks the settings of Kafka 3 that work in only one of the two modes.
fn check_features_of_mode(config: &mut CheckedConfig) -> Option<()> {
    const PROTOCOL: &str = "inter.broker.protocol.version";
    const REBALANCE: &str = "group.coordinator.rebalance.protocols";
    // Kafka 4 does not have this key.
    config.release.keys().get(PROTOCOL)?;
    if NodeRole::from_config(config)? != NodeRole::ZooKeeperBroker {
        let version = config.value(PROTOCOL)?;
        if version.starts_with(['0', '1', '2']) || version == "3.0-IV0" {
            config.reject_expecting(PROTOCOL, "at least 3.0 in KRaft mode");
        }
    } else if config.release.is_at_least(3, 8) && config.list(REBALANCE)?.iter().any(|protocol| protocol == "consumer")
    {
        config.reject_expecting(REBALANCE, "a list without consumer in ZooKeeper mode");
    }
    Some(())
}

fn check_log_dirs(config: &mut CheckedConfig) -> Option<()> {
    let key = if config.is_set("log.dirs") { "log.dirs" } else { "log.dir" };
    let dirs = config.list(key)?;
    if dirs.is_empty() {
        config.reject_expecting(key, "at least one directory");
    }
    if !NodeRole::from_config(config)?.is_broker() {
        return None;
    }
    let paths: std::collections::BTreeSet<_> = dirs.iter().map(std::path::Path::new).collect();
    if paths.len() < dirs.len() {
        config.reject_expecting(key, "each directory only once");
    }
    if dirs.len() > 1 && !config.release.is_at_least(3, 8) && config.is_enabled("remote.log.storage.system.enable") {
        config.reject_expecting(key, "only one directory with tiered storage before release 3.8");
    }
    let cordoned = config.list("cordoned.log.dirs")?;
    let is_valid = cordoned == ["*"] || cordoned.iter().all(|dir| dirs.contains(dir));
    if config.release.keys().contains_key("cordoned.log.dirs") && !is_valid {
        config.reject_expecting("cordoned.log.dirs", &format!("* or directories of {key}"));
    }
    Some(())
}
