//! What the plan dialog needs from the session. A change to the running cluster is *temporary*, an emergency setting
//! that the operator should restore later, or *lasting*, which means that it is meant to stay.

use std::sync::Arc;

use super::state::{CheckedAdminPlan, PlanDialog, RestorableChange};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::retention::outcome::deletes_by_typed_limits;
use crate::dashboard::forms::route::limits;
use crate::dashboard::forms::state::DialogsState;
use crate::dashboard::state::State;
use crate::dashboard::state::world::CurrentPlan;
use crate::plan::loss::LossAccount;
use crate::plan::{AdminChange, AdminPlan, BrokerResult, NothingFreed};
use crate::present::account;
use crate::present::admin::freeing::{self, Freeing};
use crate::present::admin::{OutcomeKind, ResultLine, change_text, result_lines};
use crate::present::review::ReviewContext;

impl State {
    /// Returns the plan of the dialog on top, if it changes the running cluster.
    pub(crate) fn admin_plan_on_screen(&self) -> Option<Arc<CheckedAdminPlan>> {
        self.view.plan_dialog()?.admin_plan.clone()
    }

    /// Returns the changes in effect that the operator should restore from this dashboard. One that only raises limits
    /// is left out, because restoring it would delete records.
    pub(crate) fn emergency_settings(&self) -> impl Iterator<Item = &RestorableChange> {
        self.world.active_changes.all.iter().filter(|change| {
            !change.plan.only_keeps_more()
                && self.world.active_changes.lasting.iter().all(|lasting| lasting.plan != change.plan)
                && !self.world.is_of_another_cluster(change)
        })
    }

    /// Checks whether `plan` may be lasting. It may not if restoring an emergency setting of its topic would undo it.
    /// Two changes of one topic have the same `keep_request`.
    pub(crate) fn can_be_lasting(&self, plan: &AdminPlan) -> bool {
        let has_no_emergency_setting = |part: &AdminChange| {
            part.topic().is_some()
                && self.emergency_settings().all(|setting| setting.plan.keep_request() != part.keep_request())
        };
        plan.parts().iter().any(AdminChange::is_temporary) && plan.parts().iter().all(has_no_emergency_setting)
    }

    /// Returns the changes in effect that were made together with `change`, including itself.
    pub(crate) fn changes_made_with<'a>(&'a self, change: &'a AdminChange) -> &'a [AdminChange] {
        let parts = self.world.active_changes.multi_topic_plans.iter().find(|parts| parts.contains(change));
        parts.map_or(std::slice::from_ref(change), Vec::as_slice)
    }

    /// Checks whether `dialog` shows the result of a change that has yet to be kept or restored.
    pub(crate) fn can_keep_change(&self, dialog: &PlanDialog) -> bool {
        let Some(plan) = dialog.single_change() else { return false };
        matches!(dialog.outcome, Some(Ok(_)))
            && plan.is_temporary()
            && self.world.active_changes.lasting.iter().all(|lasting| lasting.plan != *plan)
    }

    pub(crate) fn freed_summary(&self, freeing: &Freeing) -> String {
        freeing::freed_summary(freeing, self.view.dialogs.broker_results_of(freeing), self.now)
    }

    /// Returns the kind, the label and the text of each result line. `done` is what the apply has reported.
    pub(crate) fn result_lines(
        &self,
        dialog: &PlanDialog,
        done: &[ResultLine],
    ) -> Vec<(OutcomeKind, &'static str, String)> {
        let (Some(checked), Some(plan)) = (&dialog.admin_plan, dialog.single_change()) else {
            return Vec::new();
        };
        let loss = &checked.plan.loss;
        let freeing = self.freed_space_of(&dialog.hash);
        let mut brokers =
            freeing.map_or_else(Vec::new, |freeing| self.view.dialogs.broker_results_of(freeing).to_vec());
        let is_still_deleting = freeing.is_some_and(|freeing| freeing.remain_reasons.is_none());
        if is_still_deleting {
            // The result shows a countdown for the brokers that only wait for their next retention check.
            brokers.retain(|broker| broker.pending.is_some() || broker.reason != Some(NothingFreed::CheckPending));
        }
        let freeing = freeing.map(|freeing| (freeing, brokers.as_slice()));
        let mut lines = vec![(OutcomeKind::Change, "Changed", change_text(plan))];
        if !loss.entries.is_empty() {
            lines.push((OutcomeKind::Change, "Records", account::brief_result_text(loss)));
        }
        let reported = result_lines((plan, loss), done, freeing, self.now);
        lines.extend(reported.into_iter().filter(|(kind, ..)| *kind != OutcomeKind::Change));
        lines
    }

    pub(crate) fn plan_loss(&self) -> Option<LossAccount> {
        match (self.view.top_overlay()?, &self.world.plan) {
            (Overlay::Plan(dialog), Some(shown)) if shown.hash == dialog.hash => {
                Some(self.view.dialogs.facts_of(shown).loss.clone())
            }
            _ => Some(self.admin_plan_on_screen()?.plan.loss.clone()),
        }
    }

    /// Returns what this session adds to the review of any plan.
    pub(crate) fn review_context(&self) -> ReviewContext<'_> {
        let broker = self.world.broker.as_ref();
        ReviewContext {
            host: &self.setup.host_name,
            node_id: broker.and_then(|broker| broker.node_id),
            supervisor: broker.and_then(|broker| broker.supervisor.as_ref()),
            is_lasting: self.view.dialogs.is_lasting,
            ..ReviewContext::default()
        }
    }

    pub(crate) fn offline_review_context(&self, shown: &CurrentPlan) -> ReviewContext<'_> {
        let undone = shown.plan.undoes.as_ref().and_then(|hash| self.view.dialogs.applied_titles.get(hash));
        ReviewContext {
            undone_title: undone.map(String::as_str),
            uses_chosen_limits: deletes_by_typed_limits(shown),
            pending_limits: limits::typed_for_plan(self)
                .filter(|typed| typed.is_set_after_start)
                .map_or(&[], |typed| &typed.limits),
            ..self.review_context()
        }
    }
}

impl DialogsState {
    pub(crate) fn broker_results_of(&self, freeing: &Freeing) -> &[BrokerResult] {
        self.broker_results.get(&freeing.hash).map_or(&[], Vec::as_slice)
    }
}
