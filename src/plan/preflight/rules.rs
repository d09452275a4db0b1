//! Runs the preflight rules. Each is a pure function that takes facts about a broker's files and host, and returns the
//! problems that Kafka's next startup would meet.
//!
//! A plan or a scan has no facts about the host, so it runs only the rules about permissions and space.

use std::path::PathBuf;

use super::identity::{self, ClusterIdTrace, KnownIds};
use super::metadata_log::{MetadataLogFacts, check_metadata_log};
use super::problem::Problem;
use super::{
    ConfigFacts, HostFacts, LogDirFacts, StartupFacts, StartupUser, access, checkpoints, failed_disk, names,
    partitions, resources, space, volumes,
};
use crate::format::quantity::counted;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{ProblemKind, SpaceNeed};
use crate::terms::{KafkaVersion, Order, Timestamp};

/// Returns the problems of the metadata log alone, the worst first.
pub(crate) fn metadata_log_problems(facts: &StartupFacts, metadata: &MetadataLogFacts) -> Vec<Problem> {
    let mut problems = check_metadata_log(facts, metadata).problems;
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Returns the problems of all rules, worst first. Ties keep the order of the rules. `needs` has the space that each
/// volume needs for the startup and the followers' catch-up.
pub(crate) fn check_startup(
    facts: &StartupFacts,
    metadata: &MetadataLogFacts,
    needs: &[SpaceNeed],
    traces: &[ClusterIdTrace],
) -> Vec<Problem> {
    use ProblemKind::{Blocks, Evacuation, Other, UnfinishedCompaction};
    let checked = check_metadata_log(facts, metadata);
    let by_rule = [
        (Evacuation, failed_disk::evacuation(facts)),
        (UnfinishedCompaction, names::compaction_guards(facts)),
        (Other("inodes"), space::inodes(facts)),
        (Blocks, needs.iter().filter_map(|need| need.problem(facts)).collect()),
        (Other("owner"), access::owner(facts)),
        (Other("open_files"), resources::open_files(facts)),
        (Other("map_count"), resources::map_count(facts)),
        (Other("heap"), resources::heap(facts)),
        (Other("not_a_file"), names::not_a_file(facts)),
        (Other("lock"), volumes::lock(facts)),
        (Other("mounts"), volumes::mounts(facts)),
        (Other("log_dir"), volumes::log_dir(facts)),
        (Other("read_only"), volumes::read_only(facts)),
        (Other("meta_properties"), identity::meta_properties(&KnownIds { facts, metadata, traces })),
        (Other("ids"), identity::ids(facts)),
        (Other("metadata_log"), checked.problems),
        (Other("dir_names"), names::dir_names(facts)),
        (Other("file_names"), names::file_names(facts)),
        (Other("twice"), names::duplicate_partitions(facts)),
        (Other("leader_epochs"), checkpoints::leader_epochs(facts)),
        (Other("partition_metadata"), partitions::partition_metadata(facts)),
        (Other("segments"), partitions::segments(facts)),
        (Other("checkpoints"), checkpoints::checkpoints(facts)),
        (Other("ports"), resources::ports(facts)),
        (Other("controllers"), resources::controllers(facts)),
        (Other("stray"), checked.strays),
        (Other("indexes"), partitions::indexes(facts)),
        (Other("leftovers"), partitions::leftovers(facts)),
        (Other("volumes"), volumes::advice(facts)),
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
    for problems in [access::owner(&facts), space::inodes(&facts), space::blocks(&facts)] {
        for dir in &facts.dirs {
            let mut fatal = problems.iter().filter(|problem| {
                problem.finding.severity == Severity::Fatal && problem.dir.as_ref() == Some(&dir.path)
            });
            let Some(first) = fatal.next() else { continue };
            let others = match fatal.count() {
                0 => String::new(),
                more => format!(" The same holds for {}.", counted(more, "other partition")),
            };
            let file = match (&first.partition, &first.finding.file) {
                (Some(partition), Some(file)) => Some(format!("{partition}/{file}")),
                (_, file) => file.clone(),
            };
            let text = format!("{}{others}", first.finding.text);
            obstacles
                .push((dir.path.clone(), Finding { code: FindingCode::LogDir, file, text, ..first.finding.clone() }));
        }
    }
    obstacles
}
