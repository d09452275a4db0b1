//! The salvage of one partition as a next step, where a recovery cannot use it.

use std::collections::BTreeSet;

use super::{Advisor, Proposal, Step};
use crate::engine::{DraftPlan, PlanHandle};
use crate::ops::OpError;
use crate::ops::offline::prepare::{Observer, Planner, Purpose};
use crate::ops::offline::request::Request;
use crate::ops::offline::salvage::refusals;
use crate::plan::loss::Count;
use crate::plan::salvage::choices::SalvageChoices;
use crate::plan::salvage::{TransactionOutcome, count};
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan};
use crate::present::offline::options::Repair;
use crate::present::text::plural;
use crate::terms::{Offset, TopicPartition};

/// Collects what a refused salvage asks the operator.
struct Questions<'a> {
    progress: &'a mut dyn Observer,
    /// The first offsets of the transactions whose outcome no file shows.
    transactions: BTreeSet<Offset>,
    /// The number of ranges with ambiguous batches.
    ambiguous: usize,
}

impl Observer for Questions<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.progress.follow(handle)
    }

    fn on_scanned(&mut self, plan: &RecoveryPlan) -> Result<(), OpError> {
        let all = || plan.partitions().flat_map(refusals);
        self.transactions = all().filter_map(|finding| finding.offset).collect();
        self.ambiguous = all().filter(|finding| finding.position.is_some()).count();
        Ok(())
    }
}

impl Advisor<'_> {
    /// Returns the first salvage among `partitions` that works, or else what the first refused one needs.
    pub(crate) fn first_salvage(&mut self, partitions: impl Iterator<Item = TopicPartition>) -> Option<Proposal> {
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

    /// Returns a salvage with `choices` and the decisions that it needs, and what it does, if it keeps more of `scanned`
    /// than `best`.
    ///
    /// It aborts each transaction whose outcome is unknown. That delivers no aborted record, and a truncation would
    /// not commit the transaction either. It keeps ambiguous batches, and drops only those that overlap others.
    pub(super) fn decided_salvage(
        &mut self,
        (scanned, partition): (&PartitionPlan, &TopicPartition),
        best: Option<&Repair>,
        mut choices: SalvageChoices,
    ) -> Option<(Step, String)> {
        let mut undecided = 0;
        let (step, plan) = loop {
            let step = self.salvage_step(partition, choices.clone());
            let mut questions = Questions { progress: &mut self.observer, transactions: BTreeSet::new(), ambiguous: 0 };
            let mut planner = Planner {
                context: &step.context,
                host: self.host,
                purpose: Purpose::Trial,
                earlier: None,
                observer: &mut questions,
            };
            if let Ok(draft) = planner.plan(&step.request) {
                break (step, draft?.made.plan);
            }
            // The batches come first, because they can hold the markers.
            if questions.ambiguous > 0 && !choices.drops_ambiguous {
                choices.drops_ambiguous = choices.keeps_ambiguous;
                choices.keeps_ambiguous = questions.ambiguous != undecided;
                undecided = questions.ambiguous;
                continue;
            }
            // One decision can show that the producer's next transaction needs one too.
            let decided = choices.transactions.len();
            let open = questions.transactions.into_iter();
            let aborts = open.map(|first| (first, TransactionOutcome::Abort));
            choices.transactions.extend(aborts);
            if choices.transactions.len() == decided {
                return None;
            }
        };
        let mut logs = plan.partitions();
        let (end, salvage) = logs.find_map(|log| Some((log.log_end_offset?, log.verdict.salvage()?)))?;
        let keeps_more = best.is_none_or(|best| {
            let counted = match best.lost() {
                Count::Exact(records) | Count::AtLeast(records) | Count::AtMost(records) => records,
                Count::Unknown => 0,
            };
            // Only the salvage knows where the log ended.
            let cut = scanned.log_end_offset.filter(|offset| best.decision == OnLoss::LikeKafka && *offset < end);
            let truncated = cut.map_or(0, |offset| end.0.abs_diff(offset.0));
            // The records of an undecided transaction get no COMMIT either way.
            count(&salvage.lost_offsets()) < counted.max(truncated)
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
    let decided = choices.transactions.len() as u64;
    let aborts = (decided > 0).then(|| {
        let transactions = plural(decided, "transaction", "transactions");
        format!(", and abort {transactions} whose outcome no file shows")
    });
    let batches = match (choices.keeps_ambiguous, choices.drops_ambiguous) {
        (true, true) => " with the ambiguous batches that overlap no others",
        (true, false) => " with the batches that may not be its own",
        (false, true) => " without the batches whose offsets overlap",
        (false, false) => "",
    };
    format!("salvage {partition}{batches}{}", aborts.unwrap_or_default())
}
