//! Plans a quorum of this node alone, after a majority of the voters is lost.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::MetadataMethod;
use super::assignment::Assignment;
use super::draft::{Draft, FileChange};
use super::facts::NodeFacts;
use super::merge::{MergeInputs, new_snapshot};
use super::node::LocalNode;
use super::notes;
use super::partitions::Authority;
use super::rebuild::Rebuild;
use super::refusal::{Refusal, RefusalKind, nodes_text};
use crate::cluster::inspection::ReadableRecords;
use crate::cluster::release_support::METADATA_VERSION;
use crate::format::metadata_record::Voter;
use crate::terms::{CommandLine, Order, Placeholder};

/// Sorts nodes by their metadata logs, the newest first. Among equals, intact logs and then controllers come first.
pub(crate) fn newest_first<'a>(nodes: impl Iterator<Item = &'a NodeFacts>) -> Vec<&'a NodeFacts> {
    let mut nodes: Vec<&NodeFacts> = nodes.collect();
    nodes.order_by_key(|node| (Reverse((node.log.end, node.log.is_intact, node.has_role("controller"))), node.node_id));
    nodes
}

/// Plans to make this node the only voter. The partitions get their leaders from the surviving replicas, because Kafka
/// would wait for the lost brokers that were last in sync.
pub(crate) fn plan_single_voter<'a>(node: &'a LocalNode, inputs: &MergeInputs<'a>) -> Result<Draft, Refusal> {
    let records = inputs.records(node)?;
    let lost_nodes = check_majority_lost(node, inputs, records)?;
    let known = Assignment::of(&records.image, records.deleted_topics.clone());
    let mut replicas = inputs.nodes().flat_map(|node| &node.replicas);
    let is_complete = records.losses.is_empty() && !replicas.any(|replica| !replica.is_stray && known.lacks(replica));
    let rebuild = Rebuild {
        node,
        inputs,
        records,
        authority: if records.losses.is_empty() { Authority::Records } else { Authority::Dirs },
        // The lost voters may have committed a change that no survivor has.
        known: inputs.known(records, false)?,
        lost_nodes,
    };
    let result = rebuild.run()?;
    let voter = own_voter(node, records)?;
    let snapshot = new_snapshot(node, inputs.ends(), voter.as_ref().map(std::slice::from_ref), &result.values)?;
    let mut findings =
        if is_complete { vec![notes::lost_majority(records.end)] } else { notes::losses(inputs, records) };
    findings.extend(result.findings);
    findings.extend(notes::single_voter(node, inputs, voter.is_some()));
    Ok(Draft {
        method: MetadataMethod::SingleVoter,
        change: FileChange::Replace(vec![snapshot]),
        strays: result.assignment.restore_strays(node)?,
        findings,
    })
}

/// Refuses unless the quorum cannot elect a leader and `records` are the newest. Returns the voters without facts.
fn check_majority_lost(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
) -> Result<BTreeSet<i32>, Refusal> {
    let newer = inputs.nodes().filter(|node| node.log.last_change > records.end);
    if let Some(newest) = newest_first(newer).first() {
        let take = "its __cluster_metadata-0 and the meta.properties beside it into a folder DIR on this host, and add --from DIR";
        return Err(RefusalKind::Quorum
            .because(format!("node {} on {} has a newer metadata log", newest.node_id, newest.host))
            .hint(if newest.has_role("controller") {
                format!("Run this command on that node. Or copy {take}.")
            } else {
                format!("That node is not a controller. Copy {take}.")
            }));
    }
    if !inputs.own.has_role("controller") {
        return Err(RefusalKind::NotApplicable
            .because("this node is not a controller, so it cannot be the voter")
            .hint("Run this command on a controller. If all are lost, format a new one with the cluster's id and give it this node's log with --from DIR."));
    }
    if records.image.feature(METADATA_VERSION).is_none() {
        return Err(RefusalKind::NotApplicable
            .because("no node has a metadata log that a quorum could start from")
            .hint(format!(
                "Write a new one from the partition dirs: {}",
                CommandLine::metadata_rebuild().facts(Placeholder::Files)
            )));
    }
    let mut voters: BTreeSet<i32> = node.voters().into_iter().collect();
    if let Some(recorded) = &records.voters {
        voters = recorded.iter().map(|voter| voter.id).collect();
    }
    let intact = inputs.nodes().filter(|node| node.log.is_intact && voters.contains(&node.node_id));
    let intact: BTreeSet<i32> = intact.map(|node| node.node_id).collect();
    // The operator may already have made this node the only voter in the configuration.
    let earlier = node.quorum_state().map_or(0, |state| state.current_voters.len());
    if intact.len() * 2 > voters.len().max(earlier) {
        return Err(RefusalKind::NotApplicable
            .because(format!("a majority of the voters has an intact metadata log: {}", nodes_text(&intact)))
            .hint("Start these voters. The other nodes can then fetch the log from their leader."));
    }
    voters.extend(node.voters());
    voters.extend(node.quorum_state().into_iter().flat_map(|state| state.current_voters));
    Ok(voters)
}

/// Returns this node as the voter of a dynamic quorum, or `None` if the quorum is static.
pub(super) fn own_voter(node: &LocalNode, records: &ReadableRecords) -> Result<Option<Voter>, Refusal> {
    if records.voters.is_none() && node.property("controller.quorum.voters").is_some() {
        return Ok(None);
    }
    let id = node.id();
    let recorded = records.voters.iter().flatten().find(|voter| voter.id == id);
    let endpoints = recorded.map_or_else(|| configured_endpoints(node), |voter| voter.endpoints.clone());
    match node.meta().and_then(|meta| meta.directory_id) {
        Some(directory_id) if !endpoints.is_empty() => Ok(Some(Voter { id, directory_id, endpoints })),
        Some(_) => Err(RefusalKind::Incomplete
            .because("the address of this controller is unknown, and a dynamic quorum stores it in the metadata log")
            .hint("Add the controller listener with its host name to advertised.listeners.")),
        None => Err(RefusalKind::Incomplete
            .because("meta.properties has no directory.id, by which a dynamic quorum knows its voters")
            .hint("Restore the original meta.properties of the metadata log dir.")),
    }
}

/// Returns the controller listeners that have a host name. An advertised address takes precedence.
pub(crate) fn configured_endpoints(node: &LocalNode) -> Vec<(String, String, u16)> {
    let endpoint = |name: &str| {
        let mut listeners = node.list("advertised.listeners").chain(node.list("listeners"));
        listeners.find_map(|listener| {
            let (found, address) = listener.split_once("://")?;
            let (host, port) = address.rsplit_once(':')?;
            let host = host.trim_matches(['[', ']']);
            let is_usable = found.eq_ignore_ascii_case(name) && !["", "0.0.0.0", "::"].contains(&host);
            if !is_usable {
                return None;
            }
            let port: u16 = port.parse().ok()?;
            Some((name.to_ascii_uppercase(), host.to_owned(), port))
        })
    };
    node.list("controller.listener.names").filter_map(endpoint).collect()
}
