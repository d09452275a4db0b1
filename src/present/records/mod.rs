//! A *window* is a run of a partition's records or batches, as the dashboard's record viewer shows it. This module has
//! its rows and their text. A key, a value or a header is shown as JSON, text or hex, and never with a character that a
//! terminal would act on.

pub(crate) mod decode;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use super::text;
use crate::format::record_batch::BatchHeader;
use crate::plan::loss::{LossCause, LossEntry, OtherCopies, RecordState};
use crate::plan::retention::is_internal;
use crate::terms::printable::printable;
use crate::terms::{Offset, Timestamp};

/// A one-line preview covers at most this many bytes of text, or a quarter as many in hex.
const PREVIEW_LEN: usize = 400;

const BYTES_PER_HEX_ROW: usize = 16;

const MAX_JSON_INDENT: usize = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WindowRowKind {
    Batches,
    Records,
}

/// The place around which a window is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum WindowAnchor {
    /// This offset, or the next one that exists.
    Offset(Offset),
    /// The first record with this timestamp or a later one.
    Time(Timestamp),
    /// The first record from this offset on whose key, value or headers contain the text.
    Text(Offset, String),
}

/// Consecutive rows of a partition.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "one for each end")]
pub(crate) struct RecordWindow {
    pub(crate) entries: Vec<WindowRow>,
    /// The index of the anchor's row, or of the last row if the log ends before it.
    pub(crate) anchor_index: usize,
    pub(crate) has_earlier: bool,
    pub(crate) has_later: bool,
    pub(crate) log_start: Option<Offset>,
}

#[derive(Debug, Clone)]
pub(crate) struct WindowRow {
    pub(crate) first_offset: Offset,
    /// Inclusive. It is the largest offset for damage that reaches the end of the log.
    pub(crate) last_offset: Offset,
    /// The base offset of its segment.
    pub(crate) segment: Offset,
    pub(crate) content: WindowRowContent,
    /// How its transaction ended, if a nearby marker or the transaction index shows that.
    pub(crate) outcome: Option<RecordOutcome>,
}

impl WindowRow {
    pub(crate) fn batch(&self) -> Option<&WindowBatch> {
        match &self.content {
            WindowRowContent::Record(batch, _) | WindowRowContent::Batch(batch) => Some(batch),
            WindowRowContent::Damage(_) => None,
        }
    }

    pub(crate) fn timestamp(&self) -> Option<Timestamp> {
        match &self.content {
            WindowRowContent::Record(_, data) => Some(data.timestamp),
            WindowRowContent::Batch(batch) => batch.header.map(|header| header.max_timestamp),
            WindowRowContent::Damage(_) => None,
        }
    }

    pub(crate) fn is_in(&self, loss: &LossEntry) -> bool {
        loss.first_offset.is_some_and(|first| first <= self.last_offset)
            && loss.last_offset.is_none_or(|last| self.first_offset <= last)
    }

    /// Returns what is special about the row itself, in a word or two.
    pub(crate) fn kind(&self) -> Option<&'static str> {
        match (self.batch()?.marker, self.outcome, &self.content) {
            (Some(RecordOutcome::Committed), ..) => Some("commit marker"),
            (Some(RecordOutcome::Aborted), ..) => Some("abort marker"),
            (_, Some(RecordOutcome::Aborted), _) => Some("aborted"),
            (_, _, WindowRowContent::Record(_, data)) if data.value.is_null() => Some("tombstone"),
            _ => None,
        }
    }

    /// Describes the batch of the row in two sentences.
    pub(crate) fn batch_text(&self) -> Option<String> {
        let batch = self.batch()?;
        let size = text::bytes(batch.size);
        let position = text::count(batch.position);
        let Some(header) = batch.header else {
            return Some(format!("Message in an old format, {size} at byte {position}."));
        };
        let mut facts =
            vec![format!("Compression {}", batch.codec()), format!("leader epoch {}", header.partition_leader_epoch)];
        facts.extend(batch.producer().map(|id| format!("producer {id}")));
        facts.extend(batch.transaction_producer().map(|_| match self.outcome {
            Some(RecordOutcome::Committed) => "committed".to_owned(),
            Some(RecordOutcome::Aborted) => "aborted".to_owned(),
            None => "in a transaction whose marker is not nearby".to_owned(),
        }));
        let offsets = offsets_text(header.base_offset, Some(header.last_offset()));
        Some(format!("Batch of {offsets}, {size} at byte {position}. {}.", facts.join(", ")))
    }
}

