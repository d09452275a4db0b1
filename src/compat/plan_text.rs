//! The text of an offline plan, for other programs. The words come from `present::review`.

use crate::dashboard::state::State;
use crate::dashboard::state::world::ShownPlan;
use crate::present::plan_line::PlanLine;
use crate::present::review::PlanReview;

/// Returns the details of a plan.
pub fn plan_lines(state: &State, shown: &ShownPlan) -> Vec<PlanLine> {
    let facts = state.view.dialogs.facts_of(shown);
    PlanReview::of_offline(&shown.plan, &shown.hash, &facts.loss)
        .with_backup(&facts.backup)
        .details(&state.offline_review_context(shown))
}
