//! The keys of the dialogs.
//!
//! In every dialog, `j` and `k` are ↓ and ↑, `q` is Esc, `d` asks for details and `y` says yes. A text field takes one of these
//! letters only where it can be part of what is typed there.

use crossterm::event::{KeyCode, KeyEvent};

use super::keymap;
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::forms::free_space::state::{ADD_RECORDS, FreeFocus};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::retention::state::FormRow;
use crate::dashboard::forms::truncate::state::TruncateField;
use crate::dashboard::kit::{Field, Prompt};
use crate::dashboard::state::State;
use crate::present::confirm::Phrase;

/// The number of rows that a page key moves in a dialog.
const PAGE: u16 = 10;

/// Returns the action of a key in a dialog.
pub(super) fn on_key(overlay: &Overlay, state: &State, key: KeyEvent) -> Option<Action> {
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

/// Checks whether the field that has the focus takes one of the common letters as text.
fn is_text(overlay: &Overlay, state: &State, letter: char) -> bool {
    // No value starts with one of the letters. They occur in `1 day`, `2 weeks`, `high-watermark` and `500k`.
    let in_value = |field: &Field| match letter {
        'j' | 'q' => false,
        'k' => field.is_typed() && field.value().ends_with(['e', 'r']),
        _ => field.is_typed(),
    };
    let in_size = |field: &Field| {
        let lacks_unit = !field.value().contains(char::is_alphabetic);
        in_value(field) || letter == 'k' && field.is_typed() && lacks_unit
    };
    let in_name = |field: &Field| {
        // Any word of a name finds it.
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
        code => keymap::find(&keymap::MOVES, key, PAGE).or(code.as_char().map(Action::Choose)),
    }
}

fn text_key(key: KeyEvent) -> Option<Action> {
    match key.code {
        KeyCode::Down | KeyCode::Up | KeyCode::PageDown | KeyCode::PageUp => keymap::find(&keymap::MOVES, key, PAGE),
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
    keymap::find(&keymap::MOVES, key, PAGE).or(match key.code {
        KeyCode::Esc => Some(Action::Back),
        KeyCode::Enter => Some(Action::Enter),
        KeyCode::Char('?') => Some(Action::OpenHelp),
        KeyCode::Char(letter) => Some(Action::Choose(letter)),
        _ => None,
    })
}
