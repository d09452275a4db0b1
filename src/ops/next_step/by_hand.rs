//! The cases in which the operator can do better than every repair option.

use crate::check::step::{HostStep, NextStep};
use crate::format::file_name::LOG_START_CHECKPOINT;
use crate::log::FindingCode;
use crate::plan::{LossReason, OnLoss, PartitionPlan, Verdict};
use crate::present::offline::decision::option_name;
use crate::present::offline::options::PartitionRepairs;
use crate::terms::{CommandLine, GlobalOptions};

/// Returns a step that keeps valid records which the best option of `repairs` deletes. `log` is their scan.
///
/// `options` are the global options of a command.
pub(super) fn keeps_more(log: &PartitionPlan, repairs: &PartitionRepairs, options: &GlobalOptions) -> Option<NextStep> {
    let (Verdict::Ask(ask), OnLoss::LikeKafka) = (&log.verdict, repairs.best()?.decision) else {
        return None;
    };
    let decision = format!("{}={}", repairs.partition, option_name(OnLoss::LikeKafka));
    let give_up = CommandLine::recover().decide(decision).with(options);
    if ask.reason == LossReason::SwapIncomplete && has_originals(log) {
        let step = HostStep::MoveSwapFilesOut { dir: repairs.log_dir.join(&log.dir_name), give_up };
        return Some(NextStep::from(step).about(FindingCode::SwapIncomplete));
    }
    // Kafka never moves the log start offset beyond the high watermark.
    if ask.reason == LossReason::LogStartBeyondEnd && log.log_start_offset > log.high_watermark {
        let checkpoint = repairs.log_dir.join(LOG_START_CHECKPOINT);
        let step = HostStep::CorrectLogStart { partition: log.dir_name.clone(), checkpoint, give_up };
        return Some(NextStep::from(step).about(FindingCode::LogStartBeyondEnd));
    }
    None
}

/// Checks that no segment was deleted for a damaged swap yet. Kafka deletes the one with the same name first.
fn has_originals(log: &PartitionPlan) -> bool {
    let swaps = log.findings.iter();
    let mut swaps = swaps.filter(|finding| finding.code == FindingCode::SwapIncomplete);
    swaps.all(|swap| {
        let original = swap.file.as_deref().and_then(|name| name.strip_suffix(".swap"));
        log.stamps.iter().any(|stamp| Some(&*stamp.name) == original)
    })
}

/// Returns what the operator can do about damage that stays, because its salvage is refused.
pub(super) fn for_refused_salvage(repairs: &PartitionRepairs) -> Option<NextStep> {
    let mut options = repairs.options.iter();
    let salvage = options.find(|option| option.decision == OnLoss::Salvage)?;
    let refusal = salvage.outcome.as_ref().err()?.clone();
    let step = HostStep::AllowSalvage { partition: repairs.dir_name.clone(), refusal };
    Some(NextStep::from(step).about(FindingCode::DecisionRefused))
}
