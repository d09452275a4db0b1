//! Pane 4 after `v`: the log dirs of every broker, the worst first.

use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::app::cluster_volumes::{CAVEAT, TITLES, cells, rows};
use crate::app::state::ClusterFacts;
use crate::app::{Action, State, replica_words, text};
use crate::tui::canvas::{Pen, width, wrap};
use crate::tui::keymap::{self, Binding};
use crate::tui::pane::Pane;
use crate::tui::theme::Theme;
use crate::tui::widgets::{Align, Cell, Column, Mark, SortableTable, TableRow};

use super::volumes::{head, here};

/// What the columns other than the dir's take, with their gaps.
const BESIDE_DIR: u16 = 66;
/// The percent of a volume in use from which on its row stands out.
const FULL_AT: u8 = 90;

/// The cluster's log dirs.
#[derive(Debug, Default)]
pub struct ClusterVolumesPane {
    table: SortableTable,
}

impl Pane for ClusterVolumesPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let cluster = &state.shown().cluster;
        let mut pen = Pen { buf, theme, area };
        let (rows, cursor) = rows(state);
        let age = cluster
            .facts
            .as_ref()
            .map(|facts| format!("told {}", text::age(facts.at, state.now)));
        let filter = &state.view.volumes.filter;
        let title = if filter.is_active() {
            format!("log dirs of the cluster · FILTER /{}/", filter.text())
        } else {
            "log dirs of the cluster, the worst first · v this host".to_owned()
        };
        head(&mut pen, &title, &age.unwrap_or_default());
        let (note, style) = match (&cluster.lost, cluster.facts.as_ref().map(untold)) {
            (Some((_, cause)), _) => (format!("No broker answers: {cause}"), theme.warn),
            (None, None) => ("The brokers are being asked.".to_owned(), theme.dim),
            (None, Some(Some(untold))) => (untold, theme.warn),
            (None, Some(None)) => (CAVEAT.to_owned(), theme.dim),
        };
        let mut top = 1;
        for part in wrap(&note, area.width.saturating_sub(2)) {
            pen.put((1, top), &part, style);
            top += 1;
        }
        pen.area = Rect {
            y: area.y + top.min(area.height),
            height: area.height.saturating_sub(top),
            ..area
        };
        let dir = rows.iter().map(|row| width(&row.dir)).max().unwrap_or(0);
        let columns = columns(dir.min(area.width.saturating_sub(BESIDE_DIR)).max(8));
        self.table
            .render(&mut pen, &columns, (rows.len(), Some(cursor)), |place| {
                let row = rows.get(place);
                let is_bad = row.is_some_and(|row| row.needs_attention(FULL_AT));
                let style = if is_bad { theme.danger } else { theme.text };
                let texts = row.copied().into_iter().flat_map(cells);
                TableRow {
                    cells: texts.map(|text| Cell { text, style }).collect(),
                    cursor: here(place == cursor),
                    mark: Mark::None,
                }
            });
    }

    fn on_key(&self, _: &State, key: KeyEvent) -> Option<Action> {
        let page = self.table.height();
        keymap::find(&keymap::CLUSTER_VOLUMES, key, page)
            .or_else(|| keymap::find(&keymap::MOVES, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        keymap::CLUSTER_VOLUMES
            .iter()
            .chain(&keymap::MOVES)
            .collect()
    }
}

fn columns(dir: u16) -> Vec<Column> {
    use Align::{Left, Name, Right};
    let shapes = [
        (6, Left),
        (dir, Name),
        (7, Left),
        (8, Right),
        (8, Right),
        (4, Right),
        (8, Right),
        (8, Left),
    ];
    let column = |(title, (width, align))| Column {
        title,
        width,
        align,
        arrow: None,
    };
    TITLES.into_iter().zip(shapes).map(column).collect()
}

/// Names the brokers whose log dirs are missing from the table, if any are.
fn untold(facts: &ClusterFacts) -> Option<String> {
    let ids = facts.without_volumes();
    let ids = (!ids.is_empty()).then(|| replica_words::ids(&ids))?;
    Some(format!(
        "not told by broker {ids}: down, silent, or it may not be asked"
    ))
}
