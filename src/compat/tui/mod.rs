//! The released paths of items that have moved or were renamed.

pub mod widgets;

pub use crate::tui::Appearance as Look;

pub(crate) mod keymap {
    pub use crate::tui::keymap::KeyEffect as Does;
}
