//! The building blocks of panes and dialogs, so that all of them look and behave alike.

pub(crate) mod canvas;
mod charts;
mod dialog;
pub(crate) mod drawn;
mod frame;
mod keys;
pub(crate) mod names;
mod prose;
mod table;
mod theme;

pub(crate) use canvas::cells;
pub(crate) use charts::{gauge, size_bar, sparkline, stacked_bar, thin_line};
pub(crate) use dialog::{
    BACK, CANCEL, CHOICE_KEYS, CHOOSE, CLOSE, Dialog, DialogPlacement, add_aligned, add_choice, add_labelled,
    field_spans, fit, input_spans, row_mark,
};
pub(crate) use frame::{PaneFrame, split_frames};
pub(crate) use keys::{KeyHint, NEXT_STEP, clickable_keys, key_lines, with_keys};
pub(crate) use prose::{Prose, flow};
pub(crate) use table::{Cell, Column, DataTable, Rows, TableRow, rows_of};

pub use theme::Theme;
