//! Reads MirrorMaker 2 facts from a running cluster: its internal topics, the offsets of every partition, groups and
//! commits.
//!
//! Nothing is written, and no request creates a topic. Records are fetched from the leaders, up to the last stable
//! offset. `read_live_facts` is the first pass. `read_live_details` adds what is needed only once it is known which
//! cluster replicates to which.
//!
//! Groups, their members and their commits come from the coordinators. Only the records of `__consumer_offsets` show
//! when an empty group last committed and when it lost its last member.
//!
//! A *finding* is a note about a fact that could not be read. In a client request, `None` or `&[]` in place of topics,
//! partitions or keys means all of them. A group `is_active` if it has members.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Instant;

use tracing::Instrument as _;

use crate::client::{
    Client, ClientError, ClusterMetadata, CommittedOffset, ConfigOrigin, ConfigResource, FetchedRecords, ListedGroup,
    OffsetResult, OffsetSpec, Recipient,
};
use crate::format::batch::{HEADER_UP_TO_MAGIC, frame};
use crate::format::group_record::partition_of_group;
use crate::format::record_batch::BatchHeader;
use crate::mirror::{
    AclFact, Acls, CommitFact, CommittedRecords, DetailRequest, FactFinding, FactSource, FoldedRecords, GROUPS_TOPIC,
    GroupFacts, InternalTopic, InternalTopicContent, LiveFacts, MirrorClusterFacts, MirrorClusterMetadata,
    MirrorLogFacts, ProducerFact, SyncThinning, TopicMetadata, UncopiedFact, is_progress_topic,
};
use crate::terms::{LeaderEpoch, Offset, Timestamp, TopicPartition};

/// The number of topics in one `DescribeConfigs` request.
const TOPICS_PER_REQUEST: usize = 200;

/// A fetch size that returns exactly one batch.
const ONE_BATCH: i32 = 1;

/// A partition of `__consumer_offsets` with more offsets is skipped. Reading only its end would not do, because a
/// group's last commit may be the oldest record.
const MAX_GROUPS_TOPIC_OFFSETS: i64 = 2_000_000;

/// The fetch size in bytes. A larger batch is still returned whole.
const FETCH_BYTES: i32 = 4 << 20;
/// The number of offsets read from the end of a heartbeats topic. Only the newest heartbeat of a flow matters, and a
/// user's topic may have the same name.
const MAX_HEARTBEAT_OFFSETS: i64 = 100_000;

#[derive(Debug, Clone, Copy)]
pub(crate) struct LiveFactsRequest<'a> {
    /// The bootstrap address, as the user gave it.
    pub address: &'a str,
    pub now: Timestamp,
    /// Which offset syncs (MirrorMaker's pairs of a source and a target offset) are kept, and which are dropped.
    pub thinning: SyncThinning,
}

/// Reads everything that the MirrorMaker 2 model can use from a cluster.
///
/// A broker's refusal becomes a finding, and the fact stays unknown.
/// Fails if no broker answers.
pub(crate) async fn read_live_facts(
    client: &Client,
    request: LiveFactsRequest<'_>,
) -> Result<MirrorClusterFacts, ClientError> {
    let started = Instant::now();
    let span = tracing::debug_span!(target: "mirror", "read_mirror_facts");
    let facts = read_facts(client, request).instrument(span).await?;
    tracing::debug!(
        target: "mirror",
        cluster_id = facts.cluster_id.as_deref(),
        topics = facts.logs.len(),
        groups = facts.live_groups.as_ref().map(BTreeMap::len),
        problems = facts.findings.len(),
        elapsed = ?started.elapsed(),
        "Read the MirrorMaker 2 facts of a cluster."
    );
    Ok(facts)
}

