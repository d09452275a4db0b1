//! Turns a *prediction* (one defect of the KRaft metadata log, with its effect on startup and its repair) into the
//! *problem* that `preflight` shows: its code, severity, location, message and next step.
//!
//! A message gives the cause, and then what Kafka will do. A next step names the conditions under which it is safe.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use super::METADATA_LOG_DIR;
use super::node::{LogContents, MetadataNode, QuorumRole};
use super::prediction::{
    LostRecordSign, ManualRepair, MetadataLogCause as Cause, PredictedStartup, Prediction, QuorumMismatch,
};
use crate::format::file_name::{FileKind, META_PROPERTIES, QUORUM_STATE, segment_file_name};
use crate::format::quantity::{counted, short_list};
use crate::log::{FindingCode, Severity};
use crate::metadata::inspection::{
    BOOTSTRAP_FILE, BadBytesKind, LogInspection, MetadataLogDamage, MetadataLogDamageKind, MetadataTruncation,
    SnapshotDamage, SnapshotFault,
};
use crate::metadata::release_support::{METADATA_VERSION, first_release_with, is_newer_than_known};
use crate::metadata::replay::ReplayFault;
use crate::plan::metadata::GUARD_FILE;
use crate::plan::preflight::{PartitionFacts, Problem, StartupEffect};
use crate::terms::{CommandLine, KafkaVersion, Placeholder, Position, rights, shell};

const MAX_NAMES: usize = 6;

const BACK_UP: &str = "With the node stopped, back up __cluster_metadata-0.";
const OTHER_VOTERS_UP: &str = "all other voters are up and have a leader";
const LEADER_KNOWS_TOPICS: &str = "the quorum has a leader that knows this host's topics (kafka-topics.sh --describe)";
const ALL_VOTERS_DOWN: &str = "If all voters are down, copy __cluster_metadata-0 from the voter with the highest epoch \
     and end offset instead, without quorum-state.";
const NO_VENDOR_REPAIR: &str =
    "krescue repairs no metadata of Confluent Server. If the node needs a repair, follow the vendor's procedure.";
const NAME_THE_RELEASE: &str = "Name the installed release with --kafka-version to check it.";

/// Returns the problem for `prediction`. `strays` are the partitions that become stray because of it.
pub(super) fn problem(node: &MetadataNode<'_>, prediction: &Prediction<'_>, strays: &[&PartitionFacts]) -> Problem {
    let (at_startup, severity) = effect_and_severity(node, prediction, strays);
    let cause = cause_text(node, &prediction.cause);
    let text = join_sentences([cause, outcome_text(node, prediction), strays_text(strays)]);
    let mut problem =
        Problem::new(finding_code(prediction), at_startup, text).severity(severity).next(next_step(node, prediction));
    if let Cause::Unreadable(error) = &prediction.cause {
        problem = problem.caused_by(Some(error));
    }
    if severity >= Severity::Loss && prediction.outcome == PredictedStartup::LosesMetadata {
        problem = problem.loses(strays.iter().map(|partition| partition.bytes()).sum());
    }
    match node.log_dir {
        Some(home) => with_location(problem.dir(&home.path), &prediction.cause),
        None => problem,
    }
}

fn finding_code(prediction: &Prediction<'_>) -> FindingCode {
    match prediction.cause {
        _ if matches!(prediction.outcome, PredictedStartup::NotChecked { .. }) => FindingCode::NotLookedAt,
        Cause::NotFound | Cause::InUse | Cause::Unreadable(_) => FindingCode::Unreadable,
        Cause::ConfluentServer => FindingCode::NotLookedAt,
        Cause::NoRecords | Cause::QuorumState { .. } | Cause::VoteLost => FindingCode::MetadataLog,
        Cause::FileName { .. } => FindingCode::ForeignName,
        Cause::Interrupted
        | Cause::SmallFile { .. }
        | Cause::Snapshot { .. }
        | Cause::NoSnapshot { .. }
        | Cause::Damage { .. }
        | Cause::EpochTooHigh { .. }
        | Cause::EndMissing { .. }
        | Cause::RecordLost(_) => FindingCode::MetadataDamaged,
        Cause::Record { .. }
        | Cause::RecordType { .. }
        | Cause::Feature { .. }
        | Cause::NoMetadataVersion
        | Cause::QuorumMismatch(_)
        | Cause::NoVoters
        | Cause::DirectoryId { .. } => FindingCode::MetadataIncompatible,
    }
}

