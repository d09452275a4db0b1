//! Advises on a log dir whose disk failed: which partitions it held, which have no other copy, and what to do before
//! and after startup.
//!
//! An *evacuation* (`krescue evacuate`) copies the disk's partitions to other log dirs. It is reported as unfinished
//! while partitions are not copied, a copy has unread bytes that await a salvage, or the disk is still in `log.dirs`. A
//! change of `log.dirs` is given in the broker's own paths, which in a container differ from those of the host.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::access::chown_owner;
use super::facts::{LogDirFacts, MetadataStore, PartitionFacts, StartupFacts};
use super::fixes::stamp;
use super::identity::{common_value, format_command};
use super::problem::{Problem, ProblemKind, StartupEffect, dir_failure_effect, effect_text};
use super::stop::metadata_age_text;
use crate::format::file_name::DirName;
use crate::format::quantity::{counted, size_text};
use crate::log::{FindingCode, Severity};
use crate::plan::FileStamp;
use crate::plan::evacuation::{MAP_SUFFIX, evacuation_command, is_copy, marker_name, unsalvaged_segments};
use crate::terms::{CommandLine, KafkaVersion, Placeholder, TopicPartition, Uuid, shell};

/// The assumed rate at which replicas are refetched, in bytes per second.
const FETCH_RATE: u64 = 100_000_000;
/// Releases below this one always recreate the leader partitions of a failed dir in another dir. 4.4.0 does so if the
/// dir fails during startup.
const RECREATES_BELOW: KafkaVersion = KafkaVersion::new(4, 1, 0);

/// A partition that had a replica on the failed disk.
struct LostPartition {
    partition: TopicPartition,
    peers_in_sync: Vec<i32>,
    /// The size in bytes, if the dir can still be listed.
    bytes: Option<u64>,
}

/// Returns the directory id from `meta.properties`, or else the only assigned id that no other dir has.
fn failed_directory_id(facts: &StartupFacts, failed: &LogDirFacts, node: i32) -> Option<Uuid> {
    if let Some(id) = failed.directory_id() {
        return Some(id);
    }
    let others = facts.dirs.iter().filter(|dir| dir.path != failed.path);
    let others: BTreeSet<Uuid> = others.filter_map(LogDirFacts::directory_id).collect();
    let image = facts.image.as_ref()?;
    // A failed dir is dropped from the broker's registration, but partitions stay assigned to its id. Kafka's reserved
    // ids stand for unassigned, lost and migrating dirs.
    let partitions = image.topics().flat_map(|(_, topic)| topic.partitions.values());
    let ids = partitions.filter_map(|partition| partition.directory_of(node));
    common_value(ids.filter(|id| !others.contains(id) && !id.is_reserved()))
}

/// Returns the findings and next steps for the failed log dir `path`, in order. They give the settings in the
/// broker's own paths.
///
/// # Errors
///
/// Returns a message if `path` is not a log dir or the node id is unknown.
pub(crate) fn failed_dir_problems(
    facts: &StartupFacts,
    path: &Path,
    view: &BrokerView,
) -> Result<Vec<Problem>, String> {
    let failed = facts.dirs.iter().find(|dir| dir.path == path);
    let failed = failed.ok_or_else(|| format!("{} is not in log.dirs", path.display()))?;
    let node = facts.config.node_id.ok_or("the broker's node.id is unknown")?;
    let lost = lost_partitions(facts, failed, node);
    let mut problems = report_lost(facts, failed, lost.as_deref());
    problems.push(removal_step(facts, failed, view));
    problems.push(replacement_steps(facts, failed, view));
    problems.extend(lost.map(|lost| duplicates_warning(facts, &lost)));
    let with_location = |problem: Problem| problem.dir(path).kind(ProblemKind::Other("failed_disk"));
    Ok(problems.into_iter().map(with_location).collect())
}

