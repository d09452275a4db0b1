//! Collects the inputs of the preflight rules: the configuration, the broker's user, its log dirs, its KRaft metadata
//! log and the host's limits.
//!
//! The preflight rules in `plan::preflight` predict whether Kafka will start, and whether it can be stopped safely.
//! They judge permissions for the user that the broker runs as, and a repair gives new files to that user. The host's
//! `launch` is how the broker is started, and its `candidate` has the broker's configuration.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::unistd::{Gid, Group, Uid, User, getgrouplist};

use super::launch::{BrokerService, Launch, LaunchCertainty};
use super::ports::{PortCheck, check_listener_ports, has_role, probe_controllers};
use super::{BrokerCandidate, Host, HostBrokerState, MetadataLogAccess};
use crate::client::Address;
use crate::context::DataOrigin;
use crate::disk::{LogDirListing, Storage as _, is_answering_dir, read_mounts, unless_hung};
use crate::engine::{
    Reading, StartupReader, UnallocatedProducerSearch, inspect_metadata_dir, lock, read_bootstrap_file,
    read_broker_epoch,
};
use crate::format::file_name::META_PROPERTIES;
use crate::metadata::release_support::is_newer_than_known;
use crate::observe::{
    ConfiguredMount, JvmHeapLimit, configured_mounts, heap_limit_of, max_map_count, mount_error, open_file_limit_of,
    span_seconds, unit_setting,
};
use crate::plan::preflight::{
    ConfigFacts, Distribution, ExpectedMount, HostFacts, LockFacts, LogContents, LogDirFacts, METADATA_LOG_DIR,
    MetadataEvidence, MetadataLogFacts, MetadataStore, PartitionFacts, QuorumConfig, ResourceLimit, StartupFacts,
    StartupUser, StopFacts, StopTimeout,
};
use crate::settings::{BrokerConfig, SettingSource};
use crate::terms::KafkaVersion;

/// The default of `log.cleaner.dedupe.buffer.size`.
const DEFAULT_DEDUPE_BUFFER_BYTES: u64 = 128 << 20;

/// `DefaultTimeoutStopSec=` of systemd, in seconds.
const SYSTEMD_STOP_TIMEOUT_S: u64 = 90;

/// The hard limit of `DefaultLimitNOFILE=` in systemd.
const SYSTEMD_OPEN_FILES: u64 = 524_288;

/// Internal settings with which a release accepts feature levels that it does not yet support.
const UNSTABLE_FEATURE_KEYS: [&str; 2] = ["unstable.feature.versions.enable", "unstable.metadata.versions.enable"];

impl Host {
    /// Returns the inputs of the preflight rules. They list every file, so they are cached only while a caller holds
    /// them. The cache `answers` is this host's own, and `reads` is shared with clones that have another access.
    pub(crate) fn startup_facts(&self) -> Arc<StartupFacts> {
        let mut cached = lock(&self.answers.startup);
        cached.upgrade().unwrap_or_else(|| {
            // Reuse the log dirs that a clone of this host has read with batches, if they are still in memory.
            let shared = if self.skips_batches() { None } else { lock(&self.reads.startup).upgrade() };
            let mut dirs = shared.map_or_else(|| self.read_dirs(), |facts| facts.dirs.clone());
            // A preview of the steps after a stop treats the running broker's locks as released.
            for dir in dirs.iter_mut().filter(|dir| self.assumes_stop && matches!(dir.lock, LockFacts::Held(_))) {
                dir.lock = LockFacts::Free;
            }
            let mut facts = facts_without_ports(self, dirs);
            // A broker that may be running holds its own ports.
            if self.broker_state.is_down() && !self.assumes_stop {
                self.add_port_checks(&mut facts.config);
            }
            let facts = Arc::new(facts);
            *cached = Arc::downgrade(&facts);
            // Share the facts with clones of this host, unless it is an uncached one, which has no scan cache.
            if !self.skips_batches() && self.reads.scan_cache.is_some() {
                *lock(&self.reads.startup) = Arc::downgrade(&facts);
            }
            facts
        })
    }

    /// Reads the names, sizes and small files of the log dirs. `Structure` reads no batch, and `AsBoot` may read those
    /// that Kafka scans at startup.
    fn read_dirs(&self) -> Vec<LogDirFacts> {
        let reading = if self.skips_batches() { Reading::Structure } else { Reading::AsBoot };
        let config_of = self.topics().config_lookup();
        let is_compacted = &|topic: &str| config_of(topic).compact;
        let reader = StartupReader { is_compacted, storage: self.disk(), reading };
        reader.read(&self.candidate.broker.log_dirs.value, configured_metadata_dir(self).as_deref())
    }

