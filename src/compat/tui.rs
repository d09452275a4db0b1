//! The released paths of items that have moved or were renamed.

pub use crate::tui::Appearance as Look;

pub(crate) mod keymap {
    pub use crate::tui::keymap::KeyEffect as Does;
}

pub(crate) mod widgets {
    pub use crate::tui::widgets::{Overflow as Long, Placement as Place};
}
