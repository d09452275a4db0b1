//! Turns a prediction into a problem: its code, severity and location.

use super::METADATA_LOG_DIR;
use super::node::Node;
use super::prediction::{Cause, Outcome, Prediction};
use super::remedy::next_step;
use super::wording::message;
use crate::cluster::inspection::{BOOTSTRAP_FILE, BatchLocation};
use crate::format::file_name::{META_PROPERTIES, QUORUM_STATE};
use crate::log::{FindingCode, Severity};
use crate::plan::metadata::GUARD_FILE;
use crate::plan::preflight::{PartitionFacts, Problem, StartupEffect};
use crate::terms::Position;

/// Returns the problem for `prediction`. `strays` are the partitions that become stray because of it.
pub(super) fn problem(node: &Node<'_>, prediction: &Prediction<'_>, strays: &[&PartitionFacts]) -> Problem {
    let (at_boot, severity) = effect(node, prediction, strays);
    let text = message(node, prediction, strays);
    let mut problem =
        Problem::new(code(prediction), at_boot, text).severity(severity).next(next_step(node, prediction));
    if let Cause::Unreadable(error) = &prediction.cause {
        problem = problem.caused_by(Some(error));
    }
    if severity >= Severity::Loss && prediction.outcome == Outcome::LosesMetadata {
        problem = problem.loses(strays.iter().map(|partition| partition.bytes()).sum());
    }
    match node.home {
        Some(home) => locate(problem.dir(&home.path), &prediction.cause),
        None => problem,
    }
}

fn code(prediction: &Prediction<'_>) -> FindingCode {
    match prediction.cause {
        _ if matches!(prediction.outcome, Outcome::NotChecked { .. }) => FindingCode::NotLookedAt,
        Cause::NotFound | Cause::InUse | Cause::Unreadable(_) => FindingCode::Unreadable,
        Cause::OfVendor => FindingCode::NotLookedAt,
        Cause::NoRecords | Cause::QuorumState { .. } | Cause::VoteLost => FindingCode::MetadataLog,
        Cause::FileName { .. } => FindingCode::ForeignName,
        Cause::Interrupted
        | Cause::SmallFile { .. }
        | Cause::Snapshot { .. }
        | Cause::NoSnapshot { .. }
        | Cause::Damage { .. }
        | Cause::EpochTooHigh { .. }
        | Cause::EndMissing { .. }
        | Cause::Forgotten(_) => FindingCode::MetadataDamaged,
        Cause::Record { .. }
        | Cause::RecordType { .. }
        | Cause::Feature { .. }
        | Cause::NoMetadataVersion
        | Cause::QuorumMismatch(_)
        | Cause::NoVoters
        | Cause::DirectoryId { .. } => FindingCode::MetadataIncompatible,
    }
}

fn effect(node: &Node<'_>, prediction: &Prediction<'_>, strays: &[&PartitionFacts]) -> (StartupEffect, Severity) {
    let is_whole_log = matches!(prediction.cause, Cause::NoRecords);
    match prediction.outcome {
        Outcome::Normal | Outcome::NotChecked { is_expected: true } => (StartupEffect::Nothing, Severity::Routine),
        Outcome::MayLoseMetadata if is_whole_log => (StartupEffect::MarksStray, Severity::Warning),
        Outcome::Tolerated
        | Outcome::Refetches
        | Outcome::MayLoseMetadata
        | Outcome::DependsOnRelease
        | Outcome::NotChecked { .. } => (StartupEffect::Nothing, Severity::Warning),
        Outcome::LosesMetadata if is_whole_log && !node.can_refetch() => (StartupEffect::MarksStray, Severity::Fatal),
        Outcome::LosesMetadata if strays.is_empty() => (StartupEffect::Nothing, Severity::Loss),
        Outcome::LosesMetadata => (StartupEffect::MarksStray, Severity::Loss),
        Outcome::Exits | Outcome::Misbehaves | Outcome::Hangs => (StartupEffect::Exits, Severity::Fatal),
    }
}

fn locate(problem: Problem, cause: &Cause<'_>) -> Problem {
    let at = |problem: Problem, place: &BatchLocation| {
        let mut problem = problem.partition(METADATA_LOG_DIR).file(&place.file);
        problem.finding = problem.finding.at(Position(place.position)).offset(place.offset);
        problem
    };
    let file = match cause {
        Cause::SmallFile { file: BOOTSTRAP_FILE, .. } | Cause::Feature { place: None, .. } => {
            return problem.file(BOOTSTRAP_FILE);
        }
        Cause::DirectoryId { .. } => return problem.file(META_PROPERTIES),
        Cause::Damage { damage, .. } => return at(problem, &damage.place),
        Cause::EpochTooHigh { place, .. }
        | Cause::Record { place, .. }
        | Cause::RecordType { place, .. }
        | Cause::Feature { place: Some(place), .. } => return at(problem, place),
        Cause::Snapshot { file, damage } => {
            let mut problem = problem.partition(METADATA_LOG_DIR).file(&file.name);
            problem.finding = problem.finding.at(Position(damage.position));
            return problem;
        }
        Cause::QuorumState { .. } | Cause::QuorumMismatch(_) => {
            return problem.partition(METADATA_LOG_DIR).file(QUORUM_STATE).line(Some(1));
        }
        Cause::EndMissing { end_offset, .. } => {
            let mut problem = problem.partition(METADATA_LOG_DIR);
            problem.finding = problem.finding.offset(*end_offset);
            return problem;
        }
        Cause::SmallFile { file, .. } | Cause::FileName { file } => Some(*file),
        Cause::Interrupted => Some(GUARD_FILE),
        Cause::VoteLost => Some(QUORUM_STATE),
        Cause::NoSnapshot { first } => Some(first.name.as_str()),
        Cause::NotFound
        | Cause::InUse
        | Cause::Unreadable(_)
        | Cause::OfVendor
        | Cause::NoRecords
        | Cause::Forgotten(_)
        | Cause::NoMetadataVersion
        | Cause::NoVoters => None,
    };
    let mut problem = problem.partition(METADATA_LOG_DIR);
    problem.finding.file = file.map(str::to_owned);
    problem
}
