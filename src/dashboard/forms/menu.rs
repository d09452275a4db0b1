//! The menu that the `x` key opens. It lists the actions for the selected row, or for the broker if none is selected.
//!
//! No menu item uses a letter that has a meaning in every pane: c, d, g, h, j, k, l, o, q, x and y.

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::action::{Action, FormKind, MenuItem, Operation, OperationTarget, PaneId};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{CHOOSE, CLOSE, Dialog, KeyHint, Theme, fit_to_width, row_mark};
use crate::dashboard::operation;
use crate::dashboard::operation::rules::{menu_item, previewed_cleanup, repair_choices};
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::query::{ReportCommand, ReportKind};
use crate::dashboard::selection::{selected_log_dir, selected_partition, selected_topic};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::plan::cleanup::CleanupGoal;
use crate::plan::{AdminRequest, Class, OnLoss};
use crate::present::confirm::class_label;
use crate::present::offline::request::{EvacuationRequest, Request};
use crate::terms::Offset;

/// Returns the menu with the operations that are available now. If there is none, it has the reason.
pub(crate) fn for_selection(state: &State) -> Overlay {
    let mut items = all_items(state);
    let first_refusal = items.iter().find_map(|item| item.refusal.clone());
    items.retain(|item| item.refusal.is_none() && is_relevant(state, &item.operation));
    for item in &mut items {
        item.letter = pane_key(state, &item.operation).unwrap_or(item.letter);
    }
    let refused = if items.is_empty() { first_refusal } else { None };
    Overlay::Menu { refusal: refused, items, cursor: 0 }
}

/// Returns the key that starts this action in the panes, so that the menu shows the same one. The action's letter in
/// [`all_items`] works too.
fn pane_key(state: &State, operation: &Operation) -> Option<char> {
    // `R` opens the step that the automatic check advises, which need not be a recovery.
    let advice = state.world.logs.advice();
    let advises_other_than_recovery =
        advice.is_some_and(|advice| advice.step_to_open().is_some() && !advice.is_recovery);
    let is_on_this_host = selected_partition(state).is_some() || selected_topic(state).is_some();
    Some(match operation {
        Operation::Recover(OperationTarget::All) if !advises_other_than_recovery => 'R',
        Operation::Scan => 'S',
        Operation::AskTruncateOffset(_) => 'T',
        Operation::AskRetention(_) if is_on_this_host => 'W',
        Operation::AskFreeSpace => 'F',
        Operation::ListAppliedPlans => 'U',
        // The panes cannot use the menu's `v` for this, because that key switches their view.
        Operation::Verify(_) => 'I',
        _ => return None,
    })
}

/// Checks whether this host has what an action works on.
fn is_relevant(state: &State, operation: &Operation) -> bool {
    let is_stopped = state.world.is_broker_down();
    let has_other_dir = state.world.logs.dirs.len() > 1;
    // Only the Replicas pane has the replicas of other brokers, and knows which ones are being moved.
    let is_replicas_pane = state.view.pane == PaneId::Replicas;
    match operation {
        Operation::Balance => has_other_dir,
        Operation::ChangeCluster(AdminRequest::Move { .. }) => is_replicas_pane,
        Operation::AskMoveTarget(_) => is_replicas_pane || has_other_dir,
        Operation::Report(ReportCommand { kind: ReportKind::SafeToStop, .. }) => !is_stopped,
        _ => true,
    }
}

/// Returns the actions for the selected row. Where no row is selected, they are those for the whole broker.
fn all_items(state: &State) -> Vec<MenuItem> {
    let view = &state.view;
    let partition = selected_partition(state);
    let partition_items = || partition.map_or_else(Vec::new, |row| partition_menu(state, row));
    if view.record_viewer.is_some() {
        return partition_items();
    }
    match view.pane {
        PaneId::Mirror => {
            let requests = operation::admin::failover_requests(state).into_iter();
            requests.map(|(letter, request)| menu_item(state, letter, Operation::Failover(request))).collect()
        }
        PaneId::Replicas => operation::admin::menu_items(state),
        PaneId::Segments => {
            let shorten = previewed_cleanup(state).map(|goal| menu_item(state, 'X', Operation::clean_up(goal)));
            let on_files = partition_items();
            let on_cluster = operation::admin::menu_items(state);
            let rest = if state.world.is_broker_down() { [on_files, on_cluster] } else { [on_cluster, on_files] };
            shorten.into_iter().chain(rest.concat()).collect()
        }
        _ if partition.is_some() => partition_items(),
        PaneId::Volumes if view.cluster_volumes.is_some() => cluster_volumes_menu(state),
        PaneId::Volumes if selected_topic(state).is_some() => operation::admin::menu_items(state),
        PaneId::Volumes => log_dir_menu(state),
        PaneId::Overview | PaneId::Recovery | PaneId::Log | PaneId::KafkaLog => broker_menu(state),
    }
}

