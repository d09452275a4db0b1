//! Lists the details to read once the flows are known: the first uncopied records and the writers of remote topics.

use std::collections::BTreeMap;

use super::facts::Facts;
use super::flow::{Flow, FlowState};
use super::lag::flow_status;
use crate::terms::{Offset, TopicPartition};

/// The details to read from one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DetailRequest {
    /// Partitions with records that are not copied, and the first offset of those.
    pub uncopied: BTreeMap<TopicPartition, Offset>,
    /// The remote partitions, which only MirrorMaker 2 should write to.
    pub copies: Vec<TopicPartition>,
}

/// Returns the details to read from each cluster, by alias.
pub fn detail_requests(facts: &Facts, flows: &[Flow]) -> BTreeMap<String, DetailRequest> {
    let mut requests: BTreeMap<String, DetailRequest> = BTreeMap::new();
    for flow in flows.iter().filter(|flow| flow.state == FlowState::Active) {
        // Every cluster gets a request, so that its ACLs are read.
        for alias in [&flow.name.source, &flow.name.target] {
            requests.entry(alias.clone()).or_default();
        }
        for lag in flow_status(facts, flow).partitions {
            let (start, end) = lag.source.unwrap_or((Offset::ZERO, Offset::ZERO));
            let first = lag.copied.map_or(start, |copied| copied.plus(1).max(start));
            if first < end {
                let request = requests.entry(flow.name.source.clone()).or_default();
                let partition = TopicPartition::new(lag.topic.clone(), lag.partition);
                // Of two flows, the one with the larger lag wins.
                let known = request.uncopied.entry(partition).or_insert(first);
                *known = (*known).min(first);
            }
            if let (Some(remote), Some(_)) = (lag.remote_topic, lag.target) {
                let request = requests.entry(flow.name.target.clone()).or_default();
                request.copies.push(TopicPartition::new(remote, lag.partition));
            }
        }
    }
    requests
}
