//! Checks the ports that a broker will bind, and the controllers that it will connect to.
//!
//! `network::why_disabled()` is set if this session may not use the network, as in a demo. Nothing is checked then.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::{Duration, Instant};

use super::metadata::address_text;
use crate::client::{Address, network};
use crate::format::metadata_record::Voter;
use crate::metadata::VotersSource;
use crate::observe::local_listening_addresses;
use crate::plan::preflight::{ControllerFacts, PortFacts};
use crate::settings::BrokerConfig;
use crate::terms::KafkaVersion;

/// The connection timeout for one address of a controller. All controllers together get twice as long.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

const STATIC_VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PortCheck {
    /// Binds each port for a moment and connects to each controller. This is for checks that a person requested.
    Probe,
    /// Looks up the listening sockets in `/proc`, and neither binds nor connects. This is for automatic checks.
    Inspect,
    /// Skips the check.
    Skip,
}

impl PortCheck {
    /// A demo's broker never starts, so the ports of this host and its controllers say nothing about it.
    fn unless_demo(self) -> Self {
        if network::why_disabled().is_some() { Self::Skip } else { self }
    }
}

pub(crate) fn has_role(broker: &BrokerConfig, role: &str) -> bool {
    let roles = broker.process_roles.as_deref().unwrap_or_default();
    roles.split(',').any(|listed| listed.trim() == role)
}

pub(crate) fn is_dedicated_controller(node: &BrokerConfig) -> bool {
    has_role(node, "controller") && !has_role(node, "broker")
}

pub(crate) fn node_noun(node: &BrokerConfig) -> &'static str {
    if is_dedicated_controller(node) { "controller" } else { "broker" }
}

struct Listener<'a> {
    /// The entry in `listeners`.
    text: &'a str,
    name: &'a str,
    /// `HOST:PORT`.
    address: &'a str,
    is_controller: bool,
}

impl Listener<'_> {
    fn port(&self) -> Option<u16> {
        self.address.rsplit_once(':')?.1.parse().ok()
    }
}

/// Returns the listeners that the broker will open, or none if its configuration is unknown.
fn listeners_of(broker: &BrokerConfig) -> Vec<Listener<'_>> {
    if broker.path.is_none() {
        return Vec::new();
    }
    let entries = broker.setting("listeners").unwrap_or("PLAINTEXT://:9092");
    let controller_names = broker.setting("controller.listener.names").unwrap_or_default();
    let listeners = entries.split(',').map(str::trim).filter_map(|text| {
        let (name, address) = text.split_once("://")?;
        let is_controller = controller_names.split(',').any(|listed| listed.trim() == name);
        let is_bound = if is_controller { has_role(broker, "controller") } else { !is_dedicated_controller(broker) };
        is_bound.then_some(Listener { text, name, address, is_controller })
    });
    listeners.collect()
}

pub(crate) fn check_listener_ports(broker: &BrokerConfig, check: PortCheck) -> Vec<PortFacts> {
    let taken = match check.unless_demo() {
        PortCheck::Skip => return Vec::new(),
        PortCheck::Probe => Vec::new(),
        PortCheck::Inspect => local_listening_addresses(Path::new("/proc")),
    };
    let all = listeners_of(broker).into_iter();
    all.map(|listener| PortFacts {
        listener: listener.text.to_owned(),
        is_controller: listener.is_controller,
        bind_error: match check {
            PortCheck::Inspect => port_conflict(listener.address, &taken),
            _ => bind_error(listener.address),
        },
    })
    .collect()
}

pub(crate) fn client_ports(broker: &BrokerConfig) -> Vec<u16> {
    let listeners = listeners_of(broker).into_iter();
    listeners.filter(|listener| !listener.is_controller).filter_map(|listener| listener.port()).collect()
}

/// Returns the ports that show that a node has started: those for clients, or those of a dedicated controller.
pub(crate) fn serving_ports(node: &BrokerConfig) -> Vec<u16> {
    if is_dedicated_controller(node) {
        return listeners_of(node).iter().filter_map(Listener::port).collect();
    }
    client_ports(node)
}

/// Parses `HOST:PORT` without resolving names. An empty host is the wildcard address, as in `listeners`.
fn parse_socket(address: &str) -> Option<(IpAddr, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let ip = match host.trim_matches(['[', ']']) {
        "" => IpAddr::from([0, 0, 0, 0]),
        "localhost" => IpAddr::from([127, 0, 0, 1]),
        host => host.parse().ok()?,
    };
    Some((ip, port.parse().ok()?))
}

/// Binds an address for a moment, and returns why the broker could not. A host name is not checked.
fn bind_error(address: &str) -> Option<String> {
    let error = network::try_bind(parse_socket(address)?).err()?;
    broker_bind_error(&error, || port_conflict(address, &local_listening_addresses(Path::new("/proc"))))
}

