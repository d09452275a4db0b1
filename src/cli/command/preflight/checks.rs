//! Collects what a verdict on starting rests on, beside the preflight rules: the partitions' findings and skipped checks.

use crate::app::start_verdict::CONFIG_UNCHECKED;
use crate::cli::look::Look;
use crate::cli::target::{Presence, VersionBasis};
use crate::engine::Reading;
use crate::format::file_name::DirName;
use crate::log::{FindingCode, Severity};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{AtBoot, Problem};

/// The rule name of the findings that come from reading the partitions.
pub(super) const LOG_RULE: &str = "log";

/// The rules report these in full, so the plan's copies are dropped.
const BY_RULES: [FindingCode; 2] = [FindingCode::DuplicatePartition, FindingCode::IndexMissing];

/// Returns the findings of the partitions that the rules have not reported already.
pub(in crate::cli::command) fn log_problems(plan: &RecoveryPlan, told: &[Problem]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &plan.log_dirs {
        for log in &dir.partitions {
            let is_told = told.iter().any(|problem| {
                problem.dir.as_deref() == Some(&dir.path)
                    && problem.partition.as_deref() == Some(&log.dir_name)
                    && problem.finding.severity == Severity::Fatal
            });
            let is_stray = told.iter().any(|problem| {
                problem.finding.code == FindingCode::StrayPartition
                    && problem.dir.as_deref() == Some(&dir.path)
                    && problem.partition.as_deref() == Some(&log.dir_name)
            });
            // Kafka does not serve a stray partition.
            let is_aside = matches!(DirName::parse(&log.dir_name), DirName::Stray(_));
            for finding in &log.findings {
                if BY_RULES.contains(&finding.code)
                    || is_told && finding.severity == Severity::Fatal
                    || is_stray && finding.code == FindingCode::PartitionMetadata
                    || is_aside && finding.severity < Severity::Fatal
                {
                    continue;
                }
                let at_boot = match finding.severity {
                    Severity::Routine | Severity::Warning | Severity::Loss => AtBoot::Nothing,
                    Severity::Fatal => AtBoot::Exits,
                };
                let mut problem = Problem::new(finding.code, at_boot, "")
                    .dir(&dir.path)
                    .partition(&log.dir_name);
                problem.finding = finding.clone();
                problem.rule = LOG_RULE;
                problems.push(problem);
            }
        }
    }
    problems.sort_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Returns one entry for each check that this run skips, unless `reported` has one already.
pub(in crate::cli::command) fn skipped_checks(
    look: &Look,
    reading: Reading,
    reported: &[Problem],
) -> Vec<Problem> {
    let skipped = |text: &str, next: &str| {
        Problem::new(FindingCode::NotLookedAt, AtBoot::Nothing, text).next(next)
    };
    let mut checks = Vec::new();
    if reading == Reading::Structure {
        checks.push(skipped(
            "Batches were not read, so it is unknown whether Kafka would truncate a partition.",
            match look.presence {
                Presence::Down => "Run krescue preflight without --structure or --fix.",
                _ => "Run krescue preflight while the broker is stopped.",
            },
        ));
    }
    let is_reported = reported.iter().any(|it| it.rule == CONFIG_UNCHECKED);
    if look.candidate.broker.path.is_none() && !is_reported {
        checks.push(skipped(
            "The broker's configuration was not checked.",
            "Name server.properties with --config.",
        ));
    }
    let version = look.version.version;
    if look.version.basis == VersionBasis::Assumed {
        checks.push(skipped(
            &format!("The Kafka release is unknown. The checks assume {version}."),
            "Name the release with --kafka-version.",
        ));
    } else if !version.is_compared() {
        let text = format!("krescue was not tested against Kafka {version}.");
        checks.push(skipped(&text, ""));
    }
    checks
}
