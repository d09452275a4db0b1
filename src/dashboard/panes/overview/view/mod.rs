//! Pane 1: the writes, the summaries of Recovery, Segments, Volumes and Replicas, and the newest events.

mod layout;
mod writes;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use self::writes::WritesSummary;
use super::state::Focus;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::canvas::put_right;
use crate::dashboard::kit::view::drawn::{Target, clickable};
use crate::dashboard::kit::view::{KeyHint, PaneFrame, Theme};
use crate::dashboard::panes::controller::{ControllerPage, pane_title};
use crate::dashboard::panes::log::view::LogPane;
use crate::dashboard::panes::recovery::view::summary::RecoverySummary;
use crate::dashboard::panes::replicas::view::summary::ReplicasSummary;
use crate::dashboard::panes::segments::view::summary::SegmentsSummary;
use crate::dashboard::panes::volumes::view::summary::VolumesSummary;
use crate::dashboard::screen::keymap;
use crate::dashboard::screen::keymap::{Binding, act, binding};
use crate::dashboard::screen::pane::{Pane, Summary};
use crate::dashboard::state::State;
use crate::plan::loss::RecordState;

static KEYS: [Binding; 3] = [
    binding(&[KeyCode::Enter], "Enter", "Open the focused pane", act(Action::Enter)),
    binding(&[KeyCode::Tab, KeyCode::Down], "Tab ↓", "Focus the next pane", act(Action::BesidePane(1))),
    binding(&[KeyCode::BackTab, KeyCode::Up], "Shift-Tab ↑", "Focus the previous pane", act(Action::BesidePane(-1))),
];

/// From this width on, the footer has room for the keys that move the focus.
const WIDE_FOOTER: u16 = 110;

/// The overview.
#[derive(Debug, Default)]
pub(crate) struct OverviewPane {
    recovery: RecoverySummary,
    segments: SegmentsSummary,
    volumes: VolumesSummary,
    replicas: ReplicasSummary,
    log_times: bool,
    /// The width at the last frame.
    width: u16,
}

impl OverviewPane {
    /// Returns the pane. `times` decides whether events begin with their time.
    pub(crate) fn new(times: bool) -> Self {
        Self { log_times: times, ..Self::default() }
    }
}

impl Pane for OverviewPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        self.width = area.width;
        let mut pages = Focus::PANES.map(|pane| ControllerPage::in_place_of(pane, state));
        let mut summaries: [&mut dyn Summary; 4] =
            [&mut self.recovery, &mut self.segments, &mut self.volumes, &mut self.replicas];
        for (summary, page) in summaries.iter_mut().zip(&mut pages) {
            if let Some(page) = page {
                *summary = page;
            }
        }
        let width = PaneFrame::inner_width(layout::pane_width(area));
        let heights = summaries.each_ref().map(|summary| summary.height(state, width));
        let is_live = state.shown().is_live();
        let writes = is_live.then(|| WritesSummary.height(state, PaneFrame::inner_width(area.width)));
        let layout = layout::arrange(area, writes, heights);
        if let Some(area) = layout.writes {
            clickable(area, Target::Act(Action::ShowPane(PaneId::Segments)));
            let frame = PaneFrame::titled("Writes").with_age(state).headline(WritesSummary.headline(state, theme));
            let inner = frame.render(theme, area, buf);
            WritesSummary.render(state, theme, inner, buf);
        }
        let focus = state.view.focus.pane();
        let mut focused_area = Rect::ZERO;
        for ((pane, summary), area) in Focus::PANES.into_iter().zip(summaries).zip(layout.panes) {
            let frame = if pane == PaneId::Replicas || ControllerPage::in_place_of(pane, state).is_some() {
                PaneFrame::titled(format!("{} {}", pane.digit(), pane_title(pane, state)))
            } else {
                PaneFrame::of_sizes(pane, state)
            };
            let mut frame = frame.headline(summary.headline(state, theme));
            if pane == focus {
                frame = frame.border(theme.key);
                focused_area = area;
            }
            let place = |pane| Focus::PANES.iter().position(|candidate| *candidate == pane).unwrap_or(0);
            clickable(area, Target::row(place(pane), place(focus)));
            let inner = frame.render(theme, area, buf);
            summary.render(state, theme, inner, buf);
        }
        // The words mark the focus without color too. A border that two panes share has no room for them.
        let y = focused_area.height.saturating_sub(1);
        let hint = " Enter Open ";
        if layout.has_own_borders && y > 0 {
            put_right(buf, focused_area.inner(Margin::new(1, 0)), (0, y), hint, theme.key);
        } else if !focused_area.is_empty() {
            buf.set_string(focused_area.x + 1, focused_area.y, "›", theme.key);
        }
        if let Some(area) = layout.events {
            clickable(area, Target::Act(Action::ShowPane(PaneId::Log)));
            let inner = PaneFrame::titled("Events").render(theme, area, buf);
            LogPane::tail(self.log_times, state, theme, inner, buf);
        }
    }

    fn on_key(&self, _state: &State, key: KeyEvent) -> Option<Action> {
        keymap::find(&KEYS, key, 1).or_else(|| keymap::find(&keymap::MOVES, key, 1))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let mut hints = Vec::new();
        if self.width >= WIDE_FOOTER {
            hints.extend([KeyHint::new("Tab", "Next pane"), KeyHint::new("Enter", "Open")]);
        }
        let mut losses = state.world.logs.start_loss().into_iter().flat_map(|account| &account.entries);
        if losses.any(|loss| loss.first_offset.is_some() && loss.state != RecordState::Expired) {
            hints.extend([KeyHint::new("R", "Recover"), KeyHint::new("V", "Records")]);
        }
        hints
    }
}
