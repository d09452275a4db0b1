//! Checks the ids in each log dir's `meta.properties`, alone and against each other, and restores a lost file.
//!
//! A restored file has only ids that the host still has: in the other log dirs, in the metadata log, or in a *trace*,
//! which is a mention of the cluster id elsewhere, such as in the server log. No id is made up.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::access::unwritable_advice;
use super::facts::{DirListing, LogDirFacts, SmallFile, StartupFacts};
use super::metadata_log::{LogContents, MetadataLogFacts};
use super::problem::{Fix, Problem, StartupEffect, dir_failure_effect, effect_text};
use crate::format::file_name::META_PROPERTIES;
use crate::format::meta_properties::{MetaProperties, MetaPropertiesError, MetaPropertiesVersion};
use crate::format::properties::Properties;
use crate::log::FindingCode;
use crate::plan::DirRepair;
use crate::terms::{CommandLine, KafkaVersion, Uuid, shell};

/// Kafka reserves the directory ids below this number.
const RESERVED_DIRECTORY_IDS: u128 = 100;
const CHECK_OR_FORMAT: &str =
    "Check that this is the right directory and that its volume is mounted. For a new disk, run:";

/// Reports each `meta.properties` that Kafka rejects. Its fix may restore the file from ids outside the log dirs.
pub(super) fn check_meta_properties(ids: &KnownIds<'_>) -> Vec<Problem> {
    let facts = ids.facts;
    let mut problems = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.listing == DirListing::Listed) {
        let Some((at_startup, mut text)) = predict_rejection(facts, dir) else { continue };
        let is_missing = dir.meta == SmallFile::Missing;
        // A dedicated controller has only the metadata log.
        let holds_logs = dir.logs().next().is_some() || dir.has_logs && dir.metadata_log().is_some();
        // A dir without the file and without logs may be a new disk or an empty mount point.
        let restored = if is_missing && !holds_logs { None } else { ids.restore(dir) };
        let (fix, sources) = restored.unzip();
        let next = if let Some(sources) = sources {
            format!("Run {} to write the file with the {sources}.", CommandLine::preflight().fix())
        } else if let Some(step) = ids.manual_step(dir) {
            step
        } else if !facts.config.is_kraft() {
            "Make sure that broker.id is set in server.properties, then move the file out of the log dir. \
             A broker in ZooKeeper mode writes a new one at startup."
                .to_owned()
        } else if is_missing && dir.entries.iter().all(|entry| entry.name == "lost+found") {
            let (cause, chown) = unwritable_advice(facts, dir).unzip();
            text.extend(cause.map(|cause| format!(" {cause}")));
            empty_dir_step(facts, dir, chown)
        } else if is_missing {
            format!("{CHECK_OR_FORMAT} {}", format_command(facts))
        } else {
            format!(
                "No other log dir has the ids. Take cluster.id from another broker's meta.properties, or from \
                 this broker's server.log. Move this file out of the log dir, because Kafka's tool skips a dir \
                 that has one. Then run: {}",
                format_command(facts)
            )
        };
        let line = dir.meta.bytes().and_then(invalid_line);
        let problem = Problem::new(FindingCode::MetaProperties, at_startup, text).caused_by(dir.meta.error());
        problems.push(problem.dir(&dir.path).file(META_PROPERTIES).line(line).next(next).fix(fix));
    }
    problems
}

