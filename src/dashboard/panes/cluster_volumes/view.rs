//! Pane 4 after `v`: the log dirs of every broker, worst first.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;

use super::rows::rows;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, rows_of, stacked_bar,
};
use crate::dashboard::panes::volumes::view::parts::usage_style;
use crate::dashboard::screen::keymap;
use crate::dashboard::screen::keymap::{Binding, QUERY_BROKERS, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::cluster::{BrokerDirState, BrokerVolume};
use crate::present::leaders::brokers;
use crate::present::text;
use crate::present::volumes::{CAVEAT, TITLES, cells};
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};

pub(crate) static CLUSTER_VOLUMES: [Binding; 3] = [
    binding(&[KeyCode::Char('v')], "v", "Show this host's volumes", act(Action::ClusterVolumes)),
    binding(&[KeyCode::Char('/')], "/", "Filter by dir, state or \"broker N\" (! inverts it)", act(Action::OpenFilter)),
    QUERY_BROKERS,
];

#[derive(Debug, Default)]
pub(crate) struct ClusterVolumesPane {
    table: DataTable,
}

impl Pane for ClusterVolumesPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let (rows, cursor) = rows(state);
        let filter = &state.view.volumes.filter;
        let facts = state.shown().cluster.facts.as_ref();
        let age = facts.map(|facts| Span::raw(format!("updated {}", text::age(facts.at, state.now))));
        let mut frame = PaneFrame::of(PaneId::Volumes).border(theme.key).inside("all brokers").headline(age);
        if filter.is_active() {
            frame = frame.inside(&format!("/{}", filter.text()));
        }
        let inner = frame.render(theme, area, buf);
        let inner = status(state, rows.is_empty(), theme).render(inner, buf);
        let Some(selected) = rows.get(cursor) else {
            return;
        };
        let notes = notes(selected, theme);
        let heights = [Constraint::Fill(1), Constraint::Length(notes.height(inner.width))];
        let [table, below] = Layout::vertical(heights).areas(inner);
        notes.render(below, buf);
        let columns = columns();
        let rows = rows_of(&columns, &rows, Some(cursor), |volume| TableRow::new(row(volume, theme)));
        self.table.render(&rows, theme, table, buf);
    }

    fn on_key(&self, _: &State, key: KeyEvent) -> Option<Action> {
        let page = self.table.page();
        keymap::find(&CLUSTER_VOLUMES, key, page).or_else(|| keymap::find(&keymap::MOVES, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        CLUSTER_VOLUMES.iter().chain(&keymap::MOVES).collect()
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

fn row<'a>(volume: &'a BrokerVolume, theme: &'a Theme) -> Vec<Cell<'a>> {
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
        Cell::drawn(bar),
        Cell::text(used, volume.used_percent.map_or(theme.text, |percent| usage_style(percent, theme))),
        plain(free),
        plain(size),
        plain(kafka),
        plain(replicas),
    ]
}

/// Says which brokers are missing from the table, or why it is empty.
fn status(state: &State, is_empty: bool, theme: &Theme) -> Prose {
    let cluster = &state.shown().cluster;
    let mut prose = Prose::default();
    let complete = cluster.facts.as_ref().filter(|facts| !facts.is_partial);
    let missing = complete.map(crate::present::replicas::facts::ClusterFacts::without_volumes);
    match (&cluster.lost, missing) {
        (Some(_), _) if state.view.broker_login.offer() == LoginOffer::Connection => {
            prose.text("The cluster needs a login.", theme.warn);
            prose.text(format!("Press {LOGIN_KEY} to {PURPOSE}, or v for the volumes of this host."), theme.text);
        }
        (Some((_, cause)), _) => {
            prose.text(format!("No broker answers: {cause}"), theme.warn);
            prose.text("Press r to try again, or v for the volumes of this host.", theme.text);
        }
        (None, None) if state.setup.subject == ScreenSource::Recording => {
            prose.text("The log dirs of the other brokers were not recorded at this time.", theme.text);
        }
        (None, None) => {
            prose.text("Asking the brokers for their log dirs.", theme.busy);
        }
        (None, Some(ids)) if !ids.is_empty() => {
            prose.text(
                format!("No log dirs from {}: down, not answering, or not authorized.", brokers(ids)),
                theme.warn,
            );
        }
        (None, Some(_)) => {}
    }
    if is_empty && state.view.volumes.filter.is_active() {
        prose.text("No log dir matches the filter. Press Esc to clear it.", theme.text);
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
    prose.text(CAVEAT, theme.text);
    prose
}
