//! Runs the preflight rules. Each is a pure function that takes facts about a broker's files and host, and returns the
//! problems that Kafka's next startup would meet.
//!
//! A plan or a scan has no facts about the host, so it runs only the rules about permissions and space.

use std::path::PathBuf;

use super::identity::{self, ClusterIdTrace, KnownIds};
use super::metadata_log::{MetadataLogFacts, check_metadata_log};
use super::problem::{Problem, ProblemKind};
use super::{
    ConfigFacts, HostFacts, LogDirFacts, SpaceNeed, StartupFacts, StartupUser, access, checkpoints, failed_disk, names,
    partitions, resources, space, volumes,
};
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::{KafkaVersion, Order, Timestamp};

/// Returns the problems of the metadata log alone, the worst first.
pub(crate) fn metadata_log_problems(facts: &StartupFacts, metadata: &MetadataLogFacts) -> Vec<Problem> {
    let mut problems = check_metadata_log(facts, metadata).problems;
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Returns the problems of all rules, worst first. Ties keep the order of the rules.
/// `space_needs` has what each volume needs for the startup and the followers' catch-up.
pub(crate) fn check_startup(
    facts: &StartupFacts,
    metadata: &MetadataLogFacts,
    space_needs: &[SpaceNeed],
    cluster_id_traces: &[ClusterIdTrace],
) -> Vec<Problem> {
    use ProblemKind::{Blocks, Evacuation, Other, UnfinishedCompaction};
    let metadata_check = check_metadata_log(facts, metadata);
    let known_ids = KnownIds { facts, metadata, traces: cluster_id_traces };
    // The names are values of the JSON output.
    let by_rule = [
        (Evacuation, failed_disk::check_evacuations(facts)),
        (UnfinishedCompaction, names::check_compaction_guards(facts)),
        (Other("inodes"), space::check_inodes(facts)),
        (Blocks, space_needs.iter().filter_map(|need| need.problem(facts)).collect()),
        (Other("owner"), access::check_permissions(facts)),
        (Other("open_files"), resources::check_open_files(facts)),
        (Other("map_count"), resources::check_map_count(facts)),
        (Other("heap"), resources::check_heap(facts)),
        (Other("not_a_file"), names::check_file_types(facts)),
        (Other("lock"), volumes::check_locks(facts)),
        (Other("mounts"), volumes::check_mounts(facts)),
        (Other("log_dir"), volumes::check_log_dirs(facts)),
        (Other("read_only"), volumes::check_read_only(facts)),
        (Other("meta_properties"), identity::check_meta_properties(&known_ids)),
        (Other("ids"), identity::check_ids(facts)),
        (Other("metadata_log"), metadata_check.problems),
        (Other("dir_names"), names::check_dir_names(facts)),
        (Other("file_names"), names::check_file_names(facts)),
        (Other("twice"), names::check_duplicates(facts)),
        (Other("leader_epochs"), checkpoints::check_epoch_checkpoints(facts)),
        (Other("partition_metadata"), partitions::check_partition_metadata(facts)),
        (Other("segments"), partitions::check_segments(facts)),
        (Other("checkpoints"), checkpoints::check_offset_checkpoints(facts)),
        (Other("ports"), resources::check_ports(facts)),
        (Other("controllers"), resources::check_controllers(facts)),
        (Other("stray"), metadata_check.strays),
        (Other("indexes"), partitions::check_indexes(facts)),
        (Other("leftovers"), partitions::check_stale_files(facts)),
        (Other("volumes"), volumes::check_mount_options(facts)),
    ];
    let mut problems = Vec::new();
    for (kind, found) in by_rule {
        problems.extend(found.into_iter().map(|problem| problem.kind(kind)));
    }
    problems.order_by_key(|problem| std::cmp::Reverse((problem.finding.severity, problem.at_startup)));
    problems
}

/// Checks only permissions, inodes and free blocks. Returns one finding for each log dir and check that fails the
/// startup.
pub(crate) fn startup_obstacles(
    dirs: Vec<LogDirFacts>,
    user: Option<StartupUser>,
    version: KafkaVersion,
) -> Vec<(PathBuf, Finding)> {
    let metadata_dir = dirs.iter().find(|dir| dir.metadata_log().is_some());
    let config = ConfigFacts { metadata_dir: metadata_dir.map(|dir| dir.path.clone()), ..ConfigFacts::default() };
    let facts =
        StartupFacts { version, now: Timestamp::NONE, config, user, host: HostFacts::default(), dirs, image: None };
    let mut obstacles = Vec::new();
    for problems in [access::check_permissions(&facts), space::check_inodes(&facts), space::check_blocks(&facts)] {
        obstacles.extend(facts.dirs.iter().filter_map(|dir| Some((dir.path.clone(), fatal_finding(&problems, dir)?))));
    }
    obstacles
}

/// Sums up the fatal `problems` of `dir` in one finding: the first one, and the number of the others.
fn fatal_finding(problems: &[Problem], dir: &LogDirFacts) -> Option<Finding> {
    let in_dir = problems.iter().filter(|problem| problem.dir.as_ref() == Some(&dir.path));
    let mut fatal = in_dir.filter(|problem| problem.finding.severity == Severity::Fatal);
    let first = fatal.next()?;
    let others = match fatal.count() {
        0 => String::new(),
        more => format!(" The same holds for {}.", counted(more, "other partition")),
    };
    let file = match (&first.partition, &first.finding.file) {
        (Some(partition), Some(file)) => Some(format!("{partition}/{file}")),
        (_, file) => file.clone(),
    };
    let text = format!("{}{others}", first.finding.text);
    Some(Finding { code: FindingCode::LogDir, file, text, ..first.finding.clone() })
}