    /// Checks whether the stopped broker could bind its listeners and reach its controllers.
    fn add_port_checks(&self, config: &mut ConfigFacts) {
        let broker = &self.candidate.broker;
        if !self.launch.is_in_container() {
            config
                .ports
                .clone_from(self.answers.listeners.get_or_init(|| check_listener_ports(broker, self.access.listeners)));
        } else if is_dynamic_controller(broker) {
            // Skip the controllers. The host name of a stopped container does not resolve, so this node's own address
            // would be reported as an unreachable controller.
            return;
        }
        config.controllers = match self.access.controllers {
            PortCheck::Probe => {
                self.reads.controllers.get_or_init(|| probe_controllers(broker, PortCheck::Probe)).clone()
            }
            other => probe_controllers(broker, other),
        };
        // Drop the results if a connection failed that the broker would make over another network than krescue.
        let refused = config.controllers.iter().filter(|controller| controller.connect_error.is_some());
        let mut addresses = refused.flat_map(|controller| Address::parse(&controller.address));
        if !addresses.all(|address| self.launch.shares_route_to(&address)) {
            config.controllers.clear();
        }
    }

    /// Returns the user that the broker runs as. The owners of its files count only if its launch names no user.
    pub(crate) fn broker_user(&self) -> Option<&StartupUser> {
        let find = || {
            self.launch
                .container_user()
                .or_else(|| self.process_user())
                .or_else(|| service_user(&self.launch, &self.candidate))
                .or_else(|| self.file_owner())
        };
        self.reads.broker_user.get_or_init(find).as_ref()
    }

    fn process_user(&self) -> Option<StartupUser> {
        let pid = self.candidate.pid?;
        let stat = std::fs::metadata(format!("/proc/{pid}")).ok()?;
        Some(user_with_id(stat.uid(), format!("the user of process {pid}")))
    }

    /// Returns the user whose log dirs have the most partitions. Root counts last, because it sets up every new disk.
    fn file_owner(&self) -> Option<StartupUser> {
        let metadata_dir = configured_metadata_dir(self).filter(|dir| !self.log_dirs.contains(dir));
        let dirs = self.log_dirs.iter().cloned().chain(metadata_dir);
        // The dirs are reversed so that the first one wins a tie, because `max_by_key` returns the last maximum.
        let users: Vec<_> = dirs
            .rev()
            .filter_map(|dir| {
                let listing = LogDirListing::read(self.disk(), &dir).ok()?;
                Some((self.user_of_dir(&listing)?, listing.sub_dirs().count()))
            })
            .collect();
        let partitions_of =
            |uid: u32| -> usize { users.iter().filter(|(user, _)| user.uid == uid).map(|(_, count)| count).sum() };
        users.iter().map(|(user, _)| user).max_by_key(|user| (user.uid != 0, partitions_of(user.uid))).cloned()
    }

    /// Guesses the broker's user from one log dir: the owner of `meta.properties`. If the log dir and a partition
    /// belong to another user who is not root, it is that user.
    fn user_of_dir(&self, listing: &LogDirListing) -> Option<StartupUser> {
        let meta = listing.file(META_PROPERTIES);
        let dir_owner = self.disk().stat(&listing.path).map_or(0, |dir| dir.uid);
        // Another user may have formatted the dir. The broker only reads that file, but must write to the partitions.
        let mut name = META_PROPERTIES.to_owned();
        if dir_owner != 0 && meta.is_none_or(|meta| meta.uid != dir_owner) {
            let mut partitions = listing.sub_dirs().filter(|dir| dir.parsed.partition().is_some()).map(|dir| dir.name);
            let has_dir_owner =
                |name: &String| self.disk().stat(&listing.path.join(name)).is_ok_and(|dir| dir.uid == dir_owner);
            name = partitions.find(has_dir_owner).unwrap_or(name);
        }
        let path = listing.path.join(&name);
        let stat = if name == META_PROPERTIES { *meta? } else { self.disk().stat(&path).ok()? };
        let mut user = user_with_id(stat.uid, format!("the owner of {}", path.display()));
        if user.gids.is_empty() {
            user.gids.push(stat.gid);
        }
        Some(user)
    }

