//! Opens and closes the page that shows the broker's server log, and handles its keys and newly read lines.

use super::state::{KafkaLogView, LogRead};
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
    let mut page = KafkaLogView { origin: state.view.pane, ..KafkaLogView::default() };
    if !state.world.logs.has_check() {
        page.set_read(Err("A recording does not hold Kafka's log.".to_owned()));
    } else if state.world.choices.is_empty() && state.world.broker.is_none() {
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
        page.open_cause();
    }
}

pub(crate) fn on_read(state: &mut State, read: LogRead) {
    let Some(page) = &mut state.view.kafka_log else {
        return;
    };
    let is_first = page.log().is_none();
    if state.frozen.is_some() && !is_first {
        page.held_read = Some(read);
        return;
    }
    page.set_read(read);
    if is_first {
        open_cause(state);
    }
}

/// Closes the page once another pane is in front, and shows what was read while the screen was frozen.
pub(crate) fn after_event(state: &mut State, effects: &mut Effects) {
    if state.view.pane != PaneId::KafkaLog && state.view.kafka_log.take().is_some() {
        effects.push(Effect::FollowKafkaLog(false));
    }
    if state.frozen.is_none()
        && let Some(page) = &mut state.view.kafka_log
        && let Some(read) = page.held_read.take()
    {
        page.set_read(read);
    }
}

/// Handles an action on the page. Returns `false` to leave it to the keys that all panes share.
pub(crate) fn on_action(state: &mut State, action: &Action) -> bool {
    let Some(page) = &mut state.view.kafka_log else {
        return false;
    };
    match (action, &mut page.unfolded) {
        (Action::MoveBy(lines), Some(scroll)) => *scroll = scroll.saturating_add_signed(*lines),
        (Action::MoveBy(rows), None) => page.move_by(*rows),
        (Action::First, None) => page.move_by(isize::MIN),
        (Action::Last, None) => page.move_by(isize::MAX),
        (Action::Enter | Action::Choose('d'), _) | (Action::Back, Some(_)) => page.toggle_fold(),
        (Action::Choose(SCOPE_KEY), _) => page.toggle_scope(),
        (Action::Back, None) if page.filter.is_active() => page.set_filter(Filter::default()),
        (Action::Back, None) => state.view.pane = page.origin,
        // The entries are always in the order of the log.
        (Action::SortBeside(_) | Action::SortBy(_) | Action::TurnOrder | Action::ToggleMark, _) => {}
        _ => return false,
    }
    true
}
