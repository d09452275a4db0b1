//! Draws the Mirror pane: the flows of MirrorMaker 2, what a failover loses, where each consumer group resumes, and the
//! findings (`Lint`). A *flow* is the replication from a source cluster to a target. The page `Groups` without a topic
//! is the failover plan.
//!
//! ```text
//! ┌ 6 Mirror ─────────────── failover to secondary loses 69 records ┐
//! │ › primary->secondary  active    69  1 min ago  RUNNING          │
//! ├ Consumer Groups ────────────────────────────────────────────────┤
//! │   GROUP    ON TARGET         RESUME AT  REPLAYED  LOST▼         │
//! │   billing  primary.orders-0      1,490        12     40         │
//! ├ primary->secondary ─────────────────────────────── read 2 s ago ┤
//! ```

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect, Spacing};
use ratatui::text::Span;

use super::state::{MirrorColumn, MirrorItem, MirrorPage, MirrorSection, MirrorView, lint_title};
use super::text::{self, lint_subject, loss_label, severity_label};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::SortKey;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, TableRow, Theme, cells, gauge, rows_of, split_frames,
};
use crate::dashboard::panes::replicas::text::{TextTone, TonedText};
use crate::dashboard::panes::replicas::view::notes;
use crate::dashboard::screen::keymap::{self, Binding, NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::mirror::{FailoverPosition, FlowState, PartitionLag, PositionNote};
use crate::present::mirror::{
    FailoverLoss, FlowFigures, MirrorFlow, MirrorState, UNKNOWN, age_or_unknown, offset_or_unknown, replayed_text,
};
use crate::present::text::{count, offset, plural, time_until};
use crate::terms::Timestamp;

/// From this width on, the findings are beside the groups.
const SIDE_BY_SIDE_WIDTH: u16 = 150;
/// From this height on, the findings are below the groups. A lower frame shows only one of the two.
const MIN_STACKED_HEIGHT: u16 = 14;
/// The text about the selection gets at least this many lines, so that the tables rarely move.
const MIN_TEXT_HEIGHT: u16 = 4;
/// The lines of a frame around a table: two borders and the header.
const TABLE_MARGINS: u16 = 3;
/// The index of the lag bar among the columns of partitions.
const LAG_BAR_COLUMN: usize = 2;

static KEYS: [Binding; 12] = [
    binding(
        &[KeyCode::Char('f')],
        "f",
        "Show the failover plan; there, set or write the offsets",
        act(Action::Letter('f')),
    ),
    binding(&[KeyCode::Char('C')], "C", "Show the checklist of the failover", act(Action::Letter('C'))),
    binding(
        &[KeyCode::Char('E')],
        "E",
        "Export the resume offsets for kafka-consumer-groups.sh",
        act(Action::Letter('E')),
    ),
    binding(&[KeyCode::Char('n')], "n", "Go to the findings, or back to the flows", act(Action::Letter('n'))),
    notes::DETAILS_KEY,
    binding(&[KeyCode::Enter], "Enter", "Open the selected row", act(Action::Enter)),
    binding(&[KeyCode::Esc], "Esc", "Go back", act(Action::Back)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[KeyCode::Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[KeyCode::Char('r')], "r", "Read the topics of MirrorMaker 2 again", act(Action::Refresh)),
];

#[derive(Debug, Default)]
pub(crate) struct MirrorPane {
    flows: DataTable,
    partitions: DataTable,
    groups: DataTable,
    findings: DataTable,
}

impl Pane for MirrorPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let view = &state.view.mirror;
        let frame = frame(view).border(theme.key);
        let Some(Ok(mirror)) = &state.world_on_screen().mirror else {
            notes::render(&text::why_unread(state), theme, frame.render(theme, area, buf), buf);
            return;
        };
        let frame = frame.headline(text::headline(mirror, view).map(|note| notes::span(note, theme)));
        let Some((name, details)) = text::selection_name_and_notes(state, mirror) else {
            notes::render(&text::why_empty(view), theme, frame.render(theme, area, buf), buf);
            return;
        };
        let tables = MirrorTables { theme, mirror, view, now: mirror.fixed_now.unwrap_or(state.now) };
        // The first page keeps two rows in each of two tables. Stacked frames share a border line, which is the reason
        // for each `+ 1` and `- 1` in the heights of this file.
        let min_height = match view.page {
            MirrorPage::Flows => 2 * (TABLE_MARGINS + 2) - 1,
            _ => TABLE_MARGINS + 3,
        };
        let text_height = notes::prose(&details, theme).height(PaneFrame::inner_width(area.width));
        let below = text_height.max(MIN_TEXT_HEIGHT).saturating_add(1);
        let [upper, lower] = split_frames(area, area.height.saturating_sub(below).max(min_height));
        if view.page == MirrorPage::Flows {
            self.render_first_page(tables, frame, upper, buf);
        } else {
            self.render_section(tables, view.current_section(), frame.render(theme, upper, buf), buf);
        }
        let inner = PaneFrame::titled(name)
            .headline(Span::styled(text::freshness_text(state, mirror), theme.text))
            .render(theme, lower, buf);
        notes::render(&details, theme, inner, buf);
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.mirror.current_section() {
            MirrorSection::Flows | MirrorSection::Groups => self.groups.page_rows().max(self.flows.page_rows()),
            MirrorSection::Partitions => self.partitions.page_rows(),
            MirrorSection::Findings => self.findings.page_rows(),
        };
        keymap::action_for_key(&KEYS, key, page).or_else(|| keymap::action_for_key(&keymap::MOVE_KEYS, key, page))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVE_KEYS).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        const PLAN: (&str, &str) = ("f", "Failover plan");
        const CHECKLIST: (&str, &str) = ("C", "Checklist");
        const BACK: (&str, &str) = ("Esc", "Back");
        let view = &state.view.mirror;
        let has_rows =
            matches!(&state.world_on_screen().mirror, Some(Ok(mirror)) if mirror.flows.len() + mirror.lints.len() > 0);
        let hints: &[_] = match (&view.page, view.current_section()) {
            _ if !has_rows => &[("r", "Read"), BACK],
            (_, MirrorSection::Findings) => &[PLAN, ("n", "Flows"), ("d", "Details"), ("/", "Filter")],
            (MirrorPage::Flows, _) => &[PLAN, ("Enter", "Partitions"), ("n", "Findings"), ("/", "Filter")],
            (MirrorPage::Partitions(_), _) => &[PLAN, ("Enter", "Groups"), BACK, ("< >", "Sort")],
            (MirrorPage::Groups(_, Some(_)), _) => &[PLAN, ("x", "Actions"), BACK, ("< >", "Sort")],
            (MirrorPage::Groups(flow, None), _) if text::is_cluster_running(state, &flow.target) => {
                &[("f", "Set offsets"), CHECKLIST, ("E", "Export"), ("x", "Actions"), BACK]
            }
            (MirrorPage::Groups(flow, None), _) if view.exported_flow.as_ref() == Some(flow) => {
                &[("f", "Write again and show the checklist"), BACK]
            }
            (MirrorPage::Groups(_, None), _) => &[("f", "Write offset files"), CHECKLIST, BACK],
        };
        hints.iter().map(|&(key, label)| KeyHint::new(key, label)).collect()
    }
}

