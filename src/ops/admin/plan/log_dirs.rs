//! Plans which log dirs of a running broker hold its replicas: one move, a balance that evens them out, or a cordon.
//!
//! A dir in `cordoned.log.dirs` gets no new replicas (KIP-1066, Kafka 4.3 and newer).

use std::collections::BTreeMap;
use std::path::Path;

use crate::client::{Client, ConfigResource, DirReplica, LogDirReport};
use crate::disk::{Volume, VolumeSpace};
use crate::host::launch::entered_container;
use crate::ops::admin::facts::unknown_partition;
use crate::ops::{ErrorCode, OpError};
use crate::plan::balance::{Balance, DirLoad};
use crate::plan::budget::VolumeBudget;
use crate::plan::{AdminAction, AdminChange, CORDONED_LOG_DIRS, MoveLimits, ReplicaMove, ReplicaMoves, is_cordoned};
use crate::present::balance::BalanceReport;
use crate::present::text;
use crate::terms::{CommandLine, Order, Placeholder, TopicPartition};

/// Plans a move to `to`. Without `to`, plans to cancel the move in progress.
pub(super) async fn plan_move(
    client: &Client,
    partition: &TopicPartition,
    broker: i32,
    to: Option<&str>,
) -> Result<AdminChange, OpError> {
    let metadata = client.metadata(Some(std::slice::from_ref(&partition.topic))).await?;
    let state = metadata.partitions.get(partition).ok_or_else(|| unknown_partition(partition))?;
    let dirs = client.log_dirs(broker).await?;
    let replicas = || dirs.iter().flat_map(|dir| dir.replicas.iter().map(move |replica| (dir, replica)));
    let copies = || replicas().filter(|(_, replica)| replica.partition == *partition);
    let Some((from, current)) = copies().find(|(_, replica)| !replica.is_future) else {
        if let Some(offline) = dirs.iter().find(|dir| state.replicas.contains(&broker) && dir.error.is_some()) {
            return Err(OpError::refused(format!(
                "broker {broker} cannot move {partition}: its log dir {} is offline, and the replica is in no online one",
                offline.path.display()
            ))
            .code(ErrorCode::BrokerRunning)
            .hint("Stop the broker, and run this command again on its host. krescue then moves the files itself."));
        }
        return Err(OpError::refused(format!("broker {broker} has no replica of {partition}"))
            .code(ErrorCode::PartitionNotFound)
            .hint("Pass the id of a broker that has one with --broker ID."));
    };
    let from = from.path.display().to_string();
    if let Some(to) = to {
        let destination = find_log_dir(&dirs, broker, to)?;
        if destination.error.is_some() {
            return Err(OpError::refused(format!("log dir {to} of broker {broker} is offline"))
                .hint("Choose another log dir with --to DIR."));
        }
        if *to == from {
            return Err(OpError::refused(format!("{partition} is already in {to}"))
                .hint("Use --cancel to stop a move in progress."));
        }
        if let Some(free) = destination.usable_bytes.filter(|free| *free < current.bytes) {
            let message = format!(
                "{to} does not have enough free space: {partition} needs {}, and {} is free",
                text::bytes(current.bytes),
                text::bytes(free)
            );
            return Err(OpError::refused(message)
                .code(ErrorCode::NotEnoughSpace)
                .hint("Choose another log dir with --to DIR, or free space there first."));
        }
    } else if !copies().any(|(_, replica)| replica.is_future) {
        let message = format!("there is no move to cancel: broker {broker} is not moving {partition}");
        return Err(OpError::refused(message));
    }
    // Kafka cancels a move when it is asked to move the replica to its current log dir.
    let to = to.unwrap_or(&from).to_owned();
    let act = AdminAction::MoveReplica { partition: partition.clone(), broker, from, to };
    Ok(AdminChange::lossless(metadata.cluster_id, act))
}

fn find_log_dir<'a>(dirs: &'a [LogDirReport], broker: i32, dir: &str) -> Result<&'a LogDirReport, OpError> {
    dirs.iter().find(|report| report.path == Path::new(dir)).ok_or_else(|| {
        let paths: Vec<_> = dirs.iter().map(|dir| dir.path.display().to_string()).collect();
        OpError::refused(format!("broker {broker} has no log dir {dir}"))
            .code(ErrorCode::LogDirInvalid)
            .hint(format!("Use one of its log dirs: {}", paths.join(", ")))
    })
}

