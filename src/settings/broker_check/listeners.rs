//! Checks the listeners in `server.properties` against each other, their security protocols and the node's roles, as a
//! starting broker does. A check returns `None` to stop at a value that is unknown or already rejected.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use super::roles::{MIGRATION, NodeRole, VOTERS, node_id_key};
use super::value::{parse_voter, split_address};
use super::{CheckedConfig, ConfigIssueKind};
use crate::settings::broker_login::PROTOCOLS;

const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const PROTOCOL_MAP: &str = "listener.security.protocol.map";
const CONTROLLER_NAMES: &str = "controller.listener.names";
const INTER_BROKER_NAME: &str = "inter.broker.listener.name";
const INTER_BROKER_PROTOCOL: &str = "security.inter.broker.protocol";
const CONTROL_PLANE: &str = "control.plane.listener.name";

/// One entry of `listeners` or `advertised.listeners`.
#[derive(Debug, Clone)]
struct Listener {
    /// The name in upper case.
    name: String,
    host: String,
    port: u16,
}

impl Listener {
    fn parse(text: &str) -> Option<Self> {
        let (name, address) = text.rsplit_once("://")?;
        let (host, port) = split_address(address)?;
        Some(Self { name: name.to_uppercase(), host: host.to_owned(), port })
    }

    /// Returns whether the two cannot both be bound. An IPv4 and an IPv6 address may share a port.
    fn collides_with(&self, other: &Self) -> bool {
        let is_ipv4 = |listener: &Self| listener.host.parse().ok().map(|ip: IpAddr| ip.is_ipv4());
        let families_differ = is_ipv4(self).zip(is_ipv4(other)).is_some_and(|(a, b)| a != b);
        self.port != 0 && self.port == other.port && !families_differ
    }
}

/// The listener settings, each of which is valid by itself.
struct ListenerSetup {
    role: NodeRole,
    /// The entries of `listeners`.
    bound: Vec<Listener>,
    /// The entries of `advertised.listeners`, if it is set.
    advertised: Option<Vec<Listener>>,
    /// The entries of `controller.listener.names` as they are written.
    controller_names: Vec<String>,
    /// The security protocol of each listener name.
    protocols: BTreeMap<String, String>,
}

pub(super) fn check(config: &mut CheckedConfig) {
    let Some(setup) = ListenerSetup::parse(config) else {
        return;
    };
    setup.check_prefixed_keys(config);
    setup.check_early_start(config);
    if setup.check_controller_listeners(config).is_some() {
        setup.check_advertised(config);
        setup.check_inter_broker(config);
        setup.check_own_voter_port(config);
    }
}

impl ListenerSetup {
    fn parse(config: &mut CheckedConfig) -> Option<Self> {
        let bound = parse_listeners(config, LISTENERS);
        let advertised = parse_listeners(config, ADVERTISED);
        let protocols = parse_protocols(config);
        let mut setup = Self {
            role: NodeRole::from_config(config)?,
            bound: bound?,
            advertised: config.is_set(ADVERTISED).then_some(advertised?),
            controller_names: controller_names(config)?,
            protocols: protocols?,
        };
        if setup.controller_names.is_empty() && setup.needs_controllers(config) {
            config.reject_missing(CONTROLLER_NAMES, "Kafka needs it to talk to the controllers.");
            return None;
        }
        setup.add_default_protocols(config)?;
        let advertised = setup.advertised.iter().flatten();
        let bound = setup.bound.iter().map(|listener| (LISTENERS, listener));
        let mut all = bound.chain(advertised.map(|listener| (ADVERTISED, listener)));
        if let Some((key, _)) = all.find(|(_, listener)| !setup.protocols.contains_key(&listener.name)) {
            let expected = format!("each listener name to be in {}", config.describe(PROTOCOL_MAP));
            config.reject_expecting(key, &expected);
            return None;
        }
        Some(setup)
    }

    fn needs_controllers(&self, config: &CheckedConfig) -> bool {
        self.role != NodeRole::ZooKeeperBroker || config.is_enabled(MIGRATION)
    }

