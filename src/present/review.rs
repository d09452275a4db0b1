//! The review of a plan: what an operator agrees to by applying it. Both front ends show this, for every kind of plan.
//! An *offline* plan changes a stopped broker's files, and an *admin* plan the running cluster. The *loss account*
//! lists the lost records. The class is the risk: A (no data loss), B (what Kafka would delete) or C (data loss).
//!
//! The command line prints [`PlanReview::rows`]. A dialog has less space, so it opens with [`PlanReview::brief`] and
//! keeps [`PlanReview::details`] behind a key.

use super::confirm::{Confirmation, class_label};
use super::facts::SupervisorOverview;
use super::plan_line::{PlanLine, Tone, line};
use super::{account, admin, offline};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminPlan, BackupFit, Class, PendingLimit, RecoveryPlan};

pub(crate) struct PlanReview<'a> {
    plan: ReviewedPlan<'a>,
    hash: &'a str,
    loss: &'a LossAccount,
    risk: Risk,
    /// Whether the plan removes the files of a deleted topic, whose records could otherwise still be saved.
    removes_deleted_topic: bool,
    /// The backup's size against each limit on the space for it. If it is empty, the review promises no undo.
    fits: &'a [BackupFit],
    /// A text about the plan's moves: how long they take, and how full they leave their destination.
    copy_text: Option<&'a str>,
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
    /// A line that names the skipped checks. It is set if they are the only reason not to promise "no data loss".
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
    pub(crate) details_heading: String,
}

/// What a dialog knows about the host and the request, beside the plan.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "facts about different kinds of plan")]
pub(crate) struct ReviewContext<'a> {
    pub(crate) host: &'a str,
    pub(crate) node_id: Option<i32>,
    pub(crate) supervisor: Option<&'a SupervisorOverview>,
    pub(crate) undone_title: Option<&'a str>,
    /// Whether a cleanup deletes by retention limits that the operator chose, and not by the topics' own.
    pub(crate) uses_chosen_limits: bool,
    /// The retention limits that krescue will set on the topics once the broker is running again.
    pub(crate) pending_limits: &'a [PendingLimit],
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
        Self { plan, hash, loss, risk, removes_deleted_topic: false, fits: &[], copy_text: None }
    }

    /// Notes that the plan removes a deleted topic's files, whose records could still be saved. A harmless plan
    /// (`Tone::Good`) is then shown with a warning and the label of class B, but its class stays the same.
    pub(crate) fn note_deleted_topic(&mut self) {
        if self.risk.tone == Tone::Good {
            self.removes_deleted_topic = true;
            self.risk.label = class_label(Some(Class::B));
            self.risk.tone = Tone::Warn;
            self.risk.explanation = Some("The records of a deleted topic are not saved yet.");
        }
    }

    pub(crate) fn with_backup_fits(self, fits: &'a [BackupFit]) -> Self {
        Self { fits, ..self }
    }

    pub(crate) fn with_copy_text(self, copy_text: Option<&'a str>) -> Self {
        Self { copy_text, ..self }
    }

    fn copy_line(&self) -> Option<PlanLine> {
        self.copy_text.map(|text| line("Copy", Tone::Plain, text))
    }

    pub(crate) fn risk(&self) -> &Risk {
        &self.risk
    }

    /// Returns the whole review as a table. With `lists_entries`, the loss has one row for each entry.
    pub(crate) fn rows(&self, lists_entries: bool) -> Vec<PlanLine> {
        let risk = line("Risk", self.risk.tone, self.risk.text());
        let mut loss = match self.plan {
            ReviewedPlan::Admin(_) if !lists_entries || self.loss.proves_no_loss() => account::admin_lines(self.loss),
            _ if lists_entries => account::detail_lines(self.loss),
            ReviewedPlan::Offline(plan) if !self.removes_deleted_topic => offline::review::loss_lines(plan, self.loss),
            // With a deleted topic, the summary comes without the "No record." line that `loss_lines` can add.
            _ => account::summary_lines(self.loss),
        };
        if !lists_entries {
            loss.extend(self.risk.not_checked.clone());
        }
        match self.plan {
            ReviewedPlan::Offline(plan) => {
                offline::review::rows(plan, risk, loss, self.fits).into_iter().chain(self.copy_line()).collect()
            }
            ReviewedPlan::Admin(plan) => admin::review::rows(plan, risk, loss),
        }
    }

    pub(crate) fn brief(&self, context: &ReviewContext<'_>) -> BriefReview {
        let risk = self.risk.clone();
        match self.plan {
            ReviewedPlan::Offline(plan) => {
                let mut brief = offline::review::brief(plan, self.loss, risk, self.fits, context);
                brief.effect.extend(self.copy_line());
                brief
            }
            ReviewedPlan::Admin(plan) => admin::review::brief(plan, risk, context),
        }
    }

    pub(crate) fn details(&self, context: &ReviewContext<'_>) -> Vec<PlanLine> {
        match self.plan {
            ReviewedPlan::Offline(plan) => offline::review::details(plan, self.hash, self.loss, self.fits, context),
            ReviewedPlan::Admin(plan) => admin::review::details(plan),
        }
    }

    pub(crate) fn confirmation(&self, host: &str) -> Confirmation {
        match self.plan {
            ReviewedPlan::Offline(plan) => Confirmation::of_offline(plan, self.loss, host),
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
