//! The facts about a plan for the running cluster that the plan itself does not hold.

use super::DialogsView;
use crate::plan::LivePlan;
use crate::plan::loss::LossAccount;

/// The loss account of a plan for the running cluster, and the gate's answer.
#[derive(Debug, Clone)]
pub struct AdminCheck {
    /// The hash of the plan.
    pub(crate) hash: String,
    pub(crate) loss: LossAccount,
    /// Why the gate refuses the plan.
    pub(crate) refusal: Option<String>,
}

impl DialogsView {
    /// Returns the loss account of a plan. Without a check, that is what the plan alone shows.
    pub(crate) fn admin_loss(&self, hash: &str, plan: &LivePlan) -> LossAccount {
        let check = self.admin_checks.get(hash);
        check.map_or_else(|| LossAccount::of_admin_plan(plan), |it| it.loss.clone())
    }
}
