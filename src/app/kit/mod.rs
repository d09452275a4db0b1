//! The cursor, the order and the filter that all tables share.

mod filter;

pub use filter::Filter;