/// Returns a one-line verdict on whether the partitions of a failed dir have other copies.
///
/// The metadata of a stopped broker is as old as its stop. So `is_copied` must confirm each copy that it lists.
pub(crate) fn failed_dir_verdict(
    facts: &StartupFacts,
    path: &Path,
    is_copied: impl Fn(&TopicPartition) -> bool,
) -> String {
    let failed = facts.dirs.iter().find(|dir| dir.path == path);
    let Some(lost) = failed.and_then(|failed| lost_partitions(facts, failed, facts.config.node_id?)) else {
        return "UNKNOWN what was on the disk. Keep it, because it may hold the only copy of some partitions."
            .to_owned();
    };
    let sole_copies = lost.iter().filter(|lost| lost.peers_in_sync.is_empty()).count();
    if sole_copies > 0 {
        let partitions = counted(sole_copies, "partition");
        return format!("KEEP THE DISK: it holds the only in-sync replica of {partitions}. Save the data first.");
    }
    if facts.config.metadata == MetadataStore::OnlyThisNode && facts.config.metadata_dir.as_deref() == Some(path) {
        return "KEEP THE DISK: it holds the metadata log of the only voter. Save it first.".to_owned();
    }
    let unconfirmed = lost.iter().filter(|lost| !is_copied(&lost.partition)).count();
    if unconfirmed > 0 {
        return format!(
            "UNKNOWN whether data is at risk: no running broker is known to have {} in sync. \
             Keep the disk until one has.",
            counted(unconfirmed, "partition")
        );
    }
    "NO DATA AT RISK: every partition on the disk has another in-sync replica.".to_owned()
}

/// Returns the partitions that the metadata places on the `failed` dir, or `None` if the metadata or the dir's id is
/// unknown.
fn lost_partitions(facts: &StartupFacts, failed: &LogDirFacts, node: i32) -> Option<Vec<LostPartition>> {
    let image = facts.image.as_ref()?;
    let id = failed_directory_id(facts, failed, node)?;
    let others = facts.dirs.iter().filter(|dir| dir.path != failed.path);
    // An empty log may be one that the broker recreated when the dir failed.
    let elsewhere: BTreeSet<&str> =
        others.flat_map(LogDirFacts::logs).filter(|log| log.bytes() > 0).map(|log| log.dir_name.as_str()).collect();
    let by_name: HashMap<&str, _> = failed.partitions.iter().map(|log| (log.dir_name.as_str(), log)).collect();
    let mut lost = Vec::new();
    for (name, topic) in image.topics() {
        for (number, state) in topic.partitions.numbered() {
            if !state.replicas.contains(&node) {
                continue;
            }
            let partition = TopicPartition::new(name, *number);
            let dir_name = partition.to_string();
            let on_disk = by_name.get(dir_name.as_str()).copied();
            let was_here = match state.directory_of(node) {
                Some(assigned) if !assigned.is_reserved() => assigned == id,
                // If the metadata assigns no dir, a partition that is in no other dir was on this one.
                _ => on_disk.is_some() || !elsewhere.contains(dir_name.as_str()),
            };
            if was_here {
                let peers_in_sync = state.isr.iter().copied().filter(|id| *id != node).collect();
                lost.push(LostPartition { partition, peers_in_sync, bytes: on_disk.map(PartitionFacts::bytes) });
            }
        }
    }
    Some(lost)
}

