//! Draws the text that explains a selection, for the Replicas and Mirror panes.

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use crate::dashboard::action::Action;
use crate::dashboard::kit::Filter;
use crate::dashboard::kit::view::{Cell, Prose, Theme, with_keys};
use crate::dashboard::panes::replicas::text::{TextTone, TonedText};
use crate::dashboard::screen::keymap::{Binding, act, binding};

pub(crate) const DETAILS: Binding =
    binding(&[KeyCode::Char('d')], "d", "Show all details of the selection", act(Action::Choose('d')));

pub(crate) fn style(tone: TextTone, theme: &Theme) -> Style {
    match tone {
        TextTone::Plain | TextTone::Next => theme.text,
        TextTone::Good => theme.good,
        TextTone::Busy => theme.busy,
        TextTone::Warn => theme.warn,
        TextTone::Danger => theme.danger,
    }
}

pub(crate) fn span(note: TonedText, theme: &Theme) -> Span<'static> {
    Span::styled(note.text, style(note.tone, theme))
}

pub(crate) fn cell<'a>(note: TonedText, theme: &Theme) -> Cell<'a> {
    Cell::Text(span(note, theme))
}

pub(crate) fn prose(notes: &[TonedText], theme: &Theme) -> Prose {
    let mut text = Prose::default();
    for note in notes {
        match note.tone {
            TextTone::Next => text.hanging(vec![Span::styled("→ ", theme.key)], with_keys(&note.text, theme)),
            tone => text.text(&note.text, style(tone, theme)),
        };
    }
    text
}

/// Draws the notes and returns the area below them. Notes that do not fit whole give way to a pointer to the details dialog.
pub(crate) fn render(notes: &[TonedText], theme: &Theme, area: Rect, buf: &mut Buffer) -> Rect {
    let shortened = |len: usize| {
        let mut text = prose(notes.get(..len).unwrap_or_default(), theme);
        if len < notes.len() {
            text.line(with_keys("Press d to read the rest.", theme));
        }
        text
    };
    // Each note takes at least one line.
    let lens = (0..=notes.len().min(area.height.into())).rev();
    let mut texts = lens.map(shortened);
    let text = texts.find(|text| text.height(area.width) <= area.height);
    text.unwrap_or_default().render(area, buf)
}

/// Returns a frame's title with the filter that is in effect.
pub(crate) fn with_filter(title: String, filter: &Filter) -> String {
    if filter.is_active() { format!("{title} /{}/", filter.text()) } else { title }
}
