//! Collects the rows before and after an offset.

use std::collections::{HashMap, VecDeque};
use std::ops::ControlFlow;
use std::sync::Arc;

use super::{Fields, each_record};
use crate::disk::RealStorage;
use crate::engine::{ExportPart, ExportSource, SkipReason, Skipped};
use crate::format::control_record::{ControlType, decode_end_txn_marker};
use crate::present::records::{Batch, Content, Entry, Grain, Outcome, Payload, RecordData, Window, offsets_text};
use crate::present::text;
use crate::terms::Offset;

/// The rows on each side of the anchor.
const ROWS: usize = 150;
/// Large records end a window early, after this many bytes.
const MAX_BYTES: u64 = 16 << 20;
/// The bytes that are kept of each field: of the anchor, which can be opened in full, and of the other rows.
const FULL_LEN: usize = 64 << 10;
const PREVIEW_LEN: usize = 512;
const MAX_HEADERS: usize = 64;

pub(super) struct Collector<'a> {
    source: &'a ExportSource,
    anchor: Offset,
    grain: Grain,
    earlier: VecDeque<Entry>,
    /// The rows from the anchor on.
    window: Window,
    /// The offset after the last row.
    next: Option<Offset>,
    bytes: u64,
}

impl<'a> Collector<'a> {
    pub(super) fn new(source: &'a ExportSource, anchor: Offset, grain: Grain) -> Self {
        Self { source, anchor, grain, earlier: VecDeque::new(), window: Window::default(), next: None, bytes: 0 }
    }

    /// Checks whether the rows before the anchor must come from an earlier segment.
    pub(super) fn lacks_earlier(&self) -> bool {
        !self.window.has_earlier && self.earlier.len() < ROWS / 2
    }

