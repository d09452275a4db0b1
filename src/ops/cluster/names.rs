//! Finds the topics and partitions of the running cluster that an operator has named.

use super::connection::BlockingClient;
use super::sampler::ReplicaScope;
use crate::client::Client;
use crate::format::argument::parse_partition;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{ClusterAction, ClusterRequest};
use crate::terms::broker_login;
use crate::terms::{CommandLine, TopicPartition};

/// Returns the scope of `names`. `a-1` is a partition only if the cluster has it, and has no such topic.
pub(crate) async fn scope_of(client: &Client, names: &[String]) -> ReplicaScope {
    let mut asked: Vec<_> = names.iter().filter_map(|name| Some(parse_partition(name).ok()?.topic)).collect();
    let mut known = Vec::new();
    if !asked.is_empty() {
        asked.extend_from_slice(names);
        // The command asks again, and reports a failure.
        known.extend(
            client.metadata(Some(&asked)).await.into_iter().flat_map(|metadata| metadata.partitions.into_keys()),
        );
    }
    let mut scope = ReplicaScope::default();
    for name in names {
        let partition = parse_partition(name)
            .ok()
            .filter(|partition| known.contains(partition) && known.iter().all(|other| other.topic != *name));
        let topic = partition.as_ref().map_or(name, |partition| &partition.topic);
        if !scope.topics.contains(topic) {
            scope.topics.push(topic.clone());
        }
        scope.partitions.extend(partition.filter(|partition| !names.contains(&partition.topic)));
    }
    scope
}

/// Returns the partitions to elect. `a-1` is a topic only if the cluster has no such partition.
///
/// Naming a partition elects it although a stopped replica is better. So a topic stands only for the partitions that
/// would be elected without any name.
pub(crate) fn select_for_election(
    context: &Context,
    names: &[String],
    broker: Option<i32>,
) -> Result<Vec<TopicPartition>, OpError> {
    let live = BlockingClient::new(context)?;
    let known = live.run(live.client.metadata(None))?.partitions;
    let mut selected = Vec::new();
    for name in names {
        let topic = name.trim_end_matches(':');
        let of_topic: Vec<_> = known.iter().filter(|(partition, _)| partition.topic == topic).collect();
        match parse_partition(name) {
            Ok(partition) if known.contains_key(&partition) || of_topic.is_empty() => selected.push(partition),
            _ if of_topic.is_empty() => {
                return Err(OpError::usage(format!("the cluster has no topic or partition named {topic}"))
                    .code(ErrorCode::PartitionNotFound)
                    .hint(broker_login::step_for_hidden_topic()));
            }
            _ if of_topic.iter().all(|(_, state)| state.leader.is_some()) => {
                selected.extend(of_topic.into_iter().map(|(partition, _)| partition.clone()));
            }
            _ => selected.extend(electable(context, &live, topic, broker)?),
        }
    }
    Ok(selected)
}

fn electable(
    context: &Context,
    live: &BlockingClient,
    topic: &str,
    broker: Option<i32>,
) -> Result<Vec<TopicPartition>, OpError> {
    let request = ClusterRequest::elect(Vec::new(), broker);
    let mut partitions = Vec::new();
    if let ClusterAction::Elect { elections, .. } = live.run(live.route(context).plan_cluster(&request))?.0.action {
        partitions.extend(
            elections.into_iter().map(|election| election.partition).filter(|partition| partition.topic == topic),
        );
    }
    if partitions.is_empty() {
        return Err(OpError::refused(format!("no partition of {topic} can be elected now"))
            .hint(format!("See why: {}", CommandLine::elect().with(&planning_options(context)))));
    }
    Ok(partitions)
}
