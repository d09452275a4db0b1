//! Reads the records that the dashboard shows, searches and exports. Nothing here logs a record.
//!
//! The dashboard shows a *window*: the rows around one record, the *anchor*, which is chosen by offset, time or text.
//! The *grain* says whether a row is a record or a batch. An export writes a file as `krescue export` does.

use std::collections::{HashMap, VecDeque};
use std::fs::File;
use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use memchr::memmem::Finder;

use super::{Context, OpError};
use crate::disk::{ReadRateLimiter, RealStorage, confined_to, files};
use crate::engine::{
    ExportCheckpoints, ExportFilter, ExportPart, ExportSink, ExportSource, ExportedRecord, Isolation, RecordLines,
    SkipReason, Skipped,
};
use crate::format::control_record::{ControlType, decode_end_txn_marker};
use crate::format::file_name::DirName;
use crate::format::legacy_message::MessageSet;
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::HEADER_LEN;
use crate::present::records::decode::decoded_key_and_value;
use crate::present::records::{
    Payload, RecordData, RecordOutcome, RecordWindow, WindowAnchor, WindowBatch, WindowRow, WindowRowContent,
    WindowRowKind, offsets_text,
};
use crate::present::text::{self, plural};
use crate::settings::record_view_ban;
use crate::terms::{Offset, Timestamp, limits};

const ROWS_PER_SIDE: usize = 150;
/// Large records end a window early, after this many bytes.
const MAX_WINDOW_BYTES: u64 = 16 << 20;
/// The bytes that are kept of each field: of the anchor, which can be opened in full, and of the other rows.
const FULL_LEN: usize = 64 << 10;
const PREVIEW_LEN: usize = 512;
const MAX_HEADERS: usize = 64;

/// The files of one partition dir.
pub(crate) struct PartitionRecords {
    source: ExportSource,
    limiter: ReadRateLimiter,
}

impl PartitionRecords {
    /// Lists the segments. Unless the broker is known to be stopped, they are read at the limited rate.
    pub(crate) fn open(context: &Context, (log_dir, name): (&Path, &str), is_stopped: bool) -> Result<Self, OpError> {
        // The host's policy can forbid showing records.
        if let Some(why) = record_view_ban() {
            return Err(OpError::refused(why));
        }
        let parsed = DirName::parse(name);
        let partition = parsed.partition().cloned();
        let partition = partition.ok_or_else(|| OpError::usage("this directory is not a partition"))?;
        let checkpoints = match parsed {
            DirName::Normal(_) => ExportCheckpoints::read(&RealStorage, log_dir, &mut Vec::new()),
            _ => ExportCheckpoints::default(),
        };
        let source = ExportSource::list(&RealStorage, &log_dir.join(name), partition, &checkpoints)
            .map_err(|error| OpError::failed(error.message()))?;
        let rate = (!is_stopped).then_some(context.settings.live_read_rate.value);
        Ok(Self { source, limiter: ReadRateLimiter::with_rate(rate) })
    }

    /// Reads the rows around `anchor`. Returns `None` if no record matches it.
    pub(crate) fn window(
        &self,
        anchor: &WindowAnchor,
        grain: WindowRowKind,
        stop: &AtomicBool,
    ) -> Option<RecordWindow> {
        let offset = match anchor {
            WindowAnchor::Offset(offset) => *offset,
            WindowAnchor::Time(time) => {
                let from = self.source.offset_before(&RealStorage, *time);
                self.find(from, stop, &|record| record.timestamp >= *time)?
            }
            WindowAnchor::Text(from, text) => {
                let finder = Finder::new(text);
                self.find(*from, stop, &|record| {
                    let headers = record.headers().flat_map(|(name, value)| [Some(name), value]);
                    let mut all = [record.key, record.value].into_iter().chain(headers).flatten();
                    all.any(|bytes| finder.find(bytes).is_some())
                })?
            }
        };
        // Each round starts one segment earlier, until there are enough rows before the anchor.
        let mut segment = self.source.segment_of(offset);
        loop {
            let mut rows = WindowCollector::new(&self.source, offset, grain);
            self.browse(segment, offset, stop, &mut |base, part| rows.add_part(base, &part));
            if segment == 0 || !rows.lacks_earlier() || stop.load(Ordering::Relaxed) {
                return Some(rows.finish(segment > 0));
            }
            segment -= 1;
        }
    }

