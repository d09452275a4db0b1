//! Opens and closes the page that shows the broker's server log, and handles its keys and newly read lines.

use super::state::{KafkaLogView, ServerLogRead};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::kit::Filter;
use crate::dashboard::state::State;
use crate::dashboard::verdict::host::is_before_serving;

/// The key that switches between the warnings and errors, and all lines.
pub(crate) const SCOPE_KEY: char = 'v';

/// Opens the page. If it is open, this returns to the cause of a failure.
pub(crate) fn open(state: &mut State, effects: &mut Effects) {
    if state.view.pane == PaneId::KafkaLog {
        return open_cause(state);
    }
    let mut page = KafkaLogView { previous_pane: state.view.pane, ..KafkaLogView::default() };
    // Only the replay of a recorded session runs no check of the host.
    if !state.world.logs.has_check() {
        page.set_read(Err("A recording does not hold Kafka's log.".to_owned()));
    } else if state.world.found_brokers.is_empty() && state.world.broker.is_none() {
        page.set_read(Err("This host has no Kafka broker, so there is no server log.".to_owned()));
    } else {
        effects.push(Effect::FollowKafkaLog(true));
    }
    state.view.pane = PaneId::KafkaLog;
    state.view.kafka_log = Some(page);
}

/// Jumps to the error that ended the broker's last run, unless the broker serves again, which makes that error old.
fn open_cause(state: &mut State) {
    let is_serving = !is_before_serving(state) && state.world.logs.crash_loop().is_none();
    if !is_serving && let Some(page) = &mut state.view.kafka_log {
        page.open_failure_cause();
    }
}

/// Shows newly read lines, unless the screen is frozen. The first read also jumps to the cause of a failure.
pub(crate) fn on_read(state: &mut State, read: ServerLogRead) {
    let Some(page) = &mut state.view.kafka_log else {
        return;
    };
    let is_first = page.loaded_log().is_none();
    if state.frozen.is_some() && !is_first {
        page.read_while_frozen = Some(read);
        return;
    }
    page.set_read(read);
    if is_first {
        open_cause(state);
    }
}

/// Closes the page once another pane is in front, and shows what was read while the screen was frozen.
pub(crate) fn close_or_unfreeze(state: &mut State, effects: &mut Effects) {
    if state.view.pane != PaneId::KafkaLog && state.view.kafka_log.take().is_some() {
        effects.push(Effect::FollowKafkaLog(false));
    }
    if state.frozen.is_none()
        && let Some(page) = &mut state.view.kafka_log
        && let Some(read) = page.read_while_frozen.take()
    {
        page.set_read(read);
    }
}

/// Handles an action on the page. Returns `false` to leave it to the keys that all panes share.
pub(crate) fn on_action(state: &mut State, action: &Action) -> bool {
    let Some(page) = &mut state.view.kafka_log else {
        return false;
    };
    match (action, &mut page.unfolded_scroll) {
        (Action::MoveBy(lines), Some(scroll)) => *scroll = scroll.saturating_add_signed(*lines),
        (Action::MoveBy(rows), None) => page.move_by(*rows),
        (Action::MoveToFirst, None) => page.move_by(isize::MIN),
        (Action::MoveToLast, None) => page.move_by(isize::MAX),
        (Action::Enter | Action::Letter('d'), _) | (Action::Back, Some(_)) => page.toggle_fold(),
        (Action::Letter(SCOPE_KEY), _) => page.toggle_scope(),
        (Action::Back, None) if page.filter.is_active() => page.set_filter(Filter::default()),
        (Action::Back, None) => state.view.pane = page.previous_pane,
        // The entries are always in the order of the log.
        (Action::ShiftSortColumn(_) | Action::SortPartitions(_) | Action::ReverseOrder | Action::ToggleMark, _) => {}
        _ => return false,
    }
    true
}
