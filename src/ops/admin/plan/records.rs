//! Plans to delete records from the start of partitions. Each leader is asked about all of its partitions at once.
//!
//! A *cut* is the offset before which one partition loses its records. The operator gives it as an offset, a time, a
//! number of bytes to free, or as what all consumer groups have read.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Client, ClusterMetadata, FirstSince, OffsetSpec};
use crate::mirror::may_be_mirrored;
use crate::ops::admin::facts::{sizes, unknown_partition};
use crate::ops::admin::loss::{DeletedRanges, name_offline_replicas, name_split_transactions};
use crate::ops::admin::unread_records::{Mirrors, Readers, groups_below};
use crate::ops::{ErrorCode, OpError, clock};
use crate::plan::loss::{LossAccount, Unchecked};
use crate::plan::retention::surprise::USUAL_SKEW_MS;
use crate::plan::{AdminAction, AdminChange, AdminLoss, AdminPlan, AdminPlanKind, AdminRequest, RecordsTo, share_of};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition, broker_login};

/// The point up to which each partition loses its records.
type Wanted = BTreeMap<TopicPartition, RecordsTo>;

/// Plans the deletions of `requests` as one. A partition without a leader is skipped, unless none has one.
pub(super) async fn plan_deletions(client: &Client, requests: &[AdminRequest]) -> Result<AdminPlan, OpError> {
    let topics = requests.iter().filter_map(|request| match request {
        AdminRequest::DeleteRecords { partition, .. } => Some(partition.topic.clone()),
        AdminRequest::DeleteTopicRecords { topic, .. } => Some(topic.clone()),
        _ => None,
    });
    let topics = Vec::from_iter(topics.collect::<BTreeSet<_>>());
    let metadata = client.metadata(Some(&topics)).await?;
    let wanted = wanted(&metadata, requests)?;
    // The commits are read before the offsets, so that only a stale commit is after the high watermark.
    let mut readers = None;
    if wanted.values().any(|to| *to == RecordsTo::Consumed) {
        readers = Some(Readers::ask(client, &metadata).await?);
    }
    let mut cuts = BTreeMap::new();
    for (leader, mut partitions) in metadata.by_leader() {
        partitions.retain(|partition| wanted.contains_key(partition));
        if !partitions.is_empty() {
            cuts.extend(cuts_on(client, leader, &partitions, &wanted, readers.as_ref()).await?);
        }
    }
    let skipped: Vec<_> =
        wanted.keys().filter(|partition| !cuts.contains_key(partition)).map(ToString::to_string).collect();
    if cuts.is_empty()
        && let Some(partition) = skipped.first()
    {
        return Err(OpError::refused(format!("cannot delete records: {partition} has no leader"))
            .hint("Start a broker that has a replica of it, then run this command again."));
    }
    let mut loss = LossAccount::default();
    if cuts.values().any(|cut| cut.unblocks.is_some()) {
        loss.unchecked.insert(Unchecked::Retention);
    }
    let parts = parts(client, &metadata, cuts, readers).await?;
    loss.merge(parts.iter().flat_map(|part| LossAccount::of_admin_change(part).entries));
    name_split_transactions(client, &metadata, &mut loss).await;
    name_offline_replicas(client, &metadata, &mut loss).await;
    let kind = match (requests, parts.as_slice()) {
        ([AdminRequest::DeleteRecords { .. }], [only]) => AdminPlanKind::Single(Box::new(only.clone())),
        _ => AdminPlanKind::Deletions { parts, skipped },
    };
    Ok(AdminPlan::new(kind, loss))
}

