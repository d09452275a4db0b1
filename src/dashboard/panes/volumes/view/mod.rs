//! Pane 4: the volumes of the log dirs, what fills them, and when they will be full.
//!
//! ```text
//! ┌ 4 Volumes ─────────────────────────────────────────────── data1 is full in 3 h ┐
//! │   LOG DIR  STATE   USAGE                             USED      FREE    FULL IN │
//! │ › data1    online  ███████████████████████████▓▓▒░    97%  54.0 GiB        3 h │
//! │   data2    online  █████████████████░░░░░░░░░░░░░░    56%   800 GiB    21 days │
//! ├ data1  /var/lib/kafka/data1 ──────────────────────────────────── xfs, 1.75 TiB ┤
//! │ █ topics 1.55 TiB   ▓ stale Kafka files 91.0 GiB   ▒ other files 64.0 GiB      │
//! │ LARGEST  ON DISK  SHARE           LAST 24 H   USED  measured                   │
//! │ clicks   930 GiB  ▇▇▇▇▇▇▇▇▇  58%   +336 GiB   100%│          ▄▄▄▀▀▀•••         │
//! │ orders   410 GiB  ▇▇▇▇       25%  +72.0 GiB    80%│▄▄▄▄▀▀▀▀▀▀                  │
//! └────────────────────────────────────────────────────────────────────────────────┘
//! ```
//!
//! Enter drills down by kind, topic, partition and segment. Esc goes back up.

mod chart;
mod contents;
mod dirs;
pub(crate) mod parts;
pub(crate) mod summary;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use self::parts::frame;
use crate::dashboard::action::{Action, FormKind, Operation};
use crate::dashboard::kit::view::{DataTable, KeyHint, Theme};
use crate::dashboard::screen::keymap;
use crate::dashboard::screen::keymap::{Binding, NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::plan::balance::is_uneven;

static KEYS: [Binding; 12] = [
    binding(&[KeyCode::Enter], "Enter", "Drill down to topics, partitions and files", act(Action::Enter)),
    binding(&[KeyCode::Char('f')], "f", "Free disk space", act(Action::FreeSpace { target: None, dir: None })),
    binding(
        &[KeyCode::Char(' ')],
        "Space",
        "Mark or unmark the row; F deletes marked rows first",
        act(Action::ToggleMark),
    ),
    binding(&[KeyCode::Char('v')], "v", "Show the log dirs of the whole cluster", act(Action::ClusterVolumes)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[KeyCode::Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[KeyCode::Esc], "Esc", "Clear the filter, or go up one level", act(Action::Back)),
    binding(
        &[KeyCode::Char('d'), KeyCode::Char('i')],
        "d",
        "Show all findings and figures of the log dir",
        act(Action::Choose('d')),
    ),
    binding(
        &[KeyCode::Char('b')],
        "b",
        "Even out the log dirs with the fewest moves",
        act(Action::Do(Operation::Balance)),
    ),
    binding(
        &[KeyCode::Char('e')],
        "e",
        "Evacuate the log dir: copy it off its failing disk",
        act(Action::OpenForm(FormKind::Evacuate)),
    ),
];

/// The Volumes pane.
#[derive(Debug, Default)]
pub(crate) struct VolumesPane {
    dirs: DataTable,
    items: DataTable,
}

impl Pane for VolumesPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let view = &state.view.volumes;
        let facts = state.shown().volumes.as_deref();
        let Some(facts) = facts.filter(|facts| !facts.report.rows.is_empty()) else {
            let inner = frame(state, theme).render(theme, area, buf);
            parts::empty_text(state, theme).render(inner, buf);
            return;
        };
        if view.open.is_some() {
            contents::render(&mut self.items, state, theme, area, buf);
        } else {
            let page = dirs::Page { state, facts, theme };
            page.render(&mut self.dirs, area, buf);
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.volumes.open {
            Some(_) => self.items.page(),
            None => self.dirs.page(),
        };
        let tables: [&[Binding]; 2] = [&KEYS, &keymap::MOVES];
        tables.iter().find_map(|table| keymap::find(table, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVES).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let mut hints = vec![KeyHint::new("Enter", "Open"), KeyHint::new("F", "Free space")];
        if state.view.volumes.open.is_none() && state.shown().volumes.iter().any(|facts| is_uneven(&facts.report)) {
            hints.push(KeyHint::new("b", "Balance"));
        }
        hints.extend(match state.view.volumes.open {
            Some(_) => [KeyHint::new("Space", "Mark"), KeyHint::new("Esc", "Back")],
            None => [KeyHint::new("d", "Details"), KeyHint::new("v", "Cluster")],
        });
        hints.extend([KeyHint::new("x", "Actions"), KeyHint::new(">", "Sort")]);
        hints
    }
}
