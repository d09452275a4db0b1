//! Dispatches the action of a key or a click to the pane in front, or handles it if all panes share it.

use super::common::{self, filter, freeze, open_command, open_help, quit, save_screen, set_filter, toggle_mouse};
use super::operations;
use crate::dashboard::action::{Action, FormKind, Operation, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{free_space, menu, next_step, plan, retention, service, shell_commands, truncate};
use crate::dashboard::kit::cursor;
use crate::dashboard::panes::recovery::state::column::LogColumn;
use crate::dashboard::panes::replicas::state::table::ReplicaColumn;
use crate::dashboard::panes::segments::state::facts::{HostKey, key as log_key};
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::panes::{kafka_log, mirror, overview, records, recovery, replicas, segments, volumes};
use crate::dashboard::query::Query;
use crate::dashboard::recording::known;
use crate::dashboard::selection;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::verdict::reporting::details;
use crate::plan::AdminRequest;
use crate::present::records::Grain;

/// Handles an action without regard to open dialogs.
pub(super) fn dispatch(state: &mut State, action: Action, effects: &mut Effects) {
    let is_handled = records::update::on_action(state, &action, effects)
        || match state.view.pane {
            _ if state.view.viewer.is_some() => false,
            PaneId::Overview => overview::update::on_action(state, &action),
            PaneId::Recovery => recovery::update::on_action(state, &action, effects),
            PaneId::Segments => segments::update::on_action(state, &action, effects),
            PaneId::Volumes => volumes::update::on_action(state, &action),
            PaneId::Replicas => replicas::update::on_action(state, &action),
            PaneId::Mirror => mirror::update::on_action(state, &action, effects),
            PaneId::Log => false,
            PaneId::KafkaLog => kafka_log::update::on_action(state, &action),
        };
    if is_handled {
        return;
    }
    match action {
        Action::ShowRecords => records::update::open_selected(state, effects),
        Action::Service(action) => service::update::open_service(state, action, effects),
        Action::ShowVerdict => state.view.overlays.push(details(state)),
        Action::SaveDeleted => operations::save_deleted(state, Vec::new(), effects),
        Action::UseBrokerLogin => effects.push(Effect::Ask(Query::UseBrokerLogin)),
        Action::ToggleMouse => toggle_mouse(state),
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
        Action::ShowFreed => plan::update::show_freed(state, effects),
        Action::JumpTo(topic)
            if selection::find_log(&topic, state).is_none() && state.world.logs.topics().contains(&topic) =>
        {
            show(state, PaneId::Segments, effects);
            state.view.segments.open_topic(topic);
        }
        Action::JumpTo(name) => recovery::update::jump(state, &name, effects),
        Action::ToggleMark if state.view.pane == PaneId::Volumes => volumes::update::toggle_mark(state),
        Action::ToggleMark => state.view.table.toggle_mark(),
        Action::FreeSpace { target, dir } => free_space::update::open(state, target, dir, effects),
        Action::SortBeside(_)
        | Action::SortBy(_)
        | Action::SortReplicas(_)
        | Action::SortVolumes(_)
        | Action::SortMirror(_)
        | Action::NextScope
        | Action::TurnOrder => sort_table(state, &action),
        Action::SetFilter(text) => set_filter(state, &text),
        Action::OpenFilter => open_filter(state, effects),
        Action::OpenCommand => open_command(state),
        Action::OpenHelp => open_help(state),
        Action::OpenActs => state.view.overlays.push(menu::dialog(state)),
        Action::OpenLines => shell_commands::open_commands(state, shell_commands::lines(state), effects),
        Action::OpenSettings => segments::update::open_settings(state),
        Action::ClusterVolumes => volumes::update::toggle_cluster(state),
        Action::Refresh if common::shows_cluster(state) && state.view.pane != PaneId::Overview => {
            effects.push(Effect::AskCluster);
        }
        Action::Failover => mirror::update::failover(state, effects),
        Action::Refresh if state.view.pane == PaneId::Mirror => mirror::update::read(state, effects),
        Action::Refresh => refresh(state, effects),
        Action::Freeze => freeze(state),
        Action::SaveScreen => save_screen(state, effects),
        Action::Record(file) => effects.push(Effect::Record { file, known: known(&state.world) }),
        Action::Quit => quit(state, effects),
        Action::Do(act) => operations::on_operation(state, act, effects),
        Action::SetHandOver(hand_over) => operations::on_hand_over(state, hand_over, effects),
    }
}

/// Lists the log dirs again, and reads the facts of the pane in front.
fn refresh(state: &mut State, effects: &mut Effects) {
    if state.world.broker.is_none() && state.world.list_error.is_none() {
        return;
    }
    effects.push(Effect::List);
    let pane = state.view.pane;
    if matches!(pane, PaneId::Segments | PaneId::Overview) {
        segments::update::read(state, effects);
    }
    if matches!(pane, PaneId::Volumes | PaneId::Overview) {
        volumes::update::read(state, effects);
    }
    if pane == PaneId::Overview {
        effects.push(Effect::AskCluster);
    }
}

/// Opens the dialog of an action for the selected row.
fn open_form(state: &mut State, kind: FormKind, effects: &mut Effects) {
    let partition = match state.view.pane {
        PaneId::Recovery => recovery::update::selected_partition(state),
        PaneId::Segments => segments::update::selected_partition(state),
        PaneId::Volumes => volumes::update::selected_partition(state),
        PaneId::Replicas => replicas::update::selected_partition(state),
        PaneId::Overview | PaneId::Mirror | PaneId::Log | PaneId::KafkaLog => None,
    };
    match kind {
        FormKind::Recover => next_step::open_recover(state, partition, effects),
        FormKind::FirstStep => next_step::open_first_step(state, partition, effects),
        FormKind::Truncate => {
            // On the row of a topic, the form lists its partitions.
            let of_topic = selection::selected_topic(state).map(|topic| format!("{topic}-"));
            truncate::open_truncate(state, of_topic.or(partition), effects);
        }
        FormKind::Retention => retention::update::open_form(state, partition, None, effects),
        FormKind::FreeSpace => free_space::update::open(state, None, None, effects),
        FormKind::AcceptLoss => next_step::open_accept_loss(state, effects),
        FormKind::Evacuate => next_step::open_evacuation(state, effects),
        FormKind::ElectAll => plan::open::plan_change(state, AdminRequest::Elect(Vec::new()), effects),
        FormKind::Undo => operations::on_operation(state, Operation::ListKept, effects),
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
            return state.view.tell(NoticeLevel::Note, text, state.now);
        }
        PaneId::Recovery => state.view.detail = None,
        PaneId::Segments => state.view.segments.open = None,
        _ => {}
    }
    let before = filter(state).clone();
    state.view.overlays.push(Overlay::Filter { input: tui_input::Input::default(), before });
}

