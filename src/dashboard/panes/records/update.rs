//! Opens the record viewer, reads its windows and handles its keys.
//!
//! A *window* is the run of rows that is in memory, and its *anchor* is the offset, time or text at which it is read.
//! The `Grain` says whether a row is a batch or a record. A *loss* is a range of offsets that a plan or the broker's
//! next startup would lose.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;

use super::state::{InputKind, LoadedWindow, Sought, Viewer, WindowPurpose};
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
use crate::dashboard::update::common::ask;
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::parse_time;
use crate::present::records::{Grain, RecordWindow, WindowAnchor, WindowRow};
use crate::terms::{Offset, Order, Timestamp};

/// The next window is read once the cursor is this close to the edge.
const READ_AHEAD_ROWS: usize = 60;

/// Opens the viewer in place of the pane and its dialogs.
fn open(state: &mut State, partition: PartitionDir, anchor: WindowAnchor, grain: Grain, effects: &mut Effects) {
    if state.setup.subject == ScreenSource::Recording {
        return state.view.tell(NoticeLevel::Warn, "A recording holds no records.", state.now);
    }
    let view = &mut state.view;
    let (mut covered, plan_loss) = match view.viewer.take() {
        Some(earlier) if view.overlays.is_empty() => (earlier.covered, earlier.plan_loss),
        _ => (Vec::new(), None),
    };
    covered.append(&mut view.overlays);
    view.notice = None;
    view.viewer = Some(Viewer {
        partition: partition.clone(),
        pane: view.pane,
        covered,
        plan_loss,
        loss_index: 0,
        top: grain,
        page: None,
        cursor: 0,
        record: None,
        reading: None,
        sought: None,
        input: None,
        search: String::new(),
        message: None,
        commits: BTreeMap::new(),
    });
    read(state, anchor, WindowPurpose::Jump(grain), effects);
    ask(Query::Commits(partition), effects);
}

/// Opens the viewer at a typed offset or time. Without one, it opens at the partition's loss, or else at its start.
pub(crate) fn open_at(state: &mut State, partition: PartitionDir, place: &str, effects: &mut Effects) {
    let losses = state.world.logs.start_loss().map_or_default(ranked);
    let loss = losses.iter().position(|loss| loss.partition == partition.name && loss.state != RecordState::Expired);
    let first = loss.and_then(|index| losses.get(index)?.first_offset);
    let anchor = match place {
        "" => Ok(WindowAnchor::Offset(first.unwrap_or(Offset::ZERO))),
        place => parse_place(place, state.now, &state.setup.zone),
    };
    match anchor {
        Ok(anchor) => open(state, partition, anchor, Grain::Records, effects),
        Err(why) => state.view.tell(NoticeLevel::Warn, why, state.now),
    }
    if let Some(viewer) = &mut state.view.viewer {
        viewer.loss_index = loss.unwrap_or(0);
    }
}

/// Opens the viewer at an offset, and asks for the file to export to.
pub(crate) fn open_export(state: &mut State, partition: PartitionDir, from: Offset, effects: &mut Effects) {
    let file = TextField::proposed(format!("{}.jsonl", partition.name));
    open(state, partition, WindowAnchor::Offset(from), Grain::Records, effects);
    if let Some(viewer) = &mut state.view.viewer {
        viewer.sought = (from > Offset::ZERO).then_some(Sought::Typed(from));
        viewer.input = Some((InputKind::Export, file));
    }
}

/// Opens the records of the selected row. On the overview, they are the first ones that a start would lose.
pub(crate) fn open_selected(state: &mut State, effects: &mut Effects) {
    if open_row(state, Grain::Records, effects) {
        return;
    }
    let row = selection::selected_partition(state);
    if let Some(partition) = row.and_then(|row| PartitionDir::of_row(&state.shown().logs, row)) {
        return open_at(state, partition, "", effects);
    }
    let loss = if state.view.pane == PaneId::Overview { state.world.logs.start_loss() } else { None };
    if !loss.cloned().is_some_and(|account| open_loss(state, &account, 0, effects)) {
        let text = "Select a partition of this broker first, or type :records PARTITION.";
        state.view.tell(NoticeLevel::Note, text, state.now);
    }
}

