//! The building blocks of panes and dialogs, so that all of them look and behave alike.

mod bars;
mod dialog;
mod frame;
mod keys;
mod line;
mod order;
mod prose;
mod table;

pub(super) use bars::{gauge, sparkline, stacked_bar};
pub(super) use dialog::{Anchor, Dialog, field_spans};
pub(super) use frame::PaneFrame;
pub(super) use keys::{clickable_keys, key_lines};
pub(super) use line::thin_line;
pub(super) use prose::Prose;
pub(super) use table::{Cell, Column, DataTable, Row, Rows, SortOrder};

/// Converts a length to a number of terminal cells.
pub(super) fn cells(len: usize) -> u16 {
    u16::try_from(len).unwrap_or(u16::MAX)
}