    /// Makes the controller listeners PLAINTEXT, as Kafka does if there is no protocol map and no listener is named
    /// after a secure protocol. Returns `None` if it rejects a repeated name, which Kafka does here from 4.1 on.
    fn add_default_protocols(&mut self, config: &mut CheckedConfig) -> Option<()> {
        let is_secured = |name: &String| name != "PLAINTEXT" && PROTOCOLS.contains(&name.as_str());
        let names = self.bound.iter().map(|listener| &listener.name);
        let any_secured = names.chain(&self.controller_names).any(is_secured);
        if self.role != NodeRole::ZooKeeperBroker && !config.is_set(PROTOCOL_MAP) && !any_secured {
            let names = self.controller_names.iter();
            let distinct: BTreeSet<&String> = names.clone().collect();
            if distinct.len() < names.len() && config.release.is_at_least(4, 1) {
                config.reject_expecting(CONTROLLER_NAMES, "each name only once");
                return None;
            }
            self.protocols.extend(names.map(|name| (name.clone(), "PLAINTEXT".to_owned())));
        }
        Some(())
    }

    fn is_controller(&self, listener: &Listener) -> bool {
        self.controller_names.contains(&listener.name)
    }

    fn is_bound(&self, name: &str) -> bool {
        self.bound.iter().any(|listener| listener.name == name)
    }

    /// Returns the listeners that are announced to clients and to other brokers, and the key that they come from.
    fn announced(&self) -> (&'static str, Vec<&Listener>) {
        let (key, all) = match &self.advertised {
            Some(advertised) => (ADVERTISED, advertised),
            None => (LISTENERS, &self.bound),
        };
        (key, all.iter().filter(|listener| !self.is_controller(listener)).collect())
    }

    /// Checks `listener.name.NAME.KEY` and `listener.name.NAME.MECHANISM.KEY` of each listener, and its key stores.
    fn check_prefixed_keys(&self, config: &mut CheckedConfig) {
        let keys = config.release.keys();
        for listener in &self.bound {
            let prefix = format!("listener.name.{}.", listener.name.to_lowercase());
            for name in config.keys_with_prefix(&prefix) {
                let rest = name.strip_prefix(&prefix).unwrap_or_default();
                if let Some(key) = keys.get(rest).or_else(|| keys.get(rest.split_once('.')?.1)) {
                    config.check_value(&name, key);
                }
            }
            if self.protocols.get(&listener.name).is_some_and(|protocol| protocol.ends_with("SSL")) {
                check_store_exists(config, &prefix, "ssl.keystore.location");
                check_store_exists(config, &prefix, "ssl.truststore.location");
            }
        }
    }

    fn check_early_start(&self, config: &mut CheckedConfig) {
        let names = config.list("early.start.listeners").unwrap_or_default();
        if !names.iter().all(|name| self.is_bound(name)) {
            config.reject_expecting("early.start.listeners", "names of listeners, in upper case");
        }
    }

    /// Checks `controller.listener.names` against the node's roles. Returns `None` if it rejects the value.
    fn check_controller_listeners(&self, config: &mut CheckedConfig) -> Option<()> {
        let names = &self.controller_names;
        let bound_names = names.iter().filter(|name| self.is_bound(name)).count();
        let has_protocol = |name: &String| self.protocols.contains_key(&name.to_uppercase());
        // There can be more bound names than listeners only if `controller.listener.names` repeats a name.
        let has_repeats = bound_names > self.bound.len() && config.release.is_at_least(3, 9);
        let listeners = config.describe(LISTENERS);
        let expected = match self.role {
            _ if !self.needs_controllers(config) && !names.is_empty() => "no value in ZooKeeper mode".to_owned(),
            NodeRole::Broker if bound_names > 0 => {
                format!("no name from {listeners} on a node without the controller role")
            }
            NodeRole::Broker if !names.iter().all(has_protocol) => {
                format!("names from {}", config.describe(PROTOCOL_MAP))
            }
            NodeRole::Controller | NodeRole::Combined if bound_names < names.len() => {
                format!("names from {listeners}, in upper case")
            }
            NodeRole::Controller if !self.bound.iter().all(|listener| self.is_controller(listener)) || has_repeats => {
                format!("all names of {listeners} on a node without the broker role")
            }
            _ => return Some(()),
        };
        config.reject_expecting(CONTROLLER_NAMES, &expected);
        None
    }

