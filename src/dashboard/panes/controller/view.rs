//! Draws the quorum and the metadata log of a dedicated controller, as panes and on the overview.
//!
//! ```text
//! ┌ 2 Quorum ─────────────────────────────── controller 1 leads ┐
//! │ NODE    ROLE      STATE               LAG  LAST FETCH       │
//! │ 1 this  leader    in sync               -           -       │
//! │ 2       voter     in sync       0 records         now       │
//! │ 3       voter     not fetching  84 records   42 s ago       │
//! └─────────────────────────────────────────────────────────────┘
//! ```

use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;

use super::ControllerPage;
use crate::check::health::controller::{ControllerSample, MemberRole, MemberState, QuorumMember};
use crate::dashboard::action::Action;
use crate::dashboard::kit::view::{Cell, Column, DataTable, PaneFrame, Prose, TableContent, TableRow, Theme, cells};
use crate::dashboard::screen::keymap::Binding;
use crate::dashboard::screen::pane::{Pane, Summary, SummaryHeight};
use crate::dashboard::state::State;
use crate::present::controller::{
    MEMBER_COLUMNS, cluster_problems_text, leader_text, log_rows, member_cells, no_leader_answer_text,
};
use crate::present::text::{bytes, count};
use crate::terms::Order;

fn sample(state: &State) -> Option<&ControllerSample> {
    state.world_on_screen().logs.node_kind.controller_sample()
}

impl Pane for ControllerPage {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let frame = PaneFrame::titled(format!("{} {}", state.view.pane.digit(), self.title()));
        let inner = frame.border(theme.key).headline(self.headline(state, theme)).render(theme, area, buf);
        Summary::render(self, state, theme, inner, buf);
    }

    fn on_key(&self, _state: &State, _key: KeyEvent) -> Option<Action> {
        None
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        Vec::new()
    }
}

impl Summary for ControllerPage {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        let sample = sample(state)?;
        Some(match (self, &sample.leader_view) {
            (Self::Quorum, Ok(quorum)) => Span::styled(format!("controller {} leads", quorum.leader), theme.text),
            (Self::Quorum, Err(_)) => Span::styled("no answer from a leader", theme.warn),
            (Self::MetadataLog, _) => {
                let log = sample.log.as_ref()?;
                Span::styled(bytes(log.segments.bytes + log.snapshots.bytes), theme.text)
            }
        })
    }

    fn height(&self, state: &State, width: u16) -> SummaryHeight {
        let theme = Theme::default();
        let Some(sample) = sample(state) else {
            return SummaryHeight::new(1, 1);
        };
        match self {
            Self::Quorum => {
                let members = sample.members();
                let voters = members.iter().filter(|member| member.role != MemberRole::Observer).count();
                let notes = quorum_notes(sample, &theme).height(width);
                SummaryHeight::new(cells(voters + 1), cells(members.len() + 2).saturating_add(notes))
            }
            Self::MetadataLog => SummaryHeight::new(2, metadata_log_text(sample, &theme).height(width).max(2)),
        }
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        match (self, sample(state)) {
            (_, None) => _ = Prose::default().text("Reading the metadata log.", theme.busy).render(area, buf),
            (Self::Quorum, Some(sample)) => render_quorum(sample, theme, area, buf),
            (Self::MetadataLog, Some(sample)) => _ = metadata_log_text(sample, theme).render(area, buf),
        }
    }
}

/// Draws a table of the voters and as many observers as fit, and notes below it. Observers in sync are left out first.
fn render_quorum(sample: &ControllerSample, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (mut members, mut observers): (Vec<_>, Vec<_>) =
        sample.members().into_iter().partition(|member| member.role != MemberRole::Observer);
    let notes = quorum_notes(sample, theme);
    let notes_height = notes.height(area.width).saturating_add(1);
    let observer_lines = usize::from(area.height.saturating_sub(notes_height)).saturating_sub(members.len() + 1);
    // If some observers are hidden, one of their lines says how many.
    let hidden = if observers.len() > observer_lines { observers.len() - observer_lines.saturating_sub(1) } else { 0 };
    observers.order_by_key(|member| member.state == MemberState::InSync);
    observers.truncate(observers.len() - hidden);
    members.append(&mut observers);

    let [node, role, state, lag, last_fetch, address] = MEMBER_COLUMNS;
    let columns = [
        Column::text(node),
        Column::text(role),
        Column::text(state),
        Column::number(format!("{lag:>10}")),
        Column::number(last_fetch).optional(1),
        Column::name(address).optional(2),
    ];
    let format_row = |index: usize| match members.get(index) {
        Some(member) => member_row(member, sample, theme),
        None => TableRow::banner(Span::styled(format!("Observers not shown: {}", count(hidden as u64)), theme.text)),
    };
    let len = members.len() + usize::from(hidden > 0 && observer_lines > 0);
    let heights = [Constraint::Length(cells(len + 1)), Constraint::Fill(1)];
    let has_room_for_gap = cells(len + 1).saturating_add(notes_height) <= area.height;
    let [table, rest] = Layout::vertical(heights).spacing(u16::from(has_room_for_gap)).areas(area);
    DataTable::default().render(&TableContent { columns: &columns, len, cursor: None, format_row }, theme, table, buf);
    if notes.height(area.width) <= rest.height {
        notes.render(rest, buf);
    }
}

fn member_row<'a>(member: &QuorumMember, sample: &ControllerSample, theme: &Theme) -> TableRow<'a> {
    let state_style = match member.state {
        MemberState::InSync => theme.good,
        MemberState::CatchingUp => theme.busy,
        MemberState::Unknown => theme.text,
        MemberState::NotFetching if member.role == MemberRole::Observer => theme.warn,
        MemberState::NotFetching | MemberState::Unreachable => theme.danger,
    };
    let node_style = if Some(member.id) == sample.own_id { theme.title } else { theme.text };
    let styles = [node_style, theme.text, state_style, theme.text, theme.text, theme.text];
    let texts = member_cells(member, sample.own_id).into_iter();
    TableRow::new(texts.zip(styles).map(|(text, style)| Cell::text(text, style)).collect())
}

fn quorum_notes(sample: &ControllerSample, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    if let Err(why) = &sample.leader_view {
        text.text(no_leader_answer_text(why), theme.warn);
    }
    text.text(leader_text(sample), theme.text);
    text
}

fn metadata_log_text(sample: &ControllerSample, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    let Some(log) = &sample.log else {
        text.text("The metadata log is missing or cannot be read.", theme.warn);
        return text;
    };
    for (label, value) in log_rows(log, sample.at) {
        text.labelled(Span::styled(label, theme.title), Span::styled(value, theme.text));
    }
    if let Some(trouble) = cluster_problems_text(log) {
        text.text(trouble, theme.warn);
    }
    text
}
