//! Plans to delete records from the start of a partition.

use crate::client::{Client, OffsetSpec};
use crate::ops::admin::account::{LiveDraft, name_offline_replicas};
use crate::ops::admin::facts::{sizes, unknown_partition};
use crate::ops::admin::groups_below::groups_below;
use crate::ops::admin::loss::DeletedRanges;
use crate::ops::admin::mirrors::mirrors_below;
use crate::ops::admin::split_transactions::name_split_transactions;
use crate::ops::{OpError, clock};
use crate::plan::loss::Unchecked;
use crate::plan::retention::surprise::USUAL_SKEW_MS;
use crate::plan::{LiveAction, LiveLoss, LivePlan, RecordsTo};
use crate::terms::{Offset, TopicPartition};

/// Plans to delete the records before an offset or a time, or enough of them to free about a given size.
pub(super) async fn plan(client: &Client, partition: &TopicPartition, to: RecordsTo) -> Result<LiveDraft, OpError> {
    let metadata = client.metadata(Some(std::slice::from_ref(&partition.topic))).await?;
    let known = metadata.partitions.get(partition).ok_or_else(|| unknown_partition(partition))?;
    let leader = known.leader.ok_or_else(|| {
        OpError::refused(format!("cannot delete records: {partition} has no leader"))
            .hint("Start a broker that has a replica of it, then run this command again.")
    })?;
    let high_watermark = known_offset(client, leader, OffsetSpec::HighWatermark, partition).await?;
    let log_start = known_offset(client, leader, OffsetSpec::LocalLogStart, partition).await?;
    let size = sizes(client, leader).await.ok();
    let size = size.and_then(|sizes| sizes.get(partition).copied());
    let all = u64::try_from(high_watermark.0 - log_start.0).unwrap_or(0);
    let before = match to {
        RecordsTo::Offset(offset) => offset,
        // Without a record that is new enough, all committed records are deleted.
        RecordsTo::Time(time) => {
            offset(client, leader, OffsetSpec::Since(time.0), partition).await?.unwrap_or(high_watermark)
        }
        RecordsTo::Free(bytes) => {
            let size = size.filter(|size| *size > 0).ok_or_else(|| {
                OpError::refused(format!("broker {leader} did not report the size of {partition}"))
                    .hint("Give an offset or a time: --delete-before N, --delete-before-time TIME.")
            })?;
            let records = u128::from(bytes) * u128::from(all);
            let records = records.div_ceil(u128::from(size)).min(u128::from(all));
            Offset(log_start.0.saturating_add(i64::try_from(records).unwrap_or(i64::MAX)))
        }
    };
    if before > high_watermark {
        return Err(OpError::refused(format!(
            "offset {before} is after the high watermark of {partition} ({high_watermark})"
        ))
        .hint(format!("Kafka deletes only committed records. Use --delete-before {high_watermark} or less.")));
    }
    let on_disk = u64::try_from(before.0 - log_start.0).unwrap_or(0);
    // A tiered topic also loses the records that are only in remote storage.
    let log_start = known_offset(client, leader, OffsetSpec::LogStart, partition).await?;
    let deleted = u64::try_from(before.0 - log_start.0).unwrap_or(0);
    let share = |size: u64| {
        let part = u128::from(size) * u128::from(on_disk) / u128::from(all.max(1));
        u64::try_from(part).unwrap_or(u64::MAX)
    };
    let cuts = DeletedRanges::from([(partition.clone(), (log_start, before))]);
    let groups = groups_below(client, Some(&cuts), None).await?;
    let future = OffsetSpec::Since(clock::now().0.saturating_add(USUAL_SKEW_MS));
    // A search by time fails on a corrupt batch, which may be what this plan is meant to delete.
    let future = offset(client, leader, future, partition).await.ok().flatten();
    let unblocks = future.filter(|it| *it < before && before < high_watermark);
    let mut made = LiveDraft::from(LivePlan {
        schema: 1,
        topic_id: None,
        made_anew: false,
        cluster_id: metadata.cluster_id.clone(),
        act: LiveAction::DeleteRecords {
            partition: partition.clone(),
            before,
            log_start,
            found_by: (to != RecordsTo::Offset(before)).then_some(to),
        },
        restores: None,
        loss: LiveLoss { bytes: size.map(share), records: Some(deleted) },
        groups: groups.below,
        groups_unasked: groups.unchecked,
        notes: Vec::new(),
        deletes_later: false,
        mirrors: mirrors_below(client, &partition.topic, Some(&cuts)).await?,
    });
    if let Some(offset) = unblocks {
        made.plan.notes.push(format!(
            "The record at offset {offset} has a future timestamp, which blocks retention. Without it, Kafka also \
             deletes the expired segments from offset {before} on, and this plan does not count those."
        ));
        made.loss.unchecked.insert(Unchecked::Retention);
    }
    name_split_transactions(client, &metadata, &mut made.loss).await;
    name_offline_replicas(client, &metadata, &mut made.loss).await;
    Ok(made)
}

/// Returns `None` only if the leader says that no record matches.
async fn offset(
    client: &Client,
    leader: i32,
    special: OffsetSpec,
    partition: &TopicPartition,
) -> Result<Option<Offset>, OpError> {
    let one = std::slice::from_ref(partition);
    let mut answers = client.offsets(leader, special, one).await?;
    answers.remove(partition).and_then(Result::ok).ok_or_else(|| no_offsets(leader, partition))
}

async fn known_offset(
    client: &Client,
    leader: i32,
    special: OffsetSpec,
    partition: &TopicPartition,
) -> Result<Offset, OpError> {
    let answer = offset(client, leader, special, partition).await?;
    answer.ok_or_else(|| no_offsets(leader, partition))
}

fn no_offsets(leader: i32, partition: &TopicPartition) -> OpError {
    OpError::failed(format!("broker {leader} did not report the offsets of {partition}"))
        .hint("The leader may be changing. Run this command again.")
}
