//! Opens the record viewer, reads its windows and handles its keys.
//!
//! A *window* is the run of rows that is in memory, and its *anchor* is the offset, time or text at which it is read.
//! The *grain* says whether a row is a batch or a record. A *loss* is a range of offsets that a plan or the broker's
//! next startup would lose.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;

use super::state::{LoadedWindow, RecordViewer, SoughtOffset, ViewerInput, WindowPurpose};
use crate::dashboard::action::{Action, FormKind, PaneId};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{retention, truncate};
use crate::dashboard::kit::{TextField, cursor};
use crate::dashboard::panes::recovery::state::detail::DetailItem;
use crate::dashboard::query::Query;
use crate::dashboard::selection;
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::update::common::send_query;
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::parse_time;
use crate::present::records::{RecordWindow, WindowAnchor, WindowRow, WindowRowKind};
use crate::terms::{Offset, Order, Timestamp};

/// The next window is read once the cursor is this close to the edge.
const READ_AHEAD_ROWS: usize = 60;

/// Opens the viewer in place of the pane and its dialogs.
fn open(state: &mut State, partition: PartitionDir, anchor: WindowAnchor, grain: WindowRowKind, effects: &mut Effects) {
    if state.setup.source == ScreenSource::Recording {
        return state.view.show_notice(NoticeLevel::Warn, "A recording holds no records.", state.now);
    }
    let view = &mut state.view;
    // A viewer that is replaced passes on the dialogs that it covers.
    let (mut covered_dialogs, plan_loss) = match view.record_viewer.take() {
        Some(earlier) if view.overlays.is_empty() => (earlier.covered_dialogs, earlier.plan_loss),
        _ => (Vec::new(), None),
    };
    covered_dialogs.append(&mut view.overlays);
    view.notice = None;
    view.record_viewer = Some(RecordViewer {
        partition: partition.clone(),
        pane: view.pane,
        covered_dialogs,
        plan_loss,
        loss_index: 0,
        opening_grain: grain,
        loaded: None,
        cursor: 0,
        record_scroll: None,
        pending_read: None,
        sought_offset: None,
        input: None,
        search_text: String::new(),
        message: None,
        group_commits: BTreeMap::new(),
    });
    read_window(state, anchor, WindowPurpose::Jump(grain), effects);
    send_query(Query::GroupCommits(partition), effects);
}

/// Opens the viewer at a typed offset or time. Without one, it opens at the partition's loss, or else at its start.
pub(crate) fn open_at(state: &mut State, partition: PartitionDir, typed: &str, effects: &mut Effects) {
    let losses = state.world.logs.loss_at_startup().map_or_default(ranked_losses);
    let loss = losses.iter().position(|loss| loss.partition == partition.name && loss.state != RecordState::Expired);
    let first = loss.and_then(|index| losses.get(index)?.first_offset);
    let anchor = match typed {
        "" => Ok(WindowAnchor::Offset(first.unwrap_or(Offset::ZERO))),
        typed => parse_anchor(typed, state.now, &state.setup.zone),
    };
    match anchor {
        Ok(anchor) => open(state, partition, anchor, WindowRowKind::Records, effects),
        Err(why) => state.view.show_notice(NoticeLevel::Warn, why, state.now),
    }
    if let Some(viewer) = &mut state.view.record_viewer {
        viewer.loss_index = loss.unwrap_or(0);
    }
}

/// Opens the viewer at an offset, and asks for the file to export to.
pub(crate) fn open_export(state: &mut State, partition: PartitionDir, from: Offset, effects: &mut Effects) {
    let file = TextField::proposed(format!("{}.jsonl", partition.name));
    open(state, partition, WindowAnchor::Offset(from), WindowRowKind::Records, effects);
    if let Some(viewer) = &mut state.view.record_viewer {
        viewer.sought_offset = (from > Offset::ZERO).then_some(SoughtOffset::Typed(from));
        viewer.input = Some((ViewerInput::Export, file));
    }
}