    fn check_advertised(&self, config: &mut CheckedConfig) {
        let (key, announced) = self.announced();
        let advertised = || self.advertised.iter().flatten();
        let is_kraft_before_3_9 = !config.release.is_at_least(3, 9) && self.role != NodeRole::ZooKeeperBroker;
        if is_kraft_before_3_9 && self.role == NodeRole::Controller && self.advertised.is_some() {
            config.reject_expecting(key, "no value on a node without the broker role before release 3.9");
        } else if is_kraft_before_3_9 && advertised().any(|listener| self.is_controller(listener)) {
            config.reject_expecting(key, "no controller listener before release 3.9");
        } else if advertised().chain(announced.iter().copied()).any(|listener| listener.host == "0.0.0.0") {
            let text = format!("{} would announce 0.0.0.0, which Kafka does not allow.", config.describe(key));
            config.reject(key, text, "Set advertised.listeners to an address that clients can reach.");
        } else if self.role.is_broker() && announced.is_empty() {
            config.reject_expecting(key, "a listener that is not in controller.listener.names");
        } else if self.role.is_broker() && !announced.iter().all(|listener| self.is_bound(&listener.name)) {
            config.reject_expecting(key, &format!("only listener names from {}", config.describe(LISTENERS)));
        }
    }

    /// Checks that the inter-broker listener is named once, is advertised, and has its SASL mechanism enabled.
    fn check_inter_broker(&self, config: &mut CheckedConfig) -> Option<()> {
        let is_named = config.is_set(INTER_BROKER_NAME);
        if is_named && config.is_set(INTER_BROKER_PROTOCOL) {
            let text = format!("{INTER_BROKER_NAME} and {INTER_BROKER_PROTOCOL} are both set. Kafka allows only one.");
            config.reject(INTER_BROKER_PROTOCOL, text, "Remove one of the two.");
            return None;
        }
        let key = if is_named { INTER_BROKER_NAME } else { INTER_BROKER_PROTOCOL };
        let name = config.value(key)?.to_uppercase();
        let protocol = if is_named { self.protocols.get(&name) } else { Some(&name) };
        let Some(protocol) = protocol else {
            config.reject_expecting(key, &format!("a name from {}", config.describe(PROTOCOL_MAP)));
            return None;
        };
        let (list_key, announced) = self.announced();
        // If that list was rejected, the names in it prove nothing.
        config.value(list_key)?;
        let is_announced = |name: &str| announced.iter().any(|listener| listener.name == name);
        if self.role.is_broker() && !is_announced(&name) {
            let text =
                format!("{} does not name a broker listener of {}.", config.describe(key), config.describe(list_key));
            config.reject(key, text, &format!("Set {INTER_BROKER_NAME} to the listener that other brokers use."));
        } else if is_named && self.controller_names.contains(&name) && config.release.is_at_least(4, 0) {
            config.reject_expecting(key, "a name that is not in controller.listener.names");
        } else if protocol.starts_with("SASL") {
            check_mechanism(config, &name);
        }
        if config.is_set(CONTROL_PLANE) && !config.release.is_at_least(4, 0) {
            let control_plane = config.value(CONTROL_PLANE)?.to_uppercase();
            if self.role != NodeRole::ZooKeeperBroker {
                config.reject_expecting(CONTROL_PLANE, "no such setting in KRaft mode");
            } else if control_plane == name || !is_announced(&control_plane) {
                config.reject_expecting(CONTROL_PLANE, "an advertised listener other than the inter-broker one");
            }
        }
        Some(())
    }

    /// Reports a voter that does not listen where the quorum looks for it. A proxy could make that work.
    fn check_own_voter_port(&self, config: &mut CheckedConfig) -> Option<()> {
        let id = config.number(node_id_key(config))?;
        let voters = config.list(VOTERS)?;
        let mut voters = voters.iter().filter_map(|voter| parse_voter(voter));
        let (_, port) = voters.rfind(|(voter, _)| i64::from(*voter) == id)?;
        let mut own = self.bound.iter().chain(self.advertised.iter().flatten());
        if self.role.is_controller() && !own.any(|listener| self.is_controller(listener) && listener.port == port) {
            let text = format!(
                "{} gives this node a port that its controller listener does not have in {}. Brokers may not reach this controller.",
                config.describe(VOTERS),
                config.describe(LISTENERS)
            );
            let next = "Use the same port in both, unless a proxy forwards it.";
            config.report(ConfigIssueKind::Suspicious, VOTERS, text, next);
        }
        Some(())
    }
}

