//! The cases in which the operator can do better than every repair option.

use crate::check::step::NextStep;
use crate::format::file_name::LOG_START_CHECKPOINT;
use crate::log::FindingCode;
use crate::plan::{LossReason, OnLoss, PartitionPlan, Verdict};
use crate::present::findings::code_name;
use crate::present::offline::decision::option_name;
use crate::present::offline::options::PartitionRepairs;
use crate::terms::{CommandLine, GlobalOptions, shell};

/// Returns a step that keeps valid records which the best option of `repairs` deletes. `log` is their scan.
///
/// `options` are the global options of a command.
pub(super) fn keeps_more(log: &PartitionPlan, repairs: &PartitionRepairs, options: &GlobalOptions) -> Option<NextStep> {
    let (Verdict::Ask(ask), OnLoss::LikeKafka) = (&log.verdict, repairs.best()?.decision) else {
        return None;
    };
    let dir = shell::quote(repairs.log_dir.join(&log.dir_name));
    let (code, text) = match ask.reason {
        LossReason::SwapIncomplete if has_originals(log) => (
            FindingCode::SwapIncomplete,
            format!(
                "Move the .swap files out of {dir}, then check again. The segments that they replace are still there."
            ),
        ),
        // Kafka never moves the log start offset beyond the high watermark.
        LossReason::LogStartBeyondEnd if log.log_start_offset > log.high_watermark => (
            FindingCode::LogStartBeyondEnd,
            format!(
                "Correct the line of {} in {}, then check again. Its offset is beyond the high watermark, so it is \
                 probably wrong.",
                log.dir_name,
                shell::quote(repairs.log_dir.join(LOG_START_CHECKPOINT))
            ),
        ),
        _ => return None,
    };
    let decision = format!("{}={}", repairs.partition, option_name(OnLoss::LikeKafka));
    let text = format!(
        "{text} To delete the records instead, run: {}",
        CommandLine::recover().hand_over("clean").decide(decision).with(options)
    );
    Some(NextStep::outside(Some(&code_name(code)), text))
}

/// Checks that no segment was deleted for a damaged swap yet. Kafka deletes the one with the same name first.
fn has_originals(log: &PartitionPlan) -> bool {
    let swaps = log.findings.iter();
    let mut swaps = swaps.filter(|it| it.code == FindingCode::SwapIncomplete);
    swaps.all(|swap| {
        let original = swap.file.as_deref().and_then(|it| it.strip_suffix(".swap"));
        log.stamps.iter().any(|it| Some(&*it.name) == original)
    })
}

/// Returns what the operator can do about damage that stays, because its salvage is refused.
pub(super) fn for_refused_salvage(repairs: &PartitionRepairs) -> Option<NextStep> {
    let mut options = repairs.options.iter();
    let salvage = options.find(|it| it.decision == OnLoss::Salvage)?;
    let why = salvage.outcome.as_ref().err()?;
    let code = code_name(FindingCode::DecisionRefused);
    let text = format!("For {}: {why}", repairs.dir_name);
    Some(NextStep::outside(Some(&code), text))
}