async fn read_facts(client: &Client, request: LiveFactsRequest<'_>) -> Result<MirrorClusterFacts, ClientError> {
    let cluster = client.metadata(None).await?;
    let mut facts = MirrorClusterFacts {
        cluster_id: cluster.cluster_id.clone(),
        sources: vec![FactSource {
            host: "its brokers".to_owned(),
            places: vec![request.address.to_owned()],
            node_id: None,
            read_at: request.now,
            live: true,
        }],
        metadata: Some(mirror_metadata(&cluster, request.now)),
        ..MirrorClusterFacts::default()
    };
    if !client.sees_all_topics().await? {
        let text = "ACLs may hide topics: this client may not describe every topic";
        add_finding(&mut facts, "topics", text);
    }
    read_configs(client, &mut facts).await?;
    read_offsets(client, &cluster, &mut facts).await;
    read_internal_topics(client, &cluster, request.thinning, &mut facts).await;
    read_groups(client, &mut facts).await;
    read_commit_times(client, &cluster, &mut facts).await;
    facts.live = Some(LiveFacts {
        auto_create: auto_creates_topics(client).await,
        offsets_retention_ms: shortest_offsets_retention_ms(client).await,
        ..LiveFacts::default()
    });
    Ok(facts)
}

fn add_finding(facts: &mut MirrorClusterFacts, place: impl Into<String>, text: impl Into<String>) {
    let place = place.into();
    // The text is not logged: a decoding error may quote a record, and connector configurations hold secrets.
    tracing::debug!(target: "mirror", place, "Some facts could not be read.");
    facts.findings.push(FactFinding { place, text: text.into() });
}

fn mirror_metadata(cluster: &ClusterMetadata, now: Timestamp) -> MirrorClusterMetadata {
    let mut topics: BTreeMap<String, TopicMetadata> = BTreeMap::new();
    for (partition, state) in &cluster.partitions {
        topics.entry(partition.topic.clone()).or_default().replicas.insert(partition.partition, state.replicas.clone());
    }
    MirrorClusterMetadata {
        timestamp: Some(now),
        brokers: cluster.brokers.iter().map(|broker| (broker.id, broker.rack.clone())).collect(),
        hosts: BTreeMap::new(),
        topics,
    }
}

async fn read_configs(client: &Client, facts: &mut MirrorClusterFacts) -> Result<(), ClientError> {
    let names: Vec<String> = facts.topic_names().into_iter().map(str::to_owned).collect();
    for names in names.chunks(TOPICS_PER_REQUEST) {
        let resources: Vec<_> = names.iter().cloned().map(ConfigResource::Topic).collect();
        for (resource, answer) in client.describe_configs(Recipient::Any, &resources, &[]).await? {
            let ConfigResource::Topic(name) = resource else {
                continue;
            };
            let entries = match answer {
                Ok(entries) => entries,
                Err(error) => {
                    add_finding(facts, &name, format!("cannot read its settings: {error}"));
                    continue;
                }
            };
            let Some(topic) = facts.metadata.as_mut().and_then(|metadata| metadata.topics.get_mut(&name)) else {
                continue;
            };
            for (key, entry) in entries {
                let settings = match entry.origin {
                    ConfigOrigin::Topic => &mut topic.configs,
                    _ => &mut topic.in_force,
                };
                settings.extend(entry.value.map(|value| (key, value)));
            }
        }
    }
    Ok(())
}

