//! Draws the state: the panes, the dialogs and the frame around them.
//!
//! Nothing here changes the state or touches a file. A pane reads the [`State`](crate::app::State) and answers a key with an
//! [`Action`](crate::app::Action).

pub mod canvas;
mod chrome;
mod dialogs;
mod drawn;
mod input;
pub mod keymap;
mod kit;
mod names;
pub mod pane;
pub mod panes;
mod root;
pub mod terminal;
pub mod theme;

pub use canvas::to_text;
pub use root::{Appearance, Charset, Root};

#[doc(hidden)]
pub use crate::compat::tui::*;
