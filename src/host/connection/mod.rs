//! Creates the client of the running cluster, or of one controller, from the command line and this host's broker.
//!
//! A client can be restricted to the cluster that the local log dirs belong to. It then compares the ids on every new
//! connection, before it sends any other request. The `image` parameters are this host's copy of the cluster metadata.

mod listeners;
mod login;

use std::collections::BTreeSet;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::client::{Address, BrokerFinder, Client, ClientError, ClientFactory, KafkaError, network};
use crate::context::{Context, ErrorCode, Exit, OpError};
use crate::disk::{DiskEntryKind, RealStorage, Storage as _};
use crate::format::file_name::DirName;
use crate::format::properties::Properties;
use crate::host::cluster::registered_peers;
use crate::host::launch::{enter_container_of, expand_glob};
use crate::host::ports::{derive_listeners, is_dedicated_controller};
use crate::host::{
    BrokerCandidate, BrokerIdentity, Host, choose_version, cluster_entry, cluster_topic_settings, find_candidates,
};
use crate::metadata::MetadataImage;
use crate::observe::cluster::{ClusterSample, HiddenTopics, LocalPartitions, find_hidden_topics};
use crate::observe::read_small_text;
use crate::settings::BrokerListener;
use crate::settings::broker_login::{PeerKind, PeerListener, is_requested};
use crate::terms::broker_login::step as login_step;
use crate::terms::{CommandLine, TopicPartition, rights, shell};

pub(crate) use self::listeners::{FaultyListener, listener_faults};
pub(crate) use self::login::{LoginChoice, broker_login_name, login_offer, operator_client_factory, uses_broker_login};

/// How long a listener on this host may take to accept a connection.
const LISTENER_TIMEOUT: Duration = Duration::from_millis(500);

/// A client of the running cluster, and this host's broker in that cluster.
pub(crate) struct LiveClient {
    /// The client. It refuses brokers of a cluster other than that of the local log dirs.
    pub client: Arc<Client>,
    /// The origin of the bootstrap list, as text.
    pub bootstrap_source: String,
    /// The id of this host's broker, if there is one.
    pub node_id: Option<i32>,
    /// This host's broker with its log dirs. It is set whenever `node_id` is.
    pub local_broker: Option<HostBroker>,
}

/// This host's broker, as its files describe it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HostBroker {
    /// The `node.id` from the configuration, or else from `meta.properties`.
    pub node_id: i32,
    /// The cluster id from `meta.properties`, if it can be read.
    pub cluster_id: Option<String>,
    pub log_dirs: Vec<PathBuf>,
}

impl HostBroker {
    /// Finds the topics that `sample` lacks because ACLs hide them, on `broker` or on all brokers. The partition dirs
    /// of this host's broker, if there is one, are evidence too.
    pub(crate) async fn hidden_topics(
        host: Option<&Self>,
        client: &Client,
        sample: &ClusterSample,
        broker: Option<i32>,
    ) -> Result<HiddenTopics, ClientError> {
        let local = host.map(|host| LocalPartitions {
            broker: host.node_id,
            log_dirs: host.log_dirs.iter().map(|dir| partitions_in(dir)).collect(),
        });
        find_hidden_topics(client, sample, local, broker).await
    }
}

/// A [`LiveClient`] with a runtime, for callers that block.
pub(crate) struct BlockingClient {
    live: LiveClient,
    runtime: tokio::runtime::Runtime,
}

impl Deref for BlockingClient {
    type Target = LiveClient;

    fn deref(&self) -> &LiveClient {
        &self.live
    }
}

impl BlockingClient {
    /// Returns a client of the cluster that `--bootstrap` names, or else of this host's broker.
    pub(crate) fn new(context: &Context) -> Result<Self, OpError> {
        let entry = find_candidates(context).and_then(cluster_entry);
        let is_arbitrary = entry.as_ref().is_ok_and(|entry| entry.is_arbitrary);
        let mut live = live_client(context, entry.map(|entry| entry.candidate))?;
        // One of several brokers gives access to the cluster, but is not the broker that the command is about.
        if is_arbitrary {
            live.node_id = None;
            live.local_broker = None;
        }
        Self::with_runtime(live)
    }

    /// Returns a client of the cluster of a broker that is open already.
    pub(crate) fn of_host(host: &Host) -> Result<Self, OpError> {
        let image = host.topics_with_log().image.clone();
        Self::with_runtime(live_client_with_image(host.context(), Ok(host.candidate.clone()), image)?)
    }

