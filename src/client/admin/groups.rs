//! Reads consumer groups, their members and their committed offsets (`ListGroups`, `DescribeGroups`,
//! `ConsumerGroupDescribe`, `FindCoordinator`, `OffsetFetch`).
//!
//! It also commits offsets for a group that has no members (`OffsetCommit`), as Kafka's admin client does.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, FindCoordinatorRequest, FindCoordinatorResponse, GroupId,
    ListGroupsRequest, OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest,
};

use super::{partition_numbers_by_topic, protocol_string, topic_name};
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::format::Cursor;
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// The first version of `OffsetFetch` that asks for several groups at once.
const BATCHED_FETCH_VERSION: i16 = 8;
/// The first version of `FindCoordinator` that takes a list of keys.
const BATCHED_LOOKUP_VERSION: i16 = 4;
/// The first version of `ListGroups` that reports the state of a group.
const GROUP_STATE_VERSION: i16 = 4;
/// How long a request is retried while a coordinator moves.
const RETRY_LIMIT: Duration = Duration::from_secs(15);

/// A group that a broker coordinates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedGroup {
    pub id: String,
    /// `consumer` or `connect`. Empty for a group that only commits offsets.
    pub protocol_type: String,
    /// Kafka's name of the group state, such as `Empty`. `None` before Kafka 2.6.
    pub state: Option<String>,
}

impl ListedGroup {
    /// A group without a state counts as empty. That is safe, because a broker rejects a commit if there are members.
    fn has_members(&self) -> bool {
        !matches!(self.state.as_deref(), None | Some("Empty" | "Dead" | ""))
    }
}

/// The topics that the members of each group subscribe to; `None` if they are unknown.
pub(crate) type Subscriptions = BTreeMap<String, Option<BTreeSet<String>>>;

/// The groups of several brokers. A broker that fails does not hide the groups of the others.
#[derive(Debug, Default)]
pub(crate) struct GroupListing {
    /// Each group with the id of its coordinator. The groups of one coordinator are adjacent.
    pub(crate) groups: Vec<(i32, ListedGroup)>,
    /// The brokers that did not list their groups.
    pub(crate) failures: Vec<(i32, ClientError)>,
    /// Why the brokers may have left out groups without an error.
    pub(crate) why_incomplete: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommittedOffset {
    pub partition: TopicPartition,
    /// The next offset that the group reads.
    pub offset: Offset,
    /// The leader epoch of the last consumed record, if the consumer committed one.
    pub leader_epoch: Option<LeaderEpoch>,
    /// Free text that the consumer stored with the offset.
    pub metadata: String,
}

impl Client {
    /// Returns the groups that broker `id` coordinates.
    pub async fn list_groups(&self, id: i32) -> Result<Vec<ListedGroup>, ClientError> {
        let (response, version) = self.ask(Recipient::Broker(id), |_| ListGroupsRequest::default()).await?;
        check_error_code(response.error_code, None, || format!("listing the groups of broker {id}"))?;
        let groups = response.groups.into_iter().map(|group| ListedGroup {
            id: group.group_id.to_string(),
            protocol_type: group.protocol_type.to_string(),
            state: (version >= GROUP_STATE_VERSION).then(|| group.group_state.to_string()),
        });
        Ok(groups.collect())
    }

    pub(crate) async fn all_groups(&self) -> GroupListing {
        let why_incomplete = self.why_groups_may_be_hidden().await;
        GroupListing { why_incomplete, ..self.list_groups_on(self.broker_ids()).await }
    }

    /// Returns those of the groups `ids` that have members. Only their coordinators need to answer.
    pub(crate) async fn groups_with_members(&self, ids: &[&str]) -> Result<BTreeSet<String>, ClientError> {
        // This updates the addresses of the brokers.
        self.metadata(Some(&[])).await?;
        let mut coordinators = BTreeSet::new();
        for id in ids {
            coordinators.insert(self.group_coordinator(id).await?);
        }
        let listing = self.list_groups_on(coordinators).await;
        if let Some((_, error)) = listing.failures.into_iter().next() {
            return Err(error);
        }
        let groups = listing.groups.into_iter().map(|(_, group)| group);
        Ok(groups.filter(|group| group.has_members() && ids.contains(&&*group.id)).map(|group| group.id).collect())
    }

    /// Returns the subscriptions of the groups that have members and consume records.
    pub(crate) async fn subscriptions(&self) -> Result<Subscriptions, ClientError> {
        let mut all = Subscriptions::new();
        for broker in self.broker_ids() {
            let mut groups = self.list_groups(broker).await?;
            groups.retain(|group| group.has_members() && matches!(&*group.protocol_type, "consumer" | "streams"));
            let mut on_broker: Subscriptions = groups.into_iter().map(|group| (group.id, None)).collect();
            if !on_broker.is_empty() {
                self.fill_in_subscriptions(broker, &mut on_broker).await;
            }
            all.append(&mut on_broker);
        }
        Ok(all)
    }