/// Asks each leader for the start offset, the high watermark and the newest timestamp of its partitions.
async fn read_offsets(client: &Client, cluster: &ClusterMetadata, facts: &mut MirrorClusterFacts) {
    for (leader, partitions) in cluster.partitions_by_leader() {
        let starts = client.offsets(leader, OffsetSpec::LogStart, &partitions).await;
        let ends = client.offsets(leader, OffsetSpec::HighWatermark, &partitions).await;
        let (starts, ends) = match (starts, ends) {
            (Ok(starts), Ok(ends)) => (starts, ends),
            (Err(error), _) | (_, Err(error)) => {
                let text =
                    format!("the end offsets of {} partitions are unknown: {}", partitions.len(), error.in_one_line());
                add_finding(facts, format!("broker {leader}"), text);
                continue;
            }
        };
        // Brokers before 3.0 do not support this request.
        let newest = client.max_timestamps(leader, &partitions).await.unwrap_or_default();
        for partition in &partitions {
            let offset = |answers: &BTreeMap<TopicPartition, OffsetResult>| {
                answers.get(partition).and_then(|answer| answer.ok().flatten())
            };
            let (Some(start), Some(end)) = (offset(&starts), offset(&ends)) else {
                add_finding(facts, partition.to_string(), "its start and end offsets are unknown");
                continue;
            };
            let state = cluster.partitions.get(partition);
            let log = MirrorLogFacts {
                newest_timestamp: newest.get(partition).copied(),
                ..leader_log(leader, state.and_then(|state| state.leader_epoch), start, end)
            };
            facts.add_replica(&partition.topic, partition.partition, log);
        }
    }
    for (partition, state) in &cluster.partitions {
        if state.leader.is_none() {
            let cause = state.error.map_or_default(|error| format!(": {error}"));
            add_finding(facts, partition.to_string(), format!("its state is unknown because it has no leader{cause}"));
        }
    }
    for (topic, error) in &cluster.topic_errors {
        add_finding(facts, topic, format!("cannot describe the topic: {error}"));
    }
}

fn leader_log(leader: i32, leader_epoch: Option<LeaderEpoch>, start: Offset, end: Offset) -> MirrorLogFacts {
    MirrorLogFacts {
        host: format!("broker {leader}"),
        dir: String::new(),
        leader_epoch,
        log_start_offset: start,
        log_end_offset: end.max(start),
        newest_timestamp: None,
        content: None,
    }
}

/// Returns whether any broker creates topics automatically; `None` if a broker does not report the setting.
async fn auto_creates_topics(client: &Client) -> Option<bool> {
    let values = broker_settings(client, "auto.create.topics.enable").await?;
    Some(values.iter().any(|value| value == "true"))
}

/// Returns the shortest offset retention of all brokers, in ms; `None` if a broker does not report it.
async fn shortest_offsets_retention_ms(client: &Client) -> Option<i64> {
    let values = broker_settings(client, "offsets.retention.minutes").await?;
    let minutes: Option<Vec<i64>> = values.iter().map(|value| value.parse().ok()).collect();
    Some(minutes?.into_iter().min()?.saturating_mul(60_000))
}

/// Returns each broker's value of `key`; `None` if a broker does not report it.
async fn broker_settings(client: &Client, key: &str) -> Option<Vec<String>> {
    let mut values = vec![];
    for broker in client.broker_ids() {
        let resource = ConfigResource::Broker(broker);
        let asked = std::slice::from_ref(&resource);
        let found = client.describe_configs(Recipient::Broker(broker), asked, &[key]).await;
        let mut entries = found.ok()?.remove(&resource)?.ok()?;
        values.push(entries.remove(key)?.value?);
    }
    Some(values)
}

