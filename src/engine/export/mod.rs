//! Streams the records of a partition from its files, past any damage.
//!
//! This is the engine of `krescue export`. A *piece* is one file to read: a segment, a `.swap` file, or a backup of a
//! segment's bytes. Whatever cannot be exported is reported to the `ExportSink` as `Skipped`.

mod lines;
mod reader;
mod source;
mod transactions;

use std::io;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};

use foldhash::HashSet;
use serde::Serialize;

use self::reader::ExportReader;
use self::source::ListedView;
use self::transactions::{Lookahead, UncommittedBatches, UncommittedReason, is_transactional_data};
use crate::disk::{DiskError, DiskView as _, ReadRateLimiter, Storage};
use crate::format::legacy_message::{LegacyHeader, MessageRef, MessageSet};
use crate::format::record::{Record, Records, plain_records};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, TimestampType};
use crate::terms::{Offset, Timestamp, limits};

pub(crate) use self::lines::RecordLines;
pub(crate) use self::reader::ExportPart;
pub(in crate::engine) use self::transactions::markers_path;
pub(crate) use source::{ExportCheckpoints, ExportSource};

/// Which transactions are exported, as with a consumer's `isolation.level`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Isolation {
    ReadCommitted,
    ReadUncommitted,
}

#[derive(Debug, Clone)]
pub(crate) struct ExportFilter {
    pub(crate) offsets: Range<Offset>,
    pub(crate) times: Range<Timestamp>,
    pub(crate) isolation: Isolation,
    /// Whether deleted records are exported too, if they are still in a segment.
    pub(crate) below_log_start: bool,
}

/// A record as a consumer would get it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ExportedRecord<'a> {
    pub(crate) offset: Offset,
    pub(crate) timestamp: Timestamp,
    /// `None` for magic 0, which has no timestamps.
    pub(crate) timestamp_type: Option<TimestampType>,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    /// The record that has the headers; `None` for magic 0 and 1.
    pub(crate) stored: Option<Record<'a>>,
}

impl<'a> ExportedRecord<'a> {
    pub(crate) fn of_record(header: &BatchHeader, record: Record<'a>) -> Self {
        let Record { offset, timestamp, key, value, .. } = record;
        let timestamp_type = Some(header.attributes.timestamp_type());
        Self { offset, timestamp, timestamp_type, key, value, stored: Some(record) }
    }

    pub(crate) fn of_message(header: &LegacyHeader, message: MessageRef<'a>) -> Self {
        let MessageRef { offset, timestamp, key, value } = message;
        Self { offset, timestamp, timestamp_type: header.timestamp_type(), key, value, stored: None }
    }

    /// Returns each header's name, and its value unless that is null.
    pub(crate) fn headers(&self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> {
        self.stored.iter().flat_map(Record::headers)
    }
}

/// Why a range was left out. `krescue explain export` describes each reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum SkipReason {
    /// The bytes are not valid batches.
    Corrupt,
    /// The log ends in invalid bytes that were never checkpointed.
    TornTail,
    /// No segment has these offsets.
    Missing,
    /// The file cannot be opened or read.
    Unreadable,
    /// The batch has a valid checksum, but its records cannot be decoded.
    Undecodable,
    OpenTransaction,
    /// The marker of the transaction may be in a damaged range, or in a segment that is not in this copy.
    UnknownTransaction,
}

/// Something that was left out although it may hold wanted records. `None` means unknown or not applicable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Skipped {
    pub(crate) reason: SkipReason,
    pub(crate) first_offset: Option<Offset>,
    pub(crate) next_offset: Option<Offset>,
    #[serde(serialize_with = "lossy_path")]
    pub(crate) file: Option<PathBuf>,
    pub(crate) position: Option<u64>,
    pub(crate) bytes: Option<u64>,
    pub(crate) producer_id: Option<i64>,
    pub(crate) cause: Option<String>,
    /// Whether it has intact batches that [`ExportSource::keeps_ambiguous`] would export.
    #[serde(skip)]
    pub(crate) is_ambiguous: bool,
}

#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
fn lossy_path<S: serde::Serializer>(path: &Option<PathBuf>, to: S) -> Result<S::Ok, S::Error> {
    path.as_deref().map(Path::to_string_lossy).serialize(to)
}