/// Returns why the broker cannot bind a port, given krescue's own bind `error`. A denial counts only if the port is
/// also taken, because the broker's service may have the right to a low port that this user lacks.
fn broker_bind_error(error: &io::Error, find_conflict: impl FnOnce() -> Option<String>) -> Option<String> {
    match error.kind() {
        io::ErrorKind::PermissionDenied => find_conflict(),
        _ => Some(error.to_string()),
    }
}

fn port_conflict(address: &str, taken: &[(IpAddr, u16)]) -> Option<String> {
    let (ip, port) = parse_socket(address)?;
    let overlaps = |other: IpAddr| ip.is_unspecified() || other.is_unspecified() || other == ip;
    let other = taken.iter().find(|(other_ip, other_port)| *other_port == port && overlaps(*other_ip))?;
    Some(format!("another process listens on {}", SocketAddr::from(*other)))
}

/// Returns the controllers that the setting `key` lists, each with its id if the entry has one.
fn listed_controllers(broker: &BrokerConfig, key: &str) -> Vec<(Option<i32>, String)> {
    let split_id = |entry: &str| match entry.split_once('@') {
        Some((id, address)) => (id.trim().parse().ok(), address.trim().to_owned()),
        None => (None, entry.to_owned()),
    };
    broker.setting_list(key).into_iter().map(split_id).collect()
}

/// Connects to each controller that the configuration names.
pub(crate) fn probe_controllers(broker: &BrokerConfig, check: PortCheck) -> Vec<ControllerFacts> {
    if check.unless_demo() != PortCheck::Probe {
        return Vec::new();
    }
    let key = if listed_controllers(broker, STATIC_VOTERS).is_empty() { BOOTSTRAP_SERVERS } else { STATIC_VOTERS };
    connect_to_all(broker, key, &listed_controllers(broker, key))
}

/// Returns this node's address among the static voters, and the error, if it is not the node's listener and refuses a
/// connection.
pub(crate) fn unreachable_own_voter(node: &BrokerConfig) -> Option<(String, String)> {
    if network::why_disabled().is_some() || !has_role(node, "controller") {
        return None;
    }
    let id = node.node_id()?;
    let (_, address) = listed_controllers(node, STATIC_VOTERS).into_iter().rfind(|(voter, _)| *voter == Some(id))?;
    // Without its id, the address is compared with the listeners.
    let own = connect_to_all(node, STATIC_VOTERS, &[(None, address)]).pop()?;
    Some((own.address, own.connect_error?))
}

/// Returns the id and the address of each voter. The result is empty if the voters are unknown.
///
/// Only the metadata log lists the voters of a dynamic quorum, as `recorded`. Its bootstrap servers need not be voters.
pub(crate) fn voter_addresses(broker: &BrokerConfig, recorded: &[Voter]) -> Vec<(i32, String)> {
    if recorded.is_empty() {
        let listed = listed_controllers(broker, STATIC_VOTERS).into_iter();
        return listed.filter_map(|(id, address)| Some((id?, address))).collect();
    }
    recorded.iter().map(|voter| (voter.id, voter.endpoints.first().map_or_default(address_text))).collect()
}

/// Connects to each of the [`voter_addresses`], and returns it with its id.
pub(crate) fn probe_voters(broker: &BrokerConfig, recorded: &[Voter]) -> Vec<(i32, ControllerFacts)> {
    if network::why_disabled().is_some() {
        return Vec::new();
    }
    let source = if recorded.is_empty() { STATIC_VOTERS } else { VotersSource::Records.label() };
    let voters = voter_addresses(broker, recorded);
    let listed: Vec<_> = voters.iter().map(|(id, address)| (Some(*id), address.clone())).collect();
    voters.iter().map(|(id, _)| *id).zip(connect_to_all(broker, source, &listed)).collect()
}

/// Connects to each of the `listed` controllers except this node, in parallel. `key` names where the list is from. A
/// name that is not resolved in time counts as unreachable.
fn connect_to_all(broker: &BrokerConfig, key: &'static str, listed: &[(Option<i32>, String)]) -> Vec<ControllerFacts> {
    let own_id = broker.node_id();
    let own = OwnController::from_config(broker);
    let attempts: Vec<_> = listed
        .iter()
        .map(|(id, address)| {
            let is_self = id.map(|id| Some(id) == own_id && has_role(broker, "controller"));
            (address, connect_in_thread(address.to_owned(), is_self, own.clone()))
        })
        .collect();
    let deadline = Instant::now() + CONNECT_TIMEOUT * 2;
    let facts = attempts.into_iter().map(|(address, answer)| {
        let time_left = deadline.saturating_duration_since(Instant::now());
        let answer = answer.recv_timeout(time_left).unwrap_or_else(|_| {
            let seconds = (CONNECT_TIMEOUT * 2).as_secs();
            ControllerAnswer::Refused(format!("no answer within {seconds} s"))
        });
        ControllerFacts {
            address: address.to_owned(),
            key,
            is_self: answer == ControllerAnswer::ThisNode,
            connect_error: match answer {
                ControllerAnswer::Refused(cause) => Some(cause),
                ControllerAnswer::ThisNode | ControllerAnswer::Accepted => None,
            },
        }
    });
    facts.collect()
}

