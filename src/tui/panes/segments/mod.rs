//! Pane 3: what retention does with each segment, and why.

mod host;
mod legend;
mod map;
mod partition;
mod strip;
mod summary;

pub(super) use summary::SegmentsSummary;

use crate::app::retention_pane;
use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::app::state::MapScale;
use crate::app::{Action, State};
use crate::present::admin::freeing::Freeing;
use crate::present::retention::advice::Advice;
use crate::present::retention::fate::{Fate, Tally};
use crate::tui::chrome::header::with_keys;
use crate::tui::keymap::{self, Binding, KeyEffect};
use crate::tui::kit::{DataTable, PaneFrame, Prose};
use crate::tui::pane::{KeyHint, Pane, PaneId};
use crate::tui::theme::Theme;

static KEYS: [Binding; 2] = [
    Binding {
        keys: &[KeyCode::Char('f')],
        shown: "f",
        words: "Plan the step that the pane advises",
        does: KeyEffect::Act(Action::Choose('f')),
    },
    Binding {
        keys: &[KeyCode::Char('C')],
        shown: "C",
        words: "Show the advised steps with their commands",
        does: KeyEffect::Act(Action::Choose('C')),
    },
];

/// The Segments pane.
#[derive(Debug, Default)]
pub struct SegmentsPane {
    host: DataTable,
    segments: DataTable,
}

impl Pane for SegmentsPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(facts) = &state.shown().retention else {
            let frame = PaneFrame::of(PaneId::Segments).border(theme.key);
            let inner = frame.render(theme, area, buf);
            no_facts(state, theme).render(inner, buf);
            return;
        };
        match partition::PartitionView::new(state, facts, theme) {
            Some(view) => view.render(&mut self.segments, area, buf),
            None => host::HostMap::of_pane(state, facts, theme).render(&mut self.host, area, buf),
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.segments.open {
            Some(_) => self.segments.page(),
            None => self.host.page(),
        };
        keymap::find(&keymap::SEGMENTS, key, page)
            .or_else(|| keymap::find(&KEYS, key, page))
            .or_else(|| keymap::find(&keymap::MOVES, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        let own = keymap::SEGMENTS.iter().chain(&KEYS);
        own.chain(&keymap::MOVES).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let view = &state.view.segments;
        let scale = match view.scale {
            MapScale::Bytes => KeyHint::new("t", "By time"),
            MapScale::Time => KeyHint::new("b", "By size"),
        };
        let retention = KeyHint::new("W", "Retention");
        let settings = KeyHint::new("d", "Details");
        let (open, back) = (KeyHint::new("Enter", "Open"), KeyHint::new("Esc", "Back"));
        if state.shown().retention.is_none() {
            vec![back]
        } else if view.open.is_some() {
            let batches = KeyHint::new("Enter", "Batches");
            vec![batches, back, KeyHint::new("T", "Truncate"), retention, scale, settings]
        } else if view.filter.is_active() {
            vec![open, KeyHint::new("Esc", "Clear filter"), retention, scale, settings]
        } else if view.unfolded.is_some() {
            vec![open, back, retention, scale, settings]
        } else {
            vec![open, retention, KeyHint::new("/", "Filter"), settings]
        }
    }
}

/// Explains an empty pane.
fn no_facts(state: &State, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    text.line(with_keys(&retention_pane::no_facts(state), theme));
    text
}

/// Returns the headline of a frame in the color of the fate that it names.
fn headline(tally: &Tally, is_preview: bool, theme: &Theme) -> Span<'static> {
    let (text, fate) = retention_pane::headline(tally, is_preview);
    let style = match fate {
        Fate::Keep => theme.text,
        _ => map::style(fate, theme),
    };
    if is_preview { Span::styled(format!("Preview: {text}"), style) } else { Span::styled(text, style) }
}

/// Adds the steps that change an unexpected verdict.
fn add_steps(text: &mut Prose, state: &State, advice: &Advice, theme: &Theme) {
    for step in retention_pane::advice::steps(state, advice) {
        let arrow = vec![Span::styled("→ ", theme.key)];
        text.hanging(arrow, with_keys(&step.text, theme));
    }
}

/// Adds what the newest change of `topic`, or of any topic, has freed so far.
fn add_freed(text: &mut Prose, state: &State, topic: Option<&String>, theme: &Theme) {
    let is_shown = |freeing: &&Freeing| topic.is_none_or(|topic| freeing.is_of(topic));
    if let Some(freeing) = state.shown().freeing.iter().rfind(is_shown) {
        text.text(state.freed_summary(freeing), theme.busy);
    }
}

/// Splits `height` lines off the bottom of `area`, and returns them.
fn take_bottom(area: &mut Rect, height: u16) -> Rect {
    let height = height.min(area.height);
    area.height -= height;
    Rect { y: area.bottom(), height, ..*area }
}

/// Splits `height` lines off the top of `area`, and returns them.
fn take_top(area: &mut Rect, height: u16) -> Rect {
    let top = Rect { height: height.min(area.height), ..*area };
    area.y += top.height;
    area.height -= top.height;
    top
}

/// Draws `detail` below a line across the frame, at the bottom of `area`. It takes at least `least` lines of text.
fn render_detail(detail: &Prose, least: u16, theme: &Theme, area: &mut Rect, buf: &mut Buffer) {
    let height = detail.height(area.width).max(least);
    detail.render(take_bottom(area, height), buf);
    // The table keeps its header and three rows before the line gets any space.
    if area.height > 4 {
        let line = take_bottom(area, 1);
        let rule = format!("├{}┤", "─".repeat(usize::from(line.width) + 2));
        buf.set_string(line.x.saturating_sub(2), line.y, rule, theme.key);
    }
}
