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

use super::launch::{BrokerService, Launch, Standing};
use super::ports::{Ports, controllers, has_role, listeners};
use super::{BrokerCandidate, Host, HostBrokerState, WhileRunning};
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
    Heap, NamedMount, heap_of, max_map_count, mount_error, named_mounts, open_files_of, seconds_of, unit_setting,
};
use crate::plan::preflight::{
    ConfigFacts, Distribution, ExpectedMount, Grace, HostFacts, LockFacts, LogContents, LogDirFacts, METADATA_LOG_DIR,
    MetadataLogFacts, MetadataStore, PartitionFacts, QuorumConfig, ResourceLimit, StartupFacts, StartupUser, StopFacts,
    Traces,
};
use crate::settings::{BrokerConfig, SettingSource};
use crate::terms::KafkaVersion;

/// The default of `log.cleaner.dedupe.buffer.size`.
const DEDUPE_BUFFER: u64 = 128 << 20;

/// `DefaultTimeoutStopSec=` of systemd, in seconds.
const SYSTEMD_STOP_S: u64 = 90;

/// Internal settings with which a release accepts feature levels that it does not yet support.
const UNSTABLE_FEATURE_KEYS: [&str; 2] = ["unstable.feature.versions.enable", "unstable.metadata.versions.enable"];

impl Host {
    /// Returns the inputs of the preflight rules. They list every file, so they are cached only while a caller holds
    /// them.
    pub(crate) fn startup(&self) -> Arc<StartupFacts> {
        let mut known = lock(&self.answers.startup);
        known.upgrade().unwrap_or_else(|| {
            // Reuse the log dirs that a clone of this host has read with batches, if they are still in memory.
            let shared = if self.skips_batches() { None } else { lock(&self.reads.startup).upgrade() };
            let mut dirs = shared.map_or_else(|| self.read_dirs(), |facts| facts.dirs.clone());
            // A preview of the steps after a stop treats the running broker's locks as released.
            for dir in dirs.iter_mut().filter(|dir| self.assumes_stop && matches!(dir.lock, LockFacts::Held(_))) {
                dir.lock = LockFacts::Free;
            }
            let facts = Arc::new(self.startup_of_dirs(dirs, self.broker_state.is_down() && !self.assumes_stop));
            *known = Arc::downgrade(&facts);
            if !self.skips_batches() && self.reads.scans.is_some() {
                *lock(&self.reads.startup) = Arc::downgrade(&facts);
            }
            facts
        })
    }

    /// Reads the names, sizes and small files of the log dirs.
    fn read_dirs(&self) -> Vec<LogDirFacts> {
        let reading = if self.skips_batches() { Reading::Structure } else { Reading::AsBoot };
        let config_of = self.topics().lookup();
        let is_compacted = &|topic: &str| config_of(topic).compact;
        let reader = StartupReader { is_compacted, storage: self.disk(), reading };
        reader.read(&self.candidate.broker.log_dirs.value, configured_metadata_dir(self).as_deref())
    }

    /// Adds the configuration, the user and the limits to `dirs`. A broker that may be running holds its own ports, so
    /// `checks_ports` is for a stopped one.
    fn startup_of_dirs(&self, dirs: Vec<LogDirFacts>, checks_ports: bool) -> StartupFacts {
        let broker = &self.candidate.broker;
        let mut facts = without_ports(self, dirs);
        if checks_ports {
            let answers = &self.answers;
            let access = self.access;
            if !self.launch.is_in_container() {
                facts.config.ports.clone_from(answers.listeners.get_or_init(|| listeners(broker, access.listeners)));
            } else if is_dynamic_controller(broker) {
                // Skip the controllers. The host name of a stopped container does not resolve, so this node's own
                // address would be reported as an unreachable controller.
                return facts;
            }
            facts.config.controllers = match access.controllers {
                Ports::Try => self.reads.controllers.get_or_init(|| controllers(broker, Ports::Try)).clone(),
                other => controllers(broker, other),
            };
            // Drop the results if a connection failed that the broker would make over another network than krescue.
            let refused = facts.config.controllers.iter().filter(|controller| controller.refused.is_some());
            let mut addresses = refused.flat_map(|controller| Address::parse(&controller.address));
            if !addresses.all(|address| self.launch.reaches_alike(&address)) {
                facts.config.controllers.clear();
            }
        }
        facts
    }

