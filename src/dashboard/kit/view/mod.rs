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
pub(crate) use charts::{gauge, size_bar, sparkline, stacked_bar, thin_out_curve};
pub(crate) use dialog::{
    Dialog, DialogPlacement, add_aligned_plan_line, add_name_choices, add_plan_line, field_spans, fit_to_width,
    input_spans, row_mark,
};
pub(crate) use frame::{PaneFrame, split_frames};
pub(crate) use keys::{
    BACK, CANCEL, CHOICE_KEYS, CHOOSE, CLOSE, KeyHint, NEXT_STEP, highlight_keys, key_lines, mark_keys_clickable,
};
pub(crate) use prose::{Prose, pack_into_lines};
pub(crate) use table::{Cell, Column, DataTable, TableContent, TableRow, rows_of};

pub use theme::Theme;
