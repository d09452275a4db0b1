//! The text of `metadata check` and `metadata show`.

use std::collections::BTreeMap;
use std::path::Path;

use super::text::{self, plural};
use crate::cluster::secrets::shown_config;
use crate::plan::metadata::{Advice, LocalNode};
use crate::plan::preflight::{LogRemedy, METADATA_LOG_DIR, MetadataStartup, Role};
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::MetadataPlan;
use crate::terms::{CommandLine, Placeholder};

/// Returns the answer: what startup would do with the metadata log. `is_quiet` is set if nothing was found.
pub(crate) fn headline(node: &LocalNode, advice: Advice, is_quiet: bool) -> &'static str {
    let is_broker = node.list("process.roles").any(|role| role == "broker");
    let is_empty = node.records.image.topics().next().is_none();
    match node.diagnosis.startup {
        // A controller has no partitions that would show the loss.
        MetadataStartup::Starts if is_quiet && is_empty && !is_broker => {
            "The metadata log is intact, but has no topic. If the cluster had topics, do not start the brokers: this \
             controller has lost its log."
        }
        MetadataStartup::Starts if is_quiet => "The metadata log is intact. No repair is needed.",
        MetadataStartup::Starts if advice == Advice::None => "The node will start with all its metadata.",
        MetadataStartup::Starts => "The node will start, but some of its partitions are stray or will be.",
        MetadataStartup::Refetches => "The node will fetch the missing metadata from the quorum leader.",
        MetadataStartup::Unknown if node.diagnosis.is_of_vendor => {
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
pub(crate) fn rows(node: &LocalNode) -> Vec<(&'static str, String)> {
    let voters = node.voters();
    let role = match node.diagnosis.role {
        Role::OnlyVoter => "The only voter".to_owned(),
        Role::Voter if voters.is_empty() => "One of several voters".to_owned(),
        Role::Voter => format!("One of the voters {}", ids_text(&voters)),
        Role::Observer => "Not a voter: it fetches the log from the controllers".to_owned(),
        Role::Unknown => "Unknown. Name server.properties with --config.".to_owned(),
    };
    let mut rows = vec![("Role", role)];
    rows.extend(node.home().map(|home| ("Directory", home.path.join(METADATA_LOG_DIR).display().to_string())));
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
    if node.diagnosis.is_of_vendor {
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

/// Returns the explanation of the recommended repair, and the subcommand that plans it.
pub(crate) fn advice_step(
    node: &LocalNode,
    advice: Advice,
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

fn step_without_backup(node: &LocalNode, advice: Advice) -> Option<(&'static str, Builder<MetadataPlan>)> {
    let repair = CommandLine::metadata_repair();
    Some(match advice {
        Advice::None => return None,
        Advice::Merge | Advice::Copy | Advice::Rebuild if node.check_understood().is_err() => {
            return None;
        }
        Advice::RemoveFiles => ("The other files hold all metadata. Plan the removal of the damaged ones:", repair),
        Advice::RestoreStrays => ("The metadata knows stray partitions. Plan to rename them back:", repair),
        Advice::Refetch => ("Check the quorum, and plan to fetch the log again:", repair),
        Advice::Merge => ("Plan to merge the valid records into a new snapshot:", repair),
        Advice::Copy => (
            "Stop all brokers, because they hold the other copies. Bring the longest one here with its meta.properties, then run:",
            repair.from(Placeholder::Dir),
        ),
        Advice::Rebuild if node.diagnosis.remedy == LogRemedy::None => (
            "The log does not know some partitions on this host. Unless their topics were deleted on purpose, plan to add them again:",
            CommandLine::metadata_rebuild(),
        ),
        Advice::Rebuild => (
            "Plan to rebuild the log from the partition dirs. If you have a backup, add --backup FILE:",
            CommandLine::metadata_rebuild(),
        ),
    })
}

/// Lists node ids.
pub(crate) fn ids_text(ids: &[i32]) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    if ids.is_empty() { "none".to_owned() } else { ids.join(", ") }
}

/// Returns configs for display, without their secrets.
pub(crate) fn shown_configs<'a>(configs: impl Iterator<Item = (&'a str, &'a str)>) -> BTreeMap<&'a str, &'a str> {
    configs.map(|(key, value)| (key, shown_config(key, value))).collect()
}