    /// Returns the user that the broker runs as. The owners of its files count only if nothing that starts it names one.
    pub(crate) fn broker_user(&self) -> Option<&StartupUser> {
        let find = || {
            self.launch
                .container_user()
                .or_else(|| self.process_user())
                .or_else(|| supervisor_user(&self.launch, &self.candidate))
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
        let timeout = setting("TimeoutStopSec");
        let kills = setting("SendSIGKILL")
            .is_none_or(|kills| !["no", "false", "off", "0"].contains(&kills.value.to_ascii_lowercase().as_str()));
        let grace = match (unit, timeout) {
            (Some(_), _) if !kills => Grace::Unlimited("the unit sets SendSIGKILL=no".to_owned()),
            (_, Some(timeout)) => match seconds_of(&timeout.value) {
                Some(seconds) => Grace::Seconds { seconds, source: timeout.source() },
                None => Grace::Unlimited(format!("there is no timeout ({})", timeout.source())),
            },
            _ if in_container => Grace::Container,
            (Some(unit), None) => Grace::Seconds {
                seconds: SYSTEMD_STOP_S,
                source: format!("systemd's default, as {unit} sets no TimeoutStopSec="),
            },
            (None, None) => Grace::Unlimited("no systemd unit is known to stop the broker".to_owned()),
        };
        let plain = &self.candidate.broker.properties;
        StopFacts {
            grace,
            signal: setting("KillSignal").map(|signal| (signal.value.clone(), signal.source())),
            controlled_shutdown: plain
                .get("controlled.shutdown.enable")
                .map(|enable| enable.trim().eq_ignore_ascii_case("true")),
            retry_keys: ["controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms"]
                .into_iter()
                .filter(|key| plain.contains_key(*key))
                .collect(),
            min_isr: plain.get("min.insync.replicas").and_then(|min| min.trim().parse().ok()),
            dirty_bytes: dirty_bytes(root),
            runs: self.broker_state.is_running(),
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
fn without_ports(host: &Host, dirs: Vec<LogDirFacts>) -> StartupFacts {
    let context = host.context();
    let broker = &host.candidate.broker;
    let has_metadata_log = |dir: &&LogDirFacts| dir.partitions.iter().any(PartitionFacts::is_metadata_log);
    let metadata_dir = configured_metadata_dir(host).or_else(|| Some(dirs.iter().find(has_metadata_log)?.path.clone()));
    // Without a configuration, `meta.properties` shows the mode: it has version 0 in ZooKeeper mode.
    let has_kraft_dir = || dirs.iter().any(LogDirFacts::is_kraft);
    let is_kraft = !broker.uses_zookeeper()
        && (host.version.version >= KafkaVersion::new(4, 0, 0)
            || metadata_dir.is_some() && broker.path.is_none()
            || has_kraft_dir());
    let root = Path::new("/");
    let unit = host.candidate.unit.as_deref();
    let heap = match (unit, host.candidate.pid) {
        (None, None) => Heap::of_session(),
        (unit, pid) => heap_of(root, unit, pid),
    };
    let mut image = host.topics().image.clone();
    if let (Some(image), Some(cluster), Some(id)) = (&mut image, host.cluster(), host.node_id()) {
        cluster.update_leaders(image, id);
    }
    StartupFacts {
        version: host.version.version,
        now: context.now,
        config: config_facts(host, metadata_dir, is_kraft),
        user: host.broker_user().cloned(),
        host: HostFacts {
            open_files: open_files(root, unit, host.candidate.pid),
            map_count: max_map_count(root),
            heap: heap.map(|heap| ResourceLimit { value: heap.bytes, source: heap.source }),
            mounts: mounts(root, &host.launch, &dirs),
            // Files that a demo writes get the time of the wall clock, not the demo's.
            clock: (!context.now_given && context.whose == DataOrigin::Broker).then_some(context.now),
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
    setting("log.cleaner.dedupe.buffer.size").map_or(Some(DEDUPE_BUFFER), |bytes| bytes.parse().ok())
}

fn config_facts(host: &Host, metadata_dir: Option<PathBuf>, is_kraft: bool) -> ConfigFacts {
    let broker = &host.candidate.broker;
    let roles = broker.process_roles.as_deref().unwrap_or_default();
    let voters = broker
        .setting("controller.quorum.voters")
        .or(broker.setting("controller.quorum.bootstrap.servers"))
        .map_or(0, |voters| voters.split(',').count());
    ConfigFacts {
        // The rules name this file in their advice.
        file: broker.path.as_ref().map(|path| host.launch.as_seen_by_broker(path)),
        node_id: host.node_id(),
        metadata: if has_role(broker, "controller") && voters <= 1 {
            MetadataStore::HereAlone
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
fn open_files(root: &Path, unit: Option<&str>, pid: Option<u32>) -> Option<ResourceLimit> {
    // If the process has ended, the unit still gives the limit.
    if let Some(pid) = pid
        && let Some(value) = open_files_of(root, pid)
    {
        return Some(ResourceLimit { value, source: format!("the limit of process {pid}") });
    }
    let Some(unit) = unit else {
        let source = "the limit of this shell; the broker's may differ".to_owned();
        return Some(ResourceLimit { value: open_files_of(root, std::process::id())?, source });
    };
    let Some(setting) = unit_setting(root, unit, "LimitNOFILE") else {
        let source = format!("systemd's default, as {unit} sets no LimitNOFILE=");
        return Some(ResourceLimit { value: 524_288, source });
    };
    // A JVM raises its soft limit to the hard one.
    let hard = setting.value.rsplit(':').next().unwrap_or_default();
    let value = if hard == "infinity" { u64::MAX } else { hard.parse().ok()? };
    Some(ResourceLimit { value, source: setting.source() })
}

/// Returns the mounts that the log dirs are expected to be on.
fn mounts(root: &Path, launch: &Launch, dirs: &[LogDirFacts]) -> Vec<ExpectedMount> {
    let present = read_mounts();
    let over_a_dir = |point: &Path| dirs.iter().any(|dir| dir.path.starts_with(point));
    let of_engine = launch.volumes_to_mount().map(|(name, point)| NamedMount {
        mount_point: point.to_owned(),
        source: name.to_owned(),
        reported_by: "a volume of the container".to_owned(),
    });
    named_mounts(root)
        .into_iter()
        .chain(of_engine)
        .filter(|mount| over_a_dir(&mount.mount_point))
        .map(|mount| {
            let is_mounted = present.iter().any(|of| of.mount_point == mount.mount_point);
            ExpectedMount {
                error: (!is_mounted).then(|| mount_error(root, &mount.source)).flatten(),
                mount_point: mount.mount_point,
                source: mount.source,
                reported_by: mount.reported_by,
                is_mounted,
            }
        })
        .collect()
}

/// Returns the user that the broker's unit or supervisord program names.
pub(super) fn supervisor_user(launch: &Launch, candidate: &BrokerCandidate) -> Option<StartupUser> {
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
            && launch.standing == Standing::Intended
            && setting("DynamicUser").is_none();
        return stays_root.then(|| user_with_id(0, format!("systemd's default, as {unit} sets no User=")));
    };
    let mut user = named_user(&name.value, name.source())?;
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
    let named = &broker.log_dirs.value;
    let is_replaced = !host.candidate.has_configured_log_dirs() && !named.contains(configured);
    let copy = named.iter().find(|dir| is_replaced && is_answering_dir(&dir.join(METADATA_LOG_DIR)));
    Some(copy.unwrap_or(configured).clone())
}

/// Gathers what the check of the metadata log needs in addition to `facts`.
pub(crate) fn metadata_log_facts(host: &Host, facts: &StartupFacts, while_running: WhileRunning) -> MetadataLogFacts {
    let home = if facts.config.is_kraft() { facts.config.metadata_dir.as_ref() } else { None };
    let mut log = MetadataLogFacts {
        quorum: quorum_config(&host.candidate.broker),
        is_release_certain: is_release_certain(host),
        installed: installed_distribution(host),
        bootstrap: home.map_or_default(|home| read_bootstrap_file(host.disk(), home)),
        contents: home.map_or(LogContents::Absent, |home| {
            metadata_log_contents(host, &home.join(METADATA_LOG_DIR), while_running)
        }),
        traces: None,
    };
    log.traces = traces(host, facts, &log);
    log
}

/// Looks in the log dirs for signs that the metadata log has lost its end: the broker epoch of a clean shutdown, and a
/// producer id that the log never allocated. Only a stopped sole voter needs this, because other nodes fetch the log
/// again.
fn traces(host: &Host, facts: &StartupFacts, log: &MetadataLogFacts) -> Option<Traces> {
    let LogContents::Inspected(inspection) = &log.contents else {
        return None;
    };
    let replayed = &inspection.replayed;
    let quorum = log.quorum.as_ref();
    let voters = replayed.voters.as_ref().map(Vec::len).or(quorum.map(|quorum| quorum.static_voters.len()));
    let can_refetch = voters > Some(1) || quorum.is_some_and(|quorum| !quorum.is_controller);
    // A broker that runs changes its partitions after the log was read.
    if can_refetch || !host.broker_state.is_down() || host.assumes_stop {
        return None;
    }
    let search = UnallocatedProducerSearch {
        storage: host.disk(),
        next_producer_id: replayed.next_producer_id,
        log_time: replayed.image.as_ref().or(facts.image.as_deref())?.timestamp,
        reads_batches: !host.skips_batches(),
    };
    let clean = facts.dirs.iter().filter(|dir| dir.is_clean());
    Some(Traces {
        broker_epoch: clean.filter_map(|dir| read_broker_epoch(host.disk(), &dir.path)).max(),
        unallocated_producer: search.run(&facts.dirs),
    })
}

fn metadata_log_contents(host: &Host, dir: &Path, while_running: WhileRunning) -> LogContents {
    // If the disk hangs, the read reports that.
    if unless_hung(dir, Path::is_dir) == Some(false) {
        return LogContents::Absent;
    }
    let known = host.topics().inspected.as_ref();
    let result = match (known.filter(|known| known.path == dir), &host.broker_state, while_running) {
        (Some(known), ..) => known.result.clone(),
        (None, HostBrokerState::Running { .. }, WhileRunning::Skip) => return LogContents::BrokerRunning,
        (None, HostBrokerState::Unknown { .. }, WhileRunning::Skip) => return LogContents::BrokerStateUnknown,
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
    let voters = broker.list("controller.quorum.voters");
    let servers = broker.list("controller.quorum.bootstrap.servers");
    let own_listeners = [broker.list("listeners"), broker.list("advertised.listeners")].concat();
    Some(QuorumConfig {
        is_broker,
        is_controller,
        static_voters: voters.iter().filter_map(|voter| voter.split_once('@')?.0.trim().parse().ok()).collect(),
        bootstrap_servers: servers.len(),
        bootstraps_from_itself: matches!(servers[..], [server] if may_be_own(server, &own_listeners)),
    })
}

/// Returns whether `server` may be one of `listeners`. A host has many names, so only ports are
/// compared: taking a node for the only voter is the cautious mistake.
fn may_be_own(server: &str, listeners: &[&str]) -> bool {
    let port = |address: &str| address.rsplit_once(':')?.1.parse::<u16>().ok();
    listeners.iter().any(|listener| port(listener) == port(server))
}
