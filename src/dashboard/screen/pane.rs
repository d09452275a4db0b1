//! The interface of a pane, and of its summary on the overview.

use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::keymap::Binding;
use crate::dashboard::action::Action;
use crate::dashboard::kit::view::{KeyHint, Theme};
use crate::dashboard::state::State;

/// A part of the screen with its own keys. It formats the state and never changes it.
pub(crate) trait Pane {
    /// Draws the pane with its frames. `area` may have any size.
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer);

    /// Returns the action of a key, if the pane has one for it.
    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action>;

    /// Returns all keys of the pane, for the help.
    fn bindings(&self, state: &State) -> Vec<&'static Binding>;

    /// Returns the keys that the footer shows, most useful first. The footer adds the global keys that fit.
    fn key_hints(&self, _state: &State) -> Vec<KeyHint> {
        Vec::new()
    }
}

/// The lines that a summary needs inside its frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Height {
    /// The lines that answer the pane's question. An 80x24 screen has 2 or 3 for each pane.
    pub(crate) min: u16,
    /// The lines that the summary can fill.
    pub(crate) wanted: u16,
    /// The lines from which it shows more than in `min` lines.
    pub(crate) next: u16,
}

impl Height {
    /// Returns the height of a summary that can use each further line.
    pub(crate) const fn new(min: u16, wanted: u16) -> Self {
        Self { min, wanted, next: min + 1 }
    }
}

/// A pane as the overview shows it. The overview draws the frame.
pub(crate) trait Summary {
    /// Returns the headline fact for the top right corner of the frame, in at most 38 columns.
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>>;

    fn height(&self, state: &State, width: u16) -> Height;

    /// Draws the content, most important facts first. `area` may have any size.
    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer);
}
