//! What the plan dialog needs from the session. A change to the running cluster is *temporary*, an emergency setting
//! that the operator should restore later, or *lasting*, which means that it is meant to stay.

use std::sync::Arc;

use super::state::{CheckedChange, PlanDialog, TemporaryChange};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::retention::outcome::tries_limits;
use crate::dashboard::forms::route::limits;
use crate::dashboard::forms::state::DialogsView;
use crate::dashboard::state::State;
use crate::dashboard::state::world::ShownPlan;
use crate::plan::loss::LossAccount;
use crate::plan::{AdminChange, AdminPlan, BrokerResult, NothingFreed};
use crate::present::account;
use crate::present::admin::freeing::{self, Freeing};
use crate::present::admin::{OutcomeKind, ResultLine, change_text, result_lines};
use crate::present::review::ReviewContext;

impl State {
    /// Returns the plan of the dialog on top, if it changes the running cluster.
    pub(crate) fn shown_change(&self) -> Option<Arc<CheckedChange>> {
        self.view.plan_dialog()?.change.clone()
    }

    /// Returns the changes in effect that the operator should restore from this dashboard.
    pub(crate) fn emergency_settings(&self) -> impl Iterator<Item = &TemporaryChange> {
        self.world.changes.all.iter().filter(|change| {
            !change.plan.only_keeps_more()
                && self.world.changes.lasting.iter().all(|lasting| lasting.plan != change.plan)
                && !self.world.is_of_another_cluster(change)
        })
    }

    /// Checks whether `plan` may be applied as a lasting change. Restoring an emergency setting of its topic would undo it.
    pub(crate) fn may_last(&self, plan: &AdminPlan) -> bool {
        let is_free = |part: &AdminChange| {
            part.topic().is_some()
                && self.emergency_settings().all(|setting| setting.plan.keep_request() != part.keep_request())
        };
        plan.parts().iter().any(AdminChange::is_temporary) && plan.parts().iter().all(is_free)
    }

    /// Returns the changes in effect that were made together with `change`, including itself.
    pub(crate) fn made_with<'a>(&'a self, change: &'a AdminChange) -> &'a [AdminChange] {
        let parts = self.world.changes.combined.iter().find(|parts| parts.contains(change));
        parts.map_or(std::slice::from_ref(change), Vec::as_slice)
    }

    /// Checks whether `dialog` shows the result of a change that has yet to be kept or restored.
    pub(crate) fn may_keep(&self, dialog: &PlanDialog) -> bool {
        let Some(plan) = dialog.single_change() else { return false };
        matches!(dialog.outcome, Some(Ok(_)))
            && plan.is_temporary()
            && self.world.changes.lasting.iter().all(|lasting| lasting.plan != *plan)
    }

    /// Summarizes what a change has freed so far.
    pub(crate) fn freed_summary(&self, freeing: &Freeing) -> String {
        freeing::freed_summary(freeing, self.view.dialogs.results_of(freeing), self.now)
    }

    /// Returns the result of the plan in `dialog`, whose apply reported `done`.
    pub(crate) fn result_lines(
        &self,
        dialog: &PlanDialog,
        done: &[ResultLine],
    ) -> Vec<(OutcomeKind, &'static str, String)> {
        let (Some(checked), Some(plan)) = (&dialog.change, dialog.single_change()) else {
            return Vec::new();
        };
        let loss = &checked.plan.loss;
        let freeing = self.freeing(&dialog.hash);
        let mut brokers = freeing.map_or_else(Vec::new, |freeing| self.view.dialogs.results_of(freeing).to_vec());
        if freeing.is_some_and(|freeing| freeing.stays.is_none()) {
            // Omit the brokers that only wait for their next retention check, because the result shows a countdown for
            // them.
            brokers.retain(|broker| broker.pending.is_some() || broker.reason != Some(NothingFreed::CheckPending));
        }
        let freeing = freeing.map(|freeing| (freeing, brokers.as_slice()));
        let mut lines = vec![(OutcomeKind::Act, "Changed", change_text(plan))];
        if !loss.entries.is_empty() {
            lines.push((OutcomeKind::Act, "Records", account::brief_result_text(loss)));
        }
        let all = result_lines((plan, loss), done, freeing, self.now);
        lines.extend(all.into_iter().filter(|line| line.0 != OutcomeKind::Act));
        lines
    }

    /// Returns the loss account of the plan on screen.
    pub(crate) fn plan_loss(&self) -> Option<LossAccount> {
        match (self.view.top()?, &self.world.plan) {
            (Overlay::Plan(dialog), Some(shown)) if shown.hash == dialog.hash => {
                Some(self.view.dialogs.facts_of(shown).loss.clone())
            }
            _ => Some(self.shown_change()?.plan.loss.clone()),
        }
    }

    /// Returns what this session adds to the review of any plan.
    pub(crate) fn review_context(&self) -> ReviewContext<'_> {
        let broker = self.world.broker.as_ref();
        ReviewContext {
            host: &self.setup.host,
            node_id: broker.and_then(|broker| broker.node_id),
            supervisor: broker.and_then(|broker| broker.supervisor.as_ref()),
            is_lasting: self.view.dialogs.is_lasting,
            ..ReviewContext::default()
        }
    }

    pub(crate) fn offline_review_context(&self, shown: &ShownPlan) -> ReviewContext<'_> {
        let undone = shown.plan.undoes.as_ref().and_then(|hash| self.view.dialogs.applied_titles.get(hash));
        ReviewContext {
            undone_title: undone.map(String::as_str),
            tries_limits: tries_limits(shown),
            later_limits: limits::of_plan(self).filter(|wanted| wanted.is_sent).map_or(&[], |wanted| &wanted.limits),
            ..self.review_context()
        }
    }
}

impl DialogsView {
    pub(crate) fn results_of(&self, freeing: &Freeing) -> &[BrokerResult] {
        self.broker_results.get(&freeing.hash).map_or(&[], Vec::as_slice)
    }
}
