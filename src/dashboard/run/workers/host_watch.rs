//! Notices changes on the host after which the broker must be opened and listed again. `run::refresh` compares two
//! `HostFingerprint` or two `RuleDigest` values for that. A *candidate* is a broker that was found on this host.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::disk::{Volume, unless_hung};
use crate::host::{BrokerCandidate, Host, find_candidates};
use crate::log::{FindingCode, Severity};
use crate::ops::Context;
use crate::ops::check::check_rules;
use crate::plan::preflight::{Problem, ProblemKind};
use crate::present::startup::last_stop::LastStop;

/// A cheap summary of the configuration and the log dirs, which changes when they do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HostFingerprint {
    dir_hashes: Vec<Option<DirHashes>>,
    /// The mtimes of the configuration and the log dirs. A startup or another krescue changes them.
    times: Vec<Option<SystemTime>>,
    /// The newest mtime of the partition dirs in each log dir. It shows a segment that was added or deleted by hand.
    partition_times: Vec<Option<SystemTime>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct DirHashes {
    /// Its mount, owner and mode.
    disk: u64,
    /// The names of its partitions. A running broker changes them only with its topics.
    partitions: u64,
}

impl HostFingerprint {
    /// Reads the host. It skips the partition dirs of a running broker, which change all the time.
    pub(crate) fn read(candidate: &BrokerCandidate, is_running: bool) -> Self {
        let broker = &candidate.broker;
        let dirs = &broker.log_dirs.value;
        let time = |path: &PathBuf| unless_hung(path, |path| path.metadata().ok()?.modified().ok())?;
        Self {
            dir_hashes: dirs.iter().map(|dir| unless_hung(dir, dir_hashes)?).collect(),
            times: dirs.iter().chain(&broker.path).map(time).collect(),
            partition_times: if is_running {
                Vec::new()
            } else {
                dirs.iter().map(|dir| unless_hung(dir, newest_partition_mtime)?).collect()
            },
        }
    }

    pub(crate) fn has_same_disks(&self, other: &Self) -> bool {
        let disk = |dir: &Option<DirHashes>| dir.map(|hashes| hashes.disk);
        self.dir_hashes.iter().map(disk).eq(other.dir_hashes.iter().map(disk))
    }

    /// Checks for a change. A running broker changes mtimes all the time, so they count only for a stopped one.
    pub(crate) fn differs_from(&self, other: &Self, is_running: bool) -> bool {
        let has_other_times = self.times != other.times || self.partition_times != other.partition_times;
        self.dir_hashes != other.dir_hashes || (!is_running && has_other_times)
    }
}

fn newest_partition_mtime(dir: &Path) -> Option<SystemTime> {
    /// A larger log dir costs too much for each poll.
    const MAX_ENTRIES: usize = 2_000;
    let entries: Vec<_> = std::fs::read_dir(dir).ok()?.flatten().take(MAX_ENTRIES + 1).collect();
    if entries.len() > MAX_ENTRIES {
        return None;
    }
    entries.iter().filter_map(|entry| entry.metadata().ok().filter(std::fs::Metadata::is_dir)?.modified().ok()).max()
}

fn dir_hashes(dir: &Path) -> Option<DirHashes> {
    let meta = dir.metadata().ok()?;
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let partitions = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let mut names: Vec<_> = partitions.map(|entry| entry.file_name()).collect();
    names.sort_unstable();
    let is_read_only = Volume::of(dir).ok().map(|volume| volume.read_only);
    let mut hasher = DefaultHasher::new();
    (meta.dev(), meta.ino(), meta.uid(), meta.mode(), is_read_only).hash(&mut hasher);
    let disk = hasher.finish();
    names.hash(&mut hasher);
    Some(DirHashes { disk, partitions: hasher.finish() })
}

/// What the preflight rules found, without the numbers that change by themselves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RuleDigest {
    /// The code, the severity, the log dir and the partition or text of each problem.
    problems: Vec<(FindingCode, Severity, Option<PathBuf>, Option<String>)>,
    last_stop: Option<LastStop>,
}

impl RuleDigest {
    pub(crate) fn expects_restart(&self) -> bool {
        self.last_stop.as_ref().is_some_and(|stop| stop.series.is_restarting)
    }

    pub(crate) fn of(host: &Host) -> Self {
        let run = check_rules(host);
        let serious = run.problems.iter().filter(|problem| problem.finding.severity > Severity::Routine);
        let key = |problem: &Problem| {
            let finding = &problem.finding;
            // The problems of a systemd unit all have one code, so only their texts tell them apart.
            let is_of_unit = problem.kind == ProblemKind::Unit;
            let subject = if is_of_unit { Some(finding.text.clone()) } else { problem.partition.clone() };
            (finding.code, finding.severity, problem.dir.clone(), subject)
        };
        Self { problems: serious.map(key).collect(), last_stop: run.last_stop }
    }
}

/// Finds the broker `candidate` again, with its current configuration and process. A match has the same configuration
/// file, or the same log dirs if that file is gone. Without a match the old candidate stays, because a command line
/// that is no longer visible may have changed its settings.
pub(super) fn find_candidate_again(context: &Context, candidate: BrokerCandidate) -> BrokerCandidate {
    let is_same = |other: &BrokerCandidate| {
        let has_same_dirs = other.real_log_dirs() == candidate.real_log_dirs();
        let has_started = other.pid.is_some() && has_same_dirs;
        let is_same_process = (other.pid, &other.unit) == (candidate.pid, &candidate.unit);
        // A container takes its configuration with it, and one that is derived from its variables is no file.
        let is_no_file = |path: &PathBuf| !path.exists();
        let is_replaced =
            has_same_dirs && (candidate.broker.path.iter().all(is_no_file) || other.broker.path.iter().any(is_no_file));
        let has_same_file = other.broker.path == candidate.broker.path;
        is_replaced || has_same_file && (has_started || is_same_process)
    };
    let mut found: Vec<BrokerCandidate> =
        find_candidates(context).into_iter().flat_map(|discovery| discovery.candidates).collect();
    if let Some(same) = found.iter().position(is_same) {
        return found.swap_remove(same);
    }
    // A recreated container can have a new volume too. It is then known by its node id, unless another node has that.
    let is_removed = candidate.broker.path.as_ref().is_some_and(|path| !path.exists());
    let id = |node: &BrokerCandidate| node.broker.node_id.as_ref().map(|id| id.value);
    found.retain(|other| other.pid.is_some() && id(other).is_some() && id(other) == id(&candidate));
    match found.pop() {
        Some(successor) if is_removed && found.is_empty() && successor.container_name().is_some() => successor,
        _ => candidate,
    }
}