/// Returns what Kafka does about the file of `dir` and a message, or `None` if Kafka accepts the file.
fn predict_rejection(facts: &StartupFacts, dir: &LogDirFacts) -> Option<(StartupEffect, String)> {
    let path = dir.path.join(META_PROPERTIES);
    let dir_failure = dir_failure_effect(facts, &dir.path);
    match &dir.meta {
        SmallFile::Missing if facts.config.is_kraft() => {
            let error = format!("No `meta.properties` found in {}", dir.path.display());
            Some((StartupEffect::Exits, format!("meta.properties is missing. Kafka will exit with \"{error}\".")))
        }
        SmallFile::Missing => None,
        SmallFile::Unreadable(cause) => Some((dir_failure, format!("{cause}. {}.", effect_text(dir_failure)))),
        SmallFile::Bytes(bytes) => match MetaProperties::parse(bytes) {
            Ok(meta) if meta.node_id.is_none() => Some((StartupEffect::Exits, no_node_id_text(facts, &path, bytes)?)),
            Ok(_) => None,
            Err(error) => Some((dir_failure, format!("{}: {error}. {}.", path.display(), effect_text(dir_failure)))),
        },
    }
}

/// Describes how Kafka exits on a file without a node id. In ZooKeeper mode it writes the file again, but before 3.7
/// only if the other log dirs have no different one.
fn no_node_id_text(facts: &StartupFacts, path: &Path, bytes: &[u8]) -> Option<String> {
    let mut all = facts.dirs.iter().filter_map(LogDirFacts::meta_properties);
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
    let is_mounted = dir.volume.as_ref().is_some_and(|volume| volume.mount_point.parent().is_some());
    let format = format_command(facts);
    match chown {
        Some(chown) if is_mounted => format!(
            "The directory is empty. If it should have data, the wrong volume is mounted. For a new volume, run \
             {chown} as root, and then {format} as the broker's user."
        ),
        Some(chown) => format!(
            "The directory is empty and on the root volume. If it should have data, check that its volume is \
             mounted, and do not format it. If it is new, run {chown} as root."
        ),
        None if dir.entries.is_empty() => {
            "The directory is empty. Check that its volume is mounted, and do not format it.".to_owned()
        }
        None => format!("{CHECK_OR_FORMAT} {format}"),
    }
}

