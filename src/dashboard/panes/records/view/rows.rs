//! The rows of the record viewer, and the text about one of them.

use ratatui::style::Style;
use ratatui::text::Span;

use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::{Cell, Column, Prose, Row, SortOrder, Theme};
use crate::dashboard::panes::records::state::Viewer;
use crate::dashboard::state::State;
use crate::plan::loss::{Copies, Count, LossEntry, RecordState};
use crate::present::account::count_text;
use crate::present::records::{Content, Entry, Grain, Payload, loss_labels, offsets_text, readers_text};
use crate::present::text;

/// From this width on, a time has its year and a key more room.
const WIDE: u16 = 110;

#[derive(Clone, Copy)]
pub(super) struct Shown<'a> {
    pub(super) state: &'a State,
    pub(super) viewer: &'a Viewer,
    pub(super) theme: &'a Theme,
}

impl Shown<'_> {
    /// Neither retention nor a refetch may look like a loss of data.
    fn style(self, loss: &LossEntry) -> Style {
        match (loss.state, loss.other_copies) {
            (RecordState::Expired, _) | (_, Copies::Proved) => self.theme.warn,
            _ => self.theme.danger,
        }
    }

    /// Returns the size of the loss at the cursor, or else of the partition's first one.
    pub(super) fn headline(self) -> Option<Span<'static>> {
        let viewer = self.viewer;
        let mut losses = viewer.account(self.state)?.entries.iter();
        let selected = viewer.selected().and_then(|entry| viewer.loss_of(self.state, entry));
        let loss = selected.or_else(|| losses.find(|loss| loss.partition == viewer.partition.name))?;
        let amount = (loss.count != Count::Unknown).then(|| count_text(loss.count))?;
        Some(Span::styled(format!("{amount} {}", loss_labels(loss).0), self.style(loss)))
    }

    fn is_deleted(self, entry: &Entry) -> bool {
        let start = self.viewer.page.as_ref().and_then(|page| page.window.log_start);
        start.is_some_and(|start| entry.last < start)
    }

    fn note(self, entry: &Entry) -> Span<'static> {
        let loss = self.viewer.loss_of(self.state, entry);
        let fate = match loss {
            _ if self.is_deleted(entry) => Some("deleted"),
            loss => loss.map(|loss| loss_labels(loss).0),
        };
        let words: Vec<_> = fate.into_iter().chain(entry.kind()).collect();
        Span::styled(words.join(", "), loss.map_or(self.theme.warn, |loss| self.style(loss)))
    }

    pub(super) fn columns(self, available: u16) -> Vec<Column> {
        let offset = Column::number("OFFSET").sorted(Some(SortOrder::Ascending));
        if self.viewer.grain() == Grain::Batches {
            return vec![
                offset,
                Column::text("TIME"),
                Column::number("RECORDS"),
                Column::number("SIZE"),
                Column::text("CODEC").optional(1),
                Column::number("PRODUCER").optional(2),
                Column::number("POSITION").optional(3),
                Column::text("NOTE"),
            ];
        }
        let keys = self.viewer.entries().iter().map(|entry| match &entry.content {
            Content::Record(_, data) => width(&data.key.preview()),
            _ => 0,
        });
        let key = keys.max().unwrap_or(0).min(available / 4);
        vec![
            offset,
            Column::text("TIME"),
            Column::flexible("KEY", key.min(8), key),
            Column::flexible("VALUE", 8, u16::MAX),
            Column::text("NOTE"),
        ]
    }

    pub(super) fn row(self, entry: &Entry, available: u16) -> Row<'static> {
        let theme = self.theme;
        let plain = |text: String| Cell::text(text, theme.text);
        let time = entry.timestamp().map(|timestamp| text::date_time(timestamp, &self.state.setup.zone));
        let time = match time.as_deref().unwrap_or("-") {
            time if available < WIDE && time.len() > 14 => time.split_once('-').map_or(time, |parts| parts.1),
            time => time,
        };
        let mut cells = vec![plain(text::offset(entry.first)), plain(time.to_owned())];
        let or_dash = |text: Option<String>| plain(text.unwrap_or_else(|| "-".to_owned()));
        match &entry.content {
            Content::Damage(text) => {
                return Row::banner(Span::styled(format!("▒ {text}"), theme.danger));
            }
            Content::Record(_, data) => {
                cells.push(Cell::text(data.key.preview(), theme.key));
                cells.push(plain(data.value.preview()));
            }
            Content::Batch(batch) => cells.extend([
                or_dash(batch.records().map(text::count)),
                plain(text::bytes(batch.size)),
                plain(batch.codec()),
                or_dash(batch.producer().map(|producer| producer.to_string())),
                plain(text::count(batch.position)),
            ]),
        }
        cells.push(Cell::Text(self.note(entry)));
        Row::new(cells)
    }

    /// Returns the fate of a row, who has read it, and its batch.
    pub(super) fn facts(self, entry: &Entry) -> Prose {
        let theme = self.theme;
        let mut facts = Prose::default();
        let mut first = Vec::new();
        if self.is_deleted(entry) {
            first.push(Span::styled("This is below the log start offset, so Kafka no longer serves it. ", theme.warn));
        } else if let Some(loss) = self.viewer.loss_of(self.state, entry) {
            let offsets = offsets_text(loss.first_offset.unwrap_or(entry.first), loss.last_offset);
            first.push(Span::styled(format!("{} {offsets}. ", loss_labels(loss).1), self.style(loss)));
        } else if matches!(entry.content, Content::Damage(_)) {
            let step = "The verdict may not include this damage. Type :verify to check it. ";
            first.push(Span::styled(step, theme.warn));
        }
        first.push(Span::styled(readers_text(&self.viewer.commits, entry.first), theme.text));
        if first.iter().any(|span| !span.content.is_empty()) {
            facts.line(first);
        }
        match &entry.content {
            Content::Damage(text) => facts.text(text, theme.text),
            _ => facts.text(entry.batch_text().unwrap_or_default(), theme.text),
        };
        facts
    }

    /// Adds the time, the headers, the key and the value of a record in full.
    pub(super) fn add_fields(self, text: &mut Prose, entry: &Entry) {
        let Content::Record(_, data) = &entry.content else {
            return;
        };
        let label = |name: &'static str| Span::styled(name, self.theme.title);
        let time = text::date_time(data.timestamp, &self.state.setup.zone);
        text.blank().labelled(label("Time"), Span::raw(format!("{time} ({} ms)", data.timestamp.0)));
        if let Some(kind) = entry.kind() {
            text.labelled(label("Note"), Span::styled(kind, self.theme.warn));
        }
        for (name, value) in &data.headers {
            text.labelled(label("Header"), Span::raw(format!("{}: {}", name.preview(), value.preview())));
        }
        if let Some(more @ 1..) = data.header_count.checked_sub(data.headers.len()) {
            text.labelled(label("Header"), Span::raw(format!("{more} more")));
        }
        for (name, payload) in [("Key", &data.key), ("Value", &data.value)] {
            let (format, lines) = Payload::full(payload);
            text.labelled(label(name), Span::styled(format, self.theme.key));
            for line in lines {
                text.hanging(vec![Span::raw("  ")], vec![Span::raw(line)]);
            }
        }
    }
}
