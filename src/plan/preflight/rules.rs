//! Runs the preflight rules.

use super::facts::StartupFacts;
use super::lost_identity::{ClusterIdTrace, KnownIds};
use super::metadata_log::{MetadataLogFacts, check_metadata_log};
use super::problem::Problem;
use super::{
    access, checkpoints, duplicates, evacuation, identity, leader_epochs, limits, names, partitions, ports, space,
    volumes,
};
use crate::plan::preflight::{ProblemKind, SpaceNeed};
use crate::terms::Order;

/// Returns the problems of the metadata log alone, the worst first.
pub(crate) fn metadata_log_problems(facts: &StartupFacts, metadata: &MetadataLogFacts) -> Vec<Problem> {
    let mut problems = check_metadata_log(facts, metadata).problems;
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Returns the problems of all rules, worst first. Ties keep the order of the rules. `needs` are those of the followers.
pub(crate) fn check_startup(
    facts: &StartupFacts,
    metadata: &MetadataLogFacts,
    needs: &[SpaceNeed],
    traces: &[ClusterIdTrace],
) -> Vec<Problem> {
    use ProblemKind::{Blocks, Evacuation, Other, UnfinishedCompaction};
    let checked = check_metadata_log(facts, metadata);
    let by_rule = [
        (Evacuation, evacuation::evacuation(facts)),
        (UnfinishedCompaction, names::compaction_guards(facts)),
        (Other("inodes"), space::inodes(facts)),
        (Blocks, needs.iter().filter_map(|need| need.problem(facts)).collect()),
        (Other("owner"), access::owner(facts)),
        (Other("open_files"), limits::open_files(facts)),
        (Other("map_count"), limits::map_count(facts)),
        (Other("heap"), limits::heap(facts)),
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
        (Other("twice"), duplicates::duplicate_partitions(facts)),
        (Other("leader_epochs"), leader_epochs::leader_epochs(facts)),
        (Other("partition_metadata"), partitions::partition_metadata(facts)),
        (Other("segments"), partitions::segments(facts)),
        (Other("checkpoints"), checkpoints::checkpoints(facts)),
        (Other("ports"), ports::ports(facts)),
        (Other("controllers"), ports::controllers(facts)),
        (Other("stray"), checked.strays),
        (Other("indexes"), partitions::indexes(facts)),
        (Other("leftovers"), partitions::leftovers(facts)),
        (Other("volumes"), volumes::advice(facts)),
    ];
    let mut problems = Vec::new();
    for (kind, found) in by_rule {
        problems.extend(found.into_iter().map(|problem| Problem { kind, ..problem }));
    }
    problems.order_by_key(|problem| std::cmp::Reverse((problem.finding.severity, problem.at_boot)));
    problems
}
