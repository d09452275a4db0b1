//! The state of the recovery form, in which the operator chooses a repair for each damaged partition. The form also
//! serves as the dialog that waits for a scan or for a plan.

use crate::plan::OnLoss;
use crate::present::offline::repair_options::{PartitionRepairs, RepairOption};
use crate::terms::TopicPartition;

#[derive(Debug, Clone, Default)]
pub(crate) struct RecoverForm {
    pub(crate) stage: RecoverStage,
    /// The dir name of the partition whose options are shown first.
    pub(crate) first_partition: Option<String>,
    pub(crate) after_check: AfterCheck,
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
    pub(crate) fn selected_if_available(&self) -> Option<&RepairOption> {
        self.repairs.options.get(self.selected).filter(|repair| repair.outcome.is_ok())
    }

    /// Returns the selected repair, or the best one if that is not available; `None` if the decision is postponed.
    pub(crate) fn decision(&self) -> Option<(TopicPartition, OnLoss)> {
        let option = self.selected_if_available().or(self.repairs.best())?.decision;
        (option != OnLoss::Ask).then(|| (self.repairs.partition.clone(), option))
    }
}

/// What replaces a form in [`RecoverStage::Scanning`], once krescue's automatic check of the broker has a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum AfterCheck {
    /// The form stays open, and then shows the repairs.
    #[default]
    Stay,
    /// The action that the check recommends next, such as a cleanup.
    OpenStep,
    /// The list of all steps to a serving broker if there are several, and else the only one.
    OpenRoute,
}
