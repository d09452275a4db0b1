//! Checks the ids in each log dir's `meta.properties`, alone and against each other.

use std::collections::BTreeMap;
use std::path::Path;

use super::access::unwritable;
use super::facts::{DirState, LogDirFacts, PartitionFacts, SmallFile, StartupFacts};
use super::lost_identity::KnownIds;
use super::problem::{Problem, StartupEffect, effect_text, offline};
use crate::format::file_name::META_PROPERTIES;
use crate::format::meta_properties::{MetaProperties, MetaPropertiesError};
use crate::log::FindingCode;
use crate::terms::{CommandLine, KafkaVersion, Uuid, shell};

/// Kafka reserves the directory ids below this number.
const RESERVED_DIRECTORY_IDS: u128 = 100;

pub(super) fn parsed(dir: &LogDirFacts) -> Option<MetaProperties> {
    MetaProperties::parse(dir.meta.bytes()?).ok()
}

/// Reports each `meta.properties` that Kafka rejects. Its fix may restore the file from ids outside the log dirs.
pub(super) fn meta_properties(ids: &KnownIds<'_>) -> Vec<Problem> {
    let facts = ids.facts;
    let mut problems = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.state == DirState::Listed) {
        let path = dir.path.join(META_PROPERTIES);
        let off = offline(facts, &dir.path);
        let (at_boot, mut text) = match &dir.meta {
            SmallFile::Missing if facts.config.is_kraft() => (
                StartupEffect::Exits,
                format!(
                    "meta.properties is missing. Kafka will exit with \"No `meta.properties` \
                     found in {}\".",
                    dir.path.display()
                ),
            ),
            SmallFile::Missing => continue,
            SmallFile::Unreadable(cause) => (off, format!("{cause}. {}.", effect_text(off))),
            SmallFile::Bytes(bytes) => match MetaProperties::parse(bytes) {
                Ok(meta) if meta.node_id.is_none() => match without_node_id(facts, &path, bytes) {
                    Some(text) => (StartupEffect::Exits, text),
                    None => continue,
                },
                Ok(_) => continue,
                Err(error) => (off, format!("{}: {error}. {}.", path.display(), effect_text(off))),
            },
        };
        let line = dir.meta.bytes().and_then(line_of);
        // A dedicated controller has only the metadata log.
        let holds_logs =
            dir.logs().next().is_some() || dir.has_logs && dir.partitions.iter().any(PartitionFacts::is_metadata_log);
        let restored = if dir.meta == SmallFile::Missing && !holds_logs { None } else { ids.restore(dir) };
        let (fix, sources) = restored.unzip();
        let next = match (sources, &dir.meta) {
            (Some(sources), _) => {
                format!("Run {} to write the file with the {sources}.", CommandLine::preflight().fix())
            }
            (None, _) if let Some(step) = ids.manual_step(dir) => step,
            (None, _) if !facts.config.is_kraft() => {
                "Make sure that broker.id is set in server.properties, then move the file out of the log dir. \
                 A broker in ZooKeeper mode writes a new one at startup."
                    .to_owned()
            }
            (None, SmallFile::Missing) if dir.entries.iter().all(|entry| entry.name == "lost+found") => {
                let (cause, chown) = unwritable(facts, dir).unzip();
                text.extend(cause.map(|cause| format!(" {cause}")));
                empty_dir_step(facts, dir, chown)
            }
            (None, SmallFile::Missing) => format!(
                "Check that this is the right directory and that its volume is mounted. For a new \
                 disk, run: {}",
                format_command(facts)
            ),
            (None, _) => format!(
                "No other log dir has the ids. Take cluster.id from another broker's meta.properties, or from \
                 this broker's server.log. Move this file out of the log dir, because Kafka's tool skips a dir \
                 that has one. Then run: {}",
                format_command(facts)
            ),
        };
        problems.push(
            Problem::new(FindingCode::MetaProperties, at_boot, text)
                .caused_by(dir.meta.error())
                .dir(&dir.path)
                .file(META_PROPERTIES)
                .line(line)
                .next(next)
                .fix(fix),
        );
    }
    problems
}

/// Describes how Kafka exits on a file without a node id. In ZooKeeper mode it writes the file again, but before 3.7
/// only if the other log dirs have no different one.
fn without_node_id(facts: &StartupFacts, path: &Path, bytes: &[u8]) -> Option<String> {
    let mut all = facts.dirs.iter().filter_map(parsed);
    let error = if facts.config.is_kraft() {
        "Error: node ID not found"
    } else if facts.version < KafkaVersion::new(3, 7, 0) && all.any(|meta| meta.node_id.is_some()) {
        "BrokerMetadata is not consistent across log.dirs"
    } else {
        return None;
    };
    let what = match bytes.len() {
        0 => "is empty",
        _ if bytes.iter().all(|byte| *byte == 0) => "contains only zeros",
        _ => "has no node id",
    };
    Some(format!("{} {what}, which is typical after a power loss. Kafka will exit with \"{error}\".", path.display()))
}

/// Returns the next step for an empty log dir. `chown` is the command that makes it writable, if it is not.
fn empty_dir_step(facts: &StartupFacts, dir: &LogDirFacts, chown: Option<String>) -> String {
    // A mount point without its volume is empty and belongs to root too, but it is on the root volume.
    let volume = dir.volume.as_ref();
    let is_mounted = volume.is_some_and(|volume| volume.mount_point.parent().is_some());
    let format = format_command(facts);
    match chown {
        Some(chown) if is_mounted => format!(
            "The directory is empty. If it should have data, the wrong volume is mounted. For a new volume, run \
             {chown} as root, and then {format} as the broker's user."
        ),
        Some(chown) => format!(
            "The directory is empty and on the root volume. If it should have data, check that its volume is mounted, and do \
             not format it. If it is new, run {chown} as root."
        ),
        None if dir.entries.is_empty() => {
            "The directory is empty. Check that its volume is mounted, and do not format it.".to_owned()
        }
        None => format!(
            "Check that this is the right directory and that its volume is mounted. For a new disk, run: {format}"
        ),
    }
}

