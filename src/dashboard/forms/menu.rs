//! `x` opens a menu with the actions for the selected row, and for nothing else.
//!
//! No row uses a letter that has a meaning in every pane: c, d, g, h, j, k, l, o, q, x and y.

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::action::{Action, FormKind, MenuItem, Operation, OperationTarget, PaneId};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{CHOOSE, CLOSE, Dialog, KeyHint, Theme, fit, row_mark};
use crate::dashboard::operation;
use crate::dashboard::operation::rules::{item, repair_choices, tried};
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::query::{ReportCommand, ReportKind};
use crate::dashboard::selection::{selected_partition, selected_topic, selected_volume};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::plan::cleanup::CleanupGoal;
use crate::plan::{AdminRequest, Class, OnLoss};
use crate::present::confirm::class_label;
use crate::present::offline::request::{EvacuationRequest, Request};
use crate::terms::Offset;

/// Returns the dialog with the actions that can apply now. If there is none, it says why.
pub(crate) fn dialog(state: &State) -> Overlay {
    let mut items = menu(state);
    let why = items.iter().find_map(|item| item.refused.clone());
    items.retain(|item| item.refused.is_none() && can_apply(state, &item.act));
    for item in &mut items {
        item.letter = shown_key(state, &item.act).unwrap_or(item.letter);
    }
    let refused = if items.is_empty() { why } else { None };
    Overlay::Acts { refused, items, cursor: 0 }
}

/// Returns the key that starts this action in the panes, so that the menu shows the same one. The action's letter in
/// [`menu`] works too.
fn shown_key(state: &State, act: &Operation) -> Option<char> {
    let advice = state.world.logs.advice();
    let has_other_step = advice.is_some_and(|advice| advice.opens().is_some() && !advice.is_recovery);
    let is_on_this_host = selected_partition(state).is_some() || selected_topic(state).is_some();
    Some(match act {
        Operation::Recover(OperationTarget::All) if !has_other_step => 'R',
        Operation::Scan => 'S',
        Operation::AskTruncate(_) => 'T',
        Operation::AskRetention(_) if is_on_this_host => 'W',
        Operation::AskFree => 'F',
        Operation::ListKept => 'U',
        // On a pane, `v` switches the view.
        Operation::Verify(_) => 'I',
        _ => return None,
    })
}

/// Checks whether this host has what an action works on.
fn can_apply(state: &State, act: &Operation) -> bool {
    let is_stopped = state.world.is_broker_down();
    let has_other_dir = state.world.logs.dirs.len() > 1;
    // Only the Replicas pane has the replicas of other brokers, and knows which ones are being moved.
    let is_replica = state.view.pane == PaneId::Replicas;
    match act {
        Operation::Balance => has_other_dir,
        Operation::Change(AdminRequest::Move { .. }) => is_replica,
        Operation::AskMove(_) => is_replica || has_other_dir,
        Operation::Report(ReportCommand { kind: ReportKind::SafeToStop, .. }) => !is_stopped,
        _ => true,
    }
}

/// Returns the actions for the selected row. Where no row is selected, they are those for the whole broker.
fn menu(state: &State) -> Vec<MenuItem> {
    let view = &state.view;
    let partition = selected_partition(state);
    let of_partition = || partition.map_or_else(Vec::new, |row| partition_menu(state, row));
    match view.pane {
        _ if view.viewer.is_some() => of_partition(),
        PaneId::Mirror => {
            let requests = operation::admin::failover_requests(state).into_iter();
            requests.map(|(letter, request)| item(state, letter, Operation::Failover(request))).collect()
        }
        PaneId::Replicas => operation::admin::items(state),
        PaneId::Segments => {
            let shorten = tried(state).map(|goal| item(state, 'X', Operation::clean_up(goal)));
            let offline = of_partition();
            let live = operation::admin::items(state);
            let rest = if state.world.is_broker_down() { [offline, live] } else { [live, offline] };
            shorten.into_iter().chain(rest.concat()).collect()
        }
        _ if partition.is_some() => of_partition(),
        PaneId::Volumes if view.cluster_volumes.is_some() => cluster_volumes_menu(state),
        PaneId::Volumes if selected_topic(state).is_some() => operation::admin::items(state),
        PaneId::Volumes => log_dir_menu(state),
        PaneId::Overview | PaneId::Recovery | PaneId::Log | PaneId::KafkaLog => broker_menu(state),
    }
}

