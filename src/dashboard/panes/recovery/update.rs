//! The keys of the Recovery pane.

use super::state::detail::PartitionDetail;
use super::state::{RecoveryPage, RecoveryRow};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::kit::{FOLD_KEY, cursor};
use crate::dashboard::selection;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::LogId;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::update::common::{notify, set_filter};

/// Handles an action while the pane is in front and no dialog is open. Returns `false` to leave it to the shared keys.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) -> bool {
    if state.view.detail.is_some() {
        return on_detail(state, action);
    }
    let table = &mut state.view.table;
    match (action, table.page) {
        (Action::Back, Some(_)) | (Action::Choose('b'), Some(RecoveryPage::Broker)) => table.page = None,
        (Action::MoveBy(lines), Some(_)) => table.scroll = table.scroll.saturating_add_signed(*lines),
        (Action::First, Some(_)) => table.scroll = 0,
        (Action::Enter | Action::Last | Action::ToggleMark, Some(_)) => {}
        (Action::Choose('b'), _) => table.open(RecoveryPage::Broker),
        (Action::Choose(FOLD_KEY), None) => table.toggle_fold(),
        (Action::Enter, None) if matches!(table.selected_entry, Some(RecoveryRow::Healthy | RecoveryRow::Minor)) => {
            table.toggle_fold();
        }
        (Action::Enter | Action::Choose('d'), None) => open_selected(state, effects),
        (Action::SortBeside(_) | Action::SortBy(_) | Action::TurnOrder, _) => {
            table.page = None;
            table.move_by(0);
            return false;
        }
        (Action::OpenFilter | Action::SetFilter(_), _) => {
            table.page = None;
            return false;
        }
        _ => return false,
    }
    true
}

/// Handles an action while a partition is open.
fn on_detail(state: &mut State, action: &Action) -> bool {
    let scroll = &mut state.view.table.scroll;
    match action {
        Action::Choose('J') => *scroll += 1,
        Action::Choose('K') => *scroll = scroll.saturating_sub(1),
        Action::MoveBy(_) | Action::First | Action::Last => {
            *scroll = 0;
            return false;
        }
        _ => return false,
    }
    true
}

/// Opens the detail of the selected partition, or the whole text of any other row.
fn open_selected(state: &mut State, effects: &mut Effects) {
    let table = &mut state.view.table;
    match table.selected_entry {
        Some(RecoveryRow::Partition(id)) => open_partition(state, id, effects),
        Some(_) => table.open(RecoveryPage::Selected),
        None => {}
    }
}

fn open_partition(state: &mut State, id: LogId, effects: &mut Effects) {
    state.view.table.select(id);
    state.view.detail = Some(PartitionDetail::new(id));
    read_bytes(state, effects);
}

/// Returns the dir name of the selected partition.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    let row = state.selected_log().filter(|row| !row.is_metadata_log())?;
    Some(row.dir_name.clone())
}

/// Requests the bytes of the selected line if its position changed, which a cursor move or a scan can cause.
pub(crate) fn read_bytes(state: &mut State, effects: &mut Effects) {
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
        effects.push(Effect::ReadBytes { log: detail.log, file, position });
    }
}

pub(crate) fn move_by(state: &mut State, rows: isize, effects: &mut Effects) {
    let Some(detail) = &state.view.detail else {
        state.view.table.move_by(rows);
        return;
    };
    let world = state.shown();
    let Some(row) = world.logs.row(detail.log) else {
        return;
    };
    let cursor = cursor::moved(detail.cursor, rows, PartitionDetail::items(world, row).len());
    if let Some(detail) = &mut state.view.detail
        && detail.cursor != cursor
    {
        detail.cursor = cursor;
        read_bytes(state, effects);
    }
}

/// Opens the partition `name`, whichever pane is in front.
pub(crate) fn jump(state: &mut State, name: &str, effects: &mut Effects) {
    let Some(id) = selection::find_log(name, state) else {
        notify(state, effects, NoticeLevel::Warn, &format!("There is no partition named {name} on this host."));
        return;
    };
    state.view.pane = PaneId::Recovery;
    if !state.view.table.order.contains(&id) {
        set_filter(state, "");
    }
    open_partition(state, id, effects);
}