/// Returns the command that formats a new, empty log dir of this broker.
pub(super) fn format_command(facts: &StartupFacts) -> String {
    let cluster = facts
        .dirs
        .iter()
        .filter_map(parsed)
        .find_map(|meta| meta.cluster_id)
        .unwrap_or_else(|| "CLUSTER_ID".to_owned());
    let config = facts.config.file.as_ref();
    let config = config.map_or_else(|| "server.properties".to_owned(), shell::quote);
    // As a word of its own, an id that starts with a dash would be taken for an option.
    let id_option = if cluster.starts_with('-') { "--cluster-id=" } else { "-t " };
    // The node joins the existing quorum. `--standalone` would start a second one.
    let quorum = if facts.config.is_dynamic_controller && facts.version >= KafkaVersion::new(3, 9, 0) {
        " --no-initial-controllers"
    } else {
        ""
    };
    let cluster = shell::quote(cluster);
    format!("kafka-storage.sh format --ignore-formatted {id_option}{cluster} -c {config}{quorum}")
}

/// Returns the 1-based line number of the invalid property.
fn line_of(bytes: &[u8]) -> Option<usize> {
    let key = match MetaProperties::parse(bytes) {
        Err(MetaPropertiesError::Version(_)) => "version",
        Err(MetaPropertiesError::NodeId { key, .. }) => key,
        Err(MetaPropertiesError::DirectoryId(_)) => "directory.id",
        _ => return None,
    };
    let properties = crate::format::properties::Properties::parse(bytes).ok()?;
    properties.property(key).map(|property| property.line)
}

/// Returns the value if all are equal.
pub(crate) fn agreed<T: PartialEq>(values: impl IntoIterator<Item = T>) -> Option<T> {
    let mut values = values.into_iter();
    let first = values.next()?;
    values.all(|other| other == first).then_some(first)
}

/// Compares the ids of all dirs with each other and with the configuration.
pub(super) fn ids(facts: &StartupFacts) -> Vec<Problem> {
    let metas: Vec<(&LogDirFacts, MetaProperties)> =
        facts.dirs.iter().filter_map(|dir| Some((dir, parsed(dir)?))).collect();
    let table = || {
        let rows: Vec<String> = metas
            .iter()
            .map(|(dir, meta)| {
                format!(
                    "{}: cluster {}, node {}",
                    dir.path.display(),
                    meta.cluster_id.as_deref().unwrap_or("unknown"),
                    meta.node_id.map_or_else(|| "unknown".to_owned(), |id| id.to_string())
                )
            })
            .collect();
        rows.join("; ")
    };
    let mut problems = Vec::new();
    let at = |dir: &LogDirFacts, text: String, next: String, key: &str| {
        let line = dir.meta.bytes().and_then(|bytes| {
            let properties = crate::format::properties::Properties::parse(bytes).ok()?;
            properties.property(key).map(|property| property.line)
        });
        Problem::new(FindingCode::IdentityMismatch, StartupEffect::Exits, text)
            .dir(&dir.path)
            .file(META_PROPERTIES)
            .line(line)
            .next(next)
    };
    let mut clusters = metas.iter().filter_map(|(dir, meta)| Some((dir, meta.cluster_id.as_ref()?)));
    if let Some((_, first)) = clusters.next() {
        for (dir, id) in clusters.filter(|(_, id)| *id != first) {
            let text = format!(
                "cluster.id is {id} here but {first} in another log dir. Kafka will exit with \
                 \"Invalid cluster.id\" ({}).",
                table()
            );
            let next = "Find out which disk belongs to another cluster. Do not edit the ids.".to_owned();
            problems.push(at(dir, text, next, "cluster.id"));
        }
    }
    if let Some(node) = facts.config.node_id {
        for (dir, id) in metas.iter().filter_map(|(dir, meta)| Some((dir, meta.node_id?))) {
            if id != node {
                let text = format!(
                    "node.id is {id} here but {node} in server.properties. Kafka will exit with \
                     \"Stored node id {id} doesn't match previous node id {node}\" ({}).",
                    table()
                );
                let next = "Start the broker that these disks belong to, or correct node.id in \
                     server.properties."
                    .to_owned();
                problems.push(at(dir, text, next, "node.id"));
            }
        }
    }
    let mut seen: BTreeMap<Uuid, &LogDirFacts> = BTreeMap::new();
    for (dir, id) in metas.iter().filter_map(|(dir, meta)| Some((dir, meta.directory_id?))) {
        if u128::from_be_bytes(id.0) < RESERVED_DIRECTORY_IDS {
            let text = format!(
                "directory.id {id} is one of the ids that Kafka reserves, and the broker does not start with it."
            );
            let next = "Remove the directory.id line. The broker writes a new id at startup.".to_owned();
            problems.push(at(dir, text, next, "directory.id"));
        } else if let Some(first) = seen.insert(id, dir) {
            let text = format!(
                "directory.id {id} is also used by {}, which is typical of a cloned disk. Kafka \
                 will exit with \"Duplicate directory ID\".",
                first.path.display()
            );
            let next = format!(
                "To keep the clone, remove the directory.id line from {}. Kafka writes a new id \
                 at startup, and no data is lost.",
                dir.path.join(META_PROPERTIES).display()
            );
            problems.push(at(dir, text, next, "directory.id"));
        }
    }
    problems
}
