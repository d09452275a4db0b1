//! Decides how krescue logs in: with the operator's client properties, with the broker's own login, or anonymously.
//!
//! The broker's login is the one with which it connects to its peers. The broker's user can often write its
//! configuration, and so choose both a file and the address that gets its content. Every file of that login is
//! therefore read with that user's rights, also the configuration itself.
//!
//! `is_requested()` means that the operator has asked for that login, with `--broker-login` or in the dashboard.
//! A `Launch` is how the broker is started: its process, unit or container.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::client::{Address, ClientError, ClientFactory, FileOpener, SettingsOwner};
use crate::context::{Context, DataOrigin, ErrorCode, OpError};
use crate::disk::{User, UserFileAccess};
use crate::format::metadata_record::EndPoint;
use crate::format::properties::{Properties, Property};
use crate::host::BrokerCandidate;
use crate::host::launch::{Launch, Launches};
use crate::host::ports::is_dedicated_controller;
use crate::host::startup::service_user;
use crate::metadata::MetadataImage;
use crate::observe::cluster::SAMPLE_REQUEST_TIMEOUT;
use crate::observe::process::read_nul_separated;
use crate::observe::{BrokerProcess, find_brokers, is_protected};
use crate::settings::broker_login::{LoginSources, PeerKind, PeerListener, is_on_by_setting, is_requested};
use crate::settings::input::{input_in_memory, read_properties_bytes};
use crate::settings::{
    BrokerListener, broker_jvm_properties, broker_login_ban, read_client_properties, tool_jvm_properties,
};
use crate::terms::broker_login::{LoginOffer, set_offer};

const JAAS_FILE_OPTION: &str = "-Djava.security.auth.login.config";
/// The JAAS file that Bitnami's entry script passes to the broker if it exists.
const BITNAMI_JAAS_FILE: &str = "/opt/bitnami/kafka/config/kafka_jaas.conf";