/// Returns the name of what the menu acts on.
fn subject(state: &State) -> String {
    let partition = selected_partition(state).map(|row| row.dir_name.clone());
    let name = partition.or_else(|| selected_topic(state)).or_else(|| match state.view.pane {
        PaneId::Overview | PaneId::Recovery | PaneId::Log | PaneId::KafkaLog => Some("this broker".to_owned()),
        PaneId::Volumes if state.view.cluster_volumes.is_none() => {
            Some(state.shown().logs.dir_label(&selected_volume(state)?))
        }
        _ => None,
    });
    name.unwrap_or_else(|| "the selected row".to_owned())
}

fn partition_menu(state: &State, row: &PartitionRow) -> Vec<MenuItem> {
    let name = &row.dir_name;
    let mut items = Vec::new();
    if let Some(partition) = PartitionDir::of_row(&state.shown().logs, row) {
        items.push(item(state, 'V', Operation::Records(partition.clone(), String::new())));
        items.push(item(state, 'E', Operation::Export(partition, Offset::ZERO)));
    }
    if row.is_metadata_log() {
        items.push(item(state, 'r', Operation::plan(Request::metadata_repair())));
        return items;
    }
    let mut options: Vec<_> = repair_choices(state, row).into_iter().map(|choice| choice.0).collect();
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
        items.push(item(state, letter, Operation::Decide(row.id, option)));
    }
    items.extend([
        item(state, 'f', Operation::AskDonor(name.clone())),
        item(state, 'r', Operation::Recover(OperationTarget::Log(row.id))),
        item(state, 'v', Operation::Verify(OperationTarget::Log(row.id))),
        item(state, 't', Operation::AskTruncate(row.id)),
        item(state, 'm', Operation::AskMove(name.clone())),
    ]);
    if state.view.pane == PaneId::Recovery && !state.view.table.marks.is_empty() {
        items.push(item(state, 'a', Operation::Recover(OperationTarget::Marked)));
    }
    items
}

fn log_dir_menu(state: &State) -> Vec<MenuItem> {
    let mut items = vec![
        item(state, 'f', Operation::AskFree),
        item(state, 's', Operation::clean_up(CleanupGoal::Leftovers)),
        item(state, 'r', Operation::clean_up(CleanupGoal::PastRetention(Vec::new()))),
        item(state, 't', Operation::clean_up(CleanupGoal::Strays)),
        item(state, 'b', Operation::Balance),
    ];
    let logs = &state.world.logs;
    if let Some(path) = selected_volume(state)
        && let Some(dir) = logs.dir_at(&path)
    {
        let request = Box::new(Request::Evacuate(EvacuationRequest::new(path, Vec::new())));
        items.push(MenuItem {
            text: format!("Evacuate {}", subject(state)),
            ..item(state, 'e', Operation::PlanWithOptions { request, bootstrap: None })
        });
        items.push(item(state, 'v', Operation::Verify(OperationTarget::Dir(dir))));
        items.push(item(state, 'a', Operation::Recover(OperationTarget::Dir(dir))));
    }
    items
}

/// Returns the actions on a log dir of any broker.
fn cluster_volumes_menu(state: &State) -> Vec<MenuItem> {
    let cordon = |(letter, on)| {
        let volume = cluster_volumes::rows::selected(state)?;
        let act = Operation::Change(AdminRequest::Cordon { broker: volume.broker, dir: volume.dir.clone(), on });
        Some(MenuItem { class: class_label(Some(Class::A)), ..item(state, letter, act) })
    };
    [('C', true), ('u', false)].into_iter().filter_map(cordon).collect()
}

