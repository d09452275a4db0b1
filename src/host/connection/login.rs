//! Decides how krescue logs in: with the operator's client properties, with the broker's own login, or anonymously.
//!
//! The broker's login is the one with which it connects to its peers. The broker's user can often write its
//! configuration, and so choose both a file and the address that gets its content. Every file of that login is
//! therefore read with that user's rights, also the configuration itself.
//!
//! The *node* or *candidate* is this host's broker or controller. Its `Launch` is how it is started: by which process,
//! unit or container, and with which variables.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::client::{Address, ClientError, ClientFactory, OpenFile, SettingsOwner};
use crate::context::{Context, DataOrigin, ErrorCode, OpError};
use crate::disk::{ForeignFiles, User};
use crate::format::metadata_record::EndPoint;
use crate::format::properties::{Properties, Property};
use crate::host::BrokerCandidate;
use crate::host::launch::{Launch, Launches};
use crate::host::ports::is_dedicated_controller;
use crate::host::startup::supervisor_user;
use crate::metadata::MetadataImage;
use crate::observe::cluster::SAMPLE_TIMEOUT;
use crate::observe::process::words_in;
use crate::observe::{BrokerProcess, find_brokers, is_protected};
use crate::settings::broker_login::{LoginSources, PeerListener, Peers, is_remembered, is_requested};
use crate::settings::input::{input_in_memory, read_settings_file};
use crate::settings::{
    BrokerListener, broker_jvm_properties, broker_login_ban, jvm_properties, read_client_properties,
};
use crate::terms::broker_login::{LoginOffer, set_offer};

const JAAS_FILE: &str = "-Djava.security.auth.login.config";
/// The JAAS file that Bitnami's entry script passes to the broker if it exists.
const BITNAMI_JAAS_FILE: &str = "/opt/bitnami/kafka/config/kafka_jaas.conf";

