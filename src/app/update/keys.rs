//! Dispatches an action to the open dialog, to the pane in front, or to the keys that all panes share.

use crate::app::AppEffect;
use crate::app::action::{Action, FormKind, PaneId};
use crate::app::event::Level;
use crate::app::kit::cursor;
use crate::app::recording::known;
use crate::app::state::forms::service::{START_KEY, STOP_KEY};
use crate::app::state::{CommandLine, Detail, Filter, Frozen, Overlay, State, UsageKey};
use crate::app::verdict::{VERDICT_KEY, details};
use crate::app::{Effects, command, lines, menu};
use crate::present::deleted::SAVE_KEY;
use crate::present::records::Grain;
use crate::present::service::ServiceAction;

use super::{
    acts, forms, free_space, leaders, live, mirror, notify, overlays, recovery, replicas, segments, sorting, tasks,
    viewer, volumes,
};

/// Handles an action. An open dialog gets it first.
pub(super) fn on_action(state: &mut State, action: Action, effects: &mut Effects) {
    super::expire_notice(state);
    if let Some(action) = overlays::on_action(state, action, effects) {
        dispatch(state, action, effects);
    }
}

/// Handles an action without regard to open dialogs.
pub(super) fn dispatch(state: &mut State, action: Action, effects: &mut Effects) {
    let is_handled = viewer::on_action(state, &action, effects)
        || match state.view.pane {
            _ if state.view.dialogs.viewer.is_some() => false,
            PaneId::Overview => on_overview(state, &action, effects),
            PaneId::Recovery => recovery::on_action(state, &action, effects),
            PaneId::Segments => segments::on_action(state, &action, effects),
            PaneId::Volumes => volumes::on_action(state, &action, effects),
            PaneId::Replicas => replicas::on_action(state, &action, effects),
            PaneId::Mirror => mirror::on_action(state, &action, effects),
            PaneId::Log => false,
        };
    if is_handled {
        return;
    }
    match action {
        Action::Choose('V') => viewer::open_selected(state, effects),
        Action::Choose(START_KEY) => forms::open_service(state, ServiceAction::Start, effects),
        Action::Choose(STOP_KEY) => forms::open_service(state, ServiceAction::Stop, effects),
        Action::Choose(VERDICT_KEY) => {
            let dialog = details(state);
            state.view.overlays.push(dialog);
        }
        Action::Choose(SAVE_KEY) => tasks::save(state, Vec::new(), effects),
        Action::Choose('M') => tasks::run(state, command::Task::Mouse, effects),
        Action::Nothing | Action::Edit(_) | Action::Complete(_) | Action::Choose(_) => {}
        Action::ShowPane(pane) => show(state, pane, effects),
        Action::BesidePane(step) => {
            let pane = cursor::neighbor(&state.tabs(), state.view.pane, step);
            show(state, pane, effects);
        }
        Action::MoveBy(rows) => move_by(state, rows, effects),
        Action::First => move_by(state, isize::MIN / 2, effects),
        Action::Last => move_by(state, isize::MAX / 2, effects),
        Action::Enter => enter(state, effects),
        Action::Back => back(state),
        Action::SetScale(scale) => state.view.segments.scale = scale,
        Action::OpenWhatIf => open_form(state, FormKind::Retention, effects),
        Action::OpenForm(kind) => open_form(state, kind, effects),
        Action::ShowFreed => live::show_freed(state, effects),
        Action::JumpTo(name) => jump(state, &name, effects),
        Action::ToggleMark if state.view.pane == PaneId::Volumes => volumes::toggle_mark(state),
        Action::ToggleMark => state.view.table.toggle_mark(),
        Action::FreeSpace { target, dir } => free_space::open(state, target, dir, effects),
        Action::SortBeside(_)
        | Action::SortBy { .. }
        | Action::SortReplicas { .. }
        | Action::SortVolumes { .. }
        | Action::SortMirror(_)
        | Action::NextScope
        | Action::TurnOrder => sorting::on_action(state, &action),
        Action::SetFilter(text) => set_filter(state, &text),
        Action::OpenFilter => open_filter(state, effects),
        Action::OpenCommand => open_command(state),
        Action::OpenHelp => open_help(state),
        Action::OpenActs => state.view.overlays.push(menu::dialog(state)),
        Action::OpenLines => forms::open_commands(state, lines::lines(state), effects),
        Action::OpenSettings => segments::open_settings(state),
        Action::ClusterVolumes => volumes::toggle_cluster(state),
        Action::Refresh if super::shows_cluster(state) && state.view.pane != PaneId::Overview => {
            effects.push(AppEffect::AskCluster);
        }
        Action::Failover => mirror::failover(state, effects),
        Action::Refresh if state.view.pane == PaneId::Mirror => mirror::read(state, effects),
        Action::Refresh => refresh(state, effects),
        Action::Freeze => freeze(state),
        Action::SaveScreen => save_screen(state, effects),
        Action::Record(file) => effects.push(AppEffect::Record { file, known: known(&state.world) }),
        Action::Quit => quit(state, effects),
        Action::Do(act) => acts::on_operation(state, act, effects),
        Action::SetHandOver(hand_over) => acts::on_hand_over(state, hand_over, effects),
    }
}

