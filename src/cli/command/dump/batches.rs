//! Dumps segments and KRaft metadata snapshots, batch by batch and record by record.
//!
//! The row of a data record borrows the record and is written in pieces, because its text can take gigabytes.

use std::fmt::{self, Display, Write as _};

use serde::ser::{Serialize, SerializeMap as _, Serializer};

use super::input_output::{CachedRange, DumpReport, DumpedFile, READ_SIZE};
use crate::format::batch::{Frame, FrameEnd, HEADER_UP_TO_MAGIC, frame};
use crate::format::checksum::{crc32_append, crc32c_append};
use crate::format::compression::{Compression, DecompressError};
use crate::format::control_record::decode_end_txn_marker;
use crate::format::legacy_message::{self, LegacyError, LegacyHeader, MessageSet};
use crate::format::record::{Record, RecordError, Records, plain_records};
use crate::format::record_batch::{self, BatchHeader, HEADER_LEN, TimestampType};
use crate::log::Severity;
use crate::metadata::secrets::is_config_or_credential;
use crate::ops::OpError;
use crate::present::dump::{DumpRow, write_text};
use crate::present::records::decode::{Coordinator, base_row, control_row, metadata_row};
use crate::terms::Offset;
use crate::terms::limits::{self, DECOMPRESSED_BATCH, DUMPED_METADATA_RECORD};

/// How deeply a segment is decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DumpDepth {
    Batches,
    Records,
}

/// How record values are decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordKind {
    /// The values are application data, and are shown as they are.
    Data,
    Coordinator(Coordinator),
    Metadata,
}

/// Dumps a segment that begins at `base_offset`, or a snapshot, whose records are of `kind`. Returns the summary row.
pub(super) fn dump_batches(
    source: &DumpedFile,
    base_offset: Option<Offset>,
    kind: RecordKind,
    depth: DumpDepth,
    report: &mut DumpReport<'_>,
) -> Result<DumpRow, OpError> {
    let mut dumper =
        BatchDumper { source, report, kind, depth, position: 0, next_offset: base_offset, batches: 0, records: 0 };
    dumper.dump_all()?;
    Ok(DumpRow::new("summary")
        .with("batches", dumper.batches)
        .with("records", dumper.records)
        .with("next_offset", dumper.next_offset)
        .with("framed_bytes", dumper.position))
}

/// Goes through a file from batch to batch, and prints a row for each.
struct BatchDumper<'a, 'b> {
    source: &'a DumpedFile,
    report: &'a mut DumpReport<'b>,
    kind: RecordKind,
    depth: DumpDepth,
    /// Where the next batch begins.
    position: u64,
    next_offset: Option<Offset>,
    batches: u64,
    records: u64,
}

impl BatchDumper<'_, '_> {
    fn dump_all(&mut self) -> Result<(), OpError> {
        let mut window = CachedRange::default();
        loop {
            let head = window.get(self.source, self.position, HEADER_LEN)?;
            let remaining = self.source.len.saturating_sub(self.position);
            let framed = match frame(head, remaining) {
                Ok(framed) => framed,
                Err(end) => return self.dump_tail(end, remaining),
            };
            let bytes = match usize::try_from(framed.size) {
                Ok(size) if framed.size <= limits::DUMPED_BATCH.bytes() => {
                    window.get(self.source, self.position, size)?
                }
                _ => window.get(self.source, self.position, HEADER_LEN)?,
            };
            if framed.is_legacy() {
                self.dump_legacy_message(framed, bytes)?;
            } else {
                self.dump_batch(framed, bytes)?;
            }
            self.batches += 1;
            self.position += framed.size;
        }
    }

