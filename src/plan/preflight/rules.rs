//! The table of preflight rules, and the functions that run them.

use super::facts::StartupFacts;
use super::lost_identity::{ClusterIdTrace, KnownIds};
use super::metadata_log::{MetadataLogFacts, check_metadata_log};
use super::problem::{Problem, Rule};
use super::{
    access, checkpoints, duplicates, evacuation, identity, leader_epochs, limits, metadata_log, names, partitions,
    ports, space, stray, volumes,
};
use crate::plan::preflight::{ProblemKind, SpaceNeed};
use crate::terms::Order;

const METADATA_LOG: &str = "metadata_log";
const META_PROPERTIES: &str = "meta_properties";
const STRAY: &str = "stray";

/// All rules, in reporting order.
pub const RULES: &[Rule] = &[
    Rule { name: ProblemKind::Evacuation.name(), check: evacuation::evacuation },
    Rule { name: ProblemKind::UnfinishedCompaction.name(), check: names::compaction_guards },
    Rule { name: "inodes", check: space::inodes },
    Rule { name: ProblemKind::Blocks.name(), check: space::blocks },
    Rule { name: "owner", check: access::owner },
    Rule { name: "open_files", check: limits::open_files },
    Rule { name: "map_count", check: limits::map_count },
    Rule { name: "heap", check: limits::heap },
    Rule { name: "not_a_file", check: names::not_a_file },
    Rule { name: "lock", check: volumes::lock },
    Rule { name: "mounts", check: volumes::mounts },
    Rule { name: "log_dir", check: volumes::log_dir },
    Rule { name: "read_only", check: volumes::read_only },
    Rule { name: META_PROPERTIES, check: identity::meta_properties },
    Rule { name: "ids", check: identity::ids },
    Rule { name: METADATA_LOG, check: metadata_log::metadata_log },
    Rule { name: "dir_names", check: names::dir_names },
    Rule { name: "file_names", check: names::file_names },
    Rule { name: "twice", check: duplicates::duplicate_partitions },
    Rule { name: "leader_epochs", check: leader_epochs::leader_epochs },
    Rule { name: "partition_metadata", check: partitions::partition_metadata },
    Rule { name: "segments", check: partitions::segments },
    Rule { name: "checkpoints", check: checkpoints::checkpoints },
    Rule { name: "ports", check: ports::ports },
    Rule { name: "controllers", check: ports::controllers },
    Rule { name: STRAY, check: stray::stray },
    Rule { name: "indexes", check: partitions::indexes },
    Rule { name: "leftovers", check: partitions::leftovers },
    Rule { name: "volumes", check: volumes::advice },
];

/// Returns the problems of all rules, worst first. Ties keep the order of [`RULES`].
///
/// `facts` holds no batches, so the segments and snapshots of the metadata log are not checked.
/// The `preflight` command checks them too.
pub fn check_startup(facts: &StartupFacts) -> Vec<Problem> {
    check_startup_with(facts, &MetadataLogFacts::default(), &SpaceNeed::of(facts, &|_| 0), &[])
}

/// Returns the problems of the metadata log alone, the worst first.
pub(crate) fn metadata_log_problems(facts: &StartupFacts, metadata: &MetadataLogFacts) -> Vec<Problem> {
    let mut problems = check_metadata_log(facts, metadata).problems;
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Returns what [`check_startup`] returns, with the contents of the metadata log and the `needs` of the followers.
pub(crate) fn check_startup_with(
    facts: &StartupFacts,
    metadata: &MetadataLogFacts,
    needs: &[SpaceNeed],
    traces: &[ClusterIdTrace],
) -> Vec<Problem> {
    let mut checked = check_metadata_log(facts, metadata);
    let mut problems: Vec<Problem> = Vec::new();
    for rule in RULES {
        let found = match rule.name {
            METADATA_LOG => std::mem::take(&mut checked.problems),
            META_PROPERTIES => identity::meta_properties_with(&KnownIds { facts, metadata, traces }),
            STRAY => std::mem::take(&mut checked.strays),
            name if name == ProblemKind::Blocks.name() => needs.iter().filter_map(|it| it.problem(facts)).collect(),
            _ => (rule.check)(facts),
        };
        let found = found.into_iter();
        problems.extend(found.map(|problem| Problem { rule: rule.name, ..problem }));
    }
    problems.order_by_key(|problem| std::cmp::Reverse((problem.finding.severity, problem.at_boot)));
    problems
}
