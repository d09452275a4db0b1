//! Plans and applies the moves that even out the log dirs of a running broker.

use std::collections::BTreeMap;
use std::path::Path;

use super::apply::{ApplyResult, MoveEnd};
use super::facts::{MAX_MISSING_POLLS, POLL_INTERVAL};
use super::plan::{cordoned, lossless_plan};
use crate::client::{Client, ClientError, DirReplica, LogDirReport};
use crate::disk::{Volume, VolumeSpace};
use crate::observe::cluster::MoveMeter;
use crate::ops::{ErrorCode, OpError, clock};
use crate::plan::balance::{Balance, DirLoad};
use crate::plan::{LiveAction, LivePlan, ReplicaMove, ReplicaMoves};
use crate::present::balance::BalanceReport;
use crate::present::text::plural;
use crate::terms::{TopicPartition, shell};

/// Returns the balance of `broker`, and its plan if it has any move.
pub(crate) async fn plan_live_balance(
    client: &Client,
    broker: i32,
    tolerance: u8,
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
            "Wait for the move, or cancel it: krescue move {} --cancel --broker {broker}",
            shell::quote_display(partition)
        )));
    }
    // Brokers before 4.3 have no such setting.
    let cordoned = cordoned(client, broker)
        .await
        .ok()
        .flatten()
        .unwrap_or_default();
    let (mut loads, mut left_out) = (Vec::new(), Vec::new());
    for dir in &dirs {
        let mut names = cordoned.split(',').map(str::trim);
        if dir.error.is_some() || names.any(|name| name == "*" || Path::new(name) == dir.path) {
            let state = if dir.error.is_some() {
                "offline"
            } else {
                "cordoned"
            };
            left_out.push(format!(
                "{} is left out: it is {state}.",
                dir.path.display()
            ));
            continue;
        }
        let sizes = dir
            .replicas
            .iter()
            .map(|it| (it.partition.clone(), it.bytes));
        let mut movable: Vec<_> = sizes
            .filter(|it| metadata.partitions.contains_key(&it.0))
            .collect();
        movable.sort();
        loads.push(DirLoad {
            dir: dir.path.clone(),
            volume: local_volume(dir),
            free: dir.usable,
            bytes: dir.replicas.iter().map(|it| it.bytes).sum(),
            movable,
        });
    }
    loads.sort_by(|a, b| a.dir.cmp(&b.dir));
    let balance = Balance::plan(&loads, tolerance);
    let moves = balance.moves.iter().map(|it| {
        let known = metadata.partitions.get(&it.partition);
        ReplicaMove {
            partition: it.partition.clone(),
            from: it.from.display().to_string(),
            to: it.to.display().to_string(),
            bytes: it.bytes,
            replicas: known.map(|it| it.replicas.clone()).unwrap_or_default(),
        }
    });
    let moves: Vec<_> = moves.collect();
    let plan = (!moves.is_empty()).then(|| {
        let act = LiveAction::Balance(ReplicaMoves { broker, moves });
        lossless_plan(metadata.cluster_id, act, None)
    });
    let lacks_dir = dirs.iter().any(|dir| dir.error.is_some());
    Ok((
        BalanceReport {
            balance,
            left_out,
            lacks_dir,
        },
        plan,
    ))
}

/// Returns the plan with the report as its note, or a refusal if there is nothing to move.
pub(super) async fn plan(client: &Client, broker: i32, tolerance: u8) -> Result<LivePlan, OpError> {
    let (report, plan) = plan_live_balance(client, broker, tolerance).await?;
    let mut plan = plan.ok_or_else(|| OpError::refused(report.explanation()))?;
    plan.notes.push(report.explanation());
    Ok(plan)
}

/// Identifies the volume of a log dir if it is on this host. The protocol does not say which dirs share a volume.
fn local_volume(dir: &LogDirReport) -> Option<String> {
    let total = VolumeSpace::of(&dir.path).ok()?.total;
    let volume = Volume::of(&dir.path).ok()?;
    (dir.total == Some(total)).then(|| volume.identity())
}

