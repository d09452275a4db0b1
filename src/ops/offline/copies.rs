//! Repeats the proof of a copy before a plan deletes a replica. A stored plan can be older than the leader.

use crate::disk::RealStorage;
use crate::engine::read_follower_logs;
use crate::host::Host;
use crate::host::HostAccess;
use crate::ops::{ErrorCode, OpError};
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan, Verdict};

/// Refuses `plan` if it deletes a replica that its leader is not proved to have now.
pub(super) fn check_copies(host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    let deletes = |log: &PartitionPlan| match &log.verdict {
        Verdict::Ask(ask) => ask.decided == OnLoss::SetAside && plan.quarantine.is_none(),
        _ => log.drops_replica(),
    };
    if !plan.partitions().any(deletes) {
        return Ok(());
    }
    let asked = host.with_access(HostAccess::PLAN);
    let cluster = asked.cluster();
    let on_disk = read_follower_logs(&RealStorage, &super::stored::log_dirs_of(plan));
    let proof_of = |log: &PartitionPlan| {
        let partition = log.topic_partition.as_ref()?;
        let end = on_disk.get(partition)?.log.log_end;
        let end = end.max(log.high_watermark.unwrap_or_default());
        cluster?.proof(partition).filter(|proof| proof.covers(end))
    };
    let mut dropped = plan.partitions().filter(|log| deletes(log));
    let Some(log) = dropped.find(|log| proof_of(log).is_none()) else {
        return Ok(());
    };
    let name = &log.dir_name;
    Err(OpError::refused(format!(
        "the plan deletes the replica {name}, but no running leader is proved to have its records now"
    ))
    .code(ErrorCode::Precondition)
    .hint("Nothing was changed. Name a running broker with --bootstrap HOST:PORT, or make the plan again."))
}
