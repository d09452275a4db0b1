//! Describes a container of Docker or Podman (the *engine*) from the JSON of `container inspect`: its state, mounts,
//! layers and networks.
//!
//! It also resolves a host name as the container does, so that krescue can reach peers such as `kafka-2:9092`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::inventory::{self, EngineVolume};
use crate::client::network::{NetworkNamespace, NetworkPath};
use crate::observe::container_engine::ContainerEngine;
use crate::observe::{ContainerIdentity, is_listening, read_small_text};
use crate::terms::Timestamp;

const PROJECT_LABEL: &str = "com.docker.compose.project";

/// Docker's name server in a container. It also knows the containers on the other hosts of a swarm.
const DOCKER_DNS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 11)), 53);
/// The networks on which Docker and Podman resolve no names.
const DEFAULT_BRIDGES: [&str; 2] = ["bridge", "podman"];

/// The parts of `container inspect` that krescue uses. Docker's `config.v2.json` has most of them.
#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct DockerContainer {
    pub(super) id: String,
    name: String,
    pub(super) state: DockerState,
    config: DockerConfig,
    pub(super) host_config: HostConfig,
    pub(super) mounts: Option<Vec<DockerMount>>,
    log_path: PathBuf,
    hosts_path: PathBuf,
    /// The program and the arguments of its first process.
    path: String,
    args: Option<Vec<String>>,
    /// How often the engine has restarted it since an operator last started it.
    pub(super) restart_count: u64,
    network_settings: NetworkSettings,
    /// The storage driver.
    driver: String,
    graph_driver: Option<GraphDriver>,
    /// The engine's directory for this container. Only Podman reports it.
    #[serde(rename = "StaticDir")]
    pub(super) home: PathBuf,
    #[serde(skip)]
    pub(super) engine: ContainerEngine,
    /// Whether the engine gave this answer. Otherwise it is from Docker's files, which do not change while it is down.
    #[serde(skip)]
    pub(super) is_answer: bool,
    /// `/`, except in tests.
    #[serde(skip)]
    pub(super) root: PathBuf,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "Docker's format")]
pub(super) struct DockerState {
    pub(super) status: String,
    pub(super) running: bool,
    pub(super) restarting: bool,
    #[serde(rename = "OOMKilled")]
    pub(super) oom_killed: bool,
    pid: u32,
    pub(super) exit_code: i64,
    started_at: String,
    finished_at: String,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct DockerConfig {
    image: String,
    hostname: String,
    user: String,
    env: Option<Vec<String>>,
    labels: Option<BTreeMap<String, String>>,
    stop_timeout: Option<i64>,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct DockerMount {
    pub(super) r#type: String,
    /// The name of a volume, which may have no `Source`.
    pub(super) name: String,
    pub(super) source: PathBuf,
    pub(super) destination: PathBuf,
    #[serde(skip)]
    pub(super) volume: Option<EngineVolume>,
}

/// The options with which the container was created. Docker keeps them in `hostconfig.json`.
#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct HostConfig {
    /// Whether it was started with `--rm`.
    pub(super) auto_remove: bool,
    group_add: Option<Vec<String>>,
    tmpfs: Option<BTreeMap<PathBuf, String>>,
    binds: Option<Vec<String>>,
    mounts: Option<Vec<DockerMount>>,
    /// The limit in bytes, or 0.
    pub(super) memory: u64,
    network_mode: String,
    restart_policy: Option<RestartPolicy>,
    log_config: Option<LogConfig>,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct RestartPolicy {
    name: String,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct LogConfig {
    pub(super) r#type: String,
    /// Podman's file.
    path: PathBuf,
}

#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct GraphDriver {
    data: Option<BTreeMap<String, String>>,
}

/// A container's networks by name, and the ports that it publishes.
#[derive(Clone, Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct NetworkSettings {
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

/// What holds a directory of a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ContainerStorage {
    /// The container's writable layer.
    Layer,
    Memory,
    Volume {
        name: String,
        is_anonymous: bool,
        mount_point: PathBuf,
    },
    HostDir,
}

impl DockerState {
    pub(super) fn started_at(&self) -> Option<Timestamp> {
        parse_time(&self.started_at)
    }

