//! Finds the broker from the command line, or else from the evidence on this host.
//!
//! A *candidate* is a broker that a command could work on. Most come from a *launch*: a process, unit, script or
//! container that starts Kafka. Others are found by a configuration in a usual place, or by their log dirs alone. A log
//! dir is *used* if it has a `meta.properties`. Among several candidates, `--node` chooses by container name or id.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{PoisonError, RwLock};
use std::time::SystemTime;

use super::identity::read_meta;
use super::launch::{LastBroker, LaunchCertainty, Launches, ReadConfig, engine_volumes, expand_glob, usual_configs};
use super::pod::Pod;
use super::ports::{is_dedicated_controller, node_noun};
use super::{BrokerCandidate, BrokerIdentity};
use crate::context::{Context, ErrorCode, OpError};
use crate::demo::DEMO_MARKER_FILE;
use crate::disk::read_mounts;
use crate::format::file_name::META_PROPERTIES;
use crate::format::meta_properties::MetaPropertiesVersion;
use crate::format::quorum_state::QuorumState;
use crate::observe::{is_protected, path_under_root, read_small_text};
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::settings::{BrokerConfig, SettingSource, Sourced};
use crate::terms::shell;

/// The most configurations with unused log dirs that an error names.
const MAX_SUGGESTIONS: usize = 3;

/// The value of `--node`. It is set before the settings are read, because parsing looks up the names of log dirs.
static CHOSEN_NODE: RwLock<Option<String>> = RwLock::new(None);

/// A broker's configuration has at least one of these keys.
const BROKER_KEYS: [&str; 5] = ["log.dirs", "log.dir", "process.roles", "broker.id", "node.id"];

