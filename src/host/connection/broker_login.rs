//! Reads the login with which this host's broker connects to its peers.
//!
//! The broker's user can often write its configuration, and so choose both a file and the address that gets its
//! content. Every file is therefore read with that user's rights, also the configuration itself.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::client::{Connector, OpenFile, SettingsOwner};
use crate::context::{Context, ErrorCode, OpError};
use crate::disk::{ForeignFiles, User};
use crate::format::properties::{Properties, Property};
use crate::host::Candidate;
use crate::host::launch::{Launch, Launches};
use crate::observe::cluster::SAMPLE_TIMEOUT;
use crate::observe::{BrokerProcess, find_brokers, is_protected};
use crate::settings::broker_login::{LoginSources, PeerListener, read_settings_file};
use crate::settings::input::input_in_memory;
use crate::settings::{broker_jvm_properties, jvm_properties};

const JAAS_FILE: &str = "-Djava.security.auth.login.config";
/// The JAAS file that Bitnami's entry script passes to the broker if it exists.
const BITNAMI_JAAS_FILE: &str = "/opt/bitnami/kafka/config/kafka_jaas.conf";

/// Returns the credentials with which `candidate` connects to the `listener` of its peers.
pub(super) fn read(context: &Context, candidate: &Candidate, listener: &PeerListener) -> Result<Connector, OpError> {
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
    Connector::read(&properties, &owner, SAMPLE_TIMEOUT).map_err(|error| unusable(error.in_one_line()))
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
    pub(super) fn open(launch: &Launch, candidate: &Candidate, path: &Path) -> Result<Self, String> {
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
    fn of(launch: &Launch, candidate: &Candidate, config: &Path) -> Result<Self, String> {
        let proc = Path::new("/proc");
        let process =
            candidate.pid.and_then(|pid| find_brokers(proc).brokers.into_iter().find(|process| process.pid == pid));
        let named = process.as_ref().and_then(process_user).or_else(|| {
            let user = launch.container_user().or_else(|| launch.supervisor_user(candidate))?;
            Some(User::with_groups(user.uid, user.gids))
        });
        let named_id = named.as_ref().map(|user| user.uid);
        let user = reading_user(named, launch, candidate, config)?;
        let (cwd, variables, command_line) = match process {
            Some(process) => (process.cwd.clone(), process.variables(proc), command_line(&process)),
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
    candidate: &Candidate,
    config: &Path,
) -> Result<Arc<User>, String> {
    let owner = |path: &Path| {
        let stat = path.metadata().ok().filter(|stat| stat.uid() != 0)?;
        Some(User::owner(stat.uid(), stat.gid()))
    };
    match named {
        // A container's root reaches only the files of the container.
        Some(user) if user.uid != 0 || launch.is_in_container() => Ok(user),
        // Whoever can write the configuration chooses the files.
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

fn command_line(process: &BrokerProcess) -> Vec<String> {
    let line = std::fs::read(format!("/proc/{}/cmdline", process.pid)).unwrap_or_default();
    String::from_utf8_lossy(&line).split('\0').map(str::to_owned).collect()
}
