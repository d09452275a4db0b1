//! Plans the moves that even out the log dirs of a running broker.

use std::collections::BTreeMap;
use std::path::Path;

use super::plan::{cordoned, lossless_plan};
use crate::client::{Client, DirReplica, LogDirReport};
use crate::disk::{Volume, VolumeSpace};
use crate::host::launch::entered;
use crate::ops::{ErrorCode, OpError};
use crate::plan::balance::{Balance, DirLoad};
use crate::plan::budget::VolumeBudget;
use crate::plan::{LiveAction, LivePlan, Pace, ReplicaMove, ReplicaMoves, is_cordoned};
use crate::present::balance::BalanceReport;
use crate::terms::{CommandLine, Order, TopicPartition};

/// Returns the balance of `broker`, and its plan if it has any move.
pub(crate) async fn plan_live_balance(
    client: &Client,
    broker: i32,
    tolerance: u8,
    pace: Pace,
) -> Result<(BalanceReport, Option<LivePlan>), OpError> {
    let metadata = client.metadata(None).await?;
    let dirs = client.log_dirs(broker).await?;
    let mut replicas = dirs.iter().flat_map(|dir| &dir.replicas);
    if let Some(moving) = replicas.find(|replica| replica.is_future) {
        let partition = &moving.partition;
        return Err(OpError::refused(format!(
            "broker {broker} is still moving {partition}, so the sizes of its log dirs will change"
        ))
        .hint(format!(
            "Wait for the move, or cancel it: {}",
            CommandLine::move_replica().partition(partition).cancel().broker(broker)
        )));
    }
    // Brokers before 4.3 have no such setting.
    let cordoned = cordoned(client, broker).await.ok().flatten().unwrap_or_default();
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
            free: dir.usable,
            room: dir.total.zip(dir.usable).map(|(total, free)| VolumeBudget::of_size(total, free).move_room()),
            bytes: dir.replicas.iter().map(|replica| replica.bytes).sum(),
            movable,
        });
    }
    loads.order_by(|a, b| a.dir.cmp(&b.dir));
    let balance = Balance::plan(&loads, tolerance);
    let moves = balance.moves.iter().map(|planned| {
        let known = metadata.partitions.get(&planned.partition);
        ReplicaMove {
            partition: planned.partition.clone(),
            from: planned.from.display().to_string(),
            to: planned.to.display().to_string(),
            bytes: planned.bytes,
            replicas: known.map_or_default(|known| known.replicas.clone()),
        }
    });
    let moves: Vec<_> = moves.collect();
    let plan = (!moves.is_empty()).then(|| {
        let act = LiveAction::Balance(ReplicaMoves { broker, moves, at_once: pace.at_once, throttle: pace.throttle });
        lossless_plan(metadata.cluster_id, act, None)
    });
    let lacks_dir = dirs.iter().any(|dir| dir.error.is_some());
    Ok((BalanceReport { balance, left_out, lacks_dir }, plan))
}

/// Returns the plan with the report as its note, or a refusal if there is nothing to move.
pub(crate) async fn plan(client: &Client, broker: i32, tolerance: u8, pace: Pace) -> Result<LivePlan, OpError> {
    let (report, plan) = plan_live_balance(client, broker, tolerance, pace).await?;
    let mut plan = plan.ok_or_else(|| OpError::refused(report.explanation()))?;
    plan.notes.push(report.explanation());
    Ok(plan)
}

/// Identifies the volume of a log dir if it is on this host. The protocol does not say which dirs share a volume.
fn local_volume(dir: &LogDirReport) -> Option<String> {
    let path = entered().on_host(&dir.path);
    let total = VolumeSpace::of(&path).ok()?.total;
    let volume = Volume::of(&path).ok()?;
    (dir.total == Some(total)).then(|| volume.identity())
}

/// The replicas of a broker, by log dir and partition.
pub(super) type Places<'a> = BTreeMap<(&'a Path, &'a TopicPartition), &'a DirReplica>;

pub(super) fn places(dirs: &[LogDirReport]) -> Places<'_> {
    let all = dirs.iter().flat_map(|dir| {
        let replicas = dir.replicas.iter();
        replicas.map(|replica| ((dir.path.as_path(), &replica.partition), replica))
    });
    all.collect()
}

/// Refuses if a replica has left its log dir, or no longer fits into its destination.
pub(super) async fn check(client: &Client, planned: &ReplicaMoves) -> Result<(), OpError> {
    let dirs = client.log_dirs(planned.broker).await?;
    let places = places(&dirs);
    let stale = |text: String, code| {
        let hint = "Nothing was changed. Create the plan again.";
        Err(OpError::refused(text).code(code).hint(hint))
    };
    let mut arriving: BTreeMap<&Path, u64> = BTreeMap::new();
    for replica_move in &planned.moves {
        let from = Path::new(&replica_move.from);
        let to = Path::new(&replica_move.to);
        // An earlier apply of this plan has started or finished the move.
        if places.contains_key(&(to, &replica_move.partition)) {
            continue;
        }
        let Some(replica) = places.get(&(from, &replica_move.partition)) else {
            let text = format!("{} is no longer in {}", replica_move.partition, replica_move.from);
            return stale(text, ErrorCode::PlanStale);
        };
        *arriving.entry(to).or_default() += replica.bytes;
    }
    for (to, bytes) in arriving {
        let dir = dirs.iter().find(|dir| dir.path == to && dir.error.is_none());
        if dir.is_none_or(|dir| dir.usable.is_some_and(|free| free < bytes)) {
            let text = format!("{} is offline or has too little free space", to.display());
            return stale(text, ErrorCode::NotEnoughSpace);
        }
    }
    Ok(())
}