/// Rates an outcome. A `Tolerated` defect costs no metadata, and a node that `Misbehaves` exits or loads wrong
/// metadata. `MarksStray` means that Kafka renames partition dirs to `-stray`, because it no longer knows their topics.
fn effect_and_severity(
    node: &MetadataNode<'_>,
    prediction: &Prediction<'_>,
    strays: &[&PartitionFacts],
) -> (StartupEffect, Severity) {
    let is_log_lost = matches!(prediction.cause, Cause::NoRecords);
    match prediction.outcome {
        PredictedStartup::Normal | PredictedStartup::NotChecked { is_expected: true } => {
            (StartupEffect::Nothing, Severity::Routine)
        }
        PredictedStartup::MayLoseMetadata if is_log_lost => (StartupEffect::MarksStray, Severity::Warning),
        PredictedStartup::Tolerated
        | PredictedStartup::Refetches
        | PredictedStartup::MayLoseMetadata
        | PredictedStartup::DependsOnRelease
        | PredictedStartup::NotChecked { .. } => (StartupEffect::Nothing, Severity::Warning),
        PredictedStartup::LosesMetadata if is_log_lost && !node.can_refetch() => {
            (StartupEffect::MarksStray, Severity::Fatal)
        }
        PredictedStartup::LosesMetadata if strays.is_empty() => (StartupEffect::Nothing, Severity::Loss),
        PredictedStartup::LosesMetadata => (StartupEffect::MarksStray, Severity::Loss),
        PredictedStartup::Exits | PredictedStartup::Misbehaves | PredictedStartup::Hangs => {
            (StartupEffect::Exits, Severity::Fatal)
        }
    }
}

/// Adds the file, position and offset at which `cause` was found.
fn with_location(problem: Problem, cause: &Cause<'_>) -> Problem {
    let in_log = |problem: Problem| problem.partition(METADATA_LOG_DIR);
    match cause {
        Cause::SmallFile { file: BOOTSTRAP_FILE, .. } | Cause::Feature { place: None, .. } => {
            problem.file(BOOTSTRAP_FILE)
        }
        Cause::DirectoryId { .. } => problem.file(META_PROPERTIES),
        Cause::Damage { damage: MetadataLogDamage { location: place, .. }, .. }
        | &Cause::EpochTooHigh { place, .. }
        | &Cause::Record { place, .. }
        | &Cause::RecordType { place, .. }
        | &Cause::Feature { place: Some(place), .. } => {
            let finding = problem.finding.file(&place.file).at(Position(place.position)).offset(place.offset);
            in_log(Problem { finding, ..problem })
        }
        Cause::Snapshot { file, damage } => {
            in_log(Problem { finding: problem.finding.file(&file.name).at(Position(damage.position)), ..problem })
        }
        Cause::EndMissing { end_offset, .. } => {
            in_log(Problem { finding: problem.finding.offset(*end_offset), ..problem })
        }
        Cause::QuorumState { .. } | Cause::QuorumMismatch(_) => in_log(problem).file(QUORUM_STATE).line(Some(1)),
        Cause::SmallFile { file, .. } | Cause::FileName { file } => in_log(problem).file(*file),
        Cause::Interrupted => in_log(problem).file(GUARD_FILE),
        Cause::VoteLost => in_log(problem).file(QUORUM_STATE),
        Cause::NoSnapshot { first } => in_log(problem).file(&first.name),
        Cause::NotFound
        | Cause::InUse
        | Cause::Unreadable(_)
        | Cause::ConfluentServer
        | Cause::NoRecords
        | Cause::RecordLost(_)
        | Cause::NoMetadataVersion
        | Cause::NoVoters => in_log(problem),
    }
}

