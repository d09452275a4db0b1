//! Writes records as JSON lines with kcat's field names.
//!
//! kcat writes binary data raw, which is not valid JSON. Here a field that is not UTF-8 is in base64, and a field such
//! as `"payload_encoding":"base64"` says so.

use std::io::{self, Write};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::ExportedRecord;
use crate::format::file_name::METADATA_TOPIC;
use crate::format::harmless::HIDDEN;
use crate::format::record_batch::TimestampType;
use crate::metadata::secrets::is_harmless_record;
use crate::terms::TopicPartition;
use crate::terms::printable::is_unprintable;

/// The buffer is written once it has this many bytes, also within a line.
const FLUSH_BYTES: usize = 64 << 10;
/// How many bytes of a field are encoded at once. Base64 pads only the last piece, because this is a multiple of 3.
const PIECE_BYTES: usize = 48 << 10;

/// Buffers the JSON lines of one partition after another.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct RecordLines<W> {
    out: W,
    buffer: Vec<u8>,
    line_prefix: Vec<u8>,
    always_base64: bool,
    /// Whether the current partition is the metadata log, which has passwords and SCRAM keys.
    is_metadata: bool,
}

impl<W: Write> RecordLines<W> {
    pub(crate) fn new(out: W, always_base64: bool) -> Self {
        Self { out, buffer: Vec::new(), line_prefix: Vec::new(), always_base64, is_metadata: false }
    }