fn broker_menu(state: &State) -> Vec<MenuItem> {
    let report = |letter, kind, argument: Option<&str>, text: &str| {
        let report = ReportCommand::new(kind, argument.map(str::to_owned));
        MenuItem { text: text.to_owned(), ..item(state, letter, Operation::Report(report)) }
    };
    let mode = if state.session.is_armed() { Operation::Disarm } else { Operation::Arm };
    vec![
        item(state, 's', Operation::Scan),
        item(state, 'v', Operation::Verify(OperationTarget::All)),
        item(state, 'i', Operation::Preflight),
        report('b', ReportKind::SafeToStop, Some("--stop"), "Check whether it is safe to stop"),
        item(state, 'a', Operation::Recover(OperationTarget::All)),
        item(state, 'f', Operation::plan(Request::Fix)),
        item(state, 'u', Operation::ListKept),
        item(state, 'p', Operation::ShowPlan),
        item(state, 't', Operation::Stop),
        item(state, 'w', mode),
        report('C', ReportKind::Groups, None, "Show the consumer groups"),
        report('H', ReportKind::Transactions, None, "Find hanging transactions"),
        report('A', ReportKind::Audit, None, "Show the audit log"),
        report('J', ReportKind::Jobs, None, "List the jobs"),
        report('B', ReportKind::Quarantine, Some("ls"), "List the backups in the quarantine"),
    ]
}

/// Starts an action of the menu, or shows why it is not available. The letter of a hidden action works too.
pub(crate) fn choose_action(state: &mut State, action: &Action) {
    let Some(Overlay::Acts { items, cursor, .. }) = state.view.top() else {
        return;
    };
    let all = menu(state);
    let item = match action {
        Action::Choose(letter) => items.iter().chain(&all).find(|item| item.letter == *letter),
        _ => items.get(*cursor),
    };
    // These rows do what their keys do on a pane. For a recovery, that includes the choice of repairs.
    let form = item.and_then(|item| match (item.letter, &item.act) {
        ('R', Operation::Recover(_)) => Some(FormKind::Recover),
        ('W', _) => Some(FormKind::Retention),
        _ => None,
    });
    if let Some(form) = form {
        state.view.overlays.pop();
        return state.follow_with(Action::OpenForm(form));
    }
    let Some(act) = item.map(|item| item.act.clone()) else {
        return;
    };
    // The host may have changed since the menu was opened.
    let why = operation::rules::refusal(state, &act);
    if why.is_none() {
        state.view.overlays.pop();
        state.follow_with(Action::Do(act));
    } else if let Some(Overlay::Acts { refused, .. }) = state.view.top_mut() {
        *refused = why;
    }
}

pub(crate) fn actions(
    items: &[MenuItem],
    cursor: usize,
    refused: Option<&str>,
    state: &State,
    theme: &Theme,
    screen: Rect,
) -> Dialog {
    let mut dialog = Dialog::new(format!("Actions for {}", subject(state)), 96);
    if items.is_empty() {
        dialog.body.text(refused.unwrap_or("This row has no actions."), theme.text);
        dialog.keys = vec![CLOSE];
        return dialog;
    }
    let risks = items.iter().map(|item| item.class.len());
    let risk_width = risks.fold("RISK".len(), usize::max);
    let text_width = usize::from(dialog.inner_width(screen)).saturating_sub(9 + risk_width);
    let heading = format!("  KEY  {}  RISK", fit("ACTION", text_width));
    dialog.body.text(heading, theme.heading());
    for (index, item) in items.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let is_loss = item.class == class_label(Some(Class::C));
        let risk_style = if is_loss { theme.danger } else { theme.text };
        let styled = |text: String, own| Span::styled(text, if index == cursor { style } else { own });
        let key = styled(format!("{:<5}", item.letter), theme.key.patch(theme.title));
        let text = styled(fit(&item.text, text_width) + "  ", theme.text);
        let risk = styled(fit(item.class, risk_width), risk_style);
        dialog.body.line(vec![mark, key, text, risk]).clickable(ClickTarget::Act(Action::Choose(item.letter)));
    }
    dialog.keep_visible = Some(cursor + 1);
    if let Some(item) = items.get(cursor) {
        if item.text.chars().count() > text_width {
            dialog.pinned.text(&item.text, theme.text);
        }
        if let Some(why) = refused.or(item.refused.as_deref()) {
            dialog.pinned.text(why, theme.warn);
        }
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Start"), CLOSE];
    dialog
}