pub(crate) enum LoginChoice<'a> {
    Anonymous,
    /// The file of `--command-config`, and its content.
    File(&'a Path, Properties),
    /// The login that this node uses on this listener of its peers.
    Broker(&'a BrokerCandidate, PeerListener),
}

impl<'a> LoginChoice<'a> {
    /// Chooses the login for connections to `peers`: the brokers or the controllers. `--command-config` wins, then the
    /// login of this host's `node` if the operator has allowed that. Otherwise krescue connects anonymously.
    pub(crate) fn choose(
        context: &'a Context,
        node: Option<&'a BrokerCandidate>,
        peers: PeerKind,
    ) -> Result<Self, OpError> {
        if let Some(path) = &context.command_config {
            return Ok(Self::File(path, read_client_properties(path)?));
        }
        let Some(node) = node else {
            return Ok(Self::Anonymous);
        };
        // Record whether the broker's login would help, so that a later connection error can suggest it.
        set_offer(login_offer(context, node));
        let listener = PeerListener::for_peers(&node.broker, peers);
        // An explicit request, as with `--broker-login`, always selects the broker's login. The stored `broker.login`
        // setting selects it only if the listener needs one.
        if uses_broker_login(context) && (is_requested() || !listener.is_plaintext()) {
            return Ok(Self::Broker(node, listener));
        }
        Ok(Self::Anonymous)
    }

    /// Opens the stores and reads the credentials.
    pub(crate) fn client_factory(&self, context: &Context) -> Result<ClientFactory, OpError> {
        let invalid = |place: String, error: ClientError| {
            OpError::usage(format!("{place}{}", error.in_one_line())).code(ErrorCode::from(&error))
        };
        match self {
            Self::Anonymous => operator_client_factory(None).map_err(|error| invalid(String::new(), error)),
            Self::File(path, file) => {
                operator_client_factory(Some(file)).map_err(|error| invalid(format!("{}: ", path.display()), error))
            }
            Self::Broker(node, listener) => read_broker_login(context, node, listener),
        }
    }

    pub(crate) fn bootstrap_servers(&self) -> Option<&str> {
        match self {
            Self::File(_, file) => file.get("bootstrap.servers"),
            Self::Anonymous | Self::Broker(..) => None,
        }
    }

    /// Returns the security protocol that the operator has chosen. The broker's login chooses a listener instead.
    pub(super) fn protocol(&self) -> &str {
        match self {
            Self::File(_, file) => file.get("security.protocol").unwrap_or("PLAINTEXT").trim(),
            Self::Anonymous | Self::Broker(..) => "PLAINTEXT",
        }
    }

    pub(super) fn is_for_listener(&self, name: &str, protocol: &str) -> bool {
        match self {
            Self::Broker(_, listener) => name.eq_ignore_ascii_case(&listener.name),
            Self::Anonymous | Self::File(..) => protocol.eq_ignore_ascii_case(self.protocol()),
        }
    }

    /// Returns the addresses of the listeners for this login that the brokers with the included ids have registered.
    pub(crate) fn registered_addresses(
        &self,
        image: &MetadataImage,
        includes_id: impl Fn(i32) -> bool,
    ) -> Vec<Address> {
        let endpoints = image.brokers().filter(|(id, _)| includes_id(*id)).flat_map(|(_, broker)| &broker.endpoints);
        let fits = |endpoint: &&EndPoint| self.is_for_listener(&endpoint.name, endpoint.protocol().unwrap_or_default());
        let addresses =
            endpoints.filter(fits).map(|endpoint| Address { host: endpoint.host.clone(), port: endpoint.port });
        let mut addresses: Vec<Address> = addresses.collect();
        addresses.sort();
        addresses.dedup();
        addresses
    }
}

/// Returns a client factory with the TLS and SASL settings in the operator's `properties` and JVM options.
pub(crate) fn operator_client_factory(properties: Option<&Properties>) -> Result<ClientFactory, ClientError> {
    let mut all = tool_jvm_properties();
    all.entries.extend(properties.iter().flat_map(|file| file.entries.iter().cloned()));
    // A broker that does not answer is itself a finding, so the default timeouts are shorter than a producer's.
    ClientFactory::from_properties(&all, &SettingsOwner::Operator, SAMPLE_REQUEST_TIMEOUT)
}

/// Checks whether `--broker-login` or the stored `broker.login` setting asks for the broker's login, and it may be
/// used.
pub(crate) fn uses_broker_login(context: &Context) -> bool {
    (is_requested() || is_on_by_setting()) && may_use_broker_login(context)
}

/// Checks that this session is on a real broker, has no `--command-config`, and is not forbidden to use the broker's
/// login.
fn may_use_broker_login(context: &Context) -> bool {
    context.data_origin == DataOrigin::Broker && context.command_config.is_none() && broker_login_ban().is_none()
}

/// Returns what krescue would gain by logging in as `node`: a connection at all, or more permissions than a plaintext
/// listener gives. It reads no secret.
pub(crate) fn login_offer(context: &Context, node: &BrokerCandidate) -> LoginOffer {
    let has_login = !PeerListener::for_peers(&node.broker, peers_of(node)).is_plaintext();
    if !has_login || is_requested() || is_on_by_setting() || !may_use_broker_login(context) {
        return LoginOffer::Nothing;
    }
    if BrokerListener::for_clients(&node.broker).iter().any(|listener| listener.protocol == "PLAINTEXT") {
        LoginOffer::Permissions
    } else {
        LoginOffer::Connection
    }
}

/// Reads the login of `node`, and returns its user name or the subject of its certificate. It is `None` if that login
/// would not be used.
pub(crate) fn broker_login_name(context: &Context, node: &BrokerCandidate) -> Result<Option<String>, OpError> {
    let listener = PeerListener::for_peers(&node.broker, peers_of(node));
    if listener.is_plaintext() {
        return Ok(None);
    }
    if context.bootstrap.is_some() && uses_broker_login(context) {
        // With `--bootstrap`, the addresses decide whether the broker's login is used, so ask the real client.
        return Ok(super::live_client(context, Ok(node.clone()))?.client.broker_login().map(str::to_owned));
    }
    let connector = read_broker_login(context, node, &listener)?;
    Ok(Some(connector.broker_login().unwrap_or("ANONYMOUS").to_owned()))
}

/// Returns whom `node` mainly connects to. A dedicated controller connects to no broker.
fn peers_of(node: &BrokerCandidate) -> PeerKind {
    if is_dedicated_controller(&node.broker) { PeerKind::Controllers } else { PeerKind::Brokers }
}

/// Returns the credentials with which `candidate` connects to the `listener` of its peers.
fn read_broker_login(
    context: &Context,
    candidate: &BrokerCandidate,
    listener: &PeerListener,
) -> Result<ClientFactory, OpError> {
    let path = candidate.broker.path.as_deref().ok_or_else(|| {
        OpError::usage("the broker's login is unknown, because its configuration was not found")
            .code(ErrorCode::BrokerNotFound)
            .hint("Name the broker's server.properties with --config FILE.")
    })?;
    let unusable = |cause: String| {
        let message = format!("cannot use the login that {} has for listener {}", path.display(), listener.name);
        let error = OpError { causes: vec![cause], ..OpError::usage(message).code(ErrorCode::BadSetting) };
        error.hint("To connect with another login, pass its client properties with --command-config FILE.")
    };
    let launch = Launches::enter_launch_of(context, candidate);
    let files = BrokerFiles::open(&launch, candidate, path).map_err(unusable)?;
    let properties = files.login_sources().client_properties(listener);
    let mut properties = properties.map_err(|error| unusable(OpError::from(error).in_one_line()))?;
    properties.entries.extend(files.system_properties());
    let owner = SettingsOwner::Broker { listener: listener.name.clone(), open: files.open_file };
    ClientFactory::from_properties(&properties, &owner, SAMPLE_REQUEST_TIMEOUT)
        .map_err(|error| unusable(error.in_one_line()))
}

/// The broker's configuration, and the way to the files that it names.
pub(super) struct BrokerFiles {
    /// Opens a path as the broker's settings name it.
    pub(super) open_file: FileOpener,
    /// Whether `open_file` is known to have exactly the rights of the broker.
    pub(super) has_brokers_rights: bool,
    config_path: PathBuf,
    config: Vec<u8>,
    launch: Launch,
    jvm: BrokerJvm,
}

impl BrokerFiles {
    /// Reads the configuration with the rights of the broker's user, and prepares to open other files in the same way.
    pub(super) fn open(launch: &Launch, candidate: &BrokerCandidate, path: &Path) -> Result<Self, String> {
        let jvm = BrokerJvm::inspect(launch, candidate, path)?;
        let roots = launch.broker_view().mounts.into_iter().map(|(_, on_host)| on_host).collect();
        let files = UserFileAccess::new(Arc::clone(&jvm.user), roots);
        // A configuration that was derived from a container's variables exists only in memory.
        let config = match input_in_memory(&launch.config) {
            Some(derived) => Ok(derived),
            None => files.open(&launch.config).and_then(read_properties_bytes),
        };
        let config = config.map_err(|error| format!("cannot read {}: {error}", launch.config.display()))?;
        let path_mapper = launch.clone();
        let cwd = jvm.cwd.clone();
        let own_uid = nix::unistd::geteuid();
        Ok(Self {
            open_file: Arc::new(move |path| files.open(&path_mapper.on_host(&cwd.join(path)))),
            has_brokers_rights: own_uid.is_root() && jvm.launch_uid == Some(jvm.user.uid),
            config_path: path.to_owned(),
            config,
            launch: launch.clone(),
            jvm,
        })
    }

    pub(super) fn login_sources(&self) -> LoginSources<'_> {
        LoginSources {
            config_path: &self.config_path,
            config_bytes: &self.config,
            overrides: &self.launch.overrides,
            variables: &self.jvm.variables,
            open_file: &*self.open_file,
        }
    }

    /// Returns the system properties of the broker's JVM. Its own JAAS file comes last, and so wins.
    pub(super) fn system_properties(&self) -> Vec<Property> {
        let has_bitnami_file = self.launch.is_in_container() && (self.open_file)(Path::new(BITNAMI_JAAS_FILE)).is_ok();
        let bitnami_file = has_bitnami_file.then(|| BITNAMI_JAAS_FILE.to_owned());
        let fallback = bitnami_file.or_else(|| tool_jvm_properties().get(JAAS_FILE_OPTION).map(str::to_owned));
        let fallback = fallback.map(|value| Property { key: JAAS_FILE_OPTION.to_owned(), value, line: 0 });
        fallback.into_iter().chain(self.jvm.properties.entries.iter().cloned()).collect()
    }
}

