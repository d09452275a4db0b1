//! Predicts what a KRaft node does with its metadata log at startup.
//!
//! `metadata::inspection` reads the log. `node` works out the node's role. `rules` decides on a `Prediction` for each
//! cause, and `report` turns it into a problem. [`diagnose`] sums up the predictions for one node, as the input of
//! `metadata check` and of the repairs.

mod node;
mod prediction;
mod report;
mod rules;

use std::collections::HashSet;

use serde::Serialize;

use self::node::MetadataNode;
use self::prediction::{ManualRepair, MetadataLogCause, PredictedStartup, Prediction};
use self::report::can_merge;
use super::facts::{LogDirFacts, PartitionFacts, SmallFile, StartupFacts};
use super::problem::{Problem, StartupEffect};
use super::stray::{check_strays, unknown_topic_id};
use crate::format::file_name::{PartitionFile, leading_offset};
use crate::log::{FindingCode, Severity};
use crate::metadata::inspection::{BOOTSTRAP_FILE, BatchLocation, LogInspection};
use crate::terms::Offset;

pub(crate) use node::{Distribution, LogContents, MetadataEvidence, MetadataLogFacts, QuorumConfig, QuorumRole};

pub(crate) const METADATA_LOG_DIR: &str = "__cluster_metadata-0";

/// The problems of the metadata log, and those of partitions that become stray for another reason than its damage.
pub(super) struct MetadataLogProblems {
    pub(super) problems: Vec<Problem>,
    pub(super) strays: Vec<Problem>,
}

/// Checks the metadata log. Partitions that become stray because the log is damaged are listed in
/// the problem that names the damage, and not as problems of their own.
pub(super) fn check_metadata_log(facts: &StartupFacts, log: &MetadataLogFacts) -> MetadataLogProblems {
    if !facts.config.is_kraft() {
        return MetadataLogProblems { problems: Vec::new(), strays: Vec::new() };
    }
    let node = MetadataNode::of(facts, log);
    let (predictions, unknown_logs) = predict_all(&node);
    let runs_on_local_metadata = !node.is_being_repaired()
        && !node.is_confluent_server
        && !predictions.iter().any(Prediction::replaces_local_metadata);
    let loss_index = predictions.iter().position(|prediction| prediction.outcome == PredictedStartup::LosesMetadata);

    let mut problems = misplaced_logs(facts);
    for (index, prediction) in predictions.iter().enumerate() {
        let strays = if Some(index) == loss_index { &unknown_logs[..] } else { &[] };
        problems.push(report::problem(&node, prediction, strays));
    }
    // A set of addresses keeps the lookup fast with thousands of partitions.
    let unknown_addresses: HashSet<*const PartitionFacts> =
        unknown_logs.iter().copied().map(std::ptr::from_ref).collect();
    let is_explained = |partition: &PartitionFacts| {
        let is_unknown = || unknown_addresses.contains(&std::ptr::from_ref(partition));
        // A partition is explained, and is not reported as stray, if the metadata on disk does not decide or the
        // metadata loss lists it. A partition without a topic id becomes stray whatever the metadata says.
        partition.metadata != SmallFile::Missing && (!runs_on_local_metadata || loss_index.is_some() && is_unknown())
    };
    let is_deleted = |id| node.inspection.is_some_and(|log| log.replayed.deleted_topics.contains_key(&id));
    let strays = check_strays(facts, node.image(), &is_explained, &is_deleted);
    MetadataLogProblems { problems, strays }
}

/// Returns all predictions, and the partitions that the node will not find in its metadata.
fn predict_all<'a>(node: &MetadataNode<'a>) -> (Vec<Prediction<'a>>, Vec<&'a PartitionFacts>) {
    if node.is_being_repaired() {
        return (vec![Prediction::new(MetadataLogCause::Interrupted, PredictedStartup::Exits)], Vec::new());
    }
    let mut predictions = rules::predict_from_files(node);
    let unknown = unknown_partitions(node);
    if let Some(inspection) = node.inspection {
        predictions.extend(rules::predict_damage(node, inspection, !unknown.is_empty()));
    }
    let loses_metadata = predictions.iter().any(|prediction| prediction.outcome == PredictedStartup::LosesMetadata);
    let is_damaged = loses_metadata || predictions.iter().any(Prediction::breaks_replay);
    predictions.extend(rules::predict_incompatibility(node, is_damaged));
    (predictions, unknown)
}

/// Returns the partitions that the node will not find in its metadata, and that were not deleted.
fn unknown_partitions<'a>(node: &MetadataNode<'a>) -> Vec<&'a PartitionFacts> {
    let partitions = node.facts.dirs.iter().flat_map(LogDirFacts::logs);
    if !node.has_records() {
        return partitions.collect();
    }
    // krescue does not understand the records of Confluent Server, so they may describe any partition.
    let (Some(inspection), Some(image), false) = (node.inspection, node.image(), node.is_confluent_server) else {
        return Vec::new();
    };
    let deleted = &inspection.replayed.deleted_topics;
    let is_unknown = |partition: &&PartitionFacts| {
        unknown_topic_id(image, partition).is_some_and(|topic_id| !deleted.contains_key(&topic_id))
    };
    partitions.filter(is_unknown).collect()
}

