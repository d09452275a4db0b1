//! Plans to move a replica to another log dir of its running broker.

use std::path::Path;

use super::make::lossless_plan;
use crate::client::{Client, LogDirReport};
use crate::ops::admin::facts::unknown_partition;
use crate::ops::{ErrorCode, OpError};
use crate::plan::{LiveAction, LivePlan};
use crate::present::text;
use crate::terms::TopicPartition;

/// Plans a move to `to`. Without `to`, plans to cancel the move in progress.
pub(super) async fn plan(
    client: &Client,
    partition: &TopicPartition,
    broker: i32,
    to: Option<&str>,
) -> Result<LivePlan, OpError> {
    let metadata = client.metadata(Some(std::slice::from_ref(&partition.topic))).await?;
    if !metadata.partitions.contains_key(partition) {
        return Err(unknown_partition(partition));
    }
    let dirs = client.log_dirs(broker).await?;
    let holds = |future: bool| {
        dirs.iter().find_map(|dir| {
            let mut replicas = dir.replicas.iter();
            let found = replicas.find(|replica| replica.partition == *partition && replica.is_future == future)?;
            Some((dir, found.bytes))
        })
    };
    let (from, bytes) = holds(false).ok_or_else(|| {
        let known = metadata.partitions.get(partition);
        let is_assigned = known.is_some_and(|known| known.replicas.contains(&broker));
        if let Some(offline) = dirs.iter().find(|dir| is_assigned && dir.error.is_some()) {
            return OpError::refused(format!(
                "broker {broker} cannot move {partition}: its log dir {} is offline, and the replica is in no online one",
                offline.path.display()
            ))
            .code(ErrorCode::BrokerRunning)
            .hint("Stop the broker, and run this command again on its host. krescue then moves the files itself.");
        }
        OpError::refused(format!("broker {broker} has no replica of {partition}"))
            .code(ErrorCode::PartitionNotFound)
            .hint("Pass the id of a broker that has one with --broker ID.")
    })?;
    let from = from.path.display().to_string();
    let to = match to {
        None if holds(true).is_none() => {
            return Err(OpError::refused(format!(
                "there is no move to cancel: broker {broker} is not moving {partition}"
            )));
        }
        None => from.clone(),
        Some(to) => {
            let known = known_dir(&dirs, broker, to)?;
            if known.error.is_some() {
                return Err(OpError::refused(format!("log dir {to} of broker {broker} is offline"))
                    .hint("Choose another log dir with --to DIR."));
            }
            if *to == from {
                return Err(OpError::refused(format!("{partition} is already in {to}"))
                    .hint("Use --cancel to stop a move in progress."));
            }
            if let Some(free) = known.usable.filter(|free| *free < bytes) {
                let message = format!(
                    "{to} does not have enough free space: {partition} needs {}, and {} is free",
                    text::bytes(bytes),
                    text::bytes(free)
                );
                return Err(OpError::refused(message)
                    .code(ErrorCode::NotEnoughSpace)
                    .hint("Choose another log dir with --to DIR, or free space there first."));
            }
            to.to_owned()
        }
    };
    let act = LiveAction::MoveReplica { partition: partition.clone(), broker, from, to };
    Ok(lossless_plan(metadata.cluster_id, act, None))
}

/// Returns the log dir `dir` of a broker, or an error that lists its log dirs.
pub(super) fn known_dir<'a>(dirs: &'a [LogDirReport], broker: i32, dir: &str) -> Result<&'a LogDirReport, OpError> {
    let known = dirs.iter().find(|known| known.path == Path::new(dir));
    known.ok_or_else(|| {
        let paths: Vec<_> = dirs.iter().map(|dir| dir.path.display().to_string()).collect();
        OpError::refused(format!("broker {broker} has no log dir {dir}"))
            .code(ErrorCode::LogDirInvalid)
            .hint(format!("Use one of its log dirs: {}", paths.join(", ")))
    })
}