/// Opens the viewer at the finding or segment under the pane's cursor, and returns `false` on any other row. `rows` is
/// the grain for a segment of the Recovery or Segments pane. Everything else opens as records.
pub(crate) fn open_row(state: &mut State, rows: Grain, effects: &mut Effects) -> bool {
    let Some((partition, offset, grain)) = selected_place(state, rows) else {
        return false;
    };
    open(state, partition, WindowAnchor::Offset(offset), grain, effects);
    true
}

fn selected_place(state: &State, rows: Grain) -> Option<(PartitionDir, Offset, Grain)> {
    let world = state.shown();
    let row = selection::selected_partition(state)?;
    let partition = PartitionDir::of_row(&world.logs, row)?;
    if let (PaneId::Recovery, Some(detail)) = (state.view.pane, &state.view.detail)
        && let DetailItem::Finding(finding) = detail.selected(world)?
    {
        let base = || finding.file.as_ref()?.split('.').next()?.parse().ok().map(Offset);
        return Some((partition, finding.offset.or_else(base).unwrap_or_default(), Grain::Records));
    }
    let grain = if state.view.pane == PaneId::Volumes { Grain::Records } else { rows };
    Some((partition, selection::selected_offset(state)?, grain))
}

/// Returns the losses whose offsets are known: the plan's own first, and larger ones before smaller ones.
fn ranked(account: &LossAccount) -> Vec<&LossEntry> {
    let is_shown = |loss: &&LossEntry| loss.first_offset.is_some() && loss.cause != LossCause::OtherBrokers;
    let mut losses: Vec<_> = account.entries.iter().filter(is_shown).collect();
    losses.order_by_key(|loss| {
        let is_expired = loss.state == RecordState::Expired;
        (loss.cause != LossCause::Plan, is_expired, Reverse(loss.count.number()))
    });
    losses
}

/// Opens the viewer at a loss on this host, from the one with the index `from` on. Returns `false` if there is none.
fn open_loss(state: &mut State, account: &LossAccount, from: usize, effects: &mut Effects) -> bool {
    let losses = ranked(account);
    let logs = &state.world.logs;
    let mut all = losses.iter().enumerate().cycle().skip(from).take(losses.len());
    let found = all.find_map(|(index, loss)| {
        let row = logs.row(selection::find_log(&loss.partition, state)?)?;
        Some((index, PartitionDir::of_row(logs, row)?, loss.first_offset?))
    });
    let Some((index, partition, first)) = found else {
        return false;
    };
    open(state, partition, WindowAnchor::Offset(first), Grain::Records, effects);
    if let Some(viewer) = &mut state.view.viewer {
        (viewer.loss_index, viewer.sought) = (index, Some(Sought::Loss(first)));
    }
    true
}

/// Opens the records that the plan on screen loses.
pub(crate) fn open_plan(state: &mut State, effects: &mut Effects) {
    let Some(loss) = state.plan_loss() else {
        return;
    };
    if !open_loss(state, &loss, 0, effects) {
        let text = "This plan names no lost records that are on this host.";
        state.view.tell(NoticeLevel::Note, text, state.now);
    } else if let Some(viewer) = &mut state.view.viewer {
        viewer.plan_loss = Some(loss);
    }
}

fn read(state: &mut State, anchor: WindowAnchor, purpose: WindowPurpose, effects: &mut Effects) {
    let view = &mut state.view;
    let Some(viewer) = &mut view.viewer else {
        return;
    };
    view.last_read += 1;
    viewer.reading = Some((view.last_read, purpose));
    let question =
        Query::Records { id: view.last_read, partition: viewer.partition.clone(), anchor, grain: purpose.grain() };
    ask(question, effects);
}

/// Takes the result of the read `id`, unless a newer read has replaced it. `Ok(None)` means that nothing matched.
pub(crate) fn on_window(state: &mut State, id: u64, window: Result<Option<Arc<RecordWindow>>, String>) {
    let Some(viewer) = &mut state.view.viewer else {
        return;
    };
    let Some((_, purpose)) = viewer.reading.take_if(|reading| reading.0 == id) else {
        return;
    };
    let sought = viewer.sought.take();
    match window {
        Ok(Some(window)) => {
            // The cursor may have moved on while the window was read.
            let stays = if matches!(purpose, WindowPurpose::Scroll(_)) { viewer.selected() } else { None };
            let cursor = stays.and_then(|row| {
                let mut entries = window.entries.iter();
                entries.position(|entry| entry.first == row.first && entry.batch().is_some() == row.batch().is_some())
            });
            viewer.cursor = cursor.unwrap_or(window.at);
            let missed = sought.zip(window.entries.get(window.at));
            if let Some(message) = missed.and_then(|(sought, found)| sought.miss_text(found)) {
                viewer.message = Some(message);
            }
            viewer.page = Some(LoadedWindow { id, purpose, window });
        }
        Ok(None) if purpose == WindowPurpose::Search => {
            viewer.message = Some(format!(
                "No later record contains {} (case matters). Press Home to search from the start.",
                viewer.search
            ));
        }
        Ok(None) => viewer.message = Some("No record has this time or a later one.".to_owned()),
        Err(cause) => viewer.message = Some(cause),
    }
}