    /// Reports a batch of magic 2. `bytes` is the whole batch, or only its header if it is too large.
    fn dump_batch(&mut self, framed: Frame, bytes: &[u8]) -> Result<(), OpError> {
        let header = if framed.size >= HEADER_LEN as u64 { BatchHeader::decode(bytes) } else { None };
        let Some(header) = header else {
            let text = format!("The batch has {} bytes, less than the 61 bytes of a header.", framed.size);
            return self.finding("length_too_small", Severity::Loss, text);
        };
        let computed = self.compute_crc(framed, bytes)?;
        self.report.row(
            &DumpRow::new("batch")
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
        self.check_batch(header.crc, computed, header.base_offset, header.last_offset())?;
        self.records += u64::try_from(header.records_count).unwrap_or(0);
        if bytes.len() as u64 != framed.size {
            return self.report_too_long(framed);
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
            self.dump_records(&header, payload)?;
        }
        Ok(())
    }

    fn dump_records(&mut self, header: &BatchHeader, payload: &[u8]) -> Result<(), OpError> {
        let plain = match plain_records(header, payload, DECOMPRESSED_BATCH.len()) {
            Ok(plain) => plain,
            Err(error @ RecordError::Decompress(DecompressError::TooLarge { .. })) => {
                return self.finding("batch_too_long", Severity::Warning, error.to_string());
            }
            Err(error) => return self.finding("record_invalid", Severity::Warning, error.to_string()),
        };
        for record in Records::new(header, &plain) {
            match record {
                Ok(record) => self.dump_record(header, record)?,
                Err(error) => self.finding("record_invalid", Severity::Warning, error.to_string())?,
            }
        }
        Ok(())
    }

    fn dump_record(&mut self, header: &BatchHeader, record: Record<'_>) -> Result<(), OpError> {
        let is_control = header.attributes.is_control();
        if !is_control && !is_metadata(self.kind, &record) {
            let head = base_row("record", &record).with("sequence", record.sequence);
            let row = RecordRow::new(head, record.key, record.value, Some(Headers(record)), self.kind);
            return Ok(self.report.row(&row)?);
        }
        // The decoded fields take many times the size of the record.
        if record.value.map_or(0, <[u8]>::len) > DUMPED_METADATA_RECORD.len() {
            let text =
                format!("The record at offset {} is larger than the limit of {DUMPED_METADATA_RECORD}.", record.offset);
            return self.finding("batch_too_long", Severity::Warning, text);
        }
        let row = if is_control { control_row(&record) } else { metadata_row(&record) };
        match row {
            Ok(row) => Ok(self.report.row(&row)?),
            Err(text) => self.finding("record_invalid", Severity::Warning, text),
        }
    }

    /// Reports a message of magic 0 or 1. `bytes` is the whole message, or only its header if it is too large.
    fn dump_legacy_message(&mut self, framed: Frame, bytes: &[u8]) -> Result<(), OpError> {
        let Some(header) = LegacyHeader::decode(bytes) else {
            let text = format!("The message has {} bytes, less than a header.", framed.size);
            return self.finding("length_too_small", Severity::Loss, text);
        };
        let computed = self.compute_crc(framed, bytes)?;
        self.report.row(
            &DumpRow::new("message")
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
        self.check_batch(header.crc, computed, header.offset, header.offset)?;
        if bytes.len() as u64 != framed.size {
            return self.report_too_long(framed);
        }
        match MessageSet::decode(bytes, DECOMPRESSED_BATCH.len()) {
            Ok(set) => {
                for message in set.messages() {
                    self.records += 1;
                    if self.depth == DumpDepth::Records {
                        let head =
                            DumpRow::new("record").with("offset", message.offset).with("timestamp", message.timestamp);
                        self.report.row(&RecordRow::new(head, message.key, message.value, None, self.kind))?;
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

    /// Computes the checksum of a batch. If `bytes` is only its header, the rest is read from the file in pieces.
    fn compute_crc(&self, framed: Frame, bytes: &[u8]) -> Result<u32, OpError> {
        let append = |sum, bytes: &[u8]| {
            if framed.is_legacy() { crc32_append(sum, bytes) } else { crc32c_append(sum, bytes) }
        };
        let checked_from = if framed.is_legacy() { legacy_message::CHECKED_FROM } else { record_batch::CHECKED_FROM };
        if bytes.len() as u64 == framed.size {
            return Ok(append(0, bytes.get(checked_from..).unwrap_or_default()));
        }
        let end = self.position + framed.size;
        let mut at = self.position + checked_from as u64;
        let mut sum = 0;
        while at < end {
            let count = usize::try_from(end - at).unwrap_or(READ_SIZE).min(READ_SIZE);
            let bytes = self.source.read(at, count)?;
            if bytes.is_empty() {
                break;
            }
            sum = append(sum, &bytes);
            at += bytes.len() as u64;
        }
        Ok(sum)
    }

    fn check_batch(&mut self, stored: u32, computed: u32, first: Offset, last: Offset) -> Result<(), OpError> {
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
    fn dump_tail(&mut self, end: FrameEnd, remaining: u64) -> Result<(), OpError> {
        if remaining == 0 {
            return Ok(());
        }
        if self.source.first_non_zero(self.position)? == self.source.len {
            let row = DumpRow::new("zeros").with("position", self.position);
            self.report.row(&row.with("bytes", remaining))?;
            let text = format!("The last batch is followed by {remaining} zero bytes.");
            return self.finding("zero_tail", Severity::Warning, text);
        }
        if let FrameEnd::TooSmall { size } = end {
            let text = format!("The batch length {size} is invalid. The last {remaining} bytes cannot be decoded.");
            return self.finding("length_too_small", Severity::Loss, text);
        }
        let text = if remaining <= HEADER_UP_TO_MAGIC as u64 {
            format!("The {remaining} bytes after the last batch are too few for a batch.")
        } else {
            format!("The last batch is incomplete: the file ends after {remaining} of its bytes.")
        };
        self.finding("torn_tail", Severity::Warning, text)
    }

    fn report_too_long(&mut self, framed: Frame) -> Result<(), OpError> {
        let limit = limits::DUMPED_BATCH;
        let text = format!("The batch has {} bytes. Records are shown only up to the limit of {limit}.", framed.size);
        self.finding("batch_too_long", Severity::Warning, text)
    }

    fn finding(&mut self, code: &'static str, severity: Severity, text: String) -> Result<(), OpError> {
        Ok(self.report.finding(code, severity, self.position, text)?)
    }
}

fn codec_name(codec: Result<Compression, u8>) -> String {
    codec.map_or_else(|id| format!("unknown-{id}"), |codec| codec.to_string())
}

fn timestamp_type_name(kind: TimestampType) -> &'static str {
    match kind {
        TimestampType::CreateTime => "create",
        TimestampType::LogAppendTime => "append",
    }
}

/// Checks whether a record is decoded as KRaft metadata, which hides its secrets. The content counts too, because a
/// metadata segment that was copied to another folder looks like one of a topic.
fn is_metadata(kind: RecordKind, record: &Record<'_>) -> bool {
    let has_only_value = record.key.is_none() && record.header_count() == 0;
    kind == RecordKind::Metadata || (has_only_value && record.value.is_some_and(is_config_or_credential))
}

/// The row of a data record.
struct RecordRow<'a> {
    /// The fields before the key.
    head: DumpRow,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
    /// For the key and for the value: whether `head` has its decoded fields. Only JSON then has its bytes too.
    is_decoded: [bool; 2],
    /// `None` for magic 0 and 1, which have no headers.
    headers: Option<Headers<'a>>,
}

impl<'a> RecordRow<'a> {
    fn new(
        mut head: DumpRow,
        key: Option<&'a [u8]>,
        value: Option<&'a [u8]>,
        headers: Option<Headers<'a>>,
        kind: RecordKind,
    ) -> Self {
        let mut is_decoded = [false; 2];
        if let RecordKind::Coordinator(coordinator) = kind
            && let Some(record) = coordinator.decode(key, value)
        {
            is_decoded = [true, record.value.is_some()];
            head = head.with("type", record.name);
            for fields in std::iter::once(record.key).chain(record.value) {
                head.append(fields);
            }
        }
        Self { head, key, value, is_decoded, headers }
    }

    /// Returns the key and the value. One that is not UTF-8 has a name that ends in `_hex`.
    fn fields(&self) -> [(&'static str, ShownBytes<'a>); 2] {
        let named = |text, hex, bytes| match ShownBytes::of(bytes, "") {
            field @ ShownBytes::Hex(..) => (hex, field),
            field => (text, field),
        };
        [named("key", "key_hex", self.key), named("value", "value_hex", self.value)]
    }
}

impl Display for RecordRow<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.head.fmt(f)?;
        for ((name, field), is_decoded) in self.fields().into_iter().zip(self.is_decoded) {
            if !is_decoded {
                write!(f, "  {name} {field}")?;
            }
        }
        let Some(Headers(record)) = &self.headers else {
            return Ok(());
        };
        f.write_str("  headers [")?;
        for (index, [name, value]) in record.headers().map(ShownBytes::of_header).enumerate() {
            let comma = if index == 0 { "" } else { "," };
            write!(f, "{comma}[{name},{value}]")?;
        }
        f.write_char(']')
    }
}

impl Serialize for RecordRow<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        self.head.serialize_entries(&mut map)?;
        for (name, field) in self.fields() {
            map.serialize_entry(name, &field)?;
        }
        if let Some(headers) = &self.headers {
            map.serialize_entry("headers", headers)?;
        }
        map.end()
    }
}

struct Headers<'a>(Record<'a>);

impl Serialize for Headers<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.headers().map(ShownBytes::of_header))
    }
}