#[derive(Debug, Clone)]
pub(crate) enum WindowRowContent {
    Record(Arc<WindowBatch>, Box<RecordData>),
    Batch(Arc<WindowBatch>),
    /// Offsets or bytes that cannot be read, as a sentence.
    Damage(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordOutcome {
    Committed,
    Aborted,
}

#[derive(Debug, Clone)]
pub(crate) struct WindowBatch {
    pub(crate) position: u64,
    pub(crate) size: u64,
    /// `None` for a message of magic 0 or 1.
    pub(crate) header: Option<BatchHeader>,
    /// The outcome that the batch gives its producer's transaction, if it is a marker.
    pub(crate) marker: Option<RecordOutcome>,
}

impl WindowBatch {
    pub(crate) fn codec(&self) -> String {
        match self.header.map(|header| header.attributes.compression()) {
            Some(Ok(codec)) => codec.to_string(),
            Some(Err(_)) => "unknown".to_owned(),
            None => "old format".to_owned(),
        }
    }

    /// Returns the id of the producer if the batch holds the records of a transaction.
    pub(crate) fn transaction_producer(&self) -> Option<i64> {
        let header = self.header?;
        let attributes = header.attributes;
        (attributes.is_transactional() && !attributes.is_control()).then_some(header.producer_id.0)
    }

    pub(crate) fn producer(&self) -> Option<i64> {
        self.header.map(|header| header.producer_id.0).filter(|id| *id >= 0)
    }

    pub(crate) fn record_count(&self) -> Option<u64> {
        u64::try_from(self.header?.records_count).ok()
    }
}

#[derive(Debug, Clone)]
pub(crate) struct RecordData {
    pub(crate) timestamp: Timestamp,
    pub(crate) key: Payload,
    pub(crate) value: Payload,
    pub(crate) headers: Vec<(Payload, Payload)>,
    /// The number of headers, including those that are not listed.
    pub(crate) header_count: usize,
}

/// Returns `offset 5`, `offsets 5 to 9` or `offsets from 5`.
pub(crate) fn offsets_text(first: Offset, last: Option<Offset>) -> String {
    let from = text::offset(first);
    match last {
        Some(last) if last <= first => format!("offset {from}"),
        Some(last) => format!("offsets {from} to {}", text::offset(last)),
        None => format!("offsets from {from}"),
    }
}

/// Returns the mark for the rows that `loss` covers, and the start of a sentence that the offsets complete.
pub(crate) fn loss_labels(loss: &LossEntry) -> (&'static str, &'static str) {
    // `Proved` means that another broker is known to keep the records.
    let is_refetched = loss.other_copies == OtherCopies::Proved;
    match (loss.cause, loss.state) {
        (LossCause::Plan, _) if is_refetched => ("to refetch", "The plan deletes, and Kafka refetches,"),
        (LossCause::StartupRecovery, _) if is_refetched => ("to refetch", "Kafka would delete and refetch"),
        (LossCause::AlreadyLost, _) if is_refetched => ("to refetch", "Kafka will refetch"),
        (_, RecordState::Uncommitted) => ("to abort", "The plan aborts this producer's records at"),
        (LossCause::Plan, _) => ("to delete", "The plan deletes"),
        (_, RecordState::Expired) => ("expired", "Retention will delete"),
        (LossCause::AlreadyLost, _) => ("lost", "The broker has lost"),
        (LossCause::StartupTruncation, _) => ("at risk", "To follow the leader, Kafka would delete"),
        _ => ("at risk", "Kafka would delete"),
    }
}

/// Says which consumer groups have read `offset`. `commits` has the next offset of each.
pub(crate) fn readers_text(commits: &BTreeMap<String, Offset>, offset: Offset) -> String {
    const MAX_NAMES: usize = 3;
    let sentence = |(label, has_read): (&str, bool)| {
        let groups = commits.iter().filter(|(_, next)| (**next > offset) == has_read);
        let mut names: Vec<_> = groups.map(|(group, _)| group.clone()).collect();
        let more = names.len().saturating_sub(MAX_NAMES);
        names.truncate(MAX_NAMES);
        names.extend((more > 0).then(|| format!("{more} more")));
        (!names.is_empty()).then(|| format!("{label}: {}.", names.join(", ")))
    };
    [("Read by", true), ("Not read by", false)].into_iter().filter_map(sentence).collect::<Vec<_>>().join(" ")
}

/// The first bytes of a key, a value or a header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Payload {
    head: Vec<u8>,
    /// The whole length; `None` for null.
    len: Option<usize>,
    may_have_schema: bool,
    /// The stored length, if `head` is the decoded text of one of Kafka's own records.
    decoded_from: Option<usize>,
}

impl Payload {
    pub(crate) fn new(bytes: Option<&[u8]>, limit: usize) -> Self {
        let head = bytes.map_or(&[][..], |bytes| bytes.get(..limit).unwrap_or(bytes));
        Self { head: head.to_vec(), len: bytes.map(<[u8]>::len), may_have_schema: true, decoded_from: None }
    }

