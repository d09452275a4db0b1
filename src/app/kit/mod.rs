//! The cursor, the order and the filter that all tables share.

pub(crate) mod cursor;
mod filter;
mod sort;

pub use filter::Filter;
pub use sort::Direction;
pub(crate) use sort::{column_named, natural, sort_beside};
