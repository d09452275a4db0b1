//! Plans and applies the abort of a hanging transaction. A transaction that may still be committed is never aborted.
//!
//! A transaction *hangs* if it stays open in a partition although its coordinator will not end it. That holds back the
//! last stable offset, and so every `read_committed` consumer.

use super::apply::ApplyResult;
use super::facts::unknown_partition;
use crate::client::{Client, ClientError, KafkaError};
use crate::ops::cluster::transactions::transactions_of;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::{AdminAction, AdminChange, AdminLoss, TransactionAbort, abort_command};
use crate::present::text::sentence;
use crate::present::transactions::{TransactionRow, TransactionState, idle_time};
use crate::terms::{CommandLine, Offset, TopicPartition};

/// Returns the advice that replaces a proposed abort, if the hanging transaction of `row` seems committed.
pub(crate) fn advice_to_export_first(context: &Context, row: &TransactionRow) -> Option<String> {
    (row.state == TransactionState::Hanging && row.seems_committed).then(|| {
        format!(
            "The transaction seems committed, and an abort would discard its records. Save them first: `{}`. Then plan the abort: `{}`",
            row.export_command().with(&planning_options(context)),
            abort_command(&row.partition, row.start_offset).with(&planning_options(context))
        )
    })
}

pub(super) async fn plan(
    client: &Client,
    partition: &TopicPartition,
    start_offset: Offset,
) -> Result<AdminChange, OpError> {
    let (cluster_id, row) = find_hanging(client, partition, start_offset).await?;
    let abort = TransactionAbort {
        partition: partition.clone(),
        start_offset,
        producer_id: row.producer_id,
        producer_epoch: row.producer_epoch,
    };
    let mut plan = AdminChange::lossless(cluster_id, AdminAction::AbortTransaction(abort));
    // The default means that the amount is unknown.
    plan.loss = AdminLoss::default();
    let age = idle_time(row.last_timestamp, clock::now());
    plan.notes = vec![
        sentence(&format!("the transaction hangs: {}", row.reason)),
        format!("Its producer dated its last record {age} ago."),
        "Its records here are discarded even if its producer committed it and only the marker is missing.".to_owned(),
        format!("To keep a copy, run on a replica's host: {}", row.export_command()),
    ];
    Ok(plan)
}

/// Refuses unless the planned transaction is still open and still hangs.
pub(super) async fn check_still_hanging(client: &Client, abort: &TransactionAbort) -> Result<(), OpError> {
    let (_, row) = find_hanging(client, &abort.partition, abort.start_offset).await?;
    if (row.producer_id, row.producer_epoch) == (abort.producer_id, abort.producer_epoch) {
        return Ok(());
    }
    Err(OpError::refused("the transaction's producer has changed since the plan was made")
        .code(ErrorCode::PlanStale)
        .hint("Nothing was changed. Create the plan again."))
}

/// Returns the cluster id and the transaction at `start_offset`, or a refusal if it is not proved to hang.
async fn find_hanging(
    client: &Client,
    partition: &TopicPartition,
    start_offset: Offset,
) -> Result<(Option<String>, TransactionRow), OpError> {
    let metadata = client.metadata(Some(std::slice::from_ref(&partition.topic))).await?;
    if !metadata.partitions.contains_key(partition) {
        return Err(unknown_partition(partition));
    }
    let report = transactions_of(client, &metadata, std::slice::from_ref(partition)).await;
    if let Some((_, why)) = report.unchecked.first() {
        let text = format!("the transactions of {partition} are unknown: {why}");
        return Err(OpError::refused(text).hint("Nothing was changed."));
    }
    let Some(row) = report.rows.into_iter().find(|row| row.start_offset == start_offset) else {
        let text = format!("{partition} has no open transaction that starts at offset {start_offset}");
        return Err(OpError::refused(text)
            .hint(format!("Nothing was changed. List the open transactions with: {}", CommandLine::transactions())));
    };
    let verdict = match row.state {
        TransactionState::Hanging => return Ok((metadata.cluster_id, row)),
        TransactionState::Active => "does not hang",
        TransactionState::Unknown => "is not known to hang",
    };
    let text = format!("the transaction at offset {start_offset} of {partition} {verdict}: {}", row.reason);
    Err(OpError::refused(text)
        .hint("Nothing was changed. Aborting it could discard records that its producer commits. Check again later."))
}

/// Writes the abort marker, and reads back that the transaction has ended.
pub(super) async fn send(client: &Client, abort: &TransactionAbort) -> Result<ApplyResult, ClientError> {
    let partition = &abort.partition;
    let refused = |code: KafkaError| code.into_refusal(format!("reading the transactions of {partition}"));
    let metadata = client.metadata(Some(std::slice::from_ref(&partition.topic))).await?;
    let leader = metadata.leader_of(partition).ok_or_else(|| refused(KafkaError::LEADER_NOT_AVAILABLE))?;
    let still_open = || async {
        let answer = client.open_transactions(leader, std::slice::from_ref(partition)).await?.remove(partition);
        let answer = answer.unwrap_or(Err(KafkaError::UNKNOWN_TOPIC_OR_PARTITION));
        Ok::<_, ClientError>(answer.map_err(refused)?.into_iter().find(|transaction| {
            (transaction.producer_id, transaction.producer_epoch, transaction.start_offset)
                == (abort.producer_id, abort.producer_epoch, abort.start_offset)
        }))
    };
    if let Some(open) = still_open().await? {
        client.abort_transaction(leader, partition, &open).await?;
    }
    if still_open().await?.is_some() {
        let left = format!("broker {leader} accepted the marker, but the transaction is still open");
        return Ok(ApplyResult::new(Vec::new(), vec![left]));
    }
    let done =
        format!("the transaction has ended, so consumers of {partition} read past offset {}", abort.start_offset);
    Ok(ApplyResult::complete(vec![done]))
}