/// Opens the records of the selected row. On the overview, they are the first ones that startup would lose.
pub(crate) fn open_selected(state: &mut State, effects: &mut Effects) {
    if open_finding_or_segment(state, WindowRowKind::Records, effects) {
        return;
    }
    let row = selection::selected_partition(state);
    if let Some(partition) = row.and_then(|row| PartitionDir::of_row(&state.world_on_screen().logs, row)) {
        return open_at(state, partition, "", effects);
    }
    let loss = if state.view.pane == PaneId::Overview { state.world.logs.loss_at_startup() } else { None };
    if !loss.cloned().is_some_and(|account| open_loss(state, &account, 0, effects)) {
        let text = "Select a partition of this broker first, or type :records PARTITION.";
        state.view.show_notice(NoticeLevel::Note, text, state.now);
    }
}

/// Opens the viewer at the finding or segment under the pane's cursor, and returns `false` on any other row.
/// `segment_grain` applies to a segment of the Recovery or Segments pane. Everything else opens as records.
pub(crate) fn open_finding_or_segment(state: &mut State, segment_grain: WindowRowKind, effects: &mut Effects) -> bool {
    let Some((partition, offset, grain)) = selected_position(state, segment_grain) else {
        return false;
    };
    open(state, partition, WindowAnchor::Offset(offset), grain, effects);
    true
}

fn selected_position(state: &State, segment_grain: WindowRowKind) -> Option<(PartitionDir, Offset, WindowRowKind)> {
    let world = state.world_on_screen();
    let row = selection::selected_partition(state)?;
    let partition = PartitionDir::of_row(&world.logs, row)?;
    if let (PaneId::Recovery, Some(detail)) = (state.view.pane, &state.view.partition_detail)
        && let DetailItem::Finding(finding) = detail.selected_item(world)?
    {
        let segment_base = || finding.file.as_ref()?.split('.').next()?.parse().ok().map(Offset);
        return Some((partition, finding.offset.or_else(segment_base).unwrap_or_default(), WindowRowKind::Records));
    }
    let grain = if state.view.pane == PaneId::Volumes { WindowRowKind::Records } else { segment_grain };
    Some((partition, selection::selected_offset(state)?, grain))
}

/// Returns the losses whose offsets are known: the plan's own first, and larger ones before smaller ones.
fn ranked_losses(account: &LossAccount) -> Vec<&LossEntry> {
    // An `OtherBrokers` entry only repeats a loss of the plan for the other replicas.
    let can_be_shown = |loss: &&LossEntry| loss.first_offset.is_some() && loss.cause != LossCause::OtherBrokers;
    let mut losses: Vec<_> = account.entries.iter().filter(can_be_shown).collect();
    losses.order_by_key(|loss| {
        let is_expired = loss.state == RecordState::Expired;
        (loss.cause != LossCause::Plan, is_expired, Reverse(loss.count.value()))
    });
    losses
}

/// Opens the viewer at a loss on this host, from the one with the index `from` on. Returns `false` if there is none.
fn open_loss(state: &mut State, account: &LossAccount, from: usize, effects: &mut Effects) -> bool {
    let losses = ranked_losses(account);
    let logs = &state.world.logs;
    let mut all = losses.iter().enumerate().cycle().skip(from).take(losses.len());
    let found = all.find_map(|(index, loss)| {
        let row = logs.row(selection::find_partition(&loss.partition, state)?)?;
        Some((index, PartitionDir::of_row(logs, row)?, loss.first_offset?))
    });
    let Some((index, partition, first)) = found else {
        return false;
    };
    open(state, partition, WindowAnchor::Offset(first), WindowRowKind::Records, effects);
    if let Some(viewer) = &mut state.view.record_viewer {
        viewer.loss_index = index;
        viewer.sought_offset = Some(SoughtOffset::Loss(first));
    }
    true
}

pub(crate) fn open_plan_loss(state: &mut State, effects: &mut Effects) {
    let Some(loss) = state.plan_loss() else {
        return;
    };
    if !open_loss(state, &loss, 0, effects) {
        let text = "This plan names no lost records that are on this host.";
        state.view.show_notice(NoticeLevel::Note, text, state.now);
    } else if let Some(viewer) = &mut state.view.record_viewer {
        viewer.plan_loss = Some(loss);
    }
}

