//! Prints what the making of a plan shows before the plan itself.

use super::PlanRun;
use crate::cli::command::balance::write_balance;
use crate::cli::command::cleanup;
use crate::cli::command::metadata::write_nodes;
use crate::cli::planning::follow;
use crate::engine::{CleanupDraft, DraftPlan, PlanHandle};
use crate::host::Host;
use crate::ops::OpError;
use crate::ops::cleanup::CleanupInspection;
use crate::ops::offline::prepare::Observer;
use crate::ops::offline::salvage::refusals;
use crate::plan::RecoveryPlan;
use crate::plan::metadata::NodeFacts;
use crate::present::balance::BalanceReport;

pub(super) struct Printer<'a, 'run> {
    run: &'a mut PlanRun<'run>,
    host: &'a Host,
    /// The report of a balance, which also says why it needs no move.
    pub(super) balance: Option<BalanceReport>,
}

impl<'a, 'run> Printer<'a, 'run> {
    pub(super) fn new(run: &'a mut PlanRun<'run>, host: &'a Host) -> Self {
        Self { run, host, balance: None }
    }
}

impl Observer for Printer<'_, '_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        follow(handle, |line| self.run.progress_line(line))
    }

    /// Prints each reason for refusing a salvage as a finding, so that a script can answer it.
    fn on_scanned(&mut self, plan: &RecoveryPlan) -> Result<(), OpError> {
        if !self.run.json {
            return Ok(());
        }
        self.run.with_report(|report| {
            for dir in &plan.log_dirs {
                for log in &dir.partitions {
                    refusals(log).try_for_each(|it| report.finding(Some(&dir.path), Some(log), it))?;
                }
            }
            Ok(())
        })
    }

    fn on_cleanup(&mut self, read: &CleanupInspection, made: &CleanupDraft) -> Result<(), OpError> {
        cleanup::report(self.run, self.host, read, made)
    }

    fn on_balance(&mut self, report: &BalanceReport) -> Result<(), OpError> {
        self.balance = Some(report.clone());
        Ok(write_balance(self.run.out, report, self.run.json)?)
    }

    fn on_nodes(&mut self, nodes: &[&NodeFacts]) -> Result<(), OpError> {
        Ok(write_nodes(self.run.out, nodes, self.run.json)?)
    }
}
