//! Describes the cluster metadata on a node's disk, for `status`, `metadata check` and `metadata show`.

use std::collections::BTreeMap;
use std::path::Path;

use jiff::tz::TimeZone;

use super::text::{self, plural};
use crate::format::quantity::short_list;
use crate::metadata::NodeMetadata;
use crate::metadata::secrets::redacted_config_value;
use crate::plan::metadata::{LocalNode, RecommendedRepair};
use crate::plan::preflight::{LogRemedy, METADATA_LOG_DIR, MetadataStartup, QuorumRole};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::MetadataPlan;
use crate::terms::{CommandLine, Placeholder};

/// Returns three lines: the age and the features of the metadata, the quorum, and the features at format time.
pub(crate) fn summary_lines(metadata: &NodeMetadata) -> Vec<String> {
    let log = match metadata.as_of {
        Some((offset, at)) => format!(
            "The metadata log ends at offset {} ({} UTC). Features: {}.",
            text::offset(offset),
            text::date_time(at, &TimeZone::UTC),
            features_text(&metadata.features)
        ),
        None => "The metadata log was not read, because the broker is running.".to_owned(),
    };
    let leader = match &metadata.quorum_state {
        None => "The quorum's leader is unknown: there is no quorum-state file".to_owned(),
        Some(Err(cause)) => format!("The quorum's leader is unknown: {cause}"),
        Some(Ok(state)) => {
            let leader = match state.leader_id {
                -1 => "The quorum has no known leader".to_owned(),
                id => format!("The quorum's leader is node {id}"),
            };
            let voted = match state.voted_id {
                -1 => String::new(),
                id => format!(", and this node voted for node {id}"),
            };
            format!("{leader} in epoch {}{voted}", state.leader_epoch)
        }
    };
    let voters = match &metadata.voters {
        Some((ids, source)) => format!("{} (from {})", short_list(ids, usize::MAX), source.label()),
        None => "unknown".to_owned(),
    };
    let bootstrap_features = match &metadata.bootstrap {
        None => "unknown features (no bootstrap.checkpoint)".to_owned(),
        Some(bootstrap) => match &bootstrap.features {
            Ok(levels) => format!("{} (from {})", features_text(levels), bootstrap.file),
            Err(error) => format!("unknown features ({}: {error})", bootstrap.file),
        },
    };
    vec![log, format!("{leader}. Voters: {voters}."), format!("The node was formatted with {bootstrap_features}.")]
}

/// Returns the text about the quorum from a line of an old recording, in which that line starts with a label.
pub(crate) fn recorded_quorum(line: &str) -> Option<&str> {
    line.strip_prefix("quorum: ")
}

/// Returns features and their levels, `metadata.version` first.
pub(crate) fn features_text(levels: &BTreeMap<String, i16>) -> String {
    const FIRST: &str = "metadata.version";
    let describe = |(name, level): (&String, &i16)| format!("{name} {level}");
    let first = levels.iter().filter(|(name, _)| *name == FIRST).map(describe);
    let rest = levels.iter().filter(|(name, _)| *name != FIRST).map(describe);
    let parts: Vec<String> = first.chain(rest).collect();
    if parts.is_empty() { "no features".to_owned() } else { parts.join(", ") }
}

/// Returns the first line of `metadata check`: what startup would do.
pub(crate) fn check_headline(node: &LocalNode, advice: RecommendedRepair, has_no_findings: bool) -> &'static str {
    let is_broker = node.list_property("process.roles").any(|role| role == "broker");
    let is_empty = node.records.image.topics().next().is_none();
    match node.diagnosis.startup {
        // A controller has no partitions that would show the loss.
        MetadataStartup::Starts if has_no_findings && is_empty && !is_broker => {
            "The metadata log is intact, but has no topic. If the cluster had topics, do not start the brokers: this \
             controller has lost its log."
        }
        MetadataStartup::Starts if has_no_findings => "The metadata log is intact. No repair is needed.",
        MetadataStartup::Starts if advice == RecommendedRepair::None => "The node will start with all its metadata.",
        MetadataStartup::Starts => "The node will start, but some of its partitions are stray or will be.",
        MetadataStartup::Refetches => "The node will fetch the missing metadata from the quorum leader.",
        MetadataStartup::Unknown if node.diagnosis.is_confluent_server => {
            "NOT CHECKED: krescue does not understand the metadata of Confluent Server."
        }
        MetadataStartup::Unknown => "It is unknown what the node will do with its metadata log.",
        MetadataStartup::MayLoseMetadata => "START WITH CARE: the node may have lost metadata.",
        MetadataStartup::LosesMetadata => "DO NOT START: the node would lose metadata.",
        MetadataStartup::Hangs => "DO NOT START: the node would hang on its metadata log.",
        MetadataStartup::Exits => "DO NOT START: the node would exit on its metadata log.",
    }
}

