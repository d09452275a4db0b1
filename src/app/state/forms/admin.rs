//! The facts about a plan for the running cluster that the plan itself does not hold.

use super::DialogsView;
use crate::app::plan_text::live::change_text;
use crate::app::state::{LiveDialog, State};
use crate::plan::loss::LossAccount;
use crate::plan::{BrokerResult, ClusterPlan, ClusterRequest, LivePlan};
use crate::present::account::brief;
use crate::present::admin::freeing::Freeing;
use crate::present::admin::{OutcomeKind, freed, result_lines};

/// The loss account of a plan for the running cluster, and the gate's answer.
#[derive(Debug, Clone)]
pub struct AdminCheck {
    /// The hash of the plan.
    pub(crate) hash: String,
    pub(crate) loss: LossAccount,
    /// Why the gate refuses the plan.
    pub(crate) refusal: Option<String>,
}

/// A requested election.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterChange(pub(crate) ClusterRequest);

/// The plan of a [`ClusterChange`], with its loss account and the gate's answer.
#[derive(Debug, Clone)]
pub struct ClusterReview {
    pub(crate) hash: String,
    pub(crate) plan: ClusterPlan,
    pub(crate) loss: LossAccount,
    /// The shell command that makes the same plan.
    pub(crate) command: String,
    /// Why the gate refuses the plan.
    pub(crate) refusal: Option<String>,
}

/// What a change has done on each broker.
#[derive(Debug, Clone)]
pub struct BrokerResults {
    /// The hash of the plan.
    pub(crate) hash: String,
    pub(crate) brokers: Vec<BrokerResult>,
}

impl State {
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
        let loss = dialogs.admin_loss(&dialog.hash, &dialog.plan);
        let brokers = freeing.map_or_else(Vec::new, |it| dialogs.results_of(it));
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

    /// Returns the loss account of a plan. Without a check, that is what the plan alone shows.
    pub(crate) fn admin_loss(&self, hash: &str, plan: &LivePlan) -> LossAccount {
        let check = self.admin_checks.get(hash);
        check.map_or_else(|| LossAccount::of_admin_plan(plan), |it| it.loss.clone())
    }
}
