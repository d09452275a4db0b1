//! Plans to delete records from the start of partitions. Each leader is asked about all of its partitions at once.
//!
//! A *cut* is the offset before which one partition loses its records. The operator gives it as an offset, a time, a
//! number of bytes to free, or as what all consumer groups have read.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Client, ClusterMetadata, OffsetSpec, TimeSearchResult};
use crate::mirror::may_be_mirrored;
use crate::ops::admin::facts::{sizes_on_broker, unknown_partition};
use crate::ops::admin::loss::{DeletedRanges, name_offline_replicas, name_split_transactions};
use crate::ops::admin::unread_records::{Mirrors, Readers, groups_behind_cuts};
use crate::ops::{ErrorCode, OpError, clock};
use crate::plan::loss::{LossAccount, Unchecked};
use crate::plan::retention::surprise::USUAL_SKEW_MS;
use crate::plan::{AdminAction, AdminChange, AdminLoss, AdminPlan, AdminPlanKind, AdminRequest, RecordsTo, share_of};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition, broker_login};

/// The point up to which each partition loses its records.
type RequestedCuts = BTreeMap<TopicPartition, RecordsTo>;

/// Plans the deletions of `requests` as one. A partition without a leader is skipped, unless none has one.
pub(super) async fn plan_deletions(client: &Client, requests: &[AdminRequest]) -> Result<AdminPlan, OpError> {
    let topics = requests.iter().filter_map(|request| match request {
        AdminRequest::DeleteRecords { partition, .. } => Some(partition.topic.clone()),
        AdminRequest::DeleteTopicRecords { topic, .. } => Some(topic.clone()),
        _ => None,
    });
    let topics = Vec::from_iter(topics.collect::<BTreeSet<_>>());
    let metadata = client.metadata(Some(&topics)).await?;
    let requested = requested_cuts(&metadata, requests)?;
    // The commits are read before the offsets, so that only a stale commit is after the high watermark.
    let mut readers = None;
    if requested.values().any(|to| *to == RecordsTo::Consumed) {
        readers = Some(Readers::ask(client, &metadata).await?);
    }
    let mut cuts = BTreeMap::new();
    for (leader, mut partitions) in metadata.partitions_by_leader() {
        partitions.retain(|partition| requested.contains_key(partition));
        if !partitions.is_empty() {
            cuts.extend(resolve_cuts(client, leader, &partitions, &requested, readers.as_ref()).await?);
        }
    }
    let skipped: Vec<_> =
        requested.keys().filter(|partition| !cuts.contains_key(partition)).map(ToString::to_string).collect();
    if cuts.is_empty()
        && let Some(partition) = skipped.first()
    {
        return Err(OpError::refused(format!("cannot delete records: {partition} has no leader"))
            .hint("Start a broker that has a replica of it, then run this command again."));
    }
    let mut loss = LossAccount::default();
    // Once a record that blocks retention is gone, Kafka may delete more segments than this plan counts.
    if cuts.values().any(|cut| cut.blocking_record.is_some()) {
        loss.unchecked.insert(Unchecked::Retention);
    }
    let parts = plan_each_cut(client, &metadata, cuts, readers).await?;
    loss.merge(parts.iter().flat_map(|part| LossAccount::of_admin_change(part).entries));
    name_split_transactions(client, &metadata, &mut loss).await;
    name_offline_replicas(client, &metadata, &mut loss).await;
    let kind = match (requests, parts.as_slice()) {
        ([AdminRequest::DeleteRecords { .. }], [only]) => AdminPlanKind::Single(Box::new(only.clone())),
        _ => AdminPlanKind::Deletions { parts, skipped },
    };
    Ok(AdminPlan::new(kind, loss))
}

fn requested_cuts(metadata: &ClusterMetadata, requests: &[AdminRequest]) -> Result<RequestedCuts, OpError> {
    let mut requested = RequestedCuts::new();
    for request in requests {
        match request {
            AdminRequest::DeleteRecords { partition, to } => {
                metadata.partitions.get(partition).ok_or_else(|| unknown_partition(partition))?;
                requested.insert(partition.clone(), *to);
            }
            AdminRequest::DeleteTopicRecords { topic, to } => {
                let mut partitions =
                    metadata.partitions.keys().filter(|partition| partition.topic == *topic).peekable();
                partitions.peek().ok_or_else(|| unknown_topic(topic))?;
                requested.extend(partitions.map(|partition| (partition.clone(), *to)));
            }
            _ => {}
        }
    }
    Ok(requested)
}

