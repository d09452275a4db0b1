//! The content of the plan dialog, for a plan that changes this broker's files (*offline*) or the running cluster.
//!
//! It also lists the changes to the running cluster whose old values can still be restored.

use std::sync::Arc;

use crate::dashboard::kit::ConfirmPrompt;
use crate::plan::{AdminAction, AdminChange, AdminPlan};
use crate::present::admin::ResultLine;
use crate::present::confirm::Confirmation;
use crate::present::plan_line::PlanLine;
use crate::present::review::{BriefReview, PlanReview, ReviewContext};
use crate::terms::Timestamp;

/// The text of the open plan, and what the operator has unfolded or enabled in its dialog.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct PlanDialogContent {
    pub(crate) brief: BriefReview,
    pub(crate) details: Arc<[PlanLine]>,
    pub(crate) command: String,
    pub(crate) confirmation: Confirmation,
    /// Whether the plan is a recovery, whose effect on the next startup can be chosen.
    pub(crate) is_recovery: bool,
    pub(crate) details_fold: DetailsFold,
    /// How write mode was enabled, if that happened in this dialog.
    pub(crate) write_enabled_by: Option<WriteEnabledBy>,
    /// Whether the last attempt to go on was refused only because the session is read-only.
    pub(crate) lacks_only_write_mode: bool,
}

/// Whether `d` has unfolded the details. They appear below the *effect*, which is the plan's summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DetailsFold {
    Folded,
    BelowEffect,
    /// The details take the place of the effect, because they begin with it in full.
    InsteadOfEffect,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteEnabledBy {
    /// `w` enables write mode for one confirmation.
    Key,
    /// `:write` enables it until the dialog closes.
    Command,
}

impl PlanDialogContent {
    pub(crate) fn new(review: &PlanReview<'_>, context: &ReviewContext<'_>, command: String) -> Self {
        Self {
            brief: review.brief(context),
            details: review.details(context).into(),
            command,
            confirmation: review.confirmation(context.host),
            is_recovery: false,
            details_fold: DetailsFold::Folded,
            write_enabled_by: None,
            lacks_only_write_mode: false,
        }
    }

    /// Returns the lines of the effect that are shown above the details.
    pub(crate) fn effect(&self) -> &[PlanLine] {
        match self.details_fold {
            DetailsFold::Folded | DetailsFold::BelowEffect => &self.brief.effect,
            DetailsFold::InsteadOfEffect => &[],
        }
    }

    /// Returns the number of paragraphs of the effect and the notes.
    pub(crate) fn summary_len(&self) -> usize {
        self.effect().len() + self.brief.notes.len()
    }

    pub(crate) fn scroll_len(&self) -> usize {
        let unfolded = if self.details_fold == DetailsFold::Folded { 0 } else { self.details.len() };
        // A blank line and the heading of the details come between them.
        self.summary_len() + 2 + unfolded
    }
}

/// The dialog of an offline plan, or of a plan for the running cluster.
#[derive(Debug, Clone)]
pub(crate) struct PlanDialog {
    /// The hash of the plan that is shown. No other plan can be confirmed here.
    pub(crate) hash: String,
    /// The plan, if it changes the running cluster.
    pub(crate) admin_plan: Option<Arc<CheckedAdminPlan>>,
    /// The first line shown.
    pub(crate) scroll: usize,
    pub(crate) prompt: Option<ConfirmPrompt>,
    /// Why the plan cannot be applied now.
    pub(crate) refusal: Option<String>,
    /// Whether the plan was sent to the brokers.
    pub(crate) is_sent: bool,
    /// The result, once the brokers have answered.
    pub(crate) outcome: Option<Result<Vec<ResultLine>, String>>,
}

impl PlanDialog {
    pub(crate) fn new(hash: String, admin_plan: Option<Arc<CheckedAdminPlan>>, refusal: Option<String>) -> Self {
        Self { hash, admin_plan, scroll: 0, prompt: None, refusal, is_sent: false, outcome: None }
    }

    /// Returns the plan if it is one change to a topic, a quota or a log dir. Only then is the result shown here.
    pub(crate) fn single_change(&self) -> Option<&AdminChange> {
        self.admin_plan.as_ref()?.plan.single_change()
    }
}

/// A plan for the running cluster, with the reason why it cannot be applied, if there is one.
#[derive(Debug)]
pub(crate) struct CheckedAdminPlan {
    pub(crate) plan: AdminPlan,
    pub(crate) command: String,
    pub(crate) refusal: Option<String>,
}

/// The changes to the running cluster whose old values are saved.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ActiveChanges {
    /// The oldest comes first.
    pub(crate) all: Vec<RestorableChange>,
    /// Those that are meant to stay.
    pub(crate) lasting: Vec<RestorableChange>,
    /// The changes in effect of each plan for several topics.
    pub(crate) multi_topic_plans: Vec<Vec<AdminChange>>,
}

/// A change to the running cluster whose old values are saved and not restored yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RestorableChange {
    pub plan: AdminChange,
    pub since: Timestamp,
}

impl RestorableChange {
    pub(crate) fn topic(&self) -> Option<&String> {
        match &self.plan.act {
            AdminAction::TopicConfigs { topic, .. } => Some(topic),
            _ => None,
        }
    }
}