/// Handles the keys that move the focus of the overview or open the focused pane.
fn on_overview(state: &mut State, action: &Action, effects: &mut Effects) -> bool {
    match *action {
        Action::BesidePane(steps) | Action::MoveBy(steps) => state.view.focus.step(steps),
        Action::First => state.view.focus.set(PaneId::Recovery),
        Action::Last => state.view.focus.set(PaneId::Replicas),
        Action::Enter => show(state, state.view.focus.pane(), effects),
        Action::Choose('d') => dispatch(state, Action::Choose(VERDICT_KEY), effects),
        _ => return false,
    }
    true
}

/// Lists the log dirs again, and reads the facts of the pane in front.
fn refresh(state: &mut State, effects: &mut Effects) {
    if state.world.broker.is_none() && state.world.list_error.is_none() {
        return;
    }
    effects.push(AppEffect::List);
    let pane = state.view.pane;
    if matches!(pane, PaneId::Segments | PaneId::Overview) {
        segments::read(state, effects);
    }
    if matches!(pane, PaneId::Volumes | PaneId::Overview) {
        volumes::read(state, effects);
    }
    if pane == PaneId::Overview {
        effects.push(AppEffect::AskCluster);
    }
}

/// Opens the dialog of an action for the selected row.
fn open_form(state: &mut State, kind: FormKind, effects: &mut Effects) {
    let partition = match state.view.pane {
        PaneId::Recovery => recovery::selected_partition(state),
        PaneId::Segments => segments::selected_partition(state),
        PaneId::Volumes => volumes::selected_partition(state),
        PaneId::Replicas => replicas::selected_partition(state),
        PaneId::Overview | PaneId::Mirror | PaneId::Log => None,
    };
    match kind {
        FormKind::Recover => forms::open_recover(state, partition, effects),
        FormKind::Truncate => {
            // On the row of a topic, the form lists its partitions.
            let of_topic = menu::selected_topic(state).map(|it| format!("{it}-"));
            forms::open_truncate(state, of_topic.or(partition), effects);
        }
        FormKind::Retention => segments::open_form(state, partition, None, effects),
        FormKind::FreeSpace => free_space::open(state, None, None, effects),
        FormKind::AcceptLoss => forms::open_accept_loss(state, effects),
        FormKind::Evacuate => forms::open_evacuation(state, effects),
        FormKind::Elect => leaders::elect(state, partition.as_deref(), effects),
        FormKind::ElectAll => leaders::elect(state, None, effects),
        FormKind::Undo => forms::open_undo(state, effects),
    }
}

/// Opens the filter of the pane that has the focus.
fn open_filter(state: &mut State, effects: &mut Effects) {
    if state.view.pane == PaneId::Overview {
        show(state, state.view.focus.pane(), effects);
    }
    match state.view.pane {
        PaneId::Log => {
            let text = "The log has no text filter. Press v to choose the levels.";
            return state.view.tell(Level::Note, text, state.now);
        }
        PaneId::Recovery => state.view.detail = None,
        PaneId::Segments => state.view.segments.open = None,
        _ => {}
    }
    let before = filter(state).clone();
    state.view.overlays.push(Overlay::Filter { input: tui_input::Input::default(), before });
}

pub(super) fn open_help(state: &mut State) {
    state.view.overlays.push(Overlay::Help { input: tui_input::Input::default(), scroll: 0 });
}

/// Saves the screen, unless the viewer's records are on it.
pub(super) fn save_screen(state: &mut State, effects: &mut Effects) {
    if state.view.dialogs.viewer.is_none() {
        return effects.push(AppEffect::SaveScreen);
    }
    let text = "A saved screen never holds records. Press E in the viewer to export them.";
    state.view.tell(Level::Warn, text, state.now);
}

/// Opens the command line.
pub(super) fn open_command(state: &mut State) {
    let candidates = command::complete("", state);
    let line = CommandLine { candidates, ..CommandLine::default() };
    state.view.overlays.push(Overlay::Command(line));
}

/// Hides rows that do not fit.
pub(super) fn set_filter(state: &mut State, text: &str) {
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
        _ => {
            view.table.filter = filter;
            view.table.touch();
        }
    }
}

fn filter(state: &State) -> &Filter {
    match state.view.pane {
        PaneId::Replicas => &state.view.replicas.filter,
        PaneId::Segments => &state.view.segments.filter,
        PaneId::Volumes => &state.view.volumes.filter,
        PaneId::Mirror => &state.view.mirror.filter,
        _ => &state.view.table.filter,
    }
}

/// Quits, or asks what to do with the running work.
pub(super) fn quit(state: &mut State, effects: &mut Effects) {
    if state.world.busy().is_none() {
        effects.push(AppEffect::Quit);
    } else if !matches!(state.view.top(), Some(Overlay::Quit)) {
        state.view.overlays.push(Overlay::Quit);
    }
}

