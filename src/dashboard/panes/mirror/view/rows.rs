//! The tables of the Mirror pane.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::kit::view::{Cell, Column, DataTable, Row, Rows, Theme, gauge};
use crate::dashboard::panes::mirror::columns::MirrorColumn;
use crate::dashboard::panes::mirror::columns::title;
use crate::dashboard::panes::mirror::state::{Item, MirrorView, Section};
use crate::dashboard::panes::mirror::text::{UNKNOWN, loss_label, offset_label, place, severity_label};
use crate::dashboard::panes::replicas::text::{Note, Tone};
use crate::dashboard::panes::replicas::view::notes;
use crate::dashboard::panes::replicas::view::notes::sort_order;
use crate::mirror::{FailoverPosition, FlowState, PartitionLag, PositionNote};
use crate::present::mirror::summary::replayed;
use crate::present::mirror::{FlowFigures, Loss, MirrorFlow, MirrorState};
use crate::present::text::{age, count, offset, until};
use crate::terms::Timestamp;

/// The place of the lag bar among the columns of partitions.
const BAR: usize = 2;

/// The rows of one table.
#[derive(Clone, Copy)]
pub(super) struct Listed<'a> {
    pub(crate) items: &'a [Item],
    pub(crate) cursor: Option<usize>,
}

/// Draws the tables of one read.
#[derive(Clone, Copy)]
pub(super) struct Tables<'a> {
    pub(crate) theme: &'a Theme,
    pub(crate) world: &'a MirrorState,
    pub(crate) view: &'a MirrorView,
    pub(crate) now: Timestamp,
}

impl<'a> Tables<'a> {
    pub(crate) fn render(self, table: &mut DataTable, section: Section, area: Rect, buf: &mut Buffer) {
        let (items, cursor) = self.view.rows(section);
        self.render_items(table, Listed { items, cursor }, area, buf);
    }

    /// Returns the worst partitions of the selected flow.
    pub(super) fn worst_partitions(self) -> Vec<Item> {
        let Ok(name) = self.view.active_flow(self.world) else {
            return Vec::new();
        };
        let flows = self.world.flows.iter().zip(self.view.figures()).enumerate();
        let selected = flows.filter(|(_, (flow, _))| flow.name == name);
        let worst =
            selected.flat_map(|(of, (_, figures))| figures.worst.iter().map(move |&index| Item::Partition(of, index)));
        worst.collect()
    }

    /// Draws rows of one kind.
    pub(super) fn render_items(
        self,
        table: &mut DataTable,
        Listed { items, cursor }: Listed<'_>,
        area: Rect,
        buf: &mut Buffer,
    ) {
        let Some(section) = items.first().map(|item| item.section()) else {
            return;
        };
        // A table without the cursor is indented like one that has it.
        let indent = if cursor.is_some() { 0 } else { 2 }.min(area.width);
        let area = Rect::new(area.x + indent, area.y, area.width - indent, area.height);
        let row = |place: usize| {
            let cells = items.get(place).and_then(|item| self.cells(*item));
            Row::new(cells.unwrap_or_default())
        };
        let rows = Rows { columns: &self.columns(section), len: items.len(), cursor, row };
        table.render(&rows, self.theme, area, buf);
    }

    fn columns(self, section: Section) -> Vec<Column> {
        use MirrorColumn as C;
        if section == Section::Findings {
            return vec![Column::text("LEVEL"), Column::text("FINDING"), Column::name("WHERE").optional(1)];
        }
        let sort = self.view.sort_of(section);
        let column = |&kind: &MirrorColumn| {
            let column = match kind {
                C::Flow | C::Partition | C::Group | C::OnTarget => Column::name(kind.title()),
                C::State | C::Tasks | C::Note => Column::text(kind.title()),
                _ => Column::number(kind.title()),
            };
            match kind {
                _ if kind == sort.column => column.sorted(Some(sort_order(kind.descends(), sort.direction))),
                C::Topics | C::NewestCopied | C::Commit => column.optional(3),
                C::Checkpoint | C::SourceEnd | C::Note => column.optional(2),
                C::LastSync | C::Heartbeat | C::Tasks | C::CopiedTo => column.optional(1),
                _ => column,
            }
        };
        let mut columns: Vec<Column> = section.columns().iter().map(column).collect();
        if section == Section::Partitions {
            columns.insert(BAR, Column::flexible("LAG", 10, 40));
        }
        columns
    }

