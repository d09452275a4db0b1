//! Fits the verdict and the next step into the few rows of the header.
//!
//! ```text
//!  DO NOT START  Log dir data1 is full.                  D More problems
//! Next: press R to free 1.13 MiB in data1 without losing a record.
//! ```

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::Widget as _;

use crate::dashboard::kit::view::drawn::{Target, clickable};
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, cells, with_keys};
use crate::dashboard::state::State;
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::details::VERDICT_KEY;
use crate::dashboard::verdict::wording::with_dir_labels;

/// The rows of the verdict and the step from 80 columns on, and the columns of their text there.
const ROWS: u16 = 3;
const COLUMNS: u16 = 78;

/// Returns the rows that the header keeps for the banner. They do not depend on its text, so the panes never move.
pub(crate) fn reserved_rows(width: u16) -> u16 {
    ROWS.max(ROWS * COLUMNS / width.max(1))
}

pub(crate) struct Banner {
    reason: Prose,
    step: Prose,
    /// The key that shows what is left out, if anything is.
    more: Option<Line<'static>>,
}

impl Banner {
    /// Lays out the banner for a screen whose text covers `screen`. A narrower screen gives it more rows.
    pub(crate) fn new(state: &State, theme: &Theme, screen: Rect) -> Self {
        let width = screen.width.max(1);
        let rows = reserved_rows(width);
        let short = |text: &str| with_short_names(&with_dir_labels(state.shown(), text), width);
        let mut verdict = HostVerdict::of(state);
        // Any other step may hold a command, which needs whole paths and names.
        if verdict.key == Some('R') {
            verdict.step = short(&verdict.step);
        }
        let mut step = fit_step(&verdict, theme, (width, rows - 1));
        if !verdict.aside.is_empty() {
            let longer = HostVerdict { step: format!("{} {}", verdict.step, verdict.aside), ..verdict.clone() };
            let longer = fit_step(&longer, theme, (width, u16::MAX));
            if longer.height(width) == step.height(width) {
                step = longer;
            }
        }

        let rows = rows.saturating_sub(step.height(width)).max(1);
        let badge = Span::styled(format!(" {} ", verdict.label), Theme::badge(theme.urgency(verdict.urgency)));
        let reason = |text: &str| {
            let mut prose = Prose::default();
            prose.line(vec![badge.clone(), Span::styled(format!(" {text}"), theme.title)]);
            prose
        };
        let shown = fit_reason(&short(&verdict.brief), rows, |text| reason(text).height(width));
        let label = if verdict.has_more_problems {
            Span::styled(" More problems", theme.danger)
        } else {
            Span::styled(" More", theme.text)
        };
        let key = Span::styled(VERDICT_KEY.to_string(), theme.key.patch(theme.title));
        Self {
            reason: reason(&shown),
            step,
            more: (verdict.has_more_problems || shown != verdict.reason()).then(|| Line::from(vec![key, label])),
        }
    }

    /// Leaves only the verdict, because the keys of the step do not work in a dialog.
    pub(crate) fn without_keys(self) -> Self {
        Self { step: Prose::default(), more: None, ..self }
    }

    pub(crate) fn height(&self, width: u16) -> u16 {
        self.reason.height(width) + self.step.height(width)
    }

    /// Draws the text and returns the area below it.
    pub(crate) fn render(&self, area: Rect, buf: &mut Buffer) -> Rect {
        let rest = self.reason.render(area, buf);
        self.step.render(rest, buf)
    }

    /// Draws the key for the rest after the reason, or else after the step or the tabs. `area` covers all three.
    pub(crate) fn render_more(&self, area: Rect, buf: &mut Buffer) {
        let Some(more) = &self.more else { return };
        let width = cells(more.width() + 2).min(area.width);
        let height = self.height(area.width);
        let ends = [self.reason.height(area.width), height, height + 1];
        let places = ends.map(|end| Rect::new(area.right() - width, area.y + end - 1, width, 1).intersection(area));
        let is_blank = |place: &Rect| place.positions().all(|at| buf.cell(at).is_some_and(|cell| cell.symbol() == " "));
        if let Some(place) = places.into_iter().find(is_blank) {
            clickable(place, Target::Key(KeyCode::Char(VERDICT_KEY)));
            more.clone().right_aligned().render(place, buf);
        }
    }
}

/// Returns the beginnings of `text` that end before a `separator`, longest first.
fn beginnings<'a>(text: &'a str, separator: &'a str) -> impl Iterator<Item = &'a str> {
    text.rmatch_indices(separator).filter_map(move |(at, _)| text.get(..at))
}

/// Returns as many sentences of the step as fit. Half a command could do harm, so none is ever cut.
fn fit_step(verdict: &HostVerdict, theme: &Theme, (width, rows): (u16, u16)) -> Prose {
    let text = verdict.step.as_str();
    if text.is_empty() {
        return Prose::default();
    }
    let step = |text: &str| {
        let mut prose = Prose::default();
        prose.hanging(vec![Span::styled("Next: ", theme.title)], with_keys(text, theme));
        prose.clickable(Target::Key(KeyCode::Char(verdict.key.unwrap_or(VERDICT_KEY))));
        prose
    };
    let opens_plan = verdict.key == Some('R');
    let mut parts: Vec<_> = beginnings(text, ". ").chain(beginnings(text, ": ").last()).collect();
    // The plan that R opens repeats what a limit deletes.
    if opens_plan {
        parts.extend(beginnings(text, ", which ").chain(beginnings(text, ", beyond which ")));
    }
    let shortened = parts.into_iter().map(|part| step(&format!("{part}. Press {VERDICT_KEY} for the rest.")));
    // The plan that the key opens repeats a remark in brackets.
    let without_remark = if opens_plan && text.ends_with(").") { beginnings(text, " (").next() } else { None };
    let fitting = std::iter::once(step(text))
        .chain(without_remark.map(|part| step(&format!("{part}."))))
        .chain(shortened)
        .find(|prose| prose.height(width) <= rows);
    fitting.unwrap_or_else(|| step(&format!("press {VERDICT_KEY} to read the step.")))
}

/// Returns the sentences that fit into `rows`. If they leave a row empty, the next sentence begins there.
fn fit_reason(text: &str, rows: u16, height: impl Fn(&str) -> u16) -> String {
    if height(text) <= rows {
        return text.to_owned();
    }
    let mut sentences = beginnings(text, ". ").map(|beginning| format!("{beginning}."));
    let mut words = beginnings(text, " ").map(|beginning| format!("{beginning} …"));
    sentences
        .find(|candidate| height(candidate) == rows)
        .or_else(|| words.find(|candidate| height(candidate) <= rows))
        .unwrap_or_default()
}

/// Shortens each name or path that would take much of a row of `width` cells.
fn with_short_names(text: &str, width: u16) -> String {
    let shorten = |word: &str| {
        let (name, end) = word.split_at(word.trim_end_matches([' ', '.', ',', ':']).len());
        let fifths = if name.contains('/') { 3 } else { 2 };
        format!("{}{end}", cut_middle(name, width.max(COLUMNS).div_ceil(5) * fifths))
    };
    text.split_inclusive(' ').map(shorten).collect()
}