/// Returns the node's role and the extent of its log, as labels and values.
pub(crate) fn check_rows(node: &LocalNode) -> Vec<(&'static str, String)> {
    let voters = node.voters();
    let role = match node.diagnosis.role {
        QuorumRole::OnlyVoter => "The only voter".to_owned(),
        QuorumRole::Voter if voters.is_empty() => "One of several voters".to_owned(),
        QuorumRole::Voter => format!("One of the voters {}", ids_text(&voters)),
        QuorumRole::Observer => "Not a voter: it fetches the log from the controllers".to_owned(),
        QuorumRole::Unknown => "Unknown. Name server.properties with --config.".to_owned(),
    };
    let mut rows = vec![("Role", role)];
    rows.extend(node.metadata_home().map(|home| ("Directory", home.path.join(METADATA_LOG_DIR).display().to_string())));
    if let Some(log) = node.inspection() {
        let segments = log.segments.first().map_or_else(
            || "None".to_owned(),
            |first| {
                let bytes = text::bytes(log.segments.iter().map(|segment| segment.bytes).sum());
                format!("{} ({bytes}), from offset {}", log.segments.len(), text::offset(first.base_offset))
            },
        );
        let snapshots = log.snapshots.last().map_or_else(
            || "None".to_owned(),
            |newest| format!("{}, the newest up to offset {}", log.snapshots.len(), text::offset(newest.end_offset)),
        );
        rows.extend([("Segments", segments), ("Snapshots", snapshots)]);
    }
    if node.diagnosis.has_records {
        let end = node.records.end;
        rows.push(("End", format!("Offset {} in epoch {}", text::offset(end.offset), end.epoch)));
    }
    if node.diagnosis.is_confluent_server {
        rows.push(("Repairs", "None: this is the metadata of Confluent Server".to_owned()));
    } else if node.check_understood().is_err() {
        let text = "Only those that write no records: krescue does not know this release or one of its records";
        rows.push(("Repairs", text.to_owned()));
    }
    if let count @ 1.. = node.stray_count() {
        rows.push(("Strays", plural(count, "directory", "directories")));
    }
    rows
}

/// Returns the explanation of the recommended repair, and the subcommand that plans it. `backup` is given only if it
/// loses less than that repair, so it wins.
pub(crate) fn advice_step(
    node: &LocalNode,
    advice: RecommendedRepair,
    backup: Option<&Path>,
) -> Option<(&'static str, CommandLine)> {
    match backup {
        Some(path) => Some((
            "Plan to restore the newest backup on this host:",
            CommandLine::metadata_rebuild().backup(path).build(),
        )),
        None => step_without_backup(node, advice).map(|(text, command)| (text, command.build())),
    }
}

fn step_without_backup(node: &LocalNode, advice: RecommendedRepair) -> Option<(&'static str, Builder<MetadataPlan>)> {
    let repair = CommandLine::metadata_repair();
    Some(match advice {
        RecommendedRepair::None => return None,
        // These repairs write records, which krescue refuses if it does not know the release or one of its records.
        RecommendedRepair::Merge | RecommendedRepair::Copy | RecommendedRepair::Rebuild
            if node.check_understood().is_err() =>
        {
            return None;
        }
        RecommendedRepair::RemoveFiles => {
            ("The other files hold all metadata. Plan the removal of the damaged ones:", repair)
        }
        RecommendedRepair::RestoreStrays => ("The metadata knows stray partitions. Plan to rename them back:", repair),
        RecommendedRepair::Refetch => ("Check the quorum, and plan to fetch the log again:", repair),
        RecommendedRepair::Merge => ("Plan to merge the valid records into a new snapshot:", repair),
        RecommendedRepair::Copy => (
            "Stop all brokers, because they hold the other copies. Bring the longest one here with its meta.properties, then run:",
            repair.from(Placeholder::Dir),
        ),
        // `LogRemedy::None` means that the log's files load as they are, so the rebuild only adds partitions.
        RecommendedRepair::Rebuild if node.diagnosis.remedy == LogRemedy::None => (
            "The log does not know some partitions on this host. Unless their topics were deleted on purpose, plan to add them again:",
            CommandLine::metadata_rebuild(),
        ),
        RecommendedRepair::Rebuild => (
            "Plan to rebuild the log from the partition dirs. If you have a backup, add --backup FILE:",
            CommandLine::metadata_rebuild(),
        ),
    })
}

pub(crate) fn ids_text(ids: &[i32]) -> String {
    if ids.is_empty() { "none".to_owned() } else { short_list(ids, usize::MAX) }
}

pub(crate) fn configs_without_secrets<'a>(
    configs: impl Iterator<Item = (&'a str, &'a str)>,
) -> BTreeMap<&'a str, &'a str> {
    configs.map(|(key, value)| (key, redacted_config_value(key, value))).collect()
}
