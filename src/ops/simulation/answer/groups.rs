//! Answers the requests about consumer groups. No consumer runs, so the groups are empty.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use kafka_protocol::messages::{
    BrokerId, FindCoordinatorRequest, FindCoordinatorResponse, GroupId, ListGroupsRequest, ListGroupsResponse,
    OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, TopicName,
};

use super::{controller, on, text};
use crate::format::group_record::{GroupRecordKey, OffsetCommitValue};
use crate::ops::simulation::cluster::Cluster;
use crate::ops::simulation::replica::for_each_record;
use crate::terms::{Offset, TopicPartition};

pub(super) fn read(cluster: &Cluster, broker: i32, request: &dyn Any) -> Option<Box<dyn Any>> {
    let coordinator = FindCoordinatorResponse::default().with_node_id(BrokerId(controller(cluster)));
    on(request, |_: &FindCoordinatorRequest| coordinator)
        .or_else(|| on(request, |_: &ListGroupsRequest| list(cluster, broker)))
        .or_else(|| on(request, |request| fetch(cluster, request)))
}

fn commits(cluster: &Cluster) -> BTreeMap<(String, TopicPartition), Offset> {
    let mut found = BTreeMap::new();
    for (_, replica) in
        cluster.local.iter().chain(&cluster.copies).filter(|(partition, _)| partition.topic == "__consumer_offsets")
    {
        replica.find(replica.start, |batch| {
            for_each_record(batch, |record| {
                if let Some(Ok(GroupRecordKey::Commit { group, topic, partition })) =
                    record.key.map(GroupRecordKey::decode)
                    && let Some(Ok(value)) = record.value.map(OffsetCommitValue::decode)
                {
                    found.insert((group.to_owned(), TopicPartition::new(topic, partition)), value.offset);
                }
            });
            None::<()>
        });
    }
    found.extend(cluster.commits.clone());
    found
}

fn list(cluster: &Cluster, broker: i32) -> ListGroupsResponse {
    if broker != controller(cluster) {
        return ListGroupsResponse::default();
    }
    let names: BTreeSet<_> = commits(cluster).into_keys().map(|key| key.0).collect();
    let groups = names.iter().map(|name| {
        let group = ListedGroup::default().with_group_id(GroupId(text(name)));
        group.with_protocol_type(text("consumer")).with_group_state(text("Empty"))
    });
    ListGroupsResponse::default().with_groups(groups.collect())
}

fn fetch(cluster: &Cluster, request: &OffsetFetchRequest) -> OffsetFetchResponse {
    let commits = commits(cluster);
    let groups = request.groups.iter().map(|wanted| {
        let is_wanted = |of: &TopicPartition| {
            let mut topics = wanted.topics.iter().flatten();
            wanted.topics.is_none()
                || topics
                    .any(|topic| topic.name.as_str() == of.topic && topic.partition_indexes.contains(&of.partition))
        };
        let own = commits.iter().filter(|((group, of), _)| group == wanted.group_id.as_str() && is_wanted(of));
        let topics = own.map(|((_, of), offset)| {
            let commit = OffsetFetchResponsePartitions::default().with_partition_index(of.partition);
            let topic = OffsetFetchResponseTopics::default().with_name(TopicName(text(&of.topic)));
            topic.with_partitions(vec![commit.with_committed_offset(offset.0)])
        });
        OffsetFetchResponseGroup::default().with_group_id(wanted.group_id.clone()).with_topics(topics.collect())
    });
    OffsetFetchResponse::default().with_groups(groups.collect())
}

pub(super) fn commit(cluster: &mut Cluster, request: &OffsetCommitRequest) -> OffsetCommitResponse {
    for topic in &request.topics {
        for commit in &topic.partitions {
            let partition = TopicPartition::new(topic.name.as_str(), commit.partition_index);
            cluster.commits.insert((request.group_id.to_string(), partition), Offset(commit.committed_offset));
        }
    }
    OffsetCommitResponse::default()
}
