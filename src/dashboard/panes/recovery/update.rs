//! Handles the keys of the Recovery pane. It shows one of three things: the table of partitions, a *page* of scrolling
//! text, or the *detail* of one partition with its findings, segments and bytes.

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
    if state.view.partition_detail.is_some() {
        return on_detail_action(state, action);
    }
    let table = &mut state.view.recovery_table;
    match (action, table.open_page) {
        (Action::Back, Some(_)) | (Action::Letter('b'), Some(RecoveryPage::Broker)) => table.open_page = None,
        (Action::MoveBy(lines), Some(_)) => table.scroll = table.scroll.saturating_add_signed(*lines),
        (Action::MoveToFirst, Some(_)) => table.scroll = 0,
        (Action::Enter | Action::MoveToLast | Action::ToggleMark, Some(_)) => {}
        (Action::Letter('b'), _) => table.show_page(RecoveryPage::Broker),
        (Action::Letter(FOLD_KEY), None) => table.toggle_fold(),
        (Action::Enter, None)
            if matches!(table.selected_entry, Some(RecoveryRow::HealthyFold | RecoveryRow::MinorFold)) =>
        {
            table.toggle_fold();
        }
        (Action::Enter | Action::Letter('d'), None) => open_selected(state, effects),
        (Action::ShiftSortColumn(_) | Action::SortPartitions(_) | Action::ReverseOrder, _) => {
            table.open_page = None;
            // This pins the cursor to its row, so that it follows the row into the new order.
            table.move_by(0);
            return false;
        }
        (Action::OpenFilter | Action::SetFilter(_), _) => {
            table.open_page = None;
            return false;
        }
        _ => return false,
    }
    true
}

/// Scrolls the text of the open partition. A cursor move resets the scrolling, and is then left to the shared keys.
fn on_detail_action(state: &mut State, action: &Action) -> bool {
    let scroll = &mut state.view.recovery_table.scroll;
    match action {
        Action::Letter('J') => *scroll += 1,
        Action::Letter('K') => *scroll = scroll.saturating_sub(1),
        Action::MoveBy(_) | Action::MoveToFirst | Action::MoveToLast => {
            *scroll = 0;
            return false;
        }
        _ => return false,
    }
    true
}

/// Opens the detail of the selected partition, or the whole text of any other row.
fn open_selected(state: &mut State, effects: &mut Effects) {
    let table = &mut state.view.recovery_table;
    match table.selected_entry {
        Some(RecoveryRow::Partition(id)) => open_partition(state, id, effects),
        Some(_) => table.show_page(RecoveryPage::SelectedRow),
        None => {}
    }
}

fn open_partition(state: &mut State, id: LogId, effects: &mut Effects) {
    state.view.recovery_table.select(id);
    state.view.partition_detail = Some(PartitionDetail::new(id));
    request_selected_bytes(state, effects);
}

/// Returns the dir name of the selected partition. The metadata log does not count as one.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    let row = state.selected_partition_row().filter(|row| !row.is_metadata_log())?;
    Some(row.dir_name.clone())
}

/// Requests the bytes of the selected line if its position changed, which a cursor move or a scan can cause.
pub(crate) fn request_selected_bytes(state: &mut State, effects: &mut Effects) {
    let selected =
        state.view.partition_detail.as_ref().and_then(|detail| detail.selected_position(state.world_on_screen()));
    let Some(detail) = &mut state.view.partition_detail else { return };
    if detail.requested_position == selected {
        return;
    }
    detail.requested_position.clone_from(&selected);
    detail.bytes = None;
    if let Some((file, position)) = selected {
        effects.push(Effect::ReadBytes { log: detail.row_id, file, position });
    }
}

/// Moves the cursor of the table, or of the open partition.
pub(crate) fn move_by(state: &mut State, rows: isize, effects: &mut Effects) {
    let Some(detail) = &state.view.partition_detail else {
        state.view.recovery_table.move_by(rows);
        return;
    };
    let world = state.world_on_screen();
    let Some(row) = world.logs.row(detail.row_id) else {
        return;
    };
    let cursor = cursor::moved(detail.cursor, rows, PartitionDetail::items(world, row).len());
    if let Some(detail) = &mut state.view.partition_detail
        && detail.cursor != cursor
    {
        detail.cursor = cursor;
        request_selected_bytes(state, effects);
    }
}

pub(crate) fn jump_to_partition(state: &mut State, name: &str, effects: &mut Effects) {
    let Some(id) = selection::find_partition(name, state) else {
        notify(state, effects, NoticeLevel::Warn, &format!("There is no partition named {name} on this host."));
        return;
    };
    state.view.pane = PaneId::Recovery;
    if !state.view.recovery_table.sorted_partitions.contains(&id) {
        set_filter(state, "");
    }
    open_partition(state, id, effects);
}
