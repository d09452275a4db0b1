//! Turns keys and clicks into actions. `Drawn` records the click targets, table and dialog of the last frame.
//!
//! In every dialog, `j` and `k` are ↓ and ↑, `q` is Esc, `d` asks for details and `y` says yes. A text field takes one
//! of these letters only where it can be part of what is typed there.

use crossterm::event::{KeyCode, KeyEvent, MouseButton, MouseEvent, MouseEventKind};
use ratatui::layout::Position;

use super::keymap;
use super::root::Root;
use crate::dashboard::action::{Action, FormKind, PaneId};
use crate::dashboard::event::Event;
use crate::dashboard::forms::command;
use crate::dashboard::forms::free_space::state::{ADD_RECORDS, FreeFocus};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::retention::state::FormRow;
use crate::dashboard::forms::truncate::TruncateField;
use crate::dashboard::kit::view::drawn::{ClickTarget, Drawn, DrawnTable, Resort};
use crate::dashboard::kit::{Prompt, TextField, cursor};
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::present::confirm::Phrase;
use crate::terms::Timestamp;

/// The number of rows that a page key moves in a dialog.
const DIALOG_PAGE: u16 = 10;

impl Root {
    pub fn on_key(&self, state: &State, key: KeyEvent) -> Action {
        let mut drawn = self.drawn.borrow_mut();
        let action = match state.view.top() {
            Some(overlay) => dialog_key(overlay, state, key).map(|action| drawn.page(action, key.code)),
            None => self.in_pane(state, key, &mut drawn),
        };
        drawn.outdate(action.unwrap_or(Action::Nothing))
    }

    fn in_pane(&self, state: &State, key: KeyEvent, drawn: &mut Drawn) -> Option<Action> {
        if keymap::is_interrupt(key) {
            return Some(Action::Quit);
        }
        if state.view.viewer.as_ref().is_some_and(|viewer| viewer.input.is_some()) {
            return keymap::edit(key);
        }
        let key = keymap::level_key(key);
        if matches!(drawn.table, Some(DrawnTable::SelfSorting { .. }))
            && let Some(sort) = keymap::find(&keymap::SORT, key, 1)
        {
            drawn.resorts.push(match sort {
                Action::SortBeside(step) => Resort::Beside(step),
                _ => Resort::Reverse,
            });
            return None;
        }
        let shared = [&keymap::FORMS[..], &keymap::GLOBAL];
        let action = self.pane(state).on_key(state, key);
        let action = action.or_else(|| shared.iter().find_map(|table| keymap::find(table, key, 1)))?;
        Some(drawn.follow_order(action))
    }

    /// Returns the event of a click or of the wheel. A click never confirms a plan.
    pub(crate) fn on_mouse(&self, state: &State, mouse: MouseEvent, at: Timestamp) -> Option<Event> {
        let cell = Position::new(mouse.column, mouse.row);
        let event = |action| Some(Event::Action { action, at });
        let target = match mouse.kind {
            MouseEventKind::ScrollUp => ClickTarget::Key(KeyCode::Up),
            MouseEventKind::ScrollDown => ClickTarget::Key(KeyCode::Down),
            MouseEventKind::Down(MouseButton::Left) => {
                let target = self.drawn.borrow().target_at(cell)?;
                let is_harmless =
                    matches!(target, ClickTarget::Key(KeyCode::Esc | KeyCode::PageUp | KeyCode::PageDown));
                if state.view.top().is_some_and(Overlay::has_prompt) && !is_harmless {
                    let text = "A click never confirms a plan. Use the keyboard.".to_owned();
                    return Some(Event::Notice { level: NoticeLevel::Note, text });
                }
                target
            }
            _ => return None,
        };
        if let ClickTarget::Key(key) = target {
            return event(self.on_key(state, key.into()));
        }
        let mut drawn = self.drawn.borrow_mut();
        let action = match (target, drawn.table.take()) {
            (ClickTarget::Act(action), _) => action,
            (ClickTarget::Listed(index, name), _) => {
                let pane = drawn.pane_at(state, cell);
                drawn.targets.clear();
                return Some(Event::RowClicked { pane, index, name });
            }
            (ClickTarget::Row(0), _) => Action::Enter,
            (ClickTarget::Row(step), _) => Action::MoveBy(step),
            (ClickTarget::Column(index, _), Some(DrawnTable::SelfSorting { .. })) => {
                drawn.resorts.push(Resort::By(index));
                Action::Nothing
            }
            (ClickTarget::Column(index, _), Some(DrawnTable::Ordered(Some(sorted)))) if index == sorted => {
                Action::TurnOrder
            }
            (ClickTarget::Column(_, title), _) if state.view.viewer.is_none() => {
                command::parse::sort_by_title(state, &title)?
            }
            _ => Action::Nothing,
        };
        event(drawn.outdate(action))
    }
}