/// Returns a problem for each metadata log outside the metadata log dir.
fn misplaced_logs(facts: &StartupFacts) -> Vec<Problem> {
    let Some(metadata_dir) = facts.config.metadata_dir.as_ref() else { return Vec::new() };
    let others = facts.dirs.iter().filter(|dir| dir.path != *metadata_dir && dir.has_logs);
    let problem = |dir: &LogDirFacts| {
        let text = format!(
            "This log dir holds a {METADATA_LOG_DIR}, but the metadata log dir is {}. \
             Kafka will exit with \"Found unexpected metadata location\".",
            metadata_dir.display()
        );
        let next = "Name the log dir with the current metadata log in metadata.log.dir, or first in log.dirs. \
                    Move any other copy out of the log dirs.";
        let problem = Problem::new(FindingCode::MetadataLog, StartupEffect::Exits, text).next(next);
        problem.dir(&dir.path).partition(METADATA_LOG_DIR)
    };
    others.filter(|dir| dir.metadata_log().is_some()).map(problem).collect()
}

/// What the node does at its next startup, from best to worst. With `refetches`, it gets the log from the quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

/// How `metadata repair` makes the segments and snapshots loadable.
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
    /// The log is lost, or its newest snapshot is, so it must be fetched, copied or rebuilt.
    Replace,
}

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct MetadataDiagnosis {
    pub(crate) role: QuorumRole,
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
    pub(crate) is_confluent_server: bool,
}

/// Sums up all predictions for a KRaft node: the worst outcome of its startup, and the one remedy for its log. If two
/// predictions need different remedies, the log must be replaced, or merged into a new snapshot if that is possible.
pub(crate) fn diagnose(facts: &StartupFacts, log: &MetadataLogFacts) -> MetadataDiagnosis {
    let node = MetadataNode::of(facts, log);
    let mut diagnosis = MetadataDiagnosis {
        role: node.role,
        startup: MetadataStartup::Starts,
        bad_files: Vec::new(),
        remedy: LogRemedy::None,
        obstacle: misplaced_logs(facts).pop(),
        other_problem: None,
        has_records: node.has_records(),
        lacks_end: false,
        is_confluent_server: node.is_confluent_server,
    };
    if diagnosis.obstacle.is_some() {
        diagnosis.startup = MetadataStartup::Exits;
    }
    let (predictions, _) = predict_all(&node);
    for prediction in &predictions {
        diagnosis.startup = diagnosis.startup.max(startup_of(prediction.outcome));
        diagnosis.lacks_end |=
            matches!(prediction.cause, MetadataLogCause::EndMissing { .. } | MetadataLogCause::RecordLost(_));
        // A diagnosis lists no stray partitions.
        let problem = report::problem(&node, prediction, &[]);
        let remedy = remedy_for(&node, prediction);
        if matches!(prediction.outcome, PredictedStartup::NotChecked { .. }) {
            diagnosis.obstacle = Some(problem);
        } else if let ManualRepair::RemoveFile(file) = prediction.repair
            && file != BOOTSTRAP_FILE
        {
            // `BOOTSTRAP_FILE` is never listed, because the first startup of a cluster needs its records.
            diagnosis.bad_files.push(file.to_owned());
        } else if remedy != LogRemedy::None {
            let conflicts = diagnosis.remedy != LogRemedy::None && diagnosis.remedy != remedy;
            diagnosis.remedy = if conflicts { LogRemedy::Replace } else { remedy };
        } else if problem.finding.severity >= Severity::Loss {
            diagnosis.other_problem = Some(problem);
        }
    }
    if diagnosis.remedy == LogRemedy::Replace && can_merge(&node) {
        diagnosis.remedy = LogRemedy::Merge;
    }
    diagnosis
}

fn startup_of(outcome: PredictedStartup) -> MetadataStartup {
    match outcome {
        PredictedStartup::Normal | PredictedStartup::Tolerated => MetadataStartup::Starts,
        PredictedStartup::Refetches => MetadataStartup::Refetches,
        PredictedStartup::DependsOnRelease | PredictedStartup::NotChecked { .. } => MetadataStartup::Unknown,
        PredictedStartup::MayLoseMetadata => MetadataStartup::MayLoseMetadata,
        PredictedStartup::LosesMetadata | PredictedStartup::Misbehaves => MetadataStartup::LosesMetadata,
        PredictedStartup::Hangs => MetadataStartup::Hangs,
        PredictedStartup::Exits => MetadataStartup::Exits,
    }
}

fn remedy_for(node: &MetadataNode<'_>, prediction: &Prediction<'_>) -> LogRemedy {
    let obsolete_files = |end: Offset| node.inspection.map_or_default(|log| files_below(node, log, end));
    let (files, keep_from) = match &prediction.repair {
        ManualRepair::Refetch | ManualRepair::RestoreCopy => return LogRemedy::Replace,
        ManualRepair::None if prediction.breaks_replay() => return LogRemedy::Replace,
        ManualRepair::None | ManualRepair::RemoveFile(_) => return LogRemedy::None,
        ManualRepair::RemoveSnapshots(snapshots) => {
            (snapshots.iter().map(|snapshot| snapshot.name.clone()).collect(), None)
        }
        ManualRepair::RemoveCoveredSegments { first_kept } => (obsolete_files(first_kept.base_offset), None),
        ManualRepair::KeepFrom(place) => (obsolete_files(place.offset), Some((*place).clone())),
    };
    LogRemedy::Remove { files, keep_from }
}

/// Returns the files of the segments that begin before `end`, and all snapshots except the newest.
fn files_below(node: &MetadataNode<'_>, log: &LogInspection, end: Offset) -> Vec<String> {
    let is_below = |name: &&String| match PartitionFile::parse(name) {
        PartitionFile::MetadataSnapshot { .. } => log.snapshots.last().is_some_and(|newest| newest.name != **name),
        PartitionFile::Segment { .. } => leading_offset(name).is_some_and(|offset| offset < end),
        _ => false,
    };
    let entries = node.dir.iter().flat_map(|dir| &dir.entries);
    entries.map(|entry| &entry.name).filter(is_below).cloned().collect()
}