/// Plans to cordon a log dir, or to uncordon it if `on` is false.
pub(super) async fn plan_cordon(client: &Client, broker: i32, dir: &str, on: bool) -> Result<AdminChange, OpError> {
    let metadata = client.metadata(Some(&[])).await?;
    let dirs = client.log_dirs(broker).await?;
    find_log_dir(&dirs, broker, dir)?;
    let before = cordon_setting(client, broker).await?;
    let old_list: Vec<&str> =
        before.as_deref().unwrap_or_default().split(',').map(str::trim).filter(|dir| !dir.is_empty()).collect();
    let is_listed = old_list.iter().any(|listed| *listed == dir || *listed == "*");
    if is_listed == on {
        let state = if on { "already cordoned" } else { "not cordoned" };
        return Err(OpError::refused(format!("nothing to change: {dir} on broker {broker} is {state}")));
    }
    if !on && old_list.contains(&"*") {
        return Err(OpError::refused("all log dirs are cordoned with *, so a single one cannot be uncordoned").hint(
            "To uncordon all of them, run kafka-configs.sh --alter --entity-type brokers \
             --delete-config cordoned.log.dirs.",
        ));
    }
    let mut new_list: Vec<&str> = old_list.into_iter().filter(|listed| *listed != dir).collect();
    if on {
        new_list.push(dir);
    }
    let act = AdminAction::Cordon {
        broker,
        dir: dir.to_owned(),
        on,
        value: (!new_list.is_empty()).then(|| new_list.join(",")),
        before,
    };
    Ok(AdminChange::lossless(metadata.cluster_id, act))
}

/// Returns the broker's own `cordoned.log.dirs`; `None` if none is set.
pub(crate) async fn cordon_setting(client: &Client, broker: i32) -> Result<Option<String>, OpError> {
    let entries = client.resource_configs(ConfigResource::Broker(broker), &[CORDONED_LOG_DIRS]).await?;
    let entry = entries.get(CORDONED_LOG_DIRS).ok_or_else(|| {
        let text = format!("broker {broker} does not support {CORDONED_LOG_DIRS}: cordoning needs Kafka 4.3 or newer");
        let command = CommandLine::move_replica().partition(Placeholder::Partition).to(Placeholder::Dir);
        let hint = format!("Move replicas off the dir instead: {command}");
        OpError::refused(text).code(ErrorCode::VersionUnsupported).hint(hint)
    })?;
    Ok(entry.value.clone().filter(|value| !value.is_empty()))
}

/// Returns the balance of `broker`, and its plan if it has any move.
pub(crate) async fn survey_and_plan_balance(
    client: &Client,
    broker: i32,
    tolerance: u8,
    limits: MoveLimits,
) -> Result<(BalanceReport, Option<AdminChange>), OpError> {
    let metadata = client.metadata(None).await?;
    let dirs = client.log_dirs(broker).await?;
    let mut replicas = dirs.iter().flat_map(|dir| &dir.replicas);
    if let Some(moving) = replicas.find(|replica| replica.is_future) {
        let partition = &moving.partition;
        let text = format!("broker {broker} is still moving {partition}, so the sizes of its log dirs will change");
        let cancel = CommandLine::move_replica().partition(partition).cancel().broker(broker);
        return Err(OpError::refused(text).hint(format!("Wait for the move, or cancel it: {cancel}")));
    }
    // Brokers before 4.3 have no such setting.
    let cordoned = cordon_setting(client, broker).await.ok().flatten().unwrap_or_default();
    let mut loads = Vec::new();
    let mut left_out = Vec::new();
    for dir in &dirs {
        if dir.error.is_some() || is_cordoned(&cordoned, &dir.path) {
            let state = if dir.error.is_some() { "offline" } else { "cordoned" };
            left_out.push(format!("{} is left out: it is {state}.", dir.path.display()));
            continue;
        }
        let sizes = dir.replicas.iter().map(|replica| (replica.partition.clone(), replica.bytes));
        let mut movable: Vec<_> = sizes.filter(|(partition, _)| metadata.partitions.contains_key(partition)).collect();
        movable.sort();
        loads.push(DirLoad {
            dir: dir.path.clone(),
            volume: local_volume(dir),
            free: dir.usable_bytes,
            room: dir
                .total_bytes
                .zip(dir.usable_bytes)
                .map(|(total, free)| VolumeBudget::of_size(total, free).move_room()),
            bytes: dir.replicas.iter().map(|replica| replica.bytes).sum(),
            movable,
        });
    }
    loads.order_by(|a, b| a.dir.cmp(&b.dir));
    let balance = Balance::plan(&loads, tolerance);
    let moves = balance.moves.iter().map(|planned| ReplicaMove {
        partition: planned.partition.clone(),
        from: planned.from.display().to_string(),
        to: planned.to.display().to_string(),
        bytes: planned.bytes,
        replicas: metadata.partitions.get(&planned.partition).map_or_default(|state| state.replicas.clone()),
    });
    let moves: Vec<_> = moves.collect();
    let plan = (!moves.is_empty()).then(|| {
        let act =
            AdminAction::Balance(ReplicaMoves { broker, moves, at_once: limits.at_once, throttle: limits.throttle });
        AdminChange::lossless(metadata.cluster_id, act)
    });
    let lacks_dir = dirs.iter().any(|dir| dir.error.is_some());
    Ok((BalanceReport { balance, left_out, lacks_dir }, plan))
}

