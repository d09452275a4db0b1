//! The Mirror pane: the flows of MirrorMaker 2, what a failover loses, where each consumer group resumes, and the findings.
//!
//! ```text
//! ┌ 6 Mirror ─────────────── failover to secondary loses 69 records ┐
//! │ › primary->secondary  active    69  1 min ago  RUNNING          │
//! ├ Consumer Groups ────────────────────────────────────────────────┤
//! │   GROUP    ON TARGET         RESUME AT  REPLAYED  LOST▼         │
//! │   billing  primary.orders-0      1,490        12     40         │
//! ├ primary->secondary ─────────────────────────────── read 2 s ago ┤
//! ```

mod rows;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect, Spacing};
use ratatui::text::Span;

use self::rows::{Listed, Tables};
use super::columns::MirrorPage;
use super::state::{MirrorView, Section};
use super::text;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::{DataTable, KeyHint, PaneFrame, Theme, cells};
use crate::dashboard::panes::replicas::text::{Note, Tone};
use crate::dashboard::panes::replicas::view::notes;
use crate::dashboard::screen::keymap;
use crate::dashboard::screen::keymap::{Binding, NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::present::text::plural;

/// From this width on, the findings are beside the groups.
const SIDE_BY_SIDE: u16 = 150;
/// From this height on, the findings are below the groups. A lower frame shows only one of the two.
const STACKED: u16 = 14;
/// The text about the selection gets at least this many lines, so that the tables rarely move.
const MIN_TEXT_HEIGHT: u16 = 4;
/// The lines of a frame around a table: two borders and the header.
const TABLE_MARGINS: u16 = 3;

static KEYS: [Binding; 12] = [
    binding(
        &[KeyCode::Char('f')],
        "f",
        "Show the failover plan; there, set or write the offsets",
        act(Action::Choose('f')),
    ),
    binding(&[KeyCode::Char('C')], "C", "Show the checklist of the failover", act(Action::Choose('C'))),
    binding(
        &[KeyCode::Char('E')],
        "E",
        "Export the resume offsets for kafka-consumer-groups.sh",
        act(Action::Choose('E')),
    ),
    binding(&[KeyCode::Char('n')], "n", "Go to the findings, or back to the flows", act(Action::Choose('n'))),
    notes::DETAILS,
    binding(&[KeyCode::Enter], "Enter", "Open the selected row", act(Action::Enter)),
    binding(&[KeyCode::Esc], "Esc", "Go back", act(Action::Back)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[KeyCode::Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[KeyCode::Char('r')], "r", "Read the topics of MirrorMaker 2 again", act(Action::Refresh)),
];

/// The Mirror pane.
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
        let Some(Ok(world)) = &state.shown().mirror else {
            notes::render(&text::why_unread(state), theme, frame.render(theme, area, buf), buf);
            return;
        };
        let frame = frame.headline(text::headline(world, view).map(|note| notes::span(note, theme)));
        let Some((name, details)) = text::selection(state, world) else {
            notes::render(&text::why_empty(view), theme, frame.render(theme, area, buf), buf);
            return;
        };
        let tables = Tables { theme, world, view, now: world.clock.unwrap_or(state.now) };
        // The first page keeps two rows in each of two tables.
        let min_height = match view.page {
            MirrorPage::Flows => 2 * (TABLE_MARGINS + 2) - 1,
            _ => TABLE_MARGINS + 3,
        };
        let text_height = notes::prose(&details, theme).height(PaneFrame::inner_width(area.width));
        let below = text_height.max(MIN_TEXT_HEIGHT).saturating_add(1);
        let [upper, lower] = notes::split_frames(area, area.height.saturating_sub(below).max(min_height));
        if view.page == MirrorPage::Flows {
            self.render_first_page(tables, frame, upper, buf);
        } else {
            self.render_section(tables, view.section(), frame.render(theme, upper, buf), buf);
        }
        let inner = PaneFrame::titled(name)
            .headline(Span::styled(text::freshness(state, world), theme.text))
            .render(theme, lower, buf);
        notes::render(&details, theme, inner, buf);
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.mirror.section() {
            Section::Flows | Section::Groups => self.groups.page().max(self.flows.page()),
            Section::Partitions => self.partitions.page(),
            Section::Findings => self.findings.page(),
        };
        let tables = [&KEYS[..], &keymap::MOVES];
        tables.iter().find_map(|table| keymap::find(table, key, page))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVES).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        const PLAN: (&str, &str) = ("f", "Failover plan");
        const CHECKLIST: (&str, &str) = ("C", "Checklist");
        const BACK: (&str, &str) = ("Esc", "Back");
        let view = &state.view.mirror;
        let has_rows = matches!(&state.shown().mirror, Some(Ok(world)) if world.flows.len() + world.lints.len() > 0);
        let hints: &[_] = match (&view.page, view.section()) {
            _ if !has_rows => &[("r", "Read"), BACK],
            (_, Section::Findings) => &[PLAN, ("n", "Flows"), ("d", "Details"), ("/", "Filter")],
            (MirrorPage::Flows, _) => &[PLAN, ("Enter", "Partitions"), ("n", "Findings"), ("/", "Filter")],
            (MirrorPage::Partitions(_), _) => &[PLAN, ("Enter", "Groups"), BACK, ("< >", "Sort")],
            (MirrorPage::Groups(_, Some(_)), _) => &[PLAN, ("x", "Actions"), BACK, ("< >", "Sort")],
            (MirrorPage::Groups(flow, None), _) if text::is_running(state, &flow.target) => {
                &[("f", "Set offsets"), CHECKLIST, ("E", "Export"), ("x", "Actions"), BACK]
            }
            (MirrorPage::Groups(flow, None), _) if view.exported.as_ref() == Some(flow) => {
                &[("f", "Write again and show the checklist"), BACK]
            }
            (MirrorPage::Groups(_, None), _) => &[("f", "Write offset files"), CHECKLIST, BACK],
        };
        let hint = |&(key, label)| KeyHint::new(key, label);
        hints.iter().map(hint).collect()
    }
}

