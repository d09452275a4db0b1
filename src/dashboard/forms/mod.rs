//! The forms and dialogs.
//!
//! A small form is one file with its state, its keys and its view. A larger one has a folder that keeps them apart. A
//! form also gets a folder if a single file would be in an import cycle with a module that needs its state.

pub(crate) mod command;
mod forecast;
pub(crate) mod free_space;
pub(crate) mod help;
pub(crate) mod menu;
pub(crate) mod move_replica;
pub(crate) mod next_step;
pub(crate) mod overlay;
pub(crate) mod plan;
mod prompt;
pub(crate) mod recover;
pub(crate) mod retention;
pub(crate) mod route;
pub(crate) mod service;
pub(crate) mod shell_commands;
pub(crate) mod stack;
pub(crate) mod state;
pub(crate) mod submission;
pub(crate) mod truncate;
pub(crate) mod undo;