    fn cells(self, item: Item) -> Option<Vec<Cell<'a>>> {
        let flow = |of: usize| self.world.flows.get(of).zip(self.view.figures().get(of));
        let cells = |labels: Vec<Note>| -> Vec<Cell<'a>> {
            labels.into_iter().map(|label| notes::cell(label, self.theme)).collect()
        };
        Some(match item {
            Item::Flow(of) => flow(of).map(|(flow, figures)| cells(self.flow(flow, figures)))?,
            Item::Partition(of, index) => {
                let (flow, figures) = flow(of)?;
                let lag = flow.status.partitions.get(index)?;
                let mut cells = cells(self.partition(lag));
                cells.insert(BAR, self.bar(lag.behind, figures.max_behind));
                cells
            }
            Item::Group(of, index) => {
                let (flow, figures) = flow(of)?;
                cells(group(flow.positions.get(index)?, *figures.groups.get(index)?))
            }
            Item::Lint(index) => {
                let lint = self.world.lints.get(index)?;
                cells(vec![severity_label(lint), plain(title(lint)), plain(place(lint))])
            }
        })
    }

    /// Returns a bar that is full for the worst partition. An unknown lag has no bar, because an empty one means zero.
    fn bar(self, behind: Option<u64>, max: u64) -> Cell<'a> {
        let theme = self.theme;
        Cell::drawn(move |width| match behind {
            Some(behind) => gauge(behind, max, width, theme.warn, theme),
            None => vec![Span::raw("")],
        })
    }

    fn age(self, at: Option<Timestamp>) -> Note {
        let at = at.filter(|at| at.0 >= 0);
        plain(at.map_or_else(|| UNKNOWN.to_owned(), |at| age(at, self.now)))
    }

    fn flow(self, flow: &MirrorFlow, figures: &FlowFigures) -> Vec<Note> {
        let status = &flow.status;
        let is_stalled = self.world.stalled_since(flow).is_some();
        let if_active = |note: Note| match flow.state {
            FlowState::Active => note,
            _ => plain("-"),
        };
        vec![
            plain(flow.name.to_string()),
            match flow.state {
                FlowState::Active if status.has_failed() => Tone::Danger.note("failed"),
                FlowState::Active if is_stalled => Tone::Warn.note("stalled"),
                FlowState::Active => Tone::Good.note("active"),
                FlowState::HeartbeatOnly => plain("heartbeats"),
                FlowState::Off => plain("disabled"),
                FlowState::Invalid => Tone::Danger.note("invalid"),
            },
            if_active(loss_label(figures.loss)),
            if_active(self.age(status.last_sync)),
            if_active(self.age(status.last_checkpoint)),
            if_active(self.age(status.heartbeat)),
            match status.task_state().map(|task| task.state.as_str()) {
                Some("FAILED") => Tone::Danger.note("FAILED"),
                // A killed worker leaves its tasks RUNNING.
                Some("RUNNING") if is_stalled => if_active(plain(UNKNOWN)),
                Some(state) => plain(state),
                None => if_active(plain(UNKNOWN)),
            },
            if_active(match figures.topics {
                0 if figures.loss == Loss::Unknown => plain(UNKNOWN),
                topics => plain(count(topics)),
            }),
        ]
    }

    fn partition(self, lag: &PartitionLag) -> Vec<Note> {
        let about = if lag.retention.is_assumed() { "~" } else { "" };
        vec![
            plain(format!("{}-{}", lag.topic, lag.partition)),
            loss_label(Loss::of_partition(lag)),
            match (lag.copied, lag.behind) {
                (None, Some(_)) => plain("-"),
                (copied, _) => plain(offset_label(copied)),
            },
            plain(offset_label(lag.source.map(|(_, end)| end))),
            match lag.retention.first() {
                _ if lag.headroom.is_some_and(|offsets| offsets < 0) => Tone::Danger.note("deleted"),
                Some((at, _)) => plain(format!("{about}{}", until(at, self.now))),
                None if lag.behind == Some(0) => plain("-"),
                None => plain(UNKNOWN),
            },
            self.age(lag.newest_copied),
        ]
    }
}

fn plain(text: impl Into<String>) -> Note {
    Tone::Plain.note(text)
}

fn group(failover: &FailoverPosition, loss: Loss) -> Vec<Note> {
    let note = failover.notes.first().map_or("", |note| match note {
        PositionNote::Active => "active on target",
        PositionNote::Rewound => "rewound",
        PositionNote::TargetAhead => "target ahead",
        PositionNote::BeyondEnd => "past the end",
        PositionNote::BeforeStart => "before the start",
        PositionNote::TargetReset => "target was reset",
        PositionNote::FilterUnknown => "filter unknown",
        PositionNote::NotOnTarget => "not on target",
    });
    vec![
        plain(&failover.group),
        plain(format!("{}-{}", failover.remote_topic, failover.partition)),
        plain(offset_label(failover.upstream)),
        failover.position.map_or_else(|| Tone::Warn.note(UNKNOWN), |at| plain(offset(at))),
        failover.read_again.map_or_else(|| Tone::Warn.note(UNKNOWN), |records| plain(replayed(Some(records)))),
        loss_label(loss),
        Tone::Warn.note(note),
    ]
}