fn parse_listeners(config: &mut CheckedConfig, key: &str) -> Option<Vec<Listener>> {
    let entries = config.list(key)?;
    let listeners: Option<Vec<_>> = entries.iter().map(|entry| Listener::parse(entry)).collect();
    let Some(listeners) = listeners else {
        config.reject_expecting(key, "a comma-separated list of NAME://HOST:PORT");
        return None;
    };
    for (at, listener) in listeners.iter().enumerate() {
        let earlier = || listeners.iter().take(at);
        let shared = if earlier().any(|other| other.name == listener.name) {
            "name"
        } else if key == LISTENERS && earlier().any(|other| other.collides_with(listener)) {
            "port"
        } else {
            continue;
        };
        config.reject_expecting(key, &format!("a different {shared} for each listener"));
        return None;
    }
    Some(listeners)
}

fn parse_protocols(config: &mut CheckedConfig) -> Option<BTreeMap<String, String>> {
    let text = config.value(PROTOCOL_MAP)?.to_uppercase();
    // Java's `split` drops empty entries at the end only.
    let entries = super::value::split_list(text.trim_end_matches([',', ' ', '\t']));
    let parse = |entry: &str| {
        let (name, protocol) = entry.rsplit_once(':')?;
        let protocol = PROTOCOLS.iter().find(|known| **known == protocol.trim())?;
        Some((name.trim().to_owned(), (*protocol).to_owned()))
    };
    let protocols: Option<_> = entries.into_iter().map(parse).collect();
    if protocols.is_none() {
        let expected = format!("a comma-separated list of NAME:PROTOCOL, with one of {}", PROTOCOLS.join(", "));
        config.reject_expecting(PROTOCOL_MAP, &expected);
    }
    protocols
}

fn controller_names(config: &CheckedConfig) -> Option<Vec<String>> {
    if config.release.is_at_least(4, 1) {
        return config.list(CONTROLLER_NAMES);
    }
    // Before 4.1 a space after a comma becomes a part of the name.
    let text = config.value(CONTROLLER_NAMES)?;
    let names = text.trim_end_matches(',').split_terminator(',');
    Some(names.map(str::to_owned).collect())
}

/// Returns `key` with the listener's prefix if that is set, else `key`.
fn effective_key(config: &CheckedConfig, prefix: &str, key: &str) -> String {
    let prefixed = format!("{prefix}{key}");
    if config.is_set(&prefixed) { prefixed } else { key.to_owned() }
}

/// Rejects a key store or trust store that is known to be missing. It skips a relative path, and a listener with a
/// custom SSL engine factory.
fn check_store_exists(config: &mut CheckedConfig, prefix: &str, key: &str) -> Option<()> {
    let key = effective_key(config, prefix, key);
    let path = config.value(&key)?;
    let path = Path::new(&path);
    let has_own_factory = config.is_set(&effective_key(config, prefix, "ssl.engine.factory.class"));
    if path.is_absolute()
        && !has_own_factory
        && config.files.to_host_path(path).try_exists().is_ok_and(|exists| !exists)
    {
        let text = format!("{} names a file that does not exist, and a TLS listener needs it.", config.describe(&key));
        config.reject(&key, text, "Restore the file, or correct the path.");
    }
    Some(())
}

/// Checks that the inter-broker SASL mechanism is enabled on `listener`.
fn check_mechanism(config: &mut CheckedConfig, listener: &str) -> Option<()> {
    const MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
    let prefix = format!("listener.name.{}.", listener.to_lowercase());
    let enabled = effective_key(config, &prefix, "sasl.enabled.mechanisms");
    if !config.list(&enabled)?.contains(&config.value(MECHANISM)?) {
        config.reject_expecting(MECHANISM, &format!("one of {}", config.describe(&enabled)));
    }
    Some(())
}