/// Returns the command that formats a new, empty log dir of this broker.
pub(super) fn format_command(facts: &StartupFacts) -> String {
    let cluster = facts.dirs.iter().find_map(|dir| dir.meta_properties()?.cluster_id);
    let cluster = cluster.unwrap_or_else(|| "CLUSTER_ID".to_owned());
    let config = facts.config.file.as_ref().map_or_else(|| "server.properties".to_owned(), shell::quote);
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
fn invalid_line(bytes: &[u8]) -> Option<usize> {
    let key = match MetaProperties::parse(bytes) {
        Err(MetaPropertiesError::Version(_)) => "version",
        Err(MetaPropertiesError::NodeId { key, .. }) => key,
        Err(MetaPropertiesError::DirectoryId(_)) => "directory.id",
        _ => return None,
    };
    line_of_key(bytes, key)
}

fn line_of_key(bytes: &[u8], key: &str) -> Option<usize> {
    Some(Properties::parse(bytes).ok()?.property(key)?.line)
}

pub(crate) fn common_value<T: PartialEq>(values: impl IntoIterator<Item = T>) -> Option<T> {
    let mut values = values.into_iter();
    let first = values.next()?;
    values.all(|other| other == first).then_some(first)
}

/// Compares the ids of all dirs with each other and with the configuration.
pub(super) fn check_ids(facts: &StartupFacts) -> Vec<Problem> {
    let metas: Vec<(&LogDirFacts, MetaProperties)> =
        facts.dirs.iter().filter_map(|dir| Some((dir, dir.meta_properties()?))).collect();
    let describe = |(dir, meta): &(&LogDirFacts, MetaProperties)| {
        let cluster = meta.cluster_id.as_deref().unwrap_or("unknown");
        let node = meta.node_id.map_or_else(|| "unknown".to_owned(), |id| id.to_string());
        format!("{}: cluster {cluster}, node {node}", dir.path.display())
    };
    let all_ids_text = || metas.iter().map(describe).collect::<Vec<_>>().join("; ");
    let mut problems = Vec::new();
    let mismatch = |dir: &LogDirFacts, text: String, next: &str, key: &str| {
        let line = dir.meta.bytes().and_then(|bytes| line_of_key(bytes, key));
        let problem = Problem::new(FindingCode::IdentityMismatch, StartupEffect::Exits, text);
        problem.dir(&dir.path).file(META_PROPERTIES).line(line).next(next)
    };
    let mut clusters = metas.iter().filter_map(|(dir, meta)| Some((dir, meta.cluster_id.as_ref()?)));
    if let Some((_, first)) = clusters.next() {
        for (dir, id) in clusters.filter(|(_, id)| *id != first) {
            let text = format!(
                "cluster.id is {id} here but {first} in another log dir. Kafka will exit with \
                 \"Invalid cluster.id\" ({}).",
                all_ids_text()
            );
            let next = "Find out which disk belongs to another cluster. Do not edit the ids.";
            problems.push(mismatch(dir, text, next, "cluster.id"));
        }
    }
    if let Some(node) = facts.config.node_id {
        for (dir, id) in metas.iter().filter_map(|(dir, meta)| Some((dir, meta.node_id?))) {
            if id != node {
                let text = format!(
                    "node.id is {id} here but {node} in server.properties. Kafka will exit with \
                     \"Stored node id {id} doesn't match previous node id {node}\" ({}).",
                    all_ids_text()
                );
                let next = "Start the broker that these disks belong to, or correct node.id in server.properties.";
                problems.push(mismatch(dir, text, next, "node.id"));
            }
        }
    }
    let mut dir_by_id: BTreeMap<Uuid, &LogDirFacts> = BTreeMap::new();
    for (dir, id) in metas.iter().filter_map(|(dir, meta)| Some((dir, meta.directory_id?))) {
        if u128::from_be_bytes(id.0) < RESERVED_DIRECTORY_IDS {
            let text = format!(
                "directory.id {id} is one of the ids that Kafka reserves, and the broker does not start with it."
            );
            let next = "Remove the directory.id line. The broker writes a new id at startup.";
            problems.push(mismatch(dir, text, next, "directory.id"));
        } else if let Some(first) = dir_by_id.insert(id, dir) {
            let text = format!(
                "directory.id {id} is also used by {}, which is typical of a cloned disk. Kafka \
                 will exit with \"Duplicate directory ID\".",
                first.path.display()
            );
            let next = &format!(
                "To keep the clone, remove the directory.id line from {}. Kafka writes a new id \
                 at startup, and no data is lost.",
                dir.path.join(META_PROPERTIES).display()
            );
            problems.push(mismatch(dir, text, next, "directory.id"));
        }
    }
    problems
}

/// A cluster id that this node has used, according to a place outside its log dirs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClusterIdTrace {
    pub(crate) cluster_id: String,
    /// The id of the broker process that has logged it.
    pub(crate) incarnation: Option<String>,
    /// The place, such as the path of a server log.
    pub(crate) source: String,
}

fn has_cluster_id(dir: &LogDirFacts) -> bool {
    dir.meta_properties().is_some_and(|meta| meta.cluster_id.is_some())
}

/// Checks whether a KRaft node has data, but has lost the cluster id of every log dir. An unreadable file is not lost.
pub(crate) fn lacks_cluster_id(facts: &StartupFacts) -> bool {
    let is_lost = |dir: &LogDirFacts| !has_cluster_id(dir) && !matches!(dir.meta, SmallFile::Unreadable(_));
    facts.config.is_kraft() && facts.dirs.iter().all(is_lost) && facts.dirs.iter().any(|dir| !dir.partitions.is_empty())
}

/// The places from which a lost `meta.properties` can be restored.
pub(super) struct KnownIds<'a> {
    pub(super) facts: &'a StartupFacts,
    pub(super) metadata: &'a MetadataLogFacts,
    /// It is empty unless the node [`lacks_cluster_id`].
    pub(super) traces: &'a [ClusterIdTrace],
}