    /// Notes the record's topic. Kafka and MirrorMaker 2 start their own records with a version, which is no schema id.
    pub(crate) fn in_topic(mut self, topic: &str) -> Self {
        let is_of_mirror = matches!(topic.rsplit('.').next(), Some("heartbeats" | "internal"));
        self.may_have_schema = !is_internal(topic) && !is_of_mirror;
        self
    }

    /// Notes the stored bytes that this text was decoded from, if any.
    pub(crate) fn decoded_from(mut self, stored: Option<&[u8]>) -> Self {
        self.decoded_from = stored.map(<[u8]>::len);
        self
    }

    /// Returns the size of binary data, and its beginning in hex.
    fn hex_summary(bytes: &[u8]) -> String {
        let head = bytes.get(..PREVIEW_LEN).unwrap_or(bytes);
        let more = if head.len() < bytes.len() { " ..." } else { "" };
        format!("{}: 0x{}{more}", text::bytes(bytes.len() as u64), hex(head))
    }

    pub(crate) fn is_null(&self) -> bool {
        self.len.is_none()
    }

    fn is_truncated(&self) -> bool {
        self.len.is_some_and(|len| len > self.head.len())
    }

    /// Returns the bytes as text, unless they look binary. A character that the size limit has split is dropped.
    fn as_text(&self) -> Option<&str> {
        let text = match str::from_utf8(&self.head) {
            Ok(text) => text,
            Err(error) if self.is_truncated() && error.error_len().is_none() => {
                str::from_utf8(self.head.get(..error.valid_up_to())?).ok()?
            }
            Err(_) => return None,
        };
        // The control characters below the bell do not occur in text.
        (!text.contains(|c| c < '\x07')).then_some(text)
    }

    /// Returns the schema id of Confluent's wire format, which is a zero byte, a four-byte id and then the data. Only
    /// ids whose first byte is zero count. A payload of eight bytes is more likely a 64-bit number.
    fn schema_id(&self) -> Option<u32> {
        match self.head[..] {
            [0, 0, a, b, c, _, ..] if self.may_have_schema && self.len != Some(8) => {
                Some(u32::from_be_bytes([0, a, b, c])).filter(|id| *id > 0)
            }
            _ => None,
        }
    }

    pub(crate) fn preview(&self) -> String {
        match (self.len, self.as_text()) {
            (None, _) => "(null)".to_owned(),
            (Some(0), _) => "(empty)".to_owned(),
            (_, Some(text)) => escaped(text.split_at(text.floor_char_boundary(PREVIEW_LEN)).0),
            (_, None) => {
                let hex = hex(self.head.get(..PREVIEW_LEN / 4).unwrap_or(&self.head));
                match self.schema_id() {
                    Some(id) => format!("(schema id {id}) 0x{hex}"),
                    None => format!("0x{hex}"),
                }
            }
        }
    }

