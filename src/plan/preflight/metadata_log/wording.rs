//! The message for each prediction: the cause, then what Kafka will do.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use super::METADATA_LOG_DIR;
use super::node::{LogContents, Node, Role};
use super::prediction::{Cause, Forgotten, Outcome, Prediction, QuorumMismatch};
use crate::cluster::inspection::{BadKind, Damage, DamageKind, SnapshotDamage, SnapshotFault, Truncation};
use crate::cluster::release_support::{METADATA_VERSION, first_release_with, is_newer_than_known};
use crate::cluster::replay::ReplayFault;
use crate::format::file_name::{META_PROPERTIES, QUORUM_STATE};
use crate::format::quantity::{counted, short_list};
use crate::plan::preflight::PartitionFacts;
use crate::terms::KafkaVersion;

/// The most topics or partitions that one message names.
const MAX_NAMES: usize = 6;

/// Returns the message for `prediction`. `strays` are the partitions that become stray because of it.
pub(super) fn message(node: &Node<'_>, prediction: &Prediction<'_>, strays: &[&PartitionFacts]) -> String {
    let sentences = [cause_text(node, &prediction.cause), outcome_text(node, prediction), strays_text(strays)];
    let text: Vec<String> = sentences.into_iter().filter(|text| !text.is_empty()).collect();
    text.join(" ")
}

fn cause_text(node: &Node<'_>, cause: &Cause<'_>) -> String {
    let version = node.facts.version;
    let is_unknown = is_newer_than_known(version);
    let duplicate = node.inspection.and_then(|log| log.replayed.duplicate_topic.as_deref());
    match cause {
        Cause::VoteLost => {
            format!("This voter's {QUORUM_STATE} is missing, so it has forgotten its vote.")
        }
        Cause::Record { place, fault: ReplayFault::DuplicateTopic } => format!(
            "The metadata record at offset {} creates a topic that already exists: {}.",
            place.offset,
            printable(duplicate.unwrap_or_default())
        ),
        Cause::RecordType { place, key, version, .. } if is_unknown => format!(
            "The metadata record at offset {} has type {key} and version {version}, which krescue does not know.",
            place.offset
        ),
        Cause::Feature { name, level, .. } if is_unknown => format!(
            "The metadata sets {} to level {level}, which Kafka {} cannot load.",
            printable(name),
            KafkaVersion::NEWEST_KNOWN
        ),
        Cause::NoMetadataVersion if is_unknown => {
            format!("The metadata has topics but no {METADATA_VERSION}.")
        }
        Cause::NotFound => format!("The metadata log was not checked: none of the log dirs holds {METADATA_LOG_DIR}."),
        Cause::InUse if matches!(node.log.contents, LogContents::BrokerRunning) => {
            "The metadata log was not checked because the broker is running.".to_owned()
        }
        Cause::InUse => "The metadata log was not checked because the broker may be running.".to_owned(),
        Cause::Unreadable(error) => format!("{error}."),
        Cause::OfVendor => {
            "The metadata records were not checked, because they are those of Confluent Server. krescue \
             checked only the checksums and offsets of their batches."
                .to_owned()
        }
        Cause::Interrupted => "A repair of the metadata log has not finished.".to_owned(),
        Cause::NoRecords if node.dir.is_none() => {
            format!("The metadata log {METADATA_LOG_DIR} is missing.")
        }
        Cause::NoRecords => format!("The metadata log {METADATA_LOG_DIR} holds no records."),
        Cause::QuorumState { error } => {
            format!("Kafka cannot read the node's election state: {error}.")
        }
        Cause::SmallFile { file, error } => format!("The metadata log's {file} is damaged: {}.", printable(error)),
        Cause::FileName { file } => {
            format!("Kafka takes {file:?} for a file of the metadata log and cannot parse the offset in its name.")
        }
        Cause::Snapshot { damage, .. } => snapshot_text(*damage),
        Cause::NoSnapshot { first } => format!(
            "The metadata log begins at offset {}, and no snapshot holds the records before that offset.",
            first.base_offset
        ),
        Cause::Damage { damage, .. } => damage_text(damage),
        Cause::EpochTooHigh { place, epoch, known } => format!(
            "The metadata batch at offset {} has leader epoch {epoch}, but the quorum reached only epoch {known}. \
             The node will adopt the corrupt epoch.",
            place.offset
        ),
        Cause::EndMissing { file, offset, end_offset } => format!(
            "The end of the metadata log is missing: the log ends at offset {end_offset}, but {file} refers to offset {offset}."
        ),
        Cause::Forgotten(forgotten) => format!("The end of the metadata log is missing: {}", forgotten_text(forgotten)),
        Cause::Record { place, fault } => {
            format!("The metadata record at offset {} {}.", place.offset, fault_text(*fault))
        }
        Cause::RecordType { place, key, newest: None, .. } => format!(
            "The metadata record at offset {} has type {key}, which Kafka {version} does not know.",
            place.offset
        ),
        Cause::RecordType { place, key, version: found, newest: Some(newest) } => format!(
            "The metadata record at offset {} has version {found} of type {key}, but Kafka {version} knows only version {newest}.",
            place.offset
        ),
        Cause::Feature { name, level, supported, .. } => feature_text(name, *level, supported, version),
        Cause::NoMetadataVersion => {
            format!("The metadata has topics but no {METADATA_VERSION}, which Kafka {version} requires.")
        }
        Cause::QuorumMismatch(mismatch) => mismatch_text(mismatch, version),
        Cause::NoVoters => "The metadata log belongs to a static quorum, but controller.quorum.voters is not set. \
             This controller will not be a voter."
            .to_owned(),
        Cause::DirectoryId { recorded, actual } => format!(
            "The quorum knows this controller by directory id {recorded}, but {META_PROPERTIES} has {actual}. \
             This controller will not be a voter."
        ),
    }
}

