//! Draws key hints such as `Enter Apply  Esc Cancel`, makes them clickable, and highlights keys in sentences.

use crossterm::event::KeyCode;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use super::canvas::cells;
use super::drawn::{ClickTarget, mark_clickable};
use super::prose::pack_into_lines;
use super::theme::Theme;

const GAP: &str = "  ";

/// Lays out `hints` in as many lines of `width` cells as they need. A hint is never split.
pub(crate) fn key_lines(hints: &[KeyHint], width: u16, theme: &Theme) -> Vec<Line<'static>> {
    let entry = |hint: &KeyHint| {
        let key = Span::styled(hint.key, theme.key.patch(theme.title));
        Line::from(vec![key, Span::styled(format!(" {}", hint.label), theme.text)])
    };
    pack_into_lines(hints.iter().map(entry), GAP, width)
}

/// Makes the hints in a line from [`key_lines`] clickable. If a hint has several keys, as in `↑↓ Choose`, a click on
/// its label presses the last one.
pub(crate) fn mark_keys_clickable(line: &Line<'_>, area: Rect) {
    let mut x = area.x;
    // Each hint is a key and a label, and a gap follows all but the last.
    for hint in line.spans.chunks(3) {
        let [key, label, ..] = hint else { return };
        let hint_end = x.saturating_add(cells(key.width() + label.width()));
        for name in key.content.split_inclusive([' ', '↑', '←']) {
            if let Some(code) = key_code(name.trim()) {
                let target = Rect::new(x, area.y, hint_end.saturating_sub(x), 1);
                mark_clickable(target.intersection(area), ClickTarget::Key(code));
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
pub(crate) fn highlight_keys(text: &str, theme: &Theme) -> Vec<Span<'static>> {
    let mut follows_press = false;
    let mut spans = Vec::new();
    for word in text.split_inclusive(' ') {
        let bare = word.trim_end_matches([' ', '.', ',', ';']);
        let (key, rest) = word.split_at(if follows_press { bare.len() } else { 0 });
        if follows_press {
            spans.push(Span::styled(key.to_owned(), theme.key.patch(theme.title)));
        }
        spans.push(Span::styled(rest.to_owned(), theme.text));
        follows_press = bare.eq_ignore_ascii_case("press");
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

/// The key that opens what krescue recommends next, for the state of the broker or after a refusal.
pub(crate) const NEXT_STEP: KeyHint = KeyHint::new("R", "Next step");
/// The keys of a field while it lists names.
pub(crate) const CHOICE_KEYS: [KeyHint; 3] = [CHOOSE, KeyHint::new("Tab", "Complete"), CANCEL];
pub(crate) const CANCEL: KeyHint = KeyHint::new("Esc", "Cancel");
pub(crate) const BACK: KeyHint = KeyHint::new("Esc", "Back");
pub(crate) const CLOSE: KeyHint = KeyHint::new("Esc", "Close");
pub(crate) const CHOOSE: KeyHint = KeyHint::new("↑↓", "Choose");
