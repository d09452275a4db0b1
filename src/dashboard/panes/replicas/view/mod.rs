//! The Replicas pane: which brokers are behind, by how much, for how long, and why.
//!
//! ```text
//! ┌ 5 Replicas ─────────────────────────────────── live, 2 s ago ┐
//! │   BROKER  STATE        IN SYNC       LAG  TREND          ETA │
//! │   1       up             12/12       0 B  ▁▁▁▁▁▁▁▁         - │
//! │ › 3 this  catching up     2/12  28.9 MiB  ██▇▇▆▆▅▅     ~72 s │
//! │ 10 partitions are under-replicated, none is below min ISR.   │
//! ├ Partitions on broker 3 ──────────────────────────────────────┤
//! ```

mod chart;
pub(crate) mod notes;
pub(crate) mod summary;
mod tables;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Margin, Rect};
use ratatui::text::Span;
use ratatui::widgets::{Block, Borders, Padding, Widget as _};

use self::tables::{ReplicaList, Tables};
use super::state::table::{ReplicaPage, ReplicaScope, ReplicaTable};
use super::text::{Sample, connection, freshness};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::fold_line;
use crate::dashboard::kit::view::{DataTable, KeyHint, PaneFrame, Prose, Theme, cells, with_keys};
use crate::dashboard::screen::keymap;
use crate::dashboard::screen::keymap::{
    Binding, NEXT_COLUMN, PREVIOUS_COLUMN, QUERY_BROKERS, REVERSE_ORDER, act, binding,
};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::present::text::{count, plural};

/// From this inner width on, a chart is beside the text or the list that it belongs to.
const SIDE_BY_SIDE: u16 = 104;
/// A table keeps this many lines, its header included, however long the text below it is.
const MIN_TABLE_HEIGHT: u16 = 4;

static KEYS: [Binding; 10] = [
    binding(&[KeyCode::Enter], "Enter", "List the partitions of the broker", act(Action::Enter)),
    binding(&[KeyCode::Esc], "Esc", "Clear the filter, or go back", act(Action::Back)),
    notes::DETAILS,
    keymap::FOLD,
    binding(
        &[KeyCode::Char('v')],
        "v",
        "Show all replicas, this broker's followers or its leaders",
        act(Action::NextScope),
    ),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[KeyCode::Char('/')], "/", "Filter by partition or \"broker N\" (! inverts it)", act(Action::OpenFilter)),
    QUERY_BROKERS,
];

/// The Replicas pane.
#[derive(Debug, Default)]
pub(crate) struct ReplicasPane {
    brokers: DataTable,
    replicas: DataTable,
}

impl Pane for ReplicasPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let headline = freshness(state).map(|note| notes::span(note, theme));
        let frame = PaneFrame::of(PaneId::Replicas).border(theme.key).headline(headline);
        let Some(sample) = Sample::of(state) else {
            let inner = frame.render(theme, area, buf);
            notes::render(&connection(state), theme, inner, buf);
            return;
        };
        let tables = Tables { sample, theme };
        match state.view.replicas.page() {
            ReplicaPage::Brokers => self.render_brokers(tables, frame, area, buf),
            _ => self.render_replicas(tables, frame.inside(&list_title(state)), area, buf),
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.replicas.page() {
            ReplicaPage::Brokers => self.brokers.page(),
            _ => self.replicas.page(),
        };
        let tables = [&KEYS[..], &keymap::MOVES];
        tables.iter().find_map(|table| keymap::find(table, key, page))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVES).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let hints: &[_] = match state.view.replicas.page() {
            _ if Sample::of(state).is_none() => &[("r", "Retry"), ("Esc", "Back")],
            ReplicaPage::Brokers => {
                &[("Enter", "Partitions"), ("v", "Views"), ("/", "Filter"), ("r", "Refresh"), ("d", "Details")]
            }
            _ => {
                &[("Esc", "Back"), ("v", "Views"), ("< >", "Sort"), ("/", "Filter"), ("x", "Actions"), ("d", "Details")]
            }
        };
        let hint = |&(key, label)| KeyHint::new(key, label);
        hints.iter().map(hint).collect()
    }
}

fn list_title(state: &State) -> String {
    let view = &state.view.replicas;
    let title = match (view.page(), view.scope) {
        (ReplicaPage::Broker(id), _) => format!("Broker {id}"),
        (_, ReplicaScope::Cluster) => "All Brokers".to_owned(),
        (_, ReplicaScope::Following) => "This Broker as Follower".to_owned(),
        (_, ReplicaScope::Leading) => "Followers of This Broker".to_owned(),
    };
    notes::with_filter(title, &view.filter)
}

impl ReplicasPane {
    /// Draws the brokers and the state of the cluster, then the selected broker in the space that is left.
    fn render_brokers(&mut self, tables: Tables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let Tables { sample, theme } = tables;
        let selected = sample.state.view.replicas.selected_broker();
        let text = sample.cluster_notes();
        let text_height = notes::prose(&text, theme).height(PaneFrame::inner_width(area.width));
        let available = area.height.saturating_sub(2);
        let table_height = cells(sample.summary.brokers.len() + 1)
            .min(available.saturating_sub(text_height.saturating_add(1)).max(MIN_TABLE_HEIGHT));
        let used = table_height.saturating_add(text_height).saturating_add(3);
        // The height changes in steps, so that a line more or less of text rarely moves the frame below.
        let used = if area.height > 24 { used.next_multiple_of(3) } else { used };
        let previewed = if area.height.saturating_sub(used) >= MIN_TABLE_HEIGHT { selected } else { None };
        let [upper, lower] = notes::split_frames(area, previewed.map_or(area.height, |_| used));
        let inner = frame.render(theme, upper, buf);
        if let Some((_, broker)) = previewed {
            render_broker(tables, broker.id, lower, buf);
        }
        let gap = u16::from(table_height.saturating_add(text_height) < inner.height);
        let heights = [Constraint::Length(table_height), Constraint::Fill(1)];
        let [table, rest] = Layout::vertical(heights).spacing(gap).areas(inner);
        tables.brokers(&mut self.brokers, selected.map(|(place, _)| place), table, buf);
        notes::render(&text, theme, rest, buf);
    }