    pub(crate) fn with_runtime(live: LiveClient) -> Result<Self, OpError> {
        Ok(Self { live, runtime: new_runtime()? })
    }

    pub(crate) fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    /// Returns the broker that a command is about: the one that was named, else this host's.
    pub(crate) fn target_broker(&self, named: Option<i32>) -> Result<i32, OpError> {
        named.or(self.node_id).ok_or_else(|| {
            OpError::usage("this command needs a broker id, and this host has no broker or several")
                .code(ErrorCode::BrokerNotFound)
                .hint("Pass --broker ID. Or name a broker of this host with --node NAME or --config FILE.")
        })
    }

    pub(crate) fn bootstrap(&self) -> String {
        bootstrap_list(&self.client)
    }
}

/// Returns a client of the cluster that `--bootstrap` names, or else of this host's broker `candidate`. If that broker
/// is not listening or is silent, the other brokers in its metadata log are tried too.
pub(crate) fn live_client(
    context: &Context,
    candidate: Result<BrokerCandidate, OpError>,
) -> Result<LiveClient, OpError> {
    live_client_with_image(context, candidate, None)
}

/// Works like [`live_client`]. A given `image` saves reading the metadata log.
///
/// The bootstrap addresses come from `--bootstrap`, else from `bootstrap.servers` in the client properties, else from a
/// listener in the broker's configuration.
pub(crate) fn live_client_with_image(
    context: &Context,
    candidate: Result<BrokerCandidate, OpError>,
    image: Option<Arc<MetadataImage>>,
) -> Result<LiveClient, OpError> {
    // No address is known yet. This fails early in a demo that has no recorded cluster at all.
    refuse_in_demo(&[])?;
    let expected = ExpectedCluster::of(context, candidate.as_ref());
    // From here on, this process resolves host names and paths as the broker's container does.
    let is_in_container = candidate.as_ref().is_ok_and(enter_container_of);
    let local_broker = candidate.as_ref().ok().and_then(host_broker);
    let node_id = local_broker.as_ref().map(|local_broker| local_broker.node_id);
    let (mut node, search_error) = match candidate {
        Ok(node) => (Some(node), None),
        // The operator has asked for the broker's login, which cannot work without the broker.
        Err(error) if is_requested() && uses_broker_login(context) => {
            return Err(error.hint("--broker-login needs the broker whose login it uses."));
        }
        Err(error) => (None, Some(error)),
    };
    if let Some(node) = &mut node {
        // Kafka 2 builds its listeners from `host.name` and `port`. `None`: `metadata.version` is not read here.
        let version = choose_version(&context.settings, node, None).version;
        derive_listeners(&mut node.broker.properties, version);
    }
    let login = LoginChoice::choose(context, node.as_ref(), PeerKind::Brokers)?;
    let find_peers = match (&context.bootstrap, &node, &local_broker) {
        (None, Some(node), Some(local_broker)) => {
            Some(peer_finder(context.clone(), node.clone(), local_broker.clone(), image.clone()))
        }
        _ => None,
    };
    let from_flag = context.bootstrap.as_deref().map(|list| (list, "--bootstrap"));
    let from_file = login.bootstrap_servers().map(|list| (list, "bootstrap.servers"));
    let (connector, list, bootstrap_source) = if let Some((list, option)) = from_flag.or(from_file) {
        let list = parse_addresses(list, option)?;
        (connector_for_named(context, &login, &list, image)?, list, option.to_owned())
    } else {
        let node = node.as_ref().ok_or_else(|| search_error.unwrap_or_else(unknown_listeners))?;
        let (listener, path) = local_listener(node, &login, is_in_container)?;
        let connector = login.client_factory(context)?;
        let mut list = listener_addresses(context, &login, &connector, &listener, image.clone())?;
        let mut bootstrap_source = format!("listener {} of {}", listener.name, path.display());
        if let Some(local_broker) = &local_broker
            && !list.iter().any(is_listening)
            && let Some(others) = other_brokers(context, node, local_broker, image)
        {
            list.extend(others);
            bootstrap_source.push_str(", and the other brokers from ");
            bootstrap_source.push_str(if node.broker.uses_zookeeper() { "ZooKeeper" } else { "its metadata log" });
        }
        (connector, list, bootstrap_source)
    };
    refuse_in_demo(&list)?;
    let client = connector.new_client(list).with_fallback_brokers(find_peers);
    let client = client.restricted_to_clusters(expected.ids.into_iter().collect(), expected.unconfirmed_reason);
    Ok(LiveClient { client: Arc::new(client), bootstrap_source, node_id, local_broker })
}

