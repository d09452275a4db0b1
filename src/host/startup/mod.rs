//! Collects the inputs of the preflight rules: the configuration, the broker's user, its log dirs and the host's
//! limits.

mod metadata;
mod user;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use self::metadata::configured_metadata_dir;
pub(crate) use self::metadata::metadata_log_facts;
use super::ports::Ports;
use super::reads::lock;
use crate::client::Address;
use crate::disk::read_mounts;
use crate::engine::{Reading, StartupReader};
use crate::host::Host;
use crate::host::launch::Launch;
use crate::host::ports::{controllers, has_role, listeners};
use crate::observe::{
    Heap, NamedMount, heap_of, max_map_count, mount_error, named_mounts, open_files_of, unit_setting,
};

use crate::plan::preflight::LockFacts;
use crate::plan::preflight::{
    ConfigFacts, ExpectedMount, HostFacts, Limit, LogDirFacts, MetadataStore, PartitionFacts, StartupFacts,
};
use crate::settings::{BrokerConfig, Source};
use crate::terms::KafkaVersion;

/// The default of `log.cleaner.dedupe.buffer.size`.
const DEDUPE_BUFFER: u64 = 128 << 20;

impl Host {
    /// Returns the inputs of the preflight rules.
    pub(crate) fn startup(&self) -> Arc<StartupFacts> {
        let mut known = lock(&self.answers.startup);
        known.upgrade().unwrap_or_else(|| {
            let shared = if self.skips_batches() { None } else { lock(&self.reads.startup).upgrade() };
            let mut dirs = shared.map_or_else(|| self.read_dirs(), |facts| facts.dirs.clone());
            for dir in dirs.iter_mut().filter(|dir| self.assumes_stop && matches!(dir.lock, LockFacts::Held(_))) {
                dir.lock = LockFacts::Free;
            }
            let facts = Arc::new(self.startup_of_dirs(dirs, self.presence.is_down() && !self.assumes_stop));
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
    pub(crate) fn startup_of_dirs(&self, dirs: Vec<LogDirFacts>, checks_ports: bool) -> StartupFacts {
        let broker = &self.candidate.broker;
        let mut facts = without_ports(self, dirs);
        if checks_ports {
            let answers = &self.answers;
            let access = self.access;
            if !self.launch.is_in_container() {
                facts.config.ports.clone_from(answers.listeners.get_or_init(|| listeners(broker, access.listeners)));
            } else if is_dynamic_controller(broker) {
                // A container that is down has no name, so the node cannot be told from the other controllers.
                return facts;
            }
            facts.config.controllers = match access.controllers {
                Ports::Try => self.reads.controllers.get_or_init(|| controllers(broker, Ports::Try)).clone(),
                other => controllers(broker, other),
            };
            let refused = facts.config.controllers.iter().filter(|controller| controller.refused.is_some());
            if !refused
                .flat_map(|controller| Address::parse(&controller.address))
                .all(|address| self.launch.reaches_alike(&address))
            {
                facts.config.controllers.clear();
            }
        }
        facts
    }
}

fn without_ports(host: &Host, dirs: Vec<LogDirFacts>) -> StartupFacts {
    let context = host.context();
    let broker = &host.candidate.broker;
    let metadata_dir = configured_metadata_dir(host).or_else(|| {
        let holds = |dir: &&LogDirFacts| {
            let mut logs = dir.partitions.iter();
            logs.any(PartitionFacts::is_metadata_log)
        };
        dirs.iter().find(holds).map(|dir| dir.path.clone())
    });
    // Without a configuration, `meta.properties` shows the mode: it has version 0 in ZooKeeper mode.
    let has_kraft_dir = || dirs.iter().any(LogDirFacts::is_kraft);
    let has_roles = !broker.process_roles.as_deref().unwrap_or_default().is_empty();
    let uses_zookeeper = !has_roles && broker.properties.contains_key("zookeeper.connect");
    let is_kraft = !uses_zookeeper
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
        config: ConfigFacts {
            // The rules name this file in their advice.
            file: broker.path.as_ref().map(|path| host.launch.as_seen_by_broker(path)),
            ..config_facts(broker, metadata_dir, host.identity.node_id, is_kraft)
        },
        user: host.broker_user().cloned(),
        host: HostFacts {
            open_files: open_files(root, unit, host.candidate.pid),
            map_count: max_map_count(root),
            heap: heap.map(|heap| Limit { value: heap.bytes, source: heap.source }),
            mounts: mounts(root, &host.launch, &dirs),
            // Files that a demo writes get the time of the wall clock, not the demo's.
            clock: (!context.now_given && context.whose == crate::context::DataOrigin::Broker).then_some(context.now),
        },
        dirs,
        image,
    }
}

/// Returns the bytes of heap that the log cleaner allocates at startup. Returns `None` if it is disabled or the size is
/// invalid.
fn dedupe_buffer(broker: &BrokerConfig) -> Option<u64> {
    let of = |key: &str| broker.properties.get(key).map(|value| value.trim());
    let is_off = of("log.cleaner.enable").is_some_and(|on| on.eq_ignore_ascii_case("false"));
    let buffer = || match of("log.cleaner.dedupe.buffer.size") {
        Some(bytes) => bytes.parse().ok(),
        None => Some(DEDUPE_BUFFER),
    };
    if is_off { None } else { buffer() }
}

fn config_facts(
    broker: &BrokerConfig,
    metadata_dir: Option<PathBuf>,
    stored_node_id: Option<i32>,
    is_kraft: bool,
) -> ConfigFacts {
    let roles = broker.process_roles.as_deref().unwrap_or_default();
    let voters = broker
        .properties
        .get("controller.quorum.voters")
        .or_else(|| broker.properties.get("controller.quorum.bootstrap.servers"))
        .map_or(0, |voters| voters.split(',').count());
    ConfigFacts {
        file: broker.path.clone(),
        node_id: broker.node_id.as_ref().map(|id| id.value).or(stored_node_id),
        metadata: if has_role(broker, "controller") && voters <= 1 {
            MetadataStore::HereAlone
        } else if !roles.is_empty() || is_kraft {
            MetadataStore::Quorum
        } else {
            MetadataStore::ZooKeeper
        },
        metadata_dir,
        log_dirs_line: match &broker.log_dirs.source {
            Source::File { line, .. } => Some(*line),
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
        && (broker.properties.get("controller.quorum.voters")).is_none_or(|voters| voters.trim().is_empty())
}

/// Finds the broker's limit on open files: from the process, the unit, or else krescue's own limit.
fn open_files(root: &Path, unit: Option<&str>, pid: Option<u32>) -> Option<Limit> {
    // If the process has ended, the unit still gives the limit.
    if let Some(pid) = pid
        && let Some(value) = open_files_of(root, pid)
    {
        return Some(Limit { value, source: format!("the limit of process {pid}") });
    }
    if let Some(unit) = unit {
        let setting = unit_setting(root, unit, "LimitNOFILE");
        return Some(match setting {
            Some(setting) => {
                // A JVM raises its soft limit to the hard one.
                let hard = setting.value.rsplit(':').next().unwrap_or_default();
                Limit {
                    value: match hard {
                        "infinity" => u64::MAX,
                        number => number.parse().ok()?,
                    },
                    source: setting.source("LimitNOFILE"),
                }
            }
            None => Limit { value: 524_288, source: format!("systemd's default, as {unit} sets no LimitNOFILE=") },
        });
    }
    Some(Limit {
        value: open_files_of(root, std::process::id())?,
        source: "the limit of this shell; the broker's may differ".to_owned(),
    })
}

/// Returns the mounts that the log dirs are expected to be on.
fn mounts(root: &Path, launch: &Launch, dirs: &[LogDirFacts]) -> Vec<ExpectedMount> {
    let present = read_mounts();
    let over_a_dir = |point: &Path| dirs.iter().any(|dir| dir.path.starts_with(point));
    let of_engine = launch.volumes_to_mount().map(|(name, point)| NamedMount {
        mount_point: point.to_owned(),
        source: name.to_owned(),
        told_by: "a volume of the container".to_owned(),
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
                told_by: mount.told_by,
                is_mounted,
            }
        })
        .collect()
}
