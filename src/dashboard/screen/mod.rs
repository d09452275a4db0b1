//! The frame around the panes and dialogs, and the keys that they share.

mod banner;
mod dialog_keys;
mod dialogs;
mod footer;
mod header;
mod input;
pub(crate) mod keymap;
mod mentions;
pub(crate) mod pane;
pub(crate) mod root;
