//! Predictions from names and small files: a lost log, `quorum-state` and its neighbors.

use super::node::{LogContents, Node, Role};
use super::prediction::{Cause, ManualRepair, Outcome, Prediction};
use crate::cluster::inspection::{BOOTSTRAP_FILE, BootstrapContents, inspect_bootstrap};
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, LEADER_EPOCH_CHECKPOINT, LOCK, PARTITION_METADATA, PartitionFile, QUORUM_STATE,
    RECOVERY_POINT_CHECKPOINT,
};
use crate::format::partition_metadata::PartitionMetadata;
use crate::format::quorum_state::{QuorumState, QuorumStateError};
use crate::format::{java, leader_epoch_checkpoint};
use crate::plan::EntryKind;
use crate::plan::preflight::{DirState, LogDirFacts, PartitionFacts, SmallFile};
use crate::terms::{FileError, IoFailure, KafkaVersion, Uuid, lead_in};

/// The fixed topic id of `__cluster_metadata`.
const METADATA_TOPIC_ID: Uuid = Uuid(1_u128.to_be_bytes());
/// This release stopped comparing `quorum-state` with the configuration, and stopped discarding a
/// `quorum-state` that is not JSON.
pub(super) const NEW_QUORUM_STATE: KafkaVersion = KafkaVersion::new(3, 8, 0);

pub(super) fn predict<'a>(node: &Node<'a>) -> Vec<Prediction<'a>> {
    let mut predictions = Vec::from_iter(not_checked(node));
    // The rules for log dirs report a metadata log dir that is missing or unreadable.
    let Some(home) = node.home.filter(|home| home.state == DirState::Listed) else {
        return predictions;
    };
    predictions.extend(bootstrap(node));
    if let Some(dir) = node.dir {
        if dir.unreadable.is_some() {
            return predictions;
        }
        predictions.extend(quorum_state(node, home, dir));
        predictions.extend(small_file(LEADER_EPOCH_CHECKPOINT, &dir.epochs, epochs_error));
        predictions.extend(small_file(PARTITION_METADATA, &dir.metadata, topic_id_error));
        predictions.extend(file_names(dir));
    }
    predictions.extend(no_records(node, home));
    predictions
}

fn not_checked<'a>(node: &Node<'a>) -> Option<Prediction<'a>> {
    let (cause, is_expected) = match (&node.log.contents, node.dir.and_then(|dir| dir.unreadable.as_ref())) {
        // Kafka would get the same error, whichever user it runs as.
        (LogContents::Unreadable(error), _) if error.failure == Some(IoFailure::BAD_SECTOR) => {
            let prediction = Prediction::new(unreadable(error).cause, Outcome::Misbehaves);
            return Some(prediction.repair(ManualRepair::replace_log(node)));
        }
        (LogContents::Unreadable(error), _) | (_, Some(error)) => return Some(unreadable(error)),
        (LogContents::BrokerRunning, _) => (Cause::InUse, true),
        (LogContents::BrokerStateUnknown, _) => (Cause::InUse, false),
        (LogContents::Absent, _) if node.home.is_none() && node.facts.dirs.iter().any(LogDirFacts::is_kraft) => {
            (Cause::NotFound, true)
        }
        _ => return None,
    };
    Some(Prediction::new(cause, Outcome::NotChecked { is_expected }))
}

fn unreadable(error: &FileError) -> Prediction<'_> {
    let cause = Cause::Unreadable(error.after(lead_in::METADATA_UNCHECKED));
    Prediction::new(cause, Outcome::NotChecked { is_expected: false })
}

fn quorum_state<'a>(node: &Node<'a>, home: &'a LogDirFacts, dir: &PartitionFacts) -> Option<Prediction<'a>> {
    let mut entries = dir.entries.iter();
    let is_not_a_file = entries.any(|entry| entry.name == QUORUM_STATE && entry.kind != EntryKind::File);
    let (error, outcome) = match &home.quorum_state {
        _ if is_not_a_file => (format!("{QUORUM_STATE} is not a regular file"), Outcome::Exits),
        SmallFile::Missing if node.role == Role::Voter && dir.bytes() > 0 => {
            let prediction = Prediction::new(Cause::VoteLost, Outcome::Tolerated);
            return Some(prediction.repair(ManualRepair::RemoveFile(QUORUM_STATE)));
        }
        SmallFile::Missing => return None,
        SmallFile::Unreadable(error) => return Some(unreadable(error)),
        SmallFile::Bytes(bytes) => {
            let error = QuorumState::parse(bytes).err()?;
            let is_discarded = node.log.is_release_certain
                && node.facts.version < NEW_QUORUM_STATE
                && error == QuorumStateError::NotAnObject;
            (error.to_string(), if is_discarded { Outcome::Tolerated } else { Outcome::Exits })
        }
    };
    Some(Prediction::new(Cause::QuorumState { error }, outcome).repair(ManualRepair::RemoveFile(QUORUM_STATE)))
}

/// Checks a file that Kafka writes again if it is missing, and fails on if it is wrong.
fn small_file<'a>(
    file: &'static str,
    contents: &'a SmallFile,
    find_error: fn(&[u8]) -> Option<String>,
) -> Option<Prediction<'a>> {
    let error = match contents {
        SmallFile::Missing => return None,
        SmallFile::Unreadable(error) => return Some(unreadable(error)),
        SmallFile::Bytes(bytes) => find_error(bytes)?,
    };
    Some(Prediction::new(Cause::SmallFile { file, error }, Outcome::Exits).repair(ManualRepair::RemoveFile(file)))
}

