//! The election of leaders: requests its plan, shows it and applies it.

use std::sync::Arc;

use super::acts::review;
use super::{live, notify};
use crate::app::event::Level;
use crate::app::plan_text::{PlanText, Tone, line};
use crate::app::state::forms::ClusterReview;
use crate::app::state::forms::review::{Review, Unfolded};
use crate::app::state::{LiveWork, Overlay, PlanDialog, State};
use crate::app::{AppEffect, Effects, live_actions};
use crate::plan::{ClusterRequest, parse_partition};
use crate::present::command_line::short_hash;
use crate::present::confirm::Confirmation;
use crate::present::text::capitalized;
use crate::present::{account, leaders};

/// The number of changes that the dialog shows before its details are unfolded.
const MAX_CHANGES: usize = 3;

/// Plans the election for the partition with this dir name, or for all that have no leader.
pub(super) fn elect(state: &mut State, selected: Option<&str>, effects: &mut Effects) {
    let partition = selected.and_then(|it| parse_partition(it).ok());
    plan(state, ClusterRequest::Elect(Vec::from_iter(partition)), effects);
}

pub(super) fn plan(state: &mut State, request: ClusterRequest, effects: &mut Effects) {
    if let Some(why) = live_actions::busy(state) {
        return notify(state, effects, Level::Warn, &why);
    }
    live::plan(state, AppEffect::PlanElection(request), effects);
}

pub(super) fn show(state: &mut State, made: Arc<ClusterReview>, effects: &mut Effects) {
    state.world.live_work = None;
    let (plan, loss) = (&made.plan, &made.loss);
    let ((risk, risk_tone), changes) = (leaders::risk(plan), leaders::change_lines(plan));
    let mut effect: Vec<_> = changes.iter().take(1).cloned().collect();
    effect.extend(account::brief::lines(loss, "Afterwards"));
    effect.extend(plan.notes.iter().map(|it| line("Note", Tone::Warn, it)));
    effect.extend(changes.iter().take(MAX_CHANGES).skip(1).cloned());
    let content = Review {
        text: PlanText {
            title: capitalized(&leaders::action_text(plan)),
            risk,
            risk_tone,
            effect,
            notes: Vec::new(),
            fold: format!("Details of plan {}", short_hash(&made.hash)),
        },
        details: [changes, account::detail_lines(loss)].concat().into(),
        command: made.command.clone(),
        confirmation: Confirmation::new(None, leaders::phrase(plan)),
        is_recovery: false,
        unfolded: Unfolded::Nothing,
        write_mode: None,
        blocked_by: None,
    };
    let dialog = PlanDialog {
        hash: made.hash.clone(),
        lines: content.details.clone(),
        scroll: 0,
        prompt: None,
        refused: obstacle(state, &made),
    };
    state.view.dialogs.cluster_plan = Some(made);
    review::open(state, Overlay::Plan(dialog), content, effects);
}

/// Returns the plan of the dialog on top, if it is one of these.
pub(super) fn shown(state: &State) -> Option<Arc<ClusterReview>> {
    let made = state.view.dialogs.cluster_plan.clone()?;
    matches!(state.view.top(), Some(Overlay::Plan(it)) if it.hash == made.hash).then_some(made)
}

/// Returns why the plan cannot be applied even in write mode.
pub(super) fn obstacle(state: &State, made: &ClusterReview) -> Option<String> {
    let refusal = state.session.refusal();
    (refusal.or_else(|| live_actions::busy(state))).or_else(|| made.refusal.clone())
}

pub(super) fn apply(state: &mut State, made: &ClusterReview, effects: &mut Effects) {
    state.view.overlays.clear();
    // A demo's hint describes the cluster before the change.
    state.view.hint = None;
    state.world.live_work = Some(LiveWork { what: leaders::action_text(&made.plan), since: state.now });
    effects.push(AppEffect::ApplyElection(made.hash.clone()));
}