/// Reports each partition whose only in-sync copy was on the disk, and how long refetching the others takes.
fn report_lost(facts: &StartupFacts, failed: &LogDirFacts, lost: Option<&[LostPartition]>) -> Vec<Problem> {
    let Some(lost) = lost else {
        let text = "It is unknown which partitions were on this disk: this host has no readable metadata log.";
        let next = "Run kafka-log-dirs.sh --describe against the running cluster to list this broker's partitions.";
        return vec![Problem::warning(FindingCode::FailedDisk, text).next(next)];
    };
    let mut problems = Vec::new();
    let (sole_copies, replicated): (Vec<&LostPartition>, Vec<&LostPartition>) =
        lost.iter().partition(|lost| lost.peers_in_sync.is_empty());
    for lost in &sole_copies {
        let bytes = lost.bytes.map_or_else(|| "size unknown".to_owned(), size_text);
        let name = lost.partition.to_string();
        let text = format!("This disk holds the only complete copy of {name} ({bytes}): no other replica was in sync.");
        let evacuate = CommandLine::evacuate().dir(&failed.path).to(Placeholder::Dir);
        let next = format!("Copy it off the disk before you try anything else: {evacuate}");
        let problem = Problem::new(FindingCode::FailedDisk, StartupEffect::Nothing, text);
        problems.push(problem.severity(Severity::Loss).partition(&name).next(next));
    }
    let bytes: Option<u64> = replicated.iter().map(|lost| lost.bytes).sum();
    let fetch_time = match bytes {
        Some(bytes) => format!(
            "about {} min for {} at {} MB/s",
            bytes / FETCH_RATE / 60 + 1,
            size_text(bytes),
            FETCH_RATE / 1_000_000
        ),
        None => format!(
            "about 1 min per {} GB. The sizes cannot be read here; get them from the other \
             brokers: {}",
            FETCH_RATE * 60 / 1_000_000_000,
            sizes_command(&replicated)
        ),
    };
    let age = facts.image.as_ref().map_or_else(String::new, |image| metadata_age_text(image.timestamp, facts.now));
    let text = format!(
        "The disk held {}, {} without another in-sync replica ({age}). Refetching the rest takes {fetch_time}",
        counted(lost.len(), "partition"),
        sole_copies.len()
    );
    problems.push(Problem::warning(FindingCode::FailedDisk, text));
    problems
}

/// Returns the command that queries the in-sync brokers for the sizes of their replicas.
fn sizes_command(replicated: &[&LostPartition]) -> String {
    let peers: BTreeSet<i32> = replicated.iter().flat_map(|lost| &lost.peers_in_sync).copied().collect();
    let peers: Vec<String> = peers.iter().map(ToString::to_string).collect();
    format!("kafka-log-dirs.sh --bootstrap-server HOST:PORT --describe --broker-list {}", peers.join(","))
}

/// Returns the configuration change that removes the dir before startup.
fn removal_step(facts: &StartupFacts, failed: &LogDirFacts, view: &BrokerView) -> Problem {
    let config = &facts.config;
    let others = facts.dirs.iter().filter(|dir| dir.has_logs && dir.path != failed.path);
    let remaining: Vec<String> = others.map(|dir| dir.path.display().to_string()).collect();
    let file = config.file.as_ref().map_or_else(|| "server.properties".to_owned(), |file| file.display().to_string());
    let held_metadata_log = config.metadata_dir.as_deref() == Some(&failed.path);
    let is_in_container = !view.mounts.is_empty();
    let mut next = if is_in_container {
        let log_dirs = remaining.iter().map(Path::new);
        let metadata_dir = if held_metadata_log { log_dirs.clone().next() } else { None };
        view.config_change((config.file.as_deref(), config.log_dirs_line), log_dirs, metadata_dir)
    } else if held_metadata_log {
        let metadata_dir = remaining.first().map_or("ANOTHER_DIR", String::as_str);
        format!("In {file}, set metadata.log.dir={metadata_dir} and log.dirs={}.", remaining.join(","))
    } else {
        let line = config.log_dirs_line.map_or_else(String::new, |line| format!(" line {line}"));
        format!("Before you start the broker, edit {file}{line}: log.dirs={}", remaining.join(","))
    };
    let at_startup = dir_failure_effect(facts, &failed.path);
    let text = if held_metadata_log {
        next.push_str(" A controller refetches its log from the other controllers. A sole controller needs a backup.");
        "The disk also held the metadata log. The broker will not start without it.".to_owned()
    } else {
        format!("As long as this dir is in log.dirs, {}.", effect_text(at_startup))
    };
    Problem::new(FindingCode::FailedDisk, at_startup, text).severity(Severity::Warning).next(next)
}