/// Reads the first uncopied records, the producers and the ACLs that `request` asks for. Refused facts stay unknown.
/// Fails if no broker answers.
pub(crate) async fn read_live_details(
    client: &Client,
    request: &DetailRequest,
    facts: &mut MirrorClusterFacts,
) -> Result<(), ClientError> {
    let cluster = client.metadata(None).await?;
    let leader = |partition: &TopicPartition| cluster.partitions.get(partition)?.leader;
    // In a source cluster, the first record that was not copied shows how far the copy lags.
    let mut sizes_by_leader: BTreeMap<i32, BTreeMap<TopicPartition, u64>> = BTreeMap::new();
    for (partition, first) in &request.first_uncopied {
        let Some(leader) = leader(partition) else {
            continue;
        };
        if let Entry::Vacant(entry) = sizes_by_leader.entry(leader) {
            entry.insert(replica_bytes(client, leader).await);
        }
        let bytes = sizes_by_leader.get(&leader).and_then(|replicas| replicas.get(partition));
        let log = facts.log(&partition.topic, partition.partition);
        let uncopied_bytes = bytes.zip(log).map(|(bytes, log)| estimated_bytes_from(*bytes, log, *first));
        if let Some(fact) = first_uncopied(client, leader, partition, *first, uncopied_bytes).await {
            let by_partition = facts.uncopied.entry(partition.topic.clone()).or_default();
            by_partition.insert(partition.partition, fact);
        }
    }
    // In a target cluster, the producers and the ACLs show who else writes to the copies, or may do so.
    let mut copies_by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for partition in &request.remote_partitions {
        if let Some(leader) = leader(partition) {
            copies_by_leader.entry(leader).or_default().push(partition.clone());
        }
    }
    let mut live = facts.live.take().unwrap_or_default();
    for (leader, partitions) in copies_by_leader {
        let response = client.active_producers(leader, &partitions).await;
        for (partition, producers) in response.unwrap_or_default() {
            let producers = producers.iter().map(|producer| ProducerFact {
                producer_id: producer.producer_id,
                last_timestamp: producer.last_timestamp,
            });
            let by_partition = live.producers.entry(partition.topic).or_default();
            by_partition.insert(partition.partition, producers.collect());
        }
    }
    match client.topic_acls().await {
        Ok(None) => live.acls = Some(Acls::NoAuthorizer),
        Ok(Some(rules)) => {
            let rule = |rule: crate::client::TopicAcl| AclFact {
                topic: rule.topic,
                prefixed: rule.is_prefix,
                principal: rule.principal,
                operation: rule.operation.to_owned(),
                allows: rule.is_allow_rule,
            };
            live.acls = Some(Acls::Rules(rules.into_iter().map(rule).collect()));
        }
        // A source's ACLs only refine the promotion advice, which already says when they are unknown.
        Err(_) if request.remote_partitions.is_empty() => {}
        Err(error) => add_finding(facts, "topic ACLs", error.in_one_line()),
    }
    facts.live = Some(live);
    Ok(())
}

/// Describes the first record at or after `first`, from its batch header; `None` if there is none.
async fn first_uncopied(
    client: &Client,
    leader: i32,
    partition: &TopicPartition,
    first: Offset,
    bytes_behind: Option<u64>,
) -> Option<UncopiedFact> {
    let fetched = client.fetch_committed(leader, partition, first, ONE_BATCH).await;
    let header = BatchHeader::decode(&fetched.ok()?.records)?;
    let timestamp = header.max_timestamp;
    (timestamp.0 >= 0).then(|| UncopiedFact { offset: header.base_offset.max(first), timestamp, bytes_behind })
}

/// Returns the size of each replica of a broker. The result is empty if the request fails.
async fn replica_bytes(client: &Client, broker: i32) -> BTreeMap<TopicPartition, u64> {
    let dirs = client.log_dirs(broker).await.unwrap_or_default();
    let replicas = dirs.into_iter().flat_map(|dir| dir.replicas);
    let current = replicas.filter(|replica| !replica.is_future);
    current.map(|replica| (replica.partition, replica.bytes)).collect()
}

/// Estimates the bytes of a partition from offset `first` on, in proportion to its offsets.
fn estimated_bytes_from(bytes: u64, log: &MirrorLogFacts, first: Offset) -> u64 {
    let count = |from: Offset, to: Offset| u128::try_from(to.0 - from.0).unwrap_or(0);
    let total_offsets = count(log.log_start_offset, log.log_end_offset).max(1);
    let later_offsets = count(first.max(log.log_start_offset), log.log_end_offset).min(total_offsets);
    u64::try_from(u128::from(bytes) * later_offsets / total_offsets).unwrap_or(u64::MAX)
}

/// Reads every group. If none could be listed because of an error or ACLs, the groups stay unknown.
async fn read_groups(client: &Client, facts: &mut MirrorClusterFacts) {
    let listing = client.all_groups().await;
    let is_complete = listing.why_incomplete.is_none() && listing.failures.is_empty();
    if let Some(reason) = listing.why_incomplete {
        add_finding(facts, "groups", reason);
    }
    for (broker, error) in listing.failures {
        add_finding(facts, format!("broker {broker}"), format!("cannot list its groups: {}", error.in_one_line()));
    }
    let mut groups = BTreeMap::new();
    for (broker, group) in listing.groups {
        match read_group(client, broker, &group).await {
            Ok(read) => _ = groups.insert(group.id, read),
            Err(error) => add_finding(facts, format!("group {}", group.id), error.in_one_line()),
        }
    }
    // An empty result of an incomplete listing does not prove that there are no groups.
    if is_complete || !groups.is_empty() {
        facts.live_groups = Some(groups);
    }
}

