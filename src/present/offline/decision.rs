//! The partitions from which Kafka would delete acknowledged or valid records, and the names of the repair options.

use crate::plan::loss::{Holders, LossAccount};
use crate::plan::preflight::verdict::is_refetched;
use crate::plan::{LossDecision, OnLoss, PartitionPlan, RecoveryPlan, Verdict};
use crate::present::account;
use crate::present::start_verdict::StartVerdict;
use crate::present::text::{self, plural};
use crate::terms::TopicPartition;

/// Says what startup would delete, if `plan` has open decisions.
pub(crate) fn start_warning(
    plan: &RecoveryPlan,
    holders: &dyn Fn(&TopicPartition) -> Holders,
) -> Option<String> {
    let is_open = |log: &&PartitionPlan| matches!(&log.verdict, Verdict::Ask(ask) if !ask.accepted);
    let open = || plan.partitions().filter(is_open);
    let mut loss = LossAccount::default();
    loss.merge(open().flat_map(|log| LossAccount::of_log(log, holders).entries));
    let reason = account::outlook(&loss, None).into_iter().next()?;
    // Only a check of the whole broker can allow the start.
    Some(if open().all(|log| is_refetched(log, &loss)) {
        text::sentence(&reason)
    } else {
        format!("{}: {reason}.", StartVerdict::DoNotStart.label())
    })
}

/// Returns the amount that a repair deletes: `205 valid records (96.0 KiB)`.
pub(super) fn loss_text(ask: &LossDecision) -> String {
    let size = text::bytes(ask.lost_bytes);
    match ask.lost_records {
        Some(0) => format!("{size} of damaged records"),
        Some(count) => format!(
            "{} ({size})",
            plural(count, "valid record", "valid records")
        ),
        None => format!("{size} of valid records"),
    }
}

/// Returns the value of `--decide` for an option.
pub(crate) fn option_name(option: OnLoss) -> &'static str {
    match option {
        OnLoss::Ask => "ask",
        OnLoss::LikeKafka => "like-kafka",
        OnLoss::CutHere => "cut-here",
        OnLoss::Leave => "leave",
        OnLoss::SetAside => "set-aside",
        OnLoss::Salvage => "salvage",
    }
}