fn replacement_steps(facts: &StartupFacts, failed: &LogDirFacts, view: &BrokerView) -> Problem {
    let user = facts.user.as_ref().map_or_else(|| "BROKER_USER".to_owned(), |user| shell::quote(&user.name));
    let owner = chown_owner(facts.user.as_ref());
    let path = shell::quote(&failed.path);
    let broker_path = shell::quote(view.broker_path(&failed.path));
    if !facts.config.is_kraft() {
        let text = "To replace the disk, make a file system and mount it at the same place. \
                    ZooKeeper mode has no format step.";
        return Problem::new(FindingCode::FailedDisk, StartupEffect::Nothing, text).next(format!(
            "Run mkdir -p {path} && chown {owner} {path}, put {broker_path} back into log.dirs and start the broker. \
                 It fetches the partitions that are assigned to it."
        ));
    }
    let text = format!(
        "To replace the disk, make a file system, mount it at the same place, then run: {}",
        format_command(facts)
    );
    Problem::new(FindingCode::FailedDisk, StartupEffect::Nothing, text).next(format!(
        "Run mkdir -p {path} && chown {owner} {path}, and put {broker_path} back into log.dirs. \
         Format as {user}; dirs that are already formatted are not changed. Mount by UUID in \
         fstab and start the broker. It fetches the partitions that are assigned to it."
    ))
}

/// Warns that the broker recreates partitions elsewhere, which conflicts with the old disk if it returns.
fn duplicates_warning(facts: &StartupFacts, lost: &[LostPartition]) -> Problem {
    let creates = if facts.version < RECREATES_BELOW { "creates" } else { "may create" };
    let sole_copies = lost.iter().filter(|lost| lost.peers_in_sync.is_empty()).count();
    let text = format!(
        "Kafka {} {creates} empty copies of a failed dir's leader partitions in another log dir \
         ({} without another replica). When the old disk is back, startup fails with \"Duplicate \
         log directories\".",
        facts.version,
        counted(sole_copies, "partition")
    );
    Problem::new(FindingCode::FailedDisk, StartupEffect::Exits, text).severity(Severity::Warning).next(format!(
        "Keep the copy on the old disk if nothing was written to the new one. {} shows which copy is empty, and --fix \
         renames it to -stray.",
        CommandLine::preflight()
    ))
}

/// A log dir that is still in use although some of its partitions were evacuated.
pub(crate) struct EvacuationProgress<'a> {
    pub(crate) source: &'a LogDirFacts,
    pub(crate) targets: Vec<&'a Path>,
    /// The names of the partition dirs with a copy, and of those without one.
    pub(crate) copied: BTreeSet<&'a str>,
    pub(crate) uncopied: Vec<&'a str>,
    /// The target that has the copy of the metadata log.
    metadata_dir: Option<&'a Path>,
}

fn stamps(log: &PartitionFacts) -> Vec<FileStamp> {
    log.entries.iter().map(stamp).collect()
}

pub(crate) fn evacuations_in_progress(facts: &StartupFacts) -> Vec<EvacuationProgress<'_>> {
    facts.dirs.iter().filter_map(|source| evacuation_progress(facts, source)).collect()
}

