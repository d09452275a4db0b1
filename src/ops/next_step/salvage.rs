//! The salvage of one partition as a next step, where a recovery cannot use it.

use std::collections::BTreeSet;

use super::{Advisor, Proposal, Step};
use crate::engine::{DraftPlan, PlanHandle};
use crate::ops::OpError;
use crate::ops::offline::prepare::{Observer, Planner, Purpose};
use crate::ops::offline::request::Request;
use crate::ops::offline::salvage::refusals;
use crate::plan::loss::Count;
use crate::plan::salvage::TransactionOutcome;
use crate::plan::salvage::choices::SalvageChoices;
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan};
use crate::present::offline::options::Repair;
use crate::present::text::plural;
use crate::terms::{Offset, TopicPartition};

/// Collects what a refused salvage asks the operator.
struct Questions<'a> {
    progress: &'a mut dyn Observer,
    /// The first offsets of the transactions whose outcome no file shows.
    transactions: BTreeSet<Offset>,
}

impl Observer for Questions<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.progress.follow(handle)
    }

    fn on_scanned(&mut self, plan: &RecoveryPlan) -> Result<(), OpError> {
        let refusals = plan.partitions().flat_map(refusals);
        self.transactions = refusals.filter_map(|it| it.offset).collect();
        Ok(())
    }
}

impl Advisor<'_> {
    /// Returns the first salvage among `partitions` that works, or else what the first refused one needs.
    pub(crate) fn first_salvage(
        &mut self,
        partitions: impl Iterator<Item = TopicPartition>,
    ) -> Option<Proposal> {
        let mut refused = None;
        for partition in partitions {
            let step = self.salvage_step(&partition, SalvageChoices::default());
            match self.propose_step(step, &format!("salvage {partition}"), None) {
                Some(proposal) if proposal.step.is_some() => return Some(proposal),
                other => refused = refused.or(other),
            }
        }
        refused
    }

    /// Returns a salvage with the decisions that it needs, and what it does, if it keeps more of `scanned` than `best`.
    ///
    /// It aborts each transaction whose outcome is unknown. That delivers no aborted record, and a truncation would
    /// not commit the transaction either.
    pub(super) fn decided_salvage(
        &mut self,
        (scanned, partition): (&PartitionPlan, &TopicPartition),
        best: Option<&Repair>,
    ) -> Option<(Step, String)> {
        let mut choices = SalvageChoices::default();
        let (step, plan) = loop {
            let step = self.salvage_step(partition, choices.clone());
            let mut questions = Questions {
                progress: &mut self.observer,
                transactions: BTreeSet::new(),
            };
            let mut planner = Planner {
                context: &step.context,
                inspection: self.inspection,
                purpose: Purpose::Trial,
                earlier: None,
                observer: &mut questions,
            };
            if let Ok(draft) = planner.plan(&step.request) {
                break (step, draft?.made.plan);
            }
            // One decision can show that the producer's next transaction needs one too.
            let decided = choices.transactions.len();
            let open = questions.transactions.into_iter();
            let aborts = open.map(|first| (first, TransactionOutcome::Abort));
            choices.transactions.extend(aborts);
            if choices.transactions.len() == decided
                && std::mem::replace(&mut choices.drops_ambiguous, true)
            {
                return None;
            }
        };
        let mut logs = plan.partitions();
        let (end, salvage) =
            logs.find_map(|log| Some((log.log_end_offset?, log.verdict.salvage()?)))?;
        let keeps_more = best.is_none_or(|best| {
            let counted = match best.lost() {
                Count::Exact(records) | Count::AtLeast(records) | Count::AtMost(records) => records,
                Count::Unknown => 0,
            };
            // Only the salvage knows where the log ended.
            let cut = scanned
                .log_end_offset
                .filter(|it| best.decision == OnLoss::LikeKafka && *it < end);
            let truncated = cut.map_or(0, |it| end.0.abs_diff(it.0));
            salvage.lost_records() < counted.max(truncated)
        });
        keeps_more.then(|| (step, action(partition, &choices)))
    }

    fn salvage_step(&self, partition: &TopicPartition, choices: SalvageChoices) -> Step {
        let mut step = self.step(Request::Salvage(partition.clone(), choices));
        step.context.bootstrap = self.donors().or(step.context.bootstrap);
        step
    }
}

fn action(partition: &TopicPartition, choices: &SalvageChoices) -> String {
    let count = choices.transactions.len() as u64;
    let aborts = (count > 0).then(|| {
        let transactions = plural(count, "transaction", "transactions");
        format!(", and abort {transactions} whose outcome no file shows")
    });
    let drops = choices
        .drops_ambiguous
        .then_some(" without the batches that may not be its own");
    format!(
        "salvage {partition}{}{}",
        drops.unwrap_or_default(),
        aborts.unwrap_or_default()
    )
}
