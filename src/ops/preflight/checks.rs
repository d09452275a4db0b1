//! Collects the inputs of a start verdict other than the preflight rules: the partitions' findings and skipped checks.

use crate::engine::Reading;
use crate::log::FindingCode;
use crate::ops::broker::{Inspection, Presence, VersionBasis};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{Problem, StartupEffect};
use crate::present::start_verdict::{
    BATCHES_UNREAD, CONFIG_UNCHECKED, PartitionFindings, partition_problems,
};

/// Returns the findings of the partitions that the rules have not `reported` already.
pub(crate) fn log_problems(plan: &RecoveryPlan, reported: &[Problem]) -> Vec<Problem> {
    let partitions = plan.log_dirs.iter().flat_map(|dir| {
        dir.partitions.iter().map(|log| PartitionFindings {
            log_dir: &dir.path,
            dir_name: &log.dir_name,
            findings: &log.findings,
        })
    });
    partition_problems(partitions, reported)
}

/// Returns one entry for each check that this run skips, unless `reported` has one already.
pub(crate) fn skipped_checks(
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
