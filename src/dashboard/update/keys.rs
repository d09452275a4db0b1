//! Dispatches the action of a key or a click to the pane in front, or handles it if all panes share it.

use super::common::{
    self, active_filter, open_command, open_help, quit_or_confirm, save_screen, set_filter, toggle_freeze, toggle_mouse,
};
use super::operations;
use crate::dashboard::action::{Action, FormKind, Operation, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{free_space, menu, next_step, plan, retention, service, shell_commands, truncate};
use crate::dashboard::kit::cursor;
use crate::dashboard::panes::recovery::state::column::RecoveryColumn;
use crate::dashboard::panes::replicas::state::table::ReplicaColumn;
use crate::dashboard::panes::segments::state::facts::{RetentionRowKey, partition_dir_key};
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::panes::{kafka_log, mirror, overview, records, recovery, replicas, segments, volumes};
use crate::dashboard::query::Query;
use crate::dashboard::recording::known_facts;
use crate::dashboard::selection;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::verdict::reporting::verdict_dialog;
use crate::plan::AdminRequest;
use crate::present::records::WindowRowKind;

/// Handles an action that no dialog has taken. The record viewer gets it first, and then the pane in front.
pub(super) fn dispatch_action(state: &mut State, action: Action, effects: &mut Effects) {
    let is_handled = records::update::on_action(state, &action, effects)
        || match state.view.pane {
            _ if state.view.record_viewer.is_some() => false,
            PaneId::Overview => overview::update::on_action(state, &action),
            PaneId::Recovery => recovery::update::on_action(state, &action, effects),
            PaneId::Segments => segments::update::on_action(state, &action, effects),
            PaneId::Volumes => volumes::update::open_details_on_key(state, &action),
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
        Action::OpenService(action) => service::update::open_service(state, action, effects),
        Action::ShowVerdict => state.view.overlays.push(verdict_dialog(state)),
        Action::SaveDeleted => operations::save_deleted_segments(state, Vec::new(), effects),
        Action::UseBrokerLogin => effects.push(Effect::Query(Query::UseBrokerLogin)),
        Action::ToggleMouse => toggle_mouse(state),
        Action::Nothing | Action::Edit(_) | Action::Tab(_) | Action::Letter(_) => {}
        Action::ShowPane(pane) => show_pane(state, pane, effects),
        Action::CyclePane(step) => {
            let pane = cursor::neighbor(&state.tabs(), state.view.pane, step);
            show_pane(state, pane, effects);
        }
        Action::MoveBy(rows) => move_by(state, rows, effects),
        // The cursor stops at the first or last row. Half of the range cannot overflow on the way.
        Action::MoveToFirst => move_by(state, isize::MIN / 2, effects),
        Action::MoveToLast => move_by(state, isize::MAX / 2, effects),
        Action::Enter => on_enter(state, effects),
        Action::Back => on_back(state),
        Action::SetMapScale(scale) => state.view.segments.scale = scale,
        Action::OpenWhatIf => open_form(state, FormKind::Retention, effects),
        Action::OpenForm(kind) => open_form(state, kind, effects),
        Action::ShowFreedSpace => plan::update::show_freed_space(state, effects),
        Action::JumpTo(topic)
            if selection::find_partition(&topic, state).is_none() && state.world.logs.topics().contains(&topic) =>
        {
            show_pane(state, PaneId::Segments, effects);
            state.view.segments.show_partitions_of(topic);
        }
        Action::JumpTo(name) => recovery::update::jump_to_partition(state, &name, effects),
        Action::ToggleMark if state.view.pane == PaneId::Volumes => volumes::update::toggle_mark(state),
        Action::ToggleMark => state.view.recovery_table.toggle_mark(),
        Action::OpenFreeSpace { target, dir } => free_space::update::open(state, target, dir, effects),
        Action::ShiftSortColumn(_)
        | Action::SortPartitions(_)
        | Action::SortReplicas(_)
        | Action::SortVolumes(_)
        | Action::SortMirror(_)
        | Action::NextReplicaScope
        | Action::ReverseOrder => sort_table(state, &action),
        Action::SetFilter(text) => set_filter(state, &text),
        Action::OpenFilter => open_filter(state, effects),
        Action::OpenCommandLine => open_command(state),
        Action::OpenHelp => open_help(state),
        Action::OpenMenu => state.view.overlays.push(menu::for_selection(state)),
        Action::OpenShellCommands => {
            shell_commands::open_commands(state, shell_commands::commands_for_screen(state), effects);
        }
        Action::OpenTopicSettings => segments::update::show_selected_settings(state),
        Action::ToggleClusterVolumes => volumes::update::toggle_cluster(state),
        Action::Refresh if common::shows_cluster(state) && state.view.pane != PaneId::Overview => {
            effects.push(Effect::PollCluster);
        }
        Action::PreviewFailover => mirror::update::open_failover_plan(state, effects),
        Action::Refresh if state.view.pane == PaneId::Mirror => mirror::update::request_read(state, effects),
        Action::Refresh => refresh(state, effects),
        Action::ToggleFreeze => toggle_freeze(state),
        Action::SaveScreen => save_screen(state, effects),
        Action::ToggleRecording(file) => {
            effects.push(Effect::ToggleRecording { file, initial_facts: known_facts(&state.world) });
        }
        Action::Quit => quit_or_confirm(state, effects),
        Action::Do(operation) => operations::on_operation(state, operation, effects),
        Action::SetHandOver(hand_over) => operations::set_hand_over(state, hand_over, effects),
    }
}

/// Lists the log dirs again, and reads the facts of the pane in front.
fn refresh(state: &mut State, effects: &mut Effects) {
    if state.world.broker.is_none() && state.world.list_error.is_none() {
        return;
    }
    effects.push(Effect::ListLogDirs);
    let pane = state.view.pane;
    if matches!(pane, PaneId::Segments | PaneId::Overview) {
        segments::update::read_facts(state, effects);
    }
    if matches!(pane, PaneId::Volumes | PaneId::Overview) {
        // A walk adds up the sizes of all files in the log dirs.
        volumes::update::start_walk(state, effects);
    }
    if pane == PaneId::Overview {
        effects.push(Effect::PollCluster);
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
        FormKind::Recover => next_step::open_route_or_step(state, partition, effects),
        FormKind::FirstStep => next_step::open_first_step(state, partition, effects),
        FormKind::Truncate => {
            // On the row of a topic, the form lists its partitions.
            let topic_prefix = selection::selected_topic(state).map(|topic| format!("{topic}-"));
            truncate::open_truncate(state, topic_prefix.or(partition), effects);
        }
        FormKind::Retention => retention::update::open_form(state, partition, None, effects),
        // Without an amount and a log dir, the form proposes both.
        FormKind::FreeSpace => free_space::update::open(state, None, None, effects),
        FormKind::AcceptLoss => next_step::open_accept_loss(state, effects),
        FormKind::Evacuate => next_step::open_evacuation(state, effects),
        // The empty list stands for every partition that has no leader.
        FormKind::ElectAll => plan::open::plan_change(state, AdminRequest::Elect(Vec::new()), effects),
        FormKind::Undo => operations::on_operation(state, Operation::ListAppliedPlans, effects),
    }
}

fn open_filter(state: &mut State, effects: &mut Effects) {
    if state.view.pane == PaneId::Overview {
        show_pane(state, state.view.focus.pane(), effects);
    }
    match state.view.pane {
        PaneId::Log => {
            let text = "The log has no text filter. Press v to choose the levels.";
            return state.view.show_notice(NoticeLevel::Note, text, state.now);
        }
        PaneId::Recovery => state.view.partition_detail = None,
        PaneId::Segments => state.view.segments.open_partition = None,
        _ => {}
    }
    // Esc restores this filter.
    let before = active_filter(state).clone();
    state.view.overlays.push(Overlay::Filter { input: tui_input::Input::default(), previous: before });
}

/// Brings a pane to the front, and reads its facts if it has none yet.
fn show_pane(state: &mut State, pane: PaneId, effects: &mut Effects) {
    if pane == PaneId::KafkaLog {
        return kafka_log::update::open(state, effects);
    }
    // The partition that is open in the Recovery pane opens in the Segments pane too.
    if pane == PaneId::Segments && state.view.pane == PaneId::Recovery && state.view.partition_detail.is_some() {
        let world = state.world_on_screen();
        if let Some(dir) = state.selected_partition_row().and_then(|row| PartitionDir::of_row(&world.logs, row)) {
            state.view.segments.show_segments_of((dir.log_dir, dir.name));
        }
    }
    state.view.focus.move_to(pane);
    state.view.pane = pane;
    match pane {
        PaneId::Segments => segments::update::read_facts_if_missing(state, effects),
        PaneId::Volumes => volumes::update::walk_if_missing(state, effects),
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

fn on_enter(state: &mut State, effects: &mut Effects) {
    if records::update::open_finding_or_segment(state, WindowRowKind::Batches, effects) {
        return;
    }
    match state.view.pane {
        PaneId::Segments => segments::update::open_selected(state),
        // Below the files of a partition are its records.
        PaneId::Volumes if matches!(state.view.volumes.drill_path.last(), Some(UsageKey::PartitionDir(_))) => {
            records::update::open_selected(state, effects);
        }
        PaneId::Volumes => volumes::update::enter(state, effects),
        PaneId::Mirror => state.view.mirror.enter(),
        PaneId::Overview | PaneId::Recovery | PaneId::Replicas | PaneId::Log | PaneId::KafkaLog => {}
    }
}

/// Handles Esc: it leaves the open row, or else clears the filter, or else returns to the Overview.
fn on_back(state: &mut State) {
    let has_left_row = match state.view.pane {
        PaneId::Segments => segments::update::go_back(state),
        PaneId::Volumes => volumes::update::back(state),
        _ => false,
    };
    if has_left_row {
        return;
    }
    let view = &mut state.view;
    match view.pane {
        PaneId::Recovery if view.partition_detail.is_some() => view.partition_detail = None,
        PaneId::Recovery if view.recovery_table.filter.is_active() => set_filter(state, ""),
        PaneId::Replicas if view.replicas.filter.is_active() => set_filter(state, ""),
        PaneId::Mirror if view.mirror.back() => {}
        PaneId::Overview => {}
        _ => view.pane = PaneId::Overview,
    }
}

/// Changes the order or the scope of a table. The tables sort their rows again before the next frame.
fn sort_table(state: &mut State, action: &Action) {
    let pane = state.view.pane;
    let table = &mut state.view.recovery_table;
    let replicas = &mut state.view.replicas;
    let volumes = &mut state.view.volumes;
    let mirror = &mut state.view.mirror;
    match (action, pane) {
        (Action::ShiftSortColumn(step), PaneId::Volumes) => volumes.sort_by_neighbor(*step),
        (Action::ShiftSortColumn(step), PaneId::Mirror) => mirror.sort_by_neighbor(*step),
        (Action::ShiftSortColumn(step), PaneId::Replicas) => {
            replicas.sort = replicas.sort.by_neighbor(&ReplicaColumn::ALL, *step);
        }
        (Action::ShiftSortColumn(step), _) => table.sort = table.sort.by_neighbor(&RecoveryColumn::ALL, *step),
        (Action::SortPartitions(sort), _) => table.sort = *sort,
        (Action::SortReplicas(sort), _) => replicas.sort = *sort,
        (Action::SortVolumes(sort), _) => *volumes.sort_mut() = *sort,
        (Action::SortMirror(sort), _) => mirror.sort_by(*sort),
        (Action::NextReplicaScope, _) => replicas.scope = replicas.scope.next(),
        (Action::ReverseOrder, PaneId::Volumes) => *volumes.sort_mut() = volumes.sort().reversed(),
        (Action::ReverseOrder, PaneId::Mirror) => mirror.sort_by(mirror.sort().reversed()),
        (Action::ReverseOrder, PaneId::Replicas) => replicas.sort = replicas.sort.reversed(),
        (Action::ReverseOrder, _) => table.sort = table.sort.reversed(),
        _ => {}
    }
    table.mark_outdated();
    replicas.invalidate();
    volumes.invalidate();
}

/// Shows `pane` with the cursor on a row, which had this index and name in the clicked table.
pub(super) fn on_row_clicked(state: &mut State, pane: PaneId, index: usize, name: &str, effects: &mut Effects) {
    let is_overview = state.view.pane == PaneId::Overview;
    show_pane(state, pane, effects);
    if is_overview {
        set_filter(state, "");
    }
    let log = selection::find_partition(name, state);
    let world = state.frozen.as_ref().map_or(&state.world, |frozen| &frozen.world);
    let view = &mut state.view;
    match pane {
        PaneId::Recovery if let Some(log) = log => {
            view.partition_detail = None;
            view.recovery_table.select(log);
        }
        PaneId::Segments if let Some(facts) = &world.retention => {
            let log = facts.host.logs.iter().find(|log| log.facts.dir_name == name);
            let key = match log {
                Some(log) if world.logs.topics().iter().all(|topic| topic != name) => {
                    RetentionRowKey::Partition(partition_dir_key(log))
                }
                _ => RetentionRowKey::Topic(name.to_owned()),
            };
            view.segments.select(facts, key);
        }
        PaneId::Volumes if let Some(facts) = &world.volumes => {
            view.cluster_volumes = None;
            view.volumes.select_named(&facts.report, name);
        }
        PaneId::Replicas => view.replicas.select_clicked(&world.cluster, is_overview, index, name),
        _ => {}
    }
}