    pub(super) fn finished_at(&self) -> Option<Timestamp> {
        parse_time(&self.finished_at)
    }
}

/// Parses a time of the engines, which give the year 1 for what has not happened yet.
fn parse_time(text: &str) -> Option<Timestamp> {
    let ms = text.parse::<jiff::Timestamp>().ok()?.as_millisecond();
    (ms > 0).then_some(Timestamp(ms))
}

impl HostConfig {
    /// Checks whether an option has asked for `volume` by its name.
    pub(super) fn requests_volume(&self, volume: &str) -> bool {
        self.binds.iter().flatten().any(|bind| bind.split(':').next() == Some(volume))
            || self.mounts.iter().flatten().any(|mount| mount.source == Path::new(volume))
    }

    pub(super) fn has_restart_policy(&self) -> bool {
        self.restart_policy.as_ref().is_some_and(|policy| !matches!(policy.name.as_str(), "" | "no" | "never"))
    }
}

impl DockerMount {
    /// Returns the mount's directory on the host. The `source` of a volume may be missing. If the volume binds a host
    /// directory (`o=bind`), `source` is an empty directory while no container runs.
    fn on_host(&self) -> &Path {
        match &self.volume {
            Some(volume) if volume.bound_dir().is_some() || !self.source.is_absolute() => volume.dir(),
            _ => &self.source,
        }
    }
}

impl DockerContainer {
    pub(super) fn command(&self) -> Vec<String> {
        let mut command: Vec<String> = [&self.path].into_iter().chain(self.args.iter().flatten()).cloned().collect();
        // Podman repeats a program that has no arguments.
        if self.engine == ContainerEngine::Podman && command.len() == 2 {
            command.dedup();
        }
        command
    }

    /// Returns its `--user`, and the groups of `--group-add`.
    pub(super) fn user_and_groups(&self) -> (&str, Vec<String>) {
        (&self.config.user, self.host_config.group_add.clone().unwrap_or_default())
    }