    /// Collects the settings and host state that a shutdown depends on. The *grace* is how long systemd or a
    /// container's runtime waits for the broker before it sends SIGKILL.
    pub(crate) fn stop_facts(&self) -> StopFacts {
        let root = Path::new("/");
        let unit = self.candidate.unit.as_deref();
        let pid = self.broker_state.pid().or(self.candidate.pid);
        let cgroup = pid
            .and_then(|pid| std::fs::read_to_string(root.join(format!("proc/{pid}/cgroup"))).ok())
            .unwrap_or_default();
        let in_container =
            ["kubepods", "docker", "containerd", "libpod", "crio"].iter().any(|word| cgroup.contains(word));
        let setting = |key: &str| unit.and_then(|unit| unit_setting(root, unit, key));
        let sends_sigkill = setting("SendSIGKILL")
            .is_none_or(|flag| !["no", "false", "off", "0"].contains(&flag.value.to_ascii_lowercase().as_str()));
        let grace = match (setting("TimeoutStopSec"), unit) {
            _ if !sends_sigkill => StopTimeout::Unlimited("the unit sets SendSIGKILL=no".to_owned()),
            (Some(timeout), _) => match span_seconds(&timeout.value) {
                Some(seconds) => StopTimeout::Seconds { seconds, source: timeout.location_text() },
                None => StopTimeout::Unlimited(format!("there is no timeout ({})", timeout.location_text())),
            },
            (None, _) if in_container => StopTimeout::Container,
            (None, Some(unit)) => StopTimeout::Seconds {
                seconds: SYSTEMD_STOP_TIMEOUT_S,
                source: format!("systemd's default, as {unit} sets no TimeoutStopSec="),
            },
            (None, None) => StopTimeout::Unlimited("no systemd unit is known to stop the broker".to_owned()),
        };
        let properties = &self.candidate.broker.properties;
        StopFacts {
            grace,
            signal: setting("KillSignal").map(|signal| (signal.value.clone(), signal.location_text())),
            controlled_shutdown: properties
                .get("controlled.shutdown.enable")
                .map(|enable| enable.trim().eq_ignore_ascii_case("true")),
            retry_keys: ["controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms"]
                .into_iter()
                .filter(|key| properties.contains_key(*key))
                .collect(),
            min_isr: properties.get("min.insync.replicas").and_then(|min| min.trim().parse().ok()),
            dirty_bytes: dirty_bytes(root),
            is_running: self.broker_state.is_running(),
        }
    }
}

