//! The dashboard.
//!
//! `screen` turns a key into an action. `update` changes the state and returns effects. `run` performs them, and reports
//! their results as events. Only `run` has I/O and a clock. Only `run`, `screen`, the `view` modules and the forms
//! that are one file use the terminal.

pub(crate) mod action;
pub(crate) mod effect;
pub(crate) mod event;
pub(crate) mod forms;
pub(crate) mod kit;
pub(crate) mod operation;
pub(crate) mod panes;
pub(crate) mod query;
pub(crate) mod recording;
pub(crate) mod run;
pub(crate) mod screen;
pub(crate) mod selection;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod verdict;