/// The replicas of a broker, by log dir and partition.
type Places<'a> = BTreeMap<(&'a Path, &'a TopicPartition), &'a DirReplica>;

fn places(dirs: &[LogDirReport]) -> Places<'_> {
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
    for it in &planned.moves {
        let (from, to) = (Path::new(&it.from), Path::new(&it.to));
        // An earlier apply of this plan has started or finished the move.
        if places.contains_key(&(to, &it.partition)) {
            continue;
        }
        let Some(replica) = places.get(&(from, &it.partition)) else {
            let text = format!("{} is no longer in {}", it.partition, it.from);
            return stale(text, ErrorCode::PlanStale);
        };
        *arriving.entry(to).or_default() += replica.bytes;
    }
    for (to, bytes) in arriving {
        let dir = dirs
            .iter()
            .find(|dir| dir.path == to && dir.error.is_none());
        if dir.is_none_or(|dir| dir.usable.is_some_and(|free| free < bytes)) {
            let text = format!("{} is offline or has too little free space", to.display());
            return stale(text, ErrorCode::NotEnoughSpace);
        }
    }
    Ok(())
}

/// Starts the moves, and waits for them if `end` says so.
pub(super) async fn send(
    client: &Client,
    planned: &ReplicaMoves,
    end: MoveEnd<'_>,
) -> Result<ApplyResult, ClientError> {
    let broker = planned.broker;
    let (mut started, mut left) = (Vec::new(), Vec::new());
    for it in &planned.moves {
        match client
            .move_replica(broker, &it.partition, Path::new(&it.to))
            .await
        {
            Ok(()) => started.push(it),
            Err(error) if started.is_empty() => return Err(error),
            Err(error) => left.push(error.in_one_line()),
        }
    }
    let partitions = |count: usize| plural(count as u64, "partition", "partitions");
    let MoveEnd::Follow(on_progress) = end else {
        let count = partitions(started.len());
        let text =
            format!("broker {broker} is copying {count}; the Replicas pane shows the progress");
        return Ok(ApplyResult::new(vec![text], left));
    };
    let abandoned = follow(client, broker, &started, on_progress).await?;
    let done = format!(
        "broker {broker} has moved {}; Kafka deletes the old copies after 60 s",
        partitions(started.len() - abandoned.len())
    );
    left.extend(abandoned.iter().map(|it| {
        format!(
            "{} was not moved to {}, because the move was canceled or the log dir failed",
            it.partition, it.to
        )
    }));
    Ok(ApplyResult::new(vec![done], left))
}

/// Polls until no move is copying any more, and returns those that did not arrive.
async fn follow<'a>(
    client: &Client,
    broker: i32,
    moves: &[&'a ReplicaMove],
    on_progress: &mut dyn FnMut(i64, Option<u64>),
) -> Result<Vec<&'a ReplicaMove>, ClientError> {
    let (mut meter, mut idle_polls) = (MoveMeter::default(), 0);
    loop {
        let dirs = client.log_dirs(broker).await?;
        let places = places(&dirs);
        let (mut missing, mut records_left) = (Vec::new(), None);
        for it in moves {
            match places.get(&(Path::new(&it.to), &it.partition)) {
                Some(copy) if copy.is_future => {
                    records_left = Some(records_left.unwrap_or(0) + copy.offset_lag.max(0));
                }
                Some(_) => {}
                None => missing.push(*it),
            }
        }
        // While a copy replaces its replica, the broker may briefly report neither.
        if let Some(records) = records_left {
            idle_polls = 0;
            meter.note(clock::now(), records);
            on_progress(records, meter.moved_in());
        } else if missing.is_empty() || idle_polls == MAX_MISSING_POLLS {
            return Ok(missing);
        } else {
            idle_polls += 1;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