pub(super) fn show(state: &mut State, pane: PaneId, effects: &mut Effects) {
    // The partition that is open in the Recovery pane opens in the Segments pane too.
    if pane == PaneId::Segments && state.view.pane == PaneId::Recovery && state.view.detail.is_some() {
        let world = state.shown();
        let key = state.selected_log().and_then(|row| {
            let dir = world.logs.dir_of(row)?;
            Some((dir.path.clone(), row.dir_name.clone()))
        });
        if let Some(key) = key {
            segments::open(state, key);
        }
    }
    state.view.focus.set(pane);
    state.view.pane = pane;
    match pane {
        PaneId::Segments => segments::read_if_missing(state, effects),
        PaneId::Volumes => volumes::read_if_missing(state, effects),
        _ => {}
    }
}

fn move_by(state: &mut State, rows: isize, effects: &mut Effects) {
    if state.view.pane == PaneId::Mirror {
        return mirror::move_by(state, rows);
    }
    if state.view.pane == PaneId::Segments {
        return segments::move_by(state, rows);
    }
    if state.view.pane == PaneId::Volumes {
        return volumes::move_by(state, rows);
    }
    if state.view.pane == PaneId::Replicas {
        let cluster = match &state.frozen {
            Some(frozen) => &frozen.world.cluster,
            None => &state.world.cluster,
        };
        return state.view.replicas.move_by(cluster, rows);
    }
    let Some(detail) = &state.view.detail else {
        state.view.table.move_by(rows);
        return;
    };
    let world = state.shown();
    let Some(row) = world.logs.row(detail.log) else {
        return;
    };
    let cursor = cursor::moved(detail.cursor, rows, Detail::items(world, row).len());
    if let Some(detail) = &mut state.view.detail
        && detail.cursor != cursor
    {
        detail.cursor = cursor;
        read_bytes(state, effects);
    }
}

/// Requests the bytes of the selected line if its position changed, which a cursor move or a scan can cause.
pub(super) fn read_bytes(state: &mut State, effects: &mut Effects) {
    let detail = state.view.detail.as_ref();
    let place = detail.and_then(|detail| detail.place(state.shown()));
    let Some(detail) = &mut state.view.detail else {
        return;
    };
    if detail.asked == place {
        return;
    }
    detail.asked.clone_from(&place);
    detail.bytes = None;
    if let Some((file, position)) = place {
        effects.push(AppEffect::ReadBytes { log: detail.log, file, position });
    }
}

fn enter(state: &mut State, effects: &mut Effects) {
    if viewer::open_row(state, Grain::Batches, effects) {
        return;
    }
    match state.view.pane {
        PaneId::Segments => segments::enter(state),
        // Below the files of a partition are its records.
        PaneId::Volumes if matches!(state.view.volumes.path.last(), Some(UsageKey::Log(_))) => {
            viewer::open_selected(state, effects);
        }
        PaneId::Volumes => volumes::enter(state, effects),
        PaneId::Recovery if state.view.detail.is_none() => {
            state.view.detail = state.view.table.selected().map(Detail::new);
            if let Some(detail) = &state.view.detail {
                state.view.table.select(detail.log);
            }
            read_bytes(state, effects);
        }
        PaneId::Mirror => state.view.mirror.enter(),
        PaneId::Overview | PaneId::Recovery | PaneId::Replicas | PaneId::Log => {}
    }
}

fn back(state: &mut State) {
    let went_out = match state.view.pane {
        PaneId::Segments => segments::back(state),
        PaneId::Volumes => volumes::back(state),
        _ => false,
    };
    if went_out {
        return;
    }
    let view = &mut state.view;
    match view.pane {
        PaneId::Recovery if view.detail.is_some() => view.detail = None,
        PaneId::Recovery if view.table.filter.is_active() => set_filter(state, ""),
        PaneId::Replicas if view.replicas.filter.is_active() => set_filter(state, ""),
        PaneId::Mirror if view.mirror.back() => {}
        PaneId::Overview => {}
        _ => view.pane = PaneId::Overview,
    }
}

fn jump(state: &mut State, name: &str, effects: &mut Effects) {
    let Some(id) = command::find_log(name, state) else {
        notify(state, effects, Level::Warn, &format!("There is no partition named {name} on this host."));
        return;
    };
    state.view.pane = PaneId::Recovery;
    if !state.view.table.order().contains(&id) {
        set_filter(state, "");
    }
    state.view.table.select(id);
    state.view.detail = Some(Detail::new(id));
    read_bytes(state, effects);
}

fn freeze(state: &mut State) {
    state.frozen = match state.frozen.take() {
        Some(_) => None,
        None => Some(Box::new(Frozen { world: state.world.clone(), since: state.now })),
    };
    state.view.table.touch();
    state.view.replicas.touch();
    state.view.volumes.touch();
    state.view.mirror.touch();
}