impl KnownIds<'_> {
    /// Returns the fix that writes the file of `dir`, and a text that names the sources of its ids.
    fn restore(&self, dir: &LogDirFacts) -> Option<(Fix, String)> {
        let (meta, source) = match self.file_from_other_dirs(dir) {
            Some(meta) => (meta, "the other log dirs"),
            None => self.file_from_traces(dir)?,
        };
        let reason = format!("ids from {source} and the cluster metadata");
        let write = DirRepair::Write {
            file: META_PROPERTIES.to_owned(),
            text: String::from_utf8(meta.encode(&self.facts.now.rfc3339())).ok()?,
            replaces: dir.meta.bytes().map(|bytes| bytes.len() as u64),
            reason: reason.clone(),
        };
        Some((Fix::Dir(write), reason))
    }

    /// Says how to write the file by hand, if the metadata confirms the node but nothing proves the cluster id.
    fn manual_step(&self, dir: &LogDirFacts) -> Option<String> {
        if !lacks_cluster_id(self.facts) || dir.partitions.is_empty() {
            return None;
        }
        let node_id = self.confirmed_node_id(dir)?;
        let directory_id = self.directory_id(dir, node_id, &[])?;
        let found: BTreeSet<_> =
            self.traces.iter().map(|trace| format!(" {} names {}.", trace.source, trace.cluster_id)).collect();
        Some(format!(
            "Nothing on this host proves the cluster id.{} Take it from another node's meta.properties, or from an \
             older server.log. Do not format the directory. Write the file with these four lines: version=1, \
             node.id={node_id}, directory.id={directory_id} and cluster.id=CLUSTER_ID",
            String::from_iter(found)
        ))
    }

    /// Returns the file for `dir`, if the other log dirs agree on their ids and the configuration does not contradict
    /// them.
    fn file_from_other_dirs(&self, dir: &LogDirFacts) -> Option<MetaProperties> {
        let facts = self.facts;
        let others = facts.dirs.iter().filter(|other| other.path != dir.path);
        let others: Vec<_> = others.filter_map(LogDirFacts::meta_properties).collect();
        let cluster_id = common_value(others.iter().filter_map(|meta| meta.cluster_id.clone()))?;
        let node_id = common_value(others.iter().filter_map(|meta| meta.node_id))?;
        if facts.config.node_id.is_some_and(|id| id != node_id) {
            return None;
        }
        // A broker in ZooKeeper mode does not start with version 1. Both modes start with version 0.
        let is_v1 = facts.config.is_kraft() && others.iter().any(|meta| meta.version == MetaPropertiesVersion::V1);
        Some(MetaProperties {
            version: if is_v1 { MetaPropertiesVersion::V1 } else { MetaPropertiesVersion::V0 },
            cluster_id: Some(cluster_id),
            node_id: Some(node_id),
            directory_id: if is_v1 { self.directory_id(dir, node_id, &others) } else { None },
        })
    }

    /// Returns the file for `dir` with the cluster id of a trace, and that trace's source.
    fn file_from_traces(&self, dir: &LogDirFacts) -> Option<(MetaProperties, &str)> {
        let node_id = self.confirmed_node_id(dir)?;
        let trace = self.trusted_trace(node_id)?;
        let damaged_text = String::from_utf8_lossy(dir.meta.bytes().unwrap_or_default());
        // A damaged file may still have its cluster id, or the start of it.
        let mut remaining_ids = damaged_text.lines().filter_map(|line| line.strip_prefix("cluster.id="));
        if remaining_ids.any(|id| !trace.cluster_id.starts_with(id.trim_end_matches(['\0', ' ']))) {
            return None;
        }
        // No other log dir has a usable file, so no directory id is taken.
        let directory_id = self.directory_id(dir, node_id, &[]);
        // With a new directory id, a dynamic quorum would not recognize its voter.
        if directory_id.is_none() && self.facts.config.is_dynamic_controller {
            return None;
        }
        let meta = MetaProperties {
            version: MetaPropertiesVersion::V1,
            cluster_id: Some(trace.cluster_id.clone()),
            node_id: Some(node_id),
            directory_id,
        };
        Some((meta, &trace.source))
    }

    /// Returns the configured node id, if the metadata knows that node and assigns the partitions in `dir` to it.
    fn confirmed_node_id(&self, dir: &LogDirFacts) -> Option<i32> {
        let node_id = self.facts.config.node_id?;
        let image = self.facts.image.as_ref()?;
        let is_static_voter =
            self.metadata.quorum.as_ref().is_some_and(|quorum| quorum.static_voters.contains(&node_id));
        let is_known = image.broker(node_id).is_some() || image.voters.contains(&node_id) || is_static_voter;
        let mut states = dir.logs().filter_map(|log| image.partition(log.current_partition()?));
        let has_foreign_replica = states.any(|state| !state.replicas.contains(&node_id));
        (is_known && !has_foreign_replica).then_some(node_id)
    }

    /// Returns a trace of the cluster that the log dirs belong to.
    ///
    /// A server log can be shared, or be older than the last format. If it names broker processes, only the one that is
    /// registered in the metadata counts. Otherwise all traces must agree.
    fn trusted_trace(&self, node_id: i32) -> Option<&ClusterIdTrace> {
        if self.traces.iter().any(|trace| trace.incarnation.is_some()) {
            let registered = self.facts.image.as_ref()?.broker(node_id)?.incarnation_id.to_string();
            return self.traces.iter().find(|trace| trace.incarnation.as_ref() == Some(&registered));
        }
        common_value(self.traces.iter().map(|trace| &trace.cluster_id))?;
        self.traces.first()
    }

    /// Returns the directory id of `dir`: from the voters of a dynamic quorum, or else from the broker's registration.
    /// `others` has the files of the other log dirs, whose ids are taken.
    fn directory_id(&self, dir: &LogDirFacts, node_id: i32, others: &[MetaProperties]) -> Option<Uuid> {
        if self.facts.config.metadata_dir.as_ref() == Some(&dir.path)
            && let LogContents::Inspected(log) = &self.metadata.contents
            && let Some(voter) = log.replayed.voters.iter().flatten().find(|voter| voter.id == node_id)
            && others.iter().all(|meta| meta.directory_id != Some(voter.directory_id))
        {
            return Some(voter.directory_id);
        }
        registered_directory_id(self.facts, dir, node_id, others)
    }
}