/// Returns which partitions of `source` have a matching copy, or `None` if none has. Marker files show the targets.
fn evacuation_progress<'a>(facts: &'a StartupFacts, source: &'a LogDirFacts) -> Option<EvacuationProgress<'a>> {
    let evacuated_at =
        |from: &LogDirFacts, to: &LogDirFacts| to.entry(&marker_name(&from.path)).map(|marker| marker.mtime_ns);
    // A replaced disk can have become the target of a later evacuation, so the newer marker gives the direction.
    let targets: Vec<_> =
        facts.dirs.iter().filter(|dir| evacuated_at(source, dir) > evacuated_at(dir, source)).collect();
    if targets.is_empty() {
        return None;
    }
    let mut copies: HashMap<&str, (&'a Path, &'a PartitionFacts)> = HashMap::new();
    for &target in &targets {
        copies.extend(target.partitions.iter().map(|log| (log.dir_name.as_str(), (target.path.as_path(), log))));
    }
    let mut progress = EvacuationProgress {
        source,
        targets: targets.iter().map(|target| target.path.as_path()).collect(),
        copied: BTreeSet::new(),
        uncopied: Vec::new(),
        metadata_dir: None,
    };
    for log in &source.partitions {
        let name = log.dir_name.as_str();
        let is_same = |copy| log.list_error.is_none() && is_copy(&stamps(log), &stamps(copy));
        match copies.get(name).filter(|(_, copy)| is_same(copy)) {
            Some((dir, _)) => {
                progress.copied.insert(name);
                progress.metadata_dir = progress.metadata_dir.or(log.is_metadata_log().then_some(*dir));
            }
            None if matches!(log.parsed_name, DirName::Normal(_)) => progress.uncopied.push(name),
            None => {}
        }
    }
    (!progress.copied.is_empty()).then_some(progress)
}

/// Rewrites the advice for each evacuated log dir in the broker's own paths. `check_evacuations` cannot, because it
/// does not know a container's mounts.
pub(crate) fn use_broker_paths_in_advice(facts: &StartupFacts, view: &BrokerView, problems: &mut [Problem]) {
    let is_of_log_dir = |problem: &Problem| problem.kind == ProblemKind::Evacuation && problem.partition.is_none();
    for problem in problems.iter_mut().filter(|problem| is_of_log_dir(problem)) {
        let sources = evacuations_in_progress(facts);
        if let Some(found) = sources.iter().find(|evacuated| Some(&evacuated.source.path) == problem.dir.as_ref()) {
            problem.finding = still_in_use_problem(facts, found, view).finding;
        }
    }
}

/// Reports each evacuated log dir that is still in use, and each copy that waits for its salvage.
pub(super) fn check_evacuations(facts: &StartupFacts) -> Vec<Problem> {
    let sources = evacuations_in_progress(facts);
    let mut problems: Vec<_> =
        sources.iter().map(|source| still_in_use_problem(facts, source, &BrokerView::default())).collect();
    for dir in &facts.dirs {
        // An evacuation leaves a map of the bytes that it could not read beside the file.
        let has_unread_bytes = |log: &&PartitionFacts| log.entries.iter().any(|file| file.name.ends_with(MAP_SUFFIX));
        let logs = dir.logs().filter(|log| matches!(log.parsed_name, DirName::Normal(_)));
        for log in logs.filter(has_unread_bytes) {
            let next = format!("Run {}.", CommandLine::salvage().partition(&log.dir_name));
            problems.extend(unsalvaged_segments(&stamps(log)).map(|file| {
                let text = "This copy has zeros where the old disk could not be read. Kafka would truncate the \
                            partition there, or consumers would stop there.";
                let problem = Problem::new(FindingCode::Unreadable, StartupEffect::FailsLater, text).next(&next);
                problem.severity(Severity::Fatal).dir(&dir.path).partition(&log.dir_name).file(&file.name)
            }));
        }
    }
    problems
}

