//! The state of the recovery form, in which the operator chooses a repair for each damaged partition.

use crate::plan::OnLoss;
use crate::present::offline::repair_options::{PartitionRepairs, RepairOption};
use crate::terms::TopicPartition;

#[derive(Debug, Clone, Default)]
pub(crate) struct RecoverForm {
    pub(crate) step: RecoverStage,
    /// The partition whose options are shown first.
    pub(crate) first: Option<String>,
    pub(crate) follows: Follows,
    pub(crate) choices: Vec<RepairChoice>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum RecoverStage {
    /// The scan of the host is not complete.
    #[default]
    Scanning,
    /// The repair options are being planned.
    Comparing,
    /// The options of this entry of [`RecoverForm::choices`] are shown.
    Choosing(usize),
    /// The plan is being made.
    Planning,
}

/// A damaged partition, and the index of its selected option.
#[derive(Debug, Clone)]
pub(crate) struct RepairChoice {
    pub(crate) repairs: PartitionRepairs,
    pub(crate) selected: usize,
}

impl RepairChoice {
    pub(crate) fn available(&self) -> Option<&RepairOption> {
        let selected = self.repairs.options.get(self.selected);
        selected.filter(|repair| repair.outcome.is_ok())
    }

    /// Returns the decision to plan; `None` if it is postponed.
    pub(crate) fn decision(&self) -> Option<(TopicPartition, OnLoss)> {
        let option = self.available().or(self.repairs.best())?.decision;
        (option != OnLoss::Ask).then(|| (self.repairs.partition.clone(), option))
    }
}

/// What replaces the waiting form, once the automatic check has chosen the next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Follows {
    #[default]
    Nothing,
    Step,
    /// The list of all steps to a serving broker if there are several, and else the only step.
    Route,
}
