//! The keys of the Recovery pane.

use crossterm::event::KeyCode::{Char, Enter, Esc};

use crate::dashboard::action::Action;
use crate::dashboard::screen::keymap::{Binding, FOLD, NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER, act, binding};

/// Keys of the table of partitions.
pub(super) static TABLE: [Binding; 10] = [
    binding(&[Enter], "Enter", "Show the findings and segments of the partition", act(Action::Enter)),
    binding(&[Char(' ')], "Space", "Mark or unmark the partition", act(Action::ToggleMark)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[Esc], "Esc", "Clear the filter, or go back to the overview", act(Action::Back)),
    binding(&[Char('d'), Char('i')], "d", "Show the findings, segments and bytes of the row", act(Action::Choose('d'))),
    FOLD,
    binding(&[Char('b')], "b", "Show the broker, its startups and the last job", act(Action::Choose('b'))),
];

/// Keys of an open partition.
pub(super) static DETAIL: [Binding; 4] = [
    binding(&[Esc], "Esc", "Go back to the table", act(Action::Back)),
    binding(&[Enter], "Enter", "Show the records of the finding, or the batches of the segment", act(Action::Enter)),
    binding(&[Char('J')], "J", "Scroll the text down", act(Action::Choose('J'))),
    binding(&[Char('K')], "K", "Scroll the text up", act(Action::Choose('K'))),
];

/// The keys of a page of text.
pub(super) static PAGE: [Binding; 2] = [
    binding(&[Esc], "Esc", "Go back to the table", act(Action::Back)),
    binding(&[Char('b')], "b", "Show or close the broker's facts", act(Action::Choose('b'))),
];