fn frame(view: &MirrorView) -> PaneFrame {
    let frame = PaneFrame::of_pane(PaneId::Mirror);
    let name = match &view.page {
        MirrorPage::Flows if !view.filter.is_active() => return frame,
        MirrorPage::Flows => "Filter".to_owned(),
        MirrorPage::Partitions(_) => "Partitions".to_owned(),
        MirrorPage::Groups(_, Some(topic)) => format!("Groups of {topic}"),
        MirrorPage::Groups(_, None) => "Failover Plan".to_owned(),
    };
    frame.breadcrumb(&notes::title_with_filter(name, &view.filter))
}

fn findings_headline(tables: MirrorTables<'_>) -> TonedText {
    let (errors, warnings) = tables.view.errors_and_warnings;
    let tone = match (errors, warnings) {
        (0, 0) => TextTone::Plain,
        (0, _) => TextTone::Warn,
        _ => TextTone::Danger,
    };
    let skipped = match tables.mirror.skipped_checks as u64 {
        0 => String::new(),
        number => format!(", {} skipped", plural(number, "check", "checks")),
    };
    let errors = plural(errors as u64, "error", "errors");
    let warnings = plural(warnings as u64, "warning", "warnings");
    tone.text(format!("{errors}, {warnings}{skipped}"))
}

