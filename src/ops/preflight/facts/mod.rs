//! Collects the inputs of the preflight rules: the configuration, the broker's user, its log dirs and the host's
//! limits.

mod metadata;

use std::path::{Path, PathBuf};

use crate::disk::read_mounts;
use crate::engine::{Reading, StartupReadProgress, StartupReader};
use crate::format::file_name::{DirName, META_PROPERTIES};
use crate::host::ports::{controllers, has_role, listeners};
use crate::host::{Inspection, Presence};
use crate::log::{FindingCode, Severity};
use crate::observe::{
    Heap, heap_of, is_broker, max_map_count, mount_error, named_mounts, open_files_of, seconds_of, unit_setting,
};
use crate::ops::Context;
use crate::ops::cleanup::{add_catch_up, offline_problems};
use crate::ops::offline::accept::Acceptances;
use crate::ops::preflight::Ports;
use crate::ops::preflight::config::check_config;
use crate::ops::preflight::facts::metadata::configured_metadata_dir;
pub(crate) use crate::ops::preflight::facts::metadata::{WhileRunning, metadata_log_facts};
use crate::ops::preflight::zookeeper::zookeeper_problem;
use crate::plan::preflight::advise_evacuated_in;
use crate::plan::preflight::{
    ConfigFacts, ExpectedMount, Grace, HostFacts, Limit, LogDirFacts, MetadataStore, PartitionFacts, Problem,
    StartupEffect, StartupFacts, StartupUser, StopFacts, check_startup_with_metadata,
};
use crate::settings::{BrokerConfig, Source};
use crate::terms::KafkaVersion;

/// The default of `log.cleaner.dedupe.buffer.size`.
const DEDUPE_BUFFER: u64 = 128 << 20;

/// Collects the inputs of the preflight rules. It changes nothing.
pub fn startup_facts(context: &Context, inspection: &Inspection, ports: Ports) -> StartupFacts {
    startup_facts_with_progress(context, inspection, ports, &StartupReadProgress::default())
}

/// Works like [`startup_facts`]. `read` receives the progress, and can cancel the reading.
pub fn startup_facts_with_progress(
    context: &Context,
    inspection: &Inspection,
    ports: Ports,
    read: &StartupReadProgress,
) -> StartupFacts {
    let dirs = read_dirs(inspection, read);
    startup_facts_of_dirs(context, inspection, ports, dirs)
}

fn read_dirs(inspection: &Inspection, progress: &StartupReadProgress) -> Vec<LogDirFacts> {
    let reading = if inspection.skips_batches() { Reading::Structure } else { Reading::AsBoot };
    let config_of = inspection.topics.lookup();
    let reader = StartupReader {
        is_compacted: &|topic| config_of(topic).compact,
        storage: inspection.disk(),
        reading,
        progress,
    };
    let log_dirs = &inspection.candidate.broker.log_dirs.value;
    reader.read(log_dirs, configured_metadata_dir(inspection).as_deref())
}