fn epochs_error(bytes: &[u8]) -> Option<String> {
    leader_epoch_checkpoint::parse(bytes).err().map(|error| error.to_string())
}

fn topic_id_error(bytes: &[u8]) -> Option<String> {
    match PartitionMetadata::parse(bytes) {
        Ok(metadata) if metadata.topic_id == METADATA_TOPIC_ID => None,
        Ok(metadata) => Some(format!("the topic id is {}, not {METADATA_TOPIC_ID}", metadata.topic_id)),
        Err(error) => Some(error.to_string()),
    }
}

fn bootstrap<'a>(node: &Node<'a>) -> Option<Prediction<'a>> {
    let contents = match &node.log.bootstrap {
        SmallFile::Missing => return None,
        SmallFile::Unreadable(error) => return Some(unreadable(error)),
        SmallFile::Bytes(bytes) => inspect_bootstrap(bytes),
    };
    let (error, outcome) = match contents {
        BootstrapContents::OfVendor => return None,
        // Kafka's own file is damaged without that record, or with an unknown one. Another distribution's may not be.
        BootstrapContents::Malformed { .. } | BootstrapContents::NoMetadataVersion if node.is_of_vendor => return None,
        BootstrapContents::Readable { corrupt_at, .. } => {
            let position = corrupt_at?;
            let is_unused = node.has_records();
            let outcome = if is_unused { Outcome::Tolerated } else { Outcome::Misbehaves };
            (format!("the batch at byte {position} has a wrong checksum"), outcome)
        }
        BootstrapContents::Malformed { position } => {
            (format!("the batch at byte {position} cannot be parsed"), Outcome::Exits)
        }
        BootstrapContents::NoMetadataVersion => ("no record sets metadata.version".to_owned(), Outcome::Exits),
    };
    let cause = Cause::SmallFile { file: BOOTSTRAP_FILE, error };
    Some(Prediction::new(cause, outcome).repair(ManualRepair::RemoveFile(BOOTSTRAP_FILE)))
}

fn file_names(dir: &PartitionFacts) -> impl Iterator<Item = Prediction<'_>> {
    let is_rejected = |name: &str, kind: EntryKind| {
        let is_segment = kind != EntryKind::Dir && PartitionFile::parse(name) == PartitionFile::BadNumber;
        is_segment || is_malformed_snapshot_name(name)
    };
    let rejected = dir.entries.iter().filter(move |entry| is_rejected(&entry.name, entry.kind));
    rejected.map(|entry| {
        Prediction::new(Cause::FileName { file: &entry.name }, Outcome::Exits)
            .repair(ManualRepair::RemoveFile(&entry.name))
    })
}

/// Kafka reads the offset and the epoch from fixed columns of every name with a snapshot's suffix.
fn is_malformed_snapshot_name(name: &str) -> bool {
    let suffixes = [".checkpoint", ".checkpoint.part", ".checkpoint.deleted"];
    let offset = name.get(..20).and_then(java::parse_i64);
    let epoch = name.get(21..31).and_then(java::parse_i32);
    suffixes.iter().any(|suffix| name.ends_with(suffix)) && (offset.is_none() || epoch.is_none())
}

/// Checks for a log that is missing or empty although the node has run before.
fn no_records<'a>(node: &Node<'a>, home: &LogDirFacts) -> Option<Prediction<'a>> {
    if node.has_records() || home.meta == SmallFile::Missing {
        return None;
    }
    let has_partitions = node.facts.dirs.iter().any(|dir| dir.logs().next().is_some());
    let is_controller_only = !node.is_broker();
    let has_run =
        [LOCK, CLEAN_SHUTDOWN_MARKER, RECOVERY_POINT_CHECKPOINT].iter().any(|name| home.entry(name).is_some())
            || node.quorum_state.as_ref().is_some_and(|state| state.leader_id >= 0);
    // Formatting leaves either the log's directory or bootstrap.checkpoint.
    let is_dir_lost = node.dir.is_none() && home.entry(BOOTSTRAP_FILE).is_none();
    let is_lost = has_partitions || is_controller_only && (has_run || is_dir_lost);
    let outcome = match node.role {
        Role::Voter if is_lost && node.has_partial_quorum() => Outcome::LosesMetadata,
        Role::Voter | Role::Observer if is_lost => Outcome::Refetches,
        Role::OnlyVoter if is_lost && node.needs_voter_records() && node.dynamic_voters().is_none() => Outcome::Hangs,
        Role::OnlyVoter if is_lost => Outcome::LosesMetadata,
        Role::Unknown if is_lost => Outcome::MayLoseMetadata,
        // A controller that stops cleanly leaves no trace outside its log, so it looks newly formatted.
        Role::OnlyVoter | Role::Voter if is_controller_only && node.dir.is_none() => Outcome::MayLoseMetadata,
        Role::OnlyVoter if has_run => Outcome::MayLoseMetadata,
        _ => return None,
    };
    let repair = if node.can_refetch() { ManualRepair::None } else { ManualRepair::RestoreCopy };
    Some(Prediction::new(Cause::NoRecords, outcome).repair(repair))
}
