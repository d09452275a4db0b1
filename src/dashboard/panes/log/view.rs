//! Draws the dashboard's event log (key 7): the messages of krescue and its jobs, as `tui-logger` stores them.
//!
//! A *source* is the target of a log message, such as `audit`. A side panel sets the levels that are shown for each.

use std::cell::Cell;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use jiff::tz::TimeZone;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::Widget;
use tui_logger::{
    ExtLogRecord, LevelFilter, LogFormatter, TuiLoggerTargetWidget, TuiLoggerWidget, TuiWidgetEvent, TuiWidgetState,
};

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::canvas::{cut_end, width};
use crate::dashboard::kit::view::{KeyHint, PaneFrame, Prose, Theme, cells};
use crate::dashboard::screen::keymap::{Binding, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::dashboard::state::event_clock::EventClock;
use crate::present::text;
use crate::terms::Timestamp;

const SOURCES_WIDTH: u16 = 24;
const MIN_WIDTH_FOR_SOURCES: u16 = 60;

/// The keys for the help. The pane passes them on to tui-logger, so they have no action.
static KEYS: [Binding; 4] = [
    binding(&[], "v", "Show or hide the sources and their levels", act(Action::Nothing)),
    binding(&[], "↑ ↓", "Scroll, or select a source", act(Action::Nothing)),
    binding(&[], "- +", "Show fewer or more levels of the selected source", act(Action::Nothing)),
    binding(&[], "PgUp PgDn End", "Scroll back, forward, or to the end", act(Action::Nothing)),
];

pub(crate) struct EventLogPane {
    widget_state: TuiWidgetState,
    shows_times: bool,
    shows_sources: Cell<bool>,
    /// Whether the log is scrolled back, so that Esc returns to its end.
    is_scrolled_back: Cell<bool>,
}

impl std::fmt::Debug for EventLogPane {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LogPane").finish_non_exhaustive()
    }
}

impl EventLogPane {
    pub(crate) fn new(shows_times: bool) -> Self {
        Self {
            widget_state: TuiWidgetState::new().set_default_display_level(LevelFilter::Info),
            shows_times,
            shows_sources: Cell::new(false),
            is_scrolled_back: Cell::new(false),
        }
    }

    /// Draws the newest events for the overview, one line each. It leaves out the routine lines of the audit log.
    pub(crate) fn render_newest(shows_times: bool, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let format = EventFormat::new(shows_times, MessageLength::OneLine, state, theme);
        let levels = TuiWidgetState::new()
            .set_default_display_level(LevelFilter::Info)
            .set_level_for_target("audit", LevelFilter::Warn);
        render_clipped(format.widget().state(&levels), area, buf);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MessageLength {
    OneLine,
    Whole,
}

/// Formats an event as its time, its level and its text.
struct EventFormat {
    clock: Option<(EventClock, TimeZone)>,
    length: MessageLength,
    theme: Theme,
}

impl EventFormat {
    fn new(shows_times: bool, length: MessageLength, state: &State, theme: &Theme) -> Self {
        Self {
            clock: shows_times.then(|| (state.view.event_clock.clone(), state.setup.zone.clone())),
            length,
            theme: theme.clone(),
        }
    }

    fn widget(self) -> TuiLoggerWidget<'static> {
        TuiLoggerWidget::default().formatter(Box::new(self))
    }
}

impl LogFormatter for EventFormat {
    fn min_width(&self) -> u16 {
        1
    }

    fn format(&self, width: usize, event: &ExtLogRecord) -> Vec<Line<'_>> {
        let theme = &self.theme;
        let style = match event.level.to_level_filter() {
            LevelFilter::Error => theme.danger,
            LevelFilter::Warn => theme.warn,
            LevelFilter::Info => theme.good,
            _ => theme.dim,
        };
        let mut prefix = Vec::new();
        if let Some((clock, zone)) = &self.clock {
            let at = clock.to_screen_time(Timestamp(event.timestamp.timestamp().as_millisecond()));
            prefix.push(Span::styled(format!("{}  ", text::clock(at, zone)), theme.dim));
        }
        prefix.push(Span::styled(format!("{:<5}  ", event.level), style));
        let message = event.msg().trim();
        let message = match self.length {
            MessageLength::Whole => message.to_owned(),
            MessageLength::OneLine => {
                let indent: usize = prefix.iter().map(Span::width).sum();
                first_sentences(message, cells(width.saturating_sub(indent)))
            }
        };
        Prose::default().hanging(prefix, vec![Span::styled(message, theme.text)]).lines(cells(width))
    }
}