/// A key, a value or a part of a header, in the form in which it is printed.
enum ShownBytes<'a> {
    Null,
    Text(&'a str),
    /// Bytes that are not UTF-8, after a prefix.
    Hex(&'static str, &'a [u8]),
}

impl<'a> ShownBytes<'a> {
    fn of(bytes: Option<&'a [u8]>, hex_prefix: &'static str) -> Self {
        bytes.map_or(Self::Null, |bytes| str::from_utf8(bytes).map_or(Self::Hex(hex_prefix, bytes), Self::Text))
    }

    fn of_header((name, value): (&'a [u8], Option<&'a [u8]>)) -> [Self; 2] {
        [Self::of(Some(name), "0x"), Self::of(value, "0x")]
    }
}

impl Display for ShownBytes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("-"),
            Self::Text(text) => write_text(f, text),
            Self::Hex(prefix, bytes) => {
                f.write_str(prefix)?;
                let digit = |nibble: u8| char::from_digit(nibble.into(), 16).unwrap_or_default();
                bytes.iter().try_for_each(|byte| {
                    f.write_char(digit(byte >> 4))?;
                    f.write_char(digit(byte & 0x0f))
                })
            }
        }
    }
}

impl Serialize for ShownBytes<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_none(),
            Self::Text(text) => serializer.serialize_str(text),
            Self::Hex(..) => serializer.collect_str(self),
        }
    }
}
