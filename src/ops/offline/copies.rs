//! Repeats the proof of a copy before a cleanup deletes a replica. A stored plan can be older than the leader.

use crate::disk::RealStorage;
use crate::engine::read_follower_logs;
use crate::ops::broker::Inspection;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{PartitionPlan, RecoveryPlan};

/// Refuses `plan` if it deletes a replica that its leader is not proved to have now.
pub(super) fn check_copies(
    context: &Context,
    inspection: &Inspection,
    plan: &RecoveryPlan,
) -> Result<(), OpError> {
    if !plan.partitions().any(PartitionPlan::drops_replica) {
        return Ok(());
    }
    // The caller may be a task of another runtime, whose thread must not block on this one.
    let query = || inspection.query_cluster(context).ok()?;
    let cluster = std::thread::scope(|scope| scope.spawn(query).join().ok()?);
    let on_disk = read_follower_logs(&RealStorage, &super::stored::log_dirs_of(plan));
    let proof_of = |log: &PartitionPlan| {
        let partition = log.topic_partition.as_ref()?;
        let end = on_disk.get(partition)?.log.log_end;
        let end = end.max(log.high_watermark.unwrap_or_default());
        cluster
            .as_ref()?
            .proof(partition)
            .filter(|it| it.covers(end))
    };
    let mut dropped = plan.partitions().filter(|it| it.drops_replica());
    let Some(log) = dropped.find(|it| proof_of(it).is_none()) else {
        return Ok(());
    };
    let name = &log.dir_name;
    Err(OpError::refused(format!(
        "the plan deletes the replica {name}, but no running leader is proved to have its records now"
    ))
    .code(ErrorCode::Precondition)
    .hint("Nothing was changed. Name a running broker with --bootstrap HOST:PORT, or run krescue cleanup again."))
}
