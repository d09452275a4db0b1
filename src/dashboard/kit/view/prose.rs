//! Styled text that wraps and is never cut off.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};
use unicode_width::UnicodeWidthChar as _;

use super::canvas::cells;
use super::drawn::{ClickTarget, mark_clickable};

/// The width of the label column of [`Prose::labelled`], gap included.
const LABEL_WIDTH: usize = 11;
/// An indent is dropped if it would leave less than this for the text.
const MIN_TEXT_WIDTH: usize = 16;

/// One paragraph. Its wrapped lines are indented by the width of `prefix`.
#[derive(Debug, Clone, Default)]
struct ProseParagraph {
    prefix: Vec<Span<'static>>,
    body: Vec<Span<'static>>,
    target: Option<ClickTarget>,
}

/// A list of paragraphs. They are wrapped only when they are measured or drawn.
#[derive(Debug, Clone, Default)]
pub(crate) struct Prose {
    entries: Vec<ProseParagraph>,
}

impl Prose {
    pub(crate) fn text(&mut self, text: impl Into<String>, style: Style) -> &mut Self {
        self.line(vec![Span::styled(text.into(), style)])
    }

    /// Adds a paragraph of several styles. Runs of spaces stay, so it can be a table row.
    pub(crate) fn line(&mut self, body: Vec<Span<'static>>) -> &mut Self {
        self.hanging(Vec::new(), body)
    }

    /// Adds a paragraph whose later lines start under its `body`.
    pub(crate) fn hanging(&mut self, prefix: Vec<Span<'static>>, body: Vec<Span<'static>>) -> &mut Self {
        self.entries.push(ProseParagraph { prefix, body, target: None });
        self
    }

    /// Adds a paragraph after a label such as "Deletes". Labels of up to nine characters line up.
    pub(crate) fn labelled(&mut self, label: Span<'static>, body: Span<'static>) -> &mut Self {
        let padded = format!("{:<LABEL_WIDTH$}", format!("{label}  "));
        self.hanging(vec![label.content(padded)], vec![body])
    }

    /// Sets what a click on the last paragraph does.
    pub(crate) fn clickable(&mut self, target: ClickTarget) -> &mut Self {
        if let Some(entry) = self.entries.last_mut() {
            entry.target = Some(target);
        }
        self
    }

    /// Records the clickable paragraphs that `area` shows from paragraph `first` on.
    pub(super) fn record_click_targets(&self, first: usize, area: Rect) {
        if self.entries.iter().all(|entry| entry.target.is_none()) {
            return;
        }
        let mut y = area.y;
        for (entry, lines) in self.entries.iter().skip(first).zip(self.wrapped_paragraphs(first, area.width)) {
            if y >= area.bottom() {
                return;
            }
            let entry_area = Rect::new(area.x, y, area.width, cells(lines.len())).intersection(area);
            if let Some(target) = &entry.target {
                mark_clickable(entry_area, target.clone());
            }
            y = entry_area.bottom();
        }
    }

    pub(crate) fn blank(&mut self) -> &mut Self {
        self.line(Vec::new())
    }

    /// Returns the number of paragraphs, which is also the index of the next one.
    pub(crate) fn paragraph_count(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn wrapped_paragraphs(
        &self,
        first: usize,
        width: u16,
    ) -> impl DoubleEndedIterator<Item = Vec<Line<'static>>> {
        self.entries.iter().skip(first).map(move |entry| entry.wrap(usize::from(width.max(1))))
    }

    pub(crate) fn lines(&self, width: u16) -> Vec<Line<'static>> {
        self.wrapped_paragraphs(0, width).flatten().collect()
    }

    pub(crate) fn height(&self, width: u16) -> u16 {
        cells(self.wrapped_paragraphs(0, width).map(|lines| lines.len()).sum())
    }

    /// Draws the text at the top of `area` and returns the area below it. The caller reserves [`Prose::height`].
    pub(crate) fn render(&self, area: Rect, buf: &mut Buffer) -> Rect {
        self.record_click_targets(0, area);
        let lines = self.lines(area.width);
        let used = cells(lines.len()).min(area.height);
        Paragraph::new(lines).render(area, buf);
        Rect { y: area.y + used, height: area.height - used, ..area }
    }
}

/// Joins `entries` with `gap` into as many lines of `width` cells as they need. An entry is never split.
pub(crate) fn pack_into_lines(
    entries: impl Iterator<Item = Line<'static>>,
    gap: &'static str,
    width: u16,
) -> Vec<Line<'static>> {
    let mut lines: Vec<Line<'static>> = Vec::new();
    for entry in entries {
        match lines.last_mut() {
            Some(line) if line.width() + gap.len() + entry.width() <= usize::from(width) => {
                line.push_span(gap);
                line.extend(entry.spans);
            }
            _ => lines.push(entry),
        }
    }
    lines
}

