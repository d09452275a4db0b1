//! Chooses the feature levels of a rebuilt log.
//!
//! The levels of `bootstrap.checkpoint` are those of the day of formatting, and the cluster may have been upgraded many
//! times since. Lost levels therefore become the defaults of the installed release, which fit everything that it wrote.

use std::collections::BTreeMap;

use super::merge::MergeInputs;
use super::node::LocalNode;
use super::refusal::{Refusal, RefusalKind, listed};
use crate::cluster::inspection::{AccessKind, ReadableRecords};
use crate::cluster::release_support::{
    KRAFT_VERSION, METADATA_VERSION, default_features, release_of_level, supported_levels,
};
use crate::cluster::{Bootstrap, features};
use crate::log::{Finding, FindingCode, Severity};
use crate::terms::KafkaVersion;

/// The first level of `metadata.version` (3.7-IV2) whose partitions have directories.
pub(super) const FIRST_WITH_DIRECTORIES: i16 = 17;
pub(super) const ELR_VERSION: &str = "eligible.leader.replicas.version";

pub(super) type Levels = BTreeMap<String, i16>;

/// Returns the levels, and what the plan says about those that are not the recorded ones.
pub(super) fn choose_levels(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
) -> Result<(Levels, Vec<Finding>), Refusal> {
    // Every node must support the levels, so the oldest release decides.
    let releases = inputs.nodes().filter_map(|node| node.setup.as_ref()?.kafka_version);
    let release = releases.min();
    let (mut levels, source) = base_levels(node, inputs, records, release)?;
    let had_elr = levels.get(ELR_VERSION).is_some_and(|level| *level > 0);
    let mut sentences =
        Vec::from_iter(source.map(|source| format!("The feature levels are lost, so the plan uses {source}.")));
    levels.extend(inputs.features.clone());
    for (name, needed, reason) in needs(node, inputs, records, release) {
        let is_possible = supported_levels(release.unwrap_or(node.startup.version), name).contains(&needed);
        let level = levels.get(name).copied().unwrap_or(0);
        if !is_possible || level >= needed {
            continue;
        }
        if inputs.features.contains_key(name) {
            return Err(RefusalKind::Conflict
                .because(format!("{name} cannot be {level}: {reason}, which needs level {needed}"))
                .hint(format!("Pass --feature {name}={needed} or higher, or leave it out.")));
        }
        levels.insert(name.to_owned(), needed);
        sentences.push(format!("{name} is raised to {needed}, because {reason}."));
    }
    levels.retain(|_, level| *level > 0);
    let turns_on = |name: &str| inputs.features.get(name).is_some_and(|level| *level > 0);
    if turns_on(KRAFT_VERSION) || turns_on(ELR_VERSION) && !had_elr {
        return Err(RefusalKind::NotApplicable
            .because(format!("only a running controller can turn on {KRAFT_VERSION} or {ELR_VERSION}"))
            .hint("Leave it out, and run kafka-features.sh upgrade after the startup."));
    }
    check_supported(&levels, inputs, release, node.startup.version)?;
    if sentences.is_empty() && inputs.features.is_empty() {
        return Ok((levels, Vec::new()));
    }
    let all = listed(levels.iter().map(|(name, level)| format!("{name} {level}")));
    sentences.push(format!("The new log has {all}."));
    let finding = Finding::new(FindingCode::MetadataLost, Severity::Warning, sentences.join(" "))
        .next("Kafka cannot lower most levels again. To choose others, add --feature NAME=LEVEL.");
    Ok((levels, vec![finding]))
}