    /// Returns the text file in which the engine keeps its output, if its log driver has one.
    pub(super) fn log_file(&self) -> Option<&Path> {
        match &self.host_config.log_config {
            Some(log) if log.r#type == "k8s-file" => Some(log.path.as_path()),
            Some(log) if !matches!(log.r#type.as_str(), "" | "json-file") => None,
            _ => Some(self.log_path.as_path()),
        }
        .filter(|path| path.is_absolute())
    }

    /// Returns the `log_file`, or else a copy of the output that the engine has.
    pub(super) fn output_file(&self) -> Option<PathBuf> {
        match self.log_file() {
            Some(file) => Some(file.to_owned()),
            None if self.is_answer => self.engine.output_file(&self.id, self.name(), self.state.finished_at()),
            None => None,
        }
    }

    pub(super) fn name(&self) -> &str {
        self.name.trim_start_matches('/')
    }

    pub(super) fn name_and_image(&self) -> ContainerIdentity {
        let paths = ["working_dir", "config_files"].map(|suffix| self.label(&format!("{PROJECT_LABEL}.{suffix}")));
        let project_paths = paths.into_iter().flatten().flat_map(|list| list.split(',')).map(PathBuf::from).collect();
        ContainerIdentity { name: self.name().to_owned(), image: self.config.image.clone(), project_paths }
    }

    pub(super) fn compose_project(&self) -> Option<&str> {
        self.label(PROJECT_LABEL)
    }

    fn label(&self, key: &str) -> Option<&str> {
        self.config.labels.as_ref()?.get(key).map(String::as_str)
    }

    /// Returns the id of its first process, if it is running.
    pub(super) fn pid(&self) -> Option<u32> {
        // After a crash of the host, the file says that the container runs until Docker is started again.
        let is_alive = self.state.running || matches!(self.state.status.as_str(), "stopping" | "paused");
        Some(self.state.pid).filter(|pid| is_alive && self.root.join(format!("proc/{pid}")).exists())
    }

    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        let variables = self.config.env.iter().flatten().filter_map(|variable| variable.split_once('='));
        variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    pub(super) fn is_kafka(&self) -> bool {
        self.config.image.contains("kafka") || self.variables().keys().any(|name| name.starts_with("KAFKA_"))
    }

    /// Returns its `--stop-timeout`. A negative one means that there is no limit, and gives `u64::MAX`.
    pub(super) fn stop_seconds(&self) -> Option<u64> {
        self.config.stop_timeout.map(|timeout| u64::try_from(timeout).unwrap_or(u64::MAX))
    }

    /// Returns each mount point with its directory on the host.
    pub(super) fn mounts(&self) -> Vec<(PathBuf, PathBuf)> {
        let mounts = self.mounts.iter().flatten().filter(|mount| mount.on_host().is_absolute());
        mounts.map(|mount| (mount.destination.clone(), mount.on_host().to_owned())).collect()
    }

    pub(super) fn volumes(&self) -> impl Iterator<Item = (&Path, &EngineVolume)> {
        self.mounts.iter().flatten().filter_map(|mount| Some((mount.destination.as_path(), mount.volume.as_ref()?)))
    }

    pub(super) fn has_volume(&self, name: &str) -> bool {
        self.volumes().any(|(_, volume)| volume.name == name)
    }

    /// Returns what holds `dir`, which is a path in the container.
    pub(super) fn storage_of(&self, dir: &Path) -> ContainerStorage {
        let mounts = self.mounts.iter().flatten().map(|mount| {
            let point = mount.destination.clone();
            let storage = match &mount.volume {
                _ if mount.r#type == "tmpfs" => ContainerStorage::Memory,
                None => ContainerStorage::HostDir,
                // The engine unmounts it when its last container stops.
                Some(volume) if volume.is_in_memory() => ContainerStorage::Memory,
                Some(EngineVolume { name, is_anonymous, .. }) => ContainerStorage::Volume {
                    name: name.clone(),
                    is_anonymous: *is_anonymous,
                    mount_point: point.clone(),
                },
            };
            (point, storage)
        });
        // Of two at the same place, the later one counts: `--tmpfs` replaces a volume of the image.
        let tmpfs_points = self.host_config.tmpfs.iter().flat_map(BTreeMap::keys);
        let tmpfs = tmpfs_points.map(|point| (point.clone(), ContainerStorage::Memory));
        let all = [(PathBuf::from("/dev/shm"), ContainerStorage::Memory)].into_iter().chain(mounts).chain(tmpfs);
        let above = all.filter(|(point, _)| dir.starts_with(point));
        let deepest = above.max_by_key(|(point, _)| point.components().count());
        deepest.map_or(ContainerStorage::Layer, |(_, storage)| storage)
    }

    /// Returns the directories that hold its files, the writable one first.
    pub(super) fn layers(&self) -> Option<Vec<PathBuf>> {
        let reported = |key: &str| self.graph_driver.as_ref()?.data.as_ref()?.get(key);
        match (reported("UpperDir"), self.engine) {
            (Some(upper), _) => {
                let lower = reported("LowerDir").into_iter().flat_map(|dirs| dirs.split(':'));
                Some([upper.as_str()].into_iter().chain(lower).map(PathBuf::from).collect())
            }
            // Docker reports no directories for vfs and for containerd's store.
            (None, ContainerEngine::Docker) => inventory::stored_layers(&self.root, &self.driver, &self.id),
            (None, ContainerEngine::Podman) => None,
        }
    }

    fn endpoints(&self) -> impl Iterator<Item = (&String, &Endpoint)> {
        self.network_settings.networks.iter().flatten()
    }

    pub(super) fn is_on_network(&self, network: &str) -> bool {
        self.endpoints().any(|(name, _)| name == network)
            || network == "host" && self.host_config.network_mode == network
    }

    fn publishes(&self, port: u16) -> bool {
        let mut published = self.network_settings.ports.iter().flat_map(BTreeMap::values).flatten().flatten();
        published.any(|binding| binding.host_port.parse() == Ok(port))
    }

    fn net_namespace(&self) -> Option<NetworkNamespace> {
        Some(NetworkNamespace(Some(File::open(self.root.join(format!("proc/{}/ns/net", self.pid()?))).ok()?)))
    }

    /// Checks whether `host` is this container's address, name or alias on `network`.
    fn is_named(&self, host: &str, network: &str, endpoint: &Endpoint) -> bool {
        let short = host.strip_suffix(network).and_then(|rest| rest.strip_suffix('.')).unwrap_or(host);
        let aliases = endpoint.aliases.iter().flatten().map(String::as_str);
        let mut names = aliases.chain([self.name(), &self.config.hostname]);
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
        let file = if self.hosts_path.is_absolute() { self.hosts_path.clone() } else { self.home.join("hosts") };
        read_small_text(&file).unwrap_or_default().lines().filter_map(address).collect()
    }

    /// Returns the addresses and the network namespace through which the container reaches `host`, or `None` if krescue
    /// should connect as usual.
    ///
    /// It tries loopback inside the container, the container's `/etc/hosts`, the containers on the same networks, and
    /// then Docker's name server. A peer container that is stopped gives an error.
    pub(super) fn network_path_to(&self, host: &str, port: u16) -> Option<io::Result<NetworkPath>> {
        // The `Vec` would collect notes about unreadable directories, which are not needed here.
        let mut all = Self::all(&self.root, &mut Vec::new());
        all.retain(|container| container.engine == self.engine);
        // Compose gives a recreated container the same name.
        let current = all.iter().find(|container| container.name() == self.name());
        // A container on the host's network reaches `host` as krescue does.
        let own = current.filter(|container| !container.is_on_network("host"))?;
        let path_via = |ips: Vec<IpAddr>, namespace| {
            let addresses: Vec<_> = ips.into_iter().map(|ip| SocketAddr::new(ip, port)).collect();
            (!addresses.is_empty()).then_some(Ok(NetworkPath { addresses, namespace }))
        };
        let endpoints =
            all.iter().flat_map(|peer| peer.endpoints().map(move |(network, endpoint)| (peer, network, endpoint)));
        let mut peers = endpoints.filter(|(_, network, _)| own.is_on_network(network));
        let as_ip = if host == "localhost" { Some(Ipv4Addr::LOCALHOST.into()) } else { host.parse::<IpAddr>().ok() };
        if let Some(ip) = as_ip.filter(IpAddr::is_loopback) {
            // The loopback is the container's if it listens on the port there. But a port that a container publishes is
            // reached on this host, because brokers advertise such ports as localhost for this host's clients.
            let listens_inside = is_listening(&self.root.join("proc"), own.pid()?, &[port]);
            let is_inside = listens_inside && !peers.any(|(peer, ..)| peer.publishes(port));
            return if is_inside { path_via(vec![ip], own.net_namespace()?) } else { None };
        }
        // Another container may have the address that a stopped one has left in its file.
        let is_outdated = own.pid().is_none() && host == own.config.hostname;
        if !is_outdated && let Some(found) = path_via(own.in_hosts_file(host), own.net_namespace().unwrap_or_default())
        {
            return Some(found);
        }
        let matching = peers.filter(|(peer, network, endpoint)| peer.is_named(host, network, endpoint));
        if let Some((peer, _, endpoint)) = matching.min_by_key(|(peer, ..)| peer.pid().is_none()) {
            return match peer.net_namespace() {
                Some(peer_net) => {
                    // A stopped container has no network namespace, so krescue then connects from the peer's.
                    path_via(vec![endpoint.ip_address.parse().ok()?], own.net_namespace().unwrap_or(peer_net))
                }
                None => Some(Err(io::Error::other(format!("the container {} is not running", peer.name())))),
            };
        }
        if as_ip.is_some() || self.engine != ContainerEngine::Docker {
            return None;
        }
        let namespace = own.net_namespace()?;
        path_via(namespace.look_up(DOCKER_DNS, host).ok()?, namespace)
    }
}