impl Drawn {
    /// Returns the pane at a cell. The panes of the overview are its rows.
    fn pane_at(&self, state: &State, cell: Position) -> PaneId {
        let first = self.targets.iter().find(|(area, _)| area.contains(cell));
        match (state.view.pane, first) {
            (PaneId::Overview, Some((_, ClickTarget::Row(step)))) => {
                let mut focus = state.view.focus;
                focus.step(*step);
                focus.pane()
            }
            (pane, _) => pane,
        }
    }

    /// Clears the parts of this record that `action` makes stale, because more input can arrive before the next frame.
    fn outdate(&mut self, action: Action) -> Action {
        if action != Action::Nothing {
            self.targets.clear();
            self.paging = None;
        }
        if !matches!(action, Action::Nothing | Action::MoveBy(_)) {
            self.table = None;
        }
        action
    }

    /// Makes a move in a dialog skip no line, and stop at the end.
    fn page(&self, action: Action, key: KeyCode) -> Action {
        let Some(paging) = self.paging else {
            return action;
        };
        match (action, key, paging.end) {
            (Action::MoveBy(_), KeyCode::PageDown, _) => Action::MoveBy(paging.down),
            (Action::MoveBy(_), KeyCode::PageUp, _) => Action::MoveBy(paging.up),
            (Action::MoveBy(step @ ..0), _, Some(end)) => Action::MoveBy(end.min(0) + step),
            (Action::MoveBy(step), _, Some(end)) => Action::MoveBy(step.min(end)),
            (action, ..) => action,
        }
    }

    /// Translates a cursor move on screen into one in the state's order, for a table that the widget has re-sorted.
    fn follow_order(&mut self, action: Action) -> Action {
        let Some(DrawnTable::SelfSorting { order, place }) = &mut self.table else {
            return action;
        };
        let Some(&from) = order.get(*place) else {
            return action;
        };
        *place = match action {
            Action::MoveBy(step) => cursor::moved(*place, step, order.len()),
            Action::First => 0,
            Action::Last => order.len() - 1,
            action => return action,
        };
        let to = order.get(*place).copied().unwrap_or(from);
        Action::MoveBy(to.cast_signed() - from.cast_signed())
    }
}

fn dialog_key(overlay: &Overlay, state: &State, key: KeyEvent) -> Option<Action> {
    if keymap::is_interrupt(key) {
        return Some(Action::Quit);
    }
    let letter = if key.modifiers.is_empty() { key.code.as_char() } else { None };
    let key = match letter.filter(|letter| !is_text(overlay, state, *letter)) {
        Some('j') => KeyCode::Down.into(),
        Some('k') => KeyCode::Up.into(),
        // There is no screen under the choice of a broker.
        Some('q') if matches!(overlay, Overlay::Chooser { .. }) => return Some(Action::Quit),
        Some('q') if matches!(overlay, Overlay::Quit) && state.world.busy().is_none() => {
            return Some(Action::Quit);
        }
        Some('q') => KeyCode::Esc.into(),
        Some(letter @ ('d' | 'y')) => return Some(Action::Choose(letter)),
        _ => key,
    };
    own_key(overlay, key)
}

/// Checks whether the focused field takes `letter` (j, k, q, d or y) as text, so that it must not act as a shortcut.
fn is_text(overlay: &Overlay, state: &State, letter: char) -> bool {
    // A duration or an offset never starts with one of these letters, so they are text only after other typing, as in
    // `1 day`. `k` must follow `e` or `r` (`2 weeks`, `high-watermark`), or the digits of a size (`500k`).
    let in_value = |field: &TextField| match letter {
        'j' | 'q' => false,
        'k' => field.is_typed() && field.value().ends_with(['e', 'r']),
        _ => field.is_typed(),
    };
    let in_size = |field: &TextField| {
        let lacks_unit = !field.value().contains(char::is_alphabetic);
        in_value(field) || letter == 'k' && field.is_typed() && lacks_unit
    };
    let in_name = |field: &TextField| {
        // Even the first letter is text if a word of some topic's name starts with it.
        let mut words = state.world.logs.topics().iter().flat_map(|topic| topic.split(['.', '-', '_']));
        field.is_typed() || words.any(|word| word.starts_with(letter))
    };
    match overlay {
        _ if let Some(prompt) = overlay.prompt() => is_answer(prompt, state, letter),
        Overlay::Command(_) | Overlay::Filter { .. } => true,
        Overlay::Help { input, .. } => !input.value().is_empty() || matches!(letter, 'd' | 'y'),
        Overlay::FreeSpace(form) => form.focus == FreeFocus::Amount && in_size(&form.amount),
        Overlay::WhatIf if let Some(form) = &state.view.segments.form => match form.focus {
            FormRow::Scope => in_name(&form.scope_name),
            FormRow::Time => in_value(&form.time),
            FormRow::Size => in_size(&form.size),
            FormRow::Backup => false,
        },
        Overlay::Truncate(form) => match form.focus {
            TruncateField::Partition => in_name(&form.partition),
            TruncateField::Offset => in_value(&form.offset),
        },
        _ => false,
    }
}