fn read_window(state: &mut State, anchor: WindowAnchor, purpose: WindowPurpose, effects: &mut Effects) {
    let view = &mut state.view;
    let Some(viewer) = &mut view.record_viewer else {
        return;
    };
    view.last_record_read_id += 1;
    viewer.pending_read = Some((view.last_record_read_id, purpose));
    let query = Query::Records {
        id: view.last_record_read_id,
        partition: viewer.partition.clone(),
        anchor,
        grain: purpose.grain(),
    };
    send_query(query, effects);
}

/// Takes the result of the read `id`, unless a newer read has replaced it. `Ok(None)` means that nothing matched.
pub(crate) fn on_window_read(state: &mut State, id: u64, window: Result<Option<Arc<RecordWindow>>, String>) {
    let Some(viewer) = &mut state.view.record_viewer else {
        return;
    };
    let Some((_, purpose)) = viewer.pending_read.take_if(|(pending_id, _)| *pending_id == id) else {
        return;
    };
    let sought = viewer.sought_offset.take();
    match window {
        Ok(Some(window)) => {
            // The cursor may have moved on while the window was read.
            let kept_row = if matches!(purpose, WindowPurpose::Scroll(_)) { viewer.selected_row() } else { None };
            let cursor = kept_row.and_then(|row| {
                let mut entries = window.entries.iter();
                entries.position(|entry| {
                    entry.first_offset == row.first_offset && entry.batch().is_some() == row.batch().is_some()
                })
            });
            viewer.cursor = cursor.unwrap_or(window.anchor_index);
            let target_and_row = sought.zip(window.entries.get(window.anchor_index));
            if let Some(message) = target_and_row.and_then(|(sought, found)| sought.miss_text(found)) {
                viewer.message = Some(message);
            }
            viewer.loaded = Some(LoadedWindow { id, purpose, window });
        }
        Ok(None) if purpose == WindowPurpose::Search => {
            viewer.message = Some(format!(
                "No later record contains {} (case matters). Press Home to search from the start.",
                viewer.search_text
            ));
        }
        Ok(None) => viewer.message = Some("No record has this time or a later one.".to_owned()),
        Err(cause) => viewer.message = Some(cause),
    }
}

/// Closes the viewer, and returns the dialogs that it covered.
pub(crate) fn close(state: &mut State, effects: &mut Effects) -> Vec<Overlay> {
    let Some(viewer) = state.view.record_viewer.take() else {
        return Vec::new();
    };
    if viewer.pending_read.is_some() {
        send_query(Query::CancelRecords, effects);
    }
    viewer.covered_dialogs
}

pub(crate) fn close_if_pane_changed(state: &mut State, effects: &mut Effects) {
    if state.view.record_viewer.as_ref().is_some_and(|viewer| viewer.pane != state.view.pane) {
        close(state, effects);
    }
}

/// Parses an offset or a time. A time without a zone is in `zone`, and one without a date is on the date of `day`.
fn parse_anchor(text: &str, day: Timestamp, zone: &TimeZone) -> Result<WindowAnchor, String> {
    if let Ok(offset @ 0..) = text.replace([',', '_'], "").parse::<i64>() {
        return Ok(WindowAnchor::Offset(Offset(offset)));
    }
    let of_day = || {
        if !text.contains(':') {
            return None;
        }
        let time: Time = text.parse().ok()?;
        let day = jiff::Timestamp::from_millisecond(day.0).ok()?;
        Some(day.to_zoned_datetime(zone.clone()).date().to_datetime(time))
    };
    let local = || {
        let civil = text.parse::<DateTime>().ok().or_else(of_day)?;
        Some(Timestamp(civil.to_zoned_datetime(zone.clone()).ok()?.timestamp().as_millisecond()))
    };
    let time = parse_time(text).ok().or_else(local);
    let error = "Type an offset such as 1660, or a time such as 09:41 or 2026-11-30 09:41:07.";
    time.map(WindowAnchor::Time).ok_or_else(|| error.to_owned())
}