/// The broker's process as it is running, or as it would be started.
struct BrokerJvm {
    /// The user with whose rights the broker's files are read.
    user: Arc<User>,
    /// The id of the user that the process, the unit or the container names.
    launch_uid: Option<u32>,
    cwd: PathBuf,
    variables: BTreeMap<String, String>,
    properties: Properties,
}

impl BrokerJvm {
    fn inspect(launch: &Launch, candidate: &BrokerCandidate, config: &Path) -> Result<Self, String> {
        let proc = Path::new("/proc");
        let process =
            candidate.pid.and_then(|pid| find_brokers(proc).brokers.into_iter().find(|process| process.pid == pid));
        let launch_user = process.as_ref().and_then(process_user).or_else(|| {
            let user = launch.container_user().or_else(|| service_user(launch, candidate))?;
            Some(User::with_groups(user.uid, user.gids))
        });
        let launch_uid = launch_user.as_ref().map(|user| user.uid);
        let user = reading_user(launch_user, launch, candidate, config)?;
        let (cwd, variables, command_line) = match process {
            Some(process) => {
                let command_line = read_nul_separated(&proc.join(format!("{}/cmdline", process.pid)));
                (process.cwd.clone(), process.read_environment(proc), command_line)
            }
            None => (launch.cwd.clone(), launch.variables.clone(), Vec::new()),
        };
        let properties = broker_jvm_properties(&variables, &command_line);
        Ok(Self { user, launch_uid, cwd: cwd.unwrap_or_else(|| "/".into()), variables, properties })
    }
}

