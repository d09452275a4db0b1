//! The keys of the Recovery pane.

use crossterm::event::KeyCode;
use crossterm::event::KeyCode::{Char, Enter, Esc};

use crate::dashboard::action::Action;
use crate::dashboard::screen::keymap::{Binding, KeyEffect};

const fn bind(keys: &'static [KeyCode], shown: &'static str, words: &'static str, action: Action) -> Binding {
    Binding { keys, shown, words, does: KeyEffect::Act(action) }
}

/// The keys of the table, in addition to those of `keymap::TABLE`.
pub(super) static TABLE: [Binding; 3] = [
    bind(&[Char('d'), Char('i')], "d", "Show the findings, segments and bytes of the row", Action::Choose('d')),
    bind(&[Char('z')], "z", "List or fold the healthy partitions", Action::Choose('z')),
    bind(&[Char('b')], "b", "Show the broker, its startups and the last job", Action::Choose('b')),
];

/// The keys of an open partition, in addition to those of `keymap::DETAIL`.
pub(super) static DETAIL: [Binding; 3] = [
    bind(&[Enter], "Enter", "Show the records of the finding, or the batches of the segment", Action::Enter),
    bind(&[Char('J')], "J", "Scroll the text down", Action::Choose('J')),
    bind(&[Char('K')], "K", "Scroll the text up", Action::Choose('K')),
];

/// The keys of a page of text.
pub(super) static PAGE: [Binding; 2] = [
    bind(&[Esc], "Esc", "Go back to the table", Action::Back),
    bind(&[Char('b')], "b", "Show or close the broker's facts", Action::Choose('b')),
];