/// Closes the viewer, and returns the dialogs that it covered.
pub(crate) fn close(state: &mut State, effects: &mut Effects) -> Vec<Overlay> {
    let Some(viewer) = state.view.viewer.take() else {
        return Vec::new();
    };
    if viewer.reading.is_some() {
        ask(Query::StopReading, effects);
    }
    viewer.covered
}

/// Closes the viewer once another pane is in front.
pub(crate) fn after_event(state: &mut State, effects: &mut Effects) {
    let viewer = state.view.viewer.as_ref();
    if viewer.is_some_and(|viewer| viewer.pane != state.view.pane) {
        close(state, effects);
    }
}

/// Parses an offset or a time. A time without a zone is in `zone`, and one without a date is on the date of `day`.
fn parse_place(text: &str, day: Timestamp, zone: &TimeZone) -> Result<WindowAnchor, String> {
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
    let Some(viewer) = &mut state.view.viewer else {
        return false;
    };
    if viewer.page.is_some() && *action != Action::Nothing {
        viewer.message = None;
    }
    if viewer.input.is_some() && *action != Action::Quit {
        on_input(state, action, effects);
        return true;
    }
    let here = viewer.selected().map_or(Offset::ZERO, |entry| entry.first);
    let grain = viewer.grain();
    let mut go = |state: &mut State, offset, purpose| read(state, WindowAnchor::Offset(offset), purpose, effects);
    match (action, &mut viewer.record) {
        (Action::MoveBy(lines), Some(scroll)) => *scroll = scroll.saturating_add_signed(*lines),
        (Action::Back, record @ Some(_)) => *record = None,
        (Action::Enter | Action::Choose('d' | 'b'), Some(_)) | (Action::ToggleMark | Action::ShowRecords, _) => {}
        (Action::MoveBy(rows), None) => {
            if let Some(offset) = move_by(viewer, *rows) {
                go(state, offset, WindowPurpose::Scroll(grain));
            }
        }
        (Action::First, _) => go(state, Offset::ZERO, WindowPurpose::Jump(grain)),
        (Action::Last, _) => go(state, Offset(i64::MAX), WindowPurpose::Jump(grain)),
        (Action::Refresh, _) => go(state, here, WindowPurpose::Scroll(grain)),
        (Action::Enter | Action::Choose('d' | 'b'), None) if grain == Grain::Batches => {
            go(state, here, WindowPurpose::Jump(Grain::Records));
        }
        (Action::Enter | Action::Choose('d'), None) => {
            if viewer.selected().and_then(WindowRow::batch).is_some() {
                // Read the window again at this record, because only the anchor's value is loaded in full.
                viewer.record = Some(0);
                go(state, here, WindowPurpose::Scroll(grain));
            }
        }
        (Action::Back, None) if viewer.reading.is_some_and(|reading| reading.1 == WindowPurpose::Search) => {
            viewer.reading = None;
            ask(Query::StopReading, effects);
        }
        (Action::Back, None) if grain == viewer.top => state.view.overlays = close(state, effects),
        (Action::Back, None) => {
            let top = viewer.top;
            go(state, here, WindowPurpose::Jump(top));
        }
        (Action::Choose('b'), None) => go(state, here, WindowPurpose::Jump(Grain::Batches)),
        _ => return on_command(state, action, here, effects),
    }
    true
}