fn show(state: &mut State, pane: PaneId, effects: &mut Effects) {
    if pane == PaneId::KafkaLog {
        return kafka_log::update::open(state, effects);
    }
    // The partition that is open in the Recovery pane opens in the Segments pane too.
    if pane == PaneId::Segments && state.view.pane == PaneId::Recovery && state.view.detail.is_some() {
        let world = state.shown();
        if let Some(dir) = state.selected_log().and_then(|row| PartitionDir::of_row(&world.logs, row)) {
            state.view.segments.open((dir.log_dir, dir.name));
        }
    }
    state.view.focus.set(pane);
    state.view.pane = pane;
    match pane {
        PaneId::Segments => segments::update::read_if_missing(state, effects),
        PaneId::Volumes => volumes::update::read_if_missing(state, effects),
        _ => {}
    }
}

fn move_by(state: &mut State, rows: isize, effects: &mut Effects) {
    match state.view.pane {
        PaneId::Mirror => mirror::update::move_by(state, rows),
        PaneId::Segments => segments::update::move_by(state, rows),
        PaneId::Volumes => volumes::update::move_by(state, rows),
        PaneId::Replicas => replicas::update::move_by(state, rows),
        PaneId::Overview | PaneId::Recovery | PaneId::Log | PaneId::KafkaLog => {
            recovery::update::move_by(state, rows, effects);
        }
    }
}