async fn read_group(client: &Client, broker: i32, group: &ListedGroup) -> Result<GroupFacts, ClientError> {
    let mut facts = GroupFacts {
        protocol_type: Some(group.protocol_type.clone()),
        state: group.state.clone(),
        ..GroupFacts::default()
    };
    if facts.state.is_none() || facts.is_active() {
        // `DescribeGroups` does not cover the newer group protocols. For those, only the state shows that there are
        // members.
        facts.members = client.member_client_ids(broker, &group.id).await.unwrap_or_default();
    }
    for CommittedOffset { partition, offset, leader_epoch, metadata } in
        client.committed_offsets(broker, &group.id, None).await?
    {
        let commit = CommitFact { offset, leader_epoch, metadata, timestamp: None, record_offset: Offset(0) };
        facts.commits.entry(partition.topic).or_default().insert(partition.partition, commit);
    }
    Ok(facts)
}

/// Reads from `__consumer_offsets` when each group last committed and when it became empty. It does so only for groups
/// that have MirrorMaker checkpoints here and no member, because their commits expire unless they are renewed.
///
/// If a partition is unreadable or too long, the times of its groups stay unknown. Brokers have no API for them.
async fn read_commit_times(client: &Client, cluster: &ClusterMetadata, facts: &mut MirrorClusterFacts) {
    let count = cluster.partitions.keys().filter(|partition| partition.topic == GROUPS_TOPIC).count();
    let count = i32::try_from(count).unwrap_or(0);
    let partition_numbers: BTreeSet<i32> =
        idle_groups(facts).into_iter().filter_map(|group| partition_of_group(&group, count)).collect();
    for number in partition_numbers {
        let partition = TopicPartition::new(GROUPS_TOPIC, number);
        let leader = cluster.partitions.get(&partition).and_then(|state| state.leader);
        let (Some(leader), Some(log)) = (leader, facts.log(GROUPS_TOPIC, number)) else {
            continue;
        };
        let range = log.log_start_offset..log.log_end_offset;
        if range.end.0.saturating_sub(range.start.0) > MAX_GROUPS_TOPIC_OFFSETS {
            tracing::debug!(target: "mirror", %partition, "Skipped the commit times because the partition is too long.");
            continue;
        }
        let read =
            read_partition(client, InternalTopic::Groups, SyncThinning::default(), leader, &partition, range).await;
        if read.error.is_none()
            && let FoldedRecords::Groups(stored) = read.content.folded
            && let Some(groups) = &mut facts.live_groups
        {
            add_stored_times(groups, &stored);
        }
    }
}

/// Returns the groups that have a checkpoint here, commits and no member.
fn idle_groups(facts: &MirrorClusterFacts) -> BTreeSet<String> {
    let groups = facts.live_groups.as_ref();
    let is_idle = |name: &String| {
        let group = groups.and_then(|groups| groups.get(name));
        group.is_some_and(|group| !group.is_active() && !group.commits.is_empty())
    };
    let topics = facts.topic_names().into_iter();
    let named = topics.filter_map(|topic| facts.checkpoints(topic));
    named.flat_map(BTreeMap::keys).filter(|name| is_idle(name)).cloned().collect()
}

