//! What all panes and forms share: the cursor, the order and the filter of a table, and text fields.

mod choice;
pub(crate) mod cursor;
mod field;
mod filter;
mod fold;
pub(crate) mod prompt;
mod sort;
pub(crate) mod view;

pub(crate) use choice::{NameChoice, matching};
pub(crate) use field::Field;
pub(crate) use filter::Filter;
pub(crate) use fold::{FOLD_KEY, Fold, MIN_FOLDED, fold_line, is_internal, is_minor, minor_label};
pub(crate) use prompt::Prompt;
pub(crate) use sort::{Direction, column_named, natural, sort_beside};