impl MirrorPane {
    fn render_section(&mut self, tables: MirrorTables<'_>, section: MirrorSection, area: Rect, buf: &mut Buffer) {
        let (table, if_empty) = match section {
            MirrorSection::Flows => (&mut self.flows, "No flow was found."),
            MirrorSection::Partitions => (&mut self.partitions, "No partition is copied."),
            MirrorSection::Groups => (&mut self.groups, "No commit or checkpoint of a group was found."),
            MirrorSection::Findings => (&mut self.findings, "No problems found."),
        };
        let (items, cursor) = tables.view.rows_and_cursor(section);
        if !items.is_empty() {
            return tables.render(table, items, cursor, area, buf);
        }
        let reason = if tables.view.filter.is_active() { "No row matches the filter." } else { if_empty };
        notes::render(&[TextTone::Plain.text(reason)], tables.theme, area, buf);
    }

    /// Draws the flows, and below them the groups and the findings.
    fn render_first_page(&mut self, tables: MirrorTables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let MirrorTables { theme, view, .. } = tables;
        let height = |section| cells(view.rows_and_cursor(section).0.len()).saturating_add(TABLE_MARGINS);
        let flows_height = height(MirrorSection::Flows).min((area.height / 3).max(TABLE_MARGINS + 2));
        let [top, rest] = split_frames(area, flows_height);
        let [groups, findings] = if rest.width >= SIDE_BY_SIDE_WIDTH {
            let widths = [Constraint::Fill(3), Constraint::Fill(2)];
            Layout::horizontal(widths).spacing(Spacing::Overlap(1)).areas(rest)
        } else if rest.height >= MIN_STACKED_HEIGHT {
            let findings = height(MirrorSection::Findings).min(rest.height * 2 / 5);
            split_frames(rest, height(MirrorSection::Groups).min(rest.height - findings + 1))
        } else if view.current_section() == MirrorSection::Findings {
            [Rect::ZERO, rest]
        } else {
            [rest, Rect::ZERO]
        };
        // If the findings leave lines to spare, the partitions of the selected flow that lag most go below them.
        let worst = tables.worst_partitions();
        let spare = findings.height.saturating_sub(height(MirrorSection::Findings).min(findings.height / 2));
        let [findings, lag] = if rest.width >= SIDE_BY_SIDE_WIDTH && !worst.is_empty() && spare > TABLE_MARGINS {
            split_frames(findings, findings.height - spare + 1)
        } else {
            [findings, Rect::ZERO]
        };
        let counts = notes::span(findings_headline(tables), theme);
        let titled = |title: &str, section: MirrorSection| {
            let frame = PaneFrame::titled(title);
            if view.current_section() == section { frame.border(theme.key) } else { frame }
        };
        // If the findings have no room, the frame of the groups shows their counts.
        let groups_headline = findings.is_empty().then(|| counts.clone());
        let parts = [
            (MirrorSection::Flows, frame, top),
            (MirrorSection::Groups, titled("Consumer Groups", MirrorSection::Groups).headline(groups_headline), groups),
            (MirrorSection::Findings, titled("Findings", MirrorSection::Findings).headline(counts), findings),
        ];
        let inner = parts.map(|(section, frame, area)| (section, frame.render(theme, area, buf)));
        let lag = PaneFrame::titled("Records Not Copied").render(theme, lag, buf);
        tables.render(&mut DataTable::default(), &worst, None, lag, buf);
        for (section, area) in inner {
            self.render_section(tables, section, area, buf);
        }
    }
}

