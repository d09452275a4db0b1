//! What worker threads have worked out for the screen: the next step, the facts of a plan, and why a plan is refused.
//!
//! The *next step* is the action that krescue recommends and that `R` opens. The *route* lists all steps to a serving
//! broker. The *gate* checks a plan's preconditions, and a *loss account* lists the records that a plan deletes.

use std::sync::Arc;

use crate::plan::loss::{LossAccount, LossOutlook, ReplicaHolders, Unchecked};
use crate::plan::{BackupFit, RecoveryPlan};
use crate::present::offline::repair_options::PartitionRepairs;
use crate::route::StepPurpose;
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
    /// What the route's first planned step is for. It decides whether a running broker's health advice goes first.
    pub(crate) first_step_purpose: StepPurpose,
    /// Whether `R` opens a plan or a question for the step.
    pub(crate) can_open: bool,
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// Whether the step is a recovery, which takes its decisions from `repairs`.
    pub(crate) is_recovery: bool,
    pub(crate) at: Timestamp,
}

impl BrokerAdvice {
    pub(crate) fn step_to_open(&self) -> Option<&NextStep> {
        self.can_open.then_some(&self.step)
    }
}

/// Why a plan cannot be made or applied, and the step that resolves the refusal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanRefusal {
    /// The cause in full sentences, with the next step if that is outside krescue.
    pub(crate) cause: String,
    /// The step that resolves the refusal, if the dashboard can open it.
    pub(crate) step: Option<NextStep>,
}

impl PlanRefusal {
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
    /// The evidence that the quarantine has space for the plan's backup.
    pub(crate) backup_fits: Vec<BackupFit>,
    /// A text on how long the plan's moves take, and how full their destination gets.
    pub(crate) move_text: Option<String>,
    /// The gate's answer; `None` if the gate was not asked.
    pub(crate) gate_result: Option<Result<(), PlanRefusal>>,
    /// The arguments after `krescue` that make the plan, if its request is known.
    pub(crate) arguments: Option<Vec<String>>,
}

impl PlanFacts {
    /// Returns the facts of a plan that the gate was not asked about.
    pub(crate) fn of_loss(hash: &str, loss: LossAccount) -> Self {
        Self {
            hash: hash.to_owned(),
            loss,
            backup_fits: Vec::new(),
            move_text: None,
            gate_result: None,
            arguments: None,
        }
    }

    /// Returns the facts that follow from the plan alone. The leaders and the retention count as unchecked. No replica
    /// is known to hold a copy.
    pub(crate) fn of_plan(hash: &str, plan: &RecoveryPlan) -> Self {
        let mut loss = LossAccount::of_plan(plan, LossOutlook::AfterPlan, &|_| ReplicaHolders::default());
        loss.unchecked.extend([Unchecked::Leader, Unchecked::Retention]);
        Self::of_loss(hash, loss)
    }

    pub(crate) fn refusal(&self) -> Option<&PlanRefusal> {
        self.gate_result.as_ref()?.as_ref().err()
    }
}
