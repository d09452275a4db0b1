//! Combines the problems of several sources, so that each is reported once.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::facts::{CutAhead, Evidence};
use crate::format::file_name::DirName;
use crate::log::{Damage, Finding, FindingCode, Severity, is_stray_dir};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::terms::{CommandLine, IoFailure, Order, Placeholder};

/// The findings of one partition dir.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PartitionFindings<'a> {
    pub(crate) log_dir: &'a Path,
    pub(crate) dir_name: &'a str,
    pub(crate) findings: &'a [Finding],
}

/// Returns the findings of the partitions in `scan` that the preflight rules have not `reported`, worst first.
pub(super) fn scanned_problems(scan: &RecoveryPlan, reported: &[Problem]) -> Vec<Problem> {
    let partitions = scan.log_dirs.iter().flat_map(|dir| {
        let logs = dir.partitions.iter();
        logs.map(|log| PartitionFindings { log_dir: &dir.path, dir_name: &log.dir_name, findings: &log.findings })
    });
    partition_problems(partitions, reported)
}

/// Returns the findings of the partitions that the preflight rules have not `reported`, worst first.
pub(crate) fn partition_problems<'a>(
    partitions: impl Iterator<Item = PartitionFindings<'a>>,
    reported: &[Problem],
) -> Vec<Problem> {
    let places = |matches: fn(&Finding) -> bool| -> HashSet<(&Path, Option<&str>)> {
        let matching = reported.iter().filter(|problem| matches(&problem.finding));
        matching.filter_map(|problem| Some((problem.dir.as_deref()?, problem.partition.as_deref()))).collect()
    };
    let fatal = places(|finding| finding.severity == Severity::Fatal);
    let stray = places(|finding| finding.code == FindingCode::StrayPartition);
    // One problem stands for all missing indexes of a log dir, and one for all copies of a partition.
    let unindexed = places(|finding| finding.code == FindingCode::IndexMissing);
    let duplicates = places(|finding| finding.code == FindingCode::DuplicatePartition);
    let duplicates: HashSet<_> =
        duplicates.iter().filter_map(|(_, name)| DirName::parse((*name)?).partition().cloned()).collect();
    let mut problems = Vec::new();
    for partition in partitions {
        let place = (partition.log_dir, Some(partition.dir_name));
        // Kafka does not serve a partition that it has marked as stray.
        let is_unused = is_stray_dir(partition.dir_name);
        let is_reported = |finding: &&Finding| match finding.code {
            FindingCode::IndexMissing if unindexed.contains(&(partition.log_dir, None)) => true,
            FindingCode::DuplicatePartition => {
                DirName::parse(partition.dir_name).partition().is_some_and(|name| duplicates.contains(name))
            }
            FindingCode::PartitionMetadata if stray.contains(&place) => true,
            _ if finding.severity == Severity::Fatal => fatal.contains(&place),
            _ => is_unused,
        };
        let found = partition.findings.iter().filter(|finding| !is_reported(finding));
        problems.extend(
            found.map(|finding| Problem::of_finding(finding, Some(partition.log_dir)).partition(partition.dir_name)),
        );
    }
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Checks whether the problem of an evacuation, or of a comparison with the leader, says the same and more.
pub(super) fn is_covered_elsewhere(problem: &Problem, evidence: &Evidence) -> bool {
    let Some(partition) = &problem.partition else {
        return false;
    };
    match (problem.finding.code, &problem.finding.file) {
        (FindingCode::DuplicatePartition, _) => evidence.evacuated.contains(partition),
        (FindingCode::SegmentMissing, Some(file)) => {
            evidence.compared_gaps.contains(&(partition.clone(), file.clone()))
        }
        _ => false,
    }
}

/// Returns a warning for each log dir whose disk has failed a call or has errors in the kernel log, unless one of
/// `problems` says so.
pub(super) fn failing_disks(problems: &[Problem], evidence: &Evidence) -> Vec<Problem> {
    let failures = problems.iter().filter(|problem| problem.finding.failure().is_some_and(IoFailure::is_disk_failure));
    let mut dirs: BTreeSet<&Path> = failures.filter_map(|problem| problem.dir.as_deref()).collect();
    dirs.extend(evidence.failing_dirs.iter().map(PathBuf::as_path));
    let names_disk = |problem: &&Problem| {
        problem.finding.code == FindingCode::FailedDisk
            || problem.kind == ProblemKind::Evacuation && problem.partition.is_none()
    };
    for named in problems.iter().filter(names_disk) {
        dirs.retain(|dir| Some(*dir) != named.dir.as_deref());
    }
    let warning = |dir: &Path| {
        let text = "The disk of this log dir is failing, and more of it may become unreadable.";
        let next = format!(
            "Check the kernel log. To copy its partitions to another disk, run: {}",
            CommandLine::evacuate().dir(dir).to(Placeholder::Dir)
        );
        let problem = Problem::new(FindingCode::FailedDisk, StartupEffect::FailsLater, text);
        Problem { kind: ProblemKind::Other("failed_disk"), ..problem.severity(Severity::Warning).dir(dir).next(next) }
    };
    dirs.into_iter().map(warning).collect()
}

/// Reports each of the `cuts` first, in place of the damage that it removes.
pub(super) fn with_cuts_ahead(mut problems: Vec<Problem>, cuts: &[CutAhead]) -> Vec<Problem> {
    for cut in cuts {
        let (removed, kept): (Vec<_>, Vec<_>) =
            problems.into_iter().partition(|problem| cut.removes(problem.partition.as_deref(), &problem.finding));
        let first = removed.into_iter().next().map(|problem| Problem { finding: cut.finding.clone(), ..problem });
        problems = first.into_iter().chain(kept).collect();
    }
    problems
}

impl CutAhead {
    /// Checks whether the cut removes the damage that `finding` of `partition` reports.
    pub(crate) fn removes(&self, partition: Option<&str>, finding: &Finding) -> bool {
        partition == Some(&self.partition)
            && finding.damage.is_some_and(|at| Some(at.first_offset) >= self.first_offset)
    }
}

/// The damage that is known to be on a broker's disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DiskDamage {
    /// The first damaged place, and the number of the others.
    Records { partition: String, damage: Damage, more: usize },
    /// The oldest segments of this partition are missing.
    RemovedHead(String),
    /// A closed segment of this partition has lost all its records.
    EmptiedSegment(String),
}

impl DiskDamage {
    pub(crate) fn of(problems: &[Problem]) -> Option<Self> {
        let mut damaged =
            problems.iter().filter_map(|problem| problem.partition.as_deref().zip(problem.finding.damage));
        let Some((name, damage)) = damaged.next() else {
            if let Some(short) = problems.iter().find(|problem| problem.kind == ProblemKind::RemovedHead) {
                return short.partition.clone().map(Self::RemovedHead);
            }
            let mut losses = problems.iter().filter(|problem| problem.finding.severity == Severity::Loss);
            let emptied = losses.find(|problem| problem.finding.code == FindingCode::SegmentEmptied)?;
            return emptied.partition.clone().map(Self::EmptiedSegment);
        };
        Some(Self::Records { partition: name.to_owned(), damage, more: damaged.count() })
    }
}