/// Returns the plan with the report as its note, or a refusal if there is nothing to move.
pub(crate) async fn plan_balance(
    client: &Client,
    broker: i32,
    tolerance: u8,
    limits: MoveLimits,
) -> Result<AdminChange, OpError> {
    let (report, plan) = survey_and_plan_balance(client, broker, tolerance, limits).await?;
    let mut plan = plan.ok_or_else(|| OpError::refused(report.explanation()))?;
    plan.notes.push(report.explanation());
    Ok(plan)
}

/// Identifies the volume of a log dir if it is on this host. The protocol does not say which dirs share a volume.
/// A local path with the reported total size is taken to be the broker's.
fn local_volume(dir: &LogDirReport) -> Option<String> {
    let path = entered_container().on_host(&dir.path);
    let total = VolumeSpace::of(&path).ok()?.total;
    let volume = Volume::of(&path).ok()?;
    (dir.total_bytes == Some(total)).then(|| volume.identity())
}

pub(in crate::ops::admin) fn replicas_by_dir(dirs: &[LogDirReport]) -> BTreeMap<(&Path, &TopicPartition), &DirReplica> {
    dirs.iter()
        .flat_map(|dir| dir.replicas.iter().map(|replica| ((dir.path.as_path(), &replica.partition), replica)))
        .collect()
}

/// Refuses if a replica has left its log dir, or no longer fits into its destination.
pub(in crate::ops::admin) async fn check_balance(client: &Client, planned: &ReplicaMoves) -> Result<(), OpError> {
    let dirs = client.log_dirs(planned.broker).await?;
    let replicas = replicas_by_dir(&dirs);
    let stale = |text: String, code| {
        let hint = "Nothing was changed. Create the plan again.";
        Err(OpError::refused(text).code(code).hint(hint))
    };
    let mut arriving: BTreeMap<&Path, u64> = BTreeMap::new();
    for replica_move in &planned.moves {
        let from = Path::new(&replica_move.from);
        let to = Path::new(&replica_move.to);
        // An earlier apply of this plan has started or finished the move.
        if replicas.contains_key(&(to, &replica_move.partition)) {
            continue;
        }
        let Some(replica) = replicas.get(&(from, &replica_move.partition)) else {
            let text = format!("{} is no longer in {}", replica_move.partition, replica_move.from);
            return stale(text, ErrorCode::PlanStale);
        };
        *arriving.entry(to).or_default() += replica.bytes;
    }
    for (to, bytes) in arriving {
        let dir = dirs.iter().find(|dir| dir.path == to && dir.error.is_none());
        if dir.is_none_or(|dir| dir.usable_bytes.is_some_and(|free| free < bytes)) {
            let text = format!("{} is offline or has too little free space", to.display());
            return stale(text, ErrorCode::NotEnoughSpace);
        }
    }
    Ok(())
}
