//! Describes an offline plan, one for the files of a stopped broker, and the result of applying it. Its *hand-over* is
//! how it leaves a log dir to Kafka: `Verify` updates the recovery points, and `Clean` also marks a clean shutdown.

pub(crate) mod effect;
pub(crate) mod partition;
pub(crate) mod repair_options;
pub(crate) mod request;
pub(crate) mod review;

use crate::plan::{HandOver, LogDirPlan, PartitionPlan, RecoveryPlan, Verdict};
use crate::terms::{Offset, Order};

/// The state of a partition in relation to its plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PartitionPlanState {
    Planned,
    /// The partition is in its planned final state.
    Finished,
    /// The apply left the partition unchanged or unfinished.
    Unfinished,
}

impl PartitionPlanState {
    /// Returns the state of a partition after `--apply` found nothing to apply.
    pub(crate) fn without_job(log: &PartitionPlan) -> Self {
        // `reaches_end` is false if the plan leaves the partition unrecovered, for example without a decision.
        if log.verdict.reaches_end() { Self::Finished } else { Self::Unfinished }
    }
}

/// Returns the log start offset and the log end offset of a partition.
///
/// A plan has the offsets of the final state, so they are unknown for a partition that does not get there.
pub(crate) fn known_start_and_end(log: &PartitionPlan, state: PartitionPlanState) -> [Option<Offset>; 2] {
    let is_undecided = matches!(&log.verdict, Verdict::Ask(ask) if !ask.accepted);
    let is_unfinished = state == PartitionPlanState::Unfinished && log.verdict != Verdict::Nothing;
    if is_undecided || is_unfinished { [None, None] } else { [log.log_start_offset, log.log_end_offset] }
}

/// Checks whether an unrecovered partition prevents the clean shutdown marker that was requested for a log dir.
pub(crate) fn misses_clean_marker(plan: &RecoveryPlan, dir: &LogDirPlan) -> bool {
    plan.hand_over == HandOver::Clean && dir.hand_over == HandOver::Verify
}

/// Returns the requested hand-over, or the weaker one that a log dir gets in its place.
pub(crate) fn reached_hand_over(plan: &RecoveryPlan) -> HandOver {
    let unmarked = plan.log_dirs.iter().find(|dir| misses_clean_marker(plan, dir));
    unmarked.map_or(plan.hand_over, |dir| dir.hand_over)
}

/// Returns the partitions that the plan changes, with their log dirs. Those that get shorter come first.
fn changed_partitions(plan: &RecoveryPlan) -> Vec<(&LogDirPlan, &PartitionPlan)> {
    let logs = plan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
    let mut logs: Vec<_> = logs.filter(|(_, log)| log.is_changed()).collect();
    logs.order_by_cached_key(|(_, log)| !effect::shortens(log));
    logs
}

/// Checks whether an apply changes more than checkpoints and markers.
pub(crate) fn has_steps(plan: &RecoveryPlan) -> bool {
    plan.partitions().any(PartitionPlan::is_changed) || plan.log_dirs.iter().any(|dir| !dir.mends.is_empty())
}

/// Checks whether an apply changes anything, even if that is only a checkpoint or a shutdown marker.
pub(crate) fn has_work(plan: &RecoveryPlan) -> bool {
    let changes_own_files =
        |dir: &LogDirPlan| dir.recovery_points.is_some() || dir.hand_over == HandOver::Clean || dir.undo.is_some();
    has_steps(plan) || plan.log_dirs.iter().any(changes_own_files)
}
