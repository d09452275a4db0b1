//! Gives each problem its severity, once, and the broker its verdict.
//!
//! The problems of several sources are combined first, so that each is reported once.
//!
//! A problem arrives with the severity that its files suggest. An `Excuse` lowers that if other evidence shows that the
//! start is acceptable: for example, Kafka truncates a partition, but its leader has all the records. The *preflight
//! rules* find the problems that need no batches, and the *scan* simulates Kafka's log recovery. A log has a *lost
//! tail* if it ends below its high watermark, and no leader is proved to have the rest. A *cut* is a truncation.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::facts::{CheckFacts, CutAhead, MitigatingEvidence};
use super::health::{HealthFacts, judge_health};
use super::report::{BrokerState, HostReport, ReportStage};
use super::verdict::{START_SOURCES, StartAssessment, StartupImpact};
use crate::format::file_name::{DirName, PartitionFile};
use crate::log::{Damage, Finding, FindingCode, Severity, is_stray_dir};
use crate::plan::RecoveryPlan;
use crate::plan::loss::has_lost_tail;
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::terms::{CommandLine, IoFailure, Order, Placeholder};

const CANNOT_LEAD: &str =
    "This replica cannot become leader, so starting the broker makes no other replica lose records.";

/// Judges a broker. `process` describes a broker whose log dirs are in use.
pub(crate) fn judge(facts: &CheckFacts, process: Option<&HealthFacts<'_>>) -> HostReport {
    let problems = merge_problems(facts);
    HostReport {
        stage: facts.stage,
        broker: facts.broker,
        assessment: StartAssessment::assess(problems.iter(), &facts.sources),
        health: process.map(|process| judge_health(process, Some(&problems))),
        problems,
        skipped_checks: if facts.stage == ReportStage::RulesOnly {
            Vec::new()
        } else {
            facts.sources.missing_problems(START_SOURCES)
        },
        diagnoses: facts.diagnoses.clone(),
        refusing_partitions: facts.write_refusals.worst(),
        pressure: facts.pressure.clone(),
        cleaner_needs: facts.cleaner_needs.clone(),
        loss: facts.loss.clone(),
        start_risk: facts.start_risk,
        last_stop: facts.last_stop.clone(),
        recovered_dirs: facts.recovered_dirs.clone(),
        saved_scan: facts.saved_scan.clone(),
    }
}

/// Returns the problems that the preflight rules have found, with their final severity. It needs no scan.
pub(crate) fn judge_rule_problems(by_rules: &[Problem], evidence: &MitigatingEvidence) -> Vec<Problem> {
    let found = by_rules.iter().filter(|problem| !is_covered_elsewhere(problem, evidence));
    let mut problems: Vec<_> = found.map(|problem| apply_evidence(problem.clone(), Origin::Rules, evidence)).collect();
    evidence.denials.replace_with_warnings(&mut problems);
    problems.extend(failing_disk_warnings(&problems, evidence));
    problems
}

/// Merges the problems of all sources. Those of a stored plan or a verification count only for partitions in which the
/// other sources have found no loss or no serious problem, respectively.
fn merge_problems(facts: &CheckFacts) -> Vec<Problem> {
    let evidence = &facts.evidence;
    let mut problems = judge_rule_problems(&facts.rule_problems, evidence);
    if let Some(scan) = &facts.scan {
        let origin = Origin::Scan { is_stopped: facts.broker == BrokerState::Stopped };
        let found =
            scanned_problems(scan, &problems).into_iter().filter(|problem| !is_covered_elsewhere(problem, evidence));
        let found = found.chain(facts.host_problems.iter().cloned());
        problems.extend(found.map(|problem| apply_evidence(problem, origin, evidence)));
        evidence.denials.replace_with_warnings(&mut problems);
        problems.extend(failing_disk_warnings(&problems, evidence));
    }
    let planned = in_other_partitions(&facts.stored_plan_problems, &problems, is_data_loss);
    problems.extend(planned.into_iter().map(|problem| apply_evidence(problem, Origin::StoredPlan, evidence)));
    problems.extend(
        facts.comparison_problems.iter().map(|problem| apply_evidence(problem.clone(), Origin::Comparison, evidence)),
    );
    let problems = with_cuts_ahead(problems, &facts.cuts_ahead);
    let is_serious = |problem: &Problem| problem.finding.severity > Severity::Routine;
    let verified =
        in_other_partitions(&facts.verification_problems, &problems, is_serious).into_iter().filter(is_serious);
    verified.map(|problem| apply_evidence(problem, Origin::Verification, evidence)).chain(problems).collect()
}