fn wanted(metadata: &ClusterMetadata, requests: &[AdminRequest]) -> Result<Wanted, OpError> {
    let mut wanted = Wanted::new();
    for request in requests {
        match request {
            AdminRequest::DeleteRecords { partition, to } => {
                metadata.partitions.get(partition).ok_or_else(|| unknown_partition(partition))?;
                wanted.insert(partition.clone(), *to);
            }
            AdminRequest::DeleteTopicRecords { topic, to } => {
                let mut partitions =
                    metadata.partitions.keys().filter(|partition| partition.topic == *topic).peekable();
                partitions.peek().ok_or_else(|| unknown_topic(topic))?;
                wanted.extend(partitions.map(|partition| (partition.clone(), *to)));
            }
            _ => {}
        }
    }
    Ok(wanted)
}

fn unknown_topic(topic: &str) -> OpError {
    OpError::failed(format!("the cluster has no topic {topic}"))
        .code(ErrorCode::PartitionNotFound)
        .hint(format!("Check the name. To list the partitions, run {}", CommandLine::replicas().all()))
        .hint(broker_login::step_for_hidden_topic())
}

/// Returns the plan of each cut, with the groups and the mirrors that have not read its records.
async fn parts(
    client: &Client,
    metadata: &ClusterMetadata,
    cuts: BTreeMap<TopicPartition, Cut>,
    readers: Option<Readers>,
) -> Result<Vec<AdminChange>, OpError> {
    let losing = cuts.iter().filter(|(_, cut)| cut.before > cut.log_start);
    let ranges: DeletedRanges = losing.map(|(of, cut)| (of.clone(), (cut.log_start, cut.before))).collect();
    let groups = groups_below(client, Some(&ranges), readers.map(|readers| readers.commits)).await?;
    let mut mirrors = None;
    if !ranges.is_empty() {
        mirrors = Some(Mirrors::read(client, ranges.keys().any(|partition| may_be_mirrored(&partition.topic))).await?);
    }
    let parts = cuts.into_iter().map(|(partition, cut)| {
        let mut plan = cut.into_plan(&partition, metadata);
        if let (Some(range), Some(mirrors)) = (ranges.get(&partition), &mirrors) {
            plan.groups = groups.below.iter().filter(|group| group.partition == partition).cloned().collect();
            plan.groups_unasked.clone_from(&groups.unchecked);
            plan.mirrors = mirrors.below(&partition.topic, Some(&DeletedRanges::from([(partition.clone(), *range)])));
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
    doubt: Option<String>,
    /// A deleted record whose future timestamp has blocked retention.
    unblocks: Option<Offset>,
}

impl Cut {
    fn into_plan(self, partition: &TopicPartition, metadata: &ClusterMetadata) -> AdminChange {
        let Self { to, log_start, before, bytes, .. } = self;
        let found_by = (to != RecordsTo::Offset(before)).then_some(to);
        let act = AdminAction::DeleteRecords { partition: partition.clone(), before, log_start, found_by };
        let doubt = self.doubt.map(|why| format!("No record is deleted, because {why}."));
        let unblocks = self.unblocks.map(|offset| {
            format!(
                "The record at offset {offset} has a future timestamp, which blocks retention. Without it, Kafka also \
                 deletes the expired segments from offset {before} on, and this plan does not count those."
            )
        });
        AdminChange {
            topic_id: metadata.topic_ids.get(&partition.topic).map(ToString::to_string),
            loss: AdminLoss { bytes, records: Some(records_between(log_start, before)) },
            notes: doubt.into_iter().chain(unblocks).collect(),
            ..AdminChange::lossless(metadata.cluster_id.clone(), act)
        }
    }
}

fn records_between(first: Offset, end: Offset) -> u64 {
    u64::try_from(end.0 - first.0).unwrap_or(0)
}

/// Resolves the `wanted` point of each partition that `leader` leads to an offset, which is at most the high watermark.
/// A partition whose point is unknown loses nothing, and its `doubt` says why.
async fn cuts_on(
    client: &Client,
    leader: i32,
    partitions: &[TopicPartition],
    wanted: &Wanted,
    readers: Option<&Readers>,
) -> Result<Vec<(TopicPartition, Cut)>, OpError> {
    // The high watermarks come first: a search that finds only older records says nothing about later ones.
    let ends = client.known_offsets(leader, OffsetSpec::HighWatermark, partitions).await?;
    let local_starts = client.known_offsets(leader, OffsetSpec::LocalLogStart, partitions).await?;
    let sizes = sizes(client, leader).await.unwrap_or_default();
    let mut by_time: BTreeMap<Timestamp, Vec<TopicPartition>> = BTreeMap::new();
    for partition in partitions {
        if let Some(RecordsTo::Time(time)) = wanted.get(partition) {
            by_time.entry(*time).or_default().push(partition.clone());
        }
    }
    let mut searches = BTreeMap::new();
    for (time, partitions) in by_time {
        searches.extend(client.first_since(leader, time, &partitions).await?);
    }
    // A tiered topic also loses the records that are only in remote storage.
    let starts = client.known_offsets(leader, OffsetSpec::LogStart, partitions).await?;
    // A search by time fails on a corrupt batch, which may be what this plan is meant to delete.
    let future = Timestamp(clock::now().0.saturating_add(USUAL_SKEW_MS));
    let future = client.first_since(leader, future, partitions).await.unwrap_or_default();
    let mut cuts = Vec::new();
    for (partition, to) in partitions.iter().filter_map(|partition| Some((partition, *wanted.get(partition)?))) {
        let missing = || no_offsets(leader, partition);
        let known = |all: &BTreeMap<_, Offset>| all.get(partition).copied().ok_or_else(missing);
        let end = known(&ends)?;
        let local_start = known(&local_starts)?;
        let log_start = known(&starts)?;
        let size = sizes.get(partition).copied();
        let on_disk = records_between(local_start, end);
        let found = match to {
            RecordsTo::Offset(offset) if offset > end => return Err(after_end(partition, offset, end)),
            RecordsTo::Offset(offset) => Ok(offset),
            RecordsTo::Time(_) => match searches.get(partition).ok_or_else(missing)? {
                FirstSince::At(offset) => Ok(end.min(*offset)),
                FirstSince::AllOlder => Ok(end),
                FirstSince::NoLaterThan(_) | FirstSince::Unknown => {
                    Err("Kafka's search by time does not show which records are that old".to_owned())
                }
            },
            RecordsTo::Free(bytes) => {
                let size = size.filter(|size| *size > 0).ok_or_else(|| no_size(leader, partition))?;
                let records = (u128::from(bytes) * u128::from(on_disk)).div_ceil(u128::from(size));
                Ok(end.min(Offset(local_start.0.saturating_add(i64::try_from(records).unwrap_or(i64::MAX)))))
            }
            RecordsTo::Consumed => readers.ok_or_else(missing)?.consumed(partition, end),
        };
        let before = *found.as_ref().unwrap_or(&log_start);
        let unblocks =
            future.get(partition).and_then(|first| first.latest(end)).filter(|offset| *offset < before && before < end);
        let bytes = size.map(|size| share_of(size, records_between(local_start, before), on_disk));
        let doubt = if log_start < end { found.err() } else { None };
        cuts.push((partition.clone(), Cut { to, log_start, before, bytes, doubt, unblocks }));
    }
    Ok(cuts)
}

fn after_end(partition: &TopicPartition, before: Offset, high_watermark: Offset) -> OpError {
    OpError::refused(format!("offset {before} is after the high watermark of {partition} ({high_watermark})"))
        .hint(format!("Kafka deletes only committed records. Use --delete-before {high_watermark} or less."))
}

fn no_size(leader: i32, partition: &TopicPartition) -> OpError {
    OpError::refused(format!("broker {leader} did not report the size of {partition}"))
        .hint("Give an offset or a time: --delete-before N, --delete-before-time TIME.")
}

fn no_offsets(leader: i32, partition: &TopicPartition) -> OpError {
    OpError::failed(format!("broker {leader} did not report the offsets of {partition}"))
        .hint("The leader may be changing. Run this command again.")
}
