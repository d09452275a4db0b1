//! The frame around the panes and dialogs, and the keys that they share.

pub(crate) mod footer;
mod header;
mod input;
pub(crate) mod keymap;
mod mentions;
pub(crate) mod pane;
pub(crate) mod root;