/// Adds the times to the groups that the coordinators reported. A commit that has changed in between gets no time.
fn add_stored_times(groups: &mut BTreeMap<String, GroupFacts>, stored: &BTreeMap<String, GroupFacts>) {
    for (name, stored_group) in stored {
        let Some(group) = groups.get_mut(name).filter(|group| !group.is_active()) else {
            continue;
        };
        group.state_timestamp = stored_group.state_timestamp;
        for (topic, partitions) in &mut group.commits {
            for (partition, commit) in partitions {
                let stored_commit = stored_group.commits.get(topic).and_then(|partitions| partitions.get(partition));
                let same = stored_commit.filter(|stored_commit| stored_commit.offset == commit.offset);
                commit.timestamp = same.and_then(|stored_commit| stored_commit.timestamp);
            }
        }
    }
}

/// Reads only the internal topics that show what was copied from a cluster: the offset syncs and Connect's configs.
///
/// An unreadable topic is left out, with a finding.
/// Fails if no broker answers.
pub(crate) async fn read_copy_progress(client: &Client, now: Timestamp) -> Result<MirrorClusterFacts, ClientError> {
    let mut cluster = client.metadata(None).await?;
    let mut facts =
        MirrorClusterFacts { metadata: Some(mirror_metadata(&cluster, now)), ..MirrorClusterFacts::default() };
    cluster.partitions.retain(|partition, _| is_progress_topic(&partition.topic) && partition.partition == 0);
    for (partition, state) in &cluster.partitions {
        if let Some(leader) = state.leader
            && let Some((start, end)) = start_and_end(client, leader, partition).await
        {
            facts.add_replica(
                &partition.topic,
                partition.partition,
                leader_log(leader, state.leader_epoch, start, end),
            );
        }
    }
    read_internal_topics(client, &cluster, SyncThinning::default(), &mut facts).await;
    Ok(facts)
}

async fn start_and_end(client: &Client, leader: i32, partition: &TopicPartition) -> Option<(Offset, Offset)> {
    let one = std::slice::from_ref(partition);
    let start = client.offsets(leader, OffsetSpec::LogStart, one).await.ok()?.remove(partition)?;
    let end = client.offsets(leader, OffsetSpec::HighWatermark, one).await.ok()?.remove(partition)?;
    Some((start.ok()??, end.ok()??))
}

/// Reads every internal topic of MirrorMaker 2 and Connect. Group offsets come from the coordinators instead.
///
/// An unreadable partition becomes a finding, and the records read so far are kept.
async fn read_internal_topics(
    client: &Client,
    cluster: &ClusterMetadata,
    thinning: SyncThinning,
    facts: &mut MirrorClusterFacts,
) {
    for (partition, state) in &cluster.partitions {
        let topic = InternalTopic::from_name(&partition.topic).filter(|topic| *topic != InternalTopic::Groups);
        let log = facts.log(&partition.topic, partition.partition);
        let (Some(topic), Some(leader), Some(log)) = (topic, state.leader, log) else {
            continue;
        };
        let start = log.log_start_offset;
        let end = log.log_end_offset;
        let from = match topic {
            InternalTopic::Heartbeats => start.max(Offset(end.0.saturating_sub(MAX_HEARTBEAT_OFFSETS))),
            _ => start,
        };
        let reader = read_partition(client, topic, thinning, leader, partition, from..end).await;
        let failure = reader.error.map(|error| format!("could not be read to its end: {}", error.in_one_line()));
        for text in failure.into_iter().chain(reader.skipped_batches).chain(reader.content.decoding_problem()) {
            add_finding(facts, partition.to_string(), text);
        }
        let logs = facts.logs.get_mut(&partition.topic);
        if let Some(log) = logs.and_then(|logs| logs.get_mut(&partition.partition)) {
            log.content = Some(reader.content);
        }
    }
}

/// Reads the offsets `range` of a partition of `topic`. The records read before an error are kept.
async fn read_partition(
    client: &Client,
    topic: InternalTopic,
    thinning: SyncThinning,
    leader: i32,
    partition: &TopicPartition,
    range: Range<Offset>,
) -> ContentReader {
    let mut reader = ContentReader {
        content: InternalTopicContent::new(topic, thinning),
        records: CommittedRecords::for_fetches(),
        skipped_batches: vec![],
        error: None,
    };
    let from = range.start.0;
    let to = range.end.0;
    reader.error = reader.read(client, leader, partition, range).await.err();
    tracing::debug!(
        target: "mirror",
        %partition,
        leader,
        from,
        to,
        records = reader.content.records,
        undecodable = reader.content.undecodable,
        skipped_batches = reader.skipped_batches.len(),
        error = reader.error.as_ref().map(ClientError::in_one_line),
        "Read an internal partition."
    );
    reader
}

