//! What worker threads have worked out for the screen: the next step, the facts of a plan, and why a plan is refused.
//!
//! The *next step* is the action that krescue recommends and that `R` opens. The *route* lists all steps to a serving
//! broker. The *gate* checks a plan's preconditions, and a *loss account* lists the records that a plan deletes.

use std::sync::Arc;

use crate::plan::loss::{Holders, LossAccount, LossOutlook, Unchecked};
use crate::plan::{BackupFit, RecoveryPlan};
use crate::present::offline::repair_options::PartitionRepairs;
use crate::route::Planned;
use crate::route::next_step::NextStep;
use crate::route::outline::Outline;
use crate::terms::Timestamp;

/// The next step for the whole broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct BrokerAdvice {
    pub(crate) step: NextStep,
    /// The route whose first step is `step`.
    pub(crate) outline: Option<Arc<Outline>>,
    /// What the step is about, unless it is the step of a running broker's health.
    pub(crate) planned: Planned,
    /// Whether its key opens a plan or a question.
    pub(crate) can_open: bool,
    /// The options of each damaged partition.
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// Whether the step is a recovery, which takes its decisions from `repairs`.
    pub(crate) is_recovery: bool,
    pub(crate) at: Timestamp,
}

impl BrokerAdvice {
    /// Returns the step if its key opens a plan or a question.
    pub(crate) fn opens(&self) -> Option<&NextStep> {
        self.can_open.then_some(&self.step)
    }
}

/// Why a plan cannot be made or applied, and the step that resolves the refusal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refused {
    /// The cause in full sentences, with the next step if that is outside krescue.
    pub(crate) cause: String,
    /// The step that resolves the refusal, if the dashboard can open it.
    pub(crate) step: Option<NextStep>,
}

impl Refused {
    pub(crate) fn text(&self) -> String {
        match self.step.as_ref().and_then(NextStep::action) {
            Some(action) => format!("{} Press R to {action}.", self.cause),
            None => self.cause.clone(),
        }
    }
}

/// What is known about a plan beside the plan itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanFacts {
    pub(crate) hash: String,
    pub(crate) loss: LossAccount,
    /// The evidence that the backup fits.
    pub(crate) backup: Vec<BackupFit>,
    /// The duration of its moves, and the usage of their destination.
    pub(crate) copy: Option<String>,
    /// The gate's answer; `None` if the gate was not asked.
    pub(crate) gate: Option<Result<(), Refused>>,
    /// The arguments after `krescue` that make the plan, if its request is known.
    pub(crate) arguments: Option<Vec<String>>,
}

impl PlanFacts {
    /// Returns the facts of a plan that the gate was not asked about.
    pub(crate) fn of_loss(hash: &str, loss: LossAccount) -> Self {
        Self { hash: hash.to_owned(), loss, backup: Vec::new(), copy: None, gate: None, arguments: None }
    }

    /// Returns the facts that follow from the plan alone. The leaders and the retention count as unchecked.
    pub(crate) fn of_plan(hash: &str, plan: &RecoveryPlan) -> Self {
        let mut loss = LossAccount::of_plan(plan, LossOutlook::AfterPlan, &|_| Holders::default());
        loss.unchecked.extend([Unchecked::Leader, Unchecked::Retention]);
        Self::of_loss(hash, loss)
    }

    pub(crate) fn refusal(&self) -> Option<&Refused> {
        self.gate.as_ref()?.as_ref().err()
    }
}
