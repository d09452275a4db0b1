//! The problems that a check adds to those of the preflight rules.

use std::collections::HashSet;

use crate::check::verdict::is_refetched;
use crate::engine::Reading;
use crate::format::file_name::LEADER_EPOCH_CHECKPOINT;
use crate::host::encoding::hidden_settings;
use crate::host::{Host, Presence, VersionBasis};
use crate::log::{FindingCode, Severity};
use crate::ops::Context;
use crate::ops::next_step::drop_covered_advice;
use crate::ops::offline::repeated_options;
use crate::ops::preflight::failing_disk;
use crate::ops::scan::host_problems;
use crate::plan::RecoveryPlan;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{Problem, StartupEffect};
use crate::present::start_verdict::{
    BATCHES_UNREAD, CONFIG_UNCHECKED, Impact, LOG_RULE, PartitionFindings, host_problem, partition_problems,
};

/// Adds what a scan found in the partitions. Only the rules judge the host and the log dirs.
pub(super) fn add_scanned(host: &Host, plan: &RecoveryPlan, problems: &mut Vec<Problem>) {
    let partitions = plan.log_dirs.iter().flat_map(|dir| {
        dir.partitions.iter().map(|log| PartitionFindings {
            log_dir: &dir.path,
            dir_name: &log.dir_name,
            findings: &log.findings,
        })
    });
    let mut found = partition_problems(partitions, problems);
    drop_covered_advice(&host.presence, found.iter_mut().map(|it| &mut it.finding));
    problems.extend(found);
    let of_topics = host.topics().findings.iter();
    // The rules check each key of the configuration, with its line number.
    let config = host.candidate.broker.path.as_deref();
    let encoding = config.and_then(hidden_settings);
    let of_topics = of_topics.filter(|it| it.severity > Severity::Routine && encoding.as_ref() != Some(*it));
    problems.extend(of_topics.map(|it| host_problem(None, it)));
    // A failing disk can answer the rules and not the scan.
    let startup = host.startup();
    let mut unscanned: HashSet<_> =
        startup.dirs.iter().filter_map(|dir| dir.logs().next().and(Some(&dir.path))).collect();
    for dir in plan.log_dirs.iter().filter(|it| !it.partitions.is_empty()) {
        unscanned.remove(&dir.path);
    }
    let causes = host_problems(host, plan).into_iter();
    let causes = causes.filter(|it| it.finding.code == FindingCode::LogDir);
    problems.extend(causes.filter(|it| it.dir.iter().any(|dir| unscanned.contains(dir))));
    host.mark_unknown(problems);
    failing_disk::summarize(&host.startup(), problems);
}

/// Names the command that can rebuild each unusable leader epoch checkpoint, for a check that reads no batch.
pub(super) fn defer_epoch_repairs(context: &Context, problems: &mut [Problem]) {
    for finding in problems.iter_mut().map(|it| &mut it.finding) {
        if matches!(finding.code, FindingCode::CheckpointMalformed | FindingCode::Unreadable)
            && finding.file.as_deref() == Some(LEADER_EPOCH_CHECKPOINT)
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
            && problem.partition.as_deref().is_some_and(|it| refetched.contains(it))
        {
            problem.finding.severity = Severity::Warning;
        }
    }
}

/// Returns one entry for each check that this run skips, unless `reported` has one already.
pub(super) fn skipped_checks(host: &Host, reading: Reading, reported: &[Problem]) -> Vec<Problem> {
    let mut checks = Vec::new();
    if reading == Reading::Structure {
        let unread = skipped(
            "Batches were not read, so it is unknown whether Kafka would truncate a partition.",
            match host.presence {
                Presence::Down => "Run krescue preflight without --structure or --fix.",
                _ => "Run krescue preflight while the broker is stopped.",
            },
        );
        checks.push(Problem { rule: BATCHES_UNREAD, ..unread });
    }
    let is_reported = reported.iter().any(|it| it.rule == CONFIG_UNCHECKED);
    if host.candidate.broker.path.is_none() && !is_reported {
        checks.push(skipped("The broker's configuration was not checked.", "Name server.properties with --config."));
    }
    if let Some(service) = &host.launch.unclear_service {
        checks.push(skipped(
            &format!("It is unknown whether {service} starts the broker with these log dirs."),
            "Read its start script, and name the log dirs with --config and --log-dirs.",
        ));
    }
    checks.extend(version_check(host));
    checks
}

/// Returns a skipped check if the Kafka version is unknown, or is one that krescue was not tested with.
pub(crate) fn version_check(host: &Host) -> Option<Problem> {
    let version = host.version.version;
    if host.version.basis == VersionBasis::Assumed {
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
