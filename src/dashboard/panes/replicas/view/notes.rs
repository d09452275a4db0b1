//! Draws the text that explains a selection, for the Replicas and Mirror panes.

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use crate::dashboard::action::Action;
use crate::dashboard::kit::Filter;
use crate::dashboard::kit::view::{Cell, Prose, Theme, highlight_keys};
use crate::dashboard::panes::replicas::text::{TextTone, TonedText};
use crate::dashboard::screen::keymap::{Binding, act, binding};

pub(crate) const DETAILS_KEY: Binding =
    binding(&[KeyCode::Char('d')], "d", "Show all details of the selection", act(Action::Letter('d')));

pub(crate) fn tone_style(tone: TextTone, theme: &Theme) -> Style {
    match tone {
        TextTone::Plain | TextTone::NextStep => theme.text,
        TextTone::Good => theme.good,
        TextTone::Busy => theme.busy,
        TextTone::Warn => theme.warn,
        TextTone::Danger => theme.danger,
    }
}

pub(crate) fn span(note: TonedText, theme: &Theme) -> Span<'static> {
    Span::styled(note.text, tone_style(note.tone, theme))
}

pub(crate) fn cell<'a>(note: TonedText, theme: &Theme) -> Cell<'a> {
    Cell::Text(span(note, theme))
}

pub(crate) fn prose(notes: &[TonedText], theme: &Theme) -> Prose {
    let mut text = Prose::default();
    for note in notes {
        match note.tone {
            TextTone::NextStep => text.hanging(vec![Span::styled("→ ", theme.key)], highlight_keys(&note.text, theme)),
            tone => text.text(&note.text, tone_style(tone, theme)),
        };
    }
    text
}

/// Draws the notes that fit whole, with a pointer to the details dialog for the rest. Returns the area below them.
pub(crate) fn render(notes: &[TonedText], theme: &Theme, area: Rect, buf: &mut Buffer) -> Rect {
    let first_notes = |len: usize| {
        let mut text = prose(notes.get(..len).unwrap_or_default(), theme);
        if len < notes.len() {
            text.line(highlight_keys("Press d to read the rest.", theme));
        }
        text
    };
    // Each note takes at least one line.
    let max_notes = notes.len().min(area.height.into());
    let text = (0..=max_notes).rev().map(first_notes).find(|text| text.height(area.width) <= area.height);
    text.unwrap_or_default().render(area, buf)
}

pub(crate) fn title_with_filter(title: String, filter: &Filter) -> String {
    if filter.is_active() { format!("{title} /{}/", filter.text()) } else { title }
}