impl Skipped {
    /// Describes a file or directory that cannot be read, with unknown offsets.
    pub(crate) fn unreadable(error: &DiskError) -> Self {
        Self {
            file: Some(error.path.clone()),
            position: error.position.map(|position| position.0),
            cause: Some(error.source.to_string()),
            ..Self::offsets(SkipReason::Unreadable, None, None)
        }
    }

    fn offsets(reason: SkipReason, first_offset: Option<Offset>, next_offset: Option<Offset>) -> Self {
        Self {
            reason,
            first_offset,
            next_offset,
            file: None,
            position: None,
            bytes: None,
            producer_id: None,
            cause: None,
            is_ambiguous: false,
        }
    }
}

/// How many records in the selected ranges were exported, and how many were left out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ExportCounts {
    pub(crate) records: u64,
    /// How many exported records are at or after the high watermark. It is `None` without a checkpoint.
    pub(crate) above_high_watermark: Option<u64>,
    pub(crate) aborted_records: u64,
    pub(crate) open_records: u64,
    /// The records of transactions with an unknown outcome, unlike the `aborted_records` and the `open_records`.
    pub(crate) unknown_records: u64,
    /// The records below the log start offset.
    pub(crate) below_log_start: u64,
}

pub(crate) trait ExportSink {
    fn record(&mut self, record: &ExportedRecord<'_>) -> io::Result<()>;
    fn skipped(&mut self, skipped: &Skipped);
    /// Reports that `bytes` more were read. It is called with 0 while the export looks for a transaction's marker.
    fn progress(&mut self, bytes: u64);
}

impl ExportSource {
    /// Returns the indexes of the pieces that can hold the wanted offsets.
    fn selected_pieces(&self, filter: &ExportFilter) -> Range<usize> {
        let ends_before =
            |index: &usize| self.next_base(*index).is_some_and(|next_base| next_base <= filter.offsets.start);
        let end = self.pieces.partition_point(|piece| piece.base_offset < filter.offsets.end);
        (0..end).take_while(ends_before).count()..end
    }

    pub(crate) fn bytes_to_read(&self, filter: &ExportFilter) -> u64 {
        let pieces = self.pieces.get(self.selected_pieces(filter)).unwrap_or_default();
        pieces.iter().map(|piece| piece.len).sum()
    }

    /// Passes the selected records to `sink` in the order of their offsets. It fails only if the sink does, because a
    /// file that cannot be read is reported as skipped.
    pub(crate) fn export(
        &self,
        storage: &dyn Storage,
        limiter: &ReadRateLimiter,
        filter: &ExportFilter,
        sink: &mut dyn ExportSink,
    ) -> io::Result<ExportCounts> {
        let counts = ExportCounts { above_high_watermark: self.high_watermark.map(|_| 0), ..ExportCounts::default() };
        let mut tally = ExportTally { reported_transaction_ends: HashSet::default(), counts };
        let mut remaining = self.export_listed(storage, limiter, filter, sink, &mut tally)?;
        while let Some(RemainingExport { source, filter }) = remaining {
            remaining = source.export_listed(storage, limiter, &filter, sink, &mut tally)?;
        }
        Ok(tally.counts)
    }