/// Returns the credentials for addresses that the operator has named.
///
/// A client logs in before it can compare cluster ids, so a mistyped address would get the broker's password. The
/// broker's login is therefore used only for known listeners of this cluster. For any other address, the `broker.login`
/// setting is ignored, and `--broker-login` is refused if the login would reveal a secret.
fn connector_for_named(
    context: &Context,
    login: &LoginChoice<'_>,
    list: &[Address],
    image: Option<Arc<MetadataImage>>,
) -> Result<ClientFactory, OpError> {
    let LoginChoice::Broker(node, listener) = login else {
        return login.client_factory(context);
    };
    let mut own = BrokerListener::for_clients(&node.broker);
    own.retain(|listener| login.is_for_listener(&listener.name, &listener.protocol));
    let addresses = own.iter().flat_map(|listener| &listener.addresses);
    let mut trusted: Vec<Address> = addresses.filter_map(|address| Address::parse(address).ok()).collect();
    if !list.iter().all(|address| trusted.contains(address)) {
        trusted.extend(
            stored_image(context, node, image).iter().flat_map(|stored| login.registered_addresses(stored, |_| true)),
        );
    }
    let Some(untrusted) = list.iter().find(|address| !trusted.contains(address)) else {
        return login.client_factory(context);
    };
    // Only the stored setting has chosen the broker's login, not a request such as `--broker-login`.
    if !is_requested() {
        return LoginChoice::Anonymous.client_factory(context);
    }
    let connector = login.client_factory(context)?;
    if !connector.reveals_secret() {
        return Ok(connector);
    }
    Err(OpError::refused(format!(
        "the broker's password is not sent to {untrusted}, because no broker of this cluster is known to have listener {} there",
        listener.name
    ))
    .code(ErrorCode::ClusterMismatch)
    .hint("Leave out --bootstrap, or name a broker by its advertised address. For any other, pass --command-config FILE."))
}

/// Returns the addresses at which krescue tries a listener of this host's broker.
fn listener_addresses(
    context: &Context,
    login: &LoginChoice<'_>,
    connector: &ClientFactory,
    listener: &BrokerListener,
    image: Option<Arc<MetadataImage>>,
) -> Result<Vec<Address>, OpError> {
    if let LoginChoice::Broker(node, _) = login
        && connector.checks_host_name()
    {
        // Use the advertised address, because the certificate may have only that name. If the settings have none, use
        // the address that the broker has registered in the cluster metadata.
        let registered = || {
            let id = host_broker(node)?.node_id;
            login.registered_addresses(&*stored_image(context, node, image)?, |broker_id| broker_id == id).pop()
        };
        let configured = |key: &str| {
            let mut entries =
                node.broker.setting(key)?.split(',').filter_map(|listener| listener.trim().split_once("://"));
            Some(entries.find(|(name, _)| name.eq_ignore_ascii_case(&listener.name))?.1)
        };
        let advertised = configured("advertised.listeners").or_else(|| configured("listeners"));
        if let Some(address) = advertised.and_then(|address| Address::parse(address).ok()).or_else(registered) {
            return Ok(vec![address]);
        }
    }
    parse_addresses(&listener.addresses.join(","), "the broker's listener")
}

/// Returns the cluster metadata that was `already_read`, or else reads the one that `node` has.
fn stored_image(
    context: &Context,
    node: &BrokerCandidate,
    already_read: Option<Arc<MetadataImage>>,
) -> Option<Arc<MetadataImage>> {
    already_read.or_else(|| cluster_topic_settings(&context.settings, node, &node.broker.log_dirs.value).ok()?.image)
}

/// Refuses in a demo, unless its recorded cluster answers for all of `addresses`.
fn refuse_in_demo(addresses: &[Address]) -> Result<(), OpError> {
    network::why_unreachable(addresses).map_or(Ok(()), |reason| Err(OpError::refused(reason)))
}

pub(crate) fn bootstrap_list(client: &Client) -> String {
    client.config().bootstrap.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

pub(crate) fn new_runtime() -> Result<tokio::runtime::Runtime, OpError> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| OpError::failed("cannot start the client").because(&error))
}

fn host_broker(candidate: &BrokerCandidate) -> Option<HostBroker> {
    let log_dirs = candidate.broker.log_dirs.value.clone();
    let identity = BrokerIdentity::read(&log_dirs);
    Some(HostBroker { node_id: candidate.node_id(&identity)?, cluster_id: identity.cluster_id, log_dirs })
}

