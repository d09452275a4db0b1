//! Draws labelled paragraphs: in a box that shows their beginning, or on a page that scrolls.

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use crate::check::verdict::Urgency;
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::kit::view::canvas::put_right;
use crate::dashboard::kit::view::drawn::{ClickTarget, mark_clickable};
use crate::dashboard::kit::view::{PaneFrame, Prose, Theme, highlight_keys};
use crate::dashboard::panes::recovery::text::LabelledNote;

/// The width of the label column, gap included.
const LABEL_WIDTH: usize = 11;
/// A longer text is hard to read in color, so its label carries the color instead.
const MAX_COLORED: usize = 64;

pub(super) fn urgency_style(urgency: Option<Urgency>, theme: &Theme) -> Style {
    urgency.map_or(theme.text, |urgency| theme.urgency(urgency))
}

/// Returns the text of a note with the key after each "Press" highlighted.
pub(super) fn note_spans(note: &LabelledNote, theme: &Theme) -> Vec<Span<'static>> {
    let style = urgency_style(note.urgency, theme);
    let spans = highlight_keys(&note.text, theme).into_iter();
    let styled = |span: Span<'static>| if span.style == theme.text { span.style(style) } else { span };
    spans.map(styled).collect()
}

/// Lays out the notes, with their labels in a column on the left.
pub(super) fn prose(notes: &[LabelledNote], theme: &Theme) -> Prose {
    let mut prose = Prose::default();
    for note in notes {
        if note.label.is_empty() {
            prose.line(note_spans(note, theme));
            continue;
        }
        let label = format!("{:<LABEL_WIDTH$}", note.label);
        let (label_style, text) = match note.urgency {
            Some(urgency) if note.text.len() > MAX_COLORED => {
                (theme.urgency(urgency), highlight_keys(&note.text, theme))
            }
            _ => (theme.heading(), note_spans(note, theme)),
        };
        prose.hanging(vec![Span::styled(label, label_style)], text);
    }
    prose
}

/// A framed box with the beginning of a text.
pub(super) struct TextBox {
    pub(crate) frame: PaneFrame,
    pub(crate) prose: Prose,
    pub(crate) expand_key: char,
    pub(crate) on_click: Option<FormKind>,
}

impl TextBox {
    /// Returns the lines that the whole text needs in a frame of `width` columns.
    pub(crate) fn height(&self, width: u16) -> u16 {
        self.prose.height(PaneFrame::inner_width(width))
    }

    /// Draws the paragraphs that fit. If some do not, the border names the key that shows them.
    pub(crate) fn render(self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let inner = self.frame.render(theme, area, buf);
        if let Some(form) = self.on_click {
            mark_clickable(area, ClickTarget::Action(Action::OpenForm(form)));
        }
        let height = usize::from(inner.height);
        let mut lines: Vec<Line<'static>> = Vec::new();
        for paragraph in self.prose.wrapped_paragraphs(0, inner.width) {
            let free_lines = height - lines.len();
            if paragraph.len() <= free_lines {
                lines.extend(paragraph);
                continue;
            }
            // The beginning of a paragraph is worth showing only with at least two lines above the hint.
            if free_lines > 2 {
                lines.extend(paragraph.into_iter().take(free_lines - 1));
                let rest = LabelledNote::plain(format!("Press {} to read the rest.", self.expand_key));
                lines.push(note_spans(&rest, theme).into());
            }
            let hint = format!(" {} More ▼ ", self.expand_key);
            border_hint(&hint, KeyCode::Char(self.expand_key), theme, area, buf);
            break;
        }
        Paragraph::new(lines).render(inner, buf);
    }
}

/// Writes a hint on the bottom border of the frame at `area`. A click on that border presses `key`.
fn border_hint(hint: &str, key: KeyCode, theme: &Theme, area: Rect, buf: &mut Buffer) {
    if let Some(bottom) = area.rows().next_back() {
        mark_clickable(bottom, ClickTarget::Key(key));
    }
    let border = Rect { width: area.width.saturating_sub(1), ..area };
    put_right(buf, border, (1, area.height.saturating_sub(1)), hint, theme.key);
}

/// The geometry of a scrolling text at the last frame, which limits the scroll keys.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Viewport {
    pub(crate) height: u16,
    pub(crate) max_scroll: usize,
}

impl Viewport {
    pub(crate) fn render(lines: Vec<Line<'static>>, scroll: usize, area: Rect, buf: &mut Buffer) -> Self {
        let max_scroll = lines.len().saturating_sub(area.height.into());
        let visible = lines.into_iter().skip(scroll.min(max_scroll));
        Paragraph::new(visible.take(area.height.into()).collect::<Vec<_>>()).render(area, buf);
        Self { height: area.height, max_scroll }
    }

    /// Turns a move from line `scroll` into one that stops at both ends. Only the pane knows how many lines there are.
    pub(crate) fn clamp_move(self, action: Action, scroll: usize) -> Action {
        let line = match action {
            Action::MoveBy(step) => scroll.min(self.max_scroll).saturating_add_signed(step),
            Action::MoveToFirst => 0,
            Action::MoveToLast => usize::MAX,
            action => return action,
        };
        Action::MoveBy(line.min(self.max_scroll).cast_signed() - scroll.cast_signed())
    }

    /// Names `keys` on the border of the frame at `area` if the text continues. A click there presses `down`.
    pub(crate) fn render_scroll_hint(self, (keys, down): (&str, KeyCode), theme: &Theme, area: Rect, buf: &mut Buffer) {
        if self.max_scroll > 0 {
            border_hint(&format!(" {keys} Scroll "), down, theme, area, buf);
        }
    }
}
