//! What all panes and forms share: the cursor, the order and the filter of a table, and text fields.

pub(crate) mod cursor;
mod field;
mod filter;
mod prompt;
mod sort;
#[cfg(feature = "tui")]
pub(crate) mod view;

pub(crate) use field::Field;
pub use filter::Filter;
pub use prompt::{PROMPT_GUARD_MS, Prompt};
pub use sort::Direction;
pub(crate) use sort::{column_named, natural, sort_beside};
