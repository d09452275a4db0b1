//! The facts about a plan for the running cluster that the plan itself does not hold.

use std::sync::Arc;

use super::DialogsView;
use crate::app::state::{LiveDialog, Overlay, State, TemporaryChange};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminPlan, BrokerResult, LivePlan, NothingFreed};
use crate::present::account::brief;
use crate::present::admin::freeing::Freeing;
use crate::present::admin::report::change_text;
use crate::present::admin::{OutcomeKind, freed, result_lines};

/// A plan for the running cluster, with the gate's answer.
#[derive(Debug)]
pub(crate) struct CheckedPlan {
    pub(crate) plan: AdminPlan,
    /// The shell command that does the same.
    pub(crate) command: String,
    /// Why the gate refuses the plan.
    pub(crate) refusal: Option<String>,
}

/// The changes to the running cluster whose old values are saved.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ActiveChanges {
    pub(crate) all: Vec<TemporaryChange>,
    /// Those that are meant to stay.
    pub(crate) lasting: Vec<TemporaryChange>,
    /// The changes in effect of each plan for several topics.
    pub(crate) combined: Vec<Vec<LivePlan>>,
}

impl State {
    /// Returns the plan of the dialog on top, if it changes the running cluster.
    pub(crate) fn shown_change(&self) -> Option<Arc<CheckedPlan>> {
        let hash = match self.view.top()? {
            Overlay::Live(dialog) => &dialog.hash,
            Overlay::Plan(dialog) => &dialog.hash,
            _ => return None,
        };
        self.view.dialogs.checked_plans.get(hash).cloned()
    }

    /// Returns the changes in effect that the operator should restore from this dashboard.
    pub(crate) fn emergency_settings(&self) -> impl Iterator<Item = &TemporaryChange> {
        self.world.in_force.iter().filter(|it| {
            !it.plan.only_keeps_more()
                && self.view.dialogs.lasting.iter().all(|lasting| lasting.plan != it.plan)
                && !self.world.is_of_another_cluster(it)
        })
    }

    /// Checks whether `plan` may be applied as a lasting change. Restoring an emergency setting of its topic would undo it.
    pub(crate) fn may_last(&self, plan: &AdminPlan) -> bool {
        let is_free = |part: &LivePlan| {
            part.topic().is_some() && self.emergency_settings().all(|it| it.plan.keep_request() != part.keep_request())
        };
        plan.parts().iter().any(LivePlan::is_temporary) && plan.parts().iter().all(is_free)
    }

    /// Returns the changes in effect that were made together with `change`, including itself.
    pub(crate) fn made_with<'a>(&'a self, change: &'a LivePlan) -> &'a [LivePlan] {
        let parts = self.view.dialogs.combined.iter().find(|it| it.contains(change));
        parts.map_or(std::slice::from_ref(change), Vec::as_slice)
    }

    /// Checks whether `dialog` shows the result of a change that has yet to be kept or restored.
    pub(crate) fn may_keep(&self, dialog: &LiveDialog) -> bool {
        matches!(dialog.outcome, Some(Ok(_)))
            && dialog.plan.is_temporary()
            && self.view.dialogs.lasting.iter().all(|lasting| lasting.plan != *dialog.plan)
    }

    /// Summarizes what a change has freed so far.
    pub(crate) fn freed_summary(&self, freeing: &Freeing) -> String {
        freed::summary(freeing, &self.view.dialogs.results_of(freeing), self.now)
    }

    /// Returns the result of the plan in `dialog`, whose apply reported `done`.
    pub(crate) fn result_lines(
        &self,
        dialog: &LiveDialog,
        done: &[String],
    ) -> Vec<(OutcomeKind, &'static str, String)> {
        let (dialogs, freeing) = (&self.view.dialogs, self.freeing(&dialog.hash));
        let checked = dialogs.checked_plans.get(&dialog.hash);
        let loss = checked.map_or_else(|| LossAccount::of_admin_plan(&dialog.plan), |it| it.plan.loss.clone());
        let mut brokers = freeing.map_or_else(Vec::new, |it| dialogs.results_of(it));
        if freeing.is_some_and(|it| it.stays.is_none()) {
            // The countdown stands for these brokers.
            brokers.retain(|it| it.pending.is_some() || it.reason != Some(NothingFreed::CheckPending));
        }
        let freeing = freeing.map(|it| (it, brokers.as_slice()));
        let mut lines = vec![(OutcomeKind::Act, "Changed", change_text(&dialog.plan))];
        if !loss.entries.is_empty() {
            lines.push((OutcomeKind::Act, "Records", brief::result_text(&loss)));
        }
        let all = result_lines((&dialog.plan, &loss), done, freeing, self.now);
        lines.extend(all.into_iter().filter(|it| it.0 != OutcomeKind::Act));
        lines
    }
}

impl DialogsView {
    /// Returns the result of each broker. Without a report, that is what the last sample alone shows.
    pub(crate) fn results_of(&self, freeing: &Freeing) -> Vec<BrokerResult> {
        let reported = self.broker_results.get(&freeing.hash).cloned();
        reported.unwrap_or_else(|| BrokerResult::all(&freeing.so_far))
    }
}