fn forgotten_text(forgotten: &Forgotten<'_>) -> String {
    match forgotten {
        Forgotten::ProducerId { dir_name, id, next } => format!(
            "partition {} has producer id {id}, but the log has allocated only the ids below {next}. Kafka would give \
             that id to a new producer, and then reject or drop its records.",
            printable(dir_name)
        ),
        Forgotten::LeaderEpoch { dir_name, epoch, recorded } => format!(
            "partition {} has leader epoch {epoch}, but the log reaches only epoch {recorded}.",
            printable(dir_name)
        ),
        Forgotten::BrokerEpoch { epoch, end_offset } => {
            format!("the log ends at offset {end_offset}, but the broker last registered at offset {epoch}.")
        }
    }
}

fn mismatch_text(mismatch: &QuorumMismatch, version: KafkaVersion) -> String {
    match mismatch {
        QuorumMismatch::Voters { stored, configured } => {
            format!("{QUORUM_STATE} lists the voters {stored:?}, but controller.quorum.voters lists {configured:?}.")
        }
        QuorumMismatch::VoteOfObserver => {
            format!("{QUORUM_STATE} holds a vote, but this node is not a voter.")
        }
        QuorumMismatch::DataVersion(found) => {
            format!("{QUORUM_STATE} has data_version {found}, which Kafka {version} cannot read.")
        }
    }
}

fn feature_text(name: &str, level: i16, supported: &RangeInclusive<i16>, version: KafkaVersion) -> String {
    let supported = match supported.end() {
        0 => "level 0 (off)".to_owned(),
        highest => format!("levels {} to {highest}", supported.start()),
    };
    let name = printable(name);
    format!("The metadata sets {name} to level {level}, but Kafka {version} supports only {supported}.")
}

/// Names the releases that support a feature level.
pub(super) fn release_text(feature: &str, level: i16) -> String {
    match first_release_with(feature, level) {
        Some((major, minor)) => format!("Kafka {major}.{minor} or newer"),
        None => "the release that wrote it".to_owned(),
    }
}

fn snapshot_text(damage: SnapshotDamage) -> String {
    let position = damage.position;
    let fault = match damage.fault {
        SnapshotFault::Empty => "is empty".to_owned(),
        SnapshotFault::NoHeader => "does not begin with a snapshot header".to_owned(),
        SnapshotFault::Corrupt(kind) => {
            format!("is corrupt at byte {position} ({})", bad_text(kind))
        }
        SnapshotFault::Incomplete => {
            format!("is incomplete: its records end at byte {position}, without a footer")
        }
        SnapshotFault::RaggedEnd => {
            format!("holds all its records but ends in an incomplete batch at byte {position}")
        }
    };
    format!("The newest metadata snapshot {fault}.")
}