fn still_in_use_problem(facts: &StartupFacts, progress: &EvacuationProgress<'_>, view: &BrokerView) -> Problem {
    let source = &progress.source.path;
    let config = &facts.config;
    let others = facts.dirs.iter().filter(|dir| dir.has_logs && dir.path != *source);
    let remaining = others.map(|dir| dir.path.as_path());
    let change = view.config_change((config.file.as_deref(), config.log_dirs_line), remaining, progress.metadata_dir);
    let copied = counted(progress.copied.len(), "partition");
    let (text, next) = match progress.uncopied.first() {
        None => {
            (format!("This log dir was evacuated ({copied}), but the broker is still configured to use it."), change)
        }
        Some(first) => (
            format!(
                "The evacuation of this log dir is not finished. It has copied {copied}, and not {} (first: {first}).",
                counted(progress.uncopied.len(), "other")
            ),
            format!(
                "Run {} to copy the rest, or to see why that fails. To give the rest up: {change}",
                evacuation_command(source, progress.targets.iter().copied())
            ),
        ),
    };
    let effect = match &progress.source.volume {
        Some(volume) if volume.read_only => dir_failure_effect(facts, source),
        _ => StartupEffect::Exits,
    };
    Problem::new(FindingCode::DuplicatePartition, effect, text).dir(source).next(next)
}

/// How the broker sees this host. The default is that of a broker without a container.
#[derive(Debug, Default)]
pub(crate) struct BrokerView {
    /// Each directory of the container, with its place on the host.
    pub(crate) mounts: Vec<(PathBuf, PathBuf)>,
    /// The prefix of the variables from which the container writes its configuration at each start.
    pub(crate) settings_prefix: Option<&'static str>,
}

