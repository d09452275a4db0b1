//! The partitions from which Kafka would delete acknowledged or valid records, and the names of the repair options.

use crate::check::verdict::{StartVerdict, is_refetched};
use crate::plan::loss::{Cause, Count, Holders, LossAccount};
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan, Verdict};
use crate::present::account;
use crate::present::text;
use crate::terms::TopicPartition;

/// Says what startup would delete, if `plan` has open decisions.
pub(crate) fn start_warning(plan: &RecoveryPlan, holders: &dyn Fn(&TopicPartition) -> Holders) -> Option<String> {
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

/// Returns the records and the bytes that Kafka or the plan cuts from `log`, as the loss account counts them.
pub(super) fn cut_of(log: &PartitionPlan) -> (Count, u64) {
    let loss = LossAccount::of_log(log, &|_| Holders::default());
    let cuts = loss.of_cause(Cause::Plan).chain(loss.of_cause(Cause::StartupRecovery));
    (Count::total(cuts.clone()), cuts.map(|entry| entry.bytes).sum())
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