fn subject_name(state: &State) -> String {
    let partition = selected_partition(state).map(|row| row.dir_name.clone());
    let name = partition.or_else(|| selected_topic(state)).or_else(|| match state.view.pane {
        PaneId::Overview | PaneId::Recovery | PaneId::Log | PaneId::KafkaLog => Some("this broker".to_owned()),
        PaneId::Volumes if state.view.cluster_volumes.is_none() => {
            Some(state.world_on_screen().logs.dir_label(&selected_log_dir(state)?))
        }
        _ => None,
    });
    name.unwrap_or_else(|| "the selected row".to_owned())
}

fn partition_menu(state: &State, row: &PartitionRow) -> Vec<MenuItem> {
    let name = &row.dir_name;
    let mut items = Vec::new();
    if let Some(partition) = PartitionDir::of_row(&state.world_on_screen().logs, row) {
        items.push(menu_item(state, 'V', Operation::ShowRecords(partition.clone(), String::new())));
        items.push(menu_item(state, 'E', Operation::Export(partition, Offset::ZERO)));
    }
    if row.is_metadata_log() {
        items.push(menu_item(state, 'r', Operation::plan(Request::metadata_repair())));
        return items;
    }
    let mut options: Vec<_> = repair_choices(state, row).into_iter().map(|(option, _)| option).collect();
    // Damage below the recovery point needs no decision, but can be salvaged too.
    if !options.contains(&OnLoss::Salvage) {
        options.push(OnLoss::Salvage);
    }
    for option in options {
        let letter = match option {
            OnLoss::Salvage => 's',
            OnLoss::SetAside => 'b',
            OnLoss::CutHere => 'u',
            OnLoss::Leave => 'e',
            OnLoss::LikeKafka | OnLoss::Ask => 'K',
        };
        items.push(menu_item(state, letter, Operation::Repair(row.id, option)));
    }
    items.extend([
        menu_item(state, 'f', Operation::AskDonor(name.clone())),
        menu_item(state, 'r', Operation::Recover(OperationTarget::Partition(row.id))),
        menu_item(state, 'v', Operation::Verify(OperationTarget::Partition(row.id))),
        menu_item(state, 't', Operation::AskTruncateOffset(row.id)),
        menu_item(state, 'm', Operation::AskMoveTarget(name.clone())),
    ]);
    if state.view.pane == PaneId::Recovery && !state.view.recovery_table.marked_partitions.is_empty() {
        items.push(menu_item(state, 'a', Operation::Recover(OperationTarget::Marked)));
    }
    items
}

fn log_dir_menu(state: &State) -> Vec<MenuItem> {
    let mut items = vec![
        menu_item(state, 'f', Operation::AskFreeSpace),
        menu_item(state, 's', Operation::clean_up(CleanupGoal::Leftovers)),
        menu_item(state, 'r', Operation::clean_up(CleanupGoal::PastRetention(Vec::new()))),
        menu_item(state, 't', Operation::clean_up(CleanupGoal::Strays)),
        menu_item(state, 'b', Operation::Balance),
    ];
    let logs = &state.world.logs;
    if let Some(path) = selected_log_dir(state)
        && let Some(dir) = logs.dir_index(&path)
    {
        let request = Box::new(Request::Evacuate(EvacuationRequest::new(path, Vec::new())));
        items.push(MenuItem {
            text: format!("Evacuate {}", subject_name(state)),
            ..menu_item(state, 'e', Operation::PlanWithOptions { request, bootstrap: None })
        });
        items.push(menu_item(state, 'v', Operation::Verify(OperationTarget::Dir(dir))));
        items.push(menu_item(state, 'a', Operation::Recover(OperationTarget::Dir(dir))));
    }
    items
}

/// Returns the actions on a log dir of any broker.
fn cluster_volumes_menu(state: &State) -> Vec<MenuItem> {
    let cordon = |(letter, on)| {
        let volume = cluster_volumes::rows::selected_dir(state)?;
        let change =
            Operation::ChangeCluster(AdminRequest::Cordon { broker: volume.broker, dir: volume.dir.clone(), on });
        Some(MenuItem { risk: class_label(Some(Class::A)), ..menu_item(state, letter, change) })
    };
    [('C', true), ('u', false)].into_iter().filter_map(cordon).collect()
}