/// Handles an action while the viewer is open and no dialog covers it. Returns `false` to leave it to the shared keys.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) -> bool {
    let Some(viewer) = &mut state.view.record_viewer else {
        return false;
    };
    if viewer.loaded.is_some() && *action != Action::Nothing {
        viewer.message = None;
    }
    if viewer.input.is_some() && *action != Action::Quit {
        on_input_line_action(state, action, effects);
        return true;
    }
    let here = viewer.selected_row().map_or(Offset::ZERO, |entry| entry.first_offset);
    let grain = viewer.grain();
    let mut read_at =
        |state: &mut State, offset, purpose| read_window(state, WindowAnchor::Offset(offset), purpose, effects);
    match (action, &mut viewer.record_scroll) {
        (Action::MoveBy(lines), Some(scroll)) => *scroll = scroll.saturating_add_signed(*lines),
        (Action::Back, record @ Some(_)) => *record = None,
        (Action::Enter | Action::Letter('d' | 'b'), Some(_)) | (Action::ToggleMark | Action::ShowRecords, _) => {}
        (Action::MoveBy(rows), None) => {
            if let Some(offset) = move_cursor(viewer, *rows) {
                read_at(state, offset, WindowPurpose::Scroll(grain));
            }
        }
        (Action::MoveToFirst, _) => read_at(state, Offset::ZERO, WindowPurpose::Jump(grain)),
        (Action::MoveToLast, _) => read_at(state, Offset(i64::MAX), WindowPurpose::Jump(grain)),
        (Action::Refresh, _) => read_at(state, here, WindowPurpose::Scroll(grain)),
        (Action::Enter | Action::Letter('d' | 'b'), None) if grain == WindowRowKind::Batches => {
            read_at(state, here, WindowPurpose::Jump(WindowRowKind::Records));
        }
        (Action::Enter | Action::Letter('d'), None) => {
            if viewer.selected_row().and_then(WindowRow::batch).is_some() {
                // Read the window again at this record, because only the anchor's value is loaded in full.
                viewer.record_scroll = Some(0);
                read_at(state, here, WindowPurpose::Scroll(grain));
            }
        }
        (Action::Back, None) if viewer.pending_read.is_some_and(|(_, purpose)| purpose == WindowPurpose::Search) => {
            viewer.pending_read = None;
            send_query(Query::CancelRecords, effects);
        }
        (Action::Back, None) if grain == viewer.opening_grain => state.view.overlays = close(state, effects),
        (Action::Back, None) => {
            let top = viewer.opening_grain;
            read_at(state, here, WindowPurpose::Jump(top));
        }
        (Action::Letter('b'), None) => read_at(state, here, WindowPurpose::Jump(WindowRowKind::Batches)),
        _ => return on_other_action(state, action, here, effects),
    }
    true
}

/// Moves the cursor. Returns its offset if the next window is due.
fn move_cursor(viewer: &mut RecordViewer, rows: isize) -> Option<Offset> {
    let window = &viewer.loaded.as_ref()?.window;
    let last = window.entries.len().saturating_sub(1);
    viewer.cursor = cursor::moved(viewer.cursor, rows, window.entries.len());
    let is_due = if rows < 0 {
        window.has_earlier && viewer.cursor < READ_AHEAD_ROWS
    } else {
        window.has_later && last - viewer.cursor < READ_AHEAD_ROWS
    };
    let selected = viewer.selected_row()?;
    (is_due && viewer.pending_read.is_none()).then_some(selected.first_offset)
}

