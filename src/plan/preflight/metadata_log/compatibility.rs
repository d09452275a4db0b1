//! Predictions for intact metadata that this release or this configuration cannot load.

use super::files::NEW_QUORUM_STATE;
use super::node::{Distribution, Node, Role};
use super::prediction::{Cause, ManualRepair, Outcome, Prediction, QuorumMismatch};
use crate::cluster::inspection::{BootstrapContents, Replayed, inspect_bootstrap};
use crate::cluster::release_support::{
    KRAFT_VERSION, METADATA_VERSION, is_newer_than_known, newest_record_version, supported_levels,
};
use crate::format::file_name::QUORUM_STATE;
use crate::format::meta_properties::MetaProperties;
use crate::terms::Uuid;

/// Returns what the release or the configuration rejects. `is_damaged` says that damage was
/// reported which also explains any missing or contradictory records.
pub(super) fn predict<'a>(node: &Node<'a>, is_damaged: bool) -> Vec<Prediction<'a>> {
    if node.is_of_vendor {
        return of_vendor(node);
    }
    let mut predictions = Vec::from_iter(bootstrap_version(node));
    predictions.extend(quorum_state(node));
    let Some(replayed) = node.inspection.map(|inspection| &inspection.replayed) else {
        return predictions;
    };
    let features = features(node, replayed);
    // Records of a newer release follow from its feature levels, and need no findings of their own.
    if features.is_empty() {
        predictions.extend(record_types(node, replayed));
    }
    if features.is_empty() && !is_damaged {
        predictions.extend(replay_fault(node, replayed));
        predictions.extend(voters(node));
    }
    predictions.extend(features);
    predictions
}

/// Only Apache Kafka is known to reject the metadata of Confluent Server. What that one accepts is unknown.
fn of_vendor<'a>(node: &Node<'a>) -> Vec<Prediction<'a>> {
    let replayed = if node.log.installed == Distribution::Apache { node.inspection } else { None };
    let mut predictions = replayed.map_or_default(|log| features(node, &log.replayed));
    predictions.push(Prediction::new(Cause::OfVendor, Outcome::NotChecked { is_expected: false }));
    predictions
}

/// Returns the outcome of metadata that krescue's tables list as unsupported by the release.
fn unsupported(node: &Node<'_>) -> Outcome {
    if node.log.is_release_certain { Outcome::Exits } else { Outcome::DependsOnRelease }
}

/// Returns a prediction for each feature with an unsupported level.
fn features<'a>(node: &Node<'a>, replayed: &'a Replayed) -> Vec<Prediction<'a>> {
    let mut predictions = Vec::new();
    let mut last_name = None;
    // The highest level of a feature comes first, since it determines the release that is needed.
    for ((name, level), place) in replayed.feature_records.iter().rev() {
        let supported = supported_levels(node.facts.version, name);
        // A controller checks every record that it replays. A broker does so only for these two
        // features, and compares the others' current levels when it registers.
        let is_checked = node.is_controller()
            || [METADATA_VERSION, KRAFT_VERSION].contains(&name.as_str())
            || replayed.features.get(name) == Some(level);
        if is_checked && !supported.contains(level) && last_name.replace(name) != Some(name) {
            let cause = Cause::Feature { place: Some(place), name, level: *level, supported };
            predictions.push(Prediction::new(cause, unsupported(node)));
        }
    }
    // An unsupported metadata.version makes the other features irrelevant.
    let is_version = |of: &Prediction<'_>| matches!(of.cause, Cause::Feature { name, .. } if name == METADATA_VERSION);
    if predictions.iter().any(is_version) {
        predictions.retain(is_version);
    }
    predictions
}

/// Checks the level that the node was formatted with.
fn bootstrap_version<'a>(node: &Node<'a>) -> Option<Prediction<'a>> {
    let BootstrapContents::Readable { metadata_version: level, .. } = inspect_bootstrap(node.log.bootstrap.bytes()?)
    else {
        return None;
    };
    let version = node.facts.version;
    // A controller writes this level into an empty log. Kafka 3.x also parses it at every startup.
    let is_used = version.major < 4 || node.is_controller() && !node.has_records();
    let supported = supported_levels(version, METADATA_VERSION);
    let in_log = node.inspection.and_then(|log| log.replayed.features.get(METADATA_VERSION));
    if !is_used || supported.contains(&level) || in_log.is_some_and(|level| !supported.contains(level)) {
        return None;
    }
    let cause = Cause::Feature { place: None, name: METADATA_VERSION, level, supported };
    Some(Prediction::new(cause, unsupported(node)))
}