fn unknown_topic(topic: &str) -> OpError {
    OpError::failed(format!("the cluster has no topic {topic}"))
        .code(ErrorCode::PartitionNotFound)
        .hint(format!("Check the name. To list the partitions, run {}", CommandLine::replicas().all()))
        .hint(broker_login::step_for_hidden_topic())
}

/// Returns the plan of each cut, with the groups and the mirrors that have not read its records.
async fn plan_each_cut(
    client: &Client,
    metadata: &ClusterMetadata,
    cuts: BTreeMap<TopicPartition, Cut>,
    readers: Option<Readers>,
) -> Result<Vec<AdminChange>, OpError> {
    let losing = cuts.iter().filter(|(_, cut)| cut.before > cut.log_start);
    let ranges: DeletedRanges = losing.map(|(of, cut)| (of.clone(), (cut.log_start, cut.before))).collect();
    let groups = groups_behind_cuts(client, Some(&ranges), readers.map(|readers| readers.commits)).await?;
    let mut mirrors = None;
    if !ranges.is_empty() {
        mirrors = Some(Mirrors::read(client, ranges.keys().any(|partition| may_be_mirrored(&partition.topic))).await?);
    }
    let parts = cuts.into_iter().map(|(partition, cut)| {
        let mut plan = cut.into_plan(&partition, metadata);
        if let (Some(range), Some(mirrors)) = (ranges.get(&partition), &mirrors) {
            plan.groups = groups.below.iter().filter(|group| group.partition == partition).cloned().collect();
            plan.groups_unasked.clone_from(&groups.unchecked);
            plan.mirrors =
                mirrors.behind_cuts(&partition.topic, Some(&DeletedRanges::from([(partition.clone(), *range)])));
        }
        plan
    });
    Ok(parts.collect())
}

/// What one partition loses.
struct Cut {
    to: RecordsTo,
    log_start: Offset,
    /// The first offset that is kept.
    before: Offset,
    bytes: Option<u64>,
    /// Why the partition loses nothing, if the point up to which it should is unknown.
    why_unknown: Option<String>,
    /// A deleted record whose future timestamp has blocked retention.
    blocking_record: Option<Offset>,
}

impl Cut {
    fn into_plan(self, partition: &TopicPartition, metadata: &ClusterMetadata) -> AdminChange {
        let Self { to, log_start, before, bytes, .. } = self;
        let found_by = (to != RecordsTo::Offset(before)).then_some(to);
        let act = AdminAction::DeleteRecords { partition: partition.clone(), before, log_start, found_by };
        let why_unknown = self.why_unknown.map(|why| format!("No record is deleted, because {why}."));
        let blocking_record = self.blocking_record.map(|offset| {
            format!(
                "The record at offset {offset} has a future timestamp, which blocks retention. Without it, Kafka also \
                 deletes the expired segments from offset {before} on, and this plan does not count those."
            )
        });
        AdminChange {
            topic_id: metadata.topic_ids.get(&partition.topic).map(ToString::to_string),
            loss: AdminLoss { bytes, records: Some(records_between(log_start, before)) },
            notes: why_unknown.into_iter().chain(blocking_record).collect(),
            ..AdminChange::lossless(metadata.cluster_id.clone(), act)
        }
    }
}

fn records_between(first: Offset, end: Offset) -> u64 {
    u64::try_from(end.0 - first.0).unwrap_or(0)
}

