//! Turns keys and clicks into actions. What they refer to is looked up in `FrameRecord`, made by the last frame. A
//! *self-sorting* table is one whose widget sorts the rows, so that the state does not know their order.
//!
//! In every dialog, `j` and `k` are ↓ and ↑, `q` is Esc, `d` asks for details and `y` says yes. A text field takes one
//! of these letters only where it can be part of what is typed there.

use crossterm::event::{KeyCode, KeyEvent, MouseButton, MouseEvent, MouseEventKind};
use ratatui::layout::Position;

use super::keymap;
use super::root::ScreenRoot;
use crate::dashboard::action::{Action, FormKind, PaneId};
use crate::dashboard::event::Event;
use crate::dashboard::forms::command;
use crate::dashboard::forms::free_space::state::{ADD_RECORDS_KEY, FreeSpaceFocus};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::retention::state::RetentionField;
use crate::dashboard::forms::truncate::TruncateField;
use crate::dashboard::kit::view::drawn::{ClickTarget, DrawnTable, FrameRecord, SortChange};
use crate::dashboard::kit::{ConfirmPrompt, TextField, cursor};
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::present::confirm::Phrase;
use crate::terms::Timestamp;

const DIALOG_PAGE_ROWS: u16 = 10;

impl ScreenRoot {
    pub fn on_key(&self, state: &State, key: KeyEvent) -> Action {
        let mut drawn = self.last_frame.borrow_mut();
        let action = match state.view.top_overlay() {
            Some(overlay) => dialog_key(overlay, state, key).map(|action| drawn.limit_scroll(action, key.code)),
            None => self.pane_key(state, key, &mut drawn),
        };
        drawn.forget_stale(action.unwrap_or(Action::Nothing))
    }

    /// Returns the action of a key while no dialog is open. The pane's own keys come before the shared ones.
    fn pane_key(&self, state: &State, key: KeyEvent, drawn: &mut FrameRecord) -> Option<Action> {
        if keymap::is_ctrl_c(key) {
            return Some(Action::Quit);
        }
        if state.view.record_viewer.as_ref().is_some_and(|viewer| viewer.input.is_some()) {
            return keymap::text_edit_action(key);
        }
        let key = keymap::sideways_to_enter_or_esc(key);
        // The order of a self-sorting table is not in the state, so the request goes straight to the next frame.
        if matches!(drawn.table, Some(DrawnTable::SelfSorting { .. }))
            && let Some(sort) = keymap::action_for_key(&keymap::SORT_KEYS, key, 1)
        {
            drawn.sort_changes.push(match sort {
                Action::ShiftSortColumn(step) => SortChange::ByNeighbor(step),
                _ => SortChange::Reverse,
            });
            return None;
        }
        let shared = [&keymap::OPERATION_KEYS[..], &keymap::GLOBAL_KEYS];
        let action = self.front_pane(state).on_key(state, key);
        let action = action.or_else(|| shared.iter().find_map(|table| keymap::action_for_key(table, key, 1)))?;
        Some(drawn.map_to_state_order(action))
    }

