//! Pane 3: what retention does with each segment, and why.

mod compaction;
mod host;
mod legend;
mod map;
mod partition;
mod parts;
pub(crate) mod preview;
mod strip;
pub(crate) mod summary;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use self::parts::no_facts;
use super::state::facts::MapScale;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::{DataTable, KeyHint, PaneFrame, Theme};
use crate::dashboard::screen::keymap;
use crate::dashboard::screen::keymap::{Binding, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;

static KEYS: [Binding; 10] = [
    binding(&[KeyCode::Enter], "Enter", "Open the topic, the partition or the segment", act(Action::Enter)),
    binding(&[KeyCode::Char('b')], "b", "Scale the map by bytes", act(Action::SetScale(MapScale::Bytes))),
    binding(&[KeyCode::Char('e')], "e", "Show the topic's settings and their sources", act(Action::OpenSettings)),
    binding(&[KeyCode::Char('t')], "t", "Scale the map by time", act(Action::SetScale(MapScale::Time))),
    binding(&[KeyCode::Char('w')], "w", "Try other retention limits", act(Action::OpenWhatIf)),
    binding(&[KeyCode::Esc], "Esc", "Go back", act(Action::Back)),
    keymap::FOLD,
    binding(&[KeyCode::Char('K')], "K", "Read the keys of a compacted partition", act(Action::Choose('K'))),
    binding(&[KeyCode::Char('f')], "f", "Plan the step that the pane advises", act(Action::Choose('f'))),
    binding(&[KeyCode::Char('C')], "C", "Show the advised steps with their commands", act(Action::Choose('C'))),
];

/// The Segments pane.
#[derive(Debug, Default)]
pub(crate) struct SegmentsPane {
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
        keymap::find(&KEYS, key, page).or_else(|| keymap::find(&keymap::MOVES, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVES).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let view = &state.view.segments;
        let scale = match view.scale {
            MapScale::Bytes => KeyHint::new("t", "By time"),
            MapScale::Time => KeyHint::new("b", "By size"),
        };
        let retention = KeyHint::new("W", "Retention");
        let settings = KeyHint::new("d", "Details");
        let open = KeyHint::new("Enter", "Open");
        let back = KeyHint::new("Esc", "Back");
        if state.shown().retention.is_none() {
            vec![back]
        } else if view.open.as_ref().is_some_and(|log| view.keys.running_for(log).is_some()) {
            vec![KeyHint::new("Esc", "Cancel the read"), KeyHint::new("Enter", "Batches"), scale, settings]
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