/// Resolves the `requested` point of each partition of `leader` to an offset, which is at most the high watermark.
/// A partition whose point is unknown loses nothing, and its `why_unknown` says why.
async fn resolve_cuts(
    client: &Client,
    leader: i32,
    partitions: &[TopicPartition],
    requested: &RequestedCuts,
    readers: Option<&Readers>,
) -> Result<Vec<(TopicPartition, Cut)>, OpError> {
    // The high watermarks come first: a search that finds only older records says nothing about later ones.
    let high_watermarks = client.known_offsets(leader, OffsetSpec::HighWatermark, partitions).await?;
    let local_starts = client.known_offsets(leader, OffsetSpec::LocalLogStart, partitions).await?;
    let sizes = sizes_on_broker(client, leader).await.unwrap_or_default();
    let mut by_time: BTreeMap<Timestamp, Vec<TopicPartition>> = BTreeMap::new();
    for partition in partitions {
        if let Some(RecordsTo::Time(time)) = requested.get(partition) {
            by_time.entry(*time).or_default().push(partition.clone());
        }
    }
    let mut searches = BTreeMap::new();
    for (time, partitions) in by_time {
        searches.extend(client.search_by_time(leader, time, &partitions).await?);
    }
    // A tiered topic also loses the records that are only in remote storage.
    let starts = client.known_offsets(leader, OffsetSpec::LogStart, partitions).await?;
    // This finds the records that block retention with a future timestamp. A failure is ignored: a search by time fails
    // on a corrupt batch, which may be what this plan is meant to delete.
    let future = Timestamp(clock::now().0.saturating_add(USUAL_SKEW_MS));
    let future_dated = client.search_by_time(leader, future, partitions).await.unwrap_or_default();
    let mut cuts = Vec::new();
    for (partition, to) in partitions.iter().filter_map(|partition| Some((partition, *requested.get(partition)?))) {
        let unreported = || no_offsets_error(leader, partition);
        let offset_in = |all: &BTreeMap<_, Offset>| all.get(partition).copied().ok_or_else(unreported);
        let end = offset_in(&high_watermarks)?;
        let local_start = offset_in(&local_starts)?;
        let log_start = offset_in(&starts)?;
        let size = sizes.get(partition).copied();
        let records_on_disk = records_between(local_start, end);
        let resolved = match to {
            RecordsTo::Offset(offset) if offset > end => return Err(after_end_error(partition, offset, end)),
            RecordsTo::Offset(offset) => Ok(offset),
            RecordsTo::Time(_) => match searches.get(partition).ok_or_else(unreported)? {
                TimeSearchResult::At(offset) => Ok(end.min(*offset)),
                TimeSearchResult::AllOlder => Ok(end),
                TimeSearchResult::NoLaterThan(_) | TimeSearchResult::Unknown => {
                    Err("Kafka's search by time does not show which records are that old".to_owned())
                }
            },
            // This is an estimate, which takes all records on the disk to be of equal size.
            RecordsTo::Free(bytes) => {
                let size = size.filter(|size| *size > 0).ok_or_else(|| no_size_error(leader, partition))?;
                let records = (u128::from(bytes) * u128::from(records_on_disk)).div_ceil(u128::from(size));
                Ok(end.min(Offset(local_start.0.saturating_add(i64::try_from(records).unwrap_or(i64::MAX)))))
            }
            RecordsTo::Consumed => readers.ok_or_else(unreported)?.consumed_until(partition, end),
        };
        let before = *resolved.as_ref().unwrap_or(&log_start);
        let first_future = future_dated.get(partition).and_then(|first| first.upper_bound(end));
        let blocking_record = first_future.filter(|offset| *offset < before && before < end);
        let bytes = size.map(|size| share_of(size, records_between(local_start, before), records_on_disk));
        let why_unknown = if log_start < end { resolved.err() } else { None };
        cuts.push((partition.clone(), Cut { to, log_start, before, bytes, why_unknown, blocking_record }));
    }
    Ok(cuts)
}

fn after_end_error(partition: &TopicPartition, before: Offset, high_watermark: Offset) -> OpError {
    OpError::refused(format!("offset {before} is after the high watermark of {partition} ({high_watermark})"))
        .hint(format!("Kafka deletes only committed records. Use --delete-before {high_watermark} or less."))
}

fn no_size_error(leader: i32, partition: &TopicPartition) -> OpError {
    OpError::refused(format!("broker {leader} did not report the size of {partition}"))
        .hint("Give an offset or a time: --delete-before N, --delete-before-time TIME.")
}

fn no_offsets_error(leader: i32, partition: &TopicPartition) -> OpError {
    OpError::failed(format!("broker {leader} did not report the offsets of {partition}"))
        .hint("The leader may be changing. Run this command again.")
}