/// Returns the `new` problems, except in partitions that have an `earlier` problem which `supersedes` them.
fn in_other_partitions(new: &[Problem], earlier: &[Problem], supersedes: fn(&Problem) -> bool) -> Vec<Problem> {
    let taken: HashSet<_> = earlier.iter().filter(|old| supersedes(old)).map(|old| &old.partition).collect();
    new.iter().filter(|problem| !taken.contains(&problem.partition)).cloned().collect()
}

fn is_data_loss(problem: &Problem) -> bool {
    StartupImpact::of(problem) == StartupImpact::DataLoss
}

/// The part of the check that has found a problem. `StoredPlan` is an earlier plan for a partition that was not read
/// again. `Comparison` uses the other replicas and the consumer groups' commits. `Verification` also reads the segments
/// that startup skips.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    Rules,
    Scan { is_stopped: bool },
    StoredPlan,
    Comparison,
    Verification,
}

/// Why a problem does not forbid the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Excuse {
    /// An operator has accepted or confirmed the loss.
    Accepted,
    /// A replica that cannot lead spreads no loss. After a power cut, all brokers would otherwise wait for each other.
    CannotLead,
    /// Kafka fetches the records again.
    Refetched,
    /// Startup does not read the place.
    NotAtStartup,
    /// The log dir is new, and is formatted before Kafka starts.
    Formatted,
}

/// Returns why `problem` need not forbid the start, if `evidence` gives a reason. The first matching arm wins.
fn find_excuse(problem: &Problem, origin: Origin, evidence: &MitigatingEvidence) -> Option<Excuse> {
    let finding = &problem.finding;
    let is_in = |names: &BTreeSet<String>| problem.partition.as_ref().is_some_and(|name| names.contains(name));
    let is_lost_tail = has_lost_tail(finding);
    let is_loss = is_data_loss(problem);
    match origin {
        Origin::Verification => (!finding.survives_startup()).then_some(Excuse::NotAtStartup),
        // In `accepted_ends`, an operator has accepted the log end although a group has committed beyond it.
        Origin::Comparison => (is_lost_tail && is_in(&evidence.accepted_ends)).then_some(Excuse::Accepted),
        Origin::Rules if is_about_to_be_formatted(problem, evidence) => Some(Excuse::Formatted),
        Origin::Rules if is_loss_to_accept(problem) && is_accepted(problem, evidence) => Some(Excuse::Accepted),
        // `confirmed_cuts` has the sole replicas that krescue has already truncated on the operator's decision.
        _ if is_lost_tail && finding.severity == Severity::Loss && is_in(&evidence.confirmed_cuts) => {
            Some(Excuse::Accepted)
        }
        // `uncompared_followers` has the partitions that this broker cannot lead and that have no leader to ask.
        _ if is_lost_tail && is_in(&evidence.uncompared_followers) => Some(Excuse::CannotLead),
        Origin::Scan { .. } if is_loss && is_in(&evidence.refetched) => Some(Excuse::Refetched),
        // In `unflushed_on_leader`, the leader has all the unflushed records, which startup may truncate.
        _ => (is_loss && is_truncation(finding) && is_in(&evidence.unflushed_on_leader)).then_some(Excuse::Refetched),
    }
}

/// Returns `problem` with its final severity and advice.
fn apply_evidence(mut problem: Problem, origin: Origin, evidence: &MitigatingEvidence) -> Problem {
    let excuse = find_excuse(&problem, origin, evidence);
    let is_quarantined = problem.partition.as_ref().is_some_and(|name| evidence.quarantined.contains(name));
    let finding = &mut problem.finding;
    let next_step_has_advice = origin == (Origin::Scan { is_stopped: true }) && is_covered_by_next_step(finding)
        || is_quarantined && finding.code == FindingCode::SegmentMissing;
    if next_step_has_advice {
        finding.next.clear();
    }
    match excuse {
        Some(Excuse::Accepted) => *finding = finding.with_loss_accepted(),
        Some(Excuse::CannotLead) => {
            finding.severity = finding.severity.min(Severity::Warning);
            CANNOT_LEAD.clone_into(&mut finding.next);
        }
        Some(Excuse::Refetched | Excuse::NotAtStartup) => finding.severity = Severity::Warning,
        Some(Excuse::Formatted) => {
            finding.severity = Severity::Warning;
            finding.cause = None;
            "The log dir is empty, and the container's entry script will format it.".clone_into(&mut finding.text);
            "If it should have data, the container has the wrong volume.".clone_into(&mut finding.next);
        }
        None => {}
    }
    problem
}

