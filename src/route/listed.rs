//! Picks the remedy (a way to free space) to recommend when the operator asks for a volume's list of remedies. Each
//! *row* of a `RemedyList` is one remedy, and its `pending` bytes are those that Kafka is already moving or deleting.

use super::next_step::{NextStep, StepKind};
use super::relief::{QUESTION_DIVISOR, ReliefSteps};
use super::{BrokerControl, ClusterChange, ClusterState, RouteAttempts, RouteChoices, RouteStep, SpaceContext};
use crate::plan::balance::is_uneven;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Choices, Remedy, RemedyList};
use crate::plan::volumes::{BrokerSpace, Horizon, VolumeReport};

/// Returns the first remedy that makes the volume of `list` fit for good, or `None` if it is not at risk. `budgets` has
/// all volumes of its broker. A lower retention setting is sized to fit the volumes of the other `brokers` too.
pub(crate) fn best_for_volume(
    list: &RemedyList,
    budgets: &[VolumeBudget],
    brokers: Vec<BrokerSpace>,
) -> Option<Remedy> {
    if !super::is_at_risk(&list.pressure) {
        return None;
    }
    let broker = &BrokerControl::default();
    let attempts = &RouteAttempts::new();
    let choices = &RouteChoices::default();
    let cluster = ClusterState { brokers, ..ClusterState::default() };
    let space = SpaceContext {
        broker,
        budgets,
        cleanups: None,
        remedy_lists: None,
        cluster: Some(&cluster),
        attempts,
        choices,
    };
    let steps = ReliefSteps::for_served_volumes(space, std::slice::from_ref(list), Horizon::Lasting);
    steps.first()?.remedy().cloned()
}

/// Returns the index of the remedy that frees the target of `list` with the least loss, even if only for a while. It
/// prefers a harmless one, then a large file that may be needed, then records of the topic that fills the volume, then
/// a segment roll, and last a shorter retention for all large topics (a *fit*), if those are the volume's problem.
pub(crate) fn best_for_amount(list: &RemedyList, choices: &Choices) -> Option<usize> {
    let budget = VolumeBudget::of_pressure(&list.pressure);
    let missing = list.target.saturating_sub(list.pending);
    let min_freed = budget.worthwhile_bytes().min(missing);
    let find = |matches: &dyn Fn(&Remedy) -> bool| list.remedies.iter().position(matches);
    if missing > 0
        && let Some(harmless) = find(&|row| row.is_harmless() && row.freed >= min_freed)
    {
        return Some(harmless);
    }
    // Remedies that lose a file or records are recommended only while Kafka is not already freeing space.
    if list.pending == 0 {
        let min_file_bytes = missing.min(budget.total / QUESTION_DIVISOR);
        let filling_topic = choices.topic.as_deref().or(budget.flood_topic());
        let is_of_filling_topic = |row: &Remedy| filling_topic.is_some() && row.topic() == filling_topic;
        let costly = find(&|row| row.may_be_needed() && row.freed >= min_file_bytes)
            .or_else(|| find(&|row| row.loses_records() && is_of_filling_topic(row) && row.freed >= min_freed))
            .or_else(|| find(&|row| row.is_roll() && row.topic() == budget.flood_topic()));
        if costly.is_some() {
            return costly;
        }
    }
    // Shorten all large topics only if the volume is or will soon be nearly full, a topic grows fastest, and no replica
    // is moving away.
    let is_filled_by_topic = list.pressure.fastest().is_none_or(|share| share.cause.topic().is_some());
    if !list.pressure.is_tight() || !is_filled_by_topic || list.is_moving_away {
        return None;
    }
    find(&|row| row.fit().is_some_and(|fit| fit.is_proportionate))
}

/// Returns the next step to print below `list`: its best row, a wait for Kafka, or else to choose a row.
pub(crate) fn step_after_list(list: &RemedyList) -> RouteStep {
    let dir = list.dir.clone();
    if let Some(remedy) = list.best_remedy() {
        return RouteStep::ChangeCluster(ClusterChange { dir, remedy: remedy.clone() });
    }
    if list.pending > 0 {
        return StepKind::AwaitFreeing { dir, bytes: list.pending, within_ms: list.pending_ms }.into();
    }
    match &list.rolling_topic {
        Some(topic) => StepKind::AwaitRoll { topic: topic.clone(), dir, amount: list.target }.into(),
        None => StepKind::ChooseRemedy { has_remedies: !list.remedies.is_empty() }.into(),
    }
}

/// Returns an optional step for volumes that all have room: to preview a balance, or the deletion of stale files.
pub(crate) fn optional_tidy_step(report: &VolumeReport, is_stopped: bool) -> Option<NextStep> {
    if is_uneven(report) {
        return Some(StepKind::PreviewBalance.into());
    }
    // A running broker deletes its stale files by itself.
    let has_stale_files = report.rows.iter().any(|row| row.leftovers().allocated > 0);
    (is_stopped && has_stale_files).then(|| StepKind::PreviewStaleFiles.into())
}