    pub(super) fn take(&mut self, segment: Offset, part: &ExportPart<'_>) -> ControlFlow<()> {
        match *part {
            ExportPart::Gap => {
                self.earlier.clear();
                self.window.has_earlier = true;
            }
            ExportPart::Progress(_) => {}
            ExportPart::Lost { ref skipped, .. } => self.add_damage(segment, skipped),
            ExportPart::Batch { header, position, bytes } => {
                let marker = header.attributes.is_control().then(|| decode_end_txn_marker(bytes));
                let marker = marker.and_then(|decoded| match decoded.ok()??.control_type {
                    ControlType::Commit => Some(Outcome::Committed),
                    ControlType::Abort => Some(Outcome::Aborted),
                    _ => None,
                });
                let batch = Batch { position, size: bytes.len() as u64, header: Some(*header), marker };
                self.add_batch(segment, (header.base_offset, header.last_offset()), batch, part);
            }
            ExportPart::Legacy { header, position, bytes } => {
                let batch = Batch { position, size: bytes.len() as u64, header: None, marker: None };
                let first = self.next.unwrap_or(segment).min(header.offset);
                self.add_batch(segment, (first, header.offset), batch, part);
            }
        }
        if self.window.has_later { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn add_batch(&mut self, segment: Offset, offsets: (Offset, Offset), batch: Batch, part: &ExportPart<'_>) {
        if self.bytes > MAX_BYTES && self.window.entries.len() > 1 {
            self.window.has_later = true;
            return;
        }
        if offsets.1 >= self.anchor {
            self.bytes += batch.size;
        }
        let batch = Arc::new(batch);
        let source = self.source;
        if self.grain == Grain::Batches {
            return self.add(segment, offsets, Content::Batch(batch));
        }
        let decoded = each_record(&source.partition.topic, part, &mut |record| {
            if !self.window.has_later {
                let content = Content::Record(Arc::clone(&batch), Box::new(self.data(record)));
                self.add(segment, (record.offset, record.offset), content);
            }
        });
        if let Err(cause) = decoded {
            let place = offsets_text(offsets.0, Some(offsets.1));
            let text = format!("The batch of {place} cannot be decoded: {cause}.");
            self.add(segment, offsets, Content::Damage(text));
        }
    }

    fn data(&self, record: &Fields<'_>) -> RecordData {
        let is_anchor = record.offset >= self.anchor && self.window.entries.is_empty();
        let limit = if is_anchor { FULL_LEN } else { PREVIEW_LEN };
        let header = |(name, value)| {
            let name = Payload::new(Some(name), PREVIEW_LEN);
            (name, Payload::new(value, PREVIEW_LEN))
        };
        let payload = |shown: Option<&[u8]>, stored: Option<&[u8]>| {
            Payload::new(shown, limit).of_topic(&self.source.partition.topic).decoded_from(if stored == shown {
                None
            } else {
                stored
            })
        };
        RecordData {
            timestamp: record.timestamp,
            key: payload(record.key, record.stored.and_then(|stored| stored.key)),
            value: payload(record.value, record.stored.and_then(|stored| stored.value)),
            headers: record.headers().take(MAX_HEADERS).map(header).collect(),
            header_count: record.stored.map_or(0, |stored| stored.header_count()),
        }
    }

    fn add_damage(&mut self, segment: Offset, skipped: &Skipped) {
        let first = skipped.first_offset.or(self.next).unwrap_or(segment);
        let last = skipped.next_offset.map(|offset| offset.plus(-1));
        let what = match skipped.reason {
            SkipReason::Corrupt => "Corrupt data",
            SkipReason::TornTail => "Corrupt or incomplete data",
            SkipReason::Missing => "Missing records",
            _ => "Unreadable data",
        };
        let place = match last {
            Some(last) if last < first => format!("before {}", offsets_text(first, Some(first))),
            Some(_) => format!("at {}", offsets_text(first, last)),
            None => format!("from {}", offsets_text(first, Some(first))),
        };
        let size = skipped.bytes.map(|bytes| format!(" ({})", text::bytes(bytes)));
        let cause = skipped.cause.as_ref().map(|cause| format!(": {cause}"));
        let size = size.unwrap_or_default();
        let cause = cause.unwrap_or_default();
        let content = Content::Damage(format!("{what} {place}{size}{cause}."));
        self.add(segment, (first, last.unwrap_or(Offset(i64::MAX)).max(first)), content);
    }

    fn add(&mut self, segment: Offset, (first, last): (Offset, Offset), content: Content) {
        let entry = Entry { first, last, segment, content, outcome: None };
        self.next = last.0.checked_add(1).map(Offset);
        if last < self.anchor && self.window.entries.is_empty() {
            if self.earlier.len() == ROWS {
                self.earlier.pop_front();
                self.window.has_earlier = true;
            }
            self.earlier.push_back(entry);
        } else if self.window.entries.len() < ROWS {
            self.window.entries.push(entry);
        } else {
            self.window.has_later = true;
        }
    }

    pub(super) fn finish(self, has_earlier_segment: bool) -> Window {
        let at = self.earlier.len();
        let mut entries: Vec<_> = self.earlier.into_iter().chain(self.window.entries).collect();
        mark_outcomes(&mut entries, self.source);
        Window {
            at: at.min(entries.len().saturating_sub(1)),
            entries,
            has_earlier: self.window.has_earlier || has_earlier_segment,
            has_later: self.window.has_later,
            log_start: self.source.log_start(),
        }
    }
}

/// Decides each transaction by its marker in the window, or else by the transaction indexes.
fn mark_outcomes(entries: &mut [Entry], source: &ExportSource) {
    let mut markers = HashMap::new();
    for entry in entries.iter_mut().rev() {
        match entry.batch().map(|batch| (batch.marker, batch.producer(), batch.transaction())) {
            // Damage can hide a marker.
            None => markers.clear(),
            Some((Some(outcome), Some(producer), _)) => _ = markers.insert(producer, outcome),
            Some((.., producer)) => {
                entry.outcome = producer.and_then(|producer| markers.get(&producer)).copied();
            }
        }
    }
    let producer = |entry: &Entry| if entry.outcome.is_none() { entry.batch()?.transaction() } else { None };
    let mut open = entries.iter().filter(|entry| producer(entry).is_some());
    let Some(first) = open.next() else { return };
    let offsets = first.first..open.next_back().unwrap_or(first).last.plus(1);
    let aborted = source.aborted(&RealStorage, offsets);
    for entry in entries {
        if aborted.iter().any(|transaction| {
            Some(transaction.producer_id.0) == producer(entry)
                && (transaction.first_offset..=transaction.last_offset).contains(&entry.first)
        }) {
            entry.outcome = Some(Outcome::Aborted);
        }
    }
}