fn is_about_to_be_formatted(problem: &Problem, evidence: &MitigatingEvidence) -> bool {
    problem.finding.code == FindingCode::MetaProperties
        && problem.dir.as_ref().is_some_and(|dir| evidence.about_to_be_formatted.contains(dir))
}

/// Checks whether a problem is a loss that has happened and that only the operator's acceptance resolves.
pub(crate) fn is_loss_to_accept(problem: &Problem) -> bool {
    let finding = &problem.finding;
    finding.severity == Severity::Loss
        && (has_lost_tail(finding) || matches!(finding.code, FindingCode::SegmentEmptied | FindingCode::LogDir))
}

/// Checks whether an operator has accepted an emptied segment or lost partitions. The scan handles lost tails itself.
fn is_accepted(problem: &Problem, evidence: &MitigatingEvidence) -> bool {
    match (&problem.partition, PartitionFile::parse(problem.finding.file.as_deref().unwrap_or_default())) {
        (Some(name), PartitionFile::Segment { offset, .. }) => {
            evidence.accepted_segments.contains(&(name.clone(), offset))
        }
        (partition, _) => partition.is_none() && evidence.has_accepted_partitions,
    }
}

/// Checks whether the repair that krescue proposes next for a stopped broker deals with `finding`, so that the
/// finding's own advice is not needed.
pub(crate) fn is_covered_by_next_step(finding: &Finding) -> bool {
    // Only the operator can tell whether a log start offset beyond the log's end is a wrong checkpoint.
    (finding.damage.is_some() || finding.removes_bytes()) && finding.code != FindingCode::LogStartBeyondEnd
}

fn is_truncation(finding: &Finding) -> bool {
    match finding.code {
        FindingCode::LogStartBeyondEnd | FindingCode::SwapIncomplete => false,
        code => code == FindingCode::SegmentDropped || finding.removes_bytes(),
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct PartitionFindings<'a> {
    pub(crate) log_dir: &'a Path,
    pub(crate) dir_name: &'a str,
    pub(crate) findings: &'a [Finding],
}

/// Returns the findings of the partitions in `scan` that the preflight rules have not `reported`, worst first.
fn scanned_problems(scan: &RecoveryPlan, reported: &[Problem]) -> Vec<Problem> {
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
            found.map(|finding| Problem::from_finding(finding, Some(partition.log_dir)).partition(partition.dir_name)),
        );
    }
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Checks whether another problem reports the same in more detail. An evacuation explains the duplicates that it has
/// made, and a comparison with the leader explains a missing segment.
fn is_covered_elsewhere(problem: &Problem, evidence: &MitigatingEvidence) -> bool {
    let Some(partition) = &problem.partition else { return false };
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
fn failing_disk_warnings(problems: &[Problem], evidence: &MitigatingEvidence) -> Vec<Problem> {
    let failures =
        problems.iter().filter(|problem| problem.finding.io_failure().is_some_and(IoFailure::is_disk_failure));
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
        problem.kind(ProblemKind::Other("failed_disk")).dir(dir).next(next)
    };
    dirs.into_iter().map(warning).collect()
}

/// Adds the `cuts` that a running startup has yet to make. Each goes to the front, and replaces the problems about the
/// damage that it will remove.
fn with_cuts_ahead(mut problems: Vec<Problem>, cuts: &[CutAhead]) -> Vec<Problem> {
    for cut in cuts {
        let (removed, kept): (Vec<_>, Vec<_>) =
            problems.into_iter().partition(|problem| cut.removes(problem.partition.as_deref(), &problem.finding));
        let first = removed.into_iter().next().map(|problem| Problem { finding: cut.finding.clone(), ..problem });
        problems = first.into_iter().chain(kept).collect();
    }
    problems
}

/// The damage that is known to be on a broker's disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DiskDamage {
    /// The first damaged place, and the number of the others.
    Records { partition: String, damage: Damage, more: usize },
    /// The oldest segments of this partition are missing.
    OldestSegmentsMissing(String),
    /// A closed segment of this partition has lost all its records.
    EmptiedSegment(String),
}