    /// Visits each *part* (a batch, a damaged range or a range that a seek skips) around `offset`, from the segment
    /// with the index `first_segment` on, until `stop` is set.
    fn browse(
        &self,
        first_segment: usize,
        offset: Offset,
        stop: &AtomicBool,
        visit: &mut dyn FnMut(Offset, ExportPart<'_>) -> ControlFlow<()>,
    ) {
        self.source.browse(&RealStorage, &self.limiter, first_segment, offset, &mut |segment, part| {
            if stop.load(Ordering::Relaxed) {
                return ControlFlow::Break(());
            }
            visit(segment, part)
        });
    }

    fn find(&self, from: Offset, stop: &AtomicBool, matches: &dyn Fn(&ExportedRecord<'_>) -> bool) -> Option<Offset> {
        let mut found = None;
        let topic = &self.source.partition.topic;
        self.browse(self.source.segment_of(from), from, stop, &mut |_, part| {
            // A batch that cannot be decoded has no match.
            let _ = each_record(topic, &part, &mut |record| {
                if found.is_none() && record.offset >= from && matches(record) {
                    found = Some(record.offset);
                }
            });
            if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        found
    }

    /// Exports the committed records from `from` on, and returns the result as sentences.
    ///
    /// Only the user can read the file. It gets its name once it is complete, and never replaces another one. In a
    /// demo, a relative path starts at its folder.
    pub(crate) fn export(&self, from: Offset, file: &Path, log_dirs: &[PathBuf]) -> Result<String, OpError> {
        let failed = |error: io::Error| OpError::failed(format!("cannot write {}: {error}", file.display()));
        let file =
            confined_to().map_or_else(|| std::path::absolute(file), |folder| Ok(folder.join(file))).map_err(failed)?;
        let folder = file.parent().unwrap_or(&file).canonicalize().map_err(failed)?;
        if log_dirs.iter().flat_map(|dir| dir.canonicalize()).any(|dir| folder.starts_with(dir)) {
            return Err(OpError::refused("an export cannot be written into a log dir"));
        }
        if file.symlink_metadata().is_ok() {
            let text = format!("{} already exists. Choose another name", file.display());
            return Err(OpError::refused(text));
        }
        let partial = files::TempFile::beside(&file).map_err(failed)?;
        // `false`: keys and values are not always written as Base64.
        let mut sink = FileSink { lines: RecordLines::new(&partial.file, false), skipped: 0 };
        let filter = ExportFilter {
            offsets: from..Offset(i64::MAX),
            times: Timestamp(i64::MIN)..Timestamp(i64::MAX),
            isolation: Isolation::ReadCommitted,
            below_log_start: false,
        };
        sink.lines.start(&self.source.partition).map_err(failed)?;
        let counts = self.source.export(&RealStorage, &self.limiter, &filter, &mut sink).map_err(failed)?;
        let skipped = sink.skipped;
        sink.lines.flush().map_err(failed)?;
        partial.file.sync_all().map_err(failed)?;
        partial.keep_as(&file).map_err(failed)?;
        let records = plural(counts.records, "record", "records");
        let left_out = [
            (counts.aborted_records, "aborted record", "aborted records"),
            (counts.below_log_start, "deleted record", "deleted records"),
            (skipped, "damaged or uncommitted range", "damaged or uncommitted ranges"),
        ];
        let left_out = left_out.into_iter().filter(|(count, ..)| *count > 0);
        let left_out: Vec<_> = left_out.map(|(count, one, many)| plural(count, one, many)).collect();
        let done = format!("Exported {records} to {}.", file.display());
        Ok(if left_out.is_empty() { done } else { format!("{done} Left out: {}.", left_out.join(", ")) })
    }
}

/// Passes each record of a batch to `visit`, or returns why it cannot be decoded. Kafka's own records become text.
fn each_record(topic: &str, part: &ExportPart<'_>, visit: &mut dyn FnMut(&ExportedRecord<'_>)) -> Result<(), String> {
    let limit = limits::DECOMPRESSED_BATCH.len();
    match *part {
        ExportPart::Batch { header, bytes, .. } => {
            let payload = bytes.get(HEADER_LEN..).unwrap_or_default();
            let plain = plain_records(header, payload, limit).map_err(|error| error.to_string())?;
            if let Some(error) = Records::new(header, &plain).find_map(Result::err) {
                return Err(error.to_string());
            }
            for record in Records::new(header, &plain).flatten() {
                let (key, value) = decoded_key_and_value(topic, header, &record).unzip();
                let value = value.flatten();
                visit(&ExportedRecord {
                    key: key.as_deref().map(str::as_bytes).or(record.key),
                    value: value.as_deref().map(str::as_bytes).or(record.value),
                    ..ExportedRecord::of_record(header, record)
                });
            }
        }
        ExportPart::Legacy { header, bytes, .. } => {
            let set = MessageSet::decode(bytes, limit).map_err(|error| error.to_string())?;
            for message in set.messages() {
                visit(&ExportedRecord::of_message(header, message));
            }
        }
        _ => {}
    }
    Ok(())
}

/// Collects the rows before and after an offset.
struct WindowCollector<'a> {
    source: &'a ExportSource,
    anchor: Offset,
    grain: WindowRowKind,
    earlier: VecDeque<WindowRow>,
    /// The rows from the anchor on.
    window: RecordWindow,
    next_offset: Option<Offset>,
    /// The size of the batches from the anchor on.
    bytes: u64,
}

impl<'a> WindowCollector<'a> {
    fn new(source: &'a ExportSource, anchor: Offset, grain: WindowRowKind) -> Self {
        let window = RecordWindow::default();
        Self { source, anchor, grain, earlier: VecDeque::new(), window, next_offset: None, bytes: 0 }
    }

    /// Checks whether the rows before the anchor must come from an earlier segment.
    fn lacks_earlier(&self) -> bool {
        !self.window.has_earlier && self.earlier.len() < ROWS_PER_SIDE / 2
    }

    /// Adds the rows of a `part` of the segment with the base offset `segment`. It breaks once the window is full.
    fn add_part(&mut self, segment: Offset, part: &ExportPart<'_>) -> ControlFlow<()> {
        match *part {
            ExportPart::Gap => {
                // The reader has skipped ahead, so the rows so far do not adjoin the next one.
                self.earlier.clear();
                self.window.has_earlier = true;
            }
            ExportPart::Progress(_) => {}
            ExportPart::Lost { ref skipped, .. } => self.add_damage(segment, skipped),
            ExportPart::Batch { header, position, bytes } => {
                let marker = header.attributes.is_control().then(|| decode_end_txn_marker(bytes));
                let marker = marker.and_then(|decoded| match decoded.ok()??.control_type {
                    ControlType::Commit => Some(RecordOutcome::Committed),
                    ControlType::Abort => Some(RecordOutcome::Aborted),
                    _ => None,
                });
                let batch = WindowBatch { position, size: bytes.len() as u64, header: Some(*header), marker };
                self.add_batch(segment, (header.base_offset, header.last_offset()), batch, part);
            }
            ExportPart::Legacy { header, position, bytes } => {
                let batch = WindowBatch { position, size: bytes.len() as u64, header: None, marker: None };
                // A legacy header has only the last offset of a compressed set, so the first follows the previous row.
                let first = self.next_offset.unwrap_or(segment).min(header.offset);
                self.add_batch(segment, (first, header.offset), batch, part);
            }
        }
        if self.window.has_later { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn add_batch(&mut self, segment: Offset, offsets: (Offset, Offset), batch: WindowBatch, part: &ExportPart<'_>) {
        if self.bytes > MAX_WINDOW_BYTES && self.window.entries.len() > 1 {
            self.window.has_later = true;
            return;
        }
        let (first, last) = offsets;
        if last >= self.anchor {
            self.bytes += batch.size;
        }
        let batch = Arc::new(batch);
        let source = self.source;
        if self.grain == WindowRowKind::Batches {
            return self.add_row(segment, offsets, WindowRowContent::Batch(batch));
        }
        let decoded = each_record(&source.partition.topic, part, &mut |record| {
            if !self.window.has_later {
                let content = WindowRowContent::Record(Arc::clone(&batch), Box::new(self.record_data(record)));
                self.add_row(segment, (record.offset, record.offset), content);
            }
        });
        if let Err(cause) = decoded {
            let place = offsets_text(first, Some(last));
            let text = format!("The batch of {place} cannot be decoded: {cause}.");
            self.add_row(segment, offsets, WindowRowContent::Damage(text));
        }
    }

    fn record_data(&self, record: &ExportedRecord<'_>) -> RecordData {
        let is_anchor = record.offset >= self.anchor && self.window.entries.is_empty();
        let limit = if is_anchor { FULL_LEN } else { PREVIEW_LEN };
        let header = |(name, value)| (Payload::new(Some(name), PREVIEW_LEN), Payload::new(value, PREVIEW_LEN));
        let payload = |decoded_bytes: Option<&[u8]>, stored: Option<&[u8]>| {
            let decoded_from = if stored == decoded_bytes { None } else { stored };
            Payload::new(decoded_bytes, limit).in_topic(&self.source.partition.topic).decoded_from(decoded_from)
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
        let first = skipped.first_offset.or(self.next_offset).unwrap_or(segment);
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
        let size = skipped.bytes.map_or_default(|bytes| format!(" ({})", text::bytes(bytes)));
        let cause = skipped.cause.as_ref().map_or_default(|cause| format!(": {cause}"));
        let content = WindowRowContent::Damage(format!("{what} {place}{size}{cause}."));
        self.add_row(segment, (first, last.unwrap_or(Offset(i64::MAX)).max(first)), content);
    }

    /// Adds a row before or after the anchor. Each side keeps its nearest rows, and notes whether there are more.
    fn add_row(&mut self, segment: Offset, (first_offset, last_offset): (Offset, Offset), content: WindowRowContent) {
        let entry = WindowRow { first_offset, last_offset, segment, content, outcome: None };
        self.next_offset = last_offset.0.checked_add(1).map(Offset);
        if last_offset < self.anchor && self.window.entries.is_empty() {
            if self.earlier.len() == ROWS_PER_SIDE {
                self.earlier.pop_front();
                self.window.has_earlier = true;
            }
            self.earlier.push_back(entry);
        } else if self.window.entries.len() < ROWS_PER_SIDE {
            self.window.entries.push(entry);
        } else {
            self.window.has_later = true;
        }
    }

    fn finish(self, has_earlier_segment: bool) -> RecordWindow {
        let anchor_index = self.earlier.len();
        let mut entries: Vec<_> = self.earlier.into_iter().chain(self.window.entries).collect();
        mark_outcomes(&mut entries, self.source);
        RecordWindow {
            anchor_index: anchor_index.min(entries.len().saturating_sub(1)),
            entries,
            has_earlier: self.window.has_earlier || has_earlier_segment,
            has_later: self.window.has_later,
            log_start: self.source.log_start,
        }
    }
}

/// Marks each transactional row as committed or aborted by the next marker of its producer in the window. Without such
/// a marker, the transaction indexes can still show that it was aborted.
fn mark_outcomes(entries: &mut [WindowRow], source: &ExportSource) {
    let mut markers = HashMap::new();
    for entry in entries.iter_mut().rev() {
        let Some(batch) = entry.batch() else {
            // Damage can hide a marker.
            markers.clear();
            continue;
        };
        if let (Some(outcome), Some(producer)) = (batch.marker, batch.producer()) {
            markers.insert(producer, outcome);
        } else {
            entry.outcome = batch.transaction_producer().and_then(|producer| markers.get(&producer)).copied();
        }
    }
    let open_producer =
        |entry: &WindowRow| if entry.outcome.is_none() { entry.batch()?.transaction_producer() } else { None };
    let mut undecided = entries.iter().filter(|entry| open_producer(entry).is_some());
    let Some(first) = undecided.next() else { return };
    let offsets = first.first_offset..undecided.next_back().unwrap_or(first).last_offset.plus(1);
    let aborted = source.aborted_transactions(&RealStorage, offsets);
    for entry in entries {
        if aborted.iter().any(|transaction| {
            Some(transaction.producer_id.0) == open_producer(entry)
                && (transaction.first_offset..=transaction.last_offset).contains(&entry.first_offset)
        }) {
            entry.outcome = Some(RecordOutcome::Aborted);
        }
    }
}

/// Writes the records of an export, and counts the ranges that it skips.
struct FileSink<'a> {
    lines: RecordLines<&'a File>,
    skipped: u64,
}

impl ExportSink for FileSink<'_> {
    fn record(&mut self, record: &ExportedRecord<'_>) -> io::Result<()> {
        self.lines.write(record)
    }

    fn skipped(&mut self, _: &Skipped) {
        self.skipped += 1;
    }

    fn progress(&mut self, _: u64) {}
}
