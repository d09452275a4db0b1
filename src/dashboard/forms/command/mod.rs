//! The `:` command line.

pub(crate) mod help;
pub(crate) mod parse;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