/// Returns whether `address` accepts connections. A broker that is down or loading its logs does not.
fn is_listening(address: &Address) -> bool {
    network::connect_blocking(&address.host, address.port, LISTENER_TIMEOUT).is_ok()
}

/// Returns the other brokers' addresses, or `None` if there are none or no cluster id can confirm them.
fn other_brokers(
    context: &Context,
    candidate: &BrokerCandidate,
    host: &HostBroker,
    image: Option<Arc<MetadataImage>>,
) -> Option<Vec<Address>> {
    host.cluster_id.as_ref()?;
    let others = registered_peers(context, candidate, &*stored_image(context, candidate, image)?, host.node_id);
    (!others.is_empty()).then_some(others)
}

/// Defers [`other_brokers`] until they are needed, because it may read the whole metadata log.
fn peer_finder(
    context: Context,
    node: BrokerCandidate,
    host: HostBroker,
    image: Option<Arc<MetadataImage>>,
) -> BrokerFinder {
    Box::new(move || other_brokers(&context, &node, &host, image).unwrap_or_default())
}

fn parse_addresses(list: &str, option: &str) -> Result<Vec<Address>, OpError> {
    Address::parse_list(list).map_err(|cause| OpError::usage(format!("{option}: {cause}")))
}

fn unknown_listeners() -> OpError {
    OpError::usage("cannot connect to this host's broker: its listeners are unknown")
        .code(ErrorCode::BrokerNotFound)
        .hint("Pass the address of a broker with --bootstrap HOST:PORT.")
}

/// Returns the listener of this host's broker that `login` is meant for, and the file that configures it.
fn local_listener<'a>(
    candidate: &'a BrokerCandidate,
    login: &LoginChoice<'_>,
    is_in_container: bool,
) -> Result<(BrokerListener, &'a Path), OpError> {
    let path = candidate.broker.path.as_deref().ok_or_else(unknown_listeners)?;
    if is_dedicated_controller(&candidate.broker) {
        return Err(OpError::usage("this host's node is a dedicated controller, which has no listener for clients")
            .code(ErrorCode::BrokerNotFound)
            .hint("Pass the address of a broker with --bootstrap HOST:PORT.")
            .hint(format!("To see the controller quorum, run {}.", CommandLine::status())));
    }
    let listeners = BrokerListener::for_clients(&candidate.broker);
    let name_or_protocol = match login {
        LoginChoice::Broker(_, listener) => &listener.name,
        LoginChoice::Anonymous | LoginChoice::File(..) => login.protocol(),
    };
    let matching = listeners.iter().filter(|listener| login.is_for_listener(&listener.name, &listener.protocol));
    // In a container, prefer the inter-broker listener. The others often advertise addresses that work only outside.
    let inter_broker = candidate.broker.setting("inter.broker.listener.name").unwrap_or(name_or_protocol);
    let matching = matching.min_by_key(|listener| is_in_container && !listener.name.eq_ignore_ascii_case(inter_broker));
    let Some(listener) = matching else {
        let error =
            OpError::usage(format!("the broker configured in {} has no {name_or_protocol} listener", path.display()))
                .code(ErrorCode::BrokerNotFound)
                .hint(login_step().unwrap_or_default());
        let hints = listeners.iter().map(|listener| {
            let name = &listener.name;
            let protocol = &listener.protocol;
            let options = match client_properties_beside(path, Some(protocol)) {
                Some(file) => format!("--command-config {}", shell::quote(file)),
                None => format!(
                    "--bootstrap {} --command-config FILE, with the client properties that kafka-topics.sh takes.",
                    shell::quote(listener.addresses.join(","))
                ),
            };
            format!("To use listener {name} ({protocol}), pass {options}")
        });
        return Err(hints.fold(error, OpError::hint));
    };
    Ok((listener.clone(), path))
}

/// Returns a file in the directory of `config` with a client's settings for `protocol`, or for any secured protocol if
/// that is `None`.
///
/// krescue only suggests the file and never uses it unasked, because the file decides as whom krescue logs in.
pub(crate) fn client_properties_beside(config: &Path, protocol: Option<&str>) -> Option<PathBuf> {
    let patterns = ["client.properties", "*client*.properties", "*admin*.properties", "*command*.properties"];
    let dir = config.parent()?;
    let mut files = patterns.iter().flat_map(|pattern| expand_glob(dir, pattern, &mut Vec::new()));
    files.find(|file| {
        let text = read_small_text(file).ok();
        let settings = text.and_then(|text| Properties::parse(text.as_bytes()).ok());
        let in_file = settings.as_ref().and_then(|settings| settings.get("security.protocol"));
        in_file.map(str::trim).is_some_and(|in_file| match protocol {
            Some(protocol) => in_file.eq_ignore_ascii_case(protocol),
            None => !in_file.eq_ignore_ascii_case("PLAINTEXT"),
        })
    })
}

