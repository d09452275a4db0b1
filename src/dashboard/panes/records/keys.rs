//! The keys of the record viewer.

use super::state::{InputKind, Purpose, Sought, Viewer};
use super::update::{close, open_loss, parse_place, read};
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::{retention, truncate};
use crate::dashboard::kit::{Field, cursor};
use crate::dashboard::query::Question;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::dashboard::update::common::ask;
use crate::present::records::{Anchor, Entry, Grain};
use crate::terms::Offset;

/// The next window is read once the cursor is this close to the edge.
const MARGIN: usize = 60;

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
    let mut go = |state: &mut State, offset, purpose| read(state, Anchor::Offset(offset), purpose, effects);
    match (action, &mut viewer.record) {
        (Action::MoveBy(lines), Some(scroll)) => *scroll = scroll.saturating_add_signed(*lines),
        (Action::Back, record @ Some(_)) => *record = None,
        (Action::Enter | Action::Choose('d' | 'b'), Some(_)) | (Action::ToggleMark | Action::ShowRecords, _) => {}
        (Action::MoveBy(rows), None) => {
            if let Some(offset) = move_by(viewer, *rows) {
                go(state, offset, Purpose::Scroll(grain));
            }
        }
        (Action::First, _) => go(state, Offset::ZERO, Purpose::Jump(grain)),
        (Action::Last, _) => go(state, Offset(i64::MAX), Purpose::Jump(grain)),
        (Action::Refresh, _) => go(state, here, Purpose::Scroll(grain)),
        (Action::Enter | Action::Choose('d' | 'b'), None) if grain == Grain::Batches => {
            go(state, here, Purpose::Jump(Grain::Records));
        }
        (Action::Enter | Action::Choose('d'), None) => {
            if viewer.selected().and_then(Entry::batch).is_some() {
                // Only the anchor of a window has its whole value.
                viewer.record = Some(0);
                go(state, here, Purpose::Scroll(grain));
            }
        }
        (Action::Back, None) if viewer.reading.is_some_and(|reading| reading.1 == Purpose::Search) => {
            viewer.reading = None;
            ask(Question::StopReading, effects);
        }
        (Action::Back, None) if grain == viewer.top => state.view.overlays = close(state, effects),
        (Action::Back, None) => {
            let top = viewer.top;
            go(state, here, Purpose::Jump(top));
        }
        (Action::Choose('b'), None) => go(state, here, Purpose::Jump(Grain::Batches)),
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
        window.has_earlier && viewer.cursor < MARGIN
    } else {
        window.has_later && last - viewer.cursor < MARGIN
    };
    let selected = viewer.selected()?;
    (is_due && viewer.reading.is_none()).then_some(selected.first)
}

/// Handles the actions that do not move in the window.
fn on_command(state: &mut State, action: &Action, here: Offset, effects: &mut Effects) -> bool {
    let Some(viewer) = &mut state.view.viewer else {
        return false;
    };
    let name = viewer.partition.name.clone();
    match action {
        Action::Choose('g') => viewer.input = Some((InputKind::GoTo, Field::default())),
        Action::Choose('n') if !viewer.search.is_empty() => search(state, here.plus(1), effects),
        Action::OpenFilter | Action::Choose('n') => {
            viewer.input = Some((InputKind::Search, Field::proposed(viewer.search.clone())));
        }
        Action::Choose('E') => {
            let file = Field::proposed(format!("{name}-from-{here}.jsonl"));
            viewer.input = Some((InputKind::Export, file));
        }
        Action::Choose(']') => {
            let next = viewer.loss_index + 1;
            let loss = viewer.plan_loss.as_ref().or(state.world.logs.start_loss()).cloned();
            if !loss.is_some_and(|account| open_loss(state, &account, next, effects)) {
                state.view.tell(
                    Level::Note,
                    "No loss is known. :verify also reads the segments that startup skips.",
                    state.now,
                );
            }
        }
        Action::OpenForm(FormKind::Truncate) => truncate::update::open_truncate(state, Some(name), effects),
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
        let anchor = Anchor::Text(from, viewer.search.clone());
        read(state, anchor, Purpose::Search, effects);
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
            ask(Question::Export(viewer.partition.clone(), here, text.trim().into()), effects);
            return state.view.tell(Level::Note, "Exporting…", state.now);
        }
        (Action::Enter, InputKind::GoTo) => {
            let day = viewer.selected().and_then(Entry::timestamp).unwrap_or(state.now);
            match parse_place(text.trim(), day, &state.setup.zone) {
                Ok(anchor) => {
                    viewer.record = None;
                    if let Anchor::Offset(offset) = anchor {
                        viewer.sought = Some(Sought::Typed(offset));
                    }
                    let purpose = Purpose::Jump(viewer.grain());
                    return read(state, anchor, purpose, effects);
                }
                Err(why) => viewer.message = Some(why),
            }
        }
        _ => {}
    }
    viewer.input = Some((kind, field));
}
