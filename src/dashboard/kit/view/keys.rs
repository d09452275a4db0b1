//! Key hints as text: `Enter Apply  Esc Cancel`.

use crossterm::event::KeyCode;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use super::canvas::cells;
use super::drawn::{ClickTarget, clickable};
use super::prose::flow;
use super::theme::Theme;

const GAP: &str = "  ";

/// Lays out `hints` in as many lines of `width` cells as they need. A hint is never split.
pub(crate) fn key_lines(hints: &[KeyHint], width: u16, theme: &Theme) -> Vec<Line<'static>> {
    let entry = |hint: &KeyHint| {
        let key = Span::styled(hint.key, theme.key.patch(theme.title));
        Line::from(vec![key, Span::styled(format!(" {}", hint.label), theme.text)])
    };
    flow(hints.iter().map(entry), GAP, width)
}

/// Makes each hint of one of [`key_lines`] clickable. Of several keys, a click on the label presses the last.
pub(crate) fn clickable_keys(line: &Line<'_>, area: Rect) {
    let mut x = area.x;
    // Each hint is a key and a label, and a gap follows all but the last.
    for hint in line.spans.chunks(3) {
        let [key, label, ..] = hint else { return };
        let hint_end = x.saturating_add(cells(key.width() + label.width()));
        let names = key.content.split_inclusive([' ', '↑', '←']);
        for name in names {
            if let Some(code) = key_code(name.trim()) {
                let place = Rect::new(x, area.y, hint_end.saturating_sub(x), 1);
                clickable(place.intersection(area), ClickTarget::Key(code));
            }
            x = x.saturating_add(cells(name.chars().count()));
        }
        x = hint_end.saturating_add(cells(GAP.len()));
    }
}

fn key_code(name: &str) -> Option<KeyCode> {
    Some(match name {
        "Enter" => KeyCode::Enter,
        "Esc" => KeyCode::Esc,
        "Tab" => KeyCode::Tab,
        "Space" => KeyCode::Char(' '),
        "PgUp" => KeyCode::PageUp,
        "PgDn" => KeyCode::PageDown,
        "↑" => KeyCode::Up,
        "↓" => KeyCode::Down,
        "←" => KeyCode::Left,
        "→" => KeyCode::Right,
        letter => KeyCode::Char(letter.parse().ok()?),
    })
}

/// Highlights each key in `text`, which is the word after "press".
pub(crate) fn with_keys(text: &str, theme: &Theme) -> Vec<Span<'static>> {
    let mut follows_press = false;
    let mut spans = Vec::new();
    for word in text.split_inclusive(' ') {
        let bare = word.trim_end_matches([' ', '.', ',', ';']);
        let is_key = std::mem::replace(&mut follows_press, bare.eq_ignore_ascii_case("press"));
        let (key, rest) = word.split_at(if is_key { bare.len() } else { 0 });
        if is_key {
            spans.push(Span::styled(key.to_owned(), theme.key.patch(theme.title)));
        }
        spans.push(Span::styled(rest.to_owned(), theme.text));
    }
    spans
}

/// A key and what it does in a word or two, such as `Enter Open`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KeyHint {
    pub(crate) key: &'static str,
    pub(crate) label: &'static str,
}

impl KeyHint {
    pub(crate) const fn new(key: &'static str, label: &'static str) -> Self {
        Self { key, label }
    }
}

/// The key that opens the step of the verdict, or the one that leads on from a refusal.
pub(crate) const NEXT_STEP: KeyHint = KeyHint::new("R", "Next step");
