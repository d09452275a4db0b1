//! The released way to apply a plan to the running cluster.

use std::sync::Arc;

use crate::client::Client;
use crate::engine::{Confirmed, LiveStore};
use crate::ops::admin::apply::{ApplyResult, FROM_DASHBOARD, MoveEnd, run};
use crate::ops::admin::route::Route;
use crate::ops::{Context, OpError};
use crate::plan::{AdminPlan, LivePlan};

/// A confirmed plan and everything that is needed to apply it.
pub struct LiveApply<'a> {
    /// The settings, with the host's policy and the state dir.
    pub context: &'a Context,
    /// A client of the cluster that the plan was made for.
    pub client: &'a Client,
    /// The full hash of `plan`.
    pub hash: &'a str,
    /// The plan to apply.
    pub plan: &'a LivePlan,
    /// How the operator confirmed the plan, for the policy and the audit log.
    pub confirmed: Confirmed,
    /// The arguments of the krescue command that makes the plan again.
    pub words: &'a str,
    /// The equivalent command for Kafka's own tools, for the audit log.
    pub line: &'a str,
}

impl LiveApply<'_> {
    /// Applies the plan.
    ///
    /// # Errors
    ///
    /// The plan was refused before any change, or the brokers failed. The audit log records failures and refusals by
    /// policy.
    pub async fn run(&self, end: MoveEnd<'_>) -> Result<ApplyResult, OpError> {
        let (hash, plan) = (self.hash.to_owned(), Arc::new(self.plan.clone()));
        let mut plan = AdminPlan::without_account(hash, plan);
        if let Some(dir) = &self.context.settings.state_dir {
            plan.loss = LiveStore::new(&dir.value).loss_of(self.hash, self.plan);
        }
        let words = (self.words != FROM_DASHBOARD).then_some(self.words);
        let gate = Route::new(self.context, self.client).gate(&plan, words);
        Ok(run(gate, self.confirmed, self.line, end).await?.result)
    }
}
