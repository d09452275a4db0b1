//! Restores a lost `meta.properties` from the ids that the host still has. No id is made up.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::{LogDirFacts, SmallFile, StartupFacts};
use super::identity::{agreed, parsed};
use super::metadata_log::{LogContents, MetadataLogFacts};
use super::problem::Fix;
use crate::format::file_name::{DirName, META_PROPERTIES};
use crate::format::meta_properties::{MetaProperties, MetaPropertiesVersion};
use crate::plan::Repair;
use crate::terms::Uuid;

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
    parsed(dir).is_some_and(|meta| meta.cluster_id.is_some())
}

/// Checks whether a KRaft node has data, but has lost the cluster id of every log dir. An unreadable file is not lost.
pub(crate) fn lacks_cluster_id(facts: &StartupFacts) -> bool {
    let is_lost = |dir: &LogDirFacts| !has_cluster_id(dir) && !matches!(dir.meta, SmallFile::Unreadable(_));
    facts.config.is_kraft() && facts.dirs.iter().all(is_lost) && facts.dirs.iter().any(|dir| !dir.partitions.is_empty())
}

/// What the host knows of its ids.
pub(super) struct KnownIds<'a> {
    pub(super) facts: &'a StartupFacts,
    pub(super) metadata: &'a MetadataLogFacts,
    /// It is empty unless the node [`lacks_cluster_id`].
    pub(super) traces: &'a [ClusterIdTrace],
}

impl KnownIds<'_> {
    /// Returns the fix that writes the file of `dir`, and the words for the sources of its ids.
    pub(super) fn restore(&self, dir: &LogDirFacts) -> Option<(Fix, String)> {
        let (meta, source) = match self.by_other_dirs(dir) {
            Some(meta) => (meta, "the other log dirs"),
            None => self.by_traces(dir)?,
        };
        let reason = format!("ids from {source} and the cluster metadata");
        let write = Repair::Write {
            file: META_PROPERTIES.to_owned(),
            text: String::from_utf8(meta.encode(&self.facts.now.rfc3339())).ok()?,
            replaces: dir.meta.bytes().map(|bytes| bytes.len() as u64),
            reason: reason.clone(),
        };
        Some((Fix::Dir(write), reason))
    }

    /// Says how to write the file by hand, if the metadata confirms the node but nothing proves the cluster id.
    pub(super) fn manual_step(&self, dir: &LogDirFacts) -> Option<String> {
        if !lacks_cluster_id(self.facts) || dir.partitions.is_empty() {
            return None;
        }
        let node_id = self.confirmed_node_id(dir)?;
        let directory_id = self.directory_id(dir, node_id, &[])?;
        let found: BTreeSet<_> =
            self.traces.iter().map(|trace| format!(" {} names {}.", trace.source, trace.cluster_id)).collect();
        Some(format!(
            "Nothing on this host proves the cluster id.{} Take it from another node's meta.properties, or from an older \
             server.log. Do not format the directory. Write the file with these four lines: version=1, node.id={node_id}, \
             directory.id={directory_id} and cluster.id=CLUSTER_ID",
            String::from_iter(found)
        ))
    }

    fn by_other_dirs(&self, dir: &LogDirFacts) -> Option<MetaProperties> {
        let facts = self.facts;
        let others: Vec<_> = facts.dirs.iter().filter(|other| other.path != dir.path).filter_map(parsed).collect();
        let cluster_id = agreed(others.iter().filter_map(|meta| meta.cluster_id.clone()))?;
        let node_id = agreed(others.iter().filter_map(|meta| meta.node_id))?;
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

    fn by_traces(&self, dir: &LogDirFacts) -> Option<(MetaProperties, &str)> {
        let node_id = self.confirmed_node_id(dir)?;
        let trace = self.proved_trace(node_id)?;
        let remains = String::from_utf8_lossy(dir.meta.bytes().unwrap_or_default());
        // A damaged file may still have its cluster id, or the start of it.
        let mut remaining_ids = remains.lines().filter_map(|line| line.strip_prefix("cluster.id="));
        if remaining_ids.any(|id| !trace.cluster_id.starts_with(id.trim_end_matches(['\0', ' ']))) {
            return None;
        }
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
        let has_foreign_replica = dir.logs().any(|log| match &log.parsed {
            DirName::Normal(name) => {
                image.partition(name).is_some_and(|partition| !partition.replicas.contains(&node_id))
            }
            _ => false,
        });
        (is_known && !has_foreign_replica).then_some(node_id)
    }

    /// Returns a trace of the cluster that the log dirs belong to.
    ///
    /// A server log can be shared, or be older than the last format. If it names broker processes, only the one that is
    /// registered in the metadata counts. Otherwise all traces must agree.
    fn proved_trace(&self, node_id: i32) -> Option<&ClusterIdTrace> {
        if self.traces.iter().any(|trace| trace.incarnation.is_some()) {
            let registered = self.facts.image.as_ref()?.broker(node_id)?.incarnation_id.to_string();
            return self.traces.iter().find(|trace| trace.incarnation.as_ref() == Some(&registered));
        }
        agreed(self.traces.iter().map(|trace| &trace.cluster_id))?;
        self.traces.first()
    }

    /// Returns the id by which a dynamic quorum knows this voter's metadata log dir, or else the broker's id of the dir.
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
    let taken = |id: &Uuid| others.iter().any(|meta| meta.directory_id == Some(*id));
    let mut votes: BTreeMap<Uuid, u64> = BTreeMap::new();
    for log in dir.logs() {
        let DirName::Normal(partition) = &log.parsed else {
            continue;
        };
        let Some(of_partition) = image.partition(partition) else {
            continue;
        };
        let at = of_partition.replicas.iter().position(|id| *id == node_id);
        if let Some(id) = at.and_then(|at| of_partition.directories.get(at)) {
            *votes.entry(*id).or_default() += 1;
        }
    }
    let registered: Vec<Uuid> = image.broker(node_id).map_or_default(|broker| broker.log_dirs.clone());
    let assigned = votes.into_iter().max_by_key(|(_, votes)| *votes);
    if let Some((id, _)) = assigned
        && !taken(&id)
        && registered.contains(&id)
    {
        return Some(id);
    }
    // Another dir that has lost its file could be the owner of the remaining id.
    let has_rival = facts
        .dirs
        .iter()
        .any(|other| other.path != dir.path && other.logs().next().is_some() && !has_cluster_id(other));
    if has_rival { None } else { agreed(registered.into_iter().filter(|id| !taken(id))) }
}
