//! Sums up the predictions for one node, as the input of `metadata check` and of the repairs.

use serde::Serialize;

use super::node::{MetadataLogFacts, Node, Role};
use super::prediction::{Cause, ManualRepair, Outcome, Prediction};
use super::remedy::can_merge;
use super::{misplaced, predictions, report};
use crate::cluster::inspection::{BOOTSTRAP_FILE, BatchLocation, LogInspection};
use crate::format::file_name::{PartitionFile, leading_offset};
use crate::log::Severity;
use crate::plan::preflight::{Problem, StartupFacts};
use crate::terms::Offset;

/// What the node does at its next startup, from best to worst. The JSON names are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum MetadataStartup {
    Starts,
    Refetches,
    Unknown,
    MayLoseMetadata,
    LosesMetadata,
    Hangs,
    Exits,
}

/// What the segments and snapshots need.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LogRemedy {
    None,
    /// The other files hold all metadata once `files` are gone. If `keep_from` is set, the batches from there on
    /// become a new segment first.
    Remove {
        files: Vec<String>,
        keep_from: Option<BatchLocation>,
    },
    /// No choice of files is enough, but the valid records have an intact snapshot or the start of the log before them.
    Merge,
    /// The log is lost, or its newest snapshot is.
    Replace,
}

/// The state of a node's metadata log.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct Diagnosis {
    pub(crate) role: Role,
    pub(crate) startup: MetadataStartup,
    /// The small files in the log's directory that Kafka fails on and does not need.
    pub(crate) bad_files: Vec<String>,
    pub(crate) remedy: LogRemedy,
    /// A problem that rules out every repair.
    pub(crate) obstacle: Option<Problem>,
    /// A serious problem that no repair of the log solves.
    pub(crate) other_problem: Option<Problem>,
    /// Whether the log holds more than formatting writes.
    pub(crate) has_records: bool,
    /// Whether other files show that the log once was longer.
    pub(crate) lacks_end: bool,
    /// Whether the metadata is that of Confluent Server, which is never repaired.
    pub(crate) is_of_vendor: bool,
}

/// Diagnoses the metadata log of a KRaft node.
pub(crate) fn diagnose(facts: &StartupFacts, log: &MetadataLogFacts) -> Diagnosis {
    let node = Node::of(facts, log);
    let mut diagnosis = Diagnosis {
        role: node.role,
        startup: MetadataStartup::Starts,
        bad_files: Vec::new(),
        remedy: LogRemedy::None,
        obstacle: misplaced(facts).pop(),
        other_problem: None,
        has_records: node.has_records(),
        lacks_end: false,
        is_of_vendor: node.is_of_vendor,
    };
    if diagnosis.obstacle.is_some() {
        diagnosis.startup = MetadataStartup::Exits;
    }
    for prediction in &predictions(&node).0 {
        diagnosis.startup = diagnosis.startup.max(startup(prediction.outcome));
        diagnosis.lacks_end |= matches!(prediction.cause, Cause::EndMissing { .. } | Cause::Forgotten(_));
        let problem = report::problem(&node, prediction, &[]);
        match (&prediction.repair, remedy(&node, prediction)) {
            _ if matches!(prediction.outcome, Outcome::NotChecked { .. }) => {
                diagnosis.obstacle = Some(problem);
            }
            (ManualRepair::RemoveFile(file), _) if *file != BOOTSTRAP_FILE => {
                diagnosis.bad_files.push((*file).to_owned());
            }
            (_, LogRemedy::None) if problem.finding.severity >= Severity::Loss => {
                diagnosis.other_problem = Some(problem);
            }
            (_, LogRemedy::None) => {}
            (_, remedy) if diagnosis.remedy == LogRemedy::None || diagnosis.remedy == remedy => {
                diagnosis.remedy = remedy;
            }
            _ => diagnosis.remedy = LogRemedy::Replace,
        }
    }
    if diagnosis.remedy == LogRemedy::Replace && can_merge(&node) {
        diagnosis.remedy = LogRemedy::Merge;
    }
    diagnosis
}

fn startup(outcome: Outcome) -> MetadataStartup {
    match outcome {
        Outcome::Normal | Outcome::Tolerated => MetadataStartup::Starts,
        Outcome::Refetches => MetadataStartup::Refetches,
        Outcome::DependsOnRelease | Outcome::NotChecked { .. } => MetadataStartup::Unknown,
        Outcome::MayLoseMetadata => MetadataStartup::MayLoseMetadata,
        Outcome::LosesMetadata | Outcome::Misbehaves => MetadataStartup::LosesMetadata,
        Outcome::Hangs => MetadataStartup::Hangs,
        Outcome::Exits => MetadataStartup::Exits,
    }
}

fn remedy(node: &Node<'_>, prediction: &Prediction<'_>) -> LogRemedy {
    let covered = |end: Offset| node.inspection.map_or_default(|log| files_below(node, log, end));
    let (files, keep_from) = match &prediction.repair {
        ManualRepair::Refetch | ManualRepair::RestoreCopy => return LogRemedy::Replace,
        ManualRepair::None if prediction.breaks_replay() => {
            return LogRemedy::Replace;
        }
        ManualRepair::None | ManualRepair::RemoveFile(_) => return LogRemedy::None,
        ManualRepair::RemoveSnapshots(snapshots) => {
            (snapshots.iter().map(|snapshot| snapshot.name.clone()).collect(), None)
        }
        ManualRepair::RemoveCoveredSegments { first_kept } => (covered(first_kept.base_offset), None),
        ManualRepair::KeepFrom(place) => (covered(place.offset), Some((*place).clone())),
    };
    LogRemedy::Remove { files, keep_from }
}

/// Returns the files of the segments that begin before `end`, and all snapshots except the newest.
fn files_below(node: &Node<'_>, log: &LogInspection, end: Offset) -> Vec<String> {
    let is_below = |name: &&String| match PartitionFile::parse(name) {
        PartitionFile::MetadataSnapshot { .. } => log.snapshots.last().is_some_and(|newest| newest.name != **name),
        PartitionFile::Segment { .. } => leading_offset(name).is_some_and(|offset| offset < end),
        _ => false,
    };
    let entries = node.dir.iter().flat_map(|dir| &dir.entries);
    entries.map(|entry| &entry.name).filter(is_below).cloned().collect()
}
