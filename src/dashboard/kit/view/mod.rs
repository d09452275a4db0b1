//! The building blocks of panes and dialogs, so that all of them look and behave alike.

mod bars;
pub(crate) mod canvas;
mod dialog;
pub(crate) mod drawn;
mod frame;
mod keys;
mod line;
pub(crate) mod names;
mod order;
mod prose;
mod table;
mod theme;

pub(crate) use bars::{gauge, size_bar, sparkline, stacked_bar};
pub(crate) use canvas::cells;
pub(crate) use dialog::{
    Anchor, BACK, CANCEL, CHOICE_KEYS, CHOOSE, CLOSE, Dialog, add_aligned, add_choice, add_labelled, field_spans, fit,
    input_spans, row_mark,
};
pub(crate) use frame::PaneFrame;
pub(crate) use keys::{KeyHint, NEXT_STEP, clickable_keys, key_lines, with_keys};
pub(crate) use line::thin_line;
pub(crate) use order::SortOrder;
pub(crate) use prose::Prose;
pub(crate) use table::{Cell, Column, DataTable, Row, Rows};
pub use theme::Theme;