/// Folds the committed records of one internal partition into `content`.
struct ContentReader {
    content: InternalTopicContent,
    records: CommittedRecords,
    skipped_batches: Vec<String>,
    error: Option<ClientError>,
}

impl ContentReader {
    /// Reads the offsets `range`, stopping early at the last stable offset.
    async fn read(
        &mut self,
        client: &Client,
        leader: i32,
        partition: &TopicPartition,
        range: Range<Offset>,
    ) -> Result<(), ClientError> {
        let mut next = range.start;
        while next < range.end {
            let fetched = client.fetch_committed(leader, partition, next, FETCH_BYTES).await?;
            for (producer, first_offset) in &fetched.aborted_transactions {
                self.records.mark_aborted(*producer, *first_offset);
            }
            let fetched_from = next;
            next = next.max(self.add_batches(&fetched, next));
            if next == fetched_from {
                // No progress: this is the last stable offset, or compaction has removed the rest.
                return Ok(());
            }
        }
        Ok(())
    }

    /// Consumes the complete batches of a response. Returns the offset after the last one.
    fn add_batches(&mut self, fetched: &FetchedRecords, from: Offset) -> Offset {
        let mut rest = &fetched.records[..];
        let mut next = from;
        while rest.len() >= HEADER_UP_TO_MAGIC {
            let Ok(framed) = frame(rest, rest.len() as u64) else {
                break;
            };
            let size = usize::try_from(framed.size).unwrap_or(usize::MAX);
            let Some((batch, after)) = rest.split_at_checked(size) else {
                break;
            };
            let content = &mut self.content;
            let taken = self.records.push(framed, batch, &mut |record| {
                // The first batch may start before the requested offset.
                if record.offset >= from {
                    content.push(record);
                }
            });
            if let Err(text) = taken {
                let text = format!("skipped the batch at offset {}: {text}", framed.offset);
                self.skipped_batches.push(text);
            }
            next = next.max(framed.offset.plus(1)).max(self.records.log_end_offset.unwrap_or(next));
            rest = after;
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(offset: i64, timestamp: Option<i64>, members: &[&str]) -> GroupFacts {
        let commit = CommitFact {
            offset: Offset(offset),
            leader_epoch: None,
            metadata: String::new(),
            timestamp: timestamp.map(Timestamp),
            record_offset: Offset(0),
        };
        GroupFacts {
            members: members.iter().map(|member| (*member).to_owned()).collect(),
            state_timestamp: timestamp.map(Timestamp),
            commits: BTreeMap::from([("t".to_owned(), BTreeMap::from([(0, commit)]))]),
            ..GroupFacts::default()
        }
    }

    #[test]
    fn times_are_those_of_the_same_commit_of_an_idle_group() {
        let mut groups = BTreeMap::from([
            ("same".to_owned(), group(7, None, &[])),
            ("moved".to_owned(), group(8, None, &[])),
            ("busy".to_owned(), group(7, None, &["a"])),
        ]);
        let stored = ["same", "moved", "busy", "gone"].map(|name| (name.to_owned(), group(7, Some(1000), &[])));
        add_stored_times(&mut groups, &BTreeMap::from(stored));
        let time = |name: &str| {
            let group: &GroupFacts = &groups[name];
            (group.state_timestamp, group.commits["t"][&0].timestamp)
        };
        let at = Some(Timestamp(1000));
        assert_eq!(time("same"), (at, at));
        assert_eq!(time("moved"), (at, None));
        assert_eq!(time("busy"), (None, None));
        assert!(!groups.contains_key("gone"));
    }
}