/// Returns the levels of the newest log, or else others with the text of their source.
fn base_levels(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
    release: Option<KafkaVersion>,
) -> Result<(Levels, Option<String>), Refusal> {
    let has_topics = records.image.topics().next().is_some();
    let logs = inputs.nodes().map(|node| (!node.log.topic_ids.is_empty(), node.log.end, node.log.features.clone()));
    let logs = logs.chain([(has_topics, records.end, features(&records.image))]);
    // A log without topics is what a startup on an empty directory writes, from the levels of the formatting.
    let formatted = match logs.filter(|(.., levels)| levels.contains_key(METADATA_VERSION)).max() {
        Some((true, _, levels)) => return Ok((levels, None)),
        Some((false, _, levels)) => Some(levels),
        None => node.log.bootstrap.bytes().and_then(|bytes| Bootstrap::parse("", bytes).features.ok()),
    };
    let given = inputs.features.get(METADATA_VERSION).map(|level| release_of_level(*level));
    match (given.or(release), formatted.filter(|levels| levels.contains_key(METADATA_VERSION))) {
        (Some(version), _) => {
            let levels = default_features(version).map(|(name, level)| (name.to_owned(), level));
            let source = format!("the defaults of Kafka {version}, without eligible leader replicas");
            Ok((levels.collect(), Some(source)))
        }
        (None, Some(levels)) => {
            let source = "those of the formatting, which lack any later upgrade: the installed release is unknown";
            Ok((levels, Some(source.to_owned())))
        }
        (None, None) => Err(RefusalKind::VersionUnknown
            .because("the cluster's feature levels are lost, and the Kafka release that would supply them is unknown")
            .hint("Name the Apache Kafka release that will start with --kafka-version, or the level with --feature metadata.version=LEVEL.")),
    }
}

/// Returns the lowest levels that the disks, the records and the release need, each with the reason.
fn needs(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
    release: Option<KafkaVersion>,
) -> Vec<(&'static str, i16, &'static str)> {
    let has_several_dirs = inputs.brokers().any(|broker| {
        let mut ids = broker.replicas.iter().filter_map(|replica| replica.directory_id);
        let first = ids.next();
        ids.any(|id| Some(id) != first) || broker.setup.as_ref().is_some_and(|setup| setup.log_dirs > 1)
    });
    let is_dynamic = records.voters.is_some() || node.property("controller.quorum.voters").is_none();
    let has = |kind| records.state.count(kind) > 0;
    let uses_scram = inputs.nodes().any(|node| node.setup.as_ref().is_some_and(|setup| setup.uses_scram));
    let mut replicas = inputs.nodes().flat_map(|node| &node.replicas);
    let has_share_groups = replicas.any(|replica| replica.topic == "__share_group_state");
    let all = [
        (is_dynamic, METADATA_VERSION, 21, "the quorum is dynamic"),
        (has_several_dirs, METADATA_VERSION, FIRST_WITH_DIRECTORIES, "a broker has several log dirs"),
        (has(AccessKind::DelegationToken), METADATA_VERSION, 14, "the cluster has delegation tokens"),
        (uses_scram || has(AccessKind::ScramCredential), METADATA_VERSION, 11, "the cluster uses SCRAM"),
        (release.is_some_and(|release| release.major >= 4), METADATA_VERSION, 7, "the cluster runs Kafka 4"),
        (has_share_groups, "share.version", 1, "the disks hold share groups"),
    ];
    let needed = all.into_iter().filter(|(applies, ..)| *applies);
    needed.map(|(_, name, level, reason)| (name, level, reason)).collect()
}

/// Refuses a level that the release cannot load. If the release is only `assumed`, just the operator's levels are checked.
fn check_supported(
    levels: &Levels,
    inputs: &MergeInputs<'_>,
    release: Option<KafkaVersion>,
    assumed: KafkaVersion,
) -> Result<(), Refusal> {
    let version = release.unwrap_or(assumed);
    let mut checked = Vec::from_iter(inputs.features.iter());
    if release.is_some() {
        checked.extend(levels);
    }
    for (name, level) in checked {
        let supported = supported_levels(version, name);
        if !supported.contains(level) {
            let range = match supported.end() {
                0 => "has no such feature".to_owned(),
                highest => format!("supports levels {} to {highest}", supported.start()),
            };
            return Err(RefusalKind::Conflict
                .because(format!("{name} would be {level}, but Kafka {version} {range}"))
                .hint("Name the release that will start with --kafka-version, or a level that it supports with --feature NAME=LEVEL."));
        }
    }
    Ok(())
}