    pub(crate) fn start(&mut self, partition: &TopicPartition) -> io::Result<()> {
        self.is_metadata = partition.topic == METADATA_TOPIC;
        self.line_prefix = br#"{"topic":"#.to_vec();
        push_text(&mut self.line_prefix, &partition.topic)?;
        write!(self.line_prefix, r#","partition":{},"offset":"#, partition.partition)
    }

    pub(crate) fn write(&mut self, record: &ExportedRecord<'_>) -> io::Result<()> {
        let line = &mut self.buffer;
        line.extend_from_slice(&self.line_prefix);
        serde_json::to_writer(&mut *line, &record.offset)?;
        line.extend_from_slice(match record.timestamp_type {
            Some(TimestampType::CreateTime) => br#","tstype":"create","ts":"#,
            Some(TimestampType::LogAppendTime) => br#","tstype":"logappend","ts":"#,
            None => br#","tstype":null,"ts":"#,
        });
        serde_json::to_writer(&mut *line, &record.timestamp_type.map(|_| record.timestamp.0))?;

        // As in kcat, names and values alternate in one array. That keeps their order and repeated names.
        let items = || record.headers().flat_map(|(name, value)| [Some(name), value]);
        let is_binary = |bytes: &[u8]| self.always_base64 || !bytes.is_ascii() && str::from_utf8(bytes).is_err();
        let has_binary = items().flatten().any(is_binary);
        self.push(br#","headers":["#);
        for (index, item) in items().enumerate() {
            if index > 0 {
                self.push(b",");
            }
            self.push_field(item, has_binary)?;
        }
        self.push(b"]");
        if has_binary {
            self.push(br#","headers_encoding":"base64""#);
        }
        self.push(br#","key":"#);
        if self.push_field(record.key, self.always_base64)? {
            self.push(br#","key_encoding":"base64""#);
        }
        self.push(br#","payload":"#);
        let may_have_secret = self.is_metadata && !record.value.is_none_or(is_harmless_record);
        if may_have_secret {
            push_text(&mut self.buffer, HIDDEN)?;
        } else if self.push_field(record.value, self.always_base64)? {
            self.push(br#","payload_encoding":"base64""#);
        }
        self.push(b"}\n");
        self.flush_if_full()
    }

    fn push(&mut self, json: &[u8]) {
        self.buffer.extend_from_slice(json);
    }

    /// Appends `null`, text or base64, and writes a long field in pieces. Returns whether it used base64.
    fn push_field(&mut self, bytes: Option<&[u8]>, force_base64: bool) -> io::Result<bool> {
        self.flush_if_full()?;
        let Some(mut rest) = bytes.filter(|bytes| bytes.len() > PIECE_BYTES) else {
            return push_bytes(&mut self.buffer, bytes, force_base64);
        };
        let is_base64 = force_base64 || str::from_utf8(rest).is_err();
        let is_utf8_continuation = |byte: &u8| byte & 0xc0 == 0x80;
        let mut quoted = Vec::new();
        self.push(b"\"");
        while !rest.is_empty() {
            let mut end = PIECE_BYTES.min(rest.len());
            while !is_base64 && rest.get(end).is_some_and(is_utf8_continuation) {
                end -= 1;
            }
            let (piece, after) = rest.split_at(end);
            quoted.clear();
            push_bytes(&mut quoted, Some(piece), is_base64)?;
            self.push(quoted.get(1..quoted.len() - 1).unwrap_or_default());
            self.flush_if_full()?;
            rest = after;
        }
        self.push(b"\"");
        Ok(is_base64)
    }

    fn flush_if_full(&mut self) -> io::Result<()> {
        if self.buffer.len() >= FLUSH_BYTES {
            self.flush()?;
        }
        Ok(())
    }

    pub(crate) fn flush(&mut self) -> io::Result<()> {
        self.out.write_all(&self.buffer)?;
        self.buffer.clear();
        Ok(())
    }
}

/// Appends `null`, text or base64. Returns whether it used base64.
fn push_bytes(line: &mut Vec<u8>, bytes: Option<&[u8]>, force_base64: bool) -> io::Result<bool> {
    let Some(bytes) = bytes else {
        line.extend_from_slice(b"null");
        return Ok(false);
    };
    if !force_base64 && push_printable_ascii(line, bytes) {
        return Ok(false);
    }
    if !force_base64 && let Ok(text) = str::from_utf8(bytes) {
        push_text(line, text)?;
        return Ok(false);
    }
    line.push(b'"');
    let start = line.len();
    line.resize(start + bytes.len().div_ceil(3) * 4, 0);
    let space = line.get_mut(start..).unwrap_or_default();
    STANDARD.encode_slice(bytes, space).map_err(io::Error::other)?;
    line.push(b'"');
    Ok(true)
}

/// Appends a JSON string if `bytes` are printable ASCII, as most keys and JSON payloads are. Returns whether it did.
///
/// A JSON payload has a quote every few bytes. Escaping without a branch for each is faster than `serde_json`.
fn push_printable_ascii(line: &mut Vec<u8>, bytes: &[u8]) -> bool {
    let needs_escape = |byte: u8| byte == b'"' || byte == b'\\';
    let (is_printable, has_escapes) = bytes
        .iter()
        .fold((true, false), |(all, any), byte| (all & (b' '..=b'~').contains(byte), any | needs_escape(*byte)));
    if !is_printable {
        return false;
    }
    line.push(b'"');
    if has_escapes {
        // Each byte is written into a run of backslashes, after skipping one if it needs it.
        let mut end = line.len();
        line.resize(end + 2 * bytes.len(), b'\\');
        let space = line.as_mut_slice();
        for byte in bytes {
            end += usize::from(needs_escape(*byte));
            if let Some(place) = space.get_mut(end) {
                *place = *byte;
            }
            end += 1;
        }
        line.truncate(end);
    } else {
        line.extend_from_slice(bytes);
    }
    line.push(b'"');
    true
}

/// Appends a JSON string. It also escapes the characters that JSON allows but a terminal would act on.
fn push_text(line: &mut Vec<u8>, text: &str) -> io::Result<()> {
    // Unlike `any`, `fold` does not stop early, so the compiler can vectorize it.
    let has_high_bytes = text.bytes().fold(0, u8::max) >= 0x7f;
    if !has_high_bytes || !text.chars().any(|c| c >= '\x7f' && is_unprintable(c)) {
        return Ok(serde_json::to_writer(line, text)?);
    }
    for c in serde_json::to_string(text)?.chars() {
        if is_unprintable(c) {
            for unit in c.encode_utf16(&mut [0; 2]) {
                write!(line, "\\u{unit:04x}")?;
            }
        } else {
            write!(line, "{c}")?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_json_parser_reads_text_back(text in r#"[a"\\ ~]{0,40}|(?s).{0,40}"#) {
            let mut line = b"[".to_vec();
            prop_assert!(!push_bytes(&mut line, Some(text.as_bytes()), false).unwrap());
            line.push(b']');
            prop_assert_eq!(serde_json::from_slice::<[String; 1]>(&line).unwrap(), [text]);
        }
    }
}