    /// Sets the topics of those `groups` that `broker` describes. Each of Kafka's two group protocols has its own
    /// request, which fails for a group of the other. The classic protocol is tried first.
    async fn fill_in_subscriptions(&self, broker: i32, groups: &mut Subscriptions) {
        let ids: Vec<_> = groups.keys().map(|id| GroupId(protocol_string(id))).collect();
        let classic =
            self.ask(Recipient::Broker(broker), |_| DescribeGroupsRequest::default().with_groups(ids.clone()));
        for group in classic.await.map_or_default(|(response, _)| response.groups) {
            // During a rebalance, the members have no metadata.
            let topics: Option<Vec<_>> =
                group.members.iter().map(|member| subscribed_topics(&member.member_metadata)).collect();
            if group.error_code == 0 && group.group_state.as_str() == "Stable" {
                groups.insert(group.group_id.to_string(), topics.map(|all| all.into_iter().flatten().collect()));
            }
        }
        let undescribed = groups.iter().filter(|(_, topics)| topics.is_none());
        let ids: Vec<_> = undescribed.map(|(id, _)| GroupId(protocol_string(id))).collect();
        if ids.is_empty() {
            return;
        }
        let build = |_| ConsumerGroupDescribeRequest::default().with_group_ids(ids.clone());
        let described = self.ask(Recipient::Broker(broker), build).await.map(|(response, _)| response.groups);
        for group in described.unwrap_or_default().iter().filter(|group| group.error_code == 0) {
            // Only the assignment shows which topics a pattern matches.
            let topics = group.members.iter().flat_map(|member| {
                let assigned = member.target_assignment.topic_partitions.iter().map(|topic| &topic.topic_name);
                member.subscribed_topic_names.iter().chain(assigned)
            });
            groups.insert(group.group_id.to_string(), Some(topics.map(|name| name.to_string()).collect()));
        }
    }

    async fn list_groups_on(&self, brokers: impl IntoIterator<Item = i32>) -> GroupListing {
        let mut listing = GroupListing::default();
        for broker in brokers {
            match self.list_groups(broker).await {
                Ok(groups) => listing.groups.extend(groups.into_iter().map(|group| (broker, group))),
                Err(error) => listing.failures.push((broker, error)),
            }
        }
        listing
    }

    /// Returns the client ids of a classic group's members, from its `coordinator`.
    /// It fails for a group of another protocol.
    pub(crate) async fn member_client_ids(&self, coordinator: i32, group: &str) -> Result<Vec<String>, ClientError> {
        let build = |_| DescribeGroupsRequest::default().with_groups(vec![GroupId(protocol_string(group))]);
        let (response, _) = self.ask(Recipient::Broker(coordinator), build).await?;
        let mut members = Vec::new();
        for described in response.groups {
            let message = described.error_message.as_deref();
            check_error_code(described.error_code, message, || format!("listing the members of group {group}"))?;
            members.extend(described.members.iter().map(|member| member.client_id.to_string()));
        }
        Ok(members)
    }

    /// Returns the id of the group's coordinator. The group does not have to exist.
    pub(crate) async fn group_coordinator(&self, group: &str) -> Result<i32, ClientError> {
        let build = |version| {
            if version < BATCHED_LOOKUP_VERSION {
                FindCoordinatorRequest::default().with_key(protocol_string(group))
            } else {
                FindCoordinatorRequest::default().with_coordinator_keys(vec![protocol_string(group)])
            }
        };
        let what = || format!("finding the coordinator of group {group}");
        let check = |response: &FindCoordinatorResponse| match response.coordinators.first() {
            Some(coordinator) => check_error_code(coordinator.error_code, coordinator.error_message.as_deref(), what),
            None => check_error_code(response.error_code, response.error_message.as_deref(), what),
        };
        let (response, _) = self.ask_with_retries(Recipient::Any, RETRY_LIMIT, build, check).await?;
        let found = response.coordinators.first();
        Ok(found.map_or(response.node_id.0, |coordinator| coordinator.node_id.0))
    }