/// Returns the directory id to which the cluster assigns this dir's partitions, or else the only registered id that no
/// other dir has. Without an id, Kafka writes a new one at startup and loses nothing.
fn registered_directory_id(
    facts: &StartupFacts,
    dir: &LogDirFacts,
    node_id: i32,
    others: &[MetaProperties],
) -> Option<Uuid> {
    let image = facts.image.as_ref()?;
    let is_taken = |id: &Uuid| others.iter().any(|meta| meta.directory_id == Some(*id));
    let mut votes: BTreeMap<Uuid, u64> = BTreeMap::new();
    for log in dir.logs() {
        let Some(partition) = log.current_partition() else { continue };
        if let Some(id) = image.partition(partition).and_then(|state| state.directory_of(node_id)) {
            *votes.entry(id).or_default() += 1;
        }
    }
    let registered: Vec<Uuid> = image.broker(node_id).map_or_default(|broker| broker.log_dirs.clone());
    let assigned = votes.into_iter().max_by_key(|(_, votes)| *votes);
    if let Some((id, _)) = assigned
        && !is_taken(&id)
        && registered.contains(&id)
    {
        return Some(id);
    }
    // Another dir that has lost its file could be the owner of the remaining id.
    let has_lost_its_id = |other: &LogDirFacts| other.logs().next().is_some() && !has_cluster_id(other);
    let is_ambiguous = facts.dirs.iter().any(|other| other.path != dir.path && has_lost_its_id(other));
    if is_ambiguous { None } else { common_value(registered.into_iter().filter(|id| !is_taken(id))) }
}