impl From<ClientError> for OpError {
    fn from(error: ClientError) -> Self {
        let hint = match &error {
            ClientError::Connect { .. } | ClientError::NoBroker { .. } | ClientError::TimedOut { .. } => &format!(
                "Check that the broker is running and listens on this address. To inspect a stopped broker, run {} on its host.",
                CommandLine::status()
            ),
            ClientError::Unsupported { what: "Metadata", .. } => {
                "This may be a controller listener. Pass a broker listener with --bootstrap HOST:PORT."
            }
            ClientError::NotKafka { .. } | ClientError::Malformed { .. } => {
                "Check the port, and that security.protocol in --command-config FILE matches the listener."
            }
            ClientError::Broken { .. } => {
                "The listener may require TLS or SASL. Pass the client properties with --command-config FILE."
            }
            ClientError::Login { mechanism, .. } if mechanism == "GSSAPI" => {
                "Check the principal and its keytab (klist -k FILE) or ticket (klist), and that the broker's principal has this host name."
            }
            ClientError::Login { mechanism, .. } if mechanism == "OAUTHBEARER" => {
                "Check the token endpoint, the client id, secret and scope, and that the broker enables this SASL mechanism."
            }
            ClientError::Login { .. } => {
                "Check the username and password, and that the broker enables this SASL mechanism."
            }
            ClientError::Tls { .. } => {
                "Check ssl.truststore.* and ssl.keystore.*, and connect by the name in the broker's certificate."
            }
            ClientError::OtherCluster { .. } => {
                "Nothing was read or changed. Name a broker of this host's cluster with --bootstrap HOST:PORT, or run the command on a host of the other cluster."
            }
            ClientError::Refused { code, .. } if *code == KafkaError::UNKNOWN_TOPIC_OR_PARTITION => &format!(
                "Check the name: it must be whole. On a broker's host, {} lists the topics.",
                CommandLine::segments()
            ),
            _ => "",
        };
        let exit = match &error {
            ClientError::Config { .. } => Exit::Usage,
            ClientError::OtherCluster { .. } => Exit::Refused,
            _ => Exit::Failed,
        };

        let may_lack_login = match &error {
            ClientError::Refused { code, .. } => code.is_acl_denial(),
            ClientError::Broken { .. } | ClientError::NotKafka { .. } => true,
            _ => false,
        };
        let login = if may_lack_login { login_step() } else { None };
        Self::of_error(exit, &error).code(ErrorCode::from(&error)).hint(hint).hint(login.unwrap_or_default())
    }
}

/// Returns the current partitions of a log dir, or `None` if it cannot be listed.
fn partitions_in(log_dir: &Path) -> Option<BTreeSet<TopicPartition>> {
    let entries = RealStorage.list(log_dir).ok()?.into_iter();
    let dirs = entries.filter(|entry| entry.stat.kind == DiskEntryKind::Dir);
    let names = dirs.map(|entry| DirName::parse(&entry.name));
    let partitions = names.filter(|name| !name.is_cluster_metadata()).filter_map(|name| match name {
        DirName::Normal(partition) => Some(partition),
        _ => None,
    });
    Some(partitions.collect())
}

/// The cluster that a client must be talking to.
#[derive(Debug, Default)]
pub(crate) struct ExpectedCluster {
    /// The accepted ids. The set is empty if no id is known.
    ids: BTreeSet<String>,
    /// Why the id cannot be confirmed although the command is about a local broker.
    unconfirmed_reason: Option<String>,
}

impl ExpectedCluster {
    /// Returns the cluster of the broker that a command is about. `candidate` is an error if no single broker was found.
    pub(crate) fn of(context: &Context, candidate: Result<&BrokerCandidate, &OpError>) -> Self {
        let settings = &context.settings;
        match (candidate, &settings.log_dirs, &settings.config_file) {
            (Ok(candidate), ..) => Self::of_broker(candidate),
            (Err(_), Some(log_dirs), _) => Self::of_log_dirs(&log_dirs.value),
            (Err(error), None, Some(_)) => Self { ids: BTreeSet::new(), unconfirmed_reason: Some(error.in_one_line()) },
            (Err(_), None, None) => Self::of_any_local_broker(context),
        }
    }