fn join_sentences(parts: [String; 3]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

fn cause_text(node: &MetadataNode<'_>, cause: &Cause<'_>) -> String {
    let version = node.facts.version;
    let is_release_unknown = is_newer_than_known(version);
    let duplicate = node.inspection.and_then(|log| log.replayed.duplicate_topic.as_deref());
    match cause {
        Cause::VoteLost => format!("This voter's {QUORUM_STATE} is missing, so it has forgotten its vote."),
        Cause::Record { place, fault: ReplayFault::DuplicateTopic } => format!(
            "The metadata record at offset {} creates a topic that already exists: {}.",
            place.offset,
            printable(duplicate.unwrap_or_default())
        ),
        Cause::RecordType { place, key, version, .. } if is_release_unknown => format!(
            "The metadata record at offset {} has type {key} and version {version}, which krescue does not know.",
            place.offset
        ),
        Cause::Feature { name, level, .. } if is_release_unknown => format!(
            "The metadata sets {} to level {level}, which Kafka {} cannot load.",
            printable(name),
            KafkaVersion::NEWEST_KNOWN
        ),
        Cause::NoMetadataVersion if is_release_unknown => format!("The metadata has topics but no {METADATA_VERSION}."),
        Cause::NotFound => format!("The metadata log was not checked: none of the log dirs holds {METADATA_LOG_DIR}."),
        Cause::InUse if matches!(node.log.contents, LogContents::BrokerRunning) => {
            "The metadata log was not checked because the broker is running.".to_owned()
        }
        Cause::InUse => "The metadata log was not checked because the broker may be running.".to_owned(),
        Cause::Unreadable(error) => format!("{error}."),
        Cause::ConfluentServer => {
            "The metadata records were not checked, because they are those of Confluent Server. krescue \
             checked only the checksums and offsets of their batches."
                .to_owned()
        }
        Cause::Interrupted => "A repair of the metadata log has not finished.".to_owned(),
        Cause::NoRecords if node.dir.is_none() => format!("The metadata log {METADATA_LOG_DIR} is missing."),
        Cause::NoRecords => format!("The metadata log {METADATA_LOG_DIR} holds no records."),
        Cause::QuorumState { error } => format!("Kafka cannot read the node's election state: {error}."),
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
            "The end of the metadata log is missing: the log ends at offset {end_offset}, but {file} \
             refers to offset {offset}."
        ),
        Cause::RecordLost(forgotten) => {
            format!("The end of the metadata log is missing: {}", forgotten_text(forgotten))
        }
        Cause::Record { place, fault } => {
            format!("The metadata record at offset {} {}.", place.offset, fault_text(*fault))
        }
        Cause::RecordType { place, key, newest: None, .. } => format!(
            "The metadata record at offset {} has type {key}, which Kafka {version} does not know.",
            place.offset
        ),
        Cause::RecordType { place, key, version: found, newest: Some(newest) } => format!(
            "The metadata record at offset {} has version {found} of type {key}, but Kafka {version} \
             knows only version {newest}.",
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

fn forgotten_text(forgotten: &LostRecordSign<'_>) -> String {
    match forgotten {
        LostRecordSign::ProducerId { dir_name, id, next } => format!(
            "partition {} has producer id {id}, but the log has allocated only the ids below {next}. Kafka would give \
             that id to a new producer, and then reject or drop its records.",
            printable(dir_name)
        ),
        LostRecordSign::LeaderEpoch { dir_name, epoch, recorded } => format!(
            "partition {} has leader epoch {epoch}, but the log reaches only epoch {recorded}.",
            printable(dir_name)
        ),
        LostRecordSign::BrokerEpoch { epoch, end_offset } => {
            format!("the log ends at offset {end_offset}, but the broker last registered at offset {epoch}.")
        }
    }
}

fn mismatch_text(mismatch: &QuorumMismatch, version: KafkaVersion) -> String {
    match mismatch {
        QuorumMismatch::Voters { stored, configured } => {
            format!("{QUORUM_STATE} lists the voters {stored:?}, but controller.quorum.voters lists {configured:?}.")
        }
        QuorumMismatch::VoteOfObserver => format!("{QUORUM_STATE} holds a vote, but this node is not a voter."),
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

fn release_text(feature: &str, level: i16) -> String {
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
        SnapshotFault::Corrupt(kind) => format!("is corrupt at byte {position} ({})", bad_bytes_text(kind)),
        SnapshotFault::Incomplete => format!("is incomplete: its records end at byte {position}, without a footer"),
        SnapshotFault::OnlyEndDamaged => {
            format!("holds all its records but ends in an incomplete batch at byte {position}")
        }
    };
    format!("The newest metadata snapshot {fault}.")
}

fn bad_bytes_text(kind: BadBytesKind) -> String {
    match kind {
        BadBytesKind::Incomplete => "incomplete batch".to_owned(),
        BadBytesKind::Zeros => "zeros instead of a batch".to_owned(),
        BadBytesKind::Checksum => "wrong checksum".to_owned(),
        BadBytesKind::Length => "wrong length field".to_owned(),
        BadBytesKind::Magic(magic) => format!("magic {magic} instead of 2"),
        BadBytesKind::Garbage => "not a record batch".to_owned(),
    }
}

fn damage_text(damage: &MetadataLogDamage) -> String {
    let offset = damage.location.offset;
    let corrupt = |detail: String| format!("Corrupt metadata batch at offset {offset} ({detail}).");
    match damage.kind {
        MetadataLogDamageKind::Bytes(bad) if bad.kind == BadBytesKind::Incomplete => {
            format!("The metadata batch at offset {offset} is incomplete.")
        }
        MetadataLogDamageKind::Bytes(bad) => corrupt(bad_bytes_text(bad.kind)),
        MetadataLogDamageKind::NewerMagic(magic) => corrupt(bad_bytes_text(BadBytesKind::Magic(magic))),
        MetadataLogDamageKind::BaseOffset { found, .. } => corrupt(format!("its base offset says {found}")),
        MetadataLogDamageKind::LeaderEpoch(epoch) => corrupt(format!("leader epoch {epoch} is out of order")),
        MetadataLogDamageKind::Gap | MetadataLogDamageKind::GapAtEnd => {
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

/// Describes what Kafka will do: any truncation, and then how the startup ends.
fn outcome_text(node: &MetadataNode<'_>, prediction: &Prediction<'_>) -> String {
    let truncation = match prediction.cause {
        Cause::Damage { truncation: Some(truncation), .. } if prediction.outcome != PredictedStartup::Misbehaves => {
            truncation_text(truncation, prediction.outcome)
        }
        _ => String::new(),
    };
    let outcome = match (prediction.outcome, &prediction.cause) {
        (PredictedStartup::NotChecked { .. }, _) => "",
        (PredictedStartup::Normal, Cause::Damage { truncation: None, .. }) => {
            "The newest snapshot holds these records."
        }
        (PredictedStartup::Normal, _) => "This is normal after a crash.",
        (PredictedStartup::Tolerated, Cause::VoteLost) => {
            "It will start, and may vote twice in one epoch. The quorum could then elect two leaders."
        }
        (PredictedStartup::Tolerated, Cause::QuorumState { .. }) => "This release discards the file and starts.",
        (PredictedStartup::Tolerated, Cause::NoVoters | Cause::DirectoryId { .. }) => "It will start as an observer.",
        (PredictedStartup::Tolerated, _) => "The node will start with all its topics and settings.",
        (PredictedStartup::Refetches, _) => "The node will fetch the missing records from the quorum leader.",
        (PredictedStartup::MayLoseMetadata, Cause::NoRecords) if node.role == QuorumRole::Unknown => {
            "If this node is the only voter, it will start an empty cluster and rename every partition dir to -stray."
        }
        (PredictedStartup::MayLoseMetadata, Cause::NoRecords) => {
            "That is normal only before the first startup. Otherwise this controller has lost the cluster's metadata."
        }
        (PredictedStartup::MayLoseMetadata, Cause::RecordType { .. }) => {
            "Kafka ignores the fields that it does not know."
        }
        (PredictedStartup::MayLoseMetadata, Cause::QuorumMismatch(_)) => {
            "Kafka will use the configured voters, and they may not hold every committed record."
        }
        (PredictedStartup::MayLoseMetadata, _) => "The node will start. Any changes in the missing records are lost.",
        (PredictedStartup::LosesMetadata, _) => loss_text(node, &prediction.cause),
        (PredictedStartup::Exits, Cause::QuorumState { .. }) => {
            "The node will exit at startup (\"Error while reading the Quorum status\")."
        }
        (PredictedStartup::Exits, Cause::Snapshot { .. }) => {
            "The node will exit at startup, because Kafka never falls back to an older snapshot."
        }
        (
            PredictedStartup::Exits,
            Cause::Damage {
                damage: MetadataLogDamage { kind: MetadataLogDamageKind::Gap | MetadataLogDamageKind::Bytes(_), .. },
                ..
            },
        ) => "The node will exit at startup, because later records depend on the missing ones.",
        (PredictedStartup::Exits, _) => "The node will exit at startup.",
        (PredictedStartup::Misbehaves, Cause::EpochTooHigh { .. }) => {
            "It may then reject the real leader or replace it."
        }
        (PredictedStartup::Misbehaves, _) => "The node will fail to start or will load wrong metadata.",
        (PredictedStartup::Hangs, Cause::NoRecords) => {
            "The log named the voters of this dynamic quorum, so no leader can be elected. \
             The node will not finish starting."
        }
        (PredictedStartup::Hangs, _) => "The node will not finish starting.",
        (PredictedStartup::DependsOnRelease, Cause::QuorumMismatch(_)) => "Kafka 3.7 and older exit at startup.",
        (PredictedStartup::DependsOnRelease, _) => {
            "krescue does not know the installed Kafka well enough to say whether the node will start."
        }
    };
    format!("{truncation} {outcome}").trim().to_owned()
}

fn loss_text(node: &MetadataNode<'_>, cause: &Cause<'_>) -> &'static str {
    let is_shortened =
        matches!(cause, Cause::NoRecords | Cause::EndMissing { .. } | Cause::Damage { truncation: Some(_), .. });
    match (node.role, cause) {
        (QuorumRole::Voter, _) if is_shortened => {
            "Another voter is unreachable, so this node could help elect a leader that lacks committed records."
        }
        (QuorumRole::Voter | QuorumRole::Observer, _) => {
            "Kafka does not notice this and does not fetch the missing records."
        }
        (QuorumRole::OnlyVoter, Cause::NoRecords) => {
            "This node is the only voter, so it will start an empty cluster. Every broker loses its topics."
        }
        (QuorumRole::OnlyVoter, _) if node.serves_other_brokers() => {
            "This node is the only voter, so the missing changes are lost. \
             Brokers rename the partitions of lost topics to -stray."
        }
        (QuorumRole::OnlyVoter, _) => "This node is the only voter, so the missing changes are lost.",
        (QuorumRole::Unknown, _) => "If this node is the only voter, the missing changes are lost.",
    }
}

fn truncation_text(truncation: &MetadataTruncation, outcome: PredictedStartup) -> String {
    let mut text = "Kafka will truncate the log here".to_owned();
    if truncation.later_segment_count > 0 {
        let _ = write!(text, " and delete {}", counted(truncation.later_segment_count as u64, "later segment"));
    }
    text.push('.');
    if outcome == PredictedStartup::LosesMetadata && truncation.lost_changes > 0 {
        let records = counted(truncation.lost_changes, "valid record");
        let _ = write!(text, " That removes {records} that no snapshot holds");
        if !truncation.lost_topics.is_empty() {
            let _ = write!(text, ", including the creation of {}", name_list(&truncation.lost_topics));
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
    format!("Kafka would rename {} to -stray: {}.", counted(dirs.len() as u64, "partition dir"), name_list(&dirs))
}

fn name_list(all: &[String]) -> String {
    short_list(all.iter().map(|name| printable(name)), MAX_NAMES)
}

/// Escapes the control characters in text that comes from a file.
fn printable(text: &str) -> String {
    let escape = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.to_string() };
    text.chars().map(escape).collect()
}

/// Returns what the operator should do, or an empty text if nothing is needed.
fn next_step(node: &MetadataNode<'_>, prediction: &Prediction<'_>) -> String {
    if node.is_confluent_server && prediction.repair != ManualRepair::None {
        return format!("{BACK_UP} {NO_VENDOR_REPAIR}");
    }
    let for_cause = cause_advice(node, prediction);
    // No file should be changed for a defect that the installed release may not have.
    if prediction.outcome == PredictedStartup::DependsOnRelease {
        return for_cause;
    }
    join_sentences([command_advice(node, prediction), for_cause, manual_repair_advice(node, &prediction.repair)])
}

/// Names the command that plans the repair. The manual steps follow it.
fn command_advice(node: &MetadataNode<'_>, prediction: &Prediction<'_>) -> String {
    match prediction.repair {
        ManualRepair::None | ManualRepair::RemoveFile(BOOTSTRAP_FILE) => String::new(),
        ManualRepair::RestoreCopy if is_newer_than_known(node.facts.version) => String::new(),
        // The command raises the voter's epoch, so that it cannot vote twice in one. Removing the file does not.
        ManualRepair::RemoveFile(QUORUM_STATE) if node.role == QuorumRole::Voter => {
            format!("Run {}.", CommandLine::metadata_repair())
        }
        ManualRepair::Refetch => format!("Run {}, which fetches the log again.", CommandLine::metadata_repair()),
        ManualRepair::RestoreCopy if node.serves_other_brokers() => {
            format!(
                "Run {} with a broker's copy, or else {}. By hand:",
                CommandLine::metadata_repair().from(Placeholder::Dir),
                CommandLine::metadata_rebuild()
            )
        }
        ManualRepair::RestoreCopy if !can_merge(node) => format!("Run {}. By hand:", CommandLine::metadata_rebuild()),
        _ => format!("Run {}. By hand:", CommandLine::metadata_repair()),
    }
}

/// Returns the advice that follows from the cause, apart from any repair of files.
fn cause_advice(node: &MetadataNode<'_>, prediction: &Prediction<'_>) -> String {
    let outcome = prediction.outcome;
    let depends_on_release = outcome == PredictedStartup::DependsOnRelease;
    match &prediction.cause {
        Cause::NotFound => {
            "Name the broker's server.properties with --config, or add metadata.log.dir to --log-dirs.".to_owned()
        }
        Cause::Interrupted => format!(
            "Do not remove {GUARD_FILE}. Run {}, which prints the commands that resume or undo the repair.",
            CommandLine::metadata_check()
        ),
        Cause::ConfluentServer => NO_VENDOR_REPAIR.to_owned(),
        Cause::InUse => format!("Check it with: {}", CommandLine::verify().partition(METADATA_LOG_DIR)),
        Cause::Unreadable(_) if outcome == PredictedStartup::Misbehaves => "Check the disk.".to_owned(),
        Cause::Unreadable(_) => rights::access_advice().to_owned(),
        _ if depends_on_release && is_newer_than_known(node.facts.version) => {
            "Check it with a version of krescue that supports this release.".to_owned()
        }
        _ if depends_on_release => format!("Start the node with the release that last ran on it. {NAME_THE_RELEASE}"),
        Cause::Feature { name, level, supported, .. } if level < supported.start() && *name == METADATA_VERSION => {
            format!(
                "Start the node with Kafka 3.9 and raise {METADATA_VERSION} with kafka-features.sh upgrade. \
             Wait until every node has written a new metadata snapshot, then upgrade Kafka."
            )
        }
        Cause::Feature { name, level, .. } => format!(
            "Start the node with {}. Kafka cannot be downgraded below the release that its {} needs.",
            release_text(name, *level),
            printable(name)
        ),
        Cause::RecordType { .. } | Cause::NoMetadataVersion => {
            "Start the node with the release that wrote this metadata.".to_owned()
        }
        Cause::QuorumMismatch(QuorumMismatch::Voters { .. }) if prediction.repair == ManualRepair::None => {
            "Restore controller.quorum.voters, unless the change is intended and the same on every node.".to_owned()
        }
        Cause::QuorumMismatch(QuorumMismatch::Voters { .. }) => {
            "Restore controller.quorum.voters. If the change is intended, do this instead:".to_owned()
        }
        Cause::NoVoters => "Set controller.quorum.voters again.".to_owned(),
        Cause::DirectoryId { recorded, .. } if node.role == QuorumRole::OnlyVoter => {
            format!("Restore the original meta.properties of this log dir, with directory.id={recorded}.")
        }
        Cause::DirectoryId { .. } => "After the startup, replace the voter with kafka-metadata-quorum.sh \
             remove-controller and add-controller."
            .to_owned(),
        Cause::NoRecords if outcome == PredictedStartup::MayLoseMetadata => match node.role {
            QuorumRole::Unknown => "Name server.properties with --config, so that krescue knows the node's role. \
                 If it is the only voter:"
                .to_owned(),
            QuorumRole::Voter => {
                format!("If this controller has run before, start it only while {OTHER_VOTERS_UP}. {ALL_VOTERS_DOWN}")
            }
            QuorumRole::OnlyVoter | QuorumRole::Observer => "If this controller has run before:".to_owned(),
        },
        Cause::Damage { truncation: Some(_), .. }
            if outcome == PredictedStartup::Tolerated && node.serves_other_brokers() =>
        {
            "Stop the broker-only nodes first, because they must truncate their copies to match. \
             Check the disk for errors."
                .to_owned()
        }
        _ if prediction.repair == ManualRepair::None => advice_without_repair(outcome, node.role),
        _ => String::new(),
    }
}

/// Returns what to check before a node starts on files that stay as they are.
fn advice_without_repair(outcome: PredictedStartup, role: QuorumRole) -> String {
    match (outcome, role) {
        (PredictedStartup::Refetches | PredictedStartup::LosesMetadata, QuorumRole::Voter) => {
            format!("Start this node only while {OTHER_VOTERS_UP}. {ALL_VOTERS_DOWN}")
        }
        (PredictedStartup::Refetches, _) => format!("Before the startup, check that {LEADER_KNOWS_TOPICS}."),
        (PredictedStartup::Tolerated, _) => "No repair is needed. Check the disk for errors.".to_owned(),
        _ => String::new(),
    }
}

fn manual_repair_advice(node: &MetadataNode<'_>, repair: &ManualRepair<'_>) -> String {
    match repair {
        ManualRepair::None => String::new(),
        ManualRepair::RemoveFile(QUORUM_STATE) if node.role == QuorumRole::Voter => {
            format!("Without {QUORUM_STATE}, the node may start only while {OTHER_VOTERS_UP}.")
        }
        ManualRepair::RemoveFile(QUORUM_STATE) if node.role == QuorumRole::Unknown => format!(
            "Move {QUORUM_STATE} out of the log dirs. If the node is one of several voters, do this only while \
             {OTHER_VOTERS_UP}."
        ),
        ManualRepair::RemoveFile(BOOTSTRAP_FILE) if node.has_records() => {
            format!("Move {BOOTSTRAP_FILE} out of the log dirs. Only the first startup of a cluster needs its records.")
        }
        ManualRepair::RemoveFile(BOOTSTRAP_FILE) => {
            format!("Copy {BOOTSTRAP_FILE} from another log dir or node of this cluster.")
        }
        ManualRepair::RemoveFile(file) => {
            format!("Move {} out of the log dirs. Kafka starts without it.", printable(file))
        }
        ManualRepair::RemoveSnapshots(snapshots) => {
            let names: Vec<&str> = snapshots.iter().map(|snapshot| snapshot.name.as_str()).collect();
            format!(
                "{BACK_UP} Then move {} out of the log dirs. The remaining files are intact and hold all metadata.",
                names.join(" and ")
            )
        }
        ManualRepair::RemoveCoveredSegments { first_kept } => format!(
            "{BACK_UP} Then move the segments before {}, their indexes, and all snapshots except the newest out of the \
             log dirs. The remaining files are intact and hold all metadata.",
            first_kept.name
        ),
        ManualRepair::KeepFrom(place) => format!(
            "{BACK_UP} In that directory, copy the batches after the newest snapshot into a new segment: \
             tail -c +{} {} > {}. Give the new file the broker's owner. Then move the segments before it, their \
             indexes, and all snapshots except the newest out of the log dirs.",
            place.position + 1,
            shell::quote(&place.file),
            segment_file_name(place.offset, FileKind::Log)
        ),
        ManualRepair::Refetch if node.role == QuorumRole::Voter => format!(
            "First check that {OTHER_VOTERS_UP}. Never empty a voter while another voter is down. {ALL_VOTERS_DOWN}"
        ),
        ManualRepair::Refetch => format!(
            "First check that {LEADER_KNOWS_TOPICS}. Do not remove {METADATA_LOG_DIR} by hand: a broker that starts \
             without it can create its newest partitions again, empty."
        ),
        ManualRepair::RestoreCopy => format!(
            "Stop all broker-only nodes before this controller starts, because they hold the only other copies. \
             Keep a backup of {METADATA_LOG_DIR}, and replace it with the longest copy from a broker, without \
             {QUORUM_STATE}. Without a copy or a backup, {} If the node already ran on the damaged log: restore it, \
             rename the -stray dirs back, and start again.",
            last_resort_text(node)
        ),
    }
}

/// Checks whether a repair can *merge* the log into one new snapshot. That needs an intact snapshot or the start of the
/// log, to which the later records are added. Otherwise the metadata must be rebuilt from the partition dirs.
pub(super) fn can_merge(node: &MetadataNode<'_>) -> bool {
    let is_usable = |log: &LogInspection| log.snapshot_damage.is_none() && log.first_segment_after_gap().is_none();
    node.has_records() && node.inspection.is_some_and(is_usable)
}

/// Describes the repair that remains if no other copy of the log exists.
fn last_resort_text(node: &MetadataNode<'_>) -> &'static str {
    if can_merge(node) {
        "one new snapshot must be written from the newest snapshot and all valid batches after it, with any lost \
         topics added from the partition dirs."
    } else {
        "one new snapshot must be written from the partition dirs. That loses topic settings, ACLs, SCRAM \
         credentials and quotas."
    }
}
