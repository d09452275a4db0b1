//! The small changes of the state that many panes and forms make. `touch` makes a table filter and sort its rows again
//! before the next frame, and `tell` shows a notice in the footer.

use crate::dashboard::action::PaneId;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::command;
use crate::dashboard::forms::command::state::CommandInput;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::Filter;
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::query::Query;
use crate::dashboard::state::notice::{NOTICE_MS, NoticeLevel};
use crate::dashboard::state::{Frozen, State};

/// Checks whether the pane in front shows answers of the cluster.
pub(super) fn shows_cluster(state: &State) -> bool {
    let is_open = state.world.broker.is_some() || state.world.list_error.is_some();
    state.view.pane == PaneId::Replicas
        || (state.view.pane == PaneId::Overview && is_open)
        || cluster_volumes::rows::is_in_front(state)
}

pub(super) fn expire_notice(state: &mut State) {
    state.view.notice.take_if(|notice| state.now.0.saturating_sub(notice.at.0) > NOTICE_MS);
}

/// Shows a notice and writes it to the log.
pub(crate) fn notify(state: &mut State, effects: &mut Effects, level: NoticeLevel, text: &str) {
    state.view.tell(level, text, state.now);
    effects.push(Effect::log(level, text));
}

pub(super) fn open_help(state: &mut State) {
    state.view.overlays.push(Overlay::Help { input: tui_input::Input::default(), scroll: 0 });
}

/// Saves the screen, unless the viewer's records are on it.
pub(crate) fn save_screen(state: &mut State, effects: &mut Effects) {
    if state.view.viewer.is_none() {
        return effects.push(Effect::SaveScreen);
    }
    let text = "A saved screen never holds records. Press E in the viewer to export them.";
    state.view.tell(NoticeLevel::Warn, text, state.now);
}

pub(crate) fn open_command(state: &mut State) {
    begin_command(state, String::new());
}

/// Opens the command line with the start of a command.
pub(super) fn begin_command(state: &mut State, start: String) {
    let candidates = command::parse::complete(&start, state);
    let line = CommandInput { candidates, input: tui_input::Input::new(start), ..CommandInput::default() };
    state.view.overlays.push(Overlay::Command(line));
}

/// Filters the table of the pane in front by `text`.
pub(crate) fn set_filter(state: &mut State, text: &str) {
    apply_filter(state, Filter::new(text));
}

/// Gives the table of the pane in front a filter.
pub(super) fn apply_filter(state: &mut State, filter: Filter) {
    let view = &mut state.view;
    match view.pane {
        PaneId::Replicas => {
            view.replicas.filter = filter;
            view.replicas.touch();
        }
        PaneId::Segments => {
            view.segments.filter = filter;
            view.segments.touch();
        }
        PaneId::Volumes => {
            view.volumes.filter = filter;
            view.volumes.touch();
        }
        PaneId::Mirror => {
            view.mirror.filter = filter;
            view.mirror.touch();
        }
        PaneId::KafkaLog if let Some(page) = &mut view.kafka_log => page.set_filter(filter),
        _ => {
            view.table.filter = filter;
            view.table.touch();
        }
    }
}

pub(crate) fn filter(state: &State) -> &Filter {
    match state.view.pane {
        PaneId::Replicas => &state.view.replicas.filter,
        PaneId::Segments => &state.view.segments.filter,
        PaneId::Volumes => &state.view.volumes.filter,
        PaneId::Mirror => &state.view.mirror.filter,
        PaneId::KafkaLog if let Some(page) = &state.view.kafka_log => &page.filter,
        _ => &state.view.table.filter,
    }
}

/// Quits, or asks what to do with the running work.
pub(crate) fn quit(state: &mut State, effects: &mut Effects) {
    if state.world.busy().is_none() && state.route_run().is_none() {
        effects.push(Effect::Quit);
    } else if !matches!(state.view.top(), Some(Overlay::Quit)) {
        state.view.overlays.push(Overlay::Quit);
    }
}

/// Freezes the screen on a copy of the current facts, or resumes the live ones.
pub(crate) fn freeze(state: &mut State) {
    state.frozen = match state.frozen.take() {
        Some(_) => None,
        None => Some(Box::new(Frozen { world: state.world.clone(), since: state.now })),
    };
    state.view.table.touch();
    state.view.replicas.touch();
    state.view.volumes.touch();
    state.view.mirror.touch();
}

pub(super) fn toggle_mouse(state: &mut State) {
    state.view.is_mouse_off = !state.view.is_mouse_off;
    let text = if state.view.is_mouse_off {
        "The mouse is off, so the terminal can select text. Press M to turn it on."
    } else {
        "The mouse is on."
    };
    state.view.tell(NoticeLevel::Note, text, state.now);
}

pub(crate) fn ask(question: Query, effects: &mut Effects) {
    effects.push(Effect::Ask(question));
}
