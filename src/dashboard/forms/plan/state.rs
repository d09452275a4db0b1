//! The content of the plan dialog, for a plan that changes this broker's files (*offline*) or the running cluster.
//!
//! For the running cluster, it also holds the temporary changes.

use std::sync::Arc;

use crate::dashboard::kit::Prompt;
use crate::plan::{AdminAction, AdminChange, AdminPlan};
use crate::present::admin::ResultLine;
use crate::present::confirm::Confirmation;
use crate::present::plan_line::PlanLine;
use crate::present::review::{BriefReview, PlanReview, ReviewContext};
use crate::terms::Timestamp;

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Review {
    pub(crate) text: BriefReview,
    pub(crate) details: Arc<[PlanLine]>,
    pub(crate) command: String,
    pub(crate) confirmation: Confirmation,
    /// Whether the plan is a recovery, whose effect on the next startup can be chosen.
    pub(crate) is_recovery: bool,
    pub(crate) unfolded: Unfolded,
    /// How write mode was enabled while this dialog was open.
    pub(crate) write_mode: Option<EnabledBy>,
    /// Whether the last attempt to go on was refused only because the session is read-only.
    pub(crate) needs_write_mode: bool,
}

/// The part that is shown below the effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unfolded {
    Nothing,
    Details,
    /// The details take the place of the effect, because they begin with it in full.
    DetailsOnly,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EnabledBy {
    /// `w` enables write mode for one confirmation.
    Key,
    /// `:write` enables it until the dialog closes.
    Command,
}

impl Review {
    /// Returns the content of a dialog that has just opened.
    pub(crate) fn new(review: &PlanReview<'_>, context: &ReviewContext<'_>, command: String) -> Self {
        Self {
            text: review.brief(context),
            details: review.details(context).into(),
            command,
            confirmation: review.confirmation(context.host),
            is_recovery: false,
            unfolded: Unfolded::Nothing,
            write_mode: None,
            needs_write_mode: false,
        }
    }

    /// Returns the lines of the effect that are shown above the details.
    pub(crate) fn effect(&self) -> &[PlanLine] {
        match self.unfolded {
            Unfolded::Nothing | Unfolded::Details => &self.text.effect,
            Unfolded::DetailsOnly => &[],
        }
    }

    /// Returns the number of paragraphs of the effect and the notes.
    pub(crate) fn summary_len(&self) -> usize {
        self.effect().len() + self.text.notes.len()
    }

    /// Returns the number of scroll positions.
    pub(crate) fn len(&self) -> usize {
        let unfolded = if self.unfolded == Unfolded::Nothing { 0 } else { self.details.len() };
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
    pub(crate) change: Option<Arc<CheckedChange>>,
    /// The first line shown.
    pub(crate) scroll: usize,
    /// The confirmation, while it is open.
    pub(crate) prompt: Option<Prompt>,
    /// Why the plan cannot be applied now.
    pub(crate) refused: Option<String>,
    /// Whether the plan was sent to the brokers.
    pub(crate) applied: bool,
    /// The result, once the brokers have answered.
    pub(crate) outcome: Option<Result<Vec<ResultLine>, String>>,
}

impl PlanDialog {
    pub(crate) fn new(hash: String, change: Option<Arc<CheckedChange>>, refused: Option<String>) -> Self {
        Self { hash, change, scroll: 0, prompt: None, refused, applied: false, outcome: None }
    }

    /// Returns the plan if it is one change to a topic, a quota or a log dir. Only then does the dialog show the result.
    pub(crate) fn single_change(&self) -> Option<&AdminChange> {
        self.change.as_ref()?.plan.single_change()
    }
}

/// A plan for the running cluster, with the reason why it cannot be applied, if there is one.
#[derive(Debug)]
pub(crate) struct CheckedChange {
    pub(crate) plan: AdminPlan,
    pub(crate) command: String,
    pub(crate) refusal: Option<String>,
}

/// The changes to the running cluster whose old values are saved.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ActiveChanges {
    /// The oldest comes first.
    pub(crate) all: Vec<TemporaryChange>,
    /// Those that are meant to stay.
    pub(crate) lasting: Vec<TemporaryChange>,
    /// The changes in effect of each plan for several topics.
    pub(crate) combined: Vec<Vec<AdminChange>>,
}

/// A temporary change to the running cluster whose old values are not restored yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TemporaryChange {
    pub plan: AdminChange,
    pub since: Timestamp,
}

impl TemporaryChange {
    /// Returns the topic whose settings it changed.
    pub(crate) fn topic(&self) -> Option<&String> {
        match &self.plan.act {
            AdminAction::TopicConfigs { topic, .. } => Some(topic),
            _ => None,
        }
    }
}
