//! The text of the plan dialog: a title, the risk, the effect in a few lines, and the details.

mod details;
pub(crate) mod live;
mod summary;

use crate::plan::loss::LossAccount;
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan};
use crate::terms::Order;

use super::retention_pane::form::tries_limits;
use super::state::{ShownPlan, State, shortens};
use crate::present::offline::is_changed;
use crate::present::offline::review::PlanReview;
use crate::present::text;

pub use crate::present::plan_line::{PlanLine, Tone};
pub(crate) use crate::present::plan_line::{first_few, line};
pub use details::plan_lines;

/// The text that a plan dialog shows before its details are unfolded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PlanText {
    pub(crate) title: String,
    pub(crate) risk: &'static str,
    pub(crate) risk_tone: Tone,
    /// A few labelled lines: what the plan does, then what that loses.
    pub(crate) effect: Vec<PlanLine>,
    /// Unlabelled remarks below the effect.
    pub(crate) notes: Vec<PlanLine>,
    /// The heading of the folded details.
    pub(crate) fold: String,
}

impl PlanText {
    pub(crate) fn of(state: &State, shown: &ShownPlan, loss: &LossAccount) -> Self {
        let plan = &shown.plan;
        let review = PlanReview::of(plan, loss);
        let steps: usize = applied(plan).iter().map(|(_, log)| log.steps.len()).sum();
        let fixes: usize = plan.log_dirs.iter().map(|dir| dir.mends.len()).sum();
        let (own, other_losses) = summary::own_loss(plan, loss);
        let undone = plan.undoes.as_ref();
        let undone = undone.and_then(|hash| state.view.dialogs.applied_titles.get(hash));
        let supervisor = state.world.broker.as_ref().and_then(|it| it.supervisor.as_ref());
        let hold = supervisor.filter(|_| !plan.beside_broker).map(|it| {
            let text = format!("{} may start the broker. To prevent that, run: {}", it.name, it.hold);
            line("", Tone::Warn, text)
        });
        let mut effect = summary::lines(plan, &review, &own);
        if tries_limits(shown) {
            effect.push(line("Setting", Tone::Plain, "Unchanged: that needs a running broker."));
        }
        let operations = match (steps + fixes) as u64 {
            0 => "Details".to_owned(),
            count => text::plural(count, "file operation", "file operations"),
        };
        Self {
            title: undone.map_or(review.title, |title| format!("Undo: {title}")),
            risk: review.risk.label,
            risk_tone: review.risk.tone,
            effect,
            notes: Vec::from_iter(hold),
            fold: match other_losses {
                None => operations,
                Some(losses) => format!("{operations}, and {losses}"),
            },
        }
    }
}

/// Returns the partitions that the plan changes, with their log dirs. Those that get shorter come first.
fn applied(plan: &RecoveryPlan) -> Vec<(&LogDirPlan, &PartitionPlan)> {
    let dirs = plan.log_dirs.iter();
    let mut logs: Vec<_> = dirs
        .flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)))
        .filter(|(_, log)| is_changed(log))
        .collect();
    logs.order_by_cached_key(|(_, log)| !shortens(log));
    logs
}
