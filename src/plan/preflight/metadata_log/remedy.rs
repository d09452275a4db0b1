//! The next step for each prediction, with the conditions under which it is safe.

use super::METADATA_LOG_DIR;
use super::node::{Node, Role};
use super::prediction::{Cause, ManualRepair, Outcome, Prediction, QuorumMismatch};
use super::wording::{printable, release_text};
use crate::cluster::inspection::{BOOTSTRAP_FILE, LogInspection};
use crate::cluster::release_support::{METADATA_VERSION, is_newer_than_known};
use crate::format::file_name::{FileKind, QUORUM_STATE, segment_file_name};
use crate::plan::metadata::GUARD_FILE;
use crate::terms::shell;
use crate::terms::{CommandLine, Placeholder, rights};

const BACK_UP: &str = "With the node stopped, back up __cluster_metadata-0.";
const OTHER_VOTERS_UP: &str = "all other voters are up and have a leader";
const LEADER_KNOWS_TOPICS: &str = "the quorum has a leader that knows this host's topics (kafka-topics.sh --describe)";
const ALL_VOTERS_DOWN: &str = "If all voters are down, copy __cluster_metadata-0 from the voter with the highest epoch \
     and end offset instead, without quorum-state.";
const NO_VENDOR_REPAIR: &str =
    "krescue repairs no metadata of Confluent Server. If the node needs a repair, follow the vendor's procedure.";
const NAME_THE_RELEASE: &str = "Name the installed release with --kafka-version to check it.";

/// Returns what the operator should do, or an empty text if nothing is needed.
pub(super) fn next_step(node: &Node<'_>, prediction: &Prediction<'_>) -> String {
    if node.is_of_vendor && prediction.repair != ManualRepair::None {
        return format!("{BACK_UP} {NO_VENDOR_REPAIR}");
    }
    let steps = [
        command_step(node, prediction),
        cause_step(node, prediction),
        match prediction.outcome {
            Outcome::DependsOnRelease => String::new(),
            _ => repair_step(node, &prediction.repair),
        },
    ];
    let steps: Vec<String> = steps.into_iter().filter(|step| !step.is_empty()).collect();
    steps.join(" ")
}

/// Names the command that plans the repair. The manual steps follow it.
fn command_step(node: &Node<'_>, prediction: &Prediction<'_>) -> String {
    match prediction.repair {
        _ if prediction.outcome == Outcome::DependsOnRelease => String::new(),
        ManualRepair::None | ManualRepair::RemoveFile(BOOTSTRAP_FILE) => String::new(),
        ManualRepair::RestoreCopy if is_newer_than_known(node.facts.version) => String::new(),
        // The repair also skips the epochs in which the node may have voted. Removing the file does not.
        ManualRepair::RemoveFile(QUORUM_STATE) if node.role == Role::Voter => {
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

/// Returns the step that follows from the cause, apart from any repair of files.
fn cause_step(node: &Node<'_>, prediction: &Prediction<'_>) -> String {
    let outcome = prediction.outcome;
    match &prediction.cause {
        Cause::NotFound => "Name the broker's server.properties with --config, or add metadata.log.dir to --log-dirs.".to_owned(),
        Cause::Interrupted => format!("Do not remove {GUARD_FILE}. Run {}, which prints the commands that resume or undo the repair.", CommandLine::metadata_check()),
        Cause::OfVendor => NO_VENDOR_REPAIR.to_owned(),
        Cause::InUse => format!("Check it with: {}", CommandLine::verify().partition(METADATA_LOG_DIR)),
        Cause::Unreadable(_) if outcome == Outcome::Misbehaves => "Check the disk.".to_owned(),
        Cause::Unreadable(_) => rights::access_advice().to_owned(),
        _ if outcome == Outcome::DependsOnRelease && is_newer_than_known(node.facts.version) => {
            "Check it with a version of krescue that supports this release.".to_owned()
        }
        _ if outcome == Outcome::DependsOnRelease => {
            format!("Start the node with the release that last ran on it. {NAME_THE_RELEASE}")
        }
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
        Cause::DirectoryId { recorded, .. } if node.role == Role::OnlyVoter => {
            format!("Restore the original meta.properties of this log dir, with directory.id={recorded}.")
        }
        Cause::DirectoryId { .. } => "After the startup, replace the voter with kafka-metadata-quorum.sh \
             remove-controller and add-controller."
            .to_owned(),
        Cause::NoRecords if outcome == Outcome::MayLoseMetadata && node.role == Role::Unknown => {
            "Name server.properties with --config, so that krescue knows the node's role. If it is the only voter:".to_owned()
        }
        Cause::NoRecords if outcome == Outcome::MayLoseMetadata && node.role == Role::Voter => {
            format!("If this controller has run before, start it only while {OTHER_VOTERS_UP}. {ALL_VOTERS_DOWN}")
        }
        Cause::NoRecords if outcome == Outcome::MayLoseMetadata => "If this controller has run before:".to_owned(),
        Cause::Damage { truncation: Some(_), .. } if outcome == Outcome::Tolerated && node.serves_other_brokers() => {
            "Stop the broker-only nodes first, because they must truncate their copies to match. Check the disk for errors.".to_owned()
        }
        _ if prediction.repair != ManualRepair::None => String::new(),
        _ => match (outcome, node.role) {
            (Outcome::Refetches | Outcome::LosesMetadata, Role::Voter) => {
                format!("Start this node only while {OTHER_VOTERS_UP}. {ALL_VOTERS_DOWN}")
            }
            (Outcome::Refetches, _) => format!("Before the startup, check that {LEADER_KNOWS_TOPICS}."),
            (Outcome::Tolerated, _) => "No repair is needed. Check the disk for errors.".to_owned(),
            _ => String::new(),
        },
    }
}

fn repair_step(node: &Node<'_>, repair: &ManualRepair<'_>) -> String {
    match repair {
        ManualRepair::None => String::new(),
        ManualRepair::RemoveFile(QUORUM_STATE) if node.role == Role::Voter => {
            format!("Without {QUORUM_STATE}, the node may start only while {OTHER_VOTERS_UP}.")
        }
        ManualRepair::RemoveFile(QUORUM_STATE) if node.role == Role::Unknown => format!(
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
        ManualRepair::Refetch if node.role == Role::Voter => format!(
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
            last_resort(node)
        ),
    }
}

/// Returns whether an intact snapshot, or the start of the log, is there to add the later records to.
pub(super) fn can_merge(node: &Node<'_>) -> bool {
    let is_usable = |log: &LogInspection| log.snapshot_damage.is_none() && log.start_without_snapshot().is_none();
    node.has_records() && node.inspection.is_some_and(is_usable)
}

/// Describes the repair that remains if no other copy of the log exists.
fn last_resort(node: &Node<'_>) -> &'static str {
    if can_merge(node) {
        "one new snapshot must be written from the newest snapshot and all valid batches after it, with any lost \
         topics added from the partition dirs."
    } else {
        "one new snapshot must be written from the partition dirs. That loses topic settings, ACLs, SCRAM \
         credentials and quotas."
    }
}