/// Returns the size of the host's unwritten page cache in bytes.
fn dirty_bytes(root: &Path) -> Option<u64> {
    let text = std::fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("Dirty:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}

/// Builds the startup facts, apart from the checks of ports and controllers.
fn facts_without_ports(host: &Host, dirs: Vec<LogDirFacts>) -> StartupFacts {
    let context = host.context();
    let broker = &host.candidate.broker;
    let has_metadata_log = |dir: &&LogDirFacts| dir.partitions.iter().any(PartitionFacts::is_metadata_log);
    let metadata_dir = configured_metadata_dir(host).or_else(|| Some(dirs.iter().find(has_metadata_log)?.path.clone()));
    // Without a configuration, `meta.properties` shows the mode: it has version 0 in ZooKeeper mode.
    let has_kraft_files = metadata_dir.is_some() && broker.path.is_none() || dirs.iter().any(LogDirFacts::is_kraft);
    let is_kraft = !broker.uses_zookeeper() && (host.version.version >= KafkaVersion::new(4, 0, 0) || has_kraft_files);
    let root = Path::new("/");
    let unit = host.candidate.unit.as_deref();
    let heap = match (unit, host.candidate.pid) {
        (None, None) => JvmHeapLimit::from_environment(),
        (unit, pid) => heap_limit_of(root, unit, pid),
    };
    let mut image = host.topics().image.clone();
    if let (Some(image), Some(cluster), Some(id)) = (&mut image, host.cluster(), host.node_id()) {
        // This host's metadata may be outdated, so take newer leaders and ISRs from the running cluster.
        cluster.update_leaders(image, id);
    }
    StartupFacts {
        version: host.version.version,
        now: context.now,
        config: config_facts(host, metadata_dir, is_kraft),
        user: host.broker_user().cloned(),
        host: HostFacts {
            open_files: open_files_limit(root, unit, host.candidate.pid),
            map_count: max_map_count(root),
            heap: heap.map(|heap| ResourceLimit { value: heap.bytes, source: heap.source }),
            mounts: expected_mounts(root, &host.launch, &dirs),
            // The rules compare this with file times, so it is left out if `now` is the operator's or a demo's time.
            clock: (!context.is_now_given && context.data_origin == DataOrigin::Broker).then_some(context.now),
        },
        dirs,
        image,
    }
}

/// Returns the bytes of heap that the log cleaner allocates at startup. Returns `None` if it is disabled or the size is
/// invalid.
fn dedupe_buffer(broker: &BrokerConfig) -> Option<u64> {
    let setting = |key: &str| broker.setting(key).map(str::trim);
    if setting("log.cleaner.enable").is_some_and(|value| value.eq_ignore_ascii_case("false")) {
        return None;
    }
    setting("log.cleaner.dedupe.buffer.size").map_or(Some(DEFAULT_DEDUPE_BUFFER_BYTES), |bytes| bytes.parse().ok())
}

fn config_facts(host: &Host, metadata_dir: Option<PathBuf>, is_kraft: bool) -> ConfigFacts {
    let broker = &host.candidate.broker;
    let roles = broker.process_roles.as_deref().unwrap_or_default();
    let voter_count = broker
        .setting("controller.quorum.voters")
        .or(broker.setting("controller.quorum.bootstrap.servers"))
        .map_or(0, |voters| voters.split(',').count());
    ConfigFacts {
        // The rules name this file in their advice.
        file: broker.path.as_ref().map(|path| host.launch.as_seen_by_broker(path)),
        node_id: host.node_id(),
        metadata: if has_role(broker, "controller") && voter_count <= 1 {
            MetadataStore::OnlyThisNode
        } else if !roles.is_empty() || is_kraft {
            MetadataStore::Quorum
        } else {
            MetadataStore::ZooKeeper
        },
        metadata_dir,
        log_dirs_line: match &broker.log_dirs.source {
            SettingSource::File { line, .. } => Some(*line),
            _ => None,
        },
        default_log_dir: match &broker.log_dirs.source {
            SettingSource::Default => broker.log_dirs.value.first().cloned(),
            _ => None,
        },
        ports: Vec::new(),
        controllers: Vec::new(),
        dedupe_buffer: dedupe_buffer(broker),
        is_dynamic_controller: is_dynamic_controller(broker),
    }
}

/// Checks whether the node is a controller whose quorum is not fixed by its configuration.
pub(crate) fn is_dynamic_controller(broker: &BrokerConfig) -> bool {
    has_role(broker, "controller")
        && broker.setting("controller.quorum.voters").is_none_or(|voters| voters.trim().is_empty())
}

/// Finds the broker's limit on open files: from the process, the unit, or else krescue's own limit.
fn open_files_limit(root: &Path, unit: Option<&str>, pid: Option<u32>) -> Option<ResourceLimit> {
    // If the process has ended, the unit still gives the limit.
    if let Some(pid) = pid
        && let Some(value) = open_file_limit_of(root, pid)
    {
        return Some(ResourceLimit { value, source: format!("the limit of process {pid}") });
    }
    let Some(unit) = unit else {
        let source = "the limit of this shell; the broker's may differ".to_owned();
        return Some(ResourceLimit { value: open_file_limit_of(root, std::process::id())?, source });
    };
    let Some(setting) = unit_setting(root, unit, "LimitNOFILE") else {
        let source = format!("systemd's default, as {unit} sets no LimitNOFILE=");
        return Some(ResourceLimit { value: SYSTEMD_OPEN_FILES, source });
    };
    // A JVM raises its soft limit to the hard one.
    let hard = setting.value.rsplit(':').next().unwrap_or_default();
    let value = if hard == "infinity" { u64::MAX } else { hard.parse().ok()? };
    Some(ResourceLimit { value, source: setting.location_text() })
}

fn expected_mounts(root: &Path, launch: &Launch, dirs: &[LogDirFacts]) -> Vec<ExpectedMount> {
    let mounted = read_mounts();
    let holds_log_dir = |point: &Path| dirs.iter().any(|dir| dir.path.starts_with(point));
    let container_volumes = launch.volumes_to_mount().map(|(name, point)| ConfiguredMount {
        mount_point: point.to_owned(),
        device: name.to_owned(),
        configured_in: "a volume of the container".to_owned(),
    });
    configured_mounts(root)
        .into_iter()
        .chain(container_volumes)
        .filter(|mount| holds_log_dir(&mount.mount_point))
        .map(|mount| {
            let is_mounted = mounted.iter().any(|other| other.mount_point == mount.mount_point);
            ExpectedMount {
                error: (!is_mounted).then(|| mount_error(root, &mount.device)).flatten(),
                mount_point: mount.mount_point,
                source: mount.device,
                reported_by: mount.configured_in,
                is_mounted,
            }
        })
        .collect()
}

/// Returns the user that the broker's unit or supervisord program names.
pub(super) fn service_user(launch: &Launch, candidate: &BrokerCandidate) -> Option<StartupUser> {
    // The unit of a container names the user of Docker's client.
    if launch.is_in_container() {
        return None;
    }
    match &launch.service {
        Some(BrokerService::Supervisord(program)) => {
            named_user(program.user.as_ref()?, format!("user= of the supervisord program {}", program.name))
        }
        Some(BrokerService::Systemd(unit)) => unit_user(launch, unit),
        _ => unit_user(launch, candidate.unit.as_ref()?),
    }
}

fn unit_user(launch: &Launch, unit: &str) -> Option<StartupUser> {
    let setting = |key: &str| unit_setting(Path::new("/"), unit, key);
    let Some(name) = setting("User") else {
        // Without `User=`, the broker is known to run as root only if the unit runs Kafka's own script and was read
        // completely. Any other command, or an unread drop-in, may change the user.
        let command = setting("ExecStart")?.value;
        let program = Path::new(command.split_whitespace().next()?).file_stem()?;
        let stays_root = program == "kafka-server-start"
            && launch.certainty == LaunchCertainty::Intended
            && setting("DynamicUser").is_none();
        return stays_root.then(|| user_with_id(0, format!("systemd's default, as {unit} sets no User=")));
    };
    let mut user = named_user(&name.value, name.location_text())?;
    if let Some(primary) = setting("Group").and_then(|group| group_id(&group.value)) {
        user.gids.insert(0, primary);
    }
    if let Some(groups) = setting("SupplementaryGroups") {
        user.gids.extend(groups.value.split_whitespace().filter_map(group_id));
    }
    Some(user)
}

fn group_id(name: &str) -> Option<u32> {
    name.parse().ok().or_else(|| Some(Group::from_name(name).ok()??.gid.as_raw()))
}

fn named_user(name: &str, source: String) -> Option<StartupUser> {
    let uid = name.parse().ok().or_else(|| Some(User::from_name(name).ok()??.uid.as_raw()))?;
    Some(user_with_id(uid, source))
}

fn user_with_id(uid: u32, source: String) -> StartupUser {
    let user = User::from_uid(Uid::from_raw(uid)).ok().flatten();
    let mut gids = Vec::new();
    if let Some(user) = &user {
        gids.push(user.gid.as_raw());
        let groups =
            std::ffi::CString::new(user.name.as_str()).ok().and_then(|name| getgrouplist(&name, user.gid).ok());
        gids.extend(groups.into_iter().flatten().map(Gid::as_raw));
    }
    StartupUser { uid, gids, name: user.map_or_else(|| uid.to_string(), |user| user.name), source }
}

/// Returns the metadata log dir of the configuration, unless `--log-dirs` names a copy of it.
fn configured_metadata_dir(host: &Host) -> Option<PathBuf> {
    let broker = &host.candidate.broker;
    let configured = broker.metadata_dir()?;
    let log_dirs = &broker.log_dirs.value;
    let is_replaced = !host.candidate.has_configured_log_dirs() && !log_dirs.contains(configured);
    let copy = log_dirs.iter().find(|dir| is_replaced && is_answering_dir(&dir.join(METADATA_LOG_DIR)));
    Some(copy.unwrap_or(configured).clone())
}

/// Gathers what the check of the metadata log needs in addition to `facts`.
pub(crate) fn metadata_log_facts(
    host: &Host,
    facts: &StartupFacts,
    while_running: MetadataLogAccess,
) -> MetadataLogFacts {
    let metadata_dir = if facts.config.is_kraft() { facts.config.metadata_dir.as_ref() } else { None };
    let mut log = MetadataLogFacts {
        quorum: quorum_config(&host.candidate.broker),
        is_release_certain: is_release_certain(host),
        installed: installed_distribution(host),
        bootstrap: metadata_dir.map_or_default(|dir| read_bootstrap_file(host.disk(), dir)),
        contents: metadata_dir
            .map_or(LogContents::Absent, |dir| metadata_log_contents(host, &dir.join(METADATA_LOG_DIR), while_running)),
        evidence: None,
    };
    log.evidence = lost_end_traces(host, facts, &log);
    log
}

/// Looks in the log dirs for signs that the metadata log has lost its end: the broker epoch of a clean shutdown, and a
/// producer id that the log never allocated. Only a stopped sole voter needs this, because other nodes fetch the log
/// again.
fn lost_end_traces(host: &Host, facts: &StartupFacts, log: &MetadataLogFacts) -> Option<MetadataEvidence> {
    let LogContents::Inspected(inspection) = &log.contents else {
        return None;
    };
    let replayed = &inspection.replayed;
    let quorum = log.quorum.as_ref();
    let voter_count = replayed.voters.as_ref().map(Vec::len).or(quorum.map(|quorum| quorum.static_voters.len()));
    let can_refetch = voter_count > Some(1) || quorum.is_some_and(|quorum| !quorum.is_controller);
    // A broker that runs changes its partitions after the log was read.
    if can_refetch || !host.broker_state.is_down() || host.assumes_stop {
        return None;
    }
    let search = UnallocatedProducerSearch {
        storage: host.disk(),
        next_producer_id: replayed.next_producer_id,
        metadata_end_time: replayed.image.as_ref().or(facts.image.as_deref())?.timestamp,
        reads_batches: !host.skips_batches(),
    };
    let clean_dirs = facts.dirs.iter().filter(|dir| dir.is_clean());
    Some(MetadataEvidence {
        broker_epoch: clean_dirs.filter_map(|dir| read_broker_epoch(host.disk(), &dir.path)).max(),
        unallocated_producer: search.find_id(&facts.dirs),
    })
}

fn metadata_log_contents(host: &Host, dir: &Path, while_running: MetadataLogAccess) -> LogContents {
    // If the disk hangs, the read reports that.
    if unless_hung(dir, Path::is_dir) == Some(false) {
        return LogContents::Absent;
    }
    let inspected = host.topics().log_inspection.as_ref();
    let result = match (inspected.filter(|inspected| inspected.path == dir), &host.broker_state, while_running) {
        (Some(inspected), ..) => inspected.result.clone(),
        (None, HostBrokerState::Running { .. }, MetadataLogAccess::Skip) => return LogContents::BrokerRunning,
        (None, HostBrokerState::Unknown { .. }, MetadataLogAccess::Skip) => return LogContents::BrokerStateUnknown,
        (None, ..) => inspect_metadata_dir(host.disk(), dir).0.result,
    };
    result.map_or_else(LogContents::Unreadable, LogContents::Inspected)
}

fn installed_distribution(host: &Host) -> Distribution {
    match &host.candidate.jar {
        None => Distribution::Unknown,
        // Confluent's community jars end in -ccs.
        Some((jar, _)) if jar.jar.ends_with("-ce.jar") => Distribution::ConfluentServer,
        Some(_) => Distribution::Apache,
    }
}

/// Returns whether krescue's tables for Apache Kafka describe the installed release.
fn is_release_certain(host: &Host) -> bool {
    !host.version.is_guess()
        && !is_newer_than_known(host.version.version)
        && installed_distribution(host) != Distribution::ConfluentServer
        && !UNSTABLE_FEATURE_KEYS.iter().any(|key| host.candidate.broker.is_enabled(key))
}

fn quorum_config(broker: &BrokerConfig) -> Option<QuorumConfig> {
    let is_broker = has_role(broker, "broker");
    let is_controller = has_role(broker, "controller");
    if !is_broker && !is_controller {
        return None;
    }
    let voters = broker.setting_list("controller.quorum.voters");
    let servers = broker.setting_list("controller.quorum.bootstrap.servers");
    let own_listeners = [broker.setting_list("listeners"), broker.setting_list("advertised.listeners")].concat();
    Some(QuorumConfig {
        is_broker,
        is_controller,
        static_voters: voters.iter().filter_map(|voter| voter.split_once('@')?.0.trim().parse().ok()).collect(),
        bootstrap_servers: servers.len(),
        bootstraps_from_itself: matches!(servers[..], [server] if may_be_own_listener(server, &own_listeners)),
    })
}

/// Returns whether `server` may be one of `listeners`. A host has many names, so only ports are
/// compared: taking a node for the only voter is the cautious mistake.
fn may_be_own_listener(server: &str, listeners: &[&str]) -> bool {
    let port = |address: &str| address.rsplit_once(':')?.1.parse::<u16>().ok();
    listeners.iter().any(|listener| port(listener) == port(server))
}