/// Checks whether a letter starts or continues the answer to a confirmation.
fn is_answer(prompt: &Prompt, state: &State, letter: char) -> bool {
    let review = state.view.dialogs.review.as_ref();
    letter == 'y'
        || !prompt.input.value().is_empty()
        || matches!(&prompt.phrase, Phrase::Exactly(phrase) if phrase.starts_with(letter))
        || review.is_some_and(|review| review.confirmation.begins_with(&letter.to_string()))
}

/// Returns the action of a key in this kind of dialog, after `dialog_key` has handled the shared letters.
fn own_key(overlay: &Overlay, key: KeyEvent) -> Option<Action> {
    match overlay {
        Overlay::Command(_) => match key.code {
            KeyCode::Down => Some(Action::Complete(1)),
            KeyCode::Up => Some(Action::Complete(-1)),
            _ => text_key(key),
        },
        Overlay::FreeSpace(form) => free_space_key(form.focus, key),
        Overlay::WhatIf
        | Overlay::Help { .. }
        | Overlay::Filter { .. }
        | Overlay::Truncate(_)
        | Overlay::Version(_) => text_key(key),
        _ if overlay.has_prompt() => text_key(key),
        Overlay::Plan(_) | Overlay::Commands(_) => viewer_key(key),
        Overlay::Lines { .. } => form_key(key).or_else(|| viewer_key(key)),
        Overlay::Acts { .. } => form_key(key).or_else(|| list_key(key)),
        Overlay::Quit if key.code == KeyCode::Char('l') => Some(Action::Choose('l')),
        _ if overlay.is_form() && key.code == KeyCode::Backspace => Some(Action::Complete(-1)),
        _ => list_key(key),
    }
}

/// Returns the action of a key that opens a form or starts a scan. The menu has its own meaning for `B` and `H`.
fn form_key(key: KeyEvent) -> Option<Action> {
    keymap::find(&keymap::FORMS, key, 1).filter(|action| matches!(action, Action::OpenForm(_) | Action::Do(_)))
}

fn free_space_key(focus: FreeFocus, key: KeyEvent) -> Option<Action> {
    match key.code {
        KeyCode::Esc => Some(Action::Back),
        KeyCode::Char(ADD_RECORDS) => Some(Action::Choose(ADD_RECORDS)),
        KeyCode::Char('?') => Some(Action::OpenHelp),
        KeyCode::Char('W') => Some(Action::OpenForm(FormKind::Retention)),
        KeyCode::Enter | KeyCode::Tab | KeyCode::BackTab => keymap::edit(key),
        _ if focus == FreeFocus::Amount => text_key(key),
        KeyCode::Left => Some(Action::Choose('-')),
        KeyCode::Right => Some(Action::Choose('+')),
        code => keymap::find(&keymap::MOVES, key, DIALOG_PAGE).or(code.as_char().map(Action::Choose)),
    }
}

fn text_key(key: KeyEvent) -> Option<Action> {
    match key.code {
        KeyCode::Down | KeyCode::Up | KeyCode::PageDown | KeyCode::PageUp => {
            keymap::find(&keymap::MOVES, key, DIALOG_PAGE)
        }
        _ => keymap::edit(key),
    }
}

fn viewer_key(key: KeyEvent) -> Option<Action> {
    match key.code {
        KeyCode::Char(':') => Some(Action::OpenCommand),
        KeyCode::Char('s') => Some(Action::SaveScreen),
        _ => list_key(key),
    }
}

fn list_key(key: KeyEvent) -> Option<Action> {
    let key = keymap::level_key(key);
    keymap::find(&keymap::MOVES, key, DIALOG_PAGE).or(match key.code {
        KeyCode::Esc => Some(Action::Back),
        KeyCode::Enter => Some(Action::Enter),
        KeyCode::Char('?') => Some(Action::OpenHelp),
        KeyCode::Char(letter) => Some(Action::Choose(letter)),
        _ => None,
    })
}