    /// Returns the event of a click or of the wheel. A click never confirms a plan.
    pub(crate) fn on_mouse(&self, state: &State, mouse: MouseEvent, at: Timestamp) -> Option<Event> {
        let cell = Position::new(mouse.column, mouse.row);
        let event = |action| Some(Event::Action { action, at });
        let target = match mouse.kind {
            MouseEventKind::ScrollUp => ClickTarget::Key(KeyCode::Up),
            MouseEventKind::ScrollDown => ClickTarget::Key(KeyCode::Down),
            MouseEventKind::Down(MouseButton::Left) => {
                let target = self.last_frame.borrow().target_at(cell)?;
                let is_harmless =
                    matches!(target, ClickTarget::Key(KeyCode::Esc | KeyCode::PageUp | KeyCode::PageDown));
                if state.view.top_overlay().is_some_and(Overlay::has_prompt) && !is_harmless {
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
        let mut drawn = self.last_frame.borrow_mut();
        let action = match (target, drawn.table.take()) {
            (ClickTarget::Action(action), _) => action,
            (ClickTarget::ListedRow(index, name), _) => {
                let pane = drawn.pane_at(state, cell);
                drawn.click_targets.clear();
                return Some(Event::RowClicked { pane, index, name });
            }
            // A row is given by its distance from the cursor.
            (ClickTarget::RowFromCursor(0), _) => Action::Enter,
            (ClickTarget::RowFromCursor(step), _) => Action::MoveBy(step),
            (ClickTarget::ColumnTitle(index, _), Some(DrawnTable::SelfSorting { .. })) => {
                drawn.sort_changes.push(SortChange::ByColumn(index));
                Action::Nothing
            }
            (ClickTarget::ColumnTitle(index, _), Some(DrawnTable::SortedByPane(Some(sorted)))) if index == sorted => {
                Action::ReverseOrder
            }
            (ClickTarget::ColumnTitle(_, title), _) if state.view.record_viewer.is_none() => {
                command::parse::sort_by_title(state, &title)?
            }
            _ => Action::Nothing,
        };
        event(drawn.forget_stale(action))
    }
}

impl FrameRecord {
    /// Returns the pane at a cell. The overview records each pane's frame as a row, before any target inside it.
    fn pane_at(&self, state: &State, cell: Position) -> PaneId {
        let first = self.click_targets.iter().find(|(area, _)| area.contains(cell));
        match (state.view.pane, first) {
            (PaneId::Overview, Some((_, ClickTarget::RowFromCursor(step)))) => {
                let mut focus = state.view.focus;
                focus.move_by(*step);
                focus.pane()
            }
            (pane, _) => pane,
        }
    }

    /// Clears what `action` makes stale, because more input can arrive before the next frame. Returns `action`.
    fn forget_stale(&mut self, action: Action) -> Action {
        if action != Action::Nothing {
            self.click_targets.clear();
            self.paging = None;
        }
        if !matches!(action, Action::Nothing | Action::MoveBy(_)) {
            self.table = None;
        }
        action
    }

    /// Adjusts a move in a dialog, so that a page key skips no line and scrolling stops at the end. The distance
    /// `to_end` is negative if the state has scrolled past the last position.
    fn limit_scroll(&self, action: Action, key: KeyCode) -> Action {
        let Some(paging) = self.paging else {
            return action;
        };
        match (action, key, paging.to_end) {
            (Action::MoveBy(_), KeyCode::PageDown, _) => Action::MoveBy(paging.down),
            (Action::MoveBy(_), KeyCode::PageUp, _) => Action::MoveBy(paging.up),
            (Action::MoveBy(step @ ..0), _, Some(to_end)) => Action::MoveBy(to_end.min(0) + step),
            (Action::MoveBy(step), _, Some(to_end)) => Action::MoveBy(step.min(to_end)),
            (action, ..) => action,
        }
    }

    /// Translates a cursor move on screen into one in the state's order, for a table that the widget has re-sorted.
    fn map_to_state_order(&mut self, action: Action) -> Action {
        let Some(DrawnTable::SelfSorting { order, cursor_row }) = &mut self.table else {
            return action;
        };
        let Some(&from) = order.get(*cursor_row) else {
            return action;
        };
        *cursor_row = match action {
            Action::MoveBy(step) => cursor::moved(*cursor_row, step, order.len()),
            Action::MoveToFirst => 0,
            Action::MoveToLast => order.len() - 1,
            action => return action,
        };
        let to = order.get(*cursor_row).copied().unwrap_or(from);
        Action::MoveBy(to.cast_signed() - from.cast_signed())
    }
}

/// Returns the action of a key in a dialog. It handles the letters that all dialogs share.
fn dialog_key(overlay: &Overlay, state: &State, key: KeyEvent) -> Option<Action> {
    if keymap::is_ctrl_c(key) {
        return Some(Action::Quit);
    }
    let letter = if key.modifiers.is_empty() { key.code.as_char() } else { None };
    let key = match letter.filter(|letter| !is_typed_as_text(overlay, state, *letter)) {
        Some('j') => KeyCode::Down.into(),
        Some('k') => KeyCode::Up.into(),
        // The choice of a broker has no screen to go back to.
        Some('q') if matches!(overlay, Overlay::BrokerChooser { .. }) => return Some(Action::Quit),
        Some('q') if matches!(overlay, Overlay::QuitQuestion) && state.world.requested_work().is_none() => {
            return Some(Action::Quit);
        }
        Some('q') => KeyCode::Esc.into(),
        Some(letter @ ('d' | 'y')) => return Some(Action::Letter(letter)),
        _ => key,
    };
    specific_dialog_key(overlay, key)
}

/// Checks whether the focused field takes `letter` (j, k, q, d or y) as text, so that it must not act as a shortcut.
fn is_typed_as_text(overlay: &Overlay, state: &State, letter: char) -> bool {
    // A duration or an offset never starts with one of these letters, so they are text only after other typing, as in
    // `1 day`. `k` must follow `e` or `r` (`2 weeks`, `high-watermark`), or the digits of a size (`500k`).
    let continues_value = |field: &TextField| match letter {
        'j' | 'q' => false,
        'k' => field.is_typed() && field.value().ends_with(['e', 'r']),
        _ => field.is_typed(),
    };
    let continues_size = |field: &TextField| {
        let lacks_unit = !field.value().contains(char::is_alphabetic);
        continues_value(field) || letter == 'k' && field.is_typed() && lacks_unit
    };
    let fits_name = |field: &TextField| {
        // Even the first letter is text if a word of some topic's name starts with it.
        let mut words = state.world.logs.topics().iter().flat_map(|topic| topic.split(['.', '-', '_']));
        field.is_typed() || words.any(|word| word.starts_with(letter))
    };
    match overlay {
        _ if let Some(prompt) = overlay.prompt() => is_part_of_answer(prompt, state, letter),
        Overlay::CommandLine(_) | Overlay::Filter { .. } => true,
        Overlay::Help { input, .. } => !input.value().is_empty() || matches!(letter, 'd' | 'y'),
        Overlay::FreeSpace(form) => form.focus == FreeSpaceFocus::Amount && continues_size(&form.amount_input),
        Overlay::Retention if let Some(form) = &state.view.segments.form => match form.focus {
            RetentionField::Scope => fits_name(&form.scope_input),
            RetentionField::Time => continues_value(&form.time_input),
            RetentionField::Size => continues_size(&form.size_input),
            RetentionField::Backup => false,
        },
        Overlay::Truncate(form) => match form.focus {
            TruncateField::Partition => fits_name(&form.partition),
            TruncateField::Offset => continues_value(&form.offset),
        },
        _ => false,
    }
}

/// Checks whether a letter starts or continues the answer to a confirmation.
fn is_part_of_answer(prompt: &ConfirmPrompt, state: &State, letter: char) -> bool {
    let review = state.view.dialogs.review.as_ref();
    letter == 'y'
        || !prompt.input.value().is_empty()
        || matches!(&prompt.phrase, Phrase::Exactly(phrase) if phrase.starts_with(letter))
        || review.is_some_and(|review| review.confirmation.begins_alternative(&letter.to_string()))
}

/// Returns the action of a key in this kind of dialog, after `dialog_key` has handled the shared letters.
fn specific_dialog_key(overlay: &Overlay, key: KeyEvent) -> Option<Action> {
    match overlay {
        Overlay::CommandLine(_) => match key.code {
            KeyCode::Down => Some(Action::Tab(1)),
            KeyCode::Up => Some(Action::Tab(-1)),
            _ => text_field_key(key),
        },
        Overlay::FreeSpace(form) => free_space_key(form.focus, key),
        Overlay::Retention
        | Overlay::Help { .. }
        | Overlay::Filter { .. }
        | Overlay::Truncate(_)
        | Overlay::KafkaVersion(_) => text_field_key(key),
        _ if overlay.has_prompt() => text_field_key(key),
        Overlay::Plan(_) | Overlay::ShellCommands(_) => read_only_text_key(key),
        Overlay::Text { .. } => form_key(key).or_else(|| read_only_text_key(key)),
        Overlay::Menu { .. } => form_key(key).or_else(|| list_key(key)),
        Overlay::QuitQuestion if key.code == KeyCode::Char('l') => Some(Action::Letter('l')),
        _ if overlay.is_form() && key.code == KeyCode::Backspace => Some(Action::Tab(-1)),
        _ => list_key(key),
    }
}

/// Returns the action of a key that opens a form or starts a scan. The menu has its own meaning for `B` and `H`.
fn form_key(key: KeyEvent) -> Option<Action> {
    keymap::action_for_key(&keymap::OPERATION_KEYS, key, 1)
        .filter(|action| matches!(action, Action::OpenForm(_) | Action::Do(_)))
}

fn free_space_key(focus: FreeSpaceFocus, key: KeyEvent) -> Option<Action> {
    match key.code {
        KeyCode::Esc => Some(Action::Back),
        KeyCode::Char(ADD_RECORDS_KEY) => Some(Action::Letter(ADD_RECORDS_KEY)),
        KeyCode::Char('?') => Some(Action::OpenHelp),
        KeyCode::Char('W') => Some(Action::OpenForm(FormKind::Retention)),
        KeyCode::Enter | KeyCode::Tab | KeyCode::BackTab => keymap::text_edit_action(key),
        _ if focus == FreeSpaceFocus::Amount => text_field_key(key),
        KeyCode::Left => Some(Action::Letter('-')),
        KeyCode::Right => Some(Action::Letter('+')),
        code => {
            keymap::action_for_key(&keymap::MOVE_KEYS, key, DIALOG_PAGE_ROWS).or(code.as_char().map(Action::Letter))
        }
    }
}

fn text_field_key(key: KeyEvent) -> Option<Action> {
    match key.code {
        KeyCode::Down | KeyCode::Up | KeyCode::PageDown | KeyCode::PageUp => {
            keymap::action_for_key(&keymap::MOVE_KEYS, key, DIALOG_PAGE_ROWS)
        }
        _ => keymap::text_edit_action(key),
    }
}

fn read_only_text_key(key: KeyEvent) -> Option<Action> {
    match key.code {
        KeyCode::Char(':') => Some(Action::OpenCommandLine),
        KeyCode::Char('s') => Some(Action::SaveScreen),
        _ => list_key(key),
    }
}

fn list_key(key: KeyEvent) -> Option<Action> {
    let key = keymap::sideways_to_enter_or_esc(key);
    keymap::action_for_key(&keymap::MOVE_KEYS, key, DIALOG_PAGE_ROWS).or(match key.code {
        KeyCode::Esc => Some(Action::Back),
        KeyCode::Enter => Some(Action::Enter),
        KeyCode::Char('?') => Some(Action::OpenHelp),
        KeyCode::Char(letter) => Some(Action::Letter(letter)),
        _ => None,
    })
}