/// Handles the actions other than moves. `here` is the offset under the cursor. An action that the last arms do not
/// list closes the viewer, and is then left to the shared keys.
fn on_other_action(state: &mut State, action: &Action, here: Offset, effects: &mut Effects) -> bool {
    let Some(viewer) = &mut state.view.record_viewer else {
        return false;
    };
    let name = viewer.partition.name.clone();
    match action {
        Action::Letter('g') => viewer.input = Some((ViewerInput::GoTo, TextField::default())),
        Action::Letter('n') if !viewer.search_text.is_empty() => search(state, here.plus(1), effects),
        Action::OpenFilter | Action::Letter('n') => {
            viewer.input = Some((ViewerInput::Search, TextField::proposed(viewer.search_text.clone())));
        }
        Action::Letter('E') => {
            let file = TextField::proposed(format!("{name}-from-{here}.jsonl"));
            viewer.input = Some((ViewerInput::Export, file));
        }
        Action::Letter(']') => {
            let next = viewer.loss_index + 1;
            let loss = viewer.plan_loss.as_ref().or(state.world.logs.loss_at_startup()).cloned();
            if !loss.is_some_and(|account| open_loss(state, &account, next, effects)) {
                let text = "No loss is known. :verify also reads the segments that startup skips.";
                state.view.show_notice(NoticeLevel::Note, text, state.now);
            }
        }
        Action::OpenForm(FormKind::Truncate) => truncate::open_truncate(state, Some(name), effects),
        Action::OpenForm(FormKind::Retention) => {
            close(state, effects);
            // `None` names no topic, so the form applies to the partition `name`.
            retention::update::open_form(state, Some(name), None, effects);
        }
        Action::OpenForm(FormKind::Recover) if !viewer.covered_dialogs.is_empty() => {
            state.view.overlays = close(state, effects);
        }
        Action::ShiftSortColumn(_) | Action::ReverseOrder => {
            viewer.message = Some("Records are always in the order of their offsets.".to_owned());
        }
        Action::Nothing
        | Action::Letter(_)
        | Action::OpenHelp
        | Action::OpenCommandLine
        | Action::OpenMenu
        | Action::OpenShellCommands
        | Action::ToggleFreeze
        | Action::SaveScreen
        | Action::ToggleRecording(_)
        | Action::Quit
        | Action::ShowVerdict
        | Action::OpenService(_)
        | Action::SaveDeleted
        | Action::UseBrokerLogin
        | Action::ToggleMouse
        | Action::Do(_) => return false,
        _ => {
            close(state, effects);
            return false;
        }
    }
    true
}

fn search(state: &mut State, from: Offset, effects: &mut Effects) {
    if let Some(viewer) = &mut state.view.record_viewer {
        viewer.record_scroll = None;
        let anchor = WindowAnchor::Text(from, viewer.search_text.clone());
        read_window(state, anchor, WindowPurpose::Search, effects);
    }
}

fn on_input_line_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(viewer) = &mut state.view.record_viewer else {
        return;
    };
    let Some((kind, mut field)) = viewer.input.take() else {
        return;
    };
    let text = field.value().to_owned();
    let here = viewer.selected_row().map_or(Offset::ZERO, |entry| entry.first_offset);
    match (action, kind) {
        (Action::Back, _) => return,
        (Action::Edit(edit), _) => field.edit(*edit),
        (Action::Enter, _) if text.trim().is_empty() => return,
        (Action::Enter, ViewerInput::Search) => {
            viewer.search_text = text;
            return search(state, here, effects);
        }
        (Action::Enter, ViewerInput::Export) => {
            send_query(Query::Export(viewer.partition.clone(), here, text.trim().into()), effects);
            return state.view.show_notice(NoticeLevel::Note, "Exporting…", state.now);
        }
        (Action::Enter, ViewerInput::GoTo) => {
            let day = viewer.selected_row().and_then(WindowRow::timestamp).unwrap_or(state.now);
            match parse_anchor(text.trim(), day, &state.setup.zone) {
                Ok(anchor) => {
                    viewer.record_scroll = None;
                    if let WindowAnchor::Offset(offset) = anchor {
                        viewer.sought_offset = Some(SoughtOffset::Typed(offset));
                    }
                    let purpose = WindowPurpose::Jump(viewer.grain());
                    return read_window(state, anchor, purpose, effects);
                }
                Err(why) => viewer.message = Some(why),
            }
        }
        _ => {}
    }
    viewer.input = Some((kind, field));
}