/// The places on the root file system that are searched like a volume.
const DATA_DIRS: [&str; 12] = [
    "/var/lib/*kafka*",
    "/var/local/*kafka*",
    "/var/*kafka*",
    "/var/lib/containers/storage/volumes/*/_data",
    "/bitnami/kafka",
    "/*kafka*",
    "/data*",
    "/srv/*kafka*",
    "/mnt/*kafka*",
    "/opt/*kafka*/*data*",
    "/tmp/kafka-logs*",
    "/tmp/kraft-*-logs",
];
/// The file systems that are searched. A network file system can block for minutes.
const FILE_SYSTEMS: [&str; 8] = ["ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "tmpfs"];
/// The mounts that hold the system and no log dir of their own.
const SYSTEM_MOUNTS: [&str; 11] =
    ["/", "/boot", "/dev", "/etc", "/home", "/proc", "/run", "/sys", "/tmp", "/usr", "/var"];
/// How far below a volume's root a log dir is looked for, as in `VOLUME/kafka/data/kafka-log0`.
const MAX_DEPTH: usize = 3;
/// The most directory entries that are read on one volume, which keeps the search short.
const MAX_ENTRIES: usize = 2000;

#[derive(Debug, Default)]
pub(crate) struct SearchResult {
    /// The brokers whose configuration could be read, without duplicates.
    pub candidates: Vec<BrokerCandidate>,
    /// A sentence for each running broker whose configuration was not found, and each configuration that could not be
    /// read.
    pub notes: Vec<String>,
}

impl SearchResult {
    /// Works like [`find_candidates`], but accepts a value that Kafka rejects, so that a check can report it.
    pub(crate) fn find_leniently(context: &Context) -> Result<Self, OpError> {
        find_chosen(context, BrokerConfig::read_leniently)
    }

    /// Adds a candidate, unless an earlier one has the same log dirs.
    fn add(&mut self, candidate: BrokerCandidate) {
        let dirs = candidate.real_log_dirs();
        if !self.candidates.iter().any(|known| known.real_log_dirs() == dirs) {
            self.candidates.push(candidate);
        }
    }

    fn note(&mut self, text: String) {
        if !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }
}

/// Finds the brokers that a command could apply to.
///
/// # Errors
///
/// The file given with `--config` cannot be read, or no broker has the name given with `--node`.
pub(crate) fn find_candidates(context: &Context) -> Result<SearchResult, OpError> {
    find_chosen(context, BrokerConfig::read)
}

/// Finds the brokers, and keeps those that `--node` names, if it is given.
fn find_chosen(context: &Context, read: ReadConfig) -> Result<SearchResult, OpError> {
    let found = find_all(context, read)?;
    let Some(name) = chosen_node() else {
        return Ok(found);
    };
    keep_named(found, &name, || {
        if context.settings.config_file.is_some() || context.settings.log_dirs.is_some() {
            return SearchResult::default();
        }
        let mut launches = Launches::find_all(context);
        launches.found.clear();
        search(&launches, read)
    })
}

fn find_all(context: &Context, read: ReadConfig) -> Result<SearchResult, OpError> {
    let settings = &context.settings;
    let mut log_dirs = settings.log_dirs.clone();
    for dir in log_dirs.iter_mut().flat_map(|dirs| &mut dirs.value) {
        *dir = absolute(dir);
    }
    let candidate = match (&settings.config_file, log_dirs) {
        (None, None) => return Ok(search(&Launches::find_all(context), read)),
        (Some(config), None) => by_config(context, config, read)?,
        (Some(config), Some(log_dirs)) => {
            let mut candidate = by_config(context, config, read)?;
            candidate.replaced_log_dirs = std::mem::replace(&mut candidate.broker.log_dirs, log_dirs).value;
            candidate
        }
        // No search is needed: locks and open files show whether these log dirs are in use.
        (None, Some(dirs)) => BrokerCandidate::new(dirs.source.to_string(), BrokerConfig::default_with_log_dirs(dirs)),
    };
    Ok(SearchResult { candidates: vec![candidate], notes: Vec::new() })
}

/// Returns the only candidate. If there is none or more than one, the error explains how to name a broker.
pub(crate) fn only_candidate(found: SearchResult) -> Result<BrokerCandidate, OpError> {
    let SearchResult { mut candidates, notes } = found;
    let with_notes = |error: OpError| notes.into_iter().fold(error, OpError::hint);
    match candidates.len() {
        1 => Ok(candidates.remove(0)),
        0 => Err(with_notes(OpError::usage("no broker found on this host").code(ErrorCode::BrokerNotFound))
            .hint("Pass its configuration (--config FILE) or its log dirs (--log-dirs A,B).")),
        several => {
            let error =
                OpError::usage(format!("{several} brokers found on this host")).code(ErrorCode::BrokerAmbiguous);
            Err(choice_lines(&candidates).into_iter().fold(with_notes(error), OpError::hint))
        }
    }
}

/// Returns the broker of a given configuration, with its process and unit if they are found.
fn by_config(context: &Context, config: &Sourced<PathBuf>, read: ReadConfig) -> Result<BrokerCandidate, OpError> {
    // Kafka's scripts keep the working directory, so a relative log dir is resolved against the current one.
    let cwd = Some(absolute(Path::new(".")));
    let launch = Launches::find_all(context).launch_for_config(&absolute(&config.value), cwd);
    Ok(BrokerCandidate { found_by: config.source.to_string(), ..launch.read_candidate(read)? })
}

/// Searches from the strongest evidence to the weakest: launches, configurations in the usual places, log dirs on the
/// volumes, and `./server.properties`. It stops once it has found a convincing broker.
///
/// A doubtful configuration is not chosen, but suggested in a note. That happens if a service's command is unknown or a
/// broker cannot be inspected, because the real broker may then use other log dirs.
fn search(launches: &Launches, read: ReadConfig) -> SearchResult {
    let mut found = SearchResult { candidates: Vec::new(), notes: launches.notes.clone() };
    let packaged = add_launched(&mut found, launches, read);
    if !found.candidates.is_empty() {
        return found;
    }
    if Pod::current().is_some() {
        // krescue runs inside the broker's pod, where any other configuration is a sample of the image.
        found.candidates = search_volumes(launches, &mut found.notes);
        return found;
    }
    // A note so far means that something could not be inspected.
    let has_uninspected_launch = !found.notes.is_empty();
    let unused = add_usual_configs(&mut found, launches, read);
    if launches.ambiguous_service.is_some() {
        // A service starts an unknown configuration. Keep only the broker that krescue last saw running, and turn the
        // others into suggestions.
        let last = launches.last_broker.as_ref().map(|last| &last.config);
        let others = found.candidates.extract_if(.., |candidate| candidate.broker.path.as_ref() != last);
        found.notes.extend(others.filter_map(|other| config_suggestion(&other)));
    }
    if found.candidates.iter().any(|candidate| !is_temporary(candidate)) {
        return found;
    }
    // Log dirs without a configuration, or those in `/tmp`, may be a copy or left from an experiment. They are no
    // substitute for a broker that is there but cannot be inspected.
    let has_only_notes = found.candidates.is_empty() && !found.notes.is_empty();
    if has_uninspected_launch || has_only_notes {
        found.notes.extend(found.candidates.drain(..).filter_map(|candidate| config_suggestion(&candidate)));
    } else {
        add_without_config(&mut found, launches);
    }
    // The configurations with unused log dirs come last. If a broker was found, those that are not samples join it.
    if !found.candidates.is_empty() {
        for candidate in packaged.into_iter().chain(unused).filter(|candidate| !is_sample(candidate)) {
            found.add(candidate);
        }
        return found;
    }
    for candidate in packaged {
        found.add(candidate);
    }
    if found.candidates.is_empty() {
        add_working_dir(&mut found, launches, read);
    }
    if found.candidates.is_empty() {
        unused.iter().filter_map(config_suggestion).take(MAX_SUGGESTIONS).for_each(|text| found.note(text));
    }
    found
}

/// Adds the brokers of the convincing launches: those that someone set up (`Intended`), that have a used log dir, or
/// that are one of a script's commands (`Alternative`). Returns those that may be a package's sample (`Packaged`).
fn add_launched(found: &mut SearchResult, launches: &Launches, read: ReadConfig) -> Vec<BrokerCandidate> {
    let mut packaged = Vec::new();
    // An ambiguous service starts a broker with a configuration that krescue cannot work out.
    let knows_all_configs = launches.ambiguous_service.is_none();
    for launch in
        launches.found.iter().filter(|launch| knows_all_configs || launch.certainty == LaunchCertainty::Intended)
    {
        match (launches.with_missing_details(launch.clone()).read_candidate(read), launch.certainty) {
            (Ok(candidate), LaunchCertainty::Intended) => found.add(candidate),
            (Ok(candidate), _) if candidate.has_used_log_dir() => found.add(candidate),
            (Ok(candidate), LaunchCertainty::Alternative) if !is_temporary(&candidate) => found.add(candidate),
            (Ok(candidate), LaunchCertainty::Packaged) => packaged.push(candidate),
            (Ok(_), _) => {}
            (Err(error), _) => found.note(error.message_with_cause()),
        }
    }
    if found.candidates.len() > 1 {
        // The paths and process ids of containers mean nothing to the operator who chooses.
        for candidate in &mut found.candidates {
            let name = candidate.pid.and_then(|pid| launches.container_name(pid));
            candidate.found_by.extend(name.map(|name| format!(" in container {name}")));
        }
    }
    packaged
}

/// Adds the brokers that are known only by their log dirs: the one that last ran, or else those on the volumes.
fn add_without_config(found: &mut SearchResult, launches: &Launches) {
    let last =
        launches.last_broker.as_ref().map(LastBroker::candidate_by_log_dirs).filter(BrokerCandidate::has_used_log_dir);
    let others = last.map_or_else(|| search_volumes(launches, &mut found.notes), |last| vec![last]);
    let found_dirs: BTreeSet<PathBuf> = found.candidates.iter().flat_map(BrokerCandidate::real_log_dirs).collect();
    found.candidates.extend(others.into_iter().filter(|other| other.real_log_dirs().is_disjoint(&found_dirs)));
}

fn is_temporary(candidate: &BrokerCandidate) -> bool {
    candidate.broker.log_dirs.value.iter().all(|dir| dir.starts_with("/tmp"))
}

/// Checks whether the log dirs are those of a sample of Apache Kafka or of a package.
fn is_sample(candidate: &BrokerCandidate) -> bool {
    is_temporary(candidate) || candidate.broker.log_dirs.value == [Path::new("/var/lib/kafka")]
}

/// Returns a note that suggests `--config` for a configuration that the search has not chosen.
fn config_suggestion(candidate: &BrokerCandidate) -> Option<String> {
    let path = candidate.broker.path.as_ref()?;
    let doubt = if candidate.has_used_log_dir() {
        "which a trial or an earlier setup may have left"
    } else {
        "which is new, not mounted or never used"
    };
    Some(format!(
        "{} names {}, {doubt}. If that is this broker, pass --config {}",
        path.display(),
        candidate.log_dirs_text(),
        shell::quote(path)
    ))
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Narrows every search of this process to the node with this container name or id.
pub(crate) fn choose_node(name: Option<String>) {
    *CHOSEN_NODE.write().unwrap_or_else(PoisonError::into_inner) = name;
}

pub(crate) fn chosen_node() -> Option<String> {
    CHOSEN_NODE.read().unwrap_or_else(PoisonError::into_inner).clone()
}

/// The names by which `--node` selects a candidate.
struct NodeNames {
    container: Option<String>,
    id: Option<i32>,
}

impl NodeNames {
    fn of(candidate: &BrokerCandidate) -> Self {
        Self { container: candidate.container_name(), id: candidate.node_id(&read_identity(candidate)) }
    }

    fn includes(&self, name: &str) -> bool {
        self.container.as_deref() == Some(name) || self.id.is_some_and(|id| name.parse() == Ok(id))
    }
}

fn read_identity(candidate: &BrokerCandidate) -> BrokerIdentity {
    BrokerIdentity::read(&candidate.broker.log_dirs.value)
}

/// Keeps the candidates that are named `name`. If there is none, `fallback` searches without the launches,
/// because a search stops at its strongest evidence and may not have reached that broker.
fn keep_named(
    mut found: SearchResult,
    name: &str,
    fallback: impl FnOnce() -> SearchResult,
) -> Result<SearchResult, OpError> {
    let is_named = |candidate: &BrokerCandidate| NodeNames::of(candidate).includes(name);
    let (mut named, others): (Vec<_>, Vec<_>) = found.candidates.into_iter().partition(is_named);
    if named.is_empty() {
        named = fallback().candidates.into_iter().filter(is_named).collect();
    }
    if named.is_empty() {
        let text = format!("no broker on this host has the container name or node id {}", shell::quote(name));
        let error = OpError::usage(text).code(ErrorCode::BrokerNotFound);
        return Err(found.notes.into_iter().chain(choice_lines(&others)).fold(error, OpError::hint));
    }
    found.candidates = named;
    Ok(found)
}

/// Returns one line for each candidate: the option that selects it, and what distinguishes it from the others.
fn choice_lines(candidates: &[BrokerCandidate]) -> Vec<String> {
    let names: Vec<NodeNames> = candidates.iter().map(NodeNames::of).collect();
    let is_unique = |name: &String| names.iter().filter(|other| other.includes(name)).count() == 1;
    let mut lines = Vec::new();
    for (candidate, own_names) in candidates.iter().zip(&names) {
        let name = own_names.container.clone().into_iter().chain(own_names.id.map(|id| id.to_string())).find(is_unique);
        let option = match (name, &candidate.broker.path) {
            (Some(name), _) => format!("--node {}", shell::quote(name)),
            (None, Some(path)) => format!("--config {}", shell::quote(path)),
            (None, None) => format!("--log-dirs {}", shell::quote(candidate.label())),
        };
        let role = node_noun(&candidate.broker);
        let node = own_names.id.map_or_default(|id| format!("{role} {id}, "));
        let state = if candidate.has_used_log_dir() { "" } else { ", new or not mounted" };
        lines.push(format!("{option}  ({node}{}; log dirs: {}{state})", candidate.found_by, candidate.log_dirs_text()));
    }
    lines
}

/// The node through which a command reaches the cluster.
pub(crate) struct ClusterEntry {
    pub(crate) candidate: BrokerCandidate,
    /// Whether it is one of several brokers, so that a command about one broker must name that.
    pub(crate) is_arbitrary: bool,
}

/// Returns the only node, or any broker if all nodes belong to one cluster.
pub(crate) fn cluster_entry(found: SearchResult) -> Result<ClusterEntry, OpError> {
    let clusters: BTreeSet<Option<String>> =
        found.candidates.iter().map(|candidate| read_identity(candidate).cluster_id).collect();
    let is_one_cluster = clusters.len() == 1 && !clusters.contains(&None);
    let is_broker = |candidate: &&BrokerCandidate| !is_dedicated_controller(&candidate.broker);
    // A broker ranks before a controller, then a running node, then one whose configuration is known.
    let rank = |candidate: &&BrokerCandidate| {
        (!is_broker(candidate), candidate.pid.is_none(), candidate.broker.path.is_none())
    };
    match found.candidates.iter().min_by_key(rank) {
        Some(best) if is_one_cluster => Ok(ClusterEntry {
            candidate: best.clone(),
            is_arbitrary: found.candidates.iter().filter(is_broker).count() > 1,
        }),
        _ => Ok(ClusterEntry { candidate: only_candidate(found)?, is_arbitrary: false }),
    }
}

/// The evidence that a configuration is the one in use, strongest first. Less is better.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "the fields are the keys of an order")]
struct ConfigRank {
    is_not_last_run: bool,
    contradicts_log_dirs: bool,
    /// The file's position among the usual configurations, most likely first, or `usize::MAX` if it has none.
    place: usize,
    last_logged: Reverse<Option<SystemTime>>,
    /// Whether the file is not named `server.properties`.
    has_other_name: bool,
}

/// Adds the brokers whose configuration is in a usual place, or is the one that last ran. Of those that share a log
/// dir, only the best ranked count. Returns the likely configurations whose log dirs are unused. A file has a `place`
/// if its path is a well-known one. Any other was found only by its name, so it must have a broker's key.
fn add_usual_configs(found: &mut SearchResult, launches: &Launches, read: ReadConfig) -> Vec<BrokerCandidate> {
    let last = launches.last_broker.as_ref().map(|last| &last.config).filter(|config| config.is_file());
    let usual = usual_configs(&launches.root, &mut found.notes);
    let usual = usual.into_iter().filter(|(path, _)| Some(path) != last);
    let mut ranked = Vec::new();
    let mut unused = Vec::new();
    for (path, place) in last.map(|config| (config.clone(), Some(0))).into_iter().chain(usual) {
        // Kafka's scripts are usually run from the installation.
        let home = path.ancestors().find(|dir| dir.join("bin").is_dir());
        let launch = launches.launch_for_config(&path, home.map(Path::to_owned));
        let candidate = match launch.read_candidate(read) {
            Ok(candidate) => candidate,
            Err(error) => {
                found.note(error.message_with_cause());
                continue;
            }
        };
        let broker = &candidate.broker;
        if place.is_none() && !has_broker_key(broker) {
            continue;
        }
        let is_last_run = Some(&path) == last;
        let rank = ConfigRank {
            is_not_last_run: !is_last_run,
            contradicts_log_dirs: contradicts_log_dirs(broker),
            place: place.unwrap_or(usize::MAX),
            last_logged: Reverse(launch.newest_server_log().and_then(|log| log.metadata().ok()?.modified().ok())),
            has_other_name: !path.ends_with("server.properties"),
        };
        // The broker that last ran counts even if its disk is gone. It is dropped below if another broker is found.
        if candidate.has_used_log_dir() || is_last_run {
            ranked.push((rank, candidate));
        } else if place.is_some() || !rank.has_other_name {
            unused.push(candidate);
        }
    }
    if ranked.len() > 1 {
        ranked.retain(|(_, candidate)| candidate.has_used_log_dir());
    }
    for (rank, candidate) in &ranked {
        let dirs = candidate.real_log_dirs();
        let is_better = |(other_rank, other): &(ConfigRank, BrokerCandidate)| {
            other_rank < rank && !other.real_log_dirs().is_disjoint(&dirs)
        };
        if !ranked.iter().any(is_better) {
            found.candidates.push(candidate.clone());
        }
    }
    unused
}

/// Adds the broker of `./server.properties`, the weakest evidence. If its log dirs are unused or the search has noted a
/// problem, the file is only suggested in a note, because it may be an old copy.
fn add_working_dir(found: &mut SearchResult, launches: &Launches, read: ReadConfig) {
    let Ok(dir) = std::env::current_dir().map(|dir| path_under_root(&launches.root, &dir)) else { return };
    let path = dir.join("server.properties");
    if !path.is_file() {
        return;
    }
    // Entering a folder must not let its owner choose the files that krescue reads and the servers that it asks.
    let user = nix::unistd::geteuid();
    let is_own = !user.is_root() && path.symlink_metadata().is_ok_and(|stat| stat.uid() == user.as_raw());
    if !is_own && !is_protected(&path) {
        return found.note(format!(
            "Another user can change ./server.properties, so it is not used. To use it, pass --config {}",
            shell::quote(&path)
        ));
    }
    match launches.launch_for_config(&path, Some(dir)).read_candidate(read) {
        Ok(candidate) if !has_broker_key(&candidate.broker) => {}
        Ok(candidate) if candidate.has_used_log_dir() && found.notes.is_empty() => found.add(candidate),
        Ok(candidate) => config_suggestion(&candidate).into_iter().for_each(|text| found.note(text)),
        Err(error) => found.note(error.message_with_cause()),
    }
}

fn has_broker_key(broker: &BrokerConfig) -> bool {
    BROKER_KEYS.iter().any(|key| broker.properties.contains_key(*key))
}

/// Checks whether the log dirs belong to another node id, another metadata mode or another kind of quorum.
fn contradicts_log_dirs(broker: &BrokerConfig) -> bool {
    let configured = broker.node_id().filter(|id| *id >= 0);
    let mut metas = broker.log_dirs.value.iter().filter_map(|dir| read_meta(dir));
    let has_other_identity = metas.any(|meta| {
        let has_other_id = configured.zip(meta.node_id).is_some_and(|(ours, stored)| ours != stored);
        let is_kraft_dir = meta.version == MetaPropertiesVersion::V1;
        has_other_id || broker.uses_zookeeper() == is_kraft_dir
    });
    let is_dynamic = broker.metadata_dir().and_then(|dir| is_dynamic_quorum(&dir.join(METADATA_LOG_DIR)));
    let is_static = broker.properties.contains_key("controller.quorum.voters");
    has_other_identity || is_dynamic == Some(is_static)
}

/// Checks whether the metadata log belongs to a dynamic quorum, which writes version 1 of `quorum-state`. Before its
/// first startup, such a quorum has only the snapshot with its voters. Returns `None` if neither file shows it.
fn is_dynamic_quorum(metadata_log: &Path) -> Option<bool> {
    let Ok(state) = read_small_text(&metadata_log.join("quorum-state")) else {
        let first_snapshot = metadata_log.join("00000000000000000000-0000000000.checkpoint");
        return first_snapshot.exists().then_some(true);
    };
    Some(QuorumState::parse(state.as_bytes()).ok()?.data_version > 0)
}

/// Returns one broker for each node that has log dirs on this host's volumes. If one log dir is a copy of another, each
/// is a broker of its own, so that the operator chooses.
fn search_volumes(launches: &Launches, notes: &mut Vec<String>) -> Vec<BrokerCandidate> {
    let root = launches.root.as_path();
    let mut search_roots = launches.unconfigured_volumes();
    search_roots.extend(DATA_DIRS.iter().flat_map(|pattern| expand_glob(root, pattern, notes)));
    search_roots.extend(engine_volumes(root, notes).iter().map(|volume| volume.dir().to_owned()));
    let volumes = read_mounts().into_iter().filter(|mount| FILE_SYSTEMS.contains(&mount.fs_type.as_str()));
    search_roots.extend(volumes.map(|mount| mount.mount_point).filter(|point| is_data_volume(root, point)));
    let mut seen_inodes = BTreeSet::new();
    let mut by_identity: BTreeMap<_, Vec<PathBuf>> = BTreeMap::new();
    for dir in search_roots.iter().flat_map(|start| log_dirs_below(start, notes)) {
        if let (Some(meta), Ok(stat)) = (read_meta(&dir), dir.metadata())
            && meta.node_id.is_some()
            && seen_inodes.insert((stat.dev(), stat.ino()))
        {
            by_identity.entry((meta.cluster_id, meta.node_id)).or_default().push(dir);
        }
    }
    let brokers = by_identity.into_values().flat_map(|dirs| {
        if have_a_partition_twice(&dirs) { dirs.into_iter().map(|dir| vec![dir]).collect() } else { vec![dirs] }
    });
    let candidate = |dirs| {
        let how = format!("a search for {META_PROPERTIES}");
        let dirs = Sourced::new(dirs, SettingSource::Detected { how: how.clone() });
        BrokerCandidate::new(how, BrokerConfig::default_with_log_dirs(dirs))
    };
    brokers.map(candidate).collect()
}

fn is_data_volume(root: &Path, point: &Path) -> bool {
    let is_hidden = point.iter().any(|part| part.as_encoded_bytes().starts_with(b"."));
    let is_system = SYSTEM_MOUNTS.iter().any(|mount| point == Path::new(mount))
        || ["/dev", "/proc", "/run", "/sys", "/tmp"].iter().any(|dir| point.starts_with(dir));
    point.starts_with(root) && !is_hidden && !is_system
}

/// Finds the directories with a `meta.properties` below `start`, breadth first, within `MAX_DEPTH` and `MAX_ENTRIES`.
fn log_dirs_below(start: &Path, notes: &mut Vec<String>) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut queue = VecDeque::from([(start.to_owned(), 0)]);
    let mut entries_left = MAX_ENTRIES;
    while let Some((dir, depth)) = queue.pop_front() {
        // The state dir holds backups, and a demo's folder holds a broker that never ran here.
        if dir.ends_with("krescue") || dir.join(DEMO_MARKER_FILE).exists() {
            continue;
        }
        if !expand_glob(&dir, META_PROPERTIES, notes).is_empty() {
            found.push(dir);
        } else if depth < MAX_DEPTH {
            for entry in dir.read_dir().into_iter().flatten().flatten().take(entries_left) {
                entries_left = entries_left.saturating_sub(1);
                let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
                if !is_hidden && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    queue.push_back((entry.path(), depth + 1));
                }
            }
        }
    }
    found.sort();
    found
}