#[derive(Clone, Copy)]
struct MirrorTables<'a> {
    theme: &'a Theme,
    mirror: &'a MirrorState,
    view: &'a MirrorView,
    now: Timestamp,
}

impl<'a> MirrorTables<'a> {
    fn worst_partitions(self) -> Vec<MirrorItem> {
        let Ok(name) = self.view.failover_flow(self.mirror) else {
            return Vec::new();
        };
        let mut flows = self.mirror.flows.iter().zip(&self.view.flow_figures).enumerate();
        flows.find(|(_, (flow, _))| flow.name == name).map_or_default(|(flow_index, (_, figures))| {
            figures.worst_partitions.iter().map(|&index| MirrorItem::Partition(flow_index, index)).collect()
        })
    }

    fn render(self, table: &mut DataTable, items: &[MirrorItem], cursor: Option<usize>, area: Rect, buf: &mut Buffer) {
        let Some(section) = items.first().map(|item| item.section()) else {
            return;
        };
        // A table without the cursor is indented like one that has it.
        let indent = if cursor.is_some() { 0 } else { 2 }.min(area.width);
        let area = Rect::new(area.x + indent, area.y, area.width - indent, area.height);
        let columns = self.columns(section);
        let rows = rows_of(&columns, items, cursor, |&item| self.cells(item).map_or_default(TableRow::new));
        table.render(&rows, self.theme, area, buf);
    }

    fn columns(self, section: MirrorSection) -> Vec<Column> {
        use MirrorColumn as C;
        if section == MirrorSection::Findings {
            return vec![Column::text("LEVEL"), Column::text("FINDING"), Column::name("WHERE").optional(1)];
        }
        let sort = self.view.sort_of(section);
        let column = |&kind: &MirrorColumn| {
            let column = match kind {
                C::Flow | C::SourcePartition | C::Group | C::TargetPartition => Column::name(kind.title()),
                C::State | C::Tasks | C::Note => Column::text(kind.title()),
                _ => Column::number(kind.title()),
            };
            // A narrow screen drops the `optional` columns, the highest number first.
            match kind {
                _ if kind == sort.column => column.sorted_by_pane(sort.arrow(kind)),
                C::CopiedTopics | C::NewestCopyAge | C::SourceCommit => column.optional(3),
                C::CheckpointAge | C::SourceEnd | C::Note => column.optional(2),
                C::LastSyncAge | C::HeartbeatAge | C::Tasks | C::CopiedTo => column.optional(1),
                _ => column,
            }
        };
        let mut columns: Vec<Column> = section.columns().iter().map(column).collect();
        if section == MirrorSection::Partitions {
            columns.insert(LAG_BAR_COLUMN, Column::flexible("LAG", 10, 40));
        }
        columns
    }