fn frame(view: &MirrorView) -> PaneFrame {
    let frame = PaneFrame::of(PaneId::Mirror);
    let name = match &view.page {
        MirrorPage::Flows if !view.filter.is_active() => return frame,
        MirrorPage::Flows => "Filter".to_owned(),
        MirrorPage::Partitions(_) => "Partitions".to_owned(),
        MirrorPage::Groups(_, Some(topic)) => format!("Groups of {topic}"),
        MirrorPage::Groups(_, None) => "Failover Plan".to_owned(),
    };
    frame.inside(&notes::with_filter(name, &view.filter))
}

/// Returns the numbers of findings and of skipped checks.
fn findings_headline(tables: Tables<'_>) -> Note {
    let (errors, warnings) = tables.view.lint_counts();
    let tone = match (errors, warnings) {
        (0, 0) => Tone::Plain,
        (0, _) => Tone::Warn,
        _ => Tone::Danger,
    };
    let skipped = match tables.world.silent as u64 {
        0 => String::new(),
        number => format!(", {} skipped", plural(number, "check", "checks")),
    };
    let errors = plural(errors as u64, "error", "errors");
    let warnings = plural(warnings as u64, "warning", "warnings");
    tone.note(format!("{errors}, {warnings}{skipped}"))
}

impl MirrorPane {
    fn render_section(&mut self, tables: Tables<'_>, section: Section, area: Rect, buf: &mut Buffer) {
        let (table, if_empty) = match section {
            Section::Flows => (&mut self.flows, "No flow was found."),
            Section::Partitions => (&mut self.partitions, "No partition is copied."),
            Section::Groups => (&mut self.groups, "No commit or checkpoint of a group was found."),
            Section::Findings => (&mut self.findings, "No problems found."),
        };
        if !tables.view.rows(section).0.is_empty() {
            return tables.render(table, section, area, buf);
        }
        let reason = if tables.view.filter.is_active() { "No row matches the filter." } else { if_empty };
        notes::render(&[Tone::Plain.note(reason)], tables.theme, area, buf);
    }

    /// Draws the flows, and below them the groups and the findings.
    fn render_first_page(&mut self, tables: Tables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let Tables { theme, view, .. } = tables;
        let height = |section| cells(view.rows(section).0.len()).saturating_add(TABLE_MARGINS);
        let flows_height = height(Section::Flows).min((area.height / 3).max(TABLE_MARGINS + 2));
        let [top, rest] = notes::split_frames(area, flows_height);
        let [groups, findings] = if rest.width >= SIDE_BY_SIDE {
            let widths = [Constraint::Fill(3), Constraint::Fill(2)];
            Layout::horizontal(widths).spacing(Spacing::Overlap(1)).areas(rest)
        } else if rest.height >= STACKED {
            let findings = height(Section::Findings).min(rest.height * 2 / 5);
            notes::split_frames(rest, height(Section::Groups).min(rest.height - findings + 1))
        } else if view.section() == Section::Findings {
            [Rect::ZERO, rest]
        } else {
            [rest, Rect::ZERO]
        };
        // A high column of findings shares its space with the lag of the selected flow.
        let worst = tables.worst_partitions();
        let spare = findings.height.saturating_sub(height(Section::Findings).min(findings.height / 2));
        let [findings, lag] = if rest.width >= SIDE_BY_SIDE && !worst.is_empty() && spare > TABLE_MARGINS {
            notes::split_frames(findings, findings.height - spare + 1)
        } else {
            [findings, Rect::ZERO]
        };
        let counts = notes::span(findings_headline(tables), theme);
        let titled = |title: &str, section: Section| match PaneFrame::titled(title) {
            frame if view.section() == section => frame.border(theme.key),
            frame => frame,
        };
        let of_groups = findings.is_empty().then(|| counts.clone());
        let parts = [
            (Section::Flows, frame, top),
            (Section::Groups, titled("Consumer Groups", Section::Groups).headline(of_groups), groups),
            (Section::Findings, titled("Findings", Section::Findings).headline(counts), findings),
        ];
        let inner = parts.map(|(section, frame, area)| (section, frame.render(theme, area, buf)));
        let lag = PaneFrame::titled("Records Not Copied").render(theme, lag, buf);
        let preview = Listed { items: &worst, cursor: None };
        tables.render_items(&mut DataTable::default(), preview, lag, buf);
        for (section, area) in inner {
            self.render_section(tables, section, area, buf);
        }
    }
}
