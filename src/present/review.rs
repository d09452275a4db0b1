//! The review of a plan: what an operator agrees to by applying it. Both front ends show this, for every kind of plan.
//! An *offline* plan changes a stopped broker's files, and an *admin* plan the running cluster. The *loss account*
//! lists the lost records. The class is the risk, from A (no data loss) to C (valid records are deleted).
//!
//! The command line prints [`PlanReview::rows`]. A dialog has less space, so it opens with [`PlanReview::brief`] and
//! keeps [`PlanReview::details`] behind a key.

use super::confirm::{Confirmation, class_label};
use super::facts::SupervisorOverview;
use super::plan_line::{PlanLine, Tone, line};
use super::{account, admin, offline};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminPlan, BackupFit, Class, PendingLimit, RecoveryPlan};

/// A plan with its loss account and its risk.
pub(crate) struct PlanReview<'a> {
    plan: ReviewedPlan<'a>,
    hash: &'a str,
    loss: &'a LossAccount,
    risk: Risk,
    /// Whether the plan removes the files of a deleted topic, whose records could otherwise still be saved.
    ends_deleted_topic: bool,
    /// The backup's size against each limit on the space for it. If it is empty, the review promises no undo.
    backup: &'a [BackupFit],
    /// A text about the plan's moves: how long they take, and how full they leave their destination.
    copy: Option<&'a str>,
}

#[derive(Clone, Copy)]
enum ReviewedPlan<'a> {
    Offline(&'a RecoveryPlan),
    Admin(&'a AdminPlan),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Risk {
    pub(crate) label: &'static str,
    pub(crate) tone: Tone,
    /// The class in the JSON output and in the host's policy.
    pub(super) class: Option<Class>,
    pub(super) explanation: Option<&'static str>,
    /// The line that names the checks which were not made, if only they keep krescue from promising no data loss.
    pub(super) not_checked: Option<PlanLine>,
}

/// The text that a plan dialog shows before its details are unfolded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BriefReview {
    pub(crate) title: String,
    pub(crate) risk: Risk,
    /// A few labelled lines: what the plan does, then what that loses.
    pub(crate) effect: Vec<PlanLine>,
    /// Unlabelled remarks below the effect.
    pub(crate) notes: Vec<PlanLine>,
    /// The heading of the folded details.
    pub(crate) fold: String,
}

/// What a dialog knows about the host and the request, beside the plan.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "facts about different kinds of plan")]
pub(crate) struct ReviewContext<'a> {
    pub(crate) host: &'a str,
    pub(crate) node_id: Option<i32>,
    pub(crate) supervisor: Option<&'a SupervisorOverview>,
    /// The title of the plan that this one undoes.
    pub(crate) undone_title: Option<&'a str>,
    /// Whether a cleanup deletes by retention limits that the operator chose, and not by the topics' own.
    pub(crate) tries_limits: bool,
    /// The retention limits that krescue will set on the topics once the broker is running again.
    pub(crate) later_limits: &'a [PendingLimit],
    /// Whether a change to the running cluster is meant to stay.
    pub(crate) is_lasting: bool,
}

impl<'a> PlanReview<'a> {
    pub(crate) fn of_offline(plan: &'a RecoveryPlan, hash: &'a str, loss: &'a LossAccount) -> Self {
        Self::new(ReviewedPlan::Offline(plan), hash, loss, offline::review::risk(plan, loss))
    }

    pub(crate) fn of_admin(plan: &'a AdminPlan) -> Self {
        Self::new(ReviewedPlan::Admin(plan), &plan.hash, &plan.loss, admin::review::risk(plan))
    }

    fn new(plan: ReviewedPlan<'a>, hash: &'a str, loss: &'a LossAccount, risk: Risk) -> Self {
        Self { plan, hash, loss, risk, ends_deleted_topic: false, backup: &[], copy: None }
    }

    /// Withdraws the promise that no record is lost, because those of a deleted topic can still be saved.
    pub(crate) fn note_deleted_topic(&mut self) {
        if self.risk.tone == Tone::Good {
            self.ends_deleted_topic = true;
            self.risk.label = class_label(Some(Class::B));
            self.risk.tone = Tone::Warn;
            self.risk.explanation = Some("The records of a deleted topic are not saved yet.");
        }
    }

    pub(crate) fn with_backup(self, backup: &'a [BackupFit]) -> Self {
        Self { backup, ..self }
    }

    pub(crate) fn with_copy(self, copy: Option<&'a str>) -> Self {
        Self { copy, ..self }
    }

