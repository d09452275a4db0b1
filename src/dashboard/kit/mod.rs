//! What all panes and forms share: the cursor, the order and the filter of a table, and typed input.

pub(crate) mod cursor;
pub(crate) mod input;
mod rows;
pub(crate) mod view;

pub(crate) use input::{NameChoice, Prompt, TextField, matching};
pub(crate) use rows::{
    Direction, FOLD_KEY, Filter, MIN_FOLDED, RowFold, Sort, SortKey, SortOrder, column_named, fold_line, is_internal,
    is_minor, minor_label, natural,
};