/// Returns the user with whose rights the login is read. `launch_user` runs the broker, if that is known.
fn reading_user(
    launch_user: Option<Arc<User>>,
    launch: &Launch,
    candidate: &BrokerCandidate,
    config: &Path,
) -> Result<Arc<User>, String> {
    let non_root_owner = |path: &Path| {
        let stat = path.metadata().ok().filter(|stat| stat.uid() != 0)?;
        Some(User::of_file_owner(stat.uid(), stat.gid()))
    };
    match launch_user {
        // A container's root reaches only the files of the container.
        Some(user) if user.uid != 0 || launch.is_in_container() => Ok(user),
        // The broker runs as root. If another user owns the configuration, use that user's rights, because they choose
        // the files.
        Some(root) => Ok(non_root_owner(config).unwrap_or(root)),
        None => {
            let log_dirs = candidate.broker.log_dirs.value.iter().map(PathBuf::as_path);
            if let Some(user) = [config].into_iter().chain(log_dirs).find_map(non_root_owner) {
                return Ok(user);
            }
            let is_safe = launch.is_in_container()
                || !nix::unistd::geteuid().is_root()
                || std::path::absolute(config).is_ok_and(|path| is_protected(&path));
            if !is_safe {
                return Err("the broker's user is unknown, and other users than root can change this file".to_owned());
            }
            Ok(User::with_groups(0, vec![0]))
        }
    }
}

fn process_user(process: &BrokerProcess) -> Option<Arc<User>> {
    let status = std::fs::read(format!("/proc/{}/status", process.pid)).ok()?;
    let status = String::from_utf8_lossy(&status);
    let ids = |field: &str| {
        let list = status.lines().find_map(|line| line.strip_prefix(field)).unwrap_or_default();
        list.split_whitespace().filter_map(|id| id.parse::<u32>().ok())
    };
    Some(User::with_groups(ids("Uid:").next()?, ids("Gid:").take(1).chain(ids("Groups:")).collect()))
}