fn bad_text(kind: BadKind) -> String {
    match kind {
        BadKind::Incomplete => "incomplete batch".to_owned(),
        BadKind::Zeros => "zeros instead of a batch".to_owned(),
        BadKind::Checksum => "wrong checksum".to_owned(),
        BadKind::Length => "wrong length field".to_owned(),
        BadKind::Magic(magic) => format!("magic {magic} instead of 2"),
        BadKind::Garbage => "not a record batch".to_owned(),
    }
}

fn damage_text(damage: &Damage) -> String {
    let offset = damage.place.offset;
    let corrupt = |detail: String| format!("Corrupt metadata batch at offset {offset} ({detail}).");
    match damage.kind {
        DamageKind::Bytes(bad) if bad.kind == BadKind::Incomplete => {
            format!("The metadata batch at offset {offset} is incomplete.")
        }
        DamageKind::Bytes(bad) => corrupt(bad_text(bad.kind)),
        DamageKind::NewerMagic(magic) => corrupt(bad_text(BadKind::Magic(magic))),
        DamageKind::BaseOffset { found, .. } => corrupt(format!("its base offset says {found}")),
        DamageKind::LeaderEpoch(epoch) => corrupt(format!("leader epoch {epoch} is out of order")),
        DamageKind::Gap | DamageKind::GapAtEnd => {
            let last = damage.next_offset.map_or(offset, |next| next.plus(-1));
            format!("Offsets {offset} to {last} are missing from the metadata log.")
        }
    }
}

fn fault_text(fault: ReplayFault) -> &'static str {
    match fault {
        ReplayFault::Malformed => "cannot be parsed",
        ReplayFault::UnknownTarget => "changes a topic, partition or broker that does not exist",
        ReplayFault::DuplicateTopic => "creates a topic that already exists",
        ReplayFault::WrongBrokerEpoch => "changes a broker registration with the wrong broker epoch",
        ReplayFault::TransactionOrder => "begins or ends a transaction out of order",
    }
}

fn outcome_text(node: &Node<'_>, prediction: &Prediction<'_>) -> String {
    let truncation = match prediction.cause {
        Cause::Damage { truncation: Some(truncation), .. } if prediction.outcome != Outcome::Misbehaves => {
            truncation_text(truncation, prediction.outcome)
        }
        _ => String::new(),
    };
    let outcome = match (prediction.outcome, &prediction.cause) {
        (Outcome::NotChecked { .. }, _) => "",
        (Outcome::Normal, Cause::Damage { truncation: None, .. }) => "The newest snapshot holds these records.",
        (Outcome::Normal, _) => "This is normal after a crash.",
        (Outcome::Tolerated, Cause::VoteLost) => {
            "It will start, and may vote twice in one epoch. The quorum could then elect two leaders."
        }
        (Outcome::Tolerated, Cause::QuorumState { .. }) => "This release discards the file and starts.",
        (Outcome::Tolerated, Cause::NoVoters | Cause::DirectoryId { .. }) => "It will start as an observer.",
        (Outcome::Tolerated, _) => "The node will start with all its topics and settings.",
        (Outcome::Refetches, _) => "The node will fetch the missing records from the quorum leader.",
        (Outcome::MayLoseMetadata, Cause::NoRecords) if node.role == Role::Unknown => {
            "If this node is the only voter, it will start an empty cluster and rename every partition dir to -stray."
        }
        (Outcome::MayLoseMetadata, Cause::NoRecords) => {
            "That is normal only before the first startup. Otherwise this controller has lost the cluster's metadata."
        }
        (Outcome::MayLoseMetadata, Cause::RecordType { .. }) => "Kafka ignores the fields that it does not know.",
        (Outcome::MayLoseMetadata, Cause::QuorumMismatch(_)) => {
            "Kafka will use the configured voters, and they may not hold every committed record."
        }
        (Outcome::MayLoseMetadata, _) => "The node will start. Any changes in the missing records are lost.",
        (Outcome::LosesMetadata, _) => loss_text(node, &prediction.cause),
        (Outcome::Exits, Cause::QuorumState { .. }) => {
            "The node will exit at startup (\"Error while reading the Quorum status\")."
        }
        (Outcome::Exits, Cause::Snapshot { .. }) => {
            "The node will exit at startup, because Kafka never falls back to an older snapshot."
        }
        (Outcome::Exits, Cause::Damage { damage: Damage { kind: DamageKind::Gap | DamageKind::Bytes(_), .. }, .. }) => {
            "The node will exit at startup, because later records depend on the missing ones."
        }
        (Outcome::Exits, _) => "The node will exit at startup.",
        (Outcome::Misbehaves, Cause::EpochTooHigh { .. }) => "It may then reject the real leader or replace it.",
        (Outcome::Misbehaves, _) => "The node will fail to start or will load wrong metadata.",
        (Outcome::Hangs, Cause::NoRecords) => {
            "The log named the voters of this dynamic quorum, so no leader can be elected. The node will not finish starting."
        }
        (Outcome::Hangs, _) => "The node will not finish starting.",
        (Outcome::DependsOnRelease, Cause::QuorumMismatch(_)) => "Kafka 3.7 and older exit at startup.",
        (Outcome::DependsOnRelease, _) => {
            "krescue does not know the installed Kafka well enough to say whether the node will start."
        }
    };
    format!("{truncation} {outcome}").trim().to_owned()
}