impl DiskDamage {
    pub(crate) fn find(problems: &[Problem]) -> Option<Self> {
        let mut damaged =
            problems.iter().filter_map(|problem| problem.partition.as_deref().zip(problem.finding.damage));
        if let Some((name, damage)) = damaged.next() {
            return Some(Self::Records { partition: name.to_owned(), damage, more: damaged.count() });
        }
        if let Some(headless) = problems.iter().find(|problem| problem.kind == ProblemKind::RemovedHead) {
            return headless.partition.clone().map(Self::OldestSegmentsMissing);
        }
        let mut losses = problems.iter().filter(|problem| problem.finding.severity == Severity::Loss);
        let emptied = losses.find(|problem| problem.finding.code == FindingCode::SegmentEmptied)?;
        emptied.partition.clone().map(Self::EmptiedSegment)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::verdict::StartVerdict;
    use crate::plan::preflight::{CheckSources, StartupEffect};

    fn loss(code: FindingCode) -> Problem {
        Problem::new(code, StartupEffect::Nothing, "").severity(Severity::Loss).partition("orders-0")
    }

    fn orders() -> BTreeSet<String> {
        ["orders-0".to_owned()].into()
    }

    fn verdict(problem: Problem, evidence: MitigatingEvidence) -> StartVerdict {
        let sources = CheckSources::read(START_SOURCES);
        judge(&CheckFacts { rule_problems: vec![problem], evidence, sources, ..CheckFacts::default() }, None)
            .assessment
            .verdict
    }

    #[test]
    fn a_lost_tail_forbids_the_start_unless_it_is_confirmed_or_cannot_spread() {
        let tail = || loss(FindingCode::EndBelowHighWatermark).loses(0);
        assert_eq!(verdict(tail(), MitigatingEvidence::default()), StartVerdict::DoNotStart);
        assert_eq!(
            verdict(tail(), MitigatingEvidence { uncompared_followers: orders(), ..MitigatingEvidence::default() }),
            StartVerdict::StartWithCare
        );
        assert_eq!(
            verdict(tail(), MitigatingEvidence { confirmed_cuts: orders(), ..MitigatingEvidence::default() }),
            StartVerdict::SafeToStart
        );
    }

    #[test]
    fn an_empty_log_dir_forbids_the_start_unless_an_entry_script_formats_it() {
        let empty = || Problem::new(FindingCode::MetaProperties, StartupEffect::Exits, "").dir(Path::new("/data"));
        let formats =
            |dir: &str| MitigatingEvidence { about_to_be_formatted: vec![dir.into()], ..MitigatingEvidence::default() };
        assert_eq!(verdict(empty(), formats("/other")), StartVerdict::DoNotStart);
        assert_eq!(verdict(empty(), formats("/data")), StartVerdict::StartWithCare);
    }

    #[test]
    fn a_leader_makes_up_for_a_truncation_but_not_for_a_moved_log_start() {
        let copied = || MitigatingEvidence { unflushed_on_leader: orders(), ..MitigatingEvidence::default() };
        assert_eq!(verdict(loss(FindingCode::SegmentDropped), copied()), StartVerdict::StartWithCare);
        assert_eq!(verdict(loss(FindingCode::LogStartBeyondEnd), copied()), StartVerdict::DoNotStart);
    }

    #[test]
    fn damage_that_startup_does_not_read_is_a_warning() {
        let sources = CheckSources::read(START_SOURCES);
        let report = judge(
            &CheckFacts {
                sources,
                verification_problems: vec![loss(FindingCode::CrcMismatch)],
                ..CheckFacts::default()
            },
            None,
        );
        assert_eq!(report.assessment.verdict, StartVerdict::StartWithCare);
    }

    #[test]
    fn a_skipped_check_allows_no_all_clear() {
        for left_out in 0..START_SOURCES.len() {
            let mut read = START_SOURCES.to_vec();
            read.remove(left_out);
            let facts = CheckFacts {
                stage: ReportStage::Complete,
                sources: CheckSources::read(&read),
                ..CheckFacts::default()
            };
            let report = judge(&facts, None);
            assert_eq!(report.assessment.verdict, StartVerdict::StartWithCare);
            assert_eq!((report.problems.len(), report.skipped_checks.len()), (0, 1));
        }
    }
}
