//! Predicts what a KRaft node does with its metadata log at startup.
//!
//! `cluster::inspection` reads the log. `node` works out the node's role. `files`, `damage` and
//! `compatibility` decide on a `Prediction` for each cause. `report` turns it into a problem, with
//! the texts of `wording` and `remedy`.

use std::collections::HashSet;

mod compatibility;
mod damage;
mod diagnosis;
mod files;
mod node;
mod prediction;
mod remedy;
mod report;
mod wording;

pub(crate) use diagnosis::{Diagnosis, LogRemedy, MetadataStartup, diagnose};
pub(crate) use node::{Distribution, LogContents, MetadataLogFacts, QuorumConfig, Role, Traces};

use self::node::Node;
use self::prediction::{Cause, Outcome, Prediction};
use super::facts::{PartitionFacts, SmallFile, StartupFacts};
use super::problem::{Problem, StartupEffect};
use super::stray::{stray_except, unknown_topic_id};
use crate::log::FindingCode;

/// The name of the metadata log's directory.
pub(crate) const METADATA_LOG_DIR: &str = "__cluster_metadata-0";

/// The problems of the metadata log, and the stray partitions that it does not explain.
pub(super) struct Checked {
    pub(super) problems: Vec<Problem>,
    pub(super) strays: Vec<Problem>,
}

/// Checks the metadata log. Partitions that become stray because the log is damaged are listed in
/// the problem that names the damage, and not as problems of their own.
pub(super) fn check_metadata_log(facts: &StartupFacts, log: &MetadataLogFacts) -> Checked {
    if !facts.config.is_kraft() {
        return Checked { problems: Vec::new(), strays: Vec::new() };
    }
    let node = Node::of(facts, log);
    let (predictions, unknown) = predictions(&node);
    let is_loaded =
        !node.is_being_repaired() && !node.is_of_vendor && !predictions.iter().any(Prediction::replaces_local_metadata);
    let loss = predictions.iter().position(|of| of.outcome == Outcome::LosesMetadata);

    let mut problems = misplaced(facts);
    for (index, prediction) in predictions.iter().enumerate() {
        let strays = if Some(index) == loss { &unknown[..] } else { &[] };
        problems.push(report::problem(&node, prediction, strays));
    }
    let listed: HashSet<*const PartitionFacts> = unknown.iter().copied().map(std::ptr::from_ref).collect();
    let is_explained = |partition: &PartitionFacts| {
        let is_listed = || listed.contains(&std::ptr::from_ref(partition));
        // A partition without a topic id becomes stray whatever the metadata says.
        partition.metadata != SmallFile::Missing && (!is_loaded || loss.is_some() && is_listed())
    };
    let is_deleted = |id| node.inspection.is_some_and(|log| log.replayed.deleted_topics.contains_key(&id));
    let strays = stray_except(facts, node.image(), &is_explained, &is_deleted);
    Checked { problems, strays }
}

/// Returns all predictions, and the partitions that the node will not find in its metadata.
fn predictions<'a>(node: &Node<'a>) -> (Vec<Prediction<'a>>, Vec<&'a PartitionFacts>) {
    if node.is_being_repaired() {
        return (vec![Prediction::new(Cause::Interrupted, Outcome::Exits)], Vec::new());
    }
    let mut predictions = files::predict(node);
    let unknown = unknown_partitions(node);
    if let Some(inspection) = node.inspection {
        predictions.extend(damage::predict(node, inspection, !unknown.is_empty()));
    }
    let is_damaged = predictions.iter().any(|of| of.outcome == Outcome::LosesMetadata || of.breaks_replay());
    predictions.extend(compatibility::predict(node, is_damaged));
    (predictions, unknown)
}

/// Returns the partitions that the node will not find in its metadata, and that were not deleted.
fn unknown_partitions<'a>(node: &Node<'a>) -> Vec<&'a PartitionFacts> {
    let partitions = node.facts.dirs.iter().flat_map(super::LogDirFacts::logs);
    if !node.has_records() {
        return partitions.collect();
    }
    // A record that krescue does not understand may hold any partition.
    let (Some(inspection), Some(image), false) = (node.inspection, node.image(), node.is_of_vendor) else {
        return Vec::new();
    };
    let deleted = &inspection.replayed.deleted_topics;
    let is_unknown = |partition: &&PartitionFacts| {
        unknown_topic_id(image, partition).is_some_and(|topic_id| !deleted.contains_key(&topic_id))
    };
    partitions.filter(is_unknown).collect()
}

/// Returns a problem for each metadata log outside the metadata log dir.
fn misplaced(facts: &StartupFacts) -> Vec<Problem> {
    let Some(home) = facts.config.metadata_dir.as_ref() else {
        return Vec::new();
    };
    let others = facts.dirs.iter().filter(|dir| dir.path != *home && dir.has_logs);
    others
        .filter(|dir| dir.partitions.iter().any(PartitionFacts::is_metadata_log))
        .map(|dir| {
            let text = format!(
                "This log dir holds a {METADATA_LOG_DIR}, but the metadata log dir is {}. \
                 Kafka will exit with \"Found unexpected metadata location\".",
                home.display()
            );
            Problem::new(FindingCode::MetadataLog, StartupEffect::Exits, text)
                .dir(&dir.path)
                .partition(METADATA_LOG_DIR)
                .next(
                    "Name the log dir with the current metadata log in metadata.log.dir, or first in log.dirs. \
                     Move any other copy out of the log dirs.",
                )
        })
        .collect()
}