fn loss_text(node: &Node<'_>, cause: &Cause<'_>) -> &'static str {
    let is_shortened =
        matches!(cause, Cause::NoRecords | Cause::EndMissing { .. } | Cause::Damage { truncation: Some(_), .. });
    match (node.role, cause) {
        (Role::Voter, _) if is_shortened => {
            "Another voter is unreachable, so this node could help elect a leader that lacks committed records."
        }
        (Role::Voter | Role::Observer, _) => "Kafka does not notice this and does not fetch the missing records.",
        (Role::OnlyVoter, Cause::NoRecords) => {
            "This node is the only voter, so it will start an empty cluster. Every broker loses its topics."
        }
        (Role::OnlyVoter, _) if node.serves_other_brokers() => {
            "This node is the only voter, so the missing changes are lost. Brokers rename the partitions of lost topics to -stray."
        }
        (Role::OnlyVoter, _) => "This node is the only voter, so the missing changes are lost.",
        (Role::Unknown, _) => "If this node is the only voter, the missing changes are lost.",
    }
}

fn truncation_text(truncation: &Truncation, outcome: Outcome) -> String {
    let mut text = "Kafka will truncate the log here".to_owned();
    if truncation.later_segments > 0 {
        let _ = write!(text, " and delete {}", counted(truncation.later_segments as u64, "later segment"));
    }
    text.push('.');
    if outcome == Outcome::LosesMetadata && truncation.lost_changes > 0 {
        let records = counted(truncation.lost_changes, "valid record");
        let _ = write!(text, " That removes {records} that no snapshot holds");
        if !truncation.lost_topics.is_empty() {
            let _ = write!(text, ", including the creation of {}", names(&truncation.lost_topics));
        }
        text.push('.');
    }
    text
}

fn strays_text(strays: &[&PartitionFacts]) -> String {
    if strays.is_empty() {
        return String::new();
    }
    let mut dirs: Vec<String> = strays.iter().map(|partition| partition.dir_name.clone()).collect();
    dirs.sort();
    format!("Kafka would rename {} to -stray: {}.", counted(dirs.len() as u64, "partition dir"), names(&dirs))
}

fn names(all: &[String]) -> String {
    short_list(all.iter().map(|name| printable(name)), MAX_NAMES)
}

/// Escapes the control characters in text that comes from a file.
pub(super) fn printable(text: &str) -> String {
    let escape = |c: char| {
        if c.is_control() { c.escape_default().to_string() } else { c.to_string() }
    };
    text.chars().map(escape).collect()
}
