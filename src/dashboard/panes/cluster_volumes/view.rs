//! Draws the log dirs of every broker, worst first. The key `v` shows them in the Volumes pane.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;

use super::rows::rows_and_cursor;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, rows_of, stacked_bar,
};
use crate::dashboard::panes::volumes::view::parts::usage_style;
use crate::dashboard::screen::keymap::{self, Binding, QUERY_BROKERS, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::cluster::{BrokerDirState, BrokerVolume};
use crate::present::leaders::brokers_text;
use crate::present::text;
use crate::present::volumes::{FOOTNOTE, TITLES, cells};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};

pub(crate) static CLUSTER_VOLUMES: [Binding; 3] = [
    binding(&[KeyCode::Char('v')], "v", "Show this host's volumes", act(Action::ToggleClusterVolumes)),
    binding(&[KeyCode::Char('/')], "/", "Filter by dir, state or \"broker N\" (! inverts it)", act(Action::OpenFilter)),
    QUERY_BROKERS,
];

#[derive(Debug, Default)]
pub(crate) struct ClusterVolumesPane {
    table: DataTable,
}

impl Pane for ClusterVolumesPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let (rows, cursor) = rows_and_cursor(state);
        let filter = &state.view.volumes.filter;
        let facts = state.world_on_screen().cluster.facts.as_ref();
        let age = facts.map(|facts| Span::raw(format!("updated {}", text::age(facts.at, state.now))));
        let mut frame = PaneFrame::of_pane(PaneId::Volumes).border(theme.key).breadcrumb("all brokers").headline(age);
        if filter.is_active() {
            frame = frame.breadcrumb(&format!("/{}", filter.text()));
        }
        let inner = frame.render(theme, area, buf);
        let mut status = missing_brokers_text(state, theme);
        if rows.is_empty() && filter.is_active() {
            status.text("No log dir matches the filter. Press Esc to clear it.", theme.text);
        }
        let inner = status.render(inner, buf);
        let Some(selected) = rows.get(cursor) else {
            return;
        };
        let notes = notes(selected, theme);
        let heights = [Constraint::Fill(1), Constraint::Length(notes.height(inner.width))];
        let [table, below] = Layout::vertical(heights).areas(inner);
        notes.render(below, buf);
        let columns = columns();
        let rows = rows_of(&columns, &rows, Some(cursor), |volume| TableRow::new(dir_cells(volume, theme)));
        self.table.render(&rows, theme, table, buf);
    }

    fn on_key(&self, _: &State, key: KeyEvent) -> Option<Action> {
        let page = self.table.page_rows();
        keymap::action_for_key(&CLUSTER_VOLUMES, key, page)
            .or_else(|| keymap::action_for_key(&keymap::MOVE_KEYS, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        CLUSTER_VOLUMES.iter().chain(&keymap::MOVE_KEYS).collect()
    }

    fn key_hints(&self, _: &State) -> Vec<KeyHint> {
        vec![KeyHint::new("v", "This host"), KeyHint::new("r", "Refresh"), KeyHint::new("Esc", "Back")]
    }
}

fn columns() -> Vec<Column> {
    let [broker, dir, state, size, free, used, kafka, replicas] = TITLES;
    vec![
        Column::number(broker),
        Column::name(dir),
        Column::text(state),
        Column::flexible("USAGE", 12, 100),
        Column::number(used),
        Column::number(free),
        Column::number(size).optional(3),
        Column::number(kafka).optional(2),
        Column::number(replicas).optional(1),
    ]
}

fn dir_cells<'a>(volume: &'a BrokerVolume, theme: &'a Theme) -> Vec<Cell<'a>> {
    let [broker, dir, state, size, free, used, kafka, replicas] = cells(volume);
    let plain = |text| Cell::text(text, theme.text);
    let state_style = match volume.state {
        BrokerDirState::Online => theme.good,
        BrokerDirState::Offline => theme.danger,
    };
    let bar = move |width| {
        let (Some(total), Some(free)) = (volume.total, volume.free) else {
            return Vec::new();
        };
        let used = total.saturating_sub(free);
        let kafka = volume.kafka.unwrap_or(0).min(used);
        let parts = [(kafka, '█', theme.bar), (used - kafka, '▒', theme.busy), (free, '░', theme.bar_rest)];
        stacked_bar(&parts, width)
    };
    vec![
        plain(broker),
        plain(dir),
        Cell::text(state, state_style),
        Cell::by_width(bar),
        Cell::text(used, volume.used_percent.map_or(theme.text, |percent| usage_style(percent, theme))),
        plain(free),
        plain(size),
        plain(kafka),
        plain(replicas),
    ]
}

/// Says which brokers are missing from the table, and why. A partial poll has asked only some brokers. The login offer
/// is `Connection` if no listener accepts a client without a login.
fn missing_brokers_text(state: &State, theme: &Theme) -> Prose {
    let cluster = &state.world_on_screen().cluster;
    let mut prose = Prose::default();
    if let Some((_, cause)) = &cluster.unreachable_since {
        if state.view.broker_login.offer() == LoginOffer::Connection {
            prose.text("The cluster needs a login.", theme.warn);
            prose.text(format!("Press {LOGIN_KEY} to {PURPOSE}, or v for the volumes of this host."), theme.text);
        } else {
            prose.text(format!("No broker answers: {cause}"), theme.warn);
            prose.text("Press r to try again, or v for the volumes of this host.", theme.text);
        }
    } else if let Some(facts) = cluster.facts.as_ref().filter(|facts| !facts.is_partial) {
        let missing = facts.brokers_without_volumes();
        if !missing.is_empty() {
            let text = format!("No log dirs from {}: down, not answering, or not authorized.", brokers_text(missing));
            prose.text(text, theme.warn);
        }
    } else if state.setup.source == ScreenSource::Recording {
        prose.text("The log dirs of the other brokers were not recorded at this time.", theme.text);
    } else {
        prose.text("Asking the brokers for their log dirs.", theme.busy);
    }
    prose
}

/// Returns the selected log dir in full, the legend and the limits of the numbers.
fn notes(selected: &BrokerVolume, theme: &Theme) -> Prose {
    let [broker, dir, _, size, _, _, kafka, replicas] = cells(selected);
    let mut prose = Prose::default();
    prose.line(vec![
        Span::styled(format!("Broker {broker}, {dir}"), theme.title),
        Span::raw(format!(": size {size}, segments {kafka}, replicas {replicas}")),
    ]);
    prose.line(vec![
        Span::styled("█", theme.bar),
        Span::raw(" segments   "),
        Span::styled("▒", theme.busy),
        Span::raw(" other files   "),
        Span::styled("░", theme.bar_rest),
        Span::raw(" free"),
    ]);
    prose.text(FOOTNOTE, theme.text);
    prose
}
