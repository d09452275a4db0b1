//! Answers a request by selecting the requested topics, partitions and keys from a recorded full response.
//!
//! Each function returns `None` if any requested part was not recorded. No value is ever made up.

use std::any::Any;

use kafka_protocol::messages::{
    ApiVersionsRequest, DescribeAclsRequest, DescribeConfigsRequest, DescribeConfigsResponse, DescribeLogDirsRequest,
    DescribeQuorumRequest, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, FetchRequest,
    FetchResponse, ListGroupsRequest, ListOffsetsRequest, ListOffsetsResponse, ListPartitionReassignmentsRequest,
    MetadataRequest, MetadataResponse, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};

use super::RecordedBroker;
use crate::client::api::Api;
use crate::client::error::ClientError;

/// The APIs whose callers accept an answer about everything. The recorded cluster has no authorizer, so ACL filters do not matter.
const UNFILTERED: [i16; 6] = [
    ApiVersionsRequest::KEY,
    DescribeAclsRequest::KEY,
    DescribeLogDirsRequest::KEY,
    DescribeQuorumRequest::KEY,
    ListGroupsRequest::KEY,
    ListPartitionReassignmentsRequest::KEY,
];

impl RecordedBroker<'_> {
    /// Returns what the real broker answered to `request`.
    pub(super) fn answer<A: Api>(self, request: &A) -> Result<A::Response, ClientError> {
        let response = if UNFILTERED.contains(&A::KEY) {
            self.response::<A>("")
        } else {
            (self.dispatch(request, Self::metadata))
                .or_else(|| self.dispatch(request, Self::partitions))
                .or_else(|| self.dispatch(request, Self::offsets))
                .or_else(|| self.dispatch(request, Self::epoch_ends))
                .or_else(|| self.dispatch(request, Self::divergence))
                .or_else(|| self.dispatch(request, Self::configs))
                .or_else(|| self.change(request))
        };
        response.ok_or(ClientError::NotRecorded { what: A::NAME })
    }

    /// Calls `handler` if `request` is of the type that it takes.
    fn dispatch<A: Api, H: Api>(
        self,
        request: &A,
        handler: fn(Self, &H) -> Option<H::Response>,
    ) -> Option<A::Response> {
        let request: &dyn Any = request;
        let response: Box<dyn Any> = Box::new(handler(self, request.downcast_ref()?)?);
        response.downcast().ok().map(|response| *response)
    }

    fn metadata(self, request: &MetadataRequest) -> Option<MetadataResponse> {
        let all = self.response::<MetadataRequest>("")?;
        let Some(wanted) = &request.topics else {
            return Some(all);
        };
        let topics = wanted.iter().map(|wanted| {
            let known = all.topics.iter().find(|topic| topic.name == wanted.name);
            known.cloned().or_else(|| {
                let mut unknown = self.response::<MetadataRequest>("unknown topic")?;
                Some(unknown.topics.pop()?.with_name(wanted.name.clone()))
            })
        });
        let topics = topics.collect::<Option<_>>()?;
        Some(all.with_topics(topics))
    }

    fn partitions(self, request: &DescribeTopicPartitionsRequest) -> Option<DescribeTopicPartitionsResponse> {
        let mut all = self.response::<DescribeTopicPartitionsRequest>("")?;
        if !request.topics.is_empty() {
            let is_wanted = |name| request.topics.iter().any(|topic| topic.name == name);
            (all.topics).retain(|topic| topic.name.clone().is_some_and(is_wanted));
        }
        Some(all)
    }

    fn offsets(self, request: &ListOffsetsRequest) -> Option<ListOffsetsResponse> {
        let mut partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
        let timestamp = partitions.next()?.timestamp;
        if partitions.any(|partition| partition.timestamp != timestamp) {
            return None;
        }
        let query = format!("replica {} timestamp {timestamp}", request.replica_id.0);
        let all = self.response::<ListOffsetsRequest>(&query)?;
        let topics = request.topics.iter().map(|wanted| {
            let topic = all.topics.iter().find(|topic| topic.name == wanted.name)?;
            let partitions = wanted.partitions.iter().map(|wanted| {
                let mut recorded = topic.partitions.iter();
                let found = recorded.find(|partition| partition.partition_index == wanted.partition_index);
                found.cloned()
            });
            let partitions = partitions.collect::<Option<_>>()?;
            Some(topic.clone().with_partitions(partitions))
        });
        let topics = topics.collect::<Option<_>>()?;
        Some(all.with_topics(topics))
    }

    fn epoch_ends(self, request: &OffsetForLeaderEpochRequest) -> Option<OffsetForLeaderEpochResponse> {
        let mut response = OffsetForLeaderEpochResponse::default();
        for wanted in &request.topics {
            for partition in &wanted.partitions {
                let query = format!("epoch {}", partition.leader_epoch);
                let all = self.response::<OffsetForLeaderEpochRequest>(&query)?;
                let mut topic = all.topics.into_iter().find(|topic| topic.topic == wanted.topic)?;
                (topic.partitions).retain(|answer| answer.partition == partition.partition);
                topic.partitions.first()?;
                response.topics.push(topic);
            }
        }
        Some(response)
    }

    /// Only a fetch that asks for the end of an epoch is recorded. A fetch of records names no epoch.
    fn divergence(self, request: &FetchRequest) -> Option<FetchResponse> {
        let mut response = FetchResponse::default();
        for wanted in &request.topics {
            for partition in &wanted.partitions {
                let query = format!("epoch {}", partition.last_fetched_epoch);
                let all = self.response::<FetchRequest>(&query)?;
                let mut topic = all.responses.into_iter().find(|topic| topic.topic == wanted.topic)?;
                (topic.partitions).retain(|answer| answer.partition_index == partition.partition);
                topic.partitions.first()?;
                response.responses.push(topic);
            }
        }
        response.responses.first()?;
        Some(response)
    }

    fn configs(self, request: &DescribeConfigsRequest) -> Option<DescribeConfigsResponse> {
        let all = self.response::<DescribeConfigsRequest>("")?;
        let results = request.resources.iter().map(|wanted| {
            let found = all.results.iter().find(|result| {
                result.resource_type == wanted.resource_type && result.resource_name == wanted.resource_name
            });
            let mut result = found?.clone();
            if let Some(keys) = &wanted.configuration_keys {
                result.configs.retain(|config| keys.contains(&config.name));
            }
            if !request.include_synonyms {
                for config in &mut result.configs {
                    config.synonyms.clear();
                }
            }
            Some(result)
        });
        let results = results.collect::<Option<_>>()?;
        Some(all.with_results(results))
    }
}