    /// Draws a list of replicas, and below it the text and the chart of the selected one.
    fn render_replicas(&mut self, tables: Tables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let Tables { sample, theme } = tables;
        let view = &sample.state.view.replicas;
        let cursor = view.cursor(sample.facts);
        let selected = cursor.and_then(|(place, index)| Some((place, index, sample.facts.rows.get(index)?)));
        let Some((place, index, row)) = selected else {
            let inner = frame.render(theme, area, buf);
            notes::render(&sample.why_empty(), theme, inner, buf);
            return;
        };
        let text = sample.replica_notes(index);
        let points = view.history().replica_points(index);
        let width = PaneFrame::inner_width(area.width);
        let prose = notes::prose(&text, theme);
        let half = (width / 2).saturating_sub(2);
        let available = area.height.saturating_sub(3);
        // The chart gives way if the text needs the whole width.
        let is_wide = width >= SIDE_BY_SIDE
            && chart::has_lag(&points)
            && prose.height(half) <= available.saturating_sub(MIN_TABLE_HEIGHT);
        let text_width = if is_wide { half } else { width };
        let text_height = prose.height(text_width);
        let wanted = match (is_wide, !chart::has_lag(&points)) {
            (_, true) => text_height,
            (true, _) => text_height.max(area.height * 2 / 5),
            (false, _) => text_height.saturating_add(chart::MIN_HEIGHT).max(area.height / 2),
        };
        let table_height = available.saturating_sub(wanted).max(MIN_TABLE_HEIGHT);
        let table_height = table_height.min(cells(view.order().len() + 1 + usize::from(view.folded() > 0)));
        let [upper, lower] = notes::split_frames(area, table_height.saturating_add(2));

        let inner = frame.render(theme, upper, buf);
        let position = format!("{} of {}", count(place as u64 + 1), count(view.order().len() as u64));
        let detail = PaneFrame::titled(format!("{} on broker {}", row.partition, row.broker))
            .headline(Span::styled(position, theme.text))
            .render(theme, lower, buf);
        let list = ReplicaList {
            indexes: view.order(),
            cursor: Some(place),
            is_of_one_broker: matches!(view.page(), ReplicaPage::Broker(_)),
        };
        let inner = render_fold(view, 2, theme, inner, buf);
        tables.replicas(&mut self.replicas, list, inner, buf);
        let graph = if is_wide {
            let widths = [Constraint::Length(text_width), Constraint::Fill(1)];
            let [left, right] = Layout::horizontal(widths).spacing(1).areas(detail);
            notes::render(&text, theme, left, buf);
            let divider = Block::new().borders(Borders::LEFT).border_style(theme.border);
            let graph = divider.clone().padding(Padding::left(1)).inner(right);
            divider.render(right, buf);
            graph
        } else {
            notes::render(&text, theme, detail, buf)
        };
        chart::render("this replica", &points, theme, graph, buf);
    }
}

/// Counts the folded partitions below the rows of the list, and returns the area that is left for those.
fn render_fold(view: &ReplicaTable, indent: u16, theme: &Theme, area: Rect, buf: &mut Buffer) -> Rect {
    if view.folded() == 0 || area.height < 3 {
        return area;
    }
    let rows = cells(view.order().len() + 1).min(area.height - 1);
    let [list, line] = Layout::vertical([rows, 1].map(Constraint::Length)).areas(area);
    Prose::default().line(with_keys(&fold_line(view.folded()), theme)).render(line.inner(Margin::new(indent, 0)), buf);
    list
}

/// Draws the worst partitions of a broker and the chart of its total lag.
fn render_broker(tables: Tables<'_>, id: i32, area: Rect, buf: &mut Buffer) {
    let Tables { sample, theme } = tables;
    let view = &sample.state.view.replicas;
    let partitions = plural(view.order().len() as u64 + view.folded(), "partition", "partitions");
    let inner = PaneFrame::titled(format!("Broker {id}"))
        .headline(Span::styled(partitions, theme.text))
        .render(theme, area, buf);
    let points = view.history().broker_points(id);
    let [list, graph] = if !chart::has_lag(&points) || inner.height < chart::MIN_HEIGHT {
        [inner, Rect::ZERO]
    } else if inner.width >= SIDE_BY_SIDE {
        let widths = [Constraint::Fill(1); 2];
        Layout::horizontal(widths).spacing(3).areas(inner)
    } else if inner.height >= 4 * chart::MIN_HEIGHT {
        Layout::vertical([Constraint::Fill(1); 2]).spacing(1).areas(inner)
    } else {
        [inner, Rect::ZERO]
    };
    let preview = ReplicaList { indexes: view.order(), cursor: None, is_of_one_broker: true };
    let list = render_fold(view, 0, theme, list, buf);
    tables.replicas(&mut DataTable::default(), preview, list, buf);
    if !graph.is_empty() {
        chart::render(&format!("broker {id}"), &points, theme, graph, buf);
    }
}