type Glyph = (char, Style);

impl ProseParagraph {
    fn wrap(&self, width: usize) -> Vec<Line<'static>> {
        let indent: usize = self.prefix.iter().map(Span::width).sum();
        let all_spans = self.prefix.iter().chain(&self.body);
        let is_printable = all_spans.clone().all(|span| !span.content.contains(char::is_control));
        if is_printable && all_spans.clone().map(Span::width).sum::<usize>() <= width {
            return vec![all_spans.cloned().collect()];
        }
        if indent + MIN_TEXT_WIDTH > width {
            let glyphs = glyphs(all_spans);
            return break_lines(&glyphs, width).into_iter().map(to_line).collect();
        }
        let glyphs = glyphs(&self.body);
        // The first line starts with the prefix, and each later one with as many spaces.
        let mut line_start = self.prefix.clone();
        let indented = |glyphs| {
            let mut spans = std::mem::replace(&mut line_start, vec![Span::raw(" ".repeat(indent))]);
            spans.extend(to_line(glyphs).spans);
            Line::from(spans)
        };
        break_lines(&glyphs, width - indent).into_iter().map(indented).collect()
    }
}

/// Flattens spans. A control character in a name or a message becomes a space.
fn glyphs<'a>(spans: impl IntoIterator<Item = &'a Span<'static>>) -> Vec<Glyph> {
    let printable = |c: char| if c.is_control() { ' ' } else { c };
    let of_span = |span: &'a Span<'_>| span.content.chars().map(move |c| (printable(c), span.style));
    spans.into_iter().flat_map(of_span).collect()
}

/// Breaks at spaces, and inside a word only if it is longer than a line.
fn break_lines(mut rest: &[Glyph], width: usize) -> Vec<&[Glyph]> {
    let mut lines = Vec::new();
    loop {
        let mut used = 0;
        let overflows = |(c, _): &Glyph| {
            used += c.width().unwrap_or(0);
            used > width
        };
        let Some(end) = rest.iter().position(overflows) else {
            if !rest.is_empty() || lines.is_empty() {
                lines.push(rest);
            }
            return lines;
        };
        let last_space = (1..=end).rfind(|&at| can_break(rest, at));
        let (head, tail) = rest.split_at(last_space.unwrap_or(end.max(1)));
        lines.push(head);
        let spaces = tail.iter().take_while(|(c, _)| *c == ' ').count();
        rest = tail.split_at(spaces).1;
    }
}

/// Checks whether a line may end at `at`: at a space, but not between a number and its unit of size.
fn can_break(glyphs: &[Glyph], at: usize) -> bool {
    let char_at = |index: usize| glyphs.get(index).map(|glyph| glyph.0);
    let follows_digit = at.checked_sub(1).and_then(char_at).is_some_and(|c| c.is_ascii_digit());
    let precedes_unit = (char_at(at + 2), char_at(at + 3)) == (Some('i'), Some('B'));
    char_at(at) == Some(' ') && !(follows_digit && precedes_unit)
}

/// Joins each run of glyphs that have the same style into a span.
fn to_line(glyphs: &[Glyph]) -> Line<'static> {
    let span = |run: &[Glyph]| {
        let style = run.first().map_or_default(|glyph| glyph.1);
        Span::styled(run.iter().map(|glyph| glyph.0).collect::<String>(), style)
    };
    glyphs.chunk_by(|a, b| a.1 == b.1).map(span).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(prose: &Prose, width: u16) -> Vec<String> {
        prose.lines(width).iter().map(Line::to_string).collect()
    }

    #[test]
    fn later_lines_start_under_the_text() {
        let mut prose = Prose::default();
        let body = Span::raw("165 valid records from orders-1");
        prose.labelled(Span::raw("Deletes"), body);
        assert_eq!(texts(&prose, 30), ["Deletes    165 valid records", "           from orders-1"]);
    }

    #[test]
    fn a_size_stays_with_its_unit() {
        let mut prose = Prose::default();
        prose.text("at least 16.0 KiB", Style::new());
        assert_eq!(texts(&prose, 15), ["at least", "16.0 KiB"]);
    }

    #[test]
    fn no_character_is_lost_at_any_width() {
        let text = "Kafka cannot read /var/lib/kafka/日本語/00000000000000000282.log\nat all.";
        let mut prose = Prose::default();
        prose.labelled(Span::raw("Cause"), Span::raw(text));
        let squeeze = |text: &str| text.split_whitespace().collect::<String>();
        for width in 2..90 {
            let shown = texts(&prose, width).concat();
            assert_eq!(squeeze(&shown), squeeze(&format!("Cause{text}")));
            let widest = prose.lines(width).iter().map(Line::width).max().unwrap();
            assert!(widest <= usize::from(width), "{widest} > {width}");
        }
    }
}