/// The source of a client's credentials.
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
    pub(crate) fn of(context: &'a Context, node: Option<&'a BrokerCandidate>, peers: Peers) -> Result<Self, OpError> {
        if let Some(path) = &context.command_config {
            return Ok(Self::File(path, read_client_properties(path)?));
        }
        let Some(node) = node else {
            return Ok(Self::Anonymous);
        };
        set_offer(login_offer(context, node));
        let listener = PeerListener::of(&node.broker, peers);
        // An explicit request, as with `--broker-login`, always selects the broker's login. The stored `broker.login`
        // setting selects it only if the listener needs one.
        if uses_broker_login(context) && (is_requested() || !listener.is_plaintext()) {
            return Ok(Self::Broker(node, listener));
        }
        Ok(Self::Anonymous)
    }

    /// Opens the stores and reads the credentials.
    pub(crate) fn connector(&self, context: &Context) -> Result<ClientFactory, OpError> {
        let invalid = |place: String, error: ClientError| {
            OpError::usage(format!("{place}{}", error.in_one_line())).code(ErrorCode::from(&error))
        };
        match self {
            Self::Anonymous => connector_of(None).map_err(|error| invalid(String::new(), error)),
            Self::File(path, file) => {
                connector_of(Some(file)).map_err(|error| invalid(format!("{}: ", path.display()), error))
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

    /// Checks whether this login is meant for a listener.
    pub(super) fn fits(&self, name: &str, protocol: &str) -> bool {
        match self {
            Self::Broker(_, listener) => name.eq_ignore_ascii_case(&listener.name),
            Self::Anonymous | Self::File(..) => protocol.eq_ignore_ascii_case(self.protocol()),
        }
    }

    /// Returns the addresses at which the brokers with the `wanted` ids have registered a listener for this login.
    pub(crate) fn registered(&self, image: &MetadataImage, wanted: impl Fn(i32) -> bool) -> Vec<Address> {
        let endpoints = image.brokers().filter(|(id, _)| wanted(*id)).flat_map(|(_, broker)| &broker.endpoints);
        let fits = |endpoint: &&EndPoint| self.fits(&endpoint.name, endpoint.protocol().unwrap_or_default());
        let addresses =
            endpoints.filter(fits).map(|endpoint| Address { host: endpoint.host.clone(), port: endpoint.port });
        let mut addresses: Vec<Address> = addresses.collect();
        addresses.sort();
        addresses.dedup();
        addresses
    }
}

/// Returns a client factory with the TLS and SASL settings in the operator's `properties` and JVM options.
pub(crate) fn connector_of(properties: Option<&Properties>) -> Result<ClientFactory, ClientError> {
    let mut all = jvm_properties();
    all.entries.extend(properties.iter().flat_map(|file| file.entries.iter().cloned()));
    // A broker that does not answer is itself a finding, so the default timeouts are shorter than a producer's.
    ClientFactory::read(&all, &SettingsOwner::Operator, SAMPLE_TIMEOUT)
}

/// Checks whether `--broker-login` or the stored `broker.login` setting asks for the broker's login, and it may be
/// used.
pub(crate) fn uses_broker_login(context: &Context) -> bool {
    (is_requested() || is_remembered()) && may_use_broker_login(context)
}

/// Checks that this session is on a real broker, has no `--command-config`, and is not forbidden to use the broker's
/// login.
fn may_use_broker_login(context: &Context) -> bool {
    context.whose == DataOrigin::Broker && context.command_config.is_none() && broker_login_ban().is_none()
}

/// Returns what krescue would gain by logging in as `node`: a connection at all, or more permissions than a plaintext
/// listener gives. It reads no secret.
pub(crate) fn login_offer(context: &Context, node: &BrokerCandidate) -> LoginOffer {
    let has_login = !PeerListener::of(&node.broker, main_peers(node)).is_plaintext();
    if !has_login || is_requested() || is_remembered() || !may_use_broker_login(context) {
        return LoginOffer::Nothing;
    }
    if BrokerListener::all_of(&node.broker).iter().any(|listener| listener.protocol == "PLAINTEXT") {
        LoginOffer::Permissions
    } else {
        LoginOffer::Connection
    }
}

/// Reads the login of `node`, and returns its user name or the subject of its certificate. It is `None` if that login
/// would not be used.
pub(crate) fn broker_identity(context: &Context, node: &BrokerCandidate) -> Result<Option<String>, OpError> {
    let listener = PeerListener::of(&node.broker, main_peers(node));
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

/// A node that is only a controller connects to no broker.
fn main_peers(node: &BrokerCandidate) -> Peers {
    if is_dedicated_controller(&node.broker) { Peers::Controllers } else { Peers::Brokers }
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
    let launch = Launches::of_candidate(context, candidate);
    let files = BrokerFiles::open(&launch, candidate, path).map_err(unusable)?;
    let properties = files.sources().client_properties(listener);
    let mut properties = properties.map_err(|error| unusable(OpError::from(error).in_one_line()))?;
    properties.entries.extend(files.system_properties());
    let owner = SettingsOwner::Broker { listener: listener.name.clone(), open: files.open };
    ClientFactory::read(&properties, &owner, SAMPLE_TIMEOUT).map_err(|error| unusable(error.in_one_line()))
}

/// The broker's configuration, and the way to the files that it names.
pub(super) struct BrokerFiles {
    pub(super) open: OpenFile,
    /// Whether `open` is known to have exactly the rights of the broker.
    pub(super) has_brokers_rights: bool,
    path: PathBuf,
    config: Vec<u8>,
    launch: Launch,
    jvm: Jvm,
}

impl BrokerFiles {
    /// Reads the configuration with the rights of the broker's user, and prepares to open other files in the same way.
    pub(super) fn open(launch: &Launch, candidate: &BrokerCandidate, path: &Path) -> Result<Self, String> {
        let jvm = Jvm::of(launch, candidate, path)?;
        let roots = launch.view().mounts.into_iter().map(|(_, on_host)| on_host).collect();
        let files = ForeignFiles::new(Arc::clone(&jvm.user), roots);
        let config = match input_in_memory(&launch.config) {
            Some(derived) => Ok(derived),
            None => files.open(&launch.config).and_then(read_settings_file),
        };
        let config = config.map_err(|error| format!("cannot read {}: {error}", launch.config.display()))?;
        let of_files = launch.clone();
        let cwd = jvm.cwd.clone();
        let own_id = nix::unistd::geteuid();
        Ok(Self {
            open: Arc::new(move |path| files.open(&of_files.on_host(&cwd.join(path)))),
            has_brokers_rights: own_id.is_root() && jvm.named_id == Some(jvm.user.uid),
            path: path.to_owned(),
            config,
            launch: launch.clone(),
            jvm,
        })
    }

    pub(super) fn sources(&self) -> LoginSources<'_> {
        LoginSources {
            config_path: &self.path,
            config: &self.config,
            overrides: &self.launch.overrides,
            variables: &self.jvm.variables,
            open: &*self.open,
        }
    }

    /// Returns the system properties of the broker's JVM. Its own JAAS file comes last, and so wins.
    pub(super) fn system_properties(&self) -> Vec<Property> {
        let has_bitnami_file = self.launch.is_in_container() && (self.open)(Path::new(BITNAMI_JAAS_FILE)).is_ok();
        let usual = has_bitnami_file.then(|| BITNAMI_JAAS_FILE.to_owned());
        let fallback = usual.or_else(|| jvm_properties().get(JAAS_FILE).map(str::to_owned));
        let fallback = fallback.map(|value| Property { key: JAAS_FILE.to_owned(), value, line: 0 });
        fallback.into_iter().chain(self.jvm.properties.entries.iter().cloned()).collect()
    }
}

/// The broker's process as it is running, or as it would be started.
struct Jvm {
    user: Arc<User>,
    /// The id of the user that the process, the unit or the container names.
    named_id: Option<u32>,
    cwd: PathBuf,
    variables: BTreeMap<String, String>,
    /// The system properties.
    properties: Properties,
}

impl Jvm {
    fn of(launch: &Launch, candidate: &BrokerCandidate, config: &Path) -> Result<Self, String> {
        let proc = Path::new("/proc");
        let process =
            candidate.pid.and_then(|pid| find_brokers(proc).brokers.into_iter().find(|process| process.pid == pid));
        let named = process.as_ref().and_then(process_user).or_else(|| {
            let user = launch.container_user().or_else(|| supervisor_user(launch, candidate))?;
            Some(User::with_groups(user.uid, user.gids))
        });
        let named_id = named.as_ref().map(|user| user.uid);
        let user = reading_user(named, launch, candidate, config)?;
        let (cwd, variables, command_line) = match process {
            Some(process) => {
                let command_line = words_in(&proc.join(format!("{}/cmdline", process.pid)));
                (process.cwd.clone(), process.variables(proc), command_line)
            }
            None => (launch.cwd.clone(), launch.variables.clone(), Vec::new()),
        };
        let properties = broker_jvm_properties(&variables, &command_line);
        Ok(Self { user, named_id, cwd: cwd.unwrap_or_else(|| "/".into()), variables, properties })
    }
}

/// Returns the user with whose rights the login is read. `named` is the one that runs the broker, if that is known.
fn reading_user(
    named: Option<Arc<User>>,
    launch: &Launch,
    candidate: &BrokerCandidate,
    config: &Path,
) -> Result<Arc<User>, String> {
    let owner = |path: &Path| {
        let stat = path.metadata().ok().filter(|stat| stat.uid() != 0)?;
        Some(User::owner(stat.uid(), stat.gid()))
    };
    match named {
        // A container's root reaches only the files of the container.
        Some(user) if user.uid != 0 || launch.is_in_container() => Ok(user),
        // The broker runs as root. If another user owns the configuration, use that user's rights, because they choose
        // the files.
        Some(root) => Ok(owner(config).unwrap_or(root)),
        None => {
            let log_dirs = candidate.broker.log_dirs.value.iter().map(PathBuf::as_path);
            if let Some(user) = [config].into_iter().chain(log_dirs).find_map(owner) {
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

/// Returns the real user of a process, and its groups.
fn process_user(process: &BrokerProcess) -> Option<Arc<User>> {
    let status = std::fs::read(format!("/proc/{}/status", process.pid)).ok()?;
    let status = String::from_utf8_lossy(&status);
    let ids = |field: &str| {
        let list = status.lines().find_map(|line| line.strip_prefix(field)).unwrap_or_default();
        list.split_whitespace().filter_map(|id| id.parse::<u32>().ok())
    };
    Some(User::with_groups(ids("Uid:").next()?, ids("Gid:").take(1).chain(ids("Groups:")).collect()))
}
