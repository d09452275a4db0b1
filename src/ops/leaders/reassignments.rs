//! Lists the running reassignments, and cancels them. `ClusterAdmin` calls `plan`, and `cancel` after the confirmation.
//!
//! A cancel deletes the new replicas, so it is refused unless an original replica is in sync. Its risk class is
//! therefore A, which means no data loss.

use super::elect::wait_until;
use crate::client::{Client, ClientError, ClusterMetadata, topic_names};
use crate::ops::OpError;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::facts::unknown_partition;
use crate::plan::loss::LossAccount;
use crate::plan::{AdminPlan, AdminRequest, AdminTask, AdminTaskAction, Class, Reassignment};
use crate::present::partition_text::partition_count;
use crate::terms::{CommandLine, TopicPartition};

pub(crate) async fn running_reassignments(
    client: &Client,
    metadata: &ClusterMetadata,
) -> Result<Vec<Reassignment>, ClientError> {
    let is_down = |id: &i32| !metadata.is_online(*id);
    let listed = client.reassignments().await?.into_iter();
    let listed = listed.filter(|(partition, _)| metadata.partitions.contains_key(partition));
    let running = listed.map(|(partition, (adding, removing))| Reassignment {
        partition,
        down: adding.iter().copied().filter(is_down).collect(),
        adding,
        removing,
    });
    Ok(running.collect())
}

pub(crate) async fn plan(
    client: &Client,
    request: &AdminRequest,
    named: &[TopicPartition],
) -> Result<AdminPlan, OpError> {
    let metadata = &client.metadata(None).await?;
    let mut reassignments = running_reassignments(client, metadata).await?;
    reassignments.retain(|reassignment| named.contains(&reassignment.partition));
    for partition in named {
        let state = metadata.partitions.get(partition).ok_or_else(|| unknown_partition(partition))?;
        let Some(reassignment) = reassignments.iter().find(|reassignment| reassignment.partition == *partition) else {
            continue;
        };
        // With unclean elections enabled, Kafka would cancel it anyway, and delete the only complete replica.
        if state.isr.iter().all(|id| reassignment.adding.contains(id)) {
            let text = format!("no original replica of {partition} is in sync, so a cancel could lose records");
            return Err(OpError::refused(text)
                .hint(format!("Nothing was changed. Start the brokers of its original replicas, and wait until one is in sync. If the partition has no leader, elect one first with {}.", CommandLine::elect())));
        }
    }
    let note = "The new brokers delete what they have copied. A replication throttle stays in effect.";
    let task = AdminTask {
        cluster_id: metadata.cluster_id.clone(),
        request: request.clone(),
        notes: Vec::from_iter(reassignments.first().map(|_| note.to_owned())),
        action: AdminTaskAction::CancelReassignments { reassignments },
        class: Class::A,
    };
    Ok(AdminPlan::of_task(task, LossAccount::default()))
}

/// Sends the cancels, each as a target of `None`, and waits until the metadata no longer lists the new replicas.
pub(crate) async fn cancel(client: &Client, reassignments: &[Reassignment]) -> Result<ApplyResult, OpError> {
    let targets = reassignments.iter().map(|reassignment| (reassignment.partition.clone(), None));
    let refused = client.reassign(&targets.collect()).await?;
    let has_ended = |metadata: &ClusterMetadata, reassignment: &Reassignment| {
        let state = metadata.partitions.get(&reassignment.partition);
        state.is_some_and(|state| reassignment.adding.iter().all(|id| !state.replicas.contains(id)))
    };
    let sent = (reassignments.iter()).filter(|reassignment| !refused.contains_key(&reassignment.partition));
    let topics = topic_names(reassignments.iter().map(|reassignment| &reassignment.partition));
    let metadata =
        wait_until(client, &topics, |now| sent.clone().all(|reassignment| has_ended(now, reassignment))).await?;
    let left = reassignments.iter().filter_map(|reassignment| {
        let why = match refused.get(&reassignment.partition) {
            // A repeated request is refused if its first copy has worked.
            Some(_) if !reassignment.adding.is_empty() && has_ended(&metadata, reassignment) => return None,
            Some(code) => format!("the controller answers with {code}"),
            None if has_ended(&metadata, reassignment) => return None,
            None => "the brokers do not report the change".to_owned(),
        };
        Some(format!("the reassignment of {} is not canceled: {why}", reassignment.partition))
    });
    let left: Vec<String> = left.collect();
    let canceled = partition_count(reassignments.len() - left.len());
    let line = format!("canceled the reassignment of {canceled}");
    Ok(ApplyResult::new(vec![line], left))
}
