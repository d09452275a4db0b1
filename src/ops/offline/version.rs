//! Refuses to apply a plan whose result depends on a Kafka version that is unknown or untested.
//!
//! [`RecoveryPlan::needs_kafka_version`] decides which plans those are.

use crate::host::{Host, VersionBasis, VersionChoice};
use crate::ops::{ErrorCode, OpError};
use crate::plan::{PlanKind, RecoveryPlan};
use crate::terms::KafkaVersion;

/// Refuses `plan` if it needs the Kafka version, and the version was guessed or is untested.
///
/// The hash does not cover the source of the version, so the same plan may have been made once with a guess and once
/// with `--kafka-version`. Either the plan or the current inspection may therefore confirm the version.
pub(crate) fn check_version(host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    if !plan.needs_kafka_version() {
        return Ok(());
    }
    let is_known = !plan.is_version_guessed || host.settles_version_of(plan);
    check(plan.kafka_version, &plan.version_source, is_known)
}

/// Refuses before a long scan what [`check_version`] would refuse after it.
pub(crate) fn check_version_before_planning(host: &Host, act: PlanKind) -> Result<(), OpError> {
    let VersionChoice { version, source, basis } = &host.version;
    let is_known = *basis != VersionBasis::Assumed || host.last_release.is_some();
    if act.always_needs_kafka_version() { check(*version, source, is_known) } else { Ok(()) }
}

fn check(version: KafkaVersion, source: &str, is_known: bool) -> Result<(), OpError> {
    if !is_known {
        return Err(OpError::refused("the broker's Kafka version is unknown").code(ErrorCode::VersionUnknown).hint(
            format!(
                "The result depends on the version, and {version} is only a guess. Run the command again with \
             --kafka-version and the version that will start (2.8 to 4.4)."
            ),
        ));
    }
    if version.is_compared() {
        return Ok(());
    }
    Err(OpError::refused(format!(
        "Kafka {version} ({source}) is outside the versions that krescue was tested with (2.8 to 4.4)"
    ))
    .code(ErrorCode::VersionUnsupported)
    .hint("To use the rules of a tested version at your own risk, name that version with --kafka-version."))
}