fn have_a_partition_twice(log_dirs: &[PathBuf]) -> bool {
    let mut names = BTreeSet::new();
    let entries = log_dirs.iter().flat_map(|dir| dir.read_dir().into_iter().flatten().flatten());
    let mut dirs =
        entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()) && entry.file_name() != "lost+found");
    dirs.any(|dir| !names.insert(dir.file_name()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn add_broker(root: &Path, name: &str) -> PathBuf {
        let data = root.join(name).join("data");
        write(root, &format!("{name}/data/meta.properties"), "version=1\n");
        write(root, &format!("{name}/config/server.properties"), &format!("node.id=3\nlog.dirs={}\n", data.display()));
        root.join(name).join("config/server.properties")
    }

    fn add_process(root: &Path, pid: u32, config: &Path) {
        write(
            root,
            &format!("proc/{pid}/cmdline"),
            &format!("java\0-cp\0/opt/kafka_2.13-4.1.2.jar\0kafka.Kafka\0{}\0", config.display()),
        );
    }

    fn found_in(root: &Path) -> SearchResult {
        search(&Launches::find_under_root(root), BrokerConfig::read)
    }

    #[test]
    fn a_process_and_its_unit_are_one_broker() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let config = add_broker(root, "opt/kafka");
        add_process(root, 12, &config);
        write(
            root,
            "etc/systemd/system/kafka.service",
            &format!("[Service]\nExecStart=/opt/kafka/bin/kafka-server-start.sh {}\n", config.display()),
        );
        let candidate = only_candidate(found_in(root)).unwrap();
        assert_eq!(candidate.found_by, "process 12");
        assert_eq!(candidate.pid, Some(12));
        assert_eq!(candidate.jar.unwrap().1, "class path of process 12");
    }

    #[test]
    fn the_environment_provider_reads_the_process_or_else_the_unit() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let config = root.join("server.properties");
        let settings = "config.providers=env\nlog.dirs=${env:DATA_DIRS}\n\
            config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
        write(root, "server.properties", settings);
        let unit = format!(
            "[Service]\nEnvironment=DATA_DIRS=/of-unit\nExecStart=/opt/kafka/bin/kafka-server-start.sh {}\n",
            config.display()
        );
        write(root, "etc/systemd/system/kafka.service", &unit);
        let log_dirs = || found_in(root).candidates.remove(0).broker.log_dirs.value;
        assert_eq!(log_dirs(), [Path::new("/of-unit")]);
        add_process(root, 12, &config);
        write(root, "proc/12/environ", "DATA_DIRS=/of-process\0");
        assert_eq!(log_dirs(), [Path::new("/of-process")]);
    }

    #[test]
    fn a_running_and_a_crashed_broker_make_a_choice() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let running = add_broker(root, "opt/kafka-1");
        let crashed = add_broker(root, "opt/kafka-2");
        add_process(root, 12, &running);
        write(
            root,
            "etc/systemd/system/kafka2.service",
            &format!("[Service]\nExecStart=/opt/kafka/bin/kafka-server-start.sh {}\n", crashed.display()),
        );
        let error = only_candidate(found_in(root)).unwrap_err();
        assert_eq!(error.exit, crate::context::Exit::Usage);
        assert_eq!(error.hints.len(), 2, "{error:?}");
    }

    #[test]
    fn nothing_found_says_what_was_seen() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        write(root, "proc/9/cmdline", "java\0kafka.Kafka\0server.properties\0");
        let error = only_candidate(found_in(root)).unwrap_err();
        assert!(error.hints.iter().any(|hint| hint.contains("Process 9")), "{error:?}");
        assert!(error.hints.iter().any(|hint| hint.contains("--log-dirs")));
    }

    #[test]
    fn jars_beside_the_configuration_give_the_release() {
        let tmp = tempfile::tempdir().unwrap();
        let root = tmp.path();
        let config = add_broker(root, "opt/kafka");
        write(root, "opt/kafka/libs/kafka_2.13-3.9.1.jar", "");
        let launch = Launches::find_under_root(root).launch_for_config(&config, None);
        let candidate = launch.read_candidate(BrokerConfig::read).unwrap();
        assert_eq!(candidate.jar.unwrap().0.version.to_string(), "3.9.1");
    }
}
