//! What all panes and forms share: the cursor, the order and the filter of a table, and typed input.

pub(crate) mod cursor;
pub(crate) mod input;
mod rows;
pub(crate) mod view;

pub(crate) use input::{ConfirmPrompt, NameChoice, TextField, names_containing};
pub(crate) use rows::{
    FOLD_KEY, Filter, MIN_FOLDED_ROWS, RowFold, Sort, SortDirection, SortKey, SortOrder, column_named,
    folded_rows_text, is_internal_topic, is_minor_partition, minor_partitions_label, natural_cmp,
};