/// Returns a prediction for the first record of an unknown type, else of an unknown version.
fn record_types<'a>(node: &Node<'a>, replayed: &'a Replayed) -> Option<Prediction<'a>> {
    let all = replayed.record_types.iter();
    let all = all.map(|(&(key, version), place)| (key, version, place, newest_record_version(node.facts.version, key)));
    let (key, version, place, newest) = all
        .filter(|(_, version, _, newest)| newest.is_none_or(|newest| *version > u32::from(newest)))
        .min_by_key(|(.., newest)| newest.is_some())?;
    // Kafka reads an unknown version with the newest layout it has. A record that does not fit that
    // layout is a replay fault.
    let outcome = if newest.is_some() && !is_newer_than_known(node.facts.version) {
        Outcome::MayLoseMetadata
    } else {
        unsupported(node)
    };
    Some(Prediction::new(Cause::RecordType { place, key, version, newest }, outcome))
}

fn replay_fault<'a>(node: &Node<'a>, replayed: &'a Replayed) -> Option<Prediction<'a>> {
    let Some((place, fault)) = &replayed.fault else {
        let needs_version = node.facts.version.major >= 4 && replayed.has_topics;
        let is_missing = needs_version && !replayed.features.contains_key(METADATA_VERSION);
        let outcome = if node.log.is_release_certain { Outcome::Misbehaves } else { Outcome::DependsOnRelease };
        return is_missing.then(|| Prediction::new(Cause::NoMetadataVersion, outcome));
    };
    // A release that krescue does not know may have records that explain the contradiction.
    let outcome = if replayed.has_unknown_records() && unsupported(node) != Outcome::Exits {
        Outcome::DependsOnRelease
    } else if node.is_controller() {
        Outcome::Exits
    } else {
        Outcome::Misbehaves
    };
    Some(Prediction::new(Cause::Record { place, fault: *fault }, outcome).repair(ManualRepair::replace_log(node)))
}

/// Compares `quorum-state` with the configuration and the release.
fn quorum_state<'a>(node: &Node<'a>) -> Option<Prediction<'a>> {
    let state = node.quorum_state.as_ref()?;
    let is_strict = node.facts.version < NEW_QUORUM_STATE;
    let sorted = |ids: &[i32]| {
        let mut ids = ids.to_vec();
        ids.sort_unstable();
        ids
    };
    let stored = sorted(&state.current_voters);
    let configured = sorted(node.log.quorum.as_ref().map_or(&[], |config| &config.static_voters));
    let voters_differ =
        !stored.is_empty() && !configured.is_empty() && stored != configured && node.dynamic_voters().is_none();
    let mismatch = if is_strict && state.data_version > 0 {
        QuorumMismatch::DataVersion(state.data_version)
    } else if voters_differ {
        QuorumMismatch::Voters { stored, configured }
    } else if is_strict && state.voted_id >= 0 && node.role == Role::Observer {
        QuorumMismatch::VoteOfObserver
    } else {
        return None;
    };
    let outcome = if is_strict {
        unsupported(node)
    } else if node.is_controller() {
        // Newer releases use the configured voters, which may not hold every committed record.
        Outcome::MayLoseMetadata
    } else if node.log.is_release_certain {
        return None;
    } else {
        Outcome::DependsOnRelease
    };
    let repair =
        if outcome == Outcome::MayLoseMetadata { ManualRepair::None } else { ManualRepair::RemoveFile(QUORUM_STATE) };
    Some(Prediction::new(Cause::QuorumMismatch(mismatch), outcome).repair(repair))
}

/// Checks that a controller which must elect itself finds itself among the voters.
fn voters<'a>(node: &Node<'a>) -> Option<Prediction<'a>> {
    let Some(voters) = node.dynamic_voters() else {
        let has_none = node.is_controller() && node.needs_voter_records() && node.has_records();
        let outcome = if node.role == Role::OnlyVoter { Outcome::Hangs } else { Outcome::Tolerated };
        return has_none.then(|| Prediction::new(Cause::NoVoters, outcome));
    };
    let own = voters.iter().find(|voter| Some(voter.id) == node.facts.config.node_id)?;
    let actual = MetaProperties::parse(node.home?.meta.bytes()?).ok()?.directory_id;
    // Kafka generates a new id if meta.properties has none.
    let actual = actual.unwrap_or(Uuid::ZERO);
    let recorded = own.directory_id;
    let outcome = if node.role == Role::OnlyVoter { Outcome::Hangs } else { Outcome::Tolerated };
    (recorded != Uuid::ZERO && recorded != actual && node.is_controller())
        .then(|| Prediction::new(Cause::DirectoryId { recorded, actual }, outcome))
}
