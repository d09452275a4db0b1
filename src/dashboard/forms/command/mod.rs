//! The `:` command line.

pub(crate) mod arguments;
pub(crate) mod help;
mod options;
pub(crate) mod parse;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
mod with_options;