fn enter(state: &mut State, effects: &mut Effects) {
    if records::update::open_row(state, Grain::Batches, effects) {
        return;
    }
    match state.view.pane {
        PaneId::Segments => segments::update::enter(state),
        // Below the files of a partition are its records.
        PaneId::Volumes if matches!(state.view.volumes.path.last(), Some(UsageKey::Log(_))) => {
            records::update::open_selected(state, effects);
        }
        PaneId::Volumes => volumes::update::enter(state, effects),
        PaneId::Mirror => state.view.mirror.enter(),
        PaneId::Overview | PaneId::Recovery | PaneId::Replicas | PaneId::Log | PaneId::KafkaLog => {}
    }
}

fn back(state: &mut State) {
    let went_out = match state.view.pane {
        PaneId::Segments => segments::update::back(state),
        PaneId::Volumes => volumes::update::back(state),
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

fn sort_table(state: &mut State, action: &Action) {
    let pane = state.view.pane;
    let table = &mut state.view.table;
    let replicas = &mut state.view.replicas;
    let volumes = &mut state.view.volumes;
    let mirror = &mut state.view.mirror;
    match (action, pane) {
        (Action::SortBeside(step), PaneId::Volumes) => volumes.sort_beside(*step),
        (Action::SortBeside(step), PaneId::Mirror) => mirror.sort_beside(*step),
        (Action::SortBeside(step), PaneId::Replicas) => {
            replicas.sort = replicas.sort.beside(&ReplicaColumn::ALL, *step);
        }
        (Action::SortBeside(step), _) => table.sort = table.sort.beside(&LogColumn::ALL, *step),
        (Action::SortBy(sort), _) => table.sort = *sort,
        (Action::SortReplicas(sort), _) => replicas.sort = *sort,
        (Action::SortVolumes(sort), _) => *volumes.sort_mut() = *sort,
        (Action::SortMirror(sort), _) => mirror.sort_by(*sort),
        (Action::NextScope, _) => replicas.scope = replicas.scope.next(),
        (Action::TurnOrder, PaneId::Volumes) => *volumes.sort_mut() = volumes.sort().turned(),
        (Action::TurnOrder, PaneId::Mirror) => mirror.sort_by(mirror.sort().turned()),
        (Action::TurnOrder, PaneId::Replicas) => replicas.sort = replicas.sort.turned(),
        (Action::TurnOrder, _) => table.sort = table.sort.turned(),
        _ => {}
    }
    table.touch();
    replicas.touch();
    volumes.touch();
}

/// Shows `pane` with the cursor on a row, which had this index and name in the clicked table.
pub(super) fn on_row_clicked(state: &mut State, pane: PaneId, index: usize, name: &str, effects: &mut Effects) {
    let is_overview = state.view.pane == PaneId::Overview;
    show(state, pane, effects);
    if is_overview {
        set_filter(state, "");
    }
    let log = selection::find_log(name, state);
    let world = state.frozen.as_ref().map_or(&state.world, |frozen| &frozen.world);
    let view = &mut state.view;
    match pane {
        PaneId::Recovery if let Some(log) = log => {
            view.detail = None;
            view.table.select(log);
        }
        PaneId::Segments if let Some(facts) = &world.retention => {
            let log = facts.host.logs.iter().find(|log| log.facts.dir_name == name);
            let key = match log {
                Some(log) if world.logs.topics().iter().all(|topic| topic != name) => HostKey::Log(log_key(log)),
                _ => HostKey::Topic(name.to_owned()),
            };
            view.segments.select(facts, key);
        }
        PaneId::Volumes if let Some(facts) = &world.volumes => {
            view.cluster_volumes = None;
            view.volumes.select_named(&facts.report, name);
        }
        PaneId::Replicas => view.replicas.select_listed(&world.cluster, is_overview, index, name),
        _ => {}
    }
}