    fn cells(self, item: MirrorItem) -> Option<Vec<Cell<'a>>> {
        let flow = |flow_index: usize| self.mirror.flows.get(flow_index).zip(self.view.flow_figures.get(flow_index));
        let cells = |labels: Vec<TonedText>| -> Vec<Cell<'a>> {
            labels.into_iter().map(|label| notes::cell(label, self.theme)).collect()
        };
        Some(match item {
            MirrorItem::Flow(index) => flow(index).map(|(flow, figures)| cells(self.flow_labels(flow, figures)))?,
            MirrorItem::Partition(flow_index, index) => {
                let (flow, figures) = flow(flow_index)?;
                let lag = flow.status.partitions.get(index)?;
                let mut cells = cells(self.partition_labels(lag));
                cells.insert(LAG_BAR_COLUMN, self.lag_bar(lag.lag_records, figures.max_behind));
                cells
            }
            MirrorItem::Group(flow_index, index) => {
                let (flow, figures) = flow(flow_index)?;
                cells(group_labels(flow.positions.get(index)?, *figures.position_losses.get(index)?))
            }
            MirrorItem::Lint(index) => {
                let lint = self.mirror.lints.get(index)?;
                cells(vec![severity_label(lint), plain(lint_title(lint)), plain(lint_subject(lint))])
            }
        })
    }

    /// Returns a bar that is full for the worst partition. An unknown lag has no bar, because an empty one means zero.
    fn lag_bar(self, behind: Option<u64>, max: u64) -> Cell<'a> {
        let theme = self.theme;
        Cell::by_width(move |width| match behind {
            Some(behind) => gauge(behind, max, width, theme.warn, theme),
            None => vec![Span::raw("")],
        })
    }

    fn age(self, at: Option<Timestamp>) -> TonedText {
        plain(age_or_unknown(at, self.now))
    }

    fn flow_labels(self, flow: &MirrorFlow, figures: &FlowFigures) -> Vec<TonedText> {
        let status = &flow.status;
        let is_stalled = self.mirror.stalled_since(flow).is_some();
        let if_active = |note: TonedText| if flow.state == FlowState::Active { note } else { plain("-") };
        vec![
            plain(flow.name.to_string()),
            match flow.state {
                FlowState::Active if status.has_failed() => TextTone::Danger.text("failed"),
                FlowState::Active if is_stalled => TextTone::Warn.text("stalled"),
                FlowState::Active => TextTone::Good.text("active"),
                FlowState::HeartbeatOnly => plain("heartbeats"),
                FlowState::Off => plain("disabled"),
                FlowState::Invalid => TextTone::Danger.text("invalid"),
            },
            if_active(loss_label(figures.loss)),
            if_active(self.age(status.last_sync_at)),
            if_active(self.age(status.last_checkpoint_at)),
            if_active(self.age(status.copied_heartbeat_at)),
            match status.worst_task_status().map(|task| task.state.as_str()) {
                Some("FAILED") => TextTone::Danger.text("FAILED"),
                // A killed worker leaves its tasks RUNNING.
                Some("RUNNING") if is_stalled => if_active(plain(UNKNOWN)),
                Some(state) => plain(state),
                None => if_active(plain(UNKNOWN)),
            },
            if_active(match figures.topics {
                0 if figures.loss == FailoverLoss::Unknown => plain(UNKNOWN),
                topics => plain(count(topics)),
            }),
        ]
    }

    fn partition_labels(self, lag: &PartitionLag) -> Vec<TonedText> {
        let estimate_mark = if lag.retention_headroom.is_assumed() { "~" } else { "" };
        vec![
            plain(lag.name()),
            loss_label(FailoverLoss::of_partition(lag)),
            match (lag.last_copied, lag.lag_records) {
                (None, Some(_)) => plain("-"),
                (copied, _) => plain(offset_or_unknown(copied)),
            },
            plain(offset_or_unknown(lag.source_range.map(|(_, end)| end))),
            // A negative headroom means that retention has already deleted records that were not copied.
            match lag.retention_headroom.first_deletion() {
                _ if lag.headroom_offsets.is_some_and(|offsets| offsets < 0) => TextTone::Danger.text("deleted"),
                Some((at, _)) => plain(format!("{estimate_mark}{}", time_until(at, self.now))),
                None if lag.lag_records == Some(0) => plain("-"),
                None => plain(UNKNOWN),
            },
            self.age(lag.newest_target_timestamp),
        ]
    }
}

fn plain(text: impl Into<String>) -> TonedText {
    TextTone::Plain.text(text)
}

fn group_labels(failover: &FailoverPosition, loss: FailoverLoss) -> Vec<TonedText> {
    let note = failover.notes.first().map_or("", |note| match note {
        PositionNote::ActiveOnTarget => "active on target",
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
        plain(offset_or_unknown(failover.source_commit)),
        failover.resume_offset.map_or_else(|| TextTone::Warn.text(UNKNOWN), |at| plain(offset(at))),
        failover
            .max_replayed
            .map_or_else(|| TextTone::Warn.text(UNKNOWN), |records| plain(replayed_text(Some(records)))),
        loss_label(loss),
        TextTone::Warn.text(note),
    ]
}