/// Works like [`startup_facts`], with log dirs that were read already.
pub(crate) fn startup_facts_of_dirs(
    context: &Context,
    inspection: &Inspection,
    ports: Ports,
    dirs: Vec<LogDirFacts>,
) -> StartupFacts {
    let broker = &inspection.candidate.broker;
    let ports = if inspection.launch.is_in_container() { Ports::Leave } else { ports };
    let metadata_dir = configured_metadata_dir(inspection).or_else(|| {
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
        && (inspection.version.version >= KafkaVersion::new(4, 0, 0)
            || metadata_dir.is_some() && broker.path.is_none()
            || has_kraft_dir());
    let root = Path::new("/");
    let unit = inspection.candidate.unit.as_deref();
    let heap = match (unit, inspection.candidate.pid) {
        (None, None) => Heap::of_session(),
        (unit, pid) => heap_of(root, unit, pid),
    };
    let mut image = inspection.topics.image.clone();
    if let (Some(image), Some(cluster), Some(id)) = (&mut image, inspection.cluster(), inspection.node_id()) {
        cluster.update_leaders(image, id);
    }
    StartupFacts {
        version: inspection.version.version,
        now: context.now,
        config: ConfigFacts {
            // The rules name this file in their advice.
            file: broker.path.as_ref().map(|it| inspection.launch.as_seen_by_broker(it)),
            ..config_facts(broker, metadata_dir, inspection.identity.node_id, is_kraft, ports)
        },
        user: user(root, unit, inspection.candidate.pid, &dirs),
        host: HostFacts {
            open_files: open_files(root, unit, inspection.candidate.pid),
            map_count: max_map_count(root),
            heap: heap.map(|heap| Limit { value: heap.bytes, source: heap.source }),
            mounts: mounts(root, &dirs),
            // Files that a demo writes get the time of the wall clock, not the demo's.
            clock: (!context.now_given && context.whose == crate::ops::DataOrigin::Broker).then_some(context.now),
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
    ports: Ports,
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
        ports: listeners(broker, ports),
        controllers: controllers(broker, ports),
        dedupe_buffer: dedupe_buffer(broker),
        is_dynamic_controller: is_dynamic_controller(broker),
    }
}

/// Checks whether the node is a controller whose quorum is not fixed by its configuration.
pub(crate) fn is_dynamic_controller(broker: &BrokerConfig) -> bool {
    has_role(broker, "controller")
        && (broker.properties.get("controller.quorum.voters")).is_none_or(|voters| voters.trim().is_empty())
}

fn user(root: &Path, unit: Option<&str>, pid: Option<u32>, dirs: &[LogDirFacts]) -> Option<StartupUser> {
    let owners = dirs.iter().filter_map(|dir| {
        let owner = dir.entry(META_PROPERTIES)?.access;
        Some((dir.path.join(META_PROPERTIES), owner.uid, owner.gid))
    });
    startup_user(root, unit, pid, owners)
}

/// Finds the user that the broker runs as: from the process, the unit, or the first of the `owners` of a
/// `meta.properties`, each with its path, user and group.
pub(crate) fn startup_user(
    root: &Path,
    unit: Option<&str>,
    pid: Option<u32>,
    mut owners: impl Iterator<Item = (PathBuf, u32, u32)>,
) -> Option<StartupUser> {
    use std::os::unix::fs::MetadataExt as _;
    let of_process = pid.and_then(|pid| {
        let stat = std::fs::metadata(root.join(format!("proc/{pid}"))).ok()?;
        Some(named_user(stat.uid(), format!("the user of process {pid}")))
    });
    let of_file = || {
        let (file, uid, gid) = owners.next()?;
        let mut user = named_user(uid, format!("the owner of {}", file.display()));
        if user.gids.is_empty() {
            user.gids.push(gid);
        }
        Some(user)
    };
    of_process.or_else(|| unit_user(root, unit?)).or_else(of_file)
}

/// Returns the user that `User=` of a unit names.
fn unit_user(root: &Path, unit: &str) -> Option<StartupUser> {
    let setting = unit_setting(root, unit, "User")?;
    let of_name = || Some(nix::unistd::User::from_name(&setting.value).ok()??.uid.as_raw());
    Some(named_user(setting.value.parse().ok().or_else(of_name)?, setting.source("User")))
}

fn named_user(uid: u32, source: String) -> StartupUser {
    let user = nix::unistd::User::from_uid(nix::unistd::Uid::from_raw(uid)).ok().flatten();
    let mut gids = Vec::new();
    if let Some(user) = &user {
        gids.push(user.gid.as_raw());
        let groups = std::ffi::CString::new(user.name.as_str())
            .ok()
            .and_then(|name| nix::unistd::getgrouplist(&name, user.gid).ok());
        gids.extend(groups.into_iter().flatten().map(nix::unistd::Gid::as_raw));
    }
    StartupUser { uid, gids, name: user.map_or_else(|| uid.to_string(), |user| user.name), source }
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
fn mounts(root: &Path, dirs: &[LogDirFacts]) -> Vec<ExpectedMount> {
    let present = read_mounts();
    let over_a_dir = |point: &Path| dirs.iter().any(|dir| dir.path.starts_with(point));
    named_mounts(root)
        .into_iter()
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

/// Runs all preflight rules. For a running broker, the problems apply to its next startup.
pub fn startup_problems(inspection: &Inspection, facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = next_startup_problems(inspection, facts);
    if let Some(how) = running_broker(inspection) {
        let text = format!("A second broker cannot start on these log dirs: {how}.");
        let problem = Problem::new(FindingCode::LockHeld, StartupEffect::Exits, text);
        let next = "Run krescue preflight --stop to check a shutdown. The other findings apply to the next startup.";
        problems.insert(0, problem.severity(Severity::Warning).next(next));
    }
    problems
}

/// Works like [`startup_problems`], but a running broker is no problem: it stops before it starts again.
pub(crate) fn next_startup_problems(inspection: &Inspection, facts: &StartupFacts) -> Vec<Problem> {
    let metadata = metadata_log_facts(inspection, facts, WhileRunning::Skip);
    let mut problems = check_startup_with_metadata(facts, &metadata);
    advise_evacuated_in(facts, &inspection.launch.view(), &mut problems);
    add_catch_up(inspection, facts, &mut problems);
    problems.extend(metadata::retention_problem(facts));
    problems.extend(zookeeper_problem(inspection));
    check_config(inspection, facts, &mut problems);
    inspection.mark_unknown(&mut problems);
    Acceptances::settle(facts, &mut problems);
    super::failing_disk::add_checkpoint_fixes(facts, &mut problems);
    inspection.withhold_fixes(&mut problems);
    super::failing_disk::summarize(facts, &mut problems);
    super::container::add_container_advice(inspection, &mut problems);
    let holders = inspection.holders();
    for problem in problems.iter_mut().filter(|it| it.fixes.is_empty()) {
        let name = problem.partition.as_deref().map(DirName::parse);
        if let Some(DirName::Normal(partition)) = &name {
            (problem.finding).advise_other_replicas(|| holders(partition).others);
        }
    }
    if running_broker(inspection).is_some() {
        problems.retain(|problem| problem.finding.code != FindingCode::LockHeld);
        problems.splice(0..0, offline_problems(inspection, facts));
    }
    problems
}

/// Returns the evidence that the broker is running, unless another kind of process holds the lock.
pub(crate) fn running_broker(inspection: &Inspection) -> Option<&str> {
    let Presence::Running { how, pid, locked } = &inspection.presence else {
        return None;
    };
    (locked.is_empty() || pid.is_none_or(may_be_broker)).then_some(how)
}

/// Checks whether a process is a broker, or its command line is hidden. Any other holder of the lock prevents startup.
fn may_be_broker(pid: u32) -> bool {
    let proc = Path::new("/proc");
    let line = std::fs::read(proc.join(format!("{pid}/cmdline")));
    is_broker(proc, pid) || line.map_or(true, |line| line.is_empty())
}

/// Collects the settings and host state that a shutdown depends on.
pub(crate) fn stop_facts(inspection: &Inspection) -> StopFacts {
    let root = Path::new("/");
    let unit = inspection.candidate.unit.as_deref();
    let pid = inspection.presence.pid().or(inspection.candidate.pid);
    let cgroup =
        pid.and_then(|pid| std::fs::read_to_string(root.join(format!("proc/{pid}/cgroup"))).ok()).unwrap_or_default();
    let in_container = ["kubepods", "docker", "containerd", "libpod", "crio"].iter().any(|word| cgroup.contains(word));
    let setting = |key: &str| unit.and_then(|unit| unit_setting(root, unit, key));
    let timeout = setting("TimeoutStopSec").or_else(|| setting("TimeoutSec"));
    let kills = setting("SendSIGKILL")
        .is_none_or(|kills| !["no", "false", "off", "0"].contains(&kills.value.to_ascii_lowercase().as_str()));
    let limited = timeout.as_ref().map(|timeout| seconds_of(&timeout.value));
    let grace = match (unit, timeout, limited) {
        (Some(_), _, _) if !kills => Grace::Unlimited("the unit sets SendSIGKILL=no".to_owned()),
        (_, Some(timeout), Some(Some(seconds))) => Grace::Seconds { seconds, source: timeout.source("TimeoutStopSec") },
        (_, Some(timeout), _) => {
            let source = timeout.source("TimeoutStopSec");
            Grace::Unlimited(format!("there is no timeout ({source})"))
        }
        _ if in_container => Grace::Container,
        (Some(unit), None, _) => Grace::Seconds {
            seconds: SYSTEMD_STOP_S,
            source: format!("systemd's default, as {unit} sets no TimeoutStopSec="),
        },
        (None, None, _) => Grace::Unlimited("no systemd unit is known to stop the broker".to_owned()),
    };
    let plain = &inspection.candidate.broker.properties;
    StopFacts {
        grace,
        signal: setting("KillSignal").map(|signal| (signal.value.clone(), signal.source("KillSignal"))),
        controlled_shutdown: plain
            .get("controlled.shutdown.enable")
            .map(|enable| enable.trim().eq_ignore_ascii_case("true")),
        retry_keys: ["controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms"]
            .into_iter()
            .filter(|key| plain.contains_key(*key))
            .collect(),
        min_isr: plain.get("min.insync.replicas").and_then(|min| min.trim().parse().ok()),
        dirty_bytes: dirty_bytes(root),
        runs: inspection.presence.is_running(),
    }
}

/// `DefaultTimeoutStopSec=` of systemd, in seconds.
const SYSTEMD_STOP_S: u64 = 90;

/// Returns the size of the host's unwritten page cache in bytes.
fn dirty_bytes(root: &Path) -> Option<u64> {
    let text = std::fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("Dirty:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}