    /// Exports the listed files, also those that a running broker has renamed since. If its cleaner has replaced one,
    /// this stops there and returns what is left to export.
    fn export_listed(
        &self,
        storage: &dyn Storage,
        limiter: &ReadRateLimiter,
        filter: &ExportFilter,
        sink: &mut dyn ExportSink,
        tally: &mut ExportTally,
    ) -> io::Result<Option<RemainingExport>> {
        let listed = &ListedView::new(storage, &self.files);
        let first = self.selected_pieces(filter).start;
        let mut reader = ExportReader::new(listed, limiter, self, first);
        let log_start = if filter.below_log_start { None } else { self.log_start };
        let mut export = ListingExport {
            source: self,
            listed,
            filter,
            sink,
            log_start: log_start.unwrap_or(Offset(i64::MIN)),
            lookahead: Lookahead::new(reader.fork(first)),
            tally,
            remaining: None,
        };
        // With a filter, the reader also passes on the intact batches in damaged ranges, whose offsets may be wrong.
        reader.misfit_filter = self.keeps_ambiguous.then_some(filter);
        loop {
            let piece = reader.next_piece;
            if reader.read_next(&mut |part| export.on_part(piece, part))?.is_break() {
                return Ok(export.remaining);
            }
        }
    }
}

struct ExportTally {
    /// The end offsets of the uncommitted transactions that were reported, so that each is reported only once.
    reported_transaction_ends: HashSet<Offset>,
    counts: ExportCounts,
}

/// What is left to export from a new listing.
struct RemainingExport {
    source: ExportSource,
    filter: ExportFilter,
}

/// The export of one listing of a partition's files. A running broker's cleaner can force a new listing.
struct ListingExport<'a> {
    source: &'a ExportSource,
    listed: &'a ListedView<'a>,
    filter: &'a ExportFilter,
    sink: &'a mut dyn ExportSink,
    log_start: Offset,
    lookahead: Lookahead<'a>,
    tally: &'a mut ExportTally,
    remaining: Option<RemainingExport>,
}