/// Returns as many whole sentences of `message` as fit into `max_width` columns, else its beginning.
fn first_sentences(message: &str, max_width: u16) -> String {
    let ends = message.match_indices(". ").map(|(at, _)| at + 1);
    let candidates = ends.chain([message.len()]).map(|end| message.split_at(end).0);
    let fitting = candidates.take_while(|text| width(text) <= max_width).last();
    fitting.map_or_else(|| cut_end(message, max_width), str::to_owned)
}

/// Draws a widget of tui-logger, which writes long names past the end of its area.
fn render_clipped(widget: impl Widget, area: Rect, buf: &mut Buffer) {
    let area = area.intersection(buf.area);
    if !area.is_empty() {
        let mut clipped = Buffer::empty(area);
        widget.render(area, &mut clipped);
        for cell in area.positions() {
            if let (Some(to), Some(from)) = (buf.cell_mut(cell), clipped.cell(cell)) {
                to.clone_from(from);
            }
        }
    }
}

impl Pane for EventLogPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let sources_width =
            if self.shows_sources.get() && area.width >= MIN_WIDTH_FOR_SOURCES { SOURCES_WIDTH } else { 0 };
        let widths = [Constraint::Fill(1), Constraint::Length(sources_width)];
        let [events, sources] = Layout::horizontal(widths).areas(area);
        let events = PaneFrame::of_pane(PaneId::Log).border(theme.key).render(theme, events, buf);
        let format = EventFormat::new(self.shows_times, MessageLength::Whole, state, theme);
        render_clipped(format.widget().state(&self.widget_state), events, buf);
        let sources = PaneFrame::titled("Levels by source").render(theme, sources, buf);
        let levels = TuiLoggerTargetWidget::default()
            .highlight_style(theme.selected)
            .style(theme.text)
            .style_show(theme.text)
            .style_hide(theme.dim)
            .style_off(theme.dim);
        render_clipped(levels.state(&self.widget_state), sources, buf);
    }

    fn on_key(&self, _state: &State, key: KeyEvent) -> Option<Action> {
        if key.modifiers.contains(KeyModifiers::CONTROL) {
            return None;
        }
        let shows_sources = self.shows_sources.get();
        let event = match key.code {
            KeyCode::Char('v') => {
                self.shows_sources.set(!shows_sources);
                return Some(Action::Nothing);
            }
            KeyCode::Char('+') if shows_sources => TuiWidgetEvent::RightKey,
            KeyCode::Char('-') if shows_sources => TuiWidgetEvent::LeftKey,
            KeyCode::Up | KeyCode::Char('k') if shows_sources => TuiWidgetEvent::UpKey,
            KeyCode::Down | KeyCode::Char('j') if shows_sources => TuiWidgetEvent::DownKey,
            KeyCode::PageUp | KeyCode::Up | KeyCode::Char('k') => {
                self.is_scrolled_back.set(true);
                TuiWidgetEvent::PrevPageKey
            }
            KeyCode::PageDown | KeyCode::Down | KeyCode::Char('j') => TuiWidgetEvent::NextPageKey,
            KeyCode::Esc | KeyCode::End | KeyCode::Char('G') if self.is_scrolled_back.get() => {
                self.is_scrolled_back.set(false);
                TuiWidgetEvent::EscapeKey
            }
            _ => return None,
        };
        self.widget_state.transition(event);
        Some(Action::Nothing)
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().collect()
    }

    fn key_hints(&self, _state: &State) -> Vec<KeyHint> {
        let mut hints = if self.shows_sources.get() {
            vec![KeyHint::new("↑↓", "Source"), KeyHint::new("- +", "Levels"), KeyHint::new("v", "Hide sources")]
        } else {
            vec![KeyHint::new("PgUp PgDn", "Scroll"), KeyHint::new("v", "Levels")]
        };
        hints.push(KeyHint::new("Esc", "Back"));
        hints
    }
}
