//! Reads a Kafka cluster's znodes from ZooKeeper, without a login. No znode is created, changed or watched.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use serde::de::DeserializeOwned;
use zookeeper_client::{Client, Error};

use super::{Address, network};
use crate::format::znode::{AssignmentZnode, ClusterIdZnode, ConfigZnode, PartitionStateZnode, TopicZnodes, Znodes};

const DEFAULT_PORT: u16 = 2181;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The requested session timeout. It also limits the wait for a session and for each answer.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// The limit for reading a whole cluster.
const READ_TIMEOUT: Duration = Duration::from_mins(1);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// ZooKeeper throttles all of its clients at 1,000 requests (`globalOutstandingLimit`).
const MAX_IN_FLIGHT: usize = 200;

/// The value of `zookeeper.connect`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Ensemble {
    servers: Vec<Address>,
    /// The path that all of Kafka's znodes are below. It is empty for the root.
    chroot: String,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ZooKeeperError {
    #[error("no server accepts a connection ({0})")]
    Unreachable(String),
    /// A server accepts connections but no session, or the session ends early.
    #[error("a server accepts connections but does not serve krescue ({0})")]
    NotServed(String),
}

impl Ensemble {
    /// Parses `HOST[:PORT],...[/CHROOT]`.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let (hosts, chroot) = text.split_at(text.find('/').unwrap_or(text.len()));
        let server = |host: &str| {
            let with_port = || Address::parse(&format!("{host}:{DEFAULT_PORT}"));
            Address::parse(host).or_else(|error| with_port().map_err(|_| error))
        };
        let hosts = hosts.split(',').map(str::trim);
        let servers = hosts.filter(|host| !host.is_empty()).map(server);
        let servers: Vec<Address> = servers.collect::<Result<_, _>>()?;
        if servers.is_empty() {
            return Err("it names no server".to_owned());
        }
        let chroot = chroot.trim_end_matches('/').to_owned();
        Ok(Self { servers, chroot })
    }

    pub(crate) fn servers(&self) -> &[Address] {
        &self.servers
    }

    /// Reads the cluster. This blocks, and may be called inside an async runtime.
    pub(crate) fn read_znodes(&self) -> Result<Znodes, ZooKeeperError> {
        let reachable = self.reachable_servers()?;
        // The client opens its own sockets, so its thread joins the network of the servers.
        let path =
            reachable.first().and_then(|server| network::resolve_path(&server.ip().to_string(), server.port()).ok());
        let namespace = path.map_or_default(|path| path.namespace);
        let servers = reachable.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        let read_cluster = || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .map_err(|error| error.to_string())?;
            // The client logs each step of a session as a notice or a warning.
            let quiet = tracing::subscriber::NoSubscriber::default();
            tracing::subscriber::with_default(quiet, || runtime.block_on(self.read_in_session(&servers)))
                .map_err(|error| error.to_string())
        };
        let read_in_namespace = || namespace.run(|| Ok(read_cluster())).map_err(|error| error.to_string())?;
        // A runtime cannot start inside another one, so this needs a thread. It also catches a panic of the client.
        let result = thread::scope(|scope| scope.spawn(read_in_namespace).join());
        let result = result.unwrap_or_else(|_| Err("its answer is malformed".to_owned()));
        result.map_err(ZooKeeperError::NotServed)
    }

    /// Returns the servers that accept connections. All are tried at once.
    fn reachable_servers(&self) -> Result<Vec<std::net::SocketAddr>, ZooKeeperError> {
        let try_one = |server: &Address| {
            let stream = network::connect_blocking(&server.host, server.port, CONNECT_TIMEOUT);
            stream.and_then(|stream| stream.peer_addr()).map_err(|error| format!("{server}: {error}"))
        };
        let mut up = Vec::new();
        let mut down = Vec::new();
        thread::scope(|scope| {
            let servers = self.servers.iter();
            let tries: Vec<_> = servers.map(|server| scope.spawn(move || try_one(server))).collect();
            for result in tries.into_iter().filter_map(|thread| thread.join().ok()) {
                match result {
                    Ok(server) => up.push(server),
                    Err(cause) => down.push(cause),
                }
            }
        });
        if up.is_empty() {
            return Err(ZooKeeperError::Unreachable(down.join("; ")));
        }
        Ok(up)
    }

    async fn read_in_session(&self, servers: &str) -> Result<Znodes, Error> {
        let client =
            Client::connector().with_session_timeout(SESSION_TIMEOUT).with_fail_eagerly().connect(servers).await?;
        let mut reader = Reader { client: &client, chroot: &self.chroot, unusable: Vec::new() };
        let znodes = tokio::time::timeout(READ_TIMEOUT, reader.read_cluster()).await;
        // Dropping the client closes the session, but only while the runtime runs.
        let mut state = client.state_watcher();
        drop(client);
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, state.changed()).await;
        znodes.unwrap_or(Err(Error::Timeout))
    }
}

enum Znode<T> {
    Missing,
    /// It is protected by an ACL, or malformed.
    Unusable,
    Found(T),
}

impl<T> Znode<T> {
    fn found(self) -> Option<T> {
        match self {
            Self::Found(value) => Some(value),
            Self::Missing | Self::Unusable => None,
        }
    }
}

struct Reader<'a> {
    client: &'a Client,
    chroot: &'a str,
    /// The path of each unusable znode, with the cause.
    unusable: Vec<(String, String)>,
}