fn broker_menu(state: &State) -> Vec<MenuItem> {
    let report = |letter, kind, argument: Option<&str>, text: &str| {
        let report = ReportCommand::new(kind, argument.map(str::to_owned));
        MenuItem { text: text.to_owned(), ..menu_item(state, letter, Operation::Report(report)) }
    };
    let toggle_writes =
        if state.session.is_write_enabled() { Operation::DisableWrites } else { Operation::EnableWrites };
    vec![
        menu_item(state, 's', Operation::Scan),
        menu_item(state, 'v', Operation::Verify(OperationTarget::All)),
        menu_item(state, 'i', Operation::Preflight),
        report('b', ReportKind::SafeToStop, Some("--stop"), "Check whether it is safe to stop"),
        menu_item(state, 'a', Operation::Recover(OperationTarget::All)),
        menu_item(state, 'f', Operation::plan(Request::Fix)),
        menu_item(state, 'u', Operation::ListAppliedPlans),
        menu_item(state, 'p', Operation::ShowPlan),
        menu_item(state, 't', Operation::StopWork),
        menu_item(state, 'w', toggle_writes),
        report('C', ReportKind::Groups, None, "Show the consumer groups"),
        report('H', ReportKind::Transactions, None, "Find hanging transactions"),
        report('A', ReportKind::Audit, None, "Show the audit log"),
        report('J', ReportKind::Jobs, None, "List the jobs"),
        report('B', ReportKind::Quarantine, Some("ls"), "List the backups in the quarantine"),
    ]
}

/// Starts an action of the menu, or shows why it is not available. The letter of a hidden action works too.
pub(crate) fn start_chosen_item(state: &mut State, action: &Action) {
    let Some(Overlay::Menu { items, cursor, .. }) = state.view.top_overlay() else { return };
    let all = all_items(state);
    let item = match action {
        Action::Letter(letter) => items.iter().chain(&all).find(|item| item.letter == *letter),
        _ => items.get(*cursor),
    };
    // These rows do what their keys do on a pane. For a recovery, that includes the choice of repairs.
    let form = item.and_then(|item| match (item.letter, &item.operation) {
        ('R', Operation::Recover(_)) => Some(FormKind::Recover),
        ('W', _) => Some(FormKind::Retention),
        _ => None,
    });
    if let Some(form) = form {
        state.view.overlays.pop();
        return state.queue_action(Action::OpenForm(form));
    }
    let Some(chosen) = item.map(|item| item.operation.clone()) else { return };
    // The host may have changed since the menu was opened.
    let why = operation::rules::refusal(state, &chosen);
    if why.is_none() {
        state.view.overlays.pop();
        state.queue_action(Action::Do(chosen));
    } else if let Some(Overlay::Menu { refusal, .. }) = state.view.top_overlay_mut() {
        *refusal = why;
    }
}

/// Draws the menu. `refusal` says why the operation that was just chosen is not available.
pub(crate) fn menu_dialog(
    items: &[MenuItem],
    cursor: usize,
    refusal: Option<&str>,
    state: &State,
    theme: &Theme,
    screen: Rect,
) -> Dialog {
    let mut dialog = Dialog::new(format!("Actions for {}", subject_name(state)), 96);
    if items.is_empty() {
        dialog.body.text(refusal.unwrap_or("This row has no actions."), theme.text);
        dialog.keys = vec![CLOSE];
        return dialog;
    }
    let risks = items.iter().map(|item| item.risk.len());
    let risk_width = risks.fold("RISK".len(), usize::max);
    // The cursor mark takes 2 columns, the key 5, and the gap before the risk 2.
    let text_width = usize::from(dialog.inner_width(screen)).saturating_sub(9 + risk_width);
    dialog.body.text(format!("  KEY  {}  RISK", fit_to_width("ACTION", text_width)), theme.heading());
    for (index, item) in items.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let is_loss = item.risk == class_label(Some(Class::C));
        let risk_style = if is_loss { theme.danger } else { theme.text };
        let styled = |text: String, own| Span::styled(text, if index == cursor { style } else { own });
        let key = styled(format!("{:<5}", item.letter), theme.key.patch(theme.title));
        let text = styled(fit_to_width(&item.text, text_width) + "  ", theme.text);
        let risk = styled(fit_to_width(item.risk, risk_width), risk_style);
        dialog.body.line(vec![mark, key, text, risk]).clickable(ClickTarget::Action(Action::Letter(item.letter)));
    }
    dialog.keep_visible = Some(cursor + 1);
    if let Some(item) = items.get(cursor) {
        if item.text.chars().count() > text_width {
            dialog.pinned.text(&item.text, theme.text);
        }
        if let Some(why) = refusal.or(item.refusal.as_deref()) {
            dialog.pinned.text(why, theme.warn);
        }
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Start"), CLOSE];
    dialog
}
