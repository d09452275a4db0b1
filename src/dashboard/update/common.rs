//! The small changes of the state that many panes and forms make: notices, filters, the command line and quitting.

use crate::dashboard::action::PaneId;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::command;
use crate::dashboard::forms::command::state::CommandInput;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::Filter;
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::query::Query;
use crate::dashboard::state::notice::{NOTICE_MS, NoticeLevel};
use crate::dashboard::state::{FrozenScreen, State};

/// Checks whether the pane in front shows answers of the cluster.
pub(super) fn shows_cluster(state: &State) -> bool {
    let is_inspected = state.world.broker.is_some() || state.world.list_error.is_some();
    state.view.pane == PaneId::Replicas
        || (state.view.pane == PaneId::Overview && is_inspected)
        || cluster_volumes::rows::is_in_front(state)
}

pub(super) fn expire_notice(state: &mut State) {
    state.view.notice.take_if(|notice| state.now.0.saturating_sub(notice.at.0) > NOTICE_MS);
}

/// Shows a notice in the footer and writes it to the Log pane.
pub(crate) fn notify(state: &mut State, effects: &mut Effects, level: NoticeLevel, text: &str) {
    state.view.show_notice(level, text, state.now);
    effects.push(Effect::log(level, text));
}

pub(super) fn open_help(state: &mut State) {
    state.view.overlays.push(Overlay::Help { input: tui_input::Input::default(), scroll: 0 });
}

/// Saves the screen, unless the viewer's records are on it.
pub(crate) fn save_screen(state: &mut State, effects: &mut Effects) {
    if state.view.record_viewer.is_none() {
        return effects.push(Effect::SaveScreen);
    }
    let text = "A saved screen never holds records. Press E in the viewer to export them.";
    state.view.show_notice(NoticeLevel::Warn, text, state.now);
}

pub(crate) fn open_command(state: &mut State) {
    open_command_with(state, String::new());
}

pub(super) fn open_command_with(state: &mut State, start: String) {
    let completions = command::parse::complete(&start, state);
    let line = CommandInput { completions, input: tui_input::Input::new(start), ..CommandInput::default() };
    state.view.overlays.push(Overlay::CommandLine(line));
}

pub(crate) fn set_filter(state: &mut State, text: &str) {
    apply_filter(state, Filter::new(text));
}

/// Gives the table of the pane in front a filter. It filters and sorts its rows before the next frame.
pub(super) fn apply_filter(state: &mut State, filter: Filter) {
    let view = &mut state.view;
    match view.pane {
        PaneId::Replicas => {
            view.replicas.filter = filter;
            view.replicas.invalidate();
        }
        PaneId::Segments => {
            view.segments.filter = filter;
            view.segments.mark_outdated();
        }
        PaneId::Volumes => {
            view.volumes.filter = filter;
            view.volumes.invalidate();
        }
        PaneId::Mirror => {
            view.mirror.filter = filter;
            view.mirror.invalidate();
        }
        PaneId::KafkaLog if let Some(page) = &mut view.kafka_log => page.set_filter(filter),
        _ => {
            view.recovery_table.filter = filter;
            view.recovery_table.mark_outdated();
        }
    }
}

pub(crate) fn active_filter(state: &State) -> &Filter {
    match state.view.pane {
        PaneId::Replicas => &state.view.replicas.filter,
        PaneId::Segments => &state.view.segments.filter,
        PaneId::Volumes => &state.view.volumes.filter,
        PaneId::Mirror => &state.view.mirror.filter,
        PaneId::KafkaLog if let Some(page) = &state.view.kafka_log => &page.filter,
        _ => &state.view.recovery_table.filter,
    }
}

pub(crate) fn quit_or_confirm(state: &mut State, effects: &mut Effects) {
    if state.world.requested_work().is_none() && state.active_run().is_none() {
        effects.push(Effect::Quit);
    } else if !matches!(state.view.top_overlay(), Some(Overlay::QuitQuestion)) {
        state.view.overlays.push(Overlay::QuitQuestion);
    }
}

/// Freezes the screen on a copy of the current facts, or resumes the live ones.
pub(crate) fn toggle_freeze(state: &mut State) {
    state.frozen = match state.frozen.take() {
        Some(_) => None,
        None => Some(Box::new(FrozenScreen { world: state.world.clone(), since: state.now })),
    };
    state.view.recovery_table.mark_outdated();
    state.view.replicas.invalidate();
    state.view.volumes.invalidate();
    state.view.mirror.invalidate();
}

pub(super) fn toggle_mouse(state: &mut State) {
    state.view.is_mouse_off = !state.view.is_mouse_off;
    let text = if state.view.is_mouse_off {
        "The mouse is off, so the terminal can select text. Press M to turn it on."
    } else {
        "The mouse is on."
    };
    state.view.show_notice(NoticeLevel::Note, text, state.now);
}

pub(crate) fn send_query(query: Query, effects: &mut Effects) {
    effects.push(Effect::Query(query));
}