    /// Returns a group's committed offsets for `partitions`, or for all partitions, from its `coordinator`.
    /// Partitions without a commit are omitted. It fails if ACLs deny a requested partition.
    pub async fn committed_offsets(
        &self,
        coordinator: i32,
        group: &str,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Vec<CommittedOffset>, ClientError> {
        let build = |version| offset_fetch_request(group, partitions, version);
        let (response, _) = self.ask(Recipient::Broker(coordinator), build).await?;
        let what = || format!("reading the committed offsets of group {group}");
        let mut commits = Vec::new();
        let mut add = |partition: TopicPartition, code: i16, offset: i64, epoch: i32, metadata: Option<&str>| {
            // A deleted partition has no commit, and is not an error. A missing ACL is one.
            if code != KafkaError::UNKNOWN_TOPIC_OR_PARTITION.0 {
                let what = || format!("reading the committed offset of group {group} on {partition}");
                check_error_code(code, None, what)?;
            }
            if offset >= 0 {
                let leader_epoch = (epoch >= 0).then_some(LeaderEpoch(epoch));
                let metadata = metadata.unwrap_or_default().to_owned();
                commits.push(CommittedOffset { partition, offset: Offset(offset), leader_epoch, metadata });
            }
            Ok::<_, ClientError>(())
        };
        // A response has either `topics` or `groups`, depending on its version.
        check_error_code(response.error_code, None, what)?;
        for topic in &response.topics {
            for answer in &topic.partitions {
                let partition = TopicPartition::new(topic.name.to_string(), answer.partition_index);
                let epoch = answer.committed_leader_epoch;
                add(partition, answer.error_code, answer.committed_offset, epoch, answer.metadata.as_deref())?;
            }
        }
        // From Kafka 4.0, a group that does not exist is an error. Such a group has no commits.
        for outcome in response.groups.iter().filter(|group| group.error_code != KafkaError::GROUP_ID_NOT_FOUND.0) {
            check_error_code(outcome.error_code, None, what)?;
            for topic in &outcome.topics {
                for answer in &topic.partitions {
                    let partition = TopicPartition::new(topic.name.to_string(), answer.partition_index);
                    let epoch = answer.committed_leader_epoch;
                    add(partition, answer.error_code, answer.committed_offset, epoch, answer.metadata.as_deref())?;
                }
            }
        }
        Ok(commits)
    }

    /// Commits offsets for a group at its `coordinator`. The broker creates the group if it does not exist.
    /// It refuses if the group has members.
    pub(crate) async fn commit_offsets(
        &self,
        coordinator: i32,
        group: &str,
        commits: &[CommittedOffset],
    ) -> Result<(), ClientError> {
        let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
        for commit in commits {
            let epoch = commit.leader_epoch.map_or(-1, |epoch| epoch.0);
            let partition = OffsetCommitRequestPartition::default()
                .with_partition_index(commit.partition.partition)
                .with_committed_offset(commit.offset.0)
                .with_committed_leader_epoch(epoch)
                .with_committed_metadata(Some(protocol_string(&commit.metadata)));
            topics.entry(&commit.partition.topic).or_default().push(partition);
        }
        let build = |version: i16| {
            let topics = topics.iter().map(|(name, partitions)| {
                let partitions = partitions.iter().cloned().map(|commit| {
                    // The leader epoch field exists from version 6.
                    if version < 6 { commit.with_committed_leader_epoch(-1) } else { commit }
                });
                OffsetCommitRequestTopic::default().with_name(topic_name(name)).with_partitions(partitions.collect())
            });
            OffsetCommitRequest::default().with_group_id(GroupId(protocol_string(group))).with_topics(topics.collect())
        };
        let check = |response: &OffsetCommitResponse| {
            response.topics.iter().try_for_each(|topic| {
                topic.partitions.iter().try_for_each(|answer| {
                    check_error_code(answer.error_code, None, || {
                        let topic = topic.name.as_str();
                        format!("committing an offset for group {group} on {topic}-{}", answer.partition_index)
                    })
                })
            })
        };
        self.ask_with_retries(Recipient::Broker(coordinator), RETRY_LIMIT, build, check).await.map(|_| ())
    }
}

/// Builds the request for the commits of one group. `None` asks for all partitions.
fn offset_fetch_request(group: &str, partitions: Option<&[TopicPartition]>, version: i16) -> OffsetFetchRequest {
    let topics = partitions.map(partition_numbers_by_topic);
    if version < BATCHED_FETCH_VERSION {
        let topic = |(name, numbers)| {
            OffsetFetchRequestTopic::default().with_name(topic_name(name)).with_partition_indexes(numbers)
        };
        let topics = topics.map(|topics| topics.into_iter().map(topic).collect());
        return OffsetFetchRequest::default().with_group_id(GroupId(protocol_string(group))).with_topics(topics);
    }
    let topic = |(name, numbers)| {
        OffsetFetchRequestTopics::default().with_name(topic_name(name)).with_partition_indexes(numbers)
    };
    let topics = topics.map(|topics| topics.into_iter().map(topic).collect());
    let group = OffsetFetchRequestGroup::default().with_group_id(GroupId(protocol_string(group))).with_topics(topics);
    OffsetFetchRequest::default().with_groups(vec![group])
}

/// Reads the topics from the metadata of a classic consumer: a version, a count, and that many strings.
fn subscribed_topics(metadata: &[u8]) -> Option<Vec<String>> {
    let mut cursor = Cursor::new(metadata);
    cursor.i16().ok()?;
    let topics = (0..cursor.i32().ok()?).map(|_| {
        let length = cursor.u16().ok()?;
        Some(String::from_utf8_lossy(cursor.bytes(length.into()).ok()?).into_owned())
    });
    topics.collect()
}