/// Moves the cursor. Returns its offset if the next window is due.
fn move_by(viewer: &mut Viewer, rows: isize) -> Option<Offset> {
    let window = &viewer.page.as_ref()?.window;
    let last = window.entries.len().saturating_sub(1);
    viewer.cursor = cursor::moved(viewer.cursor, rows, window.entries.len());
    let is_due = if rows < 0 {
        window.has_earlier && viewer.cursor < READ_AHEAD_ROWS
    } else {
        window.has_later && last - viewer.cursor < READ_AHEAD_ROWS
    };
    let selected = viewer.selected()?;
    (is_due && viewer.reading.is_none()).then_some(selected.first)
}

/// Handles the actions other than moves. `here` is the offset under the cursor. An action that the last arms do not
/// list closes the viewer, and is then left to the shared keys.
fn on_command(state: &mut State, action: &Action, here: Offset, effects: &mut Effects) -> bool {
    let Some(viewer) = &mut state.view.viewer else {
        return false;
    };
    let name = viewer.partition.name.clone();
    match action {
        Action::Choose('g') => viewer.input = Some((InputKind::GoTo, TextField::default())),
        Action::Choose('n') if !viewer.search.is_empty() => search(state, here.plus(1), effects),
        Action::OpenFilter | Action::Choose('n') => {
            viewer.input = Some((InputKind::Search, TextField::proposed(viewer.search.clone())));
        }
        Action::Choose('E') => {
            let file = TextField::proposed(format!("{name}-from-{here}.jsonl"));
            viewer.input = Some((InputKind::Export, file));
        }
        Action::Choose(']') => {
            let next = viewer.loss_index + 1;
            let loss = viewer.plan_loss.as_ref().or(state.world.logs.start_loss()).cloned();
            if !loss.is_some_and(|account| open_loss(state, &account, next, effects)) {
                let text = "No loss is known. :verify also reads the segments that startup skips.";
                state.view.tell(NoticeLevel::Note, text, state.now);
            }
        }
        Action::OpenForm(FormKind::Truncate) => truncate::open_truncate(state, Some(name), effects),
        Action::OpenForm(FormKind::Retention) => {
            close(state, effects);
            retention::update::open_form(state, Some(name), None, effects);
        }
        Action::OpenForm(FormKind::Recover) if !viewer.covered.is_empty() => {
            state.view.overlays = close(state, effects);
        }
        Action::SortBeside(_) | Action::TurnOrder => {
            viewer.message = Some("Records are always in the order of their offsets.".to_owned());
        }
        Action::Nothing
        | Action::Choose(_)
        | Action::OpenHelp
        | Action::OpenCommand
        | Action::OpenActs
        | Action::OpenLines
        | Action::Freeze
        | Action::SaveScreen
        | Action::Record(_)
        | Action::Quit
        | Action::ShowVerdict
        | Action::Service(_)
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
    if let Some(viewer) = &mut state.view.viewer {
        viewer.record = None;
        let anchor = WindowAnchor::Text(from, viewer.search.clone());
        read(state, anchor, WindowPurpose::Search, effects);
    }
}

fn on_input(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(viewer) = &mut state.view.viewer else {
        return;
    };
    let Some((kind, mut field)) = viewer.input.take() else {
        return;
    };
    let text = field.value().to_owned();
    let here = viewer.selected().map_or(Offset::ZERO, |entry| entry.first);
    match (action, kind) {
        (Action::Back, _) => return,
        (Action::Edit(edit), _) => field.edit(*edit),
        (Action::Enter, _) if text.trim().is_empty() => return,
        (Action::Enter, InputKind::Search) => {
            viewer.search = text;
            return search(state, here, effects);
        }
        (Action::Enter, InputKind::Export) => {
            ask(Query::Export(viewer.partition.clone(), here, text.trim().into()), effects);
            return state.view.tell(NoticeLevel::Note, "Exporting…", state.now);
        }
        (Action::Enter, InputKind::GoTo) => {
            let day = viewer.selected().and_then(WindowRow::timestamp).unwrap_or(state.now);
            match parse_place(text.trim(), day, &state.setup.zone) {
                Ok(anchor) => {
                    viewer.record = None;
                    if let WindowAnchor::Offset(offset) = anchor {
                        viewer.sought = Some(Sought::Typed(offset));
                    }
                    let purpose = WindowPurpose::Jump(viewer.grain());
                    return read(state, anchor, purpose, effects);
                }
                Err(why) => viewer.message = Some(why),
            }
        }
        _ => {}
    }
    viewer.input = Some((kind, field));
}
