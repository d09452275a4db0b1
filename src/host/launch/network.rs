//! Reaches a name or an address as the broker's container does, or would if it were running.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use serde::Deserialize;

use super::docker::DockerContainer;
use crate::client::network::{Namespace, NetworkPath};
use crate::observe::container_engine::ContainerEngine;
use crate::observe::{is_listening, read_text};

/// Docker's name server in a container. It also knows the containers on the other hosts of a swarm.
const DOCKER_DNS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 11)), 53);
/// The networks on which Docker and Podman resolve no names.
const DEFAULT_BRIDGES: [&str; 2] = ["bridge", "podman"];

/// A container's networks by name, and the ports that it publishes.
#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct NetworkSettings {
    networks: Option<BTreeMap<String, Endpoint>>,
    ports: Option<BTreeMap<String, Option<Vec<PublishedPort>>>>,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct Endpoint {
    aliases: Option<Vec<String>>,
    /// It is empty while the container is stopped.
    #[serde(rename = "IPAddress")]
    ip_address: String,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct PublishedPort {
    host_port: String,
}

impl DockerContainer {
    fn endpoints(&self) -> impl Iterator<Item = (&String, &Endpoint)> {
        self.network_settings.networks.iter().flatten()
    }

    pub(super) fn is_on(&self, network: &str) -> bool {
        self.endpoints().any(|(name, _)| name == network)
            || network == "host" && self.host_config.network_mode == network
    }

    fn publishes(&self, port: u16) -> bool {
        let mut published = self.network_settings.ports.iter().flat_map(BTreeMap::values).flatten().flatten();
        published.any(|binding| binding.host_port.parse() == Ok(port))
    }

    fn namespace(&self) -> Option<Namespace> {
        Some(Namespace(Some(File::open(self.root.join(format!("proc/{}/ns/net", self.pid()?))).ok()?)))
    }

    fn is_named(&self, host: &str, network: &str, endpoint: &Endpoint) -> bool {
        let short = host.strip_suffix(network).and_then(|rest| rest.strip_suffix('.')).unwrap_or(host);
        let mut names = endpoint.aliases.iter().flatten().map(String::as_str).chain([self.name(), self.host_name()]);
        host == endpoint.ip_address
            || !DEFAULT_BRIDGES.contains(&network) && names.any(|name| name.eq_ignore_ascii_case(short))
    }

    /// Returns the addresses of `host` in the container's `/etc/hosts`, which has those of `--add-host` and `--link`.
    fn in_hosts_file(&self, host: &str) -> Vec<IpAddr> {
        let address = |line: &str| {
            let mut words = line.split('#').next()?.split_whitespace();
            let ip = words.next()?.parse().ok()?;
            words.any(|name| name.eq_ignore_ascii_case(host)).then_some(ip)
        };
        read_text(&self.hosts_file()).unwrap_or_default().lines().filter_map(address).collect()
    }

    /// Returns the way to `host`, or `None` if only this host's own way is known.
    pub(super) fn route(&self, host: &str, port: u16) -> Option<io::Result<NetworkPath>> {
        let mut all = Self::all(&self.root, &mut Vec::new());
        all.retain(|container| container.engine == self.engine);
        // Compose gives a recreated container the same name.
        let own = all
            .iter()
            .find(|container| container.name() == self.name())
            .filter(|container| !container.is_on("host"))?;
        let path = |ips: Vec<IpAddr>, namespace| {
            let addresses: Vec<_> = ips.into_iter().map(|ip| SocketAddr::new(ip, port)).collect();
            (!addresses.is_empty()).then_some(Ok(NetworkPath { addresses, namespace }))
        };
        let endpoints =
            all.iter().flat_map(|peer| peer.endpoints().map(move |(network, endpoint)| (peer, network, endpoint)));
        let mut peers = endpoints.filter(|(_, network, _)| own.is_on(network));
        let literal = if host == "localhost" { Some(Ipv4Addr::LOCALHOST.into()) } else { host.parse::<IpAddr>().ok() };
        if let Some(ip) = literal.filter(IpAddr::is_loopback) {
            // A broker advertises a published port as localhost, for the clients on this host.
            let is_inside =
                is_listening(&self.root.join("proc"), own.pid()?, &[port]) && !peers.any(|peer| peer.0.publishes(port));
            return if is_inside { path(vec![ip], own.namespace()?) } else { None };
        }
        // Another container may have the address that a stopped one has left in its file.
        let is_outdated = own.pid().is_none() && host == own.host_name();
        if !is_outdated && let Some(found) = path(own.in_hosts_file(host), own.namespace().unwrap_or_default()) {
            return Some(found);
        }
        let named = peers.filter(|(peer, network, endpoint)| peer.is_named(host, network, endpoint));
        if let Some((peer, _, endpoint)) = named.min_by_key(|peer| peer.0.pid().is_none()) {
            return match peer.namespace() {
                Some(theirs) => path(vec![endpoint.ip_address.parse().ok()?], own.namespace().unwrap_or(theirs)),
                None => Some(Err(io::Error::other(format!("the container {} is not running", peer.name())))),
            };
        }
        if literal.is_some() || self.engine != ContainerEngine::Docker {
            return None;
        }
        let namespace = own.namespace()?;
        path(namespace.look_up(DOCKER_DNS, host).ok()?, namespace)
    }
}
