//! Dumps segments and KRaft metadata snapshots, batch by batch.

use super::record_row::RecordKind;
use super::records;
use super::report::{Report, Severity};
use super::source::{Source, WINDOW, Window};
use crate::format::batch::{Frame, FrameEnd, HEADER_UP_TO_MAGIC, frame};
use crate::format::checksum::{crc32_append, crc32c_append};
use crate::format::compression::DecompressError;
use crate::format::control_record::decode_end_txn_marker;
use crate::format::legacy_message::{LegacyError, LegacyHeader, MessageSet};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, TimestampType};
use crate::ops::OpError;
use crate::present::dump::Row;
use crate::terms::{Offset, limits};

/// How deeply a segment is decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DumpDepth {
    /// Shows the header of each batch.
    Batches,
    /// Shows the records of each batch too.
    Records,
}

/// Reports a segment that begins at `base_offset`, or a snapshot, whose records are of `kind`.
pub(super) fn dump_batches(
    source: &Source,
    base_offset: Option<Offset>,
    kind: RecordKind,
    depth: DumpDepth,
    report: &mut Report<'_>,
) -> Result<Row, OpError> {
    let mut walk = Walk { source, report, kind, depth, position: 0, next_offset: base_offset, batches: 0, records: 0 };
    walk.run()?;
    Ok(Row::new("summary")
        .with("batches", walk.batches)
        .with("records", walk.records)
        .with("next_offset", walk.next_offset)
        .with("framed_bytes", walk.position))
}

struct Walk<'a, 'b> {
    source: &'a Source,
    report: &'a mut Report<'b>,
    kind: RecordKind,
    depth: DumpDepth,
    /// Where the next batch begins.
    position: u64,
    next_offset: Option<Offset>,
    batches: u64,
    records: u64,
}

impl Walk<'_, '_> {
    fn run(&mut self) -> Result<(), OpError> {
        let mut window = Window::default();
        loop {
            let head = window.get(self.source, self.position, HEADER_LEN)?;
            let left = self.source.len().saturating_sub(self.position);
            let framed = match frame(head, left) {
                Ok(framed) => framed,
                Err(end) => return self.tail(end, left),
            };
            let whole = match usize::try_from(framed.size) {
                Ok(size) if framed.size <= limits::DUMPED_BATCH.bytes() => {
                    window.get(self.source, self.position, size)?
                }
                _ => window.get(self.source, self.position, HEADER_LEN)?,
            };
            if framed.is_legacy() {
                self.message(framed, whole)?;
            } else {
                self.batch(framed, whole)?;
            }
            self.batches += 1;
            self.position += framed.size;
        }
    }

    /// Reports a batch of magic 2. `bytes` is the whole batch, or only its header if it is too large.
    fn batch(&mut self, framed: Frame, bytes: &[u8]) -> Result<(), OpError> {
        let header = if framed.size >= HEADER_LEN as u64 { BatchHeader::decode(bytes) } else { None };
        let Some(header) = header else {
            let text = format!("The batch has {} bytes, less than the 61 bytes of a header.", framed.size);
            return self.finding("length_too_small", Severity::Loss, text);
        };
        let computed = self.checksum(framed, bytes)?;
        self.report.row(
            &Row::new("batch")
                .with("position", self.position)
                .with("bytes", framed.size)
                .with("base_offset", header.base_offset)
                .with("last_offset", header.last_offset())
                .with("records", header.records_count)
                .with("magic", header.magic)
                .with("crc", format!("{:#010x}", header.crc))
                .with("crc_ok", header.crc == computed)
                .with("leader_epoch", header.partition_leader_epoch)
                .with("codec", codec_name(header.attributes.compression()))
                .with("timestamp_type", timestamp_type_name(header.attributes.timestamp_type()))
                .with("base_timestamp", header.base_timestamp)
                .with("max_timestamp", header.max_timestamp)
                .with("producer_id", header.producer_id.0)
                .with("producer_epoch", header.producer_epoch.0)
                .with("base_sequence", header.base_sequence)
                .with("last_sequence", header.last_sequence())
                .with("transactional", header.attributes.is_transactional())
                .with("control", header.attributes.is_control())
                .with("delete_horizon", header.attributes.has_delete_horizon()),
        )?;
        self.check(header.crc, computed, header.base_offset, header.last_offset())?;
        self.records += u64::try_from(header.records_count).unwrap_or(0);
        if bytes.len() as u64 != framed.size {
            return self.too_long(framed);
        }
        if header.attributes.is_control()
            && header.producer_id.is_some()
            && let Err(error) = decode_end_txn_marker(bytes)
        {
            let text = format!("{error}. Kafka would fail to start.");
            self.finding("control_record_invalid", Severity::Fatal, text)?;
        }
        if self.depth == DumpDepth::Records {
            let payload = bytes.get(HEADER_LEN..).unwrap_or_default();
            records::dump_records(&header, payload, self.kind, self.position, self.report)?;
        }
        Ok(())
    }