    /// Returns the format and the size, and the content line by line.
    pub(crate) fn label_and_lines(&self) -> (String, Vec<String>) {
        let Some(len) = self.len else {
            return ("null".to_owned(), Vec::new());
        };
        let (format, lines) = match (self.as_text(), self.schema_id()) {
            (Some(text), _) if is_json(text) => ("JSON".to_owned(), indent_json(text)),
            (Some(text), _) => ("text".to_owned(), text.split('\n').map(escaped).collect()),
            (None, Some(id)) => (format!("binary, schema id {id}"), hex_dump(&self.head)),
            (None, None) => ("binary".to_owned(), hex_dump(&self.head)),
        };
        let (format, len) = self.decoded_from.map_or((format.as_str(), len), |stored_len| ("decoded", stored_len));
        let mut label = format!("{format}, {}", text::bytes(len as u64));
        if self.is_truncated() {
            let shown = text::bytes(self.head.len() as u64);
            let _ = write!(label, ". These are the first {shown}. An export has all");
        }
        (label, lines)
    }
}

fn escaped(text: &str) -> String {
    printable(text).replace('\t', "\\t")
}

fn hex(bytes: &[u8]) -> String {
    let pairs: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    pairs.join(" ")
}

fn hex_dump(bytes: &[u8]) -> Vec<String> {
    let letter = |byte: &u8| match byte {
        b' '..=b'~' => char::from(*byte),
        _ => '.',
    };
    let line = |(index, row): (usize, &[u8])| {
        let letters: String = row.iter().map(letter).collect();
        format!("{:>5}  {:<47}  {letters}", index * BYTES_PER_HEX_ROW, hex(row))
    };
    bytes.chunks(BYTES_PER_HEX_ROW).enumerate().map(line).collect()
}

fn is_json(text: &str) -> bool {
    text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok()
}

/// Indents valid JSON. Parsing it would reorder the fields and round large numbers.
fn indent_json(json: &str) -> Vec<String> {
    let mut out = String::new();
    let mut depth = 0_usize;
    let new_line = |out: &mut String, depth: usize| {
        out.push('\n');
        out.push_str(&"  ".repeat(depth.min(MAX_JSON_INDENT)));
    };
    let mut chars = json.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' => {
                out.push(c);
                while let Some(c) = chars.next() {
                    out.push(c);
                    match c {
                        '\\' => out.extend(chars.next()),
                        '"' => break,
                        _ => {}
                    }
                }
            }
            '{' | '[' => {
                out.push(c);
                if let Some(end) = chars.next_if(|next| matches!(next, '}' | ']')) {
                    out.push(end);
                } else {
                    depth += 1;
                    new_line(&mut out, depth);
                }
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                new_line(&mut out, depth);
                out.push(c);
            }
            ',' => {
                out.push(c);
                new_line(&mut out, depth);
            }
            ':' => out.push_str(": "),
            _ if c.is_whitespace() => {}
            _ => out.push(c),
        }
    }
    out.split('\n').map(escaped).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::terms::printable::is_unprintable;

    fn of(bytes: &[u8]) -> Payload {
        Payload::new(Some(bytes), 64)
    }

    #[test]
    fn json_keeps_its_order_its_numbers_and_its_strings() {
        let (_, lines) = of(br#"{"z":[],"a":{"n":12345678901234567890123,"s":"\",{ "}}"#).label_and_lines();
        let expected = r#"{
  "z": [],
  "a": {
    "n": 12345678901234567890123,
    "s": "\",{ "
  }
}"#;
        assert_eq!(lines.join("\n"), expected);
    }

    #[test]
    fn binary_is_hex_and_a_cut_character_is_still_text() {
        assert_eq!(of(b"\0\0\0\0\x2a\x0c").preview(), "(schema id 42) 0x00 00 00 00 2a 0c");
        assert_eq!(of(&1_796_047_351_000_i64.to_be_bytes()).schema_id(), None);
        assert_eq!(Payload::new(Some("aä".as_bytes()), 2).preview(), "a");
        assert_eq!(of(b"a\x1b[2J\tb").preview(), r"a\x1b[2J\tb");
    }

    #[test]
    fn kafkas_own_records_have_no_schema_id() {
        let id = |topic| of(b"\0\0\0\0\x2a\x0c").in_topic(topic).schema_id();
        let own = ["__consumer_offsets", "__share_group_state", "heartbeats", "east.checkpoints.internal"];
        assert_eq!(own.map(id), [None; 4]);
        assert_eq!(id("orders"), Some(42));
    }

    #[test]
    fn decoded_text_is_labelled_with_the_stored_size() {
        assert_eq!(of(b"state Empty").decoded_from(Some(b"abc")).label_and_lines().0, "decoded, 3 B");
    }

    proptest! {
        #[test]
        fn nothing_can_control_a_terminal(text in ".*|(\\[\"[\u{80}-\u{9f}\u{202e}]\"\\])|[\x07-\x1f]*", bytes in any::<Vec<u8>>()) {
            for payload in [of(text.as_bytes()), of(&bytes)] {
                let shown = payload.label_and_lines().1.concat() + &payload.preview();
                prop_assert!(!shown.contains(is_unprintable), "{shown:?}");
            }
        }
    }
}