impl Reader<'_> {
    async fn read_cluster(&mut self) -> Result<Znodes, Error> {
        // A follower may lag behind the ensemble's leader.
        self.client.sync("/").await?;
        let mut znodes = Znodes::default();
        let id = self.read_znodes::<ClusterIdZnode>(&["/cluster/id".to_owned()]).await?;
        znodes.cluster_id = match id.into_iter().next() {
            Some(Znode::Found(cluster)) => Some(cluster.id),
            Some(Znode::Missing) => return Ok(znodes),
            _ => {
                let (path, cause) = self.unusable.pop().unwrap_or_default();
                return Err(Error::UnexpectedError(format!("{path}: {cause}")));
            }
        };
        for (name, znode) in self.read_children("/brokers/ids").await? {
            // A registration that cannot be read still occupies its id.
            if let Ok(id) = name.parse()
                && !matches!(znode, Znode::Missing)
            {
                znodes.brokers.insert(id, znode.found().unwrap_or_default());
            }
        }
        for (name, znode) in self.read_children("/config/brokers").await? {
            let id = name.parse::<i32>().ok();
            if let Some(config) = znode.found()
                && (id.is_some() || name == "<default>")
            {
                znodes.broker_configs.insert(id, config);
            }
        }
        znodes.topics = self.read_topics().await?;
        znodes.unusable = std::mem::take(&mut self.unusable);
        Ok(znodes)
    }

    async fn read_topics(&mut self) -> Result<BTreeMap<String, TopicZnodes>, Error> {
        let assignments = self.read_children::<AssignmentZnode>("/brokers/topics").await?;
        let names = assignments.iter().map(|(name, _)| name);
        let paths: Vec<_> = names.map(|name| format!("/config/topics/{name}")).collect();
        let configs = self.read_znodes::<ConfigZnode>(&paths).await?;
        let mut topics = BTreeMap::new();
        for ((name, assignment), config) in assignments.into_iter().zip(configs) {
            // Without its overrides a topic would seem to have none.
            if let Some(assignment) = assignment.found()
                && !matches!(config, Znode::Unusable)
            {
                let topic =
                    TopicZnodes { assignment, config: config.found().unwrap_or_default(), states: BTreeMap::new() };
                topics.insert(name, topic);
            }
        }
        let paths = topics.iter().flat_map(|(name, topic)| {
            let numbers = topic.assignment.partitions.keys();
            numbers.map(move |number| format!("/brokers/topics/{name}/partitions/{number}/state"))
        });
        let paths: Vec<_> = paths.collect();
        let mut states = self.read_znodes::<PartitionStateZnode>(&paths).await?.into_iter();
        for topic in topics.values_mut() {
            let numbered = topic.assignment.partitions.keys().zip(states.by_ref());
            let found = numbered.filter_map(|(number, state)| Some((*number, state.found()?)));
            topic.states = found.collect();
        }
        Ok(topics)
    }

    /// Returns the name and the content of each child of `parent`.
    async fn read_children<T: DeserializeOwned>(&mut self, parent: &str) -> Result<Vec<(String, Znode<T>)>, Error> {
        let path = format!("{}{parent}", self.chroot);
        let names = match self.client.list_children(&path).await {
            Ok(names) => names,
            Err(Error::NoNode) => Vec::new(),
            Err(error @ Error::NoAuth) => {
                self.unusable.push((path, error.to_string()));
                Vec::new()
            }
            Err(error) => return Err(error),
        };
        let paths: Vec<_> = names.iter().map(|name| format!("{parent}/{name}")).collect();
        let znodes = self.read_znodes(&paths).await?;
        Ok(names.into_iter().zip(znodes).collect())
    }

    /// Returns the content of each of `paths`, in their order.
    async fn read_znodes<T: DeserializeOwned>(&mut self, paths: &[String]) -> Result<Vec<Znode<T>>, Error> {
        let client = self.client;
        let mut znodes = Vec::with_capacity(paths.len());
        for chunk in paths.chunks(MAX_IN_FLIGHT) {
            let chunk: Vec<_> = chunk.iter().map(|path| format!("{}{path}", self.chroot)).collect();
            // A request is sent when it is made, not when it is awaited.
            let answers: Vec<_> = chunk.iter().map(|path| client.get_data(path)).collect();
            for (path, answer) in chunk.iter().zip(answers) {
                let parsed = match answer.await {
                    // The parser's own message may quote a setting.
                    Ok((bytes, _)) => serde_json::from_slice(&bytes)
                        .map(Znode::Found)
                        .map_err(|error| format!("unexpected content at column {}", error.column())),
                    Err(Error::NoNode) => Ok(Znode::Missing),
                    Err(error @ Error::NoAuth) => Err(error.to_string()),
                    Err(error) => return Err(error),
                };
                znodes.push(parsed.unwrap_or_else(|cause| {
                    self.unusable.push((path.clone(), cause));
                    Znode::Unusable
                }));
            }
        }
        Ok(znodes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connect_string_has_default_ports_and_a_chroot() {
        let ensemble = Ensemble::parse(" a, b:2182 ,[::1],/kafka/one ").unwrap();
        let servers: Vec<_> = ensemble.servers.iter().map(ToString::to_string).collect();
        assert_eq!(servers, ["a:2181", "b:2182", "[::1]:2181"]);
        assert_eq!(ensemble.chroot, "/kafka/one");
        assert_eq!(Ensemble::parse("a:1/").unwrap().chroot, "");
        for text in ["", "/kafka", "a:x", "a:70000", "a b"] {
            assert!(Ensemble::parse(text).is_err(), "{text}");
        }
    }
}