    /// Reports a message of magic 0 or 1. `bytes` is the whole message, or only its header if it is too large.
    fn message(&mut self, framed: Frame, bytes: &[u8]) -> Result<(), OpError> {
        let Some(header) = LegacyHeader::decode(bytes) else {
            let text = format!("The message has {} bytes, less than a header.", framed.size);
            return self.finding("length_too_small", Severity::Loss, text);
        };
        let computed = self.checksum(framed, bytes)?;
        self.report.row(
            &Row::new("message")
                .with("position", self.position)
                .with("bytes", framed.size)
                .with("last_offset", header.offset)
                .with("magic", header.magic)
                .with("crc", format!("{:#010x}", header.crc))
                .with("crc_ok", header.crc == computed)
                .with("codec", codec_name(header.compression()))
                .with("timestamp_type", header.timestamp_type().map(timestamp_type_name))
                .with("timestamp", header.timestamp),
        )?;
        self.check(header.crc, computed, header.offset, header.offset)?;
        if bytes.len() as u64 != framed.size {
            return self.too_long(framed);
        }
        match MessageSet::decode(bytes, limits::DECOMPRESSED_BATCH.len()) {
            Ok(set) => {
                for message in set.messages() {
                    self.records += 1;
                    if self.depth == DumpDepth::Records {
                        records::dump_message(message, self.kind, self.report)?;
                    }
                }
                Ok(())
            }
            Err(error @ LegacyError::Decompress(DecompressError::TooLarge { .. })) => {
                self.finding("batch_too_long", Severity::Warning, error.to_string())
            }
            Err(error) => self.finding("record_invalid", Severity::Warning, error.to_string()),
        }
    }

    /// Computes the checksum of a batch.
    fn checksum(&self, framed: Frame, bytes: &[u8]) -> Result<u32, OpError> {
        let append = |sum, bytes: &[u8]| {
            if framed.is_legacy() { crc32_append(sum, bytes) } else { crc32c_append(sum, bytes) }
        };
        let from = if framed.is_legacy() { 16 } else { 21 };
        if bytes.len() as u64 == framed.size {
            return Ok(append(0, bytes.get(from..).unwrap_or_default()));
        }
        let end = self.position + framed.size;
        let mut at = self.position + from as u64;
        let mut sum = 0;
        while at < end {
            let count = usize::try_from(end - at).unwrap_or(WINDOW).min(WINDOW);
            let bytes = self.source.read(at, count)?;
            if bytes.is_empty() {
                break;
            }
            sum = append(sum, &bytes);
            at += bytes.len() as u64;
        }
        Ok(sum)
    }

    /// Checks the checksum and the offsets of the current batch.
    fn check(&mut self, stored: u32, computed: u32, first: Offset, last: Offset) -> Result<(), OpError> {
        if stored != computed {
            let text = format!(
                "The batch is corrupt: its stored CRC is {stored:#010x}, but its bytes give \
                 {computed:#010x}. Kafka would truncate here if it recovers this segment."
            );
            self.finding("crc_mismatch", Severity::Loss, text)?;
        }
        let goes_back = self.next_offset.is_some_and(|expected| first < expected);
        if goes_back || last < first {
            let text = format!(
                "The batch has offsets {first} to {last}, but the next offset should be at least {}.",
                self.next_offset.unwrap_or(first)
            );
            self.finding("offsets_go_back", Severity::Warning, text)?;
        }
        self.next_offset = Some(last.plus(1));
        Ok(())
    }

    /// Reports the bytes after the last complete batch.
    fn tail(&mut self, end: FrameEnd, left: u64) -> Result<(), OpError> {
        if left == 0 {
            return Ok(());
        }
        if self.source.first_non_zero(self.position)? == self.source.len() {
            let row = Row::new("zeros").with("position", self.position);
            self.report.row(&row.with("bytes", left))?;
            let text = format!("The last batch is followed by {left} zero bytes.");
            return self.finding("zero_tail", Severity::Warning, text);
        }
        let (code, severity, text) = match end {
            FrameEnd::EndOfLog if left <= HEADER_UP_TO_MAGIC as u64 => {
                let text = format!("The {left} bytes after the last batch are too few for a batch.");
                ("torn_tail", Severity::Warning, text)
            }
            FrameEnd::EndOfLog => {
                let text = format!("The last batch is incomplete: the file ends after {left} of its bytes.");
                ("torn_tail", Severity::Warning, text)
            }
            FrameEnd::TooSmall { size } => {
                let text = format!("The batch length {size} is invalid. The last {left} bytes cannot be decoded.");
                ("length_too_small", Severity::Loss, text)
            }
        };
        self.finding(code, severity, text)
    }

    fn too_long(&mut self, framed: Frame) -> Result<(), OpError> {
        let text = format!(
            "The batch has {} bytes. Records are shown only up to the limit of {}.",
            framed.size,
            limits::DUMPED_BATCH
        );
        self.finding("batch_too_long", Severity::Warning, text)
    }

    fn finding(&mut self, code: &'static str, severity: Severity, text: String) -> Result<(), OpError> {
        self.report.finding(code, severity, self.position, text)?;
        Ok(())
    }
}

fn codec_name(codec: Result<crate::format::compression::Compression, u8>) -> String {
    codec.map_or_else(|id| format!("unknown-{id}"), |codec| codec.to_string())
}

fn timestamp_type_name(kind: TimestampType) -> &'static str {
    match kind {
        TimestampType::CreateTime => "create",
        TimestampType::LogAppendTime => "append",
    }
}