#[derive(PartialEq, Eq)]
enum ControllerAnswer {
    ThisNode,
    Accepted,
    Refused(String),
}

/// Connects in a thread, because resolving a name can take long. `is_self` is known if the address has a node id.
fn connect_in_thread(address: String, is_self: Option<bool>, own: OwnController) -> Receiver<ControllerAnswer> {
    let (sender, receiver) = sync_channel(1);
    std::thread::spawn(move || {
        let answer = if is_self.unwrap_or_else(|| own.includes(&address)) {
            ControllerAnswer::ThisNode
        } else {
            let address = Address::parse(&address).map_err(io::Error::other);
            match address.and_then(|address| network::connect_blocking(&address.host, address.port, CONNECT_TIMEOUT)) {
                Ok(_) => ControllerAnswer::Accepted,
                Err(error) => ControllerAnswer::Refused(error.to_string()),
            }
        };
        // The receiver may have timed out.
        let _ = sender.send(answer);
    });
    receiver
}

/// The addresses of this node's controller, as `HOST:PORT`.
#[derive(Clone)]
struct OwnController {
    bound: Vec<String>,
    advertised: Vec<String>,
}

impl OwnController {
    fn from_config(broker: &BrokerConfig) -> Self {
        let mut listeners = listeners_of(broker);
        listeners.retain(|listener| listener.is_controller);
        let advertised = broker.setting_list("advertised.listeners").into_iter().filter_map(|entry| {
            let (name, address) = entry.split_once("://")?;
            let is_named = |listener: &Listener<'_>| listener.name.eq_ignore_ascii_case(name);
            listeners.iter().any(is_named).then(|| address.to_owned())
        });
        Self {
            advertised: advertised.collect(),
            bound: listeners.iter().map(|listener| listener.address.to_owned()).collect(),
        }
    }

    /// Checks whether a connection to `address` would reach this node's controller once it runs.
    fn includes(&self, address: &str) -> bool {
        let mut configured = self.bound.iter().chain(&self.advertised);
        if configured.any(|own| own.eq_ignore_ascii_case(address)) {
            return true;
        }
        // Only an address of this host can be bound. Port 0 keeps the controller's port free.
        let is_local = |ip| network::try_bind((ip, 0)).is_ok();
        let resolve =
            |text: &str| Address::parse(text).map_or_default(|address| network::resolve(&address.host, address.port));
        self.bound.iter().any(|bound| {
            let wildcard = parse_socket(bound).filter(|(ip, _)| ip.is_unspecified());
            resolve(address).iter().any(|socket| match wildcard {
                Some((_, port)) => socket.port() == port && is_local(socket.ip()),
                None => resolve(bound).contains(socket),
            })
        })
    }
}

/// Adds the `listeners` and `advertised.listeners` that Kafka 2 builds from `host.name` and `port` if they are not set.
/// Later releases ignore these keys.
pub(crate) fn derive_listeners(properties: &mut BTreeMap<String, String>, version: KafkaVersion) {
    if version.major >= 3 {
        return;
    }
    for (key, prefix) in [("listeners", ""), ("advertised.listeners", "advertised.")] {
        let prefixed = |name: &str| properties.get(&format!("{prefix}{name}"));
        if properties.contains_key(key) || prefixed("host.name").or(prefixed("port")).is_none() {
            continue;
        }
        let value = |name: &str| prefixed(name).or(properties.get(name)).map(|text| text.trim());
        let host = value("host.name").unwrap_or_default();
        let port = value("port").unwrap_or("9092");
        let listener = format!("PLAINTEXT://{host}:{port}");
        properties.insert(key.to_owned(), listener);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_that_this_user_may_not_bind_is_reported_only_if_it_is_taken() {
        let denied = io::ErrorKind::PermissionDenied.into();
        assert_eq!(broker_bind_error(&denied, || None), None);
        assert_eq!(broker_bind_error(&denied, || Some("taken".into())).unwrap(), "taken");
        assert!(broker_bind_error(&io::ErrorKind::AddrInUse.into(), || None).is_some());
    }

    #[test]
    fn a_port_is_taken_where_addresses_meet() {
        let taken = [(IpAddr::from([127, 0, 0, 1]), 9092), (IpAddr::from([0_u16; 8]), 9093)];
        for (address, is) in [
            (":9092", true),
            ("0.0.0.0:9092", true),
            ("localhost:9092", true),
            ("10.0.0.7:9092", false),
            ("10.0.0.7:9093", true),
            ("[::1]:9093", true),
            (":9094", false),
            ("kafka.example:9092", false),
        ] {
            assert_eq!(port_conflict(address, &taken).is_some(), is, "{address}");
        }
    }
}