impl BrokerView {
    /// Returns the innermost mount point that has a path of this host, and the rest of the path.
    fn split_at_mount<'p>(&self, path: &'p Path) -> Option<(&PathBuf, &'p Path)> {
        let below = self.mounts.iter().filter_map(|(point, host)| Some((point, path.strip_prefix(host).ok()?)));
        below.min_by_key(|(_, rest)| rest.components().count())
    }

    fn container_path(&self, path: &Path) -> Option<PathBuf> {
        let (point, rest) = self.split_at_mount(path)?;
        Some(point.join(rest).components().collect())
    }

    /// Returns the path by which the broker knows a path of this host.
    pub(crate) fn broker_path(&self, path: &Path) -> PathBuf {
        self.container_path(path).unwrap_or_else(|| path.to_owned())
    }

    /// Returns a warning, after a space, if one of `log_dirs` is on no volume, but in the container's own `/`.
    pub(crate) fn recreation_warning(&self, log_dirs: &[impl AsRef<Path>]) -> &'static str {
        let mut mounts = log_dirs.iter().filter_map(|dir| self.split_at_mount(dir.as_ref()));
        if mounts.any(|(point, _)| point.parent().is_none()) {
            " First copy the log dirs to a volume: removing the container deletes those that are on none."
        } else {
            ""
        }
    }

    /// Returns the instruction that makes the broker use `log_dirs`, and the metadata log in `metadata_dir` if that
    /// moved. `file` is the broker's path of its configuration, and `line` is where that sets `log.dirs`.
    pub(crate) fn config_change<'a>(
        &self,
        (file, line): (Option<&Path>, Option<usize>),
        log_dirs: impl IntoIterator<Item = &'a Path>,
        metadata_dir: Option<&Path>,
    ) -> String {
        let log_dirs: Vec<&Path> = log_dirs.into_iter().collect();
        let setting = |key: &str, dirs: &[&Path]| {
            let dirs: Vec<_> = dirs.iter().map(|dir| self.broker_path(dir).display().to_string()).collect();
            let variable = |prefix: &str| format!("{prefix}{}", key.to_uppercase().replace('.', "_"));
            format!("{}={}", self.settings_prefix.map_or_else(|| key.to_owned(), variable), dirs.join(","))
        };
        let metadata = metadata_dir.map_or_else(String::new, |dir| setting("metadata.log.dir", &[dir]) + " and ");
        let change = metadata + &setting("log.dirs", &log_dirs);
        let file = file.map_or_else(|| "server.properties".to_owned(), shell::quote);
        let line = line.map_or_else(String::new, |line| format!(" (line {line})"));
        let step = match self.settings_prefix {
            Some(_) => format!(
                "Recreate the container with {change} and keep its volumes.{}",
                self.recreation_warning(&log_dirs)
            ),
            None if self.mounts.is_empty() => {
                return format!("In {file}{line}, set {change} before you start the broker.");
            }
            None => format!("In the broker's own {file}{line}, set {change} before you start the broker."),
        };
        let unmounted = log_dirs.iter().filter(|dir| self.container_path(dir).is_none());
        unmounted
            .fold(step, |text, dir| format!("{text} Mount {} in the container at the same path.", shell::quote(dir)))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::metadata::image_of;
    use crate::plan::preflight::facts::SmallFile;
    use crate::plan::preflight::testing::{facts, log, log_dir};

    /// Returns a broker with `t-0` (27 GB) on `/a` and a sole copy on `/b`. The metadata assigns no dirs.
    fn broker(isr: Vec<i32>) -> StartupFacts {
        let mut failed = log_dir("/a", false, vec![log("t-0", 0, &[27_000_000_000])]);
        let meta = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\ndirectory.id=yfNGtVMURdq3XsgDPNkbNA\n";
        failed.meta = SmallFile::Bytes(meta.into());
        let mut facts = facts(vec![failed, log_dir("/b", false, vec![log("u-0", 0, &[1])])]);
        facts.config.node_id = Some(1);
        facts.config.metadata = MetadataStore::Quorum;
        facts.image = Some(Arc::new(image_of(&[("t", isr), ("u", vec![1])])));
        facts
    }

    #[test]
    fn the_refetch_time_or_a_command_for_the_sizes_is_reported() {
        let reported = |facts: &StartupFacts| {
            failed_dir_problems(facts, Path::new("/a"), &BrokerView::default()).unwrap().remove(0).finding.text
        };
        let mut facts = broker(vec![1, 2, 3]);
        let text = reported(&facts);
        assert!(text.contains("about 5 min for 25.1 GiB at 100 MB/s"), "{text}");
        facts.dirs[0].partitions.clear();
        let text = reported(&facts);
        assert!(text.contains("--describe --broker-list 2,3"), "{text}");
    }

    #[test]
    fn a_recreated_empty_log_does_not_hide_a_sole_copy() {
        for (bytes, is_listed) in [(0, false), (5, true)] {
            let mut facts = broker(vec![1]);
            facts.dirs[0].partitions.retain(|_| is_listed);
            facts.dirs[1].partitions.push(log("t-0", 0, &[bytes]));
            assert!(
                failed_dir_verdict(&facts, Path::new("/a"), |_| true)
                    .starts_with("KEEP THE DISK: it holds the only in-sync replica of 1 ")
            );
        }
    }

    #[test]
    fn a_sole_copy_counts_though_the_metadata_names_no_dir_for_it() {
        let verdict = |isr| failed_dir_verdict(&broker(isr), Path::new("/a"), |_| true);
        assert!(verdict(vec![1]).starts_with("KEEP THE DISK: it holds the only in-sync replica of 1 "));
        assert!(verdict(vec![1, 2]).starts_with("NO DATA AT RISK"));
    }

    #[test]
    fn the_metadata_log_of_the_only_voter_is_a_sole_copy() {
        let mut facts = broker(vec![1, 2]);
        facts.config.metadata = MetadataStore::OnlyThisNode;
        facts.config.metadata_dir = Some("/a".into());
        assert!(failed_dir_verdict(&facts, Path::new("/a"), |_| true).starts_with("KEEP THE DISK"));
    }

    #[test]
    fn a_copy_that_only_old_metadata_lists_gives_no_all_clear() {
        assert!(failed_dir_verdict(&broker(vec![1, 2]), Path::new("/a"), |_| false).starts_with("UNKNOWN"));
    }
}
