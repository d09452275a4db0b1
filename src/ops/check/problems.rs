//! The problems that a check adds to those of the preflight rules.

use std::collections::HashSet;

use super::HostFacts;
use crate::engine::Reading;
use crate::format::file_name::LEADER_EPOCH_CHECKPOINT;
use crate::log::{FindingCode, Severity};
use crate::ops::Context;
use crate::ops::broker::{Inspection, Presence, VersionBasis};
use crate::ops::next_step::drop_covered_advice;
use crate::ops::offline::repeated_options;
use crate::ops::preflight::failing_disk;
use crate::ops::scan::host_problems;
use crate::plan::RecoveryPlan;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::verdict::is_refetched;
use crate::plan::preflight::{Problem, StartupEffect};
use crate::present::start_verdict::{
    BATCHES_UNREAD, CONFIG_UNCHECKED, Impact, LOG_RULE, PartitionFindings, partition_problems,
};

/// Adds the findings of a scan that `problems` does not have already.
pub(super) fn add_scanned(facts: &HostFacts<'_>, plan: &RecoveryPlan, problems: &mut Vec<Problem>) {
    let partitions = plan.log_dirs.iter().flat_map(|dir| {
        dir.partitions.iter().map(|log| PartitionFindings {
            log_dir: &dir.path,
            dir_name: &log.dir_name,
            findings: &log.findings,
        })
    });
    let mut found = partition_problems(partitions, problems);
    drop_covered_advice(
        &facts.inspection.presence,
        found.iter_mut().map(|it| &mut it.finding),
    );
    // The rules report most findings of the host and the log dirs in their own words, with the repair.
    let is_new = |new: &Problem| {
        // The scan reports a full volume for each log dir that it could list, and the rules once.
        let is_about_space = new.finding.code == FindingCode::LogDir
            && new.finding.file.is_none()
            && plan
                .log_dirs
                .iter()
                .any(|dir| Some(&dir.path) == new.dir.as_ref() && !dir.partitions.is_empty());
        let repeats = |it: &Problem| {
            it.finding.text == new.finding.text
                || is_about_space
                    && it.finding.severity > Severity::Routine
                    && matches!(
                        it.finding.code,
                        FindingCode::NoSpace | FindingCode::NoInodes
                    )
                || it.dir == new.dir && it.finding.code == new.finding.code
                || (it.dir == new.dir || new.dir.is_none())
                    && it.finding.severity == Severity::Fatal
        };
        // What a silent cluster means for the start is in the loss account.
        new.finding.severity > Severity::Routine
            && new.finding.code != FindingCode::ClusterNotAsked
            && !problems.iter().any(repeats)
    };
    found.extend(
        host_problems(facts.inspection, plan)
            .into_iter()
            .filter(is_new),
    );
    problems.extend(found);
    facts.inspection.mark_unknown(problems);
    failing_disk::summarize(&facts.startup, problems);
}

/// Names the command that can rebuild each unusable leader epoch checkpoint, for a check that reads no batch.
pub(super) fn defer_epoch_repairs(context: &Context, problems: &mut [Problem]) {
    for finding in problems.iter_mut().map(|it| &mut it.finding) {
        if matches!(
            finding.code,
            FindingCode::CheckpointMalformed | FindingCode::Unreadable
        ) && finding.file.as_deref() == Some(LEADER_EPOCH_CHECKPOINT)
        {
            finding.next = format!(
                "Run krescue{} preflight --fix to rebuild the file from the batches.",
                repeated_options(context)
            );
        }
    }
}

/// Turns each truncation whose records Kafka fetches again into a warning.
pub(super) fn settle_refetched(plan: &RecoveryPlan, loss: &LossAccount, problems: &mut [Problem]) {
    let refetched = plan.partitions().filter(|log| is_refetched(log, loss));
    let refetched: HashSet<&str> = refetched.map(|log| log.dir_name.as_str()).collect();
    for problem in problems {
        if problem.rule == LOG_RULE
            && Impact::of(problem) == Impact::DataLoss
            && problem
                .partition
                .as_deref()
                .is_some_and(|it| refetched.contains(it))
        {
            problem.finding.severity = Severity::Warning;
        }
    }
}

/// Returns one entry for each check that this run skips, unless `reported` has one already.
pub(super) fn skipped_checks(
    inspection: &Inspection,
    reading: Reading,
    reported: &[Problem],
) -> Vec<Problem> {
    let mut checks = Vec::new();
    if reading == Reading::Structure {
        let unread = skipped(
            "Batches were not read, so it is unknown whether Kafka would truncate a partition.",
            match inspection.presence {
                Presence::Down => "Run krescue preflight without --structure or --fix.",
                _ => "Run krescue preflight while the broker is stopped.",
            },
        );
        checks.push(Problem {
            rule: BATCHES_UNREAD,
            ..unread
        });
    }
    let is_reported = reported.iter().any(|it| it.rule == CONFIG_UNCHECKED);
    if inspection.candidate.broker.path.is_none() && !is_reported {
        checks.push(skipped(
            "The broker's configuration was not checked.",
            "Name server.properties with --config.",
        ));
    }
    if let Some(service) = &inspection.launch.unclear_service {
        checks.push(skipped(
            &format!("It is unknown whether {service} starts the broker with these log dirs."),
            "Read its start script, and name the log dirs with --config and --log-dirs.",
        ));
    }
    checks.extend(version_check(inspection));
    checks
}

/// Returns a skipped check if the Kafka version is unknown, or is one that krescue was not tested with.
pub(crate) fn version_check(inspection: &Inspection) -> Option<Problem> {
    let version = inspection.version.version;
    if inspection.version.basis == VersionBasis::Assumed {
        return Some(skipped(
            &format!("The Kafka version is unknown. The checks assume {version}."),
            "Name the version with --kafka-version.",
        ));
    }
    let text = format!("krescue was not tested against Kafka {version}.");
    (!version.is_compared()).then(|| skipped(&text, ""))
}

fn skipped(text: &str, next: &str) -> Problem {
    Problem::new(FindingCode::NotLookedAt, StartupEffect::Nothing, text).next(next)
}