    fn copy_line(&self) -> Option<PlanLine> {
        self.copy.map(|text| line("Copy", Tone::Plain, text))
    }

    pub(crate) fn risk(&self) -> &Risk {
        &self.risk
    }

    /// Returns the whole review as a table. With `lists_entries`, the loss has one row for each entry.
    pub(crate) fn rows(&self, lists_entries: bool) -> Vec<PlanLine> {
        let risk = line("Risk", self.risk.tone, self.risk.text());
        let mut loss = match self.plan {
            ReviewedPlan::Admin(_) if !lists_entries || self.loss.is_empty() => account::admin_lines(self.loss),
            ReviewedPlan::Offline(_) if !lists_entries && self.ends_deleted_topic => account::lines(self.loss),
            ReviewedPlan::Offline(plan) if !lists_entries => offline::review::loss_lines(plan, self.loss),
            _ => account::detail_lines(self.loss),
        };
        if !lists_entries {
            loss.extend(self.risk.not_checked.clone());
        }
        match self.plan {
            ReviewedPlan::Offline(plan) => {
                offline::review::rows(plan, risk, loss, self.backup).into_iter().chain(self.copy_line()).collect()
            }
            ReviewedPlan::Admin(plan) => admin::review::rows(plan, risk, loss),
        }
    }

    pub(crate) fn brief(&self, context: &ReviewContext<'_>) -> BriefReview {
        let risk = self.risk.clone();
        match self.plan {
            ReviewedPlan::Offline(plan) => {
                let mut brief = offline::review::brief(plan, self.loss, risk, self.backup, context);
                brief.effect.extend(self.copy_line());
                brief
            }
            ReviewedPlan::Admin(plan) => admin::review::brief(plan, risk, context),
        }
    }

    pub(crate) fn details(&self, context: &ReviewContext<'_>) -> Vec<PlanLine> {
        match self.plan {
            ReviewedPlan::Offline(plan) => offline::review::details(plan, self.hash, self.loss, self.backup, context),
            ReviewedPlan::Admin(plan) => admin::review::details(plan),
        }
    }

    pub(crate) fn confirmation(&self, host: &str) -> Confirmation {
        match self.plan {
            ReviewedPlan::Offline(plan) => Confirmation::of(plan, self.loss, host),
            ReviewedPlan::Admin(plan) => admin::review::confirmation(plan, host),
        }
    }

    /// Returns the warning that precedes the confirmation of a plan which loses data.
    pub(crate) fn warning(&self) -> Option<String> {
        let without_entries = || match self.plan {
            ReviewedPlan::Offline(_) => self.risk.text(),
            ReviewedPlan::Admin(_) => admin::LOSES_RECORDS.to_owned(),
        };
        (self.risk.class == Some(Class::C)).then(|| account::plan_warning(self.loss).unwrap_or_else(without_entries))
    }
}

impl Risk {
    fn text(&self) -> String {
        let class = self.class.map_or_else(String::new, |class| format!(" (class {class:?})"));
        let explanation = self.explanation.map_or_else(String::new, |text| format!(". {text}"));
        format!("{}{class}{explanation}", self.label)
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::plan::{AdminRequest, AdminTask, AdminTaskAction};

    fn election(class: Class) -> AdminPlan {
        let plan = AdminTask {
            cluster_id: None,
            request: AdminRequest::Elect(Vec::new()),
            action: AdminTaskAction::Elect { elections: Vec::new(), orders: Vec::new() },
            class,
            notes: Vec::new(),
        };
        AdminPlan::of_task(plan, LossAccount::default())
    }

    #[test]
    fn the_table_and_the_dialog_show_the_same_risk() {
        for (class, tone) in [(Class::A, Tone::Good), (Class::B, Tone::Warn), (Class::C, Tone::Danger)] {
            let plan = election(class);
            let review = PlanReview::of_admin(&plan);
            let row = review.rows(false).into_iter().find(|row| row.label == "Risk").unwrap();
            let badge = review.brief(&ReviewContext::default()).risk;
            assert_eq!((row.tone, badge.tone), (tone, tone));
            assert!(row.text.starts_with(badge.label), "{}", row.text);
        }
    }

    #[test]
    fn only_class_c_warns_and_it_does_so_even_without_an_entry_in_the_account() {
        let warns = |class| PlanReview::of_admin(&election(class)).warning().is_some();
        assert_eq!([Class::A, Class::B, Class::C].map(warns), [false, false, true]);
    }
}