    /// Returns the cluster that the `meta.properties` files in `log_dirs` name.
    pub(crate) fn of_log_dirs(log_dirs: &[PathBuf]) -> Self {
        let id_of = |dir| BrokerIdentity::read(std::slice::from_ref(dir)).cluster_id;
        let ids: BTreeSet<String> = log_dirs.iter().filter_map(id_of).collect();
        let dirs: BTreeSet<_> = log_dirs.iter().map(|dir| dir.display().to_string()).collect();
        let dirs = Vec::from_iter(dirs).join(", ");
        let unconfirmed_reason = match ids.len() {
            0 => Some(format!("no meta.properties with a cluster.id can be read in {dirs}")),
            1 => None,
            _ => Some(format!(
                "the log dirs {dirs} belong to different clusters ({})",
                ids.iter().cloned().collect::<Vec<_>>().join(", ")
            )),
        };
        Self { ids, unconfirmed_reason }
    }

    fn of_broker(candidate: &BrokerCandidate) -> Self {
        let mut dirs = candidate.broker.log_dirs.value.clone();
        if candidate.has_configured_log_dirs() {
            dirs.extend(candidate.broker.metadata_dir().cloned());
        }
        Self::of_log_dirs(&dirs)
    }

    /// Accepts the cluster of each broker on a host that runs several. One unknown id leaves nothing to compare with.
    fn of_any_local_broker(context: &Context) -> Self {
        let candidates = find_candidates(context).unwrap_or_default().candidates;
        let clusters: Vec<Self> = candidates.iter().map(Self::of_broker).collect();
        if clusters.iter().any(|cluster| cluster.ids.is_empty()) {
            return Self::default();
        }
        Self { ids: clusters.into_iter().flat_map(|cluster| cluster.ids).collect(), unconfirmed_reason: None }
    }

    pub(crate) fn id(&self) -> Option<&str> {
        if self.ids.len() == 1 { self.ids.first().map(String::as_str) } else { None }
    }
}

/// Refuses a change unless the local log dirs, the plan (`planned`) and the brokers (`live`) all name the same cluster.
///
/// `client` has already compared the brokers' id with the local one, if that is known.
pub(crate) fn confirm_cluster(client: &Client, planned: Option<&str>, live: Option<&str>) -> Result<(), OpError> {
    let Some(live) = live else {
        return Err(OpError::refused(
            "the brokers report no cluster id, so krescue cannot confirm which cluster it would change",
        )
        .code(ErrorCode::ClusterMismatch));
    };
    if let Some(reason) = client.why_unconfirmed() {
        return Err(OpError::refused(format!(
            "cannot confirm that cluster {live} is the cluster of this host's broker: {reason}"
        ))
        .code(ErrorCode::ClusterMismatch)
        .hint(format!(
            "Nothing was changed. {} an intact log dir with --log-dirs DIR.",
            rights::by_user("Run krescue as root or as the broker's user, or name", "Name")
        ))
        .hint(
            "To change the cluster without this check, run the command with --bootstrap on a host that has no broker.",
        ));
    }
    if planned == Some(live) {
        return Ok(());
    }
    Err(OpError::refused(format!(
        "the plan is for another cluster: it was made for {}, and the brokers belong to {live}",
        planned.unwrap_or("a cluster with an unknown id")
    ))
    .code(ErrorCode::ClusterMismatch)
    .hint("Nothing was changed. Check --bootstrap, or make the plan again."))
}

/// Returns a client of the controller at `address`, which must come from the node's configuration or metadata log.
pub(crate) fn controller_client(
    context: &Context,
    node: &BrokerCandidate,
    address: &Address,
) -> Result<Client, OpError> {
    let login = if has_plaintext_controllers(node) {
        LoginChoice::Anonymous
    } else {
        LoginChoice::choose(context, Some(node), PeerKind::Controllers)?
    };
    Ok(login.client_factory(context)?.new_client(vec![address.clone()]))
}

/// Checks whether the controller listener needs a login, and the operator has chosen none.
pub(crate) fn lacks_controller_login(context: &Context, node: &BrokerCandidate) -> bool {
    !has_plaintext_controllers(node) && context.command_config.is_none() && !uses_broker_login(context)
}

fn has_plaintext_controllers(node: &BrokerCandidate) -> bool {
    PeerListener::for_peers(&node.broker, PeerKind::Controllers).is_plaintext()
}