impl ListingExport<'_> {
    /// Exports or reports one part of the piece with the index `piece`. Breaks when this listing is finished.
    fn on_part(&mut self, piece: usize, part: ExportPart<'_>) -> io::Result<ControlFlow<()>> {
        let (undecodable, position, bytes) = match part {
            ExportPart::Batch { header, .. } if header.base_offset >= self.filter.offsets.end => {
                return Ok(ControlFlow::Break(()));
            }
            ExportPart::Batch { header, position, bytes } => (self.on_batch(piece, header, bytes)?, position, bytes),
            ExportPart::Legacy { header, position, bytes } => (self.on_legacy(header, bytes)?, position, bytes),
            ExportPart::Lost { skipped, .. } => {
                let is_unreadable = skipped.reason == SkipReason::Unreadable;
                if is_unreadable && skipped.first_offset.is_some_and(|offset| self.continue_in_new_listing(offset)) {
                    return Ok(ControlFlow::Break(()));
                }
                self.report_skipped(&skipped);
                return Ok(ControlFlow::Continue(()));
            }
            ExportPart::Gap => return Ok(ControlFlow::Continue(())),
            ExportPart::Progress(bytes) => {
                self.sink.progress(bytes);
                return Ok(ControlFlow::Continue(()));
            }
        };
        if let Some(skipped) = undecodable {
            self.report_skipped(&Skipped {
                file: self.source.pieces.get(piece).map(|piece| piece.path.clone()),
                position: Some(position),
                bytes: Some(bytes.len() as u64),
                ..skipped
            });
        }
        Ok(if self.remaining.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    /// Leaves the offsets from `start` on to a new listing, if the files have changed and still begin at or before it.
    /// Otherwise retention has deleted those offsets, and the export reports that.
    fn continue_in_new_listing(&mut self, start: Offset) -> bool {
        if !self.listed.is_outdated() {
            return false;
        }
        let relisted = self.source.list_again(self.listed.base());
        let relisted = relisted.filter(|source| source.pieces.first().is_some_and(|piece| piece.base_offset <= start));
        let offsets = start.max(self.filter.offsets.start)..self.filter.offsets.end;
        self.remaining =
            relisted.map(|source| RemainingExport { source, filter: ExportFilter { offsets, ..self.filter.clone() } });
        self.remaining.is_some()
    }

    /// Reports a loss, unless it is outside the wanted offsets.
    fn report_skipped(&mut self, skipped: &Skipped) {
        let start = self.filter.offsets.start.max(self.log_start);
        let ends_after_start = skipped.next_offset.is_none_or(|next| next > start);
        let starts_before_end = skipped.first_offset.is_none_or(|first| first < self.filter.offsets.end);
        if ends_after_start && starts_before_end {
            self.sink.skipped(skipped);
        }
    }

    /// Exports the records of a batch. If one of them cannot be decoded, none is exported and the batch is returned.
    fn on_batch(&mut self, piece: usize, header: &BatchHeader, bytes: &[u8]) -> io::Result<Option<Skipped>> {
        let has_data = !header.attributes.is_control() && header.records_count != 0;
        if !has_data || header.last_offset() < self.filter.offsets.start {
            return Ok(None);
        }
        let failed = |cause| Ok(Some(undecodable(Some(header.base_offset), header.next_offset(), cause)));
        let payload = bytes.get(HEADER_LEN..).unwrap_or_default();
        let plain = match plain_records(header, payload, limits::DECOMPRESSED_BATCH.len()) {
            Ok(plain) => plain,
            Err(error) => return failed(error.to_string()),
        };
        // Decoding twice keeps the memory independent of the number of records.
        if let Some(error) = Records::new(header, &plain).find_map(Result::err) {
            return failed(error.to_string());
        }
        let uncommitted = if self.filter.isolation == Isolation::ReadCommitted && is_transactional_data(header) {
            self.lookahead.find_uncommitted(piece, header, self.sink)?
        } else {
            None
        };
        // The marker may be in a segment that the cleaner has replaced since the listing.
        let is_outcome_unknown = uncommitted.as_ref().is_some_and(|batches| batches.why == UncommittedReason::Unknown);
        if is_outcome_unknown && self.continue_in_new_listing(header.base_offset) {
            return Ok(None);
        }
        for record in Records::new(header, &plain).flatten() {
            if !self.select_record(record.offset, record.timestamp) {
                continue;
            }
            if let Some(uncommitted) = &uncommitted {
                self.count_uncommitted(header, uncommitted);
                continue;
            }
            self.emit(&ExportedRecord::of_record(header, record))?;
        }
        Ok(None)
    }

    /// Exports a message of magic 0 or 1, or the messages in it. Returns it if it cannot be decoded.
    fn on_legacy(&mut self, header: &LegacyHeader, bytes: &[u8]) -> io::Result<Option<Skipped>> {
        let set = match MessageSet::decode(bytes, limits::DECOMPRESSED_BATCH.len()) {
            Ok(set) => set,
            Err(error) => return Ok(Some(undecodable(None, header.offset.plus(1), error.to_string()))),
        };
        for message in set.messages() {
            if self.select_record(message.offset, message.timestamp) {
                self.emit(&ExportedRecord::of_message(header, message))?;
            }
        }
        Ok(None)
    }

    /// Checks whether a record is in the wanted ranges and is not deleted. Deleted ones are counted.
    fn select_record(&mut self, offset: Offset, timestamp: Timestamp) -> bool {
        let times = &self.filter.times;
        // A range without an end includes the largest timestamp too.
        let is_in_time = timestamp >= times.start && (timestamp < times.end || times.end.0 == i64::MAX);
        let is_wanted = is_in_time && self.filter.offsets.contains(&offset);
        self.tally.counts.below_log_start += u64::from(is_wanted && offset < self.log_start);
        is_wanted && offset >= self.log_start
    }

    /// Counts a record that is not committed. Unless its transaction was aborted, that is reported once.
    fn count_uncommitted(&mut self, header: &BatchHeader, uncommitted: &UncommittedBatches) {
        let (count, reason) = match uncommitted.why {
            UncommittedReason::Aborted => (&mut self.tally.counts.aborted_records, None),
            UncommittedReason::Open => (&mut self.tally.counts.open_records, Some(SkipReason::OpenTransaction)),
            UncommittedReason::Unknown => {
                (&mut self.tally.counts.unknown_records, Some(SkipReason::UnknownTransaction))
            }
        };
        *count += 1;
        let Range { start, end } = uncommitted.offsets;
        if let Some(reason) = reason
            && self.tally.reported_transaction_ends.insert(end)
        {
            self.sink.skipped(&Skipped {
                producer_id: Some(header.producer_id.0),
                ..Skipped::offsets(reason, Some(start), Some(end))
            });
        }
    }

    fn emit(&mut self, record: &ExportedRecord<'_>) -> io::Result<()> {
        self.tally.counts.records += 1;
        if let Some(count) = &mut self.tally.counts.above_high_watermark {
            *count += u64::from(Some(record.offset) >= self.source.high_watermark);
        }
        self.sink.record(record)
    }
}

fn undecodable(first: Option<Offset>, next: Offset, cause: String) -> Skipped {
    Skipped { cause: Some(cause), ..Skipped::offsets(SkipReason::Undecodable, first, Some(next)) }
}
